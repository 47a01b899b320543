/* test_gateway.c - requests to the APIs of a template get what API Gateway would do, whichever form declares them.
 * Everything runs without sockets, most on the virtual clock. The templates are in tests/data/gateway. */
#include <lambdainvoke/services.h>
#include <lambdainvoke/stack.h>
#include <lambdainvoke/stream.h>

#include "base/base64.h"
#include "support/fixture.h"
#include "support/scarce.h"
#include "support/stepped_clock.h"

#define REST "/_aws/execute-api/rest/dev"
#define HTTP "/_aws/execute-api/http/$default"
#define POOL "\"iss\":\"https://cognito-idp.us-east-1.amazonaws.com/us-east-1_example\""
#define ISSUER "\"iss\":\"https://id.example\""
#define LATER "\"exp\":4102444800"

static const char *const forms[] = { "sam.yaml", "resources.yaml", "openapi.yaml" };

static struct {
    scarce memory;
    li_allocator allocator;
    li_clock *clock;
    li_engine *engine;
    li_api *api;
    li_stack *stack;
    const char *reply; /* of Backend */
    int n_checks, n_calls, is_streamed;
    size_t body_len;
    char file[30000], warnings[4000], response[8000], event[8000], check[8000], heard[8000];
} t;

static void keep_event(li_invocation *invocation, char *to, size_t size)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);

    snprintf(to, size, "%.*s", (int)len, payload);
}

static int32_t backend(li_invocation *invocation, void *environment, void *user)
{
    static const char metadata[] =
        "{\"statusCode\":201,\"multiValueHeaders\":{\"X-A\":[\"1\",\"2\"]}}\0\0\0\0\0\0\0\0one,";

    (void)environment, (void)user;
    t.n_calls++;
    keep_event(invocation, t.event, sizeof t.event);
    if (strstr(t.event, "/slow"))
        li_invocation_simulate(invocation, 2000 * LI_MS_NS);
    if (strstr(t.event, "/stream") && !t.reply) {
        li_invocation_stream(invocation, metadata, sizeof metadata - 1);
        li_invocation_stream(invocation, "two", 3);
    } else {
        li_invocation_respond(invocation, t.reply ? t.reply : "{\"statusCode\":200}", LI_Z);
    }
    return LI_DONE;
}

static int32_t listener(li_invocation *invocation, void *environment, void *user)
{
    (void)environment, (void)user;
    keep_event(invocation, t.heard, sizeof t.heard);
    return LI_DONE;
}

/* The token says what the authorizer does. */
static int32_t authorizer(li_invocation *invocation, void *environment, void *user)
{
    char result[600];

    (void)environment, (void)user;
    t.n_checks++;
    keep_event(invocation, t.check, sizeof t.check);
    if (strstr(t.check, "crash") || strstr(t.check, "stranger")) {
        li_invocation_fail(invocation, "Error", strstr(t.check, "crash") ? "boom" : "Unauthorized");
        return LI_FAILED;
    }
    if (strstr(t.check, "polite"))
        snprintf(result, sizeof result, "{\"errorMessage\":\"Unauthorized\"}");
    else if (strstr(t.check, "simple"))
        snprintf(result, sizeof result, "{\"isAuthorized\":%s,\"context\":{\"plan\":\"gold\"}}",
                 strstr(t.check, "evil") ? "false" : "true");
    else
        snprintf(
            result, sizeof result,
            "{\"principalId\":\"u1\",\"context\":{\"plan\":%s,\"n\":1},\"policyDocument\":{\"Statement\":[{\"Action\":\"execute-api:Invoke\","
            "\"Effect\":\"%s\",\"Resource\":\"%s\"%s}]}}",
            strstr(t.check, "nested") ? "{}" : "\"gold\"", strstr(t.check, "evil") ? "Deny" : "Allow",
            strstr(t.check, "narrow") ? "*/GET/token/1" : "*",
            strstr(t.check, "conditional") ? ",\"Condition\":{\"IpAddress\":{}}" : "");
    li_invocation_respond(invocation, result, LI_Z);
    return LI_DONE;
}

static li_status include(void *user, const char *name, li_slice *text, li_error *err)
{
    char path[200];
    FILE *file;

    (void)user, (void)err;
    snprintf(path, sizeof path, "tests/data/gateway/%s", name);
    file = fopen(path, "re");
    ck_assert_msg(file != NULL, "%s is missing", path);
    text->ptr = t.file;
    text->len = fread(t.file, 1, sizeof t.file, file);
    fclose(file);
    return LI_OK;
}

static void open_on_clock(li_clock *clock)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    memset(&t, 0, sizeof t);
    t.clock = clock;
    t.memory.left = -1;
    t.allocator = (li_allocator){ &all_but_one_ops, &t.memory };
    options.allocator = &t.allocator;
    options.clock = t.clock;
    ck_assert_int_eq(li_engine_new(&t.engine, &options, NULL), LI_OK);
    ck_assert_int_eq(li_services_add(t.engine, NULL), LI_OK);
    ck_assert_int_eq(li_api_new(t.engine, NULL, &t.api), LI_OK);
    ck_assert_int_eq(li_stack_new(t.engine, t.api, NULL, &t.stack, NULL), LI_OK);
    ck_assert_int_eq(li_handler_register(t.engine, "Backend", LI_Z, backend, NULL, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_handler_register(t.engine, "Check", LI_Z, authorizer, NULL, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_handler_register(t.engine, "Listener", LI_Z, listener, NULL, NULL, NULL), LI_OK);
}

static void setup(void)
{
    li_clock *clock;

    ck_assert_int_eq(li_clock_virtual_new(NULL, NULL, &clock), LI_OK);
    open_on_clock(clock);
}

static void teardown(void)
{
    ck_assert_int_eq(li_api_free(t.api), LI_OK);
    ck_assert_int_eq(li_engine_free(t.engine), LI_OK);
    li_stack_free(t.stack);
    li_clock_free(t.clock);
    ck_assert_int_eq(t.memory.live, 0);
}

static void apply_text(const char *text, uint32_t flags)
{
    li_template_options options = LI_TEMPLATE_OPTIONS_INIT;
    const li_template_problem *problem;
    li_error err = LI_ERROR_INIT;
    li_template *read;
    size_t i;

    options.include = include;
    options.flags = flags;
    ck_assert_msg(li_template_read(text, strlen(text), &options, &read, &err) == LI_OK, "%s", err.text);
    for (i = 0, t.warnings[0] = '\0'; (problem = li_template_get_problem(read, i)) != NULL; i++)
        snprintf(t.warnings + strlen(t.warnings), sizeof t.warnings - strlen(t.warnings), "%u: %s\n", problem->line,
                 problem->text);
    ck_assert_msg(li_template_apply(t.stack, (const li_template *const *)&read, 1, NULL, &err) == LI_OK, "%s",
                  err.text);
    li_template_free(read);
}

static void apply(const char *name, uint32_t flags)
{
    static char copy[sizeof t.file + 1];
    li_slice text;

    include(NULL, name, &text, NULL);
    snprintf(copy, sizeof copy, "%.*s", (int)text.len, text.ptr);
    apply_text(copy, flags);
}

static void add(const char *text, size_t len)
{
    snprintf(t.response + strlen(t.response), sizeof t.response - strlen(t.response), "%.*s", (int)len, text);
}

static void ready(void *user)
{
    (void)user;
}

static void take_response(void *user, const li_api_response *response)
{
    size_t i;

    snprintf(t.response, sizeof t.response, "%d\n", (int)response->status);
    for (i = 0; i < response->n_headers; i++) {
        add(response->headers[i].name.ptr, 200);
        add(": ", 2);
        add(response->headers[i].value.ptr, 400);
        add("\n", 1);
    }
    add(response->body.ptr ? response->body.ptr : "", response->body.len);
    t.body_len = response->body.len;
    *(li_api_stream **)user = response->stream;
}

static void pass_seconds(uint64_t seconds)
{
    ck_assert_int_eq(li_clock_advance(t.clock, seconds * 1000 * LI_MS_NS, NULL), LI_OK);
}

/* header is "NAME: VALUE" or NULL. The response is its status, its headers and its body, in lines. */
static const char *send(const char *method, const char *target, const char *header, const char *body)
{
    li_api_request request = {
        .size = sizeof request, .method = li_z(method), .target = li_z(target), .body = li_z(body), .ready = ready
    };
    li_api_stream *stream = NULL;
    li_api_header one;
    char part[100];
    size_t n;

    if (header) {
        one = (li_api_header){ { header, strcspn(header, ":") }, li_z(strchr(header, ':') + 2) };
        request.headers = &one;
        request.n_headers = 1;
    }
    t.response[0] = t.event[0] = t.heard[0] = '\0';
    ck_assert_int_eq(li_api_handle(t.api, &request, take_response, &stream), LI_OK);
    li_engine_run_until_idle(t.engine, NULL);
    if (li_clock_is_virtual(t.clock))
        pass_seconds(3);
    t.is_streamed = stream != NULL;
    while (stream && li_api_stream_read(stream, part, sizeof part, &n) == LI_OK && n > 0)
        add(part, n);
    li_api_stream_close(stream);
    return t.response;
}

static const char *get(const char *target, const char *token)
{
    char header[1000];

    snprintf(header, sizeof header, "Authorization: %s", token ? token : "");
    return send("GET", target, token ? header : NULL, "");
}

static const char *jwt(const char *claims)
{
    static char token[900];
    lii_buf text;
    size_t i, n = (size_t)snprintf(token, sizeof token, "Bearer eyJhbGciOiJSUzI1NiJ9.");

    lii_buf_init(&text, &lii_malloc_allocator);
    lii_base64(&text, claims, strlen(claims));
    for (i = 0; i < text.len && text.data[i] != '='; i++)
        token[n++] = (char)(text.data[i] == '+' ? '-' : text.data[i] == '/' ? '_' : text.data[i]);
    snprintf(token + n, sizeof token - n, ".c2ln");
    lii_buf_fini(&text);
    return token;
}

#define HAS(text, part) ck_assert_msg(strstr(text, part), "no %s in %.1500s", part, text)
#define GETS(request, status, part)                                                                             \
    do {                                                                                                        \
        ck_assert_msg(strncmp(request, #status "\n", 4) == 0, "not %s: %.1500s", #status, t.response);          \
        HAS(t.response, part);                                                                                  \
    } while (0)
/* The backend must not have run. */
#define REFUSES(request, status, part)                                                                          \
    do {                                                                                                        \
        GETS(request, status, part);                                                                            \
        ck_assert_str_eq(t.event, "");                                                                          \
    } while (0)

/* ---- authorizers */

START_TEST(test_trg_106_a_token_authorizer_decides_and_its_context_reaches_the_function)
{
    apply(forms[_i], 0);
    REFUSES(get(REST "/token/1", NULL), 401, "{\"message\":\"Unauthorized\"}");
    HAS(t.response, "x-amzn-ErrorType: UnauthorizedException");
    REFUSES(get(REST "/token/1", "no match 4"), 401, "Unauthorized");
    ck_assert_int_eq(t.n_checks, 0);
    REFUSES(get(REST "/token/1", "evil"), 403,
            "{\"Message\":\"User is not authorized to access this resource with an explicit deny");
    REFUSES(get(REST "/token/1", "stranger"), 401, "Unauthorized");
    REFUSES(get(REST "/token/1", "crash"), 500, "{\"message\":null}");
    REFUSES(get(REST "/token/1", "nested"), 500, "AuthorizerConfigurationException");
    REFUSES(get(REST "/token/1", "simple"), 500, "AuthorizerConfigurationException");
    REFUSES(get(REST "/token/1", "conditional"), 501, "no Condition");
    GETS(get(REST "/token/1", "good"), 200, "");
    ck_assert_str_eq(
        t.check,
        "{\"type\":\"TOKEN\",\"methodArn\":\"arn:aws:execute-api:us-east-1:000000000000:rest/dev/GET/token/1\","
        "\"authorizationToken\":\"good\"}");
    HAS(t.event, "\"authorizer\":{\"plan\":\"gold\",\"n\":\"1\",\"principalId\":\"u1\",\"integrationLatency\":");
}
END_TEST

START_TEST(test_an_earlier_step_of_the_clock_is_no_part_of_an_authorizers_latency)
{
    static const char member[] = "\"integrationLatency\":";

    teardown();
    rig_set_up(NULL);
    open_on_clock(rig.w.clock);
    apply(forms[0], 0);
    step_clock(-DAY_MS);
    GETS(get(REST "/token/1", "good"), 200, "");
    HAS(t.event, member);
    check_about(strtoll(strstr(t.event, member) + strlen(member), NULL, 10), 0);
}
END_TEST

START_TEST(test_trg_106_a_cached_policy_is_evaluated_for_each_request_until_it_expires)
{
    apply(forms[_i], 0);
    GETS(get(REST "/token/1", "narrow"), 200, "");
    REFUSES(get(REST "/token/2", "narrow"), 403, "because no identity-based policy allows");
    GETS(get(REST "/token/1", "narrow"), 200, "");
    HAS(t.event, "\"principalId\":\"u1\"");
    ck_assert_int_eq(t.n_checks, 1);
    pass_seconds(300);
    GETS(get(REST "/token/1", "narrow"), 200, "");
    ck_assert_int_eq(t.n_checks, 2);
}
END_TEST

START_TEST(test_trg_106_a_request_authorizer_gets_the_request_without_its_body)
{
    apply(forms[_i], 0);
    REFUSES(send("POST", REST "/request?user=", NULL, "secret"), 401, "Unauthorized");
    GETS(send("POST", REST "/request?user=a%20b", NULL, "secret"), 200, "");
    HAS(t.check,
        "{\"type\":\"REQUEST\",\"methodArn\":\"arn:aws:execute-api:us-east-1:000000000000:rest/dev/POST/request\",\"resource\":\"/request\"");
    HAS(t.check, "\"queryStringParameters\":{\"user\":\"a b\"}");
    HAS(t.check, "\"pathParameters\":{}");
    check_lacks(t.check, "secret");
    HAS(t.event, "\"body\":\"secret\"");
    REFUSES(send("POST", REST "/request?user=evil", NULL, ""), 403, "explicit deny");
}
END_TEST

START_TEST(test_trg_106_an_http_api_has_simple_responses_and_policies)
{
    apply(forms[_i], 0);
    REFUSES(get(HTTP "/simple", NULL), 401, "{\"message\":\"Unauthorized\"}");
    REFUSES(get(HTTP "/simple", "evil"), 403, "{\"message\":\"Forbidden\"}");
    REFUSES(get(HTTP "/simple", "crash"), 500, "{\"message\":\"Internal Server Error\"}");
    REFUSES(get(HTTP "/simple", "polite"), 401, "{\"message\":\"Unauthorized\"}");
    REFUSES(get(REST "/token/1", "polite"), 500, "null");
    GETS(get(HTTP "/simple", "good"), 200, "");
    HAS(t.check,
        "\"routeArn\":\"arn:aws:execute-api:us-east-1:000000000000:http/$default/GET/simple\",\"identitySource\":[\"good\"],\"version\":\"2.0\"");
    HAS(t.event, "\"authorizer\":{\"lambda\":{\"plan\":\"gold\"}}");
    REFUSES(get(HTTP "/policy", NULL), 401, "Unauthorized");
    REFUSES(get(HTTP "/policy", "evil"), 403, "Forbidden");
    REFUSES(get(HTTP "/policy", "simple"), 500, "Internal Server Error");
    GETS(get(HTTP "/policy", "good"), 200, "");
    HAS(t.check, "\"identitySource\":\"good\",\"authorizationToken\":\"good\",\"version\":\"1.0\"");
}
END_TEST

START_TEST(test_a_jwt_is_checked_except_for_its_signature)
{
    apply(forms[_i], 0);
    ck_assert_ptr_null(strstr(t.warnings, "signatures")); /* --strict must accept it; the summary has the notice */
    REFUSES(get(HTTP "/jwt", NULL), 401, "www-authenticate: Bearer\n");
    REFUSES(get(HTTP "/jwt", "good"), 401, "error=\"invalid_token\"");
    REFUSES(get(HTTP "/jwt", "a.b.c"), 401, "malformed");
    REFUSES(get(HTTP "/jwt", jwt("{" ISSUER ",\"aud\":\"shop\",\"scope\":\"read\"}")), 401, "exp claim");
    REFUSES(get(HTTP "/jwt", jwt("{" ISSUER ",\"aud\":\"shop\",\"scope\":\"read\",\"exp\":1}")), 401,
            "the token has expired");
    REFUSES(get(HTTP "/jwt", jwt("{" ISSUER ",\"aud\":\"shop\",\"scope\":\"read\",\"nbf\":4102444000," LATER "}")), 401,
            "not valid yet");
    REFUSES(get(HTTP "/jwt", jwt("{" POOL ",\"aud\":\"shop\",\"scope\":\"read\"," LATER "}")), 401, "valid issuer");
    REFUSES(get(HTTP "/jwt", jwt("{" ISSUER ",\"aud\":\"x\",\"client_id\":\"shop\",\"scope\":\"read\"," LATER "}")),
            401, "valid audience");
    REFUSES(get(HTTP "/jwt", jwt("{" ISSUER ",\"client_id\":\"shop\",\"scope\":\"reader\"," LATER "}")), 403,
            "expected scopes: [read]");
    GETS(get(HTTP "/jwt", jwt("{" ISSUER ",\"aud\":[\"x\",\"shop\"],\"scope\":\"write read\"," LATER "}")), 200, "");
    HAS(t.event, "\"authorizer\":{\"jwt\":{\"claims\":{" ISSUER
                 ",\"aud\":\"[x shop]\",\"scope\":\"write read\",\"exp\":\"4102444800\"},"
                 "\"scopes\":[\"write\",\"read\"]}}");
}
END_TEST

START_TEST(test_a_cognito_authorizer_takes_id_tokens_of_its_pool)
{
    apply(forms[_i], 0);
    REFUSES(get(REST "/pool", NULL), 401, "{\"message\":\"Unauthorized\"}");
    REFUSES(get(REST "/pool", "good"), 401, "{\"message\":\"Unauthorized\"}");
    REFUSES(get(REST "/pool", jwt("{" ISSUER "," LATER "}")), 401, "Unauthorized");
    REFUSES(get(REST "/pool", jwt("{" POOL ",\"token_use\":\"access\"," LATER "}")), 401, "Unauthorized");
    REFUSES(get(REST "/pool", jwt("{" POOL ",\"exp\":1}")), 401, "The incoming token has expired");
    GETS(get(REST "/pool", jwt("{" POOL ",\"cognito:groups\":[\"a\",\"b\"]," LATER "}") + strlen("Bearer ")), 200, "");
    HAS(t.event,
        "\"authorizer\":{\"claims\":{" POOL ",\"cognito:groups\":\"a,b\",\"exp\":\"Fri Jan 01 00:00:00 UTC 2100\"}}");
}
END_TEST

START_TEST(test_an_api_key_is_required)
{
    apply(forms[_i], 0);
    REFUSES(get(REST "/key", NULL), 403, "{\"message\":\"Forbidden\"}");
    REFUSES(send("GET", REST "/key", "x-api-key: a-key-that-is-not-enabled", ""), 403, "ForbiddenException");
    GETS(send("GET", REST "/key", "X-API-Key: local-api-key-for-rest", ""), 200, "");
    HAS(t.event, "\"apiKey\":\"local-api-key-for-rest\"");
}
END_TEST

START_TEST(test_an_unsupported_protection_is_501_unless_all_routes_are_opened)
{
    static const char *const protected[] = { REST "/iam", REST "/foreign", REST "/token/1", REST "/pool",
                                             REST "/key", HTTP "/simple",  HTTP "/jwt" };
    size_t i;

    apply(forms[_i], 0);
    HAS(t.warnings, "IAM authorization is not supported, so GET /iam responds with 501");
    HAS(t.warnings, "so GET /foreign responds with 501");
    REFUSES(get(REST "/iam", "good"), 501, "IAM authorization is not supported");
    REFUSES(get(REST "/foreign", "good"), 501, "--no-authorizers");
    apply(forms[_i], LI_TEMPLATE_NO_AUTHORIZERS);
    check_lacks(t.warnings, "/iam");
    for (i = 0; i < sizeof protected / sizeof *protected; i++)
        GETS(get(protected[i], NULL), 200, "");
    ck_assert_int_eq(t.n_checks, 0);
}
END_TEST

START_TEST(test_sam_protects_the_preflight_with_the_default_authorizer)
{
    apply("sam.yaml", 0);
    REFUSES(send("OPTIONS", REST "/slow", NULL, ""), 401, "Unauthorized");
    GETS(send("OPTIONS", REST "/slow", "Authorization: good", ""), 200,
         "Access-Control-Allow-Origin: https://shop.example\n");
}
END_TEST

static void take_answer(void *user, const li_trigger_answer *answer)
{
    (void)user;
    snprintf(t.response, sizeof t.response, "%d\n%s\n%.*s", (int)answer->status,
             answer->n_headers > 0 ? answer->headers[answer->n_headers - 1].value.ptr : "", (int)answer->body_len,
             answer->body ? answer->body : "");
}

static const char *websocket(const char *members)
{
    char occurrence[400];

    t.event[0] = '\0';
    snprintf(occurrence, sizeof occurrence, "{\"apiId\":\"socket\",\"connectionId\":\"c\",%s}", members);
    ck_assert_int_eq(li_trigger_occur_begin(t.engine, "apigw-ws", LI_Z, occurrence, LI_Z, take_answer, NULL, NULL),
                     LI_OK);
    li_engine_run_until_idle(t.engine, NULL);
    return t.response;
}

#define CONNECT "\"routeKey\":\"$connect\",\"eventType\":\"CONNECT\""

START_TEST(test_trg_106_an_authorizer_protects_the_connect_route)
{
    apply("resources.yaml", 0);
    REFUSES(websocket(CONNECT), 401, "");
    REFUSES(websocket(CONNECT ",\"queryStringParameters\":{\"user\":\"evil\"}"), 403, "");
    GETS(websocket(CONNECT ",\"queryStringParameters\":{\"user\":\"a&b\"}"), 200, "\"principalId\":\"u1\"");
    HAS(t.check, "\"methodArn\":\"arn:aws:execute-api:us-east-1:000000000000:socket/default/$connect\"");
    HAS(t.check, "\"connectionId\":\"c\"");
    HAS(t.event, "\"authorizer\":{\"plan\":\"gold\"");
    GETS(websocket("\"routeKey\":\"x\",\"eventType\":\"MESSAGE\",\"authorizer\":{\"principalId\":\"u1\"}"), 200, "");
    HAS(t.event, "\"authorizer\":{\"principalId\":\"u1\"}");
}
END_TEST

START_TEST(test_a_websocket_api_has_non_proxy_and_mock_integrations)
{
    apply("resources.yaml", 0);
    t.reply = "{\"id\":6}";
    GETS(
        websocket(
            "\"routeKey\":\"mapped\",\"eventType\":\"MESSAGE\",\"body\":\"{\\\"n\\\":1}\",\"authorizer\":{\"principalId\":\"u1\"}"),
        200, "\ngot 6");
    ck_assert_str_eq(t.event, "{\"id\":\"c\",\"user\":\"u1\",\"n\":1}");
    websocket("\"routeKey\":\"mapped\",\"eventType\":\"MESSAGE\",\"body\":\"{\"");
    HAS(t.response, "Internal server error");
    ck_assert_str_eq(t.event, "");
    GETS(websocket("\"routeKey\":\"ping\",\"eventType\":\"MESSAGE\""), 200, "\npong c");
}
END_TEST

/* ---- settings */

START_TEST(test_stage_variables_and_the_payload_format_reach_the_function)
{
    apply(forms[_i], 0);
    GETS(get(REST "/show", NULL), 200, "");
    HAS(t.event, "\"stageVariables\":{\"colour\":\"green\",\"size\":\"1\"");
    check_lacks(t.event, "authorizer");
    GETS(get(HTTP "/show", NULL), 200, "");
    HAS(t.event, "\"stageVariables\":{\"colour\":\"blue\"}");
    HAS(t.event, "\"version\":\"2.0\"");
    GETS(get(HTTP "/old", NULL), 200, "");
    HAS(t.event, "\"version\":\"1.0\"");
}
END_TEST

START_TEST(test_trg_93_binary_media_types_apply_in_both_directions)
{
    apply(forms[_i], 0);
    GETS(send("POST", REST "/show", "Content-Type: image/png", "\xff\xfe"), 200, "");
    HAS(t.event, "\"body\":\"/"
                 "/4=\",\"isBase64Encoded\":true");
    t.reply = "{\"isBase64Encoded\":true,\"body\":\"iVBOR/8A\"}";
    GETS(send("GET", REST "/show", "Accept: image/png", ""), 200, "\x89PNG\xff");
    ck_assert_uint_eq(t.body_len, 6);
}
END_TEST

START_TEST(test_gateway_responses_customize_errors)
{
    apply(forms[_i], 0);
    REFUSES(send("GET", REST "/nothing", "X-Mark: m", ""), 403, "Access-Control-Allow-Origin: *\nX-Echo: m\n");
    HAS(t.response, "{\"message\":\"Missing Authentication Token\"}");
    REFUSES(get(REST "/token/1", NULL), 401, "Access-Control-Allow-Origin: *\n");
    GETS(get(REST "/slow", NULL), 503, "{\"late\":\"Endpoint request timed out\",\"in\":\"green\"}");
}
END_TEST

START_TEST(test_a_request_validator_checks_parameters_and_the_body)
{
    apply(forms[_i], 0);
    REFUSES(send("POST", REST "/valid?b=", NULL, "{}"), 400,
            "{\"message\": \"Missing required request parameters: [a, b]\"}");
    REFUSES(send("POST", REST "/valid?a=1&b=2", NULL, "{\"year\":2009}"), 400,
            "{\"message\": \"Invalid request body\"}");
    HAS(t.response, "x-amzn-ErrorType: BadRequestException");
    REFUSES(send("POST", REST "/valid?a=1&b=2", "Content-Type: Application/JSON; charset=utf-8", "{"), 400,
            "Invalid request body");
    REFUSES(send("POST", REST "/valid?a=1&b=2", NULL, ""), 400, "Invalid request body");
    GETS(send("POST", REST "/valid?a=1&b=2", NULL, "{\"year\":2020}"), 200, "");
    GETS(send("POST", REST "/valid?a=1&b=2", "Content-Type: text/plain", "has no model"), 200, "");
}
END_TEST

START_TEST(test_a_response_is_streamed_after_the_authorizer)
{
    li_http_occurrence request = LI_HTTP_OCCURRENCE_INIT;
    li_trigger_header token = { li_z("Authorization"), li_z("good") };

    apply(forms[_i], 0);
    REFUSES(get(REST "/stream", "evil"), 403, "");
    GETS(get(REST "/stream", "good"), 201, "X-A: 1\nX-A: 2\n");
    HAS(t.response, "\none,two");
    ck_assert(t.is_streamed);
    request.method = li_z("GET");
    request.target = li_z("/stream");
    request.headers = &token;
    request.n_headers = 1;
    ck_assert_int_eq(li_http_occur_begin(t.engine, "apigw-rest", LI_Z, &request, take_answer, NULL, NULL), LI_OK);
    li_engine_run_until_idle(t.engine, NULL);
    ck_assert_str_eq(t.response, "201\n2\none,two");
    t.reply = "{\"statusCode\":200}";
    GETS(get(REST "/stream", "good"), 500, "{\"message\":\"Internal server error\"}");
}
END_TEST

/* ---- integrations, which SAM's events do not have */

START_TEST(test_trg_95_templates_map_the_request_and_the_response)
{
    apply(forms[_i], 0);
    t.reply = "{\"id\":6}";
    GETS(send("POST", REST "/mapped?q=x", NULL, "{\"name\":\"n\",\"more\":1}"), 200, "X-Id: 6\nX-Fixed: yes\n");
    ck_assert_str_eq(t.event, "{\"name\":\"n\",\"q\":\"x\",\"stage\":\"dev\",\"colour\":\"green\"}");
    HAS(t.response, "\n{\"got\":6}");
    t.reply = "{\"id\":7}";
    GETS(send("POST", REST "/mapped", NULL, "{\"name\":1}"), 201, "X-New: n\n");
    t.reply = "{\"errorMessage\":\"a\\n[404] b\"}";
    GETS(send("POST", REST "/mapped", NULL, "{\"name\":1}"), 404, t.reply);
    REFUSES(send("POST", REST "/mapped", "Content-Type: text/plain", "a"), 415,
            "{\"message\": \"Unsupported Media Type\"}");
    REFUSES(send("POST", REST "/mapped", NULL, "{"), 400, "Could not parse request body into json");
}
END_TEST

START_TEST(test_a_mapped_header_makes_the_invocation_asynchronous)
{
    apply(forms[_i], 0);
    GETS(send("POST", REST "/async", "X-Mark: Event", "{\"a\":1}"), 202, "");
    ck_assert_uint_eq(t.body_len, 0);
    ck_assert_str_eq(t.event, "{\"a\":1}");
    REFUSES(send("POST", REST "/async", "X-Mark: Event", "{"), 400, "Could not parse");
    GETS(send("POST", REST "/async", NULL, "{\"a\":2}"), 202, "{\"statusCode\":200}");
}
END_TEST

START_TEST(test_an_http_api_maps_parameters)
{
    apply(forms[_i], 0);
    GETS(send("GET", HTTP "/mapped?user=u&q=1", "x-mark: a b", ""), 200, "");
    HAS(t.event, "\"rawPath\":\"/new\",\"rawQueryString\":\"q=1&q=a%20b\",\"headers\":{\"x-mark\":\"user u\",");
    t.reply =
        "{\"statusCode\":500,\"headers\":{\"x-why\":\"old\",\"X-Kept\":\"1\"},\"body\":\"{\\\"why\\\":\\\"so\\\"}\"}";
    GETS(get(HTTP "/mapped", NULL), 403, "X-Kept: 1\nX-Why: so\n");
    check_lacks(t.response, "old");
}
END_TEST

START_TEST(test_a_mock_needs_no_function)
{
    apply(forms[_i], 0);
    GETS(get(REST "/mock?q=a", NULL), 200, "{\"mock\":\"a\"}");
    GETS(get(REST "/mock?q=x", NULL), 418, "");
    ck_assert_int_eq(t.n_calls, 0);
}
END_TEST

START_TEST(test_a_rest_api_calls_aws_services)
{
    apply(forms[_i], 0);
    GETS(send("POST", REST "/queue", NULL, "a&b"), 200, "\nb96e7bda9c9feee3259b177bd456b0a5");
    HAS(t.heard, "\"body\":\"a&b\"");
    GETS(send("POST", REST "/queue", NULL, "\x01"), 400, "{\"Error\":{");
    GETS(send("POST", REST "/topic", NULL, "a&b c"), 200, "{\"PublishResponse\":{\"PublishResult\":{\"MessageId\":\"");
    HAS(t.heard, "\"Message\":\"a&b c\"");
    GETS(send("POST", REST "/records", NULL, "abc"), 200, "\"ShardId\"");
    HAS(t.heard, "\"data\":\"YWJj\"");
    GETS(send("POST", REST "/table", NULL, "{}"), 501, "dynamodb PutItem");
    GETS(get(REST "/web", NULL), 501, "is not supported");
    HAS(t.warnings, "so GET /web responds with 501");
}
END_TEST

START_TEST(test_an_http_api_calls_aws_services)
{
    apply(forms[_i], 0);
    GETS(send("POST", HTTP "/queue", "X-Mark: m", "{\"text\":\"a&b\"}"), 200, "<SendMessageResponse");
    HAS(t.heard, "\"body\":\"a&b\"");
    HAS(t.heard, "\"mark\":{\"stringValue\":\"m\"");
    GETS(send("POST", HTTP "/queue", "X-Mark: m", "{}"), 400, "");
    GETS(send("POST", HTTP "/bus?q=me", NULL, "{\"a\":1}"), 200, "\"FailedEntryCount\":0");
    HAS(t.heard, "\"detail-type\":\"by me\"");
    HAS(t.heard, "\"detail\":{\"a\":1}");
    GETS(send("POST", HTTP "/records", NULL, "abc"), 200, "\"SequenceNumber\"");
    HAS(t.heard, "\"data\":\"YWJj\"");
}
END_TEST

/* ---- forms that the three templates do not have */

#define FUNCTIONS "Transform: AWS::Serverless-2016-10-31\nResources:\n" \
    "  Check: {Type: 'AWS::Serverless::Function', Properties: {Handler: a.b, Runtime: python3.13}}\n" \
    "  Backend: {Type: 'AWS::Serverless::Function', Properties: {Handler: a.b, Runtime: python3.13, Events: {E: {Type: Api, Properties: "
#define PROXY "x-amazon-apigateway-integration: {type: aws_proxy, uri: !GetAtt Backend.Arn}"

START_TEST(test_globals_protect_the_implicit_api)
{
    apply_text(
        FUNCTIONS
        "{Path: /, Method: get}}}}}\nGlobals: {Api: {Cors: \"'*'\", Auth: {DefaultAuthorizer: A, AddDefaultAuthorizerToCorsPreflight: false,"
        " Authorizers: {A: {FunctionArn: !GetAtt Check.Arn, Identity: {Header: X-Token}}}}}}\n",
        0);
    REFUSES(get("/_aws/execute-api/serverlessrestapi/Prod/", "good"), 401, "");
    GETS(send("GET", "/_aws/execute-api/serverlessrestapi/Prod/", "x-token: good", ""), 200, "");
    REFUSES(send("OPTIONS", "/_aws/execute-api/serverlessrestapi/Prod/", NULL, ""), 200,
            "Access-Control-Allow-Origin: *");
}
END_TEST

START_TEST(test_a_gateway_response_can_use_the_context_of_a_denial)
{
    apply_text(
        FUNCTIONS
        "{Path: /, Method: get}}}}}\nGlobals: {Api: {Auth: {DefaultAuthorizer: A, Authorizers: {A: {FunctionArn: !GetAtt Check.Arn}}},"
        " GatewayResponses: {ACCESS_DENIED: {ResponseTemplates: {text/plain: 'not for $context.authorizer.plan'}}}}}\n",
        0);
    REFUSES(get("/_aws/execute-api/serverlessrestapi/Prod/", "evil"), 403, "not for gold");
}
END_TEST

START_TEST(test_the_auth_of_an_event_finds_its_route_in_another_spelling)
{
    apply_text(
        FUNCTIONS
        "{RestApiId: !Ref Rest, Path: /a/, Method: get, Auth: {Authorizer: A}}},\n"
        "    F: {Type: HttpApi, Properties: {ApiId: !Ref Http, Path: /a, Method: x-amazon-apigateway-any-method, Auth: {Authorizer: A}}}}}}\n"
        "  Rest: {Type: 'AWS::Serverless::Api', Properties: {StageName: dev, Auth: {Authorizers: {A: {FunctionArn: !GetAtt Check.Arn}}},\n"
        "    DefinitionBody: {openapi: 3.0.1, paths: {/a: {get: {" PROXY "}}}}}}\n"
        "  Http: {Type: 'AWS::Serverless::HttpApi', Properties: {Auth: {Authorizers: {A: {FunctionArn: !GetAtt Check.Arn}}},\n"
        "    DefinitionBody: {openapi: 3.0.1, paths: {/a: {x-amazon-apigateway-any-method: {" PROXY "}}}}}}\n",
        0);
    REFUSES(get(REST "/a", "evil"), 403, "");
    REFUSES(get(HTTP "/a", "evil"), 403, "");
}
END_TEST

START_TEST(test_a_protection_that_another_resource_adds_is_not_lost)
{
    apply_text(
        FUNCTIONS
        "{RestApiId: !Ref Rest, Path: '/{name}', Method: get, Auth: {ApiKeyRequired: true}}}}}}\n"
        "  Rest: {Type: 'AWS::Serverless::Api', Properties: {StageName: dev, DefinitionBody: {paths: {'/{id}': {get: {" PROXY
        "}}}}}}\n"
        "  Domain: {Type: 'AWS::ApiGateway::DomainName', Properties: {DomainName: a.example, MutualTlsAuthentication: {TruststoreUri: 's3://a/b'}}}\n"
        "  Mapping: {Type: 'AWS::ApiGateway::BasePathMapping', Properties: {RestApiId: !Ref Rest, DomainName: a.example}}\n"
        "  Http: {Type: 'AWS::ApiGatewayV2::Api', Properties: {ProtocolType: HTTP, Target: !GetAtt Backend.Arn}}\n"
        "  Overrides: {Type: 'AWS::ApiGatewayV2::ApiGatewayManagedOverrides', Properties: {ApiId: !Ref Http, Route: {AuthorizationType: AWS_IAM}}}\n",
        0);
    HAS(t.warnings, "this Auth has no effect, because the API's definition has no integration for GET /{name}");
    REFUSES(get(REST "/a", NULL), 501, "mutual TLS");
    REFUSES(get(HTTP "/a", NULL), 501, "IAM authorization");
}
END_TEST

START_TEST(test_sam_auth_and_request_bodies_apply_to_an_openapi_3_body)
{
    apply_text(
        FUNCTIONS
        "{RestApiId: !Ref Rest, Path: /b, Method: post, Auth: {Authorizer: NONE}}}}}}\n"
        "  Rest: {Type: 'AWS::Serverless::Api', Properties: {StageName: dev, Auth: {DefaultAuthorizer: A, AddDefaultAuthorizerToCorsPreflight: false,\n"
        "    Authorizers: {A: {FunctionArn: !GetAtt Check.Arn}}}, GatewayResponses: {BAD_REQUEST_BODY: {StatusCode: 422, ResponseTemplates:\n"
        "      {application/json: '[\"$context.error.validationErrorString\"]'}}},\n"
        "    DefinitionBody: {openapi: 3.0.1, x-amazon-apigateway-request-validator: v, x-amazon-apigateway-request-validators: {v: {validateRequestBody: true}},\n"
        "      components: {requestBodies: {B: {content: {application/json: {schema: {$ref: '#/components/schemas/S'}}}}}, schemas: {S: {required: [a]}}},\n"
        "      paths: {/a: {get: {" PROXY "}}, /b: {post: {requestBody: {$ref: '#/components/requestBodies/B'}, " PROXY
        "}},\n"
        "        '/{proxy+}': {options: {x-amazon-apigateway-integration: {type: mock, requestTemplates: {application/json: '{\"statusCode\":200}'},\n"
        "          responses: {default: {statusCode: 204}}}}}}}}}\n",
        0);
    REFUSES(get(REST "/a", NULL), 401, "");
    GETS(get(REST "/a", "good"), 200, "");
    REFUSES(send("POST", REST "/b", NULL, "{}"), 422, "\\\"a\\\"");
    GETS(send("POST", REST "/b", NULL, "{\"a\":1}"), 200, "");
    REFUSES(send("OPTIONS", REST "/a", NULL, ""), 204, "");
}
END_TEST

START_TEST(test_a_load_balancer_that_authenticates_is_501)
{
    static const char text[] = FUNCTIONS
        "{Path: /, Method: get}}}}}\n"
        "  Group: {Type: 'AWS::ElasticLoadBalancingV2::TargetGroup', Properties: {Targets: [{Id: !GetAtt Backend.Arn}]}}\n"
        "  Rule: {Type: 'AWS::ElasticLoadBalancingV2::ListenerRule', Properties: {Actions: [{Type: forward, TargetGroupArn: !Ref Group}, {Type: authenticate-oidc}]}}\n";

    apply_text(text, 0);
    REFUSES(get("/_aws/elb/any/", NULL), 501, "authenticate-oidc");
    apply_text(text, LI_TEMPLATE_NO_AUTHORIZERS);
    GETS(get("/_aws/elb/any/", NULL), 200, "");
}
END_TEST

/* Each allocation of a request fails in turn. */
START_TEST(test_running_out_of_memory_opens_nothing_and_leaks_nothing)
{
    static const struct {
        const char *method, *target, *header, *body;
        int is_refused;
    } requests[] = {
        { "GET", REST "/token/1", "Authorization: evil", "", 1 },
        { "GET", REST "/token/2", "Authorization: narrow", "", 1 },
        { "GET", HTTP "/simple", "Authorization: evil", "", 1 },
        { "GET", HTTP "/jwt", "Authorization: e30.e30.", "", 1 },
        { "GET", REST "/key", "x-api-key: wrong", "", 1 },
        { "POST", REST "/valid?a=1", NULL, "{\"year\":2020}", 1 },
        { "POST", REST "/valid?a=1&b=1", NULL, "{\"year\":1}", 1 },
        { "POST", REST "/request?user=u", NULL, "", 0 },
        { "POST", REST "/mapped?q=1", NULL, "{\"name\":1}", 0 },
        { "POST", REST "/async", "X-Mark: Event", "{}", 0 },
        { "GET", REST "/mock?q=1", NULL, "", 0 },
        { "POST", REST "/table", NULL, "{}", 0 },
        { "GET", HTTP "/mapped?user=u", "X-Mark: m", "", 0 },
        { "POST", HTTP "/queue", "X-Mark: m", "{}", 0 },
    };
    int64_t n;
    size_t i;

    apply("resources.yaml", 0);
    for (i = 0; i < sizeof requests / sizeof *requests; i++)
        for (n = 0; n == 0 || t.memory.left < 0; n++) {
            t.memory.left = n;
            send(requests[i].method, requests[i].target, requests[i].header, requests[i].body);
            ck_assert_msg(t.response[0] && (!requests[i].is_refused || (t.response[0] >= '4' && !t.event[0])),
                          "%s, block %d: %s", requests[i].target, (int)n, t.response);
        }
    t.memory.left = -1;
}
END_TEST

START_TEST(test_a_preflight_mock_has_its_status_and_runs_its_template)
{
    static const char *const templates[] = {
        /* by hand, by CDK, and by the Serverless Framework */
        "#set($origin = $input.params(\"Origin\"))\\n#if($origin.startsWith(\"http://localhost:\"))\\n",
        "#set($origin = $input.params().header.get(\"Origin\"))\\n#if($origin == \"\")\\n"
        "  #set($origin = $input.params().header.get(\"origin\"))\\n#end\\n"
        "#if($origin.matches(\"https://a.test\") || $origin.matches(\"http://localhost:5173\"))\\n",
        "#set($origin = $input.params(\"Origin\"))\\n#if($origin == \"\") #set($origin = $input.params(\"origin\")) #end\\n"
        "#if($origin.matches(\"http://localhost:.+\")) ",
    };
    static const char *const requests[] = { "{\"statusCode\": 200}", "{ statusCode: 200 }", "{statusCode:200}" };
    char text[3000], template[600];
    const char *c;
    size_t n = 0;

    for (c = templates[_i]; *c; c++) {
        if (*c == '"')
            template[n++] = '\\';
        template[n++] = *c;
    }
    snprintf(
        text, sizeof text,
        FUNCTIONS
        "{Path: /, Method: get}}}}}\n"
        "  Rest: {Type: 'AWS::Serverless::Api', Properties: {StageName: dev, DefinitionBody: {openapi: 3.0.1,\n"
        "    paths: {/a: {x-amazon-apigateway-any-method: {%s}, options: {x-amazon-apigateway-integration: {\n"
        "      type: mock, requestTemplates: {application/json: '%s'}, responses: {default: {statusCode: 204,\n"
        "      responseParameters: {method.response.header.Access-Control-Allow-Origin: \"'https://shop.test'\"},\n"
        "      responseTemplates: {application/json: \"%.*s"
        "#set($context.responseOverride.header.Access-Control-Allow-Origin = $origin)\\n#end\"}}}}}}}}}}\n",
        PROXY, requests[_i], (int)n, template);
    apply_text(text, 0);
    REFUSES(send("OPTIONS", REST "/a", "Origin: http://localhost:5173", ""), 204,
            "Access-Control-Allow-Origin: http://localhost:5173\n");
    REFUSES(send("OPTIONS", REST "/a", "Origin: https://other.test", ""), 204,
            "Access-Control-Allow-Origin: https://shop.test\n");
}
END_TEST

Suite *suite_gateway(void);
Suite *suite_gateway(void)
{
    Suite *suite = suite_create("gateway");
    TCase *c = tcase_create("templates");

    tcase_add_checked_fixture(c, setup, teardown);
    tcase_add_loop_test(c, test_trg_106_a_token_authorizer_decides_and_its_context_reaches_the_function, 0, 3);
    tcase_add_test(c, test_an_earlier_step_of_the_clock_is_no_part_of_an_authorizers_latency);
    tcase_add_loop_test(c, test_trg_106_a_cached_policy_is_evaluated_for_each_request_until_it_expires, 0, 3);
    tcase_add_loop_test(c, test_trg_106_a_request_authorizer_gets_the_request_without_its_body, 0, 3);
    tcase_add_loop_test(c, test_trg_106_an_http_api_has_simple_responses_and_policies, 0, 3);
    tcase_add_loop_test(c, test_a_jwt_is_checked_except_for_its_signature, 0, 3);
    tcase_add_loop_test(c, test_a_cognito_authorizer_takes_id_tokens_of_its_pool, 0, 3);
    tcase_add_loop_test(c, test_an_api_key_is_required, 0, 3);
    tcase_add_loop_test(c, test_an_unsupported_protection_is_501_unless_all_routes_are_opened, 0, 3);
    tcase_add_test(c, test_sam_protects_the_preflight_with_the_default_authorizer);
    tcase_add_test(c, test_trg_106_an_authorizer_protects_the_connect_route);
    tcase_add_test(c, test_a_websocket_api_has_non_proxy_and_mock_integrations);
    tcase_add_loop_test(c, test_stage_variables_and_the_payload_format_reach_the_function, 0, 3);
    tcase_add_loop_test(c, test_trg_93_binary_media_types_apply_in_both_directions, 0, 3);
    tcase_add_loop_test(c, test_gateway_responses_customize_errors, 0, 3);
    tcase_add_loop_test(c, test_a_request_validator_checks_parameters_and_the_body, 0, 3);
    tcase_add_loop_test(c, test_a_response_is_streamed_after_the_authorizer, 0, 3);
    tcase_add_loop_test(c, test_trg_95_templates_map_the_request_and_the_response, 1, 3);
    tcase_add_loop_test(c, test_a_mapped_header_makes_the_invocation_asynchronous, 1, 3);
    tcase_add_loop_test(c, test_an_http_api_maps_parameters, 1, 3);
    tcase_add_loop_test(c, test_a_mock_needs_no_function, 1, 3);
    tcase_add_loop_test(c, test_a_rest_api_calls_aws_services, 1, 3);
    tcase_add_loop_test(c, test_an_http_api_calls_aws_services, 1, 3);
    tcase_add_test(c, test_globals_protect_the_implicit_api);
    tcase_add_test(c, test_a_protection_that_another_resource_adds_is_not_lost);
    tcase_add_test(c, test_the_auth_of_an_event_finds_its_route_in_another_spelling);
    tcase_add_test(c, test_a_gateway_response_can_use_the_context_of_a_denial);
    tcase_add_test(c, test_sam_auth_and_request_bodies_apply_to_an_openapi_3_body);
    tcase_add_test(c, test_a_load_balancer_that_authenticates_is_501);
    tcase_add_test(c, test_running_out_of_memory_opens_nothing_and_leaks_nothing);
    tcase_add_loop_test(c, test_a_preflight_mock_has_its_status_and_runs_its_template, 0, 3);
    suite_add_tcase(suite, c);
    return suite;
}

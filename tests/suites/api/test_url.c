/* test_url.c - function URLs: their configs, the event that a request becomes, the answer that a result becomes,
 * streams and CORS. */
#include "support/api_help.h"

#define URL "/2021-10-31/functions/f/url"
#define S_SIZE(s) { s, sizeof(s) - 1 }

static world w;
static char base[80]; /* the path of f's URL */

/* What f answers, and the event that it got. */
static struct {
    const char *payload, *type;
    li_slice pieces[4];
    int fails;
    char event[20000];
} f;

static int32_t handle(li_invocation *invocation, void *environment, void *user)
{
    size_t i, len;
    const char *event = li_invocation_get_payload(invocation, &len);

    (void)environment, (void)user;
    snprintf(f.event, sizeof f.event, "%.*s", (int)len, event);
    if (f.type)
        li_invocation_set_content_type(invocation, f.type, LI_Z);
    for (i = 0; i < 4 && f.pieces[i].ptr; i++)
        if (li_invocation_stream(invocation, f.pieces[i].ptr, f.pieces[i].len) != LI_OK)
            return LI_DONE;
    if (f.fails) {
        li_invocation_fail(invocation, "Boom", "secret");
        return LI_FAILED;
    }
    if (i == 0)
        ck_assert_int_eq(li_invocation_respond(invocation, f.payload, LI_Z), LI_OK);
    return LI_DONE;
}

/* Make f's URL, and learn its path. */
static void make_url(const char *config)
{
    const char *at;

    ASK("POST", URL, config, 201, "\"FunctionUrl\":\"http://");
    at = strstr(got.body, "/_aws/lambda-url/");
    ck_assert_ptr_nonnull(at);
    snprintf(base, sizeof base, "%.*s", (int)(strchr(at, '"') - at), at);
}

static void set_up(void)
{
    memset(&f, 0, sizeof f);
    f.payload = "{}";
    world_new(&w);
    add_function(w.engine, "f", handle, NULL);
    ck_assert_int_eq(li_api_new(w.engine, NULL, &api), LI_OK);
}

static void tear_down(void)
{
    ck_assert_int_eq(li_api_free(api), LI_OK);
    world_free(&w);
}

static const char *at_url(const char *rest)
{
    static char target[500];

    snprintf(target, sizeof target, "%s%s", base, rest);
    return target;
}

/* ---- configs */

START_TEST(test_inv_501_a_url_config_is_made_read_changed_listed_and_removed)
{
    ASK("GET", URL, NULL, 404, "The resource you requested does not exist.");
    make_url("{\"AuthType\":\"NONE\"}");
    ASK("GET", URL, NULL, 200,
        "\"FunctionArn\":\"arn:aws:lambda:us-east-1:000000000000:function:f\",\"AuthType\":\"NONE\"");
    ASK("PUT", URL, "{\"Cors\":{\"AllowOrigins\":[\"*\"]}}", 200, "\"Cors\":{\"AllowOrigins\":[\"*\"]}");
    ASK("GET", URL "s", NULL, 200, "{\"FunctionUrlConfigs\":[{\"FunctionUrl\":");
    ck_assert_ptr_null(strstr(got.body, "NextMarker"));
    ASK("DELETE", URL, NULL, 204, "");
    ASK("DELETE", URL, NULL, 404, "does not exist");
    ask("GET", base, NULL);
    ck_assert_int_eq(got.status, 403);
}
END_TEST

START_TEST(test_inv_502_an_answer_names_the_invoke_mode_when_the_request_did_and_a_read_always)
{
    make_url("{\"AuthType\":\"NONE\"}");
    ck_assert_ptr_null(strstr(got.body, "InvokeMode"));
    ck_assert_ptr_null(strstr(got.body, "LastModifiedTime"));
    ASK("GET", URL, NULL, 200, "\"InvokeMode\":\"BUFFERED\"");
    ASK("PUT", URL, "{\"InvokeMode\":\"RESPONSE_STREAM\"}", 200, "\"InvokeMode\":\"RESPONSE_STREAM\"");
    ASK("PUT", URL, "{\"AuthType\":\"AWS_IAM\"}", 200, "\"LastModifiedTime\"");
    ASK("GET", URL, NULL, 200, "\"InvokeMode\":\"RESPONSE_STREAM\"");
    ASK("POST", URL, "{}", 400, "Value null at 'authType' failed to satisfy constraint: Member must not be null");
}
END_TEST

START_TEST(test_inv_503_a_function_and_each_of_its_aliases_have_one_url)
{
    make_url("{\"AuthType\":\"NONE\"}");
    ASK("POST", URL, "{\"AuthType\":\"NONE\"}", 409,
        "Failed to create function url config for [functionArn = arn:aws:lambda:us-east-1:"
        "000000000000:function:f]. Error message:  FunctionUrlConfig exists for this Lambda function");
    ASK("POST", URL "?Qualifier=1", "{\"AuthType\":\"NONE\"}", 400, "at 'qualifier' failed to satisfy constraint");
    ASK("POST", URL "?Qualifier=live", "{\"AuthType\":\"NONE\"}", 404, "");
    ask("POST", "/2015-03-31/functions/f/versions", "{}");
    ask("POST", "/2015-03-31/functions/f/aliases", "{\"Name\":\"live\",\"FunctionVersion\":\"1\"}");
    ASK("POST", URL "?Qualifier=live", "{\"AuthType\":\"NONE\"}", 201, ":function:f:live\"");
    ASK("GET", URL "s?MaxItems=1", NULL, 200, "\"NextMarker\":\"urls/\"");
    ASK("GET", URL "s?MaxItems=1&Marker=urls/", NULL, 200, ":function:f:live\"");
    ck_assert_ptr_null(strstr(got.body, "NextMarker"));
}
END_TEST

START_TEST(test_inv_504_a_url_is_reached_by_its_host_in_any_case_and_by_path)
{
    li_api_header host = { li_z("Host"), { NULL, 0 } };
    char name[100];
    size_t i;

    make_url("{\"AuthType\":\"NONE\"}");
    ASK("GET", base, NULL, 200, "{}");
    snprintf(name, sizeof name, "%.32s.lambda-url.us-east-1.localhost:9001", strrchr(base, '-') + 5);
    for (i = 0; i < 32; i++)
        name[i] = (char)(name[i] >= 'a' ? name[i] - 32 : name[i]);
    host.value = li_z(name);
    ck_assert_int_eq(ask_with("GET", "/x/y?a=b", &host, 1, li_z("")), 200);
    check_contains(f.event, "\"rawPath\":\"/x/y\",\"rawQueryString\":\"a=b\"");
}
END_TEST

START_TEST(test_inv_505_a_url_keeps_its_id_and_ends_with_its_function)
{
    li_api_options options = LI_API_OPTIONS_INIT;

    make_url("{\"AuthType\":\"NONE\"}");
    ASK("PUT", URL, "{\"InvokeMode\":\"BUFFERED\"}", 200, base);
    ck_assert_int_eq(li_api_free(api), LI_OK); /* another host on the same engine */
    ck_assert_int_eq(li_api_new(w.engine, &options, &api), LI_OK);
    ASK("GET", base, NULL, 200, "{}");
    ck_assert_int_eq(li_function_remove(w.engine, "f", LI_Z, NULL), LI_OK);
    add_function(w.engine, "f", handle, NULL);
    ASK("GET", base, NULL, 403, "{\"Message\":null}");
}
END_TEST

START_TEST(test_inv_506_what_cors_may_say_is_bounded)
{
    ASK("POST", URL, "{\"AuthType\":\"NONE\",\"Cors\":{\"MaxAge\":86401,\"AllowMethods\":[\"PROPFIND\"]}}", 400,
        "2 validation errors detected: Value '[PROPFIND]' at 'cors.allowMethods'");
}
END_TEST

/* ---- the event */

START_TEST(test_inv_510_inv_511_the_event_has_payload_format_2_and_its_context)
{
    char id[80];

    make_url("{\"AuthType\":\"NONE\"}");
    ASK("GET", at_url("a%20b"), NULL, 200, "{}");
    check_contains(
        f.event,
        "{\"version\":\"2.0\",\"routeKey\":\"$default\",\"rawPath\":\"/a%20b\",\"rawQueryString\":\"\",\"headers\":{");
    check_contains(f.event, "\"requestContext\":{\"accountId\":\"anonymous\",\"apiId\":\"");
    check_contains(
        f.event,
        "\"http\":{\"method\":\"GET\",\"path\":\"/a b\",\"protocol\":\"HTTP/1.1\",\"sourceIp\":\"127.0.0.1\",\"userAgent\":\"\"}");
    check_contains(f.event, "\"routeKey\":\"$default\",\"stage\":\"$default\",\"time\":\"");
    check_contains(f.event, "\"isBase64Encoded\":false}");
    ck_assert_ptr_null(strstr(f.event, "\"body\""));
    ck_assert_ptr_null(strstr(f.event, "cookies"));
    snprintf(id, sizeof id, "x-amzn-RequestId: %.36s\n", strstr(f.event, "\"requestId\":\"") + 13);
    check_contains(got.headers, id);
    snprintf(id, sizeof id, "X-Amzn-Trace-Id: %.35s", strstr(f.event, "\"x-amzn-trace-id\":\"") + 19); /* INV-529 */
    check_contains(got.headers, id);
}
END_TEST

START_TEST(test_inv_512_headers_are_in_small_letters_and_what_a_client_says_of_its_way_counts_for_nothing)
{
    const li_api_header headers[] = {
        { li_z("X-One"), li_z("1") },         { li_z("x-one"), li_z("2") },
        { li_z("Cookie"), li_z("a=1; b=2") }, { li_z("X-Forwarded-For"), li_z("8.8.8.8") },
        { li_z("x-amzn-trust"), li_z("me") }, { li_z("Connection"), li_z("close") }
    };

    make_url("{\"AuthType\":\"NONE\"}");
    ck_assert_int_eq(ask_with("GET", base, headers, 6, li_z("")), 200);
    check_contains(
        f.event,
        "\"cookies\":[\"a=1\",\"b=2\"],\"headers\":{\"x-one\":\"1,2\",\"cookie\":\"a=1; b=2\",\"x-forwarded-for\":\"127.0.0.1\"");
    ck_assert_ptr_null(strstr(f.event, "8.8.8.8"));
    ck_assert_ptr_null(strstr(f.event, "x-amzn-trust"));
    ck_assert_ptr_null(strstr(f.event, "connection"));
}
END_TEST

START_TEST(test_inv_512_a_request_by_https_says_so_in_its_event_and_gets_urls_of_https)
{
    const li_api_header headers[] = { { li_z("Host"), li_z("localhost") },
                                      { li_z("x-amzn-tls-version"), li_z("mine") } };
    li_api_request request = {
        .size = sizeof request, .method = li_z("GET"), .headers = headers, .n_headers = 2, .body = li_z("")
    };

    make_url("{\"AuthType\":\"NONE\"}");
    request.tls_version = li_z("TLSv1.2");
    request.tls_cipher = li_z("ECDHE-RSA-AES128-GCM-SHA256");
    request.target = li_z(base);
    ck_assert_int_eq(li_api_handle(api, &request, keep_answer, NULL), LI_OK);
    check_contains(f.event,
                   "\"x-forwarded-port\":\"443\",\"x-forwarded-proto\":\"https\","
                   "\"x-amzn-tls-cipher-suite\":\"ECDHE-RSA-AES128-GCM-SHA256\",\"x-amzn-tls-version\":\"TLSv1.2\"");
    request.target = li_z(URL);
    ck_assert_int_eq(li_api_handle(api, &request, keep_answer, NULL), LI_OK);
    check_contains(got.body, "\"FunctionUrl\":\"https://localhost/_aws/lambda-url/");
    request.size = offsetof(li_api_request, tls_version); /* a program that was built before */
    ck_assert_int_eq(li_api_handle(api, &request, keep_answer, NULL), LI_OK);
    check_contains(got.body, "\"FunctionUrl\":\"http://localhost/_aws/lambda-url/");
}
END_TEST

START_TEST(test_inv_513_the_query_is_decoded_and_several_values_are_joined)
{
    make_url("{\"AuthType\":\"NONE\"}");
    ASK("GET", at_url("?multiQuery=foo&multiQuery=%2Fbar&a+b&bad=%zz&=x"), NULL, 200, "{}");
    check_contains(f.event, "\"rawQueryString\":\"multiQuery=foo&multiQuery=%2Fbar&a+b&bad=%zz&=x\"");
    check_contains(f.event, "\"queryStringParameters\":{\"multiQuery\":\"foo,/bar\",\"a b\":\"\",\"\":\"x\"}");
    ASK("GET", at_url("?Qualifier=%zz"), NULL, 200, "{}"); /* it is not ours */
}
END_TEST

static const struct {
    const char *type;
    li_slice body;
    const char *event;
} bodies[] = { { "application/json; charset=utf-8", S_SIZE("{\"a\":1}"),
                 "\"body\":\"{\\\"a\\\":1}\",\"isBase64Encoded\":false" },
               { "text/plain", S_SIZE("\xc3\xa4"), "\"body\":\"\xc3\xa4\",\"isBase64Encoded\":false" },
               { "text/plain", S_SIZE("\xe4"), "\"body\":\"5A==\",\"isBase64Encoded\":true" },
               { "application/problem+json", S_SIZE("1"), "\"body\":\"1\",\"isBase64Encoded\":false" },
               { "application/x-www-form-urlencoded", S_SIZE("a=1"), "\"body\":\"YT0x\",\"isBase64Encoded\":true" },
               { "multipart/form-data", S_SIZE("a"), "\"body\":\"YQ==\",\"isBase64Encoded\":true" } };

START_TEST(test_inv_514_a_body_is_text_by_its_type_and_else_base64)
{
    li_api_header type = { li_z("Content-Type"), { bodies[_i].type, LI_Z } };

    make_url("{\"AuthType\":\"NONE\"}");
    ck_assert_int_eq(ask_with("POST", base, &type, 1, bodies[_i].body), 200);
    check_contains(f.event, bodies[_i].event);
}
END_TEST

/* ---- the answer: as recorded */

static const struct {
    const char *payload;
    int status;
    const char *headers, *body;
} answers[] = {
    { "{\"a\": 1}", 200, "Content-Type: application/json\n", "{\"a\":1}" },
    { "[\"hello\",3,true]", 200, "Content-Type: application/json\n", "[\"hello\",3,true]" },
    { "\"hello\"", 200, "Content-Type: application/json\n", "hello" },
    { " [\"a b\\\" c\" ,\n 3, {\"k\" : true} ]\n", 200, "Content-Type: application/json\n",
      "[\"a b\\\" c\",3,{\"k\":true}]" },
    { "{\"statusCode\":200,\"body\":{\"a\": [1, 2]}}", 200, "", "{\"a\":[1,2]}" },
    { "3.1", 200, "Content-Type: application/json\n", "3.1" },
    { "{\"statusCode\":200,\"body\":\"body123\"}", 200, "Content-Type: application/json\n", "body123" },
    { "{\"statusCode\":\"418\"}", 418, "", "" },
    { "{\"statusCode\":201,\"headers\":{\"content-type\":\"text/html\",\"X-N\":5,\"X-L\":[1,\"b\"],\"X-O\":{\"k\":true},\"Content-Length\":\"9\"},"
      "\"cookies\":[\"a=1\",\"b=2\"],\"body\":\"<p>\"}",
      201, "X-N: 5\nX-L: [1, b]\nX-O: {k=true}\nset-cookie: a=1\nset-cookie: b=2\nContent-Type: text/html\n", "<p>" },
    { "{\"statusCode\":200,\"body\":{\"a\":[1]}}", 200, "", "{\"a\":[1]}" },
    { "{\"statusCode\":200,\"isBase64Encoded\":true,\"body\":\"aGVs\\nbG8_\"}", 200, "", "hello?" },
    { "{\"statusCode\":204,\"body\":\"no\"}", 204, "", "" },
    { "{\"statusCode\":\"20a\"}", 502, "", "Internal Server Error" },
    /* no answer: a client would wait on */
    { "{\"statusCode\":101}", 502, "Content-Type: application/json\n", "Internal Server Error" },
    { "{\"statusCode\":99}", 502, "Content-Type: application/json\n", "Internal Server Error" },
    { "{\"statusCode\":200,\"headers\":[]}", 502, "", "Internal Server Error" },
    { "{\"statusCode\":200,\"cookies\":\"a\"}", 502, "", "Internal Server Error" },
    { "{\"statusCode\":200,\"headers\":{\"X\":\"a\\r\\nSet-Cookie: b\"}}", 502, "", "Internal Server Error" },
    { "{\"statusCode\":200,\"headers\":{\"X Y\":\"a\"}}", 502, "", "Internal Server Error" },
};

START_TEST(test_inv_520_inv_521_inv_523_inv_524_inv_530_rel_89_a_result_becomes_the_recorded_answer)
{
    make_url("{\"AuthType\":\"NONE\"}");
    f.payload = answers[_i].payload;
    ask("GET", base, NULL);
    ck_assert_msg(got.status == answers[_i].status, "%d %s", got.status, got.body);
    check_contains(got.headers, answers[_i].headers);
    ck_assert_str_eq(got.body, answers[_i].body);
}
END_TEST

START_TEST(test_inv_523_headers_keep_their_names_beside_many_cookies)
{
    static char payload[4000];
    size_t i, n = (size_t)snprintf(payload, sizeof payload,
                                   "{\"statusCode\":200,\"headers\":{\"X-First\":\"1\"},\"cookies\":[0");

    make_url("{\"AuthType\":\"NONE\"}");
    for (i = 0; i < 90; i++)
        n += (size_t)snprintf(payload + n, sizeof payload - n, ",1");
    snprintf(payload + n, sizeof payload - n, "]}");
    f.payload = payload;
    ask("GET", base, NULL);
    ck_assert_int_eq(got.status, 200);
    check_contains(got.headers, "X-First: 1\nset-cookie: 0\nset-cookie: 1\n");
}
END_TEST

START_TEST(test_inv_511_the_port_of_an_address_in_brackets_is_none_of_its_colons)
{
    li_api_header host = { li_z("Host"), li_z("[::1]:9001") };

    make_url("{\"AuthType\":\"NONE\"}");
    ck_assert_int_eq(ask_with("GET", base, &host, 1, li_z("")), 200);
    check_contains(f.event, "\"x-forwarded-port\":\"9001\"");
    check_contains(f.event, "\"domainName\":\"[::1]\"");
}
END_TEST

START_TEST(test_inv_513_no_part_of_a_long_query_is_lost)
{
    char query[6000] = "?", target[6100];
    size_t n = 1;
    int i;

    make_url("{\"AuthType\":\"NONE\"}");
    for (i = 0; i < 600; i++)
        n += (size_t)snprintf(query + n, sizeof query - n, "a%d=%d&", i % 599, i);
    query[n - 1] = '\0';
    snprintf(target, sizeof target, "%s%s", base, query);
    ASK("GET", target, NULL, 200, "{}");
    check_contains(f.event, "\"queryStringParameters\":{\"a0\":\"0,599\",\"a1\":\"1\"");
    check_contains(f.event, "\"a598\":\"598\"}");
}
END_TEST

START_TEST(test_inv_524_an_answer_with_more_headers_than_can_be_sent_is_a_502)
{
    static char payload[4000] = "{\"statusCode\":200,\"headers\":{";
    size_t n = strlen(payload);
    int i;

    make_url("{\"AuthType\":\"NONE\"}");
    for (i = 0; i < 101; i++)
        n += (size_t)snprintf(payload + n, sizeof payload - n, "%s\"X-%d\":1", i ? "," : "", i);
    snprintf(payload + n, sizeof payload - n, "}}");
    f.payload = payload;
    ASK("GET", base, NULL, 502, "Internal Server Error");
    ck_assert_ptr_null(strstr(got.headers, "X-0"));
}
END_TEST

START_TEST(test_inv_505_the_url_of_an_alias_that_has_gone_is_a_403)
{
    ask("POST", "/2015-03-31/functions/f/versions", "{}");
    ask("POST", "/2015-03-31/functions/f/aliases", "{\"Name\":\"live\",\"FunctionVersion\":\"1\"}");
    ASK("DELETE", URL "?Qualifier=live", NULL, 404, "");
    ASK("POST", URL "?Qualifier=live", "{\"AuthType\":\"NONE\"}", 201, "");
    snprintf(base, sizeof base, "%.50s", strstr(got.body, "/_aws/lambda-url/"));
    ASK("GET", base, NULL, 200, "{}");
    ask("DELETE", "/2015-03-31/functions/f/aliases/live", NULL);
    ASK("GET", base, NULL, 403, "{\"Message\":null}");
    ASK("POST", URL "?Qualifier=live", "{\"AuthType\":\"NONE\"}", 404, "");
    ASK("GET", URL "?Qualifier=live", NULL, 200, "function:f:live\"");
    ASK("DELETE", URL "?Qualifier=live", NULL, 204, "");
    ASK("GET", URL "?Qualifier=live", NULL, 404, "The resource you requested does not exist.");
}
END_TEST

START_TEST(test_inv_526_a_throttled_url_is_a_429)
{
    make_url("{\"AuthType\":\"NONE\"}");
    ASK("PUT", "/2017-10-31/functions/f/concurrency", "{\"ReservedConcurrentExecutions\":0}", 200, "");
    ASK("GET", base, NULL, 429, "Rate Exceeded.");
    ASK("PUT", URL, "{\"InvokeMode\":\"RESPONSE_STREAM\"}", 200, "");
    ASK("GET", base, NULL, 429, "Rate Exceeded.");
}
END_TEST

START_TEST(test_inv_525_a_failed_function_is_a_502_without_details)
{
    make_url("{\"AuthType\":\"NONE\"}");
    f.fails = 1;
    ask("GET", base, NULL);
    ck_assert_int_eq(got.status, 502);
    ck_assert_str_eq(got.body, "Internal Server Error");
}
END_TEST

START_TEST(test_inv_527_an_unknown_url_is_a_403_that_says_nothing)
{
    ask("GET", "/_aws/lambda-url/abcdefghijklmnopqrstuvwxyz234567/", NULL);
    ck_assert_int_eq(got.status, 403);
    ck_assert_str_eq(got.body, "{\"Message\":null}");
    check_contains(got.headers, "x-amzn-ErrorType: AccessDeniedException");
}
END_TEST

/* ---- CORS */

#define CORS                                                                                                                     \
    "{\"AuthType\":\"NONE\",\"Cors\":{\"AllowOrigins\":[\"https://a.example\"],\"AllowMethods\":[\"PUT\"],\"AllowHeaders\":[\"x-a\",\"x-b\"]," \
    "\"ExposeHeaders\":[\"x-c\"],\"MaxAge\":60,\"AllowCredentials\":true}}"

START_TEST(test_inv_542_a_preflight_is_answered_without_the_function)
{
    li_api_header headers[] = { { li_z("Origin"), li_z("https://a.example") },
                                { li_z("Access-Control-Request-Method"), li_z("PUT") },
                                { li_z("Access-Control-Request-Headers"), li_z("X-A, x-b") } };

    make_url(CORS);
    ck_assert_int_eq(ask_with("OPTIONS", base, headers, 3, li_z("")), 200);
    check_contains(
        got.headers,
        "Access-Control-Allow-Origin: https://a.example\nVary: Origin\nAccess-Control-Allow-Credentials: true\n"
        "Access-Control-Allow-Methods: PUT\nAccess-Control-Allow-Headers: x-a,x-b\nAccess-Control-Max-Age: 60\n");
    headers[2].value = li_z("x-a,x-d");
    ck_assert_int_eq(ask_with("OPTIONS", base, headers, 3, li_z("")), 200);
    ck_assert_ptr_null(strstr(got.headers, "Access-Control"));
    ck_assert_str_eq(f.event, "");
    ASK("PUT", URL, "{\"AuthType\":\"AWS_IAM\"}", 200, ""); /* a browser does not sign it */
    headers[2].value = li_z("x-a");
    ck_assert_int_eq(ask_with("OPTIONS", base, headers, 3, li_z("")), 200);
    check_contains(got.headers, "Access-Control-Allow-Methods: PUT\n");
}
END_TEST

START_TEST(test_inv_543_an_answer_has_the_configured_headers_and_those_of_the_function)
{
    li_api_header from = { li_z("Origin"), li_z("https://a.example") };

    make_url(CORS);
    f.payload = "{\"statusCode\":200,\"headers\":{\"x-c\":\"1\"}}";
    ck_assert_int_eq(ask_with("GET", base, &from, 1, li_z("")), 200);
    check_contains(got.headers, "Access-Control-Allow-Origin: https://a.example\n");
    check_contains(got.headers, "Access-Control-Expose-Headers: x-c\nx-c: 1\n");
    from.value = li_z("https://b.example");
    ck_assert_int_eq(ask_with("GET", base, &from, 1, li_z("")), 200);
    ck_assert_ptr_null(strstr(got.headers, "Access-Control"));
}
END_TEST

START_TEST(test_inv_544_any_origin_is_answered_with_a_star_also_with_credentials)
{
    li_api_header from = { li_z("Origin"), li_z("https://a.example") };

    make_url("{\"AuthType\":\"NONE\",\"Cors\":{\"AllowOrigins\":[\"*\"],\"AllowCredentials\":true}}");
    ck_assert_int_eq(ask_with("GET", base, &from, 1, li_z("")), 200);
    check_contains(got.headers, "Access-Control-Allow-Origin: *\n");
    check_contains(got.headers, "Access-Control-Allow-Credentials: true\n");
}
END_TEST

START_TEST(test_inv_540_a_url_for_everybody_needs_a_statement_where_policies_are_enforced)
{
    static const char wrong[] =
        "{\"StatementId\":\"a\",\"Action\":\"lambda:InvokeFunctionUrl\",\"Principal\":\"*\",\"FunctionUrlAuthType\":\"AWS_IAM\"}";
    static const char right[] =
        "{\"StatementId\":\"b\",\"Action\":\"lambda:InvokeFunctionUrl\",\"Principal\":\"*\",\"FunctionUrlAuthType\":\"NONE\"}";

    make_url("{\"AuthType\":\"NONE\"}");
    ASK("GET", base, NULL, 200, "");
    ck_assert_int_eq(li_config_set(w.engine, "policy.enforce", 1, NULL), LI_OK);
    ASK("GET", base, NULL, 403, "Forbidden. For troubleshooting Function URL authorization issues");
    ASK("POST", "/2015-03-31/functions/f/policy", wrong, 201, "");
    ASK("GET", base, NULL, 403, "Forbidden.");
    ASK("POST", "/2015-03-31/functions/f/policy", right, 201, "");
    ASK("GET", base, NULL, 200, "");
}
END_TEST

START_TEST(test_inv_515_a_body_over_the_limit_is_too_long_for_a_url)
{
    make_url("{\"AuthType\":\"NONE\"}");
    ck_assert_int_eq(li_config_set(w.engine, "limits.sync_request_bytes", 3, NULL), LI_OK);
    ASK("POST", base, "1234", 413, "{\"Message\":\"Request Too Long\"}");
}
END_TEST

START_TEST(test_inv_516_the_methods_of_http_reach_the_function)
{
    static const char *const methods[] = { "GET", "POST", "PUT", "HEAD", "OPTIONS", "PATCH", "DELETE" };
    size_t i;

    make_url("{\"AuthType\":\"NONE\"}");
    for (i = 0; i < sizeof methods / sizeof methods[0]; i++) {
        char part[40];

        snprintf(part, sizeof part, "\"method\":\"%s\"", methods[i]);
        ck_assert_int_eq(ask(methods[i], base, NULL), 200);
        check_contains(f.event, part);
    }
}
END_TEST

START_TEST(test_inv_522_inv_531_a_result_is_a_response_by_its_status_and_some_have_no_body)
{
    make_url("{\"AuthType\":\"NONE\"}");
    f.payload = "{\"body\":\"b\",\"headers\":{\"X\":\"1\"}}";
    ASK("GET", base, NULL, 200, "{\"body\":\"b\",\"headers\":{\"X\":\"1\"}}");
    f.payload = "{\"statusCode\":200,\"body\":\"{ \\\"a\\\" : 1 }\"}";
    ASK("GET", base, NULL, 200, "{ \"a\" : 1 }");
    ck_assert_int_eq(ask("HEAD", base, NULL), 200);
    ck_assert_str_eq(got.body, "");
    f.payload = "{\"statusCode\":304,\"body\":\"no\"}";
    ck_assert_int_eq(ask("GET", base, NULL), 304);
    ck_assert_str_eq(got.body, "");
}
END_TEST

/* ---- streams */

#define STREAMED "{\"AuthType\":\"NONE\",\"InvokeMode\":\"RESPONSE_STREAM\"}"
#define INTEGRATION "application/vnd.awslambda.http-integration-response"

START_TEST(test_inv_550_pieces_are_the_body)
{
    make_url(STREAMED);
    f.pieces[0] = li_z("one ");
    f.pieces[1] = li_z("two");
    ask("GET", base, NULL);
    ck_assert_int_eq(got.status, 200);
    ck_assert_str_eq(got.body, "one two");
    check_contains(got.headers, "Content-Type: application/octet-stream\n");
    f.type = "text/plain";
    ask("GET", base, NULL);
    check_contains(got.headers, "Content-Type: text/plain\n");
}
END_TEST

START_TEST(test_inv_551_metadata_before_the_body_are_status_and_headers)
{
    make_url(STREAMED);
    f.type = INTEGRATION;
    f.pieces[0] = li_z("{\"statusCode\":418,\"headers\":{\"X-A\":\"b\",\"Content-Type\":\"text/html\"},");
    f.pieces[1] = (li_slice)S_SIZE("\"cookies\":[\"c=d\"]}\0\0\0\0\0");
    f.pieces[2] = (li_slice)S_SIZE("\0\0\0<p>");
    f.pieces[3] = li_z("end");
    ask("GET", base, NULL);
    ck_assert_int_eq(got.status, 418);
    ck_assert_str_eq(got.body, "<p>end");
    check_contains(got.headers, "X-A: b\nset-cookie: c=d\nContent-Type: text/html\n");
}
END_TEST

START_TEST(test_inv_552_metadata_that_are_none_are_a_502)
{
    static char many[20000];

    make_url(STREAMED);
    f.type = INTEGRATION;
    f.pieces[0] = (li_slice)S_SIZE("no JSON\0\0\0\0\0\0\0\0body");
    ask("GET", base, NULL);
    ck_assert_int_eq(got.status, 502);
    f.pieces[0] = (li_slice)S_SIZE("{\"headers\":{\"X-Half\":\"1\",\"X Y\":\"2\"}}\0\0\0\0\0\0\0\0body");
    ask("GET", base, NULL);
    ck_assert_int_eq(got.status, 502);
    ck_assert_ptr_null(strstr(got.headers, "X-Half"));
    memset(many, ' ', sizeof many);
    f.pieces[0] = (li_slice){ many, sizeof many };
    ask("GET", base, NULL);
    ck_assert_int_eq(got.status, 502);
    f.pieces[0] = li_z("{}");
    ask("GET", base, NULL);
    ck_assert_int_eq(got.status, 502);
    ck_assert_str_eq(got.body, "Internal Server Error");
}
END_TEST

START_TEST(test_inv_553_a_handler_that_does_not_stream_has_its_status_and_headers_and_all_of_its_bytes)
{
    make_url(STREAMED);
    f.payload = "{\"statusCode\": 418, \"headers\":{\"X-A\":\"b\"},\"body\":\"x\"}";
    ASK("GET", base, NULL, 418, "");
    ck_assert_str_eq(got.body, f.payload);
    check_contains(got.headers, "X-A: b\nContent-Type: application/json\n");
    f.payload = "\"text\"";
    ASK("GET", base, NULL, 200, "\"text\"");
    f.payload = "";
    ASK("GET", base, NULL, 200, "");
    ck_assert_str_eq(got.body, "");
    f.payload = "{\"statusCode\":99}";
    ASK("GET", base, NULL, 502, "Internal Server Error");
}
END_TEST

START_TEST(test_inv_553_a_stream_behind_a_url_that_is_not_for_streams_is_a_body_or_metadata_alone)
{
    make_url("{\"AuthType\":\"NONE\"}");
    f.type = "text/plain";
    f.pieces[0] = li_z("one ");
    f.pieces[1] = li_z("two");
    ASK("GET", base, NULL, 200, "one two");
    check_contains(got.headers, "Content-Type: application/octet-stream\n");
    f.pieces[0] = (li_slice)S_SIZE("{\"statusCode\":418,\"headers\":{\"X-A\":\"b\"}}\0\0\0\0\0\0\0\0body");
    ASK("GET", base, NULL, 418, "");
    ck_assert_str_eq(got.body, "");
    check_contains(got.headers, "X-A: b\n");
}
END_TEST

START_TEST(test_inv_554_an_error_midway_breaks_the_answer_off)
{
    make_url(STREAMED);
    f.pieces[0] = li_z("one");
    f.fails = 1;
    ask("GET", base, NULL);
    ck_assert_int_eq(got.status, 502); /* of a host that does not stream nothing has been sent */
}
END_TEST

START_TEST(test_inv_528_inv_541_a_url_for_signed_requests_refuses_others)
{
    li_api_header signature = { li_z("Authorization"),
                                li_z("AWS4-HMAC-SHA256 Credential=K/20260101/us-east-1/lambda/aws4_request") };

    make_url("{\"AuthType\":\"AWS_IAM\"}");
    ASK("GET", base, NULL, 403, "Forbidden. For troubleshooting Function URL authorization issues");
    ck_assert_int_eq(ask_with("GET", base, &signature, 1, li_z("")), 200);
    ck_assert_ptr_null(strstr(f.event, "AWS4-HMAC"));
    /* INV-511 */
    check_contains(
        f.event,
        "\"authorizer\":{\"iam\":{\"accessKey\":\"K\",\"accountId\":\"000000000000\",\"callerId\":\"000000000000\","
        "\"cognitoIdentity\":null,\"principalOrgId\":null,\"userArn\":\"arn:aws:iam::000000000000:root\"");
}
END_TEST

static int32_t one_secret(void *user, li_slice id, char *out, size_t size)
{
    (void)user, (void)id;
    return snprintf(out, size, "s") < (int)size;
}

START_TEST(test_inv_528_a_wrong_signature_at_a_url_is_told_as_any_other_refusal_there)
{
    li_api_header headers[] = {
        { li_z("X-Amz-Date"), li_z("20260101T000000Z") },
        { li_z("Authorization"), li_z("AWS4-HMAC-SHA256 Credential="
                                      "K/20260101/us-east-1/lambda/aws4_request, SignedHeaders=host, Signature=00") }
    };
    li_api_options options = LI_API_OPTIONS_INIT;

    make_url("{\"AuthType\":\"AWS_IAM\"}");
    ck_assert_int_eq(li_api_free(api), LI_OK);
    options.secret = one_secret;
    ck_assert_int_eq(li_api_new(w.engine, &options, &api), LI_OK);
    ck_assert_int_eq(ask_with("GET", base, headers, 2, li_z("")), 403);
    ck_assert_str_eq(got.body, "{\"Message\":\"Forbidden. For troubleshooting Function URL authorization issues, see: "
                               "https://docs.aws.amazon.com/lambda/latest/dg/urls-auth.html\"}");
    check_contains(got.headers, "x-amzn-ErrorType: AccessDeniedException\n");
}
END_TEST

Suite *suite_url(void)
{
    Suite *s = suite_create("url");
    TCase *t = tcase_create("url");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_test(t, test_inv_501_a_url_config_is_made_read_changed_listed_and_removed);
    tcase_add_test(t, test_inv_502_an_answer_names_the_invoke_mode_when_the_request_did_and_a_read_always);
    tcase_add_test(t, test_inv_503_a_function_and_each_of_its_aliases_have_one_url);
    tcase_add_test(t, test_inv_504_a_url_is_reached_by_its_host_in_any_case_and_by_path);
    tcase_add_test(t, test_inv_505_a_url_keeps_its_id_and_ends_with_its_function);
    tcase_add_test(t, test_inv_506_what_cors_may_say_is_bounded);
    tcase_add_test(t, test_inv_510_inv_511_the_event_has_payload_format_2_and_its_context);
    tcase_add_test(t, test_inv_512_headers_are_in_small_letters_and_what_a_client_says_of_its_way_counts_for_nothing);
    tcase_add_test(t, test_inv_512_a_request_by_https_says_so_in_its_event_and_gets_urls_of_https);
    tcase_add_test(t, test_inv_513_the_query_is_decoded_and_several_values_are_joined);
    tcase_add_loop_test(t, test_inv_514_a_body_is_text_by_its_type_and_else_base64, 0, sizeof bodies / sizeof *bodies);
    tcase_add_loop_test(t, test_inv_520_inv_521_inv_523_inv_524_inv_530_rel_89_a_result_becomes_the_recorded_answer, 0,
                        sizeof answers / sizeof *answers);
    tcase_add_test(t, test_inv_523_headers_keep_their_names_beside_many_cookies);
    tcase_add_test(t, test_inv_511_the_port_of_an_address_in_brackets_is_none_of_its_colons);
    tcase_add_test(t, test_inv_505_the_url_of_an_alias_that_has_gone_is_a_403);
    tcase_add_test(t, test_inv_526_a_throttled_url_is_a_429);
    tcase_add_test(t, test_inv_525_a_failed_function_is_a_502_without_details);
    tcase_add_test(t, test_inv_527_an_unknown_url_is_a_403_that_says_nothing);
    tcase_add_test(t, test_inv_528_inv_541_a_url_for_signed_requests_refuses_others);
    tcase_add_test(t, test_inv_542_a_preflight_is_answered_without_the_function);
    tcase_add_test(t, test_inv_543_an_answer_has_the_configured_headers_and_those_of_the_function);
    tcase_add_test(t, test_inv_544_any_origin_is_answered_with_a_star_also_with_credentials);
    tcase_add_test(t, test_inv_540_a_url_for_everybody_needs_a_statement_where_policies_are_enforced);
    tcase_add_test(t, test_inv_515_a_body_over_the_limit_is_too_long_for_a_url);
    tcase_add_test(t, test_inv_516_the_methods_of_http_reach_the_function);
    tcase_add_test(t, test_inv_522_inv_531_a_result_is_a_response_by_its_status_and_some_have_no_body);
    tcase_add_test(t, test_inv_550_pieces_are_the_body);
    tcase_add_test(t, test_inv_551_metadata_before_the_body_are_status_and_headers);
    tcase_add_test(t, test_inv_552_metadata_that_are_none_are_a_502);
    tcase_add_test(t, test_inv_553_a_handler_that_does_not_stream_has_its_status_and_headers_and_all_of_its_bytes);
    tcase_add_test(t, test_inv_553_a_stream_behind_a_url_that_is_not_for_streams_is_a_body_or_metadata_alone);
    tcase_add_test(t, test_inv_528_a_wrong_signature_at_a_url_is_told_as_any_other_refusal_there);
    tcase_add_test(t, test_inv_513_no_part_of_a_long_query_is_lost);
    tcase_add_test(t, test_inv_524_an_answer_with_more_headers_than_can_be_sent_is_a_502);
    tcase_add_test(t, test_inv_554_an_error_midway_breaks_the_answer_off);
    suite_add_tcase(s, t);
    return s;
}

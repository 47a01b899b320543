/* request.c - reads the requests and responses that a package passes (sdk.h), and writes parts of the replies. */
#include "base/ascii.h"
#include "explore/sdk.h"

static const char *const reading_prefixes[] = { "BatchGet", "Describe",    "Get",   "GET",     "Head",
                                                "HEAD",     "List",        "Query", "Receive", "Scan",
                                                "Search",   "TransactGet", "Select" };

/* Outside their JSON-RPC operations, the body is an object, a payload or a message of the user's. Services are named
 * as in their models or as in their signatures. */
static const char *const users_body_prefixes[] = {
    "apigatewaymanagementapi", "bedrock", "execute-api", "iot-data", "iotdata", "lambda", "s3", "sagemaker"
};

static int has_any_prefix(const char *text, const char *const *prefixes, size_t n)
{
    size_t i;

    for (i = 0; i < n; i++)
        if (strncmp(text, prefixes[i], strlen(prefixes[i])) == 0)
            return 1;
    return 0;
}

int lii_sdk_only_reads(const char *operation)
{
    return has_any_prefix(operation, reading_prefixes, sizeof reading_prefixes / sizeof reading_prefixes[0]);
}

static int read_long_text(lii_json_value string, lii_buf *text)
{
    lii_buf_init(text, &lii_malloc_allocator);
    if (lii_buf_reserve(text, (size_t)string.len + 1) != LI_OK)
        return 0;
    if (string.type == LII_JSON_STRING)
        text->len = lii_json_text(string, text->data, string.len);
    text->data[text->len] = '\0';
    return 1;
}

static lii_json_value read_object(const lii_buf *text)
{
    lii_json_value root = lii_json_parse(text->data, text->len);

    return root.type == LII_JSON_OBJECT ? root : lii_sdk_no_value();
}

int lii_sdk_request_read(lii_sdk_request *r, lii_json_value request)
{
    int has_target = read_long_text(lii_json_field(request, "Target"), &r->target);
    int has_body = read_long_text(lii_json_field(request, "Body"), &r->body);
    char type[128];

    lii_json_copy(lii_json_field(request, "Service"), r->service, sizeof r->service);
    lii_json_copy(lii_json_field(request, "Operation"), r->operation, sizeof r->operation);
    r->headers = lii_json_field(request, "Headers");
    lii_json_copy(lii_json_field(r->headers, "content-type"), type, sizeof type);
    r->is_form = strstr(type, "x-www-form-urlencoded") != NULL;
    r->input = read_object(&r->body);
    return has_target && has_body;
}

void lii_sdk_request_fini(lii_sdk_request *r)
{
    lii_buf_fini(&r->target);
    lii_buf_fini(&r->body);
}

int lii_sdk_response_read(lii_sdk_response *r, lii_json_value response)
{
    int has_body = read_long_text(lii_json_field(response, "Body"), &r->body);

    r->status = 0;
    lii_json_i64(lii_json_field(response, "Status"), &r->status);
    r->headers = lii_json_field(response, "Headers");
    r->output = read_object(&r->body);
    return has_body;
}

int lii_sdk_is(const lii_sdk_request *r, const char *service, const char *operations)
{
    return strcmp(r->service, service) == 0 && lii_is_listed(operations, r->operation);
}

int lii_sdk_next_pair(li_slice *rest, li_slice *name, li_slice *value)
{
    if (rest->len == 0)
        return 0;
    *value = lii_slice_cut(rest, '&');
    *name = lii_slice_cut(value, '=');
    return 1;
}

/* ---- idempotency tokens */

/* The names that only one service's model marks as idempotencyToken. Marked members that name a resource or a session
 * are left out, because different calls share them: Athena's query IDs, AgentCore's session ID, and Elemental
 * Inference's associatedResourceName. */
static const struct {
    const char *services; /* as in the model and as in a signature */
    const char *names;
} own_token_names[] = {
    { "chime-sdk-messaging chime", "callbackid" },
    { "cloudformation", "operationid" },
    { "codeguruprofiler codeguru-profiler", "profiletoken" },
    { "efs elasticfilesystem", "creationtoken" },
    { "schemas", "clienttokenid" },
    { "servicecatalog", "executetoken provisiontoken terminatetoken updatetoken" },
    { "servicediscovery", "updaterrequestid" },
    { "wickr", "xclienttoken" },
};

static int is_own_token_name(const char *service, li_slice name)
{
    size_t i;

    for (i = 0; i < sizeof own_token_names / sizeof own_token_names[0]; i++)
        if (lii_is_listed(own_token_names[i].services, service))
            return lii_word_place(own_token_names[i].names, ' ', name) >= 0;
    return 0;
}

/* Case and hyphens do not count, and a header may begin with x-amz- or x-amzn-. */
static int is_token_name(const char *service, li_slice name)
{
    static const char names[] = "clienttoken clientrequesttoken idempotencytoken idempotencykey requestid "
                                "creatorrequestid requesttoken callerreference";
    char plain[40];
    size_t i, len = 0, start = 0;

    if (name.len >= sizeof plain)
        return 0;
    for (i = 0; i < name.len; i++)
        if (name.ptr[i] != '-')
            plain[len++] = lii_ascii_to_lower(name.ptr[i]);
    if (len > 5 && memcmp(plain, "xamz", 4) == 0)
        start = plain[4] == 'n' ? 5 : 4;
    name = lii_piece(plain + start, len - start);
    return lii_word_place(names, ' ', name) >= 0 || is_own_token_name(service, name);
}

static int find_token_member(const char *service, lii_json_value object, li_slice *token)
{
    lii_json_value key, value;
    size_t at = 0;

    while (object.type == LII_JSON_OBJECT && lii_json_next(object, &at, &key, &value)) {
        *token = lii_piece(value.ptr, value.len);
        if (value.type == LII_JSON_STRING && is_token_name(service, lii_piece(key.ptr + 1, key.len - 2)))
            return 1;
    }
    return 0;
}

static int find_token_pair(const char *service, li_slice form, li_slice *token)
{
    li_slice name;

    while (lii_sdk_next_pair(&form, &name, token))
        if (is_token_name(service, name))
            return 1;
    return 0;
}

static int find_token_in_body(const lii_sdk_request *r, li_slice *token)
{
    int is_rpc = lii_json_field(r->headers, "x-amz-target").type == LII_JSON_STRING;
    size_t n_prefixes = sizeof users_body_prefixes / sizeof users_body_prefixes[0];

    if (!is_rpc && has_any_prefix(r->service, users_body_prefixes, n_prefixes))
        return 0;
    if (r->is_form)
        return find_token_pair(r->service, lii_piece(r->body.data, r->body.len), token);
    return find_token_member(r->service, r->input, token);
}

int lii_sdk_find_token(const lii_sdk_request *r, lii_buf *key)
{
    const char *query = strchr(r->target.data, '?');
    li_slice token;

    if (lii_sdk_only_reads(r->operation))
        return 0;
    if (!find_token_in_body(r, &token) && !find_token_member(r->service, r->headers, &token) &&
        !find_token_pair(r->service, lii_slice(query ? query + 1 : "", LI_Z), &token))
        return 0;
    if (!key)
        return 1;
    lii_buf_addf(key, "%s %s %.*s ", r->service, r->operation, (int)strcspn(r->target.data, "?"), r->target.data);
    lii_buf_add(key, token.ptr, token.len);
    return 1;
}

/* ---- writing */

void lii_sdk_open_without(lii_buf *out, lii_json_value object, const char *names)
{
    lii_json_value key, value;
    size_t at = 0;

    lii_buf_add_byte(out, '{');
    while (object.type == LII_JSON_OBJECT && lii_json_next(object, &at, &key, &value)) {
        if (lii_word_place(names, ' ', lii_piece(key.ptr + 1, key.len - 2)) >= 0)
            continue;
        lii_sdk_add_value(out, key);
        lii_buf_add_byte(out, ':');
        lii_sdk_add_value(out, value);
        lii_buf_add_byte(out, ',');
    }
}

void lii_sdk_add_string(lii_buf *out, li_slice text)
{
    lii_buf_add_byte(out, '"');
    if (text.len > 0)
        lii_json_escape(out, text.ptr, text.len);
    lii_buf_add_byte(out, '"');
}

void lii_sdk_write_response(lii_buf *out, int64_t status, lii_json_value old_headers, const char *headers,
                            const lii_buf *body)
{
    lii_buf_addf(out, "\"Response\":{\"Status\":%d,\"Headers\":", (int)status);
    lii_sdk_open_without(out, old_headers, "content-length content-encoding transfer-encoding x-amz-crc32");
    lii_buf_addf(out, "%s%s\"content-length\":\"%zu\"},\"Body\":", headers, headers[0] ? "," : "", body->len);
    lii_sdk_add_string(out, lii_piece(body->data, body->len));
    lii_buf_add_byte(out, '}');
    if (body->status != LI_OK)
        out->status = body->status;
}

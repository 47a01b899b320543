/* durable.c - the operations on durable executions: those of functions while they run, of callbacks, and of whoever
 * looks on. */
#include <cjson/cJSON.h>
#include <stdio.h>
#include <stdlib.h>

#include "api/lambda/durable.h"
#include "api/members.h"
#include "base/random.h"
#include "json/scan.h"

li_slice lii_durable_arn(const lii_request *request, char out[LI_DURABLE_ARN_SIZE])
{
    int n;

    if (request->n_parts == 1)
        return request->parts[0];
    n = snprintf(out, LI_DURABLE_ARN_SIZE, "%s/durable-execution/%s/%s", request->parts[0].ptr, request->parts[1].ptr,
                 request->parts[2].ptr);
    return lii_slice(out, n < LI_DURABLE_ARN_SIZE ? (size_t)n : 0);
}

void lii_durable_refuse(lii_request *request, li_status status, const li_error *err)
{
    if (status == LI_E_STATE)
        lii_reply_error(request, 400, "CallbackTimeoutException", "User", "%s", err->text);
    else if (status == LI_E_CONFLICT)
        lii_reply_error(request, 409, "DurableExecutionAlreadyStartedException", "User", "%s", err->text);
    else
        lii_reply_status(request, status, err);
}

#define EXECUTION_ARN                                                                                                          \
    "arn:([a-zA-Z0-9-]+):lambda:([a-zA-Z0-9-]+):(\\d{12}):function:([a-zA-Z0-9_-]+):(\\$LATEST(?:\\.PUBLISHED)?|[0-9]+)"       \
    "/durable-execution/([a-zA-Z0-9_-]+)/([a-zA-Z0-9_-]+)"

void lii_durable_refuse_arn(lii_request *request, li_slice arn, li_status status, const li_error *err)
{
    if (status == LI_E_NOT_FOUND && !lii_pattern_fits(request->api, EXECUTION_ARN, arn.ptr))
        lii_reply_validation(request, "durableExecutionArn", arn.ptr,
                             "Member must satisfy regular expression pattern: " EXECUTION_ARN);
    else
        lii_durable_refuse(request, status, err);
}

long lii_durable_marker(lii_request *request)
{
    char text[16];
    int found = lii_request_query(request, "Marker", text, sizeof text);

    if (found == 0 || (found == 1 && strspn(text, "0123456789") == strlen(text) && strlen(text) < 10))
        return found ? strtol(text, NULL, 10) : 0;
    lii_reply_error(request, 400, "InvalidParameterValueException", "User", "The Marker is not valid for this list.");
    return -1;
}

void lii_write_time(lii_json_writer *w, const char *name, uint64_t ms)
{
    char text[40];

    if (ms == 0)
        return;
    snprintf(text, sizeof text, "%llu.%03u", (unsigned long long)(ms / 1000), (unsigned)(ms % 1000));
    lii_json_member_raw(w, name, text, strlen(text));
}

int lii_query_bool(lii_request *request, const char *name, int standard, int *value)
{
    char text[16];
    int found = lii_request_query(request, name, text, sizeof text);

    *value = found == 1 ? strcmp(text, "true") == 0 : standard;
    if (found == 0 || (found == 1 && (*value || strcmp(text, "false") == 0)))
        return 0;
    lii_reply_error(request, 400, "ValidationException", NULL, "%s must be true or false", name);
    return -1;
}

long lii_durable_max(lii_request *request)
{
    enum { ITEMS_DEFAULT = 100, ITEMS_MAX = 1000 };
    char text[16];
    int found = lii_request_query(request, "MaxItems", text, sizeof text);
    int is_digits;
    long n;

    if (found == 0)
        return ITEMS_DEFAULT;
    if (found < 0) {
        lii_reply_range(request, "maxItems", NULL, 0, 0, ITEMS_MAX);
        return -1;
    }
    n = strtol(text, NULL, 10);
    is_digits = text[0] && strspn(text, "0123456789") == strlen(text);
    if (!is_digits || n > ITEMS_MAX) {
        lii_reply_range(request, "maxItems", text, n, 0, ITEMS_MAX);
        return -1;
    }
    return n > 0 ? n : ITEMS_DEFAULT;
}

/* ---- functions while they run */

static void take_answer(void *user, const char *json, size_t len)
{
    lii_buf_add(&((lii_request *)user)->out, json, len);
}

static void checkpoint(lii_request *request)
{
    char room[LI_DURABLE_ARN_SIZE];
    li_slice arn = lii_durable_arn(request, room);
    cJSON *body = lii_body_with(request, "CheckpointToken:s Updates:* ClientToken:s");
    li_error err = LI_ERROR_INIT;
    li_slice list = lii_slice(NULL, 0);
    lii_json_value updates;
    li_status status;

    if (!body)
        return;
    /* as they came: texts keep their bytes (DUR-107) */
    updates = lii_json_get(lii_json_root(request->given.body.ptr, request->given.body.len), "Updates", 7);
    if (updates.type != LII_JSON_ARRAY && updates.type != LII_JSON_NULL && updates.type != LII_JSON_NONE) {
        cJSON_Delete(body);
        lii_reply_error(request, 400, "SerializationException", "User", "Updates must be a list");
        return;
    }
    if (updates.type == LII_JSON_ARRAY)
        list = lii_slice(updates.ptr, updates.len);
    status = li_durable_checkpoint(request->engine, arn.ptr, arn.len, lii_body_text(body, "CheckpointToken"),
                                   lii_body_text(body, "ClientToken"), list, take_answer, request, &err);
    cJSON_Delete(body);
    if (status == LI_OK)
        lii_reply(request, 200);
    else
        lii_durable_refuse(request, status, &err);
}

static void get_state(lii_request *request)
{
    char room[LI_DURABLE_ARN_SIZE];
    char token[200] = "";
    char marker[24];
    li_slice arn = lii_durable_arn(request, room);
    li_error err = LI_ERROR_INIT;
    long max = lii_durable_max(request);
    long from = max < 0 ? -1 : lii_durable_marker(request);
    li_status status;

    if (from < 0)
        return;
    lii_request_query(request, "CheckpointToken", token, sizeof token);
    snprintf(marker, sizeof marker, "%ld", from);
    status = li_durable_state(request->engine, arn.ptr, arn.len, lii_slice(token, LI_Z), lii_slice(marker, LI_Z),
                              (size_t)max, take_answer, request, &err);
    if (status == LI_OK)
        lii_reply(request, 200);
    else
        lii_durable_refuse(request, status, &err);
}

/* ---- callbacks */

/* An id may have slashes, which some clients send as they are. */
static void answer(lii_request *request, int32_t what, li_slice data)
{
    li_slice id = request->parts[0];
    li_error err = LI_ERROR_INIT;
    char whole[1100];
    li_status status;
    int n;

    if (request->n_parts > 1) {
        if (request->n_parts > 2)
            n = snprintf(whole, sizeof whole, "%s/%s/%s", id.ptr, request->parts[1].ptr, request->parts[2].ptr);
        else
            n = snprintf(whole, sizeof whole, "%s/%s", id.ptr, request->parts[1].ptr);
        id = lii_slice(whole, n < (int)sizeof whole ? (size_t)n : 0);
    }
    status = li_durable_answer(request->engine, id.ptr, id.len, what, data.ptr, data.len, &err);

    if (status != LI_OK) {
        lii_durable_refuse(request, status, &err);
        return;
    }
    lii_buf_add(&request->out, "{}", 2);
    lii_reply(request, 200);
}

static void succeed(lii_request *request)
{
    /* no text is no result: AWS's SDK for Java cannot read "" */
    li_slice result = request->given.body;

    if (result.len == 0)
        result = lii_slice(NULL, 0);
    answer(request, LI_DURABLE_SUCCEED, result);
}

static void fail(lii_request *request)
{
    li_slice error = request->given.body;

    if (error.len == 0)
        error = LII_S("{}");
    answer(request, LI_DURABLE_FAIL, error);
}

static void heartbeat(lii_request *request)
{
    answer(request, LI_DURABLE_HEARTBEAT, lii_slice(NULL, 0));
}

/* ---- executions */

void lii_write_execution_names(lii_json_writer *w, const li_durable_info *info)
{
    size_t len = info->arn.len;
    const char *end = strstr(info->arn.ptr, "/durable-execution/");

    lii_json_member_string(w, "DurableExecutionArn", info->arn.ptr, len);
    lii_json_member_string(w, "DurableExecutionName", info->name.ptr, info->name.len);
    lii_json_member_string(w, "FunctionArn", info->arn.ptr, end ? (size_t)(end - info->arn.ptr) : len);
    lii_json_member_string(w, "Status", li_durable_status_name(info->status), LI_Z);
    lii_write_time(w, "StartTimestamp", info->start_ms);
    lii_write_time(w, "EndTimestamp", info->end_ms);
}

typedef struct look {
    lii_json_writer w;
    int with_data;
} look;

static void write_execution(void *user, const li_durable_info *info)
{
    look *l = user;
    lii_json_writer *w = &l->w;

    lii_json_open(w, '{');
    lii_write_execution_names(w, info);
    lii_json_member_string(w, "Version", info->version.ptr, info->version.len);
    lii_json_key(w, "DurableConfig");
    lii_json_open(w, '{');
    lii_json_member_u64(w, "ExecutionTimeout", info->timeout_s);
    lii_json_member_u64(w, "RetentionPeriodInDays", info->retention_days);
    lii_json_close(w, '}');
    lii_write_time(w, "ExpectedExecutionTimeoutTimestamp", info->expires_ms);
    if (info->trace.ptr) {
        lii_json_key(w, "TraceHeader");
        lii_json_open(w, '{');
        lii_json_member_string(w, "XAmznTraceId", info->trace.ptr, info->trace.len);
        lii_json_close(w, '}');
    }
    if (info->pause_ms) {
        lii_json_key(w, "PauseDetails");
        lii_json_open(w, '{');
        lii_write_time(w, "PauseRequestTimestamp", info->pause_ms);
        lii_json_member_slice(w, "Reason", info->pause_reason);
        lii_json_member_bool(w, "ExecutionTimeoutPaused", !(info->flags & LI_DURABLE_TIMEOUT_RUNS));
        lii_json_close(w, '}');
    }
    lii_json_member_bool(w, "ExecutionDataIncluded", l->with_data);
    if (l->with_data && info->input.ptr)
        lii_json_member_string(w, "InputPayload", info->input.ptr, info->input.len);
    if (l->with_data && info->result.ptr)
        lii_json_member_string(w, "Result", info->result.ptr, info->result.len);
    if (l->with_data && info->error.ptr)
        lii_json_member_raw(w, "Error", info->error.ptr, info->error.len);
    lii_json_close(w, '}');
}

static void get_execution(lii_request *request)
{
    char room[LI_DURABLE_ARN_SIZE];
    li_slice arn = lii_durable_arn(request, room);
    li_error err = LI_ERROR_INIT;
    li_status status;
    look l;

    if (lii_query_bool(request, "IncludeExecutionData", 1, &l.with_data) != 0)
        return;
    lii_json_begin(&l.w, &request->out);
    status = li_durable_get(request->engine, arn.ptr, arn.len, write_execution, &l, &err);
    if (status == LI_OK)
        lii_reply(request, 200);
    else
        lii_durable_refuse_arn(request, arn, status, &err);
}

static void write_end(void *user, const li_durable_info *info)
{
    look *l = user;

    lii_json_open(&l->w, '{');
    lii_write_time(&l->w, "StopTimestamp", info->end_ms);
    lii_json_close(&l->w, '}');
}

static void stop(lii_request *request)
{
    char room[LI_DURABLE_ARN_SIZE];
    li_slice arn = lii_durable_arn(request, room);
    li_slice error = request->given.body;
    li_error err = LI_ERROR_INIT;
    li_status status;
    look l;

    if (error.len == 0)
        error = lii_slice(NULL, 0);
    status = li_durable_stop(request->engine, arn.ptr, arn.len, error, &err);
    lii_json_begin(&l.w, &request->out);
    if (status == LI_OK)
        status = li_durable_get(request->engine, arn.ptr, arn.len, write_end, &l, &err);
    if (status == LI_OK)
        lii_reply(request, 200);
    else
        lii_durable_refuse_arn(request, arn, status, &err);
}

static void delete_execution(lii_request *request)
{
    char room[LI_DURABLE_ARN_SIZE];
    li_slice arn = lii_durable_arn(request, room);
    li_error err = LI_ERROR_INIT;
    li_status status = li_durable_remove(request->engine, arn.ptr, arn.len, &err);
    lii_json_writer w;

    if (status == LI_E_STATE) {
        lii_reply_error(request, 409, "ResourceConflictException", "User", "%s", err.text);
    } else if (status != LI_OK) {
        lii_durable_refuse_arn(request, arn, status, &err);
    } else {
        lii_json_begin(&w, &request->out);
        lii_json_open(&w, '{');
        lii_write_time(&w, "DeletionRequestTimestamp", li_engine_now_ms(request->engine));
        lii_json_close(&w, '}');
        lii_reply(request, 202);
    }
}

/* ---- Invoke */

static void ended(void *user, const li_durable_info *info)
{
    lii_request *request = user;
    li_slice body = info->status == LI_DURABLE_SUCCEEDED ? info->result : info->error;

    lii_reply_header(request, "X-Amz-Durable-Execution-Arn", info->arn.ptr, info->arn.len);
    lii_reply_header(request, "X-Amz-Executed-Version", info->version.ptr, info->version.len);
    if (info->status != LI_DURABLE_SUCCEEDED)
        lii_reply_header(request, "X-Amz-Function-Error", "Unhandled", LI_Z);
    if (!body.ptr)
        body = LII_S("null");
    lii_reply_raw(request, info->status == LI_DURABLE_SUCCEEDED ? 200 : lii_invoke_error_status(request),
                  "application/json", body.ptr, body.len);
}

/* The service gives each request a trace that came without one: GetDurableExecution tells it, and all turns go on with
 * it. */
static li_slice trace_of(lii_request *request, li_slice given, char out[48])
{
    li_id id;

    if (given.ptr)
        return given;
    pthread_mutex_lock(&request->api->locked.lock);
    lii_random_id(&request->api->locked.random, &id);
    pthread_mutex_unlock(&request->api->locked.lock);
    snprintf(out, 48, "Root=1-%08x-", (unsigned)(li_engine_now_ms(request->engine) / 1000));
    lii_id_hex(id.bytes, 12, out + 16);
    out[40] = '\0';
    return lii_slice(out, LI_Z);
}

int lii_durable_invoke(lii_request *request, const li_invoke_options *options)
{
    li_slice name = request->parts[0];
    li_slice payload = request->given.body;
    li_slice wanted = lii_request_header(request, "X-Amz-Durable-Execution-Name");
    li_durable_options o = LI_DURABLE_OPTIONS_INIT;
    li_function_info info = { .size = sizeof info };
    char arn[LI_DURABLE_ARN_SIZE], trace[48];
    li_error err = LI_ERROR_INIT;
    int32_t type = options->type;
    li_status status;

    if (li_function_describe(request->engine, name.ptr, name.len, request->qualifier.ptr, request->qualifier.len, &info,
                             NULL) != LI_OK)
        return 0;
    if (!(info.flags & LI_FUNCTION_DURABLE)) {
        if (!wanted.ptr)
            return 0;
        lii_reply_error(request, 400, "InvalidParameterValueException", "User",
                        "X-Amz-Durable-Execution-Name is set, but %s is not a durable function", info.name);
        return 1;
    }
    if (!lii_request_qualifier(request)[0]) {
        lii_reply_error(request, 400, "InvalidParameterValueException", "User",
                        "You cannot invoke a durable function using an unqualified ARN.");
        return 1;
    }
    /* the engine refuses the latter */
    if (type == LI_DRY_RUN || !options->tenant.ptr != !(info.flags & LI_FUNCTION_PER_TENANT))
        return 0;
    o.tenant = options->tenant;
    o.qualifier = request->qualifier;
    o.name = wanted;
    o.trace = trace_of(request, options->trace, trace);
    if (type == LI_REQUEST_RESPONSE) {
        o.client_context = options->client_context;
        o.ended = ended;
        o.user = request;
        o.patience_ms = 900000; /* DUR-9 */
    }
    status = li_durable_start(request->engine, name.ptr, name.len, payload.ptr, payload.len, &o, arn, &err);
    if (status != LI_OK) {
        lii_durable_refuse(request, status, &err);
    } else if (type == LI_EVENT) {
        lii_reply_header(request, "X-Amz-Durable-Execution-Arn", arn, LI_Z);
        lii_reply_empty(request, 202);
    }
    return 1;
}

enum { CHECKPOINT_MOST = 6 << 20 };

#define EXECUTION "/2025-12-01/durable-executions/{}"
#define RAW EXECUTION "/durable-execution/{}/{}"                 /* an ARN whose slashes came as they are */

#define CALLBACK "/2025-12-01/durable-execution-callbacks/"
#define ANSWERS(id)                                                                                                         \
    { "POST", CALLBACK id "/succeed", "SendDurableExecutionCallbackSuccess", succeed, LII_DOCUMENT, LII_OPEN },             \
    { "POST", CALLBACK id "/fail", "SendDurableExecutionCallbackFailure", fail, LII_DOCUMENT, LII_OPEN },                   \
    { "POST", CALLBACK id "/heartbeat", "SendDurableExecutionCallbackHeartbeat", heartbeat, LII_DOCUMENT, LII_OPEN },

const lii_route lii_durable_routes[] = {
    { "POST", EXECUTION "/checkpoint", "CheckpointDurableExecution", checkpoint, CHECKPOINT_MOST, LII_OPEN },
    { "GET", EXECUTION "/state", "GetDurableExecutionState", get_state, LII_DOCUMENT, LII_OPEN },
    { "GET", EXECUTION, "GetDurableExecution", get_execution, LII_DOCUMENT, LII_OPEN },
    { "DELETE", EXECUTION, "DeleteDurableExecution", delete_execution, LII_DOCUMENT, LII_OPEN },
    { "POST", EXECUTION "/stop", "StopDurableExecution", stop, LII_DOCUMENT, LII_OPEN },
    ANSWERS("{}") ANSWERS("{}/{}") ANSWERS("{}/{}/{}"){ "POST", RAW "/checkpoint", "CheckpointDurableExecution",
                                                        checkpoint, CHECKPOINT_MOST, LII_OPEN },
    { "GET", RAW "/state", "GetDurableExecutionState", get_state, LII_DOCUMENT, LII_OPEN },
    { "GET", RAW, "GetDurableExecution", get_execution, LII_DOCUMENT, LII_OPEN },
    { "POST", RAW "/stop", "StopDurableExecution", stop, LII_DOCUMENT, LII_OPEN },
    LII_ROUTES_END
};

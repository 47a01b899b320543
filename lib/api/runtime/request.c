/* request.c - a request of a runtime, from its head to its answer (INV-402..412). */
#include <stdio.h>

#include "api/permission/permission.h"
#include "api/request.h"
#include "api/runtime/extension.h"
#include "api/ticks.h"
#include "base/base64.h"
#include "base/format/origin.h"

static void accept(li_runtime_request *request)
{
    lii_buf_clear(&request->body);
    lii_buf_add_z(&request->body, "{\"status\":\"OK\"}");
    request->status = 202;
}

/* ---- the head */

/* What is asked for, and with which method. *id: of the invocation that it names. */
static int32_t read_path(li_slice path, const char **method, li_slice *id)
{
    const char *end;

    lii_slice_skip(&path, "/2018-06-01");
    *method = "GET";
    if (lii_slice_is(path, "/runtime/invocation/next"))
        return LII_ASKS_NEXT;
    if (lii_slice_is(path, "/ping"))
        return LII_ASKS_PING;
    *method = "POST";
    if (lii_slice_is(path, "/runtime/init/error"))
        return LII_ASKS_INIT_ERROR;
    if (!lii_slice_skip(&path, "/runtime/invocation/"))
        return LII_ASKS_REFUSED;
    end = memchr(path.ptr, '/', path.len);
    *id = lii_slice(path.ptr, end ? (size_t)(end - path.ptr) : path.len);
    path = lii_slice(path.ptr + id->len, path.len - id->len);
    if (lii_slice_is(path, "/response"))
        return LII_ASKS_RESPONSE;
    if (lii_slice_is(path, "/error"))
        return LII_ASKS_ERROR;
    return LII_ASKS_REFUSED;
}

/* The state may not change so. */
static void refuse_state(li_runtime_request *request, const char *to)
{
    lii_ask_refuse(request, 403, "InvalidStateTransition",
                   "State transition from %s to %s failed for runtime. Error: State transition is not allowed",
                   lii_runtime_state_name(request->runtime), to);
}

static void refuse_cut(li_runtime_request *request)
{
    lii_ask_refuse(request, 400, "TruncatedHTTPRequest", "HTTP request detected as truncated");
}

static void refuse_late(li_runtime_request *request)
{
    lii_ask_refuse(request, 410, "InvokeTimeout", "Invoke timeout");
}

/* Begins a response or an error, if it is for the attempt that the runtime is running. The request then retains the
 * invocation. */
static void begin_answer_locked(li_runtime_request *request, li_slice id, li_slice invocation_id, int is_stream)
{
    li_runtime *runtime = request->runtime;
    int is_response = request->what == LII_ASKS_RESPONSE;

    if (lii_runtime_is_other_attempt_locked(runtime, invocation_id)) {
        refuse_late(request);
        return;
    }
    if (id.len == 0 || !lii_slice_is(id, runtime->id)) {
        lii_ask_refuse(request, 400, "InvalidRequestID", "Invalid request ID");
        return;
    }
    if (runtime->state != LII_RUNTIME_RUNNING || !runtime->invocation) {
        refuse_state(request, is_response ? "InvocationResponse" : "InvocationErrorResponse");
        return;
    }
    if (is_response)
        runtime->state = LII_RUNTIME_RESPONSE;
    else
        runtime->state = LII_RUNTIME_ERROR;
    LII_ASSERT(runtime->function || !runtime->answer); /* an attached runtime may restart in the middle of a response */
    runtime->answer = request;
    request->invocation = runtime->invocation;
    li_invocation_retain(request->invocation);
    request->is_streamed = is_response && request->ready && is_stream;
    if (LII_ASSERTIONS)
        lii_runtime_check_locked(runtime);
}

/* A type that is not Runtime.Name or Function.Name is replaced by Runtime.Unknown or Function.Unknown (INV-407). */
static void keep_error_type(li_runtime_request *request, li_slice type)
{
    enum { MAX_TYPE_LEN = 120 };
    li_slice name = type;
    int is_function = lii_slice_skip(&name, "Function.");
    int has_prefix = is_function || lii_slice_skip(&name, "Runtime.");
    int has_name = name.len >= 2 && name.ptr[0] >= 'A' && name.ptr[0] <= 'Z';

    if (!has_prefix || !has_name || type.len > MAX_TYPE_LEN) {
        if (is_function)
            type = LII_S("Function.Unknown");
        else
            type = LII_S("Runtime.Unknown");
    }
    lii_buf_add(&request->texts, type.ptr, type.len);
    lii_buf_add_byte(&request->texts, '\0');
}

/* A page that found its way here by a name of its own has a dot in it; what clients of a runtime write there is their
 * affair. */
static int is_for_us(li_slice host)
{
    return !host.ptr || lii_origin_is_local(host) || !memchr(host.ptr, '.', host.len);
}

/* AWS's client for Go never sends the response mode, and sends every response in chunks. Its content type is JSON
 * unless the handler has returned a reader. */
static int is_streamed(const li_api_request *head, li_slice mode, li_slice type)
{
    if (mode.len > 0)
        return lii_slice_is(mode, "streaming");
    if (lii_slice_is(type, "application/vnd.awslambda.http-integration-response"))
        return 1;
    if (type.len == 0 || lii_slice_skip(&type, "application/json"))
        return 0;
    return lii_ask_header(head->headers, head->n_headers, "Trailer").ptr != NULL;
}

static void read_head(li_runtime_request *request, const li_api_request *head)
{
    li_slice method = lii_measured(head->method);
    li_slice id = { NULL, 0 };
    li_slice mode = lii_ask_header(head->headers, head->n_headers, "Lambda-Runtime-Function-Response-Mode");
    li_slice type = lii_ask_header(head->headers, head->n_headers, "Content-Type");
    li_slice invocation_id = lii_ask_header(head->headers, head->n_headers, "Lambda-Runtime-Invocation-Id");
    li_slice path = lii_measured(head->target);
    li_slice host = lii_ask_header(head->headers, head->n_headers, "Host");
    const char *query = memchr(path.ptr, '?', path.len);
    int64_t limit = 0;
    const char *right;

    if (query)
        path.len = (size_t)(query - path.ptr);
    request->what = read_path(path, &right, &id);
    if (lii_ask_header(head->headers, head->n_headers, "Origin").ptr || !is_for_us(host)) {
        lii_ask_refuse(request, 403, "Forbidden",
                       "The Runtime API only accepts requests from local runtimes, not from web pages.");
        return;
    }
    if (request->what == LII_ASKS_REFUSED && lii_extension_read_head(request, head, path))
        return;
    if (request->what == LII_ASKS_REFUSED || !lii_slice_is(method, right)) {
        int32_t status = request->what == LII_ASKS_REFUSED ? 404 : 405;
        lii_ask_refuse(request, status, "InvalidRequest", "The Runtime API has no %.*s %.*s", LII_TEXT_OF(method),
                       LII_TEXT_OF(lii_measured(head->target)));
        return;
    }
    if (request->what < LII_ASKS_RESPONSE || request->what > LII_ASKS_INIT_ERROR)
        return;
    keep_error_type(request, lii_ask_header(head->headers, head->n_headers, "Lambda-Runtime-Function-Error-Type"));
    li_config_get(request->runtime->runtimes->engine, "limits.sync_response_bytes", &limit);
    request->limit = (size_t)limit;
    if (request->what == LII_ASKS_INIT_ERROR)
        return;
    request->has_invocation_id = invocation_id.len > 0;
    pthread_mutex_lock(&request->runtime->runtimes->lock);
    request->is_dropped = request->runtime->shared && !lii_host_route_locked(request, id, invocation_id);
    if (!request->is_dropped)
        begin_answer_locked(request, id, invocation_id, is_streamed(head, mode, type));
    pthread_mutex_unlock(&request->runtime->runtimes->lock);
    if (!request->invocation || request->what != LII_ASKS_RESPONSE)
        return;
    if (mode.len > 0 && !lii_slice_is(mode, "streaming"))
        request->status = 400; /* when its body is here: see end_response */
    if (type.len > 0)
        li_invocation_set_content_type(request->invocation, type.ptr, type.len);
}

li_status li_runtime_begin(li_runtime *runtime, const li_api_request *head, li_api_respond respond, void *user,
                           li_runtime_request **out)
{
    li_runtime_request *request = lii_calloc(&lii_malloc_allocator, 1, sizeof *request);
    li_api_request given;

    if (!request)
        return LI_E_NOMEM;
    memset(&given, 0, sizeof given);
    memcpy(&given, head, head->size < sizeof given ? head->size : sizeof given);
    li_runtime_retain(runtime);
    request->runtime = runtime;
    request->respond = respond;
    request->user = user;
    request->ready = given.ready;
    lii_buf_init(&request->body, &lii_malloc_allocator);
    lii_buf_init(&request->texts, &lii_malloc_allocator);
    read_head(request, &given);
    *out = request;
    return LI_OK;
}

/* ---- the body */

/* Until its reader has room. LI_OK: it does not matter any more. */
static li_status wait_for_room(li_runtime_request *request)
{
    li_runtimes *runtimes = request->runtime->runtimes;

    pthread_mutex_lock(&runtimes->lock);
    request->next_waiting = runtimes->waiting;
    runtimes->waiting = request;
    pthread_mutex_unlock(&runtimes->lock);
    if (li_invocation_when_ready(request->invocation, lii_ask_ready, runtimes) != LI_OK)
        lii_ask_ready(runtimes, request->invocation); /* it is settled: the next piece finds out */
    return LI_E_WOULD_BLOCK;
}

/* Give a piece to who waits for it, unless the program has ended or the time is over. */
static li_status give(li_runtime_request *request, const char *data, size_t len)
{
    li_runtime *runtime = request->runtime;
    li_status status;

    pthread_mutex_lock(&runtime->runtimes->lock);
    request->is_dropped = runtime->answer != request;
    runtime->is_giving = !request->is_dropped;
    pthread_mutex_unlock(&runtime->runtimes->lock);
    if (request->is_dropped)
        return LI_OK;
    status = li_invocation_stream(request->invocation, data, len);
    pthread_mutex_lock(&runtime->runtimes->lock);
    runtime->is_giving = 0;
    if (runtime->has_exited)
        lii_runtime_fail_unlock(runtime);
    else
        pthread_mutex_unlock(&runtime->runtimes->lock);
    if (status == LI_E_WOULD_BLOCK)
        return wait_for_room(request);
    request->is_too_large = status == LI_E_TOO_LARGE;
    request->is_dropped = status != LI_OK;
    return LI_OK;
}

li_status li_runtime_add(li_runtime_request *request, const char *data, size_t len)
{
    size_t room = request->limit + 1 - request->body.len;

    if (request->what < LII_ASKS_RESPONSE || request->what == LII_ASKS_PING || request->is_dropped || len == 0)
        return LI_OK;
    if (request->is_streamed)
        return give(request, data, len);
    lii_buf_add(&request->body, data, len < room ? len : room); /* one byte over the limit says that it is too large */
    return LI_OK;
}

/* ---- the end */

static void release_body(void *user, char *data)
{
    (void)user;
    lii_free(&lii_malloc_allocator, data);
}

/* Adds the process's output to the log, and takes the invocation for the caller to settle. Returns NULL, with the
 * reply set, if the invocation has ended. error_type is for telemetry, and is NULL after a success. */
static li_invocation *take(li_runtime_request *request, const char *error_type)
{
    li_runtime *runtime = request->runtime;
    li_runtime *host = runtime->host ? runtime->host : runtime;
    li_invocation *inv = NULL;
    int is_late;

    lii_runtime_drain(runtime);
    pthread_mutex_lock(&runtime->runtimes->lock);
    if (runtime->answer == request) {
        runtime->state = LII_RUNTIME_SENT;
        runtime->sent_ms = lii_api_ticks_ms(runtime->runtimes->engine);
        inv = lii_runtime_take_locked(runtime);
        lii_platform_runtime_done_locked(runtime, error_type ? "error" : "success", error_type, request->body.len);
    }
    is_late = !inv && host->shared && lii_host_take_late_locked(host);
    pthread_mutex_unlock(&runtime->runtimes->lock);
    if (inv)
        return inv;
    if (request->has_invocation_id)
        refuse_late(request);
    else if (is_late) /* an older client may exit after an error, and end the other invocations */
        accept(request);
    else
        lii_ask_refuse(request, 400, "InvalidRequestID", "Invalid request ID");
    return NULL;
}

static const char *error_type_of(const li_runtime_request *request)
{
    if (request->texts.data)
        return request->texts.data;
    return "Runtime.Unknown";
}

/* A document of the runtime's own goes to the caller as it is; what is none is the message of ours. */
static void fail(const li_runtime_request *request, li_invocation *inv, const char *document, size_t len)
{
    if (li_invocation_fail_document(inv, document, len, 0) == LI_E_JSON)
        li_invocation_fail(inv, error_type_of(request), len > 0 ? "Invalid error body" : "");
}

/* A handler that fails in the middle says so behind the body; its document is in base64 (INV-410). 1: it has. */
static int fails_behind(li_runtime_request *request, li_invocation *inv, const li_api_header *trailers, size_t n)
{
    li_slice type = lii_ask_header(trailers, n, "Lambda-Runtime-Function-Error-Type");
    li_slice body = lii_ask_header(trailers, n, "Lambda-Runtime-Function-Error-Body");
    lii_buf text;
    size_t len = 0;

    if (type.len == 0)
        return 0;
    lii_buf_clear(&request->texts);
    keep_error_type(request, type);
    lii_buf_init(&text, &lii_malloc_allocator);
    lii_buf_add(&text, body.ptr, body.len);
    if (text.len > 0)
        len = lii_base64_read(text.data, text.len, text.data);
    if (len == SIZE_MAX) /* not base64 */
        len = 0;
    fail(request, inv, text.data, len);
    lii_buf_fini(&text);
    return 1;
}

/* The lock keeps the API from being freed. */
static void check_presigned_urls(li_runtimes *runtimes, const li_invocation *inv, li_slice response)
{
    li_api *api;

    if (!atomic_load(&runtimes->checking_api) || !lii_presigned_is_in(response))
        return;
    pthread_mutex_lock(&runtimes->lock);
    api = atomic_load(&runtimes->checking_api);
    if (api)
        lii_presigned_check(api, li_invocation_get_function_name(inv), response);
    pthread_mutex_unlock(&runtimes->lock);
}

static void succeed(li_runtime_request *request, li_invocation *inv)
{
    size_t len;
    char *data;

    if (request->is_streamed) {
        li_invocation_stream(inv, "", 0); /* nothing at all is an answer, too */
        li_invocation_respond(inv, NULL, 0);
        return;
    }
    check_presigned_urls(request->runtime->runtimes, inv, lii_piece(request->body.data, request->body.len));
    data = lii_buf_take(&request->body, &len);
    if (data)
        li_invocation_respond_give(inv, data, len, release_body, NULL);
    else
        li_invocation_respond(inv, "", 0);
}

static void end_response(li_runtime_request *request, const li_api_header *trailers, size_t n, int is_whole)
{
    int is_bad_mode = request->status == 400;
    int has_failed = is_bad_mode || !is_whole ||
                     lii_ask_header(trailers, n, "Lambda-Runtime-Function-Error-Type").len > 0;
    const char *error_type = NULL;
    li_invocation *inv;

    if (request->body.len > request->limit)
        request->is_too_large = 1;
    if (request->is_too_large)
        error_type = "Function.ResponseSizeTooLarge";
    else if (has_failed)
        error_type = "Runtime.Unknown";
    inv = take(request, error_type);
    if (!inv)
        return;
    if (is_bad_mode) {
        li_invocation_fail(inv, "Runtime.InvalidResponseModeHeader", "Invalid function response mode");
        lii_ask_refuse(request, 400, "InvalidFunctionResponseMode", "Invalid function response mode");
    } else if (!is_whole) {
        li_invocation_fail(inv, "Runtime.TruncatedResponse", "The runtime's response was truncated");
        refuse_cut(request);
    } else if (request->body.status != LI_OK) {
        li_invocation_fail(inv, "Runtime.OutOfMemory", "Out of memory for the response");
    } else {
        if (!fails_behind(request, inv, trailers, n))
            succeed(request, inv);
        if (request->is_too_large)
            lii_ask_refuse(request, 413, "RequestEntityTooLarge", "Exceeded maximum allowed payload size (%zu bytes).",
                           request->limit);
        else
            accept(request);
    }
    li_invocation_release(inv);
}

static void end_error(li_runtime_request *request, int is_whole)
{
    li_invocation *inv = take(request, error_type_of(request));

    if (!inv)
        return;
    fail(request, inv, request->body.data, is_whole ? request->body.len : 0);
    accept(request);
    li_invocation_release(inv);
}

/* The handler could not be loaded, or the like: the caller gets the runtime's own words (INV-147). */
static void end_init_error(li_runtime_request *request)
{
    li_runtime *runtime = request->runtime;
    li_init *init;
    int is_ours = 0;

    lii_runtime_drain(runtime);
    pthread_mutex_lock(&runtime->runtimes->lock);
    init = runtime->init;
    if (runtime->state != LII_RUNTIME_STARTED) {
        refuse_state(request, "InitError");
    } else {
        lii_platform_init_end_locked(runtime, "error", request->texts.data);
        runtime->init = NULL;
        runtime->state = LII_RUNTIME_INIT_ERROR;
        if (init && li_init_fail_document(init, request->body.data, request->body.len) != LI_OK)
            li_init_fail(init, request->texts.data, "Invalid error body");
        is_ours = init && li_init_complete(init, LI_FAILED);
    }
    if (LII_ASSERTIONS)
        lii_runtime_check_locked(runtime);
    pthread_mutex_unlock(&runtime->runtimes->lock);
    if (is_ours)
        lii_runtime_init_failed(runtime, lii_piece(request->body.data, request->body.len));
    if (request->what != LII_ASKS_REFUSED)
        accept(request);
}

/* It asks for work: what it worked on is over, and its first question ends the initialisation (INV-402). 1: it
 * waits. */
static int end_next(li_runtime_request *request)
{
    li_runtime *runtime = request->runtime;
    li_runtime_request *before = NULL;
    int waits = 0;

    pthread_mutex_lock(&runtime->runtimes->lock);
    if (runtime->state == LII_RUNTIME_RUNNING && runtime->invocation) {
        lii_event_write(request, runtime); /* the same event again */
    } else if (!runtime->function && (runtime->state == LII_RUNTIME_INIT_ERROR || runtime->answer)) {
        refuse_state(request, "Ready");
    } else if (runtime->is_over) {
        lii_ask_refuse(request, 500, "InternalServerError", "The execution environment has been shut down.");
    } else {
        if (runtime->shared) {
            before = lii_host_park_locked(runtime, request);
        } else {
            before = runtime->parked;
            runtime->parked = request;
        }
        runtime->state = LII_RUNTIME_READY;
        waits = 1;
        lii_runtime_advance_locked(runtime);
    }
    if (LII_ASSERTIONS)
        lii_runtime_check_locked(runtime);
    pthread_mutex_unlock(&runtime->runtimes->lock);
    if (before) {
        lii_ask_refuse(before, 403, "InvalidStateTransition",
                       "This request was replaced by a newer request for the next invocation.");
        lii_ask_answer(before);
    }
    return waits;
}

void li_runtime_end(li_runtime_request *request, const li_api_header *trailers, size_t n_trailers, int32_t is_whole)
{
    li_runtime *runtime = request->runtime;

    if (!is_whole && request->what != LII_ASKS_RESPONSE && request->what != LII_ASKS_ERROR)
        refuse_cut(request);
    switch (request->what) {
    case LII_ASKS_NEXT:
        li_runtime_retain(runtime);
        lii_runtime_drain_init(runtime);
        if (end_next(request))
            lii_runtime_meet(runtime);
        else
            lii_ask_answer(request);
        li_runtime_release(runtime);
        return;
    case LII_ASKS_EXTENSION:
        lii_extension_end(request);
        return;
    case LII_ASKS_RESPONSE:
        end_response(request, trailers, n_trailers, is_whole);
        break;
    case LII_ASKS_ERROR:
        end_error(request, is_whole);
        break;
    case LII_ASKS_INIT_ERROR:
        end_init_error(request);
        break;
    case LII_ASKS_PING:
        lii_buf_add_z(&request->body, "pong");
        request->status = 200;
        break;
    default: /* refused already */
        break;
    }
    lii_ask_answer(request);
}

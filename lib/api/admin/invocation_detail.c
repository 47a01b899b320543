/* invocation_detail.c - the admin routes of one invocation in the history: get its event, response and log, and run it
 * again. api.c lists the routes. */
#include <stdio.h>
#include <stdlib.h>

#include "api/admin/history.h"
#include "json/scan.h"

typedef struct history_detail {
    lii_request *request;
    uint64_t sequence;
    int is_found, is_truncated;
    lii_json_writer w;
    lii_buf text; /* the log, or the event that is run again */
    char function[72], qualifier[136], tenant[LI_TENANT_MAX + 1];
    int32_t type;
    li_id id;
    lii_senders sender; /* has only this invocation */
    int is_over;
    lii_json_writer findings; /* writes to finding_list */
    lii_buf finding_list;
    size_t n_findings;
} history_detail;

/* Calls each from the invocation's first entry on. Returns 0, or -1 after an error response. */
static int read_invocation(history_detail *d, int32_t (*each)(void *user, const li_history_entry *entry))
{
    li_slice id = d->request->parts[0];

    lii_buf_init(&d->text, &lii_malloc_allocator);
    if (strspn(id.ptr, "0123456789") == id.len)
        d->sequence = strtoull(id.ptr, NULL, 10);
    else
        d->sequence = 0;
    if (d->sequence > 0)
        li_history_each(d->request->engine, d->sequence - 1, each, d);
    if (d->is_found && d->text.status == LI_OK)
        return 0;
    lii_buf_fini(&d->text);
    if (d->is_found)
        lii_reply_error(d->request, 500, "ServiceException", "Service", "out of memory");
    else
        lii_reply_error(
            d->request, 404, "ResourceNotFoundException", "User",
            "Invocation %.*s is not in the history. Its ID is wrong, or it was deleted to stay within history.bytes.",
            LII_TEXT_OF(id));
    return -1;
}

/* The finding of an SDK call has the invocation's trace. That of a response has its ID, and comes after its result. */
static void note_finding(history_detail *d, const li_history_entry *e)
{
    enum { SHOWN_MAX = 20 };
    int is_own = memcmp(&e->id, &d->id, sizeof d->id) == 0 ||
                 (!d->is_over && lii_senders_find(&d->sender, e->parent_trace) != NULL);

    if (is_own && d->n_findings++ < SHOWN_MAX)
        lii_json_string(&d->findings, e->text.ptr, e->text.len);
}

static int32_t write_entry(void *user, const li_history_entry *e)
{
    history_detail *d = user;

    if (!d->is_found && (e->kind != LI_HISTORY_INVOKE || e->sequence != d->sequence))
        return 1;
    if (e->kind == LI_HISTORY_FINDING)
        note_finding(d, e);
    if (e->invocation != d->sequence || d->is_over)
        return 0;
    if (e->kind == LI_HISTORY_INVOKE) {
        d->is_found = 1;
        d->id = e->id;
        lii_senders_add(&d->sender, e);
        lii_json_begin(&d->w, &d->request->out);
        lii_json_open(&d->w, '{');
        lii_json_member_u64(&d->w, "Id", e->sequence);
        lii_json_member_string(&d->w, "RequestId", e->what, LI_Z);
        lii_json_member_string(&d->w, "FunctionName", e->function, LI_Z);
        lii_json_member_string(&d->w, "LogGroup", e->log_group, LI_Z);
        lii_json_member_string(&d->w, "LogStream", e->log_stream, LI_Z);
        lii_history_write_payload(&d->w, "Event", e);
    } else if (e->kind == LI_HISTORY_LOG && e->text.len > 0) {
        lii_buf_add(&d->text, e->text.ptr, e->text.len);
        if (e->text.ptr[e->text.len - 1] != '\n')
            lii_buf_add_byte(&d->text, '\n');
    } else if (e->kind == LI_HISTORY_RESULT) {
        lii_history_write_payload(&d->w, "Response", e);
        d->is_over = 1;
    }
    return 0;
}

static void write_findings(history_detail *d)
{
    lii_json_close(&d->findings, ']');
    if (d->n_findings == 0 || d->finding_list.status != LI_OK)
        return;
    lii_json_member_raw(&d->w, "Findings", d->finding_list.data, d->finding_list.len);
}

static void get_invocation(lii_request *request)
{
    history_detail d = { .request = request };

    lii_senders_init(&d.sender);
    lii_buf_init(&d.finding_list, &lii_malloc_allocator);
    lii_json_begin(&d.findings, &d.finding_list);
    lii_json_open(&d.findings, '[');
    if (read_invocation(&d, write_entry) == 0) {
        lii_json_member_string(&d.w, "Log", d.text.len > 0 ? d.text.data : "", d.text.len);
        write_findings(&d);
        lii_json_close(&d.w, '}');
        lii_buf_fini(&d.text);
        lii_reply(request, 200);
    }
    lii_buf_fini(&d.finding_list);
    lii_senders_fini(&d.sender);
}

/* ---- running it again */

/* The handler of a durable function gets the state of its execution. The first operation of that has the input. */
static lii_json_value execution_input(li_slice event)
{
    lii_json_value state, key;
    lii_json_value first = { NULL, 0, LII_JSON_NONE };
    size_t at = 0;

    state = lii_json_get(lii_json_get(lii_json_parse(event.ptr, event.len), "InitialExecutionState", LI_Z),
                         "Operations", LI_Z);
    if (state.type == LII_JSON_ARRAY)
        lii_json_next(state, &at, &key, &first);
    return lii_json_get(lii_json_get(first, "ExecutionDetails", LI_Z), "InputPayload", LI_Z);
}

static int32_t copy_event(void *user, const li_history_entry *e)
{
    history_detail *d = user;
    lii_json_value input;

    if (e->kind != LI_HISTORY_INVOKE || e->sequence != d->sequence)
        return 1;
    d->is_found = 1;
    d->is_truncated = e->text.len < e->full_len;
    d->type = e->type;
    snprintf(d->function, sizeof d->function, "%s", e->function);
    snprintf(d->qualifier, sizeof d->qualifier, "%s", e->qualifier);
    snprintf(d->tenant, sizeof d->tenant, "%s", e->tenant);
    if (!(li_function_get_flags(d->request->engine, e->function, LI_Z) & LI_FUNCTION_DURABLE)) {
        lii_buf_add(&d->text, e->text.ptr, e->text.len);
        return 1;
    }
    input = execution_input(e->text);
    d->is_truncated = input.type != LII_JSON_STRING;
    d->type = LI_EVENT;
    if (!d->qualifier[0])
        snprintf(d->qualifier, sizeof d->qualifier, "%s", e->version);
    if (!d->is_truncated && lii_buf_reserve(&d->text, input.len) == LI_OK)
        d->text.len = lii_json_text(input, d->text.data, input.len);
    return 1;
}

/* out has the beginning of the response. */
static void ran_again(void *user, li_status status, const li_invoke_result *result, const li_error *err)
{
    li_history_entry cause = { .size = sizeof cause, .kind = LI_HISTORY_CAUSE, .what = "rerun" };
    lii_request *request = user;
    char id[LI_ID_TEXT_SIZE];

    if (status != LI_OK) {
        lii_buf_clear(&request->out);
        lii_reply_status(request, status, err);
        return;
    }
    cause.id = result->request_id;
    li_history_add(request->engine, &cause);
    li_id_format(&result->request_id, id);
    lii_buf_addf(&request->out, ",\"RequestId\":\"%s\"}", id);
    lii_reply(request, result->status_code);
}

static void rerun_invocation(lii_request *request)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    history_detail d = { .request = request };
    char trace[48], hex[24];
    li_status status;
    li_id id;

    if (read_invocation(&d, copy_event) != 0)
        return;
    if (d.is_truncated) {
        lii_buf_fini(&d.text);
        lii_reply_error(request, 409, "ResourceConflictException", "User",
                        "The invocation cannot be run again, because the history has only a part of its event. "
                        "Raise history.payload_bytes and history.bytes to store larger events.");
        return;
    }
    pthread_mutex_lock(&request->api->locked.lock);
    lii_random_id(&request->api->locked.random, &id);
    pthread_mutex_unlock(&request->api->locked.lock);
    lii_id_hex(id.bytes, sizeof hex / 2, hex);
    snprintf(trace, sizeof trace, "Root=1-%08x-%.24s", (unsigned)(li_engine_now_ms(request->engine) / 1000), hex);
    lii_buf_addf(&request->out, "{\"TraceId\":\"%s\"", trace + 5);
    options.trace = li_z(trace);
    options.type = d.type;
    options.qualifier = lii_slice(d.qualifier[0] ? d.qualifier : NULL, LI_Z);
    options.tenant = lii_slice(d.tenant[0] ? d.tenant : NULL, LI_Z);
    status = li_invoke_begin(request->engine, d.function, LI_Z, d.text.data, d.text.len, &options, ran_again, request);
    lii_buf_fini(&d.text);
    if (status != LI_OK)
        ran_again(request, status, NULL, NULL);
}

const lii_route lii_invocation_detail_routes[] = {
    { "GET", "/_lambdainvoke/invocations/{}", "invocations", get_invocation, LII_DOCUMENT, LII_ADMIN },
    { "POST", "/_lambdainvoke/invocations/{}/rerun", "rerun", rerun_invocation, LII_DOCUMENT, LII_ADMIN },
    LII_ROUTES_END
};

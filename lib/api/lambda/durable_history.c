/* durable_history.c - GetDurableExecutionHistory: events as the service writes them (DUR-92, 100 to 107). */
#include <stdio.h>
#include <stdlib.h>

#include "api/lambda/durable.h"
#include "base/os.h"

typedef struct history {
    lii_json_writer w;
    li_slice id, name; /* of the execution: the end of its ARN */
    lii_buf page;      /* in reverse the events of a page are written once, and then put in their order */
    size_t starts[1001];
    uint32_t first, last; /* numbers of the page */
    uint32_t n;           /* all of them */
    uint32_t n_written;
    int with_data;
} history;

/* {"Payload":…,"Truncated":false} */
static void write_data(const history *h, lii_json_writer *w, const char *name, li_slice data, int is_json)
{
    lii_json_key(w, name);
    lii_json_open(w, '{');
    if (h->with_data && data.ptr) {
        lii_json_key(w, "Payload");
        if (is_json)
            lii_json_raw(w, data.ptr, data.len);
        else
            lii_json_string(w, data.ptr, data.len);
    }
    lii_json_member_bool(w, "Truncated", !h->with_data && data.ptr);
    lii_json_close(w, '}');
}

static void write_number(lii_json_writer *w, const char *name, uint64_t n)
{
    if (n > 0)
        lii_json_member_u64(w, name, n);
}

static void write_details(const history *h, lii_json_writer *w, const li_durable_event *e)
{
    switch (e->kind) {
    case LI_DURABLE_EXECUTION_STARTED:
        write_data(h, w, "Input", e->payload, 0);
        lii_json_member_u64(w, "ExecutionTimeout", e->seconds);
        return;
    case LI_DURABLE_INVOCATION_COMPLETED:
        lii_write_time(w, "StartTimestamp", e->start_ms);
        lii_write_time(w, "EndTimestamp", e->time_ms);
        lii_json_member_slice(w, "RequestId", e->target);
        if (e->error.ptr)
            write_data(h, w, "Error", e->error, 1);
        return;
    case LI_DURABLE_WAIT_STARTED:
        lii_json_member_u64(w, "Duration", e->seconds);
        lii_write_time(w, "ScheduledEndTimestamp", e->time_ms + e->seconds * 1000);
        return;
    case LI_DURABLE_WAIT_SUCCEEDED:
        lii_json_member_u64(w, "Duration", e->seconds);
        return;
    case LI_DURABLE_CALLBACK_STARTED:
        lii_json_member_slice(w, "CallbackId", e->target);
        write_number(w, "Timeout", e->seconds);
        write_number(w, "HeartbeatTimeout", e->heartbeat_s);
        return;
    case LI_DURABLE_INVOKE_STARTED:
        lii_json_member_slice(w, "FunctionName", e->target);
        lii_json_member_slice(w, "TenantId", e->tenant);
        write_data(h, w, "Input", e->payload, 0);
        lii_json_member_slice(w, "ExecutedVersion", e->version);
        lii_json_member_slice(w, "DurableExecutionArn", e->arn);
        return;
    case LI_DURABLE_EXECUTION_PAUSED:
        lii_write_time(w, "PauseRequestTimestamp", e->start_ms);
        if (e->payload.ptr)
            write_data(h, w, "Reason", e->payload, 0);
        lii_json_member_bool(w, "ExecutionTimeoutPaused", !(e->flags & LI_DURABLE_TIMEOUT_RUNS));
        return;
    case LI_DURABLE_EXECUTION_RESUMED:
        lii_write_time(w, "ResumeRequestTimestamp", e->start_ms);
        if (e->payload.ptr)
            write_data(h, w, "Reason", e->payload, 0);
        return;
    case LI_DURABLE_STEP_STARTED:
    case LI_DURABLE_CONTEXT_STARTED:
    case LI_DURABLE_WAIT_CANCELLED:
    case LI_DURABLE_EXECUTION_TIMED_OUT:
        return;
    default:
        if (strstr(li_durable_event_name(e->kind), "Succeeded"))
            write_data(h, w, "Result", e->payload, 0);
        else
            write_data(h, w, "Error", e->error, 1);
    }
    if (e->attempt > 0) {
        lii_json_key(w, "RetryDetails");
        lii_json_open(w, '{');
        lii_json_member_u64(w, "CurrentAttempt", e->attempt);
        write_number(w, "NextAttemptDelaySeconds", e->seconds);
        lii_json_close(w, '}');
    }
}

static int is_of_execution(int32_t kind)
{
    return strncmp(li_durable_event_name(kind), "Execution", 9) == 0;
}

static void write_event(const history *h, lii_json_writer *w, const li_durable_event *e)
{
    char details[64];

    lii_json_open(w, '{');
    lii_json_member_string(w, "EventType", li_durable_event_name(e->kind), LI_Z);
    lii_json_member_u64(w, "EventId", e->number);
    lii_write_time(w, "EventTimestamp", e->time_ms);
    lii_json_member_slice(w, "Id", is_of_execution(e->kind) ? h->id : e->id);
    lii_json_member_slice(w, "Name", is_of_execution(e->kind) ? h->name : e->name);
    lii_json_member_slice(w, "SubType", e->sub_type);
    lii_json_member_slice(w, "ParentId", e->parent_id);
    snprintf(details, sizeof details, "%sDetails", li_durable_event_name(e->kind));
    lii_json_key(w, details);
    lii_json_open(w, '{');
    write_details(h, w, e);
    lii_json_close(w, '}');
    lii_json_close(w, '}');
}

/* What stands behind the last slash of text, which then ends before it. */
static li_slice take_last(li_slice *text)
{
    const char *slash = lii_memrchr(text->ptr, '/', text->len);
    li_slice last = { NULL, 0 };

    if (slash) {
        last = lii_slice(slash + 1, (size_t)(text->ptr + text->len - slash) - 1);
        text->len = (size_t)(slash - text->ptr);
    }
    return last;
}

static int32_t count(void *user, const li_durable_event *e)
{
    ((history *)user)->n = e->number;
    return 0;
}

static int32_t take(void *user, const li_durable_event *e)
{
    history *h = user;
    lii_json_writer w;

    if (e->number < h->first || e->number > h->last)
        return e->number > h->last;
    h->starts[h->n_written++] = h->page.len;
    lii_json_begin(&w, &h->page);
    write_event(h, &w, e);
    return 0;
}

/* Which numbers are on the page that begins at a marker; 0: at the beginning. */
static void choose_page(history *h, uint32_t marker, uint32_t max, int is_reverse)
{
    if (is_reverse) {
        h->last = marker ? marker : h->n;
        h->first = h->last > max ? h->last - max + 1 : 1;
    } else {
        h->first = marker ? marker : 1;
        h->last = h->first + max - 1;
    }
}

static void write_page(lii_request *request, history *h, int is_reverse)
{
    uint32_t i;
    uint32_t next = is_reverse ? h->first - 1 : h->last + 1;
    char marker[24];

    lii_reply_list(request, &h->w, "Events");
    h->starts[h->n_written] = h->page.len;
    for (i = 0; i < h->n_written; i++) {
        uint32_t at = is_reverse ? h->n_written - 1 - i : i;

        lii_json_raw(&h->w, h->page.data + h->starts[at], h->starts[at + 1] - h->starts[at]);
    }
    lii_json_close(&h->w, ']');
    snprintf(marker, sizeof marker, "%u", (unsigned)next);
    if (next >= 1 && next <= h->n)
        lii_json_member_string(&h->w, "NextMarker", marker, LI_Z);
    lii_json_close(&h->w, '}');
    if (h->page.status != LI_OK)
        request->out.status = h->page.status;
}

static void get_history(lii_request *request)
{
    char room[LI_DURABLE_ARN_SIZE];
    li_slice arn = lii_durable_arn(request, room);
    li_slice rest;
    long max = lii_durable_max(request);
    long marker = max < 0 ? -1 : lii_durable_marker(request);
    li_error err = LI_ERROR_INIT;
    li_status status;
    int is_reverse;
    history *h;

    if (marker < 0 || lii_query_bool(request, "ReverseOrder", 0, &is_reverse) != 0)
        return;
    h = calloc(1, sizeof *h);
    if (!h) {
        lii_reply_status(request, LI_E_NOMEM, NULL);
        return;
    }
    rest = arn;
    h->id = take_last(&rest);
    h->name = take_last(&rest);
    if (lii_query_bool(request, "IncludeExecutionData", 1, &h->with_data) == 0) {
        lii_buf_init(&h->page, &lii_malloc_allocator);
        status = li_durable_history(request->engine, arn.ptr, arn.len, count, h, &err);
        choose_page(h, (uint32_t)marker, (uint32_t)max, is_reverse);
        if (status == LI_OK)
            status = li_durable_history(request->engine, arn.ptr, arn.len, take, h, &err);
        if (status == LI_OK) {
            write_page(request, h, is_reverse);
            lii_reply(request, 200);
        } else {
            lii_durable_refuse_arn(request, arn, status, &err);
        }
        lii_buf_fini(&h->page);
    }
    free(h);
}

const lii_route lii_durable_history_routes[] = { { "GET", "/2025-12-01/durable-executions/{}/history",
                                                   "GetDurableExecutionHistory", get_history, LII_DOCUMENT, LII_OPEN },
                                                 { "GET",
                                                   "/2025-12-01/durable-executions/{}/durable-execution/{}/{}/history",
                                                   "GetDurableExecutionHistory", get_history, LII_DOCUMENT, LII_OPEN },
                                                 LII_ROUTES_END };

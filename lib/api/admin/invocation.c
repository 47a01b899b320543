/* invocation.c - the admin route that lists the invocations in the history, or those of one request together with their
 * retries, deliveries and messages. api.c lists the routes.
 *
 * The history has no index, so a request reads it three times: to choose the invocations, to fill a row for each, and
 * to find their causes. */
#include <stdio.h>
#include <stdlib.h>

#include "api/admin/history.h"
#include "base/format/http_cause.h"
#include "base/table.h"
#include "base/utf8.h"
#include "json/scan.h"

enum { ROWS_DEFAULT = 100, ROWS_MAX = 1000, MESSAGE_SHOWN = 4096 };

typedef struct history_row {
    uint64_t sequence;
    li_id id;
    struct history_row *same_id; /* another attempt */
    lii_buf members; /* of its JSON object, without the braces. Empty if its first entry was deleted meanwhile */
    lii_json_writer w;
    int has_result, has_cause, has_request;
} history_row;

typedef struct history_search {
    char function[200], status[16], trace[200], request_id[64]; /* the filters; "": any */
    lii_buf batches;   /* li_id, sorted: the batches that have a record of the trace */
    lii_buf chosen;    /* uint64_t: the sequences of the invocations that match */
    history_row *rows; /* by sequence */
    size_t n_rows, n_steps;
    lii_table by_id;
    lii_json_writer *steps;
    lii_senders senders; /* only with the filter trace */
} history_search;

static int compare_ids(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(li_id));
}

/* Also compares rows, whose first member is a sequence. */
static int compare_sequences(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a;
    uint64_t right = *(const uint64_t *)b;

    if (left < right)
        return -1;
    return left > right;
}

static void write_field(lii_json_writer *w, const char *name, li_slice value)
{
    if (value.len > 0)
        lii_json_member_string(w, name, value.ptr, value.len);
}

void lii_history_write_payload(lii_json_writer *w, const char *name, const li_history_entry *e)
{
    char member[40];

    snprintf(member, sizeof member, "%sBytes", name);
    lii_json_member_string(w, name, e->text.ptr, e->text.len);
    lii_json_member_u64(w, member, e->full_len);
    if (lii_utf8_end(e->text.ptr, e->text.len) < e->text.len) { /* the string has lost bytes */
        snprintf(member, sizeof member, "%sBase64", name);
        lii_json_key(w, member);
        lii_json_base64(w, e->text.ptr, e->text.len);
    }
    if (e->text.len < e->full_len) {
        snprintf(member, sizeof member, "%sIsTruncated", name);
        lii_json_member_bool(w, member, 1);
    }
}

/* ---- choosing */

static int32_t note_batch(void *user, const li_history_entry *e)
{
    history_search *s = user;

    if (e->kind == LI_HISTORY_CAUSE && lii_slice_is(lii_trace_field(e->parent_trace, "Root="), s->trace))
        lii_buf_add(&s->batches, &e->id, sizeof e->id);
    return 0;
}

static int is_of_trace(const history_search *s, const li_history_entry *e)
{
    return lii_slice_is(lii_trace_field(e->trace, "Root="), s->trace) ||
           (s->batches.len > 0 &&
            bsearch(&e->id, s->batches.data, s->batches.len / sizeof e->id, sizeof e->id, compare_ids));
}

static int32_t choose_invocation(void *user, const li_history_entry *e)
{
    history_search *s = user;
    int32_t kind = s->status[0] ? LI_HISTORY_RESULT : LI_HISTORY_INVOKE;
    int is_chosen;

    if (e->kind != kind || (s->function[0] && strcmp(s->function, e->function) != 0))
        return 0;
    if (strcmp(s->status, "failed") == 0)
        is_chosen = strcmp(e->what, "success") != 0;
    else if (s->status[0])
        is_chosen = strcmp(e->what, s->status) == 0;
    else
        is_chosen = (!s->trace[0] || is_of_trace(s, e)) && strncmp(e->what, s->request_id, strlen(s->request_id)) == 0;
    if (is_chosen)
        lii_buf_add(&s->chosen, &e->invocation, sizeof e->invocation);
    return 0;
}

/* ---- rows */

static void write_beginning(lii_json_writer *w, const li_history_entry *e)
{
    lii_json_member_u64(w, "Id", e->sequence);
    lii_json_member_string(w, "RequestId", e->what, LI_Z);
    lii_json_member_string(w, "FunctionName", e->function, LI_Z);
    write_field(w, "Qualifier", lii_slice(e->qualifier, LI_Z));
    lii_json_member_string(w, "Version", e->version, LI_Z);
    lii_json_member_string(w, "InvocationType", e->type == LI_EVENT ? "Event" : "RequestResponse", LI_Z);
    lii_json_member_u64(w, "Attempt", e->attempt);
    lii_json_member_u64(w, "StartMs", e->time_ms);
    write_field(w, "TraceId", lii_trace_field(e->trace, "Root="));
    write_field(w, "SegmentId", lii_trace_field(e->trace, "Parent="));
}

/* The SegmentId of the invocation that has caused the entry, or else the Parent that its sender gave. */
static void write_parent(const history_search *s, lii_json_writer *w, const li_history_entry *e)
{
    const lii_sender *sender = lii_senders_find(&s->senders, e->parent_trace);

    if (sender)
        lii_json_member_string(w, "ParentId", sender->segment, LI_Z);
    else
        write_field(w, "ParentId", lii_trace_field(e->parent_trace, "Parent="));
}

static void write_outcome(lii_json_writer *w, const li_history_entry *e)
{
    lii_json_value type = { NULL, 0, LII_JSON_NONE };

    lii_json_member_string(w, "Status", e->what, LI_Z);
    lii_json_member_u64(w, "EndMs", e->time_ms);
    lii_json_member_u64(w, "DurationUs", e->duration_ns / 1000);
    lii_json_member_u64(w, "InitDurationUs", e->init_ns / 1000);
    if (strcmp(e->what, "error") == 0 && lii_json_check(e->text.ptr, e->text.len, LII_JSON_DEPTH, NULL) == 0)
        type = lii_json_get(lii_json_root(e->text.ptr, e->text.len), "errorType", LI_Z);
    if (type.type == LII_JSON_STRING && type.len < 200)
        lii_json_member_raw(w, "ErrorType", type.ptr, type.len);
}

static int32_t fill_row(void *user, const li_history_entry *e)
{
    history_search *s = user;
    history_row *row = NULL;
    void *other = NULL;

    if (e->kind == LI_HISTORY_INVOKE || e->kind == LI_HISTORY_RESULT)
        row = bsearch(&e->invocation, s->rows, s->n_rows, sizeof *row, compare_sequences);
    if (row && e->kind == LI_HISTORY_INVOKE) {
        write_beginning(&row->w, e);
        row->id = e->id;
        lii_table_put(&s->by_id, (const char *)&row->id, sizeof row->id, row, &other); /* its room is reserved */
        row->same_id = other;
    } else if (row && row->members.len > 0) {
        write_outcome(&row->w, e);
        row->has_result = 1;
    }
    return 0;
}

static void write_step(history_search *s, const li_history_entry *e, const history_row *row)
{
    li_history_entry shown = *e;

    if (s->n_steps++ >= ROWS_MAX)
        return;
    lii_json_open(s->steps, '{');
    lii_json_member_u64(s->steps, "Id", e->sequence);
    lii_json_member_u64(s->steps, "TimeMs", e->time_ms);
    lii_json_member_string(s->steps, "Step", e->what, LI_Z);
    write_field(s->steps, "Resource", lii_slice(e->resource, LI_Z));
    if (row) {
        lii_json_member_u64(s->steps, "InvocationId", row->sequence);
        write_field(s->steps, "FunctionName", lii_slice(e->function, LI_Z));
        write_field(s->steps, "Reason", e->text);
    } else {
        write_parent(s, s->steps, e);
        shown.text.len = lii_utf8_cut(e->text.ptr, e->text.len, MESSAGE_SHOWN);
        lii_history_write_payload(s->steps, "Message", &shown);
    }
    lii_json_close(s->steps, '}');
}

static void write_http_request(history_row *row, const li_history_entry *e)
{
    char status[8];

    if (!row || row->has_request || row->members.len == 0)
        return;
    snprintf(status, sizeof status, "%.*s", LII_TEXT_OF(e->text));
    lii_json_member_string(&row->w, "HttpRequest", e->resource, LI_Z);
    lii_json_member_u64(&row->w, "HttpStatus", strtoul(status, NULL, 10));
    row->has_request = 1;
}

static void note_invocation(history_search *s, const li_history_entry *e)
{
    history_row *row = bsearch(&e->sequence, s->rows, s->n_rows, sizeof *row, compare_sequences);

    if (!row || row->members.len == 0)
        return;
    write_parent(s, &row->w, e);
    if (s->trace[0])
        lii_senders_add(&s->senders, e);
}

static int32_t note_related(void *user, const li_history_entry *e)
{
    history_search *s = user;
    history_row *row = NULL;

    if (e->kind == LI_HISTORY_INVOKE)
        note_invocation(s, e);
    if (e->kind == LI_HISTORY_CAUSE || e->kind == LI_HISTORY_STEP)
        row = lii_table_get(&s->by_id, (const char *)&e->id, sizeof e->id);
    if (e->kind == LI_HISTORY_CAUSE && strcmp(e->what, LII_CAUSE_HTTP) == 0) {
        write_http_request(row, e);
        return 0;
    }
    for (; e->kind == LI_HISTORY_CAUSE && row && !row->has_cause; row = row->same_id) {
        lii_json_member_string(&row->w, "Cause", e->what, LI_Z);
        write_field(&row->w, "Source", lii_slice(e->resource, LI_Z));
        row->has_cause = 1;
    }
    if (s->trace[0] && e->kind == LI_HISTORY_STEP && row)
        write_step(s, e, row);
    else if (s->trace[0] && e->kind == LI_HISTORY_SEND &&
             lii_slice_is(lii_trace_field(e->parent_trace, "Root="), s->trace))
        write_step(s, e, NULL);
    return 0;
}

/* Create a row for each of the newest invocations that match. */
static li_status make_rows(li_engine *engine, history_search *s, size_t max)
{
    uint64_t *chosen;
    size_t n, i;

    if (s->trace[0])
        li_history_each(engine, 0, note_batch, s);
    if (s->batches.len > 0)
        qsort(s->batches.data, s->batches.len / sizeof(li_id), sizeof(li_id), compare_ids);
    li_history_each(engine, 0, choose_invocation, s);
    chosen = (uint64_t *)(void *)s->chosen.data;
    n = s->chosen.len / sizeof *chosen;
    if (n < max)
        max = n;
    if (s->chosen.status != LI_OK || s->batches.status != LI_OK || lii_table_reserve(&s->by_id, max) != LI_OK)
        return LI_E_NOMEM;
    s->rows = lii_calloc(&lii_malloc_allocator, max + 1, sizeof *s->rows);
    if (!s->rows)
        return LI_E_NOMEM;
    if (n == 0)
        return LI_OK;
    qsort(chosen, n, sizeof *chosen, compare_sequences);
    for (i = 0; i < max; i++) {
        s->rows[i].sequence = chosen[n - max + i];
        lii_buf_init(&s->rows[i].members, &lii_malloc_allocator);
        lii_json_begin(&s->rows[i].w, &s->rows[i].members);
    }
    s->n_rows = max;
    li_history_each(engine, s->rows[0].sequence - 1, fill_row, s);
    return LI_OK;
}

static li_status write_rows(lii_request *request, history_search *s)
{
    li_status status;
    int64_t bytes = 0;
    lii_json_writer w;
    size_t i;

    lii_reply_list(request, &w, "Steps");
    s->steps = &w;
    li_history_each(request->engine, 0, note_related, s);
    s->steps = NULL;
    status = s->senders.status;
    lii_json_close(&w, ']');
    lii_json_key(&w, "Invocations");
    lii_json_open(&w, '[');
    for (i = s->n_rows; i-- > 0;) {
        history_row *row = &s->rows[i];

        if (row->members.len > 0 && !row->has_result)
            lii_json_member_string(&row->w, "Status", "running", LI_Z);
        if (row->members.status != LI_OK)
            status = row->members.status;
        if (row->members.len == 0)
            continue;
        lii_json_open(&w, '{');
        lii_json_raw(&w, row->members.data, row->members.len);
        lii_json_close(&w, '}');
    }
    lii_json_close(&w, ']');
    li_config_get(request->engine, "history.bytes", &bytes);
    lii_json_member_u64(&w, "Total", s->chosen.len / sizeof(uint64_t));
    lii_json_member_u64(&w, "HistoryBytes", (uint64_t)bytes);
    lii_json_close(&w, '}');
    return status;
}

/* Returns what is wrong with the query, or NULL. */
static const char *read_filters(const lii_request *request, history_search *s, size_t *max)
{
    char number[8] = "";

    if (lii_request_query(request, "function", s->function, sizeof s->function) < 0 ||
        lii_request_query(request, "trace", s->trace, sizeof s->trace) < 0 ||
        lii_request_query(request, "request", s->request_id, sizeof s->request_id) < 0)
        return "The parameter function, trace or request is too long, or cannot be URL-decoded";
    if (lii_request_query(request, "status", s->status, sizeof s->status) < 0 ||
        (s->status[0] && !lii_is_listed("success error timeout failed", s->status)))
        return "The parameter status must be success, error, timeout or failed";
    if (s->status[0] && (s->trace[0] || s->request_id[0]))
        return "The parameter status cannot be combined with trace or request";
    if (lii_request_query(request, "max", number, sizeof number) < 0 || strspn(number, "0123456789") != strlen(number))
        *max = 0;
    else if (number[0])
        *max = strtoul(number, NULL, 10);
    else
        *max = ROWS_DEFAULT;
    if (*max < 1 || *max > ROWS_MAX)
        return "The parameter max must be between 1 and 1000";
    return NULL;
}

static void list_invocations(lii_request *request)
{
    history_search s = { .rows = NULL };
    size_t max = 0;
    size_t i;
    const char *why = read_filters(request, &s, &max);
    li_status status;

    if (why) {
        lii_reply_invalid(request, why);
        return;
    }
    lii_buf_init(&s.batches, &lii_malloc_allocator);
    lii_buf_init(&s.chosen, &lii_malloc_allocator);
    lii_table_init(&s.by_id, &lii_malloc_allocator);
    lii_senders_init(&s.senders);
    status = make_rows(request->engine, &s, max);
    if (status == LI_OK)
        status = write_rows(request, &s);
    for (i = 0; i < s.n_rows; i++)
        lii_buf_fini(&s.rows[i].members);
    lii_free(&lii_malloc_allocator, s.rows);
    lii_table_fini(&s.by_id);
    lii_senders_fini(&s.senders);
    lii_buf_fini(&s.batches);
    lii_buf_fini(&s.chosen);
    if (status == LI_OK)
        lii_reply(request, 200);
    else
        lii_reply_error(request, 500, "ServiceException", "Service", "out of memory");
}

const lii_route lii_invocation_routes[] = {
    { "GET", "/_lambdainvoke/invocations", "invocations", list_invocations, LII_DOCUMENT, LII_ADMIN }, LII_ROUTES_END
};

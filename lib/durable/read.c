/* read.c - a history as GetDurableExecutionHistory answers it, read back into events: of an engine, or of AWS. */
#include <stdio.h>

#include "base/error.h"
#include "durable/execution.h"
#include "json/scan.h"

/* texts has room for the whole event: it does not move. */
static li_slice read_text(lii_buf *texts, lii_json_value v)
{
    char *at = texts->data + texts->len;

    if (v.type != LII_JSON_STRING)
        return lii_slice(NULL, 0);
    texts->len += lii_json_text(v, at, texts->cap - texts->len);
    return lii_slice(at, (size_t)(texts->data + texts->len - at));
}

static int32_t read_kind(lii_json_value type)
{
    int32_t kind;

    for (kind = LI_DURABLE_EVENT_END_ - 1; kind > 0; kind--)
        if (type.type == LII_JSON_STRING &&
            lii_json_text_is(type, li_durable_event_name(kind), strlen(li_durable_event_name(kind))))
            break;
    return kind;
}

/* Input, result or error (DUR-106). -1: it was left out. */
static int read_data(lii_buf *texts, lii_json_value details, li_durable_event *e)
{
    static const char *const names[] = { "Input", "Result", "Error" };
    size_t i;

    for (i = 0; i < 3; i++) {
        lii_json_value data = lii_json_field(details, names[i]);
        lii_json_value payload = lii_json_field(data, "Payload");

        if (lii_json_field(data, "Truncated").type == LII_JSON_TRUE && payload.type == LII_JSON_NONE)
            return -1;
        if (payload.type == LII_JSON_STRING)
            e->payload = read_text(texts, payload);
        else if (payload.type == LII_JSON_OBJECT)
            e->error = lii_slice(payload.ptr, payload.len);
    }
    return 0;
}

static li_status read_event(lii_buf *texts, lii_json_value given, li_durable_event *e, li_error *err)
{
    lii_json_value details, retry;
    char name[64];

    e->kind = read_kind(lii_json_field(given, "EventType"));
    e->number = (uint32_t)lii_json_get_count(given, "EventId");
    e->id = read_text(texts, lii_json_field(given, "Id"));
    e->name = read_text(texts, lii_json_field(given, "Name"));
    e->sub_type = read_text(texts, lii_json_field(given, "SubType"));
    e->parent_id = read_text(texts, lii_json_field(given, "ParentId"));
    snprintf(name, sizeof name, "%sDetails", li_durable_event_name(e->kind));
    details = lii_json_field(given, name);
    retry = lii_json_field(details, "RetryDetails");
    e->attempt = (uint32_t)lii_json_get_count(retry, "CurrentAttempt");
    e->seconds = lii_json_get_count(retry, "NextAttemptDelaySeconds");
    e->target = read_text(texts, lii_json_field(details, "CallbackId"));
    if (e->kind == LI_DURABLE_INVOCATION_COMPLETED || read_data(texts, details, e) == 0)
        return LI_OK;
    return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, e->name.ptr, e->name.len,
                    "event %u: %s has no data; export the history with --include-execution-data to replay it",
                    (unsigned)e->number, li_durable_event_name(e->kind));
}

li_status lii_history_read(li_slice json, const li_allocator *allocator, lii_event_taker each, void *user,
                           li_error *err)
{
    static const char no_history[] =
        "it is no history: expected a GetDurableExecutionHistory response, {\"Events\": [...]}";
    li_status status = lii_json_validate(json.ptr, json.len, err);
    lii_json_value root, events, key, value;
    uint32_t n = 0;
    size_t at = 0;
    lii_buf texts;

    if (status != LI_OK)
        return status;
    root = lii_json_root(json.ptr, json.len);
    events = lii_json_field(root, "Events");
    if (events.type != LII_JSON_ARRAY)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, 0, "%s", no_history);
    lii_buf_init(&texts, allocator);
    while (status == LI_OK && lii_json_next(events, &at, &key, &value)) {
        li_durable_event e = LII_EVENT_INIT;

        lii_buf_clear(&texts);
        if (lii_buf_reserve(&texts, value.len) != LI_OK)
            status = lii_no_memory(err, "a history");
        else
            status = read_event(&texts, value, &e, err);
        if (status == LI_OK && e.number != ++n)
            status = lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, 0,
                              "event %u expected, got %u: the history must be complete, with the oldest event first",
                              (unsigned)n, (unsigned)e.number);
        if (status == LI_OK && (n == 1) != (e.kind == LI_DURABLE_EXECUTION_STARTED))
            status =
                lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, 0,
                         "event %u: ExecutionStarted must be the first event of a history, and must occur only once",
                         (unsigned)n);
        /* kinds of later years say nothing of operations known today */
        if (status == LI_OK && e.kind != 0 && e.kind != LI_DURABLE_EXECUTION_PAUSED &&
            e.kind != LI_DURABLE_EXECUTION_RESUMED)
            status = each(user, &e, err);
    }
    lii_buf_fini(&texts);
    if (status == LI_OK && n == 0)
        status = lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, 0, "%s", no_history);
    if (status == LI_OK && (lii_json_field(root, "NextMarker").len > 2 || lii_json_field(root, "NextToken").len > 2) &&
        lii_json_field(root, "NextMarker").type != LII_JSON_NULL)
        status = lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, 0,
                          "the history goes on after event %u: all of its pages are needed", (unsigned)n);
    return status;
}

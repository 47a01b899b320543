/* logs_parts.c - splits a large batch of log events into parts, each of which becomes an invocation of its own.
 *
 * Our gzip files are not compressed, and each log event gains an ID. So a batch that CloudWatch Logs accepts can exceed
 * the payload limit of an asynchronous invocation. logs.c uses lii_logs_begin as its kind's begin hook. */
#include "service/logs.h"
#include "trigger/delivery/delivery.h"

enum {
    PART_BYTES = 384 * 1024, /* with extracted fields and in base64, this stays below 1 MiB */
    ADDED_BYTES = 100        /* the ID and the timestamp of a log event */
};

/* The log events of a batch that no part has taken yet. */
typedef struct rest {
    lii_json_value group, stream, events;
    lii_json_value next; /* the type is NONE at the end */
    size_t at;           /* for lii_json_next */
    uint64_t n_taken;
} rest;

static void advance(rest *r)
{
    if (!lii_json_next(r->events, &r->at, NULL, &r->next))
        r->next.type = LII_JSON_NONE;
}

/* Writes the next part as a source event. It has at least one log event. */
static li_status write_part(rest *r, lii_buf *out)
{
    lii_json_writer w;
    size_t bytes = 0;

    lii_buf_clear(out);
    lii_json_begin(&w, out);
    lii_json_open(&w, '{');
    lii_json_member_value(&w, "logGroup", r->group);
    lii_json_member_value(&w, "logStream", r->stream);
    lii_json_member_u64(&w, LII_LOGS_FIRST, r->n_taken);
    lii_json_key(&w, "logEvents");
    lii_json_open(&w, '[');
    do {
        lii_json_raw(&w, r->next.ptr, r->next.len);
        bytes += r->next.len + ADDED_BYTES;
        r->n_taken++;
        advance(r);
    } while (r->next.type != LII_JSON_NONE && bytes + r->next.len + ADDED_BYTES <= PART_BYTES);
    lii_json_close(&w, ']');
    lii_json_close(&w, '}');
    return out->status;
}

/* n_matched receives the largest number of filters that a part has matched. */
static li_status run_parts(li_engine *engine, lii_json_value object, lii_occasion *whole, uint64_t *n_matched,
                           li_error *err)
{
    rest r = { .group = lii_json_field(object, "logGroup"),
               .stream = lii_json_field(object, "logStream"),
               .events = lii_json_field(object, "logEvents") };
    li_status status = LI_OK;
    lii_buf text;

    lii_buf_init(&text, lii_engine_allocator(engine));
    advance(&r);
    while (status == LI_OK && r.next.type != LII_JSON_NONE) {
        lii_occasion *part = NULL;
        uint64_t n = 0;

        if (write_part(&r, &text) != LI_OK)
            status = lii_no_memory(err, "the log events");
        if (status == LI_OK)
            status = lii_occasion_new(engine, &lii_logs_kind, text.data, text.len, &part, err);
        if (status == LI_OK)
            status = lii_occasion_run_part(whole, part, &n, err);
        if (n > *n_matched)
            *n_matched = n;
    }
    lii_buf_fini(&text);
    return status;
}

static li_status run_in_parts(li_engine *engine, lii_json_value object, li_trigger_answered done, void *user,
                              uint64_t *n_matched, li_error *err)
{
    lii_occasion *whole = NULL;
    uint64_t n = 0;
    li_status status = lii_occasion_new(engine, &lii_logs_kind, NULL, 0, &whole, err);

    if (status != LI_OK)
        return status;
    lii_occasion_begin(whole, done, user);
    status = run_parts(engine, object, whole, &n, err);
    if (status != LI_OK)
        lii_occasion_begin(whole, NULL, NULL); /* the caller gets the error instead */
    else if (n_matched)
        *n_matched = n;
    lii_occasion_end(whole, n);
    return status;
}

li_status lii_logs_begin(li_engine *engine, lii_json_value object, li_trigger_answered done, void *user,
                         uint64_t *n_matched, li_error *err)
{
    lii_json_value events = lii_json_field(object, "logEvents");
    lii_occasion *o = NULL;
    size_t n_events = 0;
    li_status status = lii_logs_count(events, &n_events, err);

    if (status != LI_OK)
        return status;
    if (events.len + n_events * ADDED_BYTES > PART_BYTES)
        return run_in_parts(engine, object, done, user, n_matched, err);
    status = lii_occasion_new(engine, &lii_logs_kind, object.ptr, object.len, &o, err);
    if (status != LI_OK)
        return status;
    return lii_occasion_run(o, done, user, n_matched, err);
}

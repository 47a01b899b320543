/* logs_parts.c - splits a large batch of log events into parts, each of which becomes an invocation of its own.
 *
 * Our gzip files are not compressed, and each log event gains an ID. So a batch that CloudWatch Logs accepts can exceed
 * the payload limit of an asynchronous invocation. logs.c uses lii_logs_begin as its kind's begin hook. */
#include "service/logs.h"
#include "trigger/delivery/delivery.h"

enum {
    DOCUMENT_BYTES = 4096, /* the filter's name and the other members around the log events */
    EVENT_BYTES = 120,     /* the ID, the timestamp and the member names of a log event */
    FIELD_BYTES = 6        /* the punctuation of an extracted field */
};

/* Upper bounds for the document that a filter writes. */
typedef struct budget {
    size_t part_bytes;  /* for all log events of a part */
    size_t added_bytes; /* for each log event */
    size_t n_copies;    /* of each message; extracted fields repeat it */
} budget;

/* The log events of a batch that no part has taken yet. */
typedef struct rest {
    lii_json_value group, stream, events;
    lii_json_value next; /* the type is NONE at the end */
    size_t at;           /* for lii_json_next */
    size_t n_taken;
    budget budget;
} rest;

/* Returns the length of the group's longest pattern that extracts fields, or 0. Each log event repeats their names. */
static size_t longest_field_pattern(lii_triggers *triggers, lii_json_value group)
{
    size_t longest = 0;

    pthread_mutex_lock(&triggers->locked.lock);
    for (size_t i = 0; i < triggers->locked.count; i++) {
        const li_trigger *t = triggers->locked.list[i];
        li_slice name, pattern;

        if (t->kind != &lii_logs_kind)
            continue;
        name = lii_option_text(t, "logGroup");
        pattern = lii_option_text(t, "filterPattern");
        if (pattern.len > longest && lii_log_pattern_extracts(pattern) && lii_json_text_is(group, name.ptr, name.len))
            longest = pattern.len;
    }
    pthread_mutex_unlock(&triggers->locked.lock);
    return longest;
}

static budget budget_of(li_engine *engine, lii_triggers *triggers, const rest *r)
{
    size_t pattern_len = longest_field_pattern(triggers, r->group);
    size_t around = DOCUMENT_BYTES + r->group.len + r->stream.len;
    budget b = { .added_bytes = EVENT_BYTES, .n_copies = 1 };
    int64_t limit = 0;
    size_t before_base64;

    li_config_get(engine, "limits.async_request_bytes", &limit);
    before_base64 = (size_t)limit / 4 * 3;
    if (before_base64 > around)
        b.part_bytes = before_base64 - around;
    if (pattern_len > 0) {
        b.added_bytes += pattern_len + (size_t)LII_LOG_FIELDS * FIELD_BYTES;
        b.n_copies = 2;
    }
    return b;
}

/* The most bytes that n_events log events with json_len bytes in all take in a document. */
static size_t cost_of(const budget *b, size_t n_events, size_t json_len)
{
    return json_len * b->n_copies + n_events * b->added_bytes;
}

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

    lii_json_begin(&w, out);
    lii_json_open(&w, '{');
    lii_json_member_value(&w, "logGroup", r->group);
    lii_json_member_value(&w, "logStream", r->stream);
    lii_json_key(&w, "logEvents");
    lii_json_open(&w, '[');
    do {
        lii_json_raw(&w, r->next.ptr, r->next.len);
        bytes += cost_of(&r->budget, 1, r->next.len);
        r->n_taken++;
        advance(r);
    } while (r->next.type != LII_JSON_NONE && bytes + cost_of(&r->budget, 1, r->next.len) <= r->budget.part_bytes);
    lii_json_close(&w, ']');
    lii_json_close(&w, '}');
    return out->status;
}

static li_status run_next_part(li_engine *engine, rest *r, lii_occasion *whole, uint64_t *n_matched, li_error *err)
{
    size_t first_item = r->n_taken;
    lii_occasion *part = NULL;
    li_status status;
    lii_buf text;

    lii_buf_init(&text, lii_engine_allocator(engine));
    if (write_part(r, &text) == LI_OK)
        status = lii_occasion_new(engine, &lii_logs_kind, text.data, text.len, &part, err);
    else
        status = lii_no_memory(err, "the log events");
    lii_buf_fini(&text);
    if (status != LI_OK)
        return status;
    lii_occasion_occurrence(part)->is_part = 1;
    lii_occasion_occurrence(part)->first_item = first_item;
    return lii_occasion_run_part(whole, part, n_matched, err);
}

/* n_matched receives the largest number of filters that a part has matched. */
static li_status run_in_parts(li_engine *engine, rest *r, li_trigger_answered done, void *user, uint64_t *n_matched,
                              li_error *err)
{
    lii_occasion *whole = NULL;
    uint64_t most = 0;
    li_status status = lii_occasion_new(engine, &lii_logs_kind, NULL, 0, &whole, err);

    if (status != LI_OK)
        return status;
    lii_occasion_begin(whole, done, user);
    advance(r);
    while (status == LI_OK && r->next.type != LII_JSON_NONE) {
        uint64_t n = 0;

        status = run_next_part(engine, r, whole, &n, err);
        if (n > most)
            most = n;
    }
    if (status != LI_OK)
        lii_occasion_begin(whole, NULL, NULL); /* the caller gets the error instead */
    else if (n_matched)
        *n_matched = most;
    lii_occasion_end(whole, most);
    return status;
}

li_status lii_logs_begin(li_engine *engine, lii_json_value object, li_trigger_answered done, void *user,
                         uint64_t *n_matched, li_error *err)
{
    rest r = { .group = lii_json_field(object, "logGroup"),
               .stream = lii_json_field(object, "logStream"),
               .events = lii_json_field(object, "logEvents") };
    lii_triggers *triggers = lii_triggers_get(engine);
    lii_occasion *o = NULL;
    size_t n_events = 0;
    li_status status = lii_logs_count(r.events, &n_events, err);

    if (status != LI_OK)
        return status;
    if (!triggers)
        return lii_no_memory(err, "the log events");
    r.budget = budget_of(engine, triggers, &r);
    if (cost_of(&r.budget, n_events, r.events.len) > r.budget.part_bytes) {
        lii_triggers_tell_listener(triggers, &lii_logs_kind, object);
        return run_in_parts(engine, &r, done, user, n_matched, err);
    }
    status = lii_occasion_new(engine, &lii_logs_kind, object.ptr, object.len, &o, err);
    if (status != LI_OK)
        return status;
    return lii_occasion_run(o, done, user, n_matched, err);
}

/* logs.c - subscription filters of log groups: which events, in one wrapped document (TRG-68, 69, 71). */
#include <stdio.h>

#include "base/base64.h"
#include "service/logs.h"
#include "service/quotas.h"

enum { OFF_MS = 600000 };        /* after a refusal that is no throttle */

static const lii_retry_phase phases[] = { { UINT32_MAX, 1000, 60000 } };
static const lii_service_retry retry = { phases, 1, 86400000, 0, 0 };

/* When a refused filter is on again; matches reads it under the registry's lock, a refusal writes it from anywhere. */
typedef struct filter {
    _Atomic uint64_t off_until_ms;
} filter;

static void finish(li_trigger *t)
{
    lii_free(lii_engine_allocator(t->engine), t->state);
}

static li_status prepare(li_trigger *t, li_error *err)
{
    t->state = lii_calloc(lii_engine_allocator(t->engine), 1, sizeof(filter));
    if (!t->state)
        return lii_fail(err, LI_E_NOMEM, LI_DETAIL_NONE, NULL, 0, "out of memory for a trigger");
    return lii_log_pattern_check(lii_option_text(t, "filterPattern"), err);
}

/* A filter that is off drops its events in silence, which an engine that keeps work must not do. */
static void refused(li_trigger *t, li_status status)
{
    filter *f = t->state;

    if ((status == LI_E_DENIED || status == LI_E_NOT_FOUND) && !lii_engine_keeps_work(t->engine))
        atomic_store(&f->off_until_ms, lii_engine_steady_ms(t->engine) + OFF_MS);
}

/* The texts of an occurrence's messages; their bytes lie behind. */
typedef struct messages {
    size_t n;
    li_slice texts[];
} messages;

li_status lii_logs_count(lii_json_value events, size_t *n, li_error *err)
{
    lii_json_value event;
    size_t at = 0;

    for (*n = 0; lii_json_next(events, &at, NULL, &event); ++*n)
        if (lii_json_get(event, "message", LI_Z).type != LII_JSON_STRING)
            return lii_occurrence_wrong("logEvents", err, "each log event must have a message");
    if (*n == 0)
        return lii_occurrence_wrong("logEvents", err, "at least one log event is required");
    return LI_OK;
}

static li_status read(lii_occurrence *o, li_error *err)
{
    lii_json_value list = lii_occurrence_get(o, "logEvents"), event;
    size_t at = 0, n = 0;
    li_status status = lii_logs_count(list, &n, err);
    lii_arena arena;
    messages *m;

    if (status != LI_OK)
        return status;
    m = lii_alloc(lii_engine_allocator(o->engine), sizeof *m + n * sizeof m->texts[0] + list.len);
    if (!m)
        return lii_fail(err, LI_E_NOMEM, LI_DETAIL_NONE, NULL, 0, "out of memory for the messages");
    arena.at = (char *)&m->texts[n];
    for (at = 0, m->n = 0; lii_json_next(list, &at, NULL, &event); m->n++)
        m->texts[m->n] = lii_arena_text(&arena, lii_json_get(event, "message", LI_Z));
    o->state = m;
    return LI_OK;
}

static void forget(lii_occurrence *o)
{
    lii_free(lii_engine_allocator(o->engine), o->state);
}

typedef struct match {
    li_slice names[LII_LOG_FIELDS], values[LII_LOG_FIELDS];
    size_t n;
} match;

static int takes(const li_trigger *t, const lii_occurrence *o, size_t place, match *m)
{
    li_slice message = ((const messages *)o->state)->texts[place];

    return lii_log_pattern_takes(lii_option_text(t, "filterPattern"), message, m->names, m->values, &m->n);
}

static int matches(const li_trigger *t, const lii_occurrence *o)
{
    const messages *all = o->state;
    const filter *f = t->state;
    size_t i;
    match m;

    if (lii_engine_steady_of(t->engine, o->time_ms) < atomic_load(&f->off_until_ms))
        return 0;
    for (i = 0; i < all->n; i++)
        if (takes(t, o, i, &m))
            return 1;
    return 0;
}

static void write_event(lii_json_writer *w, const lii_occurrence *o, lii_json_value event, const match *m, size_t place)
{
    lii_json_value id = lii_json_get(event, "id", LI_Z), time = lii_json_get(event, "timestamp", LI_Z);
    lii_json_value message = lii_json_get(event, "message", LI_Z);
    char made[64];
    size_t i;

    lii_json_open(w, '{');
    lii_json_key(w, "id");
    snprintf(made, sizeof made, "%038llu%018zu", (unsigned long long)o->time_ms, place);
    if (id.type == LII_JSON_STRING)
        lii_json_raw(w, id.ptr, id.len);
    else
        lii_json_string(w, made, LI_Z);
    lii_json_key(w, "timestamp");
    if (time.type == LII_JSON_NUMBER)
        lii_json_raw(w, time.ptr, time.len);
    else
        lii_json_u64(w, o->time_ms);
    lii_json_member_raw(w, "message", message.ptr, message.len);
    if (m->n > 0) {
        lii_json_key(w, "extractedFields");
        lii_json_open(w, '{');
        for (i = 0; i < m->n; i++) {
            lii_json_key_text(w, m->names[i].ptr, m->names[i].len);
            lii_json_string(w, m->values[i].ptr, m->values[i].len);
        }
        lii_json_close(w, '}');
    }
    lii_json_close(w, '}');
}

static void write_document(const li_trigger *t, const lii_occurrence *o, lii_buf *out)
{
    lii_json_value group = lii_occurrence_get(o, "logGroup"), stream = lii_occurrence_get(o, "logStream"), event;
    lii_json_value events = lii_occurrence_get(o, "logEvents");
    li_slice name = lii_option_text(t, "filterName");
    lii_json_writer w;
    size_t at = 0, place = 0;
    match m;

    lii_json_begin(&w, out);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "messageType", "DATA_MESSAGE", LI_Z);
    lii_json_member_string(&w, "owner", li_engine_get_account(t->engine), LI_Z);
    lii_json_member_raw(&w, "logGroup", group.ptr, group.len);
    lii_json_member_raw(&w, "logStream", stream.ptr, stream.len);
    lii_json_key(&w, "subscriptionFilters");
    lii_json_open(&w, '[');
    lii_json_string(&w, name.ptr, name.len);
    lii_json_close(&w, ']');
    lii_json_key(&w, "logEvents");
    lii_json_open(&w, '[');
    while (lii_json_next(events, &at, NULL, &event)) {
        if (takes(t, o, place, &m))
            write_event(&w, o, event, &m, o->first_item + place);
        place++;
    }
    lii_json_close(&w, ']');
    lii_json_close(&w, '}');
}

static void build(const li_trigger *t, const lii_occurrence *o, lii_buf *event)
{
    lii_buf document, packed;

    lii_buf_init(&document, event->allocator);
    lii_buf_init(&packed, event->allocator);
    write_document(t, o, &document);
    lii_gzip_stored(&packed, document.data, document.len);
    lii_buf_add_z(event, "{\"awslogs\":{\"data\":\"");
    lii_base64(event, packed.data, packed.len);
    lii_buf_add_z(event, "\"}}");
    if (document.status != LI_OK || packed.status != LI_OK)
        event->status = LI_E_NOMEM;
    lii_buf_fini(&document);
    lii_buf_fini(&packed);
}

/* What a function writes would invoke it again (TRG-72). */
static const char *lint(const li_trigger *t)
{
    static const char own[] = "/aws/lambda/";
    li_slice group = lii_option_text(t, "logGroup");
    size_t n = sizeof own - 1, len = strcspn(t->journal_name, ":");

    return group.len == n + len && memcmp(group.ptr, own, n) == 0 && memcmp(group.ptr + n, t->journal_name, len) == 0
               ? "the function is subscribed to its own log group, so its logs would invoke it in a loop"
               : NULL;
}

static const lii_kind_code code = { .prepare = prepare, .finish = finish, .begin = lii_logs_begin, .read = read,
                                    .forget = forget, .matches = matches, .build = build, .refused = refused, .lint = lint };

static const lii_field fields[] = {
    { .name = "logGroup", .label = "Log group", .flags = LII_FIELD_REQUIRED, .min = 1, .max = 512,
      .pattern = "[\\.\\-_/#A-Za-z0-9]+" },
    { .name = "filterName", .label = "Filter name", .flags = LII_FIELD_REQUIRED, .min = 1, .max = 512, .pattern = "[^:*]+" },
    { .name = "filterPattern", .label = "Filter pattern", .max = 1024, .help = "default: every log event" },
    { .name = "distribution", .label = "Distribution", .type = LII_FIELD_ENUM, .choices = "ByLogStream|Random" },
    { .name = NULL }
};

const lii_trigger_kind lii_logs_kind = {
    .name = "logs",
    .label = "CloudWatch Logs",
    .principal = "logs.amazonaws.com",
    .source_arn = "arn:${@partition}:logs:${@region}:${@account}:log-group:${$logGroup}:*",
    .type = LI_EVENT,
    .flags = LII_KIND_ASKS,
    .retries = "CloudWatch Logs retries delivery for 24 hours, and pauses for ten minutes if access is denied or the function is missing; "
        "then Lambda's asynchronous retries apply",
    .fields = fields,
    .members = "logGroup:s! logStream:s! logEvents:a!",
    .match = "logGroup=logGroup",
    .same = "logGroup",
    .same_max = LII_QUOTA_LOG_FILTERS,
    .shape = "awslogs.data:s!",
    .options_example = "{\"logGroup\":\"/aws/lambda/other\",\"filterName\":\"errors\",\"filterPattern\":\"ERROR\"}",
    .example = "{\"logGroup\":\"/aws/lambda/other\",\"logStream\":\"s\",\"logEvents\":[{\"timestamp\":1440442987000,\"message\":"
               "\"[ERROR] First test message\"},{\"timestamp\":1440442987001,\"message\":\"fine\"}]}",
    .retry = &retry,
    .code = &code,
};

/* eventbridge_put.c - events put on a bus: one as a service reports it, or up to ten as PutEvents takes them (TRG-53, 54). */
#include "base/format/trace_header.h"
#include "base/time.h"
#include "schedule/next.h"
#include "service/eventbridge_bus.h"
#include "service/quotas.h"
#include "trigger/delivery/forward.h"

enum { TEXT_MAX = 256, DEPTH = 1000 };

/* ---- one entry, in any spelling of its members */

/* As a service reports it; as PutEvents takes it; as it has been delivered, which keeps what it has been given already. */
enum { REPORTED, PUT, DELIVERED };

typedef struct entry {
    lii_json_value source, detail_type, detail, bus, resources, time, replay;
    lii_json_value id, account, region; /* of one that has been delivered */
} entry;

static void read_entry(lii_json_value object, int form, entry *e)
{
    int is_put = form == PUT;

    memset(e, 0, sizeof *e);
    e->source = lii_json_get(object, is_put ? "Source" : "source", 6);
    e->detail_type = lii_json_get(object, is_put ? "DetailType" : form == DELIVERED ? "detail-type" : "detailType", LI_Z);
    e->detail = lii_json_get(object, is_put ? "Detail" : "detail", 6);
    e->bus = lii_json_get(object, is_put ? "EventBusName" : "bus", LI_Z);
    e->resources = lii_json_get(object, is_put ? "Resources" : "resources", 9);
    e->time = lii_json_get(object, is_put ? "Time" : "time", 4);
    e->replay = lii_json_get(object, form == DELIVERED ? "replay-name" : "replayName", LI_Z);
    if (form == DELIVERED) {
        e->id = lii_json_get(object, "id", 2);
        e->account = lii_json_get(object, "account", 7);
        e->region = lii_json_get(object, "region", 6);
    }
}

static int form_of(lii_json_value object)
{
    if (lii_events_is_event(object))
        return DELIVERED;
    return lii_json_get(object, "Source", 6).type != LII_JSON_NONE ||
           lii_json_get(object, "DetailType", 10).type != LII_JSON_NONE ||
           lii_json_get(object, "Detail", 6).type != LII_JSON_NONE ? PUT : REPORTED;
}

int lii_events_is_event(lii_json_value object)
{
    return lii_json_get(object, "detail-type", 11).type != LII_JSON_NONE;
}

/* A detail is an object, or a text that holds one: its bytes, in the buffer when they had to be unescaped. 0: it is neither. */
static int read_detail(lii_json_value detail, lii_buf *room, li_slice *bytes)
{
    if (detail.type == LII_JSON_OBJECT) {
        *bytes = lii_slice(detail.ptr, detail.len);
        return 1;
    }
    if (detail.type != LII_JSON_STRING || lii_buf_reserve(room, detail.len) != LI_OK)
        return 0;
    room->len = lii_json_text(detail, room->data, detail.len);
    *bytes = lii_slice(room->data, room->len);
    return lii_json_check(bytes->ptr, bytes->len, DEPTH, NULL) == 0 &&
           lii_json_root(bytes->ptr, bytes->len).type == LII_JSON_OBJECT;
}

static int read_time(lii_json_value time, int64_t *at_s)
{
    char text[64];
    size_t len;

    if (time.type == LII_JSON_NUMBER)
        return lii_instant_read(lii_slice(time.ptr, time.len), at_s) == 0;
    if (time.type != LII_JSON_STRING)
        return time.type == LII_JSON_NONE;
    len = lii_json_text(time, text, sizeof text);
    return len <= sizeof text && lii_instant_read(lii_slice(text, len), at_s) == 0;
}

static int are_texts(lii_json_value array)
{
    lii_json_value value;
    size_t at = 0;

    if (array.type != LII_JSON_ARRAY)
        return array.type == LII_JSON_NONE;
    while (lii_json_next(array, &at, NULL, &value))
        if (value.type != LII_JSON_STRING)
            return 0;
    return 1;
}

static int is_text(lii_json_value value)
{
    return value.type == LII_JSON_STRING && value.len > 2;
}

static int is_of_aws(lii_json_value source)
{
    char text[8];

    return lii_json_text(source, text, sizeof text) >= 4 && memcmp(text, "aws.", 4) == 0;
}

/* The words with which PutEvents refuses an entry; NULL: it is fine. *text says more. */
static const char *refuse(const entry *e, int is_put, const li_allocator *allocator, const char **text)
{
    li_slice bytes = { NULL, 0 };
    int64_t at_s = 0;
    int is_detail;
    lii_buf room;

    *text = !is_text(e->source)        ? "Parameter Source is not valid. Reason: Source is a required argument."
            : !is_text(e->detail_type) ? "Parameter DetailType is not valid. Reason: DetailType is a required argument."
            : e->detail.type == LII_JSON_NONE ? "Parameter Detail is not valid. Reason: Detail is a required argument."
            : !are_texts(e->resources) ? "Parameter Resources is not valid. Reason: Resources must be strings."
            : !read_time(e->time, &at_s) ? "Parameter Time is not valid. Reason: Time must be a timestamp."
            : e->bus.type != LII_JSON_NONE && !is_text(e->bus)
                ? "Parameter EventBusName is not valid. Reason: it must be a name or an ARN."
                : NULL;
    if (*text)
        return "InvalidArgument";
    if (is_put && is_of_aws(e->source)) {
        *text = "Not authorized for the source.";
        return "NotAuthorizedForSourceException";
    }
    lii_buf_init(&room, allocator);
    is_detail = read_detail(e->detail, &room, &bytes);
    lii_buf_fini(&room);
    *text = "Detail is malformed.";
    return is_detail ? NULL : "MalformedDetail";
}

/* ---- the envelope, and who wants it */

/* A text that it has, or this one. */
static void member_or(lii_json_writer *w, const char *name, lii_json_value value, const char *otherwise)
{
    if (value.type == LII_JSON_STRING)
        lii_json_member_raw(w, name, value.ptr, value.len);
    else
        lii_json_member_string(w, name, otherwise, LI_Z);
}

static li_status write_envelope(const lii_occurrence *o, const entry *e, lii_buf *out)
{
    char id[LI_ID_TEXT_SIZE], time[LII_TIME_SIZE];
    int64_t at_s = (int64_t)(o->time_ms / 1000);
    li_slice detail = { "{}", 2 };
    lii_json_writer w;
    lii_buf room;

    lii_buf_init(&room, out->allocator);
    read_time(e->time, &at_s);
    if (!read_detail(e->detail, &room, &detail) && room.status != LI_OK)
        out->status = room.status;
    li_id_format(&o->ids[0], id);
    lii_time_s(at_s < 0 ? 0 : (uint64_t)at_s * 1000, time);
    lii_json_begin(&w, out);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "version", "0", 1);
    member_or(&w, "id", e->id, id);
    lii_json_member_raw(&w, "detail-type", e->detail_type.ptr, e->detail_type.len);
    lii_json_member_raw(&w, "source", e->source.ptr, e->source.len);
    member_or(&w, "account", e->account, li_engine_get_account(o->engine));
    lii_json_member_string(&w, "time", time, LI_Z);
    member_or(&w, "region", e->region, li_engine_get_region(o->engine));
    lii_json_key(&w, "resources");
    if (e->resources.type == LII_JSON_ARRAY)
        lii_json_raw(&w, e->resources.ptr, e->resources.len);
    else
        lii_json_raw(&w, "[]", 2);
    lii_json_member_raw(&w, "detail", detail.ptr, detail.len);
    if (e->replay.type == LII_JSON_STRING)
        lii_json_member_raw(&w, "replay-name", e->replay.ptr, e->replay.len);
    lii_json_close(&w, '}');
    lii_buf_fini(&room);
    return out->status;
}

typedef struct collecting {
    const li_allocator *allocator;
    lii_bus_event *event;
    li_status status;
} collecting;

static int32_t collect(void *user, uint64_t id)
{
    collecting *c = user;
    lii_bus_event *e = c->event;
    uint64_t *ids = lii_grow(c->allocator, e->ids, &e->cap, e->n_ids + 1, sizeof *ids);

    if (!ids) {
        c->status = LI_E_NOMEM;
        return 1;
    }
    e->ids = ids;
    e->ids[e->n_ids++] = id;
    return 0;
}

li_status lii_events_match(const lii_occurrence *o, li_error *err)
{
    lii_bus_event *e = o->state;
    collecting c = { lii_engine_allocator(o->engine), e, LI_OK };
    li_status status;

    e->n_ids = 0;
    e->n_changes = atomic_load(&lii_triggers_bare(o->engine)->n_changes);
    if (!e->bus)
        return LI_OK;
    status = li_pattern_set_match(e->bus->patterns, e->envelope.data, e->envelope.len, err, collect, &c);
    return status == LI_OK ? c.status : status;
}

li_status lii_events_read(lii_occurrence *o, li_error *err)
{
    const li_allocator *allocator = lii_engine_allocator(o->engine);
    lii_bus_event *e = lii_calloc(allocator, 1, sizeof *e);
    char name[LII_BUS_NAME_MAX + 200];
    lii_bus *bus = NULL;
    size_t len;
    entry in;
    li_status status;

    if (!e)
        return lii_fail(err, LI_E_NOMEM, LI_DETAIL_NONE, NULL, 0, "out of memory for an event");
    o->state = e;
    lii_buf_init(&e->envelope, allocator);
    read_entry(o->json, form_of(o->json), &in);
    e->is_forwarded = in.id.type != LII_JSON_NONE && in.bus.type != LII_JSON_NONE;
    len = in.bus.type == LII_JSON_STRING ? lii_json_text(in.bus, name, sizeof name) : 0;
    status = lii_bus_get(o->engine, lii_slice(name, len < sizeof name ? len : 0), 0, &bus, err);
    if (status == LI_OK)
        status = write_envelope(o, &in, &e->envelope);
    e->bus = bus;
    if (status == LI_OK)
        status = lii_events_match(o, err);
    return status == LI_E_NOMEM ? lii_fail(err, status, LI_DETAIL_NONE, NULL, 0, "out of memory for an event") : status;
}

void lii_events_forget(lii_occurrence *o)
{
    lii_bus_event *e = o->state;

    if (!e)
        return;
    lii_buf_fini(&e->envelope);
    lii_free(lii_engine_allocator(o->engine), e->ids);
    lii_free(lii_engine_allocator(o->engine), e);
    o->state = NULL;
}

/* ---- putting */

static li_status put_one(li_engine *engine, lii_json_value object, li_trigger_answered done, void *user, uint64_t *n_matched, li_error *err)
{
    lii_occasion *o = NULL;
    li_status status = lii_occasion_new(engine, &lii_events_kind, object.ptr, object.len, &o, err);

    return status == LI_OK ? lii_fan_out(o, done, user, n_matched, err) : status;
}

/* One event that a service reports: what is wrong with it is the caller's mistake. */
static li_status begin_one(li_engine *engine, lii_json_value object, li_trigger_answered done, void *user, uint64_t *n_matched,
                           li_error *err)
{
    const char *text = NULL;
    int form = lii_events_is_event(object) ? DELIVERED : REPORTED;
    entry e;

    read_entry(object, form, &e);
    if (!refuse(&e, 0, lii_engine_allocator(engine), &text))
        return put_one(engine, object, done, user, n_matched, err);
    return lii_occurrence_wrong(!is_text(e.source)                  ? "source"
                                : !is_text(e.detail_type)           ? form == DELIVERED ? "detail-type" : "detailType"
                                : !are_texts(e.resources)           ? "resources"
                                : strstr(text, "Time")              ? "time"
                                : strstr(text, "EventBusName")      ? "bus"
                                                                    : "detail",
                                err, "%s", text);
}

/* What an entry came to, as PutEvents says it. */
static void write_result(lii_json_writer *w, const char *code, const char *text, const li_id *id)
{
    char id_text[LI_ID_TEXT_SIZE];

    lii_json_open(w, '{');
    if (code) {
        lii_json_member_string(w, "ErrorCode", code, LI_Z);
        lii_json_member_string(w, "ErrorMessage", text, LI_Z);
    } else {
        li_id_format(id, id_text);
        lii_json_member_string(w, "EventId", id_text, LI_Z);
    }
    lii_json_close(w, '}');
}

/* A PutEvents request. It is answered when the queue has accepted or refused the events of all its entries. */
typedef struct putting {
    li_engine *engine;
    li_trigger_answered done;    /* may be NULL */
    void *user;
    atomic_uint open;            /* entries without a result, and one while entries are being put */
    uint64_t n_matched;
    lii_buf body;
    size_t n;
    struct put_result {
        struct putting *request;
        const char *code;        /* NULL: the entry succeeded */
        li_error why;
        uint64_t n_refused;
        li_id id;
    } results[LII_QUOTA_PUT_ENTRIES];
} putting;

static void answer(putting *p)
{
    li_trigger_answer a = { .size = sizeof a, .n_matched = p->n_matched, .status = 200 };
    const struct put_result *r;
    lii_json_writer w;
    size_t n_failed = 0;

    for (r = p->results; r < p->results + p->n; r++) {
        n_failed += r->code != NULL;
        a.n_refused += r->n_refused;
        if (a.refusal == LI_OK && r->code && r->n_refused > 0)
            a.refusal = r->why.status;
    }
    lii_buf_addf(&p->body, "{\"FailedEntryCount\":%zu,\"Entries\":[", n_failed);
    lii_json_begin(&w, &p->body);
    for (r = p->results; r < p->results + p->n; r++)
        write_result(&w, r->code, r->why.text, &r->id);
    lii_buf_add_z(&p->body, "]}");
    a.verdict = n_failed > 0 ? "partial" : "ok";
    a.body = p->body.data;
    a.body_len = p->body.len;
    p->done(p->user, &a);
}

static void putting_settle(putting *p)
{
    const li_allocator *allocator = lii_engine_allocator(p->engine);

    if (atomic_fetch_sub(&p->open, 1) != 1)
        return;
    if (p->done)
        answer(p);
    lii_buf_fini(&p->body);
    lii_free(allocator, p);
}

static void entry_answered(void *user, const li_trigger_answer *a)
{
    struct put_result *r = user;

    r->n_refused = a->n_refused;
    if (a->refusal != LI_OK) {
        r->code = a->refusal == LI_E_FULL ? "ThrottlingException" : "InternalFailure";
        lii_fail(&r->why, a->refusal, LI_DETAIL_NONE, NULL, 0, "The event could not be stored: %s", li_strerror(a->refusal));
    }
    putting_settle(r->request);
}

static void put_entry(putting *p, lii_json_value object)
{
    struct put_result *r = &p->results[p->n++];
    const char *text = "an entry must be an object";
    lii_occasion *o = NULL;
    li_status status;
    uint64_t n = 0;
    entry e;

    r->request = p;
    r->why.size = sizeof r->why;
    read_entry(object, PUT, &e);
    r->code = object.type == LII_JSON_OBJECT ? refuse(&e, 1, lii_engine_allocator(p->engine), &text) : "InvalidArgument";
    if (r->code) {
        lii_fail(&r->why, LI_E_INVALID, LI_DETAIL_NONE, NULL, 0, "%s", text);
        return;
    }
    atomic_fetch_add(&p->open, 1);
    status = lii_occasion_new(p->engine, &lii_events_kind, object.ptr, object.len, &o, &r->why);
    if (status == LI_OK) {
        r->id = lii_occasion_occurrence(o)->ids[0];
        lii_occasion_occurrence(o)->caller_retries = lii_caller_retries(p->done, p->user);
        status = lii_fan_out(o, entry_answered, r, &n, &r->why);
    }
    p->n_matched += n;
    if (status == LI_OK)
        return;
    r->code = status == LI_E_JSON || status == LI_E_DEPTH ? "MalformedDetail" : "InternalFailure";
    atomic_fetch_sub(&p->open, 1);
}

static size_t length(lii_json_value value)
{
    return value.type == LII_JSON_STRING ? lii_json_text(value, NULL, 0) : value.len;
}

/* As the service counts an entry: its texts, and 14 bytes for a time. */
static size_t size_of(lii_json_value object)
{
    lii_json_value resource;
    size_t at = 0, n;
    entry e;

    read_entry(object, PUT, &e);
    n = length(e.source) + length(e.detail_type) + length(e.detail) + (e.time.type != LII_JSON_NONE ? 14 : 0);
    while (lii_json_next(e.resources, &at, NULL, &resource))
        n += length(resource);
    return n;
}

/* A request of PutEvents: each entry for itself. */
static li_status begin_put(li_engine *engine, lii_json_value entries, li_trigger_answered done, void *user, uint64_t *n_matched,
                           li_error *err)
{
    lii_json_value value;
    putting *p;
    size_t at = 0, n = 0, bytes = 0;

    while (lii_json_next(entries, &at, NULL, &value)) {
        bytes += size_of(value);
        n++;
    }
    if (n < 1 || n > LII_QUOTA_PUT_ENTRIES)
        return lii_occurrence_wrong("Entries", err, "there must be 1 to %d entries", LII_QUOTA_PUT_ENTRIES);
    if (bytes >= LII_QUOTA_PUT_BYTES)
        return lii_fail(err, LI_E_TOO_LARGE, LI_DETAIL_OCCURRENCE, "Entries", LI_Z,
                        "Total size of the entries in the request is over the limit.");
    p = lii_calloc(lii_engine_allocator(engine), 1, sizeof *p);
    if (p)
        lii_buf_init(&p->body, lii_engine_allocator(engine));
    /* The answer's memory is got before anything is put: what was put is always told. */
    if (!p || lii_buf_reserve(&p->body, LII_QUOTA_PUT_ENTRIES * (TEXT_MAX + 128) + 64) != LI_OK) {
        lii_free(lii_engine_allocator(engine), p);
        return lii_fail(err, LI_E_NOMEM, LI_DETAIL_NONE, NULL, 0, "out of memory; no events were sent");
    }
    p->engine = engine;
    p->done = done;
    p->user = user;
    atomic_init(&p->open, 1);
    for (at = 0; lii_json_next(entries, &at, NULL, &value);)
        put_entry(p, value);
    if (n_matched)
        *n_matched = p->n_matched;
    putting_settle(p);
    return LI_OK;
}

li_status lii_events_begin(li_engine *engine, lii_json_value object, li_trigger_answered done, void *user, uint64_t *n_matched,
                           li_error *err)
{
    lii_json_value entries = lii_json_get(object, "Entries", 7);

    return entries.type == LII_JSON_ARRAY ? begin_put(engine, entries, done, user, n_matched, err)
                                          : begin_one(engine, object, done, user, n_matched, err);
}

static void write_trace_header(lii_json_writer *w, const li_record *record)
{
    li_slice trace = lii_trace_without_lineage(record->trace);

    if (trace.len > 0)
        lii_json_member_string(w, "TraceHeader", trace.ptr, trace.len);
}

li_status lii_events_put_record(lii_bus *bus, const li_record *record, li_trigger_answered done, void *user)
{
    int64_t is_new_name = 0;
    lii_json_writer w;
    lii_json_value object;
    lii_buf text;
    li_status status;

    li_config_get(bus->engine, "destination.bus_source", &is_new_name);
    lii_buf_init(&text, lii_engine_allocator(bus->engine));
    lii_json_begin(&w, &text);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "source", is_new_name ? "aws.lambda" : "lambda", LI_Z);
    lii_json_member_string(&w, "detailType",
                           record->is_success ? "Lambda Function Invocation Result - Success"
                                              : "Lambda Function Invocation Result - Failure", LI_Z);
    lii_json_member_string(&w, "bus", bus->name, LI_Z);
    lii_json_key(&w, "resources");
    lii_json_open(&w, '[');
    lii_json_string(&w, record->target.ptr, record->target.len);
    lii_json_string(&w, record->function_arn.ptr, record->function_arn.len);
    lii_json_close(&w, ']');
    write_trace_header(&w, record);
    lii_json_member_raw(&w, "detail", record->body.ptr, record->body.len);
    lii_json_close(&w, '}');
    status = text.status;
    object = lii_json_root(text.data, text.len);
    if (status == LI_OK)
        status = put_one(bus->engine, object, done, user, NULL, NULL);
    lii_buf_fini(&text);
    return status;
}

li_status lii_events_put_message(lii_bus *bus, const li_record *message, lii_direct_done done, void *user)
{
    lii_publisher *relay = lii_relay_new(bus->engine, done, user);
    lii_json_writer w;
    li_status status;
    lii_buf text;

    if (!relay)
        return LI_E_NOMEM;
    lii_buf_init(&text, lii_engine_allocator(bus->engine));
    lii_json_begin(&w, &text);
    lii_buf_add(&text, message->body.ptr, message->body.len - 1);        /* without its closing brace */
    w.needs_comma = 1;
    write_trace_header(&w, message);
    lii_json_member_string(&w, "bus", bus->name, LI_Z);
    lii_json_close(&w, '}');
    status = text.status == LI_OK ? begin_one(bus->engine, lii_json_root(text.data, text.len), lii_published, relay, NULL, NULL) : text.status;
    if (status != LI_OK)
        lii_relay_free(relay);
    lii_buf_fini(&text);
    return status;
}

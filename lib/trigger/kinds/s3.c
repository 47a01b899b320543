/* s3.c - triggers by objects of a bucket: filters, the overlap rule, and the notification event (TRG-27..38). */
#include <stddef.h>
#include <stdio.h>

#include "base/base64.h"
#include "base/options.h"
#include "base/percent.h"
#include "base/random.h"
#include "base/sends.h"
#include "base/time.h"
#include "trigger/delivery/forward.h"
#include "trigger/delivery/receipt.h"
#include "trigger/kinds/kinds.h"

enum { FILTER_MAX = 1024, KEY_MAX = 1024, BUCKET_MAX = 255, CONFIGURATION_ID_MAX = 255, ID_2_BYTES = 48 };

typedef struct s3_options {
    li_slice bucket;
    li_slice prefix;             /* decoded */
    li_slice suffix;             /* decoded */
    li_slice configuration_id;
    uint64_t events;             /* chosen entries of the event table and the members of chosen families */
    char texts[];
} s3_options;

typedef struct s3_object {
    li_s3_occurrence is;         /* first; texts lie behind */
    uint64_t mask;               /* what a trigger must have chosen */
    char texts[];
} s3_object;

/* Since 2.4 all types of events have one version; this is that of December 2026. */
#define EVENT_VERSION "2.6"

/* Members that belong to one family of events each (TRG-38); the first of them stands inside of s3. */
static const struct extra {
    char member[28], family[24];
} extras[] = {
    { "objectAnnotation", "ObjectAnnotation:" },
    { "glacierEventData", "ObjectRestore:Completed" },
    { "replicationEventData", "Replication:" },
    { "intelligentTieringEventData", "IntelligentTiering" },
    { "lifecycleEventData", "LifecycleTransition" },
    { "objectRetentionEventData", "ObjectRetention:" },
};

/* ---- filters */

static int overlap(const s3_options *a, const s3_options *b)
{
    if (!lii_slice_equal(a->bucket, b->bucket) || (a->events & b->events) == 0)
        return 0;
    return (lii_starts_with(a->prefix, b->prefix) || lii_starts_with(b->prefix, a->prefix)) &&
           (lii_ends_with(a->suffix, b->suffix) || lii_ends_with(b->suffix, a->suffix));
}

static li_status check_other(const li_trigger *mine, const li_trigger *other, li_error *err)
{
    const s3_options *s3 = mine->state, *its = other->state;
    char name[4 * CONFIGURATION_ID_MAX + sizeof " ()"] = "";

    if (!overlap(s3, its) || lii_target_is_of(mine, "events") != lii_target_is_of(other, "events"))
        return LI_OK;
    if (!lii_slice_is(its->configuration_id, other->id))
        snprintf(name, sizeof name, " (%.*s)", LII_TEXT(its->configuration_id));
    return lii_error(err, LI_E_INVALID, LI_DETAIL_TRIGGER_OVERLAP, other->id,
                     "the configuration overlaps trigger %s%s: both match the same event types, prefixes and suffixes of "
                     "bucket %.*s",
                     other->id, name, LII_TEXT(s3->bucket));
}

/* ---- options */

static li_status read_filter(li_slice given, const char *member, char *room, li_slice *out, li_error *err)
{
    size_t n = lii_percent_decode_in(given, LII_PERCENT_PLUS | LII_PERCENT_STRICT, room);

    if (n == SIZE_MAX)
        return lii_option_wrong(member, err, "it must be URL-encoded: %% must be followed by two hexadecimal digits");
    *out = lii_piece(room, n);
    return LI_OK;
}

static li_status read_events(s3_options *s3, lii_json_value list, li_error *err)
{
    lii_json_value value = list;
    uint64_t mask = 0;
    char name[64];
    size_t at = 0, len;
    int is_one = list.type == LII_JSON_STRING;

    while (is_one || lii_json_next(list, &at, NULL, &value)) {
        len = lii_json_text(value, name, sizeof name);
        if (len > sizeof name || lii_s3_event_find(lii_slice(name, len), &mask) < 0)
            return lii_option_wrong("events", err, "\"%.*s\" is not an event type such as s3:ObjectCreated:*",
                                    (int)(len < sizeof name ? len : sizeof name), name);
        s3->events |= mask;
        if (is_one)
            break;
    }
    return LI_OK;
}

static void finish(li_trigger *t)
{
    lii_free(lii_engine_allocator(t->engine), t->state);
}

static li_status check_target(const li_trigger *t, li_error *err)
{
    li_slice arn = lii_option_text(t, "targetArn");

    if (lii_is_fifo_name(arn))
        return lii_option_wrong("targetArn", err, "a bucket cannot notify a FIFO queue or topic");
    if (lii_target_is_of(t, "events") && !lii_ends_with(arn, LII_S(":event-bus/default")))
        return lii_option_wrong("targetArn", err, "a bucket can only send events to the default event bus");
    return lii_target_check(t, "sqs sns events", err);
}

static li_status prepare(li_trigger *t, li_error *err)
{
    li_slice prefix = lii_option_text(t, "prefix"), suffix = lii_option_text(t, "suffix");
    s3_options *s3 = lii_zalloc(lii_engine_allocator(t->engine), sizeof *s3 + prefix.len + suffix.len + 1);
    li_status status;

    if (!s3)
        return lii_no_memory(err, "a trigger");
    t->state = s3;
    s3->bucket = lii_option_text(t, "bucket");
    s3->configuration_id = lii_option_text(t, "configurationId");
    if (s3->configuration_id.len == 0)
        s3->configuration_id = lii_slice(t->id, LI_Z);   /* the same after a restart */
    status = check_target(t, err);
    if (status == LI_OK)
        status = read_events(s3, lii_option_json(t, "events"), err);
    if (status == LI_OK)
        status = read_filter(prefix, "prefix", s3->texts, &s3->prefix, err);
    if (status == LI_OK)
        status = read_filter(suffix, "suffix", s3->texts + prefix.len, &s3->suffix, err);
    return status;
}

static int has_asterisk(li_slice text)
{
    return text.len > 0 && memchr(text.ptr, '*', text.len) != NULL;
}

/* A key may contain an asterisk, so a filter such as "*.jpg" is valid. It just matches none of the intended keys. */
static const char *lint(const li_trigger *t)
{
    if (has_asterisk(lii_option_text(t, "prefix")) || has_asterisk(lii_option_text(t, "suffix")))
        return "* is not a wildcard in an S3 prefix or suffix. Remove it, or write %2A to match an asterisk in the key";
    return NULL;
}

/* ---- occurrences */

/* The texts of an occurrence: its members, and where they are in a record of an event as functions get it. */
static const struct text {
    char member[16], in_record[34];
    uint8_t place;
} texts[] = {
    { "bucket", "s3.bucket.name", offsetof(li_s3_occurrence, bucket) },
    { "key", "s3.object.key", offsetof(li_s3_occurrence, key) },
    { "eventName", "eventName", offsetof(li_s3_occurrence, event_name) },
    { "eTag", "s3.object.eTag", offsetof(li_s3_occurrence, etag) },
    { "versionId", "s3.object.versionId", offsetof(li_s3_occurrence, version_id) },
    { "principalId", "userIdentity.principalId", offsetof(li_s3_occurrence, principal_id) },
    { "sourceIPAddress", "requestParameters.sourceIPAddress", offsetof(li_s3_occurrence, source_ip) },
};
enum { N_TEXTS = sizeof texts / sizeof texts[0] };

static li_slice *text_of(li_s3_occurrence *s3, size_t i)
{
    return (li_slice *)(void *)((char *)s3 + texts[i].place);
}

static void measure(li_s3_occurrence *s3)
{
    s3->bucket = lii_measured(s3->bucket);
    s3->key = lii_measured(s3->key);
    s3->event_name = s3->event_name.ptr ? lii_measured(s3->event_name) : LII_S("ObjectCreated:Put");
    s3->etag = lii_measured(s3->etag);
    s3->version_id = lii_measured(s3->version_id);
    s3->principal_id = s3->principal_id.ptr ? lii_measured(s3->principal_id) : LII_S("EXAMPLE");
    s3->source_ip = s3->source_ip.ptr ? lii_measured(s3->source_ip) : LII_S("127.0.0.1");
    if (s3->event_name.len > 3 && memcmp(s3->event_name.ptr, "s3:", 3) == 0) {
        s3->event_name.ptr += 3;
        s3->event_name.len -= 3;
    }
}

/* The occurrence's own copy, with its defaults, checked. */
static li_status keep(lii_occurrence *o, const li_s3_occurrence *given, li_error *err)
{
    li_s3_occurrence s3 = *given;
    size_t i, total = 0;
    s3_object *object;
    char *to;

    measure(&s3);
    if (s3.bucket.len < 1 || s3.bucket.len > BUCKET_MAX)
        return lii_occurrence_wrong("bucket", err, "a bucket's name must have 1 to %d bytes", BUCKET_MAX);
    if (s3.key.len < 1 || s3.key.len > KEY_MAX)
        return lii_occurrence_wrong("key", err, "a key must have 1 to %d bytes", KEY_MAX);
    for (i = 0; i < N_TEXTS; i++)
        total += text_of(&s3, i)->len;
    object = lii_zalloc(lii_engine_allocator(o->engine), sizeof *object + total + 1);
    if (!object)
        return lii_no_memory(err, "the source event");
    for (i = 0, to = object->texts; i < N_TEXTS; i++) {
        li_slice *text = text_of(&s3, i);

        if (!text->ptr)
            continue;
        if (text->len > 0)
            memcpy(to, text->ptr, text->len);
        text->ptr = to;
        to += text->len;
    }
    object->is = s3;
    o->state = object;
    if (lii_s3_event_named(s3.event_name, &object->mask) == -2)
        return lii_occurrence_wrong("eventName", err, "\"%.*s\" is not an event name such as ObjectCreated:Put",
                                    LII_TEXT(s3.event_name));
    return LI_OK;
}

static void forget(lii_occurrence *o)
{
    lii_free(lii_engine_allocator(o->engine), o->state);
}

static int is_of_family(const lii_occurrence *o, const struct extra *extra)
{
    return lii_starts_with(((const s3_object *)o->state)->is.event_name, lii_slice(extra->family, LI_Z));
}

static li_status check_extras(const lii_occurrence *o, li_error *err)
{
    size_t i;

    for (i = 0; i < sizeof extras / sizeof *extras; i++)
        if (lii_occurrence_get(o, extras[i].member).type != LII_JSON_NONE && !is_of_family(o, &extras[i]))
            return lii_occurrence_wrong(extras[i].member, err, "it is only allowed for %s events", extras[i].family);
    return LI_OK;
}

/* What servers write in another way than S3: an absent version as an empty text, an ETag in quotes, and with an ARN that is not
 * only the bucket's (Versity's gateway) the key as it is, not URL-encoded, and a name of their own for what many objects went by. */
static void read_record(const lii_occurrence *o, li_s3_occurrence *s3)
{
    lii_json_value arn = lii_occurrence_get(o, "s3.bucket.arn");
    size_t n = s3->bucket.len, decoded;
    int is_plain = arn.len > n + 2 && (arn.ptr[arn.len - n - 2] != ':' || memcmp(arn.ptr + arn.len - n - 1, s3->bucket.ptr, n) != 0);

    if (s3->etag.len > 1 && s3->etag.ptr[0] == '"' && s3->etag.ptr[s3->etag.len - 1] == '"') {
        s3->etag.ptr++;
        s3->etag.len -= 2;
    }
    if (s3->version_id.len == 0)
        s3->version_id.ptr = NULL;
    if (lii_slice_is(s3->event_name, "s3:ObjectRemoved:DeleteObjects"))
        s3->event_name.len -= sizeof "Objects" - 1;
    decoded = is_plain ? SIZE_MAX : lii_percent_decode_in(s3->key, LII_PERCENT_PLUS | LII_PERCENT_STRICT, (char *)(uintptr_t)s3->key.ptr);
    if (decoded != SIZE_MAX)
        s3->key.len = decoded;
}

static li_status read_occurrence(lii_occurrence *o, li_error *err)
{
    int is_record = lii_occurrence_get(o, "s3").type != LII_JSON_NONE;
    li_s3_occurrence s3 = LI_S3_OCCURRENCE_INIT;
    lii_json_value size;
    lii_arena arena;
    li_status status;
    int64_t bytes = 0;
    char *room;
    size_t i;

    if (o->state)                /* it came as a struct */
        return LI_OK;
    size = lii_occurrence_get(o, is_record ? "s3.object.size" : "size");
    if (size.type != LII_JSON_NONE && (lii_json_i64(size, &bytes) != 0 || bytes < 0))
        return lii_occurrence_wrong("size", err, "the size must be an integer of at least 0");
    room = lii_alloc(lii_engine_allocator(o->engine), o->json.len + 1);
    if (!room)
        return lii_no_memory(err, "the source event");
    arena.at = room;
    for (i = 0; i < N_TEXTS; i++)
        *text_of(&s3, i) = lii_arena_text(&arena, lii_occurrence_get(o, is_record ? texts[i].in_record : texts[i].member));
    s3.object_size = (uint64_t)bytes;
    if (is_record)
        read_record(o, &s3);
    status = keep(o, &s3, err);
    lii_free(lii_engine_allocator(o->engine), room);
    return status == LI_OK && !is_record ? check_extras(o, err) : status;
}

/* ---- events as functions get them, and as servers that speak S3 send them: each record occurs */

/* First all are read, then all occur: one that is wrong stops the others, too. A test event has none. */
static li_status occur_records(li_engine *engine, lii_json_value records, li_trigger_answered done, void *user, uint64_t *n_matched,
                               li_error *err)
{
    uint64_t n = 0, n_all = 0, n_this;
    li_status status = LI_OK;
    lii_occasion *whole = NULL;
    lii_json_value record;
    int is_real;
    size_t at;

    if (lii_occasion_new(engine, &lii_s3_kind, NULL, 0, &whole, err) != LI_OK)
        return LI_E_NOMEM;
    lii_occasion_begin(whole, done, user);
    for (is_real = 0; is_real < 2; is_real++)
        for (at = 0; status == LI_OK && lii_json_next(records, &at, NULL, &record);) {
            lii_occasion *o = NULL;

            status = lii_occasion_new(engine, &lii_s3_kind, record.ptr, record.len, &o, err);
            if (status == LI_OK && is_real) {
                status = n == 1 ? lii_occasion_run(o, done, user, &n_this, err) : lii_occasion_run_part(whole, o, &n_this, err);
                n_all += status == LI_OK ? n_this : 0;
            } else if (status == LI_OK) {
                status = read_occurrence(lii_occasion_occurrence(o), err);
                lii_occasion_free(o);
                n++;
            }
        }
    if (status == LI_OK && n_matched)
        *n_matched = n_all;
    if (status != LI_OK || n == 1)       /* the caller gets an error, or the answer of the only record */
        lii_occasion_begin(whole, NULL, NULL);
    lii_occasion_end(whole, n_all);
    return status;
}

static int is_event(lii_json_value object)
{
    return lii_json_get(object, "Records", 7).type == LII_JSON_ARRAY || lii_json_text_is(lii_json_get(object, "Event", 5), "s3:TestEvent", LI_Z);
}

static li_status begin(li_engine *engine, lii_json_value object, li_trigger_answered done, void *user, uint64_t *n_matched,
                       li_error *err)
{
    lii_occasion *o = NULL;
    li_status status;

    if (is_event(object))
        return occur_records(engine, lii_json_get(object, "Records", 7), done, user, n_matched, err);
    status = lii_occasion_new(engine, &lii_s3_kind, object.ptr, object.len, &o, err);
    return status == LI_OK ? lii_occasion_run(o, done, user, n_matched, err) : status;
}

li_status li_s3_occur(li_engine *engine, const li_s3_occurrence *occurrence, uint64_t *n_matched, li_error *err)
{
    lii_receipt *outer = NULL;
    li_s3_occurrence s3 = LI_S3_OCCURRENCE_INIT;
    lii_occasion *o = NULL;
    li_status status;

    if (!engine || !occurrence)
        return lii_is_null(err, "engine or occurrence");
    status = lii_engine_check_fork(engine, err);
    if (status == LI_OK)
        status = lii_options_read(&s3, sizeof s3, occurrence, "li_s3_occurrence", err);
    if (status == LI_OK)
        status = lii_sends_check(lii_engine_serial(engine), "a source event", err);
    if (status == LI_OK)
        status = lii_engine_check_send(engine, lii_engine_is_durable(engine), err);
    if (status == LI_OK)
        status = lii_occasion_new(engine, &lii_s3_kind, NULL, 0, &o, err);
    if (status != LI_OK)
        return status;
    lii_settings_refresh_if_stale(engine);
    status = keep(lii_occasion_occurrence(o), &s3, err);
    if (status == LI_OK)
        status = lii_receipt_begin(engine, 0, &outer, err);
    if (status != LI_OK) {
        lii_occasion_free(o);
        return status;
    }
    status = lii_occasion_run(o, NULL, NULL, n_matched, err);
    return lii_receipt_end(outer, status, err);
}

li_status li_s3_occurrence_init(li_s3_occurrence *occurrence, size_t size)
{
    return lii_sized_init(occurrence, size);
}

/* S3 has no bucket with fewer than three characters, so LI_TEMPLATE_VALID_BUCKET_NAMES adds a suffix to such a name.
 * Tests may still send their events to the short one. */
static int is_same_bucket(li_slice own, li_slice sent)
{
    enum { BUCKET_MIN = 3 };
    const li_slice suffix = LII_S("-bucket");

    if (sent.len < BUCKET_MIN && own.len == sent.len + suffix.len)
        return lii_starts_with(own, sent) && lii_ends_with(own, suffix);
    return lii_slice_equal(own, sent);
}

static int matches(const li_trigger *t, const lii_occurrence *o)
{
    const s3_options *s3 = t->state;
    const s3_object *object = o->state;

    return (s3->events & object->mask) != 0 && is_same_bucket(s3->bucket, object->is.bucket) &&
           lii_starts_with(object->is.key, s3->prefix) && lii_ends_with(object->is.key, s3->suffix);
}

/* ---- the event */

/* What is always the same, up to where the next member begins. */
static void go_on(lii_json_writer *w, const char *text)
{
    lii_buf_add_z(w->out, text);
    w->needs_comma = 0;
}

/* The first id as 16 hexadecimal digits, the other three as base64 of 48 bytes. */
static void write_request_ids(lii_json_writer *w, const lii_occurrence *o)
{
    char id[16];
    size_t i;

    lii_id_hex(o->ids[0].bytes, sizeof id / 2, id);
    for (i = 0; i < sizeof id; i++)
        if (id[i] >= 'a')
            id[i] = (char)(id[i] - 'a' + 'A');
    go_on(w, "},\"responseElements\":{");
    lii_json_member_string(w, "x-amz-request-id", id, sizeof id);
    go_on(w, ",\"x-amz-id-2\":\"");
    lii_base64(w->out, (const char *)&o->ids[1], ID_2_BYTES);
}

static void write_object(lii_json_writer *w, const lii_occurrence *o)
{
    const li_s3_occurrence *s3 = &((const s3_object *)o->state)->is;
    uint32_t parts = lii_s3_event_parts(s3->event_name);
    char etag[32];

    go_on(w, "},\"object\":{\"key\":\"");
    lii_percent_encode(w->out, s3->key, LII_S3_KEY_PLAIN);
    go_on(w, "\"");
    w->needs_comma = 1;
    if (parts & LII_S3_HAS_SIZE)
        lii_json_member_u64(w, "size", s3->object_size);
    if (parts & LII_S3_HAS_ETAG)
        lii_json_member_slice(w, "eTag", lii_s3_etag(s3, o, etag));
    lii_json_member_slice(w, "versionId", s3->version_id);
    if (parts & LII_S3_HAS_SEQUENCER)
        lii_buf_addf(w->out, ",\"sequencer\":\"%016llX\"", (unsigned long long)o->sequence);
}

static void write_extra(lii_json_writer *w, const lii_occurrence *o, const struct extra *extra)
{
    lii_json_value value = lii_occurrence_get(o, extra->member);

    if (extra == extras && value.type == LII_JSON_NONE)
        value = lii_occurrence_get(o, "s3.objectAnnotation");
    if (value.type != LII_JSON_NONE && is_of_family(o, extra))
        lii_json_member_raw(w, extra->member, value.ptr, value.len);
}

static void build(const li_trigger *t, const lii_occurrence *o, lii_buf *event)
{
    const s3_options *options = t->state;
    const li_s3_occurrence *s3 = &((const s3_object *)o->state)->is;
    char time[LII_TIME_SIZE];
    lii_json_writer w;
    size_t i;

    lii_time_ms(o->time_ms, time);
    lii_json_begin(&w, event);
    lii_buf_addf(event, "{\"Records\":[{\"eventVersion\":\"" EVENT_VERSION "\",\"eventSource\":\"aws:s3\",\"awsRegion\":\"%s\",\"eventTime\":\"%s\",",
                 li_engine_get_region(t->engine), time);
    lii_json_member_slice(&w, "eventName", s3->event_name);
    go_on(&w, ",\"userIdentity\":{");
    lii_json_member_slice(&w, "principalId", s3->principal_id);
    go_on(&w, "},\"requestParameters\":{");
    lii_json_member_slice(&w, "sourceIPAddress", s3->source_ip);
    write_request_ids(&w, o);
    go_on(&w, "\"},\"s3\":{\"s3SchemaVersion\":\"1.0\",");
    lii_json_member_slice(&w, "configurationId", options->configuration_id);
    go_on(&w, ",\"bucket\":{");
    lii_json_member_slice(&w, "name", options->bucket);
    go_on(&w, ",\"ownerIdentity\":{\"principalId\":\"EXAMPLE\"},");
    lii_json_member_string(&w, "arn", t->source_arn, LI_Z);
    write_object(&w, o);
    go_on(&w, "}");
    w.needs_comma = 1;
    write_extra(&w, o, extras);
    go_on(&w, "}");
    w.needs_comma = 1;
    for (i = 1; i < sizeof extras / sizeof *extras; i++)
        write_extra(&w, o, &extras[i]);
    go_on(&w, "}]}");
}

/* The default event bus gets an event in EventBridge's format. With the setting s3.event_bridge, it gets that of every bucket anyway. */
static li_status direct(li_trigger *t, const lii_occurrence *o, li_slice event, lii_reaction *out, lii_direct_done done, void *user)
{
    const lii_trigger_kind *events;
    lii_publisher *relay;
    int64_t is_sent = 0;
    li_status status;

    if (!lii_target_is_of(t, "events"))
        return lii_forward_event(t, o, event, out, done, user);
    li_config_get(t->engine, "s3.event_bridge", &is_sent);
    if (is_sent) {
        done(user, LI_OK);
        return LI_OK;
    }
    if (lii_kind_known(t->engine, LII_S("events"), &events, NULL) != LI_OK)
        return LI_E_NOTSUP;
    relay = lii_relay_new(t->engine, done, user);
    status = relay ? events->code->hears_s3(o, lii_published, relay) : LI_E_NOMEM;
    if (relay && status != LI_OK)
        lii_relay_free(relay);
    return status;
}

static const lii_kind_code code = { .prepare = prepare, .finish = finish, .check = check_other, .is_event = is_event,
                                    .begin = begin, .read = read_occurrence, .forget = forget, .matches = matches,
                                    .build = build, .is_direct = lii_has_target, .direct = direct, .lint = lint };

static const lii_field fields[] = {
    { "bucket", "Bucket", LII_FIELD_TEXT, LII_FIELD_REQUIRED, NULL, 1, BUCKET_MAX, "[a-zA-Z0-9_.\\-]+", NULL, NULL,
      "the bucket that sends the notifications", NULL },
    { "events", "Event types", LII_FIELD_LIST, LII_FIELD_REQUIRED, NULL, 1, 35, NULL, lii_s3_choices, NULL,
      "a name that ends in * matches all event types of that group", "eventTypes" },
    { "prefix", "Prefix", LII_FIELD_TEXT, 0, NULL, 0, FILTER_MAX, NULL, NULL, NULL, "URL-encoded prefix of the object keys",
      NULL },
    { "suffix", "Suffix", LII_FIELD_TEXT, 0, NULL, 0, FILTER_MAX, NULL, NULL, NULL, "URL-encoded suffix of the object keys",
      NULL },
    { "configurationId", "Configuration id", LII_FIELD_TEXT, 0, NULL, 0, CONFIGURATION_ID_MAX, NULL, NULL, NULL,
      "appears in each event (default: a generated ID)", "id" },
    LII_TARGET_ARN_FIELD("a standard queue, a standard topic or the default event bus that gets the notifications"),
    { "skipDestinationValidation", "Skip the permission check", LII_FIELD_BOOL, 0, "false", 0, 0, NULL, NULL, NULL,
      NULL, NULL },
    { "recursiveAck", "I know that a function that writes into this bucket may invoke itself", LII_FIELD_BOOL,
      LII_FIELD_MUST_BE_TRUE, NULL, 0, 0, NULL, NULL, NULL, "you must confirm this to submit the form", NULL },
    LII_FIELDS_END
};

const lii_trigger_kind lii_s3_kind = {
    .name = "s3",
    .label = "S3",
    .principal = "s3.amazonaws.com",
    .source_arn = "arn:${@partition}:s3:::${$bucket}",
    .type = LI_EVENT,
    .flags = LII_KIND_ASKS,
    .retries = "Lambda's asynchronous retries",
    .fields = fields,
    .members = "bucket:s! key:s! size:n eTag:s versionId:s eventName:s principalId:s sourceIPAddress:s glacierEventData:o "
               "replicationEventData:o intelligentTieringEventData:o lifecycleEventData:o "
               "objectRetentionEventData:o objectAnnotation:a",
    .shape = "Records:a! Records.0.eventVersion:s! Records.0.eventSource:s! Records.0.awsRegion:s! Records.0.eventTime:s! "
             "Records.0.eventName:s! Records.0.userIdentity.principalId:s! Records.0.s3.bucket.name:s! "
             "Records.0.s3.bucket.arn:s! Records.0.s3.object.key:s!",
    .options_example = "{\"bucket\":\"example-bucket\",\"events\":[\"s3:ObjectCreated:*\"]}",
    .example = "{\"bucket\":\"example-bucket\",\"key\":\"test/key\",\"size\":1024,\"eTag\":\"0123456789abcdef0123456789abcdef\"}",
    .code = &code,
};

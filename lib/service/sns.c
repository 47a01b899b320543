/* sns.c - subscriptions of topics: filter policies, message structures, the notification, redrive (TRG-41..48). A subscription
 * delivers to a function or to a queue. sns_topic.c has the topics themselves. */
#include <stdio.h>

#include <lambdainvoke/pattern.h>

#include "backend/queue/local_queue.h"
#include "base/base64.h"
#include "base/format/names.h"
#include "base/time.h"
#include "service/sns.h"
#include "trigger/delivery/forward.h"
#include "trigger/services.h"

enum { ATTRIBUTES_MAX = 64, RAW_ATTRIBUTES_MAX = 10, FIFO_ID_MAX = 128, POLICY_MAX = 262144 };

/* Retries without a wait, then steady, then growing, then for 23 days (TRG-47). */
static const lii_retry_phase phases[] = { { 3, 0, 0 }, { 2, 1000, 1000 }, { 10, 1000, 20000 }, { 100000, 20000, 20000 } };
static const lii_service_retry retry = { phases, 4, 0, 0, 0 };

/* ---- subscriptions: the state is the compiled policy */

static void finish(li_trigger *t)
{
    li_pattern_free(t->state);
}

static void redrive(li_trigger *t, const lii_occurrence *o, li_slice event);

static li_status check_endpoint(const li_trigger *t, li_error *err)
{
    int is_fifo = lii_is_fifo_name(lii_option_text(t, "topic"));

    if (is_fifo && !lii_has_target(t))
        return lii_option_wrong("topic", err, "a function cannot subscribe to a FIFO topic; use a FIFO queue between them");
    if (!is_fifo && lii_is_fifo_name(lii_option_text(t, "targetArn")))
        return lii_option_wrong("targetArn", err, "a FIFO queue can only subscribe to a FIFO topic");
    if (!lii_has_target(t) && lii_option_number(t, "rawMessageDelivery"))
        return lii_option_wrong("rawMessageDelivery", err, "it can only be set when targetArn is a queue");
    return lii_target_check(t, "sqs", err);
}

static li_status prepare(li_trigger *t, li_error *err)
{
    li_slice policy = lii_option_text(t, "filterPolicy");
    int is_body = lii_slice_is(lii_option_text(t, "filterScope"), "MessageBody");
    li_pattern_options options = LI_PATTERN_OPTIONS_INIT;
    li_pattern_error error = LI_PATTERN_ERROR_INIT;
    li_pattern *pattern = NULL;
    li_status status = check_endpoint(t, err);

    t->redrive = lii_has_target(t) ? redrive : NULL;
    if (status != LI_OK || policy.len == 0)
        return status;
    if (lii_triggers_restore(lii_triggers_get(t->engine)))
        options.flags |= LI_PATTERN_ANY_NUMBER;
    options.dialect = is_body ? LI_DIALECT_SNS_BODY : LI_DIALECT_SNS_ATTRIBUTES;
    status = li_pattern_new(lii_engine_allocator(t->engine), policy.ptr, policy.len, &options, &pattern, &error);
    if (status == LI_E_NOMEM)
        return lii_fail(err, status, LI_DETAIL_NONE, NULL, 0, "out of memory for a filter policy");
    if (status != LI_OK)
        return lii_option_wrong("filterPolicy", err, "%.190s%s", error.text,
                                error.kind == LI_PATTERN_NESTED ? " (nested keys require filterScope MessageBody)" : "");
    t->state = pattern;
    return LI_OK;
}

/* ---- a message: its attributes read once, for all subscriptions */

typedef struct message {
    li_slice topic, subject, id, trace;
    li_slice whole, text, queue_text;    /* as it was published; for functions; for queues */
    int is_fifo;
    lii_fifo_message fifo;               /* a standard topic only uses its group */
    li_pattern_attribute attributes[ATTRIBUTES_MAX];
    size_t n_attributes;
    char texts[];
} message;

/* {"Type"|"DataType": …, "Value"|"StringValue"|"BinaryValue": text} */
static li_status read_attribute(message *m, lii_arena *arena, lii_json_value key, lii_json_value value, li_error *err)
{
    static const char *const types[] = { "Type", "DataType" }, *const values[] = { "Value", "StringValue", "BinaryValue" };
    li_pattern_attribute *a = &m->attributes[m->n_attributes];
    lii_json_value type, text;
    size_t i;

    if (m->n_attributes == ATTRIBUTES_MAX)
        return lii_occurrence_wrong("messageAttributes", err, "it can have at most %d entries", (int)ATTRIBUTES_MAX);
    memset(&type, 0, sizeof type);
    memset(&text, 0, sizeof text);
    for (i = 0; i < 2 && type.type == LII_JSON_NONE; i++)
        type = lii_json_get(value, types[i], LI_Z);
    for (i = 0; i < 3 && text.type == LII_JSON_NONE; i++)
        text = lii_json_get(value, values[i], LI_Z);
    if (type.type != LII_JSON_STRING || text.type != LII_JSON_STRING)
        return lii_occurrence_wrong("messageAttributes", err, "each attribute must have a Type and a Value, both strings");
    a->name = lii_arena_text(arena, key);
    a->type = lii_arena_text(arena, type);
    a->value = lii_arena_text(arena, text);
    m->n_attributes++;
    return LI_OK;
}

/* Of a message with structures: that for each protocol, else the default; it must have one (TRG-44). */
static li_status choose(message *m, lii_arena *arena, li_error *err)
{
    lii_json_value document, standard, mine, of_queue;

    if (lii_json_check(m->whole.ptr, m->whole.len, 128, NULL) != 0)
        return lii_occurrence_wrong("message", err, "it must be a JSON object when messageStructure is json");
    document = lii_json_root(m->whole.ptr, m->whole.len);
    standard = lii_json_get(document, "default", LI_Z);
    mine = lii_json_get(document, "lambda", LI_Z);
    of_queue = lii_json_get(document, "sqs", LI_Z);
    if (standard.type != LII_JSON_STRING)
        return lii_occurrence_wrong("message", err, "it must have a string \"default\" when messageStructure is json");
    m->text = lii_arena_text(arena, mine.type == LII_JSON_STRING ? mine : standard);
    m->queue_text = lii_arena_text(arena, of_queue.type == LII_JSON_STRING ? of_queue : standard);
    return LI_OK;
}

/* An event as functions get it has one notification. */
static int is_event(lii_json_value object)
{
    return lii_json_path(object, "Records.0.Sns.TopicArn", LI_Z).type == LII_JSON_STRING;
}

/* A message for a FIFO topic, until its subscriptions have stored it. */
typedef struct publishing {
    const lii_occurrence *occurrence;
    li_trigger_answered done;    /* may be NULL */
    void *user;
} publishing;

/* The body of the answer has the members of the response to Publish. */
static void published(void *user, const li_trigger_answer *answer)
{
    publishing p = *(publishing *)user;
    const lii_fifo_message *m = &((const message *)p.occurrence->state)->fifo;
    li_trigger_answer numbered = *answer;
    char body[sizeof m->id + 80];

    lii_free(lii_engine_allocator(p.occurrence->engine), user);
    if (answer->refusal == LI_OK && !m->is_duplicate)
        lii_topic_remember(p.occurrence->engine, m);
    numbered.body = body;
    numbered.body_len = (size_t)snprintf(body, sizeof body, "{\"MessageId\":\"%s\",\"SequenceNumber\":\"%020llu\"}", m->id, (unsigned long long)m->sequence);
    if (p.done)
        p.done(p.user, &numbered);
}

static li_status run_fifo(lii_occasion *o, li_trigger_answered done, void *user, uint64_t *n_matched, li_error *err)
{
    lii_occurrence *occurrence = lii_occasion_occurrence(o);
    const li_allocator *allocator = lii_engine_allocator(occurrence->engine);
    publishing *p = lii_alloc(allocator, sizeof *p);
    li_status status;

    if (!p) {
        lii_occasion_free(o);
        return lii_no_memory(err, "the message");
    }
    *p = (publishing){ occurrence, done, user };
    occurrence->caller_retries = lii_caller_retries(done, user);
    status = lii_fan_out(o, published, p, n_matched, err);
    if (status != LI_OK)
        lii_free(allocator, p);
    return status;
}

static li_status begin(li_engine *engine, lii_json_value object, li_trigger_answered done, void *user, uint64_t *n_matched,
                       li_error *err)
{
    lii_occasion *o = NULL;
    li_status status;
    char topic[1025];
    size_t len;

    if (is_event(object))
        object = lii_json_path(object, "Records.0.Sns", LI_Z);
    status = lii_occasion_new(engine, &lii_sns_kind, object.ptr, object.len, &o, err);
    if (status != LI_OK)
        return status;
    len = lii_json_text(lii_json_get(object, "topic", LI_Z), topic, sizeof topic);
    return (len <= sizeof topic && lii_is_fifo_name(lii_piece(topic, len)) ? run_fifo : lii_fan_out)(o, done, user, n_matched, err);
}

/* A member by its own name, or by that in a notification. */
static lii_json_value get(const lii_occurrence *o, const char *name, const char *in_notification)
{
    lii_json_value value = lii_occurrence_get(o, name);

    return value.type != LII_JSON_NONE ? value : lii_occurrence_get(o, in_notification);
}

/* The texts of the errors are those of SNS. */
static li_status read_fifo(const lii_occurrence *o, message *m, li_error *err)
{
    lii_fifo_message *f = &m->fifo;
    li_status status;

    if (f->group.len > FIFO_ID_MAX || f->deduplication_id.len > FIFO_ID_MAX)
        return lii_occurrence_wrong(f->group.len > FIFO_ID_MAX ? "messageGroupId" : "messageDeduplicationId", err,
                                    "it must have at most %d characters", FIFO_ID_MAX);
    if (!m->is_fifo)
        return !f->deduplication_id.ptr ? LI_OK
                                        : lii_error(err, LI_E_INVALID, LI_DETAIL_OCCURRENCE, "messageDeduplicationId", "MessageDeduplicationId Reason: "
                                                    "The request includes MessageDeduplicationId parameter that is not valid for this topic type");
    if (f->group.len == 0)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_OCCURRENCE, "messageGroupId", "The MessageGroupId parameter is required for FIFO topics");
    f->topic = m->topic;
    f->text = m->whole;
    if (lii_is_plain(m->id, sizeof f->id - 1))
        memcpy(f->id, m->id.ptr, m->id.len);
    else
        li_id_format(&o->ids[0], f->id);
    status = lii_topic_number(o->engine, f);
    m->id = lii_slice(f->id, LI_Z);
    if (status == LI_E_INVALID)
        return lii_error(err, status, LI_DETAIL_OCCURRENCE, "messageDeduplicationId",
                         "The topic should either have ContentBasedDeduplication enabled or MessageDeduplicationId provided explicitly");
    return status == LI_OK ? LI_OK : lii_no_memory(err, "the message");
}

static li_status read(lii_occurrence *o, li_error *err)
{
    lii_json_value structure = lii_occurrence_get(o, "messageStructure"), key, value;
    lii_json_value attributes = get(o, "messageAttributes", "MessageAttributes");
    message *m = lii_calloc(lii_engine_allocator(o->engine), 1, sizeof *m + (structure.type == LII_JSON_NONE ? 1 : 3) * (size_t)o->json.len + 1);
    li_status status = LI_OK;
    lii_arena arena;
    size_t at = 0;

    if (!m)
        return lii_fail(err, LI_E_NOMEM, LI_DETAIL_NONE, NULL, 0, "out of memory for the message");
    o->state = m;
    arena.at = m->texts;
    m->topic = lii_arena_text(&arena, get(o, "topic", "TopicArn"));
    if (m->topic.len > 0 && !memchr(m->topic.ptr, ':', m->topic.len))
        return lii_occurrence_wrong("topic", err, "it must be an ARN, such as arn:%s:sns:%s:%s:TOPIC-NAME, but is %.*s", li_engine_get_partition(o->engine),
                                    li_engine_get_region(o->engine), li_engine_get_account(o->engine), LII_TEXT(m->topic));
    m->subject = lii_arena_text(&arena, get(o, "subject", "Subject"));
    m->id = lii_arena_text(&arena, get(o, "messageId", "MessageId"));
    m->whole = m->text = m->queue_text = lii_arena_text(&arena, get(o, "message", "Message"));
    m->trace = lii_arena_text(&arena, lii_occurrence_get(o, "traceHeader"));
    m->fifo.group = lii_arena_text(&arena, lii_occurrence_get(o, "messageGroupId"));
    m->fifo.deduplication_id = lii_arena_text(&arena, lii_occurrence_get(o, "messageDeduplicationId"));
    m->is_fifo = lii_is_fifo_name(m->topic);
    while (status == LI_OK && lii_json_next(attributes, &at, &key, &value))
        status = read_attribute(m, &arena, key, value, err);
    if (status == LI_OK && lii_json_text_is(structure, "json", LI_Z))
        status = choose(m, &arena, err);
    else if (status == LI_OK && structure.type != LII_JSON_NONE)
        status = lii_occurrence_wrong("messageStructure", err, "it must be json or be omitted");
    return status == LI_OK ? read_fifo(o, m, err) : status;
}

static void forget(lii_occurrence *o)
{
    lii_free(lii_engine_allocator(o->engine), o->state);
}

static int matches(const li_trigger *t, const lii_occurrence *o)
{
    const message *m = o->state;
    li_slice text = t->is_direct ? m->queue_text : m->text;
    int32_t is_match = 1;

    if (!t->state)
        return 1;
    if (lii_slice_is(lii_option_text(t, "filterScope"), "MessageBody"))
        return li_pattern_match(t->state, text.ptr, text.len, &is_match, NULL) == LI_OK && is_match;
    return li_pattern_match_attributes(t->state, m->attributes, m->n_attributes, &is_match, NULL) == LI_OK && is_match;
}

/* Only the topic's own subscriptions are looked at, however many triggers there are. */
static li_trigger **pick(const lii_occurrence *o, size_t *n, li_status *status)
{
    const message *m = o->state;
    lii_triggers *r = lii_triggers_bare(o->engine);
    li_trigger *first = m->fifo.is_duplicate ? NULL : lii_table_get(&r->locked.by_source, m->topic.ptr, m->topic.len), *t, **list;
    size_t count = 0;

    for (t = first; t; t = t->same.next)
        count++;
    list = count > 0 ? lii_alloc(r->allocator, count * sizeof(li_trigger *)) : NULL;
    *status = list || count == 0 ? LI_OK : LI_E_NOMEM;
    *n = 0;
    for (t = list ? first : NULL; t; t = t->same.next)
        if (t->kind == o->kind && t->is_enabled && matches(t, o) && lii_trigger_fires(t)) {
            atomic_fetch_add_explicit(&t->refs, 1, memory_order_relaxed);
            list[(*n)++] = t;
        }
    lii_triggers_sort(list, *n);
    return list;
}

/* ---- what is sent */

static void write_attributes(lii_json_writer *w, const message *m)
{
    size_t i;

    lii_json_key(w, "MessageAttributes");
    lii_json_open(w, '{');
    for (i = 0; i < m->n_attributes; i++) {
        const li_pattern_attribute *a = &m->attributes[i];

        lii_json_key_text(w, a->name.ptr, a->name.len);
        lii_json_open(w, '{');
        lii_json_member_string(w, "Type", a->type.ptr, a->type.len);
        lii_json_member_string(w, "Value", a->value.ptr, a->value.len);
        lii_json_close(w, '}');
    }
    lii_json_close(w, '}');
}

/* Members of a notification; the names of its two addresses end in Url for functions, in URL for queues. A queue's subscription
 * gets no empty members, and a FIFO topic does not sign. */
static void write_notification(lii_json_writer *w, const li_trigger *t, const lii_occurrence *o, int is_for_function)
{
    const message *m = o->state;
    li_slice text = t->is_direct ? m->queue_text : m->text;
    char id[LI_ID_TEXT_SIZE], time[LII_TIME_SIZE], address[1300];

    li_id_format(&o->ids[0], id);
    lii_time_ms(o->time_ms, time);
    lii_json_open(w, '{');
    lii_json_member_string(w, "Type", "Notification", LI_Z);
    lii_json_member_string(w, "MessageId", m->id.ptr ? m->id.ptr : id, m->id.ptr ? m->id.len : LI_Z);
    if (m->is_fifo)
        lii_buf_addf(w->out, ",\"SequenceNumber\":\"%020llu\"", (unsigned long long)m->fifo.sequence);
    lii_json_member_string(w, "TopicArn", m->topic.ptr, m->topic.len);
    if (m->subject.ptr) {
        lii_json_member_string(w, "Subject", m->subject.ptr, m->subject.len);
    } else if (!t->is_direct) {
        lii_json_key(w, "Subject");
        lii_json_null(w);
    }
    lii_json_member_string(w, "Message", text.ptr ? text.ptr : "", text.len);
    lii_json_member_string(w, "Timestamp", time, LI_Z);
    if (!m->is_fifo) {
        lii_json_member_string(w, "SignatureVersion", "1", LI_Z);    /* also when the topic signs by version 2 (TRG-46) */
        lii_json_member_string(w, "Signature", "EXAMPLE", LI_Z);
        snprintf(address, sizeof address, "https://sns.%s.amazonaws.com/SimpleNotificationService-EXAMPLE.pem",
                 li_engine_get_region(t->engine));
        lii_json_member_string(w, is_for_function ? "SigningCertUrl" : "SigningCertURL", address, LI_Z);
    }
    snprintf(address, sizeof address, "https://sns.%s.amazonaws.com/?Action=Unsubscribe&SubscriptionArn=%.*s:%s",
             li_engine_get_region(t->engine), LII_TEXT(m->topic), t->id);
    lii_json_member_string(w, is_for_function ? "UnsubscribeUrl" : "UnsubscribeURL", address, LI_Z);
    if (!t->is_direct || m->n_attributes > 0)
        write_attributes(w, m);
    lii_json_close(w, '}');
}

static void build(const li_trigger *t, const lii_occurrence *o, lii_buf *event)
{
    const message *m = o->state;
    char subscription[1300];
    lii_json_writer w;

    lii_json_begin(&w, event);
    if (t->is_direct && lii_option_number(t, "rawMessageDelivery"))
        lii_buf_add(event, m->queue_text.ptr, m->queue_text.len);
    else if (t->is_direct)
        write_notification(&w, t, o, 0);
    if (t->is_direct)
        return;
    snprintf(subscription, sizeof subscription, "%.*s:%s", (int)m->topic.len, m->topic.ptr, t->id);
    lii_json_open(&w, '{');
    lii_json_key(&w, "Records");
    lii_json_open(&w, '[');
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "EventSource", "aws:sns", LI_Z);
    lii_json_member_string(&w, "EventVersion", "1.0", LI_Z);
    lii_json_member_string(&w, "EventSubscriptionArn", subscription, LI_Z);
    lii_json_key(&w, "Sns");
    write_notification(&w, t, o, 1);
    lii_json_close(&w, '}');
    lii_json_close(&w, ']');
    lii_json_close(&w, '}');
}

static void dead_letter(const li_trigger *t, const lii_occurrence *o, li_status status, uint32_t attempts, lii_buf *body,
                        void (*attribute)(void *user, const char *name, const char *type, const char *value), void *user)
{
    char id[LI_ID_TEXT_SIZE];
    lii_json_writer w;

    (void)attempts;
    lii_json_begin(&w, body);
    write_notification(&w, t, o, 0);
    li_id_format(&o->ids[1], id);
    attribute(user, "RequestID", "String", id);
    attribute(user, "ErrorCode", "String", status == LI_E_NOT_FOUND ? "404" : status == LI_E_DENIED ? "403" : "500");
    attribute(user, "ErrorMessage", "String", li_strerror(status));
}

/* ---- queues */

/* Raw delivery passes the attributes on. A message has binary values in base64, and a queue takes them as bytes. */
static li_status copy_attributes(const message *m, li_record_attribute *to, lii_buf *bytes)
{
    size_t size = 0, i;

    if (m->n_attributes > RAW_ATTRIBUTES_MAX)
        return LI_E_VALIDATION;
    for (i = 0; i < m->n_attributes; i++)
        size += m->attributes[i].value.len;
    for (i = 0; i < m->n_attributes; i++) {
        const li_pattern_attribute *a = &m->attributes[i];

        to[i] = (li_record_attribute){ a->name, a->type, a->value };
        if (a->type.len < 6 || memcmp(a->type.ptr, "Binary", 6) != 0)
            continue;
        if (!bytes->data && lii_buf_reserve(bytes, size + 1) != LI_OK)
            return LI_E_NOMEM;
        to[i].value = lii_piece(bytes->data + bytes->len, lii_base64_read(a->value.ptr, a->value.len, bytes->data + bytes->len));
        if (to[i].value.len == SIZE_MAX)
            return LI_E_VALIDATION;
        bytes->len += to[i].value.len;
    }
    return LI_OK;
}

static li_status send_to(li_trigger *t, const char *option, const lii_occurrence *o, li_slice event, lii_direct_done done, void *user)
{
    const message *m = o->state;
    li_record_attribute attributes[RAW_ATTRIBUTES_MAX];
    li_record record = { .target = lii_option_text(t, option), .body = event, .attributes = attributes };
    li_status status = LI_OK;
    lii_buf bytes;

    lii_buf_init(&bytes, lii_engine_allocator(t->engine));
    record.trace = m->trace.len > 0 ? m->trace : lii_engine_trace(t->engine);
    if (m->is_fifo == lii_is_fifo_name(record.target)) {
        record.group = m->fifo.group;
        record.deduplication_id = m->fifo.deduplication_id;
    }
    if (lii_option_number(t, "rawMessageDelivery")) {
        status = copy_attributes(m, attributes, &bytes);
        record.n_attributes = status == LI_OK ? m->n_attributes : 0;
    }
    if (strcmp(option, "deadLetterArn") == 0)
        lii_dead_letter_forward(t, &record);
    else if (status == LI_OK)
        status = lii_forward(t, &record, done, user);
    lii_buf_fini(&bytes);
    return status;
}

static void ignore_duplicate_sent(void *user, li_status status)
{
    (void)user;
    (void)status;
}

/* A queue that no mapping reads is left alone, because a test uses it to see what was published. */
static int explores_duplicate(li_trigger *t)
{
    li_slice target = lii_option_text(t, "targetArn");
    li_local_queue *queue;
    char name[LII_LOCAL_NAME + 1];
    lii_arn arn;

    if (!lii_engine_explores(t->engine) || !lii_target_is_of(t, "sqs") || lii_arn_parse(target.ptr, target.len, &arn) != 0)
        return 0;
    if (li_local_queue_find(t->engine, arn.resource.ptr, arn.resource.len, &queue) != LI_OK || !lii_local_queue_has_listener(queue))
        return 0;
    snprintf(name, sizeof name, "%.*s", (int)arn.resource.len, arn.resource.ptr);
    return !lii_is_fifo_name(target) && lii_explore_delivery(t->engine, name, "a notification", LII_EXPLORE_TOPIC_DUPLICATE | LII_EXPLORE_EXTRA);
}

static li_status direct(li_trigger *t, const lii_occurrence *o, li_slice event, lii_reaction *out, lii_direct_done done, void *user)
{
    (void)out;
    if (explores_duplicate(t))
        send_to(t, "targetArn", o, event, ignore_duplicate_sent, NULL);
    return send_to(t, "targetArn", o, event, done, user);
}

static void redrive(li_trigger *t, const lii_occurrence *o, li_slice event)
{
    send_to(t, "deadLetterArn", o, event, NULL, NULL);
}

/* ---- a topic as a destination or a target */

static void write_record(lii_json_writer *w, const li_record *record)
{
    size_t i;

    lii_json_open(w, '{');
    lii_json_member_string(w, "topic", record->target.ptr, record->target.len);
    lii_json_member_string(w, "message", record->body.ptr, record->body.len);
    if (record->trace.len > 0)
        lii_json_member_string(w, "traceHeader", record->trace.ptr, record->trace.len);
    lii_json_key(w, "messageAttributes");
    lii_json_open(w, '{');
    for (i = 0; i < record->n_attributes; i++) {
        const li_record_attribute *a = &record->attributes[i];

        lii_json_key_text(w, a->name.ptr, a->name.len);
        lii_json_open(w, '{');
        lii_json_member_string(w, "Type", a->type.ptr, a->type.len);
        lii_json_member_string(w, "Value", a->value.ptr, a->value.len);
        lii_json_close(w, '}');
    }
    lii_json_close(w, '}');
    lii_json_close(w, '}');
}

static li_status put(void *engine, const li_record *record, li_destination_done done, void *user, li_error *err)
{
    lii_publisher *relay;
    lii_json_writer w;
    li_status status;
    lii_buf text;

    if (!lii_topic_exists(engine, lii_measured(record->target)))
        return LI_E_NOT_FOUND;
    relay = lii_relay_new(engine, done, user);
    if (!relay)
        return LI_E_NOMEM;
    lii_buf_init(&text, lii_engine_allocator(engine));
    lii_json_begin(&w, &text);
    write_record(&w, record);
    status = text.status == LI_OK ? begin(engine, lii_json_root(text.data, text.len), lii_published, relay, NULL, err) : text.status;
    if (status != LI_OK)
        lii_relay_free(relay);
    lii_buf_fini(&text);
    return status;
}

const li_destination_ops lii_topic_destination = { sizeof lii_topic_destination, 1, 0, "local-topic", put, NULL };

static const lii_kind_code code = { .prepare = prepare, .finish = finish, .is_event = is_event, .begin = begin, .read = read,
                                    .forget = forget, .pick = pick, .build = build, .dead_letter = dead_letter,
                                    .is_direct = lii_has_target, .direct = direct };

static const lii_field fields[] = {
    { .name = "topic", .label = "Topic", .type = LII_FIELD_ARN, .flags = LII_FIELD_REQUIRED, .max = 1024,
      .pattern = LII_ARN_TOPIC },
    { .name = "filterPolicy", .label = "Filter policy", .type = LII_FIELD_JSON, .max = POLICY_MAX },
    { .name = "filterScope", .label = "Filter scope", .type = LII_FIELD_ENUM, .standard = "\"MessageAttributes\"",
      .choices = "MessageAttributes|MessageBody" },
    { .name = "deadLetterArn", .label = "Dead-letter queue", .type = LII_FIELD_ARN, .max = 1600, .pattern = LII_ARN_QUEUE },
    LII_TARGET_ARN_FIELD("a queue that gets the messages"),
    { .name = "rawMessageDelivery", .label = "Raw message delivery", .type = LII_FIELD_BOOL, .standard = "false",
      .help = "the queue gets the message and its attributes without the JSON around them" },
    { .name = NULL }
};

const lii_trigger_kind lii_sns_kind = {
    .name = "sns",
    .label = "SNS",
    .principal = "sns.amazonaws.com",
    .source_arn = "${$topic}",
    .type = LI_EVENT,
    .retries = "SNS retries delivery 100,015 times over 23 days, unless access is denied or the function is missing; then Lambda's "
        "asynchronous retries apply",
    .fields = fields,
    .members = "topic:s! message:s! subject:s messageStructure:s messageId:s messageAttributes:o messageGroupId:s messageDeduplicationId:s "
               "traceHeader:s",
    .shape = "Records:a! Records.0.EventSource:s! Records.0.EventVersion:s! Records.0.EventSubscriptionArn:s! "
             "Records.0.Sns.MessageId:s! Records.0.Sns.TopicArn:s! Records.0.Sns.Message:s! Records.0.Sns.Timestamp:s! "
             "Records.0.Sns.MessageAttributes:o Records.0.Sns.Subject:sz",
    .options_example = "{\"topic\":\"arn:aws:sns:us-east-1:123456789012:ExampleTopic\"}",
    .example = "{\"topic\":\"arn:aws:sns:us-east-1:123456789012:ExampleTopic\",\"subject\":\"example subject\",\"message\":"
               "\"example message\",\"messageAttributes\":{\"Test\":{\"Type\":\"String\",\"Value\":\"TestString\"}}}",
    .retry = &retry,
    .code = &code,
};

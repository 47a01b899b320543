/* consumer.c - finds the local source of a consumer, and sends its dead letters to a local queue, topic or stream. A
 * record that does not fit there is refused with the reason, so it waits in its source. */
#include "mapping/local/consumer.h"

#include <stdio.h>

#include "backend/queue/local_queue.h"
#include "base/crc.h"
#include "base/letter.h"
#include "mapping/local/local_queue.h"
#include "mapping/local/stream.h"

enum { MESSAGE_GROUP_MAX = 128 };

/* One of queue and stream is set. Both live as long as the engine. */
typedef struct local_resource {
    li_engine *engine;
    li_local_queue *queue;
    li_local_stream *stream;
    char arn[520];
} local_resource;

/* ---- sending dead letters */

static li_status refuse_letter(const li_record *letter, li_status status, const char *reason)
{
    if (letter->error && letter->error_size > 0)
        snprintf(letter->error, letter->error_size, "%s", reason);
    return status;
}

/* FIFO queues and streams require a key. */
static li_slice required_key(const li_record *letter)
{
    return letter->group.len > 0 ? letter->group : LII_S("no-key");
}

/* Each letter gets a deduplication ID of its own, or a content-based FIFO queue would drop those with equal bodies. */
static li_status letter_to_queue(const local_resource *to, const li_record *letter, li_destination_done done,
                                 void *user)
{
    li_local_send send = LI_LOCAL_SEND_INIT;
    char id_text[LI_ID_TEXT_SIZE];
    li_status status;
    li_id id;

    if (lii_letter_count_own(letter) > LII_RECORD_ATTRIBUTES_MAX)
        return refuse_letter(letter, LI_E_VALIDATION,
                             "the record has more than 10 headers, which only a topic can take");
    if (letter->group.len > MESSAGE_GROUP_MAX)
        return refuse_letter(letter, LI_E_VALIDATION,
                             "the record's key is longer than the 128 bytes of a message group");
    send.body = letter->body;
    send.group = letter->group;
    send.trace = letter->trace;
    send.attributes = letter->attributes;
    send.n_attributes = letter->n_attributes;
    if (send.n_attributes > LII_RECORD_ATTRIBUTES_MAX)
        send.n_attributes = LII_RECORD_ATTRIBUTES_MAX;
    if (li_local_queue_is_fifo(to->queue)) {
        lii_engine_new_id(to->engine, &id);
        li_id_format(&id, id_text);
        send.deduplication_id = lii_slice(id_text, LI_Z);
        send.group = required_key(letter);
    }
    status = lii_local_queue_put(to->queue, &send, done, user);
    if (status == LI_E_TOO_LARGE)
        return refuse_letter(letter, status, "the record's value is larger than the queue's max_message_bytes");
    return status;
}

static li_status letter_to_topic(li_local_stream *topic, const li_record *letter)
{
    li_batch_record record = { .size = sizeof record,
                               .value = letter->body,
                               .key = letter->group,
                               .headers = letter->attributes,
                               .n_headers = letter->n_attributes };
    li_slice key = required_key(letter);

    return li_local_log_put_record(topic, (uint32_t)(lii_crc32(key.ptr, key.len) % topic->n_shards), &record, NULL);
}

static li_status letter_to_stream(li_local_stream *stream, const li_record *letter)
{
    li_slice key = required_key(letter);
    li_status status = li_local_stream_put(stream, key.ptr, key.len, letter->body.ptr, letter->body.len, NULL);

    if (status == LI_E_VALIDATION)
        return refuse_letter(letter, status, "the record's key is longer than the 256 bytes of a partition key");
    return status;
}

static li_status letter_put(void *self, const li_record *letter, li_destination_done done, void *user, li_error *err)
{
    const local_resource *to = self;
    int is_topic = to->stream && to->stream->kind->is_topic;
    li_status status;

    (void)err;
    if (!letter->body.ptr && !is_topic)
        return refuse_letter(letter, LI_E_VALIDATION, "the record has no value, which only a topic can take");
    if (!to->stream)
        return letter_to_queue(to, letter, done, user);
    status = is_topic ? letter_to_topic(to->stream, letter) : letter_to_stream(to->stream, letter);
    if (status == LI_OK)
        done(user, LI_OK);
    return status;
}

static void local_resource_free(void *self)
{
    local_resource *to = self;

    lii_free(lii_engine_allocator(to->engine), to);
}

/* ---- finding */

/* member is the argument of li_consume that has the name. */
static li_status find_resource(li_engine *engine, const char *name, const char *member, local_resource *found,
                               li_error *err)
{
    size_t prefix_len;
    const char *queue_name = name;
    int n = 0;

    *found = (local_resource){ .engine = engine, .stream = lii_stream_by_arn(engine, name) };
    prefix_len = (size_t)snprintf(found->arn, sizeof found->arn, "arn:%s:sqs:%s:%s:", li_engine_get_partition(engine),
                                  li_engine_get_region(engine), li_engine_get_account(engine));
    if (strncmp(name, found->arn, prefix_len) == 0)
        queue_name += prefix_len;
    if (found->stream != NULL)
        n++;
    if (li_local_queue_find(engine, queue_name, LI_Z, &found->queue) == LI_OK)
        n++;
    if (li_local_stream_get(engine, name, LI_Z, &found->stream) == LI_OK)
        n++;
    if (li_local_table_get(engine, name, LI_Z, &found->stream) == LI_OK)
        n++;
    if (n == 0)
        return lii_error(err, LI_E_NOT_FOUND, LI_DETAIL_NONE, member,
                         "%s: no local queue, topic or stream is named \"%.200s\"; create it first", member, name);
    if (n > 1)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, member,
                         "%s: several local sources are named \"%.200s\"; give the ARN of one", member, name);
    if (found->stream)
        snprintf(found->arn, sizeof found->arn, "%s", found->stream->arn);
    else
        snprintf(found->arn + prefix_len, sizeof found->arn - prefix_len, "%s", queue_name);
    return LI_OK;
}

static li_status use_registered_target(li_part_consumer *c, li_error *err)
{
    if (strlen(c->dead_letters) >= sizeof c->on_failure)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "dead_letters", "dead_letters must have at most %zu bytes",
                         sizeof c->on_failure - 1);
    snprintf(c->on_failure, sizeof c->on_failure, "%s", c->dead_letters);
    return LI_OK;
}

/* The target is not the plain ARN, whose destination other senders use with other rules. */
li_status lii_local_open_dead_letters(li_engine *engine, li_part_consumer *c, li_error *err)
{
    static const li_destination_ops letter_ops = { sizeof letter_ops,    1,          0,
                                                   "local-dead-letters", letter_put, local_resource_free };
    local_resource found;
    li_status status;

    if (!c->dead_letters)
        return LI_OK;
    if (strchr(c->dead_letters, ':') && find_resource(engine, c->dead_letters, "", &found, NULL) == LI_E_NOT_FOUND)
        return use_registered_target(c, err);
    status = find_resource(engine, c->dead_letters, "dead_letters", &found, err);
    if (status != LI_OK)
        return status;
    if (strcmp(found.arn, c->source_arn) == 0)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "dead_letters",
                         "dead_letters must differ from the source, but both are \"%.200s\"", c->dead_letters);
    if (found.stream && found.stream->kind->is_table)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "dead_letters",
                         "dead_letters must be a queue, topic or stream, but \"%.200s\" is a table", c->dead_letters);
    c->destination.self = lii_alloc(lii_engine_allocator(engine), sizeof found);
    if (!c->destination.self)
        return lii_no_memory(err, "a dead-letter destination");
    memcpy(c->destination.self, &found, sizeof found);
    c->destination.ops = &letter_ops;
    snprintf(c->on_failure, sizeof c->on_failure, "%s", found.arn);
    return LI_OK;
}

li_status lii_local_open_consumer(li_engine *engine, li_part_consumer *c, li_error *err)
{
    local_resource found;
    li_status status = find_resource(engine, c->name, "name", &found, err);

    if (status != LI_OK)
        return status;
    snprintf(c->source_arn, sizeof c->source_arn, "%s", found.arn);
    if (found.queue)
        c->internal = &lii_source_local_consumer_ops;
    return lii_local_open_dead_letters(engine, c, err);
}

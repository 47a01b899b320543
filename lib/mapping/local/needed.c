/* needed.c - finds out which records of a local stream its mappings still need, in an engine that keeps work. stream.c
 * asks before it deletes a record for the default retention, or to free capacity.
 *
 * A mapping that reads a shard has its position in its reader. One that is disabled, or has not run since the restart,
 * has only a checkpoint in the store. Without a readable checkpoint, it needs all records.
 *
 * Positions only advance, so an old result errs on the safe side until another reader opens. */
#include <stdio.h>
#include <stdlib.h>

#include "base/base64.h"
#include "mapping/local/stream.h"

enum { REVIEW_EVERY_MS = 1000, SEQUENCE_BASE64_MAX = 32 };

/* A topic has the offset of its next record, which is the sequence of the last one (lii_topic_store_commit). */
static void read_finished_sequence(void *sequence, const char *data, size_t len)
{
    char digits[SEQUENCE_BASE64_MAX] = "";
    lii_json_value row, position;
    int64_t offset;

    row = lii_json_parse(data, len);
    if (lii_json_i64(lii_json_get(row, "offset", LI_Z), &offset) == 0) {
        *(uint64_t *)sequence = (uint64_t)offset;
        return;
    }
    position = lii_json_get(row, "position", LI_Z);
    if (position.type != LII_JSON_STRING || position.len - 2 > SEQUENCE_BASE64_MAX)
        return;
    if (lii_base64_read(position.ptr + 1, position.len - 2, digits) < sizeof digits)
        *(uint64_t *)sequence = strtoull(digits, NULL, 10);
}

static uint64_t checkpointed_sequence(const li_local_stream *s, const lii_shard *shard, const char *uuid)
{
    uint64_t last = s->kind->is_topic ? shard->sequence : s->sequence;
    char key[LI_ID_TEXT_SIZE + LII_PARTITION_ID_MOST];
    uint64_t sequence = 0;

    snprintf(key, sizeof key, "%s/%s", uuid, shard->id);
    lii_store_get(s->engine, LII_S("checkpoint"), lii_slice(key, LI_Z), read_finished_sequence, &sequence);
    return sequence <= last ? sequence : 0; /* otherwise it is of an earlier stream of this name */
}

/* reader is NULL if the mapping has not opened the stream. */
static void note_needs_locked(li_local_stream *s, const char *uuid, const lii_stream_reader *reader)
{
    for (size_t i = 0; i < s->n_shards; i++) {
        lii_shard *shard = &s->shards[i];
        int is_reading = reader && i < reader->n_positions && reader->positions[i].is_started;
        uint64_t finished = 0;

        if (is_reading)
            finished = reader->positions[i].finished;
        else if (shard->n > 0)
            finished = checkpointed_sequence(s, shard, uuid);
        if (finished < shard->unneeded)
            shard->unneeded = finished;
        if (finished > shard->finished) /* a restart has forgotten it */
            shard->finished = finished;
    }
}

/* find.c has the forms that the ARN can take. */
static int arn_names_stream(const char *arn, const li_local_stream *s)
{
    const char *topic = strchr(arn, '#');
    size_t len = strlen(s->arn);

    if (s->kind->is_topic && topic)
        return strstr(arn, ":kafka:") && strcmp(topic + 1, s->name) == 0;
    if (strncmp(arn, s->arn, len) != 0)
        return 0;
    return arn[len] == '\0' || strncmp(arn + len, "/consumer/", strlen("/consumer/")) == 0;
}

static int is_unopened_mapping_locked(const li_mapping *m, const li_local_stream *s)
{
    if (!m->locked.is_live || m->locked.is_removed || m->locked.is_open)
        return 0;
    return arn_names_stream(m->info.source_arn, s);
}

/* The registry's list only grows at its head, so the walk can go on after its lock was open. */
static void note_unopened_mappings_locked(li_local_stream *s)
{
    lii_mappings *registry = s->mappings;

    pthread_mutex_lock(&registry->lock);
    for (const li_mapping *m = registry->made; m; m = m->next_made) {
        char uuid[sizeof m->info.uuid];

        if (!is_unopened_mapping_locked(m, s))
            continue;
        memcpy(uuid, m->info.uuid, sizeof uuid);
        pthread_mutex_unlock(&registry->lock);
        note_needs_locked(s, uuid, NULL);
        pthread_mutex_lock(&registry->lock);
    }
    pthread_mutex_unlock(&registry->lock);
}

void lii_stream_review_locked(li_local_stream *s)
{
    for (size_t i = 0; i < s->n_shards; i++)
        s->shards[i].unneeded = UINT64_MAX;
    for (const lii_stream_reader *reader = s->readers; reader; reader = reader->next)
        note_needs_locked(s, reader->host->uuid, reader);
    note_unopened_mappings_locked(s);
    s->review_ms = lii_engine_steady_ms(s->engine) + REVIEW_EVERY_MS;
}

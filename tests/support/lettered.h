/* lettered.h - a function "ship" on a local queue or stream whose records are single letters, and the letters that its
 * handler has seen. */
#ifndef TESTS_SUPPORT_LETTERED_H
#define TESTS_SUPPORT_LETTERED_H

#include <lambdainvoke/sources.h>
#include <pthread.h>

#include "fixture.h"

#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, err.text)

enum { STANDARD, FIFO, STREAM, TOPIC, N_KINDS };

static li_error err = LI_ERROR_INIT;

static struct {
    li_engine *engine;
    int kind;
    li_local_queue *queue, *dead_letters;
    li_local_stream *stream;
    li_mapping_spec spec;
    pthread_mutex_t lock;
    char seen[200];
    uint32_t attempts[26]; /* of each letter's last run */
} shop = { .spec = LI_MAPPING_SPEC_INIT, .lock = PTHREAD_MUTEX_INITIALIZER };

/* Returns the record's letter. */
static inline char note_letter(const li_batch_record *record)
{
    char letter = record->value.ptr[0];

    pthread_mutex_lock(&shop.lock);
    ck_assert_uint_lt(strlen(shop.seen), sizeof shop.seen - 1);
    shop.seen[strlen(shop.seen)] = letter;
    shop.attempts[letter - 'a'] = record->attempt;
    pthread_mutex_unlock(&shop.lock);
    return letter;
}

static inline int count_runs(char letter)
{
    int n = 0;

    pthread_mutex_lock(&shop.lock);
    for (const char *at = shop.seen; *at; at++)
        if (*at == letter)
            n++;
    pthread_mutex_unlock(&shop.lock);
    return n;
}

/* A message moves to the dead-letter queue after max_receives. */
static inline void add_source(int kind, uint64_t max_receives, uint64_t visibility_ms)
{
    li_local_queue_options queue = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_local_stream_options stream = LI_LOCAL_STREAM_OPTIONS_INIT;
    const char *name = kind == FIFO ? "orders.fifo" : "orders";
    const char *dead = kind == FIFO ? "dead.fifo" : "dead";

    shop.kind = kind;
    if (kind >= STREAM) {
        stream.name = li_z(name);
        stream.n_shards = 1;
        if (li_local_stream_get(shop.engine, name, LI_Z, &shop.stream) != LI_OK)
            MUST((kind == TOPIC ? li_local_log_new : li_local_stream_new)(shop.engine, &stream, &shop.stream, &err));
        return;
    }
    queue.name = li_z(name);
    queue.is_fifo = kind == FIFO;
    queue.dead_letter_queue = li_z(dead);
    queue.max_receive_count = max_receives;
    queue.visibility_timeout_ms = visibility_ms;
    MUST(li_local_queue_add(shop.engine, dead, NULL, 0, &err));
    MUST(li_local_queue_add_with(shop.engine, &queue, &err));
    MUST(li_local_queue_find(shop.engine, name, LI_Z, &shop.queue));
    MUST(li_local_queue_find(shop.engine, dead, LI_Z, &shop.dead_letters));
}

static inline void map_source(int64_t timeout_ms)
{
    MUST(li_function_set_option(shop.engine, "ship", LI_OPTION_TIMEOUT_MS, timeout_ms, NULL, &err));
    if (shop.kind >= STREAM)
        MUST(li_function_on_stream(shop.engine, "ship", li_local_stream_get_arn(shop.stream), &shop.spec, &err));
    else
        MUST(li_function_on_queue(shop.engine, "ship", li_local_queue_get_name(shop.queue), &shop.spec, &err));
}

/* All have the same key. */
static inline void send_letters(const char *letters)
{
    for (const char *at = letters; *at; at++) {
        li_batch_record record = { .size = sizeof record, .value = { at, 1 } };

        if (shop.kind == STANDARD)
            MUST(li_local_queue_send(shop.queue, at, 1, NULL, 0, NULL));
        else if (shop.kind == FIFO)
            MUST(send_to_group(shop.queue, "key", LI_Z, at, 1, at, 1));
        else if (shop.kind == STREAM)
            MUST(li_local_stream_put(shop.stream, "key", LI_Z, at, 1, NULL));
        else
            MUST(li_local_log_put_record(shop.stream, 0, &record, NULL));
    }
}

#endif

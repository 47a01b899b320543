/* storm_wiring.h - the part of storm.c for li_consume and the short calls of wiring.h.
 *
 * Numbered records go to two consumers and two mappings, while threads remove and declare those again. The handlers have
 * timeouts of a few milliseconds, and may fail, overrun or become pending. In the end, each accepted record must have
 * succeeded, also if the engine was restarted on its file in between. */
#ifndef TESTS_TORTURE_STORM_WIRING_H
#define TESTS_TORTURE_STORM_WIRING_H

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include <lambdainvoke/lambdainvoke.h>

enum { CONSUMED_QUEUE, CONSUMED_STREAM, WIRED_QUEUE, WIRED_STREAM, N_FEEDS };
enum { CONSUMED_MOST = 5 }; /* records in a consumer's batch */
enum { RECORDS_MOST = 1 << 20, RECORDS_WAITING_MOST = 400, SHORT_TIMEOUT_MS = 4, CALM_TIMEOUT_MS = 2000 };

static const char *const feed_names[N_FEEDS] = { "consumed-queue", "consumed-stream", "wired-queue", "wired-stream" };

static struct {
    li_engine *engine;
    int (*hold)(li_invocation *invocation); /* 1: another thread will respond and release it */
    li_local_stream *streams[N_FEEDS];
    pthread_mutex_t lock; /* of consumers */
    char consumers[N_FEEDS][LI_ID_TEXT_SIZE];
    atomic_int is_calm;
    atomic_uint n_numbers, n_calls;
    atomic_int n_waiting;
    atomic_uchar is_waiting[RECORDS_MOST];
} wiring = { .lock = PTHREAD_MUTEX_INITIALIZER };

static inline void wiring_finish_record(unsigned long number)
{
    if (atomic_exchange(&wiring.is_waiting[number], 0))
        wiring.n_waiting--;
}

/* A response that is too late, or for which memory has run out, does not count, so the record must run again. */
static inline int32_t wiring_respond(li_invocation *invocation)
{
    unsigned long numbers[CONSUMED_MOST];
    const li_batch_record *record;
    size_t n = 0;

    while (n < CONSUMED_MOST && (record = li_batch_get(invocation, n)) != NULL)
        numbers[n++] = strtoul(record->value.ptr, NULL, 10);
    if (li_batch_respond(invocation) != LI_DONE)
        return LI_FAILED;
    while (n > 0)
        wiring_finish_record(numbers[--n]);
    return LI_DONE;
}

static inline int32_t wiring_handle(li_invocation *invocation, const li_batch_record *record, void *user)
{
    unsigned call = wiring.is_calm ? 1 : ++wiring.n_calls;

    (void)user;
    if (call % 7 == 0)
        poll(NULL, 0, SHORT_TIMEOUT_MS);
    if (call % 19 == 0) {
        li_invocation_retry_after(invocation, 1);
        return li_batch_fail(invocation, record, "nineteen");
    }
    if (call % 23 == 0 && li_invocation_snooze(invocation, 1) == LI_OK)
        return LI_DONE;
    li_invocation_retain(invocation);
    if (call % 2 == 0 && wiring.hold(invocation))
        return LI_PENDING;
    li_invocation_release(invocation);
    return wiring_respond(invocation);
}

static inline int32_t wiring_handle_batch(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    return li_batch_each(invocation, wiring_handle, user);
}

/* The whole batch shares the fate of its first record. */
static inline int32_t wiring_handle_consumed(li_invocation *invocation, void *environment, void *user)
{
    const li_batch_record *first = li_batch_get(invocation, 0);

    (void)environment;
    return first ? wiring_handle(invocation, first, user) : LI_FAILED;
}

static inline li_status wiring_replace_consumer(int feed, uint32_t timeout_ms)
{
    li_consume_options options = LI_CONSUME_OPTIONS_INIT;
    li_mapping *mapping;
    li_status status;

    options.timeout_ms = timeout_ms;
    options.flags = LI_CONSUME_CIRCUIT_BREAKER;
    if (wiring.n_calls % 2 == 1) {
        options.batch_size = CONSUMED_MOST;
        options.batch_wait_ms = 2;
        options.batch_handler = wiring_handle_consumed;
    }
    pthread_mutex_lock(&wiring.lock);
    li_mapping_remove(wiring.engine, wiring.consumers[feed], LI_Z, NULL);
    status = li_consume(wiring.engine, NULL, NULL, feed_names[feed], options.batch_handler ? NULL : wiring_handle,
                        &options, &mapping, NULL);
    if (status == LI_OK)
        snprintf(wiring.consumers[feed], LI_ID_TEXT_SIZE, "%s", li_mapping_get_uuid(mapping));
    pthread_mutex_unlock(&wiring.lock);
    return status;
}

static inline li_status wiring_declare(int feed, uint32_t timeout_ms)
{
    li_function_spec function = LI_FUNCTION_SPEC_INIT;

    if (feed < WIRED_QUEUE)
        return wiring_replace_consumer(feed, timeout_ms);
    function.name = li_z(feed_names[feed]);
    function.handler = wiring_handle_batch;
    function.timeout_ms = timeout_ms;
    return li_function_add_with(wiring.engine, &function, NULL);
}

static inline li_status wiring_add_feed(int feed, li_error *err)
{
    li_local_stream_options stream = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_local_queue_options queue = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_mapping_spec mapping = LI_MAPPING_SPEC_INIT;
    const char *name = feed_names[feed];
    li_status status;

    stream.name = queue.name = li_z(name);
    stream.n_shards = 4;
    queue.visibility_timeout_ms = CALM_TIMEOUT_MS;
    mapping.batch_size = 1; /* or a record's handler could not be pending */
    if (feed == CONSUMED_QUEUE || feed == WIRED_QUEUE)
        status = li_local_queue_add_with(wiring.engine, &queue, err);
    else
        status = li_local_stream_new(wiring.engine, &stream, &wiring.streams[feed], err);
    if (status == LI_OK)
        status = wiring_declare(feed, SHORT_TIMEOUT_MS);
    if (status == LI_OK && feed == WIRED_QUEUE)
        return li_function_on_queue(wiring.engine, name, name, &mapping, err);
    if (status == LI_OK && feed == WIRED_STREAM)
        return li_function_on_stream(wiring.engine, name, name, &mapping, err);
    return status;
}

/* Makes the same calls at each start, as a program does. Returns 0 after an error. */
static inline int wiring_begin(li_engine *engine, int (*hold)(li_invocation *invocation))
{
    li_error err = LI_ERROR_INIT;

    wiring.engine = engine;
    wiring.hold = hold;
    wiring.is_calm = 0;
    li_config_set(engine, "local_sources.store", 1, NULL);
    for (int feed = 0; feed < N_FEEDS; feed++) {
        li_status status = wiring_add_feed(feed, &err);

        if (status != LI_OK) {
            printf("cannot declare %s: %s %s\n", feed_names[feed], li_status_name(status), err.text);
            return 0;
        }
    }
    return 1;
}

static inline void wiring_send(int feed)
{
    unsigned number;
    char text[16];
    char key[16];
    li_status status;

    if (wiring.n_waiting >= RECORDS_WAITING_MOST || wiring.n_numbers >= RECORDS_MOST / 2)
        return;
    number = wiring.n_numbers++;
    snprintf(text, sizeof text, "%u", number);
    snprintf(key, sizeof key, "%u", number % 50);
    wiring.n_waiting++;
    wiring.is_waiting[number] = 1;
    if (wiring.streams[feed])
        status = li_local_stream_put(wiring.streams[feed], key, LI_Z, text, LI_Z, NULL);
    else
        status = li_message_send(wiring.engine, feed_names[feed], text, NULL);
    if (status != LI_OK)
        wiring_finish_record(number);
}

/* One operation. The function is one of those that the rest of the storm changes and removes. */
static inline void wiring_step(uint32_t random, const char *function)
{
    int feed = (int)(random % N_FEEDS);

    switch (random / N_FEEDS % 24) {
    case 0:
        wiring_declare(feed, SHORT_TIMEOUT_MS);
        break;
    case 1:
        li_function_on_upload(wiring.engine, function, "uploads", NULL);
        break;
    case 2:
        li_s3_upload(wiring.engine, "uploads", "key", 1, NULL);
        break;
    case 3:
        li_function_on_queue(wiring.engine, function, "work", NULL, NULL);
        break;
    case 4:
        li_engine_check_backends(wiring.engine, NULL);
        break;
    case 5:
        li_function_pause(wiring.engine, feed_names[feed], LI_Z, NULL);
        li_jobs_set_rate_limit(wiring.engine, feed_names[feed], random % 7 ? LI_UNLIMITED : 5, 2, NULL);
        li_function_resume(wiring.engine, feed_names[feed], LI_Z, NULL);
        break;
    default:
        wiring_send(feed);
    }
}

/* Gives the handlers enough time, and waits for all records. Returns 0 if some are lost or stuck. */
static inline int wiring_settle(int (*complete_one)(void), int seconds)
{
    li_error why = LI_ERROR_INIT;
    int feed = 0;

    for (int i = 0; i < N_FEEDS; i++) /* the last resume of the storm may have run out of memory */
        li_function_resume(wiring.engine, feed_names[i], LI_Z, NULL);
    for (int i = 0; i < seconds * 100 && wiring.n_waiting > 0; i++) {
        while (complete_one())
            continue;
        if (feed < N_FEEDS && wiring_declare(feed, CALM_TIMEOUT_MS) == LI_OK)
            feed++;
        poll(NULL, 0, 10);
    }
    printf("%u records so far, of which %d have not succeeded\n", wiring.n_numbers, wiring.n_waiting);
    if (wiring.n_waiting > 0 && li_engine_check_backends(wiring.engine, &why) != LI_OK)
        printf("%s\n", why.text);
    return wiring.n_waiting == 0;
}

#endif

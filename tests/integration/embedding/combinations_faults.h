/* combinations_faults.h - wraps the queue, the store, the retry policy and the destination of combinations.c, so that the command
 * "faults" can make their calls fail, be slow, or take effect and then report LI_E_UNKNOWN. Only the vtables are
 * replaced, so the engine still sees that a queue and a store are one database.
 *
 * The command "mapping-faults" does the same for the store's submit, and for the sources of combinations_source.h. */
#ifndef COMBINATIONS_FAULTS_H
#define COMBINATIONS_FAULTS_H

#include <lambdainvoke/lambdainvoke.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { NO_FAULT, FAULT_FAIL, FAULT_UNKNOWN, FAULT_SLOW, N_FAULTS };
enum { SLOW_US = 30000, EVERY_NTH_CALL = 3 };

typedef struct fault_plan {
    char method[16]; /* "any": every third call of any method */
    int kind;
    int n_left;
    unsigned n_calls;
} fault_plan;

static pthread_mutex_t faults_lock = PTHREAD_MUTEX_INITIALIZER;
static fault_plan job_faults;
/* All processes share this plan, so that it also hits one that starts. A race between them only miscounts. */
static fault_plan *mapping_faults;

static atomic_int n_injected;
static _Thread_local int may_lose_put; /* the driver needs no ID from this thread's put */

static li_queue_ops real_queue, faulty_queue;
static li_store_ops real_store, faulty_store;

/* METHOD|any fail|unknown|slow TIMES */
static li_status set_plan(fault_plan *plan, char **words)
{
    static const char *const names[N_FAULTS] = { "", "fail", "unknown", "slow" };

    pthread_mutex_lock(&faults_lock);
    snprintf(plan->method, sizeof plan->method, "%s", words[0]);
    for (int i = FAULT_FAIL; i < N_FAULTS; i++)
        if (strcmp(words[1], names[i]) == 0)
            plan->kind = i;
    plan->n_left = (int)strtol(words[2], NULL, 10);
    pthread_mutex_unlock(&faults_lock);
    return LI_OK;
}

static li_status set_faults(char **words)
{
    return set_plan(&job_faults, words);
}

static li_status set_mapping_faults(char **words)
{
    return set_plan(mapping_faults, words);
}

static int is_hit_locked(fault_plan *plan, const char *method)
{
    if (plan->n_left <= 0)
        return 0;
    if (strcmp(plan->method, "any") == 0)
        return ++plan->n_calls % EVERY_NTH_CALL == 0;
    return strcmp(plan->method, method) == 0;
}

/* Returns the status that this call is to report, or LI_OK. A slow call has waited by then. */
static li_status follow_plan(fault_plan *plan, const char *method)
{
    int kind = NO_FAULT;

    pthread_mutex_lock(&faults_lock);
    if (is_hit_locked(plan, method)) {
        plan->n_left--;
        kind = plan->kind;
    }
    pthread_mutex_unlock(&faults_lock);
    if (kind == FAULT_SLOW)
        usleep(SLOW_US);
    if (kind == NO_FAULT || kind == FAULT_SLOW)
        return LI_OK;
    n_injected++;
    return kind == FAULT_FAIL ? LI_E_IO : LI_E_UNKNOWN;
}

static li_status inject(const char *method)
{
    return follow_plan(&job_faults, method);
}

static li_status inject_mapping(const char *method)
{
    return follow_plan(mapping_faults, method);
}

/* The result of a call that has reached the real backend. */
static li_status result_of(li_status injected, li_status real)
{
    return real == LI_OK ? injected : real;
}

/* ---- the queue */

typedef struct lost_response {
    li_queue_done done;
    void *user;
} lost_response;

static void lose_response(void *user, li_status status)
{
    lost_response lost = *(lost_response *)user;

    free(user);
    lost.done(lost.user, result_of(LI_E_UNKNOWN, status));
}

static lost_response *lost_response_new(li_queue_done done, void *user)
{
    lost_response *lost = malloc(sizeof *lost);

    if (!lost)
        abort();
    *lost = (lost_response){ done, user };
    return lost;
}

static li_status faulty_lane(void *self, const char *name, size_t len, uint32_t *lane, li_error *err)
{
    li_status injected = inject("lane");

    return injected == LI_E_IO ? injected : result_of(injected, real_queue.lane(self, name, len, lane, err));
}

static li_status faulty_put(void *self, const li_queue_event *events, size_t n, li_queue_done done, void *user,
                            li_error *err)
{
    li_status status = inject("put");
    lost_response *lost;

    if (status == LI_OK)
        return real_queue.put(self, events, n, done, user, err);
    if (status == LI_E_IO || !may_lose_put)
        return LI_E_IO;
    may_lose_put = 0;
    lost = lost_response_new(done, user);
    status = real_queue.put(self, events, n, lose_response, lost, err);
    if (status != LI_OK)
        free(lost);
    return status;
}

/* queue.h asks a failed take to leave no lease, so an unknown result is a failure here. */
static li_status faulty_take(void *self, uint32_t lane, uint64_t now_ms, uint64_t until_ms, size_t max,
                             li_lease *leases, size_t *n)
{
    li_status injected = inject("take");

    return injected != LI_OK ? injected : real_queue.take(self, lane, now_ms, until_ms, max, leases, n);
}

static li_status faulty_take_id(void *self, uint32_t lane, const li_id *id, uint64_t until_ms, li_lease *lease)
{
    li_status injected = inject("take_id");

    return injected != LI_OK ? injected : real_queue.take_id(self, lane, id, until_ms, lease);
}

static li_status faulty_ack(void *self, const uint64_t *tokens, size_t n)
{
    li_status injected = inject("ack");

    return injected == LI_E_IO ? injected : result_of(injected, real_queue.ack(self, tokens, n));
}

static li_status faulty_delay(void *self, uint64_t token, const li_event_header *header)
{
    li_status injected = inject("delay");

    return injected == LI_E_IO ? injected : result_of(injected, real_queue.delay(self, token, header));
}

static li_status faulty_extend(void *self, uint64_t token, uint64_t until_ms)
{
    li_status injected = inject("extend");

    return injected == LI_E_IO ? injected : result_of(injected, real_queue.extend(self, token, until_ms));
}

static li_status faulty_resolve(void *self, uint64_t token, int32_t outcome, const char *record, size_t record_len,
                                li_queue_done done, void *user)
{
    return inject("resolve") != LI_OK ? LI_E_IO
                                      : real_queue.resolve(self, token, outcome, record, record_len, done, user);
}

/* ---- the store, the retry policy and the destination */

static li_status faulty_get(void *self, li_slice table, li_slice key,
                            void (*value)(void *user, const char *data, size_t len), void *user)
{
    return inject("get") != LI_OK ? LI_E_IO : real_store.get(self, table, key, value, user);
}

static li_status faulty_write(void *self, const li_store_change *changes, size_t n, li_error *err)
{
    li_status injected = inject("write");

    return injected == LI_E_IO ? injected : result_of(injected, real_store.write(self, changes, n, err));
}

/* A failure is returned and reported through done in turn. */
static li_status faulty_submit(void *self, const li_store_change *changes, size_t n, li_store_done done, void *user)
{
    static atomic_uint n_failures;
    li_status status = inject_mapping("submit");
    lost_response *lost;

    if (status == LI_OK)
        return real_store.submit(self, changes, n, done, user);
    if (status == LI_E_IO && n_failures++ % 2 == 0)
        return status;
    if (status == LI_E_IO) {
        done(user, status);
        return LI_OK;
    }
    lost = lost_response_new(done, user);
    status = real_store.submit(self, changes, n, lose_response, lost);
    if (status != LI_OK)
        free(lost);
    return status;
}

static li_status faulty_each(void *self, li_slice table, int32_t (*each)(void *user, li_slice key, li_slice value),
                             void *user)
{
    return inject("each") != LI_OK ? LI_E_IO : real_store.each(self, table, each, user);
}

static li_status faulty_changes(void *self, li_store_apply apply, void *user, li_error *err)
{
    return inject("changes") != LI_OK ? LI_E_IO : real_store.changes(self, apply, user, err);
}

static li_status faulty_lock(void *self, li_error *err)
{
    return inject("lock") != LI_OK ? LI_E_IO : real_store.lock(self, err);
}

static li_status faulty_next(void *self, const li_retry_limits *limits, int32_t fault, uint32_t failures,
                             uint64_t age_ms, uint64_t random, int32_t *verdict, uint64_t *wait_ms)
{
    (void)self;
    (void)random;
    return inject("next") != LI_OK ? LI_E_IO : li_retry_next(limits, fault, failures, age_ms, verdict, wait_ms);
}

static void take_record(const li_record *record);

static li_status faulty_deliver(void *self, const li_record *record, li_destination_done done, void *user,
                                li_error *err)
{
    li_status injected = inject("deliver");

    (void)self;
    (void)err;
    if (injected == LI_E_IO)
        return injected;
    take_record(record);
    done(user, injected);
    return LI_OK;
}

static const li_destination_ops faulty_destination = {
    sizeof faulty_destination, 1, 0, "faulty", faulty_deliver, NULL
};

/* ---- the optional methods for the operations on jobs */

/* A failure is returned and reported through done in turn. queue.h asks it to leave the lease. */
static li_status faulty_replace(void *self, uint64_t token, const li_queue_event *event, li_queue_done done, void *user,
                                li_error *err)
{
    static atomic_uint n_failures;

    if (inject("replace") == LI_OK)
        return real_queue.replace(self, token, event, done, user, err);
    if (n_failures++ % 2 == 0)
        return LI_E_IO;
    done(user, LI_E_IO);
    return LI_OK;
}

static li_status faulty_count(void *self, uint32_t lane, uint64_t now_ms, li_queue_counts *counts)
{
    return inject("count") != LI_OK ? LI_E_IO : real_queue.count(self, lane, now_ms, counts);
}

/* It fails after it has visited its events. */
static li_status faulty_list(void *self, uint32_t lane, int32_t state, uint64_t now_ms, li_queue_cursor *cursor,
                             size_t max, li_queue_visitor each, void *user)
{
    li_status injected = inject("list");

    return result_of(injected, real_queue.list(self, lane, state, now_ms, cursor, max, each, user));
}

static li_status faulty_get_event(void *self, uint32_t lane, const li_id *id, li_queue_visitor each, void *user)
{
    return inject("get_event") != LI_OK ? LI_E_IO : real_queue.get(self, lane, id, each, user);
}

static li_status faulty_count_failed(void *self, void (*each)(void *user, li_slice function, uint64_t n), void *user)
{
    return inject("count_failed") != LI_OK ? LI_E_IO : real_store.count_failed(self, each, user);
}

static li_status faulty_list_failed(void *self, li_slice function, uint64_t before_ms, li_slice before_key, size_t max,
                                    int32_t (*each)(void *user, li_slice key, li_slice value), void *user)
{
    if (inject("list_failed") != LI_OK)
        return LI_E_IO;
    return real_store.list_failed(self, function, before_ms, before_key, max, each, user);
}

/* note_error has no result, so it is not wrapped. */
static void wrap_operations(void)
{
    if (real_queue.replace)
        faulty_queue.replace = faulty_replace;
    if (real_queue.count) {
        faulty_queue.count = faulty_count;
        faulty_queue.list = faulty_list;
        faulty_queue.get = faulty_get_event;
    }
    if (real_store.count_failed) {
        faulty_store.count_failed = faulty_count_failed;
        faulty_store.list_failed = faulty_list_failed;
    }
}

/* The options must have a queue and a store. */
static void wrap_backends(li_engine_options *options)
{
    static const li_retry_policy_ops faulty_policy = { sizeof faulty_policy, 1, 0, "faulty", faulty_next, NULL };

    real_queue = *options->queue.ops;
    faulty_queue = real_queue;
    faulty_queue.lane = faulty_lane;
    faulty_queue.put = faulty_put;
    faulty_queue.take = faulty_take;
    faulty_queue.take_id = faulty_take_id;
    faulty_queue.ack = faulty_ack;
    faulty_queue.delay = faulty_delay;
    if (real_queue.extend)
        faulty_queue.extend = faulty_extend;
    if (real_queue.resolve)
        faulty_queue.resolve = faulty_resolve;
    options->queue.ops = &faulty_queue;
    real_store = *options->store.ops;
    faulty_store = real_store;
    faulty_store.get = faulty_get;
    faulty_store.write = faulty_write;
    faulty_store.each = faulty_each;
    if (real_store.submit)
        faulty_store.submit = faulty_submit;
    if (real_store.changes) {
        faulty_store.changes = faulty_changes;
        faulty_store.lock = faulty_lock;
    }
    wrap_operations();
    options->store.ops = &faulty_store;
    options->retry.ops = &faulty_policy;
}

#endif

/* failing.h - a queue, a store, a retry policy, a destination and a source whose methods fail on demand, for
 * test_outages.c. The queue and the store are the library's own in memory, with some of their methods replaced. */
#ifndef TESTS_SUPPORT_FAILING_H
#define TESTS_SUPPORT_FAILING_H

#include <pthread.h>
#include <stdatomic.h>

#include "support/fixture.h"

enum { ALWAYS = -1 };

static struct {
    pthread_mutex_t lock;
    const char *prefix; /* of the names of the methods that fail, such as "queue." or "queue.ack" */
    int times;
    li_status status; /* with LI_E_UNKNOWN, ack and delay take effect first */
    int n_failures;
} outage = { .lock = PTHREAD_MUTEX_INITIALIZER };

static inline void fail_calls(const char *prefix, int times, li_status status)
{
    pthread_mutex_lock(&outage.lock);
    outage.prefix = prefix;
    outage.times = times;
    outage.status = status;
    pthread_mutex_unlock(&outage.lock);
}

static inline void recover(void)
{
    fail_calls("", 0, LI_OK);
}

static inline int count_failures(void)
{
    int n;

    pthread_mutex_lock(&outage.lock);
    n = outage.n_failures;
    pthread_mutex_unlock(&outage.lock);
    return n;
}

/* A prefix that does not end in a dot names one method. */
static inline int is_named(const char *method, const char *prefix)
{
    size_t len = strlen(prefix);

    return strncmp(method, prefix, len) == 0 && (method[len] == '\0' || method[len - 1] == '.');
}

/* The next call of this method hangs. It runs meanwhile, or else keeps its done for the test to call. */
static struct {
    const char *_Atomic method; /* workers read it in each of their calls */
    void (*meanwhile)(void);
    void (*done)(void *user, li_status status);
    void *user;
} hang;

static inline int hangs(const char *method)
{
    const char *wanted = hang.method;

    if (!wanted || strcmp(wanted, method) != 0)
        return 0;
    return atomic_compare_exchange_strong(&hang.method, &wanted, NULL);
}

static inline void keep_done(void *user, li_status status)
{
    ck_assert_int_eq(status, LI_OK);
    hang.user = user;
}

/* Returns the function that the method is to call in place of done. */
static inline li_queue_done may_hang(const char *method, li_queue_done done)
{
    if (!hangs(method))
        return done;
    hang.done = done;
    return keep_done;
}

static inline li_status failure(const char *method)
{
    li_status status = LI_OK;

    if (hangs(method))
        hang.meanwhile();
    pthread_mutex_lock(&outage.lock);
    if (outage.times != 0 && is_named(method, outage.prefix)) {
        status = outage.status;
        outage.n_failures++;
        if (outage.times > 0)
            outage.times--;
    }
    pthread_mutex_unlock(&outage.lock);
    return status;
}

/* Returns from the calling method if it is to fail. */
#define MAY_FAIL(method)                      \
    do {                                      \
        li_status failed_ = failure(method);  \
        if (failed_ != LI_OK)                 \
            return failed_;                   \
    } while (0)

/* ---- the queue */

static li_queue_ops real_queue, failing_queue;
static void *queue_self;
static const li_queue_host *queue_host;

static inline li_status queue_open(void *self, const li_queue_host *host, li_error *err)
{
    MAY_FAIL("queue.open");
    queue_self = self;
    queue_host = host;
    return real_queue.open(self, host, err);
}

static inline li_status queue_lane(void *self, const char *name, size_t len, uint32_t *lane, li_error *err)
{
    MAY_FAIL("queue.lane");
    return real_queue.lane(self, name, len, lane, err);
}

static inline li_status queue_put(void *self, const li_queue_event *events, size_t n, li_queue_done done, void *user,
                                  li_error *err)
{
    li_status late = failure("queue.put.done");

    if (late != LI_OK) {
        done(user, late);
        return LI_OK;
    }
    MAY_FAIL("queue.put");
    return real_queue.put(self, events, n, may_hang("queue.put.async", done), user, err);
}

static inline li_status queue_take(void *self, uint32_t lane, uint64_t now_ms, uint64_t until_ms, size_t max,
                                   li_lease *leases, size_t *n)
{
    MAY_FAIL("queue.take");
    return real_queue.take(self, lane, now_ms, until_ms, max, leases, n);
}

static inline li_status queue_take_id(void *self, uint32_t lane, const li_id *id, uint64_t until_ms, li_lease *lease)
{
    MAY_FAIL("queue.take_id");
    return real_queue.take_id(self, lane, id, until_ms, lease);
}

static inline li_status queue_ack(void *self, const uint64_t *tokens, size_t n)
{
    li_status status = failure("queue.ack");

    if (status == LI_E_UNKNOWN)
        real_queue.ack(self, tokens, n);
    return status == LI_OK ? real_queue.ack(self, tokens, n) : status;
}

static inline li_status queue_delay(void *self, uint64_t token, const li_event_header *header)
{
    li_status status = failure("queue.delay");

    if (status == LI_E_UNKNOWN)
        real_queue.delay(self, token, header);
    return status == LI_OK ? real_queue.delay(self, token, header) : status;
}

/* No test here restarts, so the outcome need not be stored. */
static inline li_status queue_resolve(void *self, uint64_t token, int32_t outcome, const char *record, size_t len,
                                      li_queue_done done, void *user)
{
    (void)self;
    (void)token;
    (void)outcome;
    (void)record;
    (void)len;
    MAY_FAIL("queue.resolve");
    done = may_hang("queue.resolve.async", done);
    done(user, failure("queue.resolve.done"));
    return LI_OK;
}

static inline li_status queue_extend(void *self, uint64_t token, uint64_t until_ms)
{
    MAY_FAIL("queue.extend");
    return real_queue.extend(self, token, until_ms);
}

static inline li_queue failing_queue_new(void)
{
    li_queue queue;

    ck_assert_int_eq(li_queue_memory_new(NULL, &queue), LI_OK);
    real_queue = *queue.ops;
    failing_queue = real_queue;
    failing_queue.open = queue_open;
    failing_queue.lane = queue_lane;
    failing_queue.put = queue_put;
    failing_queue.take = queue_take;
    failing_queue.take_id = queue_take_id;
    failing_queue.ack = queue_ack;
    failing_queue.delay = queue_delay;
    failing_queue.resolve = queue_resolve;
    failing_queue.extend = queue_extend;
    queue.ops = &failing_queue;
    return queue;
}

/* ---- the store. It is shared, but no other engine changes it. */

static li_store_ops real_store, failing_store;

static inline li_status store_get(void *self, li_slice table, li_slice key,
                                  void (*value)(void *user, const char *data, size_t len), void *user)
{
    MAY_FAIL("store.get");
    return real_store.get(self, table, key, value, user);
}

static inline li_status store_write(void *self, const li_store_change *changes, size_t n, li_error *err)
{
    MAY_FAIL("store.write");
    return real_store.write(self, changes, n, err);
}

static inline li_status store_each(void *self, li_slice table,
                                   int32_t (*each)(void *user, li_slice key, li_slice value), void *user)
{
    MAY_FAIL("store.each");
    return real_store.each(self, table, each, user);
}

static inline li_status store_submit(void *self, const li_store_change *changes, size_t n, li_store_done done,
                                     void *user)
{
    li_status status = failure("store.submit.done");

    MAY_FAIL("store.submit");
    done = may_hang("store.submit.async", done);
    done(user, status == LI_OK ? real_store.write(self, changes, n, NULL) : status);
    return LI_OK;
}

static inline li_status store_changes(void *self, li_store_apply apply, void *user, li_error *err)
{
    (void)self;
    (void)err;
    MAY_FAIL("store.changes");
    return apply(user, NULL, 0);
}

static inline li_status store_lock(void *self, li_error *err)
{
    (void)self;
    (void)err;
    return failure("store.lock");
}

static inline void do_nothing(void *self)
{
    (void)self;
}

static inline li_store failing_store_new(void)
{
    li_store store;

    ck_assert_int_eq(li_store_memory_new(NULL, &store), LI_OK);
    real_store = *store.ops;
    failing_store = real_store;
    failing_store.get = store_get;
    failing_store.write = store_write;
    failing_store.each = store_each;
    failing_store.submit = store_submit;
    failing_store.changes = store_changes;
    failing_store.lock = store_lock;
    failing_store.unlock = do_nothing;
    store.ops = &failing_store;
    return store;
}

/* ---- the retry policy and the destination */

static inline li_status policy_next(void *self, const li_retry_limits *limits, int32_t fault, uint32_t failures,
                                    uint64_t age_ms, uint64_t random, int32_t *verdict, uint64_t *wait_ms)
{
    (void)self;
    (void)random;
    MAY_FAIL("policy.next");
    return li_retry_next(limits, fault, failures, age_ms, verdict, wait_ms);
}

static const li_retry_policy_ops failing_policy = { sizeof failing_policy, 1, 0, "failing", policy_next, NULL };

static atomic_int n_records;

static inline li_status destination_put(void *self, const li_record *record, li_destination_done done, void *user,
                                        li_error *err)
{
    li_status status = failure("destination.put.done");

    (void)self;
    (void)record;
    (void)err;
    MAY_FAIL("destination.put");
    if (status == LI_OK)
        n_records++;
    done = may_hang("destination.put.async", done);
    done(user, status);
    return LI_OK;
}

static const li_destination_ops failing_destination = {
    sizeof failing_destination, 1, 0, "failing", destination_put, NULL
};

/* ---- a source with one record, as a queue without a visibility timeout or as a stream */

static struct {
    const li_source_host *host;
    int is_out;    /* the record was fetched, and has not been returned */
    int is_done;   /* it was deleted or committed */
    int n_fetches; /* that have not been released */
} source;

/* The next fetch returns the record again. */
static inline void offer_record(void)
{
    source.is_out = 0;
    source.host->post_event(source.host->host, LI_SOURCE_READY, NULL, 0);
}

static inline li_status source_open(void *self, const li_source_host *host, li_error *err)
{
    (void)self;
    (void)err;
    source.host = host;
    return LI_OK;
}

static inline li_status source_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    (void)self;
    MAY_FAIL("source.lanes");
    if (max > 0)
        lanes[0] = (li_source_lane){ .size = sizeof lanes[0], .id = { "one", 3 } };
    *n = 1;
    return LI_OK;
}

static inline li_status source_start(void *self, const li_source_lane *lane, const li_source_position *from)
{
    (void)self;
    (void)lane;
    MAY_FAIL("source.start");
    if (from->kind == LI_POSITION_TRIM_HORIZON)
        source.is_out = 0;
    return LI_OK;
}

static inline li_status source_fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    (void)self;
    (void)lane;
    (void)wait_ms;
    MAY_FAIL("source.fetch");
    source.n_fetches++;
    if (source.is_out || fetch->max == 0)
        return LI_OK;
    source.is_out = 1;
    fetch->items[0] = (li_item){ .sequence = { "1", 1 },
                                 .identifier = { "1", 1 },
                                 .arrival_ms = source.host->now_ms(source.host->host),
                                 .lease_until_ms = UINT64_MAX,
                                 .data = "{}",
                                 .data_len = 2 };
    fetch->n = 1;
    return LI_OK;
}

static inline size_t source_encoded_size(void *self, const li_item *item)
{
    (void)self;
    return item->data_len;
}

static inline li_status source_encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    (void)self;
    (void)items;
    if (n > 0)
        MAY_FAIL("source.encode");
    return out->write(out->self, "{}", 2);
}

static inline li_status source_settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n,
                                      int32_t how, uint64_t delay_ms)
{
    (void)self;
    (void)delay_ms;
    ck_assert_uint_eq(n, 1);
    ck_assert_int_gt(source.n_fetches, 0);
    check_text(lane->id.ptr, lane->id.len, "one");
    check_text(items[0]->data, items[0]->data_len, "{}");
    MAY_FAIL("source.settle");
    if (how == LI_SETTLE_RETRY)
        offer_record();
    else
        source.is_done = 1;
    return LI_OK;
}

static inline li_status source_change(void *self, const li_source_change *c)
{
    MAY_FAIL("source.change");
    c->done(c->user, source_settle(self, c->lane, c->items, c->n, c->kind, c->delay_ms), c->n);
    return LI_OK;
}

static inline li_status source_commit(void *self, const li_source_lane *lane, const char *position, size_t len)
{
    (void)self;
    (void)lane;
    MAY_FAIL("source.commit");
    check_text(position, len, "1");
    source.is_done = 1;
    return LI_OK;
}

static inline li_status source_describe(void *self, const li_source_lane *lane, const li_item *const *items, size_t n,
                                        const li_writer *out)
{
    (void)self;
    (void)lane;
    (void)items;
    (void)n;
    MAY_FAIL("source.describe");
    return out->write(out->self, "\"n\":1", 5);
}

static inline void source_release(void *self, li_fetch *fetch)
{
    (void)self;
    (void)fetch;
    source.n_fetches--;
}

static inline void source_close(void *self)
{
    (void)self;
    ck_assert_int_eq(source.n_fetches, 0);
}

static const li_source_ops failing_source = { .size = sizeof failing_source,
                                              .version = 1,
                                              .name = "failing",
                                              .open = source_open,
                                              .lanes = source_lanes,
                                              .start = source_start,
                                              .fetch = source_fetch,
                                              .encoded_size = source_encoded_size,
                                              .encode = source_encode,
                                              .settle = source_settle,
                                              .commit = source_commit,
                                              .release = source_release,
                                              .close = source_close,
                                              .describe = source_describe };

#endif

/* test_sources_threads.c - a stream and a FIFO queue on workers, while others put records, split shards, and disable
 * the mappings. */
#define TIMEOUT_MS 30000
#include <lambdainvoke/sources.h>

#include "mapping/local/stream.h"
#include "support/fixture.h"
#include "support/wait.h"

#include <dirent.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>

enum { KEYS = 8, A_KEY = 150 };

static struct {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    int next[2][KEYS]; /* what comes next of each key: of the stream, of the queue */
    int n_seen, n_again;
} all = { PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, { { 0 } }, 0, 0 };

static li_local_stream *stream;
static li_local_queue *queue;
static char uuid[2][40];

/* A number of a key: it follows the last one, or was seen before (delivery is at least once). */
static void see_number(int source, int key, int number)
{
    ck_assert_int_lt(key, KEYS);
    ck_assert_msg(number <= all.next[source][key], "%d: %d of key %d comes, and %d is next", source, number, key,
                  all.next[source][key]);
    if (number == all.next[source][key]) {
        all.next[source][key]++;
        all.n_seen++;
    } else {
        all.n_again++;
    }
}

/* Bodies and keys are "KEY-NUMBER". */
static int32_t count(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);
    int source = user != NULL, key, number;
    char *event = malloc(len + 1), *p;

    (void)environment;
    memcpy(event, payload, len);
    event[len] = '\0';
    pthread_mutex_lock(&all.lock);
    for (p = event; (p = strstr(p, source ? "\"body\":\"" : "\"partitionKey\":\"")) != NULL; p++) {
        if (source) {
            ck_assert_int_eq(sscanf(p, "\"body\":\"%d-%d\"", &key, &number), 2);
        } else {
            static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
            const char *d = strstr(p, "\"data\":\"") + 8;

            key = atoi(p + 16); /* the data are two bytes: the number */
            number = (int)((strchr(digits, d[0]) - digits) << 10 | (strchr(digits, d[1]) - digits) << 4 |
                           (strchr(digits, d[2]) - digits) >> 2);
        }
        see_number(source, key, number);
    }
    pthread_cond_broadcast(&all.changed);
    pthread_mutex_unlock(&all.lock);
    free(event);
    return LI_DONE;
}

/* Half of the keys are this thread's. */
static void *put(void *user)
{
    int first = *(const int *)user, key, n;
    char text[32], data[2];

    for (n = 0; n < A_KEY; n++)
        for (key = first; key < KEYS; key += 2) {
            snprintf(text, sizeof text, "%d", key);
            data[0] = (char)(n >> 8);
            data[1] = (char)n;
            ck_assert_int_eq(li_local_stream_put(stream, text, LI_Z, data, 2, NULL), LI_OK);
            snprintf(text, sizeof text, "%d-%d", key, n);
            ck_assert_int_eq(send_to_group(queue, text, 1, NULL, 0, text, LI_Z), LI_OK);
        }
    return NULL;
}

static void *disturb(void *user)
{
    li_engine *engine = user;
    uint32_t i;

    for (i = 0; i < 20; i++) {
        li_local_stream_split(stream, i);
        li_mapping_set_enabled(engine, uuid[i % 2], LI_Z, 0, NULL);
        li_mapping_set_enabled(engine, uuid[i % 2], LI_Z, 1, NULL);
    }
    return NULL;
}

static void map(li_engine *engine, int i, const char *arn, const char *function)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_mapping *mapping = NULL;
    li_error err = LI_ERROR_INIT;

    spec.source_arn = li_z(arn);
    spec.function = li_z(function);
    spec.position = i == 0 ? LI_POSITION_TRIM_HORIZON : 0;
    spec.parallel = i == 0 ? 4 : 0;
    ck_assert_msg(li_mapping_create(engine, &spec, &mapping, &err) == LI_OK, "%s", err.text);
    snprintf(uuid[i], sizeof uuid[i], "%s", li_mapping_get_uuid(mapping));
}

START_TEST(test_esm_108_order_holds_by_key_whatever_others_do_meanwhile)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_local_queue_options fifo = fifo_options();
    static int firsts[2] = { 0, 1 };
    pthread_t threads[3];
    li_engine *engine = NULL;
    int i;

    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    options.name = li_z("s");
    fifo.name = li_z("q.fifo");
    ck_assert_int_eq(li_local_stream_new(engine, &options, &stream, NULL), LI_OK);
    ck_assert_int_eq(li_local_queue_new(engine, &fifo, &queue, NULL), LI_OK);
    add_function(engine, "stream", count, NULL);
    add_function(engine, "queue", count, &all);
    map(engine, 0, li_local_stream_get_arn(stream), "stream");
    map(engine, 1, QUEUE "q.fifo", "queue");
    ck_assert_int_eq(li_engine_start(engine, 4, NULL), LI_OK);
    for (i = 0; i < 2; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, put, &firsts[i]), 0);
    ck_assert_int_eq(pthread_create(&threads[2], NULL, disturb, engine), 0);
    for (i = 0; i < 3; i++)
        pthread_join(threads[i], NULL);
    pthread_mutex_lock(&all.lock);
    while (all.n_seen < 2 * KEYS * A_KEY)
        pthread_cond_wait(&all.changed, &all.lock);
    pthread_mutex_unlock(&all.lock);
    ck_assert_int_eq(li_engine_stop(engine, 10000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
}
END_TEST

/* ---- a source whose methods count who is inside */

static li_source_ops inner, counting;
static atomic_int n_inside, most_inside;

static void enter(void)
{
    int n = atomic_fetch_add(&n_inside, 1) + 1, most = atomic_load(&most_inside);

    while (n > most && !atomic_compare_exchange_weak(&most_inside, &most, n))
        ;
}

static li_status leave(li_status status)
{
    atomic_fetch_sub(&n_inside, 1);
    return status;
}

static li_status count_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    enter();
    return leave(inner.lanes(self, lanes, max, n));
}

static li_status count_start(void *self, const li_source_lane *lane, const li_source_position *from)
{
    enter();
    return leave(inner.start(self, lane, from));
}

static li_status count_fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    enter();
    return leave(inner.fetch(self, lane, wait_ms, fetch));
}

static li_status count_encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    enter();
    return leave(inner.encode(self, items, n, out));
}

static void count_release(void *self, li_fetch *fetch)
{
    enter();
    inner.release(self, fetch);
    leave(LI_OK);
}

static int threads_of_process(void)
{
    DIR *tasks = opendir("/proc/self/task");
    int n = 0;

    while (readdir(tasks))
        n++;
    closedir(tasks);
    return n;
}

/* The kernel lists a joined thread a little longer. The test's timeout ends the wait. */
static void wait_for_thread_count(int n)
{
    WAIT_WHILE(threads_of_process() != n)
        sched_yield();
}

/* Its functions have other names: one for each of the mappings. */
static void add_idle_mappings(li_engine *engine, int n)
{
    char name[16];

    while (n-- > 0) {
        snprintf(name, sizeof name, "f%d", n);
        add_function(engine, name, count, NULL);
        map(engine, 0, li_local_stream_get_arn(stream), name);
    }
}

START_TEST(test_esm_359_one_thread_at_a_time_calls_a_source_and_idle_mappings_have_none)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_local_queue_options fifo = fifo_options();
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    static int firsts[2] = { 0, 1 };
    li_mapping *mapping = NULL;
    li_engine *engine = NULL;
    pthread_t threads[2];
    int i, n_threads;

    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    options.name = li_z("s");
    options.n_shards = 8;
    fifo.name = li_z("q.fifo");
    ck_assert_int_eq(li_local_stream_new(engine, &options, &stream, NULL), LI_OK);
    ck_assert_int_eq(li_local_queue_new(engine, &fifo, &queue, NULL), LI_OK);
    add_function(engine, "stream", count, NULL);
    ck_assert_int_eq(lii_stream_source_new(stream, "", &spec.source), LI_OK);
    inner = counting = *spec.source.ops;
    counting.lanes = count_lanes;
    counting.start = count_start;
    counting.fetch = count_fetch;
    counting.encode = count_encode;
    counting.release = count_release;
    spec.source.ops = &counting;
    spec.source_arn = li_z("counted");
    spec.function = li_z("stream");
    spec.position = LI_POSITION_TRIM_HORIZON;
    spec.parallel = 4;
    spec.batch_size = 3;
    ck_assert_int_eq(li_engine_start(engine, 4, NULL), LI_OK);
    ck_assert_int_eq(li_mapping_create(engine, &spec, &mapping, NULL), LI_OK);
    n_threads = threads_of_process();
    for (i = 0; i < 2; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, put, &firsts[i]), 0);
    for (i = 0; i < 2; i++)
        pthread_join(threads[i], NULL);
    pthread_mutex_lock(&all.lock);
    while (all.n_seen < KEYS * A_KEY)
        pthread_cond_wait(&all.changed, &all.lock);
    pthread_mutex_unlock(&all.lock);
    ck_assert_int_eq(atomic_load(&most_inside), 1);
    wait_for_thread_count(n_threads);
    add_idle_mappings(engine, 100);
    ck_assert_int_eq(threads_of_process(), n_threads);
    ck_assert_int_eq(li_engine_stop(engine, 10000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
}
END_TEST

Suite *suite_sources_threads(void);
Suite *suite_sources_threads(void)
{
    Suite *s = suite_create("sources_threads");
    TCase *t = tcase_create("threads");

    tcase_set_timeout(t, 120);
    tcase_add_test(t, test_esm_108_order_holds_by_key_whatever_others_do_meanwhile);
    tcase_add_test(t, test_esm_359_one_thread_at_a_time_calls_a_source_and_idle_mappings_have_none);
    suite_add_tcase(s, t);
    return s;
}

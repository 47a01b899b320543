/* test_kafka_progress.c - what a Kafka consumer repeats after a restart while one record keeps failing. The broker is
 * librdkafka's mock cluster, whose rejoins are slow. So each run has a new cluster, which gets the last one's commit. */
#define WAIT_SECONDS 60

#include <lambdainvoke/jobs.h>
#include <lambdainvoke/kafka.h>
#include <poll.h>
#include <stdatomic.h>

#include "support/fixture.h"
#include "support/kafka_help.h"
#include "support/wait.h"

#ifdef __SANITIZE_THREAD__ /* the tests are left out */
#pragma GCC diagnostic ignored "-Wunused-variable"
#pragma GCC diagnostic ignored "-Wunused-function"
#endif

enum { RECORDS = 2000, KEYS = 50, BAD = 7, BLOCKED = RECORDS / KEYS, API_OFFSET_COMMIT = 8 };
enum { VALUE_MOST = 1000, MANY_KEYS = 1000, MANY_RECORDS = 10000, READ_BACK_MS = 3000 };
enum { SAME, RESET, COPIED, RECREATED, TRUNCATED, REFUSED, N_CHANGES };

static cluster there;
static li_engine *engine;
static atomic_int n_done, is_failing, last_attempt;

static int32_t handle(li_invocation *invocation, const li_batch_record *record, void *user)
{
    int offset = atoi(record->position.ptr);

    (void)user;
    if (offset != atoi(record->value.ptr))
        abort();
    if (offset == BAD)
        last_attempt = (int)record->attempt;
    if (offset == BAD && is_failing) {
        li_invocation_retry_after(invocation, record->attempt < 3 ? 1 : 3600000);
        return LI_FAILED;
    }
    n_done++;
    return LI_DONE;
}

static void fill_topic(int n, char filler, int n_keys, size_t size)
{
    char key[16], value[VALUE_MOST];

    cluster_new(&there, "orders", 1);
    for (int i = 0; i < n; i++) {
        memset(value, filler, sizeof value);
        snprintf(value, sizeof value, "%d", i);
        snprintf(key, sizeof key, "k%d", i % n_keys);
        rd_kafka_producev(there.producer, RD_KAFKA_V_TOPIC("orders"), RD_KAFKA_V_KEY(key, strlen(key)),
                          RD_KAFKA_V_VALUE(value, size), RD_KAFKA_V_TIMESTAMP(1767225600000),
                          RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY), RD_KAFKA_V_END);
    }
    ck_assert_int_eq(rd_kafka_flush(there.producer, 30000), RD_KAFKA_RESP_ERR_NO_ERROR);
}

static void create_topic(int n, char filler)
{
    fill_topic(n, filler, KEYS, VALUE_MOST);
}

static void start_with(const li_consume_options *options, li_record_handler handler)
{
    char where[300];

    snprintf(where, sizeof where, "kafka://%s", there.servers);
    n_done = 0;
    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_start(engine, 4, NULL), LI_OK);
    ck_assert_int_eq(li_consume(engine, li_part_kafka(), where, "orders", handler, options, NULL, NULL), LI_OK);
}

/* The budget holds a tenth of the topic. */
static void start(const char *group)
{
    li_consume_options options = { .size = sizeof options, .group = group, .memory_bytes = 400000 };

    start_with(&options, handle);
}

static void stop(void)
{
    ck_assert_int_eq(li_engine_stop(engine, 30000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
}

static rd_kafka_topic_partition_list_t *stop_and_take_commit(void)
{
    rd_kafka_topic_partition_list_t *commit = rd_kafka_topic_partition_list_new(1);
    rd_kafka_t *tool;

    stop();
    tool = consumer_new(there.servers, "group");
    rd_kafka_topic_partition_list_add(commit, "orders", 0);
    ck_assert_int_eq(rd_kafka_committed(tool, commit, 30000), RD_KAFKA_RESP_ERR_NO_ERROR);
    rd_kafka_destroy(tool);
    cluster_free(&there);
    return commit;
}

static void resume_until(rd_kafka_topic_partition_list_t *commit, const char *group, int n)
{
    rd_kafka_t *tool = consumer_new(there.servers, group);

    ck_assert_int_eq(rd_kafka_commit(tool, commit, 0), RD_KAFKA_RESP_ERR_NO_ERROR);
    rd_kafka_topic_partition_list_destroy(commit);
    rd_kafka_destroy(tool);
    is_failing = 0;
    start(group);
    WAIT_WHILE(committed_of(there.servers, group, "orders", 0) != n)
        poll(NULL, 0, 200);
    stop();
}

static rd_kafka_topic_partition_list_t *run_with_a_failure(int change)
{
    create_topic(RECORDS, 'a');
    if (change == REFUSED)
        rd_kafka_mock_push_request_errors(there.mock, API_OFFSET_COMMIT, 1,
                                          RD_KAFKA_RESP_ERR_OFFSET_METADATA_TOO_LARGE);
    is_failing = 1;
    start("group");
    WAIT_UNTIL(n_done == RECORDS - BLOCKED && last_attempt == 3);
    return stop_and_take_commit();
}

START_TEST(test_a_restart_repeats_nothing_unless_there_is_a_doubt)
{
    rd_kafka_topic_partition_list_t *commit = run_with_a_failure(_i);
    const char *group = _i == COPIED ? "other" : "group";
    int n = _i == TRUNCATED ? RECORDS / 2 : RECORDS;
    int from = _i == RESET ? 2 : BAD;

    ck_assert_int_eq(commit->elems[0].offset, BAD);
    create_topic(n, _i == RECREATED ? 'b' : 'a');
    commit->elems[0].offset = from;
    resume_until(commit, group, n);
    ck_assert_int_eq(n_done, _i == SAME ? BLOCKED : n - from);
    ck_assert_int_eq(last_attempt, _i == SAME ? 3 : 1);
    cluster_free(&there);
}
END_TEST

static atomic_int n_batches;

/* The first batch has all keys, so the consumer reads ahead. The next two have few keys, and leave the others as gaps. */
static int32_t handle_until_stop(li_invocation *invocation, const li_batch_record *record, void *user)
{
    if (record->index > 0)
        return handle(invocation, record, user);
    if (++n_batches == 1)
        poll(NULL, 0, READ_BACK_MS);
    while (n_batches > 1 && !li_engine_is_stopping(engine))
        poll(NULL, 0, 1);
    return handle(invocation, record, user);
}

START_TEST(test_a_stop_fills_the_gaps_of_batches_that_the_metadata_cannot_hold)
{
    li_consume_options options = {
        .size = sizeof options, .group = "group", .parallel = 2, .batch_size = MANY_KEYS, .batch_wait_ms = 60000
    };
    rd_kafka_topic_partition_list_t *commit;
    int n_before;

    fill_topic(MANY_RECORDS, 'a', MANY_KEYS, 10);
    is_failing = _i;
    n_batches = 0;
    start_with(&options, handle_until_stop);
    WAIT_UNTIL(n_batches == 3);
    commit = stop_and_take_commit();
    n_before = n_done;
    fill_topic(MANY_RECORDS, 'a', MANY_KEYS, 10);
    resume_until(commit, "group", MANY_RECORDS);
    ck_assert_int_eq(n_before + n_done, MANY_RECORDS);
    cluster_free(&there);
}
END_TEST

static atomic_int is_released;

static int32_t wait_at_bad(li_invocation *invocation, const li_batch_record *record, void *user)
{
    while (atoi(record->position.ptr) == BAD && !is_released)
        poll(NULL, 0, 5);
    return handle(invocation, record, user);
}

START_TEST(test_a_job_queue_commits_the_finished_records_of_a_batch_that_still_runs)
{
    li_consume_options options = {
        .size = sizeof options, .group = "group", .parallel = 1, .batch_size = KEYS, .batch_wait_ms = 60000
    };
    char where[300];

    fill_topic(KEYS, 'a', KEYS, 10);
    snprintf(where, sizeof where, "kafka://%s", there.servers);
    n_done = 0;
    is_failing = 0;
    ck_assert_int_eq(li_jobs_open(&engine, NULL, NULL, NULL, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_start(engine, 1, NULL), LI_OK);
    ck_assert_int_eq(li_consume(engine, li_part_kafka(), where, "orders", wait_at_bad, &options, NULL, NULL), LI_OK);
    WAIT_WHILE(committed_of(there.servers, "group", "orders", 0) != BAD)
        poll(NULL, 0, 200);
    is_released = 1;
    WAIT_UNTIL(n_done == KEYS);
    stop();
    ck_assert_int_eq(committed_of(there.servers, "group", "orders", 0), KEYS);
    ck_assert_int_eq(n_done, KEYS);
    cluster_free(&there);
}
END_TEST

Suite *suite_kafka_progress(void);
Suite *suite_kafka_progress(void)
{
    Suite *s = suite_create("kafka_progress");
#ifdef __SANITIZE_THREAD__
    printf("skipped: kafka_progress: ThreadSanitizer ends at threads as librdkafka starts them\n");
#else
    TCase *t = tcase_create("restarts");

    tcase_add_loop_test(t, test_a_restart_repeats_nothing_unless_there_is_a_doubt, 0, N_CHANGES);
    suite_add_tcase(s, t);
    t = tcase_create("batches");
    tcase_add_loop_test(t, test_a_stop_fills_the_gaps_of_batches_that_the_metadata_cannot_hold, 0, 2);
    tcase_add_test(t, test_a_job_queue_commits_the_finished_records_of_a_batch_that_still_runs);
    suite_add_tcase(s, t);
#endif
    return s;
}

/* test_kafka_progress.c - what a Kafka consumer repeats after a restart while one record keeps failing. The broker is
 * librdkafka's mock cluster, whose rejoins are slow. So each run has a new cluster, which gets the last one's commit. */
#define WAIT_SECONDS 60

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

static void create_topic(int n, char filler)
{
    char key[16], value[1000];

    cluster_new(&there, "orders", 1);
    for (int i = 0; i < n; i++) {
        memset(value, filler, sizeof value);
        snprintf(value, sizeof value, "%d", i);
        snprintf(key, sizeof key, "k%d", i % KEYS);
        rd_kafka_producev(there.producer, RD_KAFKA_V_TOPIC("orders"), RD_KAFKA_V_KEY(key, strlen(key)),
                          RD_KAFKA_V_VALUE(value, sizeof value), RD_KAFKA_V_TIMESTAMP(1767225600000),
                          RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY), RD_KAFKA_V_END);
    }
    ck_assert_int_eq(rd_kafka_flush(there.producer, 30000), RD_KAFKA_RESP_ERR_NO_ERROR);
}

/* The budget holds a tenth of the topic. */
static void start(const char *group)
{
    li_consume_options options = { .size = sizeof options, .group = group, .memory_bytes = 400000 };
    char where[300];

    snprintf(where, sizeof where, "kafka://%s", there.servers);
    n_done = 0;
    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_start(engine, 4, NULL), LI_OK);
    ck_assert_int_eq(li_consume(engine, li_part_kafka(), where, "orders", handle, &options, NULL, NULL), LI_OK);
}

static void stop(void)
{
    ck_assert_int_eq(li_engine_stop(engine, 30000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
}

static rd_kafka_topic_partition_list_t *run_with_a_failure(int change)
{
    rd_kafka_topic_partition_list_t *commit = rd_kafka_topic_partition_list_new(1);
    rd_kafka_t *tool;

    create_topic(RECORDS, 'a');
    if (change == REFUSED)
        rd_kafka_mock_push_request_errors(there.mock, API_OFFSET_COMMIT, 1,
                                          RD_KAFKA_RESP_ERR_OFFSET_METADATA_TOO_LARGE);
    is_failing = 1;
    start("group");
    WAIT_UNTIL(n_done == RECORDS - BLOCKED && last_attempt == 3);
    stop();
    tool = consumer_new(there.servers, "group");
    rd_kafka_topic_partition_list_add(commit, "orders", 0);
    ck_assert_int_eq(rd_kafka_committed(tool, commit, 30000), RD_KAFKA_RESP_ERR_NO_ERROR);
    rd_kafka_destroy(tool);
    cluster_free(&there);
    return commit;
}

START_TEST(test_a_restart_repeats_nothing_unless_there_is_a_doubt)
{
    rd_kafka_topic_partition_list_t *commit = run_with_a_failure(_i);
    const char *group = _i == COPIED ? "other" : "group";
    int n = _i == TRUNCATED ? RECORDS / 2 : RECORDS;
    int from = _i == RESET ? 2 : BAD;
    rd_kafka_t *tool;

    ck_assert_int_eq(commit->elems[0].offset, BAD);
    create_topic(n, _i == RECREATED ? 'b' : 'a');
    commit->elems[0].offset = from;
    tool = consumer_new(there.servers, group);
    ck_assert_int_eq(rd_kafka_commit(tool, commit, 0), RD_KAFKA_RESP_ERR_NO_ERROR);
    rd_kafka_topic_partition_list_destroy(commit);
    rd_kafka_destroy(tool);
    is_failing = 0;
    start(group);
    WAIT_WHILE(committed_of(there.servers, group, "orders", 0) != n)
        poll(NULL, 0, 200);
    stop();
    ck_assert_int_eq(n_done, _i == SAME ? BLOCKED : n - from);
    ck_assert_int_eq(last_attempt, _i == SAME ? 3 : 1);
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
#endif
    return s;
}

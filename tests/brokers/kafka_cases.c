/* kafka_cases.c - the rules of the Kafka connector that only a real broker can show. kafka_cases.sh builds and runs it. Its
 * argument is the name of a case. Without one, it lists them. */
#define WAIT_SECONDS 200 /* all cases share one broker, and some wait for its timeouts */

#include <dlfcn.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "support/kafka_watch.h"
#include "support/same_records.h"

static const char *const brisk[] = { "heartbeat.interval.ms", "300", "session.timeout.ms", "10000", NULL };

static cluster there;
static rd_kafka_queue_t *results;
static char topic[40], second[60], dead_target[60];
static const char *const dead_topic = dead_target + sizeof "kafka://" - 1;
static member a, b, c;

static void prepare(member *m)
{
    member_init(m, there.servers, topic);
    m->options.settings = brisk;
}

static void set_up(void)
{
    snprintf(there.servers, sizeof there.servers, "%s", getenv("KAFKA_BROKERS"));
    snprintf(topic, sizeof topic, "case%d.%lld", (int)getpid(), (long long)time(NULL));
    snprintf(dead_target, sizeof dead_target, "kafka://%s.dead", topic);
    snprintf(second, sizeof second, "%s.second", topic);
    there.producer = producer_new(there.servers);
    results = rd_kafka_queue_new(there.producer);
    prepare(&a);
}

static void tear_down(void)
{
    member_stop(&a);
}

static void await_result(void)
{
    rd_kafka_event_t *event = rd_kafka_queue_poll(results, -1);

    ck_assert_int_eq(rd_kafka_event_error(event), 0);
    rd_kafka_event_destroy(event);
}

/* A client remembers that a topic was missing, so each lookup has a new one. */
static int64_t current_end(const char *name)
{
    rd_kafka_t *client = producer_new(there.servers);
    int64_t end = end_of(client, name);

    rd_kafka_destroy(client);
    return end;
}

static void send_text(char *value)
{
    rd_kafka_producev(there.producer, RD_KAFKA_V_TOPIC(topic), RD_KAFKA_V_PARTITION(0),
                      RD_KAFKA_V_VALUE(value, strlen(value)), RD_KAFKA_V_END);
    ck_assert_int_eq(rd_kafka_flush(there.producer, 60000), 0);
}

static void create_topic(const char *name, int n_partitions)
{
    rd_kafka_NewTopic_t *wanted = rd_kafka_NewTopic_new(name, n_partitions, 1, NULL, 0);

    rd_kafka_CreateTopics(there.producer, &wanted, 1, NULL, results);
    rd_kafka_NewTopic_destroy(wanted);
    await_result();
    WAIT_UNTIL(current_end(name) >= 0);
}

static void send_to_each(int n_partitions, int n, size_t size)
{
    for (int i = 0; i < n_partitions; i++)
        produce_many(there.producer, topic, i, n, size);
}

static void commit_for_group(int partition, int64_t offset)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
    rd_kafka_t *consumer = consumer_new(there.servers, topic);

    rd_kafka_topic_partition_list_add(list, topic, partition)->offset = offset;
    WAIT_UNTIL(rd_kafka_commit(consumer, list, 0) == 0);
    rd_kafka_topic_partition_list_destroy(list);
    rd_kafka_destroy(consumer);
}

/* ---- the group */

START_TEST(rolling_deployment_repeats_nothing)
{
    enum { MEMBERS = 9, ALIVE = 3, PARTITIONS = 12, EACH = 5000 };
    static member all[MEMBERS];

    create_topic(topic, PARTITIONS);
    send_to_each(PARTITIONS, EACH, 10);
    watch.batch_ms = 30;
    for (int i = 0; i < MEMBERS + ALIVE; i++) {
        if (i < MEMBERS) {
            prepare(&all[i]);
            all[i].spec.batch_size = 2;
            member_join(&all[i]);
        }
        if (i < MEMBERS && i % 2 == 0) /* the other stops fall into a rebalance */
            WAIT_UNTIL(member_progress(&all[i]).n_partitions > 0);
        if (i >= ALIVE)
            member_stop(&all[i - ALIVE]);
    }
    watch.batch_ms = 0;
    member_join(&a);
    WAIT_UNTIL(member_progress(&a).position == PARTITIONS * EACH);
    ck_assert_msg(watch.n_handled == PARTITIONS * EACH, "%d records: %.1500s", (int)watch.n_handled, watch.log);
}
END_TEST

/* Member a begins one batch with a record of each of two partitions, and stays in it. */
static void hold_both_partitions(void)
{
    create_topic(topic, 2);
    send_to_each(2, 1, 10);
    a.is_held = 1;
    a.spec.batch_size = 2;
    a.spec.window_ms = 300000;
    member_join(&a);
    WAIT_UNTIL(a.n_batches == 1);
}

START_TEST(two_revocations_in_one_batch)
{
    a.options.leave_ms = 500;
    hold_both_partitions();
    prepare(&b);
    member_join(&b);
    WAIT_UNTIL(watch.n_handled == 1);
    member_stop(&b);
    WAIT_UNTIL(member_progress(&a).n_partitions == 2);
    prepare(&c);
    member_join(&c);
    WAIT_UNTIL(member_progress(&c).n_partitions == 1);
    a.is_held = 0;
    send_to_each(2, 10, 10);
    WAIT_UNTIL(member_progress(&a).position + member_progress(&c).position == 22);
    ck_assert_uint_ge(member_info(&a).lost_partitions, 1);
}
END_TEST

START_TEST(endless_rebalance_is_unhealthy)
{
    static const char *const eager[] = {
        "partition.assignment.strategy", "range", "session.timeout.ms", "6000", "heartbeat.interval.ms", "300", NULL
    };

    prepare(&b);
    a.options.settings = b.options.settings = eager;
    a.options.leave_ms = 600000;
    b.options.leave_ms = 1;
    hold_both_partitions();
    member_join(&b);
    WAIT_UNTIL(watch_has(watch.log, "does not finish its rebalance"));
    ck_assert_int_ne(li_engine_check_backends(b.engine, NULL), LI_OK);
    a.is_held = 0;
    WAIT_UNTIL(li_engine_check_backends(b.engine, NULL) == LI_OK);
}
END_TEST

START_TEST(idle_consumer_stays_in_its_group)
{
    static const char *const impatient[] = {
        "max.poll.interval.ms", "6000", "session.timeout.ms", "6000", "heartbeat.interval.ms", "300", NULL
    };

    create_topic(topic, 1);
    a.options.settings = impatient;
    a.spec.window_ms = 10000; /* the mapping has nothing to do for this long */
    send_to_each(1, 1, 10);
    member_join(&a);
    WAIT_UNTIL(watch.n_handled == 1 || member_info(&a).lost_partitions > 0);
    ck_assert_uint_eq(member_info(&a).lost_partitions, 0);
}
END_TEST

/* ---- offsets */

/* The controller responds before the broker has replaced the topic, so this waits for the empty one. */
static void recreate_topic(void)
{
    rd_kafka_DeleteTopic_t *old = rd_kafka_DeleteTopic_new(topic);

    rd_kafka_DeleteTopics(there.producer, &old, 1, NULL, results);
    rd_kafka_DeleteTopic_destroy(old);
    await_result();
    create_topic(topic, 1);
    WAIT_UNTIL(current_end(topic) == 0);
}

START_TEST(recreated_topic_is_committed)
{
    create_topic(topic, 1);
    send_to_each(1, 1000, 10);
    member_join(&a);
    WAIT_UNTIL(member_progress(&a).position == 1000);
    recreate_topic();
    send_to_each(1, 200, 10);
    WAIT_UNTIL(member_progress(&a).position == 200);
    ck_assert_int_eq(committed_of(there.servers, topic, topic, 0), 200);
    ck_assert_int_eq(watch.n_handled, 1200);
}
END_TEST

enum { NEW_SIZE = 20 };

static atomic_int n_new; /* the different records of that size that have run */

static int32_t count_value(li_invocation *invocation, const li_batch_record *record, void *user)
{
    static atomic_int has_run[300];

    (void)invocation;
    (void)user;
    watch.n_handled++;
    if (record->value.len == NEW_SIZE && !atomic_exchange(&has_run[strtol(record->position.ptr, NULL, 10)], 1))
        n_new++;
    return LI_DONE;
}

static void consume_values(void)
{
    li_consume_options options = { .size = sizeof options, .group = topic };
    char where[400];

    snprintf(where, sizeof where, "kafka://%s", there.servers);
    ck_assert_int_eq(li_consume(a.engine, li_part_kafka(), where, topic, count_value, &options, NULL, NULL), LI_OK);
}

static int gives_topic_ids(void)
{
    if (rd_kafka_version() >= 0x020300ff)
        return 1;
    puts("skipped: librdkafka gives the ID of a topic only from 2.3 on");
    return 0;
}

static void recreate_with_300_records(void)
{
    rd_kafka_t *producer = producer_new(there.servers); /* a client remembers a deleted topic */

    recreate_topic();
    produce_many(producer, topic, 0, 300, NEW_SIZE);
    rd_kafka_destroy(producer);
}

/* The broker deletes a topic's offsets a moment after the topic, and would delete a new commit with them. */
static void await_deleted_offset(void)
{
    WAIT_UNTIL(committed_of(there.servers, topic, topic, 0) < 0);
}

/* A consumer has read 100 records when its topic is replaced by one that has 300. Returns 0 if the case is skipped. */
static int replace_by_longer_topic(void)
{
    if (!gives_topic_ids())
        return 0;
    create_topic(topic, 1);
    send_to_each(1, 100, 10);
    consume_values();
    WAIT_UNTIL(member_progress(&a).position == 100);
    recreate_with_300_records();
    return 1;
}

/* Returns the group's commit, with its metadata. */
static rd_kafka_topic_partition_list_t *read_commit(void)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
    rd_kafka_t *consumer = consumer_new(there.servers, topic);

    rd_kafka_topic_partition_list_add(list, topic, 0);
    WAIT_UNTIL(rd_kafka_committed(consumer, list, 5000) == 0);
    rd_kafka_destroy(consumer);
    return list;
}

/* Leaves the group as a member does that commits once more after the recreation, and is killed before it notices. */
static void leave_commit_of_deleted_topic(int is_running)
{
    rd_kafka_t *consumer = consumer_new(there.servers, topic);
    rd_kafka_topic_partition_list_t *commit;

    WAIT_UNTIL(member_progress(&a).position == 100);
    if (!is_running)
        member_stop(&a);
    commit = read_commit();
    if (is_running)
        member_stop(&a);
    recreate_with_300_records();
    await_deleted_offset();
    WAIT_UNTIL(rd_kafka_commit(consumer, commit, 0) == 0);
    rd_kafka_topic_partition_list_destroy(commit);
    rd_kafka_destroy(consumer);
    ck_assert_int_eq(committed_of(there.servers, topic, topic, 0), 100);
    prepare(&a);
}

START_TEST(recreated_topic_is_read_from_its_start_after_a_kill)
{
    if (!gives_topic_ids())
        return;
    create_topic(topic, 1);
    send_to_each(1, 100, 10);
    consume_values();
    leave_commit_of_deleted_topic(1);
    consume_values();
    WAIT_UNTIL(member_progress(&a).position == 300);
    ck_assert_int_eq(n_new, 300);
    ck_assert(!watch_has(watch.log, "another program"));
}
END_TEST

START_TEST(recreated_topic_is_read_from_its_start_after_a_mapping)
{
    if (!gives_topic_ids())
        return;
    create_topic(topic, 1);
    send_to_each(1, 100, 10);
    member_join(&a);
    leave_commit_of_deleted_topic(0);
    consume_values();
    WAIT_UNTIL(member_progress(&a).position == 300);
    ck_assert_int_eq(n_new, 300);
}
END_TEST

START_TEST(recreated_topic_is_read_from_its_start)
{
    if (!replace_by_longer_topic())
        return;
    WAIT_UNTIL(n_new == 300);
    WAIT_UNTIL(committed_of(there.servers, topic, topic, 0) == 300);
}
END_TEST

START_TEST(recreated_topic_is_read_from_its_start_after_a_stop)
{
    if (!replace_by_longer_topic())
        return;
    WAIT_UNTIL(n_new > 0);
    member_stop(&a);
    prepare(&a);
    consume_values();
    WAIT_UNTIL(n_new == 300);
}
END_TEST

static atomic_int are_ids_late;
static atomic_int do_ids_time_out;
static rd_kafka_queue_t *_Atomic late_ids; /* holds the response with the topic's ID */
static rd_kafka_queue_t *_Atomic asker;    /* the queue that it was meant for */

struct rd_kafka_TopicCollection_s;

/* A request with these options fails after two seconds, because no broker has that number. */
static rd_kafka_AdminOptions_t *options_that_time_out(rd_kafka_t *client)
{
    rd_kafka_AdminOptions_t *options = rd_kafka_AdminOptions_new(client, RD_KAFKA_ADMIN_OP_ANY);
    char error[256];

    rd_kafka_AdminOptions_set_broker(options, 999, error, sizeof error);
    rd_kafka_AdminOptions_set_request_timeout(options, 2000, error, sizeof error);
    return options;
}

/* This replaces librdkafka's function, to delay a response as a connection in its backoff does, or to let the request fail. */
void rd_kafka_DescribeTopics(rd_kafka_t *client, const struct rd_kafka_TopicCollection_s *topics,
                             const rd_kafka_AdminOptions_t *options, rd_kafka_queue_t *queue)
{
    __typeof__(rd_kafka_DescribeTopics) *describe = dlsym(RTLD_NEXT, __func__);

    if (do_ids_time_out) {
        rd_kafka_AdminOptions_t *failing = options_that_time_out(client);

        describe(client, topics, failing, queue);
        rd_kafka_AdminOptions_destroy(failing);
        return;
    }
    if (are_ids_late) {
        asker = queue;
        late_ids = queue = rd_kafka_queue_new(client);
    }
    describe(client, topics, options, queue);
}

static void set_enabled(const member *m, int is_enabled)
{
    ck_assert_int_eq(li_mapping_set_enabled(m->engine, li_mapping_get_uuid(m->mapping), LI_Z, is_enabled, NULL), LI_OK);
}

START_TEST(recreated_topic_keeps_its_new_offset_if_its_id_is_late)
{
    if (!gives_topic_ids())
        return;
    create_topic(topic, 1);
    send_to_each(1, 100, 10);
    member_join(&a);
    WAIT_UNTIL(member_progress(&a).position == 100);
    set_enabled(&a, 0);
    commit_for_group(0, 100); /* this succeeds when the member has left */
    recreate_with_300_records();
    await_deleted_offset();
    commit_for_group(0, 250);
    are_ids_late = 1;
    set_enabled(&a, 1);
    WAIT_UNTIL(late_ids && rd_kafka_queue_length(late_ids) == 1);
    are_ids_late = 0;
    sleep(3); /* the backoff */
    rd_kafka_queue_forward(late_ids, asker);
    rd_kafka_queue_forward(late_ids, NULL); /* or the next call would empty the asker's queue */
    rd_kafka_queue_destroy(late_ids);
    WAIT_UNTIL(rd_kafka_queue_length(asker) == 0);
    send_text("one more");
    WAIT_UNTIL(member_progress(&a).position == 301);
    ck_assert_int_eq(watch.n_handled, 100 + 51);
}
END_TEST

START_TEST(topic_is_read_if_its_id_never_arrives)
{
    if (!gives_topic_ids())
        return;
    create_topic(topic, 1);
    send_to_each(1, 100, 10);
    do_ids_time_out = 1;
    member_join(&a);
    WAIT_UNTIL(member_progress(&a).position == 100);
    ck_assert_int_eq(watch.n_handled, 100);
}
END_TEST

/* Changes one bit of "pays 100" in the broker's file, or changes it back. */
static void flip_bit(void)
{
    static char segment[65536];
    char path[600];
    char *at;
    int fd;

    snprintf(path, sizeof path, "%s/%s-0/00000000000000000000.log", getenv("KAFKA_DATA"), topic);
    fd = open(path, O_RDWR);
    ck_assert_int_gt(read(fd, segment, sizeof segment), 0);
    at = memmem(segment, sizeof segment, "pays ", 5);
    ck_assert_ptr_nonnull(at);
    at[5] ^= 8;
    ck_assert_int_eq(pwrite(fd, at + 5, 1, at + 5 - segment), 1);
    close(fd);
}

START_TEST(damaged_batch_stops_its_partition_until_it_is_repaired)
{
    char value[300];

    if (!getenv("KAFKA_DATA")) {
        puts("skipped: KAFKA_DATA does not name the broker's log.dirs");
        return;
    }
    snprintf(value, sizeof value, "%-250s", "pays 100");
    create_topic(topic, 2);
    send_to_each(2, 10, 10);
    send_text(value);
    send_to_each(1, 10, 200);
    flip_bit();
    consume_values();
    WAIT_UNTIL(member_health_has(&a, "damaged batch"));
    produce_many(there.producer, topic, 1, 10, 10);
    WAIT_UNTIL(member_progress(&a).position >= 30);
    poll(NULL, 0, 7000); /* it tries again meanwhile */
    ck_assert(member_health_has(&a, "damaged batch"));
    ck_assert_int_eq(watch.n_handled, 30);
    flip_bit();
    WAIT_UNTIL(member_progress(&a).position == 41);
    ck_assert_int_eq(watch.n_handled, 41);
    WAIT_UNTIL(li_engine_check_backends(a.engine, NULL) == LI_OK);
}
END_TEST

START_TEST(transaction_markers_are_committed)
{
    rd_kafka_conf_t *conf = rd_kafka_conf_dup(rd_kafka_conf(there.producer));
    rd_kafka_t *producer;

    create_topic(topic, 1);
    member_join(&a);
    rd_kafka_conf_set(conf, "transactional.id", topic, NULL, 0);
    producer = rd_kafka_new(RD_KAFKA_PRODUCER, conf, NULL, 0);
    ck_assert(!rd_kafka_init_transactions(producer, -1));
    for (int i = 1; i <= 3; i++) {
        ck_assert(!rd_kafka_begin_transaction(producer));
        produce_many(producer, topic, 0, 9, 10);
        ck_assert(!(i == 2 ? rd_kafka_abort_transaction(producer, -1) : rd_kafka_commit_transaction(producer, -1)));
        WAIT_UNTIL(member_progress(&a).position == 10 * i && member_progress(&a).lag == 0);
    }
    ck_assert_int_eq(watch.n_handled, 18);
    ck_assert_uint_eq(member_info(&a).dropped, 0);
}
END_TEST

START_TEST(deleted_records_are_counted)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(2);
    rd_kafka_DeleteRecords_t *deletion;

    create_topic(topic, 2);
    send_to_each(2, 1000, 10);
    commit_for_group(0, 100);
    commit_for_group(1, 100);
    rd_kafka_topic_partition_list_add(list, topic, 0)->offset = 700;
    rd_kafka_topic_partition_list_add(list, topic, 1)->offset = 1000;
    deletion = rd_kafka_DeleteRecords_new(list);
    rd_kafka_DeleteRecords(there.producer, &deletion, 1, NULL, results);
    rd_kafka_DeleteRecords_destroy(deletion);
    rd_kafka_topic_partition_list_destroy(list);
    await_result();
    member_join(&a);
    WAIT_UNTIL(member_progress(&a).position == 2000);
    ck_assert_int_eq(watch.n_handled, 300);
    ck_assert_uint_eq(member_info(&a).dropped, 600 + 900);
    ck_assert(watch_has(watch.log, "the offsets 100 to 699 were deleted"));
    ck_assert(watch_has(watch.log, "librdkafka: OFFSET"));
}
END_TEST

START_TEST(latest_ignores_a_record_from_the_future)
{
    create_topic(topic, 1);
    rd_kafka_producev(there.producer, RD_KAFKA_V_TOPIC(topic), RD_KAFKA_V_PARTITION(0),
                      RD_KAFKA_V_TIMESTAMP(((int64_t)time(NULL) + 1800) * 1000), RD_KAFKA_V_END);
    send_to_each(1, 200, 10);
    a.spec.position = LI_POSITION_LATEST;
    member_join(&a);
    WAIT_UNTIL(member_progress(&a).position == 201);
    ck_assert_int_eq(watch.n_handled, 0);
    ck_assert(watch_has(watch.log, "is dated in the future"));
}
END_TEST

START_TEST(latest_applies_to_all_partitions_without_a_commit)
{
    create_topic(topic, 3);
    send_to_each(3, 100, 10);
    commit_for_group(1, 90);
    a.spec.position = LI_POSITION_LATEST;
    member_join(&a);
    WAIT_UNTIL(member_progress(&a).position == 300);
    ck_assert_int_eq(watch.n_handled, 10);
}
END_TEST

/* ---- dead letters and logins */

START_TEST(large_record_becomes_a_dead_letter)
{
    static char value[900000] = "poison";
    uint32_t state = 1;

    for (size_t i = strlen(value); i < sizeof value - 1; i++) { /* it cannot be compressed */
        state = state * 1664525 + 1013904223;
        value[i] = (char)(1 + (state >> 16) % 255);
    }
    create_topic(topic, 1);
    create_topic(dead_topic, 1);
    send_text(value);
    a.spec.on_failure = li_z(dead_target);
    a.spec.max_attempts = 1;
    member_join(&a);
    WAIT_UNTIL(member_progress(&a).position == 1);
    ck_assert_int_eq(current_end(dead_topic), 1);
}
END_TEST

START_TEST(missing_dead_letter_topic_is_reported_at_the_start)
{
    static const char *const settings[] = { "allow.auto.create.topics", "false", NULL };

    create_topic(topic, 1);
    a.options.settings = settings;
    a.spec.on_failure = li_z(dead_target);
    member_join(&a);
    WAIT_UNTIL(watch_has(watch.log, ".dead cannot be used"));
    send_to_each(1, 1, 10);
    WAIT_UNTIL(watch.n_handled == 1);
    ck_assert_int_ne(li_engine_check_backends(a.engine, NULL), LI_OK);
    create_topic(dead_topic, 1);
    WAIT_UNTIL(li_engine_check_backends(a.engine, NULL) == LI_OK);
}
END_TEST

START_TEST(debug_lines_have_no_password)
{
    static const char *const settings[] = { "debug",
                                            "all",
                                            "security.protocol",
                                            "sasl_plaintext",
                                            "sasl.mechanisms",
                                            "SCRAM-SHA-512",
                                            "sasl.username",
                                            "test",
                                            "sasl.password",
                                            "hushhush",
                                            NULL };
    static char text[900000];
    FILE *file = tmpfile();

    ck_assert(file && dup2(fileno(file), STDERR_FILENO) >= 0);
    a.options.servers = li_z(getenv("KAFKA_SASL_BROKERS"));
    a.options.settings = settings;
    member_join(&a);
    WAIT_UNTIL(watch_has(watch.log, "SASL authentication failed"));
    ck_assert_int_eq(watch_has(watch.log, "needs librdkafka 2.6.1"), rd_kafka_version() < 0x02060100);
    ck_assert(pread(STDERR_FILENO, text, sizeof text - 1, 0) > 0);
    ck_assert(strstr(text, "sasl.password") && !strstr(text, "hushhush") && !watch_has(watch.log, "hushhush"));
}
END_TEST

/* ---- memory */

/* Partition 0 is blocked, and all have a backlog of 300 MB together. */
static void check_memory(int n_partitions)
{
    int each = 300000 / n_partitions;
    struct rusage usage;

    create_topic(topic, n_partitions);
    send_text((char[]){ "poison" });
    send_to_each(n_partitions, each, 1000);
    watch.batch_ms = 200;
    member_join(&a);
    WAIT_UNTIL(watch.n_handled >= 10000);
    watch.batch_ms = 0;
    WAIT_UNTIL(member_progress(&a).position == (n_partitions - 1) * each);
    ck_assert_int_eq(watch.n_handled, (n_partitions - 1) * each);
    produce_many(there.producer, topic, 0, 9, 10);
    WAIT_UNTIL(member_progress(&a).lag == each + 10);
    getrusage(RUSAGE_SELF, &usage);
    printf("%d partitions: %ld MB\n", n_partitions, usage.ru_maxrss / 1024);
    ck_assert_int_lt(usage.ru_maxrss / 1024, 200);
}

START_TEST(memory_with_12_partitions)
{
    check_memory(12);
}
END_TEST

START_TEST(memory_with_120_partitions)
{
    check_memory(120);
}
END_TEST

/* ---- records and consumers */

enum { N_RANDOM = 300 };

static atomic_int n_read, n_differing;
static atomic_ullong sums[2]; /* of the hashes of the records, and of their dead letters */
static FILE *events;

/* Absent, empty, or up to 200 bytes of any value. */
static li_slice random_bytes(char buffer[200])
{
    int form = rand() % 5;
    size_t len = form < 2 ? 0 : (size_t)(rand() % 200);

    for (size_t i = 0; i < len; i++)
        buffer[i] = (char)rand();
    return (li_slice){ form == 0 ? NULL : buffer, len };
}

static void send_random_records(void)
{
    char buffers[3][200];

    srand(1);
    for (int i = 0; i < N_RANDOM; i++) {
        rd_kafka_headers_t *headers = rd_kafka_headers_new(1);
        li_slice key = random_bytes(buffers[0]);
        li_slice value = random_bytes(buffers[1]);

        for (int n = i % 50 == 0 ? 40 : rand() % 3; n > 0; n--) {
            li_slice header = random_bytes(buffers[2]);

            rd_kafka_header_add(headers, n % 2 ? "trace" : "\"caf\xc3\xa9\"", -1, header.ptr, (ssize_t)header.len);
        }
        rd_kafka_producev(there.producer, RD_KAFKA_V_TOPIC(topic), RD_KAFKA_V_KEY(key.ptr, key.len),
                          RD_KAFKA_V_VALUE((void *)(uintptr_t)value.ptr, value.len), RD_KAFKA_V_HEADERS(headers),
                          RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY), RD_KAFKA_V_END);
    }
    ck_assert_int_eq(rd_kafka_flush(there.producer, 60000), 0);
}

static int32_t compare_and_keep(li_invocation *invocation, void *environment, void *user)
{
    size_t n = 0;

    (void)environment;
    (void)user;
    n_differing += same_records_differ(invocation, 0) != NULL;
    fprintf(events, "%s\n", li_invocation_get_payload(invocation, NULL));
    li_batch_read(invocation, &n, NULL);
    n_read += (int)n;
    return LI_DONE;
}

/* kafka_events.py reads the events with Powertools. */
START_TEST(events_equal_their_records_and_pass_powertools)
{
    li_function_spec function = LI_FUNCTION_SPEC_INIT;

    events = popen("\"${VENV:-build/venv}/bin/python\" tests/brokers/kafka_events.py", "w");
    create_topic(topic, 3);
    send_random_records();
    function.name = a.spec.function;
    function.handler = compare_and_keep;
    function.timeout_ms = 600000;
    ck_assert_int_eq(li_function_register(a.engine, &function, NULL, NULL), LI_OK);
    ck_assert_int_eq(same_records_register(a.engine), LI_OK);
    a.spec.batch_size = 7;
    member_join(&a);
    a.spec.source_arn = a.options.cluster_arn = li_z("arn:aws:kafka:us-east-1:000000000000:cluster/shop/1");
    a.options.group = li_z(dead_topic);
    member_join(&a);
    WAIT_UNTIL(n_read == 2 * N_RANDOM);
    ck_assert_int_eq(n_differing, 0);
    ck_assert_int_eq(pclose(events), 0);
}
END_TEST

/* A dead letter that times out on its way to the broker is sent again, so its topic can have it twice. */
static int is_new_letter(uint64_t hash)
{
    static atomic_ullong seen[N_RANDOM];

    for (size_t i = 0; i < N_RANDOM; i++) {
        unsigned long long found = 0;

        if (atomic_compare_exchange_strong(&seen[i], &found, hash))
            return 1;
        if (found == hash)
            return 0;
    }
    return 1;
}

/* A record fails, and its dead letter succeeds. */
static int32_t add_hash(li_invocation *invocation, const li_batch_record *record, void *user)
{
    const li_record_attribute *error = li_batch_header(record, "lambdainvoke-error");
    const li_record_attribute *origin = li_batch_header(record, "lambdainvoke-origin");
    uint64_t hash = 0;
    char place[100];

    (void)user;
    snprintf(place, sizeof place, "%s@%s", record->partition.ptr, record->position.ptr);
    same_records_hash(&hash, origin ? origin->value : (li_slice){ place, strlen(place) });
    same_records_hash(&hash, error ? error->value : (li_slice){ "bad", 3 });
    same_records_hash(&hash, record->key);
    same_records_hash(&hash, record->value);
    for (size_t i = 0; i < record->n_headers - (error ? 4 : 0); i++) {
        same_records_hash(&hash, record->headers[i].name);
        same_records_hash(&hash, record->headers[i].value);
    }
    if (error && !is_new_letter(hash))
        return LI_DONE;
    sums[error != NULL] += hash;
    n_read++;
    return error ? LI_DONE : li_batch_fail(invocation, record, "bad");
}

static void consume(const char *servers, const char *settings, const char *name, const char *dead_letters)
{
    li_consume_options options = { .size = sizeof options, .group = name, .dead_letters = dead_letters, .attempts = 1 };
    li_error err = LI_ERROR_INIT;
    char where[400];

    snprintf(where, sizeof where, "kafka://%s%s", servers, settings);
    ck_assert_msg(li_consume(a.engine, li_part_kafka(), where, name, add_hash, &options, NULL, &err) == LI_OK, "%s",
                  err.text);
}

START_TEST(dead_letters_of_a_consumer_wait_for_their_topic_and_are_unchanged)
{
    create_topic(topic, 3);
    send_random_records();
    consume(there.servers, "?allow.auto.create.topics=false&message.timeout.ms=2000", topic, dead_topic);
    WAIT_UNTIL(watch_has(watch.log, "its dead letter was not taken"));
    ck_assert_int_ne(li_engine_check_backends(a.engine, NULL), LI_OK);
    ck_assert_int_eq(member_progress(&a).position, 0);
    create_topic(dead_topic, 2);
    consume(there.servers, "", dead_topic, NULL);
    WAIT_UNTIL(member_progress(&a).position >= 2 * N_RANDOM && n_read >= 2 * N_RANDOM);
    ck_assert_int_eq(n_read, 2 * N_RANDOM);
    ck_assert_uint_eq(sums[0], sums[1]);
    WAIT_UNTIL(li_engine_check_backends(a.engine, NULL) == LI_OK);
}
END_TEST

START_TEST(dead_letter_at_the_size_limit_has_no_added_headers)
{
    enum { SIZE = 1048500 }; /* the default max.message.bytes is 1048588 */
    rd_kafka_conf_t *conf = rd_kafka_conf_dup(rd_kafka_conf(there.producer));
    char *value = calloc(1, SIZE + 1);
    uint32_t state = 1;

    for (size_t i = 0; i < SIZE; i++) { /* it cannot be compressed */
        state = state * 1664525 + 1013904223;
        value[i] = (char)(1 + (state >> 16) % 255);
    }
    create_topic(topic, 1);
    create_topic(dead_topic, 1);
    rd_kafka_conf_set(conf, "message.max.bytes", "2000000", NULL, 0);
    there.producer = rd_kafka_new(RD_KAFKA_PRODUCER, conf, NULL, 0);
    send_text(value);
    free(value);
    ck_assert_int_eq(current_end(topic), 1);
    consume(there.servers, "", topic, dead_topic);
    WAIT_UNTIL(member_progress(&a).position == 1 || watch_has(watch.log, "its dead letter was not taken"));
    ck_assert_int_eq(current_end(dead_topic), 1);
}
END_TEST

START_TEST(consumer_from_latest_commits_its_start)
{
    create_topic(topic, 1);
    send_to_each(1, 5, 10);
    consume(there.servers, "?auto.offset.reset=latest", topic, NULL);
    WAIT_UNTIL(member_progress(&a).position == 5);
    send_text("fails");
    WAIT_UNTIL(n_read == 1);
    member_stop(&a);
    prepare(&a);
    consume(there.servers, "?auto.offset.reset=latest", topic, NULL);
    WAIT_UNTIL(n_read == 2);
}
END_TEST

static int32_t hang_while_held(li_invocation *invocation, const li_batch_record *record, void *user)
{
    (void)invocation;
    (void)record;
    (void)user;
    b.n_batches++;
    while (b.is_held)
        poll(NULL, 0, 10);
    return LI_DONE;
}

START_TEST(stopping_consumer_leaves_its_group_despite_a_hanging_handler)
{
    li_consume_options options = { .size = sizeof options, .group = topic };
    char where[400];

    create_topic(topic, 2);
    send_text("hangs");
    prepare(&b);
    b.is_held = 1;
    snprintf(where, sizeof where, "kafka://%s", there.servers);
    ck_assert_int_eq(li_consume(b.engine, li_part_kafka(), where, topic, hang_while_held, &options, NULL, NULL), LI_OK);
    WAIT_UNTIL(b.n_batches == 1);
    ck_assert_int_eq(li_engine_stop(b.engine, 0, NULL, NULL), LI_E_TIMEOUT);
    consume(there.servers, "", topic, NULL);
    WAIT_UNTIL(member_progress(&a).n_partitions == 2);
    b.is_held = 0;
    member_stop(&b);
}
END_TEST

START_TEST(mistakes_of_a_consumer_are_reported)
{
    li_error err = LI_ERROR_INIT;

    ck_assert_int_eq(li_consume(a.engine, li_part_kafka(), "kafka://127.0.0.1:1", topic, add_hash, NULL, NULL, &err),
                     LI_E_INVALID);
    ck_assert_str_eq(err.subject, "group");
    li_consume(a.engine, li_part_kafka(), "kafka://127.0.0.1:1?enable.auto.offset.store=true", topic, add_hash,
               &(li_consume_options){ .size = sizeof(li_consume_options), .group = "g" }, NULL, &err);
    ck_assert_str_eq(err.subject, "where");
    consume(getenv("KAFKA_SASL_BROKERS"),
            "?security.protocol=SASL_PLAINTEXT&sasl.mechanisms=PLAIN&sasl.username=test&sasl.password=mistaken", "one",
            NULL);
    WAIT_UNTIL(watch_has(watch.log, "SASL authentication failed") && li_engine_check_backends(a.engine, NULL) != LI_OK);
    consume(there.servers, "", topic, NULL);
    WAIT_UNTIL(watch_has(watch.log, "Unknown topic"));
    consume("127.0.0.1:1", "", "two", NULL);
    WAIT_UNTIL(watch_has(watch.log, "127.0.0.1:1/"));
    ck_assert(!watch_has(watch.log, "mistaken"));
}
END_TEST

/* ---- a consumer of a list of topics */

static atomic_int n_failures;

static int32_t count_record(li_invocation *invocation, const li_batch_record *record, void *user)
{
    (void)user;
    poll(NULL, 0, watch.batch_ms);
    if (strcmp(record->value.ptr, "fails") == 0) {
        n_failures++;
        return li_batch_fail(invocation, record, "bad");
    }
    watch.n_handled++;
    return LI_DONE;
}

static void consume_list(member *m, const char *query)
{
    li_consume_options options = { .size = sizeof options, .group = topic, .function = "list", .parallel = 2 };
    char where[600];
    char list[200];

    snprintf(where, sizeof where,
             "kafka://%s?security.protocol=SASL_PLAINTEXT&sasl.mechanisms=PLAIN&sasl.username=test&sasl.password=test"
             "&heartbeat.interval.ms=300%s",
             getenv("KAFKA_SASL_BROKERS"), query);
    snprintf(list, sizeof list, "%s, %s", second, topic);
    ck_assert_int_eq(li_consume(m->engine, li_part_kafka(), where, list, count_record, &options, &m->mapping, NULL),
                     LI_OK);
}

/* A client remembers a deleted topic, so each call has a new one. */
static void send_to_second(int n)
{
    rd_kafka_t *producer = producer_new(there.servers);

    produce_many(producer, second, 0, n, 10);
    rd_kafka_destroy(producer);
}

static void create_both(void)
{
    create_topic(topic, 2);
    create_topic(second, 2);
}

/* The failing record leaves a gap, so the next owner needs the metadata. */
static void hand_over_a_list(const char *query)
{
    create_both();
    send_text("fails");
    send_to_each(2, 500, 10);
    send_to_second(700);
    watch.batch_ms = 10;
    prepare(&b);
    consume_list(&b, query);
    WAIT_UNTIL(watch.n_handled > 100);
    consume_list(&a, query);
    WAIT_UNTIL(member_progress(&a).n_partitions == 2);
    member_stop(&b);
    WAIT_UNTIL(member_progress(&a).n_partitions == 4 && watch.n_handled >= 1700);
    n_failures = 0;
    WAIT_UNTIL(n_failures > 0);
    member_stop(&a);
    prepare(&a);
    ck_assert_msg(watch.n_handled == 1700, "%d records: %.1500s", (int)watch.n_handled, watch.log);
    ck_assert_int_eq(committed_of(there.servers, topic, topic, 0), 0);
    ck_assert_int_eq(committed_of(there.servers, topic, second, 0), 700);
}

START_TEST(list_is_handed_over_eagerly)
{
    hand_over_a_list("&auto.commit.interval.ms=3600000");
}
END_TEST

START_TEST(list_is_handed_over_cooperatively)
{
    hand_over_a_list("&auto.commit.interval.ms=3600000&partition.assignment.strategy=cooperative-sticky");
}
END_TEST

START_TEST(list_of_a_static_member_starts_at_latest_and_survives_fencing)
{
    static const char query[] = "&group.instance.id=one&auto.offset.reset=latest";

    create_topic(topic, 3);
    create_topic(second, 1);
    send_to_each(3, 5, 10);
    send_to_second(7);
    consume_list(&a, query);
    WAIT_UNTIL(member_progress(&a).position == 22);
    prepare(&b);
    consume_list(&b, query);
    WAIT_UNTIL(watch_has(watch.log, "The client will be replaced") && member_progress(&b).n_partitions == 4);
    member_stop(&b);
    send_to_each(3, 1, 10);
    send_to_second(1);
    WAIT_UNTIL(member_progress(&a).position == 26 && li_engine_check_backends(a.engine, NULL) == LI_OK);
    ck_assert_int_eq(watch.n_handled, 4);
}
END_TEST

START_TEST(list_of_a_static_member_can_change)
{
    static const char query[] = "&group.instance.id=one&session.timeout.ms=10000";

    create_topic(topic, 1);
    create_topic(second, 1);
    consume_list(&a, query);
    WAIT_UNTIL(member_progress(&a).n_partitions == 2);
    strcpy(strrchr(second, '.'), ".added");
    create_topic(second, 1);
    send_to_second(7);
    member_stop(&a);
    prepare(&a);
    consume_list(&a, query);
    WAIT_UNTIL(watch.n_handled == 7);
}
END_TEST

static void lose_a_topic(const char *query)
{
    rd_kafka_DeleteTopic_t *old = rd_kafka_DeleteTopic_new(second);

    create_topic(topic, 1);
    consume_list(&a, query);
    for (int round = 1; round <= 2; round++) {
        WAIT_UNTIL(member_health_has(&a, second) && member_progress(&a).n_partitions == 1);
        send_to_each(1, 100, 10);
        WAIT_UNTIL(member_progress(&a).position == 100 * round);
        ck_assert(member_health_has(&a, second));
        create_topic(second, round);
        send_to_second(10 / round);
        WAIT_UNTIL(member_progress(&a).position == 100 * round + 10 / round);
        WAIT_UNTIL(li_engine_check_backends(a.engine, NULL) == LI_OK);
        rd_kafka_DeleteTopics(there.producer, &old, 1, NULL, results);
        await_result();
    }
    rd_kafka_DeleteTopic_destroy(old);
    ck_assert_int_eq(watch.n_handled, 215);
}

START_TEST(list_outlives_a_deleted_topic_eagerly)
{
    lose_a_topic("");
}
END_TEST

START_TEST(list_outlives_a_deleted_topic_cooperatively)
{
    lose_a_topic("&partition.assignment.strategy=cooperative-sticky");
}
END_TEST

/* A topic that has an ACL forbids all other operations. */
static void allow_on_second(rd_kafka_AclOperation_t operation)
{
    rd_kafka_AclBinding_t *acl = rd_kafka_AclBinding_new(RD_KAFKA_RESOURCE_TOPIC, second,
                                                         RD_KAFKA_RESOURCE_PATTERN_LITERAL, "User:test", "*", operation,
                                                         RD_KAFKA_ACL_PERMISSION_TYPE_ALLOW, NULL, 0);

    rd_kafka_CreateAcls(there.producer, &acl, 1, NULL, results);
    rd_kafka_AclBinding_destroy(acl);
    await_result();
}

/* After a pause, no record starts until a commit is stored, and the broker refuses a part of that commit. */
START_TEST(list_goes_on_while_one_topic_refuses_fetches_and_commits)
{
    create_both();
    send_to_each(1, 1, 10);
    send_to_second(1);
    consume_list(&a, "");
    WAIT_UNTIL(member_progress(&a).position == 2);
    allow_on_second(RD_KAFKA_ACL_OPERATION_DESCRIBE);
    WAIT_UNTIL(member_health_has(&a, second));
    ck_assert_int_eq(li_function_pause(a.engine, "list", LI_Z, NULL), LI_OK);
    WAIT_UNTIL(member_info(&a).failed_commits > 0);
    ck_assert_int_eq(li_function_resume(a.engine, "list", LI_Z, NULL), LI_OK);
    send_to_each(2, 1000, 10);
    WAIT_UNTIL(member_progress(&a).position == 2002);
    ck_assert(member_health_has(&a, second));
    allow_on_second(RD_KAFKA_ACL_OPERATION_READ);
    WAIT_UNTIL(li_engine_check_backends(a.engine, NULL) == LI_OK);
    send_to_second(1);
    WAIT_UNTIL(member_progress(&a).position == 2003);
    ck_assert_int_eq(watch.n_handled, 2003);
}
END_TEST

static int run(const TTest *test)
{
    Suite *suite = suite_create(test->name);
    TCase *one = tcase_create("kafka");
    SRunner *runner = srunner_create(suite);
    int n_failed;

    tcase_set_timeout(one, 240);
    tcase_add_checked_fixture(one, set_up, tear_down);
    tcase_add_test(one, test);
    suite_add_tcase(suite, one);
    srunner_run_all(runner, CK_VERBOSE);
    n_failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return n_failed != 0;
}

int main(int argc, char **argv)
{
    const TTest *const all[] = { rolling_deployment_repeats_nothing,
                                 two_revocations_in_one_batch,
                                 endless_rebalance_is_unhealthy,
                                 idle_consumer_stays_in_its_group,
                                 recreated_topic_is_committed,
                                 recreated_topic_is_read_from_its_start,
                                 recreated_topic_is_read_from_its_start_after_a_stop,
                                 recreated_topic_is_read_from_its_start_after_a_kill,
                                 recreated_topic_is_read_from_its_start_after_a_mapping,
                                 recreated_topic_keeps_its_new_offset_if_its_id_is_late,
                                 topic_is_read_if_its_id_never_arrives,
                                 damaged_batch_stops_its_partition_until_it_is_repaired,
                                 dead_letter_at_the_size_limit_has_no_added_headers,
                                 transaction_markers_are_committed,
                                 deleted_records_are_counted,
                                 latest_ignores_a_record_from_the_future,
                                 latest_applies_to_all_partitions_without_a_commit,
                                 large_record_becomes_a_dead_letter,
                                 missing_dead_letter_topic_is_reported_at_the_start,
                                 debug_lines_have_no_password,
                                 memory_with_12_partitions,
                                 memory_with_120_partitions,
                                 events_equal_their_records_and_pass_powertools,
                                 dead_letters_of_a_consumer_wait_for_their_topic_and_are_unchanged,
                                 consumer_from_latest_commits_its_start,
                                 stopping_consumer_leaves_its_group_despite_a_hanging_handler,
                                 mistakes_of_a_consumer_are_reported,
                                 list_is_handed_over_eagerly,
                                 list_is_handed_over_cooperatively,
                                 list_of_a_static_member_starts_at_latest_and_survives_fencing,
                                 list_of_a_static_member_can_change,
                                 list_outlives_a_deleted_topic_eagerly,
                                 list_outlives_a_deleted_topic_cooperatively,
                                 list_goes_on_while_one_topic_refuses_fetches_and_commits,
                                 NULL };

    for (const TTest *const *test = all; *test; test++) {
        if (argc == 1)
            puts((*test)->name);
        else if (strcmp(argv[1], (*test)->name) == 0)
            return run(*test);
    }
    if (argc > 1)
        fprintf(stderr, "there is no case %s\n", argv[1]);
    return argc > 1;
}

/* test_mapping_workers.c - a mapping on real threads, with more partitions than workers and with handlers that do not return.
 * Its source is an endless topic, and the test lets each handler go. tests/brokers has the same rules on real servers. */
#include <pthread.h>
#include <stdatomic.h>
#include <time.h>

#include "support/fixture.h"
#include "support/wait.h"

#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, why.text)
#define AWAIT WAIT_UNTIL

enum { PARTITIONS_MOST = 12 };

static li_engine *engine;
static li_error why = LI_ERROR_INIT;
static const char *uuid;
static const li_source_host *host;
static size_t n_partitions;
static atomic_int n_begun, n_allowed, n_commits, n_stops, n_listings;
static atomic_int batches_of[PARTITIONS_MOST];
static li_invocation *_Atomic pending;
static atomic_int stays_pending, commit_hangs;

/* ---- the source, whose partitions are named a, b, ... */

static li_source_lane lane_of(size_t i)
{
    return (li_source_lane){ .size = sizeof(li_source_lane), .id = { &"abcdefghijkl"[i], 1 } };
}

static li_status topic_open(void *self, const li_source_host *given, li_error *err)
{
    (void)self;
    (void)err;
    host = given;
    return LI_OK;
}

static li_status topic_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    (void)self;
    for (size_t i = 0; i < max && i < n_partitions; i++)
        lanes[i] = lane_of(i);
    *n = n_partitions;
    n_listings++;
    return LI_OK;
}

static li_status topic_start(void *self, const li_source_lane *lane, const li_source_position *from)
{
    (void)self;
    (void)lane;
    (void)from;
    return LI_OK;
}

static li_status topic_fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    (void)self;
    (void)wait_ms;
    for (fetch->n = 0; fetch->n < fetch->max; fetch->n++)
        fetch->items[fetch->n] =
            (li_item){ .tag = (uint64_t)lane->id.ptr[0], .sequence = li_z("7"), .identifier = li_z("7") };
    return LI_OK;
}

static size_t topic_size(void *self, const li_item *item)
{
    (void)self;
    (void)item;
    return 1;
}

static li_status topic_encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    char event[] = "\"-\"";

    (void)self;
    if (n > 0)
        event[1] = (char)items[0]->tag;
    return out->write(out->self, event, 3);
}

static li_status topic_settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n,
                              int32_t how, uint64_t delay_ms)
{
    (void)self;
    (void)lane;
    (void)items;
    (void)n;
    (void)how;
    (void)delay_ms;
    return LI_E_NOTSUP;
}

static li_status topic_commit(void *self, const li_source_lane *lane, const char *position, size_t len)
{
    (void)self;
    (void)lane;
    (void)position;
    (void)len;
    n_commits++;
    AWAIT(!commit_hangs);
    return LI_OK;
}

static void topic_release(void *self, li_fetch *fetch)
{
    (void)self;
    (void)fetch;
}

static void topic_stop(void *self, const li_source_lane *lane)
{
    (void)self;
    if (lane)
        n_stops++;
}

static void topic_close(void *self)
{
    (void)self;
}

static const li_source_traits traits = { .size = sizeof traits,
                                         .features = LI_TRAIT_KEEPS,
                                         .window_from = LI_WINDOW_FROM_RECORD };
static li_source_ops ops = { .size = sizeof ops,
                             .version = 1,
                             .name = "topic",
                             .open = topic_open,
                             .lanes = topic_lanes,
                             .start = topic_start,
                             .fetch = topic_fetch,
                             .encoded_size = topic_size,
                             .encode = topic_encode,
                             .settle = topic_settle,
                             .commit = topic_commit,
                             .release = topic_release,
                             .stop = topic_stop,
                             .close = topic_close,
                             .traits = &traits };

static void revoke_partition(size_t i, uint64_t deadline_ms)
{
    li_source_lane lane = lane_of(i);

    host->post_event(host->host, LI_SOURCE_REVOKE, &lane, deadline_ms);
}

/* ---- the engine */

static int32_t gated(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    int number;

    (void)environment;
    (void)user;
    batches_of[li_invocation_get_payload(invocation, &len)[1] - 'a']++;
    number = ++n_begun;
    if (number == 1 && stays_pending) {
        pending = invocation;
        return LI_PENDING;
    }
    AWAIT(number <= n_allowed);
    return LI_DONE;
}

static void begin(size_t partitions, uint32_t n_workers, uint32_t timeout_ms)
{
    li_function_spec function = LI_FUNCTION_SPEC_INIT;
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_mapping *mapping;

    n_partitions = partitions;
    function.name = li_z("gated");
    function.handler = gated;
    function.timeout_ms = timeout_ms;
    MUST(li_function_register(engine, &function, NULL, &why));
    spec.source_arn = li_z("arn:test:topic");
    spec.source.ops = &ops;
    spec.function = function.name;
    MUST(li_mapping_create(engine, &spec, &mapping, &why));
    uuid = li_mapping_get_uuid(mapping);
    MUST(li_engine_start(engine, n_workers, &why));
}

static void set_up(void)
{
    n_begun = n_allowed = n_commits = n_stops = stays_pending = 0;
    ops.caps = LI_SOURCE_REVOKES | LI_SOURCE_OWN_POSITION;
    for (size_t i = 0; i < PARTITIONS_MOST; i++)
        batches_of[i] = 0;
    MUST(li_engine_new(&engine, NULL, &why));
}

static void tear_down(void)
{
    n_allowed = INT32_MAX;
    MUST(li_engine_stop(engine, 60000, NULL, NULL));
    MUST(li_engine_free(engine));
}

static li_mapping_info counters(void)
{
    li_mapping_info info = { .size = sizeof info };

    MUST(li_mapping_describe(engine, uuid, LI_Z, &info));
    return info;
}

/* ---- the tests */

START_TEST(test_esm_291_each_batch_is_committed_at_once_and_all_partitions_get_their_turn)
{
    begin(PARTITIONS_MOST, 2, TIMEOUT_MS);
    for (int i = 1; i <= 2 * PARTITIONS_MOST; i++) {
        n_allowed = i;
        AWAIT(n_commits == i && n_begun == i + 2);
        host->post_event(host->host, LI_SOURCE_READY, NULL, 0);
    }
    for (size_t i = 0; i < PARTITIONS_MOST; i++)
        ck_assert_int_ge(batches_of[i], 1);
}
END_TEST

START_TEST(test_no_batch_begins_after_a_shutdown_has)
{
    begin(PARTITIONS_MOST, 2, TIMEOUT_MS);
    AWAIT(n_begun == 2);
    ck_assert_int_eq(li_engine_drain(engine), LI_E_BUSY);
    n_allowed = INT32_MAX;
    MUST(li_engine_stop(engine, 60000, NULL, NULL));
    ck_assert_int_eq(n_begun, 2);
    ck_assert_int_eq(n_commits, 2);
}
END_TEST

START_TEST(test_a_rebalance_waits_only_for_the_partitions_whose_handlers_run)
{
    begin(PARTITIONS_MOST, 2, TIMEOUT_MS);
    AWAIT(n_begun == 2);
    for (size_t i = 0; i < PARTITIONS_MOST; i++)
        revoke_partition(i, host->now_ms(host->host) + TIMEOUT_MS);
    AWAIT(n_stops == PARTITIONS_MOST - 2);
    n_allowed = INT32_MAX;
    AWAIT(n_stops == PARTITIONS_MOST);
    ck_assert_int_eq(n_begun, 2);
    ck_assert_int_eq(n_commits, 2);
    ck_assert_uint_eq(counters().lost_partitions, 0);
}
END_TEST

START_TEST(test_esm_358_a_partition_goes_on_after_several_revocations_during_one_batch)
{
    begin(1, 1, TIMEOUT_MS);
    AWAIT(n_begun == 1);
    for (int i = 1; i <= 3; i++) {
        revoke_partition(0, host->now_ms(host->host) + 1);
        AWAIT(n_stops == i);
        host->post_event(host->host, LI_SOURCE_LANES, NULL, 0);
    }
    ck_assert_uint_ge(counters().lost_partitions, 1);
    n_allowed = 1;
    AWAIT(n_begun == 2);
    ck_assert_int_eq(n_commits, 0);
}
END_TEST

static void check_unknown(void *n, const li_partition_progress *progress)
{
    ck_assert_int_eq(progress->lag, -1);
    ck_assert_int_eq(progress->age_ms, -1);
    ck_assert_ptr_null(progress->position);
    check_contains(progress->error, "the handler has timed out");
    ++*(int *)n;
}

/* The retry would be due a second after the timeout. */
START_TEST(test_a_partition_waits_for_a_handler_that_has_timed_out)
{
    int n_shown = 0;

    stays_pending = _i;
    begin(1, 2, 100);
    AWAIT(li_engine_check_backends(engine, &why) != LI_OK);
    check_contains(why.text, "makes no progress");
    MUST(li_mapping_progress(engine, uuid, LI_Z, check_unknown, &n_shown, &why));
    ck_assert_int_eq(n_shown, 1);
    nanosleep(&(struct timespec){ .tv_sec = 1, .tv_nsec = 200000000 }, NULL);
    ck_assert_int_eq(n_begun, 1);
    ck_assert_uint_eq(counters().warnings, 1);
    n_allowed = INT32_MAX;
    if (stays_pending)
        li_invocation_respond(pending, NULL, 0);
    AWAIT(n_commits > 0 && li_engine_check_backends(engine, &why) == LI_OK);
}
END_TEST

START_TEST(test_an_updated_mapping_shows_the_handler_that_it_waits_for)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    int n_shown = 0;

    begin(1, 2, 100);
    AWAIT(li_engine_check_backends(engine, &why) != LI_OK);
    spec.source_arn = li_z("arn:test:topic");
    spec.source.ops = &ops;
    spec.function = li_z("gated");
    spec.replaces = li_z(uuid);
    MUST(li_mapping_create(engine, &spec, NULL, &why));
    MUST(li_mapping_progress(engine, NULL, 0, check_unknown, &n_shown, &why));
    ck_assert_int_eq(n_shown, 1);
    ck_assert_int_eq(li_engine_check_backends(engine, &why), LI_E_IO);
}
END_TEST

START_TEST(test_a_source_that_hangs_fails_the_health_check)
{
    MUST(li_config_set(engine, "mapping.stall_ms", 1, &why));
    commit_hangs = 1;
    n_allowed = 1;
    begin(1, 1, TIMEOUT_MS);
    AWAIT(n_commits == 1 && li_engine_check_backends(engine, &why) != LI_OK);
    commit_hangs = 0;
    check_contains(why.text, "a call of its source or of the store does not return");
}
END_TEST

START_TEST(test_a_plain_source_is_not_called_while_the_only_worker_runs_a_handler)
{
    ops.caps = LI_SOURCE_OWN_POSITION;
    begin(1, 1, TIMEOUT_MS);
    AWAIT(n_begun == 1);
    n_listings = 0;
    host->post_event(host->host, LI_SOURCE_LANES, NULL, 0);
    nanosleep(&(struct timespec){ .tv_nsec = 100000000 }, NULL);
    ck_assert_int_eq(n_listings, 0);
    n_allowed = 1;
    AWAIT(n_listings > 0 && n_commits == 1);
}
END_TEST

static int32_t hold_worker(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    *(atomic_int *)user = 1;
    AWAIT(n_allowed > 0);
    return LI_DONE;
}

static int32_t finish_at_once(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    n_begun++;
    return LI_DONE;
}

static void count_stalled(void *n, const li_partition_progress *progress)
{
    *(int *)n += progress->is_stalled;
}

START_TEST(test_a_message_may_wait_for_a_job_that_is_inside_its_timeout)
{
    static atomic_int is_holding;
    li_function_spec ship = LI_FUNCTION_SPEC_INIT;
    int n_stalled = 0;

    ship.name = li_z("ship");
    ship.handler = finish_at_once;
    ship.timeout_ms = 100;
    MUST(li_config_set(engine, "mapping.stall_ms", 100, &why));
    MUST(li_function_add(engine, "export", hold_worker, &is_holding, &why));
    MUST(li_function_set_option(engine, "export", LI_OPTION_TIMEOUT_MS, 600000, NULL, &why));
    MUST(li_function_register(engine, &ship, NULL, &why));
    MUST(li_local_queue_add(engine, "orders", NULL, 0, &why));
    MUST(li_function_on_queue(engine, "ship", "orders", NULL, &why));
    MUST(li_engine_start(engine, 1, &why));
    MUST(li_invoke_event(engine, "export", LI_Z, "{}", LI_Z, NULL, NULL, &why));
    AWAIT(is_holding);
    MUST(li_message_send(engine, "orders", "7", &why));
    for (int i = 0; i < 10; i++) {
        nanosleep(&(struct timespec){ .tv_nsec = 100000000 }, NULL);
        MUST(li_mapping_progress(engine, NULL, 0, count_stalled, &n_stalled, &why));
    }
    ck_assert_int_eq(n_stalled, 0);
    n_allowed = 1;
    AWAIT(n_begun == 1);
}
END_TEST

Suite *suite_mapping_workers(void)
{
    Suite *suite = suite_create("mapping_workers");
    TCase *tcase = tcase_create("mapping_workers");

    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, test_esm_291_each_batch_is_committed_at_once_and_all_partitions_get_their_turn);
    tcase_add_test(tcase, test_no_batch_begins_after_a_shutdown_has);
    tcase_add_test(tcase, test_a_rebalance_waits_only_for_the_partitions_whose_handlers_run);
    tcase_add_test(tcase, test_esm_358_a_partition_goes_on_after_several_revocations_during_one_batch);
    tcase_add_loop_test(tcase, test_a_partition_waits_for_a_handler_that_has_timed_out, 0, 2);
    tcase_add_test(tcase, test_a_source_that_hangs_fails_the_health_check);
    tcase_add_test(tcase, test_a_plain_source_is_not_called_while_the_only_worker_runs_a_handler);
    tcase_add_test(tcase, test_an_updated_mapping_shows_the_handler_that_it_waits_for);
    tcase_add_test(tcase, test_a_message_may_wait_for_a_job_that_is_inside_its_timeout);
    suite_add_tcase(suite, tcase);
    return suite;
}

/* test_sqlite_sources.c - an engine on SQLite loses no record of a local stream, Kafka topic or table, and no message
 * of a local queue: not in a kill, not when the date jumps, and not when a mapping gives up. */
#include "support/kept_sources_cases.h"

#include <pthread.h>

#include "support/place.h"

enum { STREAM, TOPIC, TABLE, N_KINDS };

static li_local_stream *clicks;
static int kind;
static uint64_t retention_ms;

static void open_sqlite(li_engine_options *options)
{
    MUST(open_file(0, &options->queue, &options->store, &rig.err));
}

static void set_up(void)
{
    set_up_place();
    here.sync = LI_SYNC_NONE; /* a kill loses no written data */
    wiring_set_up(open_sqlite);
    kind = STREAM;
    retention_ms = 0;
    is_failing = 0;
}

static void tear_down(void)
{
    rig_tear_down();
    tear_down_place();
}

static void add_clicks(void)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_local_table_options table = LI_LOCAL_TABLE_OPTIONS_INIT;

    options.name = li_z("clicks");
    options.retention_ms = retention_ms;
    table.name = options.name;
    table.partition_key = li_z("id");
    if (kind == STREAM)
        MUST(li_local_stream_new(APP, &options, &clicks, &rig.err));
    else if (kind == TOPIC)
        MUST(li_local_log_new(APP, &options, &clicks, &rig.err));
    else
        MUST(li_local_table_new(APP, &table, &clicks, &rig.err));
}

static void restart_with_clicks(void)
{
    restart();
    add_clicks();
}

static li_status put_one(void)
{
    li_local_change change = LI_LOCAL_CHANGE_INIT;

    change.new_image = li_z("{\"id\":{\"S\":\"a\"}}");
    if (kind == STREAM)
        return li_local_stream_put(clicks, "key", LI_Z, "x", LI_Z, NULL);
    if (kind == TOPIC)
        return li_local_log_put(clicks, 0, "key", LI_Z, "x", LI_Z, NULL);
    return li_local_table_put(clicks, &change, NULL);
}

static void put_records(int n)
{
    for (int i = 0; i < n; i++)
        MUST(put_one());
}

static uint64_t count_records(void)
{
    li_local_stream_info info = { .size = sizeof info };

    MUST(li_local_stream_describe(clicks, &info));
    return info.n_records;
}

static void read_clicks(const char *function)
{
    MUST(li_function_add_records(APP, function, count_record, NULL, &rig.err));
    MUST(li_function_on_stream(APP, function, li_local_stream_get_arn(clicks), NULL, &rig.err));
}

static void copy_uuid(void *uuid, const li_mapping_info *info)
{
    memcpy(uuid, info->uuid, sizeof info->uuid);
}

/* That of the newest mapping. */
static const char *mapping_uuid(void)
{
    static char uuid[sizeof((li_mapping_info *)NULL)->uuid];

    ck_assert_uint_gt(li_mapping_each(APP, copy_uuid, uuid), 0);
    return uuid;
}

static void enable_mapping(int is_enabled)
{
    MUST(li_mapping_set_enabled(APP, mapping_uuid(), LI_Z, is_enabled, &rig.err));
}

/* ---- success means stored */

static void put_five_records(void)
{
    open_app();
    add_clicks();
    read_clicks("count");
    put_records(5);
}

START_TEST(test_records_survive_a_kill_and_a_weekend)
{
    kind = _i;
    in_killed_process(put_five_records);
    step_clock(60 * HOUR_MS);
    restart_with_clicks();
    ck_assert_uint_eq(count_records(), 5);
    read_clicks("count");
    await_runs(5);
    pass_time(2000);
    ck_assert_uint_eq(count_records(), 0);
    ck_assert_str_eq(watched.log, "");
}
END_TEST

enum { ENABLED, DISABLED, AFTER_SPLIT, N_STARTS };

static int start;

static li_status read_latest_clicks(void)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    spec.position = LI_POSITION_LATEST;
    spec.is_disabled = start == DISABLED;
    return li_function_on_stream(APP, "count", li_local_stream_get_arn(clicks), &spec, &rig.err);
}

static void put_around_a_new_mapping(void)
{
    open_app();
    add_clicks();
    MUST(li_function_add_records(APP, "count", count_record, NULL, &rig.err));
    put_records(2);
    if (start == AFTER_SPLIT && kind == STREAM)
        MUST(li_local_stream_split(clicks, 0));
    put_records(1);
    MUST(read_latest_clicks());
    put_records(5);
}

START_TEST(test_a_new_mapping_at_latest_skips_no_later_record_after_a_kill)
{
    kind = _i % N_KINDS;
    start = _i / N_KINDS;
    in_killed_process(put_around_a_new_mapping);
    restart_with_clicks();
    MUST(li_function_add_records(APP, "count", count_record, NULL, &rig.err));
    MUST(read_latest_clicks());
    enable_mapping(1);
    await_runs(5);
    run_a_while();
    ck_assert_int_eq(rig.n_runs, 5);
}
END_TEST

START_TEST(test_a_mapping_whose_starting_position_is_not_stored_is_refused)
{
    char uuid[sizeof((li_mapping_info *)NULL)->uuid];
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    kind = _i;
    restart_with_clicks();
    MUST(li_function_add_records(APP, "count", count_record, NULL, &rig.err));
    spec.function = li_z("count");
    spec.source_arn = li_z(li_local_stream_get_arn(clicks));
    spec.position = LI_POSITION_LATEST;
    watched.fail_at = watched.n_writes + 1;
    ck_assert_int_eq(li_mapping_create(APP, &spec, NULL, &rig.err), LI_E_IO);
    check_contains(rig.err.text, "starting position");
    ck_assert_uint_eq(li_mapping_each(APP, copy_uuid, uuid), 0);
    MUST(li_mapping_create(APP, &spec, NULL, &rig.err));
    put_records(1);
    await_runs(1);
}
END_TEST

START_TEST(test_a_put_that_is_not_stored_leaves_no_record)
{
    kind = _i;
    restart_with_clicks();
    read_clicks("count");
    watched.fail_at = watched.n_writes + 1;
    ck_assert_int_eq(put_one(), LI_E_IO);
    put_records(1);
    await_runs(1);
    watched.fail_at = 0;
    restart_with_clicks();
    ck_assert_uint_eq(count_records(), 1);
}
END_TEST

enum { N_THREADS = 8, PUTS_EACH = 25 };

static atomic_int n_writing, n_overlaps;

/* SQLite commits the writes that overlap together. */
static li_status write_slowly(void *self, const li_store_change *changes, size_t n, li_error *err)
{
    if (n_writing++ > 0)
        n_overlaps++;
    poll(NULL, 0, 2);
    n_writing--;
    return watch_write(self, changes, n, err);
}

static void *put_in_thread(void *n_stored)
{
    for (int i = 0; i < PUTS_EACH; i++)
        if (put_one() == LI_OK)
            ++*(atomic_int *)n_stored;
    return NULL;
}

/* One of the writes fails, while later records wait behind it. */
START_TEST(test_concurrent_puts_do_not_wait_for_each_other)
{
    pthread_t threads[N_THREADS];
    atomic_int n_stored = 0;

    kind = _i;
    restart();
    watched.ops.write = write_slowly;
    restart_with_clicks();
    watched.n_writes = 0;
    watched.fail_at = 10;
    for (int i = 0; i < N_THREADS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, put_in_thread, &n_stored), 0);
    for (int i = 0; i < N_THREADS; i++)
        pthread_join(threads[i], NULL);
    ck_assert_int_gt(n_overlaps, 0);
    ck_assert_int_eq(n_stored, N_THREADS * PUTS_EACH - 1);
    ck_assert_uint_eq(count_records(), (uint64_t)n_stored);
    watched.fail_at = 0;
    restart_with_clicks();
    read_clicks("count");
    await_runs(n_stored);
}
END_TEST

START_TEST(test_a_running_mapping_gets_each_record_of_concurrent_puts)
{
    pthread_t threads[N_THREADS];
    atomic_int n_stored = 0;

    kind = _i;
    restart_with_clicks();
    read_clicks("count");
    MUST(li_engine_start(APP, 2, &rig.err));
    for (int i = 0; i < N_THREADS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, put_in_thread, &n_stored), 0);
    for (int i = 0; i < N_THREADS; i++)
        pthread_join(threads[i], NULL);
    while (rig.n_runs < N_THREADS * PUTS_EACH)
        poll(NULL, 0, 1);
    MUST(li_engine_stop(APP, 10000, NULL, NULL));
    ck_assert_int_eq(rig.n_runs, N_THREADS * PUTS_EACH);
}
END_TEST

static void put_when_accepted(void *user, li_status status, const li_id *id)
{
    (void)user;
    (void)id;
    ck_assert_int_eq(status, LI_OK);
    put_records(1);
}

/* The put commits the send too, and so runs its callback. */
START_TEST(test_the_callback_of_a_send_may_put_during_a_put)
{
    kind = _i;
    restart_with_clicks();
    MUST(li_event_submit(APP, "scripted", LI_Z, "1", LI_Z, NULL, put_when_accepted, NULL, &rig.err));
    put_records(1);
    ck_assert_uint_eq(count_records(), 2);
}
END_TEST

static void forward_an_event(void)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;
    char options[300];
    int n_writes;

    open_app();
    add_clicks();
    snprintf(options, sizeof options, "{\"ruleName\":\"r\",\"pattern\":{\"source\":[\"shop\"]},\"targetArn\":\"%s\"}",
             li_local_stream_get_arn(clicks));
    spec.kind = li_z("events");
    spec.id = li_z("forward");
    spec.options = li_z(options);
    MUST(li_services_add(APP, &rig.err));
    MUST(li_trigger_put(APP, &spec, NULL, &rig.err));
    n_writes = watched.n_writes;
    MUST(li_trigger_occur(APP, "events", LI_Z, "{\"source\":\"shop\",\"detailType\":\"click\",\"detail\":{}}", LI_Z,
                          NULL, &rig.err));
    ck_assert_int_eq(watched.n_writes, n_writes); /* the trigger has used submit */
}

START_TEST(test_a_forwarded_event_survives_a_kill)
{
    in_killed_process(forward_an_event);
    restart_with_clicks();
    ck_assert_uint_eq(count_records(), 1);
}
END_TEST

/* ---- retention and capacity */

/* The mapping has finished two records of five. */
static void disable_a_mapping_halfway(void)
{
    restart_with_clicks();
    read_clicks("count");
    put_records(2);
    await_runs(2);
    enable_mapping(0);
    run_what_is_due();
    put_records(3);
}

START_TEST(test_the_default_retention_spares_what_a_disabled_mapping_needs)
{
    kind = _i % N_KINDS;
    disable_a_mapping_halfway();
    if (_i >= N_KINDS) {
        rig_close();
        step_clock(21 * DAY_MS);
        restart_with_clicks();
        read_clicks("count");
    }
    pass_time(2 * DAY_MS);
    ck_assert_uint_eq(count_records(), 3);
    enable_mapping(1);
    await_runs(5);
    ck_assert_str_eq(watched.log, "");
}
END_TEST

START_TEST(test_the_records_of_a_removed_mapping_expire)
{
    disable_a_mapping_halfway();
    pass_time(2 * DAY_MS);
    ck_assert_uint_eq(count_records(), 3);
    MUST(li_mapping_remove(APP, mapping_uuid(), LI_Z, &rig.err));
    pass_time(2000);
    ck_assert_uint_eq(count_records(), 0);
    check_contains(watched.log, "deleted 3 unread records");
}
END_TEST

START_TEST(test_a_retention_that_the_program_has_set_applies)
{
    retention_ms = DAY_MS;
    disable_a_mapping_halfway();
    pass_time(2 * DAY_MS);
    ck_assert_uint_eq(count_records(), 0);
}
END_TEST

START_TEST(test_records_without_a_mapping_expire_once_the_engine_has_run)
{
    restart_with_clicks();
    put_records(2);
    rig_close();
    step_clock(2 * DAY_MS);
    restart_with_clicks();
    MUST(li_engine_prune(APP, &rig.err));
    put_records(1);
    ck_assert_uint_eq(count_records(), 3);
    run_what_is_due();
    ck_assert_uint_eq(count_records(), 1);
}
END_TEST

START_TEST(test_a_job_queue_in_memory_spares_records_too)
{
    watched.is_in_memory = 1;
    kind = _i;
    disable_a_mapping_halfway();
    pass_time(2 * DAY_MS);
    ck_assert_uint_eq(count_records(), 3);
}
END_TEST

/* Only the two finished records make room, although another mapping reads all and the disabled one has no reader. */
START_TEST(test_a_full_stream_spares_what_a_disabled_mapping_needs)
{
    li_local_stream_info info = { .size = sizeof info };

    kind = _i;
    disable_a_mapping_halfway();
    restart_with_clicks();
    MUST(li_local_stream_describe(clicks, &info));
    MUST(li_config_set(APP, "limits.local_stream_bytes", (int64_t)info.n_bytes + 50, &rig.err));
    put_records(1);
    read_clicks("other");
    await_runs(2 + 5);
    put_records(1);
    ck_assert_int_eq(put_one(), LI_E_FULL);
}
END_TEST

/* ---- batches that are given up */

typedef struct failed_jobs {
    int n;
    int n_records;
    li_id last;
    int32_t condition;
} failed_jobs;

static int32_t note_failed_job(void *user, const li_failed_event *event)
{
    failed_jobs *jobs = user;
    char payload[8000];

    snprintf(payload, sizeof payload, "%.*s", (int)event->payload.len, event->payload.ptr);
    for (const char *at = payload; (at = strstr(at, "\"eA==\"")) != NULL; at++)
        jobs->n_records++;
    jobs->n++;
    jobs->last = event->id;
    jobs->condition = event->condition;
    ck_assert_str_eq(event->function, "count");
    return 0;
}

static failed_jobs list_failed_jobs(void)
{
    failed_jobs jobs = { 0 };

    MUST(li_event_each_failed(APP, NULL, 0, note_failed_job, &jobs, &rig.err));
    return jobs;
}

static void restart_failing(li_mapping_spec spec)
{
    restart_with_clicks();
    is_failing = 1;
    MUST(li_local_queue_add(APP, "reports", NULL, 0, &rig.err));
    MUST(li_function_add(APP, "count", report_first_record, NULL, &rig.err));
    MUST(li_function_on_stream(APP, "count", "clicks", &spec, &rig.err));
}

static li_mapping_spec one_attempt(void)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    spec.max_attempts = 1;
    return spec;
}

static li_mapping_info describe_mapping(void)
{
    li_mapping_info info = { .size = sizeof info };

    MUST(li_mapping_describe(APP, mapping_uuid(), LI_Z, &info));
    return info;
}

static int32_t fail_first_and_succeed(li_invocation *invocation, void *environment, void *user)
{
    li_batch_fail(invocation, li_batch_next(invocation), "no such click");
    return note_run(invocation, environment, user);
}

START_TEST(test_a_retried_batch_fails_again_if_its_handler_fails_a_record_and_returns_success)
{
    failed_jobs jobs;

    restart_failing(one_attempt());
    put_records(5);
    await_runs(1);
    run_a_while();
    jobs = list_failed_jobs();
    MUST(li_function_add(APP, "count", fail_first_and_succeed, NULL, &rig.err));
    MUST(li_function_set_option(APP, "count", LI_OPTION_RETRIES, 0, NULL, &rig.err));
    MUST(li_event_redrive(APP, &jobs.last, NULL, &rig.err));
    await_runs(2);
    ck_assert_int_eq(list_failed_jobs().n_records, 5);
}
END_TEST

/* _i: the mapping has an on-failure destination. */
START_TEST(test_a_batch_that_runs_out_of_retries_becomes_a_failed_job)
{
    li_mapping_spec spec = one_attempt();
    failed_jobs jobs;

    if (_i)
        spec.on_failure = li_z(QUEUE_ARN("reports"));
    restart_failing(spec);
    put_records(5);
    await_runs(1);
    while (_i && li_local_queue_count(queue_named("reports")) == 0)
        run_what_is_due();
    run_a_while();
    ck_assert_uint_eq(describe_mapping().dead_letters, 5);
    ck_assert_uint_eq(describe_mapping().dropped, 0);
    restart_failing(spec);
    jobs = list_failed_jobs();
    ck_assert_int_eq(jobs.n, 1);
    ck_assert_int_eq(jobs.n_records, 5);

    MUST(li_function_set_option(APP, "count", LI_OPTION_RETRIES, 0, NULL, &rig.err));
    MUST(li_event_redrive(APP, &jobs.last, NULL, &rig.err));
    await_runs(2);
    jobs = list_failed_jobs();
    ck_assert_int_eq(jobs.n_records, 5); /* the handler has reported a record again */

    is_failing = 0;
    MUST(li_event_redrive(APP, &jobs.last, NULL, &rig.err));
    await_runs(3);
    ck_assert_int_eq(list_failed_jobs().n, 0);
}
END_TEST

START_TEST(test_records_beyond_their_age_become_jobs_that_fit_an_event)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    failed_jobs jobs;

    spec.max_age_ms = HOUR_MS;
    restart_failing(spec);
    put_records(5);
    rig_close();
    step_clock(21 * DAY_MS);
    restart_failing(spec);
    MUST(li_config_set(APP, "limits.async_request_bytes", 1500, &rig.err));
    run_a_while();
    jobs = list_failed_jobs();
    ck_assert_int_gt(jobs.n, 1);
    ck_assert_int_eq(jobs.n_records, 5);
    ck_assert_int_eq(jobs.condition, LI_CONDITION_EVENT_AGE_EXCEEDED);
    is_failing = 0;
    MUST(li_event_redrive(APP, &jobs.last, NULL, &rig.err));
    await_runs(1);
}
END_TEST

START_TEST(test_a_record_that_is_too_large_for_an_event_becomes_a_failed_job)
{
    kind = TOPIC;
    restart_with_clicks();
    MUST(li_config_set(APP, "limits.sync_request_bytes", 100, &rig.err));
    MUST(li_function_add(APP, "count", note_run, NULL, &rig.err));
    MUST(li_function_on_stream(APP, "count", "clicks", NULL, &rig.err));
    put_records(1);
    run_a_while();
    pass_time(MINUTE_MS);
    ck_assert_int_eq(list_failed_jobs().n_records, 1);
    ck_assert_uint_eq(describe_mapping().dropped, 0);
}
END_TEST

START_TEST(test_a_batch_waits_in_its_stream_while_failed_jobs_fill_the_queue)
{
    failed_jobs jobs;

    restart_failing(one_attempt());
    MUST(li_config_set(APP, "limits.queued_events", 1, &rig.err));
    put_records(1);
    await_runs(1);
    put_records(2);
    await_runs(2);
    pass_time(2 * DAY_MS);
    jobs = list_failed_jobs();
    ck_assert_int_eq(jobs.n_records, 1);
    ck_assert_uint_eq(count_records(), 2);
    MUST(li_event_discard(APP, &jobs.last, &rig.err));
    pass_time(HOUR_MS);
    ck_assert_int_eq(list_failed_jobs().n_records, 2);
}
END_TEST

START_TEST(test_failure_records_that_fill_half_of_their_queue_are_unhealthy)
{
    li_mapping_spec spec = one_attempt();

    spec.on_failure = li_z(QUEUE_ARN("reports"));
    restart_failing(spec);
    MUST(li_config_set(APP, "limits.local_queue_bytes", 1000, &rig.err));
    MUST(li_engine_check_backends(APP, &rig.err));
    put_records(1);
    while (li_local_queue_count(queue_named("reports")) == 0)
        run_what_is_due();
    ck_assert_int_eq(li_engine_check_backends(APP, &rig.err), LI_E_IO);
    check_contains(rig.err.text, "reports fill half of limits.local_queue_bytes");
}
END_TEST

Suite *suite_sqlite_sources(void)
{
    Suite *suite = suite_create("sqlite_sources");
    TCase *tcase = tcase_create("restarts");

    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_set_timeout(tcase, 30);
    tcase_add_loop_test(tcase, test_records_survive_a_kill_and_a_weekend, 0, N_KINDS);
    tcase_add_loop_test(tcase, test_a_new_mapping_at_latest_skips_no_later_record_after_a_kill, 0, N_STARTS * N_KINDS);
    tcase_add_loop_test(tcase, test_a_mapping_whose_starting_position_is_not_stored_is_refused, 0, N_KINDS);
    tcase_add_loop_test(tcase, test_a_put_that_is_not_stored_leaves_no_record, 0, N_KINDS);
    tcase_add_loop_test(tcase, test_concurrent_puts_do_not_wait_for_each_other, 0, N_KINDS);
    tcase_add_loop_test(tcase, test_a_running_mapping_gets_each_record_of_concurrent_puts, 0, N_KINDS);
    tcase_add_loop_test(tcase, test_the_callback_of_a_send_may_put_during_a_put, 0, N_KINDS);
    tcase_add_test(tcase, test_a_forwarded_event_survives_a_kill);
    tcase_add_loop_test(tcase, test_the_default_retention_spares_what_a_disabled_mapping_needs, 0, 2 * N_KINDS);
    tcase_add_test(tcase, test_the_records_of_a_removed_mapping_expire);
    tcase_add_test(tcase, test_a_retention_that_the_program_has_set_applies);
    tcase_add_test(tcase, test_records_without_a_mapping_expire_once_the_engine_has_run);
    tcase_add_loop_test(tcase, test_a_job_queue_in_memory_spares_records_too, 0, N_KINDS);
    tcase_add_loop_test(tcase, test_a_full_stream_spares_what_a_disabled_mapping_needs, 0, N_KINDS);
    tcase_add_loop_test(tcase, test_a_batch_that_runs_out_of_retries_becomes_a_failed_job, 0, 2);
    tcase_add_test(tcase, test_a_retried_batch_fails_again_if_its_handler_fails_a_record_and_returns_success);
    tcase_add_test(tcase, test_records_beyond_their_age_become_jobs_that_fit_an_event);
    tcase_add_test(tcase, test_a_record_that_is_too_large_for_an_event_becomes_a_failed_job);
    tcase_add_test(tcase, test_a_batch_waits_in_its_stream_while_failed_jobs_fill_the_queue);
    tcase_add_test(tcase, test_failure_records_that_fill_half_of_their_queue_are_unhealthy);
    add_kept_queue_cases(tcase);
    suite_add_tcase(suite, tcase);
    return suite;
}

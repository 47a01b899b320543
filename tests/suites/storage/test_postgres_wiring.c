/* test_postgres_wiring.c - the short calls, li_engine_prune and consumers, in processes that share a database. */
#include <lambdainvoke/services.h>

#include "support/wiring_rig.h"

#include <lambdainvoke/postgres.h>

#include "support/postgres.h"
#include "support/wait.h"

static pg_server server;

/* The next start waits for the lock of a killed process until its TTL has passed. */
static void open_postgres(li_engine_options *options)
{
    const li_part *part = li_part_postgres();
    const char *uri = pg_uri(&server, watched.kill_at ? "&ttl=2000" : "");

    MUST(li_part_open(&part, 1, uri, LI_Z, NULL, &options->queue, &options->store, &rig.err));
}

static void set_up(void)
{
    pg_ask(&server, "SET client_min_messages = error; DROP SCHEMA IF EXISTS lambdainvoke CASCADE");
    wiring_set_up(open_postgres);
}

static void start_server(void)
{
    ck_assert_int_eq(pg_start(&server), 0);
}

static void stop_server(void)
{
    pg_end(&server);
}

static li_engine *open_process(void)
{
    li_engine *engine;

    MUST(li_jobs_open(&engine, li_part_postgres(), pg_uri(&server, ""), NULL, NULL, &rig.err));
    add_brief_function(engine, "job");
    MUST(li_local_queue_add(engine, "orders", NULL, 0, &rig.err));
    return engine;
}

START_TEST(test_a_prune_does_not_declare_what_another_process_has_kept)
{
    li_engine *other = open_process();
    li_trigger_spec kept = LI_TRIGGER_SPEC_INIT;

    restart();
    put_schedule("job", "weekly", "rate(7 days)");
    kept.kind = li_z("schedule");
    kept.id = li_z("weekly");
    kept.function = li_z("job");
    kept.options = li_z("{\"expression\":\"rate(7 days)\"}");
    MUST(li_trigger_put(other, &kept, NULL, &rig.err));
    MUST(li_engine_free(other));
    for (int start = 0; start < 2; start++) {
        MUST(li_engine_prune(APP, &rig.err));
        restart();
    }
    ck_assert_str_eq(trigger_ids(), "weekly ");
}
END_TEST

START_TEST(test_a_schedule_follows_the_unique_key_of_another_process_and_logs_skipped_runs)
{
    li_engine *other = open_process();
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;

    restart();
    put_schedule("job", "hourly", "rate(1 hour)");
    MUST(li_function_pause(APP, "job", LI_Z, &rig.err));
    spec.id = li_z("hourly");
    spec.unique_key = li_z("k");
    MUST(li_trigger_update(other, &spec, &rig.err));
    MUST(li_engine_free(other));
    MUST(li_settings_refresh(APP, &rig.err));
    for (int hour = 0; hour < 2; hour++) {
        check_lacks(watched.log, "skipped");
        step_clock(HOUR_MS);
        run_what_is_due();
    }
    check_contains(watched.log, "job: skipped a run of the schedule hourly, because the job ");
    ck_assert_str_eq(pg_ask(&server, "SELECT count(*) FROM lambdainvoke.event"), "1");
}
END_TEST

/* Deletes the rows with these keys, and replaces the log of changes, as the restore of an older dump does. */
static void lose_rows(const char *keys)
{
    char sql[400];

    snprintf(sql, sizeof sql,
             "SET session_replication_role = replica; DELETE FROM lambdainvoke.setting WHERE key IN (%s); "
             "UPDATE lambdainvoke.change SET stamp = stamp / 2; RESET session_replication_role",
             keys);
    pg_ask(&server, sql);
}

static int has_logged_after_step(const char *text)
{
    run_what_is_due();
    return strstr(watched.log, text) != NULL;
}

START_TEST(test_a_process_stores_its_function_and_schedules_again_after_a_restore)
{
    static const char list[] =
        "SELECT string_agg(convert_from(key, 'UTF8'), ' ' ORDER BY key) FROM lambdainvoke.setting "
        "WHERE key IN ('late', 'late:$LATEST', 'late-schedule-1', 'named', 'foreign')";
    li_engine *other = open_process();

    restart();
    add_brief_function(other, "foreign");
    MUST(li_engine_free(other));
    add_brief_function(APP, "late");
    configure(&rig.w, "late", 1, -1, NULL, NULL);
    MUST(li_function_on_schedule(APP, "late", "rate(1 hour)", &rig.err));
    put_schedule("job", "named", "rate(1 day)");
    lose_rows("'late', 'late:$LATEST', 'late-schedule-1', 'named', 'foreign'");
    if (_i == 1)
        watched.fail_at = watched.n_writes + 1;
    ck_assert_int_eq(li_trigger_remove(APP, "missing", LI_Z, NULL), LI_E_NOT_FOUND); /* this reads the changes */
    ck_assert_int_eq(li_engine_check_backends(APP, NULL), _i == 1 ? LI_E_IO : LI_OK);
    WAIT_UNTIL(has_logged_after_step("the trigger named was missing"));
    check_contains(watched.log, "late: the function was missing from the database");
    ck_assert_str_eq(pg_ask(&server, list), "late late-schedule-1 late:$LATEST named");
    MUST(li_engine_check_backends(APP, &rig.err));
    send_event(&rig.w, "late", "{}");
}
END_TEST

START_TEST(test_a_rate_outlasts_a_restore)
{
    restart();
    MUST(li_jobs_set_rate_limit(APP, "job", 2, HOUR_MS, &rig.err));
    run_what_is_due();
    lose_rows("'job'");
    ck_assert_int_eq(li_trigger_remove(APP, "missing", LI_Z, NULL), LI_E_NOT_FOUND); /* this reads the changes */
    WAIT_UNTIL(has_logged_after_step("job: the function was missing from the database"));
    ck_assert_str_eq(pg_ask(&server, "SELECT count(value) FROM lambdainvoke.setting WHERE tab = 'shared-rate'"), "1");
    for (int i = 0; i < 5; i++)
        send_event(&rig.w, "job", "{}");
    await_runs(2);
}
END_TEST

START_TEST(test_a_replica_that_refreshes_by_hand_finds_the_stored_trigger)
{
    li_engine *replica = open_process();

    MUST(li_function_on_upload(replica, "job", "first", &rig.err));
    MUST(li_settings_refresh(replica, &rig.err));
    restart();
    MUST(li_function_on_upload(APP, "job", "first", &rig.err));
    MUST(li_function_on_upload(APP, "job", "second", &rig.err));
    MUST(li_function_on_upload(replica, "job", "second", &rig.err));
    MUST(li_engine_free(replica));
    restart();
    ck_assert_uint_eq(upload(APP, "first") + upload(APP, "second"), 2);
}
END_TEST

START_TEST(test_a_running_process_loses_no_event_during_a_rollout)
{
    li_engine *running = open_process();

    restart();
    MUST(li_function_on_upload(running, "job", "first", &rig.err));
    MUST(li_function_on_upload(running, "job", "second", &rig.err));
    MUST(li_function_on_upload(running, "scripted", "third", &rig.err));
    restart();
    MUST(li_function_on_upload(APP, "job", "first", &rig.err));
    MUST(li_function_on_upload(APP, "job", "third", &rig.err));
    MUST(li_function_on_upload(APP, "job", "fourth", &rig.err));
    MUST(li_settings_refresh(running, &rig.err));
    ck_assert_uint_eq(upload(running, "second"), 1);
    ck_assert_uint_eq(upload(running, "third"), 1);
    ck_assert_uint_eq(upload(running, "fourth"), 1);

    restart(); /* this run removes the second trigger, and creates it again */
    MUST(li_trigger_remove(APP, "job-s3-2", LI_Z, &rig.err));
    MUST(li_settings_refresh(running, &rig.err));
    MUST(li_function_on_upload(APP, "job", "second", &rig.err));
    MUST(li_settings_refresh(running, &rig.err));
    ck_assert_uint_eq(upload(running, "second"), 1);
    MUST(li_engine_free(running));
}
END_TEST

static uint64_t upload_after_refresh(li_engine *engine, const char *bucket)
{
    MUST(li_settings_refresh(engine, &rig.err));
    return upload(engine, bucket);
}

START_TEST(test_a_split_trigger_loses_no_event)
{
    li_engine *newer = open_process();

    restart();
    MUST(li_function_on_upload(APP, "job", "pics", &rig.err));
    MUST(li_function_on(newer, "job", "s3", "{\"bucket\":\"pics\",\"prefix\":\"a/\"}", &rig.err));
    MUST(li_settings_refresh(APP, &rig.err));
    MUST(li_function_on(newer, "job", "s3", "{\"bucket\":\"pics\",\"prefix\":\"in/\"}", &rig.err));
    ck_assert_uint_eq(upload_after_refresh(APP, "pics"), 1);
    restart();
    MUST(li_function_on_upload(APP, "job", "pics", &rig.err));
    ck_assert_uint_eq(upload_after_refresh(newer, "pics"), 1);
    MUST(li_engine_free(newer));
}
END_TEST

static void pass_renewals(int n)
{
    while (n-- > 0)
        pass_time(5000);
}

START_TEST(test_a_restart_of_the_old_version_does_not_undo_a_rename)
{
    enum { OLD_ONLY_STARTS, OPERATOR_REMOVES, OLD_PRUNES, NEW_PRUNES };
    li_engine *older = open_process();

    restart();
    MUST(li_function_on_upload(APP, "job", "docs", &rig.err));
    run_what_is_due();
    MUST(li_function_add(older, "old", note_run, NULL, &rig.err));
    MUST(li_function_on_upload(older, "old", "docs", &rig.err));
    if (_i == OPERATOR_REMOVES)
        MUST(li_trigger_remove(older, "old-s3-1", LI_Z, &rig.err));
    else if (_i != OLD_ONLY_STARTS)
        MUST(li_engine_prune(_i == OLD_PRUNES ? older : APP, &rig.err));
    MUST(li_engine_free(older));
    MUST(li_settings_refresh(APP, &rig.err));
    pass_renewals(1);
    ck_assert_uint_eq(upload(APP, "docs"), 1);
    await_runs(1);
    restart();
    ck_assert_str_eq(trigger_ids(), "job-s3-1 ");
}
END_TEST

static void on_topic(li_engine *engine, const char *topic, const char *more)
{
    char options[200];

    snprintf(options, sizeof options, "{\"topic\":\"arn:aws:sns:us-east-1:000000000000:%s\"%s}", topic, more);
    MUST(li_function_on(engine, "job", "sns", options, &rig.err));
}

/* Returns the number of triggers that fire. */
static int publish_after_refresh(li_engine *engine, const char *topic)
{
    uint64_t n = 0;
    char event[200];

    snprintf(event, sizeof event, "{\"topic\":\"arn:aws:sns:us-east-1:000000000000:%s\",\"message\":\"a\"}", topic);
    MUST(li_settings_refresh(engine, &rig.err));
    MUST(li_services_add(engine, &rig.err));
    MUST(li_trigger_occur(engine, "sns", LI_Z, event, LI_Z, &n, &rig.err));
    return (int)n;
}

START_TEST(test_an_old_process_fires_its_own_trigger_and_each_event_once)
{
    li_engine *older = open_process();

    on_topic(older, "placed", "");
    on_topic(older, "news", "");
    MUST(li_engine_step(older, NULL));
    restart();
    on_topic(APP, "paid", "");
    if (_i == 1)
        on_topic(APP, "inserted", "");
    on_topic(APP, "news", ",\"filterScope\":\"MessageBody\"");
    run_what_is_due();
    ck_assert_int_eq(publish_after_refresh(older, "placed"), 1);
    ck_assert_int_eq(publish_after_refresh(older, "paid"), 1);
    ck_assert_int_eq(publish_after_refresh(older, "news"), 1);
    ck_assert_int_eq(publish_after_refresh(APP, "news"), 1);
    MUST(li_engine_free(older));
    pass_renewals(1);
    ck_assert_int_eq(publish_after_refresh(APP, "placed"), 0);
    older = open_process();
    on_topic(older, "placed", "");
    ck_assert_int_eq(publish_after_refresh(APP, "placed"), 1);
    MUST(li_engine_free(older));
}
END_TEST

START_TEST(test_a_sender_that_has_stored_nothing_follows_the_triggers)
{
    li_engine *sender = open_process();
    const li_member message[] = { li_member_text("topic", "arn:aws:sns:us-east-1:000000000000:paid"),
                                  li_member_text("message", "a"),
                                  li_member_text("@stored", NULL) }; /* as C++ publishes */
    uint64_t n = 0;

    MUST(li_services_add(sender, &rig.err));
    ck_assert_int_eq(li_s3_upload(sender, "pics", "cat.jpg", 1, NULL), LI_E_NOT_FOUND);
    restart();
    MUST(li_function_on_upload(APP, "job", "pics", &rig.err));
    on_topic(APP, "paid", "");
    poll(NULL, 0, 150); /* the age at which a sender reads the changes */
    if (_i == 0)
        MUST(li_s3_upload(sender, "pics", "cat.jpg", 1, &rig.err));
    else
        MUST(li_trigger_occur_with(sender, "sns", LI_Z, message, 3, NULL, NULL, &n, &rig.err));
    WAIT_UNTIL(li_engine_step(APP, NULL) == LI_OK && rig.n_runs == 1);
    MUST(li_engine_free(sender));
}
END_TEST

START_TEST(test_the_end_of_an_old_web_server_does_not_undo_a_rollout)
{
    li_engine *older = open_process();
    li_engine *newer = open_process();

    restart();
    on_topic(APP, "placed", "");
    restart();
    on_topic(APP, "paid", "");
    restart();
    on_topic(older, "placed", "");
    on_topic(newer, "paid", "");
    MUST(li_engine_free(older));
    MUST(li_engine_free(newer));
    ck_assert_int_eq(publish_after_refresh(APP, "paid"), 1);
}
END_TEST

START_TEST(test_a_process_that_has_missed_a_change_leaves_one_version_current)
{
    li_engine *newer = open_process();

    restart();
    on_topic(APP, "placed", "");
    MUST(li_settings_refresh(newer, &rig.err));
    on_topic(newer, "paid", "");
    restart();
    on_topic(APP, "placed", "");
    run_what_is_due();
    MUST(li_engine_free(newer));
    restart();
    ck_assert_int_eq(publish_after_refresh(APP, "placed") + publish_after_refresh(APP, "paid"), 1);
}
END_TEST

START_TEST(test_a_prune_revives_the_triggers_that_an_old_version_has_ended)
{
    li_engine *sender = open_process();
    li_engine *older = open_process();

    restart();
    on_topic(APP, "paid", "");
    on_topic(older, "placed", "");
    MUST(li_engine_step(older, NULL));
    MUST(li_engine_free(older));
    ck_assert_int_eq(publish_after_refresh(sender, "paid"), 0);
    MUST(li_engine_prune(APP, &rig.err));
    ck_assert_int_eq(publish_after_refresh(sender, "paid"), 1);
    ck_assert_int_eq(publish_after_refresh(sender, "placed"), 0);
    MUST(li_engine_free(sender));
}
END_TEST

static void declare_schedule(const char *expression)
{
    li_engine *worker = open_process();

    MUST(li_function_on_schedule(worker, "job", expression, &rig.err));
    MUST(li_engine_step(worker, NULL));
    MUST(li_engine_free(worker));
}

/* The test's clock is hours ahead of the workers', so the rollback finds a missed run. */
START_TEST(test_a_rollback_resumes_a_schedule)
{
    declare_schedule("rate(2 hours)");
    declare_schedule("rate(900 days)");
    set_date((int64_t)time(NULL) * 1000 + 3 * HOUR_MS);
    restart();
    MUST(li_function_on_schedule(APP, "job", "rate(2 hours)", &rig.err));
    WAIT_UNTIL(li_engine_step(APP, NULL) == LI_OK && rig.n_runs == 1);
    check_contains(rig.event, "job-schedule-1\"");
}
END_TEST

static void *declare_together(void *engine)
{
    static const char *const subjects[] = { "red", "green", "blue" };
    li_status status = li_function_on_queue(engine, "job", QUEUE_ARN("orders"), NULL, NULL);

    for (int i = 0; status == LI_OK && i < 3; i++)
        status = li_function_on_upload(engine, "job", subjects[i], NULL);
    return status == LI_OK ? engine : NULL;
}

START_TEST(test_processes_that_start_together_store_their_wiring_once)
{
    li_engine *engines[4];
    pthread_t threads[4];
    void *result;

    for (int i = 0; i < 4; i++)
        engines[i] = open_process();
    for (int i = 0; i < 4; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, declare_together, engines[i]), 0);
    for (int i = 0; i < 4; i++) {
        pthread_join(threads[i], &result);
        ck_assert_ptr_nonnull(result);
        MUST(li_engine_free(engines[i]));
    }
    restart();
    ck_assert_str_eq(trigger_ids(), "job-s3-1 job-s3-2 job-s3-3 ");
    ck_assert_uint_eq(count_mappings(), 1);
}
END_TEST

/* ---- consumers */

static atomic_int n_released;

static void count_release(void *user)
{
    (void)user;
    n_released++;
}

static li_mapping *consume(li_engine *engine, li_record_handler handler)
{
    li_consume_options options = LI_CONSUME_OPTIONS_INIT;
    li_mapping *mapping;

    options.release = count_release;
    MUST(li_consume(engine, NULL, NULL, "orders", handler, &options, &mapping, &rig.err));
    MUST(li_engine_start(engine, 1, &rig.err));
    return mapping;
}

/* Registers "job" for poll mode, or with a handler under this symbol. */
static void register_job(li_engine *engine, const char *binding, uint32_t timeout_ms)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("job");
    spec.binding = li_z(binding);
    spec.handler = strcmp(binding, "poll:") == 0 ? NULL : note_run;
    spec.timeout_ms = timeout_ms;
    MUST(li_function_register(engine, &spec, NULL, &rig.err));
}

START_TEST(test_a_process_keeps_its_binding_and_takes_the_settings_of_another)
{
    static const struct {
        const char *own, *other;
    } bindings[] = { { "c:job", "poll:" }, { "c:job", "c:canary" }, { "poll:", "c:job" } };
    li_engine *other = open_process();
    li_invocation *taken = NULL;

    APP = open_process();
    register_job(APP, bindings[_i].own, 5000);
    register_job(other, bindings[_i].other, 7000);
    MUST(li_engine_free(other));
    WAIT_UNTIL(li_settings_refresh(APP, NULL) == LI_OK && describe("job").timeout_ms == 7000);
    MUST(li_invoke_event(APP, "job", LI_Z, "{}", LI_Z, NULL, NULL, &rig.err));
    if (strcmp(bindings[_i].own, "poll:") == 0) {
        MUST(li_next(APP, "job", LI_Z, 30000, &taken));
        ck_assert_ptr_nonnull(taken);
        MUST(li_respond(taken, "{}", LI_Z));
        run_what_is_due();
    } else {
        WAIT_WHILE(rig.n_runs == 0)
            run_what_is_due();
    }
    MUST(li_engine_stop(APP, 60000, NULL, NULL));
}
END_TEST

START_TEST(test_a_consumer_outlives_that_of_another_process)
{
    enum { PLAIN, IN_POLL_MODE, REMOVES_ITS_FUNCTION };
    li_engine *other = open_process();
    li_mapping *removed;

    n_released = 0;
    APP = open_process();
    consume(APP, count_record);
    removed = consume(other, _i == IN_POLL_MODE ? NULL : count_record);
    MUST(li_mapping_remove(other, li_mapping_get_uuid(removed), LI_Z, &rig.err));
    WAIT_UNTIL(n_released == 1);
    if (_i == REMOVES_ITS_FUNCTION)
        MUST(li_function_remove(other, "orders", LI_Z, &rig.err));
    MUST(li_engine_stop(other, 60000, NULL, NULL));
    MUST(li_engine_free(other));
    MUST(li_settings_refresh(APP, &rig.err));
    MUST(li_message_send(APP, "orders", "a book", &rig.err));
    WAIT_UNTIL(rig.n_runs == 1);
    MUST(li_engine_check_backends(APP, &rig.err));

    MUST(li_function_remove(APP, "orders", LI_Z, &rig.err));
    ck_assert_int_ne(li_engine_check_backends(APP, &rig.err), LI_OK);
    check_contains(rig.err.text, "its function was removed");
    MUST(li_engine_stop(APP, 60000, NULL, NULL));
}
END_TEST

START_TEST(test_a_refused_consumer_leaves_no_function)
{
    li_function *function;

    APP = open_process();
    MUST(li_config_set(APP, "limits.mappings", 1, &rig.err));
    MUST(li_function_on_queue(APP, "job", "orders", NULL, &rig.err));
    ck_assert_int_eq(li_consume(APP, NULL, NULL, "orders", count_record, NULL, NULL, NULL), LI_E_FULL);
    restart();
    ck_assert_int_eq(li_function_get(APP, "orders", LI_Z, &function), LI_E_NOT_FOUND);
}
END_TEST

START_TEST(test_a_process_whose_clock_is_behind_counts_as_running)
{
    li_engine *behind = open_process();

    set_date((int64_t)time(NULL) * 1000 + HOUR_MS);
    restart();
    run_what_is_due();
    on_topic(behind, "news", "");
    MUST(li_engine_step(behind, NULL));
    MUST(li_settings_refresh(APP, &rig.err));
    pass_renewals(4);
    ck_assert_int_eq(publish_after_refresh(APP, "news"), 1);
    pass_renewals(3);
    ck_assert_int_eq(publish_after_refresh(APP, "news"), 0);
    MUST(li_engine_free(behind));
}
END_TEST

static li_engine *run_with_filter(const char *more)
{
    li_engine *engine = open_process();

    on_topic(engine, "news", more);
    MUST(li_engine_step(engine, NULL));
    return engine;
}

START_TEST(test_an_old_process_that_restarts_doubles_no_event_once_it_runs)
{
    li_engine *engines[3];

    engines[0] = run_with_filter("");
    engines[1] = run_with_filter(",\"filterScope\":\"MessageBody\"");
    engines[2] = run_with_filter("");
    for (int i = 0; i < 3; i++) {
        ck_assert_int_eq(publish_after_refresh(engines[i], "news"), 1);
        MUST(li_engine_free(engines[i]));
    }
}
END_TEST

START_TEST(test_a_refused_call_does_not_double_an_edited_subscription)
{
    MUST(li_engine_free(run_with_filter("")));
    restart();
    on_topic(APP, "news", ",\"filterScope\":\"MessageBody\"");
    ck_assert_int_ne(li_function_on_schedule(APP, "job", "never", NULL), LI_OK);
    run_what_is_due();
    ck_assert_int_eq(publish_after_refresh(APP, "news"), 1);
}
END_TEST

static char variable_seen[20];

static int32_t note_variable(li_invocation *invocation, void *environment, void *user)
{
    snprintf(variable_seen, sizeof variable_seen, "%s", li_invocation_get_variable(invocation, "MODE"));
    return note_run(invocation, environment, user);
}

static void declare_mode(const char *mode, const char *expression)
{
    MUST(li_function_add(APP, "pay", note_variable, NULL, &rig.err));
    MUST(li_function_set_variable(APP, "pay", "MODE", mode, &rig.err));
    put_schedule("pay", "pay", expression);
}

static void copy_options(void *out, const li_trigger_info *info)
{
    snprintf(out, 100, "%.*s", (int)info->options_len, info->options);
}

START_TEST(test_the_edits_of_a_start_that_fails_do_not_stay)
{
    li_engine *worker;
    char options[100];

    restart();
    declare_mode("live", "rate(9 days)");
    run_what_is_due();
    worker = APP;
    APP = open_process();
    declare_mode("dry", "rate(8 days)");
    rig_close();
    APP = worker;
    MUST(li_settings_refresh(APP, &rig.err));
    MUST(li_invoke_event(APP, "pay", LI_Z, "{}", LI_Z, NULL, NULL, &rig.err));
    await_runs(1);
    ck_assert_str_eq(variable_seen, "live");
    pass_renewals(1);
    check_contains(attributes_of("pay"), "live");
    MUST(li_trigger_get(APP, "pay", LI_Z, copy_options, options, &rig.err));
    check_contains(options, "9 days");
}
END_TEST

START_TEST(test_a_declaration_does_not_take_the_kept_schedule_of_another_service)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;

    restart();
    add_brief_function(APP, "bill");
    put_schedule("bill", "declared", "rate(1 day)");
    run_what_is_due();
    put_schedule("bill", "kept", "rate(1 day)");
    restart();
    put_schedule("job", "declared", "rate(1 day)");
    check_contains(watched.log, "job: the trigger declared replaces that of bill");
    spec.kind = li_z("schedule");
    spec.function = li_z("job");
    spec.id = li_z("kept");
    spec.options = li_z("{\"expression\":\"rate(1 day)\"}");
    spec.flags = LI_TRIGGER_DECLARED;
    ck_assert_int_eq(li_trigger_put(APP, &spec, NULL, &rig.err), LI_E_CONFLICT);
    check_contains(rig.err.text, "a kept trigger of bill");
}
END_TEST

Suite *suite_postgres_wiring(void)
{
    Suite *suite = suite_create("postgres_wiring");
    TCase *tcase = tcase_create("one server");

    if (!pg_find(&server)) {
        printf("skipped: postgres_wiring: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase_add_unchecked_fixture(tcase, start_server, stop_server);
    tcase_add_checked_fixture(tcase, set_up, rig_tear_down);
    tcase_set_timeout(tcase, 240);
    tcase_add_test(tcase, test_a_prune_does_not_declare_what_another_process_has_kept);
    tcase_add_loop_test(tcase, test_a_process_stores_its_function_and_schedules_again_after_a_restore, 0, 2);
    tcase_add_test(tcase, test_a_schedule_follows_the_unique_key_of_another_process_and_logs_skipped_runs);
    tcase_add_test(tcase, test_a_rate_outlasts_a_restore);
    tcase_add_test(tcase, test_a_replica_that_refreshes_by_hand_finds_the_stored_trigger);
    tcase_add_test(tcase, test_a_running_process_loses_no_event_during_a_rollout);
    tcase_add_test(tcase, test_processes_that_start_together_store_their_wiring_once);
    tcase_add_loop_test(tcase, test_a_process_keeps_its_binding_and_takes_the_settings_of_another, 0, 3);
    tcase_add_loop_test(tcase, test_a_consumer_outlives_that_of_another_process, 0, 3);
    tcase_add_test(tcase, test_a_split_trigger_loses_no_event);
    tcase_add_loop_test(tcase, test_a_restart_of_the_old_version_does_not_undo_a_rename, 0, 4);
    tcase_add_loop_test(tcase, test_an_old_process_fires_its_own_trigger_and_each_event_once, 0, 2);
    tcase_add_loop_test(tcase, test_a_sender_that_has_stored_nothing_follows_the_triggers, 0, 2);
    tcase_add_test(tcase, test_the_end_of_an_old_web_server_does_not_undo_a_rollout);
    tcase_add_test(tcase, test_a_process_that_has_missed_a_change_leaves_one_version_current);
    tcase_add_test(tcase, test_a_prune_revives_the_triggers_that_an_old_version_has_ended);
    tcase_add_test(tcase, test_a_rollback_resumes_a_schedule);
    tcase_add_test(tcase, test_a_refused_consumer_leaves_no_function);
    tcase_add_test(tcase, test_a_process_whose_clock_is_behind_counts_as_running);
    tcase_add_test(tcase, test_an_old_process_that_restarts_doubles_no_event_once_it_runs);
    tcase_add_test(tcase, test_a_refused_call_does_not_double_an_edited_subscription);
    tcase_add_test(tcase, test_the_edits_of_a_start_that_fails_do_not_stay);
    tcase_add_test(tcase, test_a_declaration_does_not_take_the_kept_schedule_of_another_service);
    suite_add_tcase(suite, tcase);
    return suite;
}

/* test_sqlite_jobs.c - the cases of job_cases.h with the queue and the store in an SQLite file. */
#include "support/job_cases.h"

#include <sqlite3.h>
#include <stdatomic.h>
#include <unistd.h>

#include <lambdainvoke/sources.h>

#include "support/place.h"
#include "support/follower_cases.h"
#include "support/order_cases.h"
#include "support/pacing_cases.h"
#include "support/record_cases.h"
#include "support/tenant_cases.h"
#include "support/threaded_cases.h"
#include "support/wait.h"

/* A file is for either a virtual clock or the real one. */
static void open_sqlite(li_engine_options *options)
{
    ck_assert_msg(open_file(options->clock ? 0 : 1, &options->queue, &options->store, &why) == LI_OK, "%s", why.text);
}

static void set_up(void)
{
    set_up_place();
    open_storage = open_sqlite;
    set_up_jobs();
}

static void tear_down(void)
{
    tear_down_jobs();
    tear_down_place();
}

START_TEST(test_an_outbox_row_runs_after_its_keys_job_was_cancelled)
{
    sqlite3 *application;
    li_engine_options real_clock = LI_ENGINE_OPTIONS_INIT;
    li_id first;

    MUST(li_engine_free(w.engine));
    open_sqlite(&real_clock);
    MUST(li_engine_new(&w.engine, &real_clock, &why));
    add_slow();
    ck_assert_int_eq(sqlite3_open(file_of(2, ""), &application), SQLITE_OK);
    MUST(li_sqlite_outbox_attach(w.engine, file_of(2, ""), LI_Z, &why));
    first = submit_unique("slow", "k");
    run_due();
    MUST(li_job_cancel(w.engine, &first, NULL, &why));
    sqlite3_busy_timeout(application, 60000);
    ck_assert_int_eq(
        sqlite3_exec(application,
                     "INSERT INTO lambdainvoke_outbox(function, payload, unique_key) VALUES('slow', '2', 'k')", NULL,
                     NULL, NULL),
        SQLITE_OK);
    sqlite3_close(application);
    WAIT_WHILE(strcmp(pages_of("slow", LI_JOB_SCHEDULED, 9), "2 |") != 0) {
        usleep(1000);
        run_due();
    }
    end_slow(1);
    ck_assert_str_eq(pending.payloads, "{} 2 ");
    end_slow(0);
}
END_TEST

START_TEST(test_the_failure_record_of_a_mapping_waits_without_blocking_its_shard)
{
    li_local_stream_options stream_options = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_mapping_spec mapping = LI_MAPPING_SPEC_INIT;
    li_local_stream *stream;

    begin_outage(LI_E_TIMEOUT);
    stream_options.name = li_z("orders");
    MUST(li_local_stream_new(w.engine, &stream_options, &stream, &why));
    mapping.source_arn = li_z(li_local_stream_get_arn(stream));
    mapping.function = li_z("scripted");
    mapping.position = LI_POSITION_TRIM_HORIZON;
    mapping.batch_size = 1;
    mapping.max_attempts = 1;
    mapping.on_failure = li_z(LEDGER);
    MUST(li_mapping_create(w.engine, &mapping, NULL, &why));
    w.script.fail_times = 1;
    MUST(li_local_stream_put(stream, "k", LI_Z, "1", 1, NULL));
    MUST(li_local_stream_put(stream, "k", LI_Z, "2", 1, NULL));
    advance_s(&w, 2);
    ck_assert_int_eq(w.script.runs, 2);
    check_contains(ledger.first, "|" LEDGER "|scripted|");
    check_that_the_record_arrives();
}
END_TEST

/* ---- with threads and the real clock */

static atomic_int n_refused;
static atomic_int n_blocked;
static atomic_int is_blocking;

static li_status refuse_or_block(void *user, const li_record *record)
{
    (void)user;
    (void)record;
    if (atomic_load(&is_blocking))
        atomic_fetch_add(&n_blocked, 1);
    while (atomic_load(&is_blocking))
        usleep(1000);
    atomic_fetch_add(&n_refused, 1);
    return LI_E_TIMEOUT;
}

static void open_in_real_time(void)
{
    MUST(li_engine_free(w.engine));
    MUST(li_jobs_open(&w.engine, li_part_sqlite(), file_of(1, ""), NULL, NULL, &why));
    MUST(li_jobs_register(w.engine, "scripted", scripted, &w.script, &why));
}

static void start_with_outage(int n_jobs)
{
    li_destination down;

    MUST(li_destination_callback_new(refuse_or_block, NULL, &down));
    MUST(li_destination_add(w.engine, LEDGER, LI_Z, &down, &why));
    MUST(li_jobs_register(w.engine, "echo", echo, NULL, &why));
    configure(&w, "echo", -1, -1, LEDGER, NULL);
    for (int i = 0; i < n_jobs; i++)
        submit("echo", "{}", NULL);
    MUST(li_engine_start(w.engine, 2, &why));
    WAIT_WHILE(atomic_load(&n_refused) < n_jobs)
        usleep(1000);
}

/* In the second round, the queue has no room for the record. */
START_TEST(test_a_shutdown_during_an_outage_neither_waits_nor_loses_the_record)
{
    open_in_real_time();
    MUST(li_config_set(w.engine, "delivery.wait_ms", 20, &why));
    if (_i == 1)
        MUST(li_config_set(w.engine, "limits.queued_events", 1, &why));
    start_with_outage(1);
    MUST(li_engine_stop(w.engine, UINT64_MAX, NULL, NULL));
    open_in_real_time();
    MUST(li_jobs_register(w.engine, "echo", scripted, &w.script, &why));
    add_ledger();
    WAIT_WHILE(ledger.n_received == 0) {
        MUST(li_engine_run_until_idle(w.engine, NULL));
        usleep(1000);
    }
    ck_assert_int_eq(w.script.runs, 0);
}
END_TEST

START_TEST(test_a_destination_that_blocks_holds_only_one_worker)
{
    li_id id;

    open_in_real_time();
    MUST(li_config_set(w.engine, "delivery.wait_ms", 20, &why));
    start_with_outage(10);
    WAIT_WHILE(metrics_of(NULL).succeeded < 10)
        usleep(1000);
    atomic_store(&is_blocking, 1);
    WAIT_WHILE(atomic_load(&n_blocked) == 0)
        usleep(1000);
    id = submit("scripted", "{}", NULL);
    WAIT_WHILE(outcome_of(id).state != LI_EVENT_SUCCEEDED)
        usleep(1000);
    ck_assert_int_eq(atomic_load(&n_blocked), 1);
    atomic_store(&is_blocking, 0);
    MUST(li_engine_stop(w.engine, UINT64_MAX, NULL, NULL));
}
END_TEST

/* A crash leaves the job waiting, with the request to cancel it. */
START_TEST(test_a_send_after_a_restart_does_not_replace_a_job_that_was_cancelled_while_it_ran)
{
    li_store_change request = { .table = { "shared-cancelled", 16 }, .value = { "{}", 2 } };
    char key[LI_ID_TEXT_SIZE];
    li_id id;

    add_slow();
    id = replace("1", 0);
    li_id_format(&id, key);
    request.key = (li_slice){ key, strlen(key) };
    DONE(li_settings_write(w.engine, &request, 1, &why));
    restart();
    add_slow();
    replace("2", 5);
    advance_s(&w, 5);
    ck_assert_str_eq(pending.payloads, "2 ");
    end_slow(0);
}
END_TEST

static void count_job(void *n, const li_job *job)
{
    (void)job;
    ++*(int *)n;
}

static void send_backlog(int n_jobs)
{
    for (int i = 0; i < n_jobs; i++)
        MUST(li_event_submit(w.engine, "echo", LI_Z, "{}", LI_Z, NULL, NULL, NULL, &why));
    submit("echo", "{}", NULL);
}

START_TEST(test_a_page_of_running_jobs_does_not_follow_the_worker_through_the_backlog)
{
    enum { MOST_LEASED = 32 };

    open_in_real_time();
    MUST(li_jobs_register(w.engine, "echo", echo, NULL, &why));
    send_backlog(10000);
    MUST(li_engine_start(w.engine, 1, &why));
    while (metrics_of(NULL).pending > 0) {
        char cursor[LI_JOBS_CURSOR_SIZE] = "";
        int n = 0;

        MUST(li_jobs_list(w.engine, "echo", LI_JOB_RUNNING, cursor, LI_EVENT_PAGE, count_job, &n, &why));
        ck_assert_int_le(n, MOST_LEASED);
    }
    MUST(li_engine_stop(w.engine, UINT64_MAX, NULL, NULL));
}
END_TEST

Suite *suite_sqlite_jobs(void)
{
    Suite *suite = suite_create("sqlite_jobs");
    TCase *tcase = tcase_create("one file");

    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_set_timeout(tcase, 60);
    add_job_cases(tcase);
    add_operation_cases(tcase);
    add_pacing_cases(tcase);
    add_tenant_cases(tcase);
    add_order_cases(tcase);
    add_follower_cases(tcase);
    add_record_cases(tcase);
    add_resolved_cases(tcase);
    tcase_add_test(tcase, test_an_outbox_row_runs_after_its_keys_job_was_cancelled);
    add_threaded_cases(tcase);
    tcase_add_test(tcase, test_the_failure_record_of_a_mapping_waits_without_blocking_its_shard);
    tcase_add_loop_test(tcase, test_a_shutdown_during_an_outage_neither_waits_nor_loses_the_record, 0, 2);
    tcase_add_test(tcase, test_a_destination_that_blocks_holds_only_one_worker);
    tcase_add_test(tcase, test_a_send_after_a_restart_does_not_replace_a_job_that_was_cancelled_while_it_ran);
    tcase_add_test(tcase, test_a_page_of_running_jobs_does_not_follow_the_worker_through_the_backlog);
    suite_add_tcase(suite, tcase);
    return suite;
}

/* test_execution_job.c - jobs that stop the executions of a function. */
#include <lambdainvoke/durable.h>

#include "support/api_help.h"
#include "support/place.h"

#include <lambdainvoke/sqlite.h>

#define FUNCTION "/2025-12-01/functions/"

static world w;
static li_error err;
static char job_id[100];
static li_durable_job last;

static int32_t sleep_long(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    return li_durable_wait(li_durable_of(invocation), "long", 3600 * LI_SECOND_NS);
}

static void add_durable(const char *name)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z(name);
    spec.handler = sleep_long;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, &err), LI_OK);
}

static void set_up(void)
{
    world_new(&w);
    li_error_init(&err, sizeof err);
    ck_assert_int_eq(li_durable_add(w.engine, NULL), LI_OK);
    add_durable("f");
    ck_assert_int_eq(li_api_new(w.engine, NULL, &api), LI_OK);
}

static void tear_down(void)
{
    ck_assert_int_eq(li_api_free(api), LI_OK);
    world_free(&w);
}

static void start(const char *function, int n, char arn[LI_DURABLE_ARN_SIZE])
{
    while (n-- > 0)
        ck_assert_msg(li_durable_start(w.engine, function, LI_Z, "1", LI_Z, NULL, arn, &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
}

static void note_job(void *user, const li_durable_job *job)
{
    (void)user;
    last = *job;
    snprintf(job_id, sizeof job_id, "%s", job->id.ptr);
}

static li_status stop_all(const char *function, uint32_t flags, uint64_t before_ms)
{
    li_durable_job job = LI_DURABLE_JOB_INIT;

    job.function = li_z(function);
    job.flags = flags;
    job.started_before_ms = before_ms;
    return li_durable_stop_all(w.engine, &job, note_job, NULL, &err);
}

static void note_this(void *user, const li_durable_job *job)
{
    if (strcmp(user, job->id.ptr) == 0)
        last = *job;
}

static void look(void)
{
    char id[sizeof job_id];

    memcpy(id, job_id, sizeof id);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(li_durable_job_each(w.engine, NULL, 0, note_this, id, &err), LI_OK);
}

static void count_one(void *user, const li_durable_info *info)
{
    int *counts = user;

    counts[info->status]++;
}

static int count(int status)
{
    int counts[LI_DURABLE_STATUS_END_ + 1] = { 0 };

    ck_assert_int_eq(li_durable_each(w.engine, NULL, 0, 0, count_one, counts, &err), LI_OK);
    return counts[status];
}

START_TEST(test_dur_97_a_job_stops_the_executions_that_it_names_and_no_other)
{
    char first[LI_DURABLE_ARN_SIZE], other[LI_DURABLE_ARN_SIZE];
    uint64_t then_ms;

    add_durable("g");
    start("f", 200, first);
    start("g", 1, other);
    ck_assert_int_eq(li_durable_pause(w.engine, first, LI_Z, NULL, &err), LI_OK);
    advance_s(&w, 1);
    then_ms = li_engine_now_ms(w.engine);
    start("f", 1, other);
    ck_assert_int_eq(stop_all("f", LI_DURABLE_JOB_RUNNING | LI_DURABLE_JOB_DRY_RUN, 0), LI_OK);
    look();
    ck_assert_int_eq(last.status, LI_DURABLE_JOB_COMPLETED);
    ck_assert_uint_eq(last.n_found, 200);
    ck_assert_int_eq(count(LI_DURABLE_STOPPED), 0);
    ck_assert_int_eq(stop_all("f", LI_DURABLE_JOB_RUNNING, then_ms), LI_OK);
    look();
    ck_assert_uint_eq(last.n_stopped, 199);
    ck_assert_int_eq(count(LI_DURABLE_STOPPED), 199);
    ck_assert_int_eq(count(LI_DURABLE_PAUSED), 1);
    ck_assert_int_eq(count(LI_DURABLE_RUNNING), 2);
    ck_assert_int_eq(stop_all("f", LI_DURABLE_JOB_PAUSED, 0), LI_OK);
    look();
    ck_assert_int_eq(count(LI_DURABLE_PAUSED), 0);
    check_conservation(w.engine);
}
END_TEST

START_TEST(test_dur_97_a_function_has_one_job_at_a_time_which_can_be_cancelled)
{
    char arn[LI_DURABLE_ARN_SIZE];

    start("f", 200, arn);
    ck_assert_int_eq(stop_all("f", LI_DURABLE_JOB_RUNNING, 0), LI_OK);
    ck_assert_int_eq(stop_all("f", LI_DURABLE_JOB_RUNNING, 0), LI_E_CONFLICT);
    ck_assert_int_eq(li_engine_step(w.engine, NULL), LI_OK);
    ck_assert_int_eq(li_durable_job_cancel(w.engine, job_id, LI_Z, note_job, NULL, &err), LI_OK);
    ck_assert_int_eq(last.status, LI_DURABLE_JOB_CANCELLING);
    look();
    ck_assert_int_eq(last.status, LI_DURABLE_JOB_CANCELLED);
    ck_assert_uint_lt(last.n_stopped, 200);
    ck_assert_int_eq(count(LI_DURABLE_STOPPED), (int)last.n_stopped);
    ck_assert_int_eq(li_durable_job_cancel(w.engine, job_id, LI_Z, note_job, NULL, &err), LI_OK);
    ck_assert_int_eq(li_durable_job_cancel(w.engine, "none", LI_Z, note_job, NULL, &err), LI_E_NOT_FOUND);
}
END_TEST

START_TEST(test_dur_97_a_job_is_remembered_for_90_days)
{
    ck_assert_int_eq(stop_all("f", LI_DURABLE_JOB_RUNNING, 0), LI_OK);
    look();
    ck_assert_int_eq(li_durable_job_cancel(w.engine, job_id, LI_Z, note_job, NULL, &err), LI_E_STATE);
    advance_s(&w, 90 * 86400 - 1);
    ck_assert_int_eq(stop_all("f", LI_DURABLE_JOB_RUNNING, 0), LI_OK);
    look();
    ASK("GET", FUNCTION "f/durable-execution-jobs?MaxItems=1", NULL, 200, "\"NextMarker\":");
    advance_s(&w, 1);
    ck_assert_int_eq(stop_all("f", LI_DURABLE_JOB_RUNNING, 0), LI_OK);
    look();
    ASK("GET", FUNCTION "f/durable-execution-jobs", NULL, 200, "\"Jobs\":[");
    ck_assert_ptr_eq(strstr(strstr(strstr(got.body, "JobId") + 1, "JobId") + 1, "JobId"), NULL);
    advance_s(&w, 90 * 86400);
    ASK("GET", FUNCTION "f/durable-execution-jobs", NULL, 200, "\"Jobs\":[]"); /* though none began since */
}
END_TEST

START_TEST(test_dur_97_what_a_job_cannot_be_is_refused)
{
    li_function_spec plain = LI_FUNCTION_SPEC_INIT;
    li_alias_spec alias = LI_ALIAS_SPEC_INIT;

    plain.name = li_z("plain");
    plain.handler = sleep_long;
    ck_assert_int_eq(li_function_register(w.engine, &plain, NULL, &err), LI_OK);
    alias.name = li_z("live");
    alias.function_version = li_z("$LATEST");
    ck_assert_int_eq(li_alias_create(w.engine, "f", LI_Z, &alias, NULL, &err), LI_OK);
    ASK("POST", FUNCTION "f/durable-executions/stop", "{}", 400, "ExecutionStatuses");
    ASK("POST", FUNCTION "f/durable-executions/stop", "{\"ExecutionStatuses\":[]}", 400, "ExecutionStatuses");
    ASK("POST", FUNCTION "f/durable-executions/stop", "{\"ExecutionStatuses\":[\"PAUSING\"]}", 400,
        "ExecutionStatuses");
    ASK("POST", FUNCTION "f/durable-executions/stop", "{\"ExecutionStatuses\":[\"RUNNING\",\"RUNNING\"]}", 400,
        "without duplicates");
    ASK("POST", FUNCTION "f/durable-executions/stop?Qualifier=live", "{\"ExecutionStatuses\":[\"RUNNING\"]}", 400,
        "live is an alias");
    ASK("POST", FUNCTION "f/durable-executions/stop",
        "{\"ExecutionStatuses\":[\"RUNNING\"],\"StartedBefore\":99999999999}", 400, "15 minutes");
    ASK("POST", FUNCTION "plain/durable-executions/stop", "{\"ExecutionStatuses\":[\"RUNNING\"]}", 400,
        "not a durable function");
    ASK("POST", FUNCTION "none/durable-executions/stop", "{\"ExecutionStatuses\":[\"RUNNING\"]}", 404, "none");
    ASK("GET", FUNCTION "f/durable-execution-jobs/job", NULL, 400, "jobId");
    ASK("GET", FUNCTION "f/durable-execution-jobs/job?JobId=x", NULL, 404, "f has no job x");
    ASK("POST", FUNCTION "f/durable-execution-jobs/cancel?JobId=x", "", 404, "f has no job x");
    ASK("POST", FUNCTION "f/durable-executions/stop", "{\"ExecutionStatuses\":[\"RUNNING\"]}", 200,
        "\"JobStatus\":\"IN_PROGRESS\"");
}
END_TEST

static void open_life(li_clock *clock)
{
    li_engine_options o = LI_ENGINE_OPTIONS_INIT;
    li_sqlite_options file = LI_SQLITE_OPTIONS_INIT;

    file.path = li_z(file_of(here.n, ""));
    o.clock = clock;
    ck_assert_msg(li_sqlite_open(&file, &o.queue, &o.store, &err) == LI_OK &&
                      li_engine_new(&w.engine, &o, &err) == LI_OK,
                  "%s", err.text);
    ck_assert_int_eq(li_durable_add(w.engine, &err), LI_OK);
    add_durable("f");
}

START_TEST(test_dur_97_a_job_goes_on_after_a_restart)
{
    char arn[LI_DURABLE_ARN_SIZE];
    li_engine *other = w.engine;
    li_clock *clock = w.clock;

    set_up_place();
    open_life(clock);
    start("f", 100, arn);
    ck_assert_int_eq(stop_all("f", LI_DURABLE_JOB_RUNNING, 0), LI_OK);
    ck_assert_int_eq(li_engine_step(w.engine, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    open_life(clock);
    look();
    ck_assert_int_eq(last.status, LI_DURABLE_JOB_COMPLETED);
    ck_assert_uint_eq(last.n_stopped, 100);
    ck_assert_int_eq(count(LI_DURABLE_STOPPED), 100);
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    tear_down_place();
    w.engine = other;
}
END_TEST

START_TEST(test_durable_functions_of_one_engine_do_not_enable_those_of_another)
{
    li_durable_metrics metrics = LI_DURABLE_METRICS_INIT;
    li_engine *other;

    ck_assert_int_eq(li_durable_metrics_get(w.engine, &metrics), LI_OK);
    ck_assert_int_eq(li_engine_new(&other, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_durable_metrics_get(other, &metrics), LI_E_MISUSE);
    ck_assert_int_eq(li_durable_add(other, NULL), LI_OK);
    ck_assert_int_eq(li_durable_metrics_get(other, &metrics), LI_OK);
    ck_assert_int_eq(li_engine_free(other), LI_OK);
}
END_TEST

Suite *suite_execution_job(void);
Suite *suite_execution_job(void)
{
    const TTest *const tests[] = { test_dur_97_a_job_stops_the_executions_that_it_names_and_no_other,
                                   test_dur_97_a_function_has_one_job_at_a_time_which_can_be_cancelled,
                                   test_dur_97_a_job_is_remembered_for_90_days,
                                   test_dur_97_what_a_job_cannot_be_is_refused,
                                   test_dur_97_a_job_goes_on_after_a_restart,
                                   test_durable_functions_of_one_engine_do_not_enable_those_of_another };

    return suite_of("execution job", set_up, tear_down, tests, sizeof tests / sizeof tests[0]);
}

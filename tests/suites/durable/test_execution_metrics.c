/* test_execution_metrics.c - what durable executions add to the engine's metrics. */
#include <lambdainvoke/durable.h>
#include <lambdainvoke/sqlite.h>

#include "support/fixture.h"
#include "support/place.h"

static world w;
static li_error err;
static char samples[8192], arn[LI_DURABLE_ARN_SIZE];
static li_clock *virtual_clock;

static void note(void *self, const li_measure *m)
{
    size_t len = strlen(samples);

    (void)self;
    if (strncmp(m->metric, "DurableExecution", 16) == 0 && !strstr(m->metric, "Bytes"))
        snprintf(samples + len, sizeof samples - len, "%s %s %llu %s\n", m->metric + 16, m->resource,
                 (unsigned long long)m->value, m->unit);
    if (strstr(m->metric, "Bytes"))
        ck_assert_str_eq(m->unit, "Bytes");
}

static void note_less(void *self, const char *metric, const char *function, uint64_t value, uint64_t time_ms)
{
    (void)self;
    (void)metric;
    (void)function;
    (void)value;
    (void)time_ms;
}

static int32_t wait_twice(li_invocation *invocation, void *environment, void *user)
{
    li_durable *d = li_durable_of(invocation);
    int32_t r;

    (void)environment;
    (void)user;
    if ((r = li_durable_wait(d, "a", 5 * LI_SECOND_NS)) != LI_DONE ||
        (r = li_durable_wait(d, "b", 5 * LI_SECOND_NS)) != LI_DONE)
        return r;
    li_invocation_respond(invocation, "1", 1);
    return LI_DONE;
}

static void open_life(int is_on_disk)
{
    static const li_metrics_sink_ops ops = { sizeof ops, 1, 0, "notes", note_less, NULL, note };
    li_engine_options o = LI_ENGINE_OPTIONS_INIT;
    li_sqlite_options file = LI_SQLITE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    file.path = li_z(file_of(here.n, ""));
    if (is_on_disk)
        ck_assert_int_eq(li_sqlite_open(&file, &o.queue, &o.store, &err), LI_OK);
    o.clock = virtual_clock;
    o.metrics.ops = &ops;
    ck_assert_int_eq(li_engine_new(&w.engine, &o, &err), LI_OK);
    ck_assert_int_eq(li_durable_add(w.engine, &err), LI_OK);
    spec.name = li_z("f");
    spec.handler = wait_twice;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, &err), LI_OK);
}

static void set_up(void)
{
    set_up_place();
    li_error_init(&err, sizeof err);
    samples[0] = '\0';
    ck_assert_int_eq(li_clock_virtual_new(NULL, NULL, &virtual_clock), LI_OK);
}

static void tear_down(void)
{
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    li_clock_free(virtual_clock);
    tear_down_place();
}

static void start(void)
{
    ck_assert_int_eq(li_durable_start(w.engine, "f", LI_Z, "1", LI_Z, NULL, arn, &err), LI_OK);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
}

static li_durable_metrics read_all(void)
{
    li_durable_metrics m = LI_DURABLE_METRICS_INIT;

    ck_assert_int_eq(li_durable_metrics_get(w.engine, &m), LI_OK);
    return m;
}

START_TEST(test_dur_115_executions_have_the_metrics_of_the_service)
{
    li_durable_metrics m;

    open_life(0);
    start();
    li_clock_advance(virtual_clock, 7 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(li_durable_pause(w.engine, arn, LI_Z, NULL, &err), LI_OK);
    ck_assert_uint_eq(read_all().paused, 1);
    ck_assert_uint_eq(read_all().running, 0);
    li_clock_advance(virtual_clock, 100 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(li_durable_resume(w.engine, arn, LI_Z, NULL, &err), LI_OK);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_str_eq(samples, "Started f:$LATEST 1 Count\n"
                              "Operations f:$LATEST 1 Count\n"
                              "Operations f:$LATEST 1 Count\n"
                              "Succeeded f:$LATEST 1 Count\n"
                              "Duration f:$LATEST 7000 Milliseconds\n");
    m = read_all();
    ck_assert_uint_eq(m.started, 1);
    ck_assert_uint_eq(m.succeeded, 1);
    ck_assert_uint_eq(m.operations, 2);
    ck_assert_uint_eq(m.duration_ms, 7000);
    ck_assert_uint_gt(m.written_bytes, 0);
    ck_assert_uint_eq(m.running + m.paused, 0);
}
END_TEST

START_TEST(test_dur_112_dur_115_each_execution_is_in_one_state_also_after_a_restart)
{
    int i;

    open_life(1);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    for (i = 0; i < 10; i++) {
        start();
        if (i < 3)
            ck_assert_int_eq(li_durable_pause(w.engine, arn, LI_Z, NULL, &err), LI_OK);
        if (i == 9)
            ck_assert_int_eq(li_durable_stop(w.engine, arn, LI_Z, li_z(NULL), &err), LI_OK);
    }
    ck_assert_uint_eq(read_all().running, 6);
    ck_assert_uint_eq(read_all().paused, 3);
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    open_life(1);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_uint_eq(read_all().running, 6);
    ck_assert_uint_eq(read_all().paused, 3);
    li_clock_advance(virtual_clock, 400 * 86400 * LI_SECOND_NS, NULL);
    ck_assert_uint_eq(read_all().running, 0);
    ck_assert_uint_eq(read_all().paused, 0); /* 366 days after its start one is over, paused or not */
    ck_assert_uint_eq(read_all().succeeded, 6);
    ck_assert_uint_eq(read_all().timed_out, 3);
}
END_TEST

static int32_t wait_each_month(li_invocation *invocation, void *environment, void *user)
{
    li_durable *d = li_durable_of(invocation);
    int32_t r = LI_DONE;
    int i;

    (void)environment;
    (void)user;
    for (i = 0; i < 11 && r == LI_DONE; i++)
        r = li_durable_wait(d, "month", 30 * 86400 * LI_SECOND_NS);
    return r;
}

START_TEST(test_dur_95_dur_112_a_year_with_a_pause_in_each_keeps_every_execution_in_one_state)
{
    enum { N = 1000, DAYS = 366 };
    static char arns[N][LI_DURABLE_ARN_SIZE];
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    int i, day;

    open_life(0);
    spec.name = li_z("year");
    spec.handler = wait_each_month;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, &err), LI_OK);
    for (i = 0; i < N; i++)
        ck_assert_int_eq(li_durable_start(w.engine, "year", LI_Z, "1", LI_Z, NULL, arns[i], &err), LI_OK);
    for (day = 0; day < DAYS; day++) {
        li_durable_metrics m;

        for (i = 0; i < N; i++) {
            if (i % 300 == day)
                ck_assert_int_eq(li_durable_pause(w.engine, arns[i], LI_Z, NULL, &err), LI_OK);
            if (i % 300 == day - 20)
                ck_assert_int_eq(li_durable_resume(w.engine, arns[i], LI_Z, NULL, &err), LI_OK);
        }
        li_clock_advance(virtual_clock, 86400 * LI_SECOND_NS, NULL);
        m = read_all();
        ck_assert_uint_eq(m.started, N);
        ck_assert_uint_eq(m.running + m.paused + m.succeeded, N);
    }
    ck_assert_uint_eq(read_all().succeeded, N);
}
END_TEST

Suite *suite_execution_metrics(void);
Suite *suite_execution_metrics(void)
{
    const TTest *const tests[] = { test_dur_115_executions_have_the_metrics_of_the_service,
                                   test_dur_112_dur_115_each_execution_is_in_one_state_also_after_a_restart,
                                   test_dur_95_dur_112_a_year_with_a_pause_in_each_keeps_every_execution_in_one_state };

    return suite_of("execution metrics", set_up, tear_down, tests, sizeof tests / sizeof tests[0]);
}

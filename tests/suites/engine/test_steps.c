/* test_steps.c - an engine without storage while the wall clock steps: events, schedules, messages and durable waits. */
#include "support/step_cases.h"
#include "support/wait.h"

#include <lambdainvoke/durable.h>

static void set_up(void)
{
    rig_set_up(NULL);
}

static li_queue_ops memory_ops;

/* An application's own queue cannot use li_queue_host.internal, so the engine moves its events. */
static li_status open_without_internal(void *self, const li_queue_host *host, li_error *err)
{
    static li_queue_host public_part;

    public_part = *host;
    public_part.internal = NULL;
    return memory_ops.open(self, &public_part, err);
}

static void open_own_queue(li_engine_options *options)
{
    static li_queue_ops ops;

    ck_assert_int_eq(li_queue_memory_new(NULL, &options->queue), LI_OK);
    ops = memory_ops = *options->queue.ops;
    ops.open = open_without_internal;
    options->queue.ops = &ops;
}

static void set_up_own_queue(void)
{
    rig_set_up(open_own_queue);
}

static void add_schedule(const char *options)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;

    spec.kind = li_z("schedule");
    spec.function = li_z("job");
    spec.options = li_z(options);
    ck_assert_msg(li_trigger_add(rig.w.engine, &spec, NULL, &rig.err) == LI_OK, "%s", rig.err.text);
}

START_TEST(test_the_longer_wait_after_a_step_back_is_not_part_of_the_age)
{
    rig_open();
    send_later(TODAY_MS + HOUR_MS, 0);
    step_clock(-DAY_MS);
    pass_time(DAY_MS);
    ck_assert_int_eq(rig.n_runs, 0);
    pass_time(HOUR_MS);
    ck_assert_int_eq(rig.n_runs, 1);
}
END_TEST

START_TEST(test_idle_workers_notice_a_step)
{
    rig_open();
    send_later(TODAY_MS + DAY_MS, 0);
    ck_assert_int_eq(li_engine_start(rig.w.engine, 2, NULL), LI_OK);
    poll(NULL, 0, 100);
    step_clock(DAY_MS);
    WAIT_WHILE(rig.n_runs == 0)
        poll(NULL, 0, 10);
    ck_assert_int_eq(li_engine_stop(rig.w.engine, 60000, NULL, NULL), LI_OK);
    ck_assert_int_eq(rig.n_runs, 1);
}
END_TEST

START_TEST(test_an_idle_poll_loop_notices_a_step)
{
    struct pollfd fd = { .events = POLLIN };

    rig_open();
    fd.fd = li_engine_fd(rig.w.engine);
    send_later(TODAY_MS + DAY_MS, 0);
    run_what_is_due();
    step_clock(DAY_MS);
    ck_assert_int_eq(poll(&fd, 1, -1), 1);
    run_what_is_due();
    ck_assert_int_eq(rig.n_runs, 1);
}
END_TEST

START_TEST(test_a_cron_schedule_follows_the_clock_and_a_short_step_back_repeats_nothing)
{
    set_date(BOOT_MS);
    rig_open();
    add_schedule("{\"expression\":\"cron(0 9 * * ? *)\"}");
    set_date(TODAY_MS + 8 * HOUR_MS);
    await_runs(0);
    pass_time(HOUR_MS);
    ck_assert_int_eq(rig.n_runs, 1);
    check_contains(rig.event, "2027-01-01T09:00:00Z");
    step_clock(-HOUR_MS);
    run_what_is_due();
    pass_time(HOUR_MS);
    ck_assert_int_eq(rig.n_runs, 1);
    set_date(TODAY_MS - 365 * DAY_MS + 8 * HOUR_MS);
    run_what_is_due();
    pass_time(HOUR_MS);
    check_contains(rig.event, "2026-01-01T09:00:00Z");
}
END_TEST

START_TEST(test_a_rate_goes_on_after_a_step_back)
{
    rig_open();
    add_schedule("{\"expression\":\"rate(1 hour)\"}");
    step_clock(-DAY_MS);
    run_what_is_due();
    pass_time(HOUR_MS);
    ck_assert_int_eq(rig.n_runs, 1);
}
END_TEST

START_TEST(test_a_step_does_not_end_a_visibility_timeout_or_the_retention_of_a_message)
{
    li_local_message m = { .size = sizeof m };
    li_local_queue *queue;

    set_date(BOOT_MS);
    rig_open();
    queue = add_queue(rig.w.engine, "q");
    ck_assert_int_eq(li_local_queue_send(queue, "a", 1, NULL, 0, NULL), LI_OK);
    ck_assert_uint_eq(li_local_queue_receive(queue, HOUR_MS, 1, &m), 1);
    set_date(TODAY_MS);
    ck_assert_uint_eq(li_local_queue_receive(queue, HOUR_MS, 1, &m), 0);
    check_about(li_local_queue_next_visible_ms(queue), TODAY_MS + HOUR_MS);
    pass_time(HOUR_MS);
    ck_assert_uint_eq(li_local_queue_receive(queue, HOUR_MS, 1, &m), 1);
    check_about(m.sent_ms, TODAY_MS);
}
END_TEST

static int32_t wait_an_hour(li_invocation *invocation, void *environment, void *user)
{
    int32_t verdict = li_durable_wait(li_durable_of(invocation), "an hour", LI_HOUR_NS);

    return verdict == LI_DONE ? note_run(invocation, environment, user) : verdict;
}

static void take_start(void *start_ms, const li_durable_info *info)
{
    *(uint64_t *)start_ms = info->start_ms;
}

START_TEST(test_a_step_does_not_shorten_a_durable_wait)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    uint64_t start_ms = 0;

    set_date(BOOT_MS);
    rig_open();
    ck_assert_int_eq(li_durable_add(rig.w.engine, NULL), LI_OK);
    spec.name = li_z("flow");
    spec.handler = wait_an_hour;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_msg(li_function_register(rig.w.engine, &spec, NULL, &rig.err) == LI_OK, "%s", rig.err.text);
    send_event(&rig.w, "flow:$LATEST", "{}");
    run_what_is_due();
    set_date(TODAY_MS);
    await_runs(0);
    pass_time(HOUR_MS);
    ck_assert_int_eq(rig.n_runs, 1);
    ck_assert_int_eq(li_durable_each(rig.w.engine, "flow", LI_Z, 0, take_start, &start_ms, NULL), LI_OK);
    check_about(start_ms, TODAY_MS);
}
END_TEST

Suite *suite_steps(void)
{
    Suite *suite = suite_create("steps");
    TCase *tcase = tcase_create("memory");

    tcase_add_checked_fixture(tcase, set_up, rig_tear_down);
    tcase_set_timeout(tcase, 60);
    add_step_cases(tcase);
    tcase_add_test(tcase, test_the_longer_wait_after_a_step_back_is_not_part_of_the_age);
    tcase_add_test(tcase, test_idle_workers_notice_a_step);
    tcase_add_test(tcase, test_an_idle_poll_loop_notices_a_step);
    tcase_add_test(tcase, test_a_cron_schedule_follows_the_clock_and_a_short_step_back_repeats_nothing);
    tcase_add_test(tcase, test_a_rate_goes_on_after_a_step_back);
    tcase_add_test(tcase, test_a_step_does_not_end_a_visibility_timeout_or_the_retention_of_a_message);
    tcase_add_test(tcase, test_a_step_does_not_shorten_a_durable_wait);
    suite_add_tcase(suite, tcase);
    tcase = tcase_create("an application's queue");
    tcase_add_checked_fixture(tcase, set_up_own_queue, rig_tear_down);
    tcase_set_timeout(tcase, 60);
    add_step_cases(tcase);
    suite_add_tcase(suite, tcase);
    return suite;
}

/* test_execution_pause.c - executions that are paused: no turn begins, and all that they wait for goes on. */
#include <lambdainvoke/durable.h>
#include <lambdainvoke/sqlite.h>

#include "support/fixture.h"
#include "support/place.h"

static world w;
static li_error err;
static char arn[LI_DURABLE_ARN_SIZE], callback[200], history[8192];
static int n_turns, n_steps, last_status;
static uint64_t expires_ms;
static int32_t pauses_itself;

static void note_callback(void *user, const char *id)
{
    (void)user;
    snprintf(callback, sizeof callback, "%s", id);
}

static int32_t work(li_durable *step, void *user)
{
    (void)user;
    n_steps++;
    if (pauses_itself && n_steps == 1)
        ck_assert_int_eq(li_durable_pause(w.engine, arn, LI_Z, NULL, &err), LI_OK);
    return li_durable_give(step, "1", LI_Z) == LI_OK ? LI_DONE : LI_FAILED;
}

static int32_t order(li_invocation *invocation, void *environment, void *user)
{
    li_durable_callback_options o = LI_DURABLE_CALLBACK_OPTIONS_INIT;
    li_durable *d = li_durable_of(invocation);
    li_slice answer;
    int32_t r;

    (void)environment;
    n_turns++;
    o.created = note_callback;
    if ((r = li_durable_step(d, "first", work, user, NULL)) != LI_DONE ||
        (r = li_durable_step(d, "second", work, user, NULL)) != LI_DONE ||
        (r = li_durable_wait(d, "cool-off", 10 * LI_SECOND_NS)) != LI_DONE ||
        (r = li_durable_callback(d, "signed", &o, &answer)) != LI_DONE)
        return r;
    li_invocation_respond(invocation, answer.ptr, answer.len);
    return LI_DONE;
}

static void add_order(const char *attributes)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("f");
    spec.handler = order;
    spec.flags = LI_FUNCTION_DURABLE;
    spec.attributes = li_z(attributes);
    ck_assert_msg(li_function_register(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
}

static void set_up(void)
{
    li_error_init(&err, sizeof err);
    n_turns = n_steps = pauses_itself = 0;
    world_new(&w);
    ck_assert_int_eq(li_durable_add(w.engine, &err), LI_OK);
}

static void tear_down(void)
{
    world_free(&w);
}

static void start(void)
{
    ck_assert_msg(li_durable_start(w.engine, "f", LI_Z, "1", LI_Z, NULL, arn, &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
}

static void look(void *user, const li_durable_info *info)
{
    (void)user;
    last_status = info->status;
    expires_ms = info->expires_ms ? info->expires_ms - info->start_ms : 0;
}

static const char *status(void)
{
    ck_assert_int_eq(li_durable_get(w.engine, arn, LI_Z, look, NULL, &err), LI_OK);
    return li_durable_status_name(last_status);
}

static int32_t write_event(void *user, const li_durable_event *e)
{
    size_t len = strlen(history);

    (void)user;
    snprintf(history + len, sizeof history - len, "%s ", li_durable_event_name(e->kind));
    return 0;
}

static const char *read_history(void)
{
    history[0] = '\0';
    ck_assert_int_eq(li_durable_history(w.engine, arn, LI_Z, write_event, NULL, &err), LI_OK);
    return history;
}

static li_status pause_with(const char *token, uint32_t flags)
{
    li_durable_pause_options o = LI_DURABLE_PAUSE_OPTIONS_INIT;

    o.client_token = li_z(token);
    o.flags = flags;
    return li_durable_pause(w.engine, arn, LI_Z, &o, &err);
}

static li_status resume_with(const char *token)
{
    li_durable_pause_options o = LI_DURABLE_PAUSE_OPTIONS_INIT;

    o.client_token = li_z(token);
    return li_durable_resume(w.engine, arn, LI_Z, &o, &err);
}

START_TEST(test_dur_95_a_paused_execution_has_no_turn_while_its_wait_goes_on)
{
    add_order(NULL);
    start();
    ck_assert_int_eq(pause_with(NULL, 0), LI_OK);
    ck_assert_str_eq(status(), "PAUSED");
    advance_s(&w, 5);
    ck_assert_int_eq(resume_with(NULL), LI_OK);
    li_engine_run_until_idle(w.engine, NULL);
    ck_assert_int_eq(n_turns, 1); /* nothing has changed: it goes on waiting */
    ck_assert_int_eq(pause_with(NULL, 0), LI_OK);
    advance_s(&w, 100);
    ck_assert_int_eq(n_turns, 1);
    check_contains(read_history(), "WaitSucceeded");
    ck_assert_int_eq(resume_with(NULL), LI_OK);
    li_engine_run_until_idle(w.engine, NULL);
    ck_assert_int_eq(n_turns, 2);
    ck_assert_int_eq(pause_with(NULL, 0), LI_OK);
    ck_assert_int_eq(li_durable_answer(w.engine, callback, LI_Z, LI_DURABLE_SUCCEED, "7", LI_Z, &err), LI_OK);
    advance_s(&w, 100);
    ck_assert_int_eq(n_turns, 2);
    ck_assert_int_eq(resume_with(NULL), LI_OK);
    li_engine_run_until_idle(w.engine, NULL);
    ck_assert_str_eq(status(), "SUCCEEDED");
    ck_assert_str_eq(
        read_history(),
        "ExecutionStarted StepStarted StepSucceeded StepStarted StepSucceeded WaitStarted InvocationCompleted "
        "ExecutionPaused ExecutionResumed ExecutionPaused WaitSucceeded ExecutionResumed CallbackStarted InvocationCompleted "
        "ExecutionPaused CallbackSucceeded ExecutionResumed InvocationCompleted ExecutionSucceeded ");
    check_conservation(w.engine);
}
END_TEST

static int32_t invoke_order(li_invocation *invocation, void *environment, void *user)
{
    li_slice result;
    int32_t r = li_durable_invoke(li_durable_of(invocation), "order", "f:$LATEST", li_z("1"), &result);

    (void)environment, (void)user;
    if (r == LI_DONE)
        li_invocation_respond(invocation, result.ptr, result.len);
    return r;
}

static void note_arn(void *user, const li_durable_info *info)
{
    (void)user;
    snprintf(arn, sizeof arn, "%.*s", (int)info->arn.len, info->arn.ptr);
}

static void count_ended(void *user, const li_durable_info *info)
{
    ++*(int *)user;
    last_status = info->status;
}

START_TEST(test_dur_95_a_timer_of_a_paused_execution_is_no_end_for_who_waits_for_it)
{
    li_durable_options o = LI_DURABLE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    int n_ended = 0;

    add_order(NULL);
    spec.name = li_z("outer");
    spec.handler = invoke_order;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, &err), LI_OK);
    o.ended = count_ended;
    o.user = &n_ended;
    ck_assert_msg(li_durable_start(w.engine, "outer", LI_Z, "1", LI_Z, &o, arn, &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(li_durable_each(w.engine, "f", LI_Z, 0, note_arn, NULL, &err), LI_OK);
    ck_assert_int_eq(pause_with(NULL, 0), LI_OK);
    advance_s(&w, 100);
    ck_assert_int_eq(n_ended, 0);
    ck_assert_int_eq(resume_with(NULL), LI_OK);
    li_engine_run_until_idle(w.engine, NULL);
    ck_assert_int_eq(li_durable_answer(w.engine, callback, LI_Z, LI_DURABLE_SUCCEED, "7", LI_Z, &err), LI_OK);
    advance_s(&w, 1);
    ck_assert_int_eq(n_ended, 1);
    ck_assert_int_eq(last_status, LI_DURABLE_SUCCEEDED);
}
END_TEST

START_TEST(test_dur_95_a_turn_that_runs_ends_with_its_next_checkpoint_which_is_kept)
{
    add_order(NULL);
    pauses_itself = 1;
    start();
    ck_assert_str_eq(status(), "PAUSED");
    ck_assert_int_eq(n_steps, 1);
    advance_s(&w, 1000);
    ck_assert_int_eq(n_turns, 1);
    ck_assert_int_eq(resume_with(NULL), LI_OK);
    li_engine_run_until_idle(w.engine, NULL);
    ck_assert_int_eq(n_turns, 2);
    ck_assert_int_eq(n_steps, 2); /* the first is not done again */
    ck_assert_str_eq(status(), "RUNNING");
}
END_TEST

START_TEST(test_dur_95_a_pause_moves_the_time_out_unless_it_shall_not)
{
    add_order("{\"DurableConfig\":{\"ExecutionTimeout\":1000}}");
    start();
    advance_s(&w, 20);
    ck_assert_str_eq(status(), "RUNNING");
    ck_assert_uint_eq(expires_ms, 1000000);
    ck_assert_int_eq(pause_with(NULL, 0), LI_OK);
    status();
    ck_assert_uint_eq(expires_ms, 31622400000ull);
    advance_s(&w, 5000);
    ck_assert_str_eq(status(), "PAUSED");
    ck_assert_int_eq(resume_with(NULL), LI_OK);
    status();
    ck_assert_uint_eq(expires_ms, 6000000);
    ck_assert_int_eq(pause_with(NULL, LI_DURABLE_TIMEOUT_RUNS), LI_OK);
    advance_s(&w, 979);
    ck_assert_str_eq(status(), "PAUSED");
    advance_s(&w, 1);
    ck_assert_str_eq(status(), "TIMED_OUT");
}
END_TEST

START_TEST(test_dur_95_a_client_token_is_good_for_one_pause_in_15_minutes)
{
    add_order(NULL);
    start();
    ck_assert_int_eq(resume_with(NULL), LI_E_STATE);
    ck_assert_int_eq(pause_with("a", 0), LI_OK);
    ck_assert_int_eq(pause_with("b", 0), LI_E_STATE);
    ck_assert_int_eq(resume_with("c"), LI_OK);
    ck_assert_int_eq(pause_with("a", 0), LI_OK); /* its answer was lost: it has been resumed since */
    ck_assert_str_eq(status(), "RUNNING");
    ck_assert_int_eq(resume_with("c"), LI_OK);
    advance_s(&w, 900);
    ck_assert_int_eq(pause_with("a", 0), LI_OK);
    ck_assert_str_eq(status(), "PAUSED");
    ck_assert_int_eq(li_durable_stop(w.engine, arn, LI_Z, li_z(NULL), &err), LI_OK);
    ck_assert_str_eq(status(), "STOPPED");
    ck_assert_int_eq(pause_with(NULL, 0), LI_E_STATE);
    ck_assert_int_eq(resume_with(NULL), LI_E_STATE);
}
END_TEST

/* ---- lives */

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
    add_order(NULL);
}

START_TEST(test_dur_95_dur_111_a_pause_outlives_the_process)
{
    li_engine *other = w.engine;
    li_clock *clock = w.clock;

    set_up_place();
    open_life(clock);
    pauses_itself = 1;
    start();
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    open_life(clock);
    li_clock_advance(clock, 100 * LI_SECOND_NS, NULL);
    ck_assert_str_eq(status(), "PAUSED");
    ck_assert_int_eq(n_turns, 1);
    ck_assert_int_eq(resume_with(NULL), LI_OK); /* the turn that was cut off is still owed */
    li_engine_run_until_idle(w.engine, NULL);
    ck_assert_int_eq(n_turns, 2);
    ck_assert_int_eq(n_steps, 2);
    check_conservation(w.engine);
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    tear_down_place();
    w.engine = other;
}
END_TEST

Suite *suite_execution_pause(void);
Suite *suite_execution_pause(void)
{
    const TTest *const tests[] = { test_dur_95_a_timer_of_a_paused_execution_is_no_end_for_who_waits_for_it,
                                   test_dur_95_a_paused_execution_has_no_turn_while_its_wait_goes_on,
                                   test_dur_95_a_turn_that_runs_ends_with_its_next_checkpoint_which_is_kept,
                                   test_dur_95_a_pause_moves_the_time_out_unless_it_shall_not,
                                   test_dur_95_a_client_token_is_good_for_one_pause_in_15_minutes,
                                   test_dur_95_dur_111_a_pause_outlives_the_process };

    return suite_of("execution pause", set_up, tear_down, tests, sizeof tests / sizeof tests[0]);
}

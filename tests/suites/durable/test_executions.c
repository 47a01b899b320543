/* test_executions.c - durable functions in C: their turns, and what is remembered of them, on the virtual clock. */
#include <poll.h>
#include <stdatomic.h>

#include <lambdainvoke/durable.h>

#include "support/fixture.h"
#include "support/place.h"
#include "support/wait.h"

#include <lambdainvoke/sqlite.h>

static world w;
static li_error err;
static char arn[LI_DURABLE_ARN_SIZE], waits_for[8][200], history[16384];
static int n_charged, n_waiting, n_turns, n_ended, last_status;
static char last_result[4096];

static void reset(void)
{
    li_error_init(&err, sizeof err);
    n_charged = n_waiting = n_turns = n_ended = last_status = 0;
    last_result[0] = '\0';
}

static void set_up(void)
{
    world_new(&w);
    reset();
    ck_assert_int_eq(li_durable_add(w.engine, &err), LI_OK);
}

static void tear_down(void)
{
    world_free(&w);
}

static void add_durable(li_engine *engine, const char *name, li_handler handler, const char *attributes)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z(name);
    spec.handler = handler;
    spec.flags = LI_FUNCTION_DURABLE;
    spec.attributes = li_z(attributes);
    ck_assert_msg(li_function_register(engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
}

static void ended(void *user, const li_durable_info *info)
{
    li_slice said = info->status == LI_DURABLE_SUCCEEDED ? info->result : info->error;

    (void)user;
    n_ended++;
    last_status = info->status;
    snprintf(last_result, sizeof last_result, "%.*s", (int)said.len, said.ptr ? said.ptr : "");
}

static li_status start_by(const char *function, const char *payload, const char *name)
{
    li_durable_options o = LI_DURABLE_OPTIONS_INIT;

    o.name = li_z(name);
    o.ended = ended;
    return li_durable_start(w.engine, function, LI_Z, payload, LI_Z, &o, arn, &err);
}

static void start(const char *function, const char *payload)
{
    ck_assert_msg(start_by(function, payload, NULL) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
}

/* A line an event: seconds since the start, kind, name, and what there is of attempt, seconds, payload and error. */
static int32_t write_event(void *user, const li_durable_event *e)
{
    static uint64_t first_ms;
    size_t len = strlen(history);
    char more[300] = "";

    (void)user;
    if (e->number == 1)
        first_ms = e->time_ms;
    if (e->attempt)
        snprintf(more + strlen(more), sizeof more - strlen(more), " attempt %u", (unsigned)e->attempt);
    if (e->seconds && e->kind != LI_DURABLE_EXECUTION_STARTED)
        snprintf(more + strlen(more), sizeof more - strlen(more), " %us", (unsigned)e->seconds);
    if (e->payload.ptr)
        snprintf(more + strlen(more), sizeof more - strlen(more), " = %.*s", (int)e->payload.len, e->payload.ptr);
    if (e->error.ptr)
        snprintf(more + strlen(more), sizeof more - strlen(more), " ! %.*s", (int)e->error.len, e->error.ptr);
    snprintf(history + len, sizeof history - len, "%u %s%s%.*s%s\n", (unsigned)((e->time_ms - first_ms) / 1000),
             li_durable_event_name(e->kind), e->name.ptr ? " " : "", (int)e->name.len, e->name.ptr ? e->name.ptr : "",
             more);
    return 0;
}

static const char *read_history(void)
{
    history[0] = '\0';
    ck_assert_msg(li_durable_history(w.engine, arn, LI_Z, write_event, NULL, &err) == LI_OK, "%s", err.text);
    return history;
}

/* ---- handlers */

static int32_t charge(li_durable *step, void *user)
{
    (void)user;
    n_charged++;
    return li_durable_give(step, "42", LI_Z) == LI_OK ? LI_DONE : LI_FAILED;
}

static int32_t compute_and_wait(li_invocation *invocation, void *environment, void *user)
{
    li_durable *d = li_durable_of(invocation);
    li_slice result;
    int32_t r;

    (void)environment;
    n_turns++;
    if ((r = li_durable_step(d, "compute", charge, user, &result)) != LI_DONE ||
        (r = li_durable_wait(d, "pause", 2 * LI_SECOND_NS)) != LI_DONE)
        return r;
    li_invocation_respond(invocation, result.ptr, result.len);
    return LI_DONE;
}

START_TEST(test_dur_100_dur_101_a_step_and_a_wait_have_the_history_of_the_service)
{
    add_durable(w.engine, "f", compute_and_wait, NULL);
    start("f", "{\"order\":1}");
    ck_assert_int_eq(n_ended, 0);
    advance_s(&w, 2);
    ck_assert_str_eq(read_history(), "0 ExecutionStarted = {\"order\":1}\n"
                                     "0 StepStarted compute\n"
                                     "0 StepSucceeded compute attempt 1 = 42\n"
                                     "0 WaitStarted pause 2s\n"
                                     "0 InvocationCompleted\n"
                                     "2 WaitSucceeded pause 2s\n"
                                     "2 InvocationCompleted\n"
                                     "2 ExecutionSucceeded = 42\n");
    ck_assert_int_eq(n_charged, 1);
    ck_assert_int_eq(n_turns, 2);
    ck_assert_int_eq(last_status, LI_DURABLE_SUCCEEDED);
    ck_assert_str_eq(last_result, "42");
}
END_TEST

/* A wait of no time is refused (DUR-47), and the handler does not mind. */
static int32_t go_on(li_invocation *invocation, void *environment, void *user)
{
    li_durable *d = li_durable_of(invocation);
    li_slice result;
    int32_t r;

    (void)environment;
    ck_assert_int_eq(li_durable_wait(d, "none", 0), LI_FAILED);
    if ((r = li_durable_step(d, "compute", charge, user, &result)) == LI_DONE)
        li_invocation_respond(invocation, result.ptr, result.len);
    return r;
}

START_TEST(test_dur_47_a_handler_may_go_on_after_a_call_that_was_refused)
{
    add_durable(w.engine, "f", go_on, NULL);
    start("f", "1");
    ck_assert_str_eq(last_result, "42");
    ck_assert_int_eq(n_charged, 1);
}
END_TEST

static int32_t unreliable(li_durable *step, void *user)
{
    int fails = *(int *)user;

    if ((int)li_durable_get_attempt(step) > fails)
        return li_durable_give(step, "\"at last\"", LI_Z) == LI_OK ? LI_DONE : LI_FAILED;
    li_durable_fail(step, "Boom", "as told");
    return LI_FAILED;
}

static int fails;

static int32_t try_again(li_invocation *invocation, void *environment, void *user)
{
    static const li_retry_policy aws = { NULL, NULL };
    li_durable *d = li_durable_of(invocation);
    li_slice result;
    int32_t r;

    (void)environment;
    (void)user;
    li_durable_set_retry(d, &aws, NULL);
    if ((r = li_durable_step(d, "call", unreliable, &fails, &result)) == LI_DONE)
        li_invocation_respond(invocation, result.ptr, result.len);
    return r;
}

START_TEST(test_dur_102_a_step_is_tried_again_as_the_policy_says)
{
    fails = 1;
    add_durable(w.engine, "f", try_again, NULL);
    start("f", "1");
    advance_s(&w, 60);
    ck_assert_str_eq(read_history(),
                     "0 ExecutionStarted = 1\n"
                     "0 StepStarted call\n"
                     "0 StepFailed call attempt 1 60s ! {\"ErrorType\":\"Boom\",\"ErrorMessage\":\"as told\"}\n"
                     "0 InvocationCompleted\n"
                     "60 StepStarted call\n"
                     "60 StepSucceeded call attempt 2 = \"at last\"\n"
                     "60 InvocationCompleted\n"
                     "60 ExecutionSucceeded = \"at last\"\n");
}
END_TEST

START_TEST(test_dur_102_a_step_whose_attempts_are_over_fails_the_execution)
{
    fails = 9;
    add_durable(w.engine, "f", try_again, NULL);
    start("f", "1");
    advance_s(&w, 1000);
    ck_assert_int_eq(last_status, LI_DURABLE_FAILED);
    ck_assert_str_eq(last_result, "{\"ErrorType\":\"Boom\",\"ErrorMessage\":\"as told\"}");
    check_contains(read_history(), "180 StepFailed call attempt 3 !");
}
END_TEST

static void note_callback(void *user, const char *id)
{
    (void)user;
    snprintf(waits_for[n_waiting++ % 8], sizeof waits_for[0], "%s", id);
}

static int32_t ask(li_invocation *invocation, void *environment, void *user)
{
    li_durable_callback_options o = LI_DURABLE_CALLBACK_OPTIONS_INIT;
    li_slice answer;
    int32_t r;

    (void)environment;
    (void)user;
    o.timeout_s = 60;
    o.heartbeat_s = 20;
    o.created = note_callback;
    if ((r = li_durable_callback(li_durable_of(invocation), "signed", &o, &answer)) == LI_DONE)
        li_invocation_respond(invocation, answer.ptr, answer.len);
    return r;
}

START_TEST(test_dur_71_dur_72_a_callback_is_answered_by_its_id_alone)
{
    add_durable(w.engine, "f", ask, NULL);
    start("f", "1");
    ck_assert_int_eq(n_waiting, 1);
    advance_s(&w, 5);
    ck_assert_int_eq(li_durable_answer(w.engine, waits_for[0], LI_Z, LI_DURABLE_SUCCEED, "as it is", LI_Z, &err),
                     LI_OK);
    li_engine_run_until_idle(w.engine, NULL);
    ck_assert_str_eq(last_result, "as it is");
    ck_assert_int_eq(li_durable_answer(w.engine, waits_for[0], LI_Z, LI_DURABLE_SUCCEED, "1", LI_Z, &err), LI_E_STATE);
    ck_assert_str_eq(err.text, "The callback is either timed out or already completed");
    ck_assert_int_eq(li_durable_answer(w.engine, "AAAA", LI_Z, LI_DURABLE_SUCCEED, "1", LI_Z, &err), LI_E_INVALID);
    ck_assert_str_eq(err.text, "Invalid callback id");
}
END_TEST

START_TEST(test_dur_73_heartbeats_keep_a_callback_alive_until_its_time_out)
{
    int i;

    add_durable(w.engine, "f", ask, NULL);
    start("f", "1");
    for (i = 0; i < 3; i++) {
        advance_s(&w, 15);
        ck_assert_int_eq(li_durable_answer(w.engine, waits_for[0], LI_Z, LI_DURABLE_HEARTBEAT, NULL, 0, &err), LI_OK);
    }
    advance_s(&w, 14);
    ck_assert_int_eq(n_ended, 0);
    ck_assert_int_eq(n_waiting, 1); /* a heartbeat is no reason to run */
    advance_s(&w, 1);
    ck_assert_int_eq(last_status, LI_DURABLE_FAILED);
    check_contains(last_result, "Callback.Timeout");
    start("f", "1");
    advance_s(&w, 20);
    check_contains(last_result, "Callback.Heartbeat");
}
END_TEST

static int in_turn;

static void answer_at_once(void *user, const char *id)
{
    (void)user;
    ck_assert_int_eq(li_durable_answer(w.engine, id, LI_Z, LI_DURABLE_SUCCEED, "7", LI_Z, &err), LI_OK);
    li_clock_advance(w.clock, 0, NULL);
    ck_assert_int_eq(in_turn, 1);
}

static int32_t ask_quickly(li_invocation *invocation, void *environment, void *user)
{
    li_durable_callback_options o = LI_DURABLE_CALLBACK_OPTIONS_INIT;
    li_slice answer;
    int32_t r;

    (void)environment;
    (void)user;
    n_turns++;
    ck_assert_int_eq(in_turn++, 0);
    o.created = answer_at_once;
    if ((r = li_durable_callback(li_durable_of(invocation), "quick", &o, &answer)) == LI_DONE)
        li_invocation_respond(invocation, answer.ptr, answer.len);
    in_turn--;
    return r;
}

START_TEST(test_dur_28_what_wakes_an_execution_in_its_turn_starts_the_next)
{
    add_durable(w.engine, "f", ask_quickly, NULL);
    start("f", "1");
    ck_assert_int_eq(n_turns, 2);
    ck_assert_str_eq(last_result, "7");
}
END_TEST

static int32_t sleep_long(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    return li_durable_wait(li_durable_of(invocation), "long", 600 * LI_SECOND_NS);
}

START_TEST(test_dur_12_age_and_retries_of_events_are_not_for_turns)
{
    add_durable(w.engine, "f", sleep_long, NULL);
    configure(&w, "f:$LATEST", 0, 60, NULL, NULL);
    start("f", "1");
    advance_s(&w, 600);
    ck_assert_int_eq(last_status, LI_DURABLE_SUCCEEDED);
}
END_TEST

static int32_t chain(li_invocation *invocation, void *environment, void *user)
{
    li_slice answer, payload = li_z("{\"n\":1}");
    int32_t r;

    (void)environment;
    payload.len = 7;
    if ((r = li_durable_invoke(li_durable_of(invocation), "other", user, payload, &answer)) == LI_DONE)
        li_invocation_respond(invocation, answer.ptr, answer.len);
    return r;
}

static void add_chain(const char *name, const char *target)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z(name);
    spec.handler = chain;
    spec.user = (void *)(uintptr_t)target;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, &err), LI_OK);
}

START_TEST(test_dur_80_dur_81_dur_82_functions_are_invoked_while_the_execution_sleeps)
{
    add_durable(w.engine, "f", compute_and_wait, NULL);
    add_chain("to-plain", "echo");
    add_chain("to-durable", "f");
    add_chain("to-none", "nobody");
    start("to-plain", "1");
    ck_assert_str_eq(last_result, "{\"n\":1}");
    ck_assert_str_eq(read_history(), "0 ExecutionStarted = 1\n"
                                     "0 ChainedInvokeStarted other = {\"n\":1}\n"
                                     "0 InvocationCompleted\n"
                                     "0 ChainedInvokeSucceeded other = {\"n\":1}\n"
                                     "0 InvocationCompleted\n"
                                     "0 ExecutionSucceeded = {\"n\":1}\n");
    start("to-durable", "1");
    ck_assert_int_eq(n_ended, 1);
    advance_s(&w, 2);
    ck_assert_int_eq(n_ended, 2);
    ck_assert_str_eq(last_result, "42");
    start("to-none", "1");
    ck_assert_int_eq(last_status, LI_DURABLE_FAILED);
    check_contains(last_result, "ResourceNotFoundException");
}
END_TEST

START_TEST(test_dur_83_a_chain_that_calls_itself_is_stopped)
{
    add_chain("f", "f");
    start("f", "1");
    li_clock_advance(w.clock, LI_HOUR_NS, NULL);
    ck_assert_int_eq(last_status, LI_DURABLE_FAILED);
    check_contains(last_result, "recursion");
}
END_TEST

static int32_t branch(li_durable *child, void *user)
{
    int32_t r = li_durable_step(child, "first", charge, NULL, NULL);

    if (r == LI_DONE)
        r = li_durable_wait(child, "then", *(const uint64_t *)user * LI_SECOND_NS);
    return r == LI_DONE && li_durable_give(child, "\"done\"", LI_Z) != LI_OK ? LI_FAILED : r;
}

static int32_t two_branches(li_invocation *invocation, void *environment, void *user)
{
    static const uint64_t seconds[2] = { 10, 20 };
    li_durable *d = li_durable_of(invocation);
    int32_t a = li_durable_child(d, "a", branch, (void *)(uintptr_t)&seconds[0], NULL);
    int32_t b = li_durable_child(d, "b", branch, (void *)(uintptr_t)&seconds[1], NULL);

    (void)environment;
    (void)user;
    if (a != LI_DONE || b != LI_DONE)
        return a == LI_FAILED || b == LI_FAILED ? LI_FAILED : LI_PENDING;
    li_invocation_respond(invocation, "\"both\"", LI_Z);
    return LI_DONE;
}

START_TEST(test_branches_wait_at_the_same_time)
{
    add_durable(w.engine, "f", two_branches, NULL);
    start("f", "1");
    advance_s(&w, 20);
    ck_assert_str_eq(last_result, "\"both\"");
    ck_assert_int_eq(n_charged, 2);
    check_contains(
        read_history(),
        "10 ContextSucceeded a = \"done\"\n10 InvocationCompleted\n20 WaitSucceeded then 20s\n20 ContextSucceeded b");
}
END_TEST

/* ---- starts */

START_TEST(test_dur_3_dur_6_dur_7_a_name_starts_one_execution)
{
    char first[LI_DURABLE_ARN_SIZE];

    add_durable(w.engine, "f", compute_and_wait, NULL);
    ck_assert_int_eq(start_by("f", "1", "order-1"), LI_OK);
    memcpy(first, arn, sizeof first);
    check_contains(arn, "function:f:$LATEST/durable-execution/order-1/");
    ck_assert_int_eq(start_by("f", "1", "order-1"), LI_OK);
    ck_assert_str_eq(arn, first);
    ck_assert_int_eq(start_by("f", "2", "order-1"), LI_E_CONFLICT);
    check_contains(err.text, "Execution already started: arn:");
    advance_s(&w, 2);
    ck_assert_int_eq(n_ended, 2);
    ck_assert_int_eq(start_by("f", "1", "order-1"), LI_OK);
    ck_assert_int_eq(n_ended, 3); /* its result at once */
    ck_assert_int_eq(start_by("f", "2", "order-1"), LI_E_CONFLICT);
    ck_assert_int_eq(start_by("f", "1", "a/b"), LI_E_VALIDATION);
    ck_assert_int_eq(start_by("echo", "1", NULL), LI_E_INVALID);
    ck_assert_int_eq(n_charged, 1);
}
END_TEST

START_TEST(test_dur_6_a_start_that_the_queue_refuses_leaves_its_name_free)
{
    add_durable(w.engine, "order", compute_and_wait, NULL);
    ck_assert_int_eq(li_config_set(w.engine, "limits.queued_events", 1, NULL), LI_OK);
    ck_assert_int_eq(start_by("order", "1", "first"), LI_OK);
    ck_assert_int_ne(start_by("order", "2", "second"), LI_OK);
    ck_assert_int_eq(n_ended, 0);
    ck_assert_int_eq(li_config_set(w.engine, "limits.queued_events", 10, NULL), LI_OK);
    ck_assert_msg(start_by("order", "3", "second") == LI_OK, "%s", err.text);
}
END_TEST

START_TEST(test_dur_2_any_invocation_of_a_durable_function_is_an_execution)
{
    li_invoke_result result = LI_INVOKE_RESULT_INIT;

    add_durable(w.engine, "f", compute_and_wait, NULL);
    ck_assert_msg(li_invoke(w.engine, "f", LI_Z, "1", LI_Z, NULL, &result, &err) == LI_OK, "%s", err.text);
    check_text(result.payload, result.payload_len, "42");
    li_invoke_result_fini(&result);
    send_event(&w, "f", "2");
    advance_s(&w, 2);
    ck_assert_int_eq(n_charged, 2);
    ck_assert_int_eq(n_turns, 4);
}
END_TEST

START_TEST(test_dur_30_an_execution_has_a_time_out_that_ends_what_it_waits_for)
{
    add_durable(w.engine, "f", ask, "{\"DurableConfig\":{\"ExecutionTimeout\":10,\"RetentionPeriodInDays\":1}}");
    start("f", "1");
    advance_s(&w, 10);
    ck_assert_int_eq(last_status, LI_DURABLE_TIMED_OUT);
    check_contains(read_history(), "10 ExecutionTimedOut");
    ck_assert_str_eq(last_result, "{\"ErrorMessage\":\"Execution timed out after 10 seconds.\"}");
    add_chain("parent", "f"); /* DUR-81 */
    start("parent", "1");
    advance_s(&w, 10);
    ck_assert_int_eq(last_status, LI_DURABLE_FAILED);
    ck_assert_str_eq(
        last_result,
        "{\"ErrorType\":\"ChainedInvoke.Timeout\",\"ErrorMessage\":\"CHAINED_INVOKE timed out after 10 seconds.\"}");
}
END_TEST

START_TEST(test_dur_94_a_stopped_execution_ends_at_once_and_once)
{
    add_durable(w.engine, "f", ask, NULL);
    start("f", "1");
    ck_assert_int_eq(li_durable_stop(w.engine, arn, LI_Z, li_z("{\"ErrorType\":\"Mine\"}"), &err), LI_OK);
    ck_assert_int_eq(last_status, LI_DURABLE_STOPPED);
    ck_assert_str_eq(last_result, "{\"ErrorType\":\"Mine\"}");
    advance_s(&w, 1);
    ck_assert_int_eq(li_durable_stop(w.engine, arn, LI_Z, li_z(NULL), &err), LI_OK);
    ck_assert_int_eq(n_ended, 1);
    ck_assert_int_eq(li_durable_stop(w.engine, "arn:none", LI_Z, li_z(NULL), &err), LI_E_NOT_FOUND);
}
END_TEST

START_TEST(test_dur_11_a_failed_execution_goes_to_the_destination_once)
{
    li_local_queue *letters = add_queue(w.engine, "letters");

    fails = 9;
    add_durable(w.engine, "f", try_again, NULL);
    configure(&w, "f:$LATEST", -1, -1, NULL, QUEUE "letters");
    start("f", "{\"order\":1}");
    advance_s(&w, 1000);
    ck_assert_uint_eq(li_local_queue_count(letters), 1);
    check_contains(message(letters, 0), "\"requestPayload\":{\"order\":1}");
    check_contains(message(letters, 0), "\"condition\":\"RetriesExhausted\"");
    check_contains(message(letters, 0), "\"ErrorType\":\"Boom\"");
}
END_TEST

START_TEST(test_dur_96_ended_executions_are_forgotten_after_their_retention_or_by_request)
{
    char first[LI_DURABLE_ARN_SIZE];

    add_durable(w.engine, "f", compute_and_wait, "{\"DurableConfig\":{\"RetentionPeriodInDays\":2}}");
    ck_assert_int_eq(start_by("f", "1", "one"), LI_OK);
    memcpy(first, arn, sizeof first);
    ck_assert_int_eq(li_durable_remove(w.engine, first, LI_Z, &err), LI_E_STATE);
    advance_s(&w, 86400);
    ck_assert_int_eq(start_by("f", "1", "one"), LI_OK);
    ck_assert_str_eq(arn, first);
    advance_s(&w, 2 * 86400);
    ck_assert_int_eq(start_by("f", "2", "one"), LI_OK); /* its name is free again */
    ck_assert_str_ne(arn, first);
    ck_assert_int_eq(li_durable_history(w.engine, first, LI_Z, write_event, NULL, &err), LI_E_NOT_FOUND);
    advance_s(&w, 2);
    ck_assert_int_eq(li_durable_remove(w.engine, arn, LI_Z, &err), LI_OK);
    ck_assert_int_eq(li_durable_remove(w.engine, arn, LI_Z, &err), LI_E_NOT_FOUND);
}
END_TEST

static void count(void *user, const li_durable_info *info)
{
    (void)info;
    ++*(int *)user;
}

START_TEST(test_dur_96_who_looks_finds_none_whose_retention_is_over)
{
    int n = 0;

    add_durable(w.engine, "f", compute_and_wait, "{\"DurableConfig\":{\"RetentionPeriodInDays\":2}}");
    start("f", "1");
    advance_s(&w, 1000);
    li_durable_each(w.engine, "f", LI_Z, 0, count, &n, NULL);
    ck_assert_int_eq(n, 1);
    advance_s(&w, 2 * 86400);
    ck_assert_int_eq(li_durable_get(w.engine, arn, LI_Z, count, &n, &err), LI_E_NOT_FOUND);
    start("f", "1");
    advance_s(&w, 4 * 86400);
    li_durable_each(w.engine, "f", LI_Z, 0, count, &n, NULL);
    ck_assert_int_eq(n, 1);
}
END_TEST

START_TEST(test_dur_98_a_deleted_function_stops_its_executions)
{
    add_durable(w.engine, "f", ask, NULL);
    start("f", "1");
    ck_assert_int_eq(li_function_remove(w.engine, "f", LI_Z, &err), LI_OK);
    ck_assert_int_eq(last_status, LI_DURABLE_STOPPED);
    check_contains(last_result, "function-deleted");
    add_durable(w.engine, "f", compute_and_wait, NULL); /* another of the name: it gets no turns of the one before */
    advance_s(&w, 1000);
    ck_assert_int_eq(n_turns, 0);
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
    add_durable(w.engine, "f", compute_and_wait, NULL);
}

START_TEST(test_dur_111_an_execution_goes_on_in_the_next_process)
{
    li_engine *other = w.engine;
    li_clock *clock = w.clock;

    set_up_place();
    open_life(clock);
    start("f", "1");
    ck_assert_int_eq(n_turns, 1);
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    li_clock_advance(clock, LI_SECOND_NS, NULL);
    open_life(clock);
    li_clock_advance(clock, LI_SECOND_NS, NULL);
    ck_assert_int_eq(n_charged, 1);
    ck_assert_int_eq(n_turns, 2);
    check_contains(read_history(), "2 ExecutionSucceeded = 42");
    check_conservation(w.engine);
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    tear_down_place();
    w.engine = other;
}
END_TEST

/* The process dies between the rows of an execution and its event, and after the end before the event has left. */
START_TEST(test_dur_110_dur_111_what_was_written_goes_on_after_a_crash_at_any_write)
{
    li_engine *other = w.engine;
    li_clock *clock = w.clock;
    int moment, n_moments = 0;

    set_up_place();
    open_life(clock);
    ck_assert_int_eq(start_by("f", "1", "one"), LI_OK);
    do {
        freeze(0, 100 + n_moments++);
        ck_assert_int_eq(li_engine_step(w.engine, NULL), LI_OK);
        if (li_engine_next_deadline(w.engine) > li_clock_now_ns(clock) && n_ended == 0 && n_moments < 60)
            li_clock_advance(clock, LI_SECOND_NS / 2, NULL);
    } while (n_ended == 0 && n_moments < 60);
    freeze(0, 100 + n_moments++);
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    for (moment = 0; moment < n_moments; moment++) {
        here.n = 100 + moment;
        open_life(clock);
        li_clock_advance(clock, 5 * LI_SECOND_NS, NULL);
        check_contains(read_history(), "ExecutionSucceeded = 42");
        check_conservation(w.engine);
        ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    }
    tear_down_place();
    w.engine = other;
}
END_TEST

static li_status (*put_at_once)(void *self, const li_queue_event *events, size_t n, li_queue_done done, void *user,
                                li_error *error);
static int n_put;

/* Other threads have come that far while this one was about to put its first event. */
static li_status put_late(void *self, const li_queue_event *events, size_t n, li_queue_done done, void *user,
                          li_error *error)
{
    if (n_put++ == 0)
        ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    return put_at_once(self, events, n, done, user, error);
}

/* What recovers executions at the engine's first step finds one that begins: its rows are there, and its event is
 * not. */
START_TEST(test_dur_28_an_execution_that_begins_with_the_engine_has_one_event)
{
    li_engine_options o = LI_ENGINE_OPTIONS_INIT;
    li_sqlite_options file = LI_SQLITE_OPTIONS_INIT;
    li_engine *other = w.engine;
    li_queue_ops late;

    set_up_place();
    file.path = li_z(file_of(here.n, ""));
    o.clock = w.clock;
    ck_assert_int_eq(li_sqlite_open(&file, &o.queue, &o.store, &err), LI_OK);
    late = *o.queue.ops;
    put_at_once = late.put;
    late.put = put_late;
    o.queue.ops = &late;
    ck_assert_msg(li_engine_new(&w.engine, &o, &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_durable_add(w.engine, &err), LI_OK);
    add_durable(w.engine, "f", compute_and_wait, NULL);
    start("f", "1");
    li_clock_advance(w.clock, 5 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(n_put, 1);
    ck_assert_int_eq(n_turns, 2);
    check_conservation(w.engine);
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    tear_down_place();
    w.engine = other;
}
END_TEST

START_TEST(test_dur_113_the_same_seed_gives_the_same_history)
{
    char first[sizeof history], id[LI_DURABLE_ARN_SIZE];

    add_durable(w.engine, "f", two_branches, NULL);
    start("f", "1");
    advance_s(&w, 20);
    memcpy(first, read_history(), sizeof first);
    memcpy(id, arn, sizeof id);
    tear_down();
    set_up();
    add_durable(w.engine, "f", two_branches, NULL);
    start("f", "1");
    advance_s(&w, 20);
    ck_assert_str_eq(read_history(), first);
    ck_assert_str_eq(arn, id);
}
END_TEST

static atomic_int may_return, late_verdict;

static int32_t overrun(li_invocation *invocation, void *environment, void *user)
{
    li_durable *d = li_durable_of(invocation);

    (void)environment, (void)user;
    while (!atomic_load(&may_return))
        poll(NULL, 0, 1);
    atomic_store(&late_verdict, li_durable_step(d, "late", charge, NULL, NULL));
    return LI_FAILED;
}

/* A handler that overran goes on, and its execution hears no more of it. The real clock: a virtual one has no
 * threads. */
START_TEST(test_dur_29_a_turn_that_timed_out_adds_nothing_to_its_execution)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_engine *other = w.engine;

    spec.name = li_z("f");
    spec.handler = overrun;
    spec.flags = LI_FUNCTION_DURABLE;
    spec.timeout_ms = 10;
    ck_assert_int_eq(li_engine_new(&w.engine, NULL, &err), LI_OK);
    ck_assert_int_eq(li_durable_add(w.engine, &err), LI_OK);
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, &err), LI_OK);
    ck_assert_int_eq(li_engine_start(w.engine, 1, &err), LI_OK);
    ck_assert_int_eq(li_durable_start(w.engine, "f", LI_Z, "1", 1, NULL, arn, &err), LI_OK);
    WAIT_WHILE(!strstr(read_history(), "InvocationCompleted"))
        poll(NULL, 0, 1);
    atomic_store(&may_return, 1);
    ck_assert_int_eq(li_engine_stop(w.engine, 20000, NULL, NULL), LI_OK);
    ck_assert_int_eq(atomic_load(&late_verdict), LI_FAILED);
    ck_assert_ptr_null(strstr(read_history(), "late"));
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    w.engine = other;
}
END_TEST

/* Of two functions that are invoked side by side the first one asks the engine to stop. */
static int32_t answer_and_stop(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    if (user)
        li_engine_stop(li_invocation_get_engine(invocation), 0, NULL, NULL);
    return li_invocation_respond(invocation, "1", 1) == LI_OK ? LI_DONE : LI_FAILED;
}

static int32_t invoke_two(li_invocation *invocation, void *environment, void *user)
{
    li_durable *d = li_durable_of(invocation);
    int32_t first = li_durable_invoke(d, "first", "stops", li_z("1"), NULL),
            second = li_durable_invoke(d, "second", "answers", li_z("1"), NULL);

    (void)environment, (void)user;
    return first == LI_DONE ? second : first;
}

static int has_in_time(const char *text)
{
    int n;

    for (n = 0; n < 20000 && !strstr(read_history(), text); n++)
        poll(NULL, 0, 1);
    return n < 20000;
}

START_TEST(test_dur_84_a_function_that_was_not_invoked_as_the_engine_stopped_is_when_it_runs_again)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_engine *other = w.engine;

    ck_assert_int_eq(li_engine_new(&w.engine, NULL, &err), LI_OK);
    ck_assert_int_eq(li_durable_add(w.engine, &err), LI_OK);
    spec.handler = answer_and_stop;
    spec.name = li_z("answers");
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, &err), LI_OK);
    spec.name = li_z("stops");
    spec.user = &w;
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, &err), LI_OK);
    add_durable(w.engine, "two", invoke_two, NULL);
    ck_assert_int_eq(li_engine_start(w.engine, 1, &err), LI_OK);
    ck_assert_int_eq(li_durable_start(w.engine, "two", LI_Z, "1", 1, NULL, arn, &err), LI_OK);
    ck_assert(has_in_time("ChainedInvokeSucceeded first"));
    ck_assert_int_eq(li_engine_stop(w.engine, 20000, NULL, NULL), LI_OK);
    ck_assert_ptr_null(strstr(read_history(), "ChainedInvokeFailed"));
    ck_assert_int_eq(li_engine_start(w.engine, 1, &err), LI_OK);
    ck_assert(has_in_time("ExecutionSucceeded"));
    ck_assert_int_eq(li_engine_stop(w.engine, 20000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    w.engine = other;
}
END_TEST

static int32_t wait_a_day(li_invocation *invocation, void *environment, void *user)
{
    (void)environment, (void)user;
    return li_durable_wait(li_durable_of(invocation), "a day", 86400 * LI_SECOND_NS);
}

/* The patience of those who wait is a timer, and that of the schedule is cancelled after it has gone. */
START_TEST(test_dur_9_an_engine_ends_while_somebody_waits_for_an_execution)
{
    li_durable_options o = LI_DURABLE_OPTIONS_INIT;
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;
    int i;

    spec.kind = li_z("schedule");
    spec.function = li_z("echo");
    spec.options = li_z("{\"expression\":\"rate(1 minute)\"}");
    ck_assert_msg(li_trigger_add(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    add_durable(w.engine, "f", wait_a_day, NULL);
    o.ended = ended;
    o.patience_ms = 900000;
    for (i = 0; i < 3; i++)
        ck_assert_msg(li_durable_start(w.engine, "f", LI_Z, "1", 1, &o, arn, &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(n_ended, 0);
}
END_TEST

static int32_t cannot_load(li_init *init, void *user, void **environment)
{
    (void)user;
    (void)environment;
    li_init_fail(init, "Runtime.ImportModuleError", "No module named 'app'");
    return LI_FAILED;
}

/* An execution that nobody can run is not RUNNING for ever. */
START_TEST(test_dur_29_a_function_that_cannot_be_loaded_fails_its_turns)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("lost");
    spec.handler = compute_and_wait;
    spec.init = cannot_load;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, &err), LI_OK);
    start("lost", "1");
    ck_assert_int_eq(last_status, 0);
    advance_s(&w, 60);
    ck_assert_int_eq(last_status, LI_DURABLE_FAILED);
    check_contains(last_result, "Runtime.ImportModuleError");
    check_contains(read_history(), "0 InvocationCompleted");
}
END_TEST

Suite *suite_executions(void);
Suite *suite_executions(void)
{
    const TTest *const tests[] = {
        test_dur_100_dur_101_a_step_and_a_wait_have_the_history_of_the_service,
        test_dur_102_a_step_is_tried_again_as_the_policy_says,
        test_dur_102_a_step_whose_attempts_are_over_fails_the_execution,
        test_dur_47_a_handler_may_go_on_after_a_call_that_was_refused,
        test_dur_71_dur_72_a_callback_is_answered_by_its_id_alone,
        test_dur_28_what_wakes_an_execution_in_its_turn_starts_the_next,
        test_dur_12_age_and_retries_of_events_are_not_for_turns,
        test_dur_73_heartbeats_keep_a_callback_alive_until_its_time_out,
        test_dur_80_dur_81_dur_82_functions_are_invoked_while_the_execution_sleeps,
        test_dur_83_a_chain_that_calls_itself_is_stopped,
        test_branches_wait_at_the_same_time,
        test_dur_3_dur_6_dur_7_a_name_starts_one_execution,
        test_dur_6_a_start_that_the_queue_refuses_leaves_its_name_free,
        test_dur_2_any_invocation_of_a_durable_function_is_an_execution,
        test_dur_30_an_execution_has_a_time_out_that_ends_what_it_waits_for,
        test_dur_94_a_stopped_execution_ends_at_once_and_once,
        test_dur_11_a_failed_execution_goes_to_the_destination_once,
        test_dur_96_ended_executions_are_forgotten_after_their_retention_or_by_request,
        test_dur_96_who_looks_finds_none_whose_retention_is_over,
        test_dur_98_a_deleted_function_stops_its_executions,
        test_dur_111_an_execution_goes_on_in_the_next_process,
        test_dur_110_dur_111_what_was_written_goes_on_after_a_crash_at_any_write,
        test_dur_28_an_execution_that_begins_with_the_engine_has_one_event,
        test_dur_113_the_same_seed_gives_the_same_history,
        test_dur_29_a_turn_that_timed_out_adds_nothing_to_its_execution,
        test_dur_29_a_function_that_cannot_be_loaded_fails_its_turns,
        test_dur_84_a_function_that_was_not_invoked_as_the_engine_stopped_is_when_it_runs_again,
        test_dur_9_an_engine_ends_while_somebody_waits_for_an_execution
    };

    return suite_of("executions", set_up, tear_down, tests, sizeof tests / sizeof tests[0]);
}

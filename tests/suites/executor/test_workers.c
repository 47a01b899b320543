/* test_workers.c - C handlers in processes of their own: a crash is an error of the function, and the rest is as in
 * this process. */
#include "support/fixture.h"
#include "support/wait.h"

#include <signal.h>
#include <unistd.h>

#include <lambdainvoke/process.h>

/* ---- in the worker */

static int n_calls;

/* The payload says what to do. */
static int32_t obey(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);
    char text[400];

    (void)environment, (void)user;
    n_calls++;
    li_invocation_log(invocation, payload, len);
    if (memmem(payload, len, "Records", 7)) {
        li_batch_fail(invocation, li_batch_get(invocation, 0), "bad");
        return li_batch_respond(invocation);
    }
    if (memmem(payload, len, "crash", 5))
        signal(SIGSEGV, SIG_DFL), raise(SIGSEGV); /* sanitizers have a handler */
    if (memmem(payload, len, "exit", 4))
        _exit(3);
    if (memmem(payload, len, "hang", 4))
        pause();
    if (memmem(payload, len, "pid", 3))
        return li_invocation_respond(invocation, text, (size_t)snprintf(text, sizeof text, "%d", (int)getpid())) ==
                       LI_OK
                   ? LI_DONE
                   : LI_FAILED;
    if (memmem(payload, len, "fail", 4)) {
        li_invocation_fail(invocation, "Own.Error", "as it was told");
        return LI_FAILED;
    }
    snprintf(text, sizeof text, "{\"calls\":%d,\"name\":\"%s\",\"id\":\"%s\",\"context\":\"%s\"}", n_calls,
             li_invocation_get_function_name(invocation), li_invocation_get_request_id(invocation),
             li_invocation_get_client_context(invocation, &len) ? "there" : "none");
    return li_invocation_respond(invocation, text, LI_Z) == LI_OK ? LI_DONE : LI_FAILED;
}

int32_t run_as_worker(const char *function);

int32_t run_as_worker(const char *function)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_engine *engine;
    int32_t status;

    options.logger = li_worker_logger();
    spec.name = li_z(function);
    spec.handler = obey;
    if (li_engine_new(&engine, &options, NULL) != LI_OK || li_function_register(engine, &spec, NULL, NULL) != LI_OK)
        return 1;
    status = li_worker_main(engine, function, LI_Z);
    li_engine_free(engine);
    return status;
}

/* ---- here */

static li_engine *engine;
static li_processes *processes;
static li_executor executor;
static li_invoke_result result = LI_INVOKE_RESULT_INIT;

static void setup(void)
{
    const char *const arguments[] = { "/proc/self/exe", "--worker", NULL };
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    ck_assert_int_eq(li_processes_new(&processes, NULL), LI_OK);
    ck_assert_int_eq(li_workers_new(processes, arguments, &executor, NULL), LI_OK);
    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    spec.name = li_z("f");
    spec.executor = &executor;
    spec.memory_mb = 1024; /* sanitizers take some */
    spec.timeout_ms = 20000;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, NULL), LI_OK);
}

static void teardown(void)
{
    li_invoke_result_fini(&result);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    li_workers_free(&executor);
    li_processes_free(processes);
}

static const char *call(const char *payload)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    static char answer[1000];

    options.log_type = LI_LOG_TYPE_TAIL;
    options.client_context = li_z("{}");
    ck_assert_int_eq(li_invoke(engine, "f", LI_Z, payload, LI_Z, &options, &result, NULL), LI_OK);
    snprintf(answer, sizeof answer, "%.*s", (int)result.payload_len, result.payload);
    return answer;
}

START_TEST(test_a_handler_elsewhere_answers_as_one_here)
{
    char id[LI_ID_TEXT_SIZE];

    call("{}");
    check_contains(call("{\"say\":\"cheese\"}"), "\"calls\":2,\"name\":\"f\"");
    li_id_format(&result.request_id, id);
    check_contains(call("{}"), "\"context\":\"there\"");
    check_contains(call("\"fail\""), "\"errorType\":\"Own.Error\"");
    check_contains(call("{}"), "\"calls\":5"); /* an error keeps the environment (INV-332) */
}
END_TEST

START_TEST(test_inv_152_its_log_is_the_log_of_the_call)
{
    char log[4096];

    call("{\"say\":\"cheese\"}");
    snprintf(log, sizeof log, "%.*s", (int)result.log_tail_len, result.log_tail);
    check_contains(log, "{\"say\":\"cheese\"}\n");
}
END_TEST

START_TEST(test_inv_144_a_crash_is_an_error_of_the_function)
{
    check_contains(call("\"crash\""), "\"errorType\":\"Runtime.ExitError\"");
    check_contains(call("\"crash\""), "Runtime exited with error: signal: segmentation fault");
    check_contains(call("\"exit\""), "Runtime exited with error: exit status 3");
    check_contains(call("{}"), "\"calls\":1");
}
END_TEST

START_TEST(test_the_invocation_after_an_idle_worker_has_died_succeeds)
{
    pid_t pid = (pid_t)strtol(call("\"pid\""), NULL, 10);

    ck_assert_int_gt(pid, 1);
    ck_assert_int_eq(kill(pid, SIGKILL), 0);
    WAIT_WHILE(kill(pid, 0) == 0)
        usleep(1000);
    check_contains(call("{}"), "\"calls\":1,");
}
END_TEST

START_TEST(test_a_long_log_line_of_a_worker_arrives_whole)
{
    static char payload[20000];

    snprintf(payload, sizeof payload, "\"%*s\"", (int)sizeof payload - 3, "end of the line");
    call(payload);
    check_contains(result.log_tail, "end of the line");
}
END_TEST

START_TEST(test_inv_143_a_hanging_handler_is_killed_at_its_time_out)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("f");
    spec.timeout_ms = 100;
    ck_assert_int_eq(li_function_update(engine, &spec, LI_FUNCTION_SET_TIMEOUT, NULL), LI_OK);
    check_contains(call("\"hang\""), "Sandbox.Timedout");
}
END_TEST

/* More than a socket takes at once, and nobody reads it. */
START_TEST(test_inv_143_a_program_that_does_not_read_its_event_is_killed_at_its_time_out)
{
    enum { LEN = 4 << 20 };
    const char *const arguments[] = { "/bin/sh", "-c", "exec sleep 1000", NULL };
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_invoke_result timed_out = LI_INVOKE_RESULT_INIT;
    li_executor deaf;
    char *payload = malloc(LEN);

    memset(payload, ' ', LEN);
    payload[LEN - 1] = '1';
    ck_assert_int_eq(li_workers_new(processes, arguments, &deaf, NULL), LI_OK);
    spec.name = li_z("deaf");
    spec.executor = &deaf;
    spec.timeout_ms = 100;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_invoke(engine, "deaf", LI_Z, payload, LEN, NULL, &timed_out, NULL), LI_OK);
    ck_assert_msg(memmem(timed_out.payload, timed_out.payload_len, "Sandbox.Timedout", 16) != NULL, "%.*s",
                  (int)timed_out.payload_len, timed_out.payload);
    li_invoke_result_fini(&timed_out);
    free(payload);
    ck_assert_int_eq(li_function_remove(engine, "deaf", LI_Z, NULL), LI_OK);
    li_workers_free(&deaf);
}
END_TEST

/* A mapping without partial responses would take one for a success. */
START_TEST(test_a_failed_record_fails_the_whole_batch_in_a_worker)
{
    check_contains(call("{\"Records\":[{\"eventSource\":\"aws:sqs\",\"messageId\":\"1\",\"body\":\"\"}]}"),
                   "RecordFailed");
}
END_TEST

Suite *suite_workers(void)
{
    Suite *suite = suite_create("workers");
    TCase *tcase = tcase_create("workers");

    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, test_a_handler_elsewhere_answers_as_one_here);
    tcase_add_test(tcase, test_inv_152_its_log_is_the_log_of_the_call);
    tcase_add_test(tcase, test_inv_144_a_crash_is_an_error_of_the_function);
    tcase_add_test(tcase, test_the_invocation_after_an_idle_worker_has_died_succeeds);
    tcase_add_test(tcase, test_a_long_log_line_of_a_worker_arrives_whole);
    tcase_add_test(tcase, test_inv_143_a_hanging_handler_is_killed_at_its_time_out);
    tcase_add_test(tcase, test_inv_143_a_program_that_does_not_read_its_event_is_killed_at_its_time_out);
    tcase_add_test(tcase, test_a_failed_record_fails_the_whole_batch_in_a_worker);
    suite_add_tcase(suite, tcase);
    return suite;
}

/* test_workers.c - C handlers in processes of their own: a crash is an error of the function, and the rest is as in
 * this process. */
#include "support/fixture.h"
#include "support/wait.h"

#include <signal.h>
#include <sys/socket.h>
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

static int32_t respond_with(li_invocation *invocation, const char *text)
{
    return li_invocation_respond(invocation, text, LI_Z) == LI_OK ? LI_DONE : LI_FAILED;
}

/* Makes the call that the payload names, on the child's engine. */
static li_status hand_in_work(li_engine *own, const char *what, li_error *err)
{
    li_trigger_spec schedule = LI_TRIGGER_SPEC_INIT;

    schedule.kind = li_z("schedule");
    schedule.function = li_z("job");
    schedule.options = li_z("{\"expression\":\"rate(1 hour)\"}");
    if (strstr(what, "event"))
        return li_invoke_event(own, "job", LI_Z, "{}", LI_Z, NULL, NULL, err);
    if (strstr(what, "other"))
        return li_invoke_event(own, "f", LI_Z, "{}", LI_Z, NULL, NULL, err);
    if (strstr(what, "message"))
        return li_message_send(own, "orders", "m", err);
    if (strstr(what, "schedule"))
        return li_trigger_add(own, &schedule, NULL, err);
    schedule.id = li_z("mine");
    if (strstr(what, "put"))
        return li_trigger_put(own, &schedule, NULL, err);
    if (strstr(what, "mapping"))
        return li_function_on_queue(own, "job", "orders", NULL, err);
    if (strstr(what, "pause"))
        return li_function_pause(own, "job", LI_Z, err);
    if (strstr(what, "limit"))
        return li_function_set_option(own, "job", LI_OPTION_CONCURRENCY, 1, NULL, err);
    if (strstr(what, "retries"))
        return li_function_set_option(own, "job", LI_OPTION_RETRIES, 1, NULL, err);
    if (strstr(what, "rate"))
        return li_jobs_set_rate_limit(own, "job", 1, 1000, err);
    return li_jobs_set_priority(own, "job", 1, err);
}

static int32_t report_work(li_invocation *invocation, li_engine *own, const char *what)
{
    li_error err = LI_ERROR_INIT;
    li_status status = hand_in_work(own, what, &err);
    char text[1000];

    snprintf(text, sizeof text, "%s: %s", li_status_name(status), err.text);
    return respond_with(invocation, text);
}

static int32_t run_job(li_invocation *invocation, void *environment, void *user);

static li_engine *new_job_engine(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_engine *own;

    options.logger = li_worker_logger();
    spec.name = li_z("job");
    spec.handler = run_job;
    spec.timeout_ms = 1; /* only the parent's timeout applies */
    if (li_engine_new(&own, &options, NULL) != LI_OK || li_function_register(own, &spec, NULL, NULL) != LI_OK)
        exit(1);
    if (li_local_queue_add(own, "orders", NULL, 0, NULL) != LI_OK)
        exit(1);
    return own;
}

static int32_t report_second_engine(li_invocation *invocation, const char *what)
{
    li_engine *second = new_job_engine();
    int32_t verdict = report_work(invocation, second, what);

    li_engine_discard(second);
    return verdict;
}

static int32_t report_context(li_invocation *invocation)
{
    char text[200];

    usleep(5000); /* longer than the child's own timeout */
    snprintf(text, sizeof text, "attempt %u, %u MB, %s, cancelled %d", li_invocation_get_attempt(invocation),
             li_invocation_get_memory_mb(invocation),
             li_invocation_remaining_ms(invocation) > 600000 ? "long" : "short",
             li_invocation_is_cancelled(invocation));
    li_invocation_fail(invocation, "Context", text);
    return LI_FAILED;
}

/* The handler of the function "job". */
static int32_t run_job(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);
    char what[100];

    (void)environment, (void)user;
    snprintf(what, sizeof what, "%.*s", (int)len, payload);
    if (strstr(what, "second"))
        return report_second_engine(invocation, what);
    if (strstr(what, "send"))
        return report_work(invocation, li_invocation_get_engine(invocation), what);
    if (strstr(what, "context"))
        return report_context(invocation);
    if (strstr(what, "snooze"))
        return respond_with(invocation, li_status_name(li_invocation_snooze(invocation, 7000000)));
    if (strstr(what, "retry_after"))
        return li_invocation_retry_after(invocation, 9000000) == LI_OK ? LI_FAILED : LI_DONE;
    if (strstr(what, "no_retry"))
        return li_invocation_no_retry(invocation) == LI_OK ? LI_FAILED : LI_DONE;
    if (strstr(what, "stdin"))
        return respond_with(invocation, getchar() == EOF ? "empty" : "not empty");
    if (strstr(what, "sigterm"))
        raise(SIGTERM);
    for (int i = 0; i < 1000 && strstr(what, "chatter"); i++)
        printf("line %d \u20ac\n", i);
    if (strstr(what, "print"))
        printf("no newline");
    if (strstr(what, "exit"))
        _exit(3);
    return LI_DONE;
}

/* The head of a message in version 2 of the protocol, which release 0.9 speaks too. It must not change. */
typedef struct wire_head {
    uint64_t len[3];
    li_id id;
    int32_t function_error;
    uint32_t version;
    uint64_t details[5];
} wire_head;

/* A child without the library, which responds with its payload. */
static int32_t run_echo_child(uint32_t version)
{
    wire_head call;
    char parts[4096];

    while (recv(STDIN_FILENO, &call, sizeof call, MSG_WAITALL) == sizeof call) {
        wire_head answer = { .len = { call.len[0] }, .version = version };
        size_t len = call.len[0] + call.len[1] + call.len[2];

        if (call.version != 2 || len > sizeof parts)
            return 1;
        if (recv(STDIN_FILENO, parts, len, MSG_WAITALL) != (ssize_t)len)
            return 1;
        send(STDIN_FILENO, &answer, sizeof answer, 0);
        send(STDIN_FILENO, parts, answer.len[0], 0);
    }
    return 0;
}

int32_t run_as_worker(const char *function);

int32_t run_as_worker(const char *function)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_engine *engine;
    int32_t status;

    if (strcmp(function, "echo") == 0)
        return run_echo_child(2);
    if (strcmp(function, "foreign") == 0)
        return run_echo_child(3);
    if (strcmp(function, "job") == 0)
        return li_worker_main(new_job_engine(), function, LI_Z);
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

static const char *call_function(const char *function, const char *payload)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    static char answer[2000];

    options.log_type = LI_LOG_TYPE_TAIL;
    options.client_context = li_z("{}");
    ck_assert_int_eq(li_invoke(engine, function, LI_Z, payload, LI_Z, &options, &result, NULL), LI_OK);
    snprintf(answer, sizeof answer, "%.*s", (int)result.payload_len, result.payload);
    return answer;
}

static const char *call(const char *payload)
{
    return call_function("f", payload);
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

/* ---- jobs */

static void add_isolated(const char *name)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z(name);
    spec.executor = &executor;
    spec.memory_mb = 1024;
    spec.timeout_ms = 900000;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, NULL), LI_OK);
}

static void setup_jobs(void)
{
    const char *const arguments[] = { "/proc/self/exe", "--worker", NULL };

    ck_assert_int_eq(li_processes_new(&processes, NULL), LI_OK);
    ck_assert_int_eq(li_workers_new(processes, arguments, &executor, NULL), LI_OK);
    ck_assert_int_eq(li_jobs_open(&engine, NULL, NULL, NULL, NULL, NULL), LI_OK);
    add_isolated("job");
}

static void teardown_jobs(void)
{
    li_function_purge(engine, "job", LI_Z, NULL, 0, NULL, NULL);
    teardown();
}

typedef struct seen_job {
    int32_t state;
    uint32_t attempts;
    uint64_t wait_s;
    char error[400];
} seen_job;

static void see_job(void *user, const li_job *job)
{
    seen_job *seen = user;

    seen->state = job->state;
    seen->attempts = job->attempts;
    seen->wait_s = (job->due_ms - li_engine_now_ms(engine)) / 1000;
    snprintf(seen->error, sizeof seen->error, "%s", job->error_message);
}

static seen_job run_and_see(const li_id *id)
{
    seen_job seen = { 0 };

    li_engine_run_until_idle(engine, NULL);
    ck_assert_int_eq(li_job_get(engine, id, see_job, &seen, NULL), LI_OK);
    return seen;
}

static li_id send_job(const char *payload)
{
    li_id id;

    ck_assert_int_eq(li_invoke_event(engine, "job", LI_Z, payload, LI_Z, NULL, &id, NULL), LI_OK);
    return id;
}

static const char *const kinds_of_work[] = { "put",   "event", "message", "schedule", "mapping",
                                             "pause", "limit", "retries", "rate",     "priority" };

START_TEST(test_a_child_refuses_what_its_parent_would_not_get)
{
    char payload[40];

    snprintf(payload, sizeof payload, "\"send %s\"", kinds_of_work[_i]);
    check_contains(call_function("job", payload), "LI_E_NOTSUP");
    check_contains(result.log_tail, "a handler in a child process cannot send");
    snprintf(payload, sizeof payload, "\"second %s\"", kinds_of_work[_i]);
    check_contains(call_function("job", payload), "LI_OK");
}
END_TEST

START_TEST(test_a_send_to_a_function_of_the_parent_says_why_it_fails)
{
    check_contains(call_function("job", "\"send other\""), "a child process cannot send to");
}
END_TEST

START_TEST(test_a_job_snoozes_in_a_child)
{
    li_id id = send_job("\"snooze\"");
    seen_job seen = run_and_see(&id);

    ck_assert_int_eq(seen.state, LI_JOB_SCHEDULED);
    ck_assert_uint_gt(seen.wait_s, 6000);
    ck_assert_uint_le(seen.wait_s, 7000);
    id = send_job("{}"); /* the same child must not repeat the snooze */
    li_engine_run_until_idle(engine, NULL);
    ck_assert_int_eq(li_job_get(engine, &id, see_job, &seen, NULL), LI_E_NOT_FOUND);
}
END_TEST

START_TEST(test_a_synchronous_call_cannot_snooze_in_a_child)
{
    ck_assert_str_eq(call_function("job", "\"snooze\""), "LI_E_STATE");
}
END_TEST

START_TEST(test_a_job_chooses_its_retry_in_a_child)
{
    li_id id = send_job("\"retry_after\"");
    seen_job seen = run_and_see(&id);

    ck_assert_int_eq(seen.state, LI_JOB_RETRYING);
    ck_assert_uint_gt(seen.wait_s, 8000);
    ck_assert_uint_le(seen.wait_s, 9000);
    id = send_job("\"no_retry\"");
    ck_assert_int_eq(run_and_see(&id).state, LI_JOB_FAILED);
}
END_TEST

START_TEST(test_a_child_has_the_attempt_deadline_and_memory_of_its_parent)
{
    li_id id = send_job("\"context\"");
    seen_job seen = run_and_see(&id);

    check_contains(seen.error, "attempt 1, 1024 MB, long, cancelled 0");
    ck_assert_int_eq(li_job_run_now(engine, &id, NULL), LI_OK);
    seen = run_and_see(&id);
    check_contains(seen.error, "attempt 2, 1024 MB, long, cancelled 0");
}
END_TEST

START_TEST(test_a_childs_standard_input_is_empty)
{
    ck_assert_str_eq(call_function("job", "\"stdin\""), "empty");
}
END_TEST

START_TEST(test_a_child_outlasts_sigterm)
{
    ck_assert_str_eq(call_function("job", "\"sigterm\""), "null");
}
END_TEST

START_TEST(test_printf_in_a_child_goes_to_the_log_of_its_call)
{
    call_function("job", "\"print\"");
    check_contains(result.log_tail, "no newline");
}
END_TEST

START_TEST(test_the_error_of_a_crash_ends_with_the_last_output_of_its_call)
{
    const char *error = call_function("job", "\"chatter exit\"");

    check_contains(error, "exit status 3; last output: ");
    check_contains(error, "line 998 \u20ac line 999 \u20ac\"}");
    call_function("job", "\"chatter\"");
    check_contains(call_function("job", "\"exit\""), "exit status 3\"}");
}
END_TEST

START_TEST(test_the_head_of_a_call_keeps_its_layout)
{
    add_isolated("echo");
    ck_assert_str_eq(call_function("echo", "1"), "1");
    ck_assert_str_eq(call_function("echo", "[2]"), "[2]");
}
END_TEST

START_TEST(test_a_parent_refuses_a_child_of_another_version)
{
    add_isolated("foreign");
    for (int i = 0; i < 2; i++)
        check_contains(call_function("foreign", "1"), "the child process uses version 3 of the worker protocol");
}
END_TEST

static void keep_output(void *user, const char *line, size_t len)
{
    snprintf(user, 400, "%.*s", (int)len, line);
}

/* The call is shorter than a whole head, so the child must not wait for more. */
START_TEST(test_a_child_refuses_a_parent_of_another_version)
{
    const char *const arguments[] = { "/proc/self/exe", "--worker", "f", NULL };
    li_process_options options = LI_PROCESS_OPTIONS_INIT;
    wire_head head = { .len = { 2 }, .version = 1 };
    size_t head_len = offsetof(wire_head, details);
    li_process *process = NULL;
    char output[400] = "";
    int pair[2];

    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
    options.arguments = arguments;
    options.environment = (const char *const *)environ;
    options.input = pair[1];
    options.on_output = keep_output;
    options.user = output;
    ck_assert_int_eq(li_process_start(processes, &options, &process, NULL), LI_OK);
    close(pair[1]);
    ck_assert_int_eq(send(pair[0], &head, head_len, 0), (ssize_t)head_len);
    ck_assert_int_eq(recv(pair[0], &head, sizeof head, 0), 0);
    li_process_read(process);
    li_process_free(process);
    check_contains(output, "the parent process uses version 1 of the worker protocol");
    close(pair[0]);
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

    tcase = tcase_create("jobs");
    tcase_add_checked_fixture(tcase, setup_jobs, teardown_jobs);
    tcase_add_loop_test(tcase, test_a_child_refuses_what_its_parent_would_not_get, 0,
                        sizeof kinds_of_work / sizeof kinds_of_work[0]);
    tcase_add_test(tcase, test_a_send_to_a_function_of_the_parent_says_why_it_fails);
    tcase_add_test(tcase, test_a_job_snoozes_in_a_child);
    tcase_add_test(tcase, test_a_synchronous_call_cannot_snooze_in_a_child);
    tcase_add_test(tcase, test_a_job_chooses_its_retry_in_a_child);
    tcase_add_test(tcase, test_a_child_has_the_attempt_deadline_and_memory_of_its_parent);
    tcase_add_test(tcase, test_a_childs_standard_input_is_empty);
    tcase_add_test(tcase, test_a_child_outlasts_sigterm);
    tcase_add_test(tcase, test_printf_in_a_child_goes_to_the_log_of_its_call);
    tcase_add_test(tcase, test_the_error_of_a_crash_ends_with_the_last_output_of_its_call);
    tcase_add_test(tcase, test_the_head_of_a_call_keeps_its_layout);
    tcase_add_test(tcase, test_a_parent_refuses_a_child_of_another_version);
    tcase_add_test(tcase, test_a_child_refuses_a_parent_of_another_version);
    suite_add_tcase(suite, tcase);
    return suite;
}

/* calls.c - uses each function that release 0.8 has added, and the new members of a consumer's options. That release has
 * added no program to the manual, so this one stands for its users' binaries. calls.out has its output. */
#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/process.h>
#include <lambdainvoke/test.h>

#include <stdio.h>
#include <stdlib.h>

#define CHECK(call) check(call, #call)

static void check(li_status status, const char *call)
{
    if (status == LI_OK)
        return;
    fprintf(stderr, "%s: %s\n", call, li_strerror(status));
    exit(1);
}

static int32_t print_batch(li_invocation *invocation, void *environment, void *user)
{
    const li_batch_record *record;

    (void)environment;
    (void)user;
    printf("batch");
    while ((record = li_batch_next(invocation)) != NULL) {
        if (record->value.ptr[0] == 'x') {
            li_invocation_no_retry(invocation);
            li_batch_fail(invocation, record, "bad");
        } else {
            printf(" %s", record->value.ptr);
        }
    }
    printf("\n");
    return li_batch_respond(invocation);
}

static li_status print_dead_letter(void *user, const li_batch_record *record, const char *error)
{
    (void)user;
    (void)error;
    printf("dead letter %s\n", record->value.ptr);
    return LI_OK;
}

static int32_t fail(li_invocation *invocation, void *environment, void *n_attempts)
{
    (void)environment;
    ++*(int *)n_attempts;
    li_invocation_fail(invocation, "Refused", "always");
    return LI_FAILED;
}

static int32_t print_arn(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    printf("invoked as %s\n", li_invocation_get_invoked_arn(invocation));
    return LI_DONE;
}

static void consume_batches(void)
{
    const li_consume_options options = { .size = sizeof options,
                                         .flags = LI_CONSUME_CIRCUIT_BREAKER | LI_CONSUME_IN_ORDER,
                                         .batch_size = 3,
                                         .batch_wait_ms = 100,
                                         .batch_handler = print_batch,
                                         .on_dead_letter = print_dead_letter };
    li_engine *test;

    CHECK(li_test_new(&test, NULL, NULL));
    CHECK(li_local_queue_add(test, "orders", NULL, 0, NULL));
    for (const char *letter = "abcdx"; *letter; letter++)
        CHECK(li_message_send(test, "orders", (char[]){ *letter, '\0' }, NULL));
    CHECK(li_consume(test, NULL, NULL, "orders", NULL, &options, NULL, NULL));
    CHECK(li_test_settle(test, NULL));
    li_test_free(test);
}

static void print_attempts(li_engine *test, int *n_attempts)
{
    *n_attempts = 0;
    CHECK(li_invoke_event(test, "fail", LI_Z, "1", 1, NULL, NULL, NULL));
    CHECK(li_test_settle(test, NULL));
    printf("attempts %d\n", *n_attempts);
}

static void declare_settings(void)
{
    li_event_config config = LI_EVENT_CONFIG_INIT;
    li_engine *test;
    int n_attempts = 0;

    CHECK(li_test_new(&test, NULL, NULL));
    CHECK(li_function_add(test, "fail", fail, &n_attempts, NULL));
    CHECK(li_function_set_option(test, "fail", LI_OPTION_RETRIES, 1, NULL, NULL));
    CHECK(li_engine_prune(test, NULL));
    print_attempts(test, &n_attempts);
    config.max_retries = 0;
    CHECK(li_function_configure(test, "fail", &config, NULL));
    print_attempts(test, &n_attempts);
    li_test_free(test);
}

static void hide_identity(void)
{
    li_engine *test;

    setenv("AWS_PROFILE", "work", 1);
    CHECK(li_test_new(&test, NULL, NULL));
    CHECK(li_test_use(test, LI_TEST_HIDE_AWS_IDENTITY, NULL));
    printf("the profile is %s\n", getenv("AWS_PROFILE") ? "set" : "hidden");
    li_test_free(test);
    printf("the profile is %s\n", getenv("AWS_PROFILE") ? "set" : "hidden");
}

static void relay_invocation(void)
{
    li_relay relay = { .size = sizeof relay,
                       .invoked_arn = "arn:aws:lambda:eu-west-1:111122223333:function:far",
                       .get_variable = getenv,
                       .deadline_ms = 7258118400000 };
    li_invoke_result result = LI_INVOKE_RESULT_INIT;
    li_engine *engine;

    CHECK(li_engine_new(&engine, NULL, NULL));
    CHECK(li_function_add(engine, "near", print_arn, NULL, NULL));
    CHECK(li_engine_relay(engine, &relay));
    CHECK(li_invoke(engine, "near", LI_Z, "1", 1, NULL, &result, NULL));
    li_invoke_result_fini(&result);
    CHECK(li_engine_relay(engine, NULL));
    CHECK(li_engine_free(engine));
}

static void close_with_open_job(void)
{
    li_invocation *job;
    li_engine *jobs;

    CHECK(li_jobs_open(&jobs, NULL, NULL, NULL, NULL, NULL));
    CHECK(li_jobs_register_poll(jobs, "mail", 0, NULL));
    CHECK(li_invoke_event(jobs, "mail", LI_Z, "1", 1, NULL, NULL, NULL));
    CHECK(li_next(jobs, NULL, 0, 30000, &job));
    CHECK(li_engine_close(jobs, 100, NULL, NULL));
    printf("a response after the close: %s\n", li_status_name(li_respond(job, NULL, 0)));
    if (li_engine_free(jobs) == LI_E_BUSY)
        CHECK(li_engine_discard(jobs));
}

int main(void)
{
    consume_batches();
    declare_settings();
    hide_identity();
    relay_invocation();
    close_with_open_job();
    return 0;
}

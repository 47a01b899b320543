/* test_kit_reports.c - what the test kit prints and reports about lost and waiting work. It runs the cases "reports" of
 * tests/data/rules.json, which the Python, Node.js and Go packages run too. */
#include <cjson/cJSON.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <lambdainvoke/project.h>

#include "support/fixture.h"

#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, why.text)

enum { RULES_BYTES = 1 << 20 };

static li_error why = LI_ERROR_INIT;
static cJSON *rules;
static char path[64], printed[8000];
static FILE *captured;
static int real_stderr;

static void set_up(void)
{
    FILE *file = fopen("tests/data/rules.json", "r");
    char *text = malloc(RULES_BYTES);

    ck_assert(file && text);
    rules = cJSON_ParseWithLength(text, fread(text, 1, RULES_BYTES, file));
    ck_assert_ptr_nonnull(rules);
    free(text);
    fclose(file);
    snprintf(path, sizeof path, "/tmp/kit-XXXXXX.json");
    close(mkstemps(path, 5));
}

static void tear_down(void)
{
    cJSON_Delete(rules);
    unlink(path);
}

static void begin_capture(void)
{
    captured = tmpfile();
    ck_assert_ptr_nonnull(captured);
    real_stderr = dup(STDERR_FILENO);
    dup2(fileno(captured), STDERR_FILENO);
}

static void end_capture(void)
{
    dup2(real_stderr, STDERR_FILENO);
    close(real_stderr);
    ck_assert_int_eq(fseek(captured, 0, SEEK_SET), 0);
    printed[fread(printed, 1, sizeof printed - 1, captured)] = '\0';
    fclose(captured);
}

static const char *text_in(const cJSON *object, const char *name)
{
    return cJSON_GetStringValue(cJSON_GetObjectItem(object, name));
}

static int32_t run_as_named(li_invocation *invocation, void *environment, void *user)
{
    const char *name = li_invocation_get_function_name(invocation);

    (void)environment;
    (void)user;
    if (strncmp(name, "Failing", strlen("Failing")) == 0) {
        li_invocation_fail(invocation, "Error", "it fails");
        return LI_FAILED;
    }
    if (strcmp(name, "Reporting") == 0)
        li_invocation_respond(invocation, "{\"batchItemFailures\":[{\"itemIdentifier\":\"1\"}]}", LI_Z);
    return LI_DONE;
}

static void load(li_engine *app, const char *name)
{
    const cJSON *template = cJSON_GetObjectItem(cJSON_GetObjectItem(rules, "templates"), name);
    char *text = cJSON_Print(template);
    FILE *file = fopen(path, "w");
    const cJSON *resource;

    ck_assert(text && file);
    fputs(text, file);
    fclose(file);
    free(text);
    MUST(li_test_load(app, path, NULL, &why));
    cJSON_ArrayForEach(resource, cJSON_GetObjectItem(template, "Resources")) {
        if (strstr(text_in(resource, "Type"), "Function"))
            MUST(li_function_add(app, resource->string, run_as_named, NULL, &why));
    }
}

static void act(li_engine *app, const cJSON *rule)
{
    const cJSON *days = cJSON_GetObjectItem(rule, "advanceDays");
    li_local_stream *stream;

    if (text_in(rule, "send"))
        MUST(li_invoke_event(app, text_in(rule, "send"), LI_Z, "{}", LI_Z, NULL, NULL, &why));
    if (text_in(rule, "queue"))
        MUST(li_message_send(app, text_in(rule, "queue"), "{}", &why));
    if (text_in(rule, "stream")) {
        MUST(li_local_stream_get(app, text_in(rule, "stream"), LI_Z, &stream));
        MUST(li_local_stream_put(stream, "key", 3, "{}", 2, NULL));
    }
    if (days)
        MUST(li_test_advance(app, (uint64_t)days->valueint * 24 * LI_HOUR_NS, &why));
    if (!cJSON_HasObjectItem(rule, "forgetsSettle"))
        MUST(li_test_settle(app, &why));
}

static void check_case(const cJSON *rule)
{
    const char *loss = text_in(rule, cJSON_HasObjectItem(rule, "lossInC") ? "lossInC" : "loss");
    const cJSON *part;
    size_t n_loaded;
    li_engine *app;

    MUST(li_test_new(&app, NULL, &why));
    begin_capture();
    load(app, text_in(rule, "template"));
    end_capture();
    n_loaded = strlen(li_test_get_warnings(app));
    begin_capture();
    act(app, rule);
    if (loss)
        act(app, rule); /* the same loss is not printed again */
    if (loss && !cJSON_HasObjectItem(rule, "isFailedEvent"))
        check_contains(li_test_get_warnings(app), loss);
    else
        ck_assert_str_eq(li_test_get_warnings(app) + n_loaded, "");
    if (loss)
        check_contains(li_test_report(app), loss);
    cJSON_ArrayForEach(part, cJSON_GetObjectItem(rule, "report"))
        check_contains(li_test_report(app), part->valuestring);
    cJSON_ArrayForEach(part, cJSON_GetObjectItem(rule, "notInReport"))
        ck_assert_msg(!strstr(li_test_report(app), part->valuestring), "%s", li_test_report(app));
    li_test_free(app);
    end_capture();
    if (loss)
        check_contains(printed, loss);
    ck_assert_msg(strchr(printed, '\n') == (loss ? printed + strlen(printed) - 1 : NULL), "%s: %s",
                  text_in(rule, "name"), printed);
}

START_TEST(test_the_shared_cases)
{
    const cJSON *rule;

    ck_assert_int_gt(cJSON_GetArraySize(cJSON_GetObjectItem(rules, "reports")), 0);
    cJSON_ArrayForEach(rule, cJSON_GetObjectItem(rules, "reports"))
        check_case(rule);
}
END_TEST

START_TEST(test_the_advice_about_a_missing_source_names_the_call)
{
    li_engine *app;

    MUST(li_test_new(&app, NULL, &why));
    begin_capture();
    load(app, "outside");
    end_capture();
    check_contains(printed, "add_queue(\"orders\").arn(), or in C li_local_queue_add");
    check_contains(printed, "add_stream(\"views\")");
    check_contains(printed, "add_table_stream(\"users\")");
    li_test_free(app);
}
END_TEST

START_TEST(test_an_event_that_matches_nothing_gets_advice)
{
    static const struct {
        const char *kind, *json, *advice;
    } cases[] = {
        { "sns", "{\"topic\":\"arn:aws:sns:us-east-1:000000000000:news\",\"message\":\"a\"}", "their filter policies" },
        { "events", "{\"source\":\"shop\",\"detailType\":\"a\",\"detail\":{}}", "the patterns of the enabled rules" },
        { "s3", "{\"bucket\":\"uploads\",\"key\":\"a\"}", "prefixes and suffixes" },
    };
    li_engine *app;

    MUST(li_test_new(&app, NULL, &why));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        MUST(li_trigger_occur(app, cases[i].kind, LI_Z, cases[i].json, LI_Z, NULL, &why));
        check_contains(li_test_report(app), cases[i].advice);
    }
    li_test_free(app);
}
END_TEST

static int32_t refuse_duplicate(li_invocation *invocation, void *environment, void *n_runs)
{
    (void)environment;
    if (++*(int *)n_runs == 1)
        return LI_DONE;
    li_invocation_fail(invocation, "Error", "it is a duplicate");
    return LI_FAILED;
}

/* It loses an event only in the scenarios that have a fault. */
static int32_t send_one_event(li_engine *app, void *n_lost)
{
    int n_runs = 0;

    MUST(li_function_add(app, "f", refuse_duplicate, &n_runs, &why));
    MUST(li_invoke_event(app, "f", LI_Z, "{}", LI_Z, NULL, NULL, &why));
    MUST(li_test_settle(app, &why));
    if (strstr(li_test_report(app), "Failed events:"))
        ++*(int *)n_lost;
    return 1;
}

START_TEST(test_a_loss_after_an_injected_fault_is_reported_but_not_printed)
{
    int n_lost = 0;

    begin_capture();
    MUST(li_test_explore(send_one_event, &n_lost, NULL, NULL, 0));
    end_capture();
    ck_assert_int_gt(n_lost, 0);
    ck_assert_str_eq(printed, "");
}
END_TEST

static int32_t succeed(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    return LI_DONE;
}

static li_status refuse_record(void *n_attempts, const li_record *record)
{
    (void)record;
    ++*(int *)n_attempts;
    return LI_E_DENIED;
}

/* In the second case, the destination has been removed. */
START_TEST(test_a_job_queue_settles_without_the_records_that_no_destination_takes)
{
    li_destination ledger;
    int n_attempts = 0;
    li_engine *test;

    MUST(li_test_new(&test, NULL, &why));
    MUST(li_test_use(test, LI_TEST_JOB_DEFAULTS, &why));
    MUST(li_function_add(test, "job", succeed, NULL, &why));
    MUST(li_destination_callback_new(refuse_record, &n_attempts, &ledger));
    MUST(li_destination_add(test, "app://ledger", LI_Z, &ledger, &why));
    MUST(li_function_set_option(test, "job", LI_OPTION_ON_SUCCESS, 0, "app://ledger", &why));
    if (_i == 1)
        MUST(li_destination_remove(test, "app://ledger", LI_Z));
    begin_capture();
    for (int n_records = 1; n_records <= 2; n_records++) {
        MUST(li_invoke_event(test, "job", LI_Z, "{}", LI_Z, NULL, NULL, &why));
        MUST(li_test_settle(test, &why));
    }
    check_contains(li_test_get_warnings(test), "ledger has not taken its records");
    ck_assert(_i == 1 || (n_attempts > 25 && n_attempts < 100));
    li_test_free(test);
    end_capture();
}
END_TEST

Suite *suite_kit_reports(void);
Suite *suite_kit_reports(void)
{
    Suite *suite = suite_create("kit_reports");
    TCase *tcase = tcase_create("rules");

    tcase_set_timeout(tcase, 60);
    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_add_test(tcase, test_the_shared_cases);
    tcase_add_test(tcase, test_the_advice_about_a_missing_source_names_the_call);
    tcase_add_test(tcase, test_a_loss_after_an_injected_fault_is_reported_but_not_printed);
    tcase_add_test(tcase, test_an_event_that_matches_nothing_gets_advice);
    tcase_add_loop_test(tcase, test_a_job_queue_settles_without_the_records_that_no_destination_takes, 0, 2);
    suite_add_tcase(suite, tcase);
    return suite;
}

/* test_replay.c - histories against the code of today: what is the same passes, and of the rest the first difference is
 * named.
 *
 * Functions are written as plans, "s:charge w:cool-off {pack s:box } i:ship": a word is a call, and braces are a child.
 * The history of one plan is replayed against another. */
#include <poll.h>
#include <stdatomic.h>

#include <lambdainvoke/durable.h>

#include "support/api_help.h"

static world w;
static const char *plan;
static int n_worked, n_told;
static char history[65536];

static int32_t work(li_durable *d, void *user)
{
    const char *name = user;

    n_worked++;
    if (name[0] != '!')
        return li_durable_give(d, "1", LI_Z) == LI_OK ? LI_DONE : LI_FAILED;
    li_durable_fail(d, "Boom", name);
    return LI_FAILED;
}

static void note_callback(void *user, const char *id)
{
    (void)user;
    (void)id;
    n_told++;
}

static int32_t follow(li_durable *d, void *at);

static int32_t call(li_durable *d, char kind, char *name, const char **at)
{
    li_durable_callback_options o = LI_DURABLE_CALLBACK_OPTIONS_INIT;
    int32_t r;

    o.created = note_callback;
    switch (kind) {
    case 's':
        return li_durable_step(d, name, work, name, NULL);
    case 'w':
        return li_durable_wait(d, name, 3600 * LI_SECOND_NS);
    case 'c':
        return li_durable_callback(d, name, &o, NULL);
    case 'i':
        return li_durable_invoke(d, name, "shipping", li_z("1"), NULL);
    case 't':
        return li_engine_now_ms(w.engine) / 43200000 % 2 ? li_durable_step(d, "evening", work, "", NULL)
                                                         : li_durable_step(d, "morning", work, "", NULL);
    default: /* a child that is known need not run: its calls are stepped over */
        r = li_durable_child(d, name, follow, at, NULL);
        *at = strchr(strstr(plan, name), '}') + 1;
        return r;
    }
}

static int32_t follow(li_durable *d, void *user)
{
    const char **at = user;
    int32_t r = LI_DONE;

    while (**at && **at != '}' && r == LI_DONE) {
        char kind = **at, name[40];
        size_t start = kind == '{' ? 1 : 2, len = strcspn(*at, " ");

        snprintf(name, sizeof name, "%.*s", (int)(len - start), *at + start);
        *at += len + strspn(*at + len, " ");
        r = call(d, kind, name, at);
        *at += strspn(*at, " ");
    }
    return r;
}

static int32_t run_plan(li_invocation *invocation, void *environment, void *user)
{
    const char *at = plan;

    (void)environment;
    (void)user;
    return follow(li_durable_of(invocation), &at);
}

static void set_up(void)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    world_new(&w);
    n_worked = n_told = 0;
    ck_assert_int_eq(li_durable_add(w.engine, NULL), LI_OK);
    spec.name = li_z("f");
    spec.handler = run_plan;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, NULL), LI_OK);
    add_function(w.engine, "shipping", echo, NULL);
    ck_assert_int_eq(li_api_new(w.engine, NULL, &api), LI_OK);
}

static void tear_down(void)
{
    ck_assert_int_eq(li_api_free(api), LI_OK);
    world_free(&w);
}

/* Run a plan for some hours, and keep its history as the API answers it. */
static void record(const char *what, unsigned hours, const char *query)
{
    char arn[LI_DURABLE_ARN_SIZE], path[800], *out = path;
    const char *at;
    li_error err = LI_ERROR_INIT;

    plan = what;
    ck_assert_msg(li_durable_start(w.engine, "f", LI_Z, "{\"order\":1}", LI_Z, NULL, arn, &err) == LI_OK, "%s",
                  err.text);
    li_engine_run_until_idle(w.engine, NULL);
    advance_s(&w, hours * 3600 + 1);
    out += sprintf(out, "/2025-12-01/durable-executions/");
    for (at = arn; *at; at++)
        out += strchr("/:$", *at) ? sprintf(out, "%%%02X", (unsigned)*at) : sprintf(out, "%c", *at);
    sprintf(out, "/history%s", query);
    ask("GET", path, NULL);
    ck_assert_int_eq(got.status, 200);
    snprintf(history, sizeof history, "%s", got.body);
    n_worked = n_told = 0;
}

static const char *replay(const char *what)
{
    static li_error err;

    li_error_init(&err, sizeof err);
    plan = what;
    return li_durable_replay(w.engine, "f", LI_Z, history, LI_Z, &err) == LI_OK ? "" : err.text;
}

static const struct difference {
    const char *then, *now, *said;
    unsigned hours;
} differences[] = {
    { "s:charge w:cool-off s:ship", "s:charge w:cool-off s:ship", "", 1 },
    { "s:charge w:cool-off s:ship", "s:bill w:cool-off s:ship",
      "event 2: StepStarted \"charge\" expected, got \"bill\"", 1 },
    { "s:charge s:reserve w:cool-off", "s:reserve s:charge w:cool-off",
      "event 2: StepStarted \"charge\" expected, got \"reserve\"", 1 },
    { "s:charge s:reserve w:cool-off", "s:charge w:cool-off",
      "event 4: StepStarted \"reserve\" expected, got WaitStarted \"cool-off\"", 1 },
    { "s:charge s:reserve", "s:charge", "event 4: StepStarted \"reserve\" expected, got ExecutionSucceeded", 1 },
    { "s:charge", "s:charge s:reserve", "event 5: ExecutionSucceeded expected, got StepStarted \"reserve\"", 1 },
    { "s:charge w:cool-off", "s:charge w:cool-off s:reserve", "", 0 }, /* it sleeps: what comes then is free */
    { "s:charge w:cool-off", "s:charge s:reserve w:cool-off",
      "event 4: WaitStarted \"cool-off\" expected, got StepStarted \"reserve\"", 0 },
    { "s:charge w:cool-off", "s:charge", "event 4: WaitStarted \"cool-off\" expected, got ExecutionSucceeded", 0 },
    { "c:signed s:ship", "c:signed s:post", "", 0 },
    { "c:signed s:ship", "c:agreed s:ship", "event 2: CallbackStarted \"signed\" expected, got \"agreed\"", 0 },
    { "s:!fails s:ship", "s:!fails s:ship", "", 0 },
    { "s:!fails", "s:charge", "event 2: StepStarted \"!fails\" expected, got \"charge\"", 0 },
    { "i:ship s:end", "i:ship s:end", "", 1 },
    { "i:ship s:end", "i:post s:end", "event 2: ChainedInvokeStarted \"ship\" expected, got \"post\"", 1 },
    { "{pack s:box s:label } s:end", "{pack s:box s:label } s:end", "", 1 },
    { "{pack s:box s:label } s:end", "{pack s:bag s:label } s:end",
      "event 3: StepStarted \"box\" expected, got \"bag\"", 1 },
    { "{pack s:box s:label } s:end", "{pack s:box } s:end",
      "event 5: StepStarted \"label\" expected, got ExecutionSucceeded", 1 },
    { "{pack s:box } w:cool-off", "{pack s:box s:tape } w:cool-off",
      "event 5: ContextSucceeded \"pack\" expected, got StepStarted \"tape\"", 0 },
    { "{pack s:box }", "{pack s:box s:tape }", "event 5: ContextSucceeded \"pack\" expected, got StepStarted \"tape\"",
      1 },
    { "s:a\tb", "s:charge", "event 2: StepStarted \"a?b\" expected, got \"charge\"", 0 }
};

START_TEST(test_replay_names_the_first_difference_and_runs_nothing)
{
    const struct difference *d = &differences[_i];

    record(d->then, d->hours, "");
    ck_assert_str_eq(replay(d->now), d->said);
    ck_assert_int_eq(n_worked, 0);
    ck_assert_int_eq(n_told, 0);
}
END_TEST

START_TEST(test_replay_finds_a_branch_on_the_time_of_day)
{
    record("s:charge t:", 0, "");
    ck_assert_str_eq(replay("s:charge t:"), "");
    advance_s(&w, 12 * 3600);
    check_contains(replay("s:charge t:"), "event 4: StepStarted \"");
}
END_TEST

static void count(void *user, const li_durable_info *info)
{
    (void)info;
    ++*(int *)user;
}

START_TEST(test_replay_leaves_nothing_behind)
{
    li_metrics before, after;
    int n = 0;

    record("s:charge w:cool-off s:ship", 0, "");
    before.size = after.size = sizeof before;
    li_metrics_get(w.engine, NULL, 0, &before);
    ck_assert_str_eq(replay(plan), "");
    ck_assert_str_ne(replay("s:bill"), "");
    li_metrics_get(w.engine, NULL, 0, &after);
    ck_assert_uint_eq(before.async_events_received, after.async_events_received);
    li_durable_each(w.engine, NULL, 0, 0, count, &n, NULL);
    ck_assert_int_eq(n, 1);
}
END_TEST

/* As AWS writes them: ids are hashes, times may be text, and results may be missing. */
#define AWS(charge) "{\"Events\":[{\"EventType\":\"ExecutionStarted\",\"EventId\":1,\"EventTimestamp\":\"2026-01-02T03:04:05+00:00\",\"Id\":\"x\"," \
    "\"ExecutionStartedDetails\":{\"Input\":{\"Payload\":\"1\"}}},{\"EventType\":\"ContextStarted\",\"EventId\":2,\"Id\":\"c0ffee\",\"Name\":\"pack\"}," \
    "{\"EventType\":\"StepStarted\",\"EventId\":3,\"Id\":\"beef\",\"ParentId\":\"c0ffee\",\"Name\":\"" charge "\"}]}"

static const struct {
    const char *history, *said;
} documents[] = {
    { AWS("box"), "" },
    { AWS("bag"), "event 3: StepStarted \"bag\" expected, got \"box\"" },
    { "{", "" /* any words */ },
    { "[]", "it is no history: expected a GetDurableExecutionHistory response, {\"Events\": [...]}" },
    { "{\"Events\":[]}", "it is no history: expected a GetDurableExecutionHistory response, {\"Events\": [...]}" },
    { "{\"Events\":[7]}", "event 1 expected, got 0: the history must be complete, with the oldest event first" },
    { "{\"Events\":[{\"EventId\":4,\"EventType\":\"StepStarted\"}]}",
      "event 1 expected, got 4: the history must be complete, with the oldest event first" },
    { "{\"Events\":[{\"EventId\":1,\"EventType\":\"StepStarted\"}]}",
      "event 1: ExecutionStarted must be the first event of a history, and must occur only once" },
    { "{\"Events\":[{\"EventId\":1,\"EventType\":\"ExecutionStarted\"},{\"EventId\":2,\"EventType\":\"StepStarted\"}]}",
      "event 2: StepStarted does not belong to any operation of the history" },
    { "{\"Events\":[{\"EventId\":1,\"EventType\":\"ExecutionStarted\"}],\"NextMarker\":\"2\"}",
      "the history goes on after event 1: all of its pages are needed" }
};

START_TEST(test_replay_reads_histories_of_aws_and_says_what_is_wrong_with_others)
{
    const char *said;

    snprintf(history, sizeof history, "%s", documents[_i].history);
    said = replay("{pack s:box }");
    if (_i == 2)
        ck_assert_str_ne(said, "");
    else
        ck_assert_str_eq(said, documents[_i].said);
    ck_assert_int_eq(n_worked, 0);
}
END_TEST

/* AWS's emulator (aws-durable-execution-sdk-python-testing 1.4.0) ran examples/python/tests/test_replay.py there. */
START_TEST(test_replay_of_an_execution_that_aws_s_emulator_has_exported)
{
    FILE *file = fopen("tests/data/emulator-order.json", "r");

    ck_assert_msg(file != NULL, "tests/data/emulator-order.json is missing");
    history[fread(history, 1, sizeof history - 1, file)] = '\0';
    fclose(file);
    ck_assert_str_eq(replay("s:charge {pack s:box s:label } w:cool-off s:ship"), "");
    ck_assert_str_eq(replay("s:charge {pack s:label s:box } w:cool-off s:ship"),
                     "event 8: StepStarted \"box\" expected, got \"label\"");
    ck_assert_int_eq(n_worked, 0);
}
END_TEST

/* ---- functions in programs: what such a program says of its calls */

#define PROGRAM "{\"Events\":[{\"EventType\":\"ExecutionStarted\",\"EventId\":1,\"ExecutionStartedDetails\":{\"Input\":{\"Payload\":\"1\"}}}," \
    "{\"EventType\":\"ContextStarted\",\"EventId\":2,\"Id\":\"c0\",\"SubType\":\"Map\",\"Name\":\"all\"},{\"EventType\":\"StepStarted\",\"EventId\":3,\"Id\":\"c0-1\",\"ParentId\":\"c0\"}," \
    "{\"EventType\":\"StepSucceeded\",\"EventId\":4,\"Id\":\"c0-1\",\"ParentId\":\"c0\",\"StepSucceededDetails\":{\"Result\":{\"Payload\":\"7\"}}}," \
    "{\"EventType\":\"ContextSucceeded\",\"EventId\":5,\"Id\":\"c0\",\"ContextSucceededDetails\":{\"Result\":{\"Payload\":\"{%s}\"}}}," \
    "{\"EventType\":\"StepStarted\",\"EventId\":6,\"Id\":\"beef\",\"Name\":\"charge\"}%s]}"
#define ENDED ",{\"EventType\":\"ExecutionSucceeded\",\"EventId\":7}"
#define SUMMARY "\\\"totalCount\\\":1"
#define ALL "[\"c0\",\"CONTEXT\",\"all\"]"
#define CHARGE "[\"beef\",\"STEP\",\"charge\"]"

static const struct {
    const char *summary, *end, *answer, *said;
} programs[] = {
    { "", "", "{\"Calls\":[" ALL "," CHARGE "],\"Status\":\"PENDING\"}", "" },
    { "", "", "{\"Calls\":[" ALL "," CHARGE ",[\"new\",\"WAIT\",null]],\"Status\":\"PENDING\"}", "" },
    { "", "", "{\"Calls\":[" ALL "],\"Status\":\"PENDING\"}",
      "event 6: StepStarted \"charge\" expected, got a function that waits" },
    { "", "", "{\"Calls\":[" ALL ",[\"beef\",\"STEP\",\"b\\u0069ll\"],[\"c0\",\"STEP\",null]],\"Status\":\"FAILED\"}",
      "event 6: StepStarted \"charge\" expected, got \"bill\"" },
    { SUMMARY, "", "{\"Calls\":[" ALL "," CHARGE "],\"Status\":\"PENDING\"}",
      "event 3: StepStarted expected, got a function that waits" },
    { SUMMARY, "", "{\"Calls\":[" ALL ",[\"c0-1\",\"STEP\",null]," CHARGE "],\"Status\":\"PENDING\"}", "" },
    { "", ENDED, "{\"Calls\":[" ALL "," CHARGE "],\"Status\":\"SUCCEEDED\"}", "" },
    { "", ENDED, "{\"Calls\":[" ALL "," CHARGE "],\"Status\":\"FAILED\"}",
      "event 7: ExecutionSucceeded expected, got ExecutionFailed" },
    { "", ENDED, "{\"Calls\":[" ALL "," CHARGE ",[\"new\",\"WAIT\",null]],\"Status\":\"PENDING\"}",
      "event 7: ExecutionSucceeded expected, got WaitStarted" },
    { SUMMARY, "",
      "{\"Calls\":[" ALL ",[\"c0-1\",\"STEP\",null,\"c0\"],[\"c0-2\",\"STEP\",\"two\",\"c0\"]," CHARGE
      "],\"Status\":\"PENDING\"}",
      "event 5: ContextSucceeded \"all\" expected, got StepStarted \"two\"" },
    { "", "", "{\"Calls\":[[\"c0\",\"CONTEXT\",\"all\",null,\"Parallel\"]," CHARGE "],\"Status\":\"PENDING\"}",
      "event 2: a Map expected, got a Parallel of that name" },
    { "", "", "{\"Calls\":[[\"c0\",\"CONTEXT\",\"all\",null,\"Map\"]," CHARGE "],\"Status\":\"PENDING\"}", "" },
    { "", "", "{\"Calls\":[[\"beef\",\"SLEEP\"]],\"Status\":\"PENDING\"}",
      "the function's process did not report which operations it called" },
    { "", "", "Killed", "the function's process did not report which operations it called" }
};

static li_status run_program(void *user, li_slice event, li_slice *answer, li_error *err)
{
    const char *text = user;

    (void)err;
    /* it may not run */
    check_contains(
        event.ptr,
        "\"Name\":\"charge\",\"Type\":\"STEP\",\"Status\":\"PENDING\",\"StepDetails\":{\"Attempt\":0,\"NextAttemptTimestamp\":");
    *answer = li_z(text);
    return LI_OK;
}

START_TEST(test_replay_compares_what_a_program_says_that_it_has_called)
{
    li_error err = LI_ERROR_INIT;

    snprintf(history, sizeof history, PROGRAM, programs[_i].summary, programs[_i].end);
    li_durable_replay_program(w.engine, "f", LI_Z, history, LI_Z, run_program, (void *)(uintptr_t)programs[_i].answer,
                              &err);
    ck_assert_str_eq(err.text, programs[_i].said);
}
END_TEST

/* AWS's SDKs know by the record of a map which of its branches ran. What a result has of them is said in their words,
 * and one more if all had ended: a branch that is new is met so. */
#define TAGGED(reason) "\\\"t\\\":\\\"br\\\",\\\"v\\\":{\\\"all\\\":{\\\"t\\\":\\\"l\\\",\\\"v\\\":[{\\\"t\\\":\\\"m\\\",\\\"v\\\":{\\\"status\\\":{\\\"t\\\":\\\"s\\\",\\\"v\\\":\\\"FAILED\\\"}}}]}," \
    "\\\"completionReason\\\":{\\\"t\\\":\\\"s\\\",\\\"v\\\":\\\"" reason "\\\"}}"
static const struct {
    const char *result, *record;
} maps[] = {
    { TAGGED("FAILURE_TOLERANCE_EXCEEDED"),
      ",\\\"itemStatuses\\\":\\\"F\\\",\\\"startedIndexes\\\":[],\\\"completionReason\\\":\\\"FAILURE_TOLERANCE_EXCEEDED\\\",\\\"totalCount\\\":1}" },
    { TAGGED("ALL_COMPLETED"),
      ",\\\"itemStatuses\\\":\\\"FS\\\",\\\"startedIndexes\\\":[],\\\"completionReason\\\":\\\"ALL_COMPLETED\\\",\\\"totalCount\\\":2}" },
    { "\\\"all\\\":[{\\\"status\\\":\\\"SUCCEEDED\\\"},{\\\"status\\\":\\\"STARTED\\\"}]",
      ",\\\"itemStatuses\\\":\\\"S-\\\",\\\"startedIndexes\\\":[1],\\\"totalCount\\\":2}" },
    { "\\\"totalCount\\\":3,\\\"itemStatuses\\\":\\\"SSF\\\",\\\"completionReason\\\":\\\"ALL_COMPLETED\\\"",
      "\\\"itemStatuses\\\":\\\"SSFS\\\",\\\"completionReason\\\":\\\"ALL_COMPLETED\\\",\\\"totalCount\\\":4}" },
    { "\\\"totalCount\\\":3", "{\\\"totalCount\\\":3}" },
    { "\\\"totalCount\\\":9223372036854775807,\\\"completionReason\\\":\\\"ALL_COMPLETED\\\"",
      "{\\\"totalCount\\\":9223372036854775807,\\\"completionReason\\\":\\\"ALL_COMPLETED\\\"}" },
    { "\\\"mine\\\":3", "{\\\"mine\\\":3}" }
};

static li_status look_for_record(void *user, li_slice event, li_slice *answer, li_error *err)
{
    (void)err;
    n_worked++;
    check_contains(event.ptr, user);
    *answer = li_z("{\"Calls\":[" ALL ",[\"c0-1\",\"STEP\",null]," CHARGE "],\"Status\":\"PENDING\"}");
    return LI_OK;
}

START_TEST(test_replay_gives_a_map_its_record_whatever_form_its_result_has)
{
    li_error err = LI_ERROR_INIT;
    li_status status;

    n_worked = 0;
    snprintf(history, sizeof history, PROGRAM, maps[_i].result, "");
    status = li_durable_replay_program(w.engine, "f", LI_Z, history, LI_Z, look_for_record,
                                       (void *)(uintptr_t)maps[_i].record, &err);
    ck_assert_msg(status == LI_OK, "%s: %s", li_strerror(status), err.text);
    ck_assert_int_eq(n_worked, 1);
}
END_TEST

static atomic_int may_return, late_verdict;

static int32_t overrun(li_invocation *invocation, void *environment, void *user)
{
    li_durable *d = li_durable_of(invocation);

    (void)environment, (void)user;
    while (!atomic_load(&may_return))
        poll(NULL, 0, 1);
    atomic_store(&late_verdict, li_durable_step(d, "late", work, "", NULL));
    return LI_FAILED;
}

/* The real clock: a virtual one has no threads. */
START_TEST(test_replay_is_over_when_the_function_times_out_and_goes_on)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_error err = LI_ERROR_INIT;
    li_engine *engine;

    spec.name = li_z("f");
    spec.handler = overrun;
    spec.flags = LI_FUNCTION_DURABLE;
    spec.timeout_ms = 10;
    spec.run_on = LI_RUN_WORKER;
    ck_assert_int_eq(li_engine_new(&engine, NULL, &err), LI_OK);
    ck_assert_int_eq(li_durable_add(engine, &err), LI_OK);
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, &err), LI_OK);
    ck_assert_int_eq(li_engine_start(engine, 1, &err), LI_OK);
    ck_assert_int_eq(li_durable_replay(engine, "f", LI_Z, AWS("box"), LI_Z, &err), LI_E_MISMATCH);
    ck_assert_str_eq(err.text, "event 2: ContextStarted \"pack\" expected, got ExecutionFailed");
    atomic_store(&may_return, 1);
    ck_assert_int_eq(li_engine_stop(engine, 20000, NULL, NULL), LI_OK);
    ck_assert_int_eq(atomic_load(&late_verdict), LI_FAILED);
    ck_assert_int_eq(n_worked, 0);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
}
END_TEST

START_TEST(test_replay_of_a_history_without_its_data_says_so)
{
    record("s:charge", 0, "?IncludeExecutionData=false");
    ck_assert_str_eq(
        replay(plan),
        "event 1: ExecutionStarted has no data; export the history with --include-execution-data to replay it");
}
END_TEST

START_TEST(test_replay_is_for_durable_functions)
{
    li_error err = LI_ERROR_INIT;

    ck_assert_int_eq(li_durable_replay(w.engine, "shipping", LI_Z, "{}", LI_Z, &err), LI_E_INVALID);
    ck_assert_str_eq(err.text, "shipping is not a durable function");
    ck_assert_int_eq(li_durable_replay(w.engine, "nobody", LI_Z, "{}", LI_Z, &err), LI_E_NOT_FOUND);
    ck_assert_int_eq(li_durable_replay(NULL, "f", LI_Z, "{}", LI_Z, &err), LI_E_MISUSE);
}
END_TEST

Suite *suite_replay(void);
Suite *suite_replay(void)
{
    Suite *s = suite_create("replay");
    TCase *c = tcase_create("replay");

    tcase_add_checked_fixture(c, set_up, tear_down);
    tcase_add_loop_test(c, test_replay_names_the_first_difference_and_runs_nothing, 0,
                        sizeof differences / sizeof differences[0]);
    tcase_add_loop_test(c, test_replay_reads_histories_of_aws_and_says_what_is_wrong_with_others, 0,
                        sizeof documents / sizeof documents[0]);
    tcase_add_loop_test(c, test_replay_compares_what_a_program_says_that_it_has_called, 0,
                        sizeof programs / sizeof programs[0]);
    tcase_add_loop_test(c, test_replay_gives_a_map_its_record_whatever_form_its_result_has, 0,
                        sizeof maps / sizeof maps[0]);
    tcase_add_test(c, test_replay_finds_a_branch_on_the_time_of_day);
    tcase_add_test(c, test_replay_leaves_nothing_behind);
    tcase_add_test(c, test_replay_of_an_execution_that_aws_s_emulator_has_exported);
    tcase_add_test(c, test_replay_is_over_when_the_function_times_out_and_goes_on);
    tcase_add_test(c, test_replay_of_a_history_without_its_data_says_so);
    tcase_add_test(c, test_replay_is_for_durable_functions);
    suite_add_tcase(s, c);
    return s;
}

/* test_explore.c - the explorer's search, its tokens, and the faults that the engine injects into handlers in C. The
 * Python package's test_explore.py has the faults that need a handler to be suspended. */
#define TIMEOUT_MS 3000
#include "engine/base/search.h"
#include "support/fixture.h"

enum { RUNS_MAX = 64, TEXT_SIZE = 256 };

typedef int (*scenario_test)(world *w);

static li_explorer *explorer;
static li_explore_options options;
static li_explore_report report;
static char effects[TEXT_SIZE];        /* of the current scenario */
static char seen[RUNS_MAX][TEXT_SIZE]; /* the effects of each run */
static int n_runs;

static void note(const char *text, size_t len)
{
    size_t used = strlen(effects);

    ck_assert(used + len < sizeof effects);
    memcpy(effects + used, text, len);
    effects[used + len] = '\0';
}

/* Its effect is to note the digit of its event. */
static int32_t take_digit(li_invocation *invocation, void *environment, void *user)
{
    uint32_t fault = li_explore_call(invocation, "note", "here.c:1", LI_EXPLORE_CRASH | LI_EXPLORE_ERROR);

    (void)environment, (void)user;
    if (fault == LI_EXPLORE_ERROR)
        return LI_FAILED;
    note(li_invocation_get_payload(invocation, NULL), 1);
    if (fault != LI_EXPLORE_CRASH)
        return LI_DONE;
    li_invocation_exit(invocation, 1);
    return LI_FAILED;
}

/* Notes a letter for each record, and a blank after the batch. */
static int32_t take_batch(li_invocation *invocation, void *environment, void *user)
{
    static const char member[] = "\"body\":\"";
    size_t len, i;
    const char *event = li_invocation_get_payload(invocation, &len);

    (void)environment, (void)user;
    for (i = 0; i + sizeof member <= len; i++)
        if (memcmp(event + i, member, sizeof member - 1) == 0)
            note(event + i + sizeof member - 1, 1);
    note(" ", 1);
    return LI_DONE;
}

static void search(scenario_test test)
{
    li_error err = LI_ERROR_INIT;

    li_explorer_free(explorer);
    ck_assert_msg(li_explorer_new(&options, &explorer, &err) == LI_OK, "%s", err.text);
    for (n_runs = 0; li_explorer_next(explorer) != LI_EXPLORE_OVER; n_runs++) {
        world w;
        int has_passed;

        world_new(&w);
        ck_assert_int_eq(li_explorer_attach(explorer, w.engine, NULL), LI_OK);
        add_function(w.engine, "digit", take_digit, NULL);
        effects[0] = '\0';
        has_passed = test(&w);
        world_free(&w);
        ck_assert_int_lt(n_runs, RUNS_MAX);
        strcpy(seen[n_runs], effects);
        ck_assert_int_eq(li_explorer_end(explorer, has_passed), LI_OK);
    }
    ck_assert_int_eq(li_explorer_report(explorer, &report), LI_OK);
}

static int send_one(world *w)
{
    send_event(w, "digit", "1");
    advance_s(w, 3600);
    return 1;
}

static int send_two(world *w)
{
    send_event(w, "digit", "1");
    send_event(w, "digit", "2");
    advance_s(w, 3600);
    return 1;
}

static int wants_exactly_one(world *w)
{
    return send_one(w) && strcmp(effects, "1") == 0;
}

static int wants_fewer_than_three(world *w)
{
    return send_one(w) && strlen(effects) < 3;
}

static void set_up(void)
{
    options = (li_explore_options)LI_EXPLORE_OPTIONS_INIT;
    report = (li_explore_report)LI_EXPLORE_REPORT_INIT;
}

static void tear_down(void)
{
    li_explorer_free(explorer);
    explorer = NULL;
}

START_TEST(test_each_single_fault_of_an_event_is_tried_once)
{
    static const char *const expected[] = { "1", "1" /* delay */, "11" /* crash */, "1" /* error */,
                                            "11" /* duplicate */ };
    int i;

    search(send_one);
    ck_assert_int_eq(n_runs, 5);
    for (i = 0; i < n_runs; i++)
        ck_assert_str_eq(seen[i], expected[i]);
    ck_assert(report.verdict == LI_EXPLORE_PASSES && report.n_scenarios == 5 && report.is_complete);
    ck_assert_str_eq(report.text, "5 scenarios ran, and none showed a bug.");
}
END_TEST

START_TEST(test_a_delayed_event_is_overtaken)
{
    options.only = "delay";
    search(send_two);
    ck_assert_int_eq(n_runs, 3);
    ck_assert_str_eq(seen[0], "12");
    ck_assert_str_eq(seen[1], "21");
}
END_TEST

static int sends_one_with_one_retry(world *w)
{
    configure(w, "digit", 1, -1, NULL, NULL);
    return send_one(w);
}

START_TEST(test_a_duplicate_uses_up_no_retry)
{
    options.only = "duplicate,error";
    options.max_faults = 2;
    search(sends_one_with_one_retry);
    ck_assert_str_eq(seen[n_runs - 1], "11"); /* the duplicate fails, and its only retry succeeds */
}
END_TEST

START_TEST(test_a_bug_is_confirmed_and_shown_last_and_its_token_replays_it)
{
    char token[64];

    search(wants_exactly_one);
    ck_assert_int_eq(report.verdict, LI_EXPLORE_BUG);
    ck_assert_str_eq(report.text,
                     "The test passes when nothing goes wrong. It fails in scenario 3 of 5, with one fault that "
                     "can happen on AWS:\n    digit crashes after its call note (here.c:1).");
    ck_assert_int_eq(n_runs, 5);
    ck_assert_str_eq(seen[3], "1");
    ck_assert_str_eq(seen[4], "11");
    snprintf(token, sizeof token, "%s", report.token);
    options.token = token;
    search(wants_exactly_one);
    ck_assert(n_runs == 1 && report.verdict == LI_EXPLORE_BUG);
    ck_assert_str_eq(report.token, token);
    search(send_one);
    ck_assert_int_eq(report.verdict, LI_EXPLORE_PASSES);
    options.token = "2c-0000";
    search(send_one);
    check_contains(report.text, "The token does not fit");
}
END_TEST

START_TEST(test_pairs_follow_all_single_faults)
{
    char token[64];

    search(wants_fewer_than_three);
    ck_assert_int_eq(report.verdict, LI_EXPLORE_PASSES);
    options.max_faults = 2;
    search(wants_fewer_than_three);
    ck_assert_int_gt(report.n_scenarios, 5);
    check_contains(report.text, "two faults");
    snprintf(token, sizeof token, "%s", report.token);
    options.token = token;
    search(wants_fewer_than_three);
    ck_assert_str_eq(seen[0], "111");
}
END_TEST

START_TEST(test_the_report_says_if_the_budget_was_too_small_or_nothing_was_explored)
{
    options.max_scenarios = 2;
    search(send_one);
    ck_assert(n_runs == 2 && !report.is_complete);
    check_contains(report.text, "did not cover 3 or more");
    options.skip = "delay, crash error,duplicate";
    search(send_one);
    check_contains(report.text, "nothing to explore");
}
END_TEST

static int fails_after_its_first_run(world *w)
{
    return send_one(w) && n_runs == 0;
}

static int takes_another_course(world *w)
{
    add_function(w->engine, "other", take_digit, NULL);
    send_event(w, n_runs == 0 ? "digit" : "other", "1");
    advance_s(w, 3600);
    return n_runs == 0;
}

static int always_fails(world *w)
{
    return !send_one(w);
}

START_TEST(test_a_test_that_changes_or_always_fails_has_no_bug_reported)
{
    search(fails_after_its_first_run);
    ck_assert(report.verdict == LI_EXPLORE_UNSTABLE && report.token[0] == '\0');
    search(takes_another_course);
    ck_assert_int_eq(report.verdict, LI_EXPLORE_UNSTABLE);
    search(always_fails);
    ck_assert(report.verdict == LI_EXPLORE_FAILS && n_runs == 2);
}
END_TEST

static int wants_one_without_retries(world *w)
{
    add_queue(w->engine, "dead");
    configure(w, "digit", 0, -1, NULL, QUEUE "dead");
    return wants_exactly_one(w);
}

static int loses_it_without_retries(world *w)
{
    configure(w, "digit", 0, -1, NULL, NULL);
    return wants_exactly_one(w);
}

START_TEST(test_an_event_in_its_failure_destination_is_no_bug_but_a_lost_one_is)
{
    options.only = "error";
    search(wants_one_without_retries);
    ck_assert(report.verdict == LI_EXPLORE_PASSES && report.n_dead_letters == 1);
    search(loses_it_without_retries);
    ck_assert_int_eq(report.verdict, LI_EXPLORE_BUG);
}
END_TEST

static int has_claim;

/* After a crash, each retry finds the claim of the first attempt, and fails. */
static int32_t claim_and_work(li_invocation *invocation, void *environment, void *user)
{
    (void)environment, (void)user;
    if (has_claim)
        return LI_FAILED;
    has_claim = 1;
    if (li_explore_call(invocation, "claim", NULL, LI_EXPLORE_CRASH)) {
        li_invocation_exit(invocation, 1);
        return LI_FAILED;
    }
    note("w", 1);
    return LI_DONE;
}

static const struct {
    int is_queue;
    uint32_t n_attempts;
    int32_t verdict;
} claims[] = {
    { 0, 1, LI_EXPLORE_PASSES }, { 0, 2, LI_EXPLORE_BUG }, { 1, 1, LI_EXPLORE_PASSES }, { 1, 2, LI_EXPLORE_BUG }
};
static int claim_case;

static void send_to_redriven_queue(world *w, uint32_t n_receives)
{
    li_local_queue_options settings = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_local_queue *queue;

    settings.name = li_z("q");
    settings.dead_letter_queue = li_z("dead");
    settings.max_receive_count = n_receives;
    ck_assert_int_eq(li_local_queue_new(w->engine, &settings, &queue, NULL), LI_OK);
    ck_assert_int_eq(li_local_queue_send(queue, "a", 1, NULL, 0, NULL), LI_OK);
    spec.source_arn = li_z(QUEUE "q");
    spec.function = li_z("claim:$LATEST");
    ck_assert_int_eq(li_mapping_create(w->engine, &spec, NULL, NULL), LI_OK);
}

static int wants_the_work_done(world *w)
{
    has_claim = 0;
    add_queue(w->engine, "dead");
    add_function(w->engine, "claim", claim_and_work, NULL);
    if (claims[claim_case].is_queue) {
        send_to_redriven_queue(w, claims[claim_case].n_attempts);
    } else {
        configure(w, "claim", (int)claims[claim_case].n_attempts - 1, -1, NULL, QUEUE "dead");
        send_event(w, "claim", "1");
    }
    advance_s(w, 3600);
    return strcmp(effects, "w") == 0;
}

START_TEST(test_a_dead_letter_that_also_failed_without_a_fault_is_a_bug)
{
    claim_case = _i;
    options.only = "crash";
    search(wants_the_work_done);
    ck_assert_int_eq(report.verdict, claims[_i].verdict);
    ck_assert_uint_eq(report.n_dead_letters, report.verdict == LI_EXPLORE_PASSES);
}
END_TEST

static int invokes(world *w)
{
    return li_invoke(w->engine, "digit", LI_Z, "1", LI_Z, NULL, NULL, NULL) == LI_OK;
}

START_TEST(test_a_synchronous_invocation_gets_crashes_and_errors_only_on_request)
{
    search(invokes);
    ck_assert_int_eq(n_runs, 1);
    options.flags = LI_EXPLORE_SYNCHRONOUS;
    search(invokes);
    ck_assert_int_eq(n_runs, 3);
}
END_TEST

static const struct {
    const char *response;
    int32_t verdict;
} responses_to_a_timeout[] = {
    { "{\"statusCode\":504}", LI_EXPLORE_PASSES },
    { "{\"statusCode\":\"504\"}", LI_EXPLORE_PASSES },
    { "{\"statusCode\":\"200\"}", LI_EXPLORE_BUG },
    { "null", LI_EXPLORE_BUG },
};
static const char *response_to_a_timeout;

static int32_t pay(li_invocation *invocation, void *environment, void *user)
{
    (void)environment, (void)user;
    if (li_explore_call(invocation, "pay", NULL, LI_EXPLORE_LOST_RESPONSE))
        li_invocation_respond(invocation, response_to_a_timeout, LI_Z);
    else
        note("1", 1);
    return LI_DONE;
}

static int wants_a_payment(world *w)
{
    add_function(w->engine, "pay", pay, NULL);
    return li_invoke(w->engine, "pay", LI_Z, "1", LI_Z, NULL, NULL, NULL) == LI_OK && effects[0] == '1';
}

START_TEST(test_a_lost_response_counts_only_if_the_caller_gets_a_success)
{
    response_to_a_timeout = responses_to_a_timeout[_i].response;
    search(wants_a_payment);
    ck_assert_int_eq(report.verdict, responses_to_a_timeout[_i].verdict);
}
END_TEST

static int sends_a_batch(world *w)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_local_queue *queue = add_queue(w->engine, "q");
    const char *letter;

    add_function(w->engine, "batch", take_batch, NULL);
    for (letter = "abc"; *letter; letter++)
        ck_assert_int_eq(li_local_queue_send(queue, letter, 1, NULL, 0, NULL), LI_OK);
    spec.source_arn = li_z(QUEUE "q");
    spec.function = li_z("batch");
    ck_assert_int_eq(li_mapping_create(w->engine, &spec, NULL, NULL), LI_OK);
    advance_s(w, 3600);
    return li_local_queue_count(queue) == 0;
}

START_TEST(test_a_batch_is_delayed_split_and_repeated)
{
    static const char *const expected[] = { "abc ", "abc ", "c ab ", "abc abc " };
    int i;

    search(sends_a_batch);
    ck_assert(n_runs == 4 && report.verdict == LI_EXPLORE_PASSES);
    for (i = 0; i < n_runs; i++)
        ck_assert_str_eq(seen[i], expected[i]);
    options.max_faults = 3;
    search(sends_a_batch);
    ck_assert(report.verdict == LI_EXPLORE_PASSES && report.is_complete);
}
END_TEST

START_TEST(test_wrong_options_and_tokens_are_refused)
{
    static const char *const tokens[] = {
        "",         "c-0000",          "1x-0000", "1c-000",           "1c-00000",
        "1c-0000.", "2c-0000.1c-0000", "1c",      "1234567890c-0000", "1c-0000.2c-0000.3c-0000.4c-0000"
    };
    li_error err = LI_ERROR_INIT;
    size_t i;

    for (i = 0; i < sizeof tokens / sizeof tokens[0]; i++) {
        options.token = tokens[i];
        ck_assert_msg(li_explorer_new(&options, &explorer, &err) == LI_E_INVALID, "%s", tokens[i]);
    }
    options.token = NULL;
    options.only = "crash,flood";
    ck_assert_int_eq(li_explorer_new(&options, &explorer, &err), LI_E_INVALID);
    check_contains(err.text, "unknown fault \"flood\"");
    options.max_scenarios = 0;
    ck_assert_int_eq(li_explorer_new(&options, &explorer, &err), LI_E_INVALID);
    check_contains(err.text, "but is 0");
}
END_TEST

START_TEST(test_an_engine_gets_faults_only_during_its_scenario_and_may_outlive_the_explorer)
{
    li_engine *real;
    world w;

    world_new(&w);
    add_function(w.engine, "digit", take_digit, NULL);
    ck_assert_int_eq(li_engine_new(&real, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_explorer_new(NULL, &explorer, NULL), LI_OK);
    ck_assert_int_eq(li_explorer_attach(explorer, w.engine, NULL), LI_E_STATE);
    ck_assert_int_eq(li_explorer_end(explorer, 1), LI_E_STATE);
    li_explorer_next(explorer);
    ck_assert_int_eq(li_explorer_attach(explorer, real, NULL), LI_E_NOTSUP);
    ck_assert_int_eq(li_explorer_attach(explorer, w.engine, NULL), LI_OK);
    send_one(&w);
    li_explorer_end(explorer, 1);
    ck_assert_int_eq(li_explorer_next(explorer), LI_EXPLORE_TRY);
    ck_assert_int_eq(li_explorer_attach(explorer, w.engine, NULL), LI_E_STATE);
    tear_down();
    effects[0] = '\0';
    send_two(&w);
    ck_assert_str_eq(effects, "12");
    world_free(&w);
    li_engine_free(real);
}
END_TEST

static int32_t note_step(li_durable *step, void *user)
{
    (void)step;
    note(user, 1);
    return LI_DONE;
}

/* Notes a plus sign outside its steps. */
static int32_t take_two_steps(li_invocation *invocation, void *environment, void *user)
{
    static char first[] = "a", second[] = "b";
    li_durable *durable = li_durable_of(invocation);
    int32_t verdict;

    (void)environment, (void)user;
    note("+", 1);
    verdict = li_durable_step(durable, first, note_step, first, NULL);
    if (verdict != LI_DONE)
        return verdict;
    return li_durable_step(durable, second, note_step, second, NULL);
}

static int starts_an_execution(world *w)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("steps");
    spec.handler = take_two_steps;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_durable_add(w->engine, NULL), LI_OK);
    ck_assert_int_eq(li_function_register(w->engine, &spec, NULL, NULL), LI_OK);
    send_event(w, "steps", "{}");
    advance_s(w, 3600);
    return strcmp(effects, "+ab") == 0;
}

START_TEST(test_a_durable_function_is_replayed_after_a_checkpoint)
{
    search(starts_an_execution);
    ck_assert_int_eq(report.verdict, LI_EXPLORE_BUG);
    ck_assert_str_eq(effects, "+a+b");
    ck_assert(strstr(report.text, "steps ends after a checkpoint, and is replayed"));
    options.skip = "cold_start, delay";
    search(starts_an_execution);
    ck_assert_int_eq(report.n_scenarios, 1);
}
END_TEST

START_TEST(test_the_faults_of_an_sdk_call_depend_on_its_operation)
{
    enum {
        OF_READS = LI_EXPLORE_DELAY | LI_EXPLORE_ERROR,
        OF_WRITES = OF_READS | LI_EXPLORE_CRASH | LI_EXPLORE_RESEND
    };
    const char *code;
    int32_t status;

    ck_assert_uint_eq(li_explore_sdk_faults("s3", "GetObject", &code, &status), OF_READS);
    ck_assert(strcmp(code, "SlowDown") == 0 && status == 503);
    ck_assert_uint_eq(li_explore_sdk_faults("ses", "SendEmail", &code, &status), OF_WRITES);
    ck_assert(strcmp(code, "ThrottlingException") == 0 && status == 400);
    ck_assert_uint_eq(li_explore_sdk_faults("events", "PutEvents", NULL, NULL), OF_WRITES | LI_EXPLORE_ENTRY_ERROR);
    ck_assert_uint_eq(li_explore_sdk_faults("pinpoint", "PutEvents", NULL, NULL), OF_WRITES);
    ck_assert_uint_eq(li_explore_sdk_faults(NULL, "PutEvents", NULL, NULL), 0);
}
END_TEST

static int is_cached;

static int fills_a_cache_first(world *w)
{
    if (!is_cached)
        ck_assert_int_eq(li_invoke(w->engine, "digit", LI_Z, "0", LI_Z, NULL, NULL, NULL), LI_OK);
    is_cached = 1;
    effects[0] = '\0';
    return wants_exactly_one(w);
}

START_TEST(test_a_first_run_that_fills_a_cache_is_repeated_also_in_a_replay)
{
    char token[TEXT_SIZE];

    is_cached = 0;
    search(fills_a_cache_first);
    ck_assert_int_eq(report.verdict, LI_EXPLORE_BUG);
    options.token = strcpy(token, report.token);
    is_cached = 0;
    search(fills_a_cache_first);
    ck_assert(report.verdict == LI_EXPLORE_BUG && n_runs == 2);
    ck_assert_str_eq(report.token, token);
}
END_TEST

START_TEST(test_all_findings_are_listed_once_and_can_be_accepted)
{
    options.flags = LI_EXPLORE_ALL_FINDINGS;
    options.max_faults = 2;
    search(wants_exactly_one);
    ck_assert_str_eq(report.findings, "crash: digit: note\nduplicate: digit: an event\n");
    check_contains(report.text, "It also fails in scenario 5, whose token is 2d-");
    options.accept = "crash: digit: note\r\n\nduplicate: digit: an event\ncrash: digit: gone\n";
    search(wants_exactly_one);
    ck_assert(report.verdict == LI_EXPLORE_PASSES && report.is_complete && report.findings[0] == '\0');
    check_contains(report.text, "accepted finding. The accepted finding \"crash: digit: gone\" no longer occurs.");
}
END_TEST

START_TEST(test_a_finding_of_two_faults_is_accepted_only_as_a_whole)
{
    options.max_faults = 2;
    options.only = "crash";
    search(wants_fewer_than_three);
    ck_assert_str_eq(report.findings, "crash: digit: note + crash: digit: note\n");
    options.accept = "crash: digit: note + crash: digit: note";
    search(wants_fewer_than_three);
    ck_assert_int_eq(report.verdict, LI_EXPLORE_PASSES);
    search(wants_exactly_one);
    ck_assert_int_eq(report.verdict, LI_EXPLORE_BUG);
}
END_TEST

static int sends_two_in_steps(world *w)
{
    const char *digit;

    for (digit = "12"; *digit; digit++) {
        send_event(w, "digit", *digit == '1' ? "1" : "2");
        advance_s(w, 1);
        if (li_explore_step(w->engine))
            advance_s(w, 0);
    }
    return effects[strlen(effects) - 1] == '2';
}

START_TEST(test_a_late_duplicate_is_no_ordinary_one_and_its_token_replays_it)
{
    char token[64];

    options.only = "duplicate";
    search(sends_two_in_steps);
    ck_assert_int_eq(report.verdict, LI_EXPLORE_PASSES);
    options.only = "late_duplicate";
    search(sends_two_in_steps);
    check_contains(report.text, "digit gets an event again, after the test's next step.");
    options.token = strcpy(token, report.token);
    search(sends_two_in_steps);
    ck_assert(n_runs == 1 && token[0] == 'x');
    ck_assert_str_eq(seen[0], "121");
}
END_TEST

static int calls_another_function_each_time(world *w)
{
    add_function(w->engine, "other", take_digit, NULL);
    send_event(w, n_runs % 2 ? "other" : "digit", "1");
    advance_s(w, 3600);
    return 1;
}

START_TEST(test_an_unstable_test_has_its_first_difference_reported)
{
    search(calls_another_function_each_time);
    ck_assert_int_eq(report.verdict, LI_EXPLORE_UNSTABLE);
    check_contains(report.text, "Where at first digit got an event, now other got an event.");
}
END_TEST

static uint32_t choose_faults(const char *only)
{
    options.only = only;
    li_explorer_free(explorer);
    ck_assert_int_eq(li_explorer_new(&options, &explorer, NULL), LI_OK);
    return explorer->faults;
}

/* Do not change these numbers. Give a new fault the next release in scenario.c, so that tests that name one stay green. */
START_TEST(test_the_default_is_all_faults_and_those_of_a_release_never_change)
{
    ck_assert_uint_eq(choose_faults(NULL), choose_faults("0.10"));
    ck_assert_uint_eq(choose_faults("0.4"), 0xfdf);
    ck_assert_uint_eq(choose_faults("0.5"), 0x3fffdf);
    ck_assert_uint_eq(choose_faults("0.6"), 0x1ffffdf);
    ck_assert_uint_eq(choose_faults("0.4, http_error"), 0x400fdf);
}
END_TEST

START_TEST(test_this_release_names_faults_and_an_unknown_one_is_refused)
{
    li_error err = LI_ERROR_INIT;
    li_explorer *refused;
    char release[] = LI_VERSION_TEXT;

    release[strrchr(release, '.') - release] = '\0';
    ck_assert_uint_ge(choose_faults(release), 0x1ffffdf);
    options.only = "0.6.0";
    ck_assert_int_eq(li_explorer_new(&options, &refused, &err), LI_E_INVALID);
    check_contains(err.text, "unknown release \"0.6.0\"");
}
END_TEST

Suite *suite_explore(void)
{
    Suite *suite = suite_create("explore");
    TCase *t = tcase_create("explore");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_test(t, test_each_single_fault_of_an_event_is_tried_once);
    tcase_add_test(t, test_a_delayed_event_is_overtaken);
    tcase_add_test(t, test_a_duplicate_uses_up_no_retry);
    tcase_add_test(t, test_a_bug_is_confirmed_and_shown_last_and_its_token_replays_it);
    tcase_add_test(t, test_pairs_follow_all_single_faults);
    tcase_add_test(t, test_the_report_says_if_the_budget_was_too_small_or_nothing_was_explored);
    tcase_add_test(t, test_a_test_that_changes_or_always_fails_has_no_bug_reported);
    tcase_add_test(t, test_an_event_in_its_failure_destination_is_no_bug_but_a_lost_one_is);
    tcase_add_loop_test(t, test_a_dead_letter_that_also_failed_without_a_fault_is_a_bug, 0, 4);
    tcase_add_test(t, test_a_synchronous_invocation_gets_crashes_and_errors_only_on_request);
    tcase_add_loop_test(t, test_a_lost_response_counts_only_if_the_caller_gets_a_success, 0,
                        sizeof responses_to_a_timeout / sizeof responses_to_a_timeout[0]);
    tcase_add_test(t, test_a_batch_is_delayed_split_and_repeated);
    tcase_add_test(t, test_a_durable_function_is_replayed_after_a_checkpoint);
    tcase_add_test(t, test_the_faults_of_an_sdk_call_depend_on_its_operation);
    tcase_add_test(t, test_a_first_run_that_fills_a_cache_is_repeated_also_in_a_replay);
    tcase_add_test(t, test_all_findings_are_listed_once_and_can_be_accepted);
    tcase_add_test(t, test_a_finding_of_two_faults_is_accepted_only_as_a_whole);
    tcase_add_test(t, test_a_late_duplicate_is_no_ordinary_one_and_its_token_replays_it);
    tcase_add_test(t, test_an_unstable_test_has_its_first_difference_reported);
    tcase_add_test(t, test_the_default_is_all_faults_and_those_of_a_release_never_change);
    tcase_add_test(t, test_this_release_names_faults_and_an_unknown_one_is_refused);
    tcase_add_test(t, test_wrong_options_and_tokens_are_refused);
    tcase_add_test(t, test_an_engine_gets_faults_only_during_its_scenario_and_may_outlive_the_explorer);
    suite_add_tcase(suite, t);
    return suite;
}

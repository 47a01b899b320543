/* test_sources_golden.c - golden scenarios of streams: answers of all kinds, tumbling windows, long batches, and
 * neighbours that fail. */
#include <lambdainvoke/sources.h>

#include "support/fixture.h"

static world w;
static li_error err;
static li_local_stream *stream;

static struct {
    char log[4000];       /* "N" records and what else the test asks for, a word a batch */
    const char *response; /* of the first batch; NULL: none */
    const char *state;    /* of all */
    int runs, fail_times;
    size_t n_records;
    uint64_t takes_ms, last_ms;
} f;

/* AddressSanitizer's strstr would measure the whole event again for each of its records. */
static int count(const char *event, const char *what)
{
    size_t len = strlen(what);
    int n = 0;

    for (; *event != '\0'; event++)
        if (*event == *what && strncmp(event, what, len) == 0)
            n++;
    return n;
}

static int32_t see(li_invocation *invocation, void *environment, void *user)
{
    size_t len, at = strlen(f.log);
    const char *event = li_invocation_get_payload(invocation, &len), *state = strstr(event, "\"state\":");
    int n = count(event, "\"sequenceNumber\"");
    char answer[64];

    (void)environment, (void)user;
    f.runs++;
    f.n_records += (size_t)n;
    f.last_ms = li_engine_now_ms(w.engine) - w.script.base_ms;
    if (at < sizeof f.log - 100)
        snprintf(f.log + at, sizeof f.log - at, "%d%s%.*s%s%s ", n, state ? ":" : "",
                 state ? (int)strcspn(state + 8, ",") % 100 : 0, state ? state + 8 : "",
                 strstr(event, "\"isFinalInvokeForWindow\":true") ? "!" : "",
                 strstr(event, "\"isWindowTerminatedEarly\":true") ? "!" : "");
    if (f.takes_ms)
        li_invocation_simulate(invocation, f.takes_ms * LI_MS_NS);
    if (f.fail_times > 0) {
        f.fail_times--;
        li_invocation_fail(invocation, "Boom", "");
        return LI_FAILED;
    }
    snprintf(answer, sizeof answer, "{\"state\":{\"n\":%d}}",
             n + (state && strstr(state, "\"n\":") ? atoi(strstr(state, "\"n\":") + 4) : 0));
    if (f.state || state)
        li_invocation_respond(invocation, f.state ? f.state : answer, LI_Z);
    else if (f.response && f.runs == 1)
        li_invocation_respond(invocation, f.response, LI_Z);
    return LI_DONE;
}

static li_local_stream *add_stream(const char *name)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_local_stream *made = NULL;

    options.name = li_z(name);
    ck_assert_msg(li_local_stream_new(w.engine, &options, &made, &err) == LI_OK, "%s", err.text);
    return made;
}

static void set_up(void)
{
    world_new(&w);
    memset(&f, 0, sizeof f);
    li_error_init(&err, sizeof err);
    add_function(w.engine, "see", see, NULL);
    stream = add_stream("orders");
}

static void tear_down(void)
{
    world_free(&w);
}

static void put(li_local_stream *to, int n)
{
    for (; n > 0; n--)
        ck_assert_int_eq(li_local_stream_put(to, "k", 1, "x", 1, NULL), LI_OK);
}

static li_mapping_spec usual(void)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    spec.source_arn = li_z(li_local_stream_get_arn(stream));
    spec.function = li_z("see");
    spec.position = LI_POSITION_TRIM_HORIZON;
    spec.batch_size = 100;
    return spec;
}

static void map(const li_mapping_spec *spec)
{
    ck_assert_msg(li_mapping_create(w.engine, spec, NULL, &err) == LI_OK, "%s", err.text);
}

/* ---- what a function may answer */

static const struct {
    const char *answer;
    const char *log; /* the second batch has what failed */
} table[] = {
    { "{\"batchItemFailures\":[]}", "3 " },
    { "{\"batchItemFailures\":null}", "3 " },
    { "{}", "3 " },
    { "null", "3 " },
    { NULL, "3 " },
    { "[]", "3 " },
    { "{\"statusCode\":200}", "3 " },
    { "{\"BatchItemFailures\":[{\"itemIdentifier\":\"\"}]}", "3 " },
    { "{\"batchItemFailures\":[{\"itemIdentifier\":\"\"}]}", "3 3 " },
    { "{\"batchItemFailures\":[{\"itemIdentifier\":null}]}", "3 3 " },
    { "{\"batchItemFailures\":[{\"foo\":\"ID\"}]}", "3 3 " },
    { "{\"batchItemFailures\":[{}]}", "3 3 " },
    { "{\"batchItemFailures\":[{\"itemIdentifier\":\"nobody\"}]}", "3 3 " },
    { "{\"batchItemFailures\":[{\"itemIdentifier\":7}]}", "3 3 " },
    { "{\"batchItemFailures\":{}}", "3 3 " },
    { "\"ok\"", "3 3 " },
    { "[1]", "3 3 " },
    { "this is no JSON", "3 3 " },
    /* the lowest counts */
    { "{\"batchItemFailures\":[{\"itemIdentifier\":\"THIRD\"},{\"itemIdentifier\":\"SECOND\"}]}", "3 2 " },
};

START_TEST(test_esm_180_gs_10_each_answer_for_a_stream_means_what_the_table_says)
{
    li_mapping_spec spec = usual();
    char answer[400] = "", sequence[24];
    const char *a = table[_i].answer, *p;
    int i;

    spec.response_types = LI_MAPPING_REPORT_BATCH_ITEM_FAILURES;
    put(stream, 1);
    for (i = 2; i <= 3; i++) {
        ck_assert_int_eq(li_local_stream_put(stream, "k", 1, "x", 1, sequence), LI_OK);
        p = a ? strstr(a, i == 2 ? "SECOND" : "THIRD") : NULL;
        if (p && i == 2)
            snprintf(answer, sizeof answer, "{\"batchItemFailures\":[{\"itemIdentifier\":\"%s\"}", sequence);
        else if (p)
            snprintf(answer + strlen(answer), sizeof answer - strlen(answer), ",{\"itemIdentifier\":\"%s\"}]}",
                     sequence);
    }
    f.response = answer[0] ? answer : a;
    map(&spec);
    advance_s(&w, 10);
    ck_assert_str_eq(f.log, table[_i].log);
}
END_TEST

/* ---- time */

START_TEST(test_esm_108_gs_16_a_batch_of_400_s_loses_no_record_and_repeats_none)
{
    li_mapping_spec spec = usual();

    f.takes_ms = 400000;
    spec.batch_size = 2;
    put(stream, 2);
    map(&spec);
    advance_s(&w, 200);
    put(stream, 3);
    advance_s(&w, 1300);
    ck_assert_str_eq(f.log, "2 2 1 ");
}
END_TEST

START_TEST(test_esm_190_esm_193_gs_17_a_tumbling_window_hands_its_state_on_and_ends_with_a_last_call)
{
    li_mapping_spec spec = usual();

    spec.tumbling_ms = 60000;
    map(&spec);
    advance_s(&w, 5);
    put(stream, 1);
    advance_s(&w, 25);
    put(stream, 1);
    advance_s(&w, 29);
    ck_assert_str_eq(f.log, "1:{} 1:{\"n\":1} ");
    advance_s(&w, 1);
    ck_assert_str_eq(f.log, "1:{} 1:{\"n\":1} 0:{\"n\":2}! ");
    advance_s(&w, 5);
    put(stream, 1);
    advance_s(&w, 1);
    ck_assert_str_eq(f.log, "1:{} 1:{\"n\":1} 0:{\"n\":2}! 1:{} ");
}
END_TEST

START_TEST(test_esm_194_gs_18_a_window_whose_state_is_too_large_ends_early_and_begins_anew)
{
    li_mapping_spec spec = usual();
    char *state = malloc(1048577 + 64);

    ck_assert_ptr_nonnull(state);
    memset(state, 'x', 1048577 + 64);
    memcpy(state, "{\"state\":{\"a\":\"", 15);
    strcpy(state + 1048577 + 20, "\"}}");
    f.state = state;
    spec.tumbling_ms = 60000;
    put(stream, 1);
    map(&spec);
    advance_s(&w, 1);
    ck_assert_int_eq(f.runs, 2);
    ck_assert_ptr_nonnull(strstr(f.log, "!! "));
    f.state = NULL;
    f.log[0] = '\0';
    put(stream, 1);
    advance_s(&w, 60);
    ck_assert_str_eq(f.log, "1:{} 0:{\"n\":1}! ");
    free(state);
}
END_TEST

START_TEST(test_esm_192_esm_196_an_answer_without_state_fails_the_batch_and_a_split_ends_the_window)
{
    li_mapping_spec spec = usual();

    f.state = "{}";
    spec.tumbling_ms = 60000;
    put(stream, 1);
    map(&spec);
    ck_assert_int_eq(li_clock_advance(w.clock, 500 * LI_MS_NS, NULL), LI_OK);
    f.state = NULL;
    advance_s(&w, 1);
    ck_assert_str_eq(f.log, "1:{} 1:{} ");
    ck_assert_int_eq(li_local_stream_split(stream, 0), LI_OK);
    put(stream, 1);
    advance_s(&w, 1);
    ck_assert_str_eq(f.log, "1:{} 1:{} 0:{\"n\":1}! 1:{} "); /* ESM-196 */
    spec.function = li_z("echo");
    spec.parallel = 2;
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_E_VALIDATION); /* ESM-40 */
}
END_TEST

START_TEST(test_esm_195_a_last_call_that_fails_holds_up_the_shard_until_it_is_given_up)
{
    li_local_queue *failed = add_queue(w.engine, "failed");
    li_mapping_spec spec = usual();

    spec.tumbling_ms = 60000;
    spec.max_attempts = 2;
    spec.on_failure = li_z(QUEUE "failed");
    put(stream, 1);
    map(&spec);
    advance_s(&w, 59);
    f.fail_times = 2;
    advance_s(&w, 1);
    put(stream, 1);
    ck_assert_str_eq(f.log, "1:{} 0:{\"n\":1}! ");
    advance_s(&w, 10);
    ck_assert_str_eq(f.log, "1:{} 0:{\"n\":1}! 0:{\"n\":1}! 1:{} ");
    ck_assert_uint_eq(li_local_queue_count(failed), 1);
    check_contains(
        message(failed, 0),
        "\"KinesisBatchInfo\":{\"shardId\":\"shardId-000000000000\",\"streamArn\":\"arn:aws:kinesis:us-east-1:"
        "000000000000:stream/orders\"},\"timeWindowInfo\":{\"window\":{\"start\":\"2026-01-01T00:00:00Z\","
        "\"end\":\"2026-01-01T00:01:00Z\"},\"isFinalInvokeForWindow\":true,\"isWindowTerminatedEarly\":false}}");
}
END_TEST

START_TEST(test_esm_191_windows_begin_at_whole_multiples_and_no_batch_is_in_two)
{
    li_mapping_spec spec = usual();

    spec.tumbling_ms = 60000;
    advance_s(&w, 59);
    put(stream, 2);
    advance_s(&w, 2);
    put(stream, 3);
    map(&spec);
    advance_s(&w, 1);
    ck_assert_str_eq(f.log, "2:{} 0:{\"n\":2}! 3:{} ");
}
END_TEST

/* ---- neighbours */

static int32_t fail_always(li_invocation *invocation, void *environment, void *user)
{
    (void)environment, (void)user;
    li_invocation_fail(invocation, "Boom", "");
    return LI_FAILED;
}

/* How long it takes to read 100,000 records, and in how many batches. */
static uint64_t read_all(void)
{
    li_mapping_spec spec = usual();

    f.takes_ms = 100;
    spec.batch_size = 1000;
    put(stream, 100000);
    map(&spec);
    advance_s(&w, 60);
    ck_assert_uint_eq(f.n_records, 100000);
    return f.last_ms;
}

START_TEST(test_esm_108_gs_30_a_function_that_fails_for_ever_holds_up_no_other_mapping)
{
    uint64_t alone_ms = read_all();
    li_mapping_spec spec;

    tear_down();
    set_up();
    add_function(w.engine, "fails", fail_always, NULL);
    spec = usual();
    spec.source_arn = li_z(li_local_stream_get_arn(add_stream("bad")));
    spec.function = li_z("fails");
    map(&spec);
    put(add_stream("other"), 1);
    ck_assert_int_eq(li_local_stream_get(w.engine, "bad", 3, &stream), LI_OK);
    put(stream, 1000);
    ck_assert_int_eq(li_local_stream_get(w.engine, "orders", 6, &stream), LI_OK);
    ck_assert_uint_eq(read_all(), alone_ms);
}
END_TEST

Suite *suite_sources_golden(void);
Suite *suite_sources_golden(void)
{
    Suite *s = suite_create("sources_golden");
    TCase *t = tcase_create("golden");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_loop_test(t, test_esm_180_gs_10_each_answer_for_a_stream_means_what_the_table_says, 0,
                        sizeof table / sizeof table[0]);
    tcase_add_test(t, test_esm_108_gs_16_a_batch_of_400_s_loses_no_record_and_repeats_none);
    tcase_add_test(t, test_esm_190_esm_193_gs_17_a_tumbling_window_hands_its_state_on_and_ends_with_a_last_call);
    tcase_add_test(t, test_esm_194_gs_18_a_window_whose_state_is_too_large_ends_early_and_begins_anew);
    tcase_add_test(t, test_esm_195_a_last_call_that_fails_holds_up_the_shard_until_it_is_given_up);
    tcase_add_test(t, test_esm_191_windows_begin_at_whole_multiples_and_no_batch_is_in_two);
    tcase_add_test(t, test_esm_192_esm_196_an_answer_without_state_fails_the_batch_and_a_split_ends_the_window);
    tcase_add_test(t, test_esm_108_gs_30_a_function_that_fails_for_ever_holds_up_no_other_mapping);
    suite_add_tcase(s, t);
    return s;
}

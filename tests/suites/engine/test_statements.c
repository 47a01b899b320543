/* test_statements.c - statements of lambdainvoke-semantics(7) that no other suite shows. */
#include <check.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/pattern.h>
#include <lambdainvoke/services.h>

enum { SECONDS = 8 };

static li_clock *clock_of;
static li_engine *engine;
static li_local_queue *queue;
static li_error err;

/* What the function "watch" does, and what it has seen. */
static struct {
    int fails, purges, runs;
    uint64_t begin_ms;
    int starts[SECONDS]; /* in each second since begin_ms */
    char event[8192];    /* the newest */
} watch;

static int32_t watch_run(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);
    uint64_t second = (li_engine_now_ms(engine) - watch.begin_ms) / 1000;

    (void)environment, (void)user;
    ck_assert_uint_lt(len, sizeof watch.event);
    memcpy(watch.event, payload, len);
    watch.event[len] = '\0';
    watch.runs++;
    if (second < SECONDS)
        watch.starts[second]++;
    if (watch.purges)
        li_local_queue_purge(queue);
    li_invocation_simulate(invocation, LI_SECOND_NS);
    return watch.fails ? LI_FAILED : LI_DONE;
}

static void set_up(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_local_queue_options in = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    memset(&watch, 0, sizeof watch);
    li_error_init(&err, sizeof err);
    ck_assert_int_eq(li_clock_virtual_new(NULL, NULL, &clock_of), LI_OK);
    options.clock = clock_of;
    ck_assert_int_eq(li_engine_new(&engine, &options, NULL), LI_OK);
    watch.begin_ms = li_engine_now_ms(engine);
    in.name = li_z("in");
    ck_assert_int_eq(li_local_queue_new(engine, &in, &queue, NULL), LI_OK);
    spec.name = li_z("watch");
    spec.handler = watch_run;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, NULL), LI_OK);
}

static void tear_down(void)
{
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    ck_assert_int_eq(li_clock_free(clock_of), LI_OK);
}

static void send(const char *body, int times)
{
    while (times-- > 0)
        ck_assert_int_eq(li_local_queue_send(queue, body, LI_Z, NULL, 0, NULL), LI_OK);
}

static li_mapping_spec spec_of_queue(void)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    spec.source_arn = li_z("arn:aws:sqs:us-east-1:000000000000:in");
    spec.function = li_z("watch");
    return spec;
}

static li_mapping_info info_of(const li_mapping *mapping)
{
    li_mapping_info info;

    memset(&info, 0, sizeof info);
    info.size = sizeof info;
    ck_assert_int_eq(li_mapping_describe(engine, li_mapping_get_uuid(mapping), LI_Z, &info), LI_OK);
    return info;
}

/* ---- mappings */

START_TEST(test_esm_1_a_mapping_needs_a_source_and_a_function_and_nothing_else)
{
    li_mapping_spec spec = spec_of_queue();
    li_mapping *mapping = NULL;
    li_mapping_info info;

    spec.function = li_z("");
    ck_assert_int_ne(li_mapping_create(engine, &spec, &mapping, &err), LI_OK);
    ck_assert_ptr_null(mapping);
    spec = spec_of_queue();
    ck_assert_int_eq(li_mapping_create(engine, &spec, &mapping, &err), LI_OK);
    info = info_of(mapping);
    ck_assert_str_eq(info.state, "Enabled");
    ck_assert_uint_eq(info.batch_size, 10);
    ck_assert_uint_eq(info.window_ms, 0);
}
END_TEST

START_TEST(test_esm_77_a_message_that_is_gone_when_its_batch_ends_is_no_error)
{
    li_mapping_spec spec = spec_of_queue();
    li_mapping *mapping = NULL;
    li_mapping_info info;

    ck_assert_int_eq(li_mapping_create(engine, &spec, &mapping, &err), LI_OK);
    watch.purges = 1;
    send("first", 3);
    ck_assert_int_eq(li_clock_advance(clock_of, LI_MINUTE_NS, NULL), LI_OK);
    send("second", 1);
    ck_assert_int_eq(li_clock_advance(clock_of, LI_MINUTE_NS, NULL), LI_OK);
    info = info_of(mapping);
    ck_assert_int_eq(watch.runs, 2);
    ck_assert_uint_eq(info.failed, 0);
    ck_assert_uint_eq(info.deleted, 0);
}
END_TEST

/* Starts in the second after the first four batches have failed together. */
static int starts_after_failures(uint32_t response_types)
{
    li_mapping_spec spec = spec_of_queue();

    spec.batch_size = 1;
    spec.max_concurrency = 4;
    spec.response_types = response_types;
    ck_assert_int_eq(li_mapping_create(engine, &spec, NULL, &err), LI_OK);
    watch.fails = 1;
    send("x", 20);
    ck_assert_int_eq(li_clock_advance(clock_of, 3 * LI_SECOND_NS, NULL), LI_OK);
    ck_assert_int_eq(watch.starts[0], 4);
    watch.fails = 0;
    ck_assert_int_eq(li_clock_advance(clock_of, LI_HOUR_NS, NULL), LI_OK);
    ck_assert_uint_eq(li_local_queue_count(queue), 0);
    return watch.starts[1];
}

START_TEST(test_esm_80_errors_take_concurrency_from_a_mapping)
{
    ck_assert_int_eq(starts_after_failures(0), 1);
}
END_TEST

START_TEST(test_esm_80_errors_take_none_from_one_that_reports_single_records)
{
    ck_assert_int_eq(starts_after_failures(LI_MAPPING_REPORT_BATCH_ITEM_FAILURES), 4);
}
END_TEST

START_TEST(test_esm_228_a_filter_leaves_the_bytes_of_a_body_as_they_are)
{
    li_mapping_spec spec = spec_of_queue();

    spec.filters = li_z("[{\"body\":{\"a\":[1]}}]");
    spec.filtering = li_pattern_filter_ops();
    ck_assert_int_eq(li_mapping_create(engine, &spec, NULL, &err), LI_OK);
    send(" { \"b\":[ ] ,\"a\" : 1.0e0 }", 1);
    ck_assert_int_eq(li_clock_advance(clock_of, LI_SECOND_NS, NULL), LI_OK);
    ck_assert_ptr_nonnull(strstr(watch.event, "\"body\":\" { \\\"b\\\":[ ] ,\\\"a\\\" : 1.0e0 }\""));
}
END_TEST

/* ---- poll mode */

START_TEST(test_inv_402_who_polls_again_before_answering_gets_another_invocation)
{
    li_invocation *first = NULL, *second = NULL, *third = NULL;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_event_counts counts = LI_EVENT_COUNTS_INIT;

    spec.name = li_z("polled");
    spec.binding = li_z("poll:");
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_invoke_event(engine, "polled", LI_Z, "1", LI_Z, NULL, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_invoke_event(engine, "polled", LI_Z, "2", LI_Z, NULL, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_next(engine, "polled", LI_Z, 0, &first), LI_OK);
    ck_assert_int_eq(li_next(engine, "polled", LI_Z, 0, &second), LI_OK);
    ck_assert_int_eq(li_next(engine, "polled", LI_Z, 0, &third), LI_OK);
    ck_assert_int_eq(*li_invocation_get_payload(first, NULL), '1');
    ck_assert_int_eq(*li_invocation_get_payload(second, NULL), '2');
    ck_assert_ptr_null(third);
    ck_assert_int_eq(li_respond(second, "{}", LI_Z), LI_OK);
    ck_assert_int_eq(li_respond(first, "{}", LI_Z), LI_OK);
    ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
    ck_assert_int_eq(li_event_count(engine, &counts), LI_OK);
    ck_assert_uint_eq(counts.succeeded, 2);
}
END_TEST

/* ---- silence */

START_TEST(test_rel_41_without_a_logger_a_virtual_clock_prints_nothing)
{
    FILE *said = tmpfile();
    int out = dup(STDOUT_FILENO), error = dup(STDERR_FILENO);
    li_status nowhere, no_json, no_handler, fine;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    ck_assert_ptr_nonnull(said);
    fflush(stdout);
    dup2(fileno(said), STDOUT_FILENO);
    dup2(fileno(said), STDERR_FILENO);
    nowhere = li_invoke_event(engine, "nobody", LI_Z, "{}", LI_Z, NULL, NULL, NULL);
    no_json = li_invoke_event(engine, "watch", LI_Z, "{", LI_Z, NULL, NULL, NULL);
    no_handler = li_function_register(engine, &spec, NULL, NULL);
    watch.fails = 1;
    fine = li_invoke_event(engine, "watch", LI_Z, "{}", LI_Z, NULL, NULL, NULL);
    li_clock_advance(clock_of, LI_HOUR_NS, NULL); /* it fails three times and is dropped */
    fflush(stdout);
    dup2(out, STDOUT_FILENO);
    dup2(error, STDERR_FILENO);
    close(out);
    close(error);
    ck_assert_int_eq(nowhere, LI_E_NOT_FOUND);
    ck_assert_int_eq(no_json, LI_E_JSON);
    ck_assert_int_ne(no_handler, LI_OK);
    ck_assert_int_eq(fine, LI_OK);
    ck_assert_int_eq(watch.runs, 3);
    ck_assert_int_eq(lseek(fileno(said), 0, SEEK_END), 0);
    fclose(said);
}
END_TEST

/* ---- WebSocket */

/* Something happens on a connection; the event that "watch" gets has all of the parts. */
static void check_frame(const char *occurrence, const char *const *parts)
{
    int runs = watch.runs;

    ck_assert_msg(li_trigger_occur(engine, "apigw-ws", LI_Z, occurrence, LI_Z, NULL, &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_clock_advance(clock_of, LI_MINUTE_NS, NULL), LI_OK);
    ck_assert_int_eq(watch.runs, runs + 1);
    for (; *parts; parts++)
        ck_assert_msg(strstr(watch.event, *parts) != NULL, "%s is not in %s", *parts, watch.event);
}

START_TEST(test_trg_103_a_websocket_event_names_its_route_its_type_and_its_connection)
{
    static const char *const connect[] = { "\"routeKey\":\"$connect\"", "\"eventType\":\"CONNECT\"",
                                           "\"connectionId\":\"c1\"",   "\"headers\":{\"Host\":\"h\"}",
                                           "\"isBase64Encoded\":false", NULL };
    /* no route is called say: it is the default one that is asked */
    static const char *const message[] = { "\"routeKey\":\"$default\"",
                                           "\"eventType\":\"MESSAGE\"",
                                           "\"connectionId\":\"c1\"",
                                           "\"messageId\":\"m1\"",
                                           "\"body\":\"hi\"",
                                           "\"messageDirection\":\"IN\"",
                                           NULL };
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;

    ck_assert_int_eq(li_services_add(engine, NULL), LI_OK);
    spec.kind = li_z("apigw-ws");
    spec.function = li_z("watch");
    spec.options = li_z("{\"apiId\":\"api\",\"routeKey\":\"$connect\"}");
    ck_assert_msg(li_trigger_add(engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    spec.options = li_z("{\"apiId\":\"api\"}");
    ck_assert_msg(li_trigger_add(engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    check_frame("{\"apiId\":\"api\",\"routeKey\":\"$connect\",\"eventType\":\"CONNECT\",\"connectionId\":\"c1\","
                "\"headers\":{\"Host\":\"h\"}}",
                connect);
    check_frame(
        "{\"apiId\":\"api\",\"routeKey\":\"say\",\"eventType\":\"MESSAGE\",\"connectionId\":\"c1\",\"messageId\":\"m1\","
        "\"body\":\"hi\"}",
        message);
}
END_TEST

Suite *suite_statements(void);
Suite *suite_statements(void)
{
    Suite *suite = suite_create("statements");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, set_up, tear_down);
    tcase_add_test(all, test_esm_1_a_mapping_needs_a_source_and_a_function_and_nothing_else);
    tcase_add_test(all, test_esm_77_a_message_that_is_gone_when_its_batch_ends_is_no_error);
    tcase_add_test(all, test_esm_80_errors_take_concurrency_from_a_mapping);
    tcase_add_test(all, test_esm_80_errors_take_none_from_one_that_reports_single_records);
    tcase_add_test(all, test_esm_228_a_filter_leaves_the_bytes_of_a_body_as_they_are);
    tcase_add_test(all, test_inv_402_who_polls_again_before_answering_gets_another_invocation);
    tcase_add_test(all, test_rel_41_without_a_logger_a_virtual_clock_prints_nothing);
    tcase_add_test(all, test_trg_103_a_websocket_event_names_its_route_its_type_and_its_connection);
    suite_add_tcase(suite, all);
    return suite;
}

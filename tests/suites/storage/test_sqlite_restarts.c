/* test_sqlite_restarts.c - the situations of declared wiring on an SQLite file, including those of local streams, which
 * PostgreSQL does not store. */
#include "support/wiring_restart_cases.h"
#include "support/wiring_sqlite.h"

static int32_t handle_record(li_invocation *invocation, const li_batch_record *record, void *user)
{
    note_run(user, invocation, record->value.ptr, record->value.len);
    return LI_DONE;
}

/* Each start puts one record, and registers the function. The reader is that function or NULL. */
static void start_with_stream(const char *function, const char *reader, const char *record)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_local_stream *stream;

    stop(A);
    open_process(A);
    options.name = li_z("clicks");
    OK(li_local_stream_new(A->engine, &options, &stream, &site.err));
    OK(li_local_stream_put(stream, "key", LI_Z, record, LI_Z, NULL));
    OK(li_function_add_records(A->engine, function, handle_record, A, &site.err));
    spec.position = LI_POSITION_LATEST;
    if (reader)
        OK(li_function_on_stream(A->engine, reader, "clicks", &spec, &site.err));
    run(A);
}

START_TEST(test_a_stream_mapping_that_is_absent_for_one_start_keeps_its_checkpoints)
{
    int prunes = _i;
    mapping_search before;

    start_with_stream("count", "count", "early");
    start_with_stream("count", "count", "first");
    expect_runs("count:first");
    before = find_mappings(A, "count", "clicks");
    start_with_stream("count", NULL, "second");
    if (prunes)
        prune(A);
    expect_runs("");
    ck_assert_int_eq(find_mappings(A, "count", "clicks").n, 0);
    start_with_stream("count", "count", "third");
    expect_runs("count:second count:third");
    ck_assert_str_eq(mapping_uuid(A, "count", "clicks"), before.last.uuid);
}
END_TEST

START_TEST(test_a_renamed_function_inherits_the_checkpoints_of_a_stream)
{
    int is_retired_first = _i;

    start_with_stream("count", "count", "early");
    start_with_stream("count", "count", "first");
    expect_runs("count:first");
    if (is_retired_first)
        start_with_stream("count", NULL, "second");
    start_with_stream("tally", "tally", "third");
    expect_runs(is_retired_first ? "tally:second tally:third" : "tally:third");
}
END_TEST

START_TEST(test_a_prune_retires_an_unregistered_function)
{
    start(A, with_all_lines);
    restart(A, with_new_name);
    prune(A);
    expect_news(A, "post:news-red post:news-blue");
    ck_assert_int_eq(find_mappings(A, "mail", "orders").n, 0);
    ck_assert_int_eq(describe(A, "mail").reserved_concurrency, LI_UNRESERVED);
}
END_TEST

START_TEST(test_nothing_is_reconciled_on_a_virtual_clock_without_a_store)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    use_virtual_clock();
    options.clock = site.clock;
    open_engine(A, &options);
    with_red_filter(A);
    run(A);
    on_topic(A, "mail", "news", "blue");
    expect_news(A, "mail:news-red mail:news-blue");
    ck_assert_uint_gt(li_engine_next_deadline(A->engine), 30 * LI_SECOND_NS);
    ck_assert_str_eq(A->log, "");
}
END_TEST

Suite *suite_sqlite_restarts(void)
{
    Suite *suite = suite_create("sqlite_restarts");
    TCase *tcase = add_sqlite_case(suite);

    add_restart_cases(tcase);
    tcase_add_loop_test(tcase, test_a_stream_mapping_that_is_absent_for_one_start_keeps_its_checkpoints, 0, 2);
    tcase_add_loop_test(tcase, test_a_renamed_function_inherits_the_checkpoints_of_a_stream, 0, 2);
    tcase_add_test(tcase, test_a_prune_retires_an_unregistered_function);
    tcase_add_test(tcase, test_nothing_is_reconciled_on_a_virtual_clock_without_a_store);
    return suite;
}

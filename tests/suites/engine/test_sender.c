/* test_sender.c - functions, triggers and mappings send their records by the same rules. Each test runs for each of them. */
#define TIMEOUT_MS 30000
#include <lambdainvoke/services.h>
#include <lambdainvoke/sources.h>

#include "support/fixture.h"

#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, why.text)
#define LEDGER QUEUE "ledger"
#define NEWS "arn:aws:sns:us-east-1:000000000000:news"

enum { FUNCTION, TRIGGER, SUBSCRIPTION, MAPPING, N_ORIGINS };

static world w;
static li_error why = LI_ERROR_INIT;

static struct {
    int n_refusals; /* before it takes a record */
    li_status refusal;
    int is_slow; /* it responds only in respond() */
    int n_calls, n_taken, is_freed;
    uint64_t called_ms[8];
    const li_record *record;
    li_destination_done done;
    void *user;
} ledger;

static void respond(li_status status)
{
    li_destination_done done = ledger.done;

    check_text(ledger.record->target.ptr, ledger.record->target.len, LEDGER);
    ck_assert_int_eq(ledger.record->body.ptr[0], '{');
    if (status == LI_OK)
        ledger.n_taken++;
    ledger.done = NULL;
    done(ledger.user, status);
}

static li_status put(void *self, const li_record *record, li_destination_done done, void *user, li_error *err)
{
    (void)self;
    (void)err;
    ck_assert_int_lt(ledger.n_calls, 8);
    ledger.called_ms[ledger.n_calls++] = li_clock_wall_ms(w.clock);
    if (ledger.n_calls <= ledger.n_refusals)
        return ledger.refusal;
    ledger.record = record;
    ledger.done = done;
    ledger.user = user;
    if (!ledger.is_slow)
        respond(LI_OK);
    return LI_OK;
}

static void free_ledger(void *self)
{
    (void)self;
    ledger.is_freed = 1;
    if (ledger.done)
        respond(LI_E_CLOSED);
}

static void set_up(void)
{
    static const li_destination_ops ops = {
        .size = sizeof ops, .version = 1, .name = "ledger", .put = put, .free = free_ledger
    };

    memset(&ledger, 0, sizeof ledger);
    ledger.refusal = LI_E_BUSY;
    world_new(&w);
    w.script.fail_times = -1;
    MUST(li_services_add(w.engine, &why));
    MUST(li_destination_add(w.engine, LEDGER, LI_Z, &(li_destination){ &ops, NULL }, &why));
}

static void tear_down(void)
{
    world_free(&w);
    ck_assert(ledger.is_freed);
}

/* The topic may not invoke the function, and the subscribed queue does not exist. */
static void fail_in_trigger(int has_function)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;

    spec.kind = li_z("sns");
    spec.options = li_z("{\"topic\":\"" NEWS "\",\"deadLetterArn\":\"" LEDGER "\",\"targetArn\":\"" QUEUE "gone\"}");
    if (has_function) {
        spec.function = li_z("scripted");
        spec.options = li_z("{\"topic\":\"" NEWS "\",\"deadLetterArn\":\"" LEDGER "\"}");
    }
    MUST(li_trigger_add(w.engine, &spec, NULL, &why));
    MUST(li_config_set(w.engine, "policy.enforce", 1, &why));
    MUST(li_trigger_occur(w.engine, "sns", LI_Z, "{\"topic\":\"" NEWS "\",\"message\":\"{}\"}", LI_Z, NULL, &why));
}

static void fail_in_mapping(void)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_local_stream *stream;

    options.name = li_z("s");
    MUST(li_local_stream_new(w.engine, &options, &stream, &why));
    MUST(li_local_stream_put(stream, "k", 1, "x", 1, NULL));
    spec.source_arn = li_z(li_local_stream_get_arn(stream));
    spec.function = li_z("scripted");
    spec.position = LI_POSITION_TRIM_HORIZON;
    spec.max_attempts = 1;
    spec.on_failure = li_z(LEDGER);
    MUST(li_mapping_create(w.engine, &spec, NULL, &why));
}

static void cause_record(int origin)
{
    if (origin == FUNCTION) {
        configure(&w, "scripted", 0, -1, NULL, LEDGER);
        send_event(&w, "scripted", "{}");
    } else if (origin == MAPPING) {
        fail_in_mapping();
    } else {
        fail_in_trigger(origin == TRIGGER);
    }
    MUST(li_engine_run_until_idle(w.engine, NULL));
}

START_TEST(test_a_record_has_three_attempts)
{
    ledger.n_refusals = 8;
    cause_record(_i);
    advance_s(&w, 600);
    ck_assert_int_eq(ledger.n_calls, 3);
    ck_assert_uint_eq(ledger.called_ms[2] - ledger.called_ms[0], 3000);
}
END_TEST

START_TEST(test_the_settings_decide_the_attempts_and_the_waits)
{
    MUST(li_config_set(w.engine, "delivery.attempts", 5, &why));
    MUST(li_config_set(w.engine, "delivery.wait_ms", 10, &why));
    MUST(li_config_set(w.engine, "delivery.queued", _i / N_ORIGINS, &why));
    ledger.n_refusals = 4;
    cause_record(_i % N_ORIGINS);
    advance_s(&w, 600);
    ck_assert_int_eq(ledger.n_taken, 1);
    ck_assert_uint_eq(ledger.called_ms[4] - ledger.called_ms[0], 10 + 20 + 40 + 80);
}
END_TEST

START_TEST(test_only_a_mapping_retries_a_permanent_error)
{
    ledger.n_refusals = 8;
    ledger.refusal = LI_E_DENIED;
    MUST(li_config_set(w.engine, "delivery.attempts", 25, &why));
    cause_record(_i);
    advance_s(&w, 600);
    ck_assert_int_eq(ledger.n_calls, _i == MAPPING ? 3 : 1);
}
END_TEST

static void copy_info(void *copy, const li_destination_info *info)
{
    if (strcmp(info->target, LEDGER) == 0)
        *(li_destination_info *)copy = *info;
}

START_TEST(test_a_record_counts_in_its_destinations_backlog)
{
    li_destination_info info = { 0 };

    ledger.is_slow = 1;
    cause_record(_i);
    MUST(li_destination_each(w.engine, copy_info, &info));
    ck_assert_uint_eq(info.in_flight, 1);
    ledger.is_slow = 0;
    respond(LI_E_BUSY);
    advance_s(&w, 600);
    MUST(li_destination_each(w.engine, copy_info, &info));
    ck_assert_uint_eq(info.in_flight, 0);
    ck_assert_uint_eq(info.refused, 1);
    ck_assert_uint_eq(info.taken, 1);
}
END_TEST

START_TEST(test_triggers_and_mappings_wait_for_a_full_backlog)
{
    MUST(li_config_set(w.engine, "limits.destination_backlog", 1, &why));
    ledger.is_slow = 1;
    cause_record(FUNCTION);
    cause_record(_i);
    advance_s(&w, 600);
    ck_assert_int_eq(ledger.n_calls, 1);
    ledger.is_slow = 0;
    respond(LI_OK);
    advance_s(&w, 2);
    ck_assert_int_eq(ledger.n_taken, 2);
}
END_TEST

/* In the next two tests, tear_down frees the engine. */
START_TEST(test_an_engine_is_freed_while_the_destination_has_a_record)
{
    ledger.is_slow = 1;
    cause_record(_i);
    ck_assert(ledger.done);
}
END_TEST

START_TEST(test_an_engine_is_freed_while_a_record_waits_for_its_retry)
{
    ledger.n_refusals = 1;
    cause_record(_i);
    ck_assert_int_eq(ledger.n_calls, 1);
}
END_TEST

Suite *suite_sender(void)
{
    Suite *suite = suite_create("sender");
    TCase *tcase = tcase_create("sender");

    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_add_loop_test(tcase, test_a_record_has_three_attempts, 0, N_ORIGINS);
    tcase_add_loop_test(tcase, test_the_settings_decide_the_attempts_and_the_waits, 0, 2 * N_ORIGINS);
    tcase_add_loop_test(tcase, test_only_a_mapping_retries_a_permanent_error, 0, N_ORIGINS);
    tcase_add_loop_test(tcase, test_a_record_counts_in_its_destinations_backlog, 0, N_ORIGINS);
    tcase_add_loop_test(tcase, test_triggers_and_mappings_wait_for_a_full_backlog, TRIGGER, N_ORIGINS);
    tcase_add_loop_test(tcase, test_an_engine_is_freed_while_the_destination_has_a_record, TRIGGER, N_ORIGINS);
    tcase_add_loop_test(tcase, test_an_engine_is_freed_while_a_record_waits_for_its_retry, TRIGGER, N_ORIGINS);
    suite_add_tcase(suite, tcase);
    return suite;
}

/* test_jobs.c - the engine as a job queue in memory: the cases of job_cases.h, and those that do not depend on the
 * queue. */
#include <stddef.h>

#include "support/job_cases.h"
#include "support/follower_cases.h"
#include "support/order_cases.h"
#include "support/pacing_cases.h"
#include "support/record_cases.h"
#include "support/tenant_cases.h"
#include "support/threaded_cases.h"

START_TEST(test_without_a_limit_an_event_is_retried_until_it_succeeds)
{
    li_event_config config = LI_EVENT_CONFIG_INIT;
    li_id id;

    config.max_retries = config.max_age_s = LI_UNLIMITED;
    config.backoff_ms = 1;
    config.backoff_max_ms = MINUTE_S * 1000;
    put_config("scripted", &config);
    w.script.fail_times = 66000; /* beyond the low digit of the count */
    id = submit("scripted", "{}", NULL);
    advance_s(&w, 50 * DAY_S);
    ck_assert_int_eq(outcome_of(id).state, LI_EVENT_SUCCEEDED);
    ck_assert_uint_eq(outcome_of(id).starts, 66001);
}
END_TEST

START_TEST(test_the_maximum_age_ends_retries_before_their_number_does)
{
    li_id id;

    configure(&w, "scripted", 1000, 2 * DAY_S, NULL, NULL);
    w.script.fail_times = -1;
    id = submit("scripted", "{}", NULL);
    advance_s(&w, 3 * DAY_S);
    ck_assert_int_eq(w.script.runs, 76); /* 1 + 2 + … + 75 minutes fit into two days */
    ck_assert_int_eq(outcome_of(id).condition, LI_CONDITION_EVENT_AGE_EXCEEDED);
}
END_TEST

START_TEST(test_a_maximum_age_may_be_shorter_than_a_minute)
{
    li_id id;

    configure(&w, "scripted", -1, 5, NULL, NULL);
    ck_assert_int_eq(li_function_pause(w.engine, "scripted", LI_Z, &why), LI_OK);
    id = submit("scripted", "{}", NULL);
    advance_s(&w, 6);
    ck_assert_int_eq(li_function_resume(w.engine, "scripted", LI_Z, &why), LI_OK);
    advance_s(&w, 1);
    ck_assert_int_eq(w.script.runs, 0);
    ck_assert_int_eq(outcome_of(id).condition, LI_CONDITION_EVENT_AGE_EXCEEDED);
}
END_TEST

START_TEST(test_jitter_spreads_the_retries_of_events_that_failed_together)
{
    li_event_config config = LI_EVENT_CONFIG_INIT;

    config.max_retries = 1;
    config.backoff_ms = 100000;
    config.jitter_percent = 40;
    put_config("scripted", &config);
    w.script.fail_times = -1;
    for (int i = 0; i < 100; i++)
        submit("scripted", "{}", NULL);
    advance_s(&w, HOUR_S);
    ck_assert_int_eq(w.script.runs, 200);
    ck_assert_uint_ge(w.script.starts_ms[100], 60000);
    ck_assert_uint_lt(w.script.starts_ms[100], 70000);
    ck_assert_uint_gt(w.script.starts_ms[199], 90000);
    ck_assert_uint_le(w.script.starts_ms[199], 100000);
}
END_TEST

START_TEST(test_the_default_timeout_of_jobs_fits_any_queue)
{
    li_local_queue_options orders = LI_LOCAL_QUEUE_OPTIONS_INIT;

    orders.name = li_z("orders");
    orders.visibility_timeout_ms = _i == 0 ? 30000 : 10000;
    ck_assert_int_eq(li_config_set(w.engine, "limits.timeout_max_ms", LI_JOBS_TIMEOUT_MS, &why), LI_OK);
    ck_assert_int_eq(li_jobs_register(w.engine, "ship", scripted, &w.script, &why), LI_OK);
    ck_assert_int_eq(li_local_queue_add_with(w.engine, &orders, &why), LI_OK);
    ck_assert_int_eq(li_function_on_queue(w.engine, "ship", "orders", NULL, &why), LI_OK);
    ck_assert_int_eq(li_jobs_register(w.engine, "ship", scripted, &w.script, &why), LI_OK);
    w.script.takes_ms = 600000;
    w.script.fail_times = 1;
    ck_assert_int_eq(li_message_send(w.engine, "orders", "text", &why), LI_OK);
    advance_s(&w, _i == 0 ? 629 : 609);
    ck_assert_int_eq(w.script.runs, 1);
    advance_s(&w, 700);
    ck_assert_int_eq(w.script.runs, 2);
}
END_TEST

static int32_t accept_record(li_invocation *invocation, const li_batch_record *record, void *user)
{
    (void)invocation;
    (void)record;
    (void)user;
    return LI_DONE;
}

START_TEST(test_the_short_calls_give_the_engines_default_timeout)
{
    enum { JOB_QUEUE, WITH_LOW_LIMIT, PLAIN };
    li_function_info info = { .size = sizeof info };
    li_engine *engine;

    if (_i == PLAIN)
        ck_assert_int_eq(li_engine_new(&engine, NULL, &why), LI_OK);
    else
        ck_assert_int_eq(li_jobs_open(&engine, NULL, NULL, NULL, NULL, &why), LI_OK);
    if (_i != JOB_QUEUE)
        ck_assert_int_eq(li_config_set(engine, "limits.timeout_max_ms", _i == PLAIN ? 86400000 : 60000, &why), LI_OK);
    ck_assert_int_eq(li_function_add(engine, "mail", scripted, &w.script, &why), LI_OK);
    ck_assert_int_eq(li_function_add_records(engine, "ship", accept_record, NULL, &why), LI_OK);
    for (int i = 0; i < 2; i++) {
        ck_assert_int_eq(li_function_describe(engine, i ? "mail" : "ship", LI_Z, NULL, 0, &info, &why), LI_OK);
        ck_assert_uint_eq(info.timeout_ms, _i == JOB_QUEUE ? LI_JOBS_TIMEOUT_MS : 3000);
    }
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
}
END_TEST

START_TEST(test_a_wrong_backoff_is_refused_and_an_update_keeps_the_rest)
{
    li_event_config_info info = { .size = sizeof info };
    li_event_config config = LI_EVENT_CONFIG_INIT;
    li_event_config update = LI_EVENT_CONFIG_INIT;

    config.backoff_max_ms = 500;
    ck_assert_int_eq(li_event_config_put(w.engine, "scripted", LI_Z, NULL, 0, &config, NULL, &why), LI_E_VALIDATION);
    ck_assert_str_eq(why.text, "backoff_ms must be between 1 and backoff_max_ms (500), but is 0");
    config.backoff_ms = 100;
    config.jitter_percent = 101;
    ck_assert_int_eq(li_event_config_put(w.engine, "scripted", LI_Z, NULL, 0, &config, NULL, &why), LI_E_VALIDATION);
    config.jitter_percent = 10;
    put_config("scripted", &config);
    update.backoff_max_ms = 99;
    ck_assert_int_eq(li_event_config_update(w.engine, "scripted", LI_Z, NULL, 0, &update, NULL, &why), LI_E_VALIDATION);
    update.backoff_max_ms = 900;
    ck_assert_int_eq(li_event_config_update(w.engine, "scripted", LI_Z, NULL, 0, &update, &info, &why), LI_OK);
    ck_assert_int_eq(info.backoff_ms, 100);
    ck_assert_int_eq(info.backoff_max_ms, 900);
    ck_assert_int_eq(info.jitter_percent, 10);
}
END_TEST

/* ---- a handler's wishes */

static li_status wish_status;

/* On its first attempt it asks for the wait in its payload, in seconds, or for no retry if that is negative. */
static int32_t wishing(li_invocation *invocation, void *environment, void *user)
{
    char text[32] = "";
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);

    memcpy(text, payload, len);
    if (li_invocation_get_attempt(invocation) == 1 && text[0] == '-')
        wish_status = li_invocation_no_retry(invocation);
    else if (li_invocation_get_attempt(invocation) == 1)
        wish_status = li_invocation_retry_after(invocation, strtoull(text, NULL, 10) * 1000);
    return scripted(invocation, environment, user);
}

static li_id submit_wish(const char *payload)
{
    add_function(w.engine, "wishing", wishing, &w.script);
    w.script.fail_times = -1;
    return submit("wishing", payload, NULL);
}

START_TEST(test_retry_after_replaces_one_wait_and_uses_up_a_retry)
{
    submit_wish("7");
    advance_s(&w, HOUR_S);
    ck_assert_int_eq(wish_status, LI_OK);
    ck_assert_int_eq(w.script.runs, 3);
    ck_assert_uint_eq(w.script.starts_ms[1], 7000);
    ck_assert_uint_eq(w.script.starts_ms[2], 127000);
}
END_TEST

START_TEST(test_the_maximum_age_is_compared_with_the_wait_that_the_handler_asked_for)
{
    li_id soon = submit_wish("7");
    li_id late = submit("wishing", "31", NULL);

    configure(&w, "wishing", -1, 30, NULL, NULL);
    advance_s(&w, HOUR_S);
    ck_assert_uint_eq(outcome_of(soon).starts, 2);
    ck_assert_uint_eq(outcome_of(late).starts, 1);
    ck_assert_int_eq(outcome_of(late).condition, LI_CONDITION_EVENT_AGE_EXCEEDED);
}
END_TEST

START_TEST(test_no_retry_makes_only_that_events_failure_final)
{
    li_local_queue *dead = add_queue(w.engine, "dead");
    li_id id = submit_wish("-1");
    li_id other = submit("wishing", "1", NULL);

    configure(&w, "wishing", 10, -1, NULL, QUEUE "dead");
    advance_s(&w, 2 * HOUR_S);
    ck_assert_uint_eq(outcome_of(id).starts, 1);
    ck_assert_uint_eq(outcome_of(other).starts, 11);
    check_contains(message(dead, 0), "\"condition\":\"RetriesExhausted\",\"approximateInvokeCount\":1}");
}
END_TEST

START_TEST(test_a_synchronous_invocation_is_told_that_it_has_no_retries)
{
    li_invoke_result result = LI_INVOKE_RESULT_INIT;

    submit_wish("-1");
    advance_s(&w, 1);
    ck_assert_int_eq(li_invoke(w.engine, "wishing", LI_Z, "5", LI_Z, NULL, &result, &why), LI_OK);
    ck_assert_int_eq(wish_status, LI_E_STATE);
    li_invoke_result_fini(&result);
}
END_TEST

/* A policy that changes a copy of the limits. */
static li_status four_retries(void *self, const li_retry_limits *limits, int32_t fault, uint32_t failures,
                              uint64_t age_ms, uint64_t random, int32_t *verdict, uint64_t *wait_ms)
{
    li_retry_limits copy = *limits;

    (void)self;
    (void)random;
    ck_assert_uint_eq(limits->size, sizeof *limits);
    copy.max_retries = 4;
    return li_retry_next(&copy, fault, failures, age_ms, verdict, wait_ms);
}

static void use_own_policy(li_engine_options *options)
{
    static const li_retry_policy_ops ops = { sizeof ops, 1, 0, "four", four_retries, NULL };

    options->retry.ops = &ops;
}

START_TEST(test_an_own_policy_gets_four_retries_and_the_handlers_wait)
{
    open_storage = use_own_policy;
    restart();
    open_storage = NULL;
    submit_wish("7");
    advance_s(&w, HOUR_S);
    ck_assert_int_eq(w.script.runs, 5);
    ck_assert_uint_eq(w.script.starts_ms[1], 7000);
}
END_TEST

START_TEST(test_a_delay_that_cannot_be_kept_is_refused)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    li_invoke_result result = LI_INVOKE_RESULT_INIT;

    options.delay_ms = UINT64_MAX; /* a negative difference of two times */
    ck_assert_int_eq(li_invoke_event(w.engine, "scripted", LI_Z, "1", 1, &options, NULL, &why), LI_E_VALIDATION);
    options.delay_ms = 1000;
    ck_assert_int_eq(li_invoke(w.engine, "scripted", LI_Z, "1", 1, &options, &result, &why), LI_E_INVALID);
    options.not_before_ms = w.script.base_ms + 1;
    ck_assert_int_eq(li_invoke_event(w.engine, "scripted", LI_Z, "1", 1, &options, NULL, &why), LI_E_INVALID);
    ck_assert_int_eq(w.script.runs, 0);
    li_invoke_result_fini(&result);
}
END_TEST

/* A durable queue that would not report its unique keys after a restart. */
static void use_queue_without_keys(li_engine_options *options)
{
    static li_queue_ops ops;

    ck_assert_int_eq(li_queue_memory_new(NULL, &options->queue), LI_OK);
    ops = *options->queue.ops;
    ops.caps |= LI_QUEUE_DURABLE;
    options->queue.ops = &ops;
}

START_TEST(test_a_unique_key_that_cannot_be_kept_is_refused)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    options.unique_key = li_z("");
    ck_assert_int_eq(li_invoke_event(w.engine, "scripted", LI_Z, "1", 1, &options, NULL, &why), LI_E_VALIDATION);
    options.unique_key = options.idempotency_key = li_z("k");
    ck_assert_int_eq(li_invoke_event(w.engine, "scripted", LI_Z, "1", 1, &options, NULL, &why), LI_E_INVALID);
    open_storage = use_queue_without_keys;
    restart();
    open_storage = NULL;
    options.idempotency_key.ptr = NULL;
    ck_assert_int_eq(li_invoke_event(w.engine, "scripted", LI_Z, "1", 1, &options, NULL, &why), LI_E_NOTSUP);
    check_contains(why.text, "LI_QUEUE_UNIQUE_KEYS");
}
END_TEST

/* ---- a lost lease, whose bytes the queue may free */

static li_queue memory_queue;
static li_lease last_lease;

static li_status take_with_own_tail(void *self, uint32_t lane, uint64_t now_ms, uint64_t until_ms, size_t max,
                                    li_lease *leases, size_t *n)
{
    li_status status = memory_queue.ops->take(self, lane, now_ms, until_ms, max, leases, n);

    if (status != LI_OK || *n == 0)
        return status;
    leases->tail = memcpy(malloc(leases->header->tail_len), leases->tail, leases->header->tail_len);
    last_lease = *leases;
    return LI_OK;
}

static void use_queue_with_own_tails(li_engine_options *options)
{
    static li_queue_ops ops;

    ck_assert_int_eq(li_queue_memory_new(NULL, &memory_queue), LI_OK);
    ops = *memory_queue.ops;
    ops.take = take_with_own_tail;
    options->queue.ops = &ops;
    options->queue.self = memory_queue.self;
}

static int32_t lose_lease(li_invocation *invocation, void *environment, void *user)
{
    memory_queue.ops->ack(memory_queue.self, &last_lease.token, 1);
    free((void *)(uintptr_t)last_lease.tail);
    return scripted(invocation, environment, user);
}

/* AddressSanitizer finds a read of the tail. */
START_TEST(test_an_attempt_that_has_lost_its_lease_reads_no_tail_and_stores_no_failure)
{
    li_metrics metrics = LI_METRICS_INIT;

    open_storage = use_queue_with_own_tails;
    restart();
    open_storage = NULL;
    add_function(w.engine, "losing", lose_lease, &w.script);
    configure(&w, "losing", 0, -1, NULL, NULL);
    w.script.fail_times = -1;
    submit_unique("losing", "k");
    advance_s(&w, 1);
    ck_assert_int_eq(li_metrics_get(w.engine, "losing", LI_Z, &metrics), LI_OK);
    ck_assert_uint_eq(metrics.late_results, 1);
    ck_assert_str_eq(failed_events(NULL), "");
}
END_TEST

/* ---- failed events */

START_TEST(test_expired_and_delivered_events_are_listed_but_not_cancelled_ones)
{
    li_local_queue *dead = add_queue(w.engine, "dead");
    li_id cancelled = submit("scripted", "1", NULL);

    ck_assert_int_eq(li_event_cancel(w.engine, &cancelled, &why), LI_OK);
    configure(&w, "scripted", -1, 5, NULL, QUEUE "dead");
    ck_assert_int_eq(li_function_pause(w.engine, "scripted", LI_Z, &why), LI_OK);
    submit("scripted", "2", NULL);
    advance_s(&w, 6);
    ck_assert_int_eq(li_function_resume(w.engine, "scripted", LI_Z, &why), LI_OK);
    submit("scripted", "3", NULL);
    advance_s(&w, 1);
    check_contains(message(dead, 0), "\"requestPayload\":2");
    ck_assert_str_eq(failed_events(NULL),
                     "scripted 2 0 EventAgeExceeded : the event reached its maximum age while it waited\n");
}
END_TEST

static li_store_ops memory_store;
static int is_disk_full;

static li_status write_unless_full(void *self, const li_store_change *changes, size_t n, li_error *error)
{
    return is_disk_full ? LI_E_NOSPC : memory_store.write(self, changes, n, error);
}

static void use_small_disk(li_engine_options *options)
{
    static li_store_ops ops;

    ck_assert_int_eq(li_store_memory_new(NULL, &options->store), LI_OK);
    ops = memory_store = *options->store.ops;
    ops.write = write_unless_full;
    options->store.ops = &ops;
}

START_TEST(test_a_failed_event_that_cannot_be_stored_stays_in_the_queue)
{
    open_storage = use_small_disk;
    restart();
    open_storage = NULL;
    is_disk_full = 1;
    w.script.fail_times = -1;
    submit("scripted", "1", NULL);
    advance_s(&w, 200);
    ck_assert_str_eq(failed_events(NULL), "");
    is_disk_full = 0;
    advance_s(&w, HOUR_S);
    ck_assert_str_eq(failed_events(NULL), "scripted 1 3 RetriesExhausted Boom: as scripted\n");
    check_conservation(w.engine);
}
END_TEST

START_TEST(test_an_engine_with_lambdas_defaults_warns_when_it_discards_a_record)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    MUST(li_engine_free(w.engine));
    options.clock = w.clock;
    options.logger = &warnings_logger;
    MUST(li_engine_new(&w.engine, &options, &why));
    add_function(w.engine, "scripted", scripted, &w.script);
    add_ledger();
    configure(&w, "scripted", 0, -1, LEDGER, LEDGER);
    ledger.status = LI_E_BUSY;
    submit("scripted", "{}", NULL);
    advance_s(&w, 3);
    check_contains(warnings, "discarded the success record for " LEDGER " after 3 attempts: busy");
    ledger.status = LI_E_IO;
    w.script.fail_times = -1;
    submit("scripted", "{}", NULL);
    advance_s(&w, DAY_S);
    check_contains(warnings, "discarded the failure record for " LEDGER " after 1 attempt: input/output error");
    ck_assert_int_eq(ledger.n_calls, 4);
    ledger.status = LI_E_BUSY;
    MUST(li_config_set(w.engine, "limits.deliveries", 1, &why));
    submit("scripted", "{}", NULL);
    submit("scripted", "{}", NULL);
    advance_s(&w, 3);
    check_contains(warnings, "after 0 attempts: limits.deliveries is reached");
}
END_TEST

START_TEST(test_freeing_a_queue_in_memory_warns_of_its_records)
{
    begin_outage(LI_E_BUSY);
    submit("scripted", "{}", NULL);
    advance_s(&w, 1);
    reopen_job_queue();
    check_contains(warnings, "discarded the success record for " LEDGER " after 1 attempt: the engine was freed");
}
END_TEST

START_TEST(test_a_job_is_found_by_its_unique_key)
{
    char long_key[LI_IDEMPOTENCY_KEY_MAX + 1] = "";
    li_id qualified, successor, first, found;

    add_slow();
    first = submit_unique("slow", "k");
    run_due();
    DONE(li_job_find(w.engine, "slow", "k", LI_Z, &found, &why));
    ck_assert(is_same(found, first));
    DONE(li_job_cancel(w.engine, &found, NULL, &why));
    successor = submit_unique("slow", "k");
    qualified = submit_unique("scripted:$LATEST", "k");
    DONE(li_job_find(w.engine, "slow", "key", 1, &found, &why));
    ck_assert(is_same(found, successor));
    DONE(li_job_find(w.engine, "scripted:$LATEST", "k", LI_Z, &found, &why));
    ck_assert(is_same(found, qualified));
    end_slow(1);
    end_slow(0);
    ck_assert_int_eq(li_job_find(w.engine, "slow", "k", LI_Z, &found, &why), LI_E_NOT_FOUND);
    ck_assert_int_eq(li_job_find(w.engine, "unknown", "k", LI_Z, &found, &why), LI_E_NOT_FOUND);
    ck_assert_int_eq(li_job_find(w.engine, "a b", "k", LI_Z, &found, &why), LI_E_VALIDATION);
    ck_assert_int_eq(li_job_find(w.engine, "slow", long_key, sizeof long_key, &found, &why), LI_E_VALIDATION);
}
END_TEST

/* ---- forgetting the lanes of tenants */

static li_queue_ops forgetful_ops;
static li_status (*forget_in_memory)(void *self, uint32_t lane);
static int n_forgotten;

static li_status count_forgotten(void *self, uint32_t lane)
{
    li_status status = forget_in_memory(self, lane);

    n_forgotten += status == LI_OK;
    return status;
}

static void use_forgetful_queue(li_engine_options *options)
{
    DONE(li_queue_memory_new(NULL, &options->queue));
    forgetful_ops = *options->queue.ops;
    forget_in_memory = forgetful_ops.forget_lane;
    forgetful_ops.forget_lane = count_forgotten;
    options->queue.ops = &forgetful_ops;
    n_forgotten = 0;
}

static void use_queue_that_forgets_nothing(li_engine_options *options)
{
    use_forgetful_queue(options);
    forgetful_ops.forget_lane = NULL;
}

START_TEST(test_idle_tenants_are_forgotten_although_their_jobs_are_counted)
{
    open_storage = use_forgetful_queue;
    become_job_queue();
    open_storage = NULL;
    meet_tenants(0, 10);
    for (int i = 0; i < 6; i++) {
        counts_of("work");
        advance_s(&w, 20);
    }
    ck_assert_int_eq(n_forgotten, 10);
}
END_TEST

START_TEST(test_a_queue_without_forget_lane_refuses_new_tenants_at_the_limit)
{
    open_storage = use_queue_that_forgets_nothing;
    become_job_queue();
    open_storage = NULL;
    DONE(li_config_set(w.engine, "limits.tenants", 3, &why));
    meet_tenants(0, 3);
    ck_assert_int_eq(li_invoke_event(w.engine, "work@new", LI_Z, "1", LI_Z, NULL, NULL, &why), LI_E_FULL);
    check_contains(why.text, "forget_lane");
    meet_tenants(0, 3);
    ck_assert_int_eq(worked.n_starts, 6);
}
END_TEST

Suite *suite_jobs(void)
{
    Suite *suite = suite_create("jobs");
    TCase *tcase = tcase_create("memory");

    tcase_add_checked_fixture(tcase, set_up_jobs, tear_down_jobs);
    tcase_set_timeout(tcase, 60);
    add_job_cases(tcase);
    tcase_add_test(tcase, test_a_job_is_found_by_its_unique_key);
    add_operation_cases(tcase);
    add_pacing_cases(tcase);
    add_tenant_cases(tcase);
    add_order_cases(tcase);
    add_follower_cases(tcase);
    add_record_cases(tcase);
    add_threaded_cases(tcase);
    tcase_add_test(tcase, test_an_engine_with_lambdas_defaults_warns_when_it_discards_a_record);
    tcase_add_test(tcase, test_freeing_a_queue_in_memory_warns_of_its_records);
    tcase_add_test(tcase, test_without_a_limit_an_event_is_retried_until_it_succeeds);
    tcase_add_test(tcase, test_the_maximum_age_ends_retries_before_their_number_does);
    tcase_add_test(tcase, test_a_maximum_age_may_be_shorter_than_a_minute);
    tcase_add_test(tcase, test_jitter_spreads_the_retries_of_events_that_failed_together);
    tcase_add_test(tcase, test_a_wrong_backoff_is_refused_and_an_update_keeps_the_rest);
    tcase_add_test(tcase, test_retry_after_replaces_one_wait_and_uses_up_a_retry);
    tcase_add_test(tcase, test_the_maximum_age_is_compared_with_the_wait_that_the_handler_asked_for);
    tcase_add_test(tcase, test_no_retry_makes_only_that_events_failure_final);
    tcase_add_test(tcase, test_a_synchronous_invocation_is_told_that_it_has_no_retries);
    tcase_add_test(tcase, test_an_own_policy_gets_four_retries_and_the_handlers_wait);
    tcase_add_test(tcase, test_a_delay_that_cannot_be_kept_is_refused);
    tcase_add_test(tcase, test_a_unique_key_that_cannot_be_kept_is_refused);
    tcase_add_test(tcase, test_an_attempt_that_has_lost_its_lease_reads_no_tail_and_stores_no_failure);
    tcase_add_test(tcase, test_expired_and_delivered_events_are_listed_but_not_cancelled_ones);
    tcase_add_test(tcase, test_a_failed_event_that_cannot_be_stored_stays_in_the_queue);
    tcase_add_loop_test(tcase, test_the_default_timeout_of_jobs_fits_any_queue, 0, 2);
    tcase_add_loop_test(tcase, test_the_short_calls_give_the_engines_default_timeout, 0, 3);
    tcase_add_test(tcase, test_idle_tenants_are_forgotten_although_their_jobs_are_counted);
    tcase_add_test(tcase, test_a_queue_without_forget_lane_refuses_new_tenants_at_the_limit);
    suite_add_tcase(suite, tcase);
    return suite;
}

/* follower_cases.h - a handler's send under its own unique key, with each of the three storages. */
#ifndef TESTS_SUPPORT_FOLLOWER_CASES_H
#define TESTS_SUPPORT_FOLLOWER_CASES_H

#include "support/pacing_cases.h"

static struct {
    char runs[100];
    int n_failures; /* of page 1, after its send */
    int last_page;
    li_id sent;
} pages;

static inline li_id send_page(const char *name, int page)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    char payload[12];

    snprintf(payload, sizeof payload, "%d", page);
    options.unique_key = li_z("k");
    return submit(name, payload, &options);
}

static inline int page_of(li_invocation *invocation)
{
    size_t len;
    char text[2] = { li_invocation_get_payload(invocation, &len)[0], '\0' };

    append_text(pages.runs, sizeof pages.runs, text);
    return text[0] - '0';
}

static inline int32_t send_next_page(li_invocation *invocation, void *environment, void *user)
{
    int page = page_of(invocation);

    (void)environment;
    (void)user;
    if (page < pages.last_page)
        pages.sent = send_page("pages", page + 1);
    if (page != 1 || pages.n_failures-- <= 0)
        return LI_DONE;
    li_invocation_fail(invocation, "Failed", "after the send");
    return LI_FAILED;
}

/* The function has two retries, after one hour and after two more. */
static inline li_id begin_pages(int last_page, int n_failures)
{
    li_id first;

    memset(&pages, 0, sizeof pages);
    pages.last_page = last_page;
    pages.n_failures = n_failures;
    add_function(w.engine, "pages", send_next_page, NULL);
    set_retries("pages", 2);
    first = send_page("pages", 1);
    run_due();
    return first;
}

START_TEST(test_a_handler_sends_a_chain_of_jobs_under_its_own_key)
{
    begin_pages(5, 0);
    ck_assert_str_eq(pages.runs, "12345");
    ck_assert_str_eq(counts_of("pages"), "pages 0 0 0 0 0 -1s\n");
}
END_TEST

static inline int32_t send_as_context(li_invocation *invocation, void *environment, void *user)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    (void)environment;
    (void)user;
    options.unique_key = li_z("k");
    li_id_parse(li_invocation_get_request_id(invocation), LI_Z, &options.sender);
    submit("pages", "2", &options);
    return LI_DONE;
}

static inline int32_t call_to_send(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    if (page_of(invocation) == 1)
        DONE(li_invoke(w.engine, "inner", LI_Z, "{}", LI_Z, NULL, NULL, &why));
    return LI_DONE;
}

START_TEST(test_a_call_that_names_itself_as_the_sender_sends_for_its_job)
{
    memset(&pages, 0, sizeof pages);
    add_function(w.engine, "inner", send_as_context, NULL);
    add_function(w.engine, "pages", call_to_send, NULL);
    send_page("pages", 1);
    run_due();
    ck_assert_str_eq(pages.runs, "12");
}
END_TEST

/* The sender succeeds at its last attempt, or fails for good. */
START_TEST(test_a_sender_keeps_its_retries_and_has_one_follower_also_after_a_restart)
{
    li_id first = begin_pages(2, 2 + _i);
    li_id second = pages.sent;

    ck_assert(!is_same(first, second));
    advance_s(&w, 10 * MINUTE_S);
    restart();
    add_function(w.engine, "pages", send_next_page, NULL);
    advance_s(&w, HOUR_S);
    ck_assert_str_eq(pages.runs, "11");
    ck_assert(is_same(second, pages.sent));
    ck_assert(is_same(second, send_page("pages", 7)));
    advance_s(&w, 3 * HOUR_S);
    ck_assert_str_eq(pages.runs, "1112");
    ck_assert_int_eq(outcome_of(first).state, _i ? LI_EVENT_DROPPED : LI_EVENT_SUCCEEDED);
    ck_assert_int_eq(outcome_of(second).state, LI_EVENT_SUCCEEDED);
}
END_TEST

START_TEST(test_a_follower_that_is_replaced_or_run_now_still_waits_for_its_sender)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    begin_pages(2, 1);
    options.unique_key = li_z("k");
    options.flags = LI_INVOKE_REPLACE;
    ck_assert(is_same(pages.sent, submit("pages", "7", &options)));
    ck_assert(is_same(pages.sent, submit("pages", "8", &options)));
    DONE(li_job_run_now(w.engine, &pages.sent, &why));
    advance_s(&w, 10);
    ck_assert_str_eq(pages.runs, "1");
    advance_s(&w, 2 * HOUR_S);
    ck_assert_str_eq(pages.runs, "118");
}
END_TEST

START_TEST(test_a_cancel_of_the_sender_starts_its_follower)
{
    li_id first = begin_pages(2, 1);

    advance_s(&w, 10 * MINUTE_S);
    DONE(li_job_cancel(w.engine, &first, NULL, &why));
    run_due();
    ck_assert_str_eq(pages.runs, "12");
}
END_TEST

START_TEST(test_a_cancelled_follower_gives_the_key_back_to_its_sender)
{
    li_id first = begin_pages(2, 1);

    DONE(li_job_cancel(w.engine, &pages.sent, NULL, &why));
    ck_assert(is_same(first, send_page("pages", 7)));
    advance_s(&w, 2 * HOUR_S);
    ck_assert_str_eq(pages.runs, "112");
}
END_TEST

static inline int32_t send_to_slow(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    *(li_id *)user = send_page("slow", 7);
    return LI_DONE;
}

START_TEST(test_only_the_running_job_itself_or_a_send_in_its_name_gets_a_follower)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    li_event_request requests[2] = { { sizeof(li_event_request), { "slow", 4 }, { "2", 1 }, &options },
                                     { sizeof(li_event_request), { "slow", 4 }, { "3", 1 }, &options } };
    li_id first, of_other;
    size_t n_queued;

    add_slow();
    add_function(w.engine, "other", send_to_slow, &of_other);
    first = send_page("slow", 1);
    run_due();
    send_page("other", 1);
    run_due();
    ck_assert(is_same(first, of_other));
    ck_assert(is_same(first, send_page("slow", 8)));
    options.unique_key = li_z("k");
    options.sender = first;
    DONE(li_invoke_events(w.engine, requests, 2, NULL, &n_queued, &why));
    ck_assert_uint_eq(n_queued, 1);
    run_due();
    ck_assert_str_eq(pending.payloads, "1 ");
    end_slow(0);
    end_slow(0);
    ck_assert_str_eq(pending.payloads, "1 2 ");
    ck_assert_str_eq(counts_of("slow"), "slow 0 0 0 0 0 -1s\n");
}
END_TEST

START_TEST(test_a_caller_in_poll_mode_sends_under_the_key_of_the_job_that_it_holds)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_invocation *invocation;
    li_id last;

    memset(&pages, 0, sizeof pages);
    spec.name = li_z("polled");
    spec.binding = li_z("poll:");
    DONE(li_function_register(w.engine, &spec, NULL, &why));
    last = send_page("polled", 1);
    for (int page = 1; page < 3; page++) {
        DONE(li_next(w.engine, NULL, 0, 0, &invocation));
        ck_assert_ptr_nonnull(invocation);
        last = send_page("polled", page_of(invocation) + 1);
        DONE(li_respond(invocation, "1", 1));
    }
    DONE(li_next(w.engine, NULL, 0, 0, &invocation));
    ck_assert_int_eq(page_of(invocation), 3);
    DONE(li_invocation_fail(invocation, "Failed", "it waits for a retry"));
    ck_assert(is_same(last, send_page("polled", 7)));
    run_due();
}
END_TEST

static inline void add_follower_cases(TCase *tcase)
{
    tcase_add_test(tcase, test_a_handler_sends_a_chain_of_jobs_under_its_own_key);
    tcase_add_test(tcase, test_a_call_that_names_itself_as_the_sender_sends_for_its_job);
    tcase_add_loop_test(tcase, test_a_sender_keeps_its_retries_and_has_one_follower_also_after_a_restart, 0, 2);
    tcase_add_test(tcase, test_a_follower_that_is_replaced_or_run_now_still_waits_for_its_sender);
    tcase_add_test(tcase, test_a_cancel_of_the_sender_starts_its_follower);
    tcase_add_test(tcase, test_a_cancelled_follower_gives_the_key_back_to_its_sender);
    tcase_add_test(tcase, test_only_the_running_job_itself_or_a_send_in_its_name_gets_a_follower);
    tcase_add_test(tcase, test_a_caller_in_poll_mode_sends_under_the_key_of_the_job_that_it_holds);
}

#endif

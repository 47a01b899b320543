/* test_execution_turns.c - executions leave memory between their turns: what the last one did not hear of, or did not
 * come to, is known still. */
#include <lambdainvoke/durable.h>
#include <lambdainvoke/sqlite.h>

#include "support/fixture.h"
#include "support/place.h"

#include <malloc.h>

/* What is freed does not stay as it was. */
static void wipe(void *self, void *block)
{
    (void)self;
    if (block)
        memset(block, '!', malloc_usable_size(block));
    free(block);
}

static void *give(void *self, size_t size)
{
    (void)self;
    return malloc(size);
}

static void *give_more(void *self, void *block, size_t size)
{
    void *more = malloc(size);
    size_t len = block && more ? malloc_usable_size(block) : 0;

    if (len > 0)
        memcpy(more, block, len < size ? len : size);
    if (more)
        wipe(self, block);
    return more;
}

static const li_allocator_ops wiping_ops = { sizeof wiping_ops, 1, 0, "wiping", give, give_more, wipe };
static const li_allocator wiping = { &wiping_ops, NULL };
static li_engine *engine;
static li_clock *virtual_clock;
static li_error err;
static char arn[LI_DURABLE_ARN_SIZE], unanswered[200];

static void open_life(li_handler handler)
{
    li_engine_options o = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    o.clock = virtual_clock;
    o.allocator = &wiping;
    ck_assert_msg(open_file(here.n, &o.queue, &o.store, &err) == LI_OK && li_engine_new(&engine, &o, &err) == LI_OK,
                  "%s", err.text);
    ck_assert_int_eq(li_durable_add(engine, &err), LI_OK);
    spec.name = li_z("f");
    spec.handler = handler;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, &err), LI_OK);
}

static void set_up(void)
{
    set_up_place();
    li_error_init(&err, sizeof err);
    ck_assert_int_eq(li_clock_virtual_new(NULL, NULL, &virtual_clock), LI_OK);
}

static void tear_down(void)
{
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    li_clock_free(virtual_clock);
    tear_down_place();
}

static void start(void)
{
    ck_assert_msg(li_durable_start(engine, "f", LI_Z, "1", 1, NULL, arn, &err) == LI_OK, "%s", err.text);
}

/* It looks when its execution has to run, and nothing else. */
static void send_heartbeat(void)
{
    ck_assert_int_eq(li_durable_answer(engine, unanswered, LI_Z, LI_DURABLE_HEARTBEAT, NULL, 0, &err), LI_OK);
    ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
}

static void keep_unanswered(void *user, const char *id)
{
    (void)user;
    snprintf(unanswered, sizeof unanswered, "%s", id);
}

static void answer_at_once(void *user, const char *id)
{
    (void)user;
    ck_assert_int_eq(li_durable_answer(engine, id, LI_Z, LI_DURABLE_SUCCEED, "1", 1, &err), LI_OK);
}

static int n_heard;

static int32_t ask_two(li_invocation *invocation, void *environment, void *user)
{
    li_durable_callback_options o = LI_DURABLE_CALLBACK_OPTIONS_INIT;
    li_durable *d = li_durable_of(invocation);
    int32_t first, second;

    (void)environment, (void)user;
    o.created = answer_at_once;
    first = li_durable_callback(d, "first", &o, NULL);
    n_heard += first == LI_DONE;
    o.created = keep_unanswered;
    second = li_durable_callback(d, "second", &o, NULL);
    return first == LI_DONE ? second : first;
}

START_TEST(test_dur_75_an_answer_that_came_during_a_turn_begins_the_next)
{
    open_life(ask_two);
    start();
    while (!unanswered[0])
        ck_assert_int_eq(li_engine_step(engine, NULL), LI_OK);
    ck_assert_int_eq(n_heard, 0);
    send_heartbeat();
    ck_assert_int_eq(n_heard, 1);
}
END_TEST

static int32_t fail_once(li_durable *step, void *user)
{
    (void)user;
    return li_durable_get_attempt(step) > 1 ? LI_DONE : LI_FAILED;
}

static int n_worked;

/* The process is killed at this moment: what is on the disk then goes on in the next. */
static int32_t be_killed(li_durable *step, void *user)
{
    (void)step, (void)user;
    if (n_worked++ == 0)
        freeze(here.n, here.n + 1);
    return LI_DONE;
}

static int32_t work_and_ask(li_invocation *invocation, void *environment, void *user)
{
    static const li_retry_policy aws = { NULL, NULL };
    li_durable_callback_options o = LI_DURABLE_CALLBACK_OPTIONS_INIT;
    li_durable *d = li_durable_of(invocation);
    int32_t answer, r;

    (void)environment, (void)user;
    o.created = keep_unanswered;
    answer = li_durable_callback(d, "signed", &o, NULL);
    li_durable_set_retry(d, &aws, NULL);
    if ((r = li_durable_step(d, "first", fail_once, NULL, NULL)) == LI_DONE)
        r = li_durable_step(d, "second", be_killed, NULL, NULL);
    return r == LI_DONE ? answer : r;
}

START_TEST(test_dur_111_a_turn_that_was_cut_off_is_begun_again_though_nobody_has_answered)
{
    open_life(work_and_ask);
    start();
    li_clock_advance(virtual_clock, 60 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(n_worked, 1);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    here.n++;
    open_life(work_and_ask);
    send_heartbeat();
    ck_assert_int_eq(n_worked, 2);
}
END_TEST

/* ---- whose id a turn has */

static char heard[3 * LI_ID_TEXT_SIZE];

static int32_t say_id(li_invocation *invocation, void *environment, void *user)
{
    (void)environment, (void)user;
    strcat(heard, li_invocation_get_request_id(invocation));
    return li_durable_wait(li_durable_of(invocation), "w", LI_SECOND_NS);
}

static int32_t keep_id(void *user, const li_durable_event *e)
{
    if (e->kind == LI_DURABLE_INVOCATION_COMPLETED)
        strncat(user, e->target.ptr, e->target.len);
    return 0;
}

/* What a step writes twice, because of a crash, can be told by it. */
START_TEST(test_dur_101_a_handler_in_c_has_the_request_id_of_its_event_in_each_turn)
{
    char said[3 * LI_ID_TEXT_SIZE] = "", both[2 * LI_ID_TEXT_SIZE];

    heard[0] = '\0';
    open_life(say_id);
    start();
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    snprintf(both, sizeof both, "%s%s", strrchr(arn, '/') + 1, strrchr(arn, '/') + 1);
    ck_assert_str_eq(heard, both);
    ck_assert_int_eq(li_durable_history(engine, arn, LI_Z, keep_id, said, &err), LI_OK);
    ck_assert_str_eq(said, both);
}
END_TEST

/* ---- a program that answers too late */

static li_invocation *late;

static int32_t ready(void *self, li_init *init, void **environment)
{
    (void)self, (void)init, (void)environment;
    return LI_DONE;
}

static int32_t works_on(void *self, li_invocation *invocation, void *environment)
{
    (void)self, (void)environment;
    late = invocation;
    return LI_PENDING;
}

static void retires(void *self, void *environment, int32_t reason)
{
    (void)self, (void)environment, (void)reason;
}

START_TEST(test_dur_29_a_program_that_overran_keeps_what_it_was_given)
{
    static const li_executor_ops ops = { sizeof ops, 1, 0, "late", ready, works_on, NULL, retires, NULL, NULL };
    const li_executor executor = { &ops, NULL };
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    char was[4000];
    const char *given;
    size_t len;

    open_life(ask_two);
    spec.name = li_z("late");
    spec.binding = li_z("late:f");
    spec.flags = LI_FUNCTION_DURABLE;
    spec.timeout_ms = 1000;
    ck_assert_int_eq(li_executor_register(engine, "late", LI_Z, &executor, &err), LI_OK);
    ck_assert_int_eq(li_function_create(engine, &spec, NULL, &err), LI_OK);
    ck_assert_int_eq(li_durable_start(engine, "late", LI_Z, "1", 1, NULL, arn, &err), LI_OK);
    ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
    given = li_invocation_get_payload(late, &len);
    ck_assert_uint_lt(len, sizeof was);
    memcpy(was, given, len);
    li_clock_advance(virtual_clock, 1500 * LI_MS_NS, NULL);
    ck_assert_int_eq(memcmp(was, given, len), 0);
    ck_assert_int_eq(li_respond(late, "1", 1), LI_E_STATE);
}
END_TEST

Suite *suite_execution_turns(void);
Suite *suite_execution_turns(void)
{
    const TTest *const tests[] = { test_dur_75_an_answer_that_came_during_a_turn_begins_the_next,
                                   test_dur_111_a_turn_that_was_cut_off_is_begun_again_though_nobody_has_answered,
                                   test_dur_29_a_program_that_overran_keeps_what_it_was_given,
                                   test_dur_101_a_handler_in_c_has_the_request_id_of_its_event_in_each_turn };

    return suite_of("execution_turns", set_up, tear_down, tests, sizeof tests / sizeof tests[0]);
}

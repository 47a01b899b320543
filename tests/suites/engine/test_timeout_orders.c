/* test_timeout_orders.c - each order of a handler's return, its timeout and its response, for each way of invoking.
 *
 * The engine has real workers, and a real clock that the test can move forward. Only a case's first invocation follows the
 * script. All later ones succeed at once. */
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include <lambdainvoke/durable.h>
#include <lambdainvoke/lambdainvoke.h>

#include "support/wait.h"

#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, why.text)
#define COUNT(array) ((int)(sizeof(array) / sizeof *(array)))

enum { TIMEOUT_MS = 200000, PENDING_MOST_MS = 900000 };

/* P: the handler returns LI_PENDING. D: it returns LI_DONE. T: the timeout passes.
 * r: another thread responds. o: the handler itself responds. */
static const char *const orders[] = { "Pr",  "rP",  "oP",  "oD",  "PrT", "PTr", "TPr", "TrP", "rTP",
                                      "ToP", "oTP", "ToD", "oTD", "TrD", "TD",  "PT",  "TP" };

typedef enum way {
    BY_CALL,
    BY_INLINE_CALL,
    BY_CALLBACK,
    BY_STREAMING,
    BY_ROUTE,
    BY_EVENT,
    BY_WARM_EVENT,
    BY_DURABLE_EVENT,
    BY_EXECUTOR,
    BY_POLLING,
    BY_QUEUE,
    BY_FIFO_QUEUE, /* from here on, a retry must wait for the handler */
    BY_STREAM,
    BY_CONSUMER,
    N_WAYS
} way;

static li_engine *engine;
static li_clock *clock_of_engine;
static li_error why = LI_ERROR_INIT;
static way the_way;
static pthread_t caller;
static _Atomic(li_invocation *) scripted;
static atomic_int is_armed, command, has_returned, n_later, n_results, n_timeouts, n_cancels;
static atomic_ullong skipped_ns;

/* ---- the clock */

static uint64_t real_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * LI_SECOND_NS + (uint64_t)now.tv_nsec;
}

static uint64_t read_ns(void *self)
{
    (void)self;
    return real_ns() + skipped_ns;
}

static uint64_t read_ms(void *self)
{
    return 1767225600000u + read_ns(self) / LI_MS_NS;
}

/* It wakes early, so that the engine sees a skip. */
static void nap(void *self, pthread_cond_t *condition, pthread_mutex_t *mutex, uint64_t deadline_ns)
{
    uint64_t ns = real_ns() + 2 * LI_MS_NS;
    struct timespec until = { (time_t)(ns / LI_SECOND_NS), (long)(ns % LI_SECOND_NS) };

    (void)self;
    (void)deadline_ns;
    pthread_cond_timedwait(condition, mutex, &until);
}

static void skip(uint64_t ms)
{
    skipped_ns += ms * LI_MS_NS;
}

/* ---- an allocator that stops at a large block, until the test clears is_allocator_held */

static char slow_response[500000];
static atomic_int is_allocator_held;

static void *resize_block(void *self, void *block, size_t size)
{
    (void)self;
    if (scripted && size >= sizeof slow_response && the_way == BY_CALLBACK) {
        is_allocator_held = 1;
        while (is_allocator_held)
            poll(NULL, 0, 1);
    }
    return realloc(block, size);
}

static void *new_block(void *self, size_t size)
{
    return resize_block(self, NULL, size);
}

static void free_block(void *self, void *block)
{
    (void)self;
    free(block);
}

/* ---- handlers */

static void respond(li_invocation *invocation)
{
    if (the_way >= BY_QUEUE)
        li_batch_respond(invocation);
    else if (the_way == BY_DURABLE_EVENT)
        li_invocation_respond(invocation, "{\"Status\":\"SUCCEEDED\"}", LI_Z);
    else
        li_invocation_respond(invocation, "{}", LI_Z);
}

static int32_t handle(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    if (!atomic_exchange(&is_armed, 0)) {
        respond(invocation);
        n_later++;
        return LI_DONE;
    }
    if (the_way == BY_STREAMING)
        li_invocation_stream(invocation, "first", LI_Z);
    scripted = invocation;
    while (command != 'P' && command != 'D') {
        if (command == 'o') {
            respond(invocation);
            command = 0;
        }
        poll(NULL, 0, 1);
    }
    has_returned = 1;
    return command == 'P' ? LI_PENDING : LI_DONE;
}

static int32_t handle_record(li_invocation *invocation, const li_batch_record *record, void *user)
{
    (void)record;
    return handle(invocation, NULL, user);
}

static int32_t executor_init(void *self, li_init *init, void **environment)
{
    (void)init;
    *environment = self;
    return LI_DONE;
}

static int32_t executor_run(void *self, li_invocation *invocation, void *environment)
{
    return handle(invocation, environment, self);
}

static void executor_cancel(void *self, li_invocation *invocation, void *environment)
{
    (void)self;
    (void)invocation;
    (void)environment;
    n_cancels++;
}

static void executor_retire(void *self, void *environment, int32_t reason)
{
    (void)self;
    (void)environment;
    (void)reason;
}

/* ---- callers */

static void take_result(void *user, li_status status, const li_invoke_result *result, const li_error *err)
{
    (void)user;
    (void)err;
    if (status == LI_OK && memmem(result->payload, result->payload_len, "Sandbox.Timedout", 16))
        n_timeouts++;
    n_results++;
}

static void *call(void *unused)
{
    li_invoke_result result = LI_INVOKE_RESULT_INIT;

    take_result(NULL, li_invoke(engine, "f", LI_Z, "{}", 2, NULL, &result, NULL), &result, NULL);
    li_invoke_result_fini(&result);
    return unused;
}

static int32_t take_chunk(void *user, const char *data, size_t len)
{
    (void)user;
    (void)data;
    (void)len;
    return LI_STREAM_MORE;
}

static void take_reaction(void *user, const li_trigger_answer *reaction)
{
    (void)user;
    (void)reaction;
}

static li_metrics metrics(void)
{
    li_metrics m = LI_METRICS_INIT;

    li_metrics_get(engine, "f", LI_Z, &m);
    return m;
}

static void send_message(const char *name)
{
    li_local_queue_options options = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_local_send message = LI_LOCAL_SEND_INIT;
    li_local_queue *queue;

    options.name = li_z(name);
    options.is_fifo = the_way == BY_FIFO_QUEUE;
    options.visibility_timeout_ms = 2 * TIMEOUT_MS;
    message.body = message.group = li_z("a");
    MUST(li_local_queue_new(engine, &options, &queue, &why));
    MUST(li_local_queue_send_message(queue, &message));
    MUST(li_function_on_queue(engine, "f", name, NULL, &why));
}

static void send_record(void)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_consume_options consumer = LI_CONSUME_OPTIONS_INIT;
    li_local_stream *stream;

    options.name = li_z("f");
    consumer.timeout_ms = TIMEOUT_MS;
    MUST(li_local_stream_new(engine, &options, &stream, &why));
    MUST(li_local_stream_put(stream, "a", LI_Z, "1", LI_Z, NULL));
    if (the_way == BY_CONSUMER)
        MUST(li_consume(engine, NULL, NULL, "f", handle_record, &consumer, NULL, &why));
    else
        MUST(li_function_on_stream(engine, "f", "f", NULL, &why));
}

static void invoke(void)
{
    li_stream_caller reader = LI_STREAM_CALLER_INIT;

    reader.chunk = take_chunk;
    reader.done = take_result;
    switch (the_way) {
    case BY_CALL:
    case BY_INLINE_CALL:
        ck_assert_int_eq(pthread_create(&caller, NULL, call, NULL), 0);
        break;
    case BY_CALLBACK:
        MUST(li_invoke_begin(engine, "f", LI_Z, "{}", LI_Z, NULL, take_result, NULL));
        break;
    case BY_STREAMING:
        MUST(li_invoke_stream(engine, "f", LI_Z, "{}", LI_Z, NULL, &reader, NULL));
        break;
    case BY_ROUTE:
        MUST(li_function_on_http(engine, "f", "GET /", &why));
        MUST(li_trigger_occur_begin(engine, "apigw-http", LI_Z,
                                    "{\"apiId\":\"api\",\"method\":\"GET\",\"target\":\"/\"}", LI_Z, take_reaction,
                                    NULL, &why));
        break;
    case BY_QUEUE:
    case BY_FIFO_QUEUE:
        send_message(the_way == BY_QUEUE ? "q" : "q.fifo");
        break;
    case BY_STREAM:
    case BY_CONSUMER:
        send_record();
        break;
    default:
        MUST(li_invoke_event(engine, the_way == BY_DURABLE_EVENT ? "f:$LATEST" : "f", LI_Z, "{}", LI_Z, NULL, NULL,
                             &why));
    }
}

/* ---- one case */

static void add_function(li_handler handler)
{
    static const li_executor_ops ops = { .size = sizeof ops,
                                         .version = 1,
                                         .name = "test",
                                         .init = executor_init,
                                         .run = executor_run,
                                         .cancel = executor_cancel,
                                         .retire = executor_retire };
    static const li_executor executor = { &ops, NULL };
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("f");
    spec.timeout_ms = TIMEOUT_MS;
    spec.run_on = the_way == BY_INLINE_CALL ? LI_RUN_INLINE : LI_RUN_WORKER;
    if (the_way == BY_DURABLE_EVENT)
        spec.flags = LI_FUNCTION_DURABLE;
    if (the_way == BY_EXECUTOR)
        spec.executor = &executor;
    else if (the_way == BY_POLLING)
        spec.binding = li_z("poll:");
    else
        spec.handler = handler;
    MUST(li_function_register(engine, &spec, NULL, &why));
}

static void begin(way of_way, li_handler handler)
{
    static const li_clock_ops ops = { sizeof ops, 1, 0, "skipping", read_ns, read_ms, nap, NULL };
    static const li_allocator_ops blocks = { sizeof blocks, 1, 0, "stopping", new_block, resize_block, free_block };
    static const li_allocator allocator = { &blocks, NULL };
    static const li_logger silent = { NULL, NULL };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    the_way = of_way;
    scripted = NULL;
    command = has_returned = n_later = n_results = n_timeouts = n_cancels = 0;
    MUST(li_clock_new(NULL, &ops, NULL, &clock_of_engine));
    options.clock = clock_of_engine;
    options.allocator = &allocator;
    options.logger = &silent;
    MUST(li_engine_new(&engine, &options, &why));
    if (the_way == BY_DURABLE_EVENT)
        MUST(li_durable_add(engine, &why));
    if (the_way != BY_CONSUMER)
        add_function(handler);
    MUST(li_engine_start(engine, 3, &why));
}

static void end(void)
{
    MUST(li_engine_stop(engine, 30000, NULL, NULL));
    MUST(li_engine_free(engine));
    MUST(li_clock_free(clock_of_engine));
}

/* A warm execution environment lets the invocation take a fast path. Returns the number of earlier invocations. */
static uint64_t start_scripted(void)
{
    int is_warm = the_way == BY_WARM_EVENT || the_way == BY_INLINE_CALL;
    li_invocation *taken;

    if (is_warm)
        MUST(li_invoke(engine, "f", LI_Z, "{}", 2, NULL, NULL, &why));
    WAIT_UNTIL(metrics().concurrent_executions == 0);
    is_armed = 1;
    invoke();
    if (the_way == BY_POLLING) {
        MUST(li_next(engine, "f", LI_Z, 30000, &taken));
        scripted = taken;
        has_returned = 1;
    }
    WAIT_UNTIL(scripted);
    return is_warm ? 1 : 0;
}

/* No call shows that the engine has dealt with a return, or that it starts nothing. If this pause is too short on a busy
 * machine, the case only checks less. */
static void give_time(void)
{
    poll(NULL, 0, 10);
}

static void check_that_no_retry_starts(void)
{
    for (int i = 0; i < 3; i++) {
        give_time();
        skip(2000);
    }
    ck_assert_int_eq(n_later, 0);
}

static void play(char step, uint64_t n_before)
{
    if (step == 'r') {
        respond(scripted);
    } else if (step == 'o') {
        command = 'o';
        WAIT_UNTIL(command == 0);
    } else if (step == 'T') {
        skip(TIMEOUT_MS);
        if (the_way == BY_CONSUMER && !has_returned) /* its attempt lasts until the handler returns */
            WAIT_UNTIL(li_engine_check_backends(engine, &why) != LI_OK && strstr(why.text, "still runs"));
        else if (the_way != BY_INLINE_CALL || has_returned)
            WAIT_UNTIL(metrics().invocations > n_before);
    } else {
        command = step == 'P' ? 'P' : 'D';
        WAIT_UNTIL(has_returned);
        give_time();
    }
}

/* Whether the handler is done after the first n steps. */
static int has_ended(const char *order, size_t n)
{
    int has_responded = memchr(order, 'r', n) || memchr(order, 'o', n);

    return memchr(order, 'D', n) || (memchr(order, 'P', n) && has_responded);
}

static void check_after_timeout(const char *order)
{
    int is_over = has_ended(order, strlen(order));
    int was_pending = strstr(order, "PT") == order || strstr(order, "TP") == order;
    int is_abandoned = (the_way != BY_INLINE_CALL && the_way != BY_CONSUMER) || was_pending;

    if (is_over && is_abandoned)
        WAIT_UNTIL(metrics().late_results > 0);
    ck_assert_uint_eq(metrics().late_results, is_over && is_abandoned ? 1 : 0);
    if (the_way == BY_EXECUTOR && !is_over)
        WAIT_UNTIL(n_cancels == 1);
    if (!is_over) /* it must not keep its concurrency */
        MUST(li_function_set_concurrency(engine, "f", LI_Z, 1, &why));
    if (the_way >= BY_FIFO_QUEUE && !is_over)
        skip(PENDING_MOST_MS);
    if (the_way >= BY_QUEUE) {
        WAIT_WHILE(n_later == 0) {
            skip(5000);
            give_time();
        }
    } else if (the_way < BY_DURABLE_EVENT) {
        WAIT_UNTIL(li_invoke(engine, "f", LI_Z, "{}", 2, NULL, NULL, NULL) == LI_OK);
    }
    WAIT_UNTIL(metrics().concurrent_executions == (is_over ? 0 : 1));
}

static void run_case(way of_way, const char *order)
{
    size_t timeout_at = strcspn(order, "T");
    int succeeds_late = of_way == BY_CONSUMER && strchr(order, 'D');
    int times_out = !has_ended(order, timeout_at) && !succeeds_late;
    uint64_t n_before;

    begin(of_way, handle);
    n_before = start_scripted();
    for (size_t i = 0; order[i]; i++) {
        play(order[i], n_before);
        if (has_ended(order, i + 1) || (i > timeout_at && has_returned))
            WAIT_UNTIL(metrics().invocations > n_before);
        if (the_way >= BY_FIFO_QUEUE && i >= timeout_at && !has_ended(order, i + 1))
            check_that_no_retry_starts();
    }
    if (the_way <= BY_INLINE_CALL)
        pthread_join(caller, NULL);
    if (the_way <= BY_STREAMING) {
        WAIT_UNTIL(n_results > 0);
        ck_assert_int_eq(n_timeouts, times_out);
    }
    WAIT_UNTIL(metrics().errors == (uint64_t)times_out);
    if (times_out)
        check_after_timeout(order);
    else
        ck_assert_uint_eq(metrics().late_results, 0);
    end();
    ck_assert_int_le(n_results, 1);
}

/* The hundreds of the case's number are its way, and the rest is its order. */
START_TEST(test_rel_17_return_timeout_and_response_come_in_any_order)
{
    run_case((way)(_i / 100), orders[_i % 100]);
}
END_TEST

START_TEST(test_a_second_late_response_is_refused)
{
    begin(BY_CALLBACK, handle);
    start_scripted();
    for (const char *step = _i ? "TPr" : "PTr"; *step; step++)
        play(*step, 0);
    WAIT_UNTIL(metrics().environments == 0);
    give_time();
    ck_assert_int_eq(li_invocation_fail(scripted, "Late", "again"), LI_E_STATE);
    ck_assert_uint_eq(metrics().late_results, 2);
    end();
}
END_TEST

/* ---- a response at the very moment of the timeout */

static void *respond_slowly(void *status)
{
    *(li_status *)status = li_invocation_respond(scripted, slow_response, sizeof slow_response);
    return NULL;
}

/* The allocator holds the response up while it is copied. Meanwhile the timeout passes, and the handler returns. */
START_TEST(test_a_timeout_overtakes_a_response_that_is_being_written)
{
    li_status status = LI_OK;
    pthread_t responder;

    begin(BY_CALLBACK, handle);
    start_scripted();
    ck_assert_int_eq(pthread_create(&responder, NULL, respond_slowly, &status), 0);
    WAIT_UNTIL(is_allocator_held);
    skip(TIMEOUT_MS);
    WAIT_UNTIL(li_invocation_extend(scripted, 0) == LI_E_STATE);
    play('P', 0);
    is_allocator_held = 0;
    pthread_join(responder, NULL);
    ck_assert_int_eq(status, LI_E_STATE);
    WAIT_UNTIL(n_results == 1 && metrics().environments == 0);
    ck_assert_int_eq(n_timeouts, 1);
    ck_assert_uint_eq(metrics().late_results, 1);
    end();
}
END_TEST

enum { N_RACING = 500, N_RACES = 20 };

static li_invocation *racing[N_RACING];

static int32_t keep_for_race(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    racing[n_later++ % N_RACING] = invocation;
    return LI_PENDING;
}

/* The responses follow the timekeeper through the same invocations. In the second case, each extends its timeout first. */
START_TEST(test_a_response_that_meets_its_timeout_gives_one_result)
{
    int n_refused = 0;

    begin(BY_INLINE_CALL, keep_for_race);
    for (int n_before = 0; n_before < N_RACES * N_RACING; n_before += N_RACING) {
        for (int i = 0; i < N_RACING; i++)
            MUST(li_invoke_begin(engine, "f", LI_Z, "{}", LI_Z, NULL, take_result, NULL));
        ck_assert_int_eq(n_later, n_before + N_RACING);
        skip(TIMEOUT_MS);
        WAIT_WHILE(n_results == n_before)
            sched_yield();
        for (int i = 0; i < N_RACING; i++) {
            if (_i)
                li_invocation_extend(racing[i], 1);
            if (li_invocation_fail(racing[i], "Racing", "against the timeout") == LI_E_STATE)
                n_refused++;
        }
        WAIT_UNTIL(n_results >= n_before + N_RACING && metrics().concurrent_executions == 0);
    }
    ck_assert_uint_eq(metrics().late_results, (uint64_t)n_refused);
    end();
    ck_assert_int_eq(n_results, N_RACES * N_RACING);
    ck_assert_int_eq(n_timeouts, n_refused);
}
END_TEST

Suite *suite_timeout_orders(void);
Suite *suite_timeout_orders(void)
{
    Suite *suite = suite_create("timeout_orders");
    TCase *in_order = tcase_create("orders");
    TCase *races = tcase_create("races");

    for (int w = 0; w < N_WAYS; w++)
        for (int o = 0; o < COUNT(orders); o++)
            if (w != BY_POLLING || orders[o][0] == 'P') /* a polled invocation is pending from its start */
                tcase_add_loop_test(in_order, test_rel_17_return_timeout_and_response_come_in_any_order, 100 * w + o,
                                    100 * w + o + 1);
    tcase_add_loop_test(in_order, test_a_second_late_response_is_refused, 0, 2);
    tcase_add_test(races, test_a_timeout_overtakes_a_response_that_is_being_written);
    tcase_add_loop_test(races, test_a_response_that_meets_its_timeout_gives_one_result, 0, 2);
    suite_add_tcase(suite, in_order);
    suite_add_tcase(suite, races);
    return suite;
}

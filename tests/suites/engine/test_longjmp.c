/* test_longjmp.c - a callback that leaves by longjmp, as a failed assertion of cmocka or Unity does, harms no other
 * engine, and li_engine_discard frees its own. One scenario is run again and again, and each time a later callback of
 * it jumps. */
#include <pthread.h>
#include <setjmp.h>

#define TIMEOUT_MS 30000
#include "support/fixture.h"

/* An allocator that can free what an interrupted call has lost, so that LeakSanitizer still finds other leaks. */
typedef struct block {
    struct block *next, *previous;
} block;

static block blocks = { &blocks, &blocks };
static pthread_mutex_t blocks_lock = PTHREAD_MUTEX_INITIALIZER;

static void *block_realloc(void *self, void *data, size_t size)
{
    block *b = data ? (block *)data - 1 : NULL;

    (void)self;
    pthread_mutex_lock(&blocks_lock);
    if (b) {
        b->previous->next = b->next;
        b->next->previous = b->previous;
    }
    if (size == SIZE_MAX) {
        free(b);
        b = NULL;
    } else if ((b = realloc(b, sizeof *b + size)) != NULL) {
        *b = (block){ blocks.next, &blocks };
        blocks.next = b->next->previous = b;
    }
    pthread_mutex_unlock(&blocks_lock);
    return b ? b + 1 : NULL;
}

static void *block_alloc(void *self, size_t size)
{
    return block_realloc(self, NULL, size);
}

static void block_free(void *self, void *data)
{
    block_realloc(self, data, SIZE_MAX);
}

static int free_lost_blocks(void)
{
    block *b, *next;
    int n = 0;

    for (b = blocks.next; b != &blocks; b = next, n++) {
        next = b->next;
        free(b);
    }
    blocks = (block){ &blocks, &blocks };
    return n;
}

/* ---- callbacks of every kind */

static jmp_buf failed;
static _Thread_local int countdown; /* of callbacks until the jump; 0: none */
static const char *jumped_from;
static li_clock *test_clock;
static li_engine *engine;

static void maybe_jump(const char *callback)
{
    if (countdown > 0 && --countdown == 0) {
        jumped_from = callback;
        longjmp(failed, 1);
    }
}

static int32_t on_init(li_init *init, void *user, void **environment)
{
    (void)init, (void)user, (void)environment;
    maybe_jump("init");
    return LI_DONE;
}

static void on_fini(void *environment, void *user, int32_t reason)
{
    (void)environment, (void)user, (void)reason;
    maybe_jump("fini");
}

static int32_t on_step(li_durable *step, void *user)
{
    (void)user;
    maybe_jump("step");
    return li_durable_give(step, "1", 1) == LI_OK ? LI_DONE : LI_FAILED;
}

/* user is the name of the function. */
static int32_t handler(li_invocation *invocation, void *environment, void *user)
{
    int32_t verdict = LI_DONE;

    (void)environment;
    li_invocation_log(invocation, "hello", LI_Z);
    if (strcmp(user, "outer") == 0)
        li_invoke(engine, "plain", LI_Z, "{}", LI_Z, NULL, NULL, NULL);
    if (strcmp(user, "slow") == 0)
        li_invocation_simulate(invocation, LI_MINUTE_NS);
    if (strcmp(user, "durable") == 0 &&
        (verdict = li_durable_step(li_durable_of(invocation), "step", on_step, NULL, NULL)) == LI_DONE)
        verdict = li_durable_wait(li_durable_of(invocation), "wait", LI_SECOND_NS);
    maybe_jump("handler");
    return strcmp(user, "failing") == 0 ? LI_FAILED : verdict;
}

static void on_done(void *user, li_status status, const li_invoke_result *result, const li_error *err)
{
    (void)user, (void)status, (void)result, (void)err;
    maybe_jump("done");
}

static li_status on_record(void *user, const li_record *record)
{
    (void)user, (void)record;
    maybe_jump("destination");
    return LI_OK;
}

static void on_log(void *self, int32_t level, const char *text, size_t text_len)
{
    (void)self, (void)level, (void)text, (void)text_len;
    maybe_jump("logger");
}

static void on_line(void *user, const li_journal_line *line)
{
    (void)user, (void)line;
    maybe_jump("listener");
}

static void on_message(void *user, const li_local_message *message)
{
    (void)user, (void)message;
    maybe_jump("peek");
}

static void on_queue(void *user, li_local_queue *queue, const char *name)
{
    (void)user, (void)queue, (void)name;
    maybe_jump("each");
}

static void on_answer(void *user, const li_trigger_answer *answer)
{
    (void)user, (void)answer;
    maybe_jump("trigger");
}

/* ---- the scenario */

#define OK(call) ck_assert_int_eq(call, LI_OK)

static void set_up_engine(int is_virtual)
{
    static const li_allocator_ops allocator_ops = { .size = sizeof allocator_ops,
                                                    .version = 1,
                                                    .name = "blocks",
                                                    .alloc = block_alloc,
                                                    .realloc = block_realloc,
                                                    .free = block_free };
    static const li_logger_ops logger_ops = { sizeof logger_ops, 1, LI_LOGGER_FAILURES, "jumping", on_log };
    static const li_allocator allocator = { &allocator_ops, NULL };
    static const li_logger logger = { &logger_ops, NULL };
    static char *const names[] = { "plain", "outer", "slow", "failing", "durable" };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    size_t i;

    OK(is_virtual ? li_clock_virtual_new(NULL, NULL, &test_clock) : li_clock_real_new(NULL, &test_clock));
    options.clock = test_clock;
    options.allocator = &allocator;
    options.logger = &logger;
    OK(li_engine_new(&engine, &options, NULL));
    OK(li_services_add(engine, NULL));
    OK(li_durable_add(engine, NULL));
    for (i = 0; i < sizeof names / sizeof *names; i++) {
        li_function_spec spec = LI_FUNCTION_SPEC_INIT;

        spec.name = li_z(names[i]);
        spec.handler = handler;
        spec.init = on_init;
        spec.fini = on_fini;
        spec.user = names[i];
        spec.flags = strcmp(names[i], "durable") == 0 ? LI_FUNCTION_DURABLE : 0;
        OK(li_function_register(engine, &spec, NULL, NULL));
    }
}

static void call_synchronously(void)
{
    static const char *const names[] = { "plain", "plain", "outer", "slow", "durable" };
    size_t i;

    for (i = 0; i < sizeof names / sizeof *names; i++) {
        OK(li_invoke_begin(engine, names[i], LI_Z, "{}", LI_Z, NULL, on_done, NULL));
        OK(li_invoke(engine, names[i], LI_Z, "{}", LI_Z, NULL, NULL, NULL));
    }
}

/* A jump out of a destination loses a reference to it, so all engines borrow the same one. */
static li_destination lasting_destination(void)
{
    static li_destination destination;
    static li_destination_ops ops;

    if (!destination.ops) {
        OK(li_destination_callback_new(on_record, NULL, &destination));
        ops = *destination.ops;
        ops.free = NULL;
        destination.ops = &ops;
    }
    return destination;
}

static void send_events(void)
{
    li_http_occurrence request = LI_HTTP_OCCURRENCE_INIT;
    li_event_config config = LI_EVENT_CONFIG_INIT;
    li_mapping_spec mapping = LI_MAPPING_SPEC_INIT;
    li_trigger_spec route = LI_TRIGGER_SPEC_INIT;
    li_local_queue *queue = add_queue(engine, "orders");
    li_destination destination = lasting_destination();

    OK(li_destination_add(engine, "audit:log", LI_Z, &destination, NULL));
    config.on_failure = li_z("audit:log");
    OK(li_event_config_put(engine, "failing", LI_Z, NULL, 0, &config, NULL, NULL));
    OK(li_invoke_event(engine, "failing", LI_Z, "{}", LI_Z, NULL, NULL, NULL));
    OK(li_invoke_event(engine, "outer", LI_Z, "{}", LI_Z, NULL, NULL, NULL));
    OK(li_invoke_event(engine, "outer", LI_Z, "{}", LI_Z, NULL, NULL, NULL));
    OK(li_durable_start(engine, "durable", LI_Z, "{}", LI_Z, NULL, NULL, NULL));
    mapping.source_arn = li_z(QUEUE "orders");
    mapping.function = li_z("outer");
    OK(li_mapping_create(engine, &mapping, NULL, NULL));
    OK(li_local_queue_send(queue, "7", 1, NULL, 0, NULL));
    OK(li_local_queue_peek_each(queue, 1, on_message, NULL));
    li_local_queue_list(engine, on_queue, NULL);
    route.kind = li_z("apigw-http");
    route.function = li_z("plain");
    route.options = li_z("{\"apiId\":\"shop\",\"routeKey\":\"GET /\"}");
    OK(li_trigger_add(engine, &route, NULL, NULL));
    request.method = li_z("GET");
    request.target = li_z("/");
    OK(li_http_occur_begin(engine, "apigw-http", LI_Z, &request, on_answer, NULL, NULL));
    OK(li_clock_advance(test_clock, LI_HOUR_NS, NULL));
}

/* Returns 1 if the callback with this number has jumped. */
static int jumps(int callback, void (*scenario)(void))
{
    countdown = callback;
    if (setjmp(failed))
        return 1;
    scenario();
    countdown = 0;
    return 0;
}

static void everything(void)
{
    call_synchronously();
    send_events();
}

static void call_outer(void)
{
    li_invoke(engine, "outer", LI_Z, "{}", LI_Z, NULL, NULL, NULL);
}

static void free_engine(void)
{
    call_outer();
    countdown = 1;
    li_engine_free(engine);
}

/* The next test: its engine must not believe that it is inside a handler. */
static void check_a_later_engine(void)
{
    world w;

    world_new(&w);
    OK(li_config_set(w.engine, "limits.depth", 1, NULL));
    OK(li_invoke(w.engine, "scripted", LI_Z, "{}", LI_Z, NULL, NULL, NULL));
    send_event(&w, "scripted", "{}");
    advance_s(&w, 1);
    ck_assert_int_eq(w.script.runs, 2);
    world_free(&w);
}

static void discard(li_status expected)
{
    ck_assert_int_eq(li_engine_discard(engine), expected);
    if (li_clock_is_virtual(test_clock))
        OK(li_clock_advance(test_clock, LI_SECOND_NS, NULL));
    OK(li_clock_free(test_clock));
    check_a_later_engine();
}

START_TEST(test_any_callback_may_jump)
{
    static const char *const kinds[] = { "init",        "fini",   "step", "handler", "done",
                                         "destination", "logger", "peek", "each",    "trigger" };
    unsigned seen = 0, i;
    int n;

    for (n = 1; set_up_engine(1), jumps(n, everything); n++) {
        for (i = 0; i < sizeof kinds / sizeof *kinds; i++)
            seen |= strcmp(jumped_from, kinds[i]) == 0 ? 1u << i : 0;
        check_a_later_engine();
        discard(LI_OK);
        free_lost_blocks();
    }
    ck_assert_uint_eq(seen, (1u << sizeof kinds / sizeof *kinds) - 1);
    discard(LI_OK);
    ck_assert_int_eq(free_lost_blocks(), 0);
}
END_TEST

START_TEST(test_a_jump_out_of_a_nested_call_loses_no_memory)
{
    set_up_engine(_i);
    if (!_i)
        OK(li_engine_start(engine, 2, NULL));
    call_outer();
    ck_assert(jumps(3, call_outer)); /* after the log lines of both handlers */
    ck_assert_str_eq(jumped_from, "handler");
    ck_assert_int_eq(li_engine_free(engine), LI_E_BUSY);
    discard(LI_OK);
    ck_assert_int_eq(free_lost_blocks(), 0);
}
END_TEST

START_TEST(test_many_failed_tests_without_a_teardown_do_no_harm)
{
    li_engine *engines[40];
    li_clock *clocks[40];
    int i;

    for (i = 0; i < 40; i++) {
        set_up_engine(1);
        ck_assert(jumps(3, call_outer));
        check_a_later_engine();
        engines[i] = engine;
        clocks[i] = test_clock;
    }
    for (i = 0; i < 40; i++) {
        engine = engines[i];
        test_clock = clocks[i];
        discard(LI_OK);
    }
    free_lost_blocks();
}
END_TEST

/* The interrupted call can never unlock its mutex, so li_engine_discard does, on whichever thread it runs.
 * ThreadSanitizer calls this function to learn that this one unlock is intended. */
__attribute__((visibility("default"))) const char *__tsan_default_suppressions(void);
const char *__tsan_default_suppressions(void)
{
    return "mutex:lii_lock_reset\n";
}

static void *discard_elsewhere(void *status)
{
    *(li_status *)status = li_engine_discard(engine);
    return NULL;
}

/* A goroutine that has recovered from a panic may continue on another thread. */
START_TEST(test_another_thread_may_discard)
{
    li_status status = LI_E_STATE;
    pthread_t thread;

    set_up_engine(1);
    ck_assert(jumps(1, send_events) && pthread_create(&thread, NULL, discard_elsewhere, &status) == 0 &&
              pthread_join(thread, NULL) == 0);
    OK(status);
    OK(li_clock_free(test_clock));
    check_a_later_engine();
    free_lost_blocks();
}
END_TEST

START_TEST(test_an_engine_that_cannot_be_freed_safely_only_lets_go_of_its_clock)
{
    static block *volatile kept[2]; /* LeakSanitizer finds the engine here */

    set_up_engine(1);
    if (_i)
        li_journal_listen(engine, on_line, NULL);
    ck_assert(_i ? jumps(1, send_events) : jumps(0, free_engine));
    ck_assert_str_eq(jumped_from, _i ? "listener" : "fini");
    discard(LI_E_STATE);
    kept[_i] = blocks.next;
    kept[_i]->previous = blocks.previous->next = NULL;
    blocks = (block){ &blocks, &blocks };
}
END_TEST

static int32_t call_next_engine(li_invocation *invocation, void *environment, void *user)
{
    world *ring = user;

    (void)environment;
    if (li_invocation_get_engine(invocation) == ring[0].engine)
        return li_invoke(ring[1].engine, "next", LI_Z, "{}", LI_Z, NULL, NULL, NULL) == LI_OK ? LI_DONE : LI_FAILED;
    ck_assert_int_eq(li_engine_step(ring[0].engine, NULL), LI_E_MISUSE);
    ck_assert_int_eq(li_invoke(ring[0].engine, "scripted", LI_Z, "{}", LI_Z, NULL, NULL, NULL), LI_E_DEPTH);
    ring[1].script.runs++;
    return LI_DONE;
}

START_TEST(test_an_engine_finds_its_caller_through_another_engine)
{
    world ring[2];
    int i;

    for (i = 0; i < 2; i++) {
        world_new(&ring[i]);
        add_function(ring[i].engine, "next", call_next_engine, ring);
    }
    OK(li_config_set(ring[0].engine, "limits.depth", 1, NULL));
    for (i = 0; i < 2; i++) /* cold, and on the fast path */
        OK(li_invoke(ring[0].engine, "next", LI_Z, "{}", LI_Z, NULL, NULL, NULL));
    ck_assert_int_eq(ring[1].script.runs, 2);
    world_free(&ring[0]);
    world_free(&ring[1]);
}
END_TEST

Suite *suite_longjmp(void)
{
    Suite *suite = suite_create("longjmp");
    TCase *c = tcase_create("longjmp");

    tcase_set_timeout(c, 120);
    tcase_add_test(c, test_any_callback_may_jump);
    tcase_add_loop_test(c, test_a_jump_out_of_a_nested_call_loses_no_memory, 0, 2);
    tcase_add_test(c, test_many_failed_tests_without_a_teardown_do_no_harm);
    tcase_add_test(c, test_another_thread_may_discard);
    tcase_add_loop_test(c, test_an_engine_that_cannot_be_freed_safely_only_lets_go_of_its_clock, 0, 2);
    tcase_add_test(c, test_an_engine_finds_its_caller_through_another_engine);
    suite_add_tcase(suite, c);
    return suite;
}

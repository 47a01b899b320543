/* test_errors.c - what lambdainvoke-errors(7) says: for each kind of failure and of invocation, how often a function
 * runs in a day, and where the payload is in the end. */
#define TIMEOUT_MS 30000
#include "support/fixture.h"

#include <lambdainvoke/sources.h>

enum {
    FAILS,
    OVERRUNS,
    THROTTLED,
    CLOSED,
    GONE,
    TOO_LARGE,
    BY_CALL = 0,
    BY_EVENT,
    BY_QUEUE,
    BY_FIFO,
    BY_STREAM,
    BY_LOG
};
enum { LARGE = 8 << 20 };

static world w;
static li_local_queue *queue, *dead;
static li_local_queue *fifo, *dead_fifo;
static li_local_stream *stream, *records;
static int failure;
static char *large;

static int32_t fail_so(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    ++*(int *)user;
    if (failure == OVERRUNS)
        li_invocation_simulate(invocation, 2 * TIMEOUT_MS * (uint64_t)LI_MS_NS);
    li_invocation_fail(invocation, "Boom", "");
    return LI_FAILED;
}

static void set_up(void)
{
    li_local_queue_options options = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_local_queue_options ordered = fifo_options();
    li_local_stream_options shards = LI_LOCAL_STREAM_OPTIONS_INIT;

    large = malloc(LARGE);
    ck_assert_ptr_nonnull(large);
    world_new(&w);
    dead = add_queue(w.engine, "dead");
    options.name = li_z("in");
    options.max_receive_count = ordered.max_receive_count = 3;
    options.dead_letter_queue = li_z("dead");
    ck_assert_int_eq(li_local_queue_new(w.engine, &options, &queue, NULL), LI_OK);
    ordered.name = li_z("dead.fifo");
    ck_assert_int_eq(li_local_queue_new(w.engine, &ordered, &dead_fifo, NULL), LI_OK);
    ordered.name = li_z("in.fifo");
    ordered.dead_letter_queue = li_z("dead.fifo");
    ck_assert_int_eq(li_local_queue_new(w.engine, &ordered, &fifo, NULL), LI_OK);
    shards.name = li_z("in");
    ck_assert_int_eq(li_local_stream_new(w.engine, &shards, &stream, NULL), LI_OK);
    shards.name = li_z("log");
    ck_assert_int_eq(li_local_log_new(w.engine, &shards, &records, NULL), LI_OK);
}

static void tear_down(void)
{
    world_free(&w);
    free(large);
}

static void map(const char *arn, int is_stream)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_error err = LI_ERROR_INIT;

    spec.source_arn = li_z(arn);
    spec.function = li_z("f");
    if (is_stream) {
        spec.position = LI_POSITION_TRIM_HORIZON;
        spec.max_attempts = 4;
        spec.on_failure = li_z(QUEUE "dead");
    }
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
}

/* A payload of a call or an event may have 6 MiB and 1 MiB, a record of a stream 10 MiB, and a message 1 MiB, which
 * becomes six times as long in an event when all of it has to be escaped. */
static li_status send(int kind)
{
    li_invoke_result result = LI_INVOKE_RESULT_INIT;
    int is_large = failure == TOO_LARGE;
    size_t len = is_large ? LARGE : 1;
    li_status status;

    memset(large, kind >= BY_QUEUE ? '\1' : '1', LARGE);
    if (kind == BY_CALL) {
        status = li_invoke(w.engine, "f", LI_Z, large, len, NULL, &result, NULL);
        li_invoke_result_fini(&result);
    } else if (kind == BY_EVENT) {
        status = li_invoke_event(w.engine, "f", LI_Z, large, len, NULL, NULL, NULL);
    } else if (kind == BY_QUEUE) {
        status = li_local_queue_send(queue, large, is_large ? 1 << 20 : 1, NULL, 0, NULL);
    } else if (kind == BY_FIFO) {
        status = send_to_group(fifo, "g", 1, NULL, 0, large, is_large ? 1 << 20 : 1);
    } else if (kind == BY_STREAM) {
        status = li_local_stream_put(stream, "k", 1, large, len, NULL);
    } else {
        status = li_local_log_put(records, 0, "k", 1, large, len, NULL);
    }
    return status;
}

static const struct {
    int failure, kind, runs, n_dead;
    li_status sent;
} table[] = {
    { FAILS, BY_CALL, 1, 0, LI_OK },
    { OVERRUNS, BY_CALL, 1, 0, LI_OK },
    { THROTTLED, BY_CALL, 0, 0, LI_E_THROTTLED },
    { FAILS, BY_EVENT, 3, 1, LI_OK },
    { OVERRUNS, BY_EVENT, 3, 1, LI_OK },
    { THROTTLED, BY_EVENT, 0, 1, LI_OK },
    { FAILS, BY_QUEUE, 3, 1, LI_OK },
    { OVERRUNS, BY_QUEUE, 3, 1, LI_OK },
    { THROTTLED, BY_QUEUE, 0, 1, LI_OK },
    { FAILS, BY_FIFO, 3, 1, LI_OK },
    { OVERRUNS, BY_FIFO, 3, 1, LI_OK },
    { THROTTLED, BY_FIFO, 0, 1, LI_OK },
    { FAILS, BY_STREAM, 4, 1, LI_OK },
    { OVERRUNS, BY_STREAM, 4, 1, LI_OK },
    { THROTTLED, BY_STREAM, 0, 0, LI_OK },
    { FAILS, BY_LOG, 4, 1, LI_OK },
    { OVERRUNS, BY_LOG, 4, 1, LI_OK },
    { THROTTLED, BY_LOG, 0, 0, LI_OK },
    { CLOSED, BY_CALL, 0, 0, LI_E_THROTTLED },
    { GONE, BY_CALL, 0, 0, LI_E_NOT_FOUND },
    { TOO_LARGE, BY_CALL, 0, 0, LI_E_TOO_LARGE },
    { CLOSED, BY_EVENT, 0, 1, LI_OK },
    { GONE, BY_EVENT, 0, 1, LI_OK },
    { TOO_LARGE, BY_EVENT, 0, 0, LI_E_TOO_LARGE },
    { CLOSED, BY_QUEUE, 0, 1, LI_OK },
    { GONE, BY_QUEUE, 0, 0, LI_OK },
    { TOO_LARGE, BY_QUEUE, 0, 1, LI_OK },
    { CLOSED, BY_FIFO, 0, 1, LI_OK },
    { GONE, BY_FIFO, 0, 0, LI_OK },
    { TOO_LARGE, BY_FIFO, 0, 1, LI_OK },
    { CLOSED, BY_STREAM, 0, 0, LI_OK },
    { GONE, BY_STREAM, 0, 0, LI_OK },
    { TOO_LARGE, BY_STREAM, 0, 1, LI_OK },
    { CLOSED, BY_LOG, 0, 0, LI_OK },
    { GONE, BY_LOG, 0, 0, LI_OK },
    { TOO_LARGE, BY_LOG, 0, 1, LI_OK },
};

static const char *source_of(int kind)
{
    return kind == BY_QUEUE  ? QUEUE "in"
           : kind == BY_FIFO ? QUEUE "in.fifo"
                             : li_local_stream_get_arn(kind == BY_STREAM ? stream : records);
}

START_TEST(test_esm_170_inv_203_each_failure_ends_where_the_manual_says)
{
    static const char throttle[] = "{\"faults\":[{\"do\":\"throttle\",\"times\":0}]}";
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    int runs = 0, kind = table[_i].kind;

    failure = table[_i].failure;
    spec.name = li_z("f");
    spec.handler = fail_so;
    spec.user = &runs;
    spec.timeout_ms = TIMEOUT_MS;
    spec.dead_letter_target = li_z(QUEUE "dead");
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, NULL), LI_OK);
    if (kind >= BY_QUEUE)
        map(source_of(kind), kind >= BY_STREAM);
    if (failure == THROTTLED)
        ck_assert_int_eq(li_faults_apply(w.engine, throttle, LI_Z, NULL), LI_OK);
    if (failure == CLOSED)
        ck_assert_int_eq(li_function_set_concurrency(w.engine, "f", LI_Z, 0, NULL), LI_OK);
    if (failure == GONE && kind != BY_EVENT)
        ck_assert_int_eq(li_function_remove(w.engine, "f", LI_Z, NULL), LI_OK);
    ck_assert_int_eq(send(kind), table[_i].sent);
    if (failure == GONE && kind == BY_EVENT) /* it was accepted before */
        ck_assert_int_eq(li_function_remove(w.engine, "f", LI_Z, NULL), LI_OK);
    advance_s(&w, 23 * 3600);
    ck_assert_int_eq(runs, table[_i].runs);
    ck_assert_uint_eq(li_local_queue_count(dead) + li_local_queue_count(dead_fifo), (uint64_t)table[_i].n_dead);
}
END_TEST

Suite *suite_errors(void);
Suite *suite_errors(void)
{
    Suite *s = suite_create("errors");
    TCase *t = tcase_create("failures");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_loop_test(t, test_esm_170_inv_203_each_failure_ends_where_the_manual_says, 0,
                        sizeof table / sizeof table[0]);
    suite_add_tcase(s, t);
    return s;
}

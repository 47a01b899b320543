/* test_execution_calls.c - durable executions and others: mappings that begin them, functions that they invoke, and
 * SDKs that send much at once. */
#include <lambdainvoke/durable.h>

#include "support/api_help.h"
#include "support/place.h"

static world w;
static li_error err;
static int n_turns, n_plain;
static char arns[8][LI_DURABLE_ARN_SIZE];
static int n_arns;

static void add_durable(const char *name, li_handler handler, void *user)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z(name);
    spec.handler = handler;
    spec.user = user;
    spec.flags = LI_FUNCTION_DURABLE;
    spec.timeout_ms = 30000; /* no longer than a queue hides messages */
    ck_assert_msg(li_function_register(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
}

static void set_up(void)
{
    world_new(&w);
    li_error_init(&err, sizeof err);
    n_turns = n_plain = 0;
    ck_assert_int_eq(li_durable_add(w.engine, &err), LI_OK);
}

static void tear_down(void)
{
    world_free(&w);
}

static void keep_arn(void *user, const li_durable_info *info)
{
    (void)user;
    if (n_arns < 8)
        snprintf(arns[n_arns++], sizeof arns[0], "%.*s", (int)info->arn.len, info->arn.ptr);
}

static int count_executions(const char *function)
{
    n_arns = 0;
    ck_assert_int_eq(li_durable_each(w.engine, function, LI_Z, 1, keep_arn, NULL, &err), LI_OK);
    return n_arns;
}

static int32_t fail_first(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    if (++n_turns == 1) {
        li_invocation_fail(invocation, "Boom", "");
        return LI_FAILED;
    }
    return LI_DONE;
}

START_TEST(test_dur_8_each_delivery_of_a_mapping_is_an_execution_of_its_own)
{
    li_local_queue *queue = add_queue(w.engine, "in");
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    add_durable("f", fail_first, NULL);
    spec.source_arn = li_z("arn:aws:sqs:us-east-1:000000000000:in");
    spec.function = li_z("f:$LATEST");
    spec.batch_size = 1;
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_local_queue_send(queue, "1", 1, NULL, 0, NULL), LI_OK);
    advance_s(&w, 10);
    ck_assert_int_eq(count_executions("f"), 1);
    advance_s(&w, 100); /* the same message again */
    ck_assert_int_eq(count_executions("f"), 2);
    ck_assert_int_eq(n_turns, 2);
    ck_assert_str_ne(arns[0], arns[1]);
}
END_TEST

/* An answer that is longer than got has room for. */
static void keep_status(void *user, const li_api_response *response)
{
    (void)user;
    got.status = response->status;
    snprintf(got.body, sizeof got.body, "%.*s", (int)(response->body.len < 500 ? response->body.len : 500),
             response->body.ptr);
}

/* As AWS's SDKs send it: 250 updates, with as much in them as they put into one request. */
START_TEST(test_dur_54_a_checkpoint_takes_all_that_an_sdk_sends_at_once)
{
    enum { STEPS = 125, MOST = 750 * 1024, PAYLOAD = MOST / STEPS - 120 };
    char path[900], *at = path, *body = malloc(MOST + 1000), *out = body;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_invocation *turn = NULL;
    li_api_request request;
    const char *event, *c;
    size_t len;
    int i;

    spec.name = li_z("f");
    spec.binding = li_z("poll:");
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, &err), LI_OK);
    ck_assert_int_eq(li_api_new(w.engine, NULL, &api), LI_OK);
    ck_assert_int_eq(li_durable_start(w.engine, "f", LI_Z, "1", LI_Z, NULL, arns[0], &err), LI_OK);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(li_next(w.engine, "f", LI_Z, 0, &turn), LI_OK);
    ck_assert_ptr_nonnull(turn);
    event = strstr(li_invocation_get_payload(turn, &len), "\"CheckpointToken\"");
    out += sprintf(out, "{%.*s,\"Updates\":[", (int)strcspn(event, ","), event);
    for (i = 0; i < STEPS; i++) { /* which start and end in it */
        out += sprintf(
            out,
            "%s{\"Id\":\"%d\",\"Type\":\"STEP\",\"Action\":\"START\"},{\"Id\":\"%d\",\"Type\":\"STEP\",\"Action\":\"SUCCEED\",\"Payload\":\"",
            i ? "," : "", i, i);
        memset(out, '7', PAYLOAD);
        out += PAYLOAD;
        out += sprintf(out, "\"}");
    }
    out += sprintf(out, "]}");
    ck_assert_int_gt(out - body, MOST - 5000);
    at += sprintf(at, "/2025-12-01/durable-executions/");
    for (c = arns[0]; *c; c++)
        at += strchr("/:$", *c) ? sprintf(at, "%%%02X", (unsigned)*c) : sprintf(at, "%c", *c);
    sprintf(at, "/checkpoint");
    memset(&request, 0, sizeof request);
    request.size = sizeof request;
    request.method = li_z("POST");
    request.target = li_z(path);
    request.body = li_z(body);
    ck_assert_int_eq(li_api_handle(api, &request, keep_status, NULL), LI_OK);
    ck_assert_msg(got.status == 200, "%d %s", got.status, got.body);
    check_contains(got.body, "\"Status\":\"SUCCEEDED\"");
    li_respond(turn, "{\"Status\":\"SUCCEEDED\"}", LI_Z);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    free(body);
    ck_assert_int_eq(li_api_free(api), LI_OK);
}
END_TEST

/* ---- a crash between the checkpoint and the call */

static int32_t count_plain(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    n_plain++;
    li_invocation_respond(invocation, "1", 1);
    return LI_DONE;
}

static int32_t work(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    n_turns++;
    li_invocation_respond(invocation, "2", 1);
    return LI_DONE;
}

static int32_t call_both(li_invocation *invocation, void *environment, void *user)
{
    li_durable *d = li_durable_of(invocation);
    li_slice one, two;
    int32_t r;

    (void)environment;
    (void)user;
    if ((r = li_durable_invoke(d, "plain", "plain", li_z("0"), &one)) != LI_DONE ||
        (r = li_durable_invoke(d, "durable", "durable:$LATEST", li_z("0"), &two)) != LI_DONE)
        return r;
    li_invocation_respond(invocation, "3", 1);
    return LI_DONE;
}

static void open_life(li_clock *clock)
{
    li_engine_options o = LI_ENGINE_OPTIONS_INIT;

    o.clock = clock;
    ck_assert_int_eq(open_file(here.n, &o.queue, &o.store, &err), LI_OK);
    ck_assert_msg(li_engine_new(&w.engine, &o, &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_durable_add(w.engine, &err), LI_OK);
    add_durable("caller", call_both, NULL);
    add_durable("durable", work, NULL);
    add_function(w.engine, "plain", count_plain, NULL);
}

START_TEST(test_dur_84_functions_are_called_after_a_crash_a_durable_one_once)
{
    li_engine *other = w.engine;
    li_clock *clock = w.clock;
    int moment, n_moments = 0, n_before = 0;
    li_durable_options o = LI_DURABLE_OPTIONS_INIT;
    int n_plain_then[60];

    set_up_place();
    open_life(clock);
    ck_assert_int_eq(li_durable_start(w.engine, "caller", LI_Z, "0", LI_Z, &o, arns[7], &err), LI_OK);
    do { /* what is on disk before each step of the engine */
        n_plain_then[n_moments] = n_plain;
        freeze(0, 100 + n_moments++);
        ck_assert_int_eq(li_engine_step(w.engine, NULL), LI_OK);
        if (li_engine_next_deadline(w.engine) > li_clock_now_ns(clock))
            li_clock_advance(clock, LI_SECOND_NS / 20, NULL);
    } while (n_turns == 0 && n_moments < 60);
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    ck_assert_int_eq(n_turns, 1);
    for (moment = 0; moment < n_moments; moment++) {
        li_durable_metrics sums = LI_DURABLE_METRICS_INIT;

        here.n = 100 + moment;
        n_plain = n_turns = 0;
        open_life(clock);
        li_clock_advance(clock, 60 * LI_SECOND_NS, NULL);
        ck_assert_int_eq(count_executions("durable"), 1);
        ck_assert_int_eq(n_turns, 1);
        ck_assert_int_ge(n_plain + n_plain_then[moment], 1);
        n_before += n_plain_then[moment] == 0;
        ck_assert_int_eq(li_durable_metrics_get(w.engine, &sums), LI_OK);
        ck_assert_uint_eq(sums.running, 0);
        ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    }
    ck_assert_int_ge(n_before, 1);
    tear_down_place();
    w.engine = other;
}
END_TEST

Suite *suite_execution_calls(void);
Suite *suite_execution_calls(void)
{
    Suite *s = suite_create("execution_calls");
    TCase *c = tcase_create("calls");

    tcase_add_checked_fixture(c, set_up, tear_down);
    tcase_add_test(c, test_dur_8_each_delivery_of_a_mapping_is_an_execution_of_its_own);
    tcase_add_test(c, test_dur_54_a_checkpoint_takes_all_that_an_sdk_sends_at_once);
    tcase_add_test(c, test_dur_84_functions_are_called_after_a_crash_a_durable_one_once);
    suite_add_tcase(s, c);
    return s;
}

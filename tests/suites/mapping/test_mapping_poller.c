/* test_mapping_poller.c - what all mappings have in common because they share one poller: FIFO queues scale, back off
 * and count as standard queues do, sources without traits keep their simpler contract, and the stored mappings of
 * all releases load. */
#define TIMEOUT_MS 30000
#include <lambdainvoke/sources.h>

#include "support/stored.h"

enum { GROUPS = 20000 };

static world w;
static li_error err;
static uint64_t n_deleted; /* the sum of DeletedEventCount */

static struct {
    uint64_t takes_ms;
    int is_failing;
    int runs;
    int next[GROUPS]; /* the number of the message that each group must deliver next */
    uint64_t busy_until_ms[GROUPS];
} f;

/* Bodies are "GROUP.NUMBER". Order is checked if the message has a group. */
static int32_t work(li_invocation *invocation, void *environment, void *user)
{
    uint64_t now_ms = li_engine_now_ms(w.engine);
    const char *event = li_invocation_get_payload(invocation, NULL), *at;
    int is_fifo = strstr(event, "MessageGroupId") != NULL, pass, group, number;
    char *end;

    (void)environment, (void)user;
    f.runs++;
    li_invocation_simulate(invocation, f.takes_ms * LI_MS_NS);
    if (f.is_failing) {
        li_invocation_fail(invocation, "Boom", "");
        return LI_FAILED;
    }
    for (pass = 0; is_fifo && pass < 2; pass++)
        for (at = event; (at = strstr(at, "\"body\":\"")) != NULL; at++) {
            group = (int)strtol(at + 8, &end, 10);
            number = (int)strtol(end + 1, NULL, 10);
            if (pass == 1)
                f.busy_until_ms[group] = now_ms + f.takes_ms;
            else if (number != f.next[group]++ || now_ms < f.busy_until_ms[group])
                ck_abort_msg("message %d of group %d is out of order, or its group is in two batches", number, group);
        }
    return LI_DONE;
}

static void sample(void *self, const char *metric, const char *function, uint64_t value, uint64_t time_ms)
{
    (void)self, (void)function, (void)time_ms;
    n_deleted += strcmp(metric, "DeletedEventCount") == 0 ? value : 0;
}

static void set_up(void)
{
    static const li_metrics_sink_ops sink = { .size = sizeof sink, .version = 1, .name = "sum", .sample = sample };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    memset(&w, 0, sizeof w);
    memset(&f, 0, sizeof f);
    n_deleted = 0;
    li_error_init(&err, sizeof err);
    ck_assert_int_eq(li_clock_virtual_new(NULL, NULL, &w.clock), LI_OK);
    options.clock = w.clock;
    options.metrics.ops = &sink;
    ck_assert_int_eq(li_engine_new(&w.engine, &options, NULL), LI_OK);
    add_function(w.engine, "work", work, NULL);
}

static void tear_down(void)
{
    world_free(&w);
}

/* The queue "in" or "in.fifo", with `each` messages of `size` bytes or more for each group. */
static li_local_queue *fill(int is_fifo, int n_groups, int each, size_t size)
{
    li_local_queue_options options = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_local_queue *queue = NULL;
    char group[16], *body = calloc(1, size + 32);
    int i;

    options.name = li_z(is_fifo ? "in.fifo" : "in");
    options.is_fifo = (uint32_t)is_fifo;
    ck_assert_msg(li_local_queue_new(w.engine, &options, &queue, &err) == LI_OK, "%s", err.text);
    for (i = 0; i < n_groups * each; i++) {
        snprintf(group, sizeof group, "%d", i % n_groups);
        snprintf(body, size + 32, "%s.%-*d", group, (int)size, i / n_groups);
        if ((is_fifo ? send_to_group(queue, group, LI_Z, NULL, 0, body, LI_Z)
                     : li_local_queue_send(queue, body, LI_Z, NULL, 0, NULL)) != LI_OK)
            ck_abort_msg("message %d was refused", i);
    }
    free(body);
    return queue;
}

static li_mapping_spec spec_of(const char *arn, uint32_t batch_size)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    spec.source_arn = li_z(arn);
    spec.function = li_z("work");
    spec.batch_size = batch_size;
    return spec;
}

static const char *create(const li_mapping_spec *spec)
{
    li_mapping *mapping = NULL;

    ck_assert_msg(li_mapping_create(w.engine, spec, &mapping, &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    return li_mapping_get_uuid(mapping);
}

static const char *map(int is_fifo, uint32_t batch_size)
{
    li_mapping_spec spec = spec_of(is_fifo ? QUEUE "in.fifo" : QUEUE "in", batch_size);

    return create(&spec);
}

static uint64_t running(void)
{
    li_metrics m = LI_METRICS_INIT;

    ck_assert_int_eq(li_metrics_get(w.engine, "work", LI_Z, &m), LI_OK);
    return m.concurrent_executions;
}

static li_mapping_info info_of(const char *uuid)
{
    li_mapping_info info = { .size = sizeof info };

    ck_assert_int_eq(li_mapping_describe(w.engine, uuid, LI_Z, &info), LI_OK);
    return info;
}

/* ---- FIFO queues */

START_TEST(test_esm_75_esm_91_a_fifo_queue_with_20000_groups_scales_like_a_standard_queue)
{
    int runs[2], is_fifo;

    for (is_fifo = 0; is_fifo < 2; is_fifo++) {
        tear_down();
        set_up();
        f.takes_ms = 5000;
        fill(is_fifo, GROUPS, 2, 0);
        map(is_fifo, 2);
        advance_s(&w, 120);
        runs[is_fifo] = f.runs;
        ck_assert_uint_ge(running(), 550);
        f.takes_ms = 0;
        advance_s(&w, 10);
        ck_assert_uint_eq(n_deleted, 2 * GROUPS);
    }
    ck_assert_int_ge(runs[1], runs[0] * 9 / 10);
}
END_TEST

START_TEST(test_esm_75_a_queue_scales_to_1250_batches_and_no_further)
{
    ck_assert_int_eq(li_config_set(w.engine, "limits.account_concurrency", 2000, NULL), LI_OK);
    f.takes_ms = 20000;
    fill(_i, GROUPS, 1, 0);
    map(_i, 1);
    advance_s(&w, 330);
    ck_assert_uint_eq(running(), 1250);
    f.takes_ms = 0;
    advance_s(&w, 30);
}
END_TEST

START_TEST(test_esm_80_standard_and_fifo_queues_back_off_on_errors_and_recover)
{
    f.takes_ms = 1000;
    f.is_failing = 1;
    fill(_i, 1000, 1, 0);
    map(_i, 1);
    ck_assert_uint_eq(running(), 5);
    advance_s(&w, 10);
    ck_assert_uint_eq(running(), 1);
    f.is_failing = 0;
    advance_s(&w, 10);
    ck_assert_uint_ge(running(), 5);
    advance_s(&w, 60);
    ck_assert_uint_eq(n_deleted, 1000);
}
END_TEST

START_TEST(test_esm_77_esm_243_deleted_event_count_has_only_the_messages_that_were_deleted)
{
    li_mapping_spec spec = spec_of(_i ? QUEUE "in.fifo" : QUEUE "in", 1);
    li_local_queue *queue = fill(_i, 9, 1, 0);
    const char *uuid;

    f.takes_ms = 1000;
    spec.filters = li_z("[{\"body\":[{\"anything-but\":[\"0.0\"]}]}]");
    uuid = create(&spec);
    ck_assert_uint_eq(info_of(uuid).filtered, 1);
    ck_assert_uint_eq(n_deleted, 1);
    advance_s(&w, 1);
    ck_assert_uint_eq(n_deleted, 6);
    li_local_queue_purge(queue); /* while the last three batches run */
    advance_s(&w, 1);
    ck_assert_int_eq(f.runs, 8);
    ck_assert_uint_eq(n_deleted, 6);
    ck_assert_uint_eq(info_of(uuid).deleted, 6);
}
END_TEST

/* Messages of a standard queue that do not fit into the event run beside it. Those of a FIFO queue wait for it. */
START_TEST(test_esm_51_esm_91_messages_that_do_not_fit_run_concurrently_unless_they_have_groups)
{
    ck_assert_int_eq(li_config_set(w.engine, "limits.sync_request_bytes", 40000, NULL), LI_OK);
    f.takes_ms = 1000;
    fill(_i, 1, 9, 10000);
    map(_i, 10);
    ck_assert_uint_eq(running(), _i ? 1 : 3);
    advance_s(&w, 3);
    ck_assert_int_eq(f.runs, 3);
    ck_assert_uint_eq(n_deleted, 9);
}
END_TEST

/* ---- a source without traits */

static struct {
    int n_left, n_starts, n_done;
} old;

static li_status old_open(void *self, const li_source_host *host, li_error *e)
{
    (void)self, (void)host, (void)e;
    return LI_OK;
}

static li_status old_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    (void)self;
    ck_assert_uint_eq(max, 1);
    lanes[0].id = li_z("only");
    *n = 1;
    return LI_OK;
}

static li_status old_start(void *self, const li_source_lane *lane, const li_source_position *from)
{
    (void)self, (void)lane, (void)from;
    return old.n_starts++ < 0 ? LI_E_IO : LI_OK;
}

/* It gives one record at a time, sets only what it needs, and posts no events. */
static li_status old_fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    (void)self, (void)lane, (void)wait_ms;
    ck_assert(fetch->max > 0 && fetch->max <= 10 && fetch->items[0].tag == 0 && fetch->items[0].trace.len == 0);
    fetch->n = old.n_left > 0;
    old.n_left -= (int)fetch->n;
    fetch->items[0].tag = 1;
    fetch->items[0].lease_until_ms = UINT64_MAX;
    return LI_OK;
}

static size_t old_size(void *self, const li_item *item)
{
    (void)self, (void)item;
    return 2;
}

static li_status old_encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    (void)self, (void)items;
    ck_assert_uint_gt(n, 0);
    return out->write(out->self, "[]", 2);
}

static li_status old_settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n, int32_t how,
                            uint64_t delay_ms)
{
    (void)self, (void)lane, (void)items, (void)delay_ms;
    ck_assert(how == LI_SETTLE_DONE && n <= 10);
    old.n_done += (int)n;
    return old.n_done <= 20 ? LI_OK : LI_E_IO;
}

static void old_release(void *self, li_fetch *fetch)
{
    (void)self, (void)fetch;
}

static void old_stop(void *self, const li_source_lane *lane)
{
    (void)self, (void)lane;
    ck_abort_msg("stop was called");
}

static void old_close(void *self)
{
    (void)self;
}

static const li_source_ops old_ops = { .size = offsetof(li_source_ops, traits),
                                       .version = 1,
                                       .name = "old",
                                       .open = old_open,
                                       .lanes = old_lanes,
                                       .start = old_start,
                                       .fetch = old_fetch,
                                       .encoded_size = old_size,
                                       .encode = old_encode,
                                       .settle = old_settle,
                                       .release = old_release,
                                       .stop = old_stop,
                                       .close = old_close };

START_TEST(test_esm_350_a_source_without_traits_keeps_its_simpler_contract)
{
    li_mapping_spec spec = spec_of("arn:own:old", 100);
    const char *uuid;

    spec.source.ops = &old_ops;
    old.n_starts = -1;
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_E_IO);
    check_contains(err.text, "the source cannot be started");
    uuid = create(&spec);
    ck_assert_int_eq(li_mapping_set_enabled(w.engine, uuid, LI_Z, 0, &err), LI_OK);
    advance_s(&w, 1);
    ck_assert_int_eq(li_mapping_set_enabled(w.engine, uuid, LI_Z, 1, &err), LI_OK);
    advance_s(&w, 1);
    old.n_left = 25;
    advance_s(&w, 1);
    ck_assert_int_eq(old.n_starts, 1);
    ck_assert_int_eq(f.runs, 1);
    ck_assert_int_eq(old.n_done, 25);
    ck_assert_uint_eq(info_of(uuid).deleted, 20); /* the third deletion failed */
}
END_TEST

/* ---- engines */

static li_status find_old(void *user, li_engine *engine, const li_source_wanted *wanted, li_source *source, li_error *e)
{
    (void)user, (void)engine, (void)e;
    source->ops = strcmp(wanted->arn, "arn:own:old") == 0 ? &old_ops : NULL;
    return source->ops ? LI_OK : LI_E_NOT_FOUND;
}

static li_status find_nothing(void *user, li_engine *engine, const li_source_wanted *wanted, li_source *source,
                              li_error *e)
{
    (void)user, (void)engine, (void)wanted, (void)source, (void)e;
    return LI_E_NOT_FOUND;
}

START_TEST(test_a_call_on_one_engine_does_not_change_what_another_accepts)
{
    li_source_finder nothing = { .size = sizeof nothing, .find = find_nothing },
                     finder = { .size = sizeof finder, .find = find_old };
    li_local_stream_options stream = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_mapping_spec spec = spec_of("arn:own:old", 1);
    world other;
    int i;

    world_new(&other);
    for (i = 0; i < 2; i++) {
        stream.name = li_z(i ? "after" : "before");
        ck_assert_int_eq(li_source_finder_add(w.engine, &nothing, &err), LI_OK);
        ck_assert_int_eq(li_local_stream_new(w.engine, &stream, NULL, &err), LI_OK);
        ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_E_INVALID);
        ck_assert_int_eq(li_source_finder_add(other.engine, &finder, &err), LI_OK);
    }
    spec.function = li_z("echo");
    ck_assert_int_eq(li_mapping_create(other.engine, &spec, NULL, &err), LI_OK);
    world_free(&other);
}
END_TEST

/* ---- the store */

#define ROW(source, more) "{\"source\":\"" source "\",\"function\":\"work\"," more "\"window_ms\":0,\"batch_size\":2,\"max_concurrency\":0," \
                          "\"response_types\":0,\"enabled\":true,\"sequence\":1,\"created_ms\":5"
#define MORE(position) "\"more\":{\"position\":" #position ",\"position_ms\":0,\"max_attempts\":0,\"max_age_ms\":0,\"parallel\":1,\"is_halving\":0"
#define METRICS "\"properties\":{\"MetricsConfig\":{\"Metrics\":[]}}"
#define STREAM "arn:aws:kinesis:us-east-1:000000000000:stream/in"
#define UUID "00000000-0000-4000-8000-000000000001"

static void put_row(const char *table, const char *key, const char *value)
{
    li_store_change change = { .table = { table, strlen(table) },
                               .key = { key, strlen(key) },
                               .value = { value, strlen(value) } };

    ck_assert_int_eq(stored_now.store.ops->write(stored_now.store.self, &change, 1, NULL), LI_OK);
}

static void keep_text(void *user, const char *data, size_t len)
{
    snprintf(user, 1000, "%.*s", (int)len, data);
}

static int32_t count_row(void *user, li_slice key, li_slice value)
{
    (void)key, (void)value;
    ++*(int *)user;
    return 0;
}

static int n_checkpoints(void)
{
    li_slice table = { "checkpoint", 10 };
    int n = 0;

    ck_assert_int_eq(stored_now.store.ops->each(stored_now.store.self, table, count_row, &n), LI_OK);
    return n;
}

static li_local_stream *open_stored(void)
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_local_stream *stream = NULL;

    stored_open(&w, NULL);
    add_function(w.engine, "work", work, NULL);
    options.name = li_z("in");
    ck_assert_int_eq(li_local_stream_new(w.engine, &options, &stream, NULL), LI_OK);
    ck_assert_int_eq(li_local_stream_put(stream, "k", 1, "x", 1, NULL), LI_OK);
    return stream;
}

static li_status open_status;

static li_status open_as_told(void *self, const li_source_host *host, li_error *e)
{
    return open_status != LI_OK ? open_status : old_ops.open(self, host, e);
}

static li_status broker_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    *n = 1;
    return max > 0 ? old_lanes(self, lanes, max, n) : LI_OK;
}

static li_status fetch_nothing(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    (void)self, (void)lane, (void)wait_ms;
    fetch->n = 0;
    return LI_OK;
}

static li_status encode_nothing(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    (void)self, (void)items, (void)n;
    return out->write(out->self, "{}", 2);
}

static li_status find_broker(void *user, li_engine *engine, const li_source_wanted *wanted, li_source *source,
                             li_error *e)
{
    static const li_source_traits traits = { .size = sizeof traits,
                                             .features = LI_TRAIT_ORDERED,
                                             .window_from = LI_WINDOW_FROM_RECORD };
    static li_source_ops ops;

    (void)user, (void)engine, (void)wanted, (void)e;
    ops = old_ops;
    ops.size = sizeof ops;
    ops.open = open_as_told;
    ops.lanes = broker_lanes;
    ops.fetch = fetch_nothing;
    ops.encode = encode_nothing;
    ops.stop = NULL;
    ops.traits = &traits;
    *source = (li_source){ &ops, NULL };
    return LI_OK;
}

START_TEST(test_rel_110_a_stored_mapping_opens_its_source_again_after_an_outage)
{
    li_source_finder finder = { .size = sizeof finder, .find = find_broker };

    tear_down();
    stored_new();
    put_row("mapping", UUID, ROW("arn:own:broker", "\"kind\":\"own\"," MORE(0) "},") "}");
    open_stored();
    open_status = LI_E_IO;
    ck_assert_int_eq(li_source_finder_add(w.engine, &finder, &err), LI_OK);
    advance_s(&w, 3600);
    ck_assert_int_eq(li_engine_check_backends(w.engine, NULL), LI_E_IO);
    ck_assert_int_eq(old.n_starts, 0);
    open_status = LI_OK;
    advance_s(&w, 8);
    ck_assert_int_eq(old.n_starts, 1);
    ck_assert_int_eq(li_engine_check_backends(w.engine, NULL), LI_OK);
    world_free(&w);
    stored_end();
    set_up();
}
END_TEST

/* This needs a real clock, because a virtual one receives the messages before a caller asks. */
START_TEST(test_a_broker_in_poll_mode_that_no_caller_has_read_does_not_hold_up_a_shutdown)
{
    li_source_finder finder = { .size = sizeof finder, .find = find_broker };
    li_function_spec function = LI_FUNCTION_SPEC_INIT;
    li_mapping_spec spec = spec_of("arn:own:broker", 1);
    li_engine *engine;

    open_status = LI_OK;
    function.name = spec.function;
    function.binding = li_z("poll:");
    ck_assert_int_eq(li_engine_new(&engine, NULL, &err), LI_OK);
    ck_assert_int_eq(li_function_register(engine, &function, NULL, &err), LI_OK);
    ck_assert_int_eq(li_source_finder_add(engine, &finder, &err), LI_OK);
    ck_assert_int_eq(li_mapping_create(engine, &spec, NULL, &err), LI_OK);
    ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
    li_engine_drain(engine);
    ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
    ck_assert_int_eq(li_engine_stop(engine, 0, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
}
END_TEST

/* The first row is of release 0.1, which had no changed_ms. The others are of 0.2. */
static const char *const rows[] = { ROW(QUEUE "in", ""), ROW(QUEUE "in", METRICS ","),
                                    ROW(QUEUE "in.fifo", "\"kind\":\"sqs\"," MORE(0) "," METRICS "},"),
                                    ROW(STREAM,
                                        "\"kind\":\"kinesis\"," MORE(2) ",\"on_failure\":\"" QUEUE "dead\"},") };

START_TEST(test_rel_20_the_rows_of_all_releases_load_and_are_written_as_they_were)
{
    char text[1000];

    tear_down();
    stored_new();
    snprintf(text, sizeof text, "%s%s}", rows[_i], _i > 0 ? ",\"changed_ms\":5" : "");
    put_row("mapping", UUID, text);
    open_stored();
    fill(_i == 2, 1, 1, 0);
    advance_s(&w, 1);
    ck_assert_int_eq(f.runs, 1);
    ck_assert_int_eq(li_mapping_settings(w.engine, UUID, LI_Z, keep_text, text), LI_OK);
    check_contains(text, rows[_i]);
    world_free(&w);
    stored_end();
    set_up();
}
END_TEST

/* The first removal indexes the checkpoints. Later ones must also find those that were written after it. */
START_TEST(test_esm_25_a_removed_mapping_leaves_no_checkpoint_and_takes_none_of_another)
{
    li_mapping_spec spec = spec_of(STREAM, 1);
    char uuid[40];
    int i;

    tear_down();
    stored_new();
    put_row("checkpoint", UUID "/other", "{\"position\":\"\"}");
    open_stored();
    spec.position = LI_POSITION_TRIM_HORIZON;
    for (i = 0; i < 2; i++) {
        snprintf(uuid, sizeof uuid, "%s", create(&spec));
        ck_assert_int_eq(li_mapping_annotate(w.engine, uuid, LI_Z, li_z("{}"), &err), LI_OK);
        ck_assert_int_eq(n_checkpoints(), 4);
        ck_assert_int_eq(li_mapping_remove(w.engine, uuid, LI_Z, &err), LI_OK);
        ck_assert_int_eq(n_checkpoints(), 1);
    }
    world_free(&w);
    stored_end();
    set_up();
}
END_TEST

/* ---- concurrent changes. An update opens its source without a lock, so another thread's change can take effect
 * meanwhile. */

static li_status open_and_remove(void *uuid, const li_source_host *host, li_error *e)
{
    (void)host;
    return li_mapping_remove(w.engine, uuid, LI_Z, e);
}

static li_status open_and_disable(void *uuid, const li_source_host *host, li_error *e)
{
    (void)host;
    return li_mapping_set_enabled(w.engine, uuid, LI_Z, 0, e);
}

START_TEST(test_an_update_does_not_undo_a_concurrent_removal_or_disabling)
{
    li_mapping_spec spec = spec_of("arn:own:queue", 1);
    li_mapping_info info = { .size = sizeof info };
    li_source_ops ops = old_ops;
    char uuid[40];

    memset(&old, 0, sizeof old);
    spec.source.ops = &old_ops;
    snprintf(uuid, sizeof uuid, "%s", create(&spec));
    ops.open = _i ? open_and_disable : open_and_remove;
    spec.source = (li_source){ .ops = &ops, .self = uuid };
    spec.replaces = li_z(uuid);
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), _i ? LI_OK : LI_E_NOT_FOUND);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    if (_i)
        ck_assert_str_eq(info_of(uuid).state, "Disabled");
    else
        ck_assert_int_eq(li_mapping_describe(w.engine, uuid, LI_Z, &info), LI_E_NOT_FOUND);
    tear_down(); /* while ops is alive */
    set_up();
}
END_TEST

Suite *suite_mapping_poller(void);
Suite *suite_mapping_poller(void)
{
    Suite *suite = suite_create("mapping_poller");
    TCase *t = tcase_create("poller");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_set_timeout(t, 60);
    tcase_add_test(t, test_esm_75_esm_91_a_fifo_queue_with_20000_groups_scales_like_a_standard_queue);
    tcase_add_loop_test(t, test_esm_75_a_queue_scales_to_1250_batches_and_no_further, 0, 2);
    tcase_add_loop_test(t, test_esm_80_standard_and_fifo_queues_back_off_on_errors_and_recover, 0, 2);
    tcase_add_loop_test(t, test_esm_77_esm_243_deleted_event_count_has_only_the_messages_that_were_deleted, 0, 2);
    tcase_add_loop_test(t, test_esm_51_esm_91_messages_that_do_not_fit_run_concurrently_unless_they_have_groups, 0, 2);
    tcase_add_test(t, test_esm_350_a_source_without_traits_keeps_its_simpler_contract);
    tcase_add_test(t, test_a_call_on_one_engine_does_not_change_what_another_accepts);
    tcase_add_test(t, test_rel_110_a_stored_mapping_opens_its_source_again_after_an_outage);
    tcase_add_test(t, test_a_broker_in_poll_mode_that_no_caller_has_read_does_not_hold_up_a_shutdown);
    tcase_add_loop_test(t, test_rel_20_the_rows_of_all_releases_load_and_are_written_as_they_were, 0,
                        (int)(sizeof rows / sizeof rows[0]));
    tcase_add_test(t, test_esm_25_a_removed_mapping_leaves_no_checkpoint_and_takes_none_of_another);
    tcase_add_loop_test(t, test_an_update_does_not_undo_a_concurrent_removal_or_disabling, 0, 2);
    suite_add_tcase(suite, t);
    return suite;
}

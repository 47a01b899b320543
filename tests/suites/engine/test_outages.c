/* test_outages.c - any method of a backend may fail (REL-110). A table fails each method once and for three days, which
 * is longer than a lease, and checks the outcome, the single warning and the health check. */
#include <poll.h>

#define TIMEOUT_MS 30000
#include "engine/base/state.h"
#include "support/failing.h"
#include "support/wait.h"

#define OK(call) ck_assert_int_eq((call), LI_OK)
#define TARGET "test://records"

enum { HOUR_S = 3600, DAY_S = 24 * HOUR_S };

static world w;
static li_id job;
static atomic_int n_runs;
static int n_failing_runs; /* so many runs fail first */
static atomic_int n_warnings;
static atomic_int n_recoveries; /* that were logged as warnings; n_warnings leaves them out */
static char warning[1024];      /* the last one */

/* These are logged whether or not a backend fails. */
static int is_about_handler(const char *line)
{
    static const char *const parts[] = { "kept with the failed events", ": dropped, ", ": delivered, ",
                                         "a batch of mapping", "because their attempts are used up" };

    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
        if (strstr(line, parts[i]))
            return 1;
    return 0;
}

static void log_line(void *self, int32_t level, const char *text, size_t len)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    char line[sizeof warning];

    (void)self;
    snprintf(line, sizeof line, "%.*s", (int)len, text);
    if (level > LI_LOG_WARN || is_about_handler(line))
        return;
    if (strstr(line, ": recovered")) {
        n_recoveries++;
        return;
    }
    pthread_mutex_lock(&lock);
    memcpy(warning, line, sizeof line);
    pthread_mutex_unlock(&lock);
    n_warnings++;
}

static int32_t handle(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    if (n_runs++ >= n_failing_runs)
        return LI_DONE;
    li_invocation_fail(invocation, "Boom", "as the test asked");
    return LI_FAILED;
}

static li_engine_options failing_options(li_clock *clock)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    options.clock = clock;
    options.queue = failing_queue_new();
    options.store = failing_store_new();
    options.retry.ops = &failing_policy;
    return options;
}

static void open_engine(const li_engine_options *options)
{
    static const li_logger_ops logger_ops = { sizeof logger_ops, 1, LI_LOGGER_NO_HANDLERS, "test", log_line };
    static const li_logger logger = { &logger_ops, NULL };
    const li_destination destination = { &failing_destination, NULL };

    OK(li_jobs_open(&w.engine, NULL, NULL, &logger, options, NULL));
    OK(li_destination_add(w.engine, TARGET, LI_Z, &destination, NULL));
    add_function(w.engine, "f", handle, NULL);
}

static void reset(void)
{
    recover();
    outage.n_failures = 0;
    n_runs = 0;
    n_failing_runs = 0;
    n_warnings = 0;
    n_recoveries = 0;
    n_records = 0;
    memset(&hang, 0, sizeof hang);
    memset(&source, 0, sizeof source);
    memset(&w, 0, sizeof w);
}

static void set_up(void)
{
    li_engine_options options;

    reset();
    OK(li_clock_virtual_new(NULL, NULL, &w.clock));
    options = failing_options(w.clock);
    open_engine(&options);
}

static void free_world(void)
{
    OK(li_engine_free(w.engine));
    OK(li_clock_free(w.clock));
    memset(&w, 0, sizeof w);
}

static void tear_down(void)
{
    if (w.engine)
        world_free(&w);
}

static li_queue_stats real_stats(void)
{
    li_queue_stats stats = { .size = sizeof stats };

    real_queue.stats(queue_self, UINT32_MAX, &stats);
    return stats;
}

static void keep_status(void *kept, li_status status)
{
    *(li_status *)kept = status;
}

static li_event_counts counts(void)
{
    li_event_counts c = LI_EVENT_COUNTS_INIT;

    OK(li_event_count(w.engine, &c));
    return c;
}

static void check_state(int32_t state)
{
    li_outcome outcome = LI_OUTCOME_INIT;

    OK(li_event_outcome(w.engine, &job, &outcome));
    ck_assert_int_eq(outcome.state, state);
    li_outcome_fini(&outcome);
}

static int32_t count_failed(void *n, const li_failed_event *event)
{
    check_contains(event->error_message, "as the test asked");
    ++*(int *)n;
    return 0;
}

/* ---- requests, whose errors go to their caller. Each is repeated until it succeeds. */

static li_status send_job(void)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    options.unique_key = li_z("key");
    return li_invoke_event(w.engine, "f", LI_Z, "{}", LI_Z, &options, &job, NULL);
}

static li_status send_plain_job(void)
{
    return li_invoke_event(w.engine, "f", LI_Z, "{}", LI_Z, NULL, &job, NULL);
}

static li_status cancel_job(void)
{
    return li_event_cancel(w.engine, &job, NULL);
}

static li_status redrive_job(void)
{
    return li_event_redrive(w.engine, &job, &job, NULL);
}

static li_status list_failed(void)
{
    int n = 0;

    return li_event_each_failed(w.engine, NULL, 0, count_failed, &n, NULL);
}

static li_status pause_function(void)
{
    return li_function_pause(w.engine, "f", LI_Z, NULL);
}

static li_status refresh(void)
{
    return li_settings_refresh(w.engine, NULL);
}

static li_status lock_settings(void)
{
    li_status status = li_settings_lock(w.engine, NULL);

    if (status == LI_OK)
        li_settings_unlock(w.engine);
    return status;
}

static li_status map(const li_source_ops *ops, li_mapping_spec *spec)
{
    spec->source_arn = li_z("test://source");
    spec->function = li_z("f");
    spec->source.ops = ops;
    return li_mapping_create(w.engine, spec, NULL, NULL);
}

static li_status map_queue(void)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    return map(&failing_source, &spec);
}

/* A broker's queue has traits and no visibility timeout, so a failed settle is repeated. */
static li_status map_broker_with(li_status (*change)(void *self, const li_source_change *change))
{
    static const li_source_traits traits = { .size = sizeof traits,
                                             .features = LI_TRAIT_ORDERED,
                                             .window_from = LI_WINDOW_FROM_RECORD };
    static li_source_ops ops;
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    ops = failing_source;
    ops.traits = &traits;
    ops.change = change;
    return map(&ops, &spec);
}

static li_status map_broker(void)
{
    return map_broker_with(NULL);
}

static li_status map_broker_with_change(void)
{
    return map_broker_with(source_change);
}

static li_status view(void *self, const li_item *item, const li_writer *metadata, li_slice data[2])
{
    (void)self;
    MAY_FAIL("source.view");
    data[0] = (li_slice){ item->data, item->data_len };
    return metadata->write(metadata->self, "{\"a\":1}", 7);
}

static li_status map_filtered_queue(void)
{
    static const li_source_data data = { sizeof data, { "body", NULL }, LI_FILTER_STRICT, 0 };
    static li_source_ops ops;
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    ops = failing_source;
    ops.data = &data;
    ops.view = view;
    spec.filters = li_z("[{\"a\":[1]}]");
    return map(&ops, &spec);
}

/* A batch that fails is discarded, and its failure record goes to the destination. */
static li_status map_stream_with(uint32_t caps, li_status (*change)(void *self, const li_source_change *change))
{
    static const li_source_traits traits = { .size = sizeof traits,
                                             .batch_info = "TestBatchInfo",
                                             .features = LI_TRAIT_KEEPS | LI_TRAIT_LIMITS,
                                             .positions = 1 << LI_POSITION_TRIM_HORIZON,
                                             .window_from = LI_WINDOW_FROM_RECORD };
    static li_source_ops ops;
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    ops = failing_source;
    ops.caps = caps;
    ops.change = change;
    ops.traits = &traits;
    spec.position = LI_POSITION_TRIM_HORIZON;
    spec.max_attempts = 1;
    spec.on_failure = li_z(TARGET);
    return map(&ops, &spec);
}

static li_status map_stream(void)
{
    return map_stream_with(LI_SOURCE_OWN_POSITION, NULL);
}

static li_status run_due_work(void)
{
    return li_engine_run_until_idle(w.engine, NULL);
}

/* ---- what is done before the outage */

static void map_stream_with_checkpoints(void)
{
    OK(map_stream_with(0, NULL));
}

static void fail_first_run(void)
{
    n_failing_runs = 1;
}

static void fail_for_good(void)
{
    n_failing_runs = 1;
    configure(&w, "f", 0, -1, NULL, NULL);
}

static void fail_for_good_with_record(void)
{
    n_failing_runs = 1;
    configure(&w, "f", 0, -1, NULL, TARGET);
}

static void want_record(void)
{
    configure(&w, "f", -1, -1, TARGET, NULL);
}

/* The record goes to a local queue, which stores its messages with submit. */
static void want_local_record(void)
{
    add_queue(w.engine, "records");
    configure(&w, "f", -1, -1, QUEUE "records", NULL);
}

/* The next job finds a warm environment. */
static void warm_up(void)
{
    OK(send_plain_job());
    advance_s(&w, 0);
    n_runs = 0;
}

static void queue_paused_job(void)
{
    OK(pause_function());
    OK(send_job());
}

static void store_failed_job(void)
{
    OK(li_config_set(w.engine, "outcomes.payload_bytes", 0, NULL));
    fail_for_good();
    OK(send_job());
    advance_s(&w, 0);
}

/* ---- the table */

typedef struct row {
    const char *method;
    const char *logged;
    void (*prepare)(void);
    li_status (*request)(void);
    int32_t state; /* of the job in the end; 0: there is none */
    int n_runs;
    int n_records;
    int is_source_done;
} row;

static const row rows[] = {
    { "queue.lane", "queue: lane failed", NULL, send_job, LI_EVENT_SUCCEEDED, 1, 0, 0 },
    { "queue.put", "queue: put failed", NULL, send_job, LI_EVENT_SUCCEEDED, 1, 0, 0 },
    { "queue.put.done", "queue: put failed", NULL, send_job, LI_EVENT_SUCCEEDED, 1, 0, 0 },
    { "queue.take", "queue: take failed", NULL, send_job, LI_EVENT_SUCCEEDED, 1, 0, 0 },
    { "queue.take_id", "queue: take_id failed", queue_paused_job, cancel_job, LI_EVENT_DROPPED, 0, 0, 0 },
    { "queue.ack", "queue: ack failed", NULL, send_job, LI_EVENT_SUCCEEDED, 1, 0, 0 },
    { "queue.ack", "queue: ack failed", warm_up, send_plain_job, LI_EVENT_SUCCEEDED, 1, 0, 0 },
    { "queue.ack", "queue: ack failed", want_record, send_job, LI_EVENT_SUCCEEDED, 1, 1, 0 },
    { "queue.ack", "queue: ack failed", fail_for_good, send_job, LI_EVENT_DROPPED, 1, 0, 0 },
    { "queue.delay", "queue: delay failed", fail_first_run, send_job, LI_EVENT_SUCCEEDED, 2, 0, 0 },
    { "store.get", "store: get failed", store_failed_job, redrive_job, LI_EVENT_SUCCEEDED, 2, 0, 0 },
    { "store.each", "store: each failed", store_failed_job, list_failed, LI_EVENT_DROPPED, 1, 0, 0 },
    { "store.write", "store: write failed", NULL, pause_function, 0, 0, 0, 0 },
    { "store.write", "store: write failed", fail_for_good, send_job, LI_EVENT_DROPPED, 1, 0, 0 },
    { "store.write", "store: write failed", fail_for_good_with_record, send_job, LI_EVENT_DELIVERED, 1, 1, 0 },
    { "store.write", "store: write failed", map_stream_with_checkpoints, run_due_work, 0, 1, 0, 0 },
    { "store.get", "store: get failed", map_stream_with_checkpoints, run_due_work, 0, 1, 0, 0 },
    { "store.changes", "store: changes failed", NULL, refresh, 0, 0, 0, 0 },
    { "store.lock", "store: lock failed", NULL, lock_settings, 0, 0, 0, 0 },
    { "destination.put", "cannot send a record", want_record, send_job, LI_EVENT_SUCCEEDED, 1, 1, 0 },
    { "destination.put.done", "cannot send a record", want_record, send_job, LI_EVENT_SUCCEEDED, 1, 1, 0 },
    { "destination.put", "cannot send a record", fail_first_run, map_stream, 0, 1, 1, 1 },
    { "source.lanes", "source test://source: lanes failed", NULL, map_stream, 0, 1, 0, 1 },
    { "source.start", "source test://source: start failed", NULL, map_stream, 0, 1, 0, 1 },
    { "source.fetch", "source test://source: fetch failed", NULL, map_stream, 0, 1, 0, 1 },
    { "source.encode", "source test://source: encode failed", NULL, map_stream, 0, 1, 0, 1 },
    { "source.commit", "source test://source: commit failed", NULL, map_stream, 0, 1, 0, 1 },
    { "source.describe", "source test://source: describe failed", fail_first_run, map_stream, 0, 1, 1, 1 },
    { "source.view", "source test://source: view failed", NULL, map_filtered_queue, 0, 1, 0, 1 },
    { "source.settle", "source test://source: settle failed", NULL, map_broker, 0, 1, 0, 1 },
    { "source.settle", "source test://source: settle failed", fail_first_run, map_broker, 0, 2, 0, 1 },
    { "source.change", "source test://source: settle failed", NULL, map_broker_with_change, 0, 1, 0, 1 },
};

/* With these methods the work goes on during the outage, and the engine has no call to repeat. */
static const row bypassed_rows[] = {
    { "queue.resolve", "queue: resolve failed", want_record, send_job, LI_EVENT_SUCCEEDED, 1, 1, 0 },
    { "queue.resolve.done", "queue: resolve failed", want_record, send_job, LI_EVENT_SUCCEEDED, 1, 1, 0 },
    { "queue.extend", "queue: extend failed", want_record, send_job, LI_EVENT_SUCCEEDED, 1, 1, 0 },
    { "policy.next", "retry policy: next failed", fail_first_run, send_job, LI_EVENT_SUCCEEDED, 2, 0, 0 },
};

enum { N_SETTLE_ROWS = 3 }; /* the last of rows, whose calls are not repeated for days */
enum { N_ROWS = sizeof rows / sizeof rows[0], N_BYPASSED = sizeof bypassed_rows / sizeof bypassed_rows[0] };

static void check_unhealthy(const row *r)
{
    li_error err = LI_ERROR_INIT;
    int refuses_events = strncmp(r->method, "queue.put", 9) == 0;

    ck_assert_msg(li_engine_check_backends(w.engine, &err) == LI_E_IO, "%s: the engine is healthy", r->method);
    ck_assert_int_eq(li_engine_check(w.engine, NULL), refuses_events ? LI_E_IO : LI_OK);
    check_contains(err.text, "failed: input/output error");
    check_conservation(w.engine);
}

static void check_result(const row *r)
{
    li_id first = job;

    ck_assert_msg(n_warnings == 1, "%s: %d warnings, the last: %s", r->method, n_warnings, warning);
    check_contains(warning, r->logged);
    OK(li_engine_check(w.engine, NULL));
    OK(li_engine_check_backends(w.engine, NULL));
    ck_assert_int_eq(n_runs, r->n_runs);
    ck_assert_int_eq(n_records, r->n_records);
    ck_assert_int_eq(source.is_done, r->is_source_done);
    ck_assert_uint_eq(counts().leased + counts().pending, 0);
    if (r->state == 0)
        return;
    check_state(r->state);
    OK(send_job());
    ck_assert_msg(memcmp(&first, &job, sizeof job) != 0, "%s: the key is still taken", r->method);
}

static li_status begin(const row *r, int times)
{
    li_status status;

    if (r->prepare)
        r->prepare();
    fail_calls(r->method, times, LI_E_IO);
    status = r->request();
    advance_s(&w, 0);
    check_unhealthy(r);
    return status;
}

START_TEST(test_rel_110_each_method_fails_once)
{
    const row *r = &rows[_i];

    if (begin(r, 1) != LI_OK)
        OK(r->request());
    advance_s(&w, 20);
    ck_assert_int_eq(count_failures(), 1);
    check_result(r);
}
END_TEST

START_TEST(test_rel_110_each_method_fails_for_days)
{
    const row *r = &rows[_i];
    li_status status = begin(r, ALWAYS);

    for (int hour = 0; hour < 3 * 24; hour++) {
        advance_s(&w, HOUR_S);
        if (status != LI_OK)
            ck_assert_int_eq(r->request(), LI_E_IO);
        check_unhealthy(r);
    }
    ck_assert_int_gt(count_failures(), 10);
    ck_assert_int_le(count_failures(), 3 * DAY_S);
    recover();
    if (status != LI_OK)
        OK(r->request());
    advance_s(&w, strstr(r->method, "destination") ? DAY_S : 60);
    check_result(r);
}
END_TEST

START_TEST(test_rel_110_work_goes_on_without_some_methods)
{
    const row *r = &bypassed_rows[_i];

    OK(begin(r, ALWAYS));
    advance_s(&w, 60);
    check_result(r);
    n_failing_runs = n_runs + n_failing_runs;
    advance_s(&w, 0);
    check_unhealthy(r);
    ck_assert_int_eq(n_warnings, 1);
}
END_TEST

START_TEST(test_rel_110_a_local_queue_reports_the_outage_of_its_store)
{
    li_local_queue *queue;

    want_local_record();
    fail_calls(_i ? "store.submit.done" : "store.submit", 3, LI_E_IO);
    OK(send_job());
    advance_s(&w, 0);
    ck_assert_int_eq(li_engine_check_backends(w.engine, NULL), LI_E_IO);
    advance_s(&w, 60);
    OK(li_engine_check_backends(w.engine, NULL));
    ck_assert_int_eq(n_warnings, 2); /* of the store, and of the destination */
    OK(li_local_queue_find(w.engine, "records", LI_Z, &queue));
    check_contains(message(queue, 0), "\"condition\":\"Success\"");
}
END_TEST

/* ---- leases */

static int32_t begin_outage(li_invocation *invocation, void *environment, void *user)
{
    if (n_runs == 0)
        fail_calls("queue.", ALWAYS, LI_E_IO);
    return handle(invocation, environment, user);
}

/* The lease can be neither ended nor extended, and runs out. After the recovery, another job makes the lane look first. */
START_TEST(test_rel_110_a_finished_job_does_not_run_again_when_its_lease_has_run_out)
{
    add_function(w.engine, "g", begin_outage, NULL);
    job = send_event(&w, "g", "{}");
    advance_s(&w, 3 * DAY_S);
    check_state(LI_EVENT_RUNNING);
    recover();
    ck_assert_uint_ne(real_queue.next_due(queue_self, 0), UINT64_MAX);
    send_event(&w, "g", "{}");
    advance_s(&w, 20);
    check_state(LI_EVENT_SUCCEEDED);
    ck_assert_int_eq(n_runs, 2);
    ck_assert_uint_eq(counts().succeeded, 2);
    ck_assert_int_eq(n_warnings, 1);
    OK(li_engine_check_backends(w.engine, NULL));
}
END_TEST

START_TEST(test_rel_110_a_call_with_an_unknown_result_takes_effect_once)
{
    n_failing_runs = _i;
    fail_calls(_i ? "queue.delay" : "queue.ack", 3, LI_E_UNKNOWN);
    OK(send_job());
    advance_s(&w, 60);
    check_state(LI_EVENT_SUCCEEDED);
    ck_assert_int_eq(n_runs, 1 + _i);
    ck_assert_uint_eq(counts().succeeded, 1);
    ck_assert_int_eq(n_warnings, 1);
    OK(li_engine_check_backends(w.engine, NULL));
}
END_TEST

START_TEST(test_rel_110_other_jobs_run_until_too_many_leases_are_unsettled)
{
    enum { N_JOBS = 2000, LIMIT = 1000, BATCH = 32 };

    fail_calls("queue.ack", ALWAYS, LI_E_IO);
    for (int i = 0; i < N_JOBS; i++)
        OK(send_plain_job());
    advance_s(&w, HOUR_S);
    ck_assert_int_ge(n_runs, LIMIT);
    ck_assert_int_le(n_runs, LIMIT + BATCH);
    ck_assert_int_lt(count_failures(), 2 * LIMIT);
    recover();
    advance_s(&w, 20);
    ck_assert_int_eq(n_runs, N_JOBS);
    ck_assert_uint_eq(counts().succeeded, N_JOBS);
    ck_assert_int_eq(n_warnings, 1);
}
END_TEST

START_TEST(test_rel_110_a_stored_record_is_sent_once_although_the_queue_fails)
{
    want_record();
    fail_calls("destination.put", 1, LI_E_IO);
    OK(send_job());
    advance_s(&w, 0);
    fail_calls("queue.ack", ALWAYS, LI_E_IO);
    advance_s(&w, HOUR_S);
    recover();
    advance_s(&w, 20);
    ck_assert_int_eq(n_records, 1);
    ck_assert_uint_eq(real_stats().leased + real_stats().pending, 0);
}
END_TEST

START_TEST(test_rel_110_cancel_and_purge_say_that_the_removal_is_pending)
{
    queue_paused_job();
    fail_calls("queue.ack", ALWAYS, LI_E_IO);
    if (_i == 0)
        ck_assert_int_eq(cancel_job(), LI_E_UNKNOWN);
    else
        ck_assert_int_eq(li_function_purge(w.engine, "f", LI_Z, NULL, 0, NULL, NULL), LI_E_UNKNOWN);
    OK(li_function_resume(w.engine, "f", LI_Z, NULL));
    advance_s(&w, HOUR_S);
    recover();
    advance_s(&w, 20);
    check_state(LI_EVENT_DROPPED);
    ck_assert_int_eq(n_runs, 0);
}
END_TEST

START_TEST(test_rel_110_a_lane_that_another_engine_has_filled_is_opened_later)
{
    li_queue_event event = { .header = { .payload_len = 2 }, .payload = "{}" };
    li_status stored = LI_E_STATE;

    event.header.accepted_ms = li_engine_now_ms(w.engine);
    OK(real_queue.lane(queue_self, "f", 1, &event.header.lane, NULL));
    OK(real_queue.put(queue_self, &event, 1, keep_status, &stored, NULL));
    OK(stored);
    fail_calls("queue.lane", ALWAYS, LI_E_IO);
    queue_host->found(queue_host->engine, "f");
    queue_host->found(queue_host->engine, "f");
    advance_s(&w, HOUR_S);
    ck_assert_int_eq(li_engine_check_backends(w.engine, NULL), LI_E_IO);
    recover();
    advance_s(&w, 20);
    ck_assert_int_eq(n_runs, 1);
    ck_assert_int_eq(n_warnings, 1);
    OK(li_engine_check_backends(w.engine, NULL));
    free_world();
}
END_TEST

/* ---- a source whose settle never recovers */

/* The source may be one that reconnects inside fetch. */
START_TEST(test_rel_110_a_source_without_traits_is_fetched_although_settle_fails)
{
    fail_calls("source.settle", ALWAYS, LI_E_IO);
    OK(map_queue());
    for (int i = 1; i <= 10; i++) {
        offer_record();
        advance_s(&w, 1);
        ck_assert_int_eq(n_runs, i);
    }
    advance_s(&w, 60);
    ck_assert_int_eq(count_failures(), 10);
    ck_assert_int_eq(n_warnings, 1);
}
END_TEST

START_TEST(test_rel_110_settle_is_given_up_after_30_seconds)
{
    fail_calls(_i ? "source.change" : "source.settle", ALWAYS, _i ? LI_E_IO : LI_E_FULL);
    OK(_i ? map_broker_with_change() : map_broker());
    advance_s(&w, 0);
    offer_record();
    advance_s(&w, 29);
    ck_assert_int_eq(n_runs, 1);
    ck_assert_int_eq(n_warnings, 1);
    advance_s(&w, 10);
    ck_assert_int_eq(n_runs, 2);
    check_contains(warning, "the source will deliver 1 message again");
    for (int i = 3; i <= 10; i++) {
        offer_record();
        advance_s(&w, 1);
        ck_assert_int_eq(n_runs, i);
    }
    advance_s(&w, 60);
    ck_assert_int_eq(n_warnings, 2);
    ck_assert_int_eq(source.n_fetches, 0);
    OK(li_engine_check_backends(w.engine, NULL));

    /* After a success, a failed call is repeated again. */
    for (int times = 0; times <= 1; times++) {
        source.is_done = 0;
        fail_calls(_i ? "source.change" : "source.settle", times, LI_E_IO);
        offer_record();
        advance_s(&w, 1);
        ck_assert(source.is_done);
    }
}
END_TEST

/* ---- warnings and the health check */

START_TEST(test_an_error_without_a_text_names_the_call)
{
    li_error err = LI_ERROR_INIT;

    fail_calls("queue.put", ALWAYS, LI_E_NOSPC);
    ck_assert_int_eq(li_invoke_event(w.engine, "f", LI_Z, "1", 1, NULL, NULL, &err), LI_E_NOSPC);
    check_contains(err.text, "the queue's put failed: ");
}
END_TEST

START_TEST(test_rel_110_a_put_without_memory_is_no_outage)
{
    fail_calls("queue.put", 1, LI_E_NOMEM);
    ck_assert_int_eq(send_job(), LI_E_NOMEM);
    OK(li_engine_check(w.engine, NULL));
    OK(li_engine_check_backends(w.engine, NULL));
}
END_TEST

START_TEST(test_rel_110_a_partition_that_is_gone_is_no_outage)
{
    fail_calls(_i / 2 ? "source.start" : "source.fetch", ALWAYS, _i % 2 ? LI_E_CLOSED : LI_E_NOT_FOUND);
    OK(map_stream());
    advance_s(&w, 1);
    ck_assert_int_gt(count_failures(), 0);
    ck_assert_int_eq(n_warnings, 0);
    OK(li_engine_check_backends(w.engine, NULL));
}
END_TEST

START_TEST(test_rel_110_each_outage_is_logged_but_a_flapping_backend_only_now_and_then)
{
    for (int i = 0; i < 20; i++) {
        fail_calls("queue.ack", 1, LI_E_IO);
        OK(send_job());
        advance_s(&w, 1);
    }
    ck_assert_int_eq(n_warnings, 1);
    advance_s(&w, 60);
    fail_calls("queue.ack", 1, LI_E_IO);
    OK(send_job());
    advance_s(&w, 1);
    ck_assert_int_eq(n_warnings, 2);
}
END_TEST

/* A load balancer sends no more requests to an unhealthy server, so no call would show the recovery. */
START_TEST(test_rel_110_a_failure_that_nobody_repeats_expires)
{
    fail_calls("queue.put", 1, LI_E_IO);
    ck_assert_int_eq(send_job(), LI_E_IO);
    advance_s(&w, 29);
    ck_assert_int_eq(li_engine_check(w.engine, NULL), LI_E_IO);
    advance_s(&w, 1);
    OK(li_engine_check(w.engine, NULL));
    OK(li_engine_check_backends(w.engine, NULL));
}
END_TEST

START_TEST(test_rel_110_a_source_reports_its_own_outage)
{
    li_error err = LI_ERROR_INIT;

    OK(map_queue());
    source.host->state(source.host->host, LI_E_IO, "CONNECTION_ERROR", NULL);
    advance_s(&w, HOUR_S);
    ck_assert_int_eq(li_engine_check_backends(w.engine, &err), LI_E_IO);
    ck_assert_str_eq(err.subject, "test://source");
    OK(li_engine_check(w.engine, NULL));
    ck_assert_int_eq(n_warnings, 1);
    if (_i == 0)
        source.host->state(source.host->host, LI_OK, NULL, NULL);
    else if (_i == 1)
        OK(li_mapping_set_enabled(w.engine, source.host->uuid, LI_Z, 0, NULL));
    else
        OK(li_mapping_remove(w.engine, source.host->uuid, LI_Z, NULL));
    advance_s(&w, 0);
    OK(li_engine_check_backends(w.engine, NULL));
    ck_assert_int_eq(strstr(warning, "the source works again") != NULL, _i == 0);
}
END_TEST

START_TEST(test_an_upload_fails_as_an_outage_while_the_queue_denies_access)
{
    add_function(w.engine, "resize", handle, NULL);
    OK(li_function_on_upload(w.engine, "resize", "uploads", NULL));
    fail_calls("queue.", ALWAYS, LI_E_DENIED);
    ck_assert_int_eq(li_s3_upload(w.engine, "uploads", "cat.jpg", 1, NULL), LI_E_IO);
    advance_s(&w, 100);
    recover();
    OK(li_s3_upload(w.engine, "uploads", "cat.jpg", 1, NULL));
    advance_s(&w, 30);
    ck_assert_int_eq(n_runs, 1);
}
END_TEST

START_TEST(test_a_source_logs_its_recovery_from_failed_calls)
{
    fail_calls("source.fetch", 3, LI_E_IO);
    OK(map_queue());
    advance_s(&w, 600);
    ck_assert_int_eq(n_warnings, 1);
    ck_assert_int_eq(n_recoveries, 1);
}
END_TEST

START_TEST(test_the_check_names_a_source_s_cause_but_not_its_host)
{
    li_error err = LI_ERROR_INIT;

    OK(map_queue());
    source.host->state(source.host->host, LI_E_DENIED, _i ? "it is fenced" : "EVENT_SOURCE_AUTHN_ERROR", "db.test");
    ck_assert_int_eq(li_engine_check_backends(w.engine, &err), LI_E_IO);
    check_contains(err.text, _i ? "it is fenced" : "authentication has failed");
    ck_assert_ptr_null(strstr(err.text, "db.test"));
    check_contains(warning, "db.test");
}
END_TEST

START_TEST(test_a_full_queue_is_unhealthy_only_if_it_accepts_nothing)
{
    li_error err = LI_ERROR_INIT;

    for (int second = 0; second < 100; second++) {
        fail_calls("queue.put", 1, LI_E_FULL);
        ck_assert_int_eq(send_job(), LI_E_FULL);
        OK(li_engine_check(w.engine, NULL));
        OK(send_job());
        advance_s(&w, 1);
    }
    fail_calls("queue.put", ALWAYS, LI_E_FULL);
    for (int second = 0; second < 100; second++) {
        ck_assert_int_eq(send_job(), LI_E_FULL);
        ck_assert_int_eq(li_engine_check(w.engine, &err), second < 45 ? LI_OK : LI_E_IO);
        advance_s(&w, 1);
    }
    check_contains(err.text, "the queue is full");
    ck_assert_int_eq(n_warnings, 1);
    recover();
    OK(send_job());
    OK(li_engine_check(w.engine, NULL));
}
END_TEST

/* Other servers may have filled a shared queue for a moment each time. */
START_TEST(test_refusals_that_are_far_apart_are_no_outage)
{
    fail_calls("queue.put", ALWAYS, LI_E_FULL);
    for (int hour = 0; hour < 3; hour++) {
        ck_assert_int_eq(send_job(), LI_E_FULL);
        OK(li_engine_check(w.engine, NULL));
        advance_s(&w, HOUR_S);
    }
    for (int i = 0; i < 10; i++) { /* a load balancer sends a request soon after each return of the server */
        ck_assert_int_eq(send_job(), LI_E_FULL);
        ck_assert_int_eq(li_engine_check(w.engine, NULL), i == 0 ? LI_OK : LI_E_IO);
        advance_s(&w, 50);
    }
}
END_TEST

/* ---- silence */

/* Silence is measured on the real clock, so this ends the time of each call that the engine has seen in flight. */
static void pass_limit(void)
{
    pthread_mutex_lock(&w.engine->outages.lock);
    for (lii_outage *o = w.engine->outages.first; o; o = o->next)
        for (int method = 0; method < LII_N_METHODS; method++)
            if (o->methods[method].owed.deadline_ns != 0)
                o->methods[method].owed.deadline_ns = 1;
    pthread_mutex_unlock(&w.engine->outages.lock);
}

static void check_stays_healthy(void)
{
    OK(li_engine_check_backends(w.engine, NULL));
    pass_limit();
    OK(li_engine_check_backends(w.engine, NULL));
    OK(li_engine_check(w.engine, NULL));
}

static void finish_change(void *user, li_status status)
{
    const li_source_change *change = user;

    change->done(change->user, status, change->n);
}

static li_status keep_change(void *self, const li_source_change *change)
{
    static li_source_change kept;

    (void)self;
    kept = *change;
    hang.done = finish_change;
    hang.user = &kept;
    return LI_OK;
}

static li_status map_silent_broker(void)
{
    return map_broker_with(keep_change);
}

static li_status map_silent_stream(void)
{
    return map_stream_with(LI_SOURCE_OWN_POSITION, keep_change);
}

static li_status submit_job(void)
{
    w.engine->queue_ops.caps &= ~(uint32_t)LI_QUEUE_AT_ONCE;
    return li_event_submit(w.engine, "f", LI_Z, "{}", LI_Z, NULL, NULL, NULL, NULL);
}

static const struct silence {
    const char *method;
    const char *text;
    void (*prepare)(void);
    li_status (*request)(void);
    int n_backends; /* that are silent: a local queue is a destination that waits for the store */
} silences[] = {
    { "queue.put", "queue: put has had no", NULL, send_job, 1 },
    { "queue.put.async", "queue: put has had no", NULL, submit_job, 1 },
    { "queue.take", "queue: take has had no", NULL, send_job, 1 },
    { "queue.take_id", "queue: take_id has had no", queue_paused_job, cancel_job, 1 },
    { "queue.ack", "queue: ack has had no", NULL, send_job, 1 },
    { "queue.ack", "queue: ack has had no", warm_up, send_plain_job, 1 },
    { "queue.delay", "queue: delay has had no", fail_first_run, send_job, 1 },
    { "queue.extend", "queue: extend has had no", want_record, send_job, 1 },
    { "queue.resolve", "queue: resolve has had no", want_record, send_job, 1 },
    { "queue.resolve.async", "queue: resolve has had no", want_record, send_job, 1 },
    { "store.get", "store: get has had no", store_failed_job, redrive_job, 1 },
    { "store.each", "store: each has had no", store_failed_job, list_failed, 1 },
    { "store.write", "store: write has had no", fail_for_good, send_job, 1 },
    { "store.changes", "store: changes has had no", NULL, refresh, 1 },
    { "store.submit.async", "has had no", want_local_record, send_job, 2 },
    { "destination.put", "destination: put has had no", want_record, send_job, 1 },
    { "destination.put.async", "destination: put has had no", want_record, send_job, 1 },
    { NULL, "source: settle has had no", NULL, map_silent_broker, 1 },
    { NULL, "source: commit has had no", NULL, map_silent_stream, 1 },
};

static const struct silence *silence;

static void check_silence(void)
{
    li_error err = LI_ERROR_INIT;

    OK(li_engine_check_backends(w.engine, NULL));
    pass_limit();
    ck_assert_int_eq(li_engine_check_backends(w.engine, &err), LI_E_IO);
    check_contains(err.text, silence->text);
    ck_assert_int_eq(li_engine_check(w.engine, NULL), strstr(silence->text, "queue: put") ? LI_E_IO : LI_OK);
    ck_assert_int_eq(n_warnings, silence->n_backends);
    check_contains(warning, "has had no response");
}

START_TEST(test_rel_110_a_call_without_a_response_is_an_outage)
{
    silence = &silences[_i];
    if (silence->prepare)
        silence->prepare();
    hang.method = silence->method;
    hang.meanwhile = check_silence;
    OK(silence->request());
    advance_s(&w, 0);
    if (hang.done) {
        OK(li_engine_check_backends(w.engine, NULL));
        advance_s(&w, 100); /* virtual time does not count */
        check_silence();
        hang.done(hang.user, LI_OK);
    }
    check_stays_healthy();
    ck_assert_int_eq(n_warnings - silence->n_backends, silence->n_backends);
    check_contains(warning, "responds again");
    advance_s(&w, 60);
}
END_TEST

START_TEST(test_a_failed_call_is_not_in_flight)
{
    if (begin(&rows[_i], 1) != LI_OK)
        OK(rows[_i].request());
    advance_s(&w, 20);
    check_stays_healthy();
}
END_TEST

START_TEST(test_a_put_that_waits_for_a_step_is_no_outage)
{
    w.engine->queue_ops.flush = do_nothing;
    hang.method = "queue.put.async";
    OK(submit_job());
    check_stays_healthy();
    hang.done(hang.user, LI_OK);
    advance_s(&w, 0);
    ck_assert_int_eq(n_warnings, 0);
}
END_TEST

/* ---- the end of the engine */

START_TEST(test_rel_110_an_engine_is_freed_during_any_outage)
{
    begin(&rows[_i], ALWAYS);
    advance_s(&w, 60);
    OK(li_engine_stop(w.engine, 1000, NULL, NULL));
    free_world();
    ck_assert_int_eq(source.n_fetches, 0);
}
END_TEST

START_TEST(test_rel_110_a_shutdown_tries_once_more)
{
    fail_for_good();
    fail_calls(_i ? "store.write" : "queue.ack", ALWAYS, LI_E_IO);
    OK(send_job());
    advance_s(&w, HOUR_S);
    recover();
    li_engine_drain(w.engine);
    OK(li_engine_run_until_idle(w.engine, NULL));
    OK(li_engine_stop(w.engine, 0, NULL, NULL));
    check_state(LI_EVENT_DROPPED);
    ck_assert_int_eq(n_runs, 1);
}
END_TEST

/* ---- real clocks */

static void open_on_real_clock(uint32_t n_workers)
{
    li_engine_options options = failing_options(NULL);

    open_engine(&options);
    if (n_workers > 0)
        OK(li_engine_start(w.engine, n_workers, NULL));
}

/* Lets the engine go on for a moment. Without workers it runs only when its descriptor says so. */
static void wait_a_moment(uint32_t n_workers)
{
    struct pollfd fd = { n_workers > 0 ? -1 : li_engine_fd(w.engine), POLLIN, 0 };

    if (poll(&fd, 1, 5) > 0)
        OK(li_engine_run_until_idle(w.engine, NULL));
}

START_TEST(test_rel_110_workers_and_a_poll_loop_repeat_an_ack)
{
    enum { N_JOBS = 200 };
    uint32_t n_workers = _i ? 4 : 0;

    open_on_real_clock(n_workers);
    wait_a_moment(n_workers);
    fail_calls("queue.ack", ALWAYS, LI_E_IO);
    for (int i = 0; i < N_JOBS; i++)
        OK(send_plain_job());
    WAIT_WHILE(n_runs < N_JOBS || n_warnings == 0)
        wait_a_moment(n_workers);
    ck_assert_int_eq(li_engine_check_backends(w.engine, NULL), LI_E_IO);
    recover();
    WAIT_WHILE(counts().succeeded < N_JOBS || li_engine_check_backends(w.engine, NULL) != LI_OK)
        wait_a_moment(n_workers);
    OK(li_engine_stop(w.engine, 60000, NULL, NULL));
    ck_assert_int_eq(n_runs, N_JOBS);
    ck_assert_int_eq(n_warnings, 1);
    free_world();
}
END_TEST

START_TEST(test_rel_110_an_engine_that_only_sends_repeats_an_ack_and_a_delay)
{
    open_on_real_clock(0);
    OK(send_plain_job());
    fail_calls(_i ? "queue.delay" : "queue.ack", 3, LI_E_IO);
    ck_assert_int_eq(_i ? li_job_run_now(w.engine, &job, NULL) : cancel_job(), LI_E_UNKNOWN);
    WAIT_UNTIL(counts().leased == 0 && li_engine_check_backends(w.engine, NULL) == LI_OK);
    ck_assert_int_eq(count_failures(), 3);
    ck_assert_uint_eq(counts().pending, (uint64_t)_i);
    ck_assert_int_eq(n_runs, 0);
    free_world();
}
END_TEST

static atomic_int is_held_up;

static int32_t hold_worker(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    is_held_up = 1;
    WAIT_WHILE(is_held_up)
        poll(NULL, 0, 2);
    return LI_DONE;
}

START_TEST(test_rel_110_an_ack_is_repeated_while_all_workers_are_busy)
{
    open_on_real_clock(1);
    add_function(w.engine, "long", hold_worker, NULL);
    fail_calls("queue.ack", ALWAYS, LI_E_IO);
    OK(send_plain_job());
    WAIT_UNTIL(count_failures() > 0);
    OK(li_invoke_event(w.engine, "long", LI_Z, "{}", LI_Z, NULL, NULL, NULL));
    WAIT_UNTIL(is_held_up);
    recover();
    WAIT_UNTIL(counts().succeeded == 1);
    is_held_up = 0;
    OK(li_engine_stop(w.engine, 60000, NULL, NULL));
    free_world();
}
END_TEST

START_TEST(test_rel_110_workers_stop_during_an_outage_and_leave_the_job_in_the_queue)
{
    open_on_real_clock(2);
    fail_calls("queue.ack", ALWAYS, LI_E_IO);
    OK(send_job());
    WAIT_WHILE(n_warnings == 0)
        wait_a_moment(2);
    WAIT_WHILE(li_engine_stop(w.engine, 200, NULL, NULL) == LI_E_TIMEOUT)
        continue;
    ck_assert_uint_eq(real_stats().leased, 1);
    check_state(LI_EVENT_RUNNING);
    free_world();
}
END_TEST

START_TEST(test_silence_is_logged_without_a_health_check)
{
    open_on_real_clock((uint32_t)_i);
    OK(pause_function());
    hang.method = "queue.put.async";
    OK(submit_job());
    WAIT_WHILE(n_warnings == 0) {
        pass_limit();
        wait_a_moment(1);
        if (_i == 0)
            OK(run_due_work());
    }
    check_contains(warning, "queue: put has had no response");
    hang.done(hang.user, LI_OK);
    OK(li_engine_stop(w.engine, 60000, NULL, NULL));
    free_world();
}
END_TEST

START_TEST(test_rel_110_an_error_of_open_goes_to_the_caller)
{
    li_engine_options options = failing_options(NULL);

    fail_calls("queue.open", 1, LI_E_IO);
    ck_assert_int_eq(li_engine_new(&w.engine, &options, NULL), LI_E_IO);
}
END_TEST

Suite *suite_outages(void);

Suite *suite_outages(void)
{
    Suite *suite = suite_create("outages");
    TCase *t = tcase_create("virtual");
    TCase *real = tcase_create("real");

    tcase_set_timeout(t, 60);
    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_loop_test(t, test_rel_110_each_method_fails_once, 0, N_ROWS);
    tcase_add_loop_test(t, test_rel_110_each_method_fails_for_days, 0, N_ROWS - N_SETTLE_ROWS);
    tcase_add_loop_test(t, test_rel_110_work_goes_on_without_some_methods, 0, N_BYPASSED);
    tcase_add_loop_test(t, test_rel_110_a_local_queue_reports_the_outage_of_its_store, 0, 2);
    tcase_add_test(t, test_rel_110_a_finished_job_does_not_run_again_when_its_lease_has_run_out);
    tcase_add_loop_test(t, test_rel_110_a_call_with_an_unknown_result_takes_effect_once, 0, 2);
    tcase_add_test(t, test_rel_110_other_jobs_run_until_too_many_leases_are_unsettled);
    tcase_add_test(t, test_rel_110_a_stored_record_is_sent_once_although_the_queue_fails);
    tcase_add_loop_test(t, test_rel_110_cancel_and_purge_say_that_the_removal_is_pending, 0, 2);
    tcase_add_test(t, test_rel_110_a_lane_that_another_engine_has_filled_is_opened_later);
    tcase_add_test(t, test_rel_110_a_source_without_traits_is_fetched_although_settle_fails);
    tcase_add_test(t, test_an_error_without_a_text_names_the_call);
    tcase_add_loop_test(t, test_rel_110_settle_is_given_up_after_30_seconds, 0, 2);
    tcase_add_test(t, test_rel_110_a_put_without_memory_is_no_outage);
    tcase_add_loop_test(t, test_rel_110_a_partition_that_is_gone_is_no_outage, 0, 4);
    tcase_add_test(t, test_rel_110_each_outage_is_logged_but_a_flapping_backend_only_now_and_then);
    tcase_add_test(t, test_rel_110_a_failure_that_nobody_repeats_expires);
    tcase_add_loop_test(t, test_rel_110_a_source_reports_its_own_outage, 0, 3);
    tcase_add_test(t, test_a_source_logs_its_recovery_from_failed_calls);
    tcase_add_loop_test(t, test_rel_110_an_engine_is_freed_during_any_outage, 0, N_ROWS);
    tcase_add_loop_test(t, test_rel_110_a_shutdown_tries_once_more, 0, 2);
    tcase_add_loop_test(t, test_the_check_names_a_source_s_cause_but_not_its_host, 0, 2);
    tcase_add_test(t, test_refusals_that_are_far_apart_are_no_outage);
    tcase_add_test(t, test_a_full_queue_is_unhealthy_only_if_it_accepts_nothing);
    tcase_add_loop_test(t, test_rel_110_a_call_without_a_response_is_an_outage, 0,
                        sizeof silences / sizeof silences[0]);
    tcase_add_loop_test(t, test_a_failed_call_is_not_in_flight, 0, N_ROWS);
    tcase_add_test(t, test_a_put_that_waits_for_a_step_is_no_outage);
    tcase_add_test(t, test_an_upload_fails_as_an_outage_while_the_queue_denies_access);
    suite_add_tcase(suite, t);
    tcase_set_timeout(real, 60);
    tcase_add_checked_fixture(real, reset, NULL);
    tcase_add_loop_test(real, test_rel_110_workers_and_a_poll_loop_repeat_an_ack, 0, 2);
    tcase_add_loop_test(real, test_rel_110_an_engine_that_only_sends_repeats_an_ack_and_a_delay, 0, 2);
    tcase_add_test(real, test_rel_110_an_ack_is_repeated_while_all_workers_are_busy);
    tcase_add_test(real, test_rel_110_workers_stop_during_an_outage_and_leave_the_job_in_the_queue);
    tcase_add_test(real, test_rel_110_an_error_of_open_goes_to_the_caller);
    tcase_add_loop_test(real, test_silence_is_logged_without_a_health_check, 0, 2);
    suite_add_tcase(suite, real);
    return suite;
}

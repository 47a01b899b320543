/* test_sources_own.c - a stream that is written by a user of the library, as source.h has it, through everything that
 * can go wrong: memory that ends, a store that fails, and lives that end at any moment. Its records outlive the
 * engine. */
#include <lambdainvoke/sources.h>

#include "support/fixture.h"
#include "support/scarce.h"
#include "support/stepped_clock.h"
#include "support/stored.h"

enum { FIRST = 100, RECORDS = 20 }; /* 100 to 119, which are their own sequence numbers */

static world w;
static li_error err;

static struct {
    const li_source_host *host;
    int next, n_there;
    size_t n_held;
    int n_stopped, n_closed, n_freed;
    int starts[40], n_starts; /* where lanes began */
    int n_troubles;           /* so many fetches fail, each in another way */
    int is_denied;            /* all do */
    int has_long_name;        /* its lane has an id of more than 512 bytes */
    uint64_t lease_ms;        /* so long records are leased; 0: for ever */
    int is_unmeasured;        /* its texts end in NUL, and have no length */
    int is_unlisted;          /* its server has not said yet which lanes there are */
    int32_t from;             /* LI_POSITION_*: as its lane began last */
    char texts[RECORDS][8], committed[8];
} own;

static struct {
    int seen[RECORDS]; /* so often, in batches that succeeded */
    int last;
    int fail_every; /* so many runs one fails; 0: none */
    int runs;
} f;

static li_slice text_of(const char *text)
{
    li_slice s = { text, own.is_unmeasured ? LI_Z : strlen(text) };

    return s;
}

static li_status own_open(void *self, const li_source_host *host, li_error *e)
{
    (void)self, (void)e;
    own.host = host;
    return LI_OK;
}

static li_status own_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    (void)self;
    *n = 1;
    if (own.is_unlisted)
        return LI_E_BUSY;
    if (max > 0) {
        memset(lanes, 0, sizeof *lanes);
        lanes->size = sizeof *lanes;
        lanes->id = text_of("only");
        lanes->id.len = own.has_long_name ? 513 : lanes->id.len;
    }
    return LI_OK;
}

static li_status own_start(void *self, const li_source_lane *lane, const li_source_position *from)
{
    char text[8] = "99";

    (void)self, (void)lane;
    if (from->kind == LI_POSITION_STORED) {
        memset(text, 0, sizeof text);
        memcpy(text, from->stored.ptr, from->stored.len);
    }
    own.from = from->kind;
    own.next = atoi(text) + 1;
    own.starts[own.n_starts++ % 40] = own.next;
    return LI_OK;
}

static li_status own_fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    static const li_status troubles[] = { LI_E_IO, LI_E_JSON, LI_E_THROTTLED };

    (void)self, (void)lane, (void)wait_ms;
    if (own.is_denied)
        return LI_E_DENIED;
    if (own.n_troubles > 0)
        return troubles[--own.n_troubles % 3];
    for (fetch->n = 0; fetch->n < fetch->max && own.next < FIRST + own.n_there; own.next++) {
        li_item *item = &fetch->items[fetch->n++];
        char *text = own.texts[own.next - FIRST];

        memset(item, 0, sizeof *item);
        snprintf(text, sizeof own.texts[0], "%d", own.next);
        item->sequence = item->identifier = text_of(text);
        item->arrival_ms = own.host->now_ms(own.host->host);
        item->lease_until_ms = own.lease_ms ? item->arrival_ms + own.lease_ms : UINT64_MAX;
    }
    own.n_held += fetch->n;
    return LI_OK;
}

static size_t own_size(void *self, const li_item *item)
{
    (void)self;
    return item->sequence.len + 1;
}

static li_status own_encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    li_status status = out->write(out->self, "[", 1);
    size_t i;

    (void)self;
    for (i = 0; status == LI_OK && i < n; i++) {
        if (i > 0)
            status = out->write(out->self, ",", 1);
        if (status == LI_OK)
            status = out->write(out->self, items[i]->sequence.ptr, items[i]->sequence.len);
    }
    return status == LI_OK ? out->write(out->self, "]", 1) : status;
}

static li_status own_settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n, int32_t how,
                            uint64_t delay_ms)
{
    (void)self, (void)lane, (void)items, (void)n, (void)how, (void)delay_ms;
    ck_abort_msg("nothing of a stream is settled");
    return LI_E_INVALID;
}

static void own_release(void *self, li_fetch *fetch)
{
    (void)self;
    own.n_held -= fetch->n;
}

static void own_stop(void *self, const li_source_lane *lane)
{
    (void)self, (void)lane;
    own.n_stopped++;
}

static void own_close(void *self)
{
    (void)self;
    ck_assert_uint_eq(own.n_held, 0);
    own.n_closed++;
}

static void own_free(void *self)
{
    (void)self;
    own.n_freed++;
}

static const li_source_traits traits = { sizeof traits,        NULL, LI_TRAIT_KEEPS, 0u, 4u, LI_WINDOW_FROM_RECORD,
                                         LI_REPORT_IDENTIFIER, 0u };
static const li_source_ops ops = { .size = sizeof ops,
                                   .version = 1,
                                   .name = "own",
                                   .open = own_open,
                                   .lanes = own_lanes,
                                   .start = own_start,
                                   .fetch = own_fetch,
                                   .encoded_size = own_size,
                                   .encode = own_encode,
                                   .settle = own_settle,
                                   .release = own_release,
                                   .stop = own_stop,
                                   .close = own_close,
                                   .free = own_free,
                                   .traits = &traits };

/* Batches are lists of numbers. Each follows the one before it, but where the stream began again. */
static int32_t handle(li_invocation *invocation, void *environment, void *user)
{
    size_t len, i;
    const char *event = li_invocation_get_payload(invocation, &len);

    (void)environment, (void)user;
    f.runs++;
    if (f.fail_every && f.runs % f.fail_every == 0) {
        li_invocation_fail(invocation, "Boom", "");
        return LI_FAILED;
    }
    for (i = 1; i + 3 <= len; i += 4) {
        int number = atoi(event + i);

        ck_assert_msg(number <= f.last + 1, "%d comes after %d", number, f.last);
        f.seen[number - FIRST]++;
        f.last = number;
    }
    return LI_DONE;
}

static void begin(int n)
{
    memset(&own, 0, sizeof own);
    memset(&f, 0, sizeof f);
    li_error_init(&err, sizeof err);
    own.n_there = n;
    f.last = FIRST - 1;
}

static li_mapping_spec usual(void)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    spec.source_arn = li_z("arn:own:stream");
    spec.function = li_z("handle");
    spec.source.ops = &ops;
    spec.batch_size = 3;
    return spec;
}

static void check_all(const char *when, long k)
{
    int i;

    for (i = 0; i < own.n_there; i++)
        ck_assert_msg(f.seen[i] > 0, "%s %ld: record %d is lost", when, k, FIRST + i);
}

START_TEST(test_esm_350_a_stream_of_ones_own_is_read_in_order)
{
    li_mapping_spec spec = usual();
    li_mapping *mapping = NULL;

    begin(10);
    world_new(&w);
    add_function(w.engine, "handle", handle, NULL);
    f.fail_every = 2;
    ck_assert_msg(li_mapping_create(w.engine, &spec, &mapping, &err) == LI_OK, "%s", err.text);
    advance_s(&w, 10);
    ck_assert_int_eq(f.last, 109);
    own.n_there = RECORDS;
    own.host->post_event(own.host->host, LI_SOURCE_READY, NULL, 0); /* ESM-353 */
    advance_s(&w, 10);
    check_all("run", 0);
    ck_assert_int_eq(own.n_starts, 1);
    ck_assert_int_eq(li_mapping_remove(w.engine, li_mapping_get_uuid(mapping), LI_Z, NULL), LI_OK);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(own.n_stopped, 1);
    ck_assert_int_eq(own.n_closed, 1);
    ck_assert_int_eq(own.n_freed, 1);
    world_free(&w);
}
END_TEST

static li_status own_change(void *self, const li_source_change *change)
{
    (void)self;
    ck_assert_int_eq(change->kind, LI_SETTLE_COMMIT);
    snprintf(own.committed, sizeof own.committed, "%.*s", (int)change->position.len, change->position.ptr);
    change->done(change->user, LI_OK, 0);
    return LI_OK;
}

START_TEST(test_esm_357_a_source_with_positions_of_its_own_is_told_what_is_finished)
{
    li_source_ops with_positions = ops;
    li_mapping_spec spec = usual();

    begin(10);
    world_new(&w);
    add_function(w.engine, "handle", handle, NULL);
    with_positions.caps = LI_SOURCE_OWN_POSITION;
    with_positions.change = own_change;
    spec.source.ops = &with_positions;
    f.fail_every = 4; /* the last batch */
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_OK);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_str_eq(own.committed, "108");
    advance_s(&w, 1);
    ck_assert_str_eq(own.committed, "109");
    world_free(&w);
}
END_TEST

/* The engine holds its records: that the source would give them again after a while ends none of them. */
START_TEST(test_esm_350_a_stream_whose_records_are_leased_loses_none_while_its_function_fails)
{
    li_source_ops leased = ops;
    li_mapping_spec spec = usual();

    begin(RECORDS);
    own.lease_ms = 2000;
    world_new(&w);
    add_function(w.engine, "handle", handle, NULL);
    leased.caps = LI_SOURCE_LEASED;
    spec.source.ops = &leased;
    f.fail_every = 1;
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_OK);
    advance_s(&w, 10);
    f.fail_every = 0;
    advance_s(&w, 60);
    check_all("lease", 2000);
    world_free(&w);
}
END_TEST

/* types.h: "LI_Z as the length means: ends in NUL, measure it". */
START_TEST(test_esm_351_a_source_need_not_measure_its_texts)
{
    li_mapping_spec spec = usual();

    begin(RECORDS);
    own.is_unmeasured = 1;
    world_new(&w);
    add_function(w.engine, "handle", handle, NULL);
    f.fail_every = 2;
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_OK);
    advance_s(&w, 60);
    check_all("unmeasured", 0);
    world_free(&w);
}
END_TEST

static void see_step(void *user, const li_journal_line *line)
{
    if (line->why && strcmp(line->why, "EVENT_SOURCE_AUTHN_ERROR") == 0)
        ++*(int *)user;
}

static void see_too_large(void *user, const li_journal_line *line)
{
    if (line->why && strcmp(line->why, "LI_E_TOO_LARGE") == 0)
        ++*(int *)user;
}

START_TEST(test_esm_351_lanes_that_cannot_be_taken_are_in_the_journal)
{
    li_mapping_spec spec = usual();
    int n = 0;

    begin(1);
    own.has_long_name = 1;
    world_new(&w);
    ck_assert_int_eq(li_journal_listen(w.engine, see_too_large, &n), LI_OK);
    add_function(w.engine, "handle", handle, NULL);
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_OK);
    advance_s(&w, 3);
    ck_assert_int_gt(n, 0);
    own.has_long_name = 0;
    advance_s(&w, 3);
    check_all("named", 0);
    world_free(&w);
}
END_TEST

static void see_warning(void *self, int32_t level, const char *text, size_t len)
{
    ck_assert_int_eq(level, LI_LOG_WARN);
    snprintf(self, 200, "%.*s", (int)len, text);
}

static void see_result(void *user, const char *settings, size_t len)
{
    const char *wanted = user;

    ck_assert(wanted ? memmem(settings, len, wanted, strlen(wanted)) != NULL : !memmem(settings, len, "\"result\"", 8));
}

START_TEST(test_esm_20_esm_248_a_source_says_how_it_does)
{
    static const li_logger_ops logger = { sizeof logger, 1, LI_LOGGER_NO_HANDLERS, "one line", see_warning };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_mapping_spec spec = usual();
    char warning[200] = "", wanted[200];
    li_mapping_info info = { .size = sizeof info };
    li_logger lines = { &logger, warning };
    li_mapping *mapping = NULL;
    int n = 0;

    begin(1);
    ck_assert_int_eq(li_clock_virtual_new(NULL, NULL, &w.clock), LI_OK);
    options.clock = w.clock;
    options.logger = &lines;
    ck_assert_int_eq(li_engine_new(&w.engine, &options, &err), LI_OK);
    add_function(w.engine, "handle", handle, NULL);
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, &mapping, &err), LI_OK);
    ck_assert_int_eq(li_journal_listen(w.engine, see_step, &n), LI_OK);
    own.host->state(own.host->host, LI_E_DENIED, "EVENT_SOURCE_AUTHN_ERROR", "SASL authentication failed");
    ck_assert_int_eq(li_mapping_describe(w.engine, li_mapping_get_uuid(mapping), LI_Z, &info), LI_OK);
    ck_assert_str_eq(info.reason, "EVENT_SOURCE_AUTHN_ERROR");
    snprintf(wanted, sizeof wanted, "handle: mapping %s: EVENT_SOURCE_AUTHN_ERROR: SASL authentication failed",
             li_mapping_get_uuid(mapping));
    ck_assert_str_eq(warning, wanted);
    own.host->state(own.host->host, LI_OK, NULL, NULL);
    ck_assert_int_eq(n, 1);
    check_contains(warning, "the source works again");
    world_free(&w);
}
END_TEST

/* Until its next batch it has no result. */
START_TEST(test_esm_148_a_mapping_that_is_changed_shows_no_trouble_of_its_source_before)
{
    li_mapping_spec spec = usual();
    li_mapping *mapping = NULL;
    char uuid[40];

    begin(0);
    world_new(&w);
    add_function(w.engine, "handle", handle, NULL);
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, &mapping, &err), LI_OK);
    snprintf(uuid, sizeof uuid, "%s", li_mapping_get_uuid(mapping));
    own.host->state(own.host->host, LI_E_DENIED, "EVENT_SOURCE_AUTHN_ERROR", "SASL authentication failed");
    ck_assert_int_eq(li_mapping_settings(w.engine, uuid, LI_Z, see_result, "\"result\":\"SASL authentication failed\""),
                     LI_OK);
    spec.replaces = li_z(uuid);
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    advance_s(&w, 1);
    ck_assert_int_eq(li_mapping_settings(w.engine, uuid, LI_Z, see_result, NULL), LI_OK);
    world_free(&w);
}
END_TEST

static void add_warning(void *self, int32_t level, const char *text, size_t len)
{
    size_t at = strlen(self);

    ck_assert_int_eq(level, LI_LOG_WARN);
    snprintf((char *)self + at, 2000 - at, "%.*s\n", (int)len, text);
}

/* Whoever sends to a queue does not hear what becomes of it. */
START_TEST(test_esm_248_a_function_that_fails_is_a_line_in_the_log_until_it_succeeds)
{
    static const li_logger_ops logger = { sizeof logger, 1, LI_LOGGER_NO_HANDLERS, "lines", add_warning };
    li_local_stream_options stream = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_function_spec function = LI_FUNCTION_SPEC_INIT;
    char warnings[2000] = "";
    li_logger lines = { &logger, warnings };
    script s = { .fail_times = 2 };
    li_local_stream *records = NULL;
    li_local_queue *queue;
    int i;

    li_error_init(&err, sizeof err);
    ck_assert_int_eq(li_clock_virtual_new(NULL, NULL, &w.clock), LI_OK);
    options.clock = w.clock;
    options.logger = &lines;
    ck_assert_int_eq(li_engine_new(&w.engine, &options, &err), LI_OK);
    function.name = li_z("scripted");
    function.handler = scripted;
    function.user = &s;
    ck_assert_int_eq(li_function_register(w.engine, &function, NULL, &err), LI_OK);
    stream.name = li_z("orders");
    ck_assert_int_eq(li_local_stream_new(w.engine, &stream, &records, &err), LI_OK);
    queue = add_queue(w.engine, "orders");
    spec.source_arn = li_z(_i ? li_local_stream_get_arn(records) : QUEUE "orders");
    spec.function = li_z("scripted");
    spec.position = _i ? LI_POSITION_TRIM_HORIZON : 0;
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    for (i = 0; i < 2; i++) {
        if (_i)
            ck_assert_int_eq(li_local_stream_put(records, "k", 1, "1", 1, NULL), LI_OK);
        else
            ck_assert_int_eq(li_local_queue_send(queue, "1", 1, NULL, 0, NULL), LI_OK);
        advance_s(&w, 120);
        s.fail_times = 5; /* the runs 4 and 5 */
    }
    ck_assert_int_eq(s.runs, 6);
    check_contains(warnings, "scripted: a batch of mapping ");
    check_contains(warnings, " failed: {\"errorType\":\"Boom\"");
    ck_assert_ptr_nonnull(strstr(strstr(warnings, "errorMessage") + 1, "errorMessage"));
    ck_assert_ptr_null(strstr(strstr(strstr(warnings, "errorMessage") + 1, "errorMessage") + 1, "errorMessage"));
    world_free(&w);
}
END_TEST

START_TEST(test_esm_179_a_source_that_refuses_us_stops_neither_what_it_gave_nor_its_mapping)
{
    li_mapping_info info = { .size = sizeof info };
    li_mapping_spec spec = usual();
    li_mapping *mapping = NULL;
    int runs;

    begin(3);
    world_new(&w);
    add_function(w.engine, "handle", handle, NULL);
    f.fail_every = 1;
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, &mapping, &err), LI_OK);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    own.is_denied = 1;
    own.n_there = 6;
    own.host->post_event(own.host->host, LI_SOURCE_READY, NULL, 0);
    runs = f.runs;
    advance_s(&w, 10);
    ck_assert_int_gt(f.runs, runs);
    f.fail_every = 0;
    advance_s(&w, 60);
    ck_assert_int_eq(f.last, 102);
    ck_assert_int_eq(li_mapping_describe(w.engine, li_mapping_get_uuid(mapping), LI_Z, &info), LI_OK);
    ck_assert_str_eq(info.state, "Enabled");
    own.is_denied = 0;
    advance_s(&w, 60);
    ck_assert_int_eq(f.last, 105);
    world_free(&w);
}
END_TEST

/* The k-th allocation fails. Returns 1 when there were fewer. */
static int run_without_memory(long k)
{
    scarce h = { -1, 0 };
    li_allocator allocator = { &all_but_one_ops, &h };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_mapping_spec spec = usual();
    li_mapping *mapping = NULL;
    int untouched;

    begin(RECORDS);
    f.fail_every = 3;
    ck_assert_int_eq(li_clock_virtual_new(NULL, NULL, &w.clock), LI_OK);
    options.clock = w.clock;
    options.allocator = &allocator;
    ck_assert_int_eq(li_engine_new(&w.engine, &options, NULL), LI_OK);
    add_function(w.engine, "handle", handle, NULL);
    h.left = k;
    if (li_mapping_create(w.engine, &spec, &mapping, NULL) == LI_OK) {
        advance_s(&w, 3);
        li_mapping_set_enabled(w.engine, li_mapping_get_uuid(mapping), LI_Z, 0, NULL);
        advance_s(&w, 1);
        li_mapping_set_enabled(w.engine, li_mapping_get_uuid(mapping), LI_Z, 1, NULL);
        advance_s(&w, 3);
    }
    untouched = h.left >= 0;
    h.left = -1;
    if (!mapping)
        ck_assert_int_eq(li_mapping_create(w.engine, &spec, &mapping, NULL), LI_OK);
    li_mapping_set_enabled(w.engine, li_mapping_get_uuid(mapping), LI_Z, 1, NULL);
    advance_s(&w, 300);
    check_all("allocation", k);
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    ck_assert_int_eq(li_clock_free(w.clock), LI_OK);
    ck_assert_msg(h.live == 0, "allocation %ld: %lld blocks are left", k, (long long)h.live);
    return untouched;
}

START_TEST(test_gs_26_each_allocation_of_a_stream_may_fail_and_no_record_is_lost)
{
    long k = 0;

    while (!run_without_memory(k))
        k++;
    ck_assert_int_gt(k, 20);
}
END_TEST

/* A life on the store that ends after so many writes, as if it were killed: nothing is written from then on. */
static int live(long writes)
{
    li_mapping_spec spec = usual();
    li_status status;

    stored_open(&w, NULL);
    add_function(w.engine, "handle", handle, NULL);
    stored_now.writes_left = writes;
    status = li_mapping_create(w.engine, &spec, NULL, &err);
    ck_assert(status == LI_OK || writes == 0);
    advance_s(&w, writes < 0 ? 100 : 5);
    world_free(&w);
    return stored_now.writes_left != 0;
}

START_TEST(test_esm_212_gs_25_killed_at_any_write_a_stream_loses_nothing_and_replays_only_what_was_not_saved)
{
    int untouched = 0, i;
    long k;

    for (k = 1; !untouched; k++) {
        begin(RECORDS);
        stored_new();
        untouched = live(k);
        f.last = FIRST + RECORDS; /* it may begin again further up */
        live(-1);
        check_all("write", k);
        for (i = 0; i < RECORDS; i++)
            ck_assert_msg(f.seen[i] <= 2, "write %ld: record %d comes %d times", k, FIRST + i, f.seen[i]);
        ck_assert_int_le(f.seen[0] + f.seen[RECORDS - 1], 3);
        stored_end();
    }
    ck_assert_int_gt(k, 5);
}
END_TEST

/* Throughput exceeded, then garbage, then nothing, and again; then all is well. */
START_TEST(test_gs_33_a_source_in_trouble_is_left_alone_for_a_while_and_loses_nothing)
{
    li_mapping_spec spec = usual();

    begin(RECORDS);
    world_new(&w);
    add_function(w.engine, "handle", handle, NULL);
    own.n_troubles = 6;
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_OK);
    advance_s(&w, 30); /* 1 + 2 + 4 + 8 + 8 + 8 */
    ck_assert_int_eq(f.runs, 0);
    ck_assert_int_eq(own.n_troubles, 0);
    advance_s(&w, 2);
    check_all("trouble", 6);
    world_free(&w);
}
END_TEST

START_TEST(test_gs_20_a_lane_that_is_taken_away_is_saved_and_stopped_and_goes_on_when_it_comes_back)
{
    li_mapping_spec spec = usual();
    li_source_lane lane;

    begin(6);
    world_new(&w);
    add_function(w.engine, "handle", handle, NULL);
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_OK);
    advance_s(&w, 1);
    ck_assert_int_eq(f.last, 105);
    own_lanes(NULL, &lane, 1, &(size_t){ 0 });
    own.host->post_event(own.host->host, LI_SOURCE_REVOKE, &lane, li_engine_now_ms(w.engine) + 5000);
    own.n_there = RECORDS;
    own.host->post_event(own.host->host, LI_SOURCE_READY, NULL, 0);
    advance_s(&w, 1);
    ck_assert_int_eq(own.n_stopped, 1); /* nothing ran: there was no need to wait */
    ck_assert_int_eq(f.last, 105);
    own.host->post_event(own.host->host, LI_SOURCE_LANES, NULL, 0);
    advance_s(&w, 1);
    ck_assert_int_eq(own.starts[1], 106);
    ck_assert_int_eq(f.seen[5], 1);
    check_all("revoked", 0);
    world_free(&w);
}
END_TEST

START_TEST(test_esm_364_a_store_that_fails_makes_the_stream_wait)
{
    li_mapping_spec spec = usual();

    begin(RECORDS);
    stored_new();
    stored_open(&w, NULL);
    add_function(w.engine, "handle", handle, NULL);
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_OK);
    stored_now.writes_left = 0;
    advance_s(&w, 100);
    ck_assert_int_eq(f.runs, 1); /* ESM-364: no second batch before the first is saved */
    stored_now.writes_left = -1;
    advance_s(&w, 100);
    check_all("store", 0);
    ck_assert_int_eq(f.seen[0], 1);
    world_free(&w);
    stored_end();
}
END_TEST

/* Its answer came when nobody took turns any more, as it is when an engine is stopped while a batch runs. */
START_TEST(test_gs_27_a_batch_that_ended_just_before_its_engine_does_not_come_again)
{
    li_mapping_spec spec = usual();
    int i;

    begin(3);
    stored_new();
    stored_open(&w, NULL);
    add_function(w.engine, "handle", handle, NULL);
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_OK);
    for (i = 0; i < 100 && f.runs == 0; i++)
        ck_assert_int_eq(li_engine_step(w.engine, NULL), LI_OK);
    world_free(&w);
    own.n_there = 6;
    live(-1);
    for (i = 0; i < 6; i++)
        ck_assert_msg(f.seen[i] == 1, "record %d comes %d times", FIRST + i, f.seen[i]);
    stored_end();
}
END_TEST

START_TEST(test_esm_105_a_change_before_the_lanes_are_known_does_not_begin_with_the_first_record)
{
    li_source_traits with_positions = traits;
    li_source_ops latest = ops;
    li_mapping_spec spec = usual();
    li_mapping *mapping = NULL;
    char uuid[40];

    begin(3);
    own.is_unlisted = 1;
    world_new(&w);
    add_function(w.engine, "handle", handle, NULL);
    with_positions.positions = 1u << LI_POSITION_LATEST;
    latest.traits = &with_positions;
    spec.source.ops = &latest;
    spec.position = LI_POSITION_LATEST;
    ck_assert_msg(li_mapping_create(w.engine, &spec, &mapping, &err) == LI_OK, "%s", err.text);
    snprintf(uuid, sizeof uuid, "%s", li_mapping_get_uuid(mapping));
    advance_s(&w, 2);
    spec.replaces = li_z(uuid);
    spec.batch_size = 2;
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    advance_s(&w, 2);
    own.is_unlisted = 0;
    advance_s(&w, 2);
    ck_assert_int_eq(own.from, LI_POSITION_LATEST);
    world_free(&w);
}
END_TEST

/* A source without LI_SOURCE_DATES takes the arrival from host->now_ms. */
START_TEST(test_a_step_of_the_wall_clock_expires_no_record)
{
    li_mapping_spec spec = usual();
    li_source_traits with_limits = traits;
    li_source_ops aging = ops;

    with_limits.features |= LI_TRAIT_LIMITS;
    aging.traits = &with_limits;
    spec.source.ops = &aging;
    begin(3);
    rig_set_up(NULL);
    set_date(BOOT_MS);
    rig_open();
    add_function(rig.w.engine, "handle", handle, NULL);
    set_date(TODAY_MS);
    spec.max_age_ms = HOUR_MS;
    ck_assert_msg(li_mapping_create(rig.w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    run_what_is_due();
    ck_assert_int_eq(f.last, FIRST + 2);
    rig_tear_down();
}
END_TEST

Suite *suite_sources_own(void);
Suite *suite_sources_own(void)
{
    Suite *s = suite_create("sources_own");
    TCase *t = tcase_create("own");

    tcase_set_timeout(t, 60);
    tcase_add_test(t, test_esm_350_a_stream_of_ones_own_is_read_in_order);
    tcase_add_test(t, test_esm_357_a_source_with_positions_of_its_own_is_told_what_is_finished);
    tcase_add_test(t, test_esm_350_a_stream_whose_records_are_leased_loses_none_while_its_function_fails);
    tcase_add_test(t, test_a_step_of_the_wall_clock_expires_no_record);
    tcase_add_test(t, test_esm_351_a_source_need_not_measure_its_texts);
    tcase_add_test(t, test_esm_351_lanes_that_cannot_be_taken_are_in_the_journal);
    tcase_add_test(t, test_esm_20_esm_248_a_source_says_how_it_does);
    tcase_add_test(t, test_esm_148_a_mapping_that_is_changed_shows_no_trouble_of_its_source_before);
    tcase_add_test(t, test_esm_179_a_source_that_refuses_us_stops_neither_what_it_gave_nor_its_mapping);
    tcase_add_test(t, test_gs_26_each_allocation_of_a_stream_may_fail_and_no_record_is_lost);
    tcase_add_test(t,
                   test_esm_212_gs_25_killed_at_any_write_a_stream_loses_nothing_and_replays_only_what_was_not_saved);
    tcase_add_test(t, test_gs_33_a_source_in_trouble_is_left_alone_for_a_while_and_loses_nothing);
    tcase_add_test(t, test_gs_20_a_lane_that_is_taken_away_is_saved_and_stopped_and_goes_on_when_it_comes_back);
    tcase_add_test(t, test_esm_364_a_store_that_fails_makes_the_stream_wait);
    tcase_add_test(t, test_gs_27_a_batch_that_ended_just_before_its_engine_does_not_come_again);
    tcase_add_test(t, test_esm_105_a_change_before_the_lanes_are_known_does_not_begin_with_the_first_record);
    tcase_add_loop_test(t, test_esm_248_a_function_that_fails_is_a_line_in_the_log_until_it_succeeds, 0, 2);
    suite_add_tcase(s, t);
    return s;
}

/* test_sqlite_tenants.c - tenants and order keys in an SQLite file: forgotten lanes, reused numbers, the schema version,
 * and kills at every write. Most tests call the queue without an engine. */
#include "storage/sqlite/sqlite.h"

#include <poll.h>

#include "support/numbered.h"
#include "support/wait.h"

enum { RUNNING = 1, FIRST_KILL = 1000, MAX_KILLS = 2000, KEY_WINDOW_MS = 1000, MAX_REPORTS = 64 };

/* What the last open has reported. Each event's payload and each key is the name of its lane. */
static struct {
    int n_keys;
    uint32_t key_lanes[MAX_REPORTS];
    char keys[MAX_REPORTS][32];
} reported;

static li_status note_key(void *engine, uint32_t lane, const char *key, size_t len, const li_id *id, uint64_t at_ms)
{
    (void)engine;
    (void)id;
    (void)at_ms;
    ck_assert_int_lt(reported.n_keys, MAX_REPORTS);
    reported.key_lanes[reported.n_keys] = lane;
    snprintf(reported.keys[reported.n_keys++], sizeof reported.keys[0], "%.*s", (int)len, key);
    return LI_OK;
}

static uint64_t keys_since(void *engine)
{
    (void)engine;
    return clock_ms - KEY_WINDOW_MS;
}

static li_queue open_with_io(int n, const li_io_ops *ops)
{
    static li_queue_host with_keys;
    li_sqlite_options options = LI_SQLITE_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;
    li_io io = { ops, NULL };
    li_queue queue;

    with_keys = host;
    with_keys.key = note_key;
    with_keys.keys_since = keys_since;
    reported.n_keys = 0;
    options.path = li_z(file_of(n, ""));
    options.io = &io;
    options.sync = LI_SYNC_NONE;
    options.page_bytes = 4096;
    ck_assert_msg(li_sqlite_open(&options, &queue, NULL, &err) == LI_OK, "%s", err.text);
    ck_assert_msg(queue.ops->open(queue.self, &with_keys, &err) == LI_OK, "%s", err.text);
    return queue;
}

static li_queue open_queue(int n)
{
    return open_with_io(n, &quick);
}

static uint32_t lane_of(const li_queue *q, const char *name)
{
    uint32_t lane;

    ck_assert_int_eq(q->ops->lane(q->self, name, strlen(name), &lane, NULL), LI_OK);
    return lane;
}

static size_t add_tag(char *tail, uint16_t tag, const void *bytes, size_t len)
{
    const uint16_t head[2] = { tag, 0 };
    const uint32_t n = (uint32_t)len;

    memcpy(tail, head, sizeof head);
    memcpy(tail + sizeof head, &n, sizeof n);
    memcpy(tail + sizeof head + sizeof n, bytes, len);
    return sizeof head + sizeof n + len;
}

static void note_status(void *user, li_status status)
{
    *(li_status *)user = status;
}

static li_status put_with_tail(const li_queue *q, const char *name, const char *payload, const char *tail, size_t len)
{
    li_queue_event e = { .payload = payload, .tail = tail };
    li_status status = LI_E_STATE;

    n_made++;
    memcpy(e.header.id.bytes, &n_made, sizeof n_made);
    e.header.accepted_ms = clock_ms;
    e.header.due_ms = clock_ms;
    e.header.lane = lane_of(q, name);
    e.header.payload_len = (uint32_t)strlen(payload);
    e.header.tail_len = (uint32_t)len;
    ck_assert_int_eq(q->ops->put(q->self, &e, 1, note_status, &status, NULL), LI_OK);
    q->ops->flush(q->self);
    return status;
}

/* A tag of 0 adds no key. */
static void put_named(const li_queue *q, const char *name, uint16_t tag)
{
    char tail[64];

    ck_assert_int_eq(put_with_tail(q, name, name, tail, tag ? add_tag(tail, tag, name, strlen(name)) : 0), LI_OK);
}

/* Acks the lane's events without a flush, and checks that all are its own. */
static size_t finish_lane(const li_queue *q, const char *name)
{
    li_lease leases[GROUP];
    size_t n;

    ck_assert_int_eq(q->ops->take(q->self, lane_of(q, name), UINT64_MAX, UINT64_MAX, GROUP, leases, &n), LI_OK);
    for (size_t i = 0; i < n; i++) {
        ck_assert_uint_eq(leases[i].header->payload_len, strlen(name));
        ck_assert_mem_eq(leases[i].payload, name, strlen(name));
        ck_assert_int_eq(q->ops->ack(q->self, &leases[i].token, 1), LI_OK);
    }
    return n;
}

static li_status forget(const li_queue *q, const char *name)
{
    return q->ops->forget_lane(q->self, lane_of(q, name));
}

static int64_t select_number(const li_queue *q, const char *sql)
{
    int64_t number = -1;

    ck_assert_int_eq(lii_sq_number_of(((lii_sq *)q->self)->db.writer, sql, &number), SQLITE_OK);
    return number;
}

/* This is all that release 0.9 looks at. */
static uint32_t version_in_header(int n)
{
    unsigned char header[100];
    int fd = open(file_of(n, ""), O_RDONLY);

    ck_assert_int_eq(read(fd, header, sizeof header), sizeof header);
    close(fd);
    return lii_sq_big32(header + 60);
}

/* ---- forgetting */

START_TEST(test_the_rows_of_forgotten_and_idle_tenants_leave_the_file)
{
    li_queue q = open_queue(RUNNING);
    char name[32];

    put_named(&q, "fn", 0);
    finish_lane(&q, "fn");
    for (int i = 0; i < 3000; i++) {
        snprintf(name, sizeof name, "fn@%d", i);
        put_named(&q, name, 0);
        if (i != 2500)
            finish_lane(&q, name);
        if (i < 1500)
            ck_assert_int_eq(forget(&q, name), LI_OK);
    }
    q.ops->flush(q.self);
    ck_assert_int_eq(select_number(&q, "SELECT count(*) FROM lane"), 1501);
    ck_assert_int_le(select_number(&q, "SELECT max(id) FROM lane"), 1502);
    close_queue(&q);
    q = open_queue(RUNNING);
    q.ops->flush(q.self);
    ck_assert_int_eq(select_number(&q, "SELECT count(*) FROM lane"), 2);
    close_queue(&q);
    q = open_queue(RUNNING);
    ck_assert_uint_eq(lane_of(&q, "fn@new"), 1);
    ck_assert_uint_eq(finish_lane(&q, "fn@2500"), 1);
    close_queue(&q);
}
END_TEST

START_TEST(test_an_idempotency_key_keeps_its_tenant_over_restarts_and_never_goes_to_another)
{
    li_queue q = open_queue(RUNNING);
    uint32_t lane = lane_of(&q, "fn@a");

    put_named(&q, "fn@a", LI_TAIL_IDEMPOTENCY_KEY);
    finish_lane(&q, "fn@a");
    for (int run = 0; run < 2; run++) {
        ck_assert_int_eq(forget(&q, "fn@a"), LI_E_BUSY);
        close_queue(&q);
        q = open_queue(RUNNING);
        q.ops->flush(q.self);
        ck_assert_uint_ne(lane_of(&q, "fn@b"), lane);
        ck_assert_int_eq(reported.n_keys, 1);
        ck_assert_uint_eq(reported.key_lanes[0], lane_of(&q, "fn@a"));
    }
    clock_ms += KEY_WINDOW_MS + 1;
    ck_assert_int_eq(forget(&q, "fn@a"), LI_OK);
    q.ops->flush(q.self);
    ck_assert_uint_eq(lane_of(&q, "fn@c"), lane);
    put_named(&q, "fn@c", 0);
    close_queue(&q);
    clock_ms -= KEY_WINDOW_MS; /* or the next run has a longer window */
    q = open_queue(RUNNING);
    ck_assert_int_eq(reported.n_keys, 0);
    close_queue(&q);
}
END_TEST

START_TEST(test_a_quarantined_row_keeps_the_name_of_its_tenant)
{
    li_queue q = open_queue(RUNNING);

    put_named(&q, "fn@a", 0);
    ck_assert_int_eq(lii_sq_run(((lii_sq *)q.self)->db.writer, "UPDATE event SET data = 'fn@x'"), LI_OK);
    for (int run = 0; run < 2; run++) {
        close_queue(&q);
        q = open_queue(RUNNING);
        q.ops->flush(q.self);
        ck_assert_int_eq(select_number(&q, "SELECT count(*) FROM quarantine"), 1);
        ck_assert_uint_eq(lane_of(&q, "fn@b"), 1);
        ck_assert_int_eq(forget(&q, "fn@a"), LI_E_BUSY);
    }
    close_queue(&q);
}
END_TEST

/* One commit cannot take all these acks, and a kill after it must not leave events without a lane. */
START_TEST(test_a_lane_outlives_the_rows_of_its_events)
{
    li_queue q = open_queue(RUNNING);
    lii_sq *inner = q.self;

    for (int i = 0; i < LII_SQ_BATCH + 1; i++)
        put_named(&q, "fn@a", 0);
    while (finish_lane(&q, "fn@a") > 0)
        continue;
    ck_assert_int_eq(forget(&q, "fn@a"), LI_OK);
    ck_assert(lii_sq_turn_locked(inner));
    lii_sq_commit(inner);
    ck_assert_int_eq(select_number(&q, "SELECT count(*) FROM event"), 1);
    ck_assert_int_eq(select_number(&q, "SELECT count(*) FROM lane"), 1);
    ck_assert_uint_eq(lane_of(&q, "fn@b"), 1);
    close_queue(&q);
}
END_TEST

/* ---- kills */

static int n_kills;
static int has_tenant_at_kill[MAX_KILLS];
static int has_tenant;

static int64_t keep_and_write(void *self, int32_t file, const void *data, size_t len, uint64_t at)
{
    ck_assert_int_lt(n_kills, MAX_KILLS);
    has_tenant_at_kill[n_kills] = has_tenant;
    freeze(RUNNING, FIRST_KILL + n_kills++);
    return quick.pwrite(self, file, data, len, at);
}

static const char *const tenants[] = { "fn@a", "fn@b", "fn@c" };

static void check_kill(int kill)
{
    uint32_t version = version_in_header(FIRST_KILL + kill);
    li_queue q = open_queue(FIRST_KILL + kill);
    li_queue_stats stats = { .size = sizeof stats };
    size_t n = 0;

    ck_assert_int_eq(select_number(&q, "SELECT count(*) FROM quarantine"), 0);
    for (int i = 0; i < reported.n_keys; i++)
        ck_assert_uint_eq(reported.key_lanes[i], lane_of(&q, reported.keys[i]));
    q.ops->stats(q.self, UINT32_MAX, &stats);
    for (int i = 0; i < 3; i++)
        n += finish_lane(&q, tenants[i]);
    ck_assert_uint_eq(n, stats.pending);
    if (n > 0 || has_tenant_at_kill[kill])
        ck_assert_uint_eq(version, LII_SQ_SCHEMA_TENANTS);
    close_queue(&q);
    remove_all(FIRST_KILL + kill);
}

/* Tenants come and go, also under a name that is being forgotten. Each kill is opened when all keys are still valid. */
START_TEST(test_no_kill_mixes_up_tenants_or_leaves_them_to_an_older_release)
{
    uint64_t first_ms = clock_ms;
    li_io_ops ops = quick;
    li_queue q = open_queue(RUNNING);

    close_queue(&q);
    ops.pwrite = keep_and_write;
    q = open_with_io(RUNNING, &ops);
    for (int i = 0; i < 9; i++) {
        const char *name = tenants[i * 2 / 3 % 3];

        put_named(&q, name, LI_TAIL_IDEMPOTENCY_KEY);
        has_tenant = 1;
        finish_lane(&q, name);
        clock_ms += KEY_WINDOW_MS + 1;
        ck_assert_int_eq(forget(&q, name), LI_OK);
        if (i % 2)
            q.ops->flush(q.self);
    }
    close_queue(&q);
    clock_ms = first_ms;
    ck_assert_int_gt(n_kills, 20);
    for (int kill = 0; kill < n_kills; kill++)
        check_kill(kill);
}
END_TEST

/* ---- the schema version */

START_TEST(test_only_the_first_tenant_or_order_key_raises_the_version)
{
    li_queue q = open_queue(RUNNING);

    put_named(&q, "fn", LI_TAIL_UNIQUE_KEY);
    lane_of(&q, "fn@unused");
    close_queue(&q);
    ck_assert_uint_eq(version_in_header(RUNNING), 3);
    q = open_queue(RUNNING);
    if (_i == 0)
        put_named(&q, "fn@a", 0);
    else
        put_named(&q, "fn", LI_TAIL_ORDER_KEY);
    ck_assert_uint_eq(version_in_header(RUNNING), 4);
    close_queue(&q);
    q = open_queue(RUNNING);
    close_queue(&q);
    ck_assert_uint_eq(version_in_header(RUNNING), 4);
}
END_TEST

START_TEST(test_the_first_tenant_is_refused_while_a_reader_prevents_the_checkpoint)
{
    li_queue q = open_queue(RUNNING);
    sqlite3 *reader = ((lii_sq *)q.self)->read.reader;

    ck_assert_int_eq(lii_sq_run(reader, "BEGIN; SELECT * FROM event"), LI_OK);
    ck_assert_int_eq(put_with_tail(&q, "fn@a", "fn@a", NULL, 0), LI_E_BUSY);
    ck_assert_ptr_nonnull(strstr(notes, "another program is reading"));
    put_named(&q, "fn", 0);
    ck_assert_int_eq(lii_sq_run(reader, "COMMIT"), LI_OK);
    put_named(&q, "fn@a", 0);
    ck_assert_uint_eq(version_in_header(RUNNING), 4);
    ck_assert_uint_eq(finish_lane(&q, "fn@a"), 1);
    close_queue(&q);
}
END_TEST

/* ---- order */

static li_status add_payload(void *user, const char *line, size_t len)
{
    const char *member = memmem(line, len, "\"payload\":\"", 11);

    if (member)
        strncat(user, member + 11, 1);
    return LI_OK;
}

START_TEST(test_an_export_lists_an_order_key_by_place)
{
    static const uint64_t places[] = { 1, 4, 2, 3 };
    li_queue q = open_queue(RUNNING);
    char payloads[16] = "";

    for (int i = 0; i < 4; i++) {
        const char payload[] = { (char)('0' + places[i]), '\0' };
        char tail[64];
        size_t len = add_tag(tail, LI_TAIL_ORDER_KEY, "k", 1);

        len += add_tag(tail + len, LI_TAIL_ORDER_PLACE, &places[i], sizeof places[i]);
        ck_assert_int_eq(put_with_tail(&q, "fn", payload, tail, len), LI_OK);
        ck_assert_int_eq(put_with_tail(&q, "fn", "-", NULL, 0), LI_OK);
    }
    close_queue(&q);
    ck_assert_int_eq(li_sqlite_export(file_of(RUNNING, ""), LI_Z, NULL, add_payload, payloads, NULL), LI_OK);
    ck_assert_str_eq(payloads, "1-2-3-4-");
}
END_TEST

enum { WRITES_WORK, WRITES_FAIL, NEXT_WRITE_IS_SLOW, WRITE_IS_UNDER_WAY };
static atomic_int writes;

static int64_t write_as_told(void *self, int32_t file, const void *data, size_t len, uint64_t at)
{
    if (writes == WRITES_FAIL)
        return -ENOSPC;
    if (writes == NEXT_WRITE_IS_SLOW) {
        writes = WRITE_IS_UNDER_WAY;
        poll(NULL, 0, 200);
        writes = WRITES_WORK;
    }
    return quick.pwrite(self, file, data, len, at);
}

/* The engine starts the next job of a key after this flush. */
START_TEST(test_a_flush_waits_for_an_ack_that_another_thread_is_committing)
{
    li_io_ops ops = quick;
    li_queue q;

    ops.pwrite = write_as_told;
    q = open_with_io(RUNNING, &ops);
    put_named(&q, "fn@a", LI_TAIL_ORDER_KEY);
    ck_assert_int_eq(q.ops->drive(q.self, 1), LI_OK);
    writes = NEXT_WRITE_IS_SLOW;
    finish_lane(&q, "fn@a");
    WAIT_WHILE(writes == NEXT_WRITE_IS_SLOW)
        ;
    q.ops->flush(q.self);
    ck_assert_int_eq(writes, WRITES_WORK);
    close_queue(&q);
}
END_TEST

static li_status put_with_receipt(const li_queue *q)
{
    static const li_store_change receipt = { .table = { "outbox", 6 }, .key = { "claim", 5 } };
    lii_sq *inner = q->self;

    inner->locked.receipt = &receipt;
    inner->locked.receipt_thread = pthread_self();
    return put_with_tail(q, "fn", "fn", NULL, 0);
}

START_TEST(test_no_row_of_the_outbox_overtakes_one_whose_commit_has_failed)
{
    li_io_ops ops = quick;
    li_queue q;

    ops.pwrite = write_as_told;
    q = open_with_io(RUNNING, &ops);
    ck_assert_int_eq(put_with_receipt(&q), LI_OK);
    writes = WRITES_FAIL;
    ck_assert_int_ne(put_with_receipt(&q), LI_OK);
    writes = WRITES_WORK;
    put_named(&q, "fn", 0);
    ck_assert_int_eq(put_with_receipt(&q), LI_E_IO);
    ck_assert_uint_eq(finish_lane(&q, "fn"), 2);
    close_queue(&q);
}
END_TEST

static int64_t offset_ms;

static int64_t stepped_offset(void *engine)
{
    (void)engine;
    return offset_ms;
}

static void resume_unchanged(void *engine, uint64_t steady_ms, int64_t offset)
{
    (void)engine;
    (void)steady_ms;
    (void)offset;
}

/* The loop's index chooses SQLite or memory. */
START_TEST(test_a_parked_event_stays_parked_when_its_date_moves)
{
    enum { HOUR_MS = 3600000 };
    lii_sharing sharing = { .dates = { .offset_ms = stepped_offset, .resume = resume_unchanged } };
    const uint64_t date_ms = clock_ms + 3 * HOUR_MS;
    li_queue_host dated = host;
    li_queue_event e = { .header = { .accepted_ms = clock_ms, .due_ms = date_ms + LI_QUEUE_PARKED_MS } };
    char tail[16];
    li_queue q;

    dated.internal = &sharing;
    ck_assert_int_eq(_i == 0 ? open_file(RUNNING, &q, NULL, NULL) : li_queue_memory_new(NULL, &q), LI_OK);
    ck_assert_int_eq(q.ops->open(q.self, &dated, NULL), LI_OK);
    e.header.lane = lane_of(&q, "fn@a");
    e.header.tail_len = (uint32_t)add_tag(tail, LI_TAIL_DATE, &date_ms, sizeof date_ms);
    e.tail = tail;
    ck_assert_int_eq(q.ops->put(q.self, &e, 1, told, NULL, NULL), LI_OK);
    if (q.ops->flush)
        q.ops->flush(q.self);
    offset_ms = HOUR_MS;
    ck_assert_int_eq(sharing.dates.follow(sharing.dates.self, offset_ms), LI_OK);
    ck_assert_uint_eq(q.ops->next_due(q.self, e.header.lane), e.header.due_ms - HOUR_MS);
    q.ops->close(q.self);
    offset_ms = 2 * HOUR_MS;
    ck_assert_int_eq(q.ops->open(q.self, &dated, NULL), LI_OK);
    if (_i == 0)
        ck_assert_uint_eq(q.ops->next_due(q.self, e.header.lane), e.header.due_ms - 2 * HOUR_MS);
    close_queue(&q);
}
END_TEST

Suite *suite_sqlite_tenants(void)
{
    Suite *suite = suite_create("sqlite_tenants");
    TCase *tcase = tcase_create("queue");

    tcase_add_checked_fixture(tcase, set_up, tear_down_place);
    tcase_set_timeout(tcase, 120);
    tcase_add_test(tcase, test_the_rows_of_forgotten_and_idle_tenants_leave_the_file);
    tcase_add_test(tcase, test_an_idempotency_key_keeps_its_tenant_over_restarts_and_never_goes_to_another);
    tcase_add_test(tcase, test_a_quarantined_row_keeps_the_name_of_its_tenant);
    tcase_add_test(tcase, test_a_lane_outlives_the_rows_of_its_events);
    tcase_add_test(tcase, test_no_kill_mixes_up_tenants_or_leaves_them_to_an_older_release);
    tcase_add_loop_test(tcase, test_only_the_first_tenant_or_order_key_raises_the_version, 0, 2);
    tcase_add_test(tcase, test_the_first_tenant_is_refused_while_a_reader_prevents_the_checkpoint);
    tcase_add_test(tcase, test_an_export_lists_an_order_key_by_place);
    tcase_add_test(tcase, test_a_flush_waits_for_an_ack_that_another_thread_is_committing);
    tcase_add_test(tcase, test_no_row_of_the_outbox_overtakes_one_whose_commit_has_failed);
    tcase_add_loop_test(tcase, test_a_parked_event_stays_parked_when_its_date_moves, 0, 2);
    suite_add_tcase(suite, tcase);
    return suite;
}

/* test_sqlite_kills.c - a queue opens, and has its events, after any sequence of kills.
 *
 * A kill leaves the files as they are, so one run yields all its kills: it copies the files before each change. Every
 * copy is checked and opened. A copy with a new shape also starts another such run, until no new shape appears. */
#include "storage/sqlite/sqlite.h"

#include "support/numbered.h"

/* The numbers of files, for file_of. */
enum { RUNNING = 1, OTHER = 2, FIRST_SHAPE = 100, MAX_SHAPES = 200, FIRST_KILL = 1000, MAX_KILLS = 1000 };

static const char *const killed_twice[] = { "killed-twice-lacking.db", "killed-twice-filling.db" };
enum { STORED_EVENTS = 5 }; /* in these files, and in schema-1.db */

static void copy_files(int from, int to)
{
    static const char *const ends[] = { "", "-wal", "-lock", "-new", "-new-journal", "-new-wal" };

    for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++)
        copy_file(file_of(from, ends[i]), file_of(to, ends[i]));
}

static void copy_stored(const char *name, const char *suffix, int to)
{
    char path[100];

    snprintf(path, sizeof path, "tests/data/%s%s", name, suffix);
    copy_file(path, file_of(to, suffix));
}

static uint64_t count_events(const li_queue *queue)
{
    li_queue_stats stats = { .size = sizeof stats };

    queue->ops->stats(queue->self, UINT32_MAX, &stats);
    return stats.pending;
}

/* ---- a run */

typedef struct event_range {
    uint64_t accepted;
    uint64_t sent;
} event_range;

static event_range events;
static event_range events_at_kill[MAX_KILLS];
static int n_kills;

static void keep_kill(void)
{
    ck_assert_int_lt(n_kills, MAX_KILLS);
    events_at_kill[n_kills] = events;
    copy_files(RUNNING, FIRST_KILL + n_kills);
    n_kills++;
}

static int64_t keep_and_write(void *self, int32_t file, const void *data, size_t len, uint64_t at)
{
    keep_kill();
    return quick.pwrite(self, file, data, len, at);
}

static int32_t keep_and_truncate(void *self, int32_t file, uint64_t len)
{
    keep_kill();
    return quick.truncate(self, file, len);
}

static int32_t keep_and_rename(void *self, const char *from, const char *to)
{
    keep_kill();
    return quick.rename(self, from, to);
}

static int32_t keep_and_unlink(void *self, const char *path)
{
    keep_kill();
    return quick.unlink(self, path);
}

static void accept_event(const li_queue *queue)
{
    events.sent++;
    put_events(queue, 1);
    events.accepted++;
}

static void checkpoint(lii_sq *q)
{
    int is_over;

    ck_assert_int_eq(lii_sq_log_turn(q, &is_over), SQLITE_OK);
    ck_assert(is_over);
}

/* The shape that a start has found no longer matters after that start, so only a sweep's first run does this. */
static void work(const li_queue *queue)
{
    ck_assert_int_eq(queue->ops->open(queue->self, &host, NULL), LI_OK);
    accept_event(queue);
    checkpoint(queue->self);
    ck_assert_int_eq(lii_sq_shrink(queue->self), SQLITE_OK);
    accept_event(queue);
    queue->ops->close(queue->self);
}

static void run_and_keep_kills(int does_work)
{
    li_sqlite_options options = LI_SQLITE_OPTIONS_INIT;
    li_io_ops ops = quick;
    li_io io = { &ops, NULL };
    li_queue queue;

    ops.pwrite = keep_and_write;
    ops.truncate = keep_and_truncate;
    ops.rename = keep_and_rename;
    ops.unlink = keep_and_unlink;
    options.path = li_z(file_of(RUNNING, ""));
    options.io = &io;
    options.page_bytes = 1024;
    n_kills = 0;
    ck_assert_int_eq(li_sqlite_open(&options, &queue, NULL, NULL), LI_OK);
    if (does_work)
        work(&queue);
    queue.ops->free(queue.self);
}

/* ---- the sweep */

typedef struct shape {
    char facts[60];  /* those on which a start bases its decisions */
    char kills[100]; /* the sequence that has led here */
    uint64_t n_events;
    int has_file;
    int opens_in_0_7;
} shape;

static shape shapes[MAX_SHAPES];
static int n_shapes;

static int exists(int n, const char *suffix)
{
    return access(file_of(n, suffix), F_OK) == 0;
}

static void read_shape(int n, shape *s)
{
    enum { SCHEMA_AT = 63 };
    lii_sq q = { .allocator = lii_malloc_allocator };
    lii_sq_log log = { 0 };
    lii_sq_outside file;
    int kind = LII_SQ_LOG_NONE;

    lii_io_read(&q.io, NULL, NULL);
    ck_assert_int_eq(lii_sq_paths(&q, lii_slice(file_of(n, ""), LI_Z)), LI_OK);
    ck_assert_int_eq(lii_sq_look(&q, &file, NULL), LI_OK);
    s->has_file = file.page_bytes > 0;
    if (s->has_file)
        ck_assert_msg(lii_sq_log_look(&q, &file, &log, &kind, NULL) == LI_OK, "kills at%s", s->kills);
    snprintf(s->facts, sizeof s->facts, "%d%d %d %u %u %d%d%d%d%d", exists(n, "-new"), exists(n, "-new-journal"),
             file.header[SCHEMA_AT], file.number & 255, log.number & 255, kind, log.is_empty, log.has_more,
             log.has_number_of_file, log.torn > 0);
    log.renumbers_file = 0;
    log.first_number = 0;
    s->opens_in_0_7 = lii_sq_log_kind(file.number, &log) == kind;
    lii_free(&q.allocator, q.path);
    lii_free(&q.allocator, q.side);
}

static int is_new_shape(const shape *s)
{
    for (int i = 0; i < n_shapes; i++)
        if (strcmp(shapes[i].facts, s->facts) == 0)
            return 0;
    return 1;
}

static void check_kill(const shape *before, int at)
{
    event_range wanted = events_at_kill[at];
    li_error err = LI_ERROR_INIT;
    int n = FIRST_KILL + at;
    shape *s = &shapes[n_shapes];
    char kills[sizeof s->kills];
    li_queue queue;

    ck_assert_int_lt(n_shapes, MAX_SHAPES);
    snprintf(kills, sizeof kills, "%.80s %d", before->kills, at);
    memcpy(s->kills, kills, sizeof kills);
    read_shape(n, s);
    if (is_new_shape(s)) {
        copy_files(n, FIRST_SHAPE + n_shapes);
        n_shapes++;
    }
    if (s->has_file && li_sqlite_check(file_of(n, ""), LI_Z, NULL, NULL, NULL, &err) != LI_OK)
        ck_abort_msg("kills at%s: %s", kills, err.text);
    ck_assert_msg(open_path(file_of(n, ""), &queue, &err) == LI_OK, "kills at%s: %s", kills, err.text);
    s->n_events = count_events(&queue);
    close_queue(&queue);
    ck_assert_msg(s->n_events >= wanted.accepted, "kills at%s: an event is lost", kills);
    ck_assert_msg(s->n_events <= wanted.sent, "kills at%s: there are too many events", kills);
    ck_assert_msg(!exists(n, "-wal-old"), "kills at%s: the log was taken for another file's", kills);
}

/* Begins with the files that have the number FIRST_SHAPE. */
static void sweep(uint64_t n_events)
{
    read_shape(FIRST_SHAPE, &shapes[0]);
    shapes[0].n_events = n_events;
    n_shapes = 1;
    for (int i = 0; i < n_shapes; i++) {
        events = (event_range){ shapes[i].n_events, shapes[i].n_events };
        copy_files(FIRST_SHAPE + i, RUNNING);
        run_and_keep_kills(i == 0);
        for (int at = 0; at < n_kills; at++)
            check_kill(&shapes[i], at);
    }
    ck_assert_int_gt(n_shapes, 15);
}

START_TEST(test_a_new_queue_opens_after_any_sequence_of_kills)
{
    sweep(0);
}
END_TEST

START_TEST(test_a_queue_that_is_migrated_opens_after_any_sequence_of_kills)
{
    copy_stored("schema-1.db", "", FIRST_SHAPE);
    sweep(STORED_EVENTS);
}
END_TEST

/* ---- the files that two kills of release 0.7 have left */

START_TEST(test_a_queue_that_release_0_7_refused_opens_after_any_further_kills)
{
    copy_stored(killed_twice[_i], "", FIRST_SHAPE);
    copy_stored(killed_twice[_i], "-wal", FIRST_SHAPE);
    sweep(STORED_EVENTS);
    ck_assert(!shapes[0].opens_in_0_7);
}
END_TEST

static void assert_log_is_missed(int n)
{
    li_error err = LI_ERROR_INIT;
    li_queue queue;

    ck_assert_int_eq(open_path(file_of(n, ""), &queue, &err), LI_E_CORRUPT);
    check_contains(err.text, "the write-ahead log is missing");
}

/* Opens a file, and replaces the log of a copy, which has an event, with the log that release 0.7 has left. */
static void assert_log_is_no_substitute(int n, const char *name)
{
    li_queue queue;

    ck_assert_int_eq(open_path(file_of(n, ""), &queue, NULL), LI_OK);
    put_events(&queue, 1);
    freeze(n, FIRST_KILL);
    close_queue(&queue);
    copy_stored(name, "-wal", FIRST_KILL);
    assert_log_is_missed(FIRST_KILL);
}

START_TEST(test_rel_23_such_a_log_is_refused_if_it_is_missing_stale_or_foreign)
{
    copy_stored(killed_twice[_i], "", RUNNING);
    assert_log_is_missed(RUNNING);
    copy_stored(killed_twice[_i], "-wal", RUNNING);
    assert_log_is_no_substitute(RUNNING, killed_twice[_i]);
    ck_assert_int_eq(unlink(file_of(FIRST_KILL, "-lock")), 0); /* the change counter alone shows that it is stale */
    assert_log_is_missed(FIRST_KILL);
    copy_stored("schema-1.db", "", OTHER);
    for (int i = 0; i < 5; i++) /* each start raises the change counter, so one of them has the counter that fits */
        assert_log_is_no_substitute(OTHER, killed_twice[_i]);
}
END_TEST

/* ---- a log that begins by deleting idempotency keys, as when a failed attempt to shrink the file is repeated */

static void open_with_old_key(li_queue *queue)
{
    lii_sq *q;

    copy_stored("schema-1.db", "", RUNNING);
    ck_assert_int_eq(open_path(file_of(RUNNING, ""), queue, NULL), LI_OK);
    q = queue->self;
    ck_assert_int_eq(lii_sq_run(q->db.writer, "INSERT INTO idempotency VALUES (0, 'old', '', 1, 0)"), LI_OK);
    q->db.has_keys = 1;
    checkpoint(q);
}

static void assert_survives_kill(li_queue *queue)
{
    li_error err = LI_ERROR_INIT;

    freeze(RUNNING, OTHER);
    close_queue(queue);
    ck_assert_msg(open_path(file_of(OTHER, ""), queue, &err) == LI_OK, "%s", err.text);
    ck_assert_uint_eq(count_events(queue), STORED_EVENTS);
    close_queue(queue);
}

START_TEST(test_a_queue_opens_after_a_kill_that_follows_the_deletion_of_old_keys)
{
    li_queue_host with_keys = host;
    li_queue queue;
    lii_sq *q;

    open_with_old_key(&queue);
    q = queue.self;
    with_keys.keys_since = now_ms;
    q->host = &with_keys;
    lii_sq_keys_forget(q);
    assert_survives_kill(&queue);
}
END_TEST

START_TEST(test_a_log_is_accepted_if_only_its_second_transaction_has_a_number)
{
    li_queue queue;
    lii_sq *q;

    open_with_old_key(&queue);
    q = queue.self;
    ck_assert_int_eq(lii_sq_run(q->db.writer, "DELETE FROM idempotency WHERE accepted_ms = 1"), LI_OK);
    ck_assert_int_eq(lii_sq_shrink(q), SQLITE_OK);
    assert_survives_kill(&queue);
}
END_TEST

Suite *suite_sqlite_kills(void)
{
    Suite *suite = suite_create("sqlite_kills");
    TCase *tcase = tcase_create("kills");

    tcase_add_checked_fixture(tcase, set_up, tear_down_place);
    tcase_set_timeout(tcase, 240);
    tcase_add_test(tcase, test_a_new_queue_opens_after_any_sequence_of_kills);
    tcase_add_test(tcase, test_a_queue_that_is_migrated_opens_after_any_sequence_of_kills);
    tcase_add_loop_test(tcase, test_a_queue_that_release_0_7_refused_opens_after_any_further_kills, 0, 2);
    tcase_add_loop_test(tcase, test_rel_23_such_a_log_is_refused_if_it_is_missing_stale_or_foreign, 0, 2);
    tcase_add_test(tcase, test_a_queue_opens_after_a_kill_that_follows_the_deletion_of_old_keys);
    tcase_add_test(tcase, test_a_log_is_accepted_if_only_its_second_transaction_has_a_number);
    suite_add_tcase(suite, tcase);
    return suite;
}

/* inspect.c - a file looked over, read out or copied, without changing it; another process may have it open. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/format/lines.h"
#include "base/percent.h"
#include "base/random.h"
#include "storage/sqlite/sqlite.h"

typedef struct inspector {
    lii_sq q;                    /* path, side, allocator and sums; nothing else of it */
    sqlite3 *db;
    int is_in_use;               /* by an engine: it is read with SQLite's locks then */
    int log;                     /* LII_SQ_LOG_*, of a file that is not in use */
    lii_sq_log beside;           /* that log */
    li_error log_error;          /* it is damaged */
    lii_os_info found;           /* the file, when the inspection began */
    li_sqlite_report report;
    void (*say)(void *user, const char *line);
    li_status (*write)(void *user, const char *text, size_t text_len);
    void *user;
    lii_buf line;
    lii_sq_steady steady;        /* an export has dates */
    lii_sq_export_order order;
    uint64_t n_bad;              /* what check or export found wrong */
} inspector;

static void say(inspector *in, const char *format, ...) __attribute__((format(printf, 2, 3)));

static void say(inspector *in, const char *format, ...)
{
    char text[400];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    in->n_bad++;
    if (in->say)
        in->say(in->user, text);
}

static li_status number(inspector *in, const char *sql, uint64_t *out, li_error *err)
{
    sqlite3_stmt *st;
    int rc = sqlite3_prepare_v2(in->db, sql, -1, &st, NULL);

    if (rc != SQLITE_OK)
        return lii_sq_error(&in->q, in->db, "reading it", err);
    rc = sqlite3_step(st);
    if (rc == SQLITE_ROW)
        *out = (uint64_t)sqlite3_column_int64(st, 0);
    if (sqlite3_finalize(st) != SQLITE_OK)
        return lii_sq_error(&in->q, in->db, "reading it", err);
    return LI_OK;
}

static li_status check_kind(inspector *in, li_error *err)
{
    uint64_t application = 0, schema = 0;
    li_status status = number(in, "PRAGMA application_id", &application, err);

    if (status == LI_OK)
        status = number(in, "PRAGMA user_version", &schema, err);
    if (status != LI_OK)
        return status;
    if (application != LII_SQ_APPLICATION)
        return lii_fail(err, LI_E_CORRUPT, LI_DETAIL_SQLITE_FOREIGN, in->q.path, LI_Z, "%s is not a lambdainvoke queue file", in->q.path);
    if (schema > LII_SQ_SCHEMA_TENANTS)
        return lii_fail(err, LI_E_NOTSUP, LI_DETAIL_SQLITE_NEWER, in->q.path, LI_Z,
                        "%s has schema version %llu, but this library supports version %d",
                        in->q.path, (unsigned long long)schema, LII_SQ_SCHEMA_TENANTS);
    in->report.schema = (uint32_t)schema;
    /* A table `meta` that is damaged must not keep the events from being exported. */
    return lii_sq_byte_order_check(&in->q, in->db, NULL) == LI_E_NOTSUP ? lii_sq_byte_order_check(&in->q, in->db, err) : LI_OK;
}

static void inspector_fini(inspector *in)
{
    sqlite3_close(in->db);
    lii_sq_locking_end(&in->q.locking);
    lii_buf_fini(&in->line);
    lii_sq_export_order_fini(&in->order);
    lii_free(&in->q.allocator, in->q.path);
    lii_free(&in->q.allocator, in->q.side);
}

/* As SQLite has it in a URI, with what says that nobody changes the file: it is read alone, without a log and its index. */
static char *alone_uri(const inspector *in)
{
    lii_buf uri;

    lii_buf_init(&uri, &in->q.allocator);
    lii_buf_add_z(&uri, "file:");
    lii_percent_encode(&uri, lii_slice(in->q.path, LI_Z), "/" LII_UNRESERVED);
    lii_buf_add(&uri, "?immutable=1", sizeof "?immutable=1");
    if (uri.status == LI_OK)
        return uri.data;
    lii_buf_fini(&uri);
    return NULL;
}

static int has_connection(const char *path)
{
    lii_os_lockable *file;
    int type;

    if (!lii_os_has_lockables())
        return lii_os_is_byte_locked(path, LII_SQ_SHARED_FIRST);
    if (lii_os_lockable_open(path, O_RDONLY, NULL, &file) < 0)
        return 0;
    type = lii_os_lockable_test(file, LII_SQ_SHARED_FIRST, 1);
    lii_os_lockable_close(file);
    return type > LII_OS_UNLOCKED;
}

/* An engine locks FILE-lock, and each connection locks FILE. FILE is tested second, because without lockable files that test would
 * drop the locks of an engine in this process. */
static int is_in_use(inspector *in)
{
    strcpy(in->q.side + strlen(in->q.path), "-lock");
    return lii_os_is_locked(in->q.side) || has_connection(in->q.path);
}

/* With is_lenient, SQLite also reads what is left of a truncated file. It does so if the schema is writable, although nothing can be
 * written here. */
static li_status open_file(inspector *in, const char *name, int flags, int is_lenient, li_error *err)
{
    const int takes_no_locks = in->q.locking.takes_no_locks;
    const char *vfs = lii_sq_locking_begin(&in->q.locking, NULL);

    if (!vfs && takes_no_locks)
        vfs = LII_OS_SQLITE_VFS_WITHOUT_LOCKS;
    if (sqlite3_open_v2(name, &in->db, SQLITE_OPEN_READONLY | SQLITE_OPEN_NOMUTEX | flags, vfs) != SQLITE_OK)
        return in->db ? lii_sq_error(&in->q, in->db, "opening it", err) : LI_E_NOMEM;
    sqlite3_extended_result_codes(in->db, 1);
    sqlite3_busy_timeout(in->db, 10000);
    sqlite3_db_config(in->db, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
    /* with a lock of its own SQLite has the log's index in memory, and makes no file for it */
    if ((takes_no_locks && lii_sq_run(in->db, "PRAGMA locking_mode = EXCLUSIVE") != LI_OK) ||
        lii_sq_run(in->db, is_lenient ? "PRAGMA trusted_schema = OFF; PRAGMA writable_schema = ON; BEGIN"
                                      : "PRAGMA trusted_schema = OFF; BEGIN") != LI_OK)
        return lii_sq_error(&in->q, in->db, "opening it", err);
    return check_kind(in, err);
}

/* A file that nobody has is read as it lies there, and nothing is written: no lock, no index of the log. */
static li_status open_still(inspector *in, const lii_sq_outside *file, int is_lenient, li_error *err)
{
    li_status status = lii_sq_log_look(&in->q, file, &in->beside, &in->log, &in->log_error);
    char *uri;

    if (status != LI_OK && status != LI_E_CORRUPT) {
        lii_error_copy(err, &in->log_error);
        return status;
    }
    if (in->log == LII_SQ_LOG_OWN) {
        in->q.locking.takes_no_locks = 1;
        return open_file(in, in->q.path, 0, is_lenient, err);
    }
    uri = alone_uri(in);
    status = uri ? open_file(in, uri, SQLITE_OPEN_URI, is_lenient, err) : LI_E_NOMEM;
    lii_free(&in->q.allocator, uri);
    return status;
}

static li_status inspector_init(inspector *in, const char *path, size_t path_len, int is_lenient, li_error *err)
{
    static const li_sqlite_report empty = LI_SQLITE_REPORT_INIT;
    static const li_error fine = LI_ERROR_INIT;
    lii_sq_outside file;
    li_status status;
    int got;

    memset(in, 0, sizeof *in);
    lii_io_read(&in->q.io, NULL, NULL);
    in->q.allocator = lii_malloc_allocator;
    in->report = empty;
    in->log_error = fine;
    lii_crc_init(&in->q.crc);
    lii_buf_init(&in->line, &in->q.allocator);
    lii_sq_export_order_init(&in->order, &in->q.allocator);
    if (lii_sq_paths(&in->q, lii_slice(path, path_len)) != LI_OK)
        return lii_fail(err, LI_E_NOMEM, LI_DETAIL_NONE, NULL, 0, "out of memory");
    if ((got = lii_os_stat(in->q.path, &in->found)) < 0)
        return lii_fail(err, got == -ENOENT ? LI_E_NOT_FOUND : LI_E_IO, LI_DETAIL_SQLITE_FILE, in->q.path, LI_Z, "%s: %s",
                        in->q.path, strerror(-got));
    in->report.file_bytes = in->found.size;
    in->is_in_use = in->found.type == LII_OS_FILE && is_in_use(in);
    if (in->is_in_use)
        return open_file(in, in->q.path, 0, is_lenient, err);
    status = lii_sq_look(&in->q, &file, err);
    if (status == LI_OK && file.page_bytes == 0)
        status = lii_fail(err, LI_E_CORRUPT, LI_DETAIL_SQLITE_FOREIGN, in->q.path, LI_Z, "%s is empty", in->q.path);
    return status == LI_OK ? open_still(in, &file, is_lenient, err) : status;
}

/* What was read without locks is right if nobody has begun to write meanwhile. */
static li_status check_still(const inspector *in, li_error *err)
{
    lii_os_info now;

    if (in->is_in_use || (lii_os_stat(in->q.path, &now) == 0 && now.modified_ns == in->found.modified_ns))
        return LI_OK;
    return lii_fail(err, LI_E_BUSY, LI_DETAIL_SQLITE_BUSY, in->q.path, LI_Z,
                    "%s was opened by another process while it was being read; try again", in->q.path);
}

static void read_clock(inspector *in)
{
    char kind[16] = "";

    if (lii_sq_meta_get(in->db, "clock", kind, sizeof kind - 1) != LI_OK || lii_sq_steady_read(in->db, &in->steady) != LI_OK)
        say(in, "clock: %s", sqlite3_errmsg(in->db));
    in->report.is_virtual = strcmp(kind, "virtual") == 0;
}

/* ---- check */

/* What opening it has found. The log of a file that is in use is in the hands of SQLite. */
static void report_log(inspector *in)
{
    in->report.torn_frames = in->log == LII_SQ_LOG_OWN ? in->beside.torn : 0;
    if (in->log_error.text[0])
        say(in, "%s", in->log_error.text);
    else if (in->log == LII_SQ_LOG_OTHER && in->say)
        in->say(in->user, "the write-ahead log belongs to another file or an older state; the database is complete without it");
    else if (in->log == LII_SQ_LOG_LOST)
        say(in, "the write-ahead log is missing, so only the database file is checked");
}

static void check_structure(inspector *in)
{
    sqlite3_stmt *st;
    int rc = sqlite3_prepare_v2(in->db, "PRAGMA integrity_check(20)", -1, &st, NULL);

    while (rc == SQLITE_OK && sqlite3_step(st) == SQLITE_ROW) {
        const char *text = (const char *)sqlite3_column_text(st, 0);

        if (text && strcmp(text, "ok") != 0)
            say(in, "structure: %s", text);
    }
    if (rc != SQLITE_OK || sqlite3_finalize(st) != SQLITE_OK)
        say(in, "structure: %s", sqlite3_errmsg(in->db));
}

static void count_intact(void *n, const lii_quarantined *row)
{
    if (row->is_intact)
        ++*(uint64_t *)n;
}

/* The damaged rows of the quarantine are only counted, because nothing is left to do about them. */
static void check_quarantine(inspector *in)
{
    uint64_t n_intact = 0;
    li_status status = lii_sq_quarantine_walk(&in->q, in->db, 0, SIZE_MAX, count_intact, &n_intact);

    if (status != LI_OK)
        say(in, "quarantine: %s", li_strerror(status));
    if (n_intact == 0)
        return;
    say(in, "quarantine: %llu events are intact and do not run; use: lambdainvoke jobs FILE restore --all", (unsigned long long)n_intact);
    in->n_bad--;                 /* that is no damage, and a script may replace a file that fails its check */
}

/* ---- rows: from the first on, and where that ends in damage, from the last back */

static const char row_sql[] = "SELECT e.seq, e.head, e.data, s.head, o.record, o.outcome FROM event e LEFT JOIN state s ON s.seq = e.seq "
                              "LEFT JOIN outcome o ON o.seq = e.seq AND o.outcome <> 0";

static li_status write_line(inspector *in)
{
    return in->line.status == LI_OK ? in->write(in->user, in->line.data, in->line.len) : in->line.status;
}

static const char *lane_name(inspector *in, uint32_t number, size_t *len, sqlite3_stmt **st)
{
    *len = 0;
    if (sqlite3_prepare_v2(in->db, "SELECT name FROM lane WHERE id = ?", -1, st, NULL) != SQLITE_OK)
        return NULL;
    sqlite3_bind_int64(*st, 1, number);
    if (sqlite3_step(*st) != SQLITE_ROW)
        return NULL;
    *len = (size_t)sqlite3_column_bytes(*st, 0);
    return sqlite3_column_blob(*st, 0);
}

static li_status one_event(inspector *in, sqlite3_stmt *st)
{
    uint64_t seq = (uint64_t)sqlite3_column_int64(st, 0);
    const char *data = sqlite3_column_blob(st, 2), *lane;
    size_t len = (size_t)sqlite3_column_bytes(st, 2), lane_len;
    li_event_header header;
    sqlite3_stmt *names = NULL;
    li_status status = LI_OK;
    uint32_t more;

    if (lii_sq_head_read(&in->q, sqlite3_column_blob(st, 1), (size_t)sqlite3_column_bytes(st, 1), seq, data, len, &header, &more) != 0 ||
        (size_t)header.payload_len + header.tail_len != len) {
        in->report.damaged++;
        say(in, "event %llu: checksum mismatch", (unsigned long long)seq);
        return LI_OK;
    }
    if (sqlite3_column_type(st, 3) != SQLITE_NULL &&
        lii_sq_state_read(&in->q, sqlite3_column_blob(st, 3), (size_t)sqlite3_column_bytes(st, 3), seq, &header, &more) != 0)
        say(in, "event %llu: its attempt counters are damaged or belong to another event; the event itself is intact",
            (unsigned long long)seq);
    header.accepted_ms = lii_shift_ms(header.accepted_ms, in->steady.offset_ms);
    if (data && lii_tail_seek(data + header.payload_len, header.tail_len, LI_TAIL_ORDER_KEY).ptr)
        header.due_ms -= lii_sq_parking(header.due_ms); /* an import parks it again */
    header.due_ms = lii_shift_ms(header.due_ms, in->steady.offset_ms);
    in->report.events++;
    in->report.bytes += header.payload_len;
    lane = lane_name(in, header.lane, &lane_len, &names);
    if (in->write) {
        lii_line_event line = { &header, seq, { lane, lane_len }, data, data ? data + header.payload_len : NULL,
                                { sqlite3_column_blob(st, 4), (size_t)sqlite3_column_bytes(st, 4) }, sqlite3_column_int(st, 5), 0 };

        lii_line_event_write(&in->line, &line);
        status = write_line(in);
    }
    sqlite3_finalize(names);
    return status;
}

/* Handles the event of a row, or the one that takes its position in an export. */
static li_status next_event(inspector *in, sqlite3_stmt *row)
{
    int64_t seq = lii_sq_export_order_swap(&in->order, sqlite3_column_int64(row, 0));
    li_status status = LI_OK;
    sqlite3_stmt *st = NULL;
    char sql[400];

    if (seq == sqlite3_column_int64(row, 0))
        return one_event(in, row);
    snprintf(sql, sizeof sql, "%s WHERE e.seq = %lld", row_sql, (long long)seq);
    if (sqlite3_prepare_v2(in->db, sql, -1, &st, NULL) == SQLITE_OK && sqlite3_step(st) == SQLITE_ROW)
        status = one_event(in, st);
    else
        say(in, "event %lld: %s", (long long)seq, sqlite3_errmsg(in->db));
    sqlite3_finalize(st);
    return status;
}

/* Events on from *at, in one direction, until the end or damage. */
static int walk(inspector *in, int is_back, int64_t *at, int64_t stop, li_status *status)
{
    char sql[400];
    sqlite3_stmt *st;
    int rc;

    snprintf(sql, sizeof sql, "%s WHERE e.seq %s ? ORDER BY e.seq %s", row_sql, is_back ? "<" : ">", is_back ? "DESC" : "ASC");
    rc = sqlite3_prepare_v2(in->db, sql, -1, &st, NULL);
    if (rc != SQLITE_OK)
        return rc;
    sqlite3_bind_int64(st, 1, *at);
    while ((rc = sqlite3_step(st)) == SQLITE_ROW && *status == LI_OK) {
        int64_t seq = sqlite3_column_int64(st, 0);

        if (is_back && seq <= stop)
            break;
        *status = next_event(in, st);
        *at = seq;
    }
    sqlite3_finalize(st);
    return rc == SQLITE_ROW ? SQLITE_DONE : rc;
}

/* Between two places of damage: each event by its number, those that can be found. Where no last one is known, as many as fit
 * into the file. */
static li_status probe(inspector *in, int64_t first, int64_t last)
{
    int64_t at = first < 0 ? 1 : first + 1, most = at + (int64_t)(in->report.file_bytes / sizeof(li_event_header));
    li_status status = LI_OK;
    sqlite3_stmt *st;
    char sql[400];

    snprintf(sql, sizeof sql, "%s WHERE e.seq = ?", row_sql);
    if (sqlite3_prepare_v2(in->db, sql, -1, &st, NULL) != SQLITE_OK)
        return LI_OK;            /* said already */
    for (; at < (last < most ? last : most) && status == LI_OK; at++) {
        sqlite3_bind_int64(st, 1, at);
        if (sqlite3_step(st) == SQLITE_ROW)
            status = next_event(in, st);
        sqlite3_reset(st);
    }
    sqlite3_finalize(st);
    return status;
}

static li_status each_event(inspector *in)
{
    int64_t first = INT64_MIN, last = INT64_MAX;
    li_status status = LI_OK;
    int rc = walk(in, 0, &first, 0, &status);

    if (rc == SQLITE_DONE || status != LI_OK)
        return status;
    say(in, "events after %lld: %s", first < 0 ? 0 : (long long)first, sqlite3_errmsg(in->db));
    rc = walk(in, 1, &last, first, &status);
    if (rc == SQLITE_DONE || status != LI_OK)
        return status;
    say(in, "events before %lld: %s", (long long)last, sqlite3_errmsg(in->db));
    return probe(in, first, last);
}

static li_status one_setting(inspector *in, sqlite3_stmt *st)
{
    const char *part[3];
    size_t len[3];
    uint32_t sum = 0;
    int i;

    for (i = 0; i < 3; i++) {
        part[i] = sqlite3_column_blob(st, i);
        len[i] = (size_t)sqlite3_column_bytes(st, i);
        sum = lii_crc(&in->q.crc, sum, part[i], len[i]);
    }
    if (sum != (uint32_t)sqlite3_column_int64(st, 3)) {
        in->report.damaged++;
        say(in, "setting %.*s %.*s: checksum mismatch", (int)(len[0] & 63), part[0] ? part[0] : "", (int)(len[1] & 127),
            part[1] ? part[1] : "");
        return LI_OK;
    }
    in->report.settings++;
    if (!in->write || lii_slice_is(lii_slice(part[0], len[0]), LII_LINES_IMPORTED))
        return LI_OK;
    lii_line_setting_write(&in->line, lii_slice(part[0], len[0]), lii_slice(part[1], len[1]), lii_slice(part[2], len[2]));
    return write_line(in);
}

static li_status each_setting(inspector *in)
{
    li_status status = LI_OK;
    sqlite3_stmt *st;
    int rc = sqlite3_prepare_v2(in->db, "SELECT tab, key, value, sum FROM setting ORDER BY tab, key", -1, &st, NULL);

    while (rc == SQLITE_OK && status == LI_OK && sqlite3_step(st) == SQLITE_ROW)
        status = one_setting(in, st);
    if (rc != SQLITE_OK || sqlite3_finalize(st) != SQLITE_OK)
        say(in, "settings: %s", sqlite3_errmsg(in->db));
    return status;
}

static li_status end(inspector *in, li_status status, li_sqlite_report *report, li_error *err)
{
    number(in, "SELECT count(*) FROM quarantine", &in->report.quarantined, NULL);
    if (report)
        lii_options_write(report, &in->report, sizeof in->report);
    if (status == LI_OK)
        status = check_still(in, err);
    if (status == LI_OK && in->log == LII_SQ_LOG_LOST)
        return lii_sq_log_lost(&in->q, &in->beside, err);
    if (status == LI_OK && in->n_bad > 0)
        status = lii_fail(err, LI_E_CORRUPT, LI_DETAIL_SQLITE_DAMAGED, in->q.path, LI_Z,
                          "%s: %llu problems found; %llu events can be read", in->q.path, (unsigned long long)in->n_bad,
                          (unsigned long long)in->report.events);
    return status;
}

li_status li_sqlite_check(const char *path, size_t path_len, li_sqlite_report *report,
                          void (*say_line)(void *user, const char *line), void *user, li_error *err)
{
    inspector in;
    li_status status = inspector_init(&in, path, path_len, 1, err);

    in.say = say_line;
    in.user = user;
    if (status == LI_OK) {
        report_log(&in);
        read_clock(&in);
        check_structure(&in);
        check_quarantine(&in);
        status = each_event(&in);
        if (status == LI_OK)
            status = each_setting(&in);
        status = end(&in, status, report, err);
    }
    inspector_fini(&in);
    return status;
}

li_status li_sqlite_export(const char *path, size_t path_len, li_sqlite_report *report,
                           li_status (*write)(void *user, const char *text, size_t text_len), void *user, li_error *err)
{
    inspector in;
    li_status status = inspector_init(&in, path, path_len, 1, err);

    in.write = write;
    in.user = user;
    if (status == LI_OK) {
        read_clock(&in);
        in.n_bad = 0;            /* it is of no line */
        report_log(&in);
        if (in.report.schema >= LII_SQ_SCHEMA_TENANTS)
            status = lii_sq_export_order_read(&in.order, &in.q, in.db);
        if (status == LI_OK)
            status = each_event(&in);
        if (status == LI_OK)
            status = each_setting(&in);
        status = end(&in, status, report, err);
    }
    inspector_fini(&in);
    return status;
}

/* ---- backup */

static li_status copy_pages(inspector *in, const char *to, li_error *err)
{
    sqlite3 *copy = NULL;
    sqlite3_backup *backup;
    li_status status = LI_OK;
    int rc = sqlite3_open_v2(to, &copy, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, NULL), last = SQLITE_DONE;

    if (rc == SQLITE_OK)
        rc = sqlite3_exec(copy, LII_SQ_FULL_FSYNC, NULL, NULL, NULL);
    if (rc == SQLITE_OK) {
        backup = sqlite3_backup_init(copy, "main", in->db, "main");
        if (backup)
            last = sqlite3_backup_step(backup, -1);
        rc = backup ? sqlite3_backup_finish(backup) : sqlite3_errcode(copy);
    }
    if (rc == SQLITE_OK && last != SQLITE_DONE)
        rc = last;               /* SQLITE_BUSY is no error to the end of a copy */
    if (rc != SQLITE_OK)
        status = lii_fail(err, lii_sq_status(rc), LI_DETAIL_SQLITE_FILE, to, LI_Z, "%s: %s", to,
                          copy ? sqlite3_errmsg(copy) : sqlite3_errstr(rc));
    sqlite3_close(copy);
    return status;
}

/* What is there already under the name of the copy, or beside it: SQLite would take that for the copy's. */
static li_status check_target(lii_sq *to, li_error *err)
{
    static const char *const suffixes[] = { "", "-wal", "-journal" };
    size_t i;

    for (i = 0; i < sizeof suffixes / sizeof suffixes[0]; i++) {
        strcpy(to->side + strlen(to->path), suffixes[i]);
        if (lii_os_name_exists(to->side))
            return lii_fail(err, LI_E_CONFLICT, LI_DETAIL_SQLITE_FILE, to->side, LI_Z, "%s: %s", to->side, strerror(EEXIST));
    }
    return lii_sq_new_name_check(to->path, err);
}

/* The copy gets its name when it is whole. What an interrupted one leaves has another. */
static li_status make_copy(inspector *in, lii_sq *to, li_error *err)
{
    int fd = -EEXIST, got, i;
    li_status status;

    for (i = 0; i < 100 && fd == -EEXIST; i++) {
        snprintf(to->side + strlen(to->path), LII_SQ_SUFFIX, "-part-%06x", (unsigned)(lii_random_system_seed() & 0xffffff));
        fd = lii_io_open(&in->q.io, to->side, O_RDWR | O_CREAT | O_EXCL, 0600);
    }
    if (fd < 0)
        return lii_fail(err, lii_io_status(fd), LI_DETAIL_SQLITE_FILE, to->path, LI_Z, "%s: %s", to->side, strerror(-fd));
    lii_io_close(&in->q.io, fd);
    status = copy_pages(in, to->side, err);
    if (status == LI_OK)
        status = check_still(in, err);
    if (status == LI_OK) {
        got = lii_os_link(to->side, to->path);
        if (got == -EPERM || got == -ENOTSUP || got == -EMLINK)      /* a file system without links */
            got = lii_io_rename(&in->q.io, to->side, to->path);
        if (got == 0)
            got = lii_io_sync_parent(&in->q.io, to->path);
        if (got < 0)
            status = lii_fail(err, got == -EEXIST ? LI_E_CONFLICT : lii_io_status(got), LI_DETAIL_SQLITE_FILE, to->path, LI_Z, "%s: %s",
                              to->path, strerror(-got));
    }
    lii_io_unlink(&in->q.io, to->side);
    return status;
}

li_status li_sqlite_backup(const char *path, size_t path_len, const char *to, size_t to_len, li_error *err)
{
    inspector in;
    li_status status = inspector_init(&in, path, path_len, 0, err);
    lii_sq target;

    memset(&target, 0, sizeof target);
    target.allocator = in.q.allocator;
    if (status == LI_OK && in.log == LII_SQ_LOG_LOST)
        status = lii_sq_log_lost(&in.q, &in.beside, err);
    if (status == LI_OK && in.log_error.text[0]) {
        lii_error_copy(err, &in.log_error);
        status = LI_E_CORRUPT;   /* a copy of what is in front of the damage would pass for whole */
    }
    if (status == LI_OK)
        status = lii_sq_paths(&target, lii_slice(to, to_len));
    if (status == LI_OK)
        status = check_target(&target, err);
    if (status == LI_OK)
        status = make_copy(&in, &target, err);
    lii_free(&target.allocator, target.path);
    lii_free(&target.allocator, target.side);
    inspector_fini(&in);
    return status;
}

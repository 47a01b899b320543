/* tie.c - FILE and its log bear numbers that fit, so that no other log is played over FILE, and one that is lost is
 * missed.
 *
 * The number is SQLite's count of changes of the schema: it stands in the first page, and any value will do. It is
 * written by transactions, as all else, so that other programs may read, copy and recover the file. Each number follows
 * the one before, and a log is FILE's if it has the number of FILE, or begins with the next. The last byte says what
 * FILE is alone:
 *
 *   LACKING   the rest is in a log
 *   FILLING   a log is being put into it
 *   WHOLE     it needs none: it was closed, or another program has put the log into it
 *
 * The first transaction of a log makes FILE with that log WHOLE. Before the log goes into FILE, FILE is FILLING; when
 * all of it is there FILE is LACKING, and only then does the next log begin. So whatever a copy of FILE caught, alone
 * or with a log, is seen. Programs that change the schema, and SQLite's ways to copy a file, add 1 or begin at 1, and
 * need no log. Files of 0.1 have no number (it is below 256), nor have their logs: SQLite plays them as ever.
 *
 * Each start jumps to a random number, so that two copies of a file do not accept each other's logs. A kill can come
 * after any transaction, so a log must never begin with that jump unless FILE is WHOLE. */
#include <stdio.h>
#include <string.h>

#include "base/random.h"
#include "storage/sqlite/sqlite.h"

enum { LACKING = 0, WHOLE = 3, FILLING = 0x80, MOST = 0x7ffffe };

static uint32_t id_of(uint32_t number)
{
    return number >> 8;
}

static uint32_t next_id(uint32_t number)
{
    return id_of(number) % MOST + 1;
}

static int is_whole(uint32_t number)
{
    return id_of(number) == 0 || ((number & 255) != LACKING && (number & 255) != FILLING);
}

/* The offsets are those of https://sqlite.org/fileformat2.html#the_database_header. A connection's first write of that
 * page adds 1 to the change counter, and replaces the last eight bytes of the header. */
int lii_sq_is_renumbered(const unsigned char *before, const unsigned char *after)
{
    enum { COUNTER = 24, AFTER_COUNTER = 28, NUMBER = 40, AFTER_NUMBER = 44, VERSIONS = 92 };

    if (lii_sq_big32(after + COUNTER) != lii_sq_big32(before + COUNTER) + 1)
        return 0;
    return memcmp(before + AFTER_COUNTER, after + AFTER_COUNTER, NUMBER - AFTER_COUNTER) == 0 &&
           memcmp(before + AFTER_NUMBER, after + AFTER_NUMBER, VERSIONS - AFTER_NUMBER) == 0;
}

/* Releases 0.2 to 0.7 began a log with the jump if a kill had left that log empty. Such a log has no data, and its
 * first header directly follows the file's. */
int lii_sq_log_is_jump(const lii_sq_log *log)
{
    if (log->has_more || log->has_number_of_file)
        return 0;
    return log->renumbers_file && (log->number & 255) == FILLING;
}

int lii_sq_log_kind(uint32_t number_of_file, const lii_sq_log *log)
{
    int is_numbered = id_of(number_of_file) != 0;
    int needs_log = !is_whole(number_of_file);

    if (!log->is_there)
        return needs_log ? LII_SQ_LOG_LOST : LII_SQ_LOG_NONE;
    if (log->is_empty || log->has_number_of_file)
        return LII_SQ_LOG_OWN;
    if (is_numbered && id_of(log->number) == next_id(number_of_file))
        return LII_SQ_LOG_OWN;
    if (id_of(log->number) == 0 && !needs_log)
        return LII_SQ_LOG_OWN;
    if (!needs_log)
        return LII_SQ_LOG_OTHER;
    /* Up to release 0.7, a log could begin by deleting old idempotency keys, without a number. */
    if (id_of(log->first_number) == next_id(number_of_file))
        return LII_SQ_LOG_OWN;
    return lii_sq_log_is_jump(log) ? LII_SQ_LOG_OWN : LII_SQ_LOG_LOST;
}

/* ---- while the file is open. With db.lock; what SQLite says */

static int write_number(lii_sq *q, uint32_t number)
{
    char sql[40];

    snprintf(sql, sizeof sql, "PRAGMA schema_version = %u", number);
    return sqlite3_exec(q->db.writer, sql, NULL, NULL, NULL);
}

static int set(lii_sq *q, uint32_t state)
{
    uint32_t number = next_id(q->db.number) << 8 | state;
    int rc = write_number(q, number);

    if (rc == SQLITE_OK)
        q->db.number = number;
    return rc;
}

/* If the next number is a jump, this writes the stored one again. That ties the log to the file, even if it was empty. */
static int tie_before_jump(lii_sq *q)
{
    int64_t stored = 0;
    int rc = lii_sq_number_of(q->db.writer, "PRAGMA schema_version", &stored);

    if (rc != SQLITE_OK || stored == q->db.number || is_whole((uint32_t)stored))
        return rc;
    return write_number(q, (uint32_t)stored);
}

/* Sets a number just before a checkpoint. It needs no sync, because SQLite syncs the log before it copies from it. */
static int set_to_copy(lii_sq *q, uint32_t state)
{
    int rc = sqlite3_exec(q->db.writer, "PRAGMA synchronous = NORMAL", NULL, NULL, NULL);

    if (rc == SQLITE_OK)
        rc = tie_before_jump(q);
    if (rc == SQLITE_OK)
        rc = set(q, state);
    if (q->options.sync == LI_SYNC_FULL)
        sqlite3_exec(q->db.writer, "PRAGMA synchronous = FULL", NULL, NULL, NULL);
    return rc;
}

/* Copy the log into the file. *is_over: all of it is there, and the next transaction begins another. */
static int fill(lii_sq *q, int mode, int *is_over)
{
    int n_log = 0;
    int n_done = -1;
    int rc = set_to_copy(q, FILLING);

    *is_over = 0;
    if (rc == SQLITE_OK || (rc & 0xff) == SQLITE_FULL) /* this is how room is made */
        rc = sqlite3_wal_checkpoint_v2(q->db.writer, NULL, mode, &n_log, &n_done);
    *is_over = rc == SQLITE_OK && n_log == n_done;
    return rc;
}

/* The file has all that there is: say so there, before another log begins. */
static int end_log(lii_sq *q, int mode)
{
    int rc = set_to_copy(q, LACKING);

    if (rc != SQLITE_OK)
        return rc;
    return sqlite3_wal_checkpoint_v2(q->db.writer, NULL, mode, NULL, NULL);
}

int lii_sq_log_turn(lii_sq *q, int *is_over)
{
    int rc = fill(q, SQLITE_CHECKPOINT_PASSIVE, is_over);

    if (rc == SQLITE_OK && *is_over)
        return end_log(q, SQLITE_CHECKPOINT_PASSIVE);
    return rc;
}

int lii_sq_log_drain(lii_sq *q)
{
    int is_over;
    int rc = fill(q, SQLITE_CHECKPOINT_FULL, &is_over);

    if (rc != SQLITE_OK)
        return rc;
    return is_over ? end_log(q, SQLITE_CHECKPOINT_FULL) : SQLITE_BUSY;
}

int lii_sq_log_begin(lii_sq *q)
{
    if (is_whole(q->db.number))
        return SQLITE_OK;
    return set(q, WHOLE);
}

/* Nothing may be accepted before the file says that it has a log: who reads it is waited for. */
int lii_sq_log_open(lii_sq *q, int has_log)
{
    lii_random random;

    /* it stays when SQLite closes the file, until that is WHOLE again */
    sqlite3_db_config(q->db.writer, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, NULL);
    lii_random_seed(&random, lii_random_system_seed());
    q->db.number = (uint32_t)(lii_random_u64(&random) % MOST + 1) << 8;
    return has_log ? lii_sq_log_drain(q) : end_log(q, SQLITE_CHECKPOINT_FULL);
}

int lii_sq_log_close(lii_sq *q)
{
    int is_over;
    int rc = fill(q, SQLITE_CHECKPOINT_PASSIVE, &is_over);

    if (rc != SQLITE_OK)
        return rc;
    return set_to_copy(q, WHOLE);
}

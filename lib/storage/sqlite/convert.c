/* convert.c - gives rowids to the table setting of a file from before release 0.7. file.c calls it at each opening.
 *
 * In a WITHOUT ROWID table, a search loads each row that it compares, so a few large values slow down all reads and
 * writes. The statements of every release work on both forms of the table. The file's version therefore stays the same,
 * and a conversion that fails can wait for the next start. */
#include "storage/sqlite/sqlite.h"

/* Returns 0 if the statement fails. */
static uint64_t select_number(sqlite3 *db, const char *sql)
{
    sqlite3_stmt *st = NULL;
    uint64_t number = 0;

    if (sqlite3_prepare_v2(db, sql, -1, &st, NULL) == SQLITE_OK && sqlite3_step(st) == SQLITE_ROW)
        number = (uint64_t)sqlite3_column_int64(st, 0);
    sqlite3_finalize(st);
    return number;
}

/* The copy is written to the log and then to the file. If only the first fitted, no checkpoint could finish. A row's
 * size allows for its entries in the indexes, and for pages that are half empty. */
static int has_space_for_copy(lii_sq *q)
{
    uint64_t copy = select_number(q->db.writer, "SELECT 2 * sum(length(key) + length(value) + 100) FROM setting");
    uint64_t file = select_number(q->db.writer, "PRAGMA page_count") * q->db.page_bytes;
    uint64_t available = 0;
    uint64_t total = 0;

    if (q->options.quota_bytes > 0 && file + copy > q->options.quota_bytes)
        return 0;
    if (q->file_fd < 0 || lii_os_disk_space(q->file_fd, &total, &available) != 0)
        return 1;
    return available > 2 * copy + LII_SQ_RESERVE;
}

/* The old table takes its index of failed events along, and failed.c creates it again. */
static int copy_settings(lii_sq *q)
{
    static const char sql[] = "ALTER TABLE setting RENAME TO old_setting;" LII_SQ_CREATE_SETTING
                              "INSERT OR ROLLBACK INTO setting SELECT tab, key, value, sum FROM old_setting;"
                              "DROP TABLE old_setting; COMMIT";
    uint32_t number = q->db.number;

    if (lii_sq_run(q->db.writer, "BEGIN IMMEDIATE") != LI_OK)
        return 0;
    if (lii_sq_log_begin(q) == SQLITE_OK && lii_sq_run(q->db.writer, sql) == LI_OK)
        return 1;
    lii_sq_run(q->db.writer, "ROLLBACK");
    q->db.number = number;
    return 0;
}

void lii_sq_settings_convert(lii_sq *q)
{
    static const char is_old[] = "SELECT sql LIKE '%WITHOUT ROWID' FROM sqlite_master WHERE name = 'setting'";

    if (q->is_visit || !select_number(q->db.writer, is_old))
        return;
    lii_sq_run(q->db.writer, "PRAGMA cache_spill = ON"); /* or the whole copy would be in memory */
    q->has_slow_settings = !has_space_for_copy(q) || !copy_settings(q);
    lii_sq_run(q->db.writer, "PRAGMA cache_spill = OFF");
}

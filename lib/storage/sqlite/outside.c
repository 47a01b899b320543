/* outside.c - a file and what lies beside it, before SQLite reads them. SQLite plays any log that has the right name:
 * here is decided whether it is the file's. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "storage/sqlite/sqlite.h"

/* ---- its name */

static char *text_of(const lii_sq *q, li_slice folder, li_slice name)
{
    char *text = lii_calloc(&q->allocator, 1, folder.len + name.len + LII_SQ_SUFFIX);

    if (text && folder.len)
        memcpy(text, folder.ptr, folder.len);
    if (text && name.len)
        memcpy(text + folder.len, name.ptr, name.len);
    return text;
}

/* SQLite would take these names for a URI or for a database in memory. */
const char *lii_sq_path_prefix(li_slice path)
{
    int is_uri = path.len >= 5 && memcmp(path.ptr, "file:", 5) == 0;

    return is_uri || lii_slice_is(path, ":memory:") ? "./" : "";
}

/* Links are followed, as SQLite follows them: all that is beside the file has one name then, whichever the file is
 * called by. */
li_status lii_sq_paths(lii_sq *q, li_slice path)
{
    enum { LINKS = 40 };
    li_slice none = { NULL, 0 };
    li_slice folder;
    char link[4096], *next;
    const char *slash;
    int n, len;

    q->path = text_of(q, lii_slice(lii_sq_path_prefix(path), LI_Z), path);
    for (n = 0;
         q->path && n < LINKS && (len = lii_os_readlink(q->path, link, sizeof link)) > 0 && len < (int)sizeof link;
         n++) {
        slash = link[0] == '/' ? NULL : strrchr(q->path, '/');
        folder = lii_slice(q->path, slash ? (size_t)(slash - q->path) + 1 : 0);
        next = text_of(q, folder, lii_slice(link, (size_t)len));
        lii_free(&q->allocator, q->path);
        q->path = next;
    }
    q->side = q->path ? text_of(q, none, lii_slice(q->path, LI_Z)) : NULL;
    if (!q->side)
        return LI_E_NOMEM;
    return LI_OK;
}

static int is_blank(char c)
{
    return (unsigned char)c <= ' ';
}

/* A blank was taken along with the name, and another file would be made. One that is called so is opened. */
li_status lii_sq_new_name_check(const char *path, li_error *err)
{
    const char *slash = lii_os_last_separator(path);
    const char *name = slash ? slash + 1 : path;
    size_t len = strlen(name);

    if (len == 0 || (!is_blank(name[0]) && !is_blank(name[len - 1])) || lii_os_name_exists(path))
        return LI_OK;
    return lii_fail(err, LI_E_INVALID, LI_DETAIL_TEXT, path, LI_Z,
                    "\"%s\": the name of a new file must not begin or end with a space", path);
}

/* ---- the file */

static li_status read_header(const char *path, const unsigned char *h, int64_t n, lii_sq_outside *out, li_error *err)
{
    uint32_t schema = lii_sq_big32(h + 60);

    if (n < 100 || memcmp(h, "SQLite format 3", 16) != 0 || lii_sq_big32(h + 68) != LII_SQ_APPLICATION)
        return lii_fail(
            err, LI_E_CORRUPT, LI_DETAIL_SQLITE_FOREIGN, path, LI_Z,
            "%s is not a lambdainvoke queue file (or its first page is damaged); it was not changed. Use another file, or run: "
            "lambdainvoke queue check FILE",
            path);
    if (schema > LII_SQ_SCHEMA_TENANTS)
        return lii_fail(
            err, LI_E_NOTSUP, LI_DETAIL_SQLITE_NEWER, path, LI_Z,
            "%s has schema version %u, but this library supports version %d; it was not changed. Use the library that wrote "
            "it, or a newer one",
            path, schema, LII_SQ_SCHEMA_TENANTS);
    out->page_bytes = (uint32_t)h[16] << 8 | h[17];
    if (out->page_bytes == 1)
        out->page_bytes = 65536;
    out->number = lii_sq_big32(h + 40);
    memcpy(out->header, h, sizeof out->header);
    return LI_OK;
}

int lii_sq_descriptor_open(lii_sq *q, int access, lii_os_lockable **file)
{
    int got;

    *file = NULL;
    if (!lii_os_has_lockables() || q->vfs)
        return lii_io_open(&q->io, q->path, access | O_NONBLOCK, 0); /* a pipe in its place does not wait */
    got = lii_os_lockable_open(q->path, access, NULL, file);
    return got < 0 ? got : lii_os_lockable_fd(*file);
}

void lii_sq_descriptor_close(lii_sq *q, int fd, lii_os_lockable *file)
{
    if (file)
        lii_os_lockable_close(file);
    else if (fd >= 0)
        lii_io_close(&q->io, fd);
}

/* Reads the first bytes of the file, and its type and mode. Returns their number, or a negative number of errno.h. */
static int64_t read_first(lii_sq *q, unsigned char *h, size_t len, lii_os_info *st)
{
    lii_os_lockable *file;
    int fd = lii_sq_descriptor_open(q, O_RDONLY, &file);
    int64_t n;

    if (fd < 0)
        return fd;
    n = lii_os_fstat(fd, st);
    if (n == 0 && st->type == LII_OS_FILE)
        n = lii_io_pread(&q->io, fd, h, len, 0);
    lii_sq_descriptor_close(q, fd, file);
    return n;
}

static const char *name_of_file_type(int type)
{
    if (type == LII_OS_FOLDER)
        return "a directory";
    return type == LII_OS_PIPE ? "a pipe (FIFO)" : "a device or a socket";
}

/* The caller must know that no engine has the file. Without lockable files, the close in here would drop its locks. */
li_status lii_sq_look(lii_sq *q, lii_sq_outside *out, li_error *err)
{
    unsigned char h[100] = { 0 };
    lii_os_info st = { 0 };
    int64_t n = read_first(q, h, sizeof h, &st);

    memset(out, 0, sizeof *out);
    if (n == -ENOENT)
        return LI_OK;
    if (n < 0)
        return lii_fail(err, lii_io_status((int)n), LI_DETAIL_SQLITE_FILE, q->path, LI_Z, "%s: %s", q->path,
                        strerror((int)-n));
    if (st.type != LII_OS_FILE)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_SQLITE_FILE, q->path, LI_Z, "%s is %s, not a file", q->path,
                        name_of_file_type(st.type));
    if (n > 0)
        return read_header(q->path, h, n, out, err);
    out->is_empty = 1;
    out->mode = st.mode;
    return LI_OK;
}

/* ---- its log */

li_status lii_sq_log_look(lii_sq *q, const lii_sq_outside *file, lii_sq_log *log, int *kind, li_error *err)
{
    li_error why = LI_ERROR_INIT;
    li_status status;

    strcpy(q->side + strlen(q->path), "-wal");
    status = lii_sq_log_scan(&q->io, q->side, file, &q->allocator, log, &why);
    *kind = lii_sq_log_kind(file->number, log);
    if (status == LI_E_CORRUPT && log->is_there && *kind != LII_SQ_LOG_OWN)
        return LI_OK; /* not this file's damage */
    if (status == LI_E_CORRUPT)
        *kind = LII_SQ_LOG_OWN;
    if (status != LI_OK)
        lii_error_copy(err, &why);
    return status;
}

li_status lii_sq_log_lost(const lii_sq *q, const lii_sq_log *log, li_error *err)
{
    return lii_fail(
        err, LI_E_CORRUPT, LI_DETAIL_SQLITE_WAL, q->path, LI_Z,
        "the write-ahead log is missing: %s%s. Restore it, or restore a copy made by \"lambdainvoke queue backup\". To read "
        "the events without it, run \"lambdainvoke queue export\"",
        q->path, log->is_there ? "-wal belongs to another file or an older state" : "-wal");
}

/* ---- what is not the file's */

static int has_bytes(lii_sq *q, const char *suffix)
{
    lii_os_info st;

    strcpy(q->side + strlen(q->path), suffix);
    return lii_os_stat(q->side, &st) == 0 && st.size > 0;
}

/* An empty file alone is new, as mktemp makes them. */
static li_status check_empty(lii_sq *q, li_error *err)
{
    const char *shown = NULL;

    if (has_bytes(q, "-wal"))
        shown = "-wal";
    else if (lii_sq_lock_is_signed(q))
        shown = "-lock";
    if (!shown) {
        snprintf(q->notes[3], sizeof q->notes[3], "the file existed but was empty, so a new queue was created");
        return LI_OK;
    }
    return lii_fail(
        err, LI_E_CORRUPT, LI_DETAIL_SQLITE_DAMAGED, q->path, LI_Z,
        "%s is empty, but %s%s shows that it held a queue. Restore it from a backup, or delete it to start a new queue",
        q->path, q->path, shown);
}

/* FILE-wal is called FILE-wal-old from now on, in place of an earlier one. */
static li_status put_aside(lii_sq *q, li_error *err)
{
    char *old;
    int got = -ENOMEM;

    strcpy(q->side + strlen(q->path), "-wal-old");
    old = lii_copy_text(&q->allocator, q->side, LI_Z);
    strcpy(q->side + strlen(q->path), "-wal");
    if (old)
        got = lii_io_rename(&q->io, q->side, old);
    lii_free(&q->allocator, old);
    if (got < 0)
        return lii_fail(err, lii_io_status(got), LI_DETAIL_SQLITE_FILE, q->path, LI_Z,
                        "%s is not the write-ahead log of %s, and cannot be moved: %s", q->side, q->path,
                        strerror(-got));
    snprintf(q->notes[2], sizeof q->notes[2],
             "the write-ahead log belonged to another file or an older state, and was renamed to end in -wal-old");
    return LI_OK;
}

li_status lii_sq_clear_way(lii_sq *q, const lii_sq_outside *file, int *has_log, li_error *err)
{
    li_status status = file->is_empty ? check_empty(q, err) : LI_OK;
    lii_sq_log log;
    int kind;

    *has_log = 0;
    if (status != LI_OK)
        return status;
    if (file->page_bytes == 0) {
        if (has_bytes(q, "-journal"))
            lii_io_unlink(&q->io, q->side); /* as SQLite does beside an empty file */
        if (!has_bytes(q, "-wal"))
            return LI_OK;
        return put_aside(q, err);
    }
    status = lii_sq_log_look(q, file, &log, &kind, err);
    if (status == LI_OK && kind == LII_SQ_LOG_LOST)
        status = lii_sq_log_lost(q, &log, err);
    if (status != LI_OK)
        return status;
    *has_log = kind == LII_SQ_LOG_OWN;
    q->is_log_jump = *has_log && lii_sq_log_is_jump(&log);
    q->torn_frames = *has_log ? log.torn : 0;
    if (kind == LII_SQ_LOG_OTHER && log.has_more)
        return put_aside(q, err);
    if (kind == LII_SQ_LOG_OTHER) /* of an opening that was cut off: nothing was accepted in it */
        lii_io_unlink(&q->io, q->side);
    return LI_OK;
}

/* wal.c - a look at the write-ahead log before SQLite reads it. SQLite takes frames up to the first bad one and says nothing:
 * right for a write that a crash of the machine tore, wrong for a bit that flipped in front of good transactions. */
#include <errno.h>
#include <string.h>

#include "storage/sqlite/sqlite.h"

enum { WAL_HEADER = 32, FRAME_HEADER = 24 };

typedef struct wal {
    const lii_io *io;
    int fd;
    int is_big;                  /* endian of the sums */
    uint32_t page_bytes;
    unsigned char salts[8];
    uint32_t sum[2];             /* of the frame before, as it is stored */
    int follows_old;             /* that frame was of an older log, or of none */
    int read_error;              /* a negative number of errno.h; 0: none */
    unsigned char *frame;
} wal;

/* A failed read must not pass for the end of the log, because a log that seems to be another file's is removed. */
static int64_t read_log(wal *w, unsigned char *out, size_t len, uint64_t at)
{
    int64_t n = lii_io_pread(w->io, w->fd, out, len, at);

    if (n < 0)
        w->read_error = (int)n;
    return n;
}

static uint32_t word(const wal *w, const unsigned char *p)
{
    return w->is_big ? lii_sq_big32(p) : (uint32_t)p[3] << 24 | (uint32_t)p[2] << 16 | (uint32_t)p[1] << 8 | p[0];
}

static void add_sums(const wal *w, const unsigned char *p, size_t len, uint32_t sum[2])
{
    for (; len >= 8; len -= 8, p += 8) {
        sum[0] += word(w, p) + sum[1];
        sum[1] += word(w, p + 4) + sum[0];
    }
}

enum { HEADER_NONE = 0, HEADER_GOOD, HEADER_BAD, HEADER_OTHER };

static int begin(wal *w)
{
    unsigned char h[WAL_HEADER];
    uint32_t sum[2] = { 0, 0 };

    if (read_log(w, h, sizeof h, 0) != (int64_t)sizeof h)
        return HEADER_NONE;
    w->is_big = (int)(h[3] & 1);
    memcpy(w->salts, h + 16, 8);
    add_sums(w, h, 24, sum);
    w->sum[0] = lii_sq_big32(h + 24);
    w->sum[1] = lii_sq_big32(h + 28);
    if ((lii_sq_big32(h) & ~UINT32_C(1)) != UINT32_C(0x377f0682) || sum[0] != w->sum[0] || sum[1] != w->sum[1])
        return HEADER_BAD;
    return lii_sq_big32(h + 8) == w->page_bytes ? HEADER_GOOD : HEADER_OTHER;
}

enum { FRAME_END = 0, FRAME_GOOD, FRAME_BAD, FRAME_OLD };

static const unsigned char no_salts[8];

/* The next frame: is it what its predecessor's sum says it is? One of an older log is OLD. The sums do not cover a frame's
 * salts, so a frame with other salts whose sum continues this log is one of its own, and BAD. */
static int next(wal *w, uint64_t number, int *is_commit)
{
    size_t len = FRAME_HEADER + w->page_bytes;
    int64_t n = read_log(w, w->frame, len, WAL_HEADER + number * len);
    uint32_t sum[2] = { w->sum[0], w->sum[1] };
    int is_good, is_ours;

    *is_commit = 0;
    if (n <= 0)
        return FRAME_END;
    if (n < (int64_t)len)        /* cut: what is not there is as if it were zeros */
        memset(w->frame + n, 0, len - (size_t)n);
    add_sums(w, w->frame, 8, sum);
    add_sums(w, w->frame + FRAME_HEADER, w->page_bytes, sum);
    w->sum[0] = lii_sq_big32(w->frame + 16);
    w->sum[1] = lii_sq_big32(w->frame + 20);
    is_good = n == (int64_t)len && sum[0] == w->sum[0] && sum[1] == w->sum[1];
    is_ours = memcmp(w->frame + 8, w->salts, 8) == 0 || (is_good && !w->follows_old);
    w->follows_old = !is_ours || memcmp(w->frame + 8, no_salts, 8) == 0;
    if (w->follows_old)
        return FRAME_OLD;        /* or of no log: zeros, written ahead */
    is_good = is_good && memcmp(w->frame + 8, w->salts, 8) == 0;
    *is_commit = is_good && lii_sq_big32(w->frame + 4) != 0;
    return is_good ? FRAME_GOOD : FRAME_BAD;
}

static li_status damaged(const char *path, uint64_t frame, li_error *err)
{
    return lii_fail(err, LI_E_CORRUPT, LI_DETAIL_SQLITE_WAL, path, LI_Z,
                    "%s: write-ahead log frame %llu is damaged, and committed transactions follow it; nothing was changed. To recover "
                    "events, run: lambdainvoke queue check FILE, lambdainvoke queue export FILE", path, (unsigned long long)frame);
}

/* Notes the facts of a good frame by which tie.c decides whether the log belongs to the file. */
static void note_number(const wal *w, const lii_sq_outside *file, lii_sq_log *log)
{
    enum { NUMBER_AT = 40 };
    uint32_t number = lii_sq_big32(w->frame + FRAME_HEADER + NUMBER_AT);

    if (lii_sq_big32(w->frame) != 1) {
        log->has_more = 1;
        return;
    }
    if (log->is_empty)
        log->number = number;
    if (log->first_number == 0) {
        log->first_number = number;
        log->renumbers_file = lii_sq_is_renumbered(file->header, w->frame + FRAME_HEADER);
    }
    if (number == file->number)
        log->has_number_of_file = 1;
}

/* A transaction is synced before the next begins, so a crash of the machine can only tear the last one. A bad frame with a
 * commit behind it, and something good behind that, is damage to what was accepted: refused. Bad frames in the last
 * transaction are counted: whether they were torn, or damaged later, nobody can tell. */
static li_status scan(wal *w, const char *path, const lii_sq_outside *file, lii_sq_log *log, li_error *err)
{
    uint64_t number = 0, n_open = 0, first_bad = 0;
    int is_bad = 0, is_over = 0, is_commit, kind;

    while ((kind = next(w, number, &is_commit)) != FRAME_END) {
        if (is_over && kind == FRAME_GOOD)
            return damaged(path, first_bad, err);
        if (kind != FRAME_GOOD && !is_bad) {
            is_bad = 1;
            first_bad = number;
        }
        if (!is_bad) {
            note_number(w, file, log);
            log->is_empty = log->is_empty && !is_commit;
        }
        is_over = is_over || (is_bad && is_commit);
        n_open = is_commit && !is_bad ? 0 : n_open + (kind != FRAME_OLD);
        number++;
    }
    log->torn = n_open;
    return LI_OK;
}

/* SQLite passes over a log with a bad header. If frames in it fit each other, they were a log. */
static li_status scan_headless(wal *w, const char *path, li_error *err)
{
    uint64_t number = 0;
    int is_commit, kind;

    for (w->is_big = 0; w->is_big <= 1; w->is_big++) {
        w->sum[0] = w->sum[1] = 0;
        for (number = 0; (kind = next(w, number, &is_commit)) != FRAME_END; number++) {
            if (kind == FRAME_GOOD)
                return damaged(path, 0, err);
            memcpy(w->salts, w->frame + 8, 8);
        }
    }
    return LI_OK;
}

li_status lii_sq_log_scan(const lii_io *io, const char *path, const lii_sq_outside *file,
                          const li_allocator *allocator, lii_sq_log *log, li_error *err)
{
    li_status status = LI_OK;
    int header;
    wal w;

    memset(log, 0, sizeof *log);
    log->is_empty = 1;
    memset(&w, 0, sizeof w);
    w.io = io;
    w.fd = lii_io_open(io, path, O_RDONLY | O_NONBLOCK, 0);      /* a pipe in its place does not wait */
    if (w.fd < 0)
        return w.fd == -ENOENT ? LI_OK
                               : lii_fail(err, lii_io_status(w.fd), LI_DETAIL_SQLITE_FILE, path, LI_Z, "%s: %s", path, strerror(-w.fd));
    w.page_bytes = file->page_bytes;
    header = begin(&w);
    log->is_there = header == HEADER_GOOD || header == HEADER_OTHER;
    if (header == HEADER_OTHER) {
        log->number = UINT32_MAX;        /* that no file has */
        log->is_empty = 0;
        log->has_more = 1;
    } else if (header != HEADER_NONE) {
        w.frame = lii_alloc(allocator, FRAME_HEADER + w.page_bytes);
        status = !w.frame                ? LI_E_NOMEM
                 : header == HEADER_GOOD ? scan(&w, path, file, log, err)
                                         : scan_headless(&w, path, err);
        lii_free(allocator, w.frame);
    }
    lii_io_close(io, w.fd);
    if (w.read_error)
        return lii_fail(err, lii_io_status(w.read_error), LI_DETAIL_SQLITE_FILE, path, LI_Z, "%s: %s", path, strerror(-w.read_error));
    return status;
}

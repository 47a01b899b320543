/* lock.c - FILE-lock: whose the file is, and which handlers run. It stays when the file is closed; nothing in it is needed.
 *
 * The lock is one of the open file description (OFD): it ends with the process however that ends. The marks are in a shared
 * mapping: what is written there is the kernel's at once and outlives a kill, without a call and without the disk. */
#include <errno.h>
#include <string.h>

#include "storage/sqlite/sqlite.h"

enum { MARKS_AT = 4096, MARKS = 16384, TRIES = 1000, VISIT_MS = 60000, VISIT_POLL_MS = 5, STANDBY_POLL_MS = 50 };

typedef struct lock_page {
    char magic[8];
    uint64_t pid;
    uint8_t store_id[16];
    uint64_t opened;
} lock_page;

static const char magic[8] = { 'L', 'I', 'L', 'O', 'C', 'K', '1', '\0' };

static lock_page *page_of(const lii_sq *q)
{
    return (lock_page *)(void *)((char *)q->marks - MARKS_AT);
}

static li_status cannot(lii_sq *q, const char *doing, int why, li_error *err)
{
    return lii_fail(err, lii_io_status(why), LI_DETAIL_SQLITE_FILE, q->path, LI_Z,
                    "%s: cannot %s: %s; the directory must exist and be writable by this user", q->side, doing, strerror(-why));
}

static li_status busy(lii_sq *q, li_error *err)
{
    lock_page page;

    if (lii_io_pread(&q->io, q->lock_fd, &page, sizeof page, 0) == (int64_t)sizeof page && memcmp(page.magic, magic, sizeof magic) == 0)
        return lii_fail(err, LI_E_BUSY, LI_DETAIL_SQLITE_BUSY, q->path, LI_Z,
                        "%s is open in process %llu; stop that process first, or use another file. A standby can wait for "
                        "it with sqlite:FILE?wait=forever", q->path,
                        (unsigned long long)page.pid);
    return lii_fail(err, LI_E_BUSY, LI_DETAIL_SQLITE_BUSY, q->path, LI_Z, "%s is open in another process", q->path);
}

/* Room for the marks, written so that none of them can meet a full disk later. Without room there are no marks. */
static int make_room(lii_sq *q, size_t len)
{
    lii_os_info st;
    char *zeros;
    int got;

    if (lii_os_fstat(q->lock_fd, &st) != 0)
        return -1;
    if (st.size >= len)
        return 0;
    len -= (size_t)st.size;
    zeros = lii_calloc(&q->allocator, 1, len);
    got = zeros ? lii_io_pwrite(&q->io, q->lock_fd, zeros, len, st.size) : -1;
    lii_free(&q->allocator, zeros);
    return got;
}

static void map(lii_sq *q)
{
    size_t len = MARKS_AT + MARKS * sizeof(lii_sq_mark);
    void *at;

    if (make_room(q, len) != 0)
        return;
    lii_os_forks_block();
    at = lii_os_map(q->lock_fd, len);
    if (at) {
        q->marks = (lii_sq_mark *)(void *)((char *)at + MARKS_AT);
        q->n_marks = MARKS;
    }
    lii_os_forks_unblock();
}

static void unmap_marks(lii_sq *q)
{
    if (q->marks)
        lii_os_unmap(page_of(q), MARKS_AT + MARKS * sizeof(lii_sq_mark));
    q->marks = NULL;
    q->n_marks = 0;
}

static int open_lock_file(lii_sq *q, int flags, unsigned mode)
{
    int file;

    lii_os_forks_block();
    file = lii_io_open(&q->io, q->side, flags, mode);
    if (file >= 0)
        q->lock_fd = file;
    lii_os_forks_unblock();
    return file;
}

static void let_go(lii_sq *q)
{
    lii_os_forks_block();
    unmap_marks(q);
    lii_io_close(&q->io, q->lock_fd);
    q->lock_fd = -1;
    lii_os_forks_unblock();
}

/* The mapping holds the lock as the descriptor does. The application's io is not called, because it may need a mutex. */
void lii_sq_lock_leave(void *self)
{
    lii_sq *q = self;

    unmap_marks(q);
    if (q->lock_fd >= 0)
        lii_os_close(q->lock_fd);
    q->lock_fd = -1;
    q->has_left_lock = 1;
}

static li_status refuse_inherited(const lii_sq *q, li_error *err)
{
    return lii_fail(err, LI_E_BUSY, LI_DETAIL_SQLITE_BUSY, q->path, LI_Z,
                    "%s was open when this process was forked; fork before li_engine_start and call li_engine_abandon in the child, or exec",
                    q->path);
}

li_status lii_sq_lock_keep_from_children(lii_sq *q, li_error *err)
{
    if (q->has_left_lock)
        return refuse_inherited(q, err);
    if (lii_os_fork_hook_add(&q->fork_hook, lii_sq_lock_leave, q, q->path) != 0)
        return lii_no_memory(err, "a fork handler");
    return LI_OK;
}

/* Waits while a command such as `lambdainvoke jobs` has the file. Its visit may begin or end during the attempt, so this
 * looks both before and after. */
static int lock_after_visits(lii_sq *q, int file)
{
    uint64_t deadline_ns = lii_os_after_ms(VISIT_MS);

    for (;;) {
        int was_visited = lii_os_is_locked_briefly(q->side);
        int got = q->is_visit ? lii_os_lock_briefly(file) : lii_io_lock(&q->io, file);

        if (got != -EAGAIN || lii_os_now_ns() > deadline_ns || !(was_visited || lii_os_is_locked_briefly(q->side)))
            return got;
        sqlite3_sleep(VISIT_POLL_MS);
    }
}

/* A standby polls, because a blocking lock has no timeout. */
static int lock_after_owner(lii_sq *q, int file)
{
    uint64_t began_ns = lii_os_now_ns();

    for (;;) {
        int got = lock_after_visits(q, file);

        if (got != -EAGAIN || (lii_os_now_ns() - began_ns) / LI_MS_NS >= q->options.wait_ms)
            return got;
        sqlite3_sleep(STANDBY_POLL_MS);
    }
}

/* Open FILE-lock, made if it is not there, and lock it. 0; less: why not, *doing what; -EEXIST: it has gone meanwhile. */
static int take(lii_sq *q, const char **doing)
{
    int file, is_new, got;

    *doing = "open it";
    file = open_lock_file(q, O_RDWR | O_CREAT | O_EXCL, 0600);
    is_new = file >= 0;
    if (file == -EEXIST) {
        file = open_lock_file(q, O_RDWR, 0);
        if (file == -ENOENT)
            return -EEXIST;
    }
    if (file < 0)
        return file;
    *doing = "lock it";
    got = lock_after_owner(q, file);
    q->is_lock_new = is_new && got >= 0;
    return got < 0 ? got : 0;
}

static int is_removed(const lii_sq *q)
{
    lii_os_info st;

    return lii_os_fstat(q->lock_fd, &st) == 0 && st.is_unlinked;
}

li_status lii_sq_lock(lii_sq *q, li_error *err)
{
    const char *doing;
    int got, n = 0;

    if (lii_os_is_inherited(q->path))    /* see abandon.c */
        return refuse_inherited(q, err);
    strcpy(q->side + strlen(q->path), "-lock");
    while (((got = take(q, &doing)) == -EEXIST || (got == 0 && is_removed(q))) && ++n < TRIES)
        if (got == 0)
            let_go(q);           /* who made it has failed to open the file, and taken it back */
    if (n == TRIES)
        got = -ENOENT;           /* there, and not to be opened: a link to nowhere */
    if (got == -EAGAIN)
        return busy(q, err);
    if (got == -ENOTSUP && !LII_OS_HAS_THREADS)
        return lii_os_lacks(err, "locking a queue file", "use the queue in memory");
    if (got < 0)
        return cannot(q, doing, got, err);
    map(q);
    if (q->marks)
        page_of(q)->pid = lii_os_process_id();
    return LI_OK;
}

/* Users who may only read the database get no access, because a read lock would keep its writers out. Only the owner of
 * FILE-lock can change its mode, so an error is ignored. */
void lii_sq_lock_follow_mode(lii_sq *q)
{
    lii_os_info database, lock;
    unsigned writers, mode;

    if (lii_os_fstat(q->file_fd, &database) != 0 || lii_os_fstat(q->lock_fd, &lock) != 0)
        return;
    writers = database.mode & 0022;
    mode = 0600 | writers | writers << 1;
    strcpy(q->side + strlen(q->path), "-lock");
    if (mode != lock.mode)
        lii_os_chmod(q->side, mode);
}

/* After an opening that failed: FILE-lock was not there before, and is not needed. */
void lii_sq_lock_forget(lii_sq *q)
{
    if (!q->is_lock_new || q->lock_fd < 0)
        return;
    strcpy(q->side + strlen(q->path), "-lock");
    lii_io_unlink(&q->io, q->side);
}

void lii_sq_unlock(lii_sq *q)
{
    if (q->lock_fd >= 0)
        let_go(q);
    lii_os_fork_hook_remove(&q->fork_hook);
}

int lii_sq_marks_are_ours(const lii_sq *q)
{
    return q->marks && memcmp(page_of(q)->magic, magic, sizeof magic) == 0 && page_of(q)->opened == q->opened &&
           memcmp(page_of(q)->store_id, q->store_id, sizeof q->store_id) == 0;
}

int lii_sq_lock_is_ahead(const lii_sq *q)
{
    return lii_sq_lock_is_signed(q) && page_of(q)->opened == q->opened + 1 &&
           memcmp(page_of(q)->store_id, q->store_id, sizeof q->store_id) == 0;
}

int lii_sq_lock_is_signed(const lii_sq *q)
{
    static const uint8_t nobody[16];

    return q->marks && memcmp(page_of(q)->magic, magic, sizeof magic) == 0 &&
           memcmp(page_of(q)->store_id, nobody, sizeof nobody) != 0;
}

/* Marks of another file are nobody's from now on. */
void lii_sq_lock_sign(lii_sq *q)
{
    lock_page *page;

    if (!q->marks)
        return;
    page = page_of(q);
    if (memcmp(page->store_id, q->store_id, sizeof q->store_id) != 0)
        page->opened = UINT64_MAX;
    memcpy(page->store_id, q->store_id, sizeof q->store_id);
    memcpy(page->magic, magic, sizeof magic);
}

void lii_sq_marks_begin(lii_sq *q)
{
    lock_page *page;

    if (!q->marks)
        return;
    memset((void *)q->marks, 0, q->n_marks * sizeof *q->marks);
    page = page_of(q);
    memcpy(page->magic, magic, sizeof magic);
    memcpy(page->store_id, q->store_id, sizeof q->store_id);
    page->opened = q->opened;
}

void lii_sq_note_start(lii_sq *q, uint32_t slot, uint64_t seq, uint64_t starts)
{
    if (slot >= q->n_marks)
        return;
    /* a kill between two of these leaves no mark, or a whole one */
    atomic_store_explicit(&q->marks[slot].seq, 0, memory_order_release);
    atomic_store_explicit(&q->marks[slot].starts, starts, memory_order_release);
    atomic_store_explicit(&q->marks[slot].seq, seq, memory_order_release);
}

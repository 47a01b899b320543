/* shelf.c - files of the API, in a directory, in memory or in the database of a cluster. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "api/packages.h"
#include "api/shelf.h"
#include "base/error.h"
#include "base/os.h"
#include "base/slice.h"

/* What an account may have on the disk (GetAccountSettings says so too), and what a process keeps in memory. */
#define DISK_LIMIT UINT64_C(80530636800)
enum { MEMORY_LIMIT = 256 << 20, PATH_SIZE = 4096 };

typedef struct entry {
    size_t len;
    int32_t is_marked;
    char name[LII_SHELF_NAME];
    char data[]; /* in memory alone */
} entry;

/* Whether there is a path of this name. */
static int path_of(const lii_shelf *shelf, const char *name, const char *end, char *out)
{
    return snprintf(out, PATH_SIZE, "%s/%s%s", shelf->directory, name, end) < PATH_SIZE;
}

static li_status add_entry(lii_shelf *shelf, const char *name, const char *data, size_t len)
{
    entry *e = lii_alloc(&lii_malloc_allocator, sizeof *e + (data ? len : 0));

    if (!e)
        return LI_E_NOMEM;
    e->len = len;
    e->is_marked = 0;
    snprintf(e->name, sizeof e->name, "%s", name);
    if (data)
        memcpy(e->data, data, len);
    if (lii_table_put(&shelf->locked.files, e->name, strlen(e->name), e, NULL) != LI_OK) {
        lii_free(&lii_malloc_allocator, e);
        return LI_E_NOMEM;
    }
    shelf->locked.bytes += len;
    return LI_OK;
}

/* Whether a name is one that this part gives: the hash of a zip, or the list of layers. What else is in the directory
 * belongs to somebody who named the wrong one, and stays. */
static int is_ours(const char *name, size_t len)
{
    static const char signs[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

    if (lii_slice_is(lii_piece(name, len), "layers.json"))
        return 1;
    return len == 47 && strspn(name, signs) == 43 && memcmp(name + 43, ".zip", 4) == 0;
}

typedef struct takeover {
    lii_shelf *shelf;
    li_status status;
} takeover;

static void take_over_file(void *user, const char *name)
{
    takeover *t = user;
    size_t len = strlen(name);
    int is_part = len > 5 && strcmp(name + len - 5, ".part") == 0;
    char path[PATH_SIZE];
    lii_os_info info = { 0 };

    if (t->status != LI_OK || !is_ours(name, is_part ? len - 5 : len))
        return;
    if (!path_of(t->shelf, name, "", path) || lii_os_stat(path, &info) != 0 || info.type != LII_OS_FILE)
        return;
    if (is_part)
        lii_io_unlink(&t->shelf->io, path);
    else
        t->status = add_entry(t->shelf, name, NULL, (size_t)info.size);
}

/* Keeps the files of a previous run, and deletes those that it was still writing. */
static li_status take_over(lii_shelf *shelf)
{
    takeover t = { shelf, LI_OK };
    int got = lii_os_list(shelf->directory, take_over_file, &t);

    if (got < 0)
        return lii_io_status(got);
    return t.status;
}

li_status lii_shelf_open(lii_shelf *shelf, li_slice directory, const li_store *shared, li_error *err)
{
    li_status status = lii_io_read(&shelf->io, NULL, err);
    int got;

    lii_table_init(&shelf->locked.files, &lii_malloc_allocator);
    shelf->limit = MEMORY_LIMIT;
    if (status == LI_OK && pthread_mutex_init(&shelf->locked.lock, NULL) != 0)
        return LI_E_NOMEM;
    if (shared) {
        shelf->shared = *shared;
        shelf->limit = DISK_LIMIT;
    }
    if (status != LI_OK || shared || directory.len == 0)
        return status;
    shelf->limit = DISK_LIMIT;
    shelf->directory = lii_copy_text(&lii_malloc_allocator, directory.ptr, directory.len);
    if (!shelf->directory) {
        status = LI_E_NOMEM;
    } else {
        got = lii_io_make_directory(&shelf->io, shelf->directory, 0700);
        if (got == 0)
            got = lii_io_sync_parent(&shelf->io, shelf->directory);
        if (got < 0 && got != -EEXIST)
            status = lii_io_status(got);
        else
            status = take_over(shelf);
    }
    if (status != LI_OK) {
        lii_fail(err, status, LI_DETAIL_NONE, "directory", LI_Z, "%.*s: %s", LII_TEXT(directory), li_strerror(status));
        lii_shelf_close(shelf);
    }
    return status;
}

void lii_shelf_close(lii_shelf *shelf)
{
    lii_table_free_values(&shelf->locked.files);
    pthread_mutex_destroy(&shelf->locked.lock);
    lii_free(&lii_malloc_allocator, shelf->directory);
    lii_io_end(&shelf->io);
}

static int write_file(lii_shelf *shelf, const char *name, const char *data, size_t len)
{
    char path[PATH_SIZE], beside[PATH_SIZE];
    int file;

    if (!path_of(shelf, name, "", path) || !path_of(shelf, name, ".part", beside))
        return -ENAMETOOLONG;
    file = lii_io_open(&shelf->io, beside, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    if (file < 0)
        return file;
    return lii_io_publish(&shelf->io, file, lii_piece(data, len), beside, path);
}

static li_status refuse_full(const lii_shelf *shelf, const char *name, li_error *err)
{
    return lii_fail(err, LI_E_FULL, LI_DETAIL_NONE, name, LI_Z, "the total code storage is limited to %llu bytes",
                    (unsigned long long)shelf->limit);
}

/* The total is that of the last lii_shelf_collect, plus what this server has added since. */
static li_status put_shared(lii_shelf *shelf, const char *name, const char *data, size_t len, li_error *err)
{
    int fits;

    pthread_mutex_lock(&shelf->locked.lock);
    fits = shelf->locked.bytes + len <= shelf->limit;
    if (fits)
        shelf->locked.bytes += len;
    pthread_mutex_unlock(&shelf->locked.lock);
    if (!fits)
        return refuse_full(shelf, name, err);
    return lii_packages_put(&shelf->shared, name, data, len, err);
}

static li_status put_locked(lii_shelf *shelf, const char *name, const char *data, size_t len, uint64_t limit,
                            li_error *err)
{
    entry *old = lii_table_get(&shelf->locked.files, name, strlen(name));
    li_status status = LI_OK;

    if (shelf->locked.bytes - (old ? old->len : 0) + len > limit)
        return refuse_full(shelf, name, err);
    if (shelf->directory)
        status = lii_io_status(write_file(shelf, name, data, len));
    if (status == LI_OK && old) {
        shelf->locked.bytes -= old->len;
        lii_table_remove(&shelf->locked.files, name, strlen(name));
        lii_free(&lii_malloc_allocator, old);
    }
    if (status != LI_OK)
        return status;
    return add_entry(shelf, name, shelf->directory ? NULL : data, len);
}

li_status lii_shelf_put(lii_shelf *shelf, const char *name, const char *data, size_t len, int is_trusted, li_error *err)
{
    li_status status = LI_OK;

    if (shelf->shared.ops)
        return put_shared(shelf, name, data, len, err);
    pthread_mutex_lock(&shelf->locked.lock);
    if (!lii_table_get(&shelf->locked.files, name, strlen(name)))
        status = put_locked(shelf, name, data, len, is_trusted ? DISK_LIMIT : shelf->limit, err);
    pthread_mutex_unlock(&shelf->locked.lock);
    return status;
}

li_status lii_shelf_replace(lii_shelf *shelf, const char *name, const char *data, size_t len, li_error *err)
{
    li_status status;

    pthread_mutex_lock(&shelf->locked.lock);
    status = put_locked(shelf, name, data, len, DISK_LIMIT, err);
    pthread_mutex_unlock(&shelf->locked.lock);
    return status;
}

static li_status read_file(lii_shelf *shelf, const entry *e, lii_buf *out)
{
    char path[PATH_SIZE];
    int64_t got;
    int file;

    if (!path_of(shelf, e->name, "", path))
        return LI_E_IO;
    if (lii_buf_reserve(out, e->len) != LI_OK)
        return LI_E_NOMEM;
    file = lii_io_open(&shelf->io, path, O_RDONLY, 0);
    if (file < 0)
        return lii_io_status(file);
    got = lii_io_pread(&shelf->io, file, out->data + out->len, e->len, 0);
    lii_io_close(&shelf->io, file);
    if (got != (int64_t)e->len)
        return got < 0 ? lii_io_status((int)got) : LI_E_CORRUPT;
    out->len += e->len;
    return LI_OK;
}

li_status lii_shelf_get(lii_shelf *shelf, const char *name, lii_buf *out)
{
    li_status status = LI_E_NOT_FOUND;
    const entry *e;

    if (shelf->shared.ops)
        return lii_packages_get(&shelf->shared, name, out);
    pthread_mutex_lock(&shelf->locked.lock);
    e = lii_table_get(&shelf->locked.files, name, strlen(name));
    if (e)
        status = shelf->directory ? read_file(shelf, e, out) : lii_buf_add(out, e->data, e->len);
    pthread_mutex_unlock(&shelf->locked.lock);
    return status;
}

static int has_entry(lii_shelf *shelf, const char *name, size_t *len)
{
    const entry *e;

    pthread_mutex_lock(&shelf->locked.lock);
    e = lii_table_get(&shelf->locked.files, name, strlen(name));
    if (e && len)
        *len = e->len;
    pthread_mutex_unlock(&shelf->locked.lock);
    return e != NULL;
}

int lii_shelf_has(lii_shelf *shelf, const char *name, size_t *len)
{
    size_t ignored;

    if (shelf->shared.ops)
        return lii_packages_claim(&shelf->shared, name, len ? len : &ignored) == LI_OK;
    return has_entry(shelf, name, len);
}

int lii_shelf_has_kept(lii_shelf *shelf, const char *name)
{
    return has_entry(shelf, name, NULL);
}

static void remove_locked(lii_shelf *shelf, entry *e)
{
    char path[PATH_SIZE];

    if (shelf->directory && path_of(shelf, e->name, "", path))
        lii_io_unlink(&shelf->io, path);
    shelf->locked.bytes -= e->len;
    lii_table_remove(&shelf->locked.files, e->name, strlen(e->name));
    lii_free(&lii_malloc_allocator, e);
}

void lii_shelf_mark(lii_shelf *shelf, const char *name)
{
    entry *e;

    pthread_mutex_lock(&shelf->locked.lock);
    if (shelf->shared.ops && !lii_table_get(&shelf->locked.files, name, strlen(name)))
        add_entry(shelf, name, NULL, 0);
    e = lii_table_get(&shelf->locked.files, name, strlen(name));
    if (e)
        e->is_marked = 1;
    pthread_mutex_unlock(&shelf->locked.lock);
}

void lii_shelf_sweep(lii_shelf *shelf)
{
    lii_table_slot *slot;
    size_t i = 0;

    pthread_mutex_lock(&shelf->locked.lock);
    for (; (slot = lii_table_next(&shelf->locked.files, &i)) != NULL; i++) {
        entry *e = slot->value;

        if (e->is_marked)
            e->is_marked = 0;
        else
            remove_locked(shelf, e);
    }
    pthread_mutex_unlock(&shelf->locked.lock);
}

static int is_kept(void *shelf, const char *name)
{
    return has_entry(shelf, name, NULL);
}

void lii_shelf_collect(lii_shelf *shelf, uint64_t now_ms)
{
    uint64_t bytes;

    if (!shelf->shared.ops)
        return;
    lii_packages_collect(&shelf->shared, now_ms, is_kept, shelf);
    bytes = lii_packages_bytes(&shelf->shared);
    pthread_mutex_lock(&shelf->locked.lock);
    shelf->locked.bytes = bytes;
    pthread_mutex_unlock(&shelf->locked.lock);
}

uint64_t lii_shelf_bytes(lii_shelf *shelf)
{
    uint64_t bytes;

    if (shelf->shared.ops)
        return lii_packages_bytes(&shelf->shared);
    pthread_mutex_lock(&shelf->locked.lock);
    bytes = shelf->locked.bytes;
    pthread_mutex_unlock(&shelf->locked.lock);
    return bytes;
}

void lii_code_name(const char *hash, char out[LII_SHELF_NAME])
{
    size_t i;

    for (i = 0; hash && i < LII_SHELF_NAME - 5 && hash[i] && hash[i] != '='; i++) {
        if (hash[i] == '/')
            out[i] = '_';
        else if (hash[i] == '+')
            out[i] = '-';
        else
            out[i] = hash[i];
    }
    memcpy(out + i, ".zip", 5);
}

void lii_code_hash_of(const char *name, char out[LII_SHELF_NAME])
{
    size_t i;

    for (i = 0; i < LII_SHELF_NAME - 2 && name[i] && name[i] != '.'; i++) {
        if (name[i] == '_')
            out[i] = '/';
        else if (name[i] == '-')
            out[i] = '+';
        else
            out[i] = name[i];
    }
    memcpy(out + i, "=", 2);
}

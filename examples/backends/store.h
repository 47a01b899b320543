/* A store in memory. man/guide/custom-backends.md explains and tests it. */
#include <lambdainvoke/lambdainvoke.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

typedef struct row {
    struct row *next;
    li_store_change change; /* its slices point into bytes */
    char bytes[];
} row;

static row *rows; /* sorted by table, and then by key */
static pthread_mutex_t rows_lock = PTHREAD_MUTEX_INITIALIZER;

static int compare(li_slice a, li_slice b)
{
    size_t len = a.len < b.len ? a.len : b.len;
    int order = len > 0 ? memcmp(a.ptr, b.ptr, len) : 0;

    if (order != 0 || a.len == b.len)
        return order;
    return a.len < b.len ? -1 : 1;
}

static int compare_row(const row *r, li_slice table, li_slice key)
{
    int order = compare(r->change.table, table);

    return order != 0 ? order : compare(r->change.key, key);
}

/* Returns the link that points to a row, or to the place where it belongs. */
static row **seek_locked(li_slice table, li_slice key)
{
    row **link = &rows;

    while (*link && compare_row(*link, table, key) < 0)
        link = &(*link)->next;
    return link;
}

static char *move_slice(li_slice *slice, char *to)
{
    if (slice->len > 0)
        memcpy(to, slice->ptr, slice->len);
    slice->ptr = to;
    return to + slice->len;
}

static row *row_new(li_store_change change)
{
    row *r;
    char *at;

    if (change.is_removal)
        change.value.len = 0;
    r = calloc(1, sizeof *r + change.table.len + change.key.len + change.value.len);
    if (!r)
        return NULL;
    at = move_slice(&change.table, r->bytes);
    at = move_slice(&change.key, at);
    move_slice(&change.value, at);
    r->change = change;
    return r;
}

static void rows_free(row *first)
{
    while (first) {
        row *next = first->next;

        free(first);
        first = next;
    }
}

static void apply_locked(row *r)
{
    row **link = seek_locked(r->change.table, r->change.key);
    row *old = *link;

    if (old && compare_row(old, r->change.table, r->change.key) == 0) {
        *link = old->next;
        free(old);
    }
    if (r->change.is_removal) {
        free(r);
        return;
    }
    r->next = *link;
    *link = r;
}

/* Allocates all rows first, so that a failure changes nothing. */
static li_status rows_write(void *self, const li_store_change *changes, size_t n, li_error *err)
{
    row *pending = NULL;

    (void)self;
    (void)err;
    for (size_t i = n; i > 0; i--) {
        row *r = row_new(changes[i - 1]);

        if (!r) {
            rows_free(pending);
            return LI_E_NOMEM;
        }
        r->next = pending;
        pending = r;
    }
    pthread_mutex_lock(&rows_lock);
    while (pending) {
        row *r = pending;

        pending = r->next;
        apply_locked(r);
    }
    pthread_mutex_unlock(&rows_lock);
    return LI_OK;
}

/* value may use the store, so it gets a copy and is called without the lock. */
static li_status rows_get(void *self, li_slice table, li_slice key, void (*value)(void *, const char *, size_t),
                          void *user)
{
    row *copy = NULL;
    row *r;
    int is_found;

    (void)self;
    pthread_mutex_lock(&rows_lock);
    r = *seek_locked(table, key);
    is_found = r && compare_row(r, table, key) == 0;
    if (is_found)
        copy = row_new(r->change);
    pthread_mutex_unlock(&rows_lock);
    if (!copy)
        return is_found ? LI_E_NOMEM : LI_E_NOT_FOUND;
    value(user, copy->change.value.ptr, copy->change.value.len);
    free(copy);
    return LI_OK;
}

static li_status rows_each(void *self, li_slice table, int32_t (*each)(void *, li_slice, li_slice), void *user)
{
    li_slice first_key = { "", 0 };

    (void)self;
    pthread_mutex_lock(&rows_lock);
    for (row *r = *seek_locked(table, first_key); r && compare(r->change.table, table) == 0; r = r->next)
        if (each(user, r->change.key, r->change.value) != 0)
            break;
    pthread_mutex_unlock(&rows_lock);
    return LI_OK;
}

static li_status rows_open(void *self, const li_store_host *host, li_error *err)
{
    (void)self;
    (void)host;
    (void)err;
    return LI_OK;
}

static void rows_close(void *self)
{
    (void)self;
}

static const li_store_ops rows_ops = {
    .size = sizeof rows_ops,
    .version = 1,
    .name = "rows",
    .open = rows_open,
    .get = rows_get,
    .write = rows_write,
    .each = rows_each,
    .close = rows_close,
};

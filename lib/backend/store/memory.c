/* memory.c - the store in memory: tables by name, and rows in a hash table. They are sorted by key when they are listed. */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include <lambdainvoke/store.h>

#include "backend/store/failed_index.h"
#include "base/alloc.h"
#include "base/error.h"
#include "base/format/failed.h"
#include "base/options.h"
#include "base/slice.h"
#include "base/table.h"

typedef struct row {
    size_t at;                   /* in the rows of its table */
    lii_failed_entry *failed;    /* NULL in other tables */
    size_t key_len;
    size_t value_len;
    char bytes[];                /* key, value */
} row;

typedef struct table {
    struct table *next;
    lii_table by_key;
    row **rows;
    int is_sorted;
    size_t n_rows;
    size_t cap_rows;             /* room for every row that a write in progress may add */
    size_t name_len;
    char name[];
} table;

typedef struct memory_store {
    li_allocator allocator;
    int is_open;
    pthread_rwlock_t lock;
    struct {
        table *tables;
        lii_table failed;        /* failed_index.h */
    } locked;
} memory_store;

static int compare(const void *a, const void *b)
{
    const row *x = *(row *const *)a, *y = *(row *const *)b;
    int order = memcmp(x->bytes, y->bytes, x->key_len < y->key_len ? x->key_len : y->key_len);

    return order ? order : x->key_len < y->key_len ? -1 : x->key_len > y->key_len;
}

static table *find_table(const memory_store *s, li_slice name)
{
    table *t = s->locked.tables;

    while (t && !lii_slice_equal(lii_slice(t->name, t->name_len), name))
        t = t->next;
    return t;
}

static li_status store_open(void *self, const li_store_host *host, li_error *err)
{
    memory_store *s = self;

    (void)host;
    if (s->is_open)
        return lii_error(err, LI_E_BUSY, LI_DETAIL_NONE, "memory", "the store is already in use by another engine");
    s->is_open = 1;
    return LI_OK;
}

static li_status store_get(void *self, li_slice name, li_slice key,
                           void (*value)(void *user, const char *data, size_t len), void *user)
{
    memory_store *s = self;
    li_status status = LI_E_NOT_FOUND;
    char *copy = NULL;
    size_t len = 0;
    const row *r;
    table *t;

    pthread_rwlock_rdlock(&s->lock);
    t = find_table(s, name);
    if (t && (r = lii_table_get(&t->by_key, key.ptr, key.len)) != NULL) {
        len = r->value_len;
        copy = lii_copy_text(&s->allocator, r->bytes + r->key_len, len);
        status = copy ? LI_OK : LI_E_NOMEM;
    }
    pthread_rwlock_unlock(&s->lock);
    if (status == LI_OK)
        value(user, copy, len);
    lii_free(&s->allocator, copy);
    return status;
}

static table *table_new(memory_store *s, li_slice name)
{
    table *t = lii_zalloc(&s->allocator, sizeof *t + name.len);

    if (!t)
        return NULL;
    lii_table_init(&t->by_key, &s->allocator);
    t->name_len = name.len;
    if (name.len)
        memcpy(t->name, name.ptr, name.len);
    t->next = s->locked.tables;
    s->locked.tables = t;
    return t;
}

static row *row_new(memory_store *s, const li_store_change *c)
{
    row *r = c->key.len <= SIZE_MAX / 4 && c->value.len <= SIZE_MAX / 4
                 ? lii_alloc(&s->allocator, sizeof *r + c->key.len + c->value.len)
                 : NULL;

    if (!r)
        return NULL;
    r->key_len = c->key.len;
    r->value_len = c->value.len;
    if (c->key.len)
        memcpy(r->bytes, c->key.ptr, c->key.len);
    if (c->value.len)
        memcpy(r->bytes + c->key.len, c->value.ptr, c->value.len);
    r->failed = NULL;
    if (!lii_slice_is(c->table, LII_FAILED_TABLE))
        return r;
    r->failed = lii_failed_entry_new(&s->locked.failed, lii_piece(r->bytes, r->key_len), lii_piece(r->bytes + r->key_len, r->value_len));
    if (r->failed)
        return r;
    lii_free(&s->allocator, r);
    return NULL;
}

/* For a row that has been in a table; r may be NULL. */
static void row_free(memory_store *s, row *r)
{
    if (r && r->failed)
        lii_failed_entry_remove(r->failed);
    lii_free(&s->allocator, r);
}

/* Room in the table for `more` rows beyond those it has. */
static li_status reserve(memory_store *s, table *t, size_t more)
{
    row **rows;

    if (lii_table_reserve(&t->by_key, more) != LI_OK)
        return LI_E_NOMEM;
    if (t->cap_rows - t->n_rows >= more)
        return LI_OK;
    rows = lii_grow(&s->allocator, t->rows, &t->cap_rows, t->n_rows + more, sizeof(row *));
    if (!rows)
        return LI_E_NOMEM;
    t->rows = rows;
    return LI_OK;
}

static li_status prepare_locked(memory_store *s, const li_store_change *changes, size_t n, row **made)
{
    size_t i;

    for (i = 0; i < n; i++) {
        table *t = find_table(s, changes[i].table);

        if (changes[i].is_removal)
            continue;
        if (!t)
            t = table_new(s, changes[i].table);     /* an empty one that stays is no change that anybody sees */
        if (!t || reserve(s, t, n) != LI_OK)
            return LI_E_NOMEM;
        made[i] = row_new(s, &changes[i]);
        if (!made[i])
            return LI_E_NOMEM;
    }
    return LI_OK;
}

static void apply_locked(memory_store *s, const li_store_change *c, row *fresh)
{
    table *t = find_table(s, c->table);
    void *old = NULL;

    if (!c->is_removal) {
        lii_table_put(&t->by_key, fresh->bytes, fresh->key_len, fresh, &old);
        fresh->at = old ? ((row *)old)->at : t->n_rows++;
        t->rows[fresh->at] = fresh;
        t->is_sorted &= old != NULL;
        if (fresh->failed)
            lii_failed_entry_add(fresh->failed);
    } else if (t && (old = lii_table_remove(&t->by_key, c->key.ptr, c->key.len)) != NULL) {
        size_t at = ((row *)old)->at;

        t->rows[at] = t->rows[--t->n_rows];
        t->rows[at]->at = at;
        t->is_sorted = 0;
    }
    row_free(s, old);
}

static li_status store_write(void *self, const li_store_change *changes, size_t n, li_error *err)
{
    memory_store *s = self;
    row **made = lii_calloc(&s->allocator, n ? n : 1, sizeof(row *));
    li_status status = LI_E_NOMEM;
    size_t i;

    if (made) {
        pthread_rwlock_wrlock(&s->lock);
        status = prepare_locked(s, changes, n, made);
        for (i = 0; i < n && status == LI_OK; i++)
            apply_locked(s, &changes[i], made[i]);
        pthread_rwlock_unlock(&s->lock);
        for (i = 0; i < n && status != LI_OK; i++) {
            lii_free(&s->allocator, made[i] ? made[i]->failed : NULL);
            lii_free(&s->allocator, made[i]);
        }
    }
    lii_free(&s->allocator, made);
    return status == LI_OK ? LI_OK : lii_error(err, status, LI_DETAIL_NONE, NULL, "out of memory for %zu setting changes", n);
}

static li_status store_each(void *self, li_slice name, int32_t (*each)(void *user, li_slice key, li_slice value), void *user)
{
    memory_store *s = self;
    table *t;
    size_t i;

    pthread_rwlock_wrlock(&s->lock);
    t = find_table(s, name);
    if (t && !t->is_sorted && t->n_rows > 0) {
        qsort(t->rows, t->n_rows, sizeof(row *), compare);
        for (i = 0; i < t->n_rows; i++)
            t->rows[i]->at = i;
        t->is_sorted = 1;
    }
    for (i = 0; t && i < t->n_rows; i++) {
        const row *r = t->rows[i];

        if (each(user, lii_slice(r->bytes, r->key_len), lii_slice(r->bytes + r->key_len, r->value_len)) != 0)
            break;
    }
    pthread_rwlock_unlock(&s->lock);
    return LI_OK;
}

static li_status store_count_failed(void *self, void (*each)(void *user, li_slice function, uint64_t n), void *user)
{
    memory_store *s = self;

    pthread_rwlock_rdlock(&s->lock);
    lii_failed_index_count(&s->locked.failed, each, user);
    pthread_rwlock_unlock(&s->lock);
    return LI_OK;
}

static li_status store_list_failed(void *self, li_slice function, uint64_t before_ms, li_slice before_key, size_t max,
                                   int32_t (*each)(void *user, li_slice key, li_slice value), void *user)
{
    memory_store *s = self;

    pthread_rwlock_rdlock(&s->lock);
    lii_failed_index_list(&s->locked.failed, function, before_ms, before_key, max, each, user);
    pthread_rwlock_unlock(&s->lock);
    return LI_OK;
}

static void store_close(void *self)
{
    memory_store *s = self;

    s->is_open = 0;
}

static void store_free(void *self)
{
    memory_store *s = self;
    li_allocator allocator = s->allocator;
    size_t i;

    while (s->locked.tables) {
        table *t = s->locked.tables;

        s->locked.tables = t->next;
        for (i = 0; i < t->n_rows; i++)
            row_free(s, t->rows[i]);
        lii_table_fini(&t->by_key);
        lii_free(&allocator, t->rows);
        lii_free(&allocator, t);
    }
    lii_failed_index_fini(&s->locked.failed);
    pthread_rwlock_destroy(&s->lock);
    lii_free(&allocator, s);
}

static const li_store_ops memory_ops = { sizeof(li_store_ops), 1, 0, "memory", store_open, store_get, store_write,
                                         store_each, store_close, store_free, NULL, NULL, NULL, NULL,
                                         store_count_failed, store_list_failed };

li_status li_store_memory_new(const li_allocator *allocator, li_store *store)
{
    li_allocator own;
    memory_store *s;
    li_status status = lii_allocator_read(allocator, &own, NULL);

    if (status != LI_OK)
        return status;
    s = lii_zalloc(&own, sizeof *s);
    if (!s)
        return LI_E_NOMEM;
    s->allocator = own;
    lii_table_init(&s->locked.failed, &s->allocator);
    if (pthread_rwlock_init(&s->lock, NULL) != 0) {
        lii_free(&own, s);
        return LI_E_NOMEM;
    }
    store->ops = &memory_ops;
    store->self = s;
    return LI_OK;
}

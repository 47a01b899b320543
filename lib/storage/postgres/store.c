/* store.c - implements li_store_ops: the settings, in the same database as the queue. Rows are read on demand, and
 * written by the next commit. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cluster.h"
#include "base/shared.h"
#include "storage/postgres/postgres.h"

static li_status store_open(void *self, const li_store_host *host, li_error *err)
{
    lii_pg *q = self;
    li_status status;

    if (q->store_host)
        return lii_fail(err, LI_E_BUSY, LI_DETAIL_NONE, NULL, 0, "%s: this store is already in use by another engine",
                        q->place);
    pthread_mutex_lock(&q->take.lock);
    status = lii_pg_connect(q, &q->take, err); /* the first read could not return the reason for a failure */
    pthread_mutex_unlock(&q->take.lock);
    if (status == LI_OK)
        q->store_host = host;
    return status;
}

static li_status ask(lii_pg *q, const lii_pg_call *call, PGresult **result)
{
    li_status status;

    pthread_mutex_lock(&q->take.lock);
    status = lii_pg_ask(q, &q->take, call, 1, result, NULL);
    if (status == LI_E_UNKNOWN) /* a read is safe to retry */
        status = lii_pg_ask(q, &q->take, call, 1, result, NULL);
    pthread_mutex_unlock(&q->take.lock);
    if (status == LI_E_UNKNOWN)
        return LI_E_IO;
    return status;
}

static li_status get_host(lii_pg *q, li_slice key, void (*value)(void *user, const char *data, size_t len), void *user)
{
    PGresult *result = NULL;
    lii_pg_call call;
    li_status status = LI_OK;
    char name[24];

    snprintf(name, sizeof name, "%llu", (unsigned long long)q->owner);
    if (key.len > 0) {
        snprintf(name, sizeof name, "%.*s", (int)(key.len < 20 ? key.len : 20), key.ptr);
        lii_pg_call_init(&call, LII_PG_LIVES);
        lii_pg_add_number(&call, strtoull(name, NULL, 10));
        status = ask(q, &call, &result);
        if (status == LI_OK && PQntuples(result) == 0)
            status = LI_E_NOT_FOUND;
        lii_pg_clear(&result, 1);
    }
    if (status == LI_OK)
        value(user, name, strlen(name));
    return status;
}

static li_status store_get(void *self, li_slice table, li_slice key,
                           void (*value)(void *user, const char *data, size_t len), void *user)
{
    PGresult *result;
    lii_pg_call call;
    li_status status;
    li_slice found;

    if (lii_slice_is(table, LII_HOSTS))
        return get_host(self, key, value, user);
    if (lii_slice_is(table, LII_CLUSTER_TABLE))
        return lii_pg_messages_open(self, value, user);
    lii_pg_call_init(&call, LII_PG_GET);
    lii_pg_add_bytes(&call, table.ptr, table.len);
    lii_pg_add_bytes(&call, key.ptr, key.len);
    lii_pg_add_number(&call, ((lii_pg *)self)->owner);
    status = ask(self, &call, &result);
    if (status == LI_OK && PQntuples(result) == 0)
        status = LI_E_NOT_FOUND;
    if (status == LI_OK && (status = lii_pg_note_row(self, table, key)) == LI_OK) {
        found = lii_pg_bytes(result, 0, 0);
        value(user, found.ptr, found.len);
    }
    lii_pg_clear(&result, 1);
    return status;
}

static li_status store_each(void *self, li_slice table, int32_t (*each)(void *user, li_slice key, li_slice value),
                            void *user)
{
    PGresult *result;
    lii_pg_call call;
    li_status status;
    int i;

    lii_pg_call_init(&call, LII_PG_ROWS);
    lii_pg_add_bytes(&call, table.ptr, table.len);
    lii_pg_add_number(&call, ((lii_pg *)self)->owner);
    status = ask(self, &call, &result);
    for (i = 0; status == LI_OK && i < PQntuples(result); i++)
        status = lii_pg_note_row(self, table, lii_pg_bytes(result, i, 0));
    for (i = 0; status == LI_OK && i < PQntuples(result); i++)
        if (each(user, lii_pg_bytes(result, i, 0), lii_pg_bytes(result, i, 1)) != 0)
            break;
    lii_pg_clear(&result, 1);
    return status;
}

static lii_pg_request *request_new(lii_pg *q, const li_store_change *changes, size_t n, li_store_done done, void *user)
{
    lii_pg_request *r = lii_calloc(&q->allocator, 1, sizeof *r);
    size_t i;

    if (!r)
        return NULL;
    r->kind = LII_PG_A_WRITE;
    r->changes = changes;
    r->n = n;
    while (r->first < n && changes[r->first].reserved != LII_ROW_IS_NEW)
        r->first++;
    r->status = LI_E_UNKNOWN; /* until a commit has a result */
    for (i = 0; i < n; i++)
        r->bytes += changes[i].key.len + changes[i].value.len + 1;
    r->done = done;
    r->user = user;
    return r;
}

typedef struct waiter {
    lii_pg *q;
    li_status status;
    int is_done;
} waiter;

static void written(void *user, li_status status)
{
    waiter *w = user;

    pthread_mutex_lock(&w->q->lock);
    w->status = status;
    w->is_done = 1;
    pthread_cond_broadcast(&w->q->idle);
    pthread_mutex_unlock(&w->q->lock);
}

static li_status store_write(void *self, const li_store_change *changes, size_t n, li_error *err)
{
    lii_pg *q = self;
    waiter w = { q, LI_OK, 0 };
    lii_pg_request *r = request_new(q, changes, n, written, &w);
    lii_pg_guard guard = { { 0, 0 }, 0, 0, 0 };

    if (!r || (r->first == n && lii_pg_guard_write(q, changes, n, &guard) != LI_OK)) {
        lii_free(&q->allocator, r);
        return lii_fail(err, LI_E_NOMEM, LI_DETAIL_NONE, NULL, 0, "out of memory for %zu setting changes", n);
    }
    r->guard = guard;
    pthread_mutex_lock(&q->lock);
    lii_pg_ask_locked(q, r);
    while (!w.is_done) /* commit here: the committer may be in a callback that waits for a lock of ours */
        lii_pg_turn_locked(q);
    pthread_mutex_unlock(&q->lock);
    if (w.status == LI_OK)
        return LI_OK;
    if (w.status == LI_E_UNKNOWN && guard.writer)
        lii_pg_doubt_write(q);
    /* callers take LI_E_CONFLICT for "it exists already", and would not try again */
    if (w.status == LI_E_CONFLICT && guard.holder)
        return lii_fail(err, LI_E_IO, LI_DETAIL_NONE, NULL, 0,
                        "another server changed the settings during this change; try again");
    if (w.status == LI_E_CONFLICT)
        return lii_fail(err, w.status, LI_DETAIL_NONE, NULL, 0, "another server changed this setting first");
    return lii_fail(err, w.status, LI_DETAIL_NONE, NULL, 0, "%s: cannot write to the store: %s", q->place,
                    li_strerror(w.status));
}

/* The committer thread writes the changes, or a flush of the queue does. If the engine does not use our queue, neither
 * happens, so this function flushes. */
static li_status store_submit(void *self, const li_store_change *changes, size_t n, li_store_done done, void *user)
{
    lii_pg *q = self;
    lii_pg_request *r = request_new(q, changes, n, done, user);

    if (!r)
        return LI_E_NOMEM;
    pthread_mutex_lock(&q->lock);
    lii_pg_ask_locked(q, r);
    pthread_mutex_unlock(&q->lock);
    if (!q->host || q->host->engine != q->store_host->engine)
        lii_pg_flush(q);
    return LI_OK;
}

static void store_close(void *self)
{
    lii_pg *q = self;

    q->store_host = NULL;
}

static void store_free(void *self)
{
    lii_pg_release(self);
}

const li_store_ops lii_pg_store_ops = { sizeof(li_store_ops), 1,
                                        LI_STORE_DURABLE,     "postgresql",
                                        store_open,           store_get,
                                        store_write,          store_each,
                                        store_close,          store_free,
                                        store_submit,         lii_pg_changes,
                                        lii_pg_lock,          lii_pg_unlock,
                                        lii_pg_count_failed,  lii_pg_list_failed };

/* follow.c - the methods changes, lock and unlock of the store, and the conditions of its writes. tables.c has the log
 * of changes and the lock.
 *
 * A host reads the rows that others have changed after its cursor. If the log no longer has the cursor, because the
 * host was away for long or the database was restored, it reads all settings instead. It then finds the removed rows by
 * comparing with the keys that the engine has seen. */
#include <string.h>

#include "base/random.h"
#include "base/shared.h"
#include "storage/postgres/postgres.h"

enum {
    LOCK_PATIENCE_MS = 30000, /* beyond the TTL */
    HAND_OVER_MS = 200,       /* a waiter that has given up delays the others for so long */
    LOCK_POLL_MOST_MS = 16,
    QUICK_FAILURE_MS = 1000
};

/* ---- the keys that the engine has seen */

typedef struct known_key {
    uint64_t n_reloads; /* the last reload that found its row */
    size_t table_len, len;
    char text[]; /* the table, a NUL and the key */
} known_key;

static int is_followed(li_slice table)
{
    char quoted[20] = "'";

    if (table.len >= 7 && memcmp(table.ptr, "shared-", 7) == 0)
        return 1;
    if (table.len == 0 || table.len > sizeof quoted - 3)
        return 0;
    memcpy(quoted + 1, table.ptr, table.len);
    quoted[table.len + 1] = '\'';
    return strstr(LII_PG_FOLLOWED, quoted) != NULL;
}

static known_key *key_new(lii_pg *q, li_slice table, li_slice key)
{
    known_key *k = lii_zalloc(&q->allocator, sizeof *k + table.len + 1 + key.len);

    if (!k)
        return NULL;
    k->table_len = table.len;
    k->len = table.len + 1 + key.len;
    memcpy(k->text, table.ptr, table.len);
    if (key.len > 0)
        memcpy(k->text + table.len + 1, key.ptr, key.len);
    return k;
}

static li_status note_key_locked(lii_pg *q, li_slice table, li_slice key)
{
    known_key *k = key_new(q, table, key);
    known_key *known = k ? lii_table_get(&q->following.keys, k->text, k->len) : NULL;

    if (k && !known && lii_table_put(&q->following.keys, k->text, k->len, k, NULL) == LI_OK)
        known = k;
    else
        lii_free(&q->allocator, k);
    if (known)
        known->n_reloads = q->following.n_reloads;
    if (!known)
        return LI_E_NOMEM;
    return LI_OK;
}

/* When out of memory the key stays, which only causes a needless removal later. */
static void forget_key_locked(lii_pg *q, li_slice table, li_slice key)
{
    known_key *k = key_new(q, table, key);

    if (k)
        lii_free(&q->allocator, lii_table_remove(&q->following.keys, k->text, k->len));
    lii_free(&q->allocator, k);
}

li_status lii_pg_note_row(lii_pg *q, li_slice table, li_slice key)
{
    li_status status;

    if (!is_followed(table))
        return LI_OK;
    pthread_mutex_lock(&q->following.lock);
    status = note_key_locked(q, table, key);
    pthread_mutex_unlock(&q->following.lock);
    return status;
}

void lii_pg_following_free(lii_pg *q)
{
    lii_table_free_values(&q->following.keys);
    pthread_mutex_destroy(&q->following.lock);
}

/* ---- writes */

li_status lii_pg_guard_write(lii_pg *q, const li_store_change *changes, size_t n, lii_pg_guard *guard)
{
    int has_followed = 0;
    int is_holder, is_checked;
    li_status status = LI_OK;
    size_t i;

    pthread_mutex_lock(&q->following.lock);
    for (i = 0; i < n && status == LI_OK; i++)
        if (is_followed(changes[i].table)) {
            has_followed = 1;
            status = changes[i].is_removal ? LI_OK : note_key_locked(q, changes[i].table, changes[i].key);
        }
    is_holder = n > 0 && q->following.is_holding && pthread_equal(q->following.holder, pthread_self());
    is_checked = is_holder ||
                 (has_followed && (q->following.is_active || changes[0].reserved == LII_ROWS_ARE_UNCHANGED));
    if (is_checked || has_followed)
        *guard = (lii_pg_guard){ q->following.applied, q->following.writer, is_holder ? q->owner : 0, !is_checked };
    pthread_mutex_unlock(&q->following.lock);
    return status;
}

/* The engine does not have the change, but the database may. With a new name, the host takes its earlier changes for
 * those of another one. */
void lii_pg_doubt_write(lii_pg *q)
{
    pthread_mutex_lock(&q->following.lock);
    q->following.writer = lii_random_system_seed() >> 2 | UINT64_C(1) << 61;
    pthread_mutex_unlock(&q->following.lock);
}

/* ---- statements. None of them waits for the disk: a lock that is lost in a crash only fails its holder's next
 * write. */

/* All may be repeated, which helps if the connection was closed while it was idle. */
static li_status ask_follow(lii_pg *q, const lii_pg_call *call, PGresult **result, li_error *err)
{
    uint64_t began_ms;
    PGresult *results[2];
    lii_pg_call calls[2];
    li_status status;

    lii_pg_call_init(&calls[0], LII_PG_QUICKLY);
    calls[1] = *call;
    pthread_mutex_lock(&q->follow.lock);
    began_ms = lii_pg_clock_ms();
    status = lii_pg_ask(q, &q->follow, calls, 2, results, err);
    if (status == LI_E_UNKNOWN && lii_pg_clock_ms() - began_ms < QUICK_FAILURE_MS)
        status = lii_pg_ask(q, &q->follow, calls, 2, results, err);
    if (lii_pg_is_error(results[1], "25006"))
        lii_pg_disconnect(&q->follow); /* the server only reads; another one of the URI may write */
    pthread_mutex_unlock(&q->follow.lock);
    lii_pg_clear(results, 1);
    *result = results[1];
    if (status == LI_E_UNKNOWN)
        return LI_E_IO;
    return status;
}

/* is_held may be NULL. */
static li_status ask_lock(lii_pg *q, int sql, uint64_t ms, int *is_held, li_error *err)
{
    PGresult *result;
    lii_pg_call call;
    li_status status;

    lii_pg_call_init(&call, sql);
    lii_pg_add_number(&call, q->owner);
    lii_pg_add_number(&call, ms);
    status = ask_follow(q, &call, &result, err);
    if (is_held)
        *is_held = status == LI_OK && PQntuples(result) > 0;
    lii_pg_clear(&result, 1);
    return status;
}

/* ---- the lock */

li_status lii_pg_lock(void *self, li_error *err)
{
    lii_pg *q = self;
    uint64_t began_ms = lii_pg_clock_ms();
    unsigned n_tries = 0;
    li_status status;
    int is_held;

    while ((status = ask_lock(q, LII_PG_LOCK, q->ttl_ms, &is_held, err)) == LI_OK && !is_held) {
        if (lii_pg_clock_ms() - began_ms > q->ttl_ms + LOCK_PATIENCE_MS)
            return lii_fail(
                err, LI_E_TIMEOUT, LI_DETAIL_NONE, NULL, 0,
                "%s: another server has been changing the configuration for more than %d seconds; try again", q->place,
                LOCK_PATIENCE_MS / 1000);
        if (q->host && !atomic_load(&q->has_keeper))
            lii_pg_beat(q); /* a server that waits while it starts is not dead */
        n_tries++;
        if (!lii_pg_pause(q, n_tries / 4 < LOCK_POLL_MOST_MS ? 1 + n_tries / 4 : LOCK_POLL_MOST_MS))
            return lii_fail(err, LI_E_CLOSED, LI_DETAIL_NONE, NULL, 0, "%s: the engine is stopping", q->place);
    }
    pthread_mutex_lock(&q->following.lock);
    q->following.is_holding = is_held;
    q->following.holder = pthread_self();
    q->following.renewed_ms = lii_pg_clock_ms();
    pthread_mutex_unlock(&q->following.lock);
    return status;
}

/* If the database cannot be reached, the lease expires. */
void lii_pg_unlock(void *self)
{
    lii_pg *q = self;

    pthread_mutex_lock(&q->following.lock);
    q->following.is_holding = 0;
    pthread_mutex_unlock(&q->following.lock);
    ask_lock(q, LII_PG_UNLOCK, HAND_OVER_MS, NULL, NULL);
}

static void renew_lock(lii_pg *q)
{
    uint64_t now_ms = lii_pg_clock_ms();
    int is_due;

    pthread_mutex_lock(&q->following.lock);
    is_due = q->following.is_holding && now_ms > q->following.renewed_ms + q->ttl_ms / 5;
    if (is_due)
        q->following.renewed_ms = now_ms;
    pthread_mutex_unlock(&q->following.lock);
    if (is_due)
        ask_lock(q, LII_PG_RENEW_LOCK, q->ttl_ms, NULL, NULL);
}

/* ---- changes */

/* Adds a li_store_change for each row of the result, and after a reload, a removal for each known key that has no
 * row. A reload means that the database was restored, unless this process has fallen behind the log of changes. */
static li_status list_changes_locked(lii_pg *q, const PGresult *result, int is_reload, lii_buf *list)
{
    enum { LOGGED_CHANGES = 10000 }; /* see log_change in tables.c */
    int is_behind = lii_pg_number(result, 0, 0) >= q->following.applied.revision + LOGGED_CHANGES;
    const lii_table_slot *slot;
    size_t at;
    int i;

    if (is_reload)
        q->following.n_reloads++;
    for (i = 0; i < PQntuples(result) && !PQgetisnull(result, i, 2); i++) {
        li_store_change c = { lii_pg_bytes(result, i, 2), lii_pg_bytes(result, i, 3), lii_pg_bytes(result, i, 4),
                              PQgetisnull(result, i, 4), 0 };

        if (!c.is_removal && note_key_locked(q, c.table, c.key) != LI_OK)
            return LI_E_NOMEM;
        lii_buf_add(list, &c, sizeof c);
    }
    for (at = 0; is_reload && (slot = lii_table_next(&q->following.keys, &at)) != NULL; at++) {
        const known_key *k = slot->value;
        li_store_change c = {
            { k->text, k->table_len }, { k->text + k->table_len + 1, k->len - k->table_len - 1 }, { "", 0 }, 1, 0
        };

        if (!is_behind && (lii_slice_is(c.table, "function") || lii_slice_is(c.table, "trigger")))
            c.reserved = LII_ROW_IS_LOST;
        if (k->n_reloads != q->following.n_reloads)
            lii_buf_add(list, &c, sizeof c);
    }
    return list->status;
}

static li_status apply_result(lii_pg *q, const PGresult *result, int is_reload, li_store_apply apply, void *user)
{
    const li_store_change *changes;
    li_status status;
    lii_buf list;
    size_t i, n;

    lii_buf_init(&list, &q->allocator);
    pthread_mutex_lock(&q->following.lock);
    status = list_changes_locked(q, result, is_reload, &list);
    pthread_mutex_unlock(&q->following.lock);
    changes = (const li_store_change *)(const void *)list.data;
    n = list.len / sizeof *changes;
    if (status == LI_OK && n > 0)
        status = apply(user, changes, n);
    if (status == LI_OK) {
        pthread_mutex_lock(&q->following.lock);
        for (i = 0; i < n; i++)
            if (changes[i].is_removal)
                forget_key_locked(q, changes[i].table, changes[i].key);
        q->following.applied = (lii_pg_cursor){ lii_pg_number(result, 0, 0), lii_pg_number(result, 0, 1) };
        pthread_mutex_unlock(&q->following.lock);
    }
    lii_buf_fini(&list);
    return status;
}

li_status lii_pg_changes(void *self, li_store_apply apply, void *user, li_error *err)
{
    lii_pg *q = self;
    PGresult *result;
    lii_pg_call call;
    li_status status;
    int is_reload;

    renew_lock(q);
    lii_pg_call_init(&call, LII_PG_NEW_CHANGES);
    pthread_mutex_lock(&q->following.lock);
    q->following.is_active = !q->sharing || atomic_load(&q->sharing->has_caller_refreshed);
    lii_pg_add_number(&call, q->following.applied.revision);
    lii_pg_add_number(&call, q->following.applied.stamp);
    lii_pg_add_number(&call, q->following.writer);
    pthread_mutex_unlock(&q->following.lock);
    status = ask_follow(q, &call, &result, err);
    is_reload = status == LI_OK && PQntuples(result) == 0;
    if (is_reload) {
        lii_pg_clear(&result, 1);
        lii_pg_call_init(&call, LII_PG_ALL_SETTINGS);
        status = ask_follow(q, &call, &result, err);
    }
    if (status == LI_OK && PQntuples(result) == 0)
        status = lii_fail(err, LI_E_CORRUPT, LI_DETAIL_NONE, NULL, 0,
                          "%s: the table change is empty; run the SQL of: lambdainvoke queue schema", q->place);
    else if (status == LI_OK && (status = apply_result(q, result, is_reload, apply, user)) != LI_OK)
        lii_fail(err, status, LI_DETAIL_NONE, NULL, 0, "%s: cannot apply the changes of other servers: %s", q->place,
                 li_strerror(status));
    lii_pg_clear(&result, 1);
    return status;
}

/* reader.c - the leases that give each stream mapping one reader in a cluster, and the checkpoints that only this
 * reader can write. mapping/steps/lease.c calls it. A lease is a row with the number of a server. No clock ends it: it ends
 * when that server gives it up or is gone (hosts.c), and a server that comes back has a new number. */
#include "storage/postgres/message.h"

li_status lii_pg_reader_holds(void *self, uint64_t lease)
{
    lii_pg *q = self;
    li_status status;

    if (!atomic_load(&q->has_keeper))
        lii_pg_beat(q);
    pthread_mutex_lock(&q->lock);
    if (q->locked.id != lease)
        status = LI_E_NOT_FOUND;
    else if (atomic_load(&q->has_keeper) && lii_pg_clock_ms() - q->locked.alive_ms > q->ttl_ms / 2)
        status = LI_E_BUSY;
    else
        status = LI_OK;
    pthread_mutex_unlock(&q->lock);
    return status;
}

li_status lii_pg_reader_lease(void *self, const char *uuid, uint64_t *lease)
{
    static const int steps[] = { LII_PG_OPTIONS, LII_PG_END_READER, LII_PG_NEW_READER, LII_PG_READER };
    lii_pg *q = self;
    lii_pg_link *link = &q->messages->work;
    PGresult *results[4];
    lii_pg_call calls[4];
    li_status status;
    uint64_t host;
    size_t i;

    if (!atomic_load(&q->has_keeper))
        lii_pg_beat(q);
    host = lii_pg_host_number(q);
    for (i = 0; i < 4; i++) {
        lii_pg_call_init(&calls[i], steps[i]);
        if (i > 0)
            lii_pg_add_name(&calls[i], uuid);
        if (i > 1)
            lii_pg_add_number(&calls[i], host);
    }
    pthread_mutex_lock(&link->lock);
    status = lii_pg_ask(q, link, calls, 4, results, NULL);
    pthread_mutex_unlock(&link->lock);
    *lease = status == LI_OK && PQntuples(results[3]) > 0 ? host : 0;
    lii_pg_clear(results, 4);
    if (status == LI_E_UNKNOWN)
        return LI_E_IO;
    return status;
}

li_status lii_pg_reader_give_up(void *self, const char *uuid, uint64_t lease)
{
    lii_pg *q = self;
    PGresult *result;
    lii_pg_call call;
    li_status status;

    lii_pg_call_init(&call, LII_PG_GIVE_UP);
    lii_pg_add_name(&call, uuid);
    lii_pg_add_number(&call, lease);
    status = lii_pg_message_ask(q, &q->messages->work, LII_PG_OPTIONS, &call, &result);
    PQclear(result);
    return status;
}

li_status lii_pg_reader_save(void *self, const char *uuid, uint64_t lease, const li_store_change *changes, size_t n)
{
    lii_pg *q = self;
    li_status status = LI_E_NOMEM;
    PGresult *result = NULL;
    lii_buf keys, values;
    lii_pg_call call;
    size_t i;

    lii_buf_init(&keys, &q->allocator);
    lii_buf_init(&values, &q->allocator);
    lii_pg_array_begin(&keys, LII_PG_BYTEA);
    lii_pg_array_begin(&values, LII_PG_BYTEA);
    for (i = 0; i < n; i++) {
        lii_pg_array_add(&keys, changes[i].key.ptr, changes[i].key.len);
        lii_pg_array_add(&values, changes[i].value.ptr, changes[i].value.len);
    }
    lii_pg_call_init(&call, LII_PG_CHECKPOINT);
    lii_pg_add_name(&call, uuid);
    lii_pg_add_number(&call, lease);
    lii_pg_add_array(&call, &keys);
    lii_pg_add_array(&call, &values);
    if (keys.status == LI_OK && values.status == LI_OK)
        status = lii_pg_message_ask(q, &q->messages->work, LII_PG_OPTIONS, &call, &result);
    if (status == LI_OK && PQntuples(result) == 0)
        status = LI_E_NOT_FOUND;
    PQclear(result);
    lii_buf_fini(&keys);
    lii_buf_fini(&values);
    return status;
}

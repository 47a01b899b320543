/* first_use.c - locks out the processes of release 0.9 before the first put with a tenant or an order key. They would take
 * a tenant for a part of the function's name, and start the events of one key together. Until then they may run beside the
 * newer ones, and be rolled back to. The triggers of submit() do the same (tenant_sql.c). */
#include "storage/postgres/postgres.h"

/* Sets *oldest to the lowest version of the hosts that may still start. */
static li_status lock_out_old_hosts(lii_pg *q, uint64_t *oldest, li_error *err)
{
    PGresult *result;
    lii_pg_call call;
    li_status status;

    lii_pg_call_init(&call, LII_PG_RAISE_OLDEST);
    lii_pg_add_number(&call, LII_PG_HAS_TENANTS);
    pthread_mutex_lock(&q->take.lock);
    status = lii_pg_ask(q, &q->take, &call, 1, &result, err);
    if (status == LI_E_UNKNOWN) /* the idle connection was closed */
        status = lii_pg_ask(q, &q->take, &call, 1, &result, err);
    pthread_mutex_unlock(&q->take.lock);
    *oldest = status == LI_OK ? lii_pg_number(result, 0, 0) : 0;
    PQclear(result);
    if (status == LI_E_UNKNOWN) /* to a sender it would mean that the event may be stored */
        return lii_fail(err, LI_E_IO, LI_DETAIL_NONE, NULL, 0, "%s: the database connection was lost or timed out",
                        q->place);
    return status;
}

li_status lii_pg_allow_tenants(lii_pg *q, li_error *err)
{
    li_status status;
    uint64_t oldest;

    if (atomic_load(&q->allows_tenants))
        return LI_OK;
    if (q->version < LII_PG_HAS_TENANTS)
        return lii_fail(err, LI_E_STATE, LI_DETAIL_NONE, NULL, 0,
                        "tenants and order keys need schema version %d, but the tables have version %d; start a newer "
                        "program to upgrade them, or run the SQL of: lambdainvoke queue schema",
                        LII_PG_HAS_TENANTS, q->version);
    status = lock_out_old_hosts(q, &oldest, err);
    if (status != LI_OK)
        return status;
    if (oldest < LII_PG_HAS_TENANTS)
        return lii_fail(err, LI_E_STATE, LI_DETAIL_NONE, NULL, 0, LII_PG_TENANTS_REFUSED);
    atomic_store(&q->allows_tenants, 1);
    return LI_OK;
}

/* A restore of the database can undo the first use. */
void lii_pg_note_first_use(lii_pg *q, const PGresult *look)
{
    enum { AT_OLDEST = 3 };

    atomic_store(&q->allows_tenants, lii_pg_number(look, 0, AT_OLDEST) >= LII_PG_HAS_TENANTS);
}

void lii_pg_look_for_first_use(lii_pg *q)
{
    PGresult *result;
    lii_pg_call call;

    if (atomic_load(&q->allows_tenants) || !q->keep.conn)
        return;
    lii_pg_call_init(&call, LII_PG_LOOK);
    if (lii_pg_ask_keep(q, &call, &result, NULL) == LI_OK)
        lii_pg_note_first_use(q, result);
    PQclear(result);
}

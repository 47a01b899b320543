/* upkeep.c - locks out old hosts, deletes old rows and vacuums. keeper.c calls it after a heartbeat. */
#include "storage/postgres/keeper.h"

enum { VACUUM_MOVES = 100000 }; /* vacuum after this host has added or removed so many events */

/* Locks out the hosts below LII_PG_OLDEST, as soon as none of them is alive (tables.c). */
void lii_pg_raise_oldest(lii_pg *q)
{
    PGresult *result;
    lii_pg_call call;

    if (q->keeping.has_raised_oldest)
        return;
    lii_pg_call_init(&call, LII_PG_RAISE_OLDEST);
    lii_pg_add_number(&call, LII_PG_OLDEST);
    q->keeping.has_raised_oldest = lii_pg_ask_keep(q, &call, &result, NULL) == LI_OK &&
                                   lii_pg_number(result, 0, 0) >= LII_PG_OLDEST;
    lii_pg_clear(&result, 1);
}

/* Vacuums the table `event`, because autovacuum checks only once a minute, in which a million events may finish. It
 * does not wait for the VACUUM: later calls collect the result. */
void lii_pg_vacuum(lii_pg *q)
{
    uint64_t moves;
    PGresult *result;

    if (q->care.conn) {
        if (!PQconsumeInput(q->care.conn) || !PQisBusy(q->care.conn)) {
            while ((result = PQgetResult(q->care.conn)) != NULL)
                PQclear(result);
            lii_pg_disconnect(&q->care);
        }
        return;
    }
    pthread_mutex_lock(&q->lock);
    moves = q->locked.moves;
    pthread_mutex_unlock(&q->lock);
    if (moves - q->keeping.vacuumed < VACUUM_MOVES || lii_pg_connect(q, &q->care, NULL) != LI_OK)
        return;
    q->keeping.vacuumed = moves;
    if (!PQsendQuery(q->care.conn, q->sql[LII_PG_VACUUM]))
        lii_pg_disconnect(&q->care);
}

void lii_pg_forget_old_rows(lii_pg *q)
{
    const li_queue_host *host = q->host;
    PGresult *result;
    lii_pg_call call;

    if (host->keys_since) {
        lii_pg_call_init(&call, LII_PG_OLD_KEYS);
        lii_pg_add_number(&call, lii_pg_keys_since(q));
        lii_pg_ask_keep(q, &call, &result, NULL);
        lii_pg_clear(&result, 1);
    }
    lii_pg_call_init(&call, LII_PG_FORGET_CHANGES);
    lii_pg_ask_keep(q, &call, &result, NULL);
    lii_pg_clear(&result, 1);
    lii_pg_call_init(&call, LII_PG_FORGET_STARTS);
    lii_pg_ask_keep(q, &call, &result, NULL);
    lii_pg_clear(&result, 1);
    lii_pg_call_init(&call, LII_PG_FORGET_BATCHES);
    lii_pg_ask_keep(q, &call, &result, NULL);
    lii_pg_clear(&result, 1);
    lii_pg_call_init(&call, LII_PG_FORGET_HOSTS);
    lii_pg_ask_keep(q, &call, &result, NULL);
    lii_pg_clear(&result, 1);
}

/* upkeep.c - locks out old hosts, deletes old rows and vacuums. keeper.c calls it after a heartbeat. */
#include <stdio.h>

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

/* ---- the rows of idle tenants
 *
 * Every transaction that adds an event to a tenant's lane holds a key share lock on the lane's row when it commits, and fails
 * or looks for the lane again if that row is gone. A step first locks rows for update, and skips those that others have locked.
 * A second statement then deletes the rows that still have no event. It has a new snapshot, so it sees the events of all
 * transactions that had the row's lock before. Later ones wait for the step, and find no row. So no event loses its lane.
 *
 * A lane's row stays for at least a week, which bounds the IDs that a returning tenant uses up. */

enum { SWEEP_MS = 600000 }; /* between the end of a pass and the next */
enum { SWEEPS_LANES, SWEEPS_CREDITS, SWEEPS_RATES, N_SWEPT_TABLES };

/* These two return 0 at the end of their table. After an error too, which leaves the rest to the next pass. */
static int sweep_lanes(lii_pg *q)
{
    enum { AT_OPTIONS, AT_LOCK, AT_DELETE, N_CALLS };
    PGresult *results[N_CALLS];
    lii_pg_call calls[N_CALLS];
    int has_more;

    lii_pg_call_init(&calls[AT_OPTIONS], LII_PG_OPTIONS);
    lii_pg_call_init(&calls[AT_LOCK], LII_PG_LOCK_IDLE_LANES);
    lii_pg_add_number(&calls[AT_LOCK], q->keeping.sweep.lane);
    lii_pg_call_init(&calls[AT_DELETE], LII_PG_FORGET_LANES);
    has_more = lii_pg_ask(q, &q->keep, calls, N_CALLS, results, NULL) == LI_OK && !PQgetisnull(results[AT_LOCK], 0, 0);
    q->keeping.sweep.lane = has_more ? lii_pg_number(results[AT_LOCK], 0, 0) : 0;
    lii_pg_clear(results, N_CALLS);
    return has_more;
}

static int sweep_limits(lii_pg *q, int sql)
{
    enum { AT_OPTIONS, AT_DELETE, N_CALLS };
    char *name = q->keeping.sweep.name;
    PGresult *results[N_CALLS];
    lii_pg_call calls[N_CALLS];
    li_slice last = LII_S("");

    lii_pg_call_init(&calls[AT_OPTIONS], LII_PG_QUICKLY);
    lii_pg_call_init(&calls[AT_DELETE], sql);
    lii_pg_add_bytes(&calls[AT_DELETE], name, strlen(name));
    if (lii_pg_ask(q, &q->keep, calls, N_CALLS, results, NULL) == LI_OK)
        last = lii_pg_bytes(results[AT_DELETE], 0, 0);
    snprintf(name, sizeof q->keeping.sweep.name, "%.*s", (int)last.len, last.ptr);
    lii_pg_clear(results, N_CALLS);
    return name[0] != '\0';
}

void lii_pg_sweep_tenants(lii_pg *q)
{
    int table = q->keeping.sweep.table;
    int has_more;

    if (!atomic_load(&q->allows_tenants) || q->is_visit || lii_pg_clock_ms() < q->keeping.sweep.next_ms)
        return;
    if (table == SWEEPS_LANES)
        has_more = sweep_lanes(q);
    else
        has_more = sweep_limits(q, table == SWEEPS_CREDITS ? LII_PG_FORGET_CREDITS : LII_PG_FORGET_RATES);
    if (has_more)
        return;
    q->keeping.sweep.table = (table + 1) % N_SWEPT_TABLES;
    if (q->keeping.sweep.table == SWEEPS_LANES)
        q->keeping.sweep.next_ms = lii_pg_clock_ms() + SWEEP_MS;
}

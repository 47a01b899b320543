/* pulse.c - heartbeats while the keeper waits for a slow query. link.c calls it during that wait.
 *
 * Such a heartbeat, a pulse, borrows an idle connection of this host, because the role may have a connection limit. */
#include "storage/postgres/postgres.h"

enum { SLOW_MS = 2000 }; /* after this wait, the engine looks for events without a poll */

/* Returns a locked link, or NULL. It prefers one that is connected. */
static lii_pg_link *borrow_link(lii_pg *q)
{
    lii_pg_link *const links[] = { &q->starts, &q->search, &q->follow, &q->lend, &q->take };

    for (size_t i = 0; i < sizeof links / sizeof links[0]; i++) {
        if (pthread_mutex_trylock(&links[i]->lock) != 0)
            continue;
        if (links[i]->conn)
            return links[i];
        pthread_mutex_unlock(&links[i]->lock);
    }
    return pthread_mutex_trylock(&q->starts.lock) == 0 ? &q->starts : NULL;
}

/* Returns 1 if the heartbeat was written. A locked table fails it, because no event can start then, and the health check
 * must say so. The lock timeout comes before the client's, which would close the connection. */
static int send_pulse(lii_pg *q, lii_pg_link *link)
{
    enum { AT_TIMEOUT, AT_TABLES, AT_BEAT, N_CALLS };
    uint64_t usual_ms = link->answer_ms;
    int was_connected = link->conn != NULL;
    PGresult *results[N_CALLS];
    lii_pg_call calls[N_CALLS];
    lii_buf running;
    int is_written;

    lii_pg_call_init(&calls[AT_TIMEOUT], LII_PG_LOCK_TIMEOUT);
    lii_pg_add_number(&calls[AT_TIMEOUT], q->ttl_ms / LII_PG_BEATS / 2);
    lii_pg_call_init(&calls[AT_TABLES], LII_PG_AWAIT_TABLES);
    lii_pg_beat_call(q, &calls[AT_BEAT], &running);
    link->answer_ms = q->ttl_ms / 2;
    is_written = lii_pg_ask(q, link, calls, N_CALLS, results, NULL) == LI_OK && PQntuples(results[AT_BEAT]) == 1;
    link->answer_ms = usual_ms;
    lii_pg_clear(results, N_CALLS);
    lii_buf_fini(&running);
    if (!was_connected)
        lii_pg_disconnect(link);
    return is_written;
}

/* A heartbeat is late after one and a half periods. Takes stop after two and a half. */
static int is_pulse_due(lii_pg *q, uint64_t now_ms)
{
    uint64_t period_ms = q->ttl_ms / LII_PG_BEATS;
    int is_late;

    pthread_mutex_lock(&q->lock);
    is_late = now_ms >= q->locked.alive_ms + period_ms + period_ms / 2;
    pthread_mutex_unlock(&q->lock);
    return is_late;
}

void lii_pg_pulse(lii_pg *q, uint64_t waited_ms)
{
    uint64_t asked_ms = lii_pg_clock_ms();
    lii_pg_link *link = is_pulse_due(q, asked_ms) ? borrow_link(q) : NULL;
    int is_written;

    if (!link)
        return;
    is_written = send_pulse(q, link);
    pthread_mutex_unlock(&link->lock);
    if (!is_written) {
        q->keeping.n_hosts = 0; /* the heartbeats of the others may fail too */
        return;
    }
    q->keeping.pulse_ms = asked_ms;
    atomic_store(&q->unanswered_ms, lii_pg_clock_ms());
    pthread_mutex_lock(&q->lock);
    q->locked.alive_ms = asked_ms;
    pthread_mutex_unlock(&q->lock);
    if (waited_ms >= SLOW_MS)
        lii_pg_wake_all(q);
}

int lii_pg_has_pulse(const lii_pg *q)
{
    return q->keeping.pulse_ms != 0 && lii_pg_clock_ms() - q->keeping.pulse_ms < q->ttl_ms / 2;
}

/* clock.c - converts between the host's clock and the database's, by which all rows have their times.
 *
 * The engine gives its queue the steady time, which may be in 1970, and which stands still during a suspend. The keeper
 * measures the difference with each heartbeat and poll. A commit may come first after a suspend, so the database refuses one
 * that was built with a wrong difference (LII_PG_FENCE). A take needs no check: a host that is behind finds fewer events
 * due, and finds them younger. */
#include "storage/postgres/postgres.h"

static uint64_t shifted(uint64_t ms, int64_t by_ms)
{
    if (by_ms == 0 || ms >= INT64_MAX)
        return ms;
    if (by_ms < 0 && ms <= (uint64_t)-by_ms)
        return LII_PG_LONG_AGO;
    return ms + (uint64_t)by_ms;
}

uint64_t lii_pg_to_db(const lii_pg *q, uint64_t ms)
{
    return shifted(ms, -atomic_load(&q->clock.ahead_ms));
}

uint64_t lii_pg_from_db(const lii_pg *q, uint64_t ms)
{
    return shifted(ms, atomic_load(&q->clock.ahead_ms));
}

void lii_pg_db_range(lii_pg *q, uint64_t ms, uint64_t *least, uint64_t *most)
{
    pthread_mutex_lock(&q->lock);
    *least = ms <= LII_PG_LONG_AGO ? 0 : shifted(ms, -q->clock.most_ms);
    *most = shifted(ms, -q->clock.least_ms);
    pthread_mutex_unlock(&q->lock);
}

uint64_t lii_pg_host_ms(const lii_pg *q)
{
    return q->host ? q->host->now_ms(q->host->engine) : 0;
}

/* Just after a boot in 1970, the host cannot express this time itself. */
uint64_t lii_pg_keys_since(const lii_pg *q)
{
    if (!q->sharing)
        return lii_pg_to_db(q, q->host->keys_since(q->host->engine));
    return shifted(lii_pg_to_db(q, lii_pg_host_ms(q)), -(int64_t)q->sharing->idempotency_ms(q->host->engine));
}

/* A virtual clock is compared once. A difference of more than a day is the simulation's own time, and goes into the rows. */
static int64_t virtual_difference(int64_t measured_ms)
{
    enum { LEAST_MS = 1000, MOST_MS = 86400000 };
    int64_t size_ms = measured_ms < 0 ? -measured_ms : measured_ms;

    return size_ms > LEAST_MS && size_ms < MOST_MS ? measured_ms : 0;
}

/* The database read its clock at some time during the round trip, which gives a range for the difference. The estimate
 * moves only if it is outside that range, so a slow response never makes it worse. */
void lii_pg_compare_clocks(lii_pg *q, uint64_t asked_ms, uint64_t database_ms)
{
    enum { ROUNDING_MS = 2 };
    int64_t least_ms = (int64_t)(asked_ms - database_ms);
    int64_t most_ms = (int64_t)(lii_pg_host_ms(q) - database_ms);
    int64_t ahead_ms;

    pthread_mutex_lock(&q->lock);
    ahead_ms = atomic_load(&q->clock.ahead_ms);
    if (!q->sharing) {
        if (!q->clock.is_known)
            ahead_ms = virtual_difference(most_ms);
    } else if (ahead_ms < least_ms - ROUNDING_MS) {
        ahead_ms = least_ms;
    } else if (ahead_ms > most_ms + ROUNDING_MS) {
        ahead_ms = most_ms;
    }
    if (!q->clock.is_known || ahead_ms < q->clock.least_ms)
        q->clock.least_ms = ahead_ms;
    if (!q->clock.is_known || ahead_ms > q->clock.most_ms)
        q->clock.most_ms = ahead_ms;
    q->clock.is_known = 1;
    atomic_store(&q->clock.ahead_ms, ahead_ms);
    pthread_mutex_unlock(&q->lock);
}

li_status lii_pg_ask_clock(lii_pg *q, lii_pg_link *link)
{
    uint64_t asked_ms = lii_pg_host_ms(q);
    PGresult *result;
    lii_pg_call call;
    li_status status;

    lii_pg_call_init(&call, LII_PG_NEWS);
    status = lii_pg_ask(q, link, &call, 1, &result, NULL);
    if (status == LI_OK)
        lii_pg_compare_clocks(q, asked_ms, lii_pg_number(result, 0, 0));
    lii_pg_clear(&result, 1);
    return status;
}

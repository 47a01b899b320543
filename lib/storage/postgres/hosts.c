/* hosts.c - registers this process as a host of the queue, and detects dead hosts. keeper.c calls it with each heartbeat.
 *
 * Each heartbeat increments a counter in the host's row. A host declares another dead only if it has seen that counter
 * unchanged for a whole TTL, on an uninterrupted connection, because all hosts look dead after a restart of the database.
 * A host that was declared dead takes no event until it has a new number. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "storage/postgres/keeper.h"

enum { FAREWELL_MS = 2000 };

/* ---- this host's number */

static li_status look_for_name(lii_pg *q, uint64_t *id, uint64_t *beat, li_error *err)
{
    PGresult *result;
    lii_pg_call call;
    li_status status;

    lii_pg_call_init(&call, LII_PG_HOST_OF_NAME);
    lii_pg_add_bytes(&call, q->name, strlen(q->name));
    status = lii_pg_ask_keep(q, &call, &result, err);
    *id = status == LI_OK && PQntuples(result) > 0 ? lii_pg_number(result, 0, 0) : 0;
    *beat = *id ? lii_pg_number(result, 0, 1) : 0;
    lii_pg_clear(&result, 1);
    return status;
}

static int call_gone(lii_pg *q, uint64_t id, uint64_t beat)
{
    PGresult *result;
    lii_pg_call call;
    int is_gone;

    lii_pg_call_init(&call, LII_PG_GONE);
    lii_pg_add_number(&call, id);
    lii_pg_add_number(&call, beat);
    is_gone = lii_pg_ask_keep(q, &call, &result, NULL) == LI_OK && PQntuples(result) > 0;
    lii_pg_clear(&result, 1);
    return is_gone;
}

/* Handles a host that is registered under our name. If its heartbeat does not advance for a TTL, it is a previous run
 * of this host, and is marked as gone. Otherwise the name is in use. */
static li_status inherit(lii_pg *q, li_error *err)
{
    uint64_t id, first_id, beat, first;
    uint64_t until_ms = lii_pg_clock_ms() + q->ttl_ms;
    uint64_t n_opened = q->keep.n_opened;
    li_status status = look_for_name(q, &first_id, &first, err);

    while (status == LI_OK && first_id != 0 && lii_pg_clock_ms() < until_ms) {
        usleep((useconds_t)(q->ttl_ms * 1000 / LII_PG_BEATS / 4));
        status = look_for_name(q, &id, &beat, err);
        if (status == LI_OK && (id != first_id || beat != first || n_opened != q->keep.n_opened))
            return lii_fail(err, LI_E_BUSY, LI_DETAIL_NONE, q->name, LI_Z,
                            "%s: a running server already has the name \"%s\"; choose another with name=", q->place,
                            q->name);
    }
    if (status == LI_OK && first_id != 0)
        call_gone(q, first_id, first);
    return status;
}

li_status lii_pg_host_register(lii_pg *q, int *is_taken, li_error *err)
{
    PGresult *result;
    lii_pg_call call;
    li_status status;
    uint64_t asked_ms = lii_pg_host_ms(q);
    char place[100];

    memset(place, 0, sizeof place);
    if (gethostname(place, 64) != 0)
        place[0] = '\0';
    snprintf(place + strlen(place), 30, " %ld", (long)getpid());
    lii_pg_call_init(&call, LII_PG_HOST);
    lii_pg_add_bytes(&call, q->name, strlen(q->name));
    lii_pg_add_bytes(&call, place, strlen(place));
    lii_pg_add_number(&call, LII_PG_SCHEMA);
    status = lii_pg_ask_keep(q, &call, &result, err);
    *is_taken = lii_pg_is_error(result, "23505");
    if (status == LI_OK) {
        PGresult *done;

        lii_pg_compare_clocks(q, asked_ms, lii_pg_number(result, 0, 1));
        lii_pg_call_init(&call, LII_PG_OWNER);
        lii_pg_add_number(&call, q->owner);
        lii_pg_add_number(&call, lii_pg_number(result, 0, 0));
        lii_pg_ask_keep(q, &call, &done, NULL);
        lii_pg_clear(&done, 1);
        pthread_mutex_lock(&q->lock);
        q->locked.id = (uint32_t)lii_pg_number(result, 0, 0);
        q->locked.alive_ms = lii_pg_clock_ms();
        q->locked.n_lost_takes = 0;
        pthread_mutex_unlock(&q->lock);
    }
    lii_pg_clear(&result, 1);
    return status;
}

static void ask_for_hosts(lii_pg *q)
{
    PGresult *result;
    lii_pg_call call;

    lii_pg_call_init(&call, LII_PG_HOSTS);
    if (lii_pg_ask_keep(q, &call, &result, NULL) == LI_OK)
        lii_pg_hosts_read(q, result);
    lii_pg_clear(&result, 1);
}

li_status lii_pg_host_begin(lii_pg *q, li_error *err)
{
    li_status status;
    int is_taken;

    if (q->is_reader) {
        lii_pg_ask_clock(q, &q->keep);
        ask_for_hosts(q);
        return LI_OK;
    }
    for (;;) {
        status = lii_pg_host_register(q, &is_taken, err);
        if (!is_taken)
            break;
        status = inherit(q, err);
        if (status != LI_OK)
            break;
    }
    if (status == LI_OK) {
        lii_pg_ask_clock(q, &q->keep); /* the registration was slow, so it gave only a rough difference */
        ask_for_hosts(q);
        lii_pg_raise_oldest(q);
    }
    return status;
}

void lii_pg_host_end(lii_pg *q)
{
    PGresult *result;
    lii_pg_call call;

    pthread_mutex_lock(&q->keep.lock);
    if (q->locked.id != 0) {
        lii_pg_call_init(&call, LII_PG_LEAVE);
        lii_pg_add_number(&call, q->locked.id);
        q->keep.answer_ms = FAREWELL_MS; /* if this fails, the others notice the missing heartbeats */
        lii_pg_ask_keep(q, &call, &result, NULL);
        q->keep.answer_ms = LII_PG_ANSWER_MS;
        lii_pg_clear(&result, 1);
        q->locked.id = 0;
    }
    pthread_mutex_unlock(&q->keep.lock);
}

/* ---- detecting dead hosts */

static lii_pg_watched *watched(lii_pg *q, uint64_t id)
{
    lii_pg_watched *hosts;
    size_t i;

    for (i = 0; i < q->keeping.n_hosts; i++)
        if (q->keeping.hosts[i].id == id)
            return &q->keeping.hosts[i];
    hosts = lii_grow(&q->allocator, q->keeping.hosts, &q->keeping.cap_hosts, q->keeping.n_hosts + 1, sizeof *hosts);
    if (!hosts)
        return NULL;
    q->keeping.hosts = hosts;
    hosts = &q->keeping.hosts[q->keeping.n_hosts++];
    hosts->id = id;
    hosts->beat = UINT64_MAX;
    return hosts;
}

static int has_stood_still(lii_pg *q, uint64_t id, uint64_t beat, uint64_t now_ms)
{
    lii_pg_watched *w = watched(q, id);

    if (!w)
        return 0;
    w->seen_ms = now_ms;
    if (w->beat != beat) {
        w->beat = beat;
        w->since_ms = now_ms;
    }
    return now_ms - w->since_ms > q->ttl_ms;
}

/* Stops watching the hosts that were not listed as alive at now_ms. */
static void unwatch_gone(lii_pg *q, uint64_t now_ms)
{
    size_t n = 0;

    for (size_t i = 0; i < q->keeping.n_hosts; i++)
        if (q->keeping.hosts[i].seen_ms == now_ms)
            q->keeping.hosts[n++] = q->keeping.hosts[i];
    q->keeping.n_hosts = n;
    atomic_store(&q->has_peers, n > 0);
}

/* Stores the numbers of the hosts that are gone. A host whose row was deleted had no leases left, and is not needed. */
static void keep_gone(lii_pg *q, const uint64_t *ids, size_t n)
{
    uint64_t *copy = lii_alloc(&q->allocator, (n + 1) * sizeof *copy);
    uint64_t *old;
    int is_news;
    size_t i;

    if (!copy)
        return;
    memcpy(copy, ids, n * sizeof *copy);
    pthread_mutex_lock(&q->lock);
    is_news = n != q->locked.n_gone || memcmp(copy, q->locked.gone ? q->locked.gone : copy, n * sizeof *copy) != 0;
    old = q->locked.gone;
    q->locked.gone = copy;
    q->locked.n_gone = n;
    for (i = 0; is_news && i < q->locked.n_lanes; i++) { /* a dead host's events may be anywhere in a lane */
        q->locked.lanes[i].from_start_ms = 0;
        q->locked.lanes[i].is_due_known = 0;
    }
    pthread_mutex_unlock(&q->lock);
    lii_free(&q->allocator, old);
}

/* Notes which hosts are gone, and declares those dead whose heartbeats have stopped. */
void lii_pg_hosts_read(lii_pg *q, const PGresult *result)
{
    uint64_t now_ms = lii_pg_clock_ms();
    int rows = PQntuples(result);
    uint64_t *gone = lii_alloc(&q->allocator, ((size_t)rows + 1) * sizeof *gone);
    size_t n = 0;

    if (q->keeping.n_opened != q->keep.n_opened && !lii_pg_has_pulse(q))
        q->keeping.n_hosts = 0; /* after a reconnect, time the other hosts' heartbeats anew */
    q->keeping.n_opened = q->keep.n_opened;
    for (int i = 0; gone && i < rows; i++) {
        uint64_t id = lii_pg_number(result, i, 0);
        uint64_t beat = lii_pg_number(result, i, 1);

        if (lii_pg_number(result, i, 2) != 0 ||
            (id != q->locked.id && has_stood_still(q, id, beat, now_ms) && call_gone(q, id, beat)))
            gone[n++] = id;
    }
    if (gone)
        keep_gone(q, gone, n);
    unwatch_gone(q, now_ms);
    lii_free(&q->allocator, gone);
}

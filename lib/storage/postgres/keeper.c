/* keeper.c - what a host does beside its events: it gives a sign of life, learns who is gone, and finds what others
 * put.
 *
 * A host counts up in its row. Only who saw a counter stand still for a whole TTL, on a connection without a gap, calls
 * its host gone: after a restart of the database everybody looks dead. Who finds itself gone takes nothing before it
 * has a new number. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "storage/postgres/postgres.h"

enum {
    BEATS = 5,        /* signs of life in a TTL */
    COUNT_MS = 5000,  /* between two counts, and at least */
    COUNT_SHARE = 50, /* so many times as long as one takes */
    FORGET_MS = 600000,
    FAREWELL_MS = 2000,
    OLD_SNAPSHOT_S = 60,
    VACUUM_MOVES = 100000 /* of events, by this host */
};

/* ---- this host's number */

li_status lii_pg_ask_keep(lii_pg *q, const lii_pg_call *call, PGresult **result, li_error *err)
{
    return lii_pg_ask(q, &q->keep, call, 1, result, err);
}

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

/* Somebody has our name. If he gives no sign of life for a TTL, he was ours before we died. */
static li_status inherit(lii_pg *q, li_error *err)
{
    uint64_t id, first_id, beat, first;
    uint64_t until_ms = lii_pg_clock_ms() + q->ttl_ms;
    uint64_t n_opened = q->keep.n_opened;
    li_status status = look_for_name(q, &first_id, &first, err);

    while (status == LI_OK && first_id != 0 && lii_pg_clock_ms() < until_ms) {
        usleep((useconds_t)(q->ttl_ms * 1000 / BEATS / 4));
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

/* Clocks of hosts may differ: a difference that matters is kept out of the rows. One of more than a day is a
 * simulation's own time. */
static void compare_clocks(lii_pg *q, uint64_t database_ms)
{
    enum { LEAST_MS = 1000, MOST_MS = 86400000 };
    int64_t ahead_ms = (int64_t)(q->host->now_ms(q->host->engine) - database_ms);

    if ((ahead_ms > LEAST_MS || ahead_ms < -LEAST_MS) && ahead_ms < MOST_MS && ahead_ms > -MOST_MS)
        q->ahead_ms = ahead_ms;
}

static li_status register_host(lii_pg *q, int *is_taken, li_error *err)
{
    PGresult *result;
    lii_pg_call call;
    li_status status;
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

        if (q->keeping.n_opened == 0) /* once: what we have in memory goes by it */
            compare_clocks(q, lii_pg_number(result, 0, 1));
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

/* Locks out the releases that would damage today's rows, as soon as none of their hosts is alive (tables.c). */
static void raise_oldest(lii_pg *q)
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

static void read_hosts(lii_pg *q);

li_status lii_pg_host_begin(lii_pg *q, li_error *err)
{
    li_status status;
    int is_taken;

    for (;;) {
        status = register_host(q, &is_taken, err);
        if (!is_taken)
            break;
        status = inherit(q, err);
        if (status != LI_OK)
            break;
    }
    if (status == LI_OK) {
        read_hosts(q);
        raise_oldest(q);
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
        q->keep.answer_ms = FAREWELL_MS; /* without one the others find out by themselves */
        lii_pg_ask_keep(q, &call, &result, NULL);
        q->keep.answer_ms = LII_PG_ANSWER_MS;
        lii_pg_clear(&result, 1);
        q->locked.id = 0;
    }
    pthread_mutex_unlock(&q->keep.lock);
}

/* ---- the others */

static lii_pg_watched *watched(lii_pg *q, uint64_t id)
{
    lii_pg_watched *hosts;
    size_t i, cap;

    for (i = 0; i < q->keeping.n_hosts; i++)
        if (q->keeping.hosts[i].id == id)
            return &q->keeping.hosts[i];
    if (q->keeping.n_hosts == q->keeping.cap_hosts) {
        cap = q->keeping.cap_hosts ? 2 * q->keeping.cap_hosts : 16;
        hosts = lii_realloc(&q->allocator, q->keeping.hosts, cap * sizeof *hosts);
        if (!hosts)
            return NULL;
        q->keeping.hosts = hosts;
        q->keeping.cap_hosts = cap;
    }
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
    if (w->beat != beat) {
        w->beat = beat;
        w->since_ms = now_ms;
    }
    return now_ms - w->since_ms > q->ttl_ms;
}

/* Keep who is gone. A row that is not there any more had no leases left. */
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
    for (i = 0; is_news && i < q->locked.n_lanes; i++) { /* what he had taken may lie anywhere */
        q->locked.lanes[i].from_start_ms = 0;
        q->locked.lanes[i].is_due_known = 0;
    }
    pthread_mutex_unlock(&q->lock);
    lii_free(&q->allocator, old);
    if (is_news)
        q->keeping.looked_ms = 0;
}

static void read_hosts(lii_pg *q)
{
    uint64_t now_ms, *gone, id, beat;
    PGresult *result;
    lii_pg_call call;
    size_t n = 0;
    int i, rows;

    lii_pg_call_init(&call, LII_PG_HOSTS);
    if (lii_pg_ask_keep(q, &call, &result, NULL) == LI_OK) {
        now_ms = lii_pg_clock_ms();
        if (q->keeping.n_opened != q->keep.n_opened)
            q->keeping.n_hosts = 0; /* there was a gap: nobody is known to have stood still */
        q->keeping.n_opened = q->keep.n_opened;
        rows = PQntuples(result);
        gone = lii_alloc(&q->allocator, ((size_t)rows + 1) * sizeof *gone);
        for (i = 0; gone && i < rows; i++) {
            id = lii_pg_number(result, i, 0);
            beat = lii_pg_number(result, i, 1);
            if (lii_pg_number(result, i, 2) != 0 ||
                (id != q->locked.id && has_stood_still(q, id, beat, now_ms) && call_gone(q, id, beat)))
                gone[n++] = id;
        }
        if (gone)
            keep_gone(q, gone, n);
        lii_free(&q->allocator, gone);
    }
    lii_pg_clear(&result, 1);
}

/* ---- from time to time */

/* Lanes with events that are due and free: the engine is told, whoever put them there. */
static void wake_lanes(lii_pg *q)
{
    lii_buf arrays[2];
    PGresult *results[2];
    lii_pg_call calls[2];
    uint32_t number;
    int i;

    lii_pg_call_init(&calls[0], LII_PG_OPTIONS);
    lii_pg_call_init(&calls[1], LII_PG_DUE_LANES);
    lii_pg_add_number(&calls[1], lii_pg_to_db(q, q->host->now_ms(q->host->engine)));
    lii_pg_add_free(q, &calls[1], arrays);
    if (lii_pg_ask(q, &q->keep, calls, 2, results, NULL) == LI_OK)
        for (i = 0; i < PQntuples(results[1]); i++) {
            pthread_mutex_lock(&q->lock);
            number = lii_pg_number_of_locked(q, lii_pg_number(results[1], i, 0));
            if (number == UINT32_MAX &&
                lii_pg_know_lane_locked(q, lii_pg_number(results[1], i, 0), lii_pg_bytes(results[1], i, 1)) == LI_OK)
                number = lii_pg_number_of_locked(q, lii_pg_number(results[1], i, 0));
            if (number != UINT32_MAX)
                q->locked.lanes[number].from_start_ms = q->locked.lanes[number].next_due = 0;
            pthread_mutex_unlock(&q->lock);
            if (number != UINT32_MAX && !lii_pg_tell_lane(q, number))
                q->host->wake(q->host->engine, number);
        }
    lii_pg_clear(results, 2);
    lii_pg_end_free(arrays);
}

static void give_sign(lii_pg *q)
{
    uint64_t asked_ms = lii_pg_clock_ms();
    li_error err = LI_ERROR_INIT;
    int is_gone, is_taken;
    li_status status;
    PGresult *result;
    lii_pg_call call;
    lii_buf running;

    lii_buf_init(&running, &q->allocator);
    lii_pg_write_running(q, &running);
    lii_pg_call_init(&call, LII_PG_BEAT);
    lii_pg_add_number(&call, q->locked.id);
    if (running.status == LI_OK)
        lii_pg_add_bytes(&call, running.data, running.len);
    else
        lii_pg_add_bytes(&call, "{}", 2);
    lii_pg_add_number(&call, (uint64_t)atomic_load(&q->is_leaving));
    status = lii_pg_ask_keep(q, &call, &result, &err);
    /* the connection was closed while it was idle */
    if (status == LI_E_UNKNOWN && lii_pg_clock_ms() - asked_ms < q->ttl_ms / BEATS)
        status = lii_pg_ask_keep(q, &call, &result, &err);
    is_gone = status == LI_OK && PQntuples(result) == 0;
    pthread_mutex_lock(&q->lock);
    snprintf(q->locked.trouble, sizeof q->locked.trouble, "%.199s", status == LI_OK ? "" : err.text);
    if (is_gone)
        q->locked.id = 0;
    else if (status == LI_OK)
        q->locked.alive_ms = asked_ms;
    pthread_mutex_unlock(&q->lock);
    lii_pg_clear(&result, 1);
    lii_buf_fini(&running);
    if (is_gone && register_host(q, &is_taken, NULL) == LI_OK)
        lii_pg_note(
            q, LI_QUEUE_NOTE_STATE, NULL, NULL,
            "this server missed its heartbeats and was considered dead, so the events it was running may run twice");
}

/* The heartbeat is a write, so it also finds a database that only reads. One that hangs is reported before the TTL is
 * over. */
li_status lii_pg_check(void *self, li_error *err)
{
    lii_pg *q = self;
    uint64_t silent_ms = lii_pg_silent_ms(q);
    li_status status = LI_OK;

    pthread_mutex_lock(&q->lock);
    if (q->locked.trouble[0])
        status = lii_fail(err, LI_E_IO, LI_DETAIL_NONE, NULL, 0, "cannot write to the database: %s", q->locked.trouble);
    else if (silent_ms > q->ttl_ms / BEATS * (BEATS - 2))
        status = lii_fail(err, LI_E_IO, LI_DETAIL_NONE, NULL, 0, "%s: the database has not responded for %llu ms",
                          q->place, (unsigned long long)silent_ms);
    pthread_mutex_unlock(&q->lock);
    return status;
}

/* Autovacuum looks once a minute, when a million rows may have ended. This is sent, and looked after in the next
 * rounds. */
static void vacuum(lii_pg *q)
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

static void look_for_changes(lii_pg *q)
{
    PGresult *result;
    lii_pg_call call;

    lii_pg_call_init(&call, LII_PG_CHANGED);
    lii_pg_add_number(&call, q->seen_change);
    lii_pg_add_number(&call, q->owner);
    if (lii_pg_ask_keep(q, &call, &result, NULL) == LI_OK && lii_pg_number(result, 0, 1) != 0)
        atomic_store(&q->is_changed, 1);
    lii_pg_clear(&result, 1);
}

static void forget(lii_pg *q)
{
    const li_queue_host *host = q->host;
    PGresult *result;
    lii_pg_call call;

    if (host->keys_since) {
        lii_pg_call_init(&call, LII_PG_OLD_KEYS);
        lii_pg_add_number(&call, lii_pg_to_db(q, host->keys_since(host->engine)));
        lii_pg_ask_keep(q, &call, &result, NULL);
        lii_pg_clear(&result, 1);
    }
    lii_pg_call_init(&call, LII_PG_FORGET_CHANGES);
    lii_pg_ask_keep(q, &call, &result, NULL);
    lii_pg_clear(&result, 1);
    lii_pg_call_init(&call, LII_PG_FORGET_HOSTS);
    lii_pg_ask_keep(q, &call, &result, NULL);
    lii_pg_clear(&result, 1);
}

/* Once for each session, and not for ever: the journal keeps the texts. */
static void tell_holder(lii_pg *q, uint64_t pid, li_slice why)
{
    char *text;

    if (pid == q->keeping.holder || q->keeping.n_told == LII_PG_TOLD)
        return;
    text = lii_copy_text(&q->allocator, why.ptr, why.len);
    if (!text)
        return;
    q->keeping.holder = pid;
    q->keeping.told[q->keeping.n_told++] = text;
    lii_pg_note(q, LI_QUEUE_NOTE_WARNING, NULL, NULL, text);
}

static void look_at_health(lii_pg *q)
{
    PGresult *result;
    lii_pg_call call;

    lii_pg_call_init(&call, LII_PG_HEALTH);
    if (lii_pg_ask_keep(q, &call, &result, NULL) == LI_OK) {
        atomic_store(&q->told.dead_rows, lii_pg_number(result, 0, 0));
        atomic_store(&q->told.snapshot_s, lii_pg_number(result, 0, 1));
        if (lii_pg_number(result, 0, 1) >= OLD_SNAPSHOT_S)
            tell_holder(q, lii_pg_number(result, 0, 2), lii_pg_bytes(result, 0, 3));
    }
    lii_pg_clear(&result, 1);
}

void lii_pg_beat(lii_pg *q)
{
    uint64_t now_ms = lii_pg_clock_ms();
    uint64_t wait_ms = q->ttl_ms / BEATS;

    if (now_ms - q->keeping.beat_ms < wait_ms)
        return;
    pthread_mutex_lock(&q->keep.lock);
    q->keeping.beat_ms = now_ms;
    give_sign(q);
    read_hosts(q);
    raise_oldest(q);
    if (atomic_load(&q->is_threaded)) {
        wake_lanes(q);
        vacuum(q);
        look_for_changes(q);
        lii_pg_tell_keys(q, NULL);
        lii_pg_know_lanes(q, NULL);
        if (q->counting.conn) {
            lii_pg_count_beside(q);
        } else if (now_ms - q->keeping.counted_ms > (q->keeping.last_lane == q->keeping.counted_lane ? COUNT_MS : 0) +
                                                        COUNT_SHARE * q->keeping.count_took_ms) {
            lii_pg_count_beside(q);
            look_at_health(q);
        }
    } else {
        lii_pg_give_back(q);
    }
    if (now_ms - q->keeping.forgot_ms > FORGET_MS) {
        if (q->keeping.forgot_ms)
            forget(q);
        q->keeping.forgot_ms = now_ms;
    }
    pthread_mutex_unlock(&q->keep.lock);
}

void *lii_pg_keeper(void *user)
{
    lii_pg *q = user;

    do {
        lii_pg_beat(q);
    } while (lii_pg_pause(q, (unsigned)(q->ttl_ms / BEATS)));
    return NULL;
}

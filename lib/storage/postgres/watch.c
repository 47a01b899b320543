/* watch.c - the keeper's thread. It sends the heartbeats of keeper.c, and tells the engine of due events and changed
 * settings. On a real clock it runs for the engine's whole life, because an engine without workers may be inside a long
 * handler, or may never be stepped. It runs no handler.
 *
 * It polls, which finds everything. Each heartbeat includes a poll, and only an engine that runs events polls in between.
 * NOTIFY only shortens the wait for the events that another engine has sent. It is no part of the transaction that stores
 * them, because PostgreSQL commits notifying transactions one at a time. For the same reason submit() does not notify.
 * Its caller may send a NOTIFY without a payload, which asks for a poll.
 *
 * A poll visits a limited number of lanes, and the next goes on from there. While a pass needs several polls, each of them
 * also looks at the lanes without a tenant, and at those of the newest events. */
#include <poll.h>
#include <stdlib.h>

#include "storage/postgres/postgres.h"

enum {
    LOOK_MS = 100,   /* between two polls, plus ... */
    LOOK_SHARE = 10, /* ... so many times as long as one takes */
    HURRY_SHARE = 3, /* the whole pause is so many times as long as a poll, if more events are likely to wait */
    MANY_NEWS = 500, /* they are, if a poll has found so many lanes that this host took for idle */
    NOTIFY_MS = 10   /* a host notifies at most this often, so a listener polls once more after this time */
};

static _Thread_local int is_keeper;

int lii_pg_is_keeper(void)
{
    return is_keeper;
}

/* ---- polling */

int lii_pg_runs_events(const lii_pg *q)
{
    return atomic_load(&q->is_threaded) || atomic_load(&q->is_stepped);
}

void lii_pg_start_polling(void *self)
{
    lii_pg *q = self;

    atomic_store(&q->is_stepped, 1);
    pthread_mutex_lock(&q->lock);
    lii_pg_keeper_wake_locked(q);
    pthread_mutex_unlock(&q->lock);
}

/* A lane whose events the engine does not take, for example because it is paused, is woken again only at a heartbeat. */
static void wake_lane(lii_pg *q, uint64_t id, int is_beat)
{
    uint32_t number;
    int is_news = 0;

    pthread_mutex_lock(&q->lock);
    number = lii_pg_number_of_locked(q, id);
    if (number != UINT32_MAX) {
        lii_pg_lane *lane = &q->locked.lanes[number];

        is_news = is_beat || !lane->is_woken;
        lane->is_woken = 1;
        lane->may_have_earlier = 1;
        lane->next_due = 0;
        if (lane->tenant_at > 0) /* the takes of many lanes share a query, but their calls of next_due would not */
            lane->is_due_known = 1;
    }
    pthread_mutex_unlock(&q->lock);
    if (is_news && !lii_pg_tell_lane(q, number))
        q->host->wake(q->host->engine, number);
}

/* Notes that the lane in a row of a poll has due events. Returns 1 if this host took it for idle. An engine that only sends
 * learns no tenants. */
static int note_due_lane(lii_pg *q, uint64_t id, li_slice name, uint64_t now_ms)
{
    uint32_t number;
    int is_news;

    pthread_mutex_lock(&q->lock);
    number = lii_pg_number_of_locked(q, id);
    is_news = number == UINT32_MAX || q->locked.lanes[number].next_due > now_ms;
    if (lii_pg_runs_events(q) || lii_pg_find_tenant(name) == 0)
        lii_pg_know_lane_locked(q, id, name);
    number = lii_pg_number_of_locked(q, id);
    if (number != UINT32_MAX)
        lii_pg_note_due_locked(q, &q->locked.lanes[number], now_ms);
    pthread_mutex_unlock(&q->lock);
    return is_news;
}

/* Returns how many of the lanes this host took for idle. A row without a name has the number *mark, which is otherwise 0. */
static size_t wake_lanes(lii_pg *q, const PGresult *due, int is_beat, uint64_t *mark)
{
    uint64_t now_ms = lii_pg_host_ms(q);
    size_t n_news = 0;

    *mark = 0;
    for (int i = 0; i < PQntuples(due); i++) {
        uint64_t id = lii_pg_number(due, i, 0);

        if (PQgetisnull(due, i, 1)) {
            *mark = id;
            continue;
        }
        n_news += (size_t)note_due_lane(q, id, lii_pg_bytes(due, i, 1), now_ms);
        wake_lane(q, id, is_beat);
    }
    return n_news;
}

/* first is the result of LII_PG_DUE_FIRST, or NULL. Returns 1 if the next poll is likely to find more idle lanes due. */
static int read_due_lanes(lii_pg *q, const PGresult *due, const PGresult *first, int is_beat)
{
    int began_pass = q->watching.below_lane == 0;
    uint64_t newest = 0;
    size_t n_news;

    pthread_mutex_lock(&q->lock);
    lii_pg_due_begin_locked(q);
    pthread_mutex_unlock(&q->lock);
    if (first)
        wake_lanes(q, first, is_beat, &newest);
    q->watching.newest[0] = q->watching.newest[1]; /* an event may be committed after one with a higher key */
    if (newest != 0)
        q->watching.newest[1] = newest;
    n_news = wake_lanes(q, due, is_beat, &q->watching.below_lane);
    if (began_pass)
        q->watching.needs_pages = q->watching.below_lane != 0;
    pthread_mutex_lock(&q->lock);
    lii_pg_due_end_locked(q, q->watching.below_lane != 0);
    pthread_mutex_unlock(&q->lock);
    return q->watching.below_lane != 0 && n_news >= MANY_NEWS;
}

static int seems_empty(lii_pg *q, uint32_t number)
{
    int is_empty;

    pthread_mutex_lock(&q->lock);
    is_empty = q->locked.lanes[number].events == 0;
    pthread_mutex_unlock(&q->lock);
    return is_empty;
}

/* Each woken lane costs a query, so those that seem empty are woken at a limited rate. */
void lii_pg_wake_all(lii_pg *q)
{
    enum { MS_PER_LANE = 10 };
    uint64_t now_ms = lii_pg_clock_ms();
    int wakes_empty = now_ms >= q->watching.sweep_ms;
    size_t n_lanes;

    if (q->sharing)
        q->sharing->settings_changed(q->host->engine);
    if (!lii_pg_runs_events(q))
        return;
    pthread_mutex_lock(&q->lock);
    n_lanes = q->locked.n_lanes;
    pthread_mutex_unlock(&q->lock);
    for (uint32_t number = 0; number < n_lanes; number++)
        if (wakes_empty || !seems_empty(q, number))
            wake_lane(q, lii_pg_id_of_lane(q, number), 0);
    if (wakes_empty)
        q->watching.sweep_ms = now_ms + MS_PER_LANE * n_lanes;
}

static void report_settings(lii_pg *q, uint64_t revision, uint64_t stamp)
{
    int is_applied;

    pthread_mutex_lock(&q->following.lock);
    is_applied = q->following.applied.revision == revision && q->following.applied.stamp == stamp;
    pthread_mutex_unlock(&q->following.lock);
    if (!is_applied && q->sharing)
        q->sharing->settings_changed(q->host->engine);
}

/* Whether reading the whole index event_due costs less than a search in each lane that has events. */
static int has_many_short_lanes(lii_pg *q)
{
    enum { FEW_LANES = 8, ENTRIES_PER_SEARCH = 200 };
    uint64_t n_events;

    if (q->is_visit) /* it has not counted them */
        return 0;
    pthread_mutex_lock(&q->lock);
    n_events = q->locked.n_counted;
    pthread_mutex_unlock(&q->lock);
    return q->keeping.n_used_lanes > FEW_LANES && n_events <= q->keeping.n_used_lanes * ENTRIES_PER_SEARCH;
}

/* Settings are read last and reported first, so that an event which was sent after a pause finds that pause. */
size_t lii_pg_look_calls(lii_pg *q, lii_pg_call calls[LII_PG_LOOK_CALLS], lii_buf arrays[2])
{
    lii_pg_call *due = &calls[1];
    size_t n = 2;

    lii_pg_call_init(&calls[0], LII_PG_OPTIONS);
    lii_pg_call_init(due, LII_PG_DUE_LANES);
    lii_pg_add_number(due, lii_pg_to_db(q, lii_pg_host_ms(q)));
    lii_pg_add_free(q, due, arrays);
    if (q->watching.needs_pages) {
        calls[n] = *due;
        calls[n].sql = LII_PG_DUE_FIRST;
        lii_pg_add_number(&calls[n++], q->watching.newest[0]);
    }
    lii_pg_add_number(due, (uint64_t)has_many_short_lanes(q));
    lii_pg_add_number(due, q->watching.below_lane ? q->watching.below_lane : UINT32_MAX);
    lii_pg_call_init(&calls[n++], LII_PG_LOOK);
    return n;
}

const PGresult *lii_pg_result_of(const lii_pg_call *calls, PGresult *const *results, size_t n, int sql)
{
    for (size_t i = 0; i < n; i++)
        if (calls[i].sql == sql)
            return results[i];
    return NULL;
}

/* A heartbeat may have left out any of the questions. */
int lii_pg_read_look(lii_pg *q, const lii_pg_call *calls, PGresult *const *results, size_t n, uint64_t asked_ms,
                     int is_beat)
{
    enum { AT_NOW, AT_REVISION, AT_STAMP, AT_ORDER_CHANGES = 4 };
    const PGresult *due = lii_pg_result_of(calls, results, n, LII_PG_DUE_LANES);
    const PGresult *news = lii_pg_result_of(calls, results, n, LII_PG_LOOK);
    int expects_more = 0;

    if (q->watching.look_ms == UINT64_MAX)
        q->watching.look_ms = lii_pg_clock_ms() + LOOK_MS;
    if (news) {
        lii_pg_compare_clocks(q, asked_ms, lii_pg_number(news, 0, AT_NOW));
        report_settings(q, lii_pg_number(news, 0, AT_REVISION), lii_pg_number(news, 0, AT_STAMP));
        lii_pg_note_first_use(q, news);
    }
    if (due)
        expects_more = read_due_lanes(q, due, lii_pg_result_of(calls, results, n, LII_PG_DUE_FIRST), is_beat);
    if (news && lii_pg_number(news, 0, AT_ORDER_CHANGES) != 0 && lii_pg_release_any(q, &q->keep))
        expects_more = 1;
    return expects_more;
}

/* A poll between two heartbeats. */
static void poll_database(lii_pg *q)
{
    uint64_t began_ms = lii_pg_clock_ms();
    uint64_t asked_ms = lii_pg_host_ms(q);
    PGresult *results[LII_PG_LOOK_CALLS];
    lii_pg_call calls[LII_PG_LOOK_CALLS];
    lii_buf arrays[2];
    size_t n = lii_pg_look_calls(q, calls, arrays);
    li_status status = lii_pg_ask(q, &q->keep, calls, n, results, NULL);
    uint64_t ended_ms = lii_pg_clock_ms();

    q->watching.looked_ms = ended_ms;
    q->watching.took_ms = ended_ms - began_ms;
    q->watching.look_ms = UINT64_MAX; /* after an error, the next heartbeat tries again */
    if (status == LI_OK) {
        q->watching.look_ms = ended_ms + LOOK_MS + LOOK_SHARE * q->watching.took_ms;
        if (lii_pg_read_look(q, calls, results, n, asked_ms, 0))
            q->watching.look_ms = lii_pg_clock_ms() + HURRY_SHARE * q->watching.took_ms;
    }
    lii_pg_clear(results, n);
    lii_pg_end_free(arrays);
}

/* ---- notifications, whose payload is "OWNER LANE REVISION STAMP": the sender, the lane's ID, and the last change of settings */

void lii_pg_notify(lii_pg *q, uint32_t number)
{
    uint64_t now_ms = lii_pg_clock_ms();
    lii_pg_call calls[2];

    if (!q->sharing || !atomic_load(&q->has_peers) || now_ms - q->batch.notified_ms < NOTIFY_MS)
        return;
    q->batch.notified_ms = now_ms;
    lii_pg_call_init(&calls[0], LII_PG_QUICKLY);
    lii_pg_call_init(&calls[1], LII_PG_NOTIFY);
    lii_pg_add_number(&calls[1], q->owner);
    lii_pg_add_number(&calls[1], lii_pg_id_of_lane(q, number));
    lii_pg_send(q, &q->commit, calls, 2);
}

/* LISTEN needs a session, which a pooler does not give. */
static void listen_if_useful(lii_pg *q)
{
    PGresult *result;
    lii_pg_call call;

    if (!lii_pg_runs_events(q) || !atomic_load(&q->is_direct) || !q->keep.conn ||
        q->watching.n_listened == q->keep.n_opened)
        return;
    lii_pg_call_init(&call, LII_PG_LISTEN);
    lii_pg_ask_keep(q, &call, &result, NULL);
    lii_pg_clear(&result, 1);
    q->watching.n_listened = q->keep.n_opened;
}

/* Polls that take long keep a pause, however many notifications come. */
static void poll_by(lii_pg *q, uint64_t ms)
{
    uint64_t earliest_ms = q->watching.looked_ms + HURRY_SHARE * q->watching.took_ms;

    if (ms < earliest_ms)
        ms = earliest_ms;
    if (ms < q->watching.look_ms)
        q->watching.look_ms = ms;
}

static void read_notification(lii_pg *q, char *payload)
{
    uint64_t owner = strtoull(payload, &payload, 10);
    uint64_t lane = strtoull(payload, &payload, 10);
    uint64_t revision = strtoull(payload, &payload, 10);
    uint64_t stamp = strtoull(payload, &payload, 10);
    uint64_t soon_ms = lii_pg_clock_ms() + NOTIFY_MS + 1;

    if (owner == q->owner)
        return;
    report_settings(q, revision, stamp);
    wake_lane(q, lane, 0);
    poll_by(q, soon_ms);
}

static void read_notifications(lii_pg *q)
{
    PGnotify *notification;

    if (q->keep.conn && !PQconsumeInput(q->keep.conn))
        lii_pg_disconnect(&q->keep);
    while (q->keep.conn && (notification = PQnotifies(q->keep.conn)) != NULL) {
        if (notification->extra[0])
            read_notification(q, notification->extra);
        else
            poll_by(q, q->watching.looked_ms + NOTIFY_MS);
        PQfreemem(notification);
    }
}

/* ---- the thread */

void lii_pg_keeper_wake_locked(lii_pg *q)
{
    if (atomic_load(&q->has_keeper))
        lii_os_wakeup_signal(&q->watching.wakeup);
}

/* The monotonic time of the next heartbeat, poll or retry of a held put. */
static uint64_t next_work_ms(lii_pg *q)
{
    uint64_t until_ms = q->keeping.beat_ms + q->ttl_ms / LII_PG_BEATS;
    uint64_t retry_ms;

    pthread_mutex_lock(&q->lock);
    retry_ms = lii_pg_held_due_locked(q);
    pthread_mutex_unlock(&q->lock);
    if (retry_ms < until_ms)
        until_ms = retry_ms;
    if (lii_pg_runs_events(q) && q->watching.look_ms < until_ms)
        until_ms = q->watching.look_ms;
    return until_ms;
}

/* Waits until something is due, the database sends something, or the keeper is woken. Returns 0 if it is to stop. */
static int wait_for_work(lii_pg *q)
{
    struct pollfd fds[2] = { { q->watching.wakeup.fd, POLLIN, 0 }, { PQsocket(q->keep.conn), POLLIN, 0 } };
    uint64_t until_ms = next_work_ms(q);
    uint64_t now_ms = lii_pg_clock_ms();

    poll(fds, 2, until_ms > now_ms ? (int)(until_ms - now_ms) : 0);
    if (fds[0].revents != 0)
        lii_os_wakeup_drain(&q->watching.wakeup);
    return !atomic_load(&q->watching.is_stopping);
}

static void *keeper_main(void *user)
{
    lii_pg *q = user;

    is_keeper = 1;
    while (wait_for_work(q)) {
        lii_pg_held_retry(q);
        lii_pg_beat(q);
        pthread_mutex_lock(&q->keep.lock);
        lii_pg_store_interruptions(q);
        listen_if_useful(q);
        if (lii_pg_runs_events(q) && lii_pg_clock_ms() >= q->watching.look_ms)
            poll_database(q);
        read_notifications(q);
        pthread_mutex_unlock(&q->keep.lock);
    }
    return NULL;
}

static void stop_lender(lii_pg *q)
{
    pthread_mutex_lock(&q->lend.lock);
    q->lending.is_stopping = 1;
    pthread_cond_broadcast(&q->lending.work);
    pthread_mutex_unlock(&q->lend.lock);
    pthread_join(q->lender, NULL);
    q->lending.is_stopping = 0;
}

/* The lock keeps lii_pg_keeper_wake_locked from using a closed descriptor. */
static void forget_keeper(lii_pg *q)
{
    pthread_mutex_lock(&q->lock);
    atomic_store(&q->has_keeper, 0);
    pthread_mutex_unlock(&q->lock);
    lii_os_wakeup_close(&q->watching.wakeup);
}

li_status lii_pg_keeper_start(lii_pg *q)
{
    if (atomic_load(&q->has_keeper))
        return LI_OK;
    if (lii_os_wakeup_open(&q->watching.wakeup) < 0)
        return LI_E_NOMEM;
    lii_os_wakeup_drain(&q->watching.wakeup);
    atomic_store(&q->watching.is_stopping, 0);
    q->locked.alive_ms = lii_pg_clock_ms();
    atomic_store(&q->has_keeper, 1);
    if (lii_spawn(&q->lender, lii_pg_lender, q) == 0) {
        if (lii_spawn(&q->keeper, keeper_main, q) == 0)
            return LI_OK;
        stop_lender(q);
    }
    forget_keeper(q);
    return LI_E_NOMEM;
}

void lii_pg_keeper_stop(lii_pg *q)
{
    if (!atomic_load(&q->has_keeper))
        return;
    atomic_store(&q->watching.is_stopping, 1);
    lii_os_wakeup_signal(&q->watching.wakeup);
    stop_lender(q);
    pthread_join(q->keeper, NULL);
    forget_keeper(q);
}

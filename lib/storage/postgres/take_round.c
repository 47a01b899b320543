/* take_round.c - the queue's take. All threads that wait for events share one round trip to the database, a round.
 *
 * One thread at a time leads a round, and those that come meanwhile wait for the next. A round is one transaction with
 * a query for each lane. It leases only as many events as its threads have asked for, so none is kept in reserve. */
#include "base/list.h"
#include "storage/postgres/postgres.h"

enum { MAX_EVENTS = 256, MAX_LANES = 16 }; /* of a round */
enum { MAX_CALLS = 1 + 3 * MAX_LANES };
enum { DURABLE_PERIOD_MS = 5000 }; /* a shorter rate's period is over before a crashed database is back */
enum { FROM_START_MS = 1000, REST_FACTOR = 4, REST_MOST_MS = 5000 };

/* A call of take, on its thread's stack. */
typedef struct lii_pg_taker {
    struct lii_pg_taker *next;
    pthread_cond_t woken;
    uint32_t lane;
    uint64_t now_ms;
    uint64_t until_ms;
    size_t max;
    li_lease *leases;
    lii_take_limits *limits; /* NULL: none */
    size_t n;
    li_status status;
    int is_early; /* it also wants events that are not due yet, as a purge does */
    int is_done;
} lii_pg_taker;

/* The part of a round that concerns one lane. */
typedef struct lane_query {
    lii_pg_taker *first, *last;
    uint64_t now_ms;
    size_t max;
    uint32_t id;
    uint64_t from_due;
    uint64_t from_key;
    uint64_t next_due;
    uint64_t began_ms; /* monotonic */
    lii_pg_event **events;
    size_t n_events;
    lii_pg_limited limited; /* if its takers have limits */
    size_t first_call;
} lane_query;

typedef struct take_round {
    uint64_t lease;
    lane_query queries[MAX_LANES];
    size_t n_queries;
    size_t max;
    lii_pg_event *events[MAX_EVENTS];
    size_t n_events;
} take_round;

static void finish_locked(lii_pg_taker *taker, li_status status)
{
    taker->status = status;
    taker->is_done = 1;
    pthread_cond_signal(&taker->woken);
}

/* ---- planning a round */

/* The keeper reports the events that other hosts put. */
static int is_known_empty(const lii_pg *q, const lii_pg_lane *lane, uint64_t now_ms)
{
    return lane->id == 0 || (atomic_load(&q->is_threaded) && lane->is_due_known && now_ms < lane->next_due);
}

/* All takers of a query get the margin of the first. */
static int has_same_limits(const lii_take_limits *a, const lii_take_limits *b)
{
    if (!a || !b)
        return a == b;
    return a->slots == b->slots && a->starts == b->starts && a->period_ms == b->period_ms;
}

static int may_share_query(const lii_pg_taker *a, const lii_pg_taker *b)
{
    return !a->is_early && !b->is_early && has_same_limits(a->limits, b->limits);
}

/* Returns NULL if the taker has to wait for another round. */
static lane_query *query_for(take_round *r, const lii_pg_taker *taker)
{
    if (r->max + taker->max > MAX_EVENTS)
        return NULL;
    for (size_t i = 0; i < r->n_queries; i++) {
        lane_query *query = &r->queries[i];

        if (query->first->lane == taker->lane)
            return may_share_query(taker, query->first) ? query : NULL;
    }
    return r->n_queries < MAX_LANES ? &r->queries[r->n_queries++] : NULL;
}

/* Returns 0 if the taker has to wait for another round. */
static int admit_locked(lii_pg *q, take_round *r, lii_pg_taker *taker)
{
    lii_pg_lane *lane = &q->locked.lanes[taker->lane];
    lane_query *query;

    lane->is_woken = 0;
    if (is_known_empty(q, lane, taker->now_ms)) {
        finish_locked(taker, LI_OK);
        return 1;
    }
    query = query_for(r, taker);
    if (!query)
        return 0;
    LII_LIST_ADD(query->first, query->last, taker);
    if (taker->now_ms > query->now_ms)
        query->now_ms = taker->now_ms;
    query->max += taker->max;
    r->max += taker->max;
    return 1;
}

static int begins_at_start(const lii_pg *q, const lii_pg_lane *lane, uint64_t clock_ms)
{
    if (!atomic_load(&q->is_threaded) || lane->from_start_ms == 0)
        return 1;
    if (clock_ms < lane->rest_until_ms)
        return 0;
    return lane->may_have_earlier || clock_ms - lane->from_start_ms >= FROM_START_MS;
}

static li_status begin_query_locked(lii_pg *q, lane_query *query)
{
    lii_pg_lane *lane = &q->locked.lanes[query->first->lane];
    uint64_t clock_ms = lii_pg_clock_ms();

    if (query->first->is_early) /* a purge ends at its first empty take */
        lane->rest_until_ms = 0;
    if (begins_at_start(q, lane, clock_ms)) {
        lane->may_have_earlier = 0;
        lane->from_start_ms = clock_ms;
        lane->from_due = 0;
        lane->from_key = 0;
    }
    query->id = lane->id;
    query->began_ms = clock_ms;
    query->from_due = lane->from_due;
    query->from_key = lane->from_key;
    lane->due_before_take = lane->is_due_known ? lane->next_due : UINT64_MAX;
    lane->is_due_known = 1;
    lane->next_due = UINT64_MAX; /* a put during the round lowers it */
    if (!query->first->limits)
        return LI_OK;
    query->limited.limits = *query->first->limits;
    return lii_pg_limits_begin_locked(q, lane, &query->limited);
}

/* Returns LI_E_BUSY if the round has no lease, because it has no query or this host may count as dead. */
static li_status plan_locked(lii_pg *q, take_round *r)
{
    lii_pg_taker *taker = q->locked.takers.first;
    li_status status = LI_OK;

    q->locked.takers.first = NULL;
    q->locked.takers.last = NULL;
    for (lii_pg_taker *next; taker; taker = next) {
        next = taker->next;
        if (!admit_locked(q, r, taker))
            LII_LIST_ADD(q->locked.takers.first, q->locked.takers.last, taker);
    }
    for (size_t i = 0; i < r->n_queries; i++)
        if (begin_query_locked(q, &r->queries[i]) != LI_OK)
            status = LI_E_NOMEM;
    if (status != LI_OK)
        return status;
    if (r->n_queries > 0)
        r->lease = lii_pg_new_lease_locked(q);
    return r->lease != 0 ? LI_OK : LI_E_BUSY;
}

/* ---- asking the database */

/* Returns the number of calls. */
static size_t write_calls(lii_pg *q, const lane_query *query, uint64_t lease, const lii_buf free_rows[2],
                          lii_pg_call calls[3])
{
    size_t n_before = query->limited.is_prepared ? 1 : 0;
    lii_pg_call *take = &calls[n_before];
    lii_pg_call *next_due = take + 1;

    if (query->limited.is_prepared)
        lii_pg_limits_prepare_call(&query->limited, &calls[0]);
    lii_pg_call_init(take, LII_PG_TAKE);
    lii_pg_add_number(take, lease);
    lii_pg_add_number(take, query->id);
    lii_pg_add_number(take, lii_pg_to_db(q, query->now_ms));
    lii_pg_add_number(take, query->from_due);
    lii_pg_add_number(take, query->from_key);
    lii_pg_add_number(take, query->max);
    lii_pg_add_array(take, &free_rows[0]);
    lii_pg_add_array(take, &free_rows[1]);
    lii_pg_add_number(take, q->sharing != NULL);

    lii_pg_call_init(next_due, LII_PG_NEXT_DUE);
    lii_pg_add_number(next_due, query->id);
    lii_pg_add_number(next_due, query->from_due);
    lii_pg_add_number(next_due, query->from_key);
    lii_pg_add_array(next_due, &free_rows[0]);
    lii_pg_add_array(next_due, &free_rows[1]);
    if (query->first->limits)
        lii_pg_limits_extend_calls(&query->limited, take, next_due);
    return n_before + 2;
}

static li_status read_results(lii_pg *q, take_round *r, lane_query *query, PGresult *const *results)
{
    const PGresult *prepared = query->limited.is_prepared ? *results++ : NULL;
    li_status status;

    if (query->first->limits)
        lii_pg_limits_read(&query->limited, prepared, results[1]);
    query->next_due = UINT64_MAX;
    if (PQntuples(results[1]) > 0 && !PQgetisnull(results[1], 0, 0))
        query->next_due = lii_pg_from_db(q, lii_pg_number(results[1], 0, 0));
    query->events = r->events + r->n_events;
    status = lii_pg_read_events(q, results[0], query->first->lane, r->lease, query->events, &query->n_events);
    r->n_events += query->n_events;
    return status;
}

/* A crash of the database may lose leases, but not the starts of a rate whose period outlasts the restart. */
static int must_be_durable(const take_round *r)
{
    for (size_t i = 0; i < r->n_queries; i++)
        if (r->queries[i].limited.limits.period_ms > DURABLE_PERIOD_MS)
            return 1;
    return 0;
}

/* All events of a round have the same lease, so after an error none of them is handed out. */
static li_status ask_for_events(lii_pg *q, take_round *r, li_error *err)
{
    size_t n_calls = 1;
    lii_pg_call calls[MAX_CALLS];
    PGresult *results[MAX_CALLS];
    lii_buf free_rows[2];
    li_status status;

    lii_pg_begin_free(q, free_rows);
    lii_pg_call_init(&calls[0], must_be_durable(r) ? LII_PG_OPTIONS : LII_PG_QUICKLY);
    for (size_t i = 0; i < r->n_queries; i++) {
        r->queries[i].first_call = n_calls;
        n_calls += write_calls(q, &r->queries[i], r->lease, free_rows, &calls[n_calls]);
    }
    status = lii_pg_ask(q, &q->take, calls, n_calls, results, err);
    for (size_t i = 0; i < r->n_queries && status == LI_OK; i++)
        status = read_results(q, r, &r->queries[i], &results[r->queries[i].first_call]);
    lii_pg_clear(results, n_calls);
    lii_pg_end_free(free_rows);
    if (status == LI_OK)
        return LI_OK;
    for (size_t i = 0; i < r->n_events; i++)
        lii_free(&q->allocator, r->events[i]);
    lii_pg_lose_take(q, r->lease, status);
    return status;
}

/* ---- handing out the events */

static void advance_lane(lii_pg_lane *lane, const lane_query *query)
{
    int was_rewound = lane->from_due != query->from_due || lane->from_key != query->from_key;

    if (query->next_due < lane->next_due)
        lane->next_due = query->next_due;
    if (query->n_events == 0 || was_rewound)
        return;
    lane->from_due = query->events[query->n_events - 1]->row_due;
    lane->from_key = query->events[query->n_events - 1]->key;
}

/* While another transaction holds an old snapshot, a query from the start reads the rows of all events that have ended since. If that
 * takes longer than the keeper's pause, each take would be such a query. So while due events remain, a rest follows it. */
static void plan_rest(lii_pg_lane *lane, const lane_query *query)
{
    uint64_t clock_ms = lii_pg_clock_ms();
    uint64_t rest_ms = REST_FACTOR * (clock_ms - query->began_ms);
    int was_from_start = query->from_due == 0 && query->from_key == 0;
    int has_backlog = query->next_due != UINT64_MAX && query->next_due <= query->now_ms;

    if (has_backlog) {
        if (was_from_start)
            lane->rest_until_ms = clock_ms + (rest_ms < REST_MOST_MS ? rest_ms : REST_MOST_MS);
        return;
    }
    lane->rest_until_ms = 0;
    if (lane->may_have_earlier)
        lane->next_due = 0;
}

static void hand_out_locked(lii_pg *q, const lane_query *query)
{
    size_t at = 0;

    for (lii_pg_taker *taker = query->first; taker; taker = taker->next) {
        size_t n_left = query->n_events - at;
        size_t n = n_left < taker->max ? n_left : taker->max;
        li_status status = lii_pg_lease_all_locked(q, query->events + at, n, taker->until_ms, taker->leases);

        at += n;
        if (status == LI_OK)
            taker->n = n;
        if (taker->limits)
            *taker->limits = query->limited.limits;
        finish_locked(taker, status);
    }
}

static void end_query_locked(lii_pg *q, lane_query *query, li_status status)
{
    lii_pg_lane *lane = &q->locked.lanes[query->first->lane];

    lane->due_before_take = UINT64_MAX;
    if (query->first->limits)
        lii_pg_limits_end_locked(q, lane, &query->limited, query->max, query->n_events, status);
    if (status == LI_OK) {
        advance_lane(lane, query);
        plan_rest(lane, query);
        hand_out_locked(q, query);
        return;
    }
    lane->is_due_known = 0;
    for (lii_pg_taker *taker = query->first; taker; taker = taker->next)
        finish_locked(taker, status);
}

/* ---- taking */

/* Opens the lock. The next leader is woken first, because all other waiting threads depend on it. */
static void lead_round_locked(lii_pg *q)
{
    take_round r = { 0 };
    li_status status;

    q->locked.takers.has_leader = 1;
    pthread_mutex_unlock(&q->lock);
    pthread_mutex_lock(&q->take.lock);
    pthread_mutex_lock(&q->lock);
    status = plan_locked(q, &r);
    if (status == LI_OK) {
        li_error err = LI_ERROR_INIT;

        pthread_mutex_unlock(&q->lock);
        status = ask_for_events(q, &r, &err);
        pthread_mutex_lock(&q->lock);
        lii_pg_note_work_locked(q, LII_PG_A_TAKE, status, &err);
    }
    q->locked.n_ended_takes = q->locked.next_lease;
    pthread_mutex_unlock(&q->take.lock);
    q->locked.takers.has_leader = 0;
    if (q->locked.takers.first)
        pthread_cond_signal(&q->locked.takers.first->woken);
    for (size_t i = 0; i < r.n_queries; i++)
        end_query_locked(q, &r.queries[i], status);
}

/* Opens the lock. */
static li_status take_rows_locked(lii_pg *q, lii_pg_taker *taker)
{
    if (pthread_cond_init(&taker->woken, NULL) != 0)
        return LI_E_NOMEM;
    LII_LIST_ADD(q->locked.takers.first, q->locked.takers.last, taker);
    while (!taker->is_done) {
        if (q->locked.takers.has_leader)
            pthread_cond_wait(&taker->woken, &q->lock);
        else
            lead_round_locked(q);
    }
    pthread_cond_destroy(&taker->woken);
    return taker->status;
}

li_status lii_pg_take(void *self, uint32_t number, uint64_t now_ms, uint64_t until_ms, size_t max, li_lease *leases,
                      size_t *n)
{
    lii_pg *q = self;
    lii_pg_taker taker = {
        .lane = number, .now_ms = now_ms, .until_ms = until_ms, .limits = lii_pg_limits_of_thread()
    };
    li_status status = LI_OK;

    *n = 0;
    if (!atomic_load(&q->is_threaded))
        lii_pg_flush(q); /* no other thread writes the delays */
    if (!atomic_load(&q->has_keeper))
        lii_pg_beat(q);
    taker.is_early = now_ms > lii_pg_host_ms(q);
    pthread_mutex_lock(&q->lock);
    if (number >= q->locked.n_lanes)
        status = LI_E_NOT_FOUND;
    else
        *n = lii_pg_take_expired_locked(q, &q->locked.lanes[number], now_ms, until_ms, max, leases);
    if (status == LI_OK && *n < max) {
        taker.max = max - *n < MAX_EVENTS ? max - *n : MAX_EVENTS;
        taker.leases = leases + *n;
        status = take_rows_locked(q, &taker);
    }
    pthread_mutex_unlock(&q->lock);
    *n += taker.n;
    return *n > 0 ? LI_OK : status;
}

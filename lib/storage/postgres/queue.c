/* queue.c - the queue's table of functions: what it is asked becomes a request or a change for commit.c, or a question
 * of take.c. */
#include <stdio.h>
#include <string.h>

#include "base/os.h"
#include "base/room.h"
#include "storage/postgres/postgres.h"

enum { MAX_BYTES = 64 << 20 }; /* of one event */

void lii_pg_note(lii_pg *q, int32_t what, const li_id *id, const char *lane, const char *why)
{
    if (q->host && q->host->note)
        q->host->note(q->host->engine, what, id, lane, why);
}

/* ---- lanes */

static li_status queue_lane(void *self, const char *name, size_t name_len, uint32_t *number, li_error *err)
{
    lii_pg *q = self;
    li_status status;

    pthread_mutex_lock(&q->lock);
    status = lii_pg_lane_locked(q, name, name_len, number);
    if (status == LI_OK)
        q->locked.lanes[*number].is_asked_for = 1;
    pthread_mutex_unlock(&q->lock);
    if (status != LI_OK)
        return lii_no_memory(err, "a lane");
    return LI_OK;
}

static void queue_lanes(void *self, void (*each)(void *user, uint32_t lane, const char *name, size_t name_len),
                        void *user)
{
    lii_pg *q = self;
    const char *name;
    size_t i, len;

    for (i = 0;; i++) {
        pthread_mutex_lock(&q->lock);
        while (i < q->locked.n_lanes && q->locked.lanes[i].events == 0)
            i++;
        name = i < q->locked.n_lanes ? q->locked.lanes[i].name : NULL;
        len = name ? q->locked.lanes[i].name_len : 0;
        pthread_mutex_unlock(&q->lock);
        if (!name)
            return;
        each(user, (uint32_t)i, name, len);
    }
}

/* ---- in */

static li_status check_room_locked(lii_pg *q, const li_queue_event *events, size_t n, uint64_t bytes, li_error *err)
{
    size_t i;

    for (i = 0; i < n; i++)
        if (events[i].header.lane >= q->locked.n_lanes)
            return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, 0,
                            "invalid lane number %u: pass a number that the queue's lane() returned",
                            events[i].header.lane);
    return lii_room_for(q->host, q->locked.events, q->locked.bytes, n, bytes, err);
}

/* The request, the events and their bytes in one block. */
static lii_pg_request *copy_events(lii_pg *q, const li_queue_event *events, size_t n, uint64_t bytes)
{
    lii_pg_request *r = lii_alloc(&q->allocator, sizeof *r + n * sizeof *events + bytes);
    char *at;
    size_t i;

    if (!r)
        return NULL;
    memset(r, 0, sizeof *r);
    r->kind = LII_PG_A_PUT;
    r->n = n;
    r->bytes = bytes;
    r->events = (li_queue_event *)(void *)(r + 1);
    at = (char *)(r->events + n);
    for (i = 0; i < n; i++) {
        li_queue_event *e = &r->events[i];

        *e = events[i];
        e->payload = at;
        if (e->header.payload_len)
            memcpy(at, events[i].payload, e->header.payload_len);
        at += e->header.payload_len;
        e->tail = at;
        if (e->header.tail_len)
            memcpy(at, events[i].tail, e->header.tail_len);
        at += e->header.tail_len;
    }
    return r;
}

static void put_locked(lii_pg *q, lii_pg_request *r)
{
    size_t i;

    for (i = 0; i < r->n; i++) {
        const li_event_header *h = &r->events[i].header;
        lii_pg_lane *lane = &q->locked.lanes[h->lane];

        lane->events++;
        lane->bytes += (uint64_t)h->payload_len + h->tail_len;
        if (lane->oldest_ms == 0 || h->accepted_ms < lane->oldest_ms)
            lane->oldest_ms = h->accepted_ms;
    }
    q->locked.events += r->n;
    q->locked.bytes += r->bytes;
    q->locked.moves++;
    lii_pg_ask_locked(q, r);
}

static li_status queue_put(void *self, const li_queue_event *events, size_t n, li_queue_done done, void *user,
                           li_error *err)
{
    lii_pg *q = self;
    uint64_t bytes = 0;
    lii_pg_request *r;
    li_status status;
    size_t i;

    for (i = 0; i < n; i++) {
        if ((uint64_t)events[i].header.payload_len + events[i].header.tail_len > MAX_BYTES)
            return lii_fail(err, LI_E_TOO_LARGE, LI_DETAIL_EVENT_SIZE, NULL, 0,
                            "an event stored in PostgreSQL must have at most %d bytes", MAX_BYTES);
        bytes += (uint64_t)events[i].header.payload_len + events[i].header.tail_len;
    }
    r = copy_events(q, events, n, bytes);
    if (!r)
        return lii_fail(err, LI_E_NOMEM, LI_DETAIL_NONE, NULL, 0, "out of memory while queueing %zu events", n);
    r->done = done;
    r->user = user;
    pthread_mutex_lock(&q->lock);
    status = check_room_locked(q, events, n, bytes, err);
    if (status == LI_OK)
        put_locked(q, r);
    pthread_mutex_unlock(&q->lock);
    if (status != LI_OK)
        lii_free(&q->allocator, r);
    return status;
}

/* ---- what becomes of a lease */

static lii_pg_event *find_locked(lii_pg *q, uint64_t token)
{
    uint32_t i = (uint32_t)token;

    if (i < q->locked.n_slots && q->locked.slots[i].generation == token >> 32)
        return q->locked.slots[i].event;
    return NULL;
}

static li_status queue_ack(void *self, const uint64_t *tokens, size_t n)
{
    lii_pg *q = self;
    li_status status = LI_OK;
    lii_pg_event *e;
    size_t i;

    pthread_mutex_lock(&q->lock);
    for (i = 0; i < n; i++) {
        e = find_locked(q, tokens[i]);
        if (!e) {
            status = LI_E_NOT_FOUND;
            continue;
        }
        lii_pg_lease_end_locked(q, e);
        lii_pg_leave_locked(q, &e->header);
        e->change = LII_PG_ENDED;
        lii_pg_changed_locked(q, e);
    }
    pthread_mutex_unlock(&q->lock);
    return status;
}

/* Whether the handler was entered during a lease. When starts has stopped counting, the other counters show it. */
static int was_entered(const li_event_header *before, const li_event_header *after)
{
    if (before->starts < UINT8_MAX)
        return after->starts != before->starts;
    return after->function_failures != before->function_failures || after->system_failures != before->system_failures;
}

static li_status queue_delay(void *self, uint64_t token, const li_event_header *header)
{
    lii_pg *q = self;
    lii_pg_event *e;

    pthread_mutex_lock(&q->lock);
    e = find_locked(q, token);
    if (e) {
        lii_pg_lease_end_locked(q, e);
        if (was_entered(&e->header, header))
            e->lost = 0; /* the end of that attempt is known */
        e->header.due_ms = header->due_ms;
        e->header.starts = header->starts;
        e->header.function_failures = header->function_failures;
        e->header.system_failures = header->system_failures;
        e->change = LII_PG_DELAYED;
        lii_pg_changed_locked(q, e);
    }
    pthread_mutex_unlock(&q->lock);
    if (!e)
        return LI_E_NOT_FOUND;
    return LI_OK;
}

static li_status queue_resolve(void *self, uint64_t token, int32_t outcome, const char *record, size_t record_len,
                               li_queue_done done, void *user)
{
    lii_pg *q = self;
    lii_pg_request *r = record_len <= MAX_BYTES ? lii_alloc(&q->allocator, sizeof *r + record_len) : NULL;
    lii_pg_event *e;

    if (!r)
        return LI_E_NOMEM;
    memset(r, 0, sizeof *r);
    if (record_len)
        memcpy(r + 1, record, record_len);
    r->kind = LII_PG_A_RESOLVE;
    r->n = 1;
    r->bytes = r->record_len = record_len;
    r->record = (const char *)(r + 1);
    r->outcome = outcome;
    r->done = done;
    r->user = user;
    pthread_mutex_lock(&q->lock);
    e = find_locked(q, token);
    if (e) {
        r->key = e->key;
        r->lease = e->lease;
        lii_pg_ask_locked(q, r);
    }
    pthread_mutex_unlock(&q->lock);
    if (!e)
        lii_free(&q->allocator, r);
    if (!e)
        return LI_E_NOT_FOUND;
    return LI_OK;
}

static li_status queue_extend(void *self, uint64_t token, uint64_t lease_until_ms)
{
    lii_pg *q = self;
    lii_pg_event *e;

    pthread_mutex_lock(&q->lock);
    e = find_locked(q, token);
    if (e) {
        e->until_ms = lease_until_ms;
        if (lease_until_ms < q->locked.lanes[e->header.lane].first_until_ms)
            q->locked.lanes[e->header.lane].first_until_ms = lease_until_ms;
    }
    pthread_mutex_unlock(&q->lock);
    if (!e)
        return LI_E_NOT_FOUND;
    return LI_OK;
}

/* Sent before the handler is entered, on a connection of its own: it arrives even if the process dies in the handler.
 * It need not wait for the disk either: the event's end would wait for it. */
static void queue_start(void *self, uint64_t token, uint32_t starts)
{
    lii_pg *q = self;
    lii_pg_event *e;
    lii_pg_call calls[2];

    lii_pg_call_init(&calls[0], LII_PG_QUICKLY);
    lii_pg_call_init(&calls[1], LII_PG_START);
    pthread_mutex_lock(&q->lock);
    e = find_locked(q, token);
    if (e) {
        lii_pg_add_number(&calls[1], e->key);
        lii_pg_add_number(&calls[1], e->lease);
        lii_pg_add_number(&calls[1], starts < 255 ? starts : 255);
    }
    pthread_mutex_unlock(&q->lock);
    if (!e)
        return;
    pthread_mutex_lock(&q->starts.lock);
    lii_pg_send(q, &q->starts, calls, 2);
    pthread_mutex_unlock(&q->starts.lock);
}

/* This uses the connection of queue_start, so that it cannot overtake the statement that it undoes. */
static void queue_interrupt(void *self)
{
    lii_pg *q = self;
    lii_pg_call calls[2];
    uint32_t i;

    lii_pg_call_init(&calls[0], LII_PG_QUICKLY);
    pthread_mutex_lock(&q->lock);
    for (i = 1; i < q->locked.n_slots; i++) {
        const lii_pg_event *e = q->locked.slots[i].event;
        int is_connected;

        if (!e)
            continue;
        lii_pg_call_init(&calls[1], LII_PG_INTERRUPT);
        lii_pg_add_number(&calls[1], e->key);
        lii_pg_add_number(&calls[1], e->lease);
        pthread_mutex_unlock(&q->lock);
        pthread_mutex_lock(&q->starts.lock);
        lii_pg_send(q, &q->starts, calls, 2);
        is_connected = q->starts.conn != NULL;
        pthread_mutex_unlock(&q->starts.lock);
        if (!is_connected)
            return; /* each further attempt to connect would delay the shutdown */
        pthread_mutex_lock(&q->lock);
    }
    pthread_mutex_unlock(&q->lock);
}

/* ---- counts */

static void queue_stats(void *self, uint32_t number, li_queue_stats *stats)
{
    lii_pg *q = self;
    li_queue_stats s = { sizeof s, 0, 0, 0, 0 };
    size_t i;

    pthread_mutex_lock(&q->lock);
    for (i = number == UINT32_MAX ? 0 : number; i < q->locked.n_lanes; i++) {
        const lii_pg_lane *lane = &q->locked.lanes[i];

        s.pending += lane->events > lane->leased ? lane->events - lane->leased : 0;
        s.leased += lane->leased;
        s.bytes += lane->bytes;
        if (number == UINT32_MAX)
            continue;
        s.oldest_accepted_ms = lane->oldest_ms;
        break;
    }
    pthread_mutex_unlock(&q->lock);
    lii_options_write(stats, &s, sizeof s);
}

/* ---- the beginning and the end */

static void tell_safety(lii_pg *q)
{
    PGresult *result;
    lii_pg_call call;

    lii_pg_call_init(&call, LII_PG_SAFETY);
    pthread_mutex_lock(&q->keep.lock);
    if (lii_pg_ask(q, &q->keep, &call, 1, &result, NULL) == LI_OK) {
        if (lii_slice_is(lii_pg_bytes(result, 0, 0), "off"))
            lii_pg_note(q, LI_QUEUE_NOTE_WARNING, NULL, NULL,
                        "the database has fsync=off: a crash of its machine may lose or damage everything");
        if (lii_slice_is(lii_pg_bytes(result, 0, 1), "off"))
            lii_pg_note(q, LI_QUEUE_NOTE_WARNING, NULL, NULL,
                        "the database has synchronous_commit=off: if it crashes, it may lose accepted events");
        else if (lii_pg_bytes(result, 0, 2).len == 0 || lii_slice_is(lii_pg_bytes(result, 0, 1), "local"))
            lii_pg_note(q, LI_QUEUE_NOTE_WARNING, NULL, NULL,
                        "the database has no synchronous standby: a failover may lose accepted events");
    }
    lii_pg_clear(&result, 1);
    pthread_mutex_unlock(&q->keep.lock);
}

static li_status queue_open(void *self, const li_queue_host *host, li_error *err)
{
    lii_pg *q = self;
    li_status status;

    if (q->host)
        return lii_fail(err, LI_E_BUSY, LI_DETAIL_NONE, NULL, 0, "%s: this queue is already in use by another engine",
                        q->place);
    q->host = host;
    pthread_mutex_lock(&q->keep.lock);
    status = lii_pg_host_begin(q, err);
    if (status == LI_OK)
        status = lii_pg_lanes_load(q, err);
    pthread_mutex_unlock(&q->keep.lock);
    if (status == LI_OK)
        tell_safety(q);
    else
        q->host = NULL;
    return status;
}

static void stop(lii_pg *q, int n_threads)
{
    const pthread_t threads[] = { q->committer, q->keeper, q->lender };

    lii_pg_messages_drive(q, 0);
    pthread_mutex_lock(&q->lock);
    q->locked.is_stopping = 1;
    pthread_cond_broadcast(&q->work);
    pthread_mutex_unlock(&q->lock);
    pthread_mutex_lock(&q->lend.lock);
    q->lending.is_stopping = 1;
    pthread_cond_broadcast(&q->lending.work);
    pthread_mutex_unlock(&q->lend.lock);
    while (n_threads > 0)
        pthread_join(threads[--n_threads], NULL);
    atomic_store(&q->is_threaded, 0);
    q->locked.is_stopping = q->lending.is_stopping = 0;
}

enum { N_THREADS = 3 };

/* Returns how many of the threads have started, for stop(). */
static int start_threads(lii_pg *q)
{
    if (lii_spawn(&q->committer, lii_pg_committer, q) != 0)
        return 0;
    if (lii_spawn(&q->keeper, lii_pg_keeper, q) != 0)
        return 1;
    if (lii_spawn(&q->lender, lii_pg_lender, q) != 0)
        return 2;
    return N_THREADS;
}

static li_status queue_drive(void *self, int32_t is_threaded)
{
    lii_pg *q = self;
    int n;

    if (is_threaded == atomic_load(&q->is_threaded))
        return LI_OK;
    if (!is_threaded) {
        stop(q, N_THREADS);
        return LI_OK;
    }
    q->locked.alive_ms = lii_pg_clock_ms();
    atomic_store(&q->is_threaded, 1);
    n = start_threads(q);
    if (n == N_THREADS && lii_pg_messages_drive(q, 1) == LI_OK)
        return LI_OK;
    stop(q, n);
    return LI_E_NOMEM;
}

static void queue_flush(void *self)
{
    lii_pg_flush(self);
}

/* What was taken and not ended waits again, for any host. */
static void give_back(lii_pg *q)
{
    lii_pg_event *e;
    size_t i;

    pthread_mutex_lock(&q->lock);
    for (i = 0; i < q->locked.n_lanes; i++)
        while ((e = q->locked.lanes[i].leases) != NULL) {
            lii_pg_lease_end_locked(q, e);
            e->change = LII_PG_DELAYED;
            lii_pg_changed_locked(q, e);
        }
    pthread_mutex_unlock(&q->lock);
}

static void queue_close(void *self)
{
    lii_pg *q = self;

    queue_drive(q, 0);
    q->is_closing = 1;
    give_back(q);
    lii_pg_flush(q);
    lii_pg_lending_end(q);
    lii_pg_host_end(q);
    q->is_closing = 0;
    q->host = NULL;
}

static void queue_free(void *self)
{
    lii_pg_release(self);
}

const li_queue_ops lii_pg_queue_ops = { sizeof(li_queue_ops),
                                        1,
                                        LI_QUEUE_DURABLE | LI_QUEUE_ORDERED | LI_QUEUE_SHARED | LI_QUEUE_UNIQUE_KEYS,
                                        "postgresql",
                                        queue_open,
                                        queue_lane,
                                        queue_lanes,
                                        queue_put,
                                        lii_pg_take,
                                        lii_pg_next_due,
                                        queue_ack,
                                        queue_delay,
                                        queue_resolve,
                                        queue_extend,
                                        queue_stats,
                                        queue_close,
                                        queue_free,
                                        lii_pg_take_id,
                                        lii_pg_each,
                                        queue_drive,
                                        queue_flush,
                                        queue_start,
                                        NULL,
                                        NULL,
                                        lii_pg_check,
                                        lii_pg_borrow,
                                        queue_interrupt };

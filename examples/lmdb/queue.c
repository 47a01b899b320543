/* queue.c - a durable queue on LMDB, which implements li_queue_ops.
 *
 * Each method that changes an event commits one transaction before it returns, so the queue needs no flush. Memory
 * holds only the leases and the counts, and changes only after a commit has succeeded. One mutex guards both. Leases
 * are not stored, so after a crash all events are waiting again. An event's sequence is its number in the order of
 * acceptance.
 *
 *     table     key                        value
 *     lanes     name                       the lane's number
 *     events    lane, due_ms, sequence     a row, which has the event's header
 *     bodies    sequence                   the payload and the tail, which a retry need not write again
 *     ids       ID, sequence               the event's key in events
 *     running   sequence                   the same, while the event's handler runs
 *     keys      accepted_ms, ID            the header and the idempotency key, which outlive the event
 *
 * LMDB does not align values, so they are read with memcpy. */
#include <endian.h>
#include <errno.h>
#include <pthread.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>

#include "backends.h"
#include "db.h"

#define ALL_LANES UINT32_MAX

enum { LANES, EVENTS, BODIES, IDS, RUNNING, KEYS, N_TABLES };

/* A token is a count of leases, followed by the event's sequence in this many bits. */
enum { SEQUENCE_BITS = 40 };

/* The numbers are big-endian, because LMDB sorts keys by their bytes. */
typedef struct key {
    uint64_t numbers[3];
} key;

typedef struct row {
    li_event_header header;
    uint64_t sequence;
    uint64_t lost_starts;
} row;

/* A lease has a copy of its event, because LMDB's memory is valid only during a transaction. */
typedef struct lease {
    uint64_t token;
    int has_started;
    row event;
    char body[];
} lease;

typedef struct counts {
    uint64_t events;
    uint64_t leased;
    uint64_t bytes;
} counts;

typedef struct lane_state {
    counts counts;
    key first_waiting; /* no waiting event has a lower key; this saves each take from passing all leased events */
} lane_state;

typedef struct queue {
    database db;
    const li_queue_host *host;
    pthread_mutex_t lock;
    lane_state *lanes;
    uint32_t n_lanes;
    uint32_t max_lanes;
    counts total;
    void *leases; /* a tree of tsearch(3), sorted by sequence */
    uint64_t n_tokens;
    uint64_t last_sequence;
    li_status refusal; /* the host's result for the last key that open has reported */
    row *ordered;      /* during open, the events that have an order key */
    size_t n_ordered;
    size_t max_ordered;
} queue;

/* ---- rows */

static key key_of(uint64_t first, uint64_t second, uint64_t third)
{
    return (key){ { htobe64(first), htobe64(second), htobe64(third) } };
}

static key event_key(const row *event)
{
    return key_of(event->header.lane, event->header.due_ms, event->sequence);
}

static key sequence_key(const row *event)
{
    return key_of(0, 0, event->sequence);
}

static key id_key(const li_id *id, uint64_t sequence)
{
    key k = key_of(0, 0, sequence);

    memcpy(&k.numbers[0], id, sizeof *id);
    return k;
}

static size_t body_len(const li_event_header *header)
{
    return (size_t)header->payload_len + header->tail_len;
}

/* Stores two pieces as one value. */
static int put_pieces(queue *q, MDB_txn *txn, int table, key k, li_slice first, li_slice second)
{
    MDB_val value = { first.len + second.len, NULL };
    int rc = mdb_put(txn, q->db.tables[table], &(MDB_val){ sizeof k, &k }, &value, MDB_RESERVE);

    if (rc == 0 && first.len > 0)
        memcpy(value.mv_data, first.ptr, first.len);
    if (rc == 0 && second.len > 0)
        memcpy((char *)value.mv_data + first.len, second.ptr, second.len);
    return rc;
}

static int put_value(queue *q, MDB_txn *txn, int table, key k, const void *value, size_t len)
{
    return put_pieces(q, txn, table, k, (li_slice){ value, len }, (li_slice){ NULL, 0 });
}

/* It is no error if the value is missing. */
static int delete_value(queue *q, MDB_txn *txn, int table, key k)
{
    int rc = mdb_del(txn, q->db.tables[table], &(MDB_val){ sizeof k, &k }, NULL);

    return rc == MDB_NOTFOUND ? 0 : rc;
}

/* Gets a value that another table refers to, and that must therefore exist. */
static int get_value(queue *q, MDB_txn *txn, int table, MDB_val k, size_t len, const char **value)
{
    MDB_val found;
    int rc = mdb_get(txn, q->db.tables[table], &k, &found);

    if (rc == MDB_NOTFOUND || (rc == 0 && found.mv_size != len))
        return MDB_CORRUPTED;
    if (rc == 0)
        *value = found.mv_data;
    return rc;
}

static int get_row(queue *q, MDB_txn *txn, MDB_val k, row *event)
{
    const char *value;
    int rc = get_value(q, txn, EVENTS, k, sizeof *event, &value);

    if (rc == 0)
        memcpy(event, value, sizeof *event);
    return rc;
}

static int get_body(queue *q, MDB_txn *txn, const row *event, const char **body)
{
    key k = sequence_key(event);

    return get_value(q, txn, BODIES, (MDB_val){ sizeof k, &k }, body_len(&event->header), body);
}

static int put_row(queue *q, MDB_txn *txn, const row *event)
{
    key k = event_key(event);
    int rc = put_value(q, txn, EVENTS, k, event, sizeof *event);

    if (rc == 0)
        rc = put_value(q, txn, IDS, id_key(&event->header.id, event->sequence), &k, sizeof k);
    return rc;
}

/* This leaves the body. */
static int delete_row(queue *q, MDB_txn *txn, const row *event)
{
    int rc = delete_value(q, txn, EVENTS, event_key(event));

    if (rc == 0)
        rc = delete_value(q, txn, IDS, id_key(&event->header.id, event->sequence));
    if (rc == 0)
        rc = delete_value(q, txn, RUNNING, sequence_key(event));
    return rc;
}

/* ---- the leases and counts in memory */

static uint64_t sequence_of(uint64_t token)
{
    return token & ((UINT64_C(1) << SEQUENCE_BITS) - 1);
}

static int compare_leases(const void *left, const void *right)
{
    uint64_t a = sequence_of(((const lease *)left)->token);
    uint64_t b = sequence_of(((const lease *)right)->token);

    if (a == b)
        return 0;
    return a < b ? -1 : 1;
}

/* Returns the lease of an event, or NULL if the event is waiting. */
static lease *lease_of(queue *q, uint64_t sequence)
{
    lease **node = tfind(&(lease){ .token = sequence }, &q->leases, compare_leases);

    return node ? *node : NULL;
}

/* Returns NULL if this lease has ended, even if its event has been leased again. */
static lease *find_lease(queue *q, uint64_t token)
{
    lease *l = lease_of(q, sequence_of(token));

    return l && l->token == token ? l : NULL;
}

static int begin_lease(queue *q, MDB_txn *txn, const row *event, li_lease *out)
{
    size_t len = body_len(&event->header);
    const char *body;
    lease *l;
    int rc = get_body(q, txn, event, &body);

    if (rc != 0)
        return rc;
    l = calloc(1, sizeof *l + len);
    if (!l)
        return ENOMEM;
    q->n_tokens++;
    l->token = (q->n_tokens << SEQUENCE_BITS) | event->sequence;
    l->event = *event;
    memcpy(l->body, body, len);
    if (!tsearch(l, &q->leases, compare_leases)) {
        free(l);
        return ENOMEM;
    }
    q->lanes[event->header.lane].counts.leased++;
    q->total.leased++;
    *out = (li_lease){ .header = &l->event.header,
                       .payload = l->body,
                       .tail = l->body + event->header.payload_len,
                       .token = l->token,
                       .lost_starts = (uint32_t)event->lost_starts };
    return 0;
}

static void count_waiting(queue *q, const row *event)
{
    lane_state *lane = &q->lanes[event->header.lane];
    key k = event_key(event);

    lane->counts.events++;
    lane->counts.bytes += body_len(&event->header);
    q->total.events++;
    q->total.bytes += body_len(&event->header);
    if (memcmp(&k, &lane->first_waiting, sizeof k) < 0)
        lane->first_waiting = k;
}

/* This also takes the event out of the counts. */
static void end_lease(queue *q, lease *l)
{
    lane_state *lane = &q->lanes[l->event.header.lane];

    lane->counts.events--;
    lane->counts.leased--;
    lane->counts.bytes -= body_len(&l->event.header);
    q->total.events--;
    q->total.leased--;
    q->total.bytes -= body_len(&l->event.header);
    tdelete(l, &q->leases, compare_leases);
    free(l);
}

/* ---- lanes */

/* Prepares the state of the lane with the next number. The caller counts it in n_lanes when it is stored. */
static int prepare_lane(queue *q)
{
    if (q->n_lanes == q->max_lanes) {
        uint32_t max = 2 * q->max_lanes + 8;
        lane_state *lanes = realloc(q->lanes, max * sizeof *lanes);

        if (!lanes)
            return ENOMEM;
        q->lanes = lanes;
        q->max_lanes = max;
    }
    q->lanes[q->n_lanes] = (lane_state){ .first_waiting = key_of(q->n_lanes, 0, 0) };
    return 0;
}

static int find_or_add_lane(queue *q, MDB_txn *txn, MDB_val name, uint32_t *lane)
{
    MDB_val value = { sizeof q->n_lanes, &q->n_lanes };
    int rc = prepare_lane(q);

    if (rc == 0) /* if the name exists, this changes nothing, and returns its value */
        rc = mdb_put(txn, q->db.tables[LANES], &name, &value, MDB_NOOVERWRITE);
    if (rc != 0 && rc != MDB_KEYEXIST)
        return rc;
    memcpy(lane, value.mv_data, sizeof *lane);
    return 0;
}

static li_status queue_lane(void *self, const char *name, size_t name_len, uint32_t *lane, li_error *err)
{
    queue *q = self;
    MDB_txn *txn = NULL;
    li_status status;
    int rc;

    pthread_mutex_lock(&q->lock);
    rc = mdb_txn_begin(q->db.env, NULL, 0, &txn);
    if (rc == 0)
        rc = find_or_add_lane(q, txn, (MDB_val){ name_len, (void *)name }, lane);
    status = db_end(&q->db, txn, rc, err);
    if (status == LI_OK && *lane == q->n_lanes)
        q->n_lanes++;
    pthread_mutex_unlock(&q->lock);
    return status;
}

/* Walks a table in a read transaction. */
static int read_table(queue *q, int table, const key *from, db_visit visit, void *user)
{
    MDB_val first = { sizeof *from, (void *)from };
    MDB_txn *txn = NULL;
    int rc = mdb_txn_begin(q->db.env, NULL, MDB_RDONLY, &txn);

    if (rc == 0)
        rc = db_walk(txn, q->db.tables[table], from ? &first : NULL, visit, user);
    mdb_txn_abort(txn);
    return rc;
}

typedef struct lane_listing {
    queue *q;
    void (*each)(void *user, uint32_t lane, const char *name, size_t name_len);
    void *user;
} lane_listing;

static int list_lane(void *user, MDB_txn *txn, MDB_val name, MDB_val value)
{
    lane_listing *l = user;
    uint32_t lane;

    (void)txn;
    memcpy(&lane, value.mv_data, sizeof lane);
    if (l->q->lanes[lane].counts.events > 0)
        l->each(l->user, lane, name.mv_data, name.mv_size);
    return 0;
}

static void queue_lanes(void *self, void (*each)(void *, uint32_t, const char *, size_t), void *user)
{
    queue *q = self;

    pthread_mutex_lock(&q->lock);
    read_table(q, LANES, NULL, list_lane, &(lane_listing){ q, each, user });
    pthread_mutex_unlock(&q->lock);
}

/* ---- put */

static uint64_t keys_since(const queue *q)
{
    return q->host->keys_since ? q->host->keys_since(q->host->engine) : 0;
}

static int delete_expired_keys(queue *q, MDB_txn *txn)
{
    uint64_t since_ms = keys_since(q);

    for (;;) {
        key oldest = key_of(0, 0, 0);
        MDB_val found = { sizeof oldest, &oldest };
        MDB_val value;
        int rc = db_seek(txn, q->db.tables[KEYS], &found, &value);

        if (rc != 0)
            return rc == MDB_NOTFOUND ? 0 : rc;
        memcpy(&oldest, found.mv_data, sizeof oldest);
        if (be64toh(oldest.numbers[0]) >= since_ms)
            return 0;
        rc = delete_value(q, txn, KEYS, oldest);
        if (rc != 0)
            return rc;
    }
}

static int put_idempotency_key(queue *q, MDB_txn *txn, const li_queue_event *event)
{
    const li_event_header *header = &event->header;
    key k = key_of(header->accepted_ms, 0, 0);
    li_slice text;

    text.ptr = li_tail_find(event->tail, header->tail_len, LI_TAIL_IDEMPOTENCY_KEY, &text.len);
    if (!text.ptr || !q->host->key)
        return 0;
    memcpy(&k.numbers[1], &header->id, sizeof header->id);
    return put_pieces(q, txn, KEYS, k, (li_slice){ (const char *)header, sizeof *header }, text);
}

static int put_event(queue *q, MDB_txn *txn, const li_queue_event *event, uint64_t sequence)
{
    row new_row = { event->header, sequence, 0 };
    li_slice payload = { event->payload, event->header.payload_len };
    li_slice tail = { event->tail, event->header.tail_len };
    int rc = put_row(q, txn, &new_row);

    if (rc == 0)
        rc = put_pieces(q, txn, BODIES, sequence_key(&new_row), payload, tail);
    if (rc == 0)
        rc = put_idempotency_key(q, txn, event);
    return rc;
}

static li_status check_put(const queue *q, const li_queue_event *events, size_t n)
{
    uint64_t bytes = q->total.bytes;

    for (size_t i = 0; i < n; i++) {
        if (events[i].header.lane >= q->n_lanes)
            return LI_E_INVALID;
        bytes += body_len(&events[i].header);
    }
    if (q->total.events + n > q->host->max_events || bytes > q->host->max_bytes)
        return LI_E_FULL;
    return LI_OK;
}

/* Only put is held to max_bytes. The other methods must work in a full queue, so that it can be emptied. */
static li_status put_events(queue *q, const li_queue_event *events, size_t n, li_error *err)
{
    MDB_txn *txn = NULL;
    li_status status;
    int rc = mdb_txn_begin(q->db.env, NULL, 0, &txn);

    if (rc == 0)
        rc = delete_expired_keys(q, txn);
    for (size_t i = 0; i < n && rc == 0; i++)
        rc = put_event(q, txn, &events[i], q->last_sequence + 1 + i);
    if (rc == 0 && db_used_bytes(&q->db, txn) > q->db.max_bytes)
        rc = MDB_MAP_FULL;
    status = db_end(&q->db, txn, rc, err);
    for (size_t i = 0; i < n && status == LI_OK; i++) {
        q->last_sequence++;
        count_waiting(q, &(row){ events[i].header, q->last_sequence, 0 });
    }
    return status;
}

static li_status queue_put(void *self, const li_queue_event *events, size_t n, li_queue_done done, void *user,
                           li_error *err)
{
    queue *q = self;
    li_status status;

    pthread_mutex_lock(&q->lock);
    status = check_put(q, events, n);
    if (status == LI_OK)
        status = put_events(q, events, n, err);
    pthread_mutex_unlock(&q->lock);
    if (status != LI_OK && status != LI_E_UNKNOWN)
        return status;
    done(user, status); /* after the commit, and without the lock */
    return LI_OK;
}

/* ---- taking and listing events */

typedef struct search {
    queue *q;
    uint32_t lane;
    uint64_t now_ms;
    li_lease *leases;
    size_t max;
    size_t n;
    uint64_t next_due_ms; /* of the last waiting event that the search has seen */
} search;

/* Reads a row of a lane's walk. Returns MDB_NOTFOUND when the walk has left the lane. */
static int read_row(MDB_val value, uint32_t lane, row *event)
{
    memcpy(event, value.mv_data, sizeof *event);
    return event->header.lane == lane ? 0 : MDB_NOTFOUND;
}

/* Leases each waiting event that is wanted, and stops at the first one that is not. */
static int take_event(void *user, MDB_txn *txn, MDB_val k, MDB_val value)
{
    search *s = user;
    row event;
    int rc = read_row(value, s->lane, &event);

    if (rc != 0)
        return rc;
    memcpy(&s->q->lanes[s->lane].first_waiting, k.mv_data, sizeof(key));
    if (lease_of(s->q, event.sequence))
        return 0;
    s->next_due_ms = event.header.due_ms;
    if (s->n == s->max || event.header.due_ms > s->now_ms)
        return MDB_NOTFOUND;
    rc = begin_lease(s->q, txn, &event, &s->leases[s->n]);
    if (rc == 0)
        s->n++;
    return rc;
}

static int search_lane(search *s)
{
    queue *q = s->q;
    int rc = 0;

    pthread_mutex_lock(&q->lock);
    if (s->lane < q->n_lanes) {
        key from = q->lanes[s->lane].first_waiting;

        rc = read_table(q, EVENTS, &from, take_event, s);
    }
    pthread_mutex_unlock(&q->lock);
    return rc;
}

/* The queue has no extend, so its leases do not expire. */
static li_status queue_take(void *self, uint32_t lane, uint64_t now_ms, uint64_t lease_until_ms, size_t max,
                            li_lease *leases, size_t *n)
{
    search s = { .q = self, .lane = lane, .now_ms = now_ms, .leases = leases, .max = max };
    int rc = search_lane(&s);

    (void)lease_until_ms;
    *n = s.n;
    if (s.n > 0)
        return LI_OK; /* even after an error, because the engine would not end these leases */
    return db_status(&s.q->db, rc, NULL);
}

/* This is a take of no events. After an error, the result makes the engine try again in a second. */
static uint64_t queue_next_due(void *self, uint32_t lane)
{
    queue *q = self;
    search s = { .q = q, .lane = lane, .next_due_ms = UINT64_MAX };

    if (search_lane(&s) != 0)
        return q->host->now_ms(q->host->engine) + 1000;
    return s.next_due_ms;
}

typedef struct id_search {
    queue *q;
    uint32_t lane;
    const li_id *id;
    li_lease *lease;
    li_status status;
} id_search;

/* Leases the first waiting event of the lane that has the ID. */
static int take_by_id(void *user, MDB_txn *txn, MDB_val k, MDB_val value)
{
    id_search *s = user;
    row event;
    int rc;

    if (memcmp(k.mv_data, s->id, sizeof *s->id) != 0)
        return MDB_NOTFOUND;
    rc = get_row(s->q, txn, value, &event);
    if (rc != 0 || event.header.lane != s->lane)
        return rc;
    if (lease_of(s->q, event.sequence)) {
        s->status = LI_E_STATE;
        return 0;
    }
    s->status = db_status(&s->q->db, begin_lease(s->q, txn, &event, s->lease), NULL);
    return MDB_NOTFOUND;
}

static li_status queue_take_id(void *self, uint32_t lane, const li_id *id, uint64_t lease_until_ms, li_lease *out)
{
    queue *q = self;
    id_search s = { q, lane, id, out, LI_E_NOT_FOUND };
    key from = id_key(id, 0);
    int rc;

    (void)lease_until_ms;
    pthread_mutex_lock(&q->lock);
    rc = read_table(q, IDS, &from, take_by_id, &s);
    pthread_mutex_unlock(&q->lock);
    return rc == 0 ? s.status : db_status(&q->db, rc, NULL);
}

typedef struct event_listing {
    queue *q;
    uint32_t lane;
    int32_t (*each)(void *user, const li_event_header *header, int32_t is_leased);
    void *user;
} event_listing;

static int list_event(void *user, MDB_txn *txn, MDB_val k, MDB_val value)
{
    event_listing *l = user;
    row event;
    int rc = read_row(value, l->lane, &event);

    (void)txn;
    (void)k;
    if (rc != 0)
        return rc;
    return l->each(l->user, &event.header, lease_of(l->q, event.sequence) != NULL) == 0 ? 0 : MDB_NOTFOUND;
}

static void queue_each(void *self, uint32_t lane, int32_t (*each)(void *, const li_event_header *, int32_t), void *user)
{
    queue *q = self;
    key from = key_of(lane, 0, 0);

    pthread_mutex_lock(&q->lock);
    read_table(q, EVENTS, &from, list_event, &(event_listing){ q, lane, each, user });
    pthread_mutex_unlock(&q->lock);
}

static int32_t note_oldest(void *user, const li_event_header *header, int32_t is_leased)
{
    uint64_t *oldest_ms = user;

    (void)is_leased;
    if (*oldest_ms == 0 || header->accepted_ms < *oldest_ms)
        *oldest_ms = header->accepted_ms;
    return 0;
}

static void queue_stats(void *self, uint32_t lane, li_queue_stats *stats)
{
    queue *q = self;
    int wants_oldest = lane != ALL_LANES && stats->oldest_accepted_ms != UINT64_MAX;
    counts found = { 0, 0, 0 };

    pthread_mutex_lock(&q->lock);
    if (lane == ALL_LANES)
        found = q->total;
    else if (lane < q->n_lanes)
        found = q->lanes[lane].counts;
    pthread_mutex_unlock(&q->lock);
    stats->pending = found.events - found.leased;
    stats->leased = found.leased;
    stats->bytes = found.bytes;
    stats->oldest_accepted_ms = 0;
    if (wants_oldest)
        queue_each(q, lane, note_oldest, &stats->oldest_accepted_ms);
}

/* ---- ending leases */

static int delete_events(queue *q, MDB_txn *txn, const uint64_t *tokens, size_t n)
{
    int rc = 0;

    for (size_t i = 0; i < n && rc == 0; i++) {
        const lease *l = find_lease(q, tokens[i]);

        if (!l)
            continue;
        rc = delete_row(q, txn, &l->event);
        if (rc == 0)
            rc = delete_value(q, txn, BODIES, sequence_key(&l->event));
    }
    return rc;
}

static li_status end_leases(queue *q, const uint64_t *tokens, size_t n)
{
    li_status status = LI_OK;

    for (size_t i = 0; i < n; i++) {
        lease *l = find_lease(q, tokens[i]);

        if (l)
            end_lease(q, l);
        else
            status = LI_E_NOT_FOUND;
    }
    return status;
}

static li_status queue_ack(void *self, const uint64_t *tokens, size_t n)
{
    queue *q = self;
    MDB_txn *txn = NULL;
    li_status status;
    int rc;

    pthread_mutex_lock(&q->lock);
    rc = mdb_txn_begin(q->db.env, NULL, 0, &txn);
    if (rc == 0)
        rc = delete_events(q, txn, tokens, n);
    status = db_end(&q->db, txn, rc, NULL);
    if (status == LI_OK)
        status = end_leases(q, tokens, n);
    pthread_mutex_unlock(&q->lock);
    return status;
}

static li_status delay_event(queue *q, lease *l, const li_event_header *header)
{
    row delayed = l->event;
    MDB_txn *txn = NULL;
    li_status status;
    int rc = mdb_txn_begin(q->db.env, NULL, 0, &txn);

    delayed.header.due_ms = header->due_ms;
    delayed.header.starts = header->starts;
    delayed.header.function_failures = header->function_failures;
    delayed.header.system_failures = header->system_failures;
    if (l->has_started)
        delayed.lost_starts = 0; /* the process has survived the handler */
    if (rc == 0)
        rc = delete_row(q, txn, &l->event);
    if (rc == 0)
        rc = put_row(q, txn, &delayed);
    status = db_end(&q->db, txn, rc, NULL);
    if (status != LI_OK)
        return status;
    end_lease(q, l);
    count_waiting(q, &delayed);
    return LI_OK;
}

static li_status queue_delay(void *self, uint64_t token, const li_event_header *header)
{
    queue *q = self;
    li_status status = LI_E_NOT_FOUND;
    lease *l;

    pthread_mutex_lock(&q->lock);
    l = find_lease(q, token);
    if (l)
        status = delay_event(q, l, header);
    pthread_mutex_unlock(&q->lock);
    return status;
}

/* ---- counting crashes. With these methods, the engine gives up on an event whose handler keeps killing the process.
 * They cannot report an error, which at worst makes a count wrong by one. */

static void store_start(queue *q, const lease *l, uint32_t starts)
{
    row started = l->event;
    key k = event_key(&started);
    MDB_txn *txn = NULL;
    int rc = mdb_txn_begin(q->db.env, NULL, 0, &txn);

    started.header.starts = (uint8_t)starts;
    if (rc == 0)
        rc = put_value(q, txn, EVENTS, k, &started, sizeof started);
    if (rc == 0)
        rc = put_value(q, txn, RUNNING, sequence_key(&started), &k, sizeof k);
    db_end(&q->db, txn, rc, NULL);
}

/* The engine needs no sync here. But after a commit with MDB_NOSYNC, a power failure could damage the whole file. */
static void queue_start(void *self, uint64_t token, uint32_t starts)
{
    queue *q = self;
    lease *l;

    pthread_mutex_lock(&q->lock);
    l = find_lease(q, token);
    if (l) {
        l->has_started = 1;
        store_start(q, l, starts);
    }
    pthread_mutex_unlock(&q->lock);
}

static void queue_interrupt(void *self)
{
    queue *q = self;
    MDB_txn *txn = NULL;
    int rc = mdb_txn_begin(q->db.env, NULL, 0, &txn);

    if (rc == 0)
        rc = mdb_drop(txn, q->db.tables[RUNNING], 0);
    db_end(&q->db, txn, rc, NULL);
}

static int count_lost_start(void *self, MDB_txn *txn, MDB_val k, MDB_val value)
{
    row event;
    int rc = get_row(self, txn, value, &event);

    (void)k;
    if (rc != 0)
        return rc;
    event.lost_starts++;
    return put_value(self, txn, EVENTS, event_key(&event), &event, sizeof event);
}

/* ---- open and close. These have the queue to themselves, so they need no lock. */

static int load_lane(void *self, MDB_txn *txn, MDB_val name, MDB_val value)
{
    queue *q = self;
    int rc = prepare_lane(q); /* the numbers have no gaps, so it is enough to count the rows */

    (void)txn;
    (void)name;
    (void)value;
    if (rc == 0)
        q->n_lanes++;
    return rc;
}

static int remember_ordered(queue *q, const row *event)
{
    if (q->n_ordered == q->max_ordered) {
        size_t max = 2 * q->max_ordered + 8;
        row *ordered = realloc(q->ordered, max * sizeof *ordered);

        if (!ordered)
            return ENOMEM;
        q->ordered = ordered;
        q->max_ordered = max;
    }
    q->ordered[q->n_ordered++] = *event;
    return 0;
}

/* Reports an event's unique key, and remembers the event if it has an order key. */
static int load_tail(queue *q, MDB_txn *txn, const row *event)
{
    const li_event_header *header = &event->header;
    const char *body;
    const char *text;
    size_t len;
    int rc = get_body(q, txn, event, &body);

    if (rc != 0)
        return rc;
    text = li_tail_find(body + header->payload_len, header->tail_len, LI_TAIL_UNIQUE_KEY, &len);
    if (text && q->host->unique_key)
        q->refusal = q->host->unique_key(q->host->engine, header->lane, text, len, &header->id);
    if (q->refusal != LI_OK)
        return ECANCELED;
    text = li_tail_find(body + header->payload_len, header->tail_len, LI_TAIL_ORDER_KEY, NULL);
    return text && q->host->order_key ? remember_ordered(q, event) : 0;
}

static int compare_rows(const void *left, const void *right)
{
    return ((const row *)left)->sequence < ((const row *)right)->sequence ? -1 : 1;
}

/* The table events is sorted by due time, but the engine needs these in order of acceptance. */
static int report_order_keys(queue *q)
{
    MDB_txn *txn = NULL;
    int rc = mdb_txn_begin(q->db.env, NULL, MDB_RDONLY, &txn);

    qsort(q->ordered, q->n_ordered, sizeof *q->ordered, compare_rows);
    for (size_t i = 0; i < q->n_ordered && rc == 0 && q->refusal == LI_OK; i++) {
        const li_event_header *header = &q->ordered[i].header;
        const char *body;

        rc = get_body(q, txn, &q->ordered[i], &body);
        if (rc == 0)
            q->refusal = q->host->order_key(q->host->engine, header, body + header->payload_len);
    }
    mdb_txn_abort(txn);
    return rc;
}

static int load_event(void *self, MDB_txn *txn, MDB_val k, MDB_val value)
{
    queue *q = self;
    row event;

    (void)k;
    if (value.mv_size != sizeof event)
        return MDB_CORRUPTED;
    memcpy(&event, value.mv_data, sizeof event);
    if (event.header.lane >= q->n_lanes)
        return MDB_CORRUPTED;
    if (event.sequence > q->last_sequence)
        q->last_sequence = event.sequence;
    count_waiting(q, &event);
    return load_tail(q, txn, &event);
}

static int report_idempotency_key(void *self, MDB_txn *txn, MDB_val k, MDB_val value)
{
    queue *q = self;
    li_event_header header;
    const char *text = (const char *)value.mv_data + sizeof header;
    size_t len = value.mv_size - sizeof header;

    (void)txn;
    (void)k;
    memcpy(&header, value.mv_data, sizeof header);
    q->refusal = q->host->key(q->host->engine, header.lane, text, len, &header.id, header.accepted_ms);
    return q->refusal == LI_OK ? 0 : ECANCELED;
}

static int load(queue *q)
{
    key first_key = key_of(keys_since(q), 0, 0);
    int rc = read_table(q, LANES, NULL, load_lane, q);

    if (rc == 0)
        rc = read_table(q, EVENTS, NULL, load_event, q);
    if (rc == 0 && q->n_ordered > 0)
        rc = report_order_keys(q);
    free(q->ordered);
    q->ordered = NULL;
    q->n_ordered = 0;
    q->max_ordered = 0;
    if (rc == 0 && q->refusal == LI_OK && q->host->key)
        rc = read_table(q, KEYS, &first_key, report_idempotency_key, q);
    return rc;
}

/* This writes nothing, so the next open finds the same as after a crash. */
static void queue_close(void *self)
{
    queue *q = self;

    while (q->leases)
        end_lease(q, *(lease **)q->leases);
    db_close(&q->db);
    q->host = NULL;
}

static li_status queue_open(void *self, const li_queue_host *host, li_error *err)
{
    static const char *const table_names[N_TABLES] = { "lanes", "events", "bodies", "ids", "running", "keys" };
    queue *q = self;
    MDB_txn *txn = NULL;
    li_status status;
    int rc = db_open(&q->db, table_names, N_TABLES);

    q->host = host;
    if (rc == 0)
        rc = mdb_txn_begin(q->db.env, NULL, 0, &txn);
    if (rc == 0)
        rc = db_walk(txn, q->db.tables[RUNNING], NULL, count_lost_start, q);
    if (rc == 0)
        rc = mdb_drop(txn, q->db.tables[RUNNING], 0);
    status = db_end(&q->db, txn, rc, err);
    if (status == LI_OK) {
        rc = load(q);
        status = q->refusal != LI_OK ? q->refusal : db_status(&q->db, rc, err);
    }
    if (status != LI_OK)
        queue_close(q);
    return status;
}

static void queue_free(void *self)
{
    queue *q = self;

    pthread_mutex_destroy(&q->lock);
    db_fini(&q->db);
    free(q->lanes);
    free(q);
}

static const li_queue_ops queue_ops = {
    .size = sizeof queue_ops,
    .version = 1,
    .caps = LI_QUEUE_DURABLE | LI_QUEUE_ORDERED | LI_QUEUE_AT_ONCE | LI_QUEUE_UNIQUE_KEYS | LI_QUEUE_ORDER_KEYS,
    .name = "lmdb",
    .open = queue_open,
    .lane = queue_lane,
    .lanes = queue_lanes,
    .put = queue_put,
    .take = queue_take,
    .next_due = queue_next_due,
    .ack = queue_ack,
    .delay = queue_delay,
    .stats = queue_stats,
    .close = queue_close,
    .free = queue_free,
    .take_id = queue_take_id,
    .each = queue_each,
    .start = queue_start,
    .interrupt = queue_interrupt,
};

li_status lmdb_queue_new(const char *folder, size_t max_bytes, li_queue *out)
{
    queue *q = calloc(1, sizeof *q);
    li_status status = q ? db_init(&q->db, folder, max_bytes) : LI_E_NOMEM;

    if (status != LI_OK) {
        free(q);
        return status;
    }
    pthread_mutex_init(&q->lock, NULL);
    *out = (li_queue){ &queue_ops, q };
    return LI_OK;
}

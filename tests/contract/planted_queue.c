/* planted_queue.c - a durable queue with nearly all optional methods, and the mistakes in its methods. */
#include "planted_disk.h"

typedef struct reply {
    li_queue_done done;
    void *user;
} reply;

static struct {
    li_queue_ops ops;
    const li_queue_host *host;
    planted_tables t;
    size_t next_row;
    uint32_t next_lane;
    uint8_t is_lane_used[PLANTED_LANES]; /* since open */
    uint64_t last_token;
    uint64_t loaded_bytes;
    reply replies[128];
    size_t n_replies;
    char shared_buffer[256];
} q;

static size_t size_of(const li_event_header *header)
{
    return (size_t)header->payload_len + header->tail_len;
}

static int is_in_lane(const planted_row *row, uint32_t lane)
{
    return row->bytes && !row->is_removed && (lane == UINT32_MAX || row->header.lane == lane);
}

/* The bytes of a removed row stay until the queue is freed, which is all that pin needs. */
static void write_changes(void)
{
    for (size_t i = 0; i < q.t.n_rows; i++) {
        planted_row *row = &q.t.rows[i];

        if (row->is_new && !is_planted("batch-stores-first-key"))
            planted_disk_add_key(&row->header, row->bytes + row->header.payload_len);
        if (row->is_changed)
            planted_disk_write(i, row);
        row->is_new = 0;
        row->is_changed = 0;
    }
}

static void queue_flush(void *self)
{
    (void)self;
    if (is_planted("flush-only-for-puts") && q.n_replies == 0)
        return;
    write_changes();
    for (size_t i = 0; i < q.n_replies; i++)
        if (!is_planted("flush-calls-last-done") || i + 1 == q.n_replies)
            q.replies[i].done(q.replies[i].user, LI_OK);
    q.n_replies = 0;
}

/* done is NULL for a change that nobody waits for. */
static void commit(li_queue_done done, void *user)
{
    if (done && is_planted("done-before-commit"))
        done(user, LI_OK);
    else if (done)
        q.replies[q.n_replies++] = (reply){ done, user };
    if (planted.kind == PLANTED_AT_ONCE)
        queue_flush(NULL);
    if (is_planted("writes-before-flush"))
        write_changes();
}

/* ---- counts and lanes */

static void queue_stats(void *self, uint32_t lane, li_queue_stats *stats)
{
    (void)self;
    *stats = (li_queue_stats){ .size = sizeof *stats };
    for (size_t i = 0; i < q.t.n_rows; i++) {
        const planted_row *row = &q.t.rows[i];

        if (!is_in_lane(row, is_planted("stats-ignore-lane") ? UINT32_MAX : lane))
            continue;
        if (row->token)
            stats->leased++;
        else if (!is_planted("stats-count-only-due") || row->header.due_ms <= q.host->now_ms(q.host->engine))
            stats->pending++;
        stats->bytes += is_planted("bytes-without-tails") ? row->header.payload_len : size_of(&row->header);
        if (lane != UINT32_MAX && stats->oldest_accepted_ms == 0)
            stats->oldest_accepted_ms = row->header.accepted_ms;
    }
    if (is_planted("bytes-not-restored") && lane == UINT32_MAX)
        stats->bytes -= q.loaded_bytes;
}

static li_status queue_open(void *self, const li_queue_host *host, li_error *err)
{
    li_queue_stats stats;

    (void)err;
    q.host = host;
    planted_disk_load(&q.t, host);
    queue_stats(self, UINT32_MAX, &stats);
    q.loaded_bytes = stats.bytes;
    q.next_row = is_planted("counter-is-count") ? (size_t)stats.pending : q.t.n_rows;
    if (is_planted("counter-restarts"))
        q.next_row = 0;
    if (is_planted("little-endian-key") && q.t.n_rows > 256) /* the last key in the order of bytes */
        q.next_row = 256;
    q.next_lane = is_planted("lane-counter-restarts") ? 0 : q.t.n_lanes;
    return LI_OK;
}

static int is_lane_named(const char *known, const char *name, size_t len)
{
    if (is_planted("lane-prefix"))
        return strncmp(known, name, len) == 0;
    if (is_planted("lane-ignores-case"))
        return strlen(known) == len && (known[0] | 32) == (name[0] | 32) && memcmp(known + 1, name + 1, len - 1) == 0;
    return strlen(known) == len && memcmp(known, name, len) == 0;
}

static uint32_t max_lanes(void)
{
    if (is_planted("at-most-2-lanes"))
        return 2;
    if (is_planted("at-most-3-lanes"))
        return 3;
    if (is_planted("at-most-8-lanes"))
        return 8;
    return is_planted("at-most-64-lanes") ? 64 : PLANTED_LANES;
}

static li_status queue_lane(void *self, const char *name, size_t len, uint32_t *lane, li_error *err)
{
    uint32_t i = 0;

    (void)self;
    (void)err;
    while (i < q.t.n_lanes && !is_lane_named(q.t.lanes[i], name, len))
        i++;
    if (i == max_lanes())
        return LI_E_FULL;
    if (i == q.t.n_lanes) {
        i = q.next_lane++;
        free(q.t.lanes[i]);
        q.t.lanes[i] = planted_copy(name, len);
        planted_disk_add_lane(i, q.t.lanes[i]);
        if (q.next_lane > q.t.n_lanes)
            q.t.n_lanes = q.next_lane;
    }
    q.is_lane_used[i] = 1;
    *lane = is_planted("lane-number-is-a-hash") ? (i + 1) * 2654435761u : i;
    return LI_OK;
}

static void queue_lanes(void *self, void (*each)(void *, uint32_t, const char *, size_t), void *user)
{
    for (uint32_t lane = 0; lane < q.t.n_lanes; lane++) {
        li_queue_stats stats;

        queue_stats(self, lane, &stats);
        if (stats.pending + stats.leased == 0 && is_planted("lanes-stop-at-empty-one"))
            return;
        if (stats.pending + stats.leased == 0)
            continue;
        if (q.is_lane_used[lane] || !is_planted("lanes-not-listed-after-open"))
            each(user, lane, q.t.lanes[lane], strlen(q.t.lanes[lane]));
    }
}

/* ---- put */

static planted_row *add_row(const li_queue_event *event)
{
    planted_row *row = &q.t.rows[q.next_row++];

    free(row->bytes);
    free(row->record);
    *row = (planted_row){ .header = event->header, .is_new = 1, .is_changed = 1 };
    row->bytes = calloc(1, size_of(&event->header) + 1);
    if (!row->bytes)
        abort();
    memcpy(row->bytes, event->payload, event->header.payload_len);
    if (event->header.tail_len > 0)
        memcpy(row->bytes + event->header.payload_len, event->tail, event->header.tail_len);
    if (q.next_row > q.t.n_rows)
        q.t.n_rows = q.next_row;
    return row;
}

static int is_full(const li_queue_event *events, size_t n)
{
    li_queue_stats stats;

    queue_stats(NULL, is_planted("limits-for-each-lane") ? events[0].header.lane : UINT32_MAX, &stats);
    if (is_planted("limits-ignore-leased"))
        stats.leased = 0;
    for (size_t i = 0; i < n; i++)
        stats.bytes += size_of(&events[i].header);
    if (is_planted("byte-limit-off-by-one"))
        stats.bytes++;
    return stats.pending + stats.leased + n > q.host->max_events || stats.bytes > q.host->max_bytes;
}

static li_status queue_put(void *self, const li_queue_event *events, size_t n, li_queue_done done, void *user,
                           li_error *err)
{
    (void)self;
    (void)err;
    if (is_full(events, n)) {
        if (is_planted("batch-in-part") && n > 1)
            add_row(&events[0]);
        if (is_planted("refused-put-keeps-key"))
            planted_disk_add_key(&events[0].header, events[0].tail);
        return LI_E_FULL;
    }
    if (is_planted("batch-stores-first-key"))
        planted_disk_add_key(&events[0].header, events[0].tail);
    for (size_t i = 0; i < (is_planted("8-bit-batch-size") ? n & 0xff : n); i++) {
        planted_row *row = add_row(&events[i]);

        if (is_planted("batch-in-first-lane"))
            row->header.lane = events[0].header.lane;
        if (is_planted("batch-stores-first") && i > 0)
            row->is_changed = 0;
        if (is_planted("batch-not-atomic") && i == 0)
            write_changes();
    }
    commit(done, user);
    return LI_OK;
}

/* ---- take */

static int precedes(const planted_row *a, const planted_row *b)
{
    if (a->header.due_ms != b->header.due_ms)
        return a->header.due_ms < b->header.due_ms;
    return is_planted("newest-first") || is_planted("unordered") ? a > b : a < b;
}

static planted_row *earliest(uint32_t lane)
{
    planted_row *best = NULL;

    for (size_t i = 0; i < q.t.n_rows; i++) {
        planted_row *row = &q.t.rows[i];

        if (!is_in_lane(row, lane) || row->token)
            continue;
        if (is_planted("delayed-event-blocks-lane"))
            return row;
        if (!best || precedes(row, best))
            best = row;
    }
    return best;
}

static void begin_lease(planted_row *row, uint64_t until_ms, li_lease *lease)
{
    int is_row_token = is_planted("token-is-row") || is_planted("token-is-row-with-expiry");
    li_lease unset = *lease;

    q.last_token++;
    row->token = is_row_token ? (uint64_t)(row - q.t.rows) + 1 : q.last_token;
    if (is_planted("8-bit-token"))
        row->token = row->token % 255 + 1;
    row->until_ms = until_ms;
    *lease = (li_lease){ &row->header, row->bytes,      row->bytes + row->header.payload_len,
                         row->token,   row->record,     row->record_len,
                         row->outcome, row->lost_starts };
    if (is_planted("lease-not-cleared"))
        lease->lost_starts = unset.lost_starts;
    if (is_planted("leases-share-a-buffer") && row->header.payload_len <= sizeof q.shared_buffer)
        lease->payload = memcpy(q.shared_buffer, row->bytes, row->header.payload_len);
    if (is_planted("take-removes-from-disk"))
        planted_disk_write((size_t)(row - q.t.rows), &(planted_row){ .is_removed = 1 });
    if (is_planted("take-counts-as-start"))
        planted_disk_start((size_t)(row - q.t.rows), row->header.starts + 1u);
}

static void expire(uint32_t lane, uint64_t now_ms)
{
    if (is_planted("leases-never-expire") || (now_ms == UINT64_MAX && !is_planted("take-all-ends-leases")))
        return;
    if (is_planted("lease-ends-early"))
        now_ms++;
    for (size_t i = 0; i < q.t.n_rows && q.ops.extend; i++)
        if (is_in_lane(&q.t.rows[i], lane) && q.t.rows[i].until_ms <= now_ms)
            q.t.rows[i].token = 0;
}

static int is_due(const planted_row *row, uint64_t now_ms)
{
    if (is_planted("due-off-by-one"))
        return row->header.due_ms < now_ms;
    if (is_planted("due-1-ms-early"))
        return row->header.due_ms - 1 <= now_ms;
    if (is_planted("signed-now"))
        return (int64_t)row->header.due_ms <= (int64_t)now_ms;
    return row->header.due_ms <= now_ms;
}

static li_status queue_take(void *self, uint32_t lane, uint64_t now_ms, uint64_t until_ms, size_t max, li_lease *leases,
                            size_t *n)
{
    (void)self;
    expire(lane, now_ms);
    if (is_planted("short-takes") && max > 2)
        max = 2;
    for (*n = 0; *n < max; ++*n) {
        planted_row *row = earliest(is_planted("take-ignores-lane") ? UINT32_MAX : lane);

        if (!row || !is_due(row, now_ms))
            break;
        begin_lease(row, until_ms, &leases[*n]);
    }
    return LI_OK;
}

static li_status queue_take_id(void *self, uint32_t lane, const li_id *id, uint64_t until_ms, li_lease *lease)
{
    (void)self;
    for (size_t i = 0; i < q.t.n_rows; i++) {
        planted_row *row = &q.t.rows[i];

        if (!is_in_lane(row, is_planted("take-id-ignores-lane") ? UINT32_MAX : lane))
            continue;
        if (memcmp(row->header.id.bytes, id->bytes, is_planted("take-id-compares-half") ? 8 : sizeof id->bytes) != 0)
            continue;
        if (row->token && !is_planted("take-id-takes-leased"))
            return LI_E_STATE;
        begin_lease(row, until_ms, lease);
        return LI_OK;
    }
    return LI_E_NOT_FOUND;
}

static uint64_t queue_next_due(void *self, uint32_t lane)
{
    const planted_row *row = earliest(is_planted("next-due-ignores-lane") ? UINT32_MAX : lane);

    (void)self;
    for (size_t i = 0; i < q.t.n_rows && is_planted("next-due-of-oldest"); i++)
        if (is_in_lane(&q.t.rows[i], lane) && !q.t.rows[i].token)
            return q.t.rows[i].header.due_ms;
    if (is_planted("next-due-not-restored") && q.last_token == 0 && q.loaded_bytes > 0)
        return UINT64_MAX;
    return row ? row->header.due_ms : UINT64_MAX;
}

static int compare_rows(const void *a, const void *b)
{
    return precedes(*(const planted_row *const *)a, *(const planted_row *const *)b) ? -1 : 1;
}

static void queue_each(void *self, uint32_t lane, int32_t (*each)(void *, const li_event_header *, int32_t), void *user)
{
    const planted_row *sorted[PLANTED_ROWS];
    size_t n = 0;

    (void)self;
    for (size_t i = 0; i < q.t.n_rows; i++)
        if (is_in_lane(&q.t.rows[i], lane) && !(is_planted("each-skips-leased") && q.t.rows[i].token))
            sorted[n++] = &q.t.rows[i];
    if (!is_planted("each-in-row-order"))
        qsort((void *)sorted, n, sizeof(const planted_row *), compare_rows);
    if (is_planted("each-has-one-page") && n > 1000)
        n = 1000;
    for (size_t i = 0; i < n; i++)
        if (each(user, &sorted[i]->header, sorted[i]->token != 0))
            return;
}

/* ---- leases */

static planted_row *find_lease(uint64_t token)
{
    for (size_t i = 0; i < q.t.n_rows; i++)
        if (is_in_lane(&q.t.rows[i], UINT32_MAX) && q.t.rows[i].token == token)
            return &q.t.rows[i];
    return NULL;
}

static li_status queue_ack(void *self, const uint64_t *tokens, size_t n)
{
    li_status status = LI_OK;

    (void)self;
    for (size_t i = 0; i < n; i++) {
        planted_row *row = find_lease(tokens[i]);

        if (!row)
            status = LI_E_NOT_FOUND;
        if (!row && is_planted("ack-stops-at-lost-lease"))
            break;
        if (!row)
            continue;
        row->is_removed = 1;
        row->is_changed = i == 0 || !is_planted("ack-stores-first");
        if (is_planted("pin-does-nothing"))
            memset(row->bytes, 0, size_of(&row->header));
    }
    commit(NULL, NULL);
    return status;
}

static li_status queue_delay(void *self, uint64_t token, const li_event_header *header)
{
    planted_row *row = find_lease(token);
    li_event_header before;

    (void)self;
    if (!row)
        return is_planted("delay-accepts-lost-lease") ? LI_OK : LI_E_NOT_FOUND;
    before = row->header;
    row->header = *header;
    if (header->starts != before.starts)
        row->lost_starts = 0;
    if (is_planted("delay-drops-function-failures"))
        row->header.function_failures = before.function_failures;
    if (is_planted("delay-only-postpones") && header->due_ms < before.due_ms)
        row->header.due_ms = before.due_ms;
    if (is_planted("delay-resets-accepted"))
        row->header.accepted_ms = q.host->now_ms(q.host->engine);
    if (is_planted("delay-moves-to-lane-0"))
        row->header.lane = 0;
    row->token = 0;
    row->is_changed = 1;
    commit(NULL, NULL);
    return LI_OK;
}

static li_status queue_resolve(void *self, uint64_t token, int32_t outcome, const char *record, size_t len,
                               li_queue_done done, void *user)
{
    planted_row *row = find_lease(token);

    (void)self;
    if (!row)
        return LI_E_NOT_FOUND;
    free(row->record);
    row->record = planted_copy(record, len);
    row->record_len = len;
    row->outcome = outcome;
    planted_disk_resolve((size_t)(row - q.t.rows), row);
    if (is_planted("resolve-clears-start"))
        planted_disk_start((size_t)(row - q.t.rows), 0);
    if (is_planted("resolve-ends-lease"))
        row->token = 0;
    commit(done, user);
    return LI_OK;
}

static li_status queue_extend(void *self, uint64_t token, uint64_t until_ms)
{
    planted_row *row = find_lease(token);

    (void)self;
    if (!row)
        return LI_E_NOT_FOUND;
    if (is_planted("extend-overflows"))
        until_ms = (int64_t)until_ms < 0 ? 0 : until_ms;
    if (!is_planted("extend-does-nothing"))
        row->until_ms = until_ms;
    return LI_OK;
}

static void queue_start(void *self, uint64_t token, uint32_t starts)
{
    const planted_row *row = find_lease(token);

    (void)self;
    if (row && !is_planted("start-not-stored"))
        planted_disk_start((size_t)(row - q.t.rows), starts);
}

static void queue_interrupt(void *self)
{
    (void)self;
    for (size_t i = 0; i < q.t.n_rows && !is_planted("interrupt-does-nothing"); i++)
        if (q.t.rows[i].token)
            planted_disk_start(i, 0);
}

static li_status queue_pin(void *self, uint64_t token, li_queue_pin *pin)
{
    (void)self;
    (void)pin;
    return find_lease(token) ? LI_OK : LI_E_NOT_FOUND;
}

static void queue_unpin(void *self, li_queue_pin *pin)
{
    (void)self;
    (void)pin;
}

static void queue_close(void *self)
{
    (void)self;
    q.host = NULL;
}

/* ---- the environment */

static void forget(void)
{
    for (size_t i = 0; i < q.t.n_rows; i++) {
        free(q.t.rows[i].bytes);
        free(q.t.rows[i].record);
    }
    for (size_t i = 0; i < q.t.n_lanes; i++)
        free(q.t.lanes[i]);
    memset(&q, 0, sizeof q);
}

static li_status env_open(void *user, li_queue *queue)
{
    (void)user;
    forget();
    q.ops = (li_queue_ops){ sizeof q.ops,
                            1,
                            LI_QUEUE_DURABLE | LI_QUEUE_ORDERED | LI_QUEUE_UNIQUE_KEYS,
                            "planted",
                            queue_open,
                            queue_lane,
                            queue_lanes,
                            queue_put,
                            queue_take,
                            queue_next_due,
                            queue_ack,
                            queue_delay,
                            queue_resolve,
                            queue_extend,
                            queue_stats,
                            queue_close,
                            NULL,
                            queue_take_id,
                            queue_each,
                            NULL,
                            NULL,
                            queue_start,
                            queue_pin,
                            queue_unpin,
                            NULL,
                            NULL,
                            queue_interrupt,
                            NULL };
    if (planted.kind == PLANTED_DEFERRED)
        q.ops.flush = queue_flush;
    if (planted.kind == PLANTED_AT_ONCE || is_planted("claims-at-once"))
        q.ops.caps |= LI_QUEUE_AT_ONCE;
    if (is_planted("unordered"))
        q.ops.caps &= ~(uint32_t)LI_QUEUE_ORDERED;
    if (is_planted("token-is-row"))
        q.ops.extend = NULL;
    *queue = (li_queue){ &q.ops, NULL };
    return LI_OK;
}

static void env_close(void *user, li_queue *queue)
{
    (void)user;
    (void)queue;
    forget();
    planted_disk_erase();
}

const li_contract_queue_env planted_queue_env = { env_open, env_open, env_close, NULL, 0, 0 };

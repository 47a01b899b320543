/* A queue in memory, with only the required methods. man/guide/custom-backends.md explains and tests it. */
#include <lambdainvoke/lambdainvoke.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define ALL_LANES UINT32_MAX
enum { MAX_LANES = 64, NOT_LEASED = 0 };

typedef struct item {
    struct item *next;
    uint64_t token; /* of its lease, or NOT_LEASED */
    li_event_header header;
    char bytes[]; /* the payload, and then the tail */
} item;

typedef struct {
    const li_queue_host *host;
    pthread_mutex_t lock;
    item *items; /* newest first */
    uint64_t last_token;
    char *names[MAX_LANES];
} list;

static void count_locked(list *q, uint32_t lane, li_queue_stats *stats)
{
    stats->pending = 0;
    stats->leased = 0;
    stats->bytes = 0;
    stats->oldest_accepted_ms = 0;
    for (item *e = q->items; e; e = e->next) {
        int is_oldest = stats->oldest_accepted_ms == 0 || e->header.accepted_ms < stats->oldest_accepted_ms;

        if (lane != ALL_LANES && lane != e->header.lane)
            continue;
        if (e->token == NOT_LEASED)
            stats->pending++;
        else
            stats->leased++;
        stats->bytes += e->header.payload_len + e->header.tail_len;
        if (lane != ALL_LANES && is_oldest)
            stats->oldest_accepted_ms = e->header.accepted_ms;
    }
}

/* Of the events that are due at the same time, the oldest comes first. */
static item *earliest_locked(list *q, uint32_t lane)
{
    item *best = NULL;

    for (item *e = q->items; e; e = e->next) {
        if (e->header.lane != lane || e->token != NOT_LEASED)
            continue;
        if (!best || e->header.due_ms <= best->header.due_ms)
            best = e;
    }
    return best;
}

/* Returns the link that points to a leased event, or NULL. */
static item **find_lease_locked(list *q, uint64_t token)
{
    if (token == NOT_LEASED)
        return NULL;
    for (item **link = &q->items; *link; link = &(*link)->next)
        if ((*link)->token == token)
            return link;
    return NULL;
}

static void remove_locked(item **link)
{
    item *e = *link;

    *link = e->next;
    free(e);
}

static li_status add_locked(list *q, const li_queue_event *event)
{
    const li_event_header *header = &event->header;
    item *e = calloc(1, sizeof *e + header->payload_len + header->tail_len);

    if (!e)
        return LI_E_NOMEM;
    e->header = *header;
    if (header->payload_len > 0)
        memcpy(e->bytes, event->payload, header->payload_len);
    if (header->tail_len > 0)
        memcpy(e->bytes + header->payload_len, event->tail, header->tail_len);
    e->next = q->items;
    q->items = e;
    return LI_OK;
}

static li_status find_or_add_lane_locked(list *q, const char *name, size_t len, uint32_t *lane)
{
    for (uint32_t i = 0; i < MAX_LANES; i++) {
        if (!q->names[i])
            q->names[i] = strndup(name, len);
        if (!q->names[i])
            return LI_E_NOMEM;
        if (strlen(q->names[i]) == len && memcmp(q->names[i], name, len) == 0) {
            *lane = i;
            return LI_OK;
        }
    }
    return LI_E_FULL;
}

static li_status list_open(void *self, const li_queue_host *host, li_error *err)
{
    list *q = self;

    (void)err;
    q->host = host;
    return LI_OK;
}

static void list_close(void *self)
{
    list *q = self;

    q->host = NULL;
}

static void list_stats(void *self, uint32_t lane, li_queue_stats *stats)
{
    list *q = self;

    pthread_mutex_lock(&q->lock);
    count_locked(q, lane, stats);
    pthread_mutex_unlock(&q->lock);
}

static li_status list_lane(void *self, const char *name, size_t len, uint32_t *lane, li_error *err)
{
    list *q = self;
    li_status status;

    (void)err;
    pthread_mutex_lock(&q->lock);
    status = find_or_add_lane_locked(q, name, len, lane);
    pthread_mutex_unlock(&q->lock);
    return status;
}

/* Reports the lanes that have events. */
static void list_lanes(void *self, void (*each)(void *, uint32_t, const char *, size_t), void *user)
{
    list *q = self;
    li_queue_stats stats;

    for (uint32_t lane = 0; lane < MAX_LANES; lane++) {
        list_stats(q, lane, &stats);
        if (stats.pending + stats.leased > 0)
            each(user, lane, q->names[lane], strlen(q->names[lane]));
    }
}

/* Stores all events or none. */
static li_status list_put(void *self, const li_queue_event *events, size_t n, li_queue_done done, void *user,
                          li_error *err)
{
    list *q = self;
    li_status status = LI_OK;
    li_queue_stats stats;
    item *before;

    (void)err;
    pthread_mutex_lock(&q->lock);
    before = q->items;
    for (size_t i = 0; i < n && status == LI_OK; i++)
        status = add_locked(q, &events[i]);
    count_locked(q, ALL_LANES, &stats);
    if (stats.pending + stats.leased > q->host->max_events || stats.bytes > q->host->max_bytes)
        status = LI_E_FULL;
    while (status != LI_OK && q->items != before)
        remove_locked(&q->items);
    pthread_mutex_unlock(&q->lock);
    if (status == LI_OK)
        done(user, LI_OK); /* a persistent queue calls this after its commit */
    return status;
}

static li_status list_take(void *self, uint32_t lane, uint64_t now_ms, uint64_t until_ms, size_t max, li_lease *leases,
                           size_t *n)
{
    list *q = self;
    size_t i;

    (void)until_ms;
    pthread_mutex_lock(&q->lock);
    for (i = 0; i < max; i++) {
        item *e = earliest_locked(q, lane);

        if (!e || e->header.due_ms > now_ms)
            break;
        e->token = ++q->last_token;
        leases[i] = (li_lease){
            .header = &e->header, .payload = e->bytes, .tail = e->bytes + e->header.payload_len, .token = e->token
        };
    }
    pthread_mutex_unlock(&q->lock);
    *n = i;
    return LI_OK;
}

static uint64_t list_next_due(void *self, uint32_t lane)
{
    list *q = self;
    uint64_t due_ms = UINT64_MAX;
    item *e;

    pthread_mutex_lock(&q->lock);
    e = earliest_locked(q, lane);
    if (e)
        due_ms = e->header.due_ms;
    pthread_mutex_unlock(&q->lock);
    return due_ms;
}

static li_status list_ack(void *self, const uint64_t *tokens, size_t n)
{
    list *q = self;
    li_status status = LI_OK;

    pthread_mutex_lock(&q->lock);
    for (size_t i = 0; i < n; i++) {
        item **link = find_lease_locked(q, tokens[i]);

        if (link)
            remove_locked(link);
        else
            status = LI_E_NOT_FOUND;
    }
    pthread_mutex_unlock(&q->lock);
    return status;
}

static li_status list_delay(void *self, uint64_t token, const li_event_header *header)
{
    list *q = self;
    item **link;

    pthread_mutex_lock(&q->lock);
    link = find_lease_locked(q, token);
    if (link) {
        (*link)->header = *header;
        (*link)->token = NOT_LEASED;
    }
    pthread_mutex_unlock(&q->lock);
    return link ? LI_OK : LI_E_NOT_FOUND;
}

static void list_free(void *self)
{
    list *q = self;

    while (q->items)
        remove_locked(&q->items);
    for (int i = 0; i < MAX_LANES; i++)
        free(q->names[i]);
    pthread_mutex_destroy(&q->lock);
    free(q);
}

static const li_queue_ops list_ops = {
    .size = sizeof list_ops,
    .version = 1,
    .name = "list",
    .caps = LI_QUEUE_ORDERED | LI_QUEUE_AT_ONCE,
    .open = list_open,
    .lane = list_lane,
    .lanes = list_lanes,
    .put = list_put,
    .take = list_take,
    .next_due = list_next_due,
    .ack = list_ack,
    .delay = list_delay,
    .stats = list_stats,
    .close = list_close,
    .free = list_free,
};

static li_status list_new(void *user, li_queue *queue)
{
    list *q = calloc(1, sizeof *q);

    (void)user;
    if (!q)
        return LI_E_NOMEM;
    pthread_mutex_init(&q->lock, NULL);
    *queue = (li_queue){ &list_ops, q };
    return LI_OK;
}

/* memory_manage.c - finds, lists and counts the events of the queue in memory, and keeps their last errors.
 *
 * The list and the heap of a lane have no index. A page therefore moves the events that it passes into the lane's set,
 * where the next page finds its cursor and take_id their IDs. Leased events are in the set only while a method here
 * looks at them. */
#include "backend/queue/memory_inline.h"

/* ---- last errors */

typedef struct lii_memory_error {
    size_t len;
    char text[];
} lii_memory_error;

void lii_memory_note_error(void *self, uint64_t token, const char *text, size_t len)
{
    lii_memory_queue *q = self;
    lii_memory_error *error = lii_alloc(&q->allocator, sizeof *error + len);
    lii_memory_error *unused = error;
    uint32_t number;

    if (error) {
        error->len = len;
        memcpy(error->text, text, len);
    }
    pthread_mutex_lock(&q->lock);
    number = lii_memory_lease_find(q, token);
    if (number != 0) {
        unused = q->locked.slots[number].event->error;
        q->locked.slots[number].event->error = error;
    }
    pthread_mutex_unlock(&q->lock);
    lii_free(&q->allocator, unused);
}

/* ---- one event */

/* Takes the lock, and returns the lane or NULL. */
static lii_memory_lane *lock_lane(lii_memory_queue *q, uint32_t number)
{
    pthread_mutex_lock(&q->lock);
    lii_memory_gather(q);
    return number < q->locked.n_lanes ? &q->locked.lanes[number] : NULL;
}

static int has_id(const lii_memory_event *e, const li_id *id)
{
    return memcmp(&e->header.id, id, sizeof *id) == 0;
}

static lii_memory_event *find_leased(const lii_memory_queue *q, const lii_memory_lane *l, const li_id *id)
{
    for (uint32_t number = l->first_lease; number != 0; number = q->locked.slots[number].next)
        if (has_id(q->locked.slots[number].event, id))
            return q->locked.slots[number].event;
    return NULL;
}

/* Moves the event after `before`, or the first one, from the list to the set. */
static lii_memory_event *move_to_set(lii_memory_lane *l, lii_memory_event *before)
{
    lii_memory_event *e = before ? before->next : l->first;

    if (before)
        before->next = e->next;
    else
        l->first = e->next;
    if (l->last == e)
        l->last = before;
    lii_memory_wait_later(l, e);
    return e;
}

/* Moves the heap's first event to the set. */
static lii_memory_event *move_retry_to_set(lii_memory_lane *l)
{
    lii_memory_event *e = lii_memory_retry_of(lii_heap_pop(&l->retries));

    lii_set_add(&l->later, &e->node, 0);
    return e;
}

/* Returns an event that is leased or in the set, or NULL. A search passes each retry at most once, because it moves
 * them to the set. The list comes last, because it must be searched each time. */
static lii_memory_event *find(const lii_memory_queue *q, lii_memory_lane *l, const li_id *id, int *is_leased)
{
    lii_set_node *node = lii_set_find(&l->later, id);
    lii_memory_event *leased = node ? NULL : find_leased(q, l, id);
    lii_memory_event *before = NULL;

    *is_leased = leased != NULL;
    if (node || leased)
        return node ? lii_memory_event_of(node) : leased;
    while (l->retries.count > 0) {
        lii_memory_event *retry = move_retry_to_set(l);

        if (has_id(retry, id))
            return retry;
    }
    for (lii_memory_event *e = l->first; e != NULL; before = e, e = e->next)
        if (has_id(e, id))
            return move_to_set(l, before);
    return NULL;
}

static li_status take_id_locked(lii_memory_queue *q, lii_memory_lane *l, const li_id *id, uint64_t until_ms, li_lease *lease)
{
    lii_memory_event *e;
    int is_leased;

    lii_memory_expire(q, l, q->host->now_ms(q->host->engine));
    if (lii_memory_lease_reserve(q) != LI_OK)
        return LI_E_NOMEM;
    e = find(q, l, id, &is_leased);
    if (e == NULL || is_leased)
        return is_leased ? LI_E_STATE : LI_E_NOT_FOUND;
    lii_memory_leave_later(l, e);
    l->pending--;
    lii_memory_lease_begin(q, l, e, until_ms, lease);
    return LI_OK;
}

li_status lii_memory_take_id(void *self, uint32_t number, const li_id *id, uint64_t lease_until_ms, li_lease *lease)
{
    lii_memory_queue *q = self;
    lii_memory_lane *l = lock_lane(q, number);
    li_status status = l ? take_id_locked(q, l, id, lease_until_ms, lease) : LI_E_NOT_FOUND;

    pthread_mutex_unlock(&q->lock);
    return status;
}

static void visit(lii_memory_event *e, int is_leased, li_queue_visitor each, void *user)
{
    const lii_memory_error *error = e->error;
    const li_queue_entry entry = { .size = sizeof entry,
                                   .header = e->header,
                                   .payload = lii_piece(lii_memory_payload(e), e->header.payload_len),
                                   .tail = lii_memory_tail(e),
                                   .error = error ? lii_piece(error->text, error->len) : lii_piece(NULL, 0),
                                   .is_leased = is_leased };

    each(user, &entry);
}

li_status lii_memory_get(void *self, uint32_t number, const li_id *id, li_queue_visitor each, void *user)
{
    lii_memory_queue *q = self;
    lii_memory_lane *l = lock_lane(q, number);
    int is_leased = 0;
    lii_memory_event *e = l ? find(q, l, id, &is_leased) : NULL;

    if (e)
        visit(e, is_leased, each, user);
    pthread_mutex_unlock(&q->lock);
    return e ? LI_OK : LI_E_NOT_FOUND;
}

/* ---- many events */

static void add_leased(const lii_memory_queue *q, lii_memory_lane *l)
{
    for (uint32_t number = l->first_lease; number != 0; number = q->locked.slots[number].next)
        lii_set_add(&l->later, &q->locked.slots[number].event->node, 1);
}

static void remove_leased(const lii_memory_queue *q, lii_memory_lane *l)
{
    for (uint32_t number = l->first_lease; number != 0; number = q->locked.slots[number].next)
        lii_set_remove(&l->later, &q->locked.slots[number].event->node);
}

static void each_locked(const lii_memory_lane *l,
                        int32_t (*each)(void *user, const li_event_header *header, int32_t is_leased), void *user)
{
    lii_set_node *node = lii_set_after(&l->later, (li_queue_cursor){ 0, 0 });
    lii_memory_event *listed = l->first;
    lii_memory_event *e;

    while ((e = lii_memory_earlier(listed, node)) != NULL) {
        if (each(user, &e->header, e != listed && node->kind == LII_SET_LEASED) != 0)
            return;
        if (e == listed)
            listed = listed->next;
        else
            node = lii_set_after(&l->later, lii_set_position(node));
    }
}

void lii_memory_each(void *self, uint32_t number, int32_t (*each)(void *user, const li_event_header *header, int32_t is_leased),
                     void *user)
{
    lii_memory_queue *q = self;
    lii_memory_lane *l = lock_lane(q, number);

    if (l) {
        while (l->retries.count > 0)
            move_retry_to_set(l);
        add_leased(q, l);
        each_locked(l, each, user);
        remove_leased(q, l);
    }
    pthread_mutex_unlock(&q->lock);
}

li_status lii_memory_count(void *self, uint32_t number, uint64_t now_ms, li_queue_counts *counts)
{
    lii_memory_queue *q = self;
    const lii_memory_lane *l = lock_lane(q, number);

    if (l) {
        lii_set_count(&l->later, now_ms, counts);
        counts->due += l->pending - lii_memory_n_later(l);
        counts->retrying += l->retries.count;
        counts->running = l->leased;
        counts->first_due_ms = lii_memory_first_due(l);
    }
    pthread_mutex_unlock(&q->lock);
    return LI_OK;
}

/* Makes sure that the set has the list's first event after the cursor. */
static void move_past(lii_memory_lane *l, li_queue_cursor cursor)
{
    while (l->first && !lii_cursor_is_before(cursor, lii_memory_position(move_to_set(l, NULL))))
        continue;
}

/* The same for the heap. */
static void move_retries_past(lii_memory_lane *l, li_queue_cursor cursor)
{
    while (l->retries.count > 0 && !lii_cursor_is_before(cursor, lii_memory_position(move_retry_to_set(l))))
        continue;
}

li_status lii_memory_list(void *self, uint32_t number, int32_t state, uint64_t now_ms, li_queue_cursor *cursor, size_t max,
                          li_queue_visitor each, void *user)
{
    lii_memory_queue *q = self;
    lii_memory_lane *l = lock_lane(q, number);

    if (l && state == LI_JOB_RUNNING)
        add_leased(q, l);
    for (size_t n = 0; l && n < max; n++) {
        lii_set_node *node;

        if (state == LI_JOB_DUE)
            move_past(l, *cursor);
        if (state == LI_JOB_RETRYING)
            move_retries_past(l, *cursor);
        node = lii_set_after_in(&l->later, state, now_ms, *cursor);
        if (!node)
            break;
        *cursor = lii_set_position(node);
        visit(lii_memory_event_of(node), state == LI_JOB_RUNNING, each, user);
    }
    if (l && state == LI_JOB_RUNNING)
        remove_leased(q, l);
    pthread_mutex_unlock(&q->lock);
    return LI_OK;
}

/* ---- steps of the clock */

/* Events with a date are never in the list, because they were not due when they were accepted. One that moves ahead of
 * the cursor is met again, and then stays. */
static void follow_dates_locked(lii_memory_lane *l, int64_t offset_ms)
{
    li_queue_cursor cursor = { 0, 0 };
    lii_set_node *node;

    while ((node = lii_set_after_in(&l->later, LI_JOB_DUE, UINT64_MAX, cursor)) != NULL) {
        lii_memory_event *e = lii_memory_event_of(node);
        uint64_t due_ms = lii_due_by_date(&e->header, lii_tail_date(lii_memory_tail(e), e->header.tail_len), offset_ms);

        if (e->header.due_ms >= LI_QUEUE_PARKED_MS && due_ms < LI_QUEUE_PARKED_MS)
            due_ms += LI_QUEUE_PARKED_MS;
        cursor = lii_set_position(node);
        if (due_ms == e->header.due_ms)
            continue;
        lii_set_remove(&l->later, node);
        e->header.due_ms = due_ms;
        lii_set_add(&l->later, node, 0);
    }
}

li_status lii_memory_follow_dates(void *self, int64_t offset_ms)
{
    lii_memory_queue *q = self;

    pthread_mutex_lock(&q->lock);
    lii_memory_gather(q);
    for (size_t i = 0; i < q->locked.n_lanes; i++)
        follow_dates_locked(&q->locked.lanes[i], offset_ms);
    pthread_mutex_unlock(&q->lock);
    return LI_OK;
}

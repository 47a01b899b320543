/* memory_manage.c - single events of the queue in memory: leased by their id, listed in their order. */
#include <stdlib.h>

#include "backend/queue/memory_inline.h"

enum { FRONT = 1000 };           /* events that a walk visits before it sorts the whole lane: a page of li_event_each */

static int is_leased(const lii_memory_queue *q, const lii_memory_lane *l, const li_id *id)
{
    uint32_t number;

    for (number = l->first_lease; number != 0; number = q->locked.slots[number].next)
        if (lii_memory_has_id(q->locked.slots[number].event, id))
            return 1;
    return 0;
}

static li_status take_id_locked(lii_memory_queue *q, lii_memory_lane *l, const li_id *id, uint64_t until_ms, li_lease *lease)
{
    lii_memory_event *e;

    lii_memory_expire(q, l, q->host->now_ms(q->host->engine));
    if (lii_memory_lease_reserve(q) != LI_OK || lii_heap_reserve(&l->later, l->promised + 1) != LI_OK)
        return LI_E_NOMEM;
    e = lii_memory_remove(l, id);
    if (e == NULL)
        return is_leased(q, l, id) ? LI_E_STATE : LI_E_NOT_FOUND;
    l->pending--;
    lii_memory_lease_begin(q, l, e, until_ms, lease);
    return LI_OK;
}

li_status lii_memory_take_id(void *self, uint32_t number, const li_id *id, uint64_t lease_until_ms, li_lease *lease)
{
    lii_memory_queue *q = self;
    li_status status = LI_E_NOT_FOUND;

    pthread_mutex_lock(&q->lock);
    lii_memory_gather(q);
    if (number < q->locked.n_lanes)
        status = take_id_locked(q, &q->locked.lanes[number], id, lease_until_ms, lease);
    pthread_mutex_unlock(&q->lock);
    return status;
}

/* An event on a walk. */
typedef struct place {
    const lii_memory_event *event;
    int32_t is_leased;
    int32_t reserved;
} place;

static int compare_places(const void *a, const void *b)
{
    const lii_memory_event *x = ((const place *)a)->event, *y = ((const place *)b)->event;

    if (x->header.due_ms != y->header.due_ms)
        return x->header.due_ms < y->header.due_ms ? -1 : 1;
    return x->sequence < y->sequence ? -1 : x->sequence > y->sequence;
}

/* Up to max events that come after `after` (NULL: from the first): all of them, in any order, or with max 1 the next. */
static size_t gather(const lii_memory_queue *q, const lii_memory_lane *l, const place *after, place *out, size_t max)
{
    const lii_memory_event *list = l->first;
    uint32_t number = l->first_lease;
    lii_heap_cursor at = { 0, NULL };
    lii_heap_node *node = lii_heap_next(&l->later, &at);
    size_t n = 0;

    while (list != NULL || node != NULL || number != 0) {
        place p = { list, 0, 0 };

        if (list != NULL) {
            list = list->next;
        } else if (node != NULL) {
            p.event = lii_memory_event_of(node);
            node = lii_heap_next(&l->later, &at);
        } else {
            p.event = q->locked.slots[number].event;
            p.is_leased = 1;
            number = q->locked.slots[number].next;
        }
        if (after != NULL && compare_places(&p, after) <= 0)
            continue;
        if (n < max)
            out[n++] = p;
        else if (max == 1 && compare_places(&p, &out[0]) < 0)
            out[0] = p;
    }
    return n;
}

static void add_place(place **end, const lii_memory_event *e, int32_t is_leased)
{
    place p = { e, is_leased, 0 };

    *(*end)++ = p;
}

static void add_node(void *end, lii_heap_node *node)
{
    add_place(end, lii_memory_event_of(node), 0);
}

/* The leased events, and the first FRONT of the list and of the heap. The lane's first FRONT events are among them. */
static size_t gather_front(const lii_memory_queue *q, lii_memory_lane *l, place *out)
{
    const lii_memory_event *e;
    place *end = out;
    uint32_t number;

    for (e = l->first; e != NULL && end - out < FRONT; e = e->next)
        add_place(&end, e, 0);
    lii_heap_each_first(&l->later, FRONT, add_node, &end);
    for (number = l->first_lease; number != 0; number = q->locked.slots[number].next)
        add_place(&end, q->locked.slots[number].event, 1);
    return (size_t)(end - out);
}

typedef struct walk {
    int32_t (*each)(void *user, const li_event_header *header, int32_t is_leased);
    void *user;
    place last;                  /* the event that each() got last; NULL: none yet */
} walk;

/* Returns 1 if each() has ended the walk. */
static int visit(walk *w, const place *places, size_t n)
{
    size_t i;

    for (i = 0; i < n; i++) {
        w->last = places[i];
        if (w->each(w->user, &places[i].event->header, places[i].is_leased) != 0)
            return 1;
    }
    return 0;
}

/* Visits the first FRONT events of a long lane without a look at the others. Returns 1 if each() has ended the walk. */
static int visit_front(lii_memory_queue *q, lii_memory_lane *l, walk *w)
{
    place *front = lii_calloc(&q->allocator, 2 * FRONT + (size_t)l->leased, sizeof *front);
    int is_over;

    if (front == NULL)
        return 0;
    qsort(front, gather_front(q, l, front), sizeof *front, compare_places);
    is_over = visit(w, front, FRONT);
    lii_free(&q->allocator, front);
    return is_over;
}

/* Sorts the events that the walk has not seen yet. Without memory for that, it searches for each next one. */
static void visit_rest(lii_memory_queue *q, const lii_memory_lane *l, walk *w)
{
    size_t n = (size_t)(l->pending + l->leased);
    place one, *all = n > 0 ? lii_calloc(&q->allocator, n, sizeof *all) : NULL;

    if (all == NULL) {
        while (gather(q, l, w->last.event ? &w->last : NULL, &one, 1) == 1 && !visit(w, &one, 1))
            continue;
        return;
    }
    n = gather(q, l, w->last.event ? &w->last : NULL, all, n);
    qsort(all, n, sizeof *all, compare_places);
    visit(w, all, n);
    lii_free(&q->allocator, all);
}

void lii_memory_each(void *self, uint32_t number, int32_t (*each)(void *user, const li_event_header *header, int32_t is_leased),
                       void *user)
{
    lii_memory_queue *q = self;
    walk w = { each, user, { NULL, 0, 0 } };

    pthread_mutex_lock(&q->lock);
    lii_memory_gather(q);
    if (number < q->locked.n_lanes) {
        lii_memory_lane *l = &q->locked.lanes[number];

        if (l->pending <= FRONT || !visit_front(q, l, &w))
            visit_rest(q, l, &w);
    }
    pthread_mutex_unlock(&q->lock);
}

static uint64_t due_by_its_date(lii_memory_event *e, int64_t offset_ms)
{
    uint64_t date_ms = lii_tail_date(lii_memory_payload(e) + e->header.payload_len, e->header.tail_len);

    return lii_due_by_date(&e->header, date_ms, offset_ms);
}

/* Events with a date are never in the list, because they were not due when they were accepted. The heap must not change
 * during a walk, so they are collected first. */
static li_status follow_dates_locked(lii_memory_queue *q, lii_memory_lane *l, int64_t offset_ms)
{
    lii_memory_event **moved = lii_calloc(&q->allocator, l->later.count + 1, sizeof(lii_memory_event *));
    lii_heap_cursor at = { 0, NULL };
    lii_heap_node *node;
    size_t i, n = 0;

    if (moved == NULL)
        return LI_E_NOMEM;
    while ((node = lii_heap_next(&l->later, &at)) != NULL) {
        lii_memory_event *e = lii_memory_event_of(node);

        if (due_by_its_date(e, offset_ms) != e->header.due_ms)
            moved[n++] = e;
    }
    for (i = 0; i < n; i++) {
        lii_heap_remove(&l->later, &moved[i]->node);
        moved[i]->header.due_ms = due_by_its_date(moved[i], offset_ms);
        lii_memory_wait_later(l, moved[i]);
    }
    lii_free(&q->allocator, moved);
    return LI_OK;
}

li_status lii_memory_follow_dates(void *self, int64_t offset_ms)
{
    lii_memory_queue *q = self;
    li_status status = LI_OK;
    size_t i;

    pthread_mutex_lock(&q->lock);
    lii_memory_gather(q);
    for (i = 0; i < q->locked.n_lanes && status == LI_OK; i++)
        status = follow_dates_locked(q, &q->locked.lanes[i], offset_ms);
    pthread_mutex_unlock(&q->lock);
    return status;
}

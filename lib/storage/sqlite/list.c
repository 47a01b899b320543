/* list.c - what is in the queue, listed and counted. */
#include <stdlib.h>
#include <string.h>

#include "base/room.h"
#include "storage/sqlite/sqlite.h"

enum { FRONT = 1000 };           /* events that a walk visits before it sorts the whole lane: a page of li_event_each */

static int is_before(const lii_sq_event *a, const lii_sq_event *b)
{
    return a->header.due_ms != b->header.due_ms ? a->header.due_ms < b->header.due_ms : a->seq < b->seq;
}

static int compare(const void *a, const void *b)
{
    const lii_sq_event *x = *(const lii_sq_event *const *)a, *y = *(const lii_sq_event *const *)b;

    return is_before(x, y) ? -1 : is_before(y, x);
}

/* Collects the events of both heaps that come after `after` (NULL: all), or with max 1 only the first of them. */
static size_t gather(const lii_sq_lane *lane, const lii_sq_event *after, const lii_sq_event **out, size_t max)
{
    const lii_heap *heaps[2] = { &lane->waiting, &lane->leased };
    lii_heap_node *node;
    size_t n = 0, k;

    for (k = 0; k < 2; k++) {
        lii_heap_cursor at = { 0, NULL };

        while ((node = lii_heap_next(heaps[k], &at)) != NULL) {
            const lii_sq_event *e = lii_sq_event_at(node);

            if (after && !is_before(after, e))
                continue;
            if (n < max)
                out[n++] = e;
            else if (is_before(e, out[0]))
                out[0] = e;
        }
    }
    return n;
}

/* Events that came in order stand so in a heap, too. */
static void sort(const lii_sq_event **all, size_t n)
{
    size_t i;

    for (i = 1; i < n; i++)
        if (is_before(all[i], all[i - 1])) {
            qsort(all, n, sizeof all[0], compare);
            return;
        }
}

typedef struct walk {
    int32_t (*each)(void *user, const li_event_header *header, int32_t is_leased);
    void *user;
    const lii_sq_event *last;    /* the event that each() got last; NULL: none yet */
} walk;

/* Returns 1 if each() has ended the walk. */
static int visit(walk *w, const lii_sq_event *const *events, size_t n)
{
    size_t i;

    for (i = 0; i < n; i++) {
        w->last = events[i];
        if (w->each(w->user, &events[i]->header, (events[i]->flags & LII_SQ_LEASED) != 0) != 0)
            return 1;
    }
    return 0;
}

static void add_node(void *user, lii_heap_node *node)
{
    const lii_sq_event ***end = user;

    *(*end)++ = lii_sq_event_at(node);
}

/* Visits the first FRONT events of a long lane without a look at the others. Returns 1 if each() has ended the walk. */
static int visit_front(lii_sq *q, lii_sq_lane *lane, walk *w)
{
    const lii_sq_event **front = lii_calloc(&q->allocator, FRONT + lane->leased.count, sizeof front[0]), **end = front;
    lii_heap_cursor at = { 0, NULL };
    lii_heap_node *node;
    int is_over;

    if (!front)
        return 0;
    lii_heap_each_first(&lane->waiting, FRONT, add_node, &end);
    while ((node = lii_heap_next(&lane->leased, &at)) != NULL)
        add_node(&end, node);
    sort(front, (size_t)(end - front));
    is_over = visit(w, front, FRONT);
    lii_free(&q->allocator, front);
    return is_over;
}

/* Sorts the events that the walk has not seen yet. Without memory for that, it searches for each next one. */
static void visit_rest(lii_sq *q, const lii_sq_lane *lane, walk *w)
{
    size_t n = lane->waiting.count + lane->leased.count;
    const lii_sq_event *one, **all = n > 1 ? lii_alloc(&q->allocator, n * sizeof all[0]) : NULL;

    if (!all) {
        while (gather(lane, w->last, &one, 1) == 1 && !visit(w, &one, 1))
            continue;
        return;
    }
    n = gather(lane, w->last, all, n);
    sort(all, n);
    visit(w, all, n);
    lii_free(&q->allocator, all);
}

void lii_sq_each(void *self, uint32_t number, int32_t (*each)(void *user, const li_event_header *header, int32_t is_leased),
                 void *user)
{
    lii_sq *q = self;
    walk w = { each, user, NULL };

    pthread_mutex_lock(&q->lock);
    if (number < q->locked.n_lanes) {
        lii_sq_lane *lane = &q->locked.lanes[number];

        if (lane->waiting.count <= FRONT || !visit_front(q, lane, &w))
            visit_rest(q, lane, &w);
    }
    pthread_mutex_unlock(&q->lock);
}

static uint64_t oldest(const lii_heap *heap, uint64_t at)
{
    lii_heap_cursor cursor = { 0, NULL };
    lii_heap_node *node;

    while ((node = lii_heap_next(heap, &cursor)) != NULL)
        if (lii_sq_event_at(node)->header.accepted_ms < at)
            at = lii_sq_event_at(node)->header.accepted_ms;
    return at;
}

void lii_sq_stats(void *self, uint32_t number, li_queue_stats *stats)
{
    lii_sq *q = self;
    li_queue_stats s = { sizeof s, 0, 0, 0, 0 };
    size_t i;

    pthread_mutex_lock(&q->lock);
    for (i = number == UINT32_MAX ? 0 : number; i < q->locked.n_lanes; i++) {
        const lii_sq_lane *lane = &q->locked.lanes[i];

        s.pending += lane->waiting.count;
        s.leased += lane->leased.count;
        s.bytes += lane->bytes;
        if (number == UINT32_MAX)
            continue;
        if (s.pending + s.leased > 0 && lii_stats_want_oldest(stats))
            s.oldest_accepted_ms = oldest(&lane->leased, oldest(&lane->waiting, UINT64_MAX));
        break;
    }
    pthread_mutex_unlock(&q->lock);
    lii_options_write(stats, &s, sizeof s);
}

/* long_lane.h - checks an ordered queue with more events in a lane than its each() visits without sorting them all. */
#ifndef TESTS_SUPPORT_LONG_LANE_H
#define TESTS_SUPPORT_LONG_LANE_H

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include <lambdainvoke/queue.h>

enum { LONG_LANE = 4000, LONG_LANE_LEASED = 3 };

typedef struct lane_walk {
    uint32_t n;
    uint32_t stop;
    uint32_t n_wrong;
    uint32_t n_leased;
} lane_walk;

static inline int32_t check_place(void *user, const li_event_header *header, int32_t is_leased)
{
    lane_walk *walk = user;

    if (memcmp(header->id.bytes, &walk->n, sizeof walk->n) != 0)
        walk->n_wrong++;
    if (is_leased)
        walk->n_leased++;
    return ++walk->n == walk->stop;
}

static inline void expect_stored(void *user, li_status status)
{
    (void)user;
    ck_assert_int_eq(status, LI_OK);
}

/* Each event's ID is its place in the lane. The first n_now events are due now, and the others come in a shuffled order. */
static inline void fill_long_lane(const li_queue *q, uint32_t lane, uint64_t now_ms, uint32_t n_now)
{
    li_queue_event *events = calloc(LONG_LANE, sizeof *events);

    ck_assert_ptr_nonnull(events);
    for (uint32_t i = 0; i < LONG_LANE; i++) {
        uint32_t place = i < n_now ? i : n_now + i * 7919 % (LONG_LANE - n_now);

        memcpy(events[i].header.id.bytes, &place, sizeof place);
        events[i].header.lane = lane;
        events[i].header.accepted_ms = now_ms;
        events[i].header.due_ms = i < n_now ? now_ms : now_ms + (place + UINT64_C(1)) * 60000;
    }
    ck_assert_int_eq(q->ops->put(q->self, events, LONG_LANE, expect_stored, NULL, NULL), LI_OK);
    if (q->ops->flush)
        q->ops->flush(q->self);
    free(events);
}

static inline void take_place(const li_queue *q, uint32_t lane, uint32_t place)
{
    li_lease lease;
    size_t n;

    ck_assert_int_eq(q->ops->take(q->self, lane, UINT64_MAX, UINT64_MAX, 1, &lease, &n), LI_OK);
    ck_assert_uint_eq(n, 1);
    ck_assert_mem_eq(lease.header->id.bytes, &place, sizeof place);
}

static inline void check_long_lane(const li_queue *q, uint32_t lane, uint64_t now_ms, uint32_t n_now)
{
    static const uint32_t stops[] = { 1, 999, 1000, 1001, LONG_LANE + 1 };
    li_queue_stats stats = { sizeof stats, 0, 0, 0, UINT64_MAX };
    li_id last = { { 0 } };
    uint32_t place = LONG_LANE - 1;
    li_lease lease;

    fill_long_lane(q, lane, now_ms, n_now);
    take_place(q, lane, 0);
    take_place(q, lane, 1);
    memcpy(last.bytes, &place, sizeof place);
    ck_assert_int_eq(q->ops->take_id(q->self, lane, &last, UINT64_MAX, &lease), LI_OK);
    for (size_t i = 0; i < sizeof stops / sizeof stops[0]; i++) {
        lane_walk walk = { .stop = stops[i] };

        q->ops->each(q->self, lane, check_place, &walk);
        ck_assert_uint_eq(walk.n, stops[i] > LONG_LANE ? LONG_LANE : stops[i]);
        ck_assert_uint_eq(walk.n_wrong, 0);
        ck_assert(walk.n < LONG_LANE || walk.n_leased == LONG_LANE_LEASED);
    }
    q->ops->stats(q->self, lane, &stats);
    ck_assert_uint_eq(stats.pending, LONG_LANE - LONG_LANE_LEASED);
    ck_assert_uint_eq(stats.oldest_accepted_ms, 0); /* it was not asked for */
    q->ops->stats(q->self, lane, &stats);
    ck_assert_uint_eq(stats.oldest_accepted_ms, now_ms);
    for (place = 2; place < LONG_LANE - 1; place++) /* the walks have not changed the order */
        take_place(q, lane, place);
}

#endif

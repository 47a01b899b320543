/* untaken.c - the due events of poll mode that no caller has taken yet.
 *
 * Such an event has not started. As far as its function's concurrency allows, li_engine_external counts it nevertheless, and
 * callers can still take it during li_engine_stop. Otherwise a loop in poll mode would end before it has run its events. */
#include "engine/base/timers.h"
#include "engine/event/event.h"

/* An upper bound, because other functions may use a part of the account's concurrency. */
static uint64_t count_free_slots_locked(li_function *function)
{
    int64_t reserved = function->locked.reserved;
    uint64_t limit = (uint64_t)(reserved >= 0 ? reserved : LII_CONFIG(function->engine, account_concurrency));
    uint64_t busy = lii_function_busy_locked(function);

    return limit > busy ? limit - busy : 0;
}

/* ---- li_engine_external */

typedef struct due_count {
    uint64_t now_ms;
    uint64_t max;
    uint64_t n;
} due_count;

static int32_t count_if_due(void *user, const li_event_header *header, int32_t is_leased)
{
    due_count *count = user;

    if (is_leased)
        return 0;
    if (header->due_ms > count->now_ms || count->n == count->max)
        return 1;
    count->n++;
    return 0;
}

/* Counts the events that could start beside the one for which each offer stands. Opens the lock. */
static uint64_t count_behind_offers_locked(li_engine *engine)
{
    uint64_t n = 0;
    size_t i;

    for (i = 0; i < engine->locked.lanes.n; i++) {
        const lii_lane *lane = engine->locked.lanes.by_number[i];
        due_count count;

        if (!lane || !lane->offer.function)
            continue;
        count = (due_count){ lii_engine_steady_ms(engine), count_free_slots_locked(lane->function), 0 };
        pthread_mutex_unlock(&engine->lock);
        engine->queue_ops.each(engine->queue, lane->number, count_if_due, &count);
        pthread_mutex_lock(&engine->lock);
        if (count.n > 1)
            n += count.n - 1;
    }
    return n;
}

/* A shared queue is not asked, because that may block, and other processes take its events too. */
uint64_t li_engine_external(li_engine *engine)
{
    int can_list = engine->queue_ops.each && !(engine->queue_ops.caps & LI_QUEUE_SHARED);
    uint64_t n = lii_count_external(engine);

    if (atomic_load(&engine->n_offers) == 0 || !can_list || lii_is_shut(engine))
        return n;
    pthread_mutex_lock(&engine->lock);
    n += count_behind_offers_locked(engine);
    pthread_mutex_unlock(&engine->lock);
    return n;
}

/* ---- li_engine_stop */

void lii_last_takes_set_locked(li_engine *engine, int are_allowed)
{
    size_t i;

    for (i = 0; i < engine->locked.lanes.n; i++) {
        lii_lane *lane = engine->locked.lanes.by_number[i];

        if (!lane)
            continue;
        lane->n_last_takes = 0;
        if (are_allowed && lii_code_is_pulled(engine, lii_code_locked(lane->function, lane->qualifier)))
            lane->n_last_takes = count_free_slots_locked(lane->function);
    }
}

static uint64_t longest_timeout_ms_locked(const li_engine *engine)
{
    uint64_t longest_ns = 0;

    for (size_t i = 0; i < engine->locked.lanes.n; i++) {
        const lii_lane *lane = engine->locked.lanes.by_number[i];
        const lii_code *code = lane && lane->offer.function ? lii_code_locked(lane->function, lane->qualifier) : NULL;

        if (code && code->timeout_ns > longest_ns)
            longest_ns = code->timeout_ns;
    }
    return longest_ns / LI_MS_NS;
}

/* A caller may pause for as long as the function's timeout, unless its thread has ended. It also counts as gone shortly
 * before left_ms has passed. A very short deadline is that of a loop, which calls again, and may take events in between. */
int lii_callers_have_left_locked(li_engine *engine, uint64_t idle_ms, uint64_t deadline_ms, uint64_t left_ms)
{
    enum { QUIET_MS = 500, LOOP_MS = 100, DOUBT_MS = 5000 };
    int is_loop = deadline_ms < LOOP_MS;
    uint64_t quiet_ms = is_loop || deadline_ms / 2 > QUIET_MS ? QUIET_MS : deadline_ms / 2;
    int may_have_caller = is_loop ? lii_poll_has_live_caller_locked(engine, 1)
                                  : !lii_poll_has_had_caller_locked(engine);

    if (idle_ms < quiet_ms)
        return 0;
    if (!is_loop && left_ms <= quiet_ms)
        return 1;
    if (idle_ms >= longest_timeout_ms_locked(engine))
        return 1;
    if (lii_poll_has_live_caller_locked(engine, 0))
        return 0;
    return !may_have_caller || idle_ms >= DOUBT_MS;
}

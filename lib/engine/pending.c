/* pending.c - li_engine_pending, with which a test finds out whether the engine will do anything more by itself.
 *
 * All future work has a timer, an offer or a running invocation. Timers that only wait for the outside, or that repeat for ever,
 * are marked as passive. The events of a durable function wait for its timeouts too, so lib/durable says which
 * executions have work. */
#include <stdio.h>

#include "engine/base/timers.h"
#include "engine/event/event.h"

typedef struct work {
    char function[sizeof((lii_lane *)NULL)->name];
    const char *what;
} work;

typedef struct listing {
    lii_buf works; /* stays empty if the caller only counts */
    int is_wanted;
    uint64_t n;
} listing;

static void note(void *user, const char *function, const char *what)
{
    listing *l = user;
    work one = { "", what };

    l->n++;
    if (!l->is_wanted)
        return;
    snprintf(one.function, sizeof one.function, "%s", function);
    lii_buf_add(&l->works, &one, sizeof one);
}

static void note_timer_locked(listing *l, const lii_timer *timer, int knows_executions)
{
    const lii_lane *lane = timer->run == lii_lane_run ? timer->user : NULL;
    const lii_code *code = lane ? lii_code_locked(lane->function, lane->qualifier) : NULL;

    if (atomic_load_explicit(&timer->is_passive, memory_order_relaxed))
        return;
    if (!lane && timer->function)
        note(l, timer->function, LII_PENDING_MAPPING);
    else if (!lane)
        note(l, "", "a delivery");
    else if (!knows_executions || !code || !(code->flags & LI_FUNCTION_DURABLE))
        note(l, lane->name, "asynchronous events");
}

static void note_all_locked(listing *l, li_engine *engine, int knows_executions)
{
    size_t at = 0;
    const lii_heap_node *node;
    const lii_offer *offer;
    li_function *function;
    size_t i = 0;

    while ((function = lii_function_next_locked(engine, &i)) != NULL)
        if (lii_has_invocations_locked(function))
            note(l, function->name, "an invocation");
    while ((node = lii_heap_next(&engine->locked.timers.heap, &at)) != NULL)
        note_timer_locked(l, (const lii_timer *)(const void *)node, knows_executions);
    for (offer = engine->locked.polls.first_offer; offer; offer = offer->next)
        if (offer->timer->node.place == 0)
            note_timer_locked(l, offer->timer, knows_executions);
    if (l->n == 0 && lii_has_work_locked(engine))
        note(l, "", "work that is due");
}

uint64_t li_engine_pending(li_engine *engine, void (*each)(void *user, const char *function, const char *what),
                           void *user)
{
    listing l = { .is_wanted = each != NULL };
    const work *works;
    int knows_executions;
    size_t i;

    if (!engine || lii_is_forked(engine))
        return 0;
    lii_buf_init(&l.works, &engine->allocator);
    knows_executions = engine->turns && engine->turns->pending(engine, note, &l);
    pthread_mutex_lock(&engine->lock);
    note_all_locked(&l, engine, knows_executions);
    pthread_mutex_unlock(&engine->lock);
    works = (const void *)l.works.data;
    for (i = 0; each && i < l.works.len / sizeof *works; i++)
        each(user, works[i].function, works[i].what);
    lii_buf_fini(&l.works);
    return l.n;
}

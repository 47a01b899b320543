/* postponed.c - when memory runs out while an event ends, its end is tried again a second later. The event is not lost (REL-40). Nor is the
 * answer to a pending invocation that finds no place among the timers.
 *
 * What a handler has answered stays with its invocation, whose environment is kept from other work meanwhile. When no handler has
 * part in the end, the event goes back into its lane, which ends it at the next look. So does the event of a handler that may
 * still write: a mark in its header says that only the end is left. */
#include "engine/base/timers.h"
#include "engine/event/event.h"

static void again_run(lii_timer *timer)
{
    li_engine *engine = timer->user;
    li_invocation *list, *inv;

    pthread_mutex_lock(&engine->lock);
    list = engine->locked.postponed;
    engine->locked.postponed = NULL;
    pthread_mutex_unlock(&engine->lock);
    while ((inv = list) != NULL) {
        list = inv->next;
        inv->next = NULL;
        if (!inv->is_postponed) {
            pthread_mutex_lock(&engine->lock);
            inv->deadline.run(&inv->deadline);
            continue;
        }
        inv->is_postponed = 0;
        lii_attempt_end(inv);
        lii_invocation_finish(inv);
    }
}

li_status lii_postponed_init(li_engine *engine)
{
    engine->again.run = again_run;
    engine->again.user = engine;
    return lii_timer_promise_locked(engine, &engine->again);
}

void lii_postponed_add(const lii_ending *e)
{
    li_invocation *inv = e->invocation;
    li_engine *engine = e->lane->engine;
    li_event_header header = e->leased ? *e->leased : e->header;

    if (!inv || atomic_load(&inv->state) != LII_INV_SETTLED) {
        header.function_failures = inv ? LII_FAILED_FOR_GOOD : header.function_failures;
        lii_attempt_later(e->lane, e->token, &header, lii_engine_steady_ms(engine) + LII_POSTPONED_MS);
        return;
    }
    pthread_mutex_lock(&engine->lock);
    inv->is_postponed = 1;
    lii_postpone_locked(inv);
    pthread_mutex_unlock(&engine->lock);
}

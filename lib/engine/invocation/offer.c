/* offer.c - the list of work that waits for a caller in poll mode.
 *
 * A lane, a mapping or a suspect that could start an invocation of a poll function starts nothing. It lists an offer
 * instead. A caller pulls the offer: it runs the offer's timer function on its own thread, and that run starts at most one
 * invocation, which goes straight to the caller. poll.c has the callers. */
#include "engine/base/faults.h"
#include "engine/base/timers.h"
#include "engine/invocation/poll.h"

/* The pull that this thread is in. It has no pointer into the stack, which a longjmp could leave behind. */
typedef struct pull {
    const li_function *function; /* NULL outside a pull, and in a pull without a caller */
    li_invocation *invocation;
    int is_running;
} pull;

static _Thread_local pull current;

/* Injected faults and the timers of a durable execution take effect without a handler. A virtual clock cannot know that
 * in advance, and would stop for a caller who then gets nothing. */
static int must_start_ahead(const li_engine *engine, const lii_code *code)
{
    int has_faults = lii_fault_armed(engine, LII_FAULTS_ADMISSION | LII_FAULTS_RUN | LII_FAULTS_EXPLORE);

    if (LII_CONFIG(engine, poll_ahead))
        return 1;
    return engine->is_virtual && (has_faults || (code->flags & LI_FUNCTION_DURABLE));
}

int lii_code_is_pulled(const li_engine *engine, const lii_code *code)
{
    return code && code->binding == LII_BIND_POLL && !must_start_ahead(engine, code);
}

/* With a reserved concurrency of 0, each batch is throttled, which needs no caller. */
li_function *lii_function_pulled(li_engine *engine, const char *name)
{
    lii_target_ref target;
    int is_pulled;

    if (lii_function_find(engine, name, LI_Z, lii_slice(NULL, 0), &target, NULL) != LI_OK)
        return NULL;
    pthread_mutex_lock(&engine->lock);
    is_pulled = target.function->locked.reserved != 0 &&
                lii_code_is_pulled(engine, lii_code_locked(target.function, target.qualifier));
    pthread_mutex_unlock(&engine->lock);
    return is_pulled ? target.function : NULL;
}

void lii_poll_want_any(li_engine *engine)
{
    if (atomic_load(&engine->has_asked_for_any))
        return;
    atomic_store(&engine->has_asked_for_any, 1);
    if (LII_CONFIG(engine, poll_registered))
        lii_poll_review_unwanted(engine);
}

/* ---- the list */

static void append_locked(li_engine *engine, lii_offer *offer)
{
    offer->previous = engine->locked.polls.last_offer;
    LII_LIST_ADD(engine->locked.polls.first_offer, engine->locked.polls.last_offer, offer);
}

static void unlink_locked(li_engine *engine, const lii_offer *offer)
{
    if (offer->previous)
        offer->previous->next = offer->next;
    else
        engine->locked.polls.first_offer = offer->next;
    if (offer->next)
        offer->next->previous = offer->previous;
    else
        engine->locked.polls.last_offer = offer->previous;
}

/* The run that lists an offer may have begun before the last review, so a new offer can be stale too. */
void lii_offer_add_locked(li_engine *engine, lii_offer *offer, li_function *function, lii_timer *timer)
{
    if (offer->function == function)
        return;
    lii_offer_withdraw_locked(engine, offer);
    offer->function = function;
    offer->timer = timer;
    append_locked(engine, offer);
    atomic_fetch_add(&engine->n_offers, 1);
    pthread_cond_broadcast(&engine->changed);
    if (function->locked.takers || engine->locked.polls.takers || lii_offer_is_stale_locked(engine, offer))
        lii_poll_serve_soon_locked(engine);
}

int lii_offer_withdraw_locked(li_engine *engine, lii_offer *offer)
{
    if (!offer->function)
        return 0;
    unlink_locked(engine, offer);
    offer->function = NULL;
    atomic_fetch_sub(&engine->n_offers, 1);
    atomic_fetch_add(&engine->external_ends, 1);
    pthread_cond_broadcast(&engine->changed);
    return 1;
}

void lii_offer_set(li_engine *engine, lii_offer *offer, li_function *function, lii_timer *timer)
{
    pthread_mutex_lock(&engine->lock);
    if (function)
        lii_offer_add_locked(engine, offer, function, timer);
    else
        lii_offer_withdraw_locked(engine, offer);
    pthread_mutex_unlock(&engine->lock);
}

void lii_offers_review_locked(li_engine *engine)
{
    engine->locked.polls.n_reviews++;
    if (engine->locked.polls.first_offer)
        lii_poll_serve_soon_locked(engine);
}

void lii_offers_review(li_engine *engine)
{
    pthread_mutex_lock(&engine->lock);
    lii_offers_review_locked(engine);
    pthread_mutex_unlock(&engine->lock);
}

void lii_offers_clear_locked(li_engine *engine)
{
    while (engine->locked.polls.first_offer)
        lii_offer_withdraw_locked(engine, engine->locked.polls.first_offer);
}

/* ---- pulling */

int lii_poll_is_pulling(void)
{
    return current.is_running;
}

int lii_poll_has_caller(const li_function *function)
{
    return current.function == function && !current.invocation;
}

void lii_poll_fill(li_invocation *invocation)
{
    current.invocation = invocation;
}

/* The offer moves to the end of the list, so that lanes and mappings take turns. The pull counts as external work, so a
 * virtual clock and a shutdown wait for it. */
li_invocation *lii_offer_pull_locked(li_engine *engine, lii_offer *offer, int has_caller)
{
    lii_timer *timer = offer->timer;
    const pull outer = current;
    li_invocation *invocation;
    lii_frame frame;

    current = (pull){ has_caller ? offer->function : NULL, NULL, 1 };
    offer->n_reviews = engine->locked.polls.n_reviews;
    unlink_locked(engine, offer);
    append_locked(engine, offer);
    atomic_fetch_add(&engine->external, 1);
    pthread_mutex_unlock(&engine->lock);
    lii_frame_push(&frame, engine);
    timer->run(timer);
    lii_frame_pop(&frame);
    pthread_mutex_lock(&engine->lock);
    atomic_fetch_sub(&engine->external, 1);
    atomic_fetch_add(&engine->external_ends, 1);
    pthread_cond_broadcast(&engine->changed);
    invocation = current.invocation;
    current = outer;
    return invocation;
}

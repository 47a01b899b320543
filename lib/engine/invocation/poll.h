/* poll.h - poll mode inside the engine. offer.c has the work that waits for a caller, and poll.c has the callers.
 * engine.lock guards both. */
#ifndef LII_ENGINE_INVOCATION_POLL_H
#define LII_ENGINE_INVOCATION_POLL_H

#include "base/list.h"
#include "engine/invocation/invocation.h"

/* li_invocation.polled */
enum { LII_POLLED_NO = 0, LII_POLLED_WAITS = 1, LII_POLLED_TAKEN = 2 };

/* ---- offer.c */

/* Whether the events and batches of this code start only for a caller. code may be NULL. */
int lii_code_is_pulled(const li_engine *engine, const lii_code *code);

void lii_offer_add_locked(li_engine *engine, lii_offer *offer, li_function *function, lii_timer *timer);
int lii_offer_withdraw_locked(li_engine *engine, lii_offer *offer); /* returns 0 if it was not listed */
/* Makes all offers check soon whether they still have work that must wait for a caller. */
void lii_offers_review_locked(li_engine *engine);
void lii_offers_review(li_engine *engine);
void lii_offers_clear_locked(li_engine *engine);

static inline int lii_offer_is_stale_locked(const li_engine *engine, const lii_offer *offer)
{
    return offer->n_reviews != engine->locked.polls.n_reviews;
}

/* Runs the offer's timer function on this thread, with the lock open. Returns the invocation that it has started for the
 * caller, or NULL. */
li_invocation *lii_offer_pull_locked(li_engine *engine, lii_offer *offer, int has_caller);
int lii_poll_is_pulling(void);
void lii_poll_fill(li_invocation *invocation); /* only if lii_poll_has_caller */

/* ---- poll.c */

void lii_poll_want_locked(li_function *function); /* sets is_wanted, and offers the events that have waited for that */
void lii_poll_review_unwanted(li_engine *engine); /* poll.registered_only has changed */
void lii_poll_want_any(li_engine *engine);        /* a caller has passed NULL as the name */
int lii_poll_has_had_caller_locked(const li_engine *engine);
/* Whether a thread that has asked for an invocation still exists. */
int lii_poll_has_live_caller_locked(const li_engine *engine, int counts_self);
li_status lii_poll_init(li_engine *engine);
/* Gives a pending invocation to a caller, or lets it wait for one. Opens the lock. */
void lii_poll_hand_over_locked(li_invocation *invocation);
void lii_poll_forget_locked(li_invocation *invocation); /* it has timed out while it waited */
void lii_poll_serve_soon_locked(li_engine *engine);
/* The engine is being freed, so the takers of this function get NULL. If function is NULL, those of any function do. */
void lii_poll_end(li_engine *engine, li_function *function);

#endif

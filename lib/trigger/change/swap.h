/* swap.h - replaces a set of triggers with another in one step, so that each source event meets either all of the old
 * ones or all of the new ones. deploy.c does this for a template, follow.c for the changes of another engine,
 * replace.c for the notifications of a bucket, declare.c for a put, reconcile.c for declarations that end or return,
 * store.c for the stored triggers, and trigger.c for one trigger.
 *
 * The caller holds the registry's `changing` from lii_swap_init to lii_swap_fini. */
#ifndef LII_TRIGGER_CHANGE_SWAP_H
#define LII_TRIGGER_CHANGE_SWAP_H

#include "trigger/change/change.h"

enum { LII_REMOVED = 1, LII_REPLACED, LII_ENDED }; /* li_trigger.is_leaving */

typedef struct lii_swap_item {
    li_trigger *trigger;
    li_trigger *old; /* the trigger with the same ID, whose counters and schedule it continues, or NULL */
    int is_enabled;
} lii_swap_item;

typedef struct lii_swap {
    lii_triggers *registry;
    lii_swap_item *added;
    size_t n_added;
    li_trigger *removed; /* linked by next_leaving */
    size_t n_removed;
    size_t n_replaced;           /* they count as added and as removed */
    size_t n_linked;             /* so many of `added` are in the chains of their sources */
    const li_store_change *more; /* a row of a static table to write with it, or NULL */
    int is_committed;
} lii_swap;

/* Make room for at most so many added triggers. lii_swap_fini must follow, also after LI_E_NOMEM. */
li_status lii_swap_init(lii_swap *swap, lii_triggers *registry, size_t n_added);
/* Without a commit, the registry is as it was. */
void lii_swap_fini(lii_swap *swap);

/* Mark a listed trigger as is_leaving. Doing so twice changes nothing. */
void lii_swap_remove(lii_swap *swap, li_trigger *trigger);
/* The same, but its row is stored as ended, so that it can return. */
void lii_swap_end(lii_swap *swap, li_trigger *trigger);
/* Takes trigger, which has its sequence number. old is removed as well. */
void lii_swap_add(lii_swap *swap, li_trigger *trigger, li_trigger *old, int is_enabled);

/* Link the added triggers that are not linked yet. They stay invisible, but lii_trigger_check_others_locked sees
 * them. */
li_status lii_swap_link_locked(lii_swap *swap);
/* Link them, and reserve all memory that the commit needs. */
li_status lii_swap_prepare(lii_swap *swap);
/* Write the whole change to the store, or nothing. This is in store.c. */
li_status lii_swap_store(const lii_swap *swap, li_error *err);
/* Make the change visible. It cannot fail after lii_swap_prepare. */
void lii_swap_commit(lii_swap *swap);
/* All of the last three steps, and a log line for each ended trigger, which ends with why. */
li_status lii_swap_apply(lii_swap *swap, const char *why, li_error *err);

/* Ends the triggers that are in the way of t, as far as may_end allows, and no more than necessary. */
void lii_swap_displace_locked(lii_swap *swap, const li_trigger *t,
                              int (*may_end)(const void *user, const li_trigger *other), const void *user);

#endif

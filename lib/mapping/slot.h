/* slot.h - what plan.c has of the ways of a lane, which are decided upon in slot.c. Pure, too. */
#ifndef LII_MAPPING_SLOT_H
#define LII_MAPPING_SLOT_H

#include "mapping/plan.h"

void lii_slot_begin(const lii_plan *plan, lii_plan_slot *slot, uint64_t now_ms);
void lii_slot_add(const lii_plan *plan, lii_plan_slot *slot, lii_plan_record *record, uint64_t now_ms);
lii_plan_slot *lii_slot_free(const lii_plan *plan, lii_plan_partition *partition);  /* for what a queue gives: one that waits for more, or has nothing; NULL: there is none */
size_t lii_slots_lack(const lii_plan *plan, lii_plan_partition *partition);        /* records, to fill the next batch of each */
/* 1: INVOKE or REPORT, but for lane and way. 0: nothing yet; order->at_ms is made earlier if time alone changes that. */
int lii_slot_next(lii_plan *plan, lii_plan_partition *partition, uint32_t slot, uint64_t now_ms, lii_action *action);

/* ---- tumble.c: tumbling windows. A batch is of one of them, and behind its last one the function is called once more (ESM-190..196) */
int lii_tumble_may_join(const lii_plan *plan, const lii_plan_slot *slot, const lii_plan_record *record);  /* the batch that is being cut */
void lii_tumble_open(const lii_plan *plan, lii_plan_slot *slot);         /* by the first record of a new batch */
/* 1: the window ends, and the next batch is its last call. 0: not now; order->at_ms is made earlier. */
int lii_tumble_ends(const lii_plan *plan, lii_plan_partition *partition, lii_plan_slot *slot, uint64_t now_ms, lii_action *action);
void lii_tumble_ended(lii_plan_slot *slot);
int lii_tumble_holds_end(const lii_plan_partition *partition, const lii_plan_record *record);    /* a lane does not end before its window */

/* ---- mix.c: batches of several lanes */
int lii_mix_is_full(const lii_plan *plan);
void lii_mix(lii_plan *plan, lii_action *action, uint64_t now_ms);        /* INVOKE or REPORT: other lanes join */

/* ---- plan.c */
void lii_plan_update_passing(lii_plan *plan, lii_plan_partition *partition);                /* whether it has passed something now */
uint64_t lii_plan_backoff_ms(uint32_t times);                           /* 1 s that doubles up to 60 s (ESM-174) */

#endif

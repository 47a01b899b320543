/* order.h - jobs with one order key start one at a time, in the order of their sends. order.c keeps that order for a queue
 * that this engine has to itself. A shared queue keeps it on its own (LI_QUEUE_ORDER_KEYS). event.h describes the folder. */
#ifndef LII_ENGINE_EVENT_ORDER_H
#define LII_ENGINE_EVENT_ORDER_H

#include "engine/event/lane.h"

static inline int lii_is_parked(uint64_t due_ms)
{
    return due_ms >= LI_QUEUE_PARKED_MS;
}

/* When an event is due, apart from its wait for another. */
static inline uint64_t lii_own_due_ms(uint64_t due_ms)
{
    return lii_is_parked(due_ms) ? due_ms - LI_QUEUE_PARKED_MS : due_ms;
}

/* Gives an event another time. A parked one stays parked. */
static inline void lii_set_own_due(li_event_header *header, uint64_t due_ms)
{
    header->due_ms = lii_is_parked(header->due_ms) ? due_ms + LI_QUEUE_PARKED_MS : due_ms;
}

static inline int lii_engine_keeps_order(const li_engine *engine)
{
    return !(engine->queue_ops.caps & LI_QUEUE_SHARED);
}

void lii_order_init(li_engine *engine);
li_status lii_order_check(const li_engine *engine, const li_invoke_options *options, li_error *err);
/* Puts an event at the end of its key, if it has one, and parks it behind the others. It writes the event's place into its
 * tail. The claim is added to *claims, for lii_order_settle. */
li_status lii_order_claim(li_engine *engine, li_queue_event *event, lii_ordered_job **claims, li_error *err);
void lii_order_settle(li_engine *engine, lii_ordered_job *claims, li_status put); /* the queue has answered */
int lii_order_awaits_turn(lii_lane *lane, const li_lease *lease);  /* 1: it is not first, and was parked again */
void lii_order_end(li_engine *engine, const li_id *ids, size_t n); /* the queue has removed these events */
/* The first job with the event's order key, if that is another. Otherwise *first is unchanged. */
void lii_order_first(li_engine *engine, uint32_t number, li_slice key, const li_id *id, li_id *first);
/* While the engine opens: li_queue_host.order_key; the same for each event of a lane, if the queue has not called that;
 * and the end of both. */
li_status lii_order_restore(void *engine, const li_event_header *header, const char *tail);
li_status lii_order_restore_lane(li_engine *engine, uint32_t number);
void lii_order_restored(li_engine *engine);
void lii_order_free(li_engine *engine);

#endif

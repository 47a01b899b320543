/* dispatch.h - what dispatch.c and deliver.c share: what all deliveries of one occurrence have in common. */
#ifndef LII_TRIGGER_DELIVERY_DISPATCH_H
#define LII_TRIGGER_DELIVERY_DISPATCH_H

#include "trigger/delivery/delivery.h"

struct lii_occasion {
    atomic_uint refs;
    atomic_uint open;            /* deliveries without an outcome, and one while they are being started */
    li_engine *engine;
    lii_occurrence occurrence;
    li_trigger_answered done;
    void *user;
    uint64_t n_matched;
    uint64_t last_ms;            /* the latest scheduled time that this firing stands for; 0: it is no firing */
    int64_t awaits_retries;      /* done is called only after the last retry */
    li_trigger *guard;           /* see lii_kind_code.guard; NULL: none */
    atomic_ullong n_refused;
    lii_reaction answer;           /* of the first trigger */
    li_id request_id;
    const char *function;        /* li_trigger_answer.function */
    int32_t function_error;
    atomic_int refusal;          /* li_trigger_answer.refusal: the first one */
    char text[];                 /* the occurrence's own bytes */
};

void lii_occasion_release(lii_occasion *o);
void lii_occasion_refuse(lii_occasion *o, li_status status);   /* an event was not stored; this counts only if the caller retries */
/* One thing less to wait for; the last one tells the answer. Releases a reference. */
void lii_occasion_settle(lii_occasion *o);
/* One event to one trigger; takes over a reference to each, unless there is no memory. */
li_status lii_deliver(li_trigger *t, lii_occasion *o, int is_first);
/* Like lii_deliver, but always takes over the references. Without memory, the event is refused, and a synchronous one fails. */
void lii_occasion_deliver(li_trigger *t, lii_occasion *o, int is_first);
/* t could not find its function. Returns 1 if the occasion has been passed on; see lii_kind_code.restart. */
int lii_occasion_reroute(lii_occasion *o, const li_trigger *t);
/* Lists at most max headers of a response, and returns their number. */
size_t lii_reaction_list_headers(const lii_reaction *answer, li_trigger_header *list, size_t max);

/* Log each event that waits in memory, once: for a retry (deliver.c), or within a flexible time window (firing.c).
 * Both return the number of events that they have logged. */
size_t lii_deliveries_report_locked(lii_triggers *triggers);
size_t lii_delayed_report_locked(lii_triggers *triggers);
/* How many of those events an exit would lose. A schedule's run that the next start deals with does not count. */
uint64_t lii_deliveries_unstored_locked(const lii_triggers *triggers);
uint64_t lii_delayed_unstored_locked(const lii_triggers *triggers);
/* LI_E_FULL if the trigger's events are being refused, and no more of them may wait in memory. */
li_status lii_deliveries_check_room(const li_trigger *t, li_error *err);

#endif

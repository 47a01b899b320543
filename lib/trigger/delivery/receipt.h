/* receipt.h - lets a call that reports a source event, and has no callback, wait until the queue has its events.
 * The queue in memory of an engine that imitates Lambda is not awaited, and the service retries its refusals.
 *
 * Each delivery that the calling thread starts joins the receipt, also behind a topic or a bus that forwards the event.
 * Deliveries to functions, local queues and local streams are awaited. So is the engine's queue, if it takes the message
 * for a remote target. That target itself is not, because it may need this thread to run the engine. */
#ifndef LII_TRIGGER_DELIVERY_RECEIPT_H
#define LII_TRIGGER_DELIVERY_RECEIPT_H

#include <lambdainvoke/trigger.h>

typedef struct lii_receipt lii_receipt;

/* Call these two around the deliveries. After an error of the first, do not call the second. It waits, and returns
 * status, or else the refusal. A call with a callback does not wait, and its deliveries join no outer receipt. */
li_status lii_receipt_begin(li_engine *engine, int has_callback, lii_receipt **outer, li_error *err);
li_status lii_receipt_end(lii_receipt *outer, li_status status, li_error *err);

/* A delivery holds this during its first attempt. */
typedef struct lii_receipt_share {
    lii_receipt *receipt; /* NULL: no call waits */
    int is_awaited;
} lii_receipt_share;

lii_receipt_share lii_receipt_join(const li_trigger *t);
int lii_receipt_refuse(lii_receipt_share share, li_status status); /* returns 1 if the call reports the refusal */
void lii_receipt_leave(lii_receipt_share *share);                  /* may be repeated */

#endif

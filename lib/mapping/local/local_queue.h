/* local_queue.h - a local queue as event source, with the event shape of SQS. */
#ifndef LII_MAPPING_LOCAL_LOCAL_QUEUE_H
#define LII_MAPPING_LOCAL_LOCAL_QUEUE_H

#include <lambdainvoke/local_queue.h>
#include <lambdainvoke/source.h>

#include "base/buf.h"
#include "base/consumer_ops.h"

/* queue and allocator are borrowed for the source's life. The host that open gets must outlive the source: a listener of
 * the queue may be called once more while the source is being closed. */
li_status lii_source_local_new(const li_allocator *allocator, li_local_queue *queue, const char *sender_id,
                               li_source *source);

/* Whether its queue has no message at all. It may ask a database, and returns 0 if that fails. */
int lii_source_local_is_empty(const li_source *source);

extern const lii_consumer_ops lii_source_local_consumer_ops;

/* lii_local_queue_uncount in two steps, because it waits for the store: list the items under any lock, and pass the list on without one. */
void lii_source_local_list(const li_source *source, const li_item *const *items, size_t n, lii_buf *list);
void lii_source_local_uncount(lii_buf *list);                    /* frees the list */

#endif

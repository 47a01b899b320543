/* room.h - whether a queue has room for more events; all queues that keep to limits.queued_events and
 * limits.queued_bytes ask here. */
#ifndef LII_BASE_ROOM_H
#define LII_BASE_ROOM_H

#include <lambdainvoke/queue.h>

/* events and bytes are in the queue, more and more_bytes would come. LI_E_FULL, and err names the limit. */
li_status lii_room_for(const li_queue_host *host, uint64_t events, uint64_t bytes, uint64_t more, uint64_t more_bytes,
                       li_error *err);

/* Whether the caller of li_queue_ops.stats needs oldest_accepted_ms. */
static inline int lii_stats_want_oldest(const li_queue_stats *stats)
{
    return stats->size >= sizeof *stats && stats->oldest_accepted_ms != UINT64_MAX;
}

#endif

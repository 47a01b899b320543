/* room.c - whether a queue has room for more events. */
#include "base/room.h"

#include "base/error.h"

static int is_over(uint64_t have, uint64_t more, uint64_t most)
{
    return more > most || have > most - more;
}

li_status lii_room_for(const li_queue_host *host, uint64_t events, uint64_t bytes, uint64_t more, uint64_t more_bytes,
                       li_error *err)
{
    if (is_over(events, more, host->max_events))
        return lii_error(err, LI_E_FULL, LI_DETAIL_QUEUE_FULL, "limits.queued_events",
                         "the queue is full: %llu events are queued, and limits.queued_events is %llu",
                         (unsigned long long)events, (unsigned long long)host->max_events);
    if (is_over(bytes, more_bytes, host->max_bytes))
        return lii_error(err, LI_E_FULL, LI_DETAIL_QUEUE_FULL, "limits.queued_bytes",
                         "the queue is full: %llu bytes are queued, and limits.queued_bytes is %llu",
                         (unsigned long long)bytes, (unsigned long long)host->max_bytes);
    return LI_OK;
}

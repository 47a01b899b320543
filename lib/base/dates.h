/* dates.h - what the engine and this library's queues share about steps of the wall clock.
 *
 * A queue has all times in the engine's steady time, which no step changes. A date is the steady time plus an offset
 * (engine/base/dates.c). The queue finds lii_dates through li_queue_host.internal, and fills in its half when it opens.
 */
#ifndef LII_BASE_DATES_H
#define LII_BASE_DATES_H

#include <lambdainvoke/queue.h>

#include "base/tail.h"

/* 2000-01-01. A wall clock that shows an earlier date has not been set since the boot. */
#define LII_CLOCK_IS_SET_MS UINT64_C(946684800000)

typedef struct lii_dates {
    /* The engine's half. The functions take li_queue_host.engine. */
    int64_t (*offset_ms)(void *engine); /* compares the clocks; any thread, under any lock */
    /* Continues the steady time of the previous run, which had reached steady_ms with this offset. Only inside open. */
    void (*resume)(void *engine, uint64_t steady_ms, int64_t offset_ms);

    /* The queue's half. After a step, it moves the events that wait for a date. NULL: the engine moves them one by one. */
    li_status (*follow)(void *self, int64_t offset_ms);
    void *self;
} lii_dates;

/* A time plus an offset. The result is at least 1, and 0 and UINT64_MAX, which mean "none" and "never", are kept. */
static inline uint64_t lii_shift_ms(uint64_t ms, int64_t by_ms)
{
    if (by_ms == 0 || ms == 0 || ms >= INT64_MAX)
        return ms;
    if (by_ms < 0 && ms <= (uint64_t)-by_ms)
        return 1;
    return ms + (uint64_t)by_ms;
}

/* The date for which an event was sent, or 0. */
static inline uint64_t lii_tail_date(const char *tail, uint32_t len)
{
    li_slice found = lii_tail_seek(tail, len, LI_TAIL_DATE);
    uint64_t date_ms = 0;

    if (found.len == sizeof date_ms)
        memcpy(&date_ms, found.ptr, sizeof date_ms);
    return date_ms;
}

static inline int lii_is_untried(const li_event_header *header)
{
    return header->starts == 0 && header->function_failures == 0 && header->system_failures == 0;
}

/* When an event is due, given its date (0: none). After the first attempt it waits for a backoff, which no step changes. */
static inline uint64_t lii_due_by_date(const li_event_header *header, uint64_t date_ms, int64_t offset_ms)
{
    uint64_t due_ms = lii_shift_ms(date_ms, -offset_ms);

    if (date_ms == 0 || !lii_is_untried(header))
        return header->due_ms;
    return due_ms > header->accepted_ms ? due_ms : header->accepted_ms;
}

#endif

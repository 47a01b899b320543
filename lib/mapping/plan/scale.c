/* scale.c - how many batches of a standard or FIFO queue run at once (ESM-75, 76, 80, 210, 241). The limit starts low,
 * grows by 300 a minute while messages wait, and shrinks after errors and throttles. The functions are pure; the plan
 * and the poller call them. */
#include "mapping/plan/slot.h"

enum { ONE_MORE_MS = 200, QUIET_MS = 10000 };

static void note_full(lii_plan *p, uint64_t now_ms)
{
    if (p->busy_since_ms == 0)
        p->busy_since_ms = now_ms;
    p->full_ms = now_ms;
}

/* A remote queue needs a moment to deliver, so it counts as drained only after there has been room for a while. */
uint32_t lii_scale_room(lii_plan *p, uint64_t now_ms)
{
    uint32_t n = p->n_batches + p->n_before;
    uint32_t least = p->options.least_running;

    if (n >= p->limit) {
        note_full(p, now_ms);
        return 0;
    }
    if (now_ms >= p->full_ms + QUIET_MS) {
        p->busy_since_ms = 0;
        if (n < least && p->limit > least)
            p->limit = least;
    }
    return p->limit - n;
}

/* Each success restores one batch of what errors and throttles took, unless a batch waits for a retry. The limit does
 * not grow beyond its initial value while batches wait for threads, because they would only hold their messages for
 * longer. */
void lii_scale_succeeded(lii_plan *p, int is_late, uint64_t now_ms)
{
    if (p->n_batches >= p->limit)
        note_full(p, now_ms);
    if (p->n_batches > p->n_running)
        return;
    if (p->limit >= p->options.least_running) {
        if (is_late || p->limit >= p->options.most_running || p->busy_since_ms == 0 ||
            now_ms < p->busy_since_ms + ONE_MORE_MS)
            return;
        p->busy_since_ms += ONE_MORE_MS;
    }
    p->limit++;
}

void lii_scale_failed(lii_plan *p)
{
    if (p->limit > 1)
        p->limit--;
}

void lii_scale_refused(lii_plan *p)
{
    p->limit /= 2;
    if (p->limit == 0)
        p->limit = 1;
}

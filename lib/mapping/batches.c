/* batches.c - the poller's mode for an ordinary mapping, which invokes its function with batches. */
#include "base/number.h"
#include "mapping/poller.h"

static uint64_t batch_hold_ms(const lii_poller *p)
{
    return p->options.window_ms + p->timeout_ms;
}

static void end_batches(lii_poller *p, uint64_t now_ms)
{
    lii_polled_batch *batch, *next;

    pthread_mutex_lock(&p->mapping->registry->lock);
    batch = p->answered;
    p->answered = NULL;
    p->last_answered = NULL;
    pthread_mutex_unlock(&p->mapping->registry->lock);
    for (; batch; batch = next) {
        next = batch->next_answered;
        lii_batch_end(batch, now_ms);
    }
}

/* Carries out the plan's actions, but starts no more batches than the workers can take. */
static uint64_t carry_out_for_workers(lii_poller *p, uint64_t now_ms)
{
    uint64_t due_ms;

    if (lii_busy_applies(p)) {
        lii_busy_begin_turn(p, now_ms);
        due_ms = lii_poller_carry_out(p, now_ms);
        return lii_min(due_ms, lii_busy_end_turn(p, now_ms));
    }
    p->plan.n_startable = lii_queued_room(p);
    due_ms = lii_poller_carry_out(p, now_ms);
    if (p->plan.next_up && p->plan.n_startable == 0)
        lii_queued_await(p);
    return due_ms;
}

static uint64_t run_batches(lii_poller *p, int can_run, uint64_t now_ms)
{
    uint64_t due_ms;

    (void)can_run;
    lii_queued_withdraw(p, now_ms);
    lii_marks_look(p, now_ms);
    lii_hold_extend(p, now_ms);
    due_ms = carry_out_for_workers(p, now_ms);
    return lii_min(due_ms, lii_min(lii_marks_due_ms(p), lii_hold_due_ms(p)));
}

static void act_on_batch(lii_poller *p, const lii_action *a, uint64_t now_ms)
{
    (void)p;
    if (a->kind != LII_ACTION_STOP)
        lii_batch_begin(a, now_ms);
}

static void describe_batches(lii_partition *partition, lii_held *h)
{
    for (lii_polled_batch *b = partition->batches; b; b = b->next) {
        const lii_plan_record *first = b->slot.first;
        size_t n_passed = 0;
        int is_older = h->blockage.since_ms == 0 || b->blockage.since_ms < h->blockage.since_ms;

        for (; first && lii_record_of(first)->is_settled; first = first->behind)
            n_passed++;
        if (b->is_in_flight && !b->poller->mapping->registry->is_real_time)
            lii_marks_note_simulated(b);
        h->n += (int64_t)(b->slot.n - n_passed);
        if (first && lii_record_of(first)->item->arrival_ms < h->arrival_ms)
            h->arrival_ms = lii_record_of(first)->item->arrival_ms;
        if (b->blockage.since_ms != 0 && is_older)
            h->blockage = b->blockage;
    }
}

const lii_poller_mode lii_batch_mode = { .hold_ms = batch_hold_ms,
                                         .take_results = end_batches,
                                         .run = run_batches,
                                         .act = act_on_batch,
                                         .describe = describe_batches };

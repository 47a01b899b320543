/* plan_check.c - the invariants of a plan. The other files of the plan call these functions after each transition, in
 * builds that have assertions. Long lists are not walked, so that such builds can run the tests with large inputs. */
#include "mapping/plan/slot.h"

enum { PARTITIONS_WALKED = 16, RECORDS_WALKED = 64 };

static void check_parts(const lii_plan_slot *slot)
{
    size_t n_parted = 0;
    uint32_t i;

    LII_ASSERT(slot->n_parts <= LII_PARTS_MOST);
    if (slot->n_parts == 0)
        return;
    for (i = 0; i < slot->n_parts; i++)
        n_parted += slot->parts[i].n;
    LII_ASSERT(n_parted == slot->n_parted);
    LII_ASSERT(n_parted <= slot->n);
}

void lii_slot_check(const lii_plan_slot *slot)
{
    const lii_plan_record *r;
    size_t n = 0;

    check_parts(slot);
    if (slot->state == LII_BATCH_RUNS || slot->state == LII_BATCH_JOINS)
        LII_ASSERT(slot->n_parts > 0);
    if (slot->state == LII_BATCH_DISCARDS)
        LII_ASSERT(slot->n_discarded <= slot->n);
    if (slot->last_call != LII_LAST_NONE)
        LII_ASSERT(slot->has_tumbling);
    if (slot->n > RECORDS_WALKED)
        return;
    for (r = slot->first; r; r = r->behind) {
        LII_ASSERT(!r->is_finished || slot->state == LII_BATCH_RUNS || slot->state == LII_BATCH_JOINS);
        LII_ASSERT(r->behind || r == slot->last);
        n++;
    }
    LII_ASSERT(n == slot->n);
}

static void check_partition_records(const lii_plan_partition *partition)
{
    const lii_plan_record *r;
    size_t n = 0;
    size_t bytes = 0;

    if (partition->n > RECORDS_WALKED)
        return;
    for (r = partition->first; r; r = r->next) {
        LII_ASSERT(r->next || r == partition->last);
        n++;
        bytes += r->size;
    }
    LII_ASSERT(n == partition->n);
    LII_ASSERT(bytes == partition->bytes);
}

static void check_tasks(const lii_plan_partition *partition)
{
    size_t n = 0;
    size_t n_out = 0;
    size_t n_ready = 0;
    size_t n_failing = 0;

    if (partition->tasks.n > RECORDS_WALKED)
        return;
    for (const lii_plan_task *t = partition->tasks.last; t; t = t->earlier) {
        LII_ASSERT(!t->record->is_finished);
        LII_ASSERT(!t->is_leading || lii_plan_task_is_first(t));
        LII_ASSERT(t->is_out || !t->behind || !t->behind->is_out); /* no task overtakes one of its key */
        if (t->is_ready)
            n_ready += t->key ? t->of_key.n : 1;
        n++;
        if (t->is_out)
            n_out++;
        if (t->has_failed) {
            n_failing++;
            LII_ASSERT((t == partition->tasks.failing) == (n_failing == partition->tasks.n_failing)); /* the oldest */
        }
    }
    LII_ASSERT(n == partition->tasks.n);
    LII_ASSERT(n_ready == partition->tasks.n_ready);
    LII_ASSERT(n_out == partition->n_busy);
    LII_ASSERT(n_failing == partition->tasks.n_failing);
    LII_ASSERT(n_failing > 0 || !partition->tasks.failing);
}

/* Returns how many of its slots run a batch. That is 0 for a scaled queue, whose running slots are in no list. */
static uint32_t check_partition(const lii_plan *p, const lii_plan_partition *partition)
{
    uint32_t n_busy = 0;
    uint32_t n_running = 0;
    uint32_t i;

    if (!p->options.is_scaled && !p->options.settles_each)
        check_partition_records(partition);
    if (partition->is_passing) {
        LII_ASSERT(partition->first && partition->first->is_finished);
        LII_ASSERT(partition->state != LII_PARTITION_STOPPED);
    }
    if (p->options.keys) {
        check_tasks(partition);
        return partition->n_busy;
    }
    for (i = 0; i < p->options.n_slots; i++) {
        const lii_plan_slot *slot = partition->slots[i];

        LII_ASSERT(slot->partition == partition);
        lii_slot_check(slot);
        if (slot->state != LII_BATCH_IDLE)
            n_busy++;
        if (slot->state == LII_BATCH_RUNS)
            n_running++;
    }
    if (p->options.is_scaled) {
        LII_ASSERT(!partition->first);
        LII_ASSERT(n_running == 0); /* its first slot only gathers messages */
    } else {
        LII_ASSERT(n_busy == partition->n_busy);
        LII_ASSERT(!partition->waiting && !partition->spare);
    }
    return n_running;
}

void lii_plan_check(const lii_plan *p)
{
    const lii_plan_partition *partition;
    size_t n = 0;
    size_t n_starting = 0;
    size_t n_passing = 0;
    uint32_t n_running = 0;

    LII_ASSERT(p->limit > 0);
    LII_ASSERT(p->n_starting <= p->n_partitions);
    LII_ASSERT(p->n_passing <= p->n_partitions);
    if (p->n_partitions > PARTITIONS_WALKED)
        return;
    for (partition = p->first; partition; partition = partition->next) {
        LII_ASSERT(partition->next || partition == p->last);
        n++;
        n_running += check_partition(p, partition);
        if (!partition->has_position && !partition->is_finished)
            n_starting++;
        if (partition->is_passing)
            n_passing++;
    }
    LII_ASSERT(n == p->n_partitions);
    LII_ASSERT(n_starting == p->n_starting);
    LII_ASSERT(n_passing == p->n_passing);
    if (p->options.is_scaled && !p->options.keys)
        LII_ASSERT(p->n_running <= p->n_batches);
    else if (p->options.keys)
        LII_ASSERT(p->n_running <= n_running && n_running <= p->n_running * p->options.batch_size);
    else
        LII_ASSERT(p->n_running == n_running);
}

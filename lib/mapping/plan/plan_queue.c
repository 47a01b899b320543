/* plan_queue.c - the part of the plan for queues whose batches run concurrently, such as SQS standard and FIFO queues.
 * plan.c calls it.
 *
 * Messages are gathered in the first slot of the queue, and only while scale.c has room for another batch (ESM-76). A
 * batch that is due moves to a spare slot, and the poller is asked for a new slot when there is none. A running slot is
 * in no list, so the cost of an action does not depend on how many batches run. */
#include "mapping/plan/slot.h"

/* a batch that is due waits for at most so many fetches whose messages are all filtered out */
enum { FETCHES_MOST = 1000 };

void lii_plan_add_slot(lii_plan_partition *queue, lii_plan_slot *slot)
{
    LII_ASSERT(slot->state == LII_BATCH_IDLE);
    slot->partition = queue;
    slot->next = queue->spare;
    queue->spare = slot;
}

void lii_plan_queue_park(lii_plan *p, lii_plan_slot *slot)
{
    lii_plan_partition *queue = slot->partition;
    lii_plan_slot **link = &queue->waiting;

    if (queue->troubles == 0)
        queue->ready_ms = 0; /* settled messages may have come back, or unblocked their groups */
    if (slot == queue->slots[0])
        return;
    if (!slot->first || queue->state == LII_PARTITION_STOPPED) {
        LII_ASSERT(p->n_batches > 0);
        p->n_batches--;
        lii_plan_add_slot(queue, slot);
        return;
    }
    while (*link)
        link = &(*link)->next;
    slot->next = NULL;
    *link = slot;
}

/* The messages of batches that do not run are visible again at once (ESM-24). */
int lii_plan_queue_give_back(lii_plan_partition *queue, lii_action *a)
{
    lii_plan_slot *slot = queue->waiting ? queue->waiting : queue->slots[0];

    if (!slot->first)
        return 0;
    if (queue->waiting)
        queue->waiting = slot->next;
    slot->n_parts = 0;
    return lii_slot_discard(slot, slot->n, LII_DISCARD_UNWANTED, a);
}

/* Messages that do not fit into the event open the next batch (ESM-51). Those of a FIFO queue move along and run after
 * the batch, because they may belong to its groups. */
static int start_batch(lii_plan *p, lii_plan_partition *queue, uint64_t now_ms, lii_action *a)
{
    lii_plan_slot *from = queue->slots[0];
    lii_plan_slot *slot = queue->spare;
    size_t i;

    LII_ASSERT(p->n_batches + p->n_before < p->limit);
    LII_ASSERT(from->cut.n > 0);
    queue->spare = slot->next;
    queue->n_fetches = 0;
    slot->first = from->first;
    slot->last = from->last;
    slot->n = p->options.is_fifo ? from->n : from->cut.n;
    slot->cut = from->cut;
    slot->refusals = 0;
    if (slot->n < from->n) {
        slot->last = slot->first;
        for (i = 1; i < slot->n; i++)
            slot->last = slot->last->behind;
    }
    from->first = slot->last->behind;
    slot->last->behind = NULL;
    from->n -= slot->n;
    from->since_ms = now_ms;
    lii_slot_cut(p, from);
    p->n_batches++;
    if (p->n_startable != UINT32_MAX)
        p->n_startable--;
    return lii_slot_invoke(p, slot, a);
}

/* wanted tells a remote source how many messages to request ahead. Without a window, a batch that has begun does not
 * wait for them. A FIFO queue that is gathering requests only what its batch lacks, because messages that are received
 * together must not be split. */
static int fetch(const lii_plan *p, lii_plan_partition *queue, uint32_t room, lii_action *a)
{
    size_t n = queue->slots[0]->n;
    size_t lack = p->options.batch_size - n;

    if (n > 0)
        queue->n_fetches++;
    if (n == 0 || p->options.window_ms > 0)
        a->wanted = lack;
    else
        a->wanted = 0;
    if (n == 0 || !p->options.is_fifo)
        a->wanted += (room - 1) * p->options.batch_size;
    if (lack > p->options.fetch_max)
        lack = p->options.fetch_max;
    return lii_action_set(a, LII_ACTION_FETCH, queue, lack);
}

int lii_plan_queue_next(lii_plan *p, lii_plan_partition *queue, uint64_t now_ms, lii_action *a)
{
    lii_plan_slot *gathering = queue->slots[0];
    lii_plan_slot **link;
    uint32_t room = lii_scale_room(p, now_ms);
    int is_due, must_start;

    for (link = &queue->waiting; *link; link = &(*link)->next)
        if (lii_slot_next(p, *link, now_ms, a)) {
            *link = (*link)->next;
            return 1;
        }
    if (gathering->first && lii_slot_expire(gathering, now_ms, a))
        return 1;
    if (room > p->n_startable)
        room = p->n_startable;
    if (room == 0)
        return 0;
    is_due = gathering->first &&
             (gathering->cut.is_closed || lii_is_due(gathering->since_ms + p->options.window_ms, now_ms, a));
    must_start = is_due && (p->options.is_fifo || queue->n_fetches >= FETCHES_MOST);
    if (!gathering->cut.is_closed && !must_start && lii_is_due(queue->ready_ms, now_ms, a))
        return fetch(p, queue, room, a);
    if (!is_due || lii_plan_awaits_caller(p))
        return 0;
    if (queue->spare)
        return start_batch(p, queue, now_ms, a);
    if (queue->troubles > 0 && !lii_is_due(queue->ready_ms, now_ms, a))
        return 0;
    return lii_action_set(a, LII_ACTION_ADD_SLOT, queue, 0);
}

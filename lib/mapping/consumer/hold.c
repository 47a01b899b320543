/* hold.c - keeps the messages that a consumer holds invisible in their queue, by the rule of steps/hold.c, and gives
 * them back. The mapping's turn calls it. */
#include "mapping/consumer/consumer.h"

enum {
    LOOK_MS = 5000,
    FIRST_MS = 30000,
    HELD_MOST_MS = 11 * 3600000, /* SQS hides a message for 12 hours at most */
    AT_ONCE = 64
};

uint64_t lii_consumer_hold_ms(const lii_poller *p)
{
    return lii_hold_can_extend(p) ? FIRST_MS + lii_hold_blocked_ms(p) : p->timeout_ms;
}

void lii_task_hold(const lii_poller *p, lii_task *task, lii_plan_record *record)
{
    task->received_ms = lii_engine_steady_ms(p->engine);
    task->hidden_until_ms = record->until_ms;
    if (lii_hold_can_extend(p))
        record->until_ms = task->received_ms + HELD_MOST_MS;
}

uint64_t lii_task_held_until_ms(const lii_consumer *c, const lii_task *task)
{
    uint64_t most_ms = c->settings->ops.hold_most_ms;

    return most_ms > 0 ? task->received_ms + most_ms : task->plan.record->until_ms;
}

static int has_lapsed_message(const lii_plan_partition *queue, uint64_t now_ms)
{
    for (lii_plan_task *t = queue->tasks.first; t; t = t->later)
        if (!t->is_out && (lii_task_of(t)->hidden_until_ms <= now_ms || t->record->until_ms <= now_ms))
            return 1;
    return 0;
}

/* Renews the visibility timeouts that end soon, and shortens those that are the queue's own long one. */
static void extend_queue(const lii_partition *queue, uint64_t now_ms)
{
    lii_hold_rule rule = lii_hold_rule_at(queue->poller, now_ms);
    const li_item *items[AT_ONCE];
    size_t n = 0;

    for (lii_plan_task *t = queue->plan.tasks.first; t; t = t->later) {
        int ends_soon = lii_task_of(t)->hidden_until_ms < rule.least_ms;
        int ends_late = lii_task_of(t)->hidden_until_ms > rule.most_ms;

        if ((ends_soon || ends_late) && !lii_task_of(t)->is_acknowledged) {
            lii_task_of(t)->hidden_until_ms = now_ms + rule.extended_ms;
            items[n++] = lii_task_item(t);
        }
        if (n == AT_ONCE || !t->later) {
            lii_settle(queue, items, n, LI_SETTLE_EXTEND, rule.extended_ms);
            n = 0;
        }
    }
}

/* Once the queue has taken a waiting message back, all waiting ones are given back, so that each group comes again in order. */
uint64_t lii_consumer_extend(lii_consumer *c, uint64_t now_ms)
{
    lii_poller *p = c->poller;

    if (!p->options.is_queue || p->plan.bytes == 0)
        return UINT64_MAX;
    if (now_ms < c->extend_ms)
        return c->extend_ms;
    for (lii_plan_partition *each = p->plan.first; each; each = each->next) {
        if (has_lapsed_message(each, now_ms))
            lii_consumer_give_back(lii_partition_of(each), lii_plan_tasks_drop(&p->plan, each, 0));
        if (lii_hold_can_extend(p))
            extend_queue(lii_partition_of(each), now_ms);
    }
    c->extend_ms = now_ms + LOOK_MS;
    return c->extend_ms;
}

/* A running batch may have messages that are deleted already. */
void lii_consumer_give_back(const lii_partition *queue, const lii_plan_task *tasks)
{
    const li_item *items[AT_ONCE];
    size_t n = 0;

    for (const lii_plan_task *t = tasks; t; t = t->next) {
        if (!((const lii_task *)(const void *)t)->is_acknowledged)
            items[n++] = lii_task_item(t);
        if (n == AT_ONCE || !t->next) {
            lii_settle_return(queue, items, n);
            n = 0;
        }
    }
}

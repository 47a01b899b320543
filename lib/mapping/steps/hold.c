/* hold.c - keeps a queue's messages invisible while their mapping holds them, in an engine that keeps work. A batch has no
 * fixed duration there, because each record has the whole timeout and a handler may outlast it. So a short visibility
 * timeout is extended again and again, and the messages return soon after a crash.
 *
 * batches.c calls it in the mapping's turn. consumer/hold.c applies the same rule to a consumer's tasks. */
#include "mapping/poller.h"

enum {
    MARGIN_MS = 20000, /* a message is extended when less than this is left */
    EXTENDED_MS = 60000,
    SLACK_MS = 5000, /* a visibility timeout is shortened only by more than this */
    AT_ONCE = 64
};

/* ---- the rule */

int lii_hold_can_extend(const lii_poller *p)
{
    const li_source_ops *ops = &p->mapping->ops;

    return p->options.is_queue && (ops->caps & LI_SOURCE_LEASED) && (ops->change || ops->extend);
}

/* Without the spare thread, a running handler can keep the mapping from extending anything. */
int lii_hold_can_block(const lii_poller *p)
{
    int has_spare = lii_engine_is_threaded(p->engine) && p->mapping->timer.urgency;

    return !has_spare && p->mapping->registry->is_real_time;
}

uint64_t lii_hold_blocked_ms(const lii_poller *p)
{
    return lii_hold_can_block(p) ? p->timeout_ms : 0;
}

lii_hold_rule lii_hold_rule_at(const lii_poller *p, uint64_t now_ms)
{
    uint64_t blocked_ms = lii_hold_blocked_ms(p);

    return (lii_hold_rule){ .least_ms = now_ms + MARGIN_MS + blocked_ms,
                            .most_ms = now_ms + EXTENDED_MS + SLACK_MS + blocked_ms,
                            .extended_ms = EXTENDED_MS + blocked_ms };
}

/* ---- the batches of a mapping */

int lii_hold_applies(const lii_poller *p)
{
    return !p->consumer && p->options.is_scaled && lii_engine_keeps_work(p->engine) && lii_hold_can_extend(p);
}

uint64_t lii_hold_visibility_ms(const lii_poller *p)
{
    li_mapping *m = p->mapping;
    uint64_t hidden_ms;

    pthread_mutex_lock(&m->registry->lock);
    hidden_ms = m->locked.hidden_ms;
    pthread_mutex_unlock(&m->registry->lock);
    return hidden_ms;
}

/* A local queue shows held messages after a crash by itself. If a queue's own visibility timeout is unknown, a failed
 * message could not get it back. */
static lii_hold_rule batch_rule_at(const lii_poller *p, uint64_t now_ms)
{
    lii_hold_rule rule = lii_hold_rule_at(p, now_ms);

    if (p->mapping->is_local || lii_hold_visibility_ms(p) == UINT64_MAX)
        rule.most_ms = UINT64_MAX;
    return rule;
}

/* A short visibility timeout is not extended before half of it is over, because most batches have ended by then. */
static void plan_next_look(lii_poller *p, const lii_plan_record *r, uint64_t now_ms)
{
    uint64_t left_ms = r->until_ms - now_ms;
    uint64_t due_ms = left_ms > 2 * MARGIN_MS ? r->until_ms - MARGIN_MS + 1 : now_ms + left_ms / 2 + 1;

    if (r->until_ms <= now_ms || r->until_ms == UINT64_MAX)
        return;
    if (p->extend_ms == 0 || due_ms < p->extend_ms)
        p->extend_ms = due_ms;
}

/* The messages that are to be extended in one call. */
typedef struct extension {
    const lii_partition *queue;
    lii_hold_rule rule;
    uint64_t now_ms;
    size_t n;
    lii_polled_record *records[AT_ONCE];
} extension;

static void send_extension(extension *e)
{
    const li_item *items[AT_ONCE];
    li_status status;

    for (size_t i = 0; i < e->n; i++)
        items[i] = e->records[i]->item;
    status = lii_settle_hide(e->queue, items, e->n, e->rule.extended_ms);
    for (size_t i = 0; i < e->n; i++) {
        if (status == LI_OK) {
            e->records[i]->plan.until_ms = e->now_ms + e->rule.extended_ms;
            e->records[i]->is_extended = 1;
        }
        plan_next_look(e->queue->poller, &e->records[i]->plan, e->now_ms);
    }
    e->n = 0;
}

/* A message whose visibility timeout has ended is the queue's again. */
static void look_at_message(extension *e, lii_plan_record *r)
{
    lii_polled_record *record = (lii_polled_record *)(void *)r;

    if (r->is_finished || record->is_settled || r->until_ms <= e->now_ms || r->until_ms == UINT64_MAX)
        return;
    if (r->until_ms >= e->rule.least_ms && r->until_ms <= e->rule.most_ms) {
        plan_next_look(e->queue->poller, r, e->now_ms);
        return;
    }
    e->records[e->n++] = record;
    if (e->n == AT_ONCE)
        send_extension(e);
}

static void finish_extension(extension *e)
{
    if (e->n > 0)
        send_extension(e);
}

/* A long visibility timeout is shortened at once, and a short one is left for a later look. */
void lii_hold_fetched(const lii_partition *queue, lii_fetched *f, uint64_t now_ms)
{
    extension e = { .queue = queue, .rule = batch_rule_at(queue->poller, now_ms), .now_ms = now_ms };

    e.rule.least_ms = 0;
    for (size_t i = 0; i < f->refs; i++)
        look_at_message(&e, &f->records[i].plan);
    finish_extension(&e);
}

static void update_batch_end(lii_polled_batch *b)
{
    const lii_plan_record *r = b->slot.first;
    uint64_t until_ms = UINT64_MAX;

    for (size_t i = 0; i < b->n; i++, r = r->behind)
        if (!lii_record_of(r)->is_settled && r->until_ms < until_ms)
            until_ms = r->until_ms;
    atomic_store(&b->until_ms, until_ms);
}

static void extend_batches(const lii_partition *queue, uint64_t now_ms)
{
    extension e = { .queue = queue, .rule = batch_rule_at(queue->poller, now_ms), .now_ms = now_ms };

    for (lii_polled_batch *b = queue->batches; b; b = b->next)
        for (lii_plan_record *r = b->slot.first; r; r = r->behind)
            look_at_message(&e, r);
    finish_extension(&e);
    for (lii_polled_batch *b = queue->batches; b; b = b->next)
        if (b->is_in_flight)
            update_batch_end(b);
}

static void extend_all(lii_poller *p, uint64_t now_ms)
{
    p->extend_ms = 0;
    for (lii_plan_partition *each = p->plan.first; each; each = each->next)
        if (each->state != LII_PARTITION_STOPPED)
            extend_batches(lii_partition_of(each), now_ms);
}

void lii_hold_extend(lii_poller *p, uint64_t now_ms)
{
    if (p->extend_ms != 0 && p->extend_ms <= now_ms)
        extend_all(p, now_ms);
}

uint64_t lii_hold_due_ms(lii_poller *p)
{
    int holds_messages = p->plan.n_batches > 0 || (p->plan.first && p->plan.first->slots[0]->first);

    if (!holds_messages && p->plan.n_partitions <= 1)
        p->extend_ms = 0;
    return p->extend_ms != 0 ? p->extend_ms : UINT64_MAX;
}

void lii_hold_before_handler(lii_polled_batch *b, uint64_t now_ms)
{
    lii_poller *p = b->poller;
    uint64_t blocked_ms = lii_hold_blocked_ms(p);

    b->blocks_turn = blocked_ms > 0;
    if (b->blocks_turn && atomic_load(&b->until_ms) < now_ms + blocked_ms + MARGIN_MS / 2)
        extend_all(p, now_ms);
}

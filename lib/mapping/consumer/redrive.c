/* redrive.c - LI_CONSUME_QUEUE_DEAD_LETTERS: leaves a message without attempts to its queue. dispatch.c passes each task
 * through it.
 *
 * A redrive policy moves a message only when its receives are used up, so the consumer remembers it, and returns it each
 * time without running it. The rest of its FIFO group runs meanwhile, and is never returned with it, which would use up
 * their receives too.
 *
 * On RabbitMQ, the flag makes ordinary dead letters in the queue NAME-dead, because a rejection is no confirmed copy. */
#include "base/sha256.h"
#include "mapping/consumer/consumer.h"

enum { REMEMBERED = 4096, UNMOVED_WAITS = 7 /* backoffs, which take two minutes */ };

typedef struct spent_message {
    uint8_t id[LII_SHA256_SIZE]; /* the digest of its ID */
    uint64_t n_receives;         /* when it was last returned */
    uint64_t n_returns;
} spent_message;

/* Nothing tells when a message has moved, so the newest entry replaces the oldest. */
struct lii_spent_messages {
    size_t n_added;
    spent_message messages[REMEMBERED];
};

static void hash_id(const li_item *item, uint8_t id[LII_SHA256_SIZE])
{
    lii_sha256(item->identifier.ptr, item->identifier.len, id);
}

static spent_message *find_spent(lii_spent_messages *r, const li_item *item)
{
    uint8_t id[LII_SHA256_SIZE];

    hash_id(item, id);
    for (size_t i = 0; i < r->n_added && i < REMEMBERED; i++)
        if (memcmp(r->messages[i].id, id, sizeof id) == 0)
            return &r->messages[i];
    return NULL;
}

static spent_message *find_or_add(lii_spent_messages *r, const li_item *item)
{
    spent_message *m = find_spent(r, item);

    if (m)
        return m;
    m = &r->messages[r->n_added++ % REMEMBERED];
    *m = (spent_message){ 0 };
    hash_id(item, m->id);
    return m;
}

static void return_message(const lii_consumer *c, const lii_task *task, spent_message *m)
{
    const li_item *item = lii_task_item(&task->plan);

    m->n_receives = c->settings->ops.count_receives(item);
    m->n_returns++;
    lii_settle(lii_partition_of(task->plan.partition), &item, 1, LI_SETTLE_RETRY, 0);
}

/* Returns NULL, or the reason why the message has to wait. */
static const char *hand_over(lii_consumer *c, const lii_task *task)
{
    spent_message *m;

    if (!c->settings->ops.max_receives || c->settings->ops.max_receives(lii_consumer_source(c)) == 0)
        return "the queue has no redrive policy; give it one, or replace queue_dead_letters with dead_letters";
    if (task->is_unmoved && task->plan.n_unsent < UNMOVED_WAITS)
        return "check that the dead-letter queue of the redrive policy exists and is not full";
    if (!c->redrive)
        c->redrive = lii_zalloc(c->poller->allocator, sizeof *c->redrive);
    if (!c->redrive)
        return li_strerror(LI_E_NOMEM);
    m = find_or_add(c->redrive, lii_task_item(&task->plan));
    if (!task->is_unmoved)
        m->n_returns = 0;
    return_message(c, task, m);
    return NULL;
}

static void hold_unmoved(lii_consumer *c, lii_task *task, uint64_t now_ms)
{
    static const char error[] = "it has no attempts left, but the queue's redrive policy has not moved it";

    task->error = lii_copy_text(c->poller->allocator, error, sizeof error - 1);
    task->failed_ms = now_ms;
    task->is_unmoved = 1;
    lii_plan_task_failed(&c->poller->plan, &task->plan, LII_FAILURE_FINAL, UINT64_MAX, now_ms);
}

/* A message that an operator has moved back runs again. Its receive count has started over. */
static int return_again(lii_consumer *c, lii_task *task, uint64_t now_ms)
{
    const li_item *item = lii_task_item(&task->plan);
    spent_message *m = find_spent(c->redrive, item);

    if (!m || c->settings->ops.count_receives(item) <= m->n_receives)
        return 0;
    if (m->n_returns > c->settings->ops.max_receives(lii_consumer_source(c))) {
        hold_unmoved(c, task, now_ms);
        return 1;
    }
    return_message(c, task, m);
    lii_plan_task_finished(&c->poller->plan, &task->plan, 0);
    return 1;
}

/* Returns 1 if the batch has messages that may have to be returned again, which then come singly. */
static int separate_spent(lii_consumer *c, lii_plan_task *batch)
{
    int has_spent = 0;

    for (lii_plan_task *t = batch; t; t = t->with) {
        if (lii_task_of(t)->past.interruptions == 0 || !find_spent(c->redrive, lii_task_item(t)))
            continue;
        t->batch_most = 1;
        has_spent = 1;
    }
    if (has_spent)
        lii_call_regroup(c, batch);
    return has_spent;
}

int lii_redrive_take(lii_consumer *c, lii_task *task, uint64_t now_ms)
{
    const char *error;

    if (!(c->settings->options.flags & LI_CONSUME_QUEUE_DEAD_LETTERS) || c->settings->has_destination)
        return 0;
    if (task->plan.with)
        return c->redrive && separate_spent(c, &task->plan);
    if (!task->plan.is_spent)
        return c->redrive && task->past.interruptions > 0 && return_again(c, task, now_ms);
    error = hand_over(c, task);
    if (error) {
        lii_task_keep_letter(c, task, error, now_ms);
        return 1;
    }
    if (!task->is_unmoved)
        lii_task_count_letter(c, task);
    lii_partition_of(task->plan.partition)->work_ms = now_ms;
    c->poller->progress_ms = now_ms;
    lii_plan_task_finished(&c->poller->plan, &task->plan, 0);
    return 1;
}

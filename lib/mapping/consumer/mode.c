/* mode.c - the poller's mode for a consumer. The shared steps reach this folder only through its table. */
#include "base/log.h"
#include "base/table.h"
#include "mapping/consumer/consumer.h"

enum { FIRST_GUESS_MS = 100 };

static li_status open_tasks(lii_poller *p, li_error *err)
{
    const li_mapping *m = p->mapping;
    const li_consume_options *o = &m->consumer->options;
    lii_consumer *c;

    if (lii_lease_is_needed(p))
        return lii_error(err, LI_E_NOTSUP, LI_DETAIL_MAPPING_SOURCE, m->info.source_arn,
                         "engines that share a database need a stored mapping for this stream; use li_mapping_create");
    if (m->consumer->ops.recall && !m->consumer->has_part && !m->is_local)
        m->consumer->ops = (lii_consumer_ops){ 0 }; /* an endpoint serves the local queue's ARN */
    c = lii_zalloc(p->allocator, sizeof *c);
    if (!c)
        return lii_no_memory(err, "a consumer");
    if (m->consumer->has_part && !m->registry->is_real_time)
        lii_log(
            lii_mapping_logger(m), LI_LOG_WARN,
            "%s: the engine has a virtual clock, so it reads %s only while you advance that; in C++, give the engine a number of workers",
            m->name, m->info.source_arn);
    c->poller = p;
    c->settings = m->consumer;
    c->average_ns = FIRST_GUESS_MS * LI_MS_NS;
    pthread_mutex_init(&c->lock, NULL);
    p->consumer = c;
    atomic_fetch_add(&m->registry->n_consumers, 1);
    p->options.keys = c->keys;
    p->options.batch_size = o->batch_size;
    p->options.gather_ms = lii_consumer_has_batches(c) ? o->batch_wait_ms : 0;
    p->options.is_in_order = (o->flags & LI_CONSUME_IN_ORDER) != 0;
    p->options.is_scaled = p->options.is_queue;
    p->options.settles_each = p->options.is_queue || c->settings->ops.finish;
    p->options.frees_by_fetch = p->options.settles_each && !m->is_local;
    p->options.least_running = LII_PARALLEL_MOST;
    p->options.max_attempts = o->attempts;
    p->options.has_dead_letters = c->settings->has_dead_letters;
    p->options.ahead_bytes = o->memory_bytes < SIZE_MAX ? (size_t)o->memory_bytes : SIZE_MAX;
    return lii_pacer_attach(m->engine, m->name, &p->mapping->pacer, err);
}

static void close_tasks(lii_poller *p)
{
    lii_consumer *c = p->consumer;

    if (!c)
        return;
    atomic_fetch_sub(&p->mapping->registry->n_consumers, 1);
    lii_runners_free(c);
    lii_suspects_close(c);
    lii_pacer_detach(&p->mapping->pacer);
    pthread_mutex_destroy(&c->lock);
    lii_free(p->allocator, c->redrive);
    lii_free(c->poller->allocator, c);
}

static void init_task(const lii_poller *p, lii_fetched *f, size_t i)
{
    lii_task *task = &f->tasks[i];
    lii_polled_record *record = &f->records[i];
    li_slice key = lii_item_key(p->mapping, record->item);

    task->plan.key = key.ptr;
    task->plan.key_len = key.len;
    if (key.ptr)
        task->plan.hash = lii_hash(key.ptr, key.len);
    if (p->consumer->settings->ops.recall)
        task->past = p->consumer->settings->ops.recall(record->item);
    task->plan.attempts = task->past.attempts;
    if (task->past.is_overdue)
        lii_task_make_overdue(p->consumer, task);
    record->plan.task = &task->plan;
    record->plan.size += sizeof *task + sizeof *record + sizeof *record->item;
    if (p->options.is_queue)
        lii_task_hold(p, task, &record->plan);
}

static void free_tasks(const lii_poller *p, lii_fetched *f)
{
    for (size_t i = 0; i < f->fetch.n; i++) {
        lii_free(p->allocator, f->tasks[i].error);
        lii_free(p->allocator, f->tasks[i].result.error);
    }
}

/* During a shutdown, a handler can outlast the revocation of its partition. The group must not assign others meanwhile. */
static void leave_if_revoked(lii_poller *p)
{
    const li_mapping *m = p->mapping;
    const lii_plan_partition *each = p->plan.first;
    int has_group = m->consumer->has_part && (m->ops.caps & LI_SOURCE_REVOKES) && !p->options.is_queue && m->ops.stop;

    if (!p->is_stopping)
        p->has_left = 0;
    if (!p->is_stopping || p->has_left || !has_group || p->plan.n_running == 0)
        return;
    while (each && each->state == LII_PARTITION_STOPPED)
        each = each->next;
    if (each)
        return;
    m->ops.stop(m->source.self, NULL);
    p->has_left = p->has_partitions = 1;
}

static void follow_pause(lii_consumer *c, uint64_t now_ms)
{
    lii_poller *p = c->poller;

    if (p->plan.is_paused)
        p->paused_ms = now_ms;
    if (c->is_held != p->plan.is_held && c->settings->ops.set_held)
        c->settings->ops.set_held(lii_consumer_source(c), p->plan.is_held);
    if (c->is_held && !p->plan.is_held && c->settings->ops.remember)
        c->suspects.awaits_marks = 1;
    c->is_held = p->plan.is_held;
    if (c->is_paused == p->plan.is_paused)
        return;
    lii_suspects_note_pause(c, now_ms);
    if (c->settings->ops.set_paused)
        c->settings->ops.set_paused(lii_consumer_source(c), p->plan.is_paused);
    c->is_paused = p->plan.is_paused;
}

static void ask_about_gaps(const lii_consumer *c)
{
    const lii_consumer_ops *ops = &c->settings->ops;

    for (lii_plan_partition *each = c->poller->plan.first; each && ops->stores_gaps; each = each->next)
        if (each->tasks.n > 0)
            each->tasks.may_keep_gaps = ops->stores_gaps(lii_consumer_source(c), &lii_partition_of(each)->lane);
}

/* It warns again only after half of the budget has become free. */
static void watch_budget(lii_consumer *c)
{
    const lii_plan *plan = &c->poller->plan;

    if (plan->bytes < plan->options.ahead_bytes / 2)
        c->is_full = 0;
    if (plan->bytes < plan->options.ahead_bytes)
        return;
    for (lii_plan_partition *each = plan->first; each && !c->is_full; each = each->next) {
        c->is_full = each->tasks.n_retried > 0 && lii_plan_is_over_budget(plan, each);
        if (c->is_full)
            lii_incident_report(
                c->poller->mapping, LII_INCIDENT_WARNING, 1,
                " reads no more of %s, because the memory budget is full while records wait for a retry",
                lii_partition_of(each)->id);
    }
}

/* Whether a batch would wait in vain. A shutdown that still starts batches only drains a local source. */
static int expects_no_more(const lii_consumer *c)
{
    const lii_consumer_ops *ops = &c->settings->ops;

    return li_engine_is_stopping(c->poller->engine) || (ops->is_full && ops->is_full(lii_consumer_source(c)));
}

/* The source knows whether it is full only after the fetches. */
static uint64_t carry_out(lii_poller *p, uint64_t now_ms)
{
    uint64_t due_ms = lii_breaker_carry_out(p->consumer, now_ms);

    if (p->plan.n_offered == 0 || p->plan.n_startable == 0 || !expects_no_more(p->consumer))
        return due_ms;
    p->plan.is_hurried = 1;
    due_ms = lii_breaker_carry_out(p->consumer, now_ms);
    p->plan.is_hurried = 0;
    return due_ms;
}

/* A consumer that stops still fills the gaps that it cannot store. That needs its handler, or in poll mode the callers, which a
 * shutdown has sent away. */
static int may_fill_gaps(lii_poller *p)
{
    return lii_poller_can_invoke(p) && !(p->pulled && p->is_stopping) && !lii_engine_skips_callbacks(p->engine);
}

static uint64_t run_tasks(lii_poller *p, int can_run, uint64_t now_ms)
{
    uint64_t due_ms, own_ms;

    p->plan.may_finish = can_run || may_fill_gaps(p);
    follow_pause(p->consumer, now_ms);
    ask_about_gaps(p->consumer);
    lii_consumer_begin_turn(p->consumer, now_ms);
    due_ms = carry_out(p, now_ms);
    watch_budget(p->consumer);
    leave_if_revoked(p);
    own_ms = lii_consumer_end_turn(p->consumer, now_ms);
    if (p->consumer->settings->ops.store)
        p->consumer->settings->ops.store(p->mapping->source.self);
    return own_ms < due_ms ? own_ms : due_ms;
}

static void act_on_tasks(lii_poller *p, const lii_action *a, uint64_t now_ms)
{
    if (a->kind == LII_ACTION_RUN)
        lii_consumer_run(p->consumer, a, now_ms);
    else if (a->kind == LII_ACTION_RETURN)
        lii_consumer_give_back(lii_partition_of(a->partition), a->tasks);
    else if (a->partition->n_busy > 0) /* a STOP at its deadline */
        lii_consumer_withdraw(p->consumer);
}

static void give_back_all(lii_poller *p)
{
    for (lii_plan_partition *each = p->plan.first; each && p->options.is_queue; each = each->next)
        lii_consumer_give_back(lii_partition_of(each), lii_plan_tasks_drop(&p->plan, each, 1));
}

const lii_poller_mode lii_consumer_mode = { .task_size = sizeof(lii_task),
                                            .open = open_tasks,
                                            .close = close_tasks,
                                            .hold_ms = lii_consumer_hold_ms,
                                            .init_task = init_task,
                                            .free_tasks = free_tasks,
                                            .take_results = lii_consumer_take_results,
                                            .run = run_tasks,
                                            .act = act_on_tasks,
                                            .give_back = give_back_all,
                                            .describe = lii_consumer_describe };

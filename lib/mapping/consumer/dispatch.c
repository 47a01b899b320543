/* dispatch.c - keeps a consumer's queue of calls filled, and starts runners for them. mode.c calls it in each turn. */
#include "base/list.h"
#include "base/log.h"
#include "mapping/consumer/consumer.h"

enum {
    TICK_MS = 5,         /* while tasks are queued, results are collected this often */
    QUEUED_MOST = 256,   /* besides one task for each runner */
    RUNNER_NS = 8000,    /* the turn's work for a record limits how many runners a quick handler can use */
    CALLS_MOST = 2048,   /* more than a turn can hand out */
    LOOK_MS = 50,        /* while tasks wait for something that asks for no turn */
    GATHERED_QUEUES = 4, /* so many times the queue covers the suspects in a source's prefetch */
    LETTER_MS = 5000,    /* how long a shutdown waits for a dead letter */
    SLOW_MS = 100,       /* of a handler that delays other consumers */
    NO_MEMORY_MS = 1000
};

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* ---- the queue */

/* In poll mode, the callers take the place of the workers. */
static uint32_t parallel_of(const lii_consumer *c)
{
    if (c->settings->options.parallel > 0)
        return c->settings->options.parallel;
    return lii_consumer_is_polled(c->settings) ? LII_PARALLEL_MOST : c->n_workers;
}

uint32_t lii_consumer_width(const lii_consumer *c)
{
    return (uint32_t)smaller(parallel_of(c), c->n_workers);
}

/* The queue has a call for each runner, and as many more single records as they finish between two turns. */
static uint64_t queue_size(const lii_consumer *c)
{
    uint64_t width = lii_consumer_width(c);

    if (!c->poller->mapping->registry->is_real_time || lii_consumer_has_batches(c))
        return width;
    return width + smaller(width * TICK_MS * LI_MS_NS / c->average_ns, QUEUED_MOST);
}

static uint32_t what_is_left(uint64_t most, uint32_t used)
{
    return most > used ? (uint32_t)(most - used) : 0;
}

uint32_t lii_consumer_count_unstarted(lii_consumer *c)
{
    uint32_t n;

    pthread_mutex_lock(&c->lock);
    n = c->locked.n_queued;
    pthread_mutex_unlock(&c->lock);
    return n + lii_suspects_count(&c->suspects);
}

/* How many more calls the plan may hand out. The runners count them when they start. */
static uint32_t allowed_calls(lii_consumer *c, uint64_t now_ms)
{
    lii_poller *p = c->poller;
    uint32_t n_unstarted = lii_consumer_count_unstarted(c);
    uint64_t wait_ms = 0;
    size_t n = lii_pacer_allows(&p->mapping->pacer, CALLS_MOST, &wait_ms);

    if (n == 0 || p->limited_ms > now_ms)
        p->limited_ms = now_ms + wait_ms;
    return c->suspects.is_yielding ? 0 : what_is_left(n, n_unstarted);
}

/* When tasks may go on that wait for a limit or for a suspect. */
static uint64_t next_call_ms(const lii_consumer *c, uint64_t now_ms)
{
    const lii_poller *p = c->poller;

    if (c->suspects.alone || lii_suspects_count(&c->suspects) > 0)
        return now_ms + LOOK_MS;
    if (p->plan.n_calls > 0 || p->plan.bytes == 0 || p->plan.is_paused || p->is_stopping)
        return UINT64_MAX;
    if (p->limited_ms > now_ms)
        return p->limited_ms;
    return c->breaker.trial_ms > now_ms ? c->breaker.trial_ms : now_ms + LOOK_MS;
}

/* How many calls the plan may hand out. In poll mode, each needs a caller of its own. A batch keeps filling until it can start. */
static uint32_t room_for_tasks(lii_consumer *c, uint64_t now_ms)
{
    const lii_poller *p = c->poller;
    uint32_t n_invoked = p->plan.n_running - c->n_letters;
    uint32_t n_waiting = c->suspects.others.n + c->suspects.cleared.n;
    uint32_t room;

    pthread_mutex_lock(&c->lock);
    room = what_is_left(queue_size(c), c->locked.n_queued + n_waiting);
    pthread_mutex_unlock(&c->lock);
    if (p->pulled)
        room = n_invoked < parallel_of(c) && n_waiting == 0 ? 1 : 0;
    else if (lii_consumer_has_batches(c))
        room = (uint32_t)smaller(room, what_is_left(parallel_of(c), n_invoked - c->suspects.gathered.n));
    if (c->suspects.gathered.n >= GATHERED_QUEUES * queue_size(c) * p->options.batch_size)
        return 0;
    if (now_ms < c->refused_ms)
        return (uint32_t)smaller(room, what_is_left(c->n_accepted, n_invoked));
    return room;
}

void lii_call_withdraw(lii_consumer *c, lii_plan_task *call)
{
    for (lii_plan_task *t = call; t; t = t->with) {
        lii_suspects_note_return(c, lii_task_of(t), 0);
        lii_plan_task_withdrawn(&c->poller->plan, t);
    }
}

void lii_call_regroup(lii_consumer *c, lii_plan_task *call)
{
    lii_call_withdraw(c, call);
    c->poller->plan.n_calls++;
}

void lii_consumer_withdraw(lii_consumer *c)
{
    lii_poller *p = c->poller;
    lii_plan_task *task, *next;

    pthread_mutex_lock(&c->lock);
    task = c->locked.first;
    c->locked.first = NULL;
    c->locked.last = NULL;
    c->locked.n_queued = 0;
    pthread_mutex_unlock(&c->lock);
    for (; task; task = next) {
        next = task->next;
        if (task->is_spent)
            c->n_letters--;
        lii_call_withdraw(c, task);
    }
    lii_suspects_withdraw(c);
    p->plan.n_startable = room_for_tasks(c, lii_engine_steady_ms(p->engine));
}

void lii_consumer_begin_turn(lii_consumer *c, uint64_t now_ms)
{
    lii_poller *p = c->poller;

    c->n_workers = lii_engine_workers(p->engine);
    if (p->plan.is_held || !p->plan.is_wanted || p->has_revoked)
        lii_consumer_withdraw(c);
    p->has_revoked = 0;
    lii_suspects_begin_turn(c);
    lii_consumer_extend(c, now_ms);
    p->plan.average_ns = c->average_ns;
    p->plan.parallel = parallel_of(c);
    if (c->settings->ops.count_overdue)
        p->plan.n_overdue = c->settings->ops.count_overdue(lii_consumer_source(c));
    if (p->plan.is_held && c->is_move_refused) /* a held plan returns that record, and would fetch it again at once */
        p->plan.n_overdue = 0;
    p->plan.n_calls = allowed_calls(c, now_ms);
    p->plan.n_startable = room_for_tasks(c, now_ms);
}

static void enqueue(lii_consumer *c, const lii_task_list *tasks, uint64_t now_ms)
{
    for (const lii_plan_task *task = tasks->first; task; task = task->next) {
        if (task->is_spent) {
            c->n_letters++;
            c->letter_ms = now_ms;
        }
    }
    pthread_mutex_lock(&c->lock);
    if (c->locked.last) {
        c->locked.last->next = tasks->first;
    } else {
        c->locked.first = tasks->first;
        c->result_ms = now_ms;
    }
    c->locked.last = tasks->last;
    c->locked.n_queued += tasks->n;
    c->locked.is_finishing = c->poller->is_stopping;
    pthread_mutex_unlock(&c->lock);
}

/* In poll mode, there is one task at most. */
static void start_tasks(lii_consumer *c, const lii_task_list *tasks, uint64_t now_ms)
{
    lii_task *first = lii_task_of(tasks->first);

    if (!first)
        return;
    if (!c->poller->pulled || first->plan.is_spent) {
        enqueue(c, tasks, now_ms);
    } else if (!lii_runner_invoke(c, first)) {
        lii_task_set_result(c, first, LII_TASK_REFUSED, li_strerror(LI_E_NOMEM));
        lii_task_post(c, first);
    }
}

void lii_consumer_run(lii_consumer *c, const lii_action *a, uint64_t now_ms)
{
    lii_poller *p = c->poller;
    lii_task_list passed = { 0 };
    lii_plan_task *next;

    for (lii_plan_task *task = a->tasks; task; task = next) {
        next = task->next;
        if (lii_redrive_take(c, lii_task_of(task), now_ms))
            continue;
        if (!lii_suspects_hold(c, lii_task_of(task), now_ms))
            lii_task_list_add(&passed, task);
    }
    start_tasks(c, &passed, now_ms);
    if (p->pulled || passed.n < a->n)
        p->plan.n_startable = room_for_tasks(c, now_ms);
}

/* ---- the end of a turn */

/* More runners would only compete for the queue. That no longer holds once all of them are stuck in their handlers. */
static uint64_t useful_runners(const lii_consumer *c, int is_moving)
{
    return is_moving ? smaller(parallel_of(c), 1 + c->average_ns / RUNNER_NS) : parallel_of(c);
}

/* Returns when the queue needs another look. */
static uint64_t start_runners(lii_consumer *c, uint64_t now_ms)
{
    int is_moving, has_tick;
    uint64_t n;

    pthread_mutex_lock(&c->lock);
    if (c->locked.n_seeking > 0 && c->average_ns < RUNNER_NS) /* that runner may be the one in this turn */
        c->result_ms = now_ms;
    is_moving = c->poller->mapping->registry->is_real_time && now_ms < c->result_ms + TICK_MS;
    n = smaller(what_is_left(smaller(c->locked.n_queued, c->n_workers), c->locked.n_seeking),
                what_is_left(useful_runners(c, is_moving), c->locked.n_active));
    has_tick = (is_moving && c->locked.n_queued > 0) || c->locked.first_result;
    c->locked.has_tick = has_tick;
    pthread_mutex_unlock(&c->lock);
    while (n > 0 && lii_runner_start(c))
        n--;
    if (has_tick)
        return now_ms + TICK_MS;
    return n > 0 ? now_ms + NO_MEMORY_MS : UINT64_MAX;
}

static void warn_of_greed(lii_consumer *c)
{
    const lii_poller *p = c->poller;
    int is_slow = p->mapping->registry->is_real_time && c->n_samples > 0 && c->average_ns >= SLOW_MS * LI_MS_NS;
    int takes_all = c->settings->options.parallel == 0 && !p->pulled && p->plan.n_running >= c->n_workers;

    if (c->is_greedy || !is_slow || !takes_all || atomic_load(&p->mapping->registry->n_consumers) < 2)
        return;
    c->is_greedy = 1;
    lii_log(
        lii_mapping_logger(p->mapping), LI_LOG_WARN,
        "%s: mapping %s occupies all %u workers, so the other consumers wait; set parallel for each, and start as many workers as their sum",
        p->mapping->name, p->mapping->info.uuid, (unsigned)c->n_workers);
}

static void set_in_flight(lii_consumer *c, int is_in_flight)
{
    li_mapping *m = c->poller->mapping;

    if (c->is_in_flight == is_in_flight)
        return;
    c->is_in_flight = is_in_flight;
    pthread_mutex_lock(&m->registry->lock);
    if (is_in_flight)
        m->locked.in_flight++;
    else
        m->locked.in_flight--;
    pthread_mutex_unlock(&m->registry->lock);
}

/* A clean stop would otherwise repeat a record whose dead letter is on its way. Returns when the wait ends. */
static uint64_t await_letters(lii_consumer *c, uint64_t now_ms)
{
    li_engine *engine = c->poller->engine;
    int is_delivering = c->n_letters > 0 && now_ms < c->letter_ms + LETTER_MS && lii_engine_is_threaded(engine);

    if (c->is_delivering != is_delivering)
        lii_engine_count_delivery(engine, is_delivering ? 1 : -1);
    c->is_delivering = is_delivering;
    return is_delivering ? c->letter_ms + LETTER_MS : UINT64_MAX;
}

uint64_t lii_consumer_end_turn(lii_consumer *c, uint64_t now_ms)
{
    uint32_t n_out = c->poller->plan.n_running;
    lii_task_list released = lii_suspects_release(c, now_ms);
    uint64_t due_ms;

    start_tasks(c, &released, now_ms);
    lii_suspects_end_turn(c);
    due_ms = start_runners(c, now_ms);
    if (released.n > 0 && c->poller->pulled) /* the plan has not yet looked for the next caller's task */
        due_ms = now_ms;
    if (c->poller->plan.n_running < n_out) /* suspects have gone back to the plan */
        due_ms = now_ms;
    warn_of_greed(c);
    set_in_flight(c, c->poller->plan.n_running > 0);
    due_ms = smaller(due_ms, next_call_ms(c, now_ms));
    due_ms = smaller(due_ms, await_letters(c, now_ms));
    due_ms = smaller(due_ms, lii_consumer_acknowledge_early(c, now_ms));
    due_ms = smaller(due_ms, lii_consumer_extend(c, now_ms));
    return now_ms < c->refused_ms ? smaller(due_ms, c->refused_ms) : due_ms;
}

/* runner.c - runs a consumer's queued calls on a worker, one invocation after another. dispatch.c starts as many
 * runners as calls should run at once. A runner takes the mapping's turn itself when the queue is empty, and ends if
 * that brings no task. */
#include <stdio.h>

#include "base/list.h"
#include "mapping/consumer/consumer.h"

enum {
    SLICE_MS = 20, /* after this, a runner lets the engine's other work go first */
    TASK_NS = 1000 /* roughly what a task takes besides its handler */
};

/* What a runner's timer does next. */
typedef enum runner_step { STEP_TAKE, STEP_INVOKE, STEP_CONCLUDE } runner_step;

struct lii_runner {
    lii_consumer *consumer;
    lii_runner *next;      /* in lii_consumer.runners */
    lii_runner *next_idle; /* the consumer's lock */
    int is_overrun;        /* the consumer's lock: its handler outlasts its timeout */
    lii_timer timer;
    runner_step step;
    lii_task *task; /* the first of its call */
    lii_task_call call;
    atomic_int n_awaited; /* the call's return and its result. The thread that brings the later one goes on */
};

static void run(lii_timer *timer);

static li_mapping *mapping_of(const lii_runner *r)
{
    return r->consumer->poller->mapping;
}

/* Returns 0 if memory runs out. Otherwise the runner may already be on another thread. */
static int go_on_after(lii_runner *r, runner_step step, uint64_t wait_ms)
{
    li_engine *engine = mapping_of(r)->engine;

    r->step = step;
    return lii_timer_set(engine, &r->timer, lii_engine_now_ns(engine) + wait_ms * LI_MS_NS) == LI_OK;
}

/* ---- results */

void lii_task_post(lii_consumer *c, lii_task *task)
{
    li_mapping *m = c->poller->mapping;

    pthread_mutex_lock(&c->lock);
    LII_LIST_ADD(c->locked.first_result, c->locked.last_result, &task->plan);
    pthread_mutex_unlock(&c->lock);
    lii_mapping_wake(m);
}

static void set_overrun(lii_runner *r, int is_overrun)
{
    pthread_mutex_lock(&r->consumer->lock);
    r->is_overrun = is_overrun;
    pthread_mutex_unlock(&r->consumer->lock);
}

/* A pending or polled invocation fails at its timeout. Its handler cannot be ended, and would overwrite the work of its
 * retry or of its key's next record. */
static void note_overrun(lii_runner *r, int is_interrupted)
{
    if (!lii_loan_is_overrun(mapping_of(r)->engine, &r->call.loan.records.base))
        return;
    set_overrun(r, 1);
    if (!is_interrupted)
        lii_call_report_timeout(&r->call);
}

static void note_result(lii_runner *r, li_status status, const li_invoke_result *result)
{
    int is_interrupted = status == LI_E_CLOSED; /* by li_engine_close */

    if (is_interrupted || (status == LI_OK && result->function_error != LI_FUNCTION_ERROR_NONE))
        note_overrun(r, is_interrupted);
    lii_call_note_result(&r->call, status, result);
}

static void conclude_later(lii_runner *r)
{
    if (!go_on_after(r, STEP_CONCLUDE, 0))
        run(&r->timer);
}

static void answered(void *runner, li_status status, const li_invoke_result *result, const li_error *err)
{
    lii_runner *r = runner;

    (void)err;
    if (!r->call.is_repeated) /* a duplicate cannot undo the first success */
        note_result(r, status, result);
    atomic_store_explicit(&r->call.is_late, 0, memory_order_relaxed);
    if (atomic_fetch_sub(&r->n_awaited, 1) == 1)
        conclude_later(r);
}

/* ---- one task. These functions return 0 if the runner goes on later, and must not be touched. */

static int explores(const lii_runner *r, uint32_t fault)
{
    const li_mapping *m = mapping_of(r);

    return lii_engine_explores(m->engine) && lii_explore_delivery(m->engine, m->name, "a record", fault);
}

static int invoke(lii_runner *r)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    const li_item *item = lii_task_item(&r->task->plan);
    const li_mapping *m = mapping_of(r);
    li_status status;

    if (!r->call.is_repeated && !lii_pacer_start(&m->pacer)) {
        lii_task_set_result(r->consumer, r->task, LII_TASK_PUT_OFF, NULL);
        return 1;
    }
    lii_call_lend(&r->call, r->task);
    r->call.loan.records.base.awaits_handler = m->registry->is_real_time && !r->call.is_repeated;
    options.flags = LI_INVOKE_TRUSTED;
    if (item->trace.len > 0)
        options.trace = item->trace;
    if (lii_engine_explores(m->engine))
        options.flags |= r->call.is_repeated ? LII_INVOKE_BATCH | LII_INVOKE_WHOLE : LII_INVOKE_BATCH;
    atomic_store_explicit(&r->n_awaited, 2, memory_order_relaxed);
    status = lii_invoke_give(m->engine, m->name, NULL, &options, &r->call.loan.records.base, answered, r);
    if (status != LI_OK)
        answered(r, status, NULL, NULL);
    return atomic_fetch_sub(&r->n_awaited, 1) == 1;
}

/* If memory runs out for the timer, the record goes on without waiting. */
static int handler_has_ended(lii_runner *r)
{
    li_engine *engine = mapping_of(r)->engine;
    lii_loan *loan = &r->call.loan.records.base;

    r->step = STEP_CONCLUDE;
    if (lii_loan_is_overrun(engine, loan) && lii_loan_await_handler(engine, loan, &r->timer, LI_NEVER) == LI_OK)
        return 0;
    lii_loan_forget_handler(engine, loan);
    set_overrun(r, 0);
    return 1;
}

static int has_succeeded(lii_task *first)
{
    for (lii_plan_task *t = &first->plan; t; t = t->with)
        if (lii_task_of(t)->result.outcome != LII_TASK_DONE)
            return 0;
    return 1;
}

static int conclude(lii_runner *r)
{
    if (r->is_overrun && !handler_has_ended(r))
        return 0;
    r->call.is_repeated = !r->call.is_repeated && has_succeeded(r->task) && explores(r, LII_EXPLORE_DUPLICATE);
    if (r->call.is_repeated && go_on_after(r, STEP_INVOKE, LI_EXPLORE_DELAY_MS))
        return 0;
    r->call.is_repeated = 0;
    return 1;
}

static int work_on_task(lii_runner *r, runner_step step)
{
    if (r->task->plan.is_spent) {
        lii_task_send_dead_letter(r->consumer, r->task);
        r->task = NULL;
        return 1;
    }
    if (step == STEP_TAKE && explores(r, LI_EXPLORE_DELAY) && go_on_after(r, STEP_INVOKE, LI_EXPLORE_DELAY_MS))
        return 0;
    if (step != STEP_CONCLUDE && !invoke(r))
        return 0;
    return conclude(r);
}

/* ---- the queue */

static int has_task_locked(const lii_consumer *c)
{
    const li_mapping *m = c->poller->mapping;

    if (lii_engine_skips_callbacks(m->engine))
        return 0;
    return c->locked.first && (c->locked.is_finishing || lii_engine_starts_work(m->engine, m->is_volatile));
}

static lii_task *pop_locked(lii_consumer *c)
{
    lii_plan_task *task = c->locked.first;

    c->locked.first = task->next;
    if (!task->next)
        c->locked.last = NULL;
    c->locked.n_queued--;
    return lii_task_of(task);
}

/* Unlocks the consumer, which may be gone afterwards. */
static void retire_locked(lii_runner *r, int wants_turn)
{
    lii_consumer *c = r->consumer;
    li_mapping *m = mapping_of(r);
    int is_removed;

    c->locked.n_active--;
    r->next_idle = c->locked.idle;
    c->locked.idle = r;
    pthread_mutex_unlock(&c->lock);
    pthread_mutex_lock(&m->registry->lock);
    m->locked.in_flight--;
    is_removed = m->locked.is_removed;
    pthread_mutex_unlock(&m->registry->lock);
    if (wants_turn || is_removed)
        lii_mapping_wake(m);
}

/* For a runner that counts as seeking. It ends if it gets no task. */
static int take(lii_runner *r)
{
    lii_consumer *c = r->consumer;

    pthread_mutex_lock(&c->lock);
    c->locked.n_seeking--;
    if (!has_task_locked(c)) {
        retire_locked(r, c->locked.first || c->locked.first_result);
        return 0;
    }
    r->task = pop_locked(c);
    pthread_mutex_unlock(&c->lock);
    return 1;
}

/* Posts the runner's result, and gets its next task. */
static int exchange(lii_runner *r, int must_yield)
{
    lii_consumer *c = r->consumer;
    int is_refused = r->task && r->task->result.outcome == LII_TASK_REFUSED;
    int needs_turn;

    pthread_mutex_lock(&c->lock);
    if (r->task)
        LII_LIST_ADD(c->locked.first_result, c->locked.last_result, &r->task->plan);
    needs_turn = is_refused || !c->locked.has_tick || !has_task_locked(c);
    r->task = needs_turn || must_yield ? NULL : pop_locked(c);
    if (!r->task)
        c->locked.n_seeking++;
    pthread_mutex_unlock(&c->lock);
    if (r->task)
        return 1;
    if (needs_turn)
        lii_mapping_poll(&mapping_of(r)->timer);
    if (must_yield && go_on_after(r, STEP_TAKE, 0))
        return 0;
    return take(r);
}

/* Each step of a driven engine makes one call. One that goes on later frees the worker for another runner. */
static void run(lii_timer *timer)
{
    lii_runner *r = timer->user;
    li_mapping *m = mapping_of(r);
    uint64_t slice_ns = lii_engine_is_threaded(m->engine) ? SLICE_MS * LI_MS_NS : 0;
    uint64_t spent_ns = 0;
    runner_step step = r->step;

    if (step == STEP_TAKE && !take(r))
        return;
    for (; work_on_task(r, step); step = STEP_TAKE) {
        spent_ns += r->task ? r->task->result.duration_ns + TASK_NS : slice_ns;
        if (!exchange(r, spent_ns >= slice_ns))
            return;
    }
    lii_mapping_wake(m);
}

/* ---- in the mapping's turn */

static lii_runner *runner_new(lii_consumer *c)
{
    size_t n = c->settings->options.batch_size;
    lii_runner *r = lii_zalloc(c->poller->allocator, sizeof *r + n * (sizeof(lii_task *) + sizeof(li_item *)));

    if (!r)
        return NULL;
    r->consumer = c;
    r->timer.run = run;
    r->timer.user = r;
    r->timer.is_once = 1;
    r->call.consumer = c;
    r->call.tasks = (lii_task **)(void *)(r + 1);
    r->call.items = (const li_item **)(void *)(r->call.tasks + n);
    r->next = c->runners;
    c->runners = r;
    return r;
}

/* task is NULL if the runner is to take one. */
static lii_runner *activate(lii_consumer *c, lii_task *task)
{
    li_mapping *m = c->poller->mapping;
    lii_runner *r;

    pthread_mutex_lock(&c->lock);
    r = c->locked.idle ? c->locked.idle : runner_new(c);
    if (r) {
        c->locked.idle = r->next_idle;
        c->locked.n_active++;
        if (!task)
            c->locked.n_seeking++;
    }
    pthread_mutex_unlock(&c->lock);
    if (!r)
        return NULL;
    r->task = task;
    pthread_mutex_lock(&m->registry->lock);
    m->locked.in_flight++;
    pthread_mutex_unlock(&m->registry->lock);
    return r;
}

int lii_runner_start(lii_consumer *c)
{
    lii_runner *r = activate(c, NULL);

    if (!r)
        return 0;
    if (go_on_after(r, STEP_TAKE, 0))
        return 1;
    pthread_mutex_lock(&c->lock);
    c->locked.n_seeking--;
    retire_locked(r, 0);
    return 0;
}

int lii_runner_invoke(lii_consumer *c, lii_task *task)
{
    lii_runner *r = activate(c, task);

    if (r && invoke(r))
        conclude_later(r);
    return r != NULL;
}

static int blocks_locked(const lii_runner *r, const lii_partition *partition)
{
    if (!r->is_overrun && !atomic_load(&r->call.is_late))
        return 0;
    for (const lii_plan_task *t = &r->task->plan; t; t = t->with)
        if (t->partition == &partition->plan)
            return 1;
    return 0;
}

int lii_runners_overrun(lii_consumer *c, const lii_partition *partition)
{
    const lii_runner *r = partition->plan.n_busy > 0 ? c->runners : NULL;

    pthread_mutex_lock(&c->lock);
    while (r && !blocks_locked(r, partition))
        r = r->next;
    pthread_mutex_unlock(&c->lock);
    return r != NULL;
}

void lii_runners_free(lii_consumer *c)
{
    while (c->runners) {
        lii_runner *r = c->runners;

        c->runners = r->next;
        lii_loan_forget_handler(c->poller->engine, &r->call.loan.records.base);
        lii_timer_cancel(c->poller->engine, &r->timer);
        lii_free(c->poller->allocator, r);
    }
}

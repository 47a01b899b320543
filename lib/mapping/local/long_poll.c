/* long_poll.c - receives from a local queue with long polling, for the SQS API and for programs. No thread waits: each
 * queue that has been polled has a list of waiting polls and one timer of the engine, which runs when a message may
 * have arrived or a poll's time is over.
 *
 * The registry's lock is taken before the engine's. It is not held while a queue or a caller is called. */
#include <lambdainvoke/local_queue.h>

#include "backend/queue/local_queue.h"
#include "base/alloc.h"
#include "base/list.h"
#include "base/table.h"
#include "engine/extend.h"

enum { MESSAGES_MAX = 10, POLLS_MAX = 10000 };

typedef struct long_poll {
    struct long_poll *next;
    uint64_t timeout_ms, deadline_ms;
    size_t max;
    li_local_queue_received done;
    int32_t (*is_abandoned)(void *user);
    void *user;
} long_poll;

/* It lives as long as the engine, because a listener can be called after it was removed. */
typedef struct polled_queue {
    struct polled_queue *next;
    struct polls *all;
    li_local_queue *queue;
    lii_timer timer;
    long_poll *first, *last; /* the oldest first */
    size_t n;                /* including those that the timer has taken off the list */
    int is_woken;            /* the timer is set to run now */
} polled_queue;

typedef struct polls {
    li_engine *engine;
    const li_allocator *allocator;
    pthread_mutex_t lock;
    lii_table by_queue;
    polled_queue *first;
} polls;

/* Returns 1 if the poll has ended, 0 if it goes on waiting, or the error of a shared queue. done has not been called
 * then. */
static int try_poll(li_local_queue *queue, const long_poll *p, int is_last_try)
{
    lii_local_loan loan = { .timeout_ms = p->timeout_ms, .max = p->max };
    li_local_message messages[MESSAGES_MAX];
    li_status status;

    messages[0].size = sizeof messages[0];
    status = lii_local_queue_borrow(queue, &loan, messages);
    if (status == LI_OK && (loan.n > 0 || is_last_try))
        p->done(p->user, messages, loan.n);
    lii_local_queue_return(queue, &loan);
    if (status != LI_OK)
        return status;
    return loan.n > 0 || is_last_try;
}

static int try_waiting_poll(li_local_queue *queue, const long_poll *p, int is_last_try)
{
    if (!p->is_abandoned || !p->is_abandoned(p->user)) {
        int result = try_poll(queue, p, is_last_try);

        if (result >= 0 || !is_last_try)
            return result > 0;
    }
    p->done(p->user, NULL, 0);
    return 1;
}

static li_status wake_locked(polled_queue *q)
{
    li_status status = lii_timer_set(q->all->engine, &q->timer, lii_engine_now_ns(q->all->engine));

    if (status == LI_OK)
        q->is_woken = 1;
    return status;
}

static void on_change(void *user)
{
    polled_queue *q = user;

    pthread_mutex_lock(&q->all->lock);
    if (q->n > 0 && !q->is_woken)
        wake_locked(q);
    pthread_mutex_unlock(&q->all->lock);
}

static long_poll *take_list(polled_queue *q)
{
    long_poll *list;

    pthread_mutex_lock(&q->all->lock);
    list = q->first;
    q->first = q->last = NULL;
    q->is_woken = 0;
    pthread_mutex_unlock(&q->all->lock);
    return list;
}

static void serve(lii_timer *timer)
{
    polled_queue *q = timer->user;
    li_engine *engine = q->all->engine;
    long_poll *p = take_list(q);
    long_poll *next;
    long_poll *first = NULL;
    long_poll *last = NULL;
    uint64_t now_ms = lii_engine_steady_ms(engine);
    uint64_t due_ms = UINT64_MAX;
    uint64_t ready_ms;
    size_t n_ended = 0;

    for (; p; p = next) {
        next = p->next;
        p->next = NULL;
        /* first: the queue was empty */
        if ((!first || p->deadline_ms <= now_ms) && try_waiting_poll(q->queue, p, p->deadline_ms <= now_ms)) {
            lii_free(q->all->allocator, p);
            n_ended++;
        } else {
            if (p->deadline_ms < due_ms)
                due_ms = p->deadline_ms;
            LII_LIST_ADD(first, last, p);
        }
    }
    ready_ms = lii_local_queue_next_ready_ms(q->queue);
    if (ready_ms <= now_ms) /* a receive that runs out of memory must not loop */
        ready_ms = now_ms + 1;
    if (ready_ms < due_ms)
        due_ms = ready_ms;
    pthread_mutex_lock(&q->all->lock);
    q->n -= n_ended;
    if (first) {
        last->next = q->first;
        if (!q->first)
            q->last = last;
        q->first = first;
        if (!q->is_woken)
            lii_timer_set(engine, timer, lii_engine_ns_of_ms(engine, due_ms));
    }
    pthread_mutex_unlock(&q->all->lock);
}

/* ---- the registry */

static void end_all(polls *all)
{
    polled_queue *q;
    long_poll *p, *next;

    pthread_mutex_lock(&all->lock);
    q = all->first;
    pthread_mutex_unlock(&all->lock);
    for (; q; q = q->next)
        for (p = take_list(q); p; p = next) {
            next = p->next;
            pthread_mutex_lock(&all->lock);
            q->n--;
            pthread_mutex_unlock(&all->lock);
            p->done(p->user, NULL, 0);
            lii_free(all->allocator, p);
        }
}

static void *polls_new(li_engine *engine)
{
    polls *all = lii_zalloc(lii_engine_allocator(engine), sizeof *all);

    if (all) {
        all->engine = engine;
        all->allocator = lii_engine_allocator(engine);
        pthread_mutex_init(&all->lock, NULL);
        lii_table_init(&all->by_queue, all->allocator);
    }
    return all;
}

static void polls_free(void *registry)
{
    polls *all = registry;
    polled_queue *q;

    end_all(all);
    while ((q = all->first) != NULL) {
        all->first = q->next;
        li_local_queue_listen(q->queue, NULL, q);
        lii_timer_cancel(all->engine, &q->timer);
        lii_free(all->allocator, q);
    }
    lii_table_fini(&all->by_queue);
    pthread_mutex_destroy(&all->lock);
    lii_free(all->allocator, all);
}

static polled_queue *find_or_add(polls *all, li_local_queue *queue)
{
    const char *name = li_local_queue_get_name(queue);
    polled_queue *q;

    pthread_mutex_lock(&all->lock);
    q = lii_table_get(&all->by_queue, name, strlen(name));
    if (!q && lii_table_reserve(&all->by_queue, 1) == LI_OK && (q = lii_zalloc(all->allocator, sizeof *q)) != NULL) {
        q->all = all;
        q->queue = queue;
        q->timer.run = serve;
        q->timer.urgency = LII_URGENT_STORAGE;
        q->timer.user = q;
        q->next = all->first;
        all->first = q;
        lii_table_put(&all->by_queue, name, strlen(name), q, NULL);
    }
    pthread_mutex_unlock(&all->lock);
    if (q && li_local_queue_listen(queue, on_change, q) == LI_OK)
        return q;
    return NULL;
}

static li_status add(li_engine *engine, li_local_queue *queue, const long_poll *given)
{
    polls *all = lii_engine_registry(engine, LII_REGISTRY_POLLS, polls_new, polls_free);
    polled_queue *q;
    long_poll *p;
    li_status status;

    if (!all)
        return LI_E_NOMEM;
    q = find_or_add(all, queue);
    if (!q)
        return LI_E_NOMEM;
    p = lii_alloc(all->allocator, sizeof *p);
    if (!p)
        return LI_E_NOMEM;
    *p = *given;
    pthread_mutex_lock(&all->lock);
    if (q->n < POLLS_MAX)
        status = wake_locked(q); /* a message may have arrived since the first try */
    else
        status = LI_E_FULL;
    if (status == LI_OK) {
        LII_LIST_ADD(q->first, q->last, p);
        q->n++;
    }
    pthread_mutex_unlock(&all->lock);
    if (status != LI_OK)
        lii_free(all->allocator, p);
    return status;
}

li_status li_local_queue_poll(li_engine *engine, li_local_queue *queue, uint64_t visibility_timeout_ms, size_t max,
                              uint64_t wait_ms, li_local_queue_received done, int32_t (*is_abandoned)(void *user),
                              void *user)
{
    long_poll p = { NULL, visibility_timeout_ms, 0, max, done, is_abandoned, user };
    int result;

    if (!engine || !queue || !done)
        return LI_E_INVALID;
    if (max < 1 || max > MESSAGES_MAX)
        return LI_E_INVALID;
    if (lii_engine_check_fork(engine, NULL) != LI_OK)
        return LI_E_FORKED;
    if (p.timeout_ms == UINT64_MAX)
        p.timeout_ms = li_local_queue_get_visibility_timeout_ms(queue);
    p.deadline_ms = UINT64_MAX;
    if (wait_ms < INT64_MAX)
        p.deadline_ms = lii_engine_steady_ms(engine) + wait_ms;
    result = try_poll(queue, &p, wait_ms == 0);
    if (result > 0)
        return LI_OK;
    if (result < 0)
        return result;
    return add(engine, queue, &p);
}

void li_local_queue_end_polls(li_engine *engine)
{
    polls *all;

    if (!engine || lii_engine_check_fork(engine, NULL) != LI_OK)
        return;
    all = lii_engine_registry(engine, LII_REGISTRY_POLLS, NULL, NULL);
    if (all)
        end_all(all);
}

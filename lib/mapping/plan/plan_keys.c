/* plan_keys.c - the part of the plan for consumers, whose records wait only for their own key. plan.c
 * asks for actions, and consumer/results.c reports the results.
 *
 * The oldest record that may run goes first. Even so, a stream gets gaps: unfinished records before finished ones. A
 * checkpoint cannot pass them, so a partition fills its gaps before it is given up. A key may lag only a little, which keeps that short.
 * Neither rule applies while the source stores the gaps. */
#include <string.h>

#include "base/list.h"
#include "base/number.h"
#include "mapping/plan/slot.h"
#include "mapping/plan/task_heap.h"

/* A failing message keeps its whole fetch in memory, so fetches are small. */
enum { STREAM_FETCH = 64, QUEUE_FETCH_MOST = 16 };

enum {
    LAG_MS = 5000,      /* the work that may wait behind one key */
    LAG_LEAST = 4,      /* but always so many calls */
    GUESS_MS = 100,     /* for a key that has finished no record */
    STUCK_MS = 2000,    /* a record is stuck after this, */
    STUCK_FACTOR = 4,   /* if it also takes so many times as long as expected */
    CATCH_UP_FACTOR = 2 /* a key that lags too much finishes so many records for each that it gets */
};

enum { NUMBER_BITS = 48 }; /* of a rank */

#define NS_PER_MS UINT64_C(1000000)

/* ---- keys */

static int have_same_key(const lii_plan_task *a, const lii_plan_task *b)
{
    if (a == b)
        return 1;
    return a->hash == b->hash && a->partition == b->partition && a->key_len == b->key_len &&
           memcmp(a->key, b->key, a->key_len) == 0;
}

/* The link to the first task of this task's key. It holds NULL if the key has none. */
static lii_plan_task **find_key(const lii_plan *p, const lii_plan_task *t)
{
    lii_plan_task **link = &p->options.keys[t->hash % LII_KEY_BUCKETS];

    while (*link && !have_same_key(*link, t))
        link = &(*link)->of_key.next;
    return link;
}

static int is_new_dead_letter(const lii_plan_task *t)
{
    return t->is_spent && t->n_unsent == 0;
}

static size_t count_with_key(const lii_plan_task *first)
{
    return first->key ? first->of_key.n : 1;
}

static void push_ready(lii_plan_task *t, uint64_t rank)
{
    t->is_ready = 1;
    t->partition->tasks.n_ready += count_with_key(t);
    lii_tasks_push(&t->partition->tasks.ready, t, rank);
}

lii_plan_task *lii_keyed_pop(lii_plan_tasks *all)
{
    lii_plan_task *t = lii_tasks_pop(&all->ready);

    t->is_ready = 0;
    all->n_ready -= count_with_key(t);
    return t;
}

/* A new dead letter goes first, so that it is also sent while its partition winds down. The parts of failed batches follow.
 * Large parts go before small ones, so that a short outage ends before single records use up their attempts. */
static void make_ready(lii_plan_task *t)
{
    uint64_t tier = UINT16_MAX - (uint64_t)t->batch_most;

    push_ready(t, is_new_dead_letter(t) ? 0 : (tier << NUMBER_BITS) + t->number);
}

static int minds_gaps(const lii_plan *p, const lii_plan_partition *partition)
{
    return !p->options.is_queue && !partition->tasks.may_keep_gaps;
}

/* A key whose first record fails or is stuck may lag without limit, because the other keys must go on. */
static int key_has_room(const lii_plan *p, const lii_plan_task *first, uint64_t now_ms, lii_action *a)
{
    const lii_plan_key *key = &first->of_key;
    uint64_t each_ns = key->duration_ns ? key->duration_ns : lii_max(p->average_ns, GUESS_MS * NS_PER_MS);

    if (!minds_gaps(p, first->partition) || key->n < (LAG_LEAST + LAG_MS * NS_PER_MS / each_ns) * p->options.batch_size)
        return 1;
    if (first->is_retried || key->n_finished >= CATCH_UP_FACTOR)
        return 1;
    return first->is_out && lii_is_due(first->rank + lii_max(STUCK_MS, STUCK_FACTOR * each_ns / NS_PER_MS), now_ms, a);
}

/* Makes a task ready, or puts it behind its key. Returns 0 if its partition must wait for that key. */
static int admit(const lii_plan *p, lii_plan_task *t, uint64_t now_ms, lii_action *a)
{
    lii_plan_task **first = t->key ? find_key(p, t) : NULL;
    lii_plan_key *key;

    if (t->is_overdue) /* it has been ready since it was added */
        return 1;
    if (!first || !*first) {
        if (first) {
            *first = t;
            t->of_key = (lii_plan_key){ .last = t, .n = 1 };
        }
        make_ready(t);
        return 1;
    }
    key = &(*first)->of_key;
    if (!key_has_room(p, *first, now_ms, a))
        return 0;
    key->n_finished = 0;
    key->last->behind = t;
    key->last = t;
    key->n++;
    if ((*first)->is_ready)
        t->partition->tasks.n_ready++;
    return 1;
}

static void pass_key_on(const lii_plan *p, const lii_plan_task *t)
{
    lii_plan_task **first;

    if (!t->of_key.last)
        return;
    first = find_key(p, t);
    if (!t->behind) {
        *first = t->of_key.next;
        return;
    }
    *first = t->behind;
    t->behind->of_key = t->of_key;
    t->behind->of_key.n--;
    if (!t->behind->is_out)
        make_ready(t->behind);
}

/* ---- the tasks of a partition */

static void add_overdue(const lii_plan *p, lii_plan_task *t);

/* plan.c counts the bytes of records that stay until a checkpoint. */
void lii_keyed_add(lii_plan *p, lii_plan_partition *partition, lii_plan_record *record, uint64_t now_ms)
{
    lii_plan_tasks *all = &partition->tasks;
    lii_plan_task *t = record->task;

    if (p->options.is_in_order) {
        t->key = "";
        t->key_len = 0;
        t->hash = (uintptr_t)partition / sizeof *partition;
    }
    t->added_ms = now_ms;
    t->record = record;
    t->partition = partition;
    t->number = ++all->n_added;
    t->bytes_before = all->bytes_added;
    all->bytes_added += record->size;
    t->earlier = all->last;
    if (all->last)
        all->last->later = t;
    else
        all->first = t;
    all->last = t;
    all->n++;
    all->newest_size = record->size;
    if (!all->unseen)
        all->unseen = t;
    if (p->options.settles_each) {
        partition->bytes += record->size;
        p->bytes += record->size;
    }
    if (t->is_overdue)
        add_overdue(p, t);
}

static void forget_failure(lii_plan_tasks *all, const lii_plan_task *t)
{
    all->n_failing--;
    if (all->failing != t)
        return;
    all->failing = all->n_failing > 0 ? t->later : NULL;
    while (all->failing && !all->failing->has_failed)
        all->failing = all->failing->later;
}

static void remove_task(lii_plan *p, const lii_plan_task *t)
{
    lii_plan_partition *partition = t->partition;
    lii_plan_tasks *all = &partition->tasks;
    lii_plan_task **from_earlier = t->earlier ? &t->earlier->later : &all->first;
    lii_plan_task **from_later = t->later ? &t->later->earlier : &all->last;

    *from_earlier = t->later;
    *from_later = t->earlier;
    if (all->unseen == t)
        all->unseen = t->later;
    all->n--;
    if (t->is_retried)
        all->n_retried--;
    if (t->is_spent)
        all->n_spent--;
    if (t->is_overdue)
        all->n_overdue--;
    if (t->has_failed)
        forget_failure(all, t);
    pass_key_on(p, t);
    if (!p->options.settles_each)
        return;
    partition->bytes -= t->record->size;
    p->bytes -= t->record->size;
    t->record->next = p->finished;
    p->finished = t->record;
    if (p->options.is_queue && partition->troubles == 0)
        partition->ready_ms = 0; /* the message may have blocked its group */
}

/* ---- results */

static void end_run(lii_plan *p, lii_plan_task *t)
{
    LII_ASSERT(t->is_out);
    t->is_out = 0;
    t->partition->n_busy--;
    if (t->is_leading)
        p->n_running--;
    t->is_leading = 0;
}

void lii_plan_task_finished(lii_plan *p, lii_plan_task *t, uint64_t duration_ns)
{
    lii_plan_partition *partition = t->partition;
    lii_plan_key *key = &t->of_key;

    key->duration_ns = lii_max(1, key->duration_ns ? (3 * key->duration_ns + duration_ns) / 4 : duration_ns);
    key->n_finished++;
    end_run(p, t);
    remove_task(p, t);
    t->record->is_finished = 1;
    if (t->number > partition->tasks.newest_finished)
        partition->tasks.newest_finished = t->number;
    if (t->record == partition->first)
        lii_plan_update_passing(p, partition);
}

void lii_plan_task_withdrawn(lii_plan *p, lii_plan_task *t)
{
    end_run(p, t);
    if (lii_plan_task_is_first(t))
        make_ready(t);
}

static void count_attempt(const lii_plan *p, lii_plan_task *t, lii_plan_failure failure)
{
    lii_plan_tasks *all = &t->partition->tasks;

    if (!t->has_failed)
        all->n_failing++;
    t->has_failed = 1;
    if (!all->failing || t->number < all->failing->number)
        all->failing = t;
    if (failure == LII_FAILURE_EXCUSED)
        return;
    if (t->attempts < INT32_MAX)
        t->attempts++;
    t->is_spent = failure == LII_FAILURE_FINAL ||
                  (p->options.max_attempts > 0 && t->attempts >= p->options.max_attempts);
    if (t->is_spent)
        all->n_spent++;
}

static void delay(lii_plan_task *t, uint64_t due_ms)
{
    lii_tasks_push(&t->partition->tasks.delayed, t, due_ms);
}

static void note_retry(const lii_plan *p, lii_plan_task *t)
{
    if (t->is_retried)
        return;
    t->is_retried = 1;
    t->partition->tasks.n_retried++;
    if (p->options.is_queue && t->partition->troubles == 0)
        t->partition->ready_ms = 0; /* the message may have filled its source's prefetch */
}

static void add_overdue(const lii_plan *p, lii_plan_task *t)
{
    t->key = NULL;
    t->partition->tasks.n_overdue++;
    count_attempt(p, t, LII_FAILURE_FINAL);
    note_retry(p, t);
    make_ready(t);
}

void lii_plan_task_snoozed(lii_plan *p, lii_plan_task *t, uint64_t wait_ms, uint64_t now_ms)
{
    end_run(p, t);
    if (t->has_failed)
        forget_failure(&t->partition->tasks, t);
    t->has_failed = 0;
    note_retry(p, t);
    delay(t, now_ms + lii_max(wait_ms, 1));
}

void lii_plan_task_failed(lii_plan *p, lii_plan_task *t, lii_plan_failure failure, uint64_t wait_ms, uint64_t now_ms)
{
    end_run(p, t);
    if (t->is_spent) {
        t->n_unsent++;
        delay(t, now_ms + lii_plan_backoff_ms(t->n_unsent));
        return;
    }
    count_attempt(p, t, failure);
    note_retry(p, t);
    if (t->is_spent && p->options.has_dead_letters)
        make_ready(t);
    else if (t->is_spent)
        delay(t, UINT64_MAX);
    else if (wait_ms == UINT64_MAX)
        delay(t, now_ms + lii_plan_backoff_ms(failure == LII_FAILURE_EXCUSED ? 1 : t->attempts));
    else
        delay(t, now_ms + (wait_ms > 0 ? wait_ms : 1)); /* a virtual clock must move between attempts */
}

int lii_plan_task_is_stuck(const lii_plan *p, const lii_plan_task *t)
{
    int has_destination = p->options.has_dead_letters || t->is_overdue;

    return t->is_spent && (t->n_unsent > 0 || !has_destination);
}

/* Leaves a key only its first task, and unless is_all the others in the same call. */
static void shorten_key(lii_plan_task *first, int is_all)
{
    lii_plan_key *key = &first->of_key;

    key->last = first;
    key->n = 1;
    while (!is_all && key->last->behind && key->last->behind->is_out) {
        key->last = key->last->behind;
        key->n++;
    }
    key->last->behind = NULL;
}

lii_plan_task *lii_plan_tasks_drop(lii_plan *p, lii_plan_partition *partition, int is_all)
{
    lii_plan_task *first = NULL;
    lii_plan_task *last = NULL;

    for (lii_plan_task *t = partition->tasks.first; t; t = t->later) {
        if (t->of_key.last)
            shorten_key(t, is_all);
        if (t->is_out && is_all)
            end_run(p, t);
        if (t->is_out)
            continue;
        remove_task(p, t);
        LII_LIST_ADD(first, last, t);
    }
    partition->tasks.unseen = NULL;
    partition->tasks.ready = NULL;
    partition->tasks.delayed = NULL;
    partition->tasks.n_ready = 0;
    lii_batches_offer(p, partition, 0);
    return first;
}

/* ---- actions */

static int find_ready(const lii_plan *p, lii_plan_tasks *all, uint64_t now_ms, lii_action *a)
{
    while (!all->ready && all->unseen && admit(p, all->unseen, now_ms, a))
        all->unseen = all->unseen->later;
    return all->ready != NULL;
}

/* With checkpoints, whatever follows a failing record will run again anyway. An outage lets no gap be filled. */
int lii_keyed_must_finish(const lii_plan *p, const lii_plan_partition *partition)
{
    const lii_plan_tasks *all = &partition->tasks;
    const lii_plan_task *t = all->ready;

    if (!t || !p->may_finish)
        return 0;
    if (is_new_dead_letter(t))
        return 1;
    if (p->trial != LII_TRIAL_NONE)
        return 0;
    if (t->batch_most > 0) /* it hides older ones */
        t = all->first;
    if (!minds_gaps(p, partition) || p->is_paused || t->number > all->newest_finished)
        return 0;
    return p->options.settles_each || !all->failing || t->number < all->failing->number;
}

static int has_room(lii_plan *p, lii_plan_partition *partition)
{
    if (p->n_startable == 0 && !p->next_up)
        p->next_up = partition;
    return p->n_startable > 0;
}

void lii_keyed_set_out(lii_plan_task *t, uint64_t now_ms)
{
    t->with = NULL;
    t->is_out = 1;
    t->rank = now_ms;
    t->partition->n_busy++;
}

int lii_keyed_hand_out(lii_plan *p, lii_plan_partition *partition, uint64_t now_ms, lii_action *a, lii_plan_task **last)
{
    lii_plan_task *t = partition->tasks.ready;

    if (p->n_startable == 0 || (!t->is_spent && (p->n_calls == 0 || lii_plan_awaits_caller(p))))
        return 0;
    if (!t->is_spent)
        p->n_calls--;
    if (lii_plan_gathers(p) && !t->is_spent)
        t = lii_batches_gather(p, partition, now_ms);
    else
        lii_keyed_set_out(lii_keyed_pop(&partition->tasks), now_ms);
    LII_LIST_ADD(a->tasks, *last, t);
    t->is_leading = 1;
    p->n_running++;
    p->n_startable--;
    return lii_action_set(a, LII_ACTION_RUN, partition, a->n + 1);
}

/* The budget does not count the finished records that an unfinished one keeps in memory. They are limited instead by
 * fetching singly, once a partition has read far beyond its oldest task. */
static int must_fetch_singly(const lii_plan *p, const lii_plan_tasks *all)
{
    size_t half_share = p->options.ahead_bytes / p->n_partitions / 2;

    return p->options.frees_by_fetch && all->first && all->bytes_added - all->first->bytes_before > half_share;
}

/* How many more records fit into the budget, if they are as large as the last one. */
static size_t count_affordable(const lii_plan *p, const lii_plan_tasks *all)
{
    if (all->newest_size == 0 || p->bytes >= p->options.ahead_bytes || must_fetch_singly(p, all))
        return 1;
    return 1 + (p->options.ahead_bytes - p->bytes) / all->newest_size;
}

int lii_keyed_is_full(const lii_plan *p, const lii_plan_partition *partition)
{
    const lii_plan_tasks *all = &partition->tasks;

    return all->unseen || partition->is_ended || all->n >= p->held_most || lii_plan_is_over_budget(p, partition);
}

/* With one key for all, nothing that is read beyond the next call could run. */
static int has_next_call(const lii_plan *p, const lii_plan_partition *partition)
{
    return p->options.is_in_order && partition->tasks.n - partition->n_busy >= p->options.batch_size;
}

static int fetch_tasks(lii_plan *p, lii_plan_partition *partition, size_t wanted, uint64_t now_ms, lii_action *a)
{
    size_t n = p->options.is_queue ? wanted : STREAM_FETCH;

    if (wanted == 0 || lii_keyed_is_full(p, partition) || has_next_call(p, partition))
        return 0;
    if (lii_plan_waits_for_parent(partition) || !lii_is_due(partition->ready_ms, now_ms, a))
        return 0;
    if (n > p->held_most - partition->tasks.n)
        n = p->held_most - partition->tasks.n;
    a->wanted = n;
    if (p->options.is_queue && n > QUEUE_FETCH_MOST)
        n = QUEUE_FETCH_MOST;
    if (n > count_affordable(p, &partition->tasks))
        n = count_affordable(p, &partition->tasks);
    return lii_action_set(a, LII_ACTION_FETCH, partition, n < p->options.fetch_max ? n : p->options.fetch_max);
}

/* Makes the delayed tasks ready whose time has come. During trials, failed ones wait for their turn. */
static void take_due(const lii_plan *p, lii_plan_tasks *all, uint64_t now_ms, lii_action *a)
{
    if (p->trial == LII_TRIAL_NONE) {
        while (all->delayed && lii_is_due(all->delayed->rank, now_ms, a))
            make_ready(lii_tasks_pop(&all->delayed));
        return;
    }
    while (all->ready && all->ready->has_failed && !all->ready->is_spent)
        delay(lii_keyed_pop(all), now_ms);
    if (p->trial == LII_TRIAL_RETRY && p->n_calls > 0 && all->delayed && lii_is_due(all->delayed->rank, now_ms, a))
        push_ready(lii_tasks_pop(&all->delayed), 0);
}

/* The next batch fills while all workers are busy, so this goes on without room for a call. */
static int next_for_batches(lii_plan *p, lii_plan_partition *partition, uint64_t now_ms, lii_action *a)
{
    lii_plan_tasks *all = &partition->tasks;
    lii_plan_task *last = NULL;

    take_due(p, all, now_ms, a);
    while (all->unseen && admit(p, all->unseen, now_ms, a))
        all->unseen = all->unseen->later;
    lii_batches_offer(p, partition, all->n_ready);
    if (has_room(p, partition) && lii_batches_is_complete(p, partition) &&
        lii_keyed_hand_out(p, partition, now_ms, a, &last))
        return 1;
    return fetch_tasks(p, partition, lii_batches_wanted(p, partition), now_ms, a);
}

/* Looking far for a free key fills the memory budget, which gains nothing while all workers are busy and the partition has its share of them. */
static int has_enough_work(const lii_plan *p, const lii_plan_partition *partition)
{
    int holds_much = partition->bytes > p->options.ahead_bytes / p->n_partitions / 4;
    int has_share = (uint64_t)partition->n_busy * p->n_partitions >= p->parallel;

    return holds_much && has_share && p->n_running > p->parallel && partition->tasks.n_retried == 0;
}

static int hand_out_overdue(lii_plan *p, lii_plan_partition *partition, uint64_t now_ms, lii_action *a)
{
    lii_plan_task *t = lii_keyed_pop(&partition->tasks);

    lii_keyed_set_out(t, now_ms);
    t->next = NULL;
    t->is_leading = 1;
    p->n_running++;
    a->tasks = t;
    return lii_action_set(a, LII_ACTION_RUN, partition, 1);
}

/* Each end of the process brings an overdue record closer to its deletion. So it is fetched and handed out even when the
 * calls have no room, or the consumer stops. It is fetched singly, because a larger fetch would raise its source's prefetch. */
static int next_overdue(lii_plan *p, lii_plan_partition *partition, uint64_t now_ms, lii_action *a)
{
    lii_plan_task *t = partition->tasks.ready;

    if (t && t->is_overdue && is_new_dead_letter(t))
        return hand_out_overdue(p, partition, now_ms, a);
    if (p->n_overdue == 0 || lii_plan_is_over_budget(p, partition))
        return 0;
    p->n_overdue--;
    a->wanted = 1;
    return lii_action_set(a, LII_ACTION_FETCH, partition, 1);
}

int lii_keyed_next(lii_plan *p, lii_plan_partition *partition, uint64_t now_ms, lii_action *a)
{
    lii_plan_tasks *all = &partition->tasks;
    lii_plan_task *last = NULL;

    if (next_overdue(p, partition, now_ms, a))
        return 1;
    if (lii_plan_gathers(p))
        return next_for_batches(p, partition, now_ms, a);
    if (!has_room(p, partition))
        return 0;
    take_due(p, all, now_ms, a);
    while (find_ready(p, all, now_ms, a) && lii_keyed_hand_out(p, partition, now_ms, a, &last))
        continue;
    if (last)
        return 1;
    if (all->ready || has_enough_work(p, partition))
        return 0;
    return fetch_tasks(p, partition, p->n_startable, now_ms, a);
}

/* The other tasks are the broker's again, so they only wait to be dropped. */
int lii_keyed_copy_overdue(lii_plan *p, lii_plan_partition *partition, uint64_t now_ms, lii_action *a)
{
    lii_plan_tasks *all = &partition->tasks;

    lii_batches_offer(p, partition, 0);
    while (all->delayed && lii_is_due(all->delayed->rank, now_ms, a))
        make_ready(lii_tasks_pop(&all->delayed));
    while (all->ready && !all->ready->is_overdue)
        delay(lii_keyed_pop(all), UINT64_MAX);
    return all->ready && hand_out_overdue(p, partition, now_ms, a);
}

int lii_keyed_wind_down(lii_plan *p, lii_plan_partition *partition, uint64_t now_ms, lii_action *a)
{
    lii_plan_task *last = NULL;

    if (p->may_finish && partition->lost_ms == UINT64_MAX && next_overdue(p, partition, now_ms, a))
        return 1;
    lii_batches_offer(p, partition, 0);
    if (partition->lost_ms > now_ms && lii_keyed_must_finish(p, partition)) {
        if (!has_room(p, partition))
            return 0;
        while (lii_keyed_must_finish(p, partition) && lii_keyed_hand_out(p, partition, now_ms, a, &last))
            continue;
        return last != NULL;
    }
    if (!p->options.is_queue || partition->tasks.n == partition->n_busy)
        return 0;
    a->tasks = lii_plan_tasks_drop(p, partition, 0);
    return lii_action_set(a, LII_ACTION_RETURN, partition, 0);
}

/* suspects.c - finds a record that crashes the process. dispatch.c passes each call through it.
 *
 * After an unclean end, a Kafka partition's records are marked in a commit before they run, for a few seconds. A record
 * whose mark has survived its process is a suspect, as is a queue's redelivered message. Suspects are logged and run alone.
 * Two deaths with the mark ALONE condemn a record, which takes five starts in all.
 *
 * Most suspects are innocent, so a round of them gets little time, after which they run together. That time grows with
 * their interruptions. A queue stores no marks, so its suspects run in random order: each start then saves half of the
 * neighbors, before they reach the delivery limit together with the culprit.
 *
 * Each deployment causes second deliveries, so only the first few of those get a warning. A classic queue of RabbitMQ counts
 * no further. They therefore run in the queue's order, which puts the culprit first at the next start. */
#include "base/backoff.h"
#include "base/log.h"
#include "mapping/consumer/consumer.h"

enum {
    MARKING_MS = 5000,
    MARKS_MOST = 256, /* of all running batches, so that a commit has room for them */
    GATHER_MS = 200,
    ROUND_MS = 2000, /* it is four times as long for each further death */
    ROUND_MOST_MS = 32000,
    ALONE_MOST_MS = 3600000,
    REST_MS = 60000,  /* between two rounds */
    TRUST_MS = 60000, /* after a pause */
    MOVE_MS = 10000,  /* how long calls wait for the dead letters of overdue records */
    CRASHES_TO_CONDEMN = 2,
    SUCCESSES_TO_QUIET = 3
};

static int stores_marks(const lii_consumer *c)
{
    return c->settings->ops.remember != NULL;
}

static int is_second_delivery(const lii_consumer *c, const lii_task *task)
{
    return !stores_marks(c) && task->past.interruptions == 1;
}

static lii_plan_task *list_take(lii_task_list *list)
{
    lii_plan_task *task = list->first;

    list->first = task->next;
    if (!list->first)
        list->last = NULL;
    list->n--;
    return task;
}

static uint32_t count_started(const lii_consumer *c)
{
    return c->poller->plan.n_running - c->n_letters - lii_suspects_count(&c->suspects);
}

/* ---- the engine's other consumers, whose crash would be blamed on our suspect */

static void set_counted(lii_consumer *c, int is_counted)
{
    if (c->suspects.is_counted != is_counted)
        atomic_fetch_add(&c->poller->mapping->registry->n_consuming, is_counted ? 1 : -1);
    c->suspects.is_counted = is_counted;
}

/* It is counted before it looks, so that it and a consumer in stop_others cannot miss each other. */
void lii_suspects_begin_turn(lii_consumer *c)
{
    const lii_consumer *isolating;

    set_counted(c, 1);
    isolating = atomic_load(&c->poller->mapping->registry->isolating);
    c->suspects.is_yielding = isolating && isolating != c;
}

/* Returns 1 once they run nothing. */
static int stop_others(lii_consumer *c)
{
    lii_mappings *r = c->poller->mapping->registry;
    lii_consumer *holder = NULL;
    int is_ours = atomic_compare_exchange_strong(&r->isolating, &holder, c) || holder == c;

    return is_ours && atomic_load(&r->n_consuming) == 1;
}

static void resume_others(lii_consumer *c)
{
    lii_mappings *r = c->poller->mapping->registry;

    if (atomic_load(&r->isolating) == c)
        atomic_store(&r->isolating, NULL);
}

void lii_suspects_end_turn(lii_consumer *c)
{
    set_counted(c, count_started(c) > 0);
    if (!c->suspects.alone && c->suspects.gathered.n == 0 && !c->suspects.awaits_marks)
        resume_others(c);
}

void lii_suspects_close(lii_consumer *c)
{
    set_counted(c, 0);
    resume_others(c);
}

/* ---- holding tasks back */

static void set_mark(lii_consumer *c, lii_task *task, lii_record_mark mark)
{
    lii_task_remember(c, task, mark);
    c->suspects.awaits_marks = stores_marks(c);
}

static int needs_mark(const lii_consumer *c, const lii_task *task, uint64_t now_ms)
{
    lii_partition *partition = lii_partition_of(task->plan.partition);

    if (!stores_marks(c))
        return 0;
    if (partition->marking_ms == 0)
        partition->marking_ms =
            c->settings->ops.was_interrupted(lii_consumer_source(c), &partition->lane) ? now_ms + MARKING_MS : 1;
    return now_ms < partition->marking_ms || task->past.interruptions > 0;
}

/* A partition's first death leaves no marks. */
static uint64_t time_for(const lii_consumer *c, const lii_task *task, uint64_t most_ms)
{
    uint32_t n_deaths = task->past.interruptions + (stores_marks(c) ? 1u : 0u);

    return lii_backoff(ROUND_MS, most_ms, 2 * ((uint64_t)n_deaths - 1));
}

/* A marked suspect that has started may outlast its round, because it may crash late. After one such death it has no limit. */
static int has_time(const lii_consumer *c, const lii_task *task, uint64_t now_ms)
{
    const lii_suspects *s = &c->suspects;

    if (now_ms < s->until_ms || task->past.crashes > 0)
        return 1;
    return task->mark == LII_MARK_ALONE && now_ms < s->since_ms + time_for(c, task, ALONE_MOST_MS);
}

static void extend_round(lii_consumer *c, const lii_task *task, uint64_t now_ms)
{
    lii_suspects *s = &c->suspects;
    uint64_t round_ms = time_for(c, task, ROUND_MOST_MS);

    if (s->until_ms == 0 || now_ms >= s->until_ms + REST_MS) {
        s->since_ms = now_ms;
        s->n_succeeded = 0;
    }
    if (s->since_ms + round_ms > s->until_ms)
        s->until_ms = s->since_ms + round_ms;
}

/* The messages that a pause returns come back as redeliveries. A pause before the first message, or during a round,
 * must not hide those of a crash. */
void lii_suspects_note_pause(lii_consumer *c, uint64_t now_ms)
{
    const lii_plan *plan = &c->poller->plan;
    lii_suspects *s = &c->suspects;
    int returns_messages = plan->is_paused && plan->options.is_queue && plan->bytes > 0;

    if (returns_messages && now_ms >= s->until_ms)
        s->trusted_ms = UINT64_MAX;
    else if (s->trusted_ms == UINT64_MAX)
        s->trusted_ms = now_ms + TRUST_MS;
}

/* A consumer that winds down withdraws its tasks in each turn, so they could never get their marks. */
static int is_winding_down(const lii_consumer *c)
{
    return c->poller->plan.is_held || !c->poller->plan.is_wanted;
}

/* Returns 1 if the task is a suspect for which the round has time. */
static int examine(lii_consumer *c, lii_task *task, uint64_t now_ms)
{
    if (task->past.interruptions == 0 || is_winding_down(c))
        return task->past.crashes > 0;
    if (now_ms < c->suspects.trusted_ms) {
        task->past.interruptions = 0;
        return 0;
    }
    extend_round(c, task, now_ms);
    return has_time(c, task, now_ms);
}

static int needs_marks(const lii_consumer *c, lii_plan_task *call, uint64_t now_ms)
{
    for (lii_plan_task *t = call; t; t = t->with)
        if (needs_mark(c, lii_task_of(t), now_ms))
            return 1;
    return 0;
}

/* These two return 1 if they have given a task of the batch a smaller batch_most. */
static int isolate_suspects(lii_consumer *c, lii_plan_task *batch, uint64_t now_ms)
{
    int has_suspect = 0;

    for (lii_plan_task *t = batch; t; t = t->with) {
        if (!examine(c, lii_task_of(t), now_ms))
            continue;
        t->batch_most = 1;
        lii_task_of(t)->is_isolated = 1;
        has_suspect = 1;
    }
    return has_suspect;
}

static int limit_marks(const lii_consumer *c, lii_plan_task *batch, uint64_t now_ms)
{
    uint32_t most = 1 + MARKS_MOST / lii_consumer_width(c);

    if (is_winding_down(c) || !needs_marks(c, batch, now_ms) || lii_call_size(batch) <= most)
        return 0;
    for (uint32_t i = 0; i < most; i++, batch = batch->with)
        batch->batch_most = (uint16_t)most;
    return 1;
}

/* After its round, a suspect and those behind it may join batches again. */
static void end_isolation(lii_consumer *c, lii_plan_task *task)
{
    for (lii_plan_task *t = task; t && lii_task_of(t)->is_isolated; t = t->behind) {
        t->batch_most = 0;
        lii_task_of(t)->is_isolated = 0;
    }
    lii_call_regroup(c, task);
}

/* These two return 0 if the call has no suspect, and may run as it is. */
static int hold_batch(lii_consumer *c, lii_plan_task *batch, uint64_t now_ms)
{
    if (!isolate_suspects(c, batch, now_ms) && !limit_marks(c, batch, now_ms))
        return 0;
    lii_call_regroup(c, batch);
    return 1;
}

static int hold_single(lii_consumer *c, lii_task *task, uint64_t now_ms)
{
    if (task->past.crashes >= CRASHES_TO_CONDEMN) {
        lii_task_condemn(c, task, now_ms);
        return 1;
    }
    if (!examine(c, task, now_ms) && task->is_isolated) {
        end_isolation(c, &task->plan);
        return 1;
    }
    if (task->past.interruptions == 0 || is_winding_down(c))
        return 0;
    lii_task_list_add(&c->suspects.gathered, &task->plan);
    return 1;
}

/* A crash would use up a delivery of the overdue records, so no call starts while they move. The next ones may be on
 * their way from the broker. */
static int awaits_overdue(const lii_consumer *c, uint64_t now_ms)
{
    uint64_t since_ms = c->suspects.overdue_ms;

    return since_ms != 0 && now_ms < since_ms + (c->n_letters > 0 ? MOVE_MS : GATHER_MS);
}

int lii_suspects_hold(lii_consumer *c, lii_task *task, uint64_t now_ms)
{
    lii_suspects *s = &c->suspects;
    int is_quiet = !s->alone && !s->awaits_marks && lii_suspects_count(s) == 0 && !awaits_overdue(c, now_ms);

    if (task->plan.is_overdue && task->plan.n_unsent == 0)
        s->overdue_ms = now_ms;
    if (task->plan.is_spent)
        return 0;
    if (task->plan.with ? hold_batch(c, &task->plan, now_ms) : hold_single(c, task, now_ms))
        return 1;
    if (is_winding_down(c) || (is_quiet && !needs_marks(c, &task->plan, now_ms)))
        return 0;
    lii_task_list_add(&s->others, &task->plan);
    return 1;
}

void lii_suspects_note_return(lii_consumer *c, lii_task *task, int has_run)
{
    if (task->plan.is_overdue && task->plan.n_unsent == 0)
        c->suspects.overdue_ms = lii_engine_steady_ms(c->poller->engine);
    if (has_run) {
        task->past.interruptions = 0;
        task->past.crashes = 0;
    }
    if (task->mark != LII_MARK_NONE)
        set_mark(c, task, LII_MARK_NONE);
    if (c->suspects.alone != task)
        return;
    c->suspects.alone = NULL;
    if (has_run && task->result.outcome == LII_TASK_DONE)
        c->suspects.n_succeeded++;
}

static void withdraw_list(lii_consumer *c, lii_task_list *list)
{
    while (list->first)
        lii_call_withdraw(c, list_take(list));
}

void lii_suspects_withdraw(lii_consumer *c)
{
    withdraw_list(c, &c->suspects.gathered);
    withdraw_list(c, &c->suspects.others);
    withdraw_list(c, &c->suspects.cleared);
}

/* ---- letting them go */

static void end_round(lii_consumer *c, uint64_t now_ms)
{
    lii_suspects *s = &c->suspects;

    if (s->alone && !has_time(c, s->alone, now_ms)) {
        set_mark(c, s->alone, LII_MARK_RUNS);
        s->alone = NULL;
    }
    for (uint32_t n = s->gathered.n; n > 0; n--) {
        lii_plan_task *task = list_take(&s->gathered);

        if (has_time(c, lii_task_of(task), now_ms))
            lii_task_list_add(&s->gathered, task);
        else if (lii_task_of(task)->is_isolated)
            end_isolation(c, task);
        else
            lii_task_list_add(&s->others, task);
    }
}

static int suspicion_of(lii_plan_task *task)
{
    return lii_task_of(task)->past.crashes * (UINT8_MAX + 1) + lii_task_of(task)->past.interruptions;
}

/* Returns the place in the list of the one to run next. */
static uint32_t choose_suspect(const lii_consumer *c)
{
    const lii_task_list *all = &c->suspects.gathered;
    int most = 0;
    uint32_t chosen = 0;
    uint32_t place = 0;

    for (lii_plan_task *task = all->first; task; task = task->next, place++) {
        if (suspicion_of(task) <= most)
            continue;
        most = suspicion_of(task);
        chosen = place;
    }
    if (!stores_marks(c) && most > 1)
        return (uint32_t)(lii_engine_random(c->poller->engine) % all->n);
    return chosen;
}

/* In poll mode, a task starts only in the turn of a caller. This asks for one. */
static int lacks_caller(lii_poller *p)
{
    if (!p->pulled || lii_poll_has_caller(p->pulled))
        return 0;
    p->plan.wants_caller = 1;
    return 1;
}

static void clear_suspect(lii_consumer *c, uint64_t now_ms)
{
    lii_suspects *s = &c->suspects;
    int runs_callback = c->n_letters > 0 && c->settings->options.on_dead_letter;

    if (stores_marks(c) && !stop_others(c))
        return;
    if (now_ms < s->since_ms + GATHER_MS || count_started(c) > 0 || runs_callback || lacks_caller(c->poller))
        return;
    if (c->settings->ops.has_settled && !c->settings->ops.has_settled(lii_consumer_source(c)))
        return;
    for (uint32_t n = choose_suspect(c); n > 0; n--)
        lii_task_list_add(&s->gathered, list_take(&s->gathered));
    s->alone = lii_task_of(list_take(&s->gathered));
    set_mark(c, s->alone, LII_MARK_ALONE);
    lii_task_list_add(&s->cleared, &s->alone->plan);
}

static void clear_others(lii_consumer *c, uint64_t now_ms)
{
    while (c->suspects.others.first) {
        lii_plan_task *call = list_take(&c->suspects.others);
        int is_marked = needs_marks(c, call, now_ms);

        for (lii_plan_task *t = call; t && is_marked; t = t->with)
            set_mark(c, lii_task_of(t), LII_MARK_RUNS);
        lii_task_list_add(&c->suspects.cleared, call);
    }
}

/* The line of a suspect that runs alone may be the process's last, so usually only the round's time limits these. In an
 * outage, each start has the same suspects again, so the log's budget applies while records fail. */
static void announce(const lii_consumer *c, const lii_task *task)
{
    static const char alone[] =
        "runs alone, because an earlier process did not finish it. Suspect the record if it is the last one named before repeated crashes";
    li_mapping *m = c->poller->mapping;
    const char *partition = lii_partition_of(task->plan.partition)->id;
    char text[LII_RECORD_NAME_SIZE];
    li_slice name = lii_task_name(c, task, text);
    int is_routine = is_second_delivery(c, task) && c->suspects.n_succeeded >= SUCCESSES_TO_QUIET;
    int is_limited = c->breaker.n_failed > 0 && task->past.crashes == 0 && !is_routine;

    if (task == c->suspects.alone && is_limited)
        lii_incident_report(m, LII_INCIDENT_RETRY, 1, ": record %.*s of %s %s", LII_TEXT(name), partition, alone);
    else if (task == c->suspects.alone)
        lii_log(lii_mapping_logger(m), is_routine ? LI_LOG_INFO : LI_LOG_WARN, "%s: mapping %s: record %.*s of %s %s",
                m->name, m->info.uuid, LII_TEXT(name), partition, alone);
    else if (task->past.interruptions > 0 && !is_routine)
        lii_incident_report(m, LII_INCIDENT_RETRY, 1,
                            ": record %.*s of %s runs again, because an earlier process did not finish it",
                            LII_TEXT(name), partition);
}

static void start_cleared(lii_consumer *c, lii_task_list *started)
{
    lii_suspects *s = &c->suspects;
    lii_poller *p = c->poller;

    if (s->awaits_marks && !c->settings->ops.has_stored_marks(lii_consumer_source(c)))
        return;
    s->awaits_marks = 0;
    while (s->cleared.first) {
        if ((p->pulled && started->n > 0) || lacks_caller(p))
            return;
        announce(c, lii_task_of(s->cleared.first));
        lii_task_list_add(started, list_take(&s->cleared));
    }
}

/* No more tasks are marked while some wait for their commit, or they would wait for that one too. */
lii_task_list lii_suspects_release(lii_consumer *c, uint64_t now_ms)
{
    lii_suspects *s = &c->suspects;
    lii_task_list started = { 0 };

    if (s->is_yielding || awaits_overdue(c, now_ms))
        return started;
    if (now_ms >= s->until_ms)
        end_round(c, now_ms);
    start_cleared(c, &started);
    if (s->alone || s->cleared.n > 0)
        return started;
    if (s->gathered.n > 0)
        clear_suspect(c, now_ms);
    else
        clear_others(c, now_ms);
    start_cleared(c, &started);
    return started;
}

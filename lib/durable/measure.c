/* measure.c - what executions add to the engine's metrics (DUR-115): counters of this life, and how many there are. */
#include "base/os.h"
#include "durable/live.h"

li_status li_durable_metrics_init(li_durable_metrics *metrics, size_t size)
{
    static const li_durable_metrics defaults = LI_DURABLE_METRICS_INIT;

    return lii_options_init(metrics, size, &defaults, sizeof defaults);
}

li_status li_durable_metrics_get(li_engine *engine, li_durable_metrics *metrics)
{
    li_durable_metrics m = LI_DURABLE_METRICS_INIT;
    lii_durables *r = lii_durables_get(engine);

    if (!r)
        return LI_E_MISUSE;
    if (!metrics)
        return LI_E_INVALID;
    pthread_mutex_lock(&r->measures.lock);
    m = r->measures.sums;
    pthread_mutex_unlock(&r->measures.lock);
    m.size = sizeof m;
    return lii_options_write(metrics, &m, sizeof m);
}

/* The gauge that a head belongs to; NULL: it has ended, or not begun. */
static uint64_t *gauge_of(lii_durables *r, const lii_head *head)
{
    if (head->status != LI_DURABLE_RUNNING)
        return NULL;
    if (head->pause == LII_PAUSED)
        return &r->measures.sums.paused;
    return &r->measures.sums.running;
}

void lii_measure_all(lii_durables *r, uint64_t n_running, uint64_t n_paused, uint64_t n_awaiting)
{
    pthread_mutex_lock(&r->measures.lock);
    r->measures.sums.running = n_running;
    r->measures.sums.paused = n_paused;
    r->measures.awaiting = n_awaiting;
    r->measures.is_counted = 1;
    pthread_mutex_unlock(&r->measures.lock);
}

/* How long it was RUNNING, as the service measures it. */
static uint64_t duration_of(const lii_live *l)
{
    uint64_t all;

    if (l->head.end_ms <= l->head.start_ms)
        return 0;
    all = l->head.end_ms - l->head.start_ms;
    if (all <= l->x.pause.total_ms)
        return 0;
    return all - l->x.pause.total_ms;
}

/* Under the lock of the sums: an execution that was in one gauge is in another. */
static void move_locked(lii_durables *r, const lii_head *before, const lii_head *now)
{
    uint64_t *from = gauge_of(r, before);
    uint64_t *to = gauge_of(r, now);

    if (!r->measures.is_counted)
        return;
    if (from && before->awaits_others && r->measures.awaiting > 0)
        r->measures.awaiting--;
    if (to && now->awaits_others)
        r->measures.awaiting++;
    if (from == to)
        return;
    if (from && *from > 0)
        --*from;
    if (to)
        ++*to;
}

/* The status that a commit has brought; 0: none. */
static int32_t moved_to(const lii_head *before, const lii_head *now)
{
    int has_moved = before && now->status != before->status;

    if (has_moved && now->status >= LI_DURABLE_RUNNING && now->status <= LI_DURABLE_STOPPED)
        return now->status;
    return 0;
}

void lii_measure_loaded(lii_live *l)
{
    l->measured_operations = l->x.n;
    l->measured_bytes = l->x.written;
}

void lii_measure_commit(lii_live *l, const lii_head *before)
{
    static const char *const names[] = { "",
                                         "DurableExecutionStarted",
                                         "DurableExecutionSucceeded",
                                         "DurableExecutionFailed",
                                         "DurableExecutionTimedOut",
                                         "DurableExecutionStopped" };
    lii_durables *r = l->registry;
    li_durable_metrics *m = &r->measures.sums;
    uint64_t operations = l->x.n - l->measured_operations;
    uint64_t written = l->x.written - l->measured_bytes;
    uint64_t duration = 0;
    int32_t moved = moved_to(before, &l->head);
    char resource[sizeof l->head.function + 1 + sizeof l->head.version];

    lii_measure_loaded(l);
    pthread_mutex_lock(&r->measures.lock);
    m->operations += operations;
    m->written_bytes += written;
    if (moved) {
        uint64_t *const ends[] = { NULL, &m->started, &m->succeeded, &m->failed, &m->timed_out, &m->stopped };

        ++*ends[moved];
        if (l->head.end_ms)
            m->duration_ms += duration = duration_of(l);
    }
    if (before)
        move_locked(r, before, &l->head);
    pthread_mutex_unlock(&r->measures.lock);
    if (!lii_engine_is_measured(r->engine))
        return;
    lii_stpcpy(lii_stpcpy(lii_stpcpy(resource, l->head.function), ":"), l->head.version);
    if (moved)
        lii_engine_measure(r->engine, names[moved], l->head.function, resource, 1);
    lii_engine_measure(r->engine, "DurableExecutionDuration", l->head.function, resource, duration);
    lii_engine_measure(r->engine, "DurableExecutionOperations", l->head.function, resource, operations);
    lii_engine_measure(r->engine, "DurableExecutionStorageWrittenBytes", l->head.function, resource, written);
}

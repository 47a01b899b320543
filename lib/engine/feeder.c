/* feeder.c - lets an optional library poll a source of events on the engine's timers. The SQLite library reads its
 * outbox in this way.
 *
 * Where the system can watch the source's files, a thread waits for a write and moves the timer forward. It does
 * nothing else, so it serves every way of running an engine. A write does not mean that anything can be read yet:
 * SQLite publishes a commit only after its sync, through mapped memory, which causes no event. So each write is followed
 * by retries at growing intervals. Writes may also have nothing to do with us, so polls that find nothing have a budget. */
#include "engine/feeder.h"

#include "base/number.h"
#include "base/private.h"
#include "engine/base/timers.h"

#define FIRST_RETRY_NS (LI_MS_NS / 8)
#define POLL_NS (50 * LI_MS_NS) /* without a watch; also the longest retry */
#define FAILURE_PAUSE_NS (250 * LI_MS_NS)
#define EMPTY_POLL_COST_NS (10 * LI_MS_NS)
#define BUDGET_NS (400 * LI_MS_NS)

typedef struct feeding {
    li_engine *engine;
    li_private_feeder feeder;
    lii_timer timer;
    lii_os_watch watch;
    pthread_t watcher;
    int has_watcher;
    int is_watching;   /* the last poll has left the files watched */
    uint64_t retry_ns; /* the next interval; above POLL_NS: the retries are over */
    uint64_t paid_ns;  /* when the cost of the past polls will have been paid off */
    uint64_t look_ns;  /* when it next looks for due rows that wait */
    struct {           /* by the engine's lock */
        int has_changed;
        uint64_t earliest_ns; /* of the next poll */
        uint64_t due_ns;
    } locked;
} feeding;

/* This cannot fail, because the timer is running or set. */
static void schedule_locked(feeding *f, uint64_t due_ns)
{
    f->locked.due_ns = lii_max(due_ns, f->locked.earliest_ns);
    lii_timer_set_locked(f->engine, &f->timer, f->locked.due_ns);
}

/* ---- the watch */

/* A timer that is not in the heap is running, and must not start on a second worker. Or the engine is being freed. */
static void note_change(feeding *f)
{
    uint64_t now_ns = lii_now_ns(f->engine);

    pthread_mutex_lock(&f->engine->lock);
    f->locked.has_changed = 1;
    f->engine->locked.outbox.has_changed = 1;
    if (f->timer.node.place != 0 && f->locked.due_ns > lii_max(now_ns, f->locked.earliest_ns)) {
        schedule_locked(f, now_ns);
        pthread_cond_broadcast(&f->engine->changed); /* li_next waits for this in a driven engine */
    }
    pthread_mutex_unlock(&f->engine->lock);
}

static void *watcher_main(void *user)
{
    feeding *f = user;

    while (lii_os_watch_wait(&f->watch) == 0)
        note_change(f);
    return NULL;
}

static int start_watcher(feeding *f)
{
    if (lii_os_watch_open(&f->watch) < 0)
        return 0;
    if (lii_spawn(&f->watcher, watcher_main, f) == 0)
        return 1;
    lii_os_watch_close(&f->watch);
    return 0;
}

/* The thread starts only once the engine runs, so that a program can still daemonize before that. The files are looked
 * up each time, because they may have been created or replaced. */
static int watch_files(feeding *f)
{
    int got;

    if (!f->has_watcher)
        f->has_watcher = start_watcher(f);
    if (!f->has_watcher || lii_os_watch_add(&f->watch, f->feeder.path) < 0)
        return 0;
    got = lii_os_watch_add(&f->watch, f->feeder.log_path);
    return got == 0 || got == -ENOENT;
}

/* ---- the timer */

/* Returns the earliest time of the next poll. A poll that has waited for a lock costs more, because it blocks a worker
 * or the application's loop. */
static uint64_t charge_poll(feeding *f, int32_t result, uint64_t began_ns, uint64_t now_ns)
{
    if (result == LI_PRIVATE_FEED_FAILED)
        return now_ns + FAILURE_PAUSE_NS;
    if (result == LI_PRIVATE_FEED_MORE) {
        f->paid_ns = 0;
        return now_ns;
    }
    f->paid_ns = lii_max(f->paid_ns, now_ns) + EMPTY_POLL_COST_NS + 4 * (now_ns - began_ns);
    f->paid_ns = lii_min(f->paid_ns, now_ns + BUDGET_NS + POLL_NS);
    return lii_max(f->paid_ns, now_ns + BUDGET_NS) - BUDGET_NS;
}

/* A loop that only sleeps until li_engine_next_deadline does not notice that the timer has moved. */
static int can_be_woken_locked(const li_engine *engine)
{
    return atomic_load(&engine->is_threaded) || engine->wakeup.fd >= 0;
}

static uint64_t next_interval_locked(feeding *f, int32_t result)
{
    uint64_t interval_ns = f->retry_ns;

    if (result == LI_PRIVATE_FEED_MORE)
        return 0;
    if (f->is_watching && interval_ns <= POLL_NS) {
        f->retry_ns += interval_ns / 2;
        return interval_ns;
    }
    if (f->is_watching && result == LI_PRIVATE_FEED_EMPTY && can_be_woken_locked(f->engine))
        return f->feeder.watched_poll_ms * LI_MS_NS;
    return POLL_NS;
}

static const char *wait_cause(int32_t result)
{
    if (result == LI_PRIVATE_FEED_BUSY)
        return "the outbox's database is locked";
    if (result == LI_PRIVATE_FEED_FAILED)
        return "the outbox's database cannot be read or written; see the log";
    return "another queue file has claimed those rows of the outbox; if it is gone, set their column claim to NULL";
}

/* Tells the health check (event/stalls.c) whether due rows wait. */
static void report_waiting_rows(feeding *f, int32_t result)
{
    li_engine *engine = f->engine;
    char function[sizeof engine->locked.outbox.function] = "";
    uint64_t now_ns = lii_now_ns(engine);
    int has_moved = result == LI_PRIVATE_FEED_MORE;
    int is_waiting;

    if (lii_phase(engine) > LII_PHASE_DRAINING || (!has_moved && now_ns < f->look_ns))
        return;
    f->look_ns = now_ns + LI_SECOND_NS;
    is_waiting = !has_moved && f->feeder.find_due(f->feeder.self, function, sizeof function);
    pthread_mutex_lock(&engine->lock);
    if (engine->locked.outbox.read_ns == 0)
        engine->locked.outbox.stall.since_ns = now_ns;
    engine->locked.outbox.read_ns = now_ns;
    engine->locked.outbox.has_changed = 0;
    engine->locked.outbox.cause = is_waiting ? wait_cause(result) : NULL;
    memcpy(engine->locked.outbox.function, function, sizeof function);
    if (!is_waiting)
        engine->locked.outbox.has_progress = 1;
    pthread_mutex_unlock(&engine->lock);
}

static void run_feeder(lii_timer *timer)
{
    feeding *f = timer->user;
    uint64_t began_ns = lii_now_ns(f->engine);
    int32_t result = LI_PRIVATE_FEED_BUSY;
    int was_watching = f->is_watching;
    uint64_t now_ns;

    f->is_watching = 0;
    if (lii_engine_starts_work(f->engine, 0)) {
        result = f->feeder.poll(f->feeder.self);
        f->is_watching = result != LI_PRIVATE_FEED_MORE && watch_files(f);
    }
    report_waiting_rows(f, result);
    now_ns = lii_now_ns(f->engine);
    pthread_mutex_lock(&f->engine->lock);
    if (f->locked.has_changed || !was_watching) /* a commit may have begun while nothing was watched */
        f->retry_ns = FIRST_RETRY_NS;
    f->locked.has_changed = 0;
    f->locked.earliest_ns = charge_poll(f, result, began_ns, now_ns);
    schedule_locked(f, now_ns + next_interval_locked(f, result));
    pthread_mutex_unlock(&f->engine->lock);
}

static void *feeding_new(li_engine *engine)
{
    feeding *f = lii_zalloc(&engine->allocator, sizeof *f);

    if (!f)
        return NULL;
    f->engine = engine;
    f->timer.run = run_feeder;
    f->timer.urgency = LII_URGENT_STORAGE;
    f->timer.user = f;
    f->timer.is_passive = 1;
    return f;
}

static void feeding_free(void *registry)
{
    feeding *f = registry;

    if (f->has_watcher) {
        lii_os_watch_interrupt(&f->watch);
        pthread_join(f->watcher, NULL);
        lii_os_watch_close(&f->watch);
    }
    if (f->feeder.free)
        f->feeder.free(f->feeder.self);
    lii_free(&f->engine->allocator, f);
}

void lii_feeder_abandon(li_engine *engine)
{
    feeding *f = engine->locked.registries.all[LII_REGISTRY_FEEDER];

    if (!f || !f->has_watcher)
        return;
    lii_os_watch_close(&f->watch);
    f->has_watcher = 0;
}

li_status li_private_engine_feed(li_engine *engine, const li_private_feeder *feeder)
{
    feeding *f = lii_engine_registry(engine, LII_REGISTRY_FEEDER, feeding_new, feeding_free);
    li_status status;

    if (!f)
        return LI_E_NOMEM;
    f->feeder = *feeder;
    status = lii_timer_set(engine, &f->timer, lii_engine_now_ns(engine));
    if (status != LI_OK)
        f->feeder.free = NULL;
    return status;
}

li_status li_private_engine_get_queue(li_engine *engine, li_queue *queue, li_error *err)
{
    if (lii_is_shut(engine))
        return lii_shut(engine, err);
    queue->ops = &engine->queue_ops;
    queue->self = engine->queue;
    return LI_OK;
}

li_status lii_engine_read_outbox(li_engine *engine, const lii_outbox_query *query, li_error *err)
{
    const lii_outbox_view *outbox = &engine->sharing.outbox;

    return outbox->read ? outbox->read(outbox->self, query, err) : LI_OK;
}

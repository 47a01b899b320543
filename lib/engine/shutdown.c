/* shutdown.c - li_engine_shutdown, which is a drain and a stop (stop.c) within one deadline. Applications call it, and
 * so does serve.c.
 *
 * The drain ends before the deadline. Otherwise a backlog in memory would start handlers until the last moment, and the
 * stop could neither wait for them nor store their results. */
#include "base/log.h"
#include "engine/base/timers.h"
#include "engine/event/event.h"
#include "engine/stop.h"
#include "engine/unstored.h"

enum {
    SHUTDOWN_DEFAULT_MS = 8000, /* Docker kills a process 10 seconds after SIGTERM */
    STOP_SHARE_MOST_MS = 1000,  /* of the deadline, for the stop */
    STOP_LEAST_MS = 100         /* idle workers need a moment to end */
};

typedef struct shutdown_state {
    li_engine *engine;
    uint64_t drain_end_ns;
    uint64_t end_ns;
    int (*is_cut_short)(void *user); /* may be NULL */
    void *user;
} shutdown_state;

static void look_for_cut(shutdown_state *s)
{
    uint64_t soon_ns = lii_os_after_ms(STOP_LEAST_MS);

    if (!s->is_cut_short || s->end_ns <= soon_ns || !s->is_cut_short(s->user))
        return;
    s->drain_end_ns = 0;
    s->end_ns = soon_ns;
    lii_stop_set_deadline(s->engine, soon_ns);
}

static int is_before_end(void *state)
{
    shutdown_state *s = state;

    look_for_cut(s);
    return lii_os_now_ns() < s->end_ns;
}

/* Runs work on this thread until the engine is idle or *end_ns has passed. With workers, it only waits. */
static void work_until_idle(shutdown_state *s, const uint64_t *end_ns)
{
    li_engine *engine = s->engine;

    while ((li_engine_drain(engine) == LI_E_BUSY || lii_stop_awaits_results(engine)) && lii_os_now_ns() < *end_ns) {
        uint64_t n_steps = 0;

        li_engine_step(engine, &n_steps);
        if (n_steps == 0) {
            pthread_mutex_lock(&engine->lock);
            lii_os_cond_wait(&engine->changed, &engine->lock, lii_os_after_ms(LII_STOP_POLL_MS));
            pthread_mutex_unlock(&engine->lock);
        }
        look_for_cut(s);
    }
}

/* A stop does not step an engine without workers, whose last results may still be due. */
static void finish_driven(shutdown_state *s)
{
    li_engine *engine = s->engine;

    pthread_mutex_lock(&engine->lock);
    atomic_store(&engine->phase, LII_PHASE_STOPPING);
    lii_offers_review_locked(engine);
    pthread_cond_broadcast(&engine->changed); /* for li_next */
    pthread_mutex_unlock(&engine->lock);
    work_until_idle(s, &s->end_ns);
}

/* At least 1, because a stop with a deadline of 0 stores nothing. */
static uint64_t ms_until_end(const shutdown_state *s)
{
    uint64_t now_ns = lii_os_now_ns();

    return now_ns < s->end_ns ? (s->end_ns - now_ns) / LI_MS_NS + 1 : 1;
}

static li_status drain_and_stop(shutdown_state *s)
{
    uint64_t soon_ns;
    li_status status;

    lii_stop_set_deadline(s->engine, s->end_ns);
    work_until_idle(s, &s->drain_end_ns);
    soon_ns = lii_os_after_ms(STOP_LEAST_MS);
    if (s->end_ns < soon_ns)
        s->end_ns = soon_ns;
    if (!atomic_load(&s->engine->is_threaded))
        finish_driven(s);
    status = lii_stop(s->engine, ms_until_end(s), is_before_end, s);
    lii_stop_set_deadline(s->engine, 0);
    return status;
}

/* The process will probably exit without li_engine_free, which would report the work that is only in memory. */
static li_status report_timeout(li_engine *engine, li_error *err)
{
    char what[LII_RUNNING_TEXT_SIZE];

    lii_stop_describe_running(engine, what);
    lii_log(engine->logger, LI_LOG_WARN, "the shutdown has timed out while it waited for %s", what);
    lii_unstored_report(engine);
    return lii_error(err, LI_E_TIMEOUT, LI_DETAIL_NONE, NULL, "the shutdown has timed out while it waited for %s",
                     what);
}

li_status lii_shutdown_check(li_engine *engine, const char *call, li_error *err)
{
    if (lii_is_shut(engine))
        return lii_shut(engine, err);
    if (lii_inside(engine))
        return lii_error(err, LI_E_MISUSE, LI_DETAIL_NONE, NULL,
                         "%s must not be called from a handler or a callback, because it waits for them", call);
    return LI_OK;
}

static int is_queue_deleted(li_engine *engine)
{
    li_error why = LI_ERROR_INIT;

    return lii_queue_check(engine, &why) != LI_OK && why.detail == LI_DETAIL_SQLITE_DELETED;
}

li_status lii_shutdown(li_engine *engine, uint64_t deadline_ms, int (*is_cut_short)(void *user), void *user,
                       li_error *err)
{
    uint64_t all_ms = deadline_ms > 0 ? deadline_ms : SHUTDOWN_DEFAULT_MS;
    uint64_t stop_ms = all_ms / 4 < STOP_SHARE_MOST_MS ? all_ms / 4 : STOP_SHARE_MOST_MS;
    shutdown_state s = { engine, lii_os_after_ms(all_ms - stop_ms), lii_os_after_ms(all_ms), is_cut_short, user };

    atomic_store(&engine->is_shut_down, 1);
    if (!engine->sharing.ops) /* a shared queue has no file, and its check may wait */
        atomic_store(&engine->is_queue_deleted, is_queue_deleted(engine));
    if (drain_and_stop(&s) != LI_OK)
        return report_timeout(engine, err);
    if (atomic_load(&engine->is_queue_deleted)) /* li_engine_free reports only a queue in memory */
        lii_unstored_report(engine);
    return LI_OK;
}

li_status li_engine_shutdown(li_engine *engine, uint64_t deadline_ms, uint64_t *n_left, li_error *err)
{
    li_status status;

    if (!engine)
        return lii_is_null(err, "engine");
    status = lii_shutdown_check(engine, "li_engine_shutdown", err);
    if (status != LI_OK)
        return status;
    status = lii_shutdown(engine, deadline_ms, NULL, NULL, err);
    if (n_left)
        *n_left = lii_unstored_count(engine);
    return status;
}

/* feeder.c - lets an optional library poll a source of events on the engine's timers, so that it needs no thread and ends with the
 * engine. The SQLite library reads its outbox in this way. */
#include "base/private.h"
#include "engine/base/timers.h"

enum { STOPPING_WAIT_MS = 50 };

typedef struct feeding {
    li_engine *engine;
    li_private_feeder feeder;
    lii_timer timer;
} feeding;

static void run_feeder(lii_timer *timer)
{
    feeding *f = timer->user;
    uint64_t wait_ms = STOPPING_WAIT_MS;

    if (lii_engine_starts_work(f->engine, 0))
        wait_ms = f->feeder.poll(f->feeder.self);
    lii_timer_set(f->engine, timer, lii_engine_now_ns(f->engine) + wait_ms * LI_MS_NS); /* cannot fail while it runs */
}

static void *feeding_new(li_engine *engine)
{
    feeding *f = lii_zalloc(&engine->allocator, sizeof *f);

    if (!f)
        return NULL;
    f->engine = engine;
    f->timer.run = run_feeder;
    f->timer.user = f;
    f->timer.is_passive = 1;
    return f;
}

static void feeding_free(void *registry)
{
    feeding *f = registry;

    if (f->feeder.free)
        f->feeder.free(f->feeder.self);
    lii_free(&f->engine->allocator, f);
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

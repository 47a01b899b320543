/* time.c - what every room asks of the engine: the time, an id, who it is. */
#include "engine/base/id.h"
#include "engine/base/state.h"

uint64_t lii_ms_of_ns(const li_engine *engine, uint64_t ns)
{
    return ns <= engine->open_ns ? engine->open_ms : engine->open_ms + (ns - engine->open_ns) / LI_MS_NS;
}

uint64_t lii_engine_now_ns(const li_engine *engine)
{
    return lii_now_ns(engine);
}

uint64_t lii_engine_ns_of_ms(const li_engine *engine, uint64_t steady_ms)
{
    uint64_t ms = steady_ms > engine->open_ms ? steady_ms - engine->open_ms : 0;

    if (ms > (LI_NEVER - 1 - engine->open_ns) / LI_MS_NS)
        return LI_NEVER - 1;
    return engine->open_ns + ms * LI_MS_NS;
}

const li_allocator *lii_engine_allocator(const li_engine *engine)
{
    return &engine->allocator;
}

const li_codec *lii_engine_codec(const li_engine *engine)
{
    return engine->codec;
}

const li_logger *lii_engine_logger(const li_engine *engine)
{
    return engine->logger;
}

li_zones *lii_engine_zones(const li_engine *engine)
{
    return engine->zones;
}

uint64_t lii_engine_random(li_engine *engine)
{
    uint64_t drawn;

    pthread_mutex_lock(&engine->random.lock);
    drawn = lii_random_u64(&engine->random.random);
    pthread_mutex_unlock(&engine->random.lock);
    return drawn;
}

void lii_engine_new_id(li_engine *engine, li_id *id)
{
    lii_id_store(id, lii_id_of_stream(engine->id_stream, atomic_fetch_add_explicit(&engine->n_ids, 1, memory_order_relaxed)));
}

const li_logger *li_engine_get_logger(const li_engine *engine)
{
    return engine->logger;
}

li_clock *li_engine_get_clock(const li_engine *engine)
{
    return engine->clock;
}

const char *li_engine_get_partition(const li_engine *engine)
{
    return engine->partition;
}

const char *li_engine_get_region(const li_engine *engine)
{
    return engine->region;
}

const char *li_engine_get_account(const li_engine *engine)
{
    return engine->account;
}

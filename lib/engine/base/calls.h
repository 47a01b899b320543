/* calls.h - the engine's calls of its queue and its store. Each is counted while it lasts, so that the health check
 * notices one that never returns (outage.h). The store's results are noted here, and the queue's by the callers. */
#ifndef LII_ENGINE_BASE_CALLS_H
#define LII_ENGINE_BASE_CALLS_H

#include "engine/base/state.h"

static inline li_status lii_call_lane(li_engine *engine, const char *name, size_t len, uint32_t *lane, li_error *err)
{
    li_status status;

    lii_outage_begin_call(&engine->outages.queue, LII_METHOD_LANE);
    status = engine->queue_ops.lane(engine->queue, name, len, lane, err);
    lii_outage_end_call(&engine->outages.queue, LII_METHOD_LANE);
    return status;
}

static inline li_status lii_call_put(li_engine *engine, const li_queue_event *events, size_t n, li_queue_done done,
                                     void *user, li_error *err)
{
    li_status status;

    lii_outage_begin_call(&engine->outages.queue, LII_METHOD_PUT);
    status = engine->queue_ops.put(engine->queue, events, n, done, user, err);
    lii_outage_end_call(&engine->outages.queue, LII_METHOD_PUT);
    return status;
}

static inline li_status lii_call_take(li_engine *engine, uint32_t lane, uint64_t now_ms, uint64_t until_ms, size_t max,
                                      li_lease *leases, size_t *n)
{
    li_status status;

    lii_outage_begin_call(&engine->outages.queue, LII_METHOD_TAKE);
    status = engine->queue_ops.take(engine->queue, lane, now_ms, until_ms, max, leases, n);
    lii_outage_end_call(&engine->outages.queue, LII_METHOD_TAKE);
    return status;
}

static inline li_status lii_call_take_id(li_engine *engine, uint32_t lane, const li_id *id, uint64_t until_ms,
                                         li_lease *lease)
{
    li_status status;

    lii_outage_begin_call(&engine->outages.queue, LII_METHOD_TAKE_ID);
    status = engine->queue_ops.take_id(engine->queue, lane, id, until_ms, lease);
    lii_outage_end_call(&engine->outages.queue, LII_METHOD_TAKE_ID);
    return status;
}

static inline li_status lii_call_ack(li_engine *engine, const uint64_t *tokens, size_t n)
{
    li_status status;

    lii_outage_begin_call(&engine->outages.queue, LII_METHOD_ACK);
    status = engine->queue_ops.ack(engine->queue, tokens, n);
    lii_outage_end_call(&engine->outages.queue, LII_METHOD_ACK);
    return status;
}

static inline li_status lii_call_delay(li_engine *engine, uint64_t token, const li_event_header *header)
{
    li_status status;

    lii_outage_begin_call(&engine->outages.queue, LII_METHOD_DELAY);
    status = engine->queue_ops.delay(engine->queue, token, header);
    lii_outage_end_call(&engine->outages.queue, LII_METHOD_DELAY);
    return status;
}

static inline li_status lii_call_extend(li_engine *engine, uint64_t token, uint64_t until_ms)
{
    li_status status;

    lii_outage_begin_call(&engine->outages.queue, LII_METHOD_EXTEND);
    status = engine->queue_ops.extend(engine->queue, token, until_ms);
    lii_outage_end_call(&engine->outages.queue, LII_METHOD_EXTEND);
    return status;
}

/* A process that was asked to end has not crashed, even if it is killed before its handlers have finished. */
static inline void lii_call_interrupt_soon(li_engine *engine)
{
    if (engine->sharing.ops)
        engine->sharing.ops->interrupt_soon(engine->sharing.self);
    else if (engine->queue_ops.interrupt)
        engine->queue_ops.interrupt(engine->queue);
}

/* The flag is read after the start, so that this call and the beginning of a stop cannot miss each other. */
static inline void lii_call_start(li_engine *engine, uint64_t token, uint32_t starts)
{
    lii_outage_begin_call(&engine->outages.queue, LII_METHOD_START);
    engine->queue_ops.start(engine->queue, token, starts);
    lii_outage_end_call(&engine->outages.queue, LII_METHOD_START);
    if (atomic_load(&engine->excuses_starts))
        lii_call_interrupt_soon(engine);
}

static inline void lii_call_flush(li_engine *engine)
{
    lii_outage_begin_call(&engine->outages.queue, LII_METHOD_FLUSH);
    engine->queue_ops.flush(engine->queue);
    lii_outage_end_call(&engine->outages.queue, LII_METHOD_FLUSH);
}

static inline uint64_t lii_call_next_due(li_engine *engine, uint32_t lane)
{
    uint64_t due_ms;

    lii_outage_begin_call(&engine->outages.queue, LII_METHOD_NEXT_DUE);
    due_ms = engine->queue_ops.next_due(engine->queue, lane);
    lii_outage_end_call(&engine->outages.queue, LII_METHOD_NEXT_DUE);
    return due_ms;
}

static inline li_status lii_call_get(li_engine *engine, li_slice table, li_slice key,
                                     void (*value)(void *user, const char *data, size_t len), void *user)
{
    li_status status;

    lii_outage_begin_call(&engine->outages.store, LII_METHOD_GET);
    status = engine->store_ops.get(engine->store, table, key, value, user);
    lii_outage_end_call(&engine->outages.store, LII_METHOD_GET);
    return lii_store_note(engine, LII_METHOD_GET, status);
}

static inline li_status lii_call_write(li_engine *engine, const li_store_change *changes, size_t n, li_error *err)
{
    li_status status;

    lii_outage_begin_call(&engine->outages.store, LII_METHOD_WRITE);
    status = engine->store_ops.write(engine->store, changes, n, err);
    lii_outage_end_call(&engine->outages.store, LII_METHOD_WRITE);
    return lii_store_note(engine, LII_METHOD_WRITE, status);
}

static inline li_status lii_call_each(li_engine *engine, li_slice table,
                                      int32_t (*each)(void *user, li_slice key, li_slice value), void *user)
{
    li_status status;

    lii_outage_begin_call(&engine->outages.store, LII_METHOD_EACH);
    status = engine->store_ops.each(engine->store, table, each, user);
    lii_outage_end_call(&engine->outages.store, LII_METHOD_EACH);
    return lii_store_note(engine, LII_METHOD_EACH, status);
}

#endif

/* refuse_sends.c - makes the engine of a child process refuse the work that it would never run. li_worker_main and the
 * server's --handlers-in-processes call it. Events are refused by the queue, and everything else through base/sends.h. */
#include "base/private.h"
#include "base/sends.h"
#include "engine/base/state.h"
#include "engine/extend.h"

static li_queue_ops accepting_queue;
static uint64_t accepting_serial;

/* A synchronous call of a durable function passes through the queue too, and does run. */
static li_status put_or_refuse(void *self, const li_queue_event *events, size_t n, li_queue_done done, void *user,
                               li_error *err)
{
    if (events[0].header.function_failures != LII_TURNS)
        return lii_sends_check(accepting_serial, "an event", err);
    return accepting_queue.put(self, events, n, done, user, err);
}

void li_private_sends_refuse(li_engine *engine, li_private_send_refusal refuse)
{
    if (!lii_sends_set_refusal(engine->serial, refuse))
        return;
    accepting_serial = engine->serial;
    accepting_queue = engine->queue_ops;
    engine->queue_ops.put = put_or_refuse;
}

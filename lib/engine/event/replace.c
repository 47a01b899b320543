/* replace.c - sends with LI_INVOKE_REPLACE, for a queue that this engine has to itself. A shared queue applies the same
 * rules on its own (LI_QUEUE_REPLACES). accept.c and attempt.c call this file.
 *
 * The new event first claims the unique key as the successor of the event that has it (idempotency.c). If that event
 * waits, the queue replaces it, and the claim is given up. Otherwise the new event is put as usual. It then starts only
 * after its predecessor has left the queue, and the predecessor is dropped instead of starting again. Nothing of this is
 * stored: after a restart, two events with one key are predecessor and successor. A follower (follow.c) waits in the same
 * way, but drops no predecessor. */
#include "engine/event/event.h"

/* The end of the predecessor releases a held event. It looks again after a while, in case that has failed or a restart has
 * come between. The interval grows with its age, because a follower may wait through days of retries. */
enum { MIN_HOLD_MS = 1000, MAX_HOLD_MS = 60000, AGE_PER_HOLD = 8 };

li_status lii_replace_check(const li_engine *engine, const li_invoke_options *o, size_t n_events,
                            uint32_t function_flags, li_error *err)
{
    const li_queue_ops *ops = &engine->queue_ops;
    int is_supported = ops->caps & LI_QUEUE_SHARED ? (ops->caps & LI_QUEUE_REPLACES) != 0
                                                   : ops->replace && ops->take_id;

    if (!o->unique_key.ptr)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "unique_key",
                         "a send that replaces a job needs that job's unique_key");
    if (n_events > 1)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "flags",
                         "a send that replaces a job cannot be in a batch; send it alone");
    if (function_flags & LI_FUNCTION_DURABLE)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "flags",
                         "the events of a durable function cannot be replaced");
    if (!is_supported)
        return lii_error(
            err, LI_E_NOTSUP, LI_DETAIL_BACKEND_METHOD, "replace",
            "the queue backend cannot replace a job, because it lacks %s; cancel the job and send a new one",
            ops->caps & LI_QUEUE_SHARED ? "LI_QUEUE_REPLACES" : "the method replace or take_id");
    return LI_OK;
}

/* ---- sending */

li_status lii_replacement_begin(lii_lane *lane, li_queue_event *event, lii_replacement *replacement)
{
    const lii_lane_ref in = { lane, NULL, event->header.lane };
    li_status status;
    li_lease lease;
    li_id id;

    if (!lii_key_predecessor(lane->engine, &event->header.id, &id))
        return LI_OK;
    if (lii_is_cancelled(lane->engine, &id)) /* after a crash it waits, and the request would drop the new payload */
        return LI_OK;
    status = lii_lease_waiting(&in, &id, &lease);
    if (status != LI_OK)
        return status == LI_E_STATE || status == LI_E_NOT_FOUND ? LI_OK : status;
    *replacement = (lii_replacement){ lane, lease.token, *lease.header,
                                      lii_tail_seek(lease.tail, lease.header->tail_len, LI_TAIL_SENDER) };
    lii_key_set_held(lane->engine, &id, 0); /* it keeps its new time */
    event->header.id = id;
    return LI_OK;
}

void lii_replacement_undo(lii_replacement *replacement)
{
    lii_attempt_later(replacement->lane, replacement->token, &replacement->header, replacement->header.due_ms);
}

/* ---- starting */

/* Returns 0 if the predecessor is still in the queue. */
static int remove_predecessor(const lii_lane_ref *in, const li_id *id)
{
    lii_lane *lane = in->lane;
    li_lease lease;
    li_status status = lii_lease_waiting(in, id, &lease);

    if (status == LI_OK)
        lii_lease_drop(lane, &lease, lii_is_cancelled(lane->engine, id) ? LI_DROP_CANCELLED : LI_DROP_REPLACED);
    else if (status == LI_E_NOT_FOUND)
        lii_unique_key_release(lane->engine, id);
    return status == LI_OK || status == LI_E_NOT_FOUND;
}

static uint64_t end_of_hold(li_engine *engine, const li_event_header *header)
{
    uint64_t now_ms = lii_engine_steady_ms(engine);
    uint64_t age_ms = now_ms > header->accepted_ms ? now_ms - header->accepted_ms : 0;
    uint64_t hold_ms = MIN_HOLD_MS + age_ms / AGE_PER_HOLD;

    return now_ms + (hold_ms < MAX_HOLD_MS ? hold_ms : MAX_HOLD_MS);
}

int lii_awaits_predecessor(lii_lane *lane, const li_lease *lease)
{
    li_engine *engine = lane->engine;
    li_event_header header = *lease->header;
    const lii_lane_ref in = { lane, NULL, header.lane };
    int is_follower = lii_tail_seek(lease->tail, header.tail_len, LI_TAIL_SENDER).len > 0;
    li_id predecessor;

    while (lii_key_predecessor(engine, &header.id, &predecessor)) {
        int may_drop = !is_follower || lii_is_cancelled(engine, &predecessor);

        if (may_drop && remove_predecessor(&in, &predecessor))
            continue;
        lii_key_set_held(engine, &header.id, 1);
        lii_attempt_later(lane, lease->token, &header, end_of_hold(engine, &header));
        if (!lii_key_predecessor(engine, &header.id, &predecessor)) /* it has ended while this event was leased */
            lii_successor_release(&in, &header.id);
        return 1;
    }
    return 0;
}

/* Whether it is held is checked again under its lease, because a send may just have given it a later time. */
void lii_successor_release(const lii_lane_ref *in, const li_id *id)
{
    li_engine *engine = in->lane->engine;
    li_event_header header;
    li_lease lease;

    if (!lii_key_is_held(engine, id) || lii_queue_take_id(in, id, &lease) != LI_OK)
        return;
    header = *lease.header;
    if (lii_key_is_held(engine, id))
        header.due_ms = lii_engine_steady_ms(engine);
    lii_key_set_held(engine, id, 0);
    lii_attempt_later(in->lane, lease.token, &header, header.due_ms);
}

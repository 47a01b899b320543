/* follow.c - a handler's send under the unique key of its own event. accept.c, idempotency.c and lease.c call this file.
 *
 * A keyed send of a handler has the ID of that handler's event in its tail (LI_TAIL_SENDER). If that event has the key, the
 * new one is no duplicate, but its follower: a successor as in replace.c, except that the predecessor keeps its retries.
 * Only the tail tells the two kinds apart, so the difference outlasts a restart. A shared queue applies this rule on its own. */
#include "engine/event/event.h"

static li_slice slice_of_id(const li_id *id)
{
    static const li_id none;

    if (memcmp(id, &none, sizeof none) == 0)
        return lii_piece(NULL, 0);
    return lii_piece((const char *)id->bytes, sizeof id->bytes);
}

/* A function that the handler has invoked synchronously sends on its behalf. In poll mode, the thread may have responded
 * already. Its send then starts one job too many at worst. */
static li_slice sender_of_thread(const li_engine *engine)
{
    for (const li_invocation *inv = lii_current(engine); inv; inv = inv->outer)
        if (inv->lane)
            return slice_of_id(&inv->id);
    if (atomic_load(&engine->external) == 0)
        return lii_piece(NULL, 0);
    return slice_of_id(&lii_entered.taken);
}

/* Whether the ID is that of a synchronous call on this thread. C++'s context names its invocation, whatever that is. */
static int is_inner_call(const li_engine *engine, const li_id *id)
{
    for (const li_invocation *inv = lii_current(engine); inv; inv = inv->outer)
        if (!inv->lane && memcmp(&inv->id, id, sizeof *id) == 0)
            return 1;
    return 0;
}

/* The engine's own sends, a schedule's run and a redrive, only happen to be on a handler's thread. */
li_slice lii_sender_of(const li_engine *engine, const li_invoke_options *o)
{
    li_slice named = slice_of_id(&o->sender);

    if (!o->unique_key.ptr || (o->flags & (LI_INVOKE_REPLACE | LII_INVOKE_BOTH_KEYS | LII_INVOKE_REDRIVE)))
        return lii_piece(NULL, 0);
    return named.ptr && !is_inner_call(engine, &o->sender) ? named : sender_of_thread(engine);
}

int lii_is_sent_by(const li_queue_event *event, const li_id *id)
{
    li_slice sender = lii_tail_seek(event->tail, event->header.tail_len, LI_TAIL_SENDER);

    return sender.len == sizeof id->bytes && memcmp(sender.ptr, id->bytes, sender.len) == 0;
}

static int can_hold_followers(const li_engine *engine)
{
    const li_queue_ops *ops = &engine->queue_ops;

    return ops->replace && ops->take_id && ops->get;
}

li_status lii_follow_check(const li_engine *engine, li_error *err)
{
    if (can_hold_followers(engine))
        return LI_OK;
    return lii_error(err, LI_E_NOTSUP, LI_DETAIL_BACKEND_METHOD, "unique_key",
                     "a handler cannot send under its own unique key, because the queue backend lacks the method "
                     "replace, take_id or get; give the new job another key");
}

static void note_sender(void *has_sender, const li_queue_entry *entry)
{
    *(int *)has_sender = lii_tail_seek(entry->tail, entry->header.tail_len, LI_TAIL_SENDER).len > 0;
}

/* If the queue cannot tell, the predecessor keeps its retries, because a second run is better than none. */
int lii_is_follower(li_engine *engine, uint32_t lane, const li_id *successor)
{
    int has_sender = 0;

    if (!can_hold_followers(engine))
        return 0;
    return engine->queue_ops.get(engine->queue, lane, successor, note_sender, &has_sender) != LI_OK || has_sender;
}

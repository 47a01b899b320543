/* submit.c - writes to the engine's store for a caller that must not wait for the disk. Local streams use it for the
 * records that a trigger forwards. */
#include "engine/event/event.h"

void lii_store_submit(li_engine *engine, const li_store_change *changes, size_t n, li_store_done done, void *user)
{
    const li_store_ops *ops = &engine->store_ops;
    li_status status;

    lii_outage_begin_call(lii_store_outage(engine), LII_ASYNC_SUBMIT);
    if (!ops->submit) {
        done(user, ops->write(engine->store, changes, n, NULL));
        return;
    }
    status = ops->submit(engine->store, changes, n, done, user);
    if (status == LI_OK)
        lii_queue_changed(engine); /* the store may leave the commit to the queue's flush */
    else
        done(user, status);
}

void lii_store_end_submit(li_engine *engine, li_status status)
{
    lii_outage_end_call(lii_store_outage(engine), LII_ASYNC_SUBMIT);
    lii_store_note(engine, LII_METHOD_WRITE, status);
}

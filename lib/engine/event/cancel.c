/* cancel.c - li_job_cancel, and the requests to cancel events that are running.
 *
 * A request is a row of the store, so it outlasts a crash and reaches the other processes, with any queue. Each engine
 * has a copy of these rows. attempt.c drops such an event instead of starting or retrying it. A timer removes the
 * requests whose events have left the queue, and cancels an event that was put back by a process that did not know yet. */
#include "engine/base/calls.h"
#include "engine/base/journal.h"
#include "engine/base/timers.h"
#include "engine/event/event.h"

enum { SWEEP_MS = 1000 };

static void sweep(lii_timer *timer);

/* ---- the copy in memory */

static void sweep_later_locked(li_engine *engine)
{
    lii_timer *timer = &engine->locked.cancelled.timer;

    if (timer->node.place == 0 && engine->locked.cancelled.ids.count > 0) /* it is promised */
        lii_timer_set_locked(engine, timer, lii_now_ns(engine) + SWEEP_MS * LI_MS_NS);
}

static li_status promise_sweep_locked(li_engine *engine)
{
    lii_timer *timer = &engine->locked.cancelled.timer;

    if (timer->run)
        return LI_OK;
    if (lii_timer_promise_locked(engine, timer) != LI_OK)
        return LI_E_NOMEM;
    timer->run = sweep;
    timer->urgency = LII_URGENT_STORAGE;
    timer->user = engine;
    timer->is_passive = 1;
    return LI_OK;
}

static li_status remember(li_engine *engine, const li_id *id)
{
    li_id *copy = lii_alloc(&engine->allocator, sizeof *copy);
    void *unused = copy;
    li_status status;

    if (!copy)
        return LI_E_NOMEM;
    *copy = *id;
    pthread_mutex_lock(&engine->lock);
    status = promise_sweep_locked(engine);
    if (status == LI_OK)
        status =
            lii_table_put(&engine->locked.cancelled.ids, (const char *)copy->bytes, sizeof copy->bytes, copy, &unused);
    if (status == LI_OK) {
        lii_detour_set(engine, LII_DETOUR_CANCELS, 1);
        sweep_later_locked(engine);
    }
    pthread_mutex_unlock(&engine->lock);
    lii_free(&engine->allocator, status == LI_OK ? unused : copy);
    return status;
}

static void forget(li_engine *engine, const li_id *id)
{
    li_id *copy;

    pthread_mutex_lock(&engine->lock);
    copy = lii_table_remove(&engine->locked.cancelled.ids, (const char *)id->bytes, sizeof id->bytes);
    lii_detour_set(engine, LII_DETOUR_CANCELS, engine->locked.cancelled.ids.count > 0);
    pthread_mutex_unlock(&engine->lock);
    lii_free(&engine->allocator, copy);
}

void lii_cancels_free(li_engine *engine)
{
    lii_table_free_values(&engine->locked.cancelled.ids);
}

/* ---- the rows */

static li_status write_request(li_engine *engine, const li_id *id, int is_removal, li_error *err)
{
    char key[LI_ID_TEXT_SIZE];
    li_store_change change = { .table = LII_S(LII_CANCELLED_TABLE), .value = LII_S("{}"), .is_removal = is_removal };

    li_id_format(id, key);
    change.key = lii_slice(key, LI_Z);
    return lii_call_write(engine, &change, 1, err);
}

/* A conflict means that another process has just written or removed the same row. */
static li_status add_request(li_engine *engine, const li_id *id, li_error *err)
{
    li_status (*refresh)(li_engine *engine, li_error *err) = atomic_load(&engine->refresh);
    li_error why = LI_ERROR_INIT;
    li_status status = write_request(engine, id, 0, &why);

    if (status == LI_E_CONFLICT && refresh && refresh(engine, NULL) == LI_OK)
        return lii_is_cancelled(engine, id) ? LI_OK : write_request(engine, id, 0, err);
    if (status != LI_OK)
        lii_error_copy(err, &why);
    return status;
}

li_status lii_cancel_follow(void *engine, const li_store_change *row)
{
    li_id id;

    if (li_id_parse(row->key.ptr, row->key.len, &id) != LI_OK)
        return LI_E_CORRUPT;
    if (!row->is_removal)
        return remember(engine, &id);
    forget(engine, &id);
    return LI_OK;
}

static int32_t collect_id(void *ids, li_slice key, li_slice value)
{
    li_id id;

    (void)value;
    return li_id_parse(key.ptr, key.len, &id) == LI_OK && lii_buf_add(ids, &id, sizeof id) != LI_OK;
}

li_status lii_cancels_restore(li_engine *engine, li_error *err)
{
    li_status status;
    lii_buf ids;

    lii_buf_init(&ids, &engine->allocator);
    status = lii_call_each(engine, LII_S(LII_CANCELLED_TABLE), collect_id, &ids);
    if (status == LI_OK)
        status = ids.status;
    for (size_t at = 0; status == LI_OK && at < ids.len; at += sizeof(li_id))
        status = remember(engine, (const li_id *)(void *)(ids.data + at));
    lii_buf_fini(&ids);
    if (status != LI_OK)
        return lii_error(err, status, LI_DETAIL_NONE, NULL, "cannot read the cancelled jobs: %s", li_strerror(status));
    return LI_OK;
}

/* ---- cancelling */

/* The request must stay until the event's end is stored, or a crash would bring the event back without it. */
static void finish_request(li_engine *engine, const li_id *id)
{
    li_error why = LI_ERROR_INIT;
    li_status status = li_event_cancel(engine, id, &why);
    int has_left = status == LI_OK || status == LI_E_NOT_FOUND || why.detail == LI_DETAIL_EVENT_ENDED;

    if (has_left && lii_queue_commit(engine, NULL) == LI_OK && write_request(engine, id, 1, NULL) == LI_OK)
        forget(engine, id);
}

/* If memory runs out here, the other requests wait for the next sweep. */
static void sweep(lii_timer *timer)
{
    li_engine *engine = timer->user;
    const lii_table_slot *slot;
    lii_buf ids;

    lii_buf_init(&ids, &engine->allocator);
    pthread_mutex_lock(&engine->lock);
    for (size_t i = 0; (slot = lii_table_next(&engine->locked.cancelled.ids, &i)) != NULL; i++)
        lii_buf_add(&ids, slot->value, sizeof(li_id));
    pthread_mutex_unlock(&engine->lock);
    for (size_t at = 0; at < ids.len; at += sizeof(li_id))
        finish_request(engine, (const li_id *)(void *)(ids.data + at));
    lii_buf_fini(&ids);
    pthread_mutex_lock(&engine->lock);
    sweep_later_locked(engine);
    pthread_mutex_unlock(&engine->lock);
}

li_status li_job_cancel(li_engine *engine, const li_id *id, int32_t *was_running, li_error *err)
{
    li_error why = LI_ERROR_INIT;
    li_status status = li_event_cancel(engine, id, &why);
    int is_running = status == LI_E_STATE && why.detail == LI_DETAIL_EVENT_RUNS;

    if (was_running)
        *was_running = is_running;
    if (status != LI_OK && !is_running)
        lii_error_copy(err, &why);
    if (!is_running)
        return status;
    status = add_request(engine, id, err);
    if (status != LI_OK)
        return lii_backend_failed(err, status, "the store's write");
    if (remember(engine, id) != LI_OK)
        return lii_no_memory(err, "a request to cancel");
    finish_request(engine, id); /* its attempt may have failed while the request was stored */
    return LI_OK;
}

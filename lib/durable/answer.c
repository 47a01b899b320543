/* answer.c - completes the operations that wait for somebody else: callbacks and chained invokes. Both are found by the
 * same kind of ID. */
#include "base/base64.h"
#include "durable/live.h"
#include "json/scan.h"

void lii_callback_id(const lii_live *l, li_slice operation, lii_buf *out)
{
    lii_buf bytes;

    lii_buf_init(&bytes, l->registry->allocator);
    lii_buf_add(&bytes, l->id.bytes, sizeof l->id.bytes);
    if (lii_buf_add(&bytes, operation.ptr, operation.len) == LI_OK)
        lii_base64(out, bytes.data, bytes.len);
    else
        out->status = bytes.status;
    lii_buf_fini(&bytes);
}

static li_status no_callback(li_slice id, li_error *err)
{
    return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, id.ptr, id.len, "Invalid callback id");
}

static li_status too_late(li_slice id, li_error *err)
{
    return lii_fail(err, LI_E_STATE, LI_DETAIL_NONE, id.ptr, id.len,
                    "The callback is either timed out or already completed");
}

/* The execution of an id, locked, and its operation. */
static lii_live *open_operation(lii_durables *r, li_slice callback, int8_t type, lii_operation **o, li_status *status,
                                li_error *err)
{
    char bytes[1024];
    size_t len = SIZE_MAX;
    lii_live *l = NULL;
    li_id id;

    if (callback.len <= sizeof bytes)
        len = lii_base64_read(callback.ptr, callback.len, bytes);
    *status = LI_E_NOT_FOUND;
    if (len != SIZE_MAX && len > sizeof id) {
        memcpy(&id, bytes, sizeof id);
        l = lii_live_open(r, &id, status);
    }
    *o = NULL;
    if (l)
        *o = lii_operation_find(&l->x, lii_slice(bytes + sizeof id, len - sizeof id));
    if (*o && (*o)->type == type)
        return l;
    if (l)
        lii_live_close(l);
    if (l || *status == LI_E_NOT_FOUND)
        *status = no_callback(callback, err);
    else
        *status = lii_fail(err, *status, LI_DETAIL_NONE, NULL, 0, "%s", li_strerror(*status));
    return NULL;
}

static int accepts_answer(const lii_execution *x, const lii_operation *o, uint64_t now_ms)
{
    int has_timed_out = o->due_ms && o->due_ms <= now_ms;
    int has_missed_heartbeat = o->heartbeat_ms && o->heartbeat_ms <= now_ms;

    return x->status == LI_DURABLE_RUNNING && o->is_open && !has_timed_out && !has_missed_heartbeat;
}

li_status lii_operation_end(lii_durables *r, li_slice callback, int8_t type, int32_t kind, li_slice payload,
                            li_slice error, li_error *err)
{
    uint64_t now_ms = lii_durable_now_ms(r->engine);
    li_durable_event e;
    li_status status;
    lii_operation *o;
    int has_news;
    lii_live *l = open_operation(r, callback, type, &o, &status, err);

    if (!l)
        return status;
    do {
        if (!accepts_answer(&l->x, o, now_ms)) {
            has_news = l->x.status == LI_DURABLE_RUNNING && l->x.n_news_of_others > 0;
            pthread_mutex_unlock(&l->lock);
            /* it was written, and whoever did that may not have learned it, or have died: nobody else wakes it */
            if (has_news)
                lii_live_wake(l);
            lii_live_release(l);
            return too_late(callback, err);
        }
        e = lii_event_of(o, kind, now_ms);
        e.payload = payload;
        e.error = error;
        if (kind == LII_EVENT_HEARTBEAT)
            e.seconds = o->due_ms;
        status = lii_live_add(l, &e, err);
    } while (status == LI_E_CONFLICT);
    pthread_mutex_unlock(&l->lock);
    if (status == LI_OK)
        lii_live_wake(l); /* for a heartbeat as well: its timer has moved */
    lii_live_release(l);
    return status;
}

li_status li_durable_answer(li_engine *engine, const char *callback_id, size_t callback_id_len, int32_t what,
                            const char *data, size_t len, li_error *err)
{
    li_slice id = lii_slice(callback_id, callback_id_len);
    li_slice given = lii_slice(data, len);
    li_slice none = { NULL, 0 };
    lii_durables *r = lii_durables_get(engine);

    if (!r)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, 0,
                        "durable functions are not enabled; call li_durable_add for this engine");
    if (what < LI_DURABLE_SUCCEED || what > LI_DURABLE_HEARTBEAT)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, 0, "invalid type of callback response");
    if (given.len > LII_PAYLOAD_MOST)
        return lii_fail(err, LI_E_TOO_LARGE, LI_DETAIL_NONE, NULL, 0, "a callback result must have at most %d bytes",
                        LII_PAYLOAD_MOST);
    if (what == LI_DURABLE_SUCCEED)
        return lii_operation_end(r, id, LII_TYPE_CALLBACK, LI_DURABLE_CALLBACK_SUCCEEDED, given, none, err);
    if (what == LI_DURABLE_HEARTBEAT)
        return lii_operation_end(r, id, LII_TYPE_CALLBACK, LII_EVENT_HEARTBEAT, none, none, err);
    if (!given.ptr)
        given = LII_S("{}");
    if (lii_error_check(given, err) != LI_OK)
        return LI_E_JSON;
    return lii_operation_end(r, id, LII_TYPE_CALLBACK, LI_DURABLE_CALLBACK_FAILED, none, given, err);
}

/* accept_wait.c - li_invoke_event and li_invoke_events: submit events as accept.c does, and wait until the queue has them. */
#include <stddef.h>

#include "engine/base/calls.h"
#include "engine/event/event.h"

typedef struct accept_waiter {
    li_engine *engine;
    const li_event_request *requests;
    size_t n;
    li_id *ids;
    size_t n_queued;
    li_status status;
    uint64_t n_answers; /* engine.lock */
    li_id id;           /* for a duplicate, that of the first event */
} accept_waiter;

static void accept_told(void *user, li_status status, const li_id *id)
{
    accept_waiter *w = user;

    pthread_mutex_lock(&w->engine->lock);
    w->status = status;
    w->id = *id;
    w->n_answers++;
    pthread_cond_broadcast(&w->engine->changed);
    pthread_mutex_unlock(&w->engine->lock);
}

/* PostgreSQL leaves a put unanswered while another session has locked its key, and retries it later. That takes another
 * flush, and the waiting thread may be the only one that runs the engine. It pauses for so long between its flushes. */
enum { PAUSE_MS = 10 };

static void flush_locked(li_engine *engine)
{
    pthread_mutex_unlock(&engine->lock);
    lii_call_flush(engine);
    pthread_mutex_lock(&engine->lock);
}

/* Waits until an answer of the queue has moved a counter that engine.lock guards. The queue of a driven engine answers
 * only when it is flushed. With threads, it may answer during the flush, or later from a thread of its own. */
void lii_accept_wait(li_engine *engine, const uint64_t *counter, uint64_t seen)
{
    int has_flushed = 0;

    pthread_mutex_lock(&engine->lock);
    while (*counter == seen) {
        if (has_flushed && engine->sharing.ops) {
            lii_os_cond_wait(&engine->changed, &engine->lock, lii_os_after_ms(PAUSE_MS));
            has_flushed = 0;
        } else if (engine->queue_ops.flush && (!atomic_load(&engine->is_threaded) || !has_flushed)) {
            flush_locked(engine);
            has_flushed = 1;
        } else {
            pthread_cond_wait(&engine->changed, &engine->lock);
        }
    }
    pthread_mutex_unlock(&engine->lock);
}

static int has_unique_key(const accept_waiter *w)
{
    size_t needed = offsetof(li_invoke_options, unique_key) + sizeof(li_slice);

    for (size_t i = 0; w->requests && i < w->n; i++) {
        const li_invoke_options *options = w->requests[i].options;

        if (options && options->size >= needed && options->unique_key.ptr)
            return 1;
    }
    return 0;
}

static li_status submit(accept_waiter *w, li_error *err)
{
    return lii_accept_batch(w->engine, w->requests, w->n, w->ids, &w->n_queued, accept_told, w, err);
}

/* A batch moves the counter itself with each try, so without a pause it would spin for as long as the other put waits. */
static void pause_before_retry(li_engine *engine)
{
    uint64_t until_ns = lii_os_after_ms(PAUSE_MS);

    pthread_mutex_lock(&engine->lock);
    while (lii_os_now_ns() < until_ns)
        lii_os_cond_wait(&engine->changed, &engine->lock, until_ns);
    pthread_mutex_unlock(&engine->lock);
}

/* While another event with the same unique key is being accepted, it is not known yet whether ours is a duplicate. */
static li_status submit_unique(accept_waiter *w, li_error *err)
{
    li_engine *engine = w->engine;

    for (uint64_t n_tries = 1;; n_tries++) {
        li_error why = LI_ERROR_INIT;
        li_status status;
        uint64_t seen;

        pthread_mutex_lock(&engine->lock);
        seen = engine->locked.keys.n_settled;
        pthread_mutex_unlock(&engine->lock);
        status = submit(w, &why);
        if (status == LI_OK)
            return LI_OK;
        if (why.detail != LI_DETAIL_IDEMPOTENCY_BUSY) {
            lii_error_copy(err, &why);
            return status;
        }
        if (w->n > 1 && engine->queue_ops.flush) /* giving up its other keys has already moved the counter */
            lii_call_flush(engine);
        if (w->n > 1 && engine->sharing.ops && n_tries > 1)
            pause_before_retry(engine);
        lii_accept_wait(engine, &engine->locked.keys.n_settled, seen);
    }
}

/* A put reports only a status, so the queue is asked for the cause. */
static li_status explain_refusal(li_engine *engine, li_status status, li_error *err)
{
    int is_outage = status == LI_E_IO || status == LI_E_UNKNOWN;
    li_error cause = LI_ERROR_INIT;

    if (!is_outage || lii_queue_check(engine, &cause) == LI_OK)
        return lii_accept_refused(status, err);
    if (status == LI_E_IO && cause.detail == LI_DETAIL_SQLITE_DELETED) { /* the same error as later sends get */
        lii_error_copy(err, &cause);
        return status;
    }
    if (!(engine->queue_ops.caps & LI_QUEUE_SHARED))
        return lii_accept_refused(status, err);
    if (status == LI_E_UNKNOWN)
        return lii_error(err, status, LI_DETAIL_NONE, "queue", "the event is not confirmed, but may still run: %s", cause.text);
    return lii_error(err, status, LI_DETAIL_NONE, "queue", "the event was not stored: %s", cause.text);
}

li_status li_invoke_events(li_engine *engine, const li_event_request *requests, size_t n, li_id *ids, size_t *n_queued,
                           li_error *err)
{
    accept_waiter w = { .engine = engine, .requests = requests, .n = n, .ids = n > 1 ? ids : NULL, .n_queued = n };
    li_status status;

    if (!engine)
        return lii_is_null(err, "engine");
    lii_kept_refresh(engine);
    /* Inside on_accepted, the answer that submit_unique would wait for may be the next one that this thread gives. */
    if (has_unique_key(&w) && !lii_is_shut(engine) && lii_entered.n_accepting == 0)
        status = submit_unique(&w, err);
    else
        status = submit(&w, err);
    if (status != LI_OK)
        return status;
    lii_accept_wait(engine, &w.n_answers, 0);
    if (w.status != LI_OK)
        return explain_refusal(engine, w.status, err);
    if (ids)
        ids[0] = w.id;
    if (n_queued)
        *n_queued = w.n_queued;
    return LI_OK;
}

li_status li_invoke_event(li_engine *engine, const char *name, size_t name_len, const char *payload, size_t payload_len,
                          const li_invoke_options *options, li_id *id, li_error *err)
{
    li_event_request request = LI_EVENT_REQUEST_INIT;

    request.name = lii_slice(name, name_len);
    request.payload.ptr = payload;
    request.payload.len = payload_len;
    request.options = options;
    return li_invoke_events(engine, &request, 1, id, NULL, err);
}

/* respond.c - how a handler responds, fails or exits, on its own thread or later from any other (lambdainvoke/invocation.h). */
#include <stdio.h>

#include "base/cold.h"
#include "engine/base/journal.h"
#include "engine/base/timers.h"
#include "engine/invocation/invocation.h"
#include "json/scan.h"

static LII_COLD int is_own_frame(const li_invocation *inv)
{
    const li_invocation *each;

    for (each = lii_current(inv->engine); each; each = each->outer)
        if (each == inv)
            return 1;
    return 0;
}

static void count_late_locked(li_invocation *inv)
{
    if (inv->function)
        inv->function->locked.sums.late_results++;
    else
        inv->engine->locked.sums.late_results++;
}

static void count_late(li_invocation *inv)
{
    pthread_mutex_lock(&inv->engine->lock);
    count_late_locked(inv);
    pthread_mutex_unlock(&inv->engine->lock);
    lii_journal(inv->engine, LI_STEP_LATE, &inv->id, inv->function ? inv->function->name : "", inv->attempt, "discarded");
}

void lii_hold_locked(li_invocation *inv)
{
    if (inv->is_held)
        return;
    inv->is_held = 1;
    atomic_fetch_add(&inv->engine->external, 1);
}

void lii_external_end_locked(li_invocation *inv)
{
    li_engine *engine = inv->engine;

    if (!inv->is_held)
        return;
    inv->is_held = 0;
    atomic_fetch_sub(&engine->external, 1);
    atomic_fetch_add(&engine->external_ends, 1);
    pthread_cond_broadcast(&engine->changed);
}

LII_COLD void lii_postpone_locked(li_invocation *inv)
{
    li_engine *engine = inv->engine;
    li_invocation **link = &engine->locked.postponed;

    while (*link)
        link = &(*link)->next;
    inv->next = NULL;
    *link = inv;
    if (engine->again.node.place == 0)
        lii_timer_set_locked(engine, &engine->again, lii_now_ns(engine) + LII_POSTPONED_MS * LI_MS_NS);   /* promised: cannot fail */
}

void lii_post_locked(li_invocation *inv)
{
    if (lii_timer_set_locked(inv->engine, &inv->deadline, lii_now_ns(inv->engine)) != LI_OK)
        lii_postpone_locked(inv);
}

/* May this thread answer now? Inside the handler: yes, until it is abandoned. From elsewhere: the first one only; the
 * time-out is called off until the answer is posted. */
static li_status answer_begin(li_invocation *inv, int own)
{
    li_engine *engine = inv->engine;
    li_function *function = NULL;
    li_status status = LI_OK;
    uint32_t state = atomic_load(&inv->state), attempt = 0;
    int is_late = 0;
    li_id id;

    if (lii_is_shut(engine))
        return lii_shut(engine, NULL);
    if (own && state == LII_INV_RUNNING)
        return LI_OK;
    pthread_mutex_lock(&engine->lock);
    state = atomic_load(&inv->state);
    if (state == LII_INV_RUNNING && atomic_load(&inv->has_answer) == 0) {
        atomic_store(&inv->has_answer, 1);
    } else if (state == LII_INV_PENDING) {
        lii_invocation_move(inv, LII_INV_COMPLETING);
        lii_deadline_cancel_locked(engine, &inv->deadline);
        lii_hold_locked(inv);                   /* time waits for the answer that is being written */
    } else if (state == LII_INV_ABANDONED && atomic_load(&inv->has_answer) == 0) {
        atomic_store(&inv->has_answer, 1);      /* the environment can go now, or when the handler is back */
        if (inv->was_pending && !inv->is_telling && lii_deadline_set_locked(engine, &inv->deadline, lii_now_ns(engine)) != LI_OK)
            lii_postpone_locked(inv);
        status = LI_E_STATE;
    } else {
        status = LI_E_STATE;
    }
    if (status != LI_OK && !is_own_frame(inv)) {    /* a handler that overran is counted when it returns */
        id = inv->id;
        function = inv->function;
        attempt = inv->attempt;
        is_late = 1;
        count_late_locked(inv);
    }
    pthread_mutex_unlock(&engine->lock);            /* from here on the invocation may be gone */
    if (is_late)
        lii_journal(engine, LI_STEP_LATE, &id, function ? function->name : "", attempt, "discarded");
    return status;
}

static void answer_post(li_invocation *inv, int own)
{
    li_engine *engine = inv->engine;
    int is_here = 0;

    if (own) {
        atomic_store_explicit(&inv->has_answer, 2, memory_order_relaxed);
        return;
    }
    pthread_mutex_lock(&engine->lock);
    atomic_store(&inv->has_answer, 2);
    if (atomic_load(&inv->state) == LII_INV_COMPLETING) {
        /* a worker's turn: what follows may call a destination, and time-outs must not wait for that */
        is_here = !inv->lane && !inv->stream && inv->answer_kind != LII_ANSWER_EXIT &&
                  inv->code->handler.executor.caps & LI_EXECUTOR_TELLS && atomic_load(&engine->is_threaded);
        if (!is_here)
            lii_post_locked(inv);
        lii_external_end_locked(inv);
        atomic_fetch_add(&engine->external, is_here);    /* the engine is not freed meanwhile */
    }
    if (is_here) {
        inv->deadline.run(&inv->deadline);
        atomic_fetch_sub(&engine->external, 1);
        return;
    }
    lii_fd_signal_locked(engine);
    pthread_mutex_unlock(&engine->lock);         /* from here on the invocation may be freed */
}

/* The first answer after PENDING completes; own: inside the handler, where the last one counts. */
static inline int answers_own(const li_invocation *inv)
{
    const lii_visit *first = &lii_entered.ring[0];
    int is_outermost = lii_inside_any() && first->invocation == inv && first->serial == inv->engine->serial;   /* the usual case */

    return (is_outermost || is_own_frame(inv)) && atomic_load(&inv->state) == LII_INV_RUNNING;
}

li_status li_invocation_respond(li_invocation *inv, const char *data, size_t len)
{
    int own = answers_own(inv);
    li_status status;

    if (!data && len > 0 && len != LI_Z)
        return LI_E_INVALID;
    len = lii_len(data, len);
    if (inv->is_stream && len > 0) {     /* the last piece */
        status = li_invocation_stream(inv, data, len);
        if (status != LI_OK && status != LI_E_TOO_LARGE)
            return status;
        len = 0;
    }
    status = answer_begin(inv, own);
    if (status != LI_OK)
        return status;
    lii_guard_lock(inv);
    if (!inv->is_stream) {
        lii_invocation_drop_given(inv);
        lii_buf_clear(&inv->response_buf);
        status = lii_buf_add(&inv->response_buf, data, len);
        inv->response = !data ? NULL : len > 0 ? inv->response_buf.data : "";
        inv->response_len = len;
    }
    inv->answer_kind = LII_ANSWER_OK;
    inv->out_of_memory = status != LI_OK;
    lii_guard_unlock(inv);
    answer_post(inv, own);
    return status;
}

li_status li_invocation_respond_give(li_invocation *inv, char *data, size_t len, void (*release)(void *user, char *data),
                                     void *user)
{
    int own = answers_own(inv);
    li_status status = data || len == 0 ? answer_begin(inv, own) : LI_E_INVALID;

    if (status != LI_OK) {
        if (data && release)
            release(user, data);
        return status;
    }
    lii_guard_lock(inv);
    lii_invocation_drop_given(inv);
    inv->given = data;
    inv->given_release = release;
    inv->given_user = user;
    inv->response = data;
    inv->response_len = lii_len(data, len);
    inv->answer_kind = LII_ANSWER_OK;
    lii_guard_unlock(inv);
    answer_post(inv, own);
    return LI_OK;
}

/* For a caller that wants it whole: what is over the limit is not kept, the answer says that it is too large. */
static li_status gather(li_invocation *inv, const char *data, size_t len)
{
    size_t limit = (size_t)LII_CONFIG(inv->engine, sync_response_bytes);
    li_status status = LI_OK;

    lii_guard_lock(inv);
    if (!inv->is_stream)
        lii_buf_clear(&inv->response_buf);
    inv->is_stream = 1;
    inv->answer_kind = LII_ANSWER_OK;
    if (len > 0 && inv->response_buf.len <= limit)
        status = lii_buf_add(&inv->response_buf, data, len <= limit ? len : limit + 1);
    inv->response = inv->response_buf.len > 0 ? inv->response_buf.data : "";
    inv->response_len = inv->response_buf.len;
    inv->out_of_memory |= status != LI_OK;
    lii_guard_unlock(inv);
    return status;
}

li_status li_invocation_stream(li_invocation *inv, const char *data, size_t len)
{
    uint32_t state;
    li_status status;

    if (!data && len > 0 && len != LI_Z)
        return LI_E_INVALID;
    if (lii_is_shut(inv->engine))
        return lii_shut(inv->engine, NULL);
    state = atomic_load(&inv->state);
    if (state != LII_INV_RUNNING && state != LII_INV_PENDING)
        status = LI_E_STATE;
    else if (inv->stream)
        status = lii_stream_chunk(inv, data, lii_len(data, len));
    else
        status = gather(inv, data, lii_len(data, len));
    if (status == LI_E_STATE && !is_own_frame(inv))      /* a handler that overran is counted when it returns */
        count_late(inv);
    return status;
}

static li_status answer_with_document(li_invocation *inv, int32_t kind, const char *document, size_t len)
{
    int own = answers_own(inv);
    li_status status = answer_begin(inv, own);

    if (status != LI_OK)
        return status;
    lii_guard_lock(inv);
    if (!inv->lane || !inv->is_stream) {     /* an event that streamed has succeeded (INV-223) */
        lii_invocation_drop_given(inv);
        lii_buf_clear(&inv->response_buf);
        status = lii_buf_add(&inv->response_buf, document, len);
        inv->response = inv->response_buf.data;
        inv->response_len = len;
        inv->answer_kind = kind;
        inv->out_of_memory = status != LI_OK;
    }
    lii_guard_unlock(inv);
    answer_post(inv, own);
    return status;
}

li_status li_invocation_fail(li_invocation *inv, const char *error_type, const char *message)
{
    lii_buf document;
    li_status status;

    lii_buf_init(&document, &inv->engine->allocator);
    lii_error_document(&document, error_type ? error_type : "Error", message ? message : "",
                       li_invocation_get_request_id(inv));
    status = document.status;
    if (status == LI_OK)
        status = answer_with_document(inv, LII_ANSWER_UNHANDLED, document.data, document.len);
    lii_buf_fini(&document);
    return status;
}

li_status li_invocation_fail_document(li_invocation *inv, const char *document, size_t len, int32_t handled)
{
    len = lii_len(document, len);
    if (lii_json_validate(document, len, NULL) != LI_OK)
        return LI_E_JSON;
    return answer_with_document(inv, handled ? LII_ANSWER_HANDLED : LII_ANSWER_UNHANDLED, document, len);
}

li_status li_invocation_exit(li_invocation *inv, int32_t exit_status)
{
    int own = answers_own(inv);
    li_status status = answer_begin(inv, own);

    if (status != LI_OK)
        return status;
    lii_guard_lock(inv);
    inv->answer_kind = LII_ANSWER_EXIT;
    inv->exit_status = exit_status;
    lii_guard_unlock(inv);
    answer_post(inv, own);
    return LI_OK;
}

void li_invocation_simulate(li_invocation *inv, uint64_t duration_ns)
{
    if (!inv->engine->is_virtual)
        return;
    inv->simulated_ns = duration_ns > LI_NEVER / 4 - inv->simulated_ns ? LI_NEVER / 4 : inv->simulated_ns + duration_ns;
}

void li_invocation_hold_clock(li_invocation *inv, int32_t hold)
{
    li_engine *engine = inv->engine;

    pthread_mutex_lock(&engine->lock);
    inv->wants_hold = hold != 0;
    if (atomic_load(&inv->state) == LII_INV_PENDING) {
        if (hold)
            lii_hold_locked(inv);
        else
            lii_external_end_locked(inv);
    }
    pthread_mutex_unlock(&engine->lock);
}

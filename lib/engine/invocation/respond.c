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

/* Counts a discarded response, and unlocks the engine. The invocation may be gone from then on. */
static LII_COLD void count_late_locked(li_invocation *inv)
{
    li_engine *engine = inv->engine;
    li_function *function = inv->function;
    uint32_t attempt = inv->attempt;
    li_id id = inv->id;

    if (function)
        function->locked.sums.late_results++;
    else
        engine->locked.sums.late_results++;
    pthread_mutex_unlock(&engine->lock);
    lii_journal(engine, LI_STEP_LATE, &id, function ? function->name : "", attempt, "discarded");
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

/* An event or a batch that has its response needs no worker. A call's callback may run another handler, and an invocation without a
 * response is about to run its own. */
void lii_post_locked(li_invocation *inv)
{
    int needs_no_worker = atomic_load(&inv->state) == LII_INV_COMPLETING && (inv->lane || inv->loan);

    inv->deadline.urgency = needs_no_worker ? LII_URGENT_DESTINATION : LII_NOT_URGENT;
    if (lii_timer_set_locked(inv->engine, &inv->deadline, lii_now_ns(inv->engine)) != LI_OK)
        lii_postpone_locked(inv);
}

/* Whether its handler has ended it by returning, and the program has kept it without a reference. */
static int is_kept_by_mistake_locked(const li_invocation *inv)
{
    if (atomic_load(&inv->state) != LII_INV_SETTLED || lii_invocation_is_retained(inv))
        return 0;
    return !inv->was_pending && inv->answer_kind != LII_ANSWER_TIMEOUT;
}

/* Discards a response that comes after the timeout or after another response, and unlocks the engine. One from inside the handler
 * is counted when the handler returns (environment/timeout.c). */
static LII_COLD li_status refuse_response_locked(li_invocation *inv)
{
    li_engine *engine = inv->engine;
    int is_inside = is_own_frame(inv);
    int is_first = atomic_load(&inv->state) == LII_INV_ABANDONED && atomic_load(&inv->has_answer) == LII_RESPONSE_NONE;
    const li_function *misused = is_kept_by_mistake_locked(inv) ? inv->function : NULL;

    if (is_first)
        atomic_store(&inv->has_answer, is_inside ? LII_RESPONSE_GIVEN : LII_RESPONSE_LATE);
    if (is_first && inv->awaits_response) {
        inv->awaits_response = 0;
        if (lii_deadline_set_locked(engine, &inv->deadline, lii_now_ns(engine)) != LI_OK)
            lii_postpone_locked(inv);
    }
    if (is_inside)
        pthread_mutex_unlock(&engine->lock);
    else
        count_late_locked(inv);
    if (misused)
        lii_log(engine->logger, LI_LOG_WARN, "%s: discarded a response that came after the handler had ended; "
                "a handler that responds later must return LI_PENDING", misused->name);
    return LI_E_STATE;
}

/* The timeout has overtaken a response that was begun in time. */
static LII_COLD li_status undo_response_locked(li_invocation *inv)
{
    if (atomic_load(&inv->has_answer) == LII_RESPONSE_WRITING && !is_own_frame(inv))
        atomic_store(&inv->has_answer, LII_RESPONSE_NONE);
    return refuse_response_locked(inv);
}

/* Outside the handler, only the first response counts. A pending invocation can no longer time out after this. */
static li_status claim_response(li_invocation *inv)
{
    li_engine *engine = inv->engine;
    uint32_t state;

    pthread_mutex_lock(&engine->lock);
    state = atomic_load(&inv->state);
    if (state == LII_INV_PENDING) {
        lii_invocation_move(inv, LII_INV_COMPLETING);
        lii_deadline_cancel_locked(engine, &inv->deadline);
        lii_hold_locked(inv);                   /* a virtual clock waits for the response */
    } else if (state != LII_INV_RUNNING || atomic_load(&inv->has_answer) != LII_RESPONSE_NONE) {
        return refuse_response_locked(inv);
    }
    atomic_store(&inv->has_answer, LII_RESPONSE_WRITING);
    pthread_mutex_unlock(&engine->lock);
    return LI_OK;
}

/* Takes the guard, unless the invocation has timed out. The report of the timeout may then be reading the response. */
static inline int guard_in_time(li_invocation *inv)
{
    lii_guard_lock(inv);
    if (atomic_load_explicit(&inv->state, memory_order_relaxed) != LII_INV_ABANDONED)
        return 1;
    lii_guard_unlock(inv);
    return 0;
}

/* After LI_OK, the caller has the guard, writes the response, and calls answer_post. */
static inline li_status answer_begin(li_invocation *inv, int own)
{
    if (lii_is_shut(inv->engine))
        return lii_shut(inv->engine, NULL);
    if (!own && claim_response(inv) != LI_OK)
        return LI_E_STATE;
    if (guard_in_time(inv))
        return LI_OK;
    pthread_mutex_lock(&inv->engine->lock);
    return undo_response_locked(inv);
}

/* Usually a worker completes the invocation, because that may call a destination. */
static int completes_here(const li_invocation *inv)
{
    int is_plain_call = !inv->lane && !inv->stream && inv->answer_kind != LII_ANSWER_EXIT;

    return is_plain_call && (inv->code->handler.executor.caps & LI_EXECUTOR_TELLS) && atomic_load(&inv->engine->is_threaded);
}

/* Completes a pending invocation. If its handler has not returned yet, the handler's thread does that. */
static li_status post_claimed_response(li_invocation *inv, li_status status)
{
    li_engine *engine = inv->engine;
    uint32_t state;

    pthread_mutex_lock(&engine->lock);
    state = atomic_load(&inv->state);
    if (state == LII_INV_ABANDONED)
        return undo_response_locked(inv);
    atomic_store(&inv->has_answer, LII_RESPONSE_GIVEN);
    if (state == LII_INV_COMPLETING && completes_here(inv)) {
        lii_external_end_locked(inv);
        atomic_fetch_add(&engine->external, 1);  /* the engine is not freed meanwhile */
        inv->deadline.run(&inv->deadline);
        atomic_fetch_sub(&engine->external, 1);
        return status;
    }
    if (state == LII_INV_COMPLETING) {
        lii_post_locked(inv);
        lii_external_end_locked(inv);
    }
    lii_fd_signal_locked(engine);
    pthread_mutex_unlock(&engine->lock);         /* from here on the invocation may be freed */
    return status;
}

/* Releases the guard. Returns status, or LI_E_STATE if the timeout has come meanwhile. */
static inline li_status answer_post(li_invocation *inv, int own, li_status status)
{
    lii_guard_unlock(inv);
    if (!own)
        return post_claimed_response(inv, status);
    atomic_store_explicit(&inv->has_answer, LII_RESPONSE_GIVEN, memory_order_relaxed);
    return status;
}

/* The first answer after PENDING completes; own: inside the handler, where the last one counts. */
static inline int answers_own(const li_invocation *inv)
{
    const lii_visit *first = &lii_entered.ring[0];
    int is_outermost = lii_inside_any() && first->invocation == inv && first->serial == inv->engine->serial;   /* the usual case */

    return (is_outermost || is_own_frame(inv)) && atomic_load(&inv->state) == LII_INV_RUNNING;
}

/* Collects a chunk for a caller that does not stream. Bytes beyond the limit are dropped, and the invocation then fails. */
static li_status gather(li_invocation *inv, const char *data, size_t len)
{
    size_t limit = (size_t)LII_CONFIG(inv->engine, sync_response_bytes);
    li_status status = LI_OK;

    if (!guard_in_time(inv))
        return LI_E_STATE;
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

static li_status write_chunk(li_invocation *inv, const char *data, size_t len)
{
    uint32_t state = atomic_load(&inv->state);

    if (lii_is_shut(inv->engine))
        return lii_shut(inv->engine, NULL);
    if (state != LII_INV_RUNNING && state != LII_INV_PENDING)
        return LI_E_STATE;
    return inv->stream ? lii_stream_chunk(inv, data, len) : gather(inv, data, len);
}

li_status li_invocation_respond(li_invocation *inv, const char *data, size_t len)
{
    int own = answers_own(inv);
    li_status status;

    if (!data && len > 0 && len != LI_Z)
        return LI_E_INVALID;
    len = lii_len(data, len);
    if (inv->is_stream && len > 0) {     /* the last chunk; a late one still ends the invocation */
        status = write_chunk(inv, data, len);
        if (status != LI_OK && status != LI_E_TOO_LARGE && status != LI_E_STATE)
            return status;
        len = 0;
    }
    status = answer_begin(inv, own);
    if (status != LI_OK)
        return status;
    if (!inv->is_stream) {
        lii_invocation_drop_given(inv);
        lii_buf_clear(&inv->response_buf);
        status = lii_buf_add(&inv->response_buf, data, len);
        inv->response = !data ? NULL : len > 0 ? inv->response_buf.data : "";
        inv->response_len = len;
    }
    inv->answer_kind = LII_ANSWER_OK;
    inv->out_of_memory = status != LI_OK;
    return answer_post(inv, own, status);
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
    lii_invocation_drop_given(inv);
    inv->given = data;
    inv->given_release = release;
    inv->given_user = user;
    inv->response = data;
    inv->response_len = lii_len(data, len);
    inv->answer_kind = LII_ANSWER_OK;
    return answer_post(inv, own, LI_OK);
}

li_status li_invocation_stream(li_invocation *inv, const char *data, size_t len)
{
    li_status status;

    if (!data && len > 0 && len != LI_Z)
        return LI_E_INVALID;
    status = write_chunk(inv, data, lii_len(data, len));
    if (status == LI_E_STATE && !is_own_frame(inv)) {    /* a handler that overran is counted when it returns */
        pthread_mutex_lock(&inv->engine->lock);
        count_late_locked(inv);
    }
    return status;
}

static li_status answer_with_document(li_invocation *inv, int32_t kind, const char *document, size_t len)
{
    int own = answers_own(inv);
    li_status status = answer_begin(inv, own);

    if (status != LI_OK)
        return status;
    if (!inv->lane || !inv->is_stream) {     /* an event that streamed has succeeded (INV-223) */
        lii_invocation_drop_given(inv);
        lii_buf_clear(&inv->response_buf);
        status = lii_buf_add(&inv->response_buf, document, len);
        inv->response = inv->response_buf.data;
        inv->response_len = len;
        inv->answer_kind = kind;
        inv->out_of_memory = status != LI_OK;
    }
    return answer_post(inv, own, status);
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

li_status lii_invocation_exit_with(li_invocation *inv, int32_t exit_status, li_slice output)
{
    int own = answers_own(inv);
    li_status status = answer_begin(inv, own);

    if (status != LI_OK)
        return status;
    inv->answer_kind = LII_ANSWER_EXIT;
    inv->exit_status = exit_status;
    lii_buf_clear(&inv->last_output);
    if (output.len > 0)
        lii_buf_add(&inv->last_output, output.ptr, output.len);  /* without memory, the error has no output */
    return answer_post(inv, own, LI_OK);
}

li_status li_invocation_exit(li_invocation *inv, int32_t exit_status)
{
    return lii_invocation_exit_with(inv, exit_status, (li_slice){ NULL, 0 });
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

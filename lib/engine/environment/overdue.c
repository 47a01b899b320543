/* overdue.c - in an engine that keeps work, and in any consumer, an attempt lasts until its handler returns.
 *
 * A handler in this process cannot be ended, so its invocation is not settled at the timeout. It becomes overdue: the
 * log and the health check report it, and it keeps its lease, its key and its concurrency. watch.c does that for a
 * handler on a worker, and run.c for simulated time. If the wait has a limit, timeout.c takes over there.
 *
 * A pending invocation times out as usual, unless its job has an order key. Its attempt then lasts until its response. */
#include "base/log.h"
#include "engine/base/calls.h"
#include "engine/environment/environment.h"
#include "engine/invocation/poll.h"

#define PATIENCE_NS (900 * LI_SECOND_NS) /* Lambda's longest timeout */
#define RESPONSE_PATIENCE_NS (LI_SECOND_NS * 366 * 24 * 60 * 60) /* li_engine_close finds an invocation by its timer */

/* A synchronous caller gets its timeout at once. A durable execution has its own rule (durable/handler.c). */
int lii_overdue_applies(const li_invocation *inv)
{
    int is_plain_handler = inv->code->binding == LII_BIND_C && !(inv->code->flags & LI_FUNCTION_DURABLE);

    if (!is_plain_handler || inv->was_pending)
        return 0;
    if (!inv->engine->keeps_work)
        return lii_is_of_consumer(inv);
    return inv->lane != NULL || inv->loan != NULL;
}

uint64_t lii_overdue_limit_ns(const li_invocation *inv)
{
    int is_ordered = inv->lane ? inv->has_unique_key || inv->has_order_key : inv->loan->awaits_handler;

    return is_ordered ? LI_NEVER : inv->deadline_ns + PATIENCE_NS;
}

void lii_overdue_begin_locked(li_invocation *inv)
{
    inv->is_overdue = 1;
    inv->function->locked.n_overdue++;
    inv->engine->locked.workers.n_overdue++;
}

void lii_overdue_end_locked(li_invocation *inv)
{
    if (!inv->is_overdue)
        return;
    inv->is_overdue = 0;
    inv->function->locked.n_overdue--;
    inv->engine->locked.workers.n_overdue--;
}

static void log_overdue(const li_function *function, const char *id, uint64_t timeout_ns)
{
    lii_log(function->engine->logger, LI_LOG_WARN,
            "%s %s: the handler has outlasted its timeout of %llu ms; its attempt lasts until it returns",
            function->name, id, (unsigned long long)(timeout_ns / LI_MS_NS));
}

void lii_overdue_report(li_invocation *inv)
{
    if (inv->loan && inv->loan->report_overdue)
        inv->loan->report_overdue(inv->loan);
    else
        log_overdue(inv->function, li_invocation_get_request_id(inv), inv->code->timeout_ns);
    inv->engine->slot_users->overdue(inv);
}

/* Returns 0 if the queue has failed. */
static int extend_for_ever(li_engine *engine, uint64_t token)
{
    li_status status = engine->queue_ops.extend ? lii_call_extend(engine, token, UINT64_MAX) : LI_OK;

    return !lii_is_outage(lii_outage_note_response(&engine->outages.queue, LII_METHOD_EXTEND, status));
}

int lii_overdue_keep_lease(const li_invocation *inv)
{
    return !inv->lane || extend_for_ever(inv->engine, inv->lease_token);
}

/* An executor ends its handler at the timeout. */
int lii_overdue_needs_response(const li_invocation *inv)
{
    int is_at_work = inv->code->binding != LII_BIND_EXECUTOR && inv->polled != LII_POLLED_WAITS;

    if (!inv->lane || !inv->has_order_key || inv->is_turn)
        return 0;
    return is_at_work && !inv->is_overdue && !atomic_load(&inv->engine->is_interrupting);
}

/* The response may end the invocation as soon as the lock is open. */
void lii_overdue_await_response_locked(li_invocation *inv)
{
    const li_function *function = inv->function;
    uint64_t timeout_ns = inv->code->timeout_ns;
    uint64_t token = inv->lease_token;
    char id[LI_ID_TEXT_SIZE];

    li_id_format(&inv->id, id);
    lii_overdue_begin_locked(inv);
    /* This cannot fail, because the heap had a place for it a moment ago. */
    lii_invocation_watch_locked(inv, inv->deadline_ns + RESPONSE_PATIENCE_NS);
    lii_external_end_locked(inv);
    pthread_mutex_unlock(&function->engine->lock);
    log_overdue(function, id, timeout_ns);
    extend_for_ever(function->engine, token);
}

static int has_snoozed(const li_invocation *inv)
{
    uint64_t after_ms = inv->lane ? atomic_load(&inv->retry_after_ms) : inv->loan->retry_after_ms;

    return after_ms == LII_RETRY_SNOOZE;
}

/* A handler that was told of its timeout may have given up, so its success is in doubt. */
void lii_overdue_judge(li_invocation *inv)
{
    int has_succeeded = inv->answer_kind <= LII_ANSWER_OK && !atomic_load(&inv->was_told);

    if (!has_succeeded && !has_snoozed(inv))
        inv->answer_kind = LII_ANSWER_TIMEOUT;
}

static const li_function *first_overdue_locked(li_engine *engine)
{
    const li_function *function;
    size_t at = 0;

    if (engine->locked.workers.n_overdue == 0)
        return NULL;
    while ((function = lii_function_next_locked(engine, &at)) != NULL)
        if (function->locked.n_overdue > 0)
            break;
    return function;
}

li_status lii_overdue_check(li_engine *engine, li_error *err)
{
    const li_function *function;

    pthread_mutex_lock(&engine->lock);
    function = first_overdue_locked(engine);
    pthread_mutex_unlock(&engine->lock);
    if (!function)
        return LI_OK;
    return lii_error(err, LI_E_IO, LI_DETAIL_NONE, function->name,
                     "a handler of %s has timed out and still runs; its work waits until it returns", function->name);
}

/* timeout.c - an invocation times out while its handler goes on. run.c calls this for a pending or simulated handler, and
 * watch.c for one that runs on a worker. Where overdue.c applies, that happens only at the end of its wait.
 *
 * The owner gets the timeout at once. The handler keeps its invocation and its execution environment until it has
 * returned and, if it is pending, has responded. Those two and the report can come in any order. A worker waits for the
 * report, so one thread at a time has the invocation. If the response is still missing when the last thread is done,
 * that thread sets awaits_response, and the response ends the invocation (invocation/respond.c). */
#include "engine/base/journal.h"
#include "engine/environment/environment.h"
#include "engine/invocation/poll.h"

LII_COLD void lii_timeout_begin_locked(li_invocation *inv, uint64_t end_ns)
{
    lii_overdue_end_locked(inv);
    lii_invocation_move(inv, LII_INV_ABANDONED);
    atomic_store(&inv->is_cancelled, 1);
    inv->end_ns = end_ns;
    inv->env->state = LII_ENV_ABANDONED;
    inv->env->is_abandoned = 1;
    lii_env_leave_locked(inv->env);
    lii_overrun_begin_locked(inv);
}

/* Taking the guard waits for a handler that is writing its response or its log. Later writers see the new state. */
LII_COLD void lii_timeout_report(li_invocation *inv)
{
    lii_guard_lock(inv);
    inv->answer_kind = LII_ANSWER_TIMEOUT;
    lii_guard_unlock(inv);
    lii_invocation_pin(inv);
    lii_invocation_settle(inv);
    if (inv->on_settled)
        inv->on_settled(inv);
}

/* Lambda kills the execution environment at a timeout, which frees its concurrency. In a job queue, the caller still
 * runs the job. */
static int keeps_concurrency(const li_invocation *inv)
{
    return inv->lane && inv->polled == LII_POLLED_TAKEN && LII_CONFIG(inv->engine, poll_hold);
}

/* Frees the concurrency of a pending handler, and asks its executor to stop it. Unlocks the engine. */
static LII_COLD void cancel_pending_locked(li_invocation *inv)
{
    const lii_code *code = inv->code;
    lii_frame frame;

    if (!keeps_concurrency(inv))
        lii_credit_give_locked(inv->function, inv->env);
    pthread_mutex_unlock(&inv->engine->lock);
    if (code->binding != LII_BIND_EXECUTOR || !code->handler.executor.cancel)
        return;
    lii_frame_push_handler(&frame, inv); /* a response inside cancel does not count as late */
    code->handler.executor.cancel(code->handler.user, inv, inv->env->environment);
    lii_frame_pop(&frame);
}

/* On Managed Instances, other invocations run in the same process, so a timeout does not end the environment. */
static int outlives_timeout(const lii_code *code)
{
    return (code->flags & LI_FUNCTION_MANAGED) && (code->handler.executor.caps & LI_EXECUTOR_MANAGED);
}

/* The last thread is done with the invocation. It ends now, unless a response is still to come. */
static LII_COLD void finish_or_await_response(li_invocation *inv, int is_pending)
{
    li_engine *engine = inv->engine;
    int response;
    int awaits;

    pthread_mutex_lock(&engine->lock);
    response = atomic_load(&inv->has_answer);
    awaits = response == LII_RESPONSE_WRITING || (is_pending && response == LII_RESPONSE_NONE);
    inv->awaits_response = awaits;
    pthread_mutex_unlock(&engine->lock);
    if (!awaits)
        lii_invocation_finish_late(inv, is_pending && outlives_timeout(inv->code));
}

LII_COLD void lii_timeout_pending_locked(li_invocation *inv)
{
    int is_taken = inv->polled != LII_POLLED_WAITS; /* otherwise no caller of li_next has it, and no response comes */

    lii_timeout_begin_locked(inv, inv->deadline_ns);
    if (!is_taken)
        lii_poll_forget_locked(inv);
    lii_external_end_locked(inv);
    cancel_pending_locked(inv);
    lii_timeout_report(inv);
    finish_or_await_response(inv, is_taken);
}

/* A response from outside the handler counts itself as late. A deferred invocation gets no response, because its
 * environment can no longer take it. */
LII_COLD void lii_timeout_returned_locked(li_invocation *inv, int32_t verdict)
{
    li_engine *engine = inv->engine;
    int response = atomic_load(&inv->has_answer);
    int is_pending = verdict == LI_PENDING && response == LII_RESPONSE_NONE && inv->deferral == LII_DEFERRAL_NONE;
    int has_result = response == LII_RESPONSE_GIVEN || (response == LII_RESPONSE_NONE && verdict != LI_PENDING);

    inv->was_pending = !has_result;
    if (has_result)
        inv->function->locked.sums.late_results++;
    if (is_pending)
        cancel_pending_locked(inv);
    else
        pthread_mutex_unlock(&engine->lock);
    if (has_result)
        lii_journal(engine, LI_STEP_LATE, &inv->id, inv->function->name, inv->attempt, "returned");
    finish_or_await_response(inv, is_pending);
}

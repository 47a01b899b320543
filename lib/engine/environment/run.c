/* run.c - one invocation through one environment: initialise, call the handler, find out how it ended, settle. */
#include <stdio.h>

#include <lambdainvoke/process.h>

#include "base/cold.h"
#include "base/list.h"
#include "base/number.h"
#include "engine/base/faults.h"
#include "engine/base/history.h"
#include "engine/base/journal.h"
#include "engine/base/timers.h"
#include "engine/environment/environment.h"
#include "engine/invocation/poll.h"

enum { RESTING_BUFFER_MAX = 16384 };

static LII_COLD void invalid_entrypoint(li_invocation *inv)
{
    char message[256];

    snprintf(message, sizeof message, "RequestId: %s Error: no handler \"%.100s\" is registered",
             li_invocation_get_request_id(inv), inv->code->binding_text);
    lii_buf_clear(&inv->response_buf);
    lii_error_document(&inv->response_buf, "Runtime.InvalidEntrypoint", message, NULL);
    inv->response = inv->response_buf.data;
    inv->response_len = inv->response_buf.len;
    inv->out_of_memory = inv->response_buf.status != LI_OK;
    inv->answer_kind = LII_ANSWER_UNHANDLED;
}

LII_COLD li_status lii_invocation_watch_locked(li_invocation *inv, uint64_t due_ns)
{
    return lii_deadline_set_locked(inv->engine, &inv->deadline, due_ns);
}

/* ---- deferred invocations */

/* The environment will never take the invocation: a worker replaces it, in go_on_locked. */
static LII_COLD void replace_locked(li_invocation *inv)
{
    inv->deferral = LII_DEFERRAL_GONE;
    lii_invocation_move(inv, LII_INV_INITIALISING);
    lii_deadline_cancel_locked(inv->engine, &inv->deadline);
    lii_hold_locked(inv);
    lii_post_locked(inv);
    lii_fd_signal_locked(inv->engine);
}

int32_t li_invocation_defer(li_invocation *inv)
{
    /* A new environment gets no second chance, or a runtime that always exits would be started for ever. */
    if (inv->code->binding == LII_BIND_EXECUTOR && inv->init_ns == 0)
        inv->deferral = LII_DEFERRAL_WAITING;
    return inv->deferral == LII_DEFERRAL_WAITING;
}

int32_t li_invocation_resume(li_invocation *inv, int32_t verdict)
{
    li_engine *engine = inv->engine;
    uint32_t state;
    int is_in_time;

    pthread_mutex_lock(&engine->lock);
    state = atomic_load(&inv->state);
    is_in_time = inv->deferral == LII_DEFERRAL_WAITING && (state == LII_INV_RUNNING || state == LII_INV_PENDING);
    if (is_in_time && verdict == LI_DONE) {
        inv->deferral = LII_DEFERRAL_NONE;
        inv->start_ns = lii_now_ns(engine);
        inv->deadline_ns = inv->start_ns + inv->code->timeout_ns;
        if (state == LII_INV_PENDING)
            lii_invocation_watch_locked(inv, inv->deadline_ns);  /* cannot fail: the timer only moves */
    } else if (is_in_time && state == LII_INV_PENDING) {
        replace_locked(inv);
    } else if (is_in_time) {
        inv->deferral = LII_DEFERRAL_GONE;       /* run has not returned yet: go_pending sees it */
    }
    pthread_mutex_unlock(&engine->lock);
    return is_in_time;
}

/* The deadline has come before the environment took the invocation. Opens the lock. */
static LII_COLD void give_up_waiting_locked(li_invocation *inv)
{
    li_engine *engine = inv->engine;
    const char *name = inv->function->name;      /* a function's memory lives as long as the engine */

    replace_locked(inv);
    pthread_mutex_unlock(&engine->lock);
    lii_log(engine->logger, LI_LOG_WARN, "%s: the runtime did not ask for the next invocation within the function's timeout, and is restarted", name);
}

/* ---- the handler */

/* The handler said PENDING. 1: it has been answered meanwhile. */
static LII_COLD int go_pending(li_invocation *inv)
{
    li_engine *engine = inv->engine;
    int ready = 0, answered;

    pthread_mutex_lock(&engine->lock);
    inv->was_pending = 1;
    lii_env_leave_locked(inv->env);
    answered = atomic_load(&inv->has_answer);
    if (answered == LII_RESPONSE_GIVEN) {
        ready = 1;
    } else if (answered == LII_RESPONSE_WRITING) {
        lii_invocation_move(inv, LII_INV_COMPLETING);
        lii_hold_locked(inv);
    } else if (inv->deferral == LII_DEFERRAL_GONE) {
        replace_locked(inv);
    } else if (lii_invocation_watch_locked(inv, inv->deadline_ns) != LI_OK) {
        inv->out_of_memory = 1;
        ready = 1;
    } else {
        lii_invocation_move(inv, LII_INV_PENDING);
        if (inv->wants_hold)
            lii_hold_locked(inv);
    }
    pthread_mutex_unlock(&engine->lock);
    return ready;
}

/* An invocation that has no caller yet, such as a synchronous call, waits for one as long as an init phase and a run may take together.
 * Returns 1 if it has ended for lack of memory. */
static LII_COLD int go_polling(li_invocation *inv)
{
    li_engine *engine = inv->engine;
    uint64_t patience = (uint64_t)LII_CONFIG(engine, init_ms) * LI_MS_NS;

    pthread_mutex_lock(&engine->lock);
    inv->was_pending = 1;
    lii_env_leave_locked(inv->env);
    inv->deadline_ns = inv->start_ns + patience + inv->code->timeout_ns;
    if (lii_invocation_watch_locked(inv, inv->deadline_ns) != LI_OK) {
        inv->out_of_memory = 1;
        pthread_mutex_unlock(&engine->lock);
        return 1;
    }
    lii_invocation_move(inv, LII_INV_PENDING);
    lii_hold_locked(inv);
    lii_poll_hand_over_locked(inv);
    return 0;
}

/* When the handler's time is up. A batch whose attempt lasts may have restarted its timeout. */
static uint64_t timeout_end_ns(const li_invocation *inv)
{
    return lii_overdue_applies(inv) ? inv->deadline_ns : inv->start_ns + inv->code->timeout_ns;
}

/* The handler is done, and its simulated time has to pass first. Returns 1 if it is ready now, for lack of memory. */
static LII_COLD int go_simulated(li_invocation *inv)
{
    li_engine *engine = inv->engine;
    uint64_t due_ns = lii_min(inv->start_ns + inv->simulated_ns, timeout_end_ns(inv));
    int ready;

    pthread_mutex_lock(&engine->lock);
    lii_env_leave_locked(inv->env);
    lii_invocation_move(inv, LII_INV_SIMULATED);
    ready = lii_invocation_watch_locked(inv, due_ns) != LI_OK;
    pthread_mutex_unlock(&engine->lock);
    return ready;
}

static int32_t call_handler(li_invocation *inv)
{
    lii_env *env = inv->env;
    const lii_code *code = inv->code;
    lii_harness *harness = inv->engine->harness;
    lii_frame frame;
    int32_t verdict = LI_FAILED;

    atomic_store_explicit(&inv->in_handler, 1, memory_order_release);
    lii_frame_push_handler(&frame, inv);
    if (!harness || harness->enter(harness, inv, 0)) {
        verdict = code->binding == LII_BIND_C ? code->handler.handler(inv, env->environment, code->handler.user)
                                              : code->handler.executor.run(code->handler.user, inv, env->environment);
        if (harness)
            harness->leave(harness);
    }
    lii_frame_pop(&frame);
    atomic_store_explicit(&inv->in_handler, 0, memory_order_release);
    return verdict;
}

/* What the handler returned, as an answer. */
static void read_verdict(li_invocation *inv, int32_t verdict)
{
    if (verdict == LI_FAILED && inv->lane && inv->is_stream)
        return;                  /* an event that streamed has succeeded (INV-223) */
    if (verdict == LI_FAILED && (inv->answer_kind == LII_ANSWER_NONE || inv->answer_kind == LII_ANSWER_OK)) {
        inv->answer_kind = LII_ANSWER_UNHANDLED;
        inv->response = NULL;
    } else if (verdict != LI_DONE && verdict != LI_FAILED && verdict != LI_PENDING) {
        inv->response = NULL;
        inv->answer_kind = LII_ANSWER_UNHANDLED;
    } else if (verdict == LI_DONE &&
               (inv->answer_kind == LII_ANSWER_UNHANDLED || inv->answer_kind == LII_ANSWER_HANDLED)) {
        /* it said that it failed, and returned as if not: the words count */
        return;
    }
}

/* The turn of an execution that waits: all has been said. */
static int is_asleep(const li_invocation *inv)
{
    return inv->engine->turns && atomic_load(&inv->has_answer) == LII_RESPONSE_GIVEN && inv->response == inv->engine->turns->asleep;
}

/* The handler has returned after its timeout, and nothing has abandoned it. The timekeeper has reported one on a worker. */
static LII_COLD void end_late(li_invocation *inv)
{
    if (!lii_overdue_applies(inv)) {
        inv->answer_kind = LII_ANSWER_TIMEOUT;
        inv->end_ns = inv->start_ns + inv->code->timeout_ns;
        return;
    }
    if (!inv->is_on_worker && !lii_code_is_isolated(inv->code))
        lii_overdue_report(inv);
    lii_overdue_judge(inv);
}

static int go_on(li_invocation *inv, int32_t verdict);

int lii_invocation_returned(li_invocation *inv, int32_t verdict)
{
    li_engine *engine = inv->engine;

    if (inv->watched && !lii_watch_end(inv, 0)) {
        lii_watch_late(inv, verdict);
        return 0;
    }
    if (verdict == LI_GONE && inv->code->binding == LII_BIND_EXECUTOR && inv->init_ns == 0)
        return go_on(inv, lii_env_renew(inv));   /* once: init_ns says that this one has initialised it */
    if (verdict == LI_PENDING && !is_asleep(inv)) {
        if (!go_pending(inv))
            return 0;
    } else {
        read_verdict(inv, verdict);
    }
    inv->end_ns = lii_now_ns(engine) + inv->lead_ns;
    if (inv->simulated_ns > 0 || inv->lead_ns > 0) {
        if (!lii_current(engine))
            return go_simulated(inv);
        inv->end_ns = inv->start_ns + inv->simulated_ns;
    }
    if (inv->end_ns > timeout_end_ns(inv) && !lii_parent_call_of(inv))
        end_late(inv);
    return 1;
}

void lii_turns_set(li_engine *engine, const lii_turns *turns)
{
    engine->turns = turns;
}

uint64_t lii_turns_found(const li_engine *engine, uint64_t *sum)
{
    if (sum)
        *sum = atomic_load(&engine->turns_sum);
    return atomic_load(&engine->turns_found);
}

/* A durable function begins or goes on with an execution. 1: it need not run for that, *verdict is its answer. */
static LII_COLD int begin_turn(li_invocation *inv, int32_t *verdict)
{
    li_slice context = lii_slice(inv->client_context, inv->client_context_len);

    if (!inv->engine->turns)
        return 0;
    inv->header.function_failures = LII_TURNS;
    inv->is_turn = 1;
    li_invocation_get_request_id(inv);   /* it has its text from now on */
    *verdict = inv->engine->turns->begin(inv, inv->lane != NULL, &inv->payload, &inv->payload_len, &context, inv->id_text);
    inv->client_context = context.ptr;
    inv->client_context_len = context.len;
    if (*verdict < 0)
        return 0;
    inv->attempt = 0;
    inv->start_ns = lii_now_ns(inv->engine);
    inv->deadline_ns = inv->start_ns + inv->code->timeout_ns;
    return 1;
}

/* The environment is initialised: hand the invocation over. */
static int hand_over(li_invocation *inv)
{
    li_engine *engine = inv->engine;
    int32_t verdict = LI_DONE;
    int is_faulted;

    inv->start_ns = lii_now_ns(engine) + inv->lead_ns;
    inv->deadline_ns = inv->start_ns + inv->code->timeout_ns;
    lii_parent_call_begin(inv);
    if (lii_recording_is_open(inv))
        lii_recording_start(inv);
    is_faulted = lii_fault_armed(engine, LII_FAULTS_RUN) && lii_fault_runs(inv, &verdict);
    if (inv->code->binding == LII_BIND_POLL && !is_faulted)
        return go_polling(inv);
    lii_journal(engine, LI_STEP_START, &inv->id, inv->function->name, inv->attempt, "");
    if (inv->is_on_worker)
        lii_watch_begin(inv, 1);
    return lii_invocation_returned(inv, is_faulted ? verdict : call_handler(inv));
}

/* There is no environment to run in, and the answer says why. */
static LII_COLD int end_at_once(li_invocation *inv)
{
    int32_t verdict;

    inv->start_ns = inv->end_ns = lii_now_ns(inv->engine) + inv->lead_ns;
    inv->deadline_ns = inv->start_ns + inv->code->timeout_ns;
    if (lii_recording_is_open(inv))
        lii_recording_start(inv);
    if (inv->lane && inv->header.function_failures == LII_TURNS)
        begin_turn(inv, &verdict);       /* this is a turn that failed, and not one that never was */
    return 1;
}

/* With an environment that is initialised, that cannot be, or that will be later. */
static int go_on(li_invocation *inv, int32_t verdict)
{
    return verdict == LI_DONE ? hand_over(inv) : verdict == LI_FAILED && end_at_once(inv);
}

static void record(li_invocation *inv)
{
    if (lii_history_is_on(inv->engine))
        lii_recording_begin(inv, lii_env_log_stream(inv->env), lii_invocation_tenant(inv));
}

int lii_invocation_run(li_invocation *inv)
{
    int32_t verdict;

    if (inv->wants_tail)
        lii_log_start(inv, &inv->log);
    if (inv->code->binding == LII_BIND_C && !inv->code->handler.handler) {
        record(inv);
        invalid_entrypoint(inv);
        return end_at_once(inv);
    }
    if ((inv->code->flags & LI_FUNCTION_DURABLE) && begin_turn(inv, &verdict))
        return lii_invocation_returned(inv, verdict);
    record(inv);
    verdict = inv->env->is_initialised ? LI_DONE : lii_env_initialise(inv);
    return go_on(inv, verdict);
}

/* INV-723: what an execution gives, zeros too. */
static LII_COLD void measure_execution(const li_invocation *inv)
{
    li_engine *engine = inv->engine;
    const char *name = inv->function->name, *q = inv->qualifier ? inv->qualifier : "";
    const char *version = q[0] && strspn(q, "0123456789") < strlen(q) ? inv->code->version : NULL;
    uint64_t at = lii_date_of_ns(engine, inv->start_ns);
    char resource[216];

    snprintf(resource, sizeof resource, "%s%s%s", name, q[0] ? ":" : "", q);
    lii_measure(engine, "Invocations", name, resource, version, 1, at);
    lii_measure(engine, "Errors", name, resource, version, inv->answer.function_error != LI_FUNCTION_ERROR_NONE, at);
    lii_measure(engine, "Throttles", name, resource, version, 0, at);
    lii_measure(engine, "Duration", name, resource, version, inv->answer.duration_ns / LI_MS_NS, at);
}

void lii_invocation_settle(li_invocation *inv)
{
    li_engine *engine = inv->engine;
    lii_env *env = inv->env;

    if (atomic_load_explicit(&inv->state, memory_order_relaxed) != LII_INV_ABANDONED)
        lii_invocation_move(inv, LII_INV_SETTLED);
    lii_answer_make(inv);
    if (inv->wants_tail)
        lii_log_report(inv, &inv->log);
    if (lii_recording_is_open(inv))
        lii_recording_end(inv);
    if (inv->attempt == 0)       /* its execution had a timer to run, and no turn: that is no invocation */
        return;
    if (inv->answer.function_error != LI_FUNCTION_ERROR_NONE && !lii_is_of_consumer(inv)) /* which limits its own lines */
        lii_log_failure(inv, "invocation");
    if (engine->observer)
        lii_observer_note_end(inv);
    if (lii_fault_armed(engine, LII_FAULTS_EXPLORE))
        lii_explore_answered(inv);
    lii_env_count(env, inv->answer.duration_ns, inv->answer.function_error != LI_FUNCTION_ERROR_NONE);
    lii_journal(engine, LI_STEP_END, &inv->id, inv->function->name, inv->attempt,
                inv->answer_kind == LII_ANSWER_TIMEOUT    ? "timeout"
                : inv->answer.function_error == LI_FUNCTION_ERROR_NONE ? "ok"
                                                          : "function-error");
    if (engine->metrics_ops.sample)
        measure_execution(inv);
}

/* Puts a settled invocation into a quarantine, where a late response finds it settled and gets LI_E_STATE. */
static LII_COLD void rest(li_invocation *inv, int which)
{
    li_engine *engine = inv->engine;

    pthread_mutex_lock(&engine->lock);
    LII_LIST_ADD(engine->locked.quarantine[which].first, engine->locked.quarantine[which].last, inv);
    engine->locked.quarantine[which].n++;
    pthread_mutex_unlock(&engine->lock);
}

/* Removes the oldest object from a full quarantine. Returns it if it can be used again. Otherwise it is freed, and the result is NULL. */
static LII_COLD li_invocation *take_rested(li_engine *engine, int which)
{
    li_invocation *out = NULL, *fresh = NULL;

    pthread_mutex_lock(&engine->lock);
    if (engine->locked.quarantine[which].n >= LII_QUARANTINE) {
        out = engine->locked.quarantine[which].first;
        engine->locked.quarantine[which].first = out->next;
        engine->locked.quarantine[which].n--;
        out->next = NULL;
        if (lii_invocation_is_reusable(out)) {
            fresh = out;
            out = NULL;
        }
    }
    pthread_mutex_unlock(&engine->lock);
    lii_invocation_free(out);
    return fresh;
}

/* Gives the environment another invocation object, which may come from another function. */
static LII_COLD void leave_environment(lii_env *env)
{
    li_engine *engine = env->function->engine;
    li_invocation *next = take_rested(engine, LII_QUARANTINE_PENDING);

    if (!next)
        next = lii_invocation_new(engine);
    if (next)
        next->memory_used_mb = 0;
    lii_invocation_attach(next, env);
}

static LII_COLD void free_if_large(lii_buf *buf)
{
    if (buf->cap > RESTING_BUFFER_MAX)
        lii_buf_fini(buf);
}

/* Payloads and responses can have megabytes, which a full quarantine would multiply. */
static LII_COLD void free_large_buffers(li_invocation *inv)
{
    free_if_large(&inv->input);
    free_if_large(&inv->event);
    free_if_large(&inv->response_buf);
}

/* Replaces a single-use invocation that has ended in its handler. If memory runs out, the environment keeps it, because a check for
 * the program's mistakes must not cause a cold start. */
static LII_COLD void replace_single_use(li_invocation *inv)
{
    li_engine *engine = inv->engine;
    li_invocation *fresh = lii_invocation_new(engine);

    if (!fresh)
        return;
    fresh->memory_used_mb = inv->memory_used_mb;
    lii_invocation_attach(fresh, inv->env);
    free_large_buffers(inv);
    lii_invocation_free(take_rested(engine, LII_QUARANTINE_PLAIN));
    rest(inv, LII_QUARANTINE_PLAIN);
}

LII_COLD void lii_quarantine_free(li_engine *engine)
{
    for (int which = LII_QUARANTINE_PENDING; which <= LII_QUARANTINE_PLAIN; which++) {
        while (engine->locked.quarantine[which].first) {
            li_invocation *inv = engine->locked.quarantine[which].first;

            engine->locked.quarantine[which].first = inv->next;
            lii_invocation_free(inv);
        }
    }
}

/* Idle again, or not used any more. kind: of the answer that it gave */
static void give_back(lii_env *env, int32_t kind)
{
    if (kind == LII_ANSWER_TIMEOUT || kind == LII_ANSWER_EXIT || !env->is_initialised || !env->invocation)
        lii_env_discard(env, kind == LII_ANSWER_TIMEOUT ? LI_RETIRE_TIMEOUT : LI_RETIRE_FAILURE);
    else
        lii_env_release(env);
}

void lii_invocation_finish(li_invocation *inv)
{
    lii_env *env = inv->env;
    int32_t kind = inv->answer_kind;

    if (inv->is_postponed)
        return;
    env->last_used_ns = inv->end_ns;
    lii_invocation_drop_response(inv);
    if (inv->was_pending || lii_invocation_is_retained(inv)) {
        free_if_large(&inv->response_buf);
        leave_environment(env);
        rest(inv, LII_QUARANTINE_PENDING);
    } else if (lii_invocation_is_single_use(inv)) {
        replace_single_use(inv);
    }
    give_back(env, kind);
}

/* A shutdown waits for the caller's callback, which may still send events. */
static LII_COLD void count_telling(li_engine *engine, int change)
{
    pthread_mutex_lock(&engine->lock);
    engine->locked.n_telling += change;
    if (engine->locked.n_telling == 0 && lii_phase(engine) != LII_PHASE_RUNNING)
        pthread_cond_broadcast(&engine->changed);
    pthread_mutex_unlock(&engine->lock);
}

/* Frees the environment, and then gives the result to the caller. */
static LII_COLD void finish_and_tell(li_invocation *inv)
{
    li_engine *engine = inv->engine;
    lii_code *code = inv->code;

    count_telling(engine, 1);
    lii_code_retain(code);
    inv->env->last_used_ns = inv->end_ns;
    leave_environment(inv->env);
    give_back(inv->env, inv->answer_kind);
    if (inv->on_settled)
        inv->on_settled(inv);
    lii_invocation_drop_response(inv);
    lii_code_release(engine, code);
    if (inv->was_pending || lii_invocation_is_retained(inv))
        free_if_large(&inv->response_buf); /* the program may still read the payload */
    else
        free_large_buffers(inv);
    rest(inv, LII_QUARANTINE_PENDING);
    count_telling(engine, -1);
}

/* Whether a synchronous caller on another thread could make its next call while this thread still has the environment.
 * That call would be throttled, or start a second environment. */
static int must_free_environment_first(const li_invocation *inv)
{
    if (inv->lane || inv->stream)
        return 0;
    if (inv->was_pending)
        return 1;
    return inv->is_on_worker && inv->code->run_on == LI_RUN_WORKER && !inv->loan;
}

/* Replaces a block of li_invocation_respond_give with a copy, because the block may belong to the environment. */
static LII_COLD li_status copy_given_response(li_invocation *inv)
{
    int is_in_answer = inv->given && inv->answer.payload == inv->given && inv->answer.payload_len > 0;

    if (is_in_answer) {
        lii_buf_clear(&inv->response_buf);
        if (lii_buf_add(&inv->response_buf, inv->given, inv->answer.payload_len) != LI_OK)
            return LI_E_NOMEM;
        inv->response = inv->response_buf.data;
        inv->answer.payload = inv->response;
    }
    lii_invocation_drop_given(inv);
    return LI_OK;
}

/* Ends an invocation whose result is ready. */
static LII_COLD void conclude(li_invocation *inv)
{
    lii_invocation_settle(inv);
    if (must_free_environment_first(inv) && copy_given_response(inv) == LI_OK) {
        finish_and_tell(inv);
        return;
    }
    if (inv->on_settled)
        inv->on_settled(inv);
    lii_invocation_finish(inv);
}

LII_COLD void lii_invocation_finish_late(li_invocation *inv, int keeps_environment)
{
    li_engine *engine = inv->engine;
    lii_env *env = inv->env;

    if (inv->header.function_failures == LII_TURNS && engine->turns)
        engine->turns->left(inv);
    lii_invocation_drop_response(inv);
    pthread_mutex_lock(&engine->lock);
    lii_invocation_move(inv, LII_INV_SETTLED);
    env->is_abandoned = 0;
    if (!keeps_environment)
        lii_env_unlink_locked(env);
    lii_overrun_end_locked(inv);
    if (inv->slot_holder)
        engine->slot_users->returned_locked(inv);
    pthread_mutex_unlock(&engine->lock);
    if (keeps_environment) {
        env->last_used_ns = inv->end_ns;
        leave_environment(env);
        give_back(env, LII_ANSWER_NONE);
    } else {
        env->invocation = NULL;
        lii_env_retire(env, LI_RETIRE_TIMEOUT);
        lii_invocation_free(take_rested(engine, LII_QUARANTINE_PENDING));
    }
    lii_invocation_unpin(inv);
    rest(inv, LII_QUARANTINE_PENDING);
}

LII_COLD void lii_job_run(li_invocation *inv)
{
    if (lii_invocation_run(inv))
        conclude(inv);
}

/* ---- the deadline timer: a time-out, the end of a simulated duration, or a completion from elsewhere */

/* The answer came from elsewhere. Its declared duration may still have to pass. */
static LII_COLD void complete_pending_locked(li_invocation *inv)
{
    if (inv->is_overdue)
        lii_overdue_judge(inv);
    lii_overdue_end_locked(inv);
    pthread_mutex_unlock(&inv->engine->lock);
    inv->end_ns = lii_now_ns(inv->engine) + inv->lead_ns;
    if (inv->simulated_ns > inv->end_ns - inv->start_ns && !go_simulated(inv))
        return;
    conclude(inv);
}

/* The simulated handler has returned. */
static LII_COLD void finish_simulated_locked(li_invocation *inv)
{
    inv->end_ns = inv->start_ns + inv->simulated_ns;
    if (inv->is_overdue)
        lii_overdue_judge(inv);
    lii_overdue_end_locked(inv);
    pthread_mutex_unlock(&inv->engine->lock);
    conclude(inv);
}

/* The simulated handler has reached its timeout, and its attempt goes on. */
static LII_COLD void await_simulated_locked(li_invocation *inv)
{
    li_engine *engine = inv->engine;

    lii_overdue_begin_locked(inv);
    pthread_mutex_unlock(&engine->lock);
    lii_overdue_report(inv);
    lii_overdue_keep_lease(inv);
    pthread_mutex_lock(&engine->lock);
    /* This cannot fail, because the heap had a place for it a moment ago. */
    lii_invocation_watch_locked(inv, lii_min(inv->start_ns + inv->simulated_ns, lii_overdue_limit_ns(inv)));
    pthread_mutex_unlock(&engine->lock);
}

/* The simulated duration is over, or has reached a limit. If it is abandoned there, its rest keeps the environment busy. */
static LII_COLD void end_simulated_locked(li_invocation *inv)
{
    li_engine *engine = inv->engine;
    uint64_t limit_ns = inv->is_overdue ? lii_overdue_limit_ns(inv) : timeout_end_ns(inv);

    if (inv->start_ns + inv->simulated_ns <= limit_ns) {
        finish_simulated_locked(inv);
        return;
    }
    if (!inv->is_overdue && lii_overdue_applies(inv)) {
        await_simulated_locked(inv);
        return;
    }
    lii_timeout_begin_locked(inv, limit_ns);
    pthread_mutex_unlock(&engine->lock);
    lii_timeout_report(inv);
    pthread_mutex_lock(&engine->lock);
    lii_invocation_watch_locked(inv, inv->start_ns + inv->simulated_ns);    /* cannot fail: the heap had a place for it a moment ago */
    pthread_mutex_unlock(&engine->lock);
}

/* The late response has come, which has counted itself, or the simulated duration has passed. */
static LII_COLD void end_abandoned_locked(li_invocation *inv)
{
    if (!inv->was_pending)
        inv->function->locked.sums.late_results++;
    pthread_mutex_unlock(&inv->engine->lock);
    lii_invocation_finish_late(inv, 0);
}

/* Retire the environment that never took a deferred invocation, and initialise another. Opens the lock. */
static LII_COLD int32_t renew_locked(li_invocation *inv)
{
    inv->deferral = LII_DEFERRAL_NONE;
    lii_external_end_locked(inv);
    lii_invocation_move(inv, LII_INV_RUNNING);
    pthread_mutex_unlock(&inv->engine->lock);
    return lii_env_renew(inv);
}

/* A pending initialisation has ended, or is at its limit; or the environment has to be replaced. */
static LII_COLD void go_on_locked(li_invocation *inv)
{
    int32_t verdict = inv->deferral == LII_DEFERRAL_GONE ? renew_locked(inv) : lii_init_end_locked(inv);

    if (verdict == LI_PENDING)
        return;
    inv->is_on_worker = inv->is_on_worker && lii_watch_is_free(inv);
    if (verdict == LI_DONE ? !hand_over(inv) : !end_at_once(inv))
        return;
    conclude(inv);
}

/* Acts on the state in which the timer has expired, and unlocks the engine. */
static LII_COLD void deadline_run_locked(lii_timer *timer)
{
    li_invocation *inv = timer->user;

    switch (atomic_load(&inv->state)) {
    case LII_INV_PENDING:
        if (inv->deferral == LII_DEFERRAL_WAITING)
            give_up_waiting_locked(inv);
        else if (lii_overdue_needs_response(inv))
            lii_overdue_await_response_locked(inv);
        else
            lii_timeout_pending_locked(inv);
        break;
    case LII_INV_SIMULATED:
        end_simulated_locked(inv);
        break;
    case LII_INV_ABANDONED:
        end_abandoned_locked(inv);
        break;
    case LII_INV_INITIALISING:
        go_on_locked(inv);
        break;
    default:
        LII_ASSERT(atomic_load(&inv->state) == LII_INV_COMPLETING);
        complete_pending_locked(inv);
        break;
    }
}

LII_COLD int lii_fault_runs(li_invocation *inv, int32_t *verdict)
{
    lii_fault fault;

    if (lii_engine_explores(inv->engine) && lii_explore_invocation(inv)) {
        *verdict = LI_GONE;
        return 1;
    }
    if (!lii_fault_ask(inv->engine, LII_FAULTS_RUN, inv->function->name, NULL, &inv->id, inv->attempt, &fault))
        return 0;
    *verdict = LI_FAILED;
    switch (fault.what) {
    case LII_DO_FAIL:
        atomic_store_explicit(&inv->in_handler, 1, memory_order_release);
        li_invocation_fail(inv, fault.error_type, fault.error_message);
        atomic_store_explicit(&inv->in_handler, 0, memory_order_release);
        return 1;
    case LII_DO_CRASH:
        atomic_store_explicit(&inv->in_handler, 1, memory_order_release);
        li_invocation_exit(inv, fault.exit_status);
        atomic_store_explicit(&inv->in_handler, 0, memory_order_release);
        return 1;
    case LII_DO_TIMEOUT:         /* past its time-out on whichever clock: it ends there, and nobody waits on a thread */
        *verdict = LI_DONE;
        inv->simulated_ns += inv->code->timeout_ns + 1;
        atomic_store(&inv->was_told, 1); /* the handler has not run, so this is no late success */
        return 1;
    default:                     /* slow: entered, and so much longer */
        li_invocation_simulate(inv, fault.duration_ns);
        return 0;
    }
}

void lii_invocation_attach(li_invocation *inv, lii_env *env)
{
    env->invocation = inv;
    if (!inv)
        return;
    inv->deadline = (lii_timer){ .run = deadline_run_locked, .user = inv, .keeps_lock = 1, .is_once = 1 };
    inv->env = env;
    inv->tenant = env->tenant;
    inv->code = env->code;
    inv->function = env->function;
}

const char *li_invocation_get_initialization_type(const li_invocation *inv)
{
    if (inv->code->flags & LI_FUNCTION_MANAGED)
        return "lambda-managed-instances";
    return inv->env->is_provisioned ? "provisioned-concurrency" : "on-demand";
}

const char *li_invocation_get_tenant(const li_invocation *inv)
{
    const char *tenant = lii_invocation_tenant(inv);

    if (inv->engine->relay)
        return inv->engine->relay->tenant;
    return tenant[0] ? tenant : NULL;
}

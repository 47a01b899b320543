/* init.c - an environment is initialised: by a handler's init or an executor's, at once or pending. */
#include <stdio.h>

#include "base/private.h"
#include "base/cold.h"
#include "engine/base/history.h"
#include "engine/base/journal.h"
#include "engine/base/timers.h"
#include "engine/environment/environment.h"
#include "json/scan.h"

/* When it begins: with the first invocation; once more inside of that one, under its time-out; or ahead of any. */
enum { ON_DEMAND, IN_INVOKE, AHEAD };

enum { OVERRAN = -1 }; /* a verdict beside LI_DONE, _PENDING and _FAILED */

/* ---- what an init says */

static li_invocation *of(li_init *init)
{
    return init->invocation;
}

static void set_document(li_invocation *inv)
{
    inv->response = inv->response_buf.data;
    inv->response_len = inv->response_buf.len;
    inv->out_of_memory = inv->response_buf.status != LI_OK;
    inv->answer_kind = LII_ANSWER_UNHANDLED;
}

void li_init_fail(li_init *init, const char *error_type, const char *message)
{
    li_invocation *inv = of(init);

    if (!error_type)
        error_type = "Runtime.InitError";
    lii_buf_clear(&inv->response_buf);
    lii_error_document(&inv->response_buf, error_type, message ? message : "", "");
    set_document(inv);
}

li_status li_init_fail_document(li_init *init, const char *document, size_t len)
{
    li_invocation *inv = of(init);

    len = lii_len(document, len);
    if (lii_json_validate(document, len, NULL) != LI_OK)
        return LI_E_JSON;
    lii_buf_clear(&inv->response_buf);
    lii_buf_add(&inv->response_buf, document, len);
    set_document(inv);
    return inv->response_buf.status;
}

void li_init_exit(li_init *init, int32_t status)
{
    of(init)->answer_kind = LII_ANSWER_EXIT;
    of(init)->exit_status = status;
    lii_buf_clear(&of(init)->last_output);
}

li_status li_init_log(li_init *init, const char *text, size_t text_len)
{
    return li_invocation_log(of(init), text, text_len);
}

void li_init_simulate(li_init *init, uint64_t duration_ns)
{
    if (of(init)->engine->is_virtual && duration_ns < LI_NEVER / 16 && init->simulated_ns < LI_NEVER / 16)
        init->simulated_ns += duration_ns;
}

/* ---- for whom it is */

const char *li_init_get_function_name(const li_init *init)
{
    return init->invocation->function->name;
}

li_status li_init_describe(const li_init *init, li_function_info *info)
{
    const li_invocation *inv = init->invocation;
    li_function_info found;

    pthread_mutex_lock(&inv->engine->lock);
    lii_describe_locked(inv->env->version, inv->code, &found);
    pthread_mutex_unlock(&inv->engine->lock);
    return lii_options_write(info, &found, sizeof found);
}

const char *li_init_get_attributes(const li_init *init, size_t *len)
{
    const lii_attributes *attributes = init->invocation->code->attributes;

    if (len)
        *len = attributes ? attributes->len : 2;
    return attributes ? attributes->json : "{}";
}

const char *li_init_get_initialization_type(const li_init *init)
{
    return li_invocation_get_initialization_type(init->invocation);
}

/* AWS puts the function's name into the stream's only in a custom log group, which several functions may share. */
const char *lii_env_log_stream(lii_env *env)
{
    li_engine *engine = env->function->engine;
    lii_buf group;
    lii_date date;
    int is_custom;

    if (env->log_stream[0])
        return env->log_stream;
    lii_buf_init(&group, &engine->allocator);
    is_custom = lii_log_group_add(env->code, env->function->name, &group);
    lii_buf_fini(&group);
    lii_date_read(li_engine_now_ms(engine), &date);
    snprintf(env->log_stream, sizeof env->log_stream, "%04u/%02u/%02u/%.64s[%.15s]%016llx%016llx",
             (unsigned)date.year % 10000, (unsigned)date.month % 100, (unsigned)date.day % 100,
             is_custom ? env->function->name : "", env->code->version, (unsigned long long)lii_scramble(env->ids[0]),
             (unsigned long long)lii_scramble(env->ids[1]));
    return env->log_stream;
}

const char *li_init_get_log_stream(li_init *init)
{
    return lii_env_log_stream(init->invocation->env);
}

li_status li_private_log_stream_read(li_init *init, li_private_log_stream *stream)
{
    lii_env *env = init->invocation->env;
    li_status status;
    lii_buf group;

    stream->level = env->code->application_level;
    snprintf(stream->function, sizeof stream->function, "%s", env->function->name);
    snprintf(stream->name, sizeof stream->name, "%s", lii_env_log_stream(env));
    lii_buf_init(&group, &env->function->engine->allocator);
    lii_log_group_add(env->code, env->function->name, &group);
    status = group.status;
    if (status == LI_OK)
        snprintf(stream->group, sizeof stream->group, "%.*s", (int)group.len, group.data);
    lii_buf_fini(&group);
    return status;
}

/* ---- a try */

static uint64_t limit_ns(const li_invocation *inv)
{
    if (inv->init.phase == IN_INVOKE)
        return inv->code->timeout_ns;
    return (uint64_t)LII_CONFIG(inv->engine, init_ms) * LI_MS_NS;
}

static void retire(li_invocation *inv, int32_t reason)
{
    const lii_code *code = inv->code;
    lii_frame frame;

    lii_frame_push(&frame, inv->engine);
    if (code->binding == LII_BIND_EXECUTOR)
        code->handler.executor.retire(code->handler.user, inv->env->environment, reason);
    else if (code->handler.fini)
        code->handler.fini(inv->env->environment, code->handler.user, reason);
    lii_frame_pop(&frame);
}

/* An init for provisioned concurrency belongs to no request. */
static LII_COLD void journal_init(li_invocation *inv, int32_t step, int32_t phase, const char *why)
{
    if (phase == AHEAD)
        lii_journal(inv->engine, step, NULL, inv->function->name, 0, why);
    else
        lii_journal(inv->engine, step, &inv->id, inv->function->name, inv->attempt, why);
}

static const char *name_of_verdict(int32_t verdict)
{
    if (verdict == LI_DONE)
        return "ok";
    return verdict == OVERRAN ? "timeout" : "error";
}

/* What a try comes to: LI_DONE or LI_FAILED. */
static LII_COLD int32_t judge(li_invocation *inv, int32_t verdict)
{
    const li_init *init = &inv->init;
    uint64_t took = lii_now_ns(inv->engine) - init->began_ns + init->simulated_ns;

    if (verdict == LI_DONE && took > limit_ns(inv)) {
        retire(inv, LI_RETIRE_FAILURE);
        verdict = OVERRAN;
    }
    journal_init(inv, LI_STEP_INIT_END, init->phase, name_of_verdict(verdict));
    if (init->phase != IN_INVOKE) {
        inv->init_ns = took > 0 ? took : 1;
        inv->lead_ns = init->simulated_ns;
    } else if (verdict == LI_DONE) {
        inv->simulated_ns += init->simulated_ns; /* now under the function's own time-out */
    }
    if (verdict == LI_DONE) {
        inv->env->is_initialised = 1;
        inv->answer_kind = LII_ANSWER_NONE;
        inv->response = NULL;
        return LI_DONE;
    }
    inv->env->environment = NULL;
    if (verdict == OVERRAN && init->phase == IN_INVOKE)
        inv->answer_kind = LII_ANSWER_TIMEOUT;
    else if (verdict == OVERRAN)
        li_init_fail(&inv->init, "Sandbox.Timedout", "the init phase took longer than limits.init_ms");
    else if (inv->answer_kind == LII_ANSWER_NONE)
        li_init_fail(&inv->init, "Runtime.InitError", "initialisation failed");
    /* no invocation follows that would report it */
    if (init->phase == AHEAD && lii_failure_logger(inv->engine->logger)) {
        lii_answer_make(inv);
        lii_log_failure(inv, "initialisation for provisioned concurrency");
    }
    return LI_FAILED;
}

/* The init has returned LI_PENDING. Returns its result if li_init_complete has come already, and otherwise sets its deadline. */
static LII_COLD int32_t wait_for_it(li_invocation *inv)
{
    li_engine *engine = inv->engine;
    int32_t verdict;

    pthread_mutex_lock(&engine->lock);
    verdict = inv->init.verdict;
    if (verdict == LI_PENDING) {
        lii_env_leave_locked(inv->env);
        if (lii_invocation_watch_locked(inv, inv->init.began_ns + limit_ns(inv)) == LI_OK) {
            lii_invocation_move(inv, LII_INV_INITIALISING);
            lii_hold_locked(inv);
        } else {
            inv->init.verdict = verdict = OVERRAN;
        }
    }
    pthread_mutex_unlock(&engine->lock);
    return verdict;
}

static LII_COLD void cancel(li_invocation *inv)
{
    inv->code->handler.executor.cancel_init(inv->code->handler.user, &inv->init, inv->env->environment);
}

static int32_t call_init(li_invocation *inv, void **environment)
{
    lii_harness *harness = inv->engine->harness;
    const lii_code *code = inv->code;
    int32_t verdict;

    if (harness && !harness->enter(harness, inv, 1))
        return LI_FAILED;
    if (code->binding == LII_BIND_EXECUTOR)
        verdict = code->handler.executor.init(code->handler.user, &inv->init, environment);
    else
        verdict = code->handler.init(&inv->init, code->handler.user, environment);
    if (harness)
        harness->leave(harness);
    return verdict;
}

static LII_COLD int32_t try_once(li_invocation *inv, int32_t phase)
{
    static const char *const names[] = { "on-demand", "in-invoke", "provisioned" };
    const lii_code *code = inv->code;
    void **environment = &inv->env->environment;
    int32_t verdict;
    lii_frame frame;

    journal_init(inv, LI_STEP_INIT, phase, names[phase]);
    inv->init = (li_init){ inv, lii_now_ns(inv->engine), 0, phase, LI_PENDING };
    inv->answer_kind = LII_ANSWER_NONE;
    inv->response = NULL;
    *environment = NULL;
    lii_frame_push(&frame, inv->engine);
    verdict = call_init(inv, environment);
    lii_frame_pop(&frame);
    if (verdict == LI_PENDING && code->binding == LII_BIND_EXECUTOR && code->handler.executor.cancel_init) {
        verdict = wait_for_it(inv);
        if (verdict == LI_PENDING)
            return verdict;
        if (verdict == OVERRAN)
            cancel(inv);
    }
    return judge(inv, verdict);
}

/* INV-330, INV-331: once more inside the invocation when it fails. */
static LII_COLD int32_t try_again(li_invocation *inv, int32_t verdict)
{
    if (verdict == LI_FAILED && inv->init.phase == ON_DEMAND && LII_CONFIG(inv->engine, init_retry))
        verdict = try_once(inv, IN_INVOKE);
    return verdict;
}

static int32_t begin(li_invocation *inv, int32_t phase)
{
    li_engine *engine = inv->engine;

    pthread_mutex_lock(&engine->lock);
    inv->function->locked.sums.inits++;
    pthread_mutex_unlock(&engine->lock);
    if (inv->code->binding == LII_BIND_EXECUTOR || inv->code->handler.init)
        return try_once(inv, phase);
    inv->env->is_initialised = 1;
    return LI_DONE;
}

LII_COLD int32_t lii_env_initialise(li_invocation *inv)
{
    return try_again(inv, begin(inv, ON_DEMAND));
}

LII_COLD int32_t lii_env_renew(li_invocation *inv)
{
    retire(inv, LI_RETIRE_FAILURE);
    inv->env->is_initialised = 0;
    return lii_env_initialise(inv);
}

LII_COLD int32_t lii_env_initialise_ahead(lii_env *env)
{
    env->invocation->init.simulated_ns = 0;
    if (lii_history_is_on(env->function->engine))
        lii_recording_open(env->invocation, lii_env_log_stream(env));
    return begin(env->invocation, AHEAD);
}

/* ---- a pending one goes on */

int32_t li_init_complete(li_init *init, int32_t verdict)
{
    li_invocation *inv = init->invocation;
    li_engine *engine = inv->engine;
    int is_in_time;

    pthread_mutex_lock(&engine->lock);
    is_in_time = init->verdict == LI_PENDING;
    if (is_in_time) {
        init->verdict = verdict == LI_DONE ? LI_DONE : LI_FAILED;
        if (atomic_load(&inv->state) == LII_INV_INITIALISING) {
            lii_deadline_cancel_locked(engine, &inv->deadline);
            lii_post_locked(inv);
        }
    }
    lii_fd_signal_locked(engine);
    pthread_mutex_unlock(&engine->lock); /* from here on it may be freed */
    return is_in_time;
}

LII_COLD int32_t lii_init_end_locked(li_invocation *inv)
{
    li_engine *engine = inv->engine;
    int32_t verdict = inv->init.verdict;

    if (verdict == LI_PENDING) { /* at its limit: told by the timekeeper, goes on by a worker */
        inv->init.verdict = OVERRAN;
        pthread_mutex_unlock(&engine->lock);
        cancel(inv);
        pthread_mutex_lock(&engine->lock);
        lii_post_locked(inv);
        pthread_mutex_unlock(&engine->lock);
        return LI_PENDING;
    }
    lii_external_end_locked(inv);
    lii_invocation_move(inv, inv->init.phase == AHEAD ? LII_INV_IDLE : LII_INV_RUNNING);
    pthread_mutex_unlock(&engine->lock);
    verdict = try_again(inv, judge(inv, verdict));
    if (inv->init.phase != AHEAD)
        return verdict;
    lii_provisioned_made(inv->env, verdict);
    return LI_PENDING;
}

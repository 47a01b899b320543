/* runtime.c - a runtime: what it does, its program, and what that prints. */
#include <stdio.h>

#include "api/runtime/extension.h"

enum {
    IDLE_LOG = 4096, /* bytes of the output between two invocations that are kept for the next */
    HOUR_MS = 3600000,
};

const char *lii_runtime_state_name(const li_runtime *runtime)
{
    static const char *const names[] = {
#define NAME(name, text) text,
        LII_RUNTIME_STATES(NAME)
#undef NAME
    };

    return names[runtime->state];
}

/* ---- invariants */

static void check_extensions_locked(const lii_extensions *all)
{
    const lii_extension *extension;
    unsigned n = 0;

    for (extension = all->first; extension; extension = extension->next) {
        n++;
        if (extension->state == LII_EXTENSION_STARTED)
            LII_ASSERT(extension->is_external && !extension->id[0]);
        else if (extension->state != LII_EXTENSION_ENDED)
            LII_ASSERT(extension->id[0]);
        if (extension->state == LII_EXTENSION_READY)
            LII_ASSERT(extension->parked);
        if (extension->state == LII_EXTENSION_RUNNING)
            LII_ASSERT(extension->wants_invoke && !extension->parked);
        if (extension->state == LII_EXTENSION_SHUTDOWN)
            LII_ASSERT(extension->wants_shutdown && all->is_shutting_down);
        if (extension->state == LII_EXTENSION_ENDED)
            LII_ASSERT(!extension->parked);
    }
    LII_ASSERT(n == all->n);
}

void lii_runtime_check_locked(const li_runtime *runtime)
{
    if (runtime->shared) /* a host passes requests and invocations to its guests */
        LII_ASSERT(!runtime->host && !runtime->parked && !runtime->invocation);
    if (runtime->host)
        LII_ASSERT(!runtime->has_program && !runtime->extensions);
    if (runtime->init)
        LII_ASSERT(!runtime->invocation);
    if (runtime->is_over)
        LII_ASSERT(!runtime->parked && !runtime->invocation);
    if (runtime->parked)
        LII_ASSERT(runtime->parked->what == LII_ASKS_NEXT);
    if (runtime->answer)
        LII_ASSERT(runtime->invocation && runtime->answer->invocation == runtime->invocation);
    if (runtime->extensions)
        check_extensions_locked(runtime->extensions);
    if (runtime->function) { /* an attached one may be restarted, and ask for an event in any state */
        LII_ASSERT(!runtime->host && !runtime->shared && !runtime->init);
        return;
    }
    if (runtime->parked)
        LII_ASSERT(runtime->state == LII_RUNTIME_READY);
    if (runtime->answer)
        LII_ASSERT(runtime->state == LII_RUNTIME_RESPONSE || runtime->state == LII_RUNTIME_ERROR);
}

/* ---- its output between two invocations */

static void forget_log_locked(li_runtime *runtime)
{
    lii_buf_fini(&runtime->log);
    lii_buf_init(&runtime->log, &lii_malloc_allocator);
}

/* Log output without an invocation, under the request ID of the last one. A runtime that is over or attached may have
 * outlived the engine. */
static void print_locked(const li_runtime *runtime, const char *text, size_t len)
{
    const li_runtimes *all = runtime->runtimes;
    const char *id = runtime->id[0] ? runtime->id : "00000000-0000-0000-0000-000000000000";
    const li_logger *logger = all->shutdown_logger;
    li_engine *engine = all->shutdown_engine;

    if (len == 0 || runtime->function)
        return;
    if (!runtime->is_over) {
        engine = all->engine;
        logger = li_engine_get_logger(engine);
    }
    li_private_log_stream_write(&runtime->log_stream, logger, engine, id, lii_piece(text, len));
}

static void flush_log_locked(li_runtime *runtime)
{
    print_locked(runtime, runtime->log.data, runtime->log.len);
    forget_log_locked(runtime);
}

/* ---- its event */

/* An attached runtime may outlive the server and its counter, so the deadline is a part of the invocation ID. */
static void set_ids_locked(li_runtime *runtime)
{
    unsigned long long deadline_ms = li_invocation_get_deadline_ms(runtime->invocation);

    runtime->runtimes->n_events++;
    snprintf(runtime->id, sizeof runtime->id, "%s", li_invocation_get_request_id(runtime->invocation));
    snprintf(runtime->invocation_id, sizeof runtime->invocation_id, "%08x-0000-4000-8000-%012llx",
             (unsigned)runtime->runtimes->n_events, deadline_ms & 0xffffffffffff);
}

int lii_runtime_is_other_attempt_locked(const li_runtime *runtime, li_slice invocation_id)
{
    return invocation_id.len > 0 && !lii_slice_is(invocation_id, runtime->invocation_id);
}

li_runtime_request *lii_runtime_match_locked(li_runtime *runtime)
{
    const li_runtimes_options *o = &runtime->runtimes->options;
    li_runtime_request *request = runtime->parked;

    if (!request || !runtime->invocation || runtime->state != LII_RUNTIME_READY ||
        !lii_extensions_are_ready_locked(runtime))
        return NULL;
    if (o->is_there && !o->is_there(o->user, request->user)) {
        runtime->parked = NULL;
        lii_ask_refuse(request, 500, "InternalServerError", "The runtime has disconnected.");
        return request;
    }
    if (runtime->is_deferred && !li_invocation_resume(runtime->invocation, LI_DONE))
        return NULL; /* too late: the engine is about to retire this runtime */
    runtime->is_deferred = 0;
    runtime->parked = NULL;
    set_ids_locked(runtime);
    if (runtime->log.len > 0) {
        li_invocation_log(runtime->invocation, runtime->log.data, runtime->log.len);
        forget_log_locked(runtime);
    }
    if (runtime->function) /* somebody may look at it step by step */
        li_invocation_extend(runtime->invocation, HOUR_MS);
    lii_event_write(request, runtime);
    runtime->state = LII_RUNTIME_RUNNING;
    if (lii_has_extensions(runtime))
        lii_extensions_invoke_locked(runtime, runtime->invocation);
    if (LII_ASSERTIONS)
        lii_runtime_check_locked(runtime);
    return request;
}

void lii_runtime_advance_locked(li_runtime *runtime)
{
    if (runtime->state != LII_RUNTIME_READY || !lii_extensions_are_ready_locked(runtime))
        return;
    lii_platform_report_locked(runtime);
    if (!runtime->init)
        return;
    if (lii_has_extensions(runtime))
        lii_extensions_log_states_locked(runtime);
    lii_platform_init_end_locked(runtime, "success", NULL);
    li_init_complete(runtime->init, LI_DONE);
    runtime->init = NULL;
    if (runtime->shared)
        lii_host_ready_locked(runtime);
}

void li_private_runtimes_check_responses(li_runtimes *runtimes, li_api *api)
{
    pthread_mutex_lock(&runtimes->lock);
    atomic_store(&runtimes->checking_api, api);
    pthread_mutex_unlock(&runtimes->lock);
}

void li_private_runtime_watch_idle(li_runtime *runtime, void (*on_idle)(void *user, int is_idle), void *user)
{
    pthread_mutex_lock(&runtime->runtimes->lock);
    runtime->on_idle = on_idle;
    runtime->idle_user = user;
    pthread_mutex_unlock(&runtime->runtimes->lock);
}

static void report_idle_locked(li_runtime *runtime)
{
    int is_idle;

    if (!runtime->on_idle)
        return;
    is_idle = runtime->parked && !runtime->invocation && lii_extensions_are_ready_locked(runtime);
    if (is_idle == runtime->is_idle)
        return;
    runtime->is_idle = (uint8_t)is_idle;
    runtime->on_idle(runtime->idle_user, is_idle);
}

void lii_runtime_meet(li_runtime *runtime)
{
    li_runtime_request *request;
    int has_extensions;

    if (runtime->host)
        runtime = runtime->host;
    li_runtime_retain(runtime); /* a guest may be retired as soon as it has its event */
    do {
        pthread_mutex_lock(&runtime->runtimes->lock);
        report_idle_locked(runtime);
        if (runtime->shared)
            request = lii_host_match_locked(runtime);
        else
            request = lii_runtime_match_locked(runtime);
        if (LII_ASSERTIONS)
            lii_runtime_check_locked(runtime);
        has_extensions = lii_has_extensions(runtime);
        pthread_mutex_unlock(&runtime->runtimes->lock);
        if (request && has_extensions)
            lii_extensions_flush(runtime);
        if (request)
            lii_ask_answer(request);
    } while (request);
    li_runtime_release(runtime);
}

li_invocation *lii_runtime_take_locked(li_runtime *runtime)
{
    li_invocation *inv = runtime->invocation;

    runtime->invocation = NULL;
    runtime->answer = NULL;
    if (LII_ASSERTIONS)
        lii_runtime_check_locked(runtime);
    return inv;
}

/* ---- its program */

/* The error of a runtime that was killed for its memory (INV-145), or whose extension has failed. Returns NULL if it
 * has just exited. */
static const char *find_failure_locked(const li_runtime *runtime, const char **message)
{
    if (runtime->extensions && runtime->extensions->failure_type[0]) {
        *message = runtime->extensions->failure;
        return runtime->extensions->failure_type;
    }
    *message = "Error: Runtime exited with error: signal: killed";
    if (runtime->is_out_of_memory)
        return "Runtime.OutOfMemory";
    return NULL;
}

static void fail_with(li_invocation *inv, const char *type, const char *message)
{
    char text[500];
    lii_json_writer w;
    lii_buf document;

    snprintf(text, sizeof text, "RequestId: %s %s", li_invocation_get_request_id(inv), message);
    lii_buf_init(&document, &lii_malloc_allocator);
    lii_json_begin(&w, &document);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "errorType", type, LI_Z);
    lii_json_member_string(&w, "errorMessage", text, LI_Z);
    lii_json_close(&w, '}');
    if (document.status == LI_OK)
        li_invocation_fail_document(inv, document.data, document.len, 0);
    else
        li_invocation_fail(inv, type, text);
    lii_buf_fini(&document);
}

void lii_runtime_fail_unlock(li_runtime *runtime)
{
    int status = runtime->exit_status;
    const char *message;
    const char *type = find_failure_locked(runtime, &message);
    li_invocation *inv = NULL;

    if (!runtime->is_giving)
        inv = lii_runtime_take_locked(runtime);
    if (inv)
        lii_platform_runtime_done_locked(runtime, "failure", type ? type : "Runtime.ExitError", 0);
    lii_platform_report_locked(runtime);
    pthread_mutex_unlock(&runtime->runtimes->lock);
    if (!inv)
        return;
    if (type)
        fail_with(inv, type, message);
    else
        li_invocation_exit(inv, status);
    lii_ask_ready(runtime->runtimes, inv);
    li_invocation_release(inv);
}

/* Waiting guests get the error document before the process is stopped, because its exit would fail them first. */
void lii_runtime_init_failed(li_runtime *runtime, li_slice document)
{
    li_runtime *founder = NULL;

    if (runtime->shared)
        founder = lii_host_take_founder(runtime);
    li_runtime_retain(runtime);
    if (runtime->shared && document.len > 0)
        lii_host_fail_guests(runtime, document);
    lii_runtime_over(runtime, LI_RETIRE_FAILURE);
    if (runtime->shared) /* now no more can join */
        lii_host_fail_guests(runtime, document);
    if (founder)
        lii_runtime_over(founder, LI_RETIRE_FAILURE);
    li_runtime_release(runtime);
}

static void end_own_unlock(li_runtime *runtime)
{
    li_init *init = runtime->init;
    const char *message;
    const char *type = find_failure_locked(runtime, &message);
    int is_ours;

    if (runtime->is_over)
        runtime->has_exited = LII_EXITED_WHEN_OVER;
    else
        runtime->has_exited = LII_EXITED_FIRST;
    flush_log_locked(runtime);
    if (runtime->invocation && runtime->is_deferred) {
        li_invocation_resume(runtime->invocation, LI_GONE);
        pthread_mutex_unlock(&runtime->runtimes->lock);
        return;
    }
    if (!init) {
        lii_runtime_fail_unlock(runtime);
        return;
    }
    if (lii_has_extensions(runtime))
        lii_extensions_log_states_locked(runtime);
    lii_platform_init_end_locked(runtime, "error", type ? type : "Runtime.ExitError");
    runtime->init = NULL;
    if (type)
        li_init_fail(init, type, message);
    else
        li_init_exit(init, runtime->exit_status);
    is_ours = li_init_complete(init, LI_FAILED);
    pthread_mutex_unlock(&runtime->runtimes->lock);
    if (is_ours)
        lii_runtime_init_failed(runtime, lii_slice(NULL, 0));
}

void lii_runtime_end_unlock(li_runtime *runtime)
{
    li_runtime_retain(runtime);
    end_own_unlock(runtime);
    if (runtime->shared)
        lii_host_fail_guests(runtime, lii_slice(NULL, 0));
    li_runtime_release(runtime);
}

void li_runtime_exited(li_runtime *runtime, int32_t status, int32_t is_out_of_memory)
{
    pthread_mutex_lock(&runtime->runtimes->lock);
    if (runtime->has_exited && !runtime->function) { /* an extension has ended the environment before */
        flush_log_locked(runtime);
        pthread_mutex_unlock(&runtime->runtimes->lock);
        return;
    }
    runtime->exit_status = status;
    runtime->is_out_of_memory = is_out_of_memory != 0;
    lii_runtime_end_unlock(runtime);
}

/* Stop the program of a runtime that is over, once. Opens the lock. */
static void stop_unlock(li_runtime *runtime)
{
    const li_runtimes_options *o = &runtime->runtimes->options;
    int is_due = runtime->is_over && runtime->has_program && !runtime->is_drained;

    if (is_due)
        runtime->has_program = 0;
    pthread_mutex_unlock(&runtime->runtimes->lock);
    if (is_due)
        o->stop(o->user, runtime->program, runtime->stop_reason);
}

void lii_runtime_drain(li_runtime *runtime)
{
    const li_runtimes_options *o = &runtime->runtimes->options;
    int is_due;

    if (runtime->host)
        runtime = runtime->host;
    pthread_mutex_lock(&runtime->runtimes->lock);
    is_due = o->drain && runtime->has_program && !runtime->is_drained;
    if (is_due)
        runtime->is_drained = 1;
    pthread_mutex_unlock(&runtime->runtimes->lock);
    if (!is_due)
        return;
    o->drain(o->user, runtime->program);
    pthread_mutex_lock(&runtime->runtimes->lock);
    runtime->is_drained = 0;
    stop_unlock(runtime);
}

void lii_runtime_drain_init(li_runtime *runtime)
{
    int is_initializing;

    pthread_mutex_lock(&runtime->runtimes->lock);
    is_initializing = runtime->init != NULL;
    pthread_mutex_unlock(&runtime->runtimes->lock);
    if (is_initializing)
        lii_runtime_drain(runtime);
}

void lii_runtime_over(li_runtime *runtime, int32_t reason)
{
    li_runtimes *runtimes = runtime->runtimes;
    li_runtime_request *parked;
    li_invocation *inv;
    int was_over, has_extensions;

    pthread_mutex_lock(&runtimes->lock);
    flush_log_locked(runtime);
    lii_platform_report_locked(runtime);
    has_extensions = lii_has_extensions(runtime);
    if (has_extensions)
        lii_extensions_over_locked(runtime);
    was_over = runtime->is_over;
    parked = runtime->parked;
    inv = lii_runtime_take_locked(runtime);
    runtime->is_over = 1;
    runtime->stop_reason = reason;
    runtime->parked = NULL;
    if (LII_ASSERTIONS)
        lii_runtime_check_locked(runtime);
    stop_unlock(runtime);
    if (has_extensions)
        lii_extensions_flush(runtime);
    if (parked) {
        lii_ask_refuse(parked, 500, "InternalServerError", "The execution environment has been shut down.");
        lii_ask_answer(parked);
    }
    if (inv)
        li_invocation_release(inv);
    if (runtime->shared)
        lii_host_close(runtime);
    if (runtime->host && !was_over)
        lii_guest_leave(runtime, reason);
    if (!was_over)
        li_runtime_release(runtime);
}

int li_private_runtime_is_stopping(li_runtime *runtime)
{
    int is_stopping;

    pthread_mutex_lock(&runtime->runtimes->lock);
    is_stopping = runtime->is_over && !runtime->has_exited && !runtime->function;
    pthread_mutex_unlock(&runtime->runtimes->lock);
    return is_stopping;
}

/* ---- what it prints */

void li_runtime_set_memory_used(li_runtime *runtime, uint64_t bytes)
{
    pthread_mutex_lock(&runtime->runtimes->lock);
    if (runtime->invocation)
        li_invocation_set_memory_used(runtime->invocation, bytes);
    if (runtime->shared)
        lii_host_set_memory_locked(runtime, bytes);
    if (runtime->extensions)
        runtime->extensions->report.memory_bytes = bytes;
    pthread_mutex_unlock(&runtime->runtimes->lock);
}

static void log_shared_locked(const li_runtime *host, const char *text, size_t len)
{
    while (len > 0) {
        const char *end = memchr(text, '\n', len);
        size_t n = end ? (size_t)(end + 1 - text) : len;
        const li_runtime *writer = lii_host_find_writer_locked(host, lii_piece(text, n));

        if (writer)
            li_invocation_log(writer->invocation, text, n);
        else
            print_locked(host, text, n);
        text += n;
        len -= n;
    }
}

void li_runtime_log(li_runtime *runtime, const char *text, size_t len)
{
    len = lii_len(text, len);
    pthread_mutex_lock(&runtime->runtimes->lock);
    if (runtime->init) {
        li_init_log(runtime->init, text, len);
    } else if (runtime->is_over) {
        print_locked(runtime, text, len);
    } else if (runtime->shared) {
        log_shared_locked(runtime, text, len);
    } else if (runtime->invocation && !runtime->is_deferred) {
        li_invocation_log(runtime->invocation, text, len);
    } else if (runtime->log.len + len > IDLE_LOG || lii_buf_add(&runtime->log, text, len) != LI_OK) {
        flush_log_locked(runtime);
        print_locked(runtime, text, len);
    }
    pthread_mutex_unlock(&runtime->runtimes->lock);
}

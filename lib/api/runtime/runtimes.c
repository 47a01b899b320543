/* runtimes.c - the runtimes of an engine: the executor of functions that are bound to "proc:". */
#include <stdio.h>

#include "api/runtime/extension.h"
#include "api/ticks.h"
#include "base/error.h"
#include "base/options.h"
#include "base/private.h"

li_status li_runtimes_options_init(li_runtimes_options *options, size_t size)
{
    static const li_runtimes_options defaults = LI_RUNTIMES_OPTIONS_INIT;

    return lii_options_init(options, size, &defaults, sizeof defaults);
}

/* ---- attached ones */

enum { MOMENT_MS = 1000 }; /* who has answered so long ago will ask again */

static int is_waiting_locked(const li_runtime *runtime)
{
    const li_runtimes_options *o = &runtime->runtimes->options;

    if (runtime->invocation)
        return 0;
    if (runtime->state == LII_RUNTIME_SENT)
        return lii_api_ticks_ms(runtime->runtimes->engine) - runtime->sent_ms < MOMENT_MS;
    return runtime->parked && (!o->is_there || o->is_there(o->user, runtime->parked->user));
}

/* The one that takes the next invocation of a function; NULL: all is as without any. */
static li_runtime *find_attached_locked(li_runtimes *runtimes, const char *function)
{
    li_runtime *runtime = runtimes->attached;

    while (runtime && (strcmp(runtime->function, function) != 0 || !is_waiting_locked(runtime)))
        runtime = runtime->next;
    return runtime;
}

li_status li_runtimes_attach(li_runtimes *runtimes, const char *name, size_t name_len, li_runtime **out, li_error *err)
{
    li_slice text = lii_slice(name, name_len);
    li_runtime *runtime;

    if (text.len == 0 || text.len > 64 || memchr(text.ptr, ':', text.len))
        return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_NONE, text.ptr, text.len,
                        "\"%.*s\" must be a function name without a qualifier or ARN prefix", LII_TEXT(text));
    runtime = lii_runtime_new(runtimes);
    if (runtime)
        runtime->function = lii_copy_text(&lii_malloc_allocator, text.ptr, text.len);
    if (!runtime || !runtime->function) {
        li_runtime_release(runtime);
        return lii_no_memory(err, "runtime");
    }
    li_runtime_retain(runtime); /* the list's beside the caller's */
    pthread_mutex_lock(&runtimes->lock);
    runtime->next = runtimes->attached;
    runtimes->attached = runtime;
    pthread_mutex_unlock(&runtimes->lock);
    *out = runtime;
    return LI_OK;
}

/* ---- the executor */

static int32_t start(li_runtime *runtime, li_init *init)
{
    li_runtimes *runtimes = runtime->runtimes;
    void *program = NULL;
    int32_t verdict = LI_FAILED;
    int is_over;

    runtime->init = init;
    if (li_private_log_stream_read(init, &runtime->log_stream) == LI_OK)
        verdict = runtimes->options.start(runtimes->options.user, runtime, init, &program);
    else
        li_init_fail(init, "Runtime.OutOfMemory", "Out of memory for another execution environment");
    pthread_mutex_lock(&runtimes->lock);
    runtime->program = program;
    runtime->has_program = verdict == LI_DONE;
    if (verdict != LI_DONE && runtime->init)
        runtime->init = NULL;
    else
        verdict = LI_PENDING; /* or it is over already, and the engine knows */
    is_over = runtime->is_over || verdict != LI_PENDING;
    pthread_mutex_unlock(&runtimes->lock);
    if (is_over)
        lii_runtime_over(runtime, LI_RETIRE_FAILURE);
    return verdict;
}

/* The caller holds a reference to the guest. */
static int32_t start_shared(li_runtime *guest, li_init *init, const li_function_info *info)
{
    li_runtime *host;
    int32_t verdict = lii_guest_join(guest, init, info, &host);

    if (verdict == LI_FAILED) {
        li_init_fail(init, "Runtime.OutOfMemory", "Out of memory for another execution environment");
        lii_runtime_over(guest, LI_RETIRE_FAILURE);
    }
    if (!host)
        return verdict;
    verdict = start(host, init);
    if (verdict != LI_PENDING)
        lii_runtime_init_failed(host, lii_slice(NULL, 0));
    li_runtime_release(host);
    return verdict;
}

static int32_t init(void *self, li_init *init, void **environment)
{
    li_runtimes *runtimes = self;
    li_runtime *runtime = lii_runtime_new(runtimes);
    li_function_info info = { .size = sizeof info };
    int32_t verdict = LI_DONE;
    int is_attached;

    if (!runtime) {
        li_init_fail(init, "Runtime.OutOfMemory", "Out of memory for another execution environment");
        return LI_FAILED;
    }
    *environment = runtime;
    snprintf(runtime->name, sizeof runtime->name, "%s", li_init_get_function_name(init));
    pthread_mutex_lock(&runtimes->lock);
    is_attached = find_attached_locked(runtimes, li_init_get_function_name(init)) != NULL;
    pthread_mutex_unlock(&runtimes->lock);
    li_runtime_retain(runtime); /* its program may end at any moment */
    li_init_describe(init, &info);
    if (!is_attached) { /* else its program starts when it is needed */
        if (info.flags & LI_FUNCTION_MANAGED)
            verdict = start_shared(runtime, init, &info);
        else
            verdict = start(runtime, init);
    }
    li_runtime_release(runtime);
    return verdict;
}

static int32_t can_run(void *self, const li_function_info *function, const char *attributes, size_t len, li_error *why)
{
    li_runtimes *runtimes = self;
    int is_attached;

    pthread_mutex_lock(&runtimes->lock);
    is_attached = find_attached_locked(runtimes, function->name) != NULL;
    pthread_mutex_unlock(&runtimes->lock);
    return is_attached || !runtimes->options.can_run ||
           runtimes->options.can_run(runtimes->options.user, function, attributes, len, why);
}

static void time_out_init(li_runtime *runtime)
{
    lii_runtime_drain(runtime);
    pthread_mutex_lock(&runtime->runtimes->lock);
    if (lii_has_extensions(runtime))
        lii_extensions_log_states_locked(runtime);
    lii_platform_init_end_locked(runtime, "timeout", NULL);
    runtime->init = NULL;
    pthread_mutex_unlock(&runtime->runtimes->lock);
    lii_runtime_over(runtime, LI_RETIRE_TIMEOUT);
}

static void cancel_init(void *self, li_init *init, void *environment)
{
    li_runtimes *runtimes = self;
    li_runtime *runtime = environment;
    int is_founder;

    (void)init;
    pthread_mutex_lock(&runtimes->lock);
    is_founder = lii_guest_is_founder_locked(runtime);
    pthread_mutex_unlock(&runtimes->lock);
    if (is_founder) {
        time_out_init(runtime->host);
        lii_host_fail_guests(runtime->host, lii_slice(NULL, 0));
    }
    time_out_init(runtime);
}

static int can_take_locked(const li_runtime *runtime)
{
    if (runtime->host)
        return lii_guest_can_run_locked(runtime);
    return runtime->has_program && !runtime->has_exited && !lii_extensions_are_late_locked(runtime);
}

static int32_t run(void *self, li_invocation *inv, void *environment)
{
    li_runtimes *runtimes = self;
    li_runtime *own = environment;
    li_runtime *worker;

    pthread_mutex_lock(&runtimes->lock);
    own->deputy = find_attached_locked(runtimes, li_invocation_get_function_name(inv));
    if (own->deputy)
        worker = own->deputy;
    else if (can_take_locked(own))
        worker = own;
    else
        worker = NULL;
    if (worker) {
        LII_ASSERT(!worker->invocation);
        LII_ASSERT(!worker->init && !worker->is_over);
        li_invocation_retain(inv);
        worker->invocation = inv;
        /* A process may exit after its last response, so the invocation is bound to it only when its `next` gets the
         * event. */
        worker->is_deferred = worker == own && li_invocation_defer(inv);
    }
    pthread_mutex_unlock(&runtimes->lock);
    if (!worker)
        return LI_GONE;
    li_invocation_hold_clock(inv, 1);
    lii_runtime_meet(worker);
    return LI_PENDING;
}

/* Its time is over. To the engine it is as if the program had ended at this moment, but a shared process keeps
 * running. */
static void cancel(void *self, li_invocation *inv, void *environment)
{
    li_runtimes *runtimes = self;
    li_runtime *own = environment;
    li_runtime *worker = own->deputy ? own->deputy : own;
    li_invocation *taken = NULL;

    lii_runtime_drain(worker);
    pthread_mutex_lock(&runtimes->lock);
    if (worker->invocation == inv) {
        if (worker->host)
            lii_guest_timed_out_locked(worker);
        taken = lii_runtime_take_locked(worker);
        worker->id[0] = '\0';
        worker->invocation_id[0] = '\0';
        lii_platform_runtime_done_locked(worker, "timeout", NULL, 0);
    }
    pthread_mutex_unlock(&runtimes->lock);
    lii_ask_ready(runtimes, inv);
    li_invocation_exit(inv, 0);
    if (taken)
        li_invocation_release(taken);
}

static void retire(void *self, void *environment, int32_t reason)
{
    (void)self;
    lii_runtime_over(environment, reason);
}

/* ---- all of them */

void li_private_runtimes_log_shutdown(li_runtimes *runtimes, const li_logger *logger, li_engine *engine)
{
    pthread_mutex_lock(&runtimes->lock);
    runtimes->shutdown_logger = logger;
    runtimes->shutdown_engine = engine;
    pthread_mutex_unlock(&runtimes->lock);
}

void li_runtimes_free(li_runtimes *runtimes)
{
    li_runtime *runtime;

    if (!runtimes)
        return;
    while ((runtime = runtimes->attached) != NULL) {
        runtimes->attached = runtime->next;
        lii_runtime_over(runtime, LI_RETIRE_SPINDOWN);
    }
    lii_runtimes_release(runtimes);
}

static li_status limit_processes(li_runtimes *runtimes, li_error *err)
{
    size_t max = runtimes->options.max_processes;
    li_status status;

    if (max == 0 || max > UINT32_MAX)
        return LI_OK;
    status = li_private_limit_processes(runtimes->engine, runtimes, (uint32_t)max, lii_host_read_capacity);
    if (status == LI_E_CONFLICT)
        return lii_error(err, status, LI_DETAIL_NONE, "proc:", "an executor is already registered for \"proc:\"");
    if (status != LI_OK)
        return lii_no_memory(err, "runtimes");
    return LI_OK;
}

li_status li_runtimes_new(li_engine *engine, const li_runtimes_options *options, li_runtimes **out, li_error *err)
{
    static const li_executor_ops ops = { sizeof ops, 1,      LI_EXECUTOR_TELLS | LI_EXECUTOR_MANAGED,
                                         "runtimes", init,   run,
                                         cancel,     retire, cancel_init,
                                         can_run };
    li_runtimes_options o = LI_RUNTIMES_OPTIONS_INIT;
    li_status status = lii_options_read(&o, sizeof o, options, "li_runtimes_options", err);
    li_executor executor = { &ops, NULL };
    li_runtimes *runtimes;

    if (status != LI_OK)
        return status;
    if (!engine || !o.start || !o.stop)
        return lii_is_null(err, "engine, start or stop");
    runtimes = lii_calloc(&lii_malloc_allocator, 1, sizeof *runtimes);
    if (!runtimes)
        return lii_no_memory(err, "runtimes");
    pthread_mutex_init(&runtimes->lock, NULL);
    atomic_init(&runtimes->refs, 1);
    runtimes->engine = engine;
    snprintf(runtimes->account, sizeof runtimes->account, "%s", li_engine_get_account(engine));
    runtimes->options = o;
    executor.self = runtimes;
    status = limit_processes(runtimes, err);
    if (status == LI_OK)
        status = li_executor_register(engine, "proc", LI_Z, &executor, err);
    if (status == LI_OK)
        *out = runtimes;
    else
        li_runtimes_free(runtimes);
    return status;
}

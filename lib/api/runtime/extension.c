/* extension.c - the states of an execution environment's extensions, from the start of their processes to the SHUTDOWN
 * event. The server calls the public functions, and runtime.c and extension_request.c call the others. */
#include "api/runtime/extension.h"
#include "api/ticks.h"

#include <stdio.h>

#include "base/error.h"
#include "base/options.h"
#include "json/scan.h"

li_status li_extension_options_init(li_extension_options *options, size_t size)
{
    static const li_extension_options defaults = LI_EXTENSION_OPTIONS_INIT;

    return lii_options_init(options, size, &defaults, sizeof defaults);
}

lii_extensions *lii_extensions_get_locked(li_runtime *runtime)
{
    if (runtime->extensions)
        return runtime->extensions;
    runtime->extensions = lii_calloc(&lii_malloc_allocator, 1, sizeof *runtime->extensions);
    if (runtime->extensions)
        strcpy(runtime->extensions->version, "$LATEST");
    return runtime->extensions;
}

lii_extension *lii_extension_find_locked(const lii_extensions *all, const char *name)
{
    lii_extension *extension;

    if (!all)
        return NULL;
    for (extension = all->first; extension; extension = extension->next)
        if (strcmp(extension->name, name) == 0)
            return extension;
    return NULL;
}

lii_extension *lii_extension_add_locked(lii_extensions *all, li_slice name)
{
    lii_extension *extension = lii_calloc(&lii_malloc_allocator, 1, sizeof *extension);
    lii_extension **link = &all->first;

    if (!extension)
        return NULL;
    snprintf(extension->name, sizeof extension->name, "%.*s", (int)name.len, name.ptr);
    while (*link)
        link = &(*link)->next;
    *link = extension;
    all->n++;
    return extension;
}

void lii_extensions_free(lii_extensions *all)
{
    lii_extension *extension;

    if (!all)
        return;
    while ((extension = all->first) != NULL) {
        all->first = extension->next;
        lii_free(&lii_malloc_allocator, extension);
    }
    if (all->options.release)
        all->options.release(all->options.user);
    lii_free(&lii_malloc_allocator, all);
}

static void describe_function(lii_extensions *all, li_init *init)
{
    li_function_info info = { .size = sizeof info };
    size_t len;
    const char *attributes = li_init_get_attributes(init, &len);
    lii_json_value handler = lii_json_get(lii_json_root(attributes, len), "Handler", LI_Z);

    li_init_describe(init, &info);
    all->memory_mb = info.memory_mb;
    snprintf(all->version, sizeof all->version, "%s", info.full_version);
    if (handler.type == LII_JSON_STRING)
        lii_json_text(handler, all->handler, sizeof all->handler - 1);
    all->initialization = li_init_get_initialization_type(init);
}

li_status li_runtime_set_extensions(li_runtime *runtime, li_init *init, const li_extension_options *options,
                                    li_error *err)
{
    li_extension_options o = LI_EXTENSION_OPTIONS_INIT;
    li_status status = lii_options_read(&o, sizeof o, options, "li_extension_options", err);
    lii_extensions *all;
    size_t i;

    if (status != LI_OK)
        return status;
    if (!runtime || !init || runtime->extensions)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, "runtime", LI_Z,
                        "li_runtime_set_extensions must be called once, inside start");
    all = lii_calloc(&lii_malloc_allocator, 1, sizeof *all);
    for (i = 0; all && status == LI_OK && o.names && o.names[i]; i++) {
        lii_extension *extension = lii_extension_add_locked(all, lii_slice(o.names[i], LI_Z));

        if (extension)
            extension->is_external = 1;
        else
            status = LI_E_NOMEM;
    }
    if (!all || status != LI_OK) {
        lii_extensions_free(all);
        return lii_no_memory(err, "extensions");
    }
    describe_function(all, init);
    all->options = o;
    all->is_registration_told = all->n == 0;
    pthread_mutex_lock(&runtime->runtimes->lock);
    runtime->extensions = all;
    lii_platform_init_start_locked(runtime);
    pthread_mutex_unlock(&runtime->runtimes->lock);
    return LI_OK;
}

/* ---- events */

/* Nothing waits for the extensions of an attached runtime, because somebody may stop them at any time. */
int lii_extensions_are_ready_locked(const li_runtime *runtime)
{
    const lii_extension *extension;

    if (!runtime->extensions || runtime->function)
        return 1;
    for (extension = runtime->extensions->first; extension; extension = extension->next)
        if (extension->state != LII_EXTENSION_READY)
            return 0;
    return 1;
}

int lii_extensions_are_late_locked(const li_runtime *runtime)
{
    return !lii_extensions_are_ready_locked(runtime) &&
           lii_api_ticks_ms(runtime->runtimes->engine) > runtime->extensions->report.deadline_ms;
}

static void post_locked(lii_extensions *all, lii_extension *extension)
{
    LII_ASSERT(extension->parked->status != 0); /* its response is written */
    extension->parked->next_waiting = all->outbox;
    all->outbox = extension->parked;
    extension->parked = NULL;
}

static void begin_event(li_runtime_request *request, lii_json_writer *w, const char *id, const char *type,
                        uint64_t deadline_ms)
{
    request->status = 200;
    lii_ask_set_header(request, "Lambda-Extension-Event-Identifier", id);
    lii_buf_clear(&request->body);
    lii_json_begin(w, &request->body);
    lii_json_open(w, '{');
    lii_json_member_string(w, "eventType", type, LI_Z);
    lii_json_member_u64(w, "deadlineMs", deadline_ms);
}

void lii_extensions_invoke_locked(li_runtime *runtime, li_invocation *inv)
{
    lii_extension *extension;
    lii_json_writer w;

    lii_platform_start_locked(runtime, inv);
    for (extension = runtime->extensions->first; extension; extension = extension->next) {
        if (!extension->wants_invoke || !extension->parked)
            continue;
        begin_event(extension->parked, &w, li_invocation_get_request_id(inv), "INVOKE",
                    li_invocation_get_deadline_ms(inv));
        lii_json_member_string(&w, "requestId", li_invocation_get_request_id(inv), LI_Z);
        lii_json_member_string(&w, "invokedFunctionArn", li_invocation_get_invoked_arn(inv), LI_Z);
        lii_platform_add_tracing(&w, inv);
        lii_json_close(&w, '}');
        extension->state = LII_EXTENSION_RUNNING;
        post_locked(runtime->extensions, extension);
    }
}

static const char *shutdown_reason(const li_runtime *runtime)
{
    if (runtime->stop_reason == LI_RETIRE_TIMEOUT)
        return "timeout";
    if (runtime->stop_reason == LI_RETIRE_FAILURE || runtime->has_exited == LII_EXITED_FIRST)
        return "failure";
    return "spindown";
}

void lii_extension_shut_down_locked(li_runtime *runtime, lii_extension *extension)
{
    lii_json_writer w;

    begin_event(extension->parked, &w, extension->id, "SHUTDOWN", runtime->extensions->shutdown_deadline_ms);
    lii_json_member_string(&w, "shutdownReason", shutdown_reason(runtime), LI_Z);
    lii_json_close(&w, '}');
    extension->state = LII_EXTENSION_SHUTDOWN;
    post_locked(runtime->extensions, extension);
}

void lii_extension_dismiss_locked(lii_extensions *all, lii_extension *extension, int32_t status, const char *type,
                                  const char *why)
{
    if (!extension->parked)
        return;
    lii_ask_refuse(extension->parked, status, type, "%s", why);
    post_locked(all, extension);
}

static int have_registered_locked(const lii_extensions *all)
{
    const lii_extension *extension = all->first;

    while (extension && extension->id[0])
        extension = extension->next;
    return extension == NULL;
}

void lii_extensions_flush(li_runtime *runtime)
{
    li_runtime_request *request = NULL;
    li_runtime_request *next;
    lii_extensions *all;
    int is_registered = 0;

    pthread_mutex_lock(&runtime->runtimes->lock);
    if (LII_ASSERTIONS)
        lii_runtime_check_locked(runtime);
    all = runtime->extensions;
    if (all) {
        request = all->outbox;
        all->outbox = NULL;
        is_registered = !all->is_registration_told && runtime->init && have_registered_locked(all);
        if (is_registered)
            all->is_registration_told = 1;
    }
    pthread_mutex_unlock(&runtime->runtimes->lock);
    if (is_registered && all->options.registered)
        all->options.registered(all->options.user);
    for (; request; request = next) {
        next = request->next_waiting;
        lii_ask_answer(request);
    }
}

/* ---- the end */

static const char *wanted_events(const lii_extension *extension)
{
    if (extension->wants_invoke && extension->wants_shutdown)
        return "INVOKE, SHUTDOWN";
    if (extension->wants_invoke)
        return "INVOKE";
    if (extension->wants_shutdown)
        return "SHUTDOWN";
    return "";
}

void lii_extensions_log_states_locked(li_runtime *runtime)
{
    static const char *const states[] = { "Started", "Registered", "Ready", "Running", "Running", "Exited" };
    const lii_extension *e;
    char line[LII_EXTENSION_NAME + 200];

    for (e = runtime->extensions->first; e && runtime->init; e = e->next) {
        snprintf(line, sizeof line, "EXTENSION\tName: %s\tState: %s\tEvents: [%s]\n", e->name, states[e->state],
                 wanted_events(e));
        li_init_log(runtime->init, line, LI_Z);
    }
}

static void end_locked(lii_extensions *all, lii_extension *extension)
{
    extension->state = LII_EXTENSION_ENDED;
    lii_extension_dismiss_locked(all, extension, 500, "InternalServerError",
                                 "The execution environment has been shut down.");
}

void lii_extensions_over_locked(li_runtime *runtime)
{
    lii_extension *extension;

    for (extension = runtime->extensions->first; extension; extension = extension->next)
        if (!extension->is_external)
            end_locked(runtime->extensions, extension);
}

void lii_extensions_fail_unlock(li_runtime *runtime, const char *type, const char *message)
{
    lii_extensions *all = runtime->extensions;

    if (runtime->has_exited || runtime->is_over || runtime->function) {
        pthread_mutex_unlock(&runtime->runtimes->lock);
        return;
    }
    snprintf(all->failure_type, sizeof all->failure_type, "%s", type);
    snprintf(all->failure, sizeof all->failure, "%s", message);
    lii_runtime_end_unlock(runtime);
}

void li_runtime_extension_exited(li_runtime *runtime, const char *name, int32_t status)
{
    lii_extension *extension;
    char message[LII_EXTENSION_NAME + 100];

    if (status < 0)
        snprintf(message, sizeof message, "Error: the extension %.255s has ended: signal %d", name, (int)-status);
    else
        snprintf(message, sizeof message, "Error: the extension %.255s has ended: exit status %d", name, (int)status);
    pthread_mutex_lock(&runtime->runtimes->lock);
    extension = lii_extension_find_locked(runtime->extensions, name);
    if (!extension) {
        pthread_mutex_unlock(&runtime->runtimes->lock);
        return;
    }
    end_locked(runtime->extensions, extension);
    lii_extensions_fail_unlock(runtime, "Extension.Crash", message);
    lii_extensions_flush(runtime);
}

void li_runtime_shut_down_extensions(li_runtime *runtime, uint64_t deadline_ms)
{
    lii_extensions *all = runtime->extensions;
    lii_extension *extension;
    int is_finished;

    if (!all)
        return;
    pthread_mutex_lock(&runtime->runtimes->lock);
    all->is_shutting_down = 1;
    all->shutdown_deadline_ms = deadline_ms;
    for (extension = all->first; extension && extension->is_external; extension = extension->next) {
        is_finished = !extension->wants_shutdown && extension->state != LII_EXTENSION_ENDED;
        if (extension->wants_shutdown && extension->parked && extension->state != LII_EXTENSION_SHUTDOWN)
            lii_extension_shut_down_locked(runtime, extension);
        if (!is_finished || !all->options.finished)
            continue;
        pthread_mutex_unlock(&runtime->runtimes->lock); /* the list only grows */
        all->options.finished(all->options.user, extension->name);
        pthread_mutex_lock(&runtime->runtimes->lock);
    }
    pthread_mutex_unlock(&runtime->runtimes->lock);
    lii_extensions_flush(runtime);
}

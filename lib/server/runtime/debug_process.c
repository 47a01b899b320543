/* debug_process.c - starts, watches and stops the process of a session of --debug. The thread in debug.c calls it. */
#include <stdio.h>
#include <string.h>

#include "base/private.h"
#include "server/runtime/debug_session.h"

enum { GRACE_MS = 300, PORT_WAIT_MS = 3000 };

static void write_log(debug_session *s, const char *text, size_t len)
{
    li_private_log_stream stream = { .level = 0 };
    li_runtime *runtime;

    lock(s);
    runtime = retain_locked(s->current);
    snprintf(stream.function, sizeof stream.function, "%s", s->name);
    unlock(s);
    if (runtime)
        li_runtime_log(runtime, text, len);
    else
        li_private_log_stream_write(&stream, log_of_engine(), NULL, "00000000-0000-0000-0000-000000000000",
                                    (li_slice){ text, len });
    li_runtime_release(runtime);
}

static void on_output(void *user, const char *text, size_t len)
{
    debug_session *s = user;
    const char *advice = command_advice(text, len);

    profiles_check_output(s->sessions->all, text, len);
    sdk_advise(s->sessions->all, s->sdk, text, len);
    while (len > 0) {
        size_t n = process_take_notices(s->sessions->all, text, len);

        if (n == 0) {
            n = process_find_notice(text, len);
            write_log(s, text, n);
        }
        text += n;
        len -= n;
    }
    if (advice)
        machine_notice(s->sessions->all, LI_LOG_WARN, advice);
}

static void on_end(void *user, int32_t status, int32_t is_out_of_memory)
{
    debug_session *s = user;

    (void)is_out_of_memory;
    lock(s);
    s->has_ended = 1;
    s->exit_status = status;
    unlock(s);
}

static void warn_of_extensions(const debug_session *s, const process_spec *of)
{
    char text[PATH_TEXT];
    char **names = NULL;

    if (!extensions_list(of, &names, text, sizeof text) && names[0]) {
        snprintf(text, sizeof text, "--debug %s: the function runs without its extensions", s->id);
        machine_notice(of->all, LI_LOG_WARN, text);
    }
    list_free(names);
}

/* The entry changes with the runtime, and without mounts with the folder of each upload. */
static void print_entry_if_new(debug_session *s, const process_spec *of)
{
    char *entry = debugger_make_launch_entry(s->debugger, of);

    if (!entry)
        return;
    if (!s->entry || strcmp(entry, s->entry) != 0) {
        printf("%s: to debug it in VS Code, add this to the configurations of .vscode/launch.json:\n    %s\n",
               of->info.name, entry);
        fflush(stdout);
    }
    cJSON_free(s->entry);
    s->entry = entry;
}

/* A debugger needs memory of its own, so there is no limit. Returns 0, or -1 with the reason in why. */
static int spawn(debug_session *s, process_spec *of, char why[PATH_TEXT])
{
    li_error err = LI_ERROR_INIT;
    process_command command = { NULL, NULL };
    const char *problem = process_open_code(s->sessions->all, of, &s->code, NULL, &err);
    li_process_options options;
    int result;

    s->sdk = sdk_find(of);
    if (problem) {
        snprintf(why, PATH_TEXT, "%s", problem);
        return -1;
    }
    if (of->is_of_template && !of->is_unpacked)
        of->needs_surroundings = 1; /* so the debugger sees the paths of the project */
    warn_of_extensions(s, of);
    debug_prepare_source_map(of);
    result = command_make(of, NULL, &command, why, PATH_TEXT);
    if (result == 0) {
        options = process_options(of, &command);
        options.memory_bytes = 0;
        options.on_output = on_output;
        options.on_end = on_end;
        options.user = s;
        print_entry_if_new(s, of);
        s->wait = of->context->options.waits_for_debugger ? WAIT_FOR_PORT : WAIT_OVER;
        pthread_mutex_lock(&s->process_lock);
        if (li_process_start(of->all->processes, &options, &s->process, &err) != LI_OK) {
            snprintf(why, PATH_TEXT, "%s", err.text);
            result = -1;
        }
        pthread_mutex_unlock(&s->process_lock);
    }
    command_free(&command);
    return result;
}

/* A process that has never asked for an event fails the first guest, and is not started again until another waits. */
void debug_process_finish(debug_session *s, int status)
{
    li_runtime *runtime;

    pthread_mutex_lock(&s->process_lock);
    li_process_free(s->process);
    s->process = NULL;
    pthread_mutex_unlock(&s->process_lock);
    process_close_code(s->sessions->all, &s->code);
    s->code = (process_code){ .code = NULL };
    lock(s);
    if (!s->current && !s->is_ready && !s->is_stale)
        admit_locked(s);
    runtime = retain_locked(s->current);
    if (s->is_ready)
        s->is_wanted = 1;
    s->current = NULL;
    s->is_ready = s->is_asking = s->has_ended = 0;
    s->n_connections = 0;
    s->number++;
    unlock(s);
    end_runtime(runtime, status);
}

static int is_port_of_other(const debug_session *s, uint16_t port)
{
    int i;

    for (i = 0; i < s->sessions->n; i++) {
        const debug_session *other = &s->sessions->each[i];

        if (other != s && (other->given_port == port || other->port == port))
            return 1;
    }
    return 0;
}

/* Functions may be created in any order, so a session takes the first port that no other has, and then keeps it. */
static void choose_port_locked(debug_session *s)
{
    const debugger *previous = s->debugger;

    s->debugger = debugger_find(&s->sessions->all->context->options, member_text(s->attributes, "Runtime"));
    if (s->debugger == previous)
        return;
    s->port = s->given_port ? s->given_port : s->debugger->port;
    while (!s->given_port && is_port_of_other(s, s->port))
        s->port++;
}

/* The debugger of the previous process may need a moment to close the port. */
static int waits_for_port(debug_session *s)
{
    uint64_t now_ms = clock_ms(CLOCK_MONOTONIC);

    if (debugger_is_port_free(s->port)) {
        s->port_taken_ms = 0;
        return 0;
    }
    if (s->port_taken_ms == 0)
        s->port_taken_ms = now_ms;
    return s->entry && now_ms - s->port_taken_ms < PORT_WAIT_MS;
}

static void start_process(debug_session *s)
{
    process_spec of = { .address = s->address, .initialization = "on-demand", .log_stream = "debug" };
    char why[PATH_TEXT] = "the function does not exist any more";
    cJSON *attributes = NULL;
    int result = -1;

    lock(s);
    if (s->info.name[0]) {
        choose_port_locked(s);
        if (waits_for_port(s)) {
            unlock(s);
            return;
        }
        of.attributes = attributes = cJSON_Duplicate(s->attributes, 1);
    }
    of.info = s->info;
    of.debug_port = s->port;
    s->is_stale = s->is_wanted = 0;
    unlock(s);
    if (attributes && s->port_taken_ms != 0)
        snprintf(why, sizeof why, "the port %u is in use; choose another with --debug %s=PORT", s->port, s->id);
    else if (attributes)
        result = spawn(s, &of, why);
    cJSON_Delete(attributes);
    if (result == 0)
        return;
    log_line(LI_LOG_ERROR, "--debug %s: %s", s->id, why);
    debug_process_finish(s, 127);
}

static int has_engine(server_context *context)
{
    int has;

    pthread_mutex_lock(&context->lock);
    has = context->current != NULL;
    pthread_mutex_unlock(&context->lock);
    return has;
}

/* A client can attach and leave between two ticks, but the process then becomes ready. */
static void tend_wait(debug_session *s)
{
    if (!s->process || s->wait == WAIT_OVER)
        return;
    lock(s);
    if (s->is_ready || debugger_is_attached(s->port)) {
        s->wait = WAIT_OVER;
    } else if (s->wait == WAIT_FOR_PORT && debugger_is_listening(s->port)) {
        printf("%s: waiting for you to attach to %s at 127.0.0.1:%u\n", s->name, s->debugger->name, s->port);
        fflush(stdout);
        s->wait = WAIT_FOR_CLIENT;
    }
    unlock(s);
}

static void tend_process(debug_session *s)
{
    server_context *context = s->sessions->all->context;
    int is_needed, has_ended, is_to_stop, is_silent, status;

    lock(s);
    is_needed = s->line || (s->is_wanted && s->info.name[0] && !context->shutdown_phase);
    has_ended = s->has_ended;
    status = s->exit_status;
    is_to_stop = s->is_stale && !s->current;
    is_silent = s->is_ready && s->n_connections == 0;
    unlock(s);
    if (!s->process) {
        if (is_needed && has_engine(context))
            start_process(s);
    } else if (has_ended) {
        debug_process_finish(s, status);
    } else if (is_to_stop ||
               (is_silent && s->debugger->is_tracer && !debugger_has_tracee(li_process_get_id(s->process)))) {
        li_process_end(s->process, GRACE_MS);
    }
}

void debug_process_tend(debug_session *s)
{
    tend_process(s);
    tend_wait(s);
}

/* process.c - starts and stops the processes of an execution environment, and passes on their output and exit status.
 * ports.c calls it.
 *
 * External extensions start first, and the runtime starts once they have registered. The end goes the other way
 * (INV-334): the runtime exits, the last telemetry is delivered, and then the extensions get their SHUTDOWN event and
 * have two seconds to exit. */
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <lambdainvoke/history.h>

#include "base/private.h"
#include "server/runtime/debug.h"
#include "server/runtime/spare.h"

enum { GRACE_MS = 300, EXTENSION_GRACE_MS = 2000 };

typedef struct child {
    struct environment *environment;
    const char *name;    /* of an extension; NULL for the runtime */
    li_process *process; /* set before is_started */
    _Atomic int is_started;
    _Atomic int is_subscriber; /* it receives telemetry, so it is never frozen */
} child;

typedef struct environment {
    runtimes *all;
    li_runtime *runtime; /* retained while there is a user. The library frees this struct together with it */
    _Atomic int n_users; /* the port until process_stop, each running process, and the telemetry until it is flushed */
    process_code code;
    telemetry telemetry;
    freezer freezer; /* turned off before any process is told to exit, and when one has exited */
    char **names;    /* of the external extensions */
    size_t n_extensions;
    uint16_t web_port;
    int is_python_or_node;
    const char *sdk;     /* from sdk_find */
    spare_name function; /* "": it can have no spare process */
    spare *spare;        /* has become the runtime's process; NULL: that is a new one */
    void (*close_port)(void *port);
    void *port;
    process_command command; /* of the runtime, until it is started */
    li_process_options options;
    char folder[PATH_TEXT];

    /* guards the following, and is held while a process is started. The library is not called under it */
    pthread_mutex_t lock;
    int is_ending;    /* the runtime must not be started any more */
    int is_lingering; /* it counts in runtimes.n_lingering */
    int is_closed;    /* the handles of the processes are freed */
    child children[]; /* the runtime, and then the extensions */
} environment;

static void free_environment(void *user)
{
    environment *e = user;

    telemetry_fini(&e->telemetry);
    command_free(&e->command);
    list_free(e->names);
    pthread_mutex_destroy(&e->lock);
    free(e);
}

static void release(environment *e)
{
    runtimes *all = e->all;
    int is_lingering;
    size_t i;

    if (atomic_fetch_sub(&e->n_users, 1) > 1)
        return;
    pthread_mutex_lock(&e->lock);
    e->is_closed = 1;
    is_lingering = e->is_lingering;
    pthread_mutex_unlock(&e->lock);
    for (i = 0; i <= e->n_extensions; i++)
        li_process_free(e->children[i].process);
    spare_free(e->spare);
    if (e->close_port)
        e->close_port(e->port);
    extensions_release_web_port(e->web_port);
    process_close_code(all, &e->code);
    li_runtime_release(e->runtime);
    if (is_lingering)
        all->n_lingering--;
}

/* ---- the end */

/* Kill an extension after grace_ms; all of them if name is NULL. */
static void end_extensions(environment *e, const char *name, uint32_t grace_ms)
{
    size_t i;

    pthread_mutex_lock(&e->lock);
    for (i = 1; i <= e->n_extensions && !e->is_closed; i++)
        if (e->children[i].is_started && (!name || strcmp(name, e->children[i].name) == 0))
            li_process_end(e->children[i].process, grace_ms);
    pthread_mutex_unlock(&e->lock);
}

static void on_extension_finished(void *user, const char *name)
{
    end_extensions(user, name, 0);
}

static void on_telemetry_flushed(void *user)
{
    environment *e = user;

    end_extensions(e, NULL, EXTENSION_GRACE_MS);
    li_runtime_shut_down_extensions(e->runtime, clock_ms(CLOCK_REALTIME) + EXTENSION_GRACE_MS);
    release(e);
}

/* The rest follows when the runtime has exited, or now if it was never started. */
static void end_runtime(environment *e, uint32_t grace_ms)
{
    int was_ending, is_started;

    freezer_turn_off(&e->freezer);
    pthread_mutex_lock(&e->lock);
    was_ending = e->is_ending;
    is_started = e->children[0].is_started;
    e->is_ending = 1;
    if (is_started && !e->is_closed)
        li_process_end(e->children[0].process, grace_ms);
    pthread_mutex_unlock(&e->lock);
    if (!was_ending && !is_started)
        telemetry_close(&e->telemetry, on_telemetry_flushed, e);
}

void process_stop(void *of, int32_t reason, void (*close_port)(void *port), void *port)
{
    environment *e = of;
    int is_orderly = reason == LI_RETIRE_SPINDOWN || reason == LI_RETIRE_UPDATED;

    if (!is_orderly)
        temp_folder_keep(e->all, e->code.temp);
    end_runtime(e, is_orderly ? GRACE_MS : 0);
    if (e->n_extensions == 0) {
        close_port(port);
    } else {
        e->close_port = close_port;
        e->port = port;
    }
    release(e);
}

/* Returns 0 if the count has not reached 0 in time. */
static int wait_for_none(const _Atomic unsigned *count, uint64_t timeout_ms)
{
    const struct timespec pause = { 0, 1000000 };
    uint64_t end_ms = clock_ms(CLOCK_MONOTONIC) + timeout_ms;

    while (*count > 0 && clock_ms(CLOCK_MONOTONIC) < end_ms)
        nanosleep(&pause, NULL);
    return *count == 0;
}

int processes_wait_for_exit(runtimes *all)
{
    wait_for_none(&all->n_runtimes, 2 * (uint64_t)GRACE_MS);
    return wait_for_none(&all->n_lingering, 5 * (uint64_t)EXTENSION_GRACE_MS);
}

void processes_close(runtimes *all)
{
    debug_stop(all);
    li_processes_free(all->processes);
    all->processes = NULL;
    if (all->n_lingering == 0)
        scratch_free(all);
}

/* ---- what the processes do */

/* The files of scripts/ write this before a line for the server's own log. It may follow a function's half line. */
static const char notice_mark[] = "\x1elambdainvoke ";

size_t process_take_notices(runtimes *all, const char *text, size_t len)
{
    const char *at = text;
    const char *end, *words;
    char line[1000];

    while ((size_t)(text + len - at) > sizeof notice_mark && memcmp(at, notice_mark, sizeof notice_mark - 1) == 0 &&
           (end = memchr(at, '\n', (size_t)(text + len - at))) != NULL) {
        int level = at[sizeof notice_mark - 1] == 'w' ? LI_LOG_WARN : LI_LOG_INFO;

        snprintf(line, sizeof line, "%.*s", (int)(end - at), at);
        words = strchr(line + sizeof notice_mark - 1, ' ');
        machine_notice(all, level, words ? words + 1 : "");
        at = end + 1;
    }
    return (size_t)(at - text);
}

size_t process_find_notice(const char *text, size_t len)
{
    const char *notice = memmem(text + 1, len - 1, notice_mark, sizeof notice_mark - 1);

    return notice ? (size_t)(notice - text) : len;
}

/* AWS's clients send texts of several lines with carriage returns between them, which are ends of lines in the
 * service's log. */
static void log_output(environment *e, const char *text, size_t len)
{
    char *lines = NULL;
    size_t i;
    size_t n = 0;

    if (memchr(text, '\r', len))
        lines = malloc(len);
    for (i = 0; lines && i < len; i++)
        if (text[i] != '\r')
            lines[n++] = text[i];
        else if (i + 1 == len || text[i + 1] != '\n')
            lines[n++] = '\n';
    if (lines)
        li_runtime_log(e->runtime, lines, n);
    else
        li_runtime_log(e->runtime, text, len);
    free(lines);
}

static void on_output(void *user, const char *text, size_t len)
{
    const child *c = user;
    environment *e = c->environment;
    const char *advice = NULL;

    if (!c->name && (memmem(text, len, "Error", 5) || memmem(text, len, "Exception", 9))) {
        advice = command_advice(text, len);
        sdk_advise(e->all, e->sdk, text, len);
    }
    profiles_check_output(e->all, text, len);
    if (!c->name && e->is_python_or_node && freeze_is_debugger_output(text, len))
        freezer_turn_off(&e->freezer);
    while (len > 0) {
        size_t n = process_take_notices(e->all, text, len);

        if (n == 0) {
            n = process_find_notice(text, len);
            telemetry_add_output(&e->telemetry, c->name ? TELEMETRY_EXTENSION : TELEMETRY_FUNCTION, text, n);
            log_output(e, text, n);
        }
        text += n;
        len -= n;
    }
    if (advice)
        machine_notice(e->all, LI_LOG_WARN, advice);
}

static void tell_memory(const environment *e)
{
    uint64_t bytes = 0;
    size_t i;

    for (i = 0; i <= e->n_extensions; i++)
        if (e->children[i].is_started)
            bytes += li_process_get_memory(e->children[i].process);
    li_runtime_set_memory_used(e->runtime, bytes);
}

void process_drain(void *of)
{
    environment *e = of;
    size_t i;

    for (i = 0; i <= e->n_extensions; i++)
        if (e->children[i].is_started)
            li_process_read(e->children[i].process);
    tell_memory(e);
    if (e->function[0])
        spares_note_use(e->all, e->function, &e->code);
}

static void on_end(void *user, int32_t status, int32_t is_out_of_memory)
{
    const child *c = user;
    environment *e = c->environment;

    freezer_turn_off(&e->freezer);
    pthread_mutex_lock(&e->lock); /* waits until is_started is set */
    if (!c->name)
        e->is_ending = 1;
    pthread_mutex_unlock(&e->lock);
    if (is_out_of_memory)
        tell_memory(e);
    if (c->name) {
        li_runtime_extension_exited(e->runtime, c->name, status);
        end_runtime(e, 0);
    } else {
        e->all->n_runtimes--;
        li_runtime_exited(e->runtime, status, is_out_of_memory);
        telemetry_close(&e->telemetry, on_telemetry_flushed, e);
    }
    release(e);
}

/* Each child leads a process group, which also has the program behind bubblewrap and that program's children.
 * Bubblewrap itself must keep running, or it could not report that the program was killed while it was frozen. */
static void signal_children(void *user, int number)
{
    const environment *e = user;
    size_t i;

    for (i = 0; i <= e->n_extensions; i++) {
        pid_t leader;

        if (!e->children[i].is_started || e->children[i].is_subscriber)
            continue;
        leader = li_process_get_id(e->children[i].process);
        kill(-leader, number);
        if (number == SIGSTOP && e->options.flags & LI_PROCESS_LAUNCHER)
            kill(leader, SIGCONT);
    }
}

/* ---- the start */

li_process_options process_options(const process_spec *of, const process_command *command)
{
    li_process_options options = LI_PROCESS_OPTIONS_INIT;

    options.arguments = (const char *const *)command->arguments;
    options.environment = (const char *const *)command->variables;
    options.directory = of->folder;
    options.memory_bytes = ((uint64_t)of->info.memory_mb << 20) + command_node_source_map_bytes(of);
    options.flags = of->temp[0] ? LI_PROCESS_LAUNCHER : 0;
    return options;
}

/* Does nothing if the environment is ending. */
static li_status start_child(child *c, li_process_options options, li_error *err)
{
    environment *e = c->environment;
    li_status status = LI_OK;

    options.on_output = on_output;
    options.on_end = on_end;
    options.user = c;
    if (c->name)
        options.flags |= LI_PROCESS_NO_SIGTERM;
    pthread_mutex_lock(&e->lock);
    if (!e->is_ending) {
        status = li_process_start(e->all->processes, &options, &c->process, err);
        if (status == LI_OK)
            e->n_users++;
        c->is_started = status == LI_OK;
    }
    pthread_mutex_unlock(&e->lock);
    return status;
}

/* Counts a runtime process that is about to start. The engine enforces --programs, but the process that it has stopped
 * to make room may not have exited yet, so this waits for that. */
static void count_runtime(runtimes *all)
{
    const struct timespec pause = { 0, 1000000 };
    uint64_t end_ms = clock_ms(CLOCK_MONOTONIC) + 2 * (uint64_t)GRACE_MS;

    while (atomic_fetch_add(&all->n_runtimes, 1) >= all->context->options.max_processes &&
           clock_ms(CLOCK_MONOTONIC) < end_ms) {
        all->n_runtimes--;
        nanosleep(&pause, NULL);
    }
}

static li_status start_runtime(environment *e, li_error *err)
{
    li_status status;

    count_runtime(e->all);
    status = start_child(&e->children[0], e->options, err);
    if (!e->children[0].is_started)
        e->all->n_runtimes--;
    command_free(&e->command);
    return status;
}

/* Returns whether a spare has become the runtime's process. A spare brings an empty /tmp, so it cannot follow a failed
 * environment. */
static int take_over_spare(environment *e, const process_spec *of)
{
    child *c = &e->children[0];
    li_process_options options = e->options;
    spare *s;

    if (!e->all->spares.is_on || !spare_is_possible(of))
        return 0;
    strcpy(e->function, of->info.name);
    spares_note_use(e->all, e->function, &e->code);
    s = temp_folder_is_inherited(e->code.temp) ? NULL : spares_take(of);
    if (!s)
        return 0;
    options.on_output = on_output;
    options.on_end = on_end;
    options.user = c;
    count_runtime(e->all);
    pthread_mutex_lock(&e->lock);
    c->process = spare_hand_over(s, of, &options, &e->code);
    if (c->process) {
        e->spare = s;
        e->n_users++;
        c->is_started = 1;
    }
    pthread_mutex_unlock(&e->lock);
    if (!c->is_started) {
        e->all->n_runtimes--;
        spare_discard(s);
        return 0;
    }
    log_line(LI_LOG_DEBUG, "%s: a cold start has taken its spare process", e->function);
    command_free(&e->command);
    return 1;
}

static void log_start_error(const environment *e, const char *why)
{
    char text[PATH_TEXT + 30];

    snprintf(text, sizeof text, "Error: fork/exec %s\n", why);
    li_runtime_log(e->runtime, text, LI_Z);
}

static void on_extensions_registered(void *user)
{
    environment *e = user;
    li_error err = LI_ERROR_INIT;

    if (start_runtime(e, &err) == LI_OK)
        return;
    log_start_error(e, err.text);
    li_runtime_exited(e->runtime, 127, 0);
}

/* A failure is reported like an exit, because the extensions that run already have to be stopped in the usual way. */
static void start_extension(environment *e, const process_spec *of, child *c)
{
    li_error err = LI_ERROR_INIT;
    process_command command;

    if (command_make(of, c->name, &command, err.text, sizeof err.text) != 0 ||
        start_child(c, process_options(of, &command), &err) != LI_OK) {
        log_start_error(e, err.text);
        li_runtime_extension_exited(e->runtime, c->name, 127);
    }
    command_free(&command);
}

/* An internal extension runs in the runtime's process. */
static child *find_process_of(environment *e, const char *extension)
{
    size_t i;

    for (i = 1; i <= e->n_extensions; i++)
        if (strcmp(e->children[i].name, extension) == 0)
            return &e->children[i];
    return &e->children[0];
}

static li_status on_subscribe(void *user, const char *name, int32_t api, const char *json, size_t len, li_error *err)
{
    environment *e = user;
    li_status status;

    /* the subscriber's thread may be the last user, even of an internal extension's environment */
    pthread_mutex_lock(&e->lock);
    if (!e->is_closed && !e->is_lingering) {
        e->is_lingering = 1;
        e->all->n_lingering++;
    }
    pthread_mutex_unlock(&e->lock);
    status = telemetry_subscribe(&e->telemetry, name, api, json, len, err);
    if (status == LI_OK)
        find_process_of(e, name)->is_subscriber = 1;
    return status;
}

static void on_platform_event(void *user, const char *type, const char *json, size_t len)
{
    telemetry_add_platform(&((environment *)user)->telemetry, type, json, len);
}

/* Takes code and names, unless it returns NULL. */
static environment *environment_new(const process_spec *of, const process_code *code, char **names, li_runtime *runtime,
                                    li_init *init)
{
    li_extension_options options = { sizeof options,           (const char *const *)names,
                                     on_extensions_registered, on_subscribe,
                                     on_platform_event,        on_extension_finished,
                                     free_environment,         NULL };
    environment *e;
    size_t n = 0;
    size_t i;

    while (names[n])
        n++;
    e = options.user = calloc(1, sizeof *e + (n + 1) * sizeof e->children[0]);
    if (!e)
        return NULL;
    pthread_mutex_init(&e->lock, NULL);
    telemetry_init(&e->telemetry, of->info.log_format == LI_LOG_FORMAT_JSON);
    if (li_runtime_set_extensions(runtime, init, &options, NULL) != LI_OK) {
        free_environment(e);
        return NULL;
    }
    li_runtime_retain(runtime);
    e->all = of->all;
    e->runtime = runtime;
    e->n_users = 2;
    e->code = *code;
    e->names = names;
    e->n_extensions = n;
    e->sdk = sdk_find(of);
    e->is_python_or_node = strncmp(of->runtime, "nodejs", 6) == 0 || strncmp(of->runtime, "python", 6) == 0;
    for (i = 0; i <= n; i++)
        e->children[i] = (child){ e, i > 0 ? names[i - 1] : NULL, NULL, 0, 0 };
    e->freezer = (freezer){ .queue = &e->all->to_freeze, .send_signal = signal_children, .user = e };
    if (e->is_python_or_node && freeze_applies(of)) {
        e->freezer.state = FREEZER_BUSY;
        li_private_runtime_watch_idle(runtime, freezer_set_idle, &e->freezer);
    }
    e->is_lingering = n > 0;
    if (e->is_lingering)
        e->all->n_lingering++;
    return e;
}

/* Returns 0, or -1 with the reason in why. No process runs then. */
static int environment_start(environment *e, process_spec *of, char why[PATH_TEXT])
{
    li_error err = LI_ERROR_INIT;
    size_t i;

    e->web_port = extensions_reserve_web_port(of, e->names);
    if (command_make(of, NULL, &e->command, why, PATH_TEXT) != 0)
        return -1;
    snprintf(e->folder, sizeof e->folder, "%s", of->folder);
    e->options = process_options(of, &e->command);
    e->options.directory = e->folder;
    if (e->n_extensions > 0)
        extensions_check_host_name(of);
    for (i = 1; i <= e->n_extensions; i++)
        start_extension(e, of, &e->children[i]);
    if (e->n_extensions > 0 || take_over_spare(e, of) || start_runtime(e, &err) == LI_OK)
        return 0;
    snprintf(why, PATH_TEXT, "Error: fork/exec %s", err.text);
    return -1;
}

static int32_t refuse(li_init *init, const char *type, const char *why)
{
    li_init_fail(init, type, why);
    return LI_FAILED;
}

static int32_t start(runtimes *all, li_runtime *runtime, li_init *init, process_spec *of, void **out)
{
    char text[PATH_TEXT] = "Out of memory while starting the runtime process";
    char **names = NULL;
    li_error err = LI_ERROR_INIT;
    process_code code = { .code = NULL };
    const char *why = process_open_code(all, of, &code, runtime, &err);
    const char *type = NULL;
    environment *e = NULL;

    if (!why)
        type = extensions_list(of, &names, text, sizeof text);
    if (!why && !type)
        e = environment_new(of, &code, names, runtime, init);
    if (!e) {
        list_free(names);
        process_close_code(all, &code);
        if (!type)
            type = "Runtime.InvalidEntrypoint";
        return refuse(init, type, why ? why : text);
    }
    *out = e;
    if (environment_start(e, of, text) == 0)
        return LI_DONE;
    end_runtime(e, 0);
    release(e);
    return refuse(init, "Runtime.InvalidEntrypoint", text);
}

int32_t process_start(runtimes *all, li_runtime *runtime, li_init *init, const char *address, void **out)
{
    size_t len;
    const char *json = li_init_get_attributes(init, &len);
    cJSON *attributes = cJSON_ParseWithLength(json, len);
    process_spec of = { .attributes = attributes,
                        .address = address,
                        .initialization = li_init_get_initialization_type(init),
                        .info.size = sizeof of.info };
    int32_t verdict;

    if (!attributes && len > 0) {
        li_init_fail(init, "Runtime.Unknown", "the server is out of memory");
        return LI_FAILED;
    }
    li_init_describe(init, &of.info);
    of.log_stream = li_init_get_log_stream(init);
    process_complete_version(all, &of.info, attributes);
    verdict = start(all, runtime, init, &of, out);
    cJSON_Delete(attributes);
    return verdict;
}

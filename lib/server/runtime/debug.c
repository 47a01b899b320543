/* debug.c - the sessions of --debug and their guests; see debug.h. One thread starts and stops the processes of all
 * sessions, and decides whether the clock runs. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

#include "base/private.h"
#include "server/runtime/debug.h"

enum { UPLOAD_TICKS = 10 }; /* between two looks at functions that the Lambda API changes */
enum { TICK_MS = 20, GRACE_MS = 300, PORT_WAIT_MS = 3000 };
enum { IDLE_MS = 500 }; /* before the clock catches up, so that the messages of the last batch are deleted first */

/* The stages of a process under --debug-wait. */
typedef enum wait_stage { WAIT_OVER, WAIT_FOR_PORT, WAIT_FOR_CLIENT } wait_stage;

struct debug_guest {
    debug_guest *next; /* in the line */
    debug_session *session;
    li_runtime *runtime;
};

struct debug_session {
    struct debug_sessions *sessions;
    char id[256];
    char address[32];    /* of the Runtime API */
    uint16_t given_port; /* 0: the usual one */

    /* The lock of the sessions guards these. */
    char name[72];
    li_function_info info; /* of $LATEST; its name is "" while that is not known */
    cJSON *attributes;
    debug_guest *line;    /* the guests that wait for the process, oldest first */
    debug_guest *current; /* the guest that has the process */
    unsigned number;      /* counts the processes */
    unsigned n_connections;
    int is_wanted; /* a process is started even if no guest waits */
    int is_stale;  /* the process gets no more events, and is stopped when it has no guest */
    int is_ready;  /* it has asked for an event */
    int is_asking; /* it is doing so now */
    int has_ended, exit_status;

    /* Only the thread changes these. */
    pthread_mutex_t process_lock; /* guards process; it is taken before the lock of the sessions */
    li_process *process;
    process_code code;
    const debugger *debugger;
    uint16_t port;
    uint64_t port_taken_ms;       /* since when the port is in use; 0: it is not */
    int has_printed;              /* the entry for launch.json */
    char printed_root[PATH_TEXT]; /* the folder of uploaded code in that entry */
    wait_stage wait;
};

typedef struct debug_sessions {
    runtimes *all;
    pthread_t thread;
    _Atomic int is_over;
    uint64_t idle_since_ms;      /* of the main loop; 0: a function was running */
    uint64_t n_invocations;      /* of the engine, when the main loop last looked */
    pthread_mutex_t update_lock; /* held while a function is described; it is taken before lock */
    pthread_mutex_t lock;        /* the library is not called under it, except to retain a runtime */
    unsigned n_handovers;        /* of a process to a guest; lock guards it */
    int n;
    debug_session each[];
} debug_sessions;

static void lock(const debug_session *s)
{
    pthread_mutex_lock(&s->sessions->lock);
}

static void unlock(const debug_session *s)
{
    pthread_mutex_unlock(&s->sessions->lock);
}

/* The runtime of a guest, for the caller to release. guest may be NULL. */
static li_runtime *retain_locked(const debug_guest *guest)
{
    if (!guest)
        return NULL;
    li_runtime_retain(guest->runtime);
    return guest->runtime;
}

/* Takes the reference. runtime may be NULL. */
static void end_runtime(li_runtime *runtime, int status)
{
    if (runtime)
        li_runtime_exited(runtime, status, 0);
    li_runtime_release(runtime);
}

static void admit_locked(debug_session *s)
{
    s->current = s->line;
    if (s->line)
        s->line = s->line->next;
}

/* ---- the function */

void debug_name_function(runtimes *all, int index, const char *name)
{
    debug_session *s;

    if (!all->debug)
        return;
    s = &all->debug->each[index];
    lock(s);
    snprintf(s->name, sizeof s->name, "%s", name);
    unlock(s);
}

static void take_attributes(void *attributes, const char *json, size_t len)
{
    *(cJSON **)attributes = cJSON_ParseWithLength(json, len);
}

static const char not_created[] = "waiting for a function of this name to be created";

/* Returns NULL, or why the function is not debugged. */
static const char *describe(const debug_session *s, li_engine *engine, li_function_info *info, cJSON **attributes)
{
    char name[sizeof s->name];

    lock(s);
    memcpy(name, s->name, sizeof name);
    unlock(s);
    if (li_function_describe(engine, name, LI_Z, NULL, 0, info, NULL) != LI_OK ||
        li_function_get_attributes(engine, name, LI_Z, NULL, 0, take_attributes, (void *)attributes, NULL) != LI_OK)
        return s->sessions->all->context->options.template ? "the template has no function with this logical ID or name"
                                                           : not_created;
    if (info->flags & LI_FUNCTION_MANAGED)
        return "Managed Instances are not supported";
    if (!debugger_find(&s->sessions->all->context->options, member_text(*attributes, "Runtime")))
        return "it supports only the built-in Node.js, Python, Java and Go runtimes; use --attach";
    return NULL;
}

/* Returns whether the function is debugged. */
static int update_session(debug_session *s, li_engine *engine)
{
    li_function_info info = { .size = sizeof info };
    cJSON *attributes = NULL;
    const char *why;
    char text[500];

    pthread_mutex_lock(&s->sessions->update_lock);
    why = describe(s, engine, &info, &attributes);
    if (why)
        info.name[0] = info.revision_id[0] = '\0';
    lock(s);
    if (strcmp(info.revision_id, s->info.revision_id) != 0) {
        cJSON *old = s->attributes;

        s->info = info;
        s->attributes = attributes;
        s->is_stale = s->is_wanted = 1;
        attributes = old;
    }
    unlock(s);
    pthread_mutex_unlock(&s->sessions->update_lock);
    cJSON_Delete(attributes);
    if (!why)
        return 1;
    snprintf(text, sizeof text, "--debug %s%s: %s", s->id, why == not_created ? "" : " has no effect", why);
    machine_notice(s->sessions->all, why == not_created ? LI_LOG_INFO : LI_LOG_WARN, text);
    return 0;
}

void debug_update(runtimes *all, li_engine *engine)
{
    int i;

    for (i = 0; all->debug && i < all->debug->n; i++)
        update_session(&all->debug->each[i], engine);
}

/* ---- guests */

static debug_session *find_session(const runtimes *all, const char *name)
{
    debug_session *found = NULL;
    int i;

    pthread_mutex_lock(&all->debug->lock);
    for (i = 0; !found && i < all->debug->n; i++)
        if (strcmp(all->debug->each[i].name, name) == 0)
            found = &all->debug->each[i];
    pthread_mutex_unlock(&all->debug->lock);
    return found;
}

/* An environment of provisioned concurrency would keep the process without having an invocation for it. */
static int is_debugged(debug_session *s, const li_init *init)
{
    runtimes *all = s->sessions->all;
    generation *g = generation_take(all->context);
    int is = update_session(s, g->engine);
    char text[400];

    g->n_requests--;
    if (!is || strcmp(li_init_get_initialization_type(init), "on-demand") == 0)
        return is;
    snprintf(text, sizeof text, "--debug %s: provisioned concurrency runs without the debugger; invoke $LATEST instead",
             s->id);
    machine_notice(all, LI_LOG_WARN, text);
    return 0;
}

debug_guest *debug_guest_new(runtimes *all, li_runtime *runtime, li_init *init)
{
    debug_session *s = all->debug ? find_session(all, li_init_get_function_name(init)) : NULL;
    debug_guest *guest = s && is_debugged(s, init) ? calloc(1, sizeof *guest) : NULL;
    debug_guest **link;

    if (!guest)
        return NULL;
    li_runtime_retain(runtime);
    guest->runtime = runtime;
    guest->session = s;
    lock(s);
    for (link = &s->line; *link;)
        link = &(*link)->next;
    *link = guest;
    unlock(s);
    connections_retry_held(all);
    return guest;
}

void debug_guest_drain(debug_guest *guest)
{
    debug_session *s = guest->session;

    if (pthread_mutex_trylock(&s->process_lock) != 0) /* the process is being replaced */
        return;
    if (s->process)
        li_process_read(s->process);
    pthread_mutex_unlock(&s->process_lock);
}

/* A process is replaced if its guest has failed, or if a guest has waited in vain while it had none. */
void debug_guest_free(debug_guest *guest, int32_t reason)
{
    debug_session *s = guest->session;
    int has_failed = reason == LI_RETIRE_TIMEOUT || reason == LI_RETIRE_FAILURE;
    debug_guest **link = &s->line;

    lock(s);
    while (*link && *link != guest)
        link = &(*link)->next;
    if (*link) {
        *link = guest->next;
        if (has_failed && !s->current && !s->is_asking)
            s->is_stale = 1;
    } else if (s->current == guest) {
        s->current = NULL;
        if (has_failed)
            s->is_stale = 1;
    }
    unlock(s);
    li_runtime_release(guest->runtime);
    free(guest);
}

/* ---- the requests of the process */

unsigned debug_connect(debug_session *s)
{
    unsigned number;

    lock(s);
    number = s->number;
    s->n_connections++;
    unlock(s);
    return number;
}

void debug_disconnect(debug_session *s, unsigned process)
{
    lock(s);
    if (process == s->number)
        s->n_connections--;
    unlock(s);
}

static int ends_with(li_slice text, const char *end)
{
    return text.len >= strlen(end) && memcmp(text.ptr + text.len - strlen(end), end, strlen(end)) == 0;
}

/* The clock stops at once, because the thread may be late. */
static void hand_over_locked(debug_session *s)
{
    admit_locked(s);
    s->is_asking = 0;
    s->sessions->n_handovers++;
    if (s->sessions->all->context->options.clock == CLOCK_REAL && debugger_is_attached(s->port))
        debug_clock_set_stopped(1);
}

/* An initialization error waits for a guest too, and then becomes that guest's. */
li_runtime *debug_route(debug_session *s, unsigned process, li_slice target)
{
    int is_next = ends_with(target, "/invocation/next");
    li_runtime *finished = NULL;
    li_runtime *runtime;

    lock(s);
    if (process != s->number || s->has_ended) {
        unlock(s);
        return NULL;
    }
    if (is_next) {
        if (!s->is_ready && !s->is_stale) {
            printf("%s: ready to debug with %s at 127.0.0.1:%u\n", s->name, s->debugger->name, s->port);
            fflush(stdout);
        }
        finished = retain_locked(s->current);
        s->current = NULL;
        s->is_ready = s->is_asking = 1;
    }
    if (!s->current && s->line && !s->is_stale)
        hand_over_locked(s);
    runtime = retain_locked(s->current);
    unlock(s);
    end_runtime(finished, 0);
    return runtime;
}

/* ---- the process */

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

/* Without mounts, each upload has another folder, which the entry names. */
static void print_entry_if_new(debug_session *s, const process_spec *of)
{
    const char *root = of->is_of_template ? "" : of->task_root;

    if (!s->has_printed || strcmp(root, s->printed_root) != 0)
        debugger_print_launch_entry(s->debugger, of);
    s->has_printed = 1;
    snprintf(s->printed_root, sizeof s->printed_root, "%s", root);
}

/* A debugger needs memory of its own, so there is no limit. Returns 0, or -1 with the reason in why. */
static int spawn(debug_session *s, process_spec *of, char why[PATH_TEXT])
{
    li_error err = LI_ERROR_INIT;
    process_command command = { NULL, NULL };
    const char *problem = process_open_code(s->sessions->all, of, &s->code, NULL, &err);
    li_process_options options;
    int result;

    if (problem) {
        snprintf(why, PATH_TEXT, "%s", problem);
        return -1;
    }
    if (of->is_of_template)
        of->needs_surroundings = 1; /* so the debugger sees the paths of the project */
    warn_of_extensions(s, of);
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
static void finish_process(debug_session *s, int status)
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

/* Sessions that take the usual port of one debugger need different ones. */
static void choose_port_locked(debug_session *s)
{
    const debug_session *other;

    s->debugger = debugger_find(&s->sessions->all->context->options, member_text(s->attributes, "Runtime"));
    s->port = s->given_port ? s->given_port : s->debugger->port;
    for (other = s->sessions->each; other < s && !s->given_port; other++)
        if (!other->given_port && other->debugger && other->debugger->port == s->debugger->port)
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
    return s->has_printed && now_ms - s->port_taken_ms < PORT_WAIT_MS;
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
    finish_process(s, 127);
}

/* ---- the thread */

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
        finish_process(s, status);
    } else if (is_to_stop ||
               (is_silent && s->debugger->is_tracer && !debugger_has_tracee(li_process_get_id(s->process)))) {
        li_process_end(s->process, GRACE_MS);
    }
}

/* A guest may also wait while the process is at a breakpoint outside an invocation, or waits for its debugger. */
static int may_be_at_breakpoint(debug_session *s)
{
    int is_awaited;

    lock(s);
    is_awaited = s->current || s->line;
    unlock(s);
    return is_awaited && s->process && (s->wait != WAIT_OVER || debugger_is_attached(s->port));
}

static void tend_clock(debug_sessions *sessions)
{
    const server_context *context = sessions->all->context;
    int is_stopped = 0;
    unsigned n_handovers;
    int i;

    if (context->options.clock != CLOCK_REAL)
        return;
    pthread_mutex_lock(&sessions->lock);
    n_handovers = sessions->n_handovers;
    pthread_mutex_unlock(&sessions->lock);
    for (i = 0; i < sessions->n && !is_stopped && !context->shutdown_phase; i++)
        is_stopped = may_be_at_breakpoint(&sessions->each[i]);
    pthread_mutex_lock(&sessions->lock);
    if (is_stopped || n_handovers == sessions->n_handovers)
        debug_clock_set_stopped(is_stopped);
    pthread_mutex_unlock(&sessions->lock);
    if (!is_stopped && debug_clock_get_lag_ms() > 0)
        eventfd_write(context->wake_fd, 1); /* for debug_work */
}

static void *tend(void *user)
{
    const struct timespec tick = { 0, TICK_MS * 1000000L };
    debug_sessions *sessions = user;
    const server_context *context = sessions->all->context;
    unsigned n_ticks = 0;
    int i;

    while (!sessions->is_over) {
        if (!context->options.template && ++n_ticks % UPLOAD_TICKS == 0)
            eventfd_write(context->wake_fd, 1); /* for debug_work */
        for (i = 0; i < sessions->n; i++) {
            tend_process(&sessions->each[i]);
            tend_wait(&sessions->each[i]);
        }
        tend_clock(sessions);
        nanosleep(&tick, NULL);
    }
    return NULL;
}

/* A jump of the clock would end every invocation that is running. */
static void catch_up(runtimes *all)
{
    li_metrics metrics = LI_METRICS_INIT;
    uint64_t now_ms = clock_ms(CLOCK_MONOTONIC);

    if (debug_clock_get_lag_ms() == 0 || li_metrics_get(all->context->current->engine, NULL, 0, &metrics) != LI_OK ||
        metrics.concurrent_executions > 0 || metrics.invocations != all->debug->n_invocations)
        all->debug->idle_since_ms = 0;
    else if (all->debug->idle_since_ms == 0)
        all->debug->idle_since_ms = now_ms;
    else if (now_ms - all->debug->idle_since_ms >= IDLE_MS)
        debug_clock_catch_up();
    all->debug->n_invocations = metrics.invocations;
}

void debug_work(runtimes *all)
{
    if (!all->debug)
        return;
    if (!all->context->options.template)
        debug_update(all, all->context->current->engine);
    catch_up(all);
}

/* given is ID or ID=PORT. Returns 0, or -1 with errno. */
static int open_session(debug_sessions *sessions, debug_session *s, const char *given)
{
    size_t len = strcspn(given, "=");
    uint16_t port;

    s->sessions = sessions;
    pthread_mutex_init(&s->process_lock, NULL);
    snprintf(s->id, sizeof s->id, "%.*s", (int)len, given);
    snprintf(s->name, sizeof s->name, "%.*s", (int)len, given);
    if (given[len])
        s->given_port = (uint16_t)strtoul(given + len + 1, NULL, 10);
    port = ports_open_for_session(sessions->all, s);
    snprintf(s->address, sizeof s->address, "127.0.0.1:%u", port);
    return port ? 0 : -1;
}

/* A virtual clock does not run by itself, so it stays. */
int debug_start(runtimes *all)
{
    const server_options *o = &all->context->options;
    debug_sessions *sessions;
    int failed;

    if (o->n_debugged == 0)
        return 0;
    sessions = all->debug = calloc(1, sizeof *sessions + (size_t)o->n_debugged * sizeof sessions->each[0]);
    failed = !sessions || (o->clock == CLOCK_REAL && debug_clock_new(&all->context->clock) != LI_OK);
    if (!failed) {
        sessions->all = all;
        pthread_mutex_init(&sessions->lock, NULL);
        pthread_mutex_init(&sessions->update_lock, NULL);
    }
    for (; !failed && sessions->n < o->n_debugged; sessions->n++)
        failed = open_session(sessions, &sessions->each[sessions->n], o->debugged[sessions->n]) != 0;
    if (!failed && pthread_create(&sessions->thread, NULL, tend, sessions) == 0)
        return 0;
    log_line(LI_LOG_ERROR, "cannot start --debug: %s", strerror(errno));
    return -1;
}

void debug_stop(runtimes *all)
{
    int i;

    if (!all->debug || atomic_exchange(&all->debug->is_over, 1))
        return;
    pthread_join(all->debug->thread, NULL);
    for (i = 0; i < all->debug->n; i++)
        finish_process(&all->debug->each[i], 0);
}

/* debug.c - the sessions of --debug and their guests; see debug.h. One thread starts and stops the processes of all
 * sessions, and decides whether the clock runs. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

#include "base/slice.h"
#include "server/runtime/debug_session.h"
#include "server/runtime/versions.h"

enum { UPLOAD_TICKS = 10 }; /* between two looks at functions that the Lambda API changes */
enum { TICK_MS = 20 };
enum { IDLE_MS = 500 }; /* before the clock catches up, so that the messages of the last batch are deleted first */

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

static const char not_created[] = "waiting for a function of this name to be created";

/* Returns NULL, or why the function is not debugged. */
static const char *describe(const debug_session *s, li_engine *engine, li_function_info *info, cJSON **attributes)
{
    const server_options *o = &s->sessions->all->context->options;
    char name[sizeof s->name];

    lock(s);
    memcpy(name, s->name, sizeof name);
    unlock(s);
    if (li_function_describe(engine, name, LI_Z, NULL, 0, info, NULL) != LI_OK ||
        li_function_get_attributes(engine, name, LI_Z, NULL, 0, lii_doc_receive, (void *)attributes, NULL) != LI_OK)
        return o->allow_code ? not_created : "the template has no function with this logical ID or name";
    if (info->flags & LI_FUNCTION_MANAGED)
        return "Managed Instances are not supported";
    if (!debugger_find(o, member_text(*attributes, "Runtime")))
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

/* The debugger's process runs $LATEST from the project's files. */
static int is_old_version(const debug_session *s, const li_init *init)
{
    li_function_info version = { .size = sizeof version };
    cJSON *attributes;
    const char *json;
    char text[500];
    size_t len;
    int is_old;

    if (li_init_describe(init, &version) != LI_OK || !version_is_published(&version))
        return 0;
    json = li_init_get_attributes(init, &len);
    attributes = cJSON_ParseWithLength(json, len);
    is_old = !version_is_current(s->sessions->all, &version, attributes);
    cJSON_Delete(attributes);
    if (!is_old)
        return 0;
    snprintf(text, sizeof text,
             "--debug %s: version %s runs without the debugger, because the function has changed since", s->id,
             version.full_version);
    machine_notice(s->sessions->all, LI_LOG_WARN, text);
    return 1;
}

/* An environment of provisioned concurrency would keep the process without having an invocation for it. */
static int is_debugged(debug_session *s, const li_init *init)
{
    runtimes *all = s->sessions->all;
    generation *g = generation_take(all->context);
    int is = update_session(s, g->engine);
    char text[400];

    g->n_requests--;
    if (!is || is_old_version(s, init))
        return 0;
    if (strcmp(li_init_get_initialization_type(init), "on-demand") == 0)
        return 1;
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
    int is_next = lii_ends_with(target, LII_S("/invocation/next"));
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

/* ---- the thread */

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
        if (context->options.allow_code && ++n_ticks % UPLOAD_TICKS == 0)
            eventfd_write(context->wake_fd, 1); /* for debug_work */
        for (i = 0; i < sessions->n; i++)
            debug_process_tend(&sessions->each[i]);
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
    if (all->context->options.allow_code)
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
        debug_process_finish(&all->debug->each[i], 0);
}

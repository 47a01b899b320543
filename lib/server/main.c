/* main.c - lambdainvoked: the Lambda API on an engine in this process. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "base/os_streams.h"
#include "server/server.h"

static int print_address(FILE *file, const server_options *o)
{
    const char *format = strchr(o->address, ':') ? "[%s]:%u" : "%s:%u";

    return fprintf(file, format, o->address, o->port);
}

/* Written beside its place and moved there: who waits for the file finds a whole one. */
static int write_port_file(const server_options *o)
{
    char beside[4096];
    FILE *file;

    snprintf(beside, sizeof beside, "%s.part", o->port_file);
    file = fopen(beside, "we");
    if (!file || print_address(file, o) < 0 || fputc('\n', file) == EOF || fclose(file) != 0 || rename(beside, o->port_file) != 0) {
        log_line(LI_LOG_ERROR, "cannot write the port file %s: %s", o->port_file, strerror(errno));
        return -1;
    }
    return 0;
}

/* A descriptor that is readable when the host is to end. Threads that are made later leave these signals alone, too. */
static int take_signals(void)
{
    sigset_t set;

    lii_os_streams_reserve();
    signal(SIGPIPE, SIG_IGN);
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGHUP);     /* the terminal has gone */
    sigprocmask(SIG_BLOCK, &set, NULL);
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

static void classify_storage(server_context *context)
{
    const server_options *o = &context->options;

    context->is_persistent = o->data || (o->queue && strncmp(o->queue, "memory", 6) != 0);
    context->is_shared = o->queue && strncmp(o->queue, "postgres", 8) == 0 && !o->data;
    context->is_one_loop = (context->is_persistent && !context->is_shared) || o->clock != CLOCK_REAL;
}

/* Returns -1 to continue, or an exit status. Errors have been printed. */
static int start(server *s)
{
    const server_options *o = &s->context.options;
    int exit_status, i;

    if (o->template || o->allow_code)
        mounts_start_probe(&s->runtimes);
    parts_open_relay(&s->context);
    if (http_listen(&s->http) != 0 || websockets_open(&s->websockets) != 0 || (o->template && template_load(&s->project) != 0))
        return 1;
    for (i = 0; i < o->n_modules; i++)
        if (module_load(o->modules[i], &s->modules[i]) != 0)
            return 1;
    if (clock_start(s) != 0 || runtimes_start(&s->runtimes) != 0)
        return 1;
    exit_status = s->pipeline ? reload_prepare(s->pipeline) : -1;
    if (exit_status >= 0)
        return exit_status;
    s->runtimes.spares.is_on = s->pipeline != NULL;
    if (!generation_new(s))
        return 1;
    if (s->pipeline)
        reload_watch_code(s->pipeline);
    if (http_start(&s->http) != 0 || loop_start_io(s) != 0 || proxies_start(&s->context) != 0)
        return 1;
    mounts_are_available(&s->runtimes);      /* the summary follows the port file without a pause */
    return o->port_file && write_port_file(o) != 0 ? 1 : -1;
}

/* The names that the SAM CLI looks for. */
static const char *find_template(void)
{
    static const char *const names[] = { "template.yaml", "template.yml", "template.json", NULL };
    const char *const *name = names;

    while (*name && access(*name, F_OK) != 0)
        name++;
    return *name;
}

/* The check of the Host header stops only browsers, because any other client can send "Host: localhost". */
static void print_open_ports(const server_options *o)
{
    printf("With --container, port %u and the ports of the APIs are open on all of the container's addresses.\n", o->port);
    if (!o->is_signed)
        printf("Any client that reaches them can invoke the functions, and read their code and environment variables.\n");
    if (o->admin)
        printf("The web console and the admin routes are open too (--admin).\n");
    if (o->allow_code && !o->is_signed)
        printf("Any client can upload and run its own code (--allow-code).\n");
    if (o->n_debugged > 0)
        printf("The ports of --debug are open too, and let any client run its own code.\n");
    if (o->n_attached > 0)
        printf("The ports of --attach are open too, and give a function's events to any client.\n");
    printf("Publish the container's ports on 127.0.0.1 only, with the same numbers, as in -p 127.0.0.1:%u:%u.\n", o->port, o->port);
}

static void print_banner(const server_options *o)
{
    int i;

    printf("lambdainvoked %s listens on http%s://", li_version(), o->tls_cert ? "s" : "");
    print_address(stdout, o);
    if (o->no_auth)
        printf(" without authentication (--no-auth)");
    if (o->clock != CLOCK_REAL)
        printf(", with a virtual clock (for tests only: request IDs are predictable)");
    for (i = 0; i < o->n_attached; i++)
        printf("\nTo run %.*s, start its runtime with AWS_LAMBDA_RUNTIME_API=127.0.0.1:%s", (int)strcspn(o->attached[i], "="), o->attached[i],
               strchr(o->attached[i], '=') + 1);
    printf(o->is_signed ? "\nRequests must be signed with a key from --credentials.\n"
                        : "\nAny AWS credentials are accepted, so do not expose this server to a network.\n");
    if (o->is_container)
        print_open_ports(o);
    if (!o->template && find_template())
        printf("This folder has %s, which is not running. To run it: lambdainvoked --template %s\n", find_template(), find_template());
    fflush(stdout);
}

int main(int argc, char **argv)
{
    static server s = {
        .context = { .lock = PTHREAD_MUTEX_INITIALIZER },
        .runtimes = { .context = &s.context, .process_lock = PTHREAD_MUTEX_INITIALIZER, .deploy_lock = PTHREAD_MUTEX_INITIALIZER,
                      .probe_lock = PTHREAD_MUTEX_INITIALIZER, .spares = { .lock = PTHREAD_MUTEX_INITIALIZER },
                      .local_codes = { .allocator = &lii_malloc_allocator }, .deployed = { .allocator = &lii_malloc_allocator },
                      .versions = VERSION_STORE_INIT },
        .http = { .context = &s.context, .runtimes = &s.runtimes, .run_lock = PTHREAD_MUTEX_INITIALIZER, .lock = PTHREAD_MUTEX_INITIALIZER,
                  .accept_lock = PTHREAD_MUTEX_INITIALIZER },
        .websockets = { .http = &s.http },
        .project = { .context = &s.context, .runtimes = &s.runtimes, .http = &s.http, .websockets = &s.websockets,
                     .prepared = { .allocator = &lii_malloc_allocator }, .has_esbuild = reload_has_esbuild },
    };
    server_options *o = &s.context.options;
    int exit_status = argc == 5 && strcmp(argv[1], "--worker") == 0 ? worker_run(argv) : options_read(o, argc, argv);
    int signal_fd = -1;
    uint64_t left_ms;

    if (exit_status >= 0)
        return exit_status;
    log_open(o->log_level, o->is_log_json);
    if (o->permissions >= PERMISSIONS_ENFORCE && o->has_aws_credentials)
        log_line(LI_LOG_WARN, "with --aws-credentials, functions call with your own keys, so --permissions enforce checks only triggers");
    classify_storage(&s.context);
    walk_leave_out_storage(o);
    s.context.wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (o->template && !o->dry_run) {
        s.pipeline = reload_new(&s.project);
        if (!s.pipeline)
            return 1;
    }
    if (s.pipeline && o->n_builds > 0 && template_is_missing(o)) {
        signal_fd = take_signals();      /* before a build starts the first thread */
        exit_status = reload_make_templates(s.pipeline);
        if (exit_status >= 0)
            return exit_status;
    }
    if (identity_choose(&s.project) != 0)
        return 1;
    if (o->dry_run)
        return generation_dry_run(&s);
    if (signal_fd < 0)
        signal_fd = take_signals();
    exit_status = start(&s);
    if (exit_status >= 0)
        return exit_status;
    print_banner(o);
    mounts_print_summary(&s.runtimes);
    if (o->template)
        project_print_summary(&s.project, 0);
    project_print_exposure(&s.project);
    warnings_end_start(&s.project);
    notify("READY=1");
    left_ms = loop_run(&s, signal_fd);
    if (!stop_engines(&s, left_ms) || s.http.n_waiting > 0)
        _exit(0);                /* nobody will answer them any more; their connections end with the process */
    management_close(&s.websockets);
    http_stop(&s.http);
    proxies_stop();
    if (s.context.relay.free)
        s.context.relay.free(s.context.relay.self);
    if (generation_free(&s, s.context.current, left_ms) && processes_wait_for_exit(&s.runtimes))
        runtimes_stop(&s.runtimes);
    workers_free(&s.runtimes);
    processes_close(&s.runtimes);
    li_clock_free(s.context.clock);
    return 0;
}

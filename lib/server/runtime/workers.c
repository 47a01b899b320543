/* workers.c - implements --handlers-in-processes. generation.c has it replace each C handler of a module with a proxy.
 * The proxy starts lambdainvoked again with --worker for each execution environment, so that a crash fails only the
 * invocation. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "base/private.h"
#include "server/runtime/runtime.h"

/* The handler of a symbol of a module; the same one serves all generations. */
typedef struct worker_kind {
    struct worker_kind *next;
    const char *file;
    char symbol[136];
    li_executor executor;
} worker_kind;

/* ---- a handler here that asks one there */

static int32_t init(li_init *of, void *user, void **environment)
{
    const li_executor *there = &((worker_kind *)user)->executor;

    return there->ops->init(there->self, of, environment);
}

static int32_t handle(li_invocation *invocation, void *environment, void *user)
{
    const li_executor *there = &((worker_kind *)user)->executor;

    return there->ops->run(there->self, invocation, environment);
}

static void end(void *environment, void *user, int32_t reason)
{
    const li_executor *there = &((worker_kind *)user)->executor;

    there->ops->retire(there->self, environment, reason);
}

/* ---- which */

typedef struct search {
    runtimes *all;
    li_engine *engine;
    const char *file;
    li_status status;
    li_error *err;
} search;

static worker_kind *find(runtimes *all, const char *file, const char *symbol, li_error *err)
{
    const server_options *o = &all->context->options;
    char self[40];
    const char *const plain[] = { "/proc/self/exe", "--worker", file, symbol, NULL };
    /* With --aws, the keys in the environment are the server's own. Functions get them only with --aws-credentials. */
    const char *const without_keys[] = { "/usr/bin/env",
                                         "-u",
                                         "AWS_ACCESS_KEY_ID",
                                         "-u",
                                         "AWS_SECRET_ACCESS_KEY",
                                         "-u",
                                         "AWS_SESSION_TOKEN",
                                         "-u",
                                         "AWS_CONTAINER_AUTHORIZATION_TOKEN",
                                         "-u",
                                         "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
                                         "-u",
                                         "AWS_CONTAINER_CREDENTIALS_FULL_URI",
                                         self,
                                         "--worker",
                                         file,
                                         symbol,
                                         NULL };
    const char *const *arguments = o->is_real_aws && !o->has_aws_credentials ? without_keys : plain;
    li_processes *processes = processes_get(all, err);
    worker_kind *kind = all->worker_kinds;

    while (kind && (strcmp(kind->symbol, symbol) != 0 || strcmp(kind->file, file) != 0))
        kind = kind->next;
    if (kind || !processes)
        return kind;
    snprintf(self, sizeof self, "/proc/%ld/exe", (long)getpid());
    kind = calloc(1, sizeof *kind);
    if (!kind || li_workers_new(processes, arguments, &kind->executor, err) != LI_OK) {
        free(kind);
        return NULL;
    }
    kind->file = file;
    snprintf(kind->symbol, sizeof kind->symbol, "%s", symbol);
    kind->next = all->worker_kinds;
    all->worker_kinds = kind;
    return kind;
}

static int is_known(const runtimes *all, const char *symbol, const char *file)
{
    const worker_kind *kind = all->worker_kinds;

    while (kind && (strcmp(kind->symbol, symbol) != 0 || strcmp(kind->file, file) == 0))
        kind = kind->next;
    return kind != NULL;
}

/* A function whose handler has come with this module, and not with one before. */
static void take(void *user, const li_function_info *info)
{
    search *s = user;
    const char *symbol = info->binding + 2;
    worker_kind *kind;

    if (s->status != LI_OK || !info->is_bound || strncmp(info->binding, "c:", 2) != 0 ||
        is_known(s->all, symbol, s->file))
        return;
    kind = find(s->all, s->file, symbol, s->err);
    if (kind)
        s->status = li_handler_register(s->engine, symbol, LI_Z, handle, init, end, kind);
    else
        s->status = LI_E_NOMEM;
}

li_status workers_take(runtimes *all, li_engine *engine, const char *file, li_error *err)
{
    search s = { all, engine, file, LI_OK, err };

    li_function_each(engine, NULL, 0, SIZE_MAX, take, &s);
    return s.status;
}

void workers_free(runtimes *all)
{
    worker_kind *kind;

    while ((kind = all->worker_kinds) != NULL) {
        all->worker_kinds = kind->next;
        li_workers_free(&kind->executor);
        free(kind);
    }
}

/* ---- there: lambdainvoked --worker FILE SYMBOL NAME */

/* Several kinds of send have no li_error, so the reason also goes to the function's log. */
static li_status refuse(const char *what, li_error *err)
{
    char text[200];

    snprintf(text, sizeof text,
             "a handler cannot send %s from its own process, because the server would not get it. "
             "Start the server without --handlers-in-processes, or call its HTTP API",
             what);
    dprintf(STDOUT_FILENO, "%s\n", text);
    return lii_error(err, LI_E_NOTSUP, LI_DETAIL_NONE, NULL, "%s", text);
}

int worker_run(char **argv)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_error err = LI_ERROR_INIT;
    char binding[140];
    li_engine *engine;
    li_module module;
    li_status status;

    options.logger = li_worker_logger();
    if (module_load(argv[2], &module) != 0)
        return 1;
    status = li_engine_new(&engine, &options, &err);
    if (status == LI_OK) {
        li_services_add(engine, NULL);
        li_config_set(engine, "local_queues.auto", 1, NULL);
        status = module(engine, &err);
    }
    if (status == LI_OK) /* the module's own sends have succeeded, and were also made when the server loaded it */
        li_private_sends_refuse(engine, refuse);
    snprintf(binding, sizeof binding, "c:%s", argv[3]);
    spec.name = li_z(argv[4]);
    spec.binding = li_z(binding);
    if (status == LI_OK)
        status = li_function_create(engine, &spec, NULL, &err);
    if (status == LI_OK || status == LI_E_CONFLICT) /* it may be the module's own */
        return li_worker_main(engine, argv[4], LI_Z);
    log_line(LI_LOG_ERROR, "%s: %s", argv[2], err.text);
    return 1;
}

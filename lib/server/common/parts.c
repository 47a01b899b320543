/* parts.c - loads the optional libraries for storage and connectors with dlopen, when an option needs them. With all of
 * them loaded, an idle server takes more than twice the memory and starts more slowly. generation.c and endpoints.c
 * call it. */
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>

#include "server/common/common.h"

/* The build says which there are, each with a comma behind it. */
static const char *const names[] = { SERVER_PARTS NULL };

/* Parts lie beside the library. By its name alone one is looked for on the paths of who calls dlopen, which with
 * sanitizers is not this program. */
static void *load(const char *part)
{
    void *library = dlsym(RTLD_DEFAULT, "li_version");
    char file[4096];
    const char *slash;
    Dl_info found;

    if (!library || !dladdr(library, &found))
        return NULL;
    slash = strrchr(found.dli_fname, '/');
    snprintf(file, sizeof file, "%.*sliblambdainvoke-%s.so.0", slash ? (int)(slash - found.dli_fname + 1) : 0,
             found.dli_fname, part);
    return dlopen(file, RTLD_NOW);
}

/* A function of a part goes into *function, or NULL if the part is not installed. */
static void find(void *library, const char *name, void *function)
{
    void *found = NULL;

    if (library)
        found = dlsym(library, name);
    memcpy(function, &found, sizeof found);
}

void parts_find(const char *part, const char *name, void *function)
{
    find(load(part), name, function);
}

static int is_scheme(const char *uri, const char *scheme)
{
    return uri && strncmp(uri, scheme, strlen(scheme)) == 0;
}

static int is_wanted(const server_options *o, const char *part)
{
    if (strcmp(part, "sqlite") == 0)
        return o->data || is_scheme(o->queue, "sqlite:");
    if (o->n_endpoints > 0 || o->is_real_aws)
        return 1;
    return o->queue && !is_scheme(o->queue, "sqlite:") && !is_scheme(o->queue, "memory:");
}

/* It leaves out a library whose li_part is shorter than ours, so callers may read every member. */
size_t parts_list(const server_options *o, const li_part *parts[8])
{
    const li_part *(*get)(void);
    char name[40];
    size_t n = 0;
    size_t i;

    for (i = 0; names[i]; i++) {
        if (!is_wanted(o, names[i]))
            continue;
        snprintf(name, sizeof name, "li_part_%s", names[i]);
        find(load(names[i]), name, &get);
        if (get && get()->size >= sizeof(li_part))
            parts[n++] = get();
    }
    return n;
}

li_status parts_connect_aws(li_engine *engine, const li_endpoint *endpoints, size_t n, const li_aws_options *options,
                            li_error *err)
{
    li_status (*connect_aws)(li_engine *, const li_endpoint *, size_t, const li_aws_options *, li_error *);

    find(load("aws"), "li_aws_connect", &connect_aws);
    if (!connect_aws)
        return LI_E_NOTSUP;
    return connect_aws(engine, endpoints, n, options, err);
}

/* LI_E_NOTSUP means that the queue is not in SQLite, or that the clock is virtual. */
void parts_open_control_socket(const server_options *o, li_engine *engine)
{
    li_status (*listen_on)(li_engine *, li_error *);
    li_error err = LI_ERROR_INIT;
    li_status status;

    find(is_wanted(o, "sqlite") ? load("sqlite") : NULL, "li_sqlite_control_listen", &listen_on);
    if (!listen_on)
        return;
    status = listen_on(engine, &err);
    if (status != LI_OK && status != LI_E_NOTSUP)
        log_line(LI_LOG_WARN, "`lambdainvoke jobs` and `lambdainvoke failed` cannot reach this server: %s", err.text);
}

void parts_open_relay(server_context *context)
{
    void *library = context->options.n_endpoints > 0 ? load("aws") : NULL;
    li_status (*create)(li_aws_relay **relay);

    find(library, "li_aws_relay_new", &create);
    if (!create || create(&context->relay.self) != LI_OK)
        return;
    find(library, "li_aws_relay_send", &context->relay.send);
    find(library, "li_aws_relay_free", &context->relay.free);
}

const postgres_part *parts_postgres(const server_context *context)
{
    static postgres_part part;
    void *library;

    if (!context->is_shared)
        return NULL;
    if (!part.metrics) {
        library = load("postgres");
        find(library, "li_postgres_leave", &part.leave);
        find(library, "li_postgres_cluster", &part.cluster);
        find(library, "li_postgres_metrics", &part.metrics);
    }
    return part.metrics ? &part : NULL;
}

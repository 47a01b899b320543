/* generation.c - engines of the host, each with its API and the functions of the modules. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

#include "server/runtime/process.h"
#include "server/runtime/runtime.h"
#include "server/project/project.h"

/* ---- what is asked for over the API and done by the loop: a reset, an advance of the clock */

enum { FOLLOW_AGAIN_S = 10 };    /* when the database was not there */
enum { MAX_OLD = 4 };            /* engines that end while another is made */

void admin_reset(void *user, void (*done)(void *done_user, li_status status), void *done_user)
{
    server *h = user;

    if (h->is_persistent) {
        done(done_user, LI_E_CONFLICT);
        return;
    }
    if (atomic_exchange(&h->reset.is_taken, 1)) {
        done(done_user, LI_E_STATE);
        return;
    }
    h->reset.done = done;
    h->reset.user = done_user;
    h->reset.is_due = 1;
    eventfd_write(h->wake_fd, 1);
}

/* Clocks that can be advanced have one loop, and this is called by it. */
void admin_advance(void *user, uint64_t delta_ns, void (*done)(void *done_user, li_status status), void *done_user)
{
    server *h = user;

    if (h->advance.is_taken) {
        done(done_user, LI_E_STATE);
        return;
    }
    h->advance.is_taken = 1;
    h->advance.left_ns = delta_ns;
    h->advance.done = done;
    h->advance.user = done_user;
}

static void advance(server *h)
{
    admin_job *job = &h->advance;
    li_status status = clock_move(h, job->left_ns, &job->left_ns);

    if (status == LI_OK && job->left_ns > 0)
        return;                  /* an external handler holds the clock: go on when it has answered */
    job->is_taken = 0;
    job->done(job->user, status);
}

static void reset(server *h)
{
    void (*done)(void *user, li_status status) = h->reset.done;
    void *user = h->reset.user;
    generation *g = generation_new(h);

    h->reset.is_due = 0;
    h->reset.is_taken = 0;       /* from here on the next one may be asked for */
    if (g)
        generations_switch(h, g);
    done(user, g ? LI_OK : LI_E_NOMEM);
}

li_status admin_cluster(void *user, li_status (*write)(void *to, const char *text, size_t text_len), void *to, li_error *err)
{
    const server *h = user;
    const postgres_part *part = parts_postgres(h);

    return part ? part->cluster(&h->current->store, write, to, err) : LI_E_NOTSUP;
}

li_status admin_metrics(void *user, li_status (*write)(void *to, const char *text, size_t text_len), void *to)
{
    const server *h = user;
    const postgres_part *part = parts_postgres(h);

    return part ? part->metrics(&h->current->store, write, to) : LI_E_NOTSUP;
}

void admin_leave(const server *h)
{
    const postgres_part *part = parts_postgres(h);

    if (part && h->current)
        part->leave(&h->current->store);
}

/* Another host has changed settings: an engine that has read them takes over. What runs in the old one ends there. */
static void follow(server *h)
{
    const postgres_part *part = parts_postgres(h);
    generation *old = h->old;
    time_t now = time(NULL);
    generation *g;
    int n = 0;

    for (; old; old = old->next)
        n++;
    if (n >= MAX_OLD || h->shutdown_phase || now < h->follow_after || !part || !part->is_changed(&h->current->store))
        return;
    log_line(LI_LOG_INFO, "another host has changed settings: they are read again");
    g = generation_new(h);
    if (g) {
        old = h->current;
        generations_switch(h, g);
        old->is_followed = 1;
        generation_count_on(h, old);
    } else {
        h->follow_after = now + FOLLOW_AGAIN_S;
    }
}

void admin_work(server *h)
{
    if (h->is_shared)
        follow(h);
    if (h->advance.is_taken)
        advance(h);
    if (h->reset.is_due)
        reset(h);
}

/* ---- engines */

/* An engine takes any word for its region, but reads only such ARNs as the service has. */
static li_status check_region(const server_options *o, li_engine *engine, li_error *err)
{
    char arn[200];
    li_function_info info = { .size = sizeof info };

    snprintf(arn, sizeof arn, "arn:aws:lambda:%s:%s:function:f", o->region, o->account);
    if (li_function_describe(engine, arn, LI_Z, NULL, 0, &info, NULL) != LI_E_VALIDATION)
        return LI_OK;
    snprintf(err->text, sizeof err->text, "--region %s: a region is like us-east-1, in small letters", o->region);
    return LI_E_INVALID;
}

/* The URI of a database, for the engine that takes over from one that still has our name there: "name=a" becomes "name=a.2". */
static const char *uri_of_next(const server *h, char *out, size_t size)
{
    const char *uri = h->options.queue, *name = strstr(uri, "name=");
    size_t len;

    if (!h->current || !name || (name[-1] != '?' && name[-1] != '&'))
        return uri;
    len = (size_t)(name - uri) + strcspn(name, "&");
    snprintf(out, size, "%.*s.%u%s", (int)len, uri, h->n_generations, uri + len);
    return out;
}

/* A database keeps the settings, too, unless --data says where. */
static li_status open_data(server *h, li_engine_options *options, li_error *err)
{
    const server_options *o = &h->options;
    char next[4096];
    const li_part *parts[8];
    size_t n_parts = parts_list(o, parts);

    if (o->queue && !o->data && strncmp(o->queue, "postgres", 8) == 0)
        return li_part_open(parts, n_parts, uri_of_next(h, next, sizeof next), LI_Z, NULL, &options->queue, &options->store, err);
    return li_part_open_data(parts, n_parts, o->queue, o->data, NULL, &options->queue, &options->store, err);
}

static li_status make_engine(server *h, generation *g, li_error *err)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    const li_part *parts[8];
    size_t n_parts = parts_list(&h->options, parts);
    li_status status;

    options.clock = h->clock;
    options.account = li_z(h->options.account);
    options.region = li_z(h->options.region);
    options.logger = log_of_engine();
    options.codec = codec_of_events();
    status = open_data(h, &options, err);
    g->store = options.store;
    if (status == LI_OK)
        status = li_engine_new(&g->engine, &options, err);
    if (status == LI_OK)
        status = check_region(&h->options, g->engine, err);
    return status == LI_OK ? endpoints_connect(&h->options, g->engine, parts, n_parts, err) : status;
}

/* Settings come before the modules, which may need them, and after them, since they may have set others. */
static li_status furnish(server *h, generation *g, li_error *err)
{
    li_status status = li_services_add(g->engine, err);
    int i;

    if (status == LI_OK)
        status = li_durable_add(g->engine, err);
    li_config_set(g->engine, "local_queues.auto", 1, NULL);
    li_config_set(g->engine, "local_sources.store", h->options.data != NULL, NULL);
    li_config_set(g->engine, "journal.steps", h->options.admin, NULL);
    if (status == LI_OK)
        status = settings_apply(h, g, err);
    for (i = 0; status == LI_OK && i < h->options.n_modules; i++) {
        status = h->modules[i](g->engine, err);
        if (status != LI_OK)
            log_line(LI_LOG_ERROR, "%s cannot set up its functions:", h->options.modules[i]);
        if (status == LI_OK && h->options.handlers_in_processes)
            status = workers_take(h, g->engine, h->options.modules[i], err);
    }
    if (status == LI_OK)
        status = settings_apply(h, g, err);
    if (status == LI_OK)
        settings_keep_given(h, g);
    return status;
}

static li_status make_api(server *h, li_engine *engine, li_api **api)
{
    li_api_options options = LI_API_OPTIONS_INIT;
    char code[4096] = "", names[4096];

    if (h->options.data)
        snprintf(code, sizeof code, "%s/code", h->options.data);
    options.code_directory = li_z(code);
    options.reset = admin_reset;
    options.advance = admin_advance;
    options.keep = settings_keep;
    options.cluster = h->is_shared ? admin_cluster : NULL;
    options.metrics = h->is_shared ? admin_metrics : NULL;
    options.replay = replay_begin;
    options.connection = websocket_ask;
    snprintf(names, sizeof names, strchr(h->options.address, ':') ? "[%s],%s,%s" : "%s,%s,%s", h->options.address, h->options.api_address,
             h->options.names ? h->options.names : "");
    options.allowed_hosts = li_z(names);
    options.signature_skew_s = h->options.auth_skew;
    options.secret = h->options.is_signed ? credentials_secret : NULL;
    options.user = h;
    options.flags = h->options.admin ? LI_API_ADMIN : 0;
    return li_api_new(engine, &options, api);
}

static li_status set_up(server *h, generation *g, li_error *err)
{
    li_status status = make_engine(h, g, err);

    if (status == LI_OK)
        status = furnish(h, g, err);
    if (status == LI_OK)
        status = runtimes_open(h, g, err);
    if (status == LI_OK)
        status = make_api(h, g->engine, &g->api);
    if (status == LI_OK && h->options.template && h->is_persistent && generation_try(h) != 0) {        /* else a half would be kept */
        snprintf(err->text, sizeof err->text, "%s: nothing is started", h->options.template);
        status = LI_E_INVALID;
    }
    if (status == LI_OK)
        status = template_apply(h, g, err);
    if (status == LI_OK)
        status = runtimes_attach(h, g, err);
    if (status == LI_OK && !h->current)
        h->current = g;          /* a stored event can start a runtime process at once, which looks for its code there */
    if (status == LI_OK && h->options.clock == CLOCK_REAL)
        status = li_engine_start(g->engine, h->options.workers, err);
    return status;
}

/* An engine of its own, in memory, which never starts. */
int generation_try(server *h)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_api_options of_api = LI_API_OPTIONS_INIT;
    generation g = { .is_trial = 1 };
    li_error err = LI_ERROR_INIT;
    li_status status;

    options.account = li_z(h->options.account);
    options.region = li_z(h->options.region);
    status = li_engine_new(&g.engine, &options, &err);
    if (status == LI_OK)
        status = li_services_add(g.engine, &err);
    if (status == LI_OK)
        status = li_durable_add(g.engine, &err);
    li_config_set(g.engine, "local_queues.auto", 1, NULL);
    if (status == LI_OK)
        status = settings_apply(h, &g, &err);
    if (status == LI_OK)
        status = li_api_new(g.engine, &of_api, &g.api);
    if (status == LI_OK)
        status = template_apply(h, &g, &err);
    li_api_free(g.api);
    li_engine_free(g.engine);
    cJSON_Delete(g.made);
    cJSON_Delete(g.changed);
    return status == LI_OK ? 0 : -1;
}

generation *generation_new(server *h)
{
    li_error err = LI_ERROR_INIT;
    generation *g = calloc(1, sizeof *g);
    li_status status;

    h->n_generations++;
    status = g ? set_up(h, g, &err) : LI_E_NOMEM;

    if (status == LI_OK)
        return g;
    log_line(LI_LOG_ERROR, "%s: %s", li_strerror(status), err.text);
    if (g)
        generation_free(h, g, 1000);
    return NULL;
}

generation *generation_take(server *h)
{
    generation *g;

    pthread_mutex_lock(&h->lock);
    g = h->current;
    g->n_requests++;
    pthread_mutex_unlock(&h->lock);
    return g;
}

void generation_count_on(const server *h, const generation *old)
{
    const postgres_part *part = parts_postgres(h);

    li_metrics_continue(h->current->engine, old->engine);
    if (part)
        part->go_on(&h->current->store, &old->store);
}

int generation_free(const server *h, generation *g, uint64_t deadline_ms)
{
    if (li_api_free(g->api) != LI_OK)
        return 0;
    g->api = NULL;
    if (g->engine) {
        if (li_engine_stop(g->engine, deadline_ms, NULL, NULL) != LI_OK)
            return 0;
        if (g->is_followed)
            generation_count_on(h, g);
        if (li_engine_free(g->engine) != LI_OK)
            return 0;
    }
    li_runtimes_free(g->runtimes);
    cJSON_Delete(g->made);
    cJSON_Delete(g->changed);
    cJSON_Delete(g->told);
    free(g);
    return 1;
}

void generations_step(server *h)
{
    generation *g;

    if (h->options.clock == CLOCK_REAL)
        return;                  /* they have threads */
    for (g = h->old; g; g = g->next)
        li_engine_run_until_idle(g->engine, NULL);
    li_engine_run_until_idle(h->current->engine, NULL);
}

void generations_switch(server *h, generation *g)
{
    pthread_mutex_lock(&h->lock);
    h->current->next = h->old;
    h->old = h->current;
    h->current = g;
    pthread_mutex_unlock(&h->lock);
}

void generations_free_old(server *h)
{
    generation **link = &h->old, *g;

    while ((g = *link) != NULL) {
        generation *next = g->next;

        if (g->n_requests == 0 && generation_free(h, g, 0))
            *link = next;
        else
            link = &g->next;
    }
}

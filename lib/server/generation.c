/* generation.c - creates and frees the engines of the server, each with its API, the functions of the modules and the resources of the
 * template. It also has the API's callbacks. A server has one engine for its whole life, unless a reset replaces it, which only a server
 * without storage allows. */
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>

#include "base/private.h"
#include "server/server.h"

enum { HISTORY_BYTES = 16 << 20, FAILED_EVENTS = 1000, FAILED_BYTES = 16 << 20 };

/* ---- admin requests that a loop completes: a reset, and an advance of the clock */

static void admin_reset(void *user, void (*done)(void *done_user, li_status status), void *done_user)
{
    server *s = user;

    if (s->context.is_persistent) {
        done(done_user, LI_E_CONFLICT);
        return;
    }
    if (atomic_exchange(&s->reset.is_taken, 1)) {
        done(done_user, LI_E_STATE);
        return;
    }
    s->reset.done = done;
    s->reset.user = done_user;
    s->reset.n_due++;
    eventfd_write(s->context.wake_fd, 1);
}

/* The I/O loop calls this, because it serves the connections of a server with a virtual clock. */
static void admin_advance(void *user, uint64_t delta_ns, void (*done)(void *done_user, li_status status), void *done_user)
{
    server *s = user;

    if (s->advance.is_taken) {
        done(done_user, LI_E_STATE);
        return;
    }
    s->advance.is_taken = 1;
    s->advance.left_ns = delta_ns;
    s->advance.done = done;
    s->advance.user = done_user;
}

static void advance(server *s)
{
    admin_job *job = &s->advance;
    li_status status = clock_move(s, job->left_ns, &job->left_ns);

    if (status == LI_OK && job->left_ns > 0)
        return;                  /* an external handler holds the clock: go on when it has answered */
    job->is_taken = 0;
    job->done(job->user, status);
}

/* The I/O loop frees the old generation, so this thread must not use it after the switch. */
void generations_reset(server *s)
{
    admin_job *job = &s->reset;
    void (*done)(void *user, li_status status);
    generation *g;
    void *user;

    if (job->n_due == 0)
        return;
    done = job->done;
    user = job->user;
    g = generation_new(s);
    job->is_taken = 0;           /* the client may ask for the next reset as soon as it has its response */
    if (g) {
        pthread_mutex_lock(&s->context.lock);
        g->next = s->context.current;
        s->context.current = g;
        pthread_mutex_unlock(&s->context.lock);
        spares_discard_all(&s->runtimes);
    }
    done(user, g ? LI_OK : LI_E_NOMEM);
    job->n_due--;
    eventfd_write(s->http.wake_fd, 1);
}

static li_status admin_cluster(void *user, li_status (*write)(void *to, const char *text, size_t text_len), void *to, li_error *err)
{
    const server *s = user;
    const postgres_part *part = parts_postgres(&s->context);

    return part ? part->cluster(&s->context.current->store, write, to, err) : LI_E_NOTSUP;
}

static li_status admin_metrics(void *user, li_status (*write)(void *to, const char *text, size_t text_len), void *to)
{
    const server *s = user;
    const postgres_part *part = parts_postgres(&s->context);

    return part ? part->metrics(&s->context.current->store, write, to) : LI_E_NOTSUP;
}

static li_status keep_settings(void *user, const li_api_setting *settings, size_t n, li_error *err)
{
    return settings_store(&((server *)user)->context.current->store, settings, n, err);
}

static void replay(void *user, li_slice function, li_slice history, void (*done)(void *done_user, li_status status, const li_error *err), void *done_user)
{
    replay_begin(&((server *)user)->runtimes, function, history, done, done_user);
}

static li_status ask_connection(void *user, int32_t what, const char *id, li_slice message, li_api_connection *found)
{
    return websocket_ask(&((server *)user)->websockets, what, id, message, found);
}

static int32_t is_forwarded(void *user, const char *service)
{
    return forward_is_wanted(&((server *)user)->context, service);
}

static void forward(void *user, const char *service, const li_api_request *given, li_api_respond respond, void *respond_user)
{
    forward_send(&((server *)user)->context, service, given, respond, respond_user);
}

static int32_t has_runtime(void *user, const char *name)
{
    const server_options *o = &((server *)user)->context.options;
    char pattern[260];
    int i;

    for (i = 0; i < o->n_runtimes; i++) {
        snprintf(pattern, sizeof pattern, "%.*s", (int)strcspn(o->runtimes[i], "="), o->runtimes[i]);
        if (fnmatch(pattern, name, 0) == 0)
            return 1;
    }
    return 0;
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
    snprintf(err->text, sizeof err->text, "--region %s: expected a lowercase region name such as us-east-1", o->region);
    return LI_E_INVALID;
}

/* A database keeps the settings, too, unless --data says where. */
static li_status open_data(server *s, li_engine_options *options, li_error *err)
{
    const server_options *o = &s->context.options;
    const li_part *parts[8];
    size_t n_parts = parts_list(o, parts);

    if (o->queue && !o->data && strncmp(o->queue, "postgres", 8) == 0)
        return li_part_open(parts, n_parts, o->queue, LI_Z, NULL, &options->queue, &options->store, err);
    if (o->data)
        record_hide_files(o);
    return li_part_open_data(parts, n_parts, o->queue, o->data, NULL, &options->queue, &options->store, err);
}

/* The engine of a rehearsal has a copy of the stored settings in memory. --dry-run contacts no other service. */
static li_status make_engine(server *s, generation *g, int is_rehearsal, li_error *err)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    const li_part *parts[8];
    size_t n_parts = parts_list(&s->context.options, parts);
    li_status status;

    options.clock = s->context.clock;
    options.account = li_z(s->context.options.account);
    options.region = li_z(s->context.options.region);
    options.logger = log_of_engine();
    status = is_rehearsal ? stored_copy(&s->context, &options.store, err) : open_data(s, &options, err);
    g->store = options.store;
    if (status == LI_OK)
        status = li_engine_new(&g->engine, &options, err);
    if (status == LI_OK)
        li_private_engine_imitate_lambda(g->engine);
    if (status == LI_OK)
        li_private_engine_set_stand_ins(g->engine, s->context.options.admin || s->context.options.no_authorizers);
    if (status == LI_OK && !is_rehearsal)
        invocation_log_attach(&s->context, g->engine);
    if (status == LI_OK && s->context.options.keeps_going)
        li_private_engine_await_code(g->engine);
    if (status == LI_OK && s->context.options.no_authorizers)
        status = li_private_routes_open(g->engine);
    if (status == LI_OK)
        status = check_region(&s->context.options, g->engine, err);
    if (status == LI_OK)
        status = rule_targets_add(&s->context, g->engine, err);
    if (status != LI_OK || s->context.options.dry_run)
        return status;
    return endpoints_connect(&s->context.options, g->engine, parts, n_parts, err);
}

/* The web console lists failed events from the store. A durable queue stores all of them already. */
static void store_failed_events(li_engine *engine)
{
    int64_t limit = 0;

    li_config_get(engine, "failed.events", &limit);
    if (limit != 0)
        return;
    li_config_set(engine, "failed.events", FAILED_EVENTS, NULL);
    li_config_set(engine, "failed.bytes", FAILED_BYTES, NULL);
}

/* Settings come before the modules, which may need them, and after them, since they may have set others. --dry-run loads no modules. */
static li_status furnish(server *s, generation *g, int is_rehearsal, li_error *err)
{
    int n_modules = s->context.options.dry_run ? 0 : s->context.options.n_modules;
    li_status status = li_services_add(g->engine, err);
    int i;

    if (status == LI_OK)
        status = li_durable_add(g->engine, err);
    li_config_set(g->engine, "local_queues.auto", 1, NULL);
    li_config_set(g->engine, "history.bytes", HISTORY_BYTES, NULL);
    if (!s->context.options.admin)       /* only the admin routes show payloads */
        li_config_set(g->engine, "history.payload_bytes", 0, NULL);
    if (s->context.options.admin)
        store_failed_events(g->engine);
    li_config_set(g->engine, "journal.steps", s->context.options.admin, NULL);
    if (status == LI_OK)
        status = settings_apply(&s->context.options, g, err);
    for (i = 0; status == LI_OK && i < n_modules; i++) {
        status = s->modules[i](g->engine, err);
        if (status != LI_OK)
            log_line(LI_LOG_ERROR, "the module %s failed to register its functions", s->context.options.modules[i]);
        if (status == LI_OK && s->context.options.handlers_in_processes && !is_rehearsal)
            status = workers_take(&s->runtimes, g->engine, s->context.options.modules[i], err);
    }
    if (status == LI_OK)
        status = settings_apply(&s->context.options, g, err);
    if (status == LI_OK)
        settings_store_given(&s->context.options, g);
    return status;
}

static li_status download_folder(void *user, const char *sha256, li_status (*write)(void *to, const char *bytes, size_t len), void *to, li_error *err)
{
    server *s = user;
    li_status status;
    lii_zip zip;

    lii_zip_init(&zip, &lii_malloc_allocator);
    status = pack_for_download(&s->runtimes, sha256, &zip, err);
    if (status == LI_OK)
        status = write(to, zip.out.data, zip.out.len);
    lii_zip_fini(&zip);
    return status;
}

static void copy_version(void *user, li_engine *engine, const li_function_info *version, int32_t is_of_template)
{
    versions_add(&((server *)user)->runtimes, engine, version, is_of_template);
}

static li_status make_api(server *s, generation *g)
{
    li_api_options options = LI_API_OPTIONS_INIT;
    int is_private = !s->context.options.is_signed && is_loopback(s->context.options.address);
    li_status status;
    char code[4096] = "", names[4500];

    if (s->context.options.data)
        snprintf(code, sizeof code, "%s/code", s->context.options.data);
    options.code_directory = li_z(code);
    options.reset = admin_reset;
    options.advance = admin_advance;
    options.keep = keep_settings;
    options.cluster = s->context.is_shared ? admin_cluster : NULL;
    options.metrics = s->context.is_shared ? admin_metrics : NULL;
    options.shared_store = s->context.is_shared ? &g->store : NULL;
    options.replay = replay;
    options.connection = ask_connection;
    options.is_forwarded = is_forwarded;
    options.forward = forward;
    options.has_runtime = has_runtime;
    snprintf(names, sizeof names, strchr(s->context.options.address, ':') ? "[%s],%s,%s,%s" : "%s,%s,%s,%s", s->context.options.address, s->context.options.api_address,
             s->context.options.callback_host, s->context.options.names ? s->context.options.names : "");
    options.allowed_hosts = li_z(names);
    options.signature_skew_s = s->context.options.auth_skew;
    options.secret = s->context.options.is_signed ? credentials_secret : NULL;
    options.user = s;
    options.flags = s->context.options.admin ? LI_API_ADMIN : 0;
    status = li_api_new(g->engine, &options, &g->api);
    /* A download is not signed, and the hash of a package that only names a folder can be guessed. A cluster stores whole packages. */
    if (status == LI_OK && is_private && !s->context.is_shared)
        li_private_api_set_packer(g->api, download_folder);
    if (status == LI_OK && s->context.options.template)
        li_private_api_listen_to_versions(g->api, copy_version);
    if (status == LI_OK)
        li_private_api_seal_templates(g->api, s->context.options.allow_code);
    if (status == LI_OK)
        li_private_api_check_requests(g->api, credentials_key_of_functions(&s->context.options), log_of_engine());
    if (status == LI_OK && g->runtimes && s->context.options.template)
        li_private_runtimes_check_responses(g->runtimes, g->api);
    return status;
}

static li_status refuse_template(const server *s, li_error *err)
{
    snprintf(err->text, sizeof err->text, "%s has errors, so the server did not start", template_name_any(&s->context.options));
    return LI_E_INVALID;
}

/* With storage, the template is tried first, because half of it would otherwise stay. */
static li_status deploy_template(server *s, generation *g, li_error *err)
{
    int is_tried = s->context.options.template && s->context.is_persistent;
    li_status status;

    if (is_tried && template_try(&s->project, g) != 0)
        return refuse_template(s, err);
    status = identity_store(&s->project, g, err);
    if (status != LI_OK)
        return status;
    status = template_apply(&s->project, g, is_tried ? DEPLOY_TRIED : DEPLOY_UNTRIED, err);
    if (status != LI_E_INVALID)
        return status;
    if (!is_tried)
        return refuse_template(s, err);
    snprintf(err->text, sizeof err->text, "the deployment of %s failed part way, so the server did not start. The previous routing stays, "
             "and the next start deploys the rest", template_name_any(&s->context.options));
    return status;
}

static li_status configure(server *s, generation *g, li_error *err)
{
    li_status status = furnish(s, g, 0, err);

    if (status == LI_OK)
        status = runtimes_open(&s->runtimes, g, err);
    if (status == LI_OK)
        status = make_api(s, g);
    return status == LI_OK ? deploy_template(s, g, err) : status;
}

/* Sets up what a start would find in the storage, without changing the storage. The engine never starts. */
static li_status open_rehearsal(server *s, generation *g, li_error *err)
{
    li_api_options options = LI_API_OPTIONS_INIT;
    li_status status = make_engine(s, g, 1, err);

    if (status == LI_OK)
        status = furnish(s, g, 1, err);
    if (status != LI_OK)
        return status;
    options.shared_store = &g->store;
    return li_api_new(g->engine, &options, &g->api);
}

static void close_rehearsal(generation *g)
{
    li_api_free(g->api);
    li_engine_free(g->engine);
    li_stack_free(g->stack);
}

/* An upgrade closes the stored data to the release that wrote it. The options, the modules and the template are therefore tried in memory
 * first, so that a start that fails leaves that release able to run. The storage checks the clock itself, but only after its upgrade. */
static li_status rehearse(server *s, li_error *err)
{
    generation g = { .engine = NULL };
    li_status status = open_rehearsal(s, &g, err);

    if (status == LI_OK && s->context.options.template && template_try(&s->project, &g) != 0)
        status = refuse_template(s, err);
    close_rehearsal(&g);
    return status == LI_OK ? stored_check_clock(&s->context.options, err) : status;
}

int generation_dry_run(server *s)
{
    generation g = { .engine = NULL };
    li_error err = LI_ERROR_INIT;
    li_status status;
    int exit_status;

    if (!s->context.is_persistent)
        return template_print(&s->project, NULL);
    status = open_rehearsal(s, &g, &err);
    if (status != LI_OK)
        log_line(LI_LOG_WARN, "conflicts with the stored resources are not checked: %s", err.text[0] ? err.text : li_strerror(status));
    exit_status = template_print(&s->project, status == LI_OK ? &g : NULL);
    close_rehearsal(&g);
    if (stored_check_clock(&s->context.options, &err) != LI_OK) {
        log_line(LI_LOG_ERROR, "%s", err.text);
        return 1;
    }
    return exit_status;
}

/* Servers of a cluster that start together take turns, so each finds what the previous one has registered. */
static li_status set_up(server *s, generation *g, li_error *err)
{
    li_status status = s->project.is_upgrade_due ? rehearse(s, err) : LI_OK;

    if (status == LI_OK)
        status = make_engine(s, g, 0, err);
    if (status == LI_OK && s->context.is_shared)
        status = follow_start(&s->follower, g->engine, err);
    if (status == LI_OK && (status = follow_lock(g->engine, err)) == LI_OK) {
        status = configure(s, g, err);
        li_settings_unlock(g->engine);
    }
    if (status == LI_OK)
        status = runtimes_attach(&s->runtimes, g, err);
    if (status == LI_OK && !s->context.current)
        s->context.current = g;          /* a stored event can start a runtime process at once, which looks for its code there */
    if (status == LI_OK && s->context.options.clock == CLOCK_REAL)
        status = li_engine_start(g->engine, s->context.options.workers, err);
    if (status == LI_OK)
        parts_open_control_socket(&s->context.options, g->engine);
    return status;
}

generation *generation_new(server *s)
{
    li_error err = LI_ERROR_INIT;
    generation *g = calloc(1, sizeof *g);
    li_status status;

    status = g ? set_up(s, g, &err) : LI_E_NOMEM;

    if (status == LI_OK)
        return g;
    log_line(LI_LOG_ERROR, "%s: %s", li_strerror(status), err.text);
    if (g)
        generation_free(s, g, 1000);
    return NULL;
}

int generation_free(server *s, generation *g, uint64_t deadline_ms)
{
    follow_stop(&s->follower);
    if (g->runtimes)
        li_private_runtimes_check_responses(g->runtimes, NULL);
    if (li_api_free(g->api) != LI_OK)
        return 0;
    g->api = NULL;
    if (g->engine) {
        if (li_engine_stop(g->engine, deadline_ms, NULL, NULL) != LI_OK)
            return 0;
        if (g->runtimes)
            li_private_runtimes_log_shutdown(g->runtimes, log_of_engine(), NULL);
        if (li_engine_free(g->engine) != LI_OK)
            return 0;
    }
    li_runtimes_free(g->runtimes);
    li_stack_free(g->stack);
    free(g);
    return 1;
}

/* The clock stands still during a reset, because an advance would also run the new engine, which is not ready. */
void generations_step(server *s)
{
    generation *g;

    for (g = s->context.current; g && s->context.options.clock != CLOCK_REAL; g = g->next)
        li_engine_run_until_idle(g->engine, NULL);
    if (s->advance.is_taken && s->reset.n_due == 0)
        advance(s);
}

void generations_free_old(server *s)
{
    generation **link = &s->context.current->next, *g;

    while ((g = *link) != NULL) {
        generation *next = g->next;

        if (g->n_requests == 0 && generation_free(s, g, 0))
            *link = next;
        else
            link = &g->next;
    }
}

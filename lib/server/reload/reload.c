/* reload.c - drives the pipeline that pipeline.h describes: at the start, and from the main loop after each save.
 * Changes take effect about 100 ms after a save, or when the builds that it has started have ended. A template with
 * errors changes nothing. */
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/eventfd.h>

#include "server/reload/pipeline.h"

/* In --data: the IDs of the functions and layers that have had code from a build. */
#define EVER_BUILT_FILE "built.json"

/* In a cluster, a deployment has read the templates again, which may have renamed resources. While a build runs, its files are of no
 * use, and the next deployment prepares them. */
static void prepare_again(void *user)
{
    pipeline *p = user;

    if (p->builds.n_running == 0 && p->proj->context->is_shared)
        units_renew(p);
}

pipeline *reload_new(project *proj)
{
    pipeline *p = calloc(1, sizeof *p);

    if (p)
        p->watch = watch_new(proj->runtimes);
    if (!p || !p->watch) {
        log_line(LI_LOG_ERROR, "out of memory");
        free(p);
        return NULL;
    }
    p->proj = proj;
    proj->prepare_again = prepare_again;
    proj->prepare_user = p;
    p->changes = CHANGES_EMPTY;
    p->builds.messages = TEXT_SET_EMPTY;
    lii_buf_init(&p->builds.failed_names, &lii_malloc_allocator);
    lii_table_init(&p->bundles, &lii_malloc_allocator);
    lii_table_init(&p->bundled, &lii_malloc_allocator);
    p->bundled_names = TEXT_SET_EMPTY;
    awaited_init(p);
    lii_table_init(&p->from_source.known, &lii_malloc_allocator);
    lii_table_init(&p->from_source.scripts, &lii_malloc_allocator);
    p->from_source.folders = TEXT_SET_EMPTY;
    p->from_source.copied = TEXT_SET_EMPTY;
    lii_table_init(&p->copies, &lii_malloc_allocator);
    lii_table_init(&p->packages, &lii_malloc_allocator);
    lii_table_init(&p->stale_checks, &lii_malloc_allocator);
    return p;
}

/* ---- what is watched */

/* The files beside a template, which may not exist yet. */
static void watch_root(pipeline *p, const char *folder)
{
    static const char *const names[] = { "samconfig.toml", "samconfig.yaml", "samconfig.yml" };
    const char *output = strstr(folder, "/.aws-sam/");
    int project_len = output ? (int)(output - folder) : PATH_MAX;
    char path[PATH_MAX + 40];

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        snprintf(path, sizeof path, "%s/%s", folder, names[i]);
        watch_want(p->watch, WATCH_TEMPLATE, "", path);
    }
    snprintf(path, sizeof path, "%.*s/.aws-sam/build/template.yaml", project_len, folder);
    watch_want(p->watch, WATCH_SAM_BUILD, "", path);
}

static void watch_templates(pipeline *p, const li_project *templates)
{
    const char *path;

    for (size_t i = 0; (path = li_project_get_file(templates, i)) != NULL; i++)
        watch_want(p->watch, WATCH_TEMPLATE, "", path);
    for (size_t i = 0; (path = li_private_project_get_root(templates, i, NULL)) != NULL; i++)
        watch_root(p, path);
}

/* The code is watched only once the server has created its own files, which may be among it. */
static void renew_watch(pipeline *p)
{
    if (p->proj->templates)
        watch_templates(p, p->staged ? p->staged : p->proj->templates);
    if (p->phase == PIPELINE_RUNNING) {
        units_watch(p);
        stale_watch(p);
    }
    commands_watch(p);
    bundles_watch(p);
    watch_renew(p->watch);
}

/* ---- from changes to finished builds */

static void take_changes(pipeline *p)
{
    watch_take_changes(p->watch, &p->changes);
    renew_watch(p); /* a file that is saved from now on is noticed, even in a new folder */
    if (p->changes.sources.table.count > 0)
        stale_check_soon(p);
    commands_take_changes(p);
    bundles_take_changes(p);
}

/* Returns whether a build is running. The end of a command is noticed before the changes are taken, so that all of its
 * output counts as written while it ran. */
static int run_builds(pipeline *p)
{
    int has_command_ended = builds_notice_ends(p);

    if (has_command_ended || watch_is_due(p->watch))
        take_changes(p);
    return builds_work(p);
}

/* At the start, the first deployment tries the templates. */
static void read_templates(pipeline *p)
{
    project *proj = p->proj;
    li_project *old = proj->templates;

    if (p->changes.has_sam_build)
        p->is_sam_built = 1;
    p->changes.has_templates = p->changes.has_sam_build = 0;
    if (p->phase != PIPELINE_RUNNING) {
        if (template_load(proj) == 0)
            li_project_free(old);
        return;
    }
    if (p->staged)
        template_open_ports(proj, old);
    li_project_free(p->staged);
    p->staged = template_read_again(proj, proj->context->current);
}

/* New templates may need new bundles. The old templates stay in effect while those are built. */
static int start_new_bundles(pipeline *p)
{
    li_project *deployed = p->proj->templates;

    if (p->staged)
        p->proj->templates = p->staged;
    units_plan(p);
    p->proj->templates = deployed;
    return builds_work(p);
}

/* Returns whether the outputs are ready for a deployment. After a failed command the templates are not read, and only the
 * functions that run from source can have new code. */
static int build_all(pipeline *p)
{
    if (run_builds(p))
        return 0;
    if (commands_hold_back_all(p))
        return p->from_source.n_units > 0;
    if (p->changes.has_templates || p->changes.has_sam_build)
        read_templates(p);
    return !start_new_bundles(p);
}

/* ---- the deployment */

static void print_reloaded(void *user, const li_stack_resource *resource)
{
    cJSON *input = NULL;

    if (resource->is_changed)
        input = cJSON_Parse(resource->input);
    (void)user;
    if (input)
        printf("%s: code reloaded\n", member_text(input, "FunctionName"));
    cJSON_Delete(input);
}

static void tell(const project *proj, int is_new_template)
{
    if (is_new_template) {
        project_print_summary(proj, 1);
        project_print_exposure(proj);
    } else {
        li_stack_each(proj->context->current->stack, print_reloaded, NULL);
    }
    fflush(stdout);
}

/* Returns whether it has succeeded. */
static int apply(project *proj, int is_new_template)
{
    li_error err = LI_ERROR_INIT;
    li_status status = template_apply(proj, proj->context->current, is_new_template ? DEPLOY_TRIED : DEPLOY_CODE, &err);

    if (status == LI_OK) {
        tell(proj, is_new_template);
        api_ports_close_unwanted(proj->http);
    } else if (status == LI_E_INVALID) { /* the resources that failed have been reported */
        tell(proj, 0);
        fprintf(stderr, "%s: reload failed part way, and the previous routing stays; save a file to try again\n",
                template_label(&proj->context->options));
    } else {
        fprintf(stderr, "%s: reload failed: %s; save a file to try again\n", template_label(&proj->context->options),
                err.text);
    }
    return status == LI_OK;
}

/* await_repair reads this at the next start. */
static void store_ever_built(pipeline *p)
{
    li_error err = LI_ERROR_INIT;
    char *text;

    if (!p->ever_built || !units_list_built(p, p->ever_built))
        return;
    text = cJSON_PrintUnformatted(p->ever_built);
    if (!text ||
        record_write_file(&p->proj->context->options, EVER_BUILT_FILE, (li_slice){ text, strlen(text) }, &err) != LI_OK)
        log_line(LI_LOG_WARN, "%s; if a build fails at the next start, its function's stored events will fail",
                 text ? err.text : "out of memory");
    cJSON_free(text);
}

static void forget_changes(pipeline *p)
{
    for (build *b = p->builds.first; b; b = b->next)
        b->has_new_output = 0;
    set_clear(&p->changes.code);
    set_clear(&p->awaited.saved_projects);
}

static void deploy(pipeline *p)
{
    int is_new_template = p->staged != NULL;

    if (is_new_template) {
        li_project_free(p->proj->templates);
        p->proj->templates = p->staged;
        p->staged = NULL;
    }
    if (units_renew(p) || is_new_template) {
        store_ever_built(p);
        p->has_deploy_failed = !apply(p->proj, is_new_template);
    }
    forget_changes(p);
    awaited_forget(p);
}

/* The work that no request has to wait for. */
static void settle(pipeline *p)
{
    units_settle(p);
    outputs_remove_old(p);
    p->is_sam_built = 0;
    stale_check_soon(p);
}

/* Returns whether a build is running again. */
static int watch_new_inputs(pipeline *p)
{
    renew_watch(p);
    bundles_find_missed_saves(p);
    return builds_work(p);
}

/* ---- the main loop */

static uint64_t find_due_ms(const pipeline *p)
{
    return pipeline_earlier(watch_get_due_ms(p->watch), builds_get_due_ms(p));
}

static int count_ms_until(uint64_t due_ms)
{
    uint64_t now_ms = clock_ms(CLOCK_MONOTONIC);

    return due_ms > now_ms ? (int)(due_ms - now_ms) : 0;
}

int reload_wait(const pipeline *p)
{
    uint64_t due_ms = pipeline_earlier(find_due_ms(p), p->stale_due_ms);

    if (due_ms == 0 || p->proj->context->shutdown_phase)
        return -1;
    return count_ms_until(due_ms);
}

void reload_read(pipeline *p)
{
    watch_read(p->watch);
}

/* Returns whether there is something to deploy: the outputs of all builds, or of those that requests wait for. */
static int build_enough(pipeline *p)
{
    if (!build_all(p) && !p->awaited.is_built)
        return 0;
    return !watch_new_inputs(p) || p->awaited.is_built;
}

/* The builds that were held back for a request start when it has gone on. */
void reload_work(pipeline *p)
{
    int is_ready;

    stale_work(p);
    if (p->builds.n_running == 0 && !watch_is_due(p->watch))
        return;
    is_ready = build_enough(p);
    if (is_ready)
        deploy(p);
    awaited_publish(p);
    if (is_ready) {
        settle(p);
        renew_watch(p);
        builds_work(p);
        awaited_publish(p);
    }
    if (p->awaited.is_any && p->builds.n_running == 0) /* a request holds builds back, and no end of one will wake us */
        watch_make_due(p->watch);
}

/* ---- the start */

/* main.c has blocked these signals, and the main loop would read them. */
static int is_told_to_stop(void)
{
    sigset_t pending;

    sigpending(&pending);
    return sigismember(&pending, SIGINT) || sigismember(&pending, SIGTERM) || sigismember(&pending, SIGHUP);
}

/* Stands in for the main loop. Returns 0 after a signal to stop. */
static int wait_for_work(pipeline *p)
{
    enum { SIGNAL_CHECK_MS = 50 };
    int wake_fd = p->proj->context->wake_fd;
    struct pollfd fds[] = { { wake_fd, POLLIN, 0 }, { watch_get_fd(p->watch), POLLIN, 0 } };
    uint64_t check_ms = clock_ms(CLOCK_MONOTONIC) + SIGNAL_CHECK_MS;
    eventfd_t count;

    poll(fds, 2, count_ms_until(pipeline_earlier(find_due_ms(p), check_ms)));
    eventfd_read(wake_fd, &count);
    watch_read(p->watch);
    if (!is_told_to_stop())
        return 1;
    builds_stop(p);
    return 0;
}

static int has_build_failed(const pipeline *p)
{
    for (const build *b = p->builds.first; b; b = b->next)
        if (b->result == BUILD_FAILED)
            return 1;
    return 0;
}

/* After a failed command, advice on where to find a template would mislead. */
int reload_make_templates(pipeline *p)
{
    const server_options *o = &p->proj->context->options;

    if (commands_open(p) != 0)
        return 1;
    renew_watch(p);
    while (template_is_missing(o) && commands_want_next_for_templates(p))
        while (run_builds(p))
            if (!wait_for_work(p))
                return 0;
    if (!has_build_failed(p) || !template_is_missing(o))
        return -1;
    log_line(LI_LOG_ERROR, "--build has failed before it wrote a template, so the server did not start; see the "
                           "command's output above");
    return 1;
}

/* Runs the builds to their end, and prepares the units. Returns 0 after a signal to stop. */
static int build_first(pipeline *p)
{
    while (!build_all(p) || watch_new_inputs(p))
        if (!wait_for_work(p))
            return 0;
    units_renew(p);
    forget_changes(p);
    return 1;
}

static void read_ever_built(pipeline *p)
{
    const server_options *o = &p->proj->context->options;
    char *text;

    if (!o->data)
        return;
    text = stored_read_file(o, EVER_BUILT_FILE);
    p->ever_built = text ? cJSON_Parse(text) : NULL;
    free(text);
    if (cJSON_IsObject(p->ever_built))
        return;
    cJSON_Delete(p->ever_built);
    p->ever_built = cJSON_CreateObject();
}

/* Stored events would use up their retries on a function without code. A function that has never been built has failed
 * before, too, so it does not hold up the others. Returns -1 to continue, or an exit status. */
static int await_repair(pipeline *p)
{
    const server_context *context = p->proj->context;
    int can_lose_retries = context->is_persistent && !context->options.keeps_going;
    const char *why;

    while (can_lose_retries && (why = units_find_unbuilt(p, p->ever_built)) != NULL) {
        if (context->is_shared) {
            log_line(LI_LOG_ERROR, "%s. The server did not start, so the cluster keeps its code", why);
            return 1;
        }
        log_line(LI_LOG_WARN,
                 "%s. Stored events may need that code, so the server starts when a save has repaired the build", why);
        p->phase = PIPELINE_AWAITING_REPAIR;
        settle(p);
        while (!watch_is_due(p->watch))
            if (!wait_for_work(p))
                return 0;
        if (!build_first(p))
            return 0;
    }
    p->phase = PIPELINE_STARTING;
    return -1;
}

static void warn_of_idle_options(const pipeline *p)
{
    const server_context *context = p->proj->context;
    const char *why = "no function of CDK or the Serverless Framework runs from its source";

    if (p->from_source.n_units > 0 || (!context->options.from_source && context->options.n_esbuild_options == 0))
        return;
    if (context->is_shared)
        why = "the servers of a cluster run the code that the template names";
    fprintf(stderr, "%s: warning: %s has no effect: %s\n", template_label(&context->options),
            context->options.from_source ? "--from-source" : "--esbuild", why);
}

int reload_prepare(pipeline *p)
{
    int exit_status;

    if (commands_open(p) != 0)
        return 1;
    commands_read_ids(p);
    read_ever_built(p);
    renew_watch(p);
    if (!build_first(p))
        return 0;
    exit_status = await_repair(p);
    if (exit_status >= 0)
        return exit_status;
    warn_of_idle_options(p);
    settle(p); /* nothing counts as changed, so that a restart publishes no new versions */
    return -1;
}

static int has_work(const pipeline *p)
{
    const build *b = p->builds.first;

    while (b && !b->is_wanted)
        b = b->next;
    return b || p->changes.has_templates || p->changes.has_sam_build;
}

void reload_watch_code(pipeline *p)
{
    store_ever_built(p);
    take_changes(p); /* the server's own files are among them */
    p->phase = PIPELINE_RUNNING;
    units_settle(p);
    renew_watch(p);
    p->stale_due_ms = clock_ms(CLOCK_MONOTONIC);
    if (has_work(p))
        watch_make_due(p->watch);
    watch_set_building(p->watch, WAIT_FOR_NO_BUILD);
    p->proj->runtimes->read_saves_user = p->watch;
    p->proj->runtimes->read_saves = watch_read_unless_walking;
}

int reload_begin(pipeline *p)
{
    const server_options *o = &p->proj->context->options;
    int fd = watch_get_fd(p->watch);

    if (fd < 0)
        return -1;
    commands_print_folder(p);
    printf("Hot reload is on: watching %s and the function code for changes.\n",
           o->n_templates > 1 ? "the templates" : o->template);
    fflush(stdout);
    return fd;
}

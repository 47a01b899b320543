/* bundles.c - builds the functions whose BuildMethod is esbuild, with the project's own esbuild: at the start, and when
 * a file of the bundle is saved. Functions with the same source and arguments share a bundle.
 *
 * Bundles are in the server's temporary folder. Each is built beside its folder, and the two are exchanged if that has
 * succeeded, so a failed build leaves the old code. A function that has never been bundled runs from the output of
 * `sam build`, if there is one. A cluster always uses that, because a bundle has paths of one machine. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "server/reload/pipeline.h"

enum { PARALLEL_MAX = 16 };

typedef struct bundle {
    struct bundle *next;
    char key[32]; /* esbuild-HASH: its name among the changes, and that of its folder */
    char id[256]; /* of its first function */
    char **arguments;
    cJSON *inputs;      /* the paths that the last successful build has read */
    cJSON *error_files; /* the paths in the errors of the last build; NULL: it has succeeded */
    int is_current;     /* the last deployment has used it */
    int is_wanted;
    int has_output, has_esbuild;
    build_job job;
    char source[PATH_TEXT], folder[PATH_TEXT];
} bundle;

typedef struct bundles {
    lii_table by_key;
    bundle *first, **end;
    int is_due; /* see bundles_poll */
    char missing[PATH_TEXT + 400];
} bundles;

/* ---- the bundle of a function */

static uint64_t hash_bundle(const char *source, char *const *arguments)
{
    uint64_t hash = lii_hash(source, strlen(source));

    for (; *arguments; arguments++)
        hash = hash * 31 + lii_hash(*arguments, strlen(*arguments));
    return hash;
}

static bundles *get_bundles(project *proj)
{
    if (proj->bundles)
        return proj->bundles;
    proj->bundles = calloc(1, sizeof *proj->bundles);
    if (!proj->bundles)
        return NULL;
    lii_table_init(&proj->bundles->by_key, &lii_malloc_allocator);
    proj->bundles->end = &proj->bundles->first;
    return proj->bundles;
}

/* Takes the arguments. Returns NULL after logging an error. */
static bundle *find_or_add(project *proj, const char *id, const char *source, char **arguments)
{
    li_error err = LI_ERROR_INIT;
    const char *scratch = scratch_get(proj->runtimes, &err);
    bundles *all = get_bundles(proj);
    bundle *b = NULL;
    char key[sizeof b->key];

    if (scratch && all && arguments) {
        snprintf(key, sizeof key, "esbuild-%016llx", (unsigned long long)hash_bundle(source, arguments));
        b = lii_table_get(&all->by_key, key, strlen(key));
        if (b) {
            list_free(arguments);
            return b;
        }
        if (lii_table_reserve(&all->by_key, 1) == LI_OK)
            b = calloc(1, sizeof *b);
    }
    if (!b) {
        log_line(LI_LOG_WARN, "%s cannot be built with esbuild: %s", id, scratch ? "out of memory" : err.text);
        list_free(arguments);
        return NULL;
    }
    b->arguments = arguments;
    snprintf(b->id, sizeof b->id, "%s", id);
    snprintf(b->source, sizeof b->source, "%s", source);
    snprintf(b->folder, sizeof b->folder, "%.4000s/%s", scratch, key);
    lii_table_put(&all->by_key, strcpy(b->key, key), strlen(key), b, NULL);
    *all->end = b;
    all->end = &b->next;
    return b;
}

static int is_for_esbuild(const project *proj, const li_template_call *call)
{
    const server_context *context = proj->context;

    if (context->is_shared || strcmp(call->name, "CreateFunction") != 0)
        return 0;
    if (!call->code || !strstr(call->code, "\"BuildMethod\":\"esbuild\""))
        return 0;
    return !deploy_find_given_code(proj, call->logical_id) && !builds_have_id(proj, call->logical_id);
}

static int is_debugged(const server_options *o, const char *name)
{
    int i;

    for (i = 0; i < o->n_debugged; i++)
        if (strcspn(o->debugged[i], "=") == strlen(name) && strncmp(o->debugged[i], name, strlen(name)) == 0)
            return 1;
    return 0;
}

/* A debugger needs the names of variables. The template of `sam build` keeps the BuildMethod, but names the bundle. */
static bundle *find_bundle(project *proj, const li_template_call *call, const char *source)
{
    const server_options *o = &proj->context->options;
    cJSON *code, *input;
    char **arguments = NULL;

    if (!source[0] || strstr(source, "/.aws-sam/"))
        return NULL;
    code = cJSON_Parse(call->code);
    input = cJSON_Parse(call->input);
    if (code && input)
        arguments = esbuild_make_arguments(code, input, source);
    if (is_debugged(o, call->logical_id) || is_debugged(o, member_text(input, "FunctionName")))
        arguments = list_add(arguments, "--minify=false");
    cJSON_Delete(code);
    cJSON_Delete(input);
    return find_or_add(proj, call->logical_id, source, arguments);
}

/* ---- one build */

/* After `yarn install` or `npm install --ignore-scripts`, the package's command is a script that starts Node.js, which
 * takes ten times as long as most builds. This finds the program that the script would run. */
static void skip_node_wrapper(char path[PATH_TEXT])
{
#if defined __aarch64__
    static const char name[] = "node_modules/@esbuild/linux-arm64/bin/esbuild";
#else
    static const char name[] = "node_modules/@esbuild/linux-x64/bin/esbuild";
#endif
    static const char script[] = "/node_modules/esbuild/bin/esbuild";
    char real[PATH_MAX];
    char program[PATH_TEXT];
    const char *end;

    if (getenv("ESBUILD_BINARY_PATH") || !realpath(path, real) || strlen(real) < strlen(script))
        return;
    end = real + strlen(real) - strlen(script);
    if (strcmp(end, script) != 0 || !esbuild_find_above(real, name, program))
        return;
    if (access(program, X_OK) == 0 && esbuild_is_same_version(real, program)) /* another package may have brought it */
        memcpy(path, program, sizeof program);
}

/* In a container, the project's packages may have been installed for the platform of its host. */
static int find_esbuild(const project *proj, const bundle *b, char path[PATH_TEXT])
{
    static const char name[] = "node_modules/.bin/esbuild";

    if (proj->context->options.is_container && machine_find("esbuild", path))
        return 1;
    return esbuild_find_above(b->source, name, path) ||
           esbuild_find_above(li_project_get_folder(proj->templates), name, path) || machine_find("esbuild", path);
}

/* With a source root, the source map has the project's paths, wherever the bundle is mounted. A debugger outside the
 * server's container cannot read the map from a file. VS Code looks for a root that is no URL below its workspace. */
static void start_build(project *proj, bundle *b)
{
    const server_options *o = &proj->context->options;
    const char *source_map = o->is_container && o->n_debugged > 0 ? "inline" : "linked";
    const char *scheme = !o->is_container && o->n_debugged > 0 ? "file://" : "";
    char esbuild[PATH_TEXT], next[PATH_TEXT + 10];
    char **arguments;

    b->is_wanted = 0;
    b->has_esbuild = find_esbuild(proj, b, esbuild);
    if (!b->has_esbuild)
        return;
    skip_node_wrapper(esbuild);
    snprintf(next, sizeof next, "%s.next", b->folder);
    scratch_remove(next);
    arguments = list_add_all(list_add(list_new(), "%s", esbuild), b->arguments);
    arguments = list_add(list_add(arguments, "--outdir=%s", next), "--metafile=%s.json", b->folder);
    arguments = list_add(list_add(arguments, "--sourcemap=%s", source_map), "--sources-content=false");
    arguments = list_add(list_add(arguments, "--source-root=%s%s/", scheme, b->folder), "--log-level=error");
    build_job_start(proj, &b->job, arguments, b->source);
    list_free(arguments);
}

/* AWS's runtime includes the SDK, so projects leave it out of their bundles. Here the project's own copy stands in, after
 * the layers on NODE_PATH. */
static void link_sdk(const bundle *b, const char *folder)
{
    char sdk[PATH_TEXT], link[PATH_TEXT + 50];

    if (!esbuild_find_above(b->source, "node_modules/@aws-sdk", sdk))
        return;
    snprintf(link, sizeof link, "%s" BUNDLE_RUNTIME_FOLDER, folder);
    mkdir(link, 0755);
    snprintf(link, sizeof link, "%s" BUNDLE_SDK_FOLDER, folder);
    mkdir(link, 0755);
    if (symlink(sdk, strcat(link, "/@aws-sdk")) != 0)
        log_line(LI_LOG_WARN, "%s cannot use the project's AWS SDK: %s", b->id, strerror(errno));
}

/* Returns 0, or -1 with errno. Not every C library has renameat2, and not every file system can exchange. */
static int replace_folder(const char *folder, const char *next)
{
    enum { EXCHANGE = 2 };

    if (syscall(SYS_renameat2, AT_FDCWD, next, AT_FDCWD, folder, EXCHANGE) == 0)
        return 0;
    scratch_remove(folder);
    return rename(next, folder);
}

/* A file that the build has read for the first time was not watched. A time in the future is no save. */
static int has_input_since(const cJSON *inputs, uint64_t since_ns)
{
    uint64_t now_ms = clock_ms(CLOCK_REALTIME);
    const cJSON *each;
    struct stat info;

    cJSON_ArrayForEach(each, inputs) {
        uint64_t ns = stat(each->valuestring, &info) == 0 ? sources_time_ns(&info.st_mtim) : 0;

        if (ns > since_ns && ns / 1000000 <= now_ms)
            return 1;
    }
    return 0;
}

static int take_output(bundle *b)
{
    char path[PATH_TEXT + 10];

    snprintf(path, sizeof path, "%s.next", b->folder);
    link_sdk(b, path);
    if (replace_folder(b->folder, path) != 0) {
        log_line(LI_LOG_WARN, "%s: cannot move the bundle to %s: %s", b->id, b->folder, strerror(errno));
        return 0;
    }
    b->has_output = 1;
    cJSON_Delete(b->inputs);
    b->inputs = cJSON_CreateArray();
    snprintf(path, sizeof path, "%s.json", b->folder);
    esbuild_add_inputs(b->inputs, b->source, path);
    return 1;
}

/* The old bundle of a function keeps running, and no build tells of that. */
static void warn_of_missing_esbuild(const bundle *b)
{
    if (b->has_output)
        log_line(LI_LOG_WARN,
                 "%s runs old code, because esbuild was not found: run `npm install --save-dev esbuild` in %s", b->id,
                 b->source);
}

static void finish_build(project *proj, bundle *b)
{
    cJSON_Delete(b->error_files);
    b->error_files = cJSON_CreateArray();
    cJSON_DeleteItemFromObjectCaseSensitive(proj->pending, b->key);
    if (!b->has_esbuild) {
        warn_of_missing_esbuild(b);
        return;
    }
    build_job_wait(&b->job);
    esbuild_add_error_files(b->error_files, b->source, &b->job.output);
    if (!build_job_finish(&b->job, b->id) || !take_output(b))
        return;
    cJSON_Delete(b->error_files);
    b->error_files = NULL;
    if (b->is_current)
        watch_add_key(&proj->pending, b->key);
}

/* Runs one more build than there are processors, and finishes them in order. */
static void build_wanted(project *proj)
{
    long n_processors = sysconf(_SC_NPROCESSORS_ONLN);
    size_t width = n_processors > 0 && n_processors < PARALLEL_MAX ? (size_t)n_processors + 1 : PARALLEL_MAX;
    bundle *running[PARALLEL_MAX];
    size_t n_started = 0;
    size_t n_finished = 0;
    bundle *b;

    for (b = proj->bundles->first; b; b = b->next) {
        if (!b->is_wanted)
            continue;
        if (n_started - n_finished == width)
            finish_build(proj, running[n_finished++ % width]);
        start_build(proj, b);
        running[n_started++ % width] = b;
    }
    while (n_finished < n_started)
        finish_build(proj, running[n_finished++ % width]);
}

/* ---- deployments and saves */

static void want_if_new(project *proj, const li_template_call *call)
{
    const li_project_code *location;
    bundle *b;

    if (!is_for_esbuild(proj, call) ||
        li_project_locate_code(proj->templates, call, call->input, NULL, &location, NULL) != LI_OK)
        return;
    b = find_bundle(proj, call, location->source);
    if (b && !b->is_current)
        b->is_wanted = 1;
}

void bundles_prepare(project *proj, deploy_mode mode)
{
    const li_template *template;
    const li_template_call *call;
    size_t i, k;
    bundle *b;

    if (mode == DEPLOY_CODE)
        return;
    for (i = 0; (template = li_project_get_template(proj->templates, i)) != NULL; i++)
        for (k = 0; (call = li_template_get_call(template, k)) != NULL; k++)
            want_if_new(proj, call);
    if (!proj->bundles)
        return;
    build_wanted(proj);
    for (b = proj->bundles->first; b; b = b->next)
        b->is_current = 0;
}

static const char *explain_missing(bundles *all, const bundle *b, const char *id)
{
    if (b->has_esbuild)
        snprintf(
            all->missing, sizeof all->missing,
            "%.255s is not built, because esbuild has failed: see the server's output, and run `npm install` if packages are missing",
            id);
    else
        snprintf(all->missing, sizeof all->missing,
                 "%.255s is not built, because esbuild was not found: run `npm install --save-dev esbuild` in %s", id,
                 b->source);
    return all->missing;
}

int bundles_cover_code(project *proj, const li_template_call *call, li_project_code *location)
{
    bundle *b = is_for_esbuild(proj, call) ? find_bundle(proj, call, location->source) : NULL;

    if (!b)
        return 0;
    b->is_current = 1;
    if (!b->has_output && !b->error_files) { /* its arguments depend on files, which have changed */
        b->is_wanted = 1;
        build_wanted(proj);
    }
    if (!b->has_output && location->missing[0])
        location->missing = explain_missing(proj->bundles, b, call->logical_id);
    if (!b->has_output)
        return 0;
    location->path = b->key;
    location->folder = b->folder;
    location->name = b->source;
    location->packages = location->missing = "";
    location->note = "built with esbuild";
    return 1;
}

static void watch_paths(project *proj, const bundle *b, const cJSON *paths)
{
    const cJSON *each;

    cJSON_ArrayForEach(each, paths)
        watch_input(proj, b->key, each->valuestring);
}

/* After a failure, it is not known which file will repair the build. */
static void watch_bundle(project *proj, const bundle *b)
{
    static const char *const settings[] = { "tsconfig.json", "package.json", "package-lock.json", "yarn.lock",
                                            "pnpm-lock.yaml" };
    char path[PATH_TEXT];
    size_t i;

    watch_paths(proj, b, b->inputs);
    for (i = 0; i < sizeof settings / sizeof settings[0]; i++)
        if (esbuild_find_above(b->source, settings[i], path))
            watch_input(proj, b->key, path);
    if (!b->error_files)
        return;
    watch_paths(proj, b, b->error_files);
    watch_input(proj, b->key, b->source);
    watch_input(proj, b->key, li_project_get_folder(proj->templates));
}

void bundles_watch(project *proj)
{
    bundle *b;

    for (b = proj->bundles ? proj->bundles->first : NULL; b; b = b->next) {
        if (!b->is_current)
            continue;
        watch_bundle(proj, b);
        if (b->job.started_ns == 0)
            continue;
        if (has_input_since(b->inputs, b->job.started_ns) || has_input_since(b->error_files, b->job.started_ns)) {
            watch_add_key(&proj->pending, b->key);
            proj->bundles->is_due = 1;
            eventfd_write(proj->context->wake_fd, 1);
        }
        b->job.started_ns = 0;
    }
}

int bundles_poll(project *proj)
{
    if (!proj->bundles || !proj->bundles->is_due)
        return 0;
    proj->bundles->is_due = 0;
    return 1;
}

void bundles_work(project *proj)
{
    const cJSON *change;

    if (!proj->bundles)
        return;
    cJSON_ArrayForEach(change, proj->pending) {
        bundle *b = lii_table_get(&proj->bundles->by_key, change->string, strlen(change->string));

        if (b)
            b->is_wanted = 1;
    }
    build_wanted(proj);
}

/* stale.c - warns when code runs from a build that is older than its sources, and the server does not rebuild it. There
 * is one warning for each build. A check waits a moment after a save, because a tool of the user's may be watching the
 * sources too. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "server/reload/pipeline.h"

enum { DELAY_MS = 2000 };

/* A folder of sources, and what was built from them. */
typedef struct stale_check {
    const char *extensions; /* of the sources */
    const char *advice;
    char id[256]; /* of one function or layer that runs the output */
    int is_of_framework;
    int is_current;     /* the last deployment has added it */
    uint64_t warned_ns; /* the time of the output that the last warning was about */
    char *output;       /* a file or folder; it points into key */
    char key[];         /* the sources and the output, each with its NUL */
} stale_check;

/* ---- which code is the output of a build */

typedef struct origin {
    char sources[PATH_MAX], output[PATH_MAX];
    const char *extensions, *advice;
    int is_of_framework;
} origin;

/* `sam build` writes its template last. The server may have been given that template. */
static int is_of_sam(const li_project_code *location, origin *o)
{
    const char *output = strstr(location->folder, "/.aws-sam/build/");
    int len;

    if (!output)
        return 0;
    len = (int)(output - location->folder);
    if (strcmp(location->source, location->folder) == 0)
        snprintf(o->sources, sizeof o->sources, "%.*s", len, location->folder);
    else
        snprintf(o->sources, sizeof o->sources, "%s", location->source);
    snprintf(o->output, sizeof o->output, "%.*s/.aws-sam/build/template.yaml", len, location->folder);
    o->advice = "Run `sam build`, or let the server build it with --build COMMAND";
    return 1;
}

static int has_chalice_beside(const char *folder)
{
    return lii_path_exists("%s/../.chalice", folder);
}

/* Whatever its name, the output folder of CDK has a file cdk.out. */
static int is_of_cdk(const char *folder)
{
    return strcmp(strrchr(folder, '/'), "/cdk.out") == 0 || lii_path_exists("%s/cdk.out", folder);
}

/* The length of the nearest folder above that has a cdk.json, or else of the parent folder. */
static size_t find_cdk_app(const char *folder)
{
    size_t parent = (size_t)(strrchr(folder, '/') - folder);
    size_t len;

    for (len = parent; len > 0; len--) {
        if (folder[len] != '/')
            continue;
        if (lii_path_exists("%.*s/cdk.json", (int)len, folder))
            return len;
    }
    return parent;
}

/* CDK, the Serverless Framework and Chalice copy the code into their output folder. */
static int is_in_framework_output(const char *folder, const char *template, const char *code, origin *o)
{
    const char *name = strrchr(folder, '/');

    if (!name || strncmp(code, folder, strlen(folder)) != 0)
        return 0;
    if (is_of_cdk(folder)) {
        o->advice = "Run `cdk synth`, or start lambdainvoked with --build 'npx cdk synth'";
        name = folder + find_cdk_app(folder);
    } else if (strcmp(name, "/.serverless") == 0) {
        o->advice = "Run `serverless package`, or start lambdainvoked with --build 'npx serverless package'";
    } else if (has_chalice_beside(folder)) {
        o->advice = "Run `chalice package`, or start lambdainvoked with --build 'chalice package FOLDER'";
    } else {
        return 0;
    }
    snprintf(o->sources, sizeof o->sources, "%.*s", (int)(name - folder), folder);
    o->is_of_framework = 1;
    return lii_path_resolve(template, o->output) == NULL;
}

static int is_of_framework(const pipeline *p, const char *code, origin *o)
{
    const char *folder, *template;
    size_t i;

    for (i = 0; (folder = li_private_project_get_root(p->proj->templates, i, &template)) != NULL; i++)
        if (is_in_framework_output(folder, template, code, o))
            return 1;
    return 0;
}

/* Such as target/app.jar. */
static int is_in_output_folder(const char *code, origin *o)
{
    char *slash;

    snprintf(o->output, sizeof o->output, "%s", code);
    snprintf(o->sources, sizeof o->sources, "%s", code);
    while ((slash = strrchr(o->sources, '/')) != NULL && slash > o->sources) {
        int is_found = sources_is_output_folder(o->sources);

        *slash = '\0';
        if (is_found)
            return 1;
    }
    return 0;
}

static int is_compiled_in_place(const cJSON *input, const char *folder, origin *o)
{
    snprintf(o->sources, sizeof o->sources, "%s", folder);
    o->extensions = SOURCES_NATIVE;
    return sources_find_executable(input, folder, o->output) && lii_file_begins_with(o->output, "\177ELF");
}

static int find_origin(const pipeline *p, const cJSON *input, const li_project_code *location, origin *o)
{
    const char *code = location->zip[0] ? location->zip : location->folder;

    o->extensions = SOURCES_ALL;
    o->advice = "Build it again, or let the server do that with --build COMMAND";
    if (!code[0] || location->missing[0])
        return 0;
    if (is_of_sam(location, o) || is_of_framework(p, code, o))
        return 1;
    return is_in_output_folder(code, o) || is_compiled_in_place(input, location->folder, o);
}

/* A Node.js package is compiled if it runs a file outside its folder src, or else one that TypeScript writes. */
static int find_package_origin(const char *folder, origin *o)
{
    char entry[PATH_MAX], config[PATH_MAX + 20];
    size_t len = strlen(folder);

    if (!packages_find_entry(folder, entry) || !file_is_in_folder(entry, folder) || !entry[len])
        return 0;
    if (!sources_is_source(entry, " .js .mjs .cjs "))
        return 0;
    o->advice = "Build that package again, or let the server do that with --build COMMAND";
    snprintf(o->output, sizeof o->output, "%.*s", (int)(len + 1 + strcspn(entry + len + 1, "/")), entry);
    snprintf(o->sources, sizeof o->sources, "%.4000s/src", folder);
    o->extensions = SOURCES_ALL;
    if (strchr(entry + len + 1, '/') && strcmp(o->sources, o->output) != 0 && lii_file_exists(o->sources, NULL))
        return 1;
    snprintf(o->sources, sizeof o->sources, "%s", folder);
    snprintf(config, sizeof config, "%s/tsconfig.json", folder);
    o->extensions = " .ts .tsx .mts .cts ";
    return lii_file_exists(config, NULL) || sources_is_ignored(entry);
}

/* ---- the checks */

static stale_check *next_check(const pipeline *p, size_t *index)
{
    return table_next(&p->stale_checks, index);
}

/* A check that a deployment has not added again is freed by the next one. */
void stale_forget_code(pipeline *p)
{
    stale_check *check;
    size_t index = 0;

    while ((check = next_check(p, &index)) != NULL) {
        if (check->is_current) {
            check->is_current = 0;
            continue;
        }
        lii_table_remove(&p->stale_checks, check->key, strlen(check->key) + 1 + strlen(check->output));
        free(check);
    }
}

/* Returns NULL if memory ran out. */
static stale_check *find_check(pipeline *p, const origin *o)
{
    char key[2 * PATH_MAX];
    size_t len = (size_t)snprintf(key, sizeof key, "%s%c%s", o->sources, '\0', o->output);
    stale_check *check;

    check = lii_table_get(&p->stale_checks, key, len);
    if (check || lii_table_reserve(&p->stale_checks, 1) != LI_OK)
        return check;
    check = calloc(1, sizeof *check + len + 1);
    if (!check)
        return NULL;
    lii_table_put(&p->stale_checks, memcpy(check->key, key, len), len, check, NULL);
    check->output = check->key + strlen(check->key) + 1;
    return check;
}

static void add_check(pipeline *p, const char *id, const origin *o)
{
    stale_check *check = find_check(p, o);

    if (!check || check->is_current)
        return;
    check->is_current = 1;
    check->extensions = o->extensions;
    check->advice = o->advice;
    check->is_of_framework = o->is_of_framework;
    snprintf(check->id, sizeof check->id, "%s", id);
}

void stale_add_code(pipeline *p, const char *id, const cJSON *input, const li_project_code *location)
{
    origin o = { .is_of_framework = 0 };

    if (find_origin(p, input, location, &o))
        add_check(p, id, &o);
}

void stale_add_package(pipeline *p, const char *id, const char *folder)
{
    origin o = { .is_of_framework = 0 };

    if (find_package_origin(folder, &o))
        add_check(p, id, &o);
}

void stale_watch(pipeline *p)
{
    const stale_check *check;
    size_t index = 0;

    while ((check = next_check(p, &index)) != NULL)
        if (check->is_current)
            watch_want(p->watch, WATCH_SOURCES, check->key, check->key);
}

typedef struct newer_search {
    const pipeline *pipeline;
    const stale_check *check;
    uint64_t newest_ns;
    char newest[PATH_MAX];
} newer_search;

/* Keeps the newest file that needs a build. */
static void consider_source(void *user, const char *path, const struct stat *info)
{
    newer_search *s = user;
    int is_copied = s->check->is_of_framework && from_source_is_copied(s->pipeline, path);

    if (file_time_ns(&info->st_mtim) <= s->newest_ns)
        return;
    if (!is_copied && !sources_is_source(path, s->check->extensions))
        return;
    if (from_source_covers(s->pipeline, path))
        return;
    s->newest_ns = file_time_ns(&info->st_mtim);
    snprintf(s->newest, sizeof s->newest, "%s", path);
}

/* A file from which functions run needs no build. */
static void run_check(const pipeline *p, stale_check *check)
{
    newer_search s = { .pipeline = p, .check = check };
    uint64_t built_ns = sources_find_newest(check->output, NULL, s.newest);

    if (built_ns == 0 || built_ns == check->warned_ns)
        return;
    s.newest_ns = built_ns;
    sources_each(check->key, consider_source, &s);
    if (s.newest_ns == built_ns)
        return;
    check->warned_ns = built_ns;
    if (p->from_source.n_units > 0 && check->is_of_framework)
        log_line(LI_LOG_WARN, "%s is newer than the template. %s", s.newest, check->advice);
    else
        log_line(LI_LOG_WARN, "%s runs old code: %s is newer than its build. %s", check->id, s.newest, check->advice);
}

void stale_check_soon(pipeline *p)
{
    if (p->stale_checks.count > 0)
        p->stale_due_ms = clock_ms(CLOCK_MONOTONIC) + DELAY_MS;
}

void stale_work(pipeline *p)
{
    stale_check *check;
    size_t index = 0;

    if (p->stale_due_ms == 0 || clock_ms(CLOCK_MONOTONIC) < p->stale_due_ms)
        return;
    p->stale_due_ms = 0;
    while ((check = next_check(p, &index)) != NULL)
        if (check->is_current)
            run_check(p, check);
}

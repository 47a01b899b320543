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
    char id[256];       /* of one function or layer that runs the output */
    int is_current;     /* the last deployment has added it */
    uint64_t warned_ns; /* the time of the output that the last warning was about */
    char *output;       /* a file or folder; it points into key */
    char key[];         /* the sources and the output, each with its NUL */
} stale_check;

typedef struct stale_checks {
    lii_table by_key;
    uint64_t due_ms;
} stale_checks;

/* ---- which code is the output of a build */

typedef struct origin {
    char sources[PATH_MAX], output[PATH_MAX];
    const char *extensions, *advice;
} origin;

/* `sam build` writes its template last. The server may have been given that template. */
static int is_of_sam(const li_project_code *location, origin *o)
{
    const char *build = strstr(location->folder, "/.aws-sam/build/");
    int len;

    if (!build)
        return 0;
    len = (int)(build - location->folder);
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
    char path[PATH_MAX + 20];

    snprintf(path, sizeof path, "%s/../.chalice", folder);
    return lii_file_exists(path, NULL);
}

/* Whatever its name, the output folder of CDK has a file cdk.out. */
static int is_of_cdk(const char *folder)
{
    char path[PATH_MAX + 20];

    snprintf(path, sizeof path, "%s/cdk.out", folder);
    return strcmp(strrchr(folder, '/'), "/cdk.out") == 0 || lii_file_exists(path, NULL);
}

/* The length of the nearest folder above that has a cdk.json, or else of the parent folder. */
static size_t find_cdk_app(const char *folder)
{
    size_t parent = (size_t)(strrchr(folder, '/') - folder);
    char path[PATH_MAX + 20];
    size_t len;

    for (len = parent; len > 0; len--) {
        if (folder[len] != '/')
            continue;
        snprintf(path, sizeof path, "%.*s/cdk.json", (int)len, folder);
        if (lii_file_exists(path, NULL))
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
    return lii_path_resolve(template, o->output) == NULL;
}

static int is_of_framework(const project *proj, const char *code, origin *o)
{
    const char *folder, *template;
    size_t i;

    for (i = 0; (folder = li_private_project_get_root(proj->templates, i, &template)) != NULL; i++)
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

static int find_origin(const project *proj, const cJSON *input, const li_project_code *location, origin *o)
{
    const char *code = location->zip[0] ? location->zip : location->folder;

    o->extensions = SOURCES_ALL;
    o->advice = "Build it again, or let the server do that with --build COMMAND";
    if (!code[0] || location->missing[0])
        return 0;
    if (is_of_sam(location, o) || is_of_framework(proj, code, o))
        return 1;
    return is_in_output_folder(code, o) || is_compiled_in_place(input, location->folder, o);
}

/* ---- the checks */

static stale_check *next_check(const project *proj, size_t *index)
{
    lii_table_slot *slot = proj->stale ? lii_table_next(&proj->stale->by_key, index) : NULL;

    ++*index;
    return slot ? slot->value : NULL;
}

/* A check that a deployment has not added again is freed by the next one. */
void stale_forget_code(project *proj)
{
    stale_check *check;
    size_t index = 0;

    while ((check = next_check(proj, &index)) != NULL) {
        if (check->is_current) {
            check->is_current = 0;
            continue;
        }
        lii_table_remove(&proj->stale->by_key, check->key, strlen(check->key) + 1 + strlen(check->output));
        free(check);
    }
}

/* Returns NULL if memory ran out. */
static stale_check *find_check(project *proj, const origin *o)
{
    char key[2 * PATH_MAX];
    size_t len = (size_t)snprintf(key, sizeof key, "%s%c%s", o->sources, '\0', o->output);
    stale_check *check;

    if (!proj->stale) {
        proj->stale = calloc(1, sizeof *proj->stale);
        if (!proj->stale)
            return NULL;
        lii_table_init(&proj->stale->by_key, &lii_malloc_allocator);
    }
    check = lii_table_get(&proj->stale->by_key, key, len);
    if (check || lii_table_reserve(&proj->stale->by_key, 1) != LI_OK)
        return check;
    check = calloc(1, sizeof *check + len + 1);
    if (!check)
        return NULL;
    lii_table_put(&proj->stale->by_key, memcpy(check->key, key, len), len, check, NULL);
    check->output = check->key + strlen(check->key) + 1;
    return check;
}

void stale_add_code(project *proj, const char *id, const cJSON *input, const li_project_code *location)
{
    origin o;
    stale_check *check = find_origin(proj, input, location, &o) ? find_check(proj, &o) : NULL;

    if (!check || check->is_current)
        return;
    check->is_current = 1;
    check->extensions = o.extensions;
    check->advice = o.advice;
    snprintf(check->id, sizeof check->id, "%s", id);
}

void stale_watch(project *proj)
{
    const stale_check *check;
    size_t index = 0;

    while ((check = next_check(proj, &index)) != NULL)
        if (check->is_current)
            watch_sources(proj, check->key);
}

static void run_check(stale_check *check)
{
    char newest[PATH_MAX];
    uint64_t built_ns = sources_find_newest(check->output, NULL, newest);

    if (built_ns == 0 || built_ns == check->warned_ns)
        return;
    if (sources_find_newest(check->key, check->extensions, newest) <= built_ns)
        return;
    check->warned_ns = built_ns;
    log_line(LI_LOG_WARN, "%s runs old code: %s is newer than its build. %s", check->id, newest, check->advice);
}

/* At the start, nothing was just saved. */
void stale_check_soon(project *proj)
{
    if (proj->stale)
        proj->stale->due_ms = clock_ms(CLOCK_MONOTONIC) + (proj->watch ? DELAY_MS : 0);
}

uint64_t stale_get_due_ms(const project *proj)
{
    return proj->stale ? proj->stale->due_ms : 0;
}

void stale_work(project *proj)
{
    uint64_t due_ms = stale_get_due_ms(proj);
    stale_check *check;
    size_t index = 0;

    if (due_ms == 0 || clock_ms(CLOCK_MONOTONIC) < due_ms)
        return;
    proj->stale->due_ms = 0;
    while ((check = next_check(proj, &index)) != NULL)
        if (check->is_current)
            run_check(check);
}

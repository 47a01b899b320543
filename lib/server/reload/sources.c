/* sources.c - tells the sources of a build from its output, by the conventions of the usual build tools. build.c,
 * stale.c and watch.c call it. */
#include <dirent.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "server/reload/pipeline.h"

enum { DEPTH_MAX = 40, ENTRIES_MAX = 100000 };

/* The list has a space before and after each word. */
static int is_listed(const char *list, const char *word)
{
    char spaced[300];

    snprintf(spaced, sizeof spaced, " %s ", word);
    return word[0] && !strchr(word, ' ') && strstr(list, spaced);
}

static const char *name_of(const char *path)
{
    return strrchr(path, '/') + 1;
}

static const char *extension_of(const char *path)
{
    const char *dot = strrchr(name_of(path), '.');

    return dot ? dot : "";
}

static void note_found(void *is_found, const char *name)
{
    (void)name;
    *(int *)is_found = 1;
}

/* These names are also used for sources, so a folder is output only beside a file that ends as the tool's project file
 * does. */
int sources_is_output_folder(const char *path)
{
    static const char *const table[][2] = {
        { "target", "pom.xml" },    { "target", "Cargo.toml" }, { "build", ".gradle" },
        { "build", ".gradle.kts" }, { "dist", "package.json" }, { "dist", "tsconfig.json" },
        { "bin", "proj" },          { "obj", "proj" },          { "classes", ".java" },
    };
    const char *name = name_of(path);
    char parent[PATH_MAX];
    int is_found = 0;
    size_t i;

    snprintf(parent, sizeof parent, "%.*s", (int)(name - path), path);
    for (i = 0; i < sizeof table / sizeof table[0] && !is_found; i++)
        if (strcmp(name, table[i][0]) == 0)
            lii_folder_each(parent, table[i][1], note_found, &is_found);
    return is_found;
}

/* tsc writes app.js and app.d.ts beside app.ts. */
static int is_output_of_typescript(const char *path)
{
    size_t len = strlen(path);
    char source[PATH_MAX + 10];

    if (len > 5 && strcmp(path + len - 5, ".d.ts") == 0)
        len -= 5;
    else if (strcmp(extension_of(path), ".js") == 0)
        len -= 3;
    else
        return 0;
    snprintf(source, sizeof source, "%.*s.ts", (int)len, path);
    return access(source, F_OK) == 0;
}

int sources_is_ignored(const char *path)
{
    const char *name = name_of(path);

    if (name[0] == '.')
        return !is_listed(" .chalice .env ", name);
    if (watch_is_ignored(name) || is_listed(" cdk.out nohup.out dependency-reduced-pom.xml ", name))
        return 1;
    return strcmp(extension_of(path), ".log") == 0 || is_output_of_typescript(path) || sources_is_output_folder(path);
}

int sources_is_ignored_below(const char *path, size_t root_len)
{
    char part[PATH_MAX];
    size_t len = root_len;

    while (path[len]) {
        len += 1 + strcspn(path + len + 1, "/");
        snprintf(part, sizeof part, "%.*s", (int)len, path);
        if (sources_is_ignored(part))
            return 1;
    }
    return 0;
}

/* git prints the ignored paths in the order given. One with a character that it has to quote is not recognized. */
static void drop_listed(cJSON *paths, const char *lines)
{
    cJSON *each, *next;

    for (each = paths->child; each; each = next) {
        size_t len = strlen(each->valuestring);
        const char *end = strchr(lines, '\n');

        next = each->next;
        while (end && lines[0] != '/') { /* a quoted path, or a warning */
            lines = end + 1;
            end = strchr(lines, '\n');
        }
        if (!end || (size_t)(end - lines) != len || memcmp(lines, each->valuestring, len) != 0)
            continue;
        lines = end + 1;
        cJSON_Delete(cJSON_DetachItemViaPointer(paths, each));
    }
}

/* Without git, or outside a repository, no file is ignored. */
void sources_drop_ignored_by_git(cJSON *paths)
{
    char git[PATH_TEXT];
    size_t size = PATH_TEXT; /* for warnings */
    machine_program program;
    const cJSON *each;
    char **arguments;
    char *lines;

    if (!paths || !paths->child || !machine_find("git", git))
        return;
    arguments = list_add(list_add(list_add(list_new(), "%s", git), "-c"), "core.quotePath=false");
    arguments = list_add(arguments, "check-ignore");
    cJSON_ArrayForEach(each, paths) {
        arguments = list_add(arguments, "%s", each->valuestring);
        size += strlen(each->valuestring) + 1;
    }
    lines = malloc(size);
    if (arguments && lines && machine_start(arguments, &program) == 0) {
        machine_wait_for_lines(&program, lines, size);
        drop_listed(paths, lines);
    }
    free(lines);
    list_free(arguments);
}

int sources_is_ignored_by_git(const char *path)
{
    cJSON *paths = cJSON_CreateStringArray(&path, 1);
    int is_ignored;

    sources_drop_ignored_by_git(paths);
    is_ignored = paths && !paths->child;
    cJSON_Delete(paths);
    return is_ignored;
}

int sources_is_source(const char *path, const char *extensions)
{
    return is_listed(extensions, extension_of(path)) ||
           is_listed(" go.mod Cargo.toml pom.xml Makefile tsconfig.json serverless.yml ", name_of(path));
}

/* ---- the newest file */

typedef struct newest_search {
    const char *extensions;
    char path[PATH_MAX]; /* of the current file or folder */
    char *newest;
    uint64_t newest_ns;
    unsigned n_entries;
} newest_search;

static void search_path(newest_search *s, int depth);

static void search_folder(newest_search *s, int depth)
{
    size_t len = strlen(s->path);
    DIR *listing = opendir(s->path);
    const struct dirent *each;

    if (!listing)
        return;
    while (s->n_entries++ < ENTRIES_MAX && (each = readdir(listing)) != NULL) {
        if (each->d_type == DT_LNK || watch_is_ignored(each->d_name))
            continue;
        if ((size_t)snprintf(s->path + len, PATH_MAX - len, "/%s", each->d_name) >= PATH_MAX - len)
            continue;
        if (!s->extensions || !sources_is_ignored(s->path))
            search_path(s, depth + 1);
    }
    closedir(listing);
}

static void search_path(newest_search *s, int depth)
{
    struct stat info;

    if (depth > DEPTH_MAX || stat(s->path, &info) != 0)
        return;
    if (S_ISDIR(info.st_mode)) {
        search_folder(s, depth);
        return;
    }
    if (sources_time_ns(&info.st_mtim) <= s->newest_ns || (s->extensions && !sources_is_source(s->path, s->extensions)))
        return;
    s->newest_ns = sources_time_ns(&info.st_mtim);
    strcpy(s->newest, s->path);
}

uint64_t sources_find_newest(const char *path, const char *extensions, char newest[PATH_MAX])
{
    newest_search s = { .extensions = extensions, .newest = newest };

    newest[0] = '\0';
    snprintf(s.path, sizeof s.path, "%s", path);
    search_path(&s, 0);
    return s.newest_ns;
}

int sources_find_executable(const cJSON *input, const char *folder, char path[PATH_MAX])
{
    const char *runtime = member_text(input, "Runtime");
    const char *name = strcmp(runtime, "go1.x") == 0 ? member_text(input, "Handler") : "bootstrap";

    if (!folder[0] || !command_is_in_package(runtime))
        return 0;
    return snprintf(path, PATH_MAX, "%s/%s", folder, name) < PATH_MAX && access(path, F_OK) == 0;
}

/* ---- the package of a Java project */

typedef struct package_search {
    const char *project, *below;
    char *newest;
    uint64_t newest_ns;
} package_search;

static void consider_package(void *user, const char *name)
{
    static const char *const others[] = { "original-*", "*-sources.jar", "*-javadoc.jar", "*-tests.jar",
                                          "*-plain.jar" };
    package_search *s = user;
    char path[PATH_MAX];
    struct stat info;
    size_t i;

    for (i = 0; i < sizeof others / sizeof others[0]; i++)
        if (fnmatch(others[i], name, 0) == 0)
            return;
    if (snprintf(path, sizeof path, "%s/%s/%s", s->project, s->below, name) >= PATH_MAX || stat(path, &info) != 0)
        return;
    if (!S_ISREG(info.st_mode) || sources_time_ns(&info.st_mtim) <= s->newest_ns)
        return;
    s->newest_ns = sources_time_ns(&info.st_mtim);
    strcpy(s->newest, path);
}

/* The package with the dependencies is written after the one without, and those of earlier versions may remain. */
uint64_t sources_find_package(const char *folder, char path[PATH_MAX])
{
    static const char *const outputs[][2] = {
        { "target", ".jar" }, { "target", ".zip" }, { "build/libs", ".jar" }, { "build/distributions", ".zip" }
    };
    package_search s = { .project = folder, .newest = path };
    char output[PATH_MAX + 40];
    size_t i;

    for (i = 0; i < sizeof outputs / sizeof outputs[0]; i++) {
        s.below = outputs[i][0];
        snprintf(output, sizeof output, "%s/%s", folder, s.below);
        lii_folder_each(output, outputs[i][1], consider_package, &s);
    }
    return s.newest_ns;
}

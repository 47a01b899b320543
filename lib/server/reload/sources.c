/* sources.c - tells the sources of a build from its output, by the conventions of the usual build tools. The other files of
 * this folder call it. */
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "server/reload/pipeline.h"

enum { ENTRIES_MAX = 100000 };

int sources_find_above(const char *folder, const char *name, char out[PATH_TEXT])
{
    size_t len;

    for (len = strlen(folder) + 1; len-- > 0;)
        if (strchr("/", folder[len]) && snprintf(out, PATH_TEXT, "%.*s/%s", (int)len, folder, name) < PATH_TEXT &&
            access(out, F_OK) == 0)
            return 1;
    return 0;
}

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

    if (len > 5 && strcmp(path + len - 5, ".d.ts") == 0)
        len -= 5;
    else if (strcmp(extension_of(path), ".js") == 0)
        len -= 3;
    else
        return 0;
    return lii_path_exists("%.*s.ts", (int)len, path);
}

int sources_is_dotenv(const char *path)
{
    const char *name = name_of(path);

    return strcmp(name, ".env") == 0 || (fnmatch(".env.*", name, 0) == 0 && !file_is_ignored(name));
}

int sources_is_ignored(const char *path)
{
    const char *name = name_of(path);

    if (name[0] == '.')
        return strcmp(name, ".chalice") != 0 && !sources_is_dotenv(path);
    if (file_is_ignored(name) || is_listed(" cdk.out nohup.out dependency-reduced-pom.xml ", name))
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

int sources_has_extension(const char *path, const char *extensions)
{
    return is_listed(extensions, extension_of(path));
}

int sources_is_source(const char *path, const char *extensions)
{
    return sources_has_extension(path, extensions) ||
           is_listed(" go.mod Cargo.toml pom.xml Makefile tsconfig.json serverless.yml ", name_of(path));
}

/* ---- the files of a folder */

typedef void file_visitor(void *user, const char *path, const struct stat *info);

/* Without is_output, hidden files and the output of builds are left out. */
static void each_file(const char *folder, int is_output, file_visitor *visit, void *user)
{
    unsigned n_entries = 0;
    walk w;

    walk_open(&w, folder);
    while (n_entries++ < ENTRIES_MAX && walk_next(&w)) {
        if (w.is_link || file_is_ignored(w.name) || (!is_output && sources_is_ignored(w.path)))
            continue;
        if (S_ISDIR(w.info.st_mode))
            walk_enter(&w);
        else if (S_ISREG(w.info.st_mode))
            visit(user, w.path, &w.info);
    }
    walk_close(&w);
}

void sources_each(const char *folder, file_visitor *visit, void *user)
{
    each_file(folder, 0, visit, user);
}

typedef struct newest_search {
    const char *extensions;
    char *newest;
    uint64_t newest_ns;
} newest_search;

static void consider_file(void *user, const char *path, const struct stat *info)
{
    newest_search *s = user;

    if (file_time_ns(&info->st_mtim) <= s->newest_ns || (s->extensions && !sources_is_source(path, s->extensions)))
        return;
    s->newest_ns = file_time_ns(&info->st_mtim);
    snprintf(s->newest, PATH_MAX, "%s", path);
}

uint64_t sources_find_newest(const char *path, const char *extensions, char newest[PATH_MAX])
{
    newest_search s = { .extensions = extensions, .newest = newest };
    struct stat info;

    newest[0] = '\0';
    if (stat(path, &info) != 0)
        return 0;
    if (S_ISDIR(info.st_mode))
        each_file(path, !extensions, consider_file, &s);
    else
        consider_file(&s, path, &info);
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
    if (!S_ISREG(info.st_mode) || file_time_ns(&info.st_mtim) <= s->newest_ns)
        return;
    s->newest_ns = file_time_ns(&info.st_mtim);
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

/* packages.c - finds the packages that a function loads from a folder of sources outside its own: linked Node.js
 * packages, as in a workspace, and Python packages that were installed with `pip install -e`. units.c calls it. */
#include <fnmatch.h>
#include <stdio.h>
#include <unistd.h>

#include "base/percent.h"
#include "server/reload/pipeline.h"

enum { PACKAGES_MAX = 1000, PACKAGE_DEPTH_MAX = 30 };

static cJSON *read_manifest(const char *folder)
{
    char path[PATH_MAX + 20];

    snprintf(path, sizeof path, "%s/package.json", folder);
    return read_json_file(path);
}

/* ---- Node.js */

int packages_find_manifest(const char *folder, char manifest[PATH_TEXT])
{
    return sources_find_above(folder, "package.json", manifest);
}

static void add_dependencies(const char *folder, text_set *folders, int depth);

/* pnpm links every package, but keeps the installed ones in node_modules. */
static void add_if_linked(const char *path, text_set *folders, int depth)
{
    char real[PATH_MAX];

    if (folders->table.count >= PACKAGES_MAX || !realpath(path, real) || strstr(real, "/node_modules/"))
        return;
    if (set_add(folders, real) && depth < PACKAGE_DEPTH_MAX)
        add_dependencies(real, folders, depth + 1);
}

/* The root of a workspace can load all of its packages without naming them. */
static void add_workspaces(const char *folder, text_set *folders, int depth)
{
    char path[PATH_MAX + 20];
    walk w;

    snprintf(path, sizeof path, "%s/node_modules", folder);
    walk_open(&w, path);
    while (walk_next(&w)) {
        if (w.is_link)
            add_if_linked(w.path, folders, depth);
        else if (w.depth == 1 && w.name[0] == '@')
            walk_enter(&w);
    }
    walk_close(&w);
}

static void add_dependencies(const char *folder, text_set *folders, int depth)
{
    static const char *const kinds[] = { "dependencies", "devDependencies", "optionalDependencies",
                                         "peerDependencies" };
    cJSON *manifest = read_manifest(folder);
    char name[300], path[PATH_TEXT];
    const cJSON *each;

    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        cJSON_ArrayForEach(each, cJSON_GetObjectItemCaseSensitive(manifest, kinds[i])) {
            snprintf(name, sizeof name, "node_modules/%s", each->string ? each->string : "-");
            if (sources_find_above(folder, name, path))
                add_if_linked(path, folders, depth);
        }
    }
    if (depth == 0 && cJSON_GetObjectItemCaseSensitive(manifest, "workspaces"))
        add_workspaces(folder, folders, depth);
    cJSON_Delete(manifest);
}

void packages_add_linked(const char *manifest, text_set *folders)
{
    char folder[PATH_MAX];

    snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(manifest, '/') - manifest), manifest);
    add_dependencies(folder, folders, 0);
}

/* "exports" is a path, or an object of subpaths and conditions. The first one that is not about types leads on. */
static const char *find_export(const cJSON *exports)
{
    while (exports && !cJSON_IsString(exports)) {
        exports = exports->child;
        if (exports && exports->string && strcmp(exports->string, "types") == 0)
            exports = exports->next;
    }
    return exports ? exports->valuestring : NULL;
}

int packages_find_entry(const char *folder, char entry[PATH_MAX])
{
    static const char *const endings[] = { ".js", "/index.js", "" };
    cJSON *manifest = read_manifest(folder);
    const char *name = find_export(cJSON_GetObjectItemCaseSensitive(manifest, "exports"));
    char path[2 * PATH_MAX];
    int is_found = 0;

    if (!name)
        name = member_text(manifest, "main");
    for (size_t i = 0; i < sizeof endings / sizeof endings[0] && !is_found; i++) {
        snprintf(path, sizeof path, "%s/%.4000s%s", folder, name[0] ? name : "index", endings[i]);
        is_found = realpath(path, entry) != NULL;
    }
    cJSON_Delete(manifest);
    return is_found;
}

/* ---- Python */

int packages_find_python(project *proj, const char *runtime, const char *folder, char python[PATH_TEXT])
{
    const process_spec of = {
        .all = proj->runtimes, .context = proj->context, .runtime = runtime, .folder = folder, .is_of_template = 1
    };

    return command_find_python(&of, python);
}

/* Adds the path of a percent-encoded file: URL. Any other URL is ignored. */
static void add_file_url(const char *url, text_set *folders)
{
    char path[PATH_MAX];

    if (strncmp(url, "file:///", 8) != 0)
        return;
    url += strlen("file://");
    if (lii_percent_decode(lii_piece(url, strlen(url)), 0, path, sizeof path) >= 0)
        set_add(folders, path);
}

/* pip, uv and Poetry record the project's folder as the "Direct URL" of the Python packaging specifications. */
static void add_if_editable(const char *dist_info, text_set *folders)
{
    char path[PATH_MAX + 20];
    const cJSON *folder_info;
    cJSON *origin;

    snprintf(path, sizeof path, "%s/direct_url.json", dist_info);
    origin = read_json_file(path);
    folder_info = cJSON_GetObjectItemCaseSensitive(origin, "dir_info");
    if (cJSON_IsTrue(cJSON_GetObjectItemCaseSensitive(folder_info, "editable")))
        add_file_url(member_text(origin, "url"), folders);
    cJSON_Delete(origin);
}

/* Older versions of pip write the folder on the first line of such a file. */
static void add_egg_link(const char *link, text_set *folders)
{
    char path[PATH_MAX];
    int64_t len = lii_file_read_start(link, path, sizeof path - 1);

    path[len > 0 ? len : 0] = '\0';
    path[strcspn(path, "\r\n")] = '\0';
    if (path[0] == '/')
        set_add(folders, path);
}

/* Looks at lib/python3*, and there at site-packages, or at Debian's dist-packages. */
static void add_editable_below(const char *prefix, int prefix_len, const char *lib, text_set *folders)
{
    char path[PATH_TEXT + 20];
    walk w;

    snprintf(path, sizeof path, "%.*s/%s", prefix_len, prefix, lib);
    walk_open(&w, path);
    while (walk_next(&w) && folders->table.count < PACKAGES_MAX) {
        if (fnmatch("python3*", w.below, FNM_PATHNAME) == 0 || fnmatch("*/*-packages", w.below, FNM_PATHNAME) == 0)
            walk_enter(&w);
        else if (fnmatch("*.dist-info", w.name, 0) == 0)
            add_if_editable(w.path, folders);
        else if (fnmatch("*.egg-link", w.name, 0) == 0)
            add_egg_link(w.path, folders);
    }
    walk_close(&w);
}

/* The interpreter is PREFIX/bin/python3. Debian's installs below /usr/local. */
void packages_add_editable(const char *python, text_set *folders)
{
    const char *bin = memrchr(python, '/', (size_t)(strrchr(python, '/') - python));
    const char *home = getenv("HOME");
    char marker[PATH_TEXT + 20];
    int len;

    if (!bin)
        return;
    len = (int)(bin - python);
    snprintf(marker, sizeof marker, "%.*s/pyvenv.cfg", len, python);
    add_editable_below(python, len, strncmp(python, "/usr/bin/", 9) == 0 ? "local/lib" : "lib", folders);
    if (home && access(marker, F_OK) != 0)
        add_editable_below(home, (int)strlen(home), ".local/lib", folders);
}

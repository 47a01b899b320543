/* mounts.c - puts bubblewrap in front of a command, so that the process has AWS's paths: its code read-only at
 * /var/task, its layers at /opt, and a /tmp of its own. command.c calls it. This is for fidelity, and is no sandbox:
 * the rest of the machine stays as it is.
 *
 * /var/task cannot be created in the machine's /var, so the process gets a new root, into which the machine's other
 * folders are mounted. The new /opt and /tmp hide those of the machine. Their folders that the command, its search
 * paths or the project refer to are mounted again. Below /tmp they are read-only, because functions clear their
 * /tmp. */
#include <errno.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/runtime/runtime.h"

static char **add_pair(char **arguments, const char *option, const char *from, const char *to)
{
    return list_add(list_add(list_add(arguments, "%s", option), "%s", from), "%s", to);
}

typedef struct machine_folder {
    const char *path;
    const char *others; /* the names to leave out, with a slash before and after each */
    char **arguments;
} machine_folder;

/* An entry that cannot be reached, such as a disconnected FUSE mount, is left out, or bubblewrap would fail. */
static void add_machine_entry(void *user, const char *entry)
{
    machine_folder *folder = user;
    char path[300], name[300], target[PATH_TEXT];
    ssize_t n;

    snprintf(name, sizeof name, "/%s/", entry);
    snprintf(path, sizeof path, "%s/%s", folder->path, entry);
    if (strstr(folder->others, name))
        return;
    n = readlink(path, target, sizeof target - 1);
    target[n > 0 ? n : 0] = '\0';
    if (n > 0)
        folder->arguments = add_pair(folder->arguments, "--symlink", target, path);
    else if (access(path, F_OK) == 0)
        folder->arguments = add_pair(folder->arguments, "--dev-bind-try", path, path);
}

/* Mount the entries of a folder of the machine. This is no walk, because the data directory must be among them: it has
 * the code that was uploaded. */
static char **add_entries(char **arguments, const char *parent, const char *others)
{
    machine_folder folder = { parent, others, arguments };

    lii_folder_each(parent[0] ? parent : "/", "", add_machine_entry, &folder);
    return folder.arguments;
}

static char **add_machine(const runtimes *all)
{
    char **arguments = add_entries(list_add(list_new(), "%s", all->bubblewrap), "", "/./../opt/tmp/var/lost+found/");

    return add_entries(arguments, "/var", "/./../task/runtime/");
}

/* ---- what stays visible of the machine's /opt and /tmp */

typedef struct visible {
    const process_spec *of;
    char **paths;
    int is_only_opt; /* a path below /tmp means the function's own */
} visible;

/* Keep the first folder on a path that the layers do not have, such as /opt/conda of /opt/conda/bin/python. */
static void keep_path(visible *v, const char *text, size_t len)
{
    char path[PATH_TEXT], in_layers[2 * PATH_TEXT];
    size_t end = 4;
    size_t i;
    struct stat info;

    if (len < 6 || (strncmp(text, "/opt/", 5) != 0 && (v->is_only_opt || strncmp(text, "/tmp/", 5) != 0)))
        return;
    do {
        end += 1 + strcspn(text + end + 1, "/");
        if (end > len)
            end = len;
        snprintf(path, sizeof path, "%.*s", (int)end, text);
        snprintf(in_layers, sizeof in_layers, "%s%s", v->of->merged, path + 4);
        if (strncmp(text, "/tmp/", 5) == 0 || !v->of->merged[0] || lstat(in_layers, &info) != 0)
            break;
        path[0] = '\0';
    } while (end < len && S_ISDIR(info.st_mode));
    if (strlen(path) < 6 || path[strlen(path) - 1] == '/' || strstr(path, "/..") || strcmp(path + 4, "/.") == 0)
        return;
    if (access(path, F_OK) != 0)
        return;
    for (i = 0; v->paths && v->paths[i]; i++)
        if (strcmp(v->paths[i], path) == 0)
            return;
    v->paths = list_add(v->paths, "%s", path);
}

static void keep_real_path(visible *v, const char *path)
{
    char real[PATH_TEXT];

    if (path && realpath(path, real))
        keep_path(v, real, strlen(real));
}

/* A class path such as /opt/java/ followed by a star names files beside those of a layer. */
static void keep_matches(visible *v, const char *text, size_t len)
{
    char pattern[PATH_TEXT];
    glob_t found;
    size_t i;

    if (len < 6 || strncmp(text, "/opt/", 5) != 0 || text[len - 1] != '*')
        return;
    snprintf(pattern, sizeof pattern, "%.*s", (int)len, text);
    if (glob(pattern, 0, NULL, &found) == 0)
        for (i = 0; i < found.gl_pathc && i < 100; i++)
            keep_path(v, found.gl_pathv[i], strlen(found.gl_pathv[i]));
    globfree(&found);
}

/* The paths in a variable or a shell command. A space may be a part of a path or end it, so both are tried. */
static void keep_paths_in(visible *v, const char *text)
{
    const char *at;

    for (at = strchr(text, '/'); at; at = strchr(at + 1, '/'))
        if (at == text || strchr(":= \"',;/<>", at[-1])) {
            keep_path(v, at, strcspn(at, ":"));
            keep_path(v, at, strcspn(at, ":\"'"));
            keep_path(v, at, strcspn(at, ": \"',;"));
            keep_matches(v, at, strcspn(at, ": \"',;"));
        }
}

/* A program on PATH is often a link, as /usr/bin/java is. */
static void keep_programs_in(visible *v, const char *command)
{
    char word[256], path[PATH_TEXT];
    size_t len;

    for (; *(command += strspn(command, " \"'")); command += len) {
        len = strcspn(command, " \"'");
        snprintf(word, sizeof word, "%.*s", (int)len, command);
        if (word[0] == '/' || (!strchr(word, '/') && machine_find(word, path)))
            keep_real_path(v, word[0] == '/' ? word : path);
    }
}

/* Whether the function has set this NAME=VALUE as a whole. The server adds to the search paths. */
static int is_own_variable(const process_spec *of, const char *text)
{
    char name[256];
    size_t len = strcspn(text, "=");

    snprintf(name, sizeof name, "%.*s", (int)len, text);
    return strcmp(variables_given(of, name), text + len + 1) == 0;
}

static char **find_visible(const process_spec *of, const process_command *c)
{
    const char *given = command_given(&of->context->options, of->runtime);
    visible v = { of, list_new(), 0 };
    char *const *text;
    int i;

    for (text = c->arguments; *text; text++) {
        keep_paths_in(&v, *text);
        keep_real_path(&v, **text == '/' ? *text : NULL);
    }
    for (text = c->variables; *text; text++) {
        v.is_only_opt = is_own_variable(of, *text);
        keep_paths_in(&v, *text);
    }
    v.is_only_opt = 0;
    keep_programs_in(&v, "python3 node java"); /* which scripts and extensions start */
    keep_programs_in(&v, given ? given : "");
    keep_real_path(&v, ".");
    for (i = 0; i < of->context->options.n_templates; i++)
        keep_real_path(&v, of->context->options.templates[i]);
    if (of->needs_surroundings)
        keep_real_path(&v, of->folder);
    for (i = 0; of->debug_port && i < of->n_layers; i++) /* their scripts are links; see layers.c */
        keep_real_path(&v, of->layers[i]);
    return v.paths;
}

/* ---- the command */

static int leads_to_visible(char *const *visible_paths, const char *path)
{
    size_t len = strlen(path);

    while (*visible_paths && (strncmp(*visible_paths, path, len) != 0 || (*visible_paths)[len] != '/'))
        visible_paths++;
    return *visible_paths != NULL;
}

/* Mount the entries of the layers. A folder on the way to a visible path is taken apart, so that it can have a mount
 * point. */
static char **add_layer_entries(const process_spec *of, char **arguments, char *const *visible_paths)
{
    char to[PATH_TEXT + 10];
    walk w;

    walk_open(&w, of->merged);
    while (walk_next(&w)) {
        snprintf(to, sizeof to, "/opt/%s", w.below);
        if (leads_to_visible(visible_paths, to))
            walk_enter(&w);
        else
            arguments = add_pair(arguments, "--ro-bind-try", w.path, to);
    }
    walk_close(&w);
    return arguments;
}

/* Usually the merged layers are /opt. If folders of the machine's /opt stay visible, the two are put together in a
 * tmpfs. */
static char **add_opt(const process_spec *of, char **arguments, char *const *visible_paths)
{
    if (of->merged[0] && !leads_to_visible(visible_paths, "/opt"))
        return add_pair(arguments, "--ro-bind", of->merged, "/opt");
    arguments = list_add(list_add(arguments, "--tmpfs"), "/opt");
    if (!of->merged[0])
        return arguments;
    return add_layer_entries(of, arguments, visible_paths);
}

/* A variable of the function that names a folder below the machine's /tmp, or a file in one, shares that folder. */
static char **add_shared_folders(const process_spec *of, char **arguments)
{
    const cJSON *variable;
    char folder[PATH_TEXT];
    struct stat info;

    cJSON_ArrayForEach(variable, cJSON_GetObjectItemCaseSensitive(
                                     cJSON_GetObjectItemCaseSensitive(of->attributes, "Environment"), "Variables")) {
        if (!cJSON_IsString(variable) || strncmp(variable->valuestring, "/tmp/", 5) != 0 ||
            strstr(variable->valuestring, "/.."))
            continue;
        snprintf(folder, sizeof folder, "%s", variable->valuestring);
        if (stat(folder, &info) != 0 || !S_ISDIR(info.st_mode))
            *strrchr(folder, '/') = '\0';
        if (folder[4 + strspn(folder + 4, "/.")] && stat(folder, &info) == 0 && S_ISDIR(info.st_mode))
            arguments = add_pair(arguments, "--bind-try", folder, folder);
    }
    return arguments;
}

int mounts_can_replace_hosts(void)
{
    struct stat info;

    return lstat("/etc/hosts", &info) == 0 && S_ISREG(info.st_mode);
}

/* /opt is made read-only last, because bubblewrap has to create mount points in it. */
static char **add_function(const process_spec *of, char **arguments, char *const *visible_paths)
{
    const char *code = of->spare_folder ? of->spare_folder : of->folder;
    char path[PATH_TEXT + 20];

    arguments = add_pair(add_pair(arguments, "--bind", of->temp, "/tmp"), "--ro-bind", of->scripts, "/var/runtime");
    arguments = add_opt(of, arguments, visible_paths);
    for (; *visible_paths; visible_paths++) {
        const char *option = strncmp(*visible_paths, "/tmp/", 5) == 0 ? "--ro-bind-try" : "--bind-try";

        arguments = add_pair(arguments, option, *visible_paths, *visible_paths);
    }
    arguments = add_shared_folders(of, arguments);
    arguments = list_add(list_add(arguments, "--remount-ro"), "/opt");
    if (of->needs_surroundings)
        arguments = add_pair(add_pair(arguments, "--ro-bind", code, code), "--symlink", code, "/var/task");
    else
        arguments = add_pair(arguments, "--ro-bind", code, "/var/task");
    snprintf(path, sizeof path, "%s/extensions", of->merged);
    if (of->merged[0] && access(path, F_OK) == 0 && mounts_can_replace_hosts()) {
        snprintf(path, sizeof path, "%s/hosts", of->all->scratch_folder);
        arguments = add_pair(arguments, "--ro-bind", path, "/etc/hosts");
    }
    return list_add(list_add(arguments, "--chdir"), "%s", of->is_spare ? of->runtime_dir : of->task_root);
}

/* LD_PRELOAD and LD_LIBRARY_PATH are meant for the function, and would also apply to bubblewrap. */
static char **move_loader_variables(char **arguments, char **variables)
{
    char **kept = variables;
    char **each;

    for (each = variables; *each; each++) {
        if (strncmp(*each, "LD_", 3) != 0) {
            *kept++ = *each;
            continue;
        }
        *strchr(*each, '=') = '\0';
        arguments = add_pair(arguments, "--setenv", *each, *each + strlen(*each) + 1);
        free(*each);
    }
    *kept = NULL;
    return arguments;
}

void mounts_wrap(const process_spec *of, process_command *c)
{
    char **visible_paths;
    char **arguments = NULL;

    if (!of->temp[0])
        return;
    visible_paths = find_visible(of, c);
    if (visible_paths)
        arguments = move_loader_variables(add_function(of, add_machine(of->all), visible_paths), c->variables);
    arguments = list_add_all(list_add(arguments, "--"), c->arguments);
    list_free(visible_paths);
    list_free(c->arguments);
    c->arguments = arguments;
}

/* ---- code that works only in its own place */

static int leads_outside(const char *root, const char *link)
{
    size_t len = strlen(root);
    char real[PATH_TEXT];

    return realpath(link, real) && (strncmp(real, root, len) != 0 || !strchr("/", real[len]));
}

/* Packages have no links that lead out of them. Workspaces are linked at the top of node_modules, or in a scope's
 * folder. */
static int may_have_outside_links(const walk *w)
{
    const char *packages = strstr(w->below, "node_modules/");

    if (w->name[0] == '.' || w->depth >= 30)
        return 0;
    return !packages || !strchr(packages + strlen("node_modules/"), '/');
}

int mounts_has_outside_link(const char *folder)
{
    unsigned budget = 100000;
    int has = 0;
    walk w;

    walk_open(&w, folder);
    while (!has && budget-- > 0 && walk_next(&w)) {
        if (strcmp(w.name, "venv") == 0 || strcmp(w.name, ".venv") == 0)
            continue;
        if (w.is_link)
            has = leads_outside(folder, w.path);
        else if (S_ISDIR(w.info.st_mode) && may_have_outside_links(&w))
            walk_enter(&w);
    }
    walk_close(&w);
    return has;
}

static int has_entry(const char *folder, size_t len, const char *name)
{
    return lii_path_exists("%.*s/%s", (int)len, folder, name);
}

int mounts_needs_parent_packages(const char *folder)
{
    size_t len = strlen(folder);
    int has_package = has_entry(folder, len, "package.json");

    while (len-- > 1)
        if (folder[len] == '/' &&
            (has_entry(folder, len, "node_modules") || (!has_package && has_entry(folder, len, "package.json"))))
            return 1;
    return 0;
}

/* ---- whether it works here */

static void give_up(runtimes *all, const char *why)
{
    snprintf(all->why_no_mounts, sizeof all->why_no_mounts, "bubblewrap does not work here (%s)", why);
    all->bubblewrap[0] = '\0';
}

/* One mount needs the same permissions as those of a function, and takes half the time. */
void mounts_start_probe(runtimes *all)
{
    char **arguments;
    int failed;

    if (all->context->options.no_mounts) {
        strcpy(all->why_no_mounts, "--no-mounts is given");
        return;
    }
    if (!machine_find("bwrap", all->bubblewrap)) {
        strcpy(all->why_no_mounts, "bubblewrap is not installed");
        all->bubblewrap[0] = '\0';
        return;
    }
    arguments = add_pair(list_add(list_new(), "%s", all->bubblewrap), "--dev-bind", "/", "/");
    arguments = list_add(list_add(list_add(list_add(arguments, "--"), "/bin/sh"), "-c"), ":");
    failed = arguments ? machine_start(arguments, &all->probe) : ENOMEM;
    list_free(arguments);
    all->is_probing = !failed;
    if (failed)
        give_up(all, strerror(failed));
}

int mounts_are_available(runtimes *all)
{
    char output[200];

    pthread_mutex_lock(&all->probe_lock);
    if (all->is_probing && machine_wait(&all->probe, output, sizeof output) != 0)
        give_up(all, output);
    all->is_probing = 0;
    pthread_mutex_unlock(&all->probe_lock);
    return all->bubblewrap[0] != '\0';
}

void mounts_print_summary(runtimes *all)
{
    if (mounts_are_available(all))
        printf("Functions have their code read-only at /var/task, their layers at /opt, and a /tmp of their own.\n");
    else if (all->why_no_mounts[0])
        printf(
            "Note: %s, so functions have no /var/task and no /opt, can write to their code, and share this machine's /tmp.\n",
            all->why_no_mounts);
    fflush(stdout);
}

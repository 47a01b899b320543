/* command_python.c - chooses the interpreter of a Python function, for command.c. It runs scripts/bootstrap.py, which
 * chooses the runtime client. The interpreter's path is not resolved, because Python finds its virtual environment
 * beside the path that it was called by. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "server/runtime/debug.h"

static int is_program_at(char out[PATH_TEXT], const char *folder, size_t len, const char *below, const char *name)
{
    return snprintf(out, PATH_TEXT, "%.*s%s/%s", (int)len, folder, below, name) < PATH_TEXT && access(out, X_OK) == 0;
}

/* A .venv in the function's folder or above it, up to the project's folder; or else in that folder, or in the server's
 * working directory if the template is below that, as in cdk.out. */
static int find_venv_of(const char *folder, const char *template, char out[PATH_TEXT])
{
    char project[PATH_TEXT], here[PATH_TEXT];
    const char *starts[] = { folder, project };
    size_t top, len, i;

    if (!realpath(template, project))
        return 0;
    top = (size_t)(strrchr(project, '/') - project);
    if (getcwd(here, sizeof here) && strlen(here) > 1 && strncmp(project, here, strlen(here)) == 0 &&
        strchr("/", project[strlen(here)]))
        top = strlen(here);
    for (i = 0; i < 2; i++)
        for (len = strlen(starts[i]); len >= top && len > 0 && strncmp(starts[i], project, top) == 0; len--)
            if (strchr("/", starts[i][len]) && is_program_at(out, starts[i], len, "/.venv/bin", "python3"))
                return 1;
    return 0;
}

/* template is a file or a folder. */
static int is_in_folder_of(const char *template, const char *path)
{
    char folder[PATH_TEXT];
    lii_file_info info;

    if (!realpath(template, folder) || !lii_file_exists(folder, &info))
        return 0;
    if (!info.is_folder)
        *strrchr(folder, '/') = '\0';
    return strncmp(path, folder, strlen(folder)) == 0 && strchr("/", path[strlen(folder)]);
}

/* The templates whose folders contain the function's come first. In a container, a .venv is that of its host. */
static int find_project_venv(const process_spec *of, char out[PATH_TEXT])
{
    const server_options *o = &of->context->options;
    const char *folder;
    int i;

    if (!of->is_of_template || o->is_container)
        return 0;
    folder = scratch_find_original(of->all, of->original ? of->original : of->folder);
    for (i = 0; o->n_templates > 1 && i < o->n_templates; i++)
        if (is_in_folder_of(o->templates[i], folder) && find_venv_of(folder, o->templates[i], out))
            return 1;
    return o->template && find_venv_of(folder, o->template, out);
}

/* An activated virtual or conda environment has the user's packages, so it is not passed over for a better version
 * further down on PATH. */
static int is_activated(const char *folder, size_t len)
{
    const char *conda = getenv("CONDA_PREFIX");
    const char *name = getenv("CONDA_DEFAULT_ENV");
    int is_conda_active = conda && name && strcmp(name, "base") != 0;
    char path[PATH_TEXT];

    if (is_conda_active && strlen(conda) + 4 == len && strncmp(folder, conda, len - 4) == 0)
        return 1;
    return snprintf(path, sizeof path, "%.*s/../pyvenv.cfg", (int)len, folder) < PATH_TEXT && access(path, F_OK) == 0;
}

static int find_on_path(const process_spec *of, char out[PATH_TEXT])
{
    const char *folder;

    for (folder = machine_path(); *folder; folder = machine_next_folder(folder)) {
        size_t len = strcspn(folder, ":");

        if (folder[0] == '/' && !strchr(of->runtime, '/') && is_program_at(out, folder, len, "", of->runtime) &&
            machine_resolve_python(of->all, out))
            return 1;
        if (folder[0] == '/' && is_activated(folder, len) && is_program_at(out, folder, len, "", "python3"))
            return 1;
    }
    return machine_find("python3", out) && machine_resolve_python(of->all, out);
}

/* Python runs what it finds in the cache, so other users must not be able to write there. */
static int is_own_folder(const char *path)
{
    struct stat info;

    if (stat(path, &info) != 0 || !S_ISDIR(info.st_mode))
        return 0;
    return info.st_uid == geteuid() && !(info.st_mode & (S_IWGRP | S_IWOTH));
}

/* Append a name to the path of a folder, and create that subfolder. Returns whether both are the user's own. */
static int enter_own_folder(char path[PATH_TEXT], const char *name)
{
    size_t len = strlen(path);

    if (!is_own_folder(path) || (size_t)snprintf(path + len, PATH_TEXT - len, "/%s", name) >= PATH_TEXT - len)
        return 0;
    mkdir(path, 0700);
    return is_own_folder(path);
}

/* Compiling the built-in client takes a fifth of a cold start, and the scripts' folder is new for each server and
 * read-only. So its __pycache__ is a link into the user's cache. Without a cache, each process compiles the client. */
static void link_bytecode_cache(const char *scripts)
{
    const char *cache = getenv("XDG_CACHE_HOME");
    int is_given = cache && cache[0] == '/';
    const char *base = is_given ? cache : getenv("HOME");
    char folder[PATH_TEXT], link[PATH_TEXT + 20];

    if (!base || !realpath(base, folder))
        return;
    if (!is_given && !enter_own_folder(folder, ".cache"))
        return;
    snprintf(link, sizeof link, "%s/__pycache__", scripts);
    if (enter_own_folder(folder, "lambdainvoke") && symlink(folder, link) != 0 && errno != EEXIST)
        log_line(LI_LOG_DEBUG, "cannot link %s to the cache %s: %s", link, folder, strerror(errno));
}

/* A deployment asks for each of its functions, and a search of PATH makes dozens of system calls. Its result is
 * therefore reused for a moment. A process always starts with a new search. */
int command_find_python(const process_spec *of, char out[PATH_TEXT])
{
    enum { REUSE_MS = 100 };
    static _Thread_local struct {
        char runtime[32], path[PATH_TEXT];
        uint64_t expiry_ms;
    } last;

    if (find_project_venv(of, out))
        return 1;
    if (strcmp(last.runtime, of->runtime) == 0 && clock_ms(CLOCK_MONOTONIC) < last.expiry_ms) {
        snprintf(out, PATH_TEXT, "%s", last.path);
        return 1;
    }
    if (!find_on_path(of, out))
        return 0;
    snprintf(last.runtime, sizeof last.runtime, "%s", of->runtime);
    snprintf(last.path, sizeof last.path, "%s", out);
    last.expiry_ms = clock_ms(CLOCK_MONOTONIC) + REUSE_MS;
    return 1;
}

int command_python(const process_spec *of, char ***arguments, char *why, size_t size)
{
    char python[PATH_TEXT];

    if (!find_project_venv(of, python) && !find_on_path(of, python)) {
        snprintf(why, size,
                 "python3 was not found on PATH: install it, or start lambdainvoked with --runtime '%s=COMMAND'",
                 of->runtime);
        return -1;
    }
    if (of->scripts && of->scripts[0])
        link_bytecode_cache(of->scripts);
    *arguments = list_add(*arguments, "%s", python);
    if (of->debug_port) { /* debugpy cannot stop in frozen modules */
        *arguments = list_add(list_add(list_add(*arguments, "-Xfrozen_modules=off"), "-m"), "debugpy");
        *arguments = list_add(list_add(*arguments, "--listen"), "%s:%u", debugger_address(of), of->debug_port);
        if (of->context->options.waits_for_debugger)
            *arguments = list_add(*arguments, "--wait-for-client");
    }
    *arguments = list_add(*arguments, "%s/bootstrap.py", of->runtime_dir);
    if (of->is_replay)
        *arguments = list_add(*arguments, "--replay");
    return 0;
}

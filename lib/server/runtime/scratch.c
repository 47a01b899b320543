/* scratch.c - the server's temporary folder, which is removed when the server exits in any way. It has the files of
 * scripts/ in runtime/, the merged layers (layers.c), and the folders that execution environments see as /tmp. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/table.h"
#include "server/runtime/runtime.h"
#include "scripts.h"

enum { MAX_SPARE_FOLDERS = 16, MAX_DEPTH = 200 };

struct temp_folder {
    temp_folder *next; /* in runtimes.spare_folders */
    unsigned n_users;  /* environments, and that list; process_lock guards it */
    int is_inherited;
    char key[400]; /* the function and its revision; "": no other environment may have it */
    char path[PATH_TEXT];
};

li_processes *processes_get(runtimes *all, li_error *err)
{
    pthread_mutex_lock(&all->process_lock);
    if (!all->processes)
        li_processes_new(&all->processes, err);
    pthread_mutex_unlock(&all->process_lock);
    return all->processes;
}

/* Links are not followed. A function may have taken away its own permissions. */
static void remove_below(int parent, const char *name, int depth)
{
    const struct dirent *entry;
    DIR *folder;
    int fd;

    if (unlinkat(parent, name, 0) == 0 || errno != EISDIR || depth > MAX_DEPTH)
        return;
    fchmodat(parent, name, 0700, 0);
    fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    folder = fd >= 0 ? fdopendir(fd) : NULL;
    while (folder && (entry = readdir(folder)) != NULL)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            remove_below(fd, entry->d_name, depth + 1);
    if (folder)
        closedir(folder);
    else if (fd >= 0)
        close(fd);
    unlinkat(parent, name, AT_REMOVEDIR);
}

void scratch_remove(const char *path)
{
    remove_below(AT_FDCWD, path, 0);
}

const char *scratch_find_original(runtimes *all, const char *path)
{
    const char *original;
    size_t len;

    pthread_mutex_lock(&all->process_lock); /* another thread may be creating the folder */
    len = strlen(all->scratch_folder);
    pthread_mutex_unlock(&all->process_lock);
    if (len == 0 || strncmp(path, all->scratch_folder, len) != 0)
        return path;
    if (strncmp(path + len, SCRATCH_COPY_PREFIX, strlen(SCRATCH_COPY_PREFIX)) != 0)
        return path;
    original = strchr(path + len + 1, '/');
    return original ? original : path;
}

/* ---- the folder itself */

static int write_file(const char *folder, const char *name, const void *data, size_t len)
{
    char path[PATH_TEXT + 100];
    FILE *file;
    int is_written;

    snprintf(path, sizeof path, "%s/%s", folder, name);
    file = fopen(path, "we");
    is_written = file && fwrite(data, 1, len, file) == len;
    if (file && fclose(file) == 0 && is_written)
        return 0;
    return -1;
}

/* Create the folders below `folder` that the relative path `name` has. Returns 0, or -1 with errno. */
static int make_parents(const char *folder, const char *name)
{
    char path[PATH_TEXT + 100];
    const char *slash;

    for (slash = strchr(name, '/'); slash; slash = strchr(slash + 1, '/')) {
        snprintf(path, sizeof path, "%s/%.*s", folder, (int)(slash - name), name);
        if (mkdir(path, 0755) != 0 && errno != EEXIST)
            return -1;
    }
    return 0;
}

/* Python accepts cached bytecode if the size and the modification time of its source match. The time is a hash of the
 * text, so that servers share that cache (command_python.c) exactly if they have the same script. */
static int write_script(const char *folder, const char *name, const void *text, size_t len)
{
    const struct timespec times[2] = { { 0, UTIME_OMIT }, { (time_t)(lii_hash(text, len) >> 34), 0 } };
    char path[PATH_TEXT + 100];

    if (make_parents(folder, name) != 0 || write_file(folder, name, text, len) != 0)
        return -1;
    snprintf(path, sizeof path, "%s/%s", folder, name);
    return utimensat(AT_FDCWD, path, times, 0);
}

/* Extensions listen for telemetry at these names. mounts.c puts the file over /etc/hosts. */
static int write_hosts(const char *folder)
{
    static const char names[] = "\n127.0.0.1 sandbox.localdomain sandbox\n";
    const char *why;
    size_t len;
    char *ours = lii_file_read("/etc/hosts", &len, &why);
    char **text = list_add(list_new(), "%s%s", ours ? ours : "", names);
    int result = -1;

    if (text)
        result = write_file(folder, "hosts", text[0], strlen(text[0]));
    free(ours);
    list_free(text);
    return result;
}

/* Returns 0, or -1 with errno. The lock keeps systemd-tmpfiles from cleaning the folder of a server that runs for
 * weeks. */
static int fill_folder(const char *folder)
{
    char path[PATH_TEXT + 40];
    size_t i;

    flock(open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC), LOCK_SH | LOCK_NB);
    snprintf(path, sizeof path, "%s/runtime", folder);
    if (mkdir(path, 0755) != 0)
        return -1;
    for (i = 0; i < sizeof scripts / sizeof scripts[0]; i++)
        if (write_script(path, scripts[i].name, scripts[i].text, scripts[i].len) != 0)
            return -1;
    return write_hosts(folder);
}

static void create_locked(runtimes *all, li_error *err)
{
    const char *given = getenv("TMPDIR");
    const char *parent = given && given[0] ? given : "/tmp";
    char folder[PATH_TEXT + 30];
    int is_made = realpath(parent, folder) && strlen(folder) < 3000 &&
                  mkdtemp(strcat(folder, "/lambdainvoke-run-XXXXXX"));

    if (is_made && fill_folder(folder) == 0) {
        strcpy(all->scratch_folder, folder);
        li_processes_clean(all->processes, folder, NULL);
        return;
    }
    snprintf(err->text, sizeof err->text,
             "Cannot create a temporary folder in %.100s: %s. Set TMPDIR to a writable folder", parent,
             strerror(errno));
    if (is_made)
        scratch_remove(folder);
}

const char *scratch_get(runtimes *all, li_error *err)
{
    int exists;

    if (!processes_get(all, err))
        return NULL;
    pthread_mutex_lock(&all->process_lock);
    if (!all->scratch_folder[0])
        create_locked(all, err);
    exists = all->scratch_folder[0] != '\0';
    pthread_mutex_unlock(&all->process_lock);
    return exists ? all->scratch_folder : NULL;
}

/* A file reaches the processes that are already running, which an environment variable would not. It stays if a save
 * removes the pool, because the server may yet refuse that template. */
void scratch_mark_user_pool(runtimes *all)
{
    li_error err = LI_ERROR_INIT;
    const char *folder = scratch_get(all, &err);

    if (!folder || write_file(folder, "runtime/has-user-pool", "", 0) != 0)
        log_line(LI_LOG_WARN, "Cognito's sign-up and sign-in calls may go to real AWS: %s",
                 folder ? strerror(errno) : err.text);
}

void scratch_free(runtimes *all)
{
    temp_folder *folder;

    while ((folder = all->spare_folders) != NULL) {
        all->spare_folders = folder->next;
        temp_folder_release(all, folder);
    }
    layer_trees_free(all);
    cJSON_Delete(all->probes);
    all->probes = NULL;
    if (all->scratch_folder[0])
        scratch_remove(all->scratch_folder);
}

/* ---- /tmp. After a timeout or a crash, AWS restarts the runtime in the same environment, and its files are still
 * there (INV-332). The engine creates a new environment instead, which takes over the folder. */

static temp_folder *take_spare(runtimes *all, const char *key)
{
    temp_folder **link, *folder;

    pthread_mutex_lock(&all->process_lock);
    for (link = &all->spare_folders; *link && strcmp((*link)->key, key) != 0; link = &(*link)->next)
        continue;
    folder = *link;
    if (folder) {
        *link = folder->next;
        folder->is_inherited = 1;
    }
    pthread_mutex_unlock(&all->process_lock);
    return folder;
}

temp_folder *temp_folder_take(runtimes *all, const process_spec *of, li_error *err)
{
    char key[sizeof((temp_folder *)NULL)->key] = "";
    int is_per_tenant = (of->info.flags & LI_FUNCTION_PER_TENANT) !=
                        0; /* the next environment may be another tenant's */
    temp_folder *folder;

    if (!is_per_tenant && !of->is_replay && !of->is_spare)
        snprintf(key, sizeof key, "%u %s:%s %s", (unsigned)all->n_generations, of->info.name, of->info.full_version,
                 of->info.revision_id);
    folder = key[0] ? take_spare(all, key) : NULL;
    if (folder)
        return folder;
    folder = calloc(1, sizeof *folder);
    if (folder && snprintf(folder->path, sizeof folder->path, "%.4000s/tmp-XXXXXX", all->scratch_folder) > 0 &&
        mkdtemp(folder->path)) {
        strcpy(folder->key, key);
        folder->n_users = 1;
        return folder;
    }
    snprintf(err->text, sizeof err->text, "Cannot create the function's /tmp in %.150s: %s", all->scratch_folder,
             strerror(errno));
    free(folder);
    return NULL;
}

const char *temp_folder_path(const temp_folder *folder)
{
    return folder->path;
}

int temp_folder_is_inherited(const temp_folder *folder)
{
    return folder && folder->is_inherited;
}

void temp_folder_exchange(temp_folder *a, temp_folder *b)
{
    char path[PATH_TEXT];

    strcpy(path, a->path);
    strcpy(a->path, b->path);
    strcpy(b->path, path);
}

void temp_folder_keep(runtimes *all, temp_folder *folder)
{
    temp_folder **link = &all->spare_folders;
    temp_folder *oldest;
    int n;

    if (!folder || !folder->key[0])
        return;
    pthread_mutex_lock(&all->process_lock);
    folder->n_users++;
    folder->next = all->spare_folders;
    all->spare_folders = folder;
    for (n = 0; *link && n < MAX_SPARE_FOLDERS; n++)
        link = &(*link)->next;
    oldest = *link;
    *link = NULL;
    pthread_mutex_unlock(&all->process_lock);
    temp_folder_release(all, oldest);
}

void temp_folder_release(runtimes *all, temp_folder *folder)
{
    int is_last;

    if (!folder)
        return;
    pthread_mutex_lock(&all->process_lock);
    is_last = --folder->n_users == 0;
    pthread_mutex_unlock(&all->process_lock);
    if (!is_last)
        return;
    scratch_remove(folder->path);
    free(folder);
}

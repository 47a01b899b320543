/* own_files.c - tells the server's own files from those of a project, among which they often lie.
 * Files are compared by their inodes, so links and other spellings of a path do not matter. */
#include <stdio.h>
#include <string.h>

#include "server/common/common.h"

int own_files_find_queue(const server_options *o, char path[PATH_MAX])
{
    static const char scheme[] = "sqlite:";
    const char *file;

    if (!o->queue || strncmp(o->queue, scheme, strlen(scheme)) != 0)
        return 0;
    file = o->queue + strlen(scheme);
    snprintf(path, PATH_MAX, "%.*s", (int)strcspn(file, "?"), file);
    return 1;
}

static void add_path(own_files *files, const char *path, const char *suffix)
{
    char whole[PATH_MAX + 30];

    if (!path || files->n == OWN_FILES_MAX)
        return;
    snprintf(whole, sizeof whole, "%s%s", path, suffix);
    if (stat(whole, &files->each[files->n]) == 0)
        files->n++;
}

static void add_database(own_files *files, const char *path)
{
    add_path(files, path, "");
    add_path(files, path, "-wal");
    add_path(files, path, "-shm");
    add_path(files, path, "-lock");
}

void own_files_add_storage(own_files *files, const server_options *o)
{
    char path[PATH_MAX];

    if (own_files_find_queue(o, path))
        add_database(files, path);
    if (!o->data)
        return;
    add_path(files, o->data, "");
    snprintf(path, sizeof path, "%s/lambdainvoke.db", o->data);
    add_database(files, path);
}

void own_files_add_secrets(own_files *files, const server_options *o)
{
    add_path(files, o->env_vars, "");
    add_path(files, o->credentials, "");
    add_path(files, o->endpoint_keys, "");
    add_path(files, o->tls_key, "");
}

int own_files_have(const own_files *files, const struct stat *info)
{
    for (size_t i = 0; i < files->n; i++)
        if (files->each[i].st_dev == info->st_dev && files->each[i].st_ino == info->st_ino)
            return 1;
    return 0;
}

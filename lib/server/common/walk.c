/* walk.c - goes through folders of a project, among which the server's own storage often lies.
 *
 * That storage must not be deployed or downloaded as code, so a walk never shows the SQLite file or the data
 * directory. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "server/common/common.h"

/* It is set once, before any thread starts. */
static const server_options *storage_options;

void walk_leave_out_storage(const server_options *o)
{
    storage_options = o;
}

static int is_child(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0;
}

static int by_bytes(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

static void read_status(walk *w)
{
    w->error = lstat(w->path, &w->info) == 0 ? 0 : errno;
    w->is_link = !w->error && S_ISLNK(w->info.st_mode);
    if (w->is_link && stat(w->path, &w->info) != 0)
        w->error = errno;
    if (w->error)
        memset(&w->info, 0, sizeof w->info);
}

int walk_open(walk *w, const char *folder)
{
    memset(w, 0, sizeof *w);
    if ((size_t)snprintf(w->path, sizeof w->path, "%s", folder) >= sizeof w->path) {
        errno = ENAMETOOLONG;
        return -1;
    }
    if (storage_options)
        own_files_add_storage(&w->left_out, storage_options);
    read_status(w);
    return walk_enter(w);
}

int walk_find_parent(const walk *w)
{
    for (int i = 0; i < w->depth; i++)
        if (w->folders[i].device == w->info.st_dev && w->folders[i].inode == w->info.st_ino)
            return i;
    return -1;
}

int walk_enter(walk *w)
{
    walk_folder *folder = &w->folders[w->n_folders];

    if (w->n_folders == WALK_DEPTH_MAX) {
        errno = ENAMETOOLONG;
        return -1;
    }
    if (walk_find_parent(w) >= 0) {
        errno = ELOOP;
        return -1;
    }
    *folder = (walk_folder){ .path_len = strlen(w->path), .device = w->info.st_dev, .inode = w->info.st_ino };
    folder->n = scandir(w->path, &folder->entries, is_child, by_bytes);
    if (folder->n >= 0)
        w->n_folders++;
    return folder->n;
}

static void leave_folder(walk *w)
{
    walk_folder *folder = &w->folders[--w->n_folders];

    for (int i = 0; i < folder->n; i++)
        free(folder->entries[i]);
    free(folder->entries);
}

static void take_entry(walk *w, walk_folder *folder)
{
    size_t space = sizeof w->path - folder->path_len;

    w->name = folder->entries[folder->next++]->d_name;
    w->depth = w->n_folders;
    if ((size_t)snprintf(w->path + folder->path_len, space, "/%s", w->name) < space) {
        w->below = w->path + w->folders[0].path_len + 1;
        read_status(w);
        return;
    }
    w->below = w->name;
    w->error = ENAMETOOLONG;
    w->is_link = 0;
    memset(&w->info, 0, sizeof w->info);
}

int walk_next(walk *w)
{
    while (w->n_folders > 0) {
        walk_folder *folder = &w->folders[w->n_folders - 1];

        if (folder->next == folder->n) {
            leave_folder(w);
            continue;
        }
        take_entry(w, folder);
        if (!own_files_have(&w->left_out, &w->info))
            return 1;
    }
    return 0;
}

void walk_close(walk *w)
{
    int error = errno;

    while (w->n_folders > 0)
        leave_folder(w);
    errno = error;
}

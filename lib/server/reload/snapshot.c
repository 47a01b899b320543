/* snapshot.c - compares the status of files with that of the previous scan; see snapshot.h. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/reload/pipeline.h"
#include "server/reload/snapshot.h"

enum { ENTRIES_MAX = 200000 };

/* It is all zero for a path that does not exist. The inode number and the change time are left out: some shared folders
 * invent the first, and the second changes when a layer's file gets a hard link. */
typedef struct file_status {
    uint64_t type, size, modified_ns;
} file_status;

/* A path, or the fact that a folder was listed. The key of the latter ends in a slash. */
typedef struct entry {
    file_status status;
    unsigned scan; /* the last one that has seen it */
    char path[];
} entry;

struct snapshot {
    lii_table entries;
    unsigned scan;
    int is_full;
    void (*changed)(void *user, const char *path);
    void *user;
};

snapshot *snapshot_new(void (*changed)(void *user, const char *path), void *user)
{
    snapshot *s = calloc(1, sizeof *s);

    if (!s)
        return NULL;
    lii_table_init(&s->entries, &lii_malloc_allocator);
    s->changed = changed;
    s->user = user;
    return s;
}

/* A folder's own time says only that its entries have changed, which may be ignored ones. The status of a log is
 * constant too. */
static file_status to_status(const char *path, const struct stat *info)
{
    if (S_ISDIR(info->st_mode) || file_is_log(path, info))
        return (file_status){ info->st_mode & S_IFMT, 0, 0 };
    return (file_status){ info->st_mode & S_IFMT, (uint64_t)info->st_size, file_time_ns(&info->st_mtim) };
}

static file_status read_status(const char *path)
{
    struct stat info;

    return lstat(path, &info) == 0 ? to_status(path, &info) : (file_status){ 0, 0, 0 };
}

/* Returns NULL if memory runs out. */
static entry *add_entry(snapshot *s, const char *path)
{
    size_t len = strlen(path);
    entry *e = NULL;

    if (s->entries.count < ENTRIES_MAX && lii_table_reserve(&s->entries, 1) == LI_OK)
        e = calloc(1, sizeof *e + len + 1);
    if (e)
        lii_table_put(&s->entries, memcpy(e->path, path, len), len, e, NULL);
    if (!e && !s->is_full) {
        s->is_full = 1;
        log_line(LI_LOG_WARN, "--poll cannot watch %s and further files, because the project has too many", path);
    }
    return e;
}

/* was_looked_for: the previous scan would have seen the path. info is NULL if it is not known yet. */
static void compare(snapshot *s, const char *path, const struct stat *info, int was_looked_for)
{
    entry *e = lii_table_get(&s->entries, path, strlen(path));
    file_status status;

    if (e && e->scan == s->scan)
        return;
    if (e)
        was_looked_for = 1;
    else
        e = add_entry(s, path);
    if (!e)
        return;
    status = info ? to_status(path, info) : read_status(path);
    if (was_looked_for && memcmp(&status, &e->status, sizeof status) != 0)
        s->changed(s->user, path);
    e->status = status;
    e->scan = s->scan;
}

void snapshot_add_path(snapshot *s, const char *path)
{
    compare(s, path, NULL, 0);
}

void snapshot_add_folder(snapshot *s, const char *path)
{
    char below[PATH_MAX + 2];
    entry *folder;
    int was_listed;
    walk w;

    if (walk_open(&w, path) < 0)
        return;
    snprintf(below, sizeof below, "%s/", path);
    folder = lii_table_get(&s->entries, below, strlen(below));
    was_listed = folder != NULL;
    if (!folder)
        folder = add_entry(s, below);
    if (folder)
        folder->scan = s->scan;
    while (walk_next(&w))
        if (!file_is_ignored(w.name))
            compare(s, w.path, w.is_link || w.error ? NULL : &w.info, was_listed);
    walk_close(&w);
}

/* An entry that this scan has not seen was deleted, or is not watched any more. */
void snapshot_end(snapshot *s)
{
    lii_table_slot *slot;
    size_t index = 0;

    for (; (slot = lii_table_next(&s->entries, &index)) != NULL; index++) {
        entry *e = slot->value;

        if (e->scan == s->scan)
            continue;
        if (e->status.type != 0 && read_status(e->path).type == 0)
            s->changed(s->user, e->path);
        lii_table_remove(&s->entries, e->path, strlen(e->path));
        free(e);
    }
    s->scan++;
}

/* versions.h - the copies from which the published versions of a template's functions run. $LATEST runs from the
 * project's folders, whose files change.
 *
 *     snapshots.c        copies one folder, unless its latest snapshot is up to date
 *     versions.c         records the snapshots of each version, and finds them for code.c
 *     versions_sweep.c   removes what is not needed, and enforces the limit
 *
 * The store is the folder `versions` in --data, or else in the server's temporary folder. It has:
 *
 *     copy-XXXXXX/       a snapshot, at the whole path of its origin. It never changes
 *     HASH.origin        {"Snapshot":"copy-XXXXXX",...}, the latest snapshot of an origin
 *     NAME:N.version     {"Identity":...,"Parts":{KEY:{"Folder":SNAPSHOT,"Packages":SNAPSHOT,...}}}. KEY is that of a
 *                        local_code, and SNAPSHOT is what snapshot_take returns. The limit replaces Parts by IsRemoved */
#ifndef SERVER_VERSIONS_H
#define SERVER_VERSIONS_H

#include "server/runtime/runtime.h"

enum { VERSION_FILE_SIZE = 120, MAX_UNUSED_VERSIONS = 10 };

/* A folder or a layer of a version. */
typedef struct version_part {
    local_code code; /* with the paths of the snapshots */
    const char *key;
    const char *original;
    uint64_t n_entries;
} version_part;

/* The snapshots of a version stay for as long as it is open. */
typedef struct version_copy {
    struct version_copy *next, **link; /* in version_store.open */
    cJSON *record;                     /* owns the strings */
    int is_removed;
    size_t n_parts;
    version_part parts[1 + MAX_LAYERS];
} version_copy;

/* ---- snapshots.c */

/* A folder to copy. */
typedef struct snapshot_source {
    const char *path;
    const char *bundle; /* the key of the bundle that is at path; NULL: it is no bundle */
    uint64_t saved_ns;  /* as in local_code */
} snapshot_source;

const char *store_find_folder(runtimes *all);       /* it may not exist yet. NULL: there is no TMPDIR */
cJSON *store_read(runtimes *all, const char *name); /* NULL, with errno ENOENT if there is no such file */
/* The caller of the following holds write_lock. */
int store_write(runtimes *all, const char *name, const cJSON *document); /* 0, or -1 with errno */
cJSON *snapshot_take(runtimes *all, const snapshot_source *source);      /* NULL with errno; EFBIG: it is too large */
int snapshot_is_current(runtimes *all, const snapshot_source *source, const cJSON *snapshot);

/* ---- versions.c */
void version_name_file(const li_function_info *version, char name[VERSION_FILE_SIZE]);
/* NULL, with errno ENOENT if the version has no record. */
cJSON *version_read_record(runtimes *all, const li_function_info *version, const cJSON *attributes);
cJSON *version_read_attributes(li_engine *engine, const li_function_info *version);         /* NULL: it is gone */
int version_find_newest(li_engine *engine, const char *function, li_function_info *newest); /* 0: there is none */
/* Whether the version has the code and the settings of $LATEST, so that a debugger can use the project's files. */
int version_is_current(runtimes *all, const li_function_info *version, const cJSON *attributes);
/* NULL, with errno ENOENT if the version has no copy. */
version_copy *version_copy_open(runtimes *all, const li_function_info *version, const cJSON *attributes);
const version_part *version_copy_find(const version_copy *copy, const char *key); /* NULL, also if copy is */
void version_copy_close(runtimes *all, version_copy *copy);                       /* NULL is allowed */

static inline int version_is_published(const li_function_info *info)
{
    return info->full_version[0] && strcmp(info->full_version, "$LATEST") != 0;
}

#endif

/* snapshots.c - the files of the store that versions.h describes, and the snapshots in it. versions.c calls it.
 *
 * Functions often share a folder, and a save often leaves their layers alone, so a folder gets a new snapshot only if it
 * differs from its latest one. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/os.h"
#include "base/slice.h"
#include "server/common/copy.h"
#include "server/runtime/versions.h"

/* ---- the store */

const char *store_find_folder(runtimes *all)
{
    const char *data = all->context->options.data;
    const char *parent = data ? data : scratch_get(all, &(li_error)LI_ERROR_INIT);
    version_store *store = &all->versions;
    char real[PATH_MAX];
    int is_known;

    pthread_mutex_lock(&store->lock);
    if (!store->folder[0] && parent && realpath(parent, real))
        snprintf(store->folder, sizeof store->folder, "%.4000s/versions", real);
    is_known = store->folder[0] != '\0';
    pthread_mutex_unlock(&store->lock);
    return is_known ? store->folder : NULL;
}

cJSON *store_read(runtimes *all, const char *name)
{
    char path[PATH_TEXT + VERSION_FILE_SIZE];
    cJSON *document;

    snprintf(path, sizeof path, "%s/%s", all->versions.folder, name);
    if (access(path, R_OK) != 0)
        return NULL;
    document = read_json_file(path);
    errno = EIO;
    return document;
}

static int write_text(const char *path, const char *text, int is_durable)
{
    FILE *file = fopen(path, "we");
    int is_written = file && fputs(text, file) != EOF && fflush(file) == 0;

    if (is_written && is_durable && fsync(fileno(file)) != 0)
        is_written = 0;
    if (file && fclose(file) != 0)
        is_written = 0;
    return is_written ? 0 : -1;
}

int store_write(runtimes *all, const char *name, const cJSON *document)
{
    char path[PATH_TEXT + VERSION_FILE_SIZE], temporary[sizeof path + 10];
    char *text = lii_doc_is_complete(document) ? cJSON_PrintUnformatted(document) : NULL;
    int is_durable = all->context->options.data != NULL;
    int is_written;

    snprintf(path, sizeof path, "%s/%s", all->versions.folder, name);
    snprintf(temporary, sizeof temporary, "%s.part", path);
    errno = ENOMEM;
    is_written = text && write_text(temporary, text, is_durable) == 0 && rename(temporary, path) == 0;
    cJSON_free(text);
    if (!is_written)
        return -1;
    return is_durable ? lii_os_sync_folder(all->versions.folder) : 0;
}

/* The package.json keeps Node.js from taking the module type of a project that --data is in. */
static int create_store(const char *folder)
{
    char path[PATH_TEXT + 20];

    if (mkdir(folder, 0700) != 0 && errno != EEXIST)
        return -1;
    snprintf(path, sizeof path, "%s/package.json", folder);
    return access(path, F_OK) == 0 ? 0 : write_text(path, "{}\n", 0);
}

/* ---- snapshots */

/* The folders of bundles and of the outputs of commands have other paths after a restart. */
typedef struct origin {
    char file[VERSION_FILE_SIZE];
    const char *path; /* of the folder within a snapshot */
    cJSON *latest;    /* NULL: it has no snapshot */
    char latest_path[2 * PATH_TEXT];
} origin;

static void locate_snapshot(const runtimes *all, const char *name, const origin *o, char path[2 * PATH_TEXT])
{
    snprintf(path, 2 * PATH_TEXT, "%.4000s/%.20s%s", all->versions.folder, name, o->path);
}

static void open_origin(runtimes *all, const snapshot_source *source, origin *o)
{
    const char *key = source->bundle ? source->bundle : scratch_find_original(all, source->path);

    o->path = source->bundle ? "/bundle" : key;
    snprintf(o->file, sizeof o->file, "%016llx.origin",
             (unsigned long long)lii_fnv(LII_FNV_START, lii_slice(key, LI_Z)));
    o->latest = store_read(all, o->file);
    locate_snapshot(all, member_text(o->latest, "Snapshot"), o, o->latest_path);
    if (o->latest && access(o->latest_path, F_OK) != 0) {
        cJSON_Delete(o->latest);
        o->latest = NULL;
    }
}

/* JSON's numbers do not have 64 bits. */
static void add_number(cJSON *object, const char *name, uint64_t number)
{
    char text[24];

    snprintf(text, sizeof text, "%llu", (unsigned long long)number);
    lii_doc_add_string(object, name, text);
}

static uint64_t read_number(const cJSON *object, const char *name)
{
    return strtoull(member_text(object, name), NULL, 10);
}

/* The source map of a bundle names the server's temporary folder, which is another one after a restart. */
static void prepare_copy(runtimes *all, const snapshot_source *source, const origin *o, tree_copy *copy)
{
    *copy = (tree_copy){ .from = source->path, .left_out = all->versions.folder, .is_snapshot = 1 };
    copy->cache_mark = source->bundle ? "js.map" : NULL;
    own_files_add_secrets(&copy->secrets, &all->context->options);
    if (!o->latest)
        return;
    copy->previous = o->latest_path;
    copy->previous_ns = read_number(o->latest, "BegunNs");
}

static void note_checked(runtimes *all, const origin *o)
{
    lii_intern_text(&all->versions.checked, o->file, strlen(o->file));
}

static int is_up_to_date(runtimes *all, const snapshot_source *source, const origin *o)
{
    tree_copy copy;

    if (!o->latest)
        return 0;
    if (lii_intern_has(&all->versions.checked, o->file, LI_Z))
        return 1;
    if (source->saved_ns > read_number(o->latest, "BegunNs"))
        return 0;
    prepare_copy(all, source, o, &copy);
    if (copy_tree(&copy) != 0 || copy.has_new_file || copy.names_hash != read_number(o->latest, "NamesHash"))
        return 0;
    note_checked(all, o);
    return 1;
}

static void link_neighbors(const server_options *o, const char *folder, const char *original)
{
    char root[PATH_MAX];
    lii_file_info info;

    if (getcwd(root, sizeof root))
        copy_link_neighbors(folder, original, root);
    if (!realpath(o->template, root) || !lii_file_exists(root, &info))
        return;
    if (!info.is_folder)
        *strrchr(root, '/') = '\0';
    copy_link_neighbors(folder, original, root);
}

/* Returns 0, or -1 with errno. */
static int fill_snapshot(runtimes *all, const snapshot_source *source, const origin *o, const char *folder,
                         cJSON *snapshot)
{
    const char *name = strrchr(folder, '/') + 1;
    char to[2 * PATH_TEXT];
    tree_copy copy;

    locate_snapshot(all, name, o, to);
    prepare_copy(all, source, o, &copy);
    copy.to = to;
    copy.is_durable = all->context->options.data != NULL;
    add_number(snapshot, "BegunNs", file_now_ns());
    if (!source->bundle && (rmdir(folder) != 0 || copy_make_surroundings(folder, o->path) != 0))
        return -1;
    if (copy_tree(&copy) != 0)
        return -1;
    if (!source->bundle)
        link_neighbors(&all->context->options, folder, o->path);
    lii_doc_add_string(snapshot, "Snapshot", name);
    lii_doc_add_string(snapshot, "Path", o->path);
    lii_doc_add_number(snapshot, "Entries", (double)copy.n_entries);
    add_number(snapshot, "NamesHash", copy.names_hash);
    return store_write(all, o->file, snapshot);
}

/* Returns NULL with errno. An incomplete snapshot is removed at once, because it may have filled the database's disk. */
static cJSON *make_snapshot(runtimes *all, const snapshot_source *source, const origin *o)
{
    char folder[PATH_TEXT + 20];
    cJSON *snapshot;
    int error;

    snprintf(folder, sizeof folder, "%s/copy-XXXXXX", all->versions.folder);
    if (create_store(all->versions.folder) != 0 || !mkdtemp(folder))
        return NULL;
    snapshot = cJSON_CreateObject();
    if (fill_snapshot(all, source, o, folder, snapshot) == 0) {
        note_checked(all, o);
        return snapshot;
    }
    error = errno;
    cJSON_Delete(snapshot);
    scratch_remove(folder);
    errno = error;
    return NULL;
}

cJSON *snapshot_take(runtimes *all, const snapshot_source *source)
{
    cJSON *snapshot;
    origin o;

    open_origin(all, source, &o);
    if (is_up_to_date(all, source, &o))
        return o.latest;
    snapshot = make_snapshot(all, source, &o);
    cJSON_Delete(o.latest);
    return snapshot;
}

int snapshot_is_current(runtimes *all, const snapshot_source *source, const cJSON *snapshot)
{
    int is_current;
    origin o;

    open_origin(all, source, &o);
    is_current = strcmp(member_text(o.latest, "Snapshot"), member_text(snapshot, "Snapshot")) == 0 &&
                 is_up_to_date(all, source, &o);
    cJSON_Delete(o.latest);
    return is_current;
}

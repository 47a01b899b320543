/* versions.c - records which snapshots a published version runs from, as versions.h describes. The API reports each
 * version that a template or a client publishes, and code.c opens its copy for each process. */
#include <errno.h>
#include <stdio.h>
#include <sys/eventfd.h>

#include "base/hash.h"
#include "base/private.h"
#include "base/slice.h"
#include "server/common/files.h"
#include "server/runtime/versions.h"

/* ---- records */

void version_name_file(const li_function_info *version, char name[VERSION_FILE_SIZE])
{
    snprintf(name, VERSION_FILE_SIZE, "%s:%s.version", version->name, version->full_version);
}

cJSON *version_read_attributes(li_engine *engine, const li_function_info *version)
{
    cJSON *attributes = NULL;

    li_function_get_attributes(engine, version->name, LI_Z, version->full_version, LI_Z, lii_doc_receive, &attributes,
                               NULL);
    return attributes;
}

static cJSON *read_latest_attributes(li_engine *engine, const char *function)
{
    cJSON *attributes = NULL;

    li_function_get_attributes(engine, function, LI_Z, NULL, 0, lii_doc_receive, &attributes, NULL);
    return attributes;
}

/* Lists the keys, as in local_code, of a function's code and of its layers. Returns their number. */
static size_t list_keys(const cJSON *attributes, const char *keys[1 + MAX_LAYERS])
{
    const cJSON *layer;
    size_t n = 1;

    keys[0] = member_text(attributes, "CodeSha256");
    cJSON_ArrayForEach(layer, lii_doc_get(attributes, "Layers")) {
        if (n <= MAX_LAYERS)
            keys[n++] = member_text(layer, "Arn");
    }
    return n;
}

enum { IDENTITY_TEXT = 80 };

/* A version's name returns after a reset or a deletion of its function, and $LATEST.PUBLISHED is published again. */
static void write_identity(const runtimes *all, const li_function_info *version, const cJSON *attributes,
                           char identity[IDENTITY_TEXT])
{
    const char *keys[1 + MAX_LAYERS];
    size_t n = list_keys(attributes, keys);
    uint64_t hash = LII_FNV_START;

    for (size_t i = 0; i < n; i++)
        hash = lii_fnv(hash, lii_slice(keys[i], LI_Z));
    snprintf(identity, IDENTITY_TEXT, "%u %llu %016llx", (unsigned)all->n_generations,
             (unsigned long long)version->modified_ms, (unsigned long long)hash);
}

cJSON *version_read_record(runtimes *all, const li_function_info *version, const cJSON *attributes)
{
    char name[VERSION_FILE_SIZE], identity[IDENTITY_TEXT];
    cJSON *record;

    version_name_file(version, name);
    write_identity(all, version, attributes, identity);
    record = store_read(all, name);
    if (!record || strcmp(member_text(record, "Identity"), identity) == 0)
        return record;
    cJSON_Delete(record);
    errno = ENOENT;
    return NULL;
}

/* ---- publishing */

/* NULL: the code is in a package, or --layer replaces it. */
static const local_code *find_folder(runtimes *all, const char *key)
{
    const local_code *code = local_code_find(all, key);
    int is_given = strncmp(key, "arn:", 4) == 0 && layer_given(&all->context->options, key);

    return local_code_has_folder(all, code) && !is_given ? code : NULL;
}

static snapshot_source describe_folder(const local_code *code)
{
    return (snapshot_source){ code->folder, code->is_bundle ? code->path : NULL, code->saved_ns };
}

/* Returns 0, or -1 with errno. */
static int add_snapshot(runtimes *all, cJSON *part, const char *name, snapshot_source source)
{
    cJSON *snapshot = snapshot_take(all, &source);

    if (!snapshot)
        return -1;
    lii_doc_add(part, name, snapshot);
    return 0;
}

static int add_part(runtimes *all, cJSON *parts, const char *key, const local_code *code)
{
    cJSON *part = lii_doc_add_object(parts, key);

    lii_doc_add_string(part, "Subfolder", code->subfolder);
    lii_doc_add_bool(part, "IsBundle", code->is_bundle);
    if (add_snapshot(all, part, "Folder", describe_folder(code)) != 0)
        return -1;
    if (!code->packages[0] || !lii_path_exists("%s", code->packages))
        return 0;
    return add_snapshot(all, part, "Packages", (snapshot_source){ .path = code->packages });
}

/* Returns 0, or -1 with errno. A version that has only packages needs no record. */
static int write_record(runtimes *all, const li_function_info *version, const cJSON *attributes)
{
    char name[VERSION_FILE_SIZE], identity[IDENTITY_TEXT];
    cJSON *record = cJSON_CreateObject();
    cJSON *parts = lii_doc_add_object(record, "Parts");
    const char *keys[1 + MAX_LAYERS];
    size_t n = list_keys(attributes, keys);
    int result = 0;

    version_name_file(version, name);
    write_identity(all, version, attributes, identity);
    lii_doc_add_string(record, "Identity", identity);
    lii_doc_add_number(record, "CopiedMs", (double)clock_ms(CLOCK_REALTIME_COARSE));
    for (size_t i = 0; i < n && result == 0; i++) {
        const local_code *code = find_folder(all, keys[i]);

        if (code)
            result = add_part(all, parts, keys[i], code);
    }
    if (result == 0 && cJSON_GetArraySize(parts) > 0)
        result = store_write(all, name, record);
    cJSON_Delete(record);
    return result;
}

/* The events of a version whose code is incomplete wait for the missing files, which a copy would never get. */
static int is_worth_copying(runtimes *all, const cJSON *attributes)
{
    const local_code *code = local_code_find(all, member_text(attributes, "CodeSha256"));
    const char *keys[1 + MAX_LAYERS];
    size_t n = list_keys(attributes, keys);

    if ((code && local_code_is_incomplete(all, code, attributes)) || local_code_find_missing_layer(all, attributes))
        return 0;
    for (size_t i = 0; i < n; i++)
        if (find_folder(all, keys[i]))
            return 1;
    return 0;
}

/* Returns 0, or -1 with errno. */
static int add_locked(runtimes *all, const li_function_info *version, const cJSON *attributes)
{
    cJSON *record;

    if (!store_find_folder(all))
        return -1;
    record = version_read_record(all, version, attributes);
    if (!record)
        return errno == ENOENT ? write_record(all, version, attributes) : -1;
    cJSON_Delete(record);
    return 0;
}

void versions_add(runtimes *all, li_engine *engine, const li_function_info *version, int is_of_template)
{
    version_store *store = &all->versions;
    cJSON *attributes = version_read_attributes(engine, version);

    if (attributes && is_worth_copying(all, attributes)) {
        pthread_mutex_lock(&store->write_lock);
        if (!is_of_template)
            lii_intern_fini(&store->checked);
        if (add_locked(all, version, attributes) != 0)
            log_line(LI_LOG_WARN, "the code of %s:%s cannot be copied: %s", version->name, version->full_version,
                     errno == EFBIG ? "it has more than 1,000 MB or 200,000 files" : strerror(errno));
        pthread_mutex_unlock(&store->write_lock);
        store->is_sweep_due = 1;
        eventfd_write(all->context->wake_fd, 1);
    }
    cJSON_Delete(attributes);
}

void versions_begin_deployment(runtimes *all)
{
    pthread_mutex_lock(&all->versions.write_lock);
    lii_intern_fini(&all->versions.checked);
    pthread_mutex_unlock(&all->versions.write_lock);
    all->versions.is_sweep_due = 1;
}

/* ---- comparing a version with $LATEST */

/* $LATEST.PUBLISHED comes after all numbers, and counts only if there are none. */
static void note_newest(void *user, const li_function_info *version)
{
    li_function_info *newest = user;

    if (version->full_version[0] != '$' || !version_is_published(newest))
        *newest = *version;
}

int version_find_newest(li_engine *engine, const char *function, li_function_info *newest)
{
    newest->full_version[0] = '\0';
    li_version_each(engine, function, LI_Z, 0, SIZE_MAX, note_newest, newest, NULL);
    return version_is_published(newest);
}

/* The packages of a folder alternate, so an equal hash does not show that nothing was saved. */
static int was_saved_since(runtimes *all, const li_function_info *version, const cJSON *attributes)
{
    const local_code *code = find_folder(all, member_text(attributes, "CodeSha256"));
    cJSON *record = code && store_find_folder(all) ? version_read_record(all, version, attributes) : NULL;
    uint64_t saved_ms = code ? code->saved_ns / 1000000 : 0;
    int was_saved = record && (double)saved_ms > cJSON_GetNumberValue(lii_doc_get(record, "CopiedMs"));

    cJSON_Delete(record);
    return was_saved;
}

int version_is_current(runtimes *all, const li_function_info *version, const cJSON *attributes)
{
    generation *g = generation_take(all->context);
    cJSON *latest = read_latest_attributes(g->engine, version->name);
    li_function_info newest;
    int is_current = version_find_newest(g->engine, version->name, &newest);

    g->n_requests--;
    if (version->full_version[0] != '$' && strcmp(newest.full_version, version->full_version) != 0)
        is_current = 0;
    if (strcmp(member_text(latest, "CodeSha256"), member_text(attributes, "CodeSha256")) != 0)
        is_current = 0;
    if (li_private_seal_find_change(latest, attributes))
        is_current = 0;
    cJSON_Delete(latest);
    return is_current && !was_saved_since(all, version, attributes);
}

typedef struct outdated_search {
    runtimes *all;
    li_engine *engine;
    lii_intern *paths;
} outdated_search;

static int is_part_current(runtimes *all, const cJSON *part, const local_code *code)
{
    const snapshot_source folder = describe_folder(code);
    const snapshot_source packages = { .path = code->packages };
    const cJSON *copied_packages = lii_doc_get(part, "Packages");

    if (!snapshot_is_current(all, &folder, lii_doc_get(part, "Folder")))
        return 0;
    return !copied_packages || snapshot_is_current(all, &packages, copied_packages);
}

static void compare_version(const outdated_search *search, const li_function_info *version)
{
    cJSON *attributes = version_read_attributes(search->engine, version);
    cJSON *latest = read_latest_attributes(search->engine, version->name);
    cJSON *record = version_read_record(search->all, version, attributes);
    const char *keys[1 + MAX_LAYERS];
    size_t n = list_keys(latest, keys);

    for (size_t i = 0; i < n; i++) {
        const cJSON *part = lii_doc_get(lii_doc_get(record, "Parts"), keys[i]);
        const local_code *code = part ? find_folder(search->all, keys[i]) : NULL;

        if (code && !is_part_current(search->all, part, code))
            lii_intern_text(search->paths, code->path, strlen(code->path));
    }
    cJSON_Delete(record);
    cJSON_Delete(latest);
    cJSON_Delete(attributes);
}

static void compare_function(void *user, const li_function_info *function)
{
    const outdated_search *search = user;
    li_function_info version = { .size = sizeof version };

    if (li_function_describe(search->engine, function->name, LI_Z, "$LATEST.PUBLISHED", LI_Z, &version, NULL) == LI_OK)
        compare_version(search, &version);
    if (version_find_newest(search->engine, function->name, &version))
        compare_version(search, &version);
}

void versions_find_outdated(runtimes *all, li_engine *engine, lii_intern *paths)
{
    outdated_search search = { all, engine, paths };
    const char *folder = store_find_folder(all);

    if (!folder || !lii_path_exists("%s", folder))
        return;
    pthread_mutex_lock(&all->versions.write_lock);
    li_function_each(engine, NULL, 0, SIZE_MAX, compare_function, &search);
    pthread_mutex_unlock(&all->versions.write_lock);
}

/* ---- running */

/* The result belongs to the snapshot. "": there is none. */
static const char *locate(const version_store *store, cJSON *snapshot)
{
    char path[2 * PATH_TEXT];

    snprintf(path, sizeof path, "%s/%s%s", store->folder, member_text(snapshot, "Snapshot"),
             member_text(snapshot, "Path"));
    lii_doc_add_string(snapshot, "Location", path);
    return member_text(snapshot, "Location");
}

static void read_part(const version_store *store, const cJSON *recorded, version_part *part)
{
    cJSON *folder = lii_doc_get(recorded, "Folder");
    const cJSON *n_entries = lii_doc_get(folder, "Entries");

    part->key = recorded->string;
    part->original = member_text(folder, "Path");
    part->n_entries = n_entries ? (uint64_t)n_entries->valueint : 0;
    part->code.folder = locate(store, folder);
    part->code.packages = locate(store, lii_doc_get(recorded, "Packages"));
    part->code.missing = part->code.path = "";
    part->code.subfolder = member_text(recorded, "Subfolder");
    part->code.is_bundle = cJSON_IsTrue(lii_doc_get(recorded, "IsBundle"));
}

/* Takes record. */
static version_copy *open_locked(version_store *store, cJSON *record)
{
    version_copy *copy = calloc(1, sizeof *copy);
    const cJSON *part;

    cJSON_ArrayForEach(part, lii_doc_get(record, "Parts")) {
        if (copy && copy->n_parts <= MAX_LAYERS)
            read_part(store, part, &copy->parts[copy->n_parts++]);
    }
    if (!copy || !lii_doc_is_complete(record)) {
        cJSON_Delete(record);
        free(copy);
        errno = ENOMEM;
        return NULL;
    }
    copy->record = record;
    copy->is_removed = cJSON_IsTrue(lii_doc_get(record, "IsRemoved"));
    copy->next = store->open;
    copy->link = &store->open;
    if (copy->next)
        copy->next->link = &copy->next;
    store->open = copy;
    return copy;
}

/* The record is read under the lock, so that the sweep sees either the record or the open copy. */
version_copy *version_copy_open(runtimes *all, const li_function_info *version, const cJSON *attributes)
{
    version_copy *copy = NULL;
    cJSON *record;

    if (!version_is_published(version) || !all->context->options.template || !store_find_folder(all)) {
        errno = ENOENT;
        return NULL;
    }
    pthread_mutex_lock(&all->versions.lock);
    record = version_read_record(all, version, attributes);
    if (record)
        copy = open_locked(&all->versions, record);
    pthread_mutex_unlock(&all->versions.lock);
    return copy;
}

const version_part *version_copy_find(const version_copy *copy, const char *key)
{
    for (size_t i = 0; copy && i < copy->n_parts; i++)
        if (strcmp(copy->parts[i].key, key) == 0)
            return &copy->parts[i];
    return NULL;
}

void version_copy_close(runtimes *all, version_copy *copy)
{
    if (!copy)
        return;
    pthread_mutex_lock(&all->versions.lock);
    *copy->link = copy->next;
    if (copy->next)
        copy->next->link = copy->link;
    pthread_mutex_unlock(&all->versions.lock);
    cJSON_Delete(copy->record);
    free(copy);
}

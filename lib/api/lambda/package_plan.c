/* package_plan.c - li_private_zip_plan: tells the Python and Node.js packages which folders, files and symbolic links the
 * entries of a zip file become. They decompress and write the files themselves. */
#include <string.h>

#include "api/lambda/package_rules.h"
#include "base/error.h"
#include "base/private.h"
#include "json/scan.h"
#include "json/write.h"

typedef struct zip_plan {
    lii_entries seen;
    lii_intern paths;
    lii_table last; /* by the path of each file or link, the JSON text of its last entry */
    lii_json_writer files, links;
    uint64_t total; /* bytes */
    int is_windows;
} zip_plan;

static uint64_t read_number(lii_json_value entry, const char *name)
{
    int64_t number = lii_json_get_i64(entry, name, -1);

    return number < 0 ? UINT32_MAX : (uint64_t)number;
}

/* Returns the length of the whole string, which may not fit. */
static size_t read_string(lii_json_value entry, const char *name, char text[LII_ENTRY_NAME_SIZE])
{
    lii_json_value value = lii_json_get(entry, name, LI_Z);
    size_t len = 0;

    if (value.type == LII_JSON_STRING)
        len = lii_json_text(value, text, LII_ENTRY_NAME_SIZE);
    text[len < LII_ENTRY_NAME_SIZE ? len : LII_ENTRY_NAME_SIZE - 1] = '\0';
    return len;
}

/* On Windows, a colon would name a drive or an alternate data stream. */
static const char *adapt_to_windows(char *name)
{
    char *at;

    for (at = name; *at; at++)
        if (*at == '\\')
            *at = '/';
    return strchr(name, ':') ? "the entry name contains a colon, which Windows does not allow" : NULL;
}

static const char *plan_entry(zip_plan *p, lii_json_value entry, size_t index, const char *path, mode_t mode)
{
    char target[LII_ENTRY_NAME_SIZE];
    size_t len = read_string(entry, "Target", target);

    if (S_ISLNK(mode) && !lii_entries_is_safe_link(path, target, len))
        return LII_UNSAFE_LINK;
    if (S_ISLNK(mode) && !p->is_windows) {
        lii_json_open(&p->links, '{');
        lii_json_member_string(&p->links, "Path", path, LI_Z);
        lii_json_member_string(&p->links, "Target", target, len);
        lii_json_close(&p->links, '}');
    } else if (!S_ISDIR(mode)) {
        lii_json_open(&p->files, '{');
        lii_json_member_u64(&p->files, "Index", index);
        lii_json_member_string(&p->files, "Path", path, LI_Z);
        lii_json_member_u64(&p->files, "Mode", mode & 0777);
        lii_json_close(&p->files, '}');
    }
    return NULL;
}

typedef struct entry_name {
    char text[LII_ENTRY_NAME_SIZE], path[LII_ENTRY_NAME_SIZE];
    size_t len;
    mode_t mode;
} entry_name;

/* Returns what is wrong with the name, or NULL. */
static const char *read_name(const zip_plan *p, lii_json_value entry, entry_name *name)
{
    uint32_t system = (uint32_t)read_number(entry, "System");
    const char *why;

    name->path[0] = '\0';
    name->len = read_string(entry, "Name", name->text);
    why = p->is_windows ? adapt_to_windows(name->text) : NULL;
    name->mode = lii_entries_find_mode(name->text, system, (uint32_t)read_number(entry, "Attributes"));
    return why ? why : lii_entries_normalize(name->text, name->len, name->path);
}

static li_status find_last_entries(zip_plan *p, lii_json_value list, li_error *err)
{
    lii_json_value entry;
    entry_name name;
    size_t at = 0;

    while (lii_json_next(list, &at, NULL, &entry)) {
        const char *path;

        if (read_name(p, entry, &name) || S_ISDIR(name.mode))
            continue;
        path = lii_intern_text(&p->paths, name.path, strlen(name.path));
        if (!path || lii_table_put(&p->last, path, strlen(path), (void *)(uintptr_t)entry.ptr, NULL) != LI_OK)
            return lii_no_memory(err, "the entries of a zip file");
    }
    return LI_OK;
}

/* The last entry with a path replaces the earlier ones, as with `unzip -o`. The server refuses such a zip file. */
static li_status add_to_plan(zip_plan *p, lii_json_value entry, size_t index, li_error *err)
{
    entry_name name;
    const char *why = read_name(p, entry, &name);

    if (!why && !S_ISDIR(name.mode) && lii_table_get(&p->last, name.path, strlen(name.path)) != entry.ptr)
        return LI_OK;
    if (!why)
        why = lii_entries_add(&p->seen, name.text, name.len, name.mode, name.path);
    if (!why && name.path[0])
        why = plan_entry(p, entry, index, name.path, name.mode);
    if (why)
        return lii_entries_refuse(err, name.text, why);
    p->total += read_number(entry, "Size");
    if (p->total > LII_UNZIPPED_MAX)
        return lii_entries_refuse_size(err, name.text);
    return LI_OK;
}

/* All folders come before the first link, so nothing is created through a link, even where names ignore case. */
static li_status write_plan(const zip_plan *p, const li_writer *to, li_error *err)
{
    lii_table_slot *slot;
    lii_json_writer folders;
    li_status status;
    lii_buf text;
    size_t i;

    lii_buf_init(&text, &lii_malloc_allocator);
    lii_buf_add_z(&text, "{\"Folders\":[");
    lii_json_begin(&folders, &text);
    for (i = 0; (slot = lii_table_next(&p->seen.folders.table, &i)) != NULL; i++)
        lii_json_string(&folders, slot->key, slot->key_len);
    lii_buf_add_z(&text, "],\"Files\":[");
    lii_buf_add(&text, p->files.out->data, p->files.out->len);
    lii_buf_add_z(&text, "],\"Links\":[");
    lii_buf_add(&text, p->links.out->data, p->links.out->len);
    lii_buf_add_z(&text, "]}");
    if (text.status != LI_OK || p->files.out->status != LI_OK || p->links.out->status != LI_OK)
        status = lii_no_memory(err, "the entries of a zip file");
    else
        status = to->write(to->self, text.data, text.len);
    lii_buf_fini(&text);
    return status;
}

li_status li_private_zip_plan(const char *entries, int is_windows, const li_writer *plan, li_error *err)
{
    zip_plan p = { .is_windows = is_windows };
    li_status status = lii_json_validate(entries, strlen(entries), err);
    lii_json_value list, entry;
    lii_buf files, links;
    size_t index;
    size_t at = 0;

    if (status != LI_OK)
        return status;
    list = lii_json_root(entries, strlen(entries));
    lii_entries_init(&p.seen);
    lii_intern_init(&p.paths, &lii_malloc_allocator);
    lii_table_init(&p.last, &lii_malloc_allocator);
    lii_buf_init(&files, &lii_malloc_allocator);
    lii_buf_init(&links, &lii_malloc_allocator);
    lii_json_begin(&p.files, &files);
    lii_json_begin(&p.links, &links);
    status = find_last_entries(&p, list, err);
    for (index = 0; status == LI_OK && lii_json_next(list, &at, NULL, &entry); index++)
        status = add_to_plan(&p, entry, index, err);
    if (status == LI_OK)
        status = lii_entries_check_all(&p.seen, err);
    if (status == LI_OK)
        status = write_plan(&p, plan, err);
    lii_buf_fini(&files);
    lii_buf_fini(&links);
    lii_table_fini(&p.last);
    lii_intern_fini(&p.paths);
    lii_entries_fini(&p.seen);
    return status;
}

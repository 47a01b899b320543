/* packages.c - stores the code packages of a cluster in its database, fetches them, and removes those that nothing
 * uses. */
#include "api/packages.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/shelf.h"
#include "base/alloc.h"
#include "base/slice.h"

/* A chunk is written in a transaction of its own, so that a large package does not hold up the server's events. */
enum { PACKAGE_CHUNK = 2 << 20, PACKAGE_GRACE_MS = 600000, PACKAGE_KEY = LII_SHELF_NAME + 24 };
static const char chunk_table[] = "package", info_table[] = "package-info";

typedef struct package_info {
    char name[LII_SHELF_NAME];
    unsigned long long size, is_complete, unused_since_ms; /* 0: it is used */
} package_info;

static void read_package_info(void *user, const char *data, size_t len)
{
    package_info *info = user;
    char text[80];
    char *at = text;

    snprintf(text, sizeof text, "%.*s", (int)(len < sizeof text ? len : 0), data);
    info->size = strtoull(at, &at, 10);
    info->is_complete = strtoull(at, &at, 10);
    info->unused_since_ms = strtoull(at, &at, 10);
}

static li_status find_package(const li_store *store, const char *name, package_info *info)
{
    snprintf(info->name, sizeof info->name, "%s", name);
    return store->ops->get(store->self, lii_slice(info_table, LI_Z), lii_slice(name, LI_Z), read_package_info, info);
}

/* value.ptr NULL removes the row. */
static li_status write_package_row(const li_store *store, const char *table, const char *key, li_slice value,
                                   li_error *err)
{
    const li_store_change change = { lii_slice(table, LI_Z), lii_slice(key, LI_Z), value, value.ptr == NULL, 0 };

    return store->ops->write(store->self, &change, 1, err);
}

static li_status write_package_info(const li_store *store, const package_info *info, li_error *err)
{
    char text[80];

    snprintf(text, sizeof text, "%llu %llu %llu", info->size, info->is_complete, info->unused_since_ms);
    return write_package_row(store, info_table, info->name, lii_slice(text, LI_Z), err);
}

static const char *chunk_key(const char *name, unsigned long long offset, char out[PACKAGE_KEY])
{
    snprintf(out, PACKAGE_KEY, "%s/%llu", name, offset / PACKAGE_CHUNK);
    return out;
}

/* The row of package-info comes first, so that the chunks of an interrupted upload are collected. */
li_status lii_packages_put(const li_store *store, const char *name, const char *data, size_t len, li_error *err)
{
    package_info info = { "", len, 0, 0 };
    char key[PACKAGE_KEY];
    li_status status;
    size_t at;

    snprintf(info.name, sizeof info.name, "%s", name);
    status = write_package_info(store, &info, err);
    for (at = 0; status == LI_OK && at < len; at += PACKAGE_CHUNK) {
        size_t chunk_len = len - at < PACKAGE_CHUNK ? len - at : PACKAGE_CHUNK;

        status = write_package_row(store, chunk_table, chunk_key(name, at, key), lii_slice(data + at, chunk_len), err);
    }
    info.is_complete = 1;
    if (status != LI_OK)
        return status;
    return write_package_info(store, &info, err);
}

li_status lii_packages_get(const li_store *store, const char *name, lii_buf *out)
{
    size_t before = out->len;
    char key[PACKAGE_KEY];
    unsigned long long at;
    package_info info;
    li_status status = find_package(store, name, &info);

    for (at = 0; status == LI_OK && at < info.size; at += PACKAGE_CHUNK)
        status = store->ops->get(store->self, lii_slice(chunk_table, LI_Z), lii_slice(chunk_key(name, at, key), LI_Z),
                                 lii_buf_collect, out);
    if (status == LI_OK)
        status = out->status;
    if (status == LI_OK && out->len - before != info.size)
        status = LI_E_CORRUPT;
    if (status != LI_OK)
        out->len = before;
    return status;
}

li_status lii_packages_claim(const li_store *store, const char *name, size_t *len)
{
    package_info info;
    li_status status = find_package(store, name, &info);

    if (status != LI_OK || !info.is_complete)
        return status != LI_OK ? status : LI_E_NOT_FOUND;
    *len = (size_t)info.size;
    if (info.unused_since_ms == 0)
        return LI_OK;
    info.unused_since_ms = 0;
    return write_package_info(store, &info, NULL);
}

/* ---- all packages */

static int32_t list_package(void *user, li_slice key, li_slice value)
{
    package_info info;

    snprintf(info.name, sizeof info.name, "%.*s", (int)key.len, key.ptr);
    read_package_info(&info, value.ptr, value.len);
    return lii_buf_add(user, (const char *)&info, sizeof info) != LI_OK;
}

/* It is marked as incomplete first and its row goes last, so that an interrupted removal is finished later. */
static void remove_package(const li_store *store, package_info *info)
{
    const li_slice none = { NULL, 0 };
    char key[PACKAGE_KEY];
    unsigned long long at;
    li_status status;

    info->is_complete = 0;
    status = write_package_info(store, info, NULL);
    for (at = 0; status == LI_OK && at < info->size; at += PACKAGE_CHUNK)
        status = write_package_row(store, chunk_table, chunk_key(info->name, at, key), none, NULL);
    if (status == LI_OK)
        write_package_row(store, info_table, info->name, none, NULL);
}

void lii_packages_collect(const li_store *store, uint64_t now_ms, int (*is_used)(void *user, const char *name),
                          void *user)
{
    package_info info;
    lii_buf all;
    size_t at;

    lii_buf_init(&all, &lii_malloc_allocator);
    store->ops->each(store->self, lii_slice(info_table, LI_Z), list_package, &all);
    for (at = 0; at + sizeof info <= all.len; at += sizeof info) {
        int is_needed;

        memcpy(&info, all.data + at, sizeof info);
        is_needed = is_used(user, info.name);
        if (is_needed != (info.unused_since_ms == 0)) {
            info.unused_since_ms = is_needed ? 0 : now_ms;
            write_package_info(store, &info, NULL);
        } else if (!is_needed && now_ms > info.unused_since_ms + PACKAGE_GRACE_MS) {
            remove_package(store, &info);
        }
    }
    lii_buf_fini(&all);
}

static int32_t count_package(void *user, li_slice key, li_slice value)
{
    package_info info;

    (void)key;
    read_package_info(&info, value.ptr, value.len);
    if (info.is_complete && info.unused_since_ms == 0)
        *(uint64_t *)user += info.size;
    return 0;
}

uint64_t lii_packages_bytes(const li_store *store)
{
    uint64_t bytes = 0;

    store->ops->each(store->self, lii_slice(info_table, LI_Z), count_package, &bytes);
    return bytes;
}

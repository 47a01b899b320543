/* unpacked.c - packages of code as folders, one for all programs that run it: made for the first, removed when nobody
 * needs it. */
#include "api/unpack.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/lambda/function.h"
#include "api/request.h"
#include "base/error.h"
#include "base/format/names.h"
#include "base/io.h"
#include "base/os.h"

enum { PLACE = 3000, PATH = 4096 };
static const char prefix[] = "lambdainvoke-code-";

struct lii_unpacked {
    _Atomic unsigned n_users; /* the API, and each li_api_code */
    char *directory;
    struct {
        pthread_mutex_t lock;
        char place[PLACE]; /* the folder of this process; "": none yet */
        int fd;            /* of it; locked as long as we live */
        lii_table codes;   /* by name */
    } locked;
};

struct li_api_code {
    lii_unpacked *all;
    char name[LII_SHELF_NAME]; /* that of its zip */
    char path[PATH];
    unsigned n_users; /* under all->locked.lock */
    int is_unwanted;  /* the same: it goes with the last user */
    struct {
        pthread_mutex_t lock; /* held while it is unpacked: others wait for that */
        int is_there;
    } files;
};

/* ---- folders */

/* A process holds the lock of its folder, so one that can be locked was left by a process that was killed. */
static void remove_if_left(void *directory, const char *name)
{
    char path[PATH];
    int fd;

    if (strncmp(name, prefix, sizeof prefix - 1) != 0 ||
        snprintf(path, sizeof path, "%s/%s", (const char *)directory, name) >= (int)sizeof path)
        return;
    fd = lii_os_lock_folder(path);
    if (fd >= 0) {
        lii_unpack_remove(path);
        lii_os_close(fd);
    }
}

/* The folder of this process. Another one that is starting may take it for left over before it is locked: then there is
 * a next one. */
static li_status make_place_locked(lii_unpacked *all, li_error *err)
{
    char *temporary, directory[PLACE - sizeof prefix - 7];
    const char *parent = "/tmp";
    int i, got;

    if (!LII_OS_CAN_UNPACK)
        return lii_os_lacks(err, "unpacking a code package", "run the function from its source folder");
    temporary = lii_os_variable("TMPDIR");
    if (all->directory[0])
        parent = all->directory;
    else if (temporary && temporary[0])
        parent = temporary;
    got = lii_os_resolve(parent, directory, sizeof directory);
    free(temporary);
    if (got < 0)
        return lii_unpack_failed(-got, err);
    lii_os_list(directory, remove_if_left, directory);
    for (i = 0; i < 10 && all->locked.fd < 0; i++) {
        snprintf(all->locked.place, PLACE, "%s/%sXXXXXX", directory, prefix);
        got = lii_os_temporary_folder(all->locked.place);
        if (got < 0)
            return lii_unpack_failed(-got, err);
        all->locked.fd = lii_os_lock_folder(all->locked.place);
    }
    if (all->locked.fd < 0)
        return lii_unpack_failed(-all->locked.fd, err);
    return LI_OK;
}

/* ---- who uses what */

static void delete_code(li_api_code *code)
{
    pthread_mutex_destroy(&code->files.lock);
    lii_free(&lii_malloc_allocator, code);
}

static void release(lii_unpacked *all)
{
    lii_table_slot *slot;
    size_t i;

    if (atomic_fetch_sub(&all->n_users, 1) > 1)
        return;
    for (i = 0; (slot = lii_table_next(&all->locked.codes, &i)) != NULL; i++)
        delete_code(slot->value);
    lii_table_fini(&all->locked.codes);
    if (all->locked.fd >= 0) {
        lii_unpack_remove(all->locked.place);
        lii_os_close(all->locked.fd);
    }
    pthread_mutex_destroy(&all->locked.lock);
    lii_free(&lii_malloc_allocator, all->directory);
    lii_free(&lii_malloc_allocator, all);
}

lii_unpacked *lii_unpacked_new(li_slice directory)
{
    lii_unpacked *all = lii_calloc(&lii_malloc_allocator, 1, sizeof *all);

    if (!all)
        return NULL;
    all->directory = lii_copy_text(&lii_malloc_allocator, directory.ptr ? directory.ptr : "", directory.len);
    if (!all->directory) {
        lii_free(&lii_malloc_allocator, all);
        return NULL;
    }
    all->n_users = 1;
    all->locked.fd = -1;
    pthread_mutex_init(&all->locked.lock, NULL);
    lii_table_init(&all->locked.codes, &lii_malloc_allocator);
    return all;
}

void lii_unpacked_free(lii_unpacked *all)
{
    if (all)
        release(all);
}

static void forget_locked(li_api_code *code)
{
    lii_table_remove(&code->all->locked.codes, code->name, strlen(code->name));
    lii_unpack_remove(code->path);
    delete_code(code);
}

void lii_unpacked_sweep(lii_unpacked *all, lii_shelf *shelf)
{
    lii_table_slot *slot;
    size_t i;

    pthread_mutex_lock(&all->locked.lock);
    for (i = 0; (slot = lii_table_next(&all->locked.codes, &i)) != NULL; i++) {
        li_api_code *code = slot->value;

        code->is_unwanted = !lii_shelf_has_kept(shelf, code->name);
        if (code->is_unwanted && code->n_users == 0)
            forget_locked(code);
    }
    pthread_mutex_unlock(&all->locked.lock);
}

/* The entry of a name, made when there is none, with one more user. */
static li_status take_locked(lii_unpacked *all, const char *name, li_api_code **out, li_error *err)
{
    li_api_code *code = lii_table_get(&all->locked.codes, name, strlen(name));
    li_status status = LI_OK;

    if (all->locked.fd < 0)
        status = make_place_locked(all, err);
    if (status != LI_OK)
        return status;
    if (!code) {
        code = lii_calloc(&lii_malloc_allocator, 1, sizeof *code);
        if (!code)
            return lii_no_memory(err, "code");
        code->all = all;
        snprintf(code->name, sizeof code->name, "%s", name);
        snprintf(code->path, sizeof code->path, "%s/%.*s", all->locked.place, (int)strcspn(name, "."), name);
        pthread_mutex_init(&code->files.lock, NULL);
        if (lii_table_put(&all->locked.codes, code->name, strlen(code->name), code, NULL) != LI_OK) {
            delete_code(code);
            return lii_no_memory(err, "code");
        }
    }
    code->n_users++;
    atomic_fetch_add(&all->n_users, 1);
    *out = code;
    return LI_OK;
}

static li_status refuse_unknown(li_slice hash, li_error *err)
{
    return lii_fail(err, LI_E_NOT_FOUND, LI_DETAIL_NONE, "code", LI_Z, "No code package with the hash %.*s is stored",
                    LII_TEXT(hash));
}

/* Who comes meanwhile waits until it is done. */
static li_status unpack_once(li_api *api, li_api_code *code, li_error *err)
{
    li_status status = LI_OK;
    lii_buf zip;
    int is_new;

    pthread_mutex_lock(&code->files.lock);
    is_new = !code->files.is_there;
    if (is_new) {
        lii_buf_init(&zip, &lii_malloc_allocator);
        status = lii_shelf_get(&api->shelf, code->name, &zip);
        if (status == LI_OK)
            status = lii_unpack(code->path, zip.data, zip.len, err);
        else
            status =
                lii_fail(err, status, LI_DETAIL_NONE, "code", LI_Z, "Code cannot be read: %s", li_strerror(status));
        lii_buf_fini(&zip);
        code->files.is_there = status == LI_OK;
    }
    pthread_mutex_unlock(&code->files.lock);
    if (is_new && status == LI_OK)
        lii_code_fetched(api);
    return status;
}

li_status li_api_code_open(li_api *api, const char *sha256, size_t len, li_api_code **out, li_error *err)
{
    li_slice hash = lii_slice(sha256, len);
    char arn[340], text[48], name[LII_SHELF_NAME];
    li_api_code *code = NULL;
    li_status status;

    if (!api || !sha256 || !out)
        return lii_is_null(err, "api, sha256 or code");
    snprintf(arn, sizeof arn, "%.*s", (int)(hash.len < sizeof arn ? hash.len : 0), hash.ptr);
    snprintf(text, sizeof text, "%.47s", strlen(arn) < sizeof text ? arn : "");
    if (lii_looks_like_arn(arn, LI_Z))
        status = lii_layer_hash(api, arn, text);
    else
        status = LI_OK;
    if (status != LI_OK)
        return lii_fail(err, status, LI_DETAIL_NONE, "code", LI_Z, "The layer %s cannot be read: %s", arn,
                        li_strerror(status));
    lii_code_name(text, name);
    /* a folder that is there needs no database */
    if (api->shelf.shared.ops && !text[0])
        return refuse_unknown(hash, err);
    if (!api->shelf.shared.ops && !lii_shelf_has(&api->shelf, name, NULL))
        return refuse_unknown(hash, err);
    pthread_mutex_lock(&api->unpacked->locked.lock);
    status = take_locked(api->unpacked, name, &code, err);
    pthread_mutex_unlock(&api->unpacked->locked.lock);
    if (!code)
        return status;
    status = unpack_once(api, code, err);
    if (status == LI_OK)
        *out = code;
    else
        li_api_code_close(code);
    if (status == LI_E_NOT_FOUND)
        return refuse_unknown(hash, err);
    return status;
}

const char *li_api_code_get_path(const li_api_code *code)
{
    return code->path;
}

void li_api_code_close(li_api_code *code)
{
    lii_unpacked *all = code ? code->all : NULL;

    if (!code)
        return;
    pthread_mutex_lock(&all->locked.lock);
    if (--code->n_users == 0 && (code->is_unwanted || !code->files.is_there))
        forget_locked(code);
    pthread_mutex_unlock(&all->locked.lock);
    release(all);
}

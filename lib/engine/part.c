/* part.c - backends by the scheme of a URI. */
#include <errno.h>
#include <stdio.h>

#include <lambdainvoke/part.h>

#include "base/log.h"
#include "base/os.h"
#include "base/part_size.h"
#include "base/redact.h"
#include "engine/extend.h"

static li_status open_memory(const li_allocator *allocator, li_queue *queue, li_store *store, li_error *err)
{
    li_queue q = { NULL, NULL };
    li_store s = { NULL, NULL };
    li_status status = queue ? li_queue_memory_new(allocator, &q) : LI_OK;

    if (status == LI_OK && store)
        status = li_store_memory_new(allocator, &s);
    if (status != LI_OK) {
        if (q.ops)
            q.ops->free(q.self);
        return lii_no_memory(err, "a queue in memory");
    }
    if (queue)
        *queue = q;
    if (store)
        *store = s;
    return LI_OK;
}

li_status li_part_open(const li_part *const *parts, size_t n_parts, const char *uri, size_t uri_len,
                       const li_allocator *allocator, li_queue *queue, li_store *store, li_error *err)
{
    li_slice text = lii_slice(uri, uri_len);
    const char *colon = text.len ? memchr(text.ptr, ':', text.len) : NULL;
    li_slice scheme = lii_piece(text.ptr, colon ? (size_t)(colon - text.ptr) : text.len);
    size_t i, k;

    if (lii_slice_is(scheme, "memory"))
        return open_memory(allocator, queue, store, err);
    for (i = 0; i < n_parts; i++)
        for (k = 0; k < parts[i]->n_schemes; k++)
            if (lii_slice_is(scheme, parts[i]->schemes[k].scheme))
                return lii_redact_error(err, parts[i]->schemes[k].open(text, allocator, queue, store, err), text);
    lii_fail(err, LI_E_NOTSUP, LI_DETAIL_NONE, text.ptr, text.len,
             "no part knows \"%.*s:\"; there is memory: and what parts bring, like sqlite:FILE", LII_TEXT(scheme));
    return lii_redact_error(err, LI_E_NOTSUP, text);
}

li_status li_engine_connect(li_engine *engine, const li_part *part, const li_endpoint *endpoints, size_t n, li_error *err)
{
    li_status status;
    size_t i;

    if (!engine || !part || (n > 0 && !endpoints))
        return lii_is_null(err, !engine ? "engine" : !part ? "part" : "endpoints");
    status = lii_engine_check_fork(engine, err);
    if (status == LI_OK)
        status = lii_part_check_size(part, err);
    if (status != LI_OK)
        return status;
    if (!part->connect || !part->services)
        return lii_error(err, LI_E_NOTSUP, LI_DETAIL_NONE, part->name,
                         "the library \"%s\" has no service clients; use li_part_open to open a queue or a store", part->name);
    for (i = 0; i < n; i++) {
        li_slice service = lii_measured(endpoints[i].service);

        if (lii_word_place(part->services, ' ', service) < 0)
            return lii_fail(err, LI_E_NOTSUP, LI_DETAIL_NONE, service.ptr, service.len,
                            "the library \"%s\" has no client for the service \"%.*s\"; it has: %s", part->name, LII_TEXT(service), part->services);
    }
    return n > 0 ? part->connect(engine, endpoints, n, err) : LI_OK;
}

void li_part_log(const li_engine *engine, int32_t level, const char *text)
{
    if (engine && text)
        lii_log(lii_engine_logger(engine), level, "%s", text);
}

li_status li_part_open_data(const li_part *const *parts, size_t n_parts, const char *queue_uri, const char *directory,
                            const li_allocator *allocator, li_queue *queue, li_store *store, li_error *err)
{
    static const li_queue no_queue = { NULL, NULL };
    static const li_store no_store = { NULL, NULL };
    size_t len = directory ? strlen(directory) : 0;
    char uri[4096];
    li_status status = LI_OK;
    int n, got;

    *queue = no_queue;
    *store = no_store;
    if (directory) {
        if (len > 0 && (unsigned char)directory[len - 1] <= ' ' && !lii_os_name_exists(directory))
            status = lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, directory, len,
                              "\"%.200s\": the name of a new directory must not end with a space", directory);
        else if ((got = lii_os_mkdir(directory, 0700)) < 0 && got != -EEXIST)
            status = lii_error(err, got == -EACCES || got == -EROFS ? LI_E_DENIED : LI_E_IO, LI_DETAIL_NONE, directory,
                               "cannot create %.300s: %s", directory, strerror(-got));
        if (status != LI_OK)           /* --data may have been given a URI that was meant for --queue */
            return lii_redact_error(err, status, lii_slice(directory, len));
        n = snprintf(uri, sizeof uri, "sqlite:%s/lambdainvoke.db", directory);
        if (n < 0 || (size_t)n >= sizeof uri)
            return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "directory", "the directory's name is too long");
        status = li_part_open(parts, n_parts, uri, LI_Z, allocator, queue_uri ? NULL : queue, store, err);
    }
    if (status == LI_OK && queue_uri)
        status = li_part_open(parts, n_parts, queue_uri, LI_Z, allocator, queue, NULL, err);
    if (status != LI_OK && store->ops) {
        store->ops->free(store->self);
        *store = no_store;
    }
    return status;
}

/* code_store.c - the zip files of functions and layers. A file is checked, stored on the shelf under its hash, and
 * removed when no version uses it any more. code.c and layers.c have the operations that call this. */
#include <stdio.h>

#include "api/lambda/function.h"
#include "api/lambda/package.h"
#include "base/error.h"
#include "json/scan.h"

static void read_hash(void *user, const char *json, size_t len)
{
    lii_json_value hash = lii_json_get(lii_json_root(json, len), "CodeSha256", LI_Z);

    char *out = user;

    if (hash.type == LII_JSON_STRING && hash.len < 48)
        out[lii_json_text(hash, out, 47)] = '\0';
}

void lii_code_sha256(li_engine *engine, const li_function_info *f, char out[48])
{
    memcpy(out, LII_CODE_SHA256, sizeof LII_CODE_SHA256);
    li_function_get_attributes(engine, f->name, LI_Z, f->full_version, LI_Z, read_hash, out, NULL);
}

void lii_code_url(const lii_request *request, const char *hash, char *out, size_t size)
{
    char name[LII_SHELF_NAME];

    lii_code_name(hash, name);
    snprintf(out, size, "%s://%.*s/_lambdainvoke/code/%s", lii_request_scheme(request), LII_TEXT_OF(request->host),
             name);
}

static void write_image(void *user, const char *json, size_t len)
{
    lii_json_value uri = lii_json_get(lii_json_root(json, len), "ImageUri", LI_Z);
    lii_json_writer *w = user;

    if (uri.type != LII_JSON_STRING)
        return;
    lii_json_member_string(w, "RepositoryType", "ECR", LI_Z);
    lii_json_member_raw(w, "ImageUri", uri.ptr, uri.len);
    lii_json_member_raw(w, "ResolvedImageUri", uri.ptr, uri.len);
}

void lii_code_location(lii_request *request, const li_function_info *f, lii_json_writer *w)
{
    char hash[48];
    char url[400] = "";
    size_t len = request->out.len;

    li_function_get_attributes(request->engine, f->name, LI_Z, f->full_version, LI_Z, write_image, w, NULL);
    if (request->out.len > len)
        return;
    lii_code_sha256(request->engine, f, hash);
    if (strcmp(hash, LII_CODE_SHA256) != 0)
        lii_code_url(request, hash, url, sizeof url);
    lii_json_member_string(w, "RepositoryType", "S3", LI_Z);
    lii_json_member_string(w, "Location", url, LI_Z);
}

/* ---- garbage collection */

static void mark_version(void *user, const li_function_info *info)
{
    li_api *api = user;
    char hash[48];

    lii_code_sha256(api->engine, info, hash);
    lii_code_mark(api, hash);
    api->sweep.n_versions++;
}

static void mark_function(void *user, const li_function_info *info)
{
    li_api *api = user;

    li_version_each(api->engine, info->name, LI_Z, 0, SIZE_MAX, mark_version, api, NULL);
}

void lii_code_sweep(li_api *api)
{
    api->sweep.n_versions = api->sweep.n_changes = 0;
    if (!api->shelf.shared.ops && lii_shelf_bytes(&api->shelf) == 0)
        return;
    li_function_each(api->engine, NULL, 0, SIZE_MAX, mark_function, api);
    lii_layers_mark(api);
    lii_shelf_sweep(&api->shelf);
    lii_unpacked_sweep(api->unpacked, &api->shelf);
}

/* A sweep visits every version, so with many versions it waits for as many changes as pay for it. The unused code that
 * remains meanwhile is that of at most one version in VISITS_PER_CHANGE. */
static int is_sweep_due(li_api *api)
{
    enum { VISITS_PER_CHANGE = 8, FEW_VERSIONS = 32 };

    return ++api->sweep.n_changes * VISITS_PER_CHANGE >= api->sweep.n_versions || api->sweep.n_versions <= FEW_VERSIONS;
}

static void collect_code(li_api *api)
{
    if (lii_layers_refresh(api) != LI_OK)
        return;
    lii_code_sweep(api);
    lii_shelf_collect(&api->shelf, li_engine_now_ms(api->engine));
}

void lii_code_released(li_api *api)
{
    if (is_sweep_due(api))
        collect_code(api);
}

/* The change that brought this code was made on another server, so no sweep has removed the folders that it
 * replaces. */
void lii_code_fetched(li_api *api)
{
    if (!api->shelf.shared.ops || pthread_mutex_trylock(&api->changing) != 0)
        return;
    if (is_sweep_due(api))
        lii_code_sweep(api);
    pthread_mutex_unlock(&api->changing);
}

/* ---- new code */

static void measure(li_api *api, const char *hash, li_slice zip)
{
    snprintf(api->unzipped.hash, sizeof api->unzipped.hash, "%s", hash);
    api->unzipped.bytes = lii_package_unzipped_size(zip.ptr, zip.len);
}

uint64_t lii_code_unzipped_size(li_api *api, const char *hash)
{
    char name[LII_SHELF_NAME];
    lii_buf zip;

    if (strcmp(api->unzipped.hash, hash) != 0) {
        lii_code_name(hash, name);
        lii_buf_init(&zip, &lii_malloc_allocator);
        if (lii_shelf_get(&api->shelf, name, &zip) == LI_OK)
            measure(api, hash, lii_slice(zip.data, zip.len));
        lii_buf_fini(&zip);
    }
    return strcmp(api->unzipped.hash, hash) == 0 ? api->unzipped.bytes : 0;
}

li_status lii_code_keep(const lii_request *request, li_slice zip, int is_dry, char hash[48], li_error *err)
{
    li_api *api = request->api;
    char name[LII_SHELF_NAME];
    li_status status;

    lii_package_hash(zip.ptr, zip.len, hash);
    lii_code_name(hash, name);
    if (lii_shelf_has(&api->shelf, name, NULL)) /* it was checked when it came */
        return LI_OK;
    status = lii_package_check(zip.ptr, zip.len, err);
    /* A build without minizip can neither check nor unpack a package. It still accepts the host's own, so that
     * templates can be applied. */
    if (status != LI_OK && !(status == LI_E_NOTSUP && request->given.flags & LI_API_OF_HOST))
        return status;
    if (!hash[0])
        return lii_no_memory(err, "code");
    measure(api, hash, zip);
    if (is_dry)
        return LI_OK;
    status = lii_shelf_put(&api->shelf, name, zip.ptr, zip.len, 0, err);
    if (status != LI_E_FULL && status != LI_E_NOSPC)
        return status;
    collect_code(api);
    /* The packages of a template may together be larger than the memory that clients can fill. */
    return lii_shelf_put(&api->shelf, name, zip.ptr, zip.len, (request->given.flags & LI_API_OF_HOST) != 0, err);
}

void lii_code_reply(lii_request *request, int32_t http, li_status status, const li_error *err)
{
    if (status == LI_E_FULL)
        lii_reply_error(request, 400, "CodeStorageExceededException", "User", "%s", err->text);
    else if (status == LI_E_CORRUPT || status == LI_E_NOTSUP)
        lii_reply_error(request, 400, "InvalidParameterValueException", "User", "%s", err->text);
    else
        lii_reply_result(request, http, status, err);
}

/* layer_index.c - the list of all layer versions. It is one document, {"NAME":{"Next":3,"Versions":{"2":{…}}}}, held in
 * memory and in a file of the shelf. li_api.changing protects both.
 *
 * A cluster has a row for each version instead of the file. The row of a deleted version stays, empty, so that its
 * number is not used again. */
#include <cjson/cJSON.h>
#include <stdio.h>
#include <stdlib.h>

#include "api/lambda/function.h"
#include "api/lambda/package.h"
#include "base/error.h"
#include "base/format/names.h"
#include "base/shared.h"
#include "json/document.h"

enum { DOCUMENT_MAX = 16 << 20 };
static const char file[] = "layers.json", layer_table[] = "layer";

/* ---- in a cluster: the key of a row is NAME:NUMBER, with ten digits */

typedef struct layer_reader {
    cJSON *all, *last;
    li_status status;
} layer_reader;

/* Takes version. */
static li_status add_layer_row(layer_reader *reader, li_slice key, cJSON *version)
{
    char text[200], name[160];
    unsigned long number;

    snprintf(text, sizeof text, "%.*s", LII_TEXT_OF(key));
    number = strtoul(lii_layer_name_in(text, name), NULL, 10);
    if (!reader->last || strcmp(reader->last->string, name) != 0) {
        reader->last = lii_doc_add_object(reader->all, name);
        lii_doc_add_number(reader->last, "Next", 1);
        lii_doc_add_object(reader->last, "Versions");
        if (!lii_doc_is_complete(reader->last)) {
            cJSON_Delete(version);
            return LI_E_NOMEM;
        }
    }
    cJSON_SetNumberHelper(lii_doc_get(reader->last, "Next"), (double)number + 1);
    if (!version->child) { /* the version was deleted */
        cJSON_Delete(version);
        return LI_OK;
    }
    snprintf(text, sizeof text, "%lu", number);
    if (!lii_doc_add(lii_doc_get(reader->last, "Versions"), text, version))
        return LI_E_NOMEM;
    return LI_OK;
}

static int32_t read_layer_row(void *user, li_slice key, li_slice value)
{
    layer_reader *reader = user;
    cJSON *version;

    if (lii_doc_parse(value.ptr, value.len, &version) == LI_E_NOMEM) {
        reader->status = LI_E_NOMEM;
    } else if (cJSON_IsObject(version)) {
        reader->status = add_layer_row(reader, key, version);
    } else {
        cJSON_Delete(version);
        reader->status = LI_E_CORRUPT;
    }
    return reader->status != LI_OK;
}

li_status lii_layers_refresh(li_api *api)
{
    const li_store *store = &api->shelf.shared;
    layer_reader reader = { NULL, NULL, LI_OK };
    li_status status;

    if (!store->ops)
        return LI_OK;
    reader.all = cJSON_CreateObject();
    if (reader.all)
        status = store->ops->each(store->self, lii_slice(layer_table, LI_Z), read_layer_row, &reader);
    else
        status = LI_E_NOMEM;
    if (status != LI_OK || reader.status != LI_OK) {
        cJSON_Delete(reader.all);
        return status != LI_OK ? status : reader.status;
    }
    cJSON_Delete(api->layers);
    api->layers = reader.all;
    return LI_OK;
}

int lii_layers_lock(lii_request *request)
{
    li_status status;

    pthread_mutex_lock(&request->api->changing);
    status = lii_layers_refresh(request->api);
    if (status == LI_OK)
        return 0;
    pthread_mutex_unlock(&request->api->changing);
    lii_reply_status(request, status, NULL);
    return -1;
}

/* If another server has published this number first, the write fails with LI_E_CONFLICT. */
static li_status save_layer_row(const li_store *store, const char *name, const char *number, const cJSON *version,
                                int is_new, li_error *err)
{
    char key[200];
    char *text = NULL;
    li_store_change change = {
        lii_slice(layer_table, LI_Z), { key, 0 }, lii_slice("{}", LI_Z), 0, is_new ? LII_ROW_IS_NEW : 0
    };
    li_status status;

    change.key.len = (size_t)snprintf(key, sizeof key, "%.160s:%010lu", name, strtoul(number, NULL, 10));
    if (version) {
        text = cJSON_PrintUnformatted(version);
        if (!text)
            return lii_no_memory(err, "layers");
        change.value = lii_slice(text, LI_Z);
    }
    status = store->ops->write(store->self, &change, 1, err);
    cJSON_free(text);
    return status;
}

/* ---- the file */

li_status lii_layers_open(li_api *api)
{
    li_status status;
    lii_buf text;

    if (api->shelf.shared.ops)
        return lii_layers_refresh(api);
    lii_buf_init(&text, &lii_malloc_allocator);
    status = lii_shelf_get(&api->shelf, file, &text);
    if (status == LI_OK)
        status = lii_doc_parse(text.data, text.len, &api->layers);
    else if (status == LI_E_NOT_FOUND)
        status = lii_doc_parse("{}", 2, &api->layers);
    lii_buf_fini(&text);
    if (status == LI_E_JSON || (status == LI_OK && !cJSON_IsObject(api->layers)))
        return LI_E_CORRUPT;
    return status;
}

static li_status save_layer_file(li_api *api, li_error *err)
{
    char *text = cJSON_PrintUnformatted(api->layers);
    li_status status;

    if (!text)
        return lii_no_memory(err, "layers");
    if (strlen(text) > DOCUMENT_MAX)
        status = lii_fail(err, LI_E_FULL, LI_DETAIL_NONE, file, LI_Z,
                          "the descriptions of the layer versions exceed their storage limit");
    else
        status = lii_shelf_replace(&api->shelf, file, text, strlen(text), err);
    cJSON_free(text);
    return status;
}

li_status lii_layers_save(li_api *api, const char *name, const char *number, const cJSON *version, int is_new,
                          li_error *err)
{
    if (api->shelf.shared.ops)
        return save_layer_row(&api->shelf.shared, name, number, version, is_new, err);
    return save_layer_file(api, err);
}

/* A save that fails when the directory is synced has already replaced the file. */
void lii_layers_save_undone(li_api *api)
{
    if (!api->shelf.shared.ops)
        save_layer_file(api, NULL);
}

li_status lii_layer_copy(const li_api *api, const char *name, cJSON **copy, li_error *err)
{
    const cJSON *layer = lii_doc_get(api->layers, name);

    *copy = layer ? cJSON_Duplicate(layer, 1) : NULL;
    if (layer && !*copy)
        return lii_no_memory(err, "a layer");
    return LI_OK;
}

void lii_layer_restore(li_api *api, const char *name, cJSON *copy)
{
    if (copy) {
        cJSON_free(copy->string); /* it gets the name of the member that it replaces */
        lii_doc_replace(api->layers, lii_doc_get(api->layers, name), copy);
    } else {
        cJSON_DeleteItemFromObjectCaseSensitive(api->layers, name);
    }
    lii_layers_save_undone(api);
}

void lii_code_mark(li_api *api, const char *hash)
{
    char name[LII_SHELF_NAME];

    lii_code_name(hash, name);
    lii_shelf_mark(&api->shelf, name);
}

void lii_layers_mark(li_api *api)
{
    const cJSON *layer, *version;

    lii_shelf_mark(&api->shelf, file);
    cJSON_ArrayForEach(layer, api->layers) {
        cJSON_ArrayForEach(version, lii_doc_get(layer, "Versions")) {

            lii_code_mark(api, lii_body_text(version, "CodeSha256").ptr);
        }
    }
}

/* ---- names: NAME, the ARN of a layer, or that of a version, whose number stands behind a colon */

const char *lii_layer_name_in(const char *arn, char name[160])
{
    const char *mark = strstr(arn, ":layer:");
    const char *version;

    if (mark)
        arn = mark + 7;
    snprintf(name, 160, "%.*s", (int)strcspn(arn, ":"), arn);
    version = arn + strcspn(arn, ":");
    return *version ? version + 1 : version;
}

/* Before the colon of ":layer:". */
void lii_layer_arn(li_engine *engine, const char *name, const char *version, char out[340])
{
    const char *colon = version[0] ? ":" : "";

    snprintf(out, 340, "arn:%s:lambda:%s:%s:layer:%s%s%s", li_engine_get_partition(engine),
             li_engine_get_region(engine), li_engine_get_account(engine), name, colon, version);
}

cJSON *lii_layer_version(const li_api *api, const char *name, const char *number)
{
    return lii_doc_get(lii_doc_get(lii_doc_get(api->layers, name), "Versions"), number);
}

/* A version of this account; NULL: there is none, or it is another's, and nobody can know. */
static const cJSON *find_own(li_api *api, const char *arn, int *is_own)
{
    char name[160], own[340];
    const char *number = lii_layer_name_in(arn, name);

    lii_layer_arn(api->engine, name, number, own);
    *is_own = strcmp(own, arn) == 0;
    if (*is_own)
        return lii_layer_version(api, name, number);
    return NULL;
}

/* ---- the layers of a function */

static int is_of_other_region(const char *arn, const char *region)
{
    lii_arn parts;

    if (lii_arn_parse(arn, strlen(arn), &parts) != 0)
        return 0;
    return parts.region.len > 0 && !lii_slice_is(parts.region, region);
}

/* A function keeps a layer that was deleted after it was added. A template has checked its layers itself. It may name
 * one that --layer supplies, or, in the server's trial, one that only the running engine has. */
static li_status check_layer(const lii_request *request, cJSON *layer, uint64_t *unzipped, li_error *err)
{
    const char *arn = lii_body_text(layer, "Arn").ptr;
    const char *region = li_engine_get_region(request->engine);
    cJSON *size = lii_doc_get(layer, "CodeSize");
    const cJSON *version;
    int is_own;

    if (!arn || !cJSON_IsNumber(size))
        return LI_OK;
    version = find_own(request->api, arn, &is_own);
    if (cJSON_IsNumber(lii_doc_get(version, "CodeUnzipped")))
        *unzipped += (uint64_t)lii_doc_get(version, "CodeUnzipped")->valuedouble;
    if (version)
        cJSON_SetNumberHelper(size, cJSON_GetNumberValue(lii_doc_get(version, "CodeSize")));
    if (is_own && !version && size->valuedouble <= 0 && !lii_request_replaces(request))
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, "layers", LI_Z, "Layer version %.300s does not exist.", arn);
    if (size->valuedouble < 0 && !(request->given.flags & LI_API_OF_HOST) && is_of_other_region(arn, region))
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, "layers", LI_Z,
                        "Layers are not in the same region as the function. Layers are expected to be in region %s.",
                        region);
    if (size->valuedouble < 0)
        cJSON_SetNumberHelper(size, 0);
    return LI_OK;
}

li_status lii_layers_check(const lii_request *request, cJSON *attributes, li_error *err)
{
    const char *hash = lii_body_text(attributes, "CodeSha256").ptr;
    cJSON *layers = lii_doc_get(attributes, "Layers");
    cJSON *layer;
    li_status status = LI_OK;
    uint64_t unzipped = 0;

    if (cJSON_GetArraySize(layers) > 5)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, "layers", LI_Z, "Cannot reference more than 5 layers.");
    if (layers && lii_layers_refresh(request->api) == LI_E_NOMEM)
        return lii_no_memory(err, "layers");
    if (!layers || !cJSON_IsArray(layers))
        return LI_OK;
    for (layer = layers->child; layer && status == LI_OK; layer = layer->next)
        status = check_layer(request, layer, &unzipped, err);
    if (status == LI_OK && unzipped > 0 && hash)
        unzipped += lii_code_unzipped_size(request->api, hash);
    if (status == LI_OK && unzipped > LII_UNZIPPED_MAX)
        return lii_fail(
            err, LI_E_INVALID, LI_DETAIL_NONE, "layers", LI_Z,
            "Function code combined with layers exceeds the maximum allowed size of %d bytes. The actual size is %llu bytes.",
            LII_UNZIPPED_MAX, (unsigned long long)unzipped);
    return status;
}

int32_t li_private_api_is_template_layer(li_api *api, const char *arn)
{
    int is_own, is_of_template;

    pthread_mutex_lock(&api->changing);
    is_of_template = cJSON_IsTrue(lii_doc_get(find_own(api, arn, &is_own), "CodeOfTemplate"));
    pthread_mutex_unlock(&api->changing);
    return is_of_template;
}

/* A version never changes, so only one that is unknown makes this ask the database. */
li_status lii_layer_hash(li_api *api, const char *arn, char out[48])
{
    li_status status = LI_OK;
    const char *hash;
    int is_own;

    pthread_mutex_lock(&api->changing);
    if (!find_own(api, arn, &is_own) && is_own)
        status = lii_layers_refresh(api);
    hash = lii_body_text(find_own(api, arn, &is_own), "CodeSha256").ptr;
    snprintf(out, 48, "%s", hash ? hash : "");
    pthread_mutex_unlock(&api->changing);
    return status;
}

/* layer_index.c - the list of all layer versions. It is one document, {"NAME":{"Next":3,"Versions":{"2":{…}}}}, held in memory and in a file
 * of the shelf. li_api.changing protects both. */
#include <cjson/cJSON.h>
#include <stdio.h>

#include "api/lambda/function.h"
#include "base/error.h"

enum { DOCUMENT_MAX = 16 << 20 };
static const char file[] = "layers.json";

li_status lii_layers_open(li_api *api)
{
    li_status status;
    lii_buf text;

    lii_buf_init(&text, &lii_malloc_allocator);
    status = lii_shelf_get(&api->shelf, file, &text);
    if (status == LI_OK)
        api->layers = cJSON_ParseWithLengthOpts(text.data, text.len, NULL, 0);
    else if (status == LI_E_NOT_FOUND)
        api->layers = cJSON_CreateObject();
    lii_buf_fini(&text);
    if (cJSON_IsObject(api->layers))
        return LI_OK;
    return status == LI_OK ? LI_E_CORRUPT : status == LI_E_NOT_FOUND ? LI_E_NOMEM : status;
}

li_status lii_layers_save(li_api *api, li_error *err)
{
    char *text = cJSON_PrintUnformatted(api->layers);
    size_t len = text ? strlen(text) : 0;
    li_status status = !text              ? lii_no_memory(err, "layers")
                       : len > DOCUMENT_MAX ? lii_fail(err, LI_E_FULL, LI_DETAIL_NONE, file, LI_Z,
                                       "the descriptions of the layer versions exceed their storage limit")
                                          : lii_shelf_replace(&api->shelf, file, text, len, err);

    cJSON_free(text);
    return status;
}

static cJSON *member(const cJSON *object, const char *name)
{
    return cJSON_GetObjectItemCaseSensitive(object, name);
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
    cJSON_ArrayForEach(layer, api->layers)
        cJSON_ArrayForEach(version, member(layer, "Versions"))
            lii_code_mark(api, lii_body_text(version, "CodeSha256").ptr);
}

/* ---- names: NAME, the ARN of a layer, or that of a version, whose number stands behind a colon */

const char *lii_layer_name_in(const char *arn, char name[160])
{
    const char *mark = strstr(arn, ":layer:"), *version;

    arn = mark ? mark + 7 : arn;
    snprintf(name, 160, "%.*s", (int)strcspn(arn, ":"), arn);
    version = arn + strcspn(arn, ":");
    return *version ? version + 1 : version;
}

/* Before the colon of ":layer:". */
void lii_layer_arn(li_engine *engine, const char *name, const char *version, char out[340])
{
    snprintf(out, 340, "arn:%s:lambda:%s:%s:layer:%s%s%s", li_engine_get_partition(engine), li_engine_get_region(engine),
             li_engine_get_account(engine), name, version[0] ? ":" : "", version);
}

/* A version of this account; NULL: there is none, or it is another's, and nobody can know. */
static const cJSON *find_own(li_api *api, const char *arn, int *is_own)
{
    char name[160], own[340];
    const char *number = lii_layer_name_in(arn, name);

    lii_layer_arn(api->engine, name, number, own);
    *is_own = strcmp(own, arn) == 0;
    return *is_own ? member(member(member(api->layers, name), "Versions"), number) : NULL;
}

int64_t lii_layer_size(li_api *api, const char *arn)
{
    int is_own;
    const cJSON *size = member(find_own(api, arn, &is_own), "CodeSize");

    return cJSON_IsNumber(size) ? (int64_t)size->valuedouble : is_own ? -1 : 0;
}

void lii_layer_hash(li_api *api, const char *arn, char out[48])
{
    int is_own;
    const char *hash;

    pthread_mutex_lock(&api->changing);
    hash = lii_body_text(find_own(api, arn, &is_own), "CodeSha256").ptr;
    snprintf(out, 48, "%s", hash ? hash : "");
    pthread_mutex_unlock(&api->changing);
}

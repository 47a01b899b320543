/* layers.c - the operations that publish, get, list and delete layer versions (INV-653). layer_index.c stores them. */
#include <cjson/cJSON.h>
#include <stdio.h>
#include <stdlib.h>

#include "api/lambda/function.h"
#include "api/lambda/model.h"
#include "api/page.h"
#include "base/error.h"
#include "base/time.h"
#include "json/document.h"

/* ---- writing */

static void write_version(const lii_request *request, lii_json_writer *w, const char *name, const cJSON *version,
                          int with_content)
{
    char arn[340], url[400];
    const cJSON *item;

    lii_json_open(w, '{');
    if (with_content) {
        lii_code_url(request, lii_body_text(version, "CodeSha256").ptr, url, sizeof url);
        lii_json_key(w, "Content");
        lii_json_open(w, '{');
        lii_json_member_string(w, "Location", url, LI_Z);
        lii_json_member_string(w, "CodeSha256", lii_body_text(version, "CodeSha256").ptr, LI_Z);
        lii_json_member_u64(w, "CodeSize", (uint64_t)lii_doc_get(version, "CodeSize")->valuedouble);
        lii_json_close(w, '}');
        lii_layer_arn(request->engine, name, "", arn);
        lii_json_member_string(w, "LayerArn", arn, LI_Z);
    }
    lii_layer_arn(request->engine, name, version->string, arn);
    lii_json_member_string(w, "LayerVersionArn", arn, LI_Z);
    lii_json_member_u64(w, "Version", strtoull(version->string, NULL, 10));
    if (with_content && !lii_doc_get(version, "Description"))
        lii_json_member_string(w, "Description", "", 0);
    cJSON_ArrayForEach(item, version) {
        if (strncmp(item->string, "Code", 4) != 0 && strcmp(item->string, "Policy") != 0)
            lii_doc_write(w, item->string, item);
    }
    lii_json_close(w, '}');
}

/* ---- PublishLayerVersion */

static const lii_member content[] = { LII_MODEL_PACKAGE_MEMBERS, LII_MEMBERS_END };
static const lii_member architecture = { "", LII_WORD_MEMBER, 0, 0, 0, LII_MODEL_ARCHITECTURES, NULL };
static const lii_member runtime = { "", LII_TEXT_MEMBER, 0, 1, 256, NULL, NULL };
static const lii_member aws_runtime = {
    "", LII_WORD_MEMBER, 0, 0, 0, LII_MODEL_RUNTIMES ", " LII_MODEL_RETIRED_RUNTIMES, NULL
};
static const lii_member members[] = { { "Description", LII_TEXT_MEMBER, 0, 0, 256, NULL, NULL },
                                      { "Content", LII_OBJECT_MEMBER, 1, 0, 0, NULL, content },
                                      { "CompatibleArchitectures", LII_LIST_MEMBER, 0, 0, 2, NULL, &architecture },
                                      { "CompatibleRuntimes", LII_LIST_MEMBER, 0, 0, 15, NULL, &runtime },
                                      { "LicenseInfo", LII_TEXT_MEMBER, 0, 0, 512, NULL, NULL },
                                      LII_MEMBERS_END };

/* Gives a version the next number of its layer, and adds it to the list. Takes version. NULL: out of memory. */
static cJSON *add_layer_version(cJSON *layers, const char *name, cJSON *version)
{
    cJSON *layer = lii_doc_get(layers, name);
    cJSON *next;
    char number[24];

    if (!layer) {
        layer = cJSON_CreateObject();
        lii_doc_add_number(layer, "Next", 1);
        lii_doc_add_object(layer, "Versions");
        layer = lii_doc_try_add(layers, name, layer);
    }
    next = lii_doc_get(layer, "Next");
    if (!next) {
        cJSON_Delete(version);
        return NULL;
    }
    snprintf(number, sizeof number, "%d", next->valueint);
    version = lii_doc_try_add(lii_doc_get(layer, "Versions"), number, version);
    if (version)
        cJSON_SetNumberValue(next, next->valueint + 1); /* a number is never given again */
    return version;
}

/* Takes version, which is valid afterwards only on success. */
static li_status store_layer_version(li_api *api, const char *name, cJSON *version, li_error *err)
{
    cJSON *copy;
    li_status status = lii_layer_copy(api, name, &copy, err);

    if (status != LI_OK) {
        cJSON_Delete(version);
        return status;
    }
    if (add_layer_version(api->layers, name, version))
        status = lii_layers_save(api, name, version->string, version, 1, err);
    else
        status = lii_no_memory(err, "a layer");
    if (status == LI_OK)
        cJSON_Delete(copy);
    else
        lii_layer_restore(api, name, copy);
    return status;
}

static li_status publish(lii_request *request, const char *name, const cJSON *body, li_slice zip, li_error *err)
{
    char hash[48], now[LII_TIME_SIZE];
    lii_json_writer w;
    li_status status;
    cJSON *version;
    size_t i;

    if (!zip.ptr)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, "content", LI_Z,
                        "Please provide a source for layer content.");
    status = lii_code_keep(request, zip, 0, hash, err);
    if (status != LI_OK)
        return status;
    version = cJSON_CreateObject();
    for (i = 0; members[i].name; i++) {
        const cJSON *given = lii_doc_get(body, members[i].name);

        if (given && !cJSON_IsNull(given) && strcmp(members[i].name, "Content") != 0)
            lii_doc_add_copy(version, members[i].name, given);
    }
    lii_time_offset(li_engine_now_ms(request->engine), now);
    lii_doc_add_string(version, "CreatedDate", now);
    lii_doc_add_number(version, "CodeSize", (double)zip.len);
    lii_doc_add_string(version, "CodeSha256", hash);
    lii_doc_add_number(version, "CodeUnzipped", (double)lii_code_unzipped_size(request->api, hash));
    if (lii_request_replaces(request))
        lii_doc_add_bool(version, "CodeOfTemplate", 1);
    status = store_layer_version(request->api, name, version, err);
    if (status != LI_OK)
        return status;
    lii_json_begin(&w, &request->out);
    write_version(request, &w, name, version, 1);
    return LI_OK;
}

/* The table has AWS's list of runtimes only if the request has an unknown one, because the server may know more. */
static int check_layer_members(lii_request *request, const cJSON *body)
{
    lii_member runtimes[] = { { "CompatibleRuntimes", LII_LIST_MEMBER, 0, 0, 0, NULL, &runtime }, LII_MEMBERS_END };
    const cJSON *one;

    cJSON_ArrayForEach(one, lii_doc_get(body, "CompatibleRuntimes")) {
        if (cJSON_IsString(one) && !(request->given.flags & LI_API_OF_HOST) &&
            !lii_model_is_runtime(request->api, one->valuestring))
            runtimes[0].inner = &aws_runtime;
    }
    return lii_members_check(request, body, runtimes, members);
}

static void publish_layer(lii_request *request)
{
    li_error err = LI_ERROR_INIT;
    cJSON *body = lii_body(request);
    lii_upload source;
    li_status status;
    char name[160];

    if (!body || check_layer_members(request, body) != 0) {
        cJSON_Delete(body);
        return;
    }
    lii_layer_name_in(request->parts[0].ptr, name);
    status = lii_upload_read(request, lii_doc_get(body, "Content"), &source, &err);
    if (status != LI_OK) {
        lii_code_reply(request, 201, status, &err);
    } else if (lii_layers_lock(request) == 0) {
        status = publish(request, name, body, source.zip, &err);
        if (status != LI_OK)
            lii_code_released(request->api);
        pthread_mutex_unlock(&request->api->changing);
        lii_code_reply(request, 201, status, &err);
    }
    lii_buf_fini(&source.download);
    cJSON_Delete(body);
}

/* ---- one version */

static int check_number(lii_request *request, const char *number)
{
    if (number[0] && strtoll(number, NULL, 10) < 1)
        return lii_reply_invalid(request, "Layer Version Cannot be less than 1");
    return 0;
}

static void reply_version(lii_request *request, const char *name, const char *number)
{
    lii_json_writer w;
    cJSON *version;

    if (check_number(request, number) != 0 || lii_layers_lock(request) != 0)
        return;
    version = lii_layer_version(request->api, name, number);
    lii_json_begin(&w, &request->out);
    if (version)
        write_version(request, &w, name, version, 1);
    pthread_mutex_unlock(&request->api->changing);
    if (version)
        lii_reply(request, 200);
    else
        lii_reply_error(request, 404, "ResourceNotFoundException", "User",
                        "The resource you requested does not exist.");
}

static void get_layer_version(lii_request *request)
{
    char name[160];

    lii_layer_name_in(request->parts[0].ptr, name);
    reply_version(request, name, request->parts[1].ptr);
}

static li_status remove_layer_version(li_api *api, const char *name, const char *number, li_error *err)
{
    cJSON *copy;
    li_status status = lii_layer_copy(api, name, &copy, err);

    if (status != LI_OK)
        return status;
    cJSON_DeleteItemFromObjectCaseSensitive(lii_doc_get(lii_doc_get(api->layers, name), "Versions"), number);
    status = lii_layers_save(api, name, number, NULL, 0, err);
    if (status != LI_OK) {
        lii_layer_restore(api, name, copy);
        return status;
    }
    cJSON_Delete(copy);
    lii_code_released(api);
    return LI_OK;
}

/* A function runs without a layer version that was deleted, so a client must not delete those of a template. */
static void delete_layer_version(lii_request *request)
{
    li_error err = LI_ERROR_INIT;
    const cJSON *version;
    li_status status = LI_OK;
    char name[160];

    lii_layer_name_in(request->parts[0].ptr, name);
    if (check_number(request, request->parts[1].ptr) != 0 || lii_layers_lock(request) != 0)
        return;
    version = lii_layer_version(request->api, name, request->parts[1].ptr);
    if (request->api->refuses_code && lii_doc_get(version, "CodeOfTemplate"))
        status = lii_fail(&err, LI_E_DENIED, LI_DETAIL_NONE, name, LI_Z,
                          "This version of %.64s cannot be deleted through the API, because a template has published "
                          "it. Start lambdainvoked with --allow-code",
                          name);
    else if (version)
        status = remove_layer_version(request->api, name, request->parts[1].ptr, &err);
    pthread_mutex_unlock(&request->api->changing);
    lii_reply_result(request, 204, status, &err);
}

/* ---- lists, the newest version first */

typedef struct layer_filter {
    char runtime[260], architecture[16]; /* "": any */
} layer_filter;

static int read_filter(lii_request *request, layer_filter *filter)
{
    int found;

    memset(filter, 0, sizeof *filter);
    lii_request_query(request, "CompatibleArchitecture", filter->architecture, sizeof filter->architecture);
    found = lii_request_query(request, "CompatibleRuntime", filter->runtime, sizeof filter->runtime);
    if (found == 0 || (found == 1 && (!filter->runtime[0] || lii_model_is_runtime(request->api, filter->runtime))))
        return 0;
    if (found < 0)
        filter->runtime[0] = '\0';
    lii_reply_validation(request, "compatibleRuntime", filter->runtime,
                         "Member must satisfy enum value set: [" LII_MODEL_RUNTIMES ", " LII_MODEL_RETIRED_RUNTIMES
                         "]");
    return -1;
}

static int is_compatible(const cJSON *list, const char *wanted)
{
    const cJSON *one;

    cJSON_ArrayForEach(one, list) {
        if (cJSON_IsString(one) && strcmp(one->valuestring, wanted) == 0)
            return 1;
    }
    return !wanted[0];
}

/* The next older version that passes the filter. With version NULL, it is the newest one. */
static const cJSON *before(const cJSON *versions, const cJSON *version, const layer_filter *filter)
{
    while (versions && version != versions->child) {
        version = version ? version->prev : versions->child->prev; /* cJSON's first item knows the last */
        if (is_compatible(lii_doc_get(version, "CompatibleRuntimes"), filter->runtime) &&
            is_compatible(lii_doc_get(version, "CompatibleArchitectures"), filter->architecture))
            return version;
    }
    return NULL;
}

static void list_layer_versions(lii_request *request)
{
    const cJSON *versions;
    const cJSON *version = NULL;
    layer_filter filter;
    lii_page page;
    char name[160];
    int is_whole;

    lii_layer_name_in(request->parts[0].ptr, name);
    if (read_filter(request, &filter) != 0 || lii_layers_lock(request) != 0)
        return;
    pthread_mutex_unlock(&request->api->changing); /* a reply must not be sent under it */
    if (lii_page_begin(request, &page, "LayerVersions", "layer-versions", 50) != 0)
        return;
    pthread_mutex_lock(&request->api->changing);
    versions = lii_doc_get(lii_doc_get(request->api->layers, name), "Versions");
    while ((version = before(versions, version, &filter)) != NULL)
        if (lii_page_takes(&page, version->string))
            write_version(request, &page.w, name, version, 0);
    pthread_mutex_unlock(&request->api->changing);
    is_whole = lii_page_end(request, &page) == 0;
    if (is_whole)
        lii_reply(request, 200);
}

static void list_all(lii_request *request)
{
    const cJSON *layer, *newest;
    char arn[340];
    layer_filter filter;
    lii_page page;

    if (read_filter(request, &filter) != 0 || lii_layers_lock(request) != 0)
        return;
    pthread_mutex_unlock(&request->api->changing);
    if (lii_page_begin(request, &page, "Layers", "layers", 50) != 0)
        return;
    pthread_mutex_lock(&request->api->changing);
    cJSON_ArrayForEach(layer, request->api->layers) {
        newest = before(lii_doc_get(layer, "Versions"), NULL, &filter);
        if (!newest || !lii_page_takes(&page, layer->string))
            continue;
        lii_layer_arn(request->engine, layer->string, "", arn);
        lii_json_open(&page.w, '{');
        lii_json_member_string(&page.w, "LayerName", layer->string, LI_Z);
        lii_json_member_string(&page.w, "LayerArn", arn, LI_Z);
        lii_json_key(&page.w, "LatestMatchingVersion");
        write_version(request, &page.w, layer->string, newest, 0);
        lii_json_close(&page.w, '}');
    }
    pthread_mutex_unlock(&request->api->changing);
    if (lii_page_end(request, &page) == 0)
        lii_reply(request, 200);
}

/* GET of all, or with ?find=LayerVersion of the one that an ARN names. */
static void list_layers(lii_request *request)
{
    char find[16] = "";
    char arn[2100] = "";
    char name[160];
    const char *number;

    if (lii_request_query(request, "find", find, sizeof find) != 1 || strcmp(find, "LayerVersion") != 0) {
        list_all(request);
        return;
    }
    request->operation = "GetLayerVersionByArn";
    lii_request_query(request, "Arn", arn, sizeof arn);
    number = lii_layer_name_in(arn, name);
    reply_version(request, name, number);
}

const lii_route lii_layers_routes[] = {
    { "GET", "/2018-10-31/layers", "ListLayers", list_layers, LII_DOCUMENT, LII_OPEN },
    { "POST", "/2018-10-31/layers/{}/versions", "PublishLayerVersion", publish_layer, 70167211, LII_OPEN },
    { "GET", "/2018-10-31/layers/{}/versions", "ListLayerVersions", list_layer_versions, LII_DOCUMENT, LII_OPEN },
    { "GET", "/2018-10-31/layers/{}/versions/{}", "GetLayerVersion", get_layer_version, LII_DOCUMENT, LII_OPEN },
    { "DELETE", "/2018-10-31/layers/{}/versions/{}", "DeleteLayerVersion", delete_layer_version, LII_DOCUMENT,
      LII_OPEN },
    LII_ROUTES_END
};

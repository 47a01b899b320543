/* url_config.c - the operations on configs of function URLs (INV-501..506). They are the annotation "Urls" of a
 * function, by qualifier. */
#include <cjson/cJSON.h>
#include <stdio.h>

#include "api/lambda/annotations.h"
#include "api/members.h"
#include "api/page.h"
#include "api/url/url.h"
#include "base/error.h"
#include "base/time.h"
#include "json/document.h"

#define QUALIFIER "((?!^\\d+$)^[0-9a-zA-Z-_]+$)"

static const lii_member header = { "", LII_TEXT_MEMBER, 0, 0, 1024, NULL, NULL };
static const lii_member method = { "", LII_TEXT_MEMBER, 0, 0, 6, NULL, NULL };
static const lii_member origin = { "", LII_TEXT_MEMBER, 0, 1, 253, NULL, NULL };
static const lii_member cors[] = { { "AllowCredentials", LII_BOOL_MEMBER, 0, 0, 0, NULL, NULL },
                                   { "AllowHeaders", LII_LIST_MEMBER, 0, 0, 100, NULL, &header },
                                   { "AllowMethods", LII_LIST_MEMBER, 0, 0, 6, NULL, &method },
                                   { "AllowOrigins", LII_LIST_MEMBER, 0, 0, 100, NULL, &origin },
                                   { "ExposeHeaders", LII_LIST_MEMBER, 0, 0, 100, NULL, &header },
                                   { "MaxAge", LII_WHOLE_MEMBER, 0, 0, 86400, NULL, NULL },
                                   LII_MEMBERS_END };
static const lii_member update_members[] = { { "AuthType", LII_WORD_MEMBER, 0, 0, 0, "NONE, AWS_IAM", NULL },
                                             { "Cors", LII_OBJECT_MEMBER, 0, 0, 0, NULL, cors },
                                             { "InvokeMode", LII_WORD_MEMBER, 0, 0, 0, "BUFFERED, RESPONSE_STREAM",
                                               NULL },
                                             LII_MEMBERS_END };
static const lii_member create_members[] = { { "AuthType", LII_WORD_MEMBER, 1, 0, 0, "NONE, AWS_IAM", NULL },
                                             { "Cors", LII_OBJECT_MEMBER, 0, 0, 0, NULL, cors },
                                             { "InvokeMode", LII_WORD_MEMBER, 0, 0, 0, "BUFFERED, RESPONSE_STREAM",
                                               NULL },
                                             LII_MEMBERS_END };

/* ---- writing */

static void write_text(lii_json_writer *w, const cJSON *config, const char *name, const char *standard)
{
    li_slice text = lii_body_text(config, name);

    if (text.ptr || standard)
        lii_json_member_string(w, name, text.ptr ? text.ptr : standard, LI_Z);
}

/* By path, since few resolvers know names below localhost. */
static void write_url(const lii_request *request, lii_json_writer *w, const cJSON *config)
{
    char url[400];

    snprintf(url, sizeof url, "%s://%.*s/_aws/lambda-url/%s/", lii_request_scheme(request), LII_TEXT_OF(request->host),
             lii_body_text(config, "Id").ptr);
    lii_json_member_string(w, "FunctionUrl", url, LI_Z);
}

/* has_mode 0: InvokeMode is left out, as in the response to a CreateFunctionUrlConfig without it. */
static void write_config(const lii_request *request, lii_json_writer *w, const li_function_info *f, const cJSON *config,
                         int has_mode, int is_new)
{
    const cJSON *allowed = cJSON_GetObjectItemCaseSensitive(config, "Cors");
    char arn[340];

    snprintf(arn, sizeof arn, "%s%s%s", f->arn, config->string[0] ? ":" : "", config->string);
    lii_json_open(w, '{');
    write_url(request, w, config);
    lii_json_member_string(w, "FunctionArn", arn, LI_Z);
    write_text(w, config, "AuthType", NULL);
    if (allowed)
        lii_doc_write(w, "Cors", allowed);
    write_text(w, config, "CreationTime", NULL);
    if (!is_new)
        write_text(w, config, "LastModifiedTime", NULL);
    if (has_mode)
        write_text(w, config, "InvokeMode", "BUFFERED");
    lii_json_close(w, '}');
}

/* ---- finding */

static void reply_missing(lii_request *request)
{
    lii_reply_error(request, 404, "ResourceNotFoundException", "User", "The resource you requested does not exist.");
}

/* The function without its qualifier, which is $LATEST's URL (none) or an alias; a config outlives its alias (INV-505).
 * 0, or -1. */
static int read_function(lii_request *request, li_function_info *info, char qualifier[136])
{
    const char *given = lii_request_qualifier(request);
    li_error err = LI_ERROR_INIT;
    li_slice name = lii_name_in(request->parts[0].ptr);
    int needs_config = strncmp(request->operation, "Get", 3) == 0 || strncmp(request->operation, "Delete", 6) == 0;
    li_status status;
    int is_missing;

    snprintf(qualifier, 136, "%s", given);
    if (given[0] && (strcmp(given, "$LATEST") == 0 || strspn(given, "0123456789") == strlen(given))) {
        lii_reply_validation(request, "qualifier", given, "Member must satisfy regular expression pattern: " QUALIFIER);
        return -1;
    }
    info->size = sizeof *info;
    status = li_function_describe(request->engine, request->parts[0].ptr, request->parts[0].len, request->qualifier.ptr,
                                  request->qualifier.len, info, &err);
    is_missing = status == LI_E_NOT_FOUND && err.detail == LI_DETAIL_FUNCTION_NOT_FOUND;
    if (status == LI_OK && (info->flags & LI_FUNCTION_PER_TENANT) && strncmp(request->operation, "Create", 6) == 0) {
        lii_reply_invalid(request, "Function URLs are not supported for functions with tenant isolation.");
        return -1;
    }
    if (status == LI_OK || (is_missing && needs_config &&
                            li_function_describe(request->engine, name.ptr, name.len, NULL, 0, info, NULL) == LI_OK))
        return 0;
    lii_reply_note_cause(request, status, &err);
    if (is_missing && !needs_config)
        lii_reply_error(request, 404, "ResourceNotFoundException", "User", "Function does not exist");
    else if (is_missing)
        reply_missing(request);
    else
        lii_reply_status(request, status, &err);
    return -1;
}

static cJSON *urls_in(cJSON *annotations)
{
    return lii_doc_ensure_object(annotations, "Urls");
}

/* ---- changing */

/* A member that the body does not give stays, unless the config is replaced. Replacing it by the same is no
 * modification. */
static void take_members(cJSON *config, const cJSON *body, const char *now, int is_replaced)
{
    static const char *const names[] = { "AuthType", "Cors", "InvokeMode" };
    cJSON *before = is_replaced ? cJSON_Duplicate(config, 1) : NULL;
    int is_same;
    size_t i;

    for (i = 0; i < sizeof names / sizeof *names; i++) {
        const cJSON *item = cJSON_GetObjectItemCaseSensitive(body, names[i]);
        int is_given = item && !cJSON_IsNull(item);

        if (is_given || is_replaced)
            cJSON_DeleteItemFromObjectCaseSensitive(config, names[i]);
        if (is_given && (!cJSON_IsObject(item) || item->child)) /* {} ends what was allowed */
            lii_doc_add_copy(config, names[i], item);
    }
    is_same = cJSON_Compare(before, config, 1);
    cJSON_Delete(before);
    if (is_same)
        return;
    lii_doc_set(config, "LastModifiedTime", cJSON_CreateString(now));
}

static void make_id(li_api *api, char id[LII_URL_ID + 1])
{
    static const char signs[] = "abcdefghijklmnopqrstuvwxyz234567";
    uint64_t random = 0;
    int i;

    pthread_mutex_lock(&api->locked.lock);
    for (i = 0; i < LII_URL_ID; i++, random >>= 5) {
        if (i % 12 == 0)
            random = lii_random_u64(&api->locked.random);
        id[i] = signs[random & 31];
    }
    pthread_mutex_unlock(&api->locked.lock);
    id[LII_URL_ID] = '\0';
}

/* The config that a request changes, or makes; NULL: err says why not. */
static cJSON *config_to_change(lii_request *request, cJSON *annotations, const li_function_info *f,
                               const char *qualifier, const char *now, int is_new, li_error *err)
{
    cJSON *urls = urls_in(annotations);
    cJSON *config = cJSON_GetObjectItemCaseSensitive(urls, qualifier);
    char id[LII_URL_ID + 1];

    if (config && lii_request_replaces(request))
        return config;
    if (!is_new && !config)
        lii_fail(err, LI_E_NOT_FOUND, LI_DETAIL_NONE, qualifier, LI_Z, "The resource you requested does not exist.");
    if (is_new && config) {
        const char *colon = qualifier[0] ? ":" : "";
        lii_fail(
            err, LI_E_CONFLICT, LI_DETAIL_NONE, qualifier, LI_Z,
            "Failed to create function url config for [functionArn = %s%s%s]. Error message:  FunctionUrlConfig exists for this Lambda "
            "function",
            f->arn, colon, qualifier);
        return NULL;
    }
    if (!is_new)
        return config;
    make_id(request->api, id);
    config = lii_doc_add_object(urls, qualifier);
    lii_doc_add_string(config, "Id", id);
    lii_doc_add_string(config, "CreationTime", now);
    if (!lii_doc_is_complete(config) || lii_url_index_add(request->api, id, f->name) != LI_OK) {
        lii_no_memory(err, "a function URL");
        return NULL;
    }
    return config;
}

static li_status change(lii_request *request, const li_function_info *f, const char *qualifier, const cJSON *body,
                        int is_new, li_error *err)
{
    cJSON *annotations = lii_annotations_get(request->engine, lii_slice(f->name, LI_Z), err);
    cJSON *config;
    char now[LII_TIME_SIZE];
    lii_json_writer w;

    if (!annotations)
        return err->status;
    lii_time_ms(li_engine_now_ms(request->engine), now);
    snprintf(now + strlen(now) - 1, 5, "000Z"); /* microseconds */
    config = config_to_change(request, annotations, f, qualifier, now, is_new, err);
    if (!config) {
        cJSON_Delete(annotations);
        return err->status;
    }
    take_members(config, body, now, lii_request_replaces(request));
    lii_json_begin(&w, &request->out);
    write_config(request, &w, f, config, !is_new || lii_body_text(body, "InvokeMode").ptr != NULL, is_new);
    return lii_annotations_set(request->engine, lii_slice(f->name, LI_Z), annotations, err);
}

static void put_config(lii_request *request, int is_new)
{
    li_error err = LI_ERROR_INIT;
    li_function_info info;
    char qualifier[136];
    li_status status;
    cJSON *body;

    if (read_function(request, &info, qualifier) != 0)
        return;
    body = lii_body(request);
    if (!body)
        return;
    if (lii_members_check(request, body, is_new ? create_members : update_members, NULL) == 0) {
        pthread_mutex_lock(&request->api->changing);
        status = change(request, &info, qualifier, body, is_new, &err);
        pthread_mutex_unlock(&request->api->changing);
        lii_reply_result(request, is_new ? 201 : 200, status, &err);
    }
    cJSON_Delete(body);
}

static void create_url(lii_request *request)
{
    put_config(request, 1);
}

static void update_url(lii_request *request)
{
    put_config(request, 0);
}

static void delete_url(lii_request *request)
{
    li_status status = LI_E_NOT_FOUND;
    li_error err = LI_ERROR_INIT;
    li_function_info info;
    char qualifier[136], id[LII_URL_ID + 1];
    cJSON *annotations, *config;

    if (read_function(request, &info, qualifier) != 0)
        return;
    pthread_mutex_lock(&request->api->changing);
    annotations = lii_annotations_get(request->engine, lii_slice(info.name, LI_Z), &err);
    config = cJSON_GetObjectItemCaseSensitive(urls_in(annotations), qualifier);
    if (config) {
        snprintf(id, sizeof id, "%s", lii_body_text(config, "Id").ptr);
        cJSON_DeleteItemFromObjectCaseSensitive(urls_in(annotations), qualifier);
        status = lii_annotations_set(request->engine, lii_slice(info.name, LI_Z), annotations, &err);
        if (status == LI_OK)
            lii_url_index_forget(request->api, info.name, id);
    } else {
        if (!annotations)
            status = err.status;
        cJSON_Delete(annotations);
    }
    pthread_mutex_unlock(&request->api->changing);
    if (status == LI_E_NOT_FOUND)
        reply_missing(request);
    else
        lii_reply_result(request, 204, status, &err);
}

/* ---- looking */

static void get_url(lii_request *request)
{
    li_error err = LI_ERROR_INIT;
    cJSON *annotations, *config;
    li_function_info info;
    char qualifier[136];
    lii_json_writer w;

    if (read_function(request, &info, qualifier) != 0)
        return;
    annotations = lii_annotations_get(request->engine, lii_slice(info.name, LI_Z), &err);
    config = cJSON_GetObjectItemCaseSensitive(urls_in(annotations), qualifier);
    lii_json_begin(&w, &request->out);
    if (config) {
        write_config(request, &w, &info, config, 1, 0);
        lii_reply(request, 200);
    } else if (err.status == LI_E_NOMEM) {
        lii_reply_status(request, err.status, &err);
    } else {
        reply_missing(request);
    }
    cJSON_Delete(annotations);
}

static void list_urls(lii_request *request)
{
    li_function_info info;
    li_error err = LI_ERROR_INIT;
    const cJSON *config;
    cJSON *annotations;
    char qualifier[136];
    lii_page page;

    if (read_function(request, &info, qualifier) != 0 ||
        lii_page_begin(request, &page, "FunctionUrlConfigs", "urls", 50) != 0)
        return;
    annotations = lii_annotations_get(request->engine, lii_slice(info.name, LI_Z), &err);
    if (err.status == LI_E_NOMEM)
        request->out.status = LI_E_NOMEM;
    cJSON_ArrayForEach(config, urls_in(annotations)) {
        if (lii_page_takes(&page, config->string))
            write_config(request, &page.w, &info, config, 1, 0);
    }
    cJSON_Delete(annotations);
    if (lii_page_end(request, &page) == 0)
        lii_reply(request, 200);
}

const lii_route lii_url_config_routes[] = {
    { "POST", "/2021-10-31/functions/{}/url", "CreateFunctionUrlConfig", create_url, LII_DOCUMENT, LII_OPEN },
    { "GET", "/2021-10-31/functions/{}/url", "GetFunctionUrlConfig", get_url, LII_DOCUMENT, LII_OPEN },
    { "PUT", "/2021-10-31/functions/{}/url", "UpdateFunctionUrlConfig", update_url, LII_DOCUMENT, LII_OPEN },
    { "DELETE", "/2021-10-31/functions/{}/url", "DeleteFunctionUrlConfig", delete_url, LII_DOCUMENT, LII_OPEN },
    { "GET", "/2021-10-31/functions/{}/urls", "ListFunctionUrlConfigs", list_urls, LII_DOCUMENT, LII_OPEN },
    LII_ROUTES_END
};

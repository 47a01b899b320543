/* tags.c - tags of functions and mappings, by ARN (INV-650, ESM-14). */
#include <cjson/cJSON.h>
#include <string.h>
#include <strings.h>

#include "api/lambda/annotations.h"
#include "api/lambda/mapping.h"
#include "api/lambda/tags.h"
#include "base/error.h"
#include "base/format/names.h"

enum { TAGS_MAX = 50 };

const lii_member lii_tag_members[] = { { "", LII_TEXT_MEMBER, 0, 1, 128, NULL, NULL }, { "", LII_TEXT_MEMBER, 0, 0, 256, NULL, NULL } };

/* ---- annotations */

static void parse(void *user, const char *json, size_t len)
{
    *(cJSON **)user = cJSON_ParseWithLengthOpts(json, len, NULL, 0);
}

cJSON *lii_annotations_get(li_engine *engine, li_slice function, li_error *err)
{
    cJSON *annotations = NULL;
    li_status status = li_function_get_annotations(engine, function.ptr, function.len, parse, &annotations, err);

    if (status == LI_OK && !annotations)
        lii_no_memory(err, "annotations");
    return annotations;
}

li_status lii_annotations_set(li_engine *engine, li_slice function, cJSON *annotations, li_error *err)
{
    char *text = cJSON_PrintUnformatted(annotations);
    li_status status = text ? li_function_annotate(engine, function.ptr, function.len, lii_slice(text, LI_Z), err)
                            : lii_no_memory(err, "annotations");

    cJSON_Delete(annotations);
    cJSON_free(text);
    return status;
}

/* ---- tags among them */

static cJSON *tags_in(cJSON *annotations)
{
    cJSON *tags = cJSON_GetObjectItemCaseSensitive(annotations, "Tags");

    return tags ? tags : cJSON_AddObjectToObject(annotations, "Tags");
}

li_status lii_tags_check(const cJSON *tags, const cJSON *given, li_error *err)
{
    const cJSON *one;

    cJSON_ArrayForEach(one, given)
        if (strncasecmp(one->string, "aws:", 4) == 0)
            return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, "tags", LI_Z, "aws: prefixed tag key names are not allowed for external use.");
    return cJSON_GetArraySize(tags) <= TAGS_MAX
               ? LI_OK
               : lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, "tags", LI_Z, "Number of tags exceeds resource tag limit.");
}

li_status lii_tags_set(li_engine *engine, li_slice function, const cJSON *given, li_error *err)
{
    cJSON *annotations = lii_annotations_get(engine, function, err), *tags = tags_in(annotations);
    const cJSON *one;

    if (!annotations)
        return err->status;
    cJSON_ArrayForEach(one, given)
    {
        cJSON_DeleteItemFromObjectCaseSensitive(tags, one->string);
        cJSON_AddStringToObject(tags, one->string, one->valuestring);
    }
    if (lii_tags_check(tags, given, err) == LI_OK)
        return lii_annotations_set(engine, function, annotations, err);
    cJSON_Delete(annotations);
    return LI_E_INVALID;
}

void lii_tags_write(li_engine *engine, const li_function_info *f, lii_json_writer *w)
{
    cJSON *annotations = lii_annotations_get(engine, lii_slice(f->name, LI_Z), NULL);
    cJSON *tags = cJSON_GetObjectItemCaseSensitive(annotations, "Tags");
    char *text = tags && tags->child ? cJSON_PrintUnformatted(tags) : NULL;

    if (text) {
        lii_json_key(w, "Tags");
        lii_json_raw(w, text, strlen(text));
    }
    cJSON_free(text);
    cJSON_Delete(annotations);
}

/* ---- the operations */

/* The function that an ARN names, into the first part of the path. 0, or -1. */
static int read_resource(lii_request *request, li_function_info *info)
{
    li_slice arn = request->parts[0];

    if (!lii_looks_like_arn(arn.ptr, arn.len)) {
        lii_reply_validation(request, "resource", arn.ptr, "Member must satisfy regular expression pattern: arn:(aws[a-zA-Z-]*):lambda:.*");
        return -1;
    }
    if (!strstr(arn.ptr, ":function:")) {
        lii_reply_error(request, 501, "NotImplementedException", "Service", "Only functions and event source mappings have tags here, not %.*s", LII_TEXT_OF(arn));
        return -1;
    }
    if (lii_request_qualifier(request)[0]) {
        lii_reply_error(request, 400, "InvalidParameterValueException", "User",
                        "Tags on function aliases and versions are not supported. Please specify a function ARN.");
        return -1;
    }
    return lii_request_function(request, info);
}

static void list_tags(lii_request *request)
{
    li_function_info info;
    lii_json_writer w;
    size_t empty;
    int is_answered;
    const char *uuid = lii_mapping_of_arn(request, &is_answered);

    if (uuid)
        lii_mapping_tags_list(request, uuid);
    if (uuid || is_answered)
        return;
    if (read_resource(request, &info) != 0)
        return;
    lii_json_begin(&w, &request->out);
    lii_json_open(&w, '{');
    empty = request->out.len;
    lii_tags_write(request->engine, &info, &w);
    if (request->out.len == empty) {
        lii_json_key(&w, "Tags");
        lii_json_raw(&w, "{}", 2);
    }
    lii_json_close(&w, '}');
    lii_reply(request, 200);
}

static void tag_resource(lii_request *request)
{
    static const lii_member members[] = { { "Tags", LII_MAP_MEMBER, 1, 0, 0, NULL, lii_tag_members }, LII_MEMBERS_END };
    li_error err = LI_ERROR_INIT;
    li_function_info info;
    const cJSON *tags;
    li_status status;
    cJSON *body;
    int is_answered;
    const char *uuid = lii_mapping_of_arn(request, &is_answered);

    if (is_answered || (!uuid && read_resource(request, &info) != 0) || !(body = lii_body(request)))
        return;
    tags = cJSON_GetObjectItemCaseSensitive(body, "Tags");
    if (lii_members_check(request, body, members, NULL) != 0) {
        cJSON_Delete(body);
        return;
    }
    if (!tags->child) {
        lii_reply_error(request, 400, "InvalidParameterValueException", "User", "An error occurred and the request cannot be processed.");
    } else {
        pthread_mutex_lock(&request->api->changing);
        status = uuid ? lii_mapping_tag(request->engine, uuid, tags, &err)
                      : lii_tags_set(request->engine, lii_slice(info.name, LI_Z), tags, &err);
        pthread_mutex_unlock(&request->api->changing);
        lii_reply_result(request, 204, status, &err);
    }
    cJSON_Delete(body);
}

/* Take the tags of "tagKeys=a&tagKeys=b" away: how many keys there are, or -1. */
int lii_tags_remove(const lii_request *request, cJSON *tags)
{
    li_slice rest = request->query;
    char key[600];
    int n = 0;

    while (rest.len > 0) {
        const char *end = memchr(rest.ptr, '&', rest.len);
        size_t len = end ? (size_t)(end - rest.ptr) : rest.len;

        if (len > 8 && memcmp(rest.ptr, "tagKeys=", 8) == 0) {
            if (lii_percent_decode(lii_slice(rest.ptr + 8, len - 8), 1, key, sizeof key) < 0)
                return -1;
            cJSON_DeleteItemFromObjectCaseSensitive(tags, key);
            n++;
        }
        len += end != NULL;
        rest = lii_slice(rest.ptr + len, rest.len - len);
    }
    return n;
}

static void untag_resource(lii_request *request)
{
    li_error err = LI_ERROR_INIT;
    li_status status = LI_OK;
    li_function_info info;
    cJSON *annotations;
    int n, is_answered;
    const char *uuid = lii_mapping_of_arn(request, &is_answered);

    if (uuid)
        lii_mapping_untag(request, uuid);
    if (uuid || is_answered)
        return;
    if (read_resource(request, &info) != 0)
        return;
    n = lii_tags_remove(request, NULL);
    if (n <= 0) {
        lii_reply_validation(request, "tagKeys", NULL, "Member must not be null");
        return;
    }
    pthread_mutex_lock(&request->api->changing);
    annotations = lii_annotations_get(request->engine, lii_slice(info.name, LI_Z), &err);
    if (annotations) {
        lii_tags_remove(request, tags_in(annotations));
        status = lii_annotations_set(request->engine, lii_slice(info.name, LI_Z), annotations, &err);
    }
    pthread_mutex_unlock(&request->api->changing);
    lii_reply_result(request, 204, annotations ? status : err.status, &err);
}

const lii_route lii_tags_routes[] = {
    { "GET", "/2017-03-31/tags/{}", "ListTags", list_tags, LII_DOCUMENT, LII_OPEN },
    { "POST", "/2017-03-31/tags/{}", "TagResource", tag_resource, LII_DOCUMENT, LII_OPEN },
    { "DELETE", "/2017-03-31/tags/{}", "UntagResource", untag_resource, LII_DOCUMENT, LII_OPEN },
    LII_ROUTES_END
};

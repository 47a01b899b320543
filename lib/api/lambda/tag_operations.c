/* tag_operations.c - ListTags, TagResource and UntagResource, for functions and event source mappings (INV-650,
 * ESM-14). */
#include <cjson/cJSON.h>

#include "api/lambda/annotations.h"
#include "api/lambda/mapping.h"
#include "api/lambda/tags.h"

/* The function that an ARN names, into the first part of the path. 0, or -1. */
static int read_resource(lii_request *request, li_function_info *info)
{
    li_slice arn = request->parts[0];

    /* model.c has checked the ARN; the other kinds of resources do not exist here */
    if (!strstr(arn.ptr, ":function:")) {
        if (strstr(arn.ptr, ":layer:"))
            lii_reply_error(request, 501, "NotImplementedException", "Service",
                            "Layers cannot be tagged on this server: %.*s", LII_TEXT_OF(arn));
        else if (strstr(arn.ptr, ":capacity-provider:"))
            lii_reply_error(request, 404, "ResourceNotFoundException", "User", "Capacity provider not found: %.*s",
                            LII_TEXT_OF(arn));
        else
            lii_reply_error(request, 404, "ResourceNotFoundException", "User", "Resource not found: %.*s",
                            LII_TEXT_OF(arn));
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
    if (request->out.len == empty)
        lii_json_member_raw(&w, "Tags", "{}", 2);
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

    if (is_answered || (!uuid && read_resource(request, &info) != 0))
        return;
    body = lii_body(request);
    if (!body)
        return;
    tags = cJSON_GetObjectItemCaseSensitive(body, "Tags");
    if (lii_members_check(request, body, members, NULL) != 0) {
        cJSON_Delete(body);
        return;
    }
    if (!tags->child) {
        lii_reply_error(request, 400, "InvalidParameterValueException", "User",
                        "An error occurred and the request cannot be processed.");
    } else {
        pthread_mutex_lock(&request->api->changing);
        if (uuid)
            status = lii_mapping_tag(request->engine, uuid, tags, &err);
        else
            status = lii_tags_set(request->engine, lii_slice(info.name, LI_Z), tags, &err);
        pthread_mutex_unlock(&request->api->changing);
        lii_reply_result(request, 204, status, &err);
    }
    cJSON_Delete(body);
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
        lii_tags_remove(request, lii_tags_in(annotations));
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

/* version.c - the operations on published versions (INV-630..632). */
#include <cjson/cJSON.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/lambda/function.h"

void li_private_api_listen_to_versions(li_api *api, li_private_version_listener listener)
{
    api->on_version = listener;
}

void lii_version_announce(const lii_request *request, const li_function_info *version)
{
    const li_api *api = request->api;
    int is_version = version->full_version[0] && strcmp(version->full_version, "$LATEST") != 0;

    if (api->on_version && is_version)
        api->on_version(api->options.user, request->engine, version, lii_request_replaces(request));
}

/* The code that a caller means has to be the one that is here. 0, or -1. */
static int check_sha(lii_request *request, const cJSON *body)
{
    li_slice sha = lii_body_text(body, "CodeSha256");
    li_function_info info;
    char here[48];

    if (sha.len == 0)
        return 0;
    if (lii_request_function(request, &info) != 0)
        return -1;
    lii_code_sha256(request->engine, &info, here);
    if (lii_slice_is(sha, here))
        return 0;
    lii_reply_error(request, 400, "InvalidParameterValueException", "User",
                    "CodeSHA256 (%.*s) is different from current CodeSHA256 in $LATEST (%s). Please try again with the CodeSHA256 "
                    "in $LATEST.",
                    LII_TEXT_OF(sha), here);
    return -1;
}

static const lii_member publish_members[] = { { "PublishTo", LII_WORD_MEMBER, 0, 0, 0, "LATEST_PUBLISHED", NULL }, LII_MEMBERS_END };

static void publish_version(lii_request *request)
{
    li_slice name = request->parts[0];
    li_version_spec spec = LI_VERSION_SPEC_INIT;
    li_error err = LI_ERROR_INIT;
    li_function_info info = { .size = sizeof info };
    lii_json_writer w;
    li_status status;
    cJSON *body = lii_body_with(request, "CodeSha256:s Description:s RevisionId:s");

    if (!body)
        return;
    if (lii_members_check(request, body, publish_members, NULL) != 0 || check_sha(request, body) != 0) {
        cJSON_Delete(body);
        return;
    }
    spec.description = lii_body_text(body, "Description");
    spec.is_latest_published = lii_body_text(body, "PublishTo").ptr != NULL;
    spec.revision_id = lii_body_text(body, "RevisionId");
    if (lii_check_length(request, "description", spec.description, 256) != 0) {
        cJSON_Delete(body);
        return;
    }
    status = li_version_publish(request->engine, name.ptr, name.len, &spec, &info, &err);
    cJSON_Delete(body);
    if (status != LI_OK) {
        lii_reply_status(request, status, &err);
        return;
    }
    lii_version_announce(request, &info);
    lii_json_begin(&w, &request->out);
    lii_configuration_write(request->engine, &w, &info, info.full_version, LII_READ);
    lii_reply(request, 201);
}

typedef struct listing {
    li_engine *engine;
    lii_json_writer w;
    size_t n, max, skip;
    char last[24];
    int more;
} listing;

static void list_one(void *user, const li_function_info *info)
{
    listing *l = user;

    if (l->skip > 0) {
        l->skip--;
    } else if (l->n == l->max) {
        l->more = 1;
    } else {
        l->n++;
        memcpy(l->last, info->full_version, sizeof info->full_version);
        lii_configuration_write(l->engine, &l->w, info, info->full_version, LII_LISTED);
    }
}

static void list_versions(lii_request *request)
{
    li_slice name = request->parts[0];
    long max = lii_request_max_items(request, 10000);
    li_error err = LI_ERROR_INIT;
    char marker[64] = "";
    uint64_t after;
    li_status status;
    listing l;

    if (max < 0)
        return;
    if (lii_request_query(request, "Marker", marker, sizeof marker) < 0 || (marker[0] && strncmp(marker, "versions/", 9) != 0)) {
        lii_reply_error(request, 400, "InvalidParameterValueException", "User", "The Marker is not valid for this list.");
        return;
    }
    memset(&l, 0, sizeof l);
    l.engine = request->engine;
    l.max = (size_t)max;
    l.skip = strcmp(marker, "versions/$LATEST") == 0;    /* it stands before number 1 */
    after = marker[0] ? strtoull(marker + 9, NULL, 10) : 0;
    lii_reply_list(request, &l.w, "Versions");
    status = li_version_each(request->engine, name.ptr, name.len, after, l.max + l.skip + 1, list_one, &l, &err);
    lii_json_close(&l.w, ']');
    if (l.more) {
        snprintf(marker, sizeof marker, "versions/%s", l.last);
        lii_json_member_string(&l.w, "NextMarker", marker, LI_Z);
    }
    lii_json_close(&l.w, '}');
    lii_reply_result(request, 200, status, &err);
}

const lii_route lii_version_routes[] = {
    { "POST", "/2015-03-31/functions/{}/versions", "PublishVersion", publish_version, LII_DOCUMENT, LII_OPEN },
    { "GET", "/2015-03-31/functions/{}/versions", "ListVersionsByFunction", list_versions, LII_DOCUMENT, LII_OPEN },
    LII_ROUTES_END
};

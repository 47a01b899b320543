/* resource_policy.c - PutResourcePolicy, GetResourcePolicy and DeleteResourcePolicy. They work on the same policy as
 * AddPermission (policy.c), but on the whole document. */
#include <cjson/cJSON.h>

#include "api/lambda/model.h"

static const lii_member policy_members[] = { { "Policy", LII_TEXT_MEMBER, 1, 1, 20480, NULL, NULL },
                                             { "RevisionId", LII_TEXT_MEMBER, 0, 36, 36, LII_MODEL_UUID, NULL },
                                             LII_MEMBERS_END };

static void write_resource_policy(void *user, const char *json, size_t len, const char *revision_id)
{
    lii_json_writer w;

    lii_json_begin(&w, user);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "Policy", json, len);
    lii_json_member_string(&w, "RevisionId", revision_id, LI_Z);
    lii_json_close(&w, '}');
}

/* The path has the ARN of a function, version or alias. */
static int check_resource(lii_request *request)
{
    if (!strstr(request->parts[0].ptr, ":function:"))
        lii_reply_error(request, 404, "ResourceNotFoundException", "User",
                        "The resource you requested does not exist.");
    else if (strcmp(lii_request_qualifier(request), "$LATEST") == 0)
        lii_reply_invalid(request, "We currently do not support adding policies for $LATEST.");
    else
        return 0;
    return -1;
}

static void reply_policy(lii_request *request, int32_t http, li_status status, li_error *err)
{
    if (status == LI_E_PRECONDITION)
        lii_reply_error(
            request, 412, "PreconditionFailedException", "User",
            "The Revision Id provided does not match the latest Revision Id. Call the GetResourcePolicy API to retrieve the latest "
            "Revision Id");
    else
        lii_reply_qualified(request, http, status, err);
}

static void put_resource_policy(lii_request *request)
{
    li_slice arn = request->parts[0];
    li_slice policy, revision;
    li_error err = LI_ERROR_INIT;
    li_status status;
    cJSON *body;

    if (check_resource(request) != 0)
        return;
    body = lii_body(request);
    if (!body)
        return;
    if (lii_members_check(request, body, policy_members, NULL) == 0) {
        policy = lii_body_text(body, "Policy");
        revision = lii_body_text(body, "RevisionId");
        status = li_permission_put(request->engine, arn.ptr, arn.len, policy.ptr, policy.len, revision.ptr,
                                   revision.len, write_resource_policy, &request->out, &err);
        reply_policy(request, 200, status, &err);
    }
    cJSON_Delete(body);
}

static void get_resource_policy(lii_request *request)
{
    li_slice arn = request->parts[0];
    li_error err = LI_ERROR_INIT;

    if (check_resource(request) == 0)
        reply_policy(
            request, 200,
            li_permission_get(request->engine, arn.ptr, arn.len, NULL, 0, write_resource_policy, &request->out, &err),
            &err);
}

static void delete_resource_policy(lii_request *request)
{
    li_slice arn = request->parts[0];
    li_error err = LI_ERROR_INIT;
    char revision[40] = "";
    li_status status;

    lii_request_query(request, "RevisionId", revision, sizeof revision);
    if (check_resource(request) != 0)
        return;
    status = li_permission_put(request->engine, arn.ptr, arn.len, NULL, 0, revision[0] ? revision : NULL, LI_Z, NULL,
                               NULL, &err);
    reply_policy(request, 204, status, &err);
}

const lii_route lii_resource_policy_routes[] = {
    { "PUT", "/2026-07-09/resource-policy/{}", "PutResourcePolicy", put_resource_policy, LII_DOCUMENT, LII_OPEN },
    { "GET", "/2026-07-09/resource-policy/{}", "GetResourcePolicy", get_resource_policy, LII_DOCUMENT, LII_OPEN },
    { "DELETE", "/2026-07-09/resource-policy/{}", "DeleteResourcePolicy", delete_resource_policy, LII_DOCUMENT,
      LII_OPEN },
    LII_ROUTES_END
};

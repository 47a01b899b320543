/* policy.c - AddPermission, GetPolicy and RemovePermission (TRG-14..17). */
#include <cjson/cJSON.h>
#include <stdio.h>

#include "api/lambda/model.h"
#include "base/format/names.h"

static const lii_member statement_members[] = {
    { "StatementId", LII_TEXT_MEMBER, 1, 1, 100, "([a-zA-Z0-9-_]+)", NULL },
    { "Action", LII_TEXT_MEMBER, 1, 0, 10000, "(lambda:[*]|lambda:[a-zA-Z]+|[*])", NULL },
    { "Principal", LII_TEXT_MEMBER, 1, 0, 2048, "[^\\s]+", NULL },
    { "SourceAccount", LII_TEXT_MEMBER, 0, 0, 12, "\\d{12}", NULL },
    { "EventSourceToken", LII_TEXT_MEMBER, 0, 0, 256, "[a-zA-Z0-9._\\-]+", NULL },
    { "PrincipalOrgID", LII_TEXT_MEMBER, 0, 12, 34, "o-[a-z0-9]{10,32}", NULL },
    { "FunctionUrlAuthType", LII_WORD_MEMBER, 0, 0, 0, "NONE, AWS_IAM", NULL },
    LII_MEMBERS_END
};

/* Of a revision these operations speak in words of their own. */
static void refuse(lii_request *request, li_status status, const li_error *err)
{
    if (status == LI_E_PRECONDITION)
        lii_reply_error(request, 412, "PreconditionFailedException", "User",
                        "The Revision Id provided does not match the latest Revision Id. Call the GetPolicy API to retrieve the latest Revision Id");
    else
        lii_reply_qualified(request, 0, status, err);
}

/* A document as a text member: that is how both answers have it. */
static void write_text(void *user, const char *json, size_t len)
{
    lii_json_writer *w = user;

    lii_json_member_string(w, "Statement", json, len);
}

static void write_policy(void *user, const char *json, size_t len, const char *revision_id)
{
    lii_json_writer *w = user;

    lii_json_member_string(w, "Policy", json, len);
    lii_json_member_string(w, "RevisionId", revision_id, LI_Z);
}

static int is_account(li_slice text)
{
    return text.len == 12 && lii_is_digits(text);
}

/* Everybody, a service, or a name of IAM, as which an account is written. NULL, or what is wrong; of texts that no principal can be the
 * engine says it. */
static const char *check_principal(lii_request *request, li_slice *principal, char arn[80])
{
    const char *text = principal->ptr;

    if (is_account(lii_measured(*principal))) {
        snprintf(arn, 80, "arn:%s:iam::%.12s:root", li_engine_get_partition(request->engine), text);
        *principal = lii_slice(arn, LI_Z);
    }
    if (!text || !*text || strcmp(text, "*") == 0 || strstr(text, ".amazon") ||
        lii_looks_like_arn(principal->ptr, LI_Z) || strpbrk(text, " \t\r\n"))
        return NULL;
    return "The provided principal was invalid. Please check the principal and try again.";
}

static void ignore(void *user, const char *json, size_t len, const char *revision_id)
{
    (void)user, (void)json, (void)len, (void)revision_id;
}

/* The first statement of a policy may name the revision of the function, version or alias instead. */
static int is_resource_revision(const lii_request *request, li_slice revision)
{
    const char *qualifier = lii_request_qualifier(request);
    li_slice name = request->parts[0], q = request->qualifier, own = lii_name_in(name.ptr);
    li_function_info function = { .size = sizeof function };
    li_alias_info alias = { .size = sizeof alias };

    if (!revision.ptr || li_permission_get(request->engine, name.ptr, name.len, q.ptr, q.len, ignore, NULL, NULL) != LI_E_NOT_FOUND)
        return 0;
    if (qualifier[0] && li_alias_get(request->engine, own.ptr, own.len, qualifier, LI_Z, &alias, NULL) == LI_OK)
        return lii_slice_is(revision, alias.revision_id);
    return li_function_describe(request->engine, name.ptr, name.len, q.ptr, q.len, &function, NULL) == LI_OK &&
           lii_slice_is(revision, function.revision_id);
}

static void add_permission(lii_request *request)
{
    li_slice name = request->parts[0];
    li_permission permission = LI_PERMISSION_INIT;
    const char *qualifier = lii_request_qualifier(request);
    cJSON *body = lii_body_with(request, "StatementId:s Action:s Principal:s SourceArn:s SourceAccount:s EventSourceToken:s "
                                      "PrincipalOrgID:s FunctionUrlAuthType:s RevisionId:s InvokedViaFunctionUrl:b");
    li_error err = LI_ERROR_INIT;
    const char *wrong;
    const cJSON *url;
    lii_json_writer w;
    li_status status;
    char arn[80];

    if (!body || lii_members_check(request, body, statement_members, NULL) != 0) {
        cJSON_Delete(body);
        return;
    }
    permission.statement_id = lii_body_text(body, "StatementId");
    permission.action = lii_body_text(body, "Action");
    permission.principal = lii_body_text(body, "Principal");
    wrong = strcmp(qualifier, "$LATEST") == 0 ? "We currently do not support adding policies for $LATEST."
                                              : check_principal(request, &permission.principal, arn);
    if (wrong) {
        cJSON_Delete(body);
        lii_reply_error(request, 400, "InvalidParameterValueException", "User", "%s", wrong);
        return;
    }
    permission.source_arn = lii_body_text(body, "SourceArn");
    permission.source_account = lii_body_text(body, "SourceAccount");
    permission.event_source_token = lii_body_text(body, "EventSourceToken");
    permission.principal_org_id = lii_body_text(body, "PrincipalOrgID");
    permission.function_url_auth = lii_body_text(body, "FunctionUrlAuthType");
    if (!is_resource_revision(request, lii_body_text(body, "RevisionId")))
        permission.revision_id = lii_body_text(body, "RevisionId");
    url = cJSON_GetObjectItemCaseSensitive(body, "InvokedViaFunctionUrl");
    permission.via_function_url = cJSON_IsBool(url) ? cJSON_IsTrue(url) : -1;
    lii_json_begin(&w, &request->out);
    lii_json_open(&w, '{');
    status = li_permission_add(request->engine, name.ptr, name.len, qualifier[0] ? qualifier : NULL, LI_Z,
                               &permission, write_text, &w, &err);
    cJSON_Delete(body);
    if (status != LI_OK) {
        refuse(request, status, &err);
        return;
    }
    lii_json_close(&w, '}');
    lii_reply(request, 201);
}

static void get_policy(lii_request *request)
{
    li_slice name = request->parts[0];
    const char *qualifier = lii_request_qualifier(request);
    li_error err = LI_ERROR_INIT;
    lii_json_writer w;
    li_status status;

    lii_json_begin(&w, &request->out);
    lii_json_open(&w, '{');
    status = li_permission_get(request->engine, name.ptr, name.len, qualifier[0] ? qualifier : NULL, LI_Z,
                               write_policy, &w, &err);
    if (status == LI_E_NOT_FOUND && err.detail != LI_DETAIL_OTHER_REGION) {
        lii_reply_error(request, 404, "ResourceNotFoundException", "User", "The resource you requested does not exist.");
        return;
    }
    if (status != LI_OK) {
        refuse(request, status, &err);
        return;
    }
    lii_json_close(&w, '}');
    lii_reply(request, 200);
}

/* What is missing: the function, any policy, or this statement. */
static void refuse_missing(lii_request *request, const char *qualifier, const li_error *err)
{
    li_slice name = request->parts[0];
    li_function_info info = { .size = sizeof info };
    li_error unknown = LI_ERROR_INIT;

    if (li_function_describe(request->engine, name.ptr, name.len, NULL, 0, &info, &unknown) == LI_E_NOT_FOUND)
        lii_reply_error(request, 404, "ResourceNotFoundException", "User", "No policy found for: %s", unknown.subject);
    else if (li_function_describe(request->engine, name.ptr, name.len, qualifier, LI_Z, &info, &unknown) == LI_E_NOT_FOUND)
        refuse(request, LI_E_NOT_FOUND, &unknown);
    else if (li_permission_get(request->engine, name.ptr, name.len, qualifier, LI_Z, ignore, NULL, NULL) == LI_E_NOT_FOUND)
        lii_reply_error(request, 404, "ResourceNotFoundException", "User", "No policy is associated with the given resource.");
    else
        refuse(request, LI_E_NOT_FOUND, err);
}

static void remove_permission(lii_request *request)
{
    li_slice name = request->parts[0], statement = request->parts[1];
    const char *qualifier = lii_request_qualifier(request);
    li_error err = LI_ERROR_INIT;
    char revision[64] = "";
    li_status status;

    if (lii_request_query(request, "RevisionId", revision, sizeof revision) < 0)
        revision[0] = '\0';
    status = li_permission_remove(request->engine, name.ptr, name.len, qualifier[0] ? qualifier : NULL, LI_Z,
                                  statement.ptr, statement.len, revision[0] ? revision : NULL, LI_Z, &err);
    if (status == LI_E_NOT_FOUND)
        refuse_missing(request, qualifier[0] ? qualifier : NULL, &err);
    else if (status != LI_OK)
        refuse(request, status, &err);
    else
        lii_reply_empty(request, 204);
}

const lii_route lii_policy_routes[] = {
    { "POST", "/2015-03-31/functions/{}/policy", "AddPermission", add_permission, LII_DOCUMENT, LII_OPEN },
    { "GET", "/2015-03-31/functions/{}/policy", "GetPolicy", get_policy, LII_DOCUMENT, LII_OPEN },
    { "DELETE", "/2015-03-31/functions/{}/policy/{}", "RemovePermission", remove_permission, LII_DOCUMENT, LII_OPEN },
    LII_ROUTES_END
};

/* upkeep.c - configs of functions that deployments read and that change nothing here: code signing, updates of
 * runtimes, scaling by capacity providers (INV-654, INV-656). */
#include <cjson/cJSON.h>
#include <string.h>

#include "api/lambda/annotations.h"
#include "api/lambda/model.h"
#include "json/document.h"

static void get_code_signing(lii_request *request)
{
    li_function_info info;
    lii_json_writer w;

    if (lii_request_function(request, &info) != 0)
        return;
    lii_json_begin(&w, &request->out);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "CodeSigningConfigArn", "", 0); /* there are none that it could have */
    lii_json_member_string(&w, "FunctionName", info.name, LI_Z);
    lii_json_close(&w, '}');
    lii_reply(request, 200);
}

/* ---- runtime management, by the qualifier of the function */

static const char *const management = "RuntimeManagement";

static void reply_management(lii_request *request, const li_function_info *info, const cJSON *config)
{
    const char *qualifier = lii_request_qualifier(request);
    li_slice arn = lii_body_text(config, "RuntimeVersionArn");
    li_slice on = lii_body_text(config, "UpdateRuntimeOn");
    lii_json_writer w;

    lii_json_begin(&w, &request->out);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "UpdateRuntimeOn", on.ptr ? on.ptr : "Auto", LI_Z);
    lii_json_member_slice(&w, "RuntimeVersionArn", arn);
    lii_json_key(&w, "FunctionArn");
    lii_buf_addf(&request->out, "\"%s%s%s\"", info->arn, qualifier[0] ? ":" : "", qualifier);
    w.needs_comma = 1;
    lii_json_close(&w, '}');
    lii_reply(request, 200);
}

static void get_management(lii_request *request)
{
    li_error err = LI_ERROR_INIT;
    li_function_info info;
    cJSON *all;

    if (lii_request_function(request, &info) != 0)
        return;
    all = lii_annotations_get(request->engine, lii_slice(info.name, LI_Z), &err);
    if (!all) {
        lii_reply_status(request, err.status, &err);
        return;
    }
    reply_management(request, &info,
                     cJSON_GetObjectItemCaseSensitive(cJSON_GetObjectItemCaseSensitive(all, management),
                                                      lii_request_qualifier(request)));
    cJSON_Delete(all);
}

static const lii_member management_members[] = {
    { "UpdateRuntimeOn", LII_WORD_MEMBER, 1, 0, 0, "Auto, Manual, FunctionUpdate", NULL },
    { "RuntimeVersionArn", LII_TEXT_MEMBER, 0, 26, 2048,
      "((arn:(aws[a-zA-Z-]*):lambda:" LII_MODEL_REGION "::runtime:.+)|(arn:(aws[a-zA-Z-]*):lambda:" LII_MODEL_REGION
      ":\\d{12}:runtime/[A-Za-z0-9_.-]{1,128}/version/[A-Za-z0-9_.-]{1,128}))",
      NULL },
    LII_MEMBERS_END
};

static li_status set_management(lii_request *request, const li_function_info *info, const cJSON *config, li_error *err)
{
    cJSON *all = lii_annotations_get(request->engine, lii_slice(info->name, LI_Z), err);
    cJSON *by_qualifier;

    if (!all)
        return err->status;
    by_qualifier = lii_doc_ensure_object(all, management);
    lii_doc_set(by_qualifier, lii_request_qualifier(request), cJSON_Duplicate(config, 1));
    return lii_annotations_set(request->engine, lii_slice(info->name, LI_Z), all, err);
}

static void put_management(lii_request *request)
{
    li_error err = LI_ERROR_INIT;
    li_function_info info;
    li_status status;
    cJSON *body;

    if (lii_request_function(request, &info) != 0)
        return;
    body = lii_body(request);
    if (!body)
        return;
    if (lii_members_check(request, body, management_members, NULL) == 0) {
        pthread_mutex_lock(&request->api->changing);
        status = set_management(request, &info, body, &err);
        pthread_mutex_unlock(&request->api->changing);
        if (status == LI_OK)
            reply_management(request, &info, body);
        else
            lii_reply_status(request, status, &err);
    }
    cJSON_Delete(body);
}

/* ---- scaling by capacity providers, of which there are none */

static void get_scaling(lii_request *request)
{
    li_function_info info;

    if (lii_request_function(request, &info) != 0)
        return;
    lii_buf_addf(&request->out, "{\"FunctionArn\":\"%s\"}", info.arn);
    lii_reply(request, 200);
}

const lii_route lii_upkeep_routes[] = { { "GET", "/2020-06-30/functions/{}/code-signing-config",
                                          "GetFunctionCodeSigningConfig", get_code_signing, LII_DOCUMENT, LII_OPEN },
                                        { "GET", "/2021-07-20/functions/{}/runtime-management-config",
                                          "GetRuntimeManagementConfig", get_management, LII_DOCUMENT, LII_OPEN },
                                        { "PUT", "/2021-07-20/functions/{}/runtime-management-config",
                                          "PutRuntimeManagementConfig", put_management, LII_DOCUMENT, LII_OPEN },
                                        { "GET", "/2025-11-30/functions/{}/function-scaling-config",
                                          "GetFunctionScalingConfig", get_scaling, LII_DOCUMENT, LII_OPEN },
                                        LII_ROUTES_END };

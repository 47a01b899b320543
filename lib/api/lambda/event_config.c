/* event_config.c - the operations on event invoke configs (INV-250..254). */
#include <cjson/cJSON.h>
#include <stdio.h>

#include "api/lambda/model.h"
#include "api/page.h"
#include "base/private.h"

static const lii_member destination[] = { { "Destination", LII_TEXT_MEMBER, 0, 0, 350, LII_MODEL_DESTINATION, NULL }, LII_MEMBERS_END };

static void write_destination(lii_json_writer *w, const char *name, const char *target)
{
    lii_json_key(w, name);
    lii_json_open(w, '{');
    if (target[0])
        lii_json_member_string(w, "Destination", target, LI_Z);
    lii_json_close(w, '}');
}

static void write_config(lii_json_writer *w, const li_event_config_info *c)
{
    char seconds[40];
    int n = snprintf(seconds, sizeof seconds, "%llu.%03llu", (unsigned long long)(c->modified_ms / 1000),
                     (unsigned long long)(c->modified_ms % 1000));

    lii_json_open(w, '{');
    lii_json_member_raw(w, "LastModified", seconds, (size_t)n);
    lii_json_member_string(w, "FunctionArn", c->function_arn, LI_Z);
    if (c->max_retries >= 0)
        lii_json_member_u64(w, "MaximumRetryAttempts", (uint64_t)c->max_retries);
    if (c->max_age_s >= 0)
        lii_json_member_u64(w, "MaximumEventAgeInSeconds", (uint64_t)c->max_age_s);
    lii_json_key(w, "DestinationConfig");
    lii_json_open(w, '{');
    write_destination(w, "OnSuccess", c->on_success);
    write_destination(w, "OnFailure", c->on_failure);
    lii_json_close(w, '}');
    lii_json_close(w, '}');
}

static void reply_config_error(lii_request *request, li_status status, const li_error *err)
{
    if (status == LI_E_NOT_FOUND && err->detail == LI_DETAIL_FUNCTION_NOT_FOUND)
        lii_reply_error(request, 404, "ResourceNotFoundException", "User", "The function doesn't exist.");
    else
        lii_reply_status(request, status, err);
}

static void reply_config(lii_request *request, li_status status, const li_event_config_info *info, const li_error *err)
{
    lii_json_writer w;

    if (status != LI_OK) {
        reply_config_error(request, status, err);
        return;
    }
    lii_json_begin(&w, &request->out);
    write_config(&w, info);
    lii_reply(request, 200);
}

/* Read a number; the library checks its range, but takes -1 for "not given". 0, or -1. */
static int read_number(lii_request *request, const cJSON *body, const char *key, const char *member, int lowest, int64_t *out)
{
    const cJSON *item = cJSON_GetObjectItemCaseSensitive(body, key);

    if (!cJSON_IsNumber(item))
        return 0;
    *out = (int64_t)item->valuedouble;
    if (*out != -1)
        return 0;
    lii_reply_range(request, member, NULL, -1, lowest, INT64_MAX);
    return -1;
}

static int read_destination(lii_request *request, const cJSON *body, const char *key, li_slice *out)
{
    const lii_member inner[] = { { key, LII_OBJECT_MEMBER, 0, 0, 0, NULL, destination }, LII_MEMBERS_END };
    const lii_member destination_config[] = { { "DestinationConfig", LII_OBJECT_MEMBER, 0, 0, 0, NULL, inner }, LII_MEMBERS_END };
    const cJSON *config = cJSON_GetObjectItemCaseSensitive(body, "DestinationConfig"), *one, *target;

    if (!config || cJSON_IsNull(config))
        return 0;
    one = cJSON_GetObjectItemCaseSensitive(config, key);
    target = one ? cJSON_GetObjectItemCaseSensitive(one, "Destination") : NULL;
    if (!cJSON_IsObject(config) || (one && !cJSON_IsObject(one) && !cJSON_IsNull(one)) ||
        (target && !cJSON_IsString(target) && !cJSON_IsNull(target))) {
        lii_reply_error(request, 400, "SerializationException", "User", "DestinationConfig.%s.Destination must be a string", key);
        return -1;
    }
    if (cJSON_IsString(target) && strncmp(target->valuestring, "arn:", 4) == 0 &&       /* the engine also has destinations that are no ARNs */
        lii_members_check(request, body, destination_config, NULL) != 0)
        return -1;
    if (cJSON_IsObject(one))     /* {} removes the destination */
        *out = li_z(cJSON_IsString(target) ? target->valuestring : "");
    return 0;
}

/* What a request sets. The texts are in the body that it returns, to be ended by cJSON_Delete; NULL: answered. */
static cJSON *read_config(lii_request *request, li_event_config *config)
{
    cJSON *body = lii_body_with(request, "MaximumRetryAttempts:w MaximumEventAgeInSeconds:w DestinationConfig:o");

    if (!body)
        return NULL;
    if (read_number(request, body, "MaximumRetryAttempts", "maximumRetryAttempts", 0, &config->max_retries) == 0 &&
        read_number(request, body, "MaximumEventAgeInSeconds", "maximumEventAgeInSeconds", 60, &config->max_age_s) == 0 &&
        read_destination(request, body, "OnSuccess", &config->on_success) == 0 &&
        read_destination(request, body, "OnFailure", &config->on_failure) == 0)
        return body;
    cJSON_Delete(body);
    return NULL;
}

static void put_event_config(lii_request *request)
{
    li_event_config config = LI_EVENT_CONFIG_INIT;
    li_event_config_info info = { .size = sizeof info };
    li_error err = LI_ERROR_INIT;
    li_slice name = request->parts[0], q = request->qualifier;
    cJSON *body = read_config(request, &config);
    li_status status;

    if (!body)
        return;
    status = li_private_event_config_check(&config, &err);
    if (status == LI_OK)
        status = li_event_config_put(request->engine, name.ptr, name.len, q.ptr, q.len, &config, &info, &err);
    cJSON_Delete(body);
    reply_config(request, status, &info, &err);
}

static void update_event_config(lii_request *request)
{
    li_function_info function = { .size = sizeof function };
    li_event_config config = LI_EVENT_CONFIG_INIT;
    li_event_config_info info = { .size = sizeof info };
    li_error err = LI_ERROR_INIT;
    li_slice name = request->parts[0], q = request->qualifier;
    cJSON *body = read_config(request, &config);
    li_status status;

    if (!body)
        return;
    status = li_private_event_config_check(&config, &err);
    if (status == LI_OK)
        status = li_event_config_update(request->engine, name.ptr, name.len, q.ptr, q.len, &config, &info, &err);
    if (status == LI_E_NOT_FOUND)                /* a missing function is reported before a missing config */
        li_function_describe(request->engine, name.ptr, name.len, q.ptr, q.len, &function, &err);
    cJSON_Delete(body);
    reply_config(request, status, &info, &err);
}

static void get_event_config(lii_request *request)
{
    li_event_config_info info = { .size = sizeof info };
    li_error err = LI_ERROR_INIT;
    li_slice name = request->parts[0], q = request->qualifier;

    reply_config(request,
                 li_event_config_get(request->engine, name.ptr, name.len, q.ptr, q.len, &info, &err),
                 &info, &err);
}

static void delete_event_config(lii_request *request)
{
    li_error err = LI_ERROR_INIT;
    li_slice name = request->parts[0], q = request->qualifier;
    li_status status = li_event_config_remove(request->engine, name.ptr, name.len, q.ptr, q.len, &err);

    lii_reply_result(request, 204, status, &err);
}

static void list_one(void *user, const li_event_config_info *info)
{
    lii_page *page = user;

    if (lii_page_takes(page, strrchr(info->function_arn, ':') + 1))
        write_config(&page->w, info);
}

static void list_event_configs(lii_request *request)
{
    li_slice name = request->parts[0];
    li_error err = LI_ERROR_INIT;
    li_status status;
    lii_page page;

    if (lii_page_begin(request, &page, "FunctionEventInvokeConfigs", "event-configs", 50) != 0)
        return;
    status = li_event_config_each(request->engine, name.ptr, name.len, list_one, &page, &err);
    if (status != LI_OK)
        reply_config_error(request, status, &err);
    else if (lii_page_end(request, &page) == 0)
        lii_reply(request, 200);
}

const lii_route lii_event_config_routes[] = {
    { "PUT", "/2019-09-25/functions/{}/event-invoke-config", "PutFunctionEventInvokeConfig",
      put_event_config, LII_DOCUMENT, LII_OPEN },
    { "POST", "/2019-09-25/functions/{}/event-invoke-config", "UpdateFunctionEventInvokeConfig",
      update_event_config, LII_DOCUMENT, LII_OPEN },
    { "GET", "/2019-09-25/functions/{}/event-invoke-config", "GetFunctionEventInvokeConfig",
      get_event_config, LII_DOCUMENT, LII_OPEN },
    { "DELETE", "/2019-09-25/functions/{}/event-invoke-config", "DeleteFunctionEventInvokeConfig",
      delete_event_config, LII_DOCUMENT, LII_OPEN },
    { "GET", "/2019-09-25/functions/{}/event-invoke-config/list", "ListFunctionEventInvokeConfigs",
      list_event_configs, LII_DOCUMENT, LII_OPEN },
    LII_ROUTES_END
};

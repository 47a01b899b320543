/* limit.c - settings and limits, one table: read and changed. */
#include <cjson/cJSON.h>
#include <math.h>

#include "api/request.h"

static void add_row(void *user, const li_config_row *row)
{
    lii_json_writer *w = user;

    lii_json_open(w, '{');
    lii_json_member_string(w, "Name", row->name, LI_Z);
    lii_json_member_string(w, "Help", row->help, LI_Z);
    lii_json_member_int(w, "Value", row->value);
    lii_json_member_int(w, "Default", row->standard);
    lii_json_member_int(w, "Lowest", row->lowest);
    lii_json_member_int(w, "Highest", row->highest);
    if (row->used >= 0) {
        lii_json_member_int(w, "Used", row->used);
        lii_json_member_string(w, "Beyond", row->status == LI_OK ? "the oldest goes" : li_status_name(row->status), LI_Z);
    }
    lii_json_close(w, '}');
}

static void get_limits(lii_request *request)
{
    lii_json_writer w;

    lii_reply_list(request, &w, "Limits");
    li_config_each(request->engine, add_row, &w);
    lii_reply_list_end(request, &w);
}

/* Set what the members say, one after the other, and have them kept; where one is refused, those before it are set back. */
static li_status set_all(lii_request *request, const cJSON *body, li_api_setting *now, int64_t *was, li_error *err)
{
    const li_api_options *host = &request->api->options;
    const cJSON *item;
    li_status status = LI_OK;
    size_t n = 0;

    cJSON_ArrayForEach(item, body)
    {
        now[n] = (li_api_setting){ item->string, (int64_t)item->valuedouble };
        status = li_config_get(request->engine, item->string, &was[n]);
        if (status == LI_OK || status == LI_E_NOT_FOUND)
            status = li_config_set(request->engine, item->string, now[n].value, err);
        if (status != LI_OK)
            break;
        n++;
    }
    if (status == LI_OK && host->keep && n > 0)
        status = host->keep(host->user, now, n, err);
    while (status != LI_OK && n-- > 0)
        li_config_set(request->engine, now[n].name, was[n], NULL);
    return status;
}

/* {"limits.depth": 8, …}: all of them or none. */
static void set_limits(lii_request *request)
{
    cJSON *body = lii_body(request);
    const cJSON *item;
    li_error err = LI_ERROR_INIT;
    li_status status = LI_E_NOMEM;
    li_api_setting *now;
    int64_t *was;
    size_t n;

    if (!body)
        return;
    cJSON_ArrayForEach(item, body)
        if (!cJSON_IsNumber(item) || item->valuedouble != floor(item->valuedouble) || fabs(item->valuedouble) > 9e15) {
            lii_reply_error(request, 400, "SerializationException", "User", "%.100s must be a whole number", item->string);
            cJSON_Delete(body);
            return;
        }
    n = (size_t)cJSON_GetArraySize(body) + 1;
    now = lii_calloc(&lii_malloc_allocator, n, sizeof *now);
    was = lii_calloc(&lii_malloc_allocator, n, sizeof *was);
    if (now && was)
        status = set_all(request, body, now, was, &err);
    lii_free(&lii_malloc_allocator, now);
    lii_free(&lii_malloc_allocator, was);
    cJSON_Delete(body);
    if (status == LI_OK)
        get_limits(request);
    else if (status == LI_E_BUSY)
        lii_reply_error(request, 409, "ResourceConflictException", "User", "%s", err.text);
    else if (status == LI_E_NOT_FOUND || status == LI_E_VALIDATION)
        lii_reply_error(request, status == LI_E_NOT_FOUND ? 404 : 400,
                        status == LI_E_NOT_FOUND ? "ResourceNotFoundException" : "InvalidParameterValueException", "User", "%s",
                        err.text);
    else
        lii_reply_status(request, status, &err);
}

const lii_route lii_limit_routes[] = {
    { "GET", "/_lambdainvoke/limits", "limits", get_limits, LII_DOCUMENT, LII_ADMIN },
    { "POST", "/_lambdainvoke/limits", "limits", set_limits, LII_DOCUMENT, LII_ADMIN },
    LII_ROUTES_END
};

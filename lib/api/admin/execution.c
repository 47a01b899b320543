/* execution.c - durable executions of all functions in one list, and histories tried on the functions of today. */
#include "api/lambda/durable.h"

enum { LIST_MOST = 1000, HISTORY_MOST = 128 << 20 }; /* of all that an execution may write, and its names */

typedef struct listing {
    lii_json_writer w;
    char version[24]; /* ""; all */
    size_t n;
} listing;

static void list_one(void *user, const li_durable_info *info)
{
    listing *l = user;

    if ((l->version[0] && !lii_slice_is(info->version, l->version)) || l->n++ >= LIST_MOST)
        return;
    lii_json_open(&l->w, '{');
    lii_json_member_string(&l->w, "DurableExecutionArn", info->arn.ptr, info->arn.len);
    lii_json_member_string(&l->w, "DurableExecutionName", info->name.ptr, info->name.len);
    lii_json_member_string(&l->w, "FunctionName", info->function.ptr, info->function.len);
    lii_json_member_string(&l->w, "Version", info->version.ptr, info->version.len);
    lii_json_member_string(&l->w, "Status", li_durable_status_name(info->status), LI_Z);
    lii_write_time(&l->w, "StartTimestamp", info->start_ms);
    lii_write_time(&l->w, "EndTimestamp", info->end_ms);
    lii_json_close(&l->w, '}');
}

static void list_executions(lii_request *request)
{
    li_function_info f = { .size = sizeof f };
    li_error err = LI_ERROR_INIT;
    char function[300] = "";
    li_status status;
    listing l;

    l.n = 0;
    l.version[0] = '\0';
    if (lii_request_query(request, "function", function, sizeof function) < 0) {
        lii_reply_error(request, 400, "InvalidParameterValueException", "User",
                        "The parameter function must be a function name");
        return;
    }
    if (function[0]) {
        status = li_function_describe(request->engine, function, LI_Z, NULL, 0, &f, &err);
        if (status != LI_OK) {
            lii_reply_status(request, status, &err);
            return;
        }
        if (strcmp(f.full_version, "$LATEST") != 0 || strstr(function, ":$LATEST"))
            memcpy(l.version, f.full_version, sizeof l.version);
    }
    lii_reply_list(request, &l.w, "Executions");
    status = li_durable_each(request->engine, function[0] ? f.name : NULL, LI_Z, 0, list_one, &l, &err);
    lii_json_close(&l.w, ']');
    lii_json_member_u64(&l.w, "Total", l.n);
    lii_json_close(&l.w, '}');
    lii_reply_result(request, 200, status, &err);
}

static void tell_difference(void *user, li_status status, const li_error *err)
{
    lii_request *request = user;
    lii_json_writer w;

    if (status != LI_OK && status != LI_E_MISMATCH) {
        lii_reply_status(request, status, err);
        return;
    }
    lii_json_begin(&w, &request->out);
    lii_json_open(&w, '{');
    if (status != LI_OK)
        lii_json_member_string(&w, "Difference", err->text, LI_Z);
    lii_json_close(&w, '}');
    lii_reply(request, 200);
}

static void replay(lii_request *request)
{
    li_slice name = request->parts[0];
    li_slice history = request->given.body;
    const li_api_options *o = &request->api->options;
    li_error err = LI_ERROR_INIT;
    li_status status =
        li_durable_replay(request->engine, name.ptr, name.len, history.ptr ? history.ptr : "", history.len, &err);

    if (status == LI_E_NOTSUP && o->replay)
        o->replay(o->user, name, history, tell_difference, request);
    else
        tell_difference(request, status, &err);
}

const lii_route lii_execution_routes[] = {
    { "GET", "/_lambdainvoke/executions", "executions", list_executions, LII_DOCUMENT, LII_ADMIN },
    { "POST", "/_lambdainvoke/functions/{}/replay", "replay", replay, HISTORY_MOST, LII_ADMIN },
    LII_ROUTES_END
};

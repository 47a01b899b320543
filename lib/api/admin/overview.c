/* overview.c - all functions with their counts, a short row each: what a page or a command line lists. */
#include <stdlib.h>

#include "api/request.h"

enum { FUNCTIONS_SHOWN = 1000 };

typedef struct overview {
    lii_json_writer w;
    li_engine *engine;
} overview;

static void write_function(void *user, const li_function_info *info)
{
    overview *o = user;
    li_metrics m = LI_METRICS_INIT;

    li_metrics_get(o->engine, info->name, LI_Z, &m);
    lii_json_open(&o->w, '{');
    lii_json_member_string(&o->w, "FunctionName", info->name, LI_Z);
    lii_json_member_string(&o->w, "Description", info->description, LI_Z);
    lii_json_key(&o->w, "IsPaused");
    lii_json_bool(&o->w, info->is_paused);
    lii_json_member_u64(&o->w, "Invocations", m.invocations);
    lii_json_member_u64(&o->w, "Errors", m.errors);
    lii_json_member_u64(&o->w, "Throttles", m.throttles);
    lii_json_member_u64(&o->w, "Waiting", m.pending);
    lii_json_member_u64(&o->w, "Running", m.leased);
    lii_json_close(&o->w, '}');
}

/* In the order of their names; a page of them is full, or the last one. */
static void list_functions(lii_request *request)
{
    overview o = { .engine = request->engine };
    char after[200] = "";

    if (lii_request_query(request, "after", after, sizeof after) < 0) {
        lii_reply_error(request, 400, "InvalidParameterValueException", "User",
                        "The parameter after must be a function name");
        return;
    }
    lii_reply_list(request, &o.w, "Functions");
    li_function_each(request->engine, after[0] ? after : NULL, strlen(after), FUNCTIONS_SHOWN, write_function, &o);
    lii_json_close(&o.w, ']');
    lii_json_member_string(&o.w, "Partition", li_engine_get_partition(request->engine), LI_Z);
    lii_json_member_string(&o.w, "Region", li_engine_get_region(request->engine), LI_Z);
    lii_json_member_string(&o.w, "Account", li_engine_get_account(request->engine), LI_Z);
    lii_json_close(&o.w, '}');
    lii_reply(request, 200);
}

const lii_route lii_overview_routes[] = {
    { "GET", "/_lambdainvoke/functions", "functions", list_functions, LII_DOCUMENT, LII_ADMIN }, LII_ROUTES_END
};

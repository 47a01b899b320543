/* overview.c - the admin routes that list all functions, function URLs and topics, with a short row for each. The web
 * console and the command line call them. */
#include <stdlib.h>

#include <lambdainvoke/services.h>

#include "api/request.h"
#include "json/scan.h"

enum { FUNCTIONS_SHOWN = 1000 };

typedef struct overview {
    lii_json_writer w;
    li_engine *engine;
    const char *function; /* whose URLs are being written */
} overview;

static void note_template(void *is_from_template, const char *json, size_t len)
{
    *(int *)is_from_template = lii_json_get(lii_json_root(json, len), "TemplateCodeSha256", LI_Z).type ==
                               LII_JSON_STRING;
}

static void write_function(void *user, const li_function_info *info)
{
    overview *o = user;
    li_metrics m = LI_METRICS_INIT;
    int is_from_template = 0;

    li_function_get_attributes(o->engine, info->name, LI_Z, NULL, 0, note_template, &is_from_template, NULL);
    li_metrics_get(o->engine, info->name, LI_Z, &m);
    lii_json_open(&o->w, '{');
    lii_json_member_string(&o->w, "FunctionName", info->name, LI_Z);
    lii_json_member_string(&o->w, "Description", info->description, LI_Z);
    lii_json_member_bool(&o->w, "IsPaused", info->is_paused);
    lii_json_member_bool(&o->w, "IsFromTemplate", is_from_template);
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

/* The annotation "Urls" has a configuration for each qualifier. */
static void write_urls(void *user, const char *json, size_t len)
{
    lii_json_value urls = lii_json_get(lii_json_root(json, len), "Urls", LI_Z);
    lii_json_value qualifier, config;
    overview *o = user;
    size_t at = 0;

    while (lii_json_next(urls, &at, &qualifier, &config)) {
        lii_json_value id = lii_json_get(config, "Id", LI_Z);

        if (id.type != LII_JSON_STRING || qualifier.type != LII_JSON_STRING)
            continue;
        lii_json_open(&o->w, '{');
        lii_json_member_string(&o->w, "FunctionName", o->function, LI_Z);
        lii_json_member_raw(&o->w, "Qualifier", qualifier.ptr, qualifier.len);
        lii_json_member_raw(&o->w, "Id", id.ptr, id.len);
        lii_json_close(&o->w, '}');
    }
}

static void write_urls_of_function(void *user, const li_function_info *info)
{
    overview *o = user;

    o->function = info->name;
    li_function_get_annotations(o->engine, info->name, LI_Z, write_urls, o, NULL);
}

static void list_urls(lii_request *request)
{
    overview o = { .engine = request->engine };

    lii_reply_list(request, &o.w, "Urls");
    li_function_each(request->engine, NULL, 0, SIZE_MAX, write_urls_of_function, &o);
    lii_json_close(&o.w, ']');
    lii_json_close(&o.w, '}');
    lii_reply(request, 200);
}

static void write_topic(void *user, const char *arn, const li_local_topic_options *options)
{
    lii_json_writer *w = user;

    (void)options;
    lii_json_open(w, '{');
    lii_json_member_string(w, "Name", strrchr(arn, ':') + 1, LI_Z);
    lii_json_member_string(w, "Arn", arn, LI_Z);
    lii_json_close(w, '}');
}

static void list_topics(lii_request *request)
{
    lii_json_writer w;

    lii_reply_list(request, &w, "Topics");
    if (li_local_topic_each(request->engine, write_topic, &w) != LI_OK) {
        lii_reply_error(request, 500, "ServiceException", "Service", "out of memory");
        return;
    }
    lii_reply_list_end(request, &w);
}

const lii_route lii_overview_routes[] = {
    { "GET", "/_lambdainvoke/functions", "functions", list_functions, LII_DOCUMENT, LII_ADMIN },
    { "GET", "/_lambdainvoke/urls", "urls", list_urls, LII_DOCUMENT, LII_ADMIN },
    { "GET", "/_lambdainvoke/topics", "topics", list_topics, LII_DOCUMENT, LII_ADMIN },
    LII_ROUTES_END
};

/* event.c - single events: listed, looked at, cancelled, sent again. */
#include <stdlib.h>
#include <string.h>

#include "api/request.h"

static void write_event(lii_json_writer *w, const li_event_info *e)
{
    char id[LI_ID_TEXT_SIZE];

    li_id_format(&e->id, id);
    lii_json_open(w, '{');
    lii_json_member_string(w, "RequestId", id, LI_Z);
    lii_json_member_string(w, "FunctionName", e->function, LI_Z);
    if (e->qualifier[0])
        lii_json_member_string(w, "Qualifier", e->qualifier, LI_Z);
    lii_json_member_string(w, "State", e->state == LI_EVENT_RUNNING ? "running" : "waiting", LI_Z);
    lii_json_member_u64(w, "AcceptedMs", e->accepted_ms);
    lii_json_member_u64(w, "DueMs", e->due_ms);
    lii_json_member_u64(w, "PayloadBytes", e->payload_len);
    lii_json_member_u64(w, "Starts", e->starts);
    lii_json_member_u64(w, "FunctionFailures", e->function_failures);
    lii_json_member_u64(w, "SystemFailures", e->system_failures);
    lii_json_close(w, '}');
}

typedef struct listing {
    lii_json_writer w;
    li_engine *engine;
    uint64_t skip;
    size_t n, max;
} listing;

static void list_event(void *user, const li_event_info *info)
{
    listing *l = user;

    if (l->skip > 0) {
        l->skip--;
        return;
    }
    if (l->n < l->max) {
        l->n++;
        write_event(&l->w, info);
    }
}

/* All functions, in order of name: each is asked for what is still to be passed over or shown. */
static void list_function(void *user, const li_function_info *info)
{
    listing *l = user;
    uint64_t want = l->skip + (l->max - l->n);

    if (l->n < l->max)
        li_event_each(l->engine, info->name, LI_Z, NULL, 0, 0, want < LI_EVENT_PAGE ? (size_t)want : LI_EVENT_PAGE, list_event, l,
                      NULL);
}

/* Read a number from the query. 0, or -1. */
static int query_number(lii_request *request, const char *name, uint64_t highest, uint64_t *out)
{
    char text[24];
    int found = lii_request_query(request, name, text, sizeof text);

    if (found == 0)
        return 0;
    if (found == 1 && text[0] && strspn(text, "0123456789") == strlen(text)) {
        *out = strtoull(text, NULL, 10);
        if (*out <= highest)
            return 0;
    }
    lii_reply_error(request, 400, "InvalidParameterValueException", "User", "%s must be a whole number up to %llu", name,
                    (unsigned long long)highest);
    return -1;
}

static void list_events(lii_request *request)
{
    uint64_t skip = 0, max = 100;
    li_error err = LI_ERROR_INIT;
    li_status status = LI_OK;
    char function[300] = "";
    listing l;

    if (query_number(request, "skip", UINT32_MAX, &skip) != 0 || query_number(request, "max", LI_EVENT_PAGE, &max) != 0)
        return;
    memset(&l, 0, sizeof l);
    l.engine = request->engine;
    l.max = (size_t)max;
    lii_reply_list(request, &l.w, "Events");
    if (lii_request_query(request, "function", function, sizeof function) == 1) {
        status = li_event_each(request->engine, function, LI_Z, NULL, 0, skip, l.max, list_event, &l, &err);
    } else {
        l.skip = skip;
        li_function_each(request->engine, NULL, 0, SIZE_MAX, list_function, &l);
    }
    lii_json_close(&l.w, ']');
    lii_json_close(&l.w, '}');
    lii_reply_result(request, 200, status, &err);
}

static void get_event(lii_request *request)
{
    li_event_info info = LI_EVENT_INFO_INIT;
    li_error err = LI_ERROR_INIT;
    lii_json_writer w;
    li_status status;
    li_id id;

    if (lii_request_event_id(request, &id) != 0)
        return;
    status = li_event_get(request->engine, &id, &info, &err);
    lii_json_begin(&w, &request->out);
    if (status == LI_OK)
        write_event(&w, &info);
    lii_reply_result(request, 200, status, &err);
}

static void cancel_event(lii_request *request)
{
    li_error err = LI_ERROR_INIT;
    li_status status;
    li_id id;

    if (lii_request_event_id(request, &id) != 0)
        return;
    status = li_event_cancel(request->engine, &id, &err);
    lii_reply_result(request, 204, status, &err);
}

static void redrive_event(lii_request *request)
{
    li_error err = LI_ERROR_INIT;
    char text[LI_ID_TEXT_SIZE];
    li_id id, fresh;
    li_status status;

    if (lii_request_event_id(request, &id) != 0)
        return;
    status = li_event_redrive(request->engine, &id, &fresh, &err);
    if (status != LI_OK) {
        lii_reply_status(request, status, &err);
        return;
    }
    li_id_format(&fresh, text);
    lii_buf_addf(&request->out, "{\"RequestId\":\"%s\"}", text);
    lii_reply(request, 202);
}

const lii_route lii_event_routes[] = {
    { "GET", "/_lambdainvoke/events", "events", list_events, LII_DOCUMENT, LII_ADMIN },
    { "GET", "/_lambdainvoke/events/{}", "events", get_event, LII_DOCUMENT, LII_ADMIN },
    { "DELETE", "/_lambdainvoke/events/{}", "events", cancel_event, LII_DOCUMENT, LII_ADMIN },
    { "POST", "/_lambdainvoke/events/{}/redrive", "redrive", redrive_event, LII_DOCUMENT, LII_ADMIN },
    LII_ROUTES_END
};

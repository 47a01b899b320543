/* durable_pause.c - PauseDurableExecution and ResumeDurableExecution (DUR-95). */
#include <cjson/cJSON.h>

#include "api/lambda/durable.h"

typedef li_status (*change)(li_engine *engine, const char *arn, size_t arn_len, const li_durable_pause_options *options,
                            li_error *err);

static void ask(lii_request *request, const char *members, change make)
{
    char room[LI_DURABLE_ARN_SIZE];
    li_durable_pause_options o = LI_DURABLE_PAUSE_OPTIONS_INIT;
    li_slice arn = lii_durable_arn(request, room);
    cJSON *body = lii_body_with(request, members);
    li_error err = LI_ERROR_INIT;
    li_status status;

    if (!body)
        return;
    o.reason = lii_body_text(body, "Reason");
    o.client_token = lii_body_text(body, "ClientToken");
    if (cJSON_IsFalse(cJSON_GetObjectItemCaseSensitive(body, "ExecutionTimeoutPaused")))
        o.flags = LI_DURABLE_TIMEOUT_RUNS;
    status = make(request->engine, arn.ptr, arn.len, &o, &err);
    cJSON_Delete(body);
    if (status == LI_E_STATE)
        lii_reply_error(request, 409, "ResourceConflictException", "User", "%s", err.text);
    else if (status != LI_OK)
        lii_durable_refuse_arn(request, arn, status, &err);
    else
        lii_reply_raw(request, 202, "application/json", "{}", 2);
}

static void pause_execution(lii_request *request)
{
    ask(request, "ClientToken:s Reason:s ExecutionTimeoutPaused:b", li_durable_pause);
}

static void resume_execution(lii_request *request)
{
    ask(request, "ClientToken:s Reason:s", li_durable_resume);
}

#define EXECUTION "/2025-12-01/durable-executions/{}"
#define RAW EXECUTION "/durable-execution/{}/{}"

const lii_route lii_durable_pause_routes[] = {
    { "POST", EXECUTION "/pause", "PauseDurableExecution", pause_execution, LII_DOCUMENT, LII_OPEN },
    { "POST", EXECUTION "/resume", "ResumeDurableExecution", resume_execution, LII_DOCUMENT, LII_OPEN },
    { "POST", RAW "/pause", "PauseDurableExecution", pause_execution, LII_DOCUMENT, LII_OPEN },
    { "POST", RAW "/resume", "ResumeDurableExecution", resume_execution, LII_DOCUMENT, LII_OPEN },
    LII_ROUTES_END
};

/* host.c - whether the host is there, its clock, and its reset. */
#include <cjson/cJSON.h>
#include <math.h>
#include <stdio.h>

#include "api/request.h"
#include "base/private.h"
#include "base/time.h"

static void reply_unhealthy(lii_request *request, int code, const char *status, const char *reason)
{
    lii_json_writer w;

    lii_json_begin(&w, &request->out);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "status", status, LI_Z);
    lii_json_member_string(&w, "reason", reason, LI_Z);
    lii_json_member_string(&w, "version", li_version(), LI_Z);
    lii_json_close(&w, '}');
    lii_reply(request, code);
}

/* Anybody may ask for the health, and the words of a callback may quote a record. */
static const char *without_callback_text(char *reason)
{
    char *found = strstr(reason, LII_CALLBACK_REFUSED);

    if (found)
        found[strlen(LII_CALLBACK_REFUSED)] = '\0';
    return reason;
}

/* A server that still accepts events responds with 200, even while a backend has an outage. Otherwise one failing destination would
 * make a load balancer remove all servers. */
static void get_health(lii_request *request)
{
    li_error err = LI_ERROR_INIT;

    if (li_engine_check(request->engine, &err) != LI_OK) {
        reply_unhealthy(request, 503, "failing", err.text);
    } else if (li_engine_check_backends(request->engine, &err) != LI_OK) {
        reply_unhealthy(request, 200, "degraded", without_callback_text(err.text));
    } else {
        lii_buf_addf(&request->out, "{\"status\":\"ok\",\"version\":\"%s\"}", li_version());
        lii_reply(request, 200);
    }
}

static void told(void *user, li_status status)
{
    lii_request *request = user;

    if (status == LI_OK) {
        lii_buf_addf(&request->out, "{\"status\":\"ok\",\"now_ms\":%llu}", (unsigned long long)li_engine_now_ms(request->engine));
        lii_reply(request, 200);
    } else if (status == LI_E_CONFLICT) {
        lii_reply_error(request, 409, "ResourceConflictException", "User",
                        "Reset cannot clear a database file. Stop the server, delete the file and its -wal, -shm and -lock files, and "
                        "start the server again.");
    } else {
        lii_reply_status(request, status, NULL);
    }
}

static void reset(lii_request *request)
{
    if (!request->api->options.reset) {
        lii_reply_error(request, 404, "UnknownOperationException", "User", "This server does not support reset.");
        return;
    }
    request->api->options.reset(request->api->options.user, told, request);
}

static li_status add_text(void *user, const char *text, size_t len)
{
    lii_buf_add(user, text, len);
    return LI_OK;
}

static void get_cluster(lii_request *request)
{
    li_error err = LI_ERROR_INIT;
    li_status status;

    if (!request->api->options.cluster) {
        lii_reply_error(request, 404, "ResourceNotFoundException", "User", "This server is not part of a cluster. Start it with --queue "
                        "postgresql://… to share a database with other servers.");
        return;
    }
    status = request->api->options.cluster(request->api->options.user, add_text, &request->out, &err);
    if (status == LI_OK)
        lii_reply(request, 200);
    else
        lii_reply_error(request, 503, "ServiceUnavailableException", "Server", "%s", err.text);
}

static void get_clock(lii_request *request)
{
    li_clock *clock = li_engine_get_clock(request->engine);
    uint64_t due = li_engine_next_deadline(request->engine);
    char at[LII_TIME_SIZE], next[32] = "null";

    lii_time_ms(li_engine_now_ms(request->engine), at);
    if (due != LI_NEVER)
        snprintf(next, sizeof next, "%llu", (unsigned long long)due);
    lii_buf_addf(&request->out,
                 "{\"now_ms\":%llu,\"now\":\"%s\",\"monotonic_ns\":%llu,\"next_deadline_ns\":%s,\"virtual\":%s,\"external\":%llu}",
                 (unsigned long long)li_engine_now_ms(request->engine), at, (unsigned long long)li_clock_now_ns(clock), next,
                 li_clock_is_virtual(clock) ? "true" : "false", (unsigned long long)li_engine_external(request->engine));
    lii_reply(request, 200);
}

static void advance_clock(lii_request *request)
{
    cJSON *body = lii_body_of(request, "advance_ms:n");
    const cJSON *item;
    double ms;

    if (!body)
        return;
    item = cJSON_GetObjectItemCaseSensitive(body, "advance_ms");
    ms = cJSON_IsNumber(item) ? item->valuedouble : -1;
    cJSON_Delete(body);
    if (!(ms >= 0) || ms > 9e12 || ms != floor(ms)) {
        lii_reply_error(request, 400, "InvalidParameterValueException", "User",
                        "advance_ms must be a whole number from 0 to 9000000000000");
        return;
    }
    if (!li_clock_is_virtual(li_engine_get_clock(request->engine)) || !request->api->options.advance) {
        lii_reply_error(request, 409, "ResourceConflictException", "User",
                        "The real clock cannot be advanced. Start the server with --clock virtual.");
        return;
    }
    request->api->options.advance(request->api->options.user, (uint64_t)ms * LI_MS_NS, told, request);
}

const lii_route lii_host_routes[] = {
    { "GET", "/_lambdainvoke/health", "health", get_health, LII_DOCUMENT, LII_OPEN },
    { "GET", "/_lambdainvoke/cluster", "cluster", get_cluster, LII_DOCUMENT, LII_ADMIN },
    { "POST", "/_lambdainvoke/reset", "reset", reset, LII_DOCUMENT, LII_ADMIN },
    { "GET", "/_lambdainvoke/clock", "clock", get_clock, LII_DOCUMENT, LII_ADMIN },
    { "POST", "/_lambdainvoke/clock", "clock", advance_clock, LII_DOCUMENT, LII_ADMIN },
    LII_ROUTES_END
};

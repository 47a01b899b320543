/* connections.c - what functions do with clients of a WebSocket API: POST, GET and DELETE /@connections/ID. The host
 * has the clients (TRG-105). */
#include <string.h>

#include "api/aws/aws.h"
#include "api/signature.h"
#include "base/os.h"
#include "base/time.h"

enum { MESSAGE_MAX = 131072 }; /* quotas of API Gateway: WebSocket message payload size */
static const char PLACE[] = "/@connections/";

/* A client signs the path that it asks for; the host may have put the place of its API before that. */
static const char *refuse_signature(lii_request *request, const char **code)
{
    const char *why = lii_signature_refusal(request, "execute-api", code);
    const char *next;
    li_slice target = request->given.target;
    int i;

    for (i = 0; why && i < 4 && (next = memchr(target.ptr + 1, '/', target.len - 1)) != NULL; i++)
        target = lii_slice(next, target.len - (size_t)(next - target.ptr));
    if (!why || i < 4 || !lii_connections_route(target))
        return why;
    request->given.target = target;
    return lii_signature_refusal(request, "execute-api", code);
}

/* The id, which ends the path. 0: there is none. */
static int read_id(const lii_request *request, char *out, size_t size)
{
    li_slice target = request->given.target;
    const char *mark = lii_memmem(target.ptr, target.len, PLACE, sizeof PLACE - 1);
    const char *end;

    mark += sizeof PLACE - 1;
    end = memchr(mark, '?', (size_t)(target.ptr + target.len - mark));
    if (!end)
        end = target.ptr + target.len;
    return lii_percent_decode(lii_slice(mark, (size_t)(end - mark)), 0, out, size) > 0;
}

static void write_found(lii_request *request, const li_api_connection *c)
{
    char time[LII_TIME_SIZE];
    lii_json_writer w;

    lii_json_begin(&w, &request->out);
    lii_json_open(&w, '{');
    lii_time_ms(c->connected_ms, time);
    lii_json_member_string(&w, "connectedAt", time, LI_Z);
    lii_json_key(&w, "identity");
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "sourceIp", c->source_ip, LI_Z);
    lii_json_member_string(&w, "userAgent", c->user_agent, LI_Z);
    lii_json_close(&w, '}');
    lii_time_ms(c->active_ms, time);
    lii_json_member_string(&w, "lastActiveAt", time, LI_Z);
    lii_json_close(&w, '}');
    lii_reply_raw(request, 200, "application/json", request->out.data, request->out.len);
}

static void answer(const lii_aws_call *call, int32_t what, const char *id)
{
    lii_request *request = call->request;
    const li_api_options *o = &request->api->options;
    li_api_connection found = { .size = sizeof found };
    li_status status = LI_E_NOT_FOUND;

    if (o->connection)
        status = o->connection(o->user, what, id, request->given.body, &found);
    if (status == LI_OK && what == LI_API_CONNECTION_GET)
        write_found(request, &found);
    else if (status == LI_OK)
        lii_reply_raw(request, what == LI_API_CONNECTION_END ? 204 : 200, NULL, "", 0);
    else if (status == LI_E_NOT_FOUND)
        lii_aws_refuse(call, 410, "GoneException", "No WebSocket client has the connection ID %.100s", id);
    else if (status == LI_E_FULL)
        lii_aws_refuse(call, 429, "LimitExceededException", "The WebSocket client is not reading its messages");
    else
        lii_aws_refuse(call, 500, "InternalServerError", "%s", li_strerror(status));
}

/* Returns LI_API_CONNECTION_*, or -1. */
static int32_t connection_operation(li_slice method)
{
    if (lii_slice_is(method, "POST"))
        return LI_API_CONNECTION_SEND;
    if (lii_slice_is(method, "GET"))
        return LI_API_CONNECTION_GET;
    if (lii_slice_is(method, "DELETE"))
        return LI_API_CONNECTION_END;
    return -1;
}

static void run(lii_request *request)
{
    lii_aws_call call = { .request = request, .service = "execute-api", .protocol = LII_AWS_REST };
    const char *why = lii_access_refusal(request, 0);
    const char *code = "ForbiddenException";
    int32_t what = connection_operation(request->given.method);
    char id[200];

    if (!why)
        why = refuse_signature(request, &code);
    if (why)
        lii_aws_refuse(&call, 403, code, "%s", why);
    else if (what < 0)
        lii_aws_refuse(&call, 405, "MethodNotAllowedException", "The method must be POST, GET or DELETE");
    else if (!read_id(request, id, sizeof id))
        lii_aws_refuse(&call, 400, "BadRequestException", "The connection ID is missing after /@connections/");
    else if (what == LI_API_CONNECTION_SEND && request->given.body.len > MESSAGE_MAX)
        lii_aws_refuse(&call, 413, "PayloadTooLargeException", "A message must be at most %d bytes, but has %zu",
                       MESSAGE_MAX, request->given.body.len);
    else
        answer(&call, what, id);
}

const lii_route *lii_connections_route(li_slice target)
{
    static const lii_route route = { "", "", "Connections", run, 2 * LII_DOCUMENT, LII_OPEN };

    const char *query = memchr(target.ptr, '?', target.len);

    if (!lii_memmem(target.ptr, query ? (size_t)(query - target.ptr) : target.len, PLACE, sizeof PLACE - 1))
        return NULL;
    return &route;
}

/* forward.c - hands a request for another AWS service to the server (li_api_options.forward), and passes the response on. service.c
 * routes requests here. */
#include <stdio.h>
#include <strings.h>

#include "api/aws/forward.h"
#include "json/scan.h"

/* The call is copied, because the response comes later. */
typedef struct forwarded_call {
    lii_aws_call call;
    char trace[LII_AWS_TRACE];   /* of a function that writes to a DynamoDB table; "" for any other request */
    char table[500];
} forwarded_call;

static void pass_on(void *user, const li_api_response *response)
{
    lii_request *request = user;
    const char *type = NULL, *name;
    size_t i;

    for (i = 0; i < response->n_headers; i++) {
        name = response->headers[i].name.ptr;
        request->has_id |= strcasecmp(name, "x-amzn-RequestId") == 0;
        if (strcasecmp(name, "Content-Type") == 0)
            type = response->headers[i].value.ptr;
        else if (lii_is_token(name) && (request->is_head || strcasecmp(name, "Content-Length") != 0))
            lii_reply_header(request, name, response->headers[i].value.ptr, response->headers[i].value.len);
    }
    lii_reply_raw(request, response->status, type, response->body.ptr, response->body.len);
}

static void respond(void *user, const li_api_response *response)
{
    forwarded_call *f = user;
    const lii_aws_call *call = &f->call;

    if (response->status == 200)
        lii_aws_record_send(call, f->trace, f->table, LII_S(""));
    if (response->status == 0)
        lii_aws_refuse(call, 503, "ServiceUnavailable", "%.*s", (int)response->body.len, response->body.ptr);
    else
        pass_on(call->request, response);
    lii_free(&lii_malloc_allocator, f);
}

/* A write to a table can invoke functions through its stream, so the history shows it. */
static void note_table(forwarded_call *f)
{
    const lii_request *request = f->call.request;
    li_slice body = request->given.body;
    lii_json_value name;

    if (strcmp(f->call.service, "dynamodb") != 0 || lii_word_place("PutItem UpdateItem DeleteItem", ' ', li_z(f->call.operation)) < 0 ||
        body.len == 0 || lii_json_check(body.ptr, body.len, LII_JSON_DEPTH, NULL) != 0)
        return;
    name = lii_json_get(lii_json_root(body.ptr, body.len), "TableName", LI_Z);
    if (name.type != LII_JSON_STRING || name.len > 300)
        return;
    if (strncmp(name.ptr, "\"arn:", 5) == 0)
        snprintf(f->table, sizeof f->table, "%.*s", (int)name.len - 2, name.ptr + 1);
    else
        snprintf(f->table, sizeof f->table, "arn:%s:dynamodb:%s:%s:table/%.*s", li_engine_get_partition(request->engine),
                 li_engine_get_region(request->engine), li_engine_get_account(request->engine), (int)name.len - 2, name.ptr + 1);
    lii_aws_trace(&f->call, f->trace);
}

int lii_aws_is_forwarded(const lii_aws_call *call)
{
    const li_api_options *o = &call->request->api->options;

    return o->forward && o->is_forwarded && o->is_forwarded(o->user, call->service);
}

void lii_aws_forward(const lii_aws_call *call)
{
    const li_api_options *o = &call->request->api->options;
    forwarded_call *copy = lii_zalloc(&lii_malloc_allocator, sizeof *copy);

    if (!copy) {
        lii_aws_refuse(call, 500, "InternalFailure", "out of memory");
        return;
    }
    copy->call = *call;
    note_table(copy);
    o->forward(o->user, call->service, &call->request->given, respond, copy);
}

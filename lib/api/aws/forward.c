/* forward.c - hands a request for another AWS service to the server (li_api_options.forward), and passes the response
 * on. service.c routes requests here. */
#include <strings.h>

#include "api/aws/forward.h"
#include "api/permission/permission.h"
#include "base/os.h"

static void pass_on(void *user, const li_api_response *response)
{
    lii_request *request = user;
    const char *type = NULL;
    const char *name;
    size_t i;

    for (i = 0; i < response->n_headers; i++) {
        name = response->headers[i].name.ptr;
        if (strcasecmp(name, "x-amzn-RequestId") == 0)
            request->has_id = 1;
        if (strcasecmp(name, "Content-Type") == 0)
            type = response->headers[i].value.ptr;
        else if (lii_is_token(name) && (request->is_head || strcasecmp(name, "Content-Length") != 0))
            lii_reply_header(request, name, response->headers[i].value.ptr, response->headers[i].value.len);
    }
    lii_reply_raw(request, response->status, type, response->body.ptr, response->body.len);
}

/* S3 does not conceal that a bucket is missing. */
static int is_missing_key(const li_api_response *response)
{
    static const char code[] = "<Code>NoSuchBucket<";

    if (response->status != 404)
        return 0;
    return response->body.len == 0 || !lii_memmem(response->body.ptr, response->body.len, code, sizeof code - 1);
}

/* The call is copied, because the response comes later. */
static void respond(void *user, const li_api_response *response)
{
    lii_aws_call *call = user;

    if (response->status == 0)
        lii_aws_refuse(call, 503, "ServiceUnavailable", "%.*s", (int)response->body.len, response->body.ptr);
    else if (!is_missing_key(response) || !lii_permissions_deny_missing(call))
        pass_on(call->request, response);
    lii_free(&lii_malloc_allocator, call);
}

/* The emulator need not have the resource. If it cannot be reached, the server has logged that. */
static void respond_with_success(void *user, const li_api_response *response)
{
    lii_aws_call *call = user;

    (void)response;
    lii_buf_add_z(&call->request->out, "{}");
    lii_aws_reply(call);
    lii_free(&lii_malloc_allocator, call);
}

int lii_aws_is_forwarded(const lii_aws_call *call)
{
    const li_api_options *o = &call->request->api->options;

    return o->forward && o->is_forwarded && o->is_forwarded(o->user, call->service);
}

static void forward(const lii_aws_call *call, li_api_respond take_response)
{
    const li_api_options *o = &call->request->api->options;
    lii_aws_call *copy = lii_alloc(&lii_malloc_allocator, sizeof *copy);

    if (!copy) {
        lii_aws_refuse(call, 500, "InternalFailure", "out of memory");
        return;
    }
    *copy = *call;
    o->forward(o->user, call->service, &call->request->given, take_response, copy);
}

void lii_aws_forward(const lii_aws_call *call)
{
    forward(call, respond);
}

void lii_aws_forward_deletion(const lii_aws_call *call)
{
    forward(call, respond_with_success);
}

/* event.c - an event as the answer to `next` (INV-401). */
#include "api/runtime/runtime.h"

#include <lambdainvoke/durable.h>

static const char *const names[LII_EVENT_HEADERS] = { "Content-Type",
                                                      "Lambda-Runtime-Aws-Request-Id",
                                                      "Lambda-Runtime-Deadline-Ms",
                                                      "Lambda-Runtime-Invoked-Function-Arn",
                                                      "Lambda-Runtime-Trace-Id",
                                                      "Lambda-Runtime-Client-Context",
                                                      "Lambda-Runtime-Aws-Tenant-Id",
                                                      "Lambda-Runtime-Invocation-Id" };

/* A value of each name, in their order, "" where there is none. */
static void add(lii_buf *texts, const char *value, size_t len)
{
    lii_buf_add(texts, value, lii_len(value, len));
    lii_buf_add_byte(texts, '\0');
}

/* With a blank for each line break, which would end the header: JSON means the same. */
static void add_context(lii_buf *texts, const char *json, size_t len)
{
    size_t from = texts->len;
    size_t i;

    add(texts, json, len);
    for (i = from; texts->status == LI_OK && i + 1 < texts->len; i++)
        if ((unsigned char)texts->data[i] < ' ')
            texts->data[i] = ' ';
}

void lii_event_write(li_runtime_request *request, const li_runtime *runtime)
{
    li_invocation *inv = runtime->invocation;
    lii_buf *texts = &request->texts;
    const char *payload, *context;
    char tenant[LI_DURABLE_TENANT_SIZE];
    size_t len, context_len;

    lii_buf_clear(texts);
    add(texts, "application/json", LI_Z);
    add(texts, li_invocation_get_request_id(inv), LI_Z);
    lii_buf_add_u64(texts, li_invocation_get_deadline_ms(inv));
    lii_buf_add_byte(texts, '\0');
    add(texts, li_invocation_get_invoked_arn(inv), LI_Z);
    add(texts, li_invocation_get_trace(inv), LI_Z);
    context = li_invocation_get_client_context(inv, &context_len);
    add_context(texts, context, context_len);
    li_durable_get_tenant(inv, tenant);
    if (li_invocation_get_tenant(inv))
        add_context(texts, li_invocation_get_tenant(inv), LI_Z);
    else
        add_context(texts, tenant, LI_Z);
    add(texts, runtime->invocation_id, LI_Z);
    payload = li_invocation_get_payload(inv, &len);
    lii_buf_clear(&request->body);
    lii_buf_add(&request->body, payload, len);
    request->status = 200;
}

uint32_t lii_event_headers(const li_runtime_request *request, li_api_header headers[LII_EVENT_HEADERS])
{
    const char *value = request->texts.data;
    uint32_t n = 0;
    size_t i;

    for (i = 0; i < LII_EVENT_HEADERS; value += strlen(value) + 1, i++)
        if (value[0])
            headers[n++] = (li_api_header){ lii_slice(names[i], LI_Z), lii_slice(value, LI_Z) };
    return n;
}

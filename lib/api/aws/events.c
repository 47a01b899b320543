/* events.c - PutEvents of EventBridge: each entry goes to the rules of this engine. */
#include <stdio.h>
#include <string.h>

#include "api/aws/aws.h"
#include "base/os.h"
#include "json/scan.h"

static void answered(void *user, const li_trigger_answer *a)
{
    lii_aws_call call = { .request = user, .service = "events", .operation = "PutEvents", .protocol = LII_AWS_JSON };

    /* The SDKs retry a failed request, but not the failed entries of a successful one. */
    if (a->refusal != LI_OK && !(a->body && lii_memmem(a->body, a->body_len, "\"EventId\":", 10))) {
        lii_aws_refuse_unstored(&call, a->refusal);
        return;
    }
    if (a->body)
        lii_buf_add(&call.request->out, a->body, a->body_len);
    else
        lii_buf_add_z(&call.request->out, "{}");
    lii_aws_reply(&call);
}

static void record_entry(const lii_aws_call *call, const char *trace, lii_json_value entry)
{
    lii_json_value bus = lii_json_get(entry, "EventBusName", LI_Z);
    li_engine *engine = call->request->engine;
    char name[400] = "default";
    char arn[600];

    if (bus.type == LII_JSON_STRING && bus.len < sizeof name)
        name[lii_json_text(bus, name, sizeof name - 1)] = '\0';
    snprintf(arn, sizeof arn, "arn:%s:events:%s:%s:event-bus/%s", li_engine_get_partition(engine),
             li_engine_get_region(engine), li_engine_get_account(engine), name);
    lii_aws_record_send(call, trace, strncmp(name, "arn:", 4) == 0 ? name : arn, lii_piece(entry.ptr, entry.len));
}

/* Copy the body, and give each entry that has no TraceHeader the trace of the request. The lineage is left out, because
 * Lambda does not detect recursive loops through EventBridge. out stays empty if there is nothing to add. */
static void add_trace(const lii_aws_call *call, li_slice body, lii_buf *out)
{
    enum { ENTRIES_MAX = 10 };
    char trace[LII_AWS_TRACE];
    char *lineage;
    const char *copied = body.ptr;
    lii_json_value entries, entry;
    size_t at = 0;
    size_t n = 0;

    lii_aws_trace(call, trace);
    if (!trace[0] || lii_json_check(body.ptr, body.len, LII_JSON_DEPTH, NULL) != 0)
        return;
    lineage = strstr(trace, ";Lineage=");
    if (lineage)
        *lineage = '\0';
    entries = lii_json_get(lii_json_root(body.ptr, body.len), "Entries", LI_Z);
    while (entries.type == LII_JSON_ARRAY && n++ < ENTRIES_MAX && lii_json_next(entries, &at, NULL, &entry)) {
        if (lii_json_get(entry, "Source", LI_Z).type != LII_JSON_STRING ||
            lii_json_get(entry, "TraceHeader", LI_Z).type != LII_JSON_NONE)
            continue;
        record_entry(call, trace, entry);
        lii_buf_add(out, copied, (size_t)(entry.ptr + 1 - copied));
        lii_buf_add_z(out, "\"TraceHeader\":\"");
        lii_json_escape(out, trace, strlen(trace));
        lii_buf_add_z(out, "\",");
        copied = entry.ptr + 1;
    }
    if (out->len > 0)
        lii_buf_add(out, copied, (size_t)(body.ptr + body.len - copied));
}

static void put_events(const lii_aws_call *call, const struct cJSON *parameters)
{
    li_slice body = call->request->given.body;
    li_error err = LI_ERROR_INIT;
    li_status status;
    lii_buf traced;

    (void)parameters; /* the engine reads the text, which keeps its numbers exact */
    if (!body.ptr)
        body.ptr = "";
    lii_buf_init(&traced, &lii_malloc_allocator);
    add_trace(call, body, &traced);
    if (traced.len > 0 && traced.status == LI_OK)
        body = lii_piece(traced.data, traced.len);
    status =
        li_trigger_publish(call->request->engine, "events", LI_Z, body.ptr, body.len, answered, call->request, &err);
    lii_buf_fini(&traced);
    if (status == LI_E_NOMEM)
        lii_aws_refuse(call, 500, "InternalException", "%s", err.text);
    else if (status != LI_OK)
        lii_aws_refuse(call, 400, "ValidationException", "%s", err.text);
}

const lii_aws_operation lii_events_operations[] = { { "events", "PutEvents", put_events }, { NULL, NULL, NULL } };

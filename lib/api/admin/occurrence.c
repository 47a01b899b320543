/* occurrence.c - something occurs at a service, and what a function says back to it. */
#include "api/request.h"
#include "json/scan.h"

/* Matched alone when nobody waits for an answer; else what the service answers. */
static void occurred(void *user, const li_trigger_answer *a)
{
    lii_request *request = user;
    lii_json_writer w;
    size_t i;

    if (a->refusal != LI_OK) {
        lii_reply_status(request, a->refusal, NULL);
        return;
    }
    lii_json_begin(&w, &request->out);
    lii_json_open(&w, '{');
    lii_json_member_u64(&w, "Matched", a->n_matched);
    if (a->n_refused > 0)
        lii_json_member_u64(&w, "Refused", a->n_refused);
    if (a->status != 202 && (a->body || a->n_headers > 0 || a->n_matched > 0)) {
        lii_json_member_u64(&w, "Status", (uint64_t)a->status);
        lii_json_member_string(&w, "Verdict", a->verdict, LI_Z);
        lii_json_key(&w, "Headers");
        lii_json_open(&w, '[');
        for (i = 0; i < a->n_headers; i++) {
            lii_json_open(&w, '[');
            lii_json_string(&w, a->headers[i].name.ptr, a->headers[i].name.len);
            lii_json_string(&w, a->headers[i].value.ptr, a->headers[i].value.len);
            lii_json_close(&w, ']');
        }
        lii_json_close(&w, ']');
        lii_json_member_string(&w, "Body", a->body ? a->body : "", a->body_len);
    }
    lii_json_close(&w, '}');
    lii_reply(request, 200);
}

/* A custom resource's function answers at a URL of this server, unless the occurrence says where else (TRG-78): a member
 * more, in out. 0: as it came. */
static int add_response_base(const lii_request *request, lii_buf *out)
{
    li_slice body = request->given.body, host = request->host;
    lii_json_value object;

    if (!lii_slice_is(request->parts[0], "cfn") || host.len == 0 || lii_json_check(body.ptr, body.len, 128, NULL) != 0)
        return 0;
    object = lii_json_root(body.ptr, body.len);
    if (object.type != LII_JSON_OBJECT || lii_json_get(object, "responseURL", LI_Z).type != LII_JSON_NONE ||
        lii_json_get(object, "responseBase", LI_Z).type != LII_JSON_NONE ||
        lii_json_get(object, "requestType", LI_Z).type == LII_JSON_NONE)
        return 0;
    lii_buf_add(out, object.ptr, object.len - 1);
    lii_buf_addf(out, ",\"responseBase\":\"%s://", lii_request_scheme(request));
    lii_json_escape(out, host.ptr, host.len);
    lii_buf_add_z(out, "/_lambdainvoke/responses/cfn/\"}");
    return 1;
}

static void occur(lii_request *request)
{
    li_slice kind = request->parts[0], body = request->given.body;
    li_error err = LI_ERROR_INIT;
    li_status status = LI_OK;
    lii_buf longer;

    lii_buf_init(&longer, &lii_malloc_allocator);
    if (add_response_base(request, &longer)) {
        body = lii_slice(longer.data, longer.len);
        status = longer.status;
    }
    if (status == LI_OK)
        status = li_trigger_publish(request->engine, kind.ptr, kind.len, body.ptr, body.len, occurred, request, &err);
    lii_buf_fini(&longer);
    if (status != LI_OK)
        lii_reply_plain(request, status == LI_E_NOT_FOUND ? LI_E_INVALID : status, &err);
}

/* What a function sends to the URL that its event named. */
static void respond(lii_request *request)
{
    li_slice body = request->given.body;
    li_error err = LI_ERROR_INIT;
    li_status status = li_trigger_respond(request->engine, request->parts[0].ptr, request->parts[0].len, request->parts[1].ptr,
                                          request->parts[1].len, body.ptr, body.len, &err);

    if (status != LI_OK)
        lii_reply_plain(request, status, &err);
    else
        lii_reply_empty(request, 200);
}

const lii_route lii_occurrence_routes[] = {
    { "POST", "/_lambdainvoke/occur/{}", "occur", occur, 16 * LII_DOCUMENT, LII_ADMIN },
    { "PUT", "/_lambdainvoke/responses/{}/{}", "responses", respond, LII_DOCUMENT, LII_OPEN },
    LII_ROUTES_END
};

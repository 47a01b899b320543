/* reply.c - answers: their headers and their bodies. */
#include "api/findings.h"

int lii_is_token(const char *name)
{
    const char *p = name;

    while (*p > ' ' && *p <= '~' && !strchr("()<>@,;:\\\"/[]?={}", *p))
        p++;
    return p > name && !*p;
}

void lii_reply_header(lii_request *request, const char *name, const char *value, size_t len)
{
    size_t n = lii_len(value, len), at = request->texts.len;
    char *copy;

    if (request->n_headers == LII_REQUEST_HEADERS || !(copy = lii_buf_extend(&request->texts, n + 1)))
        return;                  /* what has no memory is told by lii_reply_raw */
    if (n > 0)
        memcpy(copy, value, n);
    copy[n] = '\0';
    request->headers[request->n_headers].name = name;
    request->headers[request->n_headers].at = at;
    request->headers[request->n_headers].len = n;
    request->n_headers++;
}

void lii_reply_list(lii_request *request, lii_json_writer *w, const char *name)
{
    lii_json_begin(w, &request->out);
    lii_json_open(w, '{');
    lii_json_key(w, name);
    lii_json_open(w, '[');
}

void lii_reply_list_end(lii_request *request, lii_json_writer *w)
{
    lii_json_close(w, ']');
    lii_json_close(w, '}');
    lii_reply(request, 200);
}

void lii_reply_id(lii_request *request, const li_id *id)
{
    char text[LI_ID_TEXT_SIZE];

    if (request->has_id)
        return;
    request->has_id = 1;
    li_id_format(id, text);
    lii_reply_header(request, "x-amzn-RequestId", text, sizeof text - 1);
}

void lii_reply_raw(lii_request *request, int32_t status, const char *type, const char *body, size_t len)
{
    static const char lost[] = "{\"Type\":\"Service\",\"Message\":\"out of memory\"}";
    const char *policy = lii_access_policy(request);
    li_api_header headers[LII_REQUEST_HEADERS + 2];
    li_api_response response;
    li_id id;
    size_t i;

    if (!request->has_id) {
        pthread_mutex_lock(&request->api->locked.lock);
        lii_random_id(&request->api->locked.random, &id);
        pthread_mutex_unlock(&request->api->locked.lock);
        lii_reply_id(request, &id);
    }
    if (request->texts.status != LI_OK || request->out.status != LI_OK) {
        request->n_headers = 0;
        status = 500;
        lii_reply_note_cause(request, LI_E_NOMEM, NULL);
        type = "application/json";
        body = lost;
        len = sizeof lost - 1;
    }
    for (i = 0; i < request->n_headers; i++) {
        headers[i].name = lii_slice(request->headers[i].name, LI_Z);
        headers[i].value = lii_slice(request->texts.data + request->headers[i].at, request->headers[i].len);
    }
    if (type) {
        headers[i].name = LII_S("Content-Type");
        headers[i++].value = lii_slice(type, LI_Z);
    }
    if (policy) {
        headers[i].name = LII_S("Content-Security-Policy");
        headers[i++].value = lii_slice(policy, LI_Z);
    }
    response.size = sizeof response;
    response.status = status;
    response.headers = headers;
    response.n_headers = (uint32_t)i;
    response.body = lii_slice(body ? body : "", len);
    response.stream = request->stream;
    response.cause = request->cause;
    response.detail = request->detail;
    if (request->is_cross_origin)
        lii_browser_check_response(request, &response);
    if (request->is_described)
        lii_exchange_respond(request, &response);
    else
        request->respond(request->user, &response);
    lii_request_end(request);
}

void lii_reply(lii_request *request, int32_t status)
{
    lii_reply_raw(request, status, "application/json", request->out.data, request->out.len);
}

void lii_reply_empty(lii_request *request, int32_t status)
{
    lii_reply_raw(request, status, NULL, "", 0);
}

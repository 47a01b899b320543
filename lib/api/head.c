/* head.c - the head of a request has one meaning, or the request is refused (REL-74, REL-75). A server before us may
 * have read it in another way: where one sees a body, the next must not see a request. */
#include <strings.h>

#include "api/request.h"

const char *lii_head_refusal(const lii_request *request, int32_t *status)
{
    const li_api_header *h = request->given.headers;
    const li_api_header *end = h + request->given.n_headers;
    unsigned hosts = 0;
    unsigned lengths = 0;
    unsigned codings = 0;
    int is_good = 1;

    *status = 431;
    if (request->given.n_headers > LII_REQUEST_HEADERS)
        return "A request can have at most 100 headers.";
    *status = 400;
    for (; h < end; h++) {
        size_t len = lii_measured(h->name).len;

        if (len == 4 && strncasecmp(h->name.ptr, "Host", 4) == 0) {
            hosts++;
        } else if (len == 14 && strncasecmp(h->name.ptr, "Content-Length", 14) == 0) {
            lengths++;
            if (!lii_is_digits(lii_measured(h->value)))
                is_good = 0;
        } else if (len == 17 && strncasecmp(h->name.ptr, "Transfer-Encoding", 17) == 0) {
            li_slice coding = lii_measured(h->value);

            codings++;
            if (coding.len != 7 || strncasecmp(coding.ptr, "chunked", 7) != 0)
                is_good = 0;
        }
    }
    if (hosts > 1)
        return "A request must have exactly one Host header.";
    if (lengths + codings > 1)
        return "A request must not have more than one Content-Length or Transfer-Encoding header.";
    if (!is_good)
        return "Content-Length must be a number, and Transfer-Encoding must be chunked.";
    return NULL;
}

void lii_reply_refusal(lii_request *request, int32_t status, const char *why)
{
    static const struct {
        int32_t status;
        const char *code;
    } codes[] = { { 408, "RequestTimeoutException" },     { 413, "RequestEntityTooLargeException" },
                  { 429, "TooManyRequestsException" },    { 431, "RequestHeaderFieldsTooLargeException" },
                  { 503, "ServiceUnavailableException" }, { 0, "InvalidRequestContentException" } };
    size_t i = 0;

    while (codes[i].status != 0 && codes[i].status != status)
        i++;
    lii_reply_header(request, "Connection", "close", LI_Z);
    lii_reply_error(request, status, codes[i].code, status < 500 ? "User" : "Service", "%s", why);
}

li_status li_api_refuse(li_api *api, int32_t status, const char *why, li_api_respond respond, void *user)
{
    static const li_api_request none = {
        .size = sizeof none, .method = { "", 0 }, .target = { "", 0 }, .body = { "", 0 }
    };
    lii_request *request = lii_request_new(api, &none, respond, user);

    if (!request)
        return LI_E_NOMEM;
    lii_reply_refusal(request, status, why);
    return LI_OK;
}

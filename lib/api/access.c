/* access.c - who may ask: not the web pages of others (REL-78). */
#include <strings.h>

#include "api/request.h"

static int same_name(li_slice a, const char *b, size_t len)
{
    return a.len == len && strncasecmp(a.ptr, b, len) == 0;
}

/* 127.b.c.d, each of one to three digits and below 256. */
static int is_loopback_v4(li_slice host)
{
    unsigned part = 0, n_parts = 0, n_digits = 0;
    size_t i;

    for (i = 0; i <= host.len; i++) {
        if (i < host.len && host.ptr[i] >= '0' && host.ptr[i] <= '9' && n_digits < 3) {
            part = part * 10 + (unsigned)(host.ptr[i] - '0');
            n_digits++;
            continue;
        }
        if ((i < host.len && host.ptr[i] != '.') || n_digits == 0 || part > 255 || (n_parts == 0 && part != 127))
            return 0;
        n_parts++;
        part = n_digits = 0;
    }
    return n_parts == 4;
}

static li_slice without_port(li_slice host)
{
    const char *colon;

    if (host.len > 0 && host.ptr[0] == '[') {
        const char *close = memchr(host.ptr, ']', host.len);

        return close ? lii_slice(host.ptr, (size_t)(close - host.ptr) + 1) : host;
    }
    colon = memchr(host.ptr, ':', host.len);
    return colon ? lii_slice(host.ptr, (size_t)(colon - host.ptr)) : host;
}

static int is_listed(const char *list, li_slice name)
{
    while (*list) {
        size_t n = strcspn(list, ",");

        if (n > 0 && same_name(name, list, n))
            return 1;
        list += n + (list[n] == ',');
    }
    return 0;
}

int lii_access_is_local(li_slice host)
{
    li_slice name = without_port(host);

    return lii_slice_is(name, "127.0.0.1") || is_loopback_v4(name) || lii_slice_is(name, "[::1]") || same_name(name, "localhost", 9) ||
           (name.len > 10 && strncasecmp(name.ptr + name.len - 10, ".localhost", 10) == 0);
}

/* An Origin is our own when it is http(s):// and the request's own Host. */
static int origin_is_own(li_slice origin, li_slice host)
{
    size_t skip = origin.len > 7 && strncasecmp(origin.ptr, "http://", 7) == 0    ? 7
                  : origin.len > 8 && strncasecmp(origin.ptr, "https://", 8) == 0 ? 8
                                                                                  : 0;

    return skip > 0 && same_name(host, origin.ptr + skip, origin.len - skip);
}

const char *lii_access_refusal(const lii_request *request, int is_url)
{
    li_slice host = request->host, origin = lii_request_header(request, "Origin");
    li_slice site = lii_request_header(request, "Sec-Fetch-Site");

    if (host.ptr && !lii_access_is_local(host) && !is_listed(request->api->allowed_hosts, without_port(host)))
        return "The Host header must be a loopback address, localhost or a configured host name.";
    if (request->origin != LII_ORIGIN_OWN && lii_request_header(request, "Service-Worker").ptr)
        return "Service workers are refused on the origin of the Lambda API. Use the function's own host name or port.";
    if (is_url)
        return NULL;
    if (origin.ptr && !origin_is_own(origin, host))
        return "Cross-origin requests from web pages are not allowed.";
    if (same_name(site, "cross-site", 10))
        return "Cross-site requests from web pages are not allowed.";
    return NULL;
}

/* A sandboxed document has an opaque origin, so its requests carry "Origin: null" and lii_access_refusal refuses them. Never add
 * allow-same-origin. The API's own responses are sandboxed too, because many of them carry bytes that a function chose. Browsers enforce
 * every policy of a response, so a function's own header can only restrict more. */
const char *lii_access_policy(const lii_request *request)
{
    if (request->origin == LII_ORIGIN_SHARED)
        return "sandbox allow-scripts allow-forms allow-modals allow-downloads allow-popups allow-popups-to-escape-sandbox";
    return request->origin == LII_ORIGIN_API ? "sandbox" : NULL;
}

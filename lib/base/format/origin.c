/* origin.c - the checks of the headers Host, Origin and Sec-Fetch-Site that origin.h describes. */
#include "base/format/origin.h"

#include <strings.h>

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
        if (i < host.len && host.ptr[i] != '.')
            return 0;
        if (n_digits == 0 || part > 255 || (n_parts == 0 && part != 127))
            return 0;
        n_parts++;
        part = n_digits = 0;
    }
    return n_parts == 4;
}

li_slice lii_origin_without_port(li_slice host)
{
    const char *colon;

    if (host.len > 0 && host.ptr[0] == '[') {
        const char *close = memchr(host.ptr, ']', host.len);

        return close ? lii_slice(host.ptr, (size_t)(close - host.ptr) + 1) : host;
    }
    colon = memchr(host.ptr, ':', host.len);
    return colon ? lii_slice(host.ptr, (size_t)(colon - host.ptr)) : host;
}

int lii_origin_is_local(li_slice host)
{
    li_slice name = lii_origin_without_port(host);

    if (is_loopback_v4(name) || lii_slice_is(name, "[::1]") || lii_slice_is_nocase(name, "localhost"))
        return 1;
    return name.len > 10 && strncasecmp(name.ptr + name.len - 10, ".localhost", 10) == 0;
}

/* An Origin is our own when it is http(s):// and the request's own Host. */
static int origin_is_own(li_slice origin, li_slice host)
{
    size_t skip = 0;

    if (origin.len > 7 && strncasecmp(origin.ptr, "http://", 7) == 0)
        skip = 7;
    else if (origin.len > 8 && strncasecmp(origin.ptr, "https://", 8) == 0)
        skip = 8;
    return skip > 0 && lii_slice_equal_nocase(host, lii_piece(origin.ptr + skip, origin.len - skip));
}

const char *lii_origin_refusal(li_slice host, li_slice origin, li_slice site)
{
    if (origin.ptr && !origin_is_own(origin, host))
        return "Cross-origin requests from web pages are not allowed.";
    if (lii_slice_is_nocase(site, "cross-site"))
        return "Cross-site requests from web pages are not allowed.";
    return NULL;
}

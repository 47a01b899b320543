/* signature.c - Signature Version 4: what a client says of its signature, and what has to be true before its sum is
 * looked at. */
#include "api/signature.h"

#include "base/os.h"
#include "base/time.h"

#ifdef LII_HAVE_CODE
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum { SKEW_S = 300, LONGEST_S = 604800 };

static const char *refuse(const char **code, const char *as, const char *why)
{
    *code = as;
    return why;
}

/* ---- reading */

/* The value of NAME=… in the header Authorization, up to a comma. 0: it is not there, or too long. */
static int read_part(li_slice text, const char *name, char *out, size_t size)
{
    size_t n = strlen(name);
    size_t i;

    for (i = 0; i + n < text.len; i++) {
        const char *from = text.ptr + i + n;
        size_t len = 0;

        if (memcmp(text.ptr + i, name, n) != 0 || (i > 0 && text.ptr[i - 1] != ' ' && text.ptr[i - 1] != ','))
            continue;
        while (from + len < text.ptr + text.len && from[len] != ',' && from[len] != ' ')
            len++;
        snprintf(out, size, "%.*s", (int)len, from);
        return len > 0 && len < size;
    }
    return 0;
}

static int read_header(const lii_request *request, li_slice given, lii_signature *s)
{
    li_slice date = lii_request_header(request, "X-Amz-Date");

    s->time[0] = '\0';
    if (date.ptr && date.len < sizeof s->time)
        snprintf(s->time, sizeof s->time, "%.*s", (int)date.len, date.ptr);
    if (given.len <= 17 || memcmp(given.ptr, "AWS4-HMAC-SHA256 ", 17) != 0)
        return 0;
    return read_part(given, "Credential=", s->credential, sizeof s->credential) &&
           read_part(given, "SignedHeaders=", s->headers, sizeof s->headers) &&
           read_part(given, "Signature=", s->hex, sizeof s->hex);
}

static int read_query(const lii_request *request, lii_signature *s)
{
    char algorithm[32] = "";
    char expires[16] = "";

    s->is_query = 1;
    lii_request_query(request, "X-Amz-Algorithm", algorithm, sizeof algorithm);
    lii_request_query(request, "X-Amz-Expires", expires, sizeof expires);
    s->expires_s = (uint32_t)strtoul(expires, NULL, 10);
    if (strcmp(algorithm, "AWS4-HMAC-SHA256") != 0 || s->expires_s < 1 || s->expires_s > LONGEST_S)
        return 0;
    return lii_request_query(request, "X-Amz-Credential", s->credential, sizeof s->credential) == 1 &&
           lii_request_query(request, "X-Amz-SignedHeaders", s->headers, sizeof s->headers) == 1 &&
           lii_request_query(request, "X-Amz-Signature", s->hex, sizeof s->hex) == 1 &&
           lii_request_query(request, "X-Amz-Date", s->time, sizeof s->time) == 1;
}

/* ---- what has to be true before the sum is looked at */

static int is_now(const lii_signature *s, int64_t skew)
{
    int64_t now = (int64_t)(lii_os_wall_ms() / 1000);
    int64_t then;
    lii_date at = { 0 };

    if (sscanf(s->time, "%4d%2d%2dT%2d%2d%2dZ", &at.year, &at.month, &at.day, &at.hour, &at.minute, &at.second) != 6 ||
        lii_date_seconds(&at, &then) != 0)
        return 0;
    return then <= now + skew && now <= then + (s->is_query ? (int64_t)s->expires_s : skew);
}

static int is_signed(const lii_signature *s, li_slice name)
{
    const char *p = s->headers;

    for (; *p; p = lii_signature_next_header(p))
        if (strcspn(p, ";") == name.len && strncasecmp(p, name.ptr, name.len) == 0)
            return 1;
    return 0;
}

/* host, and all that AWS's own headers say. */
static int covers(const lii_request *request, const lii_signature *s)
{
    size_t i;

    for (i = 0; i < request->given.n_headers; i++) {
        li_slice name = lii_measured(request->given.headers[i].name);

        if (name.len > 6 && strncasecmp(name.ptr, "x-amz-", 6) == 0 && !is_signed(s, name))
            return 0;
    }
    return is_signed(s, LII_S("host"));
}

/* ---- all of it, in the order of the service */

const char *lii_signature_refusal(lii_request *request, const char *service, const char **code)
{
    const li_api_options *o = &request->api->options;
    char in_query[8], scope[200];
    char secret[LII_SECRET] = "";
    int is_known, is_good, has_query;
    const char *slash;
    lii_signature s;
    li_slice given;
    int is_read;

    if (!o->secret || (request->given.flags & LI_API_OF_HOST))
        return NULL;
    given = lii_request_header(request, "Authorization");
    has_query = lii_request_query(request, "X-Amz-Signature", in_query, sizeof in_query) != 0;
    memset(&s, 0, sizeof s);
    if (!given.ptr && !has_query)
        return refuse(code, "MissingAuthenticationTokenException", "Missing Authentication Token");
    if (has_query)
        is_read = !given.ptr && read_query(request, &s);
    else
        is_read = read_header(request, given, &s);
    if (!is_read || !strchr(s.credential, '/'))
        return refuse(
            code, "IncompleteSignatureException",
            "The request signature does not conform to AWS standards. It must use AWS4-HMAC-SHA256 with Credential, "
            "SignedHeaders, Signature and X-Amz-Date, in the Authorization header or the query.");
    slash = strchr(s.credential, '/');
    snprintf(scope, sizeof scope, "/%.8s/%s/%.40s/aws4_request", s.time, li_engine_get_region(request->engine),
             service);
    if (strcmp(slash, scope) != 0)
        return refuse(code, "InvalidSignatureException",
                      "Credential should be scoped to the date of the request, to this region and to the service.");
    if (!is_now(&s, o->signature_skew_s ? (int64_t)o->signature_skew_s : SKEW_S))
        return refuse(code, "InvalidSignatureException",
                      "Signature expired, or the client's clock differs from the server's by more than "
                      "the allowed skew (default: 5 minutes).");
    if (!covers(request, &s))
        return refuse(code, "InvalidSignatureException", "SignedHeaders must include host and all x-amz-* headers.");
    is_known = o->secret(o->user, lii_slice(s.credential, (size_t)(slash - s.credential)), secret, sizeof secret);
    is_good = lii_signature_matches(request, &s, secret); /* of an unknown key, too: so that it takes as long */
    lii_explicit_bzero(secret, sizeof secret);
    if (!is_known)
        return refuse(code, "UnrecognizedClientException", "The security token included in the request is invalid.");
    if (!is_good)
        return refuse(
            code, "InvalidSignatureException",
            "The request signature we calculated does not match the signature you provided. Check your AWS Secret Access Key "
            "and signing method.");
    return NULL;
}

int lii_signature_is_built(void)
{
    return 1;
}

#else

const char *lii_signature_refusal(lii_request *request, const char *service, const char **code)
{
    (void)request;
    (void)service;
    (void)code;
    return NULL;
}

int lii_signature_is_built(void)
{
    return 0;
}

#endif

/* endpoint.c - the configured endpoints of AWS services, and which of them serves an ARN. */
#include "connector/aws/aws.h"

#include <stdio.h>

#include "base/redact.h"

int lii_aws_arn_read(const char *text, size_t len, lii_arn *arn)
{
    return lii_arn_parse(text, len, arn) == 0 && arn->region.len < LII_AWS_REGION ? 0 : -1;
}

static char *copy(const li_allocator *allocator, li_slice text)
{
    return lii_copy_text(allocator, text.ptr ? text.ptr : "", text.len);
}

/* http://HOST[:PORT] or https://…, and nothing behind it but a slash. */
static int is_good(li_slice uri)
{
    size_t scheme = uri.len > 7 && memcmp(uri.ptr, "http://", 7) == 0 ? 7 : uri.len > 8 && memcmp(uri.ptr, "https://", 8) == 0 ? 8 : 0;
    size_t i;

    for (i = scheme; i < uri.len; i++)
        if ((unsigned char)uri.ptr[i] <= ' ' || strchr("/?#@", uri.ptr[i]))
            return 0;
    return scheme > 0 && uri.len < 300;
}

li_status lii_aws_endpoint_add(lii_aws *client, lii_aws_endpoint **endpoints, const li_endpoint *e, li_error *err)
{
    li_slice uri = lii_measured(e->uri), key = lii_measured(e->key), secret = lii_measured(e->secret), token = lii_measured(e->token);
    const li_allocator *allocator = lii_aws_allocator(client);
    lii_aws_endpoint *p;
    size_t size = key.len + secret.len + 20;

    if (uri.len > 0 && uri.ptr[uri.len - 1] == '/')
        uri.len--;
    if (!is_good(uri)) {
        lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, uri.ptr, uri.len,
                 "the place of %.*s is like http://127.0.0.1:9324 or https://HOST, not \"%.*s\"", LII_TEXT(lii_measured(e->service)),
                 LII_TEXT(uri));
        return lii_redact_error(err, LI_E_INVALID, uri);
    }
    p = lii_calloc(allocator, 1, sizeof *p);
    if (!p)
        return lii_no_memory(err, "an endpoint");
    p->client = client;
    p->next = *endpoints;
    *endpoints = p;
    p->service = copy(allocator, lii_measured(e->service));
    p->target = copy(allocator, lii_measured(e->target));
    p->uri = copy(allocator, uri);
    p->token = token.len > 0 ? copy(allocator, token) : NULL;
    p->keys = lii_alloc(allocator, size);
    if (!p->service || !p->target || !p->uri || !p->keys || (token.len > 0 && !p->token))
        return lii_no_memory(err, "an endpoint");
    if (key.len > 0)                   /* servers that look at no signature want one all the same */
        snprintf(p->keys, size, "%.*s:%.*s", (int)key.len, key.ptr, (int)secret.len, secret.ptr);
    else
        snprintf(p->keys, size, "test:test");
    return LI_OK;
}

const lii_aws_endpoint *lii_aws_endpoint_of(const lii_aws_endpoint *p, const char *arn)
{
    const lii_aws_endpoint *best = NULL;
    size_t len, best_len = 0;

    for (; p; p = p->next) {
        len = strlen(p->target);
        if (len > best_len && strncmp(arn, p->target, len) == 0 && (p->target[len - 1] == ':' || arn[len] == '\0')) {
            best = p;
            best_len = len;
        }
    }
    return best;
}

void lii_aws_endpoints_free(lii_aws_endpoint *p)
{
    lii_aws_endpoint *next;

    for (; p; p = next) {
        const li_allocator *allocator = lii_aws_allocator(p->client);

        next = p->next;
        lii_free(allocator, p->service);
        lii_free(allocator, p->target);
        lii_free(allocator, p->uri);
        lii_free(allocator, p->token);
        lii_free(allocator, p->keys);
        lii_free(allocator, p);
    }
}

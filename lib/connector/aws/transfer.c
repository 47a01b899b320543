/* transfer.c - turns a request into the options of a libcurl handle: its URL, headers and signature, the proxy and the
 * trusted certificates. client.c calls it on the client's thread. */
#include <curl/curl.h>
#include <stdio.h>

#include "connector/aws/credentials.h"

enum { CONNECT_MS = 5000, HIDDEN_LEAST = 8 };

void lii_aws_hide(lii_aws_request *r, li_slice secret)
{
    if (secret.len >= HIDDEN_LEAST)
        snprintf(r->hidden, sizeof r->hidden, "%.*s", LII_TEXT(secret));
}

static size_t keep(char *data, size_t size, size_t n, void *user)
{
    lii_aws_request *r = user;

    if (lii_buf_add(&r->answer, data, size * n) != LI_OK)
        return 0;
    return size * n;
}

static int is_get(const lii_aws_request *r)
{
    return r->method && strcmp(r->method, "GET") == 0;
}

static CURLcode set_headers(lii_aws_request *r, const li_aws_credentials *keys, const char *url)
{
    char host[LII_AWS_URL];
    lii_buf lines; /* each ends in NUL */
    size_t at;

    lii_buf_init(&lines, &lii_malloc_allocator);
    if (!is_get(r))
        lii_buf_addf(&lines, "Content-Type: %s%c", r->type, '\0');
    if (r->action)
        lii_buf_addf(&lines, "X-Amz-Target: %s%c", r->action, '\0');
    if (r->header)
        lii_buf_addf(&lines, "%s%c", r->header, '\0');
    if (keys && keys->token[0])
        lii_buf_addf(&lines, "X-Amz-Security-Token: %s%c", keys->token, '\0');
    if (strcmp(r->endpoint->service, "s3") == 0) /* S3 requires this header */
        lii_buf_addf(&lines, "X-Amz-Content-Sha256: UNSIGNED-PAYLOAD%c", '\0');
    if (keys && is_get(r) && strcmp(r->endpoint->service, "kafka") == 0) {
        url = strstr(url, "//") + 2;
        snprintf(host, sizeof host, "%.*s", (int)strcspn(url, "/"), url);
        lii_aws_sign_get(keys, r, host, &lines);
    }
    for (at = 0; lines.status == LI_OK && at < lines.len; at += strlen(lines.data + at) + 1) {
        struct curl_slist *longer = curl_slist_append(r->headers, lines.data + at);

        if (longer)
            r->headers = longer;
        lines.status = longer ? LI_OK : LI_E_NOMEM;
    }
    at = lines.status == LI_OK;
    lii_buf_fini(&lines);
    if (!at)
        return CURLE_OUT_OF_MEMORY;
    return curl_easy_setopt(r->easy, CURLOPT_HTTPHEADER, r->headers);
}

static CURLcode set_signature(lii_aws_request *r, const li_aws_credentials *keys)
{
    char scope[LII_AWS_REGION + 100];
    CURLcode code;

    lii_aws_hide(r, lii_slice(keys->token, LI_Z));
    if (strcmp(r->endpoint->service, "kafka") == 0) /* set_headers has signed it */
        return CURLE_OK;
    snprintf(scope, sizeof scope, "aws:amz:%s:%s", r->region, r->endpoint->service);
    code = curl_easy_setopt(r->easy, CURLOPT_AWS_SIGV4, scope);
    if (!code)
        code = curl_easy_setopt(r->easy, CURLOPT_USERNAME, keys->key);
    if (code)
        return code;
    return curl_easy_setopt(r->easy, CURLOPT_PASSWORD, keys->secret);
}

/* Returns NULL for a direct connection. An http endpoint that the application names is usually local. */
static const char *choose_proxy(const lii_aws_request *r, const lii_aws_network *network, const char *url)
{
    if (r->is_direct)
        return NULL;
    if (strncmp(url, "https://", 8) == 0)
        return network->proxy;
    return r->endpoint->is_from_config ? network->http_proxy : NULL;
}

/* libcurl applies NO_PROXY by itself. */
static CURLcode set_route(const lii_aws_request *r, const lii_aws_network *network, const char *url)
{
    const char *proxy = choose_proxy(r, network, url);
    CURLcode code = curl_easy_setopt(r->easy, CURLOPT_PROXY, proxy ? proxy : "");

    if (!code && network->ca_file) {
        code = curl_easy_setopt(r->easy, CURLOPT_CAINFO, network->ca_file);
        curl_easy_setopt(r->easy, CURLOPT_CAPATH, (char *)NULL);
    }
    if (code)
        return code;
    return curl_easy_setopt(r->easy, CURLOPT_PROTOCOLS_STR, "http,https");
}

/* An S3 key may contain "/../", which libcurl removes without CURLOPT_PATH_AS_IS. Newer versions, such as 8.14, refuse to
 * sign any request that has this option, so only those get it that need it. */
static int has_dot_segment(const char *url)
{
    const char *slash;

    for (slash = strchr(url, '/'); slash; slash = strchr(slash + 1, '/')) {
        size_t len = strcspn(slash + 1, "/?");

        if ((len == 1 || len == 2) && strspn(slash + 1, ".") == len)
            return 1;
    }
    return 0;
}

int lii_aws_set_up(lii_aws_request *r, const li_aws_credentials *keys, const lii_aws_network *network,
                   const char *base_url)
{
    /* an S3 key and a version ID have up to 1024 bytes each, before they are percent-encoded */
    char url[8 * LII_AWS_URL];
    const char *path = "";
    CURL *h = r->easy;
    CURLcode code;

    if (!r->url)
        path = r->path ? r->path : "/";
    snprintf(url, sizeof url, "%s%s", base_url, path);
    code = curl_easy_setopt(h, CURLOPT_URL, url);
    if (!code)
        code = set_headers(r, keys, url);
    if (!code && keys)
        code = set_signature(r, keys);
    if (!code)
        code = set_route(r, network, url);
    if (!is_get(r) || r->configure) {
        curl_easy_setopt(h, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)r->body.len);
        curl_easy_setopt(h, CURLOPT_POSTFIELDS, r->body.len ? r->body.data : "");
    }
    if (!code && r->method)
        code = curl_easy_setopt(h, CURLOPT_CUSTOMREQUEST, r->method);
    curl_easy_setopt(h, CURLOPT_TIMEOUT_MS, (long)r->timeout_ms);
    curl_easy_setopt(h, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_MS);
    curl_easy_setopt(h, CURLOPT_EXPECT_100_TIMEOUT_MS, 1L); /* do not wait for "100 Continue", which may never come */
    curl_easy_setopt(h, CURLOPT_PATH_AS_IS, (long)has_dot_segment(url));
    curl_easy_setopt(h, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(h, CURLOPT_WRITEFUNCTION, keep);
    curl_easy_setopt(h, CURLOPT_WRITEDATA, r);
    curl_easy_setopt(h, CURLOPT_PRIVATE, r);
    curl_easy_setopt(h, CURLOPT_ERRORBUFFER, r->message);
    if (code || !r->configure)
        return (int)code;
    return r->configure(r);
}

/* provider_http.c - the credential providers that make HTTP requests: STS, the container's credential endpoint (ECS and
 * EKS Pod Identity), and the EC2 instance metadata service. chain.c calls them on the thread of credentials.c, which
 * waits for each response. */
#include <arpa/inet.h>
#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/percent.h"
#include "connector/aws/credentials.h"
#include "connector/aws/judge.h"

enum { STS_MS = 15000, METADATA_MS = 2000, RESPONSE_BYTES_MAX = 262144, STALE_KEY_MS = 600000 };

typedef struct provider_call {
    lii_aws_fetch *fetch;
    lii_aws_endpoint endpoint;
    lii_aws_request request;
    char url[LII_AWS_URL];
    lii_buf header;
} provider_call;

static void responded(lii_aws_request *r)
{
    lii_aws_fetch_signal(r->user);
}

static void call_begin(provider_call *c, lii_aws_fetch *f, const char *region)
{
    memset(c, 0, sizeof *c);
    c->fetch = f;
    c->endpoint.client = f->client;
    c->endpoint.service = (char *)"sts";
    lii_aws_request_begin(&c->request, &c->endpoint, region);
    lii_buf_init(&c->header, &lii_malloc_allocator);
    c->request.url = c->url;
    c->request.signing = LII_AWS_UNSIGNED;
    c->request.timeout_ms = METADATA_MS;
    c->request.is_direct = 1;
    c->request.answer.limit = RESPONSE_BYTES_MAX;
    c->request.done = responded;
    c->request.user = f;
}

static int call_end(provider_call *c, int result)
{
    lii_aws_request_end(&c->request);
    lii_buf_fini(&c->header);
    return result;
}

/* Returns 1 after a successful response. */
static int call_send(provider_call *c, const char *method)
{
    lii_aws_fetch *f = c->fetch;

    c->request.method = method;
    f->is_done = 0;
    lii_aws_send(&c->request, 0);
    if (!lii_aws_fetch_wait(f, 2 * STS_MS))
        lii_aws_cancel(&c->request);
    pthread_mutex_lock(&f->lock);
    while (!f->is_done)
        pthread_cond_wait(&f->changed, &f->lock);
    pthread_mutex_unlock(&f->lock);
    return c->request.status == LI_OK;
}

static int call_failed(const provider_call *c, const char *who)
{
    char text[LII_AWS_TEXT];

    lii_aws_describe(&c->request, c->request.status, text);
    return lii_aws_fetch_fail(c->fetch, "%s: %s", who, text);
}

/* Returns 0 if the value would end the header. */
static int set_header(provider_call *c, const char *name, li_slice value)
{
    lii_buf_clear(&c->header);
    if (lii_buf_addf(&c->header, "%s: %.*s%c", name, (int)value.len, value.len > 0 ? value.ptr : "", '\0') != LI_OK ||
        strpbrk(c->header.data, "\r\n"))
        return lii_aws_fetch_fail(c->fetch, "the token for the %s header must be a single line", name);
    c->request.header = c->header.data;
    lii_aws_hide(&c->request, value);
    return 1;
}

/* Reads a file without the byte order mark and the line end that editors add. The caller frees the result. */
static char *read_token(lii_aws_fetch *f, const char *path, li_slice *token)
{
    const char *why = NULL;
    char *text = lii_file_read_text(path, &token->len, &why);

    if (!text) {
        lii_aws_fetch_fail(f, "cannot read the token file %.300s: %s", path, why);
        return NULL;
    }
    token->ptr = text;
    while (token->len > 0 && strchr(" \r\n", token->ptr[token->len - 1]))
        token->len--;
    return text;
}

/* ---- STS */

static void add_parameter(lii_buf *form, const char *name, li_slice value)
{
    if (value.len == 0)
        return;
    lii_buf_addf(form, "&%s=", name);
    lii_percent_encode(form, value, LII_UNRESERVED);
}

/* The configured region is used if it is in the role's partition. */
static void choose_region(const lii_aws_fetch *f, const lii_aws_role *role, char region[LII_AWS_REGION])
{
    const lii_aws_partition *partition;
    lii_arn arn;

    if (role->region.len > 0)
        snprintf(region, LII_AWS_REGION, "%.*s", LII_TEXT(role->region));
    else
        snprintf(region, LII_AWS_REGION, "%.*s", LII_TEXT(lii_slice(f->region, LI_Z)));
    if (lii_arn_parse(role->arn.ptr, role->arn.len, &arn) != 0)
        return;
    for (partition = lii_aws_partitions; partition->name; partition++)
        if (lii_slice_is(arn.partition, partition->name) && lii_aws_partition_of(region) != partition)
            snprintf(region, LII_AWS_REGION, "%s", partition->region);
}

static int read_role(provider_call *c)
{
    li_aws_credentials found;
    char expiration[64];

    lii_aws_element(&c->request.answer, "AccessKeyId", found.key, sizeof found.key);
    lii_aws_element(&c->request.answer, "SecretAccessKey", found.secret, sizeof found.secret);
    lii_aws_element(&c->request.answer, "SessionToken", found.token, sizeof found.token);
    lii_aws_element(&c->request.answer, "Expiration", expiration, sizeof expiration);
    return lii_aws_fetch_set(c->fetch, lii_slice(found.key, LI_Z), lii_slice(found.secret, LI_Z),
                             lii_slice(found.token, LI_Z), lii_slice(expiration, LI_Z));
}

/* With sts_regional_endpoints = legacy, botocore uses the global endpoint for these regions. */
static int uses_global_sts(const lii_aws_role *role, const char *region)
{
    static const char regions[] = "ap-northeast-1 ap-south-1 ap-southeast-1 ap-southeast-2 ca-central-1 eu-central-1 "
                                  "eu-north-1 eu-west-1 eu-west-2 eu-west-3 sa-east-1 us-east-1 us-east-2 us-west-1 "
                                  "us-west-2";

    return role->is_sts_global && !role->sts.url[0] && role->sts.variant == 0 && lii_is_listed(regions, region);
}

int lii_aws_from_role(lii_aws_fetch *f, const lii_aws_role *role)
{
    char region[LII_AWS_REGION], why[LII_AWS_MESSAGE];
    char *file = NULL;
    li_slice token = LII_S("");
    provider_call c;
    lii_aws_request *r = &c.request;
    int is_global;

    choose_region(f, role, region);
    is_global = uses_global_sts(role, region);
    call_begin(&c, f, is_global ? "us-east-1" : region);
    snprintf(f->origin, sizeof f->origin, "the role %.*s", LII_TEXT(role->arn));
    c.endpoint.variant = role->sts.variant;
    c.endpoint.is_from_config = role->sts.url[0] != '\0';
    if (c.endpoint.is_from_config)
        c.endpoint.uri = (char *)(uintptr_t)role->sts.url;
    else if (is_global)
        c.endpoint.uri = (char *)"https://sts.amazonaws.com";
    if (!lii_aws_base_url(&c.endpoint, region, c.url, why))
        return call_end(&c, lii_aws_fetch_fail(f, "%s: %s", f->origin, why));
    if (role->token_file) {
        file = read_token(f, role->token_file, &token);
        if (!file)
            return call_end(&c, 0);
    }
    if (role->token_file) {
        r->operation = "AssumeRoleWithWebIdentity";
        r->signing = LII_AWS_UNSIGNED;
    } else {
        r->operation = "AssumeRole";
        r->signing = LII_AWS_SIGNED;
    }
    r->keys = &f->result;
    r->type = "application/x-www-form-urlencoded";
    r->timeout_ms = STS_MS;
    r->is_direct = 0;
    lii_buf_addf(&r->body, "Action=%s&Version=2011-06-15", r->operation);
    add_parameter(&r->body, "RoleArn", role->arn);
    add_parameter(&r->body, "RoleSessionName", role->session_name.len > 0 ? role->session_name : LII_S("lambdainvoke"));
    add_parameter(&r->body, "ExternalId", role->external_id);
    add_parameter(&r->body, "DurationSeconds", role->duration_s);
    add_parameter(&r->body, "WebIdentityToken", token);
    lii_aws_hide(r, token);
    free(file);
    if (!call_send(&c, NULL))
        return call_end(&c, call_failed(&c, f->origin));
    return call_end(&c, read_role(&c));
}

/* ---- containers */

/* Without TLS, keys and the authorization token may travel only to this machine, or to the addresses of the ECS and EKS
 * agents. */
static int is_container_url(const char *url)
{
    CURLU *parsed = curl_url();
    char *host = NULL;
    struct in_addr address;
    int is_allowed = strncmp(url, "https://", 8) == 0;
    int is_http = strncmp(url, "http://", 7) == 0;

    if (is_http && parsed && curl_url_set(parsed, CURLUPART_URL, url, 0) == CURLUE_OK &&
        curl_url_get(parsed, CURLUPART_HOST, &host, 0) == CURLUE_OK)
        is_allowed = lii_is_listed("localhost [::1] 169.254.170.2 169.254.170.23 [fd00:ec2::23]", host) ||
                     (inet_pton(AF_INET, host, &address) == 1 && ntohl(address.s_addr) >> 24 == 127);
    curl_free(host);
    curl_url_cleanup(parsed);
    return is_allowed;
}

int lii_aws_from_container(lii_aws_fetch *f)
{
    const char *relative = lii_aws_getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
    const char *full = lii_aws_getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI");
    const char *path = lii_aws_getenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    li_slice token = lii_slice(lii_aws_getenv("AWS_CONTAINER_AUTHORIZATION_TOKEN"), LI_Z);
    char *file = NULL;
    provider_call c;
    int has_header;

    call_begin(&c, f, "");
    snprintf(f->origin, sizeof f->origin, "the container's credential endpoint");
    if (relative)
        snprintf(c.url, sizeof c.url, "http://169.254.170.2%s", relative);
    else
        snprintf(c.url, sizeof c.url, "%s", full ? full : "");
    if (relative && (relative[0] != '/'))
        return call_end(&c, lii_aws_fetch_fail(f, "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI must begin with a slash"));
    if (!is_container_url(c.url))
        return call_end(
            &c, lii_aws_fetch_fail(
                    f, "AWS_CONTAINER_CREDENTIALS_FULL_URI must be an https URL, or an http URL of a loopback address "
                       "or of the ECS or EKS agent"));
    if (path) {
        file = read_token(f, path, &token);
        if (!file)
            return call_end(&c, 0);
    }
    has_header = token.len == 0 || set_header(&c, "Authorization", token);
    free(file);
    if (!has_header)
        return call_end(&c, 0);
    if (!call_send(&c, "GET"))
        return call_end(&c, call_failed(&c, f->origin));
    return call_end(&c, lii_aws_fetch_set_json(f, &c.request.answer, "Token"));
}

/* ---- EC2 instances */

static int ask_instance(provider_call *c, li_slice base, const char *method, const char *path, li_slice name)
{
    snprintf(c->url, sizeof c->url, "%.*s/latest/%s%.*s", LII_TEXT(base), path, LII_TEXT(name));
    return call_send(c, method);
}

/* Version 1 of the service has no session token. The response to this request also fails to arrive in a container if
 * the hop limit is 1. */
static int open_session(provider_call *c, const lii_aws_config *config, li_slice base)
{
    const lii_aws_request *r = &c->request;
    int may_be_version_1;

    c->request.header = "X-aws-ec2-metadata-token-ttl-seconds: 21600";
    if (ask_instance(c, base, "PUT", "api/token", LII_S("")))
        return set_header(c, "X-aws-ec2-metadata-token", lii_piece(r->answer.data, r->answer.len));
    c->request.header = NULL;
    may_be_version_1 = r->status == LI_E_TIMEOUT || (r->http >= 403 && r->http <= 405);
    if (may_be_version_1 && !lii_aws_config_is_true(config, "AWS_EC2_METADATA_V1_DISABLED", "ec2_metadata_v1_disabled"))
        return 1;
    return call_failed(c, "the instance metadata service gave no session token");
}

static int uses_ipv6(const lii_aws_config *config)
{
    li_slice mode =
        lii_aws_config_choose(config, "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", "ec2_metadata_service_endpoint_mode");

    if (mode.len == 0)
        return lii_aws_config_is_true(config, "AWS_IMDS_USE_IPV6", "imds_use_ipv6");
    return lii_slice_is_nocase(mode, "IPv6");
}

int lii_aws_from_instance(lii_aws_fetch *f, const lii_aws_config *config)
{
    li_slice base = lii_aws_config_choose(config, "AWS_EC2_METADATA_SERVICE_ENDPOINT", "ec2_metadata_service_endpoint");
    static const char path[] = "meta-data/iam/security-credentials/";
    const lii_buf *response;
    provider_call c;
    char role[200];

    if (lii_aws_is_true("AWS_EC2_METADATA_DISABLED"))
        return lii_aws_fetch_fail(f, "AWS_EC2_METADATA_DISABLED turns off the instance metadata service");
    if (base.len == 0 && uses_ipv6(config))
        base = LII_S("http://[fd00:ec2::254]");
    else if (base.len == 0)
        base = LII_S("http://169.254.169.254");
    if (base.ptr[base.len - 1] == '/')
        base.len--;
    call_begin(&c, f, "");
    response = &c.request.answer;
    if (!open_session(&c, config, base))
        return call_end(&c, 0);
    if (!ask_instance(&c, base, "GET", path, LII_S(""))) {
        if (c.request.http == 404)
            return call_end(&c, call_failed(&c, "the instance has no IAM role"));
        return call_end(&c, call_failed(&c, "the instance metadata service named no role"));
    }
    snprintf(role, sizeof role, "%.*s", LII_TEXT(lii_piece(response->data, response->len)));
    role[strspn(role, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_+=,.@-")] = '\0';
    snprintf(f->origin, sizeof f->origin, "the instance's role %s", role);
    if (!ask_instance(&c, base, "GET", path, lii_slice(role, LI_Z)))
        return call_end(&c, call_failed(&c, f->origin));
    if (!lii_aws_fetch_set_json(f, response, "Token"))
        return call_end(&c, 0);
    /* during an outage, AWS extends the validity of the last key */
    if (f->result.expires_ms > 0 && f->result.expires_ms <= lii_aws_real_ms())
        f->result.expires_ms = lii_aws_real_ms() + STALE_KEY_MS;
    return call_end(&c, 1);
}

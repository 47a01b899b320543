/* lookup.c - the engine's access provider: it gets secrets from Secrets Manager, objects from S3 and the bootstrap
 * brokers of an MSK cluster, and signs the tokens of MSK's IAM authentication. part.c sets it. The connectors of
 * brokers and the Lambda API call it. */
#include <stdio.h>
#include <stdlib.h>

#include "base/percent.h"
#include "connector/aws/credentials.h"
#include "connector/aws/judge.h"
#include "json/write.h"

enum { LOOKUP_MS = 15000, LOOKUP_BYTES_MAX = 1048576, OBJECT_MS = 60000, OBJECT_BYTES_MAX = 262144000 };

typedef struct lookup {
    lii_aws_request request;
    lii_aws_endpoint signing_only; /* of a token, for which no request is sent */
    int32_t kind;
    lii_buf path;
    li_access_done done;
    void *user;
} lookup;

static const lii_aws_endpoint *endpoint_for(const lii_aws_connection *c, int32_t kind, const char *name, lii_arn *arn)
{
    const char *service = "";
    char bucket[160];

    if (kind == LI_ACCESS_SECRET)
        service = "secretsmanager";
    else if (kind == LI_ACCESS_MSK_BROKERS)
        service = "kafka";
    if (kind == LI_ACCESS_S3_OBJECT) {
        snprintf(bucket, sizeof bucket, "%.*s", (int)strcspn(name, "/"), name);
        if (lii_aws_arn_read(name, strlen(name), arn) == 0 && lii_slice_is(arn->service, "s3"))
            return lii_aws_endpoint_of(c->first, bucket);
        return NULL;
    }
    if (lii_aws_arn_read(name, strlen(name), arn) == 0 && lii_slice_is(arn->service, service))
        return lii_aws_endpoint_of(c->first, name);
    return NULL;
}

int32_t lii_aws_lookup_has(void *connection, int32_t kind, const char *name)
{
    const lii_aws_connection *c = connection;
    lii_arn arn;

    if (kind == LI_ACCESS_MSK_TOKEN)
        return c->keys && strlen(name) < LII_AWS_REGION;
    return endpoint_for(c, kind, name, &arn) != NULL;
}

/* Replaces the response by its SecretString. */
static li_status unwrap_secret(lii_aws_request *r)
{
    lii_buf *text = &r->answer;
    lii_json_value secret;

    if (lii_json_check(text->data, text->len, LII_JSON_DEPTH, NULL) != 0)
        return LI_E_JSON;
    secret = lii_json_get(lii_json_root(text->data, text->len), "SecretString", LI_Z);
    if (secret.type != LII_JSON_STRING) {
        snprintf(r->message, sizeof r->message,
                 "the secret has no SecretString; store its JSON as text, not as binary");
        return LI_E_INVALID;
    }
    lii_buf_clear(&r->body);
    if (lii_buf_reserve(&r->body, secret.len) != LI_OK)
        return LI_E_NOMEM;
    text->len = lii_json_unescape(secret.ptr + 1, secret.len - 2, r->body.data);
    memcpy(text->data, r->body.data, text->len);
    return LI_OK;
}

static void looked_up(lii_aws_request *r)
{
    lookup *l = r->user;
    li_status status = r->status == LI_OK && l->kind == LI_ACCESS_SECRET ? unwrap_secret(r) : r->status;
    char text[LII_AWS_TEXT];

    if (status == LI_OK) {
        l->done(l->user, LI_OK, r->answer.data, r->answer.len);
    } else {
        if (l->kind == LI_ACCESS_S3_OBJECT && r->code[0]) /* the Lambda API passes this on */
            snprintf(text, sizeof text, "S3 Error Code: %s. S3 Error Message: %.400s", r->code, r->message);
        else
            lii_aws_describe(r, status, text);
        l->done(l->user, status, text, strlen(text));
    }
    lii_aws_request_end(r);
    lii_buf_fini(&l->path);
    free(l);
}

static void ask_secret(lookup *l, const char *arn)
{
    lii_json_writer w;

    l->request.action = "secretsmanager.GetSecretValue";
    l->request.type = "application/x-amz-json-1.1";
    lii_json_begin(&w, &l->request.body);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "SecretId", arn, LI_Z);
    lii_json_close(&w, '}');
}

static void ask_brokers(lookup *l, const char *arn)
{
    l->request.operation = "GetBootstrapBrokers";
    l->request.method = "GET";
    lii_buf_add_z(&l->path, "/v1/clusters/");
    lii_percent_encode(&l->path, lii_slice(arn, LI_Z), LII_UNRESERVED);
    l->request.body.status = lii_buf_add(&l->path, "/bootstrap-brokers", sizeof "/bootstrap-brokers");
    l->request.path = l->path.data;
}

/* AWS wants the bucket in the function's region. */
static void ask_object(lookup *l, const lii_arn *arn)
{
    snprintf(l->request.region, sizeof l->request.region, "%s", li_engine_get_region(l->request.endpoint->engine));
    l->request.operation = "GetObject";
    l->request.method = "GET";
    l->request.body.status = lii_buf_addf(&l->path, "/%.*s%c", (int)arn->resource.len, arn->resource.ptr, '\0');
    l->request.path = l->path.data;
    l->request.answer.limit = OBJECT_BYTES_MAX;
    l->request.timeout_ms = OBJECT_MS;
}

void lii_aws_lookup_get(void *connection, int32_t kind, const char *name, li_access_done done, void *user)
{
    const lii_aws_connection *c = connection;
    int is_known = lii_aws_lookup_has(connection, kind, name);
    lookup *l = NULL;
    const lii_aws_endpoint *endpoint;
    char region[LII_AWS_REGION];
    lii_arn arn;

    if (is_known)
        l = calloc(1, sizeof *l);
    if (!l) {
        const char *why = is_known ? "out of memory" : "no endpoint is configured for it";

        done(user, is_known ? LI_E_NOMEM : LI_E_NOT_FOUND, why, strlen(why));
        return;
    }
    *l = (lookup){ .signing_only = { .client = c->client }, .kind = kind, .done = done, .user = user };
    endpoint = endpoint_for(c, kind, name, &arn);
    if (endpoint) {
        snprintf(region, sizeof region, "%.*s", (int)arn.region.len, arn.region.ptr);
        lii_aws_request_begin(&l->request, endpoint, region);
    } else {
        snprintf(region, sizeof region, "%.*s", (int)strlen(name), name);
        lii_aws_request_begin(&l->request, &l->signing_only, region);
    }
    lii_buf_init(&l->path, &lii_malloc_allocator);
    l->request.answer.limit = LOOKUP_BYTES_MAX;
    l->request.timeout_ms = LOOKUP_MS;
    if (kind == LI_ACCESS_S3_OBJECT) {
        ask_object(l, &arn);
    } else if (kind == LI_ACCESS_SECRET) {
        ask_secret(l, name);
    } else if (kind == LI_ACCESS_MSK_BROKERS) {
        ask_brokers(l, name);
    } else {
        l->request.operation = "Signing";
        l->request.signing = LII_AWS_MSK_TOKEN;
    }
    l->request.is_poll = 1;
    l->request.done = looked_up;
    l->request.user = l;
    lii_aws_send(&l->request, 0);
}

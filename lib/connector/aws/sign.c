/* sign.c - Signature Version 4 for the two cases that libcurl cannot sign: a presigned URL, which is the token of MSK's
 * IAM authentication, and a path with percent escapes, which libcurl 7.88 does not encode a second time. transfer.c and
 * lookup.c call it. */
#include <stdio.h>

#include "base/base64.h"
#include "base/percent.h"
#include "base/sha256.h"
#include "base/time.h"
#include "connector/aws/credentials.h"

enum { HMAC_BLOCK = 64, HMAC_TEXT_MOST = 320, HEX_SIZE = 2 * LII_SHA256_SIZE + 1, MSK_TOKEN_S = 900 };

static const char empty_body_hash[] = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

typedef struct signer {
    const li_aws_credentials *keys;
    uint64_t now_ms;
    char time[64];     /* 20260131T120000Z */
    char scope[120];   /* 20260131/REGION/SERVICE/aws4_request */
    lii_buf canonical; /* the canonical request */
} signer;

/* text has at most HMAC_TEXT_MOST bytes. out may be key. */
static void hmac_sha256(const void *key, size_t key_len, li_slice text, uint8_t out[LII_SHA256_SIZE])
{
    uint8_t padded[HMAC_BLOCK] = { 0 };
    uint8_t inner[HMAC_BLOCK + HMAC_TEXT_MOST], outer[HMAC_BLOCK + LII_SHA256_SIZE];
    size_t i;

    if (key_len > HMAC_BLOCK)
        lii_sha256(key, key_len, padded);
    else
        memcpy(padded, key, key_len);
    for (i = 0; i < HMAC_BLOCK; i++) {
        inner[i] = padded[i] ^ 0x36;
        outer[i] = padded[i] ^ 0x5c;
    }
    memcpy(inner + HMAC_BLOCK, text.ptr, text.len);
    lii_sha256(inner, HMAC_BLOCK + text.len, outer + HMAC_BLOCK);
    lii_sha256(outer, sizeof outer, out);
}

static void write_hex(const uint8_t digest[LII_SHA256_SIZE], char out[HEX_SIZE])
{
    size_t i;

    for (i = 0; i < LII_SHA256_SIZE; i++)
        snprintf(out + 2 * i, 3, "%02x", digest[i]);
}

static void signer_begin(signer *s, const li_aws_credentials *keys, const char *region, const char *service)
{
    lii_date t;

    s->keys = keys;
    s->now_ms = lii_aws_real_ms() / 1000 * 1000;
    lii_date_read(s->now_ms, &t);
    snprintf(s->time, sizeof s->time, "%04d%02d%02dT%02d%02d%02dZ", t.year % 10000, t.month % 100, t.day % 100,
             t.hour % 100, t.minute % 100, t.second % 100);
    snprintf(s->scope, sizeof s->scope, "%.8s/%.40s/%.40s/aws4_request", s->time, region, service);
    lii_buf_init(&s->canonical, &lii_malloc_allocator);
}

/* Appends the signature of the canonical request. */
static void signer_end(signer *s, lii_buf *out)
{
    char text[HMAC_TEXT_MOST], hex[HEX_SIZE];
    uint8_t key[LII_SHA256_SIZE], digest[LII_SHA256_SIZE];
    const char *part = s->scope;

    hmac_sha256(text, (size_t)snprintf(text, sizeof text, "AWS4%s", s->keys->secret),
                lii_piece(part, strcspn(part, "/")), key);
    while ((part = strchr(part, '/')) != NULL) {
        part++;
        hmac_sha256(key, sizeof key, lii_piece(part, strcspn(part, "/")), key);
    }
    lii_sha256(s->canonical.data, s->canonical.len, digest);
    write_hex(digest, hex);
    snprintf(text, sizeof text, "AWS4-HMAC-SHA256\n%s\n%s\n%s", s->time, s->scope, hex);
    hmac_sha256(key, sizeof key, lii_slice(text, LI_Z), digest);
    write_hex(digest, hex);
    lii_buf_add_z(out, hex);
    if (out->status == LI_OK)
        out->status = s->canonical.status;
    lii_buf_fini(&s->canonical);
}

void lii_aws_sign_get(const li_aws_credentials *keys, const lii_aws_request *r, const char *host, lii_buf *out)
{
    const char *names = keys->token[0] ? "host;x-amz-date;x-amz-security-token" : "host;x-amz-date";
    signer s;

    signer_begin(&s, keys, r->region, r->endpoint->service);
    lii_buf_add_z(&s.canonical, "GET\n");
    lii_percent_encode(&s.canonical, lii_slice(r->path, LI_Z), LII_UNRESERVED "/");
    lii_buf_addf(&s.canonical, "\n\nhost:%s\nx-amz-date:%s\n", host, s.time);
    if (keys->token[0])
        lii_buf_addf(&s.canonical, "x-amz-security-token:%s\n", keys->token);
    lii_buf_addf(&s.canonical, "\n%s\n%s", names, empty_body_hash);
    lii_buf_addf(
        out, "Host: %s%cX-Amz-Date: %s%cAuthorization: AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=",
        host, '\0', s.time, '\0', keys->key, s.scope, names);
    signer_end(&s, out);
    lii_buf_add_byte(out, '\0');
}

static void add_base64_url(lii_buf *out, const lii_buf *data)
{
    lii_base64_url(out, data->data, data->len);
    if (out->status == LI_OK)
        out->status = data->status;
}

/* AWS's signers use this host name in every partition. It is signed, but never contacted. */
void lii_aws_sign_msk_token(const li_aws_credentials *keys, const char *region, lii_buf *out)
{
    uint64_t expires_ms;
    size_t query;
    lii_buf url;
    signer s;

    signer_begin(&s, keys, region, "kafka-cluster");
    lii_buf_init(&url, &lii_malloc_allocator);
    lii_buf_addf(&url, "https://kafka.%s.amazonaws.com/?", region);
    query = url.len;
    lii_buf_add_z(&url, "Action=kafka-cluster%3AConnect&X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=");
    lii_percent_encode(&url, lii_slice(keys->key, LI_Z), LII_UNRESERVED);
    lii_buf_add_z(&url, "%2F");
    lii_percent_encode(&url, lii_slice(s.scope, LI_Z), LII_UNRESERVED);
    lii_buf_addf(&url, "&X-Amz-Date=%s&X-Amz-Expires=%d", s.time, MSK_TOKEN_S);
    if (keys->token[0])
        lii_buf_add_z(&url, "&X-Amz-Security-Token=");
    lii_percent_encode(&url, lii_slice(keys->token, LI_Z), LII_UNRESERVED);
    if (lii_buf_add_z(&url, "&X-Amz-SignedHeaders=host") == LI_OK)
        lii_buf_addf(&s.canonical, "GET\n/\n%.*s\nhost:kafka.%s.amazonaws.com\n\nhost\n%s", (int)(url.len - query),
                     url.data + query, region, empty_body_hash);
    lii_buf_add_z(&url, "&X-Amz-Signature=");
    signer_end(&s, &url);
    lii_buf_add_z(&url, "&User-Agent=lambdainvoke");
    expires_ms = s.now_ms + MSK_TOKEN_S * 1000;
    lii_buf_add_z(out, "{\"token\":\"");
    add_base64_url(out, &url);
    if (keys->expires_ms > 0 && keys->expires_ms < expires_ms)
        expires_ms = keys->expires_ms;
    lii_buf_addf(out, "\",\"expires_ms\":%llu}", (unsigned long long)expires_ms);
    lii_buf_fini(&url);
}

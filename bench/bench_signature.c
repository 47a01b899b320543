/* bench_signature.c - what the check of a client's signature costs for a request of 1 KB (Signature Version 4), beside
 * the hashes alone that it needs, by libcrypto: the payload, the canonical request, and five HMACs. They also sign the
 * request that is checked. */
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <string.h>

#include "api/signature.h"
#include "bench.h"

enum { BODY = 1024, HASH = 32, N = 20000 };

#define SECRET "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY"
#define TARGET "/2015-03-31/functions/echo/invocations"

static char body[BODY], now[32], canonical[1024], hex[2 * HASH + 1], authorization[400];
static lii_request *request;
static EVP_MD *sha256; /* looked up once */

static void fail(const char *what)
{
    fprintf(stderr, "bench_signature: %s\n", what);
    exit(1);
}

static void hash(const void *data, size_t len, char out[2 * HASH + 1])
{
    unsigned char sum[HASH];
    int i;

    if (!EVP_Digest(data, len, sum, NULL, sha256, NULL))
        fail("no SHA-256");
    for (i = 0; i < HASH; i++) {
        out[2 * i] = "0123456789abcdef"[sum[i] >> 4];
        out[2 * i + 1] = "0123456789abcdef"[sum[i] & 15];
    }
    out[2 * HASH] = '\0';
}

static void mac(const void *key, size_t key_len, const char *text, size_t len, unsigned char out[HASH])
{
    unsigned char sum[HASH];

    if (!HMAC(sha256, key, (int)key_len, (const unsigned char *)text, len, sum, NULL))
        fail("no HMAC");
    memcpy(out, sum, HASH);
}

/* All hashes of a signature, over texts that are there already. */
static void sign(void)
{
    static const char first[] = "AWS4" SECRET, tail[] = "aws4_request";
    char payload[2 * HASH + 1], text[300], sum[2 * HASH + 1];
    unsigned char key[HASH];
    int i, len;

    hash(body, BODY, payload);
    memcpy(canonical + strlen(canonical) - 2 * HASH, payload, 2 * HASH);
    hash(canonical, strlen(canonical), sum);
    len = snprintf(text, sizeof text, "AWS4-HMAC-SHA256\n%s\n%.8s/us-east-1/lambda/aws4_request\n%s", now, now, sum);
    mac(first, sizeof first - 1, now, 8, key);
    mac(key, HASH, "us-east-1", 9, key);
    mac(key, HASH, "lambda", 6, key);
    mac(key, HASH, tail, sizeof tail - 1, key);
    mac(key, HASH, text, (size_t)len, key);
    for (i = 0; i < HASH; i++)
        snprintf(hex + 2 * i, 3, "%02x", key[i]);
}

static void run_hashes(void *arg, size_t n)
{
    (void)arg;
    while (n-- > 0) {
        bench_keep(body);
        sign();
    }
}

static void run_check(void *arg, size_t n)
{
    const char *code;

    (void)arg;
    while (n-- > 0)
        if (lii_signature_refusal(request, "lambda", &code) != NULL)
            fail(code);
}

static int32_t secret(void *user, li_slice id, char *out, size_t size)
{
    (void)user, (void)id;
    return snprintf(out, size, SECRET) < (int)size;
}

static void answered(void *user, const li_api_response *response)
{
    (void)user, (void)response;
}

int main(void)
{
    const li_api_header headers[] = { { li_z("Host"), li_z("127.0.0.1:9001") },
                                      { li_z("User-Agent"), li_z("aws-cli/2") },
                                      { li_z("X-Amz-Date"), li_z(now) },
                                      { li_z("Authorization"), li_z(authorization) },
                                      { li_z("Content-Length"), li_z("1024") } };
    li_api_request given = { .size = sizeof given,
                             .method = li_z("POST"),
                             .target = li_z(TARGET),
                             .headers = headers,
                             .n_headers = 5,
                             .body = { body, BODY } };
    bench_case cases[] = { { .name = "check", .run = run_check, .n = N },
                           { .name = "hashes by libcrypto", .run = run_hashes, .n = N } };
    li_api_options options = LI_API_OPTIONS_INIT;
    li_engine *engine = NULL;
    li_api *api = NULL;
    time_t at = time(NULL);

    sha256 = EVP_MD_fetch(NULL, "SHA256", NULL);
    memset(body, 'x', sizeof body);
    strftime(now, sizeof now, "%Y%m%dT%H%M%SZ", gmtime(&at));
    snprintf(canonical, sizeof canonical,
             "POST\n" TARGET "\n\nhost:127.0.0.1:9001\nx-amz-date:%s\n\nhost;x-amz-date\n%064d", now, 0);
    sign();
    snprintf(authorization, sizeof authorization,
             "AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/%.8s/us-east-1/lambda/aws4_request, "
             "SignedHeaders=host;x-amz-date, Signature=%s",
             now, hex);
    options.secret = secret;
    if (li_engine_new(&engine, NULL, NULL) != LI_OK || li_api_new(engine, &options, &api) != LI_OK)
        fail("no API, or one without signatures");
    request = lii_request_new(api, &given, answered, NULL);
    bench_compare_row("", "verifying the signature of a request of 1 KB", &cases[0], &cases[1], bench_run(cases, 2), 2);
    lii_request_end(request);
    li_api_free(api);
    li_engine_free(engine);
    EVP_MD_free(sha256);
    return 0;
}

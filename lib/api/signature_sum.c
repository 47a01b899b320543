/* signature_sum.c - the sum of Signature Version 4: what a client has signed is written down again, signed with its
 * secret, and compared. */
#include "api/signature.h"
#include "base/os.h"

#ifdef LII_HAVE_CODE
#include <nettle/hmac.h>
#include <nettle/memops.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "api/digest.h"
#include "base/random.h"

enum { HASH = SHA256_DIGEST_SIZE, HEX = 2 * HASH, CANONICAL_MAX = 1 << 20 };

/* ---- the canonical request */

static void add_hex(lii_buf *out, const uint8_t hash[HASH])
{
    char digits[2 * HASH];

    lii_id_hex(hash, HASH, digits);
    lii_buf_add(out, digits, sizeof digits);
}

static void add_hash(lii_buf *out, const char *data, size_t len)
{
    struct sha256_ctx sum;
    uint8_t hash[HASH];

    sha256_init(&sum);
    if (len > 0)
        sha256_update(&sum, len, (const uint8_t *)data);
    LII_DIGEST(sha256_digest, &sum, HASH, hash);
    add_hex(out, hash);
}

/* A pair decoded and escaped again, so that it does not matter how a client escapes. Between name and value is what
 * sorts before all signs of a name: of two names of which one begins with the other, the short one comes first. */
enum { BETWEEN = 1 };

static char *canonical_pair(li_slice pair)
{
    li_slice halves[2] = { pair, pair };
    char *room = lii_alloc(&lii_malloc_allocator, pair.len + 1);
    lii_buf out;
    int i;

    halves[0] = lii_slice_cut(&halves[1], '=');
    lii_buf_init(&out, &lii_malloc_allocator);
    for (i = 0; room && i < 2; i++) {
        long n = lii_percent_decode(halves[i], 0, room, pair.len + 1);

        lii_percent_encode(&out, n < 0 ? halves[i] : lii_slice(room, (size_t)n), LII_UNRESERVED);
        lii_buf_add_byte(&out, i == 0 ? BETWEEN : '\0');
    }
    lii_free(&lii_malloc_allocator, room);
    if (out.status != LI_OK)
        lii_buf_fini(&out); /* what is there has no end */
    return lii_buf_take(&out, NULL);
}

static void add_query(lii_buf *out, li_slice query)
{
    size_t n = 1;
    size_t i;
    char **pairs;

    if (!query.ptr)
        return;
    for (i = 0; i < query.len; i++)
        if (query.ptr[i] == '&')
            n++;
    pairs = lii_alloc(&lii_malloc_allocator, n * sizeof *pairs);
    if (!pairs) {
        out->status = LI_E_NOMEM;
        return;
    }
    for (n = 0; query.len > 0;) {
        const char *end = memchr(query.ptr, '&', query.len);
        size_t len = end ? (size_t)(end - query.ptr) : query.len;

        if (len > 0 && !(len > 16 && memcmp(query.ptr, "X-Amz-Signature=", 16) == 0)) {
            pairs[n] = canonical_pair(lii_slice(query.ptr, len));
            if (pairs[n])
                n++;
            else
                out->status = LI_E_NOMEM;
        }
        if (end)
            len++;
        query = lii_slice(query.ptr + len, query.len - len);
    }
    qsort(pairs, n, sizeof *pairs, lii_compare_texts);
    for (i = 0; i < n; i++) {
        *strchr(pairs[i], BETWEEN) = '=';
        if (i > 0)
            lii_buf_add_byte(out, '&');
        lii_buf_add_z(out, pairs[i]);
        lii_free(&lii_malloc_allocator, pairs[i]);
    }
    lii_free(&lii_malloc_allocator, pairs);
}

/* Blanks in a row are one, and none at the ends. */
static void add_trimmed(lii_buf *out, li_slice value)
{
    size_t i;
    size_t from = out->len;

    for (i = 0; i < value.len; i++)
        if (value.ptr[i] != ' ' || (out->len > from && out->data[out->len - 1] != ' '))
            lii_buf_add_byte(out, value.ptr[i]);
    while (out->len > from && out->data[out->len - 1] == ' ')
        out->len--;
}

static void add_headers(lii_buf *out, const lii_request *request, const lii_signature *s)
{
    const char *p = s->headers;

    for (; *p; p = lii_signature_next_header(p)) {
        size_t len = strcspn(p, ";");
        size_t i;
        size_t n = 0;

        lii_buf_add(out, p, len);
        lii_buf_add_byte(out, ':');
        for (i = 0; i < request->given.n_headers; i++) {
            li_slice name = lii_measured(request->given.headers[i].name);

            if (name.len != len || strncasecmp(name.ptr, p, len) != 0)
                continue;
            if (n > 0)
                lii_buf_add_byte(out, ',');
            n++;
            add_trimmed(out, lii_measured(request->given.headers[i].value));
        }
        lii_buf_add_byte(out, '\n');
    }
}

/* The path without . and .. and empty parts, as clients sign it (those of S3 do not). */
static void add_path(lii_buf *out, li_slice path)
{
    size_t from = out->len;
    size_t at, len;

    for (at = 0; at < path.len; at += len + 1) {
        const char *part = path.ptr + at;
        const char *slash = memchr(part, '/', path.len - at);

        len = slash ? (size_t)(slash - part) : path.len - at;
        if (len == 2 && memcmp(part, "..", 2) == 0) {
            while (out->len > from && out->data[--out->len] != '/') {
            }
        } else if (len > 0 && !(len == 1 && *part == '.')) {
            lii_buf_add_byte(out, '/');
            lii_percent_encode(out, lii_slice(part, len), LII_UNRESERVED);
        }
    }
    if (out->len == from || path.ptr[path.len - 1] == '/')
        lii_buf_add_byte(out, '/');
}

static void add_request(lii_buf *out, const lii_request *request, const lii_signature *s)
{
    li_slice target = request->given.target;
    li_slice body = request->given.body;

    if (request->query.ptr)
        target.len = (size_t)(request->query.ptr - target.ptr) - 1;
    lii_buf_add(out, request->given.method.ptr, request->given.method.len);
    lii_buf_add_byte(out, '\n');
    if (strstr(s->credential, "/s3/aws4_request"))
        lii_buf_add(out, target.ptr, target.len);
    else
        add_path(out, target);
    lii_buf_add_byte(out, '\n');
    add_query(out, request->query);
    lii_buf_add_byte(out, '\n');
    add_headers(out, request, s);
    lii_buf_add_byte(out, '\n');
    lii_buf_add_z(out, s->headers);
    lii_buf_add_byte(out, '\n');
    add_hash(out, body.ptr, body.len);
}

/* ---- signing */

static void hmac(const void *key, size_t key_len, const char *text, size_t len, uint8_t out[HASH])
{
    struct hmac_sha256_ctx sum;

    hmac_sha256_set_key(&sum, key_len, key);
    hmac_sha256_update(&sum, len, (const uint8_t *)text);
    LII_DIGEST(hmac_sha256_digest, &sum, HASH, out);
    lii_explicit_bzero(&sum, sizeof sum);
}

/* The parts of a scope, DATE/REGION/SERVICE/aws4_request, sign each other. */
static void sign(const char *secret, const char *scope, const lii_buf *text, char hex[HEX + 1])
{
    uint8_t key[HASH], next[HASH];
    char first[LII_SECRET + 5];
    size_t len = (size_t)snprintf(first, sizeof first, "AWS4%s", secret);
    const char *p = scope;
    lii_buf out;

    hmac(first, len, p, strcspn(p, "/"), key);
    for (p += strcspn(p, "/"); *p == '/'; p += strcspn(p, "/")) {
        p++;
        hmac(key, HASH, p, strcspn(p, "/"), next);
        memcpy(key, next, HASH);
    }
    hmac(key, HASH, text->data, text->len, next);
    lii_buf_init(&out, &lii_malloc_allocator);
    add_hex(&out, next);
    snprintf(hex, HEX + 1, "%.*s", (int)out.len, out.data ? out.data : "");
    lii_buf_fini(&out);
    lii_explicit_bzero(first, sizeof first);
    lii_explicit_bzero(key, sizeof key);
    lii_explicit_bzero(next, sizeof next);
}

int lii_signature_matches(const lii_request *request, const lii_signature *s, const char *secret)
{
    const char *scope = strchr(s->credential, '/') + 1;
    char hex[HEX + 1] = "";
    lii_buf canonical, text;
    int same;

    lii_buf_init(&canonical, &lii_malloc_allocator);
    canonical.limit = CANONICAL_MAX; /* a client may name a long header many times */
    lii_buf_init(&text, &lii_malloc_allocator);
    add_request(&canonical, request, s);
    lii_buf_addf(&text, "AWS4-HMAC-SHA256\n%s\n%s\n", s->time, scope);
    add_hash(&text, canonical.data, canonical.len);
    if (canonical.status == LI_OK && text.status == LI_OK)
        sign(secret, scope, &text, hex);
    same = strlen(hex) == HEX && strlen(s->hex) == HEX && memeql_sec(hex, s->hex, HEX);
    lii_buf_fini(&text);
    lii_buf_fini(&canonical);
    return same;
}

#else

int lii_signature_matches(const lii_request *request, const lii_signature *s, const char *secret)
{
    (void)request;
    (void)s;
    (void)secret;
    return 0;
}

#endif

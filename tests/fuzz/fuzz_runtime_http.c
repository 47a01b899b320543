/* fuzz_runtime_http.c - the HTTP parser of the Runtime API (server/runtime/parse.c). The input is what a runtime sends
 * on one connection. It is parsed as connection.c does: request line and headers, a body or chunks, and trailers.
 *
 * The parser is called again whenever more bytes have arrived, so the input is parsed three times, in reads of
 * different sizes. All three must find the same requests. Each call gets a copy of exactly the bytes that have arrived,
 * so that AddressSanitizer notices a read beyond them. */
#include <stdlib.h>
#include <string.h>

#include "server/runtime/runtime.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { AT_HEADERS, AT_BODY, AT_CHUNK_LINE, AT_CHUNK, AT_CHUNK_END, AT_TRAILERS };

#define INCOMPLETE ((size_t)0)
#define MALFORMED SIZE_MAX

typedef struct reading {
    int state;
    uint64_t left; /* of the body or the chunk */
    uint64_t hash; /* of all that was found */
} reading;

static void require(int condition)
{
    if (!condition)
        abort();
}

static void note(reading *r, const void *data, size_t len)
{
    const unsigned char *bytes = data;
    size_t i;

    for (i = 0; i < len; i++)
        r->hash = r->hash * 1000003 + bytes[i] + 1;
}

static void note_field(reading *r, li_slice field, const char *text, size_t size)
{
    require(field.ptr >= text && field.len <= size);
    require((size_t)(field.ptr - text) <= size - field.len);
    note(r, &field.len, sizeof field.len);
    note(r, field.ptr, field.len);
}

static void note_headers(reading *r, const li_api_header *headers, size_t n, const char *text, size_t size)
{
    size_t i;

    require(n <= MAX_HEADERS_OF_RUNTIME);
    for (i = 0; i < n; i++) {
        require(headers[i].name.len > 0);
        note_field(r, headers[i].name, text, size);
        note_field(r, headers[i].value, text, size);
    }
}

/* ---- each of these returns how many bytes it has consumed, or INCOMPLETE or MALFORMED */

static size_t take_headers(reading *r, const char *text, size_t len)
{
    size_t size = runtime_headers_size(text, len);
    runtime_headers head;

    if (size == 0)
        return INCOMPLETE;
    require(size <= len);
    if (runtime_headers_read(text, size, &head) != 0)
        return MALFORMED;
    require(!head.is_chunked || head.length == 0);
    note_field(r, head.request.method, text, size);
    note_field(r, head.request.target, text, size);
    note_headers(r, head.request.headers, head.request.n_headers, text, size);
    note(r, &head.is_last, sizeof head.is_last);
    note(r, &head.wants_continue, sizeof head.wants_continue);
    r->left = head.length;
    if (head.is_chunked)
        r->state = AT_CHUNK_LINE;
    else if (head.length > 0)
        r->state = AT_BODY;
    return size;
}

static size_t take_data(reading *r, const char *text, size_t len, int next_state)
{
    if (len > r->left)
        len = (size_t)r->left;
    note(r, text, len);
    r->left -= len;
    if (r->left == 0)
        r->state = next_state;
    return len;
}

static size_t take_chunk_line(reading *r, const char *text, size_t len)
{
    size_t size = runtime_chunk_read(text, len, &r->left);

    if (size == INCOMPLETE || size == MALFORMED)
        return size;
    require(size <= len);
    r->state = r->left > 0 ? AT_CHUNK : AT_TRAILERS;
    return size;
}

static size_t take_chunk_end(reading *r, const char *text, size_t len)
{
    if (len < 2)
        return INCOMPLETE;
    if (memcmp(text, "\r\n", 2) != 0)
        return MALFORMED;
    r->state = AT_CHUNK_LINE;
    return 2;
}

static size_t take_trailers(reading *r, const char *text, size_t len)
{
    li_api_header trailers[MAX_HEADERS_OF_RUNTIME];
    size_t size, n;

    if (len >= 2 && memcmp(text, "\r\n", 2) == 0) {
        r->state = AT_HEADERS;
        return 2;
    }
    size = runtime_headers_size(text, len);
    if (size == 0)
        return INCOMPLETE;
    n = runtime_trailers_read(text, size, trailers);
    if (n == SIZE_MAX)
        return MALFORMED;
    note_headers(r, trailers, n, text, size);
    r->state = AT_HEADERS;
    return size;
}

static size_t take(reading *r, const char *text, size_t len)
{
    switch (r->state) {
    case AT_HEADERS:
        return take_headers(r, text, len);
    case AT_BODY:
        return take_data(r, text, len, AT_HEADERS);
    case AT_CHUNK_LINE:
        return take_chunk_line(r, text, len);
    case AT_CHUNK:
        return take_data(r, text, len, AT_CHUNK_END);
    case AT_CHUNK_END:
        return take_chunk_end(r, text, len);
    default:
        return take_trailers(r, text, len);
    }
}

/* Returns a hash of the requests that were found, and of where and why parsing has stopped. */
static uint64_t parse_in_reads(const uint8_t *data, size_t size, size_t read_size)
{
    reading r = { AT_HEADERS, 0, 0 };
    size_t n_arrived = 0;
    size_t at = 0;
    size_t result = INCOMPLETE;

    while (at < size && result != MALFORMED) {
        char *copy;

        if (result == INCOMPLETE || at == n_arrived) {
            if (n_arrived == size)
                break;
            n_arrived += read_size;
            if (n_arrived > size)
                n_arrived = size;
        }
        copy = malloc(n_arrived - at);
        require(copy != NULL);
        memcpy(copy, data + at, n_arrived - at);
        result = take(&r, copy, n_arrived - at);
        free(copy);
        if (result != MALFORMED)
            at += result;
    }
    note(&r, &at, sizeof at);
    if (result == MALFORMED)
        note(&r, "malformed", strlen("malformed"));
    return r.hash;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint64_t at_once = parse_in_reads(data, size, size);

    require(parse_in_reads(data, size, 1) == at_once);
    require(parse_in_reads(data, size, 2 + size % 61) == at_once);
    return 0;
}

/* parse.c - parses the HTTP requests of runtimes in place, for connection.c: the request line and headers, chunk sizes,
 * and trailers. */
#include <string.h>
#include <strings.h>

#include "base/ascii.h"
#include "base/percent.h"
#include "server/runtime/runtime.h"

/* Where these bytes begin with CR, or NULL. memmem makes a table first, which costs more than a head is long. */
static const char *find(const char *text, const char *end, const char *mark, size_t len)
{
    while (text && (size_t)(end - text) >= len && memcmp(text, mark, len) != 0)
        text = memchr(text + 1, '\r', (size_t)(end - text) - 1);
    if (text && (size_t)(end - text) >= len)
        return text;
    return NULL;
}

size_t runtime_headers_size(const char *text, size_t len)
{
    const char *end = find(text, text + len, "\r\n\r\n", 4);

    if (!end)
        return 0;
    return (size_t)(end - text) + 4;
}

/* The lines up to the empty one, which is the last of these bytes. */
static size_t read_lines(const char *at, const char *last, li_api_header *headers)
{
    size_t n = 0;

    while (at < last - 2) {
        const char *end = find(at, last, "\r\n", 2);
        const char *colon;
        const char *value;
        const char *stop = end;

        if (!end || n == MAX_HEADERS_OF_RUNTIME)
            return SIZE_MAX;
        colon = memchr(at, ':', (size_t)(end - at));
        if (!colon || colon == at)
            return SIZE_MAX;
        if (lii_ascii_is_blank(at[0]) || lii_ascii_is_blank(colon[-1]))
            return SIZE_MAX;
        value = colon + 1;
        while (value < stop && lii_ascii_is_blank(*value))
            value++;
        while (value < stop && lii_ascii_is_blank(stop[-1]))
            stop--;
        headers[n].name = (li_slice){ at, (size_t)(colon - at) };
        headers[n].value = (li_slice){ value, (size_t)(stop - value) };
        n++;
        at = end + 2;
    }
    return n;
}

size_t runtime_trailers_read(const char *text, size_t size, li_api_header *headers)
{
    return read_lines(text, text + size, headers);
}

/* Digits alone; -1: it is none, or too large. */
static int read_number(li_slice text, int base, uint64_t *number)
{
    size_t i;

    *number = 0;
    for (i = 0; i < text.len; i++) {
        int digit = lii_hex_digit(text.ptr[i]);

        if (digit < 0 || digit >= base || *number >> 48 != 0)
            return -1;
        *number = *number * (uint64_t)base + (uint64_t)digit;
    }
    if (text.len == 0)
        return -1;
    return 0;
}

/* What the headers say of the body and of the connection. */
static int read_framing(runtime_headers *head)
{
    int n_lengths = 0;
    size_t i;

    for (i = 0; i < head->request.n_headers; i++) {
        li_slice name = head->headers[i].name;
        li_slice value = head->headers[i].value;

        if (lii_slice_is_nocase(name, "Content-Length")) {
            n_lengths++;
            if (read_number(value, 10, &head->length) != 0)
                return -1;
        } else if (lii_slice_is_nocase(name, "Transfer-Encoding")) {
            n_lengths++;
            head->is_chunked = lii_slice_is_nocase(value, "chunked");
            if (!head->is_chunked)
                return -1;
        } else if (lii_slice_is_nocase(name, "Connection")) {
            if (lii_slice_is_nocase(value, "close"))
                head->is_last = 1;
        } else if (lii_slice_is_nocase(name, "Expect")) {
            head->wants_continue = lii_slice_is_nocase(value, "100-continue");
        }
    }
    if (n_lengths > 1)
        return -1;
    return 0;
}

int runtime_headers_read(const char *text, size_t size, runtime_headers *head)
{
    const char *end = find(text, text + size, "\r\n", 2);
    const char *first = memchr(text, ' ', (size_t)(end - text));
    const char *second;

    memset(head, 0, offsetof(runtime_headers, headers));
    head->length = 0;
    head->is_chunked = 0;
    head->is_last = 0;
    head->wants_continue = 0;
    if (!first)
        return -1;
    second = memchr(first + 1, ' ', (size_t)(end - first - 1));
    if (!second || end - second != 9 || memcmp(second + 1, "HTTP/1.", 7) != 0 || memchr(text, '\0', size))
        return -1;
    head->is_last = second[8] == '0';
    head->request.size = sizeof head->request;
    head->request.method = (li_slice){ text, (size_t)(first - text) };
    head->request.target = (li_slice){ first + 1, (size_t)(second - first - 1) };
    head->request.headers = head->headers;
    head->request.n_headers = read_lines(end + 2, text + size, head->headers);
    if (head->request.n_headers == SIZE_MAX)
        return -1;
    return read_framing(head);
}

size_t runtime_chunk_read(const char *text, size_t len, uint64_t *size)
{
    enum { LONGEST = 256 }; /* including CR LF */
    const char *end;
    const char *stop;

    if (len > LONGEST) /* the result must not depend on how much has arrived at once */
        len = LONGEST;
    end = find(text, text + len, "\r\n", 2);
    if (!end && len == LONGEST)
        return SIZE_MAX;
    if (!end)
        return 0;
    stop = memchr(text, ';', (size_t)(end - text));
    if (!stop)
        stop = end;
    if (read_number((li_slice){ text, (size_t)(stop - text) }, 16, size) != 0)
        return SIZE_MAX;
    return (size_t)(end - text) + 2;
}

/* request.c - a request from its arrival to its end, and what is read of its head. The memory of one serves the next. */
#include <string.h>
#include <strings.h>

#include "api/request.h"
#include "base/format/names.h"

static lii_request *take_spare(li_api *api)
{
    lii_request *request = atomic_exchange_explicit(&api->spare, NULL, memory_order_acquire);

    if (request)
        return request;
    request = lii_alloc(&lii_malloc_allocator, sizeof *request);
    if (!request)
        return NULL;
    lii_buf_init(&request->path, &lii_malloc_allocator);
    lii_buf_init(&request->out, &lii_malloc_allocator);
    lii_buf_init(&request->texts, &lii_malloc_allocator);
    return request;
}

lii_request *lii_request_new(li_api *api, const li_api_request *given, li_api_respond respond, void *user)
{
    lii_request *request = take_spare(api);
    const char *mark;
    size_t i;

    if (!request)
        return NULL;
    memset((char *)request + offsetof(lii_request, api), 0, offsetof(lii_request, qualifier_text) - offsetof(lii_request, api));
    request->api = api;
    request->engine = api->engine;
    memcpy(&request->given, given, given->size < sizeof request->given ? given->size : sizeof request->given);
    request->given.method = lii_measured(given->method);
    request->given.target = lii_measured(given->target);
    request->given.body = lii_measured(given->body);
    request->given.caller = lii_measured(request->given.caller);
    request->is_head = lii_slice_is(request->given.method, "HEAD");
    for (i = 0; i < given->n_headers; i++)
        request->name_lengths |= UINT64_C(1) << (lii_measured(given->headers[i].name).len & 63);
    request->host = lii_request_header(request, "Host");
    mark = memchr(request->given.target.ptr, '?', request->given.target.len);
    if (mark)
        request->query = lii_slice(mark + 1, (size_t)(request->given.target.ptr + request->given.target.len - mark) - 1);
    request->respond = respond;
    request->user = user;
    request->operation = "";
    atomic_fetch_add(&api->open_requests, 1);
    return request;
}

void lii_request_free(lii_request *request)
{
    if (!request)
        return;
    lii_buf_fini(&request->path);
    lii_buf_fini(&request->out);
    lii_buf_fini(&request->texts);
    lii_free(&lii_malloc_allocator, request);
}

enum { SMALL = 4096 };           /* more is given back at once */

static int empty(lii_buf *buf)
{
    lii_buf_clear(buf);
    return buf->cap <= SMALL;
}

void lii_request_end(lii_request *request)
{
    li_api *api = request->api;
    lii_request *none = NULL;

    if (!empty(&request->path) || !empty(&request->out) || !empty(&request->texts) ||
        !atomic_compare_exchange_strong_explicit(&api->spare, &none, request, memory_order_release, memory_order_relaxed))
        lii_request_free(request);
    atomic_fetch_sub(&api->open_requests, 1);
}

li_slice lii_request_header_named(const lii_request *request, const char *name, size_t len)
{
    const li_api_header *h = request->given.headers, *end = h + request->given.n_headers;

    if (!(request->name_lengths >> (len & 63) & 1))
        return lii_slice(NULL, 0);       /* most that are asked for are not there */
    for (; h < end; h++) {
        if ((h->name.len != len && h->name.len != LI_Z) || (h->name.ptr[0] | 32) != (name[0] | 32))
            continue;
        if (lii_measured(h->name).len == len && strncasecmp(h->name.ptr, name, len) == 0)
            return lii_measured(h->value);
    }
    return lii_slice(NULL, 0);
}

int lii_request_query(const lii_request *request, const char *name, char *out, size_t out_size)
{
    li_slice found = lii_form_find(request->query, name);

    if (!found.ptr)
        return 0;
    return lii_percent_decode(found, 1, out, out_size) < 0 ? -1 : 1;
}

/* The parts of a name that is known to be good; of another there is no qualifier. */
static lii_name read_name(const char *text)
{
    lii_name name;

    if (lii_name_parse(text, strlen(text), lii_slice(NULL, 0), &name, NULL) != LI_OK) {
        memset(&name, 0, sizeof name);
        name.function = lii_slice(text, strcspn(text, ":"));
    }
    return name;
}

li_slice lii_name_in(const char *text)
{
    return read_name(text).function;
}

const char *lii_request_qualifier(const lii_request *request)
{
    li_slice own;

    if (request->qualifier.ptr)
        return request->qualifier.ptr;
    own = read_name(request->parts[0].ptr).qualifier;
    return own.len > 0 ? own.ptr : "";
}

uint16_t lii_request_port(const lii_request *request)
{
    li_slice host = request->host;
    size_t first = host.len;
    uint32_t port = 0;
    size_t i;

    while (first > 0 && host.ptr[first - 1] >= '0' && host.ptr[first - 1] <= '9')
        first--;
    for (i = first; i < host.len && port <= UINT16_MAX; i++)
        port = port * 10 + (uint32_t)(host.ptr[i] - '0');
    if (first > 0 && host.ptr[first - 1] == ':' && port > 0 && port <= UINT16_MAX)
        return (uint16_t)port;
    return request->given.tls_version.ptr ? 443 : 80;
}

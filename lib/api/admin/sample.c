/* sample.c - sample events of services: which there are, and one of them. */
#include <lambdainvoke/sample.h>

#include "api/request.h"

static void write_info(void *user, const li_sample_info *info)
{
    lii_json_writer *w = user;
    size_t i;

    lii_json_open(w, '{');
    lii_json_member_string(w, "Service", info->service.ptr, info->service.len);
    lii_json_member_string(w, "Event", info->event.ptr, info->event.len);
    lii_json_member_string(w, "Kind", info->kind.ptr ? info->kind.ptr : "", info->kind.len);
    lii_json_key(w, "Parameters");
    lii_json_open(w, '{');
    for (i = 0; i < info->n_parameters; i++) {
        lii_json_key_text(w, info->parameters[i].name.ptr, info->parameters[i].name.len);
        lii_json_string(w, info->parameters[i].standard.ptr, info->parameters[i].standard.len);
    }
    lii_json_close(w, '}');
    lii_json_close(w, '}');
}

static void list_samples(lii_request *request)
{
    lii_json_writer w;

    lii_reply_list(request, &w, "Samples");
    li_event_sample_each(write_info, &w);
    lii_reply_list_end(request, &w);
}

enum { VALUES = 64 };

/* Percent-decodes raw into the reserved space of texts. Returns 0, or -1. */
static int decode_into(lii_buf *texts, li_slice raw, li_slice *decoded)
{
    char *text = texts->data + texts->len;
    long len = lii_percent_decode(raw, 1, text, raw.len + 1);

    if (len < 0)
        return -1;
    *decoded = lii_slice(text, (size_t)len);
    texts->len += (size_t)len + 1;
    return 0;
}

/* The parameters of a sample, which are those of the query: NAME=VALUE&… Their texts are put into *texts. How many, or
 * -1. */
static int read_values(li_slice query, lii_buf *texts, li_sample_value *values)
{
    const char *at = query.ptr;
    const char *end = query.ptr + query.len;
    int n = 0;

    if (query.len == 0)
        return 0;
    if (lii_buf_reserve(texts, query.len + 2 * VALUES) != LI_OK)
        return -1;
    while (at < end) {
        const char *stop = memchr(at, '&', (size_t)(end - at));
        const char *equals;

        if (!stop)
            stop = end;
        equals = memchr(at, '=', (size_t)(stop - at));
        if (n == VALUES || !equals)
            return -1;
        if (decode_into(texts, lii_piece(at, (size_t)(equals - at)), &values[n].name) != 0)
            return -1;
        if (decode_into(texts, lii_piece(equals + 1, (size_t)(stop - equals) - 1), &values[n].value) != 0)
            return -1;
        n++;
        at = stop + 1;
    }
    return n;
}

static void make_sample(lii_request *request)
{
    li_slice service = request->parts[0];
    li_slice event = request->parts[1];
    li_sample_value values[VALUES];
    li_error err = LI_ERROR_INIT;
    li_status status;
    lii_buf texts;
    int n;

    lii_buf_init(&texts, &lii_malloc_allocator);
    n = read_values(request->query, &texts, values);
    if (n < 0) {
        lii_buf_fini(&texts);
        lii_reply_error(request, 400, "InvalidParameterValueException", "User",
                        "The query must have at most %d parameters, each as NAME=VALUE", VALUES);
        return;
    }
    status = li_event_sample(NULL, service.ptr, service.len, event.ptr, event.len, n ? values : NULL, (size_t)n,
                             lii_buf_collect, &request->out, &err);
    lii_buf_fini(&texts);
    if (status == LI_E_NOT_FOUND)
        lii_reply_error(request, 404, "ResourceNotFoundException", "User", "%s", err.text);
    else if (status != LI_OK)
        lii_reply_plain(request, status, &err);
    else
        lii_reply(request, 200);
}

const lii_route lii_sample_routes[] = {
    { "GET", "/_lambdainvoke/samples", "samples", list_samples, LII_DOCUMENT, LII_ADMIN },
    { "GET", "/_lambdainvoke/samples/{}/{}", "samples", make_sample, LII_DOCUMENT, LII_ADMIN },
    LII_ROUTES_END
};

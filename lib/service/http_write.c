/* http_write.c - headers, query parameters and bodies of requests as JSON (TRG-87..89, 98, 108, 109). */
#include "service/http_write.h"

#include <stdio.h>

#include "base/percent.h"
#include "base/random.h"
#include "base/table.h"

enum { NAME_MAX_LEN = 256, FEW_PARAMETERS = 64 };

static int is_one_of(li_slice name, const char *const *names)
{
    for (; *names; names++)
        if (lii_slice_is_nocase(name, *names))
            return 1;
    return 0;
}

static void add(lii_header_list *l, const char *name, li_slice value)
{
    l->list[l->n].name = lii_slice(name, LI_Z);
    l->list[l->n++].value = value;
}

static void add_missing(lii_header_list *l, const lii_http *h, const char *name, li_slice value)
{
    if (!lii_http_header(h, name).ptr)
        add(l, name, value);
}

static void make_trace(const lii_occurrence *o, char out[64])
{
    char hex[24];

    lii_id_hex(o->ids[1].bytes, 12, hex);
    snprintf(out, 64, "Root=1-%08x-%.24s", (unsigned)(o->time_ms / 1000), hex);
}

void lii_http_list_headers(const lii_occurrence *o, const char *const *dropped, int names, lii_header_list *l)
{
    const lii_http *h = o->state;
    size_t i;

    l->n = 0;
    for (i = 0; i < h->n_headers; i++)
        if (!is_one_of(h->headers[i].name, dropped))
            l->list[l->n++] = h->headers[i];
    make_trace(o, l->trace);
    snprintf(l->port, sizeof l->port, "%lld", (long long)h->port);
    add_missing(l, h, names == LII_NAMES_LOWER ? "x-forwarded-for" : "X-Forwarded-For", h->source_ip);
    add_missing(l, h, names == LII_NAMES_LOWER ? "x-forwarded-port" : "X-Forwarded-Port", lii_slice(l->port, LI_Z));
    add_missing(l, h, names == LII_NAMES_LOWER ? "x-forwarded-proto" : "X-Forwarded-Proto", h->scheme);
    add_missing(l, h, names == LII_NAMES_LOWER ? "x-amzn-trace-id" : "X-Amzn-Trace-Id", lii_slice(l->trace, LI_Z));
}

/* ---- maps of names with one or more values */

static int same_name(li_slice a, li_slice b, int is_header)
{
    return is_header ? lii_slice_equal_nocase(a, b) : lii_slice_equal(a, b);
}

static void write_name(lii_json_writer *w, li_slice name, int names, int is_header)
{
    char text[NAME_MAX_LEN];
    size_t i;

    if (is_header && names == LII_NAMES_KEPT && lii_slice_is_nocase(name, "authorization"))
        name = LII_S("Authorization");
    else if (is_header && names == LII_NAMES_KEPT && lii_slice_is_nocase(name, "user-agent"))
        name = LII_S("User-Agent");
    if (!is_header || names == LII_NAMES_KEPT || name.len > sizeof text) {
        lii_json_key_text(w, name.ptr, name.len);
        return;
    }
    for (i = 0; i < name.len; i++)
        text[i] = (char)(name.ptr[i] >= 'A' && name.ptr[i] <= 'Z' ? name.ptr[i] + 32 : name.ptr[i]);
    lii_json_key_text(w, text, name.len);
}

static void write_values(lii_json_writer *w, const lii_pair *list, size_t n, size_t first, int how, int is_header)
{
    size_t i, last = first;

    if (how == LII_VALUES_ALL)
        lii_json_open(w, '[');
    if (how == LII_VALUES_JOINED) {
        if (w->needs_comma)
            lii_buf_add_byte(w->out, ',');
        lii_buf_add_byte(w->out, '"');
    }
    for (i = first; i < n; i++) {
        if (!same_name(list[i].name, list[first].name, is_header))
            continue;
        if (how == LII_VALUES_ALL)
            lii_json_string(w, list[i].value.ptr ? list[i].value.ptr : "", list[i].value.len);
        if (how == LII_VALUES_JOINED && i > first)
            lii_buf_add_byte(w->out, ',');
        if (how == LII_VALUES_JOINED)
            lii_json_escape(w->out, list[i].value.ptr ? list[i].value.ptr : "", list[i].value.len);
        last = i;
    }
    if (how == LII_VALUES_ALL)
        lii_json_close(w, ']');
    else if (how == LII_VALUES_JOINED)
        lii_buf_add_byte(w->out, '"');
    else
        lii_json_string(w, list[last].value.ptr ? list[last].value.ptr : "", list[last].value.len);
    w->needs_comma = 1;
}

/* Groups a long query by name with a hash table, because comparing each parameter with the others takes quadratic time. */
static void write_many_parameters(lii_json_writer *w, const lii_pair *list, size_t n, int how)
{
    const li_allocator *allocator = w->out->allocator;
    void **next = lii_calloc(allocator, n, sizeof *next); /* next[i] points to the entry of the next parameter of that name */
    lii_pair *group = lii_calloc(allocator, n, sizeof *group);
    lii_table first_of;

    lii_table_init(&first_of, allocator);
    if (!next || !group || lii_table_reserve(&first_of, n) != LI_OK) {
        w->out->status = LI_E_NOMEM;
        goto done;
    }
    for (size_t i = n; i-- > 0;)
        lii_table_put(&first_of, list[i].name.ptr, list[i].name.len, &next[i], &next[i]);
    lii_json_open(w, '{');
    for (size_t i = 0; i < n; i++) {
        size_t n_group = 0;

        if (lii_table_get(&first_of, list[i].name.ptr, list[i].name.len) != &next[i])
            continue;
        for (void **entry = &next[i]; entry; entry = *entry)
            group[n_group++] = list[entry - next];
        lii_json_key_text(w, list[i].name.ptr, list[i].name.len);
        write_values(w, group, n_group, 0, how, 0);
    }
    lii_json_close(w, '}');
done:
    lii_table_fini(&first_of);
    lii_free(allocator, group);
    lii_free(allocator, next);
}

/* An object; null_if_empty 1: null instead of {}. */
void lii_http_write_map(lii_json_writer *w, const lii_pair *list, size_t n, int how, int names, int is_header, int null_if_empty)
{
    size_t i, k;

    if (n == 0 && null_if_empty) {
        lii_json_null(w);
        return;
    }
    if (!is_header && n > FEW_PARAMETERS) {
        write_many_parameters(w, list, n, how);
        return;
    }
    lii_json_open(w, '{');
    for (i = 0; i < n; i++) {
        for (k = 0; k < i && !same_name(list[k].name, list[i].name, is_header); k++)
            ;
        if (k < i)
            continue;
        write_name(w, list[i].name, names, is_header);
        write_values(w, list, n, i, how, is_header);
    }
    lii_json_close(w, '}');
}

void lii_http_decode_query(const lii_http *h, lii_query_list *q, lii_buf *event)
{
    size_t list_size = h->n_parameters * sizeof *q->list;
    size_t i;
    char *to;

    lii_buf_init(&q->room, event->allocator);
    q->list = NULL;
    q->n = 0;
    if (lii_buf_reserve(&q->room, list_size + h->query.len + 1) != LI_OK) {
        event->status = LI_E_NOMEM;
        return;
    }
    q->list = (lii_pair *)(void *)q->room.data;
    to = q->room.data + list_size;
    for (i = 0; i < h->n_parameters; i++) {
        q->list[i].name = lii_slice(to, lii_percent_decode_in(h->parameters[i].name, LII_PERCENT_PLUS, to));
        to += q->list[i].name.len;
        q->list[i].value = lii_slice(to, lii_percent_decode_in(h->parameters[i].value, LII_PERCENT_PLUS, to));
        to += q->list[i].value.len;
    }
    q->n = h->n_parameters;
}

/* ---- bodies */

static int begins(li_slice text, const char *with)
{
    size_t n = strlen(with);

    return text.len >= n && lii_slice_is_nocase(lii_slice(text.ptr, n), with);
}

/* Before any ; and blanks. */
li_slice lii_http_media_type(const lii_http *h)
{
    li_slice type = lii_http_header(h, "content-type");
    const char *semicolon = type.ptr ? memchr(type.ptr, ';', type.len) : NULL;

    if (semicolon)
        type.len = (size_t)(semicolon - type.ptr);
    while (type.len > 0 && type.ptr[type.len - 1] == ' ')
        type.len--;
    return type;
}

int lii_http_is_text(li_slice type, int with_suffixes)
{
    return begins(type, "text/") || lii_slice_is_nocase(type, "application/json") || lii_slice_is_nocase(type, "application/javascript") ||
           lii_slice_is_nocase(type, "application/xml") ||
           (with_suffixes && type.len > 5 && lii_slice_is_nocase(lii_slice(type.ptr + type.len - 5, 5), "+json")) ||
           (with_suffixes && type.len > 4 && lii_slice_is_nocase(lii_slice(type.ptr + type.len - 4, 4), "+xml"));
}

/* A star stands for every subtype of a type, or in both places for everything; anywhere else it is only a star (TRG-93). */
static int takes_type(li_slice configured, li_slice type)
{
    size_t n = configured.len;

    if (lii_slice_is(configured, "*/*"))
        return 1;
    if (n > 2 && memcmp(configured.ptr + n - 2, "/*", 2) == 0)
        return type.len >= n && memcmp(type.ptr, configured.ptr, n - 1) == 0;
    return configured.ptr[0] != '*' && lii_slice_equal(configured, type);
}

int lii_is_binary(const li_trigger *t, li_slice type)
{
    lii_json_value types = lii_option_json(t, "binaryMediaTypes"), entry;
    char text[128];
    size_t at = 0, n;

    while (lii_json_next(types, &at, NULL, &entry)) {
        n = lii_json_text(entry, text, sizeof text);
        if (n > 0 && n <= sizeof text && takes_type(lii_slice(text, n), type))
            return 1;
    }
    return 0;
}

void lii_http_write_body(lii_json_writer *w, const lii_http *h, int is_base64)
{
    lii_json_key(w, "body");
    if (!is_base64) {
        lii_json_string(w, h->body.ptr ? h->body.ptr : "", h->body.len);
        return;
    }
    lii_json_base64(w, h->body.ptr, h->body.len);
}

void lii_http_write_text(lii_json_writer *w, const char *name, li_slice text)
{
    lii_json_member_string(w, name, text.ptr ? text.ptr : "", text.len);
}

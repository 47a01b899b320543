/* event.c - the event of a request to a function URL: payload format 2.0 (INV-510..514). */
#include <stdio.h>
#include <strings.h>

#include "api/url/url.h"
#include "base/ascii.h"
#include "base/format/caller.h"
#include "base/os.h"
#include "base/time.h"
#include "base/utf8.h"

static int is_one_of(li_slice name, const char *const *names)
{
    for (; name.len > 0 && *names; names++)
        if (lii_ascii_to_lower(name.ptr[0]) == (*names)[0] && name.len == strlen(*names) &&
            strncasecmp(name.ptr, *names, name.len) == 0)
            return 1;
    return 0;
}

/* The colon before the port of a host; NULL: it has none. There are colons in the brackets of an address, too. */
static const char *port_of(li_slice host)
{
    const char *close = host.ptr ? memchr(host.ptr, ']', host.len) : NULL;
    const char *from = close ? close : host.ptr;

    if (!from)
        return NULL;
    return memchr(from, ':', (size_t)(host.ptr + host.len - from));
}

/* What is between client and service, what the service says itself, and, once it is checked, the signature. */
static int is_dropped(const lii_url *url, li_slice name)
{
    static const char *const dropped[] = { "connection",
                                           "transfer-encoding",
                                           "te",
                                           "upgrade",
                                           "trailer",
                                           "keep-alive",
                                           "x-forwarded-for",
                                           "x-forwarded-port",
                                           "x-forwarded-proto",
                                           "x-amzn-trace-id",
                                           NULL };
    static const char *const signature[] = { "authorization", NULL };

    if (is_one_of(name, dropped) || (url->is_iam && is_one_of(name, signature)))
        return 1;
    return name.len > 7 && strncasecmp(name.ptr, "x-amzn-", 7) == 0;
}

/* ---- names with their values, joined by commas */

static void write_lower(lii_buf *out, li_slice name)
{
    size_t from = out->len;
    size_t i;

    lii_json_escape(out, name.ptr, name.len);
    for (i = from; i < out->len; i++)
        out->data[i] = lii_ascii_to_lower(out->data[i]);
}

static int same_header(const li_api_header *a, const li_api_header *b)
{
    return lii_slice_equal_nocase(lii_measured(a->name), lii_measured(b->name));
}

/* The header i and all of its name behind it; 0: one before it had them. */
static int write_header(const lii_request *request, size_t i, lii_json_writer *w)
{
    const li_api_header *h = request->given.headers;
    size_t k;

    for (k = 0; k < i; k++)
        if (same_header(&h[k], &h[i]))
            return 0;
    lii_buf_add_z(w->out, w->needs_comma ? ",\"" : "\"");
    write_lower(w->out, lii_measured(h[i].name));
    lii_buf_add_z(w->out, "\":\"");
    for (k = i; k < request->given.n_headers; k++)
        if (same_header(&h[k], &h[i])) {
            li_slice value = lii_measured(h[k].value);

            if (k > i)
                lii_buf_add_byte(w->out, ',');
            lii_json_escape(w->out, value.ptr, value.len);
        }
    lii_buf_add_byte(w->out, '"');
    w->needs_comma = 1;
    return 1;
}

static li_slice source_ip_of(const lii_request *request)
{
    if (!request->given.peer.ptr)
        return LII_S("127.0.0.1");
    return lii_measured(request->given.peer);
}

static void write_headers(const lii_request *request, const lii_url *url, const char *trace, lii_json_writer *w)
{
    li_slice peer = source_ip_of(request);
    li_slice tls = request->given.tls_version;
    char port[8];
    size_t i;

    lii_json_key(w, "headers");
    lii_json_open(w, '{');
    for (i = 0; i < request->given.n_headers; i++)
        if (!is_dropped(url, lii_measured(request->given.headers[i].name)))
            write_header(request, i, w);
    if (!lii_request_header(request, "Content-Length").ptr && request->given.body.len > 0) {
        lii_json_key(w, "content-length");
        lii_buf_addf(w->out, "\"%zu\"", request->given.body.len);
        w->needs_comma = 1;
    }
    lii_json_member_string(w, "x-forwarded-for", peer.ptr, peer.len);
    snprintf(port, sizeof port, "%u", (unsigned)lii_request_port(request));
    lii_json_member_string(w, "x-forwarded-port", port, LI_Z);
    lii_json_member_string(w, "x-forwarded-proto", lii_request_scheme(request), LI_Z);
    if (request->given.tls_cipher.ptr)
        lii_json_member_string(w, "x-amzn-tls-cipher-suite", request->given.tls_cipher.ptr,
                               request->given.tls_cipher.len);
    lii_json_member_slice(w, "x-amzn-tls-version", tls);
    lii_json_member_string(w, "x-amzn-trace-id", trace, LI_Z);
    lii_json_close(w, '}');
}

static void write_cookies(const lii_request *request, lii_json_writer *w)
{
    li_slice cookie = lii_request_header(request, "Cookie");
    const char *p = cookie.ptr;
    const char *end = p + cookie.len;

    if (cookie.len == 0)
        return;
    lii_json_key(w, "cookies");
    lii_json_open(w, '[');
    while (p < end) {
        const char *stop = memchr(p, ';', (size_t)(end - p));
        const char *next = stop ? stop + 1 : end;

        if (!stop)
            stop = end;
        while (p < stop && *p == ' ')
            p++;
        while (stop > p && stop[-1] == ' ')
            stop--;
        if (p < stop)
            lii_json_string(w, p, (size_t)(stop - p));
        p = next;
    }
    lii_json_close(w, ']');
}

/* ---- the query: decoded, several values of a name joined (INV-513) */

typedef struct pair {
    li_slice name, value; /* of room */
    struct pair *next;    /* of the same name */
    int32_t is_first;     /* of its name */
} pair;

/* Read the pair in [p, end) into room. 0: there is none, or its escapes are bad. */
static int read_pair(const char *p, const char *end, lii_buf *room, pair *out)
{
    const char *equals = memchr(p, '=', (size_t)(end - p));
    const char *middle = equals ? equals : end;
    char *text = room->data + room->len;
    size_t left = room->cap - room->len;
    long name = lii_percent_decode(lii_slice(p, (size_t)(middle - p)), 1, text, left);
    long value = 0;

    if (p == end || name < 0)
        return 0;
    if (equals)
        value = lii_percent_decode(lii_slice(equals + 1, (size_t)(end - equals) - 1), 1, text + name + 1,
                                   left - (size_t)name - 1);
    if (value < 0)
        return 0;
    out->name = lii_slice(text, (size_t)name);
    out->value = lii_slice(text + name + 1, (size_t)value);
    room->len += (size_t)name + (size_t)value + 2;
    return 1;
}

/* Read all pairs: how many there are; each is linked to the one before it that has its name. */
static size_t read_query(li_slice query, lii_buf *room, pair *pairs, lii_table *last_of)
{
    const char *p = query.ptr;
    const char *end = p + query.len;
    size_t n = 0;

    while (p < end && room->status == LI_OK) {
        const char *stop = memchr(p, '&', (size_t)(end - p));
        pair *one = &pairs[n];
        void *before = NULL;

        if (!stop)
            stop = end;
        if (read_pair(p, stop, room, one)) {
            room->status = lii_table_put(last_of, one->name.ptr, one->name.len, one, &before);
            one->is_first = before == NULL;
            if (before)
                ((pair *)before)->next = one;
            n++;
        }
        p = stop + 1;
    }
    return n;
}

static void write_pairs(const pair *pairs, size_t n, lii_json_writer *w)
{
    const pair *one;
    size_t i;

    lii_json_key(w, "queryStringParameters");
    lii_json_open(w, '{');
    for (i = 0; i < n; i++) {
        if (!pairs[i].is_first)
            continue;
        lii_json_key_text(w, pairs[i].name.ptr, pairs[i].name.len);
        lii_buf_add_byte(w->out, '"');
        for (one = &pairs[i]; one; one = one->next) {
            if (one != &pairs[i])
                lii_buf_add_byte(w->out, ',');
            lii_json_escape(w->out, one->value.ptr, one->value.len);
        }
        lii_buf_add_byte(w->out, '"');
        w->needs_comma = 1;
    }
    lii_json_close(w, '}');
}

static void write_query(li_slice query, lii_json_writer *w)
{
    size_t i;
    size_t n = 1;
    lii_table last_of;
    lii_buf room;
    pair *pairs;

    if (!query.ptr || query.len == 0)
        return;
    for (i = 0; i < query.len; i++)
        if (query.ptr[i] == '&')
            n++;
    lii_table_init(&last_of, &lii_malloc_allocator);
    lii_buf_init(&room, &lii_malloc_allocator);
    pairs = lii_calloc(&lii_malloc_allocator, n, sizeof *pairs);
    if (pairs && lii_buf_reserve(&room, query.len + 2 * n) == LI_OK)
        n = read_query(query, &room, pairs, &last_of);
    if (!pairs || room.status != LI_OK)
        w->out->status = LI_E_NOMEM;
    else if (n > 0)
        write_pairs(pairs, n, w);
    lii_free(&lii_malloc_allocator, pairs);
    lii_buf_fini(&room);
    lii_table_fini(&last_of);
}

/* ---- the body: text as text, all else as base64 (INV-514) */

static int is_text(li_slice type, li_slice body)
{
    static const char *const texts[] = { "application/json", "application/xml", "application/javascript", NULL };
    size_t n = 0;
    int has_text_suffix;

    while (n < type.len && type.ptr[n] != ';' && type.ptr[n] != ' ')
        n++;
    type.len = n;
    has_text_suffix = (n > 5 && strncasecmp(type.ptr + n - 5, "+json", 5) == 0) ||
                      (n > 4 && strncasecmp(type.ptr + n - 4, "+xml", 4) == 0);
    if (has_text_suffix || (n > 5 && strncasecmp(type.ptr, "text/", 5) == 0) || is_one_of(type, texts))
        return lii_utf8_end(body.ptr, body.len) == body.len;
    return 0;
}

static void write_body(const lii_request *request, lii_json_writer *w)
{
    li_slice body = request->given.body;
    int is_plain = body.len == 0 || is_text(lii_request_header(request, "Content-Type"), body);

    if (body.len > 0) {
        lii_json_key(w, "body");
        if (is_plain) {
            lii_json_string(w, body.ptr, body.len);
        } else {
            lii_json_base64(w, body.ptr, body.len);
        }
    }
    lii_json_member_bool(w, "isBase64Encoded", !is_plain);
}

/* ---- the whole */

static void put_two(char *out, int number)
{
    out[0] = (char)('0' + number / 10 % 10);
    out[1] = (char)('0' + number % 10);
}

/* printf would be a tenth of what an event costs. */
static void write_times(li_engine *engine, lii_json_writer *w)
{
    static const char months[] = "JanFebMarAprMayJunJulAugSepOctNovDec";
    uint64_t now = li_engine_now_ms(engine);
    char text[] = "dd/Mon/yyyy:HH:MM:SS +0000";
    lii_date d;

    lii_date_read(now, &d);
    put_two(text, d.day);
    memcpy(text + 3, months + 3 * (d.month - 1), 3);
    put_two(text + 7, d.year / 100);
    put_two(text + 9, d.year);
    put_two(text + 12, d.hour);
    put_two(text + 15, d.minute);
    put_two(text + 18, d.second);
    lii_json_member_string(w, "time", text, LI_Z);
    lii_json_member_u64(w, "timeEpoch", now);
}

/* A bad escape stays as it is. */
static void write_decoded(lii_json_writer *w, li_slice path)
{
    char *out = lii_alloc(&lii_malloc_allocator, path.len + 1);
    size_t i = 0;
    size_t n = 0;

    for (; out && i < path.len; n++) {
        if (path.ptr[i] == '%' && path.len - i > 2 &&
            lii_percent_decode(lii_slice(path.ptr + i, 3), 0, out + n, 2) == 1) {
            i += 3;
        } else {
            out[n] = path.ptr[i++];
        }
    }
    if (out)
        lii_json_member_string(w, "path", out, n);
    else
        w->out->status = LI_E_NOMEM;
    lii_free(&lii_malloc_allocator, out);
}

/* The engine has keys but no users, so a signed request is from the account's root user. A test can name a caller. */
static void write_authorizer(const lii_request *request, lii_json_writer *w)
{
    lii_json_value iam = lii_caller_get(request->given.caller, "iam");
    li_slice given = lii_request_header(request, "Authorization");
    lii_identity identity;
    char key[300] = "";
    const char *at;

    if (given.ptr && (at = lii_memmem(given.ptr, given.len, "Credential=", 11)) != NULL)
        snprintf(key, sizeof key, "%.*s", LII_TEXT_OF(lii_slice(at + 11, (size_t)(given.ptr + given.len - at) - 11)));
    else
        lii_request_query(request, "X-Amz-Credential", key, sizeof key);
    lii_identity_read(iam, li_engine_get_partition(request->engine), li_engine_get_account(request->engine), &identity);
    if (iam.type == LII_JSON_NONE)
        snprintf(identity.access_key, sizeof identity.access_key, "%.*s", (int)strcspn(key, "/"), key);
    lii_identity_write_authorizer(&identity, w);
}

static void write_context(const lii_request *request, const lii_url *url, li_slice path, const li_id *id,
                          lii_json_writer *w)
{
    li_slice agent = lii_request_header(request, "User-Agent");
    li_slice host = request->host;
    li_slice peer = source_ip_of(request);
    const char *colon = port_of(host);
    char text[LI_ID_TEXT_SIZE];

    li_id_format(id, text);
    lii_json_key(w, "requestContext");
    lii_json_open(w, '{');
    lii_json_member_string(w, "accountId", url->is_iam ? li_engine_get_account(request->engine) : "anonymous", LI_Z);
    lii_json_member_string(w, "apiId", url->id, LI_Z);
    if (url->is_iam)
        write_authorizer(request, w);
    if (colon)
        host.len = (size_t)(colon - host.ptr);
    lii_json_member_string(w, "domainName", host.ptr ? host.ptr : "", host.len);
    lii_json_member_string(w, "domainPrefix", url->id, LI_Z);
    lii_json_key(w, "http");
    lii_json_open(w, '{');
    lii_json_member_string(w, "method", request->given.method.ptr, request->given.method.len);
    write_decoded(w, path);
    lii_json_member_string(w, "protocol", "HTTP/1.1", LI_Z);
    lii_json_member_string(w, "sourceIp", peer.ptr, peer.len);
    lii_json_member_string(w, "userAgent", agent.ptr ? agent.ptr : "", agent.len);
    lii_json_close(w, '}');
    lii_json_member_string(w, "requestId", text, LI_Z);
    lii_json_member_string(w, "routeKey", "$default", LI_Z);
    lii_json_member_string(w, "stage", "$default", LI_Z);
    write_times(request->engine, w);
    lii_json_close(w, '}');
}

void lii_url_event(lii_request *request, const lii_url *url, li_slice rest, const li_id *id, lii_buf *event)
{
    const char *mark = memchr(rest.ptr, '?', rest.len);
    li_slice path = lii_slice(rest.ptr, mark ? (size_t)(mark - rest.ptr) : rest.len);
    li_slice query = request->query;
    char trace[] = "Root=1-ssssssss-rrrrrrrrrrrrrrrrrrrrrrrr";
    uint32_t second = (uint32_t)(li_engine_now_ms(request->engine) / 1000);
    unsigned char at[4] = { (unsigned char)(second >> 24), (unsigned char)(second >> 16), (unsigned char)(second >> 8),
                            (unsigned char)second };
    lii_json_writer w;

    if (path.len == 0)
        path = LII_S("/");
    lii_id_hex(at, 4, trace + 7);
    lii_id_hex(id->bytes, 12, trace + 16);
    lii_reply_header(request, "X-Amzn-Trace-Id", trace, LI_Z);
    lii_buf_reserve(event, request->given.body.len * 3 / 2 + 2048);
    lii_json_begin(&w, event);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "version", "2.0", LI_Z);
    lii_json_member_string(&w, "routeKey", "$default", LI_Z);
    lii_json_member_string(&w, "rawPath", path.ptr, path.len);
    lii_json_member_string(&w, "rawQueryString", query.ptr ? query.ptr : "", query.len);
    write_cookies(request, &w);
    write_headers(request, url, trace, &w);
    write_query(query, &w);
    write_context(request, url, path, id, &w);
    write_body(request, &w);
    lii_json_close(&w, '}');
}

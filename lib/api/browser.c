/* browser.c - finds the requests that a browser would refuse, by the sections "CORS check" and "CORS-preflight fetch" of
 * the Fetch standard. front.c and url/door.c call it for a request with an Origin, and reply.c for its response. */
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "api/findings.h"
#include "base/ascii.h"

#define CORS_ALLOW "Access-Control-Allow-"

static int begins_as(li_slice text, const char *start)
{
    return text.len >= strlen(start) && strncasecmp(text.ptr, start, strlen(start)) == 0;
}

/* Takes the next item of a list with commas. Returns 0 at its end. */
static int take_list_item(li_slice *rest, li_slice *item)
{
    size_t n = 0;

    while (rest->len > 0 && (rest->ptr[0] == ',' || rest->ptr[0] == ' ' || rest->ptr[0] == '\t'))
        *rest = lii_piece(rest->ptr + 1, rest->len - 1);
    while (n < rest->len && rest->ptr[n] != ',')
        n++;
    *item = lii_piece(rest->ptr, n);
    *rest = lii_piece(rest->ptr + n, rest->len - n);
    while (item->len > 0 && (item->ptr[item->len - 1] == ' ' || item->ptr[item->len - 1] == '\t'))
        item->len--;
    return n > 0;
}

/* ---- the request */

/* A real browser says when it applies no CORS check. */
static int is_cross_origin(const lii_request *request, li_slice origin)
{
    li_slice mode = lii_request_header(request, "Sec-Fetch-Mode");
    li_slice host = request->host;
    int is_own_host = origin.len > host.len && origin.ptr[origin.len - host.len - 1] == '/' &&
                      strncasecmp(origin.ptr + origin.len - host.len, host.len > 0 ? host.ptr : "", host.len) == 0;

    if (is_own_host || lii_slice_is_nocase(lii_request_header(request, "Sec-Fetch-Site"), "same-origin"))
        return 0;
    return !mode.ptr || lii_slice_is_nocase(mode, "cors");
}

static int is_preflight(const lii_request *request)
{
    return lii_slice_is(request->given.method, "OPTIONS");
}

static int is_from_browser(const lii_request *request)
{
    return lii_request_header(request, "Sec-Fetch-Site").ptr != NULL;
}

/* A browser's own preflight is checked like the response to a request. One that a test sends may be meant to fail. */
int lii_browser_begin(lii_request *request, li_slice path)
{
    lii_browser_request *page = &request->page;
    li_slice origin = lii_request_header(request, "Origin");
    const char *query;

    if (origin.len == 0 || origin.len >= sizeof page->origin || !atomic_load(&request->api->checks.is_on))
        return 0;
    if (!is_cross_origin(request, origin) || (is_preflight(request) && !is_from_browser(request)))
        return 0;
    query = path.len > 0 ? memchr(path.ptr, '?', path.len) : NULL;
    if (query)
        path.len = (size_t)(query - path.ptr);
    snprintf(page->origin, sizeof page->origin, "%.*s", (int)origin.len, origin.ptr);
    snprintf(page->name, sizeof page->name, "%.*s %.*s", LII_TEXT_OF(request->given.method),
             LII_TEXT_OF(path.len > 0 ? path : LII_S("/")));
    page->has_credentials = lii_request_header(request, "Cookie").ptr != NULL;
    page->method = request->given.method;
    if (is_preflight(request))
        page->method = lii_request_header(request, "Access-Control-Request-Method");
    request->is_cross_origin = 1;
    return 1;
}

static int is_simple_method(li_slice method)
{
    return lii_word_place("GET HEAD POST", ' ', method) >= 0;
}

static int has_unsafe_byte(const char *value)
{
    for (; *value; value++)
        if (((unsigned char)*value < ' ' && *value != '\t') || strchr("\"():<>?@[\\]{}\x7f", *value))
            return 1;
    return 0;
}

static int is_form_or_text(const char *value)
{
    li_slice type = lii_piece(value, strcspn(value, "; \t"));
    const char *rest = value + type.len + strspn(value + type.len, " \t");

    if (*rest && *rest != ';')
        return 0;
    return lii_slice_is_nocase(type, "text/plain") || lii_slice_is_nocase(type, "multipart/form-data") ||
           lii_slice_is_nocase(type, "application/x-www-form-urlencoded");
}

/* bytes=FIRST-LAST or bytes=FIRST- */
static int is_simple_range(const char *value)
{
    static const char unit[] = "bytes=", digits[] = "0123456789";
    const char *first, *last;
    size_t len;

    if (strncmp(value, unit, strlen(unit)) != 0)
        return 0;
    first = value + strlen(unit);
    len = strspn(first, digits);
    if (len == 0 || first[len] != '-')
        return 0;
    last = first + len + 1;
    if (last[strspn(last, digits)] != '\0')
        return 0;
    return !*last || strtoull(first, NULL, 10) <= strtoull(last, NULL, 10);
}

/* The standard's "CORS-safelisted request-header". */
static int is_safelisted(li_slice name, li_slice given)
{
    enum { SAFELISTED_LEN_MAX = 128 };
    static const char of_languages[] = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz *,-.;=";
    char value[SAFELISTED_LEN_MAX + 1] = "";

    if (given.len > SAFELISTED_LEN_MAX)
        return 0;
    if (given.len > 0)
        memcpy(value, given.ptr, given.len);
    if (lii_slice_is_nocase(name, "accept"))
        return !has_unsafe_byte(value);
    if (lii_slice_is_nocase(name, "accept-language") || lii_slice_is_nocase(name, "content-language"))
        return value[strspn(value, of_languages)] == '\0';
    if (lii_slice_is_nocase(name, "content-type"))
        return !has_unsafe_byte(value) && is_form_or_text(value);
    return lii_slice_is_nocase(name, "range") && is_simple_range(value);
}

/* Whether a header is safelisted, or is one that the browser or a proxy sets and a page cannot. */
static int is_simple_header(li_slice name, li_slice value)
{
    li_slice others = LII_S("accept-charset,accept-encoding,connection,content-length,cookie,date,dnt,expect,host,"
                            "keep-alive,origin,priority,referer,te,transfer-encoding,upgrade,user-agent,via");
    li_slice other;

    if (is_safelisted(name, value))
        return 1;
    while (take_list_item(&others, &other))
        if (other.len == name.len && strncasecmp(other.ptr, name.ptr, name.len) == 0)
            return 1;
    return begins_as(name, "sec-") || begins_as(name, "proxy-") || begins_as(name, "x-forwarded-");
}

static void add_lower_case(lii_buf *out, li_slice text)
{
    for (size_t i = 0; i < text.len; i++)
        lii_buf_add_byte(out, lii_ascii_to_lower(text.ptr[i]));
}

/* A browser's request has passed its preflight already, and the preflight itself names the headers. */
size_t lii_browser_preflight(const lii_request *request, lii_buf *names, li_api_header headers[LII_PREFLIGHT_HEADERS])
{
    const lii_browser_request *page = &request->page;
    li_slice named = lii_request_header(request, "Access-Control-Request-Headers");
    size_t i;

    if (is_from_browser(request) && !is_preflight(request))
        return 0;
    if (is_preflight(request))
        add_lower_case(names, named);
    for (i = 0; i < request->given.n_headers && !is_preflight(request); i++) {
        li_slice name = lii_measured(request->given.headers[i].name);

        if (is_simple_header(name, lii_measured(request->given.headers[i].value)))
            continue;
        lii_buf_add_z(names, names->len > 0 ? "," : "");
        add_lower_case(names, name);
    }
    if (names->status != LI_OK || page->method.len == 0 || (names->len == 0 && is_simple_method(page->method)))
        return 0;
    headers[0] = (li_api_header){ LII_S("Origin"), lii_slice(page->origin, LI_Z) };
    headers[1] = (li_api_header){ LII_S("Access-Control-Request-Method"), page->method };
    headers[2] = (li_api_header){ LII_S("Access-Control-Request-Headers"), lii_piece(names->data, names->len) };
    return names->len > 0 ? 3 : 2;
}

/* ---- the responses */

/* The values of the headers that the checks read. Those of a header that is repeated are joined, as in a browser. */
typedef struct cors_headers {
    char origin[600], credentials[40], methods[300], headers[4000];
} cors_headers;

static void join_value(char *to, size_t size, li_slice value)
{
    size_t len = strlen(to);

    if (value.len > 0)
        snprintf(to + len, size - len, "%s%.*s", len > 0 ? ", " : "", (int)value.len, value.ptr);
}

static void note_cors_header(cors_headers *h, li_slice name, li_slice value)
{
    name = lii_measured(name);
    value = lii_measured(value);
    if (lii_slice_is_nocase(name, CORS_ALLOW "Origin"))
        join_value(h->origin, sizeof h->origin, value);
    else if (lii_slice_is_nocase(name, CORS_ALLOW "Credentials"))
        join_value(h->credentials, sizeof h->credentials, value);
    else if (lii_slice_is_nocase(name, CORS_ALLOW "Methods"))
        join_value(h->methods, sizeof h->methods, value);
    else if (lii_slice_is_nocase(name, CORS_ALLOW "Headers"))
        join_value(h->headers, sizeof h->headers, value);
}

/* Each of the next two returns 1 if it has written why a browser refuses the response. */
static int explain_origin(const lii_browser_request *page, const cors_headers *h, lii_buf *why)
{
    int is_any = strcmp(h->origin, "*") == 0;

    if (!h->origin[0])
        lii_buf_add_z(why, "has no " CORS_ALLOW "Origin");
    else if (is_any && page->has_credentials)
        lii_buf_add_z(why, "has \"" CORS_ALLOW "Origin: *\", but a request with cookies needs its own origin there");
    else if (!is_any && strcmp(h->origin, page->origin) != 0)
        lii_buf_addf(why, "has \"" CORS_ALLOW "Origin: %s\", which must be * or exactly the origin, once", h->origin);
    else if (page->has_credentials && strcmp(h->credentials, "true") != 0)
        lii_buf_add_z(why, "lacks \"" CORS_ALLOW "Credentials: true\", which a request with cookies needs");
    return why->len > 0;
}

/* The standard does not let * stand for Authorization, but Chromium does. */
static int is_listed(const lii_browser_request *page, const char *list, li_slice wanted, int ignores_case)
{
    li_slice rest = lii_slice(list, LI_Z);
    li_slice item;

    while (take_list_item(&rest, &item)) {
        if (lii_slice_equal(item, wanted) || (lii_slice_is(item, "*") && !page->has_credentials))
            return 1;
        if (ignores_case && item.len == wanted.len && strncasecmp(item.ptr, wanted.ptr, item.len) == 0)
            return 1;
    }
    return 0;
}

static int explain_preflight(const lii_browser_request *page, const cors_headers *h, li_slice names, lii_buf *why)
{
    li_slice name;

    if (explain_origin(page, h, why))
        return 1;
    if (!is_simple_method(page->method) && !is_listed(page, h->methods, page->method, 0)) {
        lii_buf_addf(why, "lacks %.*s in " CORS_ALLOW "Methods", LII_TEXT_OF(page->method));
        return 1;
    }
    while (take_list_item(&names, &name))
        if (!is_listed(page, h->headers, name, 1)) {
            lii_buf_addf(why, "lacks %.*s in " CORS_ALLOW "Headers", LII_TEXT_OF(name));
            return 1;
        }
    return 0;
}

static void report_refusal(lii_request *request, const char *which, const lii_buf *why, const char *remedy)
{
    const lii_browser_request *page = &request->page;
    lii_finding_text finding;

    if (why->status != LI_OK)
        return;
    lii_finding_text_init(&finding);
    finding.kind = LII_FINDING_CORS;
    lii_buf_addf(&finding.key, "%s %s %.*s", page->route, which, (int)why->len, why->data);
    lii_buf_addf(&finding.text, "a browser would refuse %s from %s", page->name, page->origin);
    lii_buf_addf(&finding.advice, "%s %.*s. %s", which, (int)why->len, why->data, remedy);
    lii_finding_add(request->api, &finding, NULL, request->is_described ? &request->exchange.id : NULL);
    lii_finding_text_fini(&finding);
}

/* After a refusal, the response to the request itself is not checked, because a browser would not have sent it. */
void lii_browser_check_preflight(lii_request *request, const lii_buf *names, const li_trigger_answer *response)
{
    cors_headers h = { "", "", "", "" };
    lii_buf why;
    size_t i;

    for (i = 0; i < response->n_headers; i++)
        note_cors_header(&h, response->headers[i].name, response->headers[i].value);
    lii_buf_init(&why, &lii_malloc_allocator);
    if (response->status < 200 || response->status > 299)
        lii_buf_addf(&why, "has the status %d, and not a success with " CORS_ALLOW "Origin", (int)response->status);
    else
        explain_preflight(&request->page, &h, lii_piece(names->len > 0 ? names->data : "", names->len), &why);
    if (why.len > 0) {
        report_refusal(
            request, "The response to its preflight (OPTIONS)", &why,
            "Change the CORS settings of the API or the function URL, and let OPTIONS pass without authorization.");
        request->is_cross_origin = 0;
    }
    lii_buf_fini(&why);
}

/* A route that is not served here responds with 501, which says nothing about AWS. */
void lii_browser_check_response(lii_request *request, const li_api_response *response)
{
    cors_headers h = { "", "", "", "" };
    lii_buf why;
    size_t i;

    if (response->status == 501)
        return;
    for (i = 0; i < response->n_headers; i++)
        note_cors_header(&h, response->headers[i].name, response->headers[i].value);
    lii_buf_init(&why, &lii_malloc_allocator);
    if (explain_origin(&request->page, &h, &why))
        report_refusal(request, "The response", &why,
                       "Behind a REST API, the function sets these headers. An HTTP API or a function URL sets them "
                       "from its CORS settings.");
    lii_buf_fini(&why);
}

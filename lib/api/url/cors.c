/* cors.c - what pages of other origins may do with a function URL (INV-542..544). */
#include "api/url/url.h"
#include "base/format/cors.h"

static void add(void *user, const char *name, const char *value, size_t len)
{
    lii_reply_header(user, name, value, len);
}

static lii_cors read_cors(const lii_request *request, const lii_url *url)
{
    lii_cors cors = { .allowed = url->cors, .origin = lii_request_header(request, "Origin") };

    return cors;
}

int lii_url_preflight(lii_request *request, const lii_url *url)
{
    lii_cors cors = read_cors(request, url);

    cors.method = lii_request_header(request, "Access-Control-Request-Method");
    if (url->cors.type != LII_JSON_OBJECT || !lii_slice_is(request->given.method, "OPTIONS") || !cors.origin.ptr ||
        !cors.method.ptr)
        return 0;
    cors.headers = lii_request_header(request, "Access-Control-Request-Headers");
    lii_cors_preflight(&cors, add, request);
    lii_reply_raw(request, 200, "application/json", "", 0);
    return 1;
}

void lii_url_cors(lii_request *request, const lii_url *url)
{
    lii_cors cors = read_cors(request, url);

    if (url->cors.type == LII_JSON_OBJECT)
        lii_cors_answer(&cors, add, request);
}

/* none.c - in place of websocket*.c where the server is built without what they need: WebSocket APIs are not served. */
#include "server/http/http.h"

const char *websocket_missing(void)
{
    return "this lambdainvoked was built without libwslay, nettle or GnuTLS";
}

int websockets_open(server *h)
{
    (void)h;
    return 0;
}

int websockets_fd(const server *h)
{
    (void)h;
    return -1;
}

void websockets_work(server *h, int is_readable)
{
    (void)h, (void)is_readable;
}

li_status websocket_ask(void *user, int32_t what, const char *id, li_slice message, li_api_connection *found)
{
    (void)user, (void)what, (void)id, (void)message, (void)found;
    return LI_E_NOT_FOUND;
}

int websocket_is_requested(const request *r)
{
    (void)r;
    return 0;
}

li_status websocket_connect(request *r, const li_api_request *given)
{
    (void)r, (void)given;
    return LI_E_NOTSUP;
}

void websocket_forget(struct websocket *w)
{
    (void)w;
}

void management_open(server *h)
{
    (void)h;
}

void management_close(server *h)
{
    (void)h;
}

const char *management_domain(const server *h)
{
    (void)h;
    return NULL;
}

const char *management_ca_bundle(const server *h)
{
    (void)h;
    return NULL;
}

/* host.c - the Lambda API behind an HTTP server of your own.
 *
 * The library opens no socket. You parse a request with any HTTP server, pass it to li_api_handle, and send the
 * response that comes back. This example uses libmicrohttpd with one thread for each connection, so a request simply
 * waits for its response. A server with an event loop would suspend the connection instead, and resume it from the
 * respond callback.
 *
 *     build/examples/host [PORT]        (default: 9001; 0 picks a free port)
 *     curl -d '"Ada"' http://127.0.0.1:9001/2015-03-31/functions/echo/invocations
 *
 * The server listens on loopback only, because it authenticates nobody. Before you change that, set `secret` and
 * `allowed_hosts` in li_api_options. */
#include <arpa/inet.h>
#include <microhttpd.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <lambdainvoke/api.h>
#include <lambdainvoke/lambdainvoke.h>

enum { MAX_CONNECTIONS = 64, MAX_HEADERS = 100, IDLE_SECONDS = 30, WORKERS = 4, STOP_MS = 8000 };

typedef struct request {
    li_api_request parsed; /* the request as the library wants it */
    li_api_header headers[MAX_HEADERS];
    char *body;
    uint64_t max_body; /* the limit of this route */
    int is_refused;    /* the response exists already, so the body is discarded */
    sem_t responded;
    unsigned status;
    struct MHD_Response *response;
    char target[]; /* the path and query, still percent-encoded */
} request;

/* The only function of this server. It prints its event, so that you can see asynchronous invocations run. */
static int32_t echo(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *event = li_invocation_get_payload(invocation, &len);

    (void)environment;
    (void)user;
    printf("echo received %.*s\n", len < 200 ? (int)len : 200, event);
    return li_invocation_respond(invocation, event, len) == LI_OK ? LI_DONE : LI_FAILED;
}

/* The library calls this once for each request, on any thread. It only lends us the response, so everything is
 * copied. */
static void respond(void *user, const li_api_response *response)
{
    request *r = user;

    r->status = (unsigned)response->status;
    r->response =
        MHD_create_response_from_buffer(response->body.len, (void *)response->body.ptr, MHD_RESPMEM_MUST_COPY);
    for (uint32_t i = 0; r->response && i < response->n_headers; i++)
        MHD_add_response_header(r->response, response->headers[i].name.ptr, response->headers[i].value.ptr);
    sem_post(&r->responded);
}

/* The library decodes the target itself, and this is the only callback of libmicrohttpd that sees it unchanged. */
static void *begin_request(void *user, const char *target, struct MHD_Connection *connection)
{
    size_t size = strlen(target) + 1;
    request *r = calloc(1, sizeof *r + size);

    (void)user;
    (void)connection;
    if (r) {
        memcpy(r->target, target, size);
        sem_init(&r->responded, 0, 0);
    }
    return r;
}

static void end_request(void *user, struct MHD_Connection *connection, void **state,
                        enum MHD_RequestTerminationCode why)
{
    request *r = *state;

    (void)user;
    (void)connection;
    (void)why;
    if (!r)
        return;
    if (r->response)
        MHD_destroy_response(r->response);
    sem_destroy(&r->responded);
    free(r->body);
    free(r);
}

static enum MHD_Result add_header(void *user, enum MHD_ValueKind kind, const char *name, const char *value)
{
    request *r = user;

    (void)kind;
    if (r->parsed.n_headers < MAX_HEADERS)
        r->headers[r->parsed.n_headers++] = (li_api_header){ li_z(name), li_z(value ? value : "") };
    return MHD_YES;
}

/* Step 1: ask the library whether it accepts a request with these headers, and how large its body may be. */
static enum MHD_Result check_headers(li_api *api, request *r, struct MHD_Connection *connection, const char *method)
{
    const char *length = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "Content-Length");
    li_status status;

    r->parsed = (li_api_request){
        .size = sizeof r->parsed, .method = li_z(method), .target = li_z(r->target), .headers = r->headers
    };
    if (MHD_get_connection_values(connection, MHD_HEADER_KIND, add_header, r) > MAX_HEADERS) {
        r->is_refused = 1;
        status = li_api_refuse(api, 431, "The request has too many headers.", respond, r);
    } else {
        status =
            li_api_check(api, &r->parsed, length ? strtoull(length, NULL, 10) : UINT64_MAX, &r->max_body, respond, r);
        r->is_refused = status != LI_OK;
    }
    return status == LI_E_NOMEM ? MHD_NO : MHD_YES; /* MHD_NO closes the connection */
}

/* Step 2: collect the body. A chunked body declares no length, so we keep one byte more than the limit, and the library
 * responds with 413. The rest is read and discarded, because a client that is still sending would miss the response if
 * we closed the connection. */
static enum MHD_Result add_to_body(request *r, const char *data, size_t *len)
{
    size_t used = r->parsed.body.len;
    uint64_t space = r->is_refused ? 0 : r->max_body + 1 - used;
    size_t n = *len < space ? *len : (size_t)space;

    if (n > 0) {
        char *grown = realloc(r->body, used + n);

        if (!grown)
            return MHD_NO;
        memcpy(grown + used, data, n);
        r->body = grown;
        r->parsed.body = (li_slice){ grown, used + n };
    }
    *len = 0; /* tells libmicrohttpd that we consumed all of it */
    return MHD_YES;
}

/* Step 3: let the library handle the request, and wait for the response. A synchronous invocation responds when its
 * handler is done. */
static enum MHD_Result finish_request(li_api *api, request *r, struct MHD_Connection *connection)
{
    if (!r->is_refused && li_api_handle(api, &r->parsed, respond, r) != LI_OK)
        return MHD_NO;
    while (sem_wait(&r->responded) != 0)
        continue; /* interrupted, for example by a debugger */
    if (!r->response)
        return MHD_NO;
    return MHD_queue_response(connection, r->status, r->response);
}

/* libmicrohttpd calls this once for the headers, once for each part of the body, and once at the end of the request. */
static enum MHD_Result serve(void *api, struct MHD_Connection *connection, const char *url, const char *method,
                             const char *version, const char *data, size_t *len, void **state)
{
    request *r = *state;

    (void)url;
    (void)version;
    if (!r)
        return MHD_NO;
    if (!r->parsed.method.ptr)
        return check_headers(api, r, connection, method);
    if (*len > 0)
        return add_to_body(r, data, len);
    return finish_request(api, r, connection);
}

static struct MHD_Daemon *start_server(li_api *api, uint16_t port)
{
    struct sockaddr_in address = { .sin_family = AF_INET,
                                   .sin_port = htons(port),
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };

    return MHD_start_daemon(MHD_USE_THREAD_PER_CONNECTION | MHD_USE_POLL_INTERNAL_THREAD | MHD_USE_ERROR_LOG, port,
                            NULL, NULL, serve, api, MHD_OPTION_SOCK_ADDR, &address, MHD_OPTION_CONNECTION_LIMIT,
                            (unsigned)MAX_CONNECTIONS, MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)IDLE_SECONDS,
                            MHD_OPTION_URI_LOG_CALLBACK, begin_request, NULL, MHD_OPTION_NOTIFY_COMPLETED, end_request,
                            NULL, MHD_OPTION_END);
}

/* Exits the program if a step of its start or its shutdown has failed. */
static void require(li_status status, const char *step)
{
    if (status != LI_OK) {
        fprintf(stderr, "host: cannot %s: %s\n", step, li_strerror(status));
        exit(1);
    }
}

int main(int argc, char **argv)
{
    const char *port = argc > 1 ? argv[1] : "9001";
    char *end;
    unsigned long number = strtoul(port, &end, 10);
    li_function_spec function = LI_FUNCTION_SPEC_INIT;
    li_api_options options = LI_API_OPTIONS_INIT;
    struct MHD_Daemon *server;
    li_engine *engine;
    li_api *api;
    sigset_t signals;
    int received;

    if (argc > 2 || end == port || *end || number > UINT16_MAX) {
        fprintf(stderr, "usage: host [PORT]\nPORT must be between 0 and 65535 (default: 9001).\n");
        return 2;
    }
    setvbuf(stdout, NULL, _IOLBF, 0);

    /* Threads inherit the signal mask, so these signals reach only the sigwait below. */
    sigemptyset(&signals);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);

    function.name = li_z("echo");
    function.handler = echo;
    require(li_engine_new(&engine, NULL, NULL), "create the engine");
    require(li_function_register(engine, &function, NULL, NULL), "register the function");
    /* they run the asynchronous invocations */
    require(li_engine_start(engine, WORKERS, NULL), "start the worker threads");
    require(li_api_new(engine, &options, &api), "create the API");
    server = start_server(api, (uint16_t)number);
    require(server ? LI_OK : LI_E_IO, "listen");
    printf("listening on http://127.0.0.1:%u\n", MHD_get_daemon_info(server, MHD_DAEMON_INFO_BIND_PORT)->port);

    sigwait(&signals, &received);

    /* The order matters. Requests in flight need the engine, so the HTTP server stops first: it closes the connections
     * and waits for their handlers. li_engine_serve has no place for that step. Events that were accepted are in memory
     * only, so the engine runs those that are due before it stops. */
    MHD_stop_daemon(server);
    require(li_engine_shutdown(engine, STOP_MS, NULL, NULL), "shut down the engine");
    require(li_api_free(api), "free the API");
    require(li_engine_free(engine), "free the engine");
    return 0;
}

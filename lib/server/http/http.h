/* http.h - serves the Lambda API, the APIs of a template and the web console over HTTP, with libmicrohttpd ("the daemon"). This folder
 * uses runtime/, whose thread may run the daemon, and common/.
 *
 * The daemon owns a request until it is handed over to the API. After that, the response may come from any thread while the daemon may
 * report that the client has gone. The two meet under http_server.lock, and the later one frees the request. */
#ifndef SERVER_HTTP_H
#define SERVER_HTTP_H

#include <microhttpd.h>
#include <netinet/in.h>
#include <poll.h>

#include "base/private.h"
#include "server/runtime/runtime.h"

/* The port on which one API of the template is served. It is never freed. */
typedef struct api_port {
    struct api_port *next;
    char *api, *name;            /* the API's ID, and its logical ID in the template */
    char *_Atomic prefix;        /* is put before each target: /_aws/execute-api/API/STAGE */
    char route_selection[300];   /* RouteSelectionExpression of a WebSocket API; http_server.lock guards it */
    char address[100];           /* http://127.0.0.1:3000 */
    uint16_t port;
    int fd;                      /* -1: closed, because the template no longer has the API */
    int is_wanted;
} api_port;

/* A client is idle or sending headers; is sending a body; is waiting for the response; is reading it. */
enum { PEER_IDLE, PEER_SENDS, PEER_WAITS, PEER_READS, PEER_MASK = 3 };

/* A client connection. */
typedef struct peer {
    int fd;                      /* 0: this entry is free */
    const api_port *api_port;    /* where it connected; NULL: at the port of the Lambda API */
    int is_suspended;
    int is_ended;                /* it was shut down to make space for others */
    _Atomic unsigned state;      /* PEER_* in the lowest bits, and a counter of changes above them */
    unsigned seen;               /* the state at the last check */
    time_t since, moved;         /* when that state began, and when the last new byte was seen */
    uint64_t first, last;        /* the byte counts at these two times */
    uint64_t number;             /* later connections have higher numbers */
    char address[48];
    int has_received;            /* with TLS: its first bytes have arrived */
    char tls_version[10], tls_cipher[60];        /* "": not looked up yet */
} peer;

typedef struct request request;
struct websocket;

/* How websocket/ takes over a request. */
typedef struct upgrade_ops {
    int (*is_requested)(const request *r);
    li_status (*connect)(request *r, const li_api_request *given);       /* is called in place of li_api_handle */
    void (*forget)(struct websocket *w);                                 /* the request has ended before the upgrade */
} upgrade_ops;

enum { N_REFUSALS = 6 };

typedef struct http_server {
    server_context *context;
    runtimes *runtimes;
    const upgrade_ops *upgrade;  /* NULL: this build has no WebSockets */
    struct websockets *websockets;
    struct pool *pools;          /* NULL: the thread that runs the daemon calls the API itself */
    int listen_fd;
    int wake_fd;                 /* an eventfd that wakes the I/O loop */
    int api_ports_fd;            /* an epoll descriptor for all API ports */
    pthread_mutex_t accept_lock; /* keeps the API ports open while connections are accepted; it is taken before the other locks */
    int is_joined;               /* the thread of the runtimes runs the daemon. Otherwise the I/O loop does, or the daemon's own thread */

    pthread_mutex_t run_lock;    /* is held while the daemon runs on the thread of the runtimes */
    struct MHD_Daemon *daemon;   /* NULL: not started, or stopped */
    struct MHD_Response *no_memory; /* is sent when no other response can be allocated */
    int is_daemon_lenient;       /* this version of libmicrohttpd accepts malformed headers */
    int is_looking;              /* the daemon's last run left nothing to do but to poll for a response */
    request *spare;              /* free blocks for the next requests */
    int n_spare;
    time_t looked_at;            /* when the I/O loop last checked the peers */
    _Atomic int is_woken;        /* a response has woken the I/O loop, so further ones need not */
    _Atomic int is_busy;         /* a long body is being transferred, and the last run may not have finished it */
    _Atomic uint64_t n_waiting;  /* requests that wait for their response, or for its next chunk */
    _Atomic uint64_t n_pooled;   /* of those, the ones that a pool has */
    _Atomic uint64_t warned_of_wait_ms; /* the uses_services_since_ms for which pool.c has logged its warning */
    _Atomic uint64_t body_bytes; /* memory reserved for long request bodies */

    pthread_mutex_t lock;        /* guards the following, and the shared members of requests */
    api_port *api_ports;         /* only the main loop changes the list */
    peer *peers;
    int max_peers;
    int n_used;                  /* the entries after these were never used */
    _Atomic int n_peers;         /* the loops read it without the lock */
    uint64_t n_connected;        /* since the start */
    struct {
        time_t told_at;          /* 0: not logged recently */
        unsigned long n;         /* since then */
    } refusals[N_REFUSALS];      /* by status */
} http_server;

struct request {
    http_server *http;
    struct MHD_Connection *connection;
    peer *peer;
    generation *generation;             /* NULL: the headers have not been read yet */
    char *body;                         /* in room, or a block of its own */
    size_t len, size;                   /* the body's length and capacity */
    uint64_t declared;                  /* Content-Length; UINT64_MAX: chunked */
    uint64_t max_body;
    uint64_t n_reserved;                /* its share of http_server.body_bytes */
    uint64_t n_dropped;                 /* bytes of the body that were discarded */
    int is_refused;                     /* before its body had arrived */
    int n_looks;                        /* how often the daemon has polled for the response */
    _Atomic int is_handed_over;         /* the API has not responded yet; changed under the lock. If 0, only the daemon has the request */
    int is_pooled;                      /* under the lock: a thread of a pool still reads it, so its response is held back */
    int is_held_back;                   /* under the lock: that response has arrived */
    int is_left;                        /* under the lock: the client has gone */
    struct MHD_Response *response;      /* under the lock, until it is sent */
    unsigned status;                    /* of the response; 0: there is none yet */
    size_t n_head;                      /* bytes of the response's headers */
    struct websocket *socket;           /* during a WebSocket handshake */
    li_api_stream *stream;              /* the source of a streamed response, or NULL */
    char *target;                       /* still percent-encoded */
    size_t target_len;
    li_api_header *headers;             /* in room; the daemon owns their strings until the request ends */
    size_t n_headers;                   /* those beyond MAX_HEADERS are only counted */
    struct request *next;               /* in http_server.spare */
    size_t n_taken, n_room;             /* bytes of room that are used, and its size */
    char room[];                        /* for the target, a small body and a small response */
};

/* A typical request fits into one recycled block. Allocating each piece separately took a fifth of the time that we add to the daemon's. */
enum { REQUEST_ROOM = 8192 - sizeof(request), MAX_SPARE = 64 };

/* Every request that is accepted leaves the daemon memory for this many bytes of response headers. */
enum { RESPONSE_HEAD = 4096 };

/* The daemon's memory for a connection. It holds the request line and headers, a copy of the cookies, a record of each header and cookie,
 * and the response headers. The daemon clears it after each request, so more would slow all requests down. */
static inline size_t connection_memory(const server_options *o)
{
    enum { RECORDS_AND_RESPONSE = 32768 };

    return 2 * (size_t)o->head_bytes + RECORDS_AND_RESPONSE;
}

enum { MAX_HEADERS = 100 };

/* ==== for the folders above. Functions that return 0 or -1 log their errors. */

/* ---- http.c */
int http_listen(http_server *h);                         /* also sets the port and the URL in the context */
int http_start(http_server *h);
int http_wait(const http_server *h, struct pollfd *fd);  /* sets what the I/O loop polls, and returns its timeout in milliseconds */
void http_run(http_server *h);                           /* in each iteration of the I/O loop */
void http_wake(http_server *h);                          /* wakes the thread that runs the daemon */
void http_close_listener(http_server *h);                /* open connections are still served */
void http_stop(http_server *h);

/* ---- api_ports.c: on the main loop. The I/O loop calls api_ports_accept, and api_ports_find with the lock. */
api_port *api_ports_find(const http_server *h, const char *api);
api_port *api_ports_want(http_server *h, const char *api, const char *name, const char *stage);  /* adds it if it is new; NULL: out of memory */
void api_port_set_stage(api_port *port, const char *stage);
int api_port_listen(http_server *h, api_port *port);     /* 0 or -1 */
void api_ports_want_none(http_server *h);
void api_ports_close_unwanted(http_server *h);
void api_ports_accept(http_server *h);
void api_ports_close(http_server *h);

/* ---- peers.c */
int peers_count_served(http_server *h);                  /* clients that wait for a response or are reading one */
void peer_does(peer *p, unsigned what);                  /* PEER_* */

/* ---- answer.c: from any thread */
void answer_give(void *user, const li_api_response *given);      /* an li_api_respond; user is the request */
/* Announce the response; or more of a streamed one, with NULL and 0. The request may be freed before this returns. */
void answer_tell(request *r, struct MHD_Response *response, unsigned status);

/* ==== within this folder */

/* ---- http.c: hands a connection that was accepted elsewhere to the daemon, for each one that waits at a listener */
void http_accept(http_server *h, int listen_fd);

/* ---- headers.c */
void headers_read(request *r);
int headers_are_from_function(const li_api_request *given);      /* 0 also if that is not known */
/* Fill in `of` for the API. Returns NULL, or why the server refuses the request, with *status. */
const char *headers_check(const request *r, const char *method, const char *version, li_api_request *of, int *status);

/* ---- request.c: the first three are callbacks of the daemon */
void *request_begin(void *user, const char *uri, struct MHD_Connection *connection);
enum MHD_Result request_go_on(void *user, struct MHD_Connection *connection, const char *url, const char *method,
                              const char *version, const char *data, size_t *len, void **state);
void request_end(void *user, struct MHD_Connection *connection, void **state, enum MHD_RequestTerminationCode code);
void request_forget_body(request *r);
void request_free(request *r);
void request_forget_spare(http_server *h);               /* after the daemon has stopped */
void *request_take(request *r, size_t size);             /* aligned memory from its room; NULL: it does not fit */

/* ---- answer.c */
void answer_release(request *r, int has_failed);         /* a pool is done with it; has_failed: no response will come */
void answer_more(void *user);                            /* li_api_request.ready */
int32_t answer_is_abandoned(void *user);                 /* li_api_request.is_abandoned */
enum MHD_Result answer_send(request *r);
int answer_has_room(const request *r, size_t n_head);    /* whether the daemon has memory left for n_head bytes of response headers */
struct MHD_Response *answer_prepare(void);               /* creates http_server.no_memory */
enum MHD_Result answer_without_memory(http_server *h, struct MHD_Connection *connection);

/* ---- pool.c */
int pools_open(http_server *h);                          /* 0 or -1 */
int pools_take(const request *r, const li_api_request *given);   /* whether it is for pools_run */
void pools_run(request *r, const li_api_request *given); /* its connection is suspended */
void pools_close(http_server *h);

/* ---- tls.c */
typedef struct tls_files {
    char *cert, *key;                                    /* PEM; NULL: plain HTTP */
} tls_files;
int tls_read(const server_options *o, tls_files *files); /* 0 or -1 */
void tls_forget(tls_files *files);
void tls_begin(struct MHD_Connection *connection, peer *p);
void tls_describe(struct MHD_Connection *connection, peer *p, li_api_request *of);       /* sets the TLS version and cipher suite */

/* ---- console.c */
int console_is_requested(const request *r, const char *method);
enum MHD_Result console_send(request *r);

/* ---- peers.c: peers_admit and peers_changed are callbacks of the daemon */
int peers_open(http_server *h);                          /* 0 or -1 */
enum MHD_Result peers_admit(void *user, const struct sockaddr *from, socklen_t size);
void peers_changed(void *user, struct MHD_Connection *connection, void **state, enum MHD_ConnectionNotificationCode code);
void peers_look(http_server *h, time_t now);             /* closes the connections that have timed out */

/* ---- invocation_log.c */
void invocation_log_attach(const server_context *context, li_engine *engine);    /* does nothing if the lines are off */
/* Logs how many lines were left out, once that is due. Returns the milliseconds until then, or -1. */
int invocation_log_work(void);
void invocation_log_flush(void);         /* logs that at once */

/* ---- request_log.c */
int request_log_write(const request *r, const li_private_exchange *x);   /* 0: the log level hides the line */

/* ---- refusals.c */
void refusals_count(http_server *h, int status, const char *target);
void refusals_tell(http_server *h, time_t now);

#endif

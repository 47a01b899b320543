/* http.h - what the files around libmicrohttpd share: a request from its first line to the end of its answer.
 *
 * The daemon owns a request until it is handed over to the API. From then on its answer, which may come from any thread, and the
 * daemon, which may say that the client has gone, meet under server.lock: who comes second frees it. */
#ifndef HTTP_H
#define HTTP_H

#include <microhttpd.h>
#include <netinet/in.h>

#include "server/server.h"

typedef struct request {
    server *server;
    struct MHD_Connection *connection;
    peer *peer;
    generation *generation;             /* NULL: its head was not looked at yet */
    char *body;                         /* in room, or a block of its own */
    size_t len, size;                   /* of its bytes, and of its place */
    uint64_t declared;                  /* its length; UINT64_MAX: not said */
    uint64_t max_body;
    uint64_t n_reserved;                /* of server.body_bytes */
    uint64_t n_dropped;                 /* bytes that came and are not wanted */
    int is_refused;                     /* before its body was here */
    int n_looks;                        /* for its answer, by the loop */
    _Atomic int is_handed_over;         /* changed with server.lock; and not answered. When it is 0, the daemon alone has the request */
    int is_left;                        /* server.lock; its client has gone */
    struct MHD_Response *response;      /* server.lock; until it is sent */
    unsigned status;                    /* of the response; 0: there was none yet */
    size_t n_head;                      /* bytes of the response's headers */
    struct websocket *socket;           /* that it wants to become; NULL: it is none, or is one */
    li_api_stream *stream;              /* where the response's body comes from; NULL: the response has it */
    char *target;                       /* as it came */
    size_t target_len;
    li_api_header *headers;             /* in room; their texts are the daemon's, until the request ends */
    size_t n_headers;                   /* those beyond MAX_HEADERS are counted only */
    struct request *next;               /* of server.spare */
    size_t n_taken;                     /* of room */
    size_t n_room;
    char room[];                        /* for the target, a small body and a small answer */
} request;

/* A usual request finds all that it needs in one block, and the block was used a moment ago: malloc and free of each piece took a fifth
 * of what we add to the daemon's work. */
enum { REQUEST_ROOM = 8192 - sizeof(request), MAX_SPARE = 64 };

/* What the daemon has for a connection beside the bytes of a request's head: there it notes each header and pair of the query, and writes
 * the head of the answer. It is cleared after each request, so that more would cost all of them. */
enum { BESIDE_HEAD = 2048 };

enum { MAX_HEADERS = 100 };

/* ---- listen.c */
int listen_at(const char *address, uint16_t *port);      /* a socket, or -1 with errno; port: 0 for any, and out */
void listen_name(const server_options *o, const char *address, uint16_t port, char out[100]);      /* http://ADDRESS:PORT, for clients */

/* ---- http.c: one who came in elsewhere is served, or his connection is closed */
void http_add(server *h, int client, const struct sockaddr *address, socklen_t size);

/* ---- doors.c: that by whose port a connection came in; NULL: the server's own. With the lock */
const api_port *api_ports_find_locked(const server *h, int fd);

/* ---- head.c */
void headers_read(request *r);                      /* its headers, and the length that they declare */
/* NULL, or why the server refuses the head, and with which status. of: out, the request as the API wants it. */
const char *headers_check(const request *r, const char *method, const char *version, li_api_request *of, int *status);

/* ---- request.c: callbacks of the daemon */
void *request_begin(void *user, const char *uri, struct MHD_Connection *connection);
enum MHD_Result request_go_on(void *user, struct MHD_Connection *connection, const char *url, const char *method,
                              const char *version, const char *data, size_t *len, void **state);
void request_end(void *user, struct MHD_Connection *connection, void **state, enum MHD_RequestTerminationCode code);

void request_free(request *r);
void request_forget_spare(server *h);              /* when the daemon has stopped */
void *request_take(request *r, size_t size);     /* of its room, for any type; NULL: it has not so much */

/* ---- answer.c: callbacks of the API, from any thread, perhaps before the call that asked returns */
void answer_give(void *user, const li_api_response *given);
void answer_more(void *user);                    /* there is more of a streamed one */

/* A response is there, or more of it: response NULL and status 0. r may be gone then. */
void answer_tell(request *r, struct MHD_Response *response, unsigned status);
enum MHD_Result answer_send(request *r);
int answer_has_room(const request *r, size_t n_head);            /* beside the request's head, for so many bytes of headers */
struct MHD_Response *answer_prepare(void);       /* the one that needs no memory; NULL: there is none now */
enum MHD_Result answer_without_memory(server *h, struct MHD_Connection *connection);

/* ---- tls.c */
typedef struct tls_files {
    char *cert, *key;                            /* PEM; NULL: this is no HTTPS */
} tls_files;
int tls_read(const server_options *o, tls_files *files);           /* 0; -1: they do not do, which is said */
void tls_forget(tls_files *files);
void tls_begin(struct MHD_Connection *connection, peer *p);      /* one that came in */
/* How the connection is secured, for functions; nothing without TLS. */
void tls_describe(struct MHD_Connection *connection, peer *p, li_api_request *of);

/* ---- websocket.c: the handshake */
int websocket_is_requested(const request *r);
li_status websocket_connect(request *r, const li_api_request *given);    /* as li_api_handle with answer_give */
void websocket_forget(struct websocket *w);      /* the request has ended without it */

/* ---- page.c: the page at / */
int console_is_requested(const request *r, const char *method);
enum MHD_Result console_send(request *r);

/* ---- peers.c */
int peers_open(server *h);                         /* places for as many as there may be; -1: said */
/* A callback of the daemon: whether one from this address may come in. */
enum MHD_Result peers_admit(void *user, const struct sockaddr *from, socklen_t size);
void peer_does(peer *p, unsigned what);          /* PEER_* from now on */
/* A callback of the daemon. */
void peers_changed(void *user, struct MHD_Connection *connection, void **state, enum MHD_ConnectionNotificationCode code);

#endif

/* websocket.h - serves the clients of API Gateway WebSocket APIs (TRG-103..105). This folder uses http/ and the folders
 * below it.
 *
 * A client has a slot from its handshake on. The daemon's thread creates it, and only the I/O loop reads from it and
 * frees it. Responses of functions write to it from any thread. websockets.lock guards what they share, and no other
 * folder is called back under it. */
#ifndef SERVER_WEBSOCKET_H
#define SERVER_WEBSOCKET_H

#include "server/http/http.h"

typedef struct websockets {
    http_server *http;
    int epoll_fd;
    time_t looked_at;
    struct MHD_Daemon *_Atomic management; /* serves /@connections/ID; NULL: not started */
    char management_domain[24];            /* HOST:PORT */
    char ca_bundle[40];                    /* a file that has its certificate; "": none */

    pthread_mutex_t lock;
    struct websocket **slots; /* as many as HTTP connections; NULL: free */
    unsigned n_slots, next;
    atomic_uint n_taken; /* 0: the I/O loop has nothing to do here */
    struct client_event *events, **last;
} websockets;

/* ==== for the folders above. In a build without WebSockets, none.c has these functions. */

const char *websocket_missing(void);                    /* NULL, or why this build serves no WebSockets */
int websockets_open(websockets *all);                   /* between http_listen and http_start; -1: out of memory */
int websockets_fd(const websockets *all);               /* what the I/O loop polls, or -1 */
void websockets_work(websockets *all, int is_readable); /* in each iteration of the I/O loop */
/* As li_api_options.connection. */
li_status websocket_ask(websockets *all, int32_t what, const char *id, li_slice message, li_api_connection *found);
/* Start the management API, unless it runs. Returns the file of certificates that functions must trust, or NULL. */
const char *management_open(websockets *all);
const char *management_get_host(const websockets *all); /* its HOST:PORT, once it is open */
void management_close(websockets *all);

/* ==== within this folder */

/* Quotas of API Gateway, "Quotas for configuring and running a WebSocket API": none of them can be raised. */
enum {
    MESSAGE_MAX = 128 << 10, /* bytes of a message */
    FRAME_MAX = 32 << 10,    /* bytes of a frame */
    IDLE_MS = 10 * 60000,
    LIFE_MS = 2 * 3600000
};
enum { ACCEPT = 28 }; /* SHA-1 in base64 */

enum {
    SOCKET_ASKS, /* $connect has not responded, or its response is being sent */
    SOCKET_OPEN,
    SOCKET_ENDS, /* nothing more is sent, and input is discarded until the client closes */
    SOCKET_OVER, /* the I/O loop will free it */
};

typedef struct websocket {
    websockets *all;
    unsigned slot;
    int state;
    int is_connected; /* $connect has accepted it, so $disconnect will follow */
    int fd;
    int client_fd;                            /* with TLS it is not fd, and libmicrohttpd copies between the two */
    uint32_t events;                          /* that epoll waits for */
    struct MHD_UpgradeResponseHandle *handle; /* NULL: not open */
    struct wslay_event_context *link;
    request *asked;          /* its handshake */
    char accept[ACCEPT + 1]; /* Sec-WebSocket-Accept. The request's headers may be gone by the time $connect responds */
    char *early;             /* bytes that arrived with the handshake; NULL: none */
    size_t n_early, n_taken;
    unsigned n_running; /* invocations that have not responded */
    time_t ends_since;
    unsigned code; /* the close code of RFC 6455; 0: not closed yet */
    char reason[124];
    li_api_connection about;
    char id[20];
    char api[80];
    char *authorizer; /* the JSON of requestContext.authorizer; NULL: $connect has no authorizer */
    char domain[100]; /* HOST:PORT where functions reach it */
} websocket;

/* A message or a disconnect. It is queued under the lock, and the I/O loop invokes its function without the lock. */
typedef struct client_event {
    struct client_event *next;
    websocket *socket;
    int is_end; /* a disconnect */
    size_t len;
    char text[];
} client_event;

/* ---- events.c: without the lock */
void socket_name(char id[20], uint32_t slot); /* a connection ID that cannot be guessed, and encodes the slot */
li_status event_connect(websocket *w, const li_api_request *given, li_trigger_answered done, li_error *err);
void event_deliver(client_event *event); /* and frees it */

/* ---- frames.c: with the lock */
int link_open(websocket *w);                                     /* -1: out of memory */
li_status link_send(websocket *w, const char *text, size_t len); /* LI_E_FULL: the client does not read */
void link_close(websocket *w, unsigned code, const char *reason);
void link_watch(websocket *w);                  /* call it after any change */
uint64_t websockets_now(const websockets *all); /* Unix milliseconds on the engines' clock */

#endif

/* websocket.h - clients of WebSocket APIs (TRG-103..105). websocket.c lets them in, websocket_link.c moves their frames, websocket_event.c makes
 * events of what they do.
 *
 * A client has a place from its request on. The daemon's thread begins it, the main loop reads from it and is the only one that ends it;
 * answers of functions come from any thread, and write to it. What they share is under sockets.lock, with which nobody else is called. */
#ifndef HOST_WEBSOCKET_H
#define HOST_WEBSOCKET_H

#include <wslay/wslay.h>

#include "server/http/http.h"

/* Quotas of API Gateway, "Quotas for configuring and running a WebSocket API": none of them can be raised. */
enum {
    MESSAGE_MAX = 128 << 10,     /* bytes of a message, */
    FRAME_MAX = 32 << 10,        /* and of a frame */
    IDLE_MS = 10 * 60000,
    LIFE_MS = 2 * 3600000
};
enum { ACCEPT = 28 };            /* SHA-1 in base64 */

enum { SOCKET_ASKS,              /* $connect has not answered, or its answer is on the way */
       SOCKET_OPEN,
       SOCKET_ENDS,              /* nothing more is sent: what the client sends is thrown away until it closes */
       SOCKET_OVER };            /* the loop takes it away */

typedef struct websocket {
    struct websockets *all;
    unsigned slot;              /* in all->places */
    int state;
    int is_connected;            /* $connect let it in: $disconnect follows */
    int fd;
    uint32_t events;             /* that the loop waits for */
    struct MHD_UpgradeResponseHandle *handle;    /* NULL: not open */
    wslay_event_context_ptr link;
    request *asked;              /* its handshake */
    char accept[ACCEPT + 1];     /* the answer to its key: when $connect answers, the client may have gone, and its headers with it */
    char *early;                 /* bytes that came with it; NULL: none */
    size_t n_early, n_taken;
    unsigned n_running;          /* functions that have not answered */
    time_t ends_since;
    unsigned code;               /* why it ended, as RFC 6455 has it; 0: not yet */
    char reason[124];
    li_api_connection about;
    char id[20];
    char api[80];
    char domain[100];            /* HOST:PORT where functions reach it */
} websocket;

/* What a client did, for the loop: it makes events of it without the lock. */
typedef struct client_event {
    struct client_event *next;
    websocket *socket;
    int is_end;                  /* it has gone; else it sent a text */
    size_t len;
    char text[];
} client_event;

typedef struct websockets {
    server *server;
    int epoll_fd;
    time_t looked_at;
    pthread_mutex_t lock;
    websocket **slots;          /* as many as connections; NULL: free */
    unsigned n_slots, next;
    atomic_uint n_taken;         /* 0: the loop has nothing to look at */
    client_event *events, **last;
} websockets;

/* ---- websocket.c */
void socket_name(char id[20], uint32_t slot);   /* an id that nobody can guess, and that has the place in it */

/* ---- websocket_event.c: each begins an event, without the lock */
li_status event_connect(websocket *w, const li_api_request *given, li_trigger_answered done, li_error *err);
void event_deliver(client_event *d);     /* and frees it */

/* ---- websocket_link.c, with the lock */
int link_open(websocket *w);                                     /* 0; -1: no memory */
li_status link_send(websocket *w, const char *text, size_t len); /* LI_E_FULL: its client does not read */
void link_close(websocket *w, unsigned code, const char *reason);
void link_watch(websocket *w);                                   /* after something has changed */

uint64_t websockets_now(const websockets *all);        /* ms since 1970, by the clock of the engines */

#endif

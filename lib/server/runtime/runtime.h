/* runtime.h - where runtimes reach us: a port of its own for each, since clients drop a path, and one thread for all.
 *
 * Where it can, that thread serves the clients, too: who reads the answer of a runtime then sends it on, and wakes nobody for it. It cannot
 * where handlers of modules run on the thread of their client: one may wait for a runtime.
 *
 * Runtimes have a small server of their own. What waits for work takes no client's place, and a few hundred bytes; a head may be long,
 * since clients tell the stack of an error there; and when a client goes, in the middle of an answer or while it waits, we know. With
 * libmicrohttpd a runtime that has had an event took 287 KB, and the end of a connection was missed when it came with its last bytes. */
#ifndef RUNTIMES_H
#define RUNTIMES_H

#include <lambdainvoke/runtime.h>

#include "server/server.h"

enum { N_PORTS = 65536 };

/* A port of 127.0.0.1. */
typedef struct runtime_port {
    struct runtimes *all;
    li_runtime *runtime;         /* retained, until the port is closed */
    void *process;               /* that was told of the port; programs.c */
    int fd;
    uint16_t number;
} runtime_port;

/* A connection. Its thread has it, but for what both it and answers touch. */
typedef struct runtime_connection runtime_connection;
struct runtime_connection {
    struct runtimes *all;
    runtime_connection *next, **link;
    runtime_connection *next_again;
    li_runtime *runtime;
    li_runtime_request *request; /* until it has ended */
    char *in;                    /* what came and was not taken yet; all->scratch while the thread looks at it */
    size_t n_in, size_in;
    uint64_t left;               /* of the body, or of a chunk */
    int fd;
    int state;
    int is_last;                 /* the connection ends with this answer */
    uint32_t events;             /* that epoll tells of; 0: it is not asked */
    int is_asked;                /* the lock, and all below: its answer is not written yet */
    int is_full;                 /* the library takes no more for now */
    int is_due;                  /* the thread is to look again */
    int has_more;                /* its client has sent more before it had its answer */
    int is_gone;                 /* its client; it is freed with its answer */
    char *out;                   /* of an answer: what the socket did not take at once */
    size_t n_out, at_out;
};

struct runtimes {
    server *server;
    pthread_t thread;
    _Atomic int is_daemon_due;   /* it has something to do, and the thread serves it */
    int daemon_fd;
    int is_with_daemon;          /* the thread's: it serves clients now, and has no runtime at hand */
    pthread_t deputy;            /* that serves runtimes meanwhile */
    int epoll_fd, wake_fd;
    pthread_mutex_t lock;        /* of what follows, and of what answers and the thread both touch */
    runtime_port **ports;        /* by number */
    unsigned n_ports;
    runtime_connection *connections;           /* connections; the thread's */
    unsigned n_connections, max_connections;
    runtime_connection *again;              /* those that the thread has to look at once more */
    char scratch[4096];          /* the thread's: most requests come whole, and need no block of their own */
    int is_over;
    int has_deputy;
};

/* ---- runtimes.c */

int runtimes_start(server *h);                                   /* 0; -1: said on stderr */
void runtimes_join(struct runtimes *all, int daemon_fd);       /* the daemon is served, too, when this is readable */
void runtimes_serve_daemon(struct runtimes *all);              /* soon, by their thread */
/* What a client asks for takes long: until runtimes_come_back another thread serves the runtimes, whose answers have to come in time. 0: there is
 * no need of it, or no thread. */
int runtimes_step_aside(struct runtimes *all);
void runtimes_come_back(struct runtimes *all);
void runtimes_stop(server *h);                                   /* when all engines are gone */
li_status runtimes_open(server *h, generation *g, li_error *err); /* of an engine */
/* Those of --attach; after the template, which knows more of its functions. */
li_status runtimes_attach(server *h, generation *g, li_error *err);

/* ---- runtimes_http.c: connections, on the thread */

void connection_new(struct runtimes *all, li_runtime *runtime, int fd);     /* takes both */
void connection_serve(runtime_connection *c);                                 /* there is something to read, or room to write */
void connections_serve_due(struct runtimes *all);
void connections_free(struct runtimes *all);

/* ---- runtimes_answer.c: callbacks of the library, from any thread */

void connection_respond(void *user, const li_api_response *response);
void connection_resume(void *user);
int32_t connection_is_open(void *user, void *request);

/* ---- runtimes_parse.c: heads and chunks, in place */

enum { MAX_HEADERS_OF_RUNTIME = 64 };
typedef struct runtime_headers {
    li_api_request request;      /* its texts are the buffer's */
    li_api_header headers[MAX_HEADERS_OF_RUNTIME];
    uint64_t length;             /* of the body; of a chunked one 0 */
    int is_chunked, is_last;     /* is_last: the connection ends with the answer */
    int wants_continue;
} runtime_headers;

/* The bytes of a head, up to its empty line and with it: 0: not all of it is here. */
size_t runtime_headers_size(const char *text, size_t len);
int runtime_headers_read(const char *text, size_t size, runtime_headers *head);             /* -1: it is malformed */
size_t runtime_trailers_read(const char *text, size_t size, li_api_header *headers);  /* how many; SIZE_MAX: malformed */
/* The line before a chunk: how long it is with its end; 0: not all of it is here; SIZE_MAX: malformed. */
size_t runtime_chunk_read(const char *text, size_t len, uint64_t *size);

#endif

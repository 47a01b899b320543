/* server.h - the top of lambdainvoked: startup, the main loop, engines and shutdown. Each folder has one header and one struct, and uses
 * only the folders that follow it in this list. tests/house/layers.sh checks that.
 *
 *     reload/       hot reload and builds
 *     project/      SAM and CloudFormation templates, and their deployment
 *     websocket/    WebSocket APIs
 *     http/         the HTTP listeners; it embeds the web console, whose source is in console/
 *     runtime/      the processes of functions, and the Runtime API
 *     common/       options, the log, and shared state
 *
 * The main loop reloads, deploys and resets. It may block, so no request and no running function may depend on it, except for its result.
 * The I/O loop has another thread. It accepts the connections of API ports, reads WebSockets and steps the engines of a virtual clock.
 * With a virtual clock or a single server's storage it also serves the HTTP connections; otherwise a third thread does. Requests that may
 * block go to the threads of http/pool.c. Handlers run on the engine's workers, so a response may come from any thread. */
#ifndef SERVER_H
#define SERVER_H

#include "server/reload/reload.h"

/* Work that a request asks for and one of the loops does. It calls done once. */
typedef struct admin_job {
    _Atomic int is_taken;        /* only one runs at a time */
    _Atomic int n_due;           /* resets that have not called done, and for which the members below are set */
    uint64_t left_ns;            /* for an advance of the clock */
    void (*done)(void *user, li_status status);
    void *user;
} admin_job;

typedef struct follower {
    li_engine *engine;           /* NULL: the thread is not running */
    pthread_t thread;
    _Atomic int is_stopping;
} follower;

typedef struct server {
    server_context context;
    runtimes runtimes;
    http_server http;
    websockets websockets;
    project project;
    pipeline *pipeline;          /* NULL: no --template, or --dry-run */

    li_module modules[MAX_MODULES];
    int clock_fd;                /* the file in --data that has the virtual time; -1: it does not exist yet */
    admin_job advance, reset;
    follower follower;
    pthread_t io_thread;
    _Atomic int is_io_thread_stopping;
} server;

/* ---- clock.c */
int clock_start(server *s);                              /* 0, or -1 after logging the error */
li_status clock_move(server *s, uint64_t ns, uint64_t *left);

/* ---- generation.c */
generation *generation_new(server *s);                   /* the first becomes the current one; NULL: the error is logged */
int generation_free(server *s, generation *g, uint64_t deadline_ms);       /* 0: work is still running, and it stays */
int generation_dry_run(server *s);                       /* --dry-run; returns the exit status */
void generations_step(server *s);                        /* on the I/O loop: runs what is due on a virtual clock, and advances it */
void generations_free_old(server *s);                    /* on the I/O loop */
void generations_reset(server *s);                       /* on the main loop, if a request has asked for it */

/* ---- follow.c: for a server of a cluster */
li_status follow_start(follower *f, li_engine *engine, li_error *err);
void follow_stop(follower *f);                           /* does nothing unless it was started */
li_status follow_lock(li_engine *engine, li_error *err); /* as li_settings_lock, but waits for as long as other servers hold the lock */

/* ---- notify.c */
void notify(const char *state);

/* ---- loop.c */
int loop_start_io(server *s);                            /* 0, or -1 after logging the error */
uint64_t loop_run(server *s, int signal_fd);             /* until the shutdown is over; returns the milliseconds left of --stop-time */

/* ---- stop.c */
void stop_begin(server *s, int signal_number);
int stop_advance(server *s, uint64_t elapsed_ms);        /* in each iteration of the loop; 1: leave the loop */
int stop_engines(server *s, uint64_t left_ms);           /* logs what is cut off or lost; 0: work is still running */

#endif

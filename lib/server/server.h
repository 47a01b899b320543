/* server.h - lambdainvoked: an engine and its API behind an HTTP daemon.
 *
 * One loop (loop.c) drives engines, connections and signals. On the real clock, with nothing kept in a file, another thread serves the
 * connections: that of runtimes, or one of the daemon's own. Handlers run on the engine's workers, so that an answer may come from any
 * thread. */
#ifndef SERVER_H
#define SERVER_H

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <time.h>

#include <lambdainvoke/api.h>
#include <lambdainvoke/durable.h>
#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/runtime.h>
#include <lambdainvoke/services.h>
#include <lambdainvoke/sources.h>

#include "server/common/log.h"

enum { MAX_MODULES = 64, MAX_SETTINGS = 64, MAX_RUNTIMES = 64, MAX_PARAMETERS = 200, MAX_ENDPOINTS = 64, N_REFUSALS = 6, MAX_STACKS = 32 };

enum { CLOCK_REAL = 0, CLOCK_VIRTUAL = 1, CLOCK_VIRTUAL_AUTO = 2 };

/* The phases of a shutdown (stop.c). Each lasts until no work is running. */
enum { SHUTDOWN_DRAINING = 1,        /* only running handlers are served */
       SHUTDOWN_WEBSOCKETS,             /* WebSockets are closed, which runs their $disconnect routes */
       SHUTDOWN_CLOSED };            /* the listener is closed */

/* The command line, by the names that it has there. Texts are those of argv. */
typedef struct server_options {
    char address[64];
    uint16_t port;
    const char *port_file;       /* NULL: none */
    const char *modules[MAX_MODULES];
    int n_modules;
    int handlers_in_processes;                /* 1: their handlers run in processes of their own */
    int clock;                   /* CLOCK_* */
    const char *account;
    const char *region;
    const char *queue;           /* URI; NULL: in memory, or in data */
    const char *data;            /* directory; NULL: settings end with the server */
    const char *endpoints[MAX_ENDPOINTS]; /* NAME=URI */
    int n_endpoints;
    const char *endpoint_keys;   /* file; NULL: none */
    int allow_code;              /* 1: code that came over the API is run */
    const char *runtimes[MAX_RUNTIMES]; /* NAME=COMMAND */
    int n_runtimes;
    int admin;                   /* 1: all of /_lambdainvoke/ is served */
    int no_auth;                 /* 1: an address beyond loopback is allowed */
    int is_signed;               /* 1: signatures are checked, by the keys in the file */
    const char *credentials;
    unsigned auth_skew;          /* seconds */
    const char *names;           /* of the server, with commas; NULL: none */
    const char *tls_cert, *tls_key;     /* files; NULL: HTTP */
    const char *settings[MAX_SETTINGS]; /* NAME=VALUE */
    int n_settings;
    int is_log_json;
    int log_level;               /* LI_LOG_* */
    const char **attached;       /* NAME=PORT */
    int n_attached;
    const char *template;        /* file; NULL: none */
    const char *parameters[MAX_PARAMETERS]; /* NAME=VALUE, of the template */
    int n_parameters;
    const char *env_vars;        /* file; NULL: none */
    const char *config_env;      /* of samconfig */
    const char *codes[MAX_PARAMETERS];   /* ID=FOLDER */
    int n_codes;
    int has_aws_credentials;     /* 1: functions get those of whoever runs the server */
    char api_address[64];        /* where its APIs are, */
    uint16_t first_api_port;           /* from this port on; 0: any */
    int dry_run;                 /* 1: what the template comes to is printed, and that is all */
    unsigned max_processes;       /* of functions, at once */
    unsigned workers;
    unsigned idle;               /* seconds that a connection may be silent, */
    unsigned head_time;          /* that a head may take from its first byte, */
    unsigned head_bytes;         /* of a head, and of its first line */
    unsigned line_bytes;
    unsigned connections;        /* at once, in all and of one address; */
    unsigned address_connections; /* 0: 64, and any number of this machine */
    unsigned body_time;          /* that a body may be without a new one */
    unsigned body_rate;          /* bytes a second of a body that takes longer than that */
    unsigned body_memory;        /* megabytes for bodies of requests that are under way */
    unsigned stop_time;          /* seconds for what runs when the server ends */
} server_options;

/* A template, with what lies beside it. */
typedef struct project {
    struct stack {
        char *path;
        struct template_calls *calls;
    } stacks[MAX_STACKS];        /* the last ones that were right; a folder of CDK may have several */
    int n_stacks;
    struct template_calls *build;         /* what `sam build` has made of it; NULL: nothing */
    struct cJSON *variables;     /* --env-vars; NULL: none */
    struct cJSON *files;         /* paths of all that was read */
    char folder[4096];           /* of the template */
} project;

/* An engine with its API. A reset begins a new one; the old one goes when its last answer is out. */
typedef struct generation {
    struct generation *next;     /* an older one */
    li_engine *engine;
    li_api *api;
    li_runtimes *runtimes;
    struct cJSON *made;          /* by the template; template_apply.c. NULL: nothing */
    struct cJSON *changed;       /* functions that the last look at it has made or changed */
    struct cJSON *told;          /* warnings of it, each once */
    int is_trial;                /* of a template that is not in force yet */
    int is_followed;             /* its counters go on in the one that took over */
    li_store store;              /* the engine's, for kept settings; ops NULL: nothing is kept */
    _Atomic unsigned n_requests; /* that began with it and are not over */
} generation;

/* What a client does: it has no request, or is at its head; it sends a body; it waits for our answer; it is sent one. */
enum { PEER_IDLE, PEER_SENDS, PEER_WAITS, PEER_READS, PEER_MASK = 3 };

/* The port of an API of the template; doors.c. It stays where it is for as long as the server. */
typedef struct api_port {
    struct api_port *next;
    char *api, *name;            /* its id, and what the template calls it */
    char *_Atomic prefix;        /* of targets: /_aws/execute-api/API/STAGE */
    char *stage;
    char address[100];           /* http://127.0.0.1:3000 */
    uint16_t port;
    int fd;                      /* -1: closed, since the template has it no more */
    int is_wanted;
} api_port;

/* The other end of a connection; peers.c. */
typedef struct peer {
    int fd;                      /* 0: none */
    const api_port *api_port;            /* by which it came in; NULL: the server's own */
    int is_suspended;            /* it waits for us */
    int is_ended;                /* its place is wanted */
    _Atomic unsigned state;      /* PEER_* in the lowest bits; another number with each change */
    unsigned seen;               /* the turn at the last look */
    time_t since, moved;         /* when that began, and when the last new byte was seen */
    uint64_t first, last;        /* bytes then */
    uint64_t number;             /* who came later has a higher one */
    char address[48];            /* "": a socket of the file system has none */
    int has_received;              /* with TLS: its first bytes came */
    char tls_version[10], tls_cipher[60];        /* "": not asked for yet */
} peer;

/* What is asked for over the API and done by the loop; done is then called once. */
typedef struct admin_job {
    _Atomic int is_taken;        /* one at a time */
    _Atomic int is_due;          /* of a reset: all of it is here */
    uint64_t left_ns;            /* of an advance */
    void (*done)(void *user, li_status status);
    void *user;
} admin_job;

typedef struct server {
    server_options options;
    li_module modules[MAX_MODULES];
    li_clock *clock;             /* NULL: each engine has its own real one */
    int clock_fd;                /* where it stands, for the next server with this --data; -1: its file is not there yet */
    project project;
    struct watch *watch;         /* NULL: nothing is watched */
    struct cJSON *touched;       /* paths that were saved since the last look at the project; NULL: none */
    unsigned n_looks;            /* at the template, from 1 on */
    struct template_code *codes; /* that it has named */
    api_port *api_ports;                 /* server.lock */
    struct feed *feeds;          /* template_feed.c */
    struct websockets *websockets;     /* clients of WebSocket APIs; websocket.c */
    struct management *management;           /* where functions reach them by TLS; websocket_back.c. NULL: there are none */
    int api_ports_fd;                /* readable: somebody is at one of them; 0: there is none */
    int listen_fd;
    int is_persistent;                 /* the queue or the settings are in a file */
    int is_shared;               /* other servers may have the same settings */
    time_t follow_after;         /* they are not read again before */
    int is_one_loop;             /* connections are served by the main loop; */
    int is_joined;               /* by the thread that serves runtimes; else by one of the daemon's own */

    struct runtimes *runtimes;   /* where programs of functions ask for work; runtimes.c */
    struct MHD_Daemon *daemon;   /* NULL: it has not begun, or has ended */
    pthread_mutex_t run_lock;    /* of the daemon, where it has no thread of its own and no loop to itself */
    struct MHD_Response *no_memory; /* the answer when there is none for another */
    int is_looking;              /* the daemon's last turn has left a request to be looked at again; there is nothing else */
    int is_daemon_lenient;       /* it takes heads that are malformed */
    int wake_fd;                 /* readable: the loop has something to do */
    _Atomic int is_woken;        /* by an answer; once for all of them until the loop looks */
    _Atomic int is_busy;         /* a long body, in or out: there may be more of it than the last turn took */
    _Atomic uint64_t n_waiting;  /* requests that are handed over and not answered, or in the middle of an answer */
    _Atomic uint64_t body_bytes; /* of long bodies of requests that are under way */
    _Atomic int shutdown_phase;       /* 0, or ENDS_* after a signal */

    pthread_mutex_t lock;        /* of what requests on several threads share: */
    unsigned n_generations;      /* made so far */
    generation *current;
    generation *old;             /* newest first */
    peer *peers;                 /* places for them */
    _Atomic int n_peers;         /* changed under the lock, and read by the loop */
    int max_peers;
    int n_used;                  /* places behind these were never taken */
    uint64_t n_connected;        /* in all */
    struct {
        time_t told_at;          /* 0: not lately */
        unsigned long n;         /* since */
    } refusals[N_REFUSALS];      /* by status; refusals.c */
    time_t looked_at;            /* the loop's: when peers were looked at */
    struct request *spare;       /* the daemon's: blocks for the next requests */
    int n_spare;

    struct worker_kind *worker_kinds; /* handlers that run in processes (workers.c) */
    char code_folder[4096];      /* where their code is unpacked, as last told to the guard */
    struct li_processes *processes; /* that run functions; NULL: there was none yet (programs.c) */
    admin_job advance;
    admin_job reset;
} server;

enum { CREDENTIAL = 130, SESSION_TOKEN = 4096 };

typedef struct credentials {
    char id[CREDENTIAL], secret[CREDENTIAL], token[SESSION_TOKEN];
} credentials;

/* ---- options.c: -1 to go on, or the exit status to end with */
int options_read(server_options *o, int argc, char **argv);

/* ---- memory.c: megabytes for bodies, unless an option says otherwise */
unsigned memory_for_bodies(void);

/* ---- clock.c: the virtual one */
int clock_start(server *h);        /* 0; there is none when the clock is real */
li_status clock_move(server *h, uint64_t ns, uint64_t *left);

/* ---- settings.c: of the engine */
li_status settings_check(const server_options *o, li_error *err);
li_status settings_apply(const server *h, const generation *g, li_error *err);
void settings_keep_given(const server *h, const generation *g);                  /* those of the command line */
li_status settings_keep(void *user, const li_api_setting *settings, size_t n, li_error *err);    /* a callback of the API */

/* ---- parts.c */
size_t parts_list(const server_options *o, const li_part *parts[8]);
/* What a server asks of the database that it shares; NULL: it shares none. */
typedef struct postgres_part {
    int32_t (*is_changed)(const li_store *store);
    void (*leave)(const li_store *store);
    li_status (*cluster)(const li_store *store, li_status (*write)(void *to, const char *text, size_t len), void *to, li_error *err);
    li_status (*metrics)(const li_store *store, li_status (*write)(void *to, const char *text, size_t len), void *to);
    void (*go_on)(const li_store *store, const li_store *before);
} postgres_part;
const postgres_part *parts_postgres(const server *h);

/* ---- endpoints.c: places of --endpoint, for the parts that have clients of their services */
li_status endpoints_connect(const server_options *o, li_engine *engine, const li_part *const *parts, size_t n_parts, li_error *err);
const char *endpoints_find(const server_options *o, const char *service);        /* URI of a service; NULL: none is given */
/* Ask the service there, and wait; *answer is to be freed. LI_E_NOTSUP: none is given, or this server has no client of it; else as li_part.ask. */
li_status endpoints_ask(const server_options *o, const char *service, const char *action, const char *body, char **answer, li_error *err);

/* ---- modules.c: 0, or -1 and said on stderr */
int modules_load(server *h);
int module_load(const char *file, li_module *module);

/* ---- generation.c */
generation *generation_new(server *h);                       /* NULL: said on stderr. The first becomes the current one */
generation *generation_take(server *h);                      /* the current one; it stays until its n_requests is less by one */
int generation_try(server *h);                               /* 0, or -1 and said: the template cannot be made */
int generation_free(const server *h, generation *g, uint64_t deadline_ms);   /* 1: gone; 0: something still runs */
void generation_count_on(const server *h, const generation *old);    /* its counters go on in the current one */
void generations_step(server *h);                            /* driven engines do what is due */
void generations_switch(server *h, generation *g);           /* g is the current one from now on */
void generations_free_old(server *h);                        /* those that nobody uses */

/* ---- admin.c */
void admin_reset(void *user, void (*done)(void *done_user, li_status status), void *done_user);
void admin_advance(void *user, uint64_t delta_ns, void (*done)(void *done_user, li_status status), void *done_user);
li_status admin_cluster(void *user, li_status (*write)(void *to, const char *text, size_t text_len), void *to, li_error *err);
li_status admin_metrics(void *user, li_status (*write)(void *to, const char *text, size_t text_len), void *to);
void admin_leave(const server *h);                           /* tells servers that share our database */
void admin_work(server *h);                                  /* does what was asked for */

/* ---- replay.c: a callback of the API */
void replay_begin(void *user, li_slice function, li_slice history, void (*done)(void *done_user, li_status status, const li_error *err), void *done_user);

/* ---- listen.c: 0: options.port is the real one; -1: said on stderr */
int http_listen(server *h);

/* ---- doors.c: ports for the APIs of a template; 0, or -1 and said */
int api_ports_open(server *h, const project *p);
void api_ports_close_unwanted(server *h);                          /* than those that were opened last */
void api_ports_accept(server *h);
void api_ports_close(server *h);                                 /* all of them */

/* ---- websocket.c: clients of WebSocket APIs */
const char *websocket_missing(void);                       /* why none is served; NULL: they are */
int websockets_open(server *h);                              /* 0; -1: no memory */
int websockets_fd(const server *h);                          /* readable: there is work; -1: never */
void websockets_work(server *h, int is_readable);            /* in each turn of the loop */
li_status websocket_ask(void *user, int32_t what, const char *id, li_slice message, li_api_connection *found);   /* a callback of the API */

/* ---- websocket_back.c: where functions send to these clients */
void management_open(server *h);                         /* nothing when it is open */
void management_close(server *h);
const char *management_domain(const server *h);          /* HOST:PORT; NULL: it is not open */
const char *management_ca_bundle(const server *h);           /* a file of certificates; NULL: there is none */

/* ---- template_watch.c */
int watch_start(server *h);                                  /* a descriptor, or -1 */
int watch_wait(const server *h);                             /* milliseconds until there is something to do; -1: nothing */
void watch_read(server *h);                                  /* what the descriptor has */
void watch_work(server *h);                                  /* what was saved is in force */

/* ---- http.c */
int http_start(server *h);                                   /* 0; -1: said on stderr */
int http_wait(const server *h, struct pollfd *fd);           /* what to poll for; milliseconds at most, -1: no end */
void http_run(server *h);
int http_run_once(server *h);                                    /* what can be done without waiting; 1: there is more of it */
void http_wake(server *h);                                   /* the daemon has something to do: whoever serves it, is told */
void http_close_listener(server *h);                             /* nobody new; who is there is served on */
void http_stop(server *h);

/* ---- peers.c */
void peers_look(server *h, time_t now);                      /* ends connections that take too long */
int peers_count_served(server *h);                           /* who waits for an answer, or is being sent one */

/* ---- refusals.c */
void refusals_count(server *h, int status, const char *target);
void refusals_tell(server *h, time_t now);

/* ---- codec.c: NULL: there is none */
const li_codec *codec_of_events(void);

/* ---- notify.c: tell the service manager, if there is one */
void notify(const char *state);

/* ---- loop.c: until a signal comes and clients have their answers; returns the milliseconds of stop_time that are left */
uint64_t loop_run(server *h, int signal_fd);

/* ---- stop.c */
void stop_begin(server *h, int signal_number);
int stop_advance(server *h, uint64_t elapsed_ms);            /* in each iteration of the loop; 1: leave the loop */
int stop_admits(const server *h, const li_api_request *given);       /* 1: a running handler may have sent it */
int stop_engines(server *h, uint64_t left_ms);               /* logs what is cut off or lost; 0: work is still running */

/* ---- credentials.c */
const char *credentials_read(const char *path);  /* why it cannot be; NULL: it is read */
const char *credentials_first(const char *path, credentials *found);   /* the same, of the first profile alone */
int32_t credentials_secret(void *user, li_slice id, char *out, size_t size);
/* Functions have a key of their own, whose secret is new at each start; "": there is none. */
#define KEY_OF_FUNCTIONS "lambdainvoke"
const char *credentials_of_functions(void);

#endif

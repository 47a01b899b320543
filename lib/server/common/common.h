/* common.h - the bottom layer of lambdainvoked, which every other folder of the server uses: the parsed command line, the log,
 * credentials, optional libraries, service endpoints, and the few pieces of state that all folders share. It calls none of them. */
#ifndef SERVER_COMMON_H
#define SERVER_COMMON_H

#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>

#include <cjson/cJSON.h>
#include <lambdainvoke/api.h>
#include <lambdainvoke/aws.h>
#include <lambdainvoke/durable.h>
#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/runtime.h>
#include <lambdainvoke/services.h>
#include <lambdainvoke/sources.h>
#include <lambdainvoke/stack.h>

#include "base/buf.h"
#include "base/file.h"
#include "base/table.h"
#include "json/document.h"

enum { MAX_TEMPLATES = 32 };
enum { MAX_MODULES = 64, MAX_SETTINGS = 64, MAX_RUNTIMES = 64, MAX_PARAMETERS = 200, MAX_ENDPOINTS = 64 };

enum { CLOCK_REAL = 0, CLOCK_VIRTUAL = 1, CLOCK_VIRTUAL_AUTO = 2 };

/* The phases of a shutdown (stop.c). Each lasts until no work is running. */
enum { SHUTDOWN_DRAINING = 1,    /* only running handlers are served */
       SHUTDOWN_WEBSOCKETS,      /* WebSockets are closed, which runs their $disconnect routes */
       SHUTDOWN_CLOSED };        /* the listener is closed */

/* The parsed command line. Its strings point into argv. */
enum { PERMISSIONS_WARN, PERMISSIONS_OFF, PERMISSIONS_ENFORCE, PERMISSIONS_ENFORCE_ALL }; /* those that enforce come last */

typedef struct server_options {
    char address[64];
    uint16_t port;
    const char *port_file;       /* NULL: none */
    const char *modules[MAX_MODULES];
    int n_modules;
    int handlers_in_processes;   /* 1: their handlers run in processes of their own */
    int clock;                   /* CLOCK_* */
    const char *account;
    const char *region;
    const char *stack_name;      /* identity_choose sets it, and may replace account and region */
    int is_account_given, is_region_given;
    const char *queue;           /* URI; NULL: in memory, or in data */
    const char *data;            /* directory; NULL: settings end with the server */
    const char *endpoints[MAX_ENDPOINTS]; /* NAME=URI */
    int n_endpoints;
    const char *emulator;        /* the URL of all services that the server does not implement; NULL: none */
    char callback[264];          /* the URL under which the emulator reaches the server; "": that of the listener */
    char callback_host[264];
    int may_create_in_aws;
    int is_real_aws;             /* --aws */
    const char *endpoint_keys;   /* file; NULL: none */
    const char *runtimes[MAX_RUNTIMES]; /* NAME=COMMAND */
    int n_runtimes;
    const char *sdks[MAX_RUNTIMES];     /* RUNTIME=DIR with the real path, allocated until the server exits */
    int n_sdks;
    int no_sam_local;            /* 1: functions do not get AWS_SAM_LOCAL */
    int allow_code;              /* 1: code that came over the API is run */
    const char *layers[MAX_PARAMETERS];  /* ARN=PATH */
    int n_layers;
    int no_mounts;               /* 1: functions run without bubblewrap */
    int is_lenient;              /* 1: functions may do some things that fail on AWS */
    int waits_for_debugger;      /* 1: --debug-wait */
    int admin;                   /* 1: all of /_lambdainvoke/ is served */
    int is_container;            /* 1: loopback addresses stand for the ports that a container publishes on its host's */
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
    const char *debugged[MAX_RUNTIMES];  /* ID or ID=PORT */
    int n_attached, n_debugged;
    const char *template;        /* the first of templates; NULL: none */
    const char *templates[MAX_TEMPLATES];
    const char *parameters[MAX_PARAMETERS]; /* NAME=VALUE, of the template */
    int n_templates, n_parameters;
    const char *env_vars;        /* file; NULL: none */
    const char *config_env;      /* of samconfig */
    int no_deploy_parameters;
    const char *codes[MAX_PARAMETERS];   /* ID=PATH */
    const char *builds[MAX_PARAMETERS];  /* [ID=]COMMAND */
    int is_rebuild[MAX_PARAMETERS];      /* 1: that command is of --rebuild, so it has run before the start */
    const char *esbuild_options[MAX_PARAMETERS];
    int n_codes, n_builds, n_esbuild_options;
    int from_source;             /* 1: --from-source */
    unsigned poll_ms;            /* between two scans of hot reload; 0: it uses inotify */
    int has_aws_credentials;     /* 1: functions get those of whoever runs the server */
    char api_address[64];        /* where its APIs are, */
    uint16_t first_api_port;     /* from this port on; 0: any */
    int no_authorizers;          /* 1: all routes of the template are open */
    int permissions;             /* PERMISSIONS_* */
    int is_strict;               /* 1: warnings about the template are errors */
    int keeps_going;             /* 1: --keep-going */
    int has_full_summary;        /* 1: --full-summary */
    int dry_run;                 /* 1: what the template comes to is printed, and that is all */
    unsigned max_processes;      /* of functions, at once */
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

/* An engine with its API. A reset creates a new generation, and the old one is freed after its last response. */
typedef struct generation {
    struct generation *next;     /* an older generation that is still in use; only the I/O loop follows this link */
    li_engine *engine;
    li_api *api;
    li_runtimes *runtimes;
    li_stack *stack;             /* the resources that the template has created; NULL: none */
    li_store store;              /* the engine's store, for persistent settings; ops NULL: there is none */
    _Atomic unsigned n_requests; /* unfinished requests that use it */
} generation;

/* A relay of liblambdainvoke-aws, with its functions. They are NULL if no endpoint is configured. */
typedef struct relay_part {
    li_aws_relay *self;
    li_status (*send)(li_aws_relay *relay, const char *uri, const li_api_request *request, li_api_respond respond, void *user, li_error *err);
    void (*free)(li_aws_relay *relay);
} relay_part;

/* Which invocations over HTTP wait, from a save until its builds have been deployed. */
enum { WAIT_FOR_NO_BUILD, WAIT_FOR_OWN_BUILD, WAIT_FOR_OWN_PROJECT, WAIT_FOR_ALL_BUILDS };

typedef struct server_context {
    server_options options;
    char url[100];               /* http://ADDRESS:PORT of the Lambda API, as clients write it */
    relay_part relay;
    li_clock *clock;             /* NULL: each engine has its own real clock */
    int is_persistent;           /* the queue or the settings outlive the process */
    int is_shared;               /* other servers may use the same database */
    int is_one_loop;             /* the I/O loop serves the HTTP connections */
    int wake_fd;                 /* an eventfd that wakes the main loop */
    _Atomic int build_wait;      /* WAIT_FOR_* */
    _Atomic uint64_t uses_services_since_ms;     /* see note_use_of_services; 0: it was not called in this iteration */
    /* Whether a request for a function must wait on, in which case that function is built first. function NULL: the
     * request invokes none. Any thread. */
    int (*await_build)(void *user, const char *function);
    void *await_user;
    _Atomic int shutdown_phase;  /* 0, or SHUTDOWN_* after a signal */
    pthread_mutex_t lock;        /* guards current. The two loops read it without the lock: one replaces it, and the other frees it */
    generation *_Atomic current;
    char *problems;              /* for the web console, as JSON (project/problems.c); NULL: none. lock guards it */
} server_context;

/* Return the current generation. It stays valid until the caller decrements its n_requests. */
static inline generation *generation_take(server_context *context)
{
    generation *g;

    pthread_mutex_lock(&context->lock);
    g = context->current;
    g->n_requests++;
    pthread_mutex_unlock(&context->lock);
    return g;
}

/* The string in a member of a JSON object, or "" if there is none. */
static inline const char *member_text(const cJSON *object, const char *name)
{
    const char *text = cJSON_GetStringValue(cJSON_GetObjectItemCaseSensitive(object, name));

    return text ? text : "";
}

/* The caller deletes the result. NULL: the file cannot be read, or is not JSON. */
static inline cJSON *read_json_file(const char *path)
{
    const char *why;
    size_t len = 0;
    char *text = lii_file_read_package(path, &len, &why);
    cJSON *document = text ? cJSON_ParseWithLength(text, len) : NULL;

    free(text);
    return document;
}

static inline uint64_t clock_ms(clockid_t clock)
{
    struct timespec now;

    clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static inline int has_other_services(const server_options *o)
{
    return o->n_endpoints > 0 || o->is_real_aws;
}

/* The main loop calls this before work that may wait for another service. From then until the end of its iteration, invocations wait for
 * saved code only briefly (http/pool.c). */
static inline void note_use_of_services(server_context *context)
{
    if (has_other_services(&context->options) && context->uses_services_since_ms == 0)
        context->uses_services_since_ms = clock_ms(CLOCK_MONOTONIC);
}

/* ---- options.c: returns -1 to continue, or an exit status */
int options_read(server_options *o, int argc, char **argv);

/* ---- help.c */
void help_print(void);

/* ---- own_files.c: what a walk through a project's folders leaves out */

enum { OWN_FILES_MAX = 13 };

/* All zeros is an empty set. */
typedef struct own_files {
    struct stat each[OWN_FILES_MAX];
    size_t n;
} own_files;

void own_files_add_storage(own_files *files, const server_options *o); /* the folder of --data, and the SQLite files */
void own_files_add_secrets(own_files *files, const server_options *o); /* the files of keys and variables that options name */
int own_files_have(const own_files *files, const struct stat *info);
int own_files_find_queue(const server_options *o, char path[PATH_MAX]); /* 0 unless --queue sqlite:FILE is given */

/* ---- walk.c: the entries of a folder in the order of their names, and of each folder that the caller enters.
 *
 *     walk_open(&w, folder);
 *     while (walk_next(&w))
 *         if (S_ISDIR(w.info.st_mode))
 *             walk_enter(&w);
 *     walk_close(&w); */

enum { WALK_DEPTH_MAX = 128 };

typedef struct walk_folder {
    struct dirent **entries;
    int n, next;
    size_t path_len;
    dev_t device;
    ino_t inode;
} walk_folder;

typedef struct walk {
    char path[PATH_MAX];         /* of the current entry */
    const char *below;           /* that path, relative to the folder of walk_open */
    const char *name;
    int depth;                   /* 1: it is directly in that folder */
    int is_link;
    struct stat info;            /* of a link's target; all zeros after an error */
    int error;                   /* of errno.h, such as ENOENT for a broken link */

    own_files left_out;          /* the server's storage */
    walk_folder folders[WALK_DEPTH_MAX];
    int n_folders;
} walk;

void walk_leave_out_storage(const server_options *o);
/* These two return the folder's number of entries, or -1 with errno. After a failure the walk goes on without that folder.
 * walk_enter refuses a link to a folder that the walk is in (ELOOP), since following it would never end. */
int walk_open(walk *w, const char *folder);
int walk_enter(walk *w);
int walk_next(walk *w);                          /* 0: there are no more entries */
int walk_find_parent(const walk *w);             /* the depth of the folder on the way to the entry that it links to; -1: none */
void walk_close(walk *w);                        /* keeps errno */

/* ---- log.c */

/* The default level with --template: LI_LOG_INFO, and function logs as `NAME | text`. */
enum { LOG_PROJECT = 100 };

void log_open(int level, int is_json);           /* level: LI_LOG_* or LOG_PROJECT */
/* Lines are rate-limited, and a later line says how many were dropped. A slow reader is waited for only briefly. */
void log_line(int level, const char *format, ...) __attribute__((format(printf, 2, 3)));
int log_is_shown(int level);
void log_always(int level, const char *text, size_t len);        /* is not rate-limited; check log_is_shown first */
const li_logger *log_of_engine(void);

/* ---- log_stack.c: if a line of a function's log is a Node.js error, append it as several lines and return 1 */
int log_expand_stack(const char *text, size_t len, lii_buf *lines);

/* ---- listen.c */
int listen_at(const char *address, uint16_t *port);      /* a socket, or -1 with errno; port 0 is replaced by a free port */
void listen_name(const server_options *o, const char *address, uint16_t port, char out[100]);    /* http://ADDRESS:PORT, for clients */
int is_loopback(const char *address);
const char *listen_address(const server_options *o, const char *address);    /* what to bind, so that clients reach it at address */

/* ---- credentials.c */

enum { CREDENTIAL = 130, SESSION_TOKEN = 8192 };

typedef struct credentials {
    char id[CREDENTIAL], secret[CREDENTIAL], token[SESSION_TOKEN];
} credentials;

const char *credentials_read(const char *path);                          /* NULL, or what is wrong with the file */
const char *credentials_choose(const char *path, credentials *found);    /* the same, for AWS_PROFILE, [default] or the first profile */
int32_t credentials_secret(void *user, li_slice id, char *out, size_t size);
/* Functions have an access key of their own, whose secret is new at each start. It is "" if none could be generated. */
#define KEY_OF_FUNCTIONS "lambdainvoke"
#define KEY_OF_EMULATOR "test" /* both the ID and the secret */
const char *credentials_key_of_functions(const server_options *o); /* NULL: they get the user's own */
int credentials_are_emulators(const server_options *o); /* functions get KEY_OF_EMULATOR instead of KEY_OF_FUNCTIONS */
const char *credentials_of_functions(void);

/* ---- settings.c */
li_status settings_check(const server_options *o, li_error *err);
li_status settings_apply(const server_options *o, const generation *g, li_error *err);   /* the stored settings, then those of --set */
void settings_store_given(const server_options *o, const generation *g);                 /* those of --set */
li_status settings_store(const li_store *store, const li_api_setting *settings, size_t n, li_error *err);

/* ---- parts.c */
size_t parts_list(const server_options *o, const li_part *parts[8]);     /* the optional libraries that these options need */
/* Stores a function of an optional library in the pointer at function, or NULL if that library is not installed. */
void parts_find(const char *part, const char *name, void *function);
/* Lets `lambdainvoke jobs` and `lambdainvoke failed` reach a queue in SQLite, until the engine is freed. A failure is only logged. */
void parts_open_control_socket(const server_options *o, li_engine *engine);

/* The functions of liblambdainvoke-postgres that a member of a cluster calls. */
typedef struct postgres_part {
    void (*leave)(const li_store *store);
    li_status (*cluster)(const li_store *store, li_status (*write)(void *to, const char *text, size_t len), void *to, li_error *err);
    li_status (*metrics)(const li_store *store, li_status (*write)(void *to, const char *text, size_t len), void *to);
} postgres_part;
const postgres_part *parts_postgres(const server_context *context);      /* NULL: the server shares no database */

/* Calls li_aws_connect. LI_E_NOTSUP: that library is not installed. */
li_status parts_connect_aws(li_engine *engine, const li_endpoint *endpoints, size_t n, const li_aws_options *options, li_error *err);
void parts_open_relay(server_context *context);

/* ---- modules.c: returns 0, or -1 after logging the error */
int module_load(const char *file, li_module *module);

/* ---- endpoints.c */
li_status endpoints_connect(const server_options *o, li_engine *engine, const li_part *const *parts, size_t n_parts, li_error *err);
const char *endpoints_find(const server_options *o, const char *service);        /* the URI of a service; NULL: none is configured */
int endpoints_is_emulator(const server_options *o, const char *uri);             /* it is the URL of --emulator; uri may be NULL */
int endpoints_is_aws(const char *uri);           /* it is an endpoint of real AWS */
/* Call a service at uri and wait. The caller frees *answer, unless answer is NULL. LI_E_NOTSUP: uri is NULL, or there is no client for it;
 * otherwise as li_part.ask. */
li_status endpoints_ask(const server_options *o, const char *uri, const char *service, const char *action, const char *body, char **answer,
                        li_error *err);

/* ---- proxies.c: without --emulator, these do nothing */
int proxies_start(server_context *context);      /* needs the first generation; 0, or -1 after logging the error */
void proxies_update(void);                       /* functions have changed, so the thread does not wait for its next round */
void proxies_stop(void);                         /* before the relay and the last generation are freed */

/* ---- triggers.c: warns, a little later, of the tasks that cannot work in the emulator. input is that of CreateStateMachine. */
li_status triggers_check_state_machine(const server_context *context, const char *input);

/* ---- rule_targets.c: lets rules and schedules reach the state machines and log groups of --emulator, if that is given */
li_status rule_targets_add(server_context *context, li_engine *engine, li_error *err);

/* ---- forward.c: as li_api_options.is_forwarded and forward */
int forward_is_wanted(const server_context *context, const char *service);
void forward_send(const server_context *context, const char *service, const li_api_request *request, li_api_respond respond, void *user);

#endif

/* runtime.h - runs functions in processes, and serves the Lambda Runtime API to them. This folder uses only common/.
 *
 * An execution environment is the runtime's process (process.c) and those of its extensions. Before they start, code.c
 * finds the function's code, layers.c merges its layers, command.c builds the command line, and mounts.c puts
 * bubblewrap in front of it.
 *
 * Each runtime gets a loopback port of its own, because runtime clients drop any path from AWS_LAMBDA_RUNTIME_API. One
 * thread serves all of these ports. Where possible it also runs the HTTP daemon, so that a runtime's response reaches
 * the caller without waking another thread. That is not possible with C handlers, which run on the daemon's thread and
 * may wait for a runtime.
 *
 * The Runtime API has a small HTTP server of its own. With libmicrohttpd, a runtime that had received an event took 287
 * KB instead of a few hundred bytes, and a disconnect was missed when it came with the last bytes. Headers may also be
 * very long here, because runtime clients put stack traces in them. */
#ifndef SERVER_RUNTIME_H
#define SERVER_RUNTIME_H

#include <lambdainvoke/process.h>

#include "base/notices.h"
#include "base/buf.h"
#include "base/intern.h"
#include "server/common/common.h"

typedef struct runtime_connection runtime_connection;

enum { LINKS_UNCHECKED = -1 };

/* The subfolder of a bundle that stands in for the packages of AWS's runtime. It is hidden, so no download has it.
 * `import` resolves the subpaths that a package exports only in a folder that is named node_modules. */
#define BUNDLE_RUNTIME_FOLDER "/.runtime"
#define BUNDLE_SDK_FOLDER BUNDLE_RUNTIME_FOLDER "/node_modules"

/* Code that a template names, by the hash of its package or the ARN of its layer. */
typedef struct local_code {
    const char *folder, *packages, *missing, *path; /* as in li_project_code */
    const char *subfolder;     /* of /opt, for a layer that runs from its source: "python" or "nodejs"; otherwise "" */
    int is_bundle;             /* the server has built it with esbuild */
    _Atomic uint64_t saved_ns; /* when a deployment last had changed files for it, by file_now_ns; 0: never */
    _Atomic unsigned epoch;    /* of runtimes, when it was last added */
    _Atomic int has_outside_link; /* a link in the folder leads out of it; or LINKS_UNCHECKED */
    struct local_code *replaced;  /* the previous one with its key, which a process may still use; NULL: none */
} local_code;

enum { MAX_LAYERS = 5, PATH_TEXT = 4096 };

/* The execution environments that are about to be frozen, in the order in which they became idle (freeze.c). */
typedef struct freeze_queue {
    int timer_fd;
    pthread_mutex_t lock; /* guards the following, and all freezers. It is taken under the library's lock */
    struct freezer *first, **end;
    int is_timer_set;
} freeze_queue;

/* A program that machine_start has started. */
typedef struct machine_program {
    pid_t pid;
    int output;
} machine_program;

enum { MAX_SPARES = 3 };

typedef char spare_name[sizeof((li_function_info *)NULL)->name]; /* of a function; "": none */

typedef struct spare_slot {
    spare_name function;
    struct spare *spare; /* NULL: none */
    uint64_t key;        /* of the spare */
    int is_checked;      /* since the last cold start of the function, and for this revision: */
    char revision[sizeof((li_function_info *)NULL)->revision_id];
} spare_slot;

/* The spare processes, and the functions that are to have one (spares.c). */
typedef struct spare_list {
    int is_on;                     /* set before the first engine is created */
    _Atomic int is_checking;       /* a function has been used */
    _Atomic int has_new_use;       /* since the last check */
    uint64_t due_ms;               /* of the next check; it belongs to the main loop */
    pthread_mutex_t lock;          /* guards the following */
    spare_name recent[MAX_SPARES]; /* most recently used first */
    int ran_copy[MAX_SPARES];      /* of each of those: its last cold start was of a version's copy */
    spare_slot slots[MAX_SPARES];
} spare_list;

/* The copies from which published versions run (versions.h). */
typedef struct version_store {
    pthread_mutex_t write_lock; /* held while the folder is changed; it guards `checked` */
    lii_intern checked; /* the origins whose latest snapshot the current deployment has found to be up to date */
    _Atomic int is_sweep_due;
    pthread_mutex_t lock;      /* guards the following; it is taken after write_lock */
    char folder[PATH_TEXT];    /* "": it is not known yet. It never changes afterwards */
    struct version_copy *open; /* a list */
} version_store;

#define VERSION_STORE_INIT                                                                                             \
    {                                                                                                                  \
        .write_lock = PTHREAD_MUTEX_INITIALIZER, .checked = { { .allocator = &lii_malloc_allocator } },                \
        .lock = PTHREAD_MUTEX_INITIALIZER                                                                              \
    }

typedef struct runtimes {
    server_context *context;
    const char *_Atomic connections_host; /* what CONNECTIONS_HOST stands for; NULL: nothing yet */
    const char *_Atomic ca_bundle;        /* a file of certificates that functions trust; NULL: those of the system */
    /* lets hot reload see changed files; it is called while an invocation still counts as running. May be NULL */
    void (*_Atomic read_saves)(void *user);
    void *read_saves_user;

    pthread_t thread;
    int epoll_fd, wake_fd;
    runtime_connection *connections; /* these belong to the thread */
    unsigned n_connections, max_connections;
    char scratch[4096]; /* most requests arrive whole, and need no buffer of their own */
    int daemon_fd;      /* the HTTP daemon, if the thread runs it too */
    int (*run_daemon)(void *daemon);
    void *daemon;
    _Atomic int is_daemon_due;
    int is_with_daemon; /* the thread is running the daemon right now */
    pthread_t deputy;   /* serves the runtimes while the thread is busy for long */
    freeze_queue to_freeze;

    pthread_mutex_t lock;        /* guards the following, and the shared members of connections */
    struct runtime_port **ports; /* indexed by port number */
    unsigned n_ports;
    runtime_connection *again; /* connections that the thread must look at again */
    int is_over;
    int has_deputy;

    /* held from before a function gets a template's package until local_codes has it; taken before process_lock */
    pthread_mutex_t deploy_lock;
    pthread_mutex_t process_lock; /* guards the following */
    li_processes *processes;      /* NULL: no process has been started yet */
    lii_table local_codes;        /* by key; they are never freed */
    lii_table deployed;           /* allowed.c: the input of each CreateFunction of the template, by name */
    /* raised when folders may have changed: a local_code of an older one runs from its package */
    _Atomic unsigned code_epoch;
    char code_folder[PATH_TEXT];       /* the folder of unpacked code that is removed when the server exits */
    char scratch_folder[PATH_TEXT];    /* see scratch.c; "": it does not exist yet */
    struct temp_folder *spare_folders; /* the /tmp folders of failed environments, newest first */
    struct layer_tree *layer_trees;    /* most recently used first */
    cJSON *probes;                     /* the result of probing each program, by its path; oldest first */
    notice_set notices;

    _Atomic unsigned n_generations; /* layer versions are numbered anew after a reset */
    _Atomic unsigned n_runtimes;    /* runtime processes that have not exited */
    _Atomic unsigned n_lingering;   /* environments with an external or subscribed extension that have not ended */

    pthread_mutex_t probe_lock; /* guards the following; they do not change after mounts_are_available has returned */
    int is_probing;
    machine_program probe;
    char bubblewrap[PATH_TEXT]; /* its path; "": functions run without mounts */
    char why_no_mounts[300];

    spare_list spares;
    version_store versions;

    struct debug_sessions *debug; /* NULL: --debug is not given */
    _Atomic int is_retry_due;     /* see connections_retry_held */

    struct worker_kind *worker_kinds; /* handlers of --handlers-in-processes; only the main loop uses the list */
} runtimes;

/* ==== for the folders above */

/* ---- ports.c */
int runtimes_start(runtimes *all); /* 0, or -1 after logging the error */
void runtimes_stop(runtimes *all); /* after all engines are freed */
li_status runtimes_open(runtimes *all, generation *g, li_error *err);
/* --attach; call it after the template is applied */
li_status runtimes_attach(runtimes *all, generation *g, li_error *err);
/* From now on the thread calls run(daemon) when fd is readable, and again for as long as that returns 1. */
void runtimes_join(runtimes *all, int fd, int (*run)(void *daemon), void *daemon);
void runtimes_serve_daemon(runtimes *all); /* makes the thread call it soon */
/* Call these around slow work on the thread, so that a deputy serves the runtimes meanwhile. Skip runtimes_come_back if
 * the result is 0. */
int runtimes_step_aside(runtimes *all);
void runtimes_come_back(runtimes *all);

/* ---- missing.c. function is the input of CreateFunction, or a function's attributes. */
const local_code *local_code_find_missing_layer(runtimes *all, const cJSON *function); /* NULL: none is missing */
int local_code_lacks_handler(runtimes *all, const local_code *code,
                             const cJSON *function); /* 0 also if it cannot tell */

/* ---- allowed.c */
li_status allowed_add_function(runtimes *all, const char *input, const char *sha256); /* that a template has deployed */

/* ---- code.c */
int local_code_add(runtimes *all, const char *key, const local_code *code); /* copies both; -1: out of memory */
const local_code *local_code_find(runtimes *all, const char *key);          /* NULL: no template names it */

/* ---- versions.c */
/* Copies the folders of a version that has just been published. A failure is logged. Any thread. */
void versions_add(runtimes *all, li_engine *engine, const li_function_info *version, int is_of_template);
void versions_begin_deployment(runtimes *all);
/* Adds the path, as in local_code, of the code that has changed since the newest version of a function was published,
 * although $LATEST has not. That happens while the server is not running. */
void versions_find_outdated(runtimes *all, li_engine *engine, lii_intern *paths);

/* ---- versions_sweep.c: on the main loop. Removes the copies that are not needed, if that is due. */
void versions_sweep(runtimes *all);

/* ---- process.c */
/* Let SIGTERM handlers and extensions finish, after all engines are freed. 0: an extension has not ended in time. */
int processes_wait_for_exit(runtimes *all);
void processes_close(runtimes *all); /* stops all processes, after all engines are freed */

/* ---- spares.c: on the main loop */
int spares_wait(runtimes *all); /* the milliseconds until spares_work is due; -1: never */
void spares_work(runtimes *all);
void spares_discard_all(runtimes *all);

/* ---- mounts.c */
/* Try whether bubblewrap works here. That takes longer than the rest of the server's start, so it runs beside it. */
void mounts_start_probe(runtimes *all);
int mounts_are_available(runtimes *all); /* waits for the probe, if it is still running */
void mounts_print_summary(runtimes *all);

/* ---- layers.c */
/* the path that --layer gives for a layer, or NULL */
const char *layer_given(const server_options *o, const char *arn);

/* ---- command.c: the command that --runtime gives for a runtime, or NULL */
const char *command_given(const server_options *o, const char *runtime);

/* ---- workers.c */
/* Move the handlers that a module has just registered into processes. `file` must stay valid. */
li_status workers_take(runtimes *all, li_engine *engine, const char *file, li_error *err);
void workers_free(runtimes *all); /* after all engines are freed */
int worker_run(char **argv);      /* the main function of such a process */

/* ---- replay.c: as li_api_options.replay */
void replay_begin(runtimes *all, li_slice function, li_slice history,
                  void (*done)(void *user, li_status status, const li_error *err), void *user);

/* ==== within this folder */

/* ---- connection.c: on the thread, except for connection_is_open */
struct debug_session;
/* Takes the reference to runtime, and fd. The process of a session has no runtime of its own. */
void connection_new(runtimes *all, li_runtime *runtime, struct debug_session *session, int fd);
void connections_retry_held(runtimes *all);   /* from any thread: debug_route may have a runtime for a request now */
void connection_serve(runtime_connection *c); /* its socket is readable or writable */
void connections_serve_due(runtimes *all);
void connections_free(runtimes *all);
int32_t connection_is_open(void *user, void *request); /* li_runtimes_options.is_there */

/* ---- parse.c */

enum { MAX_HEADERS_OF_RUNTIME = 64 };

typedef struct runtime_headers {
    li_api_request request; /* its strings point into the buffer */
    li_api_header headers[MAX_HEADERS_OF_RUNTIME];
    uint64_t length; /* of the body; 0 if it is chunked */
    int is_chunked;
    int is_last; /* the connection closes after the response */
    int wants_continue;
} runtime_headers;

size_t runtime_headers_size(const char *text, size_t len); /* including the empty line; 0: incomplete */
int runtime_headers_read(const char *text, size_t size, runtime_headers *head); /* -1: malformed */
/* their number; SIZE_MAX: malformed */
size_t runtime_trailers_read(const char *text, size_t size, li_api_header *headers);
/* Returns the length of the line before a chunk, including CR LF; 0: incomplete; SIZE_MAX: malformed. */
size_t runtime_chunk_read(const char *text, size_t len, uint64_t *size);

/* ---- the execution environment */

/* The function that a process is to run, and where its code is. */
typedef struct process_spec {
    runtimes *all;
    const server_context *context;
    const char *ca_bundle, *connections_host;
    li_function_info info;
    const cJSON *attributes;       /* {"Runtime":…,"Handler":…,"Environment":…} */
    const char *runtime, *handler; /* "": none */
    const char *address, *initialization, *log_stream;
    int is_of_template;
    int is_bundle;       /* as in local_code */
    int is_unpacked;     /* it runs from a copy of a package, and not from a folder of the project */
    int is_copy;         /* it runs from the copy that a published version has of such a folder */
    uint64_t n_copied;   /* the files and folders in that copy */
    uint16_t debug_port; /* of its debugger; 0: it has none */
    int is_replay;       /* it runs once, against a history (replay.c) */
    int is_spare;        /* it waits for a cold start (spare.h) */

    /* Paths as the server sees them. */
    const char *folder;
    const char *original;           /* the project's folder, of which that may be a copy */
    const char *packages;           /* a second folder on the module path; "": none */
    const char *layers[MAX_LAYERS]; /* folders, or zip files of --layer */
    const char *layer_arns[MAX_LAYERS];
    const local_code *layer_sources[MAX_LAYERS]; /* of the layers that run from their source; otherwise NULL */
    int n_layers;
    const char *merged;       /* the layers as one tree; "": there are none */
    const char *temp;         /* the folder that the process sees as /tmp; "": it runs without mounts */
    const char *scripts;      /* the folder with the files of scripts/ */
    const char *spare_folder; /* is mounted in place of folder, and gets its files later; NULL: none */
    int needs_surroundings;   /* the code works only in its own place, so /var/task is a link to it */

    /* The same paths as the process sees them. */
    const char *task_root, *opt, *runtime_dir;
    char web_port[8]; /* replaces the Web Adapter's port; "": that is free */
} process_spec;

/* The files that an execution environment holds on to. */
typedef struct process_code {
    li_api_code *code, *layers[MAX_LAYERS]; /* code is NULL if the function runs from a folder of the project */
    struct version_copy *copy;              /* NULL: it is no published version, or that has no copy */
    struct layer_tree *tree;
    struct temp_folder *temp;
    char scripts[PATH_TEXT];
} process_code;

/* Lists of strings end in NULL, and own their strings. A list becomes NULL when memory runs out, and then stays so. */
typedef struct process_command {
    char **arguments, **variables; /* variables are "NAME=VALUE" */
} process_command;

/* ---- list.c */
char **list_new(void);
char **list_add(char **list, const char *format, ...) __attribute__((format(printf, 2, 3)));
char **list_add_all(char **list, char *const *more); /* more may be NULL, as after running out of memory */
void list_free(char **list);

/* ---- allowed.c */
const char *allowed_check_function(runtimes *all, const process_spec *of,
                                   li_error *err);                            /* NULL, or why it may not run */
li_status allowed_check_layer(runtimes *all, const char *arn, li_error *err); /* one that the API has */
/* The package may be that of an old version, or of a newer template that another server of a cluster has applied. */
int allowed_has_template_code(const runtimes *all, const cJSON *attributes);

/* ---- code.c */
#define PLACEHOLDER_TEXT "This is run from "            /* how the README in the package of a template's folder begins */
int local_code_has_folder(const runtimes *all, const local_code *named); /* from which it can run; named may be NULL */
int local_code_is_incomplete(runtimes *all, const local_code *named, const cJSON *attributes);
int32_t process_can_run(void *all, const li_function_info *function, const char *attributes, size_t len, li_error *why);
void process_complete_version(runtimes *all, const li_function_info *function, cJSON *attributes);
/* Find the code by the function's attributes, merge its layers and create its /tmp. Returns NULL, or why the function
 * cannot run. Missing layers are logged to `log`, if given. */
const char *process_open_code(runtimes *all, process_spec *of, process_code *code, li_runtime *log, li_error *err);
void process_close_code(runtimes *all, process_code *code);

/* ---- process.c */
/* Start the processes of an environment, which will connect to address ("127.0.0.1:PORT"), without waiting for them.
 * Their output and their exit are reported to `runtime`. Returns LI_DONE, or LI_FAILED after li_init_fail. */
int32_t process_start(runtimes *all, li_runtime *runtime, li_init *init, const char *address, void **process);
/* Stop them with all their children, without waiting. reason is LI_RETIRE_*. close_port(port) is called once they no
 * longer need the port. */
void process_stop(void *process, int32_t reason, void (*close_port)(void *port), void *port);
void process_drain(void *process); /* passes on the output so far */
/* The files of scripts/ write notices for the server's log between a process's output. The first function logs those
 * with which the text begins, and returns their length. The second returns the length of the text before a later one. */
size_t process_take_notices(runtimes *all, const char *text, size_t len);
size_t process_find_notice(const char *text, size_t len);
/* The result borrows command. The caller adds the callbacks. */
li_process_options process_options(const process_spec *of, const process_command *command);

/* ---- freeze.c: any thread may call these */

enum { FREEZER_OFF, FREEZER_BUSY, FREEZER_QUEUED, FREEZER_FROZEN };

/* Freezes one execution environment. Its first state is FREEZER_BUSY, or FREEZER_OFF if it must never do so. */
typedef struct freezer {
    freeze_queue *queue;
    void (*send_signal)(void *user, int number); /* to the processes; called under the queue's lock */
    void *user;
    int state;
    int n_short_pauses; /* between its latest invocations */
    uint64_t due_ns;    /* when the current pause is no longer short */
    struct freezer *next, **link;
} freezer;

int freeze_queue_open(freeze_queue *queue);   /* returns timer_fd, which the caller closes, or -1 with errno */
void freeze_queue_serve(freeze_queue *queue); /* timer_fd is readable */
int freeze_applies(const process_spec *of); /* 0 with --lenient, on Managed Instances, or if a debugger is configured */
int freeze_has_debugger_configured(const process_spec *of);
/* Whether a runtime's output shows that a debugger has started, for example from a wrapper script or the function. */
int freeze_is_debugger_output(const char *text, size_t len);
void freezer_set_idle(void *user, int is_idle); /* for li_private_runtime_watch_idle; user is the freezer */
void freezer_turn_off(freezer *f);              /* thaws the environment, and never calls send_signal again */

/* ---- scratch.c */
typedef struct temp_folder temp_folder;
li_processes *processes_get(runtimes *all, li_error *err); /* starts the supervisor on first use; NULL: see err */
/* the server's temporary folder, created on first use; NULL: see err */
const char *scratch_get(runtimes *all, li_error *err);
/* Tells scripts/redirect.cjs and its Python counterpart that the project has a user pool. */
void scratch_mark_user_pool(runtimes *all);
void scratch_free(runtimes *all);
void scratch_remove(const char *path); /* a folder with all that is in it */
/* In that folder, the copy of a build's output is at SCRATCH_COPY_PREFIX, a number, and the path of the original. */
#define SCRATCH_COPY_PREFIX "/output-"
const char *scratch_find_original(runtimes *all, const char *path); /* path itself, unless it is such a copy */
temp_folder *temp_folder_take(runtimes *all, const process_spec *of, li_error *err); /* NULL: see err */
const char *temp_folder_path(const temp_folder *folder);
int temp_folder_is_inherited(const temp_folder *folder);   /* a failed environment has left it; NULL is allowed */
void temp_folder_exchange(temp_folder *a, temp_folder *b); /* their paths; neither may have another user */
/* for the function's next environment, since this one has failed */
void temp_folder_keep(runtimes *all, temp_folder *folder);
void temp_folder_release(runtimes *all, temp_folder *folder); /* NULL is allowed */

/* ---- layers.c */
typedef struct layer_tree layer_tree;
layer_tree *layer_tree_take(runtimes *all, const process_spec *of, li_error *err); /* NULL: see err */
const char *layer_tree_path(const layer_tree *tree);
void layer_tree_release(runtimes *all, layer_tree *tree); /* NULL is allowed */
void layer_trees_free(runtimes *all);

/* ---- machine.c: the programs of this machine */
/* The value of PATH, or a default. */
const char *machine_path(void);
/* The rest of a colon-separated list, after its first folder. */
const char *machine_next_folder(const char *list);
int machine_has_on_path(const char *folder);
/* The path of a program in one of the folders of PATH. Returns its length, or 0. */
size_t machine_find(const char *name, char out[PATH_TEXT]);
/* Run a program to its end. out receives the first line of its output. Returns 0 if it succeeded. */
int machine_run(char *const *arguments, char *out, size_t size);
/* The two halves of machine_run. machine_start returns 0 or an error number. */
int machine_start(char *const *arguments, machine_program *program);
int machine_wait(const machine_program *program, char *out, size_t size);
int machine_wait_for_lines(const machine_program *program, char *out, size_t size); /* out gets all lines */
/* Replace the path of a version manager's shim by that of the Python that it starts. Returns 0 if it starts none. */
int machine_resolve_python(runtimes *all, char path[PATH_TEXT]);
enum { NODE_CAN_REQUIRE_MODULE = 1, NODE_CAN_DETECT_MODULE = 2, NODE_CAN_WAIT_FOR_DEBUGGER = 4 };
/* Replace the path of a version manager's shim by that of the Node.js that it starts. Returns its NODE_CAN_* flags. */
int machine_probe_node(runtimes *all, char path[PATH_TEXT]);
const char *machine_check_program(const char *path); /* NULL, or why execve would refuse the file */
int machine_is_foreign_program(const char *path);    /* it is for another processor, which nothing here emulates */
void machine_notice(runtimes *all, int level, const char *text); /* logs it, unless that was done before */

/* ---- command.c */
int command_is_in_package(const char *runtime); /* the function brings its own executable */
/* The folder of the interpreter that the server has chosen for the function, or "". */
void command_interpreter_folder(const process_spec *of, char out[PATH_TEXT]);
/* Returns 0, or -1 with the reason in why. The caller frees *arguments in both cases. */
int command_make_arguments(const process_spec *of, char ***arguments, char *why, size_t size);
/* The whole command of the runtime, or that of an extension if its file name is given. The caller frees it in both
 * cases. */
int command_make(const process_spec *of, const char *extension, process_command *command, char *why, size_t size);
void command_free(process_command *command);
/* Advice on an error that a runtime client prints without explaining it; NULL: the output has no such error. */
const char *command_advice(const char *output, size_t len);
/* The value of the first PATTERN=VALUE that matches a runtime; NULL: none does. */
const char *command_find_option(const char *const *options, int n, const char *runtime);

/* ---- profiles.c: each warns once if a function names a hidden profile */
void profiles_check_variables(runtimes *all, const process_spec *of);
void profiles_check_output(runtimes *all, const char *output, size_t len);

/* ---- sdk.c */
const char *sdk_find(const process_spec *of); /* the function's folder of --sdk; NULL: it has none */
/* If the output says that a package of the JavaScript SDK is missing, logs how to install it. folder is from sdk_find. */
void sdk_advise(runtimes *all, const char *folder, const char *output, size_t len);

/* ---- command_python.c, command_node.c, command_java.c: as command_make_arguments, which has created the list */
int command_python(const process_spec *of, char ***arguments, char *why, size_t size);
int command_node(const process_spec *of, char ***arguments, char *why, size_t size);
int command_java(const process_spec *of, char ***arguments, char *why, size_t size);
/* The path of the interpreter that these commands start. Each returns 0 if it is not found. */
int command_find_python(const process_spec *of, char out[PATH_TEXT]);
int command_find_node(const process_spec *of, char out[PATH_TEXT]);
int command_find_java(const process_spec *of, char out[PATH_TEXT]);
/* The folder of globally installed Node.js packages, or "". The AWS SDK can be installed there, as it is a part of
 * AWS's runtime. */
void command_node_packages(const process_spec *of, char out[PATH_TEXT]);
/* The memory that a bundle gets beyond its MemorySize, for the source map that the server has added. Otherwise 0. */
uint64_t command_node_source_map_bytes(const process_spec *of);

/* ---- mounts.c */
void mounts_wrap(const process_spec *of, process_command *command); /* does nothing without mounts */
int mounts_can_replace_hosts(void); /* with mounts, extensions get an /etc/hosts that has sandbox.localdomain */
int mounts_has_outside_link(const char *folder);
int mounts_needs_parent_packages(const char *folder); /* Node.js finds packages, or the module type, above the folder */

/* ---- variables.c */
char **variables_make(const process_spec *of, int is_extension);
/* the value of one of the function's own; "": none */
const char *variables_given(const process_spec *of, const char *name);

/* ---- extensions.c */
/* List the files in /opt/extensions, in order. Returns NULL, or the error type with its message in why. */
const char *extensions_list(const process_spec *of, char ***names, char *why, size_t size);
/* Warn once if the function's extensions cannot resolve sandbox.localdomain. */
void extensions_check_host_name(const process_spec *of);
/* Reserve the port of the Web Adapter's application, or another if it is taken. Returns 0 if the function has no Web
 * Adapter. */
uint16_t extensions_reserve_web_port(process_spec *of, char *const *names);
void extensions_release_web_port(uint16_t port);

/* ---- telemetry.c: the events of one environment on their way to its extensions. Any thread may call these. */

enum { TELEMETRY_PLATFORM = 1, TELEMETRY_FUNCTION = 2, TELEMETRY_EXTENSION = 4 };

typedef struct telemetry {
    _Atomic int is_on;    /* the environment has an extension */
    int is_json;          /* its LogFormat */
    pthread_mutex_t lock; /* guards the following */
    pthread_cond_t changed;
    struct telemetry_subscriber *subscribers;
    lii_buf early; /* the events of the initialization, for extensions that have not subscribed yet */
    int is_initialized, is_closing;
    unsigned n_threads;
    void (*flushed)(void *user);
    void *user;
} telemetry;

void telemetry_init(telemetry *t, int is_json);
void telemetry_fini(telemetry *t); /* after `flushed`, or if nobody has subscribed */
li_status telemetry_subscribe(telemetry *t, const char *name, int32_t api, const char *json, size_t len, li_error *err);
void telemetry_add_platform(telemetry *t, const char *type, const char *record, size_t len);
void telemetry_add_output(telemetry *t, int kind, const char *text, size_t len);
/* delivers what is left, without waiting; call it once */
void telemetry_close(telemetry *t, void (*flushed)(void *user), void *user);

/* ---- telemetry_send.c */

typedef struct telemetry_destination {
    int fd; /* a TCP destination keeps its connection; -1: not connected */
    int is_tcp;
    uint16_t port;
    char method[8], path[512];
} telemetry_destination;

const char *telemetry_read_destination(const cJSON *given, telemetry_destination *to); /* NULL, or what is wrong */
/* one JSON object on each line; 0: not delivered */
int telemetry_send(telemetry_destination *to, char *lines, size_t len);
void telemetry_disconnect(telemetry_destination *to);

#endif

/* process.h - the processes that run functions: which command a runtime means, with which environment, from which folder.
 *
 * programs.c starts and ends them, command.c knows the runtimes, variables.c makes the environment. */
#ifndef PROGRAMS_H
#define PROGRAMS_H

#include <cjson/cJSON.h>
#include <lambdainvoke/process.h>
#include <lambdainvoke/runtime.h>

#include "server/server.h"

/* Start the process of a runtime that will reach us at address ("127.0.0.1:PORT"), and return without waiting for it. *process is for
 * process_stop and process_drain. LI_DONE, or LI_FAILED after li_init_fail. It tells the runtime what the process prints
 * (li_runtime_log), and that it has ended (li_runtime_exited). */
int32_t process_start(server *h, li_runtime *runtime, li_init *init, const char *address, void **process);
/* End it, with all that it has started; does not wait. Its end may still be told, to the runtime that it has retained.
 * reason: LI_RETIRE_* */
void process_stop(void *process, int32_t reason);
/* Hand over by li_runtime_log, now, what it has printed until now. */
void process_drain(void *process);
/* When no engine is there any more: all processes end. */
void processes_close(server *h);

/* The thread that watches processes begins with the first one; NULL: err says why not. */
li_processes *processes_get(server *h, li_error *err);

/* ---- workers.c: handlers of modules in processes of their own */

typedef struct worker_kind worker_kind;

/* Let the handlers that a module has registered run there. file lives on */
li_status workers_take(server *h, li_engine *engine, const char *file, li_error *err);
void workers_free(server *h);      /* when no engine is there any more */
int worker_run(char **argv);     /* such a process: its exit status */

/* ---- between the files of processes */

enum { MAX_LAYERS = 5 };

/* A function that is to run: what it is, and where its code lies. */
typedef struct process_spec {
    const server *server;
    li_function_info info;
    const cJSON *attributes;     /* {"Runtime":…,"Handler":…,"Environment":…} */
    const char *runtime, *handler; /* "": none */
    const char *address, *initialization;
    const char *folder;
    const char *packages;        /* a folder behind it on the module path; "": none */
    int is_of_template;
    int is_replay;               /* it runs once, against a history; replay.c */
    const char *layers[MAX_LAYERS]; /* folders */
    int n_layers;
} process_spec;

/* Its code, while it is needed. */
typedef struct process_code {
    li_api_code *code, *layers[MAX_LAYERS]; /* code NULL: it is a folder of whoever has written the template */
} process_code;

/* programs.c: find the code by the function's attributes. NULL; or why it cannot run here, in err or for ever. log: who is told of layers
 * that are missing; NULL: nobody */
const char *process_find_code(server *h, process_spec *of, process_code *code, li_runtime *log, li_error *err);
void process_close_code(process_code *code);

enum { PATH_TEXT = 4096 };

typedef struct process_command {
    const char *arguments[10];   /* ends in NULL */
    char executable[PATH_TEXT];  /* room for one of them */
} process_command;

/* programs.c: what a process has of its function; both are borrowed. Who is told of it, the caller adds. */
li_process_options process_options(const process_spec *of, const process_command *command, char **variables);

/* command.c: 0, or -1 with the reason, which says what to do */
int command_make(const process_spec *of, process_command *command, char *why, size_t size);
/* The folder of packages in which AWS's client for Node is: there others can be installed, as the SDK is in the service's runtime. "": none */
void command_find_packages(const process_spec *of, char out[PATH_TEXT]);
/* What to do about an error that AWS's client for Node has printed and does not explain; NULL: the output has no such error. */
const char *command_advice(const char *output, size_t len);
/* The command that --runtime has for a name; NULL: none. */
const char *command_given(const server_options *o, const char *runtime);

/* variables.c: "NAME=VALUE", ends in NULL; NULL: no memory */
char **variables_make(const process_spec *of);
void variables_free(char **variables);

#endif

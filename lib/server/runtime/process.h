/* process.h - the programs that run functions: which command a runtime means, with which environment, from which folder.
 *
 * programs.c starts and ends them, command.c knows the runtimes, variables.c makes the environment. */
#ifndef PROGRAMS_H
#define PROGRAMS_H

#include <cjson/cJSON.h>
#include <lambdainvoke/process.h>
#include <lambdainvoke/runtime.h>

#include "server/server.h"

/* Start the program of a runtime that will reach us at address ("127.0.0.1:PORT"), and return without waiting for it. *program is for
 * program_stop and program_drain. LI_DONE, or LI_FAILED after li_init_fail. It tells the runtime what the program prints
 * (li_runtime_log), and that it has ended (li_runtime_exited). */
int32_t program_start(host *h, li_runtime *runtime, li_init *init, const char *address, void **program);
/* End it, with all that it has started; does not wait. Its end may still be told, to the runtime that it has retained.
 * reason: LI_RETIRE_* */
void program_stop(void *program, int32_t reason);
/* Hand over by li_runtime_log, now, what it has printed until now. */
void program_drain(void *program);
/* When no engine is there any more: all programs end. */
void programs_close(host *h);

/* The thread that watches programs begins with the first one; NULL: err says why not. */
li_processes *programs_watch(host *h, li_error *err);

/* ---- workers.c: handlers of modules in processes of their own */

typedef struct worker_kind worker_kind;

/* Let the handlers that a module has registered run there. file lives on */
li_status workers_take(host *h, li_engine *engine, const char *file, li_error *err);
void workers_free(host *h);      /* when no engine is there any more */
int worker_run(char **argv);     /* such a process: its exit status */

/* ---- between the files of programs */

enum { MAX_LAYERS = 5 };

/* A function that is to run: what it is, and where its code lies. */
typedef struct program_of {
    const host *host;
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
} program_of;

/* Its code, while it is needed. */
typedef struct program_code {
    li_api_code *code, *layers[MAX_LAYERS]; /* code NULL: it is a folder of whoever has written the template */
} program_code;

/* programs.c: find the code by the function's attributes. NULL; or why it cannot run here, in err or for ever. log: who is told of layers
 * that are missing; NULL: nobody */
const char *program_find(host *h, program_of *of, program_code *code, li_runtime *log, li_error *err);
void program_forget(program_code *code);

enum { PROGRAM_TEXT = 4096 };

typedef struct program_command {
    const char *arguments[10];   /* ends in NULL */
    char program[PROGRAM_TEXT];  /* room for one of them */
} program_command;

/* programs.c: what a process has of its function; both are borrowed. Who is told of it, the caller adds. */
li_process_options program_options(const program_of *of, const program_command *command, char **variables);

/* command.c: 0, or -1 with the reason, which says what to do */
int command_make(const program_of *of, program_command *command, char *why, size_t size);
/* The folder of packages in which AWS's client for Node is: there others can be installed, as the SDK is in the service's runtime. "": none */
void command_find_packages(const program_of *of, char out[PROGRAM_TEXT]);
/* What to do about an error that AWS's client for Node has printed and does not explain; NULL: the output has no such error. */
const char *command_advice(const char *output, size_t len);
/* The command that --runtime has for a name; NULL: none. */
const char *command_given(const host_options *o, const char *runtime);

/* variables.c: "NAME=VALUE", ends in NULL; NULL: no memory */
char **variables_make(const program_of *of);
void variables_free(char **variables);

#endif

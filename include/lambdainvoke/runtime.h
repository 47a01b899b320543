/* runtime.h - run functions whose code asks for its work over HTTP, as AWS's clients for Python, Node, Go, Java and Rust do. The
 * library has the Runtime API without a socket; you have a server, and start the programs.
 *
 * li_runtimes_new makes the executor of all functions bound to "proc:", those that are made over the API among them. For each
 * environment that the engine wants, it asks you to start a program, which finds your server by AWS_LAMBDA_RUNTIME_API=HOST:PORT.
 * Several clients drop a path, so an environment is known by its port: give each one of its own.
 *
 * This is a part of liblambdainvoke-api: link with pkg-config lambdainvoke-api. */
#ifndef LAMBDAINVOKE_RUNTIME_H
#define LAMBDAINVOKE_RUNTIME_H

#include <lambdainvoke/api.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct li_runtimes li_runtimes; /* those of an engine */
typedef struct li_runtime li_runtime;   /* one environment, and whoever asks for its work */

/* What a host does for runtimes. All of it is called from any thread, for different runtimes at once; only is_there may not call the
 * library. */
typedef struct li_runtimes_options {
    size_t size;
    /* Start a program that will ask for work as this runtime, and return without waiting for it: its first `next` ends the
     * initialisation, and so does li_runtime_exited. Required. LI_DONE; or LI_FAILED after li_init_fail, and stop is not called.
     *   runtime  yours to use until stop is called; whoever may use it at that moment or later retains it
     *   program  out: handed to stop and drain */
    int32_t (*start)(void *user, li_runtime *runtime, li_init *init, void **program);
    /* End it, with all of its processes, and return without waiting for that. Once for each start. Required. reason: LI_RETIRE_* */
    void (*stop)(void *user, void *program, int32_t reason);
    /* Hand over by li_runtime_log what it has printed until now: an answer is here, and its log is to be whole. NULL: nothing. */
    void (*drain)(void *user, void *program);
    /* Is the client of a parked `next` still there? An event is about to be given to it. request is the user of its
     * li_runtime_begin. 0: it has gone, the event waits for the next one. NULL: always. */
    int32_t (*is_there)(void *user, void *request);
    void *user;
} li_runtimes_options;
#define LI_RUNTIMES_OPTIONS_INIT { sizeof(li_runtimes_options), NULL, NULL, NULL, NULL, NULL }
LI_API li_status li_runtimes_options_init(li_runtimes_options *options, size_t size);

/* Run the functions of an engine that are bound to "proc:". runtimes lives longer than the engine.
 * Errors: LI_E_INVALID start or stop is missing; LI_E_CONFLICT the engine has an executor for them; LI_E_NOMEM.
 * Threads: any. Since 0.2. */
LI_API li_status li_runtimes_new(li_engine *engine, const li_runtimes_options *options, li_runtimes **runtimes, li_error *err);
/* After li_engine_free. NULL is fine. What is retained of them is there until it is released, and is answered by errors. */
LI_API void li_runtimes_free(li_runtimes *runtimes);

/* A runtime that somebody else starts, as in a debugger. While it waits for work, the function's next invocation goes to it, and has
 * an hour; otherwise all is as without it. The function is one that is bound to "proc:", now or later.
 *   name     plain name of the function      runtime  out: to be released; it works until li_runtimes_free all the same
 * Errors: LI_E_VALIDATION name; LI_E_NOMEM. Threads: any. Since 0.2. */
LI_API li_status li_runtimes_attach(li_runtimes *runtimes, const char *name, size_t name_len, li_runtime **runtime, li_error *err);

/* Share a runtime beyond stop: requests then get an error that lets the client end. Threads: any. Since 0.2. */
LI_API void li_runtime_retain(li_runtime *runtime);
LI_API void li_runtime_release(li_runtime *runtime);

/* ---- requests: begin with the head, add the body as it comes, end. Any number at once */

typedef struct li_runtime_request li_runtime_request;

/* A request has come to the port of a runtime.
 *   head     its body is not looked at; all is borrowed for the call. ready, if it is not NULL, is called with user once after
 *            LI_E_WOULD_BLOCK, from any thread; without it a streamed answer is gathered, and given when there is room
 *   respond  called once, after li_runtime_end: at once, or, for a parked `next`, when there is an event or the environment ends.
 *            From any thread; the response is borrowed for the call
 *   request  out: yours until li_runtime_end
 * Errors: LI_E_NOMEM: respond is not called (answer 500). Threads: any. Spec: INV-401..412. Since 0.2. */
LI_API li_status li_runtime_begin(li_runtime *runtime, const li_api_request *head, li_api_respond respond, void *user,
                                  li_runtime_request **request);
/* Add a piece of the body. What is too much is counted and dropped; the answer says so.
 * Errors: LI_E_WOULD_BLOCK the caller of the function reads slowly: nothing was taken. Until ready has been called, which may be before
 *         this returns, leave the request alone; then add the same piece again, or end it.
 * Threads: one at a time. Since 0.2. */
LI_API li_status li_runtime_add(li_runtime_request *request, const char *data, size_t len);
/* All of it is here, or the client has gone in the middle.
 *   trailers  those behind a chunked body; may be NULL      is_whole  0: the body is cut off (INV-406)
 * Threads: as li_runtime_add; the request is gone afterwards. Since 0.2. */
LI_API void li_runtime_end(li_runtime_request *request, const li_api_header *trailers, size_t n_trailers, int32_t is_whole);

/* ---- what its program does */

/* It has ended: what it worked on fails (INV-144, INV-145, INV-413), and another is started when there is work again.
 *   status            exit status; negative: by that signal
 *   is_out_of_memory  1: it was ended since it took too much memory
 * Threads: any, also inside start. Since 0.2. */
LI_API void li_runtime_exited(li_runtime *runtime, int32_t status, int32_t is_out_of_memory);
/* It has printed this. It goes to the log of what runs; what is printed between two invocations goes to the log of the next.
 * Threads: any, also inside drain. Since 0.2. */
LI_API void li_runtime_log(li_runtime *runtime, const char *text, size_t len);
/* The most memory that its program has taken so far, for the report of what runs. Threads: any, also inside drain. Since 0.2. */
LI_API void li_runtime_set_memory_used(li_runtime *runtime, uint64_t bytes);

#ifdef __cplusplus
}
#endif
#endif

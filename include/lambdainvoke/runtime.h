/* runtime.h - serve the Lambda Runtime API, through which AWS's runtime clients for Python, Node, Go, Java and Rust
 * fetch invocations.
 *
 * The library implements that protocol and the Extensions API without sockets. You provide the HTTP server and start
 * the runtime processes.
 *
 * li_runtimes_new creates the executor for all functions that are bound to "proc:", which include those created through
 * the Lambda API. For each new execution environment, it calls you to start a process. That process finds your server
 * through AWS_LAMBDA_RUNTIME_API=HOST:PORT. Give each environment its own port, because several clients ignore a path
 * in that variable.
 *
 * A function with LI_FUNCTION_MANAGED runs several invocations at once in one process, whose client sends that many
 * `next` requests in parallel. Tell it the number, PerExecutionEnvironmentMaxConcurrency of the function's attributes,
 * in AWS_LAMBDA_MAX_CONCURRENCY. A timeout does not stop such a process.
 *
 * These functions are in the optional library liblambdainvoke-api: link with pkg-config lambdainvoke-api. */
#ifndef LAMBDAINVOKE_RUNTIME_H
#define LAMBDAINVOKE_RUNTIME_H

#include <lambdainvoke/api.h>
#include <lambdainvoke/function.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct li_runtimes li_runtimes; /* the runtimes of one engine */
typedef struct li_runtime li_runtime;   /* one execution environment and its runtime client */

/* The callbacks of your server. They are called from any thread, and concurrently for different runtimes. All except
 * is_there may call the library. */
typedef struct li_runtimes_options {
    size_t size;
    /* Starts the process of a runtime, and returns without waiting for it. The initialization ends with the process's
     * first `next` request, or with li_runtime_exited. Return LI_DONE, or call li_init_fail and return LI_FAILED, in
     * which case stop is not called. Required.
     *   runtime  valid until stop is called; retain it to use it for longer
     *   program  receives your own pointer, which is passed to stop and drain */
    int32_t (*start)(void *user, li_runtime *runtime, li_init *init, void **program);
    /* Stops the process and its descendants, without waiting for them. It is called once for each successful start.
     * reason is one of LI_RETIRE_*. Required. */
    void (*stop)(void *user, void *program, int32_t reason);
    /* Passes the process's pending output to li_runtime_log. It is called when a response arrives, so that the log is
     * complete. May be NULL. */
    void (*drain)(void *user, void *program);
    /* Returns whether the client of a waiting `next` request is still connected, just before an event is sent to it.
     * request is the user pointer given to li_runtime_begin. After 0, the event waits for another request. NULL: always
     * connected. */
    int32_t (*is_there)(void *user, void *request);
    void *user;
    /* As can_run of li_executor_ops. It is not called while an attached runtime waits for the function. NULL:
     * always. */
    int32_t (*can_run)(void *user, const li_function_info *function, const char *attributes, size_t attributes_len,
                       li_error *why);
    /* The maximum number of processes (default: 0, no limit). At the limit, an idle process of any function is stopped
     * to make room. If none is idle, the invocation is throttled with LI_DETAIL_PROCESSES: events and the batches of
     * mappings wait without using up a retry, and the functions that wait take turns. */
    size_t max_processes;
    /* Nonzero: on Managed Instances, an extension may register for INVOKE, although it gets no such events (default: 0,
     * the registration is refused, as on AWS). */
    size_t is_lenient;
} li_runtimes_options;
#define LI_RUNTIMES_OPTIONS_INIT { sizeof(li_runtimes_options), NULL, NULL, NULL, NULL, NULL, NULL, 0, 0 }
LI_API li_status li_runtimes_options_init(li_runtimes_options *options, size_t size);

/* Create the executor for an engine's functions that are bound to "proc:". runtimes must outlive the engine.
 * Errors: LI_E_INVALID start or stop is missing; LI_E_CONFLICT the engine already has an executor for "proc:";
 *         LI_E_NOMEM.
 * Threads: any. */
LI_API li_status li_runtimes_new(li_engine *engine, const li_runtimes_options *options, li_runtimes **runtimes,
                                 li_error *err);
/* Free the runtimes, after li_engine_free. NULL is allowed. A retained runtime stays valid until it is released, and
 * its requests fail. */
LI_API void li_runtimes_free(li_runtimes *runtimes);

/* Create a runtime whose process somebody else starts, for example in a debugger. While it waits in `next`, the
 * function's next invocation goes to it, with a timeout of one hour. At other times, invocations run as usual. The
 * function must be bound to "proc:", and need not exist yet.
 *   name     the plain name of the function
 *   runtime  receives a reference that you must release. The runtime keeps working until li_runtimes_free
 * Errors: LI_E_VALIDATION the name is invalid; LI_E_NOMEM. Threads: any. */
LI_API li_status li_runtimes_attach(li_runtimes *runtimes, const char *name, size_t name_len, li_runtime **runtime,
                                    li_error *err);

/* Retain or release a runtime. After stop, the requests of a retained runtime get an error that makes its client
 * exit. Threads: any. */
LI_API void li_runtime_retain(li_runtime *runtime);
LI_API void li_runtime_release(li_runtime *runtime);

/* ---- requests: begin with the headers, add the body as it arrives, and end. Any number may be open at once */

typedef struct li_runtime_request li_runtime_request;

/* Begin a request that has arrived at a runtime's port.
 *   head     the request line and headers, borrowed for the call; its body is ignored. If ready is set, it is called
 *            once with user after each LI_E_WOULD_BLOCK, from any thread. Without it, a streamed response is buffered
 *            until the reader can take it
 *   respond  called once after li_runtime_end, from any thread. For a waiting `next` request, that is when an event
 *            arrives or the environment ends. The response is borrowed for the call
 *   request  receives a handle that is valid until li_runtime_end
 * Errors: LI_E_NOMEM, and respond is not called, so respond with 500 yourself. Threads: any. Spec: INV-401..412. */
LI_API li_status li_runtime_begin(li_runtime *runtime, const li_api_request *head, li_api_respond respond, void *user,
                                  li_runtime_request **request);
/* Add a chunk of the body. Bytes beyond the size limit are counted and discarded, and the response reports the error.
 * Errors: LI_E_WOULD_BLOCK the function's caller reads slowly, and nothing was consumed. Do not use the request until
 *         ready has been called, which may happen before this returns. Then add the same chunk again, or end the
 *         request.
 * Threads: one at a time. */
LI_API li_status li_runtime_add(li_runtime_request *request, const char *data, size_t len);
/* End a request, because it is complete or because the client has disconnected.
 *   trailers  the trailers of a chunked body; may be NULL
 *   is_whole  0 if the body was cut off (INV-406)
 * Threads: as for li_runtime_add. The request is invalid afterwards. */
LI_API void li_runtime_end(li_runtime_request *request, const li_api_header *trailers, size_t n_trailers,
                           int32_t is_whole);

/* ---- reports about the runtime's process */

/* Report that the process has exited. Its current invocation fails (INV-144, INV-145, INV-413), and the next one starts
 * a new process.
 *   status            the exit status, or minus the signal that killed it
 *   is_out_of_memory  1 if it was killed for exceeding its memory
 * Threads: any, also inside start. */
LI_API void li_runtime_exited(li_runtime *runtime, int32_t status, int32_t is_out_of_memory);
/* Report output of the process. It goes to the log of the current invocation, or of the next one if none is running.
 * Threads: any, also inside drain. */
LI_API void li_runtime_log(li_runtime *runtime, const char *text, size_t len);
/* Report the peak memory of the process, for Max Memory Used in the REPORT line. Threads: any, also inside
 * drain. */
LI_API void li_runtime_set_memory_used(li_runtime *runtime, uint64_t bytes);

/* Extract a zip file as the API extracts code, for example a layer of another account that the user has downloaded.
 *   folder  must not exist. It is created with all of its contents, or not at all
 * Errors: LI_E_CORRUPT or LI_E_INVALID the zip file is damaged, or has an unsafe path; LI_E_NOTSUP the library was
 *         built without minizip; LI_E_IO, LI_E_NOSPC, LI_E_NOMEM. Threads: any. */
LI_API li_status li_code_unpack(const char *zip, size_t len, const char *folder, li_error *err);

/* ---- extensions: they send their requests to the port of their runtime */

enum { LI_SUBSCRIBE_TELEMETRY = 1, LI_SUBSCRIBE_LOGS = 2 };

/* The external extensions of an execution environment, whose processes you start, and the callbacks for all of its
 * extensions. Callbacks may be NULL. They are called from any thread until release, which includes the time after
 * stop. */
typedef struct li_extension_options {
    size_t size;
    const char *const *names; /* the file names of the external extensions, ending in NULL; copied; may be NULL */
    /* All external extensions have registered, so start the runtime's process now. It is not called if there are
     * none. */
    void (*registered)(void *user);
    /* An extension subscribes to LI_SUBSCRIBE_TELEMETRY or LI_SUBSCRIBE_LOGS. json is the object that it has sent. You
     * deliver the events. The text of an error goes to the extension. NULL: the extension is told that these APIs are
     * not supported. */
    li_status (*subscribe)(void *user, const char *name, int32_t api, const char *json, size_t len, li_error *err);
    /* Receives each platform event, such as "platform.start", with its `record` member. "platform.end" is meant only
     * for the Logs API. It is called only for an environment that has an extension, and must not call the library. */
    void (*record)(void *user, const char *type, const char *json, size_t len);
    /* After li_runtime_shut_down_extensions, this external extension has nothing left to do, so its process can be
     * killed. */
    void (*finished)(void *user, const char *name);
    /* The runtime is freed. It must not call the library. */
    void (*release)(void *user);
    void *user;
} li_extension_options;
#define LI_EXTENSION_OPTIONS_INIT { sizeof(li_extension_options), NULL, NULL, NULL, NULL, NULL, NULL, NULL }
LI_API li_status li_extension_options_init(li_extension_options *options, size_t size);

/* Declare the extensions of a runtime. The initialization then ends only when each of them has registered and asked for
 * an event, and an invocation waits until they have finished with the previous one. Without this call, only internal
 * extensions can register.
 * Errors: LI_E_INVALID it was called before; LI_E_NOMEM. release is not called after an error.
 * Threads: inside start, before you start a process. Spec: INV-430..434, INV-440, INV-441. */
LI_API li_status li_runtime_set_extensions(li_runtime *runtime, li_init *init, const li_extension_options *options,
                                           li_error *err);
/* Send the SHUTDOWN event to the external extensions that have registered for it. Call it once, when the runtime's
 * process has exited or will never start, and keep serving the port until the extensions have exited.
 *   deadline_ms  when you will kill them, in Unix milliseconds
 * Threads: any. Spec: INV-334, INV-431. */
LI_API void li_runtime_shut_down_extensions(li_runtime *runtime, uint64_t deadline_ms);
/* Report that the process of an external extension has exited. Unless the environment was ending anyway, its
 * initialization or its current invocation fails with Extension.Crash, and the next invocation starts a new
 * environment.
 *   status  the exit status, or minus the signal that killed it
 * Threads: any. Spec: INV-432. */
LI_API void li_runtime_extension_exited(li_runtime *runtime, const char *name, int32_t status);

#ifdef __cplusplus
}
#endif
#endif

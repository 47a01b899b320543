/* executor.h - run handlers elsewhere than as C functions in this process: in an interpreter, a process, on another machine.
 *
 * An executor runs one environment. The engine's pool decides when an environment is made, used again and retired; the executor
 * only does it. It belongs to one function (li_function_spec.executor), or to all that are bound to a scheme (li_executor_register). */
#ifndef LAMBDAINVOKE_EXECUTOR_H
#define LAMBDAINVOKE_EXECUTOR_H

#include <lambdainvoke/status.h>

#ifdef __cplusplus
extern "C" {
#endif

struct li_function_info; /* function.h */

enum { LI_DONE = 0, LI_PENDING = 1, LI_FAILED = 2 }; /* what a handler or run answers */
enum { LI_GONE = 3 }; /* returned by run if the environment exited while it was idle. The engine then initializes a new one */

/* A capability: the thread that completes a pending invocation holds no lock that a caller could take. The engine may then notify the caller on
 * that thread, which saves a switch to a worker. */
enum { LI_EXECUTOR_TELLS = 1 };
/* A capability: an environment of a function with LI_FUNCTION_MANAGED outlives a timeout. If cancel completes the invocation, the engine uses
 * the environment again instead of retiring it. */
enum { LI_EXECUTOR_MANAGED = 2 };

/* One environment is used by one thread at a time; different environments by many. None may be called under a lock of
 * yours that a callback of the engine takes. self stays yours: published versions run on after a function has changed, so it
 * has to live until the engine is freed, or until release of the function's spec is called. */
typedef struct li_executor_ops {
    size_t size;
    uint32_t version; /* 1 */
    uint32_t caps;    /* LI_EXECUTOR_* */
    const char *name;
    int32_t (*init)(void *self, li_init *init, void **environment);                 /* required; LI_DONE, …PENDING, …FAILED */
    int32_t (*run)(void *self, li_invocation *invocation, void *environment);       /* required; LI_DONE, …PENDING, …FAILED */
    void (*cancel)(void *self, li_invocation *invocation, void *environment);       /* deadline passed; NULL: flag only */
    void (*retire)(void *self, void *environment, int32_t reason);                  /* required; LI_RETIRE_* */
    /* Cancels an init that returned LI_PENDING, after its timeout or when memory runs out. Once this returns, init is invalid and
     * li_init_complete must not be called. environment is the value that init set, and you must free it. */
    void (*cancel_init)(void *self, li_init *init, void *environment);
    /* Returns whether this process can run a function, or 0 with the reason in why. Only an engine whose queue has LI_QUEUE_SHARED asks, and it
     * leaves the function's events and records to other processes while the result is 0. attributes is the function's JSON object. It may block.
     * NULL: always. */
    int32_t (*can_run)(void *self, const struct li_function_info *function, const char *attributes, size_t attributes_len, li_error *why);
} li_executor_ops;

enum { LI_RETIRE_SPINDOWN = 1, LI_RETIRE_TIMEOUT = 2, LI_RETIRE_FAILURE = 3, LI_RETIRE_UPDATED = 4 };

typedef struct li_executor {
    const li_executor_ops *ops; /* static; NULL: C functions in this process */
    void *self;
} li_executor;

/* Register an executor for all functions whose binding is "SCHEME:…". This includes stored functions, those that are created through the API,
 * and those that are registered later.
 *   scheme    2 to 32 characters without a colon, and not "poll"
 *   executor  copied; its self must live as long as the engine
 * Errors: LI_E_INVALID the scheme is invalid, or a method is missing; LI_E_CONFLICT the scheme already has an executor; LI_E_NOMEM. Threads:
 *         any. */
LI_API li_status li_executor_register(li_engine *engine, const char *scheme, size_t scheme_len, const li_executor *executor,
                                      li_error *err);

#ifdef __cplusplus
}
#endif
#endif

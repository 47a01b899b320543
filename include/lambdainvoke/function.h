/* function.h - register functions with their handlers, change them, look them up, and remove them.
 *
 * A handler is code; a function is a name with settings that is bound to a handler by its symbol. Registering a function
 * with a handler does both. An environment is one initialised instance of a function; it serves one invocation at a time
 * and is used again, newest first. */
#ifndef LAMBDAINVOKE_FUNCTION_H
#define LAMBDAINVOKE_FUNCTION_H

#include <lambdainvoke/executor.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Called for each invocation: answer LI_DONE (what was responded, or null), LI_PENDING (completes later from any thread),
 * or LI_FAILED (what li_invocation_fail said, or a general error). All else goes through invocation.h. A handler, like every other
 * callback, should return. After a C++ exception or a longjmp out of a callback, the engine allows only li_engine_discard. Catch the
 * exception and call li_invocation_fail, or use lambdainvoke.hpp, which does so for you.
 *   environment  what init made; NULL without init       user  of the spec */
typedef int32_t (*li_handler)(li_invocation *invocation, void *environment, void *user);

/* Called once for each environment before its first invocation. LI_DONE, or LI_FAILED after li_init_fail.
 *   environment  out: handed to handler and fini */
typedef int32_t (*li_init_handler)(li_init *init, void *user, void **environment);

/* Called once for each environment that init made, when it is retired. */
typedef void (*li_fini_handler)(void *environment, void *user, int32_t reason);

/* Inside an init: what failed (copied), how long it took in simulated time, and whose it is. */
LI_API void li_init_fail(li_init *init, const char *error_type, const char *message);
LI_API void li_init_simulate(li_init *init, uint64_t duration_ns);
LI_API const char *li_init_get_function_name(const li_init *init);

/* Fail an initialization with the runtime's own error document, which the caller receives unchanged. Or report that the runtime process has
 * exited with this status; a negative status is the signal that killed it. Errors: LI_E_JSON, LI_E_NOMEM. Spec: INV-147, INV-413. */
LI_API li_status li_init_fail_document(li_init *init, const char *document, size_t len);
LI_API void li_init_exit(li_init *init, int32_t status);

/* Write to the log of the invocation that waits for this initialization, in the same way as li_invocation_log. That log is often the only place
 * that shows why a cold start failed.
 * Errors: LI_E_NOMEM. Threads: any, until the initialization has ended. */
LI_API li_status li_init_log(li_init *init, const char *text, size_t text_len);

/* Complete an initialization for which an executor returned LI_PENDING. Call it once, with LI_DONE, or with LI_FAILED after one of the functions
 * above. A virtual clock waits for it. It calls no callback.
 * Returns: 1, or 0 if it is too late because cancel_init is being called. After LI_FAILED or 0, you must free the environment.
 * Threads: any. */
LI_API int32_t li_init_complete(li_init *init, int32_t verdict);

enum {
    LI_RUN_INLINE = 1,  /* on the caller's thread; an overrun is found when the handler returns */
    LI_RUN_WORKER = 2   /* on the engine's threads; a caller gets its time-out at the deadline */
};
enum {
    LI_FUNCTION_RAW = 1,         /* flags: payloads are any bytes, not JSON */
    LI_FUNCTION_DURABLE = 2,     /* a durable function (durable.h) */
    LI_FUNCTION_PER_TENANT = 4,  /* tenant isolation: every invocation names its tenant in li_invoke_options, and an execution environment
                                  * serves only one tenant. It excludes LI_FUNCTION_MANAGED */
    LI_FUNCTION_MANAGED = 8      /* Lambda Managed Instances: memory_mb may be up to 32768, and the Runtime API runs several invocations at
                                  * once in one process */
};

/* What the log of an invocation looks like (LogFormat). With JSON the lines of the service are the telemetry objects
 * platform.start, platform.runtimeDone and platform.report, one a line, and both kinds are kept from a level on: start and the
 * report of a success have INFO, runtimeDone of a success DEBUG, both of a failure WARN; what the handler says has the level
 * that it names, {"level":"warn",...}, and INFO when it names none or is no JSON object. */
enum { LI_LOG_FORMAT_TEXT = 0, LI_LOG_FORMAT_JSON = 1 };
#define LI_LEVEL_MAP(X)           \
    X(LI_LEVEL_TRACE, 1, "TRACE") \
    X(LI_LEVEL_DEBUG, 2, "DEBUG") \
    X(LI_LEVEL_INFO, 3, "INFO")   \
    X(LI_LEVEL_WARN, 4, "WARN")   \
    X(LI_LEVEL_ERROR, 5, "ERROR") \
    X(LI_LEVEL_FATAL, 6, "FATAL")
#define LI_LEVEL_ENUM(name, value, text) name = value,
enum { LI_LEVEL_MAP(LI_LEVEL_ENUM) LI_LEVEL_END_ };
#undef LI_LEVEL_ENUM

/* The name of a level, "" for another number; and the level of a name in any case, 0 for another text.
 * Threads: any; pure. */
LI_API const char *li_level_name(int32_t level);
LI_API int32_t li_level_parse(const char *text, size_t text_len);

#define LI_UNRESERVED INT64_C(-1)

typedef struct li_function_spec {
    size_t size;
    li_slice name;                 /* 1..64 of [a-zA-Z0-9-_]; required */
    li_slice description;          /* up to 256 bytes */
    li_slice binding;              /* "c:SYMBOL", "poll:", "SCHEME:…" of an executor; {NULL, 0}: "c:" and the name */
    li_slice dead_letter_target;   /* ARN of a queue or topic; {NULL, 0}: none */
    li_handler handler;            /* registered under the binding's symbol; NULL: the handler registered there before */
    li_init_handler init;          /* may be NULL */
    li_fini_handler fini;          /* may be NULL */
    void *user;                    /* handed to all three */
    const li_executor *executor;   /* instead of the handlers; copied; NULL: none */
    int64_t reserved_concurrency;  /* 0 and more, or LI_UNRESERVED: none; read from the store: as it was set */
    uint32_t timeout_ms;           /* up to limits.timeout_max_ms; 0 registers the default: 3 seconds, or an hour in a job queue */
    uint32_t memory_mb;            /* 128..10240; default 128 (reported, not enforced in process) */
    int32_t run_on;                /* LI_RUN_* */
    uint32_t flags;                /* LI_FUNCTION_* */
    int32_t log_format;            /* LI_LOG_FORMAT_* */
    int32_t application_log_level; /* LI_LEVEL_*, with JSON alone; 0: INFO */
    int32_t system_log_level;      /* LI_LEVEL_DEBUG to _WARN, with JSON alone; 0: INFO */
    uint32_t reserved;             /* 0 */
    li_slice attributes;           /* a JSON object of settings that the engine only stores, such as Runtime and Environment; optional */
    void (*release)(void *user);   /* called when user is no longer needed; NULL: user lives as long as the engine */
} li_function_spec;
#define LI_FUNCTION_SPEC_INIT                                                                          \
    { sizeof(li_function_spec), { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, NULL, NULL, NULL,  \
      NULL, NULL, LI_UNRESERVED, 0u, 128u, LI_RUN_INLINE, 0u, 0, 0, 0, 0u, { NULL, 0 }, NULL }
LI_API li_status li_function_spec_init(li_function_spec *spec, size_t size);

/* Make a function, or change all of it when one of this name exists (running invocations finish on the old code; waiting
 * events run the new; idle environments are retired). A function that a store brought back and that is registered in the same
 * words as before is not changed: what was updated since stays as it was updated.
 *   spec      borrowed for the call; its texts are copied. user is the engine's if release is given: it is called once, when the
 *             function is removed or registered with another, no published version and no other function has the handler, and what
 *             ran has ended; at the latest by li_engine_free; and when the registration fails with a status that is listed here.
 *             It is called from any thread, may not call the engine, and the handler goes from its symbol with the function
 *   function  out, may be NULL: a handle to invoke through, valid until the engine is freed; after a removal it answers
 *             LI_E_NOT_FOUND until the name is registered again
 * Errors: LI_E_VALIDATION or LI_E_INVALID with detail (name, handler NULL and no such binding, time-out, memory, reserved,
 *         logging: a level that is none, or with text);
 *         LI_E_FULL limits.functions; LI_E_NOMEM. Nothing has changed then.
 * Threads: any, also inside a handler. Spec: INV-123, INV-301, INV-302, INV-338, INV-706. */
LI_API li_status li_function_register(li_engine *engine, const li_function_spec *spec, li_function **function,
                                      li_error *err);

/* Make a function as li_function_register does, but never change one: LI_E_CONFLICT when the name is taken. A binding without a
 * registered handler is allowed: the function is active and fails with Runtime.InvalidEntrypoint until the handler is registered. */
LI_API li_status li_function_create(li_engine *engine, const li_function_spec *spec, li_function **function,
                                    li_error *err);

/* Register a handler alone, under a symbol ("orders"), for functions bound to "c:orders"; replaces one of that symbol.
 * user lives as long as the engine: li_function_register can tell when it is not needed any more.
 * Errors: LI_E_INVALID handler NULL or symbol empty; LI_E_NOMEM. Threads: any. */
LI_API li_status li_handler_register(li_engine *engine, const char *symbol, size_t symbol_len, li_handler handler,
                                     li_init_handler init, li_fini_handler fini, void *user);

/* Check whether a binding has something to run it: a registered handler for "c:orders", or an executor for "proc:". Returns 1 or 0.
 * Threads: any. */
LI_API int32_t li_handler_is_there(li_engine *engine, const char *binding, size_t binding_len);

/* Remove a function, with its versions, aliases, event configs, permissions and declared wiring (wiring.h).
 * Waiting events still end (INV-226), by the
 * config that they had; until then the function counts for limits.functions. Running invocations finish. What handles need of it
 * stays in memory until the engine is freed, or the name is registered again.
 *   name  name or unqualified ARN
 * Errors: LI_E_NOT_FOUND; LI_E_VALIDATION. Threads: any, also inside a handler. Spec: INV-226, REL-10. */
LI_API li_status li_function_remove(li_engine *engine, const char *name, size_t name_len, li_error *err);

/* Change single settings: members of spec whose bit is in mask; name says which function.
 * Errors: as li_function_register, and LI_E_NOT_FOUND; LI_E_NOTSUP unknown bits. Nothing has changed then. Threads: any. */
enum {
    LI_FUNCTION_SET_DESCRIPTION = 1,
    LI_FUNCTION_SET_TIMEOUT = 2,
    LI_FUNCTION_SET_MEMORY = 4,
    LI_FUNCTION_SET_DEAD_LETTER = 8,
    LI_FUNCTION_SET_LOGGING = 16,    /* format and both levels */
    LI_FUNCTION_SET_ATTRIBUTES = 32, /* all of them */
    LI_FUNCTION_SET_ISOLATION = 64   /* the flags LI_FUNCTION_PER_TENANT and LI_FUNCTION_MANAGED */
};
LI_API li_status li_function_update(li_engine *engine, const li_function_spec *spec, uint32_t mask, li_error *err);

/* Get the attributes of a function, or those with which a version was published.
 *   told  called once before this returns, with a JSON object that is valid only during the callback; {} if there are no attributes
 * Errors: those of li_function_describe; LI_E_INVALID told is NULL. Threads: any. */
LI_API li_status li_function_get_attributes(li_engine *engine, const char *name, size_t name_len, const char *qualifier,
                                            size_t qualifier_len, void (*told)(void *user, const char *json, size_t len), void *user,
                                            li_error *err);

/* Set or get the annotations of a function, a JSON object in which the API stores tags, for example. Annotations belong to no version and do not
 * change the revision. They remain when the function is registered again, and are deleted with it. Setting replaces all of them, and an empty
 * value or {} removes them.
 *   name  a name or an unqualified ARN
 *   json  up to 65,536 bytes
 * Errors: LI_E_NOT_FOUND; LI_E_VALIDATION json is not an object, or the name has a qualifier; LI_E_TOO_LARGE; errors of the store. Threads: any. */
LI_API li_status li_function_annotate(li_engine *engine, const char *name, size_t name_len, li_slice json, li_error *err);
LI_API li_status li_function_get_annotations(li_engine *engine, const char *name, size_t name_len,
                                             void (*told)(void *user, const char *json, size_t len), void *user, li_error *err);

/* Set a function's reserved concurrency to n >= 0, or remove it with LI_UNRESERVED. It is kept, so a program declares its
 * limit with li_function_set_option. At 0, the events of a stored engine or a job queue wait, and those of other engines fail.
 * In a job queue, n is only a limit, and reserves nothing. It is at most 10000, or limits.account_concurrency if that is more.
 *   name  name or unqualified ARN. In a job queue, also NAME@* or NAME@TENANT (jobs.h)
 * Errors: LI_E_NOT_FOUND; LI_E_VALIDATION qualified name, n is too large, or the unreserved pool would fall under its minimum.
 * Threads: any. Spec: INV-302..304. */
LI_API li_status li_function_set_concurrency(li_engine *engine, const char *name, size_t name_len, int64_t n,
                                             li_error *err);

/* A function that was invoked recursion.limit (setting) times in one chain of calls, events and destinations is stopped: a call
 * is refused with LI_E_RECURSION, an event goes to its failure path without an attempt, both are counted. ALLOW counts without
 * stopping. The chain is the Lineage of X-Amzn-Trace-Id; calls and events made inside a handler go on with it by themselves.
 *   name  name or unqualified ARN
 * Errors: LI_E_NOT_FOUND; LI_E_VALIDATION loop, qualified name. Threads: any. Spec: INV-260..264, REL-91. */
enum { LI_RECURSION_TERMINATE = 0, LI_RECURSION_ALLOW = 1 };
LI_API li_status li_function_set_recursion(li_engine *engine, const char *name, size_t name_len, int32_t loop,
                                           li_error *err);

enum { LI_FUNCTION_PENDING = 1, LI_FUNCTION_ACTIVE = 2 }; /* state: a pending one refuses calls and events with LI_E_STATE */

/* What a function is. Texts end in NUL. */
typedef struct li_function_info {
    size_t size;
    char name[72];
    char arn[192];               /* unqualified */
    char version[16];            /* "$LATEST" or digits; "$LATEST.PUBLISHED" is truncated here, see full_version */
    char description[264];
    char binding[136];
    char dead_letter_target[264];
    char revision_id[40];
    uint64_t modified_ms;        /* Unix milliseconds */
    int64_t reserved_concurrency;
    uint32_t timeout_ms;
    uint32_t memory_mb;
    int32_t run_on;
    uint32_t flags;
    int32_t is_bound;            /* 1: a handler, executor or poll binding is there */
    int32_t state;               /* LI_FUNCTION_* : PENDING for state.pending_ms after it was made (INV-174) */
    int32_t is_paused;           /* 1: its events wait (li_function_pause) */
    int32_t recursive_loop;      /* LI_RECURSION_* */
    int32_t log_format;          /* LI_LOG_FORMAT_* */
    int32_t application_log_level; /* LI_LEVEL_*; 0 with text */
    int32_t system_log_level;
    uint32_t reserved;           /* 0 */
    char full_version[24];       /* "$LATEST", "$LATEST.PUBLISHED" or digits */
} li_function_info;

/* Describe what is being initialized: the configuration of the version (set info->size first), its attributes as a JSON object that lives as
 * long as init, and the initialization type, as li_invocation_get_initialization_type returns it. Threads: those of init. */
LI_API li_status li_init_describe(const li_init *init, li_function_info *info);
LI_API const char *li_init_get_attributes(const li_init *init, size_t *len);
LI_API const char *li_init_get_initialization_type(const li_init *init);

/* Look one up. name may be any form of INV-120, qualifier may be {NULL, 0}.
 * Errors: LI_E_NOT_FOUND, LI_E_VALIDATION, LI_E_INVALID qualifiers differ: with detail. Threads: any. */
LI_API li_status li_function_describe(li_engine *engine, const char *name, size_t name_len, const char *qualifier,
                                      size_t qualifier_len, li_function_info *info, li_error *err);

/* Get only the flags of a function, LI_FUNCTION_*, which is much faster than describing it. Returns 0 if the function does not exist. name is as
 * for li_function_describe. Threads: any. */
LI_API uint32_t li_function_get_flags(li_engine *engine, const char *name, size_t name_len);

/* All functions in order of name, starting after the name `after` ({NULL, 0}: from the first), at most max of them.
 * Returns: how many were given. each() may call the engine. Threads: any. */
LI_API size_t li_function_each(li_engine *engine, const char *after, size_t after_len, size_t max,
                               void (*each)(void *user, const li_function_info *info), void *user);

/* The handle of a function by its plain name. Errors: LI_E_NOT_FOUND. Threads: any. */
LI_API li_status li_function_get(li_engine *engine, const char *name, size_t name_len, li_function **function);

/* A module of handlers for `lambdainvoked --handlers FILE.so` exports one function of this type, by this name. */
#define LI_MODULE_SYMBOL "lambdainvoke_module"
typedef li_status (*li_module)(li_engine *engine, li_error *err);

#ifdef __cplusplus
}
#endif
#endif

/* runtime.h - runtimes that ask for their work over HTTP (include/lambdainvoke/runtime.h).
 *
 * The engine's pool decides when there is an environment, and who works in it. Here is what happens between the two
 * sides:
 *
 *   runtimes.c  the engine's side: an executor, whose environments are runtimes
 *   runtime.c   one of them: its states, its program, its log
 *   request.c   the HTTP side: a request from its head to its answer
 *   event.c     an event as the answer to `next`
 *   shared.c    Managed Instances: one process for several environments
 *   extension.h the Extensions API and the Telemetry API
 *
 * All runtimes of an engine share one lock, held for a few stores and, when an event goes out, for a copy of it. The
 * engine is asked with it for what calls nothing back: log lines, and the end of an initialisation. */
#ifndef LII_API_RUNTIME_RUNTIME_H
#define LII_API_RUNTIME_RUNTIME_H

#include <pthread.h>
#include <stdatomic.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/runtime.h>

#include "base/buf.h"
#include "base/invariant.h"
#include "base/private.h"
#include "base/slice.h"

/* What a runtime does, by the names that the service has for it (INV-403). */
#define LII_RUNTIME_STATES(X)                                                                                  \
    X(LII_RUNTIME_STARTED, "Started")                                                                          \
    X(LII_RUNTIME_INIT_ERROR, "InitError")                                                                     \
    X(LII_RUNTIME_READY, "Ready")                   /* its `next` waits */                                     \
    X(LII_RUNTIME_RUNNING, "Running")               /* it has an event */                                      \
    X(LII_RUNTIME_RESPONSE, "InvocationResponse")   /* an answer is on its way */                              \
    X(LII_RUNTIME_ERROR, "InvocationErrorResponse")                                                            \
    X(LII_RUNTIME_SENT, "RuntimeResponseSentState") /* it has answered, and will ask again */
#define LII_RUNTIME_ENUM(name, text) name,
enum { LII_RUNTIME_STATES(LII_RUNTIME_ENUM) };
#undef LII_RUNTIME_ENUM

/* li_runtime.has_exited. The process of a runtime that is over was told to exit. */
enum { LII_EXITED_FIRST = 1, LII_EXITED_WHEN_OVER };

typedef struct lii_extensions lii_extensions;
typedef struct lii_shared_process lii_shared_process;

struct li_runtimes {
    li_engine *engine;
    li_runtimes_options options;
    atomic_uint refs;         /* the host's, and one of each runtime */
    char account[16];         /* the engine's, which an attached runtime may outlive */
    pthread_mutex_t lock;     /* of what follows, and of all runtimes */
    uint32_t n_registrations; /* of extensions, for their identifiers */
    uint32_t n_events;        /* that were sent to runtimes, for their invocation IDs */
    li_runtime *attached;
    li_runtime *hosts;           /* of Managed Instances, oldest first */
    li_runtime_request *waiting; /* for the readers of streamed answers */
    /* of li_private_runtimes_log_shutdown; either may be NULL */
    const li_logger *shutdown_logger;
    li_engine *shutdown_engine;
    li_api *_Atomic checking_api; /* of li_private_runtimes_check_responses; may be NULL */
};

struct li_runtime {
    li_runtimes *runtimes;
    atomic_uint refs; /* the engine's, until it is over; those of li_runtime_retain; one of each request */
    int32_t state;    /* LII_RUNTIME_*; the lock, and all below */
    int32_t exit_status;
    uint8_t has_program;
    uint8_t has_exited;
    uint8_t is_out_of_memory;
    uint8_t is_over;     /* the engine has let go of it */
    uint8_t is_giving;   /* a piece of its answer is being given: its end waits for that */
    uint8_t is_drained;  /* its output is being read: stop waits for that */
    uint8_t is_deferred; /* if it never asks for its invocation, the engine gives that to a new runtime */
    uint8_t is_idle;     /* as on_idle was last told */
    int32_t stop_reason;
    uint32_t reserved_too;
    void *program;
    /* of li_private_runtime_watch_idle; may be NULL */
    void (*on_idle)(void *user, int is_idle);
    void *idle_user;
    li_init *init;              /* that its first `next` ends; NULL: it has ended */
    li_invocation *invocation;  /* that is not answered; retained */
    li_runtime_request *parked; /* a `next` that waits for an event */
    li_runtime_request *answer; /* that is on its way */
    li_runtime *deputy;         /* an attached one that works on our invocation */
    uint64_t sent_ms;           /* when it has answered */
    lii_buf log;                /* printed between two invocations, and kept for the next */
    lii_extensions *extensions; /* NULL: the server has set none, and none has registered */
    /* of a guest: the runtime that has its process; retained. It is set before any other thread sees it */
    li_runtime *host;
    lii_shared_process *shared;          /* of a host, likewise */
    li_runtime *next;                    /* in the list of attached ones, of hosts, or of a host's guests */
    char *function;                      /* of an attached one; NULL: it is an environment */
    char id[LI_ID_TEXT_SIZE];            /* of the event that it has, or had last; "": of none */
    char invocation_id[LI_ID_TEXT_SIZE]; /* of the same event; unlike id, it differs between attempts (INV-412) */
    char name[75];                       /* of the function of an environment */
    li_private_log_stream log_stream;    /* set before its process starts */
};

/* What is asked. */
enum {
    LII_ASKS_REFUSED,
    LII_ASKS_NEXT,
    LII_ASKS_RESPONSE,
    LII_ASKS_ERROR,
    LII_ASKS_INIT_ERROR,
    LII_ASKS_PING,
    LII_ASKS_EXTENSION
};

struct li_runtime_request {
    li_runtime *runtime;
    li_api_respond respond;
    void *user;
    void (*ready)(void *user);
    li_runtime_request *next_waiting;
    li_invocation *invocation; /* that it answers; retained */
    int32_t what;              /* LII_ASKS_* */
    int32_t status;            /* of the answer; 0: not known yet */
    uint8_t is_streamed;       /* pieces go out as they come */
    uint8_t is_dropped;        /* nobody wants the rest of the body */
    uint8_t is_too_large;
    uint8_t extension_route; /* for LII_ASKS_EXTENSION: a row of the table in extension_request.c */
    uint8_t has_invocation_id;
    uint8_t reserved[3];
    size_t limit;  /* of the body, in bytes */
    lii_buf body;  /* what came; then what is answered */
    lii_buf texts; /* the error type of the head; then values of the answer's headers */
};

/* ---- references.c */

li_runtime *lii_runtime_new(li_runtimes *runtimes); /* with one reference; NULL: no memory */
void lii_runtimes_release(li_runtimes *runtimes);

/* ---- runtime.c */

const char *lii_runtime_state_name(const li_runtime *runtime);
/* Assert its invariants, and those of its extensions. Call it only if LII_ASSERTIONS. */
void lii_runtime_check_locked(const li_runtime *runtime);
/* The engine lets go of it: its program ends, and so does its `next`. */
void lii_runtime_over(li_runtime *runtime, int32_t reason);
/* Have all of its output that is there now. */
void lii_runtime_drain(li_runtime *runtime);
/* The same if it is initializing, so that the output of the initialization precedes the START line. */
void lii_runtime_drain_init(li_runtime *runtime);
/* Whether the Lambda-Runtime-Invocation-Id of a response is that of another attempt. An empty one is not checked. */
int lii_runtime_is_other_attempt_locked(const li_runtime *runtime, li_slice invocation_id);
/* Take the invocation out of its hands, for who settles it. NULL: it has none. */
li_invocation *lii_runtime_take_locked(li_runtime *runtime);
/* Tell the engine that the program has ended, if it has not been told yet. Opens the lock. */
void lii_runtime_fail_unlock(li_runtime *runtime);
/* The runtime's process or one of its extensions has ended: fail the initialization or the invocation. Opens the
 * lock. */
void lii_runtime_end_unlock(li_runtime *runtime);
/* End the initialization or the last invocation, if the runtime and all extensions have asked for their next event. */
void lii_runtime_advance_locked(li_runtime *runtime);
/* Its initialization has failed, and the engine leaves the cleanup to us. document is the runtime's own error, or
 * empty. */
void lii_runtime_init_failed(li_runtime *runtime, li_slice document);
/* Returns the `next` that gets the event, which is written into it, or a `next` whose client has gone. NULL:
 * neither. */
li_runtime_request *lii_runtime_match_locked(li_runtime *runtime);
/* Give the event that waits to the `next` that waits, if both are there. */
void lii_runtime_meet(li_runtime *runtime);

/* ---- shared.c */

uint32_t lii_host_read_capacity(const char *attributes, size_t len); /* how many guests share a process */
/* Make the guest share a process that has capacity, and return LI_DONE or LI_PENDING. If there is none, *founded is a
 * new host, retained, which the caller must start. LI_FAILED: out of memory. */
int32_t lii_guest_join(li_runtime *guest, li_init *init, const li_function_info *info, li_runtime **founded);
int lii_guest_can_run_locked(const li_runtime *guest);
void lii_guest_timed_out_locked(li_runtime *guest);
/* the initialization of its host is its own, and has not succeeded */
int lii_guest_is_founder_locked(const li_runtime *guest);
void lii_guest_leave(li_runtime *guest, int32_t reason); /* the last one stops the process */
/* Queue a `next`. Returns one that it displaces, or NULL. */
li_runtime_request *lii_host_park_locked(li_runtime *host, li_runtime_request *request);
li_runtime_request *lii_host_match_locked(li_runtime *host); /* lii_runtime_match_locked for any of its guests */
void lii_host_ready_locked(li_runtime *host);                /* its initialization has succeeded */
/* Direct a response to the guest that has this invocation. Returns 0 if it belongs to an invocation that has timed
 * out. invocation_id is empty if the runtime has sent none. */
int lii_host_route_locked(li_runtime_request *request, li_slice id, li_slice invocation_id);
int lii_host_take_late_locked(li_runtime *host);     /* 1: a response for an invocation that has timed out was due */
li_runtime *lii_host_take_founder(li_runtime *host); /* NULL: the initialization has ended */
void lii_host_fail_guests(li_runtime *host, li_slice document); /* all except the founder: the process has failed */
void lii_host_close(li_runtime *host);
/* The guest to whose log a line of output belongs, or NULL. */
li_runtime *lii_host_find_writer_locked(const li_runtime *host, li_slice line);
void lii_host_set_memory_locked(const li_runtime *host, uint64_t bytes);

/* ---- response.c */

/* ptr is NULL if the header is missing */
li_slice lii_ask_header(const li_api_header *headers, size_t n, const char *name);
/* of the response to an extension */
void lii_ask_set_header(li_runtime_request *request, const char *name, const char *value);
void lii_ask_answer(li_runtime_request *request); /* with its status, headers and body; it is gone afterwards */
void lii_ask_refuse(li_runtime_request *request, int32_t status, const char *type, const char *format, ...)
    __attribute__((format(printf, 4, 5))); /* what lii_ask_answer will say */
/* The reader of a streamed answer has room, or it does not matter any more: a callback of the engine. */
void lii_ask_ready(void *runtimes, li_invocation *invocation);

/* ---- event.c */

enum { LII_EVENT_HEADERS = 8 };

/* Write the response to `next`: the event of the runtime's invocation, and its headers (INV-401). */
void lii_event_write(li_runtime_request *request, const li_runtime *runtime);
/* The headers of that answer. Returns how many. */
uint32_t lii_event_headers(const li_runtime_request *request, li_api_header headers[LII_EVENT_HEADERS]);

#endif

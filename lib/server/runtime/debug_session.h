/* debug_session.h - the state of the sessions of --debug, which debug.c and debug_process.c share. */
#ifndef SERVER_DEBUG_SESSION_H
#define SERVER_DEBUG_SESSION_H

#include "server/runtime/debug.h"

/* The stages of a process under --debug-wait. */
typedef enum wait_stage { WAIT_OVER, WAIT_FOR_PORT, WAIT_FOR_CLIENT } wait_stage;

struct debug_guest {
    debug_guest *next; /* in the line */
    debug_session *session;
    li_runtime *runtime;
};

struct debug_session {
    struct debug_sessions *sessions;
    char id[256];
    char address[32];    /* of the Runtime API */
    uint16_t given_port; /* 0: the usual one */

    /* The lock of the sessions guards these. */
    char name[72];
    li_function_info info; /* of $LATEST; its name is "" while that is not known */
    cJSON *attributes;
    debug_guest *line;    /* the guests that wait for the process, oldest first */
    debug_guest *current; /* the guest that has the process */
    unsigned number;      /* counts the processes */
    unsigned n_connections;
    int is_wanted; /* a process is started even if no guest waits */
    int is_stale;  /* the process gets no more events, and is stopped when it has no guest */
    int is_ready;  /* it has asked for an event */
    int is_asking; /* it is doing so now */
    int has_ended, exit_status;

    /* Only the thread changes these. */
    pthread_mutex_t process_lock; /* guards process; it is taken before the lock of the sessions */
    li_process *process;
    process_code code;
    const char *_Atomic sdk; /* from sdk_find */
    const debugger *debugger;
    uint16_t port;
    uint64_t port_taken_ms; /* since when the port is in use; 0: it is not */
    char *entry;            /* for launch.json, as it was last printed; NULL: no process was started yet */
    wait_stage wait;
};

typedef struct debug_sessions {
    runtimes *all;
    pthread_t thread;
    _Atomic int is_over;
    uint64_t idle_since_ms;      /* of the main loop; 0: a function was running */
    uint64_t n_invocations;      /* of the engine, when the main loop last looked */
    pthread_mutex_t update_lock; /* held while a function is described; it is taken before lock */
    pthread_mutex_t lock;        /* the library is not called under it, except to retain a runtime */
    unsigned n_handovers;        /* of a process to a guest; lock guards it */
    int n;
    debug_session each[];
} debug_sessions;

static inline void lock(const debug_session *s)
{
    pthread_mutex_lock(&s->sessions->lock);
}

static inline void unlock(const debug_session *s)
{
    pthread_mutex_unlock(&s->sessions->lock);
}

/* The runtime of a guest, for the caller to release. guest may be NULL. */
static inline li_runtime *retain_locked(const debug_guest *guest)
{
    if (!guest)
        return NULL;
    li_runtime_retain(guest->runtime);
    return guest->runtime;
}

/* Takes the reference. runtime may be NULL. */
static inline void end_runtime(li_runtime *runtime, int status)
{
    if (runtime)
        li_runtime_exited(runtime, status, 0);
    li_runtime_release(runtime);
}

static inline void admit_locked(debug_session *s)
{
    s->current = s->line;
    if (s->line)
        s->line = s->line->next;
}

/* ---- debug_process.c. Only the thread of the sessions calls these, or debug_stop after it has ended. */
void debug_process_tend(debug_session *s); /* starts or stops the session's process if that is due */
void debug_process_finish(debug_session *s, int status);

#endif

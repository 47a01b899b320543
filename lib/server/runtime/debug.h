/* debug.h - runs the functions of --debug under their language's debugger.
 *
 * A session keeps one process of its function running, so that a debugger can attach before the first invocation. The
 * engine still creates an execution environment for each invocation, but that guest has no process. Its initialization
 * waits until the session's process asks for an event, and it ends when the process asks for the next one. Concurrent
 * invocations therefore wait in line, whichever version or alias they name.
 *
 * Many timers may wait for an invocation: its timeout, those of its callers and triggers, and visibility timeouts. So
 * the engine's clock stands still while a function with an attached debugger runs, and catches up afterwards. */
#ifndef SERVER_DEBUG_H
#define SERVER_DEBUG_H

#include "server/runtime/runtime.h"

typedef struct debug_session debug_session;
typedef struct debug_guest debug_guest;

/* ---- debug.c. Without --debug, the functions that take `all` do nothing. */
int debug_start(runtimes *all); /* before the first engine is created; 0, or -1 after logging the error */
void debug_stop(runtimes *all); /* after the last engine is freed; it may be called again */

/* For the main loop. */
void debug_name_function(runtimes *all, int index, const char *name); /* of that --debug, during a deployment */
void debug_update(runtimes *all, li_engine *engine); /* after it: restarts the processes of changed functions */
void debug_work(runtimes *all);                      /* whenever it is woken */

/* For the callbacks of li_runtimes_options. NULL: the environment is not debugged, and needs a process of its own. */
debug_guest *debug_guest_new(runtimes *all, li_runtime *runtime, li_init *init);
void debug_guest_drain(debug_guest *guest);
void debug_guest_free(debug_guest *guest, int32_t reason);

/* For the connections of a session's process. debug_connect returns the number of that process. */
unsigned debug_connect(debug_session *s);
void debug_disconnect(debug_session *s, unsigned process);
/* The runtime for a request, which the caller releases. NULL: ask again after connections_retry_held. */
li_runtime *debug_route(debug_session *s, unsigned process, li_slice target);

/* ---- ports.c */
uint16_t ports_open_for_session(runtimes *all, debug_session *s); /* of the Runtime API; 0 with errno */

/* ---- debug_clock.c: a real clock that can be stopped. There is one for the server. */
li_status debug_clock_new(li_clock **clock);
void debug_clock_set_stopped(int is_stopped);
uint64_t debug_clock_get_lag_ms(void); /* how far it is behind the real time */
void debug_clock_catch_up(void);       /* does nothing while it is stopped */

/* ---- debug_source_map.c: does nothing unless the server has bundled the function; a failure is a warning */
void debug_prepare_source_map(const process_spec *of);

/* ---- command_node.c: returns 1 if the function is a bundle that has a file with its source map */
int command_node_find_source_map(const process_spec *of, char path[2 * PATH_TEXT]);

/* ---- debuggers.c: what differs between the languages */

typedef struct debugger {
    const char *runtimes; /* a pattern */
    const char *name;
    uint16_t port;    /* the usual one */
    const char *type; /* in launch.json */
    int is_tracer;    /* it is a separate process, which outlives the function's */
} debugger;

const debugger *debugger_find(const server_options *o, const char *runtime); /* NULL: it has no debugger */
const char *debugger_address(const process_spec *of);                        /* at which it listens */
/* Appends Delve's command to the arguments, before that of a Go program. Returns 0, or -1 with the reason in why. */
int debugger_add_delve(const process_spec *of, const char *program, char ***arguments, char *why, size_t size);
/* Returns the entry for launch.json, which the caller frees with cJSON_free, or NULL if memory runs out. */
char *debugger_make_launch_entry(const debugger *d, const process_spec *of);
int debugger_is_port_free(uint16_t port);
int debugger_is_listening(uint16_t port);
int debugger_is_attached(uint16_t port);
int debugger_has_tracee(pid_t session); /* a process of this session runs under a tracer */

#endif

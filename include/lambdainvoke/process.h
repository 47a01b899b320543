/* process.h - run programs as processes of their own, and end them with all that they have started.
 *
 * A program gets a session and a process group of its own, an empty signal mask, default actions for all signals, and no descriptor of
 * ours but the input that it is given. One thread reads what all programs print, looks at their memory and waits for their ends, by
 * descriptors: SIGCHLD stays the application's. An application that waits for every child (waitpid of -1) takes their exit status
 * away from us; such a program has ended with status 0.
 *
 * What a program starts ends with it: its group, and who has left that (setsid, a daemon) is known by the variable
 * LAMBDAINVOKE_PROCESS in its environment. Only a process that has left the group and has emptied its environment or changed its user
 * stays. When this process ends in whatever way, kill -9 included, a guard, a /bin/sh that waits at the end of a pipe, ends them
 * all within a second. The guard sees that end late if a child that was forked without exec lives on, since it has our descriptors.
 *
 * Linux 5.3, with /proc. */
#ifndef LAMBDAINVOKE_PROCESS_H
#define LAMBDAINVOKE_PROCESS_H

#include <lambdainvoke/executor.h>
#include <lambdainvoke/log.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct li_processes li_processes; /* all programs that one thread watches */
typedef struct li_process li_process;     /* one of them, with all that it starts */

/* Callbacks come from the thread that watches, or from li_process_read, one at a time for a program. They keep other programs waiting,
 * so they should be quick. They may call any function here except for li_processes_free. */
typedef struct li_process_options {
    size_t size;
    const char *const *arguments;   /* required; ends in NULL. The first is the program: a path, or a name that is looked for in PATH */
    const char *const *environment; /* "NAME=VALUE", ends in NULL; NULL: nothing. LAMBDAINVOKE_PROCESS is added */
    const char *directory;          /* where it runs; NULL: where we do */
    uint64_t memory_bytes;          /* when it and what it has started in its session have more than that in memory (resident), all
                                       are killed. Looked at ten times a second. 0: no limit */
    void (*on_output)(void *user, const char *text, size_t len); /* whole lines of both its outputs, as far as they have at most
                                       256 KB; the last one may lack its end. NULL: thrown away */
    void (*on_end)(void *user, int32_t status, int32_t is_out_of_memory); /* the last call. status: how it has exited, or, negative, the
                                       signal that ended it. May be NULL */
    void *user;
    int32_t input;                  /* a descriptor that it has as its standard input, as one end of a socket pair; 0: /dev/null */
    uint32_t reserved;              /* 0 */
} li_process_options;
#define LI_PROCESS_OPTIONS_INIT { sizeof(li_process_options), NULL, NULL, NULL, 0u, NULL, NULL, NULL, 0, 0u }
LI_API li_status li_process_options_init(li_process_options *options, size_t size);

/* Start the thread and the guard.
 * Errors: LI_E_NOTSUP a kernel before 5.3; LI_E_IO no /bin/sh, or no descriptors; LI_E_NOMEM. Threads: any. Since 0.2. */
LI_API li_status li_processes_new(li_processes **processes, li_error *err);

/* Kill all programs, with what they have started, and wait until they are gone; on_end is called for each. All li_process of these end by
 * it. NULL is fine. Threads: one, when nobody else uses them any more but callbacks. Since 0.2. */
LI_API void li_processes_free(li_processes *processes);

/* Have a folder removed with all in it when this process ends, in whatever way: after the programs, which may work there.
 *   folder  an absolute path; copied. It need not be there any more
 * Errors: LI_E_INVALID. Threads: any. Since 0.2. */
LI_API li_status li_processes_clean(li_processes *processes, const char *folder, li_error *err);

/* Start a program. It runs when this returns; callbacks may come before that, and find *process set.
 *   options  borrowed for the call      process  out, until li_process_free
 * Errors: LI_E_NOT_FOUND there is no such program or directory; LI_E_DENIED it may not be run; LI_E_INVALID options, or it is no program;
 *         LI_E_FULL too many processes or descriptors; LI_E_TOO_LARGE arguments and environment; LI_E_NOMEM, LI_E_IO. Nothing runs then.
 * Threads: any. Since 0.2. */
LI_API li_status li_process_start(li_processes *processes, const li_process_options *options, li_process **process, li_error *err);

/* Ask a program to end: SIGTERM to its group, and SIGKILL to all that is left after grace_ms. on_end tells when it has ended. Does
 * not wait. Asked again, the shorter time counts. Threads: any. Spec: INV-334. Since 0.2. */
LI_API void li_process_end(li_process *process, uint32_t grace_ms);

/* Give the program up. No callback is made from here on: one that runs at this moment on another thread is waited for, so hold no lock
 * that a callback takes. What still runs is ended as li_process_end has said, or killed. NULL is fine. Threads: one. Since 0.2. */
LI_API void li_process_free(li_process *process);

/* Hand over at once what the program has printed so far, by on_output, before this returns: as when an answer has come that was sent
 * after it. Also a line without its end. Hold no lock that on_output takes. Threads: any. Since 0.2. */
LI_API void li_process_read(li_process *process);

/* The most that was seen in memory, in bytes. Threads: any. Spec: INV-145. Since 0.2. */
LI_API uint64_t li_process_get_memory(const li_process *process);

/* The id of its first process, which is that of its group and its session, too. Threads: any. Since 0.2. */
LI_API int32_t li_process_get_id(const li_process *process);

/* ---- C handlers in processes of their own */

/* Make an executor whose environments are programs, each with one environment of a function inside: a crash there is an error of the
 * function (INV-144), and not the end of this process. Such a program is one of yours that calls li_worker_main. A call waits on
 * the thread that runs the handler, as for a handler in this process, and at its time-out the program is killed. A streamed answer comes as
 * a whole.
 *   processes  lives longer than the executor
 *   arguments  of the program, as in li_process_options; copied. The function's name is added as the last one
 *   executor   out: for li_function_spec.executor or li_executor_register; until li_workers_free
 * Errors: LI_E_NOMEM; LI_E_INVALID no arguments. Threads: any. Spec: INV-144, INV-145. Since 0.2. */
LI_API li_status li_workers_new(li_processes *processes, const char *const *arguments, li_executor *executor, li_error *err);
/* After li_engine_free. Threads: one. Since 0.2. */
LI_API void li_workers_free(li_executor *executor);

/* In such a program: take calls from the standard input, and run each by a function of this engine, which is driven by this.
 * What its handler logs goes to the standard output, if the engine was made with li_worker_logger.
 * Returns: the exit status, 0 when no more calls come. Since 0.2. */
LI_API int32_t li_worker_main(li_engine *engine, const char *function, size_t function_len);
LI_API const li_logger *li_worker_logger(void);

#ifdef __cplusplus
}
#endif
#endif

/* engine.h - make an engine, drive it with threads or from your own loop, configure it, and end it.
 *
 * Threaded: li_engine_serve in a service's main, or else li_engine_start and li_engine_shutdown. Driven: no workers; the embedder calls li_engine_step from its own loop,
 * or li_clock_advance of a virtual clock does. Both run the same state machine. In driven mode handlers, callbacks and
 * backends are called on the thread that steps, waits or invokes. */
#ifndef LAMBDAINVOKE_ENGINE_H
#define LAMBDAINVOKE_ENGINE_H

#include <lambdainvoke/allocator.h>
#include <lambdainvoke/clock.h>
#include <lambdainvoke/log.h>
#include <lambdainvoke/metrics.h>
#include <lambdainvoke/queue.h>
#include <lambdainvoke/retry.h>
#include <lambdainvoke/schedule.h>
#include <lambdainvoke/store.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Hashes that some event shapes carry (SQS's md5OfBody); any thread may call them. */
typedef struct li_codec {
    size_t size;
    void (*md5)(const void *data, size_t len, uint8_t digest[16]); /* NULL: members that need it are left out */
} li_codec;

/* The library's own implementation of these hashes, which an engine uses by default. It is never freed. Threads: any. */
LI_API const li_codec *li_codec_builtin(void);

typedef struct li_engine_options {
    size_t size;
    const li_allocator *allocator;  /* borrowed for the engine's life; NULL: malloc */
    li_clock *clock;                /* borrowed for the engine's life; NULL: a real clock of its own */
    const li_logger *logger;        /* borrowed for the engine's life; NULL: only lost work is printed (log.h) */
    const li_codec *codec;          /* borrowed for the engine's life; NULL: li_codec_builtin() */
    li_queue queue;                 /* taken, also on failure; ops NULL: a queue in memory */
    li_retry_policy retry;          /* taken, also on failure; ops NULL: AWS's policy */
    li_metrics_sink metrics;        /* taken, also on failure; ops NULL: none */
    li_slice partition;             /* default "aws" */
    li_slice region;                /* default "us-east-1" */
    li_slice account;               /* 12 digits; default "000000000000" */
    uint64_t seed;                  /* of ids, jitter and weights; 0: from the system (real clock) or 1 (virtual) */
    li_store store;                 /* of settings; taken, also on failure; ops NULL: a store in memory */
    li_zones *zones;                /* of schedules; borrowed for the engine's life; NULL: the system's, zones of its own */
} li_engine_options;
#define LI_ENGINE_OPTIONS_INIT                                                                               \
    { sizeof(li_engine_options), NULL, NULL, NULL, NULL, { NULL, NULL }, { NULL, NULL }, { NULL, NULL },     \
      { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, 0u, { NULL, NULL }, NULL }
LI_API li_status li_engine_options_init(li_engine_options *options, size_t size);

/* Create an engine. It does nothing by itself until it is started or driven.
 *
 * An engine with a durable queue and a real clock is a stored engine. It deletes work only on request, and refuses new work at a limit. So
 * these settings of lambdainvoke-limits(7) differ from Lambda's. li_config_set can change them, for this process:
 *
 *     failed.events, failed.bytes  LI_UNLIMITED  failed events are kept, and count toward the limits of the queue
 *     delivery.queued              1             a refused record waits in the queue until its destination takes it
 *     delivery.wait_ms             5000          its first wait, which doubles up to one day
 *     async.max_age_s              LI_UNLIMITED  no event expires
 *     async.throttle_wake          2             an event starts as soon as its limit allows it
 *     recursion.limit              0             an event may send its own successor
 *     schedule.missed_once         1             a missed schedule runs once
 *     poll.hold_timed_out          1             an event counts toward its limit until li_respond
 *
 * Its events also wait at a reserved concurrency of 0. A durable queue on a virtual clock only keeps failed events, and any other engine
 * follows Lambda's rules. Failed events are in the store, so give a durable queue a durable store too.
 *   options  borrowed for the call (what it points to as said above); NULL: defaults
 *   engine   out: owned by the caller, li_engine_free
 * Errors: LI_E_NOMEM; LI_E_INVALID options (detail); LI_E_NOTSUP unknown members; what the queue's open returns.
 * Threads: any. */
LI_API li_status li_engine_new(li_engine **engine, const li_engine_options *options, li_error *err);

/* End the engine and all it owns: functions, triggers, mappings, local queues, backends. NULL is fine. Events still in
 * a queue in memory are dropped with reason engine-freed, one journal line each; in a durable queue they stay.
 * The numbers of lost events, local messages and records are reported as warnings (log.h), or at LI_LOG_INFO on a virtual clock.
 * Errors: LI_E_BUSY work in flight (a handler runs, an event is leased) or threads run: call li_engine_shutdown first.
 * Threads: one, when no other call is under way. Spec: REL-43, REL-65. */
LI_API li_status li_engine_free(li_engine *engine);

/* Free an engine although it has unfinished work. Call it in the teardown of a test whose callback may have left by longjmp, as a failed
 * assertion of cmocka or Unity does, or by a Go panic. It is the only call that such an engine allows; other engines are not affected.
 * Unfinished invocations get no result, and their handles become invalid. The fini and release callbacks run as in li_engine_free. The
 * engine's clock can be advanced or freed afterwards. Memory that only the interrupted call knew is lost. NULL is fine.
 * Never call it inside a callback of the engine, or after a longjmp out of an allocator or a method of a queue or a store.
 * Errors: LI_E_STATE the jump left a journal listener or li_engine_free, so the engine cannot be freed safely; it has only let go of its
 *         clock. LI_E_TIMEOUT a handler still runs on a worker thread after 10 seconds; call again. LI_E_FORKED.
 * Threads: one, when no other call is under way. */
LI_API li_status li_engine_discard(li_engine *engine);

/* In a child of fork: close the engine's descriptors there. What it stores, its sockets and its threads stay the parent's; the
 * memory stays until the child ends or execs. Every other call on an engine, its functions and invocations gives LI_E_FORKED (or
 * nothing, where it returns a count) in such a child, before it takes any lock. NULL, and a call in the process that made the engine, do
 * nothing. A child of _Fork or of a raw clone is detected only on Linux 4.14 or later.
 * To daemonize, fork before li_engine_start and while no other thread uses SQLite. This call then also closes a queue in SQLite, and the child
 * can open that file again once the parent has ended. Any other child cannot open it before an exec. Other processes can, because fork
 * closes the file's lock and control socket in the child. After _Fork or a raw clone, only this call closes them.
 * Threads: the child's one. Spec: REL-48. */
LI_API void li_engine_abandon(li_engine *engine);

/* Threaded mode: start n worker threads (1..1024). As many handlers run at once; one that waits for an invocation of its own gives
 * its place to another meanwhile. The workers have the signal mask of the calling thread, so a command behaves in a handler as it
 * does in main. To take signals with sigwait or signalfd, block them before this call.
 * While workers run, the library catches SIGPIPE if that has its default action, so a handler's write to a closed socket fails with EPIPE.
 * The signal still ends a child process, and on Linux the process whose main thread raises it.
 * Errors: LI_E_INVALID engine is NULL, n is out of range, or the clock is virtual or cannot wait; LI_E_STATE it is started, stopping or closed;
 *         LI_E_NOMEM threads cannot be made: none is left; LI_E_NOTSUP on WebAssembly; the store's, if old wiring cannot be ended (wiring.h).
 * Threads: any. Spec: REL-49. */
LI_API li_status li_engine_start(li_engine *engine, uint32_t n_workers, li_error *err);

/* Run a service until SIGTERM or SIGINT, and then do li_engine_shutdown. Call it at the end of main, and li_engine_free after it.
 * A second signal ends the grace period, unless it repeats the first within 100 ms. If the process still runs 2 seconds later, that
 * signal ends it. The exception is a program that has its own handler for the signal, once this function has returned.
 * To stop itself, a program calls kill(getpid(), SIGTERM).
 * The program needs no signal mask, and may have threads of its own. The earlier signal actions are restored at the end.
 * system(3) ignores SIGINT in the whole process and then restores the action that it has found, so use popen or posix_spawn instead.
 * Each change of li_engine_check and li_engine_check_backends is logged as a warning. An engine without a logger gets li_logger_stderr(),
 * with the rate limit for losses (log.h).
 *   n_workers  as in li_engine_start; ignored if the workers run already
 *   grace_ms   the deadline of the shutdown; 0: 8 seconds, because Docker kills a process after 10
 * Errors: LI_E_TIMEOUT handlers still run, and may use main's variables: call fflush(stdout) and _Exit(1). LI_E_STATE another thread is in this
 *         function, or the engine is stopping. LI_E_NOTSUP on Windows and WebAssembly. Those of li_engine_start and li_engine_shutdown.
 * Threads: one in a process. */
LI_API li_status li_engine_serve(li_engine *engine, uint32_t n_workers, uint64_t grace_ms, li_error *err);

/* Finish the running work, store its results and end the workers, within one deadline. Call li_engine_free next.
 * Stored jobs and the records of brokers wait for the next start. Due work that is only in memory still runs, except in the last quarter of
 * the time, or in the last second if that is less. Delayed events and later retries are not awaited.
 * From the start, a send of an event, a message, a record or a source event that would be only in memory fails with LI_E_CLOSED, unless it comes
 * from a handler, a callback, or a thread in poll mode while an invocation is open. Calls and stored events fail so once the running work is done.
 * Without workers, call it on your loop's thread, where it runs the handlers. It cannot interrupt those, or a call of the storage.
 *   deadline_ms  real milliseconds; 0: 8 seconds
 *   n_left       receives the number of events, messages and records that are only in memory, and are lost with the engine; may be NULL
 * Errors: LI_E_TIMEOUT handlers still run or are pending; err and the log name their functions. The engine cannot be freed, so exit with _Exit.
 *         Their stored jobs then run again and use no attempt, and the work in memory has been reported as lost. To wait longer for
 *         the handlers instead, call this again. LI_E_MISUSE inside a handler or callback.
 * Threads: one at a time. */
LI_API li_status li_engine_shutdown(li_engine *engine, uint64_t deadline_ms, uint64_t *n_left, li_error *err);

/* The second step of li_engine_shutdown, for a binding or for a pause of the workers. Unlike that call, it starts no event that waits in memory.
 * It refuses new work, waits for running work, and ends the threads. Running work is every invocation that has started,
 * including pending handlers, batches of mappings and durable functions, together with its acknowledgement and its record for a
 * destination. Queued events, records and messages stay in their queues. Afterwards the engine can be started or driven again.
 * In poll mode, callers may still take due events from memory, and may pause for the function's timeout. If they stay idle until the
 * deadline, the stop succeeds with events left. If the queue cannot store the result of an event, this function tries for 5 more seconds
 * at most, and then succeeds. That event stays in the queue, and runs again if the process ends before the queue has recovered.
 * While the engine stops, calls and events fail with LI_E_CLOSED, except those that a running handler makes on its own thread. If
 * handlers call the engine from other threads or processes, call li_engine_drain first.
 *   deadline_ms  real milliseconds to wait; 0: only request the stop, or check whether it is complete
 *   report       may be NULL; called with the request id and function of each invocation that still runs at the deadline
 * Errors: LI_E_TIMEOUT work is still running. It continues, and a later call completes the stop. Unless deadline_ms is 0, the process
 *         may exit instead: a durable queue has stored all finished work, and the interrupted events run again after a restart without
 *         counting as poison.
 *         Inside a handler, the call only requests the stop and returns LI_OK. A driven engine returns LI_OK, unless it is being
 *         drained and still has work.
 * Threads: any. Spec: REL-43, REL-46, REL-65. */
LI_API li_status li_engine_stop(li_engine *engine, uint64_t deadline_ms,
                                void (*report)(void *user, const li_id *id, const char *function), void *user);

/* The first step of li_engine_shutdown, for a binding whose loop must not block. It is no way to wait for stored jobs, because it stops them.
 * Call it until it returns LI_OK or your time is up, and then call li_engine_stop, which ends the drain. Keep stepping a driven engine meanwhile.
 * A draining engine starts no events from a durable queue and no batches from sources that outlive the process. It continues with events
 * and local messages that are in memory only, because they would be lost, and with durable functions while a caller waits for one.
 * It accepts all calls and events, so that running handlers can use it from anywhere. Turn other callers away yourself.
 * Errors: LI_E_BUSY work is running or due. Threads: any. Spec: REL-65. */
LI_API li_status li_engine_drain(li_engine *engine);

/* Returns 1 if li_engine_close may interrupt this pending invocation. It runs under a lock, and must not call the engine. */
typedef int32_t (*li_interruptible)(void *user, const li_invocation *invocation);

/* Stop an engine for good, although pending handlers may never respond. This is for a language binding or a loop in poll mode.
 * Afterwards, a step starts no work, and li_next fails as during a stop. Call li_engine_free, and li_engine_discard if that returns LI_E_BUSY.
 * It waits for running handlers as li_engine_stop does, and interrupts each invocation that stays pending for grace_ms. Its caller gets the
 * error Engine.Closed. Its event or batch stays in its queue, and uses up no retry. A late response fails with LI_E_STATE, and must not be made
 * after the engine is freed. A driven engine interrupts all invocations at once, and is stepped for at most grace_ms to store their results.
 * On a virtual clock it is not stepped, and events stay unfinished. After 5 seconds, it logs what it waits for, without a logger to stderr.
 *   grace_ms       real milliseconds; 0: only refuse new work, until a later call completes the stop
 *   may_interrupt  chooses among the invocations of an engine with workers, which waits for the others; NULL: all
 * Errors: LI_E_MISUSE inside a handler or callback, where the call only refuses new work; LI_E_FORKED. Threads: one at a time. */
LI_API li_status li_engine_close(li_engine *engine, uint64_t grace_ms, li_interruptible may_interrupt, void *user);

/* Returns 1 while the engine is being stopped or drained, and otherwise 0. A long handler can check it and end early. Threads: any. */
LI_API int32_t li_engine_is_stopping(const li_engine *engine);

/* Run due work on this thread, in an engine without workers. Neither call moves a virtual clock or waits for later work.
 *
 * li_engine_step runs one timer, which starts at most 32 events. An event loop takes one step each time li_engine_fd is readable.
 * li_engine_run_until_idle steps until nothing is due. It has no bound, so it suits tests and batch programs, but starves an event loop.
 *   n_done  receives the number of steps that ran something; may be NULL
 * Errors: LI_E_MISUSE from inside a handler or callback; LI_E_STATE the engine has threads; in the first step, the store's (wiring.h).
 * Threads: one at a time. */
LI_API li_status li_engine_step(li_engine *engine, uint64_t *n_done);
LI_API li_status li_engine_run_until_idle(li_engine *engine, uint64_t *n_done);

/* When the next thing is due, as the clock's monotonic reading; LI_NEVER: nothing. A past value: now.
 * The engine notices a step of the wall clock, or a suspend, only when it runs. So a loop that sleeps until this time should
 * limit its sleep to a few seconds. li_engine_fd does that by itself.
 * Threads: any. */
LI_API uint64_t li_engine_next_deadline(li_engine *engine);

/* Get a descriptor for your event loop. It becomes readable when work is due, and stays readable until li_engine_step has run all of that.
 * An edge-triggered loop gets no second notice, so it must repeat the step in its next iteration until n_done is 0.
 * While anything waits, the descriptor also becomes readable every 5 seconds, so that the engine can compare its clocks.
 * It belongs to the engine, so do not read or close it. On POSIX systems other than Linux, the first call starts a helper thread.
 * Errors: a negative li_status instead of a descriptor; LI_E_NOTSUP on Windows and WebAssembly, where li_engine_next_deadline
 *         tells when to step.
 * Threads: any. */
LI_API int32_t li_engine_fd(li_engine *engine);

/* Count what holds a virtual clock: the invocations of poll mode, those held by li_invocation_hold_clock, and the due events that li_next
 * could start within their function's concurrency. All waiting batches of a mapping count as one. So do the events of a function if the queue is
 * shared or cannot list them. Threads: any. */
LI_API uint64_t li_engine_external(li_engine *engine);

/* The engine's clock, and the date in Unix milliseconds. The date follows the wall reading, except on a virtual clock (see
 * lambdainvoke/clock.h), so do not measure durations with it. Threads: any. */
LI_API li_clock *li_engine_get_clock(const li_engine *engine);
LI_API uint64_t li_engine_now_ms(const li_engine *engine);
LI_API const char *li_engine_get_partition(const li_engine *engine);
LI_API const char *li_engine_get_region(const li_engine *engine);
LI_API const char *li_engine_get_account(const li_engine *engine);

/* Check whether the queue can store events now, for a server's health check. err receives the reason. A queue fails it after 45 seconds of being
 * full, and one without a check method also after an error of its put. Both last until a put succeeds, or none has failed for 30 seconds.
 * Errors: LI_E_NOSPC the disk or its quota is full; LI_E_IO the disk or the queue has failed, or an SQLite file or its log has been deleted
 *         or replaced; LI_E_FORKED.
 * Threads: any. Spec: REL-25. */
LI_API li_status li_engine_check(li_engine *engine, li_error *err);

/* Check whether a call of the queue, the store, the retry policy, a destination or a source has failed, or has had no response for 45 real seconds.
 * An outage ends when the method succeeds again, or after 30 seconds if the engine has no call to repeat. Use this for monitoring, in addition to
 * li_engine_check. Do not take a server out of a load balancer for its result, because the engine may still accept events.
 * It also fails if a function has due events or outbox rows, and none has started for 45 real seconds while the engine runs or drains.
 * A pause or a rate limit explains such a wait. So does a concurrency limit, or all workers or callers in poll mode, being held by handlers inside
 * their timeouts or by another process. A shared queue's functions count only where they have a handler, and a virtual clock's never do.
 * In a stored engine or a job queue, it fails while an attempt waits for a handler that has timed out.
 * A mapping fails the check if it has work and makes no progress, or lacks its on-failure destination.
 * In a stored engine or a job queue, so does a local queue of dead letters that has reached half of max_messages or limits.local_queue_bytes.
 * With a durable queue, or in a job queue, it fails once failed events and waiting records fill half of limits.queued_events or
 * limits.queued_bytes. To count the failed events, it may read the store.
 * Errors: LI_E_IO err->subject names the backend or the function, and err->text the method or the cause; LI_E_FORKED.
 * Threads: any. Spec: REL-110. */
LI_API li_status li_engine_check_backends(li_engine *engine, li_error *err);

/* Settings and limits, one table (lambdainvoke-limits(7)): name, default, lowest, highest.
 * set changes one from now on; what is there already stays, and a limit cannot be set below what is in use.
 * Errors: LI_E_NOT_FOUND no such name; LI_E_VALIDATION out of range; LI_E_BUSY more is in use (detail LIMIT_IN_USE), or
 *         less than limits.min_unreserved would be left beside what is reserved and provisioned (detail RESERVED_MINIMUM). Nothing
 *         has changed then. Threads: any. Spec: INV-301, REL-60, REL-61. */
LI_API li_status li_config_get(li_engine *engine, const char *name, int64_t *value);
LI_API li_status li_config_set(li_engine *engine, const char *name, int64_t value, li_error *err);
typedef struct li_config_row {
    size_t size;
    const char *name;
    const char *help;
    int64_t standard; /* the default */
    int64_t lowest;
    int64_t highest;
    int64_t value;    /* now */
    int64_t used;     /* of a limit on what is stored: how much is, the gauge; -1: it is none */
    li_status status; /* of such a limit: what the newest gets beyond it; LI_OK: the oldest goes instead */
    uint32_t reserved; /* 0 */
} li_config_row;
LI_API void li_config_each(li_engine *engine, void (*each)(void *user, const li_config_row *row), void *user);

#ifdef __cplusplus
}
#endif
#endif

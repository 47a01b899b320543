/* stop.h - the steps of a stop that close.c, shutdown.c and serve.c use too. */
#ifndef LII_ENGINE_STOP_H
#define LII_ENGINE_STOP_H

#include "engine/base/state.h"

/* Not every kind of work signals engine.changed when it ends: a call on the fast path takes no lock. */
enum { LII_STOP_POLL_MS = 5 };

/* Makes an engine with workers refuse new work. */
void lii_stop_begin_locked(li_engine *engine);

/* Tells the queue that the running events will not have crashed the process. Call it after the engine has left
 * LII_PHASE_RUNNING. It does nothing inside a handler, which may be calling exit. It opens the lock for a moment. */
void lii_stop_excuse_running_locked(li_engine *engine);

/* li_engine_stop without its checks and its report. While it waits for workers, it calls keeps_waiting_locked, which
 * may be NULL. That function may open the lock, and ends the wait early by returning 0. */
li_status lii_stop(li_engine *engine, uint64_t deadline_ms, int (*keeps_waiting_locked)(void *user), void *user);

enum { LII_RUNNING_TEXT_SIZE = 200 };

/* Writes what a stop waits for, such as "the handlers of mail (2 running), ship (1 running)". */
void lii_stop_describe_running(li_engine *engine, char text[LII_RUNNING_TEXT_SIZE]);

/* Stores the finished work, and tells the queue that the unfinished work was not interrupted by a crash. */
void lii_stop_prepare_for_exit(li_engine *engine);

/* These three concern a shared queue, which stores results in the background (base/sharing.h). */
void lii_stop_set_deadline(li_engine *engine, uint64_t deadline_ns);
int lii_stop_awaits_results(li_engine *engine);  /* the queue's thread is still trying to store some */
void lii_stop_report_results(li_engine *engine); /* logs those that it has not stored */

/* Whether this thread may wait for the end of the engine. The error names the public function `call`. */
li_status lii_shutdown_check(li_engine *engine, const char *call, li_error *err);

/* li_engine_shutdown without that check. If is_cut_short, which may be NULL, returns 1 once, the deadline has come.
 * It may be called with the engine's lock held. */
li_status lii_shutdown(li_engine *engine, uint64_t deadline_ms, int (*is_cut_short)(void *user), void *user,
                       li_error *err);

#endif

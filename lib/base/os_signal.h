/* os_signal.h - the signals of a service: SIGTERM and SIGINT for li_engine_serve (os_signal.c), and the signals of the
 * threads that run handlers (os_handler_signals.c). */
#ifndef LII_BASE_OS_SIGNAL_H
#define LII_BASE_OS_SIGNAL_H

#include "base/os.h"

/* ---- SIGTERM and SIGINT. One thread makes all of these calls. */

/* Installs the handler. From then on, a second signal ends the process within two seconds. Returns 0 or a negative
 * number of errno.h: -EBUSY if this process catches them already, and -ENOTSUP on Windows and WebAssembly. */
int lii_os_signals_catch(void);

/* Unblocks both signals in the calling thread, and returns 1 if one has arrived in time. It may return 0 early. */
int lii_os_signals_wait(int timeout_ms);

/* A signal that repeats the first one within 100 ms is not a second one. */
int lii_os_signals_have_second(void);

/* Restores the earlier actions and the thread's mask. A second signal that has arrived still ends the process, unless
 * the program has a handler of its own for it. */
void lii_os_signals_release(void);

/* ---- threads that run handlers. These functions do nothing on Windows and WebAssembly. */

typedef struct lii_os_mask {
    uint64_t words[16]; /* a sigset_t */
} lii_os_mask;

void lii_os_mask_get(lii_os_mask *mask); /* of the calling thread */
void lii_os_mask_set(const lii_os_mask *mask);

/* Until each hold is released, SIGPIPE ends the process only on its main thread. A write on any other fails with
 * EPIPE. A program that ignores or catches the signal keeps its action. */
void lii_os_sigpipe_hold(void);
void lii_os_sigpipe_release(void);

#endif

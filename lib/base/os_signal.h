/* os_signal.h - catching SIGTERM and SIGINT, which only li_engine_serve does. One thread makes all three calls. */
#ifndef LII_BASE_OS_SIGNAL_H
#define LII_BASE_OS_SIGNAL_H

#include "base/os.h"

typedef struct lii_os_signal {
    uint64_t number;
    uint64_t at_ns; /* a reading of lii_os_now_ns */
} lii_os_signal;

/* Installs the handler, and unblocks both signals in the calling thread. Returns 0 or a negative number of errno.h:
 * -EBUSY if this process catches them already, and -ENOTSUP on Windows and WebAssembly. */
int lii_os_signals_catch(void);

/* Returns 1 and the oldest signal that has not been read, or 0 if none arrives in time. It may return 0 early. */
int lii_os_signals_wait(int timeout_ms, lii_os_signal *arrival);

/* Restores the earlier actions and the thread's mask, and discards the unread signals. */
void lii_os_signals_release(void);

#endif

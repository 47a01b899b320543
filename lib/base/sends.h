/* sends.h - lets the engine of a child process (li_worker_main) refuse the work and the settings that would never reach the
 * parent. Other engines of that process are not affected. */
#ifndef LII_BASE_SENDS_H
#define LII_BASE_SENDS_H

#include "base/private.h"

/* Returns 0 and changes nothing if the process has a refusal already. */
int lii_sends_set_refusal(uint64_t engine_serial, li_private_send_refusal refuse);

/* Call this before accepting a send, and return its error. what is a text such as "a message". err may be NULL. */
li_status lii_sends_check(uint64_t engine_serial, const char *what, li_error *err);

#endif

/* sends.h - lets a process refuse messages, records and source events that nothing in it would deliver. Only the child
 * processes of the server's --handlers-in-processes do that, with li_private_sends_refuse. */
#ifndef LII_BASE_SENDS_H
#define LII_BASE_SENDS_H

#include "base/private.h"

void lii_sends_set_refusal(li_private_send_refusal refuse);

/* Call this before accepting a send, and return its error. what is a text such as "a message". err may be NULL. */
li_status lii_sends_check(const char *what, li_error *err);

#endif

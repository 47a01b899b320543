/* remote.h - a private bit of li_destination_ops.caps, which the AWS connector sets and engine/event/sender.c reads. */
#ifndef LII_BASE_REMOTE_H
#define LII_BASE_REMOTE_H

/* LI_E_IO and LI_E_TIMEOUT are errors of a network or a service, and are retried even without delivery.queued. */
enum { LII_DESTINATION_REMOTE = 1 << 30 };

#endif

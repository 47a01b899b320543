/* wire.h - what the two sides of a worker say to each other: a head, then its parts. Both are of one build, on one
 * machine. */
#ifndef LII_EXECUTOR_WIRE_H
#define LII_EXECUTOR_WIRE_H

#include <lambdainvoke/types.h>

#include "base/buf.h"

enum { LII_WIRE_PARTS = 3 };

/* A call has a payload, a client context and a trace; an answer has its payload alone. */
typedef struct lii_wire {
    uint64_t len[LII_WIRE_PARTS];
    li_id id;               /* of the call */
    int32_t function_error; /* of the answer: LI_FUNCTION_ERROR_* */
    uint32_t reserved;
} lii_wire;

/* Send a head and its parts. 0; -1: the other side has gone, or has not read all of it in wait_ms. wait_ms: -1: without
 * end. */
int lii_wire_write(int fd, const lii_wire *head, const li_slice parts[LII_WIRE_PARTS], int64_t wait_ms);
/* Read a head, and its parts one after another, each with a NUL behind it. 1; 0: the time is over; -1: the other side
 * has gone, or there is no memory for what it says. wait_ms as above. */
int lii_wire_read(int fd, lii_wire *head, lii_buf *parts, int64_t wait_ms);

#endif

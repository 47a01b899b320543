/* busy.h - what worker.c adds for the rows of busy.py. Their items have these kinds, besides those of work.h:
 *
 *   record     it is a message of the local queue "orders", which has a dead-letter queue
 *   replacing  it is sent with LI_INVOKE_REPLACE
 *   chained    it first sends an item of the kind "successor" under the key "chain", which is its own
 *   commands   it runs shell commands that depend on signals, and writes to a closed socket */
#ifndef DRILL_BUSY_H
#define DRILL_BUSY_H

#include "work.h"

/* Does the part of a job's work that these kinds ask for. */
void do_busy_work(li_engine *engine, const char *item, uint32_t attempt);

/* Adds the queue "orders" and its mappings. */
li_status add_orders(li_engine *engine, li_record_handler handler, li_error *err);

/* Makes the standard error a full pipe, and closes that pipe's other end. */
void stall_stderr(void);
void end_stderr(void);

#endif

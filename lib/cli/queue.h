/* queue.h - declarations that queue.c and queue_import.c share for `lambdainvoke queue`. */
#ifndef CLI_QUEUE_H
#define CLI_QUEUE_H

#include <lambdainvoke/part.h>

#include "cli/cli.h"

/* A URI, or the name of a file of SQLite. */
li_status queue_open(const char *uri, li_queue *queue, li_store *store, li_error *err);

int queue_import(const char *uri, char **files, int n_files);

#endif

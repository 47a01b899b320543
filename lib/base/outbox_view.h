/* outbox_view.h - how `lambdainvoke jobs` sees the rows of an outbox, which are not jobs yet. The SQLite queue fills in
 * lii_sharing.outbox when it opens, and control/request.c calls it. */
#ifndef LII_BASE_OUTBOX_VIEW_H
#define LII_BASE_OUTBOX_VIEW_H

#include <lambdainvoke/queue.h>

/* One row that has an error, or all rows of a function. The texts are the application's, and may be any bytes. */
typedef struct lii_outbox_entry {
    li_slice function;
    li_slice error;     /* of a function: that of one of its rows, or empty */
    uint64_t n_waiting; /* of a function */
    uint64_t n_errors;  /* of a function */
    int64_t id;         /* of a row */
    li_slice payload;   /* of a row: its beginning */
} lii_outbox_entry;

typedef struct lii_outbox_query {
    int is_count;         /* 1: the functions with the most rows; 0: the rows that have errors, by ID */
    const char *function; /* "": all */
    int64_t first_id;
    int64_t max;
    void (*each)(void *user, const lii_outbox_entry *entry);
    void *user;
} lii_outbox_query;

typedef struct lii_outbox_view {
    /* Visits nothing if the queue has never had an outbox. NULL: it cannot have one. */
    li_status (*read)(void *self, const lii_outbox_query *query, li_error *err);
    void *self;
} lii_outbox_view;

#endif

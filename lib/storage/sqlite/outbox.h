/* outbox.h - moves rows from a table in the application's database into the queue, each exactly once.
 *
 * No transaction spans both files, so a batch takes four, and a crash may come between any two:
 *
 *   1. claim   In the table, each row gets a claim: the queue's ID, a random number and its rowid, which alone would be reused.
 *   2. queue   In the queue's file, each job is committed together with a receipt, which is a row of the store named by the claim.
 *   3. settle  In the table, the rows that have a receipt are deleted, and invalid rows get their error.
 *   4. sweep   When no claimed row is left, the receipts are deleted.
 *
 * A claimed row is queued only if it has no receipt, and no receipt expires. outbox_table.c has steps 1 and 3, and outbox.c the rest.
 * After the attachment, only one timer of the engine uses this state, so it has no lock. */
#ifndef LII_STORAGE_SQLITE_OUTBOX_H
#define LII_STORAGE_SQLITE_OUTBOX_H

#include "storage/sqlite/sqlite.h"

/* These limit a batch, and with it how long the application's write lock is held. */
enum { LII_OUTBOX_ROWS = 1024, LII_OUTBOX_BYTES = 1 << 20 };

/* The column order_key of the row whose id is the argument. The application may add that column at any time, or never. In
 * a table without it, the name refers to the enclosing query, where it is NULL. */
#define LII_OUTBOX_ORDER_KEY(id) \
    "(SELECT (SELECT order_key FROM lambdainvoke_outbox WHERE id = " id ") FROM (SELECT NULL AS order_key))"

/* The error of a held row begins with these words. */
#define LII_OUTBOX_HELD "waits for an earlier row with its order key"

/* A claimed row. Its texts are copies, so that no lock of the database is held while it is queued. */
typedef struct lii_outbox_row {
    int64_t id;
    li_slice claim;
    li_slice function;
    li_slice payload;
    li_slice unique_key;
    li_slice order_key; /* ptr is NULL if it has none */
    double run_at;      /* Unix seconds; 0: now; negative: invalid */
    int replaces;       /* 0 or 1; negative: invalid */
    li_store_change receipt;
    int is_queued;
    int is_held;    /* its error says that it waits for an earlier row with its order key */
    int is_large;   /* it could not be loaded, so only its ID is known, and it is the batch's only row */
    li_error error; /* its text is empty unless the row is invalid */
} lii_outbox_row;

/* The search for refused rows that can be queued by now (outbox_missing.c). */
typedef struct lii_outbox_review {
    int is_due;
    int is_first;     /* since the database was opened */
    int has_held;     /* some rows wait for an earlier one with their order key */
    uint64_t took_ns; /* for the steps of this review */
    uint64_t next_ns; /* when the held rows are reviewed again */
    int64_t next_id;
    size_t n_names;
    lii_buf names; /* of the functions that are still missing, each with a NUL */
} lii_outbox_review;

typedef struct lii_outbox {
    li_engine *engine;
    lii_sq *q;       /* its member outbox_db is our connection */
    char path[4096]; /* absolute */
    /* Every commit writes the database or this file. A rollback journal is not watched: it is written while the
     * application still needs the exclusive lock, which a read of ours would delay. */
    char wal_path[4096 + sizeof "-wal"];
    char queue_id[33];
    lii_sq_locking locking;
    const char *vfs;
    int has_table;
    sqlite3_stmt *previous_row; /* outbox_order.c; NULL between polls */
    int may_have_receipts;
    li_status warned;         /* the failure that was logged last */
    uint64_t busy_warning_ns; /* when a lock has lasted long enough for a warning; 0: the last poll met no lock */
    lii_outbox_review review;
    size_t n_rows;
    lii_outbox_row rows[LII_OUTBOX_ROWS];
} lii_outbox;

/* outbox_table.c. These return LI_E_BUSY if the application holds a lock for more than a moment. */
li_status lii_outbox_connect(lii_outbox *box,
                             li_error *err); /* opens the database and creates the table, if that is still needed */
void lii_outbox_disconnect(lii_outbox *box);
li_status lii_outbox_claim(lii_outbox *box, li_error *err); /* claims a batch of new rows, and reads it */
li_status lii_outbox_read(lii_outbox *box, li_error *err);  /* reads the rows that this queue has claimed */
li_status lii_outbox_settle(lii_outbox *box, li_error *err);
void lii_outbox_free_rows(lii_outbox *box);
int32_t lii_outbox_find_due(void *box, char *function, size_t size); /* see li_private_feeder */
li_status lii_outbox_result(lii_outbox *box, int rc, li_error *err); /* turns SQLite's status into ours */
li_status lii_outbox_error(sqlite3 *db, const char *path, int rc,
                           li_error *err); /* the same for a failure of any connection */
int lii_outbox_begin_writing(lii_outbox *box);
li_status lii_outbox_end_writing(lii_outbox *box, int rc, li_error *err);

/* outbox_missing.c */
void lii_outbox_note_missing(lii_outbox *box,
                             li_slice function); /* a row was refused, because this function is missing */
void lii_outbox_review_begin(lii_outbox *box);
li_status lii_outbox_review_step(lii_outbox *box, li_error *err); /* repeat it while review.is_due */

/* outbox_order.c. Call the first for each row of a batch in turn, when the earlier ones have their errors. */
li_status lii_outbox_hold_in_order(lii_outbox *box, lii_outbox_row *row, li_error *err);
/* Finds the last earlier row with the same function and order key. Returns SQLITE_ROW, SQLITE_DONE or an error. */
int lii_outbox_previous_row(lii_outbox *box, int64_t id, int64_t *previous_id, int *has_error);
void lii_outbox_order_end(lii_outbox *box); /* at the end of each poll */

/* outbox_large.c. After the first, a statement fails with SQLITE_TOOBIG in place of loading a value that is far too large
 * for a job. It returns the previous SQLITE_LIMIT_LENGTH, which the caller restores. */
int lii_outbox_limit_values(lii_outbox *box);
int lii_outbox_settle_large(lii_outbox *box, lii_outbox_row *row); /* in a transaction; returns SQLite's status */

#endif

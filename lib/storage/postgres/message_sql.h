/* message_sql.h - what the other files of this folder need from shared local queues and the leases of mappings: the
 * names of their statements, their tables, and the functions that connect them. postgres.h includes it; message.h has
 * the rest. */
#ifndef LII_STORAGE_POSTGRES_MESSAGE_SQL_H
#define LII_STORAGE_POSTGRES_MESSAGE_SQL_H

#include <libpq-fe.h>

#include <lambdainvoke/store.h>

#define LII_PG_MESSAGE_SQL_MAP(X) \
    X(NO_SORT) X(SEND) X(SEND_FIFO) X(SETTLE) X(RECEIVE) X(RECEIVE_FIFO) X(RECEIVED) X(PEEK) X(COUNT_MESSAGES) X(READY_QUEUES) X(NEXT_READY) \
    X(NET_DELETIONS) X(DROP_EXHAUSTED) \
    X(PURGE) X(PURGE_IDS) X(LAST_MESSAGE) X(MOVE) X(RELEASE) X(VACUUM_MESSAGES) X(OWNED) X(LOCK_QUEUE) X(ADOPT) X(ADOPT_ID) X(DROP_OWNED) X(HEAD) \
    X(EXPORT_MESSAGES) X(EXPORT_IDS) X(END_READER) X(NEW_READER) X(READER) X(GIVE_UP) X(OLD_READERS) X(CHECKPOINT)

enum { LII_PG_MESSAGE_CALLS = 3 }; /* statements that messages add to a commit */

struct lii_pg;
struct lii_pg_batch;

/* ---- message_sql.c, message_tables.c */
extern const char *const lii_pg_message_sql[]; /* by LII_PG_*; NULL for the statements of schema.c */
extern const char lii_pg_message_tables[], lii_pg_message_writing[], lii_pg_message_receiving[];

/* ---- message_commit.c; called with the turn */
li_status lii_pg_messages_add(struct lii_pg *q, struct lii_pg_batch *b);
/* results is NULL if they were lost */
void lii_pg_messages_committed(struct lii_pg *q, const struct lii_pg_batch *b, PGresult **results);

/* ---- message_watch.c */
/* Implements LII_CLUSTER_TABLE. */
li_status lii_pg_messages_open(struct lii_pg *q, void (*value)(void *user, const char *data, size_t len), void *user);
li_status lii_pg_messages_drive(struct lii_pg *q, int is_threaded);
void lii_pg_messages_free(struct lii_pg *q);

/* ---- message_rows.c */
/* Calls each with all messages and deduplication IDs, as rows of the table "message" of a store that is not shared. */
li_status lii_pg_messages_export(struct lii_pg *q, li_status (*each)(void *user, li_slice key, li_slice value),
                                 void *user, li_error *err);

#endif

/* db.h - an LMDB environment that has one owner, a size limit, and errors that the engine understands. queue.c and
 * store.c each have one. Functions that return int follow LMDB: the result is 0, an MDB_* code or an errno value. */
#ifndef EXAMPLES_LMDB_DB_H
#define EXAMPLES_LMDB_DB_H

#include <lambdainvoke/lambdainvoke.h>
#include <lmdb.h>

enum { DB_MAX_TABLES = 6, DB_MAX_KEY = 511 };

typedef struct database {
    char *folder;
    size_t max_bytes;
    int folder_fd; /* holds the lock */
    MDB_env *env;
    MDB_dbi tables[DB_MAX_TABLES]; /* in the order of the names that db_open got */
    unsigned n_tables;
} database;

li_status db_init(database *db, const char *folder, size_t max_bytes);
void db_fini(database *db);

/* Creates the folder and the tables if they are missing. Call db_close also after a failure. */
int db_open(database *db, const char *const *table_names, unsigned n_tables);
void db_close(database *db);

/* Ends a write transaction, which may be NULL if it could not begin. If rc is 0, the transaction is committed and
 * synced. Otherwise it is aborted. */
li_status db_end(const database *db, MDB_txn *txn, int rc, li_error *err);

/* The bytes in the pages of all tables, including the transaction's own changes. */
size_t db_used_bytes(const database *db, MDB_txn *txn);

/* Finds the first row whose key is not below *key. Both outputs are valid until the transaction's next change. */
int db_seek(MDB_txn *txn, MDB_dbi table, MDB_val *key, MDB_val *value);

/* Calls visit for each row from the key `from` on (NULL: from the first row), until it returns other than 0. visit
 * returns MDB_NOTFOUND to end the walk without an error. It must not change the table. */
typedef int (*db_visit)(void *user, MDB_txn *txn, MDB_val key, MDB_val value);
int db_walk(MDB_txn *txn, MDB_dbi table, const MDB_val *from, db_visit visit, void *user);

/* Converts LMDB's result to a status, and describes a failure in err, which may be NULL. */
li_status db_status(const database *db, int rc, li_error *err);

#endif

/* store.c - a durable store on LMDB, which implements li_store_ops.
 *
 * All rows are in one LMDB table. A key there is the length of the table's name, the name, and the row's key, so the
 * rows of a table are adjacent and sorted. The store needs no mutex, because LMDB runs one writer at a time, and gives
 * each reader a snapshot. */
#include <stdlib.h>
#include <string.h>

#include "backends.h"
#include "db.h"

typedef struct full_key {
    MDB_val val;
    unsigned char bytes[DB_MAX_KEY];
} full_key;

/* Returns 0 if the key is too long for LMDB. Such a row cannot exist. */
static int join_key(li_slice table, li_slice key, full_key *full)
{
    size_t len = 1 + table.len + key.len;

    if (table.len > UINT8_MAX || len > DB_MAX_KEY)
        return 0;
    full->bytes[0] = (unsigned char)table.len;
    if (table.len > 0)
        memcpy(full->bytes + 1, table.ptr, table.len);
    if (key.len > 0)
        memcpy(full->bytes + 1 + table.len, key.ptr, key.len);
    full->val = (MDB_val){ len, full->bytes };
    return 1;
}

static li_status store_get(void *self, li_slice table, li_slice key, void (*value)(void *, const char *, size_t),
                           void *user)
{
    database *db = self;
    MDB_txn *txn = NULL;
    MDB_val found;
    full_key full;
    int rc;

    if (!join_key(table, key, &full))
        return LI_E_NOT_FOUND;
    rc = mdb_txn_begin(db->env, NULL, MDB_RDONLY, &txn);
    if (rc == 0)
        rc = mdb_get(txn, db->tables[0], &full.val, &found);
    if (rc == 0)
        value(user, found.mv_data, found.mv_size);
    mdb_txn_abort(txn);
    return rc == MDB_NOTFOUND ? LI_E_NOT_FOUND : db_status(db, rc, NULL);
}

static int apply_change(const database *db, MDB_txn *txn, const li_store_change *change)
{
    MDB_val value = { change->value.len, "" };
    full_key full;
    int rc;

    if (!join_key(change->table, change->key, &full))
        return change->is_removal ? 0 : MDB_BAD_VALSIZE;
    if (change->is_removal) {
        rc = mdb_del(txn, db->tables[0], &full.val, NULL);
        return rc == MDB_NOTFOUND ? 0 : rc;
    }
    if (change->value.len > 0)
        value.mv_data = (void *)change->value.ptr;
    return mdb_put(txn, db->tables[0], &full.val, &value, 0);
}

/* A store that is full still accepts a write that adds nothing, so that rows can be removed. */
static int apply_changes(const database *db, MDB_txn *txn, const li_store_change *changes, size_t n)
{
    size_t bytes_before = db_used_bytes(db, txn);
    size_t bytes;
    int has_put = 0;

    for (size_t i = 0; i < n; i++) {
        int rc = apply_change(db, txn, &changes[i]);

        if (rc != 0)
            return rc;
        if (!changes[i].is_removal)
            has_put = 1;
    }
    bytes = db_used_bytes(db, txn);
    if (has_put && bytes > bytes_before && bytes > db->max_bytes)
        return MDB_MAP_FULL;
    return 0;
}

static li_status store_write(void *self, const li_store_change *changes, size_t n, li_error *err)
{
    database *db = self;
    MDB_txn *txn = NULL;
    int rc = mdb_txn_begin(db->env, NULL, 0, &txn);

    if (rc == 0)
        rc = apply_changes(db, txn, changes, n);
    return db_end(db, txn, rc, err);
}

typedef struct listing {
    int32_t (*each)(void *user, li_slice key, li_slice value);
    void *user;
    full_key prefix; /* of all keys of the table */
} listing;

static int list_row(void *user, MDB_txn *txn, MDB_val key, MDB_val value)
{
    listing *l = user;
    size_t prefix_len = l->prefix.val.mv_size;
    li_slice row_key;
    li_slice row_value = { value.mv_data, value.mv_size };

    (void)txn;
    if (key.mv_size < prefix_len || memcmp(key.mv_data, l->prefix.bytes, prefix_len) != 0)
        return MDB_NOTFOUND;
    row_key = (li_slice){ (const char *)key.mv_data + prefix_len, key.mv_size - prefix_len };
    return l->each(l->user, row_key, row_value) == 0 ? 0 : MDB_NOTFOUND;
}

static li_status store_each(void *self, li_slice table, int32_t (*each)(void *, li_slice, li_slice), void *user)
{
    database *db = self;
    listing l = { .each = each, .user = user };
    MDB_txn *txn = NULL;
    int rc;

    if (!join_key(table, (li_slice){ NULL, 0 }, &l.prefix))
        return LI_OK;
    rc = mdb_txn_begin(db->env, NULL, MDB_RDONLY, &txn);
    if (rc == 0)
        rc = db_walk(txn, db->tables[0], &l.prefix.val, list_row, &l);
    mdb_txn_abort(txn);
    return db_status(db, rc, NULL);
}

static li_status store_open(void *self, const li_store_host *host, li_error *err)
{
    static const char *const table_names[] = { "rows" };
    int rc = db_open(self, table_names, 1);

    (void)host;
    if (rc != 0)
        db_close(self);
    return db_status(self, rc, err);
}

static void store_close(void *self)
{
    db_close(self);
}

static void store_free(void *self)
{
    db_fini(self);
    free(self);
}

static const li_store_ops store_ops = {
    .size = sizeof store_ops,
    .version = 1,
    .caps = LI_STORE_DURABLE,
    .name = "lmdb",
    .open = store_open,
    .get = store_get,
    .write = store_write,
    .each = store_each,
    .close = store_close,
    .free = store_free,
};

li_status lmdb_store_new(const char *folder, size_t max_bytes, li_store *store)
{
    database *db = malloc(sizeof *db);
    li_status status = db ? db_init(db, folder, max_bytes) : LI_E_NOMEM;

    if (status != LI_OK) {
        free(db);
        return status;
    }
    *store = (li_store){ &store_ops, db };
    return LI_OK;
}

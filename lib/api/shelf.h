/* shelf.h - where the API keeps files that came with requests: the code of functions and layers. In a directory, in
 * memory, or in the database of a cluster (packages.h).
 *
 * A name is written whole or not at all, and read as often as one likes; any thread may ask. What lies here is never
 * run by this part, and no path comes from a request: names are made of hashes. */
#ifndef LII_API_SHELF_H
#define LII_API_SHELF_H

#include <pthread.h>

#include <lambdainvoke/store.h>

#include "base/buf.h"
#include "base/io.h"
#include "base/table.h"

enum { LII_SHELF_NAME = 72 };

typedef struct lii_shelf {
    char *directory; /* NULL: in memory */
    li_store shared; /* ops NULL: this is no cluster. In a cluster, files has only the names of the last sweep */
    lii_io io;
    uint64_t limit; /* bytes in all */
    struct {
        pthread_mutex_t lock;
        uint64_t bytes;
        lii_table files; /* by name: what lies in memory, or how long the file is */
    } locked;
} lii_shelf;

/* The file name of code with this hash. It is safe in a URL too. */
void lii_code_name(const char *hash, char out[LII_SHELF_NAME]);
void lii_code_hash_of(const char *name, char out[LII_SHELF_NAME]); /* the reverse */

/* Make one, or take over what lies in a directory, which is made when it is not there. */
li_status lii_shelf_open(lii_shelf *shelf, li_slice directory, const li_store *shared, li_error *err);
void lii_shelf_close(lii_shelf *shelf);
/* Store a file, unless one has this name already. With is_trusted, a shelf in memory may grow as large as one on disk.
 * Errors: LI_E_FULL, LI_E_IO, LI_E_NOSPC, LI_E_NOMEM. */
li_status lii_shelf_put(lii_shelf *shelf, const char *name, const char *data, size_t len, int is_trusted,
                        li_error *err);
/* one that may be there */
li_status lii_shelf_replace(lii_shelf *shelf, const char *name, const char *data, size_t len, li_error *err);
li_status lii_shelf_get(lii_shelf *shelf, const char *name, lii_buf *out); /* appended. LI_E_NOT_FOUND */
/* Whether a file is there, for a change that is about to use it. len: of its bytes; may be NULL. */
int lii_shelf_has(lii_shelf *shelf, const char *name, size_t *len);
int lii_shelf_has_kept(lii_shelf *shelf, const char *name); /* after a sweep; never asks a database */
/* Remove all that was not marked since the last time. In a cluster, lii_shelf_collect then does so in the database. */
void lii_shelf_mark(lii_shelf *shelf, const char *name);
void lii_shelf_sweep(lii_shelf *shelf);
void lii_shelf_collect(lii_shelf *shelf, uint64_t now_ms);
uint64_t lii_shelf_bytes(lii_shelf *shelf);

#endif

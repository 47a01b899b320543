/* unpack.h - the code of functions as folders of files, unpacked when a program is to run it.
 *
 * They live as long as this process: below a folder of its own, which is removed with the last that uses it, or by a
 * later process when this one could not. In it each package has a folder by its hash, there whole or not at all. */
#ifndef LII_API_UNPACK_H
#define LII_API_UNPACK_H

#include "api/shelf.h"

/* ---- unpack.c */

/* Unpack a zip into a new folder, which is there whole or not at all. LI_E_CORRUPT, LI_E_INVALID, LI_E_NOSPC and others
 * with a text. */
li_status lii_unpack(const char *path, const char *zip, size_t len, li_error *err);
void lii_unpack_remove(const char *path);              /* a folder with all in it; links are not followed */
li_status lii_unpack_failed(int error, li_error *err); /* a number of errno.h */

/* ---- unpacked.c */

typedef struct lii_unpacked lii_unpacked;

/* directory: where the folder of this process is made, with the first package; empty: where temporary files are. NULL:
 * no memory */
lii_unpacked *lii_unpacked_new(li_slice directory);
void lii_unpacked_free(lii_unpacked *all); /* what still runs keeps its files */
/* Remove what nobody uses and has no package on the shelf any more; what is used goes with its last user. */
void lii_unpacked_sweep(lii_unpacked *all, lii_shelf *shelf);

#endif

/* zip.h - writes an uncompressed zip archive in memory. The same files in the same order always give the same bytes. */
#ifndef LII_BASE_ZIP_H
#define LII_BASE_ZIP_H

#include "base/buf.h"

typedef struct lii_zip {
    lii_buf out; /* the archive, after lii_zip_end */
    lii_buf directory;
    size_t n_files;
    int is_private; /* the next entries are marked for lii_zip_copy_public */
} lii_zip;

void lii_zip_init(lii_zip *zip, const li_allocator *allocator);
void lii_zip_add(lii_zip *zip, const char *name, li_slice content, int is_executable);
void lii_zip_add_folder(lii_zip *zip, const char *name); /* name ends in a slash. Only empty folders need an entry */
void lii_zip_add_link(lii_zip *zip, const char *name, const char *target);
/* Errors: LI_E_NOMEM; LI_E_TOO_LARGE it has more than 65,534 files or 4 GiB. */
li_status lii_zip_end(lii_zip *zip, const char *comment);
/* Adds those entries of an archive that are not marked as private. Returns 0 if it has no marked entry, or was not
 * written by these functions; zip is then of no use. */
int lii_zip_copy_public(lii_zip *zip, li_slice archive);
void lii_zip_fini(lii_zip *zip);

#endif

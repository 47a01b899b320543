/* packages.h - the code packages of a cluster. They are rows of the store that all its servers share, and are named by
 * their hash.
 *
 * The table "package" has the bytes, in chunks. "package-info" has one row for each package: its size, whether the
 * upload is complete, and since when nothing has used it. Changes are made only by configuration calls, which a cluster
 * runs one at a time. */
#ifndef LII_API_PACKAGES_H
#define LII_API_PACKAGES_H

#include <lambdainvoke/store.h>

#include "base/buf.h"

li_status lii_packages_put(const li_store *store, const char *name, const char *data, size_t len, li_error *err);
/* Appends a package to out. LI_E_NOT_FOUND: it is not there, or not all of it. */
li_status lii_packages_get(const li_store *store, const char *name, lii_buf *out);
/* Returns LI_OK and the size if a package is complete, and counts it as used from then on. */
li_status lii_packages_claim(const li_store *store, const char *name, size_t *len);
/* Notes the packages for which is_used returns 0, and removes those that were unused ten minutes ago too. Servers that
 * have not seen a change yet can still fetch the old code meanwhile. */
void lii_packages_collect(const li_store *store, uint64_t now_ms, int (*is_used)(void *user, const char *name),
                          void *user);
uint64_t lii_packages_bytes(const li_store *store); /* of those that are used */

#endif

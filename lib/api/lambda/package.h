/* package.h - zips with the code of functions: looked at, never run here. */
#ifndef LII_API_LAMBDA_PACKAGE_H
#define LII_API_LAMBDA_PACKAGE_H

#include <lambdainvoke/status.h>

#include "base/os.h"

enum { LII_SHA256_TEXT = 45, LII_UNZIPPED_MAX = 262144000 };

/* Check that a zip can be unpacked as it says: whole, of bounded size, with names that stay below its folder (REL-81,
 * INV-621). LI_E_INVALID, LI_E_CORRUPT with a text for the client; LI_E_NOTSUP this library was built without minizip
 * or nettle. */
li_status lii_package_check(const char *zip, size_t len, li_error *err);
/* What takes the files of a zip, in its order and piece by piece: at is 0 for the first piece, and an empty file has
 * one without bytes. Of a folder nothing but its first piece comes, of a link its target. 0, or a number of errno.h:
 * the zip is read no further. */
typedef struct lii_package_sink {
    int (*put)(void *user, const char *path, mode_t mode, const char *data, size_t len, uint64_t at);
    void *user;
    int (*wants)(void *user, const char *path); /* other files are neither read nor checked; NULL: all are wanted */
} lii_package_sink;
/* The same check, and what is unpacked goes to sink. What came before an error has to be thrown away. */
li_status lii_package_read(const char *zip, size_t len, const lii_package_sink *sink, li_error *err);
/* The sum of the sizes of the files in a checked zip. It reads only the central directory. */
uint64_t lii_package_unzipped_size(const char *zip, size_t len);
/* The base64 of its SHA-256. */
void lii_package_hash(const char *zip, size_t len, char out[LII_SHA256_TEXT]);

#endif

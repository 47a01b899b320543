/* private.h - functions that one of our libraries exports only to our other libraries, the server and the packages.
 *
 * They are no part of a release: this header is not installed, the manual does not describe them, and any version may
 * change or remove them. Declare such a function here with LI_API and a name that begins with li_private_, and list it
 * in its library's symbols.txt with the version "private". It then gets the version node li_private_VERSION, so the
 * loader refuses to mix libraries of different versions. tests/house/symbols.sh checks these rules. */
#ifndef LII_BASE_PRIVATE_H
#define LII_BASE_PRIVATE_H

#include <lambdainvoke/types.h>

#endif

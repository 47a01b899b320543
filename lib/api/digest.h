/* digest.h - finishes a hash with any version of Nettle. The digest functions of Nettle 4 no longer take the digest's
 * length. */
#ifndef LII_API_DIGEST_H
#define LII_API_DIGEST_H

#include <nettle/version.h>

#if NETTLE_VERSION_MAJOR >= 4
#define LII_DIGEST(function, context, length, out) function(context, out)
#else
#define LII_DIGEST(function, context, length, out) function(context, length, out)
#endif

#endif

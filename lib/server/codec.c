/* codec.c - the hashes that events of queues carry (md5OfBody), by GnuTLS where it is there. */
#include "server/server.h"

#ifdef SERVER_TLS
#include <gnutls/crypto.h>

static void md5(const void *data, size_t len, uint8_t digest[16])
{
    gnutls_hash_fast(GNUTLS_DIG_MD5, data, len, digest);
}

const li_codec *codec_of_events(void)
{
    static const li_codec codec = { sizeof codec, md5 };

    return &codec;
}
#else
const li_codec *codec_of_events(void)
{
    return li_codec_builtin();
}
#endif

/* codec.c - the library's own hashes, which an engine uses unless its options give others. */
#include <lambdainvoke/engine.h>

#include "base/md5.h"

const li_codec *li_codec_builtin(void)
{
    static const li_codec codec = { sizeof codec, lii_md5 };

    return &codec;
}

/* codec.c - the library's own hashes, for embedders that have none to give to an engine. */
#include <lambdainvoke/engine.h>

#include "base/md5.h"

const li_codec *li_codec_builtin(void)
{
    static const li_codec codec = { sizeof codec, lii_md5 };

    return &codec;
}

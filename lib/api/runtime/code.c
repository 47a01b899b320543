/* code.c - extracts a zip file for a server that starts runtimes. */
#include <lambdainvoke/runtime.h>

#include "api/unpack.h"
#include "base/error.h"

li_status li_code_unpack(const char *zip, size_t len, const char *folder, li_error *err)
{
    if (zip && folder)
        return lii_unpack(folder, zip, len, err);
    return lii_is_null(err, "zip or folder");
}

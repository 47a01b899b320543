/* modules.c - shared objects with handlers. */
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>

#include "server/common/common.h"

/* A name without a slash is a file here, not one of the system's libraries. */
int module_load(const char *file, li_module *module)
{
    char path[4096];
    void *handle, *symbol = NULL;

    snprintf(path, sizeof path, "%s%s", strchr(file, '/') ? "" : "./", file);
    handle = dlopen(path, RTLD_NOW | RTLD_LOCAL);
    if (handle)
        symbol = dlsym(handle, LI_MODULE_SYMBOL);
    if (!symbol) {
        log_line(LI_LOG_ERROR, "cannot load the module %s: %s", file, dlerror());
        return -1;
    }
    memcpy(module, &symbol, sizeof symbol);      /* C has no conversion from an object to a function */
    return 0;
}

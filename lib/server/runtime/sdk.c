/* sdk.c - the folders of --sdk, which stand for the SDKs that AWS's runtimes include. variables.c puts them at the end
 * of the search paths, and a process's output comes here for advice on a missing package. */
#include <stdio.h>
#include <string.h>

#include "server/runtime/runtime.h"

enum { PACKAGE_NAME_MAX = 214 }; /* as in npm */

const char *sdk_find(const process_spec *of)
{
    const server_options *o = &of->context->options;

    return command_find_option(o->sdks, o->n_sdks, of->runtime);
}

/* Copies the name of the SDK's package that Node.js has not found. Returns 0 if the output has no such error. */
static int read_missing_package(const char *output, size_t len, char name[PACKAGE_NAME_MAX + 1])
{
    static const char *const errors[] = { "find module '@aws-sdk/", "find package '@aws-sdk/", "find module 'aws-sdk",
                                          "find package 'aws-sdk" };

    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        const char *at = memmem(output, len, errors[i], strlen(errors[i]));
        size_t start = strcspn(errors[i], "'") + 1;
        size_t end = strlen(errors[i]) - start;

        if (!at)
            continue;
        at += start;
        snprintf(name, PACKAGE_NAME_MAX + 1, "%.*s", (int)(output + len - at), at);
        if (name[0] == '@')
            end += strspn(name + end, "abcdefghijklmnopqrstuvwxyz0123456789-");
        if (name[end] != '\'' && name[end] != '/')
            continue;
        name[end] = '\0';
        return 1;
    }
    return 0;
}

void sdk_advise(runtimes *all, const char *folder, const char *output, size_t len)
{
    char name[PACKAGE_NAME_MAX + 1];
    lii_buf text;

    if (!read_missing_package(output, len, name))
        return;
    lii_buf_init(&text, &lii_malloc_allocator);
    if (name[0] == '@')
        lii_buf_addf(&text, "AWS's runtimes include %s from nodejs18.x on", name);
    else
        lii_buf_add_z(&text, "AWS's runtimes include aws-sdk only up to nodejs16.x");
    lii_buf_add_z(&text, ", and it is not installed here. For such a runtime, run `npm install ");
    if (folder) {
        lii_buf_add_z(&text, "--prefix ");
        lii_buf_add_shell_word(&text, folder, (size_t)(strrchr(folder, '/') - folder));
    } else {
        lii_buf_add_z(&text, "-g");
    }
    lii_buf_addf(&text, " %s`", name);
    if (lii_buf_add_byte(&text, '\0') == LI_OK)
        machine_notice(all, LI_LOG_WARN, text.data);
    lii_buf_fini(&text);
}

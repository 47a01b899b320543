/* missing.c - finds out whether a function of a template lacks a layer or its handler's file, without starting it. A
 * deployment lists such functions, and code.c lets their events wait. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/runtime/runtime.h"

/* The files from which a runtime can load a handler. */
typedef struct handler_file {
    char name[300];
    const char *const *extensions;
    const char *subfolders[4]; /* of the code or a layer, besides its root; the last is NULL */
    char versioned[100];       /* the subfolder whose name has the runtime's version */
    const char *variable;      /* an environment variable with more folders; "": none */
} handler_file;

/* NULL: the layer does not come from the template. */
static const local_code *find_local_layer(runtimes *all, const cJSON *layer)
{
    const char *arn = cJSON_IsString(layer) ? layer->valuestring : member_text(layer, "Arn");

    return layer_given(&all->context->options, arn) ? NULL : local_code_find(all, arn);
}

/* Functions run without a layer that is in S3, which has no path. Without --keep-going, they also run without one whose
 * build has failed. */
const local_code *local_code_find_missing_layer(runtimes *all, const cJSON *function)
{
    const cJSON *each;

    if (!all->context->options.keeps_going)
        return NULL;
    cJSON_ArrayForEach(each, cJSON_GetObjectItemCaseSensitive(function, "Layers")) {
        const local_code *layer = find_local_layer(all, each);

        if (layer && layer->missing[0] && layer->path[0] && !layer->folder[0])
            return layer;
    }
    return NULL;
}

static void describe_python_file(handler_file *file, const char *runtime, const char *handler)
{
    static const char *const extensions[] = { ".py", "", ".pyc", ".so", NULL };

    *file = (handler_file){ .extensions = extensions,
                            .subfolders = { "python", file->versioned },
                            .variable = "PYTHONPATH" };
    snprintf(file->versioned, sizeof file->versioned, "python/lib/%.40s/site-packages", runtime);
    snprintf(file->name, sizeof file->name, "%.*s", (int)(strrchr(handler, '.') - handler), handler);
    for (char *dot = file->name; (dot = strchr(dot, '.')) != NULL;)
        *dot = '/';
}

/* The name of the export may have dots, and so may the folders. */
static void describe_node_file(handler_file *file, const char *runtime, const char *handler)
{
    static const char *const extensions[] = { ".js", ".mjs", ".cjs", "", NULL };
    const char *slash = strrchr(handler, '/');
    const char *end = strchrnul(slash ? slash : handler, '.');

    *file = (handler_file){ .extensions = extensions,
                            .subfolders = { "node_modules", "nodejs/node_modules", file->versioned },
                            .variable = "NODE_PATH" };
    snprintf(file->versioned, sizeof file->versioned, "nodejs/node%ld/node_modules",
             strtol(runtime + strlen("nodejs"), NULL, 10));
    snprintf(file->name, sizeof file->name, "%.*s", (int)(end - handler), handler);
}

/* Returns 0 if the file is not known. */
static int describe_file(handler_file *file, const char *runtime, const char *handler)
{
    static const char *const no_extension[] = { "", NULL };
    int is_module = handler[0] != '/' && strchr(handler, '.');

    *file = (handler_file){ .extensions = no_extension, .variable = "" };
    if (command_is_in_package(runtime))
        snprintf(file->name, sizeof file->name, "%s", strcmp(runtime, "go1.x") == 0 ? handler : "bootstrap");
    else if (is_module && strncmp(runtime, "python", 6) == 0)
        describe_python_file(file, runtime, handler);
    else if (is_module && strncmp(runtime, "nodejs", 6) == 0)
        describe_node_file(file, runtime, handler);
    return file->name[0] != '\0';
}

static int is_in_folder(const handler_file *file, const char *folder, const char *subfolder)
{
    for (const char *const *extension = file->extensions; folder[0] && *extension; extension++) {
        if (lii_path_exists("%s/%s/%s%s", folder, subfolder, file->name, *extension))
            return 1;
    }
    return 0;
}

/* Only folders are searched, so a zip file may have anything. */
static int may_be_in_code(const handler_file *file, const local_code *code)
{
    if (!code || !code->folder[0] || code->is_bundle)
        return 1;
    if (is_in_folder(file, code->folder, ".") || is_in_folder(file, code->packages, "."))
        return 1;
    for (const char *const *subfolder = file->subfolders; *subfolder; subfolder++)
        if (is_in_folder(file, code->folder, *subfolder) || is_in_folder(file, code->packages, *subfolder))
            return 1;
    return 0;
}

/* A wrapper script or a command of --runtime may read the handler in its own way. */
int local_code_lacks_handler(runtimes *all, const local_code *code, const cJSON *function)
{
    const cJSON *environment = cJSON_GetObjectItemCaseSensitive(function, "Environment");
    const cJSON *variables = cJSON_GetObjectItemCaseSensitive(environment, "Variables");
    const char *runtime = member_text(function, "Runtime");
    const cJSON *layer;
    handler_file file;

    if (command_given(&all->context->options, runtime) || member_text(variables, "AWS_LAMBDA_EXEC_WRAPPER")[0])
        return 0;
    if (!describe_file(&file, runtime, member_text(function, "Handler")))
        return 0;
    if (member_text(variables, file.variable)[0] || may_be_in_code(&file, code))
        return 0;
    cJSON_ArrayForEach(layer, cJSON_GetObjectItemCaseSensitive(function, "Layers")) {
        if (may_be_in_code(&file, find_local_layer(all, layer)))
            return 0;
    }
    return 1;
}

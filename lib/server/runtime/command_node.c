/* command_node.c - the command of a Node.js function, for command.c. It runs aws-lambda-ric if that is installed, and
 * otherwise scripts/client.cjs. Both get scripts/preload.cjs first. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/runtime/debug.h"

#define NODE_CLIENT "aws-lambda-ric"

/* The package.json of a folder; NULL if the file is missing or is not JSON. */
static cJSON *read_package(const char *folder)
{
    char path[PATH_TEXT + sizeof "/package.json"];

    snprintf(path, sizeof path, "%s/package.json", folder);
    return read_json_file(path);
}

/* out: the folder of the client's package. */
static int is_client_in(const char *folder, size_t len, const char *more, char out[PATH_TEXT])
{
    int n = snprintf(out, PATH_TEXT, "%.*s%s/" NODE_CLIENT "/package.json", (int)len, folder, more);

    if (len == 0 || n >= PATH_TEXT || access(out, R_OK) != 0)
        return 0;
    *strrchr(out, '/') = '\0';
    return 1;
}

/* Append the client's executable to its folder. Only "bin" of its package.json says where that is: it has moved between
 * versions. */
static int add_client_script(char path[PATH_TEXT])
{
    cJSON *package = read_package(path);
    const cJSON *bin = cJSON_GetObjectItemCaseSensitive(package, "bin");
    const char *script =
        cJSON_GetStringValue(cJSON_IsObject(bin) ? cJSON_GetObjectItemCaseSensitive(bin, NODE_CLIENT) : bin);
    size_t len = strlen(path);
    int is_there = script && (size_t)snprintf(path + len, PATH_TEXT - len, "/%s", script) < PATH_TEXT - len &&
                   access(path, R_OK) == 0;

    if (!is_there)
        path[len] = '\0';
    cJSON_Delete(package);
    return is_there;
}

/* npm's global packages are in PREFIX/lib/node_modules, and their executables in PREFIX/bin. */
static int is_client_beside(const char *executable, char out[PATH_TEXT])
{
    char path[PATH_TEXT];
    size_t n = machine_find(executable, path);
    size_t tail = strlen("/bin/") + strlen(executable);

    return n > tail && is_client_in(path, n - tail, "/lib/node_modules", out);
}

/* With the function, where NODE_PATH says, or where `npm install -g` has put it. */
static int find_node_client(const process_spec *of, char out[PATH_TEXT])
{
    const char *folder = getenv("NODE_PATH");

    if (is_client_in(of->folder, strlen(of->folder), "/node_modules", out))
        return 1;
    if (!folder)
        folder = "";
    for (; *folder; folder = machine_next_folder(folder)) {
        size_t len = strcspn(folder, ":");

        if (is_client_in(folder, len, "", out))
            return 1;
    }
    return is_client_beside(NODE_CLIENT, out) || is_client_beside("node", out) ||
           is_client_in("/usr/local", 10, "/lib/node_modules", out) ||
           is_client_in("/usr", 4, "/lib/node_modules", out);
}

/* Distributions that have several versions name them node22 or node-22. */
static int find_node(const process_spec *of, char out[PATH_TEXT])
{
    char plain[20], dashed[20];

    snprintf(plain, sizeof plain, "node%d", atoi(of->runtime + 6));
    snprintf(dashed, sizeof dashed, "node-%d", atoi(of->runtime + 6));
    return machine_find(plain, out) || machine_find(dashed, out) || machine_find("node", out);
}

int command_find_node(const process_spec *of, char out[PATH_TEXT])
{
    if (!find_node(of, out))
        return 0;
    machine_probe_node(of->all, out);
    return 1;
}

void command_node_packages(const process_spec *of, char out[PATH_TEXT])
{
    size_t n;

    if (find_node_client(of, out)) {
        *strrchr(out, '/') = '\0';
        return;
    }
    if (machine_find("node", out))
        machine_probe_node(of->all, out);
    else
        out[0] = '\0';
    n = strlen(out);
    if (n < 9 || n > PATH_TEXT - 20 || strcmp(out + n - 9, "/bin/node") != 0)
        out[0] = '\0';
    else if (strcmp(out, "/usr/bin/node") == 0 && access("/usr/lib/node_modules", F_OK) != 0)
        strcpy(out, "/usr/local/lib/node_modules"); /* where Debian's npm installs */
    else
        strcpy(out + n - 9, "/lib/node_modules");
}

int command_node_find_source_map(const process_spec *of, char path[2 * PATH_TEXT])
{
    static const char *const extensions[] = { "js", "mjs", "cjs" };
    const char *slash = strrchr(of->handler, '/');
    const char *name = slash ? slash + 1 : of->handler;
    int len = (int)(name + strcspn(name, ".") - of->handler);

    for (size_t i = 0; of->is_bundle && i < sizeof extensions / sizeof extensions[0]; i++) {
        snprintf(path, 2 * PATH_TEXT, "%s/%.*s.%s.map", of->folder, len, of->handler, extensions[i]);
        if (access(path, F_OK) == 0)
            return 1;
    }
    return 0;
}

/* At the first stack trace, Node.js decodes the whole map, which takes about 35 times the size of its file. */
uint64_t command_node_source_map_bytes(const process_spec *of)
{
    char path[2 * PATH_TEXT];
    struct stat info;

    if (!command_node_find_source_map(of, path) || stat(path, &info) != 0)
        return 0;
    return 40 * (uint64_t)info.st_size;
}

/* The options are those of AWS's runtime. Without its heap sizes, V8 collects garbage only after a small function has
 * exceeded its memory. */
static char **add_node_options(const process_spec *of, char **arguments)
{
    unsigned new_space_mb = of->info.memory_mb / 10;
    unsigned source_map_mb = (unsigned)(command_node_source_map_bytes(of) >> 20);

    arguments = list_add(arguments, "--expose-gc");
    arguments = list_add(arguments, "--max-http-header-size=81920");
    arguments = list_add(arguments, "--max-semi-space-size=%u", new_space_mb / 2);
    return list_add(arguments, "--max-old-space-size=%u", of->info.memory_mb - new_space_mb + source_map_mb);
}

/* AWS turns off a feature of Node.js, unless NODE_OPTIONS turns it on. features: the NODE_CAN_* flags. */
static char **add_restrictions(const process_spec *of, char **arguments, int features)
{
    const char *given = variables_given(of, "NODE_OPTIONS");

    if (of->context->options.is_lenient)
        return arguments;
    if (features & NODE_CAN_REQUIRE_MODULE && !strstr(given, "--experimental-require-module"))
        arguments = list_add(arguments, "--no-experimental-require-module");
    if (features & NODE_CAN_DETECT_MODULE && !strstr(given, "--experimental-detect-module"))
        arguments = list_add(arguments, "--no-experimental-detect-module");
    return arguments;
}

/* --inspect-brk also stops at the first line of the runtime client. */
static const char *choose_inspect_option(const process_spec *of, int features)
{
    if (!of->context->options.waits_for_debugger)
        return "--inspect";
    return features & NODE_CAN_WAIT_FOR_DEBUGGER ? "--inspect-wait" : "--inspect-brk";
}

int command_node(const process_spec *of, char ***arguments, char *why, size_t size)
{
    char node[PATH_TEXT], client[PATH_TEXT];
    int has_client = !of->is_replay && find_node_client(of, client);
    int features;

    if (!find_node(of, node)) {
        snprintf(why, size,
                 "node was not found on PATH: install it, or start lambdainvoked with --runtime '%s=COMMAND'",
                 of->runtime);
        return -1;
    }
    if (has_client && !add_client_script(client)) {
        snprintf(
            why, size,
            "The executable named by package.json in %.2000s is missing: install aws-lambda-ric again, or remove it",
            client);
        return -1;
    }
    if (!has_client)
        snprintf(client, sizeof client, "%.4000s/%s", of->runtime_dir, of->is_replay ? "replay.mjs" : "client.cjs");
    features = machine_probe_node(of->all, node);
    *arguments = add_node_options(of, list_add(*arguments, "%s", node));
    if (of->debug_port)
        *arguments =
            list_add(*arguments, "%s=%s:%u", choose_inspect_option(of, features), debugger_address(of), of->debug_port);
    *arguments = add_restrictions(of, *arguments, features);
    if (of->is_bundle)
        *arguments = list_add(*arguments, "--enable-source-maps");
    *arguments = list_add(*arguments, "--require=%s/preload.cjs", of->runtime_dir);
    *arguments = list_add(*arguments, "%s", client);
    return 0;
}

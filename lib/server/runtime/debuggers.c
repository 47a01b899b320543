/* debuggers.c - the debuggers of --debug: which one a runtime has, how an editor reaches it, and whether a client is
 * attached. debug.c and command.c call it. The options for Node.js, Python and Java are in command_*.c. */
#include <arpa/inet.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/file.h"
#include "server/runtime/debug.h"

#define STATE_ESTABLISHED "01"
#define STATE_LISTEN "0A"

static const debugger debuggers[] = {
    { "nodejs*", "the inspector", 9229, "node", 0 },
    { "python3*", "debugpy", 5678, "debugpy", 0 },
    { "java*", "JDWP", 5005, "java", 0 },
    { "provided*", "Delve", 2345, "go", 1 },
    { "go1.x", "Delve", 2345, "go", 1 },
};

const debugger *debugger_find(const server_options *o, const char *runtime)
{
    size_t i;

    if (command_given(o, runtime))
        return NULL;
    for (i = 0; i < sizeof debuggers / sizeof debuggers[0]; i++)
        if (fnmatch(debuggers[i].runtimes, runtime, 0) == 0)
            return &debuggers[i];
    return NULL;
}

const char *debugger_address(const process_spec *of)
{
    return listen_address(&of->context->options, "127.0.0.1");
}

/* ---- Delve */

static int is_go_program(const char *path)
{
    static const char mark[] = "\xff Go buildinf:";
    const char *why;
    size_t len = 0;
    char *bytes = lii_file_read_package(path, &len, &why);
    int is = bytes && memmem(bytes, len, mark, sizeof mark - 1);

    free(bytes);
    return is;
}

/* `go install` puts it into a folder that is often not on PATH. */
static int find_delve(char out[PATH_TEXT])
{
    const char *home = getenv("HOME");

    if (machine_find("dlv", out))
        return 1;
    return home && snprintf(out, PATH_TEXT, "%s/go/bin/dlv", home) < PATH_TEXT && access(out, X_OK) == 0;
}

int debugger_add_delve(const process_spec *of, const char *program, char ***arguments, char *why, size_t size)
{
    char delve[PATH_TEXT];

    if (!is_go_program(program)) {
        snprintf(why, size, "%.2000s is not a Go program: start it under your own debugger, with --attach", program);
        return -1;
    }
    if (!find_delve(delve)) {
        snprintf(why, size, "dlv was not found on PATH: run `go install github.com/go-delve/delve/cmd/dlv@latest`");
        return -1;
    }
    *arguments = list_add(list_add(list_add(*arguments, "%s", delve), "exec"), "--headless");
    *arguments =
        list_add(list_add(*arguments, "--listen=%s:%u", debugger_address(of), of->debug_port), "--api-version=2");
    *arguments = list_add(list_add(*arguments, "--accept-multiclient"), "--check-go-version=false");
    if (!of->context->options.waits_for_debugger)
        *arguments = list_add(*arguments, "--continue");
    return 0;
}

static int is_traced(const char *pid)
{
    char path[300], status[2000];
    const char *tracer;
    int64_t n;

    snprintf(path, sizeof path, "/proc/%s/status", pid);
    n = lii_file_read_start(path, status, sizeof status - 1);
    status[n > 0 ? n : 0] = '\0';
    tracer = strstr(status, "\nTracerPid:");
    return tracer && strtol(tracer + strlen("\nTracerPid:"), NULL, 10) != 0;
}

int debugger_has_tracee(pid_t session)
{
    int has = 0;
    walk w;

    if (walk_open(&w, "/proc") < 0)
        return 1;
    while (!has && walk_next(&w)) {
        pid_t pid = (pid_t)strtol(w.name, NULL, 10);

        has = pid > 0 && getsid(pid) == session && is_traced(w.name);
    }
    walk_close(&w);
    return has;
}

/* ---- VS Code */

/* The functions below get the folder in which the process sees the editor's files as `mounted`, or NULL if both have
 * the same paths. */
#define WORKSPACE "${workspaceFolder}"

static void add_python_paths(cJSON *entry, const char *mounted)
{
    cJSON *mapping;

    if (!mounted)
        return;
    mapping = lii_doc_append(lii_doc_add_array(entry, "pathMappings"), cJSON_CreateObject());
    lii_doc_add_string(mapping, "localRoot", WORKSPACE);
    lii_doc_add_string(mapping, "remoteRoot", mounted);
}

static int is_inside(const char *folder, size_t len, const char *path)
{
    return strncmp(path, folder, len) == 0 && strchr("/", path[len]);
}

/* A source map names its sources relative to the bundle's folder, and VS Code matches that text. */
static void add_source_map_paths(cJSON *entry, const char *bundle, const char *mounted)
{
    size_t len = strlen(bundle);
    lii_buf pattern;

    lii_buf_init(&pattern, &lii_malloc_allocator);
    while (len > 0 && !is_inside(bundle, len, mounted)) {
        lii_buf_add_z(&pattern, "../");
        do
            len--;
        while (len > 0 && bundle[len] != '/');
    }
    if (mounted[len])
        lii_buf_addf(&pattern, "%s/", mounted + len + 1);
    lii_buf_add_z(&pattern, "*");
    if (lii_buf_add_byte(&pattern, '\0') == LI_OK)
        lii_doc_add_string(lii_doc_add_object(entry, "sourceMapPathOverrides"), pattern.data, WORKSPACE "/*");
    lii_buf_fini(&pattern);
}

static void add_node_paths(cJSON *entry, const process_spec *of, const char *mounted)
{
    lii_doc_add(entry, "resolveSourceMapLocations", cJSON_CreateNull()); /* also outside the workspace */
    if (!mounted)
        return;
    lii_doc_add_string(entry, "localRoot", WORKSPACE);
    lii_doc_add_string(entry, "remoteRoot", mounted);
    if (of->is_bundle)
        add_source_map_paths(entry, of->folder, mounted);
}

/* An unpacked package is a copy of the editor's files, and a container has the project's folder under another name. */
static const char *find_mounted(const process_spec *of, char folder[PATH_TEXT])
{
    if (of->is_unpacked)
        return of->task_root;
    return of->context->options.is_container ? getcwd(folder, PATH_TEXT) : NULL;
}

char *debugger_make_launch_entry(const debugger *d, const process_spec *of)
{
    cJSON *entry = cJSON_CreateObject();
    cJSON *address = entry;
    const char *host = "host";
    char folder[PATH_TEXT];
    const char *mounted = find_mounted(of, folder);
    char *text;

    lii_doc_add_string(entry, "name", of->info.name);
    lii_doc_add_string(entry, "type", d->type);
    lii_doc_add_string(entry, "request", "attach");
    if (strcmp(d->type, "node") == 0) {
        host = "address";
        lii_doc_add_bool(entry, "restart", 1);
        if (of->context->options.waits_for_debugger)
            lii_doc_add_bool(entry, "continueOnAttach", 1);
        add_node_paths(entry, of, mounted);
    } else if (strcmp(d->type, "debugpy") == 0) {
        address = lii_doc_add_object(entry, "connect");
        add_python_paths(entry, mounted);
    } else if (strcmp(d->type, "java") == 0) {
        host = "hostName";
    } else {
        lii_doc_add_string(entry, "mode", "remote");
    }
    lii_doc_add_string(address, host, "127.0.0.1");
    lii_doc_add_number(address, "port", of->debug_port);
    text = cJSON_PrintUnformatted(entry);
    cJSON_Delete(entry);
    return text;
}

/* ---- the debugger's port */

int debugger_is_port_free(uint16_t port)
{
    struct sockaddr_in address = { .sin_family = AF_INET,
                                   .sin_port = htons(port),
                                   .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int on = 1;
    int is_free;

    if (fd < 0)
        return 1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    is_free = bind(fd, (struct sockaddr *)&address, sizeof address) == 0;
    close(fd);
    return is_free;
}

/* A line is "N: LOCAL:PORT REMOTE:PORT STATE ...", in hexadecimal. */
static int has_socket_in(const char *table, uint16_t port, const char *wanted_state)
{
    FILE *file = fopen(table, "re");
    char line[400], local[50], state[4], wanted[8];
    int has = 0;

    if (!file)
        return 0;
    snprintf(wanted, sizeof wanted, ":%04X", port);
    while (!has && fgets(line, sizeof line, file))
        has = sscanf(line, "%*s %49s %*s %3s", local, state) == 2 && strstr(local, wanted) &&
              strcmp(state, wanted_state) == 0;
    fclose(file);
    return has;
}

/* Java may listen on an IPv6 socket, even at 127.0.0.1. */
static int has_socket(uint16_t port, const char *state)
{
    return has_socket_in("/proc/net/tcp", port, state) || has_socket_in("/proc/net/tcp6", port, state);
}

int debugger_is_listening(uint16_t port)
{
    return has_socket(port, STATE_LISTEN);
}

int debugger_is_attached(uint16_t port)
{
    return has_socket(port, STATE_ESTABLISHED);
}

/* extensions.c - finds the external extensions of a function in its layers, and a port for the application behind the
 * Lambda Web Adapter. process.c starts them. */
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "server/runtime/runtime.h"

enum { MAX_EXTERNAL_EXTENSIONS = 10 };

const char *extensions_list(const process_spec *of, char ***names, char *why, size_t size)
{
    char path[PATH_TEXT + 300];
    const char *type = NULL;
    const char *problem;
    int n_files = 0;
    walk w = { 0 };

    *names = list_new();
    snprintf(path, sizeof path, "%s/extensions", of->merged);
    if (of->merged[0])
        walk_open(&w, path);
    while (!type && walk_next(&w)) {
        if (w.name[0] == '.' || S_ISDIR(w.info.st_mode))
            continue;
        if (++n_files > MAX_EXTERNAL_EXTENSIONS) {
            type = "Extension.TooManyExtensions";
            snprintf(why, size, "Error: /opt/extensions has more than %d files", MAX_EXTERNAL_EXTENSIONS);
        } else if ((problem = machine_check_program(w.path)) != NULL) {
            type = "Extension.LaunchError";
            snprintf(why, size, "Error: fork/exec /opt/extensions/%s: %s", w.name, problem);
        }
        *names = list_add(*names, "%s", w.name);
    }
    walk_close(&w);
    if (type || *names)
        return type;
    snprintf(why, size, "Out of memory while starting the extensions");
    return "Extension.LaunchError";
}

/* ---- the host name at which extensions listen for telemetry */

/* Changes text. */
static int has_host_name(char *text, const char *name)
{
    char *line, *word;

    while ((line = strsep(&text, "\n")) != NULL) {
        line[strcspn(line, "#")] = '\0';
        while ((word = strsep(&line, " \t\r")) != NULL)
            if (strcasecmp(word, name) == 0)
                return 1;
    }
    return 0;
}

/* Only /etc/hosts is read, because a DNS query for the name could delay the cold start by seconds. */
void extensions_check_host_name(const process_spec *of)
{
    static atomic_flag is_checked = ATOMIC_FLAG_INIT;
    const char *why;
    char *hosts;
    size_t len;

    if ((of->temp[0] && mounts_can_replace_hosts()) || atomic_flag_test_and_set(&is_checked))
        return;
    hosts = lii_file_read("/etc/hosts", &len, &why);
    if (!has_host_name(hosts, "sandbox.localdomain"))
        log_line(
            LI_LOG_WARN,
            "function %s has extensions, but the host name sandbox.localdomain does not resolve here, so an extension "
            "that listens there for telemetry will fail. Add the line \"127.0.0.1 sandbox.localdomain sandbox\" to "
            "/etc/hosts",
            of->info.name);
    free(hosts);
}

/* ---- On AWS each environment has a network of its own, so every copy of a web application listens on the same port.
 * Here they share the machine's. The first one gets the configured port, and the others get a free one in PORT and
 * AWS_LWA_PORT. */

/* an application binds its port only some time after it has started */
static _Atomic unsigned char is_reserved[UINT16_MAX + 1];

static int reserve(uint16_t *port)
{
    int fd = listen_at("127.0.0.1", port);

    if (fd < 0)
        return 0;
    close(fd);
    return !atomic_exchange(&is_reserved[*port], 1);
}

uint16_t extensions_reserve_web_port(process_spec *of, char *const *names)
{
    const char *given = variables_given(of, variables_given(of, "AWS_LWA_PORT")[0] ? "AWS_LWA_PORT" : "PORT");
    uint16_t port = 8080;
    int attempt;

    if (given[0])
        port = (uint16_t)atoi(given);
    while (*names && strcmp(*names, "lambda-adapter") != 0)
        names++;
    if (!*names || port == 0)
        return 0;
    if (reserve(&port))
        return port;
    for (attempt = 0; attempt < 10; attempt++) {
        port = 0;
        if (reserve(&port)) {
            snprintf(of->web_port, sizeof of->web_port, "%u", port);
            return port;
        }
    }
    return 0;
}

void extensions_release_web_port(uint16_t port)
{
    is_reserved[port] = 0;
}

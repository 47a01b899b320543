/* options.c - the command line. */
#include <getopt.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/slice.h"
#include "server/common/common.h"

enum { LISTEN = 256, PORT, PORT_FILE, HANDLERS, RUNTIME, SDK, LAYER, ATTACH, DEBUGGED, CLOCK, QUEUE, DATA, ACCOUNT, REGION, SET, LOG, LOG_LEVEL, AUTH, CREDENTIALS, TLS_CERT, TLS_KEY, NAMES, TEMPLATE, PARAMETER, API_LISTEN, ENV_VARS, CONFIG_ENV, CODE, ESBUILD, BUILD, REBUILD, ENDPOINT, EMULATOR, EMULATOR_CALLBACK, ENDPOINT_KEYS, PERMISSIONS, HELP, VERSION, NUMBER };

/* Options that are a number: NUMBER and its place here. */
static const struct number {
    const char *name;
    size_t at;                   /* in server_options; an unsigned */
    unsigned standard, lowest, highest;
} numbers[] = {
#define AT(member) offsetof(server_options, member)
    { "workers", AT(workers), 0, 1, 256 },
    { "programs", AT(max_processes), 1000, 1, 60000 },
    { "poll", AT(poll_ms), 0, 10, 60000 },
    { "idle", AT(idle), 60, 1, 86400 },
    { "head-time", AT(head_time), 10, 1, 86400 },
    { "head-bytes", AT(head_bytes), 16384, 2048, 1 << 20 },
    { "line-bytes", AT(line_bytes), 8192, 256, 1 << 20 },
    { "connections", AT(connections), 1024, 32, 65536 },
    { "address-connections", AT(address_connections), 0, 1, 65536 },
    { "auth-skew", AT(auth_skew), 300, 1, 86400 },
    { "body-time", AT(body_time), 30, 1, 86400 },
    { "body-rate", AT(body_rate), 1024, 0, 1 << 30 },
    { "body-memory", AT(body_memory), 0, 1, 1 << 20 },
    { "stop-time", AT(stop_time), 15, 1, 86400 },
#undef AT
};

enum { N_NUMBERS = sizeof numbers / sizeof numbers[0] };

static char **arguments;        /* any of them may be a URI with a password */

/* Returns the exit status of a wrong command line. */
static int refuse(const char *what, const char *value)
{
    char text[2000];
    int i;

    snprintf(text, sizeof text, "%s%s%s", what, value ? ": " : "", value ? value : "");
    for (i = 1; arguments[i]; i++)
        li_uri_redact(text, sizeof text, arguments[i], LI_Z);
    fprintf(stderr, "lambdainvoked: %s\nTry: lambdainvoked --help\n", text);
    return 2;
}

/* The shell splits an unquoted password at its spaces, so a stray argument is redacted together with its neighbours. */
static int refuse_stray(const char *what, const char *argument)
{
    char text[2000], line[8000] = "";
    char **given;

    for (given = arguments + 1; *given; given++)
        snprintf(line + strlen(line), sizeof line - strlen(line), "%s ", *given);
    snprintf(text, sizeof text, "%s", argument);
    li_uri_redact(text, sizeof text, line, LI_Z);
    return refuse(what, text);
}

/* Later messages quote the values of these options, so a URI with a secret that was given to one of them by mistake is refused here. */
static int is_misplaced_uri(int option, const char *value)
{
    int is_input = option == HANDLERS || option == TEMPLATE || option == ENV_VARS || option == CREDENTIALS || option == ENDPOINT_KEYS ||
                   option == TLS_CERT || option == TLS_KEY || option == ACCOUNT || option == REGION || option == CONFIG_ENV;
    int is_other = option == DATA || option == PORT_FILE || option == CODE || option == LAYER || option == NAMES || option == ATTACH || option == DEBUGGED;
    char given[2000], text[sizeof given];

    if (!is_input && !(is_other && strstr(value, "://")))
        return 0;
    snprintf(given, sizeof given, "%s", value);
    memcpy(text, given, sizeof text);
    li_uri_redact(text, sizeof text, value, LI_Z);
    return strcmp(text, given) != 0 && access(value, F_OK) != 0;
}

/* A whole number and nothing else: 0, or -1. */
static int read_number(unsigned *number, const char *text, unsigned lowest, unsigned highest)
{
    unsigned long value = strtoul(text, NULL, 10);

    if (text[0] == '\0' || text[strspn(text, "0123456789")] != '\0' || value < lowest || value > highest)
        return -1;
    *number = (unsigned)value;
    return 0;
}

/* ADDRESS:PORT, with an IPv6 address in brackets. 0, or -1: it is none. */
static int read_listen(char address[64], uint16_t *to, const char *text)
{
    const char *colon = strrchr(text, ':');
    unsigned port;
    size_t len;

    if (!colon || read_number(&port, colon + 1, 0, UINT16_MAX) != 0)
        return -1;
    len = (size_t)(colon - text);
    if (len >= 2 && text[0] == '[' && colon[-1] == ']') {
        text++;
        len -= 2;
    }
    if (len == 9 && strncmp(text, "localhost", 9) == 0)
        text = "127.0.0.1";
    if (len == 0 || len >= 64)
        return -1;
    memcpy(address, text, len);
    address[len] = '\0';
    *to = (uint16_t)port;
    return 0;
}

/* Which of these words, which end in NULL; -1: none. */
static int find_word(const char *const *words, const char *text)
{
    int i = 0;

    while (words[i] && strcmp(words[i], text) != 0)
        i++;
    return words[i] ? i : -1;
}

static int take_number(server_options *o, const struct number *n, const char *value)
{
    char right[100];

    if (read_number((unsigned *)(void *)((char *)o + n->at), value, n->lowest, n->highest) == 0)
        return 0;
    snprintf(right, sizeof right, "--%s must be between %u and %u, but is", n->name, n->lowest, n->highest);
    return refuse(right, value);
}

/* NAME=PORT */
static int take_attached(server_options *o, const char *value)
{
    const char *mark = strchr(value, '='), **grown;
    unsigned port;

    if (!mark || mark == value || read_number(&port, mark + 1, 1, UINT16_MAX) != 0)
        return refuse("--attach must be NAME=PORT, but is", value);
    grown = realloc(o->attached, (size_t)(o->n_attached + 1) * sizeof *grown);
    if (!grown)
        return refuse("out of memory for --attach", value);
    o->attached = grown;
    o->attached[o->n_attached++] = value;
    return 0;
}

/* An option that may be repeated. If it has a form, such as NAME=VALUE, its value must contain an equals sign. */
static int take_repeated(const char **values, int *n, int most, const char *option, const char *form, const char *value)
{
    char text[100];

    if (*n == most)
        snprintf(text, sizeof text, "%s may be given at most %d times", option, most);
    else if (form && !strchr(value, '='))
        snprintf(text, sizeof text, "%s must be %s, but is", option, form);
    else {
        values[(*n)++] = value;
        return 0;
    }
    return refuse(text, *n == most ? NULL : value);
}

/* ID or ID=PORT */
static int take_debugged(server_options *o, const char *value)
{
    size_t len = strcspn(value, "=");
    unsigned port;
    int i;

    if (len == 0 || (value[len] && read_number(&port, value + len + 1, 1, UINT16_MAX) != 0))
        return refuse("--debug must be ID or ID=PORT, but is", value);
    for (i = 0; i < o->n_debugged; i++)
        if (strcspn(o->debugged[i], "=") == len && strncmp(o->debugged[i], value, len) == 0)
            return refuse("--debug may be given only once for each function", value);
    return take_repeated(o->debugged, &o->n_debugged, MAX_RUNTIMES, "--debug", NULL, value);
}

/* RUNTIME=DIR. Functions have other working directories, so the real path is stored. */
static int take_sdk(server_options *o, const char *value)
{
    const char *path = strchr(value, '=');
    int is_node = strncmp(value, "node", 4) == 0;
    char real[PATH_MAX], *stored;
    struct stat info;

    if (!path || (!is_node && strncmp(value, "python", 6) != 0 && strncmp(value, "java", 4) != 0))
        return refuse("--sdk must be RUNTIME=DIR, where RUNTIME begins with python, nodejs or java, but is", value);
    if (!realpath(path + 1, real) || stat(real, &info) != 0 || !S_ISDIR(info.st_mode) || strchr(real, ':'))
        return refuse("--sdk must name a folder that exists and has no colon in its path, but is", value);
    if (is_node && strcmp(strrchr(real, '/'), "/node_modules") != 0)
        return refuse("--sdk must name a node_modules folder for Node.js, but is", value);
    if (asprintf(&stored, "%.*s=%s", (int)(path - value), value, real) < 0)
        return refuse("out of memory for --sdk", value);
    return take_repeated(o->sdks, &o->n_sdks, MAX_RUNTIMES, "--sdk", NULL, stored);
}

static int take_layer(server_options *o, const char *value)
{
    const char *path = strchr(value, '=');
    struct stat info;

    if (path && (path == value || stat(path + 1, &info) != 0 || !(S_ISDIR(info.st_mode) || lii_file_begins_with(path + 1, "PK"))))
        return refuse("--layer must be ARN=PATH, where PATH is a folder or a zip file that exists, but is", value);
    return take_repeated(o->layers, &o->n_layers, MAX_PARAMETERS, "--layer", "ARN=PATH", value);
}

static int take_build(server_options *o, const char *value, int is_rebuild)
{
    if (!value[0] || value[strlen(value) - 1] == '=')
        return refuse(is_rebuild ? "--rebuild must be COMMAND or ID=COMMAND, but is" : "--build must be COMMAND or ID=COMMAND, but is", value);
    if (o->n_builds < MAX_PARAMETERS)
        o->is_rebuild[o->n_builds] = is_rebuild;
    return take_repeated(o->builds, &o->n_builds, MAX_PARAMETERS, "--build", NULL, value);
}

/* A script may repeat the option that its caller gives too. */
static int take_template(server_options *o, const char *path)
{
    int i;

    for (i = 0; i < o->n_templates; i++)
        if (strcmp(o->templates[i], path) == 0)
            return 0;
    if (!o->template)
        o->template = path;
    return take_repeated(o->templates, &o->n_templates, MAX_TEMPLATES, "--template", NULL, path);
}

/* The HOST[:PORT] of an HTTP or HTTPS URL that has nothing else. Its length is 0 for any other text. */
static li_slice read_authority(const char *url)
{
    li_slice authority = { "", 0 };
    const char *rest;

    if (strncmp(url, "http://", 7) == 0 || strncmp(url, "https://", 8) == 0)
        authority.ptr = strstr(url, "://") + 3;
    authority.len = strcspn(authority.ptr, "/?#@ ,");
    rest = authority.ptr + authority.len;
    if (authority.len > 250 || (rest[0] && strcmp(rest, "/") != 0))
        authority.len = 0;
    return authority;
}

static int take_callback(server_options *o, const char *url)
{
    li_slice authority = read_authority(url);
    size_t host_len = authority.ptr[0] == '[' ? strcspn(authority.ptr, "]") + 1 : strcspn(authority.ptr, ":/");

    if (host_len == 0 || host_len > authority.len)
        return refuse("--emulator-callback must be a URL such as http://lambdainvoked:9001, but is", url);
    snprintf(o->callback, sizeof o->callback, "%.*s", (int)(authority.ptr + authority.len - url), url);
    snprintf(o->callback_host, sizeof o->callback_host, "%.*s", (int)host_len, authority.ptr);
    return 0;
}

/* An option that has a value: 0, or the exit status. */
static int take(server_options *o, int option, const char *value)
{
    static const char *const clocks[] = { "real", "virtual", "virtual-auto", NULL };     /* by CLOCK_* */
    static const char *const logs[] = { "text", "json", NULL };
    static const char *const levels[] = { "", "error", "warning", "info", "debug", NULL }; /* by LI_LOG_* */

    if (is_misplaced_uri(option, value))
        return refuse("a URI was given to an option that does not take one; only --queue and --endpoint do", value);
    switch (option) {
    case LISTEN:
        return read_listen(o->address, &o->port, value) == 0 ? 0 : refuse("--listen must be ADDRESS:PORT, but is", value);
    case PORT:                   /* would be short for --port-file */
        return refuse("--port is not an option; give the port with --listen, as in --listen 127.0.0.1:9002, or that of API Gateway with --api-listen", NULL);
    case PORT_FILE:
        o->port_file = value;
        return 0;
    case HANDLERS:
        return take_repeated(o->modules, &o->n_modules, MAX_MODULES, "--handlers", NULL, value);
    case RUNTIME:
        return take_repeated(o->runtimes, &o->n_runtimes, MAX_RUNTIMES, "--runtime", "NAME=COMMAND", value);
    case SDK:
        return take_sdk(o, value);
    case LAYER:
        return take_layer(o, value);
    case TEMPLATE:
        return take_template(o, value);
    case PARAMETER:
        return take_repeated(o->parameters, &o->n_parameters, MAX_PARAMETERS, "--parameter", "NAME=VALUE", value);
    case API_LISTEN:
        return read_listen(o->api_address, &o->first_api_port, value) == 0 ? 0 : refuse("--api-listen must be ADDRESS:PORT, but is", value);
    case ENV_VARS:
        o->env_vars = value;
        return 0;
    case CONFIG_ENV:
        o->config_env = value;
        return 0;
    case CODE:
        return take_repeated(o->codes, &o->n_codes, MAX_PARAMETERS, "--code", "ID=PATH", value);
    case ESBUILD:
        if (strncmp(value, "--", 2) != 0)
            return refuse("--esbuild must be an option of esbuild, such as --loader:.html=text, but is", value);
        return take_repeated(o->esbuild_options, &o->n_esbuild_options, MAX_PARAMETERS, "--esbuild", NULL, value);
    case BUILD:
    case REBUILD:
        return take_build(o, value, option == REBUILD);
    case ENDPOINT:
        return take_repeated(o->endpoints, &o->n_endpoints, MAX_ENDPOINTS, "--endpoint", "NAME=URI", value);
    case EMULATOR:
        o->emulator = value;
        return 0;
    case EMULATOR_CALLBACK:
        return take_callback(o, value);
    case ENDPOINT_KEYS:
        o->endpoint_keys = value;
        return 0;
    case ATTACH:
        return take_attached(o, value);
    case DEBUGGED:
        return take_debugged(o, value);
    case CLOCK:
        o->clock = find_word(clocks, value);
        return o->clock >= 0 ? 0 : refuse("--clock must be real, virtual or virtual-auto, but is", value);
    case PERMISSIONS:
        o->permissions = lii_word_place("warn off enforce enforce-all", ' ', lii_slice(value, LI_Z));
        return o->permissions >= 0 ? 0 : refuse("--permissions must be warn, enforce, enforce-all or off, but is", value);
    case QUEUE:
        o->queue = value;
        return 0;
    case DATA:
        o->data = value;
        return 0;
    case ACCOUNT:
        o->account = value;
        o->is_account_given = 1;
        return 0;
    case REGION:
        o->region = value;
        o->is_region_given = 1;
        return 0;
    case SET:
        return take_repeated(o->settings, &o->n_settings, MAX_SETTINGS, "--set", NULL, value);
    case LOG:
        o->is_log_json = find_word(logs, value);
        return o->is_log_json >= 0 ? 0 : refuse("--log must be text or json, but is", value);
    case LOG_LEVEL:
        o->log_level = find_word(levels, value);
        return o->log_level > 0 ? 0 : refuse("--log-level must be error, warning, info or debug, but is", value);
    case AUTH:
        o->is_signed = strcmp(value, "sigv4") == 0;
        return o->is_signed ? 0 : refuse("--auth must be sigv4, but is", value);
    case CREDENTIALS:
        o->credentials = value;
        return 0;
    case TLS_CERT:
        o->tls_cert = value;
        return 0;
    case NAMES:
        o->names = value;
        return strlen(value) < 4000 ? 0 : refuse("--names must be shorter than 4000 bytes", NULL);
    case TLS_KEY:
        o->tls_key = value;
        return 0;
    default:
        return take_number(o, &numbers[option - NUMBER], value);
    }
}

/* What the control group of this process may take, in bytes; as much as there is: no limit. */
static unsigned long long group_limit(void)
{
    char line[4096] = "", path[4200];
    unsigned long long limit = ~0ull;
    FILE *file = fopen("/proc/self/cgroup", "re");

    while (file && fgets(line, sizeof line, file) && strncmp(line, "0::", 3) != 0)
        line[0] = '\0';
    if (file)
        fclose(file);
    line[strcspn(line, "\n")] = '\0';
    snprintf(path, sizeof path, "/sys/fs/cgroup%s/memory.max", line[0] ? line + 3 : "");
    file = fopen(path, "re");
    if (file) {
        if (fscanf(file, "%llu", &limit) != 1)
            limit = ~0ull;       /* "max" */
        fclose(file);
    }
    return limit;
}

/* A quarter of the memory: a payload exists up to four times, as a body, in the engine, as an answer, and on its way out. */
static unsigned memory_for_bodies(void)
{
    unsigned long long bytes = (unsigned long long)sysconf(_SC_PHYS_PAGES) * (unsigned long long)sysconf(_SC_PAGESIZE);
    unsigned long long group = group_limit();
    struct rlimit own;

    if (group < bytes)
        bytes = group;
    if (getrlimit(RLIMIT_AS, &own) == 0 && own.rlim_cur < bytes)
        bytes = own.rlim_cur;
    bytes >>= 22;
    return bytes > 8 ? (unsigned)bytes : 8;
}

static void set_defaults(server_options *o)
{
    long cores = sysconf(_SC_NPROCESSORS_ONLN);
    int i;

    memset(o, 0, sizeof *o);
    read_listen(o->address, &o->port, "127.0.0.1:9001");
    read_listen(o->api_address, &o->first_api_port, "127.0.0.1:3000");
    o->config_env = "default";
    o->account = "000000000000";
    o->region = "us-east-1";
    for (i = 0; i < N_NUMBERS; i++)
        memcpy((char *)o + numbers[i].at, &numbers[i].standard, sizeof numbers[i].standard);
    o->workers = cores > 0 ? (unsigned)cores : 1;
    o->body_memory = memory_for_bodies();
}

/* Nobody is authenticated: who listens beyond loopback has to say that he knows. */
static int check_address(const server_options *o, const char *address)
{
    if (is_loopback(address))
        return -1;
    if (o->admin)
        return refuse("--admin requires a loopback address such as 127.0.0.1, but the address is", address);
    if (!o->no_auth && !o->is_signed)
        return refuse("give --auth sigv4 (or --no-auth, which lets anyone in) to listen on a non-loopback address", address);
    return -1;
}

/* Docker and Podman each leave a file. Other engines set a variable, as systemd asks them to. */
static int is_in_container(void)
{
    return access("/.dockerenv", F_OK) == 0 || access("/run/.containerenv", F_OK) == 0 || getenv("container");
}

/* The connectors read tables and write to buckets by their endpoints, so the emulator gets these two unless they are given. */
static int take_emulator(server_options *o)
{
    static const char *const services[] = { "s3", "dynamodb" };
    static char endpoints[2][300];
    const char *url = o->emulator;
    size_t i;

    if (read_authority(url).len == 0)
        return refuse("--emulator must be a URL such as http://127.0.0.1:4566, but is", url);
    if (endpoints_is_aws(url))
        return refuse("--emulator must not be real AWS; use --aws, --aws-credentials or --endpoint SERVICE=URL for that", url);
    for (i = 0; i < 2; i++) {
        snprintf(endpoints[i], sizeof endpoints[i], "%s=%s", services[i], url);
        if (endpoints_find(o, services[i]) == url && take_repeated(o->endpoints, &o->n_endpoints, MAX_ENDPOINTS, "--endpoint", NULL, endpoints[i]) != 0)
            return 2;
    }
    return 0;
}

/* What is wrong with the whole: the exit status, or -1. */
static int check(const server_options *o)
{
    li_error err = LI_ERROR_INIT;
    const char *why;
    int status;

    if (settings_check(o, &err) != LI_OK)
        return refuse("--set", err.text);
    if (o->is_signed != (o->credentials != NULL))
        return refuse("--auth sigv4 and --credentials FILE must be used together", NULL);
    if (!o->tls_cert != !o->tls_key)
        return refuse("--tls-cert FILE and --tls-key FILE must be used together", NULL);
    if (o->callback[0] && !o->emulator)
        return refuse("--emulator-callback needs --emulator URL", NULL);
    if (o->is_container && !is_in_container())
        return refuse("--container would open this machine to the network, because it is not a container "
                      "(there is no /.dockerenv, no /run/.containerenv and no environment variable `container`)", NULL);
    if (!o->template && o->no_authorizers)
        return refuse("--no-authorizers needs --template FILE", NULL);
    if (!o->template && o->permissions != PERMISSIONS_WARN)
        return refuse("--permissions needs --template FILE", NULL);
    if (!o->template && (o->from_source || o->n_esbuild_options > 0))
        return refuse(o->from_source ? "--from-source needs --template FILE" : "--esbuild needs --template FILE", NULL);
    if (!o->template && o->n_builds > 0)
        return refuse("--build needs --template FILE", NULL);
    if (o->waits_for_debugger && o->n_debugged == 0)
        return refuse("--debug-wait needs --debug ID", NULL);
    if (!o->template && !o->allow_code && o->n_debugged > 0)
        return refuse("--debug needs --template FILE or --allow-code", NULL);
    if (o->n_debugged > 0 && o->queue && strncmp(o->queue, "postgres", 8) == 0)
        return refuse("--debug cannot be used with PostgreSQL, because the server's leases would expire at a breakpoint", NULL);
    if (!o->template && o->keeps_going)
        return refuse("--keep-going needs --template FILE", NULL);
    if (o->keeps_going && o->queue && strncmp(o->queue, "postgres", 8) == 0 && !o->data)
        return refuse("--keep-going cannot be used in a cluster, where missing code would replace that of the other servers", NULL);
    if (!o->template && o->has_full_summary)
        return refuse("--full-summary needs --template FILE", NULL);
    if (!o->template && o->poll_ms > 0)
        return refuse("--poll needs --template FILE", NULL);
    if (!o->template && (o->dry_run || o->is_strict || o->n_parameters > 0))
        return refuse(o->dry_run ? "--dry-run needs --template FILE" : o->is_strict ? "--strict needs --template FILE" : "--parameter needs --template FILE", NULL);
    why = o->credentials ? credentials_read(o->credentials) : NULL;
    if (why)
        return refuse(why, o->credentials);
    status = check_address(o, o->address);
    return status < 0 && o->template ? check_address(o, o->api_address) : status;
}

int options_read(server_options *o, int argc, char **argv)
{
    struct option table[80 + N_NUMBERS] = {
        { "listen", required_argument, NULL, LISTEN },
        { "port", required_argument, NULL, PORT },
        { "port-file", required_argument, NULL, PORT_FILE },
        { "handlers", required_argument, NULL, HANDLERS },
        { "runtime", required_argument, NULL, RUNTIME },
        { "sdk", required_argument, NULL, SDK },
        { "no-deploy-parameters", no_argument, &o->no_deploy_parameters, 1 },
        { "no-sam-local", no_argument, &o->no_sam_local, 1 },
        { "layer", required_argument, NULL, LAYER },
        { "lenient", no_argument, &o->is_lenient, 1 },
        { "no-mounts", no_argument, &o->no_mounts, 1 },
        { "attach", required_argument, NULL, ATTACH },
        { "debug-wait", no_argument, &o->waits_for_debugger, 1 },
        { "debug", required_argument, NULL, DEBUGGED },
        { "template", required_argument, NULL, TEMPLATE },
        { "parameter", required_argument, NULL, PARAMETER },
        { "api-listen", required_argument, NULL, API_LISTEN },
        { "env-vars", required_argument, NULL, ENV_VARS },
        { "config-env", required_argument, NULL, CONFIG_ENV },
        { "code", required_argument, NULL, CODE },
        { "build", required_argument, NULL, BUILD },
        { "rebuild", required_argument, NULL, REBUILD },
        { "from-source", no_argument, &o->from_source, 1 },
        { "esbuild", required_argument, NULL, ESBUILD },
        { "aws-credentials", no_argument, &o->has_aws_credentials, 1 },
        { "no-authorizers", no_argument, &o->no_authorizers, 1 },
        { "permissions", required_argument, NULL, PERMISSIONS },
        { "strict", no_argument, &o->is_strict, 1 },
        { "keep-going", no_argument, &o->keeps_going, 1 },
        { "full-summary", no_argument, &o->has_full_summary, 1 },
        { "dry-run", no_argument, &o->dry_run, 1 },
        { "clock", required_argument, NULL, CLOCK },
        { "queue", required_argument, NULL, QUEUE },
        { "data", required_argument, NULL, DATA },
        { "endpoint", required_argument, NULL, ENDPOINT },
        { "emulator", required_argument, NULL, EMULATOR },
        { "emulator-callback", required_argument, NULL, EMULATOR_CALLBACK },
        { "aws", no_argument, &o->is_real_aws, 1 },
        { "create-in-aws", no_argument, &o->may_create_in_aws, 1 },
        { "endpoint-keys", required_argument, NULL, ENDPOINT_KEYS },
        { "account", required_argument, NULL, ACCOUNT },
        { "region", required_argument, NULL, REGION },
        { "set", required_argument, NULL, SET },
        { "log", required_argument, NULL, LOG },
        { "log-level", required_argument, NULL, LOG_LEVEL },
        { "auth", required_argument, NULL, AUTH },
        { "credentials", required_argument, NULL, CREDENTIALS },
        { "tls-cert", required_argument, NULL, TLS_CERT },
        { "tls-key", required_argument, NULL, TLS_KEY },
        { "handlers-in-processes", no_argument, &o->handlers_in_processes, 1 },
        { "allow-code", no_argument, &o->allow_code, 1 },
        { "names", required_argument, NULL, NAMES },
        { "admin", no_argument, &o->admin, 1 },
        { "container", no_argument, &o->is_container, 1 },
        { "no-auth", no_argument, &o->no_auth, 1 },
        { "help", no_argument, NULL, HELP },
        { "version", no_argument, NULL, VERSION },
    };
    struct option *row = table;
    const char *stray = NULL;
    int option, exit_status, at, i;

    while (row->name)
        row++;
    for (i = 0; i < N_NUMBERS; i++)                  /* the last row stays empty */
        *row++ = (struct option){ numbers[i].name, required_argument, NULL, NUMBER + i };
    set_defaults(o);
    arguments = argv;
    /* "-" keeps the arguments in order. ":" silences getopt, which would quote an unknown --option=URI with its password. */
    for (at = optind; (option = getopt_long(argc, argv, "-:", table, NULL)) != -1; at = optind) {
        if (option == '?' || option == ':')
            return refuse_stray(option == ':' ? "this option requires an argument" : "unrecognized or ambiguous option", argv[at]);
        if (option == 1) {
            stray = stray ? stray : optarg;
            continue;
        }
        if (option == HELP) {
            help_print();
            return 0;
        }
        if (option == VERSION) {
            printf("lambdainvoked %s\n", li_version());
            return 0;
        }
        if (option != 0 && (exit_status = take(o, option, optarg)) != 0)     /* 0: a flag, which is set already */
            return exit_status;
    }
    stray = stray ? stray : argv[optind];
    if (stray)
        return refuse_stray(strpbrk(stray, "./") ? "unexpected argument (to run a template, use --template)" : "unexpected argument", stray);
    if (!o->log_level)           /* whoever works on functions wants to see what they say */
        o->log_level = o->template ? LOG_PROJECT : LI_LOG_INFO;
    return o->emulator && take_emulator(o) != 0 ? 2 : check(o);
}

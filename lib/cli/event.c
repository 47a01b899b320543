/* event.c - lambdainvoke event: sample events of services. */
#include <stdlib.h>
#include <string.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/sample.h>

#include "base/buf.h"
#include "cli/cli.h"

/* ---- lists */

typedef struct listing {
    const char *service;         /* NULL: all */
    size_t n_found;
} listing;

static void print_parameters(const li_sample_info *info)
{
    size_t i;

    for (i = 0; i < info->n_parameters; i++)
        printf("  --%-20.*s %.*s\n", (int)info->parameters[i].name.len, info->parameters[i].name.ptr,
               (int)info->parameters[i].standard.len, info->parameters[i].standard.ptr);
}

static void list(void *user, const li_sample_info *info)
{
    listing *l = user;

    if (l->service && (strlen(l->service) != info->service.len || memcmp(l->service, info->service.ptr, info->service.len) != 0))
        return;
    l->n_found++;
    printf("%.*s %.*s\n", (int)info->service.len, info->service.ptr, (int)info->event.len, info->event.ptr);
    if (l->service)
        print_parameters(info);
}

static int print_list(const char *service)
{
    li_error err = LI_ERROR_INIT;
    listing l = { service, 0 };

    li_event_sample_each(list, &l);
    if (l.n_found == 0) {
        li_event_sample(NULL, service, LI_Z, "", 0, NULL, 0, lii_discard, NULL, &err);
        return cli_fail("event", "%s; run `lambdainvoke event` to list all services", err.text);
    }
    return cli_flush("event");
}

/* ---- one event */

static void print(void *user, const char *data, size_t len)
{
    (void)user;
    fwrite(data, 1, len, stdout);
}

/* One of name=value, --name=value, and --name value, which takes two arguments. Returns how many it took, or 0. */
static int read_value(char **argv, int left, li_sample_value *out)
{
    const char *name = argv[0], *equals = strchr(argv[0], '=');

    if (strncmp(name, "--", 2) == 0)
        name += 2;
    else if (!equals)
        return 0;
    if (!equals && left < 2)
        return 0;
    out->name.ptr = name;
    out->name.len = equals ? (size_t)(equals - name) : strlen(name);
    out->value = li_z(equals ? equals + 1 : argv[1]);
    return equals ? 1 : 2;
}

static int print_event(int argc, char **argv)
{
    li_sample_value *values = calloc((size_t)argc, sizeof *values);
    li_error err = LI_ERROR_INIT;
    size_t n = 0;
    int i, took, status = CLI_OK;

    if (!values)
        return cli_fail("event", "out of memory");
    for (i = 2; i < argc && status == CLI_OK; i++)
        status = cli_check_text("event", argv[i]);
    for (i = 2; i < argc && status == CLI_OK; i += took) {
        took = read_value(argv + i, argc - i, &values[n]);
        n++;
        if (took == 0)
            status = cli_usage("event",
                               strncmp(argv[i], "--", 2) == 0 ? "this parameter requires a value" : "expected NAME=VALUE or --NAME VALUE, but got",
                               argv[i]);
    }
    if (status == CLI_OK && li_event_sample(NULL, argv[0], LI_Z, argv[1], LI_Z, values, n, print, NULL, &err) != LI_OK)
        status = cli_fail("event", "%s", err.text);
    free(values);
    return status == CLI_OK ? cli_flush("event") : status;
}

static int run(int argc, char **argv)
{
    if (argc > 1 && argv[1][0] == '-')
        return cli_usage("event", "the service must come before any option, as in `lambdainvoke event sqs receive-message`, but got", argv[1]);
    return argc < 3 ? print_list(argv[1]) : print_event(argc - 1, argv + 1);
}

const cli_command cli_event = {
    "event", "[SERVICE [EVENT [NAME=VALUE | --NAME VALUE ...]]]",
    "print a sample event of an AWS service",
    "Prints a sample event as JSON. The same arguments always produce the same output. All services, events and\n"
    "parameters of `sam local generate-event` are supported.\n"
    "\n"
    "Without arguments, it lists all events. With only SERVICE, it lists that service's events with their\n"
    "parameters and default values.\n"
    "\n"
    "Examples:\n"
    "  lambdainvoke event s3 put --bucket uploads --key 'my cat.jpg'\n"
    "  lambdainvoke event sqs receive-message body='{\"a\":1}' --count 10\n"
    "\n"
    "Exit status: 0 on success, 1 for an unknown event or parameter or an invalid value, 2 for a usage error.\n",
    run
};

/* main.c - lambdainvoke: the library's tools on the command line. A command is a row here and a file beside. */
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <lambdainvoke/lambdainvoke.h>

#include "cli/cli.h"

enum { MESSAGE = 16384 };

/* In the order of --help: first dev, then the commands that contact a server, and from cli_event on those that do not. */
static const cli_command *const commands[] = {
    &cli_dev,
    &cli_invoke,
    &cli_trigger,
    &cli_token,
    &cli_durable,
    &cli_event,
    &cli_schedule,
    &cli_match,
    &cli_queue,
    &cli_jobs,
    &cli_failed,
    NULL
};

static const cli_command *find(const char *name)
{
    size_t i;

    for (i = 0; commands[i] != NULL; i++)
        if (strcmp(commands[i]->name, name) == 0)
            return commands[i];
    return NULL;
}

static char **arguments;

/* Any argument may be a URI with a password, and so may the endpoint in the environment. */
static const char *redacted(char *text, size_t size)
{
    int i;

    for (i = 1; arguments[i]; i++)
        li_uri_redact(text, size, arguments[i], LI_Z);
    li_uri_redact(text, size, getenv("LAMBDAINVOKE_ENDPOINT"), LI_Z);
    return text;
}

int cli_usage(const char *command, const char *what, const char *value)
{
    char text[MESSAGE];

    snprintf(text, sizeof text, "%s%s%s", what, value ? ": " : "", value ? value : "");
    fprintf(stderr, "lambdainvoke%s%s: %s\nTry: lambdainvoke%s%s --help\n", command ? " " : "", command ? command : "",
            redacted(text, sizeof text), command ? " " : "", command ? command : "");
    return CLI_USAGE;
}

int cli_fail(const char *command, const char *format, ...)
{
    char text[MESSAGE];
    va_list args;

    fflush(stdout);
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    fprintf(stderr, "lambdainvoke %s: %s\n", command, redacted(text, sizeof text));
    return CLI_FAILED;
}

static int help(void)
{
    size_t i;

    printf("usage: lambdainvoke COMMAND [argument ...]\n"
           "       lambdainvoke --help | --version\n\n"
           "  %-10s %s\n\n"
           "Commands for a running lambdainvoked server:\n", cli_dev.name, cli_dev.summary);
    for (i = 1; commands[i] != NULL; i++)
        printf("%s  %-10s %s\n", commands[i] == &cli_event ? "\nCommands that need no server:\n" : "", commands[i]->name, commands[i]->summary);
    printf("\nExample:\n"
           "  lambdainvoke event s3 put | lambdainvoke invoke thumbnail --payload-file -\n\n"
           "Run `lambdainvoke COMMAND --help` for the options of a command, or see lambdainvoke(1).\n");
    return cli_flush("help");
}

static int help_of(const cli_command *command)
{
    printf("usage: lambdainvoke %s %s\n%s", command->name, command->arguments, command->help);
    return cli_flush(command->name);
}

/* --help anywhere before "--". */
static int asks_for_help(int argc, char **argv)
{
    int i;

    for (i = 1; i < argc && strcmp(argv[i], "--") != 0; i++)
        if (strcmp(argv[i], "--help") == 0)
            return 1;
    return 0;
}

int main(int argc, char **argv)
{
    const cli_command *command;

    arguments = argv;
    if (argc < 2)
        return cli_usage(NULL, "missing command", NULL);
    if (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "help") == 0)
        return help();
    if (strcmp(argv[1], "--version") == 0) {
        printf("lambdainvoke %s\n", li_version());
        return cli_flush("--version");
    }
    command = find(argv[1]);
    if (command == NULL)
        return cli_usage(NULL, "unknown command", argv[1]);
    if (asks_for_help(argc - 1, argv + 1))
        return help_of(command);
    return command->run(argc - 1, argv + 1);
}

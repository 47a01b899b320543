/* cli.h - what the commands of lambdainvoke share: one file a command, one row a command in main.c. */
#ifndef CLI_H
#define CLI_H

#include <stddef.h>
#include <stdio.h>

/* Exit statuses. */
enum { CLI_OK = 0, CLI_FAILED = 1, CLI_USAGE = 2 };

typedef struct cli_command {
    const char *name;
    const char *arguments;                  /* for the usage line */
    const char *summary;                    /* half a line, for the list */
    const char *help;                       /* what --help prints after the usage line */
    int (*run)(int argc, char **argv);      /* argv[0] is the command's name; returns the exit status */
} cli_command;

extern const cli_command cli_dev;
extern const cli_command cli_event;
extern const cli_command cli_invoke;
extern const cli_command cli_trigger;
extern const cli_command cli_token;
extern const cli_command cli_schedule;
extern const cli_command cli_match;
extern const cli_command cli_queue;
extern const cli_command cli_jobs;
extern const cli_command cli_failed;
extern const cli_command cli_durable;

/* --NAME VALUE, into *text; or --NAME alone, which counts *flag up. A table of them ends with a row without a name. */
typedef struct cli_option {
    const char *name, **text;
    int *flag;
} cli_option;

/* Read all options, which may stand between the words. Where the words begin, or -1 and a sentence on stderr. */
int cli_read_options(const char *command, const cli_option *options, int argc, char **argv);

/* "lambdainvoke COMMAND: what: value" and where help is, on stderr; value may be NULL. Returns CLI_USAGE. */
int cli_usage(const char *command, const char *what, const char *value);

/* "lambdainvoke COMMAND: …" on stderr. Returns CLI_FAILED. */
int cli_fail(const char *command, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* All of a file; "-" is standard input. NULL and a sentence on stderr when it cannot be read; free it. */
char *cli_read_file(const char *command, const char *path, size_t *len);

/* Removes the byte order mark of UTF-8, or converts UTF-16 that has its mark. *text is allocated and ends in NUL, and may be
 * replaced. Returns NULL, or why the text is neither; it is then unchanged. */
const char *cli_make_utf8(char **text, size_t *len);

/* CLI_USAGE and where: a word that becomes a part of JSON is no UTF-8, as Latin-1 is not. */
int cli_check_text(const char *command, const char *word);

/* A word of the command line that is JSON, without a byte-order mark; NULL and a sentence that says where it is none. */
const char *cli_json(const char *command, const char *name, const char *word);

/* Each line of the files (none, or "-": standard input) that is more than white space, as plain text without its newline;
 * each() returning other than CLI_OK ends the walk. Returns what each() returned last, or CLI_FAILED when a file cannot be
 * read. */
int cli_each_line(const char *command, char **files, int n_files,
                  int (*each)(void *user, const char *line, size_t len, size_t number), void *user);

/* CLI_FAILED when what was printed could not be written. */
int cli_flush(const char *command);

#endif

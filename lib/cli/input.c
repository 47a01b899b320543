/* input.c - what people hand over: files, standard input and JSON words, as editors and shells save them. */
#include <errno.h>
#include <getopt.h>
#include <iconv.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/file.h"
#include "base/utf8.h"
#include "cli/cli.h"
#include "json/scan.h"

/* ---- files */

static FILE *open_file(const char *command, const char *path)
{
    FILE *f = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");

    if (!f)
        cli_fail(command, "%s: %s", path, strerror(errno));
    return f;
}

/* What is left of the file behind the *len bytes of begin (NULL: none), a block that is this function's, and a NUL. */
static char *read_rest(const char *command, const char *path, FILE *f, char *begin, size_t *len)
{
    size_t cap = *len + 65536, n;
    char *grown = realloc(begin, cap + 1), *text = grown;

    if (!grown) {
        cli_fail(command, "%s: %s", path, strerror(errno));
        free(begin);
        return NULL;
    }
    while (grown && (n = fread(text + *len, 1, cap - *len, f)) > 0) {
        *len += n;
        if (*len < cap)
            continue;
        cap *= 2;
        grown = realloc(text, cap + 1);
        text = grown ? grown : text;
    }
    if (grown && !ferror(f)) {
        text[*len] = '\0';
        return text;
    }
    cli_fail(command, "%s: %s", path, strerror(errno));
    free(text);
    return NULL;
}

char *cli_read_file(const char *command, const char *path, size_t *len)
{
    FILE *f = open_file(command, path);
    char *text;

    *len = 0;
    text = f ? read_rest(command, path, f, NULL, len) : NULL;
    if (f && f != stdin)
        fclose(f);
    return text;
}

/* ---- encodings */

static const char not_utf8[] = "the text is not UTF-8; save it as UTF-8, or as UTF-16 with a byte order mark";

/* `>` in Windows PowerShell, and "Unicode" in other programs, write UTF-16 with this mark. */
static int has_utf16_mark(const char *text, size_t len)
{
    if (len < 2)
        return 0;
    return memcmp(text, "\xFF\xFE", 2) == 0 || memcmp(text, "\xFE\xFF", 2) == 0;
}

/* iconv takes the byte order from the mark, and removes the mark. out has space for *out_len bytes. */
static const char *convert_utf16(char *in, size_t in_len, char *out, size_t *out_len)
{
    iconv_t converter = iconv_open("UTF-8", "UTF-16");
    size_t out_left = *out_len;
    size_t result;

    if ((intptr_t)converter == -1)
        return "this system's iconv cannot convert UTF-16; save the text as UTF-8";
    result = iconv(converter, &in, &in_len, &out, &out_left);
    iconv_close(converter);
    if (result == (size_t)-1)
        return "the text has the byte order mark of UTF-16, but is truncated or has an unpaired surrogate";
    *out_len -= out_left;
    return NULL;
}

static const char *replace_utf16(char **text, size_t *len)
{
    size_t converted_len = *len / 2 * 3; /* two bytes become three at most */
    char *converted = malloc(converted_len + 1);
    const char *why;

    if (!converted)
        return "out of memory";
    why = convert_utf16(*text, *len, converted, &converted_len);
    if (why) {
        free(converted);
        return why;
    }
    converted[converted_len] = '\0';
    free(*text);
    *text = converted;
    *len = converted_len;
    return NULL;
}

const char *cli_make_utf8(char **text, size_t *len)
{
    if (has_utf16_mark(*text, *len))
        return replace_utf16(text, len);
    if (lii_utf8_end(*text, *len) < *len || lii_file_make_text(*text, len) != NULL)
        return not_utf8;
    return NULL;
}

/* ---- words */

int cli_check_text(const char *command, const char *word)
{
    size_t at = lii_utf8_end(word, strlen(word));
    char what[60];

    snprintf(what, sizeof what, "this argument is not UTF-8 at byte %zu", at);
    return word[at] ? cli_usage(command, what, word) : CLI_OK;
}

const char *cli_json(const char *command, const char *name, const char *word)
{
    lii_json_error error;

    word += lii_utf8_mark_length(word, strlen(word));
    if (lii_json_check(word, strlen(word), LII_JSON_DEPTH, &error) == 0)
        return word;
    cli_fail(command, "%s is not JSON at byte %zu (line %u, column %u): %s", name, error.offset, (unsigned)error.line,
             (unsigned)error.column, error.reason);
    return NULL;
}

/* ---- lines */

typedef struct walk {
    int (*each)(void *user, const char *line, size_t len, size_t number);
    void *user;
    size_t number;
} walk;

/* Files that were joined have marks in the middle. */
static int give_line(walk *w, const char *line, size_t len)
{
    size_t mark = lii_utf8_mark_length(line, len);

    w->number++;
    line += mark;
    len -= mark;
    return strspn(line, " \t\r\n") < len ? w->each(w->user, line, len, w->number) : CLI_OK;
}

static int each_line_in(walk *w, const char *text, size_t len)
{
    const char *end = text + len, *next;
    int status = CLI_OK;

    for (; text < end && status == CLI_OK; text = next + 1) {
        next = memchr(text, '\n', (size_t)(end - text));
        next = next ? next : end;
        status = give_line(w, text, (size_t)(next - text));
    }
    return status;
}

/* Takes the first line, which has the mark, and converts it together with the rest of the file. */
static int each_line_of_utf16(const char *command, FILE *file, const char *name, char *line, size_t len, walk *w)
{
    char *text = read_rest(command, name, file, line, &len);
    const char *why;
    int status;

    if (!text)
        return CLI_FAILED;
    why = replace_utf16(&text, &len);
    if (why)
        status = cli_fail(command, "%s: %s", name, why);
    else
        status = each_line_in(w, text, len);
    free(text);
    return status;
}

/* UTF-8 is read line by line, as it comes, and the commands report a line that is not valid. A NUL byte in the first line
 * refuses the whole file, because none of its lines would be. */
static int each_line_of(const char *command, FILE *file, const char *name, walk *w)
{
    char *line = NULL;
    size_t size = 0;
    int status = CLI_OK;
    ssize_t len;

    while (status == CLI_OK && (len = getline(&line, &size, file)) >= 0) {
        int is_first = w->number == 0;

        if (is_first && has_utf16_mark(line, (size_t)len))
            return each_line_of_utf16(command, file, name, line, (size_t)len, w);
        if (len > 0 && line[len - 1] == '\n')
            len--;
        if (is_first && memchr(line, '\0', (size_t)len))
            status = cli_fail(command, "%s: %s", name, not_utf8);
        else
            status = give_line(w, line, (size_t)len);
    }
    if (status == CLI_OK && ferror(file))
        status = cli_fail(command, "%s: %s", name, strerror(errno));
    free(line);
    return status;
}

int cli_each_line(const char *command, char **files, int n_files,
                  int (*each)(void *user, const char *line, size_t len, size_t number), void *user)
{
    int i, status = CLI_OK;

    for (i = 0; i < (n_files > 0 ? n_files : 1) && status == CLI_OK; i++) {
        const char *name = n_files > 0 ? files[i] : "-";
        FILE *file = open_file(command, name);
        walk w = { each, user, 0 };

        if (!file)
            return CLI_FAILED;
        status = each_line_of(command, file, strcmp(name, "-") == 0 ? "standard input" : name, &w);
        if (file != stdin)
            fclose(file);
    }
    return status;
}

int cli_flush(const char *command)
{
    if (fflush(stdout) == 0 && !ferror(stdout))
        return CLI_OK;
    return cli_fail(command, "cannot write to standard output: %s", strerror(errno));
}

int cli_read_options(const char *command, const cli_option *options, int argc, char **argv)
{
    enum { FIRST = 256, MOST = 16 };     /* numbers that are no letters */
    struct option table[MOST + 1];
    int n, c;

    memset(table, 0, sizeof table);
    for (n = 0; n < MOST && options[n].name; n++) {
        table[n].name = options[n].name;
        table[n].has_arg = options[n].text != NULL;
        table[n].val = FIRST + n;
    }
    optind = 1;
    while ((c = getopt_long(argc, argv, ":", table, NULL)) != -1) {    /* getopt's own message would not be redacted */
        if (c < FIRST) {
            const char letter[] = { '-', (char)optopt, '\0' };

            cli_usage(command, c == ':' ? "this option requires an argument" : "unrecognized or ambiguous option",
                      optopt > 0 && optopt < FIRST ? letter : argv[optind - 1]);
            return -1;
        }
        if (options[c - FIRST].text)
            *options[c - FIRST].text = optarg;
        else
            ++*options[c - FIRST].flag;
    }
    return optind;
}

/* input.c - what people hand over: files, standard input and JSON words, as editors and shells save them. */
#include <errno.h>
#include <getopt.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"
#include "cli/cli.h"
#include "json/scan.h"

static const char mark[] = "\xEF\xBB\xBF";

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

/* ---- UTF-16, as `>` in Windows PowerShell and "Unicode" in other programs write it */

/* The place of the low byte in each pair, 0 or 1; -1: it is no UTF-16. Without a mark it shows by the NUL beside a bracket. */
static int find_low(const char *text, size_t len)
{
    if (len < 2)
        return -1;
    if (memcmp(text, "\xFF\xFE", 2) == 0 || (text[0] && !text[1]))
        return 0;
    return memcmp(text, "\xFE\xFF", 2) == 0 || (!text[0] && text[1]) ? 1 : -1;
}

static uint32_t pair_at(const char *text, size_t i, int low)
{
    return (uint32_t)(unsigned char)text[i + (size_t)low] | (uint32_t)(unsigned char)text[i + 1 - (size_t)low] << 8;
}

/* A lone half of a surrogate pair becomes three bytes that are no UTF-8: who reads them names the place. */
static size_t encode(uint32_t code, char *out)
{
    static const unsigned char first[] = { 0, 0, 0xC0, 0xE0, 0xF0 };
    size_t n = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4, i;

    for (i = n - 1; i > 0; i--, code >>= 6)
        out[i] = (char)(0x80 | (code & 0x3F));
    out[0] = (char)(first[n == 1 ? 0 : n] | code);
    return n;
}

char *cli_plain(const char *command, char *text, size_t *len)
{
    int low = find_low(text, *len);
    size_t i, n = 0;
    char *out;

    if (low < 0) {
        if (*len >= 3 && memcmp(text, mark, 3) == 0) {
            *len -= 3;
            memmove(text, text + 3, *len + 1);
        }
        return text;
    }
    out = malloc(*len / 2 * 3 + 1);
    for (i = 0; out && i + 1 < *len; i += 2) {
        uint32_t code = pair_at(text, i, low), next = i + 3 < *len ? pair_at(text, i + 2, low) : 0;

        if (code >= 0xD800 && code < 0xDC00 && next >= 0xDC00 && next < 0xE000) {
            code = 0x10000 + ((code - 0xD800) << 10) + (next - 0xDC00);
            i += 2;
        }
        if (i > 0 || code != 0xFEFF)
            n += encode(code, out + n);
    }
    free(text);
    if (!out) {
        cli_fail(command, "out of memory");
        return NULL;
    }
    out[n] = '\0';
    *len = n;
    return out;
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

    if (strncmp(word, mark, 3) == 0)
        word += 3;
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
    w->number++;
    if (len >= 3 && memcmp(line, mark, 3) == 0) {
        line += 3;
        len -= 3;
    }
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

/* UTF-16 is read whole; anything else line by line, as it comes. */
static int each_line_of(const char *command, FILE *file, const char *name, walk *w)
{
    char *line = NULL;
    size_t size = 0, all;
    int status = CLI_OK;
    ssize_t len;

    while (status == CLI_OK && (len = getline(&line, &size, file)) >= 0) {
        if (w->number == 0 && find_low(line, (size_t)len) >= 0) {
            all = (size_t)len;
            line = read_rest(command, name, file, line, &all);
            line = line ? cli_plain(command, line, &all) : NULL;
            status = line ? each_line_in(w, line, all) : CLI_FAILED;
            break;
        }
        if (len > 0 && line[len - 1] == '\n')
            len--;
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

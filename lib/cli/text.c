/* text.c - prints users' text to a terminal for `lambdainvoke durable`. It replaces control characters, and measures
 * wide characters so that columns stay aligned. */
#include <locale.h>
#include <stdio.h>
#include <stdlib.h>
#include <wchar.h>

#include "base/utf8.h"
#include "cli/durable.h"

enum { LINE = 80 };

/* Whether a character changes the direction of the text that follows it. */
static int is_turn(uint32_t c)
{
    int is_mark = c == 0x200E || c == 0x200F || c == 0x61C;
    int is_embedding = c >= 0x202A && c <= 0x202E;
    int is_isolate = c >= 0x2066 && c <= 0x2069;

    return is_mark || is_embedding || is_isolate;
}

/* The sign at p, len bytes, and how many columns it takes; -1: it is not for terminals. */
static int measure(const char *p, size_t n, size_t *len)
{
    static locale_t signs; /* of a language that has all: a name looks the same with LANG=C */
    const unsigned char *b = (const unsigned char *)p;
    uint32_t c = b[0];
    locale_t before;
    size_t i, good;
    int columns;

    *len = lii_utf8_length(b, n, &good);
    if (*len == 0)
        *len = 1;
    if (*len == 1)
        return c >= ' ' && c < 127 ? 1 : -1;
    c &= 0x7Fu >> *len;
    for (i = 1; i < *len; i++)
        c = c << 6 | (b[i] & 0x3Fu);
    if (!signs && (signs = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0)) == (locale_t)0)
        return c < 0xA0 ? -1 : 1;
    before = uselocale(signs);
    columns = is_turn(c) ? -1 : wcwidth((wchar_t)c);
    uselocale(before);
    return columns;
}

/* How much of a text fits; *columns: how many it then takes. */
static size_t fit(const char *text, size_t len, int most, int *columns)
{
    size_t at = 0;
    size_t n;
    int wide;

    for (*columns = 0; at < len; at += n, *columns += wide) {
        wide = measure(text + at, len - at, &n);
        if (wide < 0)
            wide = 1;
        if (*columns + wide > most)
            break;
    }
    return at;
}

static void put(FILE *to, const char *text, size_t len)
{
    size_t at, n;

    for (at = 0; at < len; at += n)
        if (measure(text + at, len - at, &n) < 0)
            fputc('?', to);
        else
            fwrite(text + at, 1, n, to);
}

static char *plain(lii_json_value text, size_t *len)
{
    size_t size = text.type == LII_JSON_STRING ? text.len : 0;
    char *out = calloc(1, size + 1);

    *len = out && size > 0 ? lii_json_text(text, out, size) : 0;
    return out;
}

void cli_tame(char *text)
{
    size_t len = strlen(text);
    size_t at, n;

    for (at = 0; at < len; at += n)
        if (measure(text + at, len - at, &n) < 0 && text[at] != '\n')
            memset(text + at, '?', n);
}

/* Prints at most this many columns, and returns how many. A number at the end is kept, as in parallel-bran..17. */
static int put_shortened(FILE *to, const char *text, size_t len, int most)
{
    int digits = 0;
    int columns;
    size_t n = fit(text, len, most, &columns);

    if (n == len || most <= 10) {
        put(to, text, n);
        return columns;
    }
    while (digits < 5 && text[len - 1 - (size_t)digits] >= '0' && text[len - 1 - (size_t)digits] <= '9')
        digits++;
    put(to, text, fit(text, len, most - 2 - digits, &columns));
    return columns + fprintf(to, "..%.*s", digits, text + len - digits);
}

void cli_print_text_to(FILE *to, lii_json_value text, int width)
{
    size_t len;
    char *out = plain(text, &len);

    for (int columns = put_shortened(to, out, len, abs(width)); columns < -width; columns++)
        fputc(' ', to);
    free(out);
}

void cli_print_text(lii_json_value text, int width)
{
    cli_print_text_to(stdout, text, width);
}

static int is_space(char c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static li_slice trim(const char *begin, const char *end)
{
    while (begin < end && is_space(*begin))
        begin++;
    while (begin < end && is_space(end[-1]))
        end--;
    return (li_slice){ begin, (size_t)(end - begin) };
}

/* A stack trace has its cause in the first line, or in Python in the last. */
void cli_print_ends(FILE *to, lii_json_value text, int width)
{
    size_t len;
    char *out = plain(text, &len);
    li_slice rest = out ? trim(out, out + len) : (li_slice){ "", 0 };
    const char *first_end = rest.len > 0 ? memchr(rest.ptr, '\n', rest.len) : NULL;

    if (first_end) {
        li_slice first = trim(rest.ptr, first_end);
        const char *last = rest.ptr + rest.len;

        while (last > first_end && last[-1] != '\n')
            last--;
        put_shortened(to, first.ptr, first.len, width);
        fputs(" ... ", to);
        rest = trim(last, rest.ptr + rest.len);
    } else if (rest.len > (size_t)width) {
        rest = trim(out, out + lii_json_text_shorten(text, out, (size_t)width + 1));
    }
    put_shortened(to, rest.ptr, rest.len, width);
    free(out);
}

/* Where a line ends: at its newline, else before the last word that does not fit; *next: where the following one
 * begins. */
static size_t line_of(const char *text, size_t len, int room, size_t *next)
{
    size_t end = 0;
    size_t n;
    int columns;

    while (end < len && text[end] != '\n')
        end++;
    n = fit(text, end, room, &columns);
    *next = n;
    if (n == end) {
        *next = end < len ? end + 1 : end;
    } else {
        for (end = n; end > 0 && text[end] != ' ';)
            end--;
        if (end > 0) {
            n = end;
            *next = end + 1;
        }
    }
    while (n > 0 && (text[n - 1] == ' ' || text[n - 1] == '\r'))
        n--;
    return n;
}

void cli_print_lines(lii_json_value text, int column, int most)
{
    size_t len, at, n, next;
    char *out = plain(text, &len);
    int lines = 0;

    for (at = 0; at < len && lines < most; at += next, lines++) {
        n = line_of(out + at, len - at, LINE - (lines ? 0 : column), &next);
        put(stdout, out + at, n);
        putchar('\n');
    }
    if (len == 0)
        putchar('\n');
    if (at < len)
        puts("...");
    free(out);
}

/* logs_regex.c - parses the regular expressions of CloudWatch Logs filter patterns into steps for base/regex.h. They have ASCII letters and
 * digits, some punctuation, classes, counts and alternatives, but no groups. */
#include "base/ascii.h"
#include "base/percent.h"
#include "base/regex.h"
#include "service/logs.h"

/* An atom is one repetition of a character or a class, or the end of an alternative. It takes at most four steps. */
enum { ATOMS_MOST = 256, STEPS_MOST = 4 * ATOMS_MOST + 2, SETS_MOST = 128 };
enum { MAY_SKIP = 1, MAY_REPEAT = 2 };

typedef struct regex {
    const char *p, *end;
    const char *wrong;           /* what was expected at p; NULL: no error so far */
    unsigned n_atoms, n_steps, n_sets;
    lii_regex_step steps[STEPS_MOST];
    lii_byte_set sets[SETS_MOST];
} regex;

static void *fail(regex *x, const char *what)
{
    if (!x->wrong)
        x->wrong = what;
    return NULL;
}

static int is_plain(char c)
{
    return lii_ascii_is_alnum(c) || (c != '\0' && strchr(":_#=@/;,-", c));
}

/* Behind a backslash: a class into the set, or one byte, which is given. -1: a class, or wrong. */
static int read_escape(regex *x, lii_byte_set *set)
{
    char c;

    if (x->p == x->end || (unsigned char)*x->p >= 0x80) {
        fail(x, "a character after the backslash");
        return -1;
    }
    c = *x->p++;
    if (lii_byte_set_add_class(set, c))
        return -1;
    if (c == 'x') {
        int high = x->end - x->p >= 2 ? lii_hex_digit(x->p[0]) : -1, low = high >= 0 ? lii_hex_digit(x->p[1]) : -1;

        if (low < 0) {
            fail(x, "two hexadecimal digits");
            return -1;
        }
        x->p += 2;
        return high * 16 + low;
    }
    if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z')) {
        fail(x, "d, D, s, S, w, W, x or a symbol after the backslash");
        return -1;
    }
    return (unsigned char)c;
}

/* One byte of a list, or a class of it (-1). */
static int read_listed(regex *x, lii_byte_set *set)
{
    char c = *x->p++;

    if (c == '\\')
        return read_escape(x, set);
    if ((unsigned char)c >= 0x80) {
        x->p--;
        fail(x, "ASCII");
        return -1;
    }
    return (unsigned char)c;
}

/* [abc], [^a-z]: x->p is behind the bracket. */
static void read_list(regex *x, lii_byte_set *set)
{
    int is_not = x->p < x->end && *x->p == '^', from, to;

    x->p += is_not;
    do {
        if (x->p == x->end) {
            fail(x, "a closing square bracket");
            return;
        }
        from = read_listed(x, set);
        to = from;
        if (from >= 0 && x->end - x->p >= 2 && x->p[0] == '-' && x->p[1] != ']') {
            x->p++;
            to = read_listed(x, set);
            if (to < from)
                fail(x, "a range in ascending order");
        }
        if (from >= 0 && !x->wrong)
            lii_byte_set_add(set, (unsigned)from, (unsigned)to);
    } while (!x->wrong && (x->p == x->end || *x->p != ']'));
    x->p += !x->wrong;
    if (is_not)
        lii_byte_set_invert(set);
}

/* The bytes of one atom. */
static void read_set(regex *x, lii_byte_set *set)
{
    char c;
    int byte;

    memset(set, 0, sizeof *set);
    c = *x->p++;
    if (c == '[') {
        read_list(x, set);
    } else if (c == '.') {
        memset(set, 0xFF, sizeof *set);
    } else if (c == '\\') {
        byte = read_escape(x, set);
        if (byte >= 0)
            lii_byte_set_add(set, (unsigned)byte, (unsigned)byte);
    } else if (is_plain(c)) {
        lii_byte_set_add(set, (unsigned char)c, (unsigned char)c);
    } else {
        x->p--;
        fail(x, "letters, digits, operators or one of : _ # = @ / ; , - (escape other symbols with a backslash)");
    }
}

static unsigned read_count(regex *x)
{
    unsigned n = 0;

    if (x->p == x->end || *x->p < '0' || *x->p > '9')
        fail(x, "a count");
    for (; x->p < x->end && *x->p >= '0' && *x->p <= '9'; x->p++)
        if (n <= ATOMS_MOST)
            n = n * 10 + (unsigned)(*x->p - '0');
    return n;
}

/* ?, *, +, {m}, {m,}, {m,n}. *most 0: any number. */
static void read_times(regex *x, unsigned *least, unsigned *most)
{
    char c = x->p < x->end ? *x->p : '\0';

    *least = c == '?' || c == '*' ? 0 : 1;
    *most = c == '*' || c == '+' ? 0 : 1;
    x->p += c == '?' || c == '*' || c == '+' || c == '{';
    if (c != '{')
        return;
    *least = *most = read_count(x);
    if (x->p < x->end && *x->p == ',') {
        x->p++;
        *most = x->p < x->end && *x->p == '}' ? 0 : read_count(x);
        if (*most != 0 && *most < *least)
            fail(x, "a greater count after the comma");
    } else if (*least == 0) {
        fail(x, "a count that is not 0");
    }
    if (!x->wrong && (x->p == x->end || *x->p != '}'))
        fail(x, "a closing brace");
    x->p += !x->wrong;
}

static unsigned emit(regex *x, int kind, unsigned set, unsigned next, unsigned other)
{
    x->steps[x->n_steps] = (lii_regex_step){ (uint16_t)kind, (uint16_t)set, (uint16_t)next, (uint16_t)other };
    return x->n_steps++;
}

static int has_room(regex *x)
{
    if (x->n_atoms++ >= ATOMS_MOST)
        fail(x, "a simpler expression with smaller repetition counts");
    return !x->wrong;
}

static void put(regex *x, unsigned set, unsigned flags)
{
    unsigned first = x->n_steps;

    if (!has_room(x))
        return;
    if (flags & MAY_SKIP)
        emit(x, LII_REGEX_FORK, 0, first + 1, first + (flags & MAY_REPEAT ? 3 : 2));
    emit(x, LII_REGEX_TAKE, set, 0, 0);
    if (flags & MAY_REPEAT)
        emit(x, LII_REGEX_FORK, 0, x->n_steps - 1, x->n_steps + 1);
}

static void read_piece(regex *x)
{
    unsigned least, most, i;
    unsigned set = x->n_sets;

    if (set == SETS_MOST) {
        fail(x, "a shorter expression");
        return;
    }
    read_set(x, &x->sets[x->n_sets++]);
    if (x->wrong)
        return;
    read_times(x, &least, &most);
    for (i = 0; i < least && !x->wrong; i++)
        put(x, set, most == 0 && i + 1 == least ? MAY_REPEAT : 0);
    if (most == 0 && least == 0)
        put(x, set, MAY_SKIP | MAY_REPEAT);
    for (; i < most && !x->wrong; i++)
        put(x, set, MAY_SKIP);
}

/* An alternative begins with a fork to the next one. */
static void read_alternative(regex *x)
{
    unsigned fork = emit(x, LII_REGEX_FORK, 0, x->n_steps + 1, x->n_steps + 1), first = x->n_atoms;
    int has_begin = x->p < x->end && *x->p == '^', has_end;

    x->p += has_begin;
    if (has_begin)
        emit(x, LII_REGEX_BEGIN, 0, 0, 0);
    while (!x->wrong && x->p < x->end && *x->p != '|' && *x->p != '$')
        read_piece(x);
    has_end = !x->wrong && x->p < x->end && *x->p == '$';
    x->p += has_end;
    if (has_end && x->p < x->end && *x->p != '|')
        fail(x, "| or the end of the expression after $");
    if (x->n_atoms == first && !(has_begin && has_end)) /* ^$ is an empty text */
        fail(x, "an expression");
    if (!has_room(x))
        return;
    if (has_end)
        emit(x, LII_REGEX_END, 0, 0, 0);
    emit(x, LII_REGEX_MATCH, 0, 0, 0);
    if (x->p < x->end)
        x->steps[fork].other = (uint16_t)x->n_steps;
}

static void read_all(regex *x, li_slice text)
{
    x->p = text.ptr;
    x->end = text.ptr + text.len;
    x->wrong = NULL;
    x->n_atoms = x->n_steps = x->n_sets = 0;
    read_alternative(x);
    while (!x->wrong && x->p < x->end) {
        x->p++; /* the bar */
        read_alternative(x);
    }
}

const char *lii_log_regex_check(li_slice text, size_t *at)
{
    regex x;

    read_all(&x, text);
    *at = (size_t)(x.p - text.ptr);
    return x.wrong;
}

int lii_log_regex_takes(li_slice text, li_slice message)
{
    uint32_t scratch[LII_REGEX_SCRATCH(STEPS_MOST)];
    regex x;

    read_all(&x, text);
    return !x.wrong && lii_regex_matches(&(lii_regex){ x.steps, x.sets, x.n_steps, 1, 0, NULL, 0, 0 }, message, scratch);
}

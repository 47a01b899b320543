/* expression.c - parses the regular expression of a parameter's AllowedPattern into steps for base/regex.h. Characters beyond ASCII are not
 * told apart: a step takes all of them or none. */
#include "template/sheet.h"

#include <stdlib.h>

#include "base/regex.h"

enum { STEPS_MAX = 10000, WORK_MAX = 100000, DEPTH_MAX = 100 };

static int is_beyond_ascii(char c)
{
    return (unsigned char)c >= 0x80;
}

typedef struct reader {
    const char *c;
    lii_regex_step *steps;
    lii_byte_set *sets;                          /* one for each step */
    int n, work, depth, is_odd;                  /* is_odd: it has what is not known here, or is too long */
} reader;

static int add(reader *r, int kind)
{
    if (r->n >= STEPS_MAX || ++r->work > WORK_MAX)
        r->is_odd = 1;
    if (r->is_odd)
        return 0;
    memset(&r->sets[r->n], 0, sizeof *r->sets);
    r->steps[r->n] = (lii_regex_step){ (uint16_t)kind, (uint16_t)r->n, 0, 0 };
    return r->n++;
}

static void aim(reader *r, int fork, int next, int other)
{
    r->steps[fork].next = (uint16_t)next;
    r->steps[fork].other = (uint16_t)other;
}

static void put(lii_byte_set *s, int from, int to)
{
    lii_byte_set_add(s, (unsigned)from, (unsigned)to);
}

/* What stands behind a backslash: a class, or the sign itself. */
static void put_escaped(reader *r, lii_byte_set *s, char c)
{
    if (lii_byte_set_add_class(s, c))
        return;
    if (strchr("tnrf", c))
        put(s, c == 't' ? '\t' : c == 'n' ? '\n' : c == 'r' ? '\r' : '\f', c == 't' ? '\t' : c == 'n' ? '\n' : c == 'r' ? '\r' : '\f');
    else if ((c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '\0' || is_beyond_ascii(c))
        r->is_odd = 1;                           /* \1, \b, \p{L} */
    else
        put(s, c, c);
}

/* [a-z_] */
static void read_set(reader *r, lii_byte_set *s)
{
    int is_not = *r->c == '^', is_first = 1;

    for (r->c += is_not; *r->c && (*r->c != ']' || is_first); is_first = 0) {
        char from = *r->c++;

        if (from == '\\' && *r->c) {
            put_escaped(r, s, *r->c++);
            continue;
        }
        if (from == '[' || (from == '&' && *r->c == '&'))
            r->is_odd = 1;                       /* sets of sets */
        if (is_beyond_ascii(from))
            put(s, 0x80, 0xff);
        else if (*r->c == '-' && r->c[1] && r->c[1] != ']' && r->c[1] != '\\') {
            put(s, from, is_beyond_ascii(r->c[1]) ? 127 : r->c[1]);
            r->c += 2;
        } else
            put(s, from, from);
    }
    r->is_odd |= *r->c != ']';
    r->c += *r->c == ']';
    if (is_not)
        lii_byte_set_invert(s);
}

static void read_all(reader *r);

/* One thing that a count can follow. */
static void read_one(reader *r)
{
    char c = *r->c++;
    int at;

    if (c == '(') {
        if (*r->c == '?' && r->c[1] != ':')
            r->is_odd = 1;
        r->c += *r->c == '?' ? 2 : 0;
        read_all(r);
        r->is_odd |= *r->c != ')';
        r->c += *r->c == ')';
        return;
    }
    if (c == '^' || c == '$') {
        add(r, c == '^' ? LII_REGEX_BEGIN : LII_REGEX_END);
        return;
    }
    at = add(r, LII_REGEX_TAKE);
    if (c == '[')
        read_set(r, &r->sets[at]);
    else if (c == '.') {
        put(&r->sets[at], '\n', '\n');
        lii_byte_set_invert(&r->sets[at]);
    } else if (c == '\\' && *r->c)
        put_escaped(r, &r->sets[at], *r->c++);
    else if (is_beyond_ascii(c)) {               /* of a sign beyond ASCII it is not looked which */
        put(&r->sets[at], 0x80, 0xff);
        while ((*r->c & 0xc0) == 0x80)
            r->c++;
    } else
        put(&r->sets[at], c, c);
}

/* *, +, ?, {n}, {n,} or {n,m}; without one: once. */
static void read_count(reader *r, long *least, long *most)
{
    char *end;

    *least = *most = 1;
    if (*r->c == '*' || *r->c == '+' || *r->c == '?') {
        *least = *r->c == '+';
        *most = *r->c == '?' ? 1 : -1;
        r->c++;
    } else if (*r->c == '{') {
        *least = *most = strtol(r->c + 1, &end, 10);
        if (*end == ',')
            *most = end[1] == '}' ? (end++, -1) : strtol(end + 1, &end, 10);
        r->is_odd |= *end != '}' || *least < 0;
        r->c = *end ? end + 1 : end;
    } else
        return;
    r->is_odd |= *r->c == '+';                   /* a count that gives nothing back */
    r->c += *r->c == '?';                        /* the fewest: the same, where all has to fit */
}

/* It is read as often as it may occur. */
static void read_counted(reader *r)
{
    const char *begin = r->c, *end;
    long least, most, i;
    int fork, first = r->n;

    read_one(r);
    read_count(r, &least, &most);
    end = r->c;
    if (least == 0)
        r->n = first;
    for (i = least == 0 ? 0 : 1; i < least && !r->is_odd; i++) {
        first = r->n;
        r->c = begin;
        read_one(r);
    }
    if (most < 0 && least > 0) {                 /* the last one again */
        fork = add(r, LII_REGEX_FORK);
        aim(r, fork, fork + 1, first);
    } else if (most < 0) {
        fork = add(r, LII_REGEX_FORK);
        r->c = begin;
        read_one(r);
        aim(r, add(r, LII_REGEX_FORK), fork, fork);
        aim(r, fork, fork + 1, r->n);
    }
    for (; i < most && !r->is_odd; i++) {
        fork = add(r, LII_REGEX_FORK);
        r->c = begin;
        read_one(r);
        aim(r, fork, fork + 1, r->n);
    }
    r->c = end;
}

/* Alternatives. Each but the last begins with a fork to the next, and ends with a jump behind all. */
static void read_all(reader *r)
{
    int jumps[DEPTH_MAX], n_jumps = 0, fork;

    if (++r->depth > DEPTH_MAX)
        r->is_odd = 1;
    while (!r->is_odd) {
        fork = add(r, LII_REGEX_FORK);
        aim(r, fork, fork + 1, fork + 1);
        while (*r->c && *r->c != '|' && *r->c != ')' && !r->is_odd)
            read_counted(r);
        if (*r->c != '|' || r->is_odd)
            break;
        r->c++;
        if (n_jumps == DEPTH_MAX) {
            r->is_odd = 1;
            break;
        }
        jumps[n_jumps++] = add(r, LII_REGEX_FORK);
        aim(r, fork, fork + 1, r->n);
    }
    while (n_jumps > 0 && !r->is_odd)
        aim(r, jumps[--n_jumps], r->n, r->n);
    r->depth--;
}

int lii_expression_fits(li_template *t, const char *expression, const char *text)
{
    reader r = { .c = expression };

    r.steps = lii_tree_alloc(&t->tree, STEPS_MAX * sizeof *r.steps);
    r.sets = lii_tree_alloc(&t->tree, STEPS_MAX * sizeof *r.sets);
    read_all(&r);
    add(&r, LII_REGEX_END);
    add(&r, LII_REGEX_MATCH);
    if (r.is_odd || *r.c)
        return -1;
    return lii_regex_matches(&(lii_regex){ r.steps, r.sets, (unsigned)r.n, 0, 1 }, lii_slice(text, LI_Z),
                             lii_tree_alloc(&t->tree, LII_REGEX_SCRATCH((size_t)r.n) * sizeof(uint32_t)));
}

/* regex_java.c - compiles regular expressions in the syntax that Java and ECMAScript share into steps for regex.h.
 * CloudFormation's AllowedPattern, the string methods of mapping templates and the patterns of JSON Schema use it. */
#include "base/regex.h"

#include "base/ascii.h"
#include "base/buf.h"
#include "base/percent.h"
#include "base/utf8.h"

enum { STEPS_MAX = 10000, RANGES_MAX = 10000, WORK_MAX = 100000, DEPTH_MAX = 50 };
#define CLASS UINT32_MAX /* instead of a character: a class such as \d, which is already in the set */

typedef struct reader {
    const char *c, *end;
    lii_buf steps, sets, ranges; /* there is one set for each step */
    unsigned n, n_groups, work, depth;
    int ignores_case, dot_takes_all;
    li_status status;
} reader;

static void fail(reader *r, li_status status)
{
    if (r->status == LI_OK)
        r->status = status;
    r->c = r->end;
}

static int peek(const reader *r, size_t ahead)
{
    return (size_t)(r->end - r->c) > ahead ? (unsigned char)r->c[ahead] : -1;
}

static int accept(reader *r, int c)
{
    if (peek(r, 0) != c)
        return 0;
    r->c++;
    return 1;
}

static lii_regex_step *step_at(const reader *r, unsigned i)
{
    return (lii_regex_step *)(void *)r->steps.data + i;
}

static uint16_t count_ranges(const reader *r)
{
    return (uint16_t)(r->ranges.len / sizeof(lii_regex_range));
}

static unsigned add(reader *r, lii_regex_step step, const lii_byte_set *set)
{
    static const lii_byte_set none;

    if (r->n >= STEPS_MAX || ++r->work > WORK_MAX)
        fail(r, LI_E_NOTSUP);
    r->steps.len = r->n * sizeof step;
    r->sets.len = r->n * sizeof none;
    if (lii_buf_add(&r->steps, &step, sizeof step) != LI_OK ||
        lii_buf_add(&r->sets, set ? set : &none, sizeof none) != LI_OK)
        fail(r, LI_E_NOMEM);
    return r->status == LI_OK ? r->n++ : 0;
}

static unsigned add_plain(reader *r, int kind, unsigned slot)
{
    return add(r, (lii_regex_step){ (uint16_t)kind, (uint16_t)slot, 0, 0 }, NULL);
}

static void aim(reader *r, unsigned fork, unsigned preferred, unsigned other, int is_lazy)
{
    if (r->status != LI_OK)
        return;
    step_at(r, fork)->next = (uint16_t)(is_lazy ? other : preferred);
    step_at(r, fork)->other = (uint16_t)(is_lazy ? preferred : other);
}

static void put(reader *r, lii_byte_set *set, uint32_t from, uint32_t to, int is_negated)
{
    lii_regex_range beyond_ascii = { from, to, !is_negated };

    for (; from <= to && from < 0x80; from++) {
        lii_byte_set_add(set, from, from);
        if (r->ignores_case && lii_ascii_is_letter((int)from))
            lii_byte_set_add(set, from ^ 0x20, from ^ 0x20);
    }
    if (to >= 0x80 && count_ranges(r) >= RANGES_MAX)
        fail(r, LI_E_NOTSUP);
    else if (to >= 0x80 && lii_buf_add(&r->ranges, &beyond_ascii, sizeof beyond_ascii) != LI_OK)
        fail(r, LI_E_NOMEM);
}

static uint32_t read_hex(reader *r, int n_digits)
{
    uint32_t code = 0;

    for (; n_digits > 0 && r->c < r->end && lii_hex_digit(*r->c) >= 0; n_digits--)
        code = code * 16 + (uint32_t)lii_hex_digit(*r->c++);
    if (n_digits > 0)
        fail(r, LI_E_INVALID);
    return code;
}

/* Reads a character, which may be escaped, or adds a class to the set. */
static uint32_t read_character(reader *r, lii_byte_set *set)
{
    static const char letters[] = "tnrf", controls[] = "\t\n\r\f";
    int is_escaped = accept(r, '\\');
    size_t len = 0;
    uint32_t c;

    if (r->c == r->end || ++r->work > WORK_MAX) {
        fail(r, r->c == r->end ? LI_E_INVALID : LI_E_NOTSUP);
        return CLASS;
    }
    c = lii_utf8_next(r->c, (size_t)(r->end - r->c), &len);
    r->c += len;
    if (!is_escaped || !lii_ascii_is_alnum((int)c))
        return c;
    if (c == 'x' || c == 'u')
        return read_hex(r, c == 'x' ? 2 : 4);
    if (strchr(letters, (int)c))
        return (uint32_t)controls[strchr(letters, (int)c) - letters];
    if (!lii_byte_set_add_class(set, (char)c))
        fail(r, LI_E_NOTSUP); /* \1, \b, \p{L} */
    return CLASS;
}

/* [a-z_], after its bracket. */
static void read_set(reader *r, lii_byte_set *set)
{
    int is_negated = accept(r, '^');

    do {
        uint32_t from, to;

        if (peek(r, 0) == '[' || (peek(r, 0) == '&' && peek(r, 1) == '&'))
            fail(r, LI_E_NOTSUP); /* Java's unions and intersections */
        from = to = read_character(r, set);
        if (from != CLASS && peek(r, 1) != ']' && accept(r, '-'))
            to = read_character(r, set);
        if (from != CLASS && to == CLASS) { /* [+-\d] has a hyphen */
            put(r, set, '-', '-', is_negated);
            to = from;
        }
        if (to < from)
            fail(r, LI_E_INVALID);
        else if (from != CLASS)
            put(r, set, from, to, is_negated);
    } while (r->status == LI_OK && !accept(r, ']'));
    if (is_negated)
        lii_byte_set_invert(set);
}

static void read_alternatives(reader *r);

static void read_group(reader *r)
{
    unsigned group = LII_REGEX_GROUPS;

    if (!accept(r, '?'))
        group = r->n_groups++;
    else if (!accept(r, ':'))
        fail(r, LI_E_NOTSUP);
    if (group < LII_REGEX_GROUPS)
        add_plain(r, LII_REGEX_SAVE, 2 * group);
    read_alternatives(r);
    if (group < LII_REGEX_GROUPS)
        add_plain(r, LII_REGEX_SAVE, 2 * group + 1);
    if (!accept(r, ')'))
        fail(r, LI_E_INVALID);
}

static void read_take(reader *r)
{
    lii_byte_set set = { { 0, 0, 0, 0 } };
    uint16_t first_range = count_ranges(r);
    uint32_t c;

    if (accept(r, '[')) {
        read_set(r, &set);
    } else if (accept(r, '.')) {
        set.bits[0] = r->dot_takes_all ? 0 : 1u << '\n' | 1u << '\r';
        lii_byte_set_invert(&set);
    } else if ((c = read_character(r, &set)) != CLASS) {
        put(r, &set, c, c, 0);
    }
    add(r, (lii_regex_step){ LII_REGEX_TAKE, (uint16_t)r->n, first_range, count_ranges(r) }, &set);
}

/* Reads something that a count can follow. It is read again for each repetition, with the same group numbers. */
static void read_atom(reader *r, const char *begin, unsigned n_groups)
{
    if (r->status != LI_OK)
        return;
    r->c = begin;
    r->n_groups = n_groups;
    if (accept(r, '('))
        read_group(r);
    else if (*begin == '^' || *begin == '$')
        add_plain(r, *r->c++ == '^' ? LII_REGEX_BEGIN : LII_REGEX_END, 0);
    else if (*begin == '*' || *begin == '+' || *begin == '?')
        fail(r, LI_E_INVALID);
    else
        read_take(r);
}

static int read_number(reader *r)
{
    int n = 0;

    if (peek(r, 0) < '0' || peek(r, 0) > '9')
        fail(r, LI_E_INVALID);
    for (; peek(r, 0) >= '0' && peek(r, 0) <= '9'; r->c++)
        n = n > STEPS_MAX ? n : n * 10 + (*r->c - '0');
    return n;
}

/* *, +, ?, {n}, {n,} or {n,m}. *most is -1 for any number. Returns whether the count is lazy. */
static int read_count(reader *r, int *least, int *most)
{
    int c = peek(r, 0);

    *least = c != '*' && c != '?';
    *most = c == '*' || c == '+' ? -1 : 1;
    if (c != '*' && c != '+' && c != '?' && c != '{')
        return 0;
    r->c++;
    if (c == '{') {
        *least = *most = read_number(r);
        if (accept(r, ','))
            *most = peek(r, 0) == '}' ? -1 : read_number(r);
        if (!accept(r, '}') || (*most >= 0 && *most < *least))
            fail(r, LI_E_INVALID);
    }
    if (accept(r, '+'))
        fail(r, LI_E_NOTSUP);
    return accept(r, '?');
}

/* Aims forks at the next step that will be added. Until then, each has the previous one in `other`; step 0 is never
 * among them. */
static void close_forks(reader *r, unsigned fork, int is_jump, int is_lazy)
{
    while (fork > 0 && r->status == LI_OK) {
        unsigned previous = step_at(r, fork)->other;

        aim(r, fork, is_jump ? r->n : fork + 1, r->n, is_lazy);
        fork = previous;
    }
}

static unsigned open_fork(reader *r, unsigned previous)
{
    return add(r, (lii_regex_step){ LII_REGEX_FORK, 0, 0, (uint16_t)previous }, NULL);
}

static void read_counted(reader *r)
{
    const char *begin = r->c;
    const char *end;
    unsigned first = r->n;
    unsigned n_groups = r->n_groups;
    unsigned fork = 0;
    int least, most, is_lazy, n_copies, i;

    read_atom(r, begin, n_groups);
    is_lazy = read_count(r, &least, &most);
    end = r->c;
    if (most >= 0)
        n_copies = most;
    else
        n_copies = least > 0 ? least : 1;
    i = 1; /* the atom that was read is the first copy, unless that one is optional */
    if (least == 0) {
        r->n = first;
        i = 0;
    }
    for (; i < n_copies && r->status == LI_OK; i++) {
        if (i >= least)
            fork = open_fork(r, fork);
        first = r->n;
        read_atom(r, begin, n_groups);
    }
    if (most < 0) {
        unsigned loop = open_fork(r, 0);

        aim(r, loop, first, loop + 1, is_lazy);
    }
    close_forks(r, fork, 0, is_lazy);
    r->c = r->status == LI_OK ? end : r->end;
}

/* Each alternative but the last begins with a fork to the next, and ends with a jump past all of them. */
static void read_alternatives(reader *r)
{
    unsigned jumps = 0;

    if (++r->depth > DEPTH_MAX)
        fail(r, LI_E_NOTSUP);
    while (r->status == LI_OK) {
        unsigned fork = open_fork(r, 0);

        aim(r, fork, fork + 1, fork + 1, 0);
        while (peek(r, 0) >= 0 && peek(r, 0) != '|' && peek(r, 0) != ')')
            read_counted(r);
        if (!accept(r, '|'))
            break;
        jumps = open_fork(r, jumps);
        aim(r, fork, fork + 1, r->n, 0);
    }
    close_forks(r, jumps, 1, 0);
    r->depth--;
}

static void read_flags(reader *r)
{
    size_t n = 2;

    if (peek(r, 0) != '(' || peek(r, 1) != '?')
        return;
    while (peek(r, n) == 'i' || peek(r, n) == 's')
        n++;
    if (peek(r, n) != ')')
        return;
    r->ignores_case = memchr(r->c, 'i', n) != NULL;
    r->dot_takes_all = memchr(r->c, 's', n) != NULL;
    r->c += n + 1;
}

li_status lii_regex_compile(const li_allocator *allocator, li_slice pattern, int is_whole, lii_regex *regex,
                            uint32_t **scratch)
{
    reader r = { .c = pattern.len ? pattern.ptr : "", .n_groups = 1 };

    r.end = r.c + pattern.len;
    lii_buf_init(&r.steps, allocator);
    lii_buf_init(&r.sets, allocator);
    lii_buf_init(&r.ranges, allocator);
    read_flags(&r);
    if (is_whole)
        add_plain(&r, LII_REGEX_BEGIN, 0);
    read_alternatives(&r);
    if (r.c < r.end)
        fail(&r, LI_E_INVALID);
    if (is_whole)
        add_plain(&r, LII_REGEX_END, 0);
    add_plain(&r, LII_REGEX_MATCH, 0);
    *regex = (lii_regex){ (void *)r.steps.data,
                          (void *)r.sets.data,
                          r.n,
                          !is_whole,
                          1,
                          (void *)r.ranges.data,
                          r.n_groups < LII_REGEX_GROUPS ? r.n_groups : LII_REGEX_GROUPS,
                          r.work };
    *scratch = r.status == LI_OK ? lii_alloc(allocator, LII_REGEX_FIND_SCRATCH(regex) * sizeof **scratch) : NULL;
    if (*scratch)
        return LI_OK;
    lii_regex_free(allocator, regex, NULL);
    if (r.status == LI_OK)
        return LI_E_NOMEM;
    return r.status;
}

void lii_regex_free(const li_allocator *allocator, lii_regex *regex, uint32_t *scratch)
{
    lii_free(allocator, regex->steps);
    lii_free(allocator, regex->sets);
    lii_free(allocator, regex->ranges);
    lii_free(allocator, scratch);
    memset(regex, 0, sizeof *regex);
}

int lii_regex_test(const li_allocator *allocator, li_slice pattern, li_slice text)
{
    uint32_t *scratch;
    lii_regex regex;
    int is_match;

    if (lii_regex_compile(allocator, pattern, 1, &regex, &scratch) != LI_OK)
        return -1;
    is_match = lii_regex_matches(&regex, text, scratch);
    lii_regex_free(allocator, &regex, scratch);
    return is_match;
}

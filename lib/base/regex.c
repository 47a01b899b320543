/* regex.c - runs the steps of a regular expression; see regex.h. */
#include "base/regex.h"

#include "base/utf8.h"

void lii_byte_set_add(lii_byte_set *set, unsigned from, unsigned to)
{
    for (; from <= to; from++)
        set->bits[from / 64] |= UINT64_C(1) << (from & 63);
}

void lii_byte_set_invert(lii_byte_set *set)
{
    int i;

    for (i = 0; i < 4; i++)
        set->bits[i] = ~set->bits[i];
}

int lii_byte_set_add_class(lii_byte_set *set, char letter)
{
    int lower = letter | 0x20;
    int i;
    const char *ranges; /* pairs of a first and a last byte */
    lii_byte_set class = { { 0, 0, 0, 0 } };

    if (lower == 'd')
        ranges = "09";
    else if (lower == 's')
        ranges = "\t\r  ";
    else if (lower == 'w')
        ranges = "09azAZ__";
    else
        return 0;
    for (; *ranges; ranges += 2)
        lii_byte_set_add(&class, (unsigned)ranges[0], (unsigned)ranges[1]);
    for (i = 0; i < 4; i++)
        set->bits[i] |= letter == lower ? class.bits[i] : ~class.bits[i];
    return 1;
}

/* Consumes a byte, or with is_utf8 a character. */
static uint32_t next_character(const lii_regex *regex, li_slice text, size_t *at)
{
    if (!regex->is_utf8)
        return (unsigned char)text.ptr[(*at)++];
    return lii_utf8_next(text.ptr, text.len, at);
}

static int takes(const lii_regex *regex, const lii_regex_step *step, unsigned char first_byte, uint32_t character)
{
    unsigned i;

    for (i = step->next; first_byte >= 0x80 && i < step->other; i++)
        if (character >= regex->ranges[i].from && character <= regex->ranges[i].to)
            return regex->ranges[i].is_taken;
    return regex->sets[step->set].bits[first_byte / 64] >> (first_byte & 63) & 1;
}

typedef struct matcher {
    const lii_regex_step *steps;
    uint32_t *seen;    /* for each step, the round in which it was last reached */
    uint32_t *stack;   /* each step pushes at most two others */
    uint32_t *waiting; /* the TAKE steps that wait for the next byte */
    uint32_t n_waiting, round;
    int is_at_end;
} matcher;

/* Follows everything that consumes no byte, beginning at a step. Returns 1 on reaching a MATCH. */
static int follow(matcher *m, uint32_t first)
{
    uint32_t n = 0;

    m->stack[n++] = first;
    while (n > 0) {
        uint32_t at = m->stack[--n];
        const lii_regex_step *s = &m->steps[at];

        if (m->seen[at] == m->round)
            continue;
        m->seen[at] = m->round;
        if (s->kind == LII_REGEX_MATCH)
            return 1;
        if (s->kind == LII_REGEX_TAKE) {
            m->waiting[m->n_waiting++] = at;
        } else if (s->kind == LII_REGEX_FORK) {
            m->stack[n++] = s->next;
            m->stack[n++] = s->other;
        } else if (s->kind == LII_REGEX_SAVE || (s->kind == LII_REGEX_BEGIN ? m->round == 1 : m->is_at_end)) {
            m->stack[n++] = at + 1;
        }
    }
    return 0;
}

int lii_regex_matches(const lii_regex *regex, li_slice text, uint32_t *scratch)
{
    size_t n_steps = regex->n_steps;
    size_t at = 0;
    matcher m = { regex->steps, scratch, scratch + 3 * n_steps, scratch + n_steps, 0, 1, text.len == 0 };
    uint32_t *spare = scratch + 2 * n_steps;

    memset(m.seen, 0, n_steps * sizeof *m.seen);
    if (follow(&m, 0))
        return 1;
    while (at < text.len && (m.n_waiting > 0 || regex->is_search)) {
        unsigned char c = (unsigned char)text.ptr[at];
        uint32_t *now = m.waiting;
        uint32_t n_now = m.n_waiting;
        uint32_t character = next_character(regex, text, &at);
        uint32_t i;

        m.waiting = spare;
        spare = now;
        m.n_waiting = 0;
        m.round++;
        m.is_at_end = at == text.len;
        for (i = 0; i < n_now; i++)
            if (takes(regex, &m.steps[now[i]], c, character) && follow(&m, now[i] + 1))
                return 1;
        if (regex->is_search && follow(&m, 0))
            return 1;
    }
    return 0;
}

/* lii_regex_find is Pike's variant of the same method: each path carries its capture slots, and the paths are kept in
 * order of preference. */
typedef struct finder {
    const lii_regex *regex;
    size_t at, len, n_slots;
    uint32_t *seen;          /* for each step, 1 + the position at which it was last reached */
    uint32_t *stack;         /* pairs: a step to visit, or RESTORE + a slot and its earlier value */
    uint32_t *waiting, *end; /* the paths at a TAKE or MATCH step: each is the step and its slots */
    int64_t *budget;
} finder;

enum { RESTORE = 1 << 16 };

static uint32_t *push(uint32_t *top, uint32_t step, uint32_t value)
{
    top[0] = step;
    top[1] = value;
    return top + 2;
}

static void add_paths(finder *f, uint32_t first, uint32_t *slots)
{
    uint32_t *top = push(f->stack, first, 0);

    while (top > f->stack) {
        uint32_t at = *(top -= 2);
        const lii_regex_step *s;

        if (at >= RESTORE) {
            slots[at - RESTORE] = top[1];
            continue;
        }
        if (f->seen[at] == f->at + 1)
            continue;
        f->seen[at] = (uint32_t)f->at + 1;
        s = &f->regex->steps[at];
        --*f->budget;
        if (s->kind == LII_REGEX_TAKE || s->kind == LII_REGEX_MATCH) {
            *f->budget -= s->other - s->next;
            *f->end++ = at;
            memcpy(f->end, slots, f->n_slots * sizeof *slots);
            f->end += f->n_slots;
        } else if (s->kind == LII_REGEX_FORK) {
            top = push(push(top, s->other, 0), s->next, 0);
        } else if (s->kind == LII_REGEX_SAVE) {
            top = push(push(top, RESTORE + (uint32_t)s->set, slots[s->set]), at + 1, 0);
            slots[s->set] = (uint32_t)f->at;
        } else if (f->at == (s->kind == LII_REGEX_BEGIN ? 0 : f->len)) {
            top = push(top, at + 1, 0);
        }
    }
}

int lii_regex_find(const lii_regex *regex, li_slice text, size_t from, uint32_t slots[2 * LII_REGEX_GROUPS],
                   uint32_t *scratch, int64_t *budget)
{
    size_t n = regex->n_steps;
    size_t n_slots = 2 * (size_t)regex->n_groups;
    uint32_t *first = scratch + 5 * n + 2;
    uint32_t *spare = first + n * (1 + n_slots);
    uint32_t start[2 * LII_REGEX_GROUPS];
    finder f = { regex, from, text.len, n_slots, scratch, scratch + n, first, first, budget };
    int is_found = 0;
    int is_at_end;

    memset(f.seen, 0, n * sizeof *f.seen);
    memset(start, 0xFF, sizeof start);
    *budget -= (int64_t)n / 8;
    do {
        uint32_t *path = f.waiting;
        uint32_t *end, character;
        unsigned char c;

        start[0] = (uint32_t)f.at;
        if (!is_found)
            add_paths(&f, 0, start);
        end = f.end;
        f.waiting = f.end = spare;
        spare = path;
        is_at_end = f.at == text.len;
        c = is_at_end ? 0 : (unsigned char)text.ptr[f.at];
        character = is_at_end ? 0 : next_character(regex, text, &f.at);
        for (; path < end && regex->steps[*path].kind == LII_REGEX_TAKE; path += 1 + n_slots)
            if (!is_at_end && takes(regex, &regex->steps[*path], c, character))
                add_paths(&f, *path + 1, path + 1);
        if (path < end) { /* a MATCH, which is preferred to the remaining paths */
            memcpy(slots, path + 1, n_slots * sizeof *slots);
            slots[1] = start[0];
            is_found = 1;
        }
        if (*budget < 0)
            return -1;
    } while (!is_at_end && (!is_found || f.end > f.waiting));
    return is_found;
}

/* regex.c - runs the steps of a regular expression; see regex.h. */
#include "base/regex.h"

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
    int lower = letter | 0x20, i;
    const char *ranges = lower == 'd' ? "09" : lower == 's' ? "\t\r  " : lower == 'w' ? "09azAZ__" : NULL;
    lii_byte_set class = { { 0, 0, 0, 0 } };

    if (!ranges)
        return 0;
    for (; *ranges; ranges += 2)
        lii_byte_set_add(&class, (unsigned)ranges[0], (unsigned)ranges[1]);
    for (i = 0; i < 4; i++)
        set->bits[i] |= letter == lower ? class.bits[i] : ~class.bits[i];
    return 1;
}

typedef struct matcher {
    const lii_regex_step *steps;
    uint32_t *seen;              /* for each step, the round in which it was last reached */
    uint32_t *stack;             /* each step pushes at most two others */
    uint32_t *waiting;           /* the TAKE steps that wait for the next byte */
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
        } else if (s->kind == LII_REGEX_BEGIN ? m->round == 1 : m->is_at_end) {
            m->stack[n++] = at + 1;
        }
    }
    return 0;
}

int lii_regex_matches(const lii_regex *regex, li_slice text, uint32_t *scratch)
{
    size_t n_steps = regex->n_steps, at = 0;
    matcher m = { regex->steps, scratch, scratch + 3 * n_steps, scratch + n_steps, 0, 1, text.len == 0 };
    uint32_t *spare = scratch + 2 * n_steps;

    memset(m.seen, 0, n_steps * sizeof *m.seen);
    if (follow(&m, 0))
        return 1;
    while (at < text.len && (m.n_waiting > 0 || regex->is_search)) {
        unsigned char c = (unsigned char)text.ptr[at++];
        uint32_t *now = m.waiting, n_now = m.n_waiting, i;

        while (regex->is_utf8 && c >= 0x80 && at < text.len && (text.ptr[at] & 0xc0) == 0x80)
            at++;
        m.waiting = spare;
        spare = now;
        m.n_waiting = 0;
        m.round++;
        m.is_at_end = at == text.len;
        for (i = 0; i < n_now; i++)
            if (regex->sets[m.steps[now[i]].set].bits[c / 64] >> (c & 63) & 1 && follow(&m, now[i] + 1))
                return 1;
        if (regex->is_search && follow(&m, 0))
            return 1;
    }
    return 0;
}

/* expression.c - the regular expressions of AllowedPattern. One becomes a program whose steps are followed all at once, character by character:
 * the time is bounded by their number times the length of the text, whatever the expression. */
#include "template/sheet.h"

#include <stdlib.h>

enum { STEPS_MAX = 10000, WORK_MAX = 100000, DEPTH_MAX = 100 };
enum { TAKE, FORK, BEGIN, END, DONE }; /* kinds of steps */

/* ASCII characters that a step takes, and whether it takes all others. */
typedef struct step {
    uint64_t set[2];
    int takes_others, kind, next, other;         /* FORK: to both; next of all others: the one behind it, if 0 */
} step;

static int is_beyond_ascii(char c)
{
    return (unsigned char)c >= 0x80;
}

typedef struct reader {
    const char *c;
    step *steps;
    int n, work, depth, is_odd;                  /* is_odd: it has what is not known here, or is too long */
} reader;

static int add(reader *r, int kind)
{
    if (r->n >= STEPS_MAX || ++r->work > WORK_MAX)
        r->is_odd = 1;
    if (r->is_odd)
        return 0;
    memset(&r->steps[r->n], 0, sizeof *r->steps);
    r->steps[r->n].kind = kind;
    return r->n++;
}

static void put(step *s, int from, int to)
{
    for (; from <= to; from++)
        s->set[from >> 6] |= UINT64_C(1) << (from & 63);
}

static void invert(step *s)
{
    s->set[0] = ~s->set[0];
    s->set[1] = ~s->set[1];
    s->takes_others = !s->takes_others;
}

/* What stands behind a backslash: a class, or the sign itself. */
static void put_escaped(reader *r, step *s, char c)
{
    step class = { { 0, 0 }, 0, 0, 0, 0 };

    if (strchr("dDwWsS", c)) {
        if (strchr("dDwW", c))
            put(&class, '0', '9');
        if (strchr("wW", c)) {
            put(&class, 'a', 'z');
            put(&class, 'A', 'Z');
            put(&class, '_', '_');
        }
        if (strchr("sS", c)) {
            put(&class, '\t', '\r');
            put(&class, ' ', ' ');
        }
        if (c < 'a')
            invert(&class);
        s->set[0] |= class.set[0];
        s->set[1] |= class.set[1];
        s->takes_others |= class.takes_others;
    } else if (strchr("tnrf", c))
        put(s, c == 't' ? '\t' : c == 'n' ? '\n' : c == 'r' ? '\r' : '\f', c == 't' ? '\t' : c == 'n' ? '\n' : c == 'r' ? '\r' : '\f');
    else if ((c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '\0' || is_beyond_ascii(c))
        r->is_odd = 1;                           /* \1, \b, \p{L} */
    else
        put(s, c, c);
}

/* [a-z_] */
static void read_set(reader *r, step *s)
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
            s->takes_others = 1;
        else if (*r->c == '-' && r->c[1] && r->c[1] != ']' && r->c[1] != '\\') {
            put(s, from, is_beyond_ascii(r->c[1]) ? 127 : r->c[1]);
            r->c += 2;
        } else
            put(s, from, from);
    }
    r->is_odd |= *r->c != ']';
    r->c += *r->c == ']';
    if (is_not)
        invert(s);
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
        add(r, c == '^' ? BEGIN : END);
        return;
    }
    at = add(r, TAKE);
    if (c == '[')
        read_set(r, &r->steps[at]);
    else if (c == '.') {
        put(&r->steps[at], '\n', '\n');
        invert(&r->steps[at]);
    } else if (c == '\\' && *r->c)
        put_escaped(r, &r->steps[at], *r->c++);
    else if (is_beyond_ascii(c)) {               /* of a sign beyond ASCII it is not looked which */
        r->steps[at].takes_others = 1;
        while ((*r->c & 0xc0) == 0x80)
            r->c++;
    } else
        put(&r->steps[at], c, c);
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
        fork = add(r, FORK);
        r->steps[fork].other = first;
        r->steps[fork].next = fork + 1;
    } else if (most < 0) {
        fork = add(r, FORK);
        r->c = begin;
        read_one(r);
        i = add(r, FORK);
        r->steps[i].next = r->steps[i].other = fork;
        r->steps[fork].next = fork + 1;
        r->steps[fork].other = r->n;
    }
    for (; i < most && !r->is_odd; i++) {
        fork = add(r, FORK);
        r->c = begin;
        read_one(r);
        r->steps[fork].next = fork + 1;
        r->steps[fork].other = r->n;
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
        fork = add(r, FORK);
        r->steps[fork].next = r->steps[fork].other = fork + 1;
        while (*r->c && *r->c != '|' && *r->c != ')' && !r->is_odd)
            read_counted(r);
        if (*r->c != '|' || r->is_odd)
            break;
        r->c++;
        if (n_jumps == DEPTH_MAX) {
            r->is_odd = 1;
            break;
        }
        jumps[n_jumps++] = add(r, FORK);
        r->steps[fork].other = r->n;
    }
    while (n_jumps > 0 && !r->is_odd) {
        r->steps[jumps[--n_jumps]].next = r->n;
        r->steps[jumps[n_jumps]].other = r->n;
    }
    r->depth--;
}

/* ---- a text */

typedef struct places {
    int *list, *seen;            /* seen: the turn in which a step was added last */
    int n;
} places;

static void follow(const reader *r, places *p, int *stack, int first, int turn, int is_end)
{
    int n = 0, at;

    stack[n++] = first;
    while (n > 0) {
        const step *s = &r->steps[at = stack[--n]];

        if (p->seen[at] == turn)
            continue;
        p->seen[at] = turn;
        if (s->kind == FORK) {
            stack[n++] = s->next;
            stack[n++] = s->other;
        } else if ((s->kind == BEGIN && turn == 1) || (s->kind == END && is_end))
            stack[n++] = at + 1;
        else if (s->kind == TAKE || s->kind == DONE)
            p->list[p->n++] = at;
    }
}

int lii_expression_fits(li_template *t, const char *expression, const char *text)
{
    reader r = { expression, lii_tree_alloc(&t->tree, (STEPS_MAX + 1) * sizeof(step)), 0, 0, 0, 0 };
    int *room, *stack, turn = 1, i;
    places now, next;

    read_all(&r);
    if (r.is_odd || *r.c)
        return -1;
    r.steps[r.n].kind = DONE;
    r.n++;
    room = lii_tree_alloc(&t->tree, (size_t)r.n * 6 * sizeof *room);
    now = (places){ room, room + r.n, 0 };
    next = (places){ room + 2 * r.n, now.seen, 0 };
    stack = room + 3 * r.n;                      /* each step puts two there at most */
    follow(&r, &now, stack, 0, turn, *text == '\0');
    while (*text && now.n > 0) {
        unsigned char c = (unsigned char)*text++;
        places old = now;

        while (c >= 0x80 && (*text & 0xc0) == 0x80)
            text++;
        turn++;
        next.n = 0;
        for (i = 0; i < now.n; i++) {
            const step *s = &r.steps[now.list[i]];

            if (s->kind == TAKE && (c < 0x80 ? s->set[c >> 6] >> (c & 63) & 1 : (uint64_t)s->takes_others))
                follow(&r, &next, stack, now.list[i] + 1, turn, *text == '\0');
        }
        now = next;
        next = old;
    }
    for (i = 0; i < now.n; i++)
        if (r.steps[now.list[i]].kind == DONE)
            return *text == '\0';
    return 0;
}

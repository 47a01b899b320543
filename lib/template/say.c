/* say.c - what is said about a template: errors and warnings, each once, with its place and the word that was meant. */
#include "base/distance.h"
#include "template/nested.h"

#include <stdarg.h>
#include <stdio.h>

enum { PROBLEMS_MAX = 1000 };

static const char *format_all(li_template *t, const char *format, va_list args)
{
    char text[1000];

    vsnprintf(text, sizeof text, format, args);
    return lii_tree_copy(&t->tree, text, strlen(text));
}

int lii_first(li_template *t, const char *format, ...)
{
    va_list args;
    const char *text;

    if (t->is_quiet)
        return 0;
    va_start(args, format);
    text = format_all(t, format, args);
    va_end(args);
    if (lii_tree_get(t->seen, text))
        return 0;
    lii_tree_put_text(&t->tree, t->seen, text, "");
    return 1;
}

/* t->where may name a part of the resource after a colon, such as an event. */
static void add_problem(li_template *t, lii_diagnostic d)
{
    const char *part = t->where ? strstr(t->where, ": ") : NULL;
    lii_problem *p = lii_tree_alloc(&t->tree, sizeof *p);
    char text[LII_DIAGNOSTIC_SIZE];

    d.resource = part ? lii_tree_copy(&t->tree, t->where, (size_t)(part - t->where)) : t->where;
    if (part)
        d.effect = lii_tree_format(&t->tree, "%s: %s", part + 2, d.effect);
    lii_diagnostic_format(&d, text);
    p->diagnostic = d;
    p->out = (li_template_problem){ .size = sizeof p->out,
                                    .text = lii_tree_copy(&t->tree, text, strlen(text)),
                                    .line = d.line,
                                    .column = d.column,
                                    .is_error = d.kind == LII_DIAGNOSTIC_ERROR };
    *t->last_problem = p;
    t->last_problem = &p->next;
    t->n_problems++;
    if (p->out.is_error)
        t->n_errors++;
}

static int is_wanted(const li_template *t, int is_error)
{
    if (is_error)
        return t->n_errors < PROBLEMS_MAX;
    return !t->is_quiet && t->n_problems < PROBLEMS_MAX;
}

void lii_report(li_template *t, const lii_node *at, lii_diagnostic d)
{
    static const lii_node nowhere = { .line = 0 };
    int is_error = d.kind == LII_DIAGNOSTIC_ERROR;
    const char *text, *mark;
    const lii_included *in;
    const lii_nested *file;

    if (!is_wanted(t, is_error))
        return;
    text = lii_unmark(t, d.effect);
    if (!at)
        at = &nowhere;
    for (in = t->included; in; in = in->outer) { /* it has the place of what includes it */
        text = lii_tree_format(&t->tree, "%.200s:%u:%u: %.700s", in->place, at->line, at->column, text);
        at = in->at;
    }
    for (; (file = lii_nested_find(t, at->line)) != NULL; at = &file->at)
        text = lii_tree_format(&t->tree, "%.200s:%u:%u: %.700s", file->path, at->line - file->first_line, at->column,
                               text);
    mark = lii_tree_format(&t->tree, "said %d %u:%u %s", is_error, at->line, at->column, text);
    if (lii_tree_get(t->seen, mark)) /* one value can be asked for again */
        return;
    lii_tree_put_text(&t->tree, t->seen, mark, "");
    d.line = at->line;
    d.column = at->column;
    d.effect = text;
    add_problem(t, d);
}

void lii_diagnose(li_template *t, lii_diagnostic_kind kind, const lii_node *at, const char *effect, const char *remedy)
{
    lii_report(t, at,
               (lii_diagnostic){ .kind = kind, .effect = effect, .remedy = lii_is_for_server(t) ? remedy : NULL });
}

void lii_say(li_template *t, int is_error, const lii_node *at, const char *format, ...)
{
    va_list args;

    if (!is_wanted(t, is_error))
        return;
    va_start(args, format);
    lii_diagnose(t, is_error ? LII_DIAGNOSTIC_ERROR : LII_DIAGNOSTIC_WARNING, at, format_all(t, format, args), NULL);
    va_end(args);
}

void lii_missing_at(li_template *t, const lii_node *at, const char *format, ...)
{
    int is_quiet = t->is_quiet;
    int is_error = t->need == LII_REQUIRED;
    va_list args;

    t->n_missing++;
    if (t->need == LII_TENTATIVE)
        return;
    t->is_quiet = 0;
    va_start(args, format);
    lii_say(t, is_error, at, "%s", format_all(t, format, args));
    va_end(args);
    t->is_quiet = is_quiet;
}

typedef struct suggestion {
    li_slice word;   /* that was written */
    li_slice best;   /* {NULL, 0}: nothing is close enough yet */
    size_t distance; /* a better candidate has a smaller edit distance */
} suggestion;

/* A longer word may have more typing errors. The result is one more than the number allowed. */
static size_t distance_limit(size_t len)
{
    if (len < 2)
        return len;
    if (len < 4)
        return 2;
    if (len < 8)
        return 3;
    return 4;
}

static void consider_candidate(suggestion *s, li_slice candidate)
{
    size_t distance;

    if (candidate.len > s->word.len + 4 || s->word.len > candidate.len + 4)
        return;
    distance = lii_edit_distance(s->word, candidate);
    if (distance < s->distance) {
        s->distance = distance;
        s->best = candidate;
    }
}

const char *lii_mean(li_template *t, const char *word, const char *words, const lii_node *map)
{
    suggestion s = { .word = lii_piece(word, strlen(word)), .distance = distance_limit(strlen(word)) };
    const lii_node *each;

    /* suggestions are slow, and no help among so many problems */
    if (t->n_errors > 20 || t->n_problems > 200 || t->n_missing > 200)
        return "";
    if (words) {
        for (; *words; words = lii_word_after(words))
            consider_candidate(&s, lii_piece(words, strcspn(words, " /")));
    } else {
        for (each = lii_tree_first_member(map); each && each->key[0]; each = each->next)
            consider_candidate(&s, lii_piece(each->key, strlen(each->key)));
    }
    if (!s.best.ptr)
        return "";
    return lii_tree_format(&t->tree, "; did you mean \"%.*s\"?", (int)s.best.len, s.best.ptr);
}

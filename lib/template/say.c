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

void lii_say(li_template *t, int is_error, const lii_node *at, const char *format, ...)
{
    lii_problem *p;
    va_list args;
    const char *text, *mark;
    const lii_included *in;
    const lii_nested *file;

    if ((t->is_quiet && !is_error) || (is_error ? t->n_errors : t->n_problems) >= PROBLEMS_MAX)
        return;
    va_start(args, format);
    text = format_all(t, format, args);
    va_end(args);
    for (in = t->included; in; in = in->outer) { /* it has the place of what includes it */
        text =
            lii_tree_format(&t->tree, "%.200s:%u:%u: %.700s", in->place, at ? at->line : 0, at ? at->column : 0, text);
        at = in->at;
    }
    for (; at && (file = lii_nested_find(t, at->line)) != NULL; at = &file->at)
        text = lii_tree_format(&t->tree, "%.200s:%u:%u: %.700s", file->path, at->line - file->first_line, at->column,
                               text);
    mark = lii_tree_format(&t->tree, "said %d %u:%u %s", is_error, at ? at->line : 0, at ? at->column : 0, text);
    if (lii_tree_get(t->seen, mark)) /* one value can be asked for again */
        return;
    lii_tree_put_text(&t->tree, t->seen, mark, "");
    p = lii_tree_alloc(&t->tree, sizeof *p);
    p->out.size = sizeof p->out;
    p->out.text = t->where ? lii_tree_format(&t->tree, "%s: %s", t->where, text) : text;
    p->out.line = at ? at->line : 0;
    p->out.column = at ? at->column : 0;
    p->out.is_error = is_error;
    *t->last_problem = p;
    t->last_problem = &p->next;
    t->n_problems++;
    t->n_errors += is_error != 0;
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

const char *lii_mean(li_template *t, const char *word, const char *words, const lii_node *map)
{
    const lii_node *each = lii_tree_is_map(map) ? map->first : NULL;
    size_t len = strlen(word);
    size_t best_len = 0;
    size_t n;
    size_t best = len < 2 ? len : len < 4 ? 2 : len < 8 ? 3 : 4;
    size_t far;
    const char *found = NULL;
    const char *next;

    /* suggestions are slow, and no help among so many problems */
    if (t->n_errors > 20 || t->n_problems > 200 || t->n_missing > 200)
        return "";
    for (next = words  ? words
                : each ? each->key
                       : "";
         *next; next = words  ? next + strcspn(next, " ") + strspn(next + strcspn(next, " "), " ")
                       : each ? each->key
                              : "") {
        if (words)
            n = strcspn(next, " /");
        else
            n = strlen(next);
        far = n > len + 4 || len > n + 4 ? SIZE_MAX : lii_edit_distance(lii_piece(word, len), lii_piece(next, n));
        if (far < best) {
            best = far;
            found = next;
            best_len = n;
        }
        each = words ? NULL : each->next;
    }
    if (!found)
        return "";
    return lii_tree_format(&t->tree, "; did you mean \"%.*s\"?", (int)best_len, found);
}

/* path.c - the JSONPath expressions of $input.path() and $input.json(): .name, ['name'], [1], [1:3], the wildcard * and
 * the descent "..". Filters, unions and functions are refused. */
#include "service/vtl/state.h"

#include "base/error.h"

typedef struct selector {
    enum { BY_NAME, BY_INDEX, BY_SLICE, BY_WILDCARD } kind;
    int is_descent;
    lii_vtl_value name;
    int64_t from, to;
} selector;

typedef struct scanner {
    const char *c, *end;
} scanner;

static int accept(scanner *s, char c)
{
    return s->c < s->end && *s->c == c && s->c++;
}

static int read_integer(scanner *s, int64_t *out)
{
    int sign = accept(s, '-') ? -1 : 1;
    const char *begin = s->c;
    int64_t n = 0;

    for (; s->c < s->end && *s->c >= '0' && *s->c <= '9'; s->c++)
        if (n <= INT32_MAX)
            n = n * 10 + (*s->c - '0');
    if (s->c > begin)
        *out = sign * n;
    return s->c > begin;
}

static void read_name(scanner *s, selector *to, const char *enders)
{
    const char *begin = s->c;

    while (s->c < s->end && !strchr(enders, *s->c))
        s->c++;
    to->name = lii_vtl_string(lii_piece(begin, (size_t)(s->c - begin)));
}

static int read_brackets(scanner *s, selector *to)
{
    if (accept(s, '\'') || accept(s, '"')) {
        char quote[] = { s->c[-1], '\0' };

        read_name(s, to, quote);
        return accept(s, *quote) && accept(s, ']');
    }
    if (accept(s, '*'))
        to->kind = BY_WILDCARD;
    else if (read_integer(s, &to->from))
        to->kind = BY_INDEX;
    else
        to->kind = BY_NAME;
    if (to->kind != BY_WILDCARD && accept(s, ':')) {
        to->kind = BY_SLICE;
        read_integer(s, &to->to);
    }
    return to->kind != BY_NAME && accept(s, ']');
}

/* The dot before the first name is optional, like the $. */
static int read_selector(scanner *s, selector *to, int is_first)
{
    int has_dot = accept(s, '.');

    *to = (selector){ .kind = BY_NAME, .is_descent = has_dot && accept(s, '.'), .to = INT64_MAX };
    if (accept(s, '['))
        return read_brackets(s, to);
    read_name(s, to, ".[(");
    if (lii_slice_is(lii_vtl_slice(to->name), "*"))
        to->kind = BY_WILDCARD;
    return (has_dot || is_first) && to->name.len > 0;
}

static void apply(lii_vtl *v, const selector *s, lii_vtl_value x, lii_vtl_value results, unsigned depth)
{
    int is_map = x.type == LII_VTL_MAP;
    const lii_vtl_value *member;
    int64_t n, from, to, i;

    lii_vtl_check_depth(v, depth);
    if (!is_map && x.type != LII_VTL_LIST)
        return;
    if (is_map && s->kind == BY_NAME) {
        member = lii_vtl_find(v, x, s->name);
        if (member)
            lii_vtl_append(v, results, *member);
    }
    n = x.items->n;
    from = s->from;
    if (from < 0)
        from += n;
    if (s->kind == BY_INDEX)
        to = from + 1;
    else if (s->to < 0)
        to = s->to + n;
    else
        to = s->to;
    if (from <= 0)
        from = lii_vtl_first_value(x);
    if (s->kind == BY_WILDCARD || (!is_map && s->kind != BY_NAME))
        for (i = from; i < to && i < n; i += lii_vtl_stride(x))
            lii_vtl_append(v, results, x.items->at[i]);
    for (i = lii_vtl_first_value(x); s->is_descent && i < n; i += lii_vtl_stride(x))
        apply(v, s, x.items->at[i], results, depth + 1);
}

int lii_vtl_select(lii_vtl *v, lii_vtl_value root, li_slice path, lii_vtl_value *found)
{
    scanner s = { path.ptr, path.ptr + path.len };
    lii_vtl_value results = lii_vtl_new(v, LII_VTL_LIST);
    int is_definite = 1;
    int is_first = !accept(&s, '$');

    lii_vtl_spend(v, path.len);
    lii_vtl_append(v, results, root);
    for (; s.c < s.end; is_first = 0) {
        const lii_vtl_items *current = results.items;
        selector next;
        uint32_t i;

        if (!read_selector(&s, &next, is_first))
            lii_vtl_fail(v, LI_E_NOTSUP, "the JSONPath \"%.*s\" is not supported; use names, indexes, slices, * and ..",
                         LII_TEXT(path));
        if (next.is_descent || (next.kind != BY_NAME && next.kind != BY_INDEX))
            is_definite = 0;
        results = lii_vtl_new(v, LII_VTL_LIST);
        for (i = 0; i < current->n; i++)
            apply(v, &next, current->at[i], results, 0);
    }
    results.items->is_json = 1;
    if (is_definite && results.items->n > 0)
        *found = results.items->at[0];
    else
        *found = results;
    return !is_definite || results.items->n > 0;
}

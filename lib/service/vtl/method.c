/* method.c - finds the method that a template calls, by its name and the types of its arguments. */
#include "service/vtl/state.h"

#include "base/error.h"

static int fits(char letter, lii_vtl_value x)
{
    static const char letters[] = { [LII_VTL_INTEGER] = 'i', [LII_VTL_STRING] = 's', [LII_VTL_LIST] = 'l',
                                    [LII_VTL_MAP] = 'm',     [LII_VTL_ENTRY] = 'e',  [LII_VTL_LOOP] = 'f',
                                    [LII_VTL_INPUT] = 'I',   [LII_VTL_UTIL] = 'U' };

    return letter == '*' || letter == letters[x.type] || (letter == 'n' && lii_vtl_is_number(x));
}

/* If x is NULL, any types fit. */
static const lii_vtl_method *find(li_slice name, const lii_vtl_value *x, unsigned n_arguments)
{
    static const lii_vtl_method *const tables[] = { lii_vtl_gateway_methods, lii_vtl_collection_methods,
                                                    lii_vtl_string_methods };
    const lii_vtl_method *m;
    unsigned table, i;

    for (table = 0; table < sizeof tables / sizeof tables[0]; table++)
        for (m = tables[table]; m->name; m++) {
            if (m->name[0] != name.ptr[0] || !lii_slice_is(name, m->name) || strlen(m->signature) != n_arguments + 1)
                continue;
            for (i = 0; i <= n_arguments && (!x || fits(m->signature[i], x[i]));)
                i++;
            if (i > n_arguments)
                return m;
        }
    return NULL;
}

lii_vtl_value lii_vtl_call(lii_vtl *v, li_slice name, const lii_vtl_value *x, unsigned n_arguments)
{
    const lii_vtl_method *m = NULL;

    if (x[0].type != LII_VTL_NULL)
        m = find(name, x, n_arguments);
    lii_vtl_spend(v, 4 * (size_t)LII_VTL_NODE_STEPS);
    if (!m)
        return LII_VTL_NONE;
    return m->call(v, x, m->variant);
}

void lii_vtl_check_call(lii_vtl *v, const lii_vtl_node *call)
{
    lii_vtl_value found;

    v->offset = call->offset;
    if (!find(call->text, NULL, call->count))
        lii_vtl_fail(v, LI_E_NOTSUP, "the method %.*s() with %u argument%s is not supported", LII_TEXT(call->text),
                     call->count, call->count == 1 ? "" : "s");
    if (!call->a || call->a->kind != LII_VTL_CONSTANT || call->a->value.type != LII_VTL_STRING)
        return;
    if (lii_word_place("matches replaceAll replaceFirst split", ' ', call->text) >= 0)
        lii_vtl_compile(v, lii_vtl_slice(call->a->value), 0);
    if (lii_word_place("json path", ' ', call->text) >= 0)
        lii_vtl_select(v, LII_VTL_NONE, lii_vtl_slice(call->a->value), &found);
}

/* collection.c - the methods of Java's List, Map and Map.Entry, of $foreach, and those that every object has. */
#include "service/vtl/state.h"

enum { KEYS, VALUES, ENTRIES };
enum { FIRST, LAST, CONTAINS };
enum { INDEX, COUNT, HAS_NEXT, IS_FIRST, IS_LAST, PARENT };

/* Java's void methods give an empty string in Velocity. */
#define VOID lii_vtl_string(LII_S(""))

static uint32_t position(lii_vtl *v, lii_vtl_value list, lii_vtl_value index, int may_be_end)
{
    if (index.integer < 0 || index.integer >= (int64_t)list.items->n + may_be_end)
        lii_vtl_fail(v, LI_E_INVALID, "the index %lld is outside a list of %u elements", (long long)index.integer,
                     list.items->n);
    return (uint32_t)index.integer;
}

static lii_vtl_value size(lii_vtl *v, const lii_vtl_value *x, int is_test)
{
    (void)v;
    if (is_test)
        return LII_VTL_BOOL_OF(x->items->n == 0);
    return LII_VTL_INTEGER_OF(x->items->n / lii_vtl_stride(*x));
}

static lii_vtl_value clear(lii_vtl *v, const lii_vtl_value *x, int unused)
{
    (void)unused;
    lii_vtl_remove(v, *x, 0, x->items->n);
    return VOID;
}

static lii_vtl_value element(lii_vtl *v, const lii_vtl_value *x, int is_set)
{
    uint32_t i = position(v, x[0], x[1], 0);
    lii_vtl_value previous = x->items->at[i];

    if (is_set)
        x->items->at[i] = x[2];
    return previous;
}

static lii_vtl_value add(lii_vtl *v, const lii_vtl_value *x, int has_index)
{
    uint32_t n = x->items->n;
    uint32_t i = n;
    lii_vtl_value element = x[1];

    if (has_index) {
        i = position(v, x[0], x[1], 1);
        element = x[2];
    }
    lii_vtl_spend(v, n - i);
    lii_vtl_append(v, x[0], LII_VTL_NONE);
    memmove(x->items->at + i + 1, x->items->at + i, (n - i) * sizeof *x);
    x->items->at[i] = element;
    if (has_index)
        return VOID;
    return LII_VTL_BOOL_OF(1);
}

static lii_vtl_value add_all(lii_vtl *v, const lii_vtl_value *x, int is_map)
{
    uint32_t n = x[1].items->n;
    uint32_t i;

    for (i = 0; i < n; i += lii_vtl_stride(x[1]))
        if (is_map)
            lii_vtl_put(v, x[0], x[1].items->at[i], x[1].items->at[i + 1]);
        else
            lii_vtl_append(v, x[0], x[1].items->at[i]);
    if (is_map)
        return VOID;
    return LII_VTL_BOOL_OF(n > 0);
}

/* Searches the elements of a list or the values of a map. */
static lii_vtl_value search(lii_vtl *v, const lii_vtl_value *x, int variant)
{
    uint32_t i;
    int64_t found = -1;

    for (i = lii_vtl_first_value(*x); i < x->items->n; i += lii_vtl_stride(*x)) {
        if (!lii_vtl_equals(v, x->items->at[i], x[1], 0))
            continue;
        found = i;
        if (variant != LAST)
            break;
    }
    if (variant == CONTAINS)
        return LII_VTL_BOOL_OF(found >= 0);
    return LII_VTL_INTEGER_OF(found);
}

static lii_vtl_value remove_element(lii_vtl *v, const lii_vtl_value *x, int is_index)
{
    lii_vtl_value result;
    int64_t i;

    if (is_index) {
        i = position(v, x[0], x[1], 0);
        result = x->items->at[i];
    } else {
        i = search(v, x, FIRST).integer;
        result = LII_VTL_BOOL_OF(i >= 0);
    }
    if (i >= 0)
        lii_vtl_remove(v, x[0], (size_t)i, 1);
    return result;
}

static lii_vtl_value sub_list(lii_vtl *v, const lii_vtl_value *x, int unused)
{
    uint32_t i = position(v, x[0], x[1], 1);
    uint32_t end = position(v, x[0], x[2], 1);
    lii_vtl_value list = lii_vtl_new(v, LII_VTL_LIST);

    (void)unused;
    if (i > end)
        lii_vtl_fail(v, LI_E_INVALID, "subList(%u, %u) ends before it begins", i, end);
    for (; i < end; i++)
        lii_vtl_append(v, list, x->items->at[i]);
    return list;
}

static lii_vtl_value get(lii_vtl *v, const lii_vtl_value *x, int has_default)
{
    const lii_vtl_value *found = lii_vtl_find(v, x[0], x[1]);

    if (found)
        return *found;
    if (has_default)
        return x[2];
    return LII_VTL_NONE;
}

static lii_vtl_value contains_key(lii_vtl *v, const lii_vtl_value *x, int unused)
{
    (void)unused;
    return LII_VTL_BOOL_OF(lii_vtl_find(v, x[0], x[1]));
}

static lii_vtl_value put(lii_vtl *v, const lii_vtl_value *x, int only_replaces)
{
    if (only_replaces && !lii_vtl_find(v, x[0], x[1]))
        return LII_VTL_NONE;
    return lii_vtl_put(v, x[0], x[1], x[2]);
}

static lii_vtl_value remove_key(lii_vtl *v, const lii_vtl_value *x, int unused)
{
    const lii_vtl_value *found = lii_vtl_find(v, x[0], x[1]);
    lii_vtl_value previous = found ? *found : LII_VTL_NONE;

    (void)unused;
    if (found)
        lii_vtl_remove(v, x[0], (size_t)(found - x->items->at) - 1, 2);
    return previous;
}

/* keySet(), values() and entrySet() give a copy, where Java gives a view. */
static lii_vtl_value view(lii_vtl *v, const lii_vtl_value *x, int variant)
{
    lii_vtl_value list = lii_vtl_new(v, LII_VTL_LIST);
    uint32_t i;

    for (i = 0; i < x->items->n; i += 2) {
        lii_vtl_value each = x->items->at[i];

        if (variant == VALUES) {
            each = x->items->at[i + 1];
        } else if (variant == ENTRIES) {
            each = lii_vtl_new(v, LII_VTL_ENTRY);
            lii_vtl_append(v, each, x->items->at[i]);
            lii_vtl_append(v, each, x->items->at[i + 1]);
        }
        lii_vtl_append(v, list, each);
    }
    return list;
}

static lii_vtl_value of_entry(lii_vtl *v, const lii_vtl_value *x, int variant)
{
    (void)v;
    if (variant == VALUES)
        return x->items->at[1];
    return x->items->at[0];
}

static lii_vtl_value of_loop(lii_vtl *v, const lii_vtl_value *x, int variant)
{
    const lii_vtl_loop *loop = x->loop;

    (void)v;
    switch (variant) {
    case PARENT:
        if (!loop->parent)
            return LII_VTL_NONE;
        return (lii_vtl_value){ .type = LII_VTL_LOOP, .loop = loop->parent };
    case INDEX:
        return LII_VTL_INTEGER_OF(loop->index);
    case COUNT:
        return LII_VTL_INTEGER_OF(loop->index + 1);
    case IS_FIRST:
        return LII_VTL_BOOL_OF(loop->index == 0);
    case HAS_NEXT:
        return LII_VTL_BOOL_OF(loop->has_next);
    default:
        return LII_VTL_BOOL_OF(!loop->has_next);
    }
}

static lii_vtl_value of_object(lii_vtl *v, const lii_vtl_value *x, int is_equals)
{
    if (is_equals)
        return LII_VTL_BOOL_OF(lii_vtl_equals(v, x[0], x[1], 0));
    return lii_vtl_to_string(v, x[0]);
}

const lii_vtl_method lii_vtl_collection_methods[] = {
    { "get", "m*", get, 0 },
    { "getOrDefault", "m**", get, 1 },
    { "put", "m**", put, 0 },
    { "replace", "m**", put, 1 },
    { "putAll", "mm", add_all, 1 },
    { "remove", "m*", remove_key, 0 },
    { "containsKey", "m*", contains_key, 0 },
    { "containsValue", "m*", search, CONTAINS },
    { "keySet", "m", view, KEYS },
    { "values", "m", view, VALUES },
    { "entrySet", "m", view, ENTRIES },
    { "size", "m", size, 0 },
    { "isEmpty", "m", size, 1 },
    { "clear", "m", clear, 0 },
    { "getKey", "e", of_entry, KEYS },
    { "getValue", "e", of_entry, VALUES },

    { "get", "li", element, 0 },
    { "set", "li*", element, 1 },
    { "add", "l*", add, 0 },
    { "add", "li*", add, 1 },
    { "addAll", "ll", add_all, 0 },
    { "remove", "li", remove_element, 1 },
    { "remove", "l*", remove_element, 0 },
    { "contains", "l*", search, CONTAINS },
    { "indexOf", "l*", search, FIRST },
    { "lastIndexOf", "l*", search, LAST },
    { "subList", "lii", sub_list, 0 },
    { "size", "l", size, 0 },
    { "count", "l", size, 0 }, /* API Gateway's documentation uses it for JSON arrays */
    { "isEmpty", "l", size, 1 },
    { "clear", "l", clear, 0 },

    { "getIndex", "f", of_loop, INDEX },
    { "getCount", "f", of_loop, COUNT },
    { "hasNext", "f", of_loop, HAS_NEXT },
    { "getHasNext", "f", of_loop, HAS_NEXT },
    { "isFirst", "f", of_loop, IS_FIRST },
    { "isLast", "f", of_loop, IS_LAST },
    { "getParent", "f", of_loop, PARENT },

    { "toString", "*", of_object, 0 },
    { "equals", "**", of_object, 1 },
    { NULL, NULL, NULL, 0 },
};

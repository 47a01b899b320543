/* value.c - the numbers, lists and maps of mapping templates. */
#include "service/vtl/state.h"

#include "base/hash.h"
#include "json/scan.h"
#include "service/number.h"

enum { INDEXED = 32, DOUBLE_DIGITS = 18 };

lii_vtl_value lii_vtl_number(li_slice digits)
{
    int is_whole = !memchr(digits.ptr, '.', digits.len) && !memchr(digits.ptr, 'e', digits.len) &&
                   !memchr(digits.ptr, 'E', digits.len);
    int64_t integer;
    double real;

    if (is_whole && lii_json_i64((lii_json_value){ digits.ptr, (uint32_t)digits.len, LII_JSON_NUMBER }, &integer) == 0)
        return LII_VTL_INTEGER_OF(integer);
    if (!is_whole && digits.len <= DOUBLE_DIGITS && lii_number_read(digits, &real) && real - real == 0)
        return LII_VTL_DOUBLE_OF(real);
    return (lii_vtl_value){ .type = LII_VTL_DECIMAL, .len = (uint32_t)digits.len, .text = digits.ptr };
}

double lii_vtl_double(lii_vtl *v, lii_vtl_value number)
{
    double real;

    if (number.type == LII_VTL_INTEGER)
        return (double)number.integer;
    if (number.type != LII_VTL_DECIMAL)
        return number.real;
    if (!lii_number_read(lii_vtl_slice(number), &real))
        lii_vtl_fail(v, LI_E_NOTSUP, "arithmetic on a number of %u digits is not supported", number.len);
    return real;
}

lii_vtl_value lii_vtl_new(lii_vtl *v, lii_vtl_type type)
{
    return (lii_vtl_value){ .type = type, .items = lii_vtl_alloc(v, sizeof(lii_vtl_items)) };
}

void lii_vtl_append(lii_vtl *v, lii_vtl_value list, lii_vtl_value x)
{
    lii_vtl_items *items = list.items;

    if (!items->at || items->n == items->capacity) {
        const lii_vtl_value *old = items->at;

        items->capacity = items->capacity ? 2 * items->capacity : 2;
        items->at = lii_vtl_alloc(v, items->capacity * sizeof x);
        items->index = NULL;
        if (old)
            memcpy(items->at, old, items->n * sizeof x);
    }
    items->at[items->n++] = x;
}

/* The slot of the index that has this key, or the empty slot where it belongs. Each probe is charged, so colliding keys
 * cannot take unbounded time. */
static uint32_t *slot_of(lii_vtl *v, const lii_vtl_items *map, lii_vtl_value key)
{
    uint64_t hash = 0;
    uint32_t i;

    if (key.type == LII_VTL_STRING)
        hash = lii_fnv(LII_FNV_START, lii_vtl_slice(key));
    else if (key.type == LII_VTL_INTEGER)
        hash = (uint64_t)key.integer;
    i = (uint32_t)(hash ^ hash >> 32) & (map->capacity - 1);
    lii_vtl_spend(v, key.len);
    while (map->index[i] && !lii_vtl_equals(v, map->at[map->index[i] - 1], key, 0))
        i = (i + 1) & (map->capacity - 1);
    return &map->index[i];
}

static void build_index(lii_vtl *v, lii_vtl_items *map)
{
    uint32_t i;

    for (i = 0; i < map->n; i += 2)
        *slot_of(v, map, map->at[i]) = i + 1;
}

lii_vtl_value *lii_vtl_find(lii_vtl *v, lii_vtl_value map, lii_vtl_value key)
{
    lii_vtl_items *items = map.items;
    uint32_t i;

    if (items->capacity < INDEXED) {
        for (i = 0; i < items->n; i += 2)
            if (lii_vtl_equals(v, items->at[i], key, 0))
                return &items->at[i + 1];
        return NULL;
    }
    if (!items->index) {
        items->index = lii_vtl_alloc(v, items->capacity * sizeof *items->index);
        build_index(v, items);
    }
    i = *slot_of(v, items, key);
    return i ? &items->at[i] : NULL;
}

lii_vtl_value lii_vtl_get(lii_vtl *v, lii_vtl_value map, lii_vtl_value key)
{
    const lii_vtl_value *found;

    if (map.type != LII_VTL_MAP)
        return LII_VTL_NONE;
    found = lii_vtl_find(v, map, key);
    if (!found)
        return LII_VTL_NONE;
    return *found;
}

lii_vtl_value lii_vtl_put(lii_vtl *v, lii_vtl_value map, lii_vtl_value key, lii_vtl_value x)
{
    lii_vtl_value *found, previous;

    if (key.type >= LII_VTL_LIST) /* it could change while it is a key */
        lii_vtl_fail(v, LI_E_NOTSUP, "the key of a map must be a string, a number or a boolean");
    found = lii_vtl_find(v, map, key);
    previous = LII_VTL_NONE;
    if (found) {
        previous = *found;
        *found = x;
        return previous;
    }
    lii_vtl_append(v, map, key);
    lii_vtl_append(v, map, x);
    if (map.items->index)
        *slot_of(v, map.items, key) = map.items->n - 1;
    return previous;
}

void lii_vtl_remove(lii_vtl *v, lii_vtl_value container, size_t at, size_t n)
{
    lii_vtl_items *items = container.items;

    if (n == 0)
        return;
    lii_vtl_spend(v, items->capacity);
    items->n -= (uint32_t)n;
    memmove(items->at + at, items->at + at + n, (items->n - at) * sizeof *items->at);
    if (items->index) {
        memset(items->index, 0, items->capacity * sizeof *items->index);
        build_index(v, items);
    }
}

static int equal_items(lii_vtl *v, lii_vtl_value a, lii_vtl_value b, unsigned depth)
{
    uint32_t i;

    if (a.items->n != b.items->n)
        return 0;
    if (a.items == b.items)
        return 1;
    for (i = lii_vtl_first_value(a); i < a.items->n; i += lii_vtl_stride(a)) {
        const lii_vtl_value *other;

        if (a.type == LII_VTL_MAP)
            other = lii_vtl_find(v, b, a.items->at[i - 1]);
        else
            other = &b.items->at[i];
        if (!other || !lii_vtl_equals(v, a.items->at[i], *other, depth + 1))
            return 0;
    }
    return 1;
}

int lii_vtl_equals(lii_vtl *v, lii_vtl_value a, lii_vtl_value b, unsigned depth)
{
    lii_vtl_check_depth(v, depth);
    if (a.type != b.type || a.len != b.len)
        return 0;
    switch (a.type) {
    case LII_VTL_BOOL:
    case LII_VTL_INTEGER:
        return a.integer == b.integer;
    case LII_VTL_DOUBLE:
        return a.real == b.real;
    case LII_VTL_DECIMAL:
    case LII_VTL_STRING:
        lii_vtl_spend(v, a.len / 8);
        return memcmp(a.text, b.text, a.len) == 0;
    case LII_VTL_LIST:
    case LII_VTL_MAP:
    case LII_VTL_ENTRY:
        return equal_items(v, a, b, depth);
    case LII_VTL_LOOP:
        return a.loop == b.loop;
    default:
        return 1;
    }
}

/* string.c - the methods of Java's String and Number. Strings are stored as UTF-8, but lengths and indexes count UTF-16
 * units, as in Java. */
#include "service/vtl/state.h"

#include "base/error.h"
#include "base/utf8.h"
#include "match/fold.h"
#include "service/number.h"

enum { PREFIX, SUFFIX, ANYWHERE };
enum { FIRST, FIRST_FROM, LAST };
enum { TO_END, RANGE, ONE };

/* Advances by up to *units UTF-16 units. Returns the offset in bytes, and stores how many units it really passed. */
static size_t advance(lii_vtl *v, li_slice text, int64_t *units)
{
    size_t at = 0;
    int64_t n = 0;

    while (at < text.len && n < *units)
        n += lii_utf8_next(text.ptr, text.len, &at) > 0xFFFF ? 2 : 1;
    lii_vtl_spend(v, at);
    *units = n;
    return at;
}

static int64_t count_units(lii_vtl *v, const char *text, size_t len)
{
    int64_t units = INT64_MAX;

    advance(v, lii_piece(text, len), &units);
    return units;
}

/* The offset of the first occurrence at or after `from`, or SIZE_MAX. */
static size_t find(lii_vtl *v, lii_vtl_value text, lii_vtl_value wanted, size_t from)
{
    for (; from + wanted.len <= text.len; from++) {
        int may_match = wanted.len == 0 || text.text[from] == wanted.text[0];

        if (may_match)
            lii_vtl_spend(v, 1 + wanted.len / 8);
        else
            lii_vtl_spend(v, 1);
        if (may_match && memcmp(text.text + from, wanted.text, wanted.len) == 0)
            return from;
    }
    return SIZE_MAX;
}

static lii_vtl_value length(lii_vtl *v, const lii_vtl_value *x, int is_test)
{
    if (is_test)
        return LII_VTL_BOOL_OF(x->len == 0);
    return LII_VTL_INTEGER_OF(count_units(v, x->text, x->len));
}

static lii_vtl_value contains(lii_vtl *v, const lii_vtl_value *x, int where)
{
    if (where == ANYWHERE)
        return LII_VTL_BOOL_OF(find(v, x[0], x[1], 0) != SIZE_MAX);
    lii_vtl_spend(v, x[1].len / 8);
    if (x[1].len > x->len)
        return LII_VTL_BOOL_OF(0);
    if (where == SUFFIX)
        return LII_VTL_BOOL_OF(memcmp(x->text + x->len - x[1].len, x[1].text, x[1].len) == 0);
    return LII_VTL_BOOL_OF(memcmp(x->text, x[1].text, x[1].len) == 0);
}

static lii_vtl_value index_of(lii_vtl *v, const lii_vtl_value *x, int variant)
{
    int64_t from = variant == FIRST_FROM ? x[2].integer : 0;
    size_t at = find(v, x[0], x[1], advance(v, lii_vtl_slice(*x), &from));
    size_t later;

    while (variant == LAST && at != SIZE_MAX && (later = find(v, x[0], x[1], at + 1)) != SIZE_MAX)
        at = later;
    if (at == SIZE_MAX)
        return LII_VTL_INTEGER_OF(-1);
    return LII_VTL_INTEGER_OF(count_units(v, x->text, at));
}

static lii_vtl_value substring(lii_vtl *v, const lii_vtl_value *x, int variant)
{
    int64_t from = x[1].integer;
    int64_t to = from;
    int64_t reached;
    size_t begin, end;

    if (variant == RANGE)
        to = x[2].integer;
    else if (variant == ONE && from < INT64_MAX)
        to = from + 1;
    reached = to;
    end = advance(v, lii_vtl_slice(*x), &reached);
    if (from < 0 || from > to || reached < to)
        lii_vtl_fail(v, LI_E_INVALID, "the range from %lld to %lld is outside a string of %lld characters",
                     (long long)from, (long long)to, (long long)count_units(v, x->text, x->len));
    begin = advance(v, lii_vtl_slice(*x), &from);
    if (variant == TO_END)
        end = x->len;
    return lii_vtl_string(lii_piece(x->text + begin, end - begin));
}

static lii_vtl_value trim(lii_vtl *v, const lii_vtl_value *x, int unused)
{
    size_t begin = 0;
    size_t end = x->len;

    (void)unused;
    while (begin < end && (unsigned char)x->text[begin] <= ' ')
        begin++;
    while (begin < end && (unsigned char)x->text[end - 1] <= ' ')
        end--;
    lii_vtl_spend(v, x->len - (end - begin));
    return lii_vtl_string(lii_piece(x->text + begin, end - begin));
}

static lii_vtl_value change_case(lii_vtl *v, const lii_vtl_value *x, int is_upper)
{
    size_t mark = v->text.len;

    lii_vtl_spend(v, 4 * (size_t)x->len);
    if (x->len > 0 && lii_buf_reserve(&v->text, LII_FOLD_GROWTH * (size_t)x->len) == LI_OK)
        v->text.len += lii_fold_case(x->text, x->len, is_upper, v->text.data + mark);
    return lii_vtl_take(v, mark);
}

static lii_vtl_value equals_ignore_case(lii_vtl *v, const lii_vtl_value *x, int unused)
{
    (void)unused;
    return LII_VTL_BOOL_OF(x[1].type == LII_VTL_STRING &&
                           lii_vtl_equals(v, change_case(v, x, 0), change_case(v, x + 1, 0), 0));
}

static lii_vtl_value concat(lii_vtl *v, const lii_vtl_value *x, int unused)
{
    size_t mark = v->text.len;

    (void)unused;
    lii_vtl_write(v, lii_vtl_slice(x[0]));
    lii_vtl_write(v, lii_vtl_slice(x[1]));
    return lii_vtl_take(v, mark);
}

/* Where the search goes on after a match: an empty match is followed by one character. */
static size_t after_match(lii_vtl_value text, size_t begin, size_t end)
{
    if (begin == end && end == text.len)
        return end + 1;
    if (begin == end)
        lii_utf8_next(text.text, text.len, &end);
    return end;
}

static lii_vtl_value replace(lii_vtl *v, const lii_vtl_value *x, int unused)
{
    size_t mark = v->text.len;
    size_t done = 0;
    size_t at = 0;

    (void)unused;
    for (; (at = find(v, x[0], x[1], at)) != SIZE_MAX; at = after_match(*x, at, done)) {
        lii_vtl_write(v, lii_piece(x->text + done, at - done));
        lii_vtl_write(v, lii_vtl_slice(x[2]));
        done = at + x[1].len;
    }
    lii_vtl_write(v, lii_piece(x->text + done, x->len - done));
    return lii_vtl_take(v, mark);
}

void lii_vtl_compile(lii_vtl *v, li_slice pattern, int is_whole)
{
    li_status status;

    lii_regex_free(v->text.allocator, &v->regex, v->scratch);
    status = lii_regex_compile(v->text.allocator, pattern, is_whole, &v->regex, &v->scratch);
    if (status == LI_E_NOMEM)
        lii_vtl_fail(v, status, "out of memory");
    if (status == LI_E_NOTSUP)
        lii_vtl_fail(v, status, "the regular expression \"%.*s\" is not supported", LII_TEXT(pattern));
    if (status != LI_OK)
        lii_vtl_fail(v, status, "the regular expression \"%.*s\" is malformed", LII_TEXT(pattern));
    lii_vtl_spend(v, LII_VTL_NODE_STEPS * (pattern.len + v->regex.work));
}

static int find_match(lii_vtl *v, lii_vtl_value text, size_t from, uint32_t *slots)
{
    int result = 0;

    if (from <= text.len)
        result = lii_regex_find(&v->regex, lii_vtl_slice(text), from, slots, v->scratch, &v->steps_left);
    lii_vtl_spend(v, LII_VTL_NODE_STEPS);
    return result;
}

static lii_vtl_value matches(lii_vtl *v, const lii_vtl_value *x, int unused)
{
    uint32_t slots[2 * LII_REGEX_GROUPS];

    (void)unused;
    lii_vtl_compile(v, lii_vtl_slice(x[1]), 1);
    return LII_VTL_BOOL_OF(find_match(v, x[0], 0, slots));
}

/* In a replacement, $1 is a group, and a backslash quotes the next character. */
static void write_replacement(lii_vtl *v, lii_vtl_value replacement, const char *text, const uint32_t *slots)
{
    const char *c = replacement.text;
    const char *end = c + replacement.len;

    for (; c < end; c++) {
        int is_group = *c == '$';
        size_t group;

        if ((is_group || *c == '\\') && ++c == end)
            lii_vtl_fail(v, LI_E_INVALID, "the replacement \"%.*s\" ends in $ or a backslash",
                         LII_TEXT(lii_vtl_slice(replacement)));
        group = (size_t)(*c - '0');
        if (!is_group)
            lii_vtl_write(v, lii_piece(c, 1));
        else if (group >= v->regex.n_groups)
            lii_vtl_fail(v, LI_E_INVALID, "the regular expression has no group $%c", *c);
        else if (slots[2 * group + 1] != LII_REGEX_UNSET)
            lii_vtl_write(v, lii_piece(text + slots[2 * group], slots[2 * group + 1] - slots[2 * group]));
    }
    lii_vtl_spend(v, replacement.len);
}

static lii_vtl_value replace_matches(lii_vtl *v, const lii_vtl_value *x, int is_all)
{
    size_t mark = v->text.len;
    size_t done = 0;
    size_t at = 0;
    uint32_t slots[2 * LII_REGEX_GROUPS];

    lii_vtl_compile(v, lii_vtl_slice(x[1]), 0);
    while (find_match(v, x[0], at, slots)) {
        lii_vtl_write(v, lii_piece(x->text + done, slots[0] - done));
        write_replacement(v, x[2], x->text, slots);
        done = slots[1];
        at = is_all ? after_match(*x, slots[0], done) : SIZE_MAX;
    }
    lii_vtl_write(v, lii_piece(x->text + done, x->len - done));
    return lii_vtl_take(v, mark);
}

static lii_vtl_value split(lii_vtl *v, const lii_vtl_value *x, int has_limit)
{
    lii_vtl_value list = lii_vtl_new(v, LII_VTL_LIST);
    int64_t limit = has_limit ? x[2].integer : 0;
    uint32_t slots[2 * LII_REGEX_GROUPS];
    size_t done = 0;
    size_t at = 0;

    lii_vtl_compile(v, lii_vtl_slice(x[1]), 0);
    for (; list.items->n + 1 != limit && find_match(v, x[0], at, slots); at = after_match(*x, slots[0], done)) {
        if (slots[1] > 0) /* an empty match at the start gives no element */
            lii_vtl_append(v, list, lii_vtl_string(lii_piece(x->text + done, slots[0] - done)));
        done = slots[1];
    }
    lii_vtl_append(v, list, lii_vtl_string(lii_piece(x->text + done, x->len - done)));
    while (limit == 0 && done > 0 && list.items->n > 0 && list.items->at[list.items->n - 1].len == 0)
        list.items->n--;
    return list;
}

static lii_vtl_value convert_number(lii_vtl *v, const lii_vtl_value *x, int is_double)
{
    double real = lii_vtl_double(v, *x);

    if (is_double)
        return LII_VTL_DOUBLE_OF(real);
    if (x->type == LII_VTL_INTEGER)
        return *x;
    if (!(real > -9e18 && real < 9e18))
        lii_vtl_fail(v, LI_E_NOTSUP, "integers of more than 64 bits are not supported");
    return LII_VTL_INTEGER_OF(real);
}

/* Templates reach Java's static methods through any number, as in #set($Integer = 0)$Integer.parseInt($text). */
static lii_vtl_value parse_number(lii_vtl *v, const lii_vtl_value *x, int is_double)
{
    li_slice text = lii_vtl_slice(x[1]);
    lii_vtl_value number = LII_VTL_NONE;
    double real;
    int is_number = lii_number_read(text, &real);

    if (is_double && !is_number)
        lii_vtl_fail(v, LI_E_INVALID, "\"%.*s\" is not a number", LII_TEXT(text));
    if (is_double)
        return LII_VTL_DOUBLE_OF(real);
    if (is_number && *text.ptr == '+')
        number = lii_vtl_number(lii_piece(text.ptr + 1, text.len - 1));
    else if (is_number)
        number = lii_vtl_number(text);
    if (number.type != LII_VTL_INTEGER)
        lii_vtl_fail(v, LI_E_INVALID, "\"%.*s\" is not an integer", LII_TEXT(text));
    return number;
}

const lii_vtl_method lii_vtl_string_methods[] = {
    { "length", "s", length, 0 },
    { "isEmpty", "s", length, 1 },
    { "contains", "ss", contains, ANYWHERE },
    { "startsWith", "ss", contains, PREFIX },
    { "endsWith", "ss", contains, SUFFIX },
    { "indexOf", "ss", index_of, FIRST },
    { "indexOf", "ssi", index_of, FIRST_FROM },
    { "lastIndexOf", "ss", index_of, LAST },
    { "substring", "si", substring, TO_END },
    { "substring", "sii", substring, RANGE },
    { "charAt", "si", substring, ONE },
    { "trim", "s", trim, 0 },
    { "toLowerCase", "s", change_case, 0 },
    { "toUpperCase", "s", change_case, 1 },
    { "equalsIgnoreCase", "s*", equals_ignore_case, 0 },
    { "concat", "ss", concat, 0 },
    { "replace", "sss", replace, 0 },
    { "replaceAll", "sss", replace_matches, 1 },
    { "replaceFirst", "sss", replace_matches, 0 },
    { "matches", "ss", matches, 0 },
    { "split", "ss", split, 0 },
    { "split", "ssi", split, 1 },

    { "intValue", "n", convert_number, 0 },
    { "longValue", "n", convert_number, 0 },
    { "doubleValue", "n", convert_number, 1 },
    { "parseInt", "ns", parse_number, 0 },
    { "parseLong", "ns", parse_number, 0 },
    { "parseDouble", "ns", parse_number, 1 },
    { NULL, NULL, NULL, 0 },
};

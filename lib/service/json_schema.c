/* json_schema.c - JSON Schema draft 4 for API Gateway's request validators; see json_schema.h.
 *
 * The schema and the body are scanned in place. One table lists the keywords, with the form that each must have in a
 * schema and the function that applies it. Validation stops at the first violation, and words it as the validator that
 * API Gateway uses (json-schema-validator). */
#include "service/json_schema.h"

#include <stdarg.h>
#include <stdio.h>

#include <lambdainvoke/services.h>

#include "base/error.h"
#include "base/hash.h"
#include "base/os.h"
#include "base/percent.h"
#include "base/regex.h"
#include "base/table.h"
#include "base/utf8.h"
#include "json/scan.h"
#include "service/number.h"

enum { STEPS_MAX = 500000000, DEPTH_MAX = 200 }; /* a step is about the work of scanning one byte */

typedef lii_json_value json;
#define SHOW(x) (int)lii_utf8_cut((x).ptr, (x).len, 90), (x).ptr

typedef struct validator {
    const li_allocator *allocator;
    json root, models; /* root: the model that the current schema is part of */
    int64_t steps_left;
    unsigned depth;
    lii_buf text;      /* the string that was unescaped last */
    lii_table checked; /* the targets of $ref that li_json_schema_check has visited */
    unsigned n_trials; /* inside anyOf, oneOf or not, where a violation is no error yet */
    li_status status;
    li_error *err;
} validator;

/* Functions that return int give 1 for valid, and 0 for a violation or a failure. Only a failure sets status. */
static int validate(validator *v, json schema, json x);

__attribute__((format(printf, 3, 4))) static int fail(validator *v, li_status status, const char *format, ...)
{
    int is_violation = status == LI_OK;
    char text[256];
    va_list arguments;

    if (v->status != LI_OK || (is_violation && v->n_trials > 0))
        return 0;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (is_violation)
        lii_error(v->err, LI_E_INVALID, LI_DETAIL_NONE, NULL, "[%s]", text);
    else
        lii_error(v->err, status, LI_DETAIL_NONE, NULL, "%s", text);
    v->status = status;
    return 0;
}

#define VIOLATION(v, ...) fail(v, LI_OK, __VA_ARGS__)

static int spend(validator *v, size_t steps)
{
    if ((v->steps_left -= (int64_t)steps + 16) < 0)
        fail(v, LI_E_TOO_LARGE, "validation takes more than %d steps", STEPS_MAX);
    return v->status == LI_OK;
}

static int next(validator *v, json container, size_t *at, json *key, json *value)
{
    size_t before = *at;

    return (container.type == LII_JSON_OBJECT || container.type == LII_JSON_ARRAY) &&
           lii_json_next(container, at, key, value) && spend(v, *at - before);
}

static json get(validator *v, json object, li_slice name)
{
    if (!spend(v, object.len))
        return (json){ "", 0, LII_JSON_NONE };
    return lii_json_get(object, name.ptr, name.len);
}

/* The result is valid until the next call. */
static li_slice text_of(validator *v, json string)
{
    lii_buf_clear(&v->text);
    if (string.type != LII_JSON_STRING || !spend(v, string.len))
        return LII_S("");
    if (lii_buf_reserve(&v->text, string.len) == LI_OK)
        return lii_piece(v->text.data, lii_json_unescape(string.ptr + 1, string.len - 2, v->text.data));
    fail(v, LI_E_NOMEM, "out of memory");
    return LII_S("");
}

static size_t count(validator *v, json container)
{
    size_t at = 0;
    size_t n = 0;
    json key, each;

    while (next(v, container, &at, &key, &each))
        n++;
    return n;
}

static double number_of(validator *v, json number)
{
    double x = 0;

    if (spend(v, 64) && !lii_number_read(lii_piece(number.ptr, number.len), &x))
        fail(v, LI_E_TOO_LARGE, "the number %.*s has too many digits", SHOW(number));
    return x;
}

static int compare_numbers(validator *v, json a, json b)
{
    int64_t i, j;
    double x, y;

    if (lii_json_i64(a, &i) == 0 && lii_json_i64(b, &j) == 0) {
        if (i < j)
            return -1;
        return i > j;
    }
    x = number_of(v, a);
    y = number_of(v, b);
    if (x < y)
        return -1;
    return x > y;
}

static int are_equal(validator *v, json a, json b)
{
    size_t at = 0;
    size_t b_at = 0;
    json key, each;
    json other = { "", 0, LII_JSON_NONE };
    li_slice text;

    if (a.type != b.type)
        return 0;
    if (a.type == LII_JSON_NUMBER)
        return compare_numbers(v, a, b) == 0;
    if (a.type == LII_JSON_STRING) {
        text = text_of(v, a);
        return lii_json_text_is(b, text.ptr, text.len);
    }
    if (count(v, a) != count(v, b))
        return 0;
    while (next(v, a, &at, &key, &each)) {
        if (a.type == LII_JSON_OBJECT)
            other = get(v, b, text_of(v, key));
        else
            next(v, b, &b_at, &key, &other);
        if (!are_equal(v, each, other))
            return 0;
    }
    return 1;
}

/* Equal values have equal hashes, whatever the order of their members and the spelling of their numbers. */
static uint64_t hash_of(validator *v, json x)
{
    uint64_t hash = (uint64_t)x.type;
    double number = x.type == LII_JSON_NUMBER ? number_of(v, x) + 0.0 : 0;
    size_t at = 0;
    json key, each;

    while (next(v, x, &at, &key, &each)) {
        if (x.type == LII_JSON_ARRAY)
            hash = hash * 31 + hash_of(v, each);
        else
            hash += (hash_of(v, key) | 1) * hash_of(v, each);
    }
    if (x.type == LII_JSON_STRING)
        hash = lii_fnv(hash ^ LII_FNV_START, text_of(v, x));
    else
        hash = lii_fnv(hash ^ LII_FNV_START, lii_piece((const char *)&number, sizeof number));
    return hash ^ hash >> 32;
}

static int compile(validator *v, li_slice pattern, lii_regex *regex, uint32_t **scratch)
{
    li_status status = lii_regex_compile(v->allocator, pattern, 0, regex, scratch);

    if (status == LI_E_NOMEM)
        return fail(v, status, "out of memory");
    return status == LI_OK ||
           fail(v, LI_E_NOTSUP, "the pattern \"%.*s\" is malformed or not supported", LII_TEXT(pattern));
}

static int matches(validator *v, li_slice pattern, json string)
{
    uint32_t *scratch, slots[2 * LII_REGEX_GROUPS];
    lii_regex regex;
    int is_match;

    if (!compile(v, pattern, &regex, &scratch))
        return 0;
    is_match = lii_regex_find(&regex, text_of(v, string), 0, slots, scratch, &v->steps_left) > 0;
    spend(v, 16 * (size_t)regex.work);
    lii_regex_free(v->allocator, &regex, scratch);
    return is_match;
}

/* Follows a JSON pointer such as /definitions/a~1b, which may also be percent-encoded. It is decoded in place. */
static json follow_pointer(validator *v, json x, char *c, const char *end)
{
    while (c < end && x.type != LII_JSON_NONE) {
        char *token = ++c;
        char *out = token;
        size_t len;
        size_t at = 0;
        json key;
        json each = { "", 0, LII_JSON_NONE };
        double index;

        for (; c < end && *c != '/'; c++) {
            if (*c == '~' && c + 1 < end) {
                c++;
                *out = *c == '1' ? '/' : '~';
            } else {
                *out = *c;
            }
            out++;
        }
        len = lii_percent_decode_in(lii_piece(token, (size_t)(out - token)), 0, token);
        if (x.type == LII_JSON_ARRAY && lii_number_read(lii_piece(token, len), &index) && index >= 0 &&
            index < (double)count(v, x))
            for (len = (size_t)index + 1; len > 0; len--)
                next(v, x, &at, &key, &each);
        if (x.type == LII_JSON_ARRAY)
            x = each;
        else
            x = get(v, x, lii_piece(token, len));
    }
    return x;
}

/* Finds the schema that a $ref names, and makes its model the root. */
static int resolve(validator *v, json ref, json *target)
{
    static const char *const prefixes[] = { "/models/", "#/components/schemas/", "#/definitions/" };
    li_slice text = text_of(v, ref);
    const char *end = text.ptr + text.len;
    const char *name = NULL;
    const char *pointer;
    size_t i;

    *target = (json){ "", 0, LII_JSON_NONE };
    if (text.len > 0 && *text.ptr == '#')
        *target = follow_pointer(v, v->root, v->text.data + 1, end);
    if (target->type == LII_JSON_OBJECT)
        return 1;
    text = text_of(v, ref);
    for (i = 0; i < sizeof prefixes / sizeof prefixes[0] && !name; i++) {
        name = lii_memmem(text.ptr, text.len, prefixes[i], strlen(prefixes[i]));
        if (name)
            name += strlen(prefixes[i]);
    }
    if (name) {
        for (pointer = name; pointer < end && *pointer != '/' && *pointer != '#';)
            pointer++;
        v->root = get(v, v->models, lii_piece(name, (size_t)(pointer - name)));
        if (pointer < end && *pointer == '#')
            pointer++;
        *target = follow_pointer(v, v->root, v->text.data + (pointer - text.ptr), end);
    }
    if (target->type == LII_JSON_OBJECT)
        return 1;
    return fail(v, LI_E_NOTSUP, "the $ref %.*s names no model of the API", LII_TEXT(ref));
}

/* ---- the keywords. Each function gets the schema, the value of its keyword, and the instance. */

enum { LEAST, MOST };
enum { ALL, ANY, ONE };

typedef struct use {
    json schema, value, x;
    int variant;
} use;

static const char *type_name(json x)
{
    static const char *const names[] = { "", "object", "array", "string", "number", "boolean", "boolean", "null" };
    int is_integer = x.type == LII_JSON_NUMBER && !memchr(x.ptr, '.', x.len) && !memchr(x.ptr, 'e', x.len) &&
                     !memchr(x.ptr, 'E', x.len);

    return is_integer ? "integer" : names[x.type];
}

static int has_type(validator *v, json type, json x)
{
    li_slice name = text_of(v, type);

    return lii_slice_is(name, type_name(x)) || (x.type == LII_JSON_NUMBER && lii_slice_is(name, "number"));
}

static int apply_type(validator *v, const use *u)
{
    int is_list = u->value.type == LII_JSON_ARRAY;
    int is_valid = !is_list && has_type(v, u->value, u->x);
    size_t at = 0;
    json key, each;

    while (!is_valid && next(v, u->value, &at, &key, &each))
        is_valid = has_type(v, each, u->x);
    if (is_valid)
        return 1;
    if (is_list)
        return VIOLATION(v, "instance type (%s) does not match any allowed primitive type (allowed: %.*s)",
                         type_name(u->x), SHOW(u->value));
    return VIOLATION(v, "instance type (%s) does not match any allowed primitive type (allowed: [%.*s])",
                     type_name(u->x), SHOW(u->value));
}

static int apply_enum(validator *v, const use *u)
{
    size_t at = 0;
    json key, each;

    while (next(v, u->value, &at, &key, &each))
        if (are_equal(v, each, u->x))
            return 1;
    return VIOLATION(v, "instance value (%.*s) not found in enum (possible values: %.*s)", SHOW(u->x), SHOW(u->value));
}

static int apply_bound(validator *v, const use *u)
{
    static const struct bound {
        const char *name, *exclusive, *inside, *outside;
    } minimum = { "minimum", "exclusiveMinimum", "greater", "lower" };
    static const struct bound maximum = { "maximum", "exclusiveMaximum", "lower", "greater" };
    const struct bound *bound = &minimum;
    int order = compare_numbers(v, u->x, u->value);

    if (u->variant != LEAST) {
        bound = &maximum;
        order = -order;
    }
    if (order < 0)
        return VIOLATION(v, "numeric instance is %s than the required %s (%s: %.*s, found: %.*s)", bound->outside,
                         bound->name, bound->name, SHOW(u->value), SHOW(u->x));
    if (order > 0 || get(v, u->schema, lii_slice(bound->exclusive, LI_Z)).type != LII_JSON_TRUE)
        return 1;
    return VIOLATION(v, "numeric instance is not strictly %s than the required %s %.*s", bound->inside, bound->name,
                     SHOW(u->value));
}

/* API Gateway divides exactly, so the rounding error of a quotient such as 0.3 / 0.1 is tolerated. */
static int apply_multiple(validator *v, const use *u)
{
    double quotient = number_of(v, u->x) / number_of(v, u->value);
    double size = quotient < 0 ? -quotient : quotient;
    double error = size < 1e18 ? size - (double)(int64_t)(size + 0.5) : 0;
    int64_t i, j;
    int is_multiple;

    if (lii_json_i64(u->x, &i) == 0 && lii_json_i64(u->value, &j) == 0 && j > 0)
        is_multiple = i % j == 0;
    else
        is_multiple = error <= size * 1e-15 && -error <= size * 1e-15;
    if (is_multiple)
        return 1;
    return VIOLATION(v, "remainder of division is not zero (%.*s / %.*s)", SHOW(u->x), SHOW(u->value));
}

static int apply_size(validator *v, const use *u)
{
    static const struct size_words {
        const char *length, *amount, *limit, *extreme;
    } too_small = { "short", "few", "required minimum", "least" };
    static const struct size_words too_large = { "long", "many", "maximum allowed", "most" };
    const struct size_words *words = u->variant == LEAST ? &too_small : &too_large;
    double limit;
    li_slice text = text_of(v, u->x);
    size_t n = count(v, u->x);
    size_t i;

    for (i = 0; i < text.len; i++)
        if ((text.ptr[i] & 0xC0) != 0x80) /* the first byte of a character */
            n++;
    limit = number_of(v, u->value);
    if (u->variant == LEAST && (double)n >= limit)
        return 1;
    if (u->variant != LEAST && (double)n <= limit)
        return 1;
    if (u->x.type == LII_JSON_STRING)
        return VIOLATION(v, "string %.*s is too %s (length: %zu, %s: %.*s)", SHOW(u->x), words->length, n, words->limit,
                         SHOW(u->value));
    if (u->x.type == LII_JSON_ARRAY)
        return VIOLATION(v, "array is too %s: must have at %s %.*s elements but instance has %zu elements",
                         words->length, words->extreme, SHOW(u->value), n);
    return VIOLATION(v, "object has too %s properties (found %zu but schema requires at %s %.*s)", words->amount, n,
                     words->extreme, SHOW(u->value));
}

static int apply_pattern(validator *v, const use *u)
{
    return matches(v, text_of(v, u->value), u->x) ||
           VIOLATION(v, "ECMA 262 regex %.*s does not match input string %.*s", SHOW(u->value), SHOW(u->x));
}

/* Only the shape of these formats is checked. Any other format is an annotation. */
static int apply_format(validator *v, const use *u)
{
    static const char *const formats[][2] = {
        { "date-time",
          "^\\d{4}-(0[1-9]|1[0-2])-(0[1-9]|[12]\\d|3[01])T([01]\\d|2[0-3]):[0-5]\\d:[0-6]\\d(\\.\\d+)?(Z|[+-]\\d\\d:?\\d\\d)$" },
        { "email", "^[^@\\s]+@[^@\\s]+$" },
        { "hostname", "^\\w([\\w-]*\\w)?(\\.\\w([\\w-]*\\w)?)*\\.?$" },
        { "ipv4", "^((25[0-5]|2[0-4]\\d|1?\\d?\\d)\\.){3}(25[0-5]|2[0-4]\\d|1?\\d?\\d)$" },
        { "ipv6", "^([0-9a-fA-F]{0,4}:){2,8}[0-9a-fA-F.]*$" },
        { "uri", "^[^\\s<>\"{}|\\\\^`]*$" },
        { "uuid", "^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$" },
    };
    size_t i;

    for (i = 0; i < sizeof formats / sizeof formats[0]; i++)
        if (lii_slice_is(text_of(v, u->value), formats[i][0]) && !matches(v, lii_slice(formats[i][1], LI_Z), u->x))
            return VIOLATION(v, "string %.*s is not a valid %s", SHOW(u->x), formats[i][0]);
    return 1;
}

static int apply_items(validator *v, const use *u)
{
    json key, each;
    json schema = u->value;
    json additional = get(v, u->schema, LII_S("additionalItems"));
    size_t at = 0;
    size_t schema_at = 0;
    int is_tuple = u->value.type == LII_JSON_ARRAY;

    while (next(v, u->x, &at, &key, &each)) {
        if (is_tuple && !next(v, u->value, &schema_at, &key, &schema)) {
            schema = additional;
            is_tuple = 0;
        }
        if (schema.type == LII_JSON_FALSE)
            return VIOLATION(v, "schema only allows %zu elements in array but instance has %zu elements",
                             count(v, u->value), count(v, u->x));
        if (!validate(v, schema, each))
            return 0;
    }
    return 1;
}

static int apply_unique(validator *v, const use *u)
{
    size_t n_slots = 2 * count(v, u->x) + 1;
    size_t at = 0;
    size_t i;
    struct slot {
        json x;
        uint64_t hash;
    } *slots;
    json key, each;
    int is_unique = 1;

    if (u->value.type != LII_JSON_TRUE)
        return 1;
    slots = lii_calloc(v->allocator, n_slots, sizeof *slots);
    if (!slots)
        return fail(v, LI_E_NOMEM, "out of memory");
    while (is_unique && next(v, u->x, &at, &key, &each)) {
        uint64_t hash = hash_of(v, each);

        for (i = hash % n_slots; is_unique && slots[i].x.ptr && spend(v, 0); i = (i + 1) % n_slots)
            is_unique = slots[i].hash != hash || !are_equal(v, slots[i].x, each);
        slots[i] = (struct slot){ each, hash };
    }
    lii_free(v->allocator, slots);
    return is_unique || VIOLATION(v, "array must not contain duplicate elements");
}

static int apply_required(validator *v, const use *u)
{
    char missing[200];
    size_t at = 0;
    size_t len = 0;
    json key, name;

    while (len < 100 && next(v, u->value, &at, &key, &name))
        if (get(v, u->x, text_of(v, name)).type == LII_JSON_NONE)
            len += (size_t)snprintf(missing + len, sizeof missing - len, "%s%.*s", len ? "," : "", SHOW(name));
    return len == 0 || VIOLATION(v, "object has missing required properties ([%s])", missing);
}

static int apply_properties(validator *v, const use *u)
{
    size_t at = 0;
    json name, each;

    while (next(v, u->x, &at, &name, &each))
        if (!validate(v, get(v, u->value, text_of(v, name)), each))
            return 0;
    return 1;
}

static int apply_pattern_properties(validator *v, const use *u)
{
    size_t at;
    size_t schema_at = 0;
    json pattern, schema, name, each;

    while (next(v, u->value, &schema_at, &pattern, &schema))
        for (at = 0; next(v, u->x, &at, &name, &each);)
            if (matches(v, text_of(v, pattern), name) && !validate(v, schema, each))
                return 0;
    return 1;
}

static int apply_additional_properties(validator *v, const use *u)
{
    json properties = get(v, u->schema, LII_S("properties"));
    json patterns = get(v, u->schema, LII_S("patternProperties"));
    json name, each, pattern, schema;
    size_t at = 0;
    size_t pattern_at;

    while (next(v, u->x, &at, &name, &each)) {
        int is_listed = get(v, properties, text_of(v, name)).type != LII_JSON_NONE;

        for (pattern_at = 0; !is_listed && next(v, patterns, &pattern_at, &pattern, &schema);)
            is_listed = matches(v, text_of(v, pattern), name);
        if (!is_listed && u->value.type == LII_JSON_FALSE)
            return VIOLATION(v, "object instance has properties which are not allowed by the schema: [%.*s]",
                             SHOW(name));
        if (!is_listed && !validate(v, u->value, each))
            return 0;
    }
    return 1;
}

static int apply_dependencies(validator *v, const use *u)
{
    use dependency = *u;
    size_t at = 0;
    json name;

    while (next(v, u->value, &at, &name, &dependency.value)) {
        int is_valid;

        if (get(v, u->x, text_of(v, name)).type == LII_JSON_NONE)
            continue;
        if (dependency.value.type == LII_JSON_ARRAY)
            is_valid = apply_required(v, &dependency);
        else
            is_valid = validate(v, dependency.value, u->x);
        if (!is_valid)
            return 0;
    }
    return 1;
}

static int passes_trial(validator *v, json schema, json x)
{
    int is_valid;

    v->n_trials++;
    is_valid = validate(v, schema, x);
    v->n_trials--;
    return is_valid;
}

static int apply_combination(validator *v, const use *u)
{
    size_t at = 0;
    size_t n = 0;
    size_t n_valid = 0;
    json key, schema;

    for (; !(u->variant == ANY && n_valid > 0) && next(v, u->value, &at, &key, &schema); n++)
        n_valid += (size_t)passes_trial(v, schema, u->x);
    if (u->variant == ALL)
        return n_valid == n ||
               VIOLATION(v, "instance failed to match all required schemas (matched only %zu out of %zu)", n_valid, n);
    if (u->variant == ONE)
        return n_valid == 1 ||
               VIOLATION(v, "instance failed to match exactly one schema (matched %zu out of %zu)", n_valid, n);
    return n_valid > 0 || VIOLATION(v, "instance failed to match at least one required schema among %zu", n);
}

static int apply_not(validator *v, const use *u)
{
    return !passes_trial(v, u->value, u->x) || VIOLATION(v, "instance matched a schema which it should not have");
}

#define BIT(type) (1u << LII_JSON_##type)
#define BOOLEAN (BIT(TRUE) | BIT(FALSE))

typedef struct keyword {
    const char *name;
    unsigned types; /* of its value */
    enum { PLAIN, SCHEMAS, NAMED_SCHEMAS } holds;
    int instance_type; /* it applies only to these instances; NONE: to all */
    int variant;
    int (*apply)(validator *v, const use *u); /* NULL: another keyword reads it */
} keyword;

static const keyword keywords[] = {
    { "type", BIT(STRING) | BIT(ARRAY), PLAIN, LII_JSON_NONE, 0, apply_type },
    { "properties", BIT(OBJECT), NAMED_SCHEMAS, LII_JSON_OBJECT, 0, apply_properties },
    { "required", BIT(ARRAY), PLAIN, LII_JSON_OBJECT, 0, apply_required },
    { "patternProperties", BIT(OBJECT), NAMED_SCHEMAS, LII_JSON_OBJECT, 0, apply_pattern_properties },
    { "additionalProperties", BIT(OBJECT) | BOOLEAN, SCHEMAS, LII_JSON_OBJECT, 0, apply_additional_properties },
    { "dependencies", BIT(OBJECT), NAMED_SCHEMAS, LII_JSON_OBJECT, 0, apply_dependencies },
    { "minProperties", BIT(NUMBER), PLAIN, LII_JSON_OBJECT, LEAST, apply_size },
    { "maxProperties", BIT(NUMBER), PLAIN, LII_JSON_OBJECT, MOST, apply_size },
    { "items", BIT(OBJECT) | BIT(ARRAY), SCHEMAS, LII_JSON_ARRAY, 0, apply_items },
    { "additionalItems", BIT(OBJECT) | BOOLEAN, SCHEMAS, LII_JSON_ARRAY, 0, NULL },
    { "minItems", BIT(NUMBER), PLAIN, LII_JSON_ARRAY, LEAST, apply_size },
    { "maxItems", BIT(NUMBER), PLAIN, LII_JSON_ARRAY, MOST, apply_size },
    { "uniqueItems", BOOLEAN, PLAIN, LII_JSON_ARRAY, 0, apply_unique },
    { "minLength", BIT(NUMBER), PLAIN, LII_JSON_STRING, LEAST, apply_size },
    { "maxLength", BIT(NUMBER), PLAIN, LII_JSON_STRING, MOST, apply_size },
    { "pattern", BIT(STRING), PLAIN, LII_JSON_STRING, 0, apply_pattern },
    { "format", BIT(STRING), PLAIN, LII_JSON_STRING, 0, apply_format },
    { "minimum", BIT(NUMBER), PLAIN, LII_JSON_NUMBER, LEAST, apply_bound },
    { "maximum", BIT(NUMBER), PLAIN, LII_JSON_NUMBER, MOST, apply_bound },
    { "exclusiveMinimum", BOOLEAN, PLAIN, LII_JSON_NUMBER, 0, NULL },
    { "exclusiveMaximum", BOOLEAN, PLAIN, LII_JSON_NUMBER, 0, NULL },
    { "multipleOf", BIT(NUMBER), PLAIN, LII_JSON_NUMBER, 0, apply_multiple },
    { "enum", BIT(ARRAY), PLAIN, LII_JSON_NONE, 0, apply_enum },
    { "allOf", BIT(ARRAY), SCHEMAS, LII_JSON_NONE, ALL, apply_combination },
    { "anyOf", BIT(ARRAY), SCHEMAS, LII_JSON_NONE, ANY, apply_combination },
    { "oneOf", BIT(ARRAY), SCHEMAS, LII_JSON_NONE, ONE, apply_combination },
    { "not", BIT(OBJECT), SCHEMAS, LII_JSON_NONE, 0, apply_not },
    { "definitions", BIT(OBJECT), NAMED_SCHEMAS, LII_JSON_NONE, 0, NULL },
};

/* These have no effect on validation. The last seven are OpenAPI's. */
static const char annotations[] = "$schema id $id $comment title description default examples "
                                  "example nullable readOnly writeOnly deprecated xml externalDocs";

static const keyword *find_keyword(validator *v, json name)
{
    li_slice text = text_of(v, name);
    size_t i;

    for (i = 0; i < sizeof keywords / sizeof keywords[0]; i++)
        if (lii_slice_is(text, keywords[i].name))
            return &keywords[i];
    return NULL;
}

static int descend(validator *v)
{
    return ++v->depth <= DEPTH_MAX ||
           fail(v, LI_E_TOO_LARGE, "schemas are nested or refer to each other more than %d levels deep", DEPTH_MAX);
}

static int keyword_applies(const keyword *k, const use *u)
{
    if (!k || !k->apply || !(k->types >> u->value.type & 1))
        return 0;
    return k->instance_type == LII_JSON_NONE || k->instance_type == u->x.type;
}

/* A schema that is missing or true accepts everything. Keywords beside a $ref are ignored, as draft 4 says. */
static int validate(validator *v, json schema, json x)
{
    json ref = get(v, schema, LII_S("$ref"));
    json root = v->root;
    json name;
    use u = { .schema = schema, .x = x };
    int is_valid = descend(v);
    size_t at = 0;

    if (is_valid && ref.type != LII_JSON_NONE)
        is_valid = resolve(v, ref, &schema) && validate(v, schema, x);
    while (is_valid && ref.type == LII_JSON_NONE && schema.type == LII_JSON_OBJECT &&
           next(v, schema, &at, &name, &u.value)) {
        const keyword *k = find_keyword(v, name);

        if (keyword_applies(k, &u)) {
            u.variant = k->variant;
            is_valid = k->apply(v, &u);
        }
    }
    v->depth--;
    v->root = root;
    return is_valid && v->status == LI_OK;
}

/* ---- checking a schema */

static void check(validator *v, json schema);

static void check_pattern(validator *v, json pattern)
{
    matches(v, text_of(v, pattern), pattern);
}

static void check_type(validator *v, json type)
{
    if (lii_word_place("object array string number integer boolean null", ' ', text_of(v, type)) < 0)
        fail(v, LI_E_INVALID, "%.*s is not a type of JSON Schema", SHOW(type));
}

static void check_keyword(validator *v, json name, json value)
{
    const keyword *k = find_keyword(v, name);
    li_slice text = text_of(v, name);
    size_t at = 0;
    json key, each;

    if (!k && lii_word_place(annotations, ' ', text) < 0 && !(text.len > 2 && memcmp(text.ptr, "x-", 2) == 0))
        fail(v, LI_E_NOTSUP, "the keyword %.*s is not part of JSON Schema draft 4", SHOW(name));
    if (!k)
        return;
    if (!(k->types >> value.type & 1))
        fail(v, LI_E_INVALID, "the value of \"%s\" must not be of type %s in JSON Schema draft 4", k->name,
             type_name(value));
    if (k->apply == apply_pattern)
        check_pattern(v, value);
    if (k->apply == apply_type && value.type == LII_JSON_STRING)
        check_type(v, value);
    if (k->holds == SCHEMAS && value.type == LII_JSON_OBJECT) {
        check(v, value);
        return;
    }
    while (next(v, value, &at, &key, &each)) {
        if (k->apply == apply_type)
            check_type(v, each);
        if (k->apply == apply_pattern_properties)
            check_pattern(v, key);
        if (k->holds != PLAIN && !(k->apply == apply_dependencies && each.type == LII_JSON_ARRAY))
            check(v, each);
    }
}

static void check_ref(validator *v, json ref)
{
    json root = v->root;
    json target;

    if (resolve(v, ref, &target) && spend(v, target.len) && !lii_table_get(&v->checked, target.ptr, target.len)) {
        if (lii_table_put(&v->checked, target.ptr, target.len, v, NULL) != LI_OK)
            fail(v, LI_E_NOMEM, "out of memory");
        check(v, target);
    }
    v->root = root;
}

static void check(validator *v, json schema)
{
    size_t at = 0;
    json name, value;

    if (descend(v) && schema.type != LII_JSON_OBJECT)
        fail(v, LI_E_INVALID, "a schema must be an object, but is %.*s", SHOW(schema));
    while (next(v, schema, &at, &name, &value) && schema.type == LII_JSON_OBJECT)
        if (lii_json_text_is(name, "$ref", 4))
            check_ref(v, value);
        else
            check_keyword(v, name, value);
    v->depth--;
}

static validator begin(const li_allocator *allocator, li_slice schema, li_slice models, li_error *err)
{
    validator v = {
        .allocator = allocator, .root = lii_json_root(schema.ptr, schema.len), .steps_left = STEPS_MAX, .err = err
    };

    if (models.len)
        v.models = lii_json_root(models.ptr, models.len);
    else
        v.models = lii_json_root("{}", 2);
    lii_buf_init(&v.text, allocator);
    return v;
}

li_status lii_json_schema_validate(const li_allocator *allocator, li_slice schema, li_slice models, li_slice body,
                                   li_error *err)
{
    validator v = begin(allocator, schema, models, err);
    int is_valid;

    if (lii_json_check(body.ptr, body.len, DEPTH_MAX, NULL) != 0)
        return lii_error(err, LI_E_JSON, LI_DETAIL_NONE, NULL, "[Unknown error parsing request body]");
    is_valid = validate(&v, v.root, lii_json_root(body.ptr, body.len));
    lii_buf_fini(&v.text);
    if (is_valid || v.status != LI_OK)
        return v.status;
    return LI_E_INVALID;
}

li_status li_json_schema_check(const char *schema, size_t schema_len, const char *models, size_t models_len,
                               li_error *err)
{
    li_slice text = lii_slice(schema, schema_len);
    li_slice others = lii_slice(models, models_len);
    li_status status;
    validator v;

    if (!schema)
        return lii_is_null(err, "schema");
    status = lii_json_validate(text.ptr, text.len, err);
    if (status == LI_OK && others.len > 0)
        status = lii_json_validate(others.ptr, others.len, err);
    if (status != LI_OK)
        return status;
    v = begin(&lii_malloc_allocator, text, others, err);
    lii_table_init(&v.checked, v.allocator);
    check(&v, v.root);
    lii_table_fini(&v.checked);
    lii_buf_fini(&v.text);
    return v.status;
}

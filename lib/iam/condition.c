/* condition.c - the Condition of a statement, for evaluate.c. It knows the operators for strings, ARNs and booleans, and
 * Null. Any other operator may or may not be met. */
#include <strings.h>

#include "base/glob.h"
#include "iam/evaluate.h"

/* Takes the text up to the next colon. The last of an ARN's six parts has all the rest. */
static li_slice take_arn_part(li_slice *rest, int is_last)
{
    const char *colon = is_last ? NULL : memchr(rest->ptr, ':', rest->len);
    li_slice part = *rest;

    if (!colon) {
        *rest = lii_piece(NULL, 0);
        return part;
    }
    part.len = (size_t)(colon - rest->ptr);
    *rest = lii_piece(colon + 1, rest->len - part.len - 1);
    return part;
}

int lii_iam_arn_is_like(li_slice pattern, li_slice arn)
{
    enum { ARN_PARTS = 6 };
    int i;

    if (lii_slice_is(pattern, "*"))
        return 1;
    for (i = 1; pattern.ptr && arn.ptr; i++)
        if (!lii_glob_is(take_arn_part(&pattern, i == ARN_PARTS), take_arn_part(&arn, i == ARN_PARTS)))
            return 0;
    return !pattern.ptr && !arn.ptr;
}

typedef struct condition_operator {
    const char *name;
    lii_iam_compare *compare;
    int is_negated;
} condition_operator;

static const condition_operator *find_condition_operator(const char *name)
{
    static const condition_operator operators[] = {
        { "StringEquals", lii_slice_equal, 0 },
        { "StringNotEquals", lii_slice_equal, 1 },
        { "StringEqualsIgnoreCase", lii_slice_equal_nocase, 0 },
        { "StringNotEqualsIgnoreCase", lii_slice_equal_nocase, 1 },
        { "StringLike", lii_glob_is, 0 },
        { "StringNotLike", lii_glob_is, 1 },
        { "ArnEquals", lii_iam_arn_is_like, 0 },
        { "ArnNotEquals", lii_iam_arn_is_like, 1 },
        { "ArnLike", lii_iam_arn_is_like, 0 },
        { "ArnNotLike", lii_iam_arn_is_like, 1 },
        { "Bool", lii_slice_equal_nocase, 0 },
    };
    size_t i;

    for (i = 0; i < sizeof operators / sizeof *operators; i++)
        if (strcmp(operators[i].name, name) == 0)
            return &operators[i];
    return NULL;
}

/* Names of keys are not case-sensitive. */
static li_slice find_condition_key(const lii_iam_request *request, lii_json_value name)
{
    const lii_iam_key *key;
    char text[100];
    size_t len = lii_json_text(name, text, sizeof text);

    for (key = request->keys; key && key->name && len < sizeof text; key++)
        if (lii_slice_equal_nocase(lii_piece(text, len), lii_slice(key->name, LI_Z)))
            return key->value;
    return lii_piece(NULL, 0);
}

/* These prefixes make no difference for a key with exactly one value. */
static const char *skip_set_operator(const char *name)
{
    size_t len = strcspn(name, ":");

    if (name[len] && lii_word_place("ForAllValues ForAnyValue", ' ', lii_piece(name, len)) >= 0)
        return name + len + 1;
    return name;
}

/* A key that the request lacks matches no value, so only a negated operator is true for it. */
static lii_iam_match match_condition(lii_json_value operator_name, li_slice actual, lii_json_value values,
                                     const lii_iam_request *request)
{
    static const char suffix[] = "IfExists";
    const condition_operator *found;
    lii_iam_match match = LII_IAM_NO;
    char name[60];
    size_t len = lii_json_text(operator_name, name, sizeof name);
    int is_optional;

    if (len >= sizeof name || (!actual.ptr && request->has == LII_IAM_SOME_KEYS))
        return LII_IAM_MAYBE;
    name[len] = '\0';
    if (strcmp(name, "Null") == 0)
        return lii_iam_match_any(values, lii_slice(actual.ptr ? "false" : "true", LI_Z), lii_slice_equal_nocase, NULL);
    is_optional = len > strlen(suffix) && strcmp(name + len - strlen(suffix), suffix) == 0;
    if (is_optional)
        name[len - strlen(suffix)] = '\0';
    found = find_condition_operator(actual.ptr ? skip_set_operator(name) : name);
    if (!found)
        return LII_IAM_MAYBE;
    if (!actual.ptr && is_optional)
        return LII_IAM_YES;
    if (actual.ptr)
        match = lii_iam_match_any(values, actual, found->compare, request);
    return found->is_negated ? lii_iam_not(match) : match;
}

lii_iam_match lii_iam_match_conditions(lii_json_value conditions, const lii_iam_request *request)
{
    lii_iam_match match = LII_IAM_YES;
    lii_json_value operator_name, keys, key, values;
    size_t at = 0;

    if (conditions.type == LII_JSON_NONE)
        return LII_IAM_YES;
    if (conditions.type != LII_JSON_OBJECT)
        return LII_IAM_MAYBE;
    while (lii_json_next(conditions, &at, &operator_name, &keys)) {
        size_t inner = 0;

        if (keys.type != LII_JSON_OBJECT) {
            match = lii_iam_and(match, LII_IAM_MAYBE);
            continue;
        }
        while (lii_json_next(keys, &inner, &key, &values))
            match =
                lii_iam_and(match, match_condition(operator_name, find_condition_key(request, key), values, request));
    }
    return match;
}

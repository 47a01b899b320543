/* policy_document.c - whole policy documents, as li_permission_put takes them. It checks a document, and evaluates its
 * statements when a service wants to invoke the function. policy.c stores them. */
#include <stdio.h>

#include "trigger/policy.h"

enum { DOCUMENT_TEXT = 2049 }; /* the longest string that is compared, with its NUL */

static const char condition_operators[] =
    "StringEquals StringNotEquals StringLike StringNotLike ArnEquals ArnNotEquals ArnLike ArnNotLike Bool";

static lii_json_value element(lii_json_value object, const char *name)
{
    return lii_json_get(object, name, LI_Z);
}

static li_slice document_text(lii_json_value string, char out[DOCUMENT_TEXT])
{
    size_t len = string.type == LII_JSON_STRING ? lii_json_text(string, out, DOCUMENT_TEXT) : 0;

    out[len < DOCUMENT_TEXT ? len : 0] = '\0';
    return lii_slice(out, LI_Z);
}

/* Most elements have one value or a list of values. *at is 0 at first. */
static int next_value(lii_json_value values, size_t *at, lii_json_value *value)
{
    if (values.type == LII_JSON_ARRAY)
        return lii_json_next(values, at, NULL, value);
    *value = values;
    return values.type != LII_JSON_NONE && (*at)++ == 0;
}

static void to_lower_case(char *text)
{
    for (; *text; text++)
        *text = *text >= 'A' && *text <= 'Z' ? (char)(*text - 'A' + 'a') : *text;
}

static int has_match(lii_json_value patterns, li_slice text, int (*matches)(li_slice pattern, li_slice text))
{
    char pattern[DOCUMENT_TEXT];
    lii_json_value one;
    size_t at = 0;

    while (text.ptr && next_value(patterns, &at, &one))
        if (matches(document_text(one, pattern), text))
            return 1;
    return 0;
}

static int is_same_text(li_slice a, li_slice b)
{
    return lii_slice_equal(a, b);
}

static int is_arn_match(li_slice pattern, li_slice arn)
{
    return lii_slice_is(pattern, "*") || lii_arn_is_like(pattern, arn);
}

/* Actions are not case-sensitive. */
static int is_action_match(li_slice pattern, li_slice action)
{
    char lower[DOCUMENT_TEXT];

    snprintf(lower, sizeof lower, "%s", pattern.ptr);
    to_lower_case(lower);
    return lii_text_is_like(lii_slice(lower, LI_Z), action);
}

/* ---- evaluation */

static int meets_condition(const char *operator, lii_json_value values, li_slice actual)
{
    int is_negated = strstr(operator, "Not") != NULL;
    int is_match;

    if (strncmp(operator, "Arn", 3) == 0)
        is_match = has_match(values, actual, is_arn_match);
    else if (strstr(operator, "Like"))
        is_match = has_match(values, actual, lii_text_is_like);
    else
        is_match = has_match(values, actual, is_same_text);
    return is_match != is_negated;
}

/* A key that a service's request does not have matches nothing, so only a negated operator is true for it. */
static int meets_conditions(lii_json_value conditions, const char *account, li_slice arn, li_slice token)
{
    char operator[DOCUMENT_TEXT], key[DOCUMENT_TEXT];
    lii_json_value name, keys, values;
    size_t at = 0;
    size_t inner;

    while (conditions.type == LII_JSON_OBJECT && lii_json_next(conditions, &at, &name, &keys)) {
        document_text(name, operator);
        for (inner = 0; lii_json_next(keys, &inner, &name, &values);) {
            li_slice actual = { NULL, 0 };

            document_text(name, key);
            to_lower_case(key);
            if (strcmp(key, "aws:sourcearn") == 0)
                actual = arn;
            else if (strcmp(key, "aws:sourceaccount") == 0 || strcmp(key, "aws:sourceowner") == 0)
                actual = lii_slice(account, LI_Z);
            else if (strcmp(key, "lambda:eventsourcetoken") == 0)
                actual = token;
            if (!meets_condition(operator, values, actual))
                return 0;
        }
    }
    return 1;
}

int lii_document_effect(const lii_statement *s, li_engine *engine, const char *principal, li_slice arn, li_slice token)
{
    lii_json_value statement = lii_json_root(s->json.ptr, s->json.len);
    lii_json_value who = element(statement, "Principal");
    int is_everyone = has_match(who.type == LII_JSON_OBJECT ? element(who, "AWS") : who, LII_S("*"), is_same_text);
    int is_named = who.type == LII_JSON_OBJECT &&
                   has_match(element(who, "Service"), lii_slice(principal, LI_Z), is_same_text);

    if (!is_everyone && !is_named)
        return 0;
    if (!has_match(element(statement, "Action"), LII_S("lambda:invokefunction"), is_action_match))
        return 0;
    if (!meets_conditions(element(statement, "Condition"), li_engine_get_account(engine), arn, token))
        return 0;
    return lii_json_text_is(element(statement, "Effect"), "Allow", LI_Z) ? 1 : -1;
}

/* ---- checks */

static int are_strings(lii_json_value values, int may_be_bool)
{
    lii_json_value one;
    size_t at = 0;
    size_t n = 0;

    for (; next_value(values, &at, &one); n++)
        if (one.type != LII_JSON_STRING && !(may_be_bool && (one.type == LII_JSON_TRUE || one.type == LII_JSON_FALSE)))
            return 0;
    return n > 0;
}

/* Every member of the object must be among the names, if there are any. With has_strings, its values must be
 * strings. */
static li_status check_elements(lii_json_value object, const char *what, const char *names, int has_strings,
                                li_error *err)
{
    char text[DOCUMENT_TEXT];
    lii_json_value name, value;
    size_t at = 0;

    if (object.type != LII_JSON_OBJECT)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "policy", "%s must be a JSON object", what);
    while (lii_json_next(object, &at, &name, &value)) {
        if (lii_word_place(names, ' ', document_text(name, text)) < 0 && names[0])
            return lii_error(err, LI_E_NOTSUP, LI_DETAIL_NONE, "policy",
                             "%s has \"%.60s\", which is not supported; use one of: %s", what, text, names);
        if (has_strings && !are_strings(value, !names[0]))
            return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "policy",
                             "\"%.60s\" in %s must be a string or a list of strings", text, what);
    }
    return LI_OK;
}

static li_status check_statement(lii_json_value statement, const char *arn, li_error *err)
{
    li_status status =
        check_elements(statement, "A statement", "Sid Effect Principal Action Resource Condition", 0, err);
    lii_json_value effect, who, conditions, keys;
    char text[DOCUMENT_TEXT];
    size_t at = 0;

    if (status != LI_OK)
        return status;
    effect = element(statement, "Effect");
    who = element(statement, "Principal");
    conditions = element(statement, "Condition");
    if (lii_word_place("Allow Deny", ' ', document_text(effect, text)) < 0)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "policy",
                         "The Effect of a statement must be Allow or Deny");
    if (!are_strings(element(statement, "Action"), 0))
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "policy",
                         "The Action of a statement must be a string or a list of strings");
    if (!has_match(element(statement, "Resource"), lii_slice(arn, LI_Z), is_arn_match))
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "policy", "The Resource of a statement must match %s", arn);
    if (!lii_slice_is(document_text(who, text), "*"))
        status = check_elements(who, "A Principal other than \"*\"", "AWS Service Federated CanonicalUser", 1, err);
    if (status != LI_OK || conditions.type == LII_JSON_NONE)
        return status;
    status = check_elements(conditions, "A Condition", condition_operators, 0, err);
    while (status == LI_OK && lii_json_next(conditions, &at, NULL, &keys))
        status = check_elements(keys, "The value of a condition operator", "", 1, err);
    return status;
}

lii_statement *lii_document_statement(const li_allocator *allocator, lii_json_value json)
{
    li_permission given = LI_PERMISSION_INIT;
    char id[DOCUMENT_TEXT];
    lii_statement *s;

    given.statement_id = document_text(element(json, "Sid"), id);
    s = lii_statement_new(allocator, &given, lii_piece(json.ptr, json.len));
    if (s)
        s->is_from_document = 1;
    return s;
}

li_status lii_document_read(const li_allocator *allocator, li_slice json, const char *arn, lii_statement **first,
                            li_error *err)
{
    lii_statement **link = first;
    const lii_statement *other;
    lii_json_value statement;
    lii_json_error error;
    li_status status;
    size_t at = 0;

    if (lii_json_check(json.ptr, json.len, 16, &error) != 0)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "policy",
                         "The policy is not valid JSON at line %u, column %u: %s", error.line, error.column,
                         error.reason);
    status = check_elements(lii_json_root(json.ptr, json.len), "The policy", "Version Id Statement", 0, err);
    while (status == LI_OK && next_value(element(lii_json_root(json.ptr, json.len), "Statement"), &at, &statement)) {
        status = check_statement(statement, arn, err);
        if (status != LI_OK)
            return status;
        *link = lii_document_statement(allocator, statement);
        if (!*link)
            return lii_no_memory(err, "a policy");
        for (other = *first; other != *link; other = other->next)
            if (other->id.len > 0 && lii_slice_equal(other->id, (*link)->id))
                return lii_blame(err, LI_E_INVALID, LI_DETAIL_NONE, other->id,
                                 "Two statements of the policy have the Sid %.*s");
        link = &(*link)->next;
    }
    if (status == LI_OK && !*first)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "policy", "The policy must have at least one Statement");
    return status;
}

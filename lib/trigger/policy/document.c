/* document.c - whole policy documents, as li_permission_put takes them. It checks a document, and policy.c
 * stores its statements. */
#include "iam/evaluate.h"
#include "trigger/policy/policy.h"

enum { DOCUMENT_TEXT = 2049 }; /* the longest string that is compared, with its NUL */

static const char condition_operators[] =
    "StringEquals StringNotEquals StringLike StringNotLike ArnEquals ArnNotEquals ArnLike ArnNotLike Bool";

static li_slice document_text(lii_json_value string, char out[DOCUMENT_TEXT])
{
    size_t len = string.type == LII_JSON_STRING ? lii_json_text(string, out, DOCUMENT_TEXT) : 0;

    out[len < DOCUMENT_TEXT ? len : 0] = '\0';
    return lii_slice(out, LI_Z);
}

static int has_resource(lii_json_value patterns, const char *arn)
{
    char pattern[DOCUMENT_TEXT];
    lii_json_value one;
    size_t at = 0;

    while (lii_iam_next(patterns, &at, &one))
        if (lii_iam_arn_is_like(document_text(one, pattern), lii_slice(arn, LI_Z)))
            return 1;
    return 0;
}

static int are_strings(lii_json_value values, int may_be_bool)
{
    lii_json_value one;
    size_t at = 0;
    size_t n = 0;

    for (; lii_iam_next(values, &at, &one); n++)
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
    effect = lii_json_field(statement, "Effect");
    who = lii_json_field(statement, "Principal");
    conditions = lii_json_field(statement, "Condition");
    if (lii_word_place("Allow Deny", ' ', document_text(effect, text)) < 0)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "policy",
                         "The Effect of a statement must be Allow or Deny");
    if (!are_strings(lii_json_field(statement, "Action"), 0))
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "policy",
                         "The Action of a statement must be a string or a list of strings");
    if (!has_resource(lii_json_field(statement, "Resource"), arn))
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

    given.statement_id = document_text(lii_json_field(json, "Sid"), id);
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
    while (status == LI_OK &&
           lii_iam_next(lii_json_field(lii_json_root(json.ptr, json.len), "Statement"), &at, &statement)) {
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

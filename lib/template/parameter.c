/* parameter.c - Parameters: what is given from outside, or their defaults, within their rules. */
#include "template/permission/permission.h"

#include <stdlib.h>

#include "base/os.h"
#include "base/regex.h"

/* The state of a member of t->values. PASSED is a map of the Rules of a nested stack's parameter and the Value that its
 * parent passes. */
enum { KNOWN, MISSING, REPORTED, PASSED };

#define SSM_TYPE "AWS::SSM::Parameter::Value"
enum { SSM_NAME_MAX = 2048, REAL_PATH_SIZE = 4096 };

/* The value Fn::Output:TEMPLATE:NAME refers to an output of another stack. */
#define OUTPUT_REFERENCE "Fn::Output:"

static int is_output_reference(const char *value)
{
    return value && strncmp(value, OUTPUT_REFERENCE, strlen(OUTPUT_REFERENCE)) == 0;
}

/* A reference has the template's real path, so that all spellings of the path are equal. */
static const char *format_reference_to(li_template *t, const char *path, const char *output)
{
    char real[REAL_PATH_SIZE];

    if (t->namer && lii_os_resolve(path, real, sizeof real) == 0)
        path = real;
    return lii_tree_format(&t->tree, OUTPUT_REFERENCE "%s:%s", path, output);
}

static const char *format_output_reference(li_template *t, const char *output)
{
    return format_reference_to(t, t->namer ? t->namer->path : "", output);
}

static const char *copy_given_value(li_template *t, const char *value)
{
    const char *path = is_output_reference(value) ? value + strlen(OUTPUT_REFERENCE) : "";
    const char *end = strrchr(path, ':');

    if (!end)
        return lii_tree_copy(&t->tree, value, strlen(value));
    return format_reference_to(t, lii_tree_copy(&t->tree, path, (size_t)(end - path)), end + 1);
}

static int is_own_output(li_template *t, const char *value)
{
    return is_output_reference(value) && strcmp(value, format_output_reference(t, strrchr(value, ':') + 1)) == 0;
}

const char *lii_parameter_find_reference(li_template *t, const char *output)
{
    if (!(t->options.flags & LII_TEMPLATE_SHARED_PARAMETERS))
        return NULL;
    return format_output_reference(t, output);
}

/* Reads the caller's NAME=VALUE pairs. All stacks get the same ones, so a reference to one of this stack's outputs sets no
 * parameter here. */
static void read_given(li_template *t)
{
    const char *text, *mark, *value;
    size_t i;

    t->given = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    for (i = 0; i < t->options.n_parameters; i++) {
        text = t->options.parameters[i];
        mark = strchr(text, '=');
        if (!mark || mark == text) {
            lii_wrong_at(t, NULL, "a parameter must be given as NAME=VALUE, but is \"%.100s\"", text);
            continue;
        }
        value = copy_given_value(t, mark + 1);
        if (!is_own_output(t, value))
            lii_tree_put_text(&t->tree, t->given, lii_tree_copy(&t->tree, text, (size_t)(mark - text)), value);
    }
}

/* The project has an index, because a copy of all exports for each stack would take quadratic time. */
lii_node *lii_parameter_find_export(li_template *t, const char *key)
{
    const char *text = t->namer ? t->namer->find_export(t->namer->user, key) : NULL;

    if (!text)
        return lii_tree_get(t->given, key);
    return lii_tree_new(&t->tree, LII_TEXT, lii_tree_copy(&t->tree, text, strlen(text)), NULL);
}

/* The limit as a problem shows it. */
static const char *shown_limit(const char *limit)
{
    return limit ? limit : "none";
}

static void check_length(li_template *t, const lii_node *rules, const lii_node *value)
{
    const char *least = lii_tree_text(rules, "MinLength");
    const char *most = lii_tree_text(rules, "MaxLength");
    const char *lowest = lii_tree_text(rules, "MinValue");
    const char *highest = lii_tree_text(rules, "MaxValue");
    size_t len = 0;
    const char *c;

    for (c = value->text; *c; c++)
        if (((unsigned char)*c & 0xc0) != 0x80) /* not a continuation byte of UTF-8 */
            len++;
    if (!least)
        least = "0";
    if (len < strtoul(least, NULL, 10) || (most && len > strtoul(most, NULL, 10)))
        lii_wrong_at(t, value,
                     "\"%.100s\" has %zu characters, which is outside the allowed range (MinLength: %s, MaxLength: %s)",
                     value->text, len, least, shown_limit(most));
    if ((lowest && strtod(value->text, NULL) < strtod(lowest, NULL)) ||
        (highest && strtod(value->text, NULL) > strtod(highest, NULL)))
        lii_wrong_at(t, value, "%.100s is outside the allowed range (MinValue: %s, MaxValue: %s)", value->text,
                     shown_limit(lowest), shown_limit(highest));
}

static void check_pattern(li_template *t, const lii_node *rules, const lii_node *value)
{
    const char *pattern = lii_tree_text(rules, "AllowedPattern");
    const char *more = lii_tree_text(rules, "ConstraintDescription");
    int fits;

    if (!pattern)
        return;
    fits = lii_regex_test(&lii_malloc_allocator, lii_slice(pattern, LI_Z), lii_slice(value->text, LI_Z));
    if (fits < 0)
        lii_warn_at(t, lii_tree_get(rules, "AllowedPattern"), "the AllowedPattern %.200s is not checked here", pattern);
    else if (!fits && more)
        lii_wrong_at(t, value, "\"%.100s\" does not match the AllowedPattern %.200s: %.200s", value->text, pattern,
                     more);
    else if (!fits)
        lii_wrong_at(t, value, "\"%.100s\" does not match the AllowedPattern %.200s", value->text, pattern);
}

static int is_numeric_value(const char *text)
{
    char *end;

    strtod(text, &end);
    return end != text && *end == '\0';
}

static void check(li_template *t, const lii_node *rules, const lii_node *value)
{
    const lii_node *allowed = lii_tree_get(rules, "AllowedValues");
    const lii_node *type = lii_tree_get(rules, "Type");
    const lii_node *each;

    if ((lii_tree_is(type, "Number") || lii_tree_is(type, "List<Number>")) && !is_numeric_value(value->text))
        lii_wrong_at(t, value, "\"%.100s\" is not a number", value->text);
    check_length(t, rules, value);
    if (!lii_tree_is_list(allowed))
        return;
    for (each = allowed->first; each; each = each->next)
        if (lii_tree_is(each, value->text))
            return;
    lii_wrong_at(t, value, "\"%.100s\" is not one of the AllowedValues %.300s", value->text,
                 lii_tree_json(&t->tree, allowed));
}

/* Values with commas between them, and white space that does not count. */
static lii_node *split(li_template *t, const lii_node *value)
{
    lii_node *list = lii_tree_new(&t->tree, LII_LIST, NULL, value);
    const char *c = value->text;
    const char *end, *last;

    for (;; c = end + 1) {
        c += strspn(c, " \t");
        end = c + strcspn(c, ",");
        for (last = end; last > c && (last[-1] == ' ' || last[-1] == '\t'); last--)
            ;
        lii_tree_add(&t->tree, list,
                     lii_tree_new(&t->tree, LII_TEXT, lii_tree_copy(&t->tree, c, (size_t)(last - c)), value));
        if (*end == '\0')
            return list;
    }
}

/* The value as one string. It is unknown if only AWS has it, or if it is missing. */
static lii_node *text_of(li_template *t, const lii_node *rules, const char *type, const lii_node *given)
{
    const lii_node *source = given ? given : lii_tree_get(rules, "Default");
    lii_node *value;

    if (lii_tree_is_scalar(source)) {
        value = lii_tree_new(&t->tree, LII_TEXT, source->text, source);
        if (given)
            value->is_unknown = given->is_unknown;
        else
            value->is_unknown = strncmp(type, SSM_TYPE, strlen(SSM_TYPE)) == 0;
        value->is_given = 1;
        return value;
    }
    if (source)
        lii_wrong_at(t, source, "%s must be a string or a number", given ? "a parameter of a nested stack" : "Default");
    value = lii_unknown(t, rules, "");
    value->state = source ? REPORTED : MISSING;
    return value;
}

/* CDK's version of the bootstrap stack is in every template, and only its Rules use it. */
static int is_ssm_name(const char *text)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-/";
    size_t len = strlen(text);

    return len > 0 && len <= SSM_NAME_MAX && strspn(text, allowed) == len && strncmp(text, "/cdk-bootstrap/", 15) != 0;
}

/* The value of the SSM parameter that `name` names, or NULL if the project has not found it. The parameter's rules are
 * about the name, so they do not apply to the value. */
static lii_node *find_in_ssm(li_template *t, const char *type, const lii_node *name)
{
    const char *key, *found;
    lii_node *value;

    if (strncmp(type, SSM_TYPE, strlen(SSM_TYPE)) != 0 || !is_ssm_name(name->text))
        return NULL;
    key = lii_tree_format(&t->tree, LII_SSM_VALUE "%s", name->text);
    lii_note_import(t, key);
    found = lii_tree_text_or(lii_parameter_find_export(t, key), NULL);
    if (!found)
        return NULL;
    value = lii_tree_new(&t->tree, LII_TEXT, found, name);
    value->is_given = 1;
    return strstr(type, "List") ? split(t, value) : value;
}

static lii_node *read_value(li_template *t, const lii_node *rules, const lii_node *given)
{
    const char *type = lii_tree_text_or(lii_tree_get(rules, "Type"), "");
    int is_list = strstr(type, "List<") || strcmp(type, "CommaDelimitedList") == 0;
    lii_node *text = text_of(t, rules, type, given);
    lii_node *value = find_in_ssm(t, type, text);
    const lii_node *each;

    lii_secrets_note_parameter(t, rules, value ? value : text);
    if (value)
        return value;
    value = is_list ? split(t, text) : text;
    value->is_unknown = text->is_unknown;
    value->is_given = text->is_given;
    value->state = text->state;
    if (value->is_unknown)
        return value;
    lii_secrets_note_parameter(t, rules, value); /* the items of a list */
    for (each = lii_tree_first_of(value); each; each = lii_tree_next_of(value, each)) {
        lii_node plain = lii_tree_node(LII_TEXT, lii_unmark(t, each->text), each);

        check(t, rules, &plain);
        check_pattern(t, rules, &plain);
    }
    return value;
}

static lii_node *import_output(li_template *t, const lii_node *reference)
{
    const lii_node *found =
        lii_parameter_find_export(t, lii_tree_format(&t->tree, "Fn::ImportValue:%s", reference->text));

    if (!found) {
        lii_wrong_at(t, reference,
                     "no other project provides %.300s; pass %s NAME=" OUTPUT_REFERENCE
                     "TEMPLATE:OUTPUT, with a name from the Outputs of a template "
                     "file that runs too and does not depend on this one",
                     reference->text, lii_parameter_option(t));
        return lii_unknown(t, reference, "");
    }
    lii_note_import(t, reference->text);
    return lii_tree_new(&t->tree, LII_TEXT, found->text, reference);
}

void lii_parameter_define(li_template *t, const lii_node *rules, const lii_node *passed)
{
    lii_node *given = lii_tree_get(t->given, rules->key);
    lii_node *both;
    const char *where = t->where;

    t->where = lii_tree_format(&t->tree, "parameter %.100s", rules->key);
    lii_refusals_check_parameter(t, rules);
    lii_tree_put(&t->tree, t->declarations, rules->key, rules);
    if (given) {
        given->line = rules->line;
        given->column = rules->column;
        if (is_output_reference(given->text))
            given = import_output(t, given);
    }
    if (rules->kind != LII_MAP) {
        lii_wrong_at(t, rules, "a parameter must be a map with a Type");
    } else if (given || !passed) {
        lii_node *value = read_value(t, rules, given);

        if (given && given->is_unknown) /* import_output has failed */
            value->state = REPORTED;
        lii_tree_put(&t->tree, t->values, rules->key, value);
    } else {
        both = lii_tree_put_map(&t->tree, t->values, rules->key);
        both->state = PASSED;
        lii_tree_put(&t->tree, both, "Rules", rules);
        lii_tree_put(&t->tree, both, "Value", passed);
    }
    t->where = where;
}

const char *lii_parameter_option(const li_template *t)
{
    return lii_is_for_server(t) ? "--parameter" : "the parameter";
}

/* A warning without an effect. Its remedy calls the parameter `shown`. */
static lii_diagnostic describe_missing(li_template *t, const char *name, const char *shown)
{
    lii_diagnostic d = { .kind = LII_DIAGNOSTIC_WARNING, .code = LII_PROBLEM_MISSING_PARAMETER, .subject = name };
    const lii_node *rules = lii_tree_get(t->declarations, name);

    d.remedy = lii_tree_format(&t->tree, "pass %s %.100s=VALUE", lii_parameter_option(t), shown);
    d.declaration = rules ? lii_tree_json(&t->tree, rules) : NULL;
    return d;
}

static void report_unknown(li_template *t, const lii_node *at, const char *name)
{
    lii_diagnostic d = describe_missing(t, name, name);

    d.effect = lii_tree_format(&t->tree, "the value of parameter %.100s is only available in AWS", name);
    lii_report(t, at, d);
}

/* The text of the warning is the same for all parameters, so that the server can print them on one line. */
static void report_missing(li_template *t, const lii_node *parameter, const char *name, int is_error)
{
    const lii_included *included = t->included;
    const char *where = t->where;
    const char *excuse = is_error ? "" : ", but nothing that runs here needs one";
    lii_diagnostic d = describe_missing(t, name, is_error ? name : "NAME");

    if (is_error)
        d.kind = LII_DIAGNOSTIC_ERROR;
    d.effect = lii_tree_format(&t->tree, "it has no Default and no value%s", excuse);
    t->where = lii_tree_format(&t->tree, "parameter %.100s", name);
    t->included = NULL;
    lii_report(t, parameter, d);
    t->included = included;
    t->where = where;
}

/* skipped.c learns from the imports of one expression which outputs and SSM parameters it reads. */
static void note_parameter_imports(li_template *t, const char *name)
{
    const lii_node *rules = lii_tree_get(t->declarations, name);
    const char *type = lii_tree_text_or(lii_tree_get(rules, "Type"), "");
    const char *stored = lii_tree_text_or(lii_tree_get(t->given, name), lii_tree_text(rules, "Default"));

    if (is_output_reference(stored))
        lii_note_import(t, stored);
    if (stored && strncmp(type, SSM_TYPE, strlen(SSM_TYPE)) == 0 && is_ssm_name(stored))
        lii_note_import(t, lii_tree_format(&t->tree, LII_SSM_VALUE "%s", stored));
}

lii_node *lii_parameter_value(li_template *t, lii_node *parameter, const lii_node *at)
{
    const char *name = parameter->key;
    const lii_node *passed = parameter->state == PASSED ? lii_value_get(t, parameter, "Value") : NULL;

    if (t->is_in_skipped_resource && !passed)
        note_parameter_imports(t, name);
    if (lii_tree_is_list(passed))
        return (lii_node *)(size_t)passed;
    if (parameter->state == PASSED)
        parameter = read_value(t, lii_tree_get(parameter, "Rules"), passed);
    if (parameter->state == KNOWN) {
        if (parameter->is_unknown && !passed && lii_first(t, "parameter %s", name))
            report_unknown(t, at, name);
        return parameter;
    }
    t->n_missing++;
    if (parameter->state == MISSING && t->need == LII_REQUIRED) {
        report_missing(t, parameter, name, 1);
        parameter->state = REPORTED;
    }
    return parameter;
}

void lii_parameters_read(li_template *t)
{
    const lii_node *each;

    t->values = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    t->declarations = lii_tree_new(&t->tree, LII_MAP, NULL, NULL);
    read_given(t);
    for (each = lii_tree_first_member(t->parameters); each; each = each->next)
        lii_parameter_define(t, each, NULL);
}

const char *lii_template_get_parameters(const li_template *t)
{
    return t ? t->parameter_names : NULL;
}

const char *li_private_template_get_empty_parameters(const li_template *t)
{
    return t->empty_parameters ? t->empty_parameters : "[]";
}

static const char *list_empty_parameters(li_template *t)
{
    lii_node *names = lii_tree_new(&t->tree, LII_LIST, NULL, NULL);

    for (const lii_node *each = t->declarations->first; each; each = each->next) {
        const char *fallback = lii_tree_text(each, "Default");

        if (fallback && !fallback[0] && !lii_tree_get(t->given, each->key))
            lii_tree_add(&t->tree, names, lii_tree_new(&t->tree, LII_TEXT, each->key, NULL));
    }
    return lii_tree_json(&t->tree, names);
}

void lii_parameters_finish(li_template *t)
{
    lii_node *names = lii_tree_new(&t->tree, LII_LIST, NULL, NULL);
    const lii_node *each;

    for (each = t->values->first; each; each = each->next) {
        if (each->state == MISSING)
            report_missing(t, each, each->key, 0);
        if (!strstr(each->key, "AWS::"))
            lii_tree_add(&t->tree, names, lii_tree_new(&t->tree, LII_TEXT, each->key, NULL));
    }
    t->empty_parameters = list_empty_parameters(t);
    t->parameter_names = lii_tree_json(&t->tree, names);
    if (t->options.flags & LII_TEMPLATE_SHARED_PARAMETERS)
        return;
    for (each = lii_is_for_server(t) ? t->given->first : NULL; each; each = each->next)
        if (!lii_tree_get(t->values, each->key) && strncmp(each->key, "AWS::", 5) != 0 &&
            strncmp(each->key, "Fn::", 4) != 0)
            lii_warn_at(t, NULL, "the template has no parameter \"%.100s\"%s", each->key,
                        lii_mean(t, each->key, NULL, t->parameters));
}

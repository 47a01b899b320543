/* test_json_schema.c - the models of API Gateway's request validators. The JSON texts here have ' in place of ". */
#include <check.h>
#include <stdlib.h>

#include <lambdainvoke/services.h>

#include "base/buf.h"
#include "service/json_schema.h"

#define MODELS "{'Pet': {'required': ['name'], 'properties': {'age': {'$ref': '#/definitions/n'}}, 'definitions': {'n': {'minimum': 0}}}," \
               " 'Later': {'const': 1}}"
#define N(rows) (int)(sizeof(rows) / sizeof *(rows))

static li_error err = LI_ERROR_INIT;

static li_slice quoted(const char *text)
{
    static char copies[3][400];
    static int turn;
    char *copy = copies[turn++ % 3];
    size_t i;

    for (i = 0; text[i]; i++)
        copy[i] = text[i] == '\'' ? '"' : text[i];
    return lii_piece(copy, i);
}

static li_status validate(const char *schema, const char *body)
{
    return lii_json_schema_validate(&lii_malloc_allocator, quoted(schema), quoted(MODELS), quoted(body), &err);
}

static li_status check(const char *schema)
{
    li_slice text = quoted(schema), models = quoted(MODELS);

    return li_json_schema_check(text.ptr, text.len, models.ptr, models.len, &err);
}

/* A schema, a valid body, an invalid one, and a part of the message. */
static const char *const cases[][4] = {
    { "{'type': 'integer', 'title': 't', 'x-own': 1}", "3", "3.0",
      "[instance type (number) does not match any allowed primitive type (allowed: ['integer'])]" },
    { "{'type': ['number', 'null']}", "3", "'3'", "(allowed: ['number', 'null'])" },
    { "{'required': ['a', 'b', 'c']}", "[]", "{'b': null}", "[object has missing required properties (['a','c'])]" },
    { "{'properties': {'year': {'minimum': 2010}}}", "{'year': 2010}", "{'ye\\u0061r': 2009}",
      "lower than the required minimum (minimum: 2010, found: 2009)" },
    { "{'maximum': 1.5, 'exclusiveMaximum': true}", "1.4", "1.5", "not strictly lower" },
    { "{'maximum': 9007199254740992}", "9007199254740992", "9007199254740993", "greater than" },
    { "{'multipleOf': 0.1}", "0.3", "0.35", "remainder" },
    { "{'multipleOf': 3}", "-9", "10", "remainder" },
    { "{'minLength': 2, 'maxLength': 2}", "'\xc3\xa4\\ud83d\\ude00'", "'\xc3\xa4'",
      "too short (length: 1, required minimum: 2)" },
    { "{'pattern': '[a-z\xc3\xa4]\\\\d$'}",
      "'-\xc3\xa4"
      "1'",
      "'\xc3\xb6"
      "1'",
      "ECMA 262 regex" },
    { "{'format': 'date-time'}", "'2026-01-31T10:00:00.5+01:00'", "'2026-13-01T10:00:00Z'", "not a valid date-time" },
    { "{'enum': [1, {'a': [true], 'b': 'c'}]}", "{'b': '\\u0063', 'a': [true]}", "{'b': 'c', 'a': [false]}",
      "not found in enum" },
    { "{'items': {'type': 'string'}, 'additionalItems': false}", "['a', 'b']", "['a', 1]", "instance type (integer)" },
    { "{'items': [{'type': 'string'}], 'additionalItems': false}", "['a']", "['a', 'b']", "only allows 1 elements" },
    { "{'items': [{}], 'additionalItems': {'type': 'null'}}", "[1, null, null]", "[1, null, 2]", "instance type" },
    { "{'maxItems': 1}", "[[1, 2]]", "[1, 2]", "array is too long" },
    { "{'uniqueItems': true}", "[1, '1', [1, 2], [2, 1]]", "[{'a': 1, 'b': 2}, 0, {'b': 2.0, 'a': 1}]", "duplicate" },
    { "{'minProperties': 1}", "{'a': 1}", "{}", "too few properties" },
    { "{'properties': {'a': {}}, 'patternProperties': {'^x': {}}, 'additionalProperties': false}", "{'a': 1, 'xy': 2}",
      "{'yx': 1}", "schema: ['yx']" },
    { "{'patternProperties': {'^x': {'type': 'null'}}, 'additionalProperties': {'type': 'string'}}",
      "{'x': null, 'y': ''}", "{'x': ''}", "(string)" },
    { "{'dependencies': {'a': ['b'], 'c': {'maxProperties': 1}}}", "{'c': 1}", "{'a': 1}", "(['b'])" },
    { "{'allOf': [{'minimum': 1}, {'maximum': 2}]}", "1", "3", "matched only 1 out of 2" },
    { "{'anyOf': [{'type': 'null'}, {'maximum': 2}]}", "1", "3", "at least one required schema among 2" },
    { "{'oneOf': [{'minimum': 1}, {'maximum': 2}]}", "3", "2", "matched 2 out of 2" },
    { "{'not': {'type': 'null'}}", "1", "null", "should not have" },
    { "{'items': {'$ref': 'https://apigateway.amazonaws.com/restapis/abc/models/Pet'}}", "[{'name': 1, 'age': 0}]",
      "[{'name': 1, 'age': -1}]", "minimum" },
    { "{'$ref': '#/components/schemas/Pet'}", "{'name': 1}", "{}", "(['name'])" },
    { "{'$ref': '#/definitions/Pet/definitions/n'}", "0", "-1", "minimum" },
    { "{'type': 'object', 'properties': {'next': {'$ref': '#'}}}", "{'next': {'next': {}}}", "{'next': {'next': 1}}",
      "(integer)" },
    { "{'definitions': {'a/ b': {'allOf': [{}, {'type': 'null'}]}}, '$ref': '#/definitions/a~1%20b/allOf/1'}", "null",
      "1", "(integer)" },
};

START_TEST(test_each_keyword_accepts_and_refuses)
{
    li_slice message;

    ck_assert_msg(check(cases[_i][0]) == LI_OK, "%s", err.text);
    ck_assert_msg(validate(cases[_i][0], cases[_i][1]) == LI_OK, "%s", err.text);
    ck_assert_int_eq(validate(cases[_i][0], cases[_i][2]), LI_E_INVALID);
    message = quoted(cases[_i][3]);
    ck_assert_msg(memmem(err.text, strlen(err.text), message.ptr, message.len), "%s", err.text);
}
END_TEST

static const struct {
    const char *schema;
    li_status status;
    const char *text;
} refused[] = {
    { "{", LI_E_JSON, "" },
    { "{'items': [1]}", LI_E_INVALID, "a schema must be an object, but is 1" },
    { "{'properties': {'a': {'required': true}}}", LI_E_INVALID, "\"required\" must not be of type boolean" },
    { "{'type': ['text']}", LI_E_INVALID, "\"text\" is not a type" },
    { "{'not': {'$ref': '#/definitions/Later'}}", LI_E_NOTSUP, "the keyword \"const\"" },
    { "{'patternProperties': {'(?=a)': {}}}", LI_E_NOTSUP, "the pattern \"(?=a)\"" },
    { "{'$ref': 'https://example.com/models/None'}", LI_E_NOTSUP, "names no model" },
};

START_TEST(test_the_check_names_what_cannot_be_validated)
{
    ck_assert_int_eq(check(refused[_i].schema), refused[_i].status);
    ck_assert_msg(strstr(err.text, refused[_i].text), "%s", err.text);
}
END_TEST

START_TEST(test_a_failure_is_never_taken_for_a_valid_body)
{
    ck_assert_int_eq(validate("{}", "{'a':"), LI_E_JSON);
    ck_assert_int_eq(validate("{}", ""), LI_E_JSON);
    ck_assert_int_eq(validate("{'not': {'pattern': '(?=a)'}}", "'a'"), LI_E_NOTSUP);
    ck_assert_int_eq(validate("{'not': {'$ref': '#'}}", "1"), LI_E_TOO_LARGE);
}
END_TEST

/* Comparing every pair would exceed the limit on steps. */
START_TEST(test_a_long_array_is_within_the_limits)
{
    lii_buf body;
    int i;

    lii_buf_init(&body, &lii_malloc_allocator);
    for (i = 0; i < 50000; i++)
        lii_buf_addf(&body, "%c{\"name\":%d}", i ? ',' : '[', i);
    lii_buf_add_byte(&body, ']');
    ck_assert_int_eq(lii_json_schema_validate(&lii_malloc_allocator,
                                              quoted("{'uniqueItems': true, 'items': {'$ref': '#/definitions/Pet'}}"),
                                              quoted(MODELS), lii_piece(body.data, body.len), &err),
                     LI_OK);
    lii_buf_fini(&body);
}
END_TEST

Suite *suite_json_schema(void);
Suite *suite_json_schema(void)
{
    Suite *s = suite_create("json_schema");
    TCase *t = tcase_create("validate");

    tcase_add_loop_test(t, test_each_keyword_accepts_and_refuses, 0, N(cases));
    tcase_add_loop_test(t, test_the_check_names_what_cannot_be_validated, 0, N(refused));
    tcase_add_test(t, test_a_failure_is_never_taken_for_a_valid_body);
    tcase_add_test(t, test_a_long_array_is_within_the_limits);
    suite_add_tcase(s, t);
    return s;
}

/* test_attributes.c - what a function keeps for others: attributes of each version, annotations of the function
 * itself. */
#include "support/stored.h"

static world w;
static li_error err;
static char got[300];

static int32_t handler(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation, (void)environment, (void)user;
    return LI_DONE;
}

static void told(void *user, const char *json, size_t len)
{
    (void)user;
    snprintf(got, sizeof got, "%.*s", (int)len, json);
}

static const char *attributes(const char *qualifier)
{
    got[0] = '\0';
    ck_assert_int_eq(li_function_get_attributes(w.engine, "f", LI_Z, qualifier, LI_Z, told, NULL, &err), LI_OK);
    return got;
}

static const char *annotations(void)
{
    got[0] = '\0';
    ck_assert_int_eq(li_function_get_annotations(w.engine, "f", LI_Z, told, NULL, &err), LI_OK);
    return got;
}

static li_function_spec spec_of(const char *json)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("f");
    spec.handler = handler;
    spec.attributes = json ? li_z(json) : li_z("");
    return spec;
}

static void add(const char *json)
{
    li_function_spec spec = spec_of(json);

    ck_assert_msg(li_function_register(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
}

static li_status set(const char *json)
{
    li_function_spec spec = spec_of(json);

    return li_function_update(w.engine, &spec, LI_FUNCTION_SET_ATTRIBUTES, &err);
}

static void set_up(void)
{
    li_error_init(&err, sizeof err);
    stored_new();
    stored_open(&w, NULL);
}

static void tear_down(void)
{
    world_free(&w);
    stored_end();
}

static void restart(void)
{
    world_free(&w);
    stored_open(&w, NULL);
}

START_TEST(test_inv_632_a_version_keeps_the_attributes_that_it_was_published_with)
{
    li_function_info before = { .size = sizeof before }, after = { .size = sizeof after };

    add("{\"Runtime\":\"python3.13\"}");
    ck_assert_int_eq(li_version_publish(w.engine, "f", LI_Z, NULL, &before, &err), LI_OK);
    ck_assert_int_eq(set("{\"Runtime\":\"python3.14\"}"), LI_OK);
    ck_assert_str_eq(attributes("1"), "{\"Runtime\":\"python3.13\"}");
    ck_assert_str_eq(attributes(NULL), "{\"Runtime\":\"python3.14\"}");
    ck_assert_int_eq(li_version_publish(w.engine, "f", LI_Z, NULL, &after, &err), LI_OK);
    ck_assert_str_eq(after.version, "2");
    ck_assert_str_ne(after.revision_id, before.revision_id);
    restart();
    ck_assert_str_eq(attributes("1"), "{\"Runtime\":\"python3.13\"}");
    ck_assert_str_eq(attributes("$LATEST"), "{\"Runtime\":\"python3.14\"}");
}
END_TEST

START_TEST(test_attributes_that_were_updated_stay_when_a_program_starts_again)
{
    add("{\"a\":1}");
    ck_assert_int_eq(set("{\"a\":2}"), LI_OK);
    restart();
    add("{\"a\":1}");
    ck_assert_str_eq(attributes(NULL), "{\"a\":2}");
    restart();
    add("{\"a\":3}");
    ck_assert_str_eq(attributes(NULL), "{\"a\":3}");
    add(NULL);
    ck_assert_str_eq(attributes(NULL), "{}");
}
END_TEST

START_TEST(test_annotations_are_the_functions_own_and_go_with_it)
{
    li_function_info before = { .size = sizeof before }, after = { .size = sizeof after };

    add(NULL);
    ck_assert_str_eq(annotations(), "{}");
    ck_assert_int_eq(li_function_describe(w.engine, "f", LI_Z, NULL, 0, &before, &err), LI_OK);
    ck_assert_int_eq(li_function_annotate(w.engine, "f", LI_Z, li_z("{\"Tags\":{\"team\":\"blue\"}}"), &err), LI_OK);
    ck_assert_int_eq(li_function_describe(w.engine, "f", LI_Z, NULL, 0, &after, &err), LI_OK);
    ck_assert_str_eq(after.revision_id, before.revision_id);
    restart();
    add("{\"other\":true}");
    ck_assert_str_eq(annotations(), "{\"Tags\":{\"team\":\"blue\"}}");
    ck_assert_int_eq(li_function_remove(w.engine, "f", LI_Z, &err), LI_OK);
    ck_assert_int_eq(li_function_get_annotations(w.engine, "f", LI_Z, told, NULL, &err), LI_E_NOT_FOUND);
    ck_assert_int_eq(li_function_annotate(w.engine, "f", LI_Z, li_z("{}"), &err), LI_E_NOT_FOUND);
    add(NULL);
    ck_assert_str_eq(annotations(), "{}");
}
END_TEST

static const struct {
    const char *json;
    li_status status;
} wrong[] = { { "[]", LI_E_VALIDATION },
              { "{", LI_E_VALIDATION },
              { "{} {}", LI_E_VALIDATION },
              { "{\"a\":\"\xff\"}", LI_E_VALIDATION } };

START_TEST(test_attributes_are_an_object_of_bounded_size)
{
    char *large = malloc(70000);

    add("{\"a\":1}");
    ck_assert_int_eq(set(wrong[_i].json), wrong[_i].status);
    ck_assert_int_eq(li_function_annotate(w.engine, "f", LI_Z, li_z(wrong[_i].json), &err), wrong[_i].status);
    snprintf(large, 70000, "{\"a\":\"%065600d\"}", 0);
    ck_assert_int_eq(set(large), LI_E_TOO_LARGE);
    free(large);
    stored_now.writes_left = 0;
    ck_assert_int_eq(set("{\"a\":2}"), LI_E_IO);
    ck_assert_int_eq(li_function_annotate(w.engine, "f", LI_Z, li_z("{\"a\":2}"), &err), LI_E_IO);
    stored_now.writes_left = -1;
    ck_assert_str_eq(attributes(NULL), "{\"a\":1}");
    ck_assert_str_eq(annotations(), "{}");
}
END_TEST

Suite *suite_attributes(void)
{
    Suite *s = suite_create("attributes");
    TCase *t = tcase_create("attributes");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_test(t, test_inv_632_a_version_keeps_the_attributes_that_it_was_published_with);
    tcase_add_test(t, test_attributes_that_were_updated_stay_when_a_program_starts_again);
    tcase_add_test(t, test_annotations_are_the_functions_own_and_go_with_it);
    tcase_add_loop_test(t, test_attributes_are_an_object_of_bounded_size, 0, sizeof wrong / sizeof wrong[0]);
    suite_add_tcase(s, t);
    return s;
}

/* test_trigger_direct.c - triggers without a function, whose service handles events itself. A kind of this file's own
 * stands for them. */
#include "support/stored.h"
#include "support/trigger_help.h"
#include "trigger/services.h"

static world w;
static int n_handled;
static li_status outcome;

static int is_direct(const li_trigger *t)
{
    return lii_option_text(t, "reply").len > 0;
}

static li_status direct(li_trigger *t, const lii_occurrence *o, li_slice event, lii_reaction *out, lii_direct_done done,
                        void *user)
{
    (void)o;
    ck_assert(lii_slice_is(event, "{\"source\":\"s\"}"));
    ck_assert_int_eq(out != NULL, t->type == LI_REQUEST_RESPONSE);
    n_handled++;
    if (out && outcome == LI_OK) {
        out->status = 501;
        out->verdict = "direct";
        lii_reaction_body(out, lii_option_text(t, "reply").ptr, lii_option_text(t, "reply").len);
    }
    done(user, outcome);
    return LI_OK;
}

static void open_world(void)
{
    static const lii_retry_phase phase = { 2, 1000, 1000 };
    static const lii_service_retry retry = { &phase, 1, 0, 0, 0 };
    static const lii_kind_code code = { .is_direct = is_direct, .direct = direct };
    static const lii_field fields[] = { { .name = "reply", .label = "Reply", .max = 100 },
                                        { .name = "invocationType", .label = "Type", .max = 100 },
                                        { .name = NULL } };
    static const lii_trigger_kind kind = { .name = "own",
                                           .label = "Own",
                                           .principal = "own.amazonaws.com",
                                           .source_arn = "",
                                           .type = LI_EVENT,
                                           .flags = LII_KIND_TYPED | LII_KIND_ASKS,
                                           .retries = "",
                                           .fields = fields,
                                           .members = "source:s!",
                                           .shape = "",
                                           .options_example = "",
                                           .retry = &retry,
                                           .code = &code };
    static const lii_trigger_kind *const rows[] = { &kind };
    static const lii_trigger_kinds kinds = { .n = 1, .rows = rows };

    stored_open(&w, NULL);
    ck_assert_int_eq(lii_trigger_kinds_add(w.engine, &kinds, NULL), LI_OK);
    ck_assert_int_eq(li_config_set(w.engine, "policy.enforce", 1, NULL), LI_OK);
}

static void set_up(void)
{
    n_handled = 0;
    outcome = LI_OK;
    stored_new();
    open_world();
}

static void tear_down(void)
{
    world_free(&w);
    stored_end();
}

static void copy_info(void *user, const li_trigger_info *info)
{
    *(li_trigger_info *)user = *info;
}

START_TEST(test_a_trigger_without_a_function_is_stored_listed_and_answers)
{
    li_trigger_info info;
    static told t;

    add_trigger(&w, "own", NULL, "t", "{\"reply\":\"no\",\"invocationType\":\"RequestResponse\"}");
    world_free(&w);
    open_world();
    ck_assert_uint_eq(li_trigger_each(w.engine, NULL, 0, copy_info, &info), 1);
    ck_assert_str_eq(info.function, "");
    ck_assert_uint_eq(li_trigger_each(w.engine, "f", LI_Z, copy_info, &info), 0);
    ask(&w, "own", "{\"source\":\"s\"}", &t);
    ck_assert_int_eq(t.status, 501);
    ck_assert_str_eq(t.body, "no");
    outcome = LI_E_IO;
    ask(&w, "own", "{\"source\":\"s\"}", &t);
    ck_assert_int_eq(t.status, 500);
    ck_assert_int_eq(li_trigger_get(w.engine, "t", LI_Z, copy_info, &info, NULL), LI_OK);
    ck_assert_uint_eq(info.deliveries, 2);
    ck_assert_uint_eq(info.failures, 1);
}
END_TEST

START_TEST(test_a_failed_asynchronous_delivery_is_retried)
{
    add_trigger(&w, "own", NULL, "t", "{\"reply\":\"no\"}");
    outcome = LI_E_FULL;
    happen(&w, "own", "{\"source\":\"s\"}");
    outcome = LI_OK;
    advance_s(&w, 5);
    ck_assert_int_eq(n_handled, 2);
}
END_TEST

START_TEST(test_other_triggers_still_require_a_function)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;
    li_error err = LI_ERROR_INIT;

    ck_assert_int_eq(try_trigger(&w, "own", NULL, "t", "{}", &err), LI_E_INVALID);
    ck_assert_int_eq(err.detail, LI_DETAIL_FUNCTION_NAME);
    ck_assert_int_eq(try_trigger(&w, "custom", NULL, "t", "{\"source\":\"s\"}", &err), LI_E_INVALID);
    add_trigger(&w, "own", NULL, "t", "{\"reply\":\"no\"}");
    spec.id = li_z("t");
    spec.options = li_z("{}");
    ck_assert_int_eq(li_trigger_update(w.engine, &spec, &err), LI_E_INVALID);
    ck_assert_int_eq(err.detail, LI_DETAIL_FUNCTION_NAME);
}
END_TEST

Suite *suite_trigger_direct(void)
{
    Suite *s = suite_create("trigger_direct");
    TCase *c = tcase_create("direct");

    tcase_add_checked_fixture(c, set_up, tear_down);
    tcase_add_test(c, test_a_trigger_without_a_function_is_stored_listed_and_answers);
    tcase_add_test(c, test_a_failed_asynchronous_delivery_is_retried);
    tcase_add_test(c, test_other_triggers_still_require_a_function);
    suite_add_tcase(s, c);
    return s;
}

/* test_shop.c - six ordinary tests with Check. Build and run it in the folder above:
 *     cc c/test_shop.c -o test_shop $(pkg-config --cflags --libs lambdainvoke-template check) && ./test_shop */
#include "shop.h"
#include <check.h>
#include <lambdainvoke/project.h>

/* The report is cut, because Check replaces a long message with "Message string too long". */
#define OK(call) ck_assert_msg((call) == LI_OK, "%s\n%.3000s", err.text, li_test_report(app))

static li_engine *app;
static li_error err = LI_ERROR_INIT;
static const li_test_response *response;

static void set_up(void)
{
    OK(li_test_new(&app, NULL, &err));
}

static void tear_down(void)
{
    li_test_free(app);
}

START_TEST(direct_call)
{
    OK(li_function_add(app, "greet", greet, NULL, &err));
    OK(li_test_invoke(app, "greet", "{}", LI_Z, &response, &err));
    ck_assert_str_eq(response->body, "{\"hello\":\"world\"}");
}

START_TEST(api_gateway)
{
    OK(li_function_add(app, "greet", greet, NULL, &err));
    OK(li_function_on_http(app, "greet", "GET /hello", &err));
    OK(li_test_http(app, "GET", "/hello", NULL, &response, &err));
    ck_assert_str_eq(response->body, "{\"hello\":\"world\"}");
}

START_TEST(batch_with_dead_letter)
{
    OK(li_local_queue_add(app, "orders", "dead", 3, &err));
    OK(li_function_add_records(app, "ship", ship, NULL, &err));
    OK(li_function_on_queue(app, "ship", "orders", NULL, &err));
    OK(li_message_send(app, "orders", "{\"id\":7}", &err));
    OK(li_message_send(app, "orders", "no JSON", &err));
    OK(li_test_settle(app, &err));
    ck_assert_int_eq(li_test_count_messages(app, "dead", &err), 1);
    ck_assert_pstr_eq(li_test_get_message(app, "dead", 0, &err), "no JSON");
}

START_TEST(upload)
{
    OK(li_function_add(app, "resize", log_event, NULL, &err));
    OK(li_function_on_upload(app, "resize", "photos", &err));
    OK(li_s3_upload(app, "photos", "cat.jpg", 1024, &err));
    OK(li_test_settle(app, &err));
    ck_assert_ptr_nonnull(strstr(li_test_get_logs(app, "resize", &err), "cat.jpg"));
}

START_TEST(schedule)
{
    OK(li_function_add(app, "report", log_event, NULL, &err));
    OK(li_function_on_schedule(app, "report", "cron(0 3 * * ? *)", &err));
    OK(li_test_advance(app, 48 * LI_HOUR_NS, &err));
    ck_assert_int_eq(li_test_count_runs(app, "report", &err), 2);
}

START_TEST(from_template)
{
    OK(li_test_load(app, "template.yaml", NULL, &err));
    OK(li_function_add_records(app, "Ship", ship, NULL, &err));
    OK(li_message_send(app, "Orders", "{\"id\":7}", &err));
    OK(li_test_settle(app, &err));
    ck_assert_pstr_eq(li_test_get_logs(app, "Ship", &err), "shipped by rail\n");
}

int main(void)
{
    const TTest *const tests[] = { direct_call, api_gateway, batch_with_dead_letter, upload, schedule, from_template };
    Suite *suite = suite_create("shop");
    TCase *all = tcase_create("all");
    SRunner *runner = srunner_create(suite);

    tcase_add_checked_fixture(all, set_up, tear_down);
    for (size_t i = 0; i < sizeof tests / sizeof tests[0]; i++)
        tcase_add_test(all, tests[i]);
    suite_add_tcase(suite, all);
    srunner_run_all(runner, CK_NORMAL);
    const int n_failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return n_failed != 0;
}

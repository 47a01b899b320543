/* test_stack_upgrade.c - a store of release 0.2 has a forwarding function for each queue behind a topic. Its events are
 * not lost. */
#include <lambdainvoke/stack.h>

#include "support/messaging_help.h"

static const char text[] =
    "Resources:\n  News: {Type: 'AWS::SNS::Topic'}\n  Raw: {Type: 'AWS::SQS::Queue'}\n"
    "  S: {Type: 'AWS::SNS::Subscription', Properties: {TopicArn: !Ref News, Protocol: sqs, Endpoint: !GetAtt Raw.Arn,\n"
    "      RawMessageDelivery: true}}\n";

static li_stack *stack;

static void apply_template(void)
{
    li_template *read;

    li_stack_free(stack);
    ck_assert_int_eq(li_stack_new(w.engine, api, NULL, &stack, NULL), LI_OK);
    ck_assert_int_eq(li_template_read(text, sizeof text - 1, NULL, &read, NULL), LI_OK);
    ck_assert_int_eq(li_template_apply(stack, (const li_template *const *)&read, 1, NULL, NULL), LI_OK);
    li_template_free(read);
}

static void tear_down(void)
{
    messaging_tear_down();
    li_stack_free(stack);
    stack = NULL;
}

START_TEST(test_a_forwarding_function_delivers_its_events_and_is_then_deleted)
{
    li_api_header event[] = { { li_z("X-Amz-Invocation-Type"), li_z("Event") } };

    add_function(w.engine, "to-Raw-raw", keep, NULL);
    restart(); /* the function has no handler now, so its event waits */
    ck_assert_int_eq(ask_with("POST", "/2015-03-31/functions/to-Raw-raw/invocations", event, 1,
                              li_z(quoted("{'Records':[{'Sns':{'Message':'waits'}}]}"))),
                     202);
    apply_template();
    advance_s(&w, 120);
    ck_assert_str_eq(bodies("Raw"), "waits ");
    restart();
    apply_template();
    ASK("GET", "/2015-03-31/functions/to-Raw-raw", "", 404, "");
    ck_assert_str_eq(bodies("Raw"), "waits ");
}
END_TEST

Suite *suite_stack_upgrade(void);
Suite *suite_stack_upgrade(void)
{
    Suite *suite = suite_create("stack_upgrade");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, messaging_set_up, tear_down);
    tcase_add_test(all, test_a_forwarding_function_delivers_its_events_and_is_then_deleted);
    suite_add_tcase(suite, all);
    return suite;
}

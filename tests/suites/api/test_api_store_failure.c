/* test_api_store_failure.c - a route whose write to the store fails answers 500, and not success or a client error. */
#include <lambdainvoke/sources.h>

#include "support/api_help.h"
#include "support/stored.h"

#define MAPPINGS "/2015-03-31/event-source-mappings"
#define MAPPING "{\"FunctionName\":\"echo\",\"EventSourceArn\":\"arn:aws:kinesis:us-east-1:000000000000:stream/s\",\"StartingPosition\":\"TRIM_HORIZON\""

static world w;

static void set_up(void)
{
    li_api_options options = LI_API_OPTIONS_INIT;

    stored_new();
    stored_open(&w, NULL);
    add_function(w.engine, "echo", echo, NULL);
    options.flags = LI_API_ADMIN;
    ck_assert_int_eq(li_api_new(w.engine, &options, &api), LI_OK);
    ASK("PUT", "/_lambdainvoke/streams/s", "{}", 201, "");
}

static void tear_down(void)
{
    ck_assert_int_eq(li_api_free(api), LI_OK);
    world_free(&w);
    stored_end();
}

START_TEST(test_deleting_a_mapping_or_a_trigger_fails_with_500)
{
    char path[100];

    ASK("PUT", "/_lambdainvoke/triggers/t",
        "{\"Kind\":\"sns\",\"FunctionName\":\"echo\",\"Options\":{\"topic\":\"arn:aws:sns:us-east-1:000000000000:t\"}}",
        201, "");
    ASK("POST", MAPPINGS, MAPPING "}", 202, "\"UUID\":\"");
    snprintf(path, sizeof path, MAPPINGS "/%.36s", strstr(got.body, "\"UUID\":\"") + 8);
    stored_now.writes_left = 0;
    ASK("DELETE", path, "", 500, "");
    ASK("DELETE", "/_lambdainvoke/triggers/t", "", 500, "");
    ASK("PUT", "/_lambdainvoke/triggers/t", "{\"State\":\"DISABLED\"}", 500, "");
}
END_TEST

START_TEST(test_creating_a_mapping_fails_when_its_tags_cannot_be_stored)
{
    stored_now.writes_left = 1;
    ASK("POST", MAPPINGS, MAPPING ",\"Tags\":{\"a\":\"b\"}}", 500, "");
}
END_TEST

Suite *suite_api_store_failure(void);

Suite *suite_api_store_failure(void)
{
    const TTest *const tests[] = { test_deleting_a_mapping_or_a_trigger_fails_with_500,
                                   test_creating_a_mapping_fails_when_its_tags_cannot_be_stored };

    return suite_of("api_store_failure", set_up, tear_down, tests, sizeof tests / sizeof tests[0]);
}

/* test_redact.c - li_uri_redact hides the secrets of well-formed and malformed URIs, and leaves the rest of a message
 * readable. */
#include "support/fixture.h"

#include "connector/mq/broker.h"

/* A message of NULL is the URI itself. */
static const struct {
    const char *uri, *message, *expected;
} cases[] = {
    { "amqp://me:hunter2@mq:5672/v", NULL, "amqp://me:***@mq:5672/v" },
    { "amqp://me:x@mq", NULL, "amqp://me:***@mq" },
    { "amqp://me:a@b/c?d#e f@mq", NULL, "amqp://me:***@mq" },
    { "amqp://me:!!@mq", NULL, "amqp://me:***@mq" },
    { "me:hunter2@db/x", NULL, "me:***@db/x" },
    { "me:a://b@db", NULL, "me:***@db" },
    { "postgresql:/me:hunter2@db", NULL, "postgresql:***@db" },
    { "http://me:hunter2", NULL, "http://me:***" },
    { "arn:aws:mq:r:1:broker:b=amqps://me:hunter2@mq", NULL, "arn:aws:mq:r:1:broker:b=amqps://me:***@mq" },
    { "kafka://k:9092?sasl.password=a&b&acks=1", NULL, "kafka://k:9092?sasl.password=***&acks=1" },
    { "https://s3?X-Amz-Security-Token=abc&AccessKey=def", NULL, "https://s3?X-Amz-Security-Token=***&AccessKey=***" },
    { "postgresql://db/x?password=a@b", NULL, "postgresql://db/x?password=***" },
    { "host=db password=hunter2 user=me", NULL, "host=db password=*** user=me" },
    { "host=db password = hunter2", NULL, "host=db password = ***" },
    { "host=db password='x y=\\'z' user=me", NULL, "host=db password=*** user=me" },
    { "postgresql://me:one@Two@db/x", "could not translate host name \"two@db\"",
      "could not translate host name \"***@db\"" },
    { "postgresql://me:one/two@db/x", "invalid integer value \"one\" for \"port\"",
      "invalid integer value \"***\" for \"port\"" },
    { "postgresql://me:averylongpassword@db/x", "at postgresql://me:averyl", "at postgresql://me:***" },
    { "postgresql://me:password@db/x", "password authentication failed", "password authentication failed" },
    { "postgresql://me@db:5432,db2:5432/x?sslkey=k&passfile=p", NULL, NULL },
    { "http://[::1]:9324/", NULL, NULL },
    { "arn:aws:sqs:us-east-1:000000000000:orders", NULL, NULL },
    { "sqlite:data/queue.db?sync=none", NULL, NULL },
    { "", "nothing", "nothing" },
};

START_TEST(test_secrets_are_replaced_and_the_rest_stays)
{
    char text[200];

    snprintf(text, sizeof text, "%s", cases[_i].message ? cases[_i].message : cases[_i].uri);
    li_uri_redact(text, sizeof text, cases[_i].uri, LI_Z);
    ck_assert_str_eq(text, cases[_i].expected ? cases[_i].expected : cases[_i].uri);
}
END_TEST

/* Each text and URI has a heap block of its exact size, so that a sanitizer sees any access beyond it. */
START_TEST(test_truncated_texts_and_uris_stay_within_their_buffers)
{
    size_t i, len;

    for (i = 0; i < sizeof cases / sizeof cases[0]; i++)
        for (len = 1; len <= strlen(cases[i].uri); len++) {
            char *text = strndup(cases[i].uri, len), *uri = malloc(len);

            memcpy(uri, cases[i].uri, len);
            li_uri_redact(text, len + 1, cases[i].uri, LI_Z);
            ck_assert_ptr_null(strstr(text, "hu"));
            li_uri_redact(text, len + 1, uri, len);
            ck_assert_uint_le(strlen(text), len);
            free(text);
            free(uri);
        }
}
END_TEST

START_TEST(test_the_error_of_li_part_open_has_no_secret_in_its_text_or_subject)
{
    li_error err = LI_ERROR_INIT;
    li_queue queue;

    ck_assert_int_eq(li_part_open(NULL, 0, _i ? "host=db password=hunter2" : "mysql://me:hunter2@db", LI_Z, NULL,
                                  &queue, NULL, &err),
                     LI_E_NOTSUP);
    check_lacks(err.text, "hunter2");
    check_lacks(err.subject, "hunter2");
    check_contains(err.subject, "***");
}
END_TEST

static uint64_t no_time(void *host)
{
    (void)host;
    return 0;
}

static void keep_text(void *host, li_status status, const char *reason, const char *text)
{
    (void)status, (void)reason;
    snprintf(host, 100, "%s", text);
}

/* The options are those of amqp://me:one@two/three@mq. No connection is made. */
START_TEST(test_a_broker_s_error_hides_the_parts_of_a_password_that_were_taken_for_its_host)
{
    lii_broker_options o = { .hosts = li_z("two"),
                             .queue = li_z("q"),
                             .user = li_z("me"),
                             .password = li_z("one"),
                             .port = 5672,
                             .virtual_host = li_z("three@mq"),
                             .arn = li_z("arn:aws:mq:us-east-1:000000000000:broker:b:b-1") };
    char text[100] = "";
    li_source_host host = { .size = sizeof host, .host = text, .now_ms = no_time, .state = keep_text };
    li_status status;
    lii_broker *broker = lii_broker_new(sizeof *broker, NULL, &o, &status, NULL);

    ck_assert_int_eq(status, LI_OK);
    ck_assert_int_eq(lii_broker_open(broker, &host, NULL), LI_OK);
    lii_broker_failed(broker, LI_E_IO, NULL, "two: vhost three@mq not found");
    ck_assert_str_eq(text, "***: vhost ***@mq not found (host ***, port 5672)");
    lii_broker_free(broker);
}
END_TEST

Suite *suite_redact(void)
{
    Suite *suite = suite_create("redact");
    TCase *c = tcase_create("uri");

    tcase_add_loop_test(c, test_secrets_are_replaced_and_the_rest_stays, 0, sizeof cases / sizeof cases[0]);
    tcase_add_test(c, test_truncated_texts_and_uris_stay_within_their_buffers);
    tcase_add_loop_test(c, test_the_error_of_li_part_open_has_no_secret_in_its_text_or_subject, 0, 2);
    tcase_add_test(c, test_a_broker_s_error_hides_the_parts_of_a_password_that_were_taken_for_its_host);
    suite_add_tcase(suite, c);
    return suite;
}

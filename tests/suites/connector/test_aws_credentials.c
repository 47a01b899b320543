/* test_aws_credentials.c - the credentials callback of li_aws_connect, and the format of credentials files. The
 * standard chain is tested through the server, in a network namespace (integration/aws/aws_chain.py). */
#define TIMEOUT_MS 30000
#include "base/format/profile.h"
#include "connector/aws/aws.h"
#include "support/fixture.h"

#include "support/fake_aws.h"

static world w;
static fake_aws fake;
static struct {
    atomic_int n_calls, is_held, n_failures;
    atomic_uint lifetime_ms;
} provider;

/* Each call returns a new key: KEY1, KEY2 and so on. */
static li_status get_credentials(void *user, li_aws_credentials *out, li_error *err)
{
    int n = ++provider.n_calls;

    (void)user;
    while (provider.is_held)
        poll(NULL, 0, 1);
    if (n <= provider.n_failures) {
        snprintf(err->text, sizeof err->text, "the vault is sealed");
        return LI_E_IO;
    }
    snprintf(out->key, sizeof out->key, "KEY%d", n);
    snprintf(out->secret, sizeof out->secret, "secret");
    out->expires_ms = provider.lifetime_ms > 0 ? lii_aws_real_ms() + provider.lifetime_ms : 0;
    return LI_OK;
}

static int32_t succeed(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation, (void)environment, (void)user;
    return LI_DONE;
}

static void setup(void)
{
    memset(&provider, 0, sizeof provider);
    fake_start(&fake);
    world_new(&w);
    add_function(w.engine, "f", succeed, NULL);
}

static void teardown(void)
{
    provider.is_held = 0;
    world_free(&w);
    fake_stop(&fake);
}

static void connect_queues(void)
{
    li_endpoint endpoint = { .size = sizeof endpoint, .service = li_z("sqs"), .target = li_z("arn:aws:sqs:") };
    li_aws_options options = LI_AWS_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;
    char uri[60];

    snprintf(uri, sizeof uri, "http://127.0.0.1:%d", fake.port);
    endpoint.uri = li_z(uri);
    options.get_credentials = get_credentials;
    ck_assert_msg(li_aws_connect(w.engine, &endpoint, 1, &options, &err) == LI_OK, "%s", err.text);
}

static li_mapping *map_queue(void)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_error err = LI_ERROR_INIT;
    li_mapping *mapping = NULL;

    spec.source_arn = li_z("arn:aws:sqs:us-east-1:000000000000:orders");
    spec.function = li_z("f");
    ck_assert_msg(li_mapping_create(w.engine, &spec, &mapping, &err) == LI_OK, "%s", err.text);
    return mapping;
}

static void step(void)
{
    ck_assert_int_eq(li_clock_advance(w.clock, 100 * LI_MS_NS, NULL), LI_OK);
    li_engine_run_until_idle(w.engine, NULL);
    poll(NULL, 0, 1);
}

/* The number of the key that signed the nth request, from 0. */
static int wait_for_key_of(int n)
{
    while (fake_count(&fake, "", "", NULL) <= n)
        step();
    return atoi(fake.keys[n] + 3);
}

START_TEST(test_a_key_is_renewed_before_it_expires)
{
    provider.lifetime_ms = 600;
    connect_queues();
    while (provider.n_calls < 3)
        step();
    map_queue();
    ck_assert_int_ge(wait_for_key_of(0), 2);
}
END_TEST

START_TEST(test_a_rejected_key_is_not_used_again)
{
    static const char *const errors[] = { "{\"__type\":\"ExpiredToken\"}", "{\"__type\":\"InvalidClientTokenId\"}",
                                          "{\"__type\":\"AccessDenied\"}" };

    fake_say(&fake, "GetQueueAttributes", 403, FAKE_WHOLE, errors[_i]);
    connect_queues();
    map_queue();
    ck_assert_int_eq(wait_for_key_of(0), 1);
    ck_assert_int_eq(wait_for_key_of(1), _i < 2 ? 2 : 1); /* another key would lack the permission, too */
}
END_TEST

/* The callback returns only after the mapping has been created and the engine has run. */
START_TEST(test_the_engine_does_not_wait_for_a_callback_that_blocks)
{
    provider.is_held = 1;
    connect_queues();
    map_queue();
    step();
    ck_assert_int_eq(fake_count(&fake, "", "", NULL), 0);
    provider.is_held = 0;
    ck_assert_int_eq(wait_for_key_of(0), 1);
}
END_TEST

static void copy_settings(void *user, const char *data, size_t len)
{
    snprintf(user, 2000, "%.*s", (int)len, data);
}

START_TEST(test_a_failure_of_the_callback_is_shown_by_the_mapping_and_retried)
{
    char settings[2000] = "";
    const char *uuid;

    provider.n_failures = 1000;
    connect_queues();
    uuid = li_mapping_get_uuid(map_queue());
    for (; !strstr(settings, "No AWS credentials: the application's callback failed: the vault is sealed"); step())
        li_mapping_settings(w.engine, uuid, LI_Z, copy_settings, settings);
    provider.n_failures = 0;
    ck_assert_int_ge(wait_for_key_of(0), 2);
}
END_TEST

#define KEYS(id) "aws_access_key_id = " id "\naws_secret_access_key = s\n"

static const struct {
    const char *text, *wanted, *key; /* key NULL: the file is refused */
} files[] = {
    { "[a]\n" KEYS("A") "[default]\n" KEYS("D") "[b]\n" KEYS("B"), NULL, "D" },
    { "[a]\n" KEYS("A") "[default]\n" KEYS("D") "[b]\n" KEYS("B"), "b", "B" },
    { "[a]\n" KEYS("A") "[default]\n" KEYS("D"), "missing", "D" },
    { "# keys: old\n\n[a]\n" KEYS("A") "[b]\n" KEYS("B"), "", "A" },
    { KEYS("A") "[b]\n" KEYS("B"), NULL, "A" },
    { "[ default ] ; ours\r\n  AWS_ACCESS_KEY_ID=D # new\r\n  aws_secret_access_key : s", NULL, "D" },
    { "[default]\n" KEYS("D") "s3 =\n  aws_access_key_id = NESTED\n;aws_access_key_id = OLD\n", NULL, "D" },
    { "[default]\naws_access_key_id = D\n[b]\n" KEYS("B"), NULL, NULL },
    { "[default]\raws_access_key_id\xC2\xA0= D\xC2\xA0\raws_secret_access_key = s\xC2\xA0# new\r", NULL, "D" },
    { "[DEFAULT]\n" KEYS("A") "[b]\naws_access_key_id = B\n", "b", "B" },
    { "", NULL, NULL },
};

START_TEST(test_a_credentials_file_gives_the_wanted_or_the_default_or_the_first_profile)
{
    lii_profile_keys keys;

    ck_assert_int_eq(lii_profile_choose_keys(files[_i].text, files[_i].wanted, &keys), files[_i].key != NULL);
    ck_assert(!files[_i].key || (lii_slice_is(keys.key, files[_i].key) && lii_slice_is(keys.secret, "s")));
}
END_TEST

START_TEST(test_only_the_name_of_a_region_becomes_part_of_a_host_name)
{
    static const char *const wrong[] = {
        "", "s3", "s3-us-west-2", "us-east", "us-east-1a", "us-east-1.example.com/", "us-gov-west", "US-EAST-1"
    };
    size_t i;

    for (i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        ck_assert_msg(!lii_aws_partition_of(wrong[i]), "%s", wrong[i]);
    ck_assert_str_eq(lii_aws_partition_of("ap-southeast-7")->name, "aws");
}
END_TEST

/* As botocore 1.45 has them. tests/integration/aws/aws_config.py compares the other services with it. */
static const struct {
    const char *service, *region;
    uint32_t variant;
    const char *url;
} hosts[] = {
    { "kafka", "eu-west-1", LII_AWS_FIPS | LII_AWS_DUAL_STACK, "https://kafka-api-fips.eu-west-1.api.aws" },
    { "kafka", "us-gov-west-1", LII_AWS_FIPS, "https://kafka.us-gov-west-1.amazonaws.com" },
    { "secretsmanager", "eu-west-1", LII_AWS_DUAL_STACK, "https://secretsmanager.eu-west-1.amazonaws.com" },
    { "secretsmanager", "us-gov-west-1", LII_AWS_FIPS, "https://secretsmanager-fips.us-gov-west-1.amazonaws.com" },
    { "sqs", "eu-isoe-west-1", LII_AWS_DUAL_STACK, "" },
};

START_TEST(test_fips_and_dual_stack_endpoints_have_their_own_host_names)
{
    lii_aws_endpoint endpoint = { .service = (char *)(uintptr_t)hosts[_i].service, .variant = hosts[_i].variant };
    char url[LII_AWS_URL], why[LII_AWS_MESSAGE];

    lii_aws_base_url(&endpoint, hosts[_i].region, url, why);
    ck_assert_str_eq(url, hosts[_i].url);
}
END_TEST

Suite *suite_aws_credentials(void);
Suite *suite_aws_credentials(void)
{
    Suite *s = suite_create("aws_credentials");
    TCase *t = tcase_create("callback");

    tcase_add_checked_fixture(t, setup, teardown);
    tcase_add_test(t, test_a_key_is_renewed_before_it_expires);
    tcase_add_loop_test(t, test_a_rejected_key_is_not_used_again, 0, 3);
    tcase_add_test(t, test_the_engine_does_not_wait_for_a_callback_that_blocks);
    tcase_add_test(t, test_a_failure_of_the_callback_is_shown_by_the_mapping_and_retried);
    suite_add_tcase(s, t);
    t = tcase_create("formats");
    tcase_add_loop_test(t, test_a_credentials_file_gives_the_wanted_or_the_default_or_the_first_profile, 0,
                        sizeof files / sizeof files[0]);
    tcase_add_test(t, test_only_the_name_of_a_region_becomes_part_of_a_host_name);
    tcase_add_loop_test(t, test_fips_and_dual_stack_endpoints_have_their_own_host_names, 0,
                        sizeof hosts / sizeof hosts[0]);
    suite_add_tcase(s, t);
    return s;
}

/* test_mongo_faults.c - change streams of DocumentDB: what a MongoDB server cannot be made to do, and what needs
 * none. */
#define TIMEOUT_MS 30000
#include "support/mongo_stage.h"
#include "support/mongo_help.h"

static mongo there;

static void set_up(void)
{
    memset(&f, 0, sizeof f);
    li_error_init(&err, sizeof err);
    mongo_begin(&there);
    stored_new();
    live(there.uri, NULL);
}

static void tear_down(void)
{
    world_free(&w);
    stored_end();
    mongo_finish(&there);
}

static void insert(int from, int to)
{
    for (; from < to; from++)
        mongo_insert(&there, from);
}

START_TEST(test_gs_33_a_server_that_refuses_and_breaks_off_loses_nothing)
{
    li_mapping_info info = { .size = sizeof info };

    insert(0, 3);
    __atomic_store_n(&there.refuse, 18, __ATOMIC_RELEASE);
    ck_assert_msg(map("{\"DatabaseName\":\"shop\"}", LI_POSITION_TRIM_HORIZON, 0) == LI_OK, "%s", err.text);
    wait_for(&there.n_watched, 2);
    ck_assert_int_eq(li_mapping_describe(w.engine, uuid, LI_Z, &info), LI_OK);
    ck_assert_str_eq(info.state, "Enabled");
    __atomic_store_n(&there.refuse, 0, __ATOMIC_RELEASE);
    check_ids(0, 3);
    __atomic_store_n(&there.cuts, 2, __ATOMIC_RELEASE);
    insert(3, 6);
    check_ids(0, 6);
}
END_TEST

START_TEST(test_esm_321_a_server_that_does_not_answer_at_first_is_still_read_from_its_oldest_change)
{
    insert(0, 10);
    there.first = 5;
    __atomic_store_n(&there.cuts, 3, __ATOMIC_RELEASE);
    ck_assert_msg(map("{\"DatabaseName\":\"shop\"}", LI_POSITION_TRIM_HORIZON, 0) == LI_OK, "%s", err.text);
    check_ids(5, 10);
}
END_TEST

START_TEST(test_esm_321_a_server_that_forgets_its_oldest_change_before_it_is_read_has_another_one)
{
    insert(0, 10);
    there.forgets = 2;
    ck_assert_msg(map("{\"DatabaseName\":\"shop\"}", LI_POSITION_TRIM_HORIZON, 0) == LI_OK, "%s", err.text);
    check_ids(2, 10);
}
END_TEST

START_TEST(test_esm_321_an_oplog_that_is_truncated_during_the_search_for_its_start_is_read_again)
{
    insert(0, 10);
    there.truncations = 2;
    ck_assert_msg(map("{\"DatabaseName\":\"shop\"}", LI_POSITION_TRIM_HORIZON, 0) == LI_OK, "%s", err.text);
    check_ids(2, 10);
}
END_TEST

START_TEST(test_a_server_that_was_restored_from_a_backup_is_read_from_the_time_of_the_checkpoint)
{
    insert(0, 3);
    ck_assert_msg(map("{\"DatabaseName\":\"shop\"}", LI_POSITION_TRIM_HORIZON, 0) == LI_OK, "%s", err.text);
    check_ids(0, 3);
    go_on();
    world_free(&w);
    pthread_mutex_lock(&there.lock);
    bson_destroy(there.changes[--there.n]);
    pthread_mutex_unlock(&there.lock);
    __atomic_store_n(&there.lost_token, 3, __ATOMIC_RELEASE);
    insert(3, 6);
    live(there.uri, NULL);
    check_ids(0, 6);
}
END_TEST

static void copy_settings(void *user, const char *data, size_t len)
{
    snprintf(user, 2000, "%.*s", (int)len, data);
}

static void wait_until_shown(const char *part)
{
    char settings[2000] = "";

    for (; !strstr(settings, part); go_on())
        li_mapping_settings(w.engine, uuid, LI_Z, copy_settings, settings);
}

START_TEST(test_a_login_that_cannot_read_a_wrapped_oplog_is_told_so_and_starts_when_it_can)
{
    insert(0, 10);
    there.first = 5;
    there.hides_log = 1;
    ck_assert_msg(map("{\"DatabaseName\":\"shop\"}", LI_POSITION_TRIM_HORIZON, 0) == LI_OK, "%s", err.text);
    wait_until_shown("find on local.oplog.rs");
    world_free(&w);
    live(there.uri, NULL);
    wait_until_shown("find on local.oplog.rs");
    pthread_mutex_lock(&there.lock);
    there.hides_log = 0;
    pthread_mutex_unlock(&there.lock);
    check_ids(5, 10);
}
END_TEST

START_TEST(test_esm_163_a_server_that_has_forgotten_the_position_disables_the_mapping)
{
    li_mapping_info info = { .size = sizeof info };

    insert(0, 10);
    there.first = 5;
    ck_assert_int_eq(map("{\"DatabaseName\":\"shop\"}", LI_POSITION_TIME, MONGO_BEGAN * UINT64_C(1000)), LI_OK);
    while (li_mapping_describe(w.engine, uuid, LI_Z, &info) != LI_OK || strcmp(info.state, "Disabled") != 0)
        go_on();
    check_contains(info.reason, "no longer contains the resume position;");
}
END_TEST

START_TEST(test_a_scan_may_outlast_the_timeout_while_the_server_answers_a_ping)
{
    char uri[200];

    insert(0, 3);
    there.scan_ms = 300;
    snprintf(uri, sizeof uri, "%s/?socketTimeoutMS=200", there.uri);
    world_free(&w);
    live(uri, NULL);
    ck_assert_msg(map("{\"DatabaseName\":\"shop\"}", LI_POSITION_TRIM_HORIZON, 0) == LI_OK, "%s", err.text);
    check_ids(0, 3);
}
END_TEST

START_TEST(test_latest_is_refused_without_a_store)
{
    li_endpoint place = { .size = sizeof place, .service = li_z("docdb"), .target = li_z("arn:aws:docdb:") };

    place.uri = li_z(there.uri);
    world_free(&w);
    world_new(&w);
    add_function(w.engine, "see", see, NULL);
    ck_assert_int_eq(li_engine_connect(w.engine, li_part_mongo(), &place, 1, NULL), LI_OK);
    ck_assert_int_eq(map("{\"DatabaseName\":\"shop\"}", LI_POSITION_LATEST, 0), LI_E_INVALID);
    check_contains(err.text, "needs a store");
    ck_assert_int_eq(map("{\"DatabaseName\":\"shop\"}", LI_POSITION_TRIM_HORIZON, 0), LI_OK);
}
END_TEST

START_TEST(test_a_server_that_breaks_every_connection_is_reported_as_not_responding)
{
    li_mapping_info info = { .size = sizeof info };

    __atomic_store_n(&there.cuts, 100000, __ATOMIC_RELEASE);
    ck_assert_msg(map("{\"DatabaseName\":\"shop\"}", LI_POSITION_TRIM_HORIZON, 0) == LI_OK, "%s", err.text);
    while (li_mapping_describe(w.engine, uuid, LI_Z, &info) != LI_OK || !strstr(info.reason, "the server"))
        go_on();
    ck_assert_str_eq(info.reason, "the server does not respond");
}
END_TEST

START_TEST(test_esm_163_error_136_is_retried_if_change_streams_are_not_enabled_yet)
{
    li_mapping_info info = { .size = sizeof info };

    insert(0, 3);
    __atomic_store_n(&there.refuse, 136, __ATOMIC_RELEASE);
    ck_assert_msg(map("{\"DatabaseName\":\"shop\"}", LI_POSITION_TRIM_HORIZON, 0) == LI_OK, "%s", err.text);
    wait_until_shown("Change streams are not enabled yet");
    __atomic_store_n(&there.refuse, 0, __ATOMIC_RELEASE);
    check_ids(0, 3);
    __atomic_store_n(&there.refuse, -136, __ATOMIC_RELEASE);
    while (li_mapping_describe(w.engine, uuid, LI_Z, &info) != LI_OK || strcmp(info.state, "Disabled") != 0)
        go_on();
    check_contains(info.reason, "no longer contains the resume position;");
}
END_TEST

START_TEST(test_esm_41_esm_164_what_cannot_be_right_is_refused_at_once_and_no_password_is_told)
{
    static const struct {
        const char *uri, *text;
    } places[] = {
        { "http://127.0.0.1:1", "must be a URI such as mongodb://" },
        { "mongodb://me:hush:hush@", "must be a URI such as mongodb://" },
    };
    static const struct {
        const char *config, *text;
    } rows[] = {
        { "{}", "DatabaseName must be a name of 1 to 63 bytes" },
        { "{\"DatabaseName\":\"\"}", "DatabaseName must be a name of 1 to 63 bytes" },
        { "{\"DatabaseName\":\"d\",\"CollectionName\":\"0123456789012345678901234567890123456789012345678901234567\"}",
          "CollectionName must be at most 57 bytes" },
        { "{\"DatabaseName\":\"d\",\"FullDocument\":\"yes\"}", "FullDocument must be UpdateLookup or Default" },
    };
    li_endpoint place = { .size = sizeof place, .service = li_z("docdb"), .target = li_z("arn:aws:rds:") };
    size_t i;

    for (i = 0; i < sizeof places / sizeof places[0]; i++) {
        place.uri = li_z(places[i].uri);
        ck_assert_int_eq(li_engine_connect(w.engine, li_part_mongo(), &place, 1, &err), LI_E_INVALID);
        check_contains(err.text, places[i].text);
        ck_assert_ptr_null(strstr(err.text, "hush"));
    }
    for (i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        ck_assert_int_eq(map(rows[i].config, LI_POSITION_LATEST, 0), LI_E_VALIDATION);
        check_contains(err.text, rows[i].text);
    }
}
END_TEST

Suite *suite_mongo_faults(void);
Suite *suite_mongo_faults(void)
{
    Suite *s = suite_create("mongo_faults");
    TCase *t = tcase_create("streams");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_test(t, test_gs_33_a_server_that_refuses_and_breaks_off_loses_nothing);
    tcase_add_test(t, test_esm_321_a_server_that_does_not_answer_at_first_is_still_read_from_its_oldest_change);
    tcase_add_test(t, test_esm_321_an_oplog_that_is_truncated_during_the_search_for_its_start_is_read_again);
    tcase_add_test(t, test_esm_321_a_server_that_forgets_its_oldest_change_before_it_is_read_has_another_one);
    tcase_add_test(t, test_esm_163_a_server_that_has_forgotten_the_position_disables_the_mapping);
    tcase_add_test(t, test_a_login_that_cannot_read_a_wrapped_oplog_is_told_so_and_starts_when_it_can);
    tcase_add_test(t, test_a_scan_may_outlast_the_timeout_while_the_server_answers_a_ping);
    tcase_add_test(t, test_latest_is_refused_without_a_store);
    tcase_add_test(t, test_esm_163_error_136_is_retried_if_change_streams_are_not_enabled_yet);
    tcase_add_test(t, test_esm_41_esm_164_what_cannot_be_right_is_refused_at_once_and_no_password_is_told);
    tcase_add_test(t, test_a_server_that_breaks_every_connection_is_reported_as_not_responding);
    tcase_add_test(t, test_a_server_that_was_restored_from_a_backup_is_read_from_the_time_of_the_checkpoint);
    suite_add_tcase(s, t);
    return s;
}

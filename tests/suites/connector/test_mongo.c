/* test_mongo.c - change streams of DocumentDB as event sources, on a MongoDB server. What that cannot be made to do is
 * in test_mongo_faults.c; 10,000 documents, kills and restarts are `make check-brokers KIND=mongodb`. */
#define TIMEOUT_MS 30000
#include <lambdainvoke/contract.h>

#include "support/api_help.h"
#include "support/contracts.h"
#include "support/mongo_stage.h"
#include "support/mongod.h"
#include "support/same_records.h"
#include "support/wait.h"
#include "contract/patient_run.h"

static mongod there;
static char shop[40], orders[200]; /* each test has a database of its own, and a mapping of one collection of it */

static void set_up(void)
{
    static int n;

    memset(&f, 0, sizeof f);
    li_error_init(&err, sizeof err);
    snprintf(shop, sizeof shop, "shop%dn%d", (int)getpid(), n++);
    snprintf(orders, sizeof orders, "{\"DatabaseName\":\"%s\",\"CollectionName\":\"orders\"}", shop);
    mongod_connect(&there);
    stored_new();
    live(there.uri, NULL);
}

static void tear_down(void)
{
    world_free(&w);
    stored_end();
    mongod_leave(&there);
}

static void restart(void)
{
    world_free(&w);
    live(there.uri, NULL);
}

static void must_map(int32_t position, uint64_t position_ms)
{
    ck_assert_msg(map(orders, position, position_ms) == LI_OK, "%s", err.text);
}

static void insert_text(int id, const char *text)
{
    ck_assert(mongod_do(
        &there, shop,
        BCON_NEW("insert", "orders", "documents", "[", "{", "_id", BCON_INT32(id), "text", BCON_UTF8(text), "}", "]")));
}

static void insert(int from, int to)
{
    for (; from < to; from++)
        insert_text(from, "x");
}

START_TEST(test_esm_160_esm_161_esm_320_the_event_has_each_change_as_extended_json_in_order)
{
    char shape[300];
    const char *p;

    insert_text(1, "a \"b\"\\ c");
    insert(2, 15);
    must_map(LI_POSITION_TRIM_HORIZON, 0);
    wait_for(&f.runs, 1);
    check_contains(f.event, "{\"eventSourceArn\":\"" CLUSTER "\",\"events\":[{\"event\":{\"_id\":{\"_data\":\"82");
    p = strstr(f.event, "\"operationType\"");
    ck_assert_ptr_nonnull(p);
    check_contains(p, "\"operationType\":\"insert\",\"clusterTime\":{\"$timestamp\":{\"t\":");
    snprintf(
        shape, sizeof shape,
        "\"fullDocument\":{\"_id\":1,\"text\":\"a \\\"b\\\"\\\\ c\"},\"ns\":{\"db\":\"%s\",\"coll\":\"orders\"},\"documentKey\":{\"_id\":1}}},{\"event\":",
        shop);
    check_contains(p, shape);
    ck_assert_str_eq(f.event + strlen(f.event) - 31, "}}}],\"eventSource\":\"aws:docdb\"}");
    check_ids(1, 15);
    ck_assert_int_eq(f.runs, 2); /* of ten, and of four */
}
END_TEST

static int32_t fail_second_run(li_invocation *invocation, const li_batch_record *record, void *user)
{
    static const char before_id[] = "\"fullDocument\":{\"_id\":";

    (void)user;
    if (++f.runs == 2)
        return li_batch_fail(invocation, record, "as told");
    f.ids[f.n++] = atoi(strstr(record->value.ptr, before_id) + strlen(before_id));
    return LI_DONE;
}

static int32_t read_records(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    ck_assert_pstr_eq(same_records_differ(invocation, SAME_BUT_ATTEMPT), NULL);
    return li_batch_each(invocation, fail_second_run, user);
}

START_TEST(test_records_equal_those_of_the_event_and_a_failed_one_comes_again)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    char properties[300];

    snprintf(properties, sizeof properties, "{\"DocumentDBEventSourceConfig\":%s}", orders);
    spec.source_arn = li_z(CLUSTER);
    spec.function = li_z("records");
    spec.properties = li_z(properties);
    spec.position = LI_POSITION_TRIM_HORIZON;
    spec.response_types = LI_MAPPING_REPORT_BATCH_ITEM_FAILURES;
    add_function(w.engine, "records", read_records, NULL);
    ck_assert_int_eq(same_records_register(w.engine), LI_OK);
    insert_text(1, "a \"b\"\\ c");
    insert(2, 15);
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    check_ids(1, 15);
}
END_TEST

START_TEST(test_esm_163_a_batch_that_fails_comes_again_until_it_succeeds)
{
    f.fail_times = 4;
    insert(0, 5);
    must_map(LI_POSITION_TRIM_HORIZON, 0);
    check_ids(0, 5);
    ck_assert_int_eq(f.runs, 5);
}
END_TEST

/* The begin of a second of the server's, as times of changes are whole seconds: what comes now is later. The engine's
 * clock follows. */
static uint64_t next_second_ms(void)
{
    uint64_t now_ms = (uint64_t)time(NULL) * 1000 + 1000;

    WAIT_WHILE((uint64_t)time(NULL) * 1000 < now_ms)
        poll(NULL, 0, 10);
    ck_assert_int_eq(li_clock_advance(w.clock, (now_ms - li_engine_now_ms(w.engine)) * LI_MS_NS, NULL), LI_OK);
    return now_ms;
}

START_TEST(test_esm_162_a_mapping_begins_at_its_position_and_goes_on_behind_its_last_batch)
{
    insert(0, 3);
    if (_i == 0)
        must_map(LI_POSITION_LATEST, 0);
    else
        must_map(LI_POSITION_TIME, next_second_ms());
    insert(3, 6);
    check_ids(3, 6);
    go_on();
    restart();
    f.n = 0;
    insert(6, 9);
    check_ids(6, 9);
}
END_TEST

START_TEST(test_esm_164_a_mapping_is_of_a_collection_or_a_database_and_may_ask_for_whole_documents)
{
    static const struct {
        const char *more, *says;
    } rows[] = {
        { ",\"FullDocument\":\"UpdateLookup\"", "\"fullDocument\":{\"_id\":1,\"text\":\"new\"}" },
        { "", "\"updateDescription\":{\"updatedFields\":{\"text\":\"new\"},\"removedFields\":[]" },
        { ",\"CollectionName\":\"others\"", "\"coll\":\"others\"" },
    };
    char config[200];

    insert(1, 2);
    snprintf(config, sizeof config, "{\"DatabaseName\":\"%s\"%s}", shop, rows[_i].more);
    ck_assert_msg(map(config, LI_POSITION_LATEST, 0) == LI_OK, "%s", err.text);
    ck_assert(mongod_do(&there, shop,
                        BCON_NEW("update", "orders", "updates", "[", "{", "q", "{", "_id", BCON_INT32(1), "}", "u", "{",
                                 "$set", "{", "text", "new", "}", "}", "}", "]")));
    ck_assert(mongod_do(&there, shop, BCON_NEW("insert", "others", "documents", "[", "{", "}", "]")));
    ck_assert(
        mongod_do(&there, shop,
                  BCON_NEW("delete", "others", "deletes", "[", "{", "q", "{", "}", "limit", BCON_INT32(0), "}", "]")));
    while (!strstr(f.event, "\"operationType\":\"delete\""))
        wait_for(&f.runs, f.runs + 1);
    check_contains(f.event, rows[_i].says);
    ck_assert_int_eq(strstr(f.event, "\"coll\":\"orders\"") != NULL, _i < 2);
}
END_TEST

/* Returns the time of the oplog's oldest entry, or 0 if the server deleted that entry during the query. */
static time_t oldest(void)
{
    enum { CAPPED_POSITION_LOST = 136 };
    mongoc_collection_t *log = mongoc_client_get_collection(there.client, "local", "oplog.rs");
    bson_t *first = BCON_NEW("sort", "{", "$natural", BCON_INT32(1), "}", "limit", BCON_INT64(1)),
           all = BSON_INITIALIZER;
    mongoc_cursor_t *found = mongoc_collection_find_with_opts(log, &all, first, NULL);
    uint32_t seconds = 0, increment;
    const bson_t *entry;
    bson_error_t error = { 0 };
    bson_iter_t at;

    if (mongoc_cursor_next(found, &entry) && bson_iter_init_find(&at, entry, "ts"))
        bson_iter_timestamp(&at, &seconds, &increment);
    else
        ck_assert_msg(mongoc_cursor_error(found, &error) && error.code == CAPPED_POSITION_LOST,
                      "the oplog cannot be read: %s", error.message);
    mongoc_cursor_destroy(found);
    bson_destroy(first);
    mongoc_collection_destroy(log);
    return (time_t)seconds;
}

/* All that has happened until now. The server lets go of it after its next checkpoint, once its log is full. */
static void forget(void)
{
    char *large = malloc(2000001);
    time_t now = time(NULL);

    memset(large, 'x', 2000000);
    large[2000000] = '\0';
    while (oldest() <= now)
        ck_assert(mongod_do(&there, "other",
                            BCON_NEW("insert", "large", "documents", "[", "{", "text", BCON_UTF8(large), "}", "]")));
    free(large);
}

START_TEST(test_esm_163_lost_history_disables_the_mapping_with_its_reason)
{
    li_api_options options = LI_API_OPTIONS_INIT;
    li_mapping_info info = { .size = sizeof info };
    char target[100];

    must_map(LI_POSITION_LATEST, 0);
    insert(0, 3);
    check_ids(0, 3);
    go_on();
    world_free(&w);
    insert(3, 4);
    forget();
    live(there.uri, NULL);
    while (li_mapping_describe(w.engine, uuid, LI_Z, &info) != LI_OK || strcmp(info.state, "Disabled") != 0)
        go_on();
    check_contains(info.reason, "no longer contains the resume position;");
    ck_assert_int_eq(f.n, 3);
    ck_assert_uint_eq(info.dropped, 1);
    ck_assert_int_eq(li_api_new(w.engine, &options, &api), LI_OK);
    snprintf(target, sizeof target, "/2015-03-31/event-source-mappings/%s", uuid);
    ASK("GET", target, NULL, 200,
        "\"State\":\"Disabled\",\"StateTransitionReason\":\"the change stream no longer contains");
    ck_assert_int_eq(li_api_free(api), LI_OK);
}
END_TEST

START_TEST(test_esm_321_trim_horizon_is_the_oldest_change_that_there_is_and_a_dropped_collection_ends_no_mapping)
{
    insert(0, 2);
    forget();
    insert(5, 10);
    must_map(LI_POSITION_TRIM_HORIZON, 0);
    check_ids(5, 10);
    ck_assert(mongod_do(&there, shop, BCON_NEW("drop", "orders")));
    while (!strstr(f.event, "\"operationType\":\"invalidate\""))
        go_on();
    insert(11, 12);
    wait_for(&f.n, 6);
    ck_assert_int_eq(f.ids[5], 11);
}
END_TEST

static li_mapping_info described(void)
{
    li_mapping_info info = { .size = sizeof info };

    ck_assert_int_eq(li_mapping_describe(w.engine, uuid, LI_Z, &info), LI_OK);
    return info;
}

/* An event that no function could be given would block the stream for ever. */
START_TEST(test_esm_52_a_change_that_is_larger_than_an_event_may_be_is_left_out)
{
    char *large = malloc(7000000);

    memset(large, 'x', 7000000);
    large[6999999] = '\0';
    must_map(LI_POSITION_LATEST, 0);
    insert(0, 1);
    insert_text(99, large);
    insert(1, 2);
    free(large);
    check_ids(0, 2);
    ck_assert_uint_eq(described().dropped, 1);
}
END_TEST

/* UpdateLookup doubles the text. The mapping reads all changes at once, because they happen while it is down. */
START_TEST(test_esm_52_an_event_that_the_server_cannot_send_is_skipped_alone)
{
    char *large = calloc(1, 9000001);

    memset(large, 'x', 9000000);
    insert(99, 100);
    snprintf(orders, sizeof orders, "{\"DatabaseName\":\"%s\",\"FullDocument\":\"UpdateLookup\"}", shop);
    must_map(LI_POSITION_LATEST, 0);
    insert(0, 1);
    check_ids(0, 1);
    go_on();
    world_free(&w);
    insert(1, 3);
    ck_assert(mongod_do(&there, shop,
                        BCON_NEW("update", "orders", "updates", "[", "{", "q", "{", "_id", BCON_INT32(99), "}", "u",
                                 "{", "$set", "{", "text", BCON_UTF8(large), "}", "}", "}", "]")));
    insert(3, 5);
    free(large);
    live(there.uri, NULL);
    check_ids(0, 5);
    ck_assert_uint_eq(described().dropped, 1);
}
END_TEST

START_TEST(test_invalid_utf_8_is_repaired_or_skipped_and_the_stream_goes_on)
{
    must_map(LI_POSITION_LATEST, 0);
    ck_assert(mongod_do(&there, shop,
                        BCON_NEW("insert", "orders", "documents", "[", "{", "_id", BCON_INT32(99), "code",
                                 BCON_CODE("\xe9"), "}", "]")));
    ck_assert(mongod_do(&there, shop,
                        BCON_NEW("insert", "orders", "documents", "[", "{", "_id", BCON_INT32(0), "n\xff", "[",
                                 "caf\xe9", BCON_INT32(7), "]", "}", "]")));
    check_ids(0, 1);
    check_contains(f.event, "{\"_id\":0,\"n\xef\xbf\xbd\":[\"caf\xef\xbf\xbd\",7]}");
    ck_assert_uint_eq(described().dropped, 1);
    ck_assert_uint_eq(described().warnings, 1);
}
END_TEST

static void keep_lag(void *lag, const li_partition_progress *progress)
{
    *(int64_t *)lag = progress->lag;
}

static void wait_for_lag(int64_t expected)
{
    for (int64_t lag = -2; lag != expected; go_on())
        ck_assert_int_eq(li_mapping_progress(w.engine, uuid, LI_Z, keep_lag, &lag, NULL), LI_OK);
}

START_TEST(test_the_lag_is_known_while_the_mapping_reads_at_the_end)
{
    f.fail_times = 1000000;
    must_map(LI_POSITION_LATEST, 0);
    wait_for_lag(0);
    insert(0, 3);
    wait_for_lag(3);
    insert(3, 30);
    wait_for_lag(-1);
}
END_TEST

START_TEST(test_a_warning_of_libmongoc_reaches_the_mapping)
{
    char uri[200];

    snprintf(uri, sizeof uri, "mongodb://localhost:%d/?tls=true&tlsCAFile=%s/missing", there.port, there.dir);
    world_free(&w);
    live(uri, NULL);
    must_map(LI_POSITION_TRIM_HORIZON, 0);
    while (described().warnings == 0)
        go_on();
}
END_TEST

/* ---- who may read, and who is believed */

static void see_line(void *user, const li_journal_line *line)
{
    __atomic_fetch_add((int *)user, strcmp(line->why, "EVENT_SOURCE_AUTHN_ERROR") == 0, __ATOMIC_RELEASE);
    ck_assert_ptr_null(strstr(line->why, "hush"));
}

static void see_no_secret(void *user, const char *settings, size_t len)
{
    (void)user;
    ck_assert_ptr_null(memmem(settings, len, "hush", 4));
}

START_TEST(test_esm_20_esm_164_esm_247_the_keys_of_the_place_are_user_and_password_and_a_refusal_is_told)
{
    char uri[200];
    static int n; /* the listener still counts in tear_down */

    mongod_do(&there, "admin", BCON_NEW("createUser", "me", "pwd", "hush", "roles", "[", "readAnyDatabase", "]"));
    world_free(&w);
    live(there.uri, "me");
    must_map(LI_POSITION_LATEST, 0);
    insert(0, 1);
    check_ids(0, 1);
    ck_assert_int_eq(li_mapping_settings(w.engine, uuid, LI_Z, see_no_secret, NULL), LI_OK);
    world_free(&w);
    snprintf(uri, sizeof uri, "mongodb://me:hush@%s", there.uri + 10);
    live(uri, "you"); /* who stands in the URI goes before the keys */
    must_map(LI_POSITION_LATEST, 0);
    insert(1, 2);
    check_ids(0, 2);
    world_free(&w);
    live(there.uri, "you");
    ck_assert_int_eq(li_journal_listen(w.engine, see_line, &n), LI_OK);
    wait_for(&n, 1);
}
END_TEST

/* The certificate of the server is for localhost, and signed by itself. */
START_TEST(test_esm_148_a_server_whose_certificate_does_not_fit_is_not_read)
{
    static const struct {
        const char *host, *trusted;
    } rows[] = { { "localhost", "localhost" }, { "127.0.0.1", "localhost" }, { "localhost", "other.example" } };
    char uri[400], other[200], key[200];
    static int n; /* the listener still counts in tear_down */

    ck_assert(make_certificate(there.dir, "other.example", other, key));
    snprintf(uri, sizeof uri, "mongodb://%s:%d/?tls=true&tlsCAFile=%s/%s.crt", rows[_i].host, there.port, there.dir,
             rows[_i].trusted);
    world_free(&w);
    live(uri, NULL);
    ck_assert_int_eq(li_journal_listen(w.engine, see_line, &n), LI_OK);
    insert(0, 1);
    must_map(LI_POSITION_TRIM_HORIZON, 0);
    if (_i == 0)
        check_ids(0, 1);
    else
        wait_for(&n, 1);
    ck_assert_int_eq(f.n, _i == 0);
}
END_TEST

START_TEST(test_esm_41_an_update_of_a_change_stream_changes_full_document_alone)
{
    li_api_options options = LI_API_OPTIONS_INIT;
    char target[100], says[300];

    must_map(LI_POSITION_LATEST, 0);
    ck_assert_int_eq(li_api_new(w.engine, &options, &api), LI_OK);
    snprintf(target, sizeof target, "/2015-03-31/event-source-mappings/%s", uuid);
    ASK("PUT", target,
        "{\"DocumentDBEventSourceConfig\":{\"DatabaseName\":\"shop\",\"FullDocument\":\"UpdateLookup\"}}", 400,
        "Invalid parameters: databaseName");
    snprintf(
        says, sizeof says,
        "\"DocumentDBEventSourceConfig\":{\"DatabaseName\":\"%s\",\"CollectionName\":\"orders\",\"FullDocument\":\"UpdateLookup\"}",
        shop);
    ASK("PUT", target, "{\"DocumentDBEventSourceConfig\":{\"FullDocument\":\"UpdateLookup\"}}", 202, says);
    ck_assert_int_eq(li_api_free(api), LI_OK);
}
END_TEST

/* ---- the contract. What was put is the text of a document; a source gives changes, in which it stands. */

static lii_mongo_server *server;
static li_source_ops unpacking;
static li_status (*fetch_whole)(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch);
static char texts[64][64], collection[20];

static li_status fetch_text(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    li_status status = fetch_whole(self, lane, wait_ms, fetch);
    static unsigned at;
    bson_t *change;
    bson_iter_t i, text;
    size_t k;

    for (k = 0; status == LI_OK && k < fetch->n; k++) {
        char *to = texts[at++ % 64];

        change = bson_new_from_json((const uint8_t *)fetch->items[k].data, (ssize_t)fetch->items[k].data_len, NULL);
        ck_assert(change && bson_iter_init(&i, change) && bson_iter_find_descendant(&i, "fullDocument.text", &text));
        fetch->items[k].data_len = (size_t)snprintf(to, 64, "%s", bson_iter_utf8(&text, NULL));
        fetch->items[k].data = to;
        bson_destroy(change);
    }
    return status;
}

static li_status open_source(void *user, int32_t is_new, li_source *source)
{
    static int n;
    li_status status;

    set_patience(user);
    n += is_new != 0;
    snprintf(collection, sizeof collection, "c%d", n);
    status = lii_mongo_source_make(server, li_z(CLUSTER), li_z(shop), li_z(collection), 0, source);
    ck_assert_int_eq(status, LI_OK);
    unpacking = *source->ops;
    fetch_whole = unpacking.fetch;
    unpacking.fetch = fetch_text;
    source->ops = &unpacking;
    return status;
}

static li_status put_text(void *user, const char *group, const char *data)
{
    (void)user, (void)group;
    return mongod_do(
               &there, shop,
               BCON_NEW("insert", BCON_UTF8(collection), "documents", "[", "{", "text", BCON_UTF8(data), "}", "]"))
               ? LI_OK
               : LI_E_IO;
}

static void work(void *user)
{
    (void)user;
    poll(NULL, 0, 1);
}

static uint64_t now_ms(void *user)
{
    (void)user;
    return lii_mongo_now_ms();
}

START_TEST(test_esm_360_a_change_stream_keeps_the_contract_of_sources)
{
    patient_run run = { .env = { open_source, put_text, work, NULL, now_ms, NULL, CLUSTER, 1000, 0, &run } };
    li_endpoint place = { .size = sizeof place, .service = li_z("docdb"), .uri = li_z(there.uri) };
    verdicts v;

    memset(&v, 0, sizeof v);
    ck_assert_int_eq(lii_mongo_server_new(&place, &server, &err), LI_OK);
    li_contract_init(&run.contract, NULL, note_verdict, &v);
    run.contract.n_seeds = 2;
    li_contract_source(&run.contract, &run.env);
    lii_mongo_server_free(server);
    ck_assert_str_eq(v.failed, "");
    ck_assert_str_eq(v.not_claimed, " done retry steady memory describe");
}
END_TEST

static void begin(void)
{
    ck_assert_int_eq(mongod_start(&there), 0);
}

static void end(void)
{
    mongod_end(&there);
}

Suite *suite_mongo(void);
Suite *suite_mongo(void)
{
    Suite *s = suite_create("mongo");
    TCase *t = tcase_create("streams");

    if (!mongod_find(&there) || !can_make_certificates()) {
        printf("skipped: mongo: %s is missing: make all-deps, with micromamba\n",
               can_make_certificates() ? "mongod" : "openssl");
        return s;
    }
    tcase_add_unchecked_fixture(t, begin, end);
    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_test(t, test_esm_160_esm_161_esm_320_the_event_has_each_change_as_extended_json_in_order);
    tcase_add_test(t, test_records_equal_those_of_the_event_and_a_failed_one_comes_again);
    tcase_add_test(t, test_esm_163_a_batch_that_fails_comes_again_until_it_succeeds);
    tcase_add_loop_test(t, test_esm_162_a_mapping_begins_at_its_position_and_goes_on_behind_its_last_batch, 0, 2);
    tcase_add_loop_test(t, test_esm_164_a_mapping_is_of_a_collection_or_a_database_and_may_ask_for_whole_documents, 0,
                        3);
    tcase_add_test(t, test_esm_163_lost_history_disables_the_mapping_with_its_reason);
    tcase_add_test(
        t, test_esm_321_trim_horizon_is_the_oldest_change_that_there_is_and_a_dropped_collection_ends_no_mapping);
    tcase_add_test(t, test_esm_52_a_change_that_is_larger_than_an_event_may_be_is_left_out);
    tcase_add_test(t, test_esm_20_esm_164_esm_247_the_keys_of_the_place_are_user_and_password_and_a_refusal_is_told);
    tcase_add_loop_test(t, test_esm_148_a_server_whose_certificate_does_not_fit_is_not_read, 0, 3);
    tcase_add_test(t, test_esm_41_an_update_of_a_change_stream_changes_full_document_alone);
    tcase_add_test(t, test_esm_360_a_change_stream_keeps_the_contract_of_sources);
    tcase_add_test(t, test_esm_52_an_event_that_the_server_cannot_send_is_skipped_alone);
    tcase_add_test(t, test_invalid_utf_8_is_repaired_or_skipped_and_the_stream_goes_on);
    tcase_add_test(t, test_the_lag_is_known_while_the_mapping_reads_at_the_end);
    tcase_add_test(t, test_a_warning_of_libmongoc_reaches_the_mapping);
    suite_add_tcase(s, t);
    return s;
}

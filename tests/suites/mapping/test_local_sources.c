/* test_local_sources.c - local streams, Kafka topics and FIFO queues lose nothing that they accepted: neither at their
 * limits (REL-60) nor, with the setting local_sources.store, in a restart. */
#include <lambdainvoke/sources.h>
#include <stdio.h>

#include "support/stored.h"

enum { STREAM, TOPIC, TABLE };

static const char *const record_texts[] = { "\"data\":\"dGV4dA==\"", "\"value\":\"dGV4dA==\"",
                                            "\"NewImage\":{\"id\":{\"S\":\"a\"}}" };

static world w;
static li_local_stream *stream;
static int n_succeeded, is_failing;
static char last_event[4000];

static int32_t consume(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);

    (void)environment, (void)user;
    snprintf(last_event, sizeof last_event, "%.*s", (int)len, payload);
    n_succeeded += !is_failing;
    return is_failing ? LI_FAILED : LI_DONE;
}

static void open_engine(void)
{
    stored_open(&w, NULL);
    ck_assert_int_eq(li_config_set(w.engine, "local_sources.store", 1, NULL), LI_OK);
    ck_assert_int_eq(li_config_set(w.engine, "limits.local_stream_bytes", 4000, NULL), LI_OK);
    add_function(w.engine, "consume", consume, NULL);
    add_function(w.engine, "echo", echo, NULL);
}

static void restart(void)
{
    world_free(&w);
    open_engine();
}

static void set_up(void)
{
    n_succeeded = is_failing = 0;
    stored_new();
    stored_now.ops.submit = stored_submit;
    open_engine();
}

static void tear_down(void)
{
    world_free(&w);
    stored_end();
}

static void open_stream(int kind)
{
    li_local_stream_options o = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_local_table_options table = LI_LOCAL_TABLE_OPTIONS_INIT;

    o.name = table.name = li_z("s");
    table.partition_key = li_z("id");
    if (kind == TABLE)
        ck_assert_int_eq(li_local_table_new(w.engine, &table, &stream, NULL), LI_OK);
    else
        ck_assert_int_eq((kind == TOPIC ? li_local_log_new : li_local_stream_new)(w.engine, &o, &stream, NULL), LI_OK);
}

static li_status put(int kind)
{
    li_local_change change = LI_LOCAL_CHANGE_INIT;

    change.new_image = li_z("{\"id\":{\"S\":\"a\"}}");
    if (kind == TABLE)
        return li_local_table_put(stream, &change, NULL);
    return kind == TOPIC ? li_local_log_put(stream, 0, NULL, 0, "text", 4, NULL)
                         : li_local_stream_put(stream, "key", 3, "text", 4, NULL);
}

static int fill(int kind)
{
    li_status status;
    int n = 0;

    while ((status = put(kind)) == LI_OK)
        ck_assert_int_lt(++n, 100);
    ck_assert_int_eq(status, LI_E_FULL);
    return n;
}

static void map(const char *function, const char *arn, int32_t position)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_error err = LI_ERROR_INIT;

    spec.function = li_z(function);
    spec.source_arn = li_z(arn);
    spec.batch_size = 1;
    spec.position = position;
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
}

static void take_info(void *info, const li_local_stream_info *found)
{
    *(li_local_stream_info *)info = *found;
}

static li_local_stream_info describe(void)
{
    li_local_stream_info info;

    ck_assert_uint_eq(li_local_stream_each(w.engine, take_info, &info), 1);
    return info;
}

START_TEST(test_rel_60_a_full_stream_refuses_records_until_all_mappings_have_finished_some)
{
    int n, more;

    open_stream(_i);
    n = fill(_i);
    ck_assert_int_gt(n, 2);
    is_failing = 1;
    map("echo", li_local_stream_get_arn(stream), LI_POSITION_TRIM_HORIZON);
    map("consume", li_local_stream_get_arn(stream), LI_POSITION_TRIM_HORIZON);
    advance_s(&w, 5);
    /* one mapping has finished all records, and the other has only fetched them */
    ck_assert_int_eq(put(_i), LI_E_FULL);
    is_failing = 0;
    advance_s(&w, 120);
    more = fill(_i);
    ck_assert_int_ge(more, n - 1);
    advance_s(&w, 120);
    ck_assert_int_eq(n_succeeded, n + more);
}
END_TEST

START_TEST(test_a_stored_stream_delivers_each_record_once_over_restarts)
{
    int n = 0, round;

    open_stream(_i);
    map("consume", li_local_stream_get_arn(stream), LI_POSITION_LATEST);
    advance_s(&w, 1);
    for (round = 0; round < 3; round++) {
        if (_i == STREAM && round == 1)
            ck_assert_int_eq(li_local_stream_split(stream, 0), LI_OK);
        n += fill(_i);
        restart();
        open_stream(_i);
        ck_assert_uint_le(describe().n_bytes, 4000); /* the rows of trimmed records are gone */
        advance_s(&w, 120);
        ck_assert_int_eq(n_succeeded, n);
        ck_assert_uint_eq(describe().n_unread, 0);
    }
    ck_assert_uint_eq(describe().n_shards, _i == STREAM ? 2 : 1);
    check_contains(last_event, record_texts[_i]);
}
END_TEST

START_TEST(test_a_stream_does_not_change_when_the_store_fails)
{
    open_stream(STREAM);
    stored_now.writes_left = 0;
    ck_assert_int_eq(put(STREAM), LI_E_IO);
    ck_assert_int_eq(li_local_stream_split(stream, 0), LI_E_IO);
    ck_assert_uint_eq(describe().n_records, 0);
    ck_assert_uint_eq(describe().n_shards, 1);
    stored_now.writes_left = -1;
    ck_assert_int_eq(li_local_stream_split(stream, 0), LI_OK);
    ck_assert_int_eq(put(STREAM), LI_OK);
}
END_TEST

/* A queue whose dead-letter queue has room for one message. */
static li_local_queue *open_fifo(void)
{
    li_local_queue_options o = fifo_options();
    li_local_queue *queue;

    o.visibility_timeout_ms = TIMEOUT_MS;
    o.name = li_z("dead.fifo");
    o.max_messages = 1;
    ck_assert_int_eq(li_local_queue_new(w.engine, &o, NULL, NULL), LI_OK);
    o.name = li_z("q.fifo");
    o.max_messages = 10;
    o.max_receive_count = 1;
    o.dead_letter_queue = li_z("dead.fifo");
    ck_assert_int_eq(li_local_queue_new(w.engine, &o, &queue, NULL), LI_OK);
    return queue;
}

static li_local_queue *fifo(const char *name)
{
    li_local_queue *queue;

    ck_assert_int_eq(li_local_queue_find(w.engine, name, LI_Z, &queue), LI_OK);
    return queue;
}

START_TEST(test_a_stored_fifo_queue_has_its_messages_after_a_restart)
{
    const li_record_attribute attribute = { { "name", 4 }, { "String", 6 }, { "value", 5 } };
    li_local_send first = LI_LOCAL_SEND_INIT;
    li_local_message m;
    li_id id;

    first.group = li_z("g");
    first.body = li_z("first");
    first.deduplication_id = li_z("d");
    first.attributes = &attribute;
    first.n_attributes = 1;
    ck_assert_int_eq(li_local_queue_send_message(open_fifo(), &first), LI_OK);
    id = first.id;
    stored_now.writes_left = 0;
    ck_assert_int_eq(send_to_group(fifo("q.fifo"), "g", 1, NULL, 0, "refused", LI_Z), LI_E_IO);
    restart();
    stored_now.writes_left = -1;
    ck_assert_int_eq(li_local_queue_send_message(fifo("q.fifo"), &first), LI_OK); /* a duplicate */
    ck_assert_int_eq(send_to_group(fifo("q.fifo"), "g", 1, NULL, 0, "second", LI_Z), LI_OK);
    restart();
    ck_assert_uint_eq(li_local_queue_count(open_fifo()), 2);
    ck_assert_int_eq(peek_at(fifo("q.fifo"), 0, &m), LI_OK);
    ck_assert_mem_eq(&m.id, &id, sizeof id);
    check_text(m.body, m.body_len, "first");
    check_text(m.attributes[0].value.ptr, m.attributes[0].value.len, "value");
    map("consume", "arn:aws:sqs:us-east-1:000000000000:q.fifo", 0);
    advance_s(&w, 1);
    check_contains(last_event, "second");
    restart();
    ck_assert_uint_eq(li_local_queue_count(fifo("q.fifo")), 0);
}
END_TEST

START_TEST(test_rel_60_a_fifo_message_stays_when_its_dead_letter_queue_is_full)
{
    ck_assert_int_eq(send_to_group(open_fifo(), "a", 1, NULL, 0, "first", LI_Z), LI_OK);
    ck_assert_int_eq(send_to_group(fifo("q.fifo"), "b", 1, NULL, 0, "second", LI_Z), LI_OK);
    is_failing = 1;
    map("consume", "arn:aws:sqs:us-east-1:000000000000:q.fifo", 0);
    advance_s(&w, 3 * TIMEOUT_MS / 1000);
    restart();
    ck_assert_uint_eq(li_local_queue_count(fifo("dead.fifo")), 1);
    ck_assert_uint_eq(li_local_queue_count(fifo("q.fifo")), 1);
}
END_TEST

START_TEST(test_a_fifo_message_that_was_not_stored_is_no_duplicate)
{
    li_local_queue *queue = open_fifo();

    stored_now.writes_left = 0;
    ck_assert_int_eq(send_to_group(queue, "g", 1, "d", 1, "text", LI_Z), LI_E_IO);
    stored_now.writes_left = -1;
    ck_assert_int_eq(send_to_group(queue, "g", 1, "d", 1, "text", LI_Z), LI_OK);
    ck_assert_uint_eq(li_local_queue_count(queue), 1);
}
END_TEST

/* A store without submit keeps the mapping but not its queue, which the program then creates. */
START_TEST(test_a_stored_mapping_finds_a_fifo_queue_that_is_created_later)
{
    stored_now.ops.submit = NULL;
    restart();
    open_fifo();
    map("consume", "arn:aws:sqs:us-east-1:000000000000:q.fifo", 0);
    restart();
    advance_s(&w, 5);
    open_fifo();
    ck_assert_int_eq(send_to_group(fifo("q.fifo"), "g", 1, NULL, 0, "text", LI_Z), LI_OK);
    advance_s(&w, 1);
    ck_assert_int_eq(n_succeeded, 1);
}
END_TEST

/* This times out if each send compares its deduplication id with those of all earlier messages. */
START_TEST(test_filling_a_fifo_queue_is_not_quadratic)
{
    li_local_queue_options options = fifo_options();
    li_local_queue *queue;
    uint64_t i;
    char id[24];

    options.name = li_z("large.fifo");
    options.max_messages = 100000;
    world_free(&w);
    world_new(&w); /* without the store */
    ck_assert_int_eq(li_local_queue_new(w.engine, &options, &queue, NULL), LI_OK);
    for (i = 0; i < 2 * options.max_messages; i++) {
        snprintf(id, sizeof id, "%llu", (unsigned long long)(i / 2));
        if (send_to_group(queue, "g", 1, id, LI_Z, "text", LI_Z) != LI_OK)
            ck_abort_msg("send %s failed", id);
    }
    ck_assert_uint_eq(li_local_queue_count(queue), options.max_messages);
}
END_TEST

Suite *suite_local_sources(void);

Suite *suite_local_sources(void)
{
    Suite *suite = suite_create("local_sources");
    TCase *tcase = tcase_create("local_sources");

    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_add_loop_test(tcase, test_rel_60_a_full_stream_refuses_records_until_all_mappings_have_finished_some, STREAM,
                        TABLE + 1);
    tcase_add_loop_test(tcase, test_a_stored_stream_delivers_each_record_once_over_restarts, STREAM, TABLE + 1);
    tcase_add_test(tcase, test_a_stream_does_not_change_when_the_store_fails);
    tcase_add_test(tcase, test_a_stored_fifo_queue_has_its_messages_after_a_restart);
    tcase_add_test(tcase, test_rel_60_a_fifo_message_stays_when_its_dead_letter_queue_is_full);
    tcase_add_test(tcase, test_a_fifo_message_that_was_not_stored_is_no_duplicate);
    tcase_add_test(tcase, test_a_stored_mapping_finds_a_fifo_queue_that_is_created_later);
    tcase_add_test(tcase, test_filling_a_fifo_queue_is_not_quadratic);
    suite_add_tcase(suite, tcase);
    return suite;
}

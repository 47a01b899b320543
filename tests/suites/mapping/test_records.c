/* test_records.c - the functions of batch.h on the records that a mapping lends, and the dead letters of local sources. */
#define TIMEOUT_MS 30000
#include <lambdainvoke/schema.h>
#include <lambdainvoke/sources.h>
#include <poll.h>

#include "engine/extend.h"
#include "mapping/local/consumer.h"
#include "support/same_records.h"
#include "support/scarce.h"
#include "support/stored.h"
#include "support/wait.h"

enum { STANDARD, FIFO, STREAM, TOPIC, TABLE, N_KINDS };
enum { BY_BATCH_FAIL, BY_INVOCATION_FAIL, BY_RETURN, N_WAYS };

static world w;
static scarce memory;
static const li_allocator allocator = { &all_but_one_ops, &memory };

static struct {
    int kind;
    li_local_queue *queue;
    li_local_stream *stream;
    li_mapping_spec spec;
    li_handler handler;
    li_record_handler on_record;
    li_invocation *pending;
    li_batch_record sent;
    int n_failures, way; /* of the record b */
    size_t n_seen;
    char seen[200], error[300];
    uint32_t random;
} t;

static li_slice text(const char *z)
{
    return (li_slice){ z, z ? strlen(z) : 0 };
}

/* Each record is one letter, which a table has inside its JSON. */
static int32_t note_record(li_invocation *invocation, const li_batch_record *r, void *user)
{
    const char *letter = t.kind == TABLE ? strstr(r->value.ptr, "\"S\":\"") + 5 : r->value.ptr;

    (void)user;
    ck_assert_uint_lt(t.n_seen, sizeof t.seen - 1);
    t.seen[t.n_seen++] = *letter;
    if (*letter != 'b' || t.n_failures == 0)
        return LI_DONE;
    t.n_failures--;
    if (t.way == BY_BATCH_FAIL)
        li_batch_fail(invocation, r, "bad order");
    if (t.way == BY_INVOCATION_FAIL)
        li_invocation_fail(invocation, "Boom", "bad order");
    return t.way == BY_RETURN ? LI_FAILED : LI_DONE; /* the call alone must suffice */
}

static int32_t handle(li_invocation *invocation, void *environment, void *user)
{
    return t.handler ? t.handler(invocation, environment, user) : li_batch_each(invocation, t.on_record, user);
}

static void open_engine(void)
{
    stored_open(&w, &allocator);
    ck_assert_int_eq(li_config_set(w.engine, "local_sources.store", 1, NULL), LI_OK);
    ck_assert_int_eq(same_records_register(w.engine), LI_OK);
    add_function(w.engine, "f", handle, NULL);
}

static void set_up(void)
{
    memset(&t, 0, sizeof t);
    t.on_record = note_record;
    t.spec = (li_mapping_spec)LI_MAPPING_SPEC_INIT;
    t.spec.function = li_z("f");
    t.spec.response_types = LI_MAPPING_REPORT_BATCH_ITEM_FAILURES;
    memory.left = -1;
    stored_new();
    open_engine();
}

static void tear_down(void)
{
    world_free(&w);
    stored_end();
    ck_assert_int_eq(memory.live, 0);
}

static void open_source(int kind, uint32_t n_shards)
{
    li_local_queue_options queue = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_local_stream_options stream = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_local_table_options table = LI_LOCAL_TABLE_OPTIONS_INIT;

    t.kind = kind;
    queue.name = stream.name = table.name = li_z(kind == FIFO ? "s.fifo" : "s");
    queue.is_fifo = kind == FIFO;
    stream.n_shards = n_shards;
    table.partition_key = li_z("id");
    if (kind <= FIFO) {
        ck_assert_int_eq(li_local_queue_new(w.engine, &queue, &t.queue, NULL), LI_OK);
        t.spec.source_arn = li_z(kind == FIFO ? QUEUE "s.fifo" : QUEUE "s");
        return;
    }
    if (kind == TABLE)
        ck_assert_int_eq(li_local_table_new(w.engine, &table, &t.stream, NULL), LI_OK);
    else
        ck_assert_int_eq((kind == TOPIC ? li_local_log_new : li_local_stream_new)(w.engine, &stream, &t.stream, NULL),
                         LI_OK);
    t.spec.source_arn = li_z(li_local_stream_get_arn(t.stream));
    t.spec.position = LI_POSITION_TRIM_HORIZON;
}

static void start_over(int kind, uint32_t n_shards)
{
    tear_down();
    set_up();
    open_source(kind, n_shards);
}

static void create_mapping(void)
{
    li_error err = LI_ERROR_INIT;

    ck_assert_msg(li_mapping_create(w.engine, &t.spec, NULL, &err) == LI_OK, "%s", err.text);
}

static void put(const li_batch_record *r, uint32_t partition)
{
    li_local_change change = LI_LOCAL_CHANGE_INIT;
    li_local_send send = LI_LOCAL_SEND_INIT;
    char item[200];

    if (t.kind <= FIFO) {
        send.body = r->value;
        send.group = r->key;
        send.attributes = r->headers;
        send.n_attributes = r->n_headers;
        ck_assert_int_eq(li_local_queue_send_message(t.queue, &send), LI_OK);
    } else if (t.kind == STREAM) {
        ck_assert_int_eq(li_local_stream_put(t.stream, r->key.ptr, r->key.len, r->value.ptr, r->value.len, NULL),
                         LI_OK);
    } else if (t.kind == TOPIC) {
        ck_assert_int_eq(li_local_log_put_record(t.stream, partition, r, NULL), LI_OK);
    } else {
        snprintf(item, sizeof item, "{\"id\":{\"S\":\"%.*s\"}}", (int)r->value.len, r->value.ptr);
        change.new_image = li_z(item);
        ck_assert_int_eq(li_local_table_put(t.stream, &change, NULL), LI_OK);
    }
}

/* Only d has a key of its own. */
static void put_letters(const char *letters)
{
    li_record_attribute header = { text("h"), text("Binary"), text("v") };
    li_batch_record r = { .size = sizeof r, .headers = &header, .n_headers = 1 };

    for (; *letters; letters++) {
        r.value = (li_slice){ letters, 1 };
        r.key = text(*letters == 'd' ? "other" : "key");
        put(&r, 0);
    }
}

/* ---- both ways give the same records */

static uint32_t draw(uint32_t n)
{
    t.random = t.random * 1664525u + 1013904223u;
    return (t.random >> 8) % n;
}

/* Text is UTF-8, because JSON carries nothing else. */
static li_slice draw_bytes(char out[64], int is_text, size_t least)
{
    static const char *const pieces[] = { "a", "Z", "\xc3\xa9", "\xf0\x9f\x98\x80", "/", "\"", "\\", "\n", "\x01" };
    size_t len = 0;

    if (t.kind == TOPIC && !is_text && draw(5) == 0)
        return text(NULL);
    for (size_t n = least + draw(8); n > 0; n--) {
        if (is_text)
            len += (size_t)snprintf(out + len, 64 - len, "%s", pieces[draw(t.kind == TABLE ? 5 : 9)]);
        else
            out[len++] = (char)draw(256);
    }
    return (li_slice){ out, len };
}

static void put_random(void)
{
    static char value[64], key[64], names[3][64], values[3][64];
    static li_record_attribute headers[3];

    t.sent = (li_batch_record){ .size = sizeof t.sent, .headers = headers };
    t.sent.value = draw_bytes(value, t.kind != STREAM && t.kind != TOPIC, 0);
    t.sent.key = draw_bytes(key, t.kind != TOPIC, t.kind != TOPIC);
    t.sent.n_headers = t.kind == STREAM ? 0 : draw(4);
    for (size_t i = 0; i < t.sent.n_headers; i++) {
        int is_text = t.kind != TOPIC && draw(2);

        headers[i].name = draw_bytes(names[i], 1, 1);
        headers[i].type = text(is_text ? "String" : "Binary");
        headers[i].value = draw_bytes(values[i], is_text, 0);
    }
    put(&t.sent, draw(3));
}

static int32_t compare_ways(li_invocation *invocation, void *environment, void *user)
{
    unsigned left_out = (t.kind > FIFO ? SAME_BUT_ATTEMPT : 0) | (t.kind == TABLE ? SAME_BUT_PARTITION : 0);
    size_t n;

    (void)environment, (void)user;
    ck_assert_pstr_eq(same_records_differ(invocation, left_out), NULL);
    ck_assert_int_eq(li_batch_read(invocation, &n, NULL), LI_OK);
    if (draw(8) == 0)
        return LI_FAILED;
    t.n_seen += n;
    return LI_DONE;
}

START_TEST(test_random_records_are_the_same_when_lent_and_in_json)
{
    for (uint32_t seed = 0; seed < 3 * N_KINDS; seed++) {
        start_over((int)(seed % N_KINDS), 3);
        t.random = seed;
        t.handler = compare_ways;
        t.spec.batch_size = t.kind > FIFO ? 100 : 10;
        create_mapping();
        for (int i = 0; i < 200; i++) {
            put_random();
            if (draw(30) == 0)
                li_clock_advance(w.clock, draw(2000) * LI_MS_NS, NULL);
        }
        advance_s(&w, 600);
        ck_assert_uint_eq(t.n_seen, 200);
    }
}
END_TEST

static void check_bytes(li_slice got, li_slice sent)
{
    ck_assert_int_eq(got.ptr != NULL, sent.ptr != NULL);
    ck_assert_uint_eq(got.len, sent.len);
    ck_assert(!got.ptr || !sent.ptr || (memcmp(got.ptr, sent.ptr, got.len) == 0 && got.ptr[got.len] == '\0'));
}

static int32_t compare_with_sent(li_invocation *invocation, const li_batch_record *r, void *user)
{
    (void)invocation, (void)user;
    check_bytes(r->value, t.sent.value);
    check_bytes(r->key, t.kind == STANDARD ? text(NULL) : t.sent.key);
    ck_assert_uint_eq(r->n_headers, t.sent.n_headers);
    for (size_t i = 0; i < r->n_headers; i++) {
        check_bytes(r->headers[i].name, t.sent.headers[i].name);
        check_bytes(r->headers[i].type, t.sent.headers[i].type);
        check_bytes(r->headers[i].value, t.sent.headers[i].value);
    }
    t.n_seen++;
    return LI_DONE;
}

START_TEST(test_a_record_has_the_bytes_that_were_sent_also_in_a_restored_topic)
{
    for (int kind = 0; kind < TABLE; kind++) {
        start_over(kind, 3);
        t.on_record = compare_with_sent;
        create_mapping();
        for (size_t i = 1; i <= 60; i++) {
            put_random();
            if (kind == TOPIC && i % 2 == 0) {
                world_free(&w);
                open_engine();
                open_source(TOPIC, 3);
            }
            advance_s(&w, 2);
            ck_assert_uint_eq(t.n_seen, i);
        }
    }
}
END_TEST

START_TEST(test_a_topic_refuses_invalid_and_oversized_headers)
{
    enum { HALF = 5 << 20 };
    char *big = calloc(1, HALF);
    li_record_attribute header = { .value = { big, HALF } };
    li_batch_record r = { .size = sizeof r, .value = { big, HALF }, .headers = &header, .n_headers = 1 };

    open_source(TOPIC, 1);
    ck_assert_int_eq(li_local_log_put_record(t.stream, 0, NULL, NULL), LI_E_INVALID);
    ck_assert_int_eq(li_local_log_put_record(t.stream, 0, &r, NULL), LI_E_INVALID);
    header.name = li_z("h");
    ck_assert_int_eq(li_local_log_put_record(t.stream, 0, &r, NULL), LI_E_TOO_LARGE);
    free(big);
}
END_TEST

/* ---- failures */

static void check_one_failure(int kind, int way, uint32_t response_types, const char *expected)
{
    start_over(kind, 1);
    t.way = way;
    t.n_failures = 1;
    t.spec.response_types = response_types;
    put_letters("abcd");
    create_mapping();
    advance_s(&w, 120);
    ck_assert_msg(strcmp(t.seen, expected) == 0, "kind %d, way %d: %s instead of %s", kind, way, t.seen, expected);
}

START_TEST(test_a_partial_response_repeats_only_the_failed_record_and_no_other_mapping_loses_it)
{
    static const char *const expected[N_KINDS] = { "abcdb", "abdbc", "abbcd", "abbcd", "abbcd" };

    for (int kind = 0; kind < N_KINDS; kind++) {
        for (int way = 0; way < N_WAYS; way++) {
            check_one_failure(kind, way, LI_MAPPING_REPORT_BATCH_ITEM_FAILURES, expected[kind]);
            check_one_failure(kind, way, 0, "ababcd");
        }
    }
}
END_TEST

static li_status drop_first_byte(void *user, li_schema_data *data, const li_writer *out)
{
    (void)user;
    return out->write(out->self, data->data.ptr + 1, data->data.len - 1);
}

/* Both read the JSON event, which does not say that their mapping takes no partial responses. */
START_TEST(test_a_failure_counts_with_a_schema_registry_and_in_a_durable_function)
{
    li_schema_decoder decoder = { .size = sizeof decoder, .decode = drop_first_byte };
    li_function_spec durable = LI_FUNCTION_SPEC_INIT;

    open_source(TOPIC, 1);
    ck_assert_int_eq(li_schema_decoder_set(w.engine, &decoder, NULL), LI_OK);
    t.spec.properties = li_z("{\"SelfManagedKafkaEventSourceConfig\":{\"SchemaRegistryConfig\":"
                             "{\"SchemaValidationConfigs\":[{\"Attribute\":\"VALUE\"}]}}}");
    t.spec.response_types = 0;
    t.n_failures = 1;
    li_local_log_put(t.stream, 0, NULL, 0, "-b", 2, NULL);
    create_mapping();
    advance_s(&w, 60);
    ck_assert_str_eq(t.seen, "bb");

    start_over(TOPIC, 1);
    durable.name = li_z("durable");
    durable.handler = handle;
    durable.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_durable_add(w.engine, NULL), LI_OK);
    ck_assert_int_eq(li_function_register(w.engine, &durable, NULL, NULL), LI_OK);
    t.spec.function = li_z("durable:$LATEST");
    t.spec.response_types = 0;
    t.n_failures = 1;
    put_letters("b");
    create_mapping();
    advance_s(&w, 60);
    ck_assert_str_eq(t.seen, "bb");
}
END_TEST

static int32_t forget_to_respond(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    return note_record(invocation, li_batch_next(invocation), user);
}

START_TEST(test_a_failure_counts_without_a_response_and_in_an_asynchronous_event)
{
    li_invoke_options event = LI_INVOKE_OPTIONS_INIT;
    li_invoke_result result = LI_INVOKE_RESULT_INIT;

    open_source(STANDARD, 1);
    t.handler = forget_to_respond;
    t.n_failures = 1;
    put_letters("b");
    create_mapping();
    advance_s(&w, 600);
    ck_assert_str_eq(t.seen, "bb");

    t.handler = NULL;
    t.n_failures = 1;
    event.type = LI_EVENT;
    li_invoke(w.engine, "f", LI_Z, "{\"Records\":[{\"eventSource\":\"aws:sqs\",\"messageId\":\"1\",\"body\":\"b\"}]}",
              LI_Z, &event, &result, NULL);
    advance_s(&w, 600);
    ck_assert_str_eq(t.seen, "bbbb");
}
END_TEST

static void note_error(void *user, const li_partition_progress *progress)
{
    (void)user;
    if (progress->error)
        snprintf(t.error, sizeof t.error, "%s", progress->error);
}

START_TEST(test_the_error_of_a_record_reaches_the_mapping)
{
    for (uint32_t i = 0; i < 4; i++) {
        start_over(TOPIC, 1);
        t.way = i / 2 ? BY_BATCH_FAIL : BY_INVOCATION_FAIL;
        t.spec.response_types = i % 2;
        t.n_failures = 100;
        put_letters("ab");
        create_mapping();
        advance_s(&w, 3);
        ck_assert_int_eq(li_mapping_progress(w.engine, NULL, 0, note_error, NULL, NULL), LI_OK);
        check_contains(t.error, "bad order");
    }
}
END_TEST

/* It does not check whether the records could be read. */
static int32_t walk_carelessly(li_invocation *invocation, void *environment, void *user)
{
    const li_batch_record *r;

    (void)environment;
    while ((r = li_batch_next(invocation)) != NULL)
        note_record(invocation, r, user);
    return LI_DONE;
}

/* Returns 0 if there were fewer allocations. */
static int run_with_failing_allocation(int kind, li_handler handler, int64_t number)
{
    int has_failed;

    start_over(kind, 1);
    t.handler = handler;
    t.n_failures = handler ? 0 : 1;
    put_letters("abcd");
    create_mapping();
    memory.left = number;
    advance_s(&w, 200);
    has_failed = memory.left < 0;
    memory.left = -1;
    ck_assert_msg(strspn("abcd", t.seen) == 4, "kind %d, allocation %d: %s", kind, (int)number, t.seen);
    ck_assert(handler || strchr(t.seen, 'b') != strrchr(t.seen, 'b'));
    return has_failed;
}

START_TEST(test_no_record_is_lost_when_any_allocation_fails)
{
    for (int i = 0; i < 4; i++) {
        int64_t number = 0;

        while (run_with_failing_allocation(i / 2 ? FIFO : TOPIC, i % 2 ? walk_carelessly : NULL, number))
            number++;
        ck_assert_int_gt(number, 10);
    }
}
END_TEST

static int32_t count_allocations(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    memory.left = 100;
    ck_assert_int_eq(li_batch_each(invocation, note_record, user), LI_DONE);
    ck_assert_int_eq(memory.left, 98);
    memory.left = -1;
    return LI_DONE;
}

START_TEST(test_a_single_record_takes_two_allocations)
{
    open_source(STANDARD, 1);
    t.handler = count_allocations;
    t.spec.response_types = 0;
    li_local_queue_send(t.queue, "a", 1, NULL, 0, NULL);
    create_mapping();
    advance_s(&w, 1);
    ck_assert_str_eq(t.seen, "a");
}
END_TEST

/* ---- outside the handler's call */

static int32_t go_pending(li_invocation *invocation, const li_batch_record *r, void *user)
{
    (void)r, (void)user;
    t.pending = invocation;
    return LI_PENDING;
}

START_TEST(test_only_a_single_record_may_be_pending)
{
    uint64_t offset = 0;

    open_source(TOPIC, 1);
    t.on_record = go_pending;
    put_letters("a");
    create_mapping();
    advance_s(&w, 1);
    ck_assert_str_eq(li_batch_get(t.pending, 0)->value.ptr, "a");
    ck_assert_int_eq(li_batch_respond(t.pending), LI_DONE);
    put_letters("cd");
    advance_s(&w, 10);
    ck_assert_int_eq(li_local_log_get_committed(t.stream, 0, &offset), LI_OK);
    ck_assert_uint_eq(offset, 1);
    li_mapping_progress(w.engine, NULL, 0, note_error, NULL, NULL);
    check_contains(t.error, "LI_PENDING only in a batch of one record");
}
END_TEST

static void create_polled_mapping(void)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = t.spec.function = li_z("polled");
    spec.binding = li_z("poll:");
    spec.timeout_ms = 3000;
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, NULL), LI_OK);
    create_mapping();
}

static li_invocation *take(void)
{
    li_invocation *invocation = NULL;

    for (int i = 0; !invocation && i < 100; i++) {
        uint64_t remaining_ns; /* the clock stops when a batch waits for a caller */

        li_clock_advance(w.clock, LI_SECOND_NS, &remaining_ns);
        ck_assert_int_eq(li_next(w.engine, "polled", LI_Z, 0, &invocation), LI_OK);
    }
    ck_assert_ptr_nonnull(invocation);
    li_invocation_hold_clock(invocation, 0);
    return invocation;
}

START_TEST(test_poll_mode_has_records_events_and_partial_responses)
{
    for (int way = 0; way < N_WAYS; way++) {
        start_over(STANDARD, 1);
        t.way = way;
        t.n_failures = 1;
        put_letters("abc");
        create_polled_mapping();
        for (int i = 0; i < 2; i++) {
            li_invocation *invocation = take();

            ck_assert_pstr_eq(same_records_differ(invocation, 0), NULL);
            li_batch_each(invocation, note_record, NULL);
        }
        advance_s(&w, 1);
        ck_assert_str_eq(t.seen, way == BY_INVOCATION_FAIL ? "ababc" : "abcb");
        ck_assert_uint_eq(li_local_queue_count(t.queue), 0);
    }
}
END_TEST

START_TEST(test_records_outlast_a_timeout_but_cannot_be_read_first_after_it)
{
    const li_batch_record *record;
    li_invocation *invocation;

    open_source(STANDARD, 1);
    put_letters("ac");
    create_polled_mapping();
    invocation = take();
    record = li_batch_next(invocation);
    advance_s(&w, 10);
    ck_assert_str_eq(record->value.ptr, "a");
    ck_assert_ptr_null(li_batch_next(invocation));
    ck_assert_int_eq(li_batch_respond(invocation), LI_FAILED);

    invocation = take();
    advance_s(&w, 10);
    ck_assert_int_eq(li_batch_read(invocation, NULL, NULL), LI_E_TIMEOUT);
    ck_assert_mem_eq(li_invocation_get_payload(invocation, NULL), "{}", 2);
    ck_assert_int_eq(li_batch_each(invocation, note_record, NULL), LI_FAILED);

    ck_assert_int_eq(li_batch_each(take(), note_record, NULL), LI_DONE);
    ck_assert_str_eq(t.seen, "ac");
    advance_s(&w, 1);
    ck_assert_uint_eq(li_local_queue_count(t.queue), 0);
}
END_TEST

static atomic_int n_threaded_runs, n_threaded_records;

/* The second run is the first without a ready event. It uses its batch after its timeout. */
static int32_t overrun_once(li_invocation *invocation, void *environment, void *user)
{
    const li_batch_record *record = li_batch_get(invocation, 0);

    (void)environment, (void)user;
    if (!record) /* a busy machine has used up the timeout */
        return LI_FAILED;
    if (atomic_fetch_add(&n_threaded_runs, 1) == 1) {
        WAIT_WHILE(!lii_invocation_goes_on(invocation))
            poll(NULL, 0, 1);
        ck_assert_ptr_null(li_batch_next(invocation));
    } else {
        atomic_fetch_or(&n_threaded_records, 1 << (record->value.ptr[0] - 'a'));
    }
    ck_assert_int_eq(li_invocation_get_payload(invocation, NULL)[0], '{');
    ck_assert_str_eq(record->key.ptr, "key");
    return li_batch_respond(invocation);
}

START_TEST(test_a_worker_may_use_its_batch_after_a_timeout_and_the_record_comes_again)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_engine *driven = w.engine;

    spec.name = li_z("f");
    spec.handler = overrun_once;
    spec.timeout_ms = 200;
    t.spec.batch_size = 1;
    ck_assert_int_eq(li_engine_new(&w.engine, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_function_register(w.engine, &spec, NULL, NULL), LI_OK);
    open_source(TOPIC, 1);
    put_letters("abc");
    create_mapping();
    ck_assert_int_eq(li_engine_start(w.engine, 2, NULL), LI_OK);
    WAIT_WHILE(!(atomic_load(&n_threaded_records) & 4))
        poll(NULL, 0, 1);
    ck_assert_int_eq(atomic_load(&n_threaded_records), 7);
    ck_assert_int_eq(li_engine_stop(w.engine, 60000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    w.engine = driven;
}
END_TEST

/* ---- a source without traits: a queue that holds one message */

static struct {
    const char *waiting;
    int n_encoded, n_deleted, is_encode_failing;
} own;

static li_status own_open(void *self, const li_source_host *host, li_error *err)
{
    (void)self, (void)host, (void)err;
    return LI_OK;
}

static li_status own_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    (void)self;
    *n = 1;
    if (max > 0)
        lanes[0] = (li_source_lane){ .size = sizeof lanes[0], .id = text("own") };
    return LI_OK;
}

static li_status own_start(void *self, const li_source_lane *lane, const li_source_position *from)
{
    (void)self, (void)lane, (void)from;
    return LI_OK;
}

static li_status own_fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    (void)self, (void)lane, (void)wait_ms;
    fetch->n = own.waiting && fetch->max > 0;
    if (fetch->n == 0)
        return LI_OK;
    fetch->items[0] =
        (li_item){ .identifier = text(own.waiting), .data = own.waiting, .data_len = 1, .lease_until_ms = UINT64_MAX };
    own.waiting = NULL;
    return LI_OK;
}

static size_t own_size(void *self, const li_item *item)
{
    (void)self, (void)item;
    return 1;
}

static li_status own_encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    (void)self, (void)items;
    own.n_encoded += n > 0;
    return own.is_encode_failing ? LI_E_IO : out->write(out->self, "[]", 2);
}

static li_status own_settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n, int32_t how,
                            uint64_t delay_ms)
{
    (void)self, (void)lane, (void)n, (void)delay_ms;
    if (how == LI_SETTLE_RETRY)
        own.waiting = items[0]->data;
    else
        own.n_deleted++;
    return LI_OK;
}

static void own_release(void *self, li_fetch *fetch)
{
    (void)self, (void)fetch;
}

static void own_close(void *self)
{
    (void)self;
}

static void own_send(const char *letter)
{
    own.waiting = letter;
    advance_s(&w, 120);
}

START_TEST(test_a_released_source_encodes_only_on_demand_and_a_failure_of_that_loses_nothing)
{
    static const li_source_ops ops = { .size = offsetof(li_source_ops, traits),
                                       .version = 1,
                                       .name = "own",
                                       .open = own_open,
                                       .lanes = own_lanes,
                                       .start = own_start,
                                       .fetch = own_fetch,
                                       .encoded_size = own_size,
                                       .encode = own_encode,
                                       .settle = own_settle,
                                       .release = own_release,
                                       .close = own_close };

    t.spec.source.ops = &ops;
    t.spec.source_arn = li_z("own:queue");
    t.n_failures = 1;
    create_mapping();
    own_send("a");
    own_send("b");
    ck_assert_str_eq(t.seen, "abb");
    ck_assert_int_eq(own.n_encoded, 1); /* before the mapping knew its handler */

    t.handler = echo;
    own.is_encode_failing = 1;
    own_send("c");
    ck_assert_int_gt(own.n_encoded, 1);
    ck_assert_int_eq(own.n_deleted, 2);
    own.is_encode_failing = 0;
    advance_s(&w, 300);
    ck_assert_int_eq(own.n_deleted, 3);
}
END_TEST

/* ---- the local side of a consumer */

static void check_opening(const char *name, const char *dead_letters, li_status status, const char *part)
{
    li_part_consumer c = { .size = sizeof c, .name = name, .dead_letters = dead_letters };
    li_error err = LI_ERROR_INIT;

    ck_assert_int_eq(lii_local_open_consumer(w.engine, &c, &err), status);
    ck_assert_ptr_null(c.destination.ops);
    if (status == LI_OK)
        check_contains(dead_letters ? c.on_failure : c.source_arn, part);
    else
        check_contains(err.text, part);
}

START_TEST(test_a_consumer_needs_one_source_and_another_for_dead_letters)
{
    add_queue(w.engine, "q");
    open_source(TABLE, 1);
    check_opening("s", NULL, LI_OK, ":table/s/stream/");
    check_opening("x", NULL, LI_E_NOT_FOUND, "name: no local queue");
    check_opening("q", "x", LI_E_NOT_FOUND, "dead_letters: no local queue");
    check_opening("q", QUEUE "q", LI_E_INVALID, "must differ from the source");
    check_opening("q", "s", LI_E_INVALID, "is a table");
    check_opening("q", "own:target", LI_OK, "own:target");
    open_source(TOPIC, 1);
    check_opening("s", NULL, LI_E_INVALID, "give the ARN");
    check_opening(li_local_stream_get_arn(t.stream), NULL, LI_OK, ":topic/");
}
END_TEST

static void note_status(void *user, li_status status)
{
    *(li_status *)user = status;
}

/* The last two headers stand for those that a consumer adds. */
static li_status send_dead_letter(li_slice key, li_slice value, size_t n_headers)
{
    static li_record_attribute headers[13];
    li_part_consumer c = { .size = sizeof c, .dead_letters = t.spec.source_arn.ptr };
    li_record letter = { .size = sizeof letter,
                         .kind = LI_RECORD_CONSUMED,
                         .body = value,
                         .group = key,
                         .attributes = headers,
                         .n_attributes = n_headers,
                         .error = t.error,
                         .error_size = sizeof t.error };
    li_status status, result = LI_E_UNKNOWN;

    for (size_t i = 0; i < n_headers; i++)
        headers[i] = (li_record_attribute){ { &"abcdefghijklm"[i], 1 }, text("Binary"), text("\xff") };
    t.sent = (li_batch_record){ .key = key, .value = value, .headers = headers, .n_headers = n_headers };
    ck_assert_int_eq(lii_local_open_dead_letters(w.engine, &c, NULL), LI_OK);
    status = c.destination.ops->put(c.destination.self, &letter, note_status, &result, NULL);
    c.destination.ops->free(c.destination.self);
    return status == LI_OK ? result : status;
}

START_TEST(test_a_dead_letter_keeps_its_bytes_and_the_headers_that_fit)
{
    static const size_t n_headers[] = { [STANDARD] = 10, [FIFO] = 10, [STREAM] = 0, [TOPIC] = 11 };

    for (int kind = 0; kind < TABLE; kind++) {
        start_over(kind, 3);
        t.on_record = compare_with_sent;
        create_mapping();
        ck_assert_int_eq(send_dead_letter(text("k\xfe"), (li_slice){ "\0\xff\"", 3 }, 11), LI_OK);
        t.sent.n_headers = n_headers[kind];
        advance_s(&w, 2);
        ck_assert_uint_eq(t.n_seen, 1);
        ck_assert_int_eq(send_dead_letter(text(NULL), text(NULL), 2), kind == TOPIC ? LI_OK : LI_E_VALIDATION);
    }
}
END_TEST

START_TEST(test_a_queue_neither_merges_nor_trims_dead_letters)
{
    li_local_queue_options options = LI_LOCAL_QUEUE_OPTIONS_INIT;
    static const char long_key[129];

    options.name = li_z("d.fifo");
    options.is_fifo = options.is_content_based = 1;
    options.max_message_bytes = 100;
    t.spec.source_arn = options.name;
    ck_assert_int_eq(li_local_queue_new(w.engine, &options, &t.queue, NULL), LI_OK);
    ck_assert_int_eq(send_dead_letter(text(NULL), text("same"), 2), LI_OK);
    ck_assert_int_eq(send_dead_letter(text(NULL), text("same"), 12), LI_OK);
    ck_assert_int_eq(send_dead_letter(text(NULL), text("same"), 13), LI_E_VALIDATION);
    check_contains(t.error, "more than 10 headers");
    ck_assert_int_eq(send_dead_letter((li_slice){ long_key, sizeof long_key }, text("v"), 2), LI_E_VALIDATION);
    check_contains(t.error, "128 bytes");
    ck_assert_int_eq(send_dead_letter(text("k"), (li_slice){ long_key, sizeof long_key }, 2), LI_E_TOO_LARGE);
    check_contains(t.error, "max_message_bytes");
    ck_assert_uint_eq(li_local_queue_count(t.queue), 2);
}
END_TEST

Suite *suite_records(void);
Suite *suite_records(void)
{
    const TTest *const tests[] = {
        test_random_records_are_the_same_when_lent_and_in_json,
        test_a_record_has_the_bytes_that_were_sent_also_in_a_restored_topic,
        test_a_topic_refuses_invalid_and_oversized_headers,
        test_a_partial_response_repeats_only_the_failed_record_and_no_other_mapping_loses_it,
        test_a_failure_counts_with_a_schema_registry_and_in_a_durable_function,
        test_a_failure_counts_without_a_response_and_in_an_asynchronous_event,
        test_the_error_of_a_record_reaches_the_mapping,
        test_no_record_is_lost_when_any_allocation_fails,
        test_a_single_record_takes_two_allocations,
        test_only_a_single_record_may_be_pending,
        test_poll_mode_has_records_events_and_partial_responses,
        test_records_outlast_a_timeout_but_cannot_be_read_first_after_it,
        test_a_worker_may_use_its_batch_after_a_timeout_and_the_record_comes_again,
        test_a_released_source_encodes_only_on_demand_and_a_failure_of_that_loses_nothing,
        test_a_consumer_needs_one_source_and_another_for_dead_letters,
        test_a_dead_letter_keeps_its_bytes_and_the_headers_that_fit,
        test_a_queue_neither_merges_nor_trims_dead_letters,
    };

    return suite_of("records", set_up, tear_down, tests, sizeof tests / sizeof tests[0]);
}

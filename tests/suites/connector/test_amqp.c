/* test_amqp.c - messages of RabbitMQ as functions see them. What a broker does with them is shown by `make
 * check-brokers KIND=rabbitmq`. */
#define TIMEOUT_MS 30000
#include <math.h>

#include <lambdainvoke/pattern.h>

#include "connector/rabbitmq/rabbit.h"
#include "base/alloc.h"
#include "support/api_help.h"

#include "support/bad_broker.h"
#include "support/compare_records.h"
#include "support/fake_rabbit.h"
#include "support/stored.h"
#include "support/wait.h"

START_TEST(test_esm_130_a_message_has_all_properties_and_null_for_those_that_were_not_sent)
{
    amqp_table_entry_t header = { { 1, (void *)(uintptr_t)"h" },
                                  { AMQP_FIELD_KIND_UTF8, { .bytes = { 2, (void *)(uintptr_t)"a\xff" } } } };
    amqp_basic_properties_t p;
    lii_rabbit_message m;

    memset(&m, 0, sizeof m);
    memset(&p, 0, sizeof p);
    lii_buf_init(&m.event.text, &lii_malloc_allocator);
    m.body_size = 3;
    p._flags = AMQP_BASIC_HEADERS_FLAG | AMQP_BASIC_TIMESTAMP_FLAG | AMQP_BASIC_DELIVERY_MODE_FLAG |
               AMQP_BASIC_CONTENT_TYPE_FLAG;
    p.headers.num_entries = 1;
    p.headers.entries = &header;
    p.timestamp = 2021;
    p.delivery_mode = 2;
    p.content_type = amqp_cstring_bytes("text/plain");
    lii_rabbit_write(&m, &p, 1);
    lii_buf_add(&m.event.text, "", 1);
    ck_assert_str_eq(
        m.event.text.data,
        "{\"basicProperties\":{\"contentType\":\"text/plain\",\"contentEncoding\":null,\"headers\":{\"h\":{\"bytes\":[97,-1]}},"
        "\"deliveryMode\":2,\"priority\":null,\"correlationId\":null,\"replyTo\":null,\"expiration\":null,"
        "\"messageId\":null,\"timestamp\":\"Jan 1, 1970, 12:33:41 AM\",\"type\":null,\"userId\":null,\"appId\":null,"
        "\"clusterId\":null,\"bodySize\":3},\"redelivered\":true");
    lii_buf_fini(&m.event.text);
}
END_TEST

static lii_rabbit_message written;

static const char *header_of(amqp_field_value_t value)
{
    amqp_table_entry_t header = { amqp_cstring_bytes("h"), value };
    amqp_basic_properties_t p = { ._flags = AMQP_BASIC_HEADERS_FLAG, .headers = { 1, &header } };
    char *at;

    lii_buf_fini(&written.event.text);
    lii_buf_init(&written.event.text, &lii_malloc_allocator);
    lii_rabbit_write(&written, &p, 0);
    lii_buf_add(&written.event.text, "", 1);
    at = strstr(written.event.text.data, "\"headers\":{\"h\":");
    ck_assert_ptr_nonnull(at);
    *strstr(at, "},\"deliveryMode\"") = '\0';
    return at + 15;
}

START_TEST(test_esm_130_headers_of_each_type_reach_the_function)
{
    amqp_field_value_t two[] = { { AMQP_FIELD_KIND_I32, { .i32 = -1 } },
                                 { AMQP_FIELD_KIND_UTF8, { .bytes = amqp_cstring_bytes("a") } } };
    amqp_table_entry_t count = { amqp_cstring_bytes("count"), { AMQP_FIELD_KIND_I64, { .i64 = 3 } } };
    amqp_field_value_t death = { AMQP_FIELD_KIND_TABLE, { .table = { 1, &count } } }, nested[40];
    size_t i;

    lii_buf_init(&written.event.text, &lii_malloc_allocator);
    ck_assert_str_eq(header_of((amqp_field_value_t){ AMQP_FIELD_KIND_BOOLEAN, { .boolean = 1 } }), "true");
    ck_assert_str_eq(header_of((amqp_field_value_t){ AMQP_FIELD_KIND_U8, { .u8 = 255 } }), "255");
    ck_assert_str_eq(header_of((amqp_field_value_t){ AMQP_FIELD_KIND_U16, { .u16 = 65535 } }), "65535");
    ck_assert_str_eq(header_of((amqp_field_value_t){ AMQP_FIELD_KIND_U32, { .u32 = 4000000000u } }), "4000000000");
    ck_assert_str_eq(header_of((amqp_field_value_t){ AMQP_FIELD_KIND_U64, { .u64 = UINT64_MAX } }),
                     "18446744073709551615");
    ck_assert_str_eq(header_of((amqp_field_value_t){ AMQP_FIELD_KIND_F32, { .f32 = 0.1f } }), "0.1");
    ck_assert_str_eq(header_of((amqp_field_value_t){ AMQP_FIELD_KIND_F64, { .f64 = 1e300 } }), "1.0E300");
    ck_assert_str_eq(header_of((amqp_field_value_t){ AMQP_FIELD_KIND_F64, { .f64 = 2 } }), "2.0");
    ck_assert_str_eq(header_of((amqp_field_value_t){ AMQP_FIELD_KIND_F64, { .f64 = (double)INFINITY } }), "null");
    ck_assert_str_eq(header_of((amqp_field_value_t){ AMQP_FIELD_KIND_DECIMAL, { .decimal = { 2, 125 } } }), "1.25");
    ck_assert_str_eq(header_of((amqp_field_value_t){ AMQP_FIELD_KIND_TIMESTAMP, { .u64 = 2021 } }),
                     "\"Jan 1, 1970, 12:33:41 AM\"");
    ck_assert_str_eq(header_of((amqp_field_value_t){ AMQP_FIELD_KIND_ARRAY, { .array = { 2, two } } }),
                     "[-1,{\"bytes\":[97]}]");
    ck_assert_str_eq(header_of((amqp_field_value_t){ AMQP_FIELD_KIND_ARRAY, { .array = { 1, &death } } }),
                     "[{\"count\":3}]");
    for (i = 0; i < 40; i++) /* deeper than anybody reads */
        nested[i] =
            (amqp_field_value_t){ AMQP_FIELD_KIND_ARRAY, { .array = { i > 0, i > 0 ? &nested[i - 1] : NULL } } };
    ck_assert_str_eq(header_of(nested[39]), "[[[[[[[[[[[[[[[[null]]]]]]]]]]]]]]]]");
    lii_buf_fini(&written.event.text);
}
END_TEST

START_TEST(test_esm_133_a_queue_needs_a_host_and_a_name)
{
    li_amqp_options options = LI_AMQP_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;
    li_source source;

    ck_assert_int_eq(li_amqp_source_new(&options, &source, &err), LI_E_VALIDATION);
    check_contains(err.text, "a host");
    options.host = li_z("localhost");
    ck_assert_int_eq(li_amqp_source_new(&options, &source, &err), LI_E_VALIDATION);
    check_contains(err.text, "1 to 255 bytes");
    options.queue = li_z("orders");
    ck_assert_int_eq(li_amqp_source_new(&options, &source, &err), LI_OK);
    source.ops->free(source.self);
}
END_TEST

static li_source *source_at(int port)
{
    static li_source source;
    li_amqp_options options = LI_AMQP_OPTIONS_INIT;

    options.host = li_z("127.0.0.1");
    options.port = (uint32_t)port;
    options.queue = li_z("orders");
    ck_assert_int_eq(li_amqp_source_new(&options, &source, NULL), LI_OK);
    return &source;
}

static li_status keep(void *self, const char *data, size_t len)
{
    return lii_buf_add(self, data, len);
}

static void keep_settings(void *self, const char *data, size_t len)
{
    lii_buf_add(self, data, len);
}

START_TEST(test_esm_131_messages_stand_under_their_queue_and_its_virtual_host)
{
    const li_source *source = source_at(5672);
    li_writer out = { .write = keep };
    lii_buf event;

    lii_buf_init(&event, &lii_malloc_allocator);
    out.self = &event;
    ck_assert_int_eq(source->ops->encode(source->self, NULL, 0, &out), LI_OK);
    lii_buf_add(&event, "", 1);
    check_contains(event.data, "{\"eventSource\":\"aws:rmq\",");
    check_contains(event.data, "\"rmqMessagesByQueue\":{\"orders::/\":[]}}");
    lii_buf_fini(&event);
    source->ops->free(source->self);
}
END_TEST

START_TEST(test_esm_20_a_rabbit_that_answers_wrongly_or_never_is_told_and_tried_again_later)
{
    check_bad_broker(_i, source_at);
}
END_TEST

/* New sockets get the number of the one that librabbitmq has closed. */
START_TEST(test_a_failed_login_leaves_the_other_sockets_of_the_process_alone)
{
    enum { N_PAIRS = 4 };
    li_item item;
    li_fetch fetch = { .size = sizeof fetch, .items = &item, .max = 1 };
    int pairs[N_PAIRS][2];
    li_source *source;
    bad_broker broker;
    heard h;

    bad_broker_new(&broker, "", 0, 1);
    heard_new(&h);
    source = source_at(broker.port);
    ck_assert_int_eq(source->ops->open(source->self, &h.host, NULL), LI_OK);
    ck_assert_int_eq(source->ops->fetch(source->self, NULL, 0, &fetch), LI_OK);
    WAIT_WHILE(heard_posts(&h) == 0)
        poll(NULL, 0, 1);
    for (int i = 0; i < N_PAIRS; i++)
        ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, pairs[i]), 0);
    source->ops->close(source->self);
    for (int i = 0; i < N_PAIRS; i++) {
        ck_assert_int_eq(send(pairs[i][0], "x", 1, MSG_NOSIGNAL), 1);
        close(pairs[i][0]);
        close(pairs[i][1]);
    }
    source->ops->free(source->self);
    bad_broker_free(&broker);
}
END_TEST

/* ---- batches of a broker */

static int is_done(fake_rabbit *r)
{
    int i, n_open = 0;

    pthread_mutex_lock(&r->lock);
    for (i = 0; i < r->n_messages; i++)
        n_open += !r->messages[i].is_acked;
    pthread_mutex_unlock(&r->lock);
    return n_open == 0;
}

static char bodies[200];
static uint64_t runs_ms[8];
static int n_runs;
static const char *partial_response; /* NULL: the function fails with an error */
static const char *filters;          /* of mappings that are made; NULL: they have none */

static int32_t fail_first(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);
    char *event = strndup(payload, len), *p = event;

    (void)environment, (void)user;
    ck_assert_int_lt(n_runs, 8);
    runs_ms[n_runs++] = li_engine_now_ms(li_invocation_get_engine(invocation));
    while ((p = strstr(p, "\"redelivered\":")) != NULL) {
        const char *again = p[14] == 't' ? "!" : "";

        p = strstr(p, "\"data\":\"") + 8;
        snprintf(bodies + strlen(bodies), sizeof bodies - strlen(bodies), "%.2s%s", p, again);
    }
    free(event);
    strcat(bodies, " ");
    if (n_runs > 2)
        return LI_DONE;
    if (partial_response) {
        li_invocation_respond(invocation, partial_response, LI_Z);
        return LI_DONE;
    }
    li_invocation_fail(invocation, "Boom", "as told");
    return LI_FAILED;
}

/* As many batches as it takes; what the function saw is in bodies. uri NULL: the mapping has a source of its own. */
static void read_all_at(fake_rabbit *rabbit, uint32_t batch_size, const char *uri)
{
    li_endpoint place = {
        .size = sizeof place, .service = li_z("mq"), .target = li_z("arn:aws:mq:"), .uri = li_z(uri)
    };
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_error err = LI_ERROR_INIT;
    int i;
    world w;

    world_new(&w);
    add_function(w.engine, "see", fail_first, NULL);
    if (uri)
        ck_assert_msg(li_engine_connect(w.engine, li_part_amqp(), &place, 1, &err) == LI_OK, "%s", err.text);
    else
        spec.source = *source_at(rabbit->port);
    spec.properties = li_z("{\"Queues\":[\"orders\"]}");
    spec.source_arn = li_z("arn:aws:mq:us-east-1:000000000000:broker:b:b-1#orders");
    spec.function = li_z("see");
    spec.batch_size = batch_size;
    spec.window_ms = 500;
    spec.response_types = partial_response ? LI_MAPPING_REPORT_BATCH_ITEM_FAILURES : 0;
    spec.filters = li_z(filters);
    spec.filtering = li_pattern_filter_ops();
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    for (i = 0; i < 20000 && !is_done(rabbit); i++) {
        ck_assert_int_eq(li_clock_advance(w.clock, 10 * LI_MS_NS, NULL), LI_OK);
        poll(NULL, 0, 1);
    }
    world_free(&w);
}

static void read_all(fake_rabbit *rabbit, uint32_t batch_size)
{
    read_all_at(rabbit, batch_size, NULL);
}

START_TEST(test_esm_132_esm_300_esm_302_a_batch_that_failed_goes_back_whole_after_a_while_and_comes_again_first)
{
    fake_rabbit rabbit;

    rabbit_start(&rabbit, 5);
    read_all(&rabbit, 3);
    rabbit_stop(&rabbit);
    ck_assert_str_eq(bodies, "MAMQMg MA!MQ!Mg! MA!MQ!Mg! MwNA "); /* base64 of 0, 1, 2, … */
    ck_assert_uint_ge(runs_ms[1], runs_ms[0] + 1000);
    ck_assert_uint_ge(runs_ms[2], runs_ms[1] + 2000);
    ck_assert_int_eq(rabbit.messages[2].n_rejected, 2);
    ck_assert_int_eq(rabbit.prefetch, 3);
    ck_assert_int_eq(rabbit.most_out, 3);
    ck_assert_int_eq(rabbit.heartbeat, 30);
}
END_TEST

START_TEST(test_esm_303_one_acknowledgement_covers_a_whole_batch)
{
    fake_rabbit rabbit;

    rabbit_start(&rabbit, 6);
    read_all(&rabbit, 3);
    rabbit_stop(&rabbit);
    ck_assert_str_eq(bodies, "MAMQMg MA!MQ!Mg! MA!MQ!Mg! MwNANQ "); /* the first batch fails twice */
    ck_assert_int_eq(rabbit.messages[2].n_rejected, 2);
    ck_assert_int_eq(rabbit.n_acks, 2);
}
END_TEST

START_TEST(test_esm_356_what_was_given_back_comes_before_what_crossed_it_on_the_line)
{
    fake_rabbit rabbit;

    rabbit_start(&rabbit, 2);
    rabbit.n_crossing = 2;
    rabbit.crosses_after = _i;
    read_all(&rabbit, 10);
    rabbit_stop(&rabbit);
    ck_assert_str_eq(bodies, "MAMQ MA!MQ!MgMw MA!MQ!Mg!Mw! ");
    ck_assert_int_eq(rabbit.n_acks, 1);
}
END_TEST

START_TEST(test_esm_132_esm_227_a_batch_that_failed_goes_back_though_the_last_message_was_left_out)
{
    fake_rabbit rabbit;

    rabbit_start(&rabbit, 11);
    filters = "[{\"basicProperties\":{\"bodySize\":[1]}}]"; /* all but "10" */
    read_all(&rabbit, 20);
    rabbit_stop(&rabbit);
    filters = NULL;
    ck_assert_int_eq(rabbit.n_wrong, 0);
    ck_assert_int_eq(rabbit.messages[2].n_rejected, 2);
}
END_TEST

static char first_of(const li_source *source, li_fetch *fetch, li_item *item)
{
    fetch->n = 0;
    WAIT_WHILE(fetch->n == 0) {
        memset(fetch, 0, sizeof *fetch);
        fetch->size = sizeof *fetch;
        fetch->items = item;
        fetch->max = 1;
        poll(NULL, 0, 1);
        ck_assert_int_eq(source->ops->fetch(source->self, NULL, 0, fetch), LI_OK);
    }
    return ((const lii_rabbit_message *)item->internal)->event.body.data[0];
}

/* Time stands still. */
START_TEST(test_esm_302_what_was_given_back_is_not_waited_for_when_it_cannot_come)
{
    li_source *source;
    const li_item *items;
    fake_rabbit rabbit;
    li_fetch fetch;
    li_item item;
    heard h;

    rabbit_start(&rabbit, 2);
    rabbit.has_rival = 1;
    source = source_at(rabbit.port);
    heard_new(&h);
    items = &item;
    ck_assert_int_eq(source->ops->open(source->self, &h.host, NULL), LI_OK);
    ck_assert_int_eq(first_of(source, &fetch, &item), '0');
    ck_assert_int_eq(source->ops->settle(source->self, NULL, &items, 1, LI_SETTLE_RETRY, 0), LI_OK);
    source->ops->release(source->self, &fetch);
    ck_assert_int_eq(first_of(source, &fetch, &item), '1');
    source->ops->release(source->self, &fetch);
    source->ops->close(source->self);
    source->ops->free(source->self);
    rabbit_stop(&rabbit);
}
END_TEST

START_TEST(test_a_partial_batch_response_with_the_handlers_own_id_acknowledges_nothing)
{
    fake_rabbit rabbit;

    rabbit_start(&rabbit, 3);
    partial_response = "{\"batchItemFailures\":[{\"itemIdentifier\":\"1\"}]}";
    read_all(&rabbit, 3);
    rabbit_stop(&rabbit);
    partial_response = NULL;
    ck_assert_str_eq(bodies, "MAMQMg MA!MQ!Mg! MA!MQ!Mg! ");
}
END_TEST

/* ---- a source without an engine. Time stands still, and it is fetched only when it has posted an event. */

static struct {
    fake_rabbit rabbit;
    heard h;
    li_source *source;
    li_fetch fetch;
    li_item items[10];
} alone;

static size_t fetch_alone(void)
{
    alone.source->ops->release(alone.source->self, &alone.fetch);
    return heard_fetch(&alone.h, alone.source, &alone.fetch, alone.items);
}

static void open_alone(int refuses_depth)
{
    rabbit_start(&alone.rabbit, 0);
    pthread_mutex_lock(&alone.rabbit.lock);
    alone.rabbit.refuses_depth = refuses_depth;
    pthread_mutex_unlock(&alone.rabbit.lock);
    heard_new(&alone.h);
    alone.source = source_at(alone.rabbit.port);
    ck_assert_int_eq(alone.source->ops->open(alone.source->self, &alone.h.host, NULL), LI_OK);
    ck_assert_uint_eq(fetch_alone(), 0);
}

static void close_alone(void)
{
    alone.source->ops->release(alone.source->self, &alone.fetch);
    alone.source->ops->close(alone.source->self);
    alone.source->ops->free(alone.source->self);
    rabbit_stop(&alone.rabbit);
}

static void publish(int n)
{
    pthread_mutex_lock(&alone.rabbit.lock);
    alone.rabbit.n_messages += n;
    rabbit_deliver_locked(&alone.rabbit, alone.rabbit.peer);
    pthread_mutex_unlock(&alone.rabbit.lock);
}

static int64_t lag_alone(void)
{
    li_source_backlog backlog = { .size = sizeof backlog, .n_records = -1 };

    alone.source->ops->backlog(alone.source->self, NULL, &backlog);
    return backlog.n_records;
}

static void wait_for_lag(int64_t n)
{
    WAIT_WHILE(lag_alone() != n) {
        ck_assert_int_eq(alone.source->ops->fetch(alone.source->self, NULL, 0, &alone.fetch), LI_OK);
        alone.source->ops->release(alone.source->self, &alone.fetch);
        poll(NULL, 0, 1);
    }
}

START_TEST(test_the_socket_wakes_the_mapping_and_only_a_failed_message_is_rejected)
{
    const li_item *item = &alone.items[0];

    open_alone(0);
    wait_for_lag(0);
    ck_assert_uint_eq(alone.source->ops->next_ready_ms(alone.source->self, NULL), alone.h.now_ms + 5000);
    publish(1);
    ck_assert_uint_eq(fetch_alone(), 1);
    ck_assert_int_eq(alone.source->ops->settle(alone.source->self, NULL, &item, 1, LI_SETTLE_RETRY, (uint64_t)_i),
                     LI_OK);
    alone.h.now_ms++;
    ck_assert_uint_eq(fetch_alone(), 1);
    close_alone();
    ck_assert_int_eq(alone.rabbit.messages[0].n_rejected, _i);
}
END_TEST

START_TEST(test_the_lag_counts_ready_and_unacknowledged_messages_until_it_is_stale)
{
    open_alone(0);
    wait_for_lag(0);
    publish(25);
    alone.h.now_ms += 5000;
    wait_for_lag(25);
    alone.h.now_ms += 60000;
    ck_assert_int_eq(lag_alone(), -1);
    close_alone();
}
END_TEST

START_TEST(test_a_queue_whose_depth_is_refused_is_still_read)
{
    open_alone(1);
    ck_assert_uint_eq(fetch_alone(), 0);
    check_contains(alone.h.text, "refuses a passive queue.declare: REFUSED");
    publish(1);
    ck_assert_uint_eq(fetch_alone(), 1);
    ck_assert_int_eq(lag_alone(), -1);
    close_alone();
}
END_TEST

/* A mapping whose workers are all busy makes only this call. */
static size_t count_lanes(void)
{
    size_t n;

    ck_assert_int_eq(alone.source->ops->lanes(alone.source->self, NULL, 0, &n), LI_OK);
    return n;
}

/* The broker is silent until the caller unlocks it. */
static lii_rabbit *open_with_overdue_request(int refuses_depth)
{
    lii_rabbit *r;

    open_alone(refuses_depth);
    r = alone.source->self;
    WAIT_UNTIL(count_lanes() == 1 && r->depth.due_ms == alone.h.now_ms + 5000);
    pthread_mutex_lock(&alone.rabbit.lock);
    for (int i = 0; i < 3; i++) {
        alone.h.now_ms += 3600000; /* a virtual clock does not count */
        ck_assert_uint_eq(count_lanes(), 1);
    }
    ck_assert_uint_ne(r->owed.deadline_ns, 0);
    r->owed.deadline_ns = 1;
    return r;
}

START_TEST(test_a_silent_broker_and_its_return_are_noticed_without_a_fetch)
{
    const li_source_lane lane = { .size = sizeof lane };

    open_with_overdue_request(_i);
    ck_assert_uint_eq(count_lanes(), 0);
    ck_assert_int_eq(alone.h.status, LI_E_TIMEOUT);
    check_contains(alone.h.text, "45 seconds of silence (host 127.0.0.1");
    alone.source->ops->stop(alone.source->self, &lane);
    pthread_mutex_unlock(&alone.rabbit.lock);
    alone.h.now_ms += 2500;
    WAIT_UNTIL(count_lanes() == 1 && alone.h.status == LI_OK);
    ck_assert_uint_eq(fetch_alone(), 0);
    close_alone();
    ck_assert_int_eq(alone.rabbit.n_subscriptions, 2);
}
END_TEST

START_TEST(test_a_response_that_is_read_late_is_not_silence)
{
    const lii_rabbit *r = open_with_overdue_request(0);
    struct pollfd response = { .fd = r->fd, .events = POLLIN };

    pthread_mutex_unlock(&alone.rabbit.lock);
    ck_assert_int_eq(poll(&response, 1, TIMEOUT_MS), 1);
    ck_assert_uint_eq(count_lanes(), 1);
    ck_assert_int_eq(alone.h.status, LI_OK);
    close_alone();
}
END_TEST

static int count_heartbeats(void)
{
    int n;

    pthread_mutex_lock(&alone.rabbit.lock);
    n = alone.rabbit.n_heartbeats;
    pthread_mutex_unlock(&alone.rabbit.lock);
    return n;
}

/* Nothing calls the source, as during a long handler in an engine without workers. In the second run, it has been
 * waiting for messages. */
START_TEST(test_esm_301_heartbeats_go_on_while_the_mapping_has_no_turn)
{
    int n_before;

    rabbit_start(&alone.rabbit, 0);
    pthread_mutex_lock(&alone.rabbit.lock);
    alone.rabbit.offered_heartbeat = 3;
    pthread_mutex_unlock(&alone.rabbit.lock);
    heard_new(&alone.h);
    alone.source = source_at(alone.rabbit.port);
    ck_assert_int_eq(alone.source->ops->open(alone.source->self, &alone.h.host, NULL), LI_OK);
    alone.fetch = (li_fetch){ .size = sizeof alone.fetch, .items = alone.items, .max = 1 };
    ck_assert_int_eq(alone.source->ops->fetch(alone.source->self, NULL, 0, &alone.fetch), LI_OK);
    if (_i == 1)
        wait_for_lag(0);
    n_before = count_heartbeats();
    WAIT_UNTIL(count_heartbeats() >= n_before + 2);
    close_alone();
    ck_assert_int_eq(alone.rabbit.heartbeat, 3);
}
END_TEST

START_TEST(test_the_reason_of_a_closed_channel_or_connection_is_reported)
{
    open_alone(0);
    wait_for_lag(0);
    if (_i == 0)
        RABBIT_SAY(alone.rabbit.peer, 1, "\0\x14\0\x28\1\x96\7TIMEOUT\0\0\0\0");
    else
        RABBIT_SAY(alone.rabbit.peer, 0, "\0\x0a\0\x32\1\x40\7TIMEOUT\0\0\0\0");
    ck_assert_uint_eq(fetch_alone(), 0);
    ck_assert_int_eq(alone.h.incident, LI_SOURCE_WARNING);
    check_contains(alone.h.text, _i == 0 ? "closed the channel" : "closed the connection");
    check_contains(alone.h.text, ": TIMEOUT (host 127.0.0.1, port ");
    close_alone();
}
END_TEST

/* ---- what a mapping shows */

static void keep_warning(void *self, int32_t level, const char *text, size_t len)
{
    ck_assert_int_eq(level, LI_LOG_WARN);
    snprintf(self, 300, "%.*s", (int)len, text);
}

START_TEST(test_esm_52_a_message_that_is_too_large_for_an_event_is_dropped_and_the_log_says_so)
{
    static const li_logger_ops logger = { sizeof logger, 1, LI_LOGGER_NO_HANDLERS, "one line", keep_warning };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    char warning[300] = "";
    li_logger lines = { &logger, warning };
    fake_rabbit rabbit;
    int i;
    world w;

    memset(&w, 0, sizeof w);
    rabbit_start(&rabbit, 1);
    ck_assert_int_eq(li_clock_virtual_new(NULL, NULL, &w.clock), LI_OK);
    options.clock = w.clock;
    options.logger = &lines;
    ck_assert_int_eq(li_engine_new(&w.engine, &options, NULL), LI_OK);
    ck_assert_int_eq(li_config_set(w.engine, "limits.sync_request_bytes", 100, NULL), LI_OK);
    add_function(w.engine, "see", fail_first, NULL);
    spec.source = *source_at(rabbit.port);
    spec.source_arn = li_z("arn:aws:mq:us-east-1:000000000000:broker:b:b-1#orders");
    spec.function = li_z("see");
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, NULL), LI_OK);
    for (i = 0; i < 20000 && !is_done(&rabbit); i++) {
        ck_assert_int_eq(li_clock_advance(w.clock, 10 * LI_MS_NS, NULL), LI_OK);
        poll(NULL, 0, 1);
    }
    world_free(&w);
    rabbit_stop(&rabbit);
    ck_assert_int_eq(n_runs, 0);
    check_contains(warning, " drops record (delivery 1) of orders, which is too large for an event");
    ck_assert_int_eq(rabbit.n_acks, 0);
    ck_assert_int_eq(rabbit.messages[0].n_rejected, 1);
}
END_TEST

static int shows(li_engine *engine, const char *uuid, const char *text)
{
    lii_buf settings;
    int is_there;

    lii_buf_init(&settings, &lii_malloc_allocator);
    ck_assert_int_eq(li_mapping_settings(engine, uuid, LI_Z, keep_settings, &settings), LI_OK);
    lii_buf_add(&settings, "", 1);
    is_there = strstr(settings.data, text) != NULL;
    lii_buf_fini(&settings);
    return is_there;
}

START_TEST(test_a_broker_that_stands_by_is_tried_when_the_first_is_gone)
{
    fake_rabbit rabbit;
    char uri[100];

    rabbit_start(&rabbit, 1);
    snprintf(uri, sizeof uri, "amqp://127.0.0.1:1,127.0.0.1:%d/shop", rabbit.port);
    n_runs = 2; /* none fails */
    read_all_at(&rabbit, 10, uri);
    rabbit_stop(&rabbit);
    ck_assert_str_eq(bodies, "MA ");
}
END_TEST

START_TEST(test_esm_148_a_mapping_shows_that_its_broker_is_not_there_until_it_is)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    const lii_broker *b;
    int i;
    world w;

    world_new(&w);
    add_function(w.engine, "see", fail_first, NULL);
    spec.source = *source_at(1);
    b = spec.source.self;
    spec.source_arn = li_z("arn:aws:mq:us-east-1:000000000000:broker:b:b-1#orders");
    spec.function = li_z("see");
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, NULL), LI_OK);
    for (i = 0; i < 20000 && !shows(w.engine, b->host->uuid, "\"result\":\"PROBLEM: Connection error. "); i++) {
        ck_assert_int_eq(li_clock_advance(w.clock, 10 * LI_MS_NS, NULL), LI_OK);
        poll(NULL, 0, 1);
    }
    ck_assert_int_lt(i, 20000);
    b->host->state(b->host->host, LI_OK, NULL, NULL);
    ck_assert(!shows(w.engine, b->host->uuid, "\"result\""));
    world_free(&w);
}
END_TEST

START_TEST(test_esm_20_a_queue_that_is_deleted_and_made_again_is_read_again)
{
    fake_rabbit rabbit;

    rabbit_start(&rabbit, 1);
    rabbit.n_deleted = 1;
    n_runs = 2; /* none fails */
    read_all(&rabbit, 10);
    rabbit_stop(&rabbit);
    ck_assert_str_eq(bodies, "MA ");
}
END_TEST

/* ---- places */

static const struct {
    const char *uri, *said;
} places[] = {
    { "amqp://localhost", NULL },
    { "amqps://user:p%40ss@broker.example.org:5671/shop?cacertfile=/etc/ca.pem", NULL },
    { "amqp://[::1]:5672", NULL },
    { "amqps://b-1.example.org:5671,b-2.example.org:5671", NULL },
    { "amqps://b-1.example.org:5671,:5671", "HOST[:PORT]" },
    { "activemq://localhost", NULL }, /* of another part */
    { "http://localhost:5672", "amqp://HOST or amqps://HOST" },
    { "localhost:5672", "amqp://HOST or amqps://HOST" },
    { "amqp://", "HOST[:PORT]" },
    { "amqp://localhost:0", "HOST[:PORT]" },
    { "amqp://localhost:65536", "HOST[:PORT]" },
    { "amqp://localhost:port", "HOST[:PORT]" },
    { "amqp://%zz", "HOST[:PORT]" },
    { "amqp://localhost?heartbeat=5", "cacertfile=FILE" },
};

START_TEST(test_the_place_of_a_broker_is_read_whole_or_refused_with_what_is_right)
{
    li_endpoint e = {
        .size = sizeof e, .service = li_z("mq"), .target = li_z("arn:aws:mq:"), .uri = li_z(places[_i].uri)
    };
    li_error err = LI_ERROR_INIT;
    li_engine *engine;

    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    ck_assert_msg(li_engine_connect(engine, li_part_amqp(), &e, 1, &err) == (places[_i].said ? LI_E_INVALID : LI_OK),
                  "%s: %s", places[_i].uri, err.text);
    if (places[_i].said)
        check_contains(err.text, places[_i].said);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
}
END_TEST

static li_mapping_info live(world *w, const char *uri, const char *uuid)
{
    li_endpoint place = {
        .size = sizeof place, .service = li_z("mq"), .target = li_z("arn:aws:mq:"), .uri = li_z(uri)
    };
    li_mapping_info info = { .size = sizeof info };
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_mapping *mapping = NULL;

    stored_open(w, NULL);
    add_function(w->engine, "see", fail_first, NULL);
    if (uri)
        ck_assert_int_eq(li_engine_connect(w->engine, li_part_amqp(), &place, 1, NULL), LI_OK);
    spec.properties = li_z("{\"Queues\":[\"orders\"]}");
    spec.source_arn = li_z("arn:aws:mq:us-east-1:000000000000:broker:b:b-1#orders");
    spec.function = li_z("see");
    if (!uuid[0])
        ck_assert_int_eq(li_mapping_create(w->engine, &spec, &mapping, NULL), LI_OK);
    ck_assert_int_eq(li_clock_advance(w->clock, LI_SECOND_NS, NULL), LI_OK);
    ck_assert_int_eq(li_mapping_describe(w->engine, mapping ? li_mapping_get_uuid(mapping) : uuid, LI_Z, &info), LI_OK);
    world_free(w);
    return info;
}

START_TEST(test_esm_20_a_mapping_of_the_store_says_that_nobody_has_told_where_its_broker_is)
{
    li_mapping_info first, other;
    fake_rabbit rabbit;
    char uri[60];
    world w;

    rabbit_start(&rabbit, 0);
    snprintf(uri, sizeof uri, "amqp://127.0.0.1:%d", rabbit.port);
    stored_new();
    first = live(&w, uri, "");
    ck_assert_str_eq(first.reason, "USER_INITIATED");
    other = live(&w, NULL, first.uuid);
    ck_assert_str_eq(other.reason, "ESM_CONFIG_NOT_VALID");
    other = live(&w, uri, first.uuid);
    ck_assert_str_eq(other.reason, "USER_INITIATED");
    stored_end();
    rabbit_stop(&rabbit);
}
END_TEST

/* ---- over the API */

#define MAPPINGS "/2015-03-31/event-source-mappings"
#define BROKER "\"EventSourceArn\":\"arn:aws:mq:us-east-1:000000000000:broker:b:b-1\",\"Queues\":[\"q\"],\"FunctionName\":\"see\",\"SourceAccessConfigurations\":"
#define FIFTY "01234567890123456789012345678901234567890123456789"

static const char *const no_access[][2] = {
    { "[]", "Required 'sourceAccessConfigurations' parameter is missing." },
    { "[{\"Type\":\"SASL_SCRAM_512_AUTH\",\"URI\":\"s\"}]", "Invalid parameters: SASL_SCRAM_512_AUTH" },
    { "[{\"Type\":\"BASIC_AUTH\",\"URI\":\"" FIFTY FIFTY FIFTY FIFTY "1\"}]",
      "Member must have length less than or equal to 200" },
};

START_TEST(test_esm_41_an_update_changes_the_access_to_a_broker_and_keeps_the_virtual_host)
{
    li_endpoint place = { .size = sizeof place, .service = li_z("mq"), .target = li_z("arn:aws:mq:") };
    li_api_options options = LI_API_OPTIONS_INIT;
    char uri[60], body[600], one[100];
    fake_rabbit rabbit;
    size_t i;
    world w;

    rabbit_start(&rabbit, 0);
    snprintf(uri, sizeof uri, "amqp://127.0.0.1:%d", rabbit.port);
    place.uri = li_z(uri);
    world_new(&w);
    add_function(w.engine, "see", fail_first, NULL);
    ck_assert_int_eq(li_engine_connect(w.engine, li_part_amqp(), &place, 1, NULL), LI_OK);
    ck_assert_int_eq(li_api_new(w.engine, &options, &api), LI_OK);
    ASK("POST", MAPPINGS,
        "{" BROKER "[{\"Type\":\"BASIC_AUTH\",\"URI\":\"old\"},{\"Type\":\"VIRTUAL_HOST\",\"URI\":\"shop\"}]}", 202,
        "\"UUID\":\"");
    snprintf(one, sizeof one, MAPPINGS "/%.36s", strstr(got.body, "\"UUID\":\"") + 8);
    ASK("PUT", one, "{\"SourceAccessConfigurations\":[{\"Type\":\"VIRTUAL_HOST\",\"URI\":\"shop\"}]}", 400,
        "Invalid parameters: VIRTUAL_HOST");
    for (i = 0; i < sizeof no_access / sizeof no_access[0]; i++) {
        snprintf(body, sizeof body, "{\"SourceAccessConfigurations\":%s}", no_access[i][0]);
        ASK("PUT", one, body, 400, no_access[i][1]);
        snprintf(body, sizeof body, "{" BROKER "%s}", no_access[i][0]);
        ASK("POST", MAPPINGS, body, 400, no_access[i][1]);
    }
    ASK("PUT", one, "{\"SourceAccessConfigurations\":[{\"Type\":\"BASIC_AUTH\",\"URI\":\"new\"}]}", 202,
        "\"SourceAccessConfigurations\":[{\"Type\":\"BASIC_AUTH\",\"URI\":\"new\"},{\"Type\":\"VIRTUAL_HOST\",\"URI\":\"shop\"}]");
    ck_assert_int_eq(li_api_free(api), LI_OK);
    world_free(&w);
    rabbit_stop(&rabbit);
}
END_TEST

/* ---- records */

static size_t write_random_properties(char *out, size_t size, int index)
{
    static const char kinds[] = "tbIlfdTVSxAF";
    amqp_table_entry_t headers[6];
    amqp_basic_properties_t p = { .headers = { 0, headers } };
    char bytes[6][12];
    lii_random random;

    lii_random_seed(&random, (uint64_t)index);
    for (int i = 0; i < 6; i++) {
        amqp_field_value_t *v = &headers[i].value;

        headers[i].key = (amqp_bytes_t){ random_bytes(&random, bytes[i], sizeof bytes[i]), bytes[i] };
        v->kind = (uint8_t)kinds[random_below(&random, strlen(kinds))];
        v->value.u64 = lii_random_u64(&random);
        if (v->kind == 'S' || v->kind == 'x')
            v->value.bytes = headers[i].key;
        else if (v->kind == 'A')
            v->value.array = (amqp_array_t){ i > 0, &headers[0].value };
        else if (v->kind == 'F')
            v->value.table = (amqp_table_t){ i > 0, headers };
    }
    p._flags = (amqp_flags_t)lii_random_u64(&random) &
               (AMQP_BASIC_HEADERS_FLAG | AMQP_BASIC_MESSAGE_ID_FLAG | AMQP_BASIC_TIMESTAMP_FLAG |
                AMQP_BASIC_REPLY_TO_FLAG | AMQP_BASIC_CORRELATION_ID_FLAG | AMQP_BASIC_CONTENT_TYPE_FLAG);
    p.reply_to = amqp_cstring_bytes("");
    p.correlation_id = amqp_cstring_bytes("\"7\"");
    p.content_type = amqp_cstring_bytes("text/plain");
    p.headers.num_entries = (int)random_below(&random, 7);
    p.message_id = headers[0].key;
    p.timestamp = lii_random_u64(&random) >> (22 + random_below(&random, 12));
    return (size_t)amqp_encode_properties(AMQP_BASIC_CLASS, &p, (amqp_bytes_t){ size, out });
}

START_TEST(test_random_messages_give_the_same_records_as_their_event)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    comparison c = { 0 };
    fake_rabbit rabbit;
    world w;

    rabbit_start(&rabbit, RABBIT_MOST);
    pthread_mutex_lock(&rabbit.lock);
    rabbit.write_properties = write_random_properties;
    pthread_mutex_unlock(&rabbit.lock);
    world_new(&w);
    spec.source = *source_at(rabbit.port);
    spec.source_arn = li_z("arn:aws:mq:us-east-1:000000000000:broker:b:b-1#orders");
    compare_records(&w, &spec, &c, RABBIT_MOST);
    world_free(&w);
    rabbit_stop(&rabbit);
    ck_assert_uint_gt(c.n_headers, 0);
    ck_assert_str_eq(c.route, "x/q");
}
END_TEST

/* ---- consumers. tests/brokers/queue_consumers.py has the cases for a real broker. */

static const li_item *fetch_one(li_fetch *fetch, li_item *item)
{
    *fetch = (li_fetch){ .size = sizeof *fetch, .items = item, .max = 1, .wanted = 2 };
    WAIT_WHILE(alone.source->ops->fetch(alone.source->self, NULL, 0, fetch) == LI_OK && fetch->n == 0)
        poll(NULL, 0, 1);
    return item;
}

/* 1: every second message is held, and the last of them is returned. */
START_TEST(test_the_prefetch_of_a_consumer_grows_only_with_its_held_messages)
{
    enum { N = 20 };
    li_fetch fetches[N];
    li_item items[N];
    const li_item *item;
    char where[40];
    li_part_consumer c = { .size = sizeof c, .where = where, .name = "orders" };

    rabbit_start(&alone.rabbit, N);
    heard_new(&alone.h);
    alone.h.host.is_consumer = 1;
    snprintf(where, sizeof where, "amqp://127.0.0.1:%d", alone.rabbit.port);
    ck_assert_int_eq(li_part_amqp()->open_consumer(NULL, &c, NULL), LI_OK);
    c.destination.ops->free(c.destination.self);
    alone.source = &c.source;
    ck_assert_int_eq(alone.source->ops->open(alone.source->self, &alone.h.host, NULL), LI_OK);
    for (int i = 0; i < N; i++) {
        item = fetch_one(&fetches[i], &items[i]);
        if (_i == 0 || i % 2 == 0)
            alone.source->ops->settle(alone.source->self, NULL, &item, 1, LI_SETTLE_DONE, 0);
    }
    if (_i == 1) {
        alone.source->ops->settle(alone.source->self, NULL, &item, 1, LI_SETTLE_RETRY, 0);
        item = fetch_one(&alone.fetch, alone.items);
        ck_assert(text_is(item->data, item->data_len, "19"));
    }
    for (int i = 0; i < N; i++)
        alone.source->ops->release(alone.source->self, &fetches[i]);
    close_alone();
    for (int i = 0; i < N; i++)
        ck_assert_int_eq(alone.rabbit.messages[i].is_acked, _i == 0 || i % 2 == 0);
    ck_assert_int_eq(alone.rabbit.n_wrong, 0);
    ck_assert_int_le(alone.rabbit.prefetch, 6);
    ck_assert_int_eq(alone.rabbit.n_subscriptions > 1, _i);
}
END_TEST

START_TEST(test_the_prefetch_follows_the_handlers_rate_and_the_size_of_messages)
{
    li_fetch fetch = { .max = 1, .wanted = 1000 };
    lii_rabbit_message large = { .body_size = 8 << 20 };
    lii_rabbit r = { .broker.host = &alone.h.host };

    heard_new(&alone.h);
    ck_assert_uint_eq(lii_rabbit_consumer_prefetch(&r, &fetch), 3000);
    fetch.wanted = 100;
    ck_assert_uint_eq(lii_rabbit_consumer_prefetch(&r, &fetch), 3000);
    alone.h.now_ms += 10000;
    ck_assert_uint_eq(lii_rabbit_consumer_prefetch(&r, &fetch), 300);
    r.broker.n_given = 50;
    alone.h.now_ms += 100;
    ck_assert_uint_eq(lii_rabbit_consumer_prefetch(&r, &fetch), 350);
    fetch.wanted = 1;
    r.extras.n = 1;
    r.extras.all[0].n_fetched = 99;
    for (int i = 0; i < 2; i++) {
        alone.h.now_ms += 10000;
        ck_assert_uint_ge(lii_rabbit_consumer_prefetch(&r, &fetch), 300);
    }
    r.first = &large;
    ck_assert_uint_lt(lii_rabbit_consumer_prefetch(&r, &fetch), 70);
}
END_TEST

static const struct {
    const char *where, *group, *dead_letters, *text;
} consumer_cases[] = {
    { "amqps://me:hunter2@127.0.0.1:5,127.0.0.2/shop", NULL, "dead", "amqps://127.0.0.1:5,127.0.0.2/shop#orders" },
    { "amqp://me:x@hunter2@127.0.0.1", NULL, "dead", "#orders" },
    { "amqp://me:hunter2@127.0.0.1:x", NULL, NULL, "HOST[:PORT]" },
    { "http://me:hunter2@127.0.0.1", NULL, NULL, "must begin with amqp:// or amqps://" },
    { NULL, NULL, NULL, "must begin with" },
    { "amqp://127.0.0.1", "shipping", NULL, "no consumer groups" },
    { "amqp://127.0.0.1", NULL, "", "1 to 255 bytes" },
};

START_TEST(test_a_consumer_is_opened_or_refused_without_its_password)
{
    li_part_consumer c = { .size = sizeof c,
                           .where = consumer_cases[_i].where,
                           .name = "orders",
                           .group = consumer_cases[_i].group,
                           .dead_letters = consumer_cases[_i].dead_letters };
    li_error err = LI_ERROR_INIT;
    const char *text = err.text;

    if (li_part_amqp()->open_consumer(NULL, &c, &err) == LI_OK) {
        text = c.source_arn;
        c.source.ops->free(c.source.self);
        c.destination.ops->free(c.destination.self);
    }
    check_contains(text, consumer_cases[_i].text);
    check_lacks(text, "hunter2");
    check_lacks(c.on_failure, "hunter2");
}
END_TEST

static void keep_status(void *user, li_status status)
{
    atomic_store((atomic_int *)user, status);
}

/* 0: the server hangs up. 1: it says nothing, and the destination is freed. */
START_TEST(test_a_dead_letter_without_a_broker_fails_with_the_reason)
{
    char where[80], why[300] = "";
    li_part_consumer c = { .size = sizeof c, .where = where, .name = "orders", .dead_letters = "dead" };
    li_record record = { .size = sizeof record, .kind = LI_RECORD_CONSUMED, .error = why, .error_size = sizeof why };
    atomic_int status = LI_OK;
    bad_broker broker;

    bad_broker_new(&broker, "", 0, _i == 0);
    snprintf(where, sizeof where, "amqp://127.0.0.1:%d", broker.port);
    ck_assert_int_eq(li_part_amqp()->open_consumer(NULL, &c, NULL), LI_OK);
    ck_assert_int_eq(c.destination.ops->put(c.destination.self, &record, keep_status, &status, NULL), LI_OK);
    WAIT_WHILE(_i == 0 && atomic_load(&status) == LI_OK)
        poll(NULL, 0, 1);
    c.destination.ops->free(c.destination.self);
    c.source.ops->free(c.source.self);
    bad_broker_free(&broker);
    ck_assert_int_ne(atomic_load(&status), LI_OK);
    ck_assert_msg(strstr(why, "(host 127.0.0.1, port ") || (_i == 1 && strstr(why, "has stopped")), "%s", why);
}
END_TEST

static li_consume_options consumer_options;

static const lii_consumer_ops *open_consumer(size_t (*write_properties)(char *, size_t, int))
{
    static li_part_consumer c;
    static char where[40];

    rabbit_start(&alone.rabbit, 20);
    pthread_mutex_lock(&alone.rabbit.lock);
    alone.rabbit.write_properties = write_properties;
    alone.rabbit.messages[1].is_again = alone.rabbit.messages[2].is_again = 1;
    pthread_mutex_unlock(&alone.rabbit.lock);
    snprintf(where, sizeof where, "amqp://127.0.0.1:%d", alone.rabbit.port);
    c = (li_part_consumer){ .size = sizeof c, .where = where, .name = "orders", .options = &consumer_options };
    ck_assert_int_eq(li_part_amqp()->open_consumer(NULL, &c, NULL), LI_OK);
    memset(&consumer_options, 0, sizeof consumer_options);
    heard_new(&alone.h);
    alone.h.host.is_consumer = 1;
    alone.source = &c.source;
    ck_assert_int_eq(c.source.ops->open(c.source.self, &alone.h.host, NULL), LI_OK);
    return c.internal;
}

static void finish_fetch(li_fetch *fetch, int32_t how)
{
    const li_item *item = fetch->items;

    alone.source->ops->settle(alone.source->self, NULL, &item, 1, how, 0);
    alone.source->ops->release(alone.source->self, fetch);
}

/* Lets the source tend its connection, and reads one of the broker's counters. */
static int read_counter(const int *counter)
{
    size_t n_lanes;
    int n;

    alone.source->ops->lanes(alone.source->self, NULL, 0, &n_lanes);
    pthread_mutex_lock(&alone.rabbit.lock);
    n = *counter;
    pthread_mutex_unlock(&alone.rabbit.lock);
    return n;
}

START_TEST(test_a_pause_returns_messages_once)
{
    const lii_consumer_ops *ops = open_consumer(NULL);
    li_fetch running;
    li_item item;

    fetch_one(&running, &item);
    fetch_one(&alone.fetch, alone.items);
    ops->set_paused(alone.source->self, 1);
    finish_fetch(&alone.fetch, LI_SETTLE_RETRY);
    WAIT_UNTIL(read_counter(&alone.rabbit.n_out) == 1);
    finish_fetch(&running, LI_SETTLE_DONE);
    WAIT_UNTIL(ops->has_settled(alone.source->self));
    ck_assert_int_eq(read_counter(&alone.rabbit.n_acks), 1);
    ops->set_paused(alone.source->self, 0);
    for (int i = 1; i < 20; i++) {
        fetch_one(&alone.fetch, alone.items);
        finish_fetch(&alone.fetch, LI_SETTLE_DONE);
    }
    close_alone();
    ck_assert_int_eq(alone.rabbit.n_returned, 5);
    ck_assert_int_eq(alone.rabbit.n_wrong, 0);
}
END_TEST

START_TEST(test_a_pause_with_nothing_to_return_wakes_the_queue_for_a_standby)
{
    const lii_consumer_ops *ops = open_consumer(NULL);
    int n_before;

    for (int i = 0; i < 20; i++) {
        fetch_one(&alone.fetch, alone.items);
        finish_fetch(&alone.fetch, LI_SETTLE_DONE);
    }
    WAIT_UNTIL(ops->has_settled(alone.source->self));
    n_before = read_counter(&alone.rabbit.n_wakes);
    ops->set_paused(alone.source->self, 1);
    WAIT_UNTIL(read_counter(&alone.rabbit.n_wakes) == n_before + 1);
    WAIT_UNTIL(read_counter(&alone.rabbit.n_active) == 0);
    close_alone();
}
END_TEST

START_TEST(test_a_limit_returns_the_extra_prefetch)
{
    const lii_consumer_ops *ops = open_consumer(NULL);
    const lii_rabbit *r = alone.source->self;

    fetch_one(&alone.fetch, alone.items);
    alone.source->ops->release(alone.source->self, &alone.fetch);
    alone.fetch.wanted = 100;
    ck_assert_int_eq(alone.source->ops->fetch(alone.source->self, NULL, 0, &alone.fetch), LI_OK);
    WAIT_UNTIL(read_counter(&alone.rabbit.n_out) == 20 && r->n_out == 20);
    ops->limit(alone.source->self, 8, SIZE_MAX);
    WAIT_UNTIL(read_counter(&alone.rabbit.n_returned) == 12);
    ck_assert_int_eq(read_counter(&alone.rabbit.n_active), 1);
    close_alone();
}
END_TEST

/* The third message has an ID instead. */
static size_t write_delivery_count(char *out, size_t size, int index)
{
    amqp_table_entry_t count = { amqp_cstring_bytes("x-delivery-count"), { AMQP_FIELD_KIND_I64, { .i64 = 300 } } };
    amqp_basic_properties_t p = { .headers = { 1, &count }, .message_id = amqp_cstring_bytes("a\n") };

    p._flags = index == 2 ? AMQP_BASIC_MESSAGE_ID_FLAG : AMQP_BASIC_HEADERS_FLAG;
    return (size_t)amqp_encode_properties(AMQP_BASIC_CLASS, &p, (amqp_bytes_t){ size, out });
}

START_TEST(test_a_message_has_a_lasting_name_and_only_its_own_deliveries)
{
    static const char *const names[] = { "sha256:5feceb66ffc8 (size 1)", "sha256:6b86b273ff34 (size 1)", "\"a\\n\"" };
    static const int n_deliveries[] = { 0, 255, 1 };
    const lii_consumer_ops *ops = open_consumer(write_delivery_count);
    char name[LII_RECORD_NAME_SIZE];

    for (int n = 0; n < 3; n++) {
        int i = *(const char *)fetch_one(&alone.fetch, alone.items)->data - '0'; /* an overdue one goes first */

        ck_assert_int_lt(i, 3);
        ops->name(alone.items, name);
        ck_assert_str_eq(name, names[i]);
        ck_assert_int_eq(ops->recall(alone.items).interruptions, n_deliveries[i]);
        finish_fetch(&alone.fetch, LI_SETTLE_DONE);
    }
    close_alone();
}
END_TEST

/* The messages 4 and 5 are at their 15th delivery, and the others at their 14th. */
static size_t write_high_count(char *out, size_t size, int index)
{
    amqp_table_entry_t count = { amqp_cstring_bytes("x-delivery-count"),
                                 { AMQP_FIELD_KIND_I64, { .i64 = index == 4 || index == 5 ? 14 : 13 } } };
    amqp_basic_properties_t p = { ._flags = AMQP_BASIC_HEADERS_FLAG, .headers = { 1, &count } };

    return (size_t)amqp_encode_properties(AMQP_BASIC_CLASS, &p, (amqp_bytes_t){ size, out });
}

static void start_with_overdue_messages(int n, char where[40])
{
    rabbit_start(&alone.rabbit, n);
    pthread_mutex_lock(&alone.rabbit.lock);
    alone.rabbit.write_properties = write_high_count;
    for (int i = 0; i < n; i++)
        alone.rabbit.messages[i].is_again = 1;
    pthread_mutex_unlock(&alone.rabbit.lock);
    snprintf(where, 40, "amqp://127.0.0.1:%d", alone.rabbit.port);
}

static atomic_int n_handled, n_letters, refuses_letters;

static int32_t handle_after_letters(li_invocation *invocation, const li_batch_record *record, void *user)
{
    (void)invocation;
    (void)user;
    ck_assert(record->value.ptr[0] != '4' && record->value.ptr[0] != '5');
    ck_assert_int_ge(atomic_load(&n_letters), 2);
    atomic_fetch_add(&n_handled, 1);
    return LI_DONE;
}

static li_status take_overdue(void *user, const li_batch_record *record, const char *error)
{
    (void)user;
    (void)record;
    check_contains(error, "delivered 15 times");
    atomic_fetch_add(&n_letters, 1);
    return atomic_load(&refuses_letters) ? LI_E_FULL : LI_OK;
}

/* 1: in batches. 2: in order. 3: the dead letters are refused. */
START_TEST(test_a_message_moves_at_its_15th_delivery_before_any_other_runs)
{
    enum { N = 8 };
    li_consume_options o = { .size = sizeof o, .on_dead_letter = take_overdue, .prefetch = N };
    li_error err = LI_ERROR_INIT;
    li_engine *engine;
    char where[40];

    o.batch_size = _i == 1 ? 3 : 0;
    o.flags = _i == 2 ? LI_CONSUME_IN_ORDER : 0;
    atomic_store(&refuses_letters, _i == 3);
    start_with_overdue_messages(N, where);
    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_start(engine, 1, NULL), LI_OK);
    ck_assert_int_eq(li_consume(engine, li_part_amqp(), where, "orders", handle_after_letters, &o, NULL, NULL), LI_OK);
    WAIT_UNTIL(atomic_load(&n_handled) == N - 2);
    if (_i == 3) {
        WAIT_UNTIL(li_engine_check_backends(engine, &err) != LI_OK);
        check_contains(err.text, "no dead-letter destination takes");
    }
    ck_assert_int_eq(li_engine_stop(engine, 10000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    rabbit_stop(&alone.rabbit);
    for (int i = 0; i < N; i++) {
        ck_assert_int_eq(alone.rabbit.messages[i].is_acked, _i != 3 || (i != 4 && i != 5));
        ck_assert_int_eq(alone.rabbit.messages[i].n_rejected, 0);
    }
}
END_TEST

static size_t write_overdue_count(char *out, size_t size, int index)
{
    (void)index;
    return write_high_count(out, size, 4);
}

static li_status take_overdue_at_stop(void *engine, const li_batch_record *record, const char *error)
{
    li_status status = take_overdue(NULL, record, error);

    WAIT_UNTIL(li_engine_is_stopping(engine));
    return status;
}

static int has_delivered(uint64_t n)
{
    int has;

    pthread_mutex_lock(&alone.rabbit.lock);
    has = alone.rabbit.last_tag >= n;
    pthread_mutex_unlock(&alone.rabbit.lock);
    return has;
}

/* 1: the dead letters are refused, which must not keep the consumer from stopping. */
START_TEST(test_a_stop_moves_the_overdue_messages_first)
{
    enum { N = 8 };
    li_consume_options o = { .size = sizeof o, .on_dead_letter = take_overdue_at_stop, .prefetch = N };
    li_engine *engine;
    char where[40];

    atomic_store(&refuses_letters, _i);
    start_with_overdue_messages(N, where);
    pthread_mutex_lock(&alone.rabbit.lock);
    alone.rabbit.write_properties = write_overdue_count;
    pthread_mutex_unlock(&alone.rabbit.lock);
    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_start(engine, 1, NULL), LI_OK);
    o.user = engine;
    ck_assert_int_eq(li_consume(engine, li_part_amqp(), where, "orders", handle_after_letters, &o, NULL, NULL), LI_OK);
    WAIT_UNTIL(atomic_load(&n_letters) > 0);
    WAIT_UNTIL(has_delivered(N));
    ck_assert_int_eq(li_engine_stop(engine, 60000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    rabbit_stop(&alone.rabbit);
    ck_assert_int_le(atomic_load(&n_letters), N);
    for (int i = 0; i < N; i++)
        ck_assert_int_eq(alone.rabbit.messages[i].is_acked, !_i);
}
END_TEST

START_TEST(test_a_consumer_refuses_a_source_that_cannot_move_messages)
{
    li_consume_options o = { .size = sizeof o, .source = *source_at(1) };
    li_error err = LI_ERROR_INIT;
    li_engine *engine;

    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_consume(engine, NULL, NULL, "orders", handle_after_letters, &o, NULL, &err), LI_E_INVALID);
    check_contains(err.text, "pass li_part_amqp()");
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
}
END_TEST

static atomic_int n_warnings;

static void count_lost_letters(void *self, int32_t level, const char *text, size_t len)
{
    (void)self;
    (void)level;
    if (memmem(text, len, "takes no messages until", 23) && memmem(text, len, "restarts can make", 17))
        atomic_fetch_add(&n_warnings, 1);
}

static int count_subscriptions_and_acks(int *n_acked)
{
    int n;

    pthread_mutex_lock(&alone.rabbit.lock);
    n = alone.rabbit.n_subscriptions;
    *n_acked = alone.rabbit.messages[4].is_acked + alone.rabbit.messages[5].is_acked;
    pthread_mutex_unlock(&alone.rabbit.lock);
    return n;
}

/* The broker closes the channel as at its consumer_timeout. 1: in batches. 2: in order. 3: the engine stops meanwhile. */
START_TEST(test_a_refused_move_prevents_a_new_subscription)
{
    enum { N = 8 };
    li_consume_options o = { .size = sizeof o, .on_dead_letter = take_overdue, .prefetch = N };
    static const li_logger_ops ops = { .size = sizeof ops, .version = 1, .name = "test", .line = count_lost_letters };
    const li_logger logger = { &ops, NULL };
    const li_engine_options engine_options = { .size = sizeof engine_options, .logger = &logger };
    li_error err = LI_ERROR_INIT;
    li_engine *engine;
    char where[40];
    int n_acked;

    o.batch_size = _i == 1 ? 3 : 0;
    o.flags = _i == 2 ? LI_CONSUME_IN_ORDER : 0;
    atomic_store(&refuses_letters, 1);
    start_with_overdue_messages(N, where);
    ck_assert_int_eq(li_engine_new(&engine, &engine_options, NULL), LI_OK);
    ck_assert_int_eq(li_engine_start(engine, 1, NULL), LI_OK);
    ck_assert_int_eq(li_consume(engine, li_part_amqp(), where, "orders", handle_after_letters, &o, NULL, NULL), LI_OK);
    WAIT_UNTIL(atomic_load(&n_letters) >= 2);
    pthread_mutex_lock(&alone.rabbit.lock);
    RABBIT_SAY(alone.rabbit.peer, 1, "\0\x14\0\x28\1\x96\7TIMEOUT\0\0\0\0");
    pthread_mutex_unlock(&alone.rabbit.lock);
    WAIT_UNTIL(atomic_load(&n_warnings) >= 2);
    ck_assert_int_eq(count_subscriptions_and_acks(&n_acked), 1);
    WAIT_UNTIL(li_engine_check_backends(engine, &err) != LI_OK);
    check_contains(err.text, "no dead-letter destination takes");
    if (_i != 3) {
        atomic_store(&refuses_letters, 0);
        WAIT_UNTIL(count_subscriptions_and_acks(&n_acked) == 2 && n_acked == 2);
        WAIT_UNTIL(li_engine_check_backends(engine, NULL) == LI_OK);
    }
    ck_assert_int_eq(li_engine_stop(engine, 10000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    rabbit_stop(&alone.rabbit);
}
END_TEST

static void copy_settings(void *user, const char *data, size_t len)
{
    snprintf(user, 2000, "%.*s", (int)len, data);
}

START_TEST(test_a_destination_names_its_queue_and_its_consumer)
{
    char where[40], settings[2000];
    li_mapping *mapping;
    li_engine *engine;

    rabbit_start(&alone.rabbit, 0);
    snprintf(where, sizeof where, "amqp://127.0.0.1:%d", alone.rabbit.port);
    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_consume(engine, li_part_amqp(), where, "orders", handle_after_letters, NULL, &mapping, NULL),
                     LI_OK);
    ck_assert_int_eq(li_mapping_settings(engine, li_mapping_get_uuid(mapping), LI_Z, copy_settings, settings), LI_OK);
    check_contains(settings, "#orders-dead (consumer orders)");
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    rabbit_stop(&alone.rabbit);
}
END_TEST

START_TEST(test_a_stream_is_refused_and_fails_the_health_check)
{
    li_error err = LI_ERROR_INIT;
    li_engine *engine;
    char where[40];

    rabbit_start(&alone.rabbit, 3);
    pthread_mutex_lock(&alone.rabbit.lock);
    alone.rabbit.is_stream = 1;
    pthread_mutex_unlock(&alone.rabbit.lock);
    snprintf(where, sizeof where, "amqp://127.0.0.1:%d", alone.rabbit.port);
    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_start(engine, 1, NULL), LI_OK);
    ck_assert_int_eq(li_consume(engine, li_part_amqp(), where, "orders", handle_after_letters, NULL, NULL, NULL),
                     LI_OK);
    WAIT_UNTIL(li_engine_check_backends(engine, &err) != LI_OK && strstr(err.text, "is a RabbitMQ stream"));
    check_contains(err.text, "stream (not supported");
    ck_assert_int_eq(li_engine_stop(engine, 10000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    rabbit_stop(&alone.rabbit);
    ck_assert_int_eq(alone.rabbit.most_out, 0);
}
END_TEST

/* The broker would serve no other subscription of a single active consumer. */
START_TEST(test_the_first_subscription_covers_an_explicit_parallel)
{
    li_consume_options o = { .size = sizeof o, .parallel = 16 };
    li_invocation *invocation = NULL;
    li_engine *engine;
    char where[40];

    rabbit_start(&alone.rabbit, 1);
    snprintf(where, sizeof where, "amqp://127.0.0.1:%d", alone.rabbit.port);
    ck_assert_int_eq(li_engine_new(&engine, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_start(engine, 1, NULL), LI_OK);
    ck_assert_int_eq(li_consume(engine, li_part_amqp(), where, "orders", NULL, &o, NULL, NULL), LI_OK);
    WAIT_UNTIL(li_next(engine, "orders", LI_Z, 100, &invocation) == LI_OK && invocation);
    li_batch_respond(invocation);
    ck_assert_int_eq(li_engine_stop(engine, 10000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    rabbit_stop(&alone.rabbit);
    ck_assert_int_eq(alone.rabbit.prefetch, 17);
}
END_TEST

START_TEST(test_an_explicit_prefetch_is_exact_and_ends_the_wait_of_a_batch)
{
    const lii_consumer_ops *ops;
    li_fetch first;
    li_item item;

    consumer_options.prefetch = 2;
    ops = open_consumer(NULL);
    fetch_one(&first, &item);
    ck_assert(!ops->is_full(alone.source->self));
    fetch_one(&alone.fetch, alone.items);
    ck_assert(ops->is_full(alone.source->self));
    finish_fetch(&first, LI_SETTLE_DONE);
    ck_assert(!ops->is_full(alone.source->self));
    close_alone();
    ck_assert_int_eq(alone.rabbit.most_out, 2);
    ck_assert_int_eq(alone.rabbit.n_subscriptions, 1);
}
END_TEST

START_TEST(test_in_order_keeps_the_order_through_a_pause)
{
    const lii_consumer_ops *ops;
    li_fetch running;
    li_item item;

    consumer_options.flags = LI_CONSUME_IN_ORDER;
    ops = open_consumer(NULL);
    fetch_one(&running, &item);
    fetch_one(&alone.fetch, alone.items);
    ops->set_paused(alone.source->self, 1);
    finish_fetch(&alone.fetch, LI_SETTLE_RETRY);
    finish_fetch(&running, LI_SETTLE_RETRY);
    ops->set_paused(alone.source->self, 0);
    for (int i = 0; i < 20; i++) {
        char body[12];

        snprintf(body, sizeof body, "%d", i);
        fetch_one(&alone.fetch, alone.items);
        ck_assert(text_is(alone.items->data, alone.items->data_len, body));
        finish_fetch(&alone.fetch, LI_SETTLE_DONE);
    }
    close_alone();
    ck_assert_int_eq(alone.rabbit.n_returned + alone.rabbit.n_wrong, 0);
    ck_assert_int_eq(alone.rabbit.n_subscriptions, 1);
}
END_TEST

START_TEST(test_the_prefetch_covers_the_batches_unless_they_are_too_large)
{
    li_fetch fetch = { .max = 1, .wanted = 2000 };
    lii_rabbit r = { .broker.host = &alone.h.host, .options.batch_size = 500 };

    heard_new(&alone.h);
    r.subscription.prefetch = lii_rabbit_consumer_prefetch(&r, &fetch);
    ck_assert_uint_eq(r.subscription.prefetch, 2500);
    r.n_out = 300;
    r.unfetched_bytes = 300 << 20;
    r.options.memory_bytes = 1 << 30;
    ck_assert(!lii_rabbit_shrink_prefetch(&r));
    r.options.memory_bytes = 64 << 20;
    ck_assert(lii_rabbit_shrink_prefetch(&r));
    ck_assert_uint_lt(lii_rabbit_consumer_prefetch(&r, &fetch), 70);
    ck_assert(!lii_rabbit_shrink_prefetch(&r));
}
END_TEST

START_TEST(test_wrong_declarations_are_refused)
{
    static char too_long[257];
    static const li_consume_binding bindings[] = { { .exchange = "x" },
                                                   { .routing_key = "k" },
                                                   { .exchange = "x", .routing_key = too_long },
                                                   { .exchange = "x", .exchange_flags = LI_DECLARE_TRANSIENT },
                                                   { "x", "", "topic", NULL, LI_DECLARE_EXCLUSIVE },
                                                   { .exchange = "x", .arguments = "[]" } };
    static const struct {
        li_consume_options options;
        const char *text;
    } cases[] = {
        { { .prefetch = 65536 }, "at most 65535" },
        { { .queue_arguments = "{}" }, "queue_arguments needs LI_CONSUME_DECLARE" },
        { { .queue_flags = LI_DECLARE_TRANSIENT }, "queue_flags needs LI_CONSUME_DECLARE" },
        { { .flags = LI_CONSUME_DECLARE, .queue_flags = 8 }, "only LI_DECLARE_*" },
        { { .flags = LI_CONSUME_DECLARE, .queue_arguments = "{x}" }, "(byte 1)" },
        { { .flags = LI_CONSUME_DECLARE, .queue_arguments = "{\"a\":[1.5]}" }, "whole numbers" },
        { { .n_bindings = 1 }, "bindings must point" },
        { { .bindings = bindings, .n_bindings = 2 }, "bindings[1].exchange must not be empty" },
        { { .bindings = bindings + 2, .n_bindings = 1 }, "routing_key must have at most 255" },
        { { .bindings = bindings + 3, .n_bindings = 1 }, "needs an exchange_type" },
        { { .bindings = bindings + 4, .n_bindings = 1 }, "exchange_flags must have only" },
        { { .bindings = bindings + 5, .n_bindings = 1 }, "arguments must be a JSON object" },
    };
    char where[40];
    world w;

    rabbit_start(&alone.rabbit, 0);
    snprintf(where, sizeof where, "amqp://127.0.0.1:%d", alone.rabbit.port);
    memset(too_long, 'k', sizeof too_long - 1);
    world_new(&w);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        li_consume_options o = cases[i].options;
        li_error err = LI_ERROR_INIT;

        o.size = sizeof o;
        ck_assert_int_eq(li_consume(w.engine, li_part_amqp(), where, "orders", NULL, &o, NULL, &err), LI_E_INVALID);
        check_contains(err.text, cases[i].text);
    }
    world_free(&w);
    rabbit_stop(&alone.rabbit);
}
END_TEST

Suite *suite_amqp(void);
Suite *suite_amqp(void)
{
    Suite *s = suite_create("amqp");
    TCase *t = tcase_create("messages");

    tcase_add_test(t, test_esm_130_a_message_has_all_properties_and_null_for_those_that_were_not_sent);
    tcase_add_test(t, test_esm_133_a_queue_needs_a_host_and_a_name);
    tcase_add_test(t, test_esm_131_messages_stand_under_their_queue_and_its_virtual_host);
    tcase_add_loop_test(t, test_esm_20_a_rabbit_that_answers_wrongly_or_never_is_told_and_tried_again_later, 0,
                        N_BAD_BROKERS);
    tcase_add_test(
        t, test_esm_132_esm_300_esm_302_a_batch_that_failed_goes_back_whole_after_a_while_and_comes_again_first);
    tcase_add_test(t, test_esm_130_headers_of_each_type_reach_the_function);
    tcase_add_test(t, test_esm_303_one_acknowledgement_covers_a_whole_batch);
    tcase_add_loop_test(t, test_esm_356_what_was_given_back_comes_before_what_crossed_it_on_the_line, 0, 2);
    tcase_add_test(t, test_esm_132_esm_227_a_batch_that_failed_goes_back_though_the_last_message_was_left_out);
    tcase_add_test(t, test_esm_302_what_was_given_back_is_not_waited_for_when_it_cannot_come);
    tcase_add_test(t, test_esm_52_a_message_that_is_too_large_for_an_event_is_dropped_and_the_log_says_so);
    tcase_add_test(t, test_esm_20_a_mapping_of_the_store_says_that_nobody_has_told_where_its_broker_is);
    tcase_add_test(t, test_esm_41_an_update_changes_the_access_to_a_broker_and_keeps_the_virtual_host);
    tcase_add_test(t, test_a_broker_that_stands_by_is_tried_when_the_first_is_gone);
    tcase_add_test(t, test_esm_148_a_mapping_shows_that_its_broker_is_not_there_until_it_is);
    tcase_add_test(t, test_esm_20_a_queue_that_is_deleted_and_made_again_is_read_again);
    tcase_add_loop_test(t, test_the_place_of_a_broker_is_read_whole_or_refused_with_what_is_right, 0,
                        sizeof places / sizeof places[0]);
    tcase_add_test(t, test_a_partial_batch_response_with_the_handlers_own_id_acknowledges_nothing);
    tcase_add_loop_test(t, test_the_socket_wakes_the_mapping_and_only_a_failed_message_is_rejected, 0, 2);
    tcase_add_test(t, test_the_lag_counts_ready_and_unacknowledged_messages_until_it_is_stale);
    tcase_add_test(t, test_a_queue_whose_depth_is_refused_is_still_read);
    tcase_add_test(t, test_a_failed_login_leaves_the_other_sockets_of_the_process_alone);
    tcase_add_loop_test(t, test_the_reason_of_a_closed_channel_or_connection_is_reported, 0, 2);
    tcase_add_test(t, test_random_messages_give_the_same_records_as_their_event);
    tcase_add_loop_test(t, test_the_prefetch_of_a_consumer_grows_only_with_its_held_messages, 0, 2);
    tcase_add_loop_test(t, test_a_consumer_is_opened_or_refused_without_its_password, 0,
                        sizeof consumer_cases / sizeof consumer_cases[0]);
    tcase_add_loop_test(t, test_a_dead_letter_without_a_broker_fails_with_the_reason, 0, 2);
    tcase_add_test(t, test_the_prefetch_follows_the_handlers_rate_and_the_size_of_messages);
    tcase_add_loop_test(t, test_a_silent_broker_and_its_return_are_noticed_without_a_fetch, 0, 2);
    tcase_add_test(t, test_a_response_that_is_read_late_is_not_silence);
    tcase_add_loop_test(t, test_esm_301_heartbeats_go_on_while_the_mapping_has_no_turn, 0, 2);
    tcase_add_test(t, test_a_stream_is_refused_and_fails_the_health_check);
    tcase_add_test(t, test_a_pause_returns_messages_once);
    tcase_add_test(t, test_the_first_subscription_covers_an_explicit_parallel);
    tcase_add_test(t, test_a_pause_with_nothing_to_return_wakes_the_queue_for_a_standby);
    tcase_add_test(t, test_a_limit_returns_the_extra_prefetch);
    tcase_add_test(t, test_a_message_has_a_lasting_name_and_only_its_own_deliveries);
    tcase_add_loop_test(t, test_a_message_moves_at_its_15th_delivery_before_any_other_runs, 0, 4);
    tcase_add_loop_test(t, test_a_stop_moves_the_overdue_messages_first, 0, 2);
    tcase_add_test(t, test_a_consumer_refuses_a_source_that_cannot_move_messages);
    tcase_add_loop_test(t, test_a_refused_move_prevents_a_new_subscription, 0, 4);
    tcase_add_test(t, test_a_destination_names_its_queue_and_its_consumer);
    tcase_add_test(t, test_an_explicit_prefetch_is_exact_and_ends_the_wait_of_a_batch);
    tcase_add_test(t, test_in_order_keeps_the_order_through_a_pause);
    tcase_add_test(t, test_the_prefetch_covers_the_batches_unless_they_are_too_large);
    tcase_add_test(t, test_wrong_declarations_are_refused);
    suite_add_tcase(s, t);
    return s;
}

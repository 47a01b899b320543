/* test_activemq.c - queues of ActiveMQ: events, answers, and brokers that refuse, lie or go away. The real one has
 * `make check-brokers`. */
#define TIMEOUT_MS 30000
#include <float.h>
#include <math.h>

#include "connector/activemq/activemq.h"
#include "base/alloc.h"
#include "support/fixture.h"

#include <lambdainvoke/contract.h>
#include <lambdainvoke/pattern.h>

#include "contract/mutants.h"
#include "support/contracts.h"
#include "support/bad_broker.h"
#include "support/certificate.h"
#include "support/compare_records.h"
#include "support/fake_activemq.h"
#include "contract/patient_run.h"

static fake_broker there;
static li_error err;

static void set_up(void)
{
    li_error_init(&err, sizeof err);
    fake_broker_new(&there);
}

static void tear_down(void)
{
    fake_broker_free(&there);
}

/* ---- events */

START_TEST(test_esm_120_text_messages_reach_the_function_with_all_that_they_have)
{
    pn_message_t *m = pn_message();
    pn_atom_t id = { .type = PN_STRING, .u.as_bytes = { 4, "ID:1" } };
    lii_message event;

    memset(&event, 0, sizeof event);
    lii_message_init(&event, &lii_malloc_allocator);
    pn_message_set_id(m, id);
    pn_message_set_durable(m, true);
    pn_message_set_priority(m, 7);
    pn_message_set_creation_time(m, 1598827811958);
    pn_message_set_delivery_count(m, 1);
    pn_data_put_map(pn_message_properties(m));
    pn_data_enter(pn_message_properties(m));
    pn_data_put_string(pn_message_properties(m), pn_bytes(5, "index"));
    pn_data_put_int(pn_message_properties(m), 1);
    pn_data_put_string(pn_message_properties(m), pn_bytes(7, "doAlarm"));
    pn_data_put_bool(pn_message_properties(m), false);
    pn_data_exit(pn_message_properties(m));
    pn_data_put_string(pn_message_body(m), pn_bytes(3, "\xc3\xa9!"));
    event.arrival_ms = 1598827811999;
    ck_assert_int_eq(lii_activemq_write(&event, m, "orders"), LI_OK);
    lii_buf_add(&event.text, "", 1);
    ck_assert_str_eq(
        event.text.data,
        "{\"messageID\":\"ID:1\",\"messageType\":\"jms/text-message\",\"timestamp\":1598827811958,\"deliveryMode\":2,"
        "\"correlationID\":null,\"replyTo\":null,\"destination\":{\"physicalName\":\"orders\"},\"redelivered\":true,"
        "\"type\":null,\"expiration\":0,\"priority\":7,\"brokerInTime\":1598827811958,\"brokerOutTime\":1598827811999,"
        "\"properties\":{\"index\":\"1\",\"doAlarm\":\"false\"}");
    ck_assert(text_is(event.body.data, event.body.len, "\xc3\xa9!"));
    lii_message_fini(&event);
    pn_message_free(m);
}
END_TEST

START_TEST(test_esm_120_messages_that_are_neither_text_nor_bytes_are_left_out)
{
    pn_message_t *m = pn_message();
    lii_message event;

    memset(&event, 0, sizeof event);
    lii_message_init(&event, &lii_malloc_allocator);
    pn_data_put_binary(pn_message_body(m), pn_bytes(2, "\0\xff"));
    ck_assert_int_eq(lii_activemq_write(&event, m, "orders"), LI_OK);
    lii_buf_add(&event.text, "", 1);
    check_contains(event.text.data, "\"jms/bytes-message\"");
    ck_assert_uint_eq(event.body.len, 2);
    pn_data_clear(pn_message_body(m));
    pn_data_put_map(pn_message_body(m));
    ck_assert_int_eq(lii_activemq_write(&event, m, "orders"), LI_E_NOTSUP);
    lii_message_fini(&event);
    pn_message_free(m);
}
END_TEST

/* As they come from a broker, one after the other, by the reader that a source has for all. */
static const char *read_next(pn_message_t *reader, pn_message_t *m, li_status expected)
{
    static lii_message event;
    char bytes[1000];
    size_t len = sizeof bytes;

    ck_assert_int_eq(pn_message_encode(m, bytes, &len), 0);
    lii_message_fini(&event);
    lii_message_init(&event, &lii_malloc_allocator);
    event.arrival_ms = 1000;
    ck_assert_int_eq(lii_activemq_read(&event, reader, bytes, len, "orders"), expected);
    lii_buf_addf(&event.text, "|%.*s", (int)event.body.len, event.body.len ? event.body.data : "");
    lii_buf_add(&event.text, "", 1);
    return event.text.data;
}

START_TEST(test_esm_120_a_message_has_nothing_of_the_one_before_it)
{
    pn_message_t *reader = pn_message(), *m = pn_message();
    const char *event;

    pn_message_set_durable(m, true);
    pn_message_set_priority(m, 9);
    pn_message_set_ttl(m, 500);
    pn_message_set_subject(m, "refund");
    pn_data_put_map(pn_message_properties(m));
    pn_data_enter(pn_message_properties(m));
    pn_data_put_string(pn_message_properties(m), pn_bytes(4, "card"));
    pn_data_put_double(pn_message_properties(m), 0.1);
    pn_data_exit(pn_message_properties(m));
    pn_data_put_string(pn_message_body(m), pn_bytes(6, "secret"));
    event = read_next(reader, m, LI_OK);
    check_contains(event, "\"properties\":{\"card\":\"0.1\"}|secret");
    check_contains(event, "\"expiration\":1500");
    pn_message_clear(m);
    event = read_next(reader, m, LI_OK);
    check_contains(event, "\"deliveryMode\":1,");
    check_contains(event, "\"type\":null,\"expiration\":0,\"priority\":4,");
    check_contains(event, "\"properties\":{}|");
    ck_assert_ptr_null(strstr(event, "secret"));
    pn_message_free(m);
    pn_message_free(reader);
}
END_TEST

START_TEST(test_esm_120_uuids_are_text_and_data_sections_are_joined)
{
    static const char sections[] = "\0\x53\x75\xa0\3one\0\x53\x75\xa0\3two";
    pn_message_t *reader = pn_message(), *m = pn_message();
    pn_atom_t id = { .type = PN_UUID };
    lii_message event = { 0 };

    memcpy(id.u.as_uuid.bytes, "\xff\1\2\3\4\5\6\7abcdefgh", 16);
    pn_message_set_id(m, id);
    pn_message_set_correlation_id(m, id);
    check_contains(read_next(reader, m, LI_OK), "\"messageID\":\"ff010203-0405-0607-6162-636465666768\"");
    check_contains(read_next(reader, m, LI_OK), "\"correlationID\":\"ff010203-");
    lii_message_init(&event, &lii_malloc_allocator);
    ck_assert_int_eq(lii_activemq_read(&event, reader, sections, sizeof sections - 1, "orders"), LI_OK);
    check_text(event.body.data, event.body.len, "onetwo");
    lii_message_fini(&event);
    pn_message_free(m);
    pn_message_free(reader);
}
END_TEST

static void check_number(double value, int is_float, const char *expected)
{
    char number[LII_BROKER_NUMBER];
    size_t len = lii_broker_number(value, is_float, number);

    ck_assert_str_eq(number, expected);
    ck_assert_uint_eq(len, strlen(expected));
}

START_TEST(test_esm_120_fractions_are_the_text_that_java_makes_of_them)
{
    check_number(0, 0, "0.0");
    check_number(-100, 0, "-100.0");
    check_number(1e6, 0, "1000000.0");
    check_number(9999999.5, 0, "9999999.5");
    check_number(1e7, 0, "1.0E7");
    check_number(12345678, 0, "1.2345678E7");
    check_number(0.012, 0, "0.012");
    check_number(0.001, 0, "0.001");
    check_number(0.0001, 0, "1.0E-4");
    check_number(1.0 / 3, 0, "0.3333333333333333");
    check_number(DBL_MAX, 0, "1.7976931348623157E308");
    check_number(4.9e-324, 0, "4.9E-324");
    check_number((double)0.1f, 1, "0.1");
    check_number((double)FLT_MAX, 1, "3.4028235E38");
    check_number(-HUGE_VAL, 0, "-Infinity");
    check_number((double)NAN, 0, "NaN");
}
END_TEST

START_TEST(test_esm_120_objects_of_java_are_left_out)
{
    pn_message_t *reader = pn_message(), *m = pn_message();

    pn_message_set_inferred(m, true);
    pn_data_put_binary(pn_message_body(m), pn_bytes(2, "\xac\xed"));
    read_next(reader, m, LI_OK);
    pn_message_set_content_type(m, "application/x-java-serialized-object");
    read_next(reader, m, LI_E_NOTSUP);
    pn_message_free(m);
    pn_message_free(reader);
}
END_TEST

START_TEST(test_esm_121_a_queue_needs_a_host_and_a_name)
{
    li_activemq_options options = LI_ACTIVEMQ_OPTIONS_INIT;
    li_source source;

    ck_assert_int_eq(li_activemq_source_new(&options, &source, &err), LI_E_VALIDATION);
    check_contains(err.text, "a host");
    options.host = li_z("localhost");
    ck_assert_int_eq(li_activemq_source_new(&options, &source, &err), LI_E_VALIDATION);
    check_contains(err.text, "1 to 255 bytes");
}
END_TEST

START_TEST(test_esm_41_a_mapping_of_activemq_has_no_virtual_host)
{
    li_endpoint place = { .size = sizeof place,
                          .service = li_z("mq"),
                          .target = li_z("arn:aws:mq:"),
                          .uri = li_z("activemq://127.0.0.1:1") };
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    world w;

    world_new(&w);
    ck_assert_int_eq(li_engine_connect(w.engine, li_part_activemq(), &place, 1, &err), LI_OK);
    add_function(w.engine, "see", scripted, NULL);
    spec.source_arn = li_z("arn:aws:mq:us-east-1:000000000000:broker:b:b-1#orders");
    spec.function = li_z("see");
    spec.properties =
        li_z("{\"Queues\":[\"orders\"],\"SourceAccessConfigurations\":[{\"Type\":\"VIRTUAL_HOST\",\"URI\":\"shop\"}]}");
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_E_VALIDATION);
    check_contains(err.text, "VIRTUAL_HOST is only supported for RabbitMQ");
    world_free(&w);
}
END_TEST

/* ---- the contract of sources */

static li_contract_memory memory;

static li_status open_source(void *user, int32_t is_new, li_source *source)
{
    li_activemq_options options = LI_ACTIVEMQ_OPTIONS_INIT;

    set_patience(user);
    pthread_mutex_lock(&there.lock);
    if (is_new)
        there.n_messages = 0;
    if (is_new)
        memset(there.messages, 0, FAKE_MOST * sizeof *there.messages);
    pthread_mutex_unlock(&there.lock);
    options.host = li_z("127.0.0.1");
    options.port = (uint32_t)there.port;
    options.queue = li_z("orders");
    options.allocator = &memory.allocator;
    return li_activemq_source_new(&options, source, NULL);
}

static li_status put(void *user, const char *group, const char *data)
{
    (void)user, (void)group;
    fake_put(&there, data);
    return LI_OK;
}

/* Until the broker does something, or a millisecond. */
static void work(void *user)
{
    struct timespec until;

    (void)user;
    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_nsec += 1000000;
    until.tv_sec += until.tv_nsec / 1000000000;
    until.tv_nsec %= 1000000000;
    pthread_mutex_lock(&there.lock);
    pthread_cond_timedwait(&there.changed, &there.lock, &until);
    pthread_mutex_unlock(&there.lock);
}

/* What was not answered is the broker's again when the connection has ended. */
static void pass(void *user)
{
    (void)user;
    pthread_mutex_lock(&there.lock);
    while (there.connection)
        pthread_cond_wait(&there.changed, &there.lock);
    pthread_mutex_unlock(&there.lock);
}

static uint64_t real_ms(void *user)
{
    struct timespec now;

    (void)user;
    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

START_TEST(test_esm_360_a_queue_of_activemq_keeps_the_contract_of_sources)
{
    const char *arn = "arn:aws:mq:us-east-1:000000000000:broker:b:b-1";
    patient_run run = { .env = { open_source, put, work, pass, real_ms, &memory, arn, 2000, 0, &run } };
    verdicts v;

    memset(&v, 0, sizeof v);
    li_contract_memory_init(&memory);
    li_contract_init(&run.contract, NULL, note_verdict, &v);
    li_contract_source(&run.contract, &run.env);
    ck_assert_str_eq(v.failed, "");
    ck_assert_str_eq(v.not_claimed, " order place latest describe");
    ck_assert_int_eq(memory.live, 0);
}
END_TEST

/* ---- answers */

static li_source *source_at(int port)
{
    static li_source source;
    li_activemq_options options = LI_ACTIVEMQ_OPTIONS_INIT;

    options.host = li_z("127.0.0.1");
    options.port = (uint32_t)port;
    options.queue = li_z("orders");
    ck_assert_int_eq(li_activemq_source_new(&options, &source, NULL), LI_OK);
    return &source;
}

static void settle(heard *h, const li_source *source, li_fetch *fetch, int32_t how)
{
    const li_item *items[10];
    int n_posted = heard_posts(h);
    size_t i;

    for (i = 0; i < fetch->n; i++)
        items[i] = &fetch->items[i];
    ck_assert_int_eq(source->ops->settle(source->self, NULL, items, fetch->n, how, how == LI_SETTLE_RETRY ? 1000 : 0),
                     LI_OK);
    /* or nobody would fetch again, if there is nothing else */
    ck_assert(how != LI_SETTLE_RETRY || heard_posts(h) > n_posted);
    source->ops->release(source->self, fetch);
    h->now_ms += 1000;
}

static int is_again(const li_item *item)
{
    const lii_message *m = item->internal;

    return memmem(m->text.data, m->text.len, "\"redelivered\":true", 18) != NULL;
}

START_TEST(test_esm_122_esm_310_what_fails_comes_again_and_goes_to_the_dead_letter_queue_after_seven_times)
{
    li_source *source = source_at(there.port);
    li_item items[10];
    li_fetch fetch;
    heard h;
    int i;

    heard_new(&h);
    fake_put(&there, "one");
    ck_assert_int_eq(source->ops->open(source->self, &h.host, NULL), LI_OK);
    heard_fetch(&h, source, &fetch, items);
    ck_assert_int_eq(h.status, LI_OK);
    for (i = 0; i < 7; i++) {
        while (fetch.n == 0)
            heard_fetch(&h, source, &fetch, items);
        ck_assert_int_eq(is_again(&items[0]), i > 0);
        settle(&h, source, &fetch, LI_SETTLE_RETRY);
        ck_assert_int_eq(h.incident == LI_SOURCE_SKIPPED, i == 6);
        if (i < 6)
            heard_fetch(&h, source, &fetch, items);
    }
    fake_put(&there, "two");
    while (fetch.n == 0)
        heard_fetch(&h, source, &fetch, items);
    check_text(items[0].data, items[0].data_len, "two");
    fake_wait(&there, &there.n_dead, 1);
    settle(&h, source, &fetch, LI_SETTLE_DONE);
    fake_wait(&there, &there.n_done, 1);
    source->ops->close(source->self);
    source->ops->free(source->self);
}
END_TEST

static void give_back_first(const li_source *source, li_fetch *fetch)
{
    const li_item *item = &fetch->items[0];
    li_item none[10];
    li_fetch next = { .size = sizeof next, .items = none, .max = 10 };

    ck_assert_int_eq(source->ops->settle(source->self, NULL, &item, 1, LI_SETTLE_RETRY, 0), LI_OK);
    source->ops->release(source->self, fetch);
    ck_assert_int_eq(source->ops->fetch(source->self, NULL, 0, &next), LI_OK);
    ck_assert_uint_eq(next.n, 0);
}

/* The broker stands still meanwhile: it has not yet said that it sends no more, which the first one waits for. */
static void fetch_some(heard *h, li_source *source, li_fetch *fetch, li_item *items)
{
    do
        heard_fetch(h, source, fetch, items);
    while (fetch->n == 0);
}

START_TEST(test_esm_52_esm_120_a_message_that_no_handler_can_get_is_a_dead_letter)
{
    li_source *source = source_at(there.port);
    li_item items[10];
    li_fetch fetch;
    heard h;

    heard_new(&h);
    fake_put(&there, "(a map)");
    fake_put(&there, "too large");
    ck_assert_int_eq(source->ops->open(source->self, &h.host, NULL), LI_OK);
    fetch_some(&h, source, &fetch, items);
    ck_assert_int_eq(h.incident, LI_SOURCE_SKIPPED);
    settle(&h, source, &fetch, LI_SETTLE_DROP);
    fake_wait(&there, &there.n_dead, 2);
    source->ops->close(source->self);
    source->ops->free(source->self);
}
END_TEST

static int failures_of_first(void)
{
    int n;

    pthread_mutex_lock(&there.lock);
    n = there.messages[0].n_failed;
    pthread_mutex_unlock(&there.lock);
    return n;
}

/* The broker counts a failure for the outcome "modified", but not for "released". */
START_TEST(test_esm_312_a_message_is_released_if_untried_modified_if_it_failed_and_accepted_if_done)
{
    li_source *source = source_at(there.port);
    li_item items[10];
    const li_item *untried = &items[0];
    li_fetch fetch = { 0 };
    heard h;

    heard_new(&h);
    fake_put(&there, "one");
    ck_assert_int_eq(source->ops->open(source->self, &h.host, NULL), LI_OK);
    fetch_some(&h, source, &fetch, items);
    ck_assert_int_eq(source->ops->settle(source->self, NULL, &untried, 1, LI_SETTLE_RETRY, 0), LI_OK);
    source->ops->release(source->self, &fetch);

    fetch_some(&h, source, &fetch, items);
    ck_assert_int_eq(failures_of_first(), 0);
    settle(&h, source, &fetch, LI_SETTLE_RETRY);

    fetch_some(&h, source, &fetch, items);
    ck_assert_int_eq(failures_of_first(), 1);
    settle(&h, source, &fetch, LI_SETTLE_DONE);
    fake_wait(&there, &there.n_done, 1);
    source->ops->close(source->self);
    source->ops->free(source->self);
}
END_TEST

START_TEST(test_what_is_given_back_while_others_are_on_their_way_back_comes_again_behind_them)
{
    static const char *const texts[] = { "one", "two" };
    li_source *source = source_at(there.port);
    li_item items[2][10];
    li_fetch fetches[2];
    heard h;
    int i;

    heard_new(&h);
    ck_assert_int_eq(source->ops->open(source->self, &h.host, NULL), LI_OK);
    for (i = 0; i < 2; i++) {
        fake_put(&there, texts[i]);
        do
            heard_fetch(&h, source, &fetches[i], items[i]);
        while (fetches[i].n == 0);
    }
    pthread_mutex_lock(&there.lock);
    give_back_first(source, &fetches[0]);
    give_back_first(source, &fetches[1]);
    pthread_mutex_unlock(&there.lock);
    for (i = 0; i < 2;) {
        if (heard_fetch(&h, source, &fetches[0], items[0]) > 0)
            check_text(items[0][0].data, items[0][0].data_len, texts[i]);
        i += (int)fetches[0].n;
        source->ops->release(source->self, &fetches[0]);
    }
    source->ops->close(source->self);
    source->ops->free(source->self);
}
END_TEST

/* ---- with a function */

static struct {
    li_invocation *first;
    int runs;
} held;

static int32_t hold_first(li_invocation *invocation, void *environment, void *user)
{
    (void)environment, (void)user;
    if (held.runs++ > 0)
        return LI_DONE;
    held.first = invocation;
    return LI_PENDING;
}

static void go_until(const world *w, const int *number, int least)
{
    int i, n = 0;

    for (i = 0; i < 20000 && n < least; i++) {
        ck_assert_int_eq(li_clock_advance(w->clock, 10 * LI_MS_NS, NULL), LI_OK);
        li_engine_run_until_idle(w->engine, NULL);
        work(NULL);
        pthread_mutex_lock(&there.lock);
        n = *number;
        pthread_mutex_unlock(&there.lock);
    }
    ck_assert_int_ge(n, least);
}

/* The first message is not wanted; the second runs, and the third waits for it. */
START_TEST(test_esm_123_esm_124_a_broker_has_one_batch_at_a_time_and_back_at_once_what_no_filter_wants)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    world w;

    fake_put(&there, "{\"a\":2}");
    fake_put(&there, "{\"a\":1}");
    fake_put(&there, "{\"a\":1}");
    world_new(&w);
    add_function(w.engine, "hold", hold_first, NULL);
    spec.source = *source_at(there.port);
    spec.source_arn = li_z("arn:aws:mq:us-east-1:000000000000:broker:b:b-1");
    spec.function = li_z("hold");
    spec.batch_size = 1;
    spec.filters = li_z("[{\"data\":{\"a\":[1]}}]");
    spec.filtering = li_pattern_filter_ops();
    ck_assert_msg(li_mapping_create(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
    go_until(&w, &held.runs, 1);
    go_until(&w, &there.n_done, 1);
    advance_s(&w, 10);
    ck_assert_int_eq(held.runs, 1);
    ck_assert_int_eq(there.n_done, 1);
    li_invocation_respond(held.first, "{}", 2);
    go_until(&w, &there.n_done, 3);
    ck_assert_int_eq(held.runs, 2);
    world_free(&w);
}
END_TEST

/* ---- brokers that are none, or refuse */

START_TEST(test_esm_20_a_broker_that_answers_wrongly_or_never_is_told_and_tried_again_later)
{
    check_bad_broker(_i, source_at);
}
END_TEST

START_TEST(test_esm_20_a_broker_that_refuses_the_user_is_told_as_that)
{
    li_source *source = source_at(there.port);
    li_item items[10];
    li_fetch fetch;
    heard h;

    heard_new(&h);
    there.refuses = "amqp:unauthorized-access";
    ck_assert_int_eq(source->ops->open(source->self, &h.host, NULL), LI_OK);
    heard_fetch(&h, source, &fetch, items);
    ck_assert_int_eq(h.status, LI_E_DENIED);
    ck_assert_str_eq(h.reason, "EVENT_SOURCE_AUTHN_ERROR");
    check_contains(h.text, "User name or password is invalid. (host 127.0.0.1, port ");
    source->ops->close(source->self);
    source->ops->free(source->self);
}
END_TEST

static const struct {
    const char *name, *trusted; /* of the certificate; whom the mapping trusts */
    li_status status;
} certificates[] = { { "localhost", "localhost", LI_OK },
                     { "localhost", "other.example", LI_E_DENIED },
                     { "other.example", "other.example", LI_E_DENIED } };

START_TEST(test_esm_148_a_broker_whose_certificate_does_not_fit_is_not_told_the_password)
{
    li_activemq_options options = LI_ACTIVEMQ_OPTIONS_INIT;
    char folder[] = "/tmp/li-tls-XXXXXX", certificate[200], key[200], trusted[200], none[200];
    li_item items[10];
    li_source source;
    li_fetch fetch;
    heard h;

    ck_assert_ptr_nonnull(mkdtemp(folder));
    ck_assert(make_certificate(folder, "localhost", trusted, none) &&
              make_certificate(folder, "other.example", certificate, key));
    snprintf(trusted, sizeof trusted, "%s/%s.crt", folder, certificates[_i].trusted);
    snprintf(certificate, sizeof certificate, "%s/%s.crt", folder, certificates[_i].name);
    snprintf(key, sizeof key, "%s/%s.key", folder, certificates[_i].name);
    there.certificate = certificate;
    there.key = key;
    heard_new(&h);
    options.host = li_z("localhost");
    options.port = (uint32_t)there.port;
    options.queue = li_z("orders");
    options.ca_file = li_z(trusted);
    options.is_tls = 1;
    ck_assert_int_eq(li_activemq_source_new(&options, &source, NULL), LI_OK);
    ck_assert_int_eq(source.ops->open(source.self, &h.host, NULL), LI_OK);
    heard_fetch(&h, &source, &fetch, items);
    ck_assert_msg(h.status == certificates[_i].status, "%s: %s", li_status_name(h.status), h.text);
    ck_assert_str_eq(h.reason, h.status == LI_OK ? "" : "EVENT_SOURCE_AUTHN_ERROR");
    ck_assert_int_eq(there.n_opened, h.status == LI_OK);
    source.ops->close(source.self);
    source.ops->free(source.self);
    snprintf(none, sizeof none, "rm -r %s", folder);
    ck_assert_int_eq(system(none), 0);
}
END_TEST

/* ---- records */

static void decorate_at_random(pn_message_t *m, int index)
{
    pn_data_t *map = pn_message_properties(m);
    lii_random random;
    char bytes[12];

    lii_random_seed(&random, (uint64_t)index);
    pn_message_set_creation_time(m, (int64_t)random_below(&random, 4) - 1);
    if (random_below(&random, 2))
        pn_message_set_id(m, (pn_atom_t){ .type = PN_NULL });
    pn_data_clear(pn_message_body(m));
    pn_data_put_binary(pn_message_body(m), pn_bytes(random_bytes(&random, bytes, sizeof bytes), bytes));
    pn_data_put_map(map);
    pn_data_enter(map);
    for (size_t n = random_below(&random, 4); n > 0; n--) {
        pn_data_put_string(map, pn_bytes(random_bytes(&random, bytes, sizeof bytes), bytes));
        if (random_below(&random, 2))
            pn_data_put_string(map, pn_bytes(random_bytes(&random, bytes, sizeof bytes), bytes));
        else
            pn_data_put_long(map, (int64_t)lii_random_u64(&random));
    }
    pn_data_exit(map);
}

START_TEST(test_random_messages_give_the_same_records_as_their_event)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    comparison c = { 0 };
    world w;

    there.decorate = decorate_at_random;
    for (int i = 0; i < 100; i++)
        fake_put(&there, "");
    world_new(&w);
    spec.source = *source_at(there.port);
    spec.source_arn = li_z("arn:aws:mq:us-east-1:000000000000:broker:b:b-1#orders");
    compare_records(&w, &spec, &c, 100);
    world_free(&w);
    ck_assert_uint_gt(c.n_headers, 0);
}
END_TEST

Suite *suite_activemq(void);
Suite *suite_activemq(void)
{
    Suite *s = suite_create("activemq");
    TCase *t = tcase_create("queues"), *bad = tcase_create("bad brokers");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_test(t, test_esm_120_text_messages_reach_the_function_with_all_that_they_have);
    tcase_add_test(t, test_esm_120_a_message_has_nothing_of_the_one_before_it);
    tcase_add_test(t, test_esm_120_fractions_are_the_text_that_java_makes_of_them);
    tcase_add_test(t, test_esm_120_objects_of_java_are_left_out);
    tcase_add_test(t, test_esm_120_messages_that_are_neither_text_nor_bytes_are_left_out);
    tcase_add_test(t, test_esm_41_a_mapping_of_activemq_has_no_virtual_host);
    tcase_add_test(t, test_esm_121_a_queue_needs_a_host_and_a_name);
    tcase_add_test(t, test_esm_122_esm_310_what_fails_comes_again_and_goes_to_the_dead_letter_queue_after_seven_times);
    tcase_add_test(t, test_esm_123_esm_124_a_broker_has_one_batch_at_a_time_and_back_at_once_what_no_filter_wants);
    tcase_add_test(t, test_esm_312_a_message_is_released_if_untried_modified_if_it_failed_and_accepted_if_done);
    tcase_add_test(t, test_what_is_given_back_while_others_are_on_their_way_back_comes_again_behind_them);
    tcase_add_test(t, test_esm_360_a_queue_of_activemq_keeps_the_contract_of_sources);
    tcase_add_test(t, test_esm_20_a_broker_that_refuses_the_user_is_told_as_that);
    tcase_add_test(t, test_esm_120_uuids_are_text_and_data_sections_are_joined);
    tcase_add_test(t, test_esm_52_esm_120_a_message_that_no_handler_can_get_is_a_dead_letter);
    if (can_make_certificates())
        tcase_add_loop_test(t, test_esm_148_a_broker_whose_certificate_does_not_fit_is_not_told_the_password, 0, 3);
    else
        printf("skipped: certificates of brokers: openssl is missing\n");
    tcase_add_test(t, test_random_messages_give_the_same_records_as_their_event);
    suite_add_tcase(s, t);
    tcase_add_loop_test(bad, test_esm_20_a_broker_that_answers_wrongly_or_never_is_told_and_tried_again_later, 0,
                        N_BAD_BROKERS);
    suite_add_tcase(s, bad);
    return s;
}

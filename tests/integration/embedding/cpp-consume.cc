/* cpp-consume.cc - checks the records and consumers of lambdainvoke.hpp on local topics. cpp-consume.sh builds it without
 * RTTI, and runs it. example_consumer.py has the same calls with Kafka's client. */
#include <lambdainvoke/lambdainvoke.hpp>

#undef NDEBUG
#include <cassert>
#include <future>
#include <iostream>
#include <map>
#include <thread>
#include <utility>

using namespace std::chrono_literals;
using lambdainvoke::batch;
using lambdainvoke::consume_options;
using lambdainvoke::record;
using texts = std::vector<std::string>;

/* Each value is also the key of its record. */
static li_local_stream *create_topic(lambdainvoke::engine &engine, const char *name, const texts &values = {})
{
    li_local_stream_options options = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_local_stream *topic = nullptr;
    options.name = li_z(name);
    lambdainvoke::check(li_local_log_new(engine.get(), &options, &topic, nullptr));
    for (const auto &value : values)
        lambdainvoke::check(
            li_local_log_put(topic, 0, value.data(), value.size(), value.data(), value.size(), nullptr));
    return topic;
}

static uint64_t committed(li_local_stream *topic)
{
    uint64_t offset = 0;
    li_local_log_get_committed(topic, 0, &offset);
    return offset;
}

static void refuse(const record &)
{
    throw std::runtime_error("out of stock");
}

static void a_record_has_each_member()
{
    const li_record_attribute headers[] = { { { "h", 1 }, { "Number", 6 }, { "1", 1 } },
                                            { { "h", 1 }, { "String", 6 }, { "", 0 } } };
    const li_batch_record plain = { sizeof plain,
                                    { "a\0b", 3 },
                                    { nullptr, 0 },
                                    { "i", 1 },
                                    { "p", 1 },
                                    { "7", 1 },
                                    { "r", 1 },
                                    { "e", 1 },
                                    headers,
                                    2,
                                    1500,
                                    3,
                                    4,
                                    { "to", 2 },
                                    { "c", 1 },
                                    { "text", 4 } };
    const record order(&plain);
    const auto by_view = [](std::string_view text) { return text.data(); };
    const auto by_string = [](const std::string &text) { return text; };

    assert(by_view(order.value()) == plain.value.ptr);
    assert(order.value().view().data() == plain.value.ptr);
    assert(by_string(order.value()) == std::string("a\0b", 3));
    assert(by_string(order.key()).empty() && !order.key().has_value());
    assert(order.header("h").empty() && order.header("h").has_value());
    assert(!order.header("other").has_value());
    assert(order.headers().size() == 2 && order.headers()[0].name == "h");
    assert(order.headers()[0].type == "Number" && order.headers()[0].value == "1");
    assert(order.routing_key() == "r" && order.exchange() == "e");
    assert(order.reply_to() == "to" && order.correlation_id() == "c" && order.content_type() == "text");
    assert(order.time().time_since_epoch() == 1500ms);
    assert(order.attempt() == 3 && order.index() == 4);

    std::string text(order.id());
    assert(text == order.id() && text == "i");
    text = order.partition();
    text += order.position();
    assert(text == "p7");
}

static void an_exception_fails_only_its_record()
{
    std::map<std::string, uint32_t> attempts;
    texts dead;
    lambdainvoke::engine engine;
    li_local_stream *topic = create_topic(engine, "orders", { "bad", "final", "later", "odd", "good" });
    const auto handler = [&](const record &order) {
        attempts[order.value()] = order.attempt();
        if (order.value() == "bad")
            refuse(order);
        if (order.value() == "final")
            throw lambdainvoke::no_retry("invalid");
        if (order.value() == "later" && order.attempt() == 1)
            throw lambdainvoke::retry_after(10min, "busy");
        if (order.value() == "odd" && order.attempt() == 1)
            throw 7;
    };
    create_topic(engine, "dead");
    engine.consume("orders", handler, consume_options().group("shipping").attempts(3).dead_letters("dead"));
    engine.consume("dead", [&](const record &letter) { dead.push_back(letter.header("lambdainvoke-error")); });
    engine.advance(9min);
    assert(
        (attempts == decltype(attempts){ { "bad", 3 }, { "final", 1 }, { "later", 1 }, { "odd", 2 }, { "good", 1 } }));
    assert((dead == texts{ "invalid", "out of stock" }));
    assert(committed(topic) == 2);
    engine.advance(2min);
    assert(committed(topic) == 5);
}

static void a_record_waits_while_the_dead_letter_callback_throws()
{
    bool is_down = true;
    texts dead;
    lambdainvoke::engine engine;
    li_local_stream *topic = create_topic(engine, "orders", { "bad" });
    const auto keep = [&](const record &order, std::string_view why) {
        if (is_down)
            throw std::runtime_error("the disk is full");
        dead = { order.value(), std::string(why) };
    };
    engine.consume("orders", refuse, consume_options().attempts(1).dead_letters(keep));
    engine.advance(2min);
    assert(committed(topic) == 0 && engine.outage());
    is_down = false;
    engine.advance(2min);
    assert((dead == texts{ "bad", "out of stock" }));
    assert(committed(topic) == 1 && !engine.outage());
}

static void the_options_reach_the_consumer()
{
    int n_started = 0;
    lambdainvoke::engine engine;
    const auto slow = [&](const record &, lambdainvoke::context &around) {
        assert(around.remaining() == 1h);
        around.simulate(1min);
        n_started++;
    };
    create_topic(engine, "orders", { "a", "b", "c", "d" });
    engine.consume("orders", slow, consume_options().function("ship").timeout(1h).parallel(3));
    engine.advance(30s);
    assert(n_started == 3);
    engine.advance(2min);
    assert(n_started == 4);

    li_mapping_info info = {};
    info.size = sizeof info;
    create_topic(engine, "large", texts(200, std::string(1000, 'x')));
    const li_mapping *mapping = engine.consume("large", refuse, consume_options().function("small").memory(10000));
    engine.advance(10s);
    lambdainvoke::check(li_mapping_describe(engine.get(), li_mapping_get_uuid(mapping), LI_Z, &info));
    assert(std::string_view(info.function) == "small");
    assert(info.polled > 0 && info.polled < 200);
}

static void the_handler_is_destroyed_after_an_error_and_with_the_engine()
{
    const auto token = std::make_shared<int>();
    {
        lambdainvoke::engine engine;
        li_status status = LI_OK;
        try {
            engine.consume("typo", [token](const record &) {});
        } catch (const lambdainvoke::error &failure) {
            status = failure.status();
        }
        assert(status == LI_E_NOT_FOUND && token.use_count() == 1);
        create_topic(engine, "orders", { "bad" });
        engine.consume("orders", [token, move_only = std::make_unique<int>()](const auto &order) { refuse(order); });
        engine.advance(10s);
        assert(token.use_count() == 2);
    }
    assert(token.use_count() == 1);
}

static void a_stop_finishes_and_commits_the_running_record()
{
    std::promise<void> started;
    lambdainvoke::engine engine(2);
    li_local_stream *topic = create_topic(engine, "orders", { "a" });
    engine.consume("orders", [&](const record &, lambdainvoke::context &around) {
        started.set_value();
        while (!around.is_stopping())
            std::this_thread::yield();
    });
    started.get_future().wait();
    assert(engine.stop(2min));
    assert(committed(topic) == 1);
}

static void each_record_gives_a_partial_batch_response()
{
    texts done;
    lambdainvoke::engine engine;
    const auto handler = [&](const record &order) {
        if (order.value() == "bad")
            refuse(order);
        done.push_back(order.value());
    };
    const char *event = R"({"Records":[{"eventSource":"aws:sqs","messageId":"1","body":"bad"},
                                       {"eventSource":"aws:sqs","messageId":"2","body":"good"}]})";
    engine.function("ship", lambdainvoke::each_record(handler), 1min);
    assert(engine.invoke("ship", event) == R"({"batchItemFailures":[{"itemIdentifier":"1"}]})");
    assert(done == texts{ "good" });
    engine.function("sink", lambdainvoke::whole_batch([](const batch &orders) { orders.fail(orders[1], "bad"); }));
    assert(engine.invoke("sink", event) == R"({"batchItemFailures":[{"itemIdentifier":"1"},{"itemIdentifier":"2"}]})");

    li_local_stream *topic = create_topic(engine, "orders", { "first", "bad", "held" });
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    spec.function = li_z("ship");
    spec.source_arn = li_z(li_local_stream_get_arn(topic));
    spec.position = LI_POSITION_TRIM_HORIZON;
    spec.response_types = LI_MAPPING_REPORT_BATCH_ITEM_FAILURES;
    lambdainvoke::check(li_mapping_create(engine.get(), &spec, nullptr, nullptr));
    engine.advance(10s);
    assert((done == texts{ "good", "first" }));
    assert(committed(topic) == 1);
}

static void a_batch_fails_single_records()
{
    texts calls;
    texts dead;
    lambdainvoke::engine engine;
    li_local_stream *topic = create_topic(engine, "orders", { "a", "b", "c", "d", "e", "a" });
    const auto handler = [&](const batch &orders, lambdainvoke::context &) {
        calls.emplace_back();
        for (const record &order : orders)
            calls.back() += order.position();
        if (calls.size() > 1)
            return;
        orders.fail(orders[0], "once");
        orders.fail(orders[1], lambdainvoke::no_retry("invalid"));
        orders.fail(orders[2], lambdainvoke::retry_after(9s, "busy"));
        orders.fail(orders[3], lambdainvoke::snooze(5s));
        while (const auto order = orders.next())
            calls.push_back(order->value());
    };
    const auto keep = [&](const record &, std::string_view error) { dead.emplace_back(error); };
    engine.consume("orders", handler,
                   consume_options().batch(500, 100ms).dead_letters(keep).declare().bind("shop", "#"));
    engine.advance(10s);
    assert((calls == texts{ "012345", "e", "05", "3", "2" }));
    assert(dead == texts{ "invalid" });
    assert(committed(topic) == 6);
}

/* The handler walks its batch with an iterator, a reverse iterator, an index or a copy, and returns at its one failure. */
static void the_unread_records_of_a_batch_run_again(int way, bool measures_first, const std::string &bad)
{
    texts shipped;
    bool has_failed = false;
    lambdainvoke::engine engine;
    li_local_stream *topic = create_topic(engine, "orders", { "a", "b", "c", "d", "e" });
    const auto handler = [&](const batch &orders) {
        const auto fails = [&](const record &order) {
            if (order.value() == bad && !std::exchange(has_failed, true)) {
                orders.fail(order, "the connection is lost");
                return true;
            }
            shipped.push_back(order.value());
            return false;
        };
        assert(orders.peek(orders.size() - 1).value().has_value());
        for (size_t i = 0; measures_first && i < orders.size(); i++)
            assert(orders[i].value().size() == 1);
        if (way == 3) {
            const std::vector<record> copy(orders.begin(), orders.end());
            (void)std::any_of(copy.begin(), copy.end(), fails);
        }
        if (way == 0)
            (void)std::any_of(orders.begin(), orders.end(), fails);
        if (way == 1)
            (void)std::any_of(std::make_reverse_iterator(orders.end()), std::make_reverse_iterator(orders.begin()),
                              fails);
        for (size_t i = 0; way == 2 && i < orders.size(); i++)
            if (fails(orders[i]))
                return;
    };
    engine.consume("orders", handler, consume_options().batch(5));
    engine.advance(10s);
    std::sort(shipped.begin(), shipped.end());
    assert((shipped == texts{ "a", "b", "c", "d", "e" }));
    assert(committed(topic) == 5);
}

static void a_bulk_handler_repeats_only_its_failed_records()
{
    texts written;
    lambdainvoke::engine engine;
    li_local_stream *topic = create_topic(engine, "orders", { "a", "b", "c", "d", "e" });
    const auto handler = [&](const batch &orders) {
        for (const record &order : orders)
            written.push_back(order.value());
        if (orders.size() < 5)
            return;
        orders.fail(orders[0], "deadlock");
        orders.fail(orders[2], "deadlock at " + std::string(orders[2].value()));
    };
    engine.consume("orders", handler, consume_options().batch(5));
    engine.advance(10s);
    std::sort(written.begin(), written.end());
    assert((written == texts{ "a", "a", "b", "c", "c", "d", "e" }));
    assert(committed(topic) == 5);
}

/* It cannot be moved. */
struct connection {
    std::atomic<size_t> n_rows{ 0 };

    void operator()(const batch &orders, lambdainvoke::context &around)
    {
        n_rows += orders.size();
        around.simulate(1s);
    }
};

static void each_parallel_call_has_its_own_cold_start()
{
    int n_starts = 0;
    lambdainvoke::engine engine;
    li_local_stream *topic = create_topic(engine, "orders", { "a", "b", "c", "d", "e", "f", "g", "h" });
    const auto start = [&] {
        if (++n_starts == 1)
            throw std::runtime_error("cannot connect");
        return connection();
    };
    engine.consume("orders", lambdainvoke::cold_start(start), consume_options().batch(2).parallel(2));
    engine.advance(10s);
    assert(committed(topic) == 8 && n_starts == 3);
}

static void a_record_responds_later()
{
    std::vector<std::pair<record, lambdainvoke::responder>> open;
    lambdainvoke::engine engine;
    li_local_stream *topic = create_topic(engine, "orders", { "a", "b" });
    const auto handler = [&](const auto &order, lambdainvoke::responder done) {
        open.emplace_back(order, std::move(done));
    };
    assert(lambdainvoke::internal::caught(
        [&] { engine.consume("orders", lambdainvoke::respond_later(handler), consume_options().batch(2)); }));
    engine.consume("orders", lambdainvoke::respond_later(handler), consume_options().parallel(2).in_order());
    engine.advance(1s);
    assert(open.size() == 1);
    assert(open[0].second.fail(std::make_exception_ptr(lambdainvoke::snooze(5s))));
    engine.advance(5s);
    assert(open.size() == 2 && open[1].first.value() == "a" && open[1].first.attempt() == 1);
    assert(open[1].second.respond());
    engine.advance(1s);
    assert(open.size() == 3 && committed(topic) == 1);
}

static void a_batch_responds_later()
{
    std::vector<std::pair<batch, lambdainvoke::responder>> open;
    lambdainvoke::engine engine;
    li_local_stream *topic = create_topic(engine, "orders", { "a", "b", "c" });
    const auto handler = [&](const batch &orders, lambdainvoke::responder done) {
        open.emplace_back(orders, std::move(done));
    };
    engine.consume("orders", lambdainvoke::cold_start([&] { return lambdainvoke::respond_later(handler); }),
                   consume_options().batch(3));
    engine.advance(1s);
    for (const record &order : open.at(0).first)
        if (order.value() == "b")
            open[0].first.fail(order, "once");
    assert(open[0].second.respond());
    engine.advance(2s);
    assert(committed(topic) == 1 && open.at(1).first.size() == 1);
    assert(open[1].second.respond());
    engine.advance(1s);
    assert(committed(topic) == 3);
}

int main()
try {
    a_record_has_each_member();
    an_exception_fails_only_its_record();
    a_record_waits_while_the_dead_letter_callback_throws();
    the_options_reach_the_consumer();
    the_handler_is_destroyed_after_an_error_and_with_the_engine();
    a_stop_finishes_and_commits_the_running_record();
    each_record_gives_a_partial_batch_response();
    a_batch_fails_single_records();
    for (int way = 0; way < 4; way++)
        the_unread_records_of_a_batch_run_again(way, false, "c");
    for (int way : { 0, 2, 3 })
        for (const char *bad : { "a", "c" })
            the_unread_records_of_a_batch_run_again(way, true, bad);
    a_bulk_handler_repeats_only_its_failed_records();
    each_parallel_call_has_its_own_cold_start();
    a_record_responds_later();
    a_batch_responds_later();
} catch (const std::exception &failure) {
    std::cerr << failure.what() << "\n";
    return 1;
} catch (...) {
    std::cerr << "a handler's exception has reached main\n";
    return 1;
}

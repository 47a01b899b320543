/* cpp-kit.cc - checks that a test has the engine of production, and shows lost and stuck work. cpp-kit.sh runs it in
 * examples/test-kit, for its template. All AWS keys are invented, and no request is made. */
#undef NDEBUG
#include <lambdainvoke/test.hpp>
#ifdef HAS_AWS_RUNTIME
#include <lambdainvoke/aws_lambda_cpp.hpp>
#endif

#include <cassert>
#include <ctime>
#include <iostream>
#include <regex>
#include <sys/wait.h>
#include <unistd.h>

using namespace std::chrono_literals;
using namespace lambdainvoke;
using std::string_view;

static std::string logged;

static test logging_test()
{
    static const warning_sink sink([](string_view line) { logged += std::string(line) + "\n"; });
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    options.logger = sink.get();
    logged.clear();
    return test(options);
}

static bool has(string_view text, string_view part)
{
    if (text.find(part) != text.npos)
        return true;
    std::cerr << "no \"" << part << "\" in: " << text << "\n";
    return false;
}

static bool was_logged_once(string_view part)
{
    return has(logged, part) && logged.find(part) == logged.rfind(part);
}

static std::string error_of(const std::function<void()> &work)
{
    try {
        work();
    } catch (const std::exception &failure) {
        return failure.what();
    }
    return "no exception";
}

static void refuse(string_view)
{
    throw std::runtime_error("out of stock");
}

static void take(const record &each)
{
    if (each.value() == "bad")
        throw no_retry("a bad record");
    if (each.value() == "failing")
        throw std::runtime_error("a failing record");
}

static const char *read_variable(const std::string &quoted_name)
{
    return std::getenv(quoted_name.substr(1, quoted_name.size() - 2).c_str());
}

static void a_test_has_the_job_defaults()
{
    test first;
    first.use_job_defaults();
    first.function("page", [](const std::string &page, context &job) {
        assert(job.remaining() == 1h);
        if (std::stoi(page) < 40)
            job.send("page", std::to_string(std::stoi(page) + 1));
        else
            job.send_batch({ { "mail" } });
    });
    test app = std::move(first);
    app.function("mail", refuse);
    app.function("read", each_record(take)).on_queue(app.add_queue("inbox"));
    app.queue("inbox").send("good");
    app.send("page", "1");
    app.settle();
    assert(app.runs("page") == 40 && app.runs("mail") == 25 && app.runs("read") == 1);
    app.function("env", read_variable).env("ONLY_IN_CONTEXT", "1");
    assert(app.invoke("env", "\"ONLY_IN_CONTEXT\"") == "null");
    assert(has(error_of([] { test("template.yaml").use_job_defaults(); }), "before you add one"));
    assert(li_test_use(app.get(), LI_TEST_NO_AUTHORIZERS, nullptr) == LI_E_NOTSUP);
}

static void lost_work_is_shown()
{
    test app = logging_test();
    const char *at_first = li_test_get_warnings(app.get());
    app.function("f", refuse).on_stream(app.add_stream("clicks"), mapping_options().retries(1));
    app.send("f");
    app.settle();
    assert(app.failed().size() == 1 && app.failed("f").at(0).attempts == 3 && app.warnings().empty());
    assert(has(error_of([&] { app.failed("g"); }), "no function \"g\""));
    app.stream("clicks").put("1");
    app.settle();
    const std::string warnings = app.warnings();
    app.settle();
    assert(has(warnings, "f has dropped records") && app.warnings() == warnings);
    assert(was_logged_once("f has dropped records") && at_first[0] == '\0');
    app.function("g", [](string_view) {}).on_success(refuse);
    app.send("g");
    app.settle();
    assert(was_logged_once("g has failed to deliver") && has(app.warnings(), "g has failed to deliver"));
}

static void an_expired_message_is_shown()
{
    test app;
    li_local_queue_options brief = LI_LOCAL_QUEUE_OPTIONS_INIT;
    brief.name = li_z("brief");
    brief.retention_ms = 600000;
    check(li_local_queue_add_with(app.get(), &brief, nullptr));
    app.function("f", refuse).on_queue("brief");
    app.queue("brief").send("1");
    app.settle();
    assert(has(app.warnings(), "f has dropped records"));
}

static test consumer_of(const char *source, const char *first, const consume_options &options)
{
    test app;
    app.add_queue("queue");
    app.add_stream("stream");
    app.add_kafka_topic("topic");
    app.consume(source, take, options);
    for (const char *value : { first, "good" }) {
        app.queue("queue").send(value);
        app.stream("stream").put(value);
        app.stream("topic").produce(value, "ann");
    }
    return app;
}

static void only_a_stuck_consumer_fails(const char *source, consume_options options)
{
    test waiting = consumer_of(source, "good", options);
    waiting.pause(source);
    waiting.settle();
    assert(waiting.runs(source) == 0 && has(waiting.warnings(), "is paused"));
    waiting.resume(source);
    waiting.settle();
    assert(waiting.runs(source) > 0);

    test idle = consumer_of(source, "good", options);
    idle.settle();
    idle.pause(source);
    idle.settle();
    assert(idle.warnings().empty());

    test paused = consumer_of(source, "failing", options);
    paused.advance(1min);
    paused.pause(source);
    paused.advance(1h);
    paused.settle();
    paused.resume(source);
    paused.max_runs(20);
    assert(has(error_of([&] { paused.settle(); }), "no_retry and dead_letters"));

    const std::string stuck = error_of([&] { consumer_of(source, "bad", options).settle(); });
    assert(has(stuck, "is stuck at a record") && has(stuck, "no attempts left: a bad record"));
    int n_offers = 0;
    options.dead_letters([&](const record &, string_view why) {
        if (++n_offers < 3)
            refuse(why);
    });
    consumer_of(source, "bad", options).settle();
    assert(n_offers == 3);
}

static std::string variable(const char *name)
{
    const char *value = std::getenv(name);
    return value ? value : "null";
}

/* tests/packages/isolation has the cases with real SDKs. */
static void each_test_hides_the_identity_for_good()
{
    for (const char *key : { "AKIAIOSFODNN7EXAMPLE", "test", "AKIAINVENTEDINVENTED" }) {
        const std::string expected = string_view(key) == "AKIAINVENTEDINVENTED" ? "testing" : key;
        setenv("AWS_ACCESS_KEY_ID", key, 1);
        setenv("AWS_PROFILE", "production", 1);
        setenv("AWS_BEARER_TOKEN_BEDROCK", "invented", 1);
        {
            test app = logging_test();
            app.hide_aws_identity().load("template.yaml");
            app.function("Ship", read_variable).env("AWS_CONFIG_FILE", "own");
            assert(app.invoke("Ship", "\"AWS_ACCESS_KEY_ID\"") == expected);
            assert(app.invoke("Ship", "\"AWS_PROFILE\"") == "null");
            assert(app.invoke("Ship", "\"AWS_SHARED_CREDENTIALS_FILE\"") == "/dev/null");
            assert(app.invoke("Ship", "\"AWS_CONFIG_FILE\"") == "own");
            assert(logged.empty());
        }
        assert(variable("AWS_ACCESS_KEY_ID") == expected && variable("AWS_CONFIG_FILE") == "/dev/null");
        assert(variable("AWS_BEARER_TOKEN_BEDROCK") == "null");
    }
}

static void a_forked_test_has_its_own_endpoint()
{
    const test parent;
    const std::string endpoint = variable("AWS_ENDPOINT_URL");
    const pid_t child = fork();
    if (child == 0) {
        const test own;
        _exit(variable("AWS_ENDPOINT_URL") == endpoint);
    }
    int status = -1;
    waitpid(child, &status, 0);
    const test later;
    assert(status == 0 && has(endpoint, "http://127.0.0.1:") && variable("AWS_ENDPOINT_URL") == endpoint);
}

static void the_clock_starts_at_the_present_unless_it_is_fixed()
{
    const auto before = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
    const auto now = test().now();
    assert(now >= before && now <= std::chrono::system_clock::now());

    test fixed;
    const auto date = std::chrono::system_clock::from_time_t(1000000000);
    fixed.start_at(date).function("tick", [](string_view) {}).on_schedule("at(2001-09-09T02:00:00)");
    fixed.advance(1h);
    assert(fixed.now() == date + 1h && fixed.runs("tick") == 1);
    assert(has(fixed.report(), "The clock started at 2001-09-09T01:46:40Z"));
    assert(has(error_of([&] { fixed.start_at(date); }), "the test has begun"));

    setenv("LAMBDAINVOKE_START", "2001-09-09T02:46:40+01:00", 1);
    assert(test().now() == date);
    setenv("LAMBDAINVOKE_START", "tomorrow", 1);
    assert(has(error_of([] { test(); }), "LAMBDAINVOKE_START must be now or a date"));
    unsetenv("LAMBDAINVOKE_START");
}

static std::string token_in(const std::string &report)
{
    std::smatch found;
    const bool has_token = std::regex_search(report, found, std::regex("[0-9]+[a-z]-[0-9a-f]{4}@[0-9]+"));
    assert(has_token || has(report, "a token"));
    return found.str();
}

static std::string replay(const std::function<bool(test &)> &body, const std::string &token)
{
    li_explore_options options = LI_EXPLORE_OPTIONS_INIT;
    options.token = token.c_str();
    return error_of([&] { test::explore(body, options); });
}

/* Each of the two tests has its bug only at one of the dates. */
static void a_token_replays_at_the_present_or_else_at_its_date()
{
    const auto before = std::chrono::system_clock::now() - 1s;
    const auto drops_stale_events = [&](test &app) {
        app.function("pay", [](string_view) {});
        if (app.now() >= before)
            app.send("pay");
        app.settle();
        return app.runs("pay") == 1;
    };
    const std::string token = token_in(error_of([&] { test::explore(drops_stale_events); }));
    const std::string undated = token.substr(0, token.find('@'));
    assert(has(replay(drops_stale_events, undated + "@1000000000"), "fails in the replayed scenario"));

    for (const auto &[date, end] : { std::pair("2001-09-09T01:47:00", "@1000000000"), { "2026-01-01T00:00:10", "" } }) {
        const auto has_a_schedule = [&, date = date](test &app) {
            app.function("pay", [](string_view) {}).on_schedule(std::string("at(") + date + ")");
            app.function("other", [](string_view) {});
            app.advance(1min);
            app.invoke("other", "{}");
            return app.runs("pay") == 1;
        };
        assert(has(replay(has_a_schedule, undated + end), "fails in the replayed scenario"));
        assert(has(replay(has_a_schedule, undated + "@1500000000"), "does not fit"));
    }
    assert(has(replay(drops_stale_events, undated + "@"), "is not the token"));

    const auto fails_in_2001 = [&](test &app) { return drops_stale_events(app) || app.now() >= before; };
    li_explore_options options = LI_EXPLORE_OPTIONS_INIT;
    const std::string dated = undated + "@1000000000";
    options.token = dated.c_str();
    assert(has(test::explore(fails_in_2001, options), "set LAMBDAINVOKE_START=2001-09-09T01:46:40Z"));
    setenv("LAMBDAINVOKE_START", "2100-01-01T00:00:00Z", 1);
    assert(token_in(error_of([&] { test::explore(drops_stale_events); })) == undated + "@4102444800");
    unsetenv("LAMBDAINVOKE_START");
}

static void lost_and_paused_events_are_shown()
{
    test app = logging_test();
    app.function("f", refuse).on_topic(app.add_topic("news"));
    app.pause("f");
    app.settle();
    assert(app.warnings().empty());
    app.topic("news").publish(std::string(250000, '\1')); /* too large once it is escaped */
    app.send("f");
    app.settle();
    for (const char *warning : { "is lost", "f is paused" })
        assert(has(app.warnings(), warning) && was_logged_once(warning));
}

static void errors_of_a_queue_name_their_remedy()
{
    test app;
    auto read = app.function("read", each_record(take));
    const auto inbox = app.add_queue("inbox", queue_options().visibility(180s));
    read.concurrency(0).on_queue(inbox);
    inbox.send("good");
    assert(has(error_of([&] { app.settle(); }), "its concurrency is 0"));
}

static void messages_of_a_job_queue_wait_at_a_concurrency_of_0()
{
    test app;
    auto read = app.use_job_defaults().function("read", each_record(take));
    const auto inbox = app.add_queue("inbox");
    read.concurrency(0).on_queue(inbox);
    inbox.send("good");
    app.settle();
    assert(has(app.warnings(), "read has a concurrency of 0") && inbox.messages().size() == 1);
}

static void each_record_of_a_job_queue_has_the_whole_timeout()
{
    test app;
    std::string shipped;
    const auto ship = [&](const record &order, context &around) {
        around.simulate(4s);
        shipped += order.value();
    };
    app.use_job_defaults().function("ship", each_record(ship), 30s).on_queue(app.add_queue("orders"));
    for (const char order : std::string("0123456789"))
        app.queue("orders").send(std::string(1, order));
    app.settle();
    assert(shipped == "0123456789" && app.queue("orders").messages().empty() && app.warnings().empty());
}

static void a_full_source_names_its_limits()
{
    test app;
    const std::string text(1000, 'x');
    const auto error_when_full = [](const std::function<void()> &add) {
        return error_of([&] {
            for (int i = 0; i < 100; i++)
                add();
        });
    };
    check(li_config_set(app.get(), "limits.local_queue_bytes", 10000, nullptr));
    check(li_config_set(app.get(), "limits.local_stream_bytes", 10000, nullptr));
    const auto inbox = app.add_queue("inbox");
    const auto clicks = app.add_stream("clicks");
    const auto items = app.add_table_stream("items");
    app.function("read", each_record(take)).on_stream(clicks).on_stream(items);
    assert(has(error_when_full([&] { inbox.send(text); }), "limits.local_queue_bytes"));
    assert(has(error_when_full([&] { clicks.put(text); }), "limits.local_stream_bytes"));
    assert(has(error_when_full([&] { items.insert(R"({"id":{"S":")" + text + "\"}}"); }), "limits.local_stream_bytes"));
}

static void a_test_as_an_engine_takes_logical_ids()
{
    test app = logging_test();
    engine &base = app;
    app.load("template.yaml");
    base.function("Ship", refuse);
    base.function("Shpi", [](string_view, context &around) { around.send("Ship"); }, 5s);
    assert(was_logged_once("no function \"Shpi\""));
    assert(has(error_of([&] { base.invoke("Ship"); }), "out of stock"));
    base.pause("Ship");
    base.invoke("Shpi");
    base.send("Ship");
    base.send_batch({ { "Ship" } });
    assert(base.counts("Ship").waiting == 3);
    base.resume("Ship");
    app.settle();
    assert(base.failed("Ship").size() == 3);
}

static void settings_without_effect_are_warned_of()
{
    test app = logging_test();
    const auto clicks = app.add_stream("clicks");
    app.function("mapped", refuse).on_stream(clicks).timeout(1s);
    app.function("job", refuse).retries(1).on_failure(app.add_queue("dead"));
    app.consume("dead", take);
    assert(logged.empty());
    app.function("after", refuse).on_stream(clicks).retries(1).dead_letter(app.queue("dead"));
    app.function("before", refuse).retries(1).on_stream(clicks);
    app.configure("dead", event_config().retries(1));
    assert(was_logged_once("after: ") && was_logged_once("before: ") && was_logged_once("dead: "));
    app.configure("job", event_config().retries(2));
    app.configure("job", event_config().jitter(5));
    assert(was_logged_once("job: configure has removed") && has(logged, "failure"));
}

static int hour_of_epoch()
{
    const time_t epoch = 0;
    tm local;
    return localtime_r(&epoch, &local)->tm_hour;
}

static void time_is_as_on_lambda()
{
    test app = logging_test();
    setenv("TZ", "JST-9", 1);
    tzset();
    app.function("clock", [](string_view) { return std::to_string(hour_of_epoch()); });
    assert(app.invoke("clock") == "0" && hour_of_epoch() == 9);
    app.function("slow", [](string_view) { std::this_thread::sleep_for(20ms); }, 1ms);
    app.invoke("slow");
    app.invoke("slow");
    assert(was_logged_once("slow has run past its timeout"));
}

static void results_and_headers_arrive()
{
    test app;
    int n_offers = 0;
    std::string unit;
    app.function("f", [](string_view) { return nullptr; }).on_success([&](string_view) { return ++n_offers == 2; });
    app.send("f");
    app.add_kafka_topic("weights").produce("7", {}, 0, { { "unit", "kg" } });
    app.consume("weights", [&](const record &weight) { unit = weight.header("unit").view(); });
    app.settle();
    assert(n_offers == 2 && unit == "kg");
}

#ifdef HAS_AWS_RUNTIME
static void an_aws_process_stays_warm()
{
    namespace runtime = aws::lambda_runtime;
    int n_starts = 0;
    int n_ends = 0;
    std::optional<aws_process> process([&] {
        std::string seen;
        if (++n_starts == 1)
            refuse("");
        runtime::run_in_lambdainvoke([&](const runtime::invocation_request &request) {
            seen += request.payload;
            return runtime::invocation_response::success(seen, "application/json");
        });
        n_ends++;
    });
    for (const char *expected : { "out of stock", "1", "11" }) {
        test app;
        std::string response;
        app.function("f", *process);
        const std::string failure = error_of([&] { response = app.invoke("f", "1"); });
        assert(response == expected || has(failure, expected));
    }
    assert(n_starts == 2 && n_ends == 0);
    process.reset();
    assert(n_ends == 1);

    struct {
        std::string tenant_id, content_type;
    } newer_request;
    internal::set_tenant(&newer_request, "blue");
    internal::set_content_type(&newer_request);
    assert(newer_request.tenant_id == "blue" && newer_request.content_type == "application/json");
}
#endif

int main()
try {
    a_test_has_the_job_defaults();
    lost_work_is_shown();
    an_expired_message_is_shown();
    each_test_hides_the_identity_for_good();
    a_forked_test_has_its_own_endpoint();
    the_clock_starts_at_the_present_unless_it_is_fixed();
    a_token_replays_at_the_present_or_else_at_its_date();
    lost_and_paused_events_are_shown();
    errors_of_a_queue_name_their_remedy();
    messages_of_a_job_queue_wait_at_a_concurrency_of_0();
    each_record_of_a_job_queue_has_the_whole_timeout();
    a_full_source_names_its_limits();
    a_test_as_an_engine_takes_logical_ids();
    settings_without_effect_are_warned_of();
    time_is_as_on_lambda();
    results_and_headers_arrive();
#ifdef HAS_AWS_RUNTIME
    an_aws_process_stays_warm();
#endif
    for (const char *source : { "topic", "stream", "queue" }) {
        only_a_stuck_consumer_fails(source, {});
        only_a_stuck_consumer_fails(source, consume_options().batch(10, 20s));
    }
    std::cout << "job defaults, lost and stuck work, the AWS identity, dates, and warnings\n";
} catch (const std::exception &failure) {
    std::cout << failure.what() << "\n";
    return 1;
}

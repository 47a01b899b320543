/* cpp-end.cc - C++ engines and responders end in any order, on any thread. cpp-end.sh runs it under sanitizers, in an
 * empty folder. Functions have timeouts of many minutes, so a destructor that waited for one would hang. The cases run in
 * parallel, because many of them spend the destructor's 3 seconds. */
#include <lambdainvoke/test.hpp>

#include <future>

using namespace lambdainvoke;
using namespace std::chrono_literals;
using std::string;
using std::string_view;

static thread_local string case_name;

static void require(bool is_true, const char *what)
{
    if (is_true)
        return;
    std::fprintf(stderr, "%s: failed: %s\n", case_name.c_str(), what);
    std::abort();
}
#define REQUIRE(condition) require(condition, #condition)

template <class Condition> static void wait_until(const char *what, Condition condition)
{
    const auto deadline = std::chrono::steady_clock::now() + 60s;
    while (!condition()) {
        require(std::chrono::steady_clock::now() < deadline, what);
        std::this_thread::sleep_for(5ms);
    }
}

enum driver { WORKERS, LOOP, VIRTUAL, KIT };
enum invocation { EVENT, CALL, REQUEST, BATCH };
enum holder { CLOSURE, THREAD, SURVIVOR };

static engine open_file()
{
    return open_jobs(li_part_sqlite(), case_name + ".db");
}

static engine create(driver by)
{
    if (by == KIT)
        return test();
    if (by == VIRTUAL)
        return test_jobs();
    engine jobs = open_file();
    if (by == WORKERS)
        jobs.start(2);
    return jobs;
}

template <class Condition> static void run_until(engine &app, driver by, const char *what, Condition condition)
{
    wait_until(what, [&] {
        if (by == LOOP)
            app.run();
        else if (by != WORKERS)
            app.advance(10ms);
        return condition();
    });
}

static string result_of_call(engine &app, const char *function)
{
    try {
        return app.invoke(function);
    } catch (const function_error &failure) {
        return failure.what();
    }
}

/* The file opens again, and has this many jobs of "f", none of which has used an attempt. */
static void require_jobs(int n_expected)
{
    int n_runs = 0;
    engine jobs = open_file();
    jobs.function("f", [&](string_view, context &around) {
        REQUIRE(around.attempt() == 1);
        n_runs++;
    });
    run_until(jobs, LOOP, "the jobs run again", [&] { return jobs.counts("f").waiting == 0; });
    REQUIRE(n_runs == n_expected && jobs.failed().empty());
}

/* Without this, the destructor of an engine with workers waits for the timeouts of its responders. */
static void lose_patience(engine &app, driver by)
{
    if (by == WORKERS)
        app.stop(1ms);
}

static void without_stop_the_destructor_waits(bool is_responded)
{
    std::promise<responder> waiting;
    std::future<bool> response;
    std::optional<responder> open;
    auto opened = waiting.get_future();
    {
        engine app = create(WORKERS);
        auto keep = [&](string_view, const responder &later) { waiting.set_value(later); };
        app.function("f", respond_later(keep), is_responded ? 900s : 4s).retries(0);
        app.send("f");
        open = opened.get();
        if (is_responded)
            response = std::async(std::launch::async, [&] {
                std::this_thread::sleep_for(4s);
                return open->respond();
            });
    }
    REQUIRE(!is_responded || response.get());
    REQUIRE(open_file().failed().size() == (is_responded ? 0 : 1));
}

static void end_with_responder(driver by, invocation how, holder who, bool has_timed_out)
{
    const bool is_stored = by == WORKERS || by == LOOP;
    std::atomic<bool> is_open{ false };
    std::atomic<int> n_results{ 0 };
    std::optional<responder> outside;
    std::future<string> call;
    std::future<bool> response;
    std::optional<engine> app = create(by);

    auto keep = [&, inside = std::optional<responder>()](string_view, const responder &later) mutable {
        if (is_open)
            return;
        (who == CLOSURE ? inside : outside) = later;
        is_open = true;
    };
    auto f = app->function("f", respond_later(keep), has_timed_out ? 100ms : 15min).retries(0);
    if (how == EVENT) {
        app->send("f");
    } else if (how == CALL) {
        call = std::async(std::launch::async, result_of_call, std::ref(*app), "f");
        wait_until("the call runs", [&] { return is_open.load(); });
    } else if (how == REQUEST) {
        f.on_http("GET /");
        app->occur("apigw-http", R"({"method":"GET","target":"/"})", [&](const auto &) { n_results++; });
    } else {
        f.on_queue(app->add_queue("q", queue_options().visibility(1h)));
        app->queue("q").send("message");
    }
    const driver waiter = how == CALL ? WORKERS : by; /* a call drives the engine itself */
    run_until(*app, waiter, "the handler runs", [&] { return is_open.load(); });
    run_until(*app, waiter, "the handler times out", [&] {
        li_metrics metrics = LI_METRICS_INIT;
        check(li_metrics_get(app->get(), "f", LI_Z, &metrics));
        return !has_timed_out || metrics.errors > 0;
    });
    if (who == THREAD)
        response = std::async(std::launch::async, [&] { return outside->respond("7"); });

    if (who != THREAD && !has_timed_out)
        lose_patience(*app, by);
    app.reset();

    const bool has_responded = response.valid() && response.get();
    REQUIRE(!has_responded || !has_timed_out);
    REQUIRE(!outside || !outside->respond());
    if (!is_stored)
        return;
    if (how == CALL && has_responded)
        REQUIRE(call.get() == "7");
    else if (how == CALL && !has_timed_out)
        REQUIRE(call.get().find("Engine.Closed") != string::npos);
    if (how == REQUEST)
        REQUIRE(n_results == 1 ||
                (by == LOOP && n_results == 0)); /* without workers, the destructor calls no callable */
    if (how == BATCH)
        REQUIRE(open_file().add_queue("q").messages().size() == (has_responded ? 0 : 1));
    else if (how == EVENT && has_timed_out)
        REQUIRE(open_file().failed().size() == 1);
    else
        require_jobs(how == EVENT && !has_responded ? 1 : 0);
}

static void a_stream_discards_no_interrupted_batch(driver by)
{
    std::atomic<bool> is_open{ false };
    std::optional<responder> waiting;
    engine app = create(by);
    app.destination("discarded", [](string_view) { require(false, "no batch is discarded"); });
    app.function("f", respond_later([&](string_view, const responder &later) {
                     waiting = later;
                     is_open = true;
                 }))
        .on_stream(app.add_stream("s"), mapping_options().retries(0).on_failure("discarded"));
    app.stream("s").put("record");
    run_until(app, by, "the handler runs", [&] { return is_open.load(); });
    lose_patience(app, by);
}

static void a_job_that_waits_for_a_responder_runs_again()
{
    std::promise<responder> waiting;
    auto opened = waiting.get_future();
    {
        engine app = create(WORKERS);
        app.function("inner", respond_later([&](string_view, const responder &later) { waiting.set_value(later); }));
        app.function("f", [&](string_view) { app.invoke("inner"); }).retries(0);
        app.send("f");
        opened.wait();
        lose_patience(app, WORKERS);
    }
    require_jobs(1);
}

/* Nothing protects the caller of li_next, so workers wait for it even after a responder was interrupted. */
static void end_in_poll_mode(driver by)
{
    std::promise<responder> waiting;
    auto opened = waiting.get_future();
    std::future<void> caller;
    {
        engine app = create(by);
        li_function_spec spec = app.function_spec();
        li_invocation *taken = nullptr;
        spec.name = li_z("f");
        spec.binding = li_z("poll:");
        check(li_function_register(app.get(), &spec, nullptr, nullptr));
        app.function("g", respond_later([&](string_view, const responder &later) { waiting.set_value(later); }));
        app.send("f");
        app.send("f");
        check(li_next(app.get(), "f", LI_Z, 60000, &taken));
        REQUIRE(taken);
        if (by == WORKERS) {
            caller = std::async(std::launch::async, [&app, taken] {
                result_of_call(app, "g");
                REQUIRE(li_respond(taken, "1", 1) == LI_OK);
            });
            opened.wait();
            lose_patience(app, WORKERS);
        }
    }
    require_jobs(by == WORKERS ? 1 : 2);
}

enum place { IN_HANDLER, IN_CALL, IN_COLD_START, IN_DESTINATION, IN_CALLBACK, IN_CONSUMER, IN_LOGGER, N_PLACES };

/* The logger is the last thing that an engine destroys. */
static void end_inside(driver by, place where)
{
    auto alive = std::make_shared<int>();
    const std::weak_ptr<int> watch = alive;
    std::promise<void> released;
    std::atomic<engine *> app{ nullptr };
    const auto reach = [&app, where](place here) {
        if (here == where)
            delete app.exchange(nullptr);
    };
    std::shared_ptr<void> token(nullptr, [&](void *) { released.set_value(); });
    warning_sink logger([reach, last = std::move(token)](string_view) { reach(IN_LOGGER); });
    auto ended = released.get_future();
    engine &own = *new engine(by == VIRTUAL ? test_jobs(std::move(logger))
                                            : open_jobs(li_part_sqlite(), case_name + ".db", std::move(logger)));
    app = &own;
    own.function("f", cold_start([reach, held = std::move(alive)] {
                     reach(IN_COLD_START);
                     return respond_later([reach](string_view, const responder &later) {
                         reach(IN_HANDLER);
                         reach(IN_CALL);
                         REQUIRE(later.respond("7"));
                     });
                 }))
        .on_http("GET /")
        .on_success([reach](string_view) { reach(IN_DESTINATION); });
    own.function("bad", [](string_view) { throw std::runtime_error("for the logger"); });
    own.add_queue("q").send("message");
    if (where == IN_CONSUMER)
        own.consume("q", [reach](const record &) { reach(IN_CONSUMER); });
    else if (where != IN_CALL && where != IN_CALLBACK && where != IN_LOGGER)
        own.send("f");

    if (by == WORKERS)
        own.start(2);
    if (where == IN_CALL)
        REQUIRE(own.invoke("f") == "7");
    else if (where == IN_LOGGER)
        result_of_call(own, "bad");
    else if (where == IN_CALLBACK)
        own.occur("apigw-http", R"({"method":"GET","target":"/"})", [reach](const auto &) { reach(IN_CALLBACK); });
    if (app)
        run_until(own, by, "the engine is destroyed", [&] { return !app; });

    REQUIRE(ended.wait_for(by == WORKERS ? 60s : 0s) == std::future_status::ready);
    REQUIRE(watch.expired());
    if (by != VIRTUAL)
        require_jobs(0);
}

static void drain_runs_the_due_events(driver by)
{
    std::atomic<int> n_runs{ 0 };
    std::optional<responder> waiting;
    string warnings;
    {
        warning_sink logger([&](string_view line) { warnings += line; });
        engine app = by == VIRTUAL ? test_jobs(std::move(logger)) : open_jobs(nullptr, "", std::move(logger));
        app.function("f", [&](string_view) { n_runs++; });
        app.function("open", respond_later([&](string_view, const responder &later) { waiting = later; }));
        for (int i = 0; i < 200; i++)
            app.send("f");
        app.send("f", "{}", send_options().after(1h));
        if (by == WORKERS)
            app.start(4);
        REQUIRE(app.drain(std::chrono::milliseconds::max()) && n_runs == 200);
        app.send("open");
        REQUIRE(!app.drain(100ms));
        lose_patience(app, by);
    }
    const bool has_warned = warnings.find("dropped 2 unfinished events") != string::npos;
    REQUIRE(has_warned == (by != VIRTUAL));
}

static std::vector<std::thread> running;
static string_view chosen;

static void join_all()
{
    for (auto &each : std::exchange(running, {}))
        each.join();
}

/* A case is named after its function and the numbers of its arguments. */
template <class... Arguments> static void start(string name, void (*body)(Arguments...), Arguments... arguments)
{
    ((name += "-" + std::to_string(arguments)), ...);
    if (name.find(chosen) == string::npos)
        return;
    running.emplace_back([=] {
        case_name = name;
        body(arguments...);
    });
}

/* An argument selects the cases whose names contain it. */
int main(int argc, char **argv)
{
    chosen = argc > 1 ? argv[1] : "";
    start("nested", a_job_that_waits_for_a_responder_runs_again);
    start("patient", without_stop_the_destructor_waits, false);
    start("patient", without_stop_the_destructor_waits, true);
    for (const driver by : { WORKERS, LOOP, VIRTUAL, KIT }) {
        for (const invocation how : { EVENT, CALL, REQUEST, BATCH })
            for (const holder who : { CLOSURE, THREAD, SURVIVOR })
                for (const bool has_timed_out : { false, true }) {
                    if (by != KIT || how != CALL) /* a test belongs to one thread */
                        start("responder", end_with_responder, by, how, who, has_timed_out);
                    if (by == KIT) /* it changes the process's environment variables */
                        join_all();
                }
        if (by == KIT)
            break;
        for (int where = 0; where < N_PLACES; where++)
            start("inside", end_inside, by, static_cast<place>(where));
        start("stream", a_stream_discards_no_interrupted_batch, by);
        start("drain", drain_runs_the_due_events, by);
        if (by != VIRTUAL)
            start("poll", end_in_poll_mode, by);
        join_all();
    }
}

/* cpp-destructor.cc - the destructor of a C++ engine without workers stores the last results, and calls no callable.
 * cpp-destructor.sh runs it in an empty folder, with "memory", "sqlite" or the URI of an empty PostgreSQL database. */
#undef NDEBUG
#include <lambdainvoke/lambdainvoke.hpp>

#include <sys/wait.h>
#include <unistd.h>

#include <cassert>
#include <filesystem>
#include <iostream>

using namespace lambdainvoke;
using namespace std::chrono_literals;
using std::string;
using std::string_view;

static string location;
static string name; /* of the case, and of its function, because all cases share the storage */
static string logged;
static bool is_ending;
static int n_records;

enum kind { JOB_QUEUE, PLAIN, ONE_ATTEMPT, SLOW_RETRY };

static bool is_stored()
{
    return location != "memory";
}

static bool was_logged(string_view part)
{
    return logged.find(part) != logged.npos;
}

static void receive(string_view)
{
    assert(!is_ending);
    n_records++;
}

static void never(string_view)
{
    assert(!"this must not be called");
}

static storage open_storage()
{
    if (location == "sqlite")
        return sqlite("test.db");
#ifdef WITH_POSTGRES
    if (is_stored())
        return postgres(location);
#endif
    return {};
}

static engine open_job_queue(const li_logger *logger)
{
    if (location == "sqlite")
        return open_jobs(li_part_sqlite(), "test.db", logger);
#ifdef WITH_POSTGRES
    if (is_stored())
        return open_jobs(li_part_postgres(), location, logger);
#endif
    return open_jobs(nullptr, "", logger);
}

static engine open(kind how, li_retry_policy policy = {})
{
    static const warning_sink logger([](string_view line) { logged += string(line) + "\n"; });
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    options.logger = logger.get();
    options.retry = policy;
    logged.clear();
    is_ending = false;
    engine app = how == JOB_QUEUE ? open_job_queue(logger.get()) : engine(open_storage(), options);
    if (how == ONE_ATTEMPT || how == SLOW_RETRY)
        app.set("delivery.queued", 0);
    if (how == ONE_ATTEMPT)
        app.set("delivery.attempts", 1);
    if (how == SLOW_RETRY)
        app.set("delivery.wait_ms", 60000);
    return app;
}

/* The destructor's grace period is 3 seconds. */
static void destroy(engine &app)
{
    const auto began = std::chrono::steady_clock::now();
    is_ending = true;
    {
        const engine last = std::move(app);
    }
    assert(std::chrono::steady_clock::now() - began < 2500ms);
}

template <class Condition> static void run_until(engine &app, Condition condition)
{
    const auto deadline = std::chrono::steady_clock::now() + 30s;
    for (app.run(); !condition(); app.run()) {
        assert(std::chrono::steady_clock::now() < deadline);
        std::this_thread::sleep_for(2ms);
    }
}

static function_handle add_polled(engine &app)
{
    check(li_jobs_register_poll(app.get(), name.c_str(), 60000, nullptr));
    return app.function(name);
}

static li_invocation *take(engine &app)
{
    li_invocation *taken = nullptr;
    check(li_next(app.get(), name.c_str(), LI_Z, 30000, &taken));
    assert(taken);
    return taken;
}

static function_handle add_pending(engine &app, std::optional<responder> &open)
{
    return app.function(name, respond_later([&](string_view, const responder &later) {
                            assert(!is_ending);
                            open = later;
                        }),
                        10s);
}

/* The record arrives exactly once: before the destructor, or at the next start, where its handler does not run. */
template <class Wiring> static void require_one_record(kind how, Wiring wire)
{
    if (!is_stored()) {
        assert(n_records == 1 || was_logged("discarded the"));
        return;
    }
    assert(n_records == 0 && !was_logged("discarded"));
    for (int i = 0; i < 2; i++) {
        engine app = open(how);
        wire(app, app.function(name, never));
        run_until(app, [] { return n_records > 0; });
        assert(app.drain(10s) && n_records == 1 && app.counts(name).waiting == 0);
    }
}

enum target { ON_SUCCESS, ON_FAILURE, DEAD_LETTER, C_CALLBACK };

static void add_target(engine &app, const function_handle &function, target which)
{
    const string arn = "arn:aws:sqs:us-east-1:111111111111:" + name;
    const auto receive_in_c = [](void *, const li_record *) -> li_status {
        receive("");
        return LI_OK;
    };
    li_destination callback;

    function.retries(0);
    if (which == ON_SUCCESS) {
        function.on_success(receive);
    } else if (which == ON_FAILURE) {
        function.on_failure(receive);
    } else if (which == DEAD_LETTER) {
        app.destination(arn, receive);
        check(li_function_set_option(app.get(), name.c_str(), LI_OPTION_DEAD_LETTER, 0, arn.c_str(), nullptr));
    } else {
        check(li_destination_callback_new(receive_in_c, nullptr, &callback));
        check(li_destination_add(app.get(), arn.c_str(), LI_Z, &callback, nullptr));
        function.on_success(arn);
    }
}

static void the_last_record_waits(kind how, target which, bool is_polled)
{
    const bool fails = which == ON_FAILURE || which == DEAD_LETTER;
    std::optional<responder> waiting;
    engine app = open(how);
    add_target(app, is_polled ? add_polled(app) : add_pending(app, waiting), which);
    app.send(name);
    if (is_polled) {
        li_invocation *job = take(app);
        if (fails)
            li_invocation_no_retry(job);
        check(fails ? li_invocation_fail(job, "Bad", "bad") : li_invocation_respond(job, "null", LI_Z));
    } else {
        run_until(app, [&] { return waiting.has_value(); });
        assert(fails ? waiting->fail(std::make_exception_ptr(no_retry("bad"))) : waiting->respond());
    }
    destroy(app);
    assert(!was_logged("cannot send"));
    require_one_record(how, [&](engine &next, const function_handle &f) { add_target(next, f, which); });
}

static void a_retry_in_memory_is_not_awaited()
{
    bool has_refused = false;
    engine app = open(SLOW_RETRY);
    app.function(name, [](string_view) {}).on_success([&](string_view) {
        assert(!is_ending);
        has_refused = true;
        return false;
    });
    app.send(name);
    run_until(app, [&] { return has_refused; });
    logged.clear();
    destroy(app);
    require_one_record(SLOW_RETRY, [](engine &, const function_handle &f) { f.on_success(receive); });
}

static void a_full_queue_keeps_the_event()
{
    engine app = open(JOB_QUEUE);
    add_polled(app).on_success(receive);
    app.send(name);
    li_invocation *job = take(app);
    app.set("limits.queued_events", 1);
    check(li_invocation_respond(job, "null", LI_Z));
    destroy(app);
    assert(is_stored() || n_records == 1 || was_logged("dropped 1"));
    if (is_stored())
        require_one_record(JOB_QUEUE, [](engine &, const function_handle &f) { f.on_success(receive); });
}

static void a_function_gets_its_record_at_the_next_start()
{
    engine app = open(JOB_QUEUE);
    add_polled(app).on_success(app.function(name + "-next", receive));
    app.send(name);
    check(li_invocation_respond(take(app), "null", LI_Z));
    destroy(app);
    assert(is_stored() || was_logged("dropped 1"));
    if (is_stored())
        require_one_record(JOB_QUEUE, [](engine &next, const auto &) { next.function(name + "-next", receive); });
}

/* A directory stands for a remote service. */
static void other_destinations_get_their_records()
{
    const string bucket = "arn:aws:s3:::" + name;
    li_destination directory;
    engine app = open(JOB_QUEUE);
    std::filesystem::create_directory(name);
    check(li_destination_directory_new(name.c_str(), &directory, nullptr));
    check(li_destination_add(app.get(), bucket.c_str(), LI_Z, &directory, nullptr));
    add_polled(app).on_failure(bucket).dead_letter(app.add_queue(name));
    app.send(name);
    li_invocation *job = take(app);
    li_invocation_no_retry(job);
    check(li_invocation_fail(job, "Bad", "bad"));
    destroy(app);
    assert(!std::filesystem::is_empty(name));
    assert(!is_stored() || open(JOB_QUEUE).add_queue(name).messages().size() == 1);
}

static void a_close_and_workers_still_call_destinations(bool has_workers)
{
    engine app = open(JOB_QUEUE);
    add_polled(app).on_success(receive);
    if (has_workers)
        app.start(1);
    app.send(name);
    check(li_invocation_respond(take(app), "null", LI_Z));
    if (!has_workers)
        check(li_engine_close(app.get(), 30000, nullptr, nullptr));
    app = engine();
    assert(n_records == 1);
}

/* Returns 1 if the destructor has had to keep the record. After fewer steps, the batch is not discarded yet. */
static int end_after_failed_batch(kind how, int n_steps)
{
    engine app = open(how);
    app.destination("discarded", receive);
    add_polled(app).on_stream(app.add_stream(name), mapping_options().retries(0).on_failure("discarded"));
    app.stream(name).put("record");
    check(li_invocation_fail(take(app), "Bad", "bad"));
    for (int i = 0; i < n_steps; i++)
        check(li_engine_step(app.get(), nullptr));
    destroy(app);
    if (!is_stored())
        return was_logged("failure record for discarded was not sent");
    n_records = 0;
    engine next = open(how);
    next.destination("discarded", receive);
    next.run();
    return n_records;
}

static void a_failure_record_of_a_stream_waits(kind how)
{
    int n_kept = 0;
    for (int n_steps = 0; n_steps < 6; n_steps++) {
        name += "x";
        n_kept += end_after_failed_batch(how, n_steps);
    }
    assert(n_kept > 0);
}

/* The engine is destroyed after each number of steps. An open responder makes the destructor step it. */
static void a_consumer_starts_nothing(int n_steps, bool is_draining)
{
    std::optional<responder> waiting;
    engine app = open(JOB_QUEUE);
    add_pending(app, waiting);
    app.send(name);
    run_until(app, [&] { return waiting.has_value(); });
    const local_stream topic = app.add_kafka_topic(name + "-topic");
    for (const char *key : { "bad", "good", "bad", "other" })
        topic.produce("value", key);
    const auto handler = [](const record &each) {
        assert(!is_ending);
        if (each.key() == "bad")
            throw no_retry("bad");
    };
    const auto dead_letter = [](const record &, string_view) { receive(""); };
    app.consume(topic.name(), handler, consume_options().parallel(4).dead_letters(dead_letter));
    for (int i = 0; i < n_steps; i++) {
        if (is_draining && i == n_steps - 1)
            app.drain(0ms);
        else
            check(li_engine_step(app.get(), nullptr));
    }
    destroy(app);
}

static void no_policy_or_listener_is_called()
{
    const auto policy = [](const failed_attempt &) {
        assert(!is_ending);
        return std::optional(1000ms);
    };
    const auto listener = [](void *, const li_journal_line *line) {
        assert(!is_ending || line->step == LI_STEP_DROPPED);
    };
    std::optional<responder> waiting;
    engine app = open(PLAIN, retry_policy(policy));
    add_pending(app, waiting).retries(0).on_failure(never);
    check(li_journal_listen(app.get(), listener, nullptr));
    app.send(name);
    run_until(app, [&] { return waiting.has_value(); });
    assert(waiting->fail("Bad", "bad"));
    destroy(app);
    assert(is_stored() ? open(PLAIN).failed(name).empty() : was_logged("dropped 1"));
}

static void a_request_gets_no_callback(bool is_durable)
{
    std::optional<responder> waiting;
    engine app = open(JOB_QUEUE);
    add_pending(app, waiting).on_http("GET /" + name);
    app.function(name + "-durable", durable([](string_view, durable_context &) { assert(!is_ending); }))
        .on_http("PUT /" + name);
    const auto request = [&](const string &method) {
        app.occur("apigw-http", R"({"method":")" + method + R"(","target":"/)" + name + "\"}",
                  [](const service_response &) { never(""); });
    };
    request("GET");
    run_until(app, [&] { return waiting.has_value(); });
    if (is_durable)
        request("PUT");
    destroy(app);
}

/* The engine never frees a request that still waits for a durable execution. _Exit skips the check for leaks. */
static void a_durable_request_runs_no_handler()
{
    int status = 1;
    const pid_t child = fork();
    if (child == 0) {
        a_request_gets_no_callback(true);
        std::_Exit(0);
    }
    assert(waitpid(child, &status, 0) == child && status == 0);
}

static void a_topic_forwards_to_no_callable()
{
    const string queue = "arn:aws:sqs:us-east-1:111111111111:" + name;
    engine app = open(ONE_ATTEMPT);
    const local_topic topic = app.add_topic(name);
    const string options = R"({"topic":")" + topic.arn() + R"(","targetArn":")" + queue + "\"}";
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;
    spec.kind = li_z("sns");
    spec.id = li_z(name.c_str());
    spec.options = li_z(options.c_str());
    app.destination(queue, receive);
    check(li_trigger_put(app.get(), &spec, nullptr, nullptr));
    add_polled(app).on_success(topic);
    app.send(name);
    check(li_invocation_respond(take(app), "null", LI_Z));
    destroy(app);
    require_one_record(ONE_ATTEMPT, [&](engine &next, const function_handle &) {
        next.destination(queue, receive);
        next.add_topic(name);
    });
}

static void an_engine_that_ends_in_its_handler_keeps_the_record()
{
    engine app = open(JOB_QUEUE);
    app.function(name, [&](string_view) { destroy(app); }).on_success(receive);
    app.send(name);
    while (!is_ending)
        app.run();
    require_one_record(JOB_QUEUE, [](engine &, const function_handle &f) { f.on_success(receive); });
}

static string_view chosen;

template <class... Arguments> static void run(string title, void (*body)(Arguments...), Arguments... arguments)
{
    ((title += "-" + std::to_string(arguments)), ...);
    if (title.find(chosen) == string::npos)
        return;
    std::cout << title << std::endl;
    name = title;
    n_records = 0;
    body(arguments...);
}

/* A second argument selects the cases whose names contain it. */
int main(int argc, char **argv)
{
    location = argc > 1 ? argv[1] : "memory";
    chosen = argc > 2 ? argv[2] : "";
    run("full", a_full_queue_keeps_the_event); /* first, while the queue is empty */
    for (const kind how : { JOB_QUEUE, PLAIN, ONE_ATTEMPT, SLOW_RETRY })
        for (const target which : { ON_SUCCESS, ON_FAILURE, DEAD_LETTER, C_CALLBACK })
            for (const bool is_polled : { true, false })
                run("last", the_last_record_waits, how, which, is_polled);
    run("retry", a_retry_in_memory_is_not_awaited);
    run("function", a_function_gets_its_record_at_the_next_start);
    run("others", other_destinations_get_their_records);
    run("inside", an_engine_that_ends_in_its_handler_keeps_the_record);
    run("topic", a_topic_forwards_to_no_callable);
    run("request", a_request_gets_no_callback, false);
    run("durable", a_durable_request_runs_no_handler);
    run("policy", no_policy_or_listener_is_called);
    for (const bool has_workers : { false, true })
        run("unchanged", a_close_and_workers_still_call_destinations, has_workers);
    if (is_stored() && location != "sqlite") /* PostgreSQL has no local streams */
        return 0;
    run("stream", a_failure_record_of_a_stream_waits, JOB_QUEUE);
    run("stream", a_failure_record_of_a_stream_waits, ONE_ATTEMPT);
    for (const bool is_draining : { false, true })
        for (int n_steps = 1; n_steps < 12; n_steps++)
            run("consumer", a_consumer_starts_nothing, n_steps, is_draining);
}

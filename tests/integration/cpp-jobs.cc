/* cpp-jobs.cc - checks the job queue of lambdainvoke.hpp: chains of events, IDs, error messages and the destructor.
 * cpp-jobs.sh builds and runs it. */
#include <lambdainvoke/lambdainvoke.hpp>

#include <cassert>
#include <future>
#include <iostream>
#include <thread>

using namespace std::chrono_literals;

template <class Call> static void expect_error(std::string_view text, Call call)
{
    std::string said = "no error";
    try {
        call();
    } catch (const lambdainvoke::error &failure) {
        said = failure.what();
    }
    if (said.find(text) != said.npos)
        return;
    std::cerr << "expected \"" << text << "\", but got: " << said << "\n";
    std::exit(1);
}

static void long_chains_need_allow_recursion()
{
    lambdainvoke::engine jobs{ lambdainvoke::storage() };
    int n_runs = 0;
    const auto page = [&](std::string_view) {
        if (++n_runs < 100)
            jobs.send("page");
    };
    jobs.function("page", page);
    jobs.send("page");
    jobs.run();
    assert(n_runs == 16);
    assert(jobs.failed().size() == 1);
    assert(jobs.failed()[0].error_message.find("allow_recursion") != std::string::npos);

    jobs.allow_recursion("page");
    jobs.function("page", page); /* as the next start of the program would */
    jobs.redrive(jobs.failed()[0].id);
    jobs.run();
    assert(n_runs == 100);
    expect_error("not found", [&] { jobs.allow_recursion("typo"); });
}

static void ids_convert_to_text_and_back()
{
    lambdainvoke::engine jobs;
    std::string seen;
    jobs.function("mail", [&](std::string_view, lambdainvoke::context &context) { seen = context.request_id(); });
    const li_id id = jobs.send("mail");
    jobs.advance(1s);
    assert(seen == lambdainvoke::to_string(id));
    assert(jobs.outcome(lambdainvoke::parse_id(seen)).state == LI_EVENT_SUCCEEDED);
    expect_error("must be a UUID, but is \"7\"", [] { lambdainvoke::parse_id("7"); });
    expect_error("must be a UUID", [] { lambdainvoke::parse_id({}); });
}

static void errors_say_what_to_do()
{
    lambdainvoke::engine jobs{ lambdainvoke::storage() };
    li_function_spec raw = LI_FUNCTION_SPEC_INIT;
    raw.flags = LI_FUNCTION_RAW;
    jobs.function("mail", [](std::string_view) {});
    expect_error("register \"mail\" with the flag LI_FUNCTION_RAW", [&] { jobs.send("mail", "hello"); });
    jobs.function("mail", [&](std::string_view) { jobs.run(); }, raw);
    jobs.configure("mail", lambdainvoke::event_config().retries(0));
    jobs.send("mail", "hello");
    jobs.run();
    assert(jobs.failed().at(0).error_message.find("must not be called from a handler") != std::string::npos);

    expect_error("needs a virtual clock", [&] { jobs.advance(1s); });
    expect_error("event 00000000-0000-0000-0000-000000000000 is unknown", [&] { jobs.outcome(li_id{}); });
    jobs.start(1);
    expect_error("either start() or run()", [&] { jobs.run(); });
#ifdef WITH_POSTGRES
    expect_error("postgresql://USER@HOST/DATABASE", [] { lambdainvoke::postgres("dbname=jobs"); });
#endif
}

static void a_handler_can_send_while_the_destructor_waits()
{
    std::promise<void> started;
    std::future<void> has_started = started.get_future();
    bool has_sent = false;
    {
        lambdainvoke::engine jobs{ lambdainvoke::storage() };
        const auto first = [&](std::string_view) {
            started.set_value();
            std::this_thread::sleep_for(100ms); /* lets the destructor begin; the test also passes if it has not */
            jobs.send("second");
            has_sent = true;
        };
        jobs.function("first", first, 10min);
        jobs.function("second", [](std::string_view) {});
        jobs.start(1);
        jobs.send("first");
        has_started.wait();
    }
    assert(has_sent);
}

int main()
try {
    long_chains_need_allow_recursion();
    ids_convert_to_text_and_back();
    errors_say_what_to_do();
    a_handler_can_send_while_the_destructor_waits();
    std::cout << "the C++ job queue allows chains, converts IDs and explains its errors\n";
} catch (const std::exception &failure) {
    std::cerr << failure.what() << "\n";
    return 1;
}

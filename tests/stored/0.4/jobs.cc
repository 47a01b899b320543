// jobs write|crash|read WHERE - a job queue on the C++ wrapper, in an SQLite file or a PostgreSQL database.
//
// "write" and "crash" leave a delayed, a unique, a retried and a failed job, and "read" finishes them. All print the
// ID of the unique job first, which stays the same while that job waits.
#include <lambdainvoke/lambdainvoke.hpp>

#include <cstdlib>
#include <iostream>
#include <thread>

using namespace std::chrono_literals;
namespace li = lambdainvoke;

static void print_failed(li::engine &jobs)
{
    for (const li::failed_event &event : jobs.failed())
        std::cout << "failed " << event.payload << " " << event.attempts << " " << event.error_message << "\n";
}

// PostgreSQL hands out jobs in real time, so the virtual clock alone does not show that they have run.
template <typename Condition> static void run_until(li::engine &jobs, Condition holds)
{
    while (!holds()) {
        jobs.run();
        std::this_thread::sleep_for(1ms);
    }
}

static void use(const std::string &mode, const std::string &where, const li_engine_options &options)
{
    li::engine jobs(where.find("://") == std::string::npos ? li::sqlite(where) : li::postgres(where), options);
    int hour = 0;
    int n_runs = 0;

    jobs.function("job", [&](std::string_view body, li::context &context) {
        n_runs++;
        if (mode == "read")
            std::cout << "hour " << hour << ": " << body << ", attempt " << context.attempt() << "\n";
        if (body == "\"retried\"")
            throw std::runtime_error("down");
        if (mode != "read")
            throw li::no_retry("Köln");
    });
    const li_id unique = jobs.send("job", "\"unique\"", li::send_options().unique_key("ü 1").after(48h));
    std::cout << li::to_string(unique) << "\n" << std::flush;

    if (mode != "read") {
        jobs.configure("job", li::event_config().retries(3).max_age(30 * 24h).backoff(5h, 12h));
        jobs.send("job", "\"delayed\"", li::send_options().after(96h));
        jobs.send("job", "\"retried\"");
        jobs.send("job", "\"failed\"");
        run_until(jobs, [&] { return n_runs == 2 && !jobs.failed().empty(); });
        if (mode == "crash")
            std::_Exit(0);
        return;
    }

    print_failed(jobs);
    jobs.redrive(jobs.failed().at(0).id);
    int n_due = 0;
    for (const int due : { 0, 5, 15, 27, 48, 96 }) {
        while (hour < due) {
            hour++;
            li::check(li_clock_advance(options.clock, LI_HOUR_NS, nullptr));
        }
        n_due++;
        run_until(jobs, [&] { return n_runs >= n_due; });
    }
    run_until(jobs, [&] { return !jobs.failed().empty(); });
    print_failed(jobs);
}

int main(int argc, char **argv)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    if (argc != 3 || li_clock_virtual_new(nullptr, nullptr, &options.clock) != LI_OK)
        return 2;
    try {
        use(argv[1], argv[2], options);
    } catch (const std::exception &error) {
        std::cerr << error.what() << "\n";
        return 1;
    }
    return li_clock_free(options.clock) != LI_OK;
}

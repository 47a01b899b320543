// jobs write|crash|read WHERE [OUTBOX] - a job queue of open_jobs, in an SQLite file or a PostgreSQL database.
//
// "write" leaves a paused function with a limit, a schedule, a dated job, a job that waits for a retry and a failed job.
// "crash" also leaves a record that its destination has refused. "read" prints what it finds and runs, in any order.
#include <lambdainvoke/lambdainvoke.hpp>

#include <cstdlib>
#include <iostream>
#include <thread>

using namespace std::chrono_literals;
namespace li = lambdainvoke;

template <typename Condition> static void run_until(li::engine &jobs, Condition holds)
{
    do {
        std::this_thread::sleep_for(1ms);
        jobs.run();
    } while (!holds());
}

// Returns whether the job was in the queue already. It is due in the year 2200.
static bool send_dated(li::engine &jobs)
{
    const std::chrono::system_clock::time_point date(7258118400s);
    bool is_duplicate = false;

    jobs.send("paused", "\"dated\"", li::send_options().at(date).unique_key("ü 1").report_duplicate(is_duplicate));
    return is_duplicate;
}

static void write(li::engine &jobs, bool crashes)
{
    bool is_refused = false;

    jobs.function("paused", [](std::string_view) {});
    jobs.function("billed", [](std::string_view) {});
    jobs.function("retried", [](std::string_view) { throw std::runtime_error("down"); });
    jobs.function("failed", [](std::string_view) { throw li::no_retry("Köln"); });
    jobs.destination("app://ledger", [&](std::string_view) {
        is_refused = true;
        throw std::runtime_error("down");
    });
    jobs.configure("billed", li::event_config().on_success("app://ledger"));
    jobs.limit("paused", 1);
    jobs.pause("paused");
    jobs.schedule("paused", "cron(0 0 1 1 ? 2199)", li::schedule_options().id("new-year"));
    send_dated(jobs);
    jobs.send_batch({ { "paused", "\"sent\"" }, { "retried", "1" }, { "failed", "2" } });
    if (crashes)
        jobs.send("billed", "3");
    run_until(jobs, [&] { return !jobs.failed().empty() && is_refused == crashes; });
}

static void read(li::engine &jobs, const char *outbox)
{
    int n_records = 0;

    for (const std::string name : { "paused", "billed", "retried", "failed" })
        jobs.function(name, [name](std::string_view body, li::context &context) {
            std::cout << name << " " << body << ", attempt " << context.attempt() << "\n";
        });
    jobs.set("delivery.wait_ms", 0);
    jobs.destination("app://ledger", [&](std::string_view record) {
        if (++n_records == 1)
            throw std::runtime_error("still down");
        std::cout << "record of 3: " << (record.find("\"requestPayload\":3") != record.npos) << "\n";
    });
    if (outbox)
        jobs.outbox(outbox);
    run_until(jobs, [&] { return jobs.counts("retried").succeeded == 1; });
    std::cout << "ran while paused: " << jobs.counts("paused").succeeded << "\n";
    std::cout << "has the dated job: " << send_dated(jobs) << "\n";
    std::cout << "has the schedule: " << jobs.unschedule("new-year") << "\n";
    for (const li::failed_event &event : jobs.failed())
        std::cout << "has failed: " << event.payload << " " << event.error_message << "\n";
    jobs.resume("paused");
    run_until(jobs, [&] {
        const li::job_counts counts = jobs.counts();

        return jobs.counts("paused").succeeded == 3 && counts.waiting + counts.running == 1 && n_records != 1;
    });
}

int main(int argc, char **argv)
try {
    if (argc < 3)
        return 2;
    const std::string mode = argv[1];
    const std::string where = argv[2];
    auto jobs = li::open_jobs(where.find("://") == where.npos ? li_part_sqlite() : li_part_postgres(), where);

    if (mode == "read") {
        read(jobs, argv[3]);
        return 0;
    }
    write(jobs, mode == "crash");
    if (argv[3]) {
        jobs.outbox(argv[3]);
        run_until(jobs, [&] { return jobs.counts("paused").waiting == 3; });
    }
    if (mode == "crash")
        std::_Exit(0);
    return 0;
} catch (const std::exception &error) {
    std::cerr << error.what() << "\n";
    return 1;
}

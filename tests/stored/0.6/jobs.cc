// jobs write|crash|read WHERE [OUTBOX] - the states of jobs that release 0.6 has added, in SQLite or PostgreSQL.
//
// "write" leaves a job with a last error, a snoozed, a replaced, a hastened and a failed job, and a queued record.
// "crash" also leaves two running jobs: one is cancelled, and one has a successor. "read" prints what it finds and runs.
#include <lambdainvoke/lambdainvoke.hpp>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <thread>

using namespace std::chrono_literals;
namespace li = lambdainvoke;

static std::atomic<int> n_records;
static std::atomic<int> n_hanging;

template <typename Condition> static void wait_until(Condition holds)
{
    while (!holds())
        std::this_thread::sleep_for(5ms);
}

static li::send_options replacing(const char *key)
{
    return li::send_options().unique_key(key).replace();
}

static void first_attempt(std::string_view body)
{
    if (body == "\"retried\"")
        throw li::retry_after(24h, "HTTP 503");
    if (body == "\"snoozed\"")
        throw li::snooze(24h);
    if (body == "\"failed\"")
        throw li::no_retry("Köln");
    n_hanging++;
    std::this_thread::sleep_for(24h);
}

static void leave_running_jobs(li::engine &jobs)
{
    const li_id cancelled = jobs.send("job", "\"cancelled\"");

    jobs.send("job", "\"predecessor\"", replacing("runs"));
    wait_until([] { return n_hanging == 2; });
    jobs.cancel_job(cancelled);
    jobs.send("job", "\"successor\"", replacing("runs"));
}

static void write(li::engine &jobs, bool crashes)
{
    const std::chrono::system_clock::time_point year_2200(7258118400s);

    jobs.configure("billed", li::event_config().on_success("app://ledger"));
    jobs.run();
    jobs.start(4);
    jobs.send_batch({ { "job", "\"retried\"" }, { "job", "\"snoozed\"" }, { "job", "\"failed\"" }, { "billed", "3" } });
    wait_until([&] {
        const li::function_jobs job = jobs.count_jobs("job").at(0);

        return job.retrying == 1 && job.scheduled == 1 && job.failed == 1;
    });
    wait_until([&] { return n_records > 0 && jobs.count_jobs("billed").at(0).running == 0; });
    if (crashes)
        leave_running_jobs(jobs);
    jobs.pause("job");
    jobs.send("job", "\"replaced\"", replacing("waits").at(year_2200));
    jobs.run_now(jobs.send("job", "\"hastened\"", li::send_options().at(year_2200)));
    jobs.send("job", "\"replacement\"", replacing("waits").at(year_2200));
    if (crashes)
        std::_Exit(0);
}

// Whether the retried and the snoozed job are due depends on today's date, so the state is not printed.
static void read(li::engine &jobs)
{
    std::vector<li_id> later;

    for (auto state :
         { li::job_state::due, li::job_state::scheduled, li::job_state::retrying, li::job_state::failed }) {
        for (const li::job_info &job : jobs.list_jobs("job", state).jobs) {
            if (job.payload == "\"retried\"" || state == li::job_state::failed)
                std::printf("error of %s: %s\n", job.payload.c_str(), job.error_message.c_str());
            if (job.payload == "\"retried\"" || job.payload == "\"snoozed\"" || job.unique_key == "waits")
                later.push_back(job.id);
        }
    }
    for (const li_id &id : later)
        jobs.run_now(id);
    jobs.resume("job");
    jobs.start(1);
    wait_until([&] {
        const li::function_jobs job = jobs.count_jobs("job").at(0);

        return job.due + job.scheduled + job.retrying + job.running == 0 && n_records > 0;
    });
}

int main(int argc, char **argv)
try {
    if (argc < 3)
        return 2;
    const std::string mode = argv[1];
    const std::string where = argv[2];
    const bool reads = mode == "read";
    auto jobs = li::open_jobs(where.find("://") == where.npos ? li_part_sqlite() : li_part_postgres(), where);

    jobs.function("billed", [](std::string_view) { std::puts("billed"); });
    jobs.function("job", [reads](std::string_view body, li::context &context) {
        if (reads)
            std::printf("ran %s, attempt %u\n", std::string(body).c_str(), unsigned(context.attempt()));
        else
            first_attempt(body);
    });
    jobs.destination("app://ledger", [reads](std::string_view record) {
        std::printf("record of 3: %d\n", record.find("\"requestPayload\":3") != record.npos);
        n_records++;
        if (!reads)
            throw std::runtime_error("down");
    });
    if (argv[3])
        jobs.outbox(argv[3]);
    if (reads)
        read(jobs);
    else
        write(jobs, mode == "crash");
    return !jobs.stop(60s);
} catch (const std::exception &error) {
    std::fprintf(stderr, "%s\n", error.what());
    return 1;
}

// jobs write|crash|read|rewire WHERE - what release 0.7 has added to the stored data, in SQLite or PostgreSQL.
//
// "write" leaves the wiring of the short calls, a consumer's function, messages for both, a dead letter, and three
// failed jobs with one key. "crash" also leaves a cancelled running job with a successor. "read" registers only the
// handlers, and prints what runs. "rewire" also repeats the short calls, which must not add a second trigger or mapping.
#include <lambdainvoke/lambdainvoke.hpp>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <thread>

using namespace std::chrono_literals;
namespace li = lambdainvoke;

static std::atomic<int> n_records, n_notices;
static std::atomic<bool> is_hanging;

template <typename Condition> static void wait_until(Condition holds)
{
    while (!holds())
        std::this_thread::sleep_for(5ms);
}

static void wait_for_jobs(li::engine &jobs, const char *function)
{
    wait_until([&] {
        const li::function_jobs counts = jobs.count_jobs(function).at(0);

        return counts.due + counts.scheduled + counts.running == 0;
    });
}

static void print_record(const li::record &record)
{
    if (record.value() == "forged")
        throw li::no_retry("refused");
    std::printf("record %s\n", std::string(record.value()).c_str());
    n_records++;
}

static void print_event(std::string_view event, li::context &context)
{
    const char *kind = event.find("aws:s3") != event.npos ? "upload" : "notification";

    std::printf("%s by %s\n", kind, context.env("CARRIER").value_or("nobody").c_str());
    n_notices++;
}

static void first_attempt(std::string_view body)
{
    if (body != "\"cancelled\"")
        throw li::no_retry("gone");
    is_hanging = true;
    std::this_thread::sleep_for(24h);
}

static void wire(li::engine &jobs)
{
    jobs.add_queue("orders", li::queue_options().dead_letter("lost", 3));
    jobs.add_queue("payments");
    jobs.add_queue("refused");
    jobs.function("ship").on_queue("orders");
    jobs.function("notice").on_upload("inbox").on_upload("archive").on_topic("news").env("CARRIER", "road");
}

static void write(li::engine &jobs, bool crashes)
{
    const auto key = li::send_options().unique_key("document");

    jobs.start(4);
    jobs.queue("payments").send("forged");
    wait_until([&] { return jobs.queue("refused").messages().size() == 1; });
    for (const char *body : { "\"oldest\"", "\"older\"", "\"newest\"" }) {
        jobs.send("job", body, key);
        wait_for_jobs(jobs, "job");
    }
    if (crashes) {
        const li_id cancelled = jobs.send("job", "\"cancelled\"", li::send_options().unique_key("runs"));

        wait_until([] { return is_hanging.load(); });
        jobs.cancel_job(cancelled);
        jobs.send("job", "\"successor\"", li::send_options().unique_key("runs"));
    }
    // The delay keeps this process from taking the messages.
    jobs.queue("orders").send("book", li::message_options().delay(5s));
    jobs.queue("payments").send("coin", li::message_options().delay(5s));
    if (crashes)
        std::_Exit(0);
}

static void read(li::engine &jobs)
{
    for (const std::string &message : jobs.queue("refused").messages())
        std::printf("dead letter %s\n", message.c_str());
    jobs.start(1);
    jobs.retry_all("job");
    jobs.upload("inbox", "cat.jpg");
    jobs.upload("archive", "dog.jpg");
    jobs.topic("news").publish("hello");
    wait_until(
        [] { return n_records >= 2 && n_notices >= 3; }); // those three calls return before their events are stored
    wait_for_jobs(jobs, "job");
    wait_for_jobs(jobs, "notice");
}

int main(int argc, char **argv)
try {
    if (argc != 3)
        return 2;
    const std::string mode = argv[1];
    const std::string where = argv[2];
    const bool reads = mode == "read" || mode == "rewire";
    auto jobs = li::open_jobs(where.find("://") == where.npos ? li_part_sqlite() : li_part_postgres(), where);

    jobs.function("ship", li::each_record(print_record), 20s);
    jobs.function("notice", print_event);
    jobs.function("job", [reads](std::string_view body) {
        if (reads)
            std::printf("ran %s\n", std::string(body).c_str());
        else
            first_attempt(body);
    });
    jobs.add_topic("news");
    if (mode != "read")
        wire(jobs);
    jobs.consume("payments", print_record, li::consume_options().dead_letters("refused"));
    if (reads)
        read(jobs);
    else
        write(jobs, mode == "crash");
    return !jobs.stop(60s);
} catch (const std::exception &error) {
    std::fprintf(stderr, "%s\n", error.what());
    return 1;
}

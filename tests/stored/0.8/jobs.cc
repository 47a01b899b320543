// jobs write|crash|same|smaller WHERE TOPIC - what release 0.8 has added to the stored data, in SQLite or PostgreSQL.
//
// "write" declares triggers, schedules, a mapping and settings. Each run with another TOPIC adds a version of one call.
// "crash" also publishes an event, adds two schedules at run time, and exits without a shutdown. "same" repeats the
// declarations, and "smaller" leaves most of them out. Both then prune, and print what runs and what is left.
#include <lambdainvoke/lambdainvoke.hpp>

#include <cstdio>
#include <cstdlib>
#include <thread>

using namespace std::chrono_literals;
namespace li = lambdainvoke;

static const char *const topics[] = { "placed", "packed", "paid" };

static void ship(std::string_view event)
{
    for (const char *message : { "before the crash", "to placed", "to packed", "to paid" })
        if (event.find(message) != event.npos)
            std::printf("published %s\n", message);
}

static void notice(std::string_view, li::context &context)
{
    std::printf("upload by %s, dry run %s\n", context.env("CARRIER").value_or("nobody").c_str(),
                context.env("DRY_RUN").value_or("unset").c_str());
}

static li::schedule_options with_id(const char *id)
{
    return li::schedule_options().id(id);
}

static void declare_lasting(li::engine &jobs, const std::string &topic)
{
    jobs.function("ship").on_topic(topic);
    jobs.function("notice").on_upload("inbox").env("CARRIER", "road");
    jobs.schedule("report", "rate(7 days)", with_id("weekly"));
}

static void declare_the_rest(li::engine &jobs)
{
    jobs.function("notice").on_upload("archive").env("DRY_RUN", "true").retries(3);
    jobs.function("report").on_schedule("rate(30 days)").timeout(20s).on_queue("requests");
    jobs.schedule("report", "rate(1 day)", with_id("daily"));
    jobs.limit("notice", 2);
}

static void crash(li::engine &jobs, const std::string &topic)
{
    jobs.limit("report", 4);
    li::check(li_function_set_concurrency(jobs.get(), "report", LI_Z, 5, nullptr)); // as an operator would
    jobs.run();
    jobs.schedule("report", "rate(14 days)", with_id("kept").keep());
    jobs.schedule("report", "rate(14 days)", with_id("not-kept"));
    jobs.topic(topic).publish("before the crash");
    std::_Exit(0);
}

static void finish_jobs(li::engine &jobs, const char *function)
{
    for (;;) {
        jobs.run();
        const li::function_jobs counts = jobs.count_jobs(function).at(0);

        if (counts.due + counts.scheduled + counts.running == 0)
            return;
        std::this_thread::sleep_for(5ms);
    }
}

static void print_wiring(li::engine &jobs)
{
    const auto trigger = [](void *, const li_trigger_info *info) { std::printf("trigger %s\n", info->id); };
    const auto function = [](void *, const li_function_info *info) {
        if (info->reserved_concurrency != LI_UNRESERVED)
            std::printf("limit of %s %lld\n", info->name, static_cast<long long>(info->reserved_concurrency));
        if (info->timeout_ms != LI_JOBS_TIMEOUT_MS)
            std::printf("timeout of %s %u\n", info->name, info->timeout_ms);
    };
    li_event_config_info config = {};

    li_trigger_each(jobs.get(), nullptr, 0, trigger, nullptr);
    li_function_each(jobs.get(), nullptr, 0, SIZE_MAX, function, nullptr);
    li_mapping_each(jobs.get(), [](void *, const li_mapping_info *) { std::puts("mapping"); }, nullptr);
    config.size = sizeof config;
    if (li_event_config_get(jobs.get(), "notice", LI_Z, nullptr, 0, &config, nullptr) == LI_OK &&
        config.max_retries >= 0)
        std::printf("retries %lld\n", static_cast<long long>(config.max_retries));
}

static void prune_and_run(li::engine &jobs)
{
    jobs.prune();
    for (const char *topic : topics)
        jobs.topic(topic).publish(std::string("to ") + topic);
    jobs.upload("inbox", "cat.jpg");
    finish_jobs(jobs, "ship");
    finish_jobs(jobs, "notice");
    print_wiring(jobs);
}

int main(int argc, char **argv)
try {
    if (argc != 4)
        return 2;
    const std::string mode = argv[1];
    const std::string where = argv[2];
    auto jobs = li::open_jobs(where.find("://") == where.npos ? li_part_sqlite() : li_part_postgres(), where);

    jobs.function("ship", ship);
    jobs.function("notice", notice);
    jobs.function("report", [](std::string_view) {}); // whether a schedule is due depends on today's date
    jobs.add_queue("requests");
    for (const char *topic : topics)
        jobs.add_topic(topic);
    declare_lasting(jobs, argv[3]);
    if (mode != "smaller")
        declare_the_rest(jobs);
    if (mode == "crash")
        crash(jobs, argv[3]);
    if (mode != "write")
        prune_and_run(jobs);
    return 0;
} catch (const std::exception &error) {
    std::fprintf(stderr, "%s\n", error.what());
    return 1;
}

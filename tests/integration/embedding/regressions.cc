// regressions COMMAND WHERE [ARGUMENT...] - job queues that edit their wiring, prune it, end without workers or fill up.
// regressions.py runs them, and has the right results.
#include <lambdainvoke/lambdainvoke.hpp>

#include <cstdio>
#include <map>
#include <thread>

using namespace std::chrono_literals;
namespace li = lambdainvoke;

namespace
{

using arguments = std::vector<std::string>;

const li_part *part_of(const std::string &where)
{
    return where.find("://") == where.npos ? li_part_sqlite() : li_part_postgres();
}

// A job queue on a virtual clock, so that schedules and retries need no waiting.
class virtual_jobs
{
    std::unique_ptr<li_clock, decltype(&li_clock_free)> clock_;

    static li_clock *new_clock(std::chrono::milliseconds later)
    {
        li_clock_virtual_options options = LI_CLOCK_VIRTUAL_OPTIONS_INIT;
        li_clock *clock = nullptr;

        options.wall_ms += static_cast<uint64_t>(later.count());
        li::check(li_clock_virtual_new(nullptr, &options, &clock));
        return clock;
    }

    li::engine open(const std::string &where) const
    {
        li_engine_options options = LI_ENGINE_OPTIONS_INIT;

        options.clock = clock_.get();
        return li::open_jobs(part_of(where), where, {}, options);
    }

  public:
    li::engine jobs;

    explicit virtual_jobs(const std::string &where, std::chrono::milliseconds later = {})
        : clock_(new_clock(later), &li_clock_free), jobs(open(where))
    {
    }
};

uint64_t count_unfinished(li::engine &jobs, const char *function)
{
    const li::function_jobs counts = jobs.count_jobs(function).at(0);

    return counts.due + counts.scheduled + counts.running;
}

void finish_jobs(li::engine &jobs, const char *function)
{
    for (jobs.run(); count_unfinished(jobs, function) > 0; jobs.run())
        std::this_thread::sleep_for(5ms);
}

// ---- an edited trigger

void ship(std::string_view event)
{
    std::puts(event.find("unpaid") == event.npos ? "ships a paid order" : "ships an unpaid order");
}

// It does not prune.
void worker(const std::string &where, const arguments &topic)
{
    auto jobs = li::open_jobs(part_of(where), where);

    jobs.add_topic(topic.at(0));
    jobs.function("ship", ship).on_topic(topic.at(0));
    finish_jobs(jobs, "ship");
}

// It only sends.
void web(const std::string &where, const arguments &)
{
    auto jobs = li::open_jobs(part_of(where), where);
    const uint64_t n_matched = jobs.add_topic("placed").publish("unpaid") + jobs.add_topic("paid").publish("settled");

    for (jobs.run(); count_unfinished(jobs, "ship") < n_matched; jobs.run())
        std::this_thread::sleep_for(5ms);
}

// ---- an edited schedule

void biller(const std::string &where, const arguments &expression)
{
    virtual_jobs queue(where);

    queue.jobs.function("bill", [](std::string_view) {}).on_schedule(expression.at(0));
    queue.jobs.run();
}

// It runs before it declares its schedule, an hour after the last biller.
void late_biller(const std::string &where, const arguments &expression)
{
    virtual_jobs queue(where, 1h);
    const auto bill = queue.jobs.function("bill", [](std::string_view) { std::puts("bills"); });

    queue.jobs.run();
    bill.on_schedule(expression.at(0));
    finish_jobs(queue.jobs, "bill");
}

// Another service. Its own schedule shows that this process has had its turn to fire the stored ones.
void mailer(const std::string &where, const arguments &)
{
    virtual_jobs queue(where);
    int n_mails = 0;

    queue.jobs.function("mail", [&](std::string_view) { n_mails++; }).on_schedule("cron(* * * * ? *)");
    while (n_mails < 3) {
        queue.jobs.advance(10s);
        std::this_thread::sleep_for(5ms);
    }
    if (count_unfinished(queue.jobs, "bill") > 0)
        std::puts("a bill is due");
}

// ---- the destructor of an engine without workers

bool are_variables_gone;

// Stands for the variables that a program declares after its engine, and that its destination uses.
struct variables {
    variables() = default;
    variables(const variables &) = delete;
    variables &operator=(const variables &) = delete;
    ~variables()
    {
        are_variables_gone = true;
    }
};

void register_resize(li::engine &jobs, int &n_receipts)
{
    li::check(li_jobs_register_poll(jobs.get(), "resize", 0, nullptr));
    jobs.function("resize").on_success([&n_receipts](std::string_view) {
        std::puts(are_variables_gone ? "a receipt after the variables are gone" : "a receipt");
        n_receipts++;
    });
}

void loop(const std::string &where, const arguments &)
{
    int n_receipts = 0;
    auto jobs = li::open_jobs(part_of(where), where);
    const variables after_the_engine;

    register_resize(jobs, n_receipts);
    for (int i = 0; i < 3; i++)
        jobs.send("resize");
    for (int i = 0; i < 3; i++) {
        li_invocation *job = nullptr;

        li::check(li_next(jobs.get(), "resize", LI_Z, 60000, &job));
        li::check(li_invocation_respond(job, "null", LI_Z));
    }
}

// It responds to no job, so each receipt is that of a result which the loop has stored.
void receipts(const std::string &where, const arguments &missing)
{
    int n_receipts = 0;
    auto jobs = li::open_jobs(part_of(where), where);

    register_resize(jobs, n_receipts);
    for (jobs.run(); n_receipts < std::stoi(missing.at(0)); jobs.run())
        std::this_thread::sleep_for(5ms);
}

// ---- schedules and settings of run time

void print_settings(li::engine &jobs)
{
    const auto schedule = [](void *, const li_trigger_info *info) { std::printf("schedule %s\n", info->id); };
    const auto limit = [](void *, const li_function_info *info) {
        if (info->reserved_concurrency != LI_UNRESERVED)
            std::printf("limit %lld\n", static_cast<long long>(info->reserved_concurrency));
    };
    li_event_config_info config = {};

    li_trigger_each(jobs.get(), nullptr, 0, schedule, nullptr);
    li_function_each(jobs.get(), nullptr, 0, SIZE_MAX, limit, nullptr);
    config.size = sizeof config;
    li_event_config_get(jobs.get(), "report", LI_Z, nullptr, 0, &config, nullptr);
    if (config.max_retries > 0)
        std::printf("retries %lld\n", static_cast<long long>(config.max_retries));
}

// "subscribe" does what a request's handler would do for a customer.
void reports(const std::string &where, const arguments &steps)
{
    auto jobs = li::open_jobs(part_of(where), where);

    jobs.function("report", [](std::string_view) {});
    for (const std::string &step : steps) {
        if (step == "prune") {
            jobs.prune();
        } else if (step == "start") {
            jobs.start(1);
        } else if (step == "run") {
            jobs.run();
        } else if (step == "subscribe") {
            jobs.schedule("report", "rate(7 days)", li::schedule_options().id("customer"));
            jobs.schedule("report", "at(2199-01-01T00:00:00)", li::schedule_options().id("reminder"));
            jobs.limit("report", 2);
            jobs.configure("report", li::event_config().retries(3));
        }
    }
    print_settings(jobs);
}

// ---- a burst of 300 events for a queue of 100

void burst(const std::string &where, const arguments &call)
{
    int n_accepted = 0;
    int n_handled = 0;
    virtual_jobs queue(where);
    li::engine &jobs = queue.jobs;
    const auto orders = jobs.add_topic("orders");

    jobs.set("limits.queued_events", 100);
    jobs.function("ship", [&](std::string_view) { n_handled++; }).on_topic(orders).on_upload("inbox");
    try {
        for (; n_accepted < 300; n_accepted++) {
            if (call.at(0) == "publish")
                orders.publish("a book");
            else if (call.at(0) == "upload")
                jobs.upload("inbox", "book.pdf");
            else if (call.at(0) == "occur-s3")
                jobs.occur("s3", R"({"bucket":"inbox","key":"book.pdf"})");
            else
                jobs.occur("sns", R"({"topic":")" + std::string(orders.arn()) + R"(","message":"a book"})");
        }
    } catch (const li::error &error) {
        std::printf("throws %s\n", li_status_name(error.status()));
    }
    jobs.advance(1h);
    std::printf("%d accepted, %d handled\n", n_accepted, n_handled);
}

} // namespace

int main(int argc, char **argv)
try {
    std::map<std::string, void (*)(const std::string &where, const arguments &rest)> commands;

    commands["worker"] = worker;
    commands["web"] = web;
    commands["biller"] = biller;
    commands["late-biller"] = late_biller;
    commands["mailer"] = mailer;
    commands["loop"] = loop;
    commands["receipts"] = receipts;
    commands["reports"] = reports;
    commands["burst"] = burst;
    if (argc < 3 || commands.count(argv[1]) == 0)
        return 2;
    commands[argv[1]](argv[2], arguments(argv + 3, argv + argc));
    return 0;
} catch (const std::exception &error) {
    std::fprintf(stderr, "%s\n", error.what());
    return 1;
}

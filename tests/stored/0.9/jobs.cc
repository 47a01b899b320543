// jobs wire|write|crash|list|run WHERE NOW_MS - a job queue with each kind of data that release 0.9 stores.
// jobs write-outbox|run-outbox FILE OUTBOX - a second queue that reads an outbox, which needs the real clock.
//
// After "wire", "write" leaves jobs in each state, failed jobs, a waiting record, messages and SQLite's stream records.
// "crash" also leaves running jobs and a message in flight. "list" prints the stored data, and "run" finishes the work.
// Only the writer declares the wiring. The clock is virtual and begins at NOW_MS, so today's date changes no result.
#include <lambdainvoke/lambdainvoke.hpp>

#include <cinttypes>
#include <cstdio>
#include <cstdlib>
#include <thread>

using namespace std::chrono_literals;
namespace li = lambdainvoke;

static const char *const queues[] = { "orders", "lines.fifo", "lost" };
static bool is_sqlite; // PostgreSQL stores no local streams

// PostgreSQL hands out work in real time, so the virtual clock alone does not show that it has run.
template <typename Condition> static void run_until(li::engine &jobs, Condition holds)
{
    do {
        jobs.advance(20ms);
        std::this_thread::sleep_for(2ms);
    } while (!holds());
}

static li::function_jobs count(li::engine &jobs, const char *function)
{
    return jobs.count_jobs(function).at(0);
}

static li::send_options with_key(const char *key)
{
    return li::send_options().unique_key(key);
}

static void add_sources(li::engine &jobs)
{
    jobs.add_queue("orders", li::queue_options().dead_letter("lost", 3));
    jobs.add_queue("lines.fifo");
    jobs.add_topic("news");
    if (!is_sqlite)
        return;
    jobs.set("local_sources.store", 1);
    jobs.add_stream("clicks", 2);
    jobs.add_kafka_topic("payments", 2);
    jobs.add_table_stream("users");
}

// ---- write

static std::vector<li::responder> running;
static bool is_refused;

static void first_attempt(std::string_view body)
{
    if (body == "\"retrying\"")
        throw li::retry_after(1h, "HTTP 503");
    if (body == "\"snoozed\"")
        throw li::snooze(1h);
    throw li::no_retry("Köln");
}

static void declare_sources(li::engine &jobs)
{
    const auto ship = jobs.function("ship");

    ship.on_queue("orders", li::mapping_options().batch(2)).on_queue("lines.fifo");
    if (is_sqlite)
        ship.on_stream("clicks").on_stream("payments").on_stream("users");
    jobs.function("notice").on_upload("inbox").on_topic("news");
}

static void wire(li::engine &jobs)
{
    const auto nothing = [](std::string_view) {};

    jobs.function("ship", li::each_record([](const li::record &) {}), 20s);
    jobs.function("notice", nothing);
    declare_sources(jobs);
    jobs.function("report", nothing);
    jobs.function("billed", nothing);
    jobs.function("slow", li::respond_later([](std::string_view, li::responder job) { running.push_back(job); }));
    jobs.function("job", first_attempt);
    jobs.schedule("report", "rate(3 hours)", li::schedule_options().payload("\"digest\"").unique_key("digest"));
    jobs.configure("job", li::event_config().retries(7).max_age(48h).backoff(1min, 1h));
    jobs.destination("app://ledger", [](std::string_view) {
        is_refused = true;
        throw std::runtime_error("down");
    });
    jobs.configure("billed", li::event_config().on_success("app://ledger"));
}

// On a virtual clock, release 0.9 cannot update a row in PostgreSQL that the same engine has created. So an earlier
// process must have called wire.
static void adjust_wiring(li::engine &jobs)
{
    jobs.function("notice").env("CARRIER", "road");
    jobs.limit("job", 2);
    jobs.prune();
    jobs.schedule("report", "cron(0 0 1 1 ? 2199)", li::schedule_options().id("customer").timezone("Europe/Berlin"));
}

static void write_jobs(li::engine &jobs)
{
    const std::string large = '"' + std::string(100000, 'x') + '"';

    jobs.send_batch({ { "job", "\"retrying\"" }, { "job", "\"snoozed\"" }, { "job", large } });
    jobs.send("job", "\"failed\"", with_key("document"));
    run_until(jobs, [&] {
        const li::function_jobs job = count(jobs, "job");

        return job.retrying == 1 && job.scheduled == 1 && job.failed == 2;
    });
    jobs.pause("job");
    jobs.send("job", "\"due\"", li::send_options().idempotency_key("once"));
    jobs.send("job", "\"replaced\"", with_key("ü 1").after(9h));
    jobs.send("job", "\"scheduled\"", with_key("ü 1").after(1h).replace());
}

// The first records are finished, so that a mapping's checkpoint lies in the middle of each stream.
static void write_streams(li::engine &jobs)
{
    for (const std::string state : { "finished", "waiting" }) {
        jobs.advance(5s);
        jobs.stream("clicks").put(state + " click");
        jobs.stream("payments").produce(state + " payment", "card", 1);
        jobs.stream("users").insert(R"({"id":{"S":")" + state + R"( user"}})");
    }
}

static void write_messages(li::engine &jobs)
{
    jobs.queue("orders").send("book", li::message_options().attribute("city", "Köln"));
    jobs.queue("orders").send("delayed", li::message_options().delay(15min));
    jobs.queue("lost").send("forged");
    for (const char *line : { "line 1", "line 2", "line 3" })
        jobs.queue("lines.fifo").send(line, li::message_options().group("poem").deduplication_id(line));
}

static void leave_running_jobs(li::engine &jobs)
{
    const li_id cancelled = jobs.send("slow", "\"cancelled\"");

    jobs.send("slow", "\"interrupted\"");
    run_until(jobs, [] { return running.size() == 2; });
    jobs.cancel_job(cancelled);
    jobs.pause("slow");
}

static void write(li::engine &jobs, bool crashes)
{
    wire(jobs);
    adjust_wiring(jobs);
    write_jobs(jobs);
    jobs.send("billed", "3");
    run_until(jobs, [&] { return is_refused && count(jobs, "billed").running == 0; });
    if (crashes)
        leave_running_jobs(jobs);
    if (is_sqlite)
        write_streams(jobs);
    write_messages(jobs);
    jobs.topic("news").publish("stored");
    if (!crashes)
        return;

    li_local_message message = {};

    message.size = sizeof message;
    if (li_local_queue_receive(jobs.queue("lost").get(), 0, 1, &message) != 1)
        throw std::runtime_error("the queue \"lost\" has no message");
    std::_Exit(0);
}

// ---- list

static long long unix_ms(std::optional<std::chrono::system_clock::time_point> time)
{
    return time ? std::chrono::floor<std::chrono::milliseconds>(time->time_since_epoch()).count() : 0;
}

static void print_job(const char *state, const li::job_info &job)
{
    // An interrupted job is due from the time at which another process has found it.
    const long long due_ms = job.state == li::job_state::due ? 0 : unix_ms(job.due_at);

    std::printf("%s job of %s: %.20s, %zu bytes, ID %s, key \"%s\", %u attempts, error \"%s\" \"%s\", ", state,
                job.function.c_str(), job.payload.c_str(), job.payload.size(), li::to_string(job.id).c_str(),
                job.unique_key.c_str(), job.attempts, job.error_type.c_str(), job.error_message.c_str());
    std::printf("accepted %lld, due %lld, failed %lld\n", unix_ms(job.accepted_at), due_ms, unix_ms(job.failed_at));
}

static void print_jobs(li::engine &jobs, const std::string &function)
{
    const std::pair<const char *, li::job_state> states[] = { { "due", li::job_state::due },
                                                              { "scheduled", li::job_state::scheduled },
                                                              { "retrying", li::job_state::retrying },
                                                              { "failed", li::job_state::failed } };

    // PostgreSQL releases the jobs of a dead process only while the engine runs.
    if (count(jobs, function.c_str()).running > 0)
        run_until(jobs, [&] { return count(jobs, function.c_str()).running == 0; });
    for (const auto &[name, state] : states)
        for (const li::job_info &job : jobs.list_jobs(function, state).jobs)
            if (job.payload != "\"cancelled\"") // It may be listed after the crash. "run" shows that it never starts.
                print_job(name, jobs.get_job(job.id));
}

static void print_function(void *, const li_function_info *function)
{
    std::printf("function %s: timeout %u, limit %" PRId64 ", paused %d\n", function->name, function->timeout_ms,
                function->reserved_concurrency, function->is_paused);
}

static void print_config(void *, const li_event_config_info *config)
{
    std::printf("config of %s: %" PRId64 " retries, age %" PRId64 ", backoff %" PRId64 " to %" PRId64 ", to \"%s\"\n",
                config->function_arn, config->max_retries, config->max_age_s, config->backoff_ms,
                config->backoff_max_ms, config->on_success);
}

static void print_trigger(void *, const li_trigger_info *trigger)
{
    std::printf("trigger %s: %s of %s, enabled %d, %.*s\n", trigger->id, trigger->kind, trigger->function,
                trigger->is_enabled, static_cast<int>(trigger->options_len), trigger->options);
}

static void print_mapping(void *, const li_mapping_info *mapping)
{
    std::printf("mapping %s: %s to %s, %s, batch %u\n", mapping->uuid, mapping->source_arn, mapping->function,
                mapping->state, mapping->batch_size);
}

static void print_message(void *, const li_local_message *message)
{
    std::printf("message %.*s: ID %s, %zu attributes, sent %" PRIu64 ", %" PRIu64 " receives\n",
                static_cast<int>(message->body_len), message->body, li::to_string(message->id).c_str(),
                message->n_attributes, message->sent_ms, message->receive_count);
}

static void list(li::engine &jobs)
{
    for (const li::function_jobs &counts : jobs.count_jobs())
        print_jobs(jobs, counts.function);
    for (const char *function : { "job", "billed" })
        li::check(li_event_config_each(jobs.get(), function, LI_Z, print_config, nullptr, nullptr));
    for (const char *queue : queues)
        li::check(li_local_queue_peek_each(jobs.queue(queue).get(), SIZE_MAX, print_message, nullptr));
    li_function_each(jobs.get(), nullptr, 0, SIZE_MAX, print_function, nullptr);
    li_trigger_each(jobs.get(), nullptr, 0, print_trigger, nullptr);
    li_mapping_each(jobs.get(), print_mapping, nullptr);
}

// ---- run

static int hour;
static int n_records;
static int n_notices;
static int n_receipts;
static int n_reports;

static void run_job(std::string_view body, li::context &context)
{
    std::printf("hour %d: job %.20s, attempt %u\n", hour, std::string(body).c_str(), context.attempt());
}

static void run_record(const li::record &record)
{
    const std::string value(record.value());
    const std::string city(record.header("city"));
    const bool is_user = value.find("waiting user") != value.npos; // the value is the whole change

    std::printf("hour %d: record %s%s%s\n", hour, is_user ? "waiting user" : value.c_str(), city.empty() ? "" : " in ",
                city.c_str());
    n_records++;
}

static void run_notice(std::string_view event, li::context &context)
{
    for (const char *word : { "stored", "hello", "cat.jpg" })
        if (event.find(word) != event.npos)
            std::printf("hour %d: notice %s by %s\n", hour, word, context.env("CARRIER").value_or("nobody").c_str());
    n_notices++;
}

static void run_report(std::string_view body)
{
    std::printf("hour %d: report %s\n", hour, std::string(body).c_str());
    n_reports++;
}

static void receive_receipt(std::string_view record)
{
    std::printf("hour %d: receipt of 3: %d\n", hour, record.find("\"requestPayload\":3") != record.npos);
    n_receipts++;
}

static bool is_idle(li::engine &jobs)
{
    for (const li::function_jobs &counts : jobs.count_jobs())
        if (counts.due + counts.running > 0)
            return false;
    return true;
}

static void print_duplicate(li::engine &jobs, const char *what, li::send_options options)
{
    bool is_duplicate = false;

    jobs.send("job", "\"duplicate\"", options.report_duplicate(is_duplicate));
    std::printf("%s is taken: %d\n", what, is_duplicate);
}

static void run(li::engine &jobs)
{
    const int n_due_records = is_sqlite ? 7 : 4;

    jobs.function("job", run_job);
    jobs.function("slow", run_job);
    jobs.function("billed", run_job);
    jobs.function("ship", li::each_record(run_record), 20s);
    jobs.function("notice", run_notice);
    jobs.function("report", run_report);
    declare_sources(jobs);
    jobs.destination("app://ledger", receive_receipt);
    print_duplicate(jobs, "the unique key", with_key("ü 1"));
    jobs.queue("lines.fifo").send("duplicate", li::message_options().group("poem").deduplication_id("line 1"));
    jobs.retry_all("job");
    jobs.resume("job");
    jobs.resume("slow");
    jobs.upload("inbox", "cat.jpg");
    jobs.topic("news").publish("hello");
    run_until(jobs, [&] { return n_records >= n_due_records && n_notices >= 3 && n_receipts > 0 && is_idle(jobs); });

    hour = 1;
    jobs.advance(1h);
    run_until(jobs, [&] { return n_records > n_due_records && is_idle(jobs); });

    hour = 3;
    jobs.advance(2h);
    run_until(jobs, [&] { return n_reports > 0 && is_idle(jobs); });
    for (const char *queue : queues)
        for (const std::string &body : jobs.queue(queue).messages())
            std::printf("%s still has %s\n", queue, body.c_str());
    for (const li::function_jobs &counts : jobs.count_jobs())
        print_jobs(jobs, counts.function);
}

// ---- the outbox

template <typename Condition> static void wait_until(Condition holds)
{
    while (!holds())
        std::this_thread::sleep_for(5ms);
}

// The writer takes one row and leaves its job paused. The reader takes two more, one of which is scheduled.
static bool use_outbox(bool writes, const char *file, const char *outbox)
{
    auto jobs = li::open_jobs(li_part_sqlite(), file);

    jobs.function("job", run_job);
    if (writes)
        jobs.pause("job");
    jobs.outbox(outbox);
    jobs.start(1);
    wait_until([&] { return count(jobs, "job").due == (writes ? 1 : 2); });
    if (writes)
        return jobs.stop(60s);
    for (const li::job_info &job : jobs.list_jobs("job", li::job_state::scheduled).jobs)
        std::printf("%s is due at %lld\n", job.payload.c_str(), unix_ms(job.due_at));
    jobs.resume("job");
    wait_until([&] { return is_idle(jobs); });
    return jobs.stop(60s);
}

// ---- main

static void open_and_use(const std::string &mode, const std::string &where, li_clock *clock)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    options.clock = clock;
    options.seed = std::hash<std::string>()(mode); // with one seed, all processes would create the same IDs
    is_sqlite = where.find("://") == where.npos;
    auto jobs = li::open_jobs(is_sqlite ? li_part_sqlite() : li_part_postgres(), where, {}, options);

    add_sources(jobs);
    if (mode == "wire")
        wire(jobs);
    else if (mode == "list")
        list(jobs);
    else if (mode == "run")
        run(jobs);
    else
        write(jobs, mode == "crash");
}

int main(int argc, char **argv)
try {
    li_clock_virtual_options options = LI_CLOCK_VIRTUAL_OPTIONS_INIT;
    li_clock *clock = nullptr;

    if (argc != 4)
        return 2;
    const std::string mode = argv[1];

    if (mode == "write-outbox" || mode == "run-outbox")
        return !use_outbox(mode == "write-outbox", argv[2], argv[3]);
    options.wall_ms = std::stoull(argv[3]);
    li::check(li_clock_virtual_new(nullptr, &options, &clock));
    open_and_use(mode, argv[2], clock);
    return li_clock_free(clock) != LI_OK;
} catch (const std::exception &error) {
    std::fprintf(stderr, "%s\n", error.what());
    return 1;
}

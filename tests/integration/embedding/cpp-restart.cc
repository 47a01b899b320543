/* cpp-restart.cc - checks that the short calls lose nothing silently at a kill or a restart on SQLite. cpp-restart.sh
 * runs it in an empty folder. */
#undef NDEBUG
#include <lambdainvoke/lambdainvoke.hpp>

#include <sys/wait.h>
#include <unistd.h>

#include <cassert>
#include <csignal>
#include <iostream>

using namespace lambdainvoke;
using std::string_view;

static std::string logged;
static int n_runs;
static bool awaits_kill;

static engine open_file(const std::string &name)
{
    logged.clear();
    n_runs = 0;
    return open_jobs(li_part_sqlite(), name + ".db", [](string_view line) { logged += line; });
}

static bool was_logged(string_view part)
{
    return logged.find(part) != logged.npos;
}

/* Pausing a function does not stop its mapping, which must not finish the message before the kill. */
static void count(string_view)
{
    if (awaits_kill)
        sleep(300);
    n_runs++;
}

static void add_forwarder(engine &jobs, const char *kind, const std::string &members, const std::string &target)
{
    const std::string options = "{" + members + ",\"targetArn\":\"" + target + "\"}";
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;
    li_error detail = LI_ERROR_INIT;
    spec.id = spec.kind = li_z(kind);
    spec.options = li_z(options.c_str());
    check(li_trigger_put(jobs.get(), &spec, nullptr, &detail), &detail);
}

static engine open_wired(const std::string &name)
{
    engine jobs = open_file(name);
    jobs.function("f", count).on_topic(jobs.add_topic("news")).on_upload("photos").on_queue(jobs.add_queue("inbox"));
    const std::string topic = jobs.add_topic("queued").arn();
    add_forwarder(jobs, "sns", "\"topic\":\"" + topic + "\"", jobs.queue("inbox").arn());
    add_forwarder(jobs, "events", R"("ruleName":"r","pattern":{"source":["shop"]})", jobs.topic("news").arn());
    return jobs;
}

static void report(engine &jobs, const std::string &call)
{
    if (call == "upload")
        jobs.upload("photos", "cat.jpg");
    else if (call == "bus")
        jobs.bus().put("shop", "paid");
    else
        jobs.topic(call).publish("hello");
}

static void an_event_survives_a_kill(const std::string &call, bool has_workers)
{
    const std::string name = call + std::to_string(has_workers);
    int status = 0;
    if (fork() == 0) {
        engine jobs = open_wired(name);
        jobs.pause("f");
        awaits_kill = true;
        if (has_workers)
            jobs.start(2);
        report(jobs, call);
        raise(SIGKILL);
    }
    assert(wait(&status) > 0 && WTERMSIG(status) == SIGKILL);
    engine jobs = open_wired(name);
    assert(jobs.counts("f").waiting + li_local_queue_count(jobs.queue("inbox").get()) == 1);
}

static void a_refused_event_is_an_error(const std::string &call)
{
    engine jobs = open_wired("refused");
    check(li_faults_apply(jobs.get(), R"({"faults":[{"do":"queue_error"}]})", LI_Z, nullptr));
    try {
        report(jobs, call);
    } catch (const error &failure) {
        logged += failure.what();
    }
    assert(was_logged("cannot store the event") && !was_logged("retry in memory"));
}

static void a_stream_is_stored()
{
    for (bool is_first : { true, false }) {
        engine jobs = open_file("stored");
        jobs.function("f", count).on_stream(jobs.add_stream("clicks"));
        if (is_first)
            jobs.stream("clicks").put("1");
        while (!is_first && n_runs == 0)
            jobs.run();
        assert(logged.empty());
    }
}

static void only_a_repeated_default_id_is_refused()
{
    for (int run = 0; run < 2; run++) {
        engine jobs = open_file("schedules");
        jobs.function("f", count);
        for (const char *rate : { "rate(2 days)", "rate(3 days)" }) {
            jobs.schedule("f", "rate(1 day)");
            jobs.schedule("f", rate, schedule_options().id("chosen"));
        }
        assert(logged.empty());
        try {
            jobs.schedule("f", "rate(7 days)");
        } catch (const error &failure) {
            logged += failure.what();
        }
        assert(was_logged("give the second schedule its own ID"));
    }
}

static void a_prune_logs_the_jobs_of_an_old_name()
{
    for (const std::string name : { "old", "new" }) {
        engine jobs = open_file("renamed");
        jobs.function(name, count);
        jobs.send(name);
        jobs.prune();
        assert(!was_logged(name + ":"));
    }
    assert(was_logged("old: 1 job waits"));
}

int main()
try {
    for (const char *call : { "news", "queued", "bus", "upload" }) {
        an_event_survives_a_kill(call, false);
        an_event_survives_a_kill(call, true);
    }
    a_stream_is_stored();
    for (const char *call : { "news", "bus", "upload" })
        a_refused_event_is_an_error(call);
    only_a_repeated_default_id_is_refused();
    a_prune_logs_the_jobs_of_an_old_name();
    std::cout << "events survive a kill, and other losses are warned of\n";
} catch (const std::exception &failure) {
    std::cout << failure.what() << "\n";
    return 1;
}

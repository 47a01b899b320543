/* cpp-job-table.cc - checks that the C calls in the job guide's table store what their C++ counterparts store, and that a
 * prune removes both when the line is deleted. cpp-job-table.sh runs it in an empty folder, with the guide's path. */
#undef NDEBUG
#include <lambdainvoke/lambdainvoke.hpp>

#include <cassert>
#include <fstream>
#include <iostream>
#include <sstream>

using namespace lambdainvoke;
using namespace std::chrono_literals;

struct table_row {
    const char *task; /* the first column */
    const char *call; /* the second column begins with it */
    li_status (*in_c)(li_engine *jobs);
    void (*in_cpp)(engine &jobs);
};

static li_status change_retries(li_engine *jobs)
{
    li_event_config config = LI_EVENT_CONFIG_INIT;
    config.max_retries = 3;
    return li_function_configure(jobs, "mail", &config, nullptr);
}

static li_status add_recurring_job(li_engine *jobs)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;
    spec.kind = li_z("schedule");
    spec.id = li_z("mail");
    spec.function = li_z("mail");
    spec.options = li_z(R"json({"expression":"rate(1 day)","input":"{}"})json");
    spec.flags = LI_TRIGGER_DECLARED;
    return li_trigger_put(jobs, &spec, nullptr, nullptr);
}

static const table_row rows[] = {
    { "change the retries", "`li_function_configure`", change_retries,
      [](engine &jobs) { jobs.configure("mail", event_config().retries(3)); } },
    { "set a timeout", "`li_function_set_option` with `LI_OPTION_TIMEOUT_MS`",
      [](li_engine *jobs) {
          return li_function_set_option(jobs, "mail", LI_OPTION_TIMEOUT_MS, 9000, nullptr, nullptr);
      },
      [](engine &jobs) { jobs.function("mail").timeout(9s); } },
    { "limit how many jobs of a function run at once", "`li_function_set_option` with `LI_OPTION_CONCURRENCY`",
      [](li_engine *jobs) { return li_function_set_option(jobs, "mail", LI_OPTION_CONCURRENCY, 2, nullptr, nullptr); },
      [](engine &jobs) { jobs.limit("mail", 2); } },
    { "add a recurring job", "`li_trigger_put`", add_recurring_job,
      [](engine &jobs) { jobs.schedule("mail", "rate(1 day)"); } },
};

static void print_trigger(void *out, const li_trigger_info *trigger)
{
    *static_cast<std::ostream *>(out) << ", " << trigger->id << std::string(trigger->options, trigger->options_len);
}

static std::string wiring_of(const engine &jobs)
{
    li_function_info function{};
    li_event_config_info config{};
    std::ostringstream out;
    function.size = sizeof function;
    config.size = sizeof config;
    check(li_function_describe(jobs.get(), "mail", LI_Z, nullptr, 0, &function, nullptr));
    out << "timeout " << function.timeout_ms << ", limit " << function.reserved_concurrency;
    if (li_event_config_get(jobs.get(), "mail", LI_Z, nullptr, 0, &config, nullptr) == LI_OK)
        out << ", retries " << config.max_retries;
    li_trigger_each(jobs.get(), nullptr, 0, print_trigger, static_cast<std::ostream *>(&out));
    return out.str();
}

/* Each starts a program with the line of this row, or with none. */
static std::string start_in_c(const table_row *row)
{
    auto jobs = open_jobs(li_part_sqlite(), "c.db");
    const li_handler mail = [](li_invocation *, void *, void *) -> int32_t { return LI_DONE; };
    check(li_function_add(jobs.get(), "mail", mail, nullptr, nullptr));
    if (row)
        check(row->in_c(jobs.get()));
    check(li_engine_prune(jobs.get(), nullptr));
    return wiring_of(jobs);
}

static std::string start_in_cpp(const table_row *row)
{
    auto jobs = open_jobs(li_part_sqlite(), "cpp.db");
    jobs.function("mail", [](std::string_view) {});
    if (row)
        row->in_cpp(jobs);
    jobs.prune();
    return wiring_of(jobs);
}

static void compare_rows(const char *guide_path)
{
    std::ostringstream guide;
    guide << std::ifstream(guide_path).rdbuf();
    const std::string plain = start_in_cpp(nullptr);
    assert(start_in_c(nullptr) == plain);

    for (const table_row &row : rows) {
        const std::string wired = start_in_cpp(&row);
        std::cout << row.task << ": " << wired << std::endl;
        assert(guide.str().find(std::string("| ") + row.task + " | " + row.call) != std::string::npos);
        assert(wired != plain);
        assert(start_in_c(&row) == wired);
        assert(start_in_c(nullptr) == plain);
        assert(start_in_cpp(nullptr) == plain);
    }
}

int main(int argc, char **argv)
{
    assert(argc == 2);
    try {
        compare_rows(argv[1]);
    } catch (const std::exception &failure) {
        std::cerr << failure.what() << "\n";
        return 1;
    }
    std::cout << "the guide's C calls store what C++ stores\n";
}

/* cpp-serve.cc - serve, shutdown and the destructor's warning in C++, without a logger. The argument chooses a case, and
 * cpp-serve.sh judges its output and its exit status. */
#include <lambdainvoke/lambdainvoke.hpp>

#include <csignal>
#include <future>
#include <iostream>
#include <unistd.h>

using namespace std::chrono_literals;
using std::string_view;

struct farewell {
    farewell() = default;
    farewell(const farewell &) = delete;
    farewell &operator=(const farewell &) = delete;
    ~farewell()
    {
        std::cout << "destroyed\n";
    }
};

static int serve_a_backlog()
{
    const farewell variable;
    std::atomic<int> n_done{ 0 };
    auto jobs = lambdainvoke::open_jobs(nullptr, "");
    jobs.function("mail", [&](string_view) {
        if (++n_done == 1)
            kill(getpid(), SIGTERM);
    });
    for (int i = 0; i < 100; i++)
        jobs.send("mail");
    const int status = jobs.serve(2, 60s);
    std::cout << n_done << " done\n";
    return status;
}

/* The handler holds the lock of a stream, for which a flush of all streams would wait for ever. */
static int serve_a_blocked_handler()
{
    const farewell variable;
    auto jobs = lambdainvoke::open_jobs(nullptr, "");
    std::ios::sync_with_stdio(false);
    jobs.function("read", [](string_view) {
        std::printf("from printf\n");
        std::cout << "from cout\n";
        flockfile(stdin);
        kill(getpid(), SIGTERM);
        std::this_thread::sleep_for(1h);
    });
    jobs.send("read");
    return jobs.serve(1, 400ms);
}

static int shut_down()
{
    int n_done = 0;
    auto jobs = lambdainvoke::open_jobs(nullptr, "");
    jobs.function("mail", [&](string_view) { n_done++; });
    jobs.send("mail");
    std::cout << jobs.shutdown() << " after " << n_done << "\n";
    jobs = lambdainvoke::open_jobs(nullptr, "");
    jobs.function("mail", [&](string_view) { n_done++; });
    jobs.send("mail", "{}", lambdainvoke::send_options().after(10min));
    std::cout << jobs.shutdown() << " after " << n_done << "\n";
    return 0;
}

/* The invocation ends with its timeout. */
static int destroy_with_a_responder()
{
    std::promise<lambdainvoke::responder> open;
    lambdainvoke::engine engine(1);
    engine.function("fetch", lambdainvoke::respond_later([&](string_view, lambdainvoke::responder later) {
                        open.set_value(std::move(later));
                    }),
                    9s);
    engine.send("fetch");
    static const lambdainvoke::responder kept = open.get_future().get();
    return 0;
}

int main(int argc, char **argv)
{
    const string_view chosen = argc > 1 ? argv[1] : "";

    try {
        if (chosen == "backlog")
            return serve_a_backlog();
        if (chosen == "blocked")
            return serve_a_blocked_handler();
        if (chosen == "shutdown")
            return shut_down();
        if (chosen == "responder")
            return destroy_with_a_responder();
    } catch (const std::exception &failure) {
        std::cerr << failure.what() << "\n";
    }
    return 2;
}

/* loop.c - the server's two loops, which main.c starts. The main loop deploys, and may wait for an emulator, a database or the disk.
 * The I/O loop has a thread of its own, so that clients and running functions are served meanwhile. After a signal the main thread
 * runs both, because no deployment begins any more. */
#include <signal.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "server/runtime/debug.h"
#include "server/server.h"

/* The poll timeout during a shutdown and while an old generation exists, because no descriptor reports their progress. */
enum { LOOK_AGAIN_MS = 10 };

/* Returns the shorter of two timeouts of poll. */
static int earlier(int a, int b)
{
    return a < 0 || (b >= 0 && b < a) ? b : a;
}

/* ---- the I/O loop */

/* With --clock virtual-auto, moves the clock to the next deadline if a client waits for nothing but time. Returns whether it did.
 * The counters of pooled requests and resets are read first, because they fall only after n_waiting. */
static int move_by_itself(server *s)
{
    uint64_t n_pooled = s->http.n_pooled;
    uint64_t due, now, left;

    if (s->context.options.clock != CLOCK_VIRTUAL_AUTO || s->advance.is_taken || s->reset.n_due > 0)
        return 0;
    if (s->http.n_waiting <= n_pooled || li_engine_external(s->context.current->engine) > 0)
        return 0;
    due = li_engine_next_deadline(s->context.current->engine);
    if (due == LI_NEVER)
        return 0;
    now = li_clock_now_ns(s->context.clock);
    clock_move(s, due > now ? due - now : 0, &left);
    return 1;
}

/* One iteration. It polls for at most `timeout` milliseconds; -1: no limit. */
static void serve_once(server *s, int timeout)
{
    enum { FD_DAEMON, FD_WAKE, FD_ENGINE, FD_API_PORTS, FD_SOCKETS, N_FDS };
    struct pollfd fds[N_FDS] = {
        [FD_DAEMON] = { -1, POLLIN, 0 },
        [FD_WAKE] = { s->http.wake_fd, POLLIN, 0 },
        [FD_ENGINE] = { -1, POLLIN, 0 },
        [FD_API_PORTS] = { s->http.api_ports_fd, POLLIN, 0 },
        [FD_SOCKETS] = { -1, POLLIN, 0 },
    };
    eventfd_t count;

    http_run(&s->http);
    generations_step(s);
    generations_free_old(s);
    timeout = earlier(timeout, http_wait(&s->http, &fds[FD_DAEMON]));
    if (s->context.current->next)
        timeout = earlier(timeout, LOOK_AGAIN_MS);
    if (move_by_itself(s))
        timeout = 0;
    if (s->context.options.clock != CLOCK_REAL)
        fds[FD_ENGINE].fd = li_engine_fd(s->context.current->engine);
    fds[FD_SOCKETS].fd = websockets_fd(&s->websockets);
    poll(fds, N_FDS, timeout);
    if (fds[FD_WAKE].revents) {
        eventfd_read(s->http.wake_fd, &count);
        s->http.is_woken = 0;
    }
    websockets_work(&s->websockets, fds[FD_SOCKETS].revents);
    if (fds[FD_API_PORTS].revents && !s->context.shutdown_phase)
        api_ports_accept(&s->http);
}

static void *serve(void *user)
{
    server *s = user;

    while (!s->is_io_thread_stopping)
        serve_once(s, -1);
    return NULL;
}

int loop_start_io(server *s)
{
    int error = pthread_create(&s->io_thread, NULL, serve, s);

    if (error == 0)
        return 0;
    log_line(LI_LOG_ERROR, "cannot start the thread that serves connections: %s", strerror(error));
    return -1;
}

/* ---- the main loop */

/* Returns the number of a pending signal, or 0. */
static int read_signal(int signal_fd)
{
    struct signalfd_siginfo info;

    if (read(signal_fd, &info, sizeof info) != sizeof info)
        return 0;
    return (int)info.ssi_signo;
}

/* The part of an iteration that goes on during a shutdown. Returns the milliseconds until it is due again, or -1. */
static int do_work(server *s)
{
    int timeout = invocation_log_work();

    generations_reset(s);
    spares_work(&s->runtimes);
    versions_sweep(&s->runtimes);
    if (s->context.options.template) {
        emulator_work(&s->project);
        timeout = earlier(timeout, emulator_wait(&s->project));
    }
    s->context.uses_services_since_ms = 0;
    return earlier(timeout, spares_wait(&s->runtimes));
}

/* Returns the number of the signal. */
static int run_until_signal(server *s, int signal_fd)
{
    enum { FD_WAKE, FD_SIGNAL, FD_WATCH, N_FDS };
    struct pollfd fds[N_FDS] = {
        [FD_WAKE] = { s->context.wake_fd, POLLIN, 0 },
        [FD_SIGNAL] = { signal_fd, POLLIN, 0 },
        [FD_WATCH] = { s->pipeline ? reload_begin(s->pipeline) : -1, POLLIN, 0 },
    };
    eventfd_t count;

    while (!fds[FD_SIGNAL].revents) {
        int timeout = do_work(s);

        if (s->pipeline)
            timeout = earlier(timeout, reload_wait(s->pipeline));
        poll(fds, N_FDS, timeout);
        eventfd_read(s->context.wake_fd, &count);
        if (fds[FD_WATCH].revents)
            reload_read(s->pipeline);
        debug_work(&s->runtimes);
        if (s->pipeline)
            reload_work(s->pipeline);
    }
    return read_signal(signal_fd);
}

/* A SIGINT during the shutdown ends the wait at once. The last iteration sends the responses that are ready by then. */
uint64_t loop_run(server *s, int signal_fd)
{
    int signal_number = run_until_signal(s, signal_fd);
    uint64_t all = (uint64_t)s->context.options.stop_time * 1000;
    uint64_t told_at, took;
    int is_last;

    s->is_io_thread_stopping = 1;
    eventfd_write(s->http.wake_fd, 1);
    pthread_join(s->io_thread, NULL);
    told_at = clock_ms(CLOCK_MONOTONIC);
    stop_begin(s, signal_number);
    do {
        is_last = stop_advance(s, clock_ms(CLOCK_MONOTONIC) - told_at);
        do_work(s);
        serve_once(s, is_last ? 0 : LOOK_AGAIN_MS);
        if (read_signal(signal_fd) == SIGINT)
            told_at = clock_ms(CLOCK_MONOTONIC) - all;
    } while (!is_last);
    invocation_log_flush();
    took = clock_ms(CLOCK_MONOTONIC) - told_at;
    return took < all ? all - took : 0;
}

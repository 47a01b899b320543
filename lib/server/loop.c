/* loop.c - the main loop: connections, engines, signals. */
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "server/server.h"

enum { FD_DAEMON, FD_WAKE, FD_ENGINE, FD_SIGNAL, FD_API_PORTS, FD_WATCH, FD_SOCKETS, N_FDS };

/* While something goes on that no descriptor tells of: an old generation, or a host that ends. */
enum { LOOK_AGAIN_MS = 10 };
enum { SHARED_MS = 500 };        /* so often a host looks whether another one has changed settings */

/* Only clients wait, and time stands still: move it to the next thing that is due. 1: something happened. */
static int move_by_itself(server *h)
{
    uint64_t due, now, left;

    if (h->options.clock != CLOCK_VIRTUAL_AUTO || h->advance.is_taken || h->n_waiting == 0)
        return 0;
    if (li_engine_external(h->current->engine) > 0)
        return 0;
    due = li_engine_next_deadline(h->current->engine);
    if (due == LI_NEVER)
        return 0;
    now = li_clock_now_ns(h->clock);
    clock_move(h, due > now ? due - now : 0, &left);
    return 1;
}

static void work(server *h)
{
    http_run(h);
    generations_step(h);
    admin_work(h);
    generations_free_old(h);
}

static uint64_t now_ms(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

/* The first signal begins the shutdown. A later SIGINT ends the wait at once. */
static void take_signal(server *h, int signal_fd, uint64_t *told_at)
{
    struct signalfd_siginfo info;

    if (read(signal_fd, &info, sizeof info) != sizeof info)
        return;
    if (!h->shutdown_phase) {
        *told_at = now_ms();
        stop_begin(h, (int)info.ssi_signo);
    } else if (info.ssi_signo == SIGINT) {
        *told_at = now_ms() - (uint64_t)h->options.stop_time * 1000;
    }
}

static void wait_for_work(server *h, struct pollfd *fds, int is_last)
{
    int timeout = is_last ? 0 : http_wait(h, &fds[FD_DAEMON]), until_saved = watch_wait(h);

    if (until_saved >= 0 && (timeout < 0 || timeout > until_saved))
        timeout = until_saved;
    if (h->is_shared && (timeout < 0 || timeout > SHARED_MS))
        timeout = SHARED_MS;
    if ((h->old || h->shutdown_phase) && (timeout < 0 || timeout > LOOK_AGAIN_MS))
        timeout = LOOK_AGAIN_MS;
    if (h->options.clock != CLOCK_REAL) {
        if (move_by_itself(h))
            timeout = 0;
        fds[FD_ENGINE].fd = li_engine_fd(h->current->engine);
    }
    fds[FD_SOCKETS].fd = websockets_fd(h);
    poll(fds, N_FDS, timeout);
}

uint64_t loop_run(server *h, int signal_fd)
{
    struct pollfd fds[N_FDS] = {
        [FD_DAEMON] = { -1, POLLIN, 0 },
        [FD_WAKE] = { h->wake_fd, POLLIN, 0 },
        [FD_ENGINE] = { -1, POLLIN, 0 },
        [FD_SIGNAL] = { signal_fd, POLLIN, 0 },
        [FD_WATCH] = { h->options.template ? watch_start(h) : -1, POLLIN, 0 },
        [FD_SOCKETS] = { -1, POLLIN, 0 },
        [FD_API_PORTS] = { h->api_ports_fd > 0 ? h->api_ports_fd : -1, POLLIN, 0 },
    };
    uint64_t told_at = 0;        /* to end */
    uint64_t took, all = (uint64_t)h->options.stop_time * 1000;
    int is_last;

    do {
        is_last = h->shutdown_phase && stop_advance(h, now_ms() - told_at);   /* then what is answered by now is still sent */
        work(h);
        wait_for_work(h, fds, is_last);
        if (fds[FD_WAKE].revents) {
            eventfd_t count;

            eventfd_read(h->wake_fd, &count);
            h->is_woken = 0;
        }
        websockets_work(h, fds[FD_SOCKETS].revents);
        if (fds[FD_WATCH].revents)
            watch_read(h);
        if (h->watch && !h->shutdown_phase)
            watch_work(h);
        if (fds[FD_API_PORTS].revents && !h->shutdown_phase)
            api_ports_accept(h);
        if (fds[FD_SIGNAL].revents)
            take_signal(h, signal_fd, &told_at);
    } while (!is_last);
    took = now_ms() - told_at;
    return took < all ? all - took : 0;
}

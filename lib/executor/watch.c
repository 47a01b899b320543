/* watch.c - the thread that reads what programs print, looks at their memory, waits for their ends and clears up behind
 * them. */
#include "base/os.h"

#ifdef LII_HAVE_EXECUTOR

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "executor/process.h"

#define MS UINT64_C(1000000)
#define LOOK (100 * MS)  /* between two looks at memory */
#define SWEEP (20 * MS)  /* until it is looked again whether what was killed has gone */

uint64_t lii_watch_now(void)
{
    return lii_os_now_ns();
}

void lii_watch_wake(const li_processes *all)
{
    uint64_t one = 1;

    while (write(all->wake, &one, sizeof one) < 0 && errno == EINTR)
        continue;
}

void lii_watch_forget(li_process *process)
{
    li_processes *all = process->all;

    pthread_mutex_lock(&all->locked.lock);
    process->state.is_free = 1;
    pthread_mutex_unlock(&all->locked.lock);
    lii_watch_wake(all);
}

/* The list may grow meanwhile, at its head: newest is the number of the last that was there. */
static li_process *first_of(li_processes *all, uint64_t *newest)
{
    li_process *first;

    pthread_mutex_lock(&all->locked.lock);
    first = all->locked.first;
    *newest = all->locked.number;
    pthread_mutex_unlock(&all->locked.lock);
    return first;
}

/* ---- an end */

/* Programs also choose statuses above 128 themselves, so only the signals of a crash or a kill are recognized. */
static int32_t status_behind_launcher(int32_t status)
{
    static const int fatal[] = { SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGKILL, SIGSEGV, SIGTERM };
    size_t i;

    for (i = 0; i < sizeof fatal / sizeof fatal[0]; i++)
        if (status == 128 + fatal[i])
            return -fatal[i];
    return status;
}

/* How a program has ended; 0 if the application has asked before us. Its group goes first, since the id may be
 * another's afterwards. */
static int32_t reap(li_process *process)
{
    siginfo_t info;
    pid_t pid = process->pid;

    memset(&info, 0, sizeof info);
    if (waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG | WNOWAIT) == 0 && info.si_pid == pid)
        kill(-pid, SIGKILL);
    lii_process_output(process, 1);
    pthread_mutex_lock(&process->all->locked.lock);
    memset(&info, 0, sizeof info);
    if (waitid(P_PID, (id_t)pid, &info, WEXITED | WNOHANG) != 0)
        info.si_status = 0;
    process->state.is_reaped = 1;
    pthread_mutex_unlock(&process->all->locked.lock);
    return info.si_code == CLD_EXITED ? info.si_status : -info.si_status;
}

static void finish(li_process *process)
{
    int32_t status;

    if (process->is_ended)
        return;
    status = reap(process);
    if (process->options.flags & LI_PROCESS_LAUNCHER)
        status = status_behind_launcher(status);
    lii_guard_tell(&process->all->guard, '-', process->pid);
    process->is_ended = 1;
    process->all->sweep_at = 0;
    lii_process_unwatch(process, &process->pid_fd);
    pthread_mutex_lock(&process->calls.lock);
    lii_process_unwatch(process, &process->calls.output); /* who has escaped us may still write */
    if (process->options.on_end && !process->calls.is_silent)
        process->options.on_end(process->options.user, status, process->is_out_of_memory);
    pthread_mutex_unlock(&process->calls.lock);
}

static void take(li_processes *all, uint64_t what)
{
    uint64_t count;

    if (what == 0)
        (void)!read(all->wake, &count, sizeof count);
    else if (what & 1)
        finish((li_process *)(uintptr_t)(what - 1));
    else
        lii_process_output((li_process *)(uintptr_t)what, 0);
}

/* ---- what is due */

/* Kill whose time has come, and say when the next one's does. */
static uint64_t kill_due(li_processes *all, uint64_t now)
{
    uint64_t next = LI_NEVER;
    li_process *process;

    pthread_mutex_lock(&all->locked.lock);
    for (process = all->locked.first; process; process = process->next) {
        if (process->state.is_reaped || process->pid == 0)
            continue;
        if (process->state.kill_at <= now || all->locked.is_ending) {
            kill(-process->pid, SIGKILL);
            process->state.kill_at = LI_NEVER;
        }
        if (process->state.kill_at < next)
            next = process->state.kill_at;
    }
    pthread_mutex_unlock(&all->locked.lock);
    return next;
}

static int is_any_running(const li_process *process)
{
    while (process && (process->is_ended || process->pid == 0))
        process = process->next;
    return process != NULL;
}

static void look_at_memory(li_process *process)
{
    lii_family_measure(process);
    for (; process; process = process->next) {
        if (process->memory_now > process->memory)
            process->memory = process->memory_now;
        if (process->is_ended || process->options.memory_bytes == 0 ||
            process->memory_now <= process->options.memory_bytes)
            continue;
        process->is_out_of_memory = 1;
        kill(-process->pid, SIGKILL);
    }
}

/* Take out of the list who has ended and is nobody's any more, or has never begun. */
static li_process *take_out(li_processes *all)
{
    li_process **link, *process;
    li_process *out = NULL;

    pthread_mutex_lock(&all->locked.lock);
    for (link = &all->locked.first; (process = *link) != NULL;) {
        int is_over = process->state.is_free && (process->is_ended || process->pid == 0);

        if (!is_over) {
            link = &process->next;
            continue;
        }
        *link = process->next;
        process->next = out;
        out = process;
        all->locked.count--;
    }
    pthread_mutex_unlock(&all->locked.lock);
    return out;
}

static void delete_all(li_process *process)
{
    while (process) {
        li_process *next = process->next;

        lii_process_delete(process);
        process = next;
    }
}

static int is_ending(li_processes *all)
{
    int is;

    pthread_mutex_lock(&all->locked.lock);
    is = all->locked.is_ending;
    pthread_mutex_unlock(&all->locked.lock);
    return is;
}

/* Returns when there is something to do next. */
static uint64_t work(li_processes *all)
{
    uint64_t now = lii_watch_now();
    uint64_t next = kill_due(all, now);
    uint64_t newest;
    li_process *first = first_of(all, &newest);

    if (!is_any_running(first))
        all->look_at = LI_NEVER;
    else if (all->look_at == LI_NEVER)
        all->look_at = now + LOOK / 10; /* a new one: soon */
    if (all->look_at <= now) {
        look_at_memory(first);
        all->look_at = now + LOOK;
    }
    if (all->sweep_at <= now)
        all->sweep_at = lii_family_sweep(all->mark, first, newest) > 0 ? now + SWEEP : LI_NEVER;
    delete_all(take_out(all));
    next = next < all->look_at ? next : all->look_at;
    return next < all->sweep_at ? next : all->sweep_at;
}

static int is_over(li_processes *all)
{
    uint64_t newest;

    return is_ending(all) && all->sweep_at == LI_NEVER && !is_any_running(first_of(all, &newest));
}

/* The timeout for epoll_wait, rounded up. */
static int timeout_until(uint64_t next)
{
    uint64_t now = lii_watch_now();

    if (next == LI_NEVER)
        return -1;
    if (next <= now)
        return 0;
    return (int)((next - now) / MS) + 1;
}

void *lii_watch(void *user)
{
    struct epoll_event events[64];
    li_processes *all = user;
    uint64_t newest;

    while (!is_over(all)) {
        int wait_ms = timeout_until(work(all));
        int i;
        int n = is_over(all) ? 0 : epoll_wait(all->epoll, events, 64, wait_ms);

        for (i = 0; i < n; i++)
            take(all, events[i].data.u64);
    }
    delete_all(first_of(all, &newest));
    return NULL;
}

#endif

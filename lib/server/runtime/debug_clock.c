/* debug_clock.c - the engine's clock under --debug: the real one, except that debug.c can stop it. */
#include "base/os.h"
#include "server/runtime/debug.h"

enum { NS_PER_MS = 1000000, NS_PER_SECOND = 1000000000, LOOK_AGAIN_NS = 20 * NS_PER_MS };

static struct {
    pthread_mutex_t lock; /* no other lock is taken under it */
    int is_stopped;
    uint64_t stopped_ns; /* its reading while it is stopped */
    uint64_t lag_ns;     /* while it runs */
} state = { .lock = PTHREAD_MUTEX_INITIALIZER };

static uint64_t read_locked(void)
{
    return state.is_stopped ? state.stopped_ns : lii_os_now_ns() - state.lag_ns;
}

static uint64_t monotonic_ns(void *self)
{
    uint64_t ns;

    (void)self;
    pthread_mutex_lock(&state.lock);
    ns = read_locked();
    pthread_mutex_unlock(&state.lock);
    return ns;
}

/* It stops too, because the engine would take the difference for a step of the wall clock. */
static uint64_t wall_ms(void *self)
{
    (void)self;
    return clock_ms(CLOCK_REALTIME) - debug_clock_get_lag_ms();
}

/* The clock may stop or jump meanwhile, so a wait with a deadline is short. Callers wait again. */
static void wait_until(void *self, pthread_cond_t *condition, pthread_mutex_t *mutex, uint64_t deadline_ns)
{
    uint64_t now_ns = monotonic_ns(self);
    uint64_t end_ns = lii_os_now_ns();
    struct timespec end;

    if (deadline_ns == LI_NEVER) {
        pthread_cond_wait(condition, mutex);
        return;
    }
    if (deadline_ns > now_ns)
        end_ns += deadline_ns - now_ns < LOOK_AGAIN_NS ? deadline_ns - now_ns : LOOK_AGAIN_NS;
    end = (struct timespec){ (time_t)(end_ns / NS_PER_SECOND), (long)(end_ns % NS_PER_SECOND) };
    pthread_cond_timedwait(condition, mutex, &end);
}

li_status debug_clock_new(li_clock **clock)
{
    static const li_clock_ops ops = { sizeof ops, 1, 0, "debug", monotonic_ns, wall_ms, wait_until, NULL };

    return li_clock_new(NULL, &ops, NULL, clock);
}

void debug_clock_set_stopped(int is_stopped)
{
    pthread_mutex_lock(&state.lock);
    if (is_stopped)
        state.stopped_ns = read_locked();
    else if (state.is_stopped)
        state.lag_ns = lii_os_now_ns() - state.stopped_ns;
    state.is_stopped = is_stopped;
    pthread_mutex_unlock(&state.lock);
}

uint64_t debug_clock_get_lag_ms(void)
{
    uint64_t ns = monotonic_ns(NULL);

    return (lii_os_now_ns() - ns) / NS_PER_MS;
}

void debug_clock_catch_up(void)
{
    pthread_mutex_lock(&state.lock);
    state.lag_ns = 0;
    pthread_mutex_unlock(&state.lock);
}

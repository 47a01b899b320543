/* stepped_clock.h - an engine on a real clock whose wall reading the test sets, with any storage. */
#ifndef TESTS_SUPPORT_STEPPED_CLOCK_H
#define TESTS_SUPPORT_STEPPED_CLOCK_H

#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "support/fixture.h"

#define MINUTE_MS INT64_C(60000)
#define HOUR_MS (60 * MINUTE_MS)
#define DAY_MS (24 * HOUR_MS)
#define BOOT_MS INT64_C(30000)          /* the date on a board without a battery */
#define TODAY_MS INT64_C(1798761600000) /* 2027-01-01T00:00:00Z */

static struct {
    world w;
    void (*open_storage)(li_engine_options *options); /* NULL: memory */
    atomic_llong wall_ms;                             /* when the monotonic reading was 0 */
    atomic_llong skipped_ms;
    atomic_int n_runs;
    char event[600];   /* of the last run */
    uint64_t start_ms; /* of the last run: its deadline minus its remaining time */
    li_error err;
} rig;

static inline uint64_t rig_ns(void *self)
{
    struct timespec now;

    (void)self;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * LI_SECOND_NS + (uint64_t)now.tv_nsec + (uint64_t)rig.skipped_ms * LI_MS_NS;
}

static inline uint64_t rig_ms(void *self)
{
    return (uint64_t)rig.wall_ms + rig_ns(self) / LI_MS_NS;
}

static inline void rig_wait(void *self, pthread_cond_t *condition, pthread_mutex_t *mutex, uint64_t deadline_ns)
{
    uint64_t real_ns = deadline_ns - (uint64_t)rig.skipped_ms * LI_MS_NS;
    struct timespec end = { (time_t)(real_ns / LI_SECOND_NS), (long)(real_ns % LI_SECOND_NS) };

    if (deadline_ns == LI_NEVER)
        pthread_cond_wait(condition, mutex);
    else if (deadline_ns > rig_ns(self))
        pthread_cond_timedwait(condition, mutex, &end);
}

static inline void set_date(int64_t date_ms)
{
    rig.wall_ms = date_ms - (int64_t)(rig_ns(NULL) / LI_MS_NS);
}

static inline void step_clock(int64_t by_ms)
{
    rig.wall_ms += by_ms;
}

static inline int32_t note_run(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);

    (void)environment;
    (void)user;
    snprintf(rig.event, sizeof rig.event, "%.*s", (int)len, payload);
    rig.start_ms = li_invocation_get_deadline_ms(invocation) - li_invocation_remaining_ms(invocation);
    rig.n_runs++;
    return LI_DONE;
}

static inline void rig_open(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    options.clock = rig.w.clock;
    if (rig.open_storage)
        rig.open_storage(&options);
    ck_assert_msg(li_engine_new(&rig.w.engine, &options, &rig.err) == LI_OK, "%s", rig.err.text);
    add_function(rig.w.engine, "job", note_run, NULL);
    add_function(rig.w.engine, "scripted", scripted, &rig.w.script);
}

static inline void rig_close(void)
{
    ck_assert_int_eq(li_engine_free(rig.w.engine), LI_OK);
    rig.w.engine = NULL;
}

static inline void rig_set_up(void (*open_storage)(li_engine_options *options))
{
    static const li_clock_ops ops = { sizeof ops, 1, 0, "stepped", rig_ns, rig_ms, rig_wait, NULL };

    memset(&rig, 0, sizeof rig);
    rig.err = (li_error)LI_ERROR_INIT;
    rig.open_storage = open_storage;
    ck_assert_int_eq(li_clock_new(NULL, &ops, NULL, &rig.w.clock), LI_OK);
    set_date(TODAY_MS);
}

static inline void rig_tear_down(void)
{
    rig_close();
    ck_assert_int_eq(li_clock_free(rig.w.clock), LI_OK);
}

/* The pause lets the engine compare its clocks again, which it does at most once a millisecond. */
static inline void run_what_is_due(void)
{
    poll(NULL, 0, 2);
    ck_assert_int_eq(li_engine_run_until_idle(rig.w.engine, NULL), LI_OK);
}

static inline void await_runs(int n)
{
    while (rig.n_runs < n)
        run_what_is_due();
    run_what_is_due();
    ck_assert_int_eq(rig.n_runs, n);
}

/* Not for PostgreSQL, whose own clock would stay behind. */
static inline void pass_time(int64_t ms)
{
    rig.skipped_ms += ms;
    run_what_is_due();
}

/* Runs life in a process that is then killed. The test must have no open engine. */
static inline void in_killed_process(void (*life)(void))
{
    pid_t pid = fork();
    int status;

    if (pid == 0) {
        life();
        raise(SIGKILL);
    }
    ck_assert_int_eq(waitpid(pid, &status, 0), pid);
    ck_assert(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
}

/* The tolerance only has to tell a step of hours from a slow machine. */
#define check_about(ms, expected) ck_assert_int_lt(llabs((long long)(ms) - (long long)(expected)), 10 * MINUTE_MS)

#endif

/* test_far_future.c - events that are due in years, on the real clock: no deadline overflows, and the engine sleeps
 * until then. The tests count wake-ups and do not measure time. */
#include <poll.h>
#include <stdatomic.h>

#include "base/clock_private.h"
#include "support/fixture.h"
#include "support/wait.h"

#define YEAR_MS (UINT64_C(365) * 86400000)

enum { WORKERS = 2, QUIET_MS = 100, FEW_WAITS = 50 };

/* The second is beyond a 32-bit time_t in seconds, and the third is about the longest delay. */
static const uint64_t delays_ms[] = { YEAR_MS, 70 * YEAR_MS, 100 * YEAR_MS };

static li_clock *real;
static li_clock *counting;
static li_engine *engine;
static atomic_int n_waits;
static atomic_int n_runs;

static uint64_t read_monotonic(void *self)
{
    return li_clock_now_ns(self);
}

static uint64_t read_wall(void *self)
{
    return li_clock_wall_ms(self);
}

static void count_wait(void *self, pthread_cond_t *condition, pthread_mutex_t *mutex, uint64_t deadline_ns)
{
    li_clock *inner = self;

    atomic_fetch_add(&n_waits, 1);
    inner->ops.wait(inner->self, condition, mutex, deadline_ns);
}

static int32_t count_run(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    atomic_fetch_add(&n_runs, 1);
    return LI_DONE;
}

static void set_up(void)
{
    atomic_store(&n_runs, 0);
    counting = NULL;
    ck_assert_int_eq(li_clock_real_new(NULL, &real), LI_OK);
}

static void tear_down(void)
{
    ck_assert_int_eq(li_engine_stop(engine, 60000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    ck_assert_int_eq(li_clock_free(counting), LI_OK);
    ck_assert_int_eq(li_clock_free(real), LI_OK);
}

static void open_engine(li_clock *clock)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    options.clock = clock;
    spec.name = li_z("job");
    spec.handler = count_run;
    spec.timeout_ms = 900000;
    ck_assert_int_eq(li_engine_new(&engine, &options, NULL), LI_OK);
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, NULL), LI_OK);
}

static li_id submit_after(uint64_t delay_ms)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    li_id id;

    options.delay_ms = delay_ms;
    ck_assert_int_eq(li_invoke_event(engine, "job", LI_Z, "{}", LI_Z, &options, &id, NULL), LI_OK);
    return id;
}

static int is_readable(int fd, int timeout_ms)
{
    struct pollfd wanted = { .fd = fd, .events = POLLIN };

    return poll(&wanted, 1, timeout_ms) == 1;
}

START_TEST(test_an_event_loop_sleeps_until_an_event_that_is_due_in_years)
{
    uint64_t delay_ns = delays_ms[_i] * LI_MS_NS;
    uint64_t before_ns = li_clock_now_ns(real);
    uint64_t deadline_ns;
    int fd;

    open_engine(real);
    fd = li_engine_fd(engine);
    ck_assert_int_ge(fd, 0);
    submit_after(delays_ms[_i]);
    ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
    deadline_ns = li_engine_next_deadline(engine);
    ck_assert_uint_ge(deadline_ns, before_ns + delay_ns - LI_SECOND_NS);
    ck_assert_uint_le(deadline_ns, li_clock_now_ns(real) + delay_ns + LI_SECOND_NS);
    ck_assert(!is_readable(fd, QUIET_MS));
    submit_after(5);
    while (atomic_load(&n_runs) == 0) {
        ck_assert(is_readable(fd, -1));
        ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
    }
    ck_assert_int_eq(atomic_load(&n_runs), 1);
}
END_TEST

START_TEST(test_workers_sleep_until_an_event_that_is_due_in_years)
{
    li_clock_ops ops = real->ops;
    li_event_info info = LI_EVENT_INFO_INIT;
    li_id id;

    ops.monotonic_ns = read_monotonic;
    ops.wall_ms = read_wall;
    ops.wait = count_wait;
    ops.free = NULL;
    atomic_store(&n_waits, 0);
    ck_assert_int_eq(li_clock_new(NULL, &ops, real, &counting), LI_OK);
    open_engine(counting);
    id = submit_after(delays_ms[_i]);
    ck_assert_int_eq(li_engine_start(engine, WORKERS, NULL), LI_OK);
    WAIT_WHILE(atomic_load(&n_waits) == 0)
        poll(NULL, 0, 1);
    poll(NULL, 0, QUIET_MS); /* a busy loop would wait thousands of times */
    ck_assert_int_lt(atomic_load(&n_waits), FEW_WAITS);
    submit_after(5);
    WAIT_WHILE(atomic_load(&n_runs) == 0)
        poll(NULL, 0, 1);
    ck_assert_int_eq(li_event_get(engine, &id, &info, NULL), LI_OK);
    ck_assert_int_eq(info.state, LI_EVENT_WAITING);
    ck_assert_uint_eq(info.due_ms - info.accepted_ms, delays_ms[_i]);
}
END_TEST

Suite *suite_far_future(void)
{
    Suite *suite = suite_create("far_future");
    TCase *tcase = tcase_create("real clock");
    int n = (int)(sizeof delays_ms / sizeof delays_ms[0]);

    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, test_an_event_loop_sleeps_until_an_event_that_is_due_in_years, 0, n);
    tcase_add_loop_test(tcase, test_workers_sleep_until_an_event_that_is_due_in_years, 0, n);
    suite_add_tcase(suite, tcase);
    return suite;
}

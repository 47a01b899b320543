/* wait.h - waits of the C tests for another thread or process. A wait fails its test after 30 seconds, and prints its
 * line and its condition.
 *
 * A handler that blocks until the test releases it uses a plain loop. Its deadline would come before that of the wait
 * which has really failed. */
#ifndef TESTS_SUPPORT_WAIT_H
#define TESTS_SUPPORT_WAIT_H

#include <check.h>
#include <poll.h>
#include <stdint.h>
#include <stdlib.h>
#include <time.h>

/* A suite that has to wait longer defines this before its includes. It must be below the suite's timeout. */
#ifndef WAIT_SECONDS
#define WAIT_SECONDS 30
#endif

/* Polls until the condition is true. */
#define WAIT_UNTIL(condition) WAIT_LOOP(!(condition), "until " #condition) poll(NULL, 0, 5)

/* A while loop with a deadline, for a wait that has a body of its own. */
#define WAIT_WHILE(condition) WAIT_LOOP(condition, "while " #condition)

#define WAIT_LOOP(condition, text) \
    for (int64_t wait_began_ms = wait_now_ms(); (condition) && wait_goes_on(wait_began_ms, text, __FILE__, __LINE__);)

static inline int64_t wait_now_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static inline int wait_setting(const char *name)
{
    const char *value = getenv(name);

    return value ? atoi(value) : 0;
}

/* The limit grows with Check's timeouts. Runs under sanitizers and valgrind raise the default timeout, and those under
 * emulators the multiplier. The shortest timeout of a suite is 30 seconds times the multiplier, which stays above it. */
static inline int wait_limit_ms(void)
{
    enum { USUAL_TIMEOUT = 60, USUAL_MULTIPLIER = 3 };
    int multiplier = wait_setting("CK_TIMEOUT_MULTIPLIER");
    int limit_ms = WAIT_SECONDS * 1000;

    if (wait_setting("CK_DEFAULT_TIMEOUT") > USUAL_TIMEOUT)
        limit_ms = limit_ms * 5 / 2;
    if (multiplier > USUAL_MULTIPLIER)
        limit_ms = limit_ms / USUAL_MULTIPLIER * multiplier;
    return limit_ms;
}

/* Returns 1, or fails the test. */
static inline int wait_goes_on(int64_t began_ms, const char *text, const char *file, int line)
{
    int waited_ms = (int)(wait_now_ms() - began_ms);

    if (waited_ms >= WAIT_SECONDS * 1000 && waited_ms >= wait_limit_ms())
        ck_abort_msg("%s:%d: timed out after %d seconds of waiting %s", file, line, waited_ms / 1000, text);
    return 1;
}

#endif

/* limits.c - a service with one limited function. rolling_limits.py builds it with the last release and with today's library.
 *
 *     limits URI JOBS LIMIT RATE
 *
 * It sends JOBS jobs, and runs LIMIT at once and RATE in an hour; 0 stands for no such line. It prints "ready", and
 * "ran BEGIN END" for each job, in nanoseconds of the monotonic clock. SIGTERM stops it. */
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/postgres.h>
#include <lambdainvoke/sqlite.h>

#define MUST(call) require((call), #call)

enum { WORKERS = 6, JOB_US = 20000, HOUR_MS = 3600000 };

static li_error err = LI_ERROR_INIT;

static void require(li_status status, const char *call)
{
    if (status == LI_OK)
        return;
    fprintf(stderr, "%s: %s: %s\n", call, li_strerror(status), err.text);
    _Exit(1);
}

static unsigned long long now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (unsigned long long)now.tv_sec * LI_SECOND_NS + (unsigned long long)now.tv_nsec;
}

static int32_t handle(li_invocation *invocation, void *environment, void *user)
{
    unsigned long long began_ns = now_ns();

    (void)invocation;
    (void)environment;
    (void)user;
    usleep(JOB_US);
    printf("ran %llu %llu\n", began_ns, now_ns());
    return LI_DONE;
}

static li_engine *open_engine(const char *uri, long limit, long rate)
{
    const li_part *part = strncmp(uri, "sqlite:", 7) == 0 ? li_part_sqlite() : li_part_postgres();
    li_engine *engine;

    MUST(li_jobs_open(&engine, part, uri, li_logger_stderr(), NULL, &err));
    MUST(li_function_add(engine, "hook", handle, NULL, &err));
    if (limit > 0)
        MUST(li_function_set_option(engine, "hook", LI_OPTION_CONCURRENCY, limit, NULL, &err));
    if (rate > 0)
        MUST(li_jobs_set_rate_limit(engine, "hook", rate, HOUR_MS, &err));
    return engine;
}

int main(int argc, char **argv)
{
    li_engine *engine;
    sigset_t signals;
    int number;

    if (argc != 5)
        return 2;
    setvbuf(stdout, NULL, _IOLBF, 0);
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    engine = open_engine(argv[1], strtol(argv[3], NULL, 10), strtol(argv[4], NULL, 10));
    for (long i = strtol(argv[2], NULL, 10); i > 0; i--)
        MUST(li_invoke_event(engine, "hook", LI_Z, "{}", LI_Z, NULL, NULL, &err));
    MUST(li_engine_start(engine, WORKERS, &err));
    puts("ready");
    sigwait(&signals, &number);
    MUST(li_engine_shutdown(engine, 60000, NULL, &err));
    MUST(li_engine_free(engine));
    return 0;
}

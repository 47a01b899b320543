/* postgres_processes.h - engines on real clocks that stand for processes which share a database, and the fixtures of
 * their suites. */
#ifndef TESTS_SUPPORT_POSTGRES_PROCESSES_H
#define TESTS_SUPPORT_POSTGRES_PROCESSES_H

#include "support/fixture.h"

#include <lambdainvoke/postgres.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>

#include "support/postgres.h"
#include "support/wait.h"

enum { LOOP, WORKERS, WAYS };
#define HOUR_MS INT64_C(3600000)

typedef struct process {
    li_engine *engine;
    int way;
    atomic_int runs;
    atomic_int is_held; /* its handler waits */
    atomic_int fails;
    void (*inside)(void);
    li_logger logger;
    char log[20000];
} process;

static pg_server server;
static pthread_mutex_t log_lock = PTHREAD_MUTEX_INITIALIZER;
static li_error why = LI_ERROR_INIT;
static process one, two, sender;
static const char *uri_options = "";

#define OK(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, why.text)
#define RUN_UNTIL(p, condition) \
    do { \
        run_due(p); \
        WAIT_LOOP(!(condition), "until " #condition) \
            if (await_work(p)) \
                run_due(p); \
    } while (0)

static inline int32_t task(li_invocation *invocation, void *environment, void *user)
{
    process *p = user;

    (void)invocation;
    (void)environment;
    p->runs++;
    if (p->inside)
        p->inside();
    while (p->is_held)
        usleep(5000);
    return p->fails ? LI_FAILED : LI_DONE;
}

static inline void keep_line(void *self, int32_t level, const char *text, size_t text_len)
{
    process *p = self;
    size_t len;

    (void)level;
    pthread_mutex_lock(&log_lock);
    len = strlen(p->log);
    snprintf(p->log + len, sizeof p->log - len, "%.*s\n", (int)text_len, text);
    pthread_mutex_unlock(&log_lock);
}

static inline int has_logged(process *p, const char *part)
{
    int has;

    pthread_mutex_lock(&log_lock);
    has = strstr(p->log, part) != NULL;
    pthread_mutex_unlock(&log_lock);
    return has;
}

static inline void open_on(process *p, li_clock *clock)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    static const li_logger_ops logger_ops = { sizeof logger_ops, 1, 0, "test", keep_line };
    const li_part *part = li_part_postgres();

    p->logger = (li_logger){ &logger_ops, p };
    options.logger = &p->logger;
    options.clock = clock;
    OK(li_part_open(&part, 1, pg_uri(&server, uri_options), LI_Z, NULL, &options.queue, &options.store, &why));
    OK(li_engine_new(&p->engine, &options, &why));
    OK(li_config_set(p->engine, "async.throttle_wake", 2, &why));
}

static inline void register_task(process *p, uint32_t timeout_ms)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("task");
    spec.handler = task;
    spec.user = p;
    spec.timeout_ms = timeout_ms;
    OK(li_function_register(p->engine, &spec, NULL, &why));
}

static inline void open_worker(process *p, int way)
{
    open_on(p, NULL);
    register_task(p, 600000);
    p->way = way;
    if (way == WORKERS)
        OK(li_engine_start(p->engine, 2, &why));
}

static inline void run_due(process *p)
{
    if (p->way == LOOP)
        OK(li_engine_run_until_idle(p->engine, NULL));
}

/* Returns 0 if the descriptor has not become readable. A step must not follow then, as it would hide a lost wake-up. */
static inline int await_work(process *p)
{
    if (p->way == LOOP)
        return poll(&(struct pollfd){ li_engine_fd(p->engine), POLLIN, 0 }, 1, wait_limit_ms()) > 0;
    usleep(5000);
    return 1;
}

static inline li_id send_after(process *p, int64_t delay_ms)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    li_id id;

    options.delay_ms = (uint64_t)delay_ms;
    OK(li_invoke_event(p->engine, "task", LI_Z, "{}", LI_Z, &options, &id, &why));
    return id;
}

static inline void set_retries(process *p, int64_t n)
{
    li_event_config config = LI_EVENT_CONFIG_INIT;

    config.max_retries = n;
    config.backoff_ms = config.backoff_max_ms = 1;
    OK(li_event_config_put(p->engine, "task", LI_Z, NULL, 0, &config, NULL, &why));
}

static inline li_outcome outcome_in(process *p, li_id id)
{
    li_outcome outcome = LI_OUTCOME_INIT;

    OK(li_event_outcome(p->engine, &id, &outcome));
    li_outcome_fini(&outcome);
    return outcome;
}

static inline li_function_info task_in(process *p)
{
    li_function_info info = { .size = sizeof info };

    OK(li_function_describe(p->engine, "task", LI_Z, NULL, 0, &info, &why));
    return info;
}

static inline int64_t ask_number(const char *sql)
{
    const char *text = pg_ask(&server, sql);
    char *end;
    int64_t number = strtoll(text, &end, 10);

    ck_assert_msg(end != text, "%s: %s", sql, text);
    return number;
}

static inline int64_t database_ms(void)
{
    return ask_number("SELECT floor(extract(epoch FROM clock_timestamp()) * 1000)");
}

static inline void set_up(void)
{
    pg_ask(&server, "SET client_min_messages = error; DROP SCHEMA IF EXISTS lambdainvoke CASCADE");
}

static inline void free_processes(void)
{
    process *const all[] = { &one, &two, &sender };

    for (size_t i = 0; i < 3; i++) {
        all[i]->is_held = 0;
        if (all[i]->engine)
            OK(li_engine_stop(all[i]->engine, 60000, NULL, NULL));
        OK(li_engine_free(all[i]->engine));
    }
}

static inline void start_server(void)
{
    ck_assert_int_eq(pg_start(&server), 0);
}

static inline void stop_server(void)
{
    pg_end(&server);
}

#endif

/* postgres_tenants.h - job queues and SQL sessions on one database, for the suites of tenants and order keys.
 *
 * The payload of a job is a number below MAX_JOBS. The handler records each start, and then does what the test has planned for
 * that number. */
#ifndef TESTS_SUPPORT_POSTGRES_TENANTS_H
#define TESTS_SUPPORT_POSTGRES_TENANTS_H

#include "support/postgres_processes.h"

enum { MAX_JOBS = 4000, THREADS = 4 };

static struct {
    atomic_int is_held;
    atomic_int n_failures; /* its next attempts fail, and are retried after an hour */
    atomic_int n_snoozes;  /* the same with a snooze */
    atomic_int n_starts;
    li_id id;
} jobs[MAX_JOBS];

static char started[8 * MAX_JOBS]; /* as in "1 2 2 3 "; guarded by log_lock */
static atomic_int n_starts, n_running;
static void (*inside_job)(li_invocation *invocation, int number);
static PGconn *app, *other;

static inline int32_t run_numbered(li_invocation *invocation, void *environment, void *user)
{
    char text[16];
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);
    process *p = user;
    int number;

    (void)environment;
    snprintf(text, sizeof text, "%.*s", (int)len, payload);
    number = (int)strtol(text, NULL, 10);
    pthread_mutex_lock(&log_lock);
    snprintf(started + strlen(started), sizeof started - strlen(started), "%d ", number);
    pthread_mutex_unlock(&log_lock);
    n_running++;
    p->runs++;
    jobs[number].n_starts++;
    n_starts++;
    if (inside_job)
        inside_job(invocation, number);
    while (jobs[number].is_held)
        usleep(2000);
    n_running--;
    if (jobs[number].n_snoozes > 0) {
        jobs[number].n_snoozes--;
        li_invocation_snooze(invocation, HOUR_MS);
    } else if (jobs[number].n_failures > 0) {
        jobs[number].n_failures--;
        li_invocation_retry_after(invocation, HOUR_MS);
        return LI_FAILED;
    }
    return LI_DONE;
}

static inline void open_jobs(process *p)
{
    static const li_logger_ops logger_ops = { sizeof logger_ops, 1, 0, "test", keep_line };

    p->logger = (li_logger){ &logger_ops, p };
    OK(li_jobs_open(&p->engine, li_part_postgres(), pg_uri(&server, uri_options), &p->logger, NULL, &why));
    OK(li_jobs_register(p->engine, "task", run_numbered, p, &why));
}

static inline void start_jobs(process *p)
{
    if (!p->engine)
        open_jobs(p);
    OK(li_engine_start(p->engine, THREADS, &why));
}

static inline void close_jobs(process *p)
{
    OK(li_engine_stop(p->engine, 60000, NULL, NULL));
    OK(li_engine_free(p->engine));
    p->engine = NULL;
}

static inline li_status try_send(process *p, const char *name, int number, const li_invoke_options *options)
{
    char payload[16];

    snprintf(payload, sizeof payload, "%d", number);
    return li_invoke_event(p->engine, name, LI_Z, payload, LI_Z, options, &jobs[number].id, &why);
}

static inline void send_to(process *p, const char *name, int number)
{
    OK(try_send(p, name, number, NULL));
}

static inline void run_sql(const char *sql)
{
    const char *error = pg_ask(&server, sql);

    ck_assert_str_eq(error, "");
}

/* Returns the last value, or the SQLSTATE and the message of an error. */
static inline const char *result_of(PGconn *session)
{
    static _Thread_local char text[400];

    text[0] = '\0';
    for (PGresult *result; (result = PQgetResult(session)) != NULL; PQclear(result)) {
        const char *state = PQresultErrorField(result, PG_DIAG_SQLSTATE);

        if (state)
            snprintf(text, sizeof text, "%s %s", state, PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY));
        else
            snprintf(text, sizeof text, "%s", PQntuples(result) > 0 ? PQgetvalue(result, 0, 0) : "");
    }
    return text;
}

static inline const char *ask(PGconn *session, const char *sql)
{
    ck_assert(PQsendQuery(session, sql));
    return result_of(session);
}

#define EXPECT(session, sql, expected) \
    do { \
        const char *found = ask(session, sql); \
        ck_assert_str_eq(found, expected); \
    } while (0)
#define SUBMIT(session, arguments) EXPECT(session, "SELECT lambdainvoke.submit(" arguments ") IS NOT NULL", "t")

static inline int64_t n_stored(void)
{
    return ask_number("SELECT count(*) FROM lambdainvoke.event");
}

static inline void assert_starts(const char *expected)
{
    pthread_mutex_lock(&log_lock);
    ck_assert_str_eq(started, expected);
    pthread_mutex_unlock(&log_lock);
}

static inline void await_all(const char *expected)
{
    WAIT_UNTIL(n_stored() == 0);
    assert_starts(expected);
}

/* The sessions have only the grants that the first submit() needed. */
static inline void set_up_tenants(void)
{
    set_up();
    uri_options = "&ttl=2000";
    open_jobs(&sender);
    run_sql("SET client_min_messages = error; DROP ROLE IF EXISTS web; CREATE ROLE web; "
            "GRANT USAGE ON SCHEMA lambdainvoke TO web; "
            "GRANT SELECT, INSERT ON lambdainvoke.event, lambdainvoke.lane TO web");
    app = PQconnectdb(pg_uri(&server, ""));
    other = PQconnectdb(pg_uri(&server, ""));
    EXPECT(app, "SET ROLE web; SET search_path = lambdainvoke", "");
    EXPECT(other, "SET ROLE web; SET search_path = lambdainvoke", "");
}

static inline void tear_down_tenants(void)
{
    for (size_t i = 0; i < MAX_JOBS; i++)
        jobs[i].is_held = 0;
    PQfinish(app);
    PQfinish(other);
    free_processes();
}

/* Runs prepare in a child process, and kills that when prepare has returned. The sender's threads end first. */
static inline void run_and_kill(void (*prepare)(void))
{
    int ready[2];
    pid_t child;
    char byte;

    close_jobs(&sender);
    ck_assert_int_eq(pipe(ready), 0);
    child = fork();
    ck_assert_int_ge(child, 0);
    if (child == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        prepare();
        ck_assert_int_eq(write(ready[1], "", 1), 1);
        for (;;)
            pause();
    }
    close(ready[1]);
    ck_assert_int_eq(read(ready[0], &byte, 1), 1);
    close(ready[0]);
    ck_assert_int_eq(kill(child, SIGKILL), 0);
    ck_assert_int_eq(waitpid(child, NULL, 0), child);
}

#endif

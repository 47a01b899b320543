/* test_postgres_limits.c - a function's concurrency limit and rate hold over all job queues that share a database.
 *
 * Two engines stand for two processes. Their handlers wait until the test releases them. To show that a job does not
 * start, a test lets each engine run jobs of another function that were sent after it. */
#include "support/postgres_processes.h"

#include "engine/extend/settings.h"

enum { THREADS = 4, MAX_THREADS = 24, BACKLOG = 60, PROBES = 3 };
enum { CALLBACKS, POLL, MODES };

/* The period is so long that the starts of one test are almost never in two of its slices (limits.c). */
#define LONG_PERIOD_MS (HOUR_MS * 24 * 365)

/* A process with a job queue. */
typedef struct worker {
    process *process;
    const char *probe; /* a function that only this process has */
    int mode;
    int n_threads;
    pthread_t callers[MAX_THREADS];
    int n_callers;
    atomic_int is_stopping;
    atomic_int n_running;
    atomic_int n_probes;
} worker;

static worker first = { .process = &one, .probe = "probe-one" };
static worker second = { .process = &two, .probe = "probe-two" };
static worker *const workers[] = { &first, &second };

static atomic_int n_running, most_running; /* handlers of both processes */
static PGconn *gate;

static void run_sql(const char *sql)
{
    const char *error = pg_ask(&server, sql);

    ck_assert_str_eq(error, "");
}

/* ---- the processes */

static int32_t run_job(li_invocation *invocation, void *environment, void *user)
{
    worker *w = user;
    int n, most;

    if (strcmp(li_invocation_get_function_name(invocation), w->probe) == 0) {
        w->n_probes++;
        return LI_DONE;
    }
    w->n_running++;
    n = ++n_running;
    most = most_running;
    while (n > most && !atomic_compare_exchange_weak(&most_running, &most, n))
        continue;
    task(invocation, environment, w->process);
    poll(NULL, 0, 2); /* lets the handlers overlap */
    n_running--;
    w->n_running--;
    return LI_DONE;
}

static void *call_for_jobs(void *user)
{
    worker *w = user;
    li_invocation *job;

    while (!w->is_stopping && li_next(w->process->engine, NULL, 0, 100, &job) == LI_OK)
        if (job && run_job(job, NULL, w) == LI_DONE)
            li_respond(job, NULL, 0);
    return NULL;
}

static void register_in(worker *w, const char *name, uint32_t timeout_ms)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z(name);
    spec.timeout_ms = timeout_ms;
    spec.user = w;
    if (w->mode == POLL)
        spec.binding = li_z("poll:");
    else
        spec.handler = run_job;
    OK(li_function_register(w->process->engine, &spec, NULL, &why));
}

static void open_with_timeout(worker *w, int mode, uint32_t timeout_ms)
{
    static const li_logger_ops logger_ops = { sizeof logger_ops, 1, 0, "test", keep_line };
    process *p = w->process;

    p->logger = (li_logger){ &logger_ops, p };
    OK(li_jobs_open(&p->engine, li_part_postgres(), pg_uri(&server, uri_options), &p->logger, NULL, &why));
    w->mode = mode;
    register_in(w, "task", timeout_ms);
    register_in(w, w->probe, LI_JOBS_TIMEOUT_MS);
}

static void open_jobs(worker *w, int mode)
{
    open_with_timeout(w, mode, LI_JOBS_TIMEOUT_MS);
}

static void start_threads(worker *w, int n_threads)
{
    w->n_threads = n_threads;
    w->is_stopping = 0;
    OK(li_engine_start(w->process->engine, w->mode == POLL ? 1 : (uint32_t)n_threads, &why));
    while (w->mode == POLL && w->n_callers < n_threads)
        ck_assert_int_eq(pthread_create(&w->callers[w->n_callers++], NULL, call_for_jobs, w), 0);
}

static void start_worker(worker *w, int mode)
{
    open_jobs(w, mode);
    start_threads(w, THREADS);
}

static void start_both(int mode)
{
    start_worker(&first, mode);
    start_worker(&second, mode);
}

static void close_worker(worker *w)
{
    process *p = w->process;

    if (!p->engine)
        return;
    w->is_stopping = 1;
    li_engine_drain(p->engine);
    p->is_held = 0;
    while (w->n_callers > 0)
        pthread_join(w->callers[--w->n_callers], NULL);
    OK(li_engine_shutdown(p->engine, 60000, NULL, &why));
    OK(li_engine_free(p->engine));
    p->engine = NULL;
}

static void close_both(void)
{
    close_worker(&first);
    close_worker(&second);
}

static void set_held(int is_held)
{
    one.is_held = is_held;
    two.is_held = is_held;
}

/* A long TTL keeps a busy machine from making a process count as dead. */
static void set_up_limits(void)
{
    set_up();
    uri_options = "&ttl=60000";
    set_held(1);
}

/* ---- settings and jobs */

static int64_t rate_in(process *p)
{
    uint64_t period_ms;
    int64_t n;

    lii_rate_get(p->engine, "task", &n, &period_ms);
    return n;
}

/* Like set_rate, this returns when each open engine has the setting. */
static void set_limit(process *p, int64_t n)
{
    OK(li_function_set_concurrency(p->engine, "task", LI_Z, n, &why));
    WAIT_UNTIL(!one.engine || task_in(&one).reserved_concurrency == n);
    WAIT_UNTIL(!two.engine || task_in(&two).reserved_concurrency == n);
}

static void set_rate(process *p, int64_t n, int64_t period_ms)
{
    OK(li_jobs_set_rate_limit(p->engine, "task", n, (uint64_t)period_ms, &why));
    WAIT_UNTIL(!one.engine || rate_in(&one) == n);
    WAIT_UNTIL(!two.engine || rate_in(&two) == n);
}

static void send_jobs(process *p, const char *name, int n)
{
    li_event_request jobs[BACKLOG];

    for (int i = 0; i < n; i++)
        jobs[i] = (li_event_request){ sizeof jobs[i], li_z(name), li_z("{}"), NULL };
    OK(li_invoke_events(p->engine, jobs, (size_t)n, NULL, NULL, &why));
}

static int n_runs(void)
{
    return one.runs + two.runs;
}

static int64_t n_stored_jobs(void)
{
    return ask_number("SELECT count(*) FROM lambdainvoke.event");
}

/* Waits for n runs, and gives each engine with a free thread the chance to start another. */
static void assert_runs_stay_at(int n)
{
    WAIT_UNTIL(n_runs() >= n);
    for (int i = 0; i < 2 * PROBES; i++) {
        worker *w = workers[i % 2];
        int n_probes = w->n_probes;

        if (!w->process->engine)
            continue;
        send_jobs(w->process, w->probe, 1);
        WAIT_UNTIL(w->n_probes > n_probes || w->n_running == w->n_threads);
    }
    ck_assert_int_eq(n_runs(), n);
}

static void finish_jobs(int n)
{
    set_held(0);
    WAIT_UNTIL(n_stored_jobs() == 0);
    ck_assert_int_eq(n_runs(), n);
}

/* ---- concurrency limits */

/* Neither engine has enough threads to reach the limit alone. */
START_TEST(test_a_limit_holds_over_both_engines_and_both_work)
{
    start_both(_i);
    set_limit(&one, THREADS + 2);
    send_jobs(&one, "task", BACKLOG);
    assert_runs_stay_at(THREADS + 2);
    finish_jobs(BACKLOG);
    ck_assert_int_eq(most_running, THREADS + 2);
}
END_TEST

START_TEST(test_the_slots_of_an_engine_that_has_stopped_go_to_the_other)
{
    start_worker(&first, _i);
    set_limit(&one, 2);
    send_jobs(&one, "task", BACKLOG);
    WAIT_UNTIL(one.runs == 2);
    start_worker(&second, _i);
    assert_runs_stay_at(2);
    close_worker(&first);
    WAIT_UNTIL(two.runs == 2);
    finish_jobs(BACKLOG);
    ck_assert_int_eq(most_running, 2);
}
END_TEST

static void add_alias(process *p)
{
    li_alias_spec alias = LI_ALIAS_SPEC_INIT;

    alias.name = li_z("live");
    alias.function_version = li_z("$LATEST");
    OK(li_alias_create(p->engine, "task", LI_Z, &alias, NULL, &why));
}

START_TEST(test_an_alias_and_latest_share_one_limit)
{
    start_worker(&first, _i);
    add_alias(&one);
    set_limit(&one, 3);
    send_jobs(&one, "task", 2);
    WAIT_UNTIL(one.runs == 2);
    start_worker(&second, _i);
    send_jobs(&two, "task:live", BACKLOG);
    assert_runs_stay_at(3);
    send_jobs(&one, "task", BACKLOG);
    finish_jobs(2 + 2 * BACKLOG);
    ck_assert_int_eq(most_running, 3);
}
END_TEST

/* A take creates 16 rows of credits at first, and doubles them. */
START_TEST(test_a_large_limit_is_reached_and_a_lowered_one_holds)
{
    enum { LARGE = 40, SMALL = 3 };

    for (size_t i = 0; i < 2; i++) {
        open_jobs(workers[i], _i);
        start_threads(workers[i], MAX_THREADS);
    }
    set_limit(&one, LARGE);
    send_jobs(&one, "task", BACKLOG);
    assert_runs_stay_at(LARGE);
    set_limit(&two, SMALL);
    finish_jobs(BACKLOG);
    ck_assert_int_eq(most_running, LARGE);

    most_running = 0;
    set_held(1);
    send_jobs(&one, "task", BACKLOG);
    assert_runs_stay_at(BACKLOG + SMALL);
    finish_jobs(2 * BACKLOG);
    ck_assert_int_eq(most_running, SMALL);
}
END_TEST

START_TEST(test_a_large_limit_creates_only_the_rows_that_it_needs)
{
    start_worker(&first, CALLBACKS);
    set_limit(&one, 10000);
    send_jobs(&one, "task", BACKLOG);
    finish_jobs(BACKLOG);
    ck_assert_int_le(ask_number("SELECT count(*) FROM lambdainvoke.credit"), BACKLOG);
}
END_TEST

static void await_heartbeats(void)
{
    static const char sql[] = "SELECT beat FROM lambdainvoke.host ORDER BY id LIMIT 1";
    int64_t n_before = ask_number(sql);

    WAIT_UNTIL(ask_number(sql) >= n_before + 2);
}

/* A callback keeps its lease after the timeout. In poll mode the job fails, and its slot outlasts the lease. Heartbeats
 * return unused slots, so the test waits for some. */
START_TEST(test_a_handler_that_has_timed_out_keeps_its_slot_until_it_returns)
{
    uri_options = "";
    open_with_timeout(&first, _i, 100);
    start_threads(&first, 1);
    set_retries(&one, 0);
    set_limit(&one, 1);
    send_jobs(&one, "task", 1);
    WAIT_UNTIL(one.runs == 1);
    WAIT_UNTIL(_i == POLL ? n_stored_jobs() == 0 : has_logged(&one, "has outlasted its timeout"));
    start_worker(&second, _i);
    send_jobs(&two, "task", 1);
    await_heartbeats();
    assert_runs_stay_at(1);
    li_engine_drain(one.engine); /* leaves the next job to the other engine */
    one.is_held = 0;
    WAIT_UNTIL(two.runs == 1);
    ck_assert_int_eq(most_running, 1);
}
END_TEST

/* ---- synchronous calls */

static atomic_int n_calls, are_calls_done;

static li_status call_task(process *p)
{
    li_status status = li_invoke(p->engine, "task", LI_Z, "{}", LI_Z, NULL, NULL, NULL);

    ck_assert_msg(status == LI_OK || status == LI_E_THROTTLED, "%s", li_strerror(status));
    if (status == LI_OK)
        n_calls++;
    return status;
}

static void *keep_calling(void *p)
{
    while (!are_calls_done)
        if (call_task(p) != LI_OK)
            poll(NULL, 0, 2);
    return NULL;
}

static pthread_t start_calls(process *p)
{
    pthread_t thread;

    ck_assert_int_eq(pthread_create(&thread, NULL, keep_calling, p), 0);
    return thread;
}

static void stop_calls(pthread_t thread)
{
    are_calls_done = 1;
    pthread_join(thread, NULL);
}

START_TEST(test_a_call_keeps_the_jobs_of_both_engines_from_its_slot)
{
    pthread_t caller;

    start_both(_i);
    set_limit(&one, 2);
    caller = start_calls(&one);
    WAIT_UNTIL(one.runs == 1);
    are_calls_done = 1;
    send_jobs(&two, "task", BACKLOG);
    assert_runs_stay_at(2);
    finish_jobs(BACKLOG + 1);
    stop_calls(caller);
    ck_assert_int_eq(most_running, 2);
}
END_TEST

START_TEST(test_a_run_after_a_call_gets_the_slot_of_that_call)
{
    open_jobs(&first, CALLBACKS);
    set_held(0);
    set_limit(&one, 1);
    OK(call_task(&one));
    send_jobs(&one, "task", 1);
    OK(li_engine_run_until_idle(one.engine, NULL));
    ck_assert_int_eq(one.runs, 2);
}
END_TEST

START_TEST(test_a_job_keeps_the_calls_of_both_engines_from_its_slot)
{
    start_worker(&first, _i);
    set_limit(&one, 1);
    send_jobs(&one, "task", 1);
    WAIT_UNTIL(one.runs == 1);
    start_worker(&second, _i);
    two.is_held = 0;
    ck_assert_int_eq(call_task(&two), LI_E_THROTTLED);
    ck_assert_int_eq(call_task(&one), LI_E_THROTTLED);
    one.is_held = 0;
    WAIT_UNTIL(call_task(&two) == LI_OK);
    WAIT_UNTIL(call_task(&one) == LI_OK);
    ck_assert_int_eq(most_running, 1);
}
END_TEST

/* Only the first engine runs jobs. The calls come from the same one, or from the other. */
static process *start_one_for_jobs(int is_caller_apart)
{
    set_held(0);
    start_worker(&first, CALLBACKS);
    set_limit(&one, 1);
    if (!is_caller_apart)
        return &one;
    open_jobs(&second, CALLBACKS);
    return &two;
}

START_TEST(test_an_endless_backlog_does_not_starve_calls)
{
    process *calling = start_one_for_jobs(_i);
    pthread_t caller;

    send_jobs(&one, "task", BACKLOG);
    WAIT_UNTIL(one.runs > 0);
    caller = start_calls(calling);
    WAIT_WHILE(n_calls == 0)
        if (n_stored_jobs() < 4 * BACKLOG)
            send_jobs(&one, "task", BACKLOG);
    stop_calls(caller);
    ck_assert_int_eq(most_running, 1);
}
END_TEST

START_TEST(test_endless_calls_do_not_starve_jobs)
{
    process *calling = start_one_for_jobs(_i);
    pthread_t caller = start_calls(calling);

    WAIT_UNTIL(n_calls > 0);
    send_jobs(&one, "task", 5);
    WAIT_UNTIL(n_stored_jobs() == 0);
    stop_calls(caller);
    ck_assert_int_eq(most_running, 1);
}
END_TEST

/* ---- rates */

/* Neither engine has enough threads to use up the rate alone. */
START_TEST(test_a_rate_and_its_removal_reach_the_other_engine)
{
    start_both(_i);
    set_rate(&one, THREADS + 2, LONG_PERIOD_MS);
    send_jobs(&one, "task", BACKLOG);
    WAIT_UNTIL(n_runs() >= THREADS + 2);
    set_held(0);
    WAIT_UNTIL(n_running == 0);
    assert_runs_stay_at(THREADS + 2);

    set_held(1);
    OK(li_jobs_set_rate_limit(one.engine, "task", LI_UNLIMITED, 0, &why));
    WAIT_UNTIL(n_running == 2 * THREADS);
    finish_jobs(BACKLOG);
}
END_TEST

START_TEST(test_a_raised_rate_counts_the_earlier_starts)
{
    set_held(0);
    start_both(_i);
    set_rate(&one, 3, LONG_PERIOD_MS);
    send_jobs(&one, "task", BACKLOG);
    assert_runs_stay_at(3);
    set_rate(&two, 5, LONG_PERIOD_MS);
    assert_runs_stay_at(5);
}
END_TEST

/* All threads miss their margin together. The jobs go on, and no start counts as far in the future. */
START_TEST(test_a_stall_of_the_database_does_not_use_up_a_rate)
{
    open_jobs(&first, POLL);
    set_held(0);
    set_rate(&one, MAX_THREADS, 1000);
    send_jobs(&one, "task", BACKLOG);
    send_jobs(&one, "task", BACKLOG);
    start_threads(&first, MAX_THREADS);
    WAIT_UNTIL(one.runs >= MAX_THREADS);
    run_sql("BEGIN; LOCK TABLE lambdainvoke.event; SELECT pg_sleep(1.5); COMMIT");
    finish_jobs(2 * BACKLOG);
    ck_assert_int_lt(ask_number("SELECT (max(at) / 1000 - extract(epoch FROM now()))::bigint FROM lambdainvoke.rate"),
                     30);
}
END_TEST

START_TEST(test_an_alias_and_latest_share_one_rate)
{
    set_held(0);
    start_worker(&first, CALLBACKS);
    add_alias(&one);
    set_rate(&one, 3, LONG_PERIOD_MS);
    send_jobs(&one, "task", 2);
    finish_jobs(2);
    close_worker(&first);
    start_worker(&second, CALLBACKS);
    send_jobs(&two, "task:live", BACKLOG);
    assert_runs_stay_at(3);
}
END_TEST

/* A busy machine can only make the jobs take longer. */
START_TEST(test_jobs_go_on_in_each_period_and_no_sooner)
{
    enum { N = 4, PERIODS = 5, PERIOD_MS = 200 };
    int64_t sent_ms;

    set_held(0);
    start_both(_i);
    set_rate(&one, N, PERIOD_MS);
    sent_ms = wait_now_ms();
    send_jobs(&one, "task", N * PERIODS);
    WAIT_WHILE(n_runs() < N * PERIODS) {
        int n;

        poll(NULL, 0, 5);
        n = n_runs();
        ck_assert_int_le(n, N * ((wait_now_ms() + 2 - sent_ms) / PERIOD_MS + 1)); /* both clocks are rounded */
    }
}
END_TEST

/* A program declares its rate before each start. An operator sets it once, while the engine runs. */
START_TEST(test_a_rate_and_its_starts_outlast_a_restart)
{
    int is_declared = _i;

    set_held(0);
    for (int run = 0; run < 3; run++) {
        open_jobs(&first, CALLBACKS);
        if (is_declared)
            set_rate(&one, 3, LONG_PERIOD_MS);
        start_threads(&first, THREADS);
        if (!is_declared && run == 0)
            set_rate(&one, 3, LONG_PERIOD_MS);
        send_jobs(&one, "task", 2);
        assert_runs_stay_at(run == 0 ? 2 : 3);
        close_worker(&first);
    }
}
END_TEST

/* ---- jobs that go back without a start */

#define AT_THE_GATE "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"

/* A take has leased jobs and counted their starts. A trigger delays its result until the test opens the gate. */
static void take_up_to_the_gate(int mode, int n_starts)
{
    set_held(0);
    start_worker(&first, mode);
    set_rate(&one, n_starts, LONG_PERIOD_MS);
    run_sql("SET search_path = lambdainvoke; CREATE TABLE taken (key bigint); "
            "CREATE FUNCTION hold_take() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN "
            "INSERT INTO lambdainvoke.taken VALUES (NEW.key); PERFORM pg_advisory_xact_lock_shared(1); "
            "RETURN NULL; END $$; "
            "CREATE TRIGGER hold_take AFTER UPDATE OF lease ON event FOR EACH ROW WHEN (NEW.lease <> 0) "
            "EXECUTE FUNCTION hold_take()");
    gate = PQconnectdb(pg_uri(&server, ""));
    PQclear(PQexec(gate, "SELECT pg_advisory_lock(1)"));
    send_jobs(&one, "task", BACKLOG);
    WAIT_UNTIL(ask_number(AT_THE_GATE) > 0);
}

static void await_return_of_jobs(void)
{
    PQfinish(gate);
    WAIT_UNTIL(ask_number("SELECT count(*) FROM lambdainvoke.taken") > 0);
    WAIT_UNTIL(ask_number("SELECT count(*) FROM lambdainvoke.event WHERE lease <> 0") == 0);
    ck_assert_int_eq(one.runs, 0);
}

/* The take uses up the rate, so the queue reports a wait of a whole period. */
START_TEST(test_jobs_that_go_back_in_a_pause_give_their_starts_back)
{
    take_up_to_the_gate(_i, 1);
    OK(li_function_pause(one.engine, "task", LI_Z, &why));
    await_return_of_jobs();
    OK(li_function_resume(one.engine, "task", LI_Z, &why));
    assert_runs_stay_at(1);
}
END_TEST

START_TEST(test_jobs_that_go_back_in_a_shutdown_give_their_starts_back)
{
    take_up_to_the_gate(_i, 3);
    li_engine_drain(one.engine);
    await_return_of_jobs();
    close_worker(&first);
    start_worker(&second, _i);
    assert_runs_stay_at(3);
}
END_TEST

/* In a rollout, the new process may find the rate used up before the old one has given its starts back. */
START_TEST(test_an_engine_that_waits_gets_the_starts_that_another_gives_back)
{
    take_up_to_the_gate(CALLBACKS, 1);
    li_engine_drain(one.engine);
    await_return_of_jobs();
    start_worker(&second, CALLBACKS);
    for (int i = 1; i <= PROBES; i++) {
        send_jobs(&two, second.probe, 1);
        WAIT_UNTIL(second.n_probes == i);
    }
    close_worker(&first);
    assert_runs_stay_at(1);
}
END_TEST

/* ---- kills */

/* The child runs two jobs under a limit of 2 until it is killed. With n_starts, it also has that rate. */
static pid_t start_child(int64_t n_starts)
{
    int ready[2];
    pid_t child;
    char byte;

    uri_options = "";
    ck_assert_int_eq(pipe(ready), 0);
    child = fork();
    ck_assert_int_ge(child, 0);
    if (child == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        start_worker(&first, CALLBACKS);
        set_limit(&one, 2);
        set_rate(&one, n_starts, LONG_PERIOD_MS);
        send_jobs(&one, "task", BACKLOG);
        WAIT_UNTIL(one.runs == 2);
        ck_assert_int_eq(write(ready[1], "", 1), 1);
        for (;;)
            pause();
    }
    close(ready[1]);
    ck_assert_int_eq(read(ready[0], &byte, 1), 1);
    close(ready[0]);
    return child;
}

static void kill_child(pid_t child)
{
    ck_assert_int_eq(kill(child, SIGKILL), 0);
    ck_assert_int_eq(waitpid(child, NULL, 0), child);
}

/* The jobs have a timeout of an hour, which the slots must not wait for. */
START_TEST(test_the_slots_of_a_killed_process_are_free_with_its_leases)
{
    pid_t child = start_child(LI_UNLIMITED);

    start_worker(&second, _i);
    assert_runs_stay_at(0);
    kill_child(child);
    assert_runs_stay_at(2);
    finish_jobs(BACKLOG);
    ck_assert_int_eq(most_running, 2);
}
END_TEST

START_TEST(test_the_starts_of_a_killed_process_still_count)
{
    kill_child(start_child(5));
    set_held(0);
    start_worker(&second, CALLBACKS);
    assert_runs_stay_at(3);
}
END_TEST

/* ---- the cost */

/* A statement that borrows credits writes the column timeout_ms. A take does that too, but it also writes the column event. */
static void watch_credits(void)
{
    run_sql("SET search_path = lambdainvoke; CREATE TABLE written (name text); "
            "CREATE FUNCTION record_write() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN "
            "INSERT INTO lambdainvoke.written VALUES (TG_NAME); RETURN NULL; END $$; "
            "CREATE TRIGGER timeout AFTER UPDATE OF timeout_ms ON credit EXECUTE FUNCTION record_write(); "
            "CREATE TRIGGER event AFTER UPDATE OF event ON credit EXECUTE FUNCTION record_write()");
}

static int64_t n_borrowing_statements(void)
{
    return ask_number("SELECT count(*) FILTER (WHERE name = 'timeout') - count(*) FILTER (WHERE name = 'event') "
                      "FROM lambdainvoke.written");
}

/* The limits add up to more than limits.account_concurrency. The call at the end shows that the triggers see a loan. */
START_TEST(test_many_limited_functions_finish_without_borrowing)
{
    enum { FUNCTIONS = 60, LARGE = 40, JOBS = 4 };
    char names[FUNCTIONS][20];

    set_held(0);
    for (size_t i = 0; i < 2; i++) {
        open_jobs(workers[i], _i);
        for (int k = 0; k < FUNCTIONS; k++) {
            snprintf(names[k], sizeof names[k], "task%d", k);
            register_in(workers[i], names[k], LI_JOBS_TIMEOUT_MS);
            OK(li_function_set_option(workers[i]->process->engine, names[k], LI_OPTION_CONCURRENCY,
                                      k % 4 == 0 ? 1 : LARGE, NULL, &why));
        }
    }
    watch_credits();
    for (int k = 0; k < FUNCTIONS; k++)
        send_jobs(&one, names[k], JOBS);
    start_threads(&first, THREADS);
    start_threads(&second, THREADS);
    finish_jobs(FUNCTIONS * JOBS);
    ck_assert_int_eq(n_borrowing_statements(), 0);
    WAIT_UNTIL(li_invoke(one.engine, names[0], LI_Z, "{}", LI_Z, NULL, NULL, NULL) == LI_OK);
    ck_assert_int_gt(n_borrowing_statements(), 0);
}
END_TEST

static TCase *add_case(Suite *suite, const char *name)
{
    TCase *tcase = tcase_create(name);

    tcase_add_unchecked_fixture(tcase, start_server, stop_server);
    tcase_add_checked_fixture(tcase, set_up_limits, close_both);
    tcase_set_timeout(tcase, 60);
    suite_add_tcase(suite, tcase);
    return tcase;
}

Suite *suite_postgres_limits(void)
{
    Suite *suite = suite_create("postgres_limits");
    TCase *tcase;

    if (!pg_find(&server)) {
        printf("skipped: postgres_limits: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase = add_case(suite, "limits");
    tcase_add_loop_test(tcase, test_a_limit_holds_over_both_engines_and_both_work, 0, MODES);
    tcase_add_loop_test(tcase, test_the_slots_of_an_engine_that_has_stopped_go_to_the_other, 0, MODES);
    tcase_add_loop_test(tcase, test_an_alias_and_latest_share_one_limit, 0, MODES);
    tcase_add_loop_test(tcase, test_a_large_limit_is_reached_and_a_lowered_one_holds, 0, MODES);
    tcase_add_test(tcase, test_a_large_limit_creates_only_the_rows_that_it_needs);
    tcase_add_loop_test(tcase, test_a_handler_that_has_timed_out_keeps_its_slot_until_it_returns, 0, MODES);
    tcase_add_loop_test(tcase, test_the_slots_of_a_killed_process_are_free_with_its_leases, 0, MODES);
    tcase_add_loop_test(tcase, test_many_limited_functions_finish_without_borrowing, 0, MODES);

    tcase = add_case(suite, "calls");
    tcase_add_loop_test(tcase, test_a_call_keeps_the_jobs_of_both_engines_from_its_slot, 0, MODES);
    tcase_add_test(tcase, test_a_run_after_a_call_gets_the_slot_of_that_call);
    tcase_add_loop_test(tcase, test_a_job_keeps_the_calls_of_both_engines_from_its_slot, 0, MODES);
    tcase_add_loop_test(tcase, test_an_endless_backlog_does_not_starve_calls, 0, 2);
    tcase_add_loop_test(tcase, test_endless_calls_do_not_starve_jobs, 0, 2);

    tcase = add_case(suite, "rates");
    tcase_add_loop_test(tcase, test_a_rate_and_its_removal_reach_the_other_engine, 0, MODES);
    tcase_add_loop_test(tcase, test_a_raised_rate_counts_the_earlier_starts, 0, MODES);
    tcase_add_test(tcase, test_a_stall_of_the_database_does_not_use_up_a_rate);
    tcase_add_test(tcase, test_an_alias_and_latest_share_one_rate);
    tcase_add_loop_test(tcase, test_jobs_go_on_in_each_period_and_no_sooner, 0, MODES);
    tcase_add_loop_test(tcase, test_a_rate_and_its_starts_outlast_a_restart, 0, 2);
    tcase_add_test(tcase, test_the_starts_of_a_killed_process_still_count);
    tcase_add_loop_test(tcase, test_jobs_that_go_back_in_a_pause_give_their_starts_back, 0, MODES);
    tcase_add_loop_test(tcase, test_jobs_that_go_back_in_a_shutdown_give_their_starts_back, 0, MODES);
    tcase_add_test(tcase, test_an_engine_that_waits_gets_the_starts_that_another_gives_back);
    return suite;
}

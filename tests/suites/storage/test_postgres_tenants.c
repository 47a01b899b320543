/* test_postgres_tenants.c - the lanes and limits of tenants in a database that processes share.
 *
 * Some tests call the queue of an engine without workers directly, so that each take comes at a known moment. */
#include "support/postgres_tenants.h"

#include "engine/event/event.h"

#define REFUSAL \
    "tenants and order keys cannot be used while a process of release 0.9 or older shares the database; " \
    "upgrade or stop all of those processes, and send again"
#define ADD_OLD_HOST "INSERT INTO lambdainvoke.host (name, place, version) VALUES ('old', '', 7)"

static const lii_sharing *sharing_of(const process *p)
{
    return &p->engine->sharing;
}

/* ---- counts and lists */

/* Each lane has one due job. That of task:live@b:c@d has failed once, and task@z also has a scheduled job. */
static void insert_lanes(void)
{
    open_jobs(&one);
    run_sql("INSERT INTO lambdainvoke.lane (name) VALUES ('task@z'), ('task:live'), ('task:live2@a'), "
            "('task:live@b:c@d'), ('task:live@z'), ('task2@a'), ('tas@k'), ('task@empty'); "
            "INSERT INTO lambdainvoke.event (lane, id, accepted, due, payload, failures) SELECT id, gen_random_uuid(), "
            "1000, 1000, '{}', (name = 'task:live@b:c@d')::int FROM lambdainvoke.lane WHERE name <> 'task@empty'; "
            "INSERT INTO lambdainvoke.event (lane, id, accepted, due, payload) "
            "SELECT id, gen_random_uuid(), 1, 9e12, '{}' FROM lambdainvoke.lane WHERE name = 'task@z'");
}

static void assert_tenant_lanes(int32_t state, const char *expected)
{
    const lii_sharing *sharing = sharing_of(&one);
    lii_shared_lane lane = { .position = 0 };
    char names[200] = "";
    li_status status;

    while ((status = sharing->ops->next_tenant_lane(sharing->self, "task", state, lii_engine_steady_ms(one.engine),
                                                    &lane)) == LI_OK) {
        snprintf(names + strlen(names), sizeof names - strlen(names), "%.40s ", lane.name);
        lane.position++;
    }
    ck_assert_int_eq(status, LI_E_NOT_FOUND);
    ck_assert_str_eq(names, expected);
}

START_TEST(test_a_count_of_tenants_covers_all_qualifiers_of_one_function)
{
    li_queue_counts counts = { .size = sizeof counts, .due = 10, .first_due_ms = UINT64_MAX };

    insert_lanes();
    OK(sharing_of(&one)->ops->count_tenants(sharing_of(&one)->self, "task", lii_engine_steady_ms(one.engine), &counts));
    ck_assert_uint_eq(counts.due, 13);
    ck_assert_uint_eq(counts.scheduled, 1);
    ck_assert_uint_eq(counts.retrying, 1);
    ck_assert_uint_eq(counts.running, 0);
    ck_assert_uint_ne(counts.first_due_ms, UINT64_MAX);
}
END_TEST

START_TEST(test_the_lanes_of_tenants_are_found_by_state)
{
    insert_lanes();
    assert_tenant_lanes(0, "task@z task:live2@a task:live@b:c@d task:live@z ");
    assert_tenant_lanes(LI_JOB_DUE, "task@z task:live2@a task:live@z ");
    assert_tenant_lanes(LI_JOB_SCHEDULED, "task@z ");
    assert_tenant_lanes(LI_JOB_RETRYING, "task:live@b:c@d ");
    assert_tenant_lanes(LI_JOB_RUNNING, "");
}
END_TEST

/* ---- submit */

static void check_tenant(li_invocation *invocation, int number)
{
    ck_assert_pstr_eq(li_invocation_get_tenant(invocation), number == 1 ? "a:b@c " : "z");
}

START_TEST(test_each_form_of_submit_accepts_a_tenant)
{
    inside_job = check_tenant;
    start_jobs(&one);
    SUBMIT(app, "'task@a:b@c ', '1'");
    await_all("1 ");
    SUBMIT(app, "'task:$LATEST@z', '2', '0', 'u'");
    SUBMIT(app, "'task@z', '2', '0', 'u', true");
    SUBMIT(app, "'task@z', '2', order_key => 'k'");
    await_all("1 2 2 2 ");
    EXPECT(app, "SELECT submit('task@', '1')", "22023 'task@' is not NAME or NAME:QUALIFIER of a function");
    EXPECT(app, "SELECT submit('task@*', '1')", "22023 'task@*' is not NAME or NAME:QUALIFIER of a function");
    ck_assert_str_ne(ask(app, "SELECT submit('task@' || repeat('t', 257), '1') IS NULL"), "f");
    SUBMIT(app, "'task@' || repeat('t', 256), '1', '1 hour'");
}
END_TEST

/* Neither waits for the other, although they create two lanes in opposite order. The second commit has only duplicates. */
START_TEST(test_open_transactions_may_submit_for_the_same_new_tenants)
{
    EXPECT(app, "BEGIN", "");
    EXPECT(other, "BEGIN", "");
    SUBMIT(app, "'task', '0', '0', 'u'");
    SUBMIT(app, "'task@a', '1', '0', 'u'");
    SUBMIT(other, "'task@b', '7', '0', 'u'");
    SUBMIT(app, "'task@b', '2', '0', 'u'");
    SUBMIT(other, "'task@a', '7', '0', 'u'");
    send_to(&sender, "task@a", 3);
    EXPECT(app, "COMMIT", "");
    EXPECT(other, "COMMIT", "");
    EXPECT(
        app,
        "SELECT string_agg(encode(name || payload, 'escape'), ' ' ORDER BY payload) FROM event JOIN lane ON lane.id = lane",
        "task0 task@a1 task@b2 task@a3");
    EXPECT(app, "SELECT count(*) FROM lane", "3");
}
END_TEST

/* ---- the first use */

static int64_t oldest_version(void)
{
    return ask_number("SELECT oldest FROM lambdainvoke.meta");
}

static void reopen_with_patience(void)
{
    close_jobs(&sender);
    uri_options = "&ttl=600000"; /* it does not declare the old host dead */
    open_jobs(&sender);
}

START_TEST(test_the_first_use_is_refused_beside_an_old_host_and_then_locks_it_out)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    if (_i % 2)
        options.order_key = li_z("k");
    else
        options.tenant = li_z("a");
    reopen_with_patience();
    run_sql(ADD_OLD_HOST);
    ck_assert_int_eq(try_send(&sender, "task", 1, &options), LI_E_STATE);
    ck_assert_ptr_nonnull(strstr(why.text, REFUSAL));
    EXPECT(app, "SELECT submit('task@a', '1')", "55000 " REFUSAL);
    EXPECT(app, "SELECT submit('task', '1', order_key => 'k')", "55000 " REFUSAL);
    OK(li_engine_check_backends(sender.engine, &why));
    OK(li_engine_check(sender.engine, &why));
    send_to(&sender, "task", 2);
    ck_assert_int_eq(n_stored(), 1);
    run_sql("UPDATE lambdainvoke.host SET is_gone = true WHERE name = 'old'");
    ck_assert_int_eq(oldest_version(), 7);
    if (_i < 2)
        OK(try_send(&sender, "task", 1, &options));
    else if (_i == 2)
        SUBMIT(app, "'task@a', '1'");
    else
        SUBMIT(app, "'task', '1', order_key => 'k'");
    ck_assert_int_eq(oldest_version(), 10);
    ck_assert_ptr_nonnull(strstr(pg_ask(&server, ADD_OLD_HOST), "a newer release of lambdainvoke has upgraded"));
}
END_TEST

START_TEST(test_an_old_host_that_starts_before_the_commit_fails_the_first_submit)
{
    reopen_with_patience();
    EXPECT(app, _i ? "BEGIN ISOLATION LEVEL REPEATABLE READ" : "BEGIN", "");
    SUBMIT(app, "'task@a', '1'");
    run_sql(ADD_OLD_HOST);
    EXPECT(app, "COMMIT", _i ? "40001 could not serialize access due to concurrent update" : "55000 " REFUSAL);
    ck_assert_int_eq(oldest_version(), 7);
}
END_TEST

/* ---- limits inside the take */

static uint32_t lane_in(process *p, const char *name)
{
    uint32_t number;

    OK(p->engine->queue_ops.lane(p->engine->queue, name, strlen(name), &number, &why));
    return number;
}

static lii_take_limits limits[LII_LIMIT_LEVELS];
static li_lease leases[8];
static struct {
    process *taker;
    uint64_t token;
} taken[20];
static size_t n_taken;

/* An engine cannot be freed while its queue has leases. */
static void give_leases_back(process *p)
{
    for (size_t i = 0; i < n_taken && p->engine; i++)
        if (taken[i].taker == p)
            p->engine->queue_ops.delay(p->engine->queue, taken[i].token, &(li_event_header){ .due_ms = 1 });
}

static void end_leases(void)
{
    give_leases_back(&one);
    give_leases_back(&sender);
}

/* Takes up to eight jobs under these limits, and returns their number. */
static size_t take_limited(process *p, const char *name, lii_take_limits of_function, lii_take_limits of_tenant)
{
    const lii_sharing *sharing = sharing_of(p);
    size_t n;

    OK(sharing->ops->open_lanes(sharing->self, "task@a"));
    OK(sharing->ops->open_lanes(sharing->self, "task@b"));
    limits[LII_LIMITS_OF_FUNCTION] = of_function;
    limits[LII_LIMITS_OF_TENANT] = of_tenant;
    sharing->ops->limit_takes(limits);
    OK(p->engine->queue_ops.take(p->engine->queue, lane_in(p, name), lii_engine_steady_ms(p->engine), UINT64_MAX, 8,
                                 leases, &n));
    sharing->ops->limit_takes(NULL);
    for (size_t i = 0; i < n; i++, n_taken++) {
        taken[n_taken].taker = p;
        taken[n_taken].token = leases[i].token;
    }
    return n;
}

static const lii_take_limits no_limits = { .slots = 0 };
static const lii_take_limits two_slots = { .slots = 2 };
static const lii_take_limits three_slots = { .slots = 3 };
static const lii_take_limits two_starts = { .starts = 2, .period_ms = HOUR_MS * 24 * 365 };
static const lii_take_limits three_starts = { .starts = 3, .period_ms = HOUR_MS * 24 * 365 };

static void submit_backlogs(void)
{
    open_jobs(&one);
    run_sql("DO $$ BEGIN PERFORM lambdainvoke.submit(name, '1', '-1 minute') "
            "FROM unnest('{task@a,task:$LATEST@a,task@b}'::text[]) AS name, generate_series(1, 10); END $$");
}

START_TEST(test_the_slots_of_a_tenant_hold_from_its_first_take_for_all_qualifiers_and_hosts)
{
    uint64_t token;

    submit_backlogs();
    ck_assert_uint_eq(take_limited(&one, "task@a", no_limits, two_slots), 2);
    ck_assert(limits[LII_LIMITS_OF_TENANT].lacks_slot);
    token = leases[0].token;
    ck_assert_uint_eq(take_limited(&sender, "task:$LATEST@a", no_limits, two_slots), 0);
    ck_assert(limits[LII_LIMITS_OF_TENANT].lacks_slot && !limits[LII_LIMITS_OF_FUNCTION].lacks_slot);
    ck_assert_uint_eq(take_limited(&sender, "task@b", no_limits, two_slots), 2);
    sharing_of(&one)->ops->end_attempt(sharing_of(&one)->self, token, 0);
    ck_assert_uint_eq(take_limited(&sender, "task@a", no_limits, two_slots), 0);
    ck_assert_uint_eq(take_limited(&one, "task:$LATEST@a", no_limits, two_slots), 1);
    ck_assert_uint_eq(take_limited(&one, "task@a", no_limits, two_slots), 0);
}
END_TEST

START_TEST(test_each_level_reports_its_own_limit)
{
    const lii_take_limits *function = &limits[LII_LIMITS_OF_FUNCTION];
    const lii_take_limits *tenant = &limits[LII_LIMITS_OF_TENANT];
    lii_take_limits of_function = _i % 2 ? three_starts : three_slots;
    lii_take_limits of_tenant = _i / 2 ? two_starts : two_slots;

    submit_backlogs();
    ck_assert_uint_eq(take_limited(&one, "task@a", of_function, of_tenant), 2);
    ck_assert(!function->lacks_slot && function->rate_ms == 0);
    ck_assert(_i / 2 ? tenant->rate_ms > HOUR_MS : tenant->lacks_slot);
    ck_assert_uint_eq(take_limited(&sender, "task@b", of_function, of_tenant), 1);
    ck_assert(_i % 2 ? function->rate_ms > HOUR_MS : function->lacks_slot);
    ck_assert(!tenant->lacks_slot && tenant->rate_ms == 0);
}
END_TEST

START_TEST(test_a_job_that_goes_back_gives_its_start_back_to_its_tenant)
{
    submit_backlogs();
    ck_assert_uint_eq(take_limited(&one, "task@a", no_limits, two_starts), 2);
    OK(one.engine->queue_ops.delay(one.engine->queue, leases[0].token, leases[0].header));
    if (_i) {
        one.engine->queue_ops.start(one.engine->queue, leases[1].token, 1);
        give_leases_back(&one);
        close_jobs(&one);
    }
    ck_assert_uint_eq(take_limited(_i ? &sender : &one, "task@a", no_limits, two_starts), 1);
    ck_assert_uint_eq(take_limited(&sender, "task@a", no_limits, two_starts), 0);
}
END_TEST

/* The lanes of one tenant need two rounds, and the lane in the middle has nothing to give. */
START_TEST(test_one_take_serves_several_lanes_under_their_own_limits)
{
    static const char *const names[] = { "task@a", "task:$LATEST@a", "task@b" };
    const lii_sharing *sharing;
    lii_take_part parts[3];
    li_lease many[12];

    submit_backlogs();
    sharing = sharing_of(&one);
    OK(sharing->ops->open_lanes(sharing->self, "task@a"));
    OK(sharing->ops->open_lanes(sharing->self, "task@b"));
    for (size_t i = 0; i < 3; i++)
        parts[i] = (lii_take_part){ .lane = lane_in(&one, names[i]), .max = 4 };
    parts[0].limits[LII_LIMITS_OF_TENANT] = two_slots;
    parts[1].limits[LII_LIMITS_OF_TENANT] = two_slots;
    parts[2].limits[LII_LIMITS_OF_TENANT] = three_starts;
    OK(sharing->ops->take_lanes(sharing->self, parts, 3, lii_engine_steady_ms(one.engine), UINT64_MAX, many));
    ck_assert(parts[0].n == 2 && parts[1].n == 0 && parts[2].n == 3);
    ck_assert(parts[1].limits[LII_LIMITS_OF_TENANT].lacks_slot);
    ck_assert_uint_gt(parts[2].limits[LII_LIMITS_OF_TENANT].rate_ms, HOUR_MS);
    for (size_t i = 0; i < 5; i++, n_taken++) {
        ck_assert_uint_eq(many[i].header->lane, parts[i < 2 ? 0 : 2].lane);
        taken[n_taken].taker = &one;
        taken[n_taken].token = many[i].token;
    }
}
END_TEST

enum { QUICK_TENANTS = 300, QUICK_RATE = 5 };

static atomic_int starts_of_tenant[QUICK_TENANTS];

/* It is quick enough for batches, unlike run_numbered. */
static int32_t count_quickly(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    starts_of_tenant[strtol(li_invocation_get_tenant(invocation), NULL, 10)]++;
    n_starts++;
    return LI_DONE;
}

/* Each tenant has more jobs than its rate allows. */
START_TEST(test_batches_of_quick_jobs_keep_to_the_rate_of_each_tenant_in_two_processes)
{
    process *const workers[] = { &one, &two };

    run_sql("DO $$ BEGIN PERFORM lambdainvoke.submit('quick@' || t, '1') "
            "FROM generate_series(0, 299) AS t, generate_series(1, 8); END $$");
    for (size_t i = 0; i < 2; i++) {
        open_jobs(workers[i]);
        OK(li_jobs_register(workers[i]->engine, "quick", count_quickly, NULL, &why));
        OK(li_jobs_set_rate_limit(workers[i]->engine, "quick@*", QUICK_RATE, HOUR_MS, &why));
    }
    start_jobs(&one);
    start_jobs(&two);
    WAIT_UNTIL(n_starts >= QUICK_TENANTS * QUICK_RATE);
    close_jobs(&one);
    close_jobs(&two);
    for (size_t i = 0; i < QUICK_TENANTS; i++)
        ck_assert_int_eq(starts_of_tenant[i], QUICK_RATE);
    ck_assert_int_eq(n_stored(), QUICK_TENANTS * (8 - QUICK_RATE));
}
END_TEST

static void limit_tenants(process *p, int64_t n)
{
    OK(li_function_set_option(p->engine, "task@*", LI_OPTION_CONCURRENCY, n, NULL, &why));
}

enum { TENANTS = 20, JOBS_EACH = 30 };

static atomic_int running_of_tenant[TENANTS + 1], n_excesses;
static int function_limit = 2 * THREADS;

static void check_limit(li_invocation *invocation, int number)
{
    (void)invocation;
    if (++running_of_tenant[number] > 1 || n_running > function_limit)
        n_excesses++;
    usleep(1000);
    running_of_tenant[number]--;
}

START_TEST(test_two_processes_keep_to_the_limit_and_the_rate_of_each_tenant)
{
    inside_job = check_limit;
    if (_i) {
        function_limit = 3;
        OK(li_function_set_option(sender.engine, "task", LI_OPTION_CONCURRENCY, function_limit, NULL, &why));
    }
    limit_tenants(&sender, 1);
    OK(li_jobs_set_rate_limit(sender.engine, "task@*", JOBS_EACH - 1, HOUR_MS, &why));
    for (int i = 0; i < TENANTS * JOBS_EACH; i++) {
        char name[30];

        snprintf(name, sizeof name, "task%s@t%d", i % 3 ? "" : ":$LATEST", i % TENANTS);
        send_to(&sender, name, i % TENANTS);
    }
    start_jobs(&one);
    start_jobs(&two);
    WAIT_UNTIL(n_stored() <= TENANTS);
    send_to(&sender, "task@last", TENANTS);
    WAIT_UNTIL(jobs[TENANTS].n_starts == 1);
    close_jobs(&one);
    close_jobs(&two);
    ck_assert_int_eq(n_stored(), TENANTS);
    ck_assert_int_eq(n_excesses, 0);
}
END_TEST

static void start_limited_job(void)
{
    jobs[1].is_held = 1;
    start_jobs(&one);
    WAIT_UNTIL(n_starts == 1);
}

/* The slot can be free a moment before the killed process's job, so either job may run first. */
START_TEST(test_the_tenant_of_a_killed_process_gets_its_slot_back)
{
    limit_tenants(&sender, 1);
    send_to(&sender, "task@a", 1);
    send_to(&sender, "task@a", 2);
    run_and_kill(start_limited_job);
    start_jobs(&two);
    WAIT_UNTIL(n_starts > 0);
    ck_assert_int_eq(ask_number("SELECT count(*) FROM lambdainvoke.host WHERE NOT is_gone"), 1);
    WAIT_UNTIL(n_stored() == 0);
    ck_assert_int_eq(jobs[1].n_starts, 1);
    ck_assert_int_eq(jobs[2].n_starts, 1);
}
END_TEST

START_TEST(test_a_handler_that_has_timed_out_keeps_the_slot_of_its_tenant)
{
    li_invocation *job = NULL;
    int64_t n_beats;

    OK(li_jobs_open(&one.engine, li_part_postgres(), pg_uri(&server, uri_options), &sender.logger, NULL, &why));
    OK(li_jobs_register_poll(one.engine, "task", 100, &why));
    set_retries(&one, 0);
    limit_tenants(&one, 1);
    send_to(&one, "task@a", 1);
    OK(li_engine_start(one.engine, 1, &why));
    WAIT_UNTIL(li_next(one.engine, NULL, 0, 100, &job) == LI_OK && job);
    WAIT_UNTIL(n_stored() == 0);
    start_jobs(&two);
    send_to(&two, "task@a", 2);
    n_beats = ask_number("SELECT sum(beat) FROM lambdainvoke.host");
    WAIT_UNTIL(ask_number("SELECT sum(beat) FROM lambdainvoke.host") > n_beats + 9);
    send_to(&two, "task@b", 3);
    WAIT_UNTIL(jobs[3].n_starts == 1);
    assert_starts("3 ");
    li_engine_drain(one.engine); /* leaves the next job to the other engine */
    li_respond(job, NULL, 0);
    await_all("3 2 ");
}
END_TEST

/* ---- forgetting */

static li_status forget(process *p, uint32_t number)
{
    return p->engine->queue_ops.forget_lane(p->engine->queue, number);
}

START_TEST(test_a_forgotten_number_is_reused_and_its_lane_is_found_again)
{
    uint32_t number;

    start_jobs(&one);
    number = lane_in(&one, "task@a");
    OK(forget(&one, number));
    ck_assert_uint_eq(one.engine->queue_ops.next_due(one.engine->queue, number), UINT64_MAX);
    ck_assert_uint_eq(lane_in(&one, "task@b"), number);
    OK(forget(&one, number));
    send_to(&sender, "task@a", 1);
    await_all("1 ");
}
END_TEST

START_TEST(test_a_lane_with_a_lease_or_an_idempotency_key_is_not_forgotten)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    submit_backlogs();
    ck_assert_uint_eq(take_limited(&one, "task@a", no_limits, two_slots), 2);
    ck_assert_int_eq(forget(&one, lane_in(&one, "task@a")), LI_E_BUSY);
    options.idempotency_key = li_z("i");
    OK(try_send(&one, "task@c", 1, &options));
    ck_assert_int_eq(forget(&one, lane_in(&one, "task@c")), LI_E_BUSY);
}
END_TEST

/* The numbers show which lanes the queue has in memory. */
START_TEST(test_a_host_does_not_learn_idle_tenants)
{
    run_sql(
        "INSERT INTO lambdainvoke.lane (name) SELECT convert_to('task@' || n, 'UTF8') FROM generate_series(1, 500) n");
    send_to(&sender, "task@a", 1);
    start_jobs(&one);
    await_all("1 ");
    ck_assert_uint_lt(lane_in(&one, "task@new"), 5);
    ck_assert_uint_lt(lane_in(&sender, "task@new"), 5);
}
END_TEST

/* The paused tenants fill more than one page of a poll, and come before the tenant a. */
START_TEST(test_polls_reach_all_lanes_beside_many_that_stay_due)
{
    open_jobs(&one);
    OK(li_jobs_register(one.engine, "paused", run_numbered, &one, &why));
    OK(li_function_pause(one.engine, "paused", LI_Z, &why));
    start_jobs(&one);
    SUBMIT(app, "'task@a', '1', '1 hour'");
    EXPECT(app, "SELECT count(submit('paused@' || n, '7')) FROM generate_series(1, 4500) n", "4500");
    send_to(&sender, "task@b", 2);
    WAIT_UNTIL(n_starts == 1);
    run_sql("UPDATE lambdainvoke.event SET due = due - 3600000 WHERE payload = '1'");
    WAIT_UNTIL(n_starts == 2);
    assert_starts("2 1 ");
}
END_TEST

/* ---- the upkeep, whose first pass begins with the first heartbeat of a process */

#define AGE_LANES "UPDATE lambdainvoke.lane SET created = created - interval '8 days'"
#define LANE_NAMES "SELECT string_agg(encode(name, 'escape'), ' ' ORDER BY name) FROM lane"

static int has_lane(const char *name)
{
    char sql[100];

    snprintf(sql, sizeof sql, "SELECT count(*) FROM lambdainvoke.lane WHERE name = '%s'", name);
    return ask_number(sql) > 0;
}

START_TEST(test_the_upkeep_deletes_only_old_and_unused_lanes_of_tenants)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;

    options.idempotency_key = li_z("i");
    OK(try_send(&sender, "task@key", 1, &options));
    send_to(&sender, "task@aside", 2);
    send_to(&sender, "task@open", 2);
    run_sql(
        "INSERT INTO lambdainvoke.aside (key, due, accepted, lease, lane, throttles, id, starts, failures, lost, outcome, "
        "is_entered, payload) SELECT 1, 1, 1, 0, id, 0, gen_random_uuid(), 0, 0, 0, 0, false, '' FROM lambdainvoke.lane "
        "WHERE name = 'task@aside'; DELETE FROM lambdainvoke.event; "
        "INSERT INTO lambdainvoke.lane (name) VALUES ('$records:a@b')");
    send_to(&sender, "task@job", 3);
    close_jobs(&sender);
    run_sql(
        "INSERT INTO lambdainvoke.lane (name) SELECT convert_to('task@' || n, 'UTF8') FROM generate_series(1, 2500) n; " AGE_LANES
        "; UPDATE lambdainvoke.lane SET name = 'task@young', created = now() WHERE name = 'task@1'");
    EXPECT(app, "BEGIN", "");
    SUBMIT(app, "'task@open', '4'");
    open_jobs(&one);
    WAIT_UNTIL(!has_lane("task@2500"));
    EXPECT(app, "COMMIT", "");
    EXPECT(app, LANE_NAMES, "$records:a@b task task@aside task@job task@key task@open task@young");
}
END_TEST

START_TEST(test_the_upkeep_deletes_only_free_slots_and_expired_starts)
{
    const lii_take_limits brief = { .slots = 1, .starts = 1, .period_ms = 1 };
    const lii_take_limits lasting = { .slots = 1, .starts = 1, .period_ms = HOUR_MS };

    submit_backlogs();
    ck_assert_uint_eq(take_limited(&one, "task@a", two_slots, lasting), 1);
    ck_assert_uint_eq(take_limited(&one, "task@b", two_slots, brief), 1);
    OK(one.engine->queue_ops.ack(one.engine->queue, &leases[0].token, 1));
    one.engine->queue_ops.flush(one.engine->queue);
    open_jobs(&two);
    WAIT_UNTIL(ask_number("SELECT count(*) FROM lambdainvoke.rate") == 1);
    WAIT_UNTIL(ask_number("SELECT count(*) FROM lambdainvoke.credit") == 3);
    ck_assert_int_eq(ask_number("SELECT count(*) FROM lambdainvoke.rate JOIN lambdainvoke.credit USING (function) "
                                "WHERE function = 'task@a'"),
                     1);
}
END_TEST

static void *send_second_job(void *unused)
{
    send_to(&one, "task@a", 2);
    return unused;
}

/* The engine knows the old ID. The session plays an upkeep that has found the lane unused, and commits late. */
START_TEST(test_no_job_is_lost_to_a_lane_that_is_being_deleted)
{
    PGconn *upkeep = PQconnectdb(pg_uri(&server, ""));
    pthread_t thread;

    start_jobs(&one);
    send_to(&one, "task@a", 1);
    await_all("1 ");
    EXPECT(upkeep, "BEGIN; DELETE FROM lambdainvoke.lane WHERE name = 'task@a'", "");
    if (_i == 0)
        ck_assert_int_eq(pthread_create(&thread, NULL, send_second_job, NULL), 0);
    else
        ck_assert(PQsendQuery(app, "SELECT submit('task@a', '2') IS NULL"));
    WAIT_UNTIL(ask_number("SELECT count(*) FROM pg_locks WHERE NOT granted") > 0);
    EXPECT(upkeep, "COMMIT", "");
    if (_i == 0)
        pthread_join(thread, NULL);
    else
        ck_assert_str_eq(result_of(app), "f");
    await_all("1 2 ");
    ck_assert(has_lane("task@a"));
    PQfinish(upkeep);
}
END_TEST

/* A view stops the upkeep's first statement after it has taken its snapshot, and before it locks a row. */
START_TEST(test_the_upkeep_keeps_a_lane_that_gets_a_job_before_its_lock)
{
    PGconn *gate = PQconnectdb(pg_uri(&server, ""));

    send_to(&sender, "task@a", 1);
    send_to(&sender, "task@idle", 1);
    close_jobs(&sender);
    run_sql(
        "SET search_path = lambdainvoke; DELETE FROM event; " AGE_LANES "; ALTER TABLE aside RENAME TO real_aside; "
        "CREATE FUNCTION pass() RETURNS boolean LANGUAGE sql AS 'SELECT pg_advisory_xact_lock_shared(1) IS NOT NULL'; "
        "CREATE VIEW aside AS SELECT * FROM real_aside WHERE (SELECT pass())");
    EXPECT(gate, "SELECT pg_advisory_lock(1)", "");
    open_jobs(&one);
    WAIT_UNTIL(ask_number("SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND NOT granted") > 0);
    SUBMIT(app, "'task@a', '2'");
    PQfinish(gate);
    WAIT_UNTIL(!has_lane("task@idle"));
    ck_assert(has_lane("task@a"));
}
END_TEST

Suite *suite_postgres_tenants(void)
{
    Suite *suite = suite_create("postgres_tenants");
    TCase *tcase = tcase_create("tenants");

    if (!pg_find(&server)) {
        printf("skipped: postgres_tenants: no PostgreSQL server is installed: make all-deps\n");
        return suite;
    }
    tcase_add_unchecked_fixture(tcase, start_server, stop_server);
    tcase_add_checked_fixture(tcase, set_up_tenants, tear_down_tenants);
    tcase_add_checked_fixture(tcase, NULL, end_leases);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, test_a_count_of_tenants_covers_all_qualifiers_of_one_function);
    tcase_add_test(tcase, test_the_lanes_of_tenants_are_found_by_state);
    tcase_add_test(tcase, test_each_form_of_submit_accepts_a_tenant);
    tcase_add_test(tcase, test_open_transactions_may_submit_for_the_same_new_tenants);
    tcase_add_loop_test(tcase, test_the_first_use_is_refused_beside_an_old_host_and_then_locks_it_out, 0, 4);
    tcase_add_loop_test(tcase, test_an_old_host_that_starts_before_the_commit_fails_the_first_submit, 0, 2);
    tcase_add_test(tcase, test_the_slots_of_a_tenant_hold_from_its_first_take_for_all_qualifiers_and_hosts);
    tcase_add_loop_test(tcase, test_each_level_reports_its_own_limit, 0, 4);
    tcase_add_loop_test(tcase, test_a_job_that_goes_back_gives_its_start_back_to_its_tenant, 0, 2);
    tcase_add_test(tcase, test_one_take_serves_several_lanes_under_their_own_limits);
    tcase_add_test(tcase, test_batches_of_quick_jobs_keep_to_the_rate_of_each_tenant_in_two_processes);
    tcase_add_loop_test(tcase, test_two_processes_keep_to_the_limit_and_the_rate_of_each_tenant, 0, 2);
    tcase_add_test(tcase, test_the_tenant_of_a_killed_process_gets_its_slot_back);
    tcase_add_test(tcase, test_a_handler_that_has_timed_out_keeps_the_slot_of_its_tenant);
    tcase_add_test(tcase, test_a_forgotten_number_is_reused_and_its_lane_is_found_again);
    tcase_add_test(tcase, test_a_lane_with_a_lease_or_an_idempotency_key_is_not_forgotten);
    tcase_add_test(tcase, test_a_host_does_not_learn_idle_tenants);
    tcase_add_test(tcase, test_polls_reach_all_lanes_beside_many_that_stay_due);
    tcase_add_test(tcase, test_the_upkeep_deletes_only_old_and_unused_lanes_of_tenants);
    tcase_add_test(tcase, test_the_upkeep_deletes_only_free_slots_and_expired_starts);
    tcase_add_loop_test(tcase, test_no_job_is_lost_to_a_lane_that_is_being_deleted, 0, 2);
    tcase_add_test(tcase, test_the_upkeep_keeps_a_lane_that_gets_a_job_before_its_lock);
    suite_add_tcase(suite, tcase);
    return suite;
}

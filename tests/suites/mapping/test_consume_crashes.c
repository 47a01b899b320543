/* test_consume_crashes.c - how a consumer finds a record that crashes its process, on the virtual clock. The source is a model
 * of a partition or a queue, which stores nothing once the process has died. The drill has real crashes. */
#include "base/consumer_ops.h"
#include "engine/extend.h"
#include "support/consume.h"

enum { N = 60, CULPRIT = 21, NOBODY = -1 };

typedef struct entry {
    char number[8];
    lii_record_past past;
    lii_record_mark mark;
    int is_finished;
} entry;

static entry stored[N], unstored[N];
static const li_source_host *host;
static int is_queue, is_dead, has_died, culprit, n_fetched, is_changed;
static uint64_t handler_ms, flags;
static uint32_t batch_size, largest_index;
static char last_log[sizeof log_text];

/* ---- the source */

static li_status open_model(void *self, const li_source_host *given, li_error *err)
{
    (void)self, (void)err;
    host = given;
    return LI_OK;
}

static li_status list_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    (void)self;
    if (max > 0)
        lanes[0] = (li_source_lane){ .size = sizeof *lanes, .id = li_z("model") };
    *n = 1;
    return LI_OK;
}

static li_status start_lane(void *self, const li_source_lane *lane, const li_source_position *from)
{
    (void)self, (void)lane, (void)from;
    return LI_OK;
}

static li_status fetch_items(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    (void)self, (void)lane, (void)wait_ms;
    for (fetch->n = 0; fetch->n < fetch->max && n_fetched < N && !is_dead; n_fetched++) {
        const char *number = unstored[n_fetched].number;

        if (unstored[n_fetched].is_finished)
            continue;
        if (is_queue)
            stored[n_fetched].mark = LII_MARK_RUNS;
        fetch->items[fetch->n++] = (li_item){ .tag = (uint64_t)n_fetched,
                                              .sequence = li_z(number),
                                              .identifier = li_z(number),
                                              .lease_until_ms = UINT64_MAX,
                                              .data = number,
                                              .data_len = strlen(number) };
    }
    return LI_OK;
}

static size_t size_of(void *self, const li_item *item)
{
    (void)self;
    return item->data_len;
}

static li_status encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    (void)self, (void)items, (void)n;
    return out->write(out->self, "{}", 2);
}

static li_status settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n, int32_t how,
                        uint64_t ms)
{
    (void)self, (void)lane, (void)ms;
    for (size_t i = 0; i < n && !is_dead; i++)
        stored[items[i]->tag].is_finished = how == LI_SETTLE_DONE;
    return LI_OK;
}

static void release(void *self, li_fetch *fetch)
{
    (void)self, (void)fetch;
}

static void do_nothing(void *self)
{
    (void)self;
}

static lii_record_past recall(const li_item *item)
{
    return unstored[item->tag].past;
}

static void finish(void *self, const li_item *item)
{
    (void)self;
    unstored[item->tag].is_finished = 1;
}

static void remember(void *self, const li_item *item, lii_record_past past, lii_record_mark mark)
{
    (void)self;
    unstored[item->tag].past = past;
    unstored[item->tag].mark = mark;
    is_changed = 1;
}

static int has_stored_marks(void *self)
{
    (void)self;
    return !is_changed;
}

static int stores_gaps(void *self, const li_source_lane *lane)
{
    (void)self, (void)lane;
    return 1;
}

static int was_interrupted(void *self, const li_source_lane *lane)
{
    (void)self, (void)lane;
    return has_died;
}

static li_status open_consumer(li_engine *engine, li_part_consumer *consumer, li_error *err)
{
    static const li_source_traits traits = { .size = sizeof traits,
                                             .features = LI_TRAIT_KEEPS,
                                             .window_from = LI_WINDOW_FROM_ANSWER };
    static const lii_consumer_ops of_queue = { .recall = recall };
    static const lii_consumer_ops of_stream = { .recall = recall,
                                                .finish = finish,
                                                .remember = remember,
                                                .store = do_nothing,
                                                .has_stored_marks = has_stored_marks,
                                                .stores_gaps = stores_gaps,
                                                .was_interrupted = was_interrupted };
    static li_source_ops ops = { .size = sizeof ops,
                                 .version = 1,
                                 .caps = LI_SOURCE_OWN_POSITION,
                                 .name = "model",
                                 .open = open_model,
                                 .lanes = list_lanes,
                                 .start = start_lane,
                                 .fetch = fetch_items,
                                 .encoded_size = size_of,
                                 .encode = encode,
                                 .settle = settle,
                                 .release = release,
                                 .close = do_nothing };

    (void)engine, (void)err;
    ops.traits = is_queue ? NULL : &traits;
    ops.caps = is_queue ? 0 : LI_SOURCE_OWN_POSITION;
    consumer->source.ops = &ops;
    consumer->internal = is_queue ? &of_queue : &of_stream;
    snprintf(consumer->source_arn, sizeof consumer->source_arn, "model://");
    return LI_OK;
}

/* ---- processes */

static int32_t handle_or_crash(li_invocation *invocation, const li_batch_record *record, void *user)
{
    (void)user;
    if (atoi(record->value.ptr) == culprit && !is_dead) {
        is_dead = 1;
        memcpy(last_log, log_text, sizeof last_log);
    }
    if (record->index > largest_index)
        largest_index = record->index;
    if (handler_ms > 0 && record->index == 0)
        li_invocation_simulate(invocation, handler_ms * LI_MS_NS);
    records[atoi(record->value.ptr)].end_ms = now_ms() + handler_ms;
    return LI_DONE;
}

static void start_process(li_record_handler handler, li_dead_letter_handler on_dead_letter)
{
    static const li_part part = { .size = sizeof part, .version = 1, .name = "model", .open_consumer = open_consumer };

    for (int i = 0; i < N; i++) {
        snprintf(stored[i].number, sizeof stored[i].number, "%d", i);
        if (stored[i].mark != LII_MARK_NONE)
            stored[i].past.interruptions++;
        if (stored[i].mark == LII_MARK_ALONE)
            stored[i].past.crashes++;
        stored[i].mark = LII_MARK_NONE;
        records[i].end_ms = 0;
    }
    memcpy(unstored, stored, sizeof stored);
    is_dead = n_fetched = is_changed = 0;
    begin(TOPIC);
    n_records = N;
    options.flags = LI_CONSUME_CIRCUIT_BREAKER | flags;
    options.batch_size = batch_size;
    options.on_dead_letter = on_dead_letter;
    MUST(li_consume(w.engine, &part, NULL, "model", handler, &options, NULL, &why));
}

/* A commit takes 10 ms. */
static void run_for(int ms)
{
    for (; ms > 0 && !is_dead; ms -= 10) {
        if (!is_queue)
            memcpy(stored, unstored, sizeof stored);
        is_changed = 0;
        host->post_event(host->host, LI_SOURCE_READY, NULL, 0);
        pass(10);
    }
}

static void kill_process(void)
{
    is_dead = has_died = 1;
    MUST(li_function_pause(w.engine, "model", LI_Z, &why));
    pass(handler_ms);
    end();
}

static int count_left(void)
{
    int n = 0;

    for (int i = 0; i < N; i++)
        n += !stored[i].is_finished;
    return n;
}

static void crash_four_times(void)
{
    culprit = CULPRIT;
    for (int i = 0; i < 4; i++) {
        start_process(handle_or_crash, take_dead_letter);
        run_for(20000);
        ck_assert(is_dead);
        kill_process();
    }
    check_contains(last_log, "record 21 of model runs alone");
}

START_TEST(test_the_fifth_start_condemns_only_the_culprit)
{
    handler_ms = 100 * (uint64_t)(_i % 3);
    batch_size = _i >= 3 ? 50 : 0;
    flags = _i >= 6 ? LI_CONSUME_IN_ORDER : 0;
    crash_four_times();
    start_process(handle_or_crash, take_dead_letter);
    run_for(20000);
    ck_assert_int_eq(count_left(), 0);
    for (int i = 0; i < N; i++)
        ck_assert_int_eq(records[i].n_dead, i == CULPRIT);
    check_contains(dead_error, "died twice");
    end();
}
END_TEST

static void start_and_see_the_verdict(void)
{
    start_process(handle_or_crash, NULL);
    run_for(5000);
    ck_assert(!is_dead);
    ck_assert_int_eq(count_left(), 1);
    check_contains(log_text, "record 21 of model will not run again until the next start");
    ck_assert_int_eq(li_engine_check_backends(w.engine, &why), LI_E_IO);
    kill_process();
}

START_TEST(test_without_a_destination_a_verdict_ends_with_its_process)
{
    batch_size = _i == 1 ? 50 : 0;
    crash_four_times();
    start_and_see_the_verdict();
    for (int i = 0; i < 2; i++) {
        start_process(handle_or_crash, NULL);
        run_for(5000);
        ck_assert(is_dead);
        check_contains(last_log, "record 21 of model runs alone");
        kill_process();
    }
    start_and_see_the_verdict();
    culprit = NOBODY;
    start_process(handle_or_crash, NULL);
    run_for(5000);
    ck_assert_int_eq(count_left(), 0);
    MUST(li_engine_check_backends(w.engine, &why));
    end();
}
END_TEST

START_TEST(test_other_kills_slow_long_handlers_only_briefly)
{
    is_queue = _i;
    culprit = NOBODY;
    handler_ms = 100000;
    for (int i = 0; i < 3; i++) {
        start_process(handle_or_crash, take_dead_letter);
        run_for(9000);
        ck_assert_int_eq(count_running(), 8);
        kill_process();
    }
    for (int i = 0; i < N; i++)
        ck_assert(stored[i].past.crashes == 0 && stored[i].mark != LII_MARK_ALONE);
}
END_TEST

START_TEST(test_many_kills_cost_half_a_minute_at_most)
{
    culprit = NOBODY;
    handler_ms = 2000;
    for (int i = 0; i < N; i++)
        stored[i].past.interruptions = 9;
    start_process(handle_or_crash, take_dead_letter);
    run_for(36000);
    ck_assert_int_eq(count_running(), 8);
    kill_process();
}
END_TEST

static int n_other_runs;

static int32_t handle_other(li_invocation *invocation, const li_batch_record *record, void *user)
{
    (void)record, (void)user;
    for (int i = 0; i < N; i++)
        if (stored[i].mark == LII_MARK_ALONE)
            ck_abort_msg("another consumer runs beside the suspect %d", i);
    n_other_runs++;
    li_invocation_simulate(invocation, 100 * LI_MS_NS);
    return LI_DONE;
}

START_TEST(test_other_consumers_wait_for_a_suspect)
{
    culprit = NOBODY;
    handler_ms = 500;
    stored[3].mark = LII_MARK_ALONE;
    start_process(handle_or_crash, NULL);
    for (int i = 0; i < 200; i++)
        send_record(i);
    consume_with(handle_other);
    run_for(10000);
    check_contains(log_text, "record 3 of model runs alone");
    ck_assert_int_eq(n_other_runs, 200);
    ck_assert_int_eq(count_left(), 0);
    end();
}
END_TEST

START_TEST(test_suspects_run_in_poll_mode)
{
    li_invocation *invocation;

    has_died = 1;
    stored[3].mark = LII_MARK_ALONE;
    stored[4].mark = LII_MARK_RUNS;
    start_process(NULL, NULL);
    for (int i = 0; i < 500 && count_left() > 0; i++) {
        if (li_next(w.engine, "model", LI_Z, 0, &invocation) == LI_OK && invocation) {
            li_batch_respond(invocation);
        }
        run_for(10);
    }
    check_contains(log_text, "record 3 of model runs alone");
    ck_assert_int_eq(count_left(), 0);
    end();
}
END_TEST

/* 20 is RabbitMQ's delivery limit. */
START_TEST(test_a_queue_names_the_culprit_and_saves_its_neighbors)
{
    batch_size = _i ? 10 : 0;
    is_queue = 1;
    culprit = CULPRIT;
    handler_ms = 10;
    for (int i = 0; i < 20; i++) {
        start_process(handle_or_crash, take_dead_letter);
        for (int k = 0; k < i; k++) /* each virtual engine has the same seed */
            lii_engine_random(w.engine);
        run_for(20000);
        kill_process();
    }
    check_contains(last_log, "record 21 of model runs alone");
    for (int i = 0; i < N; i++)
        ck_assert(i == CULPRIT || stored[i].past.interruptions < 15);
    ck_assert_int_eq(records[CULPRIT].n_dead, 0);
}
END_TEST

/* A classic queue has only a flag, so each redelivery looks like the first. */
static void start_with_redeliveries(void)
{
    is_queue = 1;
    for (int i = 0; i < N; i++) {
        stored[i].past.interruptions = 0;
        stored[i].mark = LII_MARK_RUNS;
    }
    start_process(handle_or_crash, NULL);
    log_text[0] = '\0'; /* it has a warning about the virtual clock */
    run_for(20000);
}

static int count_warnings(const char *text)
{
    int n = 0;

    for (const char *at = text; (at = strstr(at, "(warning)")) != NULL; at++)
        n++;
    return n;
}

START_TEST(test_a_deployment_warns_of_only_three_messages)
{
    culprit = NOBODY;
    handler_ms = 100;
    start_with_redeliveries();
    ck_assert_int_eq(count_left(), 0);
    ck_assert_int_eq(count_warnings(log_text), 3);
    end();
}
END_TEST

START_TEST(test_batches_resume_after_a_round_of_suspects)
{
    culprit = NOBODY;
    handler_ms = 1000;
    batch_size = 20;
    flags = _i ? LI_CONSUME_IN_ORDER : 0;
    start_with_redeliveries();
    check_contains(log_text, "record 0 of model runs alone");
    ck_assert_int_eq(count_left(), 0);
    ck_assert_uint_eq(largest_index, batch_size - 1);
    end();
}
END_TEST

START_TEST(test_a_queue_without_counts_names_the_culprit_at_the_third_start)
{
    culprit = CULPRIT;
    handler_ms = 10;
    for (int start = 2; start <= 3; start++) {
        start_with_redeliveries();
        kill_process();
    }
    check_contains(last_log, "record 21 of model runs alone");
    ck_assert_int_eq(count_warnings(last_log), 1);
}
END_TEST

/* 1: the pause interrupts a round of suspects, which stay suspects. */
START_TEST(test_a_pause_makes_no_suspects)
{
    is_queue = 1;
    culprit = NOBODY;
    handler_ms = 100;
    stored[0].mark = _i ? LII_MARK_RUNS : LII_MARK_NONE;
    start_process(handle_or_crash, NULL);
    run_for(50);
    MUST(li_function_pause(w.engine, "model", LI_Z, &why));
    run_for(500);
    ck_assert_int_gt(count_left(), 0);
    for (int i = 0; i < N; i++) {
        unstored[i].is_finished = stored[i].is_finished;
        unstored[i].past.interruptions = 1;
    }
    n_fetched = 0;
    MUST(li_function_resume(w.engine, "model", LI_Z, &why));
    run_for(20000);
    ck_assert_int_eq(count_left(), 0);
    ck_assert_int_eq(strstr(log_text, "runs alone") != NULL, _i);
    end();
}
END_TEST

START_TEST(test_restarts_during_an_outage_use_up_no_attempts)
{
    for (int i = 0; i < N; i++)
        records[i] = (sent){ .key = NO_KEY, .n_failures = ALWAYS };
    for (int i = 0; i < 12; i++) {
        start_process(handle, take_dead_letter);
        run_for(500);
        end();
    }
    ck_assert_int_eq(count_left(), N);
}
END_TEST

static void forget_all(void)
{
    memset(stored, 0, sizeof stored);
    memset(records, 0, sizeof records);
    is_queue = has_died = 0;
    handler_ms = flags = 0;
    batch_size = largest_index = 0;
}

Suite *suite_consume_crashes(void);
Suite *suite_consume_crashes(void)
{
    Suite *suite = suite_create("consume_crashes");
    TCase *tcase = tcase_create("rules");

    tcase_add_checked_fixture(tcase, forget_all, NULL);
    tcase_add_loop_test(tcase, test_the_fifth_start_condemns_only_the_culprit, 0, 9);
    tcase_add_loop_test(tcase, test_without_a_destination_a_verdict_ends_with_its_process, 0, 2);
    tcase_add_loop_test(tcase, test_other_kills_slow_long_handlers_only_briefly, 0, 2);
    tcase_add_test(tcase, test_other_consumers_wait_for_a_suspect);
    tcase_add_test(tcase, test_suspects_run_in_poll_mode);
    tcase_add_loop_test(tcase, test_a_queue_names_the_culprit_and_saves_its_neighbors, 0, 2);
    tcase_add_loop_test(tcase, test_batches_resume_after_a_round_of_suspects, 0, 2);
    tcase_add_test(tcase, test_a_deployment_warns_of_only_three_messages);
    tcase_add_test(tcase, test_a_queue_without_counts_names_the_culprit_at_the_third_start);
    tcase_add_loop_test(tcase, test_a_pause_makes_no_suspects, 0, 2);
    tcase_add_test(tcase, test_restarts_during_an_outage_use_up_no_attempts);
    tcase_add_test(tcase, test_many_kills_cost_half_a_minute_at_most);
    suite_add_tcase(suite, tcase);
    return suite;
}

/* test_mapping_stored.c - mappings that outlive the process: which poll by themselves, and what a program has to give
 * again. */
#define TIMEOUT_MS 30000
#include "support/fixture.h"
#include "support/scarce.h"
#include "support/stored.h"

#include <lambdainvoke/pattern.h>

static world w;
static li_local_queue *queue;
static li_error err;

/* A life on the store, as programs begin: functions and queues are there, and nothing is said of mappings. */
static void live(const li_allocator *allocator)
{
    stored_open(&w, allocator);
    li_error_init(&err, sizeof err);
    w.script.engine = w.engine;
    add_function(w.engine, "f", scripted, &w.script);
    queue = add_queue(w.engine, "in");
}

static void set_up(void)
{
    stored_new();
    live(NULL);
}

static void tear_down(void)
{
    world_free(&w);
    stored_end();
}

static void live_again(void)
{
    world_free(&w);
    live(NULL);
}

static li_mapping_spec of_queue(const char *arn)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    spec.source_arn = li_z(arn);
    spec.function = li_z("f");
    return spec;
}

static void make(const li_mapping_spec *spec, char uuid[40])
{
    li_mapping *mapping = NULL;

    ck_assert_msg(li_mapping_create(w.engine, spec, &mapping, &err) == LI_OK, "%s", err.text);
    snprintf(uuid, 40, "%s", li_mapping_get_uuid(mapping));
}

static li_mapping_info info_of(const char *uuid)
{
    li_mapping_info info;

    memset(&info, 0, sizeof info);
    info.size = sizeof info;
    ck_assert_int_eq(li_mapping_describe(w.engine, uuid, LI_Z, &info), LI_OK);
    return info;
}

static void see(void *user, const li_mapping_info *info)
{
    char *all = user;

    strcat(strcat(all, info->source_arn + strlen(QUEUE)), " ");
}

static void check_list(const char *wanted)
{
    char all[200] = "";

    li_mapping_each(w.engine, see, all);
    ck_assert_str_eq(all, wanted);
}

static void send(void)
{
    ck_assert_int_eq(li_local_queue_send(queue, "{\"a\":1}", LI_Z, NULL, 0, NULL), LI_OK);
}

static int32_t count_row(void *user, li_slice key, li_slice value)
{
    (void)key, (void)value;
    ++*(int *)user;
    return 0;
}

static int n_rows(const char *table)
{
    li_slice name = { table, strlen(table) };
    int n = 0;

    ck_assert_int_eq(stored_now.ops.each(stored_now.store.self, name, count_row, &n), LI_OK);
    return n;
}

static void see_settings(void *user, const char *settings, size_t len)
{
    ck_assert_ptr_nonnull(memmem(settings, len, user, strlen(user)));
}

START_TEST(test_rel_20_gs_27_a_mapping_of_a_queue_polls_again_though_nobody_asks_for_it)
{
    li_mapping_spec spec = of_queue(QUEUE "in");
    char uuid[40];

    spec.batch_size = 3;
    spec.properties = li_z("{\"KMSKeyArn\":\"key\"}");
    make(&spec, uuid);
    send();
    advance_s(&w, 1);
    ck_assert_int_eq(w.script.runs, 1);
    live_again();
    send();
    advance_s(&w, 1);
    ck_assert_int_eq(w.script.runs, 1);
    ck_assert_uint_eq(li_local_queue_count(queue), 0);
    ck_assert_str_eq(info_of(uuid).state, "Enabled");
    ck_assert_str_eq(info_of(uuid).reason, "USER_INITIATED");
    ck_assert_str_eq(info_of(uuid).kind, "sqs");
    ck_assert_uint_eq(info_of(uuid).batch_size, 3);
    ck_assert_int_eq(li_mapping_settings(w.engine, uuid, LI_Z, see_settings, "\"properties\":{\"KMSKeyArn\":\"key\"}"),
                     LI_OK);
}
END_TEST

START_TEST(test_rel_20_a_program_makes_its_mappings_again_in_each_life)
{
    li_mapping_spec spec = of_queue(QUEUE "in");
    char first[40], again[40];

    make(&spec, first);
    live_again();
    if (_i == 1)
        advance_s(&w, 1); /* it polls already */
    spec.batch_size = 5;
    make(&spec, again);
    ck_assert_str_eq(first, again);
    ck_assert_uint_eq(info_of(first).batch_size, 5);
    check_list("in ");
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_E_CONFLICT);
    send();
    advance_s(&w, 1);
    ck_assert_int_eq(w.script.runs, 1);
    live_again();
    ck_assert_uint_eq(info_of(first).batch_size, 5);
    ck_assert_int_eq(n_rows("mapping"), 1);
}
END_TEST

START_TEST(test_rel_20_esm_76_batches_of_a_mapping_count_for_the_limit_when_its_program_makes_it_again)
{
    li_mapping_spec spec = of_queue(QUEUE "in");
    li_metrics m = LI_METRICS_INIT;
    char uuid[40];
    int i;

    spec.batch_size = 1;
    spec.max_concurrency = 2;
    make(&spec, uuid);
    live_again();
    w.script.takes_ms = 1000;
    for (i = 0; i < 8; i++)
        send();
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    make(&spec, uuid);
    ck_assert_int_eq(li_engine_run_until_idle(w.engine, NULL), LI_OK);
    ck_assert_int_eq(li_metrics_get(w.engine, "f", LI_Z, &m), LI_OK);
    ck_assert_uint_eq(m.concurrent_executions, 2);
    advance_s(&w, 10);
    ck_assert_int_eq(w.script.runs, 8);
    ck_assert_uint_eq(info_of(uuid).deleted, 8);
}
END_TEST

/* ESM-39: whether the mapping was made again, or polls by itself. */
START_TEST(test_rel_20_esm_39_a_time_out_is_held_to_the_queue_in_each_life)
{
    li_mapping_spec spec = of_queue(QUEUE "in");
    li_function_spec function = LI_FUNCTION_SPEC_INIT;
    char uuid[40];

    make(&spec, uuid);
    live_again();
    if (_i == 1)
        make(&spec, uuid);
    advance_s(&w, 1);
    function.name = li_z("f");
    function.timeout_ms = 31000;
    ck_assert_int_eq(li_function_update(w.engine, &function, LI_FUNCTION_SET_TIMEOUT, &err), LI_E_INVALID);
    ck_assert_int_eq(err.detail, LI_DETAIL_QUEUE_VISIBILITY);
}
END_TEST

START_TEST(test_rel_20_what_was_disabled_or_removed_stays_so_in_the_next_life)
{
    li_mapping_spec spec = of_queue(QUEUE "in"), other = of_queue(QUEUE "other");
    char uuid[40], removed[40];

    add_queue(w.engine, "other");
    make(&spec, uuid);
    make(&other, removed);
    ck_assert_int_eq(li_mapping_set_enabled(w.engine, uuid, LI_Z, 0, &err), LI_OK);
    ck_assert_int_eq(li_mapping_remove(w.engine, removed, LI_Z, &err), LI_OK);
    live_again();
    check_list("in ");
    make(&spec, uuid);
    send();
    advance_s(&w, 60);
    ck_assert_int_eq(w.script.runs, 0);
    ck_assert_str_eq(info_of(uuid).state, "Disabled");
    ck_assert_int_eq(li_mapping_set_enabled(w.engine, uuid, LI_Z, 1, &err), LI_OK);
    advance_s(&w, 1);
    ck_assert_int_eq(w.script.runs, 1);
    live_again();
    ck_assert_str_eq(info_of(uuid).state, "Enabled");
    ck_assert_int_eq(li_mapping_remove(w.engine, uuid, LI_Z, &err), LI_OK);
    check_list("");
    ck_assert_int_eq(n_rows("mapping"), 0);
}
END_TEST

START_TEST(test_rel_20_a_mapping_waits_for_a_queue_that_is_made_later)
{
    li_mapping_spec spec = of_queue(QUEUE "late");
    li_local_queue *late;
    char uuid[40];

    add_queue(w.engine, "late");
    make(&spec, uuid);
    live_again();
    advance_s(&w, 60);
    ck_assert_str_eq(info_of(uuid).state, "Enabled");
    check_contains(info_of(uuid).reason, "waiting for its source queue");
    late = add_queue(w.engine, "late");
    ck_assert_int_eq(li_local_queue_send(late, "m", 1, NULL, 0, NULL), LI_OK);
    advance_s(&w, 1);
    ck_assert_int_eq(w.script.runs, 1);
    ck_assert_str_eq(info_of(uuid).reason, "USER_INITIATED");
}
END_TEST

START_TEST(test_rel_20_mappings_are_listed_as_they_were_made_in_all_lives)
{
    static const char *const names[] = { "d", "b", "c", "a" };
    char uuid[40], arn[80];
    size_t i;

    for (i = 0; i < 4; i++) {
        li_mapping_spec spec;

        add_queue(w.engine, names[i]);
        if (i == 2) {
            live_again();
            add_queue(w.engine, names[i]);
        }
        snprintf(arn, sizeof arn, QUEUE "%s", names[i]);
        spec = of_queue(arn);
        make(&spec, uuid);
    }
    check_list("d b c a ");
    live_again();
    check_list("d b c a ");
}
END_TEST

START_TEST(test_rel_20_a_stored_mapping_applies_its_filters_after_a_restart)
{
    li_mapping_spec spec = of_queue(QUEUE "in");
    char uuid[40];

    spec.filters = li_z("[{\"body\":{\"a\":[2]}}]");
    make(&spec, uuid);
    live_again();
    ck_assert_int_eq(li_mapping_set_enabled(w.engine, uuid, LI_Z, 1, &err), LI_OK);
    live_again(); /* the rewritten row still has its filters */
    send();
    advance_s(&w, 60);
    ck_assert_int_eq(w.script.runs, 0);
    ck_assert_uint_eq(li_local_queue_count(queue), 0);

    spec.filters = li_z("[{\"eventSource\":[\"aws:sqs\"]}]");
    make(&spec, uuid);
    live_again();
    send();
    advance_s(&w, 60);
    ck_assert_int_eq(w.script.runs, 1);
}
END_TEST

START_TEST(test_rel_20_what_the_store_refuses_has_not_happened)
{
    li_mapping_spec spec = of_queue(QUEUE "in");
    char uuid[40];

    stored_now.writes_left = 0;
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_E_IO);
    check_list("");
    stored_now.writes_left = -1;
    make(&spec, uuid);
    stored_now.writes_left = 0;
    ck_assert_int_eq(li_mapping_set_enabled(w.engine, uuid, LI_Z, 0, &err), LI_E_IO);
    ck_assert_str_eq(info_of(uuid).state, "Enabled");
    ck_assert_int_eq(li_mapping_remove(w.engine, uuid, LI_Z, &err), LI_E_IO);
    send();
    advance_s(&w, 1);
    ck_assert_int_eq(w.script.runs, 1);
    stored_now.writes_left = -1;
}
END_TEST

static int is_unreadable;

static li_status each_that_may_fail(void *self, li_slice table,
                                    int32_t (*each)(void *user, li_slice key, li_slice value), void *user)
{
    if (is_unreadable && table.len == 7 && memcmp(table.ptr, "mapping", 7) == 0)
        return LI_E_IO;
    return stored_now.store.ops->each(self, table, each, user);
}

/* None is made beside those that are there, and they poll when they can be read. */
START_TEST(test_rel_20_mappings_that_cannot_be_read_are_waited_for)
{
    li_mapping_spec spec = of_queue(QUEUE "in");
    char uuid[40];

    make(&spec, uuid);
    world_free(&w);
    stored_now.ops.each = each_that_may_fail;
    is_unreadable = 1;
    live(NULL);
    send();
    advance_s(&w, 10);
    ck_assert_int_eq(li_mapping_create(w.engine, &spec, NULL, &err), LI_E_IO);
    check_contains(err.text, "cannot read the event source mappings from the store:");
    is_unreadable = 0;
    advance_s(&w, 2);
    ck_assert_int_eq(w.script.runs, 1);
    ck_assert_str_eq(info_of(uuid).state, "Enabled");
}
END_TEST

START_TEST(test_rel_20_a_damaged_row_leaves_the_other_mappings_alone)
{
    static const char *const rows[] = { "{", "[]", "{}", "{\"source\":\"" QUEUE "x\",\"function\":7,\"batch_size\":1}",
                                        "{\"source\":\"" QUEUE "x\",\"function\":\"f\",\"batch_size\":0}" };
    li_mapping_spec spec = of_queue(QUEUE "in");
    li_store_change change;
    char uuid[40];

    make(&spec, uuid);
    memset(&change, 0, sizeof change);
    change.table.ptr = "mapping";
    change.table.len = 7;
    change.key.ptr = "0";
    change.key.len = 1;
    change.value.ptr = rows[_i];
    change.value.len = strlen(rows[_i]);
    ck_assert_int_eq(stored_now.ops.write(stored_now.store.self, &change, 1, NULL), LI_OK);
    live_again();
    check_list("in ");
}
END_TEST

/* ---- a source of the program: numbers from 1 on, one a fetch; it keeps the last that is done with */

typedef struct numbers {
    const li_source_host *host;
    int at, n_starts, n_stored;
} numbers;

static li_status numbers_open(void *self, const li_source_host *host, li_error *e)
{
    (void)e;
    ((numbers *)self)->host = host;
    return LI_OK;
}

static li_status numbers_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    (void)self;
    if (max > 0)
        lanes[0].id = li_z("lane");
    *n = 1;
    return LI_OK;
}

static li_status numbers_start(void *self, const li_source_lane *lane, const li_source_position *from)
{
    numbers *s = self;

    (void)lane;
    s->n_starts++;
    if (from->kind == LI_POSITION_STORED) {
        s->n_stored++;
        ck_assert_uint_eq(from->stored.len, sizeof s->at);
        memcpy(&s->at, from->stored.ptr, sizeof s->at); /* any bytes */
    }
    return LI_OK;
}

static li_status numbers_fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    numbers *s = self;

    (void)lane, (void)wait_ms;
    fetch->n = s->at % 3 < 2 ? 1 : 0; /* two of three times */
    if (fetch->n > 0) {
        memset(&fetch->items[0], 0, sizeof fetch->items[0]);
        fetch->items[0].tag = (uint64_t)++s->at;
        fetch->items[0].lease_until_ms = UINT64_MAX;
    }
    return LI_OK;
}

static size_t numbers_size(void *self, const li_item *item)
{
    (void)self, (void)item;
    return 3;
}

static li_status numbers_encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    (void)self, (void)items, (void)n;
    return out->write(out->self, "[1]", 3);
}

static li_status numbers_settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n,
                                int32_t how, uint64_t delay_ms)
{
    const li_source_host *host = ((numbers *)self)->host;
    int last = (int)items[n - 1]->tag, kept = 0;
    size_t len = 0;

    (void)lane, (void)how, (void)delay_ms;
    ck_assert_int_eq(host->position_put(host->host, "lane", 4, (const char *)&last, sizeof last), LI_OK);
    ck_assert_int_eq(host->position_get(host->host, "lane", 4, (char *)&kept, sizeof kept, &len), LI_OK);
    ck_assert_int_eq(kept, last);
    ck_assert_int_eq(host->position_get(host->host, "lane", 4, (char *)&kept, 1, &len), LI_E_TOO_LARGE);
    ck_assert_uint_eq(len, sizeof last);
    ck_assert_int_eq(host->position_get(host->host, "lan", 3, (char *)&kept, sizeof kept, &len), LI_E_NOT_FOUND);
    return LI_OK;
}

static void numbers_release(void *self, li_fetch *fetch)
{
    (void)self, (void)fetch;
}

static void numbers_close(void *self)
{
    (void)self;
}

static const li_source_ops numbers_ops = { sizeof numbers_ops,
                                           1,
                                           0,
                                           "numbers",
                                           numbers_open,
                                           numbers_lanes,
                                           numbers_start,
                                           numbers_fetch,
                                           numbers_size,
                                           numbers_encode,
                                           numbers_settle,
                                           NULL,
                                           NULL,
                                           numbers_release,
                                           NULL,
                                           NULL,
                                           NULL,
                                           numbers_close,
                                           NULL,
                                           NULL,
                                           NULL,
                                           NULL,
                                           NULL,
                                           NULL,
                                           NULL,
                                           NULL };

START_TEST(test_rel_20_esm_25_gs_27_a_source_that_the_program_gives_again_goes_on_where_it_was)
{
    li_mapping_spec spec = of_queue(QUEUE "numbers");
    static numbers first, again, anew; /* until tear_down */
    char uuid[40], other[40];

    spec.source.ops = &numbers_ops;
    spec.source.self = &first;
    spec.batch_size = 1;
    make(&spec, uuid);
    advance_s(&w, 1);
    ck_assert_int_eq(first.at, 2);
    ck_assert_int_eq(first.n_stored, 0);
    ck_assert_int_eq(n_rows("checkpoint"), 1);
    live_again();
    advance_s(&w, 60);
    ck_assert_str_eq(info_of(uuid).kind, "numbers");
    check_contains(info_of(uuid).reason, "the application");
    spec.source.self = &again;
    make(&spec, other);
    ck_assert_str_eq(uuid, other);
    ck_assert_int_eq(again.n_stored, 1);
    ck_assert_int_eq(again.at, 2);
    ck_assert_int_eq(li_mapping_remove(w.engine, uuid, LI_Z, &err), LI_OK);
    advance_s(&w, 1);
    ck_assert_int_eq(n_rows("checkpoint"), 0);
    spec.source.self = &anew;
    make(&spec, other);
    ck_assert_str_ne(uuid, other);
    ck_assert_int_eq(anew.n_starts, 1);
    ck_assert_int_eq(anew.n_stored, 0); /* ESM-25 */
}
END_TEST

START_TEST(test_esm_350_records_of_a_batch_are_settled_in_their_order)
{
    li_mapping_spec spec = of_queue(QUEUE "numbers");
    static numbers first, again; /* until tear_down */
    char uuid[40];

    spec.source.ops = &numbers_ops;
    spec.source.self = &first;
    spec.batch_size = 2;
    make(&spec, uuid);
    advance_s(&w, 1);
    ck_assert_int_eq(first.at, 2);
    live_again();
    spec.source.self = &again;
    make(&spec, uuid);
    ck_assert_int_eq(again.at, 2); /* the last of them is what it keeps */
}
END_TEST

/* ---- memory that ends while the store is read */

START_TEST(test_rel_100_a_mapping_of_the_store_is_there_when_memory_has_come_back)
{
    li_mapping_spec spec = of_queue(QUEUE "in");
    static scarce memory = { -1, 0 };
    static const li_allocator allocator = { &all_but_one_ops, &memory }; /* the last engine is freed by tear_down */
    char uuid[40];
    int64_t k;

    make(&spec, uuid);
    for (k = 0; memory.left < 0; k++) {
        world_free(&w);
        live(&allocator);
        send();
        memory.left = k;
        advance_s(&w, 90);
        ck_assert_int_ge(w.script.runs, 1);
        ck_assert_uint_eq(li_local_queue_count(queue), 0);
        ck_assert_str_eq(info_of(uuid).state, "Enabled");
    }
    ck_assert_int_gt(k, 10);
    memory.left = -1;
}
END_TEST

Suite *suite_mapping_stored(void);
Suite *suite_mapping_stored(void)
{
    Suite *suite = suite_create("mapping_stored");
    TCase *t = tcase_create("stored");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_test(t, test_rel_20_gs_27_a_mapping_of_a_queue_polls_again_though_nobody_asks_for_it);
    tcase_add_loop_test(t, test_rel_20_a_program_makes_its_mappings_again_in_each_life, 0, 2);
    tcase_add_test(t, test_rel_20_esm_76_batches_of_a_mapping_count_for_the_limit_when_its_program_makes_it_again);
    tcase_add_loop_test(t, test_rel_20_esm_39_a_time_out_is_held_to_the_queue_in_each_life, 0, 2);
    tcase_add_test(t, test_rel_20_what_was_disabled_or_removed_stays_so_in_the_next_life);
    tcase_add_test(t, test_rel_20_a_mapping_waits_for_a_queue_that_is_made_later);
    tcase_add_test(t, test_rel_20_mappings_are_listed_as_they_were_made_in_all_lives);
    tcase_add_test(t, test_rel_20_a_stored_mapping_applies_its_filters_after_a_restart);
    tcase_add_test(t, test_rel_20_what_the_store_refuses_has_not_happened);
    tcase_add_test(t, test_rel_20_mappings_that_cannot_be_read_are_waited_for);
    tcase_add_loop_test(t, test_rel_20_a_damaged_row_leaves_the_other_mappings_alone, 0, 5);
    tcase_add_test(t, test_rel_20_esm_25_gs_27_a_source_that_the_program_gives_again_goes_on_where_it_was);
    tcase_add_test(t, test_esm_350_records_of_a_batch_are_settled_in_their_order);
    tcase_add_test(t, test_rel_100_a_mapping_of_the_store_is_there_when_memory_has_come_back);
    suite_add_tcase(suite, t);
    return suite;
}

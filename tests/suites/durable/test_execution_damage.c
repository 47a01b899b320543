/* test_execution_damage.c - what may befall executions between two lives of an engine: damaged rows set theirs aside
 * and no other, and a clock that was set back ends none before its time. */
#include <lambdainvoke/durable.h>
#include <lambdainvoke/sqlite.h>
#include <lambdainvoke/testing.h>

#include "durable/live.h"
#include "engine/extend.h"
#include "support/fixture.h"
#include "support/place.h"
#include "support/scarce.h"

static scarce memory = { -1, 0 };
static const li_allocator allocator = { &all_but_one_ops, &memory };
static li_engine *engine;
static li_clock *virtual_clock;
static li_error err;

static int32_t nap(li_invocation *invocation, void *environment, void *user)
{
    int32_t r = li_durable_wait(li_durable_of(invocation), "nap", 5 * LI_SECOND_NS);

    (void)environment;
    (void)user;
    if (r == LI_DONE)
        li_invocation_respond(invocation, "1", 1);
    return r;
}

static void open_with(li_engine_options *o)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    o->clock = virtual_clock;
    o->allocator = &allocator;
    ck_assert_msg(li_engine_new(&engine, o, &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_durable_add(engine, &err), LI_OK);
    spec.name = li_z("f");
    spec.handler = nap;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, &err), LI_OK);
}

static void open_life_in(int32_t has_file)
{
    li_engine_options o = LI_ENGINE_OPTIONS_INIT;

    if (has_file)
        ck_assert_int_eq(open_file(here.n, &o.queue, &o.store, &err), LI_OK);
    open_with(&o);
}

static void open_life(void)
{
    open_life_in(1);
}

static void set_up(void)
{
    set_up_place();
    li_error_init(&err, sizeof err);
    ck_assert_int_eq(li_clock_virtual_new(NULL, NULL, &virtual_clock), LI_OK);
    open_life();
}

static void tear_down(void)
{
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    li_clock_free(virtual_clock);
    tear_down_place();
}

static void start_with(const char *input, char arn[LI_DURABLE_ARN_SIZE])
{
    ck_assert_msg(li_durable_start(engine, "f", LI_Z, input, strlen(input), NULL, arn, &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
}

static void start(char arn[LI_DURABLE_ARN_SIZE])
{
    start_with("1", arn);
}

/* The first row of an execution's events; no value: it is gone. */
static void damage(const char *arn, li_slice value)
{
    char table[60];
    li_store_change change;

    memset(&change, 0, sizeof change);
    snprintf(table, sizeof table, "durable-%s", strrchr(arn, '/') + 1);
    change.table = (li_slice){ table, strlen(table) };
    change.key = (li_slice){ "\0\0\0\0", 4 };
    change.value = value;
    change.is_removal = !value.ptr;
    ck_assert_int_eq(lii_store_write(engine, &change, 1, &err), LI_OK);
}

/* What a list shows of it, and its events when they are few. */
static void damage_head(const char *arn, li_slice value)
{
    li_store_change change;
    li_id id;

    memset(&change, 0, sizeof change);
    ck_assert_int_eq(li_id_parse(strrchr(arn, '/') + 1, LI_Z, &id), LI_OK);
    change.table = (li_slice){ "durable", 7 };
    change.key = (li_slice){ (const char *)id.bytes, sizeof id.bytes };
    change.value = value;
    ck_assert_int_eq(lii_store_write(engine, &change, 1, &err), LI_OK);
}

static void note_status(void *user, const li_durable_info *info)
{
    *(int32_t *)user = info->status;
}

static int32_t status_of(const char *arn)
{
    int32_t status = 0;

    ck_assert_int_eq(li_durable_get(engine, arn, LI_Z, note_status, &status, &err), LI_OK);
    return status;
}

static int32_t count_row(void *user, li_slice key, li_slice value)
{
    (void)key, (void)value;
    ++*(int *)user;
    return 0;
}

static int count_rows(const char *table)
{
    int n = 0;

    ck_assert_int_eq(lii_store_each(engine, (li_slice){ table, strlen(table) }, count_row, &n), LI_OK);
    return n;
}

START_TEST(test_dur_111_a_damaged_row_sets_its_execution_aside_and_no_other)
{
    const li_slice values[] = {
        { "", 0 }, { "rubbish", 7 }, { "\x0A\x01\x01\x01\x01\x01\x01\x01\x01\xFF\xFF\x7F", 12 }, { NULL, 0 }
    };
    char damaged[LI_DURABLE_ARN_SIZE], whole[LI_DURABLE_ARN_SIZE], input[600];
    int32_t status = 0;

    snprintf(input, sizeof input, "\"%0500d\"", 7);
    start_with(_i < 4 ? input : "1", damaged); /* a long first event has a row of its own */
    start(whole);
    if (_i < 4)
        damage(damaged, values[_i]);
    else
        damage_head(damaged, values[_i - 4]);
    ck_assert_int_eq(li_durable_get(engine, damaged, LI_Z, note_status, &status, &err), LI_E_CORRUPT);
    ck_assert_int_eq(li_durable_stop(engine, damaged, LI_Z, li_z(NULL), &err), LI_E_CORRUPT);
    ck_assert_int_eq(li_durable_pause(engine, damaged, LI_Z, NULL, &err), LI_E_CORRUPT);
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(li_durable_get(engine, whole, LI_Z, note_status, &status, &err), LI_OK);
    ck_assert_int_eq(status, LI_DURABLE_SUCCEEDED);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    open_life(); /* the next life is not kept from its start either */
    start(whole);
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(li_durable_get(engine, whole, LI_Z, note_status, &status, &err), LI_OK);
    ck_assert_int_eq(status, LI_DURABLE_SUCCEEDED);
    check_conservation(engine);
}
END_TEST

typedef struct split {
    lii_buf head, events;
} split;

static void take_apart(void *user, const char *data, size_t len)
{
    split *s = user;
    li_durable_event e;

    ck_assert_int_eq(lii_event_row_read((li_slice){ data, len }, &e), 0);
    ck_assert_ptr_nonnull(e.payload.ptr);
    lii_buf_add(&s->events, e.payload.ptr, e.payload.len);
    e.payload.ptr = NULL;
    lii_event_row_write(&s->head, &e);
}

START_TEST(test_dur_111_an_execution_whose_events_stand_beside_its_head_goes_on)
{
    char arn[LI_DURABLE_ARN_SIZE];
    int32_t status = 0;
    li_slice key;
    li_id id;
    split s;

    lii_buf_init(&s.head, &allocator);
    lii_buf_init(&s.events, &allocator);
    start(arn);
    ck_assert_int_eq(li_id_parse(strrchr(arn, '/') + 1, LI_Z, &id), LI_OK);
    key = (li_slice){ (const char *)id.bytes, sizeof id.bytes };
    ck_assert_int_eq(lii_store_get(engine, (li_slice){ "durable", 7 }, key, take_apart, &s), LI_OK);
    damage_head(arn, (li_slice){ s.head.data, s.head.len }); /* as builds before 0.2 had them */
    damage(arn, (li_slice){ s.events.data, s.events.len });
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    open_life();
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(li_durable_get(engine, arn, LI_Z, note_status, &status, &err), LI_OK);
    ck_assert_int_eq(status, LI_DURABLE_SUCCEEDED);
    check_conservation(engine);
    lii_buf_fini(&s.head);
    lii_buf_fini(&s.events);
}
END_TEST

START_TEST(test_dur_96_an_execution_is_removed_when_its_event_has_left_the_queue)
{
    li_durable_metrics m = LI_DURABLE_METRICS_INIT;
    char arn[LI_DURABLE_ARN_SIZE];

    if (_i) /* as if many events had come since */
        ck_assert_int_eq(li_config_set(engine, "outcomes.events", 0, &err), LI_OK);
    start(arn);
    ck_assert_int_eq(li_durable_stop(engine, arn, LI_Z, li_z(NULL), &err), LI_OK);
    if (li_durable_remove(engine, arn, LI_Z, &err) != LI_OK) {
        ck_assert_int_eq(err.status, LI_E_STATE);
        ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
        ck_assert_msg(li_durable_remove(engine, arn, LI_Z, &err) == LI_OK, "%s", err.text);
    }
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(li_durable_metrics_get(engine, &m), LI_OK);
    ck_assert_uint_eq(m.started, 1); /* and it did not begin again */
    ck_assert_uint_eq(m.running, 0);
    check_conservation(engine);
}
END_TEST

START_TEST(test_dur_96_an_execution_that_was_stopped_in_a_pause_of_its_function_does_not_begin_again)
{
    li_durable_metrics m = LI_DURABLE_METRICS_INIT;
    char arn[LI_DURABLE_ARN_SIZE], next[LI_DURABLE_ARN_SIZE];

    start(arn);
    ck_assert_int_eq(li_function_pause(engine, "f", LI_Z, &err), LI_OK);
    ck_assert_int_eq(li_durable_stop(engine, arn, LI_Z, li_z(NULL), &err), LI_OK);
    li_clock_advance(virtual_clock, 30 * 86400 * LI_SECOND_NS, NULL);
    start(next); /* those whose retention is over are forgotten now */
    ck_assert_int_eq(li_function_resume(engine, "f", LI_Z, &err), LI_OK);
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(li_durable_metrics_get(engine, &m), LI_OK);
    ck_assert_uint_eq(m.started, 2);
    ck_assert_uint_eq(m.running, 0);
    li_clock_advance(virtual_clock, 86400 * LI_SECOND_NS, NULL);
    start(next);
    ck_assert_int_eq(count_rows("durable"), 2); /* of the last two */
    check_conservation(engine);
}
END_TEST

static void count_told(void *user, const li_durable_info *info)
{
    (void)info;
    ++*(int *)user;
}

/* What a turn asks for does not take the time of that. */
START_TEST(test_dur_96_who_looks_at_one_waits_for_no_other_to_be_forgotten)
{
    char over[LI_DURABLE_ARN_SIZE], arn[LI_DURABLE_ARN_SIZE];
    int n = 0;

    start(over);
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    start(arn);
    li_clock_advance(virtual_clock, (14 * 86400 - 4) * LI_SECOND_NS, NULL);
    ck_assert_int_eq(status_of(arn), LI_DURABLE_SUCCEEDED);
    ck_assert_int_eq(li_durable_get(engine, over, LI_Z, count_told, &n, &err), LI_E_NOT_FOUND);
    ck_assert_int_eq(li_durable_each(engine, NULL, 0, 0, count_told, &n, &err), LI_OK);
    ck_assert_int_eq(n, 1);
    ck_assert_int_eq(count_rows("durable"), 2);
    start(over); /* the first is forgotten now */
    ck_assert_int_eq(count_rows("durable"), 2);
}
END_TEST

static void keep_row(void *user, const char *data, size_t len)
{
    lii_buf_add(user, data, len);
}

/* As many as are written here, with the rows of one that has ended; those that are made come first in the store. */
static void write_ended(size_t n)
{
    li_store_change changes[200];
    char arn[LI_DURABLE_ARN_SIZE];
    li_id ids[200];
    lii_buf row;
    size_t i;

    lii_buf_init(&row, &allocator);
    start(arn);
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(li_id_parse(strrchr(arn, '/') + 1, LI_Z, &ids[0]), LI_OK);
    ck_assert_int_eq(lii_store_get(engine, (li_slice){ "durable", 7 },
                                   (li_slice){ (const char *)ids[0].bytes, sizeof ids[0] }, keep_row, &row),
                     LI_OK);
    memset(changes, 0, sizeof changes);
    for (i = 0; i < n; i++) {
        ids[i] = ids[0];
        ids[i].bytes[0] = i ? 0 : ids[0].bytes[0];
        ids[i].bytes[15] = (uint8_t)(ids[0].bytes[15] + i);
        changes[i].table = (li_slice){ "durable", 7 };
        changes[i].key = (li_slice){ (const char *)ids[i].bytes, sizeof ids[i] };
        changes[i].value = (li_slice){ row.data, row.len };
    }
    ck_assert_int_eq(lii_store_write(engine, changes, n, &err), LI_OK);
    lii_buf_fini(&row);
}

START_TEST(test_dur_96_of_many_that_are_over_a_hundred_are_forgotten_at_once)
{
    char arn[LI_DURABLE_ARN_SIZE];

    write_ended(110);
    ck_assert_int_eq(count_rows("durable"), 110);
    li_clock_advance(virtual_clock, 15 * 86400 * LI_SECOND_NS, NULL);
    start(arn);
    ck_assert_int_eq(count_rows("durable"), 11);
    start(arn);
    ck_assert_int_eq(count_rows("durable"), 12);
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    start(arn);
    ck_assert_int_eq(count_rows("durable"), 3);
}
END_TEST

START_TEST(test_dur_96_many_executions_of_a_paused_function_hold_up_no_other)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    int n = 0;

    write_ended(110);
    spec.name = li_z("other");
    spec.handler = nap;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, &err), LI_OK);
    ck_assert_int_eq(li_durable_start(engine, "other", LI_Z, "1", 1, NULL, NULL, &err), LI_OK);
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(li_function_pause(engine, "f", LI_Z, &err), LI_OK);
    ck_assert_int_eq(count_rows("durable"), 111);
    li_clock_advance(virtual_clock, 15 * 86400 * LI_SECOND_NS, NULL);
    for (n = 0; n < 3; n++) {
        ck_assert_int_eq(li_durable_start(engine, "other", LI_Z, "1", 1, NULL, NULL, &err), LI_OK);
        li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    }
    ck_assert_int_eq(count_rows("durable"), 113); /* those of f, and the last three */
    ck_assert_int_eq(li_function_resume(engine, "f", LI_Z, &err), LI_OK);
}
END_TEST

static void note_arn(void *user, const li_durable_info *info)
{
    snprintf(user, LI_DURABLE_ARN_SIZE, "%.*s", (int)info->arn.len, info->arn.ptr);
}

static li_queue file_queue;

/* Somebody else stops the execution, and would remove it, before its event is in the queue. */
static li_status put_late(void *self, const li_queue_event *events, size_t n, li_queue_done done, void *user,
                          li_error *why)
{
    char arn[LI_DURABLE_ARN_SIZE];

    ck_assert_int_eq(li_durable_each(engine, NULL, 0, 0, note_arn, arn, &err), LI_OK);
    ck_assert_int_eq(li_durable_stop(engine, arn, LI_Z, li_z(NULL), &err), LI_OK);
    ck_assert_int_eq(li_durable_remove(engine, arn, LI_Z, &err), LI_E_STATE);
    return file_queue.ops->put(self, events, n, done, user, why);
}

START_TEST(test_dur_96_an_execution_is_not_removed_before_its_event_is_in_the_queue)
{
    li_engine_options o = LI_ENGINE_OPTIONS_INIT;
    li_durable_metrics m = LI_DURABLE_METRICS_INIT;
    char arn[LI_DURABLE_ARN_SIZE];
    li_queue_ops late;

    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    ck_assert_int_eq(open_file(here.n, &file_queue, &o.store, &err), LI_OK);
    late = *file_queue.ops;
    late.put = put_late;
    o.queue = (li_queue){ &late, file_queue.self };
    open_with(&o);
    ck_assert_int_eq(li_config_set(engine, "outcomes.events", 0, &err), LI_OK);
    start(arn);
    ck_assert_int_eq(li_durable_metrics_get(engine, &m), LI_OK);
    ck_assert_uint_eq(m.started, 1);
    ck_assert_uint_eq(m.running, 0);
    ck_assert_msg(li_durable_remove(engine, arn, LI_Z, &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    open_life();
}
END_TEST

START_TEST(test_dur_81_an_execution_that_is_looked_for_while_it_begins_is_one)
{
    li_durable_options o = LI_DURABLE_OPTIONS_INIT;
    lii_durables *r = lii_durables_get(engine);
    lii_live *looks, *first, *second;
    li_status status;
    lii_head head;
    li_id id;

    memset(&head, 0, sizeof head);
    lii_engine_new_id(engine, &id);
    /* somebody has its ARN from the history of whoever invokes it, and has not found it */
    looks = lii_live_new(r, &id, &head);
    pthread_mutex_unlock(&looks->lock);
    ck_assert_msg(lii_durable_begin(r, &id, "", lii_slice("f", 1), lii_slice("1", 1), &o, NULL, &err) == LI_OK, "%s",
                  err.text);
    first = lii_live_open(r, &id, &status);
    pthread_mutex_unlock(&first->lock);
    lii_live_release(looks);
    second = lii_live_open(r, &id, &status);
    ck_assert_ptr_eq(first, second);
    lii_live_close(second);
    lii_live_release(first);
}
END_TEST

static int32_t calls_f(li_invocation *invocation, void *environment, void *user)
{
    (void)environment, (void)user;
    return li_durable_invoke(li_durable_of(invocation), "f", "f", li_z("1"), NULL);
}

static void add_caller(void)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z("caller");
    spec.handler = calls_f;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, &err), LI_OK);
}

START_TEST(test_dur_84_a_durable_function_whose_rows_are_damaged_is_not_invoked_again)
{
    li_durable_metrics m = LI_DURABLE_METRICS_INIT;
    char arn[LI_DURABLE_ARN_SIZE], called[LI_DURABLE_ARN_SIZE];

    add_caller();
    ck_assert_int_eq(li_durable_start(engine, "caller", LI_Z, "1", 1, NULL, arn, &err), LI_OK);
    ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
    ck_assert_int_eq(li_durable_each(engine, "f", 1, 0, note_arn, called, &err), LI_OK);
    damage_head(called, (li_slice){ "rubbish", 7 });
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    open_life();
    add_caller();
    li_clock_advance(virtual_clock, 60 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(li_durable_metrics_get(engine, &m), LI_OK);
    ck_assert_uint_eq(m.started, 0);
    ck_assert_int_eq(status_of(arn), LI_DURABLE_FAILED);
}
END_TEST

/* ---- a disk that refuses the event of a new execution, and then what takes its row back */

static li_store disk;
static int n_refused;  /* writes that are refused, after the next that is not */
static int keeps_rows; /* refuses to remove any */

static li_status refusing_write(void *self, const li_store_change *changes, size_t n, li_error *why)
{
    if (n_refused > 0 && changes[0].table.len == 7 && memcmp(changes[0].table.ptr, "durable", 7) == 0 &&
        changes[0].value.len > 0 && changes[0].value.ptr[0] != LI_DURABLE_RUNNING && n_refused--)
        return LI_E_NOSPC;
    return keeps_rows && changes[0].is_removal ? LI_E_NOSPC : disk.ops->write(self, changes, n, why);
}

/* A life on that disk, whose queue refuses the next event. */
static li_faulty *open_refusing(void)
{
    static li_store_ops refusing;
    li_engine_options o = LI_ENGINE_OPTIONS_INIT;
    li_fault_rule rule = LI_FAULT_RULE_INIT;
    li_faulty *faulty;
    li_queue queue;

    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    ck_assert_int_eq(li_faulty_new(1, &faulty), LI_OK);
    ck_assert_int_eq(open_file(here.n, &queue, &disk, &err), LI_OK);
    ck_assert_int_eq(li_faulty_queue(faulty, &queue, &o.queue), LI_OK);
    refusing = *disk.ops;
    refusing.write = refusing_write;
    o.store = (li_store){ &refusing, disk.self };
    open_with(&o);
    ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
    rule.method = li_z("put");
    rule.status = LI_E_NOSPC;
    ck_assert_int_eq(li_faulty_add(faulty, &rule), LI_OK);
    return faulty;
}

START_TEST(test_dur_112_an_execution_whose_event_is_refused_is_taken_back_when_the_disk_lets_it)
{
    li_durable_options named = LI_DURABLE_OPTIONS_INIT;
    li_durable_metrics m = LI_DURABLE_METRICS_INIT;
    li_faulty *faulty = open_refusing();
    char arn[LI_DURABLE_ARN_SIZE];

    named.name = li_z("order-17");
    n_refused = 3; /* at once, when the name is asked for, and by time */
    ck_assert_int_eq(li_durable_start(engine, "f", LI_Z, "1", 1, &named, NULL, &err), LI_E_NOSPC);
    ck_assert_int_eq(n_refused, 2);
    ck_assert_int_eq(li_durable_start(engine, "f", LI_Z, "1", 1, &named, NULL, &err), LI_E_NOSPC);
    li_clock_advance(virtual_clock, 60 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(n_refused, 0);
    ck_assert_int_eq(li_durable_metrics_get(engine, &m), LI_OK);
    ck_assert_uint_eq(m.running, 0);
    ck_assert_msg(li_durable_start(engine, "f", LI_Z, "2", 1, &named, arn, &err) == LI_OK, "%s", err.text);
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(status_of(arn), LI_DURABLE_SUCCEEDED);
    check_conservation(engine);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    li_faulty_free(faulty);
    open_life();
}
END_TEST

START_TEST(test_dur_6_an_execution_that_was_refused_before_a_crash_leaves_its_name_free)
{
    li_durable_options named = LI_DURABLE_OPTIONS_INIT;
    li_faulty *faulty = open_refusing();
    char arn[LI_DURABLE_ARN_SIZE];

    named.name = li_z("order-17");
    keeps_rows = 1; /* until the end of this life */
    ck_assert_int_eq(li_durable_start(engine, "f", LI_Z, "1", 1, &named, NULL, &err), LI_E_NOSPC);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    li_faulty_free(faulty);
    keeps_rows = 0;
    open_life();
    ck_assert_msg(li_durable_start(engine, "f", LI_Z, "1", 1, &named, arn, &err) == LI_OK, "%s", err.text);
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(status_of(arn), LI_DURABLE_SUCCEEDED);
}
END_TEST

/* Whoever began it was told that nobody knows whether its event is there, and asks again. */
START_TEST(test_dur_6_who_asks_for_an_execution_that_began_after_all_is_told_its_end)
{
    li_durable_options named = LI_DURABLE_OPTIONS_INIT;
    li_faulty *faulty = open_refusing();
    li_fault_rule rule = LI_FAULT_RULE_INIT;
    char arn[LI_DURABLE_ARN_SIZE];
    int n_ended = 0;

    li_faulty_clear(faulty);
    rule.method = li_z("put");
    rule.action = LI_FAULTY_UNKNOWN;
    rule.status = LI_E_UNKNOWN;
    ck_assert_int_eq(li_faulty_add(faulty, &rule), LI_OK);
    named.name = li_z("order-17");
    n_refused = 1; /* it is to be taken back a second later */
    ck_assert_int_eq(li_durable_start(engine, "f", LI_Z, "1", 1, &named, NULL, &err), LI_E_UNKNOWN);
    ck_assert_int_eq(n_refused, 0);
    ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
    named.ended = count_told;
    named.user = &n_ended;
    ck_assert_msg(li_durable_start(engine, "f", LI_Z, "1", 1, &named, arn, &err) == LI_OK, "%s", err.text);
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(status_of(arn), LI_DURABLE_SUCCEEDED);
    ck_assert_int_eq(n_ended, 1);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    li_faulty_free(faulty);
    open_life();
}
END_TEST

START_TEST(test_dur_95_an_execution_that_is_paused_before_it_is_taken_back_goes_on)
{
    li_faulty *faulty = open_refusing();
    char arn[LI_DURABLE_ARN_SIZE];

    n_refused = 1;
    ck_assert_int_eq(li_durable_start(engine, "f", LI_Z, "1", 1, NULL, arn, &err), LI_E_NOSPC);
    ck_assert_int_eq(n_refused, 0);
    ck_assert_msg(li_durable_pause(engine, arn, LI_Z, NULL, &err) == LI_OK, "%s", err.text);
    li_clock_advance(virtual_clock, 2 * LI_SECOND_NS, NULL);
    ck_assert_msg(li_durable_resume(engine, arn, LI_Z, NULL, &err) == LI_OK, "%s", err.text);
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(status_of(arn), LI_DURABLE_SUCCEEDED);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    li_faulty_free(faulty);
    open_life();
}
END_TEST

START_TEST(test_dur_84_a_durable_function_that_was_refused_before_a_crash_is_invoked_after_it)
{
    li_faulty *faulty = open_refusing();
    li_fault_rule rule = LI_FAULT_RULE_INIT;
    char arn[LI_DURABLE_ARN_SIZE];

    add_caller();
    li_faulty_clear(faulty);
    ck_assert_int_eq(li_durable_start(engine, "caller", LI_Z, "1", 1, NULL, arn, &err), LI_OK);
    rule.method = li_z("put");
    rule.status = LI_E_NOSPC;
    ck_assert_int_eq(li_faulty_add(faulty, &rule), LI_OK);
    keeps_rows = 1; /* until the end of this life */
    ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
    ck_assert_uint_eq(li_faulty_fired(faulty, "put"), 1);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    li_faulty_free(faulty);
    keeps_rows = 0;
    open_life();
    add_caller();
    li_clock_advance(virtual_clock, 30 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(status_of(arn), LI_DURABLE_SUCCEEDED);
}
END_TEST

/* A host writes the end of an execution and dies; the event comes to another one. */
START_TEST(test_dur_81_who_gets_the_event_of_an_execution_that_has_ended_tells_its_end)
{
    li_durable_event e = LII_EVENT_INIT;
    char arn[LI_DURABLE_ARN_SIZE], called[LI_DURABLE_ARN_SIZE];
    li_status status;
    lii_live *l;
    li_id id;

    add_caller();
    ck_assert_int_eq(li_durable_start(engine, "caller", LI_Z, "1", 1, NULL, arn, &err), LI_OK);
    ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
    ck_assert_int_eq(li_durable_each(engine, "f", 1, 0, note_arn, called, &err), LI_OK);
    ck_assert_int_eq(li_id_parse(strrchr(called, '/') + 1, LI_Z, &id), LI_OK);
    ck_assert_ptr_nonnull(l = lii_live_open(lii_durables_get(engine), &id, &status));
    e.kind = LI_DURABLE_EXECUTION_SUCCEEDED;
    e.time_ms = li_engine_now_ms(engine);
    e.payload = lii_slice("1", 1);
    ck_assert_int_eq(lii_live_add(l, &e, &err), LI_OK);
    lii_live_close(l);
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(status_of(arn), LI_DURABLE_SUCCEEDED);
}
END_TEST

/* Its function answers when it is told that its time is over. */
static int32_t ready(void *self, li_init *init, void **environment)
{
    (void)self, (void)init, (void)environment;
    return LI_DONE;
}

static int32_t goes_pending(void *self, li_invocation *invocation, void *environment)
{
    (void)self, (void)environment;
    ck_assert_ptr_nonnull(li_durable_of(invocation));
    return LI_PENDING;
}

static void gives_in(void *self, li_invocation *invocation, void *environment)
{
    (void)self, (void)environment;
    li_invocation_fail(invocation, "Cancelled", "");
}

static void retires(void *self, void *environment, int32_t reason)
{
    (void)self, (void)environment, (void)reason;
}

START_TEST(test_dur_111_an_execution_whose_turn_timed_out_rests_in_its_store)
{
    static const li_executor_ops ops = { sizeof ops, 1, 0, "late", ready, goes_pending, gives_in, retires, NULL, NULL };
    const li_executor late = { &ops, NULL };
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    char arn[LI_DURABLE_ARN_SIZE];
    int32_t status = 0;

    spec.name = li_z("late");
    spec.binding = li_z("late:f");
    spec.flags = LI_FUNCTION_DURABLE;
    spec.timeout_ms = 1000;
    ck_assert_int_eq(li_executor_register(engine, "late", LI_Z, &late, &err), LI_OK);
    ck_assert_int_eq(li_function_create(engine, &spec, NULL, &err), LI_OK);
    ck_assert_int_eq(li_durable_start(engine, "late", LI_Z, "1", 1, NULL, arn, &err), LI_OK);
    li_clock_advance(virtual_clock, 1500 * LI_MS_NS, NULL);
    damage(arn, (li_slice){ "rubbish", 7 }); /* read there, and not in memory */
    ck_assert_int_eq(li_durable_get(engine, arn, LI_Z, note_status, &status, &err), LI_E_CORRUPT);
}
END_TEST

static int32_t cannot_load(li_init *init, void *user, void **environment)
{
    (void)user, (void)environment;
    li_init_fail(init, "Runtime.ImportModuleError", "No module named 'app'");
    return LI_FAILED;
}

START_TEST(test_dur_114_an_execution_whose_function_cannot_be_loaded_rests_in_its_store)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    char arn[LI_DURABLE_ARN_SIZE];
    int32_t status = 0;

    spec.name = li_z("lost");
    spec.handler = nap;
    spec.init = cannot_load;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, &err), LI_OK);
    ck_assert_int_eq(li_durable_start(engine, "lost", LI_Z, "1", 1, NULL, arn, &err), LI_OK);
    ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
    damage(arn, (li_slice){ "rubbish", 7 }); /* read there, and not in memory */
    ck_assert_int_eq(li_durable_get(engine, arn, LI_Z, note_status, &status, &err), LI_E_CORRUPT);
}
END_TEST

/* So that nobody looks at each execution. */
START_TEST(test_dur_111_what_an_engine_that_ended_in_order_left_holds_until_something_changes)
{
    char first[LI_DURABLE_ARN_SIZE], second[LI_DURABLE_ARN_SIZE];
    li_durable_metrics m = LI_DURABLE_METRICS_INIT;

    start(first);
    ck_assert_int_eq(count_rows("durable-left"), 0);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    open_life();
    ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
    ck_assert_int_eq(li_durable_metrics_get(engine, &m), LI_OK);
    ck_assert_uint_eq(m.running, 1);
    ck_assert_int_eq(count_rows("durable-left"), 1);
    start(second);
    ck_assert_int_eq(count_rows("durable-left"), 0);
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(status_of(first), LI_DURABLE_SUCCEEDED);
    ck_assert_int_eq(status_of(second), LI_DURABLE_SUCCEEDED);
    check_conservation(engine);
}
END_TEST

START_TEST(test_dur_111_an_event_that_was_taken_away_between_two_lives_is_put_again)
{
    li_engine_options o = LI_ENGINE_OPTIONS_INIT;
    char arn[LI_DURABLE_ARN_SIZE];
    li_id id;

    start(arn);
    ck_assert_int_eq(li_id_parse(strrchr(arn, '/') + 1, LI_Z, &id), LI_OK);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    ck_assert_int_eq(open_file(here.n, &o.queue, &o.store, &err), LI_OK);
    o.clock = virtual_clock;
    ck_assert_int_eq(li_engine_new(&engine, &o, &err), LI_OK); /* which knows nothing of executions */
    ck_assert_msg(li_event_cancel(engine, &id, &err) == LI_OK, "%s", err.text);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    open_life();
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(status_of(arn), LI_DURABLE_SUCCEEDED);
}
END_TEST

START_TEST(test_dur_60_dur_64_a_clock_that_is_set_back_a_day_ends_no_wait_early)
{
    const uint64_t day_ms = 86400000;
    char first[LI_DURABLE_ARN_SIZE], second[LI_DURABLE_ARN_SIZE];

    start(first);
    ck_assert_int_eq(li_clock_set_wall(virtual_clock, li_clock_wall_ms(virtual_clock) - day_ms), LI_OK);
    start(second);
    li_clock_advance(virtual_clock, 4 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(status_of(first), LI_DURABLE_RUNNING);
    li_clock_advance(virtual_clock, LI_SECOND_NS, NULL); /* an engine measures time, and does not ask what day it is */
    ck_assert_int_eq(status_of(first), LI_DURABLE_SUCCEEDED);
    ck_assert_int_eq(status_of(second), LI_DURABLE_SUCCEEDED);
    start(first);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    open_life(); /* its clock is a day behind the one of the life before */
    start(second);
    li_clock_advance(virtual_clock, 5 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(status_of(first), LI_DURABLE_RUNNING);
    ck_assert_int_eq(status_of(second), LI_DURABLE_SUCCEEDED);
    li_clock_advance(virtual_clock, day_ms * LI_MS_NS, NULL);
    ck_assert_int_eq(status_of(first), LI_DURABLE_SUCCEEDED);
    check_conservation(engine);
}
END_TEST

static int n_called;

static int32_t takes_a_while(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    n_called++;
    li_invocation_simulate(invocation, (uint64_t)*(const int *)user * LI_SECOND_NS);
    li_invocation_respond(invocation, "1", 1);
    return LI_DONE;
}

static int32_t calls_two(li_invocation *invocation, void *environment, void *user)
{
    li_durable *d = li_durable_of(invocation);
    int32_t first = li_durable_invoke(d, "first", "soon", li_z("1"), NULL),
            second = li_durable_invoke(d, "second", "late", li_z("1"), NULL);

    (void)environment, (void)user;
    return first == LI_DONE ? second : first;
}

START_TEST(test_dur_80_functions_that_are_invoked_side_by_side_run_once_each)
{
    static const int seconds[] = { 1, 5 };
    static const char *const names[] = { "soon", "late", "two" };
    char arn[LI_DURABLE_ARN_SIZE];
    int i;

    for (i = 0; i < 3; i++) {
        li_function_spec spec = LI_FUNCTION_SPEC_INIT;

        spec.name = li_z(names[i]);
        spec.handler = i < 2 ? takes_a_while : calls_two;
        spec.user = i < 2 ? (void *)(uintptr_t)&seconds[i] : NULL;
        spec.flags = i < 2 ? 0 : LI_FUNCTION_DURABLE;
        spec.timeout_ms = 10000;
        ck_assert_int_eq(li_function_register(engine, &spec, NULL, &err), LI_OK);
    }
    n_called = 0;
    ck_assert_int_eq(li_durable_start(engine, "two", LI_Z, "1", 1, NULL, arn, &err), LI_OK);
    li_clock_advance(virtual_clock, 20 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(status_of(arn), LI_DURABLE_SUCCEEDED);
    ck_assert_int_eq(n_called, 2);
}
END_TEST

/* ---- a store, or a queue, of which one call fails, and the next is served */

enum { GET, EACH, WRITE, TAKE, METHODS };
static int moody_method;
static long n_before; /* calls until it fails; -1: none does, or one has */

static int fails_now(int method)
{
    return method == moody_method && n_before >= 0 && n_before-- == 0;
}

static li_status moody_get(void *self, li_slice table, li_slice key,
                           void (*value)(void *user, const char *data, size_t len), void *user)
{
    return fails_now(GET) ? LI_E_IO : disk.ops->get(self, table, key, value, user);
}

static li_status moody_each(void *self, li_slice table, int32_t (*each)(void *user, li_slice key, li_slice value),
                            void *user)
{
    return fails_now(EACH) ? LI_E_IO : disk.ops->each(self, table, each, user);
}

static li_status moody_write(void *self, const li_store_change *changes, size_t n, li_error *why)
{
    return fails_now(WRITE) ? LI_E_IO : disk.ops->write(self, changes, n, why);
}

static li_status moody_take(void *self, uint32_t lane, const li_id *id, uint64_t until_ms, li_lease *lease)
{
    return fails_now(TAKE) ? LI_E_IO : file_queue.ops->take_id(self, lane, id, until_ms, lease);
}

static int32_t calls_both(li_invocation *invocation, void *environment, void *user)
{
    li_durable *d = li_durable_of(invocation);
    int32_t r = li_durable_invoke(d, "plain", "plain", li_z("1"), NULL);

    (void)environment, (void)user;
    return r == LI_DONE ? li_durable_invoke(d, "durable", "f", li_z("1"), NULL) : r;
}

/* 1: there were fewer calls than that. */
static int runs_with_failing_call(long k)
{
    char arn[LI_DURABLE_ARN_SIZE];
    int is_over;

    ck_assert_int_eq(li_durable_start(engine, "caller", LI_Z, "1", 1, NULL, arn, &err), LI_OK);
    n_before = k;
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    is_over = n_before >= 0;
    n_before = -1;
    li_clock_advance(virtual_clock, 60 * LI_SECOND_NS, NULL);
    ck_assert_msg(status_of(arn) == LI_DURABLE_SUCCEEDED, "method %d, call %ld: %s", moody_method, k,
                  li_durable_status_name(status_of(arn)));
    return is_over;
}

START_TEST(test_dur_84_a_store_that_fails_once_fails_no_execution_and_no_invocation)
{
    static li_store_ops moody;
    static li_queue_ops moody_queue;
    li_engine_options o = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    long k = 0;

    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    ck_assert_int_eq(open_file(here.n, &file_queue, &disk, &err), LI_OK);
    moody_queue = *file_queue.ops;
    moody_queue.take_id = moody_take;
    o.queue = (li_queue){ &moody_queue, file_queue.self };
    moody = *disk.ops;
    moody.get = moody_get;
    moody.each = moody_each;
    moody.write = moody_write;
    moody_method = _i;
    n_before = -1;
    o.store = (li_store){ &moody, disk.self };
    open_with(&o);
    spec.name = li_z("plain");
    spec.handler = echo;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, &err), LI_OK);
    spec.name = li_z("caller");
    spec.handler = calls_both;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, &err), LI_OK);
    while (!runs_with_failing_call(k))
        k++;
    ck_assert_int_gt(k, 0);
}
END_TEST

/* ---- a store that takes nothing for a while */

static int is_down, n_refused_writes;

static li_status resting_write(void *self, const li_store_change *changes, size_t n, li_error *why)
{
    n_refused_writes += is_down;
    return is_down ? LI_E_NOSPC : disk.ops->write(self, changes, n, why);
}

static int32_t fills_the_disk(li_invocation *invocation, void *environment, void *user)
{
    (void)environment, (void)user;
    n_called++;
    is_down = 1;
    return li_invocation_respond(invocation, "1", 1) == LI_OK ? LI_DONE : LI_FAILED;
}

static int32_t calls_three(li_invocation *invocation, void *environment, void *user)
{
    li_durable *d = li_durable_of(invocation);
    int32_t first = li_durable_invoke(d, "first", "plain", li_z("1"), NULL),
            second = li_durable_invoke(d, "second", "f", li_z("1"), NULL),
            third = li_durable_invoke(d, "third", "f", li_z("1"), NULL);

    (void)environment, (void)user;
    return first != LI_DONE ? first : second != LI_DONE ? second : third;
}

START_TEST(test_dur_84_a_function_whose_answer_cannot_be_written_for_a_while_runs_once)
{
    static li_store_ops resting;
    li_engine_options o = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    char arn[LI_DURABLE_ARN_SIZE];

    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    ck_assert_int_eq(open_file(here.n, &o.queue, &disk, &err), LI_OK);
    resting = *disk.ops;
    resting.write = resting_write;
    o.store = (li_store){ &resting, disk.self };
    is_down = n_refused_writes = n_called = 0;
    open_with(&o);
    spec.name = li_z("plain");
    spec.handler = fills_the_disk;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, &err), LI_OK);
    spec.name = li_z("caller");
    spec.handler = calls_three;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, &err), LI_OK);
    ck_assert_int_eq(li_durable_start(engine, "caller", LI_Z, "1", 1, NULL, arn, &err), LI_OK);
    li_clock_advance(virtual_clock, 8 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(status_of(arn), LI_DURABLE_RUNNING);
    ck_assert_int_gt(n_refused_writes, 0);
    ck_assert_int_lt(n_refused_writes, 100); /* one a second for each of the three, and no more with time */
    is_down = 0;
    li_clock_advance(virtual_clock, 20 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(status_of(arn), LI_DURABLE_SUCCEEDED);
    ck_assert_int_eq(n_called, 1);
}
END_TEST

/* ---- heartbeats, which put off when an execution is looked at, beside what it has to run for */

static char asked[2][200];
static int is_answered_first; /* the next event that is taken by its id finds that somebody has answered */

static void keep_callback(void *user, const char *id)
{
    snprintf(user, sizeof asked[0], "%s", id);
}

/* The first of two answers is enough. */
static int32_t ask_two(li_invocation *invocation, void *environment, void *user)
{
    li_durable_callback_options o = LI_DURABLE_CALLBACK_OPTIONS_INIT;
    li_durable *d = li_durable_of(invocation);
    int32_t first;

    (void)environment, (void)user;
    o.heartbeat_s = 3600;
    o.created = keep_callback;
    o.user = asked[0];
    first = li_durable_callback(d, "first", &o, NULL);
    if (first == LI_DONE) {
        li_invocation_respond(invocation, "1", 1);
        return LI_DONE;
    }
    o.user = asked[1];
    li_durable_callback(d, "second", &o, NULL);
    return first;
}

static void answer(int i, int32_t what)
{
    ck_assert_msg(li_durable_answer(engine, asked[i], LI_Z, what, what == LI_DURABLE_SUCCEED ? "1" : NULL,
                                    what == LI_DURABLE_SUCCEED, &err) == LI_OK,
                  "%s", err.text);
}

static li_status take_after_answer(void *self, uint32_t lane, const li_id *id, uint64_t until_ms, li_lease *lease)
{
    if (is_answered_first) {
        is_answered_first = 0;
        answer(0, LI_DURABLE_SUCCEED);
    }
    return file_queue.ops->take_id(self, lane, id, until_ms, lease);
}

static void start_asking(const li_durable_options *options, char arn[LI_DURABLE_ARN_SIZE])
{
    static li_store_ops resting;
    static li_queue_ops late;
    li_engine_options o = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    ck_assert_int_eq(open_file(here.n, &file_queue, &disk, &err), LI_OK);
    late = *file_queue.ops;
    late.take_id = take_after_answer;
    o.queue = (li_queue){ &late, file_queue.self };
    resting = *disk.ops;
    resting.write = resting_write;
    o.store = (li_store){ &resting, disk.self };
    is_down = is_answered_first = 0;
    open_with(&o);
    spec.name = li_z("asks");
    spec.handler = ask_two;
    spec.flags = LI_FUNCTION_DURABLE;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, &err), LI_OK);
    ck_assert_int_eq(li_durable_start(engine, "asks", LI_Z, "1", 1, options, arn, &err), LI_OK);
    ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
}

START_TEST(test_dur_75_a_heartbeat_that_meets_an_answer_does_not_put_it_off)
{
    char arn[LI_DURABLE_ARN_SIZE];

    start_asking(NULL, arn);
    is_answered_first = 1;
    answer(1, LI_DURABLE_HEARTBEAT);
    ck_assert_int_eq(is_answered_first, 0);
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(status_of(arn), LI_DURABLE_SUCCEEDED);
}
END_TEST

START_TEST(test_dur_29_a_heartbeat_does_not_put_off_a_turn_whose_end_could_not_be_written)
{
    li_durable_options o = LI_DURABLE_OPTIONS_INIT;
    char arn[LI_DURABLE_ARN_SIZE];
    int n_ended = 0;

    o.ended = count_told; /* it stays in memory for them */
    o.user = &n_ended;
    start_asking(&o, arn);
    answer(0, LI_DURABLE_SUCCEED);
    is_down = 1;
    ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
    is_down = 0;
    answer(1, LI_DURABLE_HEARTBEAT);
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    ck_assert_int_eq(status_of(arn), LI_DURABLE_SUCCEEDED);
    ck_assert_int_eq(n_ended, 1);
}
END_TEST

/* The k-th allocation of its turns fails. 1: there are no more. */
static int runs_without_memory(long k)
{
    char arn[LI_DURABLE_ARN_SIZE];
    int is_over;

    ck_assert_int_eq(li_durable_start(engine, "f", LI_Z, "1", 1, NULL, arn, &err), LI_OK);
    memory.left = k;
    li_clock_advance(virtual_clock, 10 * LI_SECOND_NS, NULL);
    is_over = memory.left >= 0;
    memory.left = -1;
    li_clock_advance(virtual_clock, 60 * LI_SECOND_NS, NULL);
    ck_assert_msg(status_of(arn) == LI_DURABLE_SUCCEEDED, "allocation %ld: %s", k,
                  li_durable_status_name(status_of(arn)));
    return is_over;
}

START_TEST(test_dur_111_any_allocation_may_fail_and_an_execution_goes_on)
{
    long k = 0;

    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    open_life_in(_i);
    while (!runs_without_memory(k))
        k++;
    ck_assert_int_gt(k, 0);
}
END_TEST

Suite *suite_execution_damage(void);
Suite *suite_execution_damage(void)
{
    Suite *s = suite_create("execution damage");
    TCase *t = tcase_create("rows");

    tcase_add_checked_fixture(t, set_up, tear_down);
    tcase_add_loop_test(t, test_dur_111_a_damaged_row_sets_its_execution_aside_and_no_other, 0, 7);
    tcase_add_test(t, test_dur_111_an_execution_whose_events_stand_beside_its_head_goes_on);
    tcase_add_loop_test(t, test_dur_96_an_execution_is_removed_when_its_event_has_left_the_queue, 0, 2);
    tcase_add_test(t, test_dur_96_an_execution_that_was_stopped_in_a_pause_of_its_function_does_not_begin_again);
    tcase_add_test(t, test_dur_96_who_looks_at_one_waits_for_no_other_to_be_forgotten);
    tcase_add_test(t, test_dur_96_of_many_that_are_over_a_hundred_are_forgotten_at_once);
    tcase_add_test(t, test_dur_96_many_executions_of_a_paused_function_hold_up_no_other);
    tcase_add_loop_test(t, test_dur_84_a_store_that_fails_once_fails_no_execution_and_no_invocation, 0, METHODS);
    tcase_add_test(t, test_dur_84_a_function_whose_answer_cannot_be_written_for_a_while_runs_once);
    tcase_add_test(t, test_dur_6_who_asks_for_an_execution_that_began_after_all_is_told_its_end);
    tcase_add_test(t, test_dur_95_an_execution_that_is_paused_before_it_is_taken_back_goes_on);
    tcase_add_test(t, test_dur_84_a_durable_function_that_was_refused_before_a_crash_is_invoked_after_it);
    tcase_add_test(t, test_dur_81_who_gets_the_event_of_an_execution_that_has_ended_tells_its_end);
    tcase_add_test(t, test_dur_75_a_heartbeat_that_meets_an_answer_does_not_put_it_off);
    tcase_add_test(t, test_dur_29_a_heartbeat_does_not_put_off_a_turn_whose_end_could_not_be_written);
    tcase_add_test(t, test_dur_96_an_execution_is_not_removed_before_its_event_is_in_the_queue);
    tcase_add_test(t, test_dur_81_an_execution_that_is_looked_for_while_it_begins_is_one);
    tcase_add_test(t, test_dur_84_a_durable_function_whose_rows_are_damaged_is_not_invoked_again);
    tcase_add_test(t, test_dur_112_an_execution_whose_event_is_refused_is_taken_back_when_the_disk_lets_it);
    tcase_add_test(t, test_dur_6_an_execution_that_was_refused_before_a_crash_leaves_its_name_free);
    tcase_add_loop_test(t, test_dur_111_any_allocation_may_fail_and_an_execution_goes_on, 0, 2);
    tcase_add_test(t, test_dur_80_functions_that_are_invoked_side_by_side_run_once_each);
    tcase_add_test(t, test_dur_111_an_execution_whose_turn_timed_out_rests_in_its_store);
    tcase_add_test(t, test_dur_114_an_execution_whose_function_cannot_be_loaded_rests_in_its_store);
    tcase_add_test(t, test_dur_111_what_an_engine_that_ended_in_order_left_holds_until_something_changes);
    tcase_add_test(t, test_dur_111_an_event_that_was_taken_away_between_two_lives_is_put_again);
    tcase_add_test(t, test_dur_60_dur_64_a_clock_that_is_set_back_a_day_ends_no_wait_early);
    suite_add_tcase(s, t);
    return s;
}

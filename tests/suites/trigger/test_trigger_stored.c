/* test_trigger_stored.c - triggers that outlive the process: when they live again, and what a program puts in each
 * life. */
#include "support/fixture.h"
#include "support/stored.h"

#include <time.h>

/* ---- lives one after the other on one store */

static world w;
static script runs;

/* The kinds of services are there when has_services is 1. */
static void live(li_clock *clock, int has_services)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;

    memset(&w, 0, sizeof w);
    memset(&runs, 0, sizeof runs);
    if (!clock)
        ck_assert_int_eq(li_clock_virtual_new(NULL, NULL, &w.clock), LI_OK);
    options.clock = clock ? clock : w.clock;
    options.store.ops = &stored_now.ops;
    options.store.self = stored_now.store.self;
    ck_assert_msg(li_engine_new(&w.engine, &options, &err) == LI_OK, "%s", err.text);
    if (has_services)
        ck_assert_int_eq(li_services_add(w.engine, NULL), LI_OK);
    add_function(w.engine, "f", scripted, &runs);
}

static li_trigger_spec spec_of(const char *kind, const char *id, const char *options)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;

    spec.kind = li_z(kind);
    spec.function = li_z("f");
    spec.id = li_z(id);
    spec.options = li_z(options);
    return spec;
}

static void add(const char *kind, const char *id, const char *options)
{
    li_trigger_spec spec = spec_of(kind, id, options);
    li_error err = LI_ERROR_INIT;

    ck_assert_msg(li_trigger_add(w.engine, &spec, NULL, &err) == LI_OK, "%s", err.text);
}

/* ---- from the first step on */

START_TEST(test_rel_20_a_stored_schedule_fires_though_nobody_asks_for_triggers)
{
    stored_new();
    live(NULL, 0);
    add("schedule", "t", "{\"expression\":\"rate(1 minute)\"}");
    world_free(&w);
    live(NULL, 0);
    advance_s(&w, 180);
    ck_assert_int_eq(runs.runs, 3);
    world_free(&w);
    stored_end();
}
END_TEST

START_TEST(test_rel_20_stored_schedules_of_a_part_fire_from_when_its_kinds_are_added)
{
    stored_new();
    live(NULL, 1);
    add("scheduler", "t", "{\"name\":\"s\",\"expression\":\"rate(1 minute)\"}");
    add("schedule", "u", "{\"expression\":\"rate(1 hour)\"}");
    world_free(&w);
    live(NULL, 0);
    advance_s(&w, 150);
    ck_assert_int_eq(runs.runs, 0);
    ck_assert_int_eq(li_services_add(w.engine, NULL), LI_OK);
    advance_s(&w, 60);
    ck_assert_int_eq(runs.runs, 1);
    world_free(&w);
    stored_end();
}
END_TEST

START_TEST(test_rel_20_an_engine_whose_store_has_no_triggers_has_nothing_to_do)
{
    stored_new();
    live(NULL, 1);
    world_free(&w);
    live(NULL, 1);
    ck_assert_uint_eq(li_engine_next_deadline(w.engine), LI_NEVER);
    world_free(&w);
    stored_end();
}
END_TEST

/* Time that runs six thousand times as fast as ours: a minute is over in ten milliseconds. */
enum { HURRY = 6000 };

static uint64_t real_ns(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * LI_SECOND_NS + (uint64_t)t.tv_nsec;
}

static uint64_t hurry_ns(void *self)
{
    return (real_ns() - *(uint64_t *)self) * HURRY;
}

static uint64_t hurry_ms(void *self)
{
    return 1767225600000u + hurry_ns(self) / LI_MS_NS;
}

static void hurry_wait(void *self, pthread_cond_t *condition, pthread_mutex_t *mutex, uint64_t deadline_ns)
{
    uint64_t until = *(uint64_t *)self + (deadline_ns == LI_NEVER ? LI_HOUR_NS : deadline_ns / HURRY + 1);
    struct timespec t = { (time_t)(until / LI_SECOND_NS), (long)(until % LI_SECOND_NS) };

    pthread_cond_timedwait(condition, mutex, &t);
}

static const li_clock_ops hurry_ops = { sizeof(li_clock_ops), 1, 0, "hurry", hurry_ns, hurry_ms, hurry_wait, NULL };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t has_run = PTHREAD_COND_INITIALIZER;
static int n_run;

static int32_t tell_run(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation, (void)environment, (void)user;
    pthread_mutex_lock(&lock);
    n_run++;
    pthread_cond_signal(&has_run);
    pthread_mutex_unlock(&lock);
    return LI_DONE;
}

START_TEST(test_rel_20_a_stored_schedule_fires_in_an_engine_that_is_only_started)
{
    uint64_t start = real_ns();
    li_clock *clock;

    stored_new();
    ck_assert_int_eq(li_clock_new(NULL, &hurry_ops, &start, &clock), LI_OK);
    live(clock, 0);
    add("schedule", "t", "{\"expression\":\"rate(1 minute)\"}");
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    live(clock, 0);
    add_function(w.engine, "f", tell_run, NULL);
    ck_assert_int_eq(li_engine_start(w.engine, 2, NULL), LI_OK);
    pthread_mutex_lock(&lock);
    while (n_run == 0)
        pthread_cond_wait(&has_run, &lock);
    pthread_mutex_unlock(&lock);
    ck_assert_int_eq(li_engine_stop(w.engine, 10000, NULL, NULL), LI_OK);
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    ck_assert_int_eq(li_clock_free(clock), LI_OK);
    stored_end();
}
END_TEST

/* ---- what a program puts at each start */

static void copy_trigger(void *user, const li_trigger_info *info)
{
    *(li_trigger_info *)user = *info;
}

/* The trigger of that id; its options are compared here, since they live no longer than it. */
static li_trigger_info check_trigger(const char *id, const char *options)
{
    li_trigger_info info = { 0 };

    ck_assert_int_eq(li_trigger_get(w.engine, id, LI_Z, copy_trigger, &info, NULL), LI_OK);
    ck_assert_msg(info.options_len == strlen(options) && memcmp(info.options, options, info.options_len) == 0,
                  "%s has %.*s", id, (int)info.options_len, info.options);
    return info;
}

static const char *put(const char *kind, const char *id, const char *options)
{
    li_trigger_spec spec = spec_of(kind, id, options);
    li_error err = LI_ERROR_INIT;
    li_trigger *trigger = NULL;

    ck_assert_msg(li_trigger_put(w.engine, &spec, &trigger, &err) == LI_OK, "%s", err.text);
    return li_trigger_get_id(trigger);
}

static void update(const char *id, const char *options)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;

    spec.id = li_z(id);
    spec.options = li_z(options);
    ck_assert_int_eq(li_trigger_update(w.engine, &spec, NULL), LI_OK);
}

static void new_life(void)
{
    world_free(&w);
    live(NULL, 1);
}

#define MINUTES(n) "{\"expression\":\"rate(" #n " minutes)\"}"

START_TEST(test_trg_163_a_trigger_put_in_the_same_words_goes_on_and_in_others_is_updated)
{
    li_trigger_info info;

    stored_new();
    live(NULL, 0);
    ck_assert_str_eq(put("schedule", "t", MINUTES(2)), "t");
    advance_s(&w, 180);
    put("schedule", "t", MINUTES(2));
    ck_assert_uint_eq(check_trigger("t", MINUTES(2)).deliveries, 1);
    advance_s(&w, 60); /* the grid is that of before */
    ck_assert_int_eq(runs.runs, 2);
    put("schedule", "t", MINUTES(3));
    info = check_trigger("t", MINUTES(3));
    ck_assert_uint_eq(info.deliveries, 2);
    ck_assert_uint_eq(info.created_ms, li_engine_now_ms(w.engine) - 240000);
    advance_s(&w, 180);
    ck_assert_int_eq(runs.runs, 3);
    put("custom", "t", "{\"source\":\"s\"}");
    ck_assert_str_eq(check_trigger("t", "{\"source\":\"s\"}").kind, "custom");
    advance_s(&w, 600);
    ck_assert_int_eq(runs.runs, 3);
    ck_assert_uint_eq(li_trigger_each(w.engine, NULL, 0, copy_trigger, &info), 1);
    world_free(&w);
    stored_end();
}
END_TEST

START_TEST(test_rel_20_what_was_changed_of_a_trigger_stays_unless_the_program_says_something_else)
{
    stored_new();
    live(NULL, 1);
    put("schedule", "t", MINUTES(2));
    add("schedule", "u", MINUTES(2));
    update("t", MINUTES(5));
    update("u", MINUTES(5));
    ck_assert_int_eq(li_trigger_set_enabled(w.engine, "t", LI_Z, 0, NULL), LI_OK);
    new_life();
    new_life(); /* also when it was not put between */
    stored_now.writes_left = 0;
    put("schedule", "t", MINUTES(2));
    put("schedule", "u", MINUTES(2));
    stored_now.writes_left = -1;
    ck_assert_int_eq(check_trigger("t", MINUTES(5)).is_enabled, 0);
    check_trigger("u", MINUTES(5));
    put("schedule", "t", MINUTES(2)); /* again in one life: all of it, as with functions */
    ck_assert_int_eq(check_trigger("t", MINUTES(2)).is_enabled, 1);
    update("t", MINUTES(5));
    new_life();
    put("schedule", "t", MINUTES(3)); /* the program has changed */
    check_trigger("t", MINUTES(3));
    world_free(&w);
    stored_end();
}
END_TEST

START_TEST(test_rel_20_a_put_that_the_store_refuses_changes_nothing)
{
    li_trigger_spec spec = spec_of("schedule", "t", MINUTES(3));

    stored_new();
    live(NULL, 0);
    put("schedule", "t", MINUTES(2));
    stored_now.writes_left = 0;
    ck_assert_int_eq(li_trigger_put(w.engine, &spec, NULL, NULL), LI_E_IO);
    spec.options = li_z("{\"expression\":1}");
    ck_assert_int_eq(li_trigger_put(w.engine, &spec, NULL, NULL), LI_E_INVALID);
    spec.flags = LI_TRIGGER_BY_FORM;
    ck_assert_int_eq(li_trigger_put(w.engine, &spec, NULL, NULL), LI_E_NOTSUP);
    spec.flags = 0;
    spec.options = li_z(MINUTES(3));
    spec.id.ptr = NULL;
    ck_assert_int_eq(li_trigger_put(w.engine, &spec, NULL, NULL), LI_E_INVALID);
    check_trigger("t", MINUTES(2));
    advance_s(&w, 240);
    ck_assert_int_eq(runs.runs, 2);
    world_free(&w);
    stored_end();
}
END_TEST

/* ---- the end of an engine */

/* A queue that accepts when it is flushed, as one on a disk does. */
static struct {
    li_queue memory;
    li_queue_ops ops;
    li_queue_done done;
    void *user;
} late;

static li_status late_put(void *self, const li_queue_event *events, size_t n, li_queue_done done, void *user,
                          li_error *err)
{
    late.done = done;
    late.user = user;
    return late.memory.ops->put(self, events, n, NULL, NULL, err);
}

static void late_flush(void *self)
{
    (void)self;
    if (late.done)
        late.done(late.user, LI_OK);
    late.done = NULL;
}

static void late_close(void *self)
{
    late_flush(self);
    late.memory.ops->close(self);
}

/* Memory that is not what it was once it is free. */
static void *spoil_alloc(void *self, size_t size)
{
    size_t *block = malloc(size + 16);

    (void)self;
    if (!block)
        return NULL;
    *block = size;
    return (char *)block + 16;
}

static void spoil_free(void *self, void *given)
{
    size_t *block = given ? (void *)((char *)given - 16) : NULL;

    (void)self;
    if (block)
        memset(given, '?', *block);
    free(block);
}

static void *spoil_realloc(void *self, void *given, size_t size)
{
    void *more = spoil_alloc(self, size);
    size_t before = given ? *(size_t *)(void *)((char *)given - 16) : 0;

    if (more && given)
        memcpy(more, given, before < size ? before : size);
    if (more)
        spoil_free(self, given);
    return more;
}

static void read_line(void *user, const li_journal_line *line)
{
    *(int *)user += line->step == LI_STEP_TRIGGER && strcmp(line->function, "f") == 0;
}

START_TEST(test_trg_9_an_event_that_is_accepted_at_the_end_of_the_engine_finds_its_trigger)
{
    static const li_allocator_ops spoil_ops = {
        sizeof spoil_ops, 1, 0, "spoil", spoil_alloc, spoil_realloc, spoil_free
    };
    li_allocator allocator = { &spoil_ops, NULL };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    int n = 0;

    memset(&w, 0, sizeof w);
    ck_assert_int_eq(li_queue_memory_new(NULL, &late.memory), LI_OK);
    late.ops = *late.memory.ops;
    late.ops.caps = 0;
    late.ops.put = late_put;
    late.ops.flush = late_flush;
    late.ops.close = late_close;
    options.allocator = &allocator;
    options.queue.ops = &late.ops;
    options.queue.self = late.memory.self;
    ck_assert_int_eq(li_engine_new(&w.engine, &options, NULL), LI_OK);
    add_function(w.engine, "f", scripted, &runs);
    add("custom", "t", "{\"source\":\"s\"}");
    ck_assert_int_eq(li_journal_listen(w.engine, read_line, &n), LI_OK);
    ck_assert_int_eq(li_trigger_occur(w.engine, "custom", LI_Z, "{\"source\":\"s\",\"detail\":1}", LI_Z, NULL, NULL),
                     LI_OK);
    ck_assert_int_eq(n, 0);
    ck_assert_int_eq(li_engine_free(w.engine), LI_OK);
    ck_assert_int_eq(n, 1);
}
END_TEST

/* Patterns of names are newer than some stores: what stands there goes on, and can be looked at and removed. */
START_TEST(test_trg_196_a_stored_trigger_is_not_refused_by_a_rule_that_came_later)
{
    static const char text[] =
        "{\"kind\":\"s3\",\"function\":\"f\",\"enabled\":true,\"sequence\":1,\"created_ms\":1,\"options\":"
        "{\"bucket\":\"uploads \",\"events\":[\"s3:ObjectCreated:*\"],\"recursiveAck\":true}}";
    li_store_change row = { { "trigger", 7 }, { "t", 1 }, { text, sizeof text - 1 }, 0, 0 };

    stored_new();
    live(NULL, 0);
    ck_assert_int_eq(stored_now.store.ops->write(stored_now.store.self, &row, 1, NULL), LI_OK);
    ck_assert_int_eq(li_trigger_remove(w.engine, "t", LI_Z, NULL), LI_OK);
    world_free(&w);
    stored_end();
}
END_TEST

Suite *suite_trigger_stored(void)
{
    Suite *s = suite_create("trigger_stored");
    TCase *c = tcase_create("lives");

    tcase_add_test(c, test_rel_20_a_stored_schedule_fires_though_nobody_asks_for_triggers);
    tcase_add_test(c, test_rel_20_stored_schedules_of_a_part_fire_from_when_its_kinds_are_added);
    tcase_add_test(c, test_rel_20_an_engine_whose_store_has_no_triggers_has_nothing_to_do);
    tcase_add_test(c, test_rel_20_a_stored_schedule_fires_in_an_engine_that_is_only_started);
    tcase_add_test(c, test_trg_163_a_trigger_put_in_the_same_words_goes_on_and_in_others_is_updated);
    tcase_add_test(c, test_rel_20_what_was_changed_of_a_trigger_stays_unless_the_program_says_something_else);
    tcase_add_test(c, test_rel_20_a_put_that_the_store_refuses_changes_nothing);
    tcase_add_test(c, test_trg_9_an_event_that_is_accepted_at_the_end_of_the_engine_finds_its_trigger);
    tcase_add_test(c, test_trg_196_a_stored_trigger_is_not_refused_by_a_rule_that_came_later);
    suite_add_tcase(s, c);
    return s;
}

/* test_sqlite_turns.c - commits are made in turns by those who wait for them: who is told of one may wait for who has
 * the next. */
#include "support/fixture.h"

#include <poll.h>
#include <pthread.h>

#include "engine/extend.h"
#include "storage/sqlite/sqlite.h"
#include "support/place.h"
#include "support/wait.h"

static li_engine *engine;
static lii_sq *file;
static pthread_t writer;
static atomic_int is_armed, has_written;

static void *change_setting(void *user)
{
    li_store_change change;

    (void)user;
    memset(&change, 0, sizeof change);
    change.table = change.key = change.value = (li_slice){ "a", 1 };
    lii_store_write(engine, &change, 1, NULL);
    atomic_store(&has_written, 1);
    return NULL;
}

/* An event is on its way to the disk, and meanwhile somebody comes for whom the next turn is. */
static int32_t sync_late(void *self, int32_t descriptor)
{
    (void)self;
    if (atomic_exchange(&is_armed, 0)) {
        ck_assert_int_eq(pthread_create(&writer, NULL, change_setting, NULL), 0);
        WAIT_WHILE(atomic_load(&file->idle.ends.n_waiting) == 0)
            poll(NULL, 0, 1);
    }
    return li_io_system()->ops->fdatasync(li_io_system()->self, descriptor);
}

/* As one that takes a lock which the other holds. */
static void wait_for_writer(void *user, li_status status, const li_id *id)
{
    (void)id;
    while (!atomic_load(&has_written))
        poll(NULL, 0, 1);
    *(li_status *)user = status;
}

START_TEST(test_a_setting_is_written_while_somebody_is_told_of_an_acceptance)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_sqlite_options o = LI_SQLITE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_io_ops ops = *li_io_system()->ops;
    li_io io = { &ops, NULL };
    li_status told = LI_E_UNKNOWN;

    set_up_place();
    ops.fdatasync = sync_late;
    o.path = li_z(file_of(0, ""));
    o.io = &io;
    ck_assert_int_eq(li_sqlite_open(&o, &options.queue, &options.store, NULL), LI_OK);
    file = options.queue.self;
    ck_assert_int_eq(li_engine_new(&engine, &options, NULL), LI_OK);
    spec.name = li_z("f");
    spec.handler = echo;
    ck_assert_int_eq(li_function_register(engine, &spec, NULL, NULL), LI_OK);
    atomic_store(&is_armed, 1);
    ck_assert_int_eq(li_event_submit(engine, "f", LI_Z, "1", 1, NULL, wait_for_writer, &told, NULL), LI_OK);
    ck_assert_int_eq(li_engine_run_until_idle(engine, NULL), LI_OK);
    ck_assert_int_eq(told, LI_OK);
    ck_assert_int_eq(pthread_join(writer, NULL), 0);
    ck_assert_int_eq(li_engine_free(engine), LI_OK);
    tear_down_place();
}
END_TEST

Suite *suite_sqlite_turns(void);
Suite *suite_sqlite_turns(void)
{
    const TTest *const tests[] = { test_a_setting_is_written_while_somebody_is_told_of_an_acceptance };

    return suite_of("sqlite_turns", NULL, NULL, tests, 1);
}

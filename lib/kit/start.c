/* start.c - the date at which a test's clock starts. Handlers in C read the real clock, so it is the present, unless
 * the user fixes it. */
#include "base/os.h"
#include "base/private.h"
#include "base/time.h"
#include "kit/kit.h"

li_status lii_kit_choose_start(li_explorer *explorer, uint64_t *start_ms, li_error *err)
{
    char text[LII_KIT_VARIABLE_SIZE];
    int is_fixed = lii_kit_read_variable("LAMBDAINVOKE_START", text) && strcmp(text, "now") != 0;
    int64_t date_ms = (int64_t)(lii_os_wall_ms() / 1000 * 1000);
    uint64_t explored_ms;

    if (is_fixed && (lii_time_read(text, &date_ms) != 0 || date_ms < 0))
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "LAMBDAINVOKE_START",
                         "LAMBDAINVOKE_START must be now or a date such as 2026-06-01T12:00:00Z, but is \"%s\"", text);
    *start_ms = (uint64_t)date_ms;
    if (!explorer)
        return LI_OK;
    explored_ms = li_private_explorer_start_ms(explorer, *start_ms);
    if (!is_fixed)
        *start_ms = explored_ms;
    return LI_OK;
}

static void note_queue(void *is_used, li_local_queue *queue, const char *name)
{
    (void)queue;
    (void)name;
    *(int *)is_used = 1;
}

static void note_stream(void *is_used, const li_local_stream_info *stream)
{
    (void)stream;
    *(int *)is_used = 1;
}

static void note_trigger(void *is_used, const li_trigger_info *trigger)
{
    (void)trigger;
    *(int *)is_used = 1;
}

int lii_kit_has_sources(const lii_kit *kit)
{
    int is_used = 0;

    li_trigger_each(kit->engine, NULL, 0, note_trigger, &is_used);
    li_local_queue_list(kit->engine, note_queue, &is_used);
    li_local_stream_each(kit->engine, note_stream, &is_used);
    return is_used;
}

void lii_kit_write_start(const lii_kit *kit, lii_buf *out)
{
    char start[LII_TIME_SIZE];

    lii_time_s(kit->start_ms, start);
    lii_buf_addf(out, "The clock started at %s. LAMBDAINVOKE_START sets that date.\n", start);
}

li_status li_test_start_at(li_engine *test, uint64_t unix_ms, li_error *err)
{
    lii_kit *kit = lii_kit_of(test, err);

    if (!kit)
        return LI_E_MISUSE;
    if (!kit->own_clock)
        return lii_error(err, LI_E_STATE, LI_DETAIL_NONE, "clock",
                         "the test has your clock; set the date in li_clock_virtual_options.wall_ms");
    if (lii_kit_has_function(kit) || lii_kit_has_sources(kit) || li_engine_now_ms(test) != kit->start_ms)
        return lii_error(err, LI_E_STATE, LI_DETAIL_NONE, NULL,
                         "the test has begun; set its start before you load a template or add anything");
    if (li_clock_set_wall(kit->own_clock, unix_ms) != LI_OK)
        return lii_error(err, LI_E_INVALID, LI_DETAIL_NONE, "unix_ms", "the start must be a date in Unix milliseconds");
    lii_engine_restart_dates(test);
    kit->start_ms = unix_ms;
    return LI_OK;
}

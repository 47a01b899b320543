/* last_run.c - stores when a schedule last ran, so that firing.c can go on from there after a restart.
 *
 * Each schedule has one small row, which is written after the event of a run. If the process dies in between, the next one
 * sends the event again, and its idempotency key makes the queue drop it (deliver.c). The rows are apart from those of the
 * triggers, because other engines would take each run for a changed setting. */
#include <stdio.h>

#include "base/log.h"
#include "trigger/schedule/schedule.h"

static void take_last_run(void *last_ms, const char *data, size_t len)
{
    int64_t ms = 0;

    if (lii_json_check(data, len, 1, NULL) == 0 && lii_json_i64(lii_json_root(data, len), &ms) == 0 && ms > 0)
        *(uint64_t *)last_ms = (uint64_t)ms;
}

/* A damaged row counts as none, so that it cannot hold up the other schedules. */
li_status lii_last_run_read(const li_trigger *t, uint64_t *last_ms)
{
    li_status status =
        lii_store_get(t->engine, LII_S(LII_LAST_RUN_TABLE), lii_slice(t->id, LI_Z), take_last_run, last_ms);

    return status == LI_E_NOT_FOUND || status == LI_E_CORRUPT ? LI_OK : status;
}

static int has_trigger_with_id(const li_trigger *t)
{
    li_trigger *listed = lii_trigger_retain(lii_triggers_bare(t->engine), lii_slice(t->id, LI_Z));

    if (!listed)
        return 0;
    lii_trigger_release(listed);
    return 1;
}

void lii_last_run_store(li_trigger *t, uint64_t last_ms)
{
    li_store_change change = { .table = LII_S(LII_LAST_RUN_TABLE), .key = lii_slice(t->id, LI_Z) };
    li_error err = LI_ERROR_INIT;
    li_status status;
    char text[24];

    if (!lii_last_run_is_kept(t) || !has_trigger_with_id(t))
        return;
    snprintf(text, sizeof text, "%llu", (unsigned long long)last_ms);
    change.value = lii_slice(text, LI_Z);
    if (lii_engine_order_writes(t->engine))
        status = lii_store_write(t->engine, &change, 1, &err);
    else
        status =
            lii_error(&err, LI_E_BUSY, LI_DETAIL_NONE, NULL, "an event is waiting for another session's transaction");
    if (status != LI_OK)
        lii_log(lii_engine_logger(t->engine), LI_LOG_WARN,
                "%s: cannot store the last run of trigger %s, so a restart may repeat it: %s", lii_trigger_label(t),
                t->id, err.text);
}

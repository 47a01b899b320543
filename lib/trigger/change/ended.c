/* ended.c - stores the triggers whose declarations have ended, so that they can return with their state. Their last
 * runs stay where they are. An `on` call is found by content, so it also gets a row by its checksum. */
#include "base/log.h"
#include "trigger/change/change.h"
#include "trigger/change/declare.h"
#include "trigger/schedule/schedule.h"

#define ENDED_KEPT_MS (UINT64_C(30) * 24 * 3600 * 1000)

static const char ended_table[] = "ended-trigger";
static const char call_table[] = "ended-call";
static const char mark_table[] = "shared-trigger-mark";

static li_slice checksum_key(uint64_t declared, char key[24])
{
    snprintf(key, 24, "%llu", (unsigned long long)declared);
    return lii_slice(key, LI_Z);
}

void lii_trigger_end_row(lii_rows *rows, li_slice id, li_slice row)
{
    char key[24];

    lii_buf_addf(lii_rows_end(rows, LII_TRIGGER_TABLE, ended_table, id), "%.*s}", (int)row.len, row.ptr);
    lii_buf_addf(lii_rows_add(rows, call_table, checksum_key(lii_row_u64(lii_row_object(row), "declared"), key)),
                 "{\"id\":\"%.*s\"}", (int)id.len, id.ptr);
}

void lii_trigger_remove_ended(lii_rows *rows, li_slice id)
{
    lii_rows_remove(rows, ended_table, id);
}

li_status lii_trigger_read_ended(li_engine *engine, li_slice id, li_trigger **out, li_error *err)
{
    li_status status;
    lii_rows ended;

    lii_rows_init(&ended, engine);
    status = lii_rows_get(&ended, ended_table, id, err);
    if (ended.n > 0) {
        lii_json_value row = lii_json_get(lii_row_object(ended.all->value), "row", LI_Z);

        if (lii_trigger_read(engine, id, lii_piece(row.ptr, row.len), out) == LI_E_NOMEM)
            status = lii_no_memory(err, "a trigger");
    }
    lii_rows_fini(&ended);
    return status;
}

li_status lii_trigger_find_ended(li_engine *engine, uint32_t declared, char id[104], li_error *err)
{
    li_status status;
    lii_rows call;
    char key[24];

    lii_rows_init(&call, engine);
    status = lii_rows_get(&call, call_table, checksum_key(declared, key), err);
    memset(id, 0, 104);
    if (call.n > 0)
        lii_json_text(lii_json_get(lii_row_object(call.all->value), "id", LI_Z), id, 100);
    lii_rows_fini(&call);
    return status;
}

/* A running program may still restore one that it declares. */
li_status lii_triggers_delete_ended(lii_triggers *r, const lii_review *review)
{
    lii_rows ended, changes;
    li_status status;

    lii_rows_init(&ended, r->engine);
    lii_rows_init(&changes, r->engine);
    status = lii_rows_read(&ended, ended_table, review->err);
    for (size_t i = 0; i < ended.n; i++) {
        lii_json_value one = lii_row_object(ended.all[i].value);
        lii_json_value row = lii_json_get(one, "row", LI_Z);
        int is_old = lii_row_u64(one, "ended_ms") + ENDED_KEPT_MS <= li_engine_now_ms(r->engine);
        li_slice id = ended.all[i].key;
        char key[24];

        if (!is_old || lii_review_is_listed(review, lii_trigger_row_name(id.ptr, row)))
            continue;
        lii_rows_remove(&changes, ended_table, id);
        lii_rows_remove(&changes, call_table, checksum_key(lii_row_u64(row, "declared"), key));
        if (!lii_trigger_find(r, id))
            lii_rows_remove(&changes, LII_LAST_RUN_TABLE, id);
    }
    if (status == LI_OK)
        status = lii_rows_write(&changes, review->err);
    lii_rows_fini(&changes);
    lii_rows_fini(&ended);
    return status;
}

/* ---- the marks of release 0.9, which say that an edit has superseded a trigger */

/* The mark's ID may belong to another trigger by now. */
static int is_superseded_by(lii_json_value row, lii_json_value mark)
{
    if (lii_trigger_row_origin(row) != LII_ORIGIN_NUMBERED && lii_json_get(row, "origin", LI_Z).type != LII_JSON_NONE)
        return 0;
    return lii_row_u64(row, "created_ms") == lii_row_u64(mark, "created_ms") &&
           lii_row_u64(row, "declared") == lii_row_u64(mark, "declared");
}

static li_status convert_mark(lii_rows *changes, const li_store_change *stored_mark, li_error *err)
{
    lii_json_value mark = lii_row_object(stored_mark->value);
    li_status status = LI_OK;
    lii_rows trigger;

    lii_rows_remove(changes, mark_table, stored_mark->key);
    lii_rows_init(&trigger, changes->engine);
    if (lii_json_get(mark, "superseded", LI_Z).type == LII_JSON_TRUE)
        status = lii_rows_get(&trigger, LII_TRIGGER_TABLE, stored_mark->key, err);
    if (trigger.n > 0 && is_superseded_by(lii_row_object(trigger.all->value), mark))
        lii_trigger_end_row(changes, stored_mark->key, trigger.all->value);
    lii_rows_fini(&trigger);
    return status;
}

void lii_triggers_migrate(li_engine *engine)
{
    li_error err = LI_ERROR_INIT;
    lii_rows marks, changes;
    li_status status;

    if (!lii_store_is_given(engine))
        return;
    lii_rows_init(&marks, engine);
    lii_rows_init(&changes, engine);
    status = lii_rows_read(&marks, mark_table, &err);
    for (size_t i = 0; status == LI_OK && i < marks.n; i++)
        status = convert_mark(&changes, &marks.all[i], &err);
    if (status == LI_OK)
        status = lii_rows_write(&changes, &err);
    if (status != LI_OK && marks.n > 0)
        lii_log(lii_engine_logger(engine), LI_LOG_WARN,
                "cannot remove the old versions of edited triggers, so they fire until their program runs: %s",
                err.text);
    lii_rows_fini(&marks);
    lii_rows_fini(&changes);
}

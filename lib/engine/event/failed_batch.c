/* failed_batch.c - stores the records that an event source mapping has given up as a failed job. mapping/steps/keep.c
 * calls it, and so does trigger/delivery/failed_job.c for the event of a trigger.
 * A retry of the job invokes the function asynchronously, with the event of the batch. */
#include <stdio.h>

#include "engine/event/event.h"

int lii_failed_keeps_batches(const li_engine *engine)
{
    return engine->keeps_work && LII_CONFIG(engine, failed_events) != 0;
}

static void describe_batch(li_engine *engine, const lii_failed_batch *batch, lii_failed_row *row)
{
    li_slice rest = lii_slice(batch->function, LI_Z);
    li_slice function = lii_slice_cut(&rest, ':');

    snprintf(row->function, sizeof row->function, "%.*s", LII_TEXT(function));
    if (rest.len > 0)
        snprintf(row->qualifier, sizeof row->qualifier, "%.*s", LII_TEXT(rest));
    if (batch->tenant.len > 0)
        snprintf(row->tenant, sizeof row->tenant, "%.*s", LII_TEXT(batch->tenant));
    lii_failed_row_set_type(row, lii_slice(batch->error, LI_Z));
    snprintf(row->error_message, sizeof row->error_message, "%s", batch->message);
    row->accepted_ms = batch->accepted_ms;
    row->failed_ms = li_engine_now_ms(engine);
    row->payload_len = batch->event.len;
    row->attempts = batch->attempts;
    row->condition = batch->condition;
    row->origin.first_sent_ms = batch->accepted_ms;
    row->origin.sequence = row->failed_ms * LII_FAILED_PER_MS;
}

li_status lii_failed_add_batch(li_engine *engine, const lii_failed_batch *batch, li_id *id)
{
    lii_failed_rows rows = { .payload_len = batch->event.len };
    lii_failed_row row = { .attempts = 0 };
    li_queue_event as_event = { .header.payload_len = (uint32_t)batch->event.len };
    lii_failed_input input = { .payload = batch->event, .tenant = batch->tenant, .unique_key = batch->unique_key };
    li_status status;

    if (lii_entered.n_accepting > 0) /* this may be the queue's own thread, which must not write to the store */
        return LI_E_BUSY;
    status = lii_kept_check_room(engine, &as_event, 1, 1, NULL);
    if (status != LI_OK)
        return status;
    describe_batch(engine, batch, &row);
    lii_engine_new_id(engine, &rows.id);
    *id = rows.id;
    lii_buf_init(&rows.row, &engine->allocator);
    lii_buf_init(&rows.input, &engine->allocator);
    status = lii_failed_row_write(&row, &rows.row);
    if (status == LI_OK)
        status = lii_failed_input_write(&input, &rows.input);
    if (status == LI_OK)
        status = lii_failed_write(engine, &rows);
    lii_failed_rows_fini(&rows);
    return status;
}

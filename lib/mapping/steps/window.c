/* window.c - adds the members of a tumbling window to events and failure records, and carries the window's state from
 * one response to the next event and into the checkpoint (ESM-190..194). invoke.c, response.c and checkpoint.c call it.
 * tumble.c decides when a window ends. */
#include "base/time.h"
#include "json/write.h"
#include "mapping/poller.h"

enum { STATE_MOST = 1048576 };

static void write_span(lii_json_writer *w, const lii_partition *partition)
{
    const lii_plan_slot *slot = partition->plan.slots[0];
    char time[LII_TIME_SIZE];

    lii_json_key(w, "window");
    lii_json_open(w, '{');
    lii_time_s(slot->tumbling_ms, time);
    lii_json_member_string(w, "start", time, LI_Z);
    lii_time_s(slot->tumbling_ms + partition->poller->options.tumbling_ms, time);
    lii_json_member_string(w, "end", time, LI_Z);
    lii_json_close(w, '}');
}

static void write_last(lii_json_writer *w, const lii_polled_batch *batch)
{
    lii_json_member_bool(w, "isFinalInvokeForWindow", batch->last_call != LII_LAST_NONE);
    lii_json_member_bool(w, "isWindowTerminatedEarly", batch->last_call == LII_LAST_EARLY);
}

void lii_window_describe(const lii_polled_batch *batch, lii_json_writer *w)
{
    lii_json_key(w, "timeWindowInfo");
    lii_json_open(w, '{');
    write_span(w, lii_partition_of(batch->slot.partition));
    write_last(w, batch);
    lii_json_close(w, '}');
}

li_status lii_window_write(const lii_polled_batch *batch, lii_buf *event)
{
    const lii_partition *partition = lii_partition_of(batch->slot.partition);
    lii_json_writer w;

    lii_json_begin(&w, event);
    event->len--; /* removes the closing brace */
    w.needs_comma = 1;
    write_span(&w, partition);
    lii_json_key(&w, "state");
    if (partition->state.len > 0)
        lii_json_raw(&w, partition->state.data, partition->state.len);
    else
        lii_json_raw(&w, "{}", 2);
    lii_json_member_string(&w, "shardId", partition->lane.id.ptr, partition->lane.id.len);
    lii_json_member_string(&w, "eventSourceARN", partition->poller->mapping->info.source_arn, LI_Z);
    write_last(&w, batch);
    lii_json_close(&w, '}');
    return event->status;
}

int lii_window_take(lii_polled_batch *batch, const li_invoke_result *result)
{
    lii_json_value state;

    lii_buf_clear(&batch->state);
    if (batch->last_call != LII_LAST_NONE)
        return 1;
    state = lii_json_get(lii_json_parse(result->payload, result->payload_len), "state", LI_Z);
    return state.type == LII_JSON_OBJECT && lii_buf_add(&batch->state, state.ptr, state.len) == LI_OK;
}

void lii_window_answered(lii_polled_batch *batch)
{
    lii_partition *partition = lii_partition_of(batch->slot.partition);
    lii_buf old = partition->state;

    partition->state = batch->state;
    batch->state = old;
    lii_buf_clear(&batch->state);
    if (partition->state.len > STATE_MOST)
        lii_plan_early(&batch->slot);
}

void lii_window_save(const lii_partition *partition, lii_buf *row)
{
    if (!partition->plan.slots[0]->has_tumbling)
        return;
    lii_buf_addf(row, ",\"window\":%llu,\"state\":", (unsigned long long)partition->plan.slots[0]->tumbling_ms);
    if (partition->state.len > 0 && partition->state.len <= STATE_MOST)
        lii_buf_add(row, partition->state.data, partition->state.len);
    else
        lii_buf_add_z(row, "{}");
}

void lii_window_restore(lii_partition *partition, lii_json_value row)
{
    lii_json_value state = lii_json_get(row, "state", LI_Z);
    int64_t start = 0;

    if (partition->plan.slots[0]->has_tumbling || partition->poller->options.tumbling_ms == 0 ||
        state.type != LII_JSON_OBJECT || lii_json_i64(lii_json_get(row, "window", LI_Z), &start) != 0)
        return;
    lii_buf_clear(&partition->state);
    if (lii_buf_add(&partition->state, state.ptr, state.len) != LI_OK)
        return;
    partition->plan.slots[0]->has_tumbling = 1;
    partition->plan.slots[0]->tumbling_ms = (uint64_t)start;
}

/* wire.c - executions as AWS's SDKs read them: the event of a turn, and the answers that a function gets while it
 * runs. */
#include <stdio.h>

#include "base/os.h"
#include "base/random.h"
#include "durable/live.h"

/* The SDKs compare times with the clock of their machine (DUR-63), so the times that they get are converted to it. A test
 * that gives its handlers the engine's clock turns this off, and they get the engine's dates. */
static int64_t clock_difference_ms(li_engine *engine)
{
    int64_t to_date = lii_engine_is_shared(engine) ? 0 : lii_engine_offset_ms(engine);
    int64_t difference;
    int64_t is_shifted = 1;

    li_config_get(engine, "durable.shift_times", &is_shifted);
    if (!is_shifted)
        return to_date;
    difference = (int64_t)lii_os_wall_ms() - (int64_t)li_engine_now_ms(engine);
    if (difference > -1000 && difference < 1000)
        return to_date;
    return to_date + difference;
}

/* Milliseconds in the event, seconds in answers (DUR-21). */
static void write_time(lii_json_writer *w, const char *name, uint64_t ms, int64_t difference_ms, int unit)
{
    uint64_t there = (uint64_t)((int64_t)ms + difference_ms);
    char text[40];

    if (ms == 0)
        return;
    if (unit == LII_MILLISECONDS)
        snprintf(text, sizeof text, "%llu", (unsigned long long)there);
    else
        snprintf(text, sizeof text, "%llu.%03u", (unsigned long long)(there / 1000), (unsigned)(there % 1000));
    lii_json_member_raw(w, name, text, strlen(text));
}

static void write_json(lii_json_writer *w, const char *name, li_slice json)
{
    if (!json.ptr)
        return;
    lii_json_member_raw(w, name, json.ptr, json.len);
}

static void write_operation(lii_json_writer *w, const lii_operation *o, int64_t difference, int unit)
{
    static const char *const details[] = {
        "", "StepDetails", "WaitDetails", "CallbackDetails", "ChainedInvokeDetails", "ContextDetails"
    };

    lii_json_open(w, '{');
    lii_json_member_slice(w, "Id", o->id);
    lii_json_member_slice(w, "ParentId", o->parent_id);
    lii_json_member_slice(w, "Name", o->name);
    lii_json_member_string(w, "Type", lii_operation_names[o->type], LI_Z);
    lii_json_member_slice(w, "SubType", o->sub_type);
    write_time(w, "StartTimestamp", o->start_ms, difference, unit);
    write_time(w, "EndTimestamp", o->end_ms, difference, unit);
    lii_json_member_string(w, "Status", lii_state_names[o->state], LI_Z);
    lii_json_key(w, details[o->type]);
    lii_json_open(w, '{');
    if (o->type == LII_TYPE_STEP)
        lii_json_member_u64(w, "Attempt", o->attempt);
    if (o->type == LII_TYPE_STEP && o->state == LII_IS_PENDING)
        write_time(w, "NextAttemptTimestamp", o->due_ms, difference, unit);
    if (o->type == LII_TYPE_WAIT)
        write_time(w, "ScheduledEndTimestamp", o->due_ms, difference, unit);
    if (o->type == LII_TYPE_CALLBACK)
        lii_json_member_slice(w, "CallbackId", o->called->target);
    if (o->type == LII_TYPE_CONTEXT && o->replays_children)
        lii_json_member_bool(w, "ReplayChildren", 1);
    if (o->type != LII_TYPE_WAIT) {
        lii_json_member_slice(w, "Result", o->result);
        write_json(w, "Error", o->error);
    }
    lii_json_close(w, '}');
    lii_json_close(w, '}');
}

int lii_operation_is_hidden(const lii_live *l, const lii_operation *o)
{
    const lii_operation *parent = lii_operation_find(&l->x, o->parent_id);

    for (; parent; parent = lii_operation_find(&l->x, parent->parent_id))
        if (!parent->is_open && !parent->replays_children)
            return 1;
    return 0;
}

void lii_operations_write(lii_json_writer *w, const lii_live *l, size_t *at, size_t max, size_t max_bytes, int unit)
{
    int64_t difference = clock_difference_ms(l->registry->engine);
    size_t began = w->out->len;
    size_t n = 0;

    for (; *at < l->x.n && n < max && w->out->len - began < max_bytes; ++*at) {
        if (lii_operation_is_hidden(l, l->x.operations[*at]))
            continue;
        write_operation(w, l->x.operations[*at], difference, unit);
        n++;
    }
}

void lii_news_write(lii_json_writer *w, const lii_live *l)
{
    int64_t difference = clock_difference_ms(l->registry->engine);
    const lii_operation *o;

    for (o = l->x.news; o; o = o->next_news)
        write_operation(w, o, difference, LII_SECONDS);
}

void lii_token_write(const lii_live *l, char out[80])
{
    lii_id_hex(l->id.bytes, sizeof l->id.bytes, out);
    snprintf(out + LII_TOKEN_ID, 80 - LII_TOKEN_ID, "/%llu", (unsigned long long)l->token);
}

void lii_envelope_write(lii_live *l)
{
    size_t event_most = l->replay ? SIZE_MAX : 5 << 20; /* nobody answers a replay when it asks for more */
    int64_t difference = clock_difference_ms(l->registry->engine);
    char arn[LI_DURABLE_ARN_SIZE], token[80], marker[24], id[LI_ID_TEXT_SIZE];
    const lii_operation *o;
    li_durable_info info;
    lii_json_writer w;
    size_t at = 0;

    lii_live_describe(l, arn, &info);
    lii_token_write(l, token);
    lii_buf_clear(&l->envelope);
    lii_json_begin(&w, &l->envelope);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "DurableExecutionArn", arn, LI_Z);
    lii_json_member_string(&w, "CheckpointToken", token, LI_Z);
    lii_json_key(&w, "UpdatedOperationIds");
    lii_json_open(&w, '[');
    for (o = l->x.news; o; o = o->next_news)
        if (o->is_news == 2)
            lii_json_string(&w, o->id.ptr, o->id.len);
    lii_json_close(&w, ']');
    lii_json_key(&w, "InitialExecutionState");
    lii_json_open(&w, '{');
    lii_json_key(&w, "Operations");
    lii_json_open(&w, '[');
    lii_json_open(&w, '{');
    li_id_format(&l->id, id);
    lii_json_member_string(&w, "Id", id, LI_Z); /* by the end of its ARN AWS's SDK for Python finds it, and its input */
    lii_json_member_string(&w, "Name", info.name.ptr, info.name.len);
    lii_json_member_string(&w, "Type", "EXECUTION", LI_Z);
    lii_json_member_string(&w, "Status", "STARTED", LI_Z);
    write_time(&w, "StartTimestamp", l->x.start_ms, difference, LII_MILLISECONDS);
    lii_json_key(&w, "ExecutionDetails");
    lii_json_open(&w, '{');
    lii_json_member_slice(&w, "InputPayload", l->x.input);
    lii_json_close(&w, '}');
    lii_json_close(&w, '}');
    size_t max_bytes = 0;
    if (l->x.input.len < event_most)
        max_bytes = event_most - l->x.input.len;
    lii_operations_write(&w, l, &at, SIZE_MAX, max_bytes, LII_MILLISECONDS);
    lii_json_close(&w, ']');
    snprintf(marker, sizeof marker, "%zu", at);
    lii_json_member_string(&w, "NextMarker", at < l->x.n ? marker : "", LI_Z);
    lii_json_close(&w, '}');
    lii_json_close(&w, '}');
}

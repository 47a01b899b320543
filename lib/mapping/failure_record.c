/* failure_record.c - the failure records of a batch that was given up: one for all, or one a record where they go to a topic (ESM-200..208). */
#include "mapping/poller.h"

#include <stdio.h>

#include "base/time.h"
#include "json/write.h"

static li_status write_text(void *self, const char *data, size_t len)
{
    return lii_buf_add(self, data, len);
}

/* What goes into a bucket has the event with it, and a folder of its own, which stands behind the record (ESM-203). */
static int is_bucket(const char *target)
{
    return strncmp(target, "arn:", 4) == 0 && strncmp(target + 4 + strcspn(target + 4, ":"), ":s3:", 4) == 0;
}

static int is_topic(const char *target)
{
    return strncmp(target, "kafka://", 8) == 0;
}

/* A record's place instead of ranges (ESM-208). */
static void write_offset(const lii_buf *described, const li_item *item, lii_buf *out)
{
    lii_json_value all = lii_json_root(described->data, described->len), name, value;
    char time[LII_TIME_SIZE];
    lii_json_writer w;
    size_t at = 0;

    lii_json_begin(&w, out);
    while (lii_json_next(all, &at, &name, &value))
        if (!lii_json_text_is(name, "recordsInfo", LI_Z)) {
            lii_json_key_text(&w, name.ptr + 1, name.len - 2);
            lii_json_raw(&w, value.ptr, value.len);
        }
    lii_time_ms(item->arrival_ms, time);
    lii_json_key(&w, "recordInfo");
    lii_json_open(&w, '{');
    /* In the position of an AWS shard, a NUL and the stream's creation time follow the sequence number. */
    lii_json_member_string(&w, "offset", item->sequence.ptr, item->sequence.len > 0 ? strnlen(item->sequence.ptr, item->sequence.len) : 0);
    lii_json_member_string(&w, "timestamp", time, LI_Z);
    lii_json_close(&w, '}');
}

static li_status describe(const lii_batch *batch, const li_item *const *items, size_t n, lii_buf *out)
{
    const li_mapping *m = batch->partition->poller->mapping;
    int is_one = is_topic(batch->partition->poller->on_failure);
    lii_buf all;
    li_writer writer = { write_text, is_one ? &all : out };
    li_status status;

    lii_buf_init(&all, batch->partition->poller->allocator);
    lii_buf_add_byte(&all, '{');
    status = m->ops.describe(m->source.self, &batch->partition->lane, items, n, &writer);
    lii_buf_add_byte(&all, '}');
    if (status == LI_OK && is_one && all.status == LI_OK)
        write_offset(&all, items[0], out);
    status = status == LI_OK ? all.status : status;
    lii_buf_fini(&all);
    return status;
}

static li_status write_record(lii_batch *batch, const li_item *const *items, size_t n)
{
    const lii_poller *p = batch->partition->poller;
    const li_mapping *m = p->mapping;
    char id[LI_ID_TEXT_SIZE], arn[400];
    lii_buf described, event, window;
    li_writer out = { write_text, &event };
    li_status status = LI_OK;
    lii_failure f;

    memset(&f, 0, sizeof f);
    lii_buf_init(&described, p->allocator);
    lii_buf_init(&event, p->allocator);
    lii_buf_init(&window, p->allocator);
    if (m->ops.describe && m->ops.traits->batch_info) {
        status = describe(batch, items, n, &described);
        f.batch_info = m->ops.traits->batch_info;
        f.described = lii_slice(described.data, described.len);
    }
    li_id_format(&batch->id, id);
    snprintf(arn, sizeof arn, "arn:%s:lambda:%s:%s:function:%s", li_engine_get_partition(m->engine), li_engine_get_region(m->engine),
             li_engine_get_account(m->engine), m->name);
    f.request_id = id;
    f.function_arn = arn;
    f.version = batch->version;
    f.time_ms = li_engine_now_ms(m->engine);
    f.attempts = batch->attempts;
    f.reason = batch->reason;
    f.is_uncalled = lii_batch_is_undeliverable(batch);
    if (f.is_uncalled)
        f.condition = "MaximumPayloadSizeExceeded";
    else if (batch->reason == LII_DISCARD_UNDELIVERABLE)
        f.condition = lii_schema_why(batch->decoded ? batch->decoded[items - batch->items] : NULL);
    f.status_code = batch->status_code;
    f.function_error = batch->function_error;
    f.is_object = is_topic(p->on_failure);
    if (status == LI_OK && (f.is_object || is_bucket(p->on_failure)))
        status = m->ops.encode(m->source.self, items, n, &out);
    if (status == LI_OK && event.len > 0 && batch->decoded)
        status = lii_schema_write(p, batch->decoded + (items - batch->items), n, &event);
    if (p->options.tumbling_ms) {
        if (status == LI_OK && event.len > 0)
            status = lii_window_write(batch, &event);
        lii_window_describe(batch, &window);
    }
    f.window = lii_slice(window.data, window.len);
    f.payload = lii_slice(event.data, event.len);
    if (status == LI_OK)
        lii_failure_write(&batch->text, &f);
    status = status != LI_OK ? status : described.status != LI_OK ? described.status : event.status != LI_OK ? event.status : window.status;
    lii_buf_fini(&described);
    lii_buf_fini(&event);
    lii_buf_fini(&window);
    return status;
}

li_status lii_failure_records_write(lii_batch *batch)
{
    const lii_poller *p = batch->partition->poller;
    int is_each = is_topic(p->on_failure);
    li_status status = LI_OK;
    size_t i;

    batch->n_failure_records = is_each ? batch->n : 1;
    batch->failure_records = lii_calloc(p->allocator, batch->n_failure_records, sizeof batch->failure_records[0]);
    if (!batch->failure_records)
        return LI_E_NOMEM;
    for (i = 0; status == LI_OK && i < batch->n_failure_records; i++) {
        lii_failure_record *failure_record = &batch->failure_records[i];

        failure_record->at = batch->text.len;
        status = write_record(batch, batch->items + i, is_each ? 1 : batch->n);
        failure_record->len = batch->text.len - failure_record->at;
        if (is_each && batch->items[i]->group.ptr) {
            failure_record->has_key = 1;
            lii_buf_add(&batch->text, batch->items[i]->group.ptr, batch->items[i]->group.len);
        } else if (!is_each) {
            lii_buf_addf(&batch->text, "aws/lambda/%s/%s", p->mapping->info.uuid, batch->partition->id);
        }
        failure_record->more = batch->text.len - failure_record->at - failure_record->len;
    }
    return status == LI_OK ? batch->text.status : status;
}

/* report.c - the failure records of a batch that was given up: one for all, or one a record where they go to a topic (ESM-200..208). */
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
static void write_place(const lii_buf *described, const li_item *item, lii_buf *out)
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

static li_status describe(const lii_run *run, const li_item *const *items, size_t n, lii_buf *out)
{
    const li_mapping *m = run->lane->poller->mapping;
    int is_one = is_topic(run->lane->poller->on_failure);
    lii_buf all;
    li_writer writer = { write_text, is_one ? &all : out };
    li_status status;

    lii_buf_init(&all, run->lane->poller->allocator);
    lii_buf_add_byte(&all, '{');
    status = m->ops.describe(m->source.self, &run->lane->lane, items, n, &writer);
    lii_buf_add_byte(&all, '}');
    if (status == LI_OK && is_one && all.status == LI_OK)
        write_place(&all, items[0], out);
    status = status == LI_OK ? all.status : status;
    lii_buf_fini(&all);
    return status;
}

static li_status write_record(lii_run *run, const li_item *const *items, size_t n)
{
    const lii_poller *p = run->lane->poller;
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
        status = describe(run, items, n, &described);
        f.batch_info = m->ops.traits->batch_info;
        f.described = lii_slice(described.data, described.len);
    }
    li_id_format(&run->id, id);
    snprintf(arn, sizeof arn, "arn:%s:lambda:%s:%s:function:%s", li_engine_get_partition(m->engine), li_engine_get_region(m->engine),
             li_engine_get_account(m->engine), m->name);
    f.request_id = id;
    f.function_arn = arn;
    f.version = run->version;
    f.time_ms = li_engine_now_ms(m->engine);
    f.attempts = run->attempts;
    f.reason = run->reason;
    f.is_uncalled = lii_run_is_spoiled(run);
    if (f.is_uncalled)
        f.condition = "MaximumPayloadSizeExceeded";
    else if (run->reason == LII_GIVEN_UP_SPOILED)
        f.condition = lii_schema_why(run->decoded ? run->decoded[items - run->items] : NULL);
    f.status_code = run->status_code;
    f.function_error = run->function_error;
    f.is_object = is_topic(p->on_failure);
    if (status == LI_OK && (f.is_object || is_bucket(p->on_failure)))
        status = m->ops.encode(m->source.self, items, n, &out);
    if (status == LI_OK && event.len > 0 && run->decoded)
        status = lii_schema_write(p, run->decoded + (items - run->items), n, &event);
    if (p->options.tumbling_ms) {
        if (status == LI_OK && event.len > 0)
            status = lii_window_write(run, &event);
        lii_window_describe(run, &window);
    }
    f.window = lii_slice(window.data, window.len);
    f.payload = lii_slice(event.data, event.len);
    if (status == LI_OK)
        lii_failure_write(&run->text, &f);
    status = status != LI_OK ? status : described.status != LI_OK ? described.status : event.status != LI_OK ? event.status : window.status;
    lii_buf_fini(&described);
    lii_buf_fini(&event);
    lii_buf_fini(&window);
    return status;
}

li_status lii_report_write(lii_run *run)
{
    const lii_poller *p = run->lane->poller;
    int is_each = is_topic(p->on_failure);
    li_status status = LI_OK;
    size_t i;

    run->n_letters = is_each ? run->n : 1;
    run->letters = lii_calloc(p->allocator, run->n_letters, sizeof run->letters[0]);
    if (!run->letters)
        return LI_E_NOMEM;
    for (i = 0; status == LI_OK && i < run->n_letters; i++) {
        lii_letter *letter = &run->letters[i];

        letter->at = run->text.len;
        status = write_record(run, run->items + i, is_each ? 1 : run->n);
        letter->len = run->text.len - letter->at;
        if (is_each && run->items[i]->group.ptr) {
            letter->has_key = 1;
            lii_buf_add(&run->text, run->items[i]->group.ptr, run->items[i]->group.len);
        } else if (!is_each) {
            lii_buf_addf(&run->text, "aws/lambda/%s/%s", p->mapping->info.uuid, run->lane->id);
        }
        letter->more = run->text.len - letter->at - letter->len;
    }
    return status == LI_OK ? run->text.status : status;
}

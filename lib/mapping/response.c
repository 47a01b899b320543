/* response.c - how many records of each lane a batch's answer says are done (ESM-180..186). */
#include "mapping/poller.h"

#include "json/write.h"
#include "mapping/batch_response.h"

static int is_of_batch(const lii_batch *batch, lii_json_value name)
{
    const lii_partition *partition;

    for (partition = batch->first; partition; partition = lii_batch_joined(batch, partition))
        if (lii_json_text_is(name, partition->lane.id.ptr, partition->lane.id.len))
            return 1;
    return 0;
}

/* A report by offsets is read as one by identifiers, which are the offsets. What another lane of the batch has failed at is nothing to this one;
 * those of other partitions are nobody's, and fail all (ESM-185). */
static size_t read_offsets(const lii_batch *batch, const lii_partition *partition, lii_json_value list, const li_item *const *items, size_t n,
                           unsigned char *failed)
{
    lii_json_value entry, id, name;
    size_t at = 0, len;
    lii_json_writer w;
    lii_buf plain;

    lii_buf_init(&plain, partition->poller->allocator);
    lii_json_begin(&w, &plain);
    lii_buf_add_z(&plain, "{\"batchItemFailures\":[");
    while (lii_json_next(list, &at, NULL, &entry)) {
        id = lii_json_get(lii_json_get(entry, "itemIdentifier", LI_Z), "offset", LI_Z);
        name = lii_json_get(lii_json_get(entry, "itemIdentifier", LI_Z), "partition", LI_Z);
        len = id.type == LII_JSON_NUMBER && name.type == LII_JSON_STRING ? id.len : 0;
        if (len > 0 && !lii_json_text_is(name, partition->lane.id.ptr, partition->lane.id.len)) {
            if (is_of_batch(batch, name))
                continue;
            len = 0;
        }
        lii_json_open(&w, '{');
        lii_json_member_string(&w, "itemIdentifier", len ? id.ptr : "", len);
        lii_json_close(&w, '}');
    }
    lii_buf_add_z(&plain, "]}");
    n = plain.status == LI_OK ? lii_report_read(plain.data, plain.len, items, n, failed) : (memset(failed, 1, n), n);
    lii_buf_fini(&plain);
    return n;
}

static size_t read_report(const lii_batch *batch, const lii_partition *partition, const li_invoke_result *result, const li_item *const *items, size_t n,
                          unsigned char *failed)
{
    lii_json_value list = { NULL, 0, LII_JSON_NONE };

    if (partition->poller->mapping->ops.traits->report == LI_REPORT_OFFSET && result->payload_len > 0 &&
        lii_json_check(result->payload, result->payload_len, LII_JSON_DEPTH, NULL) == 0)
        list = lii_json_get(lii_json_root(result->payload, result->payload_len), "batchItemFailures", LI_Z);
    return list.type == LII_JSON_ARRAY ? read_offsets(batch, partition, list, items, n, failed)
                                       : lii_report_read(result->payload, result->payload_len, items, n, failed);
}

/* A record that failed and all after it in its lane come again, whatever became of them (ESM-180). */
static size_t count_reported(const lii_batch *batch, const lii_partition *partition, const li_invoke_result *result, size_t at)
{
    unsigned char *failed = (unsigned char *)(void *)(batch->items + batch->n) + at;
    size_t n = partition->plan.slots[batch->slot].n_joined;
    const unsigned char *first;

    if (read_report(batch, partition, result, batch->items + at, n, failed) == 0)
        return n;
    first = memchr(failed, 1, n);
    return first ? (size_t)(first - failed) : n;
}

void lii_response_read(lii_batch *batch, const li_invoke_result *result)
{
    const lii_poller *p = batch->partition->poller;
    int is_failed = result->function_error != LI_FUNCTION_ERROR_NONE || (p->options.tumbling_ms && !lii_window_take(batch, result));
    int is_reporting = lii_report_counts(p->mapping->info.response_types, result->payload, result->payload_len);
    lii_partition *partition;
    size_t at = 0, n, done = 0;

    for (partition = batch->first; partition; partition = lii_batch_joined(batch, partition), at += n) {
        n = partition->plan.slots[batch->slot].n_joined;
        partition->batches[batch->slot].n_done = is_failed ? 0 : is_reporting && n > 0 ? count_reported(batch, partition, result, at) : n;
        done += partition->batches[batch->slot].n_done;
    }
    batch->n_all_done = done;
    if (batch->n == 0 && !is_failed)     /* the last call of a window */
        batch->n_done = batch->n_all_done = 1;
}

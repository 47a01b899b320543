/* answer.c - how many records of each lane a batch's answer says are done (ESM-180..186). */
#include "mapping/poller.h"

#include "json/write.h"
#include "mapping/batch_response.h"

static int is_of_batch(const lii_run *run, lii_json_value partition)
{
    const lii_polled_lane *lane;

    for (lane = run->first; lane; lane = lii_run_joined(run, lane))
        if (lii_json_text_is(partition, lane->lane.id.ptr, lane->lane.id.len))
            return 1;
    return 0;
}

/* A report by offsets is read as one by identifiers, which are the offsets. What another lane of the batch has failed at is nothing to this one;
 * those of other partitions are nobody's, and fail all (ESM-185). */
static size_t read_offsets(const lii_run *run, const lii_polled_lane *lane, lii_json_value list, const li_item *const *items, size_t n,
                           unsigned char *failed)
{
    lii_json_value entry, id, partition;
    size_t at = 0, len;
    lii_json_writer w;
    lii_buf plain;

    lii_buf_init(&plain, lane->poller->allocator);
    lii_json_begin(&w, &plain);
    lii_buf_add_z(&plain, "{\"batchItemFailures\":[");
    while (lii_json_next(list, &at, NULL, &entry)) {
        id = lii_json_get(lii_json_get(entry, "itemIdentifier", LI_Z), "offset", LI_Z);
        partition = lii_json_get(lii_json_get(entry, "itemIdentifier", LI_Z), "partition", LI_Z);
        len = id.type == LII_JSON_NUMBER && partition.type == LII_JSON_STRING ? id.len : 0;
        if (len > 0 && !lii_json_text_is(partition, lane->lane.id.ptr, lane->lane.id.len)) {
            if (is_of_batch(run, partition))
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

static size_t read_report(const lii_run *run, const lii_polled_lane *lane, const li_invoke_result *result, const li_item *const *items, size_t n,
                          unsigned char *failed)
{
    lii_json_value list = { NULL, 0, LII_JSON_NONE };

    if (lane->poller->mapping->ops.traits->report == LI_REPORT_OFFSET && result->payload_len > 0 &&
        lii_json_check(result->payload, result->payload_len, LII_JSON_DEPTH, NULL) == 0)
        list = lii_json_get(lii_json_root(result->payload, result->payload_len), "batchItemFailures", LI_Z);
    return list.type == LII_JSON_ARRAY ? read_offsets(run, lane, list, items, n, failed)
                                       : lii_report_read(result->payload, result->payload_len, items, n, failed);
}

/* A record that failed and all after it in its lane come again, whatever became of them (ESM-180). */
static size_t count_reported(const lii_run *run, const lii_polled_lane *lane, const li_invoke_result *result, size_t at)
{
    unsigned char *failed = (unsigned char *)(void *)(run->items + run->n) + at;
    size_t n = lane->plan.ways[run->way].n_joined;
    const unsigned char *first;

    if (read_report(run, lane, result, run->items + at, n, failed) == 0)
        return n;
    first = memchr(failed, 1, n);
    return first ? (size_t)(first - failed) : n;
}

void lii_answer_read(lii_run *run, const li_invoke_result *result)
{
    const lii_poller *p = run->lane->poller;
    int is_failed = result->function_error != LI_FUNCTION_ERROR_NONE || (p->options.tumbling_ms && !lii_window_take(run, result));
    int is_reporting = lii_report_counts(p->mapping->info.response_types, result->payload, result->payload_len);
    lii_polled_lane *lane;
    size_t at = 0, n, done = 0;

    for (lane = run->first; lane; lane = lii_run_joined(run, lane), at += n) {
        n = lane->plan.ways[run->way].n_joined;
        lane->runs[run->way].n_done = is_failed ? 0 : is_reporting && n > 0 ? count_reported(run, lane, result, at) : n;
        done += lane->runs[run->way].n_done;
    }
    run->n_all_done = done;
    if (run->n == 0 && !is_failed)     /* the last call of a window */
        run->n_done = run->n_all_done = 1;
}

/* resume.c - skips the records that a partition's last owner has finished beyond the committed offset. buffer.c asks it about
 * each message.
 *
 * The log may have been truncated or recreated since. So the unfinished records wait, and nothing is committed, until the
 * last record of the metadata has arrived with the same fingerprint. After any doubt, the partition is read again in full. */
#include "connector/kafka/kafka.h"

enum { LONG_RANGE = 1000000 };
enum { SEEKS_MOST = 10, WAITING_MOST = 256 << 20 }; /* the second is in bytes, beyond the buffer's budget */

void lii_kafka_resume_begin(lii_kafka *k, lii_kafka_lane *lane, const rd_kafka_topic_partition_t *committed)
{
    lii_kafka_progress *p = &lane->progress;
    li_slice text = lii_topic_tag_remove(lii_piece(committed->metadata, committed->metadata_size));
    int untried = LII_METADATA_UNTRIED;

    if (!k->metadata)
        return;
    p->n_changes = 1; /* is_open must be stored before the first record can crash the process */
    p->n_awaited = 1;
    if (text.len == 0)
        return;
    lii_metadata_begin(k->metadata, lii_kafka_place(k, lane), committed->offset);
    if (!lii_metadata_read(k->metadata, text)) {
        lii_kafka_report(
            k->host, LI_SOURCE_WARNING, lane, 0,
            "the commit's metadata is of another program, group or offset, so all records from offset %lld will run",
            (long long)committed->offset);
        return;
    }
    atomic_compare_exchange_strong(&k->consumer->metadata, &untried, LII_METADATA_WORKS);
    p->was_interrupted = k->metadata->is_open;
    if (k->metadata->last - k->metadata->offset > LONG_RANGE)
        lii_kafka_report(
            k->host, LI_SOURCE_WARNING, lane, 0,
            "nothing runs until the offsets %lld to %lld have been read again, because the first is unfinished; dead_letters would let the offset move on",
            (long long)k->metadata->offset, (long long)k->metadata->last);
    if (k->metadata->last >= k->metadata->offset)
        p->inherited = lii_alloc(&k->allocator, sizeof *p->inherited);
    if (p->inherited)
        *p->inherited = *k->metadata;
}

void lii_kafka_resume_end(lii_kafka *k, lii_kafka_lane *lane)
{
    lii_free(&k->allocator, lane->progress.inherited);
    lane->progress.inherited = NULL;
    k->has_changes = 1;
}

static void seek_back(lii_kafka *k, lii_kafka_lane *lane, const rd_kafka_message_t *m)
{
    rd_kafka_resp_err_t err = rd_kafka_seek(m->rkt, lane->partition, lane->expected, 0);

    if (err)
        lii_kafka_trouble(k, err, rd_kafka_err2str(err));
    else
        lane->progress.n_seeks++;
    k->buffer.moved = k->buffer.queue_size; /* the fetchers are woken */
}

static void doubt(lii_kafka *k, lii_kafka_lane *lane, const rd_kafka_message_t *m, const char *why)
{
    int64_t offset = lane->progress.inherited->offset;

    lii_kafka_report(k->host, LI_SOURCE_WARNING, lane, 0,
                     "finished records from offset %lld will run again, because %s", (long long)offset, why);
    lii_kafka_resume_end(k, lane);
    while (lane->last)
        lii_kafka_buffer_remove_last(k, lane);
    lane->expected = offset;
    lane->finished = offset;
    lane->last_timestamp = INT64_MIN;
    lane->progress.doubted = m->err ? m->offset : m->offset + 1;
    lane->progress.n_seeks = 1;
    seek_back(k, lane, m);
}

/* Before librdkafka 2.1, a rebalance can undo a seek. The records can also be gone, so it is repeated only a few times. */
static lii_resume_fate check_seek(lii_kafka *k, lii_kafka_lane *lane, const rd_kafka_message_t *m)
{
    int is_back = m->offset < lane->progress.doubted || m->offset <= lane->expected;

    if (!is_back && lane->progress.n_seeks <= SEEKS_MOST) {
        seek_back(k, lane, m);
        return LII_RESUME_IGNORE;
    }
    if (!is_back)
        lii_kafka_report(k->host, LI_SOURCE_WARNING, lane, 0, "the broker no longer returns the offsets %lld to %lld",
                         (long long)lane->expected, (long long)m->offset - 1);
    lane->progress.n_seeks = 0;
    return LII_RESUME_TAKE;
}

static const char log_has_changed[] = "the topic has been compacted, truncated or recreated";

static lii_gap gap_of_message(const rd_kafka_message_t *m)
{
    return (lii_gap){ .offset = m->offset, .key = lii_metadata_key((li_slice){ m->key, m->key_len }) };
}

/* The last record is taken in any case, for its fingerprint. */
lii_resume_fate lii_kafka_resume_judge(lii_kafka *k, lii_kafka_lane *lane, const rd_kafka_message_t *m)
{
    lii_metadata *inherited = lane->progress.inherited;
    lii_gap record;

    if (!inherited)
        return lane->progress.n_seeks > 0 ? check_seek(k, lane, m) : LII_RESUME_TAKE;
    if (m->err || m->offset < lane->expected || m->offset > inherited->last) {
        doubt(k, lane, m, log_has_changed);
        return LII_RESUME_IGNORE;
    }
    if (k->buffer.bytes > 2 * k->buffer.budget + WAITING_MOST) {
        doubt(k, lane, m, "the unfinished ones among them take more than 256 MiB");
        return LII_RESUME_IGNORE;
    }
    record = gap_of_message(m);
    return m->offset < inherited->last && lii_metadata_is_finished(inherited, &record) ? LII_RESUME_SKIP
                                                                                       : LII_RESUME_TAKE;
}

void lii_kafka_resume_taken(lii_kafka *k, lii_kafka_lane *lane, const rd_kafka_message_t *m)
{
    lii_metadata *inherited = lane->progress.inherited;
    lii_gap record = gap_of_message(m);
    int is_finished = lii_metadata_is_finished(inherited, &record);

    lane->last->past = record.past;
    if (m->offset < inherited->last)
        return;
    if (lii_kafka_fingerprint(lane->last) != inherited->fingerprint) {
        doubt(k, lane, m, log_has_changed);
        return;
    }
    lii_kafka_progress_cover(k, lane, lane->last);
    if (is_finished)
        lii_kafka_buffer_remove_last(k, lane);
    lii_kafka_resume_end(k, lane);
    k->host->post_event(k->host->host, LI_SOURCE_READY, NULL, 0);
}

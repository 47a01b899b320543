/* buffer.c - holds the records of all partitions within one budget, from their arrival until they are finished. source.c and
 * group.c call it in the mapping's turn.
 *
 * librdkafka limits each of its queues separately, so all partitions share one, and its records are sorted into lanes here.
 * If the lane of the next record is full, the whole queue waits while the handlers are fast. Otherwise that partition is
 * paused, so that the others can go on. Pausing comes second because librdkafka discards what it has prefetched. */
#include "base/invariant.h"
#include "base/list.h"
#include "connector/kafka/kafka.h"

enum { TAKEN_MOST = 100000, DAMAGE_RETRY_MS = 5000 };
enum { BRISK_MS = 500, PATIENCE_MS = 2000, PATIENCE_EACH_MS = 200, PATIENCE_MOST_MS = 30000 };

static size_t size_of(const lii_kafka_record *r)
{
    return sizeof *r + r->key.len + r->value.len + r->size;
}

/* ---- flow control */

/* A lane may hold as much as is still free, so one alone gets half of the budget. Each also has a share that blocked lanes cannot take. */
static size_t limit_of(const lii_kafka *k)
{
    const lii_kafka_buffer *b = &k->buffer;
    size_t share = b->budget / (k->n_owned + 1);

    return b->bytes + share < b->budget ? b->budget - b->bytes : share;
}

/* Before librdkafka 2.2, a thread that has nothing to fetch sleeps for a second, unless it gets a request to send. This one's response is ignored. */
static void wake_fetchers(lii_kafka *k)
{
    rd_kafka_topic_partition_list_t *list;

    k->buffer.moved = 0;
    if (!lii_kafka_is_older_than(2, 2, 0))
        return;
    list = lii_kafka_list_owned(k);
    rd_kafka_offsets_for_times(k->client, list, 0);
    rd_kafka_topic_partition_list_destroy(list);
}

/* A partition resumes after the last message that was taken from the queue. */
static void set_paused(lii_kafka *k, lii_kafka_lane *lane, int is_paused)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);

    rd_kafka_topic_partition_list_add(list, lane->topic->name, lane->partition);
    if (is_paused)
        rd_kafka_pause_partitions(k->client, list);
    else
        rd_kafka_resume_partitions(k->client, list);
    rd_kafka_topic_partition_list_destroy(list);
    lane->is_paused = is_paused;
    k->buffer.moved = k->buffer.queue_size; /* the next fill wakes the fetchers */
}

/* librdkafka discards the messages that it has fetched before. */
static void seek(const lii_kafka *k, const lii_kafka_lane *lane, int64_t offset)
{
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);

    rd_kafka_topic_partition_list_add(list, lane->topic->name, lane->partition)->offset = offset;
    rd_kafka_error_destroy(rd_kafka_seek_partitions(k->client, list, 0));
    rd_kafka_topic_partition_list_destroy(list);
}

/* Another leader may have an intact copy of the damaged batch, or the batch may have been deleted. */
static void retry_damaged(lii_kafka *k, lii_kafka_lane *lane)
{
    lane->damage.retry_ms = 0;
    set_paused(k, lane, 0);
    seek(k, lane, lane->expected >= 0 ? lane->expected : lane->damage.offset);
}

/* The handlers are fast if they take a quarter of librdkafka's queue in BRISK_MS. */
static void note_consumed(lii_kafka_buffer *b, size_t bytes)
{
    b->bytes -= bytes;
    b->consumed += bytes;
    if (b->consumed < b->queue_size / 4)
        return;
    b->consumed = 0;
    b->brisk_until_ms = lii_kafka_real_ms() + BRISK_MS;
}

static int may_wait(const lii_kafka_buffer *b, uint64_t now_ms)
{
    return b->n_starved == 0 && now_ms < b->brisk_until_ms;
}

static void note_fed(lii_kafka *k, lii_kafka_lane *lane, uint64_t now_ms)
{
    if (lane->is_starved)
        k->buffer.n_starved--;
    lane->is_starved = 0;
    lane->fed_ms = now_ms;
}

/* How long a partition waits for its turn while the handlers are fast. Ending that wait can cost a fetch of every partition. */
static uint64_t patience_ms(const lii_kafka *k)
{
    uint64_t wait_ms = PATIENCE_MS + (uint64_t)k->n_owned * PATIENCE_EACH_MS;

    return wait_ms < PATIENCE_MOST_MS ? wait_ms : PATIENCE_MOST_MS;
}

/* Each time that its queue was full, librdkafka begins with the same partitions, and these can fill the whole response. */
void lii_kafka_buffer_review(lii_kafka *k)
{
    uint64_t now_ms = lii_kafka_real_ms();

    for (lii_kafka_lane *lane = k->lanes; lane; lane = lane->next) {
        if (!lane->until_ms && lane->damage.retry_ms != 0 && lane->damage.retry_ms <= now_ms)
            retry_damaged(k, lane);
        if (lane->until_ms || lane->unfetched || lane->damage.err || lane->end <= lane->expected) {
            note_fed(k, lane, now_ms);
        } else if (!lane->is_starved && now_ms >= lane->fed_ms + patience_ms(k)) {
            lane->is_starved = 1;
            k->buffer.n_starved++;
        }
    }
}

/* ---- arriving records */

/* Only the queues of lanes are forwarded to ours, so a single topic needs no lookup. */
static lii_kafka_lane *lane_of_message(const lii_kafka *k, const rd_kafka_message_t *m)
{
    if (k->subscription.n == 1)
        return lii_kafka_lane_at(k->subscription.topics, m->partition);
    if (!m->rkt)
        return NULL;
    return lii_kafka_lane_at(lii_kafka_topic_named(&k->subscription, rd_kafka_topic_name(m->rkt)), m->partition);
}

/* Compaction and transactions leave gaps too, but not before the start of the log. */
static void report_deleted(const lii_kafka *k, const lii_kafka_lane *lane, int64_t offset)
{
    int64_t start = -1;
    int64_t end;

    rd_kafka_get_watermark_offsets(k->client, lane->topic->name, lane->partition, &start, &end);
    if (start > offset)
        start = offset;
    if (start > lane->expected)
        lii_kafka_report(k->host, LI_SOURCE_SKIPPED, lane, (uint64_t)(start - lane->expected),
                         "the offsets %lld to %lld were deleted before they were read; check the topic's retention",
                         (long long)lane->expected, (long long)start - 1);
}

/* The held records from this offset on are of the old log, so their offsets must not be committed. */
static void start_over(lii_kafka *k, lii_kafka_lane *lane, int64_t offset)
{
    if (offset == 0)
        lane->rewound_ms = lii_kafka_real_ms();
    for (lii_kafka_record *r = lane->first; r; r = r->next) {
        if (r->resume_at < offset)
            continue;
        r->resume_at = offset;
        r->is_stale = 1;
    }
    lii_kafka_progress_cover(k, lane, NULL);
    lane->finished = lane->first ? lane->first->resume_at : offset;
    lane->committed = -1;
}

/* The partition goes on at this offset. A gap, such as a transaction's marker, is committed with the record before it. */
static void move_to(lii_kafka *k, lii_kafka_lane *lane, int64_t offset)
{
    if (offset < lane->expected) {
        lii_kafka_report(k->host, LI_SOURCE_WARNING, lane, 0,
                         "the offset has gone back from %lld to %lld, because the topic was recreated or truncated",
                         (long long)lane->expected, (long long)offset);
        start_over(k, lane, offset);
        k->ids.is_doubted = 1;
    } else if (lane->expected >= 0 && offset > lane->expected) {
        report_deleted(k, lane, offset);
        if (!lane->last)
            lane->finished = offset;
    }
    lane->expected = offset;
}

/* librdkafka pauses all partitions for a rebalance. A message that is taken at that moment comes again. */
static int is_repeated(const lii_kafka_lane *lane, const rd_kafka_message_t *m)
{
    return m->offset == lane->expected - 1 && rd_kafka_message_timestamp(m, NULL) == lane->last_timestamp;
}

/* A consumer commits before its first record runs, so it needs an offset at once. */
static void pass_message(lii_kafka *k, lii_kafka_lane *lane, const rd_kafka_message_t *m)
{
    move_to(k, lane, m->offset);
    lane->expected++;
    lii_owed_clear(&lane->owed);
    lane->last_timestamp = rd_kafka_message_timestamp(m, NULL);
    k->buffer.moved += sizeof(lii_kafka_record) + m->key_len + m->len;
    if (k->metadata && !lane->first)
        lane->finished = m->offset;
}

/* Returns 0 if the message has to wait. */
static int add_record(lii_kafka *k, lii_kafka_lane *lane, rd_kafka_message_t *m, uint64_t now_ms)
{
    int is_full = lane->bytes > limit_of(k) && !lane->progress.inherited;
    lii_kafka_record *r;

    if (is_full && may_wait(&k->buffer, now_ms))
        return 0;
    r = lii_kafka_record_new(k, lane, m);
    if (!r) {
        lii_kafka_trouble(k, RD_KAFKA_RESP_ERR__CRIT_SYS_RESOURCE, "out of memory for a record");
        return 0;
    }
    pass_message(k, lane, m);
    r->previous = lane->last;
    r->is_listed = 1;
    LII_LIST_ADD(lane->first, lane->last, r);
    if (!lane->unfetched)
        lane->unfetched = r;
    lane->bytes += size_of(r);
    k->buffer.bytes += size_of(r);
    k->buffer.moved += r->size;
    if (lane->progress.inherited)
        lii_kafka_resume_taken(k, lane, m);
    if (is_full && !lane->is_paused)
        set_paused(k, lane, 1);
    lii_kafka_trouble(k, RD_KAFKA_RESP_ERR_NO_ERROR, NULL);
    return 1;
}

/* Only a fetch shows that reading is allowed again, and librdkafka reports an empty one only once for each offset. A
 * seek makes it report the partition's end again. */
static void note_denied(const lii_kafka *k, lii_kafka_lane *lane)
{
    if (!lane || lane->is_denied)
        return;
    lane->is_denied = 1;
    if (!lane->until_ms && lane->expected >= 0)
        seek(k, lane, lane->expected);
}

/* These stand for a wrong checksum, a failed decompression, and an unknown format or codec. */
static int is_damage(rd_kafka_resp_err_t err)
{
    return err == RD_KAFKA_RESP_ERR__BAD_MSG || err == RD_KAFKA_RESP_ERR__BAD_COMPRESSION ||
           err == RD_KAFKA_RESP_ERR__NOT_IMPLEMENTED;
}

/* librdkafka would skip the batch, or misread what follows it and go on at a wrong offset. */
static void note_damage(lii_kafka *k, lii_kafka_lane *lane, const rd_kafka_message_t *m, uint64_t now_ms)
{
    if (!lane->damage.err)
        lii_kafka_report(k->host, LI_SOURCE_WARNING, lane, 0, "the partition stops before a damaged batch: %s",
                         rd_kafka_message_errstr(m));
    lane->damage.err = m->err;
    lane->damage.offset = m->offset;
    lane->damage.retry_ms = now_ms + DAMAGE_RETRY_MS;
    set_paused(k, lane, 1);
}

/* Returns 0 if the message has to wait. */
static int take_message(lii_kafka *k, lii_kafka_lane *lane, rd_kafka_message_t *m, uint64_t now_ms)
{
    int is_end = m->err == RD_KAFKA_RESP_ERR__PARTITION_EOF;
    lii_resume_fate fate;

    if (lane && lane->damage.retry_ms != 0)
        return 1;
    if (lane && !lane->until_ms && is_damage(m->err)) {
        note_damage(k, lane, m, now_ms);
        return 1;
    }
    if (m->err == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED)
        note_denied(k, lane);
    if (m->err && lii_kafka_spares_other_topics(k, m->err)) {
        lii_kafka_report(k->host, LI_SOURCE_WARNING, lane, 0, "%s", rd_kafka_message_errstr(m));
        return 1;
    }
    if (m->err && !is_end) {
        lii_kafka_trouble(k, m->err, rd_kafka_message_errstr(m));
        return 1;
    }
    if (!lane || lane->until_ms)
        return 1;
    note_fed(k, lane, now_ms);
    lane->is_denied = 0;
    lane->damage.err = RD_KAFKA_RESP_ERR_NO_ERROR;
    if (!is_end && is_repeated(lane, m))
        return 1;
    fate = lii_kafka_resume_judge(k, lane, m);
    if (fate == LII_RESUME_TAKE && !is_end)
        return add_record(k, lane, m, now_ms);
    if (fate == LII_RESUME_TAKE)
        move_to(k, lane, m->offset);
    else if (fate == LII_RESUME_SKIP)
        pass_message(k, lane, m);
    if (k->is_troubled == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED)
        lii_kafka_trouble(k, RD_KAFKA_RESP_ERR_NO_ERROR, NULL);
    return 1;
}

/* Messages are taken singly, because rd_kafka_consume_batch_queue of librdkafka 2.0 can lose some when a partition is paused. */
void lii_kafka_buffer_fill(lii_kafka *k, const lii_kafka_lane *fetching)
{
    lii_kafka_buffer *b = &k->buffer;
    uint64_t now_ms = lii_kafka_real_ms();
    int has_news = 0;
    int n_taken = 0;

    if (b->bytes == 0)
        b->brisk_until_ms = now_ms + BRISK_MS;
    while (b->head || (b->head = rd_kafka_consume_queue(b->queue, 0)) != NULL) {
        lii_kafka_lane *lane = lane_of_message(k, b->head);
        int was_empty = lane && !lane->unfetched;

        if (!take_message(k, lane, b->head, now_ms))
            break;
        if (was_empty && lane->unfetched && lane != fetching)
            has_news = 1;
        rd_kafka_message_destroy(b->head);
        b->head = NULL;
        if (++n_taken == TAKEN_MOST) { /* skipped records fill no lane, so nothing else would end the turn */
            k->host->post_event(k->host->host, LI_SOURCE_LANES, NULL, 0);
            break;
        }
    }
    if (b->moved >= b->queue_size / 2)
        wake_fetchers(k);
    if (has_news)
        k->host->post_event(k->host->host, LI_SOURCE_READY, NULL, 0);
}

/* ---- the engine's side */

static void link_records(lii_kafka_lane *lane, lii_kafka_record *earlier, lii_kafka_record *later)
{
    lii_kafka_record **from_earlier = earlier ? &earlier->next : &lane->first;
    lii_kafka_record **from_later = later ? &later->previous : &lane->last;

    *from_earlier = later;
    *from_later = earlier;
}

/* A consumer fetches singly while it holds old records, so that none of them keeps the memory of others. */
static void separate_next(lii_kafka *k, lii_kafka_lane *lane)
{
    lii_kafka_record *shared = lane->unfetched;
    lii_kafka_record *own = lii_kafka_record_separate(k, shared);

    if (!own)
        return;
    link_records(lane, shared->previous, own);
    link_records(lane, own, shared->next);
    lane->unfetched = own;
    shared->is_listed = 0;
    lii_kafka_block_release(k, shared->block);
}

static size_t lend_records(lii_kafka *k, lii_kafka_lane *lane, li_item *items, size_t max)
{
    size_t bytes = 0;
    size_t n = 0;

    for (; n < max && lane->unfetched; lane->unfetched = lane->unfetched->next) {
        lii_kafka_record_lend(lane->unfetched, &items[n++]);
        bytes += size_of(lane->unfetched);
    }
    lane->bytes -= bytes;
    note_consumed(&k->buffer, bytes);
    return n;
}

/* A queue that is not empty announces no records, so the room that a fetch makes is filled at once. */
size_t lii_kafka_buffer_fetch(lii_kafka *k, lii_kafka_lane *lane, li_item *items, size_t max)
{
    size_t n;

    lii_kafka_buffer_fill(k, lane);
    if (lane->progress.inherited)
        return 0;
    if (lii_kafka_progress_is_awaited(k, lane)) {
        k->has_changes = 1;
        return 0;
    }
    if (k->metadata && max == 1 && lane->unfetched)
        separate_next(k, lane);
    n = lend_records(k, lane, items, max);
    if (lane->is_paused && lane->damage.retry_ms == 0 && lane->bytes <= limit_of(k) / 4)
        set_paused(k, lane, 0);
    if (n > 0)
        lii_kafka_buffer_fill(k, NULL);
    return n;
}

static lii_kafka_record *find_fetched(const lii_kafka_lane *lane, int64_t offset)
{
    for (lii_kafka_record *r = lane->first; r && r != lane->unfetched; r = r->next)
        if (r->offset == offset)
            return r;
    return NULL;
}

void lii_kafka_buffer_rewind(lii_kafka *k, lii_kafka_lane *lane, int64_t last)
{
    const lii_kafka_record *kept = find_fetched(lane, last);
    lii_kafka_record *from = kept ? kept->next : lane->first;

    for (const lii_kafka_record *r = from; r && r != lane->unfetched; r = r->next) {
        lane->bytes += size_of(r);
        k->buffer.bytes += size_of(r);
    }
    lane->unfetched = from;
}

void lii_kafka_buffer_remove(lii_kafka *k, lii_kafka_lane *lane, lii_kafka_record *r)
{
    LII_ASSERT(r->is_listed && (r->previous || lane->first == r));
    link_records(lane, r->previous, r->next);
    r->is_listed = 0;
    lii_kafka_block_release(k, r->block);
    if (lane->first) {
        lane->finished = lane->first->resume_at;
        return;
    }
    lane->finished = lane->expected;
    lii_kafka_block_release(k, lane->block);
    lane->block = NULL;
}

void lii_kafka_buffer_remove_last(lii_kafka *k, lii_kafka_lane *lane)
{
    if (lane->unfetched == lane->last)
        lane->unfetched = NULL;
    lane->bytes -= size_of(lane->last);
    k->buffer.bytes -= size_of(lane->last);
    lii_kafka_buffer_remove(k, lane, lane->last);
}

static void release_before(lii_kafka *k, lii_kafka_lane *lane, const lii_kafka_record *kept)
{
    while (lane->first && lane->first != kept)
        lii_kafka_buffer_remove(k, lane, lane->first);
}

/* The record is gone if its partition has been lost. */
void lii_kafka_buffer_finish(lii_kafka *k, lii_kafka_lane *lane, int64_t last)
{
    const lii_kafka_record *r = find_fetched(lane, last);

    if (r)
        release_before(k, lane, r->next);
}

static void discard_head(lii_kafka *k, const lii_kafka_lane *lane)
{
    lii_kafka_buffer *b = &k->buffer;

    if (!b->head || lane_of_message(k, b->head) != lane)
        return;
    rd_kafka_message_destroy(b->head);
    b->head = NULL;
}

/* The held records still run, because they may be of the old topic. resume.c repeats the seek if it has no effect. */
void lii_kafka_buffer_restart(lii_kafka *k, lii_kafka_lane *lane)
{
    discard_head(k, lane);
    lii_kafka_resume_end(k, lane);
    start_over(k, lane, 0);
    lane->expected = 0;
    lane->last_timestamp = INT64_MIN;
    lane->progress.doubted = 0;
    lane->progress.n_seeks = 1;
    if (lane->damage.retry_ms != 0)
        retry_damaged(k, lane);
    else
        seek(k, lane, 0);
    k->host->post_event(k->host->host, LI_SOURCE_READY, NULL, 0);
}

/* librdkafka would keep the partition paused in its next assignment. */
void lii_kafka_buffer_clear(lii_kafka *k, lii_kafka_lane *lane)
{
    lii_kafka_buffer *b = &k->buffer;

    discard_head(k, lane);
    memset(&lane->damage, 0, sizeof lane->damage);
    if (lane->is_paused && !k->is_closing)
        set_paused(k, lane, 0);
    release_before(k, lane, NULL);
    lii_kafka_resume_end(k, lane);
    lii_kafka_progress_cover(k, lane, NULL);
    lane->progress = (lii_kafka_progress){ 0 };
    note_fed(k, lane, lii_kafka_real_ms());
    b->bytes -= lane->bytes;
    lane->bytes = 0;
    lane->unfetched = NULL;
    lane->finished = -1;
    lane->refusal = RD_KAFKA_RESP_ERR_NO_ERROR;
}

/* progress.c - follows the single records of li_consume, and writes the metadata of its commits. The mapping calls it
 * through lii_consumer_ops, and commit.c for each commit. A lane's list has exactly its unfinished records. */
#include "base/invariant.h"
#include "connector/kafka/kafka.h"

enum { FINGERPRINT_BYTES = 4096, READ_BACK_MS = 3000, MISSES_MOST = 5 };

static int sends_metadata(const lii_kafka *k)
{
    return k->metadata && k->consumer && atomic_load(&k->consumer->metadata) != LII_METADATA_FAILS;
}

/* A process that is killed after it was asked to stop is no evidence against a record. */
static int is_open(const lii_kafka *k, const lii_kafka_lane *lane)
{
    return !lane->until_ms && !k->is_closing && !k->is_held;
}

uint32_t lii_kafka_place(const lii_kafka *k, const lii_kafka_lane *lane)
{
    uint32_t hash = lii_metadata_hash(0, lii_piece(k->group, strlen(k->group) + 1));

    return lii_metadata_hash(hash, lii_slice(lane->id, LI_Z));
}

uint32_t lii_kafka_fingerprint(const lii_kafka_record *r)
{
    uint32_t hash = lii_metadata_hash_number(lii_metadata_key(r->key), r->timestamp);

    hash = lii_metadata_hash_number(hash, (int64_t)r->value.len);
    return lii_metadata_hash(
        hash, lii_piece(r->value.ptr, r->value.len < FINGERPRINT_BYTES ? r->value.len : FINGERPRINT_BYTES));
}

void lii_kafka_progress_cover(lii_kafka *k, lii_kafka_lane *lane, lii_kafka_record *newest)
{
    if (newest)
        lii_kafka_block_retain(newest->block);
    if (lane->progress.newest)
        lii_kafka_block_release(k, lane->progress.newest->block);
    lane->progress.newest = newest;
}

/* ---- commits */

int lii_kafka_progress_is_unstored(const lii_kafka *k, const lii_kafka_lane *lane)
{
    const lii_kafka_progress *p = &lane->progress;

    if (!sends_metadata(k))
        return p->is_open; /* a plain commit must replace the last text */
    return p->n_stored < p->n_changes || p->is_open != is_open(k, lane);
}

int lii_kafka_progress_is_awaited(const lii_kafka *k, const lii_kafka_lane *lane)
{
    const lii_kafka_progress *p = &lane->progress;

    return p->n_stored < p->n_awaited && lane->finished >= 0 && !p->inherited && sends_metadata(k);
}

static lii_gap gap_of_record(lii_kafka_record *r, int counts_mark)
{
    lii_record_past past = r->past;

    if (r->key_hash == 0)
        r->key_hash = lii_metadata_key(r->key);
    if (counts_mark && r->mark != LII_MARK_NONE)
        past.interruptions++;
    if (counts_mark && r->mark == LII_MARK_ALONE)
        past.crashes++;
    return (lii_gap){ r->offset, r->key_hash, past };
}

/* Returns the last record that the metadata covers. */
static const lii_kafka_record *add_gaps(lii_metadata *m, const lii_kafka_lane *lane)
{
    const lii_kafka_record *added = NULL;

    for (lii_kafka_record *r = lane->first; r; r = r->next) {
        if (r->is_stale)
            continue;
        if (r->offset > lane->progress.newest->offset)
            break;
        LII_ASSERT(!added || r->offset > added->offset);
        if (!lii_metadata_add(m, gap_of_record(r, m->is_open)))
            return added;
        added = r;
    }
    return lane->progress.newest;
}

/* The mapping must also know between two distant commits whether the gaps would fit. */
int lii_kafka_progress_measure(lii_kafka *k, lii_kafka_lane *lane)
{
    lii_kafka_progress *p = &lane->progress;

    if (!sends_metadata(k) || !p->newest || p->n_measured == p->n_changes)
        return 0;
    p->n_measured = p->n_changes;
    lii_metadata_begin(k->metadata, 0, lane->finished);
    k->metadata->is_open = is_open(k, lane);
    p->overflows = add_gaps(k->metadata, lane) != p->newest;
    return 1;
}

/* After a clean stop without gaps, the commit gets no text from here. */
void lii_kafka_progress_write(lii_kafka *k, lii_kafka_lane *lane, rd_kafka_topic_partition_t *commit)
{
    lii_kafka_progress *p = &lane->progress;
    lii_metadata *m = k->metadata;
    const lii_kafka_record *last;

    LII_ASSERT(p->n_stored <= p->n_sent && p->n_sent <= p->n_changes);
    LII_ASSERT(p->n_awaited <= p->n_changes); /* or no record would ever start */
    if (p->newest && p->newest->offset < lane->finished)
        lii_kafka_progress_cover(k, lane, NULL);
    p->is_open = sends_metadata(k) && is_open(k, lane);
    if (!sends_metadata(k))
        return;
    p->n_changes++; /* so that a change of is_open is repeated until it is stored */
    lii_metadata_begin(m, lii_kafka_place(k, lane), lane->finished);
    m->is_open = p->is_open;
    last = p->newest ? add_gaps(m, lane) : NULL;
    p->overflows = last != p->newest;
    if (p->overflows && last && (last->past.attempts > 0 || k->is_closing)) /* a stop waits for running records */
        p->is_blocked = 1;
    if (last) {
        m->last = last->offset;
        m->fingerprint = lii_kafka_fingerprint(last);
    }
    lii_buf_clear(&k->text);
    lii_metadata_write(m, &k->text);
    if (k->text.status != LI_OK)
        return;
    p->n_sent = p->n_changes;
    if (!last && !p->is_open)
        return;
    commit->metadata = memcpy(rd_kafka_mem_malloc(NULL, k->text.len), k->text.data, k->text.len);
    commit->metadata_size = k->text.len;
}

static void give_up_metadata(lii_kafka_client *c, const char *why)
{
    atomic_store(&c->metadata, LII_METADATA_FAILS);
    pthread_mutex_lock(&c->host_lock);
    if (c->host) {
        lii_kafka_report(
            c->host, LI_SOURCE_WARNING, NULL, 0,
            "the broker does not store the metadata of commits (%s), so a restart repeats all records after an unfinished one; offset.metadata.max.bytes should be at least %d",
            why, LII_METADATA_MOST);
        c->host->post_event(c->host->host, LI_SOURCE_READY, NULL, 0);
    }
    pthread_mutex_unlock(&c->host_lock);
}

static void warn_of_overflow(const lii_kafka *k, lii_kafka_lane *lane)
{
    if (!lane->progress.is_blocked || lane->progress.has_warned)
        return;
    lane->progress.has_warned = 1;
    lii_kafka_report(
        k->host, LI_SOURCE_WARNING, lane, 0,
        "the commit's metadata has no room for so many blocked keys, so a restart repeats later records, and cannot find one that crashes");
}

/* Only the result of the latest commit says that n_sent changes are stored. */
void lii_kafka_progress_committed(lii_kafka *k, lii_kafka_lane *lane, rd_kafka_resp_err_t err)
{
    int untried = LII_METADATA_UNTRIED;
    int is_refused = err == RD_KAFKA_RESP_ERR_OFFSET_METADATA_TOO_LARGE ||
                     err == RD_KAFKA_RESP_ERR_INVALID_COMMIT_OFFSET_SIZE || err == RD_KAFKA_RESP_ERR_INVALID_REQUEST;

    if (is_refused && !k->metadata) /* a mapping sends only the topic tag, and the refused commit is reported */
        atomic_store(&k->consumer->metadata, LII_METADATA_FAILS);
    if (!sends_metadata(k))
        return;
    warn_of_overflow(k, lane);
    if (is_refused)
        give_up_metadata(k->consumer, rd_kafka_err2str(err));
    if (err || lane->n_committing > 0)
        return;
    if (lii_kafka_progress_is_awaited(k, lane))
        k->host->post_event(k->host->host, LI_SOURCE_READY, NULL, 0);
    lane->progress.n_stored = lane->progress.n_sent;
    if (lane->progress.is_open)
        atomic_compare_exchange_strong(&k->consumer->metadata, &untried, LII_METADATA_ACCEPTED);
}

/* A miss can also be due to a pause or a rebalance, so each needs a new commit, and only several count. */
void lii_kafka_progress_read_back(lii_kafka_client *c, const rd_kafka_topic_partition_list_t *owned)
{
    int accepted = LII_METADATA_ACCEPTED;
    int result = LII_METADATA_UNTRIED;
    rd_kafka_topic_partition_list_t *list;
    rd_kafka_resp_err_t err;

    if (atomic_load(&c->metadata) != accepted || owned->cnt == 0)
        return;
    list = rd_kafka_topic_partition_list_copy(owned);
    err = rd_kafka_committed(c->handle, list, READ_BACK_MS);
    for (int i = 0; i < list->cnt; i++)
        if (lii_metadata_is_ours(lii_piece(list->elems[i].metadata, list->elems[i].metadata_size)))
            result = LII_METADATA_WORKS;
    rd_kafka_topic_partition_list_destroy(list);
    if (err)
        return;
    atomic_compare_exchange_strong(&c->metadata, &accepted, result);
    if (result != LII_METADATA_WORKS && ++c->n_misses == MISSES_MOST)
        give_up_metadata(c, "it returns none");
}

/* ---- the mapping's side */

/* Returns the record's lane, or NULL if its partition has been lost. */
static lii_kafka_lane *note_change(lii_kafka *k, lii_kafka_record *r)
{
    lii_kafka_lane *lane = r->is_listed ? lii_kafka_lane_at(r->topic, r->partition) : NULL;

    if (!lane)
        return NULL;
    if (!r->is_stale && (!lane->progress.newest || r->offset > lane->progress.newest->offset))
        lii_kafka_progress_cover(k, lane, r);
    lane->progress.n_changes++;
    k->has_changes = 1;
    return lane;
}

static void finish_record(void *self, const li_item *item)
{
    lii_kafka_lane *lane = note_change(self, item->internal);

    if (lane)
        lii_kafka_buffer_remove(self, lane, item->internal);
}

static lii_record_past recall_record(const li_item *item)
{
    return ((const lii_kafka_record *)item->internal)->past;
}

/* Other records may start once the mark ALONE is gone, so its removal is awaited too. Another mark that stayed until
 * the next regular commit would make its record a suspect. */
static void remember_record(void *self, const li_item *item, lii_record_past past, lii_record_mark mark)
{
    lii_kafka *k = self;
    lii_kafka_record *r = item->internal;
    lii_kafka_lane *lane = note_change(k, r);

    if (lane && (mark != LII_MARK_NONE || r->mark == LII_MARK_ALONE)) {
        lane->progress.n_awaited = lane->progress.n_changes;
        k->next_commit_ms = 0;
    }
    if (mark != r->mark)
        k->is_urgent = 1;
    r->past = past;
    r->mark = (uint8_t)mark;
}

static void store_changes(void *self)
{
    lii_kafka *k = self;

    if (k->has_changes && k->client)
        lii_kafka_commit_soon(k);
    k->has_changes = 0;
}

/* A topic that refuses its commits must not hold up the others. */
int lii_kafka_has_stored_marks(void *self)
{
    const lii_kafka *k = self;

    for (const lii_kafka_lane *lane = k->lanes; lane; lane = lane->next)
        if (!lane->refusal && lii_kafka_progress_is_awaited(k, lane))
            return 0;
    return 1;
}

/* One batch can leave more gaps than a commit has room for, so the last commit says too little about the final one. */
static int stores_gaps(void *self, const li_source_lane *like)
{
    const lii_kafka *k = self;
    const lii_kafka_lane *lane = lii_kafka_lane_of(k, like);

    if (!lane || atomic_load(&k->consumer->metadata) != LII_METADATA_WORKS)
        return 0;
    if (is_open(k, lane) || !lane->progress.newest || lane->progress.n_sent == lane->progress.n_changes)
        return !lane->progress.overflows;
    lii_metadata_begin(k->metadata, lii_kafka_place(k, lane), lane->finished);
    return add_gaps(k->metadata, lane) == lane->progress.newest;
}

static int was_interrupted(void *self, const li_source_lane *like)
{
    const lii_kafka_lane *lane = lii_kafka_lane_of(self, like);

    return lane && lane->progress.was_interrupted;
}

/* After a pause, is_open must be stored again before a record can crash the process. */
static void hold_consumer(void *self, int is_held)
{
    lii_kafka *k = self;

    for (lii_kafka_lane *lane = k->lanes; lane && !is_held; lane = lane->next)
        lane->progress.n_awaited = ++lane->progress.n_changes;
    k->is_held = is_held;
    k->has_changes = 1;
}

const lii_consumer_ops lii_kafka_consumer_ops = { .set_held = hold_consumer,
                                                  .recall = recall_record,
                                                  .finish = finish_record,
                                                  .remember = remember_record,
                                                  .store = store_changes,
                                                  .has_stored_marks = lii_kafka_has_stored_marks,
                                                  .stores_gaps = stores_gaps,
                                                  .was_interrupted = was_interrupted };

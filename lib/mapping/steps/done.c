/* done.c - remembers the finished records that lie after the checkpoint of a stopped shard. With a parallelization
 * factor above 1, records can finish while an earlier one has not. A mapping that is updated, or disabled and enabled,
 * does not deliver them again (GS-31); a restart does. partition.c calls it when a shard is removed, and fetch.c for
 * each record. */
#include "mapping/poller.h"

enum { DONE_MOST = 1048576 }; /* bytes for each shard; further records are delivered again */

/* The sequence numbers of one shard, in order. Each is preceded by a byte with its length. */
struct lii_done {
    lii_done *next;
    char partition[LII_PARTITION_ID_MOST + 1];
    size_t at; /* of the next one that a fetch will bring */
    lii_buf sequences;
};

static void done_free(const lii_poller *p, lii_done *d)
{
    lii_buf_fini(&d->sequences);
    lii_free(p->allocator, d);
}

void lii_done_free(lii_poller *p)
{
    lii_done *d;

    while ((d = p->done) != NULL) {
        p->done = d->next;
        done_free(p, d);
    }
}

void lii_done_keep(const lii_partition *partition)
{
    const lii_plan_record *records = partition->plan.first;
    lii_poller *p = partition->poller;
    lii_done *d;

    if (p->options.n_slots <= 1 || partition->plan.is_finished)
        return;
    d = lii_calloc(p->allocator, 1, sizeof *d);
    if (!d)
        return;
    lii_buf_init(&d->sequences, p->allocator);
    memcpy(d->partition, partition->id, sizeof d->partition);
    for (; records && d->sequences.len < DONE_MOST; records = records->next) {
        const li_item *item = lii_record_of(records)->item;

        if (!records->is_finished || !item || item->sequence.len > UINT8_MAX)
            continue;
        lii_buf_add_byte(&d->sequences, (char)item->sequence.len);
        lii_buf_add(&d->sequences, item->sequence.ptr, item->sequence.len);
    }
    if (d->sequences.len == 0 || d->sequences.status != LI_OK) {
        done_free(p, d);
        return;
    }
    d->next = p->done;
    p->done = d;
}

int lii_done_has(lii_poller *p, li_slice id, li_slice sequence)
{
    lii_done **link = &p->done;
    lii_done *d;
    size_t len;

    while (*link && !lii_slice_is(id, (*link)->partition))
        link = &(*link)->next;
    d = *link;
    if (!d)
        return 0;
    len = (unsigned char)d->sequences.data[d->at];
    if (len != sequence.len || memcmp(d->sequences.data + d->at + 1, sequence.ptr, len) != 0)
        return 0;
    d->at += len + 1;
    if (d->at == d->sequences.len) {
        *link = d->next;
        done_free(p, d);
    }
    return 1;
}

/* unwritten.c - keeps a step from running again and again while its checkpoint cannot be stored. store.c notes the size
 * of a failed checkpoint, and turns.c runs that execution only after a trial write of this size has succeeded.
 *
 * The size belongs to one execution. On a full disk, the others go on while their checkpoints fit, which frees space.
 * A shared queue needs none of this, because it starts no event while its database fails. */
#include "durable/live.h"

typedef struct unwritten {
    li_id id;
    size_t size;
} unwritten;

static size_t unwritten_size(lii_durables *r, const li_id *id)
{
    const unwritten *entry;
    size_t size;

    if (!atomic_load(&r->has_unwritten))
        return 0;
    pthread_mutex_lock(&r->lock);
    entry = lii_table_get(&r->unwritten, (const char *)id->bytes, sizeof *id);
    size = entry ? entry->size : 0;
    pthread_mutex_unlock(&r->lock);
    return size;
}

/* If memory runs out, the step runs once more. */
void lii_unwritten_note(lii_durables *r, const li_id *id, size_t size)
{
    unwritten *entry;
    void *old = NULL;
    li_status status;

    if (lii_engine_is_shared(r->engine) || size <= unwritten_size(r, id))
        return;
    entry = lii_alloc(r->allocator, sizeof *entry);
    if (!entry)
        return;
    *entry = (unwritten){ *id, size };
    pthread_mutex_lock(&r->lock);
    status = lii_table_put(&r->unwritten, (const char *)entry->id.bytes, sizeof *id, entry, &old);
    atomic_store(&r->has_unwritten, 1);
    pthread_mutex_unlock(&r->lock);
    lii_free(r->allocator, status == LI_OK ? old : entry);
}

void lii_unwritten_forget(lii_durables *r, const li_id *id)
{
    void *entry;

    if (!atomic_load(&r->has_unwritten))
        return;
    pthread_mutex_lock(&r->lock);
    entry = lii_table_remove(&r->unwritten, (const char *)id->bytes, sizeof *id);
    pthread_mutex_unlock(&r->lock);
    lii_free(r->allocator, entry);
}

/* A kill can leave the row behind. Nothing reads it, and the next trial removes it. */
static li_status write_trial_row(const lii_durables *r, size_t size)
{
    char *zeros = lii_calloc(r->allocator, 1, size);
    li_store_change row = { .table = LII_S("trial"), .key = LII_S("write"), .value = { zeros, size } };
    li_status status = zeros ? lii_store_write(r->engine, &row, 1, NULL) : LI_E_NOMEM;

    lii_free(r->allocator, zeros);
    row.value = lii_piece(NULL, 0);
    row.is_removal = 1;
    return status == LI_OK ? lii_store_write(r->engine, &row, 1, NULL) : status;
}

/* After an I/O error of the queue, no execution runs until the queue's own check passes. */
li_status lii_unwritten_check(lii_durables *r, const li_id *id)
{
    size_t size = unwritten_size(r, id);
    li_status status;

    if (!lii_engine_is_shared(r->engine) && lii_queue_cannot_write(r->engine))
        return LI_E_IO;
    if (size == 0)
        return LI_OK;
    status = write_trial_row(r, size);
    if (status == LI_OK)
        lii_unwritten_forget(r, id);
    return status;
}

void lii_unwritten_end(lii_durables *r)
{
    lii_table_free_values(&r->unwritten);
}

/* checkpoint.c - how far the lanes of a mapping have come, in the store: a row each, written together (ESM-104, 364).
 *
 * The key is the mapping's UUID and the lane, as in source/store.c, which removes them with the mapping. The row without a lane says that
 * the mapping has begun: lanes that appear later are read from their first record on. */
#include "mapping/local/stream.h"

#include <stdio.h>

#include "base/base64.h"
#include "json/scan.h"

static const char table[] = "checkpoint";

enum { KEY_SIZE = LI_ID_TEXT_SIZE + LII_LANE_MOST };

static li_slice key_of(const lii_poller *p, li_slice partition, char out[KEY_SIZE])
{
    size_t n = (size_t)snprintf(out, KEY_SIZE, "%s/", p->mapping->info.uuid);

    if (partition.len > 0)
        memcpy(out + n, partition.ptr, partition.len);
    return lii_slice(out, n + partition.len);
}

typedef struct reading {
    char *out;
    size_t *len;
    int *found;
    lii_partition *state;            /* whose tumbling window it may have */
    li_status status;
    uint32_t reserved;
} reading;

static void read_row(void *user, const char *data, size_t len)
{
    char bytes[LII_POSITION_MOST / 3 * 4 + 4];
    lii_json_value row, text;
    reading *r = user;

    r->status = LI_E_CORRUPT;
    if (lii_json_check(data, len, LII_JSON_DEPTH, NULL) != 0)
        return;
    row = lii_json_root(data, len);
    text = lii_json_get(row, "position", LI_Z);
    if (text.type != LII_JSON_STRING || text.len - 2 > sizeof bytes)
        return;
    *r->len = lii_base64_read(text.ptr + 1, text.len - 2, bytes);
    if (*r->len > LII_POSITION_MOST)
        return;
    memcpy(r->out, bytes, *r->len);
    if (r->state)
        lii_window_restore(r->state, row);
    *r->found = lii_json_get(row, "ended", LI_Z).type == LII_JSON_TRUE ? LII_CHECKPOINT_ENDED : LII_CHECKPOINT_FOUND;
    r->status = LI_OK;
}

li_status lii_checkpoint_read(const lii_poller *p, li_slice partition, char *out, size_t *len, int *found, lii_partition *state)
{
    reading r = { out, len, found, state, LI_OK, 0u };
    char key[KEY_SIZE];
    li_status status;

    *found = LII_CHECKPOINT_NONE;
    *len = 0;
    if (p->mapping->ops.caps & LI_SOURCE_OWN_POSITION)
        return LI_OK;
    status = lii_store_get(p->engine, LII_S(table), key_of(p, partition, key), read_row, &r);
    return status == LI_OK ? r.status : status == LI_E_NOT_FOUND ? LI_OK : status;
}

/* ---- saving */

typedef struct row {
    char key[KEY_SIZE];
    size_t at, len;                    /* its value in the text of all */
    lii_partition *partition;             /* NULL: the mapping has begun */
    lii_plan_record *passed;
} row;

li_slice lii_checkpoint_of(const lii_plan_record *record)
{
    const lii_polled_record *r = (const void *)record;

    return r->item ? r->item->sequence : r->taken->fetch.position;
}

static void write_value(lii_buf *text, row *r, li_slice position, int is_end)
{
    r->at = text->len;
    lii_buf_add_z(text, "{\"position\":\"");
    lii_base64(text, position.ptr, position.len);
    lii_buf_add_z(text, is_end ? "\",\"ended\":true" : "\"");
    if (r->partition)
        lii_window_save(r->partition, text);
    lii_buf_add_byte(text, '}');
    r->len = text->len - r->at;
}

static int is_there(const li_mapping *m)
{
    const li_mapping *other = m->registry->first;

    while (other && strcmp(other->info.uuid, m->info.uuid) != 0)
        other = other->next;
    return other != NULL;
}

/* Not when the mapping is removed: its rows would stay for ever. One that was replaced ends its batches for who came in its place. */
static li_status write_rows(const lii_poller *p, const li_store_change *changes, size_t n)
{
    li_mapping *m = p->mapping;
    li_status status = LI_E_NOT_FOUND;

    pthread_mutex_lock(&m->registry->changing);
    if (is_there(m))
        status = lii_store_write(p->engine, changes, n, NULL);
    pthread_mutex_unlock(&m->registry->changing);
    return status;
}

static size_t fill_rows(lii_poller *p, row *rows, li_store_change *changes, lii_buf *text)
{
    lii_plan_partition *l;
    size_t n = 0, i;

    for (l = p->plan.first; l; l = l->next) {
        row *r = &rows[n];

        if (!l->is_passing)
            continue;
        r->partition = (lii_partition *)(void *)l;
        r->passed = lii_plan_passed(l);
        changes[n].key = key_of(p, r->partition->lane.id, r->key);
        write_value(text, r, lii_checkpoint_of(r->passed), r->passed->is_end);
        n++;
    }
    if (!p->has_begun) {
        changes[n].key = key_of(p, lii_slice(NULL, 0), rows[n].key);
        write_value(text, &rows[n], lii_slice(NULL, 0), 0);
        n++;
    }
    for (i = 0; i < n; i++) {
        changes[i].table = LII_S(table);
        changes[i].value = lii_slice(text->data + rows[i].at, rows[i].len);
    }
    return n;
}

static li_status save(lii_poller *p)
{
    row *rows = lii_calloc(p->allocator, p->plan.n_passing + 1, sizeof *rows);
    li_store_change *changes = lii_calloc(p->allocator, p->plan.n_passing + 1, sizeof *changes);
    li_status status = rows && changes ? LI_OK : LI_E_NOMEM;
    lii_buf text;
    size_t i, n = 0;

    lii_buf_init(&text, p->allocator);
    if (status == LI_OK) {
        n = fill_rows(p, rows, changes, &text);
        status = text.status == LI_OK ? write_rows(p, changes, n) : text.status;
    }
    for (i = 0; status == LI_OK && i < n && rows[i].partition; i++) {
        if (p->mapping->source.ops == lii_kind_stream.ops)      /* a full local stream deletes only finished records */
            lii_reader_finished(p->mapping->source.self, &rows[i].partition->lane, lii_checkpoint_of(rows[i].passed));
        lii_records_release(p, lii_plan_saved(&p->plan, &rows[i].partition->plan, rows[i].passed));
    }
    p->has_begun |= status == LI_OK;
    lii_buf_fini(&text);
    lii_free(p->allocator, rows);
    lii_free(p->allocator, changes);
    return status;
}

/* A commit that fails later is made good by the next one, which says again how far all is finished. */
static void committed(void *user, li_status status, size_t n_done)
{
    (void)user, (void)status, (void)n_done;
}

static li_status commit_checkpoint(const li_mapping *m, const lii_partition *partition, li_slice checkpoint)
{
    li_source_change change;

    if (checkpoint.len == 0 || (!m->ops.change && !m->ops.commit))
        return LI_OK;
    if (!m->ops.change)
        return m->ops.commit(m->source.self, &partition->lane, checkpoint.ptr, checkpoint.len);
    memset(&change, 0, sizeof change);
    change.size = sizeof change;
    change.lane = &partition->lane;
    change.position = checkpoint;
    change.kind = LI_SETTLE_COMMIT;
    change.done = committed;
    return m->ops.change(m->source.self, &change);
}

/* A source that keeps positions of its own is told how far each lane has come. What it refuses it is told again. */
static li_status commit(lii_poller *p)
{
    const li_mapping *m = p->mapping;
    li_status status, first = LI_OK;
    lii_plan_record *passed;
    lii_plan_partition *l;

    for (l = p->plan.first; l; l = l->next) {
        lii_partition *partition = (lii_partition *)(void *)l;

        if (!l->is_passing)
            continue;
        passed = lii_plan_passed(l);
        status = commit_checkpoint(m, partition, lii_checkpoint_of(passed));
        if (status == LI_OK)
            lii_records_release(p, lii_plan_saved(&p->plan, l, passed));
        first = first == LI_OK ? status : first;
    }
    return first;
}

li_status lii_checkpoints_save(lii_poller *p)
{
    lii_plan_partition *l;

    if (p->options.is_queue) {             /* its records were settled one by one */
        for (l = p->plan.first; l; l = l->next)
            if (l->is_passing)
                lii_records_release(p, lii_plan_saved(&p->plan, l, lii_plan_passed(l)));
        return LI_OK;
    }
    return (p->mapping->ops.caps & LI_SOURCE_OWN_POSITION) ? commit(p) : save(p);
}

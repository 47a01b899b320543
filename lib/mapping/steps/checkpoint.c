/* checkpoint.c - stores how far each partition of a mapping has been processed (ESM-104, 364). The poller saves and
 * reads checkpoints, and a source without traits does so itself through position_put and position_get.
 *
 * A checkpoint is a row of the table "checkpoint" with the key UUID/PARTITION. The row UUID/ says that the mapping has
 * begun, so that partitions which appear later are read from their first record. */
#include "mapping/poller.h"

#include "base/base64.h"
#include "mapping/local/stream.h"

static const char table[] = "checkpoint";

enum { KEY_SIZE = LI_ID_TEXT_SIZE + LII_PARTITION_ID_MOST };

static li_slice key_of(const li_mapping *m, li_slice id, char key[KEY_SIZE])
{
    size_t n = strnlen(m->info.uuid, LI_ID_TEXT_SIZE - 1);

    memcpy(key, m->info.uuid, n);
    key[n++] = '/';
    if (id.len > 0)
        memcpy(key + n, id.ptr, id.len);
    return lii_piece(key, n + id.len);
}

/* ---- the index of keys. A store cannot list the rows of one mapping, so the first removal of a mapping reads all keys
 * once. */

typedef struct keys {
    lii_intern set;
    char uuid[];
} keys;

static void keys_free(const lii_mappings *r, keys *k)
{
    if (k)
        lii_intern_fini(&k->set);
    lii_free(r->allocator, k);
}

void lii_checkpoints_fini(lii_mappings *r)
{
    const lii_table_slot *each;
    size_t i;

    for (i = 0; (each = lii_table_next(&r->checkpoints, &i)) != NULL; i++)
        keys_free(r, each->value);
    lii_table_fini(&r->checkpoints);
}

/* When out of memory it marks the index as incomplete, and returns 1. */
static int32_t index_key(void *registry, li_slice key, li_slice value)
{
    const char *slash = key.len > 0 ? memchr(key.ptr, '/', key.len) : NULL;
    size_t len = slash ? (size_t)(slash - key.ptr) : 0;
    lii_mappings *r = registry;
    keys *k = lii_table_get(&r->checkpoints, key.ptr, len);

    (void)value;
    if (len == 0)
        return 0;
    if (!k && lii_table_reserve(&r->checkpoints, 1) == LI_OK) {
        k = lii_alloc(r->allocator, sizeof *k + len);
        if (k) {
            lii_intern_init(&k->set, r->allocator);
            memcpy(k->uuid, key.ptr, len);
            lii_table_put(&r->checkpoints, k->uuid, len, k, NULL);
        }
    }
    if (!k || !lii_intern_text(&k->set, key.ptr, key.len))
        r->has_checkpoints = 0;
    return !r->has_checkpoints;
}

/* Other engines may have written to a shared store. */
static li_status index_all(lii_mappings *r)
{
    li_status status;

    if (r->has_checkpoints && !lii_engine_is_shared(r->engine))
        return LI_OK;
    r->has_checkpoints = 1;
    status = lii_store_each(r->engine, LII_S(table), index_key, r);
    if (status != LI_OK) {
        r->has_checkpoints = 0;
        return status;
    }
    if (!r->has_checkpoints)
        return LI_E_NOMEM;
    return LI_OK;
}

li_status lii_checkpoint_write(li_engine *engine, const char *uuid, const li_store_change *changes, size_t n,
                               li_error *err)
{
    lii_mappings *r;
    li_status status = lii_mappings_get(engine, &r, err);
    size_t i;

    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&r->changing);
    if (uuid && !lii_mapping_find(r, lii_slice(uuid, LI_Z)))
        status = lii_mapping_none(lii_slice(uuid, LI_Z), err);
    for (i = 0; status == LI_OK && r->has_checkpoints && i < n; i++)
        index_key(r, changes[i].key, changes[i].value);
    if (status == LI_OK)
        status = lii_store_write(engine, changes, n, err);
    pthread_mutex_unlock(&r->changing);
    return status;
}

li_status lii_mapping_unstore(const li_mapping *m, li_error *err)
{
    li_slice uuid = lii_slice(m->info.uuid, LI_Z);
    lii_mappings *r = m->registry;
    li_status status = index_all(r);
    const keys *k = lii_table_get(&r->checkpoints, uuid.ptr, uuid.len);
    const lii_table_slot *each;
    lii_rows rows;

    lii_rows_init(&rows, m->engine);
    for (size_t i = 0; k && (each = lii_table_next(&k->set.table, &i)) != NULL; i++)
        lii_rows_remove(&rows, table, lii_piece(each->key, each->key_len));
    lii_rows_remove(&rows, "mapping", uuid);
    if (status == LI_OK)
        status = lii_rows_finish(&rows, NULL);
    if (status == LI_OK)
        status = lii_store_write(m->engine, rows.all, rows.n, err);
    else
        lii_error(err, status, LI_DETAIL_NONE, m->info.uuid, "cannot read the checkpoints of mapping %s: %s",
                  m->info.uuid, li_strerror(status));
    if (status == LI_OK)
        keys_free(r, lii_table_remove(&r->checkpoints, uuid.ptr, uuid.len));
    lii_rows_fini(&rows);
    return status;
}

/* ---- reading */

typedef struct reading {
    lii_checkpoint *checkpoint;
    lii_partition *restore;
} reading;

static void read_row(void *user, const char *data, size_t len)
{
    lii_partition *restore = ((reading *)user)->restore;
    lii_checkpoint *c = ((reading *)user)->checkpoint;
    lii_json_value row, text;

    row = lii_json_parse(data, len);
    text = lii_json_get(row, "position", LI_Z);
    if (text.type != LII_JSON_STRING || text.len - 2 > sizeof c->position)
        return;
    c->len = lii_base64_read(text.ptr + 1, text.len - 2, c->position);
    c->is_found = c->len <= LII_POSITION_MOST;
    c->is_end = lii_json_get(row, "ended", LI_Z).type == LII_JSON_TRUE;
    if (c->is_found && restore)
        lii_window_restore(restore, row);
}

li_status lii_checkpoint_read(const li_mapping *m, li_slice id, lii_checkpoint *c, lii_partition *restore)
{
    reading r = { c, restore };
    char key[KEY_SIZE];
    li_status status;

    c->is_found = c->is_end = 0;
    c->len = 0;
    if (id.len > LII_PARTITION_ID_MOST)
        return LI_E_TOO_LARGE;
    if (m->ops.traits && (m->ops.caps & LI_SOURCE_OWN_POSITION))
        return LI_OK;
    status = lii_store_get(m->engine, LII_S(table), key_of(m, id, key), read_row, &r);
    if (status == LI_E_NOT_FOUND)
        return LI_OK;
    if (status == LI_OK && !c->is_found)
        return LI_E_CORRUPT;
    return status;
}

li_status lii_position_get(void *host, const char *lane, size_t lane_len, char *out, size_t out_size, size_t *len)
{
    const li_mapping *m = host;
    lii_checkpoint c;
    li_status status;

    if (m->ops.traits)
        return LI_E_NOT_FOUND;
    status = lii_checkpoint_read(m, lii_slice(lane, lane_len), &c, NULL);
    if (status != LI_OK)
        return status;
    *len = c.len;
    if (c.len > 0 && c.len <= out_size)
        memcpy(out, c.position, c.len);
    if (!c.is_found)
        return LI_E_NOT_FOUND;
    if (c.len > out_size)
        return LI_E_TOO_LARGE;
    return LI_OK;
}

/* ---- saving */

li_slice lii_checkpoint_of(const lii_plan_record *record)
{
    const lii_polled_record *r = lii_record_of(record);

    if (r->item)
        return r->item->sequence;
    return r->fetched->fetch.position;
}

/* partition is NULL if the row has no tumbling window. */
static void add_checkpoint(lii_rows *rows, const li_mapping *m, li_slice id, li_slice position, int is_end,
                           const lii_partition *partition)
{
    char key[KEY_SIZE];
    lii_buf *text = lii_rows_add(rows, table, key_of(m, id, key));

    lii_buf_add_z(text, "{\"position\":\"");
    lii_base64(text, position.ptr, position.len);
    lii_buf_add_byte(text, '"');
    if (is_end)
        lii_buf_add_z(text, ",\"ended\":true");
    if (partition)
        lii_window_save(partition, text);
    lii_buf_add_byte(text, '}');
}

/* A mapping that was replaced must not overwrite the position of its successor. */
li_status lii_position_put(void *host, const char *lane, size_t lane_len, const char *data, size_t len)
{
    li_slice id = lii_slice(lane, lane_len);
    const li_mapping *m = host;
    li_status status;
    lii_rows rows;

    pthread_mutex_lock(&m->registry->lock);
    if (m->ops.traits || !m->locked.is_live || m->locked.is_removed)
        status = LI_E_NOT_FOUND;
    else
        status = LI_OK;
    pthread_mutex_unlock(&m->registry->lock);
    if (len > LII_POSITION_MOST || id.len > LII_PARTITION_ID_MOST)
        return LI_E_TOO_LARGE;
    if (status != LI_OK)
        return status;
    lii_rows_init(&rows, m->engine);
    add_checkpoint(&rows, m, id, lii_piece(data, len), 0, NULL);
    status = lii_rows_finish(&rows, NULL);
    if (status == LI_OK)
        status = lii_checkpoint_write(m->engine, m->info.uuid, rows.all, rows.n, NULL);
    lii_rows_fini(&rows);
    return status;
}

typedef struct row {
    lii_partition *partition;
    lii_plan_record *passed;
} row;

/* Writes the checkpoints of all partitions together. A mapping that was replaced still saves them, for its
 * successor. Unless uuid is NULL, that mapping must exist. */
static li_status write_rows(lii_poller *p, const char *uuid, const row *rows, size_t n)
{
    li_status status;
    lii_rows changes;

    lii_rows_init(&changes, p->engine);
    for (const row *r = rows; r < rows + n; r++)
        add_checkpoint(&changes, p->mapping, r->partition->lane.id, lii_checkpoint_of(r->passed), r->passed->is_end,
                       r->partition);
    if (!p->has_begun) /* this row says that it has */
        add_checkpoint(&changes, p->mapping, lii_piece(NULL, 0), lii_piece(NULL, 0), 0, NULL);
    status = lii_rows_finish(&changes, NULL);
    if (status == LI_OK && lii_lease_is_needed(p))
        status = lii_lease_save(p, changes.all, changes.n);
    else if (status == LI_OK)
        status = lii_checkpoint_write(p->engine, uuid, changes.all, changes.n, NULL);
    lii_rows_fini(&changes);
    return status;
}

/* A full local stream deletes only finished records, so it must be told about checkpoints. A local Kafka topic learns
 * of them from its commits. */
static int is_local_stream(const li_source *source)
{
    return source->ops == lii_kind_stream.ops || source->ops == lii_kind_table_stream.ops;
}

static li_status save(lii_poller *p, const char *uuid)
{
    size_t i;
    size_t n = 0;
    row *rows = lii_alloc(p->allocator, (p->plan.n_passing + 1) * sizeof *rows);
    lii_plan_partition *each;
    li_status status;

    if (!rows)
        return LI_E_NOMEM;
    for (each = p->plan.first; each; each = each->next)
        if (each->is_passing) {
            rows[n].partition = lii_partition_of(each);
            rows[n++].passed = lii_plan_passed(each);
        }
    status = write_rows(p, uuid, rows, n);
    for (i = 0; status == LI_OK && i < n; i++) {
        lii_figures_note_position(rows[i].partition, lii_checkpoint_of(rows[i].passed));
        if (is_local_stream(&p->mapping->source))
            lii_reader_finished(p->mapping->source.self, &rows[i].partition->lane, lii_checkpoint_of(rows[i].passed));
        lii_records_release(p, lii_plan_saved(&p->plan, &rows[i].partition->plan, rows[i].passed));
    }
    if (status == LI_OK)
        p->has_begun = 1;
    lii_free(p->allocator, rows);
    return status;
}

li_status lii_checkpoints_save_first(lii_poller *p)
{
    return save(p, NULL);
}

/* If a commit fails later, the next one makes up for it. */
static void committed(void *mapping, li_status status, size_t n_done)
{
    li_mapping *m = mapping;

    (void)n_done;
    lii_outage_end_call(&m->outage, LII_ASYNC_COMMIT);
    if (status != LI_OK && lii_is_outage(status))
        lii_incident_count(m, LII_INCIDENT_COMMIT, 1);
    lii_outage_note_response(&m->outage, LII_METHOD_COMMIT, status);
}

static li_status commit(li_mapping *m, const lii_partition *partition, li_slice position)
{
    li_source_change change = { .size = sizeof change,
                                .lane = &partition->lane,
                                .position = position,
                                .kind = LI_SETTLE_COMMIT,
                                .done = committed,
                                .user = m };
    li_status status;

    if (position.len == 0 || (!m->ops.change && !m->ops.commit))
        return LI_OK;
    lii_outage_begin_call(&m->outage, LII_ASYNC_COMMIT);
    if (m->ops.change)
        status = m->ops.change(m->source.self, &change);
    else
        status = m->ops.commit(m->source.self, &partition->lane, position.ptr, position.len);
    if (m->ops.change && status == LI_OK)
        return LI_OK;
    lii_outage_end_call(&m->outage, LII_ASYNC_COMMIT);
    return lii_source_note(m, LII_METHOD_COMMIT, status);
}

/* A source with LI_SOURCE_OWN_POSITION keeps the checkpoints itself. An ordered queue has none, because its messages
 * have been settled. */
li_status lii_checkpoints_save(lii_poller *p)
{
    li_status first = LI_OK;
    lii_plan_partition *each;

    if (!p->options.is_queue && !(p->mapping->ops.caps & LI_SOURCE_OWN_POSITION))
        return save(p, p->mapping->info.uuid);
    for (each = p->plan.first; each; each = each->next) {
        lii_plan_record *passed = each->is_passing ? lii_plan_passed(each) : NULL;
        li_status status = LI_OK;

        if (passed && !p->options.is_queue)
            status = commit(p->mapping, lii_partition_of(each), lii_checkpoint_of(passed));
        if (passed && status == LI_OK && !p->options.is_queue && !p->mapping->ops.backlog)
            lii_figures_note_position(lii_partition_of(each), lii_checkpoint_of(passed));
        if (passed && status == LI_OK)
            lii_records_release(p, lii_plan_saved(&p->plan, each, passed));
        if (first == LI_OK)
            first = status;
    }
    return first;
}

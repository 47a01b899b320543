/* inherit.c - gives a short call's new mapping the checkpoints of its predecessors, if it would otherwise start at the
 * latest record. create.c calls it.
 *
 * The function may have been renamed, and the unread records would then be lost. The predecessors are the stale mappings
 * of the stream, or else the one that has ended last. Each partition gets the earliest of their checkpoints. */
#include "base/base64.h"
#include "base/log.h"
#include "mapping/mapping.h"

static const char heir_table[] = "last-heir";

typedef struct inherited_row {
    li_slice key, value, position;
    char texts[]; /* the key, the value and the position */
} inherited_row;

typedef struct inheritance {
    const li_mapping *heir;
    const li_store_change *ended; /* the predecessor, if it is no stale mapping */
    lii_table rows;               /* by key */
    li_status status;
} inheritance;

static int is_predecessor(const li_mapping *m, const li_mapping *heir)
{
    return m && lii_mapping_is_stale(m) && strcmp(m->info.source_arn, heir->info.source_arn) == 0;
}

static int has_predecessor(const li_mapping *heir)
{
    const lii_table_slot *slot;

    for (size_t i = 0; (slot = lii_table_next(&heir->registry->by_uuid, &i)) != NULL; i++)
        if (is_predecessor(slot->value, heir))
            return 1;
    return 0;
}

/* out has as many bytes as the value. ptr is NULL for a row that is no checkpoint, such as that of the tags. */
static li_slice position_in_row(li_slice value, char *out)
{
    lii_json_value row = lii_json_root(value.ptr, value.len);
    lii_json_value offset = lii_json_get(row, "offset", LI_Z);
    lii_json_value text = lii_json_get(row, "position", LI_Z);
    size_t len = text.type == LII_JSON_STRING ? lii_base64_read(text.ptr + 1, text.len - 2, out) : SIZE_MAX;

    if (offset.type == LII_JSON_NUMBER) /* of a local Kafka topic */
        return lii_piece(offset.ptr, offset.len);
    return len <= value.len ? lii_piece(out, len) : lii_piece(NULL, 0);
}

static li_slice without_leading_zeros(li_slice number)
{
    while (number.len > 1 && number.ptr[0] == '0')
        number = lii_piece(number.ptr + 1, number.len - 1);
    return number;
}

/* A position is a number of any length. A finished shard has an empty one. */
static int is_earlier_position(li_slice a, li_slice b)
{
    if (a.len == 0 || b.len == 0)
        return a.len > 0;
    a = without_leading_zeros(a);
    b = without_leading_zeros(b);
    return a.len == b.len ? memcmp(a.ptr, b.ptr, a.len) < 0 : a.len < b.len;
}

/* partition begins with its slash. NULL: out of memory. */
static inherited_row *inherited_row_new(const li_mapping *heir, li_slice partition, li_slice value)
{
    size_t uuid_len = strlen(heir->info.uuid);
    size_t key_len = uuid_len + partition.len;
    inherited_row *row = lii_zalloc(heir->registry->allocator, sizeof *row + key_len + 2 * value.len);

    if (!row)
        return NULL;
    memcpy(row->texts, heir->info.uuid, uuid_len);
    memcpy(row->texts + uuid_len, partition.ptr, partition.len);
    memcpy(row->texts + key_len, value.ptr, value.len);
    row->key = lii_piece(row->texts, key_len);
    row->value = lii_piece(row->texts + key_len, value.len);
    row->position = position_in_row(row->value, row->texts + key_len + value.len);
    return row;
}

/* Takes row. The table has room for it. */
static void keep_earliest(lii_table *rows, inherited_row *row)
{
    li_slice key = row->key;
    const inherited_row *other = lii_table_get(rows, key.ptr, key.len);

    if (!row->position.ptr || (other && !is_earlier_position(row->position, other->position))) {
        lii_free(rows->allocator, row);
        return;
    }
    lii_free(rows->allocator, lii_table_remove(rows, key.ptr, key.len));
    lii_table_put(rows, key.ptr, key.len, row, NULL);
}

static int32_t offer_checkpoint(void *user, li_slice key, li_slice value)
{
    inheritance *all = user;
    const char *slash = key.len > 0 ? memchr(key.ptr, '/', key.len) : NULL;
    li_slice uuid = lii_piece(key.ptr, slash ? (size_t)(slash - key.ptr) : 0);
    inherited_row *row = NULL;
    int is_inherited = all->ended ? lii_slice_equal(uuid, all->ended->key)
                                  : is_predecessor(lii_mapping_find(all->heir->registry, uuid), all->heir);

    if (!slash || !is_inherited)
        return 0;
    if (lii_json_check(value.ptr, value.len, LII_JSON_DEPTH, NULL) != 0)
        return 0;
    if (lii_table_reserve(&all->rows, 1) == LI_OK)
        row = inherited_row_new(all->heir, lii_piece(slash, key.len - uuid.len), value);
    if (row)
        keep_earliest(&all->rows, row);
    else
        all->status = LI_E_NOMEM;
    return all->status != LI_OK;
}

static li_status write_inherited(const li_mapping *m, const lii_table *inherited, li_error *err)
{
    const lii_table_slot *slot;
    li_status status;
    lii_rows rows;

    lii_rows_init(&rows, m->engine);
    for (size_t i = 0; (slot = lii_table_next(inherited, &i)) != NULL; i++) {
        const inherited_row *row = slot->value;

        lii_buf_add(lii_rows_add(&rows, "checkpoint", row->key), row->value.ptr, row->value.len);
    }
    lii_buf_addf(lii_rows_add(&rows, heir_table, lii_slice(m->info.source_arn, LI_Z)), "{\"created_ms\":%llu}",
                 (unsigned long long)m->info.created_ms);
    m->registry->has_checkpoints = 0; /* the index lacks these keys */
    status = lii_rows_write(&rows, err);
    lii_rows_fini(&rows);
    if (status == LI_OK)
        lii_log(
            lii_engine_logger(m->engine), LI_LOG_WARN,
            "%s: the new mapping of %s starts at the checkpoints of an undeclared one, so that no record is skipped",
            m->name, m->info.source_arn);
    return status;
}

static li_status inherit_from(const li_mapping *m, const li_store_change *ended, li_error *err)
{
    inheritance all = { .heir = m, .ended = ended };
    li_status status;

    lii_table_init(&all.rows, m->registry->allocator);
    status = lii_store_each(m->engine, LII_S("checkpoint"), offer_checkpoint, &all);
    if (status == LI_OK)
        status = all.status;
    if (status != LI_OK)
        lii_error(err, status, LI_DETAIL_NONE, m->name, "cannot read the checkpoints: %s", li_strerror(status));
    else if (all.rows.count > 0)
        status = write_inherited(m, &all.rows, err);
    lii_table_free_values(&all.rows);
    return status;
}

/* An ended mapping that is older than the stream's last heir has had its successor. */
static int awaits_heir(const li_store_change *ended, const lii_rows *heir)
{
    lii_json_value row = lii_json_get(lii_row_object(ended->value), "row", LI_Z);

    return heir->n == 0 ||
           lii_row_u64(row, "created_ms") >= lii_row_u64(lii_row_object(heir->all->value), "created_ms");
}

li_status lii_mapping_inherit(const li_mapping *m, li_error *err)
{
    const li_store_change *last;
    lii_rows ended, heir;
    li_status status;

    if (!lii_store_is_given(m->engine))
        return LI_OK;
    if (has_predecessor(m))
        return inherit_from(m, NULL, err);
    lii_rows_init(&ended, m->engine);
    lii_rows_init(&heir, m->engine);
    status = lii_rows_read(&ended, LII_ENDED_MAPPINGS, err);
    last = lii_mapping_last_ended(&ended, NULL, m->info.source_arn);
    if (last)
        status = lii_rows_get(&heir, heir_table, lii_slice(m->info.source_arn, LI_Z), err);
    if (last && status == LI_OK && awaits_heir(last, &heir))
        status = inherit_from(m, last, err);
    lii_rows_fini(&heir);
    lii_rows_fini(&ended);
    return status;
}

/* stream_store.c - local streams and Kafka topics in the engine's store, where lii_streams_are_stored says so.
 * stream.c, stream_put.c, topic.c and registry.c call it.
 *
 * Each has a table of its own. Its first row describes the shards, and the others are records, by shard and sequence
 * number. The rows of trimmed records are removed at the next put. The offsets that mappings commit are rows of the
 * table "checkpoint", which mapping/steps/checkpoint.c removes with their mapping. */
#include <stdio.h>

#include "base/log.h"
#include "json/scan.h"
#include "mapping/local/rows.h"
#include "mapping/local/stream.h"

enum { KEY_SIZE = 24, REMOVED_AT_ONCE = 4096, REMOVED_WITH_SUBMIT = 64 };

static const char shards_key[] = "#shards"; /* sorts before the keys of records */

static void key_of(const lii_stream_record *r, char key[KEY_SIZE])
{
    snprintf(key, KEY_SIZE, "%04x:%016llx", (unsigned)r->shard & 0xffffu, (unsigned long long)r->sequence);
}

/* ---- writing */

/* The parent shard's number plus one, or 0 if there is none. */
static uint64_t parent_number(const li_local_stream *s, const char *id)
{
    size_t i = 0;

    while (id && s->shards[i].id != id)
        i++;
    return id ? i + 1 : 0;
}

static void write_shards(const li_local_stream *s, lii_buf *row)
{
    const lii_shard *shard;

    for (shard = s->shards; shard < s->shards + s->n_shards; shard++) {
        lii_row_add_number(row, (uint64_t)shard->high << 32 | shard->low);
        lii_row_add_number(row, parent_number(s, shard->parents[0]));
        lii_row_add_number(row, parent_number(s, shard->parents[1]));
        lii_row_add_number(row, shard->sequence);
    }
}

li_status lii_stream_store_shards(const li_local_stream *s)
{
    li_store_change change;
    li_status status;
    lii_buf row;

    if (!s->table[0])
        return LI_OK;
    lii_buf_init(&row, s->allocator);
    write_shards(s, &row);
    change = lii_row_change(s->table, shards_key, &row);
    status = row.status;
    if (status == LI_OK)
        status = lii_store_write(s->engine, &change, 1, NULL);
    lii_buf_fini(&row);
    return status;
}

/* Without memory for the key, the row stays until the record is trimmed again after a restart. */
void lii_stream_store_forget(li_local_stream *s, const lii_stream_record *r)
{
    char key[KEY_SIZE] = "";

    if (!s->table[0])
        return;
    key_of(r, key);
    lii_buf_add(&s->trimmed, key, sizeof key);
    s->trimmed.status = LI_OK;
}

/* The changes of one write. */
struct lii_stream_rows {
    li_engine *engine;
    char table[sizeof((li_local_stream *)NULL)->table]; /* a submit may end after its stream has been freed */
    lii_buf text;    /* for each change, KEY_SIZE bytes with its key, and then its value */
    lii_buf changes; /* of li_store_change; until rows_finish they have only the length of the value */
    li_store_done done;
    void *user;
};

static void rows_init(lii_stream_rows *rows, li_local_stream *s)
{
    rows->engine = s->engine;
    memcpy(rows->table, s->table, sizeof rows->table);
    lii_buf_init(&rows->text, s->allocator);
    lii_buf_init(&rows->changes, s->allocator);
}

static void rows_fini(lii_stream_rows *rows)
{
    lii_buf_fini(&rows->text);
    lii_buf_fini(&rows->changes);
}

static void rows_add_record(lii_stream_rows *rows, const lii_stream_putting *put)
{
    li_store_change change = { .is_removal = 0 };
    char key[KEY_SIZE] = "";
    size_t at;

    key_of(put->record, key);
    lii_buf_add(&rows->text, key, sizeof key);
    at = rows->text.len;
    lii_row_add_number(&rows->text, put->record->shard);
    lii_row_add_number(&rows->text, put->record->sequence);
    lii_row_add_number(&rows->text, put->record->arrival_ms);
    lii_row_add_text(&rows->text, put->content.key);
    lii_row_add_text(&rows->text, put->content.data);
    if (put->content.headers.len > 0)
        lii_row_add_text(&rows->text, put->content.headers);
    change.value.len = rows->text.len - at;
    lii_buf_add(&rows->changes, &change, sizeof change);
}

/* Takes up to max keys off the stream's list of trimmed records, and returns their number. */
static size_t rows_add_removals(lii_stream_rows *rows, li_local_stream *s, size_t max)
{
    const li_store_change removal = { .is_removal = 1 };
    size_t n = 0;

    for (; n < max && s->trimmed.len > 0; n++) {
        s->trimmed.len -= KEY_SIZE;
        lii_buf_add(&rows->text, s->trimmed.data + s->trimmed.len, KEY_SIZE);
        lii_buf_add(&rows->changes, &removal, sizeof removal);
    }
    return n;
}

static void rows_add_shards(lii_stream_rows *rows, const li_local_stream *s)
{
    li_store_change change = { .is_removal = 0 };
    char key[KEY_SIZE] = "";
    size_t at;

    memcpy(key, shards_key, sizeof shards_key);
    lii_buf_add(&rows->text, key, sizeof key);
    at = rows->text.len;
    write_shards(s, &rows->text);
    change.value.len = rows->text.len - at;
    lii_buf_add(&rows->changes, &change, sizeof change);
}

static li_store_change *changes_of(const lii_stream_rows *rows)
{
    return (li_store_change *)(void *)rows->changes.data;
}

static size_t count_of(const lii_stream_rows *rows)
{
    return rows->changes.len / sizeof(li_store_change);
}

/* Points the changes into the text, which no longer moves. */
static li_status rows_finish(lii_stream_rows *rows)
{
    li_store_change *changes = changes_of(rows);
    const char *at = rows->text.data;

    if (rows->text.status != LI_OK || rows->changes.status != LI_OK)
        return LI_E_NOMEM;
    for (size_t i = 0; i < count_of(rows); i++) {
        changes[i].table = lii_slice(rows->table, LI_Z);
        changes[i].key = lii_slice(at, LI_Z);
        changes[i].value.ptr = at + KEY_SIZE;
        at += KEY_SIZE + changes[i].value.len;
    }
    return LI_OK;
}

/* Opens the stream's lock meanwhile. */
static li_status rows_write(lii_stream_rows *rows, li_local_stream *s)
{
    li_status status = rows_finish(rows);

    if (status != LI_OK)
        return status;
    pthread_mutex_unlock(&s->lock);
    status = lii_store_write(s->engine, changes_of(rows), count_of(rows), NULL);
    pthread_mutex_lock(&s->lock);
    return status;
}

/* This is a write of its own, which needs no space on a full disk. The offsets of a topic must continue after its last
 * record is gone, so its shards are written too. Only one thread does this at a time, to keep those rows in order. */
static void remove_trimmed(li_local_stream *s)
{
    lii_stream_rows rows;
    size_t n;

    if (s->trimmed.len == 0 || s->is_removing)
        return;
    s->is_removing = 1;
    rows_init(&rows, s);
    n = rows_add_removals(&rows, s, REMOVED_AT_ONCE);
    if (s->kind->is_topic)
        rows_add_shards(&rows, s);
    if (rows_write(&rows, s) != LI_OK && rows.text.status == LI_OK) {
        lii_buf_add(&s->trimmed, rows.text.data, n * KEY_SIZE);
        s->trimmed.status = LI_OK;
    }
    rows_fini(&rows);
    s->is_removing = 0;
}

li_status lii_stream_store_record(li_local_stream *s, const lii_stream_putting *put)
{
    lii_stream_rows rows;
    li_status status;

    if (!s->table[0])
        return LI_OK;
    remove_trimmed(s);
    rows_init(&rows, s);
    rows_add_record(&rows, put);
    status = rows_write(&rows, s);
    rows_fini(&rows);
    return status;
}

/* remove_trimmed would wait, so some removals go with the record. If they fail, a restart trims those rows again. */
lii_stream_rows *lii_stream_store_prepare(li_local_stream *s, const lii_stream_putting *put)
{
    lii_stream_rows *rows = lii_alloc(s->allocator, sizeof *rows);

    if (!rows)
        return NULL;
    rows_init(rows, s);
    rows_add_record(rows, put);
    rows_add_removals(rows, s, REMOVED_WITH_SUBMIT);
    if (rows_finish(rows) == LI_OK)
        return rows;
    rows_fini(rows);
    lii_free(s->allocator, rows);
    return NULL;
}

/* done comes last, because the engine may be freed then. */
static void rows_stored(void *self, li_status status)
{
    lii_stream_rows rows = *(lii_stream_rows *)self;

    lii_store_end_submit(rows.engine, status);
    lii_free(lii_engine_allocator(rows.engine), self);
    rows_fini(&rows);
    rows.done(rows.user, status);
}

void lii_stream_store_submit(lii_stream_rows *rows, li_store_done done, void *user)
{
    rows->done = done;
    rows->user = user;
    lii_store_submit(rows->engine, changes_of(rows), count_of(rows), rows_stored, rows);
}

/* ---- reading */

typedef struct loading {
    li_local_stream *stream;
    size_t n_wanted;   /* shards that the caller asked for */
    size_t n_original; /* stored shards without a parent; 0: nothing is stored */
    li_status status;
} loading;

static const lii_shard *close_parent(li_local_stream *s, uint64_t number)
{
    if (number == 0)
        return NULL;
    s->shards[number - 1].is_closed = 1;
    return &s->shards[number - 1];
}

static li_status read_shards(loading *l, li_slice row)
{
    li_local_stream *s = l->stream;
    li_status status = LI_OK;

    lii_stream_drop_shards(s);
    while (status == LI_OK && (row.len > 0 || s->n_shards == 0)) {
        uint64_t range = lii_row_number(&row);
        uint64_t parent = lii_row_number(&row);
        uint64_t other = lii_row_number(&row);
        uint64_t sequence = lii_row_number(&row);

        if (!row.ptr || s->n_shards == LII_SHARDS_MAX || parent > s->n_shards || other > s->n_shards)
            return LI_E_CORRUPT;
        if (parent == 0)
            l->n_original++;
        s->shards[s->n_shards].sequence = sequence;
        status = lii_stream_open_shard(s, (uint32_t)range, (uint32_t)(range >> 32), close_parent(s, parent),
                                       close_parent(s, other));
    }
    return status;
}

static li_status read_record(loading *l, li_slice row)
{
    uint64_t shard = lii_row_number(&row);
    uint64_t sequence = lii_row_number(&row);
    uint64_t arrival_ms = lii_row_number(&row);
    li_slice key = lii_row_text(&row);
    li_slice data = lii_row_text(&row);
    lii_stream_content content = { .key = key, .data = data };

    if (row.len > 0) /* a record without headers ends here, as all do before release 0.7 */
        content.headers = lii_row_text(&row);
    if (!row.ptr || content.headers.len > LII_STREAM_DATA_MAX || shard >= l->stream->n_shards)
        return LI_E_CORRUPT;
    return lii_stream_restore_record(l->stream, &l->stream->shards[shard], &content, sequence, arrival_ms);
}

static int32_t read_row(void *user, li_slice key, li_slice value)
{
    loading *l = user;

    if (lii_slice_is(key, shards_key))
        l->status = read_shards(l, value);
    else
        l->status = read_record(l, value);
    return l->status != LI_OK;
}

li_status lii_stream_store_open(li_local_stream *s, li_error *err)
{
    loading l = { s, s->n_shards, 0, LI_OK };
    li_status status;

    if (!lii_streams_are_stored(s->engine))
        return LI_OK;
    snprintf(s->table, sizeof s->table, "%s/%s", s->kind->service, s->name);
    status = lii_store_each(s->engine, lii_slice(s->table, LI_Z), read_row, &l);
    if (status == LI_OK)
        status = l.status;
    if (status == LI_OK && l.n_original == 0)
        status = lii_stream_store_shards(s);
    if (status != LI_OK)
        return lii_fail(err, status, LI_DETAIL_NONE, s->name, LI_Z, "cannot open the stored records of %s: %s", s->name,
                        li_strerror(status));
    if (l.n_original > 0 && l.n_original != l.n_wanted)
        lii_log(lii_engine_logger(s->engine), LI_LOG_WARN,
                "%s is already stored with %zu shards or partitions, so the requested number, %zu, is ignored", s->name,
                l.n_original, l.n_wanted);
    return LI_OK;
}

/* ---- committed offsets */

enum { CHECKPOINT_KEY_SIZE = LI_ID_TEXT_SIZE + LII_PARTITION_ID_MOST };

static const char *checkpoint_key(const lii_stream_reader *r, const lii_shard *partition, char key[CHECKPOINT_KEY_SIZE])
{
    snprintf(key, CHECKPOINT_KEY_SIZE, "%s/%s", r->group->name, partition->id);
    return key;
}

static void read_offset(void *user, const char *data, size_t len)
{
    int64_t offset;

    if (lii_json_i64(lii_json_get(lii_json_parse(data, len), "offset", LI_Z), &offset) == 0)
        *(uint64_t *)user = (uint64_t)offset;
}

li_status lii_topic_store_commit(const lii_stream_reader *r, const lii_shard *partition, uint64_t offset)
{
    char key[CHECKPOINT_KEY_SIZE], value[40];
    li_store_change change = { .table = LII_S("checkpoint") };

    if (!r->stream->table[0])
        return LI_OK;
    change.key = lii_slice(checkpoint_key(r, partition, key), LI_Z);
    change.value =
        lii_slice(value, (size_t)snprintf(value, sizeof value, "{\"offset\":%llu}", (unsigned long long)offset));
    return lii_checkpoint_write(r->stream->engine, NULL, &change, 1, NULL);
}

li_status lii_topic_store_read(const lii_stream_reader *r, const lii_shard *partition)
{
    uint64_t *committed = &r->group->committed[partition - r->stream->shards];
    char key[CHECKPOINT_KEY_SIZE];

    if (!r->stream->table[0] || *committed != UINT64_MAX)
        return LI_OK;
    return lii_store_get(r->stream->engine, LII_S("checkpoint"), lii_slice(checkpoint_key(r, partition, key), LI_Z),
                         read_offset, committed);
}

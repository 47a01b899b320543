/* stream_put.c - the calls that put a record into a local stream. Programs, the APIs and triggers call them, and
 * table.c and topic.c use lii_stream_put.
 *
 * A stream's lock is held while its records are written, so no mapping sees a record whose put then fails. Puts that
 * arrive meanwhile wait in a list. One of their threads then writes all of them in one commit. */
#include "base/crc.h"
#include "base/list.h"
#include "base/options.h"
#include "base/sends.h"
#include "base/stream_submit.h"
#include "mapping/local/stream.h"

enum { PARTITION_KEY_MAX = 256 };

/* ---- sharing a commit */

/* Sets the status of each put. */
static void write_puts(li_local_stream *s, lii_stream_putting *puts)
{
    int has_records = 0;
    li_status stored;

    pthread_mutex_lock(&s->lock);
    lii_stream_trim_locked(s);
    for (lii_stream_putting *put = puts; put; put = put->next)
        put->status = lii_stream_append_locked(s, put);
    stored = lii_stream_store_records(s, puts);
    for (lii_stream_putting *put = puts; put; put = put->next) {
        if (put->status != LI_OK)
            continue;
        put->status = stored;
        if (stored == LI_OK)
            has_records = 1;
        else
            lii_stream_unappend_locked(s, put);
    }
    if (has_records)
        lii_stream_notify_locked(s, LI_SOURCE_READY);
    pthread_mutex_unlock(&s->lock);
}

/* Opens the lock of the waiting puts meanwhile. */
static void write_waiting_puts_locked(li_local_stream *s)
{
    lii_stream_putting *puts = s->waiting.first;

    s->waiting.first = NULL;
    s->waiting.last = NULL;
    s->waiting.is_writing = 1;
    pthread_mutex_unlock(&s->waiting.lock);
    write_puts(s, puts);
    pthread_mutex_lock(&s->waiting.lock);
    for (; puts; puts = puts->next)
        puts->is_done = 1;
    s->waiting.is_writing = 0;
    pthread_cond_broadcast(&s->waiting.written);
}

li_status lii_stream_put(li_local_stream *s, lii_stream_putting *put)
{
    li_status status = lii_sends_check(lii_engine_serial(s->engine), "a record", NULL);

    if (status != LI_OK)
        return status;
    if (!s->table[0]) {
        write_puts(s, put);
        return put->status;
    }
    pthread_mutex_lock(&s->waiting.lock);
    LII_LIST_ADD(s->waiting.first, s->waiting.last, put);
    while (!put->is_done) {
        if (s->waiting.is_writing)
            pthread_cond_wait(&s->waiting.written, &s->waiting.lock);
        else
            write_waiting_puts_locked(s);
    }
    pthread_mutex_unlock(&s->waiting.lock);
    return put->status;
}

/* ---- PutRecord */

static li_status prepare_put(const li_local_stream *s, const li_local_record *record, lii_stream_putting *put)
{
    li_slice key = lii_measured(record->key);
    li_slice data = lii_measured(record->data);

    if (!s || s->kind != &lii_kind_stream)
        return LI_E_INVALID;
    if (key.len == 0 || key.len > PARTITION_KEY_MAX || record->hash_key > UINT32_MAX)
        return LI_E_VALIDATION;
    if (data.len > LII_STREAM_DATA_MAX)
        return LI_E_TOO_LARGE;
    *put = (lii_stream_putting){ .content = { .key = key, .data = data } };
    put->route = record->hash_key < 0 ? lii_crc32(key.ptr, key.len) : (uint32_t)record->hash_key;
    return LI_OK;
}

static li_status put_and_wait(li_local_stream *s, li_local_record *record)
{
    lii_stream_putting put;
    li_status status = prepare_put(s, record, &put);

    if (status == LI_OK)
        status = lii_stream_put(s, &put);
    if (status != LI_OK)
        return status;
    memcpy(record->sequence, put.sequence_text, sizeof record->sequence);
    record->shard = put.shard;
    return LI_OK;
}

li_status li_local_stream_put(li_local_stream *s, const char *key, size_t key_len, const char *data, size_t data_len,
                              char sequence[24])
{
    li_local_record record = { .key = { key, key_len }, .data = { data, data_len }, .hash_key = -1 };
    li_status status = put_and_wait(s, &record);

    if (status == LI_OK && sequence)
        memcpy(sequence, record.sequence, sizeof record.sequence);
    return status;
}

li_status li_local_record_init(li_local_record *record, size_t size)
{
    static const li_local_record none = LI_LOCAL_RECORD_INIT;

    return lii_options_init(record, size, &none, sizeof none);
}

li_status li_local_stream_put_record(li_local_stream *s, li_local_record *record)
{
    li_local_record own = LI_LOCAL_RECORD_INIT;
    li_status status = LI_E_INVALID;

    if (record)
        status = lii_options_read(&own, sizeof own, record, "li_local_record", NULL);
    if (status == LI_OK)
        status = put_and_wait(s, &own);
    if (status != LI_OK)
        return status;
    return lii_options_write(record, &own, sizeof own);
}

/* ---- with a callback */

/* *rows stays NULL for a stream in memory. */
static li_status append_unstored_locked(li_local_stream *s, lii_stream_putting *put, lii_stream_rows **rows)
{
    li_status status;

    lii_stream_trim_locked(s);
    status = lii_stream_append_locked(s, put);
    if (status != LI_OK)
        return status;
    if (s->table[0])
        *rows = lii_stream_store_prepare(s, put);
    if (s->table[0] && !*rows) {
        lii_stream_unappend_locked(s, put);
        return LI_E_NOMEM;
    }
    lii_stream_notify_locked(s, LI_SOURCE_READY);
    return LI_OK;
}

li_status lii_stream_submit(li_local_stream *s, li_slice key, li_slice data, li_store_done done, void *user)
{
    const li_local_record record = { .key = key, .data = data, .hash_key = -1 };
    lii_stream_rows *rows = NULL;
    lii_stream_putting put;
    li_status status = prepare_put(s, &record, &put);

    if (status == LI_OK)
        status = lii_sends_check(lii_engine_serial(s->engine), "a record", NULL);
    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&s->lock);
    status = append_unstored_locked(s, &put, &rows);
    pthread_mutex_unlock(&s->lock);
    if (rows)
        lii_stream_store_submit(rows, done, user);
    else if (status == LI_OK)
        done(user, LI_OK);
    return status;
}

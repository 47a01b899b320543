/* stream.c - creates local streams, appends and trims their records, and splits and merges their shards. Programs and
 * the admin API call the li_local_stream functions. stream_put.c and topic.c use the rest. */
#include "mapping/local/stream.h"

#include "base/dates.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/options.h"

enum { STREAM_NAME_MAX = 128, DEFAULT_RETENTION_MS = 86400000 };

static const li_local_stream_options defaults = LI_LOCAL_STREAM_OPTIONS_INIT;

/* ---- creating and freeing */

const char *li_local_stream_get_arn(const li_local_stream *s)
{
    return s ? s->arn : "";
}

void lii_stream_record_release(const li_local_stream *s, lii_stream_record *r)
{
    if (atomic_fetch_sub(&r->refs, 1) == 1)
        lii_free(s->allocator, r);
}

void lii_stream_drop_shards(li_local_stream *s)
{
    size_t i, k;

    for (i = 0; i < s->n_shards; i++) {
        for (k = 0; k < s->shards[i].n; k++)
            lii_stream_record_release(s, s->shards[i].records[s->shards[i].first + k]);
        lii_free(s->allocator, s->shards[i].records);
        lii_free(s->allocator, s->shards[i].id);
    }
    memset(s->shards, 0, s->n_shards * sizeof *s->shards);
    s->n_shards = 0;
}

void lii_stream_release(li_local_stream *s)
{
    lii_consumer_group *g, *next;

    if (atomic_fetch_sub(&s->refs, 1) > 1)
        return;
    lii_stream_drop_shards(s);
    lii_buf_fini(&s->trimmed);
    lii_table_fini(&s->groups_by_name);
    for (g = s->groups; g; g = next) {
        next = g->next;
        lii_free(s->allocator, g);
    }
    pthread_mutex_destroy(&s->lock);
    lii_free(s->allocator, s->shards);
    lii_free(s->allocator, s);
}

/* Append an open shard. After LI_E_NOMEM, the stream is unchanged. */
li_status lii_stream_open_shard(li_local_stream *s, uint32_t low, uint32_t high, const lii_shard *parent,
                                const lii_shard *other)
{
    lii_shard *shard = &s->shards[s->n_shards];
    char id[STREAM_NAME_MAX + 16];

    if (s->kind->is_topic)
        snprintf(id, sizeof id, "%s-%u", s->name, (unsigned)s->n_shards);
    else
        snprintf(id, sizeof id, "shardId-%012u", (unsigned)s->n_shards);
    shard->id = lii_copy_text(s->allocator, id, LI_Z);
    if (!shard->id)
        return LI_E_NOMEM;
    shard->parents[0] = parent ? parent->id : NULL;
    shard->parents[1] = other ? other->id : NULL;
    shard->low = low;
    shard->high = high;
    s->n_shards++;
    return LI_OK;
}

static li_status check(const li_local_stream_options *o, li_error *err)
{
    if (!lii_is_word(o->name, STREAM_NAME_MAX, "-_."))
        return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_NONE, o->name.ptr, o->name.len,
                        "a stream's name must be 1 to 128 characters of [a-zA-Z0-9_.-], not \"%.*s\"",
                        LII_TEXT(o->name));
    if (o->n_shards > LII_SHARDS_MAX || o->max_bytes == 0)
        return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_NONE, "n_shards", LI_Z,
                        "n_shards must be at most 1000, and max_bytes must be at least 1");
    return LI_OK;
}

static li_local_stream *stream_new(li_engine *engine, const li_local_stream_options *o, const lii_stream_kind *kind)
{
    const li_allocator *allocator = lii_engine_allocator(engine);
    li_local_stream *s = lii_calloc(allocator, 1, sizeof *s);
    uint64_t part = (UINT64_C(1) << 32) / o->n_shards;
    uint64_t i;

    if (!s)
        return NULL;
    s->shards = lii_calloc(allocator, LII_SHARDS_MAX, sizeof *s->shards);
    if (!s->shards) {
        lii_free(allocator, s);
        return NULL;
    }
    pthread_mutex_init(&s->lock, NULL);
    atomic_init(&s->refs, 1);
    s->allocator = allocator;
    lii_table_init(&s->groups_by_name, allocator);
    s->engine = engine;
    s->kind = kind;
    lii_buf_init(&s->trimmed, allocator);
    s->retention_ms = o->retention_ms;
    s->max_bytes = o->max_bytes;
    s->created_ms = li_engine_now_ms(engine);
    s->setting = NULL;
    if (o->max_bytes == defaults.max_bytes)
        s->setting = lii_engine_setting(engine, "limits.local_stream_bytes");
    s->name = s->arn + snprintf(s->arn, sizeof s->arn, "arn:%s:%s:%s:%s:%s", li_engine_get_partition(engine),
                                kind->service, li_engine_get_region(engine), li_engine_get_account(engine), kind->arn);
    snprintf(s->arn + strlen(s->arn), sizeof s->arn - strlen(s->arn), "%.*s", (int)o->name.len, o->name.ptr);
    if (kind == &lii_kind_stream)
        snprintf(
            s->end, sizeof s->end,
            "\",\"eventName\":\"aws:kinesis:record\",\"invokeIdentityArn\":\"arn:%s:iam::%s:role/lambda-role\",\"awsRegion\":\"%s\","
            "\"eventSourceARN\":\"%s\"}",
            li_engine_get_partition(engine), li_engine_get_account(engine), li_engine_get_region(engine), s->arn);
    for (i = 0; i < o->n_shards; i++) {
        uint32_t high = UINT32_MAX;

        if (i + 1 < o->n_shards)
            high = (uint32_t)((i + 1) * part - 1);
        if (lii_stream_open_shard(s, (uint32_t)(i * part), high, NULL, NULL) != LI_OK) {
            lii_stream_release(s);
            return NULL;
        }
    }
    return s;
}

li_status li_local_stream_options_init(li_local_stream_options *options, size_t size)
{
    return lii_options_init(options, size, &defaults, sizeof defaults);
}

li_status li_local_stream_new(li_engine *engine, const li_local_stream_options *options, li_local_stream **stream,
                              li_error *err)
{
    return lii_stream_create(engine, options, &lii_kind_stream, stream, err);
}

li_status lii_stream_create(li_engine *engine, const li_local_stream_options *options, const lii_stream_kind *kind,
                            li_local_stream **stream, li_error *err)
{
    li_local_stream_options o = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_status status;

    if (engine)
        status = lii_options_read(&o, sizeof o, options, "li_local_stream_options", err);
    else
        status = lii_is_null(err, "engine");
    o.name = lii_measured(o.name);
    if (status == LI_OK)
        status = check(&o, err);
    if (status != LI_OK)
        return status;
    if (o.n_shards == 0)
        o.n_shards = lii_stream_last_shards(engine, o.name, 1);
    return lii_stream_add(engine, &o, kind, stream, err);
}

li_status lii_stream_add(li_engine *engine, const li_local_stream_options *options, const lii_stream_kind *kind,
                         li_local_stream **stream, li_error *err)
{
    li_local_stream *s = stream_new(engine, options, kind);

    if (!s)
        return lii_no_memory(err, "a local stream");
    return lii_stream_register(s, stream, err);
}

/* ---- records */

size_t lii_write_digits(uint64_t number, char out[24])
{
    char digits[24];
    size_t n = sizeof digits;

    do
        digits[--n] = (char)('0' + number % 10);
    while ((number /= 10) > 0);
    memcpy(out, digits + n, sizeof digits - n);
    out[sizeof digits - n] = '\0';
    return sizeof digits - n;
}

static lii_stream_record *record_new(const li_local_stream *s, const lii_shard *shard,
                                     const lii_stream_content *content, uint64_t sequence, uint64_t arrival_ms)
{
    li_slice key = content->key;
    li_slice data = content->data;
    li_slice headers = content->headers;
    lii_stream_record head;
    lii_stream_record *r = NULL;
    lii_buf json;

    memset(&head, 0, sizeof head);
    atomic_init(&head.refs, 1);
    head.sequence = sequence;
    head.arrival_ms = arrival_ms;
    head.date_ms = lii_shift_ms(arrival_ms, lii_engine_offset_ms(s->engine));
    head.key_len = (uint32_t)key.len;
    head.shard = (uint32_t)(shard - s->shards);
    head.data_len = data.len;
    head.headers_len = headers.len & 0x3fffffffu;
    head.lacks_key = s->kind->is_topic && !key.ptr;
    head.lacks_data = s->kind->is_topic && !data.ptr;
    if (s->kind->is_topic) /* offsets begin at 0 */
        lii_write_digits(sequence - 1, head.sequence_text);
    else
        lii_write_digits(sequence, head.sequence_text);
    lii_buf_init(&json, s->allocator);
    s->kind->write(s, shard, &head, content, &json);
    head.json_len = json.len;
    if (json.status == LI_OK)
        r = lii_alloc(s->allocator, sizeof *r + key.len + data.len + json.len + headers.len);
    if (r) {
        memcpy(r, &head, sizeof head);
        if (key.ptr)
            memcpy(r->bytes, key.ptr, key.len);
        if (data.ptr)
            memcpy(r->bytes + key.len, data.ptr, data.len);
        memcpy(r->bytes + key.len + data.len, json.data, json.len);
        if (headers.len > 0)
            memcpy(r->bytes + key.len + data.len + json.len, headers.ptr, headers.len);
    }
    lii_buf_fini(&json);
    return r;
}

static size_t size_of(const lii_stream_record *r)
{
    return sizeof *r + r->key_len + r->data_len + r->json_len + r->headers_len;
}

/* Make sure that append cannot fail. */
static li_status reserve(const li_local_stream *s, lii_shard *shard)
{
    size_t cap = shard->cap ? shard->cap * 2 : 16;
    lii_stream_record **records;

    if (shard->first + shard->n == shard->cap) {
        if (shard->first > shard->n) {
            memmove(shard->records, shard->records + shard->first, shard->n * sizeof(lii_stream_record *));
        } else {
            records = lii_alloc(s->allocator, cap * sizeof(lii_stream_record *));
            if (!records)
                return LI_E_NOMEM;
            if (shard->n > 0)
                memcpy(records, shard->records + shard->first, shard->n * sizeof(lii_stream_record *));
            lii_free(s->allocator, shard->records);
            shard->records = records;
            shard->cap = cap;
        }
        shard->first = 0;
    }
    return LI_OK;
}

static void append(li_local_stream *s, lii_shard *shard, lii_stream_record *r)
{
    shard->records[shard->first + shard->n++] = r;
    s->bytes += size_of(r);
}

li_status lii_stream_restore_record(li_local_stream *s, lii_shard *shard, const lii_stream_content *content,
                                    uint64_t sequence, uint64_t arrival_ms)
{
    lii_stream_record *r;

    if (reserve(s, shard) != LI_OK)
        return LI_E_NOMEM;
    r = record_new(s, shard, content, sequence, arrival_ms);
    if (!r)
        return LI_E_NOMEM;
    append(s, shard, r);
    if (s->kind->is_topic && sequence > shard->sequence)
        shard->sequence = sequence;
    return LI_OK;
}

static void trim_first(li_local_stream *s, lii_shard *shard)
{
    lii_stream_record *r = shard->records[shard->first++];
    size_t number = (size_t)(shard - s->shards);

    for (lii_stream_reader *reader = s->readers; reader && !shard->is_revoked; reader = reader->next) {
        lii_reader_position *at = number < reader->n_positions ? &reader->positions[number] : NULL;

        if (at && at->is_started && at->after < r->sequence)
            at->n_expired++;
    }
    shard->n--;
    s->bytes -= size_of(r);
    lii_stream_store_forget(s, r);
    lii_stream_record_release(s, r);
}

/* Whether a mapping has yet to fetch the record. A mapping that is disabled releases its unfinished records, and would fetch them
 * again. If none reads the shard, the record is unread unless one has finished it. */
static int is_unread_locked(const li_local_stream *s, const lii_shard *shard, const lii_stream_record *record)
{
    size_t number = (size_t)(shard - s->shards);
    int is_held = atomic_load(&record->refs) > 1;
    int has_reader = 0;

    for (const lii_stream_reader *reader = s->readers; reader; reader = reader->next) {
        const lii_reader_position *at = number < reader->n_positions ? &reader->positions[number] : NULL;

        if (!at || !at->is_started)
            continue;
        if (record->sequence > (is_held ? at->after : at->finished))
            return 1;
        has_reader = 1;
    }
    return !has_reader && record->sequence > shard->finished;
}

uint64_t lii_stream_retention_ms(const li_local_stream *s)
{
    return s->retention_ms ? s->retention_ms : DEFAULT_RETENTION_MS;
}

/* Whether an expired record stays, because the program has not asked for its deletion. Until the engine runs, the
 * program may still be adding its mappings and consumers. */
static int is_spared_locked(li_local_stream *s, const lii_shard *shard, const lii_stream_record *record,
                            uint64_t now_ms)
{
    if (!s->mappings || s->retention_ms != 0)
        return 0;
    if (!lii_engine_has_run(s->engine))
        return 1;
    if (now_ms >= s->review_ms)
        lii_stream_review_locked(s);
    return record->sequence > shard->unneeded;
}

/* Deletes the shard's expired records that are not spared, and returns how many of them were unread. */
static uint64_t trim_shard_locked(li_local_stream *s, lii_shard *shard, uint64_t now_ms)
{
    uint64_t n_unread = 0;

    while (shard->n > 0) {
        const lii_stream_record *first = shard->records[shard->first];

        if (now_ms <= first->arrival_ms || now_ms - first->arrival_ms <= lii_stream_retention_ms(s))
            break;
        if (first->is_pending || is_spared_locked(s, shard, first, now_ms))
            break;
        if (!shard->is_revoked && is_unread_locked(s, shard, first))
            n_unread++;
        trim_first(s, shard);
    }
    return n_unread;
}

void lii_stream_trim_locked(li_local_stream *s)
{
    const char *noun = s->kind->is_topic ? "topic" : "stream";
    uint64_t now_ms = lii_engine_steady_ms(s->engine);
    uint64_t n_unread = 0;

    for (size_t i = 0; i < s->n_shards; i++)
        n_unread += trim_shard_locked(s, &s->shards[i], now_ms);
    if (n_unread > 0)
        lii_loss_report(s->engine, &(lii_loss){ .kind = LII_LOSS_EXPIRED, .subject = s->name, .count = n_unread },
                        "%s %s: deleted %llu unread %s at the end of the retention period", noun, s->name,
                        (unsigned long long)n_unread, n_unread == 1 ? "record" : "records");
}

/* Records that no mapping has read yet count as unread, so that a mapping that is created later finds them. */
static uint64_t finished_locked(const li_local_stream *s, const lii_shard *shard)
{
    size_t number = (size_t)(shard - s->shards);
    uint64_t finished = shard->finished;
    const lii_stream_reader *r;

    for (r = s->readers; r; r = r->next)
        if (number < r->n_positions && r->positions[number].is_started && r->positions[number].finished < finished)
            finished = r->positions[number].finished;
    return finished;
}

size_t lii_stream_unread_locked(const li_local_stream *s, const lii_shard *shard)
{
    return shard->n - lii_shard_find(shard, finished_locked(s, shard));
}

/* The shard with the oldest record that all mappings have finished, or NULL. */
static lii_shard *oldest_finished_locked(const li_local_stream *s)
{
    lii_shard *oldest = NULL;

    for (lii_shard *shard = s->shards; shard < s->shards + s->n_shards; shard++) {
        const lii_stream_record *first = shard->n > 0 ? shard->records[shard->first] : NULL;

        if (!first || first->is_pending || (s->mappings && first->sequence > shard->unneeded))
            continue;
        if (oldest && first->arrival_ms >= oldest->records[oldest->first]->arrival_ms)
            continue;
        if (first->sequence <= finished_locked(s, shard))
            oldest = shard;
    }
    return oldest;
}

/* Deletes the oldest finished records until a record of this size fits. */
static li_status free_capacity_locked(li_local_stream *s, size_t bytes)
{
    uint64_t max_bytes = s->max_bytes;

    if (s->setting)
        max_bytes = (uint64_t)atomic_load_explicit(s->setting, memory_order_relaxed);
    if (bytes > max_bytes)
        return LI_E_TOO_LARGE;
    while (s->bytes > max_bytes - bytes) {
        lii_shard *oldest = oldest_finished_locked(s);

        if (s->mappings && (!oldest || s->review_ms == 0)) {
            lii_stream_review_locked(s);
            oldest = oldest_finished_locked(s);
        }
        if (!oldest)
            return LI_E_FULL;
        trim_first(s, oldest);
    }
    return LI_OK;
}

size_t lii_shard_find(const lii_shard *shard, uint64_t sequence)
{
    size_t low = 0;
    size_t high = shard->n;
    size_t middle;

    while (low < high) {
        middle = low + (high - low) / 2;
        if (shard->records[shard->first + middle]->sequence <= sequence)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static lii_shard *shard_of_hash(const li_local_stream *s, uint32_t hash)
{
    size_t i = 0;

    while (s->shards[i].is_closed || hash < s->shards[i].low || hash > s->shards[i].high)
        i++;
    return &s->shards[i];
}

static uint64_t *last_sequence_of(li_local_stream *s, lii_shard *shard)
{
    return s->kind->is_topic ? &shard->sequence : &s->sequence;
}

li_status lii_stream_append_locked(li_local_stream *s, lii_stream_putting *put)
{
    lii_shard *shard = s->kind->is_topic ? &s->shards[put->route] : shard_of_hash(s, put->route);
    uint64_t *last = last_sequence_of(s, shard);
    lii_stream_record *r = record_new(s, shard, &put->content, *last + 1, lii_engine_steady_ms(s->engine));
    li_status status = r ? free_capacity_locked(s, size_of(r)) : LI_E_NOMEM;

    if (status == LI_OK)
        status = reserve(s, shard);
    if (status != LI_OK) {
        lii_free(s->allocator, r);
        return status;
    }
    if (shard->n_pending++ == 0)
        shard->settled = *last;
    r->is_pending = 1;
    append(s, shard, r);
    ++*last;
    put->record = r;
    put->shard = r->shard;
    put->sequence = r->sequence;
    memcpy(put->sequence_text, r->sequence_text, sizeof put->sequence_text);
    return LI_OK;
}

static void remove_record_locked(li_local_stream *s, lii_shard *shard, lii_stream_record *r)
{
    size_t at = lii_shard_find(shard, r->sequence - 1);
    lii_stream_record **records = shard->records + shard->first;

    shard->n--;
    memmove(records + at, records + at + 1, (shard->n - at) * sizeof(lii_stream_record *));
    s->bytes -= size_of(r);
    lii_stream_record_release(s, r);
}

/* A topic uses the offsets of failed puts again, unless a later put has succeeded. Otherwise a committed offset could
 * be beyond the last stored record after a restart. */
void lii_stream_settle_locked(li_local_stream *s, const lii_stream_putting *put, li_status status)
{
    lii_shard *shard = &s->shards[put->shard];

    put->record->is_pending = 0;
    if (status != LI_OK)
        remove_record_locked(s, shard, put->record);
    else if (put->sequence > shard->settled)
        shard->settled = put->sequence;
    if (--shard->n_pending == 0 && s->kind->is_topic)
        shard->sequence = shard->settled;
    lii_stream_notify_locked(s, LI_SOURCE_READY); /* also after a failure, for the records behind it */
}

/* ---- shards */

static int32_t number_of(const char *shard_id)
{
    if (!shard_id)
        return -1;
    return (int32_t)strtol(strrchr(shard_id, '-') + 1, NULL, 10);
}

li_status li_local_stream_get_shard(li_local_stream *s, uint32_t number, li_local_shard *shard)
{
    li_local_shard found = { .size = sizeof found };
    int exists;

    if (!s || !shard)
        return LI_E_INVALID;
    pthread_mutex_lock(&s->lock);
    exists = number < s->n_shards;
    if (exists) {
        found.low = s->shards[number].low;
        found.high = s->shards[number].high;
        found.parents[0] = number_of(s->shards[number].parents[0]);
        found.parents[1] = number_of(s->shards[number].parents[1]);
        found.is_closed = s->shards[number].is_closed;
        found.last_sequence = s->kind->is_topic ? s->shards[number].sequence : s->sequence;
    }
    pthread_mutex_unlock(&s->lock);
    if (!exists)
        return LI_E_NOT_FOUND;
    return lii_options_write(shard, &found, sizeof found);
}

static lii_shard *find_open_shard(const li_local_stream *s, uint32_t shard)
{
    if (shard < s->n_shards && !s->shards[shard].is_closed)
        return &s->shards[shard];
    return NULL;
}

/* Store the shards from number n_old on, or remove them again after an error. */
static li_status commit_shards_locked(li_local_stream *s, size_t n_old, li_status status)
{
    if (status == LI_OK)
        status = lii_stream_store_shards(s);
    while (status != LI_OK && s->n_shards > n_old)
        lii_free(s->allocator, s->shards[--s->n_shards].id);
    return status;
}

li_status li_local_stream_split(li_local_stream *s, uint32_t shard)
{
    li_status status = LI_OK;
    lii_shard *old;
    uint32_t middle;

    if (!s || s->kind->is_topic)
        return LI_E_INVALID;
    pthread_mutex_lock(&s->lock);
    old = find_open_shard(s, shard);
    if (!old)
        status = LI_E_NOT_FOUND;
    else if (old->low == old->high)
        status = LI_E_INVALID;
    else if (s->n_shards + 2 > LII_SHARDS_MAX)
        status = LI_E_FULL;
    if (status == LI_OK) {
        size_t n_old = s->n_shards;

        middle = old->low + (old->high - old->low) / 2;
        status = lii_stream_open_shard(s, old->low, middle, old, NULL);
        if (status == LI_OK)
            status = lii_stream_open_shard(s, middle + 1, old->high, old, NULL);
        status = commit_shards_locked(s, n_old, status);
    }
    if (status == LI_OK) {
        old->is_closed = 1;
        lii_stream_notify_locked(s, LI_SOURCE_LANES);
    }
    pthread_mutex_unlock(&s->lock);
    return status;
}

li_status li_local_stream_merge(li_local_stream *s, uint32_t shard, uint32_t neighbour)
{
    li_status status = LI_OK;
    lii_shard *a, *b;

    if (!s || s->kind->is_topic)
        return LI_E_INVALID;
    pthread_mutex_lock(&s->lock);
    a = find_open_shard(s, shard);
    b = find_open_shard(s, neighbour);
    if (!a || !b)
        status = LI_E_NOT_FOUND;
    else if (a->high + UINT64_C(1) != b->low && b->high + UINT64_C(1) != a->low)
        status = LI_E_INVALID;
    else if (s->n_shards + 1 > LII_SHARDS_MAX)
        status = LI_E_FULL;
    if (status == LI_OK && a->low < b->low)
        status = lii_stream_open_shard(s, a->low, b->high, a, b);
    else if (status == LI_OK)
        status = lii_stream_open_shard(s, b->low, a->high, a, b);
    if (status == LI_OK)
        status = commit_shards_locked(s, s->n_shards - 1, status);
    if (status == LI_OK) {
        a->is_closed = b->is_closed = 1;
        lii_stream_notify_locked(s, LI_SOURCE_LANES);
    }
    pthread_mutex_unlock(&s->lock);
    return status;
}

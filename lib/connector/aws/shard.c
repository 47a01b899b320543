/* shard.c - reads the records of a shard. It gets a shard iterator, and then calls GetRecords for as long as the
 * mapping wants more (ESM-102, 109, 271..273). */
#include "base/backoff.h"
#include "base/private.h"
#include "connector/aws/stream.h"

#include <stdio.h>
#include <stdlib.h>

/* Kinesis allows five GetRecords calls per second on a shard, for all its readers together (ESM-271). */
enum { CAUGHT_UP_MS = 1000, BEHIND_MS = 205, BACKOFF_MS = 250, BACKOFF_MOST_MS = 16000, REFUSALS_QUIET = 2 };
/* DynamoDB reports no lag. A reader is behind if its last record is this old, or if a response is at least half of the
 * maximum of 1 MB. */
enum { OLD_MS = 3000, LARGE_BYTES = 500000 };
enum { LAG_FRESH_MS = 60000, EXPIRING_MS = 600000 };

void lii_shards_answer_release(const lii_shard_source *s, lii_shards_answer *a)
{
    if (--a->refs > 0)
        return;
    lii_buf_fini(&a->text);
    lii_free(s->allocator, a);
}

void lii_shard_drop_locked(lii_aws_shard *shard)
{
    lii_shards_answer *a;

    while ((a = shard->first) != NULL) {
        shard->first = a->next;
        lii_shards_answer_release(shard->source, a);
    }
    shard->last = &shard->first;
}

void lii_shard_free_locked(lii_aws_shard *shard)
{
    lii_shard_drop_locked(shard);
    lii_aws_request_end(&shard->request);
    lii_buf_fini(&shard->iterator);
    lii_free(shard->source->allocator, shard);
}

void lii_shard_source_release_locked(lii_shard_source *s)
{
    int is_last = --s->refs == 0;
    lii_aws_shard *shard;

    if (!is_last) {
        pthread_mutex_unlock(&s->lock);
        return;
    }
    while ((shard = s->first) != NULL) {
        s->first = shard->next;
        lii_shard_free_locked(shard);
    }
    pthread_mutex_unlock(&s->lock);
    lii_aws_request_end(&s->listing);
    lii_buf_fini(&s->page);
    pthread_cond_destroy(&s->news);
    pthread_mutex_destroy(&s->lock);
    lii_free(s->allocator, s);
}

void lii_shard_log(const lii_shard_source *s, const char *what, const char *text)
{
    char line[sizeof s->arn + LII_AWS_TEXT + 200];

    snprintf(line, sizeof line, "%s: %s: %s", s->arn, what, text);
    li_part_log(s->endpoint->engine, LI_LOG_WARN, line);
}

/* ---- positions */

size_t lii_shard_position(const lii_aws_shard *shard, char out[LII_POSITION_TEXT])
{
    size_t len = strlen(shard->cursor);

    memcpy(out, shard->cursor, len + 1);
    if (shard->part.n_read > 0)
        return len + 1 +
               (size_t)snprintf(out + len + 1, LII_POSITION_TEXT - len - 1, "%llu%c%u %u",
                                (unsigned long long)shard->created_ms, '\0', (unsigned)shard->part.n_read,
                                (unsigned)shard->part.sum);
    if (shard->created_ms == 0)
        return len;
    return len + 1 +
           (size_t)snprintf(out + len + 1, LII_POSITION_TEXT - len - 1, "%llu", (unsigned long long)shard->created_ms);
}

/* A stream that was deleted and created again under the same name is read from its first record. */
static void check_stream_locked(lii_aws_shard *shard)
{
    if (shard->source->created_ms <= shard->created_ms)
        return;
    if (shard->created_ms > 0) {
        lii_host_report(shard->source->host, LI_SOURCE_WARNING, shard->id, 0,
                        "the stream has been created again, so the shard is read from TRIM_HORIZON");
        lii_buf_clear(&shard->iterator);
        shard->cursor[0] = '\0';
        shard->skip_ms = shard->part.n_read = 0;
        shard->is_latest = 0;
    }
    shard->created_ms = shard->source->created_ms;
}

/* ---- reading a response */

static void fix(const lii_buf *text, li_slice *s)
{
    s->ptr = text->data + (uintptr_t)s->ptr;
}

/* Advances the shard past a record. A DynamoDB record may lack a sequence number, and then has the position of the
 * record before it. */
static void add_position(lii_aws_shard *shard, lii_buf *text, lii_shards_record *r)
{
    char position[LII_POSITION_TEXT];

    if (r->sequence.len > 0 && text->status == LI_OK && shard->part.n_read == 0)
        snprintf(shard->cursor, sizeof shard->cursor, "%.*s", (int)r->sequence.len,
                 text->data + (uintptr_t)r->sequence.ptr);
    r->position.ptr = (const char *)(uintptr_t)text->len;
    r->position.len = lii_shard_position(shard, position);
    lii_buf_add(text, position, r->position.len);
}

/* NULL: there is no memory, or it is no answer; *status says so, and the shard has not advanced. */
static lii_shards_answer *read_answer(lii_aws_shard *shard, lii_json_value records, li_status *status)
{
    char before[LII_CURSOR_TEXT];
    lii_shards_part part_before = shard->part;
    const lii_shard_source *s = shard->source;
    lii_shards_answer *a;
    lii_json_value record;
    size_t at = 0;
    size_t n = 0;
    size_t i;

    while (lii_json_next(records, &at, NULL, &record))
        n++;
    a = lii_calloc(s->allocator, 1, sizeof *a + n * sizeof a->records[0]);
    *status = a ? LI_OK : LI_E_NOMEM;
    if (!a)
        return NULL;
    a->refs = 1;
    lii_buf_init(&a->text, s->allocator);
    lii_buf_reserve(&a->text, records.len * 2);
    memcpy(before, shard->cursor, sizeof before);
    for (at = 0; *status == LI_OK && lii_json_next(records, &at, NULL, &record); a->n++) {
        a->records[a->n].json = (const char *)(uintptr_t)a->text.len;
        *status = s->service->write(s, shard, record, &a->text, &a->records[a->n]);
        if (s->is_consumer)
            lii_shard_read_part(record, &shard->part);
        add_position(shard, &a->text, &a->records[a->n]);
    }
    if (*status == LI_OK)
        *status = a->text.status;
    for (i = 0; *status == LI_OK && i < a->n; i++) {
        a->records[i].json = a->text.data + (uintptr_t)a->records[i].json;
        fix(&a->text, &a->records[i].sequence);
        fix(&a->text, &a->records[i].position);
        fix(&a->text, &a->records[i].key);
        fix(&a->text, &a->records[i].data);
    }
    if (*status == LI_OK)
        return a;
    memcpy(shard->cursor, before, sizeof before);
    shard->part = part_before;
    lii_shards_answer_release(s, a);
    return NULL;
}

/* *is_whole becomes 0 if some user records were left for the next request. */
static lii_shards_answer *read_unpacked(lii_aws_shard *shard, lii_json_value records, int *is_whole)
{
    lii_shards_answer *a = NULL;
    lii_buf list;

    lii_buf_init(&list, shard->source->allocator);
    *is_whole = lii_shard_unpack(shard, records, &list);
    shard->trouble = list.status;
    if (list.status == LI_OK)
        a = read_answer(shard, lii_json_root(list.data, list.len), &shard->trouble);
    lii_buf_fini(&list);
    return a;
}

/* ---- moto, whose streams have records that DynamoDB would not have */

enum { SECOND_INSERT_MS = 50 };

static lii_json_value find_last_record(lii_json_value records)
{
    lii_json_value last = { NULL, 0, LII_JSON_NONE };
    lii_json_value record;
    size_t at = 0;

    while (lii_json_next(records, &at, NULL, &record))
        last = record;
    return last;
}

/* An INSERT at the end of a page may be the first of two that belong together. The page is then read once more. */
static int must_read_again(lii_aws_shard *shard, lii_json_value records)
{
    int ends_in_insert = lii_json_text_is(lii_json_get(find_last_record(records), "eventName", LI_Z), "INSERT", LI_Z);

    shard->is_read_again = ends_in_insert && !shard->is_read_again;
    return shard->is_read_again;
}

/* The shard also advances past the records that are left out. */
static lii_shards_answer *read_corrected(lii_aws_shard *shard, lii_json_value records)
{
    lii_json_value last = lii_json_get(find_last_record(records), "dynamodb", LI_Z);
    lii_json_value sequence = lii_json_get(last, "SequenceNumber", LI_Z);
    lii_shards_answer *a = NULL;
    lii_buf list;
    const li_writer writer = { lii_write_to_buf, &list };

    lii_buf_init(&list, shard->source->allocator);
    shard->trouble = li_private_moto_correct_records(records.ptr, records.len, &writer);
    if (shard->trouble == LI_OK)
        a = read_answer(shard, lii_json_root(list.data, list.len), &shard->trouble);
    if (a && sequence.type == LII_JSON_STRING)
        lii_json_copy_whole(sequence, shard->cursor, sizeof shard->cursor);
    lii_buf_fini(&list);
    return a;
}

/* ---- a page of records */

/* lag is MillisBehindLatest, which is optional. */
static int is_behind(const lii_aws_shard *shard, const lii_shards_answer *a, lii_json_value lag)
{
    if (shard->behind_ms > 0 || shard->is_closed || a->n >= shard->source->service->at_once)
        return 1;
    return lag.type != LII_JSON_NUMBER && a->n > 0 &&
           (shard->request.answer.len >= LARGE_BYTES || a->records[a->n - 1].arrival_ms + OLD_MS < lii_aws_real_ms());
}

/* A time without a fraction may have been rounded down, as DynamoDB does. Such a record is delivered if it could be
 * new. */
static int is_older(const lii_shards_record *r, uint64_t time_ms)
{
    if (r->arrival_ms % 1000 == 0)
        return r->arrival_ms + 999 < time_ms;
    return r->arrival_ms < time_ms;
}

/* Kinesis continues at its oldest record without an error if unread ones have expired. The age of the next record is
 * the only sign of that, so this is a warning and no count. */
static void check_retention_locked(lii_aws_shard *shard, uint64_t arrival_ms, int has_read_before)
{
    const lii_shard_source *s = shard->source;
    int is_at_retention = s->retention_ms > 0 && arrival_ms + s->retention_ms < lii_aws_real_ms() + EXPIRING_MS;

    if (is_at_retention && !shard->is_at_retention && has_read_before)
        lii_host_report(
            s->host, LI_SOURCE_WARNING, shard->id, 0,
            "the next record is at the end of the stream's retention period, so others may have expired unread");
    shard->is_at_retention = is_at_retention;
}

static void take_records_locked(lii_aws_shard *shard, lii_json_value all)
{
    lii_json_value records = lii_json_get(all, "Records", LI_Z);
    lii_json_value next = lii_json_get(all, "NextShardIterator", LI_Z);
    lii_json_value lag = lii_json_get(all, "MillisBehindLatest", LI_Z);
    lii_shard_source *s = shard->source;
    int is_omitted = all.type == LII_JSON_OBJECT && (records.type == LII_JSON_NONE || records.type == LII_JSON_NULL);
    int is_moto = records.type == LII_JSON_ARRAY && li_private_moto_is_shard(shard->id);
    int has_read_before = shard->cursor[0] && shard->cursor[0] != '@';
    int64_t behind_ms = 0;
    int is_whole = 1;
    lii_shards_answer *a;

    if (records.type != LII_JSON_ARRAY && !(is_omitted && s->service->has_optional_records)) {
        shard->trouble = LI_E_JSON;
        return;
    }
    if (is_moto && must_read_again(shard, records)) {
        shard->next_ms = lii_aws_now_ms() + SECOND_INSERT_MS;
        return;
    }
    if (is_moto)
        a = read_corrected(shard, records);
    else if (s->is_consumer)
        a = read_unpacked(shard, records, &is_whole);
    else
        a = read_answer(shard, records, &shard->trouble);
    if (!a)
        return;
    if (a->n > 0)
        check_retention_locked(shard, a->records[0].arrival_ms, has_read_before);
    shard->lag_until_ms = lag.type == LII_JSON_NUMBER && is_whole ? lii_aws_now_ms() + LAG_FRESH_MS : 0;
    lii_json_i64(lag, &behind_ms);
    shard->behind_ms = behind_ms > 0 ? (uint64_t)behind_ms : 0;
    shard->seen_ms = s->host->now_ms(s->host->host) - shard->behind_ms;
    lii_shards_keep(&shard->iterator, next);
    shard->is_ended = shard->iterator.len == 0 && is_whole;
    /* A new iterator continues at the cursor. One of moto's sees no further record after a cancelled transaction. */
    if (!is_whole || is_moto)
        lii_buf_clear(&shard->iterator);
    if (!is_behind(shard, a, lag))
        shard->next_ms = lii_aws_now_ms() + CAUGHT_UP_MS;
    while (a->n_given < a->n && is_older(&a->records[a->n_given], shard->skip_ms))
        a->n_given++;
    if (a->n_given == a->n) {
        lii_shards_answer_release(s, a);
        return;
    }
    shard->skip_ms = 0;
    *shard->last = a;
    shard->last = &a->next;
}

static void take_answer_locked(lii_aws_shard *shard)
{
    const lii_buf *answer = &shard->request.answer;
    lii_json_value all;

    if (lii_json_check(answer->data, answer->len, LII_JSON_DEPTH, NULL) != 0) {
        shard->trouble = LI_E_JSON;
        return;
    }
    all = lii_json_root(answer->data, answer->len);
    if (shard->iterator.len > 0) {
        shard->refusals = 0;
        take_records_locked(shard, all);
        return;
    }
    lii_shards_keep(&shard->iterator, lii_json_get(all, "ShardIterator", LI_Z));
    if (shard->iterator.len > 0)
        shard->next_ms = 0;
    else if (shard->is_closed) /* ShardIterator is optional: a closed shard has no records left */
        shard->is_ended = 1;
    else
        shard->trouble = LI_E_JSON;
}

/* Throttled requests are retried with backoff, and an expired iterator is created again at the same position. Any other
 * error goes to the mapping, which retries it. Only trimmed data moves the position, to records that are all newer
 * (ESM-281). */
static void take_refusal_locked(lii_aws_shard *shard, li_status status)
{
    char text[LII_AWS_TEXT + 40] = "unread records have expired: ";

    if (status == LI_E_STATE) {
        lii_buf_clear(&shard->iterator);
    } else if (status == LI_E_PRECONDITION) {
        lii_aws_describe(&shard->request, status, text + strlen(text));
        if (shard->cursor[0] && shard->cursor[0] != '@') {
            lii_host_report(shard->source->host, LI_SOURCE_SKIPPED, shard->id, 0, text);
            shard->cursor[0] = '\0';
        }
        lii_buf_clear(&shard->iterator);
    } else if (status == LI_E_THROTTLED) {
        shard->next_ms = lii_aws_now_ms() + lii_backoff(BACKOFF_MS, BACKOFF_MOST_MS, shard->refusals);
    } else {
        if (status == LI_E_INVALID || status == LI_E_NOT_FOUND) {
            /* the list shows whether the shard has expired or the stream is new */
            lii_shards_list_locked(shard->source);
            if (shard->iterator.len == 0 && shard->presence == LII_SHARD_PRESENT && status == LI_E_NOT_FOUND &&
                shard->request.code[0])
                shard->presence = LII_SHARD_MISSING;
            lii_buf_clear(&shard->iterator); /* a server that has restarted does not know old iterators */
        }
        shard->trouble = status;
    }
    if (shard->trouble == LI_OK)
        shard->refusals++;
}

/* Occasional throttling is normal when a shard has several readers, and an iterator expires while a function is slow.
 * Both are reported only when they recur. A new iterator does not show yet that GetRecords works again. */
static void tell_locked(lii_aws_shard *shard)
{
    lii_shard_source *s = shard->source;
    const lii_aws_request *r = &shard->request;
    li_status status = shard->trouble == LI_OK && shard->refusals > REFUSALS_QUIET ? r->status : shard->trouble;

    if (status != LI_OK || (r->status == LI_OK && r->action == s->service->records))
        lii_aws_tell(s->host, &s->health, &shard->failure, r, status);
}

static void answered(lii_aws_request *r)
{
    lii_aws_shard *shard = r->user;
    lii_shard_source *s = shard->source;

    pthread_mutex_lock(&s->lock);
    shard->is_busy = 0;
    shard->next_ms = lii_aws_now_ms() + BEHIND_MS;
    if (s->host && !shard->is_stopped) {
        /* a later LATEST would skip what arrives meanwhile, so a retry starts at the time in position */
        shard->is_latest = 0;
        if (r->status == LI_OK) {
            /* the shard exists after all; if it stayed marked as missing, a later list could report its records as
             * lost */
            shard->presence = LII_SHARD_PRESENT;
            take_answer_locked(shard);
        } else {
            take_refusal_locked(shard, r->status);
        }
        tell_locked(shard);
        pthread_cond_broadcast(&s->news);
        if (shard->first || shard->trouble != LI_OK || shard->is_ended)
            s->host->post_event(s->host->host, LI_SOURCE_READY, NULL, 0);
        else
            lii_shard_read_locked(shard);
    }
    lii_shard_source_release_locked(s);
}

void lii_shard_read_locked(lii_aws_shard *shard)
{
    lii_shard_source *s = shard->source;
    uint64_t now_ms = lii_aws_now_ms();
    lii_aws_request *r = &shard->request;
    lii_json_writer w;

    if (shard->is_busy || shard->is_ended)
        return;
    check_stream_locked(shard);
    lii_buf_clear(&r->body);
    if (shard->iterator.len == 0) {
        if (!shard->is_latest && shard->cursor[0] == '@')
            shard->skip_ms = strtoull(shard->cursor + 1, NULL, 10);
        r->action = s->service->iterator;
        s->service->ask_iterator(shard, &r->body);
    } else {
        r->action = s->service->records;
        lii_json_begin(&w, &r->body);
        lii_json_open(&w, '{');
        lii_json_member_string(&w, "ShardIterator", shard->iterator.data, shard->iterator.len);
        lii_json_member_u64(&w, "Limit", s->service->at_once);
        if (s->service->name_stream)
            s->service->name_stream(s, &w);
        lii_json_close(&w, '}');
    }
    shard->is_busy = 1;
    s->refs++;
    lii_aws_send(r, shard->next_ms > now_ms ? shard->next_ms - now_ms : 0);
}

void lii_shard_begin(lii_shard_source *s, lii_aws_shard *shard)
{
    shard->source = s;
    shard->last = &shard->first;
    shard->is_stopped = 1;
    lii_buf_init(&shard->iterator, s->allocator);
    lii_aws_request_begin(&shard->request, s->endpoint, s->region);
    shard->request.type = s->service->type;
    shard->request.done = answered;
    shard->request.user = shard;
}

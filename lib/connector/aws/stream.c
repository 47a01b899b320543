/* stream.c - a stream as event source: its shards are lanes (ESM-100..109). */
#include "connector/aws/stream.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/time.h"
#include "connector/access/incident.h"
#include "connector/access/latest.h"

enum { WAIT_MS = 3000, FETCH_BYTES = 10485760 };

uint64_t lii_shards_time_ms(lii_json_value seconds)
{
    char text[40];

    if (seconds.type != LII_JSON_NUMBER || seconds.len >= sizeof text)
        return 0;
    memcpy(text, seconds.ptr, seconds.len);
    text[seconds.len] = '\0';
    return (uint64_t)(strtod(text, NULL) * 1000 + 0.5);
}

/* moto 5.1 writes a time in UTC as text, such as 2026-01-31T12:00:00.123456. Returns 0 for anything else. */
static uint64_t read_time_text_ms(lii_json_value value)
{
    lii_date d = { 0 };
    char text[40];
    char *rest;
    double fraction;
    int64_t seconds;
    int len = 0;

    if (value.type != LII_JSON_STRING)
        return 0;
    lii_json_copy_whole(value, text, sizeof text);
    if (sscanf(text, "%4d-%2d-%2dT%2d:%2d:%2d%n", &d.year, &d.month, &d.day, &d.hour, &d.minute, &d.second, &len) != 6)
        return 0;
    rest = text + len;
    fraction = *rest == '.' ? strtod(rest, &rest) : 0;
    if (strcmp(rest, "") != 0 && strcmp(rest, "Z") != 0)
        return 0;
    if (fraction >= 1 || lii_date_seconds(&d, &seconds) != 0 || seconds <= 0)
        return 0;
    return (uint64_t)seconds * 1000 + (uint64_t)(fraction * 1000);
}

uint64_t lii_shards_arrival_ms(lii_json_value seconds)
{
    uint64_t ms;

    if (seconds.type == LII_JSON_NUMBER)
        return lii_shards_time_ms(seconds);
    ms = read_time_text_ms(seconds);
    return ms > 0 ? ms : lii_aws_real_ms();
}

void lii_shards_keep(lii_buf *to, lii_json_value text)
{
    lii_buf_clear(to);
    if (text.type == LII_JSON_STRING && lii_buf_reserve(to, text.len) == LI_OK)
        to->len = lii_json_text(text, to->data, text.len);
}

/* ---- the source */

/* AWS serves streams only over TLS. */
static int is_emulator(const lii_aws_endpoint *endpoint)
{
    return endpoint->uri && strncmp(endpoint->uri, "http://", 7) == 0;
}

/* Waits briefly for the first list, so that a new mapping of a missing stream is refused. A restored mapping has no err,
 * and does not wait. */
li_status lii_shards_open(void *self, const li_source_host *host, li_error *err)
{
    lii_shard_source *s = self;
    uint64_t now_ms = lii_aws_real_ms();
    li_status status = lii_host_check(host, err);
    uint64_t age_ms;
    int is_missing;

    if (status == LI_OK && !is_emulator(s->endpoint))
        status = lii_host_check_store(host, s->endpoint->engine, err);
    if (status != LI_OK)
        return status;
    age_ms = lii_source_age_ms(host);
    pthread_mutex_lock(&s->lock);
    s->host = host;
    s->latest_ms = now_ms > age_ms ? now_ms - age_ms : 0;
    s->was_awaited = lii_source_is_resumed(host);
    lii_shards_list_locked(s);
    while (err && s->n_lists == 0 && lii_aws_wait(s->endpoint, &s->news, &s->lock, now_ms + WAIT_MS))
        ;
    is_missing = err && s->trouble == LI_E_NOT_FOUND;
    if (is_missing)
        s->host = NULL;
    pthread_mutex_unlock(&s->lock);
    if (s->is_consumer && !is_missing)
        lii_shard_log(
            s, "enhanced fan-out is not supported",
            "the stream is polled with GetRecords, and shares each shard's 2 MB and five calls per second with its other readers");
    if (is_missing)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_MAPPING_SOURCE, s->arn, LI_Z, "Stream not found: %s", s->arn);
    return LI_OK;
}

/* Fails until the shards have been listed once, and the mapping then asks again later. An empty list would be wrong,
 * because the mapping would treat all shards as newly created when they appear. */
li_status lii_shards_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    lii_shard_source *s = self;
    const lii_aws_shard *shard;
    li_status status;
    size_t k;

    *n = 0;
    pthread_mutex_lock(&s->lock);
    if (s->is_listed)
        status = LI_OK;
    else if (s->is_listing || s->trouble == LI_OK || s->trouble == LI_E_THROTTLED)
        status = LI_E_BUSY; /* lii_aws_tell reports throttling that lasts */
    else
        status = s->trouble;
    if (!s->is_listed)
        s->was_awaited = 1;
    lii_shards_forget_locked(s);
    if (max > 0 || !s->is_listed || !s->first) /* a disabled mapping only asks how many there are */
        lii_shards_resume_locked(s);
    for (shard = s->is_listed ? s->first : NULL; shard; shard = shard->next, ++*n) {
        if (*n >= max)
            continue;
        memset(&lanes[*n], 0, sizeof lanes[0]);
        lanes[*n].size = sizeof lanes[0];
        lanes[*n].id = lii_slice(shard->id, LI_Z);
        for (k = 0; k < 2; k++)
            lanes[*n].parents[k] = lii_slice(shard->parents[k], LI_Z);
    }
    pthread_mutex_unlock(&s->lock);
    return status;
}

/* ---- lanes */

/* A position without a creation time is taken to belong to the present stream. */
static void restore(lii_aws_shard *shard, li_slice stored)
{
    char text[LII_POSITION_TEXT + 2] = "";
    char *rest;
    uint64_t created_ms;

    if (stored.len > 0)
        memcpy(text, stored.ptr, stored.len < LII_POSITION_TEXT ? stored.len : LII_POSITION_TEXT - 1);
    snprintf(shard->cursor, sizeof shard->cursor, "%.*s", LII_CURSOR_TEXT - 1, text);
    created_ms = strtoull(text + strlen(text) + 1, &rest, 10);
    shard->part.n_read = (uint32_t)strtoul(rest + 1, &rest, 10);
    shard->part.sum = (uint32_t)strtoul(rest, NULL, 10);
    if (created_ms > 0)
        shard->created_ms = created_ms;
}

/* If the mapping had to wait for the first list, LATEST means the time when the mapping was created. Otherwise the
 * records that arrived during the wait would be lost. The same holds if the mapping was updated, restored or enabled
 * again before it had a checkpoint. */
li_status lii_shards_start(void *self, const li_source_lane *lane, const li_source_position *from)
{
    lii_shard_source *s = self;
    lii_aws_shard *shard;

    pthread_mutex_lock(&s->lock);
    shard = lii_shards_find_locked(s, lane->id);
    if (!shard)
        lii_shards_list_locked(s);
    if (!shard || shard->is_busy) { /* busy: a request from before the stop is still in flight */
        pthread_mutex_unlock(&s->lock);
        if (shard)
            return LI_E_BUSY;
        return LI_E_NOT_FOUND;
    }
    lii_shard_drop_locked(shard);
    lii_buf_clear(&shard->iterator);
    shard->cursor[0] = '\0';
    shard->is_telling = from->kind == LI_POSITION_LATEST;
    shard->is_latest = shard->is_telling && !s->was_awaited && !shard->was_started;
    shard->was_started = 1;
    shard->part.n_read = 0;
    shard->is_ended = shard->is_finished = shard->is_stopped = 0;
    shard->presence = LII_SHARD_PRESENT;
    shard->trouble = LI_OK;
    shard->created_ms = s->created_ms;
    shard->skip_ms = shard->lag_until_ms = 0;
    if (from->kind == LI_POSITION_STORED) {
        restore(shard, from->stored);
    } else if (from->kind != LI_POSITION_TRIM_HORIZON) {
        uint64_t start_ms = from->time_ms;

        if (shard->is_latest)
            start_ms = lii_aws_real_ms();
        else if (shard->is_telling)
            start_ms = s->latest_ms;
        snprintf(shard->cursor, sizeof shard->cursor, "@%llu", (unsigned long long)start_ms);
    }
    if (shard->is_telling) {
        shard->told_len = lii_shard_position(shard, shard->told);
        lii_shard_read_locked(shard);
    }
    pthread_mutex_unlock(&s->lock);
    return LI_OK;
}

void lii_shards_stop(void *self, const li_source_lane *lane)
{
    lii_shard_source *s = self;
    lii_aws_shard *shard;

    pthread_mutex_lock(&s->lock);
    shard = lane ? lii_shards_find_locked(s, lane->id) : NULL;
    if (shard) {
        shard->is_stopped = 1;
        if (!shard->is_finished)
            s->is_paused = 1;
        lii_aws_tell(s->host, &s->health, &shard->failure, &shard->request, LI_OK);
        lii_shard_drop_locked(shard);
        if (shard->is_busy)
            lii_aws_cancel(&shard->request);
    }
    pthread_mutex_unlock(&s->lock);
}

static void give_item(li_item *item, const lii_shards_record *r)
{
    memset(item, 0, sizeof *item);
    item->sequence = r->position;
    item->identifier = r->sequence;
    item->group = r->key;
    item->arrival_ms = r->arrival_ms;
    item->lease_until_ms = UINT64_MAX;
    item->data = r->data.ptr;
    item->data_len = r->data.len;
    item->internal = (void *)(uintptr_t)r;
}

/* An item's sequence is a checkpoint, which has more than the sequence number. DynamoDB's events have whole seconds. */
li_status lii_shards_read(void *self, const li_item *item, li_batch_record *record, li_record_taker take, void *user)
{
    const lii_shard_source *s = self;

    (void)item;
    record->position = record->id;
    if (s->service == &lii_dynamodb)
        record->time_ms -= record->time_ms % 1000;
    return take(user, record, lii_piece(NULL, 0));
}

/* Waits up to WAIT_MS for the iterator at LATEST, so that the position is fixed when the mapping starts (ESM-105). */
static void wait_for_position_locked(lii_aws_shard *shard)
{
    uint64_t end_ms = lii_aws_real_ms() + WAIT_MS;

    while (shard->is_latest && shard->is_busy && shard->trouble == LI_OK &&
           lii_aws_wait(shard->source->endpoint, &shard->source->news, &shard->source->lock, end_ms))
        ;
}

li_status lii_shards_fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    lii_shard_source *s = self;
    lii_shards_answer *a;
    lii_aws_shard *shard;
    li_status status;

    (void)wait_ms;
    pthread_mutex_lock(&s->lock);
    shard = lii_shards_find_locked(s, lane->id);
    if (!shard) {
        pthread_mutex_unlock(&s->lock);
        return LI_E_NOT_FOUND;
    }
    if (shard->is_telling && fetch->max == 0)
        wait_for_position_locked(shard);
    a = shard->first;
    status = a ? LI_OK : shard->trouble;
    if (!a)
        shard->trouble = LI_OK;
    for (; a && fetch->n < fetch->max && a->n_given < a->n; a->n_given++)
        give_item(&fetch->items[fetch->n++], &a->records[a->n_given]);
    if (a && fetch->n > 0) {
        fetch->internal = a;
        a->refs++;
        if (a->n_given == a->n) {
            shard->first = a->next;
            if (!shard->first)
                shard->last = &shard->first;
            lii_shards_answer_release(s, a);
        }
    } else if (shard->is_telling && status == LI_OK) {
        fetch->position = lii_slice(shard->told, shard->told_len);
    }
    if (status == LI_OK)
        shard->is_telling = 0;
    fetch->behind_ms = shard->behind_ms;
    fetch->seen_ms = shard->first ? 0 : shard->seen_ms;
    fetch->is_end = fetch->max > 0 && status == LI_OK && shard->is_ended && !shard->first;
    if (fetch->is_end) {
        shard->is_finished = 1;
        shard->told_len = lii_shard_position(shard, shard->told);
        fetch->position = lii_slice(shard->told, shard->told_len);
        lii_shards_list_locked(s); /* to find its children */
    } else if (!shard->first && status == LI_OK && fetch->n < fetch->max)
        lii_shard_read_locked(shard);
    pthread_mutex_unlock(&s->lock);
    return status;
}

void lii_shards_release(void *self, li_fetch *fetch)
{
    lii_shard_source *s = self;

    pthread_mutex_lock(&s->lock);
    if (fetch->internal)
        lii_shards_answer_release(s, fetch->internal);
    fetch->internal = NULL;
    pthread_mutex_unlock(&s->lock);
}

/* Neither service counts records, so their number is known only if the shard was read to its end. DynamoDB does not say
 * that of an open shard. */
static void read_backlog_locked(const lii_aws_shard *shard, li_source_backlog *backlog)
{
    int has_lag = lii_aws_now_ms() < shard->lag_until_ms;

    if (shard->first) {
        uint64_t arrival_ms = shard->first->records[shard->first->n_given].arrival_ms;
        uint64_t now_ms = lii_aws_real_ms();

        backlog->age_ms = now_ms > arrival_ms ? (int64_t)(now_ms - arrival_ms) : 0;
    } else if (has_lag) {
        backlog->age_ms = (int64_t)shard->behind_ms;
    }
    if (!shard->is_ended && (!has_lag || shard->behind_ms > 0))
        return;
    backlog->n_records = 0;
    for (const lii_shards_answer *a = shard->first; a; a = a->next)
        backlog->n_records += (int64_t)(a->n - a->n_given);
}

void lii_shards_backlog(void *self, const li_source_lane *lane, li_source_backlog *backlog)
{
    lii_shard_source *s = self;
    const lii_aws_shard *shard;

    pthread_mutex_lock(&s->lock);
    shard = lii_shards_find_locked(s, lane->id);
    if (shard)
        read_backlog_locked(shard, backlog);
    pthread_mutex_unlock(&s->lock);
}

void lii_shards_close(void *self)
{
    lii_shard_source *s = self;
    lii_aws_shard *shard;

    pthread_mutex_lock(&s->lock);
    s->host = NULL;
    if (s->is_scheduled)
        lii_aws_cancel(&s->listing);
    for (shard = s->first; shard; shard = shard->next)
        if (shard->is_busy)
            lii_aws_cancel(&shard->request);
    pthread_mutex_unlock(&s->lock);
}

void lii_shards_free(void *self)
{
    lii_shard_source *s = self;

    pthread_mutex_lock(&s->lock);
    lii_shard_source_release_locked(s);
}

/* ---- the event */

static const lii_shards_record *record_of(const li_item *item)
{
    return item->internal;
}

size_t lii_shards_encoded_size(void *self, const li_item *item)
{
    (void)self;
    return record_of(item)->len + 1;
}

li_status lii_shards_encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    li_status status = out->write(out->self, "{\"Records\":[", 12);
    size_t i;

    (void)self;
    for (i = 0; status == LI_OK && i < n; i++) {
        if (i > 0)
            status = out->write(out->self, ",", 1);
        if (status == LI_OK)
            status = out->write(out->self, record_of(items[i])->json, record_of(items[i])->len);
    }
    if (status != LI_OK)
        return status;
    return out->write(out->self, "]}", 2);
}

li_status lii_shards_describe(const lii_shard_source *s, const li_source_lane *lane, const li_item *const *items,
                              size_t n, int with_fraction, const li_writer *out)
{
    char first[LII_TIME_SIZE], last[LII_TIME_SIZE], text[1200];
    int len;

    if (n == 0) { /* the final invocation of a tumbling window has no records */
        len = snprintf(text, sizeof text, "\"shardId\":\"%.*s\",\"streamArn\":\"%s\"", (int)lane->id.len, lane->id.ptr,
                       s->arn);
        return out->write(out->self, text, (size_t)len);
    }
    lii_time_ms(items[0]->arrival_ms, first);
    lii_time_ms(items[n - 1]->arrival_ms, last);
    if (!with_fraction) { /* whole seconds, as in 2019-11-14T00:38:06Z (ESM-111) */
        strcpy(first + strcspn(first, "."), "Z");
        strcpy(last + strcspn(last, "."), "Z");
    }
    len = snprintf(
        text, sizeof text,
        "\"shardId\":\"%.*s\",\"startSequenceNumber\":\"%.*s\",\"endSequenceNumber\":\"%.*s\","
        "\"approximateArrivalOfFirstRecord\":\"%s\",\"approximateArrivalOfLastRecord\":\"%s\",\"batchSize\":%zu,\"streamArn\":\"%s\"",
        (int)lane->id.len, lane->id.ptr, LII_TEXT(items[0]->identifier), LII_TEXT(items[n - 1]->identifier), first,
        last, n, s->arn);
    return out->write(out->self, text, (size_t)len);
}

/* ---- creating a source */

li_status lii_shards_source_make(const lii_aws_endpoint *endpoint, const char *whole, const lii_arn *arn,
                                 li_source *source)
{
    const li_allocator *allocator = lii_aws_allocator(endpoint->client);
    int is_table = lii_slice_is(arn->service, "dynamodb");
    const char *name = memchr(arn->resource.ptr, '/', arn->resource.len);
    lii_shard_source *s;

    if (!name || (is_table && !strstr(name, "/stream/")))
        return LI_E_NOT_FOUND;
    if (strlen(whole) >= sizeof s->arn || arn->resource.len >= 2 * sizeof s->name + 100 ||
        arn->account.len >= sizeof s->account)
        return LI_E_NOT_FOUND;
    s = lii_calloc(allocator, 1, sizeof *s);
    if (!s)
        return LI_E_NOMEM;
    s->allocator = allocator;
    s->endpoint = endpoint;
    s->service = is_table ? &lii_dynamodb : &lii_kinesis;
    s->is_consumer = !is_table && strstr(name + 1, "/consumer/") != NULL;
    s->refs = 1;
    s->last = &s->first;
    pthread_mutex_init(&s->lock, NULL);
    pthread_cond_init(&s->news, NULL);
    lii_buf_init(&s->page, allocator);
    snprintf(s->arn, sizeof s->arn, "%s", whole);
    snprintf(s->name, sizeof s->name, "%.*s", (int)strcspn(name + 1, "/"), name + 1);
    snprintf(s->region, sizeof s->region, "%.*s", (int)arn->region.len, arn->region.ptr);
    snprintf(s->account, sizeof s->account, "%.*s", (int)arn->account.len, arn->account.ptr);
    snprintf(s->partition, sizeof s->partition, "%.*s", (int)arn->partition.len, arn->partition.ptr);
    lii_shards_list_begin(s);
    source->ops = s->service->ops;
    source->self = s;
    return LI_OK;
}

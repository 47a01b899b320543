/* source.c - the table of functions by which a mapping reads a change stream: what has arrived is taken here
 * (ESM-160..164). */
#include <lambdainvoke/batch.h>

#include "base/empty_methods.h"
#include "base/error.h"
#include "base/os.h"
#include "connector/access/incident.h"
#include "connector/access/latest.h"
#include "connector/mongo/mongo.h"
#include "json/scan.h"
#include "json/write.h"

enum { PLACE_MS = 3000 };

static const char lane_name[] = "changes";

static li_status mongo_open(void *self, const li_source_host *host, li_error *err)
{
    lii_mongo *s = self;
    lii_mongo_server *server = s->server;
    li_status status = lii_host_check(host, err);
    int failed;

    if (status != LI_OK)
        return status;
    if (!host->state)
        return lii_is_null(err, "host->state");
    status = lii_host_check_store(host, s->engine, err);
    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&server->lock);
    s->host = host;
    s->told = LI_OK;
    s->latest_ms = lii_os_wall_ms();
    if (lii_source_age_ms(host) < s->latest_ms)
        s->latest_ms -= lii_source_age_ms(host);
    else
        s->latest_ms = 0;
    s->is_late = lii_source_is_resumed(host) || server->access;
    failed = lii_mongo_run_locked(server);
    pthread_mutex_unlock(&server->lock);
    if (failed)
        return lii_no_memory(err, "a thread");
    return LI_OK;
}

static void mongo_close(void *self)
{
    lii_mongo *s = self;

    pthread_mutex_lock(&s->server->lock);
    s->host = NULL;
    s->is_started = 0;
    pthread_mutex_unlock(&s->server->lock);
}

/* The thread has the stream, and frees both. */
static void mongo_free(void *self)
{
    lii_mongo *s = self;
    lii_mongo_server *server = s->server;

    pthread_mutex_lock(&server->lock);
    s->is_freed = 1;
    pthread_cond_broadcast(&server->news);
    pthread_mutex_unlock(&server->lock);
}

/* ---- the stream is the one lane */

static li_status mongo_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    (void)self;
    *n = 1;
    if (max > 0) {
        memset(&lanes[0], 0, sizeof lanes[0]);
        lanes[0].size = sizeof lanes[0];
        lanes[0].id = LII_S(lane_name);
    }
    return LI_OK;
}

/* A time needs no server; where the first and the latest change are only that knows. */
static li_status checkpoint_of(const lii_mongo *s, const li_source_position *from, char **checkpoint)
{
    const li_allocator *allocator = s->server->allocator;

    *checkpoint = NULL;
    if (from->kind == LI_POSITION_STORED)
        *checkpoint = lii_copy_text(allocator, from->stored.ptr ? from->stored.ptr : "", from->stored.len);
    else if (from->kind == LI_POSITION_TIME)
        *checkpoint = lii_mongo_checkpoint_at(allocator, (uint32_t)((from->time_ms + 999) / 1000), 1);
    if (*checkpoint || from->kind == LI_POSITION_LATEST || from->kind == LI_POSITION_TRIM_HORIZON)
        return LI_OK;
    return LI_E_NOMEM;
}

static li_status mongo_start(void *self, const li_source_lane *lane, const li_source_position *from)
{
    lii_mongo *s = self;
    lii_mongo_change *first = NULL;
    char *checkpoint;
    li_status status = checkpoint_of(s, from, &checkpoint);

    (void)lane;
    if (status != LI_OK)
        return status;
    pthread_mutex_lock(&s->server->lock);
    if (from->kind == LI_POSITION_LATEST && s->is_late) { /* this needs no server, so the mapping does not wait */
        checkpoint = lii_mongo_checkpoint_at(s->server->allocator, (uint32_t)(s->latest_ms / 1000), 1);
        if (checkpoint)
            first = lii_mongo_checkpoint_new(s->server->allocator, checkpoint);
        else
            first = NULL;
    }
    lii_mongo_drop_locked(s);
    lii_free(s->server->allocator, s->from);
    s->from = checkpoint;
    s->position = from->kind;
    s->is_placing = from->kind == LI_POSITION_LATEST;
    if (first)
        lii_mongo_add_locked(s, first);
    s->is_new = s->is_started = 1;
    s->is_lost = 0;
    s->wanted = 0;
    s->due_ms = 0;
    pthread_cond_broadcast(&s->server->news);
    pthread_mutex_unlock(&s->server->lock);
    return LI_OK;
}

static void mongo_stop(void *self, const li_source_lane *lane)
{
    lii_mongo *s = self;

    (void)lane;
    pthread_mutex_lock(&s->server->lock);
    s->is_started = 0;
    lii_mongo_drop_locked(s);
    pthread_cond_broadcast(&s->server->news);
    pthread_mutex_unlock(&s->server->lock);
}

/* ---- changes */

static void give_item(li_item *item, lii_mongo_change *c)
{
    memset(item, 0, sizeof *item);
    item->sequence = item->identifier = lii_slice(c->text + c->len, c->checkpoint_len);
    item->arrival_ms = c->arrival_ms;
    item->lease_until_ms = UINT64_MAX;
    item->data = c->text;
    item->data_len = c->len;
    item->internal = c;
}

/* A mapping that begins at the latest change begins when it is made: that is waited for, but not for long (ESM-105,
 * 352). */
static li_status wait_for_checkpoint_locked(const lii_mongo *s)
{
    uint64_t until_ms = lii_mongo_now_ms() + PLACE_MS;
    struct timespec end = { (time_t)(until_ms / 1000), (long)(until_ms % 1000 * 1000000) };

    while (s->is_placing && s->told == LI_OK)
        if (pthread_cond_timedwait(&s->server->news, &s->server->lock, &end) != 0)
            return LI_E_TIMEOUT;
    return s->is_placing ? s->told : LI_OK;
}

/* A checkpoint without an event matters only after the last change, where it becomes the position of the fetch. */
static void take_locked(lii_mongo *s, li_fetch *fetch, size_t *n_dropped)
{
    const li_allocator *allocator = s->server->allocator;
    lii_mongo_change *c;
    lii_mongo_change *checkpoint = NULL;

    while ((c = s->changes) != NULL && (c->len == 0 || fetch->n < fetch->max)) {
        s->changes = c->next;
        if (c->note)
            lii_host_report(s->host, c->len > 0 ? LI_SOURCE_WARNING : LI_SOURCE_SKIPPED, NULL, 1, c->note);
        if (c->is_too_large)
            (*n_dropped)++;
        lii_free(allocator, checkpoint);
        if (c->len == 0) {
            checkpoint = c;
        } else {
            checkpoint = NULL;
            s->n--;
            give_item(&fetch->items[fetch->n++], c);
        }
    }
    if (!s->changes)
        s->last = &s->changes;
    fetch->internal = checkpoint;
    if (checkpoint)
        fetch->position = lii_slice(checkpoint->text, checkpoint->checkpoint_len);
}

static li_status mongo_fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    lii_mongo *s = self;
    li_status status = LI_OK;
    size_t n_dropped = 0;

    (void)lane;
    (void)wait_ms;
    fetch->n = 0;
    pthread_mutex_lock(&s->server->lock);
    if (fetch->max == 0)
        status = wait_for_checkpoint_locked(s);
    if (status == LI_OK) {
        take_locked(s, fetch, &n_dropped);
        s->wanted = fetch->max - fetch->n;
        if (s->wanted > 0)
            pthread_cond_broadcast(&s->server->news);
    }
    pthread_mutex_unlock(&s->server->lock);
    if (n_dropped > 0)
        s->host->measure(s->host->host, "OversizedRecordCount", n_dropped);
    return status;
}

static void mongo_release(void *self, li_fetch *fetch)
{
    const li_allocator *allocator = ((lii_mongo *)self)->server->allocator;
    size_t i;

    for (i = 0; i < fetch->n; i++)
        lii_free(allocator, fetch->items[i].internal);
    lii_free(allocator, fetch->internal);
    fetch->internal = NULL;
    fetch->n = 0;
}

/* The server does not say how many changes follow, so their number is known only while the thread reads at the end. */
static void mongo_backlog(void *self, const li_source_lane *lane, li_source_backlog *backlog)
{
    lii_mongo *s = self;

    (void)lane;
    pthread_mutex_lock(&s->server->lock);
    if (s->is_caught_up && s->wanted > 0 && s->told == LI_OK)
        backlog->n_records = (int64_t)s->n;
    pthread_mutex_unlock(&s->server->lock);
}

/* The ID and the position are the resume token, which is hexadecimal. A change stream has no partitions. */
static li_status mongo_read(void *self, const li_item *item, li_batch_record *record, li_record_taker take, void *user)
{
    lii_json_value change = lii_json_root(item->data, item->data_len);
    lii_json_value token = lii_json_get(lii_json_get(change, "_id", LI_Z), "_data", LI_Z);
    li_slice absent = { NULL, 0 };

    (void)self;
    record->id = token.type == LII_JSON_STRING ? lii_piece(token.ptr + 1, token.len - 2) : absent;
    record->position = record->id;
    record->partition = absent;
    return take(user, record, absent);
}

/* ---- the event */

static size_t mongo_encoded_size(void *self, const li_item *item)
{
    (void)self;
    return item->data_len + sizeof "{\"event\":},";
}

static li_status mongo_encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    const lii_mongo *s = self;
    li_status status;
    lii_json_writer w;
    lii_buf head;
    size_t i;

    lii_buf_init(&head, s->server->allocator);
    lii_json_begin(&w, &head);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "eventSourceArn", s->arn, LI_Z);
    lii_buf_add_z(&head, ",\"events\":[");
    if (head.status == LI_OK)
        status = out->write(out->self, head.data, head.len);
    else
        status = head.status;
    lii_buf_fini(&head);
    for (i = 0; status == LI_OK && i < n; i++) {
        const char *opening = i == 0 ? "{\"event\":" : ",{\"event\":";

        status = out->write(out->self, opening, strlen(opening));
        if (status == LI_OK)
            status = out->write(out->self, items[i]->data, items[i]->data_len);
        if (status == LI_OK)
            status = out->write(out->self, "}", 1);
    }
    if (status != LI_OK)
        return status;
    return out->write(out->self, "],\"eventSource\":\"aws:docdb\"}", 28);
}

/* ---- how it is made */

static const li_source_traits traits = { .size = sizeof traits,
                                         .features = LI_TRAIT_KEEPS,
                                         .positions = 1u << LI_POSITION_LATEST | 1u << LI_POSITION_TRIM_HORIZON |
                                                      1u << LI_POSITION_TIME,
                                         .fetch_max = LII_MONGO_FETCH_MOST,
                                         .window_from = LI_WINDOW_FROM_RECORD };

static const li_source_ops ops = { .size = sizeof ops,
                                   .version = 1,
                                   .caps = LI_SOURCE_DATES,
                                   .name = "docdb",
                                   .open = mongo_open,
                                   .lanes = mongo_lanes,
                                   .start = mongo_start,
                                   .fetch = mongo_fetch,
                                   .encoded_size = mongo_encoded_size,
                                   .encode = mongo_encode,
                                   .settle = lii_settle_nothing,
                                   .release = mongo_release,
                                   .backlog = mongo_backlog,
                                   .stop = mongo_stop,
                                   .close = mongo_close,
                                   .free = mongo_free,
                                   .traits = &traits,
                                   .read = mongo_read };

li_status lii_mongo_source_make(lii_mongo_server *server, li_slice arn, li_slice database, li_slice collection,
                                int has_lookup, li_source *source)
{
    const li_allocator *allocator = server->allocator;
    lii_mongo *s = lii_calloc(allocator, 1, sizeof *s);

    if (!s)
        return LI_E_NOMEM;
    s->server = server;
    s->last = &s->changes;
    s->has_lookup = has_lookup;
    s->arn = lii_copy_text(allocator, arn.ptr, arn.len);
    s->database = lii_copy_text(allocator, database.ptr, database.len);
    if (collection.len > 0)
        s->collection = lii_copy_text(allocator, collection.ptr, collection.len);
    if (!s->arn || !s->database || (collection.len > 0 && !s->collection)) {
        lii_mongo_release(s);
        return LI_E_NOMEM;
    }
    pthread_mutex_lock(&server->lock);
    *server->last = s;
    server->last = &s->next;
    server->n++;
    pthread_mutex_unlock(&server->lock);
    source->ops = &ops;
    source->self = s;
    return LI_OK;
}

/* source.c - the table of functions by which a mapping reads a topic, and how its source is made. */
#include <time.h>

#include "base/error.h"
#include "base/options.h"
#include "connector/access/latest.h"
#include "connector/kafka/login.h"

enum { TAKEN_AT_ONCE = 50 };

/* ---- its life */

static li_status kafka_open(void *self, const li_source_host *host, li_error *err)
{
    lii_kafka *k = self;
    struct timespec now;

    if (host->size < offsetof(li_source_host, from) + sizeof(void *) || !host->from)
        return lii_fail(err, LI_E_NOTSUP, LI_DETAIL_NONE, NULL, 0,
                        "the Kafka source needs a li_source_host of release 0.2 or later");
    k->host = host;
    clock_gettime(CLOCK_REALTIME, &now);
    k->latest_ms = (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
    if (lii_source_age_ms(host) < k->latest_ms)
        k->latest_ms -= lii_source_age_ms(host);
    else
        k->latest_ms = 0;
    lii_access_watch(lii_kafka_login_access(k->login), host, LI_SOURCE_LANES);
    return LI_OK;
}

static void kafka_close(void *self)
{
    lii_kafka *k = self;

    lii_access_watch(lii_kafka_login_access(k->login), NULL, 0);
    lii_kafka_leave(k);
    lii_kafka_producer_set(k, NULL);
}

static void kafka_free(void *self)
{
    lii_kafka *k = self;
    li_allocator allocator = k->allocator;

    if (k->conf)
        rd_kafka_conf_destroy(k->conf);
    lii_kafka_login_free(k->login);
    lii_buf_fini(&k->text);
    lii_buf_fini(&k->head);
    lii_free(&allocator, k->topic);
    lii_free(&allocator, k->group);
    lii_free(&allocator, k->cluster_arn);
    lii_free(&allocator, k->servers);
    lii_free(&allocator, k);
}

/* ---- lanes */

static li_status kafka_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    lii_kafka *k = self;
    lii_kafka_lane *lane;
    li_status status = lii_kafka_keep_up(k);

    *n = 0;
    if (status != LI_OK)
        return status;
    for (lane = k->lanes; lane; lane = lane->next) {
        if (lane->until_ms)
            continue;
        if (*n < max) {
            memset(&lanes[*n], 0, sizeof lanes[0]);
            lanes[*n].size = sizeof lanes[0];
            lanes[*n].id = lii_slice(lane->id, LI_Z);
            lane->is_given = 1;
        }
        ++*n;
    }
    return LI_OK;
}

static lii_kafka_lane *lane_of(const lii_kafka *k, const li_source_lane *like)
{
    lii_kafka_lane *lane = k->lanes;

    while (lane && !lii_slice_is(like->id, lane->id))
        lane = lane->next;
    return lane;
}

/* The group knows where a partition begins. A lane that lost records in our memory goes back behind the last one that
 * it has, or else to the first one that is not finished; that is the only call that waits, for a thread of
 * librdkafka's. */
static li_status kafka_start(void *self, const li_source_lane *like, const li_source_position *from)
{
    lii_kafka *k = self;
    const lii_kafka_lane *lane = lane_of(k, like);
    rd_kafka_topic_partition_list_t *list;
    rd_kafka_error_t *error;
    li_status status;
    uint64_t offset;

    if (!lane)
        return LI_E_CLOSED;
    if (from->kind != LI_POSITION_STORED || !lii_log_offset(from->stored.ptr, from->stored.len, &offset)) {
        if (lane->first < 0)
            return LI_OK;
        offset = (uint64_t)(lane->finished > lane->first ? lane->finished : lane->first);
    }
    list = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_list_add(list, k->topic, lane->partition)->offset = (int64_t)offset;
    error = rd_kafka_seek_partitions(k->client, list, 1000);
    status = error || list->elems[0].err ? LI_E_IO : LI_OK;
    if (error)
        rd_kafka_error_destroy(error);
    rd_kafka_topic_partition_list_destroy(list);
    return status;
}

static void kafka_stop(void *self, const li_source_lane *like)
{
    lii_kafka *k = self;
    lii_kafka_lane *lane = NULL;

    if (like)
        lane = lane_of(k, like);
    if (!like)
        lii_kafka_leave(k);
    else if (lane && lane->until_ms)
        lii_kafka_left(k, lane);
    else if (lane)
        lane->is_given = 0; /* the group may have it back without a word to the engine */
    if (k->is_renewing)
        k->host->post_event(k->host->host, LI_SOURCE_LANES, NULL, 0);
}

/* ---- records */

static void give_item(li_item *item, lii_kafka_record *record, rd_kafka_message_t *m)
{
    rd_kafka_timestamp_type_t type;
    uint64_t rest = (uint64_t)m->offset;
    char *digit = record->offset + sizeof record->offset - 1;

    record->message = m;
    if (rd_kafka_message_headers(m, &record->headers) != RD_KAFKA_RESP_ERR_NO_ERROR)
        record->headers = NULL;
    record->size = lii_kafka_headers_size(record->headers);
    record->timestamp = rd_kafka_message_timestamp(m, &type);
    record->is_append_time = type == RD_KAFKA_TIMESTAMP_LOG_APPEND_TIME;
    record->partition = m->partition;
    *digit = '\0';
    do
        *--digit = (char)('0' + rest % 10);
    while ((rest /= 10) > 0);
    memset(item, 0, sizeof *item);
    item->tag = (uint64_t)m->offset;
    item->sequence = item->identifier = lii_slice(digit, (size_t)(record->offset + sizeof record->offset - 1 - digit));
    item->group = lii_slice(m->key, m->key ? m->key_len : 0);
    if (record->timestamp > 0)
        item->arrival_ms = (uint64_t)record->timestamp;
    else
        item->arrival_ms = 0;
    item->lease_until_ms = UINT64_MAX;
    item->data = m->payload;
    item->data_len = m->payload ? m->len : 0;
    item->internal = record;
}

/* A few at a time, each looked at while the processor has it. Returns how many came. */
static size_t take_some(lii_kafka *k, const lii_kafka_lane *lane, size_t max, li_fetch *fetch)
{
    rd_kafka_message_t *messages[TAKEN_AT_ONCE];
    lii_kafka_record *records = fetch->internal;
    ssize_t n = rd_kafka_consume_batch_queue(lane->records, 0, messages, max < TAKEN_AT_ONCE ? max : TAKEN_AT_ONCE);
    ssize_t i;

    /* what says whether there are headers stands behind the payload, and is waited for at once */
    for (i = 0; i < n; i++)
        __builtin_prefetch((const char *)messages[i]->payload + messages[i]->len);
    for (i = 0; i < n; i++) {
        if (messages[i]->err == RD_KAFKA_RESP_ERR_NO_ERROR) {
            give_item(&fetch->items[fetch->n], &records[fetch->n], messages[i]);
            fetch->n++;
            continue;
        }
        lii_kafka_trouble(k, messages[i]->err, rd_kafka_message_errstr(messages[i]));
        rd_kafka_message_destroy(messages[i]);
    }
    return n > 0 ? (size_t)n : 0;
}

/* The queue tells of records when it had none: of those that come meanwhile it does not. */
static li_status kafka_fetch(void *self, const li_source_lane *like, uint64_t wait_ms, li_fetch *fetch)
{
    lii_kafka *k = self;
    lii_kafka_lane *lane = lane_of(k, like);
    size_t max = fetch->max < LII_LOG_FETCH_MOST ? fetch->max : LII_LOG_FETCH_MOST;
    size_t there, n;

    (void)wait_ms;
    fetch->n = 0;
    fetch->internal = NULL;
    if (!lane || max == 0)
        return lane ? LI_OK : LI_E_CLOSED;
    there = rd_kafka_queue_length(lane->records);
    if (there == 0)
        return LI_OK;
    if (there > max)
        there = max;
    fetch->internal = lii_alloc(&k->allocator, there * sizeof(lii_kafka_record));
    if (!fetch->internal)
        return LI_E_NOMEM;
    k->n_fetches++;
    while (there > 0 && (n = take_some(k, lane, there, fetch)) > 0)
        there -= n;
    if (fetch->n < max && rd_kafka_queue_length(lane->records) > 0)
        k->host->post_event(k->host->host, LI_SOURCE_READY, NULL, 0);
    if (fetch->n > 0)
        lii_kafka_trouble(k, RD_KAFKA_RESP_ERR_NO_ERROR, NULL);
    if (fetch->n > 0 && lane->first < 0)
        lane->first = (int64_t)fetch->items[0].tag; /* kafka_start goes back to it */
    return LI_OK;
}

static void kafka_release(void *self, li_fetch *fetch)
{
    lii_kafka *k = self;
    size_t i;

    for (i = 0; i < fetch->n; i++)
        rd_kafka_message_destroy(((lii_kafka_record *)fetch->items[i].internal)->message);
    if (fetch->internal && --k->n_fetches == 0 && k->is_renewing)
        k->host->post_event(k->host->host, LI_SOURCE_LANES, NULL, 0);
    lii_free(&k->allocator, fetch->internal);
    fetch->internal = NULL;
    fetch->n = 0;
}

/* ---- what is finished */

static li_status kafka_commit(void *self, const li_source_lane *like, const char *position, size_t len)
{
    lii_kafka *k = self;
    lii_kafka_lane *lane = lane_of(k, like);
    uint64_t offset;

    if (!lane || !lii_log_offset(position, len, &offset))
        return lane ? LI_E_INVALID : LI_OK;
    lane->finished = (int64_t)offset;
    lii_kafka_commit(k, 0);
    return LI_OK;
}

static li_status kafka_settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n,
                              int32_t how, uint64_t delay_ms)
{
    (void)self;
    (void)lane;
    (void)items;
    (void)n;
    (void)how;
    (void)delay_ms;
    return LI_OK; /* offsets say it */
}

/* ---- how it is made */

static const li_source_ops ops = { .size = sizeof ops,
                                   .version = 1,
                                   .caps = LI_SOURCE_REVOKES | LI_SOURCE_OWN_POSITION | LI_SOURCE_DATES,
                                   .name = "kafka",
                                   .open = kafka_open,
                                   .lanes = kafka_lanes,
                                   .start = kafka_start,
                                   .fetch = kafka_fetch,
                                   .encoded_size = lii_kafka_size,
                                   .encode = lii_kafka_encode,
                                   .settle = kafka_settle,
                                   .commit = kafka_commit,
                                   .release = kafka_release,
                                   .stop = kafka_stop,
                                   .close = kafka_close,
                                   .free = kafka_free,
                                   .data = &lii_log_data,
                                   .view = lii_kafka_view,
                                   .traits = &lii_log_traits,
                                   .describe = lii_kafka_describe };

void lii_kafka_silent(const rd_kafka_t *client, int level, const char *facility, const char *text)
{
    (void)client;
    (void)level;
    (void)facility;
    (void)text;
}

static li_status configure(lii_kafka *k, const li_kafka_options *o, li_slice servers, li_error *err)
{
    static const char *const ours[] = { "client.id", "lambdainvoke", "enable.auto.commit", "false",
                                        "enable.auto.offset.store", "false", "auto.offset.reset", "earliest",
                                        "partition.assignment.strategy", "cooperative-sticky", "max.poll.interval.ms",
                                        "900000", "statistics.interval.ms", "60000", "queued.max.messages.kbytes",
                                        "65536",
                                        /* a tenth less work a record than with 1 MB, here and at the broker */
                                        "fetch.message.max.bytes", "2000000", NULL };
    char *text = lii_copy_text(&k->allocator, servers.ptr, servers.len);
    const char *const *s;
    li_status status;

    if (!text)
        return lii_no_memory(err, "a source");
    k->conf = rd_kafka_conf_new();
    rd_kafka_conf_set_log_cb(k->conf, lii_kafka_silent);
    rd_kafka_conf_set_events(k->conf, RD_KAFKA_EVENT_REBALANCE | RD_KAFKA_EVENT_ERROR | RD_KAFKA_EVENT_FETCH |
                                          RD_KAFKA_EVENT_STATS | RD_KAFKA_EVENT_OFFSET_COMMIT);
    status = lii_kafka_set(k->conf, "bootstrap.servers", text, err);
    lii_free(&k->allocator, text);
    for (s = ours; status == LI_OK && *s; s += 2)
        status = lii_kafka_set(k->conf, s[0], s[1], err);
    /* a full queue is looked at again; before 2.2 it is a second, and no setting */
    rd_kafka_conf_set(k->conf, "fetch.queue.backoff.ms", "10", NULL, 0);
    if (status == LI_OK)
        status = lii_kafka_access(k->conf, o, err);
    for (s = o->settings; status == LI_OK && s && s[0] && s[1]; s += 2)
        status = lii_kafka_set(k->conf, s[0], s[1], err);
    return status;
}

static int is_topic(li_slice topic)
{
    size_t i;

    for (i = 0; i < topic.len; i++)
        if (!strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-", topic.ptr[i]) || !topic.ptr[i])
            return 0;
    return topic.len > 0 && topic.len <= LII_KAFKA_TOPIC_MOST;
}

li_status li_kafka_options_init(li_kafka_options *options, size_t size)
{
    static const li_kafka_options defaults = LI_KAFKA_OPTIONS_INIT;

    return lii_options_init(options, size, &defaults, sizeof defaults);
}

/* A member's copy; NULL for an empty one. 0: no memory. */
static int copy(const lii_kafka *k, li_slice text, char **to)
{
    text = lii_measured(text);
    if (text.len)
        *to = lii_copy_text(&k->allocator, text.ptr, text.len);
    else
        *to = NULL;
    return text.len == 0 || *to;
}

li_status li_kafka_source_new(const li_kafka_options *options, li_source *source, li_error *err)
{
    li_kafka_options o = LI_KAFKA_OPTIONS_INIT;
    li_allocator allocator;
    li_slice servers;
    lii_kafka *k;
    li_status status;

    if (source)
        status = lii_options_read(&o, sizeof o, options, "li_kafka_options", err);
    else
        status = lii_is_null(err, "source");
    if (status == LI_OK)
        status = lii_allocator_read(o.allocator, &allocator, err);
    if (status != LI_OK)
        return status;
    servers = lii_measured(o.servers);
    o.topic = lii_measured(o.topic);
    if (servers.len == 0)
        return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_NONE, "servers", LI_Z,
                        "servers must have the form \"HOST:PORT,…\"");
    if (!is_topic(o.topic))
        return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_NONE, "topic", LI_Z,
                        "a topic name must have 1 to 249 characters of [a-zA-Z0-9._-], but is \"%.*s\"",
                        LII_TEXT(o.topic));
    k = lii_calloc(&allocator, 1, sizeof *k);
    if (!k)
        return lii_no_memory(err, "a source");
    k->allocator = allocator;
    k->leave_ms = o.leave_ms;
    lii_buf_init(&k->text, &k->allocator);
    lii_buf_init(&k->head, &k->allocator);
    k->head_partition = -1;
    o.allocator = &k->allocator;
    if (!copy(k, o.topic, &k->topic) || !copy(k, o.group, &k->group) || !copy(k, o.cluster_arn, &k->cluster_arn) ||
        !copy(k, lii_measured(o.shown_servers).len ? o.shown_servers : servers, &k->servers))
        status = lii_no_memory(err, "a source");
    else
        status = configure(k, &o, servers, err);
    if (status != LI_OK) {
        kafka_free(k);
        return status;
    }
    source->ops = &ops;
    source->self = k;
    return LI_OK;
}

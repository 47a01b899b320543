/* source.c - creates the source that a mapping uses to read from Kafka, and implements its li_source_ops. */
#include "base/empty_methods.h"
#include "base/error.h"
#include "base/options.h"
#include "base/os.h"
#include "connector/access/incident.h"
#include "connector/access/latest.h"
#include "connector/kafka/login.h"

/* ---- opening and closing */

static void check_group(const lii_kafka *k)
{
    const char *group = k->group ? k->group : k->host->uuid;
    char setting[256] = "";
    size_t size = sizeof setting;

    rd_kafka_conf_get(k->conf, "group.id", setting, &size);
    if (setting[0] && strcmp(setting, group) != 0)
        lii_kafka_report(k->host, LI_SOURCE_WARNING, NULL, 0,
                         "the setting group.id is ignored; set ConsumerGroupId, or the option group in C");
    if (!k->group && !k->host->is_stored)
        lii_kafka_report(
            k->host, LI_SOURCE_WARNING, NULL, 0,
            "the mapping names no consumer group and is not stored, so a restart will forget its position in %s; set ConsumerGroupId, or li_kafka_options.group in C",
            k->subscription.label);
}

static li_status kafka_open(void *self, const li_source_host *host, li_error *err)
{
    lii_kafka *k = self;
    li_status status = lii_host_check(host, err);

    if (status != LI_OK)
        return status;
    if (!host->from)
        return lii_is_null(err, "host->from");
    k->host = host;
    k->metadata = k->own ? lii_alloc(&k->allocator, sizeof *k->metadata) : NULL;
    if (k->own && !k->metadata)
        return lii_no_memory(err, "a source");
    if (host->from->kind == LI_POSITION_LATEST)
        k->is_from_latest = 1;
    status = lii_kafka_destination_open(k, err);
    if (status != LI_OK)
        return status;
    check_group(k);
    k->latest_ms = lii_os_wall_ms();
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
    if (k->producer_conf)
        rd_kafka_conf_destroy(k->producer_conf);
    lii_kafka_login_free(k->login);
    lii_kafka_clusters_release(k->own);
    lii_kafka_spares_free(k);
    lii_buf_fini(&k->text);
    lii_buf_fini(&k->head);
    lii_free(&allocator, k->metadata);
    lii_free(&allocator, k->subscription.topics);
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

/* Returns -1 for an empty text. */
static int64_t number_of(const char *text, size_t len)
{
    uint64_t next;

    return lii_log_offset(text, len, &next) ? (int64_t)(next - 1) : -1;
}

/* The ID of a lane is TOPIC-PARTITION. */
lii_kafka_lane *lii_kafka_lane_of(const lii_kafka *k, const li_source_lane *like)
{
    li_slice id = lii_measured(like->id);
    char name[LII_KAFKA_TOPIC_MOST + 1];
    size_t at = id.len;
    lii_kafka_lane *lane;

    while (at > 0 && id.ptr[at - 1] != '-')
        at--;
    if (at == 0 || at > sizeof name)
        return NULL;
    memcpy(name, id.ptr, at - 1);
    name[at - 1] = '\0';
    lane =
        lii_kafka_lane_at(lii_kafka_topic_named(&k->subscription, name), (int32_t)number_of(id.ptr + at, id.len - at));
    return lane && lii_slice_is(id, lane->id) ? lane : NULL;
}

/* The group knows where a partition begins. A lane that is started again still has its unfinished records. */
static li_status kafka_start(void *self, const li_source_lane *like, const li_source_position *from)
{
    lii_kafka_lane *lane = lii_kafka_lane_of(self, like);
    int64_t last = -1;

    if (!lane)
        return LI_E_CLOSED;
    if (from->kind == LI_POSITION_STORED)
        last = number_of(from->stored.ptr, from->stored.len);
    lii_kafka_buffer_rewind(self, lane, last);
    return LI_OK;
}

static void kafka_stop(void *self, const li_source_lane *like)
{
    lii_kafka *k = self;
    lii_kafka_lane *lane = NULL;

    if (like)
        lane = lii_kafka_lane_of(k, like);
    if (!like)
        lii_kafka_leave(k);
    else if (lane && lane->until_ms)
        lii_kafka_left(k, lane);
    else if (lane)
        lane->is_given = 0; /* a later revocation need not wait for the engine */
    if (k->is_renewing)
        k->host->post_event(k->host->host, LI_SOURCE_LANES, NULL, 0);
}

/* ---- records */

/* The engine may learn of a revocation only in its next turn, and should begin no more batches until then. */
static li_status kafka_fetch(void *self, const li_source_lane *like, uint64_t wait_ms, li_fetch *fetch)
{
    lii_kafka_lane *lane = lii_kafka_lane_of(self, like);

    (void)wait_ms;
    fetch->n = 0;
    fetch->internal = NULL;
    if (!lane)
        return LI_E_CLOSED;
    if (fetch->max > 0 && !lane->until_ms && !lii_kafka_commit_holds(self, lane))
        fetch->n = lii_kafka_buffer_fetch(self, lane, fetch->items, fetch->max);
    return LI_OK;
}

static void kafka_release(void *self, li_fetch *fetch)
{
    for (size_t i = 0; i < fetch->n; i++)
        lii_kafka_block_release(self, ((lii_kafka_record *)fetch->items[i].internal)->block);
    fetch->n = 0;
}

static void kafka_backlog(void *self, const li_source_lane *like, li_source_backlog *backlog)
{
    const lii_kafka_lane *lane = lii_kafka_lane_of(self, like);

    if (!lane)
        return;
    lii_kafka_take_commits(self);
    lii_kafka_lag_describe(self, lane, backlog);
}

/* ---- finished records */

static li_status kafka_commit(void *self, const li_source_lane *like, const char *position, size_t len)
{
    lii_kafka_lane *lane = lii_kafka_lane_of(self, like);
    int64_t last = number_of(position, len);

    if (!lane)
        return LI_OK;
    if (last < 0)
        return LI_E_INVALID;
    lii_kafka_buffer_finish(self, lane, last);
    lii_kafka_commit_soon(self);
    return LI_OK;
}

/* ---- creating a source */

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
                                   .settle = lii_settle_nothing,
                                   .commit = kafka_commit,
                                   .release = kafka_release,
                                   .stop = kafka_stop,
                                   .close = kafka_close,
                                   .free = kafka_free,
                                   .data = &lii_log_data,
                                   .view = lii_kafka_view,
                                   .traits = &lii_log_traits,
                                   .describe = lii_kafka_describe,
                                   .backlog = kafka_backlog,
                                   .read = lii_kafka_read };

static int is_topic(li_slice topic)
{
    size_t i;

    for (i = 0; i < topic.len; i++)
        if (!strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-", topic.ptr[i]) || !topic.ptr[i])
            return 0;
    return topic.len > 0 && topic.len <= LII_KAFKA_TOPIC_MOST;
}

li_status lii_kafka_check_topic(li_slice topic, li_error *err)
{
    if (!is_topic(topic))
        return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_NONE, "topic", LI_Z,
                        "a topic name must have 1 to 249 characters of [a-zA-Z0-9._-], but is \"%.*s\"",
                        LII_TEXT(topic));
    return LI_OK;
}

li_status li_kafka_options_init(li_kafka_options *options, size_t size)
{
    static const li_kafka_options defaults = LI_KAFKA_OPTIONS_INIT;

    return lii_options_init(options, size, &defaults, sizeof defaults);
}

/* Copies text to *to, which becomes NULL if text is empty. Returns 0 when out of memory. */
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
    if (lii_kafka_check_topic(o.topic, err) != LI_OK)
        return LI_E_VALIDATION;
    k = lii_calloc(&allocator, 1, sizeof *k);
    if (!k)
        return lii_no_memory(err, "a source");
    k->allocator = allocator;
    k->leave_ms = o.leave_ms;
    lii_buf_init(&k->text, &k->allocator);
    lii_buf_init(&k->head, &k->allocator);
    o.allocator = &k->allocator;
    if (!copy(k, o.group, &k->group) || !copy(k, o.cluster_arn, &k->cluster_arn) ||
        !copy(k, lii_measured(o.shown_servers).len ? o.shown_servers : servers, &k->servers))
        status = lii_no_memory(err, "a source");
    else
        status = lii_kafka_subscription_read(&k->subscription, &k->allocator, o.topic, err);
    if (status == LI_OK)
        status = lii_kafka_configure(k, &o, err);
    if (status != LI_OK) {
        kafka_free(k);
        return status;
    }
    source->ops = &ops;
    source->self = k;
    return LI_OK;
}

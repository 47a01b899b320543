/* source.c - the table of functions by which a mapping reads a queue of RabbitMQ, and how its source is made
 * (ESM-130..133). */
#include "base/error.h"
#include "base/options.h"
#include "connector/rabbitmq/rabbit.h"
#include "json/write.h"

enum { TEND_MS = 2500, PAUSED_TEND_MS = 250 };

static void rabbit_close(void *self)
{
    lii_broker_close(self);
    lii_rabbit_close(self);
}

void lii_rabbit_free(void *self)
{
    lii_rabbit *r = self;

    lii_buf_fini(&r->failed_tags);
    empty_amqp_pool(&r->declaration.pool);
    pthread_cond_destroy(&r->changed);
    pthread_mutex_destroy(&r->lock);
    pthread_mutex_destroy(&r->io_lock);
    lii_broker_free(&r->broker);
}

static void rabbit_stop(void *self, const li_source_lane *lane)
{
    lii_rabbit *r = self;
    int was_lost = r->broker.state == LII_BROKER_LOST;

    if (lane || r->is_probe)
        lii_rabbit_close(r);
    lii_broker_stopped(&r->broker, was_lost);
}

/* The mapping does not fetch while all handlers are busy, so the source has its lanes listed regularly. The health check
 * then still follows the broker. RabbitMQ would also close a connection to which it cannot write for 30 seconds. */
static void tend_connection(lii_rabbit *r)
{
    const li_source_host *host = r->broker.host;
    uint64_t wait_ms = r->is_paused ? PAUSED_TEND_MS : TEND_MS;

    lii_rabbit_connected(r);
    if (r->needs_probe && lii_broker_may_connect(&r->broker))
        lii_rabbit_connect(r, 1);
    lii_rabbit_read(r);
    lii_rabbit_depth_request(r);
    lii_rabbit_follow_pause(r);
    lii_rabbit_cancel_surplus(r);
    if (r->first || r->overdue)
        host->post_event(host->host, LI_SOURCE_READY, NULL, 0);
    host->post_event(host->host, LI_SOURCE_LANES, NULL, lii_broker_now_ms(&r->broker) + wait_ms);
}

static li_status rabbit_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    tend_connection(self);
    return lii_broker_lanes(self, lanes, max, n);
}

/* ---- messages */

static void requeue_failed(lii_rabbit *r)
{
    const uint64_t *tags = (const uint64_t *)(const void *)r->failed_tags.data;

    for (size_t i = 0; i < r->failed_tags.len / sizeof *tags; i++) {
        amqp_basic_reject_t reject = { .delivery_tag = tags[i], .requeue = 1 };

        lii_rabbit_send(r, LII_RABBIT_CHANNEL, AMQP_BASIC_REJECT_METHOD, &reject);
    }
    lii_buf_clear(&r->failed_tags);
}

static void requeue_up_to(lii_rabbit *r, uint64_t tag)
{
    amqp_basic_nack_t nack = { .delivery_tag = tag, .multiple = 1, .requeue = 1 };

    lii_rabbit_send(r, LII_RABBIT_CHANNEL, AMQP_BASIC_NACK_METHOD, &nack);
}

/* Requeues the failed messages, and all that came after them. From RabbitMQ 4.3 on, basic.reject counts toward the
 * delivery limit and basic.nack does not. A nack must name an unacknowledged message, or the broker closes the channel.
 *
 * New messages then wait here for the requeued ones, but only briefly: those may have reached the delivery limit, or
 * gone to another consumer. */
static void give_back(lii_rabbit *r)
{
    const lii_rabbit_message *m;
    uint64_t tag = r->untried_tag;

    r->broker.return_ms = 0;
    r->untried_tag = 0;
    for (m = r->first; m; m = m->next)
        tag = m->tag > tag ? m->tag : tag;
    lii_rabbit_drop_all(r);
    r->gap = &r->first;
    r->n_back = r->n_out;
    r->n_out = 0;
    r->settled_tag = r->last_tag;
    r->back_ms = lii_broker_now_ms(&r->broker) + LII_RABBIT_BACK_MS;
    requeue_failed(r);
    if (tag > 0)
        requeue_up_to(r, tag);
}

lii_rabbit_subscription *lii_rabbit_subscription_of(lii_rabbit *r, const lii_rabbit_message *m)
{
    if (m->subscription == r->subscription.number)
        return &r->subscription;
    for (int i = 0; i < r->extras.n; i++)
        if (m->subscription == r->extras.all[i].number)
            return &r->extras.all[i];
    return NULL;
}

static void give(lii_rabbit *r, lii_rabbit_message *m, li_fetch *fetch)
{
    lii_rabbit_subscription *subscription = lii_rabbit_subscription_of(r, m);

    lii_message_give(&m->event, &r->broker, &fetch->items[fetch->n++]);
    if (subscription)
        subscription->n_fetched++;
    r->n_fetched++;
}

static void fill(lii_rabbit *r, li_fetch *fetch)
{
    if (r->back_ms <= lii_broker_now_ms(&r->broker) || r->n_out >= r->subscription.prefetch) /* or no more can come */
        r->n_back = 0;
    while (r->overdue && fetch->n < fetch->max)
        give(r, lii_rabbit_take_overdue(r), fetch);
    if (r->overdue) /* the mapping asks for their number in its next turn */
        r->broker.host->post_event(r->broker.host->host, LI_SOURCE_READY, NULL, 0);
    while (r->n_back == 0 && r->first && fetch->n < fetch->max) {
        give(r, r->first, fetch);
        r->unfetched_bytes -= r->first->body_size;
        r->last_kept = NULL;
        r->first = r->first->next;
        if (!r->first)
            r->last = &r->first;
    }
}

static li_status rabbit_fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    lii_rabbit *r = self;

    (void)lane;
    (void)wait_ms;
    fetch->n = 0;
    if (fetch->max == 0)
        return LI_OK;
    if (lii_broker_may_connect(&r->broker)) {
        /* With an empty lane, max is a batch. */
        r->subscription.prefetch = r->broker.is_consumer ? lii_rabbit_consumer_prefetch(r, fetch)
                                                         : (uint32_t)fetch->max;
        lii_rabbit_connect(r, 0);
    }
    lii_rabbit_connected(r);
    lii_rabbit_read(r);
    lii_rabbit_depth_request(r);
    if (r->broker.state != LII_BROKER_OPEN)
        return LI_OK;
    if (r->broker.is_consumer && !r->is_held)
        lii_rabbit_consumer_prepare(r, fetch);
    if (r->broker.return_ms == 0)
        fill(r, fetch);
    else if (r->broker.return_ms <= lii_broker_now_ms(&r->broker))
        give_back(r);
    if (fetch->n < fetch->max)
        lii_rabbit_watch(r);
    return LI_OK;
}

static uint64_t rabbit_next_ready_ms(void *self, const li_source_lane *lane)
{
    const lii_rabbit *r = self;
    uint64_t ready_ms = UINT64_MAX;

    (void)lane;
    if (r->broker.state == LII_BROKER_IDLE)
        return r->broker.again_ms;
    if (r->broker.state != LII_BROKER_OPEN)
        return UINT64_MAX;
    if (r->broker.return_ms)
        ready_ms = r->broker.return_ms;
    else if (r->n_back > 0)
        ready_ms = r->back_ms;
    return ready_ms < r->depth.due_ms ? ready_ms : r->depth.due_ms;
}

static void rabbit_release(void *self, li_fetch *fetch)
{
    size_t i;

    for (i = 0; i < fetch->n; i++)
        lii_rabbit_drop(self, fetch->items[i].internal);
    fetch->n = 0;
}

static void ack(lii_rabbit *r, uint64_t tag, int is_multiple)
{
    amqp_basic_ack_t method = { .delivery_tag = tag, .multiple = is_multiple };

    lii_rabbit_send(r, LII_RABBIT_CHANNEL, AMQP_BASIC_ACK_METHOD, &method);
}

/* A fetch requeues the message after the delay, which is 0 if the message was not tried. */
static void requeue_later(lii_rabbit *r, uint64_t tag, uint64_t delay_ms)
{
    uint64_t until_ms = lii_broker_now_ms(&r->broker) + delay_ms;

    if (until_ms > r->broker.return_ms)
        r->broker.return_ms = until_ms;
    if (delay_ms == 0 && tag > r->untried_tag)
        r->untried_tag = tag;
    if (delay_ms > 0 && lii_buf_add(&r->failed_tags, &tag, sizeof tag) != LI_OK)
        lii_rabbit_check(r, AMQP_STATUS_NO_MEMORY);
}

/* Consecutive messages share one acknowledgement (ESM-303). A dropped message is rejected, so that the queue's
 * dead-letter exchange gets it. */
static li_status rabbit_settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n,
                               int32_t how, uint64_t delay_ms)
{
    lii_rabbit *r = self;
    uint64_t before = r->settled_tag;
    size_t i;

    (void)lane;
    for (i = 0; i < n; i++) {
        lii_rabbit_message *m = items[i]->internal;
        lii_rabbit_subscription *subscription;

        if (r->broker.state != LII_BROKER_OPEN || m->event.generation != r->broker.generation)
            continue; /* the broker has it back already */
        r->n_fetched--;
        subscription = lii_rabbit_subscription_of(r, m);
        if (subscription) {
            subscription->n_fetched--;
            subscription->n_unsettled--;
        }
        if (how == LI_SETTLE_RETRY && r->broker.is_consumer) {
            lii_rabbit_consumer_return(r, m);
            continue;
        }
        if (how == LI_SETTLE_RETRY) {
            requeue_later(r, m->tag, delay_ms);
            continue;
        }
        r->n_out--;
        r->has_new_acks = 1;
        if (r->depth.n > 0)
            r->depth.n--;
        if (how == LI_SETTLE_DROP)
            lii_rabbit_reject(r, m->tag);
        else if (m->tag == r->settled_tag + 1)
            r->settled_tag++;
        else
            ack(r, m->tag, 0);
    }
    if (r->settled_tag > before)
        ack(r, r->settled_tag, 1);
    if (r->n_out == 0)
        r->settled_tag = r->last_tag;
    if (how == LI_SETTLE_RETRY) /* next_ready_ms has changed */
        r->broker.host->post_event(r->broker.host->host, LI_SOURCE_READY, NULL, 0);
    return LI_OK;
}

static li_slice property_of(const lii_rabbit_message *m, lii_rabbit_property property)
{
    return lii_piece(property.is_present ? m->envelope.data + property.at : NULL, property.len);
}

static li_status rabbit_read_record(void *self, const li_item *item, li_batch_record *record, li_record_taker take,
                                    void *user)
{
    const lii_rabbit_message *m = item->internal;
    size_t at = m->properties_at;

    (void)self;
    record->exchange = lii_piece(m->envelope.data, m->exchange_len);
    record->routing_key = lii_piece(m->envelope.data + m->exchange_len, m->routing_key_len);
    record->reply_to = property_of(m, m->reply_to);
    record->correlation_id = property_of(m, m->correlation_id);
    record->content_type = property_of(m, m->content_type);
    return lii_message_read(&m->event, record, lii_piece(m->envelope.data + at, m->envelope.len - at), take, user);
}

/* ---- the event */

static li_status rabbit_encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    lii_broker *b = self;
    const char *virtual_host = b->virtual_host[0] ? b->virtual_host : "/";
    lii_json_writer w;

    lii_buf_clear(&b->scratch);
    lii_json_begin(&w, &b->scratch);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "eventSource", "aws:rmq", LI_Z);
    lii_json_member_string(&w, "eventSourceArn", b->arn, LI_Z);
    lii_buf_add_z(&b->scratch, ",\"rmqMessagesByQueue\":{\"");
    lii_json_escape(&b->scratch, b->queue, strlen(b->queue));
    lii_buf_add_z(&b->scratch, "::");
    lii_json_escape(&b->scratch, virtual_host, strlen(virtual_host));
    lii_buf_add_z(&b->scratch, "\":[");
    return lii_messages_write(&b->scratch, items, n, "]}}", out);
}

/* ---- how it is made */

/* A consumer gets the destination for overdue messages only from the part. */
static li_status rabbit_open(void *self, const li_source_host *host, li_error *err)
{
    const lii_rabbit *r = self;
    li_status status = lii_broker_open(self, host, err);

    if (status != LI_OK || !r->broker.is_consumer || r->moves_overdue)
        return status;
    return lii_error(
        err, LI_E_INVALID, LI_DETAIL_MAPPING_SOURCE, "source",
        "with a source of li_amqp_source_new, restarts could make the broker delete a consumer's messages; "
        "pass li_part_amqp() and the broker's URI instead");
}

static const li_source_ops ops = { LII_BROKER_METHODS,
                                   .open = rabbit_open,
                                   .name = "rabbitmq",
                                   .lanes = rabbit_lanes,
                                   .fetch = rabbit_fetch,
                                   .encode = rabbit_encode,
                                   .read = rabbit_read_record,
                                   .settle = rabbit_settle,
                                   .release = rabbit_release,
                                   .next_ready_ms = rabbit_next_ready_ms,
                                   .backlog = lii_rabbit_backlog,
                                   .stop = rabbit_stop,
                                   .close = rabbit_close,
                                   .free = lii_rabbit_free };

li_status li_amqp_options_init(li_amqp_options *options, size_t size)
{
    static const li_amqp_options defaults = LI_AMQP_OPTIONS_INIT;

    return lii_options_init(options, size, &defaults, sizeof defaults);
}

li_status lii_rabbit_make(const li_allocator *allocator, const lii_broker_options *options, li_source *source,
                          li_error *err)
{
    li_status status;
    lii_rabbit *r = lii_broker_new(sizeof *r, allocator, options, &status, err);

    if (!r)
        return status;
    if (lii_os_cond_init(&r->changed) != 0) {
        lii_broker_free(&r->broker);
        return lii_no_memory(err, "a source");
    }
    pthread_mutex_init(&r->lock, NULL);
    pthread_mutex_init(&r->io_lock, NULL);
    lii_buf_init(&r->failed_tags, &r->broker.allocator);
    source->ops = &ops;
    source->self = r;
    return LI_OK;
}

li_status li_amqp_source_new(const li_amqp_options *options, li_source *source, li_error *err)
{
    li_amqp_options o = LI_AMQP_OPTIONS_INIT;
    li_status status = lii_options_read(&o, sizeof o, options, "li_amqp_options", err);
    lii_broker_options like = { o.host,    o.queue, o.virtual_host, o.user,      o.password, o.broker_arn,
                                o.ca_file, o.port,  o.is_tls,       { NULL, 0 }, NULL };

    if (!source)
        return lii_is_null(err, "source");
    if (status != LI_OK)
        return status;
    return lii_rabbit_make(o.allocator, &like, source, err);
}

/* ---- the part: brokers by their places */

const lii_broker_scheme lii_rabbit_schemes[] = { { "amqp", 5672, 0 }, { "amqps", 5671, 1 }, { NULL, 0, 0 } };

static li_status connect_endpoints(li_engine *engine, const li_endpoint *endpoints, size_t n, li_error *err)
{
    return lii_broker_connect(engine, endpoints, n, lii_rabbit_schemes, lii_rabbit_make, li_source_finder_add, err);
}

const li_part *li_part_amqp(void)
{
    static const li_part part = { sizeof part,       1,    0,    "amqp",
                                  "librabbitmq",     NULL, 0,    "mq",
                                  connect_endpoints, NULL, NULL, lii_rabbit_consumer_open };

    return &part;
}

/* source.c - the table of functions by which a mapping reads a queue of RabbitMQ, and how its source is made
 * (ESM-130..133). */
#include "base/error.h"
#include "base/options.h"
#include "connector/rabbitmq/rabbit.h"
#include "json/write.h"

enum { CHANNEL = 1, LOOK_FIRST_MS = 5, LOOK_MOST_MS = 100 };

static void rabbit_close(void *self)
{
    lii_broker_close(self);
    lii_rabbit_close(self);
}

static void rabbit_free(void *self)
{
    lii_broker_free(self);
}

static void rabbit_stop(void *self, const li_source_lane *lane)
{
    lii_rabbit *r = self;
    int was_lost = r->broker.state == LII_BROKER_LOST;

    if (lane)
        lii_rabbit_close(r);
    lii_broker_stopped(&r->broker, was_lost);
}

/* ---- messages */

/* What failed, and all that was sent behind it: the broker puts it back where it was. What it sends before it hears
 * that waits here for them, but not for long: they may have run out of deliveries, or be another consumer's. The last
 * one that is out is named: RabbitMQ closes the channel of who names one that has its answer, as those have that no
 * filter wants. */
static void give_back(lii_rabbit *r)
{
    const lii_rabbit_message *m;
    uint64_t tag = r->failed_tag;

    r->broker.return_ms = 0;
    lii_rabbit_read(r); /* what is on its way goes back with it */
    for (m = r->first; m; m = m->next)
        tag = m->tag > tag ? m->tag : tag;
    lii_rabbit_drop_all(r);
    r->gap = &r->first;
    r->n_back = r->n_out;
    r->n_out = 0;
    r->settled_tag = r->last_tag;
    r->back_ms = lii_broker_now_ms(&r->broker) + LII_RABBIT_BACK_MS;
    if (r->broker.state == LII_BROKER_OPEN && amqp_basic_nack(r->connection, CHANNEL, tag, 1, 1) != AMQP_STATUS_OK)
        lii_broker_lost(&r->broker);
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
        r->prefetch = (uint32_t)fetch->max; /* of an empty lane: a batch */
        lii_rabbit_connect(r);
    }
    lii_rabbit_connected(r);
    if (r->broker.state != LII_BROKER_OPEN || r->broker.return_ms > lii_broker_now_ms(&r->broker))
        return LI_OK;
    if (r->broker.return_ms)
        give_back(r);
    if (r->broker.state == LII_BROKER_OPEN)
        lii_rabbit_read(r);
    if (r->back_ms <= lii_broker_now_ms(&r->broker) || r->n_out >= r->prefetch) /* or no more can come */
        r->n_back = 0;
    while (r->broker.state == LII_BROKER_OPEN && r->n_back == 0 && r->first && fetch->n < fetch->max) {
        lii_message_give(&r->first->event, &r->broker, &fetch->items[fetch->n++]);
        r->first = r->first->next;
        if (!r->first)
            r->last = &r->first;
    }
    if (fetch->n > 0 || r->look_ms == 0)
        r->look_ms = LOOK_FIRST_MS;
    else if (r->look_ms * 2 < LOOK_MOST_MS)
        r->look_ms = r->look_ms * 2;
    else
        r->look_ms = LOOK_MOST_MS;
    return LI_OK;
}

static uint64_t rabbit_next_ready_ms(void *self, const li_source_lane *lane)
{
    const lii_rabbit *r = self;

    (void)lane;
    if (r->broker.state == LII_BROKER_IDLE)
        return r->broker.again_ms;
    if (r->broker.state != LII_BROKER_OPEN)
        return UINT64_MAX;
    if (r->broker.return_ms)
        return r->broker.return_ms;
    return lii_broker_now_ms(&r->broker) + r->look_ms;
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
    if (r->broker.state == LII_BROKER_OPEN &&
        amqp_basic_ack(r->connection, CHANNEL, tag, is_multiple) != AMQP_STATUS_OK)
        lii_broker_lost(&r->broker);
}

/* One answer for all that follow each other, and one each for the others (ESM-300). */
static li_status rabbit_settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n,
                               int32_t how, uint64_t delay_ms)
{
    lii_rabbit *r = self;
    uint64_t before = r->settled_tag;
    uint64_t until_ms = lii_broker_now_ms(&r->broker) + delay_ms;
    size_t i;

    (void)lane;
    for (i = 0; i < n; i++) {
        const lii_rabbit_message *m = items[i]->internal;

        if (r->broker.state != LII_BROKER_OPEN || m->event.generation != r->broker.generation)
            continue; /* the broker has it back already */
        if (how == LI_SETTLE_RETRY) {
            if (until_ms > r->broker.return_ms)
                r->broker.return_ms = until_ms;
            if (m->tag > r->failed_tag)
                r->failed_tag = m->tag;
            continue;
        }
        r->n_out--;
        if (m->tag == r->settled_tag + 1)
            r->settled_tag++;
        else
            ack(r, m->tag, 0);
    }
    if (r->settled_tag > before)
        ack(r, r->settled_tag, 1);
    if (r->n_out == 0)
        r->settled_tag = r->last_tag;
    return LI_OK;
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

static const li_source_ops ops = { LII_BROKER_METHODS,
                                   .name = "rabbitmq",
                                   .fetch = rabbit_fetch,
                                   .encode = rabbit_encode,
                                   .settle = rabbit_settle,
                                   .release = rabbit_release,
                                   .next_ready_ms = rabbit_next_ready_ms,
                                   .stop = rabbit_stop,
                                   .close = rabbit_close,
                                   .free = rabbit_free };

li_status li_amqp_options_init(li_amqp_options *options, size_t size)
{
    static const li_amqp_options defaults = LI_AMQP_OPTIONS_INIT;

    return lii_options_init(options, size, &defaults, sizeof defaults);
}

static li_status make(const li_allocator *allocator, const lii_broker_options *options, li_source *source,
                      li_error *err)
{
    li_status status;
    lii_rabbit *r = lii_broker_new(sizeof *r, allocator, options, &status, err);

    if (!r)
        return status;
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
    return make(o.allocator, &like, source, err);
}

/* ---- the part: brokers by their places */

static li_status connect_endpoints(li_engine *engine, const li_endpoint *endpoints, size_t n, li_error *err)
{
    static const lii_broker_scheme ours[] = { { "amqp", 5672, 0 }, { "amqps", 5671, 1 }, { NULL, 0, 0 } };

    return lii_broker_connect(engine, endpoints, n, ours, make, li_source_finder_add, err);
}

const li_part *li_part_amqp(void)
{
    static const li_part part = {
        sizeof part, 1, 0, "amqp", "librabbitmq", NULL, 0, "mq", connect_endpoints, NULL, NULL
    };

    return &part;
}

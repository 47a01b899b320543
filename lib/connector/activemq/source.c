/* source.c - the table of functions by which a mapping reads a queue of ActiveMQ, and how its source is made
 * (ESM-120..124). */
#include <stdlib.h>

#include "base/error.h"
#include "base/options.h"
#include "connector/activemq/activemq.h"
#include "json/write.h"

/* ActiveMQ leaves the redelivery limit to its clients. This is Lambda's maximumRedeliveries. */
enum { REDELIVERIES_MOST = 6 };

static void activemq_close(void *self)
{
    lii_broker_close(self);
    lii_activemq_close(self);
}

static void activemq_free(void *self)
{
    lii_activemq *a = self;

    lii_buf_fini(&a->returned);
    lii_buf_fini(&a->shared.answers);
    lii_buf_fini(&a->shared.returned);
    if (a->reader)
        pn_message_free(a->reader);
    pthread_mutex_destroy(&a->shared.lock);
    lii_broker_free(&a->broker);
}

static void activemq_stop(void *self, const li_source_lane *lane)
{
    lii_activemq *a = self;
    int was_lost = a->broker.state == LII_BROKER_LOST;

    if (lane)
        lii_activemq_close(a);
    lii_broker_stopped(&a->broker, was_lost);
}

/* What the thread has come to. */
static void look(lii_activemq *a)
{
    int is_open, has_ended;

    if (lii_broker_may_connect(&a->broker))
        lii_activemq_connect(a);
    if (a->broker.state != LII_BROKER_CONNECTING && a->broker.state != LII_BROKER_OPEN)
        return;
    pthread_mutex_lock(&a->shared.lock);
    is_open = a->shared.is_open;
    has_ended = a->shared.has_ended;
    pthread_mutex_unlock(&a->shared.lock);
    if (is_open && a->broker.state == LII_BROKER_CONNECTING)
        lii_broker_opened(&a->broker);
    if (!has_ended)
        return;
    lii_broker_failed(&a->broker, a->shared.status, a->shared.reason, a->shared.why);
    if (a->broker.state == LII_BROKER_OPEN)
        lii_broker_lost(&a->broker);
    else
        lii_activemq_close(a);
}

/* ---- messages */

static li_status read_message(lii_activemq *a, lii_activemq_message *m)
{
    li_status status;

    if (!a->reader)
        a->reader = pn_message();
    if (!a->reader)
        return LI_E_NOMEM;
    lii_message_init(&m->event, &a->broker.allocator);
    status = lii_activemq_read(&m->event, a->reader, m->bytes, m->len, a->broker.queue);
    m->n_failed = pn_message_get_delivery_count(a->reader);
    if (status != LI_OK) {
        lii_message_fini(&m->event);
        return status;
    }
    free(m->bytes);
    m->bytes = NULL;
    return LI_OK;
}

static li_status answer(lii_buf *answers, const lii_activemq_message *m, uint64_t state)
{
    lii_activemq_answer entry = { m->delivery, state };

    return lii_buf_add(answers, &entry, sizeof entry);
}

static lii_activemq_message *take_first(lii_activemq *a)
{
    lii_activemq_message *m;

    pthread_mutex_lock(&a->shared.lock);
    m = a->shared.is_returning ? NULL : a->shared.first;
    if (m) {
        a->shared.first = m->next;
        if (!m->next)
            a->shared.last = NULL;
        a->shared.n--;
    }
    pthread_mutex_unlock(&a->shared.lock);
    return m;
}

static void put_back(lii_activemq *a, lii_activemq_message *m)
{
    pthread_mutex_lock(&a->shared.lock);
    m->next = a->shared.first;
    a->shared.first = m;
    if (!a->shared.last)
        a->shared.last = m;
    a->shared.n++;
    pthread_mutex_unlock(&a->shared.lock);
}

static li_status reject_unsupported(lii_activemq *a, lii_activemq_message *m)
{
    li_status status;

    pthread_mutex_lock(&a->shared.lock);
    status = answer(&a->shared.answers, m, PN_REJECTED);
    pthread_mutex_unlock(&a->shared.lock);
    lii_activemq_drop(m);
    a->broker.host->measure(a->broker.host->host, "DroppedEventCount", 1);
    lii_broker_report(&a->broker, LI_SOURCE_SKIPPED,
                      "a message that is neither a TextMessage nor a BytesMessage is rejected");
    return status;
}

/* Only text and bytes messages reach the function (ESM-120). */
static li_status fill(lii_activemq *a, li_fetch *fetch)
{
    lii_activemq_message *m;
    li_status status = LI_OK;

    while (fetch->n < fetch->max && (m = take_first(a)) != NULL) {
        status = read_message(a, m);
        if (status == LI_OK) {
            lii_message_give(&m->event, &a->broker, &fetch->items[fetch->n++]);
            continue;
        }
        if (status != LI_E_NOTSUP) {
            put_back(a, m);
            break;
        }
        status = reject_unsupported(a, m);
    }
    return fetch->n > 0 ? LI_OK : status;
}

/* Behind those that are still on their way back. Without memory they stay, and the next fetch tries again. */
static void give_back(lii_activemq *a)
{
    pthread_mutex_lock(&a->shared.lock);
    if (lii_buf_add(&a->shared.returned, a->returned.data, a->returned.len) == LI_OK) {
        lii_buf_clear(&a->returned);
        a->broker.return_ms = 0;
        a->shared.is_returning = 1;
        lii_activemq_wake_locked(a);
    }
    pthread_mutex_unlock(&a->shared.lock);
}

static li_status activemq_fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    lii_activemq *a = self;
    li_status status;

    (void)lane;
    (void)wait_ms;
    fetch->n = 0;
    if (fetch->max == 0)
        return LI_OK;
    look(a);
    if (a->broker.state != LII_BROKER_OPEN || a->broker.return_ms > lii_broker_now_ms(&a->broker))
        return LI_OK;
    if (a->broker.return_ms)
        give_back(a);
    status = fill(a, fetch);
    pthread_mutex_lock(&a->shared.lock);
    a->shared.wanted = fetch->max - fetch->n;
    lii_activemq_wake_locked(a);
    pthread_mutex_unlock(&a->shared.lock);
    return status;
}

static uint64_t activemq_next_ready_ms(void *self, const li_source_lane *lane)
{
    const lii_broker *b = self;

    (void)lane;
    if (b->state == LII_BROKER_IDLE)
        return b->again_ms;
    if (b->state == LII_BROKER_OPEN && b->return_ms)
        return b->return_ms;
    return UINT64_MAX;
}

static void activemq_release(void *self, li_fetch *fetch)
{
    size_t i;

    (void)self;
    for (i = 0; i < fetch->n; i++)
        lii_activemq_drop(fetch->items[i].internal);
    fetch->n = 0;
}

/* A retry without a delay was not tried, and is no failure. The broker treats a rejected message as a dead letter. */
static uint64_t answer_of(const lii_activemq_message *m, int32_t how, uint64_t delay_ms)
{
    if (how == LI_SETTLE_DONE)
        return PN_ACCEPTED;
    if (how == LI_SETTLE_DROP)
        return PN_REJECTED;
    if (delay_ms == 0)
        return PN_RELEASED;
    if (m->n_failed < REDELIVERIES_MOST)
        return PN_MODIFIED;
    return PN_REJECTED;
}

static li_status activemq_settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n,
                                 int32_t how, uint64_t delay_ms)
{
    lii_activemq *a = self;
    uint64_t until_ms = lii_broker_now_ms(&a->broker) + delay_ms;
    li_status status = LI_OK;
    size_t n_exhausted = 0;
    size_t i;

    (void)lane;
    pthread_mutex_lock(&a->shared.lock);
    for (i = 0; i < n && status == LI_OK; i++) {
        const lii_activemq_message *m = items[i]->internal;
        uint64_t outcome = answer_of(m, how, delay_ms);

        if (a->broker.state != LII_BROKER_OPEN || m->event.generation != a->broker.generation)
            continue; /* the broker has it back already */
        status = answer(how == LI_SETTLE_RETRY ? &a->returned : &a->shared.answers, m, outcome);
        if (status == LI_OK && how == LI_SETTLE_RETRY && outcome == PN_REJECTED)
            n_exhausted++;
        if (how == LI_SETTLE_RETRY && until_ms > a->broker.return_ms)
            a->broker.return_ms = until_ms;
    }
    if (how != LI_SETTLE_RETRY)
        lii_activemq_wake_locked(a);
    pthread_mutex_unlock(&a->shared.lock);
    for (i = 0; i < n_exhausted; i++)
        lii_broker_report(&a->broker, LI_SOURCE_SKIPPED, "a message is rejected at its seventh failure");
    if (how == LI_SETTLE_RETRY) /* a fetch finds out when they go back: nothing else may be on its way */
        a->broker.host->post_event(a->broker.host->host, LI_SOURCE_READY, NULL, 0);
    if (status != LI_OK) /* the next connection gets them */
        lii_broker_lost(&a->broker);
    return status;
}

static li_status activemq_read_record(void *self, const li_item *item, li_batch_record *record, li_record_taker take,
                                      void *user)
{
    (void)self;
    return lii_message_read(item->internal, record, lii_piece(NULL, 0), take, user);
}

/* ---- the event */

static li_status activemq_encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    lii_broker *b = self;
    lii_json_writer w;

    lii_buf_clear(&b->scratch);
    lii_json_begin(&w, &b->scratch);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "eventSource", "aws:mq", LI_Z);
    lii_json_member_string(&w, "eventSourceArn", b->arn, LI_Z);
    lii_buf_add_z(&b->scratch, ",\"messages\":[");
    return lii_messages_write(&b->scratch, items, n, "]}", out);
}

/* ---- how it is made */

static const li_source_ops ops = { LII_BROKER_METHODS,           .open = lii_broker_open,
                                   .name = "activemq",           .lanes = lii_broker_lanes,
                                   .fetch = activemq_fetch,      .encode = activemq_encode,
                                   .read = activemq_read_record, .settle = activemq_settle,
                                   .release = activemq_release,  .next_ready_ms = activemq_next_ready_ms,
                                   .stop = activemq_stop,        .close = activemq_close,
                                   .free = activemq_free };

li_status li_activemq_options_init(li_activemq_options *options, size_t size)
{
    static const li_activemq_options defaults = LI_ACTIVEMQ_OPTIONS_INIT;

    return lii_options_init(options, size, &defaults, sizeof defaults);
}

static li_status make(const li_allocator *allocator, const lii_broker_options *options, li_source *source,
                      li_error *err)
{
    li_status status;
    lii_activemq *a;

    if (lii_measured(options->virtual_host).len > 0)
        return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_MAPPING_OPTIONS, "VIRTUAL_HOST", LI_Z,
                        "VIRTUAL_HOST is only supported for RabbitMQ, not for ActiveMQ");
    a = lii_broker_new(sizeof *a, allocator, options, &status, err);

    if (!a)
        return status;
    pthread_mutex_init(&a->shared.lock, NULL);
    lii_buf_init(&a->returned, &a->broker.allocator);
    lii_buf_init(&a->shared.answers, &a->broker.allocator);
    lii_buf_init(&a->shared.returned, &a->broker.allocator);
    source->ops = &ops;
    source->self = a;
    return LI_OK;
}

li_status li_activemq_source_new(const li_activemq_options *options, li_source *source, li_error *err)
{
    li_activemq_options o = LI_ACTIVEMQ_OPTIONS_INIT;
    li_status status = lii_options_read(&o, sizeof o, options, "li_activemq_options", err);
    lii_broker_options like = { o.host,    o.queue, { NULL, 0 }, o.user,      o.password, o.broker_arn,
                                o.ca_file, o.port,  o.is_tls,    { NULL, 0 }, NULL };

    if (!source)
        return lii_is_null(err, "source");
    if (status != LI_OK)
        return status;
    return make(o.allocator, &like, source, err);
}

/* ---- the part: brokers by their places */

static li_status connect_endpoints(li_engine *engine, const li_endpoint *endpoints, size_t n, li_error *err)
{
    static const lii_broker_scheme ours[] = { { "activemq", 5672, 0 }, { "amqp+ssl", 5671, 1 }, { NULL, 0, 0 } };

    return lii_broker_connect(engine, endpoints, n, ours, make, li_source_finder_add, err);
}

const li_part *li_part_activemq(void)
{
    static const li_part part = { sizeof part,       1,    0,    "activemq", "Qpid Proton", NULL, 0, "mq",
                                  connect_endpoints, NULL, NULL, NULL };

    return &part;
}

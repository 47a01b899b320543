/* depth.c - asks the broker how many messages wait in the queue, for the mapping's lag. source.c sends a passive
 * queue.declare every few seconds, and link.c passes the response on. Nothing waits for it. The same request
 * shows once whether a consumer's dead-letter queue exists.
 *
 * link.c also notices a silent broker by these requests. If the broker refuses them, a basic.qos
 * takes their place, which has no effect on this channel. */
#include <stdio.h>

#include "connector/rabbitmq/rabbit.h"

enum { INTERVAL_MS = 5000, STALE_MS = 60000 };

static void send_method(lii_rabbit *r, amqp_method_number_t id, void *method)
{
    r->depth.due_ms = UINT64_MAX;
    lii_rabbit_send(r, LII_RABBIT_DEPTH_CHANNEL, id, method);
}

static void send_check(lii_rabbit *r, amqp_method_number_t id, void *method)
{
    lii_rabbit_send(r, LII_RABBIT_CHECK_CHANNEL, id, method);
}

void lii_rabbit_depth_begin(lii_rabbit *r)
{
    amqp_channel_open_t request = { amqp_empty_bytes };

    r->depth.n = -1;
    r->depth.is_refused = 0;
    send_method(r, AMQP_CHANNEL_OPEN_METHOD, &request);
    if (r->unchecked_queue[0])
        send_check(r, AMQP_CHANNEL_OPEN_METHOD, &request);
}

void lii_rabbit_depth_request(lii_rabbit *r)
{
    amqp_queue_declare_t request = { .queue = amqp_cstring_bytes(r->broker.queue), .passive = 1 };
    amqp_basic_qos_t probe = { 0 };

    if (r->broker.state != LII_BROKER_OPEN || r->depth.due_ms > lii_broker_now_ms(&r->broker))
        return;
    if (r->depth.is_refused)
        send_method(r, AMQP_BASIC_QOS_METHOD, &probe);
    else
        send_method(r, AMQP_QUEUE_DECLARE_METHOD, &request);
}

static void take_refusal(lii_rabbit *r, const amqp_channel_close_t *refusal)
{
    amqp_channel_close_ok_t response = { 0 };
    amqp_channel_open_t reopen = { amqp_empty_bytes };
    char text[400];

    snprintf(text, sizeof text, "the lag is unknown, because the broker refuses a passive queue.declare: %.*s",
             (int)refusal->reply_text.len, (const char *)refusal->reply_text.bytes);
    lii_broker_report(&r->broker, LI_SOURCE_WARNING, text);
    r->depth.n = -1;
    r->depth.is_refused = 1;
    send_method(r, AMQP_CHANNEL_CLOSE_OK_METHOD, &response);
    send_method(r, AMQP_CHANNEL_OPEN_METHOD, &reopen);
}

void lii_rabbit_depth_take(lii_rabbit *r, const amqp_method_t *response)
{
    if (response->id == AMQP_CHANNEL_OPEN_OK_METHOD) {
        r->depth.due_ms = 0;
    } else if (response->id == AMQP_BASIC_QOS_OK_METHOD) {
        r->depth.due_ms = lii_broker_now_ms(&r->broker) + INTERVAL_MS;
    } else if (response->id == AMQP_CHANNEL_CLOSE_METHOD) {
        take_refusal(r, response->decoded);
    } else if (response->id == AMQP_QUEUE_DECLARE_OK_METHOD) {
        const amqp_queue_declare_ok_t *queue = response->decoded;

        r->depth.n = (int64_t)queue->message_count + (int64_t)r->n_out;
        r->depth.read_ms = lii_broker_now_ms(&r->broker);
        r->depth.due_ms = r->depth.read_ms + INTERVAL_MS;
    }
}

void lii_rabbit_depth_take_check(lii_rabbit *r, const amqp_method_t *response)
{
    amqp_queue_declare_t request = { .queue = amqp_cstring_bytes(r->unchecked_queue), .passive = 1 };
    amqp_channel_close_ok_t closed = { 0 };
    char text[700];

    if (response->id == AMQP_CHANNEL_OPEN_OK_METHOD) {
        send_check(r, AMQP_QUEUE_DECLARE_METHOD, &request);
        return;
    }
    if (response->id == AMQP_CHANNEL_CLOSE_METHOD) {
        snprintf(
            text, sizeof text,
            "the dead-letter queue %s does not exist; create it. Until then, messages at their 15th delivery go to %.255s-dead, and other dead letters wait",
            r->unchecked_queue, r->broker.queue);
        if (((const amqp_channel_close_t *)response->decoded)->reply_code == AMQP_NOT_FOUND)
            lii_broker_report(&r->broker, LI_SOURCE_WARNING, text);
        send_check(r, AMQP_CHANNEL_CLOSE_OK_METHOD, &closed);
    }
    r->unchecked_queue[0] = '\0';
}

void lii_rabbit_backlog(void *self, const li_source_lane *lane, li_source_backlog *backlog)
{
    const lii_rabbit *r = self;
    int64_t n_ours = (int64_t)(r->n_out + r->n_back);

    (void)lane;
    if (r->broker.state != LII_BROKER_OPEN || r->depth.n < 0)
        return;
    if (lii_broker_now_ms(&r->broker) < r->depth.read_ms + STALE_MS)
        backlog->n_records = r->depth.n > n_ours ? r->depth.n : n_ours;
}

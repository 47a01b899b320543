/* declare.c - declares a consumer's queues, exchanges and bindings. link.c calls it on each new connection, consumer.c
 * after a pause, and publisher.c when a dead-letter queue is missing. */
#include "connector/rabbitmq/rabbit.h"

typedef int requester(lii_rabbit *r, amqp_method_number_t id, void *method);

/* In AMQP, the number of each of these responses follows that of its request. */
static amqp_rpc_reply_t call(const lii_rabbit *r, amqp_channel_t channel, amqp_method_number_t id, void *method)
{
    amqp_method_number_t responses[] = { id + 1, 0 };

    return amqp_simple_rpc(r->connection, channel, id, responses, method);
}

/* Anybody may see a health check, so it gets one of these texts, and only the log gets the broker's own. */
static void explain_refusal(lii_rabbit *r)
{
    static const struct {
        const char *code, *reason;
        li_status status;
    } refusals[] = {
        { "NOT_FOUND", "the broker refuses a declaration with NOT_FOUND: an exchange or the queue is missing",
          LI_E_NOT_FOUND },
        { "PRECONDITION_FAILED",
          "the broker refuses a declaration with PRECONDITION_FAILED: its settings are invalid, or differ from the existing ones",
          LI_E_INVALID },
        { "ACCESS_REFUSED",
          "the broker refuses a declaration with ACCESS_REFUSED: the login lacks a permission, or the name is reserved",
          LI_E_DENIED },
        { "RESOURCE_LOCKED",
          "the broker refuses a declaration with RESOURCE_LOCKED: the queue is another connection's, or is not exclusive",
          LI_E_BUSY },
    };

    r->reason = "the broker refuses a declaration";
    r->status = LI_E_INVALID;
    for (size_t i = 0; i < sizeof refusals / sizeof refusals[0]; i++) {
        if (strncmp(r->why, refusals[i].code, strlen(refusals[i].code)) != 0)
            continue;
        r->reason = refusals[i].reason;
        r->status = refusals[i].status;
    }
}

static int request_and_wait(lii_rabbit *r, amqp_method_number_t id, void *method)
{
    amqp_rpc_reply_t reply = call(r, LII_RABBIT_CHANNEL, id, method);

    if (lii_rabbit_succeeded(r, reply))
        return 1;
    if (reply.reply_type == AMQP_RESPONSE_SERVER_EXCEPTION)
        explain_refusal(r);
    return 0;
}

static int request_only(lii_rabbit *r, amqp_method_number_t id, void *method)
{
    lii_rabbit_send(r, LII_RABBIT_CHANNEL, id, method);
    return r->broker.state == LII_BROKER_OPEN;
}

static int declare_source(lii_rabbit *r, requester *request)
{
    lii_rabbit_declaration *d = &r->declaration;

    if (d->queue.queue.len > 0 && !request(r, AMQP_QUEUE_DECLARE_METHOD, &d->queue))
        return 0;
    for (size_t i = 0; i < d->n_bindings; i++) {
        lii_rabbit_binding *b = &d->bindings[i];

        if (b->exchange.type.len > 0 && !request(r, AMQP_EXCHANGE_DECLARE_METHOD, &b->exchange))
            return 0;
        if (!request(r, AMQP_QUEUE_BIND_METHOD, &b->bind))
            return 0;
    }
    return 1;
}

/* It asks first, because the broker would refuse the declaration of an existing queue that has other arguments. */
int lii_rabbit_declare_missing(lii_rabbit *r, const char *name)
{
    amqp_queue_declare_t queue = { .queue = amqp_cstring_bytes(name), .passive = 1, .durable = 1 };
    amqp_channel_close_ok_t closed = { 0 };
    amqp_rpc_reply_t reply;
    int is_missing;

    amqp_channel_open(r->connection, LII_RABBIT_CHECK_CHANNEL);
    if (!lii_rabbit_succeeded(r, amqp_get_rpc_reply(r->connection)))
        return 0;
    reply = call(r, LII_RABBIT_CHECK_CHANNEL, AMQP_QUEUE_DECLARE_METHOD, &queue);
    if (reply.reply_type == AMQP_RESPONSE_NORMAL)
        return lii_rabbit_succeeded(r, amqp_channel_close(r->connection, LII_RABBIT_CHECK_CHANNEL, AMQP_REPLY_SUCCESS));
    if (reply.reply_type != AMQP_RESPONSE_SERVER_EXCEPTION || reply.reply.id != AMQP_CHANNEL_CLOSE_METHOD)
        return lii_rabbit_succeeded(r, reply);
    is_missing = ((const amqp_channel_close_t *)reply.reply.decoded)->reply_code == AMQP_NOT_FOUND;
    /* If this fails, so does the next request. */
    amqp_send_method(r->connection, LII_RABBIT_CHECK_CHANNEL, AMQP_CHANNEL_CLOSE_OK_METHOD, &closed);
    queue.passive = 0;
    return !is_missing || request_and_wait(r, AMQP_QUEUE_DECLARE_METHOD, &queue);
}

int lii_rabbit_declare(lii_rabbit *r)
{
    if (r->declaration.dead_letters[0] && !lii_rabbit_declare_missing(r, r->declaration.dead_letters))
        return 0;
    return declare_source(r, request_and_wait);
}

void lii_rabbit_declare_again(lii_rabbit *r)
{
    if (r->declaration.queue.queue.len > 0) /* the queue may have been missing */
        r->depth.is_refused = 0;
    declare_source(r, request_only);
}

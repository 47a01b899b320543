/* amqp.c - RabbitMQ for `make check-brokers`: a quorum queue with a delivery limit and a dead-letter queue.
 * With SINGLE_CONSUMER=1, it is a classic queue with a single active consumer. With USE_TLS=1, mappings use TLS. */
#if __has_include(<rabbitmq-c/amqp.h>)
#include <rabbitmq-c/amqp.h>
#include <rabbitmq-c/tcp_socket.h>
#else
#include <amqp.h>
#include <amqp_tcp_socket.h>
#endif
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <lambdainvoke/amqp.h>

#include "brokers/brokers.h"

enum { FRAME_MOST = 131072, DELIVERY_LIMIT = 2 };

static amqp_connection_state_t open_channel(void)
{
    amqp_connection_state_t c = amqp_new_connection();
    amqp_socket_t *socket = amqp_tcp_socket_new(c);

    if (amqp_socket_open(socket, getenv("RABBITMQ_HOST"), broker_setting("RABBITMQ_PORT", 0)) != AMQP_STATUS_OK ||
        amqp_login(c, "/", 0, FRAME_MOST, 0, AMQP_SASL_METHOD_PLAIN, getenv("RABBITMQ_USER"),
                   getenv("RABBITMQ_PASSWORD"))
                .reply_type != AMQP_RESPONSE_NORMAL ||
        !amqp_channel_open(c, 1)) {
        fputs("life: cannot log in to RabbitMQ\n", stderr);
        exit(1);
    }
    return c;
}

static amqp_table_entry_t text_argument(const char *name, const char *text)
{
    return (amqp_table_entry_t){ amqp_cstring_bytes(name),
                                 { AMQP_FIELD_KIND_UTF8, { .bytes = amqp_cstring_bytes(text) } } };
}

static int create_queues(amqp_connection_state_t c)
{
    amqp_table_entry_t single = { amqp_cstring_bytes("x-single-active-consumer"),
                                  { AMQP_FIELD_KIND_BOOLEAN, { .boolean = 1 } } };
    amqp_table_entry_t quorum[] = {
        text_argument("x-queue-type", "quorum"),
        text_argument("x-dead-letter-exchange", ""),
        text_argument("x-dead-letter-routing-key", "dead"),
        { amqp_cstring_bytes("x-delivery-limit"),
          { AMQP_FIELD_KIND_I32, { .i32 = broker_setting("DELIVERIES", DELIVERY_LIMIT) } } },
    };
    amqp_table_t arguments = { sizeof quorum / sizeof quorum[0], quorum };

    if (broker_setting("SINGLE_CONSUMER", 0))
        arguments = (amqp_table_t){ 1, &single };
    return !amqp_queue_declare(c, 1, amqp_cstring_bytes("dead"), 0, 1, 0, 0, amqp_empty_table) ||
           !amqp_queue_declare(c, 1, amqp_cstring_bytes("orders"), 0, 1, 0, 0, arguments);
}

/* Returns when the broker has confirmed that every message is on disk. */
static int send_records(int first, int end)
{
    amqp_basic_properties_t lasting = { ._flags = AMQP_BASIC_DELIVERY_MODE_FLAG, .delivery_mode = 2 };
    amqp_connection_state_t c = open_channel();
    amqp_bytes_t queue = amqp_cstring_bytes("orders");
    amqp_frame_t frame;
    char text[16];
    uint64_t confirmed = 0;
    int i;

    if (first == 0 && create_queues(c) != 0)
        return 1;
    amqp_confirm_select(c, 1);
    for (i = first; i < end; i++) {
        snprintf(text, sizeof text, "%06d", i);
        if (amqp_basic_publish(c, 1, amqp_empty_bytes, queue, 0, 0, &lasting, amqp_cstring_bytes(text)) !=
            AMQP_STATUS_OK)
            return 1;
    }
    while (confirmed < (uint64_t)(end - first)) {
        const amqp_basic_ack_t *ack;

        if (amqp_simple_wait_frame(c, &frame) != AMQP_STATUS_OK || frame.frame_type != AMQP_FRAME_METHOD ||
            frame.payload.method.id != AMQP_BASIC_ACK_METHOD)
            return 1;
        ack = frame.payload.method.decoded;
        confirmed = ack->multiple ? ack->delivery_tag : confirmed + 1;
    }
    amqp_connection_close(c, AMQP_REPLY_SUCCESS);
    return amqp_destroy_connection(c) != AMQP_STATUS_OK;
}

static int open_queue(const char *queue, li_mapping_spec *spec, li_error *err)
{
    li_amqp_options options = LI_AMQP_OPTIONS_INIT;

    options.host = li_z("localhost");
    options.port = (uint32_t)broker_setting("RABBITMQ_PORT", 0);
    if (broker_setting("USE_TLS", 0)) {
        options.port = (uint32_t)broker_setting("RABBITMQ_TLS_PORT", 0);
        options.ca_file = li_z(getenv("RABBITMQ_CERTIFICATE"));
        options.is_tls = 1;
    }
    options.queue = li_z(queue);
    options.user = li_z(getenv("RABBITMQ_USER"));
    options.password = li_z(getenv("RABBITMQ_PASSWORD"));
    options.broker_arn = spec->source_arn = li_z("arn:aws:mq:us-east-1:000000000000:broker:check:b-1");
    return li_amqp_source_new(&options, &spec->source, err) != LI_OK;
}

static int source(li_mapping_spec *spec, li_error *err)
{
    return open_queue("orders", spec, err);
}

static int dead_letters(li_mapping_spec *spec, li_error *err)
{
    return open_queue("dead", spec, err);
}

static const li_part *locate(char *where, size_t size)
{
    snprintf(where, size, "amqp://%s:%s@127.0.0.1:%s", getenv("RABBITMQ_USER"), getenv("RABBITMQ_PASSWORD"),
             getenv("RABBITMQ_PORT"));
    return li_part_amqp();
}

const broker_kind broker_rabbitmq = { .name = "rabbitmq",
                                      .member = "data",
                                      .is_base64 = 1,
                                      .send = send_records,
                                      .source = source,
                                      .dead_letters = dead_letters,
                                      .locate = locate };

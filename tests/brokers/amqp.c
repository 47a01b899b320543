/* amqp.c - RabbitMQ for `make check-brokers`: one queue, in order, read over TLS. */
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

enum { FRAME_MOST = 131072 };

static int port(const char *name)
{
    const char *text = getenv(name);

    return text ? atoi(text) : 0;
}

/* Returns when the broker has confirmed that every message is on disk. */
static int send_records(int first, int end)
{
    amqp_basic_properties_t lasting = { ._flags = AMQP_BASIC_DELIVERY_MODE_FLAG, .delivery_mode = 2 };
    amqp_connection_state_t c = amqp_new_connection();
    amqp_socket_t *socket = amqp_tcp_socket_new(c);
    amqp_bytes_t queue = amqp_cstring_bytes("orders");
    amqp_frame_t frame;
    char text[16];
    uint64_t confirmed = 0;
    int i;

    if (amqp_socket_open(socket, getenv("RABBITMQ_HOST"), port("RABBITMQ_PORT")) != AMQP_STATUS_OK ||
        amqp_login(c, "/", 0, FRAME_MOST, 0, AMQP_SASL_METHOD_PLAIN, getenv("RABBITMQ_USER"),
                   getenv("RABBITMQ_PASSWORD"))
                .reply_type != AMQP_RESPONSE_NORMAL)
        return 1;
    amqp_channel_open(c, 1);
    amqp_queue_declare(c, 1, queue, 0, 1, 0, 0, amqp_empty_table);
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

static int source(li_mapping_spec *spec, li_error *err)
{
    li_amqp_options options = LI_AMQP_OPTIONS_INIT;

    options.host = li_z("localhost");
    options.port = (uint32_t)port("RABBITMQ_TLS_PORT");
    options.ca_file = li_z(getenv("RABBITMQ_CERTIFICATE"));
    options.is_tls = 1;
    options.queue = li_z("orders");
    options.user = li_z(getenv("RABBITMQ_USER"));
    options.password = li_z(getenv("RABBITMQ_PASSWORD"));
    options.broker_arn = spec->source_arn = li_z("arn:aws:mq:us-east-1:000000000000:broker:check:b-1");
    return li_amqp_source_new(&options, &spec->source, err) != LI_OK;
}

const broker_kind broker_rabbitmq = { "rabbitmq", "data", 1, 0, 0, send_records, source, NULL, 0 };

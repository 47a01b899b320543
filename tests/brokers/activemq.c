/* activemq.c - ActiveMQ for `make check-brokers`: one queue, and the broker's own dead-letter queue. */
#include <proton/connection.h>
#include <proton/delivery.h>
#include <proton/link.h>
#include <proton/message.h>
#include <proton/proactor.h>
#include <proton/sasl.h>
#include <proton/session.h>
#include <proton/transport.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <lambdainvoke/activemq.h>

#include "brokers/brokers.h"

enum { ALL_MS = 60000 };

/* The progress of the sender, as record numbers. */
typedef struct sending {
    pn_message_t *message;
    int end, n_sent, n_stored;
} sending;

static void begin(pn_connection_t *connection)
{
    pn_session_t *session = pn_session(connection);
    pn_link_t *link = pn_sender(session, "out");

    pn_terminus_set_address(pn_link_target(link), "orders");
    pn_connection_set_container(connection, "sender");
    pn_connection_open(connection);
    pn_session_open(session);
    pn_link_open(link);
}

static void send_some(sending *s, pn_link_t *link)
{
    char text[16];

    while (s->n_sent < s->end && pn_link_credit(link) > 0) {
        int len = snprintf(text, sizeof text, "%06d", s->n_sent);

        pn_message_clear(s->message);
        pn_message_set_durable(s->message, true);
        pn_data_put_string(pn_message_body(s->message), pn_bytes((size_t)len, text));
        pn_delivery(link, pn_dtag((const char *)&s->n_sent, sizeof s->n_sent));
        pn_message_send(s->message, link, NULL);
        s->n_sent++;
    }
}

/* 0: it is over. */
static int handle(sending *s, pn_event_t *event)
{
    switch (pn_event_type(event)) {
    case PN_CONNECTION_INIT:
        begin(pn_event_connection(event));
        return 1;
    case PN_LINK_FLOW:
        send_some(s, pn_event_link(event));
        return 1;
    case PN_DELIVERY: /* the broker has it on disk */
        s->n_stored += pn_delivery_remote_state(pn_event_delivery(event)) == PN_ACCEPTED;
        pn_delivery_settle(pn_event_delivery(event));
        send_some(s, pn_event_link(event));
        return s->n_stored < s->end;
    case PN_TRANSPORT_CLOSED:
    case PN_PROACTOR_TIMEOUT:
        return 0;
    default:
        return 1;
    }
}

static int send_records(int first, int end)
{
    pn_proactor_t *proactor = pn_proactor();
    pn_connection_t *connection = pn_connection();
    pn_transport_t *transport = pn_transport();
    sending s = { pn_message(), end, first, first };
    char address[PN_MAX_ADDR];
    int goes_on = 1;

    pn_connection_set_user(connection, getenv("ACTIVEMQ_USER"));
    pn_connection_set_password(connection, getenv("ACTIVEMQ_PASSWORD"));
    pn_sasl_set_allow_insecure_mechs(pn_sasl(transport), true);
    pn_proactor_addr(address, sizeof address, getenv("ACTIVEMQ_HOST"), getenv("ACTIVEMQ_AMQP_PORT"));
    pn_proactor_set_timeout(proactor, ALL_MS);
    pn_proactor_connect2(proactor, connection, transport, address);
    while (goes_on) {
        pn_event_batch_t *events = pn_proactor_wait(proactor);
        pn_event_t *event;

        while (goes_on && (event = pn_event_batch_next(events)) != NULL)
            goes_on = handle(&s, event);
        pn_proactor_done(proactor, events);
    }
    pn_message_free(s.message);
    pn_proactor_free(proactor);
    return s.n_stored != end;
}

static int open_queue(const char *queue, li_mapping_spec *spec, li_error *err)
{
    li_activemq_options options = LI_ACTIVEMQ_OPTIONS_INIT;
    const char *port = getenv("ACTIVEMQ_AMQP_PORT");

    options.host = li_z(getenv("ACTIVEMQ_HOST"));
    options.port = port ? (uint32_t)atoi(port) : 0;
    options.queue = li_z(queue);
    options.user = li_z(getenv("ACTIVEMQ_USER"));
    options.password = li_z(getenv("ACTIVEMQ_PASSWORD"));
    options.broker_arn = spec->source_arn = li_z("arn:aws:mq:us-east-1:000000000000:broker:check:b-2");
    return li_activemq_source_new(&options, &spec->source, err) != LI_OK;
}

static int source(li_mapping_spec *spec, li_error *err)
{
    return open_queue("orders", spec, err);
}

static int dead_letters(li_mapping_spec *spec, li_error *err)
{
    return open_queue("ActiveMQ.DLQ", spec, err);
}

const broker_kind broker_activemq = { .name = "activemq",
                                      .member = "data",
                                      .is_base64 = 1,
                                      .send = send_records,
                                      .source = source,
                                      .dead_letters = dead_letters };

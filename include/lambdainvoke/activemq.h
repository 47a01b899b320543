/* activemq.h - use ActiveMQ queues as event sources, as with Amazon MQ. This is the optional library
 * liblambdainvoke-activemq.
 *
 * A mapping processes one batch at a time, over AMQP 1.0. The messages are acknowledged when the function succeeds.
 * After a failure, the broker delivers them again with redelivered set to true. A partial batch response that names any
 * failure fails the whole batch. In a stored engine or a job queue, the messages that li_batch_each has finished
 * before the failure are acknowledged. The order of messages is not guaranteed.
 *
 * The mapping rejects a message at its seventh failure; this limit is fixed. It also rejects, with a warning, a message
 * that is too large for an event, or is neither text nor bytes. By default, the broker moves a rejected message to
 * ActiveMQ.DLQ if it is persistent, and deletes it otherwise.
 *
 * Each enabled mapping has a thread, which keeps the connection alive while the function runs. */
#ifndef LAMBDAINVOKE_ACTIVEMQ_H
#define LAMBDAINVOKE_ACTIVEMQ_H

#include <lambdainvoke/part.h>
#include <lambdainvoke/source.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct li_activemq_options {
    size_t size;
    li_slice host;                 /* required */
    li_slice queue;                /* the name of the queue, up to 255 bytes; required */
    li_slice user, password;       /* optional */
    li_slice broker_arn;           /* the eventSourceArn of events */
    li_slice ca_file;              /* a PEM file of trusted CA certificates (default: the system's) */
    const li_allocator *allocator; /* borrowed for the source's life; NULL: malloc */
    uint32_t port;                 /* the AMQP 1.0 port (default: 5672) */
    int32_t is_tls;                /* 1: use TLS, and verify the host name in the broker's certificate */
} li_activemq_options;
#define LI_ACTIVEMQ_OPTIONS_INIT \
    { sizeof(li_activemq_options), { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, NULL, 5672u, 0 }
LI_API li_status li_activemq_options_init(li_activemq_options *options, size_t size);

/* Create the event source of a queue, for li_mapping_spec.source. It connects only when its mapping is created and
 * enabled.
 *   options  borrowed for the call
 *   source   receives the source
 * Errors: LI_E_VALIDATION the host, queue or port is invalid; LI_E_NOMEM. Threads: any. Spec: ESM-120..124. */
LI_API li_status li_activemq_source_new(const li_activemq_options *options, li_source *source, li_error *err);

/* Get this library's description, for li_engine_connect. It provides the service "mq". An endpoint is
 * activemq://[USER:PASSWORD@]HOST[:PORT], or amqp+ssl://HOST:PORT as on Amazon MQ. Add ?cacertfile=FILE if the system
 * does not trust the broker's certificate. Mappings that have a broker's ARN and Queues then read from that endpoint.
 * For active/standby brokers, list the hosts with commas; they are tried in order. If the URI has no user, the
 * endpoint's key and secret are the user name and password.
 *
 * With the parameter loginfile=FILE, the login is read from a file, which has one line USER:PASSWORD or the JSON of a
 * secret. If the endpoint has no login, the engine's access provider (sources.h) fetches the mapping's BASIC_AUTH
 * secret. Both are read again after a failed login. */
LI_API const li_part *li_part_activemq(void);

#ifdef __cplusplus
}
#endif
#endif

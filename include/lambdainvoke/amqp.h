/* amqp.h - use RabbitMQ queues as event sources, as with Amazon MQ. This is the optional library liblambdainvoke-amqp.
 *
 * A mapping processes one batch at a time. The messages are acknowledged when the function succeeds. After a failure,
 * they return to the head of the queue together with all messages that were fetched after them, and are delivered again
 * with redelivered set to true. A quorum queue without a delivery limit puts them at its tail instead. A partial batch
 * response that names any failure fails the whole batch. In a stored engine or a job queue, the messages that
 * li_batch_each has finished before the failure are acknowledged.
 *
 * Each failure counts toward a quorum queue's delivery limit, for all messages of the batch. Before RabbitMQ 4.3, it
 * also counts for those that were only fetched. When a mapping stops, the broker may count one delivery of the batch
 * that it has sent ahead. A message that is too large for an event is rejected with a warning, so the queue's
 * dead-letter exchange gets it. A RabbitMQ stream is not supported: nothing is taken from it, and the health check fails.
 *
 * Each enabled mapping or consumer has a thread, which waits for the socket and sends heartbeats, also during a long
 * handler. The heartbeat timeout is 30 seconds, or the broker's if that is shorter. After two or three timeouts, the
 * broker takes back the messages of a process that is dead, frozen or stopped in a debugger. The queue's depth is
 * requested every 5 seconds.
 *
 * A consumer (consume.h) has other rules. It acknowledges each message when that is finished, and holds failed messages
 * unacknowledged, so the broker's consumer_timeout applies to all their attempts together. By default, its prefetch
 * grows with the held messages. Dead letters are published on a second connection, with publisher confirms and without
 * heartbeats. */
#ifndef LAMBDAINVOKE_AMQP_H
#define LAMBDAINVOKE_AMQP_H

#include <lambdainvoke/part.h>
#include <lambdainvoke/source.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct li_amqp_options {
    size_t size;
    li_slice host;                 /* required */
    li_slice queue;                /* the name of an existing queue, up to 255 bytes; required */
    li_slice virtual_host;         /* default: "/" */
    li_slice user, password;       /* default: guest, guest */
    li_slice broker_arn;           /* the eventSourceArn of events */
    li_slice ca_file;              /* a PEM file of trusted CA certificates (default: the system's) */
    const li_allocator *allocator; /* borrowed for the source's life; NULL: malloc */
    uint32_t port;                 /* default 5672 */
    int32_t is_tls;                /* 1: use TLS, and verify the host name in the broker's certificate */
} li_amqp_options;
#define LI_AMQP_OPTIONS_INIT \
    { sizeof(li_amqp_options), { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, NULL, 5672u, 0 }
LI_API li_status li_amqp_options_init(li_amqp_options *options, size_t size);

/* Create the event source of a queue, for li_mapping_spec.source. It connects only when its mapping is created and
 * enabled. li_consume refuses it, and takes li_part_amqp() instead.
 *   options  borrowed for the call
 *   source   receives the source
 * Errors: LI_E_VALIDATION the host, queue or port is invalid; LI_E_NOMEM. Threads: any. Spec: ESM-130..133, 300..302. */
LI_API li_status li_amqp_source_new(const li_amqp_options *options, li_source *source, li_error *err);

/* Get this library's description, for li_engine_connect. It provides the service "mq". An endpoint is
 * amqp://[USER:PASSWORD@]HOST[:PORT][/VIRTUAL_HOST], or amqps://… for TLS. Add ?cacertfile=FILE if the system does not
 * trust the broker's certificate. Mappings that have a broker's ARN and Queues then read from that endpoint. A
 * mapping's VIRTUAL_HOST takes precedence over the endpoint's. Several hosts, separated by commas, are tried in order.
 * If the URI has no user, the endpoint's key and secret are the user name and password.
 *
 * With the parameter loginfile=FILE, the login is read from a file, which has one line USER:PASSWORD or the JSON of a
 * secret. If the endpoint has no login, the engine's access provider (sources.h) fetches the mapping's BASIC_AUTH
 * secret. Both are read again after a failed login.
 *
 * For li_consume, where is such an endpoint, name and dead_letters are queues, and a group is refused. */
LI_API const li_part *li_part_amqp(void);

#ifdef __cplusplus
}
#endif
#endif

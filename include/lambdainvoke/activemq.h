/* activemq.h - let mappings poll queues of ActiveMQ, as those of Amazon MQ do. This is the part liblambdainvoke-activemq.
 *
 * A mapping takes one batch at a time, over AMQP 1.0. Its messages are acknowledged when the function has succeeded. After a failure they go
 * back to the broker and come again, with redelivered true; one that has failed six times goes to the broker's dead-letter queue. Do not rely
 * on the order of messages. Text and bytes messages reach the function, others are acknowledged and left out.
 *
 * The broker wants to hear from its clients while a function runs: each mapping that is enabled has a thread for that. */
#ifndef LAMBDAINVOKE_ACTIVEMQ_H
#define LAMBDAINVOKE_ACTIVEMQ_H

#include <lambdainvoke/part.h>
#include <lambdainvoke/source.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct li_activemq_options {
    size_t size;
    li_slice host;               /* required */
    li_slice queue;              /* up to 255 bytes; required */
    li_slice user, password;     /* empty: none */
    li_slice broker_arn;         /* eventSourceArn of events */
    li_slice ca_file;            /* PEM: who may have signed the broker's certificate; empty: whom the system trusts */
    const li_allocator *allocator; /* borrowed for the source's life; NULL: malloc */
    uint32_t port;               /* of AMQP 1.0; default 5672 */
    int32_t is_tls;              /* 1: encrypted, to a broker whose certificate has the host's name */
} li_activemq_options;
#define LI_ACTIVEMQ_OPTIONS_INIT \
    { sizeof(li_activemq_options), { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, NULL, 5672u, 0 }
LI_API li_status li_activemq_options_init(li_activemq_options *options, size_t size);

/* Make the source of a queue, for li_mapping_spec. Nothing is connected before its mapping is made and enabled.
 *   options  borrowed for the call      source  out
 * Errors: LI_E_VALIDATION host, queue or port; LI_E_NOMEM. Threads: any. Spec: ESM-120..124. Since 0.2. */
LI_API li_status li_activemq_source_new(const li_activemq_options *options, li_source *source, li_error *err);

/* The part, for a host's places of services. Its service is "mq", at activemq://[USER:PASSWORD@]HOST[:PORT], or at amqp+ssl://HOST:PORT as
 * Amazon MQ names it, with ?cacertfile=FILE for certificates that the system does not trust. Mappings of a broker's ARN that say their Queues
 * are then read from there. Several HOST[:PORT], with commas between, are tried in turn: a broker and the one that stands by. Without a user in
 * the URI the endpoint's key and secret are user and password. */
LI_API const li_part *li_part_activemq(void);

#ifdef __cplusplus
}
#endif
#endif

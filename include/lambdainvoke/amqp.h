/* amqp.h - let mappings poll queues of RabbitMQ, as those of Amazon MQ do. This is the part liblambdainvoke-amqp.
 *
 * A mapping takes one batch at a time. Its messages are acknowledged when the function has succeeded; after a failure they go back to the
 * queue with all that was fetched behind them, and come again first, with redelivered true. A quorum queue that has no delivery limit puts them
 * at its end instead. */
#ifndef LAMBDAINVOKE_AMQP_H
#define LAMBDAINVOKE_AMQP_H

#include <lambdainvoke/part.h>
#include <lambdainvoke/source.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct li_amqp_options {
    size_t size;
    li_slice host;               /* required */
    li_slice queue;              /* which is there; up to 255 bytes; required */
    li_slice virtual_host;       /* empty: "/" */
    li_slice user, password;     /* empty: guest, guest */
    li_slice broker_arn;         /* eventSourceArn of events */
    li_slice ca_file;            /* PEM: who may have signed the broker's certificate; empty: whom the system trusts */
    const li_allocator *allocator; /* borrowed for the source's life; NULL: malloc */
    uint32_t port;               /* default 5672 */
    int32_t is_tls;              /* 1: encrypted, to a broker whose certificate has the host's name */
} li_amqp_options;
#define LI_AMQP_OPTIONS_INIT \
    { sizeof(li_amqp_options), { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, NULL, 5672u, 0 }
LI_API li_status li_amqp_options_init(li_amqp_options *options, size_t size);

/* Make the source of a queue, for li_mapping_spec. Nothing is connected before its mapping is made and enabled.
 *   options  borrowed for the call      source  out
 * Errors: LI_E_VALIDATION host, queue or port; LI_E_NOMEM. Threads: any. Spec: ESM-130..133, 300..302. Since 0.2. */
LI_API li_status li_amqp_source_new(const li_amqp_options *options, li_source *source, li_error *err);

/* The part, for a host's places of services. Its service is "mq", at amqp://[USER:PASSWORD@]HOST[:PORT][/VIRTUAL_HOST], or amqps://… with
 * ?cacertfile=FILE for certificates that the system does not trust. Mappings of a broker's ARN that say their Queues are then read from there;
 * their VIRTUAL_HOST goes before that of the place. Several HOST[:PORT], with commas between, are tried in turn. Without a user in the URI the
 * endpoint's key and secret are user and password. */
LI_API const li_part *li_part_amqp(void);

#ifdef __cplusplus
}
#endif
#endif

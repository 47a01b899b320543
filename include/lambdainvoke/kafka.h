/* kafka.h - let mappings poll topics of Kafka: Amazon MSK and clusters of your own. This is the part liblambdainvoke-kafka.
 *
 * A mapping is a member of a consumer group. Its function gets batches, each of one partition, in order; offsets are committed when their
 * records are finished, filtered or given up. A partition that another member takes over is left as soon as its batch has ended.
 * Keys and values go over as they are; those of a mapping with a schema registry are decoded by a function of yours (schema.h).
 * For example:
 *
 *     li_kafka_options options = LI_KAFKA_OPTIONS_INIT;
 *     li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
 *
 *     options.servers = li_z("localhost:9092");
 *     options.topic = li_z("orders");
 *     li_kafka_source_new(&options, &spec.source, &err);
 *     spec.source_arn = li_z("kafka://orders");
 *     spec.position = LI_POSITION_TRIM_HORIZON;
 *     spec.function = li_z("handle");
 *     li_mapping_create(engine, &spec, NULL, &err);
 *
 * librdkafka has threads of its own: a few for each mapping that is enabled. No worker waits for a broker. Of each partition it reads up to
 * 64 MB ahead; for topics with many of them the setting queued.max.messages.kbytes makes that less. */
#ifndef LAMBDAINVOKE_KAFKA_H
#define LAMBDAINVOKE_KAFKA_H

#include <lambdainvoke/part.h>
#include <lambdainvoke/source.h>

#ifdef __cplusplus
extern "C" {
#endif

/* One of a mapping's SourceAccessConfigurations, with the secret that its URI stands for. */
typedef struct li_kafka_access {
    li_slice type;               /* BASIC_AUTH, SASL_SCRAM_256_AUTH, SASL_SCRAM_512_AUTH, CLIENT_CERTIFICATE_TLS_AUTH or
                                    SERVER_ROOT_CA_CERTIFICATE; VPC_… is ignored */
    li_slice secret;             /* JSON: username, password; or certificate, privateKey, privateKeyPassword */
} li_kafka_access;

typedef struct li_kafka_options {
    size_t size;
    li_slice servers;            /* "HOST:PORT,…" to ask for the cluster; required */
    li_slice topic;              /* 1..249 of [a-zA-Z0-9._-]; required */
    li_slice group;              /* id of the consumer group; empty: the mapping's UUID */
    li_slice cluster_arn;        /* of Amazon MSK: events say it; empty: they are those of a self-managed cluster */
    li_slice shown_servers;      /* bootstrapServers in events; empty: servers */
    const li_kafka_access *access; /* n_access of them */
    size_t n_access;
    const char *const *settings; /* librdkafka's own, over all others: name, value, name, value, …, NULL; NULL: none */
    const li_allocator *allocator; /* borrowed for the source's life; NULL: malloc */
    uint64_t leave_ms;           /* how long a batch may still run when its partition goes to another member; default 30000 */
} li_kafka_options;
#define LI_KAFKA_OPTIONS_INIT                                                                                             \
    { sizeof(li_kafka_options), { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, NULL, 0u, NULL, NULL, 30000u }
LI_API li_status li_kafka_options_init(li_kafka_options *options, size_t size);

/* Make the source of a topic, for li_mapping_spec. Nothing is connected before its mapping is made and enabled.
 *   options  borrowed for the call      source  out
 * Errors: LI_E_VALIDATION servers or topic; LI_E_INVALID a setting or secret, in librdkafka's words; LI_E_NOTSUP a type of access;
 *         LI_E_NOMEM. Threads: any. Spec: ESM-140..151, 290..295. Since 0.2. */
LI_API li_status li_kafka_source_new(const li_kafka_options *options, li_source *source, li_error *err);

/* The part, for a host's places of services. Its service is "kafka", at kafka://HOST:PORT,…[?SETTING=VALUE&…] with settings of librdkafka.
 * Mappings that say their Topics are then read from there: those of an Amazon MSK cluster by its ARN; those of a self-managed cluster at
 * the endpoint that has one of their servers, or else at that of the whole service, as an address in a mapping is a name and never called.
 * Users and passwords are the endpoint's key and secret, certificates settings (ssl.ca.location). kafka://TOPIC is a destination, on the
 * first of the clusters. */
LI_API const li_part *li_part_kafka(void);

#ifdef __cplusplus
}
#endif
#endif

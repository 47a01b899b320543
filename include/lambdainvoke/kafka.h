/* kafka.h - use Kafka topics as event sources, on Amazon MSK or a self-managed cluster. This is the optional library
 * liblambdainvoke-kafka.
 *
 * A mapping is a member of a consumer group. Its function receives the records of each partition in order. An offset is
 * committed when its record has been processed, filtered out or discarded. When another member takes over a partition,
 * the mapping releases it as soon as its running batch ends. Keys and values are passed on unchanged, unless the
 * mapping has a schema registry (schema.h). For example:
 *
 *     li_kafka_options options = LI_KAFKA_OPTIONS_INIT;
 *     li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
 *
 *     options.servers = li_z("localhost:9092");
 *     options.topic = li_z("orders");
 *     options.group = li_z("shipping");
 *     li_kafka_source_new(&options, &spec.source, &err);
 *     spec.source_arn = li_z("kafka://orders");
 *     spec.position = LI_POSITION_TRIM_HORIZON;
 *     spec.function = li_z("handle");
 *     li_mapping_create(engine, &spec, NULL, &err);
 *
 * Name a group, because the broker stores the position under that name. The default is the mapping's UUID, which is new
 * at each start unless the engine has a persistent store.
 *
 * A partial batch response names a record as {"itemIdentifier":{"partition":"orders-0","offset":10}}. The on-failure
 * destination kafka://TOPIC writes to the source's cluster, unless the engine already has a destination for it.
 *
 * librdkafka runs a few threads for each enabled mapping, so no worker waits for a broker. All partitions share one
 * budget for prefetched records, with which a backlog takes about 100 MB. The setting queued.max.messages.kbytes
 * changes it. The guide kafka-reference.md has the details.
 *
 * Closing a source waits up to five seconds for its last commit, and leave_ms longer if its group is rebalancing. It
 * then waits up to five seconds to leave the group. After that, a detached thread finishes closing the consumer, which
 * can take session.timeout.ms. That thread also takes over if a request for the lag is still unanswered a second later,
 * and waits for up to socket.timeout.ms. Do not unload this library with dlclose during that time. */
#ifndef LAMBDAINVOKE_KAFKA_H
#define LAMBDAINVOKE_KAFKA_H

#include <lambdainvoke/part.h>
#include <lambdainvoke/source.h>

#ifdef __cplusplus
extern "C" {
#endif

/* One of a mapping's SourceAccessConfigurations, with the value of the secret in place of its URI. */
typedef struct li_kafka_access {
    /* BASIC_AUTH, SASL_SCRAM_256_AUTH, SASL_SCRAM_512_AUTH, CLIENT_CERTIFICATE_TLS_AUTH or SERVER_ROOT_CA_CERTIFICATE;
     * VPC_… is ignored */
    li_slice type;
    li_slice secret; /* JSON: username, password; or certificate, privateKey, privateKeyPassword */
} li_kafka_access;

typedef struct li_kafka_options {
    size_t size;
    li_slice servers;              /* the bootstrap servers, "HOST:PORT,…"; required */
    li_slice topic;                /* 1..249 of [a-zA-Z0-9._-]; required */
    li_slice group;                /* ConsumerGroupId (default: the mapping's UUID) */
    li_slice cluster_arn;          /* the ARN of an Amazon MSK cluster, for events; empty for a self-managed cluster */
    li_slice shown_servers;        /* bootstrapServers in events (default: servers) */
    const li_kafka_access *access; /* SourceAccessConfigurations, an array of n_access */
    size_t n_access;
    const char *const *settings;   /* librdkafka settings, which take precedence: name, value, …, NULL; optional */
    const li_allocator *allocator; /* borrowed for the source's life; NULL: malloc */
    uint64_t leave_ms;             /* how long a batch may go on after its partition is revoked (default: 30000) */
} li_kafka_options;
#define LI_KAFKA_OPTIONS_INIT                                                                                             \
    { sizeof(li_kafka_options), { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, { NULL, 0 }, NULL, 0u, NULL, NULL, 30000u }
LI_API li_status li_kafka_options_init(li_kafka_options *options, size_t size);

/* Create the event source of a topic, for li_mapping_spec.source. It connects only when its mapping is created and
 * enabled.
 *   options  borrowed for the call
 *   source   receives the source
 * Errors: LI_E_VALIDATION the servers or the topic are invalid; LI_E_INVALID a setting or secret is invalid, with
 *         librdkafka's message; LI_E_NOTSUP the type of access is not supported; LI_E_NOMEM. Threads: any. Spec:
 *         ESM-140..151, 290..295. */
LI_API li_status li_kafka_source_new(const li_kafka_options *options, li_source *source, li_error *err);

/* Get this library's description, for li_engine_connect. It provides the service "kafka". An endpoint is
 * kafka://HOST:PORT,…[?SETTING=VALUE&…], with settings of librdkafka. Mappings that have Topics then read from it. An
 * Amazon MSK cluster is matched by its ARN. A self-managed cluster is matched to the endpoint that lists one of its
 * servers, or else to the endpoint of the whole service; the addresses in a mapping are never contacted. If the server
 * list is a single asterisk, the engine's access provider (sources.h) looks up the brokers of each MSK cluster.
 * The values of settings are percent-decoded only if the endpoint has the parameter encoding=percent.
 *
 * The login of a mapping's SourceAccessConfigurations comes from the endpoint if it has one, and otherwise from the
 * access provider. If neither has it, the mapping is refused. An endpoint's login is the parameter loginfile=FILE, or
 * its key and secret, or settings such as sasl.username, ssl.certificate.location and ssl.ca.location. A login file has
 * one line USER:PASSWORD, or the JSON of a secret. Files and secrets are read again after a failed login.
 *
 * IAM authentication is used for the type IAM_AUTH, for an endpoint with sasl.mechanisms=AWS_MSK_IAM, and for a mapping
 * without a secret whose cluster was looked up and offers it. The destination kafka://TOPIC writes to the mapping's
 * cluster, with the mapping's login.
 *
 * li_consume takes such an endpoint as its address, and needs a group. Its assignors are range and roundrobin, as in
 * librdkafka itself. Its name can be a list of up to 1000 topics, such as "orders,refunds", which it reads
 * as one member of the group. */
LI_API const li_part *li_part_kafka(void);

#ifdef __cplusplus
}
#endif
#endif

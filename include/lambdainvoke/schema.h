/* schema.h - decode Kafka keys and values with a schema registry, before filters and functions see them.
 *
 * A mapping of a topic may have a SchemaRegistryConfig. The library does not contact a registry. It calls your decoder
 * for each key and value that SchemaValidationConfigs selects, both for real clusters and for local topics. Without a
 * decoder, such mappings wait, and the API refuses to enable them.
 *
 * The decoder's output replaces the original bytes in the event. It is encoded in base64, and keySchemaMetadata or
 * valueSchemaMetadata is added. A record that cannot be decoded goes to the mapping's on-failure destination, with the
 * condition SCHEMA_NOT_FOUND or DESERIALIZATION_ERROR. Without a destination, it is dropped. In both cases, the
 * following records are not delayed. */
#ifndef LAMBDAINVOKE_SCHEMA_H
#define LAMBDAINVOKE_SCHEMA_H

#include <lambdainvoke/sources.h>

#ifdef __cplusplus
extern "C" {
#endif

/* One key or value to decode. */
typedef struct li_schema_data {
    size_t size;
    /* the mapping's SchemaRegistryConfig: JSON with SchemaRegistryURI, EventRecordFormat, AccessConfigs */
    li_slice registry;
    li_slice data; /* the original bytes */
    const char *source_arn;
    int32_t is_key; /* 1 for a key, 0 for a value */
    int32_t reserved;
    char data_format[16]; /* out: the format of the schema: AVRO, PROTOBUF or JSON */
    char schema_id[64];   /* out */
} li_schema_data;

typedef struct li_schema_decoder {
    size_t size;
    /* Writes the decoded data: JSON, or the original bytes without the schema ID if EventRecordFormat is SOURCE. All of
     * data is borrowed. Return LI_E_NOT_FOUND if the data has no schema, or the registry does not have it. Return
     * LI_E_BUSY while the schema is being fetched, and the record is offered again within 8 seconds. Any other error
     * means that the data does not match its schema.
     * Threads: any, many at once. It must not wait for a server. Required. */
    li_status (*decode)(void *user, li_schema_data *data, const li_writer *out);
    void *user;               /* lives as long as the engine */
    void (*free)(void *user); /* called when the engine is freed; may be NULL */
} li_schema_decoder;

/* Set the engine's decoder, which then stays until the engine is freed.
 * Errors: LI_E_INVALID decode is missing; LI_E_CONFLICT the engine already has a decoder; LI_E_NOMEM.
 * Threads: any. Spec: ESM-246. */
LI_API li_status li_schema_decoder_set(li_engine *engine, const li_schema_decoder *decoder, li_error *err);

/* Get the engine's decoder, or NULL if it has none. Threads: any. */
LI_API const li_schema_decoder *li_schema_decoder_get(li_engine *engine);

#ifdef __cplusplus
}
#endif
#endif

/* schema.h - decode keys and values of Kafka by the schemas of a registry, before filters and functions see them.
 *
 * A mapping of a topic may have a SchemaRegistryConfig. This library speaks to no registry: it asks a function of yours for each key and value
 * that the config's SchemaValidationConfigs name. The same function serves clusters and local logs. Without one such mappings wait, and the API
 * enables none.
 *
 * What the function writes takes the place of the bytes that were sent, in base64 as those are, with keySchemaMetadata and
 * valueSchemaMetadata beside it. A record that cannot be decoded goes to the mapping's on-failure destination by itself, with the condition
 * SCHEMA_NOT_FOUND or DESERIALIZATION_ERROR; without a destination it is dropped. The next one is not kept waiting. */
#ifndef LAMBDAINVOKE_SCHEMA_H
#define LAMBDAINVOKE_SCHEMA_H

#include <lambdainvoke/sources.h>

#ifdef __cplusplus
extern "C" {
#endif

/* A key or a value, and what is said about it. */
typedef struct li_schema_data {
    size_t size;
    li_slice registry;           /* the mapping's SchemaRegistryConfig: JSON with SchemaRegistryURI, EventRecordFormat, AccessConfigs */
    li_slice data;               /* as it was sent */
    const char *source_arn;
    int32_t is_key;              /* 0: it is a value */
    int32_t reserved;
    char data_format[16];        /* out: how its schema is written: AVRO, PROTOBUF or JSON */
    char schema_id[64];          /* out */
} li_schema_data;

typedef struct li_schema_decoder {
    size_t size;
    /* Write what the data mean: JSON, or with the EventRecordFormat SOURCE the data without the id of their schema. All of data is borrowed.
     * LI_E_NOT_FOUND: they have no schema, or one that is in no registry. LI_E_BUSY: not yet, as when the schema is on its way; the records
     * come again within 8 seconds. Any other error: the schema does not fit.
     * Threads: any, many at once; it may not wait for a server. Required. */
    li_status (*decode)(void *user, li_schema_data *data, const li_writer *out);
    void *user;                  /* lives as long as the engine */
    void (*free)(void *user);    /* called when the engine ends; NULL: nobody is */
} li_schema_decoder;

/* Give the engine its decoder, for as long as it lives.
 * Errors: LI_E_MISUSE the kinds of sources.h were added to no engine yet; LI_E_INVALID decode is missing; LI_E_CONFLICT it has one.
 * Threads: any. Spec: ESM-246. Since 0.2. */
LI_API li_status li_schema_decoder_set(li_engine *engine, const li_schema_decoder *decoder, li_error *err);

/* The one that it has; NULL: none. Threads: any. Since 0.2. */
LI_API const li_schema_decoder *li_schema_decoder_get(li_engine *engine);

#ifdef __cplusplus
}
#endif
#endif

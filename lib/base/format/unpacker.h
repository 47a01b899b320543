/* unpacker.h - decodes the members of a record in a JSON event into the slices and headers of a li_batch_record.
 * mapping/records/event.c and the sources of queues use it. The first error stays, so a caller checks once for each record. */
#ifndef LII_BASE_FORMAT_UNPACKER_H
#define LII_BASE_FORMAT_UNPACKER_H

#include <lambdainvoke/batch.h>

#include "base/buf.h"
#include "json/scan.h"

typedef struct lii_unpacker {
    lii_buf bytes;        /* does not move during a record */
    lii_buf headers;      /* of li_record_attribute */
    const char *member;   /* the first invalid one, or NULL */
    const char *expected; /* what that member must be */
} lii_unpacker;

void lii_unpacker_init(lii_unpacker *unpacker, const li_allocator *allocator);
void lii_unpacker_fini(lii_unpacker *unpacker);

/* Begins a record with this many bytes of JSON, which ends the life of earlier slices. */
void lii_unpacker_begin(lii_unpacker *unpacker, size_t len);
/* Sets the record's headers. Errors: LI_E_NOMEM; LI_E_INVALID a member was refused. */
li_status lii_unpacker_end(lii_unpacker *unpacker, li_batch_record *record);
void lii_unpacker_refuse(lii_unpacker *unpacker, const char *member, const char *expected); /* both are static */
void lii_unpacker_add_header(lii_unpacker *unpacker, li_slice name, li_slice type, li_slice value);

/* A member that is missing or null gives the type NONE or an absent slice. One of a wrong type is also refused. */
lii_json_value lii_unpack_member(lii_unpacker *unpacker, lii_json_value object, const char *name, int32_t type);
li_slice lii_unpack_text(lii_unpacker *unpacker, lii_json_value object, const char *name);
li_slice lii_unpack_base64(lii_unpacker *unpacker, lii_json_value object, const char *name);

li_slice lii_unpack_string(lii_unpacker *unpacker, lii_json_value string);
li_slice lii_unpack_byte_array(lii_unpacker *unpacker, lii_json_value array); /* absent if it is anything else */

/* Adds a header for each member of RabbitMQ's "headers" or ActiveMQ's "properties". */
void lii_unpack_broker_headers(lii_unpacker *unpacker, lii_json_value headers);

#endif

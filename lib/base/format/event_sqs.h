/* event_sqs.h - pure: the event that a function gets of messages of an SQS queue, whoever receives them.
 *
 * A source writes the record of each message once, when it has received it: the record's size is exact then, and to encode a batch
 * only joins records. */
#ifndef LII_BASE_FORMAT_EVENT_SQS_H
#define LII_BASE_FORMAT_EVENT_SQS_H

#include <lambdainvoke/destination.h>
#include <lambdainvoke/source.h>

#include "base/buf.h"
#include "base/consumer_ops.h"
#include "base/format/unpacker.h"

/* A message as it was received. All is borrowed. */
typedef struct lii_sqs_message {
    li_slice id, receipt, body;
    const char *sender_id;
    uint64_t sent_ms, first_received_ms, receive_count;
    const li_record_attribute *attributes;   /* the sender's, then those of the queue beyond what stands above */
    size_t n_attributes;
    size_t n_system;
} lii_sqs_message;

/* The record of a message: JSON in the memory of its fetch. */
typedef struct lii_sqs_record {
    const char *json;
    size_t len;
    size_t body_at, body_end;    /* of the member "body" in it, comma included */
    size_t attributes_at, attributes_end; /* of the value of "messageAttributes" */
    size_t sequence_at, sequence_end;     /* of the digits of "SequenceNumber"; 0: it has none */
    uint64_t sent_ms, receive_count;
    const li_allocator *allocator;
} lii_sqs_record;

/* Append the record of a message; its json is for the caller to set, when out does not grow any more. */
void lii_sqs_write(lii_buf *out, const lii_sqs_message *m, const li_source_host *host, lii_sqs_record *r);

/* Adds a header for each member of a record's "messageAttributes". */
void lii_sqs_unpack_attributes(lii_unpacker *unpacker, lii_json_value attributes);

/* ---- methods of sources whose items have a lii_sqs_record first in what internal points to; self is not used */
size_t lii_sqs_encoded_size(void *self, const li_item *item);
li_status lii_sqs_encode(void *self, const li_item *const *items, size_t n, const li_writer *out);
li_status lii_sqs_view(void *self, const li_item *item, const li_writer *metadata, li_slice data[2]);
li_status lii_sqs_read(void *self, const li_item *item, li_batch_record *record, li_record_taker take, void *user);
lii_record_past lii_sqs_recall(const li_item *item);
uint64_t lii_sqs_count_receives(const li_item *item);
extern const li_source_data lii_sqs_data;

#endif

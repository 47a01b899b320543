/* brokers.h - one kind of source for `make check-brokers`: how records are sent to its server, and how they are read.
 *
 * To add a kind: a file here with its broker_kind, a row in life.c, a script NAME.sh that starts the server, and a row
 * in run.py. */
#ifndef TESTS_BROKERS_BROKERS_H
#define TESTS_BROKERS_BROKERS_H

#include <lambdainvoke/lambdainvoke.h>

typedef struct broker_kind {
    const char *name;
    const char *member; /* of a record in the event: what was sent, which is its number in six digits */
    int is_base64;
    int has_limits; /* mappings of it may give up, halve batches and have an on-failure destination */
    int reports;    /* and answer with batchItemFailures; this many kinds of names: 1 by offset */

    /* These functions find the server in the environment variables that its script has written. They return 0 on success. */

    /* Sends the records from `first` up to but not including `end`, in order. If `first` is 0, it creates the queue or
     * stream. For Kafka, an `end` of 0 deletes the topic. */
    int (*send)(int first, int end);
    int (*source)(li_mapping_spec *spec, li_error *err);
    int (*connect)(li_engine *engine, li_error *err); /* before; NULL: nothing to do */
    int has_store; /* the engine keeps how far its mapping has come, beside the ledger */
} broker_kind;

extern const broker_kind broker_kafka, broker_sqs, broker_kinesis, broker_dynamodb, broker_rabbitmq, broker_activemq,
    broker_mongodb;

#endif

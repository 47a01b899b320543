/* brokers.h - one kind of source for `make check-brokers`: how records are sent to its server, and how they are read.
 *
 * To add a kind: a file here with its broker_kind, a row in life.c, a script NAME.sh that starts the server, rows in
 * variants.py, and its name in tests/jobs.mk. */
#ifndef TESTS_BROKERS_BROKERS_H
#define TESTS_BROKERS_BROKERS_H

#include <stdlib.h>

#include <lambdainvoke/lambdainvoke.h>

typedef struct broker_kind {
    const char *name;
    const char *member; /* of a record in the event: what was sent, which is its number in six digits */
    int is_base64;
    const char
        *identifier; /* the member that names a record in a partial batch response; NULL: it takes no such response */
    const char *on_failure; /* the destination of a source with retry limits, or NULL; "ledger:" is a callback */

    /* These functions find the server in the environment variables that its script has written. They return 0 on
     * success. The last four are optional. */

    /* Sends the records from `first` up to but not including `end`, in order. If `first` is 0, it creates the queue or
     * stream, and the one for its dead letters. */
    int (*send)(int first, int end);
    int (*source)(li_mapping_spec *spec, li_error *err);
    int (*dead_letters)(li_mapping_spec *spec, li_error *err); /* the source that has them */
    int (*connect)(li_engine *engine, li_error *err);          /* called before those two */
    int (*command)(const char *name);                          /* runs a command that only this kind has */
    const li_part *(*locate)(char *where, size_t size);        /* for li_consume */
} broker_kind;

extern const broker_kind broker_kafka, broker_sqs, broker_kinesis, broker_dynamodb, broker_rabbitmq, broker_activemq,
    broker_mongodb;

/* Returns the number in an environment variable. */
static inline int broker_setting(const char *name, int otherwise)
{
    const char *text = getenv(name);

    return text ? atoi(text) : otherwise;
}

#endif

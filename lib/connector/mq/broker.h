/* broker.h - what queues of message brokers have in common as event sources, whatever they speak: RabbitMQ's and
 * ActiveMQ's.
 *
 * A queue is one lane, which has one batch at a time. What a connection gave and has no answer about is the broker's
 * again when it breaks: the lane is revoked, and begins anew on the next connection. The protocols are in amqp/ and
 * activemq/, whose sources begin with a lii_broker. */
#ifndef LII_CONNECTOR_MQ_BROKER_H
#define LII_CONNECTOR_MQ_BROKER_H

#include <lambdainvoke/batch.h>
#include <lambdainvoke/part.h>
#include <lambdainvoke/sources.h>

#include "base/buf.h"
#include "base/empty_methods.h"
#include "base/slice.h"
#include "connector/access/access.h"

enum { LII_BROKER_IDLE = 0, LII_BROKER_CONNECTING = 1, LII_BROKER_OPEN = 2, LII_BROKER_LOST = 3 };

/* Where a queue is. */
typedef struct lii_broker_options {
    li_slice host, queue, virtual_host, user, password, arn, ca_file;
    uint32_t port;
    int32_t is_tls;
    li_slice hosts;     /* HOST[:PORT],…, of which one is there at a time; empty: host is all */
    lii_access *access; /* fetches the user and the password; taken if lii_broker_new succeeds. NULL: they are given */
} lii_broker_options;

typedef struct lii_broker {
    li_allocator allocator;
    const li_source_host *host;
    char *address, *queue, *virtual_host, *user, *password, *arn, *ca_file, *hosts;
    lii_access *access;    /* NULL: user and password never change */
    int32_t is_consumer;   /* as in li_source_host */
    int32_t is_fetching;   /* IDLE: it connects when the login has arrived */
    const char *next_host; /* of hosts, where it is written on; at its end the first follows */
    uint32_t usual_port;
    int32_t port, is_tls; /* and address: while no thread connects they are those of the next try */
    int32_t state;        /* LII_BROKER_* */
    uint32_t generation;  /* of the connection: answers mean nothing to another one */
    uint32_t troubles;    /* connections in a row that did not open */
    uint32_t connect_ms;  /* how long a broker may take to let us in */
    uint64_t again_ms;    /* IDLE: not before */
    uint64_t return_ms;   /* what failed goes back then; 0: nothing */
    uint64_t n_given;
    lii_buf scratch;
} lii_broker;

/* ---- broker.c */
/* A struct of so many bytes that begins with a lii_broker; NULL: *status says why not. */
void *lii_broker_new(size_t size, const li_allocator *allocator, const lii_broker_options *options, li_status *status,
                     li_error *err);
void lii_broker_free(lii_broker *b);
uint64_t lii_broker_now_ms(const lii_broker *b);
uint64_t lii_broker_date_ms(const lii_broker *b);
int lii_broker_may_connect(lii_broker *b); /* fetches the login first, if it is not given */
void lii_broker_close(lii_broker *b);      /* before the source is closed */
void lii_broker_opened(lii_broker *b);
/* reason: a StateTransitionReason; NULL: none */
void lii_broker_failed(lii_broker *b, li_status status, const char *reason, const char *why);
void lii_broker_lost(lii_broker *b); /* an open connection has ended */
/* Reports an incident of the queue, with the broker's host and port. LI_SOURCE_SKIPPED counts one message. */
void lii_broker_report(const lii_broker *b, int32_t incident, const char *why);
void lii_broker_stopped(const lii_broker *b, int was_lost);

/* Members of the table; self begins with a lii_broker. */
li_status lii_broker_open(void *self, const li_source_host *host, li_error *err);
li_status lii_broker_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n);
size_t lii_broker_encoded_size(void *self, const li_item *item);
li_status lii_broker_view(void *self, const li_item *item, const li_writer *out, li_slice data[2]);
extern const li_source_data lii_broker_data;
extern const li_source_traits lii_broker_traits;
#define LII_BROKER_METHODS                                                                                                        \
    .size = sizeof(li_source_ops), .version = 1, .caps = LI_SOURCE_REVOKES | LI_SOURCE_OWN_POSITION | LI_SOURCE_DATES,     \
    .start = lii_start_nothing, .encoded_size = lii_broker_encoded_size, .data = &lii_broker_data,      \
    .view = lii_broker_view, .traits = &lii_broker_traits

/* ---- message.c: an object each in the event, whose data are in base64 behind all else that it has */
typedef struct lii_message_span { /* where a JSON value is in the text */
    size_t at, end;
} lii_message_span;

typedef struct lii_message { /* li_item.internal begins with it */
    lii_buf text;            /* {"messageID":…,"priority":4 and no more */
    lii_buf body;
    lii_message_span id, headers;
    uint64_t sent_ms; /* 0: unknown */
    uint64_t arrival_ms;
    uint32_t generation;
    char identifier[36];
} lii_message;

void lii_message_init(lii_message *message, const li_allocator *allocator);
void lii_message_fini(lii_message *message);
void lii_message_give(lii_message *message, lii_broker *b, li_item *item);
/* Does the work of li_source_ops.read, and passes properties on to take. */
li_status lii_message_read(const lii_message *message, li_batch_record *record, li_slice properties,
                           li_record_taker take, void *user);
/* What scratch has, the messages, tail. */
li_status lii_messages_write(lii_buf *scratch, const li_item *const *items, size_t n, const char *tail,
                             const li_writer *out);

/* The shortest decimal that reads back, as Java writes it, in any locale: 1.0, 1000000.0, 1.0E7, NaN; its length. */
enum { LII_BROKER_NUMBER = 40 };
size_t lii_broker_number(double value, int is_float, char out[LII_BROKER_NUMBER]);

/* ---- endpoint.c: URIs of brokers,
 * SCHEME://[USER[:PASSWORD]@]HOST[:PORT][,HOST…][/VIRTUAL_HOST][?cacertfile=FILE&loginfile=FILE] */
typedef struct lii_broker_scheme {
    const char *name; /* "amqps"; NULL: the last */
    uint32_t port;
    int32_t is_tls;
} lii_broker_scheme;

typedef li_status lii_broker_make(const li_allocator *allocator, const lii_broker_options *options, li_source *source,
                                  li_error *err);

typedef li_status lii_broker_add(li_engine *engine, const li_source_finder *finder, li_error *err);

/* Take the first of HOST[:PORT],… off the list; port stays as it is where none is said. 0: it is written otherwise */
enum { LII_BROKER_HOST = 300 };
int lii_broker_take_host(li_slice *hosts, char host[LII_BROKER_HOST], uint32_t *port);

/* li_part.connect: mappings whose queue is at one of these endpoints get what make makes. Each part takes the endpoints
 * whose scheme is one of its own. add is li_source_finder_add, of a library above this one. LI_E_INVALID: an endpoint
 * is no part's, or written otherwise */
li_status lii_broker_connect(li_engine *engine, const li_endpoint *endpoints, size_t n, const lii_broker_scheme *ours,
                             lii_broker_make *make, lii_broker_add *add, li_error *err);

/* Creates the source of one queue, for li_part.open_consumer. uri may be NULL, and ours has two schemes. The source's
 * ARN is SCHEME://HOSTS/VIRTUAL_HOST#QUEUE. Errors: LI_E_INVALID the URI; those of make. */
li_status lii_broker_open_uri(const char *uri, const char *queue, const lii_broker_scheme *ours, lii_broker_make *make,
                              li_source *source, li_error *err);

#endif

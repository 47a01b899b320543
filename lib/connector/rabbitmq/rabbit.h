/* rabbit.h - a queue of RabbitMQ as event source: what its files share.
 *
 * A thread connects (link.c). From then on, it only sends heartbeats, and wakes the mapping when the socket is readable.
 * All other calls of librabbitmq are in the mapping's turn, which reads without waiting. The broker sends at most one
 * batch of unacknowledged messages, so the next batch waits there. consumer.c has the different rules of li_consume. */
#ifndef LII_CONNECTOR_RABBITMQ_RABBIT_H
#define LII_CONNECTOR_RABBITMQ_RABBIT_H

#include <pthread.h>
#include <stdatomic.h>

/* librabbitmq 0.12 moved its headers, and warns about the old names. */
#if __has_include(<rabbitmq-c/amqp.h>)
#include <rabbitmq-c/amqp.h>
#include <rabbitmq-c/ssl_socket.h>
#include <rabbitmq-c/tcp_socket.h>
#else
#include <amqp.h>
#include <amqp_ssl_socket.h>
#include <amqp_tcp_socket.h>
#endif

#include <lambdainvoke/amqp.h>
#include <lambdainvoke/consume.h>

#include "base/consumer_ops.h"
#include "base/owed.h"
#include "connector/mq/broker.h"

enum { LII_RABBIT_BACK_MS = 3000 }; /* what was given back is waited for as long as it comes, and no longer than this */

/* A quorum queue of RabbitMQ 4 deletes a message after 20 redeliveries. A consumer's message is overdue from this
 * delivery on, which leaves a few more for the attempts to move it. */
enum { LII_RABBIT_OVERDUE_DELIVERY = 15 };

/* The broker closes the channel of a request that it refuses, so each passive queue.declare has a channel of its own. */
enum { LII_RABBIT_CHANNEL = 1, LII_RABBIT_DEPTH_CHANNEL = 2, LII_RABBIT_CHECK_CHANNEL = 3 };

/* Where a property is in a message's envelope. */
typedef struct lii_rabbit_property {
    uint16_t at;
    uint8_t len;
    uint8_t is_present;
} lii_rabbit_property;

typedef struct lii_rabbit_message {
    lii_message event; /* first: "{"basicProperties":{…},"redelivered":…" */
    struct lii_rabbit_message *next;
    uint64_t tag;
    size_t body_size;  /* as announced */
    size_t n_received; /* bytes of the body */
    int32_t is_again;
    uint8_t n_deliveries;  /* before this one; it stops at 255 */
    uint32_t subscription; /* the number of the one that delivered it; 0: that was canceled already */
    lii_buf envelope;      /* the exchange, the routing key, three properties, and all in AMQP's encoding */
    size_t exchange_len, routing_key_len, properties_at;
    lii_rabbit_property reply_to, correlation_id, content_type;
} lii_rabbit_message;

/* One basic.consume. */
typedef struct lii_rabbit_subscription {
    char tag[64];
    uint32_t number; /* from 1; 0: there is none */
    uint32_t prefetch;
    size_t n_fetched;   /* its messages that the mapping has fetched and has not settled */
    size_t n_unsettled; /* those, and the ones that wait for a fetch */
} lii_rabbit_subscription;

enum { LII_RABBIT_EXTRAS = 12 };

typedef struct lii_rabbit_binding {
    amqp_exchange_declare_t exchange; /* without a type, it is not declared */
    amqp_queue_bind_t bind;
} lii_rabbit_binding;

/* The requests that a consumer makes before it subscribes. Their texts are in the pool. */
typedef struct lii_rabbit_declaration {
    amqp_pool_t pool;
    amqp_queue_declare_t queue; /* without a name, it is not declared */
    lii_rabbit_binding *bindings;
    size_t n_bindings;
    char dead_letters[256]; /* a queue to declare if it is missing, or "" */
} lii_rabbit_declaration;

typedef struct lii_rabbit {
    lii_broker broker; /* first */
    amqp_connection_state_t connection;
    pthread_mutex_t io_lock;  /* for each call on an open connection, because librabbitmq is not thread-safe */
    uint32_t n_subscriptions; /* so far */
    lii_owed owed;            /* any frame, while a request of depth.c is in flight */
    int32_t needs_probe;      /* the broker has not been reached since a connection failed */
    int32_t is_probe;         /* this connection only logs in, for the health check */
    int32_t status;           /* what the thread has come to: a li_status */
    const char *reason;       /* a StateTransitionReason; NULL: none */
    char why[256];
    int32_t has_logged_in;
    pthread_t thread;
    _Atomic int is_done;    /* the thread has set status */
    _Atomic int is_closing; /* nobody waits for it any more */
    _Atomic int fd;         /* a duplicate of the socket, because librabbitmq closes its own after an error; or -1 */
    int32_t has_thread;
    pthread_mutex_t lock; /* for is_watched, and for setting is_closing */
    pthread_cond_t changed;
    int32_t is_watched;                          /* the thread is to post an event when the socket is readable */
    lii_rabbit_message *first, **last;           /* whole ones */
    lii_rabbit_message *overdue, **last_overdue; /* whole ones of a consumer, which are fetched first */
    size_t n_overdue;
    int32_t is_held;               /* its consumer is paused or stopping, so a fetch subscribes no further */
    int32_t moves_overdue;         /* the part has opened it for a consumer */
    lii_rabbit_message **gap;      /* n_back > 0: in front of what crossed them on the line */
    size_t n_out;                  /* that the broker waits for an answer about */
    size_t n_fetched;              /* those of them that the mapping has */
    size_t unfetched_bytes;        /* of the whole ones' bodies */
    lii_rabbit_message *last_kept; /* the whole one that the mapping has returned last, or NULL */
    size_t n_back;                 /* that were given back and are to come again, before anything else is given */
    uint64_t back_ms;              /* and until when they are waited for */
    lii_rabbit_message *half;      /* the one that is arriving */
    uint64_t last_tag;
    uint64_t settled_tag; /* it and all before it have their answer */
    lii_buf failed_tags;  /* uint64_t: the failed messages that are to be requeued, in their order */
    uint64_t untried_tag; /* the highest tag of the others that are to be requeued, or 0 */
    struct {
        int64_t n;        /* ready messages and our unacknowledged ones; -1: unknown */
        uint64_t read_ms; /* when the broker reported them */
        uint64_t due_ms;  /* of the next request; UINT64_MAX: one is in flight */
        int32_t is_refused;
    } depth;
    lii_rabbit_subscription subscription;
    struct {
        lii_rabbit_subscription all[LII_RABBIT_EXTRAS];
        uint64_t since_ms; /* when this connection got its first; 0: it has not */
        uint32_t wanted;   /* the prefetch of all subscriptions together, as of the last fetch */
        int32_t n;
        int32_t are_served; /* one has had a message, so the queue has no single active consumer */
    } extras;               /* of a consumer that needs more prefetch */
    struct {
        size_t capacity;     /* the most messages that the mapping has lately wanted at once */
        size_t peak;         /* in this period, the most that it has had and wanted together */
        size_t average_size; /* of recent bodies */
        uint64_t period_end_ms;
        size_t rate;      /* the most messages that it has lately fetched in one sample */
        size_t peak_rate; /* the same in this period */
        uint64_t sample_end_ms;
        uint64_t n_given; /* before this sample */
    } demand;             /* of a consumer */
    size_t held_most;     /* by a consumer, with its prefetch; 0: no limit */
    struct {
        uint32_t parallel, prefetch, batch_size; /* 0: it is not set */
        int32_t is_in_order;
        size_t memory_bytes;
    } options; /* of a consumer */
    lii_rabbit_declaration declaration;
    int32_t is_paused;
    int32_t is_canceled;       /* the pause has ended the subscriptions */
    int32_t has_new_acks;      /* since the last basic.qos, whose response shows that the broker has read them */
    uint32_t n_qos;            /* of those requests that await their response */
    char unchecked_queue[256]; /* a consumer's dead-letter queue, until the broker has said whether it exists */
} lii_rabbit;

static inline uint8_t lii_rabbit_is_overdue(uint8_t n_earlier_deliveries)
{
    return n_earlier_deliveries + 1 >= LII_RABBIT_OVERDUE_DELIVERY;
}

/* ---- source.c */
extern const lii_broker_scheme lii_rabbit_schemes[];
lii_broker_make lii_rabbit_make;
void lii_rabbit_free(void *self);
/* Returns NULL if it has been canceled. */
lii_rabbit_subscription *lii_rabbit_subscription_of(lii_rabbit *r, const lii_rabbit_message *message);

/* ---- consumer.c */
li_status lii_rabbit_consumer_open(li_engine *engine, li_part_consumer *consumer, li_error *err);
uint32_t lii_rabbit_consumer_prefetch(lii_rabbit *r, const li_fetch *fetch); /* for a new connection */
void lii_rabbit_cancel_surplus(lii_rabbit *r);
void lii_rabbit_cancel_extras(lii_rabbit *r);
void lii_rabbit_consumer_prepare(lii_rabbit *r, const li_fetch *fetch); /* before each fetch from an open connection */
void lii_rabbit_consumer_return(lii_rabbit *r, lii_rabbit_message *message);
void lii_rabbit_follow_pause(lii_rabbit *r);
int lii_rabbit_shrink_prefetch(lii_rabbit *r); /* returns 1 if a new connection must apply it */

/* ---- declaration.c */
li_status lii_rabbit_declaration_read(lii_rabbit *r, const li_consume_options *options, li_error *err);

/* ---- declare.c */
int lii_rabbit_declare(lii_rabbit *r);                            /* blocks, and fails like lii_rabbit_log_in */
int lii_rabbit_declare_missing(lii_rabbit *r, const char *queue); /* likewise */
void lii_rabbit_declare_again(lii_rabbit *r);                     /* does not wait; a refusal loses the connection */

/* ---- publisher.c. link is an unopened source of the dead-letter queue. It is taken, also after LI_E_NOMEM. spare_queue
 * is NAME-dead, which gets the overdue messages that the link's queue does not take. */
li_status lii_rabbit_publisher_new(lii_rabbit *link, const char *spare_queue, li_destination *destination);

/* ---- letter.c. The result points into the record and the pool. user is the publisher's. Returns NULL if memory runs
 * out. */
amqp_basic_properties_t *lii_rabbit_letter_properties(const li_record *record, const char *user, amqp_pool_t *pool);
int lii_rabbit_letter_is_overdue(const li_record *record);

/* ---- link.c */
/* Blocks until r->connection has its first channel. heartbeat_s is the longest timeout to negotiate, or 0 for no
 * heartbeats. After a failure, this function and the next return 0, and set status, reason and why. */
int lii_rabbit_log_in(lii_rabbit *r, int heartbeat_s);
int lii_rabbit_succeeded(lii_rabbit *r, amqp_rpc_reply_t reply);
amqp_table_t lii_rabbit_subscription_arguments(void); /* of each basic.consume */
void lii_rabbit_connect(lii_rabbit *r, int is_probe);
void lii_rabbit_connected(lii_rabbit *r); /* looks whether it is, and says so */
void lii_rabbit_close(lii_rabbit *r);
void lii_rabbit_read(lii_rabbit *r);              /* what has arrived; the connection may turn out to be lost */
void lii_rabbit_watch(lii_rabbit *r);             /* LI_SOURCE_READY is posted once, when more has arrived */
void lii_rabbit_check(lii_rabbit *r, int status); /* an error of librabbitmq loses the connection */
/* Does nothing unless the connection is open. A failure loses it. */
void lii_rabbit_send(lii_rabbit *r, amqp_channel_t channel, amqp_method_number_t id, void *method);
void lii_rabbit_reject(lii_rabbit *r, uint64_t tag); /* for the queue's dead-letter exchange */
void lii_rabbit_drop(lii_rabbit *r, lii_rabbit_message *message);
void lii_rabbit_drop_all(lii_rabbit *r); /* that wait here, except for the overdue ones */
void lii_rabbit_add_overdue(lii_rabbit *r, lii_rabbit_message *message);
lii_rabbit_message *lii_rabbit_take_overdue(lii_rabbit *r); /* there must be one */

/* ---- depth.c */
void lii_rabbit_depth_begin(lii_rabbit *r);
void lii_rabbit_depth_request(lii_rabbit *r); /* if a request is due */
void lii_rabbit_depth_take(lii_rabbit *r, const amqp_method_t *response);
void lii_rabbit_depth_take_check(lii_rabbit *r, const amqp_method_t *response); /* about unchecked_queue */
void lii_rabbit_backlog(void *self, const li_source_lane *lane, li_source_backlog *backlog);

/* ---- message.c */
void lii_rabbit_write(lii_rabbit_message *message, const amqp_basic_properties_t *properties, int is_again);
uint8_t lii_rabbit_count_redeliveries(const amqp_basic_properties_t *properties); /* of a redelivered message */
void lii_rabbit_keep_properties(lii_rabbit_message *message, const amqp_basic_properties_t *properties,
                                amqp_bytes_t encoded);
void lii_rabbit_name(const li_item *item, char text[LII_RECORD_NAME_SIZE]);

#endif

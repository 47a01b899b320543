/* rabbit.h - a queue of RabbitMQ as event source: what its files share.
 *
 * librabbitmq has no threads. A thread connects and ends (link.c); from then on the mapping's turn reads what has
 * arrived, without waiting, and looks again after some milliseconds. The broker sends no more than a batch without
 * acknowledgement, so the next batch waits there. */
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

#include "connector/mq/broker.h"

enum { LII_RABBIT_BACK_MS = 3000 }; /* what was given back is waited for as long as it comes, and no longer than this */

typedef struct lii_rabbit_message {
    lii_message event; /* first: "{"basicProperties":{…},"redelivered":…" */
    struct lii_rabbit_message *next;
    uint64_t tag;
    size_t body_size; /* as announced */
    int32_t is_again, reserved;
} lii_rabbit_message;

typedef struct lii_rabbit {
    lii_broker broker; /* first */
    amqp_connection_state_t connection;
    uint32_t prefetch;
    int32_t status;     /* what the thread has come to: a li_status */
    const char *reason; /* a StateTransitionReason; NULL: none */
    char why[200];
    pthread_t thread;
    _Atomic int is_done;    /* the thread's last word */
    _Atomic int is_closing; /* nobody waits for it any more */
    _Atomic int fd;         /* of the line, once there is one */
    int32_t reserved;
    lii_rabbit_message *first, **last; /* whole ones */
    lii_rabbit_message **gap;          /* n_back > 0: in front of what crossed them on the line */
    size_t n_out;                      /* that the broker waits for an answer about */
    size_t n_back;                     /* that were given back and are to come again, before anything else is given */
    uint64_t back_ms;                  /* and until when they are waited for */
    lii_rabbit_message *half;          /* the one that is arriving */
    uint64_t last_tag;
    uint64_t settled_tag; /* it and all before it have their answer */
    uint64_t failed_tag;  /* the last one that is to go back */
    uint64_t look_ms;     /* how long until the next look */
} lii_rabbit;

/* ---- link.c */
void lii_rabbit_connect(lii_rabbit *r);
void lii_rabbit_connected(lii_rabbit *r); /* looks whether it is, and says so */
void lii_rabbit_close(lii_rabbit *r);
void lii_rabbit_read(lii_rabbit *r); /* what has arrived; the connection may turn out to be lost */
void lii_rabbit_drop(lii_rabbit *r, lii_rabbit_message *message);
void lii_rabbit_drop_all(lii_rabbit *r); /* that wait here */

/* ---- message.c */
void lii_rabbit_write(lii_rabbit_message *message, const amqp_basic_properties_t *properties, int is_again);

#endif

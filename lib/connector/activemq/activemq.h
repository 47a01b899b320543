/* activemq.h - a queue of ActiveMQ as event source: what its files share.
 *
 * A thread has the connection, from its first word to its last (link.c). Nobody else touches what is qpid-proton's.
 * What it receives it puts down in `shared`, and there it finds what the mapping's turn wants: how many messages, and
 * what became of those that it has (source.c). */
#ifndef LII_CONNECTOR_ACTIVEMQ_ACTIVEMQ_H
#define LII_CONNECTOR_ACTIVEMQ_ACTIVEMQ_H

#include <proton/delivery.h>
#include <proton/message.h>
#include <proton/proactor.h>
#include <pthread.h>

#include <lambdainvoke/activemq.h>

#include "connector/mq/broker.h"

typedef struct lii_activemq_message {
    lii_message event; /* first; empty until it was read */
    struct lii_activemq_message *next;
    pn_delivery_t *delivery; /* the thread's: others only name it */
    uint32_t n_failed;       /* deliveries before this one */
    size_t len;
    char *bytes; /* as they came; NULL: it was read */
} lii_activemq_message;

/* What becomes of a message. */
typedef struct lii_activemq_answer {
    pn_delivery_t *delivery;
    uint64_t state; /* PN_ACCEPTED, _RELEASED, _MODIFIED: it has failed, or _REJECTED: a dead letter */
} lii_activemq_answer;

typedef struct lii_activemq {
    lii_broker broker; /* first; this and what follows are the turn's */
    lii_buf returned;  /* lii_activemq_answer: to go back, in the order in which they came */
    pn_message_t *reader;

    /* the thread's */
    pthread_t thread;
    pn_proactor_t *proactor;
    pn_connection_t *connection;
    pn_link_t *link;
    size_t largest; /* message */
    int has_news;
    int has_unsent_releases; /* the current batch of events has released messages */

    struct {
        pthread_mutex_t lock;
        lii_activemq_message *first, *last;
        size_t n;
        size_t wanted;    /* as many are to be here, or on their way */
        lii_buf answers;  /* lii_activemq_answer */
        lii_buf returned; /* the same; is_returning: they go back with all that is here */
        int is_returning;
        int is_live; /* there is a connection that can be woken */
        int is_open;
        int is_closing;
        int has_ended;
        li_status status;   /* why */
        const char *reason; /* a StateTransitionReason; NULL: none */
        char why[200];
    } shared;
} lii_activemq;

/* ---- link.c: called by the turn */
void lii_activemq_connect(lii_activemq *a);
void lii_activemq_close(lii_activemq *a);             /* the broker has all answers before it */
void lii_activemq_wake_locked(const lii_activemq *a); /* shared has something for the thread */
void lii_activemq_drop(lii_activemq_message *message);

/* ---- message.c: pure. LI_E_NOTSUP: neither text nor bytes */
li_status lii_activemq_write(lii_message *event, pn_message_t *message, const char *queue);
li_status lii_activemq_read(lii_message *event, pn_message_t *reader, const char *bytes, size_t len, const char *queue);

#endif

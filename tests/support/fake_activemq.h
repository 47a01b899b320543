/* fake_activemq.h - a broker of one queue that speaks AMQP 1.0 as ActiveMQ does, on a port of its own, and refuses or
 * goes away when told. */
#ifndef TESTS_SUPPORT_FAKE_ACTIVEMQ_H
#define TESTS_SUPPORT_FAKE_ACTIVEMQ_H

#include <proton/connection.h>
#include <proton/delivery.h>
#include <proton/link.h>
#include <proton/listener.h>
#include <proton/message.h>
#include <proton/netaddr.h>
#include <proton/proactor.h>
#include <proton/sasl.h>
#include <proton/session.h>
#include <proton/ssl.h>
#include <proton/transport.h>

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FAKE_WAITS = 0, FAKE_OUT = 1, FAKE_DONE = 2, FAKE_DEAD = 3, FAKE_MOST = 20000 };

typedef struct fake_message {
    char text[48];
    int state; /* FAKE_* */
    int n_failed;
} fake_message;

typedef struct fake_broker {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    pthread_t thread;
    pn_proactor_t *proactor;
    pn_connection_t *connection; /* the one there is; NULL: none */
    pn_link_t *link;
    const char *refuses;           /* the condition with which the next connections end; NULL: none */
    const char *certificate, *key; /* files: connections are encrypted; NULL: they are not */
    int port;
    int n_opened; /* connections */
    int credit;   /* as of the last flow event; Proton's own count includes frames whose events are still to come */
    int is_going; /* the next wake ends the connection */
    int n_messages, n_done, n_dead;
    fake_message *messages;
    void (*decorate)(pn_message_t *message, int index); /* changes a message before it is sent; may be NULL */
} fake_broker;

static inline void fake_send(fake_broker *b, pn_link_t *link, int i)
{
    pn_message_t *m = pn_message();
    pn_atom_t id = { .type = PN_ULONG, .u.as_ulong = (uint64_t)i };

    pn_message_set_id(m, id);
    pn_message_set_delivery_count(m, (uint32_t)b->messages[i].n_failed);
    pn_message_set_creation_time(m, 1598827811958);
    if (strcmp(b->messages[i].text, "(a map)") == 0)
        pn_data_put_map(pn_message_body(m));
    else
        pn_data_put_string(pn_message_body(m), pn_bytes(strlen(b->messages[i].text), b->messages[i].text));
    if (b->decorate)
        b->decorate(m, i);
    pn_delivery(link, pn_dtag((const char *)&i, sizeof i));
    pn_message_send(m, link, NULL);
    pn_message_free(m);
    b->messages[i].state = FAKE_OUT;
    b->credit--;
}

static inline void fake_deliver_locked(fake_broker *b)
{
    int i;

    for (i = 0; b->link && i < b->n_messages && b->credit > 0 && pn_link_credit(b->link) > 0; i++)
        if (b->messages[i].state == FAKE_WAITS)
            fake_send(b, b->link, i);
    if (b->link && b->credit > 0 && pn_link_get_drain(b->link)) {
        pn_link_drained(b->link);
        b->credit = 0;
    }
}

/* A real broker would use credit that comes before a release for later messages. This one ignores such credit, so a
 * client that sends the two in the wrong order gets nothing. */
static inline void fake_take_credit_locked(fake_broker *b, pn_link_t *link)
{
    for (pn_delivery_t *d = pn_unsettled_head(link); d; d = pn_unsettled_next(d))
        if (pn_delivery_remote_state(d) == PN_RELEASED)
            return;
    b->credit = pn_link_credit(link);
}

/* A message's number is its tag. */
static inline void fake_take_answer_locked(fake_broker *b, pn_delivery_t *d)
{
    uint64_t how = pn_delivery_remote_state(d);
    fake_message *m;
    int i;

    memcpy(&i, pn_delivery_tag(d).start, sizeof i);
    m = &b->messages[i];
    if (!pn_delivery_settled(d))
        return;
    m->state = how == PN_ACCEPTED ? FAKE_DONE : how == PN_REJECTED ? FAKE_DEAD : FAKE_WAITS;
    m->n_failed += how == PN_MODIFIED;
    b->n_done += how == PN_ACCEPTED;
    b->n_dead += how == PN_REJECTED;
    pn_delivery_settle(d);
    pthread_cond_broadcast(&b->changed);
}

/* What was not answered waits again. */
static inline void fake_gone_locked(fake_broker *b, const pn_connection_t *connection)
{
    int i;

    if (connection != b->connection)
        return;
    b->connection = NULL;
    b->link = NULL;
    for (i = 0; i < b->n_messages; i++)
        if (b->messages[i].state == FAKE_OUT) {
            b->messages[i].state = FAKE_WAITS;
            b->messages[i].n_failed++;
        }
}

static inline void fake_open_locked(fake_broker *b, pn_connection_t *connection)
{
    pn_connection_set_container(connection, "fake");
    pn_connection_open(connection);
    if (b->refuses) {
        pn_condition_set_name(pn_connection_condition(connection), b->refuses);
        pn_condition_set_description(pn_connection_condition(connection), "User name or password is invalid.");
        pn_connection_close(connection);
    }
    b->n_opened++;
    pthread_cond_broadcast(&b->changed);
}

static inline void fake_link_locked(fake_broker *b, pn_link_t *link)
{
    pn_terminus_copy(pn_link_source(link), pn_link_remote_source(link));
    pn_link_open(link);
    b->connection = pn_session_connection(pn_link_session(link));
    b->link = link;
    b->credit = 0;
}

static inline void fake_accept_locked(const fake_broker *b, pn_listener_t *listener)
{
    pn_transport_t *transport = pn_transport();
    pn_ssl_domain_t *domain;

    pn_transport_set_server(transport);
    pn_transport_require_auth(transport, false);
    pn_sasl_allowed_mechs(pn_sasl(transport), "ANONYMOUS");
    if (b->certificate) {
        domain = pn_ssl_domain(PN_SSL_MODE_SERVER);
        ck_assert_int_eq(pn_ssl_domain_set_credentials(domain, b->certificate, b->key, NULL), 0);
        ck_assert_int_eq(pn_ssl_init(pn_ssl(transport), domain, NULL), 0);
        pn_ssl_domain_free(domain);
    }
    pn_listener_accept2(listener, NULL, transport);
}

/* 0: the broker ends. */
static inline int fake_handle_locked(fake_broker *b, pn_event_t *event)
{
    char host[64], port[12];

    switch (pn_event_type(event)) {
    case PN_LISTENER_OPEN:
        pn_netaddr_host_port(pn_listener_addr(pn_event_listener(event)), host, sizeof host, port, sizeof port);
        b->port = atoi(port);
        return 1;
    case PN_LISTENER_ACCEPT:
        fake_accept_locked(b, pn_event_listener(event));
        return 1;
    case PN_CONNECTION_REMOTE_OPEN:
        fake_open_locked(b, pn_event_connection(event));
        return 1;
    case PN_SESSION_REMOTE_OPEN:
        if (!b->refuses)
            pn_session_open(pn_event_session(event));
        return 1;
    case PN_LINK_REMOTE_OPEN:
        if (!b->refuses)
            fake_link_locked(b, pn_event_link(event));
        return 1;
    case PN_LINK_FLOW:
        fake_take_credit_locked(b, pn_event_link(event));
        fake_deliver_locked(b);
        return 1;
    case PN_DELIVERY:
        fake_take_answer_locked(b, pn_event_delivery(event));
        fake_deliver_locked(b);
        return 1;
    case PN_CONNECTION_WAKE:
        if (b->is_going && b->connection)
            pn_transport_close_tail(pn_connection_transport(b->connection));
        else
            fake_deliver_locked(b);
        b->is_going = 0;
        return 1;
    case PN_CONNECTION_REMOTE_CLOSE:
        fake_gone_locked(b, pn_event_connection(event));
        pn_connection_close(pn_event_connection(event));
        return 1;
    case PN_TRANSPORT_CLOSED:
        fake_gone_locked(b, pn_event_connection(event));
        return 1;
    case PN_PROACTOR_INTERRUPT:
        return 0;
    default:
        return 1;
    }
}

static inline void *fake_thread(void *user)
{
    fake_broker *b = user;
    int goes_on = 1;

    while (goes_on) {
        pn_event_batch_t *events = pn_proactor_wait(b->proactor);
        pn_event_t *event;

        pthread_mutex_lock(&b->lock);
        while ((event = pn_event_batch_next(events)) != NULL)
            goes_on &= fake_handle_locked(b, event);
        pthread_cond_broadcast(&b->changed);
        pthread_mutex_unlock(&b->lock);
        pn_proactor_done(b->proactor, events);
    }
    return NULL;
}

/* ---- for tests */

static inline void fake_broker_new(fake_broker *b)
{
    memset(b, 0, sizeof *b);
    pthread_mutex_init(&b->lock, NULL);
    pthread_cond_init(&b->changed, NULL);
    b->messages = calloc(FAKE_MOST, sizeof *b->messages);
    b->proactor = pn_proactor();
    pn_proactor_listen(b->proactor, pn_listener(), "127.0.0.1:0", 16);
    ck_assert_int_eq(pthread_create(&b->thread, NULL, fake_thread, b), 0);
    pthread_mutex_lock(&b->lock);
    while (b->port == 0)
        pthread_cond_wait(&b->changed, &b->lock);
    pthread_mutex_unlock(&b->lock);
}

static inline void fake_broker_free(fake_broker *b)
{
    pn_proactor_interrupt(b->proactor);
    pthread_join(b->thread, NULL);
    pn_proactor_free(b->proactor);
    free(b->messages);
}

static inline void fake_put(fake_broker *b, const char *text)
{
    pthread_mutex_lock(&b->lock);
    ck_assert_int_lt(b->n_messages, FAKE_MOST);
    snprintf(b->messages[b->n_messages++].text, sizeof b->messages[0].text, "%s", text);
    if (b->connection)
        pn_connection_wake(b->connection);
    pthread_mutex_unlock(&b->lock);
}

/* Until a number of it is at least so much. */
static inline void fake_wait(fake_broker *b, const int *number, int least)
{
    pthread_mutex_lock(&b->lock);
    while (*number < least)
        pthread_cond_wait(&b->changed, &b->lock);
    pthread_mutex_unlock(&b->lock);
}

/* The connection breaks, as when the broker is killed. */
static inline void fake_break(fake_broker *b)
{
    pthread_mutex_lock(&b->lock);
    b->is_going = 1;
    if (b->connection)
        pn_connection_wake(b->connection);
    pthread_mutex_unlock(&b->lock);
}

#endif

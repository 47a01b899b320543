/* link.c - the thread of a connection: what the broker says, and what it is told. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include <proton/connection.h>
#include <proton/link.h>
#include <proton/sasl.h>
#include <proton/session.h>
#include <proton/ssl.h>
#include <proton/transport.h>

#include "base/os.h"
#include "connector/activemq/activemq.h"

enum { GOOD_BYE_MS = 1000, SILENCE_MS = 60000, MESSAGE_MOST = 134217728, AHEAD_BYTES = 67108864, USUAL = 65536 };

/* ---- how it ends */

static void note(lii_activemq *a, li_status status, const char *reason, const char *why)
{
    pthread_mutex_lock(&a->shared.lock);
    if (a->shared.status == LI_OK && !a->shared.is_closing) {
        a->shared.status = status;
        a->shared.reason = reason;
        snprintf(a->shared.why, sizeof a->shared.why, "%s", why ? why : "the broker has closed the connection");
    }
    pthread_mutex_unlock(&a->shared.lock);
}

static void note_condition(lii_activemq *a, pn_condition_t *c)
{
    const char *name = "";
    const char *why = NULL;

    if (pn_condition_is_set(c)) {
        name = pn_condition_get_name(c);
        why = pn_condition_get_description(c);
    }
    if (strcmp(name, "amqp:unauthorized-access") == 0 || (why && strstr(why, "SSL")))
        note(a, LI_E_DENIED, "EVENT_SOURCE_AUTHN_ERROR", why);
    else if (strcmp(name, "amqp:not-allowed") == 0)
        note(a, LI_E_DENIED, "EVENT_SOURCE_AUTHZ_ERROR", why);
    else if (strcmp(name, "amqp:not-found") == 0)
        note(a, LI_E_NOT_FOUND, "ESM_CONFIG_NOT_VALID", why);
    else
        note(a, LI_E_IO, NULL, why);
}

/* ---- how it begins */

static int use_tls_domain(const lii_activemq *a, pn_transport_t *transport, pn_ssl_domain_t *domain)
{
    if (a->broker.ca_file[0] && pn_ssl_domain_set_trusted_ca_db(domain, a->broker.ca_file) != 0)
        return -1;
    if (pn_ssl_domain_set_peer_authentication(domain, PN_SSL_VERIFY_PEER_NAME, NULL) != 0)
        return -1;
    if (pn_ssl_init(pn_ssl(transport), domain, NULL) != 0)
        return -1;
    if (pn_ssl_set_peer_hostname(pn_ssl(transport), a->broker.address) != 0)
        return -1;
    return 0;
}

static int set_tls(const lii_activemq *a, pn_transport_t *transport)
{
    pn_ssl_domain_t *domain = pn_ssl_domain(PN_SSL_MODE_CLIENT);
    int result;

    if (!domain)
        return -1;
    result = use_tls_domain(a, transport, domain);
    pn_ssl_domain_free(domain);
    return result;
}

/* A broker refuses a name that it still has a connection of, as that of a host that has lost its power. The consumer's
 * is the mapping's. */
static void name_connection(const lii_activemq *a)
{
    char name[80];

    snprintf(name, sizeof name, "%.40s-%lx-%" PRIx64, a->broker.host->uuid, (long)getpid(),
             lii_broker_now_ms(&a->broker));
    pn_connection_set_container(a->connection, name);
}

static int begin(lii_activemq *a)
{
    pn_transport_t *transport = pn_transport();
    char port[12];
    char *address = malloc(strlen(a->broker.address) + sizeof port + 1);
    int is_allocated;
    int is_wanted;

    a->proactor = pn_proactor();
    a->connection = pn_connection();
    is_allocated = address && transport && a->proactor && a->connection;
    if (!is_allocated || (a->broker.is_tls && set_tls(a, transport) != 0)) {
        if (a->broker.is_tls)
            note(a, LI_E_INVALID, "ESM_CONFIG_NOT_VALID", "cannot read the certificates in ca_file");
        else
            note(a, LI_E_NOMEM, "ESM_CONFIG_NOT_VALID", "out of memory");
        if (transport)
            pn_transport_free(transport);
        if (a->connection)
            pn_connection_free(a->connection);
        free(address);
        return 0;
    }
    if (a->broker.user[0]) {
        pn_connection_set_user(a->connection, a->broker.user);
        pn_connection_set_password(a->connection, a->broker.password);
    }
    pn_sasl_allowed_mechs(pn_sasl(transport), a->broker.user[0] ? "PLAIN" : "ANONYMOUS");
    pn_sasl_set_allow_insecure_mechs(pn_sasl(transport), !a->broker.is_tls);
    pn_transport_set_idle_timeout(transport, SILENCE_MS);
    name_connection(a);
    pn_connection_set_hostname(a->connection, a->broker.address);
    snprintf(port, sizeof port, "%d", a->broker.port);
    pn_proactor_addr(address, strlen(a->broker.address) + sizeof port + 1, a->broker.address, port);
    pn_proactor_set_timeout(a->proactor, a->broker.connect_ms);
    pn_proactor_connect2(a->proactor, a->connection, transport, address);
    free(address);
    pthread_mutex_lock(&a->shared.lock);
    is_wanted = !a->shared.is_closing;
    a->shared.is_live = is_wanted;
    pthread_mutex_unlock(&a->shared.lock);
    return is_wanted;
}

static void open_all(lii_activemq *a)
{
    pn_session_t *session = pn_session(a->connection);

    a->link = pn_receiver(session, a->broker.host->uuid);
    pn_terminus_set_address(pn_link_source(a->link), a->broker.queue);
    pn_link_set_snd_settle_mode(a->link, PN_SND_UNSETTLED);
    pn_connection_open(a->connection);
    pn_session_open(session);
    pn_link_open(a->link);
}

/* ---- messages */

void lii_activemq_drop(lii_activemq_message *m)
{
    if (!m->bytes)
        lii_message_fini(&m->event);
    free(m->bytes);
    free(m);
}

/* 0: the connection cannot go on. */
static int take_delivery(lii_activemq *a, pn_delivery_t *d)
{
    size_t size = pn_delivery_pending(d);
    lii_activemq_message *m;

    if (size > MESSAGE_MOST) {
        note(a, LI_E_TOO_LARGE, "a message is too large",
             "PROBLEM: A message of more than 128 MB blocks the queue; remove it");
        return 0;
    }
    if (!pn_delivery_readable(d) || pn_delivery_partial(d))
        return 1;
    m = calloc(1, sizeof *m);
    if (m)
        m->bytes = malloc(size + 1);
    if (!m || !m->bytes || pn_link_recv(a->link, m->bytes, size) != (ssize_t)size) {
        free(m ? m->bytes : NULL);
        free(m);
        return 0;
    }
    pn_link_advance(a->link);
    m->delivery = d;
    m->len = size;
    m->event.generation = a->broker.generation;
    m->event.arrival_ms = lii_broker_date_ms(&a->broker);
    if (size > a->largest)
        a->largest = size;
    a->has_news = 1;
    pthread_mutex_lock(&a->shared.lock);
    if (a->shared.last)
        a->shared.last->next = m;
    else
        a->shared.first = m;
    a->shared.last = m;
    a->shared.n++;
    pthread_mutex_unlock(&a->shared.lock);
    return 1;
}

static void answer(pn_delivery_t *delivery, uint64_t state)
{
    if (state == PN_MODIFIED)
        pn_disposition_set_failed(pn_delivery_local(delivery), true);
    pn_delivery_update(delivery, state);
    pn_delivery_settle(delivery);
}

static void answer_all(lii_buf *answers)
{
    const lii_activemq_answer *all = (const lii_activemq_answer *)(const void *)answers->data;
    size_t i;

    for (i = 0; i < answers->len / sizeof *all; i++)
        answer(all[i].delivery, all[i].state);
    lii_buf_clear(answers);
}

/* Releases the failed messages, and all that were sent after them, in their order. The link's credit is drained first,
 * because the broker would otherwise send later messages in between. */
static void give_back_locked(lii_activemq *a)
{
    lii_activemq_message *m;

    if (pn_link_credit(a->link) > 0) {
        if (!pn_link_get_drain(a->link))
            pn_link_drain(a->link, 0);
        return;
    }
    pn_link_set_drain(a->link, false);
    answer_all(&a->shared.returned);
    while ((m = a->shared.first) != NULL) {
        a->shared.first = m->next;
        answer(m->delivery, PN_RELEASED);
        lii_activemq_drop(m);
    }
    a->shared.last = NULL;
    a->shared.n = 0;
    a->shared.is_returning = 0;
    a->has_unsent_releases = 1;
}

/* Proton writes new credit before the dispositions of the same batch of events, which would let later messages overtake
 * the released ones. So credit is granted only in the next batch. */
static void resume_after_releases(lii_activemq *a)
{
    a->has_unsent_releases = 0;
    pthread_mutex_lock(&a->shared.lock);
    lii_activemq_wake_locked(a);
    pthread_mutex_unlock(&a->shared.lock);
}

/* As many as are wanted, and no more than fit into memory if they are as large as the largest so far. */
static void ask_for_more_locked(const lii_activemq *a)
{
    size_t most = AHEAD_BYTES / a->largest + 1;
    size_t wanted = a->shared.wanted < most ? a->shared.wanted : most;
    size_t coming = a->shared.n + (size_t)pn_link_credit(a->link);

    if (wanted > coming)
        pn_link_flow(a->link, (int)(wanted - coming));
}

static void work(lii_activemq *a)
{
    pthread_mutex_lock(&a->shared.lock);
    answer_all(&a->shared.answers);
    if (a->shared.is_returning)
        give_back_locked(a);
    else if (a->shared.is_open && !a->shared.is_closing && !a->has_unsent_releases)
        ask_for_more_locked(a);
    if (a->shared.is_closing) {
        pn_connection_close(a->connection);
        pn_proactor_set_timeout(a->proactor, GOOD_BYE_MS);
    }
    pthread_mutex_unlock(&a->shared.lock);
}

/* ---- events; 0: the connection is over */

static int opened(lii_activemq *a)
{
    if (!pn_terminus_get_address(pn_link_remote_source(a->link)))
        return 1; /* it is refused: why comes with the next event */
    pn_proactor_cancel_timeout(a->proactor);
    pthread_mutex_lock(&a->shared.lock);
    a->shared.is_open = 1;
    pthread_mutex_unlock(&a->shared.lock);
    a->has_news = 1;
    work(a);
    return 1;
}

static int refused(lii_activemq *a, pn_condition_t *why)
{
    note_condition(a, why);
    pn_connection_close(a->connection);
    pn_proactor_set_timeout(a->proactor, GOOD_BYE_MS);
    return 1;
}

static int is_closing_early(lii_activemq *a)
{
    int is_early;

    pthread_mutex_lock(&a->shared.lock);
    is_early = a->shared.is_closing && !a->shared.is_open;
    pthread_mutex_unlock(&a->shared.lock);
    return is_early;
}

static int handle(lii_activemq *a, pn_event_t *event)
{
    switch (pn_event_type(event)) {
    case PN_CONNECTION_INIT:
        open_all(a);
        return 1;
    case PN_LINK_REMOTE_OPEN:
        return opened(a);
    case PN_DELIVERY:
        return take_delivery(a, pn_event_delivery(event));
    case PN_CONNECTION_WAKE:
        if (is_closing_early(a))
            return 0;
        work(a);
        return 1;
    case PN_LINK_FLOW:
        work(a);
        return 1;
    case PN_LINK_REMOTE_DETACH:
    case PN_LINK_REMOTE_CLOSE:
        return refused(a, pn_link_remote_condition(a->link));
    case PN_SESSION_REMOTE_CLOSE:
        return refused(a, pn_session_remote_condition(pn_event_session(event)));
    case PN_CONNECTION_REMOTE_CLOSE:
        return refused(a, pn_connection_remote_condition(a->connection));
    case PN_TRANSPORT_ERROR:
        note_condition(a, pn_transport_condition(pn_event_transport(event)));
        return 1;
    case PN_PROACTOR_TIMEOUT:
        note(a, LI_E_TIMEOUT, NULL, "the broker does not respond");
        return 0;
    case PN_TRANSPORT_CLOSED:
        return 0;
    default:
        return 1;
    }
}

static void *link_thread(void *user)
{
    lii_activemq *a = user;
    int goes_on = begin(a);

    while (goes_on) {
        pn_event_batch_t *events = pn_proactor_wait(a->proactor);
        pn_event_t *event;

        while (goes_on && (event = pn_event_batch_next(events)) != NULL)
            goes_on = handle(a, event);
        if (!goes_on) { /* from here on nobody wakes it */
            pthread_mutex_lock(&a->shared.lock);
            a->shared.is_live = 0;
            pthread_mutex_unlock(&a->shared.lock);
        }
        pn_proactor_done(a->proactor, events);
        if (a->has_unsent_releases)
            resume_after_releases(a);
        if (a->has_news)
            a->broker.host->post_event(a->broker.host->host, LI_SOURCE_READY, NULL, 0);
        a->has_news = 0;
    }
    if (a->proactor)
        pn_proactor_free(a->proactor);
    note(a, LI_E_IO, NULL, NULL);
    pthread_mutex_lock(&a->shared.lock);
    a->shared.has_ended = 1;
    pthread_mutex_unlock(&a->shared.lock);
    a->broker.host->post_event(a->broker.host->host, LI_SOURCE_READY, NULL, 0);
    return NULL;
}

/* ---- the turn */

void lii_activemq_wake_locked(const lii_activemq *a)
{
    if (a->shared.is_live)
        pn_connection_wake(a->connection);
}

void lii_activemq_connect(lii_activemq *a)
{
    a->broker.generation++;
    a->broker.return_ms = 0;
    a->largest = USUAL;
    lii_buf_clear(&a->returned);
    a->shared.wanted = 0;
    a->shared.is_returning = a->shared.is_live = a->shared.is_open = a->shared.is_closing = a->shared.has_ended = 0;
    a->shared.status = LI_OK;
    if (lii_spawn(&a->thread, link_thread, a) == 0)
        a->broker.state = LII_BROKER_CONNECTING;
}

void lii_activemq_close(lii_activemq *a)
{
    lii_activemq_message *m;

    if (a->broker.state != LII_BROKER_IDLE) {
        pthread_mutex_lock(&a->shared.lock);
        a->shared.is_closing = 1;
        lii_activemq_wake_locked(a);
        pthread_mutex_unlock(&a->shared.lock);
        pthread_join(a->thread, NULL);
    }
    while ((m = a->shared.first) != NULL) {
        a->shared.first = m->next;
        lii_activemq_drop(m);
    }
    a->shared.last = NULL;
    a->shared.n = 0;
    lii_buf_clear(&a->shared.answers);
    lii_buf_clear(&a->shared.returned);
    a->broker.state = LII_BROKER_IDLE;
}

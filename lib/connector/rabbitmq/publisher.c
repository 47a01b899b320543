/* publisher.c - the destination of a consumer's dead letters, which consumer.c creates.
 *
 * It has its own thread and connection from the first letter on, because a broker with a resource alarm stops reading
 * from a connection that publishes. Letters are confirmed one by one, so that a refused letter does not fail others.
 *
 * The link is a source that never subscribes, and the publisher is its host. That gives it the source's login file,
 * list of hosts, backoff and redacted messages. */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/error.h"
#include "base/os.h"
#include "connector/rabbitmq/rabbit.h"

enum { QUEUED_MS = 10000, WRITE_MS = 10000, CONFIRM_S = 10, CLOSE_S = 1, POOL_BYTES = 4096 };

typedef struct letter {
    struct letter *next;
    const li_record *record;
    li_destination_done done;
    void *user;
    uint64_t until_ms; /* it fails if its turn comes later */
} letter;

typedef struct publisher {
    lii_rabbit *link;
    li_source_host host;
    char spare_queue[256];
    /* link->lock protects these three, and the closing of link->fd. */
    letter *first, **last;
    int is_busy;
    /* The rest belongs to the thread. */
    uint64_t n_published; /* on this connection, which makes it the last letter's tag */
    int is_awaited;       /* the last letter is not confirmed yet */
    int is_blocked;
    li_status status; /* of the last letter or connection attempt */
    char why[800];
    const char *queue; /* to which the last letter was published */
} publisher;

/* ---- the link's host */

static uint64_t real_now_ms(void *self)
{
    (void)self;
    return lii_os_now_ns() / 1000000;
}

static void set_result(publisher *p, li_status status, const char *why)
{
    p->status = status;
    snprintf(p->why, sizeof p->why, "%s", why ? why : li_strerror(status));
}

static void take_state(void *self, li_status status, const char *reason, const char *text)
{
    (void)reason;
    set_result(self, status, text);
}

/* ---- the connection */

static void disconnect(publisher *p)
{
    lii_rabbit *r = p->link;

    if (r->connection)
        amqp_destroy_connection(r->connection);
    r->connection = NULL;
    r->broker.state = LII_BROKER_IDLE;
    pthread_mutex_lock(&r->lock);
    if (atomic_load(&r->fd) >= 0)
        close(atomic_exchange(&r->fd, -1));
    pthread_mutex_unlock(&r->lock);
    p->n_published = 0;
    p->is_awaited = p->is_blocked = 0;
}

static void fail_link(publisher *p)
{
    lii_broker_failed(&p->link->broker, p->link->status, NULL, p->link->why);
    disconnect(p);
}

static void fail_with(publisher *p, int error)
{
    lii_rabbit_succeeded(p->link,
                         (amqp_rpc_reply_t){ .reply_type = AMQP_RESPONSE_LIBRARY_EXCEPTION, .library_error = error });
    fail_link(p);
}

/* librabbitmq has no timeout for writing. */
static int set_up_channel(lii_rabbit *r)
{
    unsigned timeout_ms = WRITE_MS;

    setsockopt(atomic_load(&r->fd), IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, sizeof timeout_ms);
    amqp_confirm_select(r->connection, LII_RABBIT_CHANNEL);
    return lii_rabbit_succeeded(r, amqp_get_rpc_reply(r->connection));
}

/* It has no heartbeats, because nothing serves it between letters. It holds no messages that others could need. */
static void connect_link(publisher *p)
{
    lii_rabbit *r = p->link;

    r->connection = amqp_new_connection();
    if (!r->connection)
        set_result(p, LI_E_NOMEM, NULL);
    else if (lii_rabbit_log_in(r, 0) && set_up_channel(r))
        lii_broker_opened(&r->broker);
    else
        fail_link(p);
}

/* A returned letter is acknowledged too, after its basic.return. */
static void take_method(publisher *p, const amqp_method_t *method)
{
    switch (method->id) {
    case AMQP_BASIC_ACK_METHOD:
        if (((const amqp_basic_ack_t *)method->decoded)->delivery_tag == p->n_published)
            p->is_awaited = 0;
        break;
    case AMQP_BASIC_NACK_METHOD:
        p->is_awaited = 0;
        set_result(p, LI_E_FULL, "the broker has refused the dead letter; its queue is full or unavailable");
        break;
    case AMQP_BASIC_RETURN_METHOD:
        set_result(p, LI_E_NOT_FOUND, "the broker has returned the dead letter (NO_ROUTE); create its queue");
        break;
    case AMQP_CONNECTION_BLOCKED_METHOD:
    case AMQP_CONNECTION_UNBLOCKED_METHOD:
        p->is_blocked = method->id == AMQP_CONNECTION_BLOCKED_METHOD;
        break;
    case AMQP_CHANNEL_CLOSE_METHOD:
    case AMQP_CONNECTION_CLOSE_METHOD:
        lii_rabbit_succeeded(p->link,
                             (amqp_rpc_reply_t){ .reply_type = AMQP_RESPONSE_SERVER_EXCEPTION, .reply = *method });
        fail_link(p);
        break;
    default:
        break;
    }
}

/* Returns 0 after the timeout, or without a connection. */
static int read_frame(publisher *p, int timeout_s)
{
    struct timeval timeout = { timeout_s, 0 };
    amqp_frame_t frame;
    int error;

    if (!p->link->connection)
        return 0;
    amqp_maybe_release_buffers(p->link->connection);
    error = amqp_simple_wait_frame_noblock(p->link->connection, &frame, &timeout);
    if (error == AMQP_STATUS_TIMEOUT)
        return 0;
    if (error != AMQP_STATUS_OK)
        fail_with(p, error);
    else if (frame.frame_type == AMQP_FRAME_METHOD)
        take_method(p, &frame.payload.method);
    return 1;
}

/* ---- the thread */

static void note_blocked(publisher *p)
{
    set_result(p, LI_E_BUSY, "the broker blocks publishers, because it is low on memory or disk space");
}

/* A blocked connection stays open. The broker will still read its letter, so each new one would add a duplicate. */
static void await_confirmation(publisher *p)
{
    while (p->is_awaited && read_frame(p, CONFIRM_S))
        continue;
    if (p->is_awaited && p->is_blocked)
        note_blocked(p);
    else if (p->is_awaited)
        fail_with(p, AMQP_STATUS_TIMEOUT);
}

static int write_letter(const lii_rabbit *r, const char *queue, const li_record *record)
{
    amqp_bytes_t body = { record->body.len, (void *)(uintptr_t)record->body.ptr };
    const amqp_basic_properties_t *properties;
    int error = AMQP_STATUS_NO_MEMORY;
    int is_mandatory = 1;
    amqp_pool_t pool;

    init_amqp_pool(&pool, POOL_BYTES);
    properties = lii_rabbit_letter_properties(record, r->broker.user[0] ? r->broker.user : "guest", &pool);
    if (properties)
        error = amqp_basic_publish(r->connection, LII_RABBIT_CHANNEL, amqp_empty_bytes, amqp_cstring_bytes(queue),
                                   is_mandatory, 0, properties, body);
    empty_amqp_pool(&pool);
    return error;
}

static void publish_once(publisher *p, const char *queue, const li_record *record)
{
    int error;

    p->status = LI_OK;
    p->queue = queue;
    p->is_awaited = 1;
    p->n_published++;
    error = write_letter(p->link, queue, record);
    if (error == AMQP_STATUS_OK)
        await_confirmation(p);
    else
        fail_with(p, error);
}

/* Declares the queue if it is missing and the consumer may do that. The letter then follows at once, because the
 * process may not live until its next attempt. */
static void publish_to(publisher *p, const char *queue, const li_record *record)
{
    int may_declare = queue == p->spare_queue || p->link->declaration.dead_letters[0];

    publish_once(p, queue, record);
    if (p->status != LI_E_NOT_FOUND || !p->link->connection || !may_declare)
        return;
    if (lii_rabbit_declare_missing(p->link, queue))
        publish_once(p, queue, record);
    else
        fail_link(p);
}

static int needs_spare_queue(const publisher *p, const li_record *record)
{
    int is_refused = p->link->connection && (p->status == LI_E_NOT_FOUND || p->status == LI_E_FULL);
    int has_tried_spare = strcmp(p->link->broker.queue, p->spare_queue) == 0 && p->link->declaration.dead_letters[0];

    return is_refused && !has_tried_spare && lii_rabbit_letter_is_overdue(record);
}

/* During the backoff after a failed connection attempt, that failure is the result of each letter. A connection that
 * was lost is opened again at once. */
static void publish(publisher *p, const li_record *record)
{
    lii_broker *broker = &p->link->broker;

    while (read_frame(p, 0))
        broker->again_ms = 0;
    if (lii_broker_may_connect(broker))
        connect_link(p);
    if (broker->state != LII_BROKER_OPEN)
        return;
    if (p->is_blocked) {
        note_blocked(p);
        return;
    }
    publish_to(p, broker->queue, record);
    if (needs_spare_queue(p, record))
        publish_to(p, p->spare_queue, record);
    broker->again_ms = 0;
}

/* After a success, the record's error names the queue, as lii_consumer_ops.count_overdue requires. */
static void finish_letter(const publisher *p, letter *l, li_status status, const char *why)
{
    if (l->record->error)
        snprintf(l->record->error, l->record->error_size, "%s", status == LI_OK ? p->queue : why);
    l->done(l->user, status);
    lii_free(&p->link->broker.allocator, l);
}

/* An overdue message may not get another turn, so it waits for as long as the broker confirms the letters before it. */
static int has_waited_too_long(publisher *p, const letter *l)
{
    if (real_now_ms(p) < l->until_ms)
        return 0;
    return p->status != LI_OK || !lii_rabbit_letter_is_overdue(l->record);
}

static void send_letter(publisher *p, letter *l)
{
    if (atomic_load(&p->link->is_closing)) {
        finish_letter(p, l, LI_E_CLOSED, "the consumer has stopped");
        return;
    }
    if (!has_waited_too_long(p, l))
        publish(p, l->record);
    else if (p->status == LI_OK)
        set_result(p, LI_E_BUSY, "dead letters arrive faster than the broker confirms them");
    finish_letter(p, l, p->status, p->why);
}

/* Returns NULL when the publisher is being freed and has no letter left. */
static letter *next_letter(publisher *p)
{
    lii_rabbit *r = p->link;
    letter *l;

    pthread_mutex_lock(&r->lock);
    p->is_busy = 0;
    while (!p->first && !atomic_load(&r->is_closing))
        pthread_cond_wait(&r->changed, &r->lock);
    l = p->first;
    if (l)
        p->first = l->next;
    if (!p->first)
        p->last = &p->first;
    p->is_busy = l != NULL;
    pthread_mutex_unlock(&r->lock);
    return l;
}

static void *publisher_main(void *self)
{
    struct timeval timeout = { CLOSE_S, 0 };
    publisher *p = self;
    letter *l;

    while ((l = next_letter(p)) != NULL)
        send_letter(p, l);
    if (p->link->connection && !p->is_blocked) {
        amqp_set_rpc_timeout(p->link->connection, &timeout);
        amqp_connection_close(p->link->connection, AMQP_REPLY_SUCCESS);
    }
    disconnect(p);
    return NULL;
}

/* ---- the destination */

static int enqueue(publisher *p, letter *l)
{
    lii_rabbit *r = p->link;
    int has_thread;

    pthread_mutex_lock(&r->lock);
    if (!r->has_thread)
        r->has_thread = lii_spawn(&r->thread, publisher_main, p) == 0;
    has_thread = r->has_thread;
    if (has_thread) {
        *p->last = l;
        p->last = &l->next;
        pthread_cond_signal(&r->changed);
    }
    pthread_mutex_unlock(&r->lock);
    return has_thread;
}

static li_status publisher_put(void *self, const li_record *record, li_destination_done done, void *user, li_error *err)
{
    publisher *p = self;
    letter *l;

    if (record->kind != LI_RECORD_CONSUMED)
        return lii_error(err, LI_E_NOTSUP, LI_DETAIL_NONE, NULL,
                         "a RabbitMQ queue takes only the dead letters of a consumer");
    l = lii_alloc(&p->link->broker.allocator, sizeof *l);
    if (!l)
        return lii_no_memory(err, "a dead letter");
    *l = (letter){ NULL, record, done, user, real_now_ms(p) + QUEUED_MS };
    if (enqueue(p, l))
        return LI_OK;
    lii_free(&p->link->broker.allocator, l);
    return lii_no_memory(err, "a thread");
}

static void publisher_free(void *self)
{
    publisher *p = self;
    lii_rabbit *r = p->link;

    pthread_mutex_lock(&r->lock);
    atomic_store(&r->is_closing, 1);
    if (p->is_busy && atomic_load(&r->fd) >= 0)
        shutdown(atomic_load(&r->fd), SHUT_RDWR);
    pthread_cond_signal(&r->changed);
    pthread_mutex_unlock(&r->lock);
    if (r->has_thread)
        pthread_join(r->thread, NULL);
    lii_free(&r->broker.allocator, p);
    lii_rabbit_free(r);
}

li_status lii_rabbit_publisher_new(lii_rabbit *link, const char *spare_queue, li_destination *destination)
{
    static const li_destination_ops ops = { sizeof ops,    1, LI_DESTINATION_DURABLE, "rabbitmq", publisher_put,
                                            publisher_free };
    publisher *p = lii_calloc(&link->broker.allocator, 1, sizeof *p);

    if (!p) {
        lii_rabbit_free(link);
        return LI_E_NOMEM;
    }
    p->link = link;
    snprintf(p->spare_queue, sizeof p->spare_queue, "%s", spare_queue);
    p->last = &p->first;
    p->status = LI_E_BUSY;
    p->host = (li_source_host){ .size = sizeof p->host, .now_ms = real_now_ms, .state = take_state, .host = p };
    link->broker.host = &p->host;
    atomic_store(&link->fd, -1);
    *destination = (li_destination){ &ops, p };
    return LI_OK;
}

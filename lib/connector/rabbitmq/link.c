/* link.c - the connection to a RabbitMQ broker, for source.c. A thread opens it, watches its socket and sends its
 * heartbeats. The mapping's turn reads its frames without waiting. */
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/os.h"
#include "connector/rabbitmq/rabbit.h"

enum { RECONNECT_MS = 250, FRAME_MOST = 131072, GOOD_BYE_S = 1, CANCEL_S = 5, MESSAGE_MOST = 134217728 };

/* RabbitMQ closes a connection after two or three such timeouts of silence. librabbitmq does so after two, which leaves
 * check_silence the time to name the cause. */
enum { HEARTBEAT_S = 30 };

/* ---- made, by a thread */

static int fail(lii_rabbit *r, li_status status, const char *reason, const char *why, size_t len)
{
    r->status = status;
    r->reason = reason;
    snprintf(r->why, sizeof r->why, "%.*s", (int)(len < sizeof r->why ? len : sizeof r->why - 1), why);
    return 0;
}

static int failed(lii_rabbit *r, li_status status, const char *reason, int error)
{
    return fail(r, status, reason, amqp_error_string2(error), strlen(amqp_error_string2(error)));
}

int lii_rabbit_succeeded(lii_rabbit *r, amqp_rpc_reply_t reply)
{
    const amqp_connection_close_t *end = reply.reply.decoded;
    const amqp_channel_close_t *no = reply.reply.decoded;

    if (reply.reply_type == AMQP_RESPONSE_NORMAL)
        return 1;
    if (reply.reply_type != AMQP_RESPONSE_SERVER_EXCEPTION)
        return failed(r, LI_E_IO, NULL, reply.library_error);
    if (reply.reply.id == AMQP_CONNECTION_CLOSE_METHOD) {
        if (end->reply_code == AMQP_ACCESS_REFUSED)
            return fail(r, LI_E_DENIED, "EVENT_SOURCE_AUTHN_ERROR", end->reply_text.bytes, end->reply_text.len);
        if (end->reply_code == AMQP_NOT_ALLOWED)
            return fail(r, LI_E_NOT_FOUND, "ESM_CONFIG_NOT_VALID", end->reply_text.bytes, end->reply_text.len);
        return fail(r, LI_E_IO, NULL, end->reply_text.bytes, end->reply_text.len);
    }
    if (reply.reply.id != AMQP_CHANNEL_CLOSE_METHOD)
        return fail(r, LI_E_IO, NULL, "the broker sent an unexpected response", LI_Z);
    if (no->reply_code == AMQP_ACCESS_REFUSED)
        return fail(r, LI_E_DENIED, "EVENT_SOURCE_AUTHZ_ERROR", no->reply_text.bytes, no->reply_text.len);
    return fail(r, LI_E_NOT_FOUND, "ESM_CONFIG_NOT_VALID", no->reply_text.bytes, no->reply_text.len);
}

/* librabbitmq does not know whom the system trusts: these are the places where systems have it. */
static const char *trusted(const lii_rabbit *r)
{
    static const char *const usual[] = { "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
                                         "/etc/ssl/cert.pem" };
    const char *own = getenv("SSL_CERT_FILE");
    size_t i;

    if (r->broker.ca_file[0] || (own && own[0]))
        return r->broker.ca_file[0] ? r->broker.ca_file : own;
    for (i = 0; i < sizeof usual / sizeof usual[0] - 1 && access(usual[i], R_OK) != 0;)
        i++;
    return usual[i];
}

static amqp_socket_t *new_socket(lii_rabbit *r)
{
    amqp_socket_t *socket = r->broker.is_tls ? amqp_ssl_socket_new(r->connection) : amqp_tcp_socket_new(r->connection);

    if (!socket) {
        fail(r, LI_E_NOMEM, NULL, "out of memory", LI_Z);
    } else if (r->broker.is_tls && amqp_ssl_socket_set_cacert(socket, trusted(r)) != AMQP_STATUS_OK) {
        fail(r, LI_E_INVALID, "ESM_CONFIG_NOT_VALID", "the file of trusted certificates cannot be read", LI_Z);
        socket = NULL;
    }
    return socket;
}

/* This covers an idle publisher, which has no heartbeats. */
static void keep_alive(int fd)
{
    int on = 1;
    int idle_s = 60;
    int each_s = 10;
    int times = 6;

    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof idle_s);
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &each_s, sizeof each_s);
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &times, sizeof times);
}

static int open_socket(lii_rabbit *r)
{
    struct timeval most = { r->broker.connect_ms / 1000, r->broker.connect_ms % 1000 * 1000 };
    amqp_socket_t *socket = new_socket(r);
    int error;

    if (!socket)
        return 0;
    amqp_set_handshake_timeout(r->connection, &most);
    amqp_set_rpc_timeout(r->connection, &most);
    error = amqp_socket_open_noblock(socket, r->broker.address, r->broker.port, &most);
    if (error == AMQP_STATUS_SSL_HOSTNAME_VERIFY_FAILED || error == AMQP_STATUS_SSL_PEER_VERIFY_FAILED)
        return failed(r, LI_E_DENIED, "EVENT_SOURCE_AUTHN_ERROR", error);
    if (error != AMQP_STATUS_OK)
        return failed(r, LI_E_IO, NULL, error);
    keep_alive(amqp_get_sockfd(r->connection));
    atomic_store(&r->fd, fcntl(amqp_get_sockfd(r->connection), F_DUPFD_CLOEXEC, 0));
    if (atomic_load(&r->fd) < 0)
        return fail(r, LI_E_IO, NULL, "too many open files", LI_Z);
    return !atomic_load(&r->is_closing) || fail(r, LI_E_IO, NULL, "the connection attempt was canceled", LI_Z);
}

int lii_rabbit_log_in(lii_rabbit *r, int heartbeat_s)
{
    const char *user = r->broker.user[0] ? r->broker.user : "guest";
    const char *password = r->broker.user[0] ? r->broker.password : "guest";
    /* Without these, a broker says nothing when it deletes the queue or blocks a publisher. */
    amqp_table_entry_t tells[] = { { amqp_cstring_bytes("consumer_cancel_notify"), { AMQP_FIELD_KIND_BOOLEAN, { 1 } } },
                                   { amqp_cstring_bytes("connection.blocked"), { AMQP_FIELD_KIND_BOOLEAN, { 1 } } } };
    amqp_table_entry_t can = { amqp_cstring_bytes("capabilities"),
                               { AMQP_FIELD_KIND_TABLE, { .table = { 2, tells } } } };
    amqp_table_t client = { 1, &can };
    const char *virtual_host = r->broker.virtual_host[0] ? r->broker.virtual_host : "/";

    if (!open_socket(r))
        return 0;
    if (!lii_rabbit_succeeded(r, amqp_login_with_properties(r->connection, virtual_host, 0, FRAME_MOST, heartbeat_s,
                                                            &client, AMQP_SASL_METHOD_PLAIN, user, password)))
        return 0;
    amqp_channel_open(r->connection, LII_RABBIT_CHANNEL);
    return lii_rabbit_succeeded(r, amqp_get_rpc_reply(r->connection));
}

/* A subscription of a stream would begin at its end, and skip all earlier messages. AMQP does not tell the type of a
 * queue, but a stream refuses the argument x-priority, and 0 is the default of the other types. */
amqp_table_t lii_rabbit_subscription_arguments(void)
{
    static const char name[] = "x-priority";
    static const amqp_table_entry_t priority = { { sizeof name - 1, (void *)(uintptr_t)name },
                                                 { AMQP_FIELD_KIND_I32, { .i32 = 0 } } };

    return (amqp_table_t){ 1, (amqp_table_entry_t *)(uintptr_t)&priority };
}

/* The broker's text ends with the queue's type, but a long queue name cuts that off. */
static void explain_stream(lii_rabbit *r)
{
    if (!strstr(r->why, "invalid arg 'x-priority'"))
        return;
    fail(r, LI_E_NOTSUP, "the queue is a RabbitMQ stream",
         "streams are not supported, because each restart would skip messages; use a quorum queue", LI_Z);
}

static void subscribe(lii_rabbit *r)
{
    amqp_basic_qos(r->connection, LII_RABBIT_CHANNEL, 0, (uint16_t)r->subscription.prefetch, 0);
    if (!lii_rabbit_succeeded(r, amqp_get_rpc_reply(r->connection)))
        return;
    amqp_basic_consume(r->connection, LII_RABBIT_CHANNEL, amqp_cstring_bytes(r->broker.queue),
                       amqp_cstring_bytes(r->subscription.tag), 0, 0, 0, lii_rabbit_subscription_arguments());
    if (!lii_rabbit_succeeded(r, amqp_get_rpc_reply(r->connection)))
        explain_stream(r);
}

/* Waits until the turn has read all that there was. Returns 0 at the deadline, or if the connection is being closed. */
static int wait_until_watched(lii_rabbit *r, uint64_t deadline_ns)
{
    int is_watched;

    pthread_mutex_lock(&r->lock);
    while (!r->is_watched && !atomic_load(&r->is_closing) && !lii_os_cond_wait(&r->changed, &r->lock, deadline_ns))
        continue;
    is_watched = r->is_watched;
    pthread_mutex_unlock(&r->lock);
    return is_watched && !atomic_load(&r->is_closing);
}

/* Wakes the mapping whenever it awaits the socket and that is readable, until the deadline or the connection's end. */
static void watch_socket(lii_rabbit *r, uint64_t deadline_ns)
{
    struct pollfd watched = { .fd = atomic_load(&r->fd), .events = POLLIN };

    while (wait_until_watched(r, deadline_ns)) {
        uint64_t now_ns = lii_os_now_ns();

        if (now_ns >= deadline_ns || poll(&watched, 1, (int)((deadline_ns - now_ns) / 1000000)) == 0)
            return;
        pthread_mutex_lock(&r->lock);
        r->is_watched = 0;
        pthread_mutex_unlock(&r->lock);
        r->broker.host->post_event(r->broker.host->host, LI_SOURCE_READY, NULL, 0);
    }
}

/* The turn cannot do this, because a handler holds it up in an engine without workers. A failure may leave half a frame,
 * so it ends the connection, which the turn's next read reports. */
static void send_heartbeat(lii_rabbit *r)
{
    const amqp_frame_t heartbeat = { .frame_type = AMQP_FRAME_HEARTBEAT };

    pthread_mutex_lock(&r->io_lock);
    if (amqp_send_frame(r->connection, &heartbeat) != AMQP_STATUS_OK)
        shutdown(atomic_load(&r->fd), SHUT_RDWR);
    pthread_mutex_unlock(&r->io_lock);
}

/* Opens the connection, and hands it to the turn. An open one then gets two heartbeats in each negotiated timeout. */
static void *connect_thread(void *user)
{
    lii_rabbit *r = user;
    uint64_t interval_ns;

    r->status = LI_OK;
    r->has_logged_in = lii_rabbit_log_in(r, HEARTBEAT_S);
    if (r->has_logged_in && !r->is_probe && lii_rabbit_declare(r))
        subscribe(r);
    interval_ns = (uint64_t)amqp_get_heartbeat(r->connection) * 1000000000 / 2;
    atomic_store_explicit(&r->is_done, 1, memory_order_release); /* pairs with lii_rabbit_connected's acquire */
    r->broker.host->post_event(r->broker.host->host, LI_SOURCE_READY, NULL, 0);
    while (r->status == LI_OK) {
        watch_socket(r, lii_os_now_ns() + interval_ns);
        if (atomic_load(&r->is_closing))
            break;
        send_heartbeat(r);
    }
    return NULL;
}

void lii_rabbit_connect(lii_rabbit *r, int is_probe)
{
    r->is_probe = is_probe;
    lii_owed_clear(&r->owed);
    r->connection = amqp_new_connection();
    r->broker.generation++;
    memset(&r->extras, 0, sizeof r->extras);
    r->subscription.number = ++r->n_subscriptions;
    r->subscription.n_fetched = 0;
    r->subscription.n_unsettled = 0;
    snprintf(r->subscription.tag, sizeof r->subscription.tag, "%s", r->broker.host->uuid);
    r->last_tag = r->settled_tag = r->untried_tag = r->broker.return_ms = 0;
    r->n_out = r->n_fetched = r->n_back = 0;
    r->is_canceled = r->has_new_acks = 0;
    r->n_qos = 0;
    r->is_watched = 0;
    lii_buf_clear(&r->failed_tags);
    r->last = &r->first;
    r->last_overdue = &r->overdue;
    atomic_store_explicit(&r->is_done, 0, memory_order_relaxed);
    atomic_store(&r->is_closing, 0);
    atomic_store(&r->fd, -1);
    r->has_thread = r->connection && lii_spawn(&r->thread, connect_thread, r) == 0;
    if (r->has_thread) {
        r->broker.state = LII_BROKER_CONNECTING;
        return;
    }
    lii_broker_failed(&r->broker, LI_E_NOMEM, NULL, "cannot start a thread for the connection");
    lii_rabbit_close(r);
}

void lii_rabbit_connected(lii_rabbit *r)
{
    if (r->broker.state != LII_BROKER_CONNECTING || !atomic_load_explicit(&r->is_done, memory_order_acquire))
        return;
    if (r->status == LI_OK) {
        r->needs_probe = 0;
        lii_broker_opened(&r->broker);
        if (r->is_probe)
            lii_rabbit_close(r);
        else
            lii_rabbit_depth_begin(r);
        return;
    }
    if (!r->is_probe) /* a probe would hide a failure of the subscription, such as a missing queue */
        r->needs_probe = !r->has_logged_in;
    r->broker.state = LII_BROKER_LOST;
    lii_broker_failed(&r->broker, r->status, r->reason, r->why);
    lii_rabbit_close(r);
}

/* ---- ended */

void lii_rabbit_drop(lii_rabbit *r, lii_rabbit_message *m)
{
    lii_message_fini(&m->event);
    lii_buf_fini(&m->envelope);
    lii_free(&r->broker.allocator, m);
}

void lii_rabbit_drop_all(lii_rabbit *r)
{
    lii_rabbit_message *m;

    while ((m = r->first) != NULL) {
        r->first = m->next;
        lii_rabbit_drop(r, m);
    }
    r->last = &r->first;
    r->last_kept = NULL;
    r->unfetched_bytes = 0;
}

void lii_rabbit_add_overdue(lii_rabbit *r, lii_rabbit_message *m)
{
    m->next = NULL;
    *r->last_overdue = m;
    r->last_overdue = &m->next;
    r->n_overdue++;
}

lii_rabbit_message *lii_rabbit_take_overdue(lii_rabbit *r)
{
    lii_rabbit_message *m = r->overdue;

    r->overdue = m->next;
    if (!r->overdue)
        r->last_overdue = &r->overdue;
    r->n_overdue--;
    return m;
}

/* The shutdown interrupts the thread's login, poll or heartbeat. */
static void end_thread(lii_rabbit *r)
{
    pthread_mutex_lock(&r->lock);
    atomic_store(&r->is_closing, 1);
    pthread_cond_signal(&r->changed);
    pthread_mutex_unlock(&r->lock);
    if (atomic_load(&r->fd) >= 0)
        shutdown(atomic_load(&r->fd), SHUT_RDWR);
    pthread_join(r->thread, NULL);
    if (atomic_load(&r->fd) >= 0)
        close(atomic_exchange(&r->fd, -1));
    r->has_thread = 0;
}

/* The broker's channel holds acknowledgements back while a quorum queue is busy, and loses them when it is closed. The
 * response to basic.cancel waits for that queue. From RabbitMQ 4.3 on, the nack spares the delivery counts. */
static void unsubscribe(lii_rabbit *r)
{
    struct timeval most = { CANCEL_S, 0 };

    lii_rabbit_cancel_extras(r);
    pthread_mutex_lock(&r->io_lock);
    amqp_set_rpc_timeout(r->connection, &most);
    if (amqp_basic_cancel(r->connection, LII_RABBIT_CHANNEL, amqp_cstring_bytes(r->subscription.tag)))
        amqp_basic_nack(r->connection, LII_RABBIT_CHANNEL, 0, 1, 1);
    pthread_mutex_unlock(&r->io_lock);
}

/* The broker's response shows that it has read all acknowledgements. It requeues the other messages in their order.
 * Only a consumer without in_order unsubscribes first, because that can reorder a quorum queue. */
static void close_gracefully(lii_rabbit *r)
{
    struct timeval most = { GOOD_BYE_S, 0 };

    if (r->broker.is_consumer && !r->is_probe && !r->options.is_in_order)
        unsubscribe(r);
    pthread_mutex_lock(&r->io_lock);
    amqp_set_rpc_timeout(r->connection, &most);
    amqp_connection_close(r->connection, AMQP_REPLY_SUCCESS);
    pthread_mutex_unlock(&r->io_lock);
}

void lii_rabbit_close(lii_rabbit *r)
{
    if (r->broker.state == LII_BROKER_OPEN)
        close_gracefully(r);
    if (r->has_thread)
        end_thread(r);
    if (r->connection)
        amqp_destroy_connection(r->connection);
    r->connection = NULL;
    lii_rabbit_drop_all(r);
    while (r->overdue)
        lii_rabbit_drop(r, lii_rabbit_take_overdue(r));
    if (r->half)
        lii_rabbit_drop(r, r->half);
    r->half = NULL;
    r->broker.state = LII_BROKER_IDLE;
}

/* The pause keeps a fault that recurs on each connection from becoming a busy loop. */
static void lose(lii_rabbit *r, const char *what, amqp_bytes_t why)
{
    char text[400];

    if (r->broker.state != LII_BROKER_OPEN)
        return;
    snprintf(text, sizeof text, "%s: %.*s", what, (int)why.len, (const char *)why.bytes);
    lii_broker_report(&r->broker, LI_SOURCE_WARNING, text);
    r->broker.again_ms = lii_broker_now_ms(&r->broker) + RECONNECT_MS;
    r->needs_probe = 1;
    lii_broker_lost(&r->broker);
}

/* Silence counts as a failed connection attempt, so the health check fails and the next host is tried. */
static void check_silence(lii_rabbit *r)
{
    char text[80];

    if (r->broker.state != LII_BROKER_OPEN || r->depth.due_ms != UINT64_MAX)
        return;
    lii_owed_begin(&r->owed);
    if (!lii_owed_is_overdue(&r->owed))
        return;
    snprintf(text, sizeof text, "a request has timed out after %d seconds of silence", LII_OWED_LIMIT_S);
    lii_broker_failed(&r->broker, LI_E_TIMEOUT, NULL, text);
    r->needs_probe = 1;
    lii_broker_lost(&r->broker);
}

void lii_rabbit_check(lii_rabbit *r, int status)
{
    if (status != AMQP_STATUS_OK)
        lose(r, "the connection has failed", amqp_cstring_bytes(amqp_error_string2(status)));
}

/* ---- written */

void lii_rabbit_send(lii_rabbit *r, amqp_channel_t channel, amqp_method_number_t id, void *method)
{
    int status;

    if (r->broker.state != LII_BROKER_OPEN)
        return;
    pthread_mutex_lock(&r->io_lock);
    status = amqp_send_method(r->connection, channel, id, method);
    pthread_mutex_unlock(&r->io_lock);
    lii_rabbit_check(r, status);
}

void lii_rabbit_reject(lii_rabbit *r, uint64_t tag)
{
    amqp_basic_reject_t reject = { .delivery_tag = tag };

    lii_rabbit_send(r, LII_RABBIT_CHANNEL, AMQP_BASIC_REJECT_METHOD, &reject);
}

/* ---- read */

static lii_rabbit_message *message_new(lii_rabbit *r)
{
    lii_rabbit_message *m = lii_calloc(&r->broker.allocator, 1, sizeof *m);

    if (m) {
        lii_message_init(&m->event, &r->broker.allocator);
        lii_buf_init(&m->envelope, &r->broker.allocator);
        m->event.generation = r->broker.generation;
        m->event.arrival_ms = lii_broker_date_ms(&r->broker);
    }
    return m;
}

/* Requeued messages go before the new ones that the broker has sent meanwhile. They are requeued one by one, so a new
 * one may also arrive between them. */
static void whole(lii_rabbit *r)
{
    lii_rabbit_message *m = r->half;
    lii_rabbit_message **at = r->n_back > 0 && m->is_again ? r->gap : r->last;

    r->half = NULL;
    r->n_out++;
    r->last_tag = m->tag;
    if (r->broker.is_consumer && lii_rabbit_is_overdue(m->n_deliveries)) {
        lii_rabbit_add_overdue(r, m);
        return;
    }
    r->unfetched_bytes += m->body_size;
    m->next = *at;
    *at = m;
    if (at == r->last)
        r->last = &m->next;
    if (r->n_back > 0 && m->is_again) {
        r->gap = &m->next;
        r->back_ms = lii_broker_now_ms(&r->broker) + LII_RABBIT_BACK_MS;
        r->n_back--;
    }
}

/* A consumer rejects nothing, because the broker may then delete the message. The broker's own limit is at most 512 MiB. */
static int is_huge(const lii_rabbit *r, const lii_rabbit_message *m)
{
    return !r->broker.is_consumer && m->body_size > MESSAGE_MOST;
}

static void reject_huge(lii_rabbit *r)
{
    lii_broker_report(&r->broker, LI_SOURCE_SKIPPED, "a message of more than 128 MB is rejected");
    lii_rabbit_reject(r, r->half->tag);
    lii_rabbit_drop(r, r->half);
    r->half = NULL;
}

/* Returns the number of the subscription, or 0 if it has been canceled. */
static uint32_t count_delivery(lii_rabbit *r, li_slice tag)
{
    lii_rabbit_subscription *s = lii_slice_is(tag, r->subscription.tag) ? &r->subscription : NULL;

    for (int i = 0; i < r->extras.n && !s; i++)
        if (lii_slice_is(tag, r->extras.all[i].tag))
            s = &r->extras.all[i];
    if (!s)
        return 0;
    if (s != &r->subscription)
        r->extras.are_served = 1;
    s->n_unsettled++;
    return s->number;
}

/* This function and the next two return a status of librabbitmq. */
static int begin_message(lii_rabbit *r, const amqp_basic_deliver_t *delivery)
{
    if (r->half)
        return AMQP_STATUS_UNEXPECTED_STATE;
    r->half = message_new(r);
    if (!r->half)
        return AMQP_STATUS_NO_MEMORY;
    r->half->tag = delivery->delivery_tag;
    r->half->body_size = SIZE_MAX; /* until the header is there */
    r->half->is_again = delivery->redelivered != 0;
    r->half->subscription = count_delivery(r, lii_piece(delivery->consumer_tag.bytes, delivery->consumer_tag.len));
    r->half->exchange_len = delivery->exchange.len;
    r->half->routing_key_len = delivery->routing_key.len;
    lii_buf_add(&r->half->envelope, delivery->exchange.bytes, delivery->exchange.len);
    lii_buf_add(&r->half->envelope, delivery->routing_key.bytes, delivery->routing_key.len);
    return AMQP_STATUS_OK;
}

static int take_content(lii_rabbit *r, const amqp_frame_t *f)
{
    lii_rabbit_message *m = r->half;

    if (f->frame_type == AMQP_FRAME_HEADER) {
        m->body_size = f->payload.properties.body_size;
        lii_rabbit_write(m, f->payload.properties.decoded, m->is_again);
        lii_rabbit_keep_properties(m, f->payload.properties.decoded, f->payload.properties.raw);
    } else if (f->frame_type == AMQP_FRAME_BODY) {
        m->n_received += f->payload.body_fragment.len;
        if (!is_huge(r, m))
            lii_buf_add(&m->event.body, f->payload.body_fragment.bytes, f->payload.body_fragment.len);
    }
    if (m->event.text.status != LI_OK || m->event.body.status != LI_OK || m->envelope.status != LI_OK)
        return AMQP_STATUS_NO_MEMORY;
    if (m->n_received < m->body_size)
        return AMQP_STATUS_OK;
    if (is_huge(r, m))
        reject_huge(r);
    else
        whole(r);
    if (lii_rabbit_shrink_prefetch(r))
        lose(r, "the consumer reconnects with a smaller prefetch",
             amqp_cstring_bytes("full batches of these messages would exceed its memory budget"));
    return AMQP_STATUS_OK;
}

static int take_frame(lii_rabbit *r, const amqp_frame_t *f)
{
    const amqp_method_t *method = &f->payload.method;

    if (f->frame_type != AMQP_FRAME_METHOD)
        return r->half ? take_content(r, f) : AMQP_STATUS_OK;
    if (method->id == AMQP_BASIC_DELIVER_METHOD)
        return begin_message(r, method->decoded);
    if (f->channel == LII_RABBIT_DEPTH_CHANNEL)
        lii_rabbit_depth_take(r, method);
    else if (f->channel == LII_RABBIT_CHECK_CHANNEL)
        lii_rabbit_depth_take_check(r, method);
    else if (method->id == AMQP_BASIC_QOS_OK_METHOD && r->n_qos > 0)
        r->n_qos--;
    else if (method->id == AMQP_CHANNEL_CLOSE_METHOD)
        lose(r, "the broker has closed the channel", ((const amqp_channel_close_t *)method->decoded)->reply_text);
    else if (method->id == AMQP_CONNECTION_CLOSE_METHOD)
        lose(r, "the broker has closed the connection", ((const amqp_connection_close_t *)method->decoded)->reply_text);
    else if (method->id == AMQP_BASIC_CANCEL_METHOD)
        lose(r, "the broker has canceled the consumer",
             amqp_cstring_bytes("its queue was deleted or is unavailable, or a batch exceeded the consumer timeout"));
    return AMQP_STATUS_OK;
}

/* Frees the previous frame, and does not wait for the next. Returns a status of librabbitmq. */
static int read_frame(lii_rabbit *r, amqp_frame_t *frame)
{
    struct timeval none = { 0, 0 };
    int status;

    pthread_mutex_lock(&r->io_lock);
    amqp_maybe_release_buffers(r->connection);
    status = amqp_simple_wait_frame_noblock(r->connection, frame, &none);
    pthread_mutex_unlock(&r->io_lock);
    return status;
}

/* Reads until the buffers of librabbitmq and TLS are empty, because the thread sees only the socket. */
void lii_rabbit_read(lii_rabbit *r)
{
    while (r->broker.state == LII_BROKER_OPEN) {
        amqp_frame_t frame;
        int status = read_frame(r, &frame);

        if (status == AMQP_STATUS_TIMEOUT)
            break;
        lii_owed_clear(&r->owed);
        if (status == AMQP_STATUS_OK)
            status = take_frame(r, &frame);
        lii_rabbit_check(r, status);
    }
    check_silence(r);
}

void lii_rabbit_watch(lii_rabbit *r)
{
    pthread_mutex_lock(&r->lock);
    r->is_watched = 1;
    pthread_mutex_unlock(&r->lock);
    pthread_cond_signal(&r->changed);
}

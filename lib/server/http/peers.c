/* peers.c - who is connected, and who takes too long (REL-76).
 *
 * The I/O loop looks at each connection once a second, by the kernel's own counts of its bytes. Time-outs of the daemon would
 * read clocks for each request, and know nothing of how fast bytes come. */
#include <arpa/inet.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include "server/http/http.h"

enum { SPARE = 16 };             /* places that stay free for who comes next; the daemon takes about ten at a time */

/* Files that the process may have open limit them, too. */
static int count_max_peers(const server_options *o)
{
    enum { OTHER_FILES = 128 };  /* that the engine, its files and its handlers have open */
    struct rlimit files;

    if (getrlimit(RLIMIT_NOFILE, &files) != 0 || files.rlim_cur >= o->connections + OTHER_FILES)
        return (int)o->connections;
    return files.rlim_cur > 2 * OTHER_FILES ? (int)files.rlim_cur - OTHER_FILES : OTHER_FILES;
}

int peers_open(http_server *h)
{
    h->max_peers = count_max_peers(&h->context->options);
    h->peers = calloc((size_t)h->max_peers, sizeof *h->peers);
    if (!h->peers)
        log_line(LI_LOG_ERROR, "out of memory for %d connections; lower --connections", h->max_peers);
    return h->peers ? 0 : -1;
}

void peer_does(peer *p, unsigned what)
{
    unsigned state = atomic_load_explicit(&p->state, memory_order_relaxed);

    atomic_store_explicit(&p->state, (state | PEER_MASK) + 1 + what, memory_order_relaxed);
}

static unsigned doing(const peer *p)
{
    return atomic_load_explicit(&p->state, memory_order_relaxed) & PEER_MASK;
}

/* Bytes that came, or that the client has taken of its answer. */
static uint64_t count_bytes(const peer *p, unsigned what)
{
    struct tcp_info info = { 0 };
    socklen_t size = sizeof info;

    if (getsockopt(p->fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0)
        return 0;
    return what == PEER_READS ? info.tcpi_bytes_acked : info.tcpi_bytes_received;
}

/* Note what a connection has done since the last look, and say whether it takes too long. */
static int is_too_slow(peer *p, time_t now, const server_options *o)
{
    unsigned state = atomic_load_explicit(&p->state, memory_order_relaxed), what = state & PEER_MASK;
    time_t took, silent;
    uint64_t bytes;

    if (what == PEER_WAITS)
        return 0;                /* for us */
    bytes = count_bytes(p, what);
    if (state != p->seen) {
        p->seen = state;
        p->since = p->moved = now;
        p->first = p->last = bytes;
        return 0;
    }
    if (bytes != p->last) {
        if (what == PEER_IDLE && p->last == p->first)
            p->since = now;      /* a head begins */
        p->last = bytes;
        p->moved = now;
    }
    took = now - p->since;
    silent = now - p->moved;
    if (silent >= (time_t)o->idle)
        return 1;
    if (what == PEER_IDLE)
        return p->last != p->first && took >= (time_t)o->head_time;
    return what == PEER_SENDS && (silent >= (time_t)o->body_time ||
                                  (took >= (time_t)o->body_time && (p->last - p->first) / (uint64_t)took < o->body_rate));
}

static void end(peer *p)
{
    shutdown(p->fd, SHUT_RDWR);  /* the daemon sees it */
}

/* How much is lost with a connection. Nobody waits for one whose request is not there: a silent one, then one whose body is slow. */
static uint64_t worth(const peer *p, time_t now)
{
    unsigned what = doing(p);

    if (what == PEER_WAITS || what == PEER_READS)
        return UINT64_MAX;
    return what == PEER_IDLE ? 0 : 1 + (p->last - p->first) / (uint64_t)(now - p->since + 1);
}

static int is_older(const peer *a, const peer *b)
{
    return a->since != b->since ? a->since < b->since : a->number < b->number;
}

/* With the lock. When places run out, the slowest go: whoever asks and listens finds one. */
static void make_room_locked(http_server *h, time_t now)
{
    peer *p, *worst = NULL;
    uint64_t least = UINT64_MAX;

    if (h->n_peers + SPARE <= h->max_peers)
        return;
    for (p = h->peers; p < h->peers + h->n_used; p++) {
        uint64_t value = p->fd > 0 && !p->is_ended ? worth(p, now) : UINT64_MAX;

        if (value < least || (worst && value == least && is_older(p, worst))) {
            least = value;
            worst = p;
        }
    }
    if (worst) {
        worst->is_ended = 1;
        end(worst);
    }
}

static void read_address(const struct sockaddr *from, char out[48])
{
    const void *where = from->sa_family == AF_INET6 ? (const void *)&((const struct sockaddr_in6 *)(const void *)from)->sin6_addr
                                                    : &((const struct sockaddr_in *)(const void *)from)->sin_addr;

    if (!inet_ntop(from->sa_family, where, out, 48))
        out[0] = '\0';
}

enum MHD_Result peers_admit(void *user, const struct sockaddr *from, socklen_t size)
{
    enum { OF_OTHERS = 64 };
    http_server *h = user;
    unsigned n = 0, most = h->context->options.address_connections;
    char address[48];
    const peer *p;

    (void)size;
    read_address(from, address);
    if (most == 0 && (is_loopback(address) || h->context->options.is_container))     /* its host has one address for all clients */
        return MHD_YES;
    pthread_mutex_lock(&h->lock);
    for (p = h->peers; p < h->peers + h->n_used; p++)
        n += p->fd > 0 && strcmp(p->address, address) == 0;
    pthread_mutex_unlock(&h->lock);
    if (n < (most ? most : OF_OTHERS))
        return MHD_YES;
    refusals_count(h, 429, address);
    return MHD_NO;
}

/* The API port that a connection came in on, or NULL. */
static const api_port *find_api_port_locked(const http_server *h, int fd)
{
    union { struct sockaddr any; struct sockaddr_in v4; struct sockaddr_in6 v6; } at = { .v6 = { 0 } };
    socklen_t size = sizeof at;
    const api_port *d = h->api_ports;
    uint16_t port;

    if (!d || getsockname(fd, &at.any, &size) != 0)
        return NULL;
    port = ntohs(at.any.sa_family == AF_INET6 ? at.v6.sin6_port : at.v4.sin_port);
    while (d && (d->port != port || port == h->context->options.port))
        d = d->next;
    return d;
}

void peers_changed(void *user, struct MHD_Connection *connection, void **state, enum MHD_ConnectionNotificationCode code)
{
    http_server *h = user;
    peer *p = *state;

    pthread_mutex_lock(&h->lock);
    if (code == MHD_CONNECTION_NOTIFY_STARTED) {
        for (p = h->peers; p->fd > 0; p++) {
        }                        /* the daemon takes no more connections than there are places */
        if (p - h->peers >= h->n_used)
            h->n_used = (int)(p - h->peers) + 1;
        p->fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
        p->api_port = find_api_port_locked(h, p->fd);
        p->since = p->moved = time(NULL);
        p->number = ++h->n_connected;
        read_address(MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS)->client_addr, p->address);
        *state = p;
        tls_begin(connection, p);
        h->n_peers++;
        make_room_locked(h, p->since);
    } else {
        memset(p, 0, sizeof *p);
        h->n_peers--;
    }
    pthread_mutex_unlock(&h->lock);
    if (code != MHD_CONNECTION_NOTIFY_STARTED)
        http_wake(h);            /* a full daemon listens again with its next turn */
}

void peers_look(http_server *h, time_t now)
{
    peer *p;

    pthread_mutex_lock(&h->lock);
    for (p = h->peers; p < h->peers + h->n_used; p++)
        if (p->fd > 0 && is_too_slow(p, now, &h->context->options))
            end(p);
    make_room_locked(h, now);
    pthread_mutex_unlock(&h->lock);
}

int peers_count_served(http_server *h)
{
    const peer *p;
    int n = 0;

    pthread_mutex_lock(&h->lock);
    for (p = h->peers; p < h->peers + h->n_used; p++)
        n += p->fd > 0 && doing(p) >= PEER_WAITS;
    pthread_mutex_unlock(&h->lock);
    return n;
}

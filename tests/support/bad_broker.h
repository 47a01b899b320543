/* bad_broker.h - a mapping's host for one source, and servers that are no broker: they say something else, half of it,
 * nothing, or hang up. */
#ifndef TESTS_SUPPORT_BAD_BROKER_H
#define TESTS_SUPPORT_BAD_BROKER_H

#include <lambdainvoke/source.h>

#include <arpa/inet.h>
#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include "connector/mq/broker.h"

/* ---- whom a source tells */

typedef struct heard {
    li_source_host host;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    int n_posted;
    uint64_t now_ms; /* as it is set */
    li_status status;
    char reason[64], text[200];
    int n_states;
    int32_t incident; /* the last one, whose text is in text */
} heard;

static inline uint64_t heard_now(void *user)
{
    return ((heard *)user)->now_ms;
}

static inline void heard_post(void *user, int32_t event, const li_source_lane *lane, uint64_t deadline_ms)
{
    heard *h = user;

    (void)event, (void)lane, (void)deadline_ms;
    pthread_mutex_lock(&h->lock);
    h->n_posted++;
    pthread_cond_broadcast(&h->changed);
    pthread_mutex_unlock(&h->lock);
}

static inline void heard_state(void *user, li_status status, const char *reason, const char *text)
{
    heard *h = user;

    h->status = status;
    h->n_states++;
    snprintf(h->reason, sizeof h->reason, "%s", reason ? reason : "");
    snprintf(h->text, sizeof h->text, "%s", text ? text : "");
}

static inline void heard_report(void *user, int32_t incident, const li_source_lane *lane, uint64_t n, const char *text)
{
    heard *h = user;

    (void)lane, (void)n;
    h->incident = incident;
    h->n_states++;
    snprintf(h->text, sizeof h->text, "%s", text);
}

static inline void heard_measure(void *user, const char *metric, uint64_t value)
{
    (void)user, (void)metric, (void)value;
}

static inline void heard_new(heard *h)
{
    memset(h, 0, sizeof *h);
    pthread_mutex_init(&h->lock, NULL);
    pthread_cond_init(&h->changed, NULL);
    h->now_ms = 1000000;
    h->host.size = sizeof h->host;
    h->host.now_ms = heard_now;
    h->host.post_event = heard_post;
    h->host.state = heard_state;
    h->host.measure = heard_measure;
    h->host.report = heard_report;
    h->host.uuid = "00000000-0000-4000-8000-000000000001";
    h->host.host = h;
}

static inline int heard_posts(heard *h)
{
    int n;

    pthread_mutex_lock(&h->lock);
    n = h->n_posted;
    pthread_mutex_unlock(&h->lock);
    return n;
}

/* Fetch until there are records, or a state or an incident was reported; the array has room for 10. */
static inline size_t heard_fetch(heard *h, const li_source *source, li_fetch *fetch, li_item *items)
{
    int n_states = h->n_states, n_posted;

    for (;;) {
        n_posted = heard_posts(h);
        memset(fetch, 0, sizeof *fetch);
        fetch->size = sizeof *fetch;
        fetch->items = items;
        fetch->max = 10;
        ck_assert_int_eq(source->ops->fetch(source->self, NULL, 0, fetch), LI_OK);
        if (fetch->n > 0 || h->n_states > n_states)
            return fetch->n;
        pthread_mutex_lock(&h->lock);
        while (h->n_posted == n_posted)
            pthread_cond_wait(&h->changed, &h->lock);
        pthread_mutex_unlock(&h->lock);
    }
}

/* ---- servers */

typedef struct bad_broker {
    pthread_t thread;
    const char *says;
    size_t len;
    int hangs_up, fd, port;
} bad_broker;

static inline void *bad_thread(void *user)
{
    const bad_broker *b = user;
    char heard_it[4096];
    int fd;

    while ((fd = accept(b->fd, NULL, NULL)) >= 0) {
        if (b->len > 0 && send(fd, b->says, b->len, MSG_NOSIGNAL) < 0)
            b = user;
        while (!b->hangs_up && recv(fd, heard_it, sizeof heard_it, 0) > 0)
            ;
        close(fd);
    }
    return NULL;
}

static inline void bad_broker_new(bad_broker *b, const char *says, size_t len, int hangs_up)
{
    struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t size = sizeof at;

    b->says = says;
    b->len = len;
    b->hangs_up = hangs_up;
    b->fd = socket(AF_INET, SOCK_STREAM, 0);
    ck_assert_int_eq(bind(b->fd, (const struct sockaddr *)&at, size), 0);
    ck_assert_int_eq(listen(b->fd, 8), 0);
    getsockname(b->fd, (struct sockaddr *)&at, &size);
    b->port = ntohs(at.sin_port);
    ck_assert_int_eq(pthread_create(&b->thread, NULL, bad_thread, b), 0);
}

static inline void bad_broker_free(bad_broker *b)
{
    shutdown(b->fd, SHUT_RDWR);
    pthread_join(b->thread, NULL);
    close(b->fd);
}

static const struct {
    const char *what, *says;
    size_t len;
    int hangs_up;
} bad_brokers[] = {
    { "another protocol", "HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n", 47, 0 },
    { "garbage", "\x00\xff\x10\x80\x7f\x01\xfe\xff\xff\xff\xff\xff\x00\x00\x00\x00", 16, 0 },
    { "half an answer", "AMQP", 4, 0 },
    { "half a frame", "\x01\x00\x00\x00\x00\x01", 6, 0 },
    { "nothing", "", 0, 0 },
    { "hangs up", "", 0, 1 },
    { "hangs up in the middle", "AMQP\x03\x01", 6, 1 },
};
enum { N_BAD_BROKERS = sizeof bad_brokers / sizeof bad_brokers[0] };

/* It is told within the time that a broker has; tried again later, and each time later; and left at once. */
static inline void check_bad_broker(int i, li_source *(*make)(int port))
{
    bad_broker b;
    heard h;
    li_item items[10];
    li_fetch fetch;
    li_source *source;
    uint64_t first_ms;

    bad_broker_new(&b, bad_brokers[i].says, bad_brokers[i].len, bad_brokers[i].hangs_up);
    heard_new(&h);
    source = make(b.port);
    ck_assert_int_eq(source->ops->open(source->self, &h.host, NULL), LI_OK);
    ((lii_broker *)source->self)->connect_ms = 200;
    ck_assert_uint_eq(heard_fetch(&h, source, &fetch, items), 0);
    ck_assert_msg(h.status == LI_E_IO || h.status == LI_E_TIMEOUT, "%s: %s, %s", bad_brokers[i].what,
                  li_status_name(h.status), h.text);
    ck_assert_str_eq(h.reason, "the broker does not respond");
    ck_assert_msg(strstr(h.text, " (host 127.0.0.1, port ") != NULL, "%s: %s", bad_brokers[i].what, h.text);
    first_ms = source->ops->next_ready_ms(source->self, NULL) - h.now_ms;
    ck_assert_uint_gt(first_ms, 0);
    h.now_ms += first_ms;
    heard_fetch(&h, source, &fetch, items);
    ck_assert_uint_gt(source->ops->next_ready_ms(source->self, NULL) - h.now_ms, first_ms);
    h.now_ms += 60000;
    ((lii_broker *)source->self)->connect_ms = 60000; /* it would wait for so long */
    ck_assert_int_eq(source->ops->fetch(source->self, NULL, 0, &fetch), LI_OK);
    source->ops->close(source->self);
    source->ops->free(source->self);
    bad_broker_free(&b);
}

#endif

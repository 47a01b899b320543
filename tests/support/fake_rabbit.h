/* fake_rabbit.h - one queue of a broker that speaks AMQP 0-9-1 as RabbitMQ does, on a port of its own: it sends no more
 * than its consumer wants without acknowledgement, and what is given back comes again in its place, marked as
 * redelivered. One consumer at a time. */
#ifndef TESTS_SUPPORT_FAKE_RABBIT_H
#define TESTS_SUPPORT_FAKE_RABBIT_H

#include <arpa/inet.h>
#include <check.h>
#include <pthread.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { RABBIT_MOST = 32 };

typedef struct fake_rabbit {
    int fd, port;
    pthread_t thread;
    pthread_mutex_t lock; /* for all below */
    struct {
        int is_acked, is_again;
        int n_rejected;
        uint64_t tag;                /* 0: it waits */
    } messages[RABBIT_MOST];         /* their bodies: "0", "1", … */
    int n_messages, n_out, most_out; /* without an answer: now, and at most ever */
    int prefetch, heartbeat;         /* as the consumer wants them */
    int offered_heartbeat;           /* in seconds, below 256; 0: none is proposed */
    int n_heartbeats;                /* that have arrived */
    int n_returned;                  /* answers that gave something back */
    int n_acks;                      /* answers that took something */
    int n_crossing;                  /* so many new ones are on the line when the next is given back */
    int crosses_after;               /* but only after so many were rejected */
    int n_deleted;                   /* 1: the queue is deleted before its first message, and made again */
    int tells_deletion;              /* the client wants to hear of that */
    int has_rival;                   /* another consumer takes what is given back */
    int n_wrong;                     /* answers about a message that was not out */
    int refuses_depth;               /* it closes the channel of a queue.declare */
    int is_stream;                   /* it refuses a subscription with x-priority */
    int peer;                        /* the socket of the consumer */
    uint64_t last_tag;
    char consumer_tag[64]; /* of the latest basic.consume */
    int n_subscriptions;
    int n_active;            /* those that are not canceled */
    int n_wakes;             /* brief ones, which n_subscriptions omits */
    int next_prefetch;       /* basic.qos applies to later subscriptions */
    uint64_t subscribed_tag; /* the deliveries up to this one do not count toward its prefetch */
    size_t (*write_properties)(char *out, size_t size, int index); /* NULL: messages have none */
} fake_rabbit;

typedef struct rabbit_frame {
    unsigned char type, channel;
    size_t len;
    unsigned char data[4096];
} rabbit_frame;

static inline int rabbit_take(int fd, void *to, size_t len)
{
    return recv(fd, to, len, MSG_WAITALL) == (ssize_t)len;
}

static inline uint64_t rabbit_number(const unsigned char *p, size_t len)
{
    uint64_t n = 0;

    while (len-- > 0)
        n = n << 8 | *p++;
    return n;
}

static inline int rabbit_read(int fd, rabbit_frame *f)
{
    unsigned char head[7], end;

    if (!rabbit_take(fd, head, sizeof head))
        return 0;
    f->type = head[0];
    f->channel = head[2];
    f->len = (size_t)rabbit_number(head + 3, 4);
    return f->len <= sizeof f->data && rabbit_take(fd, f->data, f->len) && rabbit_take(fd, &end, 1) && end == 0xCE;
}

static inline void rabbit_write(int fd, int type, int channel, const char *data, size_t len)
{
    unsigned char frame[512] = { (unsigned char)type, 0, (unsigned char)channel, 0, 0, (unsigned char)(len >> 8),
                                 (unsigned char)len };

    memcpy(frame + 7, data, len);
    frame[7 + len] = 0xCE;
    if (send(fd, frame, len + 8, MSG_NOSIGNAL) < 0)
        shutdown(fd, SHUT_RDWR);
}
#define RABBIT_SAY(fd, channel, text) rabbit_write(fd, 1, channel, text, sizeof(text) - 1)

static inline void rabbit_send_locked(const fake_rabbit *r, int fd, int i)
{
    char rest[] = "\0\0\0\0\0\0\0\0\0\1x\1q"; /* the delivery tag, redelivered, the exchange and the routing key */
    char deliver[100] = "\0\x3c\0\x3c";
    char head[500] = "\0\x3c";
    char body[12];
    size_t len = strlen(r->consumer_tag);

    deliver[4] = (char)len;
    memcpy(deliver + 5, r->consumer_tag, len);
    rest[7] = (char)r->messages[i].tag;
    rest[8] = (char)r->messages[i].is_again;
    memcpy(deliver + 5 + len, rest, sizeof rest);
    rabbit_write(fd, 1, 1, deliver, 5 + len + sizeof rest - 1);
    head[11] = (char)snprintf(body, sizeof body, "%d", i);
    len = r->write_properties ? r->write_properties(head + 12, sizeof head - 12, i) : 2;
    rabbit_write(fd, 2, 1, head, 12 + len);
    rabbit_write(fd, 3, 1, body, strlen(body));
}

static inline void rabbit_deliver_locked(fake_rabbit *r, int fd)
{
    int credit = r->n_active > 0 ? r->prefetch : 0;

    for (int i = 0; i < r->n_messages; i++)
        if (r->messages[i].tag > r->subscribed_tag)
            credit--;
    for (int i = 0; i < r->n_messages && credit > 0; i++) {
        if (r->messages[i].is_acked || r->messages[i].tag)
            continue;
        r->messages[i].tag = ++r->last_tag;
        credit--;
        r->n_out++;
        r->most_out = r->n_out > r->most_out ? r->n_out : r->most_out;
        rabbit_send_locked(r, fd, i);
    }
}

/* is_done 0: it comes again. */
static inline void rabbit_settle_locked(fake_rabbit *r, uint64_t tag, int is_multiple, int is_done)
{
    int i;

    r->n_returned += !is_done;
    for (i = 0; i < r->n_messages; i++)
        if (r->messages[i].tag == tag || (is_multiple && r->messages[i].tag && r->messages[i].tag < tag)) {
            r->messages[i].is_acked = is_done;
            r->messages[i].is_again = 1;
            r->messages[i].tag = 0;
            r->n_out--;
        }
}

/* Who answers about a message that is not out has lost its channel; here it is the connection. */
static inline void rabbit_take_answer_locked(fake_rabbit *r, int fd, const rabbit_frame *f, int is_done)
{
    uint64_t tag = rabbit_number(f->data + 4, 8);
    int i = 0;

    if (tag == 0 && !is_done) /* all of them, which the end of the connection requeues */
        return;
    while (i < r->n_messages && r->messages[i].tag != tag)
        i++;
    if (i < r->n_messages) {
        int is_reject = f->data[3] == 90;

        r->messages[i].n_rejected += is_reject;
        rabbit_settle_locked(r, tag, !is_reject && (f->data[12] & 1), is_done);
        return;
    }
    r->n_wrong++;
    shutdown(fd, SHUT_RDWR);
}

/* Sent before the broker reads what comes at the same time. */
static inline void rabbit_cross_locked(fake_rabbit *r, int fd)
{
    for (; r->n_crossing > 0; r->n_crossing--)
        r->n_messages++;
    rabbit_deliver_locked(r, fd);
}

static inline void rabbit_tell_depth_locked(const fake_rabbit *r, int fd, int channel)
{
    char declared[] = "\0\x32\0\x0b\1q\0\0\0\0\0\0\0\1";

    for (int i = 0; i < r->n_messages; i++)
        if (!r->messages[i].is_acked && !r->messages[i].tag)
            declared[9]++;
    if (r->refuses_depth)
        RABBIT_SAY(fd, channel, "\0\x14\0\x28\1\x93\7REFUSED\0\0\0\0");
    else
        RABBIT_SAY(fd, channel, declared);
}

static inline void rabbit_answer(fake_rabbit *r, int fd, const rabbit_frame *f)
{
    char tune[] = "\0\x0a\0\x1e\0\0\0\2\0\0\0\0";

    if (f->type == 8) {
        r->n_heartbeats++;
        rabbit_write(fd, 8, 0, "", 0);
    }
    switch (f->type == 1 ? rabbit_number(f->data, 2) * 1000 + rabbit_number(f->data + 2, 2) : 0) {
    case 10011:
        r->tells_deletion = memmem(f->data, f->len,
                                   "\x16"
                                   "consumer_cancel_notifyt\1",
                                   25) != NULL;
        tune[11] = (char)r->offered_heartbeat;
        RABBIT_SAY(fd, 0, tune);
        break;
    case 10031:
        r->heartbeat = (int)rabbit_number(f->data + 10, 2);
        break;
    case 10040:
        r->n_active = 0;
        RABBIT_SAY(fd, 0, "\0\x0a\0\x29\0");
        break;
    case 10050:
        RABBIT_SAY(fd, 0, "\0\x0a\0\x33");
        break;
    case 20010:
        RABBIT_SAY(fd, f->channel, "\0\x14\0\x0b\0\0\0\0");
        break;
    case 50010:
        rabbit_tell_depth_locked(r, fd, f->channel);
        break;
    case 60010:
        if (f->channel == 1)
            r->next_prefetch = (int)rabbit_number(f->data + 8, 2);
        RABBIT_SAY(fd, f->channel, "\0\x3c\0\x0b");
        break;
    case 60030:
        r->n_active--;
        if (!f->data[f->len - 1]) /* nowait */
            RABBIT_SAY(fd, 1, "\0\x3c\0\x1f\1c");
        break;
    case 60020:
        if (r->is_stream && memmem(f->data, f->len, "x-priority", 10)) {
            RABBIT_SAY(fd, 1, "\0\x14\0\x28\1\x96\x18invalid arg 'x-priority'\0\0\0\0");
            break;
        }
        r->n_active++;
        if (memmem(f->data, f->len, "wake-", 5)) { /* it is canceled at once */
            r->n_wakes++;
            break;
        }
        r->prefetch = r->next_prefetch;
        snprintf(r->consumer_tag, sizeof r->consumer_tag, "%.*s", f->data[7 + f->data[6]],
                 (const char *)f->data + 8 + f->data[6]);
        r->subscribed_tag = r->last_tag;
        r->n_subscriptions++;
        RABBIT_SAY(fd, 1, "\0\x3c\0\x15\1c");
        break;
    case 60090:
        if (r->n_returned >= r->crosses_after)
            rabbit_cross_locked(r, fd);
        rabbit_take_answer_locked(r, fd, f, r->has_rival || !(f->data[12] & 1));
        break;
    case 60120:
        rabbit_cross_locked(r, fd);
        rabbit_take_answer_locked(r, fd, f, r->has_rival);
        break;
    case 60080:
        r->n_acks++;
        rabbit_take_answer_locked(r, fd, f, 1);
        break;
    default:
        break;
    }
}

static inline void *rabbit_main(void *user)
{
    static rabbit_frame f;
    fake_rabbit *r = user;
    int fd, is_consumed, i;

    while ((fd = accept(r->fd, NULL, NULL)) >= 0) {
        is_consumed = 0;
        if (rabbit_take(fd, f.data, 8)) /* "AMQP" and its version */
            RABBIT_SAY(fd, 0, "\0\x0a\0\x0a\0\x09\0\0\0\0\0\0\0\5PLAIN\0\0\0\5en_US");
        while (rabbit_read(fd, &f)) {
            pthread_mutex_lock(&r->lock);
            r->peer = fd;
            rabbit_answer(r, fd, &f);
            is_consumed |= f.type == 1 && f.data[1] == 60 && f.data[3] == 20;
            if (is_consumed && r->n_deleted > 0) {
                r->n_deleted--;
                is_consumed = 0;
                if (r->tells_deletion)
                    RABBIT_SAY(fd, 1, "\0\x3c\0\x1e\1c\1");
            }
            if (is_consumed)
                rabbit_deliver_locked(r, fd);
            pthread_mutex_unlock(&r->lock);
        }
        pthread_mutex_lock(&r->lock);
        for (i = 0; i < r->n_messages; i++) /* what had no answer is the broker's again */
            if (r->messages[i].tag)
                rabbit_settle_locked(r, r->messages[i].tag, 0, 0);
        pthread_mutex_unlock(&r->lock);
        close(fd);
    }
    return NULL;
}

static inline void rabbit_start(fake_rabbit *r, int n_messages)
{
    struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t size = sizeof at;

    memset(r, 0, sizeof *r);
    pthread_mutex_init(&r->lock, NULL);
    r->n_messages = n_messages;
    r->offered_heartbeat = 60;
    r->fd = socket(AF_INET, SOCK_STREAM, 0);
    ck_assert_int_eq(bind(r->fd, (const struct sockaddr *)&at, size), 0);
    ck_assert_int_eq(listen(r->fd, 8), 0);
    getsockname(r->fd, (struct sockaddr *)&at, &size);
    r->port = ntohs(at.sin_port);
    ck_assert_int_eq(pthread_create(&r->thread, NULL, rabbit_main, r), 0);
}

/* When its consumer has left. */
static inline void rabbit_stop(fake_rabbit *r)
{
    shutdown(r->fd, SHUT_RDWR);
    pthread_join(r->thread, NULL);
    close(r->fd);
}

#endif

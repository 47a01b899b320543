/* fake_aws.h - a server that speaks as AWS services do, on a port of its own: it answers what it was told to, refuses,
 * lies and stalls.
 *
 * Answers are told in order, each for an action: the next request of that action gets it. What has none gets the
 * action's last one with `always`, or {}. What was asked is kept as text. */
#ifndef TESTS_SUPPORT_FAKE_AWS_H
#define TESTS_SUPPORT_FAKE_AWS_H

#include <arpa/inet.h>
#include <check.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "support/wait.h"

enum {
    FAKE_WHOLE = 0,
    FAKE_HALF = 1,
    FAKE_NEVER = 2,
    FAKE_CLOSES = 3,
    FAKE_LATE = 4
}; /* how an answer ends; LATE: it waits for is_let */
enum { FAKE_ANSWERS = 64, FAKE_ASKED = 400 };

typedef struct fake_answer {
    /* what the X-Amz-Target, or the first line, has in it; or a part of the target, a space, and how the body begins */
    char action[100];
    int status, how, is_used, is_always;
    const char *body;   /* static */
    const char *header; /* one more line of the response, with its CRLF; NULL if there is none */
} fake_answer;

typedef struct fake_aws {
    int fd, port, is_ending;
    pthread_t thread;
    pthread_mutex_t lock;
    fake_answer answers[FAKE_ANSWERS];
    int n_answers;
    char *asked[FAKE_ASKED];      /* "ACTION BODY" */
    char regions[FAKE_ASKED][32]; /* that each request was signed for */
    char keys[FAKE_ASKED][32];    /* the access key ID that signed each */
    double times_ms[FAKE_ASKED];  /* when each arrived, by the monotonic clock */
    int n_asked;
    atomic_int n_open, n_accepted, is_let;
} fake_aws;

typedef struct fake_peer {
    fake_aws *fake;
    int fd;
} fake_peer;

static inline void fake_add(fake_aws *f, const char *action, int status, int how, const char *body, int is_always)
{
    fake_answer *a;

    pthread_mutex_lock(&f->lock);
    ck_assert_int_lt(f->n_answers, FAKE_ANSWERS);
    a = &f->answers[f->n_answers++];
    snprintf(a->action, sizeof a->action, "%s", action);
    a->status = status;
    a->how = how;
    a->body = body;
    a->is_always = is_always;
    pthread_mutex_unlock(&f->lock);
}

static inline void fake_say(fake_aws *f, const char *action, int status, int how, const char *body)
{
    fake_add(f, action, status, how, body, 0);
}

static inline void fake_always(fake_aws *f, const char *action, const char *body)
{
    fake_add(f, action, 200, FAKE_WHOLE, body, 1);
}

static inline int fake_is_for(const fake_answer *a, const char *action, const char *body)
{
    const char *begin = strchr(a->action, ' ');

    if (strstr(action, a->action))
        return 1;
    return begin && strncmp(body, begin + 1, strlen(begin + 1)) == 0 &&
           memmem(action, strlen(action), a->action, (size_t)(begin - a->action));
}

static inline fake_answer fake_answer_to(fake_aws *f, const char *action, const char *body, const char *credential)
{
    fake_answer found = { "", 200, FAKE_WHOLE, 0, 0, "{}", NULL };
    struct timespec now;
    int i;

    clock_gettime(CLOCK_MONOTONIC, &now);
    pthread_mutex_lock(&f->lock);
    if (f->n_asked < FAKE_ASKED) {
        if (credential)
            sscanf(credential, "Credential=%31[^/]/%*[^/]/%31[^/]", f->keys[f->n_asked], f->regions[f->n_asked]);
        f->times_ms[f->n_asked] = (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
        f->asked[f->n_asked] = malloc(strlen(action) + strlen(body) + 2);
        sprintf(f->asked[f->n_asked++], "%s %s", action, body);
    }
    for (i = 0; i < f->n_answers; i++)
        if (!f->answers[i].is_used && fake_is_for(&f->answers[i], action, body)) {
            found = f->answers[i];
            if (!found.is_always) {
                f->answers[i].is_used = 1;
                break;
            }
        }
    pthread_mutex_unlock(&f->lock);
    return found;
}

/* How many requests had both texts in them; which: the last of them, may be NULL. */
static inline int fake_count(fake_aws *f, const char *action, const char *part, const char **which)
{
    int i, n = 0;

    pthread_mutex_lock(&f->lock);
    for (i = 0; i < f->n_asked; i++)
        if (strstr(f->asked[i], action) && strstr(f->asked[i], part)) {
            n++;
            if (which)
                *which = f->asked[i];
        }
    pthread_mutex_unlock(&f->lock);
    return n;
}

/* One request and its answer: 0, or -1 when the connection has ended. An answer without news takes a moment, as a long
 * poll does. */
static inline int fake_serve(fake_aws *f, int fd, char *text, size_t size)
{
    size_t len = 0, body_len = 0, head;
    char action[300] = "", answer[300], *end = NULL, *at;
    fake_answer a;
    ssize_t n;

    while (!end || len < (size_t)(end - text) + 4 + body_len) {
        n = recv(fd, text + len, size - 1 - len, 0);
        if (n <= 0)
            return -1;
        len += (size_t)n;
        text[len] = '\0';
        end = end ? end : strstr(text, "\r\n\r\n");
        at = end ? strcasestr(text, "\r\nContent-Length:") : NULL;
        body_len = at && at < end ? strtoul(at + 17, NULL, 10) : 0;
    }
    at = strcasestr(text, "X-Amz-Target: ");
    if (at && at < end)
        snprintf(action, sizeof action, "%.*s", (int)strcspn(at + 14, "\r\n"), at + 14);
    else
        snprintf(action, sizeof action, "%.*s", (int)strcspn(text, "\r\n"), text);
    if (strncmp(text, "POST /elsewhere ", 16) == 0 || strncmp(text, "GET /elsewhere ", 15) == 0)
        snprintf(action, sizeof action, "elsewhere"); /* where answers of 3xx point to */
    a = fake_answer_to(f, action, end + 4, strstr(text, "Credential="));
    if (a.how == FAKE_NEVER) {
        while (recv(fd, text, size, 0) > 0)
            ;
        return -1;
    }
    if (a.how == FAKE_CLOSES)
        return -1;
    while (a.how == FAKE_LATE && !atomic_load(&f->is_let))
        poll(NULL, 0, 1);
    if (strcmp(a.body, "{}") == 0)
        poll(NULL, 0, 5);
    head = (size_t)snprintf(
        answer, sizeof answer,
        "HTTP/1.1 %d X\r\n%s%sContent-Type: application/x-amz-json-1.0\r\nContent-Length: %zu\r\n\r\n", a.status,
        a.status / 100 == 3 ? "Location: /elsewhere\r\n" : "", a.header ? a.header : "", strlen(a.body));
    if (send(fd, answer, head, MSG_NOSIGNAL | MSG_MORE) < 0 ||
        send(fd, a.body, a.how == FAKE_HALF ? strlen(a.body) / 2 : strlen(a.body), MSG_NOSIGNAL) < 0)
        return -1;
    return a.how == FAKE_HALF ? -1 : 0;
}

static inline void *fake_peer_main(void *argument)
{
    fake_peer *p = argument;
    char *text = malloc(1 << 20);

    while (text && fake_serve(p->fake, p->fd, text, 1 << 20) == 0)
        ;
    free(text);
    close(p->fd);
    atomic_fetch_sub(&p->fake->n_open, 1);
    free(p);
    return NULL;
}

static inline void *fake_main(void *argument)
{
    fake_aws *f = argument;
    pthread_t thread;
    fake_peer *p;
    int fd, one = 1;

    while ((fd = accept(f->fd, NULL, NULL)) >= 0) {
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
        p = malloc(sizeof *p);
        p->fake = f;
        p->fd = fd;
        atomic_fetch_add(&f->n_open, 1);
        atomic_fetch_add(&f->n_accepted, 1);
        if (pthread_create(&thread, NULL, fake_peer_main, p) == 0)
            pthread_detach(thread);
    }
    return NULL;
}

static inline void fake_start(fake_aws *f)
{
    struct sockaddr_in a;
    socklen_t len = sizeof a;

    memset(f, 0, sizeof *f);
    memset(&a, 0, sizeof a);
    a.sin_family = AF_INET;
    a.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    pthread_mutex_init(&f->lock, NULL);
    f->fd = socket(AF_INET, SOCK_STREAM, 0);
    ck_assert_int_eq(bind(f->fd, (struct sockaddr *)&a, sizeof a), 0);
    ck_assert_int_eq(listen(f->fd, 50), 0);
    getsockname(f->fd, (struct sockaddr *)&a, &len);
    f->port = ntohs(a.sin_port);
    ck_assert_int_eq(pthread_create(&f->thread, NULL, fake_main, f), 0);
}

/* When its clients have left. */
static inline void fake_stop(fake_aws *f)
{
    int i;

    atomic_store(&f->is_let, 1);
    shutdown(f->fd, SHUT_RDWR);
    pthread_join(f->thread, NULL);
    close(f->fd);
    WAIT_WHILE(atomic_load(&f->n_open) > 0)
        poll(NULL, 0, 1);
    for (i = 0; i < f->n_asked; i++)
        free(f->asked[i]);
    pthread_mutex_destroy(&f->lock);
}

#endif

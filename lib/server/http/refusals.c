/* refusals.c - logs refused requests without flooding the log. The first refusal with a status is logged at once, and
 * further ones are counted and summarized every ten seconds. Any thread counts them, and the I/O loop writes the
 * summaries. */
#include <string.h>

#include "server/http/http.h"

enum { AGAIN_SECONDS = 10 };

/* What whoever runs the server can do something about. An error of the client's own is none of these. */
static const int statuses[N_REFUSALS] = { 403, 408, 413, 429, 431, 503 };

/* How much of a target is told: not what may be a secret, a query or the token of an awaited answer, and no bytes that
 * are no text. */
static int shown(const char *target)
{
    static const char token[] = "/responses/";
    const char *secret = strstr(target, token);
    size_t i = 0;
    size_t len = secret ? (size_t)(secret - target) + sizeof token - 1 : 200;

    while (i < len && target[i] > ' ' && target[i] != '?')
        i++;
    return (int)i;
}

void refusals_count(http_server *h, int status, const char *target)
{
    int is_first;
    int i = 0;

    if (status < 403 || (status == 503 && h->context->shutdown_phase))
        return;
    while (i < N_REFUSALS && statuses[i] != status)
        i++;
    if (i == N_REFUSALS)
        return;
    pthread_mutex_lock(&h->lock);
    is_first = h->refusals[i].told_at == 0;
    if (is_first)
        h->refusals[i].told_at = time(NULL);
    else
        h->refusals[i].n++;
    pthread_mutex_unlock(&h->lock);
    if (is_first)
        log_line(LI_LOG_WARN, "rejected a request with status %d: %.*s", status, shown(target), target);
}

void refusals_tell(http_server *h, time_t now)
{
    int i;

    for (i = 0; i < N_REFUSALS; i++) {
        unsigned long n;

        pthread_mutex_lock(&h->lock);
        n = 0;
        if (h->refusals[i].told_at != 0 && now - h->refusals[i].told_at >= AGAIN_SECONDS)
            n = h->refusals[i].n + 1;
        if (n > 0) {
            h->refusals[i].n = 0;
            h->refusals[i].told_at = n > 1 ? now : 0;
        }
        pthread_mutex_unlock(&h->lock);
        if (n > 1)
            log_line(LI_LOG_WARN, "rejected %lu more requests with status %d in the last %d seconds", n - 1,
                     statuses[i], AGAIN_SECONDS);
    }
}

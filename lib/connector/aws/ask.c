/* ask.c - sends one request and waits for its response. It implements li_part.ask, which sets up a resource before a
 * source reads from it. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/format/service_call.h"
#include "connector/aws/aws.h"
#include "connector/aws/judge.h"

enum { TIMEOUT_MS = 10000, END_S = 20 };

typedef struct waiting {
    pthread_mutex_t lock;
    pthread_cond_t over;
    int is_over;
} waiting;

static void done(lii_aws_request *r)
{
    waiting *w = r->user;

    pthread_mutex_lock(&w->lock);
    w->is_over = 1;
    pthread_cond_signal(&w->over);
    pthread_mutex_unlock(&w->lock);
}

/* The request normally ends first, by its own timeout. END_S only matters if the client's thread could not be
 * started. */
static void wait_for(waiting *w)
{
    struct timespec end;

    clock_gettime(CLOCK_REALTIME, &end);
    end.tv_sec += END_S;
    pthread_mutex_lock(&w->lock);
    while (!w->is_over && pthread_cond_timedwait(&w->over, &w->lock, &end) == 0)
        ;
    pthread_mutex_unlock(&w->lock);
}

static li_status answer_of(const lii_aws_request *r, const li_writer *answer, li_error *err)
{
    char text[LII_AWS_TEXT];
    li_status status;

    if (r->status == LI_OK && answer && r->answer.len > 0)
        return answer->write(answer->self, r->answer.data, r->answer.len);
    if (r->status == LI_OK)
        return LI_OK;
    if (lii_service_is_conflict(r->code))
        return lii_fail(err, LI_E_CONFLICT, LI_DETAIL_NONE, r->action, LI_Z, "the resource already exists (%s)",
                        r->code);
    lii_aws_describe(r, r->status, text);
    if (r->http >= 502 && r->http <= 504)
        status = LI_E_IO;
    else if (r->http && r->status == LI_E_IO)
        status = LI_E_INVALID;
    else
        status = r->status;
    return lii_fail(err, status, LI_DETAIL_NONE, r->action, LI_Z, "%s", text);
}

/* action is "METHOD /path", or a value of X-Amz-Target. */
static void set_action(lii_aws_request *r, char *action)
{
    char *space = strchr(action, ' ');

    if (space) {
        *space = '\0';
        r->method = action;
        r->path = space + 1;
        r->type = strcmp(r->endpoint->service, "lambda") == 0 ? "application/json" : "application/xml";
        return;
    }
    r->action = action;
    r->type = lii_service_content_type(action);
}

li_status lii_aws_ask(const li_endpoint *endpoint, li_slice region, li_slice action, li_slice body,
                      const li_writer *answer, li_error *err)
{
    waiting w = { PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, 0 };
    lii_aws *client = lii_aws_new(&lii_malloc_allocator);
    lii_aws_endpoint *endpoints = NULL;
    char text[LII_AWS_REGION], name[400];
    lii_aws_request r;
    li_status status;

    if (!client)
        return lii_no_memory(err, "a client of AWS services");
    status = lii_aws_configure(client, lii_aws_getenv("AWS_CA_BUNDLE"), 0, err);
    if (status == LI_OK)
        status = lii_aws_endpoint_add(client, &endpoints, endpoint, err);
    if (status == LI_OK) {
        snprintf(text, sizeof text, "%.*s", LII_TEXT(lii_measured(region)));
        snprintf(name, sizeof name, "%.*s", LII_TEXT(lii_measured(action)));
        lii_aws_request_begin(&r, endpoints, text);
        set_action(&r, name);
        r.timeout_ms = TIMEOUT_MS;
        r.done = done;
        r.user = &w;
        r.status = LI_E_TIMEOUT;
        body = lii_measured(body);
        lii_buf_add(&r.body, body.ptr, body.len);
        lii_aws_send(&r, 0);
        wait_for(&w);
    }
    lii_aws_stop(client);
    if (status == LI_OK) {
        status = answer_of(&r, answer, err);
        lii_aws_request_end(&r);
    }
    lii_aws_endpoints_free(endpoints);
    lii_aws_free(client);
    return status;
}

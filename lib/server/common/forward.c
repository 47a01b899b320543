/* forward.c - forwards the requests for other AWS services that reach the Lambda API's port to their endpoints, so that
 * one AWS_ENDPOINT_URL serves all services. A request keeps the client's own signature: the server never lends its
 * credentials. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/slice.h"
#include "server/common/proxy.h"

typedef struct forwarded {
    const char *url;
    li_api_respond respond;
    void *user;
    int is_sync_execution;
} forwarded;

/* A client's signature for this server would be wrong at real AWS. */
static const char *find_url(const server_context *context, const char *service)
{
    const char *url = NULL;

    if (context->relay.send)
        url = endpoints_find(&context->options, service);
    if (url && strncmp(url, "http", 4) == 0 && !endpoints_is_aws(url))
        return url;
    return NULL;
}

int forward_is_wanted(const server_context *context, const char *service)
{
    return find_url(context, service) != NULL;
}

/* The endpoints whose last request has failed, so that an outage is logged once. They point into the options. */
static struct {
    pthread_mutex_t lock;
    const char *urls[MAX_ENDPOINTS + 1];
    int n;
} failing = { .lock = PTHREAD_MUTEX_INITIALIZER };

/* Returns whether the endpoint was failing before. */
static int set_failing(const char *url, int is_failing)
{
    int was_failing;
    int i = 0;

    pthread_mutex_lock(&failing.lock);
    while (i < failing.n && strcmp(failing.urls[i], url) != 0)
        i++;
    was_failing = i < failing.n;
    if (was_failing && !is_failing)
        failing.urls[i] = failing.urls[--failing.n];
    if (!was_failing && is_failing && failing.n <= MAX_ENDPOINTS)
        failing.urls[failing.n++] = url;
    pthread_mutex_unlock(&failing.lock);
    return was_failing;
}

static void fail(const char *url, li_slice why, li_api_respond respond, void *user)
{
    li_api_response response = { .size = sizeof response };
    char text[600];

    snprintf(text, sizeof text, "Cannot forward the request to the emulator at %s: %.*s", url, (int)why.len, why.ptr);
    if (!set_failing(url, 1))
        log_line(LI_LOG_WARN, "%s. Check that it is running, and the URL of --emulator or --endpoint", text);
    response.body = (li_slice){ text, strlen(text) };
    respond(user, &response);
}

static void pass_on(void *user, const li_api_response *response)
{
    forwarded *f = user;

    if (response->status == 200 && f->is_sync_execution)
        state_machines_take_response(response->body);
    if (response->status != 0 && response->status != 503) /* this server responds with 503 if the URL is its own */
        set_failing(f->url, 0);
    if (response->status == 0)
        fail(f->url, response->body, f->respond, f->user);
    else
        f->respond(f->user, response);
    free(f);
}

static int has_header(const li_api_request *request, const char *wanted_name, const char *wanted_value)
{
    size_t i;

    for (i = 0; i < request->n_headers; i++) {
        li_slice name = lii_measured(request->headers[i].name);
        li_slice value = lii_measured(request->headers[i].value);

        if (lii_slice_is_nocase(name, wanted_name) && lii_slice_is(value, wanted_value))
            return 1;
    }
    return 0;
}

static void send_now(const server_context *context, const char *url, const li_api_request *request,
                     li_api_respond respond, void *user)
{
    forwarded *f = malloc(sizeof *f);
    li_error err = LI_ERROR_INIT;

    snprintf(err.text, sizeof err.text, "out of memory");
    if (f)
        *f = (forwarded){ url, respond, user,
                          has_header(request, "X-Amz-Target", "AWSStepFunctions.StartSyncExecution") };
    if (f && context->relay.send(context->relay.self, url, request, pass_on, f, &err) == LI_OK)
        return;
    free(f);
    fail(url, (li_slice){ err.text, strlen(err.text) }, respond, user);
}

/* ---- requests that wait for the proxies of their functions */

typedef struct held_request {
    proxies_job job;
    const server_context *context;
    forwarded to;
    char service[64];
    li_api_request request;
    li_api_header headers[]; /* the texts of the request follow them */
} held_request;

static void send_held(proxies_job *job)
{
    held_request *h = (held_request *)job;

    triggers_check_request(h->context, h->service, &h->request, 1);
    send_now(h->context, h->to.url, &h->request, h->to.respond, h->to.user);
    free(h);
}

/* Returns NULL if memory ran out. */
static held_request *copy_request(const li_api_request *from)
{
    size_t size = lii_measured(from->method).len + lii_measured(from->target).len + lii_measured(from->body).len;
    held_request *h;
    char *texts;
    size_t i;

    for (i = 0; i < from->n_headers; i++)
        size += sizeof *h->headers + lii_measured(from->headers[i].name).len + lii_measured(from->headers[i].value).len;
    h = calloc(1, sizeof *h + size);
    if (!h)
        return NULL;
    texts = (char *)(h->headers + from->n_headers);
    h->request.size = sizeof h->request;
    h->request.method = lii_slice_append(&texts, lii_measured(from->method));
    h->request.target = lii_slice_append(&texts, lii_measured(from->target));
    h->request.body = lii_slice_append(&texts, lii_measured(from->body));
    h->request.headers = h->headers;
    h->request.n_headers = from->n_headers;
    for (i = 0; i < from->n_headers; i++) {
        h->headers[i].name = lii_slice_append(&texts, lii_measured(from->headers[i].name));
        h->headers[i].value = lii_slice_append(&texts, lii_measured(from->headers[i].value));
    }
    return h;
}

static void hold(const server_context *context, const char *service, const li_api_request *request, forwarded to)
{
    held_request *h = copy_request(request);

    if (!h) {
        fail(to.url, LII_S("out of memory"), to.respond, to.user);
        return;
    }
    h->job.run = send_held;
    h->context = context;
    h->to = to;
    snprintf(h->service, sizeof h->service, "%s", service);
    proxies_post(&h->job);
}

void forward_send(const server_context *context, const char *service, const li_api_request *request,
                  li_api_respond respond, void *user)
{
    const char *url = endpoints_find(&context->options, service); /* forward_is_wanted has accepted it */
    /* A template's user pool may have triggers whose proxies are still being created. */
    int is_for_pool = strcmp(service, "cognito-idp") == 0 && lii_measured(request->body).len > 0;
    int has_triggers = is_for_pool || triggers_are_in(service, request);

    if (has_header(request, "Via", LI_AWS_RELAY_VIA)) {
        fail(url, LII_S("that address is lambdainvoked itself, and not an emulator"), respond, user);
        return;
    }
    if (has_triggers && endpoints_is_emulator(&context->options, url)) {
        hold(context, service, request, (forwarded){ url, respond, user, 0 });
        return;
    }
    if (has_triggers)
        triggers_check_request(context, service, request, 0);
    send_now(context, url, request, respond, user);
}

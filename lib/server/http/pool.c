/* pool.c - the threads that call the API for requests that may block, so that the daemon's thread goes on serving the
 * others and the health check. In a cluster, any request may wait for the database. A single server uses them for
 * configuration calls that may wait for its storage or another service, and for invocations that wait for a build.
 *
 * Invocations, calls of other services and configuration calls have separate threads, so that those which wait cannot
 * hold up the other kinds. Threads start when they are needed. A request's connection stays suspended until the API has
 * returned, because the daemon owns the strings of its headers. */
#include <stdlib.h>
#include <string.h>

#include "base/private.h"
#include "base/slice.h"
#include "server/http/http.h"

enum { POOL_INVOCATIONS, POOL_SERVICES, POOL_CONFIGURATION, N_POOLS, POOL_THREADS = 32 };

typedef struct pool_job {
    struct pool_job *next;
    request *request;
    li_api_request given;
} pool_job;

typedef struct pool {
    pthread_mutex_t lock;
    pthread_cond_t work;
    pool_job *first, *last;
    int n_jobs, n_idle, n_threads, is_stopping;
    pthread_t threads[POOL_THREADS];
} pool;

static int is_invocation(const request *r)
{
    if (lii_starts_with(li_z(r->target), LII_S("/_aws/execute-api/")) ||
        lii_starts_with(li_z(r->target), LII_S("/_aws/lambda-url/")))
        return 1;
    return lii_starts_with(li_z(r->target), LII_S("/20")) && strstr(r->target, "invocations");
}

/* A running function must not time out because of a save. Its invocations therefore wait only for their own bundle,
 * and other kinds of calls never wait. */
static int may_wait_for_build(const request *r, const li_api_request *given)
{
    const server_context *context = r->http->context;
    const runtimes *all = r->http->runtimes;

    if (!all->read_saves || context->shutdown_phase || !is_invocation(r))
        return 0;
    all->read_saves(all->read_saves_user); /* the main loop may not have seen a save just before this request */
    if (context->build_wait == WAIT_FOR_ALL_BUILDS || context->build_wait == WAIT_FOR_OWN_PROJECT)
        return !headers_are_from_function(given);
    return context->build_wait != WAIT_FOR_NO_BUILD;
}

/* An emulator that responds promptly still lets a request have the code that was saved just before it. */
static int is_held_by_service(const server_context *context)
{
    enum { PATIENCE_MS = 1000 };
    uint64_t since_ms = context->uses_services_since_ms;

    return since_ms != 0 && clock_ms(CLOCK_MONOTONIC) - since_ms >= PATIENCE_MS;
}

/* Logs once for each reload, however many requests arrive during it. */
static void warn_of_previous_code(http_server *h)
{
    uint64_t since_ms = h->context->uses_services_since_ms;

    if (since_ms != 0 && atomic_exchange(&h->warned_of_wait_ms, since_ms) != since_ms)
        log_line(LI_LOG_WARN,
                 "requests may run the previous code, because the reload waits for the emulator or another service");
}

/* A request whose function is not known waits for all builds. A browser's preflight that no function handles does not,
 * because it would delay the request that follows it. */
static void wait_for_build(const pool_job *job)
{
    const struct timespec pause = { 0, 1000000 };
    const server_context *context = job->request->http->context;
    char name[LI_PRIVATE_FUNCTION_SIZE];
    const char *function = name;

    if (!may_wait_for_build(job->request, &job->given))
        return;
    li_private_api_find_function(job->request->generation->api, &job->given, name);
    if (!name[0] && lii_slice_is(lii_measured(job->given.method), "OPTIONS"))
        function = NULL;
    while (may_wait_for_build(job->request, &job->given) && context->await_build(context->await_user, function)) {
        if (is_held_by_service(context)) {
            warn_of_previous_code(job->request->http);
            return;
        }
        nanosleep(&pause, NULL);
    }
}

/* With virtual-auto, the request may now be waiting for time, so the I/O loop has to look at the clock again. */
static void release(request *r, int has_failed)
{
    http_server *h = r->http;

    answer_release(r, has_failed);
    h->n_pooled--;
    if (h->context->options.clock == CLOCK_VIRTUAL_AUTO)
        http_wake(h);
}

static void run_job(pool_job *job)
{
    request *r = job->request;
    li_status status;

    wait_for_build(job);
    status = li_api_handle(r->generation->api, &job->given, answer_give, r);
    free(job);
    request_forget_body(r);
    release(r, status != LI_OK);
}

static void *serve(void *user)
{
    pool *p = user;
    pool_job *job;

    pthread_mutex_lock(&p->lock);
    while (p->first || !p->is_stopping) {
        job = p->first;
        if (!job) {
            p->n_idle++;
            pthread_cond_wait(&p->work, &p->lock);
            p->n_idle--;
            continue;
        }
        p->first = job->next;
        p->n_jobs--;
        pthread_mutex_unlock(&p->lock);
        run_job(job);
        pthread_mutex_lock(&p->lock);
    }
    pthread_mutex_unlock(&p->lock);
    return NULL;
}

/* This only chooses the threads. The API decides what a request is. */
static int kind_of(const request *r)
{
    const char *type;

    /* they need no database, and are wanted most when it is down */
    if (lii_starts_with(li_z(r->target), LII_S("/_lambdainvoke/metrics")))
        return POOL_INVOCATIONS;
    if (lii_starts_with(li_z(r->target), LII_S("/20")) || lii_starts_with(li_z(r->target), LII_S("/_lambdainvoke/"))) {
        if (strstr(r->target, "invocations") || strstr(r->target, "/invoke-async"))
            return POOL_INVOCATIONS;
        if (strstr(r->target, "/durable-execution"))
            return POOL_SERVICES;
        return POOL_CONFIGURATION;
    }
    type = MHD_lookup_connection_value(r->connection, MHD_HEADER_KIND, "Content-Type");
    if (MHD_lookup_connection_value(r->connection, MHD_HEADER_KIND, "X-Amz-Target") ||
        (type && lii_starts_with(li_z(type), LII_S("application/x-www-form-urlencoded")) &&
         !lii_starts_with(li_z(r->target), LII_S("/_aws/"))))
        return POOL_SERVICES;
    return POOL_INVOCATIONS;
}

/* A configuration call may wait for the storage, the cluster's lock, code in S3, the source of a mapping or the
 * copy of a version's code. With a virtual clock it stays on the engine's thread if it can, so that runs are repeatable. */
static int may_block(const request *r)
{
    const server_context *context = r->http->context;

    if (strstr(r->target, "/_lambdainvoke/code/")) /* it may pack a folder */
        return 1;
    if (!lii_starts_with(li_z(r->target), LII_S("/20")) || kind_of(r) != POOL_CONFIGURATION)
        return 0;
    if (has_other_services(&context->options) || context->is_shared)
        return 1;
    if (context->options.clock != CLOCK_REAL)
        return 0;
    return context->is_persistent || (context->options.template && strstr(r->target, "/versions"));
}

int pools_take(const request *r, const li_api_request *given)
{
    if (!r->http->context->is_shared || r->http->context->is_one_loop)
        return may_block(r) || may_wait_for_build(r, given);
    return !lii_starts_with(li_z(r->target), LII_S("/_lambdainvoke/health"));
}

void pools_run(request *r, const li_api_request *given)
{
    pool *p = &r->http->pools[kind_of(r)];
    pool_job *job = malloc(sizeof *job);
    int is_queued;

    r->http->n_pooled++;
    pthread_mutex_lock(&p->lock);
    if (p->n_jobs >= p->n_idle && p->n_threads < POOL_THREADS &&
        pthread_create(&p->threads[p->n_threads], NULL, serve, p) == 0)
        p->n_threads++;
    is_queued = job && p->n_threads > 0;
    if (is_queued) {
        *job = (pool_job){ NULL, r, *given };
        if (p->first)
            p->last->next = job;
        else
            p->first = job;
        p->last = job;
        p->n_jobs++;
    }
    pthread_mutex_unlock(&p->lock);
    if (is_queued) {
        pthread_cond_signal(&p->work);
        return;
    }
    free(job);
    release(r, 1);
}

int pools_open(http_server *h)
{
    int i;

    h->pools = calloc(N_POOLS, sizeof *h->pools);
    for (i = 0; h->pools && i < N_POOLS; i++) {
        pthread_mutex_init(&h->pools[i].lock, NULL);
        pthread_cond_init(&h->pools[i].work, NULL);
    }
    return h->pools ? 0 : -1;
}

void pools_close(http_server *h)
{
    pool *p;

    for (p = h->pools; p && p < h->pools + N_POOLS; p++) {
        pthread_mutex_lock(&p->lock);
        p->is_stopping = 1;
        pthread_cond_broadcast(&p->work);
        pthread_mutex_unlock(&p->lock);
        while (p->n_threads > 0)
            pthread_join(p->threads[--p->n_threads], NULL);
        pthread_cond_destroy(&p->work);
        pthread_mutex_destroy(&p->lock);
    }
    free(h->pools);
    h->pools = NULL;
}

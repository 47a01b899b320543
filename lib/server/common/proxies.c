/* proxies.c - keeps proxies (proxy.c) of functions in the ministack of --emulator, so that its services can invoke
 * the functions. A thread of its own makes the calls, and also runs the jobs of forward.c and triggers.c.
 *
 * A function gets its proxy only when a job wants it, or if ministack has one from a previous run. A proxy takes
 * several calls, and most functions are never invoked by ministack.
 *
 * Once a second, the thread compares the engine's functions with what it has sent, and sends the differences. It also
 * asks for one proxy, whose absence means that ministack has lost its state. A job updates only the functions that it
 * names, so a client can create a function and its trigger without a pause. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/common/proxy.h"

enum { INTERVAL_MS = 1000, RETRY_ROUNDS = 10, NAME_SIZE = 72, MAX_WANTED = 10000 };

typedef struct known_proxy {
    char name[NAME_SIZE];
    cJSON *qualifiers; /* as they were sent; NULL: not sent yet */
    uint64_t round;    /* the last one in which the engine had the function */
    li_status status;  /* of the last proxy_put */
} known_proxy;

static struct {
    server_context *context; /* NULL: the thread is not running */
    pthread_t thread;
    _Atomic int is_stopping;

    pthread_mutex_t lock; /* guards the next three */
    pthread_cond_t wake;
    proxies_job *first, *last;
    int is_due;

    /* only the thread uses these */
    lii_table wanted; /* the names of the functions that need a proxy; each value is its key */
    int wants_all;
    lii_table known;     /* by name */
    size_t next_checked; /* an index into known */
    uint64_t round;
    int is_connected;
    int is_failing;     /* that was logged, and no round has succeeded since */
    char why_none[300]; /* why there will never be proxies; "": there is no such reason */
    li_error err;
} proxies = { .lock = PTHREAD_MUTEX_INITIALIZER,
              .wake = PTHREAD_COND_INITIALIZER,
              .wanted = { .allocator = &lii_malloc_allocator },
              .known = { .allocator = &lii_malloc_allocator },
              .err = LI_ERROR_INIT };

/* ---- which functions need a proxy */

static int is_wanted(const char *name)
{
    return proxies.wants_all || lii_table_get(&proxies.wanted, name, strlen(name));
}

/* If the name cannot be stored, all functions get a proxy. */
static void add_wanted(const char *name)
{
    char *copy;

    if (is_wanted(name))
        return;
    copy = proxies.wanted.count < MAX_WANTED ? strdup(name) : NULL;
    if (copy && lii_table_put(&proxies.wanted, copy, strlen(copy), copy, NULL) == LI_OK)
        return;
    free(copy);
    proxies.wants_all = 1;
}

/* ---- what has been sent */

/* Returns NULL if memory ran out. */
static known_proxy *find_or_add(const char *name)
{
    known_proxy *k = lii_table_get(&proxies.known, name, strlen(name));

    if (k || strlen(name) >= NAME_SIZE)
        return k;
    k = calloc(1, sizeof *k);
    if (!k)
        return NULL;
    snprintf(k->name, sizeof k->name, "%s", name);
    if (lii_table_put(&proxies.known, k->name, strlen(k->name), k, NULL) == LI_OK)
        return k;
    free(k);
    return NULL;
}

static void note_leftover(const char *name, int leads_here)
{
    add_wanted(name);
    if (leads_here)
        find_or_add(name);
}

static void forget(known_proxy *k)
{
    lii_table_remove(&proxies.known, k->name, strlen(k->name));
    cJSON_Delete(k->qualifiers);
    free(k);
}

static void forget_all(void)
{
    const lii_table_slot *slot;
    size_t i = 0;

    for (; (slot = lii_table_next(&proxies.known, &i)) != NULL; i++)
        forget(slot->value);
}

/* ---- what the engine has */

static void add_name(void *names, const li_function_info *info)
{
    lii_doc_append(names, cJSON_CreateString(info->name));
}

static void add_version(void *qualifiers, const li_function_info *info)
{
    lii_doc_append(qualifiers, cJSON_CreateString(info->full_version));
}

static void add_alias(void *qualifiers, const li_alias_info *info)
{
    lii_doc_append(qualifiers, cJSON_CreateString(info->name));
}

static cJSON *list_functions(void)
{
    generation *g = generation_take(proxies.context);
    cJSON *names = cJSON_CreateArray();

    li_function_each(g->engine, NULL, 0, SIZE_MAX, add_name, names);
    g->n_requests--;
    return names;
}

/* Returns NULL if the engine has no such function, or memory ran out. */
static cJSON *list_qualifiers(const char *name)
{
    generation *g = generation_take(proxies.context);
    cJSON *qualifiers = cJSON_CreateArray();
    li_status status = li_version_each(g->engine, name, LI_Z, LI_AFTER_LATEST, SIZE_MAX, add_version, qualifiers, NULL);

    if (status == LI_OK)
        status = li_alias_each(g->engine, name, LI_Z, add_alias, qualifiers, NULL);
    g->n_requests--;
    if (status == LI_OK && lii_doc_is_complete(qualifiers))
        return qualifiers;
    cJSON_Delete(qualifiers);
    return NULL;
}

/* ---- updates */

/* An emulator that has been down may have lost anything, so the next round begins anew. */
static int is_down(li_status status)
{
    if (status != LI_E_IO && status != LI_E_TIMEOUT)
        return 0;
    if (!proxies.is_failing)
        log_line(LI_LOG_WARN, "cannot update the proxies in the emulator (%s); the server keeps trying",
                 proxies.err.text);
    proxies.is_failing = 1;
    proxies.is_connected = 0;
    return 1;
}

static int may_call(void)
{
    return proxies.is_connected && !proxies.is_stopping;
}

/* Takes qualifiers. A failure is logged once, and a wrong account ID only for the triggers that it affects. */
static void send_function(known_proxy *k, cJSON *qualifiers)
{
    li_status status = proxy_put(proxies.context, k->name, qualifiers, &proxies.err);
    int is_news = status != LI_OK && status != k->status && status != LI_E_VALIDATION;

    if (!is_down(status) && is_news)
        log_line(LI_LOG_WARN, "the emulator cannot invoke %s: %s", k->name,
                 proxies.err.text[0] ? proxies.err.text : li_strerror(status));
    cJSON_Delete(k->qualifiers);
    k->qualifiers = qualifiers;
    k->status = status;
}

static int is_retry_due(const known_proxy *k)
{
    return k->status != LI_OK && k->status != LI_E_VALIDATION && proxies.round % RETRY_ROUNDS == 0;
}

static void update_function(const char *name)
{
    cJSON *qualifiers = list_qualifiers(name);
    known_proxy *k = qualifiers ? find_or_add(name) : lii_table_get(&proxies.known, name, strlen(name));

    if (!k) {
        cJSON_Delete(qualifiers);
        return;
    }
    k->round = proxies.round;
    if (qualifiers && (is_retry_due(k) || !cJSON_Compare(qualifiers, k->qualifiers, 1)))
        send_function(k, qualifiers);
    else
        cJSON_Delete(qualifiers);
}

static void delete_unwanted(void)
{
    const lii_table_slot *slot;
    li_status status;
    size_t i = 0;

    for (; may_call() && (slot = lii_table_next(&proxies.known, &i)) != NULL; i++) {
        known_proxy *k = slot->value;

        if (k->round == proxies.round)
            continue;
        status = proxy_delete(proxies.context, k->name, &proxies.err);
        if (!is_down(status) && status != LI_OK)
            log_line(LI_LOG_WARN, "cannot delete the proxy of %s in the emulator: %s", k->name, proxies.err.text);
        forget(k);
    }
}

/* Asks for the proxies in turn, so that one that was deleted by hand comes back too. */
static void check_connection(void)
{
    const lii_table_slot *slot;
    size_t n;

    for (n = 0; may_call() && n <= proxies.known.count; n++) {
        const known_proxy *k;

        slot = lii_table_next(&proxies.known, &proxies.next_checked);
        proxies.next_checked = slot ? proxies.next_checked + 1 : 0;
        k = slot ? slot->value : NULL;
        if (k && k->qualifiers && k->status == LI_OK) {
            proxies.is_connected = proxy_check(proxies.context, k->name, &proxies.err) == LI_OK;
            return;
        }
    }
}

/* The proxies of a previous run are noted, so that those without a function are deleted. */
static void connect_to_emulator(void)
{
    li_status status;

    if (proxies.is_connected || proxies.why_none[0])
        return;
    forget_all();
    status = proxy_probe(proxies.context, &proxies.err);
    if (status == LI_E_NOTSUP)
        snprintf(proxies.why_none, sizeof proxies.why_none, "%s", proxies.err.text);
    if (status == LI_OK)
        proxies.is_connected = !is_down(proxy_each(proxies.context, note_leftover, &proxies.err));
}

static void update_all(void)
{
    const cJSON *name;
    cJSON *names;

    check_connection();
    connect_to_emulator();
    if (!may_call())
        return;
    proxies.round++;
    names = list_functions();
    cJSON_ArrayForEach(name, names) {
        if (may_call() && is_wanted(name->valuestring))
            update_function(name->valuestring);
    }
    if (lii_doc_is_complete(names))
        delete_unwanted();
    if (proxies.is_connected)
        proxies.is_failing = 0;
    cJSON_Delete(names);
}

const char *proxies_prepare(const char *name)
{
    known_proxy *k;
    cJSON *qualifiers;

    add_wanted(name);
    check_connection();
    connect_to_emulator();
    if (proxies.why_none[0])
        return proxies.why_none;
    if (!may_call()) /* the caller's own request will fail */
        return NULL;
    qualifiers = list_qualifiers(name);
    if (!qualifiers && proxy_check(proxies.context, name, &proxies.err) == LI_E_NOT_FOUND)
        return "neither this server nor the emulator has a function of that name";
    k = qualifiers ? find_or_add(name) : NULL;
    if (!k) {
        cJSON_Delete(qualifiers);
        return NULL;
    }
    send_function(k, qualifiers);
    return k->status != LI_OK && may_call() ? proxies.err.text : NULL;
}

const char *proxies_check(const char *name)
{
    cJSON *qualifiers = list_qualifiers(name);
    int is_ours = qualifiers != NULL;

    cJSON_Delete(qualifiers);
    connect_to_emulator();
    if (is_ours && may_call() && proxy_check(proxies.context, name, &proxies.err) != LI_OK)
        return NULL;
    if (is_ours && !may_call())
        return proxies.why_none[0] ? proxies.why_none : NULL;
    return proxies_prepare(name);
}

const char *proxies_expect(const char *name)
{
    cJSON *qualifiers = list_qualifiers(name);
    int is_deployed = qualifiers != NULL;

    cJSON_Delete(qualifiers);
    if (is_deployed)
        return proxies_prepare(name);
    proxies_want(name);
    return proxies.why_none[0] ? proxies.why_none : NULL;
}

void proxies_want(const char *name)
{
    add_wanted(name);
    connect_to_emulator();
    if (may_call())
        update_function(name);
}

void proxies_want_all(void)
{
    if (proxies.wants_all)
        return;
    proxies.wants_all = 1;
    update_all();
}

/* ---- the thread */

/* Returns the jobs that are waiting, and sets *is_due if proxies_update was called. */
static proxies_job *wait_for_work(uint64_t timeout_ms, int *is_due)
{
    uint64_t end_ms = clock_ms(CLOCK_REALTIME) + timeout_ms;
    const struct timespec end = { (time_t)(end_ms / 1000), (long)(end_ms % 1000) * 1000000 };
    proxies_job *jobs;

    pthread_mutex_lock(&proxies.lock);
    if (!proxies.first && !proxies.is_due && !proxies.is_stopping)
        pthread_cond_timedwait(&proxies.wake, &proxies.lock, &end);
    jobs = proxies.first;
    proxies.first = NULL;
    *is_due = proxies.is_due;
    proxies.is_due = 0;
    pthread_mutex_unlock(&proxies.lock);
    return jobs;
}

static void *run(void *unused)
{
    uint64_t due_ms = 0;
    proxies_job *job, *next;
    int is_last, is_due;

    (void)unused;
    do {
        uint64_t now_ms = clock_ms(CLOCK_MONOTONIC);

        is_last = proxies.is_stopping;
        job = wait_for_work(due_ms > now_ms ? due_ms - now_ms : 0, &is_due);
        if (!proxies.is_stopping && (is_due || clock_ms(CLOCK_MONOTONIC) >= due_ms)) {
            update_all();
            due_ms = clock_ms(CLOCK_MONOTONIC) + INTERVAL_MS;
        }
        for (; job; job = next) {
            next = job->next;
            job->run(job);
        }
    } while (!is_last);
    return NULL;
}

void proxies_post(proxies_job *job)
{
    job->next = NULL;
    pthread_mutex_lock(&proxies.lock);
    if (proxies.first)
        proxies.last->next = job;
    else
        proxies.first = job;
    proxies.last = job;
    pthread_cond_signal(&proxies.wake);
    pthread_mutex_unlock(&proxies.lock);
}

void proxies_update(void)
{
    pthread_mutex_lock(&proxies.lock);
    proxies.is_due = 1;
    pthread_cond_signal(&proxies.wake);
    pthread_mutex_unlock(&proxies.lock);
}

/* A secret in a proxy's URL could not replace the signature, because anyone who reaches ministack can read it. */
int proxies_start(server_context *context)
{
    int error;

    if (!context->options.emulator)
        return 0;
    if (context->options.is_signed)
        snprintf(proxies.why_none, sizeof proxies.why_none,
                 "--auth sigv4 requires signed invocations, which the emulator cannot make");
    proxies.context = context;
    error = pthread_create(&proxies.thread, NULL, run, NULL);
    if (error == 0)
        return 0;
    proxies.context = NULL;
    log_line(LI_LOG_ERROR, "cannot start a thread for --emulator: %s", strerror(error));
    return -1;
}

void proxies_stop(void)
{
    if (!proxies.context)
        return;
    proxies.is_stopping = 1;
    proxies_update();
    pthread_join(proxies.thread, NULL);
    forget_all();
    lii_table_fini(&proxies.known);
    lii_table_free_values(&proxies.wanted);
    proxies.context = NULL;
}

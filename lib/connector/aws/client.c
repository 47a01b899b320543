/* client.c - runs all AWS requests of an engine on one thread, with libcurl's multi interface. libcurl also signs most
 * of them. */
#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/os.h"
#include "connector/aws/credentials.h"
#include "connector/aws/judge.h"

enum { END_MS = 5000, POLL_MS = 60000, WAKE_MS = 100, BRIEF_MS = 20 };

struct lii_aws {
    const li_allocator *allocator;
    lii_aws_readers readers;
    lii_aws_network network;
    lii_aws_keys *keys; /* NULL: none are renewed */
    CURLM *multi;
    pthread_t thread;
    pthread_mutex_t lock; /* guards the members from posted to is_ending */
    lii_aws_request *posted, **last;
    int has_thread, has_cancelled, is_ending;
    lii_aws_request *waiting, *running; /* only the client's thread uses these and the following members */
    CURL *idle[16];                     /* easy handles that can be reused */
    size_t n_idle;
    uint64_t timed_out_ns;  /* when a request last timed out; 0: none has */
    li_aws_credentials key; /* the last one that was taken from keys */
    uint64_t generation;
    char why_no_key[LII_AWS_MESSAGE];
};

_Static_assert(LII_AWS_MESSAGE >= CURL_ERROR_SIZE, "a request's message is libcurl's error buffer");

atomic_uint lii_aws_clock_speed = 1;

/* Quotas and retention of a service follow real time, so this clock runs even when the engine's clock is virtual. */
uint64_t lii_aws_now_ms(void)
{
    return lii_os_now_ns() / LI_MS_NS * lii_aws_clock_speed;
}

uint64_t lii_aws_real_ms(void)
{
    return lii_os_wall_ms();
}

void lii_aws_sleep(pthread_cond_t *news, pthread_mutex_t *lock, uint64_t until_ms)
{
    struct timespec until = { (time_t)(until_ms / 1000), (long)(until_ms % 1000 * 1000000) };

    pthread_cond_timedwait(news, lock, &until);
}

int lii_aws_wait(const lii_aws_endpoint *e, pthread_cond_t *news, pthread_mutex_t *lock, uint64_t end_ms)
{
    uint64_t now_ms = lii_aws_real_ms();

    if (now_ms >= end_ms || (!e->keys && e->client->keys && !lii_aws_keys_are_ready(e->client->keys)))
        return 0;
    lii_aws_sleep(news, lock, now_ms + BRIEF_MS);
    return 1;
}

/* ---- the thread's lists of requests */

static void put(lii_aws_request **list, lii_aws_request *r)
{
    r->next = *list;
    if (r->next)
        r->next->link = &r->next;
    r->link = list;
    *list = r;
}

static void take(lii_aws_request *r)
{
    *r->link = r->next;
    if (r->next)
        r->next->link = r->link;
}

/* ---- one request */

static const char *header_of(const lii_aws_request *r, const char *name)
{
    struct curl_header *header;

    if (r->easy && curl_easy_header(r->easy, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK)
        return header->value;
    return NULL;
}

/* The region becomes part of the Authorization header, so it is used only if it has the form of a region. */
static void read_bucket_region(lii_aws_request *r)
{
    const char *region = header_of(r, "x-amz-bucket-region");
    char element[LII_AWS_REGION + 1];

    lii_aws_element(&r->answer, "Region", element, sizeof element);
    if (!region)
        region = element;
    if (strlen(region) < LII_AWS_REGION && region[strspn(region, "abcdefghijklmnopqrstuvwxyz0123456789-")] == '\0')
        memcpy(r->bucket_region, region, strlen(region) + 1);
}

/* libcurl may have recovered from an error, such as a stale connection. It quotes a malformed proxy URL, and a service
 * might quote a token. */
static void clean_message(const lii_aws *c, lii_aws_request *r)
{
    char *token = NULL;

    if (r->hidden[0])
        token = strstr(r->message, r->hidden);
    if (r->status == LI_OK)
        r->message[0] = '\0';
    else if (token)
        memcpy(token, "***", 4);
    if (r->message[0] && c->network.proxy)
        li_uri_redact(r->message, sizeof r->message, c->network.proxy, LI_Z);
    if (r->message[0] && c->network.http_proxy)
        li_uri_redact(r->message, sizeof r->message, c->network.http_proxy, LI_Z);
}

static void finish(lii_aws *c, lii_aws_request *r, CURLcode code)
{
    long http = 0;

    if (code == CURLE_OPERATION_TIMEDOUT)
        c->timed_out_ns = lii_os_now_ns();
    if (r->easy)
        curl_easy_getinfo(r->easy, CURLINFO_RESPONSE_CODE, &http);
    lii_aws_judge(r, (int)code, http, header_of(r, "x-amzn-ErrorType"));
    if (r->http)
        read_bucket_region(r);
    if (r->needs_new_key && r->generation > 0)
        lii_aws_keys_reject(c->keys, r->generation);
    if (r->easy) {
        curl_easy_setopt(r->easy, CURLOPT_ERRORBUFFER, NULL);
        curl_multi_remove_handle(c->multi, r->easy);
        if (c->n_idle < sizeof c->idle / sizeof c->idle[0])
            c->idle[c->n_idle++] = r->easy;
        else
            curl_easy_cleanup(r->easy);
        curl_slist_free_all(r->headers);
        r->easy = r->headers = NULL;
    }
    clean_message(c, r);
    r->done(r);
}

static void finish_unsent(lii_aws_request *r, li_status status, const char *code)
{
    r->status = status;
    r->http = 0;
    snprintf(r->code, sizeof r->code, "%s", code);
    r->done(r);
}

static int needs_client_key(const lii_aws *c, const lii_aws_request *r)
{
    return r->signing != LII_AWS_UNSIGNED && !r->keys && !r->endpoint->keys && c->keys;
}

/* Servers that check no signature still require one. */
static const li_aws_credentials *key_for(const lii_aws *c, const lii_aws_request *r)
{
    static const li_aws_credentials dummy = { .size = sizeof dummy, .key = "test", .secret = "test" };

    if (r->signing == LII_AWS_UNSIGNED)
        return NULL;
    if (r->keys)
        return r->keys;
    if (r->endpoint->keys)
        return r->endpoint->keys;
    if (c->keys)
        return &c->key;
    return &dummy;
}

/* Connections tend to go silent together, as after the failover of a NAT gateway. Those from before the last timeout are
 * therefore not used again. libcurl counts whole seconds, and 0 would mean no limit. */
static void avoid_old_connections(const lii_aws *c, CURL *easy)
{
    if (c->timed_out_ns != 0)
        curl_easy_setopt(easy, CURLOPT_MAXLIFETIME_CONN, (long)((lii_os_now_ns() - c->timed_out_ns) / 1000000000 + 1));
}

static void transfer(lii_aws *c, lii_aws_request *r, const char *url)
{
    CURLcode code = CURLE_OUT_OF_MEMORY;

    if (r->body.status != LI_OK)
        r->easy = NULL;
    else if (c->n_idle > 0)
        r->easy = c->idle[--c->n_idle];
    else
        r->easy = curl_easy_init();
    if (r->easy) {
        curl_easy_reset(r->easy);
        avoid_old_connections(c, r->easy);
        code = (CURLcode)lii_aws_set_up(r, key_for(c, r), &c->network, url);
    }
    if (code == CURLE_OK && curl_multi_add_handle(c->multi, r->easy) == CURLM_OK)
        put(&c->running, r);
    else
        finish(c, r, code ? code : CURLE_OUT_OF_MEMORY);
}

/* key_status is the result of lii_aws_keys_take, if the request needs the client's key. */
static void start(lii_aws *c, lii_aws_request *r, li_status key_status)
{
    char url[LII_AWS_URL];

    lii_buf_clear(&r->answer);
    r->code[0] = r->message[0] = r->bucket_region[0] = '\0';
    r->generation = needs_client_key(c, r) ? c->generation : 0;
    r->needs_new_key = key_status != LI_OK;
    if (r->prepare && !r->prepare(r)) {
        finish(c, r, CURLE_ABORTED_BY_CALLBACK);
    } else if (key_status != LI_OK) {
        const char *why = c->why_no_key;

        if (key_status == LI_E_BUSY)
            why = "the credential provider has not responded in time";
        snprintf(r->message, sizeof r->message, "%s", why);
        finish_unsent(r, LI_E_DENIED, "No AWS credentials");
    } else if (r->signing == LII_AWS_MSK_TOKEN) {
        lii_aws_sign_msk_token(key_for(c, r), r->region, &r->answer);
        finish_unsent(r, r->answer.status, "");
    } else if (!r->url && !lii_aws_base_url(r->endpoint, r->region, url, r->message)) {
        finish_unsent(r, LI_E_INVALID, "Wrong region");
    } else {
        transfer(c, r, r->url ? r->url : url);
    }
}

/* ---- the thread */

static int is_cancelled(lii_aws *c, const lii_aws_request *r)
{
    int is;

    pthread_mutex_lock(&c->lock);
    is = r->is_cancelled;
    pthread_mutex_unlock(&c->lock);
    return is;
}

static void cancel_in(lii_aws *c, lii_aws_request *list)
{
    lii_aws_request *next;

    for (; list; list = next) {
        next = list->next;
        if (is_cancelled(c, list)) {
            take(list);
            finish(c, list, CURLE_ABORTED_BY_CALLBACK);
        }
    }
}

/* Moves newly posted requests to the waiting list, and applies cancellations. Returns 1 if the client is stopping. */
static int take_posted(lii_aws *c)
{
    lii_aws_request *r, *next;
    int has_cancelled, is_ending;

    pthread_mutex_lock(&c->lock);
    r = c->posted;
    c->posted = NULL;
    c->last = &c->posted;
    has_cancelled = c->has_cancelled;
    c->has_cancelled = 0;
    is_ending = c->is_ending;
    pthread_mutex_unlock(&c->lock);
    for (; r; r = next) {
        next = r->next;
        put(&c->waiting, r);
    }
    if (has_cancelled) {
        cancel_in(c, c->waiting);
        cancel_in(c, c->running);
    }
    return is_ending;
}

/* Returns the milliseconds until the next request is due. A request that waits for the client's key stays in the list
 * until its timeout. */
static int start_due(lii_aws *c)
{
    uint64_t now = lii_aws_now_ms();
    uint64_t next_ms = now + POLL_MS;
    lii_aws_request *r, *next;
    li_status key_status = LI_OK;
    int has_asked = 0;

    for (r = c->waiting; r; r = next) {
        uint64_t due_ms = r->due_ms;
        int needs_key = due_ms <= now && needs_client_key(c, r);

        next = r->next;
        if (needs_key && !has_asked)
            key_status = lii_aws_keys_take(c->keys, &c->key, &c->generation, c->why_no_key);
        has_asked |= needs_key;
        if (needs_key && key_status == LI_E_BUSY)
            due_ms += (uint64_t)r->timeout_ms * lii_aws_clock_speed;
        if (due_ms <= now) {
            take(r);
            start(c, r, needs_key ? key_status : LI_OK);
        } else if (due_ms < next_ms) {
            next_ms = due_ms;
        }
    }
    return (int)((next_ms - now + lii_aws_clock_speed - 1) / lii_aws_clock_speed);
}

static void finish_done(lii_aws *c)
{
    lii_aws_request *r;
    CURLMsg *message;
    CURLcode code;
    int n;

    while ((message = curl_multi_info_read(c->multi, &n)) != NULL) {
        if (message->msg != CURLMSG_DONE)
            continue;
        code = message->data.result;
        curl_easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, (char **)&r);
        take(r);
        finish(c, r, code);
    }
}

static void cancel_all(lii_aws_request *r)
{
    for (; r; r = r->next)
        lii_aws_cancel(r);
}

static void cancel_polls(lii_aws_request *r)
{
    for (; r; r = r->next)
        if (r->is_poll)
            lii_aws_cancel(r);
}

/* The client's thread. When the client stops, polls are cancelled at once, and other requests after END_MS. */
static void *client_main(void *argument)
{
    lii_aws *c = argument;
    uint64_t end_ms = 0;
    int is_ending, running, wait;

    for (;;) {
        is_ending = take_posted(c);
        if (is_ending && end_ms == 0) {
            end_ms = lii_aws_now_ms() + END_MS;
            cancel_polls(c->waiting);
            cancel_polls(c->running);
        }
        wait = start_due(c);
        curl_multi_perform(c->multi, &running);
        finish_done(c);
        pthread_mutex_lock(&c->lock);
        if (c->posted || c->has_cancelled)
            wait = 0;
        pthread_mutex_unlock(&c->lock);
        if (is_ending && wait > 0) {
            if (!c->running && !c->waiting)
                return NULL;
            if (wait > WAKE_MS)
                wait = WAKE_MS;
            if (lii_aws_now_ms() >= end_ms) {
                cancel_all(c->waiting);
                cancel_all(c->running);
            }
        }
        if (wait > 0)
            curl_multi_poll(c->multi, NULL, 0, wait, NULL);
    }
}

/* ---- the functions that other files call */

lii_aws *lii_aws_new(const li_allocator *allocator)
{
    lii_aws *c = lii_calloc(allocator, 1, sizeof *c);

    if (!c)
        return NULL;
    curl_global_init(CURL_GLOBAL_DEFAULT);
    c->multi = curl_multi_init();
    if (!c->multi) {
        lii_free(allocator, c);
        return NULL;
    }
    c->allocator = allocator;
    c->last = &c->posted;
    pthread_mutex_init(&c->lock, NULL);
    pthread_mutex_init(&c->readers.lock, NULL);
    return c;
}

/* Returns 0 if memory ran out. *out stays NULL if the text is NULL or empty. */
static int copy_setting(const char *text, char **out)
{
    if (!text || !text[0])
        return 1;
    *out = strdup(text);
    return *out != NULL;
}

/* As in Python, the name in lower case takes precedence, even with an empty value. */
static int copy_proxy(const char *lower, const char *upper, char **out)
{
    return copy_setting(getenv(getenv(lower) ? lower : upper), out);
}

li_status lii_aws_configure(lii_aws *c, const char *ca_file, int has_proxy, li_error *err)
{
    int is_copied = copy_setting(ca_file, &c->network.ca_file);

    if (is_copied && has_proxy)
        is_copied = copy_proxy("https_proxy", "HTTPS_PROXY", &c->network.proxy) &&
                    copy_proxy("http_proxy", "HTTP_PROXY", &c->network.http_proxy);
    return is_copied ? LI_OK : lii_no_memory(err, "a client of AWS services");
}

void lii_aws_use_keys(lii_aws *c, lii_aws_keys *keys)
{
    c->keys = keys;
}

int lii_aws_start(lii_aws *c)
{
    int has_thread;

    pthread_mutex_lock(&c->lock);
    if (!c->has_thread)
        c->has_thread = lii_spawn(&c->thread, client_main, c) == 0;
    has_thread = c->has_thread;
    pthread_mutex_unlock(&c->lock);
    return has_thread;
}

void lii_aws_wake(lii_aws *c)
{
    curl_multi_wakeup(c->multi);
}

void lii_aws_stop(lii_aws *c)
{
    int has_thread;

    pthread_mutex_lock(&c->lock);
    c->is_ending = 1;
    has_thread = c->has_thread;
    pthread_mutex_unlock(&c->lock);
    if (has_thread) {
        curl_multi_wakeup(c->multi);
        pthread_join(c->thread, NULL);
    }
}

void lii_aws_free(lii_aws *c)
{
    while (c->n_idle > 0)
        curl_easy_cleanup(c->idle[--c->n_idle]);
    curl_multi_cleanup(c->multi);
    free(c->network.proxy);
    free(c->network.http_proxy);
    free(c->network.ca_file);
    pthread_mutex_destroy(&c->lock);
    pthread_mutex_destroy(&c->readers.lock);
    lii_free(c->allocator, c);
}

lii_aws_readers *lii_aws_readers_of(lii_aws *c)
{
    return &c->readers;
}

const li_allocator *lii_aws_allocator(const lii_aws *c)
{
    return c->allocator;
}

void lii_aws_request_begin(lii_aws_request *r, const lii_aws_endpoint *endpoint, const char *region)
{
    const li_allocator *allocator = endpoint->client->allocator;

    memset(r, 0, sizeof *r);
    r->endpoint = endpoint;
    r->type = "application/x-amz-json-1.0";
    r->timeout_ms = 30000;
    snprintf(r->region, sizeof r->region, "%s", region[0] ? region : "us-east-1");
    lii_buf_init(&r->body, allocator);
    lii_buf_init(&r->answer, allocator);
    r->answer.limit = LII_AWS_ANSWER_MOST;
}

void lii_aws_request_end(lii_aws_request *r)
{
    lii_buf_fini(&r->body);
    lii_buf_fini(&r->answer);
}

void lii_aws_send(lii_aws_request *r, uint64_t delay_ms)
{
    lii_aws *c = r->endpoint->client;

    r->due_ms = lii_aws_now_ms() + delay_ms;
    pthread_mutex_lock(&c->lock);
    r->is_cancelled = 0;
    r->next = NULL;
    *c->last = r;
    c->last = &r->next;
    if (!c->has_thread)
        c->has_thread = lii_spawn(&c->thread, client_main, c) == 0;
    pthread_mutex_unlock(&c->lock);
    curl_multi_wakeup(c->multi);
}

void lii_aws_hasten(lii_aws_request *r, uint64_t due_ms)
{
    if (due_ms >= r->due_ms)
        return;
    r->due_ms = due_ms;
    curl_multi_wakeup(r->endpoint->client->multi);
}

void lii_aws_cancel(lii_aws_request *r)
{
    lii_aws *c = r->endpoint->client;

    pthread_mutex_lock(&c->lock);
    r->is_cancelled = c->has_cancelled = 1;
    pthread_mutex_unlock(&c->lock);
    curl_multi_wakeup(c->multi);
}

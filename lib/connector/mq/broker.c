/* broker.c - the life of a queue's source: how it is made, and what its mapping hears of its connections. */
#include "connector/mq/broker.h"

#include <stdio.h>

#include "base/backoff.h"
#include "base/error.h"
#include "connector/access/incident.h"
#include "connector/access/latest.h"

enum {
    CONNECT_MS = 10000,
    FETCH_MOST = 10000,
    NAME_MOST = 255,
    TEXT_SIZE = 800,
    AGAIN_FIRST_MS = 250,
    AGAIN_MOST_MS = 4000,
    DENIED_MOST_MS = 60000
};

const li_source_data lii_broker_data = { sizeof lii_broker_data, { "data", NULL }, LI_FILTER_LENIENT, 0u };

const li_source_traits lii_broker_traits = { .size = sizeof lii_broker_traits,
                                             .features = LI_TRAIT_ORDERED | LI_TRAIT_DROPS,
                                             .fetch_max = FETCH_MOST,
                                             .window_from = LI_WINDOW_FROM_RECORD };

/* ---- made and ended */

void lii_broker_free(lii_broker *b)
{
    char *texts[] = { b->address, b->queue, b->virtual_host, b->user, b->password, b->arn, b->ca_file, b->hosts };
    li_allocator allocator = b->allocator;
    size_t i;

    for (i = 0; i < sizeof texts / sizeof texts[0]; i++)
        lii_free(&allocator, texts[i]);
    lii_access_free(b->access);
    lii_buf_fini(&b->scratch);
    lii_free(&allocator, b);
}

static li_status check(const lii_broker_options *o, li_error *err)
{
    li_slice queue = lii_measured(o->queue);

    if (lii_measured(o->host).len + o->hosts.len == 0 || o->port == 0 || o->port > 65535)
        return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_NONE, "host", LI_Z,
                        "a broker address must have a host and a port between 1 and 65535");
    if (queue.len == 0 || queue.len > NAME_MOST || memchr(queue.ptr, '\0', queue.len))
        return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_NONE, "queue", LI_Z, "the queue name must have 1 to %d bytes",
                        NAME_MOST);
    return LI_OK;
}

static char *copy(const lii_broker *b, li_slice text)
{
    text = lii_measured(text);
    return lii_copy_text(&b->allocator, text.ptr ? text.ptr : "", text.len);
}

/* The next try is at the next host: one of them may only stand by. */
static void turn(lii_broker *b)
{
    li_slice rest = lii_slice(b->next_host && b->next_host[0] ? b->next_host : b->hosts, LI_Z);
    uint32_t port = b->usual_port;

    if (rest.len == 0)
        return;
    lii_broker_take_host(&rest, b->address, &port);
    b->next_host = rest.ptr;
    b->port = (int32_t)port;
}

void *lii_broker_new(size_t size, const li_allocator *allocator, const lii_broker_options *o, li_status *status,
                     li_error *err)
{
    li_allocator memory;
    lii_broker *b;
    int has_endpoint, has_queue;

    *status = lii_allocator_read(allocator, &memory, err);
    if (*status == LI_OK)
        *status = check(o, err);
    if (*status != LI_OK)
        return NULL;
    *status = LI_E_NOMEM;
    b = lii_calloc(&memory, 1, size);
    if (!b) {
        lii_no_memory(err, "a source");
        return NULL;
    }
    b->allocator = memory;
    b->connect_ms = CONNECT_MS;
    b->usual_port = o->port;
    b->port = (int32_t)o->port;
    b->is_tls = o->is_tls != 0;
    lii_buf_init(&b->scratch, &b->allocator);
    b->hosts = copy(b, o->hosts);
    if (o->hosts.len > 0)
        b->address = lii_calloc(&b->allocator, 1, LII_BROKER_HOST);
    else
        b->address = copy(b, o->host);
    b->queue = copy(b, o->queue);
    b->virtual_host = copy(b, o->virtual_host);
    b->user = copy(b, o->user);
    b->password = copy(b, o->password);
    b->arn = copy(b, o->arn);
    b->ca_file = copy(b, o->ca_file);
    has_endpoint = b->address && b->hosts && b->ca_file;
    has_queue = b->queue && b->virtual_host && b->arn;
    if (!has_endpoint || !has_queue || !b->user || !b->password) {
        lii_broker_free(b);
        lii_no_memory(err, "a source");
        return NULL;
    }
    turn(b);
    b->access = o->access;
    *status = LI_OK;
    return b;
}

li_status lii_broker_open(void *self, const li_source_host *host, li_error *err)
{
    lii_broker *b = self;
    li_status status = lii_host_check(host, err);

    if (status != LI_OK)
        return status;
    if (!host->state)
        return lii_is_null(err, "host->state");
    b->host = host;
    b->is_consumer = host->is_consumer;
    lii_access_watch(b->access, host, LI_SOURCE_READY);
    return LI_OK;
}

void lii_broker_close(lii_broker *b)
{
    lii_access_watch(b->access, NULL, 0);
}

uint64_t lii_broker_now_ms(const lii_broker *b)
{
    return b->host->now_ms(b->host->host);
}

uint64_t lii_broker_date_ms(const lii_broker *b)
{
    return lii_source_date_ms(b->host);
}

/* ---- the queue is the one lane; none, while what a lost connection gave is still about */

static void write_lane(const lii_broker *b, li_source_lane *lane)
{
    memset(lane, 0, sizeof *lane);
    lane->size = sizeof *lane;
    lane->id = lii_slice(b->queue, LI_Z);
}

li_status lii_broker_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    const lii_broker *b = self;

    *n = b->state != LII_BROKER_LOST;
    if (*n && max > 0)
        write_lane(b, &lanes[0]);
    return LI_OK;
}

void lii_broker_stopped(const lii_broker *b, int was_lost)
{
    if (was_lost)
        b->host->post_event(b->host->host, LI_SOURCE_LANES, NULL, 0);
}

/* ---- its connections */

static int replace(const lii_broker *b, char **text, const char *value)
{
    char *fresh = copy(b, lii_slice(value, LI_Z));

    if (fresh) {
        lii_free(&b->allocator, *text);
        *text = fresh;
    }
    return fresh != NULL;
}

static int has_login(lii_broker *b)
{
    char user[LII_ACCESS_LOGIN], password[LII_ACCESS_LOGIN];
    char why[LII_ACCESS_WHY] = "";
    li_status status = lii_access_poll_login(b->access, user, password, why);

    if (status == LI_OK && (!replace(b, &b->user, user) || !replace(b, &b->password, password)))
        status = LI_E_NOMEM;
    b->is_fetching = status == LI_E_BUSY;
    b->again_ms = b->is_fetching ? UINT64_MAX : 0;
    if (status != LI_OK && status != LI_E_BUSY) {
        b->again_ms = lii_broker_now_ms(b) + lii_backoff(AGAIN_FIRST_MS, DENIED_MOST_MS, b->troubles++);
        b->host->state(b->host->host, status, "EVENT_SOURCE_AUTHN_ERROR", why[0] ? why : NULL);
    }
    return status == LI_OK;
}

int lii_broker_may_connect(lii_broker *b)
{
    if (b->state != LII_BROKER_IDLE)
        return 0;
    if (!b->is_fetching && b->again_ms > lii_broker_now_ms(b))
        return 0;
    return !b->access || has_login(b);
}

void lii_broker_opened(lii_broker *b)
{
    b->state = LII_BROKER_OPEN;
    b->troubles = 0;
    b->host->state(b->host->host, LI_OK, NULL, NULL);
}

/* Adds the host and the port to a message. An unescaped @ or / in a password puts the rest of it into the host or the
 * virtual host, so the whole text is redacted. */
static void describe(const lii_broker *b, const char *why, char text[TEXT_SIZE])
{
    char uri[4000];

    snprintf(uri, sizeof uri, "%s:%s@%s/%s", b->user, b->password, b->hosts, b->virtual_host);
    snprintf(text, TEXT_SIZE, "%s (host %s, port %d)", why, b->address, (int)b->port);
    li_uri_redact(text, TEXT_SIZE, uri, LI_Z);
}

void lii_broker_report(const lii_broker *b, int32_t incident, const char *why)
{
    char text[TEXT_SIZE];

    describe(b, why, text);
    lii_host_report(b->host, incident, b->queue, 1, text);
}

/* The backoff is short, so that work resumes soon after a broker's restart. It is longer after a refused login. */
void lii_broker_failed(lii_broker *b, li_status status, const char *reason, const char *why)
{
    uint64_t max_wait_ms = status == LI_E_DENIED ? DENIED_MOST_MS : AGAIN_MOST_MS;
    uint64_t wait_ms = lii_backoff(AGAIN_FIRST_MS, max_wait_ms, b->troubles);
    char text[TEXT_SIZE];

    describe(b, why ? why : "", text);
    if (status == LI_E_DENIED && b->access) /* the password may have been rotated */
        lii_access_expire(b->access);
    turn(b);
    b->troubles++;
    b->again_ms = lii_broker_now_ms(b) + wait_ms;
    if (!reason)
        reason = "the broker does not respond";
    b->host->state(b->host->host, status, reason, why ? text : NULL);
}

void lii_broker_lost(lii_broker *b)
{
    li_source_lane lane;

    b->state = LII_BROKER_LOST;
    write_lane(b, &lane);
    b->host->post_event(b->host->host, LI_SOURCE_REVOKE, &lane, 0);
}

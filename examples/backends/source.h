/* An event source that is a queue in memory. man/guide/custom-backends.md explains and tests it. */
#include <lambdainvoke/lambdainvoke.h>
#include <stdio.h>
#include <string.h>

enum { MAX_MESSAGES = 1000 };
#define HIDDEN UINT64_MAX

typedef struct {
    char id[24];
    char json[100];
    int is_deleted;
    uint64_t visible_ms; /* or HIDDEN */
} message;

static message inbox[MAX_MESSAGES];
static size_t n_messages;
static const li_source_host *inbox_host;

/* Stands for a producer. If the engine had threads, the inbox would need a lock. */
static li_status inbox_send(void *user, const char *group, const char *json)
{
    (void)user;
    (void)group;
    if (n_messages == MAX_MESSAGES || strlen(json) >= sizeof inbox[0].json)
        return LI_E_FULL;
    inbox[n_messages] = (message){ 0 };
    sprintf(inbox[n_messages].id, "%zu", n_messages);
    strcpy(inbox[n_messages].json, json);
    n_messages++;
    return LI_OK;
}

static li_status inbox_open(void *self, const li_source_host *host, li_error *err)
{
    (void)self;
    (void)err;
    inbox_host = host;
    return LI_OK;
}

static li_status inbox_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    (void)self;
    if (max > 0)
        lanes[0] = (li_source_lane){ .size = sizeof *lanes, .id = li_z("inbox") };
    *n = 1;
    return LI_OK;
}

static li_status inbox_start(void *self, const li_source_lane *lane, const li_source_position *from)
{
    (void)self;
    (void)lane;
    (void)from;
    return LI_OK;
}

static li_status inbox_fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    uint64_t now_ms = inbox_host->now_ms(inbox_host->host);

    (void)self;
    (void)lane;
    (void)wait_ms;
    fetch->n = 0;
    for (size_t i = 0; i < n_messages && fetch->n < fetch->max; i++) {
        if (inbox[i].is_deleted || inbox[i].visible_ms > now_ms)
            continue;
        inbox[i].visible_ms = HIDDEN;
        fetch->items[fetch->n] = (li_item){ .tag = i,
                                            .identifier = li_z(inbox[i].id),
                                            .arrival_ms = now_ms,
                                            .lease_until_ms = UINT64_MAX,
                                            .data = inbox[i].json,
                                            .data_len = strlen(inbox[i].json) };
        fetch->n++;
    }
    return LI_OK;
}

static size_t inbox_encoded_size(void *self, const li_item *fetched)
{
    (void)self;
    return fetched->data_len + 1;
}

/* The event is an array of the messages. */
static li_status inbox_encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    li_status status = out->write(out->self, "[", 1);

    (void)self;
    for (size_t i = 0; i < n && status == LI_OK; i++) {
        if (i > 0)
            status = out->write(out->self, ",", 1);
        if (status == LI_OK)
            status = out->write(out->self, items[i]->data, items[i]->data_len);
    }
    return status == LI_OK ? out->write(out->self, "]", 1) : status;
}

static li_status inbox_settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n,
                              int32_t how, uint64_t delay_ms)
{
    (void)self;
    (void)lane;
    for (size_t i = 0; i < n; i++) {
        inbox[items[i]->tag].is_deleted = how != LI_SETTLE_RETRY;
        inbox[items[i]->tag].visible_ms = inbox_host->now_ms(inbox_host->host) + delay_ms;
    }
    return LI_OK;
}

static void inbox_release(void *self, li_fetch *fetch)
{
    (void)self;
    (void)fetch;
}

/* The next reader gets the messages that were not settled. */
static void inbox_close(void *self)
{
    (void)self;
    for (size_t i = 0; i < n_messages; i++)
        inbox[i].visible_ms = 0;
}

static const li_source_ops inbox_ops = {
    .size = sizeof inbox_ops,
    .version = 1,
    .name = "inbox",
    .open = inbox_open,
    .lanes = inbox_lanes,
    .start = inbox_start,
    .fetch = inbox_fetch,
    .encoded_size = inbox_encoded_size,
    .encode = inbox_encode,
    .settle = inbox_settle,
    .release = inbox_release,
    .close = inbox_close,
};

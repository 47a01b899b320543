/* combinations_source.h - an event source of each kind for combinations_mappings.h, whose methods fail as the command
 * "mapping-faults" says. The records are in a file that all processes map into memory. It plays the server of the
 * sources, so it outlives a kill. Processes that race for a message may both get it, which is only a duplicate.
 *
 * A source prints "NAME settled NUMBER" for each message that it deletes, and for each record that it commits. */
#ifndef COMBINATIONS_SOURCE_H
#define COMBINATIONS_SOURCE_H

#include <signal.h>
#include <time.h>

#include "combinations_faults.h"

enum { MAX_RECORDS = 1024, TEXT_SIZE = 16, HIDDEN_MS = 500, LOOK_AGAIN_MS = 100 };

typedef struct record {
    char text[TEXT_SIZE]; /* '#', its number, and the first letter of its kind */
    char sequence[TEXT_SIZE];
    char source[TEXT_SIZE];
    atomic_int n_runs;
    atomic_int is_settled;
    atomic_int holder;       /* the pid of the process that has fetched it from a broker, or 0 */
    atomic_llong visible_ms; /* by the monotonic clock */
} record;

static struct server {
    fault_plan faults;
    atomic_int n_records;
    record records[MAX_RECORDS];
    atomic_int item_runs[MAX_RECORDS]; /* of combinations_wiring.h */
} *server;

typedef struct source {
    char name[TEXT_SIZE]; /* see choose_kind */
    li_source_ops ops;
    const li_source_host *host;
    int next;      /* the position of a stream */
    int n_fetches; /* that have not been released */
    char holds[MAX_RECORDS];
    struct source *next_open;
} source;

static pthread_mutex_t sources_lock = PTHREAD_MUTEX_INITIALIZER;
static source *open_sources; /* guarded by sources_lock */

__attribute__((format(printf, 1, 2))) static void say(const char *format, ...);

static long long monotonic_ms(void)
{
    struct timespec now = { 0, 0 };

    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000LL + now.tv_nsec / 1000000;
}

static int is_stream(const source *s)
{
    return s->ops.traits && (s->ops.traits->features & LI_TRAIT_KEEPS);
}

static int is_broker(const source *s)
{
    return s->ops.traits && (s->ops.traits->features & LI_TRAIT_ORDERED);
}

static int is_open_record(const source *s, int number)
{
    return strcmp(server->records[number].source, s->name) == 0 && !server->records[number].is_settled;
}

static int number_at(const char *text, size_t len)
{
    char copy[TEXT_SIZE];

    snprintf(copy, sizeof copy, "%.*s", (int)len, text);
    return (int)strtol(copy, NULL, 10);
}

static void settle_record(int number)
{
    say("settled %d", number); /* first, so that a kill cannot hide it */
    server->records[number].is_settled = 1;
}

/* When a record can be fetched, by the monotonic clock. Nothing tells a source that another has let a message go. */
static long long ready_ms_of(const source *s, int number, long long now_ms)
{
    const record *r = &server->records[number];
    int holder = r->holder;

    if (number < s->next || !is_open_record(s, number) || s->holds[number])
        return INT64_MAX;
    if (holder != 0 && kill(holder, 0) == 0)
        return now_ms + LOOK_AGAIN_MS;
    return r->visible_ms;
}

static void let_go(source *s, int number)
{
    if (s->holds[number])
        server->records[number].holder = 0;
    s->holds[number] = 0;
}

/* ---- methods that change nothing when they fail */

static li_status source_open(void *self, const li_source_host *host, li_error *err)
{
    source *s = self;

    (void)err;
    if (inject_mapping("open") != LI_OK)
        return LI_E_IO;
    s->host = host;
    pthread_mutex_lock(&sources_lock);
    s->next_open = open_sources;
    open_sources = s;
    pthread_mutex_unlock(&sources_lock);
    return LI_OK;
}

static li_status source_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    (void)self;
    if (inject_mapping("lanes") != LI_OK)
        return LI_E_IO;
    if (max > 0)
        lanes[0] = (li_source_lane){ .size = sizeof *lanes, .id = { "only", 4 } };
    *n = 1;
    return LI_OK;
}

static li_status source_start(void *self, const li_source_lane *lane, const li_source_position *from)
{
    source *s = self;

    (void)lane;
    if (inject_mapping("start") != LI_OK)
        return LI_E_IO;
    s->next = 0;
    if (from->kind == LI_POSITION_STORED)
        s->next = number_at(from->stored.ptr, from->stored.len) + 1;
    return LI_OK;
}

static li_item take_item(source *s, int number)
{
    record *r = &server->records[number];
    li_item item = { .tag = (uint64_t)number,
                     .identifier = li_z(r->sequence),
                     .arrival_ms = s->host->now_ms(s->host->host),
                     .lease_until_ms = UINT64_MAX,
                     .data = r->text,
                     .data_len = strlen(r->text) };

    if (is_stream(s)) {
        item.sequence = li_z(r->sequence);
        s->next = number + 1;
    } else if (is_broker(s)) {
        r->holder = getpid();
        s->holds[number] = 1;
    } else {
        r->visible_ms = monotonic_ms() + HIDDEN_MS;
        item.lease_until_ms = item.arrival_ms + HIDDEN_MS;
    }
    return item;
}

static li_status source_fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    source *s = self;
    long long now_ms = monotonic_ms();

    (void)lane;
    (void)wait_ms;
    if (inject_mapping("fetch") != LI_OK)
        return LI_E_IO;
    fetch->n = 0;
    for (int i = 0; i < server->n_records && fetch->n < fetch->max; i++)
        if (ready_ms_of(s, i, now_ms) <= now_ms)
            fetch->items[fetch->n++] = take_item(s, i);
    s->n_fetches++;
    return LI_OK;
}

/* Writes the texts of the records as one JSON string, between two pieces of JSON. */
static li_status write_items(const li_item *const *items, size_t n, const char *before, const char *after,
                             const li_writer *out)
{
    li_status status = out->write(out->self, before, strlen(before));

    for (size_t i = 0; i < n && status == LI_OK; i++)
        status = out->write(out->self, items[i]->data, items[i]->data_len);
    return status == LI_OK ? out->write(out->self, after, strlen(after)) : status;
}

static li_status source_encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    (void)self;
    return inject_mapping("encode") != LI_OK ? LI_E_IO : write_items(items, n, "{\"records\":\"", "\"}", out);
}

static li_status source_describe(void *self, const li_source_lane *lane, const li_item *const *items, size_t n,
                                 const li_writer *out)
{
    (void)self;
    (void)lane;
    return inject_mapping("describe") != LI_OK ? LI_E_IO : write_items(items, n, "\"records\":\"", "\"", out);
}

static li_status source_view(void *self, const li_item *item, const li_writer *metadata, li_slice data[2])
{
    const char *text = item->data[item->data_len - 1] == 'u' ? "{\"wanted\":0}" : "{\"wanted\":1}";

    (void)self;
    data[0] = (li_slice){ item->data, item->data_len };
    return inject_mapping("view") != LI_OK ? LI_E_IO : metadata->write(metadata->self, text, strlen(text));
}

/* ---- methods that may also take effect, and then report LI_E_UNKNOWN */

static li_status source_settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n,
                               int32_t how, uint64_t delay_ms)
{
    source *s = self;
    li_status injected = inject_mapping("settle");

    (void)lane;
    for (size_t i = 0; i < n && injected != LI_E_IO; i++) {
        int number = (int)items[i]->tag;

        if (how == LI_SETTLE_RETRY)
            server->records[number].visible_ms = monotonic_ms() + (long long)delay_ms;
        else
            settle_record(number);
        let_go(s, number);
    }
    if (is_broker(s) && how == LI_SETTLE_RETRY && injected != LI_E_IO) /* next_ready_ms has changed */
        s->host->post_event(s->host->host, LI_SOURCE_READY, NULL, 0);
    return injected;
}

/* The engine asks for more than 30 seconds, but a test cannot wait so long for a message that has failed. */
static li_status source_extend(void *self, const li_item *const *items, size_t n, uint64_t for_ms)
{
    li_status injected = inject_mapping("extend");

    (void)self;
    (void)for_ms;
    for (size_t i = 0; i < n && injected != LI_E_IO; i++)
        server->records[items[i]->tag].visible_ms = monotonic_ms() + HIDDEN_MS;
    return injected;
}

static li_status source_commit(void *self, const li_source_lane *lane, const char *position, size_t len)
{
    li_status injected = inject_mapping("commit");

    (void)lane;
    for (int i = 0; i <= number_at(position, len) && injected != LI_E_IO; i++)
        if (is_open_record(self, i))
            settle_record(i);
    return injected;
}

/* It suffers the faults of the method that it replaces. A failure is returned, and done reports an unknown result. */
static li_status source_change(void *self, const li_source_change *c)
{
    li_status status;

    if (c->kind == LI_SETTLE_COMMIT)
        status = source_commit(self, c->lane, c->position.ptr, c->position.len);
    else if (c->kind == LI_SETTLE_EXTEND)
        status = source_extend(self, c->items, c->n, c->delay_ms);
    else
        status = source_settle(self, c->lane, c->items, c->n, c->kind, c->delay_ms);
    if (status == LI_E_IO)
        return status;
    c->done(c->user, status, status == LI_OK ? c->n : 0);
    return LI_OK;
}

/* ---- methods that cannot fail */

static size_t source_encoded_size(void *self, const li_item *item)
{
    (void)self;
    return item->data_len;
}

static void source_release(void *self, li_fetch *fetch)
{
    (void)fetch;
    ((source *)self)->n_fetches--;
}

/* This is exact, because a source that is polled would make up for a wakeup that is missing. */
static uint64_t source_next_ready_ms(void *self, const li_source_lane *lane)
{
    const source *s = self;
    long long now_ms = monotonic_ms();
    long long first_ms = INT64_MAX;

    (void)lane;
    for (int i = 0; i < server->n_records; i++) {
        long long ready_ms = ready_ms_of(s, i, now_ms);

        if (ready_ms < first_ms)
            first_ms = ready_ms;
    }
    if (first_ms == INT64_MAX)
        return UINT64_MAX;
    return s->host->now_ms(s->host->host) + (uint64_t)(first_ms > now_ms ? first_ms - now_ms : 0);
}

static void source_close(void *self)
{
    source *s = self;
    source **link = &open_sources;

    if (s->n_fetches != 0)
        say("fatal the source %s is closed with %d fetches that were not released", s->name, s->n_fetches);
    for (int i = 0; i < MAX_RECORDS; i++)
        let_go(s, i);
    pthread_mutex_lock(&sources_lock);
    while (*link != s)
        link = &(*link)->next_open;
    *link = s->next_open;
    pthread_mutex_unlock(&sources_lock);
}

/* ---- the kinds of source */

/* The name is "plain" for a queue without traits, "leased" for one with a visibility timeout, "broker" for an ordered
 * one without, "stream" if the engine stores the checkpoints, or "topic" if the source does. With "-change" appended,
 * the source has that method. */
static void choose_kind(li_source_ops *ops, const char *name)
{
    static const li_source_traits leased = { .size = sizeof leased, .window_from = LI_WINDOW_FROM_RECORD };
    static const li_source_traits broker = { .size = sizeof broker,
                                             .features = LI_TRAIT_ORDERED,
                                             .window_from = LI_WINDOW_FROM_RECORD };
    static const li_source_traits stream = { .size = sizeof stream,
                                             .batch_info = "TestBatchInfo",
                                             .features = LI_TRAIT_KEEPS | LI_TRAIT_LIMITS,
                                             .positions = 1 << LI_POSITION_TRIM_HORIZON,
                                             .window_from = LI_WINDOW_FROM_RECORD };

    if (strstr(name, "leased")) {
        ops->traits = &leased;
        ops->caps = LI_SOURCE_LEASED | LI_SOURCE_GROUPS; /* no item has a group, so no order is promised */
    }
    if (strstr(name, "broker"))
        ops->traits = &broker;
    if (strstr(name, "stream") || strstr(name, "topic"))
        ops->traits = &stream;
    if (strstr(name, "topic"))
        ops->caps = LI_SOURCE_OWN_POSITION;
    if (strstr(name, "-change"))
        ops->change = source_change;
}

/* The ARN of a source is test://NAME. */
static li_status find_source(void *user, li_engine *owner, const li_source_wanted *wanted, li_source *found,
                             li_error *err)
{
    static const li_source_data data = { sizeof data, { "body", NULL }, LI_FILTER_STRICT, 0 };
    source *s;

    (void)user;
    (void)owner;
    (void)err;
    if (strncmp(wanted->arn, "test://", 7) != 0)
        return LI_E_NOT_FOUND;
    s = calloc(1, sizeof *s);
    if (!s)
        return LI_E_NOMEM;
    snprintf(s->name, sizeof s->name, "%s", wanted->arn + 7);
    s->ops = (li_source_ops){ .size = sizeof s->ops,
                              .version = 1,
                              .name = "test",
                              .open = source_open,
                              .lanes = source_lanes,
                              .start = source_start,
                              .fetch = source_fetch,
                              .encoded_size = source_encoded_size,
                              .encode = source_encode,
                              .settle = source_settle,
                              .extend = source_extend,
                              .commit = source_commit,
                              .release = source_release,
                              .next_ready_ms = source_next_ready_ms,
                              .close = source_close,
                              .free = free,
                              .data = &data,
                              .view = source_view,
                              .describe = source_describe };
    choose_kind(&s->ops, s->name);
    *found = (li_source){ &s->ops, s };
    return LI_OK;
}

#endif

/* mutant_source.c - a source between a mapping and another source, wrong in one way. */
#include <stdlib.h>
#include <string.h>

#include "mutants.h"

typedef struct bad_source {
    li_source_ops ops; /* first: what the user sees */
    li_source_ops in;
    void *self;
    const char *rule;
    li_source_host host; /* with a post_event that tells nobody */
    const li_source_host *given;
    void *leaked; /* a list */
} bad_source;

static int is(const bad_source *s, const char *rule)
{
    return strcmp(s->rule, rule) == 0;
}

static void tell_nobody(void *host, int32_t event, const li_source_lane *lane, uint64_t deadline_ms)
{
    (void)host, (void)event, (void)lane, (void)deadline_ms;
}

static li_status bad_open(void *self, const li_source_host *host, li_error *err)
{
    bad_source *s = self;

    s->given = host;
    s->host = *host;
    s->host.post_event = tell_nobody;
    return s->in.open(s->self, is(s, "ready") ? &s->host : host, err);
}

static li_status bad_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    bad_source *s = self;
    li_status status = s->in.lanes(s->self, lanes, max, n);

    if (is(s, "lanes") && max > 0)
        lanes[0].id.len = 0;
    return status;
}

static li_status bad_start(void *self, const li_source_lane *lane, const li_source_position *from)
{
    bad_source *s = self;
    li_source_position wrong = *from;

    if ((is(s, "place") && from->kind == LI_POSITION_STORED) ||
        (is(s, "latest") && (s->in.caps & LI_SOURCE_OWN_POSITION)))
        wrong.kind = LI_POSITION_TRIM_HORIZON;
    return s->in.start(s->self, lane, &wrong);
}

static void settle_all(const bad_source *s, const li_source_lane *lane, const li_fetch *fetch)
{
    const li_item *item;
    size_t i;

    for (i = 0; i < fetch->n; i++) {
        item = &fetch->items[i];
        s->in.settle(s->self, lane, &item, 1, LI_SETTLE_DONE, 0);
    }
}

static void leak(bad_source *s)
{
    void **block = s->given->allocator->ops->alloc(s->given->allocator->self, sizeof *block);

    if (!block)
        return;
    *block = s->leaked;
    s->leaked = block;
}

static li_status bad_fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    bad_source *s = self;
    li_status status = s->in.fetch(s->self, lane, wait_ms, fetch);
    li_slice same = { "same", 4 };
    li_item first;
    size_t i;

    if (is(s, "memory") && status == LI_E_NOMEM && s->in.fetch(s->self, lane, wait_ms, fetch) == LI_OK) {
        settle_all(s, lane, fetch);
        s->in.release(s->self, fetch);
    }
    if (status != LI_OK)
        return status;
    if (is(s, "again"))
        settle_all(s, lane, fetch);
    if (is(s, "steady"))
        leak(s);
    if (is(s, "latest"))
        memset(&fetch->position, 0, sizeof fetch->position);
    if (is(s, "demand"))
        memset(&fetch->items[fetch->max], 0, sizeof fetch->items[0]);
    if (is(s, "order") && fetch->n > 1) {
        first = fetch->items[0];
        fetch->items[0] = fetch->items[1];
        fetch->items[1] = first;
    }
    for (i = 0; i < fetch->n; i++) {
        if (is(s, "all"))
            fetch->items[i].identifier = same;
        if (is(s, "bytes"))
            fetch->items[i].data_len--;
    }
    return LI_OK;
}

static size_t bad_encoded_size(void *self, const li_item *item)
{
    const bad_source *s = self;

    return is(s, "event") ? 1 : s->in.encoded_size(s->self, item);
}

static li_status bad_encode(void *self, const li_item *const *items, size_t n, const li_writer *out)
{
    const bad_source *s = self;

    return s->in.encode(s->self, items, n, out);
}

static li_status bad_settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n, int32_t how,
                            uint64_t delay_ms)
{
    const bad_source *s = self;

    if (is(s, "done") && how == LI_SETTLE_DONE)
        return LI_OK;
    return s->in.settle(s->self, lane, items, n, is(s, "retry") ? LI_SETTLE_DONE : how, delay_ms);
}

static void bad_release(void *self, li_fetch *fetch)
{
    const bad_source *s = self;

    s->in.release(s->self, fetch);
}

static void bad_close(void *self)
{
    const bad_source *s = self;

    s->in.close(s->self);
}

static void bad_free(void *self)
{
    bad_source *s = self;
    void *next;

    if (is(s, "stop"))
        s->given->post_event(s->given->host, LI_SOURCE_READY, NULL, 0);
    for (; s->leaked; s->leaked = next) {
        next = *(void **)s->leaked;
        s->given->allocator->ops->free(s->given->allocator->self, s->leaked);
    }
    s->in.free(s->self);
    free(s);
}

static li_status bad_describe(void *self, const li_source_lane *lane, const li_item *const *items, size_t n,
                              const li_writer *out)
{
    const bad_source *s = self;
    li_status status = s->in.describe(s->self, lane, items, n, out);

    return status == LI_OK && is(s, "describe") ? out->write(out->self, "{", 1) : status;
}

void mutate_source(const char *rule, li_source *source)
{
    bad_source *s = calloc(1, sizeof *s);

    if (!s)
        return;
    s->in = s->ops = *source->ops;
    s->self = source->self;
    s->rule = rule;
    s->ops.open = bad_open;
    s->ops.lanes = bad_lanes;
    s->ops.start = bad_start;
    s->ops.fetch = bad_fetch;
    s->ops.encoded_size = bad_encoded_size;
    s->ops.encode = bad_encode;
    s->ops.settle = bad_settle;
    s->ops.release = bad_release;
    s->ops.close = bad_close;
    s->ops.free = bad_free;
    s->ops.describe = s->in.describe ? bad_describe : NULL;
    s->ops.next_ready_ms = NULL;
    s->ops.commit = NULL;
    s->ops.change = NULL;
    s->ops.stop = NULL;
    s->ops.view = NULL;
    source->ops = &s->ops;
    source->self = s;
}

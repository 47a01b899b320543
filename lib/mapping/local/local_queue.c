/* local_queue.c - a local queue as event source: one lane, items leased by their visibility, events as SQS sends them.
 *
 * A fetch copies its messages at once, each as the record that the event will hold: their sizes are exact, encoding only
 * joins them, and nobody who deletes or purges messages meanwhile takes them away (ESM-51, ESM-70..72). */
#include "mapping/local/local_queue.h"

#include <stdio.h>
#include <string.h>

#include "backend/queue/local_queue.h"
#include "base/alloc.h"
#include "base/error.h"
#include "base/format/event_sqs.h"
#include "base/random.h"
#include "base/slice.h"

enum { SHORTEST_HIDE_MS = 1000, LONGER_MS = 30000, RECORD_ABOUT = 640, SETTLED_AT_ONCE = 64 };

typedef struct local_source {
    const li_allocator *allocator;
    li_local_queue *queue;
    const li_source_host *host;
    const char *sender_id;
    int is_fifo;
} local_source;

typedef struct record {
    lii_sqs_record sqs;
    li_id receipt;
    size_t at;                   /* of the JSON in the fetch's text; the body's own bytes are before it */
    size_t body_at;
    size_t body_len;
    size_t trace_at;             /* before the body */
    size_t trace_len;
    size_t group_len;            /* the group follows the trace */
    char id[LI_ID_TEXT_SIZE];
    char reserved[3];
} record;

typedef struct local_fetch {
    lii_buf text;
    record records[];
} local_fetch;

static void on_change(void *user)
{
    const li_source_host *host = user;

    host->post_event(host->host, LI_SOURCE_READY, NULL, 0);
}

static li_status local_open(void *self, const li_source_host *host, li_error *err)
{
    local_source *s = self;

    s->host = host;
    if (host->hides)
        host->hides(host->host, li_local_queue_get_visibility_timeout_ms(s->queue));
    return li_local_queue_listen(s->queue, on_change, (void *)(uintptr_t)host) == LI_OK ? LI_OK : lii_no_memory(err, "a queue's listener");
}

static li_status local_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    const local_source *s = self;

    *n = 1;
    if (max == 0)
        return LI_OK;
    memset(&lanes[0], 0, sizeof lanes[0]);
    lanes[0].size = sizeof lanes[0];
    lanes[0].id = lii_slice(li_local_queue_get_name(s->queue), LI_Z);
    return LI_OK;
}

static li_status local_start(void *self, const li_source_lane *lane, const li_source_position *from)
{
    (void)self;
    (void)lane;
    (void)from;
    return LI_OK;
}

/* ---- a message that was received */

static void write_record(const local_source *s, lii_buf *out, record *r, const li_local_message *m)
{
    li_slice trace = lii_local_system_attribute(m, LII_S("AWSTraceHeader"));
    li_slice group = s->is_fifo ? lii_local_system_attribute(m, LII_S(LII_GROUP_ID)) : lii_piece(NULL, 0);
    char receipt[LI_ID_TEXT_SIZE];
    lii_sqs_message message;

    r->receipt = m->receipt;
    li_id_format(&m->id, r->id);
    li_id_format(&m->receipt, receipt);
    r->trace_at = out->len;
    r->trace_len = trace.len;
    lii_buf_add(out, trace.ptr, trace.len);
    r->group_len = group.len;
    if (group.len > 0)
        lii_buf_add(out, group.ptr, group.len);
    r->at = out->len;
    message.id = lii_slice(r->id, LI_Z);
    message.receipt = lii_slice(receipt, LI_Z);
    message.body = lii_piece(m->body, m->body_len);
    message.sender_id = s->sender_id;
    message.sent_ms = m->sent_ms;
    message.first_received_ms = m->first_received_ms;
    message.receive_count = m->receive_count;
    message.attributes = m->attributes;
    message.n_attributes = m->n_attributes;
    message.n_system = m->n_system;
    lii_sqs_write(out, &message, s->host, &r->sqs);
    r->body_len = m->body_len;
    r->body_at = r->at + r->sqs.body_end - 1 - m->body_len;
    if (r->sqs.body_end - r->sqs.body_at == m->body_len + sizeof ",\"body\":\"\"" - 1)
        return;                        /* nothing had to be escaped: it stands there as it was sent */
    r->body_at = out->len;
    lii_buf_add(out, m->body, m->body_len);
}

/* ---- fetching */

static void give_items(local_fetch *f, li_item *items, size_t n, const li_local_message *messages, uint64_t until_ms)
{
    size_t i;

    for (i = 0; i < n; i++) {
        record *r = &f->records[i];
        li_item *item = &items[i];

        r->sqs.json = f->text.data + r->at;
        memset(item, 0, sizeof *item);
        item->tag = i;
        item->identifier = lii_slice(r->id, LI_Z);
        item->arrival_ms = messages[i].sent_ms;
        item->lease_until_ms = until_ms;
        item->data = f->text.data + r->body_at;
        item->data_len = r->body_len;
        item->internal = r;
        item->trace = lii_piece(f->text.data + r->trace_at, r->trace_len);
        if (r->group_len > 0)
            item->group = lii_piece(f->text.data + r->trace_at + r->trace_len, r->group_len);
    }
}

/* Messages that are visible again at once would be received in a loop, so they are hidden for a second at least.
 * A batch that may be held beyond the timeout gets a longer one (ESM-82). */
static uint64_t hide_ms(const local_source *s, uint64_t hold_ms)
{
    uint64_t ms = li_local_queue_get_visibility_timeout_ms(s->queue);

    if (hold_ms > ms)
        return hold_ms + LONGER_MS;
    return ms > SHORTEST_HIDE_MS ? ms : SHORTEST_HIDE_MS;
}

static void report_expired(const local_source *s, const li_source_lane *lane)
{
    uint64_t n = lii_local_queue_take_expired(s->queue);

    if (n > 0 && s->host->report)
        s->host->report(s->host->host, LI_SOURCE_SKIPPED, lane, n, "the retention period has ended");
}

static void local_backlog(void *self, const li_source_lane *lane, li_source_backlog *backlog)
{
    const local_source *s = self;

    report_expired(s, lane);
    lii_local_queue_backlog(s->queue, &backlog->n_records, &backlog->age_ms);
    backlog->has_dead_letters = lii_local_queue_dead_letters(s->queue) != NULL;
}

static void note_any_message(void *has_any, const li_local_message *message)
{
    (void)message;
    *(int *)has_any = 1;
}

int lii_source_local_is_empty(const li_source *source)
{
    const local_source *s = source->self;
    int has_any = 0;

    return li_local_queue_peek_each(s->queue, 1, note_any_message, &has_any) == LI_OK && !has_any;
}

static li_status local_fetch_items(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    local_source *s = self;
    uint64_t hide = hide_ms(s, fetch->hold_ms), now_ms = s->host->now_ms(s->host->host);
    li_local_message *messages = lii_calloc(s->allocator, fetch->max > 0 ? fetch->max : 1, sizeof *messages);
    local_fetch *f = lii_zalloc(s->allocator, sizeof *f + fetch->max * sizeof f->records[0]);
    lii_local_loan loan = { .timeout_ms = hide, .max = messages && f ? fetch->max : 0, .is_held = 1 };
    li_status status = lii_local_queue_borrow(s->queue, &loan, messages);
    size_t i, n = loan.n, len = 0;

    (void)wait_ms;
    report_expired(s, lane);
    fetch->n = 0;
    fetch->internal = NULL;
    if (!messages || !f) {
        status = LI_E_NOMEM;
        n = 0;
    } else if (n > 0) {
        lii_buf_init(&f->text, s->allocator);
        for (i = 0; i < n; i++)
            len += messages[i].body_len + RECORD_ABOUT;
        lii_buf_reserve(&f->text, len);
        for (i = 0; i < n; i++)
            write_record(s, &f->text, &f->records[i], &messages[i]);
        status = f->text.status;
        for (i = 0; status != LI_OK && i < n; i++)
            li_local_queue_change_visibility(s->queue, &messages[i].receipt, 0);
    }
    lii_local_queue_return(s->queue, &loan);
    if (status == LI_OK && n > 0) {
        give_items(f, fetch->items, n, messages, now_ms + hide);
        fetch->n = n;
        fetch->internal = f;
    } else if (f) {
        if (n > 0)
            lii_buf_fini(&f->text);
        lii_free(s->allocator, f);
    }
    lii_free(s->allocator, messages);
    return status;
}

static void local_release(void *self, li_fetch *fetch)
{
    const local_source *s = self;
    local_fetch *f = fetch->internal;

    if (!f)
        return;
    lii_buf_fini(&f->text);
    lii_free(s->allocator, f);
    fetch->internal = NULL;
}

/* ---- settling */

static lii_local_change change_for(int32_t how)
{
    if (how == LI_SETTLE_EXTEND)
        return LII_LOCAL_HOLD;
    return how == LI_SETTLE_RETRY ? LII_LOCAL_HIDE : LII_LOCAL_DELETE;
}

/* how is one of LI_SETTLE_*. Adds the number of messages that were still there to *n_done. */
static li_status settle(const local_source *s, const li_item *const *items, size_t n, int32_t how, uint64_t delay_ms, size_t *n_done)
{
    li_status status = LI_OK, now;
    li_id receipts[SETTLED_AT_ONCE];
    size_t i, k = 0, there;

    for (i = 0; i < n; i++) {
        receipts[k++] = ((const record *)items[i]->internal)->receipt;
        if (k < SETTLED_AT_ONCE && i + 1 < n)
            continue;
        now = lii_local_queue_settle(s->queue, receipts, k, change_for(how), delay_ms, &there);
        *n_done += now == LI_OK || now == LI_E_NOT_FOUND ? there : 0;
        status = now == LI_OK ? status : now;
        k = 0;
    }
    return status;
}

/* Messages that are done or dropped are deleted; those that are given back are visible after the delay. LI_E_NOT_FOUND: one was
 * not, since it is gone, or came back meanwhile and has another receipt: what it was is a duplicate (ESM-77). */
static li_status local_settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n, int32_t how,
                              uint64_t delay_ms)
{
    size_t n_done = 0;

    (void)lane;
    return settle(self, items, n, how, delay_ms, &n_done);
}

/* The mapping does not wait for a cluster's database. Returns 0 when out of memory. */
static int change_later(const local_source *s, const li_source_change *c, int is_deletion)
{
    li_id *receipts = lii_calloc(s->allocator, c->n, sizeof *receipts);
    size_t i;

    if (!receipts)
        return 0;
    for (i = 0; i < c->n; i++)
        receipts[i] = ((const record *)c->items[i]->internal)->receipt;
    lii_shared_settle_later(s->queue, receipts, c->n, is_deletion, c->delay_ms, c->done, c->user);
    lii_free(s->allocator, receipts);
    return 1;
}

/* Unlike settle, this tells how many of the messages were still there. */
static li_status local_change(void *self, const li_source_change *c)
{
    const local_source *s = self;
    int is_deletion = change_for(c->kind) == LII_LOCAL_DELETE;
    size_t n_done = 0;
    li_status status;

    if (lii_local_queue_is_shared(s->queue) && change_later(s, c, is_deletion))
        return LI_OK;
    status = settle(s, c->items, c->n, c->kind, c->delay_ms, &n_done);
    c->done(c->user, status, n_done);
    return LI_OK;
}

typedef struct listed {
    li_local_queue *queue;       /* lives as long as the engine */
    li_id receipt;
} listed;

void lii_source_local_list(const li_source *source, const li_item *const *items, size_t n, lii_buf *list)
{
    size_t i;

    for (i = 0; i < n; i++) {
        listed one = { ((const local_source *)source->self)->queue, ((const record *)items[i]->internal)->receipt };

        lii_buf_add(list, &one, sizeof one);
    }
}

void lii_source_local_uncount(lii_buf *list)
{
    const listed *all = (const void *)list->data;
    size_t n = list->len / sizeof *all, i, k = 0;
    li_id receipts[SETTLED_AT_ONCE];

    for (i = 0; i < n; i++) {
        receipts[k++] = all[i].receipt;
        if (k < SETTLED_AT_ONCE && i + 1 < n && all[i + 1].queue == all[i].queue)
            continue;
        lii_local_queue_uncount(all[i].queue, receipts, k);
        k = 0;
    }
    lii_buf_fini(list);
}

static uint64_t local_next_ready_ms(void *self, const li_source_lane *lane)
{
    const local_source *s = self;

    (void)lane;
    return lii_local_queue_next_ready_ms(s->queue);
}

static void local_close(void *self)
{
    local_source *s = self;

    if (lii_local_queue_is_shared(s->queue))
        lii_shared_flush(s->queue);
    li_local_queue_listen(s->queue, NULL, (void *)(uintptr_t)s->host);
}

static void local_free(void *self)
{
    local_source *s = self;

    lii_free(s->allocator, s);
}

#define LOCAL_OPS \
    .size = sizeof(li_source_ops), .version = 1, .name = "sqs", .open = local_open, .lanes = local_lanes, .start = local_start, \
    .fetch = local_fetch_items, .encoded_size = lii_sqs_encoded_size, .encode = lii_sqs_encode, .settle = local_settle, \
    .change = local_change, .release = local_release, .next_ready_ms = local_next_ready_ms, .close = local_close, .free = local_free, \
    .data = &lii_sqs_data, .view = lii_sqs_view, .backlog = local_backlog, .read = lii_sqs_read

static const li_source_traits fifo_traits = { .size = sizeof fifo_traits, .window_from = LI_WINDOW_FROM_RECORD };
static const li_source_ops standard_ops = { LOCAL_OPS, .caps = LI_SOURCE_LEASED };
static const li_source_ops fifo_ops = { LOCAL_OPS, .caps = LI_SOURCE_LEASED | LI_SOURCE_GROUPS, .traits = &fifo_traits };

li_status lii_source_local_new(const li_allocator *allocator, li_local_queue *queue, const char *sender_id,
                               li_source *source)
{
    local_source *s = lii_zalloc(allocator, sizeof *s);

    if (!s)
        return LI_E_NOMEM;
    s->allocator = allocator;
    s->queue = queue;
    s->sender_id = sender_id;
    s->is_fifo = li_local_queue_is_fifo(queue);
    source->ops = s->is_fifo ? &fifo_ops : &standard_ops;
    source->self = s;
    return LI_OK;
}

/* ---- for a consumer */

static int has_settled(void *self)
{
    const local_source *s = self;

    if (lii_local_queue_is_shared(s->queue))
        lii_shared_flush(s->queue);
    return 1;
}

/* A FIFO queue without a dead-letter queue would delete the message. */
static void read_policy(void *max, const li_local_queue_options *options)
{
    *(uint64_t *)max = options->dead_letter_queue.len > 0 ? options->max_receive_count : 0;
}

static uint64_t max_receives(void *self)
{
    const local_source *s = self;
    uint64_t max = 0;

    li_local_queue_describe(s->queue, read_policy, &max);
    return max;
}

const lii_consumer_ops lii_source_local_consumer_ops = { .recall = lii_sqs_recall,
                                                         .has_settled = has_settled,
                                                         .max_receives = max_receives,
                                                         .count_receives = lii_sqs_count_receives };

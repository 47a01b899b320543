/* fifo_source.c - a local FIFO queue as event source, with the event shape of SQS (ESM-70, 91). */
#include "mapping/local/fifo.h"

#include <stdio.h>

#include "base/format/event_sqs.h"

/* A message that is out, as it was received. */
typedef struct received {
    lii_sqs_record sqs;                /* first: the methods of event_sqs.h look for it */
    lii_fifo_message *message;
    li_id receipt;
    char id[LI_ID_TEXT_SIZE];
    size_t at;
} received;

typedef struct reception {
    lii_buf text;
    size_t n;
    received messages[];
} reception;

static li_status fifo_open(void *self, const li_source_host *host, li_error *err)
{
    lii_fifo_reader *r = self;

    (void)err;
    pthread_mutex_lock(&r->queue->lock);
    r->host = host;
    r->next = r->queue->readers;
    r->queue->readers = r;
    pthread_mutex_unlock(&r->queue->lock);
    return LI_OK;
}

static void fifo_close(void *self)
{
    lii_fifo_reader *r = self, **link = &r->queue->readers;

    pthread_mutex_lock(&r->queue->lock);
    while (*link && *link != r)
        link = &(*link)->next;
    if (*link)
        *link = r->next;
    pthread_mutex_unlock(&r->queue->lock);
}

static void fifo_free(void *self)
{
    lii_fifo_reader *r = self;
    const li_allocator *allocator = r->queue->allocator;

    lii_fifo_release(r->queue);
    lii_free(allocator, r);
}

static li_status fifo_lanes(void *self, li_source_lane *lanes, size_t max, size_t *n)
{
    *n = 1;
    if (max > 0) {
        memset(lanes, 0, sizeof *lanes);
        lanes->size = sizeof *lanes;
        lanes->id = lii_slice(((const lii_fifo_reader *)self)->queue->name, LI_Z);
    }
    return LI_OK;
}

static li_status fifo_start(void *self, const li_source_lane *lane, const li_source_position *from)
{
    (void)self, (void)lane, (void)from;
    return LI_OK;
}

static li_record_attribute system_attribute(const char *name, li_slice value)
{
    li_record_attribute a = { lii_slice(name, LI_Z), LII_S(LI_ATTRIBUTE_SYSTEM), value };

    return a;
}

static void write_message(const lii_fifo_reader *r, received *m, lii_buf *text)
{
    const lii_fifo_message *from = m->message;
    li_record_attribute attributes[LII_FIFO_ATTRIBUTES_MOST + 3], *more = attributes + from->n_attributes;
    char receipt[LI_ID_TEXT_SIZE], sequence[24];
    lii_sqs_message sqs;

    li_id_format(&from->id, m->id);
    li_id_format(&m->receipt, receipt);
    snprintf(sequence, sizeof sequence, "%020llu", (unsigned long long)from->sequence);
    memset(&sqs, 0, sizeof sqs);
    if (from->n_attributes > 0)
        memcpy(attributes, from->attributes, from->n_attributes * sizeof attributes[0]);
    sqs.n_attributes = from->n_attributes;
    more[sqs.n_system++] = system_attribute("SequenceNumber", lii_slice(sequence, LI_Z));
    more[sqs.n_system++] = system_attribute("MessageGroupId", lii_slice(from->bytes, from->group_len));
    if (from->duplicate_len > 0)
        more[sqs.n_system++] = system_attribute("MessageDeduplicationId", lii_slice(from->bytes + from->group_len, from->duplicate_len));
    sqs.id = lii_slice(m->id, LI_Z);
    sqs.receipt = lii_slice(receipt, LI_Z);
    sqs.body = lii_slice(from->bytes + from->group_len + from->duplicate_len, from->body_len);
    sqs.sender_id = li_engine_get_account(r->queue->engine);
    sqs.sent_ms = from->sent_ms;
    sqs.first_received_ms = from->first_ms;
    sqs.receive_count = from->received;
    sqs.attributes = attributes;
    m->at = text->len;
    lii_sqs_write(text, &sqs, r->host, &m->sqs);
}

static void give_item(li_item *item, received *m, const reception *all, uint64_t until_ms)
{
    const lii_fifo_message *from = m->message;

    m->sqs.json = all->text.data + m->at;
    memset(item, 0, sizeof *item);
    item->identifier = lii_slice(m->id, LI_Z);
    item->group = lii_slice(from->bytes, from->group_len);
    item->arrival_ms = from->sent_ms;
    item->lease_until_ms = until_ms;
    item->data = from->bytes + from->group_len + from->duplicate_len;
    item->data_len = from->body_len;
    item->internal = m;
}

static void end_reception(const lii_fifo_reader *r, reception *all)
{
    size_t i;

    for (i = 0; i < all->n; i++)
        lii_fifo_message_release(r->queue, all->messages[i].message);
    lii_buf_fini(&all->text);
    lii_free(r->queue->allocator, all);
}

static li_status fifo_fetch(void *self, const li_source_lane *lane, uint64_t wait_ms, li_fetch *fetch)
{
    lii_fifo_reader *r = self;
    li_local_fifo *q = r->queue;
    reception *all = lii_calloc(q->allocator, 1, sizeof *all + fetch->max * sizeof all->messages[0]);
    lii_fifo_message *messages[LII_FETCH_MAX];
    size_t i;

    (void)lane, (void)wait_ms;
    if (!all)
        return LI_E_NOMEM;
    lii_buf_init(&all->text, q->allocator);
    r->looked_ms = li_engine_now_ms(q->engine);
    all->n = lii_fifo_receive(q, fetch->max < LII_FETCH_MAX ? fetch->max : LII_FETCH_MAX, messages);
    for (i = 0; i < all->n; i++) {
        all->messages[i].message = messages[i];
        all->messages[i].receipt = messages[i]->receipt;
        write_message(r, &all->messages[i], &all->text);
    }
    if (all->text.status != LI_OK) {
        for (i = 0; i < all->n; i++)
            lii_fifo_settle(q, messages[i], &all->messages[i].receipt, 0, 0);
        end_reception(r, all);
        return LI_E_NOMEM;
    }
    for (i = 0; i < all->n; i++)
        give_item(&fetch->items[i], &all->messages[i], all, messages[i]->hidden_until_ms);
    fetch->n = all->n;
    fetch->internal = all;
    return LI_OK;
}

static void fifo_release(void *self, li_fetch *fetch)
{
    if (fetch->internal)
        end_reception(self, fetch->internal);
    fetch->internal = NULL;
}

static li_status fifo_settle(void *self, const li_source_lane *lane, const li_item *const *items, size_t n, int32_t how, uint64_t delay_ms)
{
    size_t i;

    (void)lane;
    for (i = 0; i < n; i++) {
        const received *m = items[i]->internal;

        lii_fifo_settle(((const lii_fifo_reader *)self)->queue, m->message, &m->receipt, how != LI_SETTLE_RETRY, delay_ms);
    }
    return LI_OK;
}

static li_status fifo_extend(void *self, const li_item *const *items, size_t n, uint64_t for_ms)
{
    return fifo_settle(self, NULL, items, n, LI_SETTLE_RETRY, for_ms);
}

/* Seen from the last fetch: what became visible since then would be forgotten. */
static uint64_t fifo_next_ready_ms(void *self, const li_source_lane *lane)
{
    const lii_fifo_reader *r = self;

    (void)lane;
    return lii_fifo_next_visible_ms(r->queue, r->looked_ms);
}

static const li_source_traits traits = { .size = sizeof traits, .fetch_max = LII_FETCH_MAX, .window_from = LI_WINDOW_FROM_RECORD };

static const li_source_ops ops = { .size = sizeof ops,
                                   .version = 1,
                                   .caps = LI_SOURCE_LEASED | LI_SOURCE_GROUPS,
                                   .name = "sqs",
                                   .open = fifo_open,
                                   .lanes = fifo_lanes,
                                   .start = fifo_start,
                                   .fetch = fifo_fetch,
                                   .encoded_size = lii_sqs_encoded_size,
                                   .encode = lii_sqs_encode,
                                   .settle = fifo_settle,
                                   .extend = fifo_extend,
                                   .release = fifo_release,
                                   .next_ready_ms = fifo_next_ready_ms,
                                   .close = fifo_close,
                                   .free = fifo_free,
                                   .data = &lii_sqs_data,
                                   .view = lii_sqs_view,
                                   .traits = &traits };

li_status lii_fifo_source_new(li_local_fifo *q, li_source *source)
{
    lii_fifo_reader *r = lii_calloc(q->allocator, 1, sizeof *r);

    if (!r)
        return LI_E_NOMEM;
    atomic_fetch_add(&q->refs, 1);
    r->queue = q;
    source->ops = &ops;
    source->self = r;
    return LI_OK;
}

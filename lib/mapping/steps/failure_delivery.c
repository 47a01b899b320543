/* failure_delivery.c - hands the failure records of a discarded batch to the engine's sender, and posts the batch when
 * all have a result. invoke.c calls it for each attempt, so that the records of a retry stay in order. A destination
 * may respond while the engine is being freed, so the state of a delivery can outlive its batch. */
#include "mapping/poller.h"

#include <stdio.h>

enum { NO_MEMORY_WAIT_MS = 1000 };

typedef struct outgoing {
    lii_sending sending; /* first, so that its callback can find the rest */
    lii_delivery_state *delivery;
    li_record_attribute key;
} outgoing;

struct lii_delivery_state {
    const li_allocator *allocator;
    char target[LII_ON_FAILURE_MOST + 1];
    char function[sizeof((li_mapping *)0)->info.function];
    char name[sizeof((li_mapping *)0)->info.function];
    char uuid[LI_ID_TEXT_SIZE];
    size_t n_records;
    pthread_mutex_t lock;    /* guards the next three members */
    lii_polled_batch *batch; /* NULL: it was detached, and text has taken over its records */
    size_t n_left;           /* results that are still due */
    lii_buf text;
    outgoing records[]; /* in the order of the batch's failure_records */
};

static void delivery_free(lii_delivery_state *delivery)
{
    for (size_t i = 0; i < delivery->n_records; i++)
        lii_sending_fini(&delivery->records[i].sending);
    pthread_mutex_destroy(&delivery->lock);
    lii_buf_fini(&delivery->text);
    lii_free(delivery->allocator, delivery);
}

static int needs_attempt(lii_send_result result)
{
    return result == LII_SEND_RETRY || result == LII_SEND_UNQUEUED;
}

static void show_error(li_mapping *m, const char *error)
{
    pthread_mutex_lock(&m->registry->lock);
    snprintf(m->locked.undelivered, sizeof m->locked.undelivered, "PROBLEM: %s", error);
    m->locked.result = m->locked.undelivered;
    pthread_mutex_unlock(&m->registry->lock);
}

static void note_result(lii_polled_batch *batch, const outgoing *o, lii_send_result result)
{
    const lii_sending *s = &o->sending;

    batch->failure_records[o - o->delivery->records].result = result;
    if (s->status != LI_OK && s->record.error[0])
        show_error(batch->poller->mapping, s->record.error);
    if (result == LII_SEND_DISCARDED)
        batch->status = s->status;
    else if (result != LII_SEND_TAKEN)
        batch->resend_ms = s->wait_ms; /* an abandoned record thus stays in its source */
}

/* The last result posts the batch. */
static void sent(lii_sending *sending, lii_send_result result)
{
    const outgoing *o = (const outgoing *)(void *)sending;
    lii_delivery_state *delivery = o->delivery;
    lii_polled_batch *batch;
    int is_last;

    if (result == LII_SEND_ABANDONED && sending->status == LI_OK)
        result = LII_SEND_TAKEN;
    pthread_mutex_lock(&delivery->lock);
    batch = delivery->batch;
    is_last = --delivery->n_left == 0;
    if (batch)
        note_result(batch, o, result);
    if (batch && is_last)
        lii_batch_post(batch);
    pthread_mutex_unlock(&delivery->lock);
    if (!batch && is_last)
        delivery_free(delivery);
}

void lii_failure_records_detach(lii_polled_batch *batch)
{
    lii_delivery_state *delivery = batch->delivery;
    int is_answered;

    if (!delivery)
        return;
    batch->delivery = NULL;
    pthread_mutex_lock(&delivery->lock);
    is_answered = delivery->n_left == 0;
    delivery->batch = NULL;
    if (!is_answered) {
        delivery->text = batch->text;
        lii_buf_init(&batch->text, delivery->allocator);
    }
    pthread_mutex_unlock(&delivery->lock);
    if (is_answered)
        delivery_free(delivery);
}

static li_status outgoing_init(lii_delivery_state *delivery, size_t i)
{
    static const lii_sending_owner owner = { .done = sent, .is_mapping = 1, .is_patient = 1 };
    const lii_polled_batch *batch = delivery->batch;
    const lii_failure_record *failure_record = &batch->failure_records[i];
    li_slice more = lii_slice(batch->text.data + failure_record->at + failure_record->len, failure_record->more);
    outgoing *o = &delivery->records[i];
    li_record *record = &o->sending.record;

    o->delivery = delivery;
    record->kind = LI_RECORD_DESTINATION;
    record->id = batch->id;
    record->time_ms = li_engine_now_ms(batch->poller->engine);
    record->target = lii_slice(delivery->target, LI_Z);
    record->function_name = lii_slice(delivery->name, strcspn(delivery->name, ":"));
    record->function_arn = lii_slice(delivery->function, LI_Z);
    record->mapping = lii_slice(delivery->uuid, LI_Z);
    record->body = lii_slice(batch->text.data + failure_record->at, failure_record->len);
    if (failure_record->has_key) {
        o->key = (li_record_attribute){ LII_S("key"), LII_S("Binary"), more };
        record->attributes = &o->key;
        record->n_attributes = 1;
    } else {
        record->folder = more;
    }
    return lii_sending_init(&o->sending, batch->poller->engine, &owner);
}

/* Returns NULL if memory runs out. */
static lii_delivery_state *delivery_new(lii_polled_batch *batch)
{
    const lii_poller *p = batch->poller;
    size_t n = batch->n_failure_records;
    lii_delivery_state *delivery = lii_calloc(p->allocator, 1, sizeof *delivery + n * sizeof delivery->records[0]);

    if (!delivery)
        return NULL;
    delivery->allocator = p->allocator;
    delivery->batch = batch;
    delivery->n_records = n;
    pthread_mutex_init(&delivery->lock, NULL);
    lii_buf_init(&delivery->text, p->allocator);
    snprintf(delivery->target, sizeof delivery->target, "%s", p->mapping->options.on_failure);
    snprintf(delivery->function, sizeof delivery->function, "%s", p->mapping->info.function);
    snprintf(delivery->name, sizeof delivery->name, "%s", p->mapping->name);
    memcpy(delivery->uuid, p->mapping->info.uuid, sizeof delivery->uuid);
    for (size_t i = 0; i < n; i++)
        if (outgoing_init(delivery, i) != LI_OK) {
            delivery_free(delivery);
            return NULL;
        }
    return delivery;
}

/* After the last result the batch belongs to the mapping's turn again, and must not be touched here. */
void lii_failure_records_send(lii_polled_batch *batch)
{
    size_t n = 0;

    if (!batch->delivery) {
        batch->delivery = delivery_new(batch);
        batch->status = LI_OK;
    }
    batch->resend_ms = batch->delivery ? UINT64_MAX : NO_MEMORY_WAIT_MS;
    for (size_t i = 0; batch->delivery && i < batch->n_failure_records; i++)
        if (needs_attempt(batch->failure_records[i].result))
            n++;
    if (n == 0) {
        lii_batch_post(batch);
        return;
    }
    batch->delivery->n_left = n;
    for (size_t i = 0; n > 0; i++) {
        if (!needs_attempt(batch->failure_records[i].result))
            continue;
        n--;
        lii_send(&batch->delivery->records[i].sending);
    }
}

/* failure_delivery.c - sends the failure records of a discarded batch to its on-failure destination, and posts the
 * batch when all have a result. invoke.c calls it. A destination may report its result while the engine is being freed,
 * so the state of a delivery can outlive its batch. With delivery.queued, the engine's queue takes the records that the
 * destination could not. */
#include "mapping/poller.h"

#include <stdio.h>

/* A failure record whose result is awaited. */
typedef struct awaited {
    lii_delivery_state *delivery;
    size_t i; /* in the batch's failure_records */
    li_record record;
    li_record_attribute key;
} awaited;

struct lii_delivery_state {
    const li_allocator *allocator;
    pthread_mutex_t lock;    /* guards the members below */
    lii_polled_batch *batch; /* NULL: it was detached, and text has taken over its records */
    size_t n_left;           /* results that are still due */
    lii_buf text;
    char target[LII_ON_FAILURE_MOST + 1];
    char function[sizeof((li_mapping *)0)->info.function];
    char name[sizeof((li_mapping *)0)->info.function];
    char uuid[LI_ID_TEXT_SIZE];
    char error[LII_PROBLEM - 16]; /* li_record.error of the first record */
    awaited answers[];
};

static void delivery_free(lii_delivery_state *delivery)
{
    pthread_mutex_destroy(&delivery->lock);
    lii_buf_fini(&delivery->text);
    lii_free(delivery->allocator, delivery);
}

static lii_delivery_state *delivery_new(lii_polled_batch *batch, size_t n)
{
    const lii_poller *p = batch->poller;
    lii_delivery_state *delivery = lii_calloc(p->allocator, 1, sizeof *delivery + n * sizeof delivery->answers[0]);

    if (!delivery)
        return NULL;
    delivery->allocator = p->allocator;
    delivery->batch = batch;
    delivery->n_left = n;
    pthread_mutex_init(&delivery->lock, NULL);
    lii_buf_init(&delivery->text, p->allocator);
    snprintf(delivery->target, sizeof delivery->target, "%s", p->mapping->options.on_failure);
    snprintf(delivery->function, sizeof delivery->function, "%s", p->mapping->info.function);
    snprintf(delivery->name, sizeof delivery->name, "%s", p->mapping->name);
    memcpy(delivery->uuid, p->mapping->info.uuid, sizeof delivery->uuid);
    return delivery;
}

static void show_error(li_mapping *m, const char *error)
{
    pthread_mutex_lock(&m->registry->lock);
    snprintf(m->locked.undelivered, sizeof m->locked.undelivered, "PROBLEM: %s", error);
    m->locked.result = m->locked.undelivered;
    pthread_mutex_unlock(&m->registry->lock);
}

/* The last result posts the batch. */
static void answered(void *user, li_status status)
{
    const awaited *a = user;
    lii_delivery_state *delivery = a->delivery;
    lii_polled_batch *batch;
    int is_last;

    pthread_mutex_lock(&delivery->lock);
    batch = delivery->batch;
    is_last = --delivery->n_left == 0;
    if (batch && batch->target && batch->refusal == LI_OK)
        lii_destination_note(batch->target, status,
                             lii_undelivered_is_on(batch->poller->engine) ? batch->tries + 1 : 0);
    if (batch) {
        batch->failure_records[a->i].is_sent = status == LI_OK;
        if (status != LI_OK &&
            !lii_destination_error_is_transient(batch->status)) /* a reason to retry takes precedence */
            batch->status = status;
        if (status != LI_OK && a == delivery->answers && delivery->error[0])
            show_error(batch->poller->mapping, delivery->error);
        if (is_last)
            lii_batch_post(batch);
    }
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

static void send_record(const lii_polled_batch *batch, awaited *a)
{
    const lii_failure_record *failure_record = &batch->failure_records[a->i];
    const lii_poller *p = batch->poller;
    li_slice more = lii_slice(batch->text.data + failure_record->at + failure_record->len, failure_record->more);
    li_status status = batch->status;
    li_record *record = &a->record;

    record->size = sizeof *record;
    record->kind = LI_RECORD_DESTINATION;
    record->id = batch->id;
    record->time_ms = li_engine_now_ms(p->engine);
    record->target = lii_slice(a->delivery->target, LI_Z);
    record->function_name = lii_slice(a->delivery->name, strcspn(a->delivery->name, ":"));
    record->function_arn = lii_slice(a->delivery->function, LI_Z);
    record->mapping = lii_slice(a->delivery->uuid, LI_Z);
    record->body = lii_slice(batch->text.data + failure_record->at, failure_record->len);
    if (a == a->delivery->answers) {
        record->error = a->delivery->error;
        record->error_size = sizeof a->delivery->error;
    }
    if (failure_record->has_key) {
        a->key.name = lii_slice("key", 3);
        a->key.type = lii_slice("Binary", 6);
        a->key.value = more;
        record->attributes = &a->key;
        record->n_attributes = 1;
    } else {
        record->folder = more;
    }
    if (batch->refusal != LI_OK)
        status = lii_undelivered_add(p->engine, record, batch->tries, batch->refusal, answered, a);
    else if (batch->target)
        status = lii_destination_put(batch->target, record, answered, a);
    if (status != LI_OK)
        answered(a, status);
}

/* After the last result the batch belongs to the mapping's turn again, and must not be touched here. */
void lii_failure_records_send(lii_polled_batch *batch)
{
    size_t i;
    size_t n = 0;
    size_t k = 0;
    lii_delivery_state *delivery;

    lii_failure_records_detach(batch); /* from the previous attempt */
    for (i = 0; i < batch->n_failure_records; i++)
        if (!batch->failure_records[i].is_sent)
            n++;
    delivery = delivery_new(batch, n);
    batch->delivery = delivery;
    batch->status = LI_OK;
    if (!delivery) {
        batch->status = LI_E_NOMEM;
        lii_batch_post(batch);
        return;
    }
    if (!batch->target && batch->refusal == LI_OK)
        batch->target =
            lii_destination_find(batch->poller->engine, batch->poller->mapping->options.on_failure, &batch->status);
    for (i = 0; k < n; i++) {
        awaited *a = &delivery->answers[k];

        if (batch->failure_records[i].is_sent)
            continue;
        k++;
        a->delivery = delivery;
        a->i = i;
        send_record(batch, a);
    }
}

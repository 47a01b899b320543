/* receipt.c - waits until the events of a source event are stored. occur.c and s3.c wait, and deliver.c reports. */
#include "trigger/delivery/receipt.h"

#include <stdio.h>

#include "backend/queue/local_queue.h"
#include "base/os.h"
#include "trigger/delivery/delivery.h"
#include "trigger/delivery/forward.h"

enum { REFLUSH_MS = 10 };

struct lii_receipt {
    li_engine *engine;
    lii_local_batch outer_batch;
    pthread_mutex_t lock; /* guards the rest */
    pthread_cond_t changed;
    size_t refs;
    size_t n_awaited;
    li_status refusal;
    int takes_refusals;
};

static _Thread_local lii_receipt *open_receipt;

static lii_receipt *receipt_new(li_engine *engine)
{
    lii_receipt *r = lii_alloc(lii_engine_allocator(engine), sizeof *r);

    if (!r)
        return NULL;
    *r = (lii_receipt){ .engine = engine, .refs = 1, .takes_refusals = 1 };
    if (pthread_mutex_init(&r->lock, NULL) == 0) {
        if (lii_os_cond_init(&r->changed) == 0)
            return r;
        pthread_mutex_destroy(&r->lock);
    }
    lii_free(lii_engine_allocator(engine), r);
    return NULL;
}

static void unlock_and_release_receipt(lii_receipt *r)
{
    size_t refs = --r->refs;

    pthread_mutex_unlock(&r->lock);
    if (refs > 0)
        return;
    pthread_cond_destroy(&r->changed);
    pthread_mutex_destroy(&r->lock);
    lii_free(lii_engine_allocator(r->engine), r);
}

li_status lii_receipt_begin(li_engine *engine, int has_callback, lii_receipt **outer, li_error *err)
{
    int waits = !has_callback && (lii_engine_is_durable(engine) || lii_engine_keeps_work(engine));
    lii_receipt *r = waits ? receipt_new(engine) : NULL;

    if (waits && !r)
        return lii_no_memory(err, "the source event");
    if (r) {
        lii_kept_refresh(engine);
        lii_local_batch_begin(&r->outer_batch, 0); /* an outer call's batch would be written only after the wait */
    }
    *outer = open_receipt;
    open_receipt = r;
    return LI_OK;
}

/* PostgreSQL postpones a put while another session holds a lock, which takes another flush. */
static li_status await_receipt(lii_receipt *r)
{
    li_status refusal;

    lii_local_batch_end(&r->outer_batch);
    pthread_mutex_lock(&r->lock);
    while (r->n_awaited > 0) {
        pthread_mutex_unlock(&r->lock);
        lii_engine_flush_queue(r->engine);
        pthread_mutex_lock(&r->lock);
        if (r->n_awaited > 0)
            lii_os_cond_wait(&r->changed, &r->lock, lii_os_after_ms(REFLUSH_MS));
    }
    r->takes_refusals = 0;
    refusal = r->refusal;
    unlock_and_release_receipt(r);
    return refusal;
}

li_status lii_receipt_end(lii_receipt *outer, li_status status, li_error *err)
{
    lii_receipt *r = open_receipt;
    li_status refusal;

    open_receipt = NULL; /* a flush runs the callbacks of other calls */
    refusal = r ? await_receipt(r) : LI_OK;
    open_receipt = outer;
    if (status != LI_OK || refusal == LI_OK)
        return status;
    if (lii_is_client_error(refusal))
        return lii_error(err, refusal, LI_DETAIL_NONE, NULL,
                         "a trigger cannot deliver the event: %s; repair or remove that trigger, or give it a "
                         "deadLetterArn. The other triggers have the event",
                         li_strerror(refusal));
    return lii_error(err, refusal, LI_DETAIL_NONE, "queue",
                     "cannot store the event: %s; send it again, although some targets may then get it twice",
                     li_strerror(refusal));
}

/* A stream is local unless a destination has its ARN (forward.c). */
static int is_stored_by_engine(const li_trigger *t)
{
    li_slice target = lii_option_text(t, "targetArn");
    char arn[sizeof t->source_arn];

    snprintf(arn, sizeof arn, "%.*s", LII_TEXT(target));
    if (target.len > 0 && lii_forward_is_queued(t, arn))
        return 1;
    if (lii_target_is_of(t, "kinesis"))
        return lii_destination_is_missing(t->engine, arn);
    return lii_target_is_of(t, "sqs") && lii_destination_is_local_queue(t->engine, arn);
}

lii_receipt_share lii_receipt_join(const li_trigger *t)
{
    lii_receipt_share share = { NULL, 0 };
    lii_receipt *r = open_receipt;

    if (!r || r->engine != t->engine || t->type != LI_EVENT)
        return share;
    share.receipt = r;
    share.is_awaited = !t->is_direct || is_stored_by_engine(t);
    pthread_mutex_lock(&r->lock);
    r->refs++;
    if (share.is_awaited)
        r->n_awaited++;
    pthread_mutex_unlock(&r->lock);
    return share;
}

int lii_receipt_refuse(lii_receipt_share share, li_status status)
{
    lii_receipt *r = share.receipt;
    int is_taken;

    if (!r)
        return 0;
    pthread_mutex_lock(&r->lock);
    is_taken = r->takes_refusals;
    if (is_taken)
        r->refusal = status;
    pthread_mutex_unlock(&r->lock);
    return is_taken;
}

void lii_receipt_leave(lii_receipt_share *share)
{
    lii_receipt *r = share->receipt;

    if (!r)
        return;
    share->receipt = NULL;
    pthread_mutex_lock(&r->lock);
    if (share->is_awaited && --r->n_awaited == 0)
        pthread_cond_signal(&r->changed);
    unlock_and_release_receipt(r);
}

/* keep.c - turns the records that a mapping gives up into failed jobs, in an engine that keeps work. invoke.c calls it
 * before a stream's checkpoint passes them, and settle.c before a broker drops a message.
 *
 * A mapping with an on-failure destination keeps them too, because most failure records only point into the stream. */
#include "mapping/poller.h"

#include <stdio.h>

/* The slot's blockage has the error of the last attempt, even if another slot has run a mixed batch. */
static const char *last_error_of(const lii_polled_batch *b)
{
    if (b->is_too_large)
        return b->error;
    return b->blockage.since_ms != 0 ? b->blockage.error : "";
}

/* An error document that was cut to fit the blockage is no longer JSON. */
static void describe_last_error(const lii_polled_batch *b, char text[LII_ERROR_SHOWN])
{
    li_slice error = lii_slice(last_error_of(b), LI_Z);

    if (error.len == 0)
        snprintf(text, LII_ERROR_SHOWN, "%s", lii_batch_discard_reason(b));
    else if (lii_json_check(error.ptr, error.len, LII_JSON_DEPTH, NULL) == 0)
        lii_error_message(error, text, LII_ERROR_SHOWN);
    else
        snprintf(text, LII_ERROR_SHOWN, "%s", error.ptr);
}

static li_status add_job(const lii_polled_batch *b, size_t at, size_t n, const lii_buf *event)
{
    li_mapping *m = b->poller->mapping;
    char error[LII_ERROR_SHOWN], message[LII_ERROR_SHOWN + LII_PLACE_SIZE + 700];
    char place[LII_PLACE_SIZE], id_text[LI_ID_TEXT_SIZE];
    lii_failed_batch job = { .function = m->name,
                             .event = lii_piece(event->data, event->len),
                             .error = last_error_of(b),
                             .message = message,
                             .accepted_ms = li_engine_now_ms(m->engine),
                             .attempts = b->attempts,
                             .condition = LI_CONDITION_RETRIES_EXHAUSTED };
    li_status status;
    li_id id;

    if (n > 0 && !b->poller->options.is_queue)
        job.accepted_ms = b->items[at]->arrival_ms;
    if (b->reason == LII_DISCARD_AGE)
        job.condition = LI_CONDITION_EVENT_AGE_EXCEEDED;
    describe_last_error(b, error);
    lii_batch_place(b, place);
    snprintf(message, sizeof message, "%s (records of %s, %s)", error, m->info.source_arn, place);
    status = lii_failed_add_batch(m->engine, &job, &id);
    if (status != LI_OK)
        return status;
    li_id_format(&id, id_text);
    lii_incident_failed_job(m, n, id_text, lii_batch_discard_reason(b), place);
    return LI_OK;
}

/* A retry sends the job as an asynchronous event, whose size limit is lower than a batch's. */
static li_status keep_items(const lii_polled_batch *b, size_t at, size_t n)
{
    const lii_poller *p = b->poller;
    int64_t max_bytes = INT64_MAX;
    li_status status;
    int must_split;
    lii_buf event;

    li_config_get(p->engine, "limits.async_request_bytes", &max_bytes);
    lii_buf_init(&event, p->allocator);
    status = lii_batch_encode(b, at, n, &event);
    must_split = n > 1 && event.len > (uint64_t)max_bytes;
    if (status == LI_OK && !must_split)
        status = add_job(b, at, n, &event);
    lii_buf_fini(&event);
    if (status != LI_OK || !must_split)
        return status;
    status = keep_items(b, at, n / 2);
    if (status != LI_OK)
        return status;
    return keep_items(b, at + n / 2, n - n / 2);
}

li_status lii_batch_keep(const lii_polled_batch *b)
{
    return keep_items(b, 0, b->n);
}

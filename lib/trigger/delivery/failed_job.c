/* failed_job.c - stores an event that its function cannot get as a failed job of that function, where an operator can
 * list and retry it. deliver.c calls it in an engine that keeps work, if neither a caller nor a dead-letter queue gets
 * the refusal. */
#include <stdio.h>

#include "trigger/delivery/delivery.h"

static void report_failed_job(const li_trigger *t, const li_id *id, li_status refusal)
{
    const lii_loss loss = { .kind = LII_LOSS_FAILED_JOB, .function = t->journal_name, .subject = t->id, .count = 1 };
    char text[LI_ID_TEXT_SIZE];

    li_id_format(id, text);
    lii_loss_report(t->engine, &loss,
                    "%s %s: failed for good (trigger %s could not queue it: %s), and is kept with the failed events, "
                    "so it can be retried",
                    loss.function, text, t->id, li_strerror(refusal));
}

static li_status add_failed_job(const li_trigger *t, const lii_occurrence *o, li_status refusal, li_slice event)
{
    char error[100];
    char message[300];
    lii_failed_batch job = { .function = t->journal_name,
                             .tenant = t->tenant,
                             .unique_key = t->unique_key,
                             .event = event,
                             .error = error,
                             .message = message };
    li_status status;
    li_id id;

    snprintf(error, sizeof error, "{\"errorType\":\"%s\"}", li_status_name(refusal));
    snprintf(message, sizeof message, "the %s trigger %s could not queue the event: %s", t->kind->name, t->id,
             li_strerror(refusal));
    job.accepted_ms = lii_firing_of(t) ? o->time_ms : li_engine_now_ms(t->engine);
    job.condition = LI_CONDITION_RETRIES_EXHAUSTED;
    status = lii_failed_add_batch(t->engine, &job, &id);
    if (status == LI_OK)
        report_failed_job(t, &id, refusal);
    return status;
}

/* The event is built again, because the delivery's copy ends at the size limit. A retry does not check it for JSON. */
li_status lii_trigger_keep_failed(const li_trigger *t, const lii_occurrence *o, li_status refusal)
{
    li_status status;
    lii_buf event;

    lii_buf_init(&event, lii_engine_allocator(t->engine));
    lii_build(t, o, &event);
    status = event.status;
    if (status == LI_OK && lii_json_check(event.data, event.len, LII_JSON_DEPTH, NULL) != 0)
        status = LI_E_JSON;
    if (status == LI_OK)
        status = add_failed_job(t, o, refusal, lii_piece(event.data, event.len));
    lii_buf_fini(&event);
    return status;
}

/* failed.h - failed events, waiting records and the quarantine, for an operator's commands. */
#ifndef LII_ENGINE_EXTEND_FAILED_H
#define LII_ENGINE_EXTEND_FAILED_H

#include <lambdainvoke/lambdainvoke.h>

#include "base/quarantine.h"

/* Visits the names of the functions that may have jobs, in their order. Unlike li_jobs_count, it reads no waiting job. */
li_status lii_jobs_each_name(li_engine *engine, void (*each)(void *user, const char *name), void *user, li_error *err);

/* The next two take up to LII_FAILED_BATCH failed events (base/format/failed.h). */
typedef struct lii_redrive {
    li_id id;
    li_id new_id;   /* out */
    li_error error; /* out; its status is LI_OK if the event was queued */
} lii_redrive;
/* li_event_redrive for each, in order. After an error, they may be both queued and listed. */
li_status lii_failed_redrive_batch(li_engine *engine, lii_redrive *events, size_t n, li_error *err);
li_status lii_failed_remove(li_engine *engine, const li_id *ids, size_t n, li_error *err); /* in one write; an unknown ID is no error */
/* A call that waits for the storage does this before it sends, so that the limits include all failed events. */
void lii_kept_refresh(li_engine *engine);
/* The records that a mapping has given up, as the event that their function would get (event/failed_batch.c). */
typedef struct lii_failed_batch {
    const char *function; /* NAME or NAME:QUALIFIER */
    li_slice tenant;      /* {NULL, 0}: none */
    li_slice unique_key;  /* likewise */
    li_slice event;
    const char *error;    /* the handler's last error document, for its errorType; may be empty */
    const char *message;
    uint64_t accepted_ms; /* a date */
    uint32_t attempts;
    int32_t condition; /* LI_CONDITION_* */
} lii_failed_batch;
int lii_failed_keeps_batches(const li_engine *engine);
/* Stores it as a failed job, and waits for the store. id gets the job's ID. LI_E_FULL: failed jobs fill the queue's limits. */
li_status lii_failed_add_batch(li_engine *engine, const lii_failed_batch *batch, li_id *id);
struct lii_outbox_query;
li_status lii_engine_read_outbox(li_engine *engine, const struct lii_outbox_query *query, li_error *err);
/* The records that wait in the queue for one destination (event/undelivered.c). */
typedef struct lii_waiting_records {
    li_slice target;
    li_slice function;           /* this and the last error are of the record that is due next */
    li_slice error;
    uint64_t n;
    uint64_t bytes;
    uint64_t due_ms;             /* the date of the next attempt */
} lii_waiting_records;
typedef void (*lii_waiting_records_visitor)(void *user, const lii_waiting_records *records); /* it must not call the engine */
li_status lii_undelivered_count(li_engine *engine, lii_waiting_records_visitor each, void *user, li_error *err);
li_status lii_undelivered_run_now(li_engine *engine, uint64_t *n, li_error *err); /* adds to *n */
/* Makes these jobs of a function due now, and adds their number to *n. It skips those that run or have ended. */
li_status lii_hasten_jobs(li_engine *engine, const char *name, const li_id *ids, size_t n_ids, uint64_t *n,
                          li_error *err);
typedef struct lii_waiting_record {
    li_id id;
    li_id request_id;            /* of the invocation that the record describes */
    li_slice function;
    li_slice error;
    li_slice body;               /* it may be cut after LI_QUEUE_PREVIEW bytes */
    uint64_t body_len;
    uint64_t due_ms;             /* the date of the next attempt */
    uint32_t attempts;
} lii_waiting_record;
typedef struct lii_record_page {
    void (*each)(void *user, const lii_waiting_record *record); /* it must not call the engine */
    void *user;
    size_t max;
    int32_t state;               /* in and out, like position. The first page has LI_JOB_DUE and { 0, 0 } */
    li_queue_cursor position;
    int has_more;                /* out */
} lii_record_page;
li_status lii_undelivered_list(li_engine *engine, const char *target, lii_record_page *page, li_error *err);
/* Each result is LI_OK, LI_E_NOT_FOUND, LI_E_STATE if the record is being sent, or an error of the queue. */
li_status lii_undelivered_discard(li_engine *engine, const char *target, const li_id *ids, size_t n, li_status *results, li_error *err);
/* The health rule for dead letters (event/dead_letters.c), for one destination, and for those of all functions and local queues.
 * They are called without a lock. Errors: LI_E_IO a local queue is half full; LI_E_NOMEM. */
li_status lii_dead_letters_check_target(li_engine *engine, const char *target, li_error *err);
li_status lii_dead_letters_check(li_engine *engine, li_error *err);
li_status lii_quarantine_count(li_engine *engine, uint64_t *n);
/* Visits up to LII_FAILED_BATCH rows of the quarantine, and restores the intact ones for which choose returns 1 (event/quarantine.c). */
typedef int (*lii_quarantine_chooser)(void *user, const lii_quarantined *row, lii_quarantined_kind kind);
li_status lii_quarantine_page(li_engine *engine, uint64_t after, lii_quarantine_chooser choose, void *user, li_error *err);

#endif

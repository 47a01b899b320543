/* job.h - jobs that stop many executions of a function (DUR-97).
 *
 * A job is a row of the table durable-job, by its id. What it is to stop is looked for once, when it begins; then each
 * of its steps stops some of them and writes how far it has come, so that it can be cancelled in between. After a
 * restart it begins anew with those that are left.
 *
 * registry->jobs_lock is held from what is read of a row to what is written of it. */
#ifndef LII_DURABLE_JOB_H
#define LII_DURABLE_JOB_H

#include "durable/live.h"

#define LII_JOB_TABLE LII_S("durable-job")

/* ---- job_row.c */
li_status lii_job_write(lii_durables *r, const li_id *id, const li_durable_job *job, li_error *err);
/* Texts stay in the row; id has room for LI_ID_TEXT_SIZE. -1: it is damaged. */
int lii_job_read(li_slice key, li_slice row, char *id, li_durable_job *job);
/* The same for one by its id, whose row is copied into the buffer. */
li_status lii_job_find(lii_durables *r, const li_id *id, char *text, lii_buf *row, li_durable_job *job);
int lii_job_is_active(const li_durable_job *job);
typedef struct lii_job_entry {
    uint64_t start_ms;
    li_id id;
} lii_job_entry;
/* All jobs, or those of a function; or those alone that have not ended. */
li_status lii_jobs_list(lii_durables *r, li_slice function, int is_active, lii_buf *entries);

/* ---- job.c: with jobs_lock. Find the executions, write the job, and let it run. */
li_status lii_job_begin(lii_durables *r, const li_id *id, li_durable_job *job, li_error *err);

#endif

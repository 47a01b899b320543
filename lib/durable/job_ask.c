/* job_ask.c - starts, lists and cancels the jobs that stop many executions. */
#include <stdlib.h>

#include "durable/job.h"

enum { JOBS_AT_ONCE = 5, JOBS_KEPT = 1000, REASON_MOST = 1024 };
#define KEPT_MS (90 * 86400000ull)
#define SKEW_MS 900000u

/* What there is, before one more begins. */
typedef struct census {
    lii_durables *registry;
    const li_durable_job *wanted;
    lii_buf old; /* ids of those that are forgotten */
    li_id first; /* the oldest that has ended */
    uint64_t first_ms, now_ms;
    size_t n, n_active;
    int is_taken;
} census;

static int32_t count(void *user, li_slice key, li_slice row)
{
    census *c = user;
    char text[LI_ID_TEXT_SIZE];
    li_durable_job job;

    if (lii_job_read(key, row, text, &job) != 0)
        return 0;
    c->n++;
    if (lii_job_is_active(&job)) {
        c->n_active++;
        if (lii_slice_equal(job.function, c->wanted->function) &&
            (!job.version.ptr || !c->wanted->version.ptr || lii_slice_equal(job.version, c->wanted->version)))
            c->is_taken = 1;
    } else if (job.end_ms + KEPT_MS <= c->now_ms) {
        lii_buf_add(&c->old, key.ptr, key.len);
    } else if (c->first_ms == 0 || job.end_ms < c->first_ms) {
        c->first_ms = job.end_ms;
        memcpy(&c->first, key.ptr, sizeof c->first);
    }
    return 0;
}

static void remove_old(lii_durables *r, census *c)
{
    li_store_change change;
    size_t at;

    if (c->old.len == 0 && c->n >= JOBS_KEPT && c->first_ms)
        lii_buf_add(&c->old, &c->first, sizeof c->first);
    for (at = 0; at < c->old.len; at += sizeof(li_id)) {
        memset(&change, 0, sizeof change);
        change.table = LII_JOB_TABLE;
        change.key = lii_slice(c->old.data + at, sizeof(li_id));
        change.is_removal = 1;
        lii_store_write(r->engine, &change, 1, NULL);
    }
}

static li_status check(lii_durables *r, li_durable_job *job, li_function_info *info, li_error *err)
{
    uint64_t now_ms = li_engine_now_ms(r->engine);
    li_slice version = lii_measured(job->version);
    li_status status;

    info->size = sizeof *info;
    status = lii_function_describe(r->engine, job->function.ptr, lii_measured(job->function).len, version.ptr,
                                   version.len, info, err);
    if (status != LI_OK)
        return status;
    if (!(info->flags & LI_FUNCTION_DURABLE))
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, info->name, LI_Z, "%s is not a durable function",
                        info->name);
    if (version.ptr && !lii_slice_is(version, info->full_version))
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, version.ptr, version.len,
                        "%.*s is an alias; specify $LATEST or a version number to stop executions", LII_TEXT(version));
    if (!(job->flags & (LI_DURABLE_JOB_RUNNING | LI_DURABLE_JOB_PAUSED)))
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, 0,
                        "ExecutionStatuses must be RUNNING, PAUSED, or both");
    if (job->started_before_ms > now_ms + SKEW_MS)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, NULL, 0,
                        "StartedBefore must be at most 15 minutes from now");
    job->reason = lii_measured(job->reason);
    if (job->reason.len > REASON_MOST)
        return lii_fail(err, LI_E_VALIDATION, LI_DETAIL_NONE, NULL, 0, "a reason must have at most %d bytes",
                        REASON_MOST);
    job->function = lii_slice(info->name, LI_Z);
    job->version = version;
    if (version.ptr)
        job->version = lii_slice(info->full_version, LI_Z);
    job->start_ms = now_ms;
    job->end_ms = job->n_found = job->n_stopped = 0;
    job->status = LI_DURABLE_JOB_IN_PROGRESS;
    if (job->started_before_ms == 0)
        job->started_before_ms = now_ms + 1; /* those of this very millisecond have started before */
    return LI_OK;
}

li_status li_durable_stop_all(li_engine *engine, const li_durable_job *wanted, li_durable_job_told told, void *user,
                              li_error *err)
{
    li_durable_job job = LI_DURABLE_JOB_INIT;
    lii_durables *r = lii_durables_get(engine);
    li_status status = lii_options_read(&job, sizeof job, wanted, "li_durable_job", err);
    char text[LI_ID_TEXT_SIZE];
    li_function_info info;
    census c;
    li_id id;

    if (status == LI_OK && !r)
        status = lii_fail(err, LI_E_MISUSE, LI_DETAIL_NONE, NULL, 0,
                          "durable functions are not enabled; call li_durable_add for this engine");
    if (status == LI_OK)
        status = check(r, &job, &info, err);
    if (status != LI_OK)
        return status;
    memset(&c, 0, sizeof c);
    c.wanted = &job;
    c.now_ms = job.start_ms;
    lii_buf_init(&c.old, r->allocator);
    lii_engine_new_id(engine, &id);
    pthread_mutex_lock(&r->jobs_lock);
    status = lii_store_each(engine, LII_JOB_TABLE, count, &c);
    if (status != LI_OK)
        lii_fail(err, status, LI_DETAIL_NONE, NULL, 0, "%s", li_strerror(status));
    else if (c.is_taken)
        status = lii_fail(err, LI_E_CONFLICT, LI_DETAIL_NONE, info.name, LI_Z,
                          "Another job is already stopping executions of %s. Wait for it to finish, or cancel it.",
                          info.name);
    else if (c.n_active >= JOBS_AT_ONCE)
        status = lii_fail(err, LI_E_FULL, LI_DETAIL_NONE, NULL, 0,
                          "%d jobs are already running. Wait for one to finish, or cancel one.", JOBS_AT_ONCE);
    if (status == LI_OK)
        status = lii_job_begin(r, &id, &job, err);
    if (status == LI_OK)
        remove_old(r, &c);
    pthread_mutex_unlock(&r->jobs_lock);
    lii_buf_fini(&c.old);
    if (status != LI_OK || !told)
        return status;
    li_id_format(&id, text);
    job.id = lii_slice(text, LI_Z);
    told(user, &job);
    return LI_OK;
}

li_status li_durable_job_cancel(li_engine *engine, const char *job_id, size_t job_id_len, li_durable_job_told told,
                                void *user, li_error *err)
{
    lii_durables *r = lii_durables_get(engine);
    li_slice name = lii_slice(job_id, job_id_len);
    char text[LI_ID_TEXT_SIZE];
    li_durable_job job;
    li_status status = LI_E_NOT_FOUND;
    lii_buf row;
    li_id id;

    if (!r)
        return lii_fail(err, LI_E_MISUSE, LI_DETAIL_NONE, NULL, 0,
                        "durable functions are not enabled; call li_durable_add for this engine");
    lii_buf_init(&row, r->allocator);
    pthread_mutex_lock(&r->jobs_lock);
    if (li_id_parse(name.ptr, name.len, &id) == LI_OK)
        status = lii_job_find(r, &id, text, &row, &job);
    if (status == LI_E_NOT_FOUND) {
        lii_fail(err, status, LI_DETAIL_NONE, name.ptr, name.len, "no job for stopping executions has this ID");
    } else if (status != LI_OK) {
        lii_fail(err, status, LI_DETAIL_NONE, name.ptr, name.len, "%s", li_strerror(status));
    } else if (job.status == LI_DURABLE_JOB_IN_PROGRESS) {
        job.status = LI_DURABLE_JOB_CANCELLING;
        status = lii_job_write(r, &id, &job, err);
    } else if (!lii_job_is_active(&job) && job.status != LI_DURABLE_JOB_CANCELLED) {
        status = lii_fail(err, LI_E_STATE, LI_DETAIL_NONE, name.ptr, name.len,
                          "The job has already ended with status %s.", li_durable_job_status_name(job.status));
    }
    pthread_mutex_unlock(&r->jobs_lock);
    if (status == LI_OK && told)
        told(user, &job);
    lii_buf_fini(&row);
    return status;
}

/* ---- lists, newest first */

static int newest_first(const void *a, const void *b)
{
    const lii_job_entry *x = a;
    const lii_job_entry *y = b;

    if (x->start_ms > y->start_ms)
        return -1;
    if (x->start_ms < y->start_ms)
        return 1;
    return memcmp(&y->id, &x->id, sizeof x->id);
}

li_status li_durable_job_each(li_engine *engine, const char *function, size_t function_len, li_durable_job_told told,
                              void *user, li_error *err)
{
    lii_durables *r = lii_durables_get(engine);
    char text[LI_ID_TEXT_SIZE];
    li_durable_job job;
    li_status status;
    lii_buf row, all;
    size_t at;

    if (!r)
        return lii_fail(err, LI_E_MISUSE, LI_DETAIL_NONE, NULL, 0,
                        "durable functions are not enabled; call li_durable_add for this engine");
    lii_buf_init(&all, r->allocator);
    lii_buf_init(&row, r->allocator);
    status = lii_jobs_list(r, lii_slice(function, function_len), 0, &all);
    if (status == LI_OK && all.len > 0)
        qsort(all.data, all.len / sizeof(lii_job_entry), sizeof(lii_job_entry), newest_first);
    for (at = 0; status == LI_OK && at < all.len; at += sizeof(lii_job_entry)) {
        lii_job_entry e;

        memcpy(&e, all.data + at, sizeof e);
        if (lii_job_find(r, &e.id, text, &row, &job) == LI_OK &&
            (lii_job_is_active(&job) || job.end_ms + KEPT_MS > li_engine_now_ms(engine)))
            told(user, &job);
    }
    lii_buf_fini(&row);
    lii_buf_fini(&all);
    if (status != LI_OK)
        return lii_fail(err, status, LI_DETAIL_NONE, NULL, 0, "%s", li_strerror(status));
    return LI_OK;
}

/* job_row.c - jobs as they are stored. */
#include "durable/job.h"

#define TEXT(constant, value, text) if (number == (value)) return text;
const char *li_durable_job_status_name(int32_t number)
{
    LI_DURABLE_JOB_STATUS_MAP(TEXT)
    return "";
}

li_status li_durable_job_init(li_durable_job *job, size_t size)
{
    static const li_durable_job defaults = LI_DURABLE_JOB_INIT;

    return lii_options_init(job, size, &defaults, sizeof defaults);
}

static li_slice key_of(const li_id *id)
{
    return lii_slice((const char *)id->bytes, sizeof id->bytes);
}

li_status lii_job_write(lii_durables *r, const li_id *id, const li_durable_job *job, li_error *err)
{
    li_durable_event e = LII_EVENT_INIT;
    li_status status;
    lii_buf row;

    e.kind = job->status;
    e.time_ms = job->start_ms;
    e.start_ms = job->end_ms;
    e.seconds = job->started_before_ms;
    e.heartbeat_s = job->n_stopped;
    e.attempt = (uint32_t)job->n_found;
    e.flags = job->flags;
    e.id = job->function;
    e.version = job->version;
    e.payload = job->reason;
    lii_buf_init(&row, r->allocator);
    lii_event_row_write(&row, &e);
    if (row.status == LI_OK)
        status = lii_store_put(r->engine, LII_JOB_TABLE, key_of(id), lii_piece(row.data, row.len), err);
    else
        status = lii_no_memory(err, "a job");
    lii_buf_fini(&row);
    return status;
}

/* The texts stay in the row. id has room for LI_ID_TEXT_SIZE. */
int lii_job_read(li_slice key, li_slice row, char *id, li_durable_job *job)
{
    static const li_durable_job fresh = LI_DURABLE_JOB_INIT;
    li_durable_event e;
    li_id bytes;

    if (key.len != sizeof bytes || lii_event_row_read(row, &e) != 0)
        return -1;
    memcpy(&bytes, key.ptr, sizeof bytes);
    li_id_format(&bytes, id);
    *job = fresh;
    job->id = lii_slice(id, LI_Z);
    job->status = e.kind;
    job->start_ms = e.time_ms;
    job->end_ms = e.start_ms;
    job->started_before_ms = e.seconds;
    job->n_stopped = e.heartbeat_s;
    job->n_found = e.attempt;
    job->flags = e.flags;
    job->function = e.id;
    job->version = e.version;
    job->reason = e.payload;
    return 0;
}

/* One row, copied: what is read of it lives as long as the buffer. */
static void take_row(void *user, const char *data, size_t len)
{
    lii_buf_clear(user);
    lii_buf_add(user, data, len);
}

li_status lii_job_find(lii_durables *r, const li_id *id, char *text, lii_buf *row, li_durable_job *job)
{
    li_status status = lii_store_get(r->engine, LII_JOB_TABLE, key_of(id), take_row, row);

    if (status == LI_OK)
        status = row->status;
    if (status == LI_OK && lii_job_read(key_of(id), lii_slice(row->data, row->len), text, job) != 0)
        status = LI_E_CORRUPT;
    return status;
}

int lii_job_is_active(const li_durable_job *job)
{
    return job->status == LI_DURABLE_JOB_IN_PROGRESS || job->status == LI_DURABLE_JOB_CANCELLING;
}

typedef struct list {
    li_slice function;
    int is_active;
    lii_buf *entries;
} list;

static int32_t take(void *user, li_slice key, li_slice row)
{
    const list *l = user;
    char text[LI_ID_TEXT_SIZE];
    li_durable_job job;
    lii_job_entry e;

    if (lii_job_read(key, row, text, &job) != 0)
        return 0;
    if (l->function.ptr && !lii_slice_equal(job.function, l->function))
        return 0;
    if (l->is_active && !lii_job_is_active(&job))
        return 0;
    e.start_ms = job.start_ms;
    memcpy(&e.id, key.ptr, sizeof e.id);
    return lii_buf_add(l->entries, &e, sizeof e) != LI_OK;
}

li_status lii_jobs_list(lii_durables *r, li_slice function, int is_active, lii_buf *entries)
{
    list l = { function, is_active, entries };
    li_status status = lii_store_each(r->engine, LII_JOB_TABLE, take, &l);

    if (status != LI_OK)
        return status;
    return entries->status;
}

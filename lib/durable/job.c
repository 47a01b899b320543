/* job.c - jobs run: executions of a function are found, and stopped some at a time. */
#include "durable/job.h"

enum { PER_STEP = 64 };

struct lii_job {
    lii_timer timer;
    lii_job *next;
    lii_durables *registry;
    li_id id;
    size_t n, at;
    li_id executions[];
};

/* ---- which executions */

typedef struct search {
    const li_durable_job *job;
    lii_buf ids;
    const li_engine *engine;
} search;

static int is_wanted(const li_engine *engine, const li_durable_job *job, const lii_head *head)
{
    int is_running = head->pause == 0 && (job->flags & LI_DURABLE_JOB_RUNNING);
    int is_paused = head->pause == LII_PAUSED && (job->flags & LI_DURABLE_JOB_PAUSED);

    if (head->status != LI_DURABLE_RUNNING || !(is_running || is_paused))
        return 0;
    if (lii_durable_date(engine, head->start_ms) >= job->started_before_ms ||
        !lii_slice_is(job->function, head->function))
        return 0;
    return !job->version.ptr || lii_slice_is(job->version, head->version);
}

static int32_t look(void *user, const li_id *id, const lii_head *head)
{
    search *s = user;

    return is_wanted(s->engine, s->job, head) && lii_buf_add(&s->ids, id, sizeof *id) != LI_OK;
}

/* ---- running */

/* One that is still as the job wants it. */
static int stop(lii_durables *r, const li_id *id, const li_durable_job *job)
{
    li_status status;
    lii_live *l = lii_live_open(r, id, &status);

    if (l && is_wanted(l->registry->engine, job, &l->head))
        return lii_live_stop(l, lii_slice(NULL, 0), NULL) == LI_OK;
    if (l)
        lii_live_close(l);
    return 0;
}

static void forget_job(lii_job *j)
{
    lii_durables *r = j->registry;
    lii_job **link = &r->jobs;

    while (*link != j)
        link = &(*link)->next;
    *link = j->next;
    lii_free(r->allocator, j);
}

static void run(lii_timer *timer)
{
    lii_job *j = timer->user;
    lii_durables *r = j->registry;
    char text[LI_ID_TEXT_SIZE];
    size_t end = j->n - j->at < PER_STEP ? j->n : j->at + PER_STEP;
    uint64_t n_stopped = 0;
    uint64_t delay_ns;
    li_durable_job job;
    li_status status;
    lii_buf row;
    int is_over;

    lii_buf_init(&row, r->allocator);
    status = lii_job_find(r, &j->id, text, &row, &job); /* a job that is cancelled meanwhile stops these, too */
    if (status == LI_OK && job.status == LI_DURABLE_JOB_IN_PROGRESS && !(job.flags & LI_DURABLE_JOB_DRY_RUN))
        for (; j->at < end; j->at++)
            n_stopped += (uint64_t)stop(r, &j->executions[j->at], &job);
    else
        j->at = j->n;
    pthread_mutex_lock(&r->jobs_lock);
    status = lii_job_find(r, &j->id, text, &row, &job);
    if (status == LI_OK) {
        job.n_stopped += n_stopped;
        if (job.status == LI_DURABLE_JOB_CANCELLING)
            job.status = LI_DURABLE_JOB_CANCELLED;
        else if (j->at == j->n)
            job.status = LI_DURABLE_JOB_COMPLETED;
        if (!lii_job_is_active(&job))
            job.end_ms = li_engine_now_ms(r->engine);
        status = lii_job_write(r, &j->id, &job, NULL);
    }
    is_over = status == LI_E_NOT_FOUND || status == LI_E_CORRUPT || (status == LI_OK && !lii_job_is_active(&job));
    delay_ns = status == LI_OK ? 0 : LI_SECOND_NS;
    /* no memory for the timer: the next start of the engine goes on with it */
    if (is_over || lii_timer_set(r->engine, timer, lii_engine_now_ns(r->engine) + delay_ns) != LI_OK)
        forget_job(j);
    pthread_mutex_unlock(&r->jobs_lock);
    lii_buf_fini(&row);
}

/* Locked: find the executions, write the job, and let it run. */
li_status lii_job_begin(lii_durables *r, const li_id *id, li_durable_job *job, li_error *err)
{
    search s = { .job = job, .engine = r->engine };
    li_status status;
    lii_job *j;
    size_t n;

    lii_buf_init(&s.ids, r->allocator);
    status = lii_executions_each(r, look, &s);
    if (status == LI_OK)
        status = s.ids.status;
    n = s.ids.len / sizeof *id;
    j = NULL;
    if (status == LI_OK)
        j = lii_calloc(r->allocator, 1, sizeof *j + s.ids.len);
    if (!j) {
        lii_buf_fini(&s.ids);
        if (status == LI_OK)
            return lii_no_memory(err, "a job");
        return lii_fail(err, status, LI_DETAIL_NONE, NULL, 0, "%s", li_strerror(status));
    }
    if (n > 0)
        memcpy(j->executions, s.ids.data, s.ids.len);
    lii_buf_fini(&s.ids);
    j->n = n;
    j->id = *id;
    j->registry = r;
    j->timer.run = run;
    j->timer.user = j;
    j->timer.is_once = 1;
    job->n_found = n + job->n_stopped;
    status = lii_job_write(r, id, job, err);
    if (status == LI_OK && lii_timer_set(r->engine, &j->timer, lii_engine_now_ns(r->engine)) != LI_OK)
        status = lii_no_memory(err, "a job");
    if (status != LI_OK) {
        lii_free(r->allocator, j);
        return status;
    }
    j->next = r->jobs;
    r->jobs = j;
    return LI_OK;
}

/* ---- the next life */

li_status lii_jobs_recover(lii_durables *r)
{
    char text[LI_ID_TEXT_SIZE];
    li_durable_job job;
    li_status status;
    lii_buf row, all;
    lii_job_entry e;
    size_t at;

    lii_buf_init(&all, r->allocator);
    lii_buf_init(&row, r->allocator);
    status = lii_jobs_list(r, lii_slice(NULL, 0), 1, &all);
    pthread_mutex_lock(&r->jobs_lock);
    for (at = 0; status == LI_OK && at < all.len; at += sizeof e) {
        const lii_job *known = r->jobs;

        memcpy(&e, all.data + at, sizeof e);
        while (known && memcmp(&known->id, &e.id, sizeof e.id) != 0)
            known = known->next;
        if (!known && lii_job_find(r, &e.id, text, &row, &job) == LI_OK && lii_job_is_active(&job))
            status = lii_job_begin(r, &e.id, &job, NULL);
    }
    pthread_mutex_unlock(&r->jobs_lock);
    lii_buf_fini(&row);
    lii_buf_fini(&all);
    return status;
}

void lii_jobs_end(lii_durables *r)
{
    while (r->jobs)
        forget_job(r->jobs);
}

/* durable_job.c - StopDurableExecutionsByFunction, and the operations on its jobs (DUR-97). */
#include <cjson/cJSON.h>
#include <stdio.h>

#include "api/lambda/durable.h"
#include "api/page.h"

/* One of them may be wanted by id; else those that fit. */
typedef struct jobs {
    lii_page page; /* its writer alone, where one is wanted */
    char id[72], version[24], statuses[100];
    int32_t is_dry; /* -1: either */
    int n_written;  /* of those that were wanted by id */
} jobs;

static void write_names(lii_json_writer *w, const li_durable_job *job)
{
    lii_json_member_string(w, "JobId", job->id.ptr, job->id.len);
    lii_json_member_string(w, "JobStatus", li_durable_job_status_name(job->status), LI_Z);
    lii_json_member_string(w, "JobType", "StopDurableExecutionsByFunction", LI_Z);
}

static void write_begun(void *user, const li_durable_job *job)
{
    lii_json_writer *w = user;

    lii_json_open(w, '{');
    write_names(w, job);
    lii_write_time(w, "StartTimestamp", job->start_ms);
    lii_json_close(w, '}');
}

static void write_cancelled(void *user, const li_durable_job *job)
{
    lii_json_writer *w = user;

    lii_json_open(w, '{');
    write_names(w, job);
    lii_json_close(w, '}');
}

static void refuse(lii_request *request, li_status status, const li_error *err)
{
    lii_json_writer w;

    if (status == LI_E_STATE || status == LI_E_CONFLICT) {
        lii_reply_error(request, 409, "ResourceConflictException", "User", "%s", err->text);
    } else if (status == LI_E_FULL) {
        lii_buf_clear(&request->out);
        lii_json_begin(&w, &request->out);
        lii_json_open(&w, '{');
        lii_json_member_string(&w, "Reason", "ConcurrentJobLimitExceeded", LI_Z);
        lii_json_member_string(&w, "Type", "User", LI_Z);
        lii_json_member_string(&w, "message", err->text, LI_Z);
        lii_json_close(&w, '}');
        lii_reply_header(request, "x-amzn-ErrorType", "TooManyRequestsException", LI_Z);
        lii_reply(request, 429);
    } else {
        lii_reply_status(request, status, err);
    }
}

/* ---- begun and cancelled */

/* -1: answered. */
static int read_statuses(lii_request *request, const cJSON *body, uint32_t *flags)
{
    const cJSON *item;
    const cJSON *list = cJSON_GetObjectItemCaseSensitive(body, "ExecutionStatuses");
    uint32_t state;

    *flags = 0;
    cJSON_ArrayForEach(item, list) {
        const char *text = cJSON_IsString(item) ? item->valuestring : "";

        if (strcmp(text, "RUNNING") == 0)
            state = LI_DURABLE_JOB_RUNNING;
        else if (strcmp(text, "PAUSED") == 0)
            state = LI_DURABLE_JOB_PAUSED;
        else
            state = 0;
        if (state == 0 || (*flags & state))
            break;
        *flags |= state;
    }
    if (cJSON_IsArray(list) && *flags && !item)
        return 0;
    lii_reply_error(request, 400, "InvalidParameterValueException", "User",
                    "ExecutionStatuses must be a list of RUNNING, PAUSED or both, without duplicates");
    return -1;
}

/* The result is at least 1, because 0 means that there is no limit. */
static uint64_t time_limit_ms(double seconds)
{
    if (seconds < 0.001)
        return 1;
    if (seconds > 1e13)
        return UINT64_MAX;
    return (uint64_t)(seconds * 1000);
}

static void stop_all(lii_request *request)
{
    cJSON *body = lii_body_with(request, "ExecutionStatuses:* StartedBefore:n StopReason:s DryRun:b");
    li_durable_job job = LI_DURABLE_JOB_INIT;
    li_error err = LI_ERROR_INIT;
    li_function_info info;
    const cJSON *before;
    lii_json_writer w;
    li_status status;

    if (!body)
        return;
    if (read_statuses(request, body, &job.flags) != 0 || lii_request_function(request, &info) != 0) {
        cJSON_Delete(body);
        return;
    }
    if (cJSON_IsTrue(cJSON_GetObjectItemCaseSensitive(body, "DryRun")))
        job.flags |= LI_DURABLE_JOB_DRY_RUN;
    before = cJSON_GetObjectItemCaseSensitive(body, "StartedBefore");
    if (cJSON_IsNumber(before))
        job.started_before_ms = time_limit_ms(before->valuedouble);
    job.function = lii_slice(info.name, LI_Z);
    job.reason = lii_body_text(body, "StopReason");
    if (lii_request_qualifier(request)[0])
        job.version = lii_slice(lii_request_qualifier(request), LI_Z);
    lii_json_begin(&w, &request->out);
    status = li_durable_stop_all(request->engine, &job, write_begun, &w, &err);
    cJSON_Delete(body);
    if (status == LI_OK)
        lii_reply(request, 200);
    else
        refuse(request, status, &err);
}

/* ---- looked at */

static int is_wanted(const jobs *l, const li_durable_job *job)
{
    int is_dry = (job->flags & LI_DURABLE_JOB_DRY_RUN) != 0;

    if (l->id[0] && !lii_slice_is(job->id, l->id))
        return 0;
    if (l->version[0] && !lii_slice_is(job->version, l->version))
        return 0;
    if (l->statuses[0] && !strstr(l->statuses, li_durable_job_status_name(job->status)))
        return 0;
    return l->is_dry < 0 || l->is_dry == is_dry;
}

static void write_one(void *user, const li_durable_job *job)
{
    jobs *l = user;

    if ((l->page.is_behind && !is_wanted(l, job)) || !lii_page_takes(&l->page, job->id.ptr))
        return;
    lii_json_open(&l->page.w, '{');
    write_names(&l->page.w, job);
    lii_write_time(&l->page.w, "StartTimestamp", job->start_ms);
    lii_write_time(&l->page.w, "EndTimestamp", job->end_ms);
    lii_json_member_slice(&l->page.w, "Qualifier", job->version);
    lii_json_member_bool(&l->page.w, "DryRun", job->flags & LI_DURABLE_JOB_DRY_RUN);
    lii_json_close(&l->page.w, '}');
}

static void list_jobs(lii_request *request)
{
    li_error err = LI_ERROR_INIT;
    li_function_info info;
    li_status status;
    char type[64];
    int is_dry;
    jobs l;

    memset(&l, 0, sizeof l);
    if (lii_query_bool(request, "DryRun", -1, &is_dry) != 0 || lii_request_function(request, &info) != 0)
        return;
    if (lii_request_query(request, "JobType", type, sizeof type) != 0 &&
        strcmp(type, "StopDurableExecutionsByFunction") != 0) {
        lii_reply_validation(request, "jobType", type,
                             "Member must satisfy enum value set: [StopDurableExecutionsByFunction]");
        return;
    }
    l.is_dry = is_dry;
    if (lii_request_qualifier(request)[0])
        snprintf(l.version, sizeof l.version, "%s", info.full_version);
    lii_query_all(request, "JobStatuses", l.statuses);
    if (lii_page_of(request, &l.page, "Jobs", "jobs", lii_durable_max(request)) != 0)
        return;
    status = li_durable_job_each(request->engine, info.name, LI_Z, write_one, &l, &err);
    if (status != LI_OK)
        refuse(request, status, &err);
    else if (lii_page_end(request, &l.page) == 0)
        lii_reply(request, 200);
}

static void write_details(void *user, const li_durable_job *job)
{
    jobs *l = user;
    lii_json_writer *w = &l->page.w;

    if (!is_wanted(l, job))
        return;
    l->n_written++;
    lii_json_open(w, '{');
    write_names(w, job);
    lii_write_time(w, "StartTimestamp", job->start_ms);
    lii_write_time(w, "EndTimestamp", job->end_ms);
    lii_json_key(w, "StopDurableExecutionsByFunctionDetails");
    lii_json_open(w, '{');
    lii_json_member_slice(w, "Qualifier", job->version);
    lii_json_key(w, "ExecutionStatuses");
    lii_json_open(w, '[');
    if (job->flags & LI_DURABLE_JOB_RUNNING)
        lii_json_string(w, "RUNNING", 7);
    if (job->flags & LI_DURABLE_JOB_PAUSED)
        lii_json_string(w, "PAUSED", 6);
    lii_json_close(w, ']');
    lii_write_time(w, "StartedBefore", job->started_before_ms);
    lii_json_member_bool(w, "DryRun", job->flags & LI_DURABLE_JOB_DRY_RUN);
    lii_json_member_u64(w, "ApproximateExecutionsToStopCount", job->n_found);
    lii_json_member_u64(w, "StoppedExecutionCount", job->n_stopped);
    lii_json_member_slice(w, "StopReason", job->reason);
    lii_json_close(w, '}');
    lii_json_close(w, '}');
}

/* The job of the query, if it is of this function. -1: answered. */
static int find(lii_request *request, jobs *l)
{
    li_error err = LI_ERROR_INIT;
    li_function_info info;
    li_status status;

    memset(l, 0, sizeof *l);
    l->is_dry = -1;
    if (lii_request_function(request, &info) != 0)
        return -1;
    if (lii_request_query(request, "JobId", l->id, sizeof l->id) != 1 || !l->id[0]) {
        lii_reply_validation(request, "jobId", NULL, "Member must not be null, and have 1 to 64 characters");
        return -1;
    }
    lii_json_begin(&l->page.w, &request->out);
    status = li_durable_job_each(request->engine, info.name, LI_Z, write_details, l, &err);
    if (status == LI_OK && l->n_written == 1)
        return 0;
    lii_buf_clear(&request->out);
    if (status == LI_OK)
        lii_reply_error(request, 404, "ResourceNotFoundException", "User", "%s has no job %s", info.name, l->id);
    else
        refuse(request, status, &err);
    return -1;
}

static void get_job(lii_request *request)
{
    jobs l;

    if (find(request, &l) == 0)
        lii_reply(request, 200);
}

static void cancel_job(lii_request *request)
{
    li_error err = LI_ERROR_INIT;
    li_status status;
    jobs l;

    if (find(request, &l) != 0)
        return;
    lii_buf_clear(&request->out);
    lii_json_begin(&l.page.w, &request->out);
    status = li_durable_job_cancel(request->engine, l.id, LI_Z, write_cancelled, &l.page.w, &err);
    if (status == LI_OK)
        lii_reply(request, 200);
    else
        refuse(request, status, &err);
}

#define JOBS "/2025-12-01/functions/{}/durable-execution-jobs"

const lii_route lii_durable_job_routes[] = {
    { "POST", "/2025-12-01/functions/{}/durable-executions/stop", "StopDurableExecutionsByFunction", stop_all,
      LII_DOCUMENT, LII_OPEN },
    { "GET", JOBS, "ListDurableExecutionJobs", list_jobs, LII_DOCUMENT, LII_OPEN },
    { "GET", JOBS "/job", "GetDurableExecutionJob", get_job, LII_DOCUMENT, LII_OPEN },
    { "POST", JOBS "/cancel", "CancelDurableExecutionJob", cancel_job, LII_DOCUMENT, LII_OPEN },
    LII_ROUTES_END
};

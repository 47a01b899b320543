/* retry.c - retries many failed jobs: oldest first, in batches, and of a tenant's jobs with one unique key only the
 * newest. li_jobs_retry_all, `lambdainvoke jobs` and its page all use it. It is a client of request.c, so it may run in
 * another process than the queue, and no request holds up a program for long.
 *
 * All jobs are collected first, so the workers' timing decides nothing, and a job that fails again is not retried twice.
 * The older jobs of a key stay among the failed jobs, because only the operator knows whether they are outdated. */
#include <stdlib.h>

#include <lambdainvoke/lambdainvoke.h>

#include "base/error.h"
#include "base/format/failed.h"
#include "base/private.h"
#include "base/table.h"
#include "engine/extend.h"
#include "json/scan.h"
#include "json/write.h"

typedef struct retry_job {
    li_id id;
    int64_t first_sent_ms;
    int64_t sequence;
    size_t key_at;           /* in keys */
    size_t key_len;          /* 0: it has no unique key */
    struct retry_job *older; /* the previous job with its key */
    int has_newer;
    int has_order_key;
} retry_job;

struct lii_retry_run {
    lii_retry_client client;
    lii_buf jobs; /* of retry_job */
    lii_buf keys; /* each is a function, a qualifier, a tenant and a unique key, in JSON */
    size_t next;  /* in jobs */
    lii_buf request;
    lii_json_writer out;
    size_t n_batch;
    const retry_job *batch[LII_FAILED_BATCH];
    lii_redrive results[LII_FAILED_BATCH];
};

/* ---- requests and responses */

static li_id retry_id(lii_json_value object, const char *name)
{
    char text[LI_ID_TEXT_SIZE];
    li_id id = { { 0 } };

    li_id_parse(lii_json_copy(lii_json_field(object, name), text, sizeof text), LI_Z, &id);
    return id;
}

static li_status status_named(const char *name)
{
#define STATUS_VALUE(identifier, value, text) identifier,
    static const li_status all[] = { LI_STATUS_MAP(STATUS_VALUE) };
#undef STATUS_VALUE

    for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
        if (strcmp(name, li_status_name(all[i])) == 0)
            return all[i];
    return LI_E_UNKNOWN;
}

/* Returns LI_OK unless the response has the member `error`. */
static li_status read_retry_error(lii_json_value response, li_error *err)
{
    lii_json_value error = lii_json_field(response, "error");
    char message[sizeof err->text];
    char name[40];

    if (error.type == LII_JSON_NONE)
        return LI_OK;
    lii_json_copy(lii_json_field(error, "status"), name, sizeof name);
    lii_json_copy(lii_json_field(error, "message"), message, sizeof message);
    return lii_error(err, status_named(name), (int32_t)lii_json_get_i64(error, "detail", 0), NULL, "%s", message);
}

static void begin_retry_request(lii_retry_run *run, const char *op)
{
    lii_buf_clear(&run->request);
    lii_json_begin(&run->out, &run->request);
    lii_json_open(&run->out, '{');
    lii_json_member_string(&run->out, "op", op, LI_Z);
}

static void put_retry_id(lii_retry_run *run, const li_id *id)
{
    char text[LI_ID_TEXT_SIZE];

    li_id_format(id, text);
    lii_json_string(&run->out, text, LI_Z);
}

static void put_retry_batch(lii_retry_run *run)
{
    lii_json_key(&run->out, "ids");
    lii_json_open(&run->out, '[');
    for (size_t i = 0; i < run->n_batch; i++)
        put_retry_id(run, &run->batch[i]->id);
    lii_json_close(&run->out, ']');
}

/* The response lives until the next request, and may have the member `error`. */
static li_status send_retry_request(lii_retry_run *run, lii_json_value *response, li_error *err)
{
    li_slice text = LII_S("{}");
    li_status status;

    lii_json_close(&run->out, '}');
    if (run->request.status == LI_OK)
        status = run->client.send(run->client.sender, lii_piece(run->request.data, run->request.len), &text, err);
    else
        status = lii_no_memory(err, "a request");
    *response = lii_json_root(text.ptr, text.len);
    return status;
}

static li_status ask_for_retry(lii_retry_run *run, lii_json_value *response, li_error *err)
{
    li_status status = send_retry_request(run, response, err);

    return status == LI_OK ? read_retry_error(*response, err) : status;
}

/* ---- collecting */

/* A program of release 0.9 leaves out the order key. */
static int has_listed_key(lii_json_value listed, const char *name, const char *encoded_name)
{
    return lii_json_field(listed, name).len > strlen("\"\"") ||
           lii_json_field(listed, encoded_name).type == LII_JSON_STRING;
}

static void add_retry_job(lii_retry_run *run, lii_json_value listed)
{
    static const char *const key_parts[] = { "function", "qualifier", "tenant", "unique_key", "unique_key_base64" };
    retry_job job = { .id = retry_id(listed, "id"), .key_at = run->keys.len };
    int has_key = has_listed_key(listed, "unique_key", "unique_key_base64");

    job.has_order_key = has_listed_key(listed, "order_key", "order_key_base64");
    job.first_sent_ms = lii_json_get_i64(listed, "first_sent_ms", 0);
    job.sequence = lii_json_get_i64(listed, "sequence", 0);
    for (size_t i = 0; has_key && i < sizeof key_parts / sizeof key_parts[0]; i++) {
        lii_json_value part = lii_json_field(listed, key_parts[i]);

        lii_buf_add(&run->keys, part.ptr, part.len);
        lii_buf_add_byte(&run->keys, ',');
    }
    job.key_len = run->keys.len - job.key_at;
    lii_buf_add(&run->jobs, &job, sizeof job);
}

static li_status collect_function(lii_retry_run *run, const char *function, li_error *err)
{
    char cursor[2 * LI_JOBS_CURSOR_SIZE] = "";

    do {
        lii_json_value listed;
        lii_json_value page;
        li_status status;

        begin_retry_request(run, "list");
        lii_json_member_string(&run->out, "function", function, LI_Z);
        lii_json_member_string(&run->out, "state", "failed", LI_Z);
        lii_json_member_string(&run->out, "cursor", cursor, LI_Z);
        lii_json_member_u64(&run->out, "limit", LI_EVENT_PAGE);
        status = ask_for_retry(run, &page, err);
        if (status != LI_OK)
            return status;
        lii_json_copy(lii_json_field(page, "cursor"), cursor, sizeof cursor);
        page = lii_json_field(page, "jobs");
        for (size_t at = 0; lii_json_next(page, &at, NULL, &listed);)
            add_retry_job(run, listed);
    } while (cursor[0]);
    return LI_OK;
}

/* A page without a function would count all jobs again each time. */
static li_status collect_all_functions(lii_retry_run *run, li_error *err)
{
    char name[LII_FAILED_FUNCTION_SIZE];
    lii_json_value counts;
    lii_json_value row;
    li_status status;
    lii_buf names;

    begin_retry_request(run, "count");
    status = ask_for_retry(run, &counts, err);
    if (status != LI_OK)
        return status;
    counts = lii_json_field(counts, "functions");
    lii_buf_init(&names, run->client.allocator);
    for (size_t at = 0; lii_json_next(counts, &at, NULL, &row);)
        if (lii_json_get_i64(row, "failed", 0) > 0)
            lii_buf_add(&names, lii_json_copy(lii_json_field(row, "function"), name, sizeof name), sizeof name);
    if (names.status != LI_OK)
        status = lii_no_memory(err, "the functions");
    for (size_t at = 0; at < names.len && status == LI_OK; at += sizeof name)
        status = collect_function(run, names.data + at, err);
    lii_buf_fini(&names);
    return status;
}

/* A job that is not shown as failed is collected too, so that its retry gives the reason. An error that may pass ends
 * the run instead, because the job would be queued out of order. */
static li_status collect_job(lii_retry_run *run, const li_id *id, li_error *err)
{
    retry_job other = { .id = *id };
    lii_json_value response;
    lii_json_value job;
    li_status status;
    li_status shown;
    char state[16];

    begin_retry_request(run, "show");
    lii_json_key(&run->out, "id");
    put_retry_id(run, id);
    status = send_retry_request(run, &response, err);
    job = lii_json_field(response, "job");
    shown = read_retry_error(response, NULL);
    if (shown != LI_OK && shown != LI_E_NOT_FOUND && shown != LI_E_CORRUPT)
        return read_retry_error(response, err);
    if (strcmp(lii_json_copy(lii_json_field(job, "state"), state, sizeof state), "failed") == 0)
        add_retry_job(run, job);
    else
        lii_buf_add(&run->jobs, &other, sizeof other);
    return status;
}

static int oldest_job_first(const void *one, const void *other)
{
    const retry_job *a = one;
    const retry_job *b = other;

    if (a->first_sent_ms != b->first_sent_ms)
        return a->first_sent_ms < b->first_sent_ms ? -1 : 1;
    if (a->sequence != b->sequence)
        return a->sequence < b->sequence ? -1 : 1;
    return memcmp(&a->id, &b->id, sizeof a->id);
}

/* Sorts the jobs, and links those that have the same key. */
static li_status order_retry_jobs(lii_retry_run *run, li_error *err)
{
    retry_job *jobs = (retry_job *)(void *)run->jobs.data;
    size_t n = run->jobs.len / sizeof *jobs;
    li_status status = run->jobs.status == LI_OK ? run->keys.status : run->jobs.status;
    lii_table newest;

    if (n > 1)
        qsort(jobs, n, sizeof *jobs, oldest_job_first);
    lii_table_init(&newest, run->client.allocator);
    for (size_t i = 0; i < n && status == LI_OK; i++) {
        void *older = NULL;

        if (jobs[i].key_len > 0)
            status = lii_table_put(&newest, run->keys.data + jobs[i].key_at, jobs[i].key_len, &jobs[i], &older);
        jobs[i].older = older;
        if (older)
            jobs[i].older->has_newer = 1;
    }
    lii_table_fini(&newest);
    return status == LI_OK ? LI_OK : lii_no_memory(err, "the failed jobs");
}

li_status li_private_retry_begin(const lii_retry_client *client, const char *function, const li_id *ids, size_t n_ids,
                                 lii_retry_run **out, li_error *err)
{
    lii_retry_run *run = lii_zalloc(client->allocator, sizeof *run);
    li_status status = LI_OK;

    *out = run;
    if (!run)
        return lii_no_memory(err, "the failed jobs");
    run->client = *client;
    lii_buf_init(&run->jobs, client->allocator);
    lii_buf_init(&run->keys, client->allocator);
    lii_buf_init(&run->request, client->allocator);
    if (n_ids == 0)
        status = function ? collect_function(run, function, err) : collect_all_functions(run, err);
    for (size_t i = 0; i < n_ids && status == LI_OK; i++)
        status = collect_job(run, &ids[i], err);
    return status == LI_OK ? order_retry_jobs(run, err) : status;
}

size_t li_private_retry_count(const lii_retry_run *run)
{
    return run->jobs.len / sizeof(retry_job);
}

void li_private_retry_free(lii_retry_run *run)
{
    if (!run)
        return;
    lii_buf_fini(&run->jobs);
    lii_buf_fini(&run->keys);
    lii_buf_fini(&run->request);
    lii_free(run->client.allocator, run);
}

/* ---- a batch */

static void choose_retry_batch(lii_retry_run *run)
{
    const retry_job *jobs = (const retry_job *)(void *)run->jobs.data;
    size_t n_jobs = li_private_retry_count(run);

    for (run->n_batch = 0; run->n_batch < LII_FAILED_BATCH && run->next < n_jobs; run->next++) {
        const retry_job *job = &jobs[run->next];

        if (!job->has_newer)
            run->batch[run->n_batch++] = job;
    }
}

static void read_retry_result(lii_json_value response, lii_redrive *result)
{
    result->new_id = retry_id(response, "new_id");
    result->error = (li_error)LI_ERROR_INIT;
    read_retry_error(response, &result->error);
}

static li_status queue_retry_batch(lii_retry_run *run, li_error *err)
{
    lii_json_value results;
    lii_json_value result;
    li_status status;
    size_t at = 0;

    begin_retry_request(run, "retry-batch");
    put_retry_batch(run);
    status = ask_for_retry(run, &results, err);
    if (status != LI_OK)
        return status;
    results = lii_json_field(results, "results");
    for (size_t i = 0; i < run->n_batch; i++) {
        if (!lii_json_next(results, &at, NULL, &result))
            return lii_error(err, LI_E_UNKNOWN, LI_DETAIL_NONE, NULL, "the response lacks the result of a job");
        read_retry_result(result, &run->results[i]);
    }
    return LI_OK;
}

/* Reports a job of the batch, and then the older ones of its key. */
static void report_retry(const lii_retry_run *run, size_t i, lii_retry_visitor each, void *user)
{
    const lii_redrive *result = &run->results[i];
    li_retried_job told = { sizeof told, run->batch[i]->id, result->new_id, NULL, 0, 0 };
    char newest[LI_ID_TEXT_SIZE];
    li_error reason = LI_ERROR_INIT;

    if (result->error.status != LI_OK)
        told.error = &result->error;
    each(user, &told, !told.error && run->batch[i]->has_order_key);
    li_id_format(told.error ? &told.id : &told.new_id, newest);
    lii_error(&reason, LI_E_CONFLICT, LI_DETAIL_NONE, newest,
              "the job stays among the failed jobs, because the newer job %s has its unique key; "
              "discard it if it is outdated, or retry it when that job has ended",
              newest);
    told = (li_retried_job){ .size = sizeof told, .error = &reason };
    for (const retry_job *job = run->batch[i]->older; job; job = job->older) {
        told.id = job->id;
        each(user, &told, 0);
    }
}

li_status li_private_retry_step(lii_retry_run *run, lii_retry_visitor each, void *user, int *is_done, li_error *err)
{
    li_status status;

    choose_retry_batch(run);
    *is_done = run->n_batch == 0;
    if (*is_done)
        return LI_OK;
    status = queue_retry_batch(run, err);
    for (size_t i = 0; i < run->n_batch && status == LI_OK; i++)
        report_retry(run, i, each, user);
    return status;
}

/* ---- in the queue's own process */

typedef struct own_retry {
    li_engine *engine;
    li_retried_job_visitor each;
    void *user;
    lii_buf response;
} own_retry;

static void report_own_retry(void *retry, const li_retried_job *job, int is_last_in_key)
{
    const own_retry *own = retry;

    (void)is_last_in_key;
    own->each(own->user, job);
}

static li_status send_to_own_engine(void *sender, li_slice request, li_slice *response, li_error *err)
{
    own_retry *own = sender;

    if (li_private_control_call(own->engine, request.ptr, request.len, &own->response) != LI_OK)
        return lii_no_memory(err, "the failed jobs");
    *response = lii_piece(own->response.data, own->response.len);
    return LI_OK;
}

li_status li_jobs_retry_all(li_engine *engine, const char *name, li_retried_job_visitor each, void *user, li_error *err)
{
    own_retry own = { .engine = engine, .each = each, .user = user };
    lii_retry_client client = { .send = send_to_own_engine, .sender = &own };
    lii_retry_run *run;
    li_status status;
    int is_done = 0;

    if (!engine || !each)
        return lii_is_null(err, "engine or each");
    status = lii_engine_check_fork(engine, err);
    if (status != LI_OK)
        return status;
    if (name && !name[0]) /* in a request, it would mean all functions */
        return lii_error(err, LI_E_VALIDATION, LI_DETAIL_NONE, "name",
                         "name must be a function's name or NULL, but is empty");
    client.allocator = lii_engine_allocator(engine);
    lii_buf_init(&own.response, client.allocator);
    status = li_private_retry_begin(&client, name, NULL, 0, &run, err);
    while (status == LI_OK && !is_done)
        status = li_private_retry_step(run, report_own_retry, &own, &is_done, err);
    li_private_retry_free(run);
    lii_buf_fini(&own.response);
    return status;
}

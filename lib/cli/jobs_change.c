/* jobs_change.c - applies one operation to several jobs, for `lambdainvoke jobs` and `lambdainvoke failed`.
 *
 * control/retry.c plans a retry. For the other operations, each job is a request of its own, so that no request holds up
 * a program or its other clients. */
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/format/failed.h"
#include "cli/jobs.h"

enum { PAGER_MS = 200 };

typedef struct failed_job {
    int64_t failed_ms;
    char id[LI_ID_TEXT_SIZE];
} failed_job;

static void print_change(const char *op, const char *id, lii_json_value response)
{
    char first[LI_ID_TEXT_SIZE];

    jobs_text(response, "waits_for", first, sizeof first);
    if (strcmp(op, "discard") == 0)
        printf("%s discarded\n", id);
    else if (first[0])
        printf("%s still waits for the job %s, which has its order key\n", id, first);
    else if (strcmp(op, "run-now") == 0)
        printf("%s is due now\n", id);
    else if (lii_json_field(response, "was_running").type == LII_JSON_TRUE)
        printf("%s is running; its handler is asked to stop, and it will not be retried\n", id);
    else
        printf("%s cancelled\n", id);
}

static int report_error(jobs_client *c, const char *op, const char *id, li_error error)
{
    int32_t detail = error.detail;
    int is_for_failed = strcmp(op, "retry") == 0 || strcmp(op, "discard") == 0;
    const char *advice = "";
    char *message = error.text;

    c->was_refused = 1;
    if (strcmp(c->command, "jobs") == 0 && is_for_failed)
        advice = "; for a job that waits, use run-now or cancel";
    if (is_for_failed && (detail == LI_DETAIL_EVENT_NOT_FOUND || detail == LI_DETAIL_PAYLOAD_NOT_KEPT))
        return cli_fail(c->command, "event %s is not among the failed events%s", id, advice);
    if (!is_for_failed && detail == LI_DETAIL_EVENT_ENDED)
        advice = "; for a failed job, use retry or discard";
    else if (detail != LI_DETAIL_EVENT_RUNS)
        advice = "";
    cli_tame(message);
    if (strstr(message, id))
        return cli_fail(c->command, "%s%s", message, advice);
    return cli_fail(c->command, "%s: %s%s", id, message, advice);
}

static li_error read_error(lii_json_value member)
{
    li_error error = LI_ERROR_INIT;

    error.detail = (int32_t)lii_json_get_i64(member, "detail", 0);
    jobs_text(member, "message", error.text, sizeof error.text);
    return error;
}

void jobs_await_output(jobs_client *c)
{
    if (jobs_client_has_file(c) && poll(&(struct pollfd){ STDOUT_FILENO, POLLOUT, 0 }, 1, PAGER_MS) == 0)
        jobs_client_release(c);
}

/* Returns 0 if the queue cannot be reached. */
static int change_job(jobs_client *c, jobs_change *change, const char *id, int *status)
{
    lii_json_value response = jobs_try(c, (jobs_request){ .op = change->op, .id = id });

    change->n_tried++;
    jobs_await_output(c);
    if (response.type == LII_JSON_NONE)
        *status = CLI_FAILED;
    else if (lii_json_field(response, "error").type != LII_JSON_NONE)
        *status = report_error(c, change->op, id, read_error(lii_json_field(response, "error")));
    else if (change->is_json)
        jobs_print_json(response);
    else
        print_change(change->op, id, response);
    fflush(stdout); /* so that an interrupted command has reported each change */
    return response.type != LII_JSON_NONE;
}

static int collect_pages(jobs_client *c, const char *function, lii_buf *jobs)
{
    char cursor[2 * LI_JOBS_CURSOR_SIZE] = "";
    jobs_request request = {
        .op = "list", .function = function, .state = "failed", .cursor = cursor, .limit = LI_EVENT_PAGE
    };

    do {
        lii_json_value page = jobs_ask(c, request);
        lii_json_value rows = lii_json_field(page, "jobs");
        lii_json_value listed;

        if (page.type == LII_JSON_NONE)
            return CLI_FAILED;
        for (size_t at = 0; lii_json_next(rows, &at, NULL, &listed);) {
            failed_job job = { .failed_ms = lii_json_get_i64(listed, "failed_ms", 0) };

            jobs_text(listed, "id", job.id, sizeof job.id);
            lii_buf_add(jobs, &job, sizeof job);
        }
        jobs_text(page, "cursor", cursor, sizeof cursor);
    } while (cursor[0]);
    return CLI_OK;
}

/* A page without a function would count all jobs again each time. */
static int collect_functions(jobs_client *c, lii_buf *jobs)
{
    lii_json_value counts = jobs_ask(c, (jobs_request){ .op = "count" });
    lii_json_value rows = lii_json_field(counts, "functions");
    int status = counts.type == LII_JSON_NONE ? CLI_FAILED : CLI_OK;
    char name[LII_FAILED_FUNCTION_SIZE];
    lii_json_value row;
    lii_buf names;

    lii_buf_init(&names, &lii_malloc_allocator);
    for (size_t at = 0; lii_json_next(rows, &at, NULL, &row);)
        if (lii_json_get_i64(row, "failed", 0) > 0)
            lii_buf_add(&names, jobs_text(row, "function", name, sizeof name), sizeof name);
    if (names.status != LI_OK)
        status = cli_fail(c->command, "out of memory");
    for (size_t at = 0; at < names.len && status == CLI_OK; at += sizeof name)
        status = collect_pages(c, names.data + at, jobs);
    lii_buf_fini(&names);
    return status;
}

static int newest_first(const void *one, const void *other)
{
    const failed_job *a = one;
    const failed_job *b = other;

    if (a->failed_ms != b->failed_ms)
        return a->failed_ms > b->failed_ms ? -1 : 1;
    return strcmp(a->id, b->id);
}

static int change_all(jobs_client *c, jobs_change *change)
{
    failed_job *jobs;
    lii_buf found;
    int status;
    size_t n;

    lii_buf_init(&found, &lii_malloc_allocator);
    status = change->function ? collect_pages(c, change->function, &found) : collect_functions(c, &found);
    if (found.status != LI_OK)
        status = cli_fail(c->command, "out of memory");
    jobs = (failed_job *)(void *)found.data;
    n = found.len / sizeof *jobs;
    if (n > 0)
        qsort(jobs, n, sizeof *jobs, newest_first);
    for (size_t i = 0; i < n; i++)
        if (!change_job(c, change, jobs[i].id, &status))
            break;
    lii_buf_fini(&found);
    return status;
}

typedef struct retry_report {
    jobs_client *client;
    jobs_change *change;
    int status;
} retry_report;

/* The member `duplicate` is always false. It stays for the scripts that read it. */
static void print_retry(void *user, const li_retried_job *job, int is_last_in_key)
{
    retry_report *report = user;
    char new_id[LI_ID_TEXT_SIZE];
    char id[LI_ID_TEXT_SIZE];

    li_id_format(&job->id, id);
    li_id_format(&job->new_id, new_id);
    report->change->n_tried++;
    jobs_await_output(report->client);
    if (job->error)
        report->status = report_error(report->client, "retry", id, *job->error);
    else if (report->change->is_json)
        printf("{\"id\":\"%s\",\"new_id\":\"%s\",\"duplicate\":false%s}\n", id, new_id,
               is_last_in_key ? ",\"last_in_order_key\":true" : "");
    else
        printf("%s queued again as %s%s\n", id, new_id, is_last_in_key ? ", and is now last in its order key" : "");
    fflush(stdout);
}

int jobs_retry(jobs_client *c, jobs_change *change, const li_id *ids, size_t n_ids)
{
    const lii_retry_client client = jobs_retry_client(c);
    retry_report report = { c, change, CLI_OK };
    li_error err = LI_ERROR_INIT;
    lii_retry_run *run;
    li_status status = li_private_retry_begin(&client, change->function, ids, n_ids, &run, &err);
    int is_done = 0;

    while (status == LI_OK && !is_done)
        status = li_private_retry_step(run, print_retry, &report, &is_done, &err);
    li_private_retry_free(run);
    cli_tame(err.text);
    return status == LI_OK ? report.status : cli_fail(c->command, "%s", err.text);
}

static int change_each(jobs_client *c, jobs_change *change, const li_id *ids, size_t n_ids)
{
    int status = CLI_OK;

    for (size_t i = 0; i < n_ids; i++) {
        char text[LI_ID_TEXT_SIZE];

        li_id_format(&ids[i], text);
        if (!change_job(c, change, text, &status))
            break;
    }
    return status;
}

int jobs_apply(jobs_client *c, jobs_change *change)
{
    size_t n_ids = (size_t)change->n_ids;
    li_id *ids = calloc(n_ids + 1, sizeof *ids);
    int status;

    if (!ids)
        return cli_fail(c->command, "out of memory");
    for (size_t i = 0; i < n_ids; i++)
        li_id_parse(change->ids[i], LI_Z, &ids[i]);
    if (strcmp(change->op, "retry") == 0)
        status = jobs_retry(c, change, ids, n_ids);
    else if (strcmp(change->op, "restore") == 0)
        status = jobs_restore(c, change, ids, n_ids);
    else if (n_ids == 0)
        status = change_all(c, change);
    else
        status = change_each(c, change, ids, n_ids);
    free(ids);
    return status;
}

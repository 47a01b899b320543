/* combinations_operations.h - the commands of combinations.c for the operations on jobs.
 * combinations_operations.py controls them. */
#ifndef COMBINATIONS_OPERATIONS_H
#define COMBINATIONS_OPERATIONS_H

#include "combinations_mappings.h"

enum { MAX_JOBS = 4096, SNOOZE_MS = 300, JOBS_PER_PAGE = 4 };

/* A command gets its arguments, and may write a response. */
typedef struct command {
    const char *name;
    li_status (*run)(char **words);
} command;

static char response[800];
static li_invocation *_Atomic held[MAX_JOBS]; /* of the handlers that wait, by the job's number */

static long long number(const char *text)
{
    return strtoll(text, NULL, 10);
}

static li_id id_of(const char *text)
{
    li_id id = { { 0 } };

    li_id_parse(text, LI_Z, &id);
    return id;
}

/* ID. The response is waiting, running or ended. */
static li_status cancel(char **words)
{
    li_id id = id_of(words[0]);
    int32_t was_running = 0;
    li_status status = li_job_cancel(engine, &id, &was_running, &err);
    const char *state = was_running ? "running" : "waiting";
    int has_ended = status == LI_E_STATE || status == LI_E_NOT_FOUND;

    snprintf(response, sizeof response, "%s", has_ended ? "ended" : state);
    return has_ended ? LI_OK : status;
}

/* JOB, whose handler waits for its result */
static li_status is_cancelled(char **words)
{
    snprintf(response, sizeof response, "%d", (int)li_invocation_is_cancelled(held[number(words[0])]));
    return LI_OK;
}

/* ID. The response is done, refused, or unknown if the engine is still trying to store the new time. */
static li_status run_now(char **words)
{
    li_id id = id_of(words[0]);
    li_status status = li_job_run_now(engine, &id, &err);

    if (status == LI_OK)
        snprintf(response, sizeof response, "done");
    if (status == LI_E_STATE || status == LI_E_NOT_FOUND)
        snprintf(response, sizeof response, "refused");
    if (status == LI_E_UNKNOWN)
        snprintf(response, sizeof response, "unknown");
    return response[0] ? LI_OK : status;
}

/* ID of a failed job. The response is the new ID. */
static li_status retry(char **words)
{
    li_id id = id_of(words[0]);
    li_id new_id;
    li_status status = li_event_redrive(engine, &id, &new_id, &err);

    if (status == LI_OK)
        li_id_format(&new_id, response);
    return status;
}

/* FUNCTION PRIORITY */
static li_status set_priority(char **words)
{
    return li_jobs_set_priority(engine, words[0], (int32_t)number(words[1]), &err);
}

/* FUNCTION N PERIOD_MS. A negative N removes the limit. */
static li_status set_rate_limit(char **words)
{
    int64_t n = number(words[1]) < 0 ? LI_UNLIMITED : number(words[1]);

    return li_jobs_set_rate_limit(engine, words[0], n, (uint64_t)number(words[2]), &err);
}

static void print_counts(void *user, const li_job_counts *counts)
{
    (void)user;
    snprintf(response, sizeof response, "%d %d %d %d %d", (int)counts->due, (int)counts->scheduled,
             (int)counts->retrying, (int)counts->running, (int)counts->failed);
}

/* FUNCTION. The response has a number for each state. */
static li_status count_jobs(char **words)
{
    return li_jobs_count(engine, words[0], print_counts, NULL, &err);
}

static void print_number(void *user, const li_job *job)
{
    size_t len = strlen(response);

    (void)user;
    snprintf(response + len, sizeof response - len, "%lld ", number(job->payload.ptr + 1));
}

/* FUNCTION STATE. The response has the numbers of the jobs in all pages. */
static li_status list_jobs(char **words)
{
    char cursor[LI_JOBS_CURSOR_SIZE] = "";
    li_status status;

    do {
        status =
            li_jobs_list(engine, words[0], (int32_t)number(words[1]), cursor, JOBS_PER_PAGE, print_number, NULL, &err);
    } while (status == LI_OK && cursor[0]);
    return status;
}

static void print_job(void *user, const li_job *job)
{
    (void)user;
    snprintf(response, sizeof response, "%lld %s %u %s", number(job->payload.ptr + 1), li_job_state_name(job->state),
             job->attempts, job->error_message);
}

/* ID. The response is JOB STATE ATTEMPTS ERROR, or empty if there is no such job. */
static li_status get_job(char **words)
{
    li_id id = id_of(words[0]);
    li_status status = li_job_get(engine, &id, print_job, NULL, &err);

    return status == LI_E_NOT_FOUND ? LI_OK : status;
}

#ifndef WITH_RELEASE /* which records no runs */
typedef struct run_counts {
    li_id id;
    int n_successes;
    int n_failures;
} run_counts;

static void count_run(void *user, const li_job_run *run)
{
    run_counts *counts = user;

    if (memcmp(&run->id, &counts->id, sizeof run->id) != 0 || run->started_ms == 0)
        return;
    if (run->result == LI_RUN_SUCCEEDED)
        counts->n_successes++;
    else if (run->result != LI_RUN_INTERRUPTED && run->error_message[0])
        counts->n_failures++;
}

/* TARGET KEY ID. The response has the numbers of that job's runs which have succeeded, and which have failed. */
static li_status count_runs(char **words)
{
    run_counts counts = { .id = id_of(words[2]) };
    li_status status = li_job_runs(engine, words[0], words[1], LI_Z, count_run, &counts, &err);

    snprintf(response, sizeof response, "%d %d", counts.n_successes, counts.n_failures);
    return status;
}
#endif

static const command operation_commands[] = {
#ifndef WITH_RELEASE
    { "runs", count_runs },
#endif
    { "cancel", cancel },         { "is-cancelled", is_cancelled },
    { "run-now", run_now },       { "retry", retry },
    { "priority", set_priority }, { "rate", set_rate_limit },
    { "count", count_jobs },      { "list", list_jobs },
    { "get", get_job },           { NULL, NULL },
};

#endif

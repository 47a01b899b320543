/* jobs_hasten.c - `lambdainvoke jobs run-now --all`, which ends the waits that an outage has caused. jobs.c calls it.
 *
 * Scheduled jobs run only if --state asks for them, because their senders have chosen their times. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/jobs.h"

typedef struct run_all {
    jobs_client *client;
    int is_json;
    int64_t n_moved;
    int64_t n_scheduled;
    int status;
} run_all;

/* The unit is the member of the response that has the number. */
static void hasten(run_all *run, jobs_request request, const char *label, const char *unit)
{
    lii_json_value response = jobs_ask(run->client, request);
    int64_t n = lii_json_get_i64(response, unit, 0);

    if (response.type == LII_JSON_NONE)
        run->status = CLI_FAILED;
    if (n == 0)
        return;
    run->n_moved += n;
    jobs_await_output(run->client);
    if (run->is_json)
        jobs_print_json(response);
    else if (n == 1)
        printf("%s: 1 %.*s is due now\n", label, (int)strlen(unit) - 1, unit);
    else
        printf("%s: %" PRId64 " %s are due now\n", label, n, unit);
    fflush(stdout);
}

static void hasten_functions(run_all *run, lii_json_value rows, const char *state)
{
    lii_json_value row;

    for (size_t at = 0; run->status == CLI_OK && lii_json_next(rows, &at, NULL, &row);) {
        char name[LI_QUEUE_LANE_MAX + 1];

        jobs_text(row, "function", name, sizeof name);
        run->n_scheduled += lii_json_get_i64(row, "scheduled", 0);
        if (lii_json_get_i64(row, state, 0) > 0)
            hasten(run, (jobs_request){ .op = "run-all", .function = name, .state = state }, name, "jobs");
    }
}

int jobs_run_all_now(jobs_client *c, const char *function, const char *state, int is_json)
{
    lii_json_value counts = jobs_ask(c, (jobs_request){ .op = "count", .function = function });
    run_all run = { .client = c, .is_json = is_json, .status = CLI_OK };
    char *copy;

    if (counts.type == LII_JSON_NONE)
        return CLI_FAILED;
    copy = strndup(counts.ptr, counts.len); /* the next request overwrites the response */
    if (!copy)
        return cli_fail(c->command, "out of memory");
    counts.ptr = copy;
    hasten_functions(&run, lii_json_field(counts, "functions"), state ? state : "retrying");
    free(copy);
    if (run.status == CLI_OK && !function && !state)
        hasten(&run, (jobs_request){ .op = "run-records" }, "Destinations", "records");
    if (run.status != CLI_OK)
        return run.status;
    if (run.n_moved == 0)
        fprintf(stderr, "No %s job waits for a later time.\n", state ? state : "retrying");
    if (!state && run.n_scheduled > 0)
        fprintf(stderr, "Scheduled jobs keep their times. To run those %" PRId64 " now, add --state scheduled.\n",
                run.n_scheduled);
    return CLI_OK;
}

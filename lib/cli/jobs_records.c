/* jobs_records.c - `lambdainvoke jobs discard-records`, which deletes the records that wait for a destination. jobs.c
 * calls it.
 *
 * With --all, the IDs are collected first, so a record that arrives during the deletion stays. */
#include <string.h>

#include "cli/jobs.h"

enum { RECORD_BATCH = 80 }; /* so many IDs and the longest destination fit into a request */

typedef struct record_removal {
    jobs_client *client;
    const char *destination;
    int is_all;
    int is_json;
    int status;
    lii_buf ids;
} record_removal;

static void add_record_id(record_removal *removal, const char *text)
{
    li_id id = { { 0 } };

    li_id_parse(text, LI_Z, &id);
    lii_buf_add(&removal->ids, &id, sizeof id);
}

static int collect_records(record_removal *removal)
{
    char cursor[LI_JOBS_CURSOR_SIZE] = "";
    const jobs_request request = {
        .op = "records", .destination = removal->destination, .cursor = cursor, .limit = LI_EVENT_PAGE
    };

    do {
        lii_json_value page = jobs_ask(removal->client, request);
        lii_json_value rows = lii_json_field(page, "records");
        char id[LI_ID_TEXT_SIZE];
        lii_json_value row;

        if (page.type == LII_JSON_NONE)
            return CLI_FAILED;
        for (size_t at = 0; lii_json_next(rows, &at, NULL, &row);)
            add_record_id(removal, jobs_text(row, "id", id, sizeof id));
        jobs_text(page, "cursor", cursor, sizeof cursor);
    } while (cursor[0]);
    return CLI_OK;
}

/* With --all, a record that has been delivered meanwhile is no error. */
static void report_removal(record_removal *removal, lii_json_value result)
{
    lii_json_value error = lii_json_field(result, "error");
    char id[LI_ID_TEXT_SIZE];
    char text[200];

    jobs_text(result, "id", id, sizeof id);
    if (removal->is_all && strcmp(jobs_text(error, "status", text, sizeof text), li_status_name(LI_E_NOT_FOUND)) == 0)
        return;
    jobs_await_output(removal->client);
    cli_tame(jobs_text(error, "message", text, sizeof text));
    if (error.type != LII_JSON_NONE)
        removal->status = cli_fail(removal->client->command, "%s: %s", id, text);
    else if (removal->is_json)
        jobs_print_json(result);
    else
        printf("%s discarded\n", id);
    fflush(stdout);
}

static int discard_collected(record_removal *removal)
{
    const li_id *ids = (const li_id *)(void *)removal->ids.data;
    size_t n = removal->ids.len / sizeof *ids;

    if (removal->ids.status != LI_OK)
        return cli_fail(removal->client->command, "out of memory");
    if (n == 0)
        fprintf(stderr, "%s\n", JOBS_NO_RECORDS);
    for (size_t first = 0; first < n; first += RECORD_BATCH) {
        jobs_request request = { .op = "discard-records", .destination = removal->destination, .ids = ids + first };
        lii_json_value results;
        lii_json_value result;

        request.n_ids = n - first < RECORD_BATCH ? n - first : RECORD_BATCH;
        results = lii_json_field(jobs_ask(removal->client, request), "results");
        if (results.type == LII_JSON_NONE)
            return CLI_FAILED;
        for (size_t at = 0; lii_json_next(results, &at, NULL, &result);)
            report_removal(removal, result);
    }
    return removal->status;
}

int jobs_discard_records(jobs_client *c, const char *destination, char **ids, int n_ids, int is_json)
{
    record_removal removal = { .client = c, .destination = destination, .is_all = n_ids == 0, .is_json = is_json };
    int status;

    lii_buf_init(&removal.ids, &lii_malloc_allocator);
    for (int i = 0; i < n_ids; i++)
        add_record_id(&removal, ids[i]);
    status = removal.is_all ? collect_records(&removal) : CLI_OK;
    if (status == CLI_OK)
        status = discard_collected(&removal);
    lii_buf_fini(&removal.ids);
    return status;
}

/* jobs_quarantine.c - the subcommands `quarantine` and `restore` of `lambdainvoke jobs`.
 *
 * The queue moves restored jobs to the failed ones, page by page. They are then retried together, so that only the
 * newest job of each key is queued. */
#include <string.h>

#include "base/format/failed.h"
#include "base/time.h"
#include "cli/jobs.h"

enum { NAME_COLUMNS = 26, PREVIEW_COLUMNS = 40 };

typedef struct quarantine_walk {
    jobs_client *client;
    int is_json;
    size_t n_rows;
    int status;
    const li_id *wanted; /* the given IDs, and which of them restore has found */
    size_t n_wanted;
    char is_found[LII_FAILED_BATCH];
    lii_buf moved; /* restore: the IDs to retry */
} quarantine_walk;

static int walk_quarantine(quarantine_walk *walk, const char *op,
                           void (*each)(quarantine_walk *walk, lii_json_value row))
{
    char cursor[32] = "";
    const jobs_request request = { .op = op, .cursor = cursor, .ids = walk->wanted, .n_ids = walk->n_wanted };

    do {
        lii_json_value page = jobs_ask(walk->client, request);
        lii_json_value rows = lii_json_field(page, "rows");
        lii_json_value row;

        if (page.type == LII_JSON_NONE)
            return CLI_FAILED;
        for (size_t at = 0; lii_json_next(rows, &at, NULL, &row); walk->n_rows++) {
            jobs_await_output(walk->client);
            each(walk, row);
            fflush(stdout);
        }
        jobs_text(page, "cursor", cursor, sizeof cursor);
    } while (cursor[0]);
    if (walk->n_rows == 0 && walk->n_wanted == 0)
        fprintf(stderr, "The quarantine is empty.\n");
    return CLI_OK;
}

static int is_intact(lii_json_value row)
{
    return lii_json_field(row, "intact").type == LII_JSON_TRUE;
}

static void print_quarantined(quarantine_walk *walk, lii_json_value row)
{
    char date[LII_TIME_SIZE];

    if (walk->is_json) {
        jobs_print_json(row);
        return;
    }
    if (walk->n_rows == 0)
        printf("%-36s  %-*s  %-20s  %-7s  %s\n", "ID", NAME_COLUMNS, "FUNCTION", "QUARANTINED", "STATE", "PAYLOAD");
    lii_time_s((uint64_t)lii_json_get_i64(row, "quarantined_ms", 0), date);
    cli_print_text(lii_json_field(row, "id"), -(LI_ID_TEXT_SIZE + 1));
    cli_print_text(lii_json_field(row, "function"), -NAME_COLUMNS);
    printf("  %-20s  %s", date, is_intact(row) ? "intact   " : "damaged");
    if (lii_json_field(row, "payload").type == LII_JSON_STRING)
        cli_print_text(lii_json_field(row, "payload"), PREVIEW_COLUMNS);
    else if (is_intact(row))
        printf("(binary)");
    putchar('\n');
}

int jobs_list_quarantine(jobs_client *c, int is_json)
{
    quarantine_walk walk = { .client = c, .is_json = is_json };

    return walk_quarantine(&walk, "quarantine", print_quarantined);
}

static void mention_row(quarantine_walk *walk, lii_json_value row)
{
    char id[LI_ID_TEXT_SIZE];

    cli_fail(walk->client->command, "%s is in the quarantine, and %s", jobs_text(row, "id", id, sizeof id),
             is_intact(row) ? "intact; `restore` queues it again" : "damaged; `quarantine` lists it");
}

void jobs_mention_quarantined(jobs_client *c, char **ids, size_t n_ids)
{
    li_id wanted[LII_FAILED_BATCH];
    quarantine_walk walk = { .client = c, .wanted = wanted };

    for (size_t i = 0; i < n_ids && i < LII_FAILED_BATCH; i++)
        li_id_parse(ids[i], LI_Z, &wanted[walk.n_wanted++]);
    if (walk.n_wanted > 0)
        walk_quarantine(&walk, "quarantine", mention_row);
}

static void note_restored(quarantine_walk *walk, lii_json_value row)
{
    char text[LI_ID_TEXT_SIZE];
    li_id id = { { 0 } };
    char kind[16];

    li_id_parse(jobs_text(row, "id", text, sizeof text), LI_Z, &id);
    jobs_text(row, "kind", kind, sizeof kind);
    for (size_t i = 0; i < walk->n_wanted; i++)
        if (memcmp(&walk->wanted[i], &id, sizeof id) == 0)
            walk->is_found[i] = 1;
    if (!is_intact(row))
        walk->status = cli_fail(walk->client->command, "%s is damaged, and stays in the quarantine", text);
    else if (strcmp(kind, "job") == 0)
        lii_buf_add(&walk->moved, &id, sizeof id);
    else if (walk->is_json)
        jobs_print_json(row);
    else if (strcmp(kind, "record") == 0)
        printf("%s is a record, and waits for its destination again\n", text);
    else
        printf("%s is a durable execution, which a start of its program resumes\n", text);
}

static void report_missing(quarantine_walk *walk)
{
    for (size_t i = 0; i < walk->n_wanted; i++) {
        char text[LI_ID_TEXT_SIZE];

        li_id_format(&walk->wanted[i], text);
        if (!walk->is_found[i])
            walk->status = cli_fail(walk->client->command, "%s is not in the quarantine", text);
    }
}

int jobs_restore(jobs_client *c, jobs_change *change, const li_id *ids, size_t n_ids)
{
    quarantine_walk walk = { .client = c, .is_json = change->is_json, .wanted = ids, .n_wanted = n_ids };
    size_t n_moved;
    int status;

    if (n_ids > LII_FAILED_BATCH)
        return cli_usage(c->command, "restore takes at most 100 IDs, or --all", NULL);
    lii_buf_init(&walk.moved, &lii_malloc_allocator);
    status = walk_quarantine(&walk, "restore", note_restored);
    n_moved = walk.moved.len / sizeof *ids;
    if (walk.moved.status != LI_OK)
        status = cli_fail(c->command, "out of memory");
    if (status == CLI_OK)
        report_missing(&walk);
    if (status == CLI_OK && n_moved > 0)
        status = jobs_retry(c, change, (li_id *)(void *)walk.moved.data, n_moved);
    if (status != CLI_OK && n_moved > 0)
        fprintf(stderr, "The restored jobs that were not queued are among the failed jobs; use retry for them.\n");
    lii_buf_fini(&walk.moved);
    return status == CLI_OK ? walk.status : status;
}

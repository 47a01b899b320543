/* failed.c - implements `lambdainvoke failed`, which lists, retries and discards the failed events in a database.
 * main.c calls it.
 *
 * list and payload read the database's export, which changes nothing and works while a program has the file open.
 * retry and discard are those of `lambdainvoke jobs`. */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <lambdainvoke/lambdainvoke.h>

#include "base/format/failed.h"
#include "base/format/names.h"
#include "base/time.h"
#include "cli/jobs.h"
#include "cli/queue.h"

static const char command[] = "failed";

static void say_none(const char *function)
{
    if (function)
        fprintf(stderr,
                "No failed events of the function %s. Without --function, `list` shows those of all functions.\n",
                function);
    else
        fprintf(stderr, "No failed events.\n");
}

/* ---- reading the export */

typedef struct reader {
    const char *table;
    li_status (*take)(struct reader *r, const char *id, li_slice value);
    const char *wanted; /* a function's name or an event's ID; NULL: all */
    lii_buf value;
    lii_buf lines; /* of listed_line */
    int is_found;
} reader;

/* Receives one line of the export. */
static li_status read_line(void *user, const char *line, size_t len)
{
    static const char prefix[] = "{\"setting\":";
    reader *r = user;
    char id[LI_ID_TEXT_SIZE] = "";
    lii_json_value setting;
    lii_json_value value;

    if (len < sizeof prefix || memcmp(line, prefix, sizeof prefix - 1) != 0)
        return LI_OK;
    setting = lii_json_field(lii_json_root(line, len), "setting");
    value = lii_json_field(setting, "value");
    if (!lii_json_text_is(lii_json_field(setting, "table"), r->table, strlen(r->table)) ||
        value.type != LII_JSON_STRING)
        return LI_OK;
    lii_json_text(lii_json_field(setting, "key"), id, sizeof id - 1);
    if (lii_buf_reserve(&r->value, value.len) != LI_OK)
        return LI_E_NOMEM;
    return r->take(r, id, lii_piece(r->value.data, lii_json_unescape(value.ptr + 1, value.len - 2, r->value.data)));
}

static int read_table(reader *r, const char *uri)
{
    li_error err = LI_ERROR_INIT;
    li_status status;

    lii_buf_init(&r->value, &lii_malloc_allocator);
    status = queue_export(uri, read_line, r, &err);
    lii_buf_fini(&r->value);
    if (status == LI_OK)
        return CLI_OK;
    return cli_fail(command, "%s", err.text[0] ? err.text : li_strerror(status));
}

/* ---- list */

typedef struct listed_line {
    uint64_t failed_ms;
    char *text;
} listed_line;

/* Keeps a text within its line and its column. */
static void flatten(char *text)
{
    for (char *at = text; (at = strpbrk(at, "\t\r\n")) != NULL; at++)
        *at = ' ';
    cli_tame(text);
}

/* A name without a tenant covers all tenants. */
static int is_row_of(const lii_failed_row *row, const char *name)
{
    li_slice function = lii_slice(name, LI_Z);
    li_slice tenant = lii_name_cut_tenant(&function);

    if (tenant.ptr && (tenant.len == 0 || !lii_slice_is(tenant, row->tenant)))
        return 0;
    return lii_slice_is(function, row->function);
}

static li_status add_line(reader *r, const char *id, li_slice value)
{
    char time[LII_TIME_SIZE];
    lii_failed_row row;
    listed_line line;
    lii_buf text;

    lii_failed_row_read(value, &row);
    if (r->wanted && !is_row_of(&row, r->wanted))
        return LI_OK;
    flatten(row.tenant);
    flatten(row.error_type);
    flatten(row.error_message);
    lii_time_ms(row.failed_ms, time);
    lii_buf_init(&text, &lii_malloc_allocator);
    lii_buf_addf(&text, "%s\t%s\t%s%s%s", id, time, row.function, row.qualifier[0] ? ":" : "", row.qualifier);
    lii_buf_addf(&text, "%s%s\t%u\t", row.tenant[0] ? "@" : "", row.tenant, (unsigned)row.attempts);
    lii_buf_addf(&text, "%s%s%s", row.error_type, row.error_type[0] ? ": " : "", row.error_message);
    lii_buf_add_byte(&text, '\0');
    line.failed_ms = row.failed_ms;
    line.text = text.data;
    if (text.status == LI_OK && lii_buf_add(&r->lines, &line, sizeof line) == LI_OK)
        return LI_OK;
    lii_buf_fini(&text);
    return LI_E_NOMEM;
}

static int newest_first(const void *one, const void *other)
{
    const listed_line *a = one;
    const listed_line *b = other;

    if (a->failed_ms != b->failed_ms)
        return a->failed_ms > b->failed_ms ? -1 : 1;
    return strcmp(a->text, b->text);
}

static int list(const char *uri, const char *function)
{
    reader r = { .table = LII_FAILED_TABLE, .take = add_line, .wanted = function };
    listed_line *lines;
    int status;
    size_t n;

    lii_buf_init(&r.lines, &lii_malloc_allocator);
    status = read_table(&r, uri);
    lines = (listed_line *)(void *)r.lines.data;
    n = r.lines.len / sizeof *lines;
    if (n > 0)
        qsort(lines, n, sizeof *lines, newest_first);
    for (size_t i = 0; i < n; i++) {
        puts(lines[i].text);
        free(lines[i].text);
    }
    lii_buf_fini(&r.lines);
    if (n == 0 && status == CLI_OK)
        say_none(function);
    return status == CLI_OK ? cli_flush(command) : status;
}

/* ---- payload */

static li_status print_payload(reader *r, const char *id, li_slice value)
{
    lii_failed_input input;
    li_status status;

    if (strcmp(r->wanted, id) != 0)
        return LI_OK;
    r->is_found = 1;
    lii_buf_init(&input.bytes, &lii_malloc_allocator);
    status = lii_failed_input_read(value, &input);
    if (status == LI_OK)
        fwrite(input.bytes.data, 1, input.payload.len, stdout);
    lii_buf_fini(&input.bytes);
    return status;
}

static int parse_id(const char *word, li_id *id)
{
    if (li_id_parse(word, LI_Z, id) == LI_OK)
        return CLI_OK;
    return cli_usage(command, "expected a request ID from the first column of `lambdainvoke failed list`, but got",
                     word);
}

static int payload(const char *uri, const char *word)
{
    char text[LI_ID_TEXT_SIZE];
    reader r = { .table = LII_FAILED_PAYLOADS, .take = print_payload, .wanted = text };
    li_id id;

    if (parse_id(word, &id) != CLI_OK)
        return CLI_USAGE;
    li_id_format(&id, text);
    if (read_table(&r, uri) != CLI_OK)
        return CLI_FAILED;
    return r.is_found ? cli_flush(command) : cli_fail(command, "event %s is not among the failed events", text);
}

/* ---- retry and discard */

static int is_empty_file(const char *uri)
{
    struct stat file;

    if (queue_is_database(uri) || stat(queue_file_of(uri), &file) != 0)
        return 0;
    return S_ISREG(file.st_mode) && file.st_size == 0;
}

/* Without IDs, it acts on all failed events of the function, or of all functions. */
static int act(const char *verb, const char *uri, const char *function, char **ids, int n_ids)
{
    jobs_change change = { .op = verb, .ids = ids, .n_ids = n_ids, .function = function };
    jobs_client client;
    int status;
    li_id id;

    for (int i = 0; i < n_ids; i++)
        if (parse_id(ids[i], &id) != CLI_OK)
            return CLI_USAGE;
    if (function && !function[0]) /* in a request, it would mean all functions */
        return cli_fail(command, "--function must not be empty");
    if (n_ids == 0 && is_empty_file(uri)) {
        say_none(function);
        return cli_flush(command);
    }
    jobs_client_init(&client, command, uri);
    status = jobs_apply(&client, &change);
    jobs_client_fini(&client);
    if (change.n_tried == 0 && status == CLI_OK)
        say_none(function);
    return status == CLI_OK ? cli_flush(command) : status;
}

static int run(int argc, char **argv)
{
    const char *function = NULL;
    int is_all = 0;
    const cli_option options[] = { { "function", &function, NULL }, { "all", NULL, &is_all }, { NULL, NULL, NULL } };
    int first = cli_read_options(command, options, argc, argv);
    const char *verb = first >= 0 && argc - first >= 2 ? argv[first] : "";
    int n_ids = argc - first - 2;

    if (first < 0)
        return CLI_USAGE;
    if (strcmp(verb, "list") == 0 && n_ids == 0)
        return list(argv[first + 1], function);
    if (function && n_ids > 0)
        return cli_usage(command, "--function applies only to `list` and to --all", NULL);
    if (strcmp(verb, "payload") == 0 && n_ids == 1 && !is_all)
        return payload(argv[first + 1], argv[first + 2]);
    if (strcmp(verb, "retry") != 0 && strcmp(verb, "discard") != 0)
        return cli_usage(command, "expected a subcommand",
                         "list URI, payload URI ID, retry URI ID ... or discard URI ID ...");
    if ((n_ids > 0) == (is_all > 0))
        return cli_usage(command, "give either request IDs or --all", NULL);
    return act(verb, argv[first + 1], function, argv + first + 2, n_ids);
}

const cli_command cli_failed = {
    command, "SUBCOMMAND URI [ID ...] [option ...]", "list, retry and discard the failed events in a database",
    "Works on the events that have failed for good, which a durable queue keeps.\n"
    "URI is an SQLite file or postgresql://HOST/DATABASE.\n"
    "\n"
    "  list URI              print the ID, time, function, attempts and last error of each event, newest first\n"
    "  payload URI ID        print an event's payload\n"
    "  retry URI ID ...      queue the events again, oldest first, each with a new ID and new retries; of those\n"
    "                        with one unique key, the newest is queued and the others stay failed\n"
    "  discard URI ID ...    delete the events\n"
    "\n"
    "  --all                 retry, discard: all failed events, instead of IDs\n"
    "  --function NAME       list, --all: only the events of this function, or of NAME@TENANT\n"
    "\n"
    "The program that uses the database may keep running. With SQLite, retry and discard then need it to have called\n"
    "li_sqlite_control_listen, as lambdainvoked does. `lambdainvoke jobs` also works on the events that wait or run.\n"
    "\n"
    "Example:\n"
    "  lambdainvoke failed retry jobs.db --all --function webhook\n"
    "\n"
    "Exit status: 0 on success, 1 if any event or the database has an error, 2 for a usage error.\n",
    run
};

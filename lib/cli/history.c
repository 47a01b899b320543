/* history.c - assembles the history of a durable execution for durable.c. It accepts a response of
 * GetDurableExecutionHistory, several of its pages in a row, or a plain list of events. */
#include <stdlib.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/durable.h"

static const char command[] = "durable", empty[] = "{\"Events\": [";

void cli_history_begin(lii_buf *out)
{
    lii_buf_init(out, &lii_malloc_allocator);
    lii_buf_add_z(out, empty);
}

/* One event, or several with commas between them. */
static void add(lii_buf *out, const char *events, size_t len)
{
    lii_buf_add_z(out, out->len > sizeof empty - 1 ? "," : "");
    lii_buf_add(out, events, len);
}

/* Text of an answer that says where the next page begins; type NONE: it is the last one. */
static lii_json_value next_of(lii_json_value page)
{
    lii_json_value next = lii_json_field(page, "NextMarker");

    next = next.type == LII_JSON_STRING ? next : lii_json_field(page, "NextToken"); /* so the AWS CLI calls its own */
    return next.type == LII_JSON_STRING && next.len > 2 ? next : (lii_json_value){ NULL, 0, LII_JSON_NONE };
}

int cli_history_add(lii_buf *out, lii_json_value page, lii_json_value *next)
{
    lii_json_value events = lii_json_field(page, "Events");

    if (events.type != LII_JSON_ARRAY)
        return 0;
    if (events.len > 2)
        add(out, events.ptr + 1, events.len - 2);
    *next = next_of(page);
    return 1;
}

int cli_history_end(lii_buf *out, lii_json_value next)
{
    lii_buf_add_z(out, "]");
    if (next.type == LII_JSON_STRING) {
        lii_buf_add_z(out, ", \"NextMarker\": ");
        lii_buf_add(out, next.ptr, next.len);
    }
    lii_buf_add_z(out, "}\n");
    if (out->status != LI_OK)
        return cli_fail(command, "out of memory");
    return CLI_OK;
}

/* A page; or an array of pages, as `jq -s` makes it, or of events, as --query Events does. 0: it is something else. */
static int add_document(lii_buf *out, lii_json_value document, lii_json_value *next)
{
    lii_json_value key, one;
    size_t at = 0;
    size_t n = 0;

    if (document.type != LII_JSON_ARRAY)
        return cli_history_add(out, document, next);
    for (; lii_json_next(document, &at, &key, &one); n++)
        if (lii_json_field(one, "EventId").type == LII_JSON_NUMBER)
            add(out, one.ptr, one.len);
        else if (!cli_history_add(out, one, next))
            return 0;
    return n > 0;
}

/* What stands behind `at` is no JSON: wrong says where. */
static int say_wrong(const char *name, const char *text, size_t len, size_t at, const lii_json_error *wrong)
{
    unsigned line = wrong->line;
    size_t i;

    if (at + wrong->offset >= len)
        return cli_fail(command, "%s is truncated: its JSON ends unexpectedly", name);
    for (i = 0; i < at; i++)
        if (text[i] == '\n')
            line++;
    return cli_fail(command, "%s: not JSON at byte %zu (line %u, column %u): %s", name, at + wrong->offset, line,
                    (unsigned)wrong->column, wrong->reason);
}

static int join(const char *name, const char *text, size_t len, lii_buf *out)
{
    lii_json_value next = { NULL, 0, LII_JSON_NONE };
    lii_json_error wrong;
    size_t at = strspn(text, " \t\r\n");
    size_t n;

    if (at >= len)
        return cli_fail(command, "%s is empty", name);
    if (text[at] != '{' && text[at] != '[')
        return cli_fail(command, "%s is not JSON: save the history with --output json", name);
    for (at = 0; at < len; at += n) {
        n = len - at;
        if (lii_json_check(text + at, n, LII_JSON_DEPTH, &wrong) != 0) {
            n = wrong.offset; /* another document may begin there */
            if (n == 0 || lii_json_check(text + at, n, LII_JSON_DEPTH, NULL) != 0)
                return say_wrong(name, text, len, at, &wrong);
        }
        if (!add_document(out, lii_json_root(text + at, n), &next))
            return cli_fail(
                command,
                "%s is not an execution history: save one with `aws lambda get-durable-execution-history --include-execution-data`",
                name);
    }
    return cli_history_end(out, next);
}

int cli_history_read(const char *path, lii_buf *out)
{
    size_t len = 0;
    char *text = cli_read_file(command, path, &len);
    const char *name = strcmp(path, "-") == 0 ? "standard input" : path;
    const char *why;
    int status;

    cli_history_begin(out);
    if (!text)
        return CLI_FAILED;
    why = cli_make_utf8(&text, &len);
    if (why)
        status = cli_fail(command, "%s: %s", name, why);
    else
        status = join(name, text, len, out);
    free(text);
    return status;
}

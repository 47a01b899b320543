/* durable.c - implements `lambdainvoke durable`, which lists, shows, controls and replays the durable executions of a
 * running server. main.c calls it. */
#include "cli/durable.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <lambdainvoke/durable.h>
#include <lambdainvoke/lambdainvoke.h>

#include "cli/cli.h"
#include "cli/http.h"
#include "json/write.h"

#define EXECUTION "/2025-12-01/durable-executions/"
typedef struct request {
    cli_server server;
    const char *payload, *error;
    int is_heartbeat;
    char **words;
    int n_words;
    char arn[LI_DURABLE_ARN_SIZE];
} request;

static int read_options(request *r, int argc, char **argv)
{
    const cli_option options[] = { CLI_SERVER_OPTIONS(r->server),
                                   { "payload", &r->payload, NULL },
                                   { "error", &r->error, NULL },
                                   { "heartbeat", NULL, &r->is_heartbeat },
                                   { NULL, NULL, NULL } };
    int first, has_body, c;

    memset(r, 0, sizeof *r);
    first = cli_read_options("durable", options, argc, argv);
    if (first < 0)
        return CLI_USAGE;
    r->words = argv + first;
    r->n_words = argc - first;
    for (c = 1; c < argc; c++)
        if (cli_check_text("durable", argv[c]) != CLI_OK)
            return CLI_USAGE;
    for (c = 1; c < r->n_words; c++)
        if (!r->words[c][0])
            return cli_usage("durable", "unexpected empty argument after", r->words[c - 1]);
    has_body = r->payload || r->error;
    if ((r->payload && r->error) || (has_body && r->is_heartbeat))
        return cli_usage("durable", "give only one of --payload, --error and --heartbeat", NULL);
    return CLI_OK;
}

/* path is freed. CLI_OK: the request succeeded, and the caller frees reply->text. */
static int ask(const request *r, const char *method, char *path, const char *body, size_t len, cli_reply *reply)
{
    char message[400];
    int status = path ? cli_http("durable", &r->server, method, path, NULL, body, len, reply) : CLI_FAILED;

    free(path);
    if (status != CLI_OK || reply->status < 300)
        return status;
    cli_http_message(reply, message, sizeof message);
    cli_tame(message);
    cli_fail("durable", "the server returned status %d%s%s", reply->status, message[0] ? ": " : "", message);
    free(reply->text);
    return CLI_FAILED;
}

void cli_print_time(double seconds)
{
    time_t t = (time_t)seconds;
    struct tm parts;
    char text[32];

    if (gmtime_r(&t, &parts) && strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S", &parts) > 0)
        fputs(text, stdout);
}

/* ---- list */

static int list(const request *r)
{
    lii_json_value all, key, one;
    cli_reply reply;
    size_t at = 0;
    char *path;

    if (r->n_words == 2)
        path = cli_path("durable", "/_lambdainvoke/executions?function=", r->words[1], NULL);
    else
        path = strdup("/_lambdainvoke/executions");
    if (ask(r, "GET", path, NULL, 0, &reply) != CLI_OK)
        return CLI_FAILED;
    if (lii_json_check(reply.body, reply.body_len, LII_JSON_DEPTH, NULL) != 0) {
        free(reply.text);
        return cli_fail("durable", "the server's response is not JSON; check that --endpoint names a lambdainvoked");
    }
    all = lii_json_field(lii_json_root(reply.body, reply.body_len), "Executions");
    while (lii_json_next(all, &at, &key, &one)) {
        cli_print_text(lii_json_field(one, "Status"), 20);
        putchar('\t');
        cli_print_time(strtod(lii_json_field(one, "StartTimestamp").ptr, NULL));
        putchar('\t');
        cli_print_text(lii_json_field(one, "DurableExecutionArn"), 1000);
        putchar('\n');
    }
    free(reply.text);
    return cli_flush("durable");
}

/* ---- show, export: all pages as one history */

static int add_page(lii_buf *out, const cli_reply *reply, char marker[64])
{
    lii_json_value next;

    if (lii_json_check(reply->body, reply->body_len, LII_JSON_DEPTH, NULL) != 0)
        return cli_fail("durable", "the server's response is not JSON; check that --endpoint names a lambdainvoked");
    if (!cli_history_add(out, lii_json_root(reply->body, reply->body_len), &next))
        return cli_fail("durable", "the server's response is not an execution history");
    lii_json_copy_whole(next, marker, 64);
    return CLI_OK;
}

static int read_history(const request *r, lii_buf *out)
{
    char marker[64] = "";
    cli_reply reply;
    int status;

    cli_history_begin(out);
    do {
        status = ask(r, "GET",
                     cli_path("durable", EXECUTION, r->words[1], "/history?IncludeExecutionData=true&Marker=", marker,
                              "&MaxItems=1000", NULL),
                     NULL, 0, &reply);
        if (status == CLI_OK) {
            status = add_page(out, &reply, marker);
            free(reply.text);
        }
    } while (status == CLI_OK && marker[0]);
    return status == CLI_OK ? cli_history_end(out, (lii_json_value){ NULL, 0, LII_JSON_NONE }) : status;
}

static int print_head(const request *r)
{
    lii_json_value root;
    cli_reply reply;

    if (ask(r, "GET", cli_path("durable", EXECUTION, r->words[1], "?IncludeExecutionData=false", NULL), NULL, 0,
            &reply) != CLI_OK)
        return CLI_FAILED;
    if (lii_json_check(reply.body, reply.body_len, LII_JSON_DEPTH, NULL) == 0) {
        root = lii_json_root(reply.body, reply.body_len);
        cli_print_text(lii_json_field(root, "DurableExecutionName"), 64);
        printf("  ");
        cli_print_text(lii_json_field(root, "Status"), 12);
        putchar('\n');
    }
    free(reply.text);
    return CLI_OK;
}

static int show(const request *r)
{
    int is_export = strcmp(r->words[0], "export") == 0;
    int status;
    lii_buf history;

    status = read_history(r, &history);
    if (status == CLI_OK && is_export)
        fwrite(history.data, 1, history.len, stdout);
    else if (status == CLI_OK && (status = print_head(r)) == CLI_OK)
        status = cli_time_line(history.data, history.len);
    lii_buf_fini(&history);
    if (status != CLI_OK)
        return status;
    return cli_flush("durable");
}

/* ---- stop, pause, resume, answer, replay */

static char *write_error(const char *message, size_t *len)
{
    lii_json_writer w;
    lii_buf out;

    lii_buf_init(&out, &lii_malloc_allocator);
    lii_json_begin(&w, &out);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "ErrorType", "Error", LI_Z);
    lii_json_member_string(&w, "ErrorMessage", message, LI_Z);
    lii_json_close(&w, '}');
    return lii_buf_take(&out, len);
}

static char *path_of_action(const request *r)
{
    const char *outcome = "succeed";

    if (strcmp(r->words[0], "answer") != 0)
        return cli_path("durable", EXECUTION, r->words[1], "/", r->words[0], NULL);
    if (r->error)
        outcome = "fail";
    else if (r->is_heartbeat)
        outcome = "heartbeat";
    return cli_path("durable", "/2025-12-01/durable-execution-callbacks/", r->words[1], "/", outcome, NULL);
}

static int send(const request *r)
{
    size_t len = r->payload ? strlen(r->payload) : 0;
    char *body = r->error ? write_error(r->error, &len) : NULL;
    cli_reply reply;
    int status;

    status = ask(r, "POST", path_of_action(r), body ? body : r->payload, len, &reply);
    if (status == CLI_OK)
        free(reply.text);
    free(body);
    return status;
}

static int replay(const request *r)
{
    lii_json_value root, difference;
    char text[400];
    cli_reply reply;
    lii_buf history;
    int status = cli_history_read(r->words[1], &history);

    if (status == CLI_OK)
        status = ask(r, "POST", cli_path("durable", "/_lambdainvoke/functions/", r->words[2], "/replay", NULL),
                     history.data, history.len, &reply);
    lii_buf_fini(&history);
    if (status != CLI_OK)
        return status;
    root = lii_json_parse(reply.body, reply.body_len);
    difference = lii_json_field(root, "Difference");
    if (root.type == LII_JSON_NONE) {
        status = cli_fail("durable", "the server's response is not JSON; check that --endpoint names a lambdainvoked");
    } else if (difference.type == LII_JSON_STRING) {
        lii_json_copy(difference, text, sizeof text);
        cli_tame(text);
        status = cli_fail("durable", "%s", text);
    }
    free(reply.text);
    return status;
}

/* The ARN of an execution. Without quotes a shell takes the $LATEST in it for a variable, which is empty: it is put
 * back. */
static int read_arn(request *r)
{
    static const char behind[] = ":/durable-execution/";
    const char *word = r->words[1];
    const char *lost = strstr(word, behind);

    if (strncmp(word, "arn:", 4) != 0)
        return cli_fail("durable", "%s is not an execution ARN; run `lambdainvoke durable list` to see the ARNs", word);
    if (lost && strlen(word) + 7 < sizeof r->arn) {
        snprintf(r->arn, sizeof r->arn, "%.*s:$LATEST%s", (int)(lost - word), word, lost + 1);
        r->words[1] = r->arn;
    }
    return CLI_OK;
}

static int run(int argc, char **argv)
{
    static const struct {
        const char *verb;
        int least, most, has_arn;
        int (*run)(const request *r);
    } verbs[] = { { "list", 1, 2, 0, list },   { "show", 2, 2, 1, show },    { "export", 2, 2, 1, show },
                  { "stop", 2, 2, 1, send },   { "pause", 2, 2, 1, send },   { "resume", 2, 2, 1, send },
                  { "answer", 2, 2, 0, send }, { "replay", 3, 3, 0, replay } };
    request r;
    size_t i;

    if (read_options(&r, argc, argv) != CLI_OK)
        return CLI_USAGE;
    if (r.n_words > 0 && strcmp(r.words[0], "answer") != 0) {
        int is_unused = r.payload || r.is_heartbeat || (r.error && strcmp(r.words[0], "stop") != 0);

        if (is_unused && r.error)
            return cli_usage("durable", "--error applies only to `answer` and `stop`", NULL);
        if (is_unused)
            return cli_usage("durable", "--payload and --heartbeat apply only to `answer`", NULL);
    }
    for (i = 0; r.n_words > 0 && i < sizeof verbs / sizeof verbs[0]; i++)
        if (strcmp(r.words[0], verbs[i].verb) == 0 && r.n_words >= verbs[i].least && r.n_words <= verbs[i].most)
            return verbs[i].has_arn && read_arn(&r) != CLI_OK ? CLI_FAILED : verbs[i].run(&r);
    return cli_usage(
        "durable", "expected a subcommand",
        "list [FUNCTION], show ARN, answer CALLBACK_ID, stop ARN, pause ARN, resume ARN, export ARN or replay FILE FUNCTION");
}

const cli_command cli_durable = {
    "durable", "SUBCOMMAND [argument ...] [option ...]", "inspect, control and replay durable executions",
    "Works with the durable executions of a running lambdainvoked. list and replay need a server with --admin.\n"
    "\n"
    "  list [FUNCTION]       print the status, start time and ARN of the newest 1000 executions\n"
    "  show ARN              print a timeline of the execution's steps, waits and callbacks\n"
    "  answer CALLBACK_ID    complete a callback successfully, or see --error and --heartbeat\n"
    "  stop ARN              stop the execution\n"
    "  pause ARN             stop invoking the function for this execution; its waits and callbacks continue\n"
    "  resume ARN            resume a paused execution\n"
    "  export ARN            print the history in the format of `aws lambda get-durable-execution-history`\n"
    "  replay FILE FUNCTION  check that the function's current code (Python, Node.js or C) still matches a history\n"
    "                        exported from this server or from AWS; no step is executed\n"
    "\n"
    "  --payload TEXT        answer: the callback's result (default: empty)\n"
    "  --error TEXT          answer: fail the callback with this message; stop: the reason for stopping\n"
    "  --heartbeat           answer: only send a heartbeat, and leave the callback open\n" CLI_SERVER_HELP "\n"
    "Example:\n"
    "  lambdainvoke durable export \"$arn\" >order.json && lambdainvoke durable replay order.json Order\n"
    "\n"
    "Exit status: 0 on success, 1 if the request fails or replay finds a difference, 2 for a usage error.\n",
    run
};

/* invoke.c - lambdainvoke invoke: a function of a host is called, its answer printed. */
#include <stdlib.h>
#include <string.h>

#include <lambdainvoke/durable.h>

#include "base/base64.h"
#include "cli/cli.h"
#include "cli/http.h"
#include "json/scan.h"

typedef struct request {
    cli_server server;
    const char *function, *payload, *file, *type, *qualifier;
    int log;
} request;

/* 0: go on; 1: *exit_status is the program's. */
static int read_options(request *r, int argc, char **argv, int *exit_status)
{
    const cli_option options[] = { CLI_SERVER_OPTIONS(r->server), { "payload", &r->payload, NULL }, { "payload-file", &r->file, NULL },
                                   { "type", &r->type, NULL }, { "qualifier", &r->qualifier, NULL }, { "log", NULL, &r->log },
                                   { NULL, NULL, NULL } };
    int first;

    memset(r, 0, sizeof *r);
    first = cli_read_options("invoke", options, argc, argv);
    if (first < 0)
        return *exit_status = CLI_USAGE;
    if (first + 1 != argc)
        return *exit_status = cli_usage("invoke", first == argc ? "missing function name" : "too many arguments; give one function name", NULL);
    if (r->type && strpbrk(r->type, "\r\n"))
        return *exit_status = cli_usage("invoke", "--type must be RequestResponse, Event or DryRun", NULL);
    if (r->type && !r->type[strspn(r->type, " \t")])     /* libcurl leaves out an empty header, so the server would not refuse it */
        return *exit_status = cli_fail("invoke", "--type must be RequestResponse, Event or DryRun, but is empty");
    if (r->payload && r->file)
        return *exit_status = cli_usage("invoke", "--payload and --payload-file cannot be used together", NULL);
    r->function = argv[first];
    return 0;
}

/* JSON with the byte order mark of UTF-8 or UTF-16 is sent as plain UTF-8. Any other payload is sent unchanged, because
 * some functions take any bytes. */
static char *read_payload(const request *r, size_t *len)
{
    char *text = r->file ? cli_read_file("invoke", r->file, len) : strdup(r->payload ? r->payload : "{}"), *plain;
    size_t n;

    if (text && !r->file)
        *len = strlen(text);
    if (!text || lii_json_check(text, *len, LII_JSON_DEPTH, NULL) == 0)
        return text;
    n = *len;
    plain = malloc(n + 1);
    if (!plain)
        return text;
    memcpy(plain, text, n + 1);
    if (cli_make_utf8(&plain, &n) != NULL || lii_json_check(plain, n, LII_JSON_DEPTH, NULL) != 0) {
        free(plain);
        return text;
    }
    free(text);
    *len = n;
    return plain;
}

static int show(const request *r, cli_reply *reply)
{
    char error[64], log[8192], message[400], execution[LI_DURABLE_ARN_SIZE];

    if (r->log && cli_http_header(reply, "X-Amz-Log-Result", log, sizeof log))
        fwrite(log, 1, lii_base64_read_lenient(log, strlen(log)), stderr);
    fwrite(reply->body, 1, reply->body_len, stdout);
    if (reply->body_len > 0 && reply->body[reply->body_len - 1] != '\n')
        putchar('\n');
    if (reply->body_len == 0 && cli_http_header(reply, "X-Amz-Durable-Execution-Arn", execution, sizeof execution))
        puts(execution);
    cli_http_message(reply, message, sizeof message);
    if (reply->status >= 300)
        return cli_fail("invoke", "the server returned status %d%s%s%s", reply->status, message[0] ? ": " : "", message,
                        strstr(message, "unqualified ARN") ? " Add --qualifier '$LATEST', a version or an alias." : "");
    if (cli_http_header(reply, "X-Amz-Function-Error", error, sizeof error))
        return cli_fail("invoke", "the function failed (%s)", error);
    return cli_flush("invoke");
}

static int run(int argc, char **argv)
{
    char type[80], *path, *body = NULL;
    const char *headers[3] = { type };
    cli_reply reply;
    size_t len = 0;
    request r;
    int status = CLI_OK;

    if (read_options(&r, argc, argv, &status))
        return status;
    path = cli_path("invoke", "/2015-03-31/functions/", r.function, r.qualifier ? "/invocations?Qualifier=" : "/invocations",
                    r.qualifier, NULL);
    if (path)
        body = read_payload(&r, &len);
    snprintf(type, sizeof type, "X-Amz-Invocation-Type: %.40s", r.type ? r.type : "RequestResponse");
    headers[1] = r.log ? "X-Amz-Log-Type: Tail" : NULL;
    status = body ? cli_http("invoke", &r.server, "POST", path, headers, body, len, &reply) : CLI_FAILED;
    free(path);
    free(body);
    if (status != CLI_OK)
        return status;
    status = show(&r, &reply);
    free(reply.text);
    return status;
}

const cli_command cli_invoke = {
    "invoke", "FUNCTION [option ...]",
    "invoke a function",
    "Invokes a function on a running lambdainvoked and prints the response. An asynchronous invocation of a\n"
    "durable function prints the ARN of the execution.\n"
    "\n"
    "  --payload JSON        the event (default: {})\n"
    "  --payload-file FILE   read the event from FILE, or from standard input if FILE is -\n"
    "  --type TYPE           RequestResponse (default), Event (asynchronous) or DryRun\n"
    "  --qualifier NAME      version or alias to invoke\n"
    "  --log                 print the last 4 KB of the function's log to standard error\n"
    CLI_SERVER_HELP
    "\n"
    "Example:\n"
    "  lambdainvoke invoke hello --payload '{\"name\":\"you\"}' --log\n"
    "\n"
    "Exit status: 0 on success, 1 if the request or the function fails, 2 for a usage error.\n",
    run
};

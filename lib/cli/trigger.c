/* trigger.c - lambdainvoke trigger: the triggers of a host. */
#include <stdlib.h>
#include <string.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/services.h>

#include "base/buf.h"
#include "cli/cli.h"
#include "cli/http.h"
#include "json/scan.h"
#include "json/write.h"

typedef struct request {
    cli_server server;
    const char *function, *id, *options, *sample;
    int is_disabled, is_form;
    char **words;
    int n_words;
} request;

static int read_options(request *r, int argc, char **argv, int *exit_status)
{
    const cli_option options[] = { CLI_SERVER_OPTIONS(r->server), { "function", &r->function, NULL }, { "id", &r->id, NULL },
                                   { "options", &r->options, NULL }, { "disabled", NULL, &r->is_disabled }, { "form", NULL, &r->is_form },
                                   { "sample", &r->sample, NULL }, { NULL, NULL, NULL } };
    int first, c;

    memset(r, 0, sizeof *r);
    first = cli_read_options("trigger", options, argc, argv);
    if (first < 0)
        return *exit_status = CLI_USAGE;
    r->words = argv + first;
    r->n_words = argc - first;
    for (c = 1; c < argc; c++)               /* all of them become JSON or a part of a URL */
        if (cli_check_text("trigger", argv[c]) != CLI_OK)
            return *exit_status = CLI_USAGE;
    if ((r->options && !(r->options = cli_json("trigger", "--options", r->options))) ||
        (r->sample && !(r->sample = cli_json("trigger", "--sample", r->sample))))
        return *exit_status = CLI_USAGE;
    if (r->n_words == 0)
        return *exit_status = cli_usage("trigger", "missing subcommand: list, add, put, preview, remove, enable, disable, kinds or occur", NULL);
    return 0;
}

static int is(const request *r, const char *verb, int n_words)
{
    return strcmp(r->words[0], verb) == 0 && r->n_words == n_words;
}

/* ---- what comes back */

static void print_text(lii_json_value object, const char *name, const char *end)
{
    lii_json_value value = lii_json_get(object, name, LI_Z);
    char text[1200];
    size_t n = lii_json_text(value, text, sizeof text);

    printf("%.*s%s", (int)(n < sizeof text ? n : sizeof text), text, end);
}

/* A line a trigger: id, kind, state, last result, function, source, options. */
static void print_list(lii_json_value list)
{
    lii_json_value t, options;
    size_t at = 0;

    while (lii_json_next(list, &at, NULL, &t)) {
        options = lii_json_get(t, "Options", LI_Z);
        print_text(t, "Id", "\t");
        print_text(t, "Kind", "\t");
        print_text(t, "State", "\t");
        print_text(t, "LastResult", "\t");
        print_text(t, "FunctionName", "\t");
        print_text(t, "SourceArn", "\t");
        printf("%.*s\n", (int)options.len, options.ptr);
    }
}

static int refused(const cli_reply *reply)
{
    char message[400];

    cli_http_message(reply, message, sizeof message);
    if (message[0])
        return cli_fail("trigger", "%s", message);
    return cli_fail("trigger", "the server returned status %d%s", reply->status, reply->status == 404 ? "; was it started with --admin?" : "");
}

static int ask(const request *r, const char *method, const char *path, const char *body, size_t len, cli_reply *reply)
{
    int status = cli_http("trigger", &r->server, method, path, NULL, body, len, reply);

    if (status == CLI_OK && reply->status >= 300) {
        status = refused(reply);
        free(reply->text);
    }
    return status;
}

/* ---- what is asked */

/* The trigger as the host's routes take it; is_put: by its id in the path. */
static int write_spec(const request *r, int is_put, lii_buf *body)
{
    lii_json_writer w;

    if (r->options && lii_json_root(r->options, LI_Z).type != LII_JSON_OBJECT)
        return cli_usage("trigger", "--options must be a JSON object, but is", r->options);
    lii_json_begin(&w, body);
    lii_json_open(&w, '{');
    lii_json_member_string(&w, "Kind", r->words[1], LI_Z);
    if (r->n_words > 2 || is_put)
        lii_json_member_string(&w, "FunctionName", r->n_words > 2 ? r->words[2] : "", LI_Z);
    if (r->id && !is_put)
        lii_json_member_string(&w, "Id", r->id, LI_Z);
    if (r->is_disabled || is_put)
        lii_json_member_string(&w, "State", r->is_disabled ? "DISABLED" : "ENABLED", LI_Z);
    if (r->is_form)
        lii_json_member_bool(&w, "ByForm", 1);
    if (r->sample)
        lii_json_member_string(&w, "Sample", r->sample, LI_Z);
    lii_json_member_raw(&w, "Options", r->options ? r->options : "{}", LI_Z);
    lii_json_close(&w, '}');
    return CLI_OK;
}

static int add(const request *r, int is_put)
{
    char *path;
    cli_reply reply;
    lii_buf body;
    int status;

    if (is_put && (!r->id || r->is_form))
        return cli_usage("trigger", "put requires --id and does not accept --form", NULL);
    path = cli_path("trigger", is_put ? "/_lambdainvoke/triggers/" : "/_lambdainvoke/triggers", is_put ? r->id : NULL, NULL);
    if (!path)
        return CLI_FAILED;
    lii_buf_init(&body, &lii_malloc_allocator);
    status = write_spec(r, is_put, &body);
    if (status == CLI_OK)
        status = ask(r, is_put ? "PUT" : "POST", path, body.data, body.len, &reply);
    lii_buf_fini(&body);
    free(path);
    if (status != CLI_OK)
        return status;
    print_text(lii_json_root(reply.body, reply.body_len), "Id", "\n");
    free(reply.text);
    return cli_flush("trigger");
}

static int list(const request *r)
{
    char *path = cli_path("trigger", r->function ? "/_lambdainvoke/triggers?FunctionName=" : "/_lambdainvoke/triggers", r->function, NULL);
    cli_reply reply;
    int status = path ? ask(r, "GET", path, NULL, 0, &reply) : CLI_FAILED;

    free(path);
    if (status != CLI_OK)
        return status;
    print_list(lii_json_get(lii_json_root(reply.body, reply.body_len), "Triggers", LI_Z));
    free(reply.text);
    return cli_flush("trigger");
}

static int change(const request *r, const char *method, const char *body)
{
    char *path = cli_path("trigger", "/_lambdainvoke/triggers/", r->words[1], NULL);
    cli_reply reply;
    int status = path ? ask(r, method, path, body, body ? strlen(body) : 0, &reply) : CLI_FAILED;

    free(path);
    if (status == CLI_OK)
        free(reply.text);
    return status;
}

static void print_json(void *user, const char *data, size_t len)
{
    lii_buf out;

    (void)user;
    lii_buf_init(&out, &lii_malloc_allocator);
    lii_json_indent(data, len, 2, &out);
    printf("%.*s\n", (int)out.len, out.len ? out.data : "");
    lii_buf_fini(&out);
}

static int print_document(const request *r, const char *method, const char *path, const char *body, size_t len)
{
    cli_reply reply;
    int status = ask(r, method, path, body, len, &reply);

    if (status != CLI_OK)
        return status;
    print_json(NULL, reply.body, reply.body_len);
    free(reply.text);
    return cli_flush("trigger");
}

static int preview(const request *r)
{
    lii_buf body;
    int status;

    lii_buf_init(&body, &lii_malloc_allocator);
    status = write_spec(r, 0, &body);
    if (status == CLI_OK)
        status = print_document(r, "POST", "/_lambdainvoke/trigger-preview", body.data, body.len);
    lii_buf_fini(&body);
    return status;
}

/* Of one kind: its form, or what happened at its source. */
static int ask_kind(const request *r, const char *method, const char *route, const char *body)
{
    char *path = cli_path("trigger", route, r->words[1], NULL);
    int status = path ? print_document(r, method, path, body, body ? strlen(body) : 0) : CLI_FAILED;

    free(path);
    return status;
}

/* Those that this library knows, or with --endpoint those of a host. kind may be NULL. */
static int kinds(const request *r, const char *kind)
{
    li_error err = LI_ERROR_INIT;
    li_engine *engine = NULL;
    li_status status;

    if (r->server.endpoint && kind)
        return ask_kind(r, "GET", "/_lambdainvoke/trigger-kinds/", NULL);
    if (r->server.endpoint)
        return print_document(r, "GET", "/_lambdainvoke/trigger-kinds", NULL, 0);
    status = li_engine_new(&engine, NULL, &err);
    if (status == LI_OK)
        status = li_services_add(engine, &err);
    if (status == LI_OK)
        status = li_trigger_kind_form(engine, kind, LI_Z, print_json, NULL, &err);
    li_engine_free(engine);
    return status == LI_OK ? cli_flush("trigger") : cli_fail("trigger", "%s", err.text);
}

static int occur(const request *r)
{
    const char *json = cli_json("trigger", "the source event", r->words[2]);

    return json ? ask_kind(r, "POST", "/_lambdainvoke/occur/", json) : CLI_USAGE;
}

static int run(int argc, char **argv)
{
    request r;
    int status = CLI_OK;

    if (read_options(&r, argc, argv, &status))
        return status;
    if (is(&r, "list", 1))
        return list(&r);
    if (is(&r, "add", 2) || is(&r, "add", 3))
        return add(&r, 0);
    if (is(&r, "put", 2) || is(&r, "put", 3))
        return add(&r, 1);
    if (is(&r, "preview", 2) || is(&r, "preview", 3))
        return preview(&r);
    if (is(&r, "remove", 2))
        return change(&r, "DELETE", NULL);
    if (is(&r, "enable", 2))
        return change(&r, "PUT", "{\"State\":\"ENABLED\"}");
    if (is(&r, "disable", 2))
        return change(&r, "PUT", "{\"State\":\"DISABLED\"}");
    if (is(&r, "kinds", 1) || is(&r, "kinds", 2))
        return kinds(&r, r.words[1]);    /* getopt_long leaves a NULL behind the last word */
    if (is(&r, "occur", 3))
        return occur(&r);
    return cli_usage("trigger", "unknown subcommand, or wrong number of arguments for it", r.words[0]);
}

const cli_command cli_trigger = {
    "trigger", "SUBCOMMAND [argument ...] [option ...]",
    "list, add, change and fire triggers",
    "Manages the triggers (schedules, S3, SNS, API Gateway and others) of a lambdainvoked that runs with --admin.\n"
    "\n"
    "  list [--function NAME]   print each trigger's ID, kind, state, last result, function, source and options\n"
    "  add KIND FUNCTION        add a trigger and print its ID; omit FUNCTION if the options name another target\n"
    "  put KIND FUNCTION        add or update the trigger named by --id; repeating the command changes nothing\n"
    "  preview KIND FUNCTION    validate a trigger without adding it, and print a schedule's next ten run times\n"
    "  remove ID                delete a trigger\n"
    "  enable ID, disable ID    turn a trigger on or off\n"
    "  kinds [KIND]             print the options of each kind as JSON; contacts a server only with --endpoint\n"
    "  occur KIND JSON          simulate a source event, such as an S3 upload, which fires the matching triggers\n"
    "\n"
    "  --options JSON        the trigger's options; lambdainvoke-triggers(7) lists them for each kind\n"
    "  --id ID               the trigger's ID (default for add: generated)\n"
    "  --disabled            create the trigger disabled\n"
    "  --form                add and preview: act like the AWS console, which also grants the service permission in\n"
    "                        the function's resource policy; --options may then contain qualifier and enabled\n"
    "  --sample JSON         preview: test this event against the trigger's pattern\n"
    CLI_SERVER_HELP
    "\n"
    "Examples:\n"
    "  lambdainvoke trigger add schedule report --options '{\"expression\":\"rate(5 minutes)\"}'\n"
    "  lambdainvoke trigger occur s3 '{\"bucket\":\"uploads\",\"key\":\"cat.jpg\"}'\n"
    "\n"
    "Exit status: 0 on success, 1 if the request fails, 2 for a usage error.\n",
    run
};

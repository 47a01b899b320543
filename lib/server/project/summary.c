/* summary.c - what there is of a template, for whoever has started or saved it: each function with its code, its callers and their addresses
 * or next firing, and how to call it by hand; then the outputs. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "server/http/http.h"
#include "server/project/project.h"

static const api_port *find_api_port(const server *h, const char *api)
{
    const api_port *d;

    for (d = h->api_ports; d && (strcmp(d->api, api) != 0 || d->fd < 0); d = d->next)
        ;
    return d;
}

/* METHOD and address of a route. */
static void print_route(const server *h, const cJSON *options, int is_socket)
{
    const api_port *d = find_api_port(h, template_text(options, "apiId"));
    const char *key = template_text(options, "routeKey"), *path = strchr(key, '/');

    if (!d)
        printf("WebSocket route %s, which is not served: %s", key, websocket_missing());
    else if (is_socket)
        printf("%s ws%s", key, d->address + 4);
    else if (key[0])
        printf("%.*s %s%s", path ? (int)(path - key) - 1 : 3, path ? key : "ANY", d->address, path ? path : "/");
    else
        printf("%s %s%s", template_text(options, "method"), d->address, template_text(options, "path"));
}

static void take_created(void *user, const li_trigger_info *info)
{
    *(int64_t *)user = (int64_t)(info->created_ms / 1000);
}

/* When it fires next, by the clock of the engine. */
static void print_next(const server *h, const char *id, const char *expression, const cJSON *options, int is_rule)
{
    li_schedule_options o = LI_SCHEDULE_OPTIONS_INIT;
    const char *zone = template_text(options, "timezone");
    li_schedule *schedule = NULL;
    char text[60] = "never";
    int64_t next = 0, now = (int64_t)(li_engine_now_ms(h->current->engine) / 1000);
    size_t n = 0;
    struct tm day;
    time_t at;

    li_trigger_get(h->current->engine, id, LI_Z, take_created, &o.created_s, NULL);
    o.kind = is_rule ? LI_SCHEDULE_RULE : LI_SCHEDULE_SCHEDULER;
    if (zone[0])
        o.zone = li_z(zone);
    if (li_schedule_new(NULL, expression, LI_Z, &o, &schedule, NULL) == LI_OK)
        li_schedule_next(schedule, now, &next, 1, &n);
    at = (time_t)next;
    if (n > 0)
        strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S UTC", gmtime_r(&at, &day));
    printf("%s%s%s, next at %s", expression, zone[0] ? " in " : "", zone, text);
    li_schedule_free(schedule);
}

/* What is told by a word of its options, and how to make it happen by hand. */
static const struct caller {
    const char *kind, *says, *member, *sample;   /* sample: what the occurrence has beside that member; NULL: none is printed */
} callers[] = {
    { "s3", "objects in the bucket", "bucket", "\"key\":\"a.txt\"" },
    { "sns", "messages to", "topic", "\"message\":\"hello\"" },
    { "logs", "lines of", "logGroup", NULL },
    { "iot", "messages that match", "sql", NULL },
    { "cognito", "the user pool, at", "trigger", NULL },
};

static void print_caller(const server *h, const char *address, const struct caller *c, const char *source)
{
    printf("%s %s", c->says, source);
    if (h->options.admin && c->sample)
        printf(": curl -d '{\"%s\":\"%s\",%s}' %s/_lambdainvoke/occur/%s", c->member, source, c->sample, address, c->kind);
}

static void print_mapping(const server *h, const char *address, const char *arn)
{
    const char *queue = strstr(arn, ":sqs:") ? strrchr(arn, ':') + 1 : NULL, *stream = strstr(arn, ":kinesis:") ? strstr(arn, ":stream/") : NULL;

    printf("    %s of %s", stream ? "records" : "messages", arn);
    if (h->options.admin && stream && !endpoints_find(&h->options, "kinesis"))
        printf(": curl -d hello '%s/_lambdainvoke/streams/%s/records?key=a'", address, stream + 8);
    if (h->options.admin && queue && !endpoints_find(&h->options, "sqs"))
        printf(": curl -d '{\"MessageBody\":\"hello\"%s}' %s/_lambdainvoke/queues/%s/messages",
               strstr(queue, ".fifo") ? ",\"MessageGroupId\":\"a\"" : "", address, queue);
    putchar('\n');
}

static void print_trigger(const server *h, const char *address, const cJSON *entry)
{
    const cJSON *input = cJSON_GetObjectItemCaseSensitive(entry, "Input"), *options = cJSON_GetObjectItemCaseSensitive(input, "Options");
    const char *kind = template_text(input, "Kind"), *expression = template_text(options, "schedule");
    size_t i = 0;

    printf("    ");
    expression = expression[0] ? expression : template_text(options, "expression");
    while (i < sizeof callers / sizeof callers[0] && strcmp(callers[i].kind, kind) != 0)
        i++;
    if (strncmp(kind, "apigw-", 6) == 0)
        print_route(h, options, strcmp(kind, "apigw-ws") == 0);
    else if (expression[0])
        print_next(h, template_text(entry, "Id"), expression, options, strcmp(kind, "events") == 0);
    else if (i < sizeof callers / sizeof callers[0])
        print_caller(h, address, &callers[i], template_text(options, callers[i].member));
    else
        printf("%s", kind);
    printf(strcmp(template_text(input, "State"), "DISABLED") == 0 ? " (disabled)\n" : "\n");
}

static int calls(const cJSON *entry, const char *function)
{
    const char *name = template_text(cJSON_GetObjectItemCaseSensitive(entry, "Input"), "FunctionName");
    size_t len = strlen(function);

    return strncmp(name, function, len) == 0 && (name[len] == ':' || name[len] == '\0');
}

/* All that is no function, to be freed: most are functions, which call nothing. NULL is its end. */
static const cJSON **list_callers(const cJSON *made)
{
    const cJSON **list = calloc((size_t)cJSON_GetArraySize(made) + 1, sizeof(void *)), *entry;
    size_t n = 0;

    cJSON_ArrayForEach(entry, made)
        if (list && strcmp(template_text(entry, "Call"), "CreateFunction") != 0)
            list[n++] = entry;
    return list;
}

static void print_callers(const server *h, const char *address, const cJSON *const *callers_of, const char *function)
{
    const cJSON *entry;

    while (callers_of && (entry = *callers_of++) != NULL) {
        const char *call = template_text(entry, "Call");

        if (!calls(entry, function))
            continue;
        if (strcmp(call, "AddTrigger") == 0)
            print_trigger(h, address, entry);
        else if (strcmp(call, "CreateFunctionUrlConfig") == 0)
            printf("    %s%s\n", address, template_text(entry, "Url"));
        else if (strcmp(call, "CreateEventSourceMapping") == 0)
            print_mapping(h, address, template_text(cJSON_GetObjectItemCaseSensitive(entry, "Input"), "EventSourceArn"));
    }
}

/* only: names of functions, NULL: all. */
static void print_function(const server *h, const char *address, const cJSON *const *callers_of, const cJSON *entry, const cJSON *only)
{
    const char *note = template_text(entry, "Note");
    char name[200], handler[200], runtime[60];
    li_function_info info = { .size = sizeof info };

    entry_read(entry, "FunctionName", name, sizeof name);
    entry_read(entry, "Handler", handler, sizeof handler);
    entry_read(entry, "Runtime", runtime, sizeof runtime);
    if (only && !template_has(only, name))
        return;
    if (strncmp(handler, "c:", 2) == 0)
        printf("%s: the C handler %s\n", name, handler + 2);
    else
        printf("%s: %s from %s%s%s%s\n", name, runtime, template_text(entry, "Says"), note[0] ? " (" : "", note, note[0] ? ")" : "");
    print_callers(h, address, callers_of, name);
    if (li_function_describe(h->current->engine, name, LI_Z, NULL, 0, &info, NULL) == LI_OK && info.flags & LI_FUNCTION_DURABLE)
        printf("    curl -d '{}' '%s/2015-03-31/functions/%s:$LATEST/invocations'\n", address, name);      /* without a qualifier it is refused (DUR-5) */
    else
        printf("    curl -d '{}' %s/2015-03-31/functions/%s/invocations\n", address, name);
}

void project_print_summary(const server *h, const cJSON *only)
{
    const li_template_call *call;
    call_cursor at = { 0, 0 };
    const cJSON *entry;
    const cJSON **callers_of = list_callers(h->current->made);
    char address[100], *text;

    listen_name(&h->options, h->options.address, h->options.port, address);
    cJSON_ArrayForEach(entry, h->current->made)
        if (strcmp(template_text(entry, "Call"), "CreateFunction") == 0)
            print_function(h, address, callers_of, entry, only);
    free(callers_of);
    while (!only && (call = template_next(&h->project, &at)) != NULL)
        if (strcmp(call->name, "Output") == 0 && (text = template_localize(h, h->current, call->input)) != NULL) {
            cJSON *input = cJSON_Parse(text);

            printf("%s = %s\n", call->logical_id, template_text(input, "Value"));
            cJSON_Delete(input);
            free(text);
        }
    fflush(stdout);
}

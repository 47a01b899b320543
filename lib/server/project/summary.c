/* summary.c - prints the summary of a project, at the start and after a template is saved. It lists each function with its code, its
 * triggers and a command that invokes it, and then the outputs. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "server/project/project.h"

/* METHOD and address of a route. */
static void print_route(const project *proj, const cJSON *options, int is_socket)
{
    const api_port *d = api_ports_find(proj->http, member_text(options, "apiId"));
    const char *key = member_text(options, "routeKey"), *path = strchr(key, '/');

    if (!d || d->fd < 0)
        printf("WebSocket route %s is unavailable: %s", key, websocket_missing());
    else if (is_socket)
        printf("%s ws%s", key, d->address + 4);
    else if (key[0])
        printf("%.*s %s%s", path ? (int)(path - key) - 1 : 3, path ? key : "ANY", d->address, path ? path : "/");
    else
        printf("%s %s%s", member_text(options, "method"), d->address, member_text(options, "path"));
}

static void take_created(void *user, const li_trigger_info *info)
{
    *(int64_t *)user = (int64_t)(info->created_ms / 1000);
}

/* When it fires next, by the clock of the engine. */
static void print_next(const project *proj, const char *id, const char *expression, const cJSON *options, int is_rule)
{
    li_schedule_options o = LI_SCHEDULE_OPTIONS_INIT;
    const char *zone = member_text(options, "timezone");
    li_schedule *schedule = NULL;
    char text[60] = "never";
    int64_t next = 0, now = (int64_t)(li_engine_now_ms(proj->context->current->engine) / 1000);
    size_t n = 0;
    struct tm day;
    time_t at;

    li_trigger_get(proj->context->current->engine, id, LI_Z, take_created, &o.created_s, NULL);
    o.kind = is_rule ? LI_SCHEDULE_RULE : LI_SCHEDULE_SCHEDULER;
    if (zone[0])
        o.zone = li_z(zone);
    if (li_schedule_new(NULL, expression, LI_Z, &o, &schedule, NULL) == LI_OK)
        li_schedule_next(schedule, now, &next, 1, &n);
    at = (time_t)next;
    if (n > 0)
        strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S UTC", gmtime_r(&at, &day));
    printf("%s%s%s, next run: %s", expression, zone[0] ? " in " : "", zone, text);
    li_schedule_free(schedule);
}

/* What is told by a word of its options, and how to make it happen by hand. */
static const struct caller {
    const char *kind, *says, *member, *sample;   /* sample: what the occurrence has beside that member; NULL: none is printed */
} callers[] = {
    { "s3", "S3 bucket", "bucket", "\"key\":\"a.txt\"" },
    { "sns", "SNS topic", "topic", "\"message\":\"hello\"" },
    { "logs", "CloudWatch Logs group", "logGroup", NULL },
    { "iot", "IoT rule", "sql", NULL },
    { "cognito", "Cognito trigger", "trigger", NULL },
};

static void print_caller(const project *proj, const char *address, const struct caller *c, const char *source)
{
    printf("%s %s", c->says, source);
    if (proj->context->options.admin && c->sample)
        printf(": curl -d '{\"%s\":\"%s\",%s}' %s/_lambdainvoke/occur/%s", c->member, source, c->sample, address, c->kind);
}

static void print_mapping(const project *proj, const char *address, const char *arn)
{
    const char *queue = strstr(arn, ":sqs:") ? strrchr(arn, ':') + 1 : NULL, *stream = strstr(arn, ":kinesis:") ? strstr(arn, ":stream/") : NULL;

    printf("    event source %s", arn);
    if (proj->context->options.admin && stream && !endpoints_find(&proj->context->options, "kinesis"))
        printf(": curl -d hello '%s/_lambdainvoke/streams/%s/records?key=a'", address, stream + 8);
    if (proj->context->options.admin && queue && !endpoints_find(&proj->context->options, "sqs"))
        printf(": curl -d '{\"MessageBody\":\"hello\"%s}' %s/_lambdainvoke/queues/%s/messages",
               strstr(queue, ".fifo") ? ",\"MessageGroupId\":\"a\"" : "", address, queue);
    putchar('\n');
}

static void print_trigger(const project *proj, const char *address, const cJSON *entry)
{
    const cJSON *input = cJSON_GetObjectItemCaseSensitive(entry, "Input"), *options = cJSON_GetObjectItemCaseSensitive(input, "Options");
    const char *kind = member_text(input, "Kind"), *expression = member_text(options, "schedule");
    size_t i = 0;

    printf("    ");
    expression = expression[0] ? expression : member_text(options, "expression");
    while (i < sizeof callers / sizeof callers[0] && strcmp(callers[i].kind, kind) != 0)
        i++;
    if (strncmp(kind, "apigw-", 6) == 0)
        print_route(proj, options, strcmp(kind, "apigw-ws") == 0);
    else if (expression[0])
        print_next(proj, member_text(entry, "Id"), expression, options, strcmp(kind, "events") == 0);
    else if (i < sizeof callers / sizeof callers[0])
        print_caller(proj, address, &callers[i], member_text(options, callers[i].member));
    else
        printf("%s", kind);
    printf(strcmp(member_text(input, "State"), "DISABLED") == 0 ? " (disabled)\n" : "\n");
}

/* For each function, references to the entries of its triggers, mappings and URLs. */
static json_map *list_callers(const json_map *made)
{
    json_map *callers_of = map_new(NULL);
    cJSON *entry;

    MAP_FOR_EACH(entry, made) {
        const char *name = member_text(cJSON_GetObjectItemCaseSensitive(entry, "Input"), "FunctionName");
        char function[200];

        snprintf(function, sizeof function, "%.*s", (int)strcspn(name, ":"), name);
        cJSON_AddItemReferenceToObject(map_add(callers_of, function), "", entry);
    }
    return callers_of;
}

static void print_callers(const project *proj, const char *address, const json_map *callers_of, const char *function)
{
    const cJSON *list = map_get(callers_of, function), *entry;

    cJSON_ArrayForEach(entry, list) {
        const char *call = member_text(entry, "Call");

        if (strcmp(call, "AddTrigger") == 0)
            print_trigger(proj, address, entry);
        else if (strcmp(call, "CreateFunctionUrlConfig") == 0)
            printf("    %s%s\n", address, member_text(entry, "Url"));
        else if (strcmp(call, "CreateEventSourceMapping") == 0)
            print_mapping(proj, address, member_text(cJSON_GetObjectItemCaseSensitive(entry, "Input"), "EventSourceArn"));
    }
}

/* only: names of functions, NULL: all. */
static void print_function(const project *proj, const char *address, const json_map *callers_of, const cJSON *entry, const json_map *only)
{
    const char *note = member_text(entry, "Note");
    char name[200], handler[200], runtime[60];
    li_function_info info = { .size = sizeof info };

    entry_read(entry, "FunctionName", name, sizeof name);
    entry_read(entry, "Handler", handler, sizeof handler);
    entry_read(entry, "Runtime", runtime, sizeof runtime);
    if (only && !map_get(only, name))
        return;
    if (strncmp(handler, "c:", 2) == 0)
        printf("%s: C handler %s\n", name, handler + 2);
    else
        printf("%s: %s from %s%s%s%s\n", name, runtime, member_text(entry, "Says"), note[0] ? " (" : "", note, note[0] ? ")" : "");
    print_callers(proj, address, callers_of, name);
    if (li_function_describe(proj->context->current->engine, name, LI_Z, NULL, 0, &info, NULL) == LI_OK && info.flags & LI_FUNCTION_DURABLE)
        printf("    curl -d '{}' '%s/2015-03-31/functions/%s:$LATEST/invocations'\n", address, name);      /* without a qualifier it is refused (DUR-5) */
    else
        printf("    curl -d '{}' %s/2015-03-31/functions/%s/invocations\n", address, name);
}

void project_print_summary(const project *proj, const json_map *only)
{
    const li_template_call *call;
    call_cursor at = { 0, 0 };
    const cJSON *entry;
    json_map *callers_of = list_callers(proj->context->current->made);
    const char *address = proj->context->url;
    char *text;

    MAP_FOR_EACH(entry, proj->context->current->made)
        if (strcmp(member_text(entry, "Call"), "CreateFunction") == 0)
            print_function(proj, address, callers_of, entry, only);
    map_free(callers_of);
    while (!only && (call = template_next(&proj->templates, &at)) != NULL)
        if (strcmp(call->name, "Output") == 0 && (text = template_localize(proj, proj->context->current, call->input)) != NULL) {
            cJSON *input = cJSON_Parse(text);

            printf("%s = %s\n", call->logical_id, member_text(input, "Value"));
            cJSON_Delete(input);
            free(text);
        }
    fflush(stdout);
}

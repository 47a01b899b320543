/* describe.c - li_project_describe: writes the resources, outputs and problems of a project as JSON, for bindings. The
 * calls of the templates say which resources there are, and the stack's entries say what became of them. */
#include <lambdainvoke/sources.h>

#include "base/queue_url.h"
#include "template/project/project.h"

static const struct resource_kind {
    const char *call, *type;
    const char *name;             /* the member of the input that has the name */
    const char *service, *prefix; /* of the ARN, around the region and the account */
    int is_remote;                /* only another service can create it */
} resource_kinds[] = {
    { "CreateFunction", "function", "FunctionName", "lambda", "function:", 0 },
    { "PublishLayerVersion", "layer", "LayerName", "lambda", "layer:", 0 },
    { "CreateQueue", "queue", "QueueName", "sqs", "", 0 },
    { "CreateTopic", "topic", "Name", "sns", "", 0 },
    { "CreateEventBus", "bus", "Name", "events", "event-bus/", 0 },
    { "CreateStream", "stream", "StreamName", "kinesis", "stream/", 0 },
    { "CreateTable", "table", "TableName", "dynamodb", "table/", 1 },
    { "CreateBucket", "bucket", "Bucket", "s3", "", 1 },
    { "PutParameter", "parameter", "Name", "ssm", "parameter/", 1 },
    { "CreateSecret", "secret", "Name", "secretsmanager", "secret:", 1 },
    { "CreateApi", "api", "ApiId", NULL, NULL, 0 },
    { NULL, NULL, NULL, NULL, NULL, 0 },
};

typedef struct description {
    li_project *project;
    const li_stack *stack; /* may be NULL */
    cJSON *resources;
    lii_json_map *function_ids; /* the logical IDs of the functions */
    lii_json_map *urls;         /* the Url of each function that has one, by its name */
    lii_json_map *routes;       /* the Routes of each API, by its ID */
    int is_failed;              /* memory ran out */
} description;

/* Takes value. Returns it, or NULL. name is not copied; it is NULL for a list. */
static cJSON *add_item(description *d, cJSON *to, const char *name, cJSON *value)
{
    if (name)
        value = lii_doc_add_static(to, name, value);
    else
        value = lii_doc_append(to, value);
    if (!value)
        d->is_failed = 1;
    return value;
}

static void add_string(description *d, cJSON *to, const char *name, const char *text)
{
    if (text[0])
        add_item(d, to, name, cJSON_CreateString(text));
}

/* ---- what belongs to functions and APIs */

static void note_route(description *d, const cJSON *input)
{
    const cJSON *options = lii_member(input, "Options");
    const char *key = lii_member_text(options, "routeKey");
    const char *path = lii_member_text(options, "path");
    char route[2100];
    cJSON *api, *routes;

    if (!lii_member_text(options, "apiId")[0] || (!key[0] && !path[0]))
        return;
    api = lii_json_map_add(d->routes, lii_member_text(options, "apiId"));
    snprintf(route, sizeof route, "%s %s", lii_member_text(options, "method"), path);
    routes = lii_member(api, "Routes");
    if (!routes)
        routes = add_item(d, api, "Routes", cJSON_CreateArray());
    add_string(d, routes, NULL, key[0] ? key : route);
}

static void index_project(description *d)
{
    lii_call_cursor at = { 0, 0 };
    const li_template_call *call;
    const cJSON *entry;
    cJSON *input;

    while ((call = lii_project_next_call(d->project, &at)) != NULL) {
        if (strcmp(call->name, "CreateFunction") == 0 && !lii_json_map_add(d->function_ids, call->logical_id))
            d->is_failed = 1;
        if (strcmp(call->name, "AddTrigger") != 0 && strcmp(call->name, "AddRoute") != 0)
            continue;
        input = cJSON_Parse(call->input);
        if (!input)
            d->is_failed = 1;
        note_route(d, input);
        cJSON_Delete(input);
    }
    if (!d->stack)
        return;
    for (entry = d->stack->entries->object->child; entry; entry = entry->next)
        if (lii_member(entry, "Url"))
            add_string(d, lii_json_map_add(d->urls, lii_member_text(lii_member(entry, "Input"), "FunctionName")), "Url",
                       lii_member_text(entry, "Url"));
}

/* ---- one resource */

static void add_code(description *d, cJSON *resource, const li_template_call *call)
{
    const li_project_code *found = lii_project_find_code(d->project, call, call->input);
    cJSON *code = add_item(d, resource, "Code", cJSON_CreateObject());
    cJSON *given = cJSON_Parse(call->code);

    if (call->code && !given)
        d->is_failed = 1;
    add_string(d, code, "Folder", found->folder);
    add_string(d, code, "Packages", found->packages);
    add_string(d, code, "Source", found->source);
    add_string(d, code, "Zip", found->zip);
    add_string(d, code, "Missing", found->missing);
    add_string(d, code, "Inline", lii_inline_code(given));
    add_string(d, code, "BuildMethod", lii_member_text(given, "BuildMethod"));
    if (strcmp(lii_member_text(given, "BuildMethod"), "esbuild") == 0)
        li_private_esbuild_add_arguments(add_item(d, code, "EsbuildOptions", cJSON_CreateArray()), given, NULL,
                                         found->source);
    if (cJSON_IsArray(lii_member(given, "EntryPoints")))
        add_item(d, code, "EntryPoints", cJSON_DetachItemFromObjectCaseSensitive(given, "EntryPoints"));
    cJSON_Delete(given);
}

/* The entry of a layer or a secret has its ARN. */
static void add_arn(description *d, cJSON *resource, const struct resource_kind *kind, const char *name,
                    const cJSON *entry)
{
    int is_layer = strcmp(kind->type, "layer") == 0;
    int is_secret = strcmp(kind->type, "secret") == 0;
    const char *version = is_layer ? ":1" : "";
    char arn[2400];

    if (!kind->service)
        return;
    if ((is_layer || is_secret) && lii_member(entry, "Id")) {
        add_string(d, resource, "Arn", lii_member_text(entry, "Id"));
        return;
    }
    if (name[0] == '/' && strcmp(kind->type, "parameter") == 0)
        name++;
    if (strcmp(kind->type, "bucket") == 0)
        snprintf(arn, sizeof arn, "arn:aws:%s:::%s%s", kind->service, kind->prefix, name);
    else
        snprintf(arn, sizeof arn, "arn:aws:%s:%s:%s:%s%s%s", kind->service, d->project->region, d->project->account,
                 kind->prefix, name, version);
    add_string(d, resource, "Arn", arn);
}

/* The entry has the ARN of a stream that another service has. */
static void add_stream_arn(description *d, cJSON *resource, const char *table, const cJSON *entry)
{
    li_local_stream *stream;

    if (lii_member(entry, "Id"))
        add_string(d, resource, "StreamArn", lii_member_text(entry, "Id"));
    else if (entry && li_local_table_get(d->stack->engine, table, LI_Z, &stream) == LI_OK)
        add_string(d, resource, "StreamArn", li_local_stream_get_arn(stream));
}

static void add_url(description *d, cJSON *resource, const char *type, const char *name, const cJSON *input)
{
    const char *stage = lii_member_text(input, "Stage");
    const char *host = d->project->endpoint;
    char url[1000] = "";
    size_t len;

    if (strcmp(type, "queue") == 0)
        snprintf(url, sizeof url, "%s://%s/%s/%s", lii_queue_url_scheme(host, strlen(host), "http"), host,
                 d->project->account, name);
    else if (strcmp(type, "api") == 0)
        snprintf(url, sizeof url, "/_aws/execute-api/%s/%s", name, stage[0] ? stage : "$default");
    else if (strcmp(type, "function") == 0)
        snprintf(url, sizeof url, "%s", lii_member_text(lii_json_map_get(d->urls, name), "Url"));
    len = strlen(url);
    if (len > 0 && url[len - 1] == '/')
        url[len - 1] = '\0';
    add_string(d, resource, "Url", url);
}

static void add_resource(description *d, const struct resource_kind *kind, const li_template_call *call)
{
    cJSON *resource = add_item(d, d->resources, NULL, cJSON_CreateObject());
    cJSON *written = cJSON_Parse(call->input);
    cJSON *own = NULL;
    cJSON *routes;
    const char *name = lii_member_text(written, kind->name);
    int is_function = strcmp(kind->type, "function") == 0;
    int is_api = strcmp(kind->type, "api") == 0;
    const cJSON *entry, *input;
    const char *id = call->logical_id;
    int is_created;
    char key[2100];

    if (!written)
        d->is_failed = 1;
    snprintf(key, sizeof key, "%s %s", call->name, name);
    entry = d->stack ? lii_json_map_get(d->stack->entries, key) : NULL;
    input = entry ? lii_entry_input(entry, &own) : written;
    if (!is_function && lii_json_map_get(d->function_ids, id))
        id = name;
    if (is_api)
        is_created = d->stack != NULL;
    else
        is_created = entry && (!kind->is_remote || lii_stack_has_remote(d->stack, key));
    add_string(d, resource, "LogicalId", id);
    add_string(d, resource, "Type", kind->type);
    add_string(d, resource, "Name", name);
    add_arn(d, resource, kind, name, entry);
    add_item(d, resource, "Input", cJSON_Duplicate(input, 1));
    add_item(d, resource, "IsCreated", cJSON_CreateBool(is_created));
    add_url(d, resource, kind->type, name, input);
    if (is_api) {
        routes = cJSON_DetachItemFromObjectCaseSensitive(lii_json_map_get(d->routes, name), "Routes");
        if (!routes)
            routes = cJSON_CreateArray();
        add_item(d, resource, "Routes", routes);
    }
    if (strcmp(kind->type, "table") == 0 && lii_member(input, "StreamSpecification"))
        add_stream_arn(d, resource, name, entry);
    if (is_function || strcmp(kind->type, "layer") == 0)
        add_code(d, resource, call);
    cJSON_Delete(own);
    cJSON_Delete(written);
}

/* ---- the whole project */

static void add_output(description *d, cJSON *outputs, const char *name, const cJSON *input)
{
    if (!input || !lii_doc_add_string(outputs, name, lii_member_text(input, "Value")))
        d->is_failed = 1;
}

static void add_calls(description *d, cJSON *outputs, cJSON *skipped)
{
    const struct resource_kind *kind;
    lii_call_cursor at = { 0, 0 };
    const li_template_call *call;
    const cJSON *entry;
    cJSON *item;

    while ((call = lii_project_next_call(d->project, &at)) != NULL) {
        for (kind = resource_kinds; kind->call && strcmp(kind->call, call->name) != 0;)
            kind++;
        if (kind->call) {
            add_resource(d, kind, call);
        } else if (strcmp(call->name, "Skip") == 0) {
            item = add_item(d, skipped, NULL, cJSON_CreateObject());
            add_string(d, item, "LogicalId", call->logical_id);
            add_string(d, item, "Type", call->type);
            add_string(d, item, "Reason", call->reason);
        } else if (strcmp(call->name, "Output") == 0 && !d->stack) {
            item = cJSON_Parse(call->input);
            add_output(d, outputs, call->logical_id, item);
            cJSON_Delete(item);
        }
    }
    for (entry = d->stack && d->stack->outputs ? d->stack->outputs->child : NULL; entry; entry = entry->next)
        add_output(d, outputs, lii_member_text(entry, "LogicalId"), lii_member(entry, "Input"));
}

static void add_problems(description *d, cJSON *list)
{
    const li_project_problem *problem;
    size_t i;

    for (i = 0; (problem = li_project_get_problem(d->project, i)) != NULL; i++) {
        cJSON *item = add_item(d, list, NULL, cJSON_CreateObject());

        add_item(d, item, "File", cJSON_CreateString(problem->file));
        add_item(d, item, "Line", cJSON_CreateNumber(problem->line));
        add_item(d, item, "Column", cJSON_CreateNumber(problem->column));
        add_item(d, item, "IsError", cJSON_CreateBool(problem->is_error));
        add_item(d, item, "Text", cJSON_CreateString(problem->text));
    }
}

static void describe_into(description *d, cJSON *root)
{
    cJSON *outputs, *parameters;
    const cJSON *each;

    d->resources = add_item(d, root, "Resources", cJSON_CreateArray());
    outputs = add_item(d, root, "Outputs", cJSON_CreateObject());
    parameters = add_item(d, root, "Parameters", cJSON_CreateArray());
    cJSON_ArrayForEach(each, d->project->parameters->object) {
        add_string(d, parameters, NULL, each->string);
    }
    index_project(d);
    add_calls(d, outputs, add_item(d, root, "Skipped", cJSON_CreateArray()));
    add_item(d, root, "Aliases", lii_project_aliases(d->resources));
    add_problems(d, add_item(d, root, "Problems", cJSON_CreateArray()));
}

li_status li_project_describe(li_project *project, const li_stack *stack, const li_writer *to)
{
    description d = { .project = project, .stack = stack };
    li_status status;
    cJSON *root;
    char *text = NULL;

    if (!project || !to || !to->write)
        return LI_E_INVALID;
    root = cJSON_CreateObject();
    d.function_ids = lii_json_map_new(NULL);
    d.urls = lii_json_map_new(NULL);
    d.routes = lii_json_map_new(NULL);
    project->is_out_of_memory = 0;
    describe_into(&d, root);
    if (!d.is_failed && !project->is_out_of_memory)
        text = cJSON_PrintUnformatted(root);
    status = text ? to->write(to->self, text, strlen(text)) : LI_E_NOMEM;
    cJSON_free(text);
    cJSON_Delete(root);
    lii_json_map_free(d.function_ids);
    lii_json_map_free(d.urls);
    lii_json_map_free(d.routes);
    return status;
}

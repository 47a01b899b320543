/* stacks.c - reads the project with li_project_read, and prints its problems. It also opens the ports of its APIs and
 * implements --dry-run. main.c calls it at the start, and reload.c after a save. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/private.h"
#include "server/common/cluster_url.h"
#include "server/project/deployed_names.h"
#include "server/project/skipped.h"
#include "server/project/warnings.h"

#define NOT_IN_DRY_RUN " has no effect with --dry-run, which checks the template and its code as they are"

typedef struct call_cursor {
    size_t stack, next;
} call_cursor;

/* The calls of all templates. Begin with { 0, 0 }. NULL: there are no more. */
static const li_template_call *template_next(const li_project *p, call_cursor *at)
{
    for (; li_project_get_template(p, at->stack); at->stack++, at->next = 0) {
        const li_template_call *call = li_template_get_call(li_project_get_template(p, at->stack), at->next++);

        if (call)
            return call;
    }
    return NULL;
}

/* CDK appends eight hexadecimal digits to the ID of a construct. */
static int is_hash(const char *text)
{
    return strlen(text) == 8 && strspn(text, "0123456789ABCDEF") == 8;
}

const char *template_find_id(const li_project *p, const char *given)
{
    size_t len = strcspn(given, "=");
    const li_template_call *call;
    call_cursor at = { 0, 0 };
    const char *found = NULL;
    int is_ambiguous = 0;

    while ((call = template_next(p, &at)) != NULL) {
        const char *id = call->logical_id;

        if (strncmp(id, given, len) != 0)
            continue;
        if (!id[len])
            return id;
        if (!call->code || !is_hash(id + len))
            continue;
        if (found && strcmp(found, id) != 0)
            is_ambiguous = 1;
        found = id;
    }
    return is_ambiguous ? NULL : found;
}

void template_name_function(const li_project *p, const char *id, char *name, size_t size)
{
    const li_template_call *call;
    call_cursor at = { 0, 0 };
    cJSON *input = NULL;

    while (!input && (call = template_next(p, &at)) != NULL)
        if (strcmp(call->name, "CreateFunction") == 0 && strcmp(call->logical_id, id) == 0)
            input = cJSON_Parse(call->input);
    snprintf(name, size, "%s", input ? member_text(input, "FunctionName") : id);
    cJSON_Delete(input);
}

int template_is_named(const li_project *p, const char *id, const char *given)
{
    size_t len = strcspn(given, "=");
    const char *found;

    if (strncmp(id, given, len) != 0)
        return 0;
    if (!is_hash(id + len))
        return !id[len];
    found = template_find_id(p, given);
    return found && strcmp(found, id) == 0;
}

/* As li_project_read. endpoint is the HOST:PORT in queue URLs. Without proj, SSM is not asked, and the names of
 * the deployed resources are not kept. */
static li_status read_with_options(const server_options *o, project *proj, const char *endpoint, uint32_t flags,
                                   li_project **p, li_error *err)
{
    li_private_project_input input = { .paths = o->templates, .n_paths = (size_t)o->n_templates, .user = proj };
    li_project_options options = LI_PROJECT_OPTIONS_INIT;
    const cJSON *emulated = proj ? skipped_get_parameters() : NULL;
    const char **parameters =
        (const char **)calloc(MAX_PARAMETERS + 1 + (size_t)cJSON_GetArraySize(emulated), sizeof *parameters);
    char stack_name[sizeof STACK_NAME_PARAMETER + IDENTITY_SIZE];
    const cJSON *each;
    li_status status;

    if (!parameters || (proj && !emulated)) {
        free((void *)parameters);
        *p = NULL;
        if (err)
            snprintf(err->text, sizeof err->text, "out of memory");
        return LI_E_NOMEM;
    }
    /* The last parameter takes precedence, so an edit of samconfig cannot rename the stack. */
    memcpy((void *)parameters, (const void *)o->parameters, sizeof o->parameters);
    options.n_parameters = (size_t)o->n_parameters;
    if (o->stack_name) {
        snprintf(stack_name, sizeof stack_name, STACK_NAME_PARAMETER "%s", o->stack_name);
        parameters[options.n_parameters++] = stack_name;
    }
    cJSON_ArrayForEach(each, emulated) {
        parameters[options.n_parameters++] = each->valuestring;
    }
    options.account = o->account;
    options.region = o->region;
    options.endpoint = endpoint;
    options.parameters = parameters;
    options.config_env = o->config_env;
    input.skips_deploy = o->no_deploy_parameters;
    options.env_file = o->env_vars;
    options.template_flags = endpoint || o->dry_run ? LI_PRIVATE_TEMPLATE_SKIPPED : 0;
    if (o->n_endpoints > 0)
        options.template_flags |= LI_TEMPLATE_OTHER_SERVICES;
    if (endpoints_find(o, "s3"))
        options.template_flags |= LI_TEMPLATE_VALID_BUCKET_NAMES;
    if (endpoints_is_emulator(o, endpoints_find(o, "states")))
        options.template_flags |= LI_PRIVATE_TEMPLATE_STATE_MACHINES;
    if (!o->emulator && !o->has_aws_credentials)
        options.template_flags |= LI_PRIVATE_TEMPLATE_NO_EMULATOR;
    if (o->keeps_going)
        options.template_flags |= LI_PRIVATE_TEMPLATE_KEEP_GOING;
    if (o->keeps_going && endpoints_find(o, "dynamodb"))
        options.template_flags |= LI_PRIVATE_TEMPLATE_VALID_TABLE_NAMES;
    if (o->no_authorizers)
        options.template_flags |= LI_PRIVATE_TEMPLATE_OPEN_ENGINE;
    options.flags = LI_PROJECT_COMMAND_LINE | flags;
    if (proj && endpoints_find(o, "ssm")) {
        input.find_parameter = ssm_values_find;
        proj->lacks_ssm_values = 0;
    }
    if (proj)
        deployed_names_pass(proj, &input);
    status = li_private_project_read(&input, &options, p, err);
    free((void *)parameters);
    return status;
}

/* A reload that the engine refuses must not change the emulator's resources. */
static int passes_trial(project *proj, li_project *p)
{
    li_project *old = proj->templates;
    int is_passed;

    if (!proj->context->current)
        return 1;
    proj->templates = p;
    is_passed = template_try_alone(proj, proj->context->current) == 0;
    proj->templates = old;
    return is_passed;
}

/* Has the emulator create the skipped resources of *p. Each read gives the next resources the IDs of those that they
 * refer to. LI_E_STATE: a trial has printed its errors. */
static li_status create_skipped(project *proj, const char *endpoint, li_project **p, li_error *err)
{
    enum { READS_MAX = 30 };
    const server_options *o = &proj->context->options;

    skipped_begin();
    if (!skipped_list(proj, *p))
        return LI_OK;
    if (!passes_trial(proj, *p))
        return LI_E_STATE;
    for (int n_reads = 0; n_reads < READS_MAX && skipped_create(proj); n_reads++) {
        li_project_free(*p);
        if (read_with_options(o, proj, endpoint, 0, p, err) != LI_OK) {
            skipped_discard(err->text);
            li_project_free(*p);
            return read_with_options(o, proj, endpoint, 0, p, err);
        }
        skipped_list(proj, *p);
    }
    return LI_OK;
}

/* Prints the problems, and returns NULL if there are errors. Only a read for a deployment has an endpoint. */
static li_project *read_project(project *proj, const char *endpoint, uint32_t flags)
{
    const server_context *context = proj->context;
    const server_options *o = &context->options;
    li_error err = LI_ERROR_INIT;
    li_project *p;
    li_status status;

    if (!(flags & LI_PROJECT_CONFIG_ONLY) && deployed_names_load(proj) != 0)
        return NULL;
    status = read_with_options(o, proj, endpoint, flags, &p, &err);
    if (status == LI_OK && endpoint)
        status = create_skipped(proj, endpoint, &p, &err);
    if (!p)
        warnings_add_error(proj, err.text);
    if (status == LI_OK && flags & LI_PROJECT_CONFIG_ONLY) /* the next read prints the warnings */
        return p;
    if (!(flags & LI_PROJECT_CONFIG_ONLY))
        identity_warn_of_config(proj, p);
    if (warnings_print_problems(proj, p) == 0 && status == LI_OK)
        return p;
    li_project_free(p);
    return NULL;
}

li_project *template_read_config(project *proj)
{
    return read_project(proj, NULL, LI_PROJECT_CONFIG_ONLY);
}

li_project *template_read_quietly(const server_options *o)
{
    li_project *p;

    if (read_with_options(o, NULL, NULL, 0, &p, NULL) == LI_OK)
        return p;
    li_project_free(p);
    return NULL;
}

const char *template_name_any(const server_options *o)
{
    return o->n_templates > 1 ? "a template" : o->template;
}

const char *template_label(const server_options *o)
{
    return o->n_templates > 1 ? "templates" : o->template;
}

int template_is_missing(const server_options *o)
{
    const char *folder;
    li_project *p;
    size_t i = 0;

    read_with_options(o, NULL, NULL, LI_PROJECT_CONFIG_ONLY, &p, NULL);
    while ((folder = li_private_project_get_root(p, i, NULL)) != NULL && folder[0])
        i++;
    li_project_free(p);
    return folder != NULL;
}

static void print_text(const char *name, const char *text)
{
    const unsigned char *c;

    printf(",\"%s\":\"", name);
    for (c = (const unsigned char *)text; *c; c++)
        if (*c == '"' || *c == '\\')
            printf("\\%c", *c);
        else if (*c < 0x20)
            printf("\\u%04x", *c);
        else
            putchar(*c);
    putchar('"');
}

/* `lambdainvoke dev` reads a dry run of its own, and needs the real paths and names. */
static void print_json(const li_project *p, const char *before, const char *json)
{
    char *shown = getenv("_LAMBDAINVOKE_UNMASKED") ? strdup(json) : li_private_project_mask(p, json, 1);

    if (!shown)
        log_line(LI_LOG_ERROR, "out of memory: the dry run is incomplete");
    printf("%s%s", before, shown ? shown : "null");
    free(shown);
}

/* The number of calls tells `lambdainvoke dev` which of the printed calls belong to this template. */
static void print_for_launcher(const li_project *p, size_t index)
{
    const li_template *template = li_project_get_template(p, index);
    size_t n_calls = 0;

    while (li_template_get_call(template, n_calls))
        n_calls++;
    print_json(p, "{\"Permissions\":", li_private_template_get_facts(template));
    print_text("File", li_project_get_path(p, index));
    printf(",\"EmptyParameters\":%s", li_private_template_get_empty_parameters(template));
    printf(",\"Calls\":%zu}\n", n_calls);
}

/* A dry run builds nothing, and shows the code that the template names. */
static void warn_of_build_options(project *proj)
{
    const server_options *o = &proj->context->options;

    if (o->n_builds > 0)
        warnings_add(proj, "%s" NOT_IN_DRY_RUN, o->is_rebuild[0] ? "--rebuild" : "--build");
    if (o->from_source)
        warnings_add(proj, "--from-source" NOT_IN_DRY_RUN);
    if (o->n_esbuild_options > 0)
        warnings_add(proj, "--esbuild" NOT_IN_DRY_RUN);
}

/* A start warns of these resources when it cannot create them, but a dry run creates nothing. */
static void warn_of_skipped(project *proj)
{
    const server_options *o = &proj->context->options;
    lii_diagnostic problem = {
        .kind = LII_DIAGNOSTIC_ADVICE,
        .code = LII_PROBLEM_NEEDS_EMULATOR,
        .subject = "cloudformation",
        .file = template_label(o),
        .effect = "only an emulator creates such a resource, so functions may get IDs that do not exist",
        .remedy = "start again with `lambdainvoke dev`, or run ministack and pass --emulator URL"
    };
    lii_skipped *listed;

    if (endpoints_find(o, problem.subject))
        return;
    if (li_private_project_take_skipped(proj->templates, &listed) != LI_OK) {
        warnings_add(proj, "out of memory: a resource that needs an emulator may have no warning");
        return;
    }
    for (const lii_skipped *node = listed; node; node = node->next) {
        problem.resource = node->logical_id;
        if (node->kind == LII_SKIPPED_RESOURCE)
            warnings_report(proj, &problem);
    }
    lii_skipped_free(listed);
}

int template_print(project *proj, generation *stored)
{
    const li_template_call *call;
    call_cursor at = { 0, 0 };
    li_project *p;
    int is_refused;

    warn_of_build_options(proj);
    p = read_project(proj, NULL, 0);
    if (!p)
        return 1;
    proj->templates = p;
    warn_of_skipped(proj);
    is_refused = template_try(proj, stored) != 0;
    while ((call = template_next(p, &at)) != NULL) {
        printf("{\"Call\":\"%s\"", call->name);
        print_text("LogicalId", call->logical_id);
        printf(",\"Line\":%u", call->line);
        if (call->type)
            print_text("Type", call->type);
        if (call->reason)
            print_text("Reason", call->reason);
        if (call->input)
            print_json(p, ",\"Input\":", call->input);
        if (call->code)
            print_json(p, ",\"Code\":", call->code);
        if (proj->context->options.keeps_going && li_private_call_is_literal(call))
            printf(",\"IsLiteral\":true");
        puts("}");
    }
    for (size_t i = 0; proj->context->options.keeps_going && li_project_get_template(p, i); i++)
        print_for_launcher(p, i);
    li_project_free(p);
    if (fflush(stdout) != 0 || is_refused)
        return 1;
    warnings_end_start(proj);
    if (proj->would_refuse_code)
        warnings_add(proj, "a start would fail, because code is missing. Pass --keep-going to run the other functions, "
                           "or --strict to make this dry run fail too");
    return 0;
}

/* --code for what is not there would be without effect. */
static void check_codes(project *proj, const li_project *p)
{
    int i;

    for (i = 0; i < proj->context->options.n_codes; i++) {
        const char *given = proj->context->options.codes[i];
        size_t len = strcspn(given, "=");

        if (!template_find_id(p, given))
            warnings_add(proj, "--code %s: the template has no resource \"%.*s\"", given, (int)len, given);
    }
}

/* Returns 0, or -1. A WebSocket API gets no listener if this build does not support it. */
static int open_api_port(project *proj, api_port *port, int is_socket)
{
    if (port->fd >= 0 || (is_socket && websocket_missing()))
        return 0;
    return api_port_listen(proj->http, port);
}

int template_open_ports(project *proj, const li_project *p)
{
    const li_template_call *call;
    call_cursor at = { 0, 0 };
    int is_right = 1;

    api_ports_want_none(proj->http);
    while ((call = template_next(p, &at)) != NULL) {
        cJSON *input;
        api_port *port = NULL;
        int is_socket;

        if (strcmp(call->name, "CreateApi") != 0)
            continue;
        input = cJSON_Parse(call->input);
        if (input)
            port =
                api_ports_want(proj->http, member_text(input, "ApiId"), call->logical_id, member_text(input, "Stage"));
        is_socket = strcmp(member_text(input, "Kind"), "apigw-ws") == 0;
        if (!port || open_api_port(proj, port, is_socket) != 0)
            is_right = 0;
        if (port && is_socket) {
            proj->runtimes->ca_bundle = management_open(proj->websockets);
            if (proj->runtimes->ca_bundle)
                proj->runtimes->connections_host = management_get_host(proj->websockets);
        }
        cJSON_Delete(input);
    }
    return is_right ? 0 : -1;
}

void template_update_ports(project *proj)
{
    const li_template_call *call;
    call_cursor at = { 0, 0 };

    while ((call = template_next(proj->templates, &at)) != NULL) {
        cJSON *input = strcmp(call->name, "CreateApi") == 0 ? cJSON_Parse(call->input) : NULL;
        api_port *port = input ? api_ports_find(proj->http, member_text(input, "ApiId")) : NULL;

        if (port) {
            api_port_set_stage(port, member_text(input, "Stage"));
            pthread_mutex_lock(&proj->http->lock);
            snprintf(port->route_selection, sizeof port->route_selection, "%s",
                     member_text(input, "RouteSelectionExpression"));
            pthread_mutex_unlock(&proj->http->lock);
        }
        cJSON_Delete(input);
    }
}

int template_load(project *proj)
{
    char endpoint[400];
    li_project *p;
    const char *queues;

    snprintf(endpoint, sizeof endpoint, "%s", proj->context->is_shared ? CLUSTER_URL : proj->context->url);
    queues = endpoints_find(&proj->context->options, "sqs");
    if (queues && strncmp(queues, "http://", 7) == 0) /* a queue's URL leads to where SQS is answered */
        snprintf(endpoint, sizeof endpoint, "//%.*s", (int)strcspn(queues + 7, "/"), queues + 7);
    note_use_of_services(proj->context);
    p = read_project(proj, strstr(endpoint, "//") + 2, 0);
    if (!p && !proj->templates) /* warnings may have followed the errors */
        log_line(LI_LOG_ERROR, "%s has errors, so the server did not start",
                 template_name_any(&proj->context->options));
    if (!p || template_open_ports(proj, p) != 0) {
        li_project_free(p);
        return -1;
    }
    check_codes(proj, p);
    skipped_end(proj);
    proj->templates = p;
    return 0;
}

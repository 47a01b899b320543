/* trial.c - applies the templates to a temporary engine before they are deployed, so that a template that is refused
 * changes nothing. That engine never starts. generation.c, reload.c and --dry-run call it.
 *
 * The trial shows that the templates are valid by themselves. The running engine may also have resources that were
 * created through the API. These are then added to the temporary one, which refuses them if they conflict. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/private.h"
#include "server/project/warnings.h"

#define ANY_FUNCTION "lambdainvoke-trial"

typedef struct trial {
    project *proj;
    generation g;
    li_engine *running; /* NULL: there is none */
    lii_table owned;    /* what the running stack has created: a call's name, a space, and a function's name or an ID */
    size_t n_errors;
} trial;

/* ---- the temporary engine */

static void copy_setting(void *engine, const li_config_row *row)
{
    li_config_set(engine, row->name, row->value, NULL);
}

/* A template may name a queue that a client has created, for example as a dead-letter queue. */
static void copy_queue(void *engine, li_local_queue *queue, const char *name)
{
    li_local_queue_options options = LI_LOCAL_QUEUE_OPTIONS_INIT;

    options.name = li_z(name);
    options.is_fifo = strstr(name, ".fifo") != NULL;
    options.visibility_timeout_ms = li_local_queue_get_visibility_timeout_ms(queue);
    li_local_queue_new(engine, &options, NULL, NULL);
}

static int32_t never_init(void *self, li_init *init, void **environment)
{
    (void)self;
    (void)init;
    (void)environment;
    return LI_FAILED;
}

static int32_t never_run(void *self, li_invocation *invocation, void *environment)
{
    (void)self;
    (void)invocation;
    (void)environment;
    return LI_FAILED;
}

static void never_retire(void *self, void *environment, int32_t reason)
{
    (void)self;
    (void)environment;
    (void)reason;
}

static const li_executor_ops no_processes = { .size = sizeof no_processes,
                                              .version = 1,
                                              .name = "trial",
                                              .init = never_init,
                                              .run = never_run,
                                              .retire = never_retire };

static li_status open_trial(trial *t, li_error *err)
{
    const server_options *o = &t->proj->context->options;
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    generation *g = &t->g;
    li_status status;

    options.account = li_z(o->account);
    options.region = li_z(o->region);
    status = li_engine_new(&g->engine, &options, err);
    if (status == LI_OK)
        status = li_services_add(g->engine, err);
    if (status == LI_OK)
        status = li_durable_add(g->engine, err);
    li_config_set(g->engine, "local_queues.auto", 1, NULL);
    if (status == LI_OK)
        status = settings_apply(o, g, err);
    if (status == LI_OK && t->running) {
        li_config_each(t->running, copy_setting, g->engine);
        li_local_queue_list(t->running, copy_queue, g->engine);
    }
    /* A function needs a runtime and a handler, unless a module runs it. */
    if (status == LI_OK && o->n_modules == 0)
        status = li_executor_register(g->engine, "proc", LI_Z, &(li_executor){ &no_processes, NULL }, err);
    if (status == LI_OK)
        status = li_api_new(g->engine, &(li_api_options)LI_API_OPTIONS_INIT, &g->api);
    if (status == LI_OK)
        status = li_stack_new(g->engine, g->api, NULL, &g->stack, err);
    return status;
}

static void close_trial(trial *t)
{
    lii_table_free_values(&t->owned);
    li_api_free(t->g.api);
    li_engine_free(t->g.engine);
    li_stack_free(t->g.stack);
}

/* ---- resources that were created through the API */

static void refuse(trial *t, const char *what, const char *name, const char *why)
{
    char text[1000];

    snprintf(text, sizeof text,
             "the template conflicts with the %s %s, which was created through the API: %s. Change the "
             "template, or delete that resource",
             what, name, why);
    warnings_add_error(t->proj, text);
    t->n_errors++;
}

static int is_owned(const trial *t, const char *call, const char *name)
{
    char key[300];

    snprintf(key, sizeof key, "%s %s", call, name);
    return lii_table_get(&t->owned, key, strlen(key)) != NULL;
}

/* If memory runs out, a resource counts as one of the API's, which can only make the trial stricter. */
static void note_owned(void *user, const li_stack_resource *resource)
{
    trial *t = user;
    cJSON *input = NULL;
    const char *name = resource->id;
    char qualified[250];
    char *key;

    if (strstr(resource->call, "Concurrency")) {
        input = cJSON_Parse(resource->input);
        snprintf(qualified, sizeof qualified, "%s:%s", member_text(input, "FunctionName"),
                 member_text(input, "Qualifier"));
        name = qualified;
    } else if (strcmp(resource->call, "CreateEventSourceMapping") != 0) {
        return;
    }
    if (!is_owned(t, resource->call, name) && asprintf(&key, "%s %s", resource->call, name) >= 0) {
        if (lii_table_put(&t->owned, key, strlen(key), key, NULL) != LI_OK)
            free(key);
    }
    cJSON_Delete(input);
}

static li_status add_function(const trial *t, const char *name, li_error *err)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z(name);
    return li_function_create(t->g.engine, &spec, NULL, err);
}

/* The provisioned concurrency of one function that the stack has not created, and that the template does not set. */
typedef struct provisioned_sum {
    const trial *trial;
    const char *function;
    uint64_t n;
} provisioned_sum;

static void add_provisioned(provisioned_sum *sum, const char *qualifier)
{
    li_provisioned_info info = { .size = sizeof info };
    const trial *t = sum->trial;
    char name[250];

    snprintf(name, sizeof name, "%s:%s", sum->function, qualifier);
    if (is_owned(t, "PutProvisionedConcurrencyConfig", name))
        return;
    if (!isdigit((unsigned char)qualifier[0]) &&
        li_provisioned_get(t->g.engine, sum->function, LI_Z, qualifier, LI_Z, &info, NULL) == LI_OK)
        return;
    if (li_provisioned_get(t->running, sum->function, LI_Z, qualifier, LI_Z, &info, NULL) == LI_OK)
        sum->n += info.requested;
}

static void add_of_version(void *sum, const li_function_info *version)
{
    add_provisioned(sum, version->full_version);
}

static void add_of_alias(void *sum, const li_alias_info *alias)
{
    add_provisioned(sum, alias->name);
}

/* Gives the function a new version with this provisioned concurrency. */
static void provision(const trial *t, const char *function, uint64_t n, li_error *err)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_function_info version = { .size = sizeof version };

    spec.name = li_z(function);
    li_function_update(t->g.engine, &spec, LI_FUNCTION_SET_DESCRIPTION, NULL);
    if (li_version_publish(t->g.engine, function, LI_Z, NULL, &version, NULL) == LI_OK)
        li_provisioned_put(t->g.engine, function, LI_Z, version.full_version, LI_Z, n, NULL, err);
}

/* The template's own reserved concurrency replaces that of the same function. */
static void check_concurrency(void *user, const li_function_info *running)
{
    li_function_info wanted = { .size = sizeof wanted, .reserved_concurrency = LI_UNRESERVED };
    provisioned_sum provisioned = { user, running->name, 0 };
    li_error err = LI_ERROR_INIT;
    trial *t = user;
    char name[sizeof running->name + 1];
    int is_reserved;

    snprintf(name, sizeof name, "%s:", running->name);
    is_reserved = running->reserved_concurrency >= 0 && !is_owned(t, "PutFunctionConcurrency", name);
    li_version_each(t->running, running->name, LI_Z, 0, SIZE_MAX, add_of_version, &provisioned, NULL);
    li_alias_each(t->running, running->name, LI_Z, add_of_alias, &provisioned, NULL);
    if (!is_reserved && provisioned.n == 0)
        return;
    if (li_function_describe(t->g.engine, running->name, LI_Z, NULL, 0, &wanted, NULL) != LI_OK)
        add_function(t, running->name, NULL);
    if (is_reserved && wanted.reserved_concurrency < 0)
        li_function_set_concurrency(t->g.engine, running->name, LI_Z, running->reserved_concurrency, &err);
    if (err.status == LI_OK && provisioned.n > 0)
        provision(t, running->name, provisioned.n, &err);
    if (err.status != LI_OK)
        refuse(t, "concurrency setting of", running->name, err.text);
}

/* A Kinesis stream cannot have the name of a local Kafka topic. The trial has topics too, for its mappings. */
static void check_topic(void *user, const li_local_stream_info *info)
{
    li_local_stream_info wanted = { .size = sizeof wanted };
    li_local_stream *stream;
    trial *t = user;

    if (!info->is_log || li_local_stream_get(t->g.engine, info->name, LI_Z, &stream) != LI_OK)
        return;
    if (li_local_stream_describe(stream, &wanted) == LI_OK && !wanted.is_log)
        refuse(t, "Kafka topic", info->name, "a stream has the same name");
}

static void check_trigger(void *user, const li_trigger_info *info)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;
    li_error err = LI_ERROR_INIT;
    trial *t = user;
    li_status status;

    if (lii_is_template_trigger(info->id))
        return;
    spec.id = li_z(info->id);
    spec.kind = li_z(info->kind);
    spec.function = li_z(info->function[0] ? ANY_FUNCTION : "");
    spec.options = (li_slice){ info->options, info->options_len };
    status = li_trigger_add(t->g.engine, &spec, NULL, &err);
    if (status == LI_E_CONFLICT || status == LI_E_FULL || err.detail == LI_DETAIL_TRIGGER_OVERLAP)
        refuse(t, "trigger", info->id, err.text);
}

/* A function's timeout must not be raised above the visibility timeout of a queue that it reads. */
static void check_mapping(void *user, const li_mapping_info *info)
{
    li_function_info wanted = { .size = sizeof wanted };
    li_function_info running = { .size = sizeof running };
    const char *name = strrchr(info->source_arn, ':');
    trial *t = user;
    li_local_queue *queue;
    char why[300];

    if (!strstr(info->source_arn, ":sqs:") || is_owned(t, "CreateEventSourceMapping", info->uuid))
        return;
    if (li_function_describe(t->g.engine, info->function, LI_Z, NULL, 0, &wanted, NULL) != LI_OK)
        return;
    li_function_describe(t->running, info->function, LI_Z, NULL, 0, &running, NULL);
    if (strcmp(running.version, "$LATEST") != 0 || wanted.timeout_ms <= running.timeout_ms)
        return;
    if (li_local_queue_find(t->g.engine, name + 1, LI_Z, &queue) != LI_OK)
        return;
    snprintf(why, sizeof why, "the timeout of %s, %u seconds, would exceed the visibility timeout of the queue %.80s",
             wanted.name, (unsigned)(wanted.timeout_ms / 1000), name + 1);
    if (wanted.timeout_ms > li_local_queue_get_visibility_timeout_ms(queue))
        refuse(t, "event source mapping", info->uuid, why);
}

static li_status check_conflicts(trial *t, const li_stack *stack)
{
    li_status status = li_stack_each(stack, note_owned, t);

    if (status != LI_OK)
        return status;
    li_mapping_each(t->running, check_mapping, t);
    li_function_each(t->running, NULL, 0, SIZE_MAX, check_concurrency, t);
    li_local_stream_each(t->running, check_topic, t);
    add_function(t, ANY_FUNCTION, NULL);
    li_trigger_each(t->running, NULL, 0, check_trigger, t);
    return t->n_errors > 0 ? LI_E_INVALID : LI_OK;
}

/* ---- the trial */

static li_status run_trial(project *proj, const generation *running, deploy_mode mode)
{
    const server_options *o = &proj->context->options;
    trial t = { .proj = proj, .running = running ? running->engine : NULL };
    li_error err = LI_ERROR_INIT;
    const li_part *parts[8];
    li_status status;

    lii_table_init(&t.owned, &lii_malloc_allocator);
    status = open_trial(&t, &err);
    if (status == LI_OK && mode == DEPLOY_TRIAL_WITH_SERVICES)
        status = endpoints_connect(o, t.g.engine, parts, parts_list(o, parts), &err);
    if (status != LI_OK)
        warnings_add_error(proj, err.text[0] ? err.text : li_strerror(status));
    if (status == LI_OK && running)
        li_private_stack_set_original(t.g.stack, running->stack);
    proj->tried_against = running;
    if (status == LI_OK)
        status = deploy_to(proj, &t.g, mode, &err);
    proj->tried_against = NULL;
    if (status == LI_OK && running && mode == DEPLOY_TRIAL)
        status = check_conflicts(&t, running->stack);
    if (status == LI_E_NOMEM)
        warnings_add_error(proj, "out of memory");
    close_trial(&t);
    return status;
}

int template_try_alone(project *proj, generation *running)
{
    li_error err = LI_ERROR_INIT;
    li_status status = running ? record_load(proj, running, &err) : LI_OK;

    if (status != LI_OK) {
        warnings_add_error(proj, err.text);
        return -1;
    }
    return run_trial(proj, running, DEPLOY_TRIAL) == LI_OK ? 0 : -1;
}

/* With --strict, a warning about another service also refuses the template, and only that service can tell. */
int template_try(project *proj, generation *running)
{
    const server_options *o = &proj->context->options;

    if (template_try_alone(proj, running) != 0)
        return -1;
    if (!o->is_strict || o->n_endpoints == 0 || o->dry_run)
        return 0;
    return run_trial(proj, running, DEPLOY_TRIAL_WITH_SERVICES) == LI_OK ? 0 : -1;
}

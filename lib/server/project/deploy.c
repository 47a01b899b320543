/* deploy.c - applies the project to an engine with li_project_apply, and provides its callbacks, except for those of
 * deploy_code.c. record.c stores the result. generation.c, trial.c and reload/ call it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/private.h"
#include "server/common/cluster_url.h"
#include "server/common/files.h"
#include "server/project/deploy.h"
#include "server/project/deployed_names.h"
#include "server/project/old_sdk.h"
#include "server/project/problems.h"
#include "server/project/warnings.h"
#include "server/runtime/debug.h"

static void note_success(void *is_found, const li_api_response *response)
{
    *(int *)is_found = response->status == 200;
}

/* The engine of a trial lacks the layers that clients have published. */
static int32_t has_layer(void *user, const char *arn)
{
    const project *proj = ((deployment *)user)->proj;
    li_api_request asked = { .size = sizeof asked, .flags = LI_API_OF_HOST, .method = li_z("GET") };
    char target[400];
    int is_found = 0;

    if (layer_given(&proj->context->options, arn))
        return 1;
    if (!proj->tried_against)
        return 0;
    snprintf(target, sizeof target, "/2018-10-31/layers?find=LayerVersion&Arn=%.300s", arn);
    asked.target = li_z(target);
    li_api_handle(proj->tried_against->api, &asked, note_success, &is_found);
    return is_found;
}

static const char *find_api_url(void *user, const char *api)
{
    const api_port *port = api_ports_find(((deployment *)user)->proj->http, api);

    if (port && port->port)
        return port->address;
    return NULL;
}

/* Whether the warnings of this apply refuse the template. Those of a trial without the other services can be wrong. */
static int is_strict(const deployment *d)
{
    const server_options *o = &d->proj->context->options;

    if (d->mode == DEPLOY_TRIED || d->mode == DEPLOY_CODE || (d->mode == DEPLOY_TRIAL && o->n_endpoints > 0))
        return 0;
    return o->is_strict;
}

/* The library passes on only the text of the code callback's error. */
static void explain_refused_code(const deployment *d, lii_diagnostic *error)
{
    error->code = d->problem.code;
    error->subject = d->problem.subject;
    error->remedy = d->problem.remedy;
    if (!d->proj->context->options.is_strict && !d->proj->context->is_shared)
        error->remedy =
            "Build the code, pass --build COMMAND or --code LOGICAL_ID=PATH, or run the other functions with --keep-going";
}

static void report(void *user, const lii_diagnostic *given)
{
    deployment *d = user;
    const server_options *o = &d->proj->context->options;
    lii_diagnostic problem = *given;
    int is_harmless = given->kind == LII_DIAGNOSTIC_DENIAL && o->permissions < PERMISSIONS_ENFORCE;
    int is_refusing = is_strict(d) && !is_harmless;
    int is_only_apply = o->dry_run && o->n_endpoints == 0;
    int is_for_the_real_apply = d->mode >= DEPLOY_TRIAL && !is_refusing && !is_only_apply;

    if (given->kind == LII_DIAGNOSTIC_BLOCKING && !is_refusing && deploy_is_checking(d)) {
        warnings_report_lasting(d->proj, given);
        return;
    }
    if (given->kind == LII_DIAGNOSTIC_ERROR && d->refused_id && given->resource == d->refused_id)
        explain_refused_code(d, &problem);
    if (is_for_the_real_apply && given->kind != LII_DIAGNOSTIC_ERROR)
        return;
    if (given->kind == LII_DIAGNOSTIC_NOTICE) {
        char text[LII_DIAGNOSTIC_SIZE];

        puts(lii_diagnostic_format(given, text));
        return;
    }
    if (is_refusing && given->kind != LII_DIAGNOSTIC_ERROR) {
        d->n_warnings++;
        problem.kind = LII_DIAGNOSTIC_ERROR;
    }
    if (!problem.resource) /* it was removed from the templates */
        problem.file = template_label(o);
    warnings_report(d->proj, &problem);
}

static li_status call_service(void *user, const char *service, const char *operation, const char *input,
                              const li_writer *output, li_error *err)
{
    if (strcmp(operation, "SendMessage") != 0) /* that one comes from another thread, after the apply */
        deploy_end_sending(user);
    return services_call(((deployment *)user)->proj, service, operation, input, output, err);
}

/* A trial only asks which services have an endpoint. */
static li_status pretend_service(void *user, const char *service, const char *operation, const char *input,
                                 const li_writer *output, li_error *err)
{
    (void)operation;
    (void)input;
    (void)err;
    if (!endpoints_find(&((deployment *)user)->proj->context->options, service))
        return LI_E_NOTSUP;
    return output->write(output->self, "{}", 2);
}

static li_status save_plan(void *user, const li_stack *stack, li_error *err)
{
    deployment *d = user;
    li_status status = record_save(d->proj, d->generation, err);

    (void)stack;
    d->is_unsaved = status != LI_OK && !d->has_begun;
    d->has_begun = 1;
    return status;
}

static li_apply_options choose_options(deployment *d)
{
    const server_context *context = d->proj->context;
    li_apply_options options = LI_APPLY_OPTIONS_INIT;

    if (context->is_shared)
        options.url = CLUSTER_URL;
    else if (context->url[0]) /* --dry-run has none */
        options.url = context->url;
    options.code = deploy_begin_sending;
    options.deployed = deploy_allow_code;
    options.api_url = context->is_shared ? NULL : find_api_url;
    if (context->options.n_endpoints > 0)
        options.service = d->mode == DEPLOY_TRIAL ? pretend_service : call_service;
    options.has_layer = has_layer;
    options.connections_host = d->proj->runtimes->connections_host ? CONNECTIONS_HOST : NULL;
    if (d->mode < DEPLOY_TRIAL && (context->is_shared || context->options.data))
        options.save = save_plan;
    options.user = d;
    options.flags = LI_APPLY_ONLY_STACK;
    if (d->mode < DEPLOY_TRIAL)
        options.flags |= LI_PRIVATE_APPLY_KEEP_CHANGES;
    if (!context->options.allow_code)
        options.flags |= LI_PRIVATE_APPLY_RESTORE_CODE;
    if (context->options.permissions == PERMISSIONS_ENFORCE)
        options.flags |= LI_APPLY_ENFORCE_PERMISSIONS;
    if (context->options.permissions == PERMISSIONS_ENFORCE_ALL)
        options.flags |= LI_APPLY_ENFORCE_ALL_PERMISSIONS;
    if (context->options.permissions == PERMISSIONS_OFF)
        options.flags |= LI_APPLY_NO_PERMISSIONS;
    if (context->options.keeps_going)
        options.flags |= LI_PRIVATE_APPLY_KEEP_GOING;
    if (d->proj->is_recreating)
        options.flags |= LI_APPLY_RECREATE;
    if (d->mode == DEPLOY_CODE && d->proj->is_complete)
        options.flags |= LI_PRIVATE_APPLY_CODE_ONLY;
    if (context->is_shared)
        options.flags |= LI_PRIVATE_APPLY_CLUSTER;
    return options;
}

li_status deploy_to(project *proj, generation *g, deploy_mode mode, li_error *err)
{
    static deployment state; /* the stack may call call_service later */
    deployment *d = &state;
    li_apply_options options;
    li_status status;

    d->proj = proj;
    d->generation = g;
    d->mode = mode;
    d->begun_ns = file_now_ns();
    d->has_begun = 0;
    d->is_unsaved = 0;
    d->n_warnings = 0;
    d->refused_id = NULL;
    lii_zip_init(&d->package, &lii_malloc_allocator);
    d->packed[0] = '\0';
    lii_table_init(&d->checked_code, &lii_malloc_allocator);
    options = choose_options(d);
    li_private_project_listen(proj->templates, report, d);
    if (deploy_is_checking(d))
        problems_begin(proj);
    status = li_project_apply(proj->templates, g->stack, &options, err);
    deploy_end_sending(d);
    if (deploy_is_checking(d))
        problems_publish(proj);
    warnings_end_deployment(proj, mode, status);
    lii_table_free_values(&d->checked_code);
    if (status == LI_OK && is_strict(d) && d->n_warnings > 0)
        status = LI_E_INVALID;
    if (status == LI_E_INVALID && d->is_unsaved) {
        snprintf(err->text, sizeof err->text, "the deployment cannot be recorded, so nothing was changed");
        status = LI_E_IO;
    }
    free(d->zip);
    d->zip = NULL;
    lii_zip_fini(&d->package);
    return status;
}

/* The plan was saved before the resources were created, so nothing is lost if this fails. */
static void save_result(const project *proj, const generation *g)
{
    li_error err = LI_ERROR_INIT;

    if (record_save(proj, g, &err) != LI_OK)
        log_line(LI_LOG_WARN, "%s; the next start will deploy these changes again", err.text);
}

/* Code that was edited while the server was down is deployed like a save, so that aliases get a version that has it. */
static li_status deploy_outdated(project *proj, generation *g, li_error *err)
{
    li_status status = LI_OK;

    lii_intern_init(&proj->outdated, &lii_malloc_allocator);
    versions_find_outdated(proj->runtimes, g->engine, &proj->outdated);
    if (proj->outdated.table.count > 0) {
        proj->is_complete = 1;
        status = deploy_to(proj, g, DEPLOY_CODE, err);
    }
    lii_intern_fini(&proj->outdated);
    return status;
}

/* The other servers of a cluster may have applied a template since this one did. */
li_status template_apply(project *proj, generation *g, deploy_mode mode, li_error *err)
{
    li_status status;

    if (!proj->templates)
        return LI_OK;
    if (mode != DEPLOY_CODE)
        proj->is_complete = 0;
    note_use_of_services(proj->context);
    status = li_settings_lock(g->engine, err);
    if (status != LI_OK)
        return status;
    status = deployed_names_begin(proj, g, err);
    if (status == LI_OK)
        status = record_load(proj, g, err);
    if (status == LI_OK) {
        if (proj->context->is_shared)
            proj->runtimes->code_epoch++;
        versions_begin_deployment(proj->runtimes);
        status = deploy_to(proj, g, mode, err);
        if (status == LI_OK && proj->context->options.data && !proj->context->current)
            status = deploy_outdated(proj, g, err);
        if (status != LI_E_IO)
            save_result(proj, g);
    }
    if (status == LI_OK)
        deployed_names_end(proj, g);
    li_settings_unlock(g->engine);
    proj->is_complete = status == LI_OK;
    if (status == LI_OK)
        template_update_ports(proj);
    proxies_update();
    debug_update(proj->runtimes, g->engine);
    return status;
}

li_project *template_read_again(project *proj, generation *running)
{
    li_project *old = proj->templates;
    li_project *fresh = NULL;

    if (template_load(proj) == 0)
        fresh = proj->templates;
    if (fresh && template_try(proj, running) != 0) {
        li_project_free(fresh);
        fresh = NULL;
        template_open_ports(proj, old);
    }
    proj->templates = old;
    if (!fresh)
        fprintf(stderr, "%s: reload failed; the previous version keeps running\n",
                template_label(&proj->context->options));
    return fresh;
}

int template_replace(project *proj, generation *running)
{
    li_project *fresh = template_read_again(proj, running);

    if (!fresh)
        return -1;
    li_project_free(proj->templates);
    proj->templates = fresh;
    if (proj->prepare_again)
        proj->prepare_again(proj->prepare_user);
    return 0;
}

void template_recreate(project *proj)
{
    deploy_mode mode = DEPLOY_CODE;
    li_error err = LI_ERROR_INIT;

    if (proj->lacks_ssm_values && template_replace(proj, proj->context->current) == 0)
        mode = DEPLOY_TRIED;
    proj->is_recreating = 1;
    template_apply(proj, proj->context->current, mode, &err);
    proj->is_recreating = 0;
}

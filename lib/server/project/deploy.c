/* deploy.c - applies the project to an engine with li_project_apply, and provides its callbacks. record.c stores the
 * result. generation.c, trial.c and reload/ call it.
 *
 * The API requires a package for each function, so a folder gets a small zip that only names it, and the hash of that
 * zip leads back to the folder. This lets the server run the template's code without --allow-code. In a cluster the
 * package has the folder's files instead (pack.c), because other servers may have to run it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/private.h"
#include "server/common/cluster_url.h"
#include "server/project/deployed_names.h"
#include "server/project/old_sdk.h"
#include "server/project/project.h"
#include "server/project/warnings.h"
#include "server/runtime/debug.h"

/* The state of one apply. */
typedef struct deployment {
    project *proj;
    generation *generation;
    deploy_mode mode;
    int is_sending; /* it holds runtimes.deploy_lock */
    int has_begun;  /* the plan has been saved, so the engine may have changed */
    int is_unsaved; /* the plan could not be saved, before any change */
    size_t n_warnings;
    lii_table checked_code;          /* for old_sdk_check */
    li_project_code location;        /* of the function or layer that is being deployed */
    const char *subfolder;           /* as in local_code */
    int is_bundle;                   /* the same */
    int is_changed;                  /* as in prepared_code */
    char origin[DEPLOY_ORIGIN_SIZE]; /* the same */
    char version[DEPLOY_ORIGIN_SIZE + PATH_MAX];
    char description[PATH_MAX + 300];
    char *zip;
    lii_zip package;           /* in a cluster: of the last folder, which the next function often has as well */
    char packed[3 * PATH_MAX]; /* the paths of that folder; "": none */
    char hash[PACKAGE_HASH_SIZE];
} deployment;

void deploy_name_origin(const li_project_code *location, char origin[DEPLOY_ORIGIN_SIZE])
{
    snprintf(origin, DEPLOY_ORIGIN_SIZE, "%s%s %s", location->folder, location->zip, location->packages);
}

/* A text that identifies the code. Flipping `turn` gives another text for the same location. */
static void write_version(deployment *d, int turn)
{
    const li_project_code *code = &d->location;

    snprintf(d->version, sizeof d->version, PLACEHOLDER_TEXT "%s %s%s%s %llu.%llu\n", d->origin, code->missing,
             d->subfolder, turn ? " " : "", (unsigned long long)code->modified_ns / 1000000000,
             (unsigned long long)code->modified_ns % 1000000000);
}

/* A saved file must restart the function's processes, but a folder's package only names the folder. The function
 * therefore alternates between two versions, whose packages have different hashes. */
static void choose_version(deployment *d, const char *previous)
{
    int turn;

    write_version(d, 1);
    turn = strcmp(d->version, previous) == 0;
    if (d->is_changed)
        turn = !turn;
    write_version(d, turn);
}

/* The folder of /opt into which `sam build` would put the source of a layer, or "". A folder that has this subfolder
 * already is used as it is, unless `sam build` has built it. */
static const char *find_subfolder(const li_template_call *call, const li_project_code *location, int is_given)
{
    cJSON *code = strcmp(call->name, "PublishLayerVersion") == 0 ? cJSON_Parse(call->code) : NULL;
    const char *subfolder = "";
    char path[PATH_MAX + 20];

    if (strncmp(member_text(code, "BuildMethod"), "python", 6) == 0)
        subfolder = "python";
    if (strncmp(member_text(code, "BuildMethod"), "nodejs", 6) == 0)
        subfolder = "nodejs";
    cJSON_Delete(code);
    if (!subfolder[0] || !location->folder[0] || strstr(location->folder, "/.aws-sam/"))
        return "";
    snprintf(path, sizeof path, "%s/%s", location->folder, subfolder);
    if ((is_given || !location->packages[0]) && access(path, F_OK) == 0)
        return "";
    return subfolder;
}

const char *deploy_find_given_code(const project *proj, const char *id)
{
    const server_options *o = &proj->context->options;
    int i;

    for (i = o->n_codes - 1; i >= 0; i--)
        if (template_is_named(proj->templates, id, o->codes[i]))
            return strchr(o->codes[i], '=') + 1;
    return NULL;
}

static void name_debugged(const project *proj, const char *id, const char *name)
{
    const server_options *o = &proj->context->options;
    int i;

    for (i = 0; name[0] && i < o->n_debugged; i++)
        if (template_is_named(proj->templates, id, o->debugged[i]))
            debug_name_function(proj->runtimes, i, name);
}

/* Stacks may have equal logical IDs, but their functions have different names. */
size_t deploy_make_key(const li_template_call *call, char key[DEPLOY_KEY_SIZE])
{
    cJSON *input = cJSON_Parse(call->input);
    int len = snprintf(key, DEPLOY_KEY_SIZE, "%.255s %.140s %.140s", call->logical_id,
                       member_text(input, "FunctionName"), member_text(input, "LayerName"));

    cJSON_Delete(input);
    return (size_t)len;
}

uint64_t deploy_hash_call(const li_template_call *call)
{
    return call->code ? lii_hash(call->code, strlen(call->code)) : 0;
}

/* --code replaces the template's location, and code that --runtime knows how to start needs no build. */
li_status deploy_locate_code(project *proj, const li_template_call *call, const char *input, li_project_code *location,
                             li_error *err)
{
    const char *given = deploy_find_given_code(proj, call->logical_id);
    const li_project_code *found;
    li_status status = li_project_locate_code(proj->templates, call, input, given, &found, err);
    cJSON *members;

    if (status != LI_OK)
        return status;
    *location = *found;
    members = found->is_unbuilt ? cJSON_Parse(input) : NULL;
    if (members && command_given(&proj->context->options, member_text(members, "Runtime")))
        location->missing = "";
    cJSON_Delete(members);
    return LI_OK;
}

/* The project's files are not looked at for code that a build has prepared, because the next build may have failed. */
static li_status locate_code(deployment *d, const li_template_call *call, const char *input, li_error *err)
{
    char key[DEPLOY_KEY_SIZE];
    const prepared_code *prepared = lii_table_get(&d->proj->prepared, key, deploy_make_key(call, key));
    int is_given = deploy_find_given_code(d->proj, call->logical_id) != NULL;

    if (prepared && prepared->call_hash != deploy_hash_call(call))
        prepared = NULL;
    d->is_changed = prepared && prepared->is_changed;
    d->is_bundle = prepared && prepared->is_bundle;
    if (prepared && prepared->is_built) {
        d->location = prepared->location;
        snprintf(d->origin, sizeof d->origin, "%s", prepared->origin);
    } else {
        li_status status = deploy_locate_code(d->proj, call, input, &d->location, err);

        if (status != LI_OK)
            return status;
        deploy_name_origin(&d->location, d->origin);
    }
    d->subfolder = find_subfolder(call, &d->location, is_given);
    if (d->mode < DEPLOY_TRIAL && d->proj->context->options.n_debugged > 0) {
        cJSON *members = cJSON_Parse(input);

        name_debugged(d->proj, call->logical_id, member_text(members, "FunctionName"));
        cJSON_Delete(members);
    }
    return LI_OK;
}

static li_status read_zip(deployment *d, li_stack_code *code, li_error *err)
{
    const char *why;

    free(d->zip);
    code->zip.ptr = d->zip = lii_file_read_package(d->location.zip, &code->zip.len, &why);
    if (!d->zip)
        snprintf(err->text, sizeof err->text, "%.150s: %s", d->location.zip, why);
    if (!d->zip)
        return LI_E_IO;
    return LI_OK;
}

static li_status allow_key(const deployment *d, const char *key)
{
    const local_code code = { .folder = d->location.folder,
                              .packages = d->location.packages,
                              .missing = d->location.missing,
                              .path = d->location.path,
                              .subfolder = d->subfolder,
                              .is_bundle = d->is_bundle };

    if (local_code_add(d->proj->runtimes, key, &code) != 0)
        return LI_E_NOMEM;
    return LI_OK;
}

/* A published version may have either of the packages that only name the folder. In a cluster, release 0.2 has deployed
 * them. */
static li_status allow_placeholders(deployment *d)
{
    char hash[PACKAGE_HASH_SIZE];
    li_status status = LI_OK;
    lii_zip zip;
    int turn;

    for (turn = 0; turn < 2 && status == LI_OK; turn++) {
        write_version(d, turn);
        lii_zip_init(&zip, &lii_malloc_allocator);
        lii_zip_add(&zip, "README", (li_slice){ d->version, strlen(d->version) }, 0);
        status = lii_zip_end(&zip, "");
        if (status == LI_OK) {
            pack_hash((li_slice){ zip.out.data, zip.out.len }, hash);
            status = allow_key(d, hash);
        }
        lii_zip_fini(&zip);
    }
    return status;
}

/* In a cluster, the version of code is the hash of its package, because paths and times differ between machines. */
static li_status pack_code(deployment *d, li_stack_code *code, li_error *err)
{
    char paths[sizeof d->packed];
    li_status status = LI_OK;

    snprintf(paths, sizeof paths, "%s\n%s\n%s\n%s", d->location.path, d->location.folder, d->location.packages,
             d->subfolder);
    if (d->location.zip[0]) {
        d->packed[0] = '\0';
        status = read_zip(d, code, err);
        if (status == LI_OK)
            pack_hash(code->zip, d->hash);
    } else if (strcmp(paths, d->packed) != 0) {
        d->packed[0] = '\0';
        lii_zip_fini(&d->package);
        lii_zip_init(&d->package, &lii_malloc_allocator);
        status = pack_folder(d->proj, &d->location, d->subfolder, &d->package, err);
        if (status == LI_OK)
            status = allow_placeholders(d);
        if (status == LI_OK) {
            pack_hash((li_slice){ d->package.out.data, d->package.out.len }, d->hash);
            strcpy(d->packed, paths);
        }
    }
    if (status == LI_OK && d->packed[0])
        code->zip = (li_slice){ d->package.out.data, d->package.out.len };
    code->version = d->hash;
    return status;
}

static li_status find_code(deployment *d, const li_template_call *call, const char *input, li_stack_code *code,
                           li_error *err)
{
    const li_project_code *location = &d->location;
    li_status status = locate_code(d, call, input, err);
    const char *note;

    if (status != LI_OK)
        return status;
    note = location->missing[0] ? location->missing : location->note;
    if (note[0])
        snprintf(d->description, sizeof d->description, "%s (%s)", location->name, note);
    else
        snprintf(d->description, sizeof d->description, "%s", location->name);
    code->description = d->description;
    if (location->is_inline && d->mode < DEPLOY_CODE)
        old_sdk_check_inline(d->proj, call);
    if (location->is_inline)
        return LI_OK;
    if (d->proj->context->is_shared && d->mode < DEPLOY_TRIAL && !location->missing[0]) {
        status = pack_code(d, code, err);
        if (status == LI_OK || status == LI_E_NOMEM || location->zip[0])
            return status;
        log_line(LI_LOG_WARN,
                 "%s: the code is not stored in the database (%s), so each server needs its own copy at the same path",
                 call->logical_id, err->text);
    }
    if (d->mode < DEPLOY_TRIAL && location->folder[0] && allow_placeholders(d) != LI_OK)
        return LI_E_NOMEM;
    choose_version(d, code->previous);
    code->version = d->version;
    if (location->zip[0] && strcmp(code->version, code->previous) != 0)
        return read_zip(d, code, err);
    return LI_OK;
}

static void end_sending(deployment *d)
{
    if (d->is_sending)
        pthread_mutex_unlock(&d->proj->runtimes->deploy_lock);
    d->is_sending = 0;
}

/* A dry run is also used to check a template whose code is not built yet, or is not at hand. */
static li_status excuse_missing_code(deployment *d, const li_template_call *call, li_stack_code *code, li_error *err)
{
    const server_options *o = &d->proj->context->options;
    char text[sizeof err->text + 400];

    if (!o->dry_run || o->is_strict)
        return LI_E_NOT_FOUND;
    snprintf(text, sizeof text, "%.255s: %s; the server does not start without this code", call->logical_id, err->text);
    warnings_report(d->proj, &(li_project_problem){ .file = template_label(o), .text = text }, LII_WARNING_ORDINARY);
    code->version = "missing";
    return LI_OK;
}

static int is_attached(const server_options *o, const char *function)
{
    size_t len = strlen(function);
    int i;

    for (i = 0; i < o->n_attached; i++)
        if (strncmp(o->attached[i], function, len) == 0 && o->attached[i][len] == '=')
            return 1;
    return 0;
}

/* The usual name of an interpreter is looked for first, because that is quick. */
static int has_interpreter(const process_spec *of)
{
    char path[PATH_TEXT];

    if (strncmp(of->runtime, "python3", 7) == 0)
        return machine_find("python3", path) || command_find_python(of, path);
    if (strncmp(of->runtime, "nodejs", 6) == 0)
        return machine_find("node", path) || command_find_node(of, path);
    if (strncmp(of->runtime, "java", 4) == 0)
        return machine_find("java", path) || command_find_java(of, path);
    return 0;
}

/* why receives the error that an invocation would get. */
static int lacks_command(const deployment *d, const char *runtime, char *why, size_t size)
{
    const process_spec of = { .all = d->proj->runtimes,
                              .context = d->proj->context,
                              .runtime = runtime,
                              .handler = "",
                              .folder = d->location.folder,
                              .is_of_template = 1 };
    char **arguments;
    int is_missing;

    if (command_is_in_package(runtime) || command_given(&of.context->options, runtime) || has_interpreter(&of))
        return 0;
    is_missing = command_make_arguments(&of, &arguments, why, size) != 0;
    list_free(arguments);
    return is_missing;
}

/* Warns if the function lacks its code, or a command that starts its runtime. Reading the template has warned of a
 * container image. */
static void check_runnable(const deployment *d, const li_template_call *call, const char *input)
{
    const server_options *o = &d->proj->context->options;
    cJSON *members = cJSON_Parse(input);
    const char *runtime = member_text(members, "Runtime");
    const char *handler = member_text(members, "Handler");
    int is_c_handler = handler[0] == 'c' && handler[1] == ':';
    int needs_process = runtime[0] && !is_c_handler && !is_attached(o, member_text(members, "FunctionName"));
    char why[400];

    if (needs_process && d->location.missing[0])
        warnings_report_blocked(d->proj, call, d->location.missing);
    else if (needs_process && lacks_command(d, runtime, why, sizeof why))
        warnings_report_blocked(d->proj, call, why);
    cJSON_Delete(members);
}

/* A function can be invoked as soon as it has its new package, but the package's hash is known only afterwards. A
 * process that does not know the hash therefore waits for deploy_lock. */
static li_status begin_sending(void *user, const li_template_call *call, const char *input, li_stack_code *code,
                               li_error *err)
{
    deployment *d = user;
    li_status status;

    end_sending(d); /* the previous function has failed */
    status = find_code(d, call, input, code, err);
    if (status == LI_OK && d->mode < DEPLOY_TRIAL && strcmp(call->name, "CreateFunction") == 0)
        check_runnable(d, call, input);
    if (status == LI_E_NOT_FOUND)
        status = excuse_missing_code(d, call, code, err);
    if (status == LI_OK && d->mode < DEPLOY_TRIAL) {
        pthread_mutex_lock(&d->proj->runtimes->deploy_lock);
        d->is_sending = 1;
    }
    return status;
}

static li_status allow_code(void *user, const li_stack_resource *resource)
{
    deployment *d = user;
    li_status status = d->mode < DEPLOY_TRIAL ? allow_key(d, resource->id) : LI_OK;

    end_sending(d);
    if (d->mode < DEPLOY_CODE || (d->mode == DEPLOY_CODE && d->is_changed))
        old_sdk_check(d->proj, resource, &d->location, &d->checked_code);
    return status;
}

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

static void report(void *user, int32_t given_level, size_t index, const li_template_call *call, const char *text)
{
    deployment *d = user;
    int is_blocking = given_level == LII_LOG_BLOCKING;
    int32_t level = is_blocking ? LI_LOG_WARN : given_level;
    int is_finding = level == LI_LOG_WARN && strstr(text, LII_FINDING_WORDS) != NULL;
    /* a missing permission changes no result unless it is enforced */
    int is_refusing = is_strict(d) && (!is_finding || d->proj->context->options.permissions == PERMISSIONS_ENFORCE);
    li_project_problem problem = { .text = text, .is_error = level == LI_LOG_ERROR || is_refusing };
    int is_only_apply = d->proj->context->options.dry_run && d->proj->context->options.n_endpoints == 0;

    if (d->mode >= DEPLOY_TRIAL && level != LI_LOG_ERROR && !is_refusing &&
        !is_only_apply) /* the real apply reports it */
        return;
    if (level == LI_LOG_WARN && is_refusing)
        d->n_warnings++;
    if (level == LI_LOG_INFO) {
        puts(text);
        return;
    }
    problem.file = template_label(&d->proj->context->options);
    if (call) {
        problem.file = li_project_get_path(d->proj->templates, index);
        problem.line = call->line;
    }
    warnings_report(d->proj, &problem, is_blocking ? LII_WARNING_BLOCKING : LII_WARNING_ORDINARY);
}

static li_status call_service(void *user, const char *service, const char *operation, const char *input,
                              const li_writer *output, li_error *err)
{
    if (strcmp(operation, "SendMessage") != 0) /* that one comes from another thread, after the apply */
        end_sending(user);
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
    options.code = begin_sending;
    options.deployed = allow_code;
    options.api_url = context->is_shared ? NULL : find_api_url;
    if (context->options.n_endpoints > 0)
        options.service = d->mode == DEPLOY_TRIAL ? pretend_service : call_service;
    options.report = report;
    options.has_layer = has_layer;
    options.connections_host = d->proj->runtimes->connections_host ? CONNECTIONS_HOST : NULL;
    if (d->mode < DEPLOY_TRIAL && (context->is_shared || context->options.data))
        options.save = save_plan;
    options.user = d;
    options.flags = LI_APPLY_ONLY_STACK | LI_PRIVATE_APPLY_REPORT_BLOCKING;
    if (d->mode < DEPLOY_TRIAL)
        options.flags |= LI_PRIVATE_APPLY_KEEP_CHANGES;
    if (context->options.permissions == PERMISSIONS_ENFORCE)
        options.flags |= LI_APPLY_ENFORCE_PERMISSIONS;
    if (context->options.permissions == PERMISSIONS_OFF)
        options.flags |= LI_APPLY_NO_PERMISSIONS;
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
    d->has_begun = 0;
    d->is_unsaved = 0;
    d->n_warnings = 0;
    lii_zip_init(&d->package, &lii_malloc_allocator);
    d->packed[0] = '\0';
    lii_table_init(&d->checked_code, &lii_malloc_allocator);
    options = choose_options(d);
    status = li_project_apply(proj->templates, g->stack, &options, err);
    end_sending(d);
    warnings_end_deployment(proj, mode, status);
    old_sdk_forget(&d->checked_code);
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

/* The other servers of a cluster may have applied a template since this one did. */
li_status template_apply(project *proj, generation *g, deploy_mode mode, li_error *err)
{
    li_status status;

    if (!proj->templates)
        return LI_OK;
    if (mode != DEPLOY_CODE)
        proj->is_complete = 0;
    status = li_settings_lock(g->engine, err);
    if (status != LI_OK)
        return status;
    status = deployed_names_begin(proj, g, err);
    if (status == LI_OK)
        status = record_load(proj, g, err);
    if (status == LI_OK) {
        if (proj->context->is_shared)
            proj->runtimes->code_epoch++;
        status = deploy_to(proj, g, mode, err);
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

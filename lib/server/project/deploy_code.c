/* deploy_code.c - finds the code of each function and layer during a deployment, and gives it a package and a version.
 * li_project_apply calls it through the callbacks that deploy.c sets, and reload/ uses it to locate code.
 *
 * The API requires a package for each function, so a folder gets a small zip that only names it, and the hash of that
 * zip leads back to the folder. In a cluster the
 * package has the folder's files instead (pack.c), because other servers may have to run it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "server/project/deploy.h"
#include "server/project/old_sdk.h"
#include "server/runtime/debug.h"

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

    if (strncmp(member_text(code, "BuildMethod"), "python", 6) == 0)
        subfolder = "python";
    if (strncmp(member_text(code, "BuildMethod"), "nodejs", 6) == 0)
        subfolder = "nodejs";
    cJSON_Delete(code);
    if (!subfolder[0] || !location->folder[0] || strstr(location->folder, "/.aws-sam/"))
        return "";
    if ((is_given || !location->packages[0]) && lii_path_exists("%s/%s", location->folder, subfolder))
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

/* Gives a path that does not exist a location without code, if the options allow that. Users check templates with a
 * dry run before they build the code, so it only warns that a start would fail. */
static li_status excuse_missing_code(deployment *d, const li_template_call *call, li_error *err)
{
    const server_options *o = &d->proj->context->options;

    if (o->is_strict || !(o->keeps_going || o->dry_run))
        return LI_E_NOT_FOUND;
    if (!o->keeps_going && o->n_builds == 0)
        d->proj->would_refuse_code = 1;
    *err = (li_error)LI_ERROR_INIT;
    d->problem.resource = call->logical_id;
    d->location = (li_project_code){ .size = sizeof d->location,
                                     .path = d->problem.subject,
                                     .source = "",
                                     .folder = "",
                                     .packages = "",
                                     .zip = "",
                                     .missing = lii_diagnostic_format(&d->problem, d->missing),
                                     .name = d->problem.subject,
                                     .note = "missing" };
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
        d->problem = prepared->problem;
        snprintf(d->origin, sizeof d->origin, "%s", prepared->origin);
    } else {
        li_status status = deploy_locate_code(d->proj, call, input, &d->location, err);

        d->problem = *li_private_project_get_code_problem(d->proj->templates);
        if (status == LI_E_NOT_FOUND)
            status = excuse_missing_code(d, call, err);
        if (status != LI_OK)
            return status;
        deploy_name_origin(&d->location, d->origin);
    }
    if (lii_intern_has(&d->proj->outdated, d->location.path, LI_Z))
        d->is_changed = 1;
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
                              .is_bundle = d->is_bundle,
                              .saved_ns = d->is_changed ? d->begun_ns : 0 };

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
    note = location->missing[0] && location->missing != d->missing ? location->missing : location->note;
    if (note[0])
        snprintf(d->description, sizeof d->description, "%s (%s)", location->name, note);
    else
        snprintf(d->description, sizeof d->description, "%s", location->name);
    code->description = d->description;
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

void deploy_end_sending(deployment *d)
{
    if (d->is_sending)
        pthread_mutex_unlock(&d->proj->runtimes->deploy_lock);
    d->is_sending = 0;
}

/* A function can be invoked as soon as it has its new package, but the package's hash is known only afterwards. A
 * process that does not know the hash therefore waits for deploy_lock. */
li_status deploy_begin_sending(void *user, const li_template_call *call, const char *input, li_stack_code *code,
                               li_error *err)
{
    deployment *d = user;
    li_status status;

    deploy_end_sending(d); /* the previous function has failed */
    status = find_code(d, call, input, code, err);
    d->refused_id = status == LI_E_NOT_FOUND ? call->logical_id : NULL;
    if (status == LI_OK && deploy_is_checking(d))
        deploy_check(d, call, input);
    if (status == LI_OK && d->mode < DEPLOY_TRIAL) {
        pthread_mutex_lock(&d->proj->runtimes->deploy_lock);
        d->is_sending = 1;
    }
    return status;
}

li_status deploy_allow_code(void *user, const li_stack_resource *resource)
{
    deployment *d = user;
    li_status status = deploy_is_checking(d) ? allow_key(d, resource->id) : LI_OK;

    if (status == LI_OK && d->mode < DEPLOY_TRIAL && strcmp(resource->call, "CreateFunction") == 0)
        status = allowed_add_function(d->proj->runtimes, resource->input, resource->id);
    deploy_end_sending(d);
    if (d->mode < DEPLOY_CODE || (d->mode == DEPLOY_CODE && d->is_changed))
        old_sdk_check(d->proj, resource, &d->location, &d->checked_code);
    return status;
}

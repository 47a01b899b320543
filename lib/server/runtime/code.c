/* code.c - finds the code and the layers of a function: in a folder that a template names, in the copy that a
 * published version has of it, or in a package that the API has unpacked. process.c and replay.c call it before they start a process. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/private.h"
#include "server/runtime/versions.h"

/* ---- code that a template names */

static const char *append(char **room, const char *text)
{
    const char *copy = *room;

    *room = stpcpy(*room, text) + 1;
    return copy;
}

int local_code_add(runtimes *all, const char *key, const local_code *code)
{
    li_status status = LI_OK;
    local_code *c = malloc(sizeof *c + strlen(key) + strlen(code->folder) + strlen(code->packages) +
                           strlen(code->missing) + strlen(code->path) + strlen(code->subfolder) + 6);
    local_code *known;
    char *room;

    if (!c)
        return -1;
    room = (char *)(c + 1);
    key = append(&room, key);
    c->folder = append(&room, code->folder);
    c->packages = append(&room, code->packages);
    c->missing = append(&room, code->missing);
    c->path = append(&room, code->path);
    c->subfolder = append(&room, code->subfolder);
    c->is_bundle = code->is_bundle;
    c->saved_ns = 0;
    pthread_mutex_lock(&all->process_lock);
    known = lii_table_get(&all->local_codes, key, strlen(key));
    c->replaced = known;
    /* A package names its folder. But after a reset, a layer gets the ARN that it had while it was missing. */
    if (known && strcmp(known->missing, c->missing) == 0) {
        free(c);
        c = known;
    }
    if (code->saved_ns != 0)
        c->saved_ns = code->saved_ns;
    c->epoch = all->code_epoch;
    c->has_outside_link = LINKS_UNCHECKED;
    if (c != known)
        status = lii_table_put(&all->local_codes, key, strlen(key), c, NULL);
    if (status != LI_OK)
        free(c);
    pthread_mutex_unlock(&all->process_lock);
    return status == LI_OK ? 0 : -1;
}

const local_code *local_code_find(runtimes *all, const char *key)
{
    const local_code *c;

    pthread_mutex_lock(&all->process_lock);
    c = lii_table_get(&all->local_codes, key, strlen(key));
    pthread_mutex_unlock(&all->process_lock);
    return c;
}

int local_code_has_folder(const runtimes *all, const local_code *named)
{
    return named && named->folder[0] && named->epoch == all->code_epoch;
}

/* ---- the code of a function */

static li_status open_code(runtimes *all, const char *sha256, li_api_code **code, li_error *err)
{
    generation *g = generation_take(all->context);
    li_status status;

    status = li_api_code_open(g->api, sha256, LI_Z, code, err);
    g->n_requests--;
    return status;
}

/* The folder with all code goes with this process, also when that is killed. */
static void clean(runtimes *all, const char *folder)
{
    char parent[PATH_TEXT];
    int is_new;

    snprintf(parent, sizeof parent, "%.*s", (int)(strrchr(folder, '/') - folder), folder);
    pthread_mutex_lock(&all->process_lock);
    is_new = strcmp(all->code_folder, parent) != 0;
    memcpy(all->code_folder, parent, sizeof parent);
    pthread_mutex_unlock(&all->process_lock);
    if (is_new)
        li_processes_clean(all->processes, parent, NULL);
}

/* The package of a template's folder only names that folder (project/deploy_code.c). */
static int is_placeholder(const char *folder)
{
    char path[PATH_TEXT];
    char text[sizeof PLACEHOLDER_TEXT] = "";
    FILE *file;

    snprintf(path, sizeof path, "%s/README", folder);
    file = fopen(path, "re");
    if (!file)
        return 0;
    text[fread(text, 1, sizeof text - 1, file)] = '\0';
    fclose(file);
    return strcmp(text, PLACEHOLDER_TEXT) == 0;
}

/* In a cluster, the package of a folder has its files, unless they are too many. */
static int has_files_in_package(runtimes *all, const char *key)
{
    li_api_code *package;
    int has_files;

    if (!all->context->is_shared || open_code(all, key, &package, NULL) != LI_OK)
        return 0;
    has_files = !is_placeholder(li_api_code_get_path(package));
    li_api_code_close(package);
    return has_files;
}

/* The folder from which the code or the layer with this key runs. NULL: it runs from its package. */
static const local_code *choose_folder(const process_spec *of, const process_code *code, const char *key)
{
    const version_part *part = version_copy_find(code->copy, key);
    const local_code *named = local_code_find(of->all, key);

    if (part)
        return &part->code;
    if (!local_code_has_folder(of->all, named))
        return NULL;
    if (version_is_published(&of->info) && has_files_in_package(of->all, key))
        return NULL;
    return named;
}

static void log_missing_layer(li_runtime *log, const char *arn)
{
    char text[600];

    snprintf(
        text, sizeof text,
        "The layer %.300s is not available, so the function runs without it. To provide a copy, start lambdainvoked "
        "with --layer ARN=PATH\n",
        arn);
    li_runtime_log(log, text, LI_Z);
}

/* A layer of another account is here only if --layer gives it. The function may do without, so that is no error. */
static li_status open_layers(runtimes *all, process_code *code, process_spec *of, li_runtime *log, li_error *err)
{
    const local_code *named;
    const cJSON *layer;
    li_status status;

    cJSON_ArrayForEach(layer, cJSON_GetObjectItemCaseSensitive(of->attributes, "Layers")) {
        const char *arn = member_text(layer, "Arn");
        const char *path = layer_given(&all->context->options, arn);

        if (of->n_layers == MAX_LAYERS)
            break;
        named = path ? NULL : choose_folder(of, code, arn);
        if (named) {
            path = named->folder;
            if (named->subfolder[0])
                of->layer_sources[of->n_layers] = named;
        }
        if (path)
            status = LI_OK;
        else
            status = open_code(all, arn, &code->layers[of->n_layers], err);
        if (status == LI_OK && !path && allowed_check_layer(all, arn, err) != LI_OK)
            return LI_E_DENIED;
        if (status == LI_OK) {
            if (path)
                of->layers[of->n_layers] = path;
            else
                of->layers[of->n_layers] = li_api_code_get_path(code->layers[of->n_layers]);
            of->layer_arns[of->n_layers++] = arn;
        } else if (status != LI_E_NOT_FOUND) {
            return status;
        } else if (log) {
            log_missing_layer(log, arn);
        }
    }
    return LI_OK;
}

/* A deployment may be about to add it. */
static const local_code *await_local_code(runtimes *all, const char *key)
{
    const local_code *named = local_code_find(all, key);

    if (named)
        return named;
    pthread_mutex_lock(&all->deploy_lock);
    named = local_code_find(all, key);
    pthread_mutex_unlock(&all->deploy_lock);
    return named;
}

/* esbuild writes src/app.ts to app.js, so `sam build` changes the handler src/app.handler to app.handler. */
static const char *find_bundled_handler(const char *folder, const char *handler)
{
    const char *name = strrchr(handler, '/');

    if (!name || handler[0] == '/')
        return handler;
    return lii_path_exists("%s/%.*s", folder, (int)(name - handler), handler) ? handler : name + 1;
}

/* Breakpoints name the project's files. */
static int is_debugged_in_place(const process_spec *of)
{
    return freeze_has_debugger_configured(of) && version_is_current(of->all, &of->info, of->attributes);
}

/* Returns NULL, also if the function has no copy, or why it cannot run. */
static const char *open_copy(const process_spec *of, process_code *code, li_error *err)
{
    if (!version_is_published(&of->info) || is_debugged_in_place(of))
        return NULL;
    code->copy = version_copy_open(of->all, &of->info, of->attributes);
    if (!code->copy && errno != ENOENT) {
        snprintf(err->text, sizeof err->text, "The copy of the code of %s:%s cannot be read: %.100s", of->info.name,
                 of->info.full_version, strerror(errno));
        return err->text;
    }
    if (!code->copy || !code->copy->is_removed || of->context->is_shared)
        return NULL;
    snprintf(err->text, sizeof err->text,
             "The code of %s:%s was removed, because only the newest %d versions keep theirs without an alias. Use a "
             "newer version",
             of->info.name, of->info.full_version, MAX_UNUSED_VERSIONS);
    return err->text;
}

/* What the project lacks now does not concern a version that has a copy. */
static const char *find_missing(const process_spec *of, const process_code *code, const local_code *named)
{
    const local_code *layer = local_code_find_missing_layer(of->all, of->attributes);

    if (code->copy)
        return NULL;
    if (named && named->missing[0])
        return named->missing;
    return layer ? layer->missing : NULL;
}

static void use_folder(process_spec *of, const local_code *folder, const version_part *part)
{
    of->folder = folder->folder;
    of->packages = folder->packages;
    of->is_bundle = folder->is_bundle;
    if (of->is_bundle)
        of->handler = find_bundled_handler(of->folder, of->handler);
    if (!part)
        return;
    of->is_copy = 1;
    of->original = part->original;
    of->n_copied = part->n_entries;
}

static li_status use_package(process_spec *of, process_code *code, const char *hash, li_error *err)
{
    li_status status = open_code(of->all, hash, &code->code, err);

    if (status != LI_OK)
        return status;
    of->folder = li_api_code_get_path(code->code);
    of->packages = "";
    of->is_unpacked = 1;
    if (processes_get(of->all, err))
        clean(of->all, of->folder);
    return LI_OK;
}

/* Returns NULL, or why the function cannot run. */
static const char *find_code(runtimes *all, process_spec *of, process_code *code, li_runtime *log, li_error *err)
{
    const char *hash = member_text(of->attributes, "CodeSha256");
    const local_code *named = await_local_code(all, hash);
    const local_code *folder;
    const char *why;

    of->all = all;
    of->context = all->context;
    of->merged = of->temp = of->scripts = of->opt = of->runtime_dir = "";
    of->ca_bundle = all->ca_bundle;
    of->connections_host = all->connections_host;
    of->runtime = member_text(of->attributes, "Runtime");
    of->handler = member_text(of->attributes, "Handler");
    why = allowed_check_function(all, of, err);
    if (!why)
        why = open_copy(of, code, err);
    if (!why)
        why = find_missing(of, code, named);
    if (why)
        return why;
    if (strcmp(member_text(of->attributes, "PackageType"), "Image") == 0)
        return "Container images are not supported: deploy the function as a zip file";
    folder = choose_folder(of, code, hash);
    if (folder)
        use_folder(of, folder, version_copy_find(code->copy, hash));
    else if (use_package(of, code, hash, err) != LI_OK)
        return err->text;
    of->task_root = of->folder;
    of->is_of_template = named || of->is_copy || allowed_has_template_code(all, of->attributes);
    if (open_layers(all, code, of, log, err) != LI_OK)
        return err->text;
    return NULL;
}

/* `sam build` follows links and installs packages into the function's folder, but the server runs the source folder as
 * it is. A version's copy has only absolute links that lead out of it. */
static int needs_surroundings(runtimes *all, const process_spec *of)
{
    local_code *named = (local_code *)(uintptr_t)local_code_find(all, member_text(of->attributes, "CodeSha256"));
    int is_node = strncmp(of->runtime, "nodejs", 6) == 0;

    if (of->is_copy)
        return is_node && !of->is_bundle && mounts_needs_parent_packages(of->original);
    if (of->is_unpacked || !named)
        return 0;
    if (named->has_outside_link == LINKS_UNCHECKED)
        named->has_outside_link = mounts_has_outside_link(of->folder);
    return named->has_outside_link > 0 || (is_node && mounts_needs_parent_packages(of->folder));
}

/* An earlier release has published such a version, or its code was incomplete or could not be copied. */
static void warn_of_missing_copy(const process_spec *of)
{
    char text[300];

    if (of->info.full_version[0] == '$' || of->is_unpacked || of->is_copy || freeze_has_debugger_configured(of))
        return;
    snprintf(text, sizeof text, "%s:%s has no copy of its code, so it runs the current files of the project",
             of->info.name, of->info.full_version);
    machine_notice(of->all, LI_LOG_WARN, text);
}

/* A build creates its folder before the handler's file, so the folder alone is not enough. */
int local_code_is_incomplete(runtimes *all, const local_code *named, const cJSON *attributes)
{
    return named->missing[0] || local_code_lacks_handler(all, named, attributes);
}

/* A version from a previous run may name a folder that this run does not know. */
static int version_lacks_code(runtimes *all, const cJSON *attributes)
{
    const char *hash = member_text(attributes, "CodeSha256");
    const local_code *named = await_local_code(all, hash);
    li_api_code *package;
    int has_no_files;

    if (named)
        return local_code_is_incomplete(all, named, attributes);
    if (!allowed_has_template_code(all, attributes) || open_code(all, hash, &package, NULL) != LI_OK)
        return 0;
    has_no_files = is_placeholder(li_api_code_get_path(package));
    li_api_code_close(package);
    return has_no_files;
}

typedef struct replaced_attribute {
    cJSON *attributes;
    const char *name;
} replaced_attribute;

static void move_member(cJSON *from, cJSON *to, const char *name)
{
    cJSON *value = cJSON_DetachItemFromObjectCaseSensitive(from, name);

    cJSON_DeleteItemFromObjectCaseSensitive(to, name);
    if (value)
        lii_doc_add(to, name, value);
}

/* The seal stays intact only if a template has set the new value. */
static void replace_attribute(void *user, const char *json, size_t len)
{
    const replaced_attribute *to = user;
    cJSON *from = cJSON_ParseWithLength(json, len);

    if (!from)
        return;
    move_member(from, to->attributes, to->name);
    move_member(lii_doc_get(from, LI_PRIVATE_SEAL), lii_doc_get(to->attributes, LI_PRIVATE_SEAL), to->name);
    cJSON_Delete(from);
}

static void copy_from_latest(runtimes *all, const char *function, cJSON *attributes, const char *name)
{
    replaced_attribute to = { attributes, name };
    generation *g = generation_take(all->context);

    li_function_get_attributes(g->engine, function, LI_Z, NULL, 0, replace_attribute, &to, NULL);
    g->n_requests--;
}

/* A published version never changes, and a durable execution stays with its version. With --keep-going, a version that
 * lacks its code or a layer therefore uses those of $LATEST. */
void process_complete_version(runtimes *all, const li_function_info *function, cJSON *attributes)
{
    version_copy *copy;

    if (!all->context->options.keeps_going || !version_is_published(function))
        return;
    copy = version_copy_open(all, function, attributes);
    if (copy) {
        version_copy_close(all, copy);
        return;
    }
    if (local_code_find_missing_layer(all, attributes))
        copy_from_latest(all, function->name, attributes, "Layers");
    if (version_lacks_code(all, attributes))
        copy_from_latest(all, function->name, attributes, "CodeSha256");
}

/* A wrapper script usually belongs to a monitoring layer that only AWS has. The attributes are the process's own copy. */
static void drop_missing_wrapper(process_spec *of, li_runtime *log)
{
    cJSON *environment = cJSON_GetObjectItemCaseSensitive(of->attributes, "Environment");
    cJSON *variables = cJSON_GetObjectItemCaseSensitive(environment, "Variables");
    const char *wrapper = member_text(variables, "AWS_LAMBDA_EXEC_WRAPPER");
    char text[500];

    if (strncmp(wrapper, "/opt/", 5) != 0 || command_is_in_package(of->runtime))
        return;
    if (of->merged[0] && lii_path_exists("%s/%s", of->merged, wrapper + 5))
        return;
    snprintf(text, sizeof text,
             "No layer has the wrapper script %.300s, so the function runs without it (--keep-going)\n", wrapper);
    if (log)
        li_runtime_log(log, text, LI_Z);
    cJSON_DeleteItemFromObjectCaseSensitive(variables, "AWS_LAMBDA_EXEC_WRAPPER");
}

const char *process_open_code(runtimes *all, process_spec *of, process_code *code, li_runtime *log, li_error *err)
{
    const char *why = find_code(all, of, code, log, err);
    const char *scratch;

    if (why)
        return why;
    warn_of_missing_copy(of);
    scratch = scratch_get(all, err);
    if (!scratch)
        return err->text;
    if (of->n_layers > 0) {
        code->tree = layer_tree_take(all, of, err);
        if (!code->tree)
            return err->text;
    }
    snprintf(code->scripts, sizeof code->scripts, "%.4000s/runtime", scratch);
    of->runtime_dir = of->scripts = code->scripts;
    of->opt = of->merged = code->tree ? layer_tree_path(code->tree) : "";
    profiles_check_variables(all, of);
    if (all->context->options.keeps_going)
        drop_missing_wrapper(of, log);
    if (!mounts_are_available(all))
        return NULL;
    code->temp = temp_folder_take(all, of, err);
    if (!code->temp)
        return err->text;
    of->temp = temp_folder_path(code->temp);
    of->needs_surroundings = needs_surroundings(all, of);
    of->task_root = "/var/task";
    of->opt = "/opt";
    of->runtime_dir = "/var/runtime";
    return NULL;
}

void process_close_code(runtimes *all, process_code *code)
{
    int i;

    li_api_code_close(code->code);
    for (i = 0; i < MAX_LAYERS; i++)
        li_api_code_close(code->layers[i]);
    version_copy_close(all, code->copy);
    layer_tree_release(all, code->tree);
    temp_folder_release(all, code->temp);
}

/* ---- whether this server can run it */

/* Returns why no process of the function could start, or NULL. text may hold the reason. */
static const char *find_obstacle(runtimes *all, process_spec *of, process_code *code, li_error *err,
                                 char text[PATH_TEXT])
{
    const char *reason = find_code(all, of, code, NULL, err);
    const local_code *named = local_code_find(all, member_text(of->attributes, "CodeSha256"));
    char **arguments = NULL;

    if (reason)
        return reason;
    if (code->code && is_placeholder(of->folder))
        return "Its code is a folder of a template that this server was not started with";
    if (named && !code->copy && local_code_lacks_handler(all, named, of->attributes))
        return "The file of its handler is missing";
    if (!command_is_in_package(of->runtime) && command_make_arguments(of, &arguments, text, PATH_TEXT) != 0)
        reason = text;
    list_free(arguments);
    return reason;
}

int32_t process_can_run(void *user, const li_function_info *function, const char *json, size_t len, li_error *why)
{
    cJSON *attributes = cJSON_ParseWithLength(json, len);
    process_spec of = { .attributes = attributes, .address = "", .initialization = "", .info = *function };
    process_code code = { .code = NULL };
    li_error err = LI_ERROR_INIT;
    runtimes *all = user;
    char text[PATH_TEXT];
    const char *reason;

    process_complete_version(all, function, attributes);
    reason = find_obstacle(all, &of, &code, &err, text);
    snprintf(why->text, sizeof why->text, "%.*s", (int)sizeof why->text - 1, reason ? reason : "");
    process_close_code(all, &code);
    cJSON_Delete(attributes);
    return reason == NULL;
}

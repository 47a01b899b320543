/* units.c - chooses the code that each function and layer of the templates runs, and notes whether it has changed.
 * reload.c calls it when the builds have ended, and the deployment reads the result in project.prepared.
 *
 * Code that a build provides comes from the output of its last success. After a failure its unit stays as it is,
 * whatever the project's files look like. */
#include <stdio.h>
#include <unistd.h>

#include "server/reload/pipeline.h"

/* The packages that the functions with one package.json or one Python interpreter load from folders of sources. */
typedef struct package_list {
    text_set folders;
    int is_python;
    unsigned found_in; /* n_renewals when they were looked for */
    char path[];       /* of that file */
} package_list;

typedef struct unit {
    prepared_code code; /* it is first, because project.prepared has the same pointers */
    text_set texts;     /* owns the strings of code, and the following ones */
    const char *id;
    const char *function; /* its name; "": it is a layer */
    const char *runtime;
    const char *path;       /* in the project, as in li_project_code; "": none */
    const char *source;     /* the same */
    int is_watched;         /* a change at path is a change of its code */
    int is_copy;            /* it runs from a copy of the files at path */
    int is_covered;         /* a command builds it */
    int is_from_source;     /* it runs from a function_source */
    int has_held_change;    /* a failed command has held back a change of its code */
    int lacks_build;        /* its build has failed, and has never succeeded */
    int lacks_esbuild;      /* that build could not even be started */
    package_list *packages; /* NULL: none, or not known yet */
    int is_current;         /* the templates have it */
    char key[];
} unit;

/* One call of a template, while its unit is renewed. */
typedef struct unit_draft {
    const li_template_call *call;
    cJSON *input;
    unit *unit;
    const unit *previous;          /* NULL: it is new */
    const function_source *source; /* NULL: none is asked for */
    li_project_code location;
} unit_draft;

static int has_code(const li_template_call *call)
{
    return strcmp(call->name, "CreateFunction") == 0 || strcmp(call->name, "PublishLayerVersion") == 0;
}

static void each_call(pipeline *p, void (*visit)(pipeline *p, const li_template_call *call))
{
    const li_template *template;
    const li_template_call *call;

    for (size_t i = 0; (template = li_project_get_template(p->proj->templates, i)) != NULL; i++)
        for (size_t k = 0; (call = li_template_get_call(template, k)) != NULL; k++)
            if (has_code(call))
                visit(p, call);
}

static unit *next_unit(const pipeline *p, size_t *index)
{
    return table_next(&p->proj->prepared, index);
}

static int is_runtime(const char *runtime, const char *language)
{
    return strncmp(runtime, language, strlen(language)) == 0;
}

/* ---- before the builds */

static void plan_call(pipeline *p, const li_template_call *call)
{
    int has_command = commands_have_id(p, call->logical_id);
    int may_be_bundled = call->code && strstr(call->code, "\"esbuild\"");
    const function_source *source = from_source_find(p, call);
    li_project_code location;

    if (source && source->entry[0])
        bundles_find_for_entry(p, call, source);
    if (!has_command && (source || !may_be_bundled))
        return;
    if (deploy_locate_code(p->proj, call, call->input, &location, NULL) != LI_OK || !location.path[0])
        return;
    if (has_command)
        commands_set_code(p, call->logical_id, location.path);
    else
        bundles_find(p, call, location.source);
}

void units_plan(pipeline *p)
{
    bundles_forget_use(p);
    each_call(p, plan_call);
    from_source_forget_scripts(p);
}

/* ---- the strings of a unit */

static const char *keep(unit *u, const char *text)
{
    const char *copy = lii_intern_text(&u->texts, text, strlen(text));

    if (!copy)
        log_line(LI_LOG_WARN, "out of memory: %s may have no code; save it again", u->key);
    return copy ? copy : "";
}

/* origin is the location as it is in the project. */
static void set_built(unit *u, const li_project_code *location, const li_project_code *origin)
{
    li_project_code *kept = &u->code.location;
    const char **texts[] = { &kept->path, &kept->source,  &kept->folder, &kept->packages,
                             &kept->zip,  &kept->missing, &kept->name,   &kept->note };
    char name[DEPLOY_ORIGIN_SIZE];

    *kept = *location;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        *texts[i] = keep(u, *texts[i]);
    deploy_name_origin(origin, name);
    u->code.origin = keep(u, name);
    u->code.is_built = 1;
}

static void free_unit(unit *u)
{
    if (u)
        set_clear(&u->texts);
    free(u);
}

/* ---- a bundle */

static void explain_missing_bundle(unit_draft *d, const bundle *b)
{
    char why[PATH_TEXT + 400];

    if (b->has_esbuild)
        snprintf(why, sizeof why,
                 "%.255s is not built, because esbuild has failed: see the server's output, and run `npm install` if "
                 "packages are missing",
                 d->unit->id);
    else
        snprintf(why, sizeof why,
                 "%.255s is not built, because esbuild was not found: run `npm install --save-dev esbuild` in %s",
                 d->unit->id, b->source);
    d->location.missing = why;
    set_built(d->unit, &d->location, &d->location);
    d->unit->lacks_build = 1;
    d->unit->lacks_esbuild = !b->has_esbuild;
}

/* A path as the summary shows it: relative to the working directory, if it is in there. */
static const char *shorten(const char *path)
{
    char folder[PATH_MAX];

    if (!getcwd(folder, sizeof folder) || !sources_is_in_folder(path, folder))
        return path;
    return path[strlen(folder)] ? path + strlen(folder) + 1 : ".";
}

/* Returns 0 if the function runs from the output of `sam build` or of its framework, because it has never been bundled. */
static int use_bundle(pipeline *p, unit_draft *d, const bundle *b)
{
    int is_given = d->source && d->source->is_given;
    li_project_code location = d->location;
    li_project_code origin;

    if (!b->has_output && !location.missing[0] && !is_given)
        return 0;
    if (!b->has_output) {
        explain_missing_bundle(d, b);
        return 1;
    }
    location.path = b->key;
    location.folder = b->folder;
    location.name = d->source ? shorten(d->source->entry) : b->source;
    location.packages = location.missing = location.zip = "";
    location.modified_ns = 0;
    location.note = d->source && d->source->caveat ? d->source->caveat : "built with esbuild";
    origin = location;
    origin.folder = b->key;
    set_built(d->unit, &location, &origin);
    d->unit->code.is_bundle = 1;
    d->unit->code.is_changed = b->build.has_new_output;
    d->unit->is_watched = 0;
    if (d->source) {
        d->unit->source = keep(d->unit, b->source);
        d->unit->is_from_source = 1;
        from_source_note_use(p, d->source);
    }
    return 1;
}

/* ---- the source of what a framework has packaged */

static void use_source_folder(pipeline *p, unit_draft *d)
{
    const function_source *source = d->source;
    unit *u = d->unit;
    li_project_code location = { .size = sizeof location,
                                 .path = source->folder,
                                 .source = source->folder,
                                 .folder = source->folder,
                                 .packages = source->packages,
                                 .zip = "",
                                 .missing = "",
                                 .name = shorten(source->folder),
                                 .note = "source" };

    set_built(u, &location, &location);
    u->path = u->source = u->code.location.path;
    u->is_watched = u->is_from_source = 1;
    from_source_note_use(p, source);
}

/* b is the function's bundle, which has never been built, or NULL. */
static const char *explain_packaged(const function_source *source, const bundle *b)
{
    if (!b)
        return source->note;
    if (!b->has_esbuild)
        return NOT_FROM_SOURCE "esbuild was not found; run `npm install --save-dev esbuild`";
    return NOT_FROM_SOURCE "esbuild has failed; --esbuild gives it options";
}

/* ---- the output of a command */

/* The output of an earlier `sam build` must not hide an executable that a command has put beside the source. */
static void prefer_newer_executable(unit_draft *d)
{
    li_project_code *location = &d->location;
    char own[PATH_MAX], of_sam[PATH_MAX], newest[PATH_MAX];

    if (strcmp(location->folder, location->source) == 0 || !sources_find_executable(d->input, location->source, own))
        return;
    if (sources_find_executable(d->input, location->folder, of_sam) &&
        sources_find_newest(of_sam, NULL, newest) >= sources_find_newest(own, NULL, newest))
        return;
    location->folder = location->name = location->source;
}

/* Without an output of `sam build`, a command stands in for the Makefile of a script, and builds in its folder. */
static void prefer_source_to_makefile(pipeline *p, unit_draft *d)
{
    int is_script = is_runtime(d->unit->runtime, "python") || is_runtime(d->unit->runtime, "nodejs");
    const li_project_code *found;
    char source[PATH_MAX];

    if (!is_script || !d->location.is_unbuilt || !strstr(d->call->code, "\"BuildMethod\":\"makefile\""))
        return;
    snprintf(source, sizeof source, "%s", d->location.source);
    if (li_project_locate_code(p->proj->templates, d->call, d->call->input, source, &found, NULL) == LI_OK)
        d->location = *found;
    else
        deploy_locate_code(p->proj, d->call, d->call->input, &d->location, NULL);
}

/* A Java function runs from the package that a command has written below its source, unless `sam build` is newer. */
static void prefer_newer_package(pipeline *p, unit_draft *d)
{
    const li_project_code *location = &d->location;
    const li_project_code *found;
    char package[PATH_MAX];
    uint64_t of_sam_ns = 0;
    struct stat info;

    if (!is_runtime(d->unit->runtime, "java") || !location->source[0])
        return;
    if (!location->is_unbuilt) {
        if (strcmp(location->folder, location->source) == 0 || stat(location->folder, &info) != 0)
            return;
        of_sam_ns = sources_time_ns(&info.st_mtim);
    }
    if (sources_find_package(location->source, package) <= of_sam_ns)
        return;
    if (li_project_locate_code(p->proj->templates, d->call, d->call->input, package, &found, NULL) == LI_OK)
        d->location = *found;
    else
        deploy_locate_code(p->proj, d->call, d->call->input, &d->location, NULL);
}

/* Breakpoints name the project's scripts. */
static int must_run_in_place(const pipeline *p, const unit *u)
{
    int is_script = is_runtime(u->runtime, "python") || is_runtime(u->runtime, "nodejs") || !u->function[0];

    return is_script && p->proj->context->options.n_debugged > 0;
}

static void use_command_output(pipeline *p, unit_draft *d, const coverage *commands)
{
    unit *u = d->unit;
    li_project_code copy;
    const char **paths[] = { &copy.folder, &copy.packages, &copy.zip };
    int is_touched;

    prefer_source_to_makefile(p, d);
    prefer_newer_executable(d);
    prefer_newer_package(p, d);
    copy = d->location;
    if (set_has(&p->changes.code, copy.path))
        u->code.is_changed = 1;
    is_touched = u->code.is_changed || commands->has_new_output || !d->previous;
    u->is_copy = !copy.missing[0] && !must_run_in_place(p, u);
    for (size_t i = 0; u->is_copy && i < sizeof paths / sizeof paths[0]; i++)
        if (**paths[i])
            *paths[i] = outputs_keep(p, *paths[i], is_touched, &u->code.is_changed);
    set_built(u, &copy, &d->location);
}

/* The description says why, and an invocation fails with it. */
static void explain_failed_command(unit_draft *d)
{
    unit *u = d->unit;
    char why[400];
    li_project_code location = { .size = sizeof location,
                                 .path = u->path,
                                 .source = "",
                                 .folder = "",
                                 .packages = "",
                                 .zip = "",
                                 .missing = why,
                                 .name = "--build",
                                 .note = "" };

    snprintf(why, sizeof why, "%.255s is not built, because its command has failed: see the server's output", u->id);
    set_built(u, &location, &location);
    u->lacks_build = 1;
    u->code.is_changed = 0;
}

/* ---- renewing the units */

static int is_saved(const pipeline *p, const unit *u)
{
    const char *folder;
    size_t index = 0;

    if (set_has(&p->changes.code, u->path))
        return 1;
    while (u->packages && (folder = set_next(&u->packages->folders, &index)) != NULL)
        if (set_has(&p->changes.code, folder))
            return 1;
    return 0;
}

/* The output of `sam build` is not watched, because its template stands for all of it. */
static void set_location(const pipeline *p, unit_draft *d)
{
    const li_project_code *location = &d->location;
    int is_of_sam = strstr(location->folder, "/.aws-sam/build/") || location->packages[0];
    unit *u = d->unit;

    u->path = keep(u, location->path);
    u->source = keep(u, location->source);
    u->is_watched = !strstr(location->folder, "/.aws-sam/");
    u->code.is_changed = is_of_sam && p->is_sam_built;
}

static int has_old_output(const unit_draft *d)
{
    return d->previous && d->previous->code.is_built && !d->previous->code.location.missing[0];
}

static const bundle *find_bundle(pipeline *p, const unit_draft *d)
{
    if (!d->source)
        return bundles_find(p, d->call, d->location.source);
    return d->source->entry[0] ? bundles_find_for_entry(p, d->call, d->source) : NULL;
}

/* Returns 0 if the unit has no code from a bundle or from a source folder. */
static int use_own_source(pipeline *p, unit_draft *d, const bundle *b)
{
    if (b)
        return use_bundle(p, d, b);
    if (!d->source || !d->source->folder[0] || d->source->entry[0])
        return 0;
    use_source_folder(p, d);
    d->unit->code.is_changed = is_saved(p, d->unit);
    return 1;
}

/* What a framework has just packaged is newer than the old bundle. */
static int keeps_old_bundle(const unit_draft *d)
{
    return !d->source && has_old_output(d) && d->previous->code.is_bundle;
}

/* Sets d->location, or returns 0. A function that runs from source does not need its package, which a command may have
 * deleted before it failed. */
static int locate_code(pipeline *p, unit_draft *d, li_error *err)
{
    int stays_from_source = d->source && d->source->folder[0] && d->previous && d->previous->is_from_source;

    if (!stays_from_source || !commands_hold_back_all(p))
        return deploy_locate_code(p->proj, d->call, d->call->input, &d->location, err) == LI_OK;
    d->location = d->previous->code.location;
    d->location.path = d->previous->path;
    d->location.source = d->previous->source;
    return 1;
}

/* Code that is missing now is still watched where it was, and the deployment reports it. Returns 0 if the previous unit
 * stays. A bundle is another one if its arguments have changed. */
static int choose_code(pipeline *p, unit_draft *d)
{
    unit *u = d->unit;
    li_error err = LI_ERROR_INIT;
    int is_located = locate_code(p, d, &err);
    const bundle *b = is_located ? find_bundle(p, d) : NULL;
    coverage commands;

    if (is_located)
        set_location(p, d);
    else if (d->previous)
        u->path = keep(u, d->previous->path);
    if (is_located && !u->path[0]) /* it is in the template, or in S3 */
        return 1;
    commands = commands_cover(p, u->id, u->path);
    u->is_covered = commands.is_covered;
    if (b && !b->has_output && keeps_old_bundle(d))
        return 0;
    if (is_located && d->source && !commands.is_covered)
        stale_add_code(p, u->id, d->input, &d->location);
    if (is_located && use_own_source(p, d, b))
        return 1;
    if (!commands_have_id(p, u->id) && !deploy_find_given_code(p->proj, u->id))
        from_source_note_packaged(p, d->call, d->input);
    if (is_located && d->source)
        d->location.note = explain_packaged(d->source, b);
    if (is_saved(p, u) || commands.is_renewed || (d->previous && d->previous->has_held_change))
        u->code.is_changed = 1;
    if (commands.has_failed && has_old_output(d))
        return 0;
    if (commands.is_covered && !is_located && has_old_output(d)) {
        if (u->code.is_changed || commands.has_new_output)
            log_line(LI_LOG_WARN, "%s keeps its old code: %s", u->id, err.text);
        return 0;
    }
    if (commands.has_failed)
        explain_failed_command(d);
    else if (is_located && commands.is_covered)
        use_command_output(p, d, &commands);
    else if (is_located && d->source)
        set_built(u, &d->location, &d->location);
    else if (is_located)
        stale_add_code(p, u->id, d->input, &d->location);
    return 1;
}

static int has_moved(const prepared_code *before, const prepared_code *now)
{
    if (!before->is_built || !now->is_built)
        return before->is_built != now->is_built;
    return strcmp(before->origin, now->origin) != 0 || strcmp(before->location.missing, now->location.missing) != 0;
}

static void hold_unit(pipeline *p, unit *u)
{
    u->is_current = 1;
    outputs_hold(p, u->code.location.folder);
    outputs_hold(p, u->code.location.packages);
    outputs_hold(p, u->code.location.zip);
}

static void renew_unit(pipeline *p, const li_template_call *call)
{
    lii_table *units = &p->proj->prepared;
    char key[DEPLOY_KEY_SIZE];
    size_t len = deploy_make_key(call, key);
    unit *previous = lii_table_get(units, key, len);
    unit *u = lii_table_reserve(units, 1) == LI_OK ? calloc(1, sizeof *u + len + 1) : NULL;
    unit_draft d = { .call = call, .unit = u, .previous = previous };

    if (!u) {
        log_line(LI_LOG_WARN, "out of memory: %s is not reloaded; save it again", call->logical_id);
        if (previous)
            previous->is_current = 1;
        return;
    }
    d.input = cJSON_Parse(call->input);
    d.source = from_source_find(p, call);
    memcpy(u->key, key, len);
    u->code.call_hash = deploy_hash_call(call);
    u->texts = TEXT_SET_EMPTY;
    u->id = keep(u, call->logical_id);
    u->function = keep(u, member_text(d.input, "FunctionName"));
    u->runtime = keep(u, member_text(d.input, "Runtime"));
    u->path = u->source = "";
    u->is_current = u->is_watched = 1;
    u->packages = previous ? previous->packages : NULL;
    if (choose_code(p, &d) || !previous) {
        if (previous && (previous->code.is_changed || has_moved(&previous->code, &u->code)))
            u->code.is_changed = 1;
        free_unit(lii_table_remove(units, key, len));
        lii_table_put(units, u->key, len, u, NULL);
    } else {
        previous->code.call_hash = u->code.call_hash;
        previous->has_held_change = u->code.is_changed && commands_hold_back_all(p);
        hold_unit(p, previous);
        free_unit(u);
    }
    cJSON_Delete(d.input);
}

int units_renew(pipeline *p)
{
    int is_any_changed = 0;
    size_t index = 0;
    unit *u;

    p->n_renewals++;
    stale_forget_code(p);
    from_source_begin_renewal(p);
    each_call(p, renew_unit);
    from_source_forget_scripts(p);
    while ((u = next_unit(p, &index)) != NULL) {
        if (!u->is_current) {
            free_unit(lii_table_remove(&p->proj->prepared, u->key, strlen(u->key)));
            continue;
        }
        u->is_current = 0;
        if (u->code.is_changed)
            is_any_changed = 1;
    }
    return is_any_changed;
}

/* Without a list, the server cannot know. But a project without esbuild has hardly had a bundle before. */
static int may_have_been_built(const unit *u, const cJSON *ids)
{
    if (!ids)
        return !u->lacks_esbuild;
    return cJSON_GetObjectItemCaseSensitive(ids, u->id) != NULL;
}

const char *units_find_unbuilt(const pipeline *p, const cJSON *ids)
{
    size_t index = 0;
    const unit *u;

    while ((u = next_unit(p, &index)) != NULL)
        if (u->lacks_build && may_have_been_built(u, ids))
            return u->code.location.missing;
    return NULL;
}

int units_list_built(const pipeline *p, cJSON *ids)
{
    text_set listed = TEXT_SET_EMPTY;
    const cJSON *each;
    size_t index = 0;
    int is_any_new = 0;
    const unit *u;

    cJSON_ArrayForEach(each, ids)
        set_add(&listed, each->string);
    while ((u = next_unit(p, &index)) != NULL) {
        if (!u->code.is_built || u->code.location.missing[0] || !set_add(&listed, u->id))
            continue;
        lii_doc_add_bool(ids, u->id, 1);
        is_any_new = 1;
    }
    set_clear(&listed);
    return is_any_new;
}

/* ---- packages outside the code's folder */

static package_list *find_or_add_list(pipeline *p, const char *path)
{
    size_t len = strlen(path);
    package_list *list = lii_table_get(&p->packages, path, len);

    if (list || lii_table_reserve(&p->packages, 1) != LI_OK)
        return list;
    list = calloc(1, sizeof *list + len + 1);
    if (!list)
        return NULL;
    list->folders = TEXT_SET_EMPTY;
    lii_table_put(&p->packages, memcpy(list->path, path, len), len, list, NULL);
    return list;
}

/* Functions often share their package.json or their interpreter, which is looked at once for a deployment. */
static package_list *find_packages(pipeline *p, const unit *u)
{
    int is_python = is_runtime(u->runtime, "python");
    int is_found = 0;
    package_list *list;
    char path[PATH_TEXT];

    if (is_python)
        is_found = packages_find_python(p->proj, u->runtime, u->source, path);
    else if (is_runtime(u->runtime, "nodejs"))
        is_found = packages_find_manifest(u->source, path);
    list = is_found ? find_or_add_list(p, path) : NULL;
    if (!list || list->found_in == p->n_renewals)
        return list;
    list->found_in = p->n_renewals;
    list->is_python = is_python;
    set_clear(&list->folders);
    if (is_python)
        packages_add_editable(path, &list->folders);
    else
        packages_add_linked(path, &list->folders);
    return list;
}

/* A linked package may have a build of its own, which only a command renews. */
static void check_packages(pipeline *p, const unit *u, text_set *checked)
{
    const package_list *list = u->packages;
    const char *folder;
    size_t index = 0;

    if (!list || list->is_python || u->is_covered || !set_add(checked, list->path))
        return;
    while ((folder = set_next(&list->folders, &index)) != NULL)
        if (set_add(checked, folder))
            stale_add_package(p, u->id, folder);
}

/* The start does not wait for the packages to be found. */
void units_settle(pipeline *p)
{
    text_set checked = TEXT_SET_EMPTY;
    size_t index = 0;
    unit *u;

    while ((u = next_unit(p, &index)) != NULL) {
        if (p->phase == PIPELINE_RUNNING && u->source[0] && (u->code.is_changed || !u->packages))
            u->packages = find_packages(p, u);
        if (!p->has_deploy_failed)
            u->code.is_changed = 0;
        check_packages(p, u, &checked);
    }
    set_clear(&checked);
}

/* ---- what is watched */

/* A bundle has its packages among its inputs. */
static void watch_packages(pipeline *p, const unit *u, text_set *watched)
{
    const package_list *list = u->packages;
    const char *folder;
    size_t index = 0;
    char key[PATH_TEXT + 10];

    if (!list)
        return;
    snprintf(key, sizeof key, "%d%d%s", u->code.is_bundle, u->is_covered, list->path);
    if (!set_add(watched, key))
        return;
    while ((folder = set_next(&list->folders, &index)) != NULL) {
        if (!u->code.is_bundle)
            watch_want(p->watch, list->is_python ? WATCH_PYTHON_PACKAGE : WATCH_NODE_PACKAGE, folder, folder);
        if (u->is_covered)
            commands_watch_sources(p, folder);
    }
}

void units_watch(pipeline *p)
{
    text_set watched = TEXT_SET_EMPTY;
    size_t index = 0;
    const unit *u;

    while ((u = next_unit(p, &index)) != NULL) {
        if (u->is_watched && u->path[0])
            watch_want(p->watch, WATCH_CODE, u->path, u->path);
        if (u->is_watched && u->function[0] && !u->is_copy)
            watch_want(p->watch, WATCH_FUNCTION, u->path, u->function);
        if (u->is_covered)
            commands_watch_sources(p, u->source);
        watch_packages(p, u, &watched);
    }
    set_clear(&watched);
}

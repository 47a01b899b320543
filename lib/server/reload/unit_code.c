/* unit_code.c - chooses the code that one function or layer runs, for units.c.
 *
 * Code that a build provides comes from the output of its last success. After a failure its unit stays as it is,
 * whatever the project's files look like. */
#include <stdio.h>
#include <unistd.h>

#include "server/reload/units.h"

/* ---- the strings of a unit */

const char *unit_keep(unit *u, const char *text)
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
        *texts[i] = unit_keep(u, *texts[i]);
    deploy_name_origin(origin, name);
    u->code.origin = unit_keep(u, name);
    u->code.is_built = 1;
}

/* Keeps why the unit has no code. Returns the error of its invocations. */
static const char *set_problem(unit *u, lii_diagnostic problem)
{
    char text[LII_DIAGNOSTIC_SIZE];

    problem.kind = LII_DIAGNOSTIC_BLOCKING;
    problem.resource = u->id;
    problem.effect = unit_keep(u, problem.effect);
    problem.remedy = unit_keep(u, problem.remedy);
    if (problem.subject)
        problem.subject = unit_keep(u, problem.subject);
    u->code.problem = problem;
    return unit_keep(u, lii_diagnostic_format(&problem, text));
}

/* ---- a bundle */

static void explain_missing_bundle(unit_draft *d, const bundle *b)
{
    lii_diagnostic problem = { .effect = "the function is not built, because esbuild has failed",
                               .remedy = "see the server's output, and run `npm install` if packages are missing" };
    char remedy[LII_DIAGNOSTIC_SIZE];

    if (!b->has_esbuild)
        problem = deploy_describe_missing_esbuild(b->source, remedy);
    d->location.missing = set_problem(d->unit, problem);
    set_built(d->unit, &d->location, &d->location);
    d->unit->lacks_build = 1;
    d->unit->lacks_esbuild = !b->has_esbuild;
}

/* A path as the summary shows it: relative to the working directory, if it is in there. */
static const char *shorten(const char *path)
{
    char folder[PATH_MAX];

    if (!getcwd(folder, sizeof folder) || !file_is_in_folder(path, folder))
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
        d->unit->source = unit_keep(d->unit, b->source);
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
    int is_script = unit_is_runtime(d->unit->runtime, "python") || unit_is_runtime(d->unit->runtime, "nodejs");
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

    if (!unit_is_runtime(d->unit->runtime, "java") || !location->source[0])
        return;
    if (!location->is_unbuilt) {
        if (strcmp(location->folder, location->source) == 0 || stat(location->folder, &info) != 0)
            return;
        of_sam_ns = file_time_ns(&info.st_mtim);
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
    int is_script = unit_is_runtime(u->runtime, "python") || unit_is_runtime(u->runtime, "nodejs") || !u->function[0];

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
    const lii_diagnostic problem = { .effect = "the code is not built, because its command has failed",
                                     .remedy = "see the server's output" };
    li_project_code location = { .size = sizeof location,
                                 .path = u->path,
                                 .source = "",
                                 .folder = "",
                                 .packages = "",
                                 .zip = "",
                                 .missing = set_problem(u, problem),
                                 .name = "--build",
                                 .note = "" };

    set_built(u, &location, &location);
    u->lacks_build = 1;
    u->code.is_changed = 0;
}

/* ---- the choice */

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

    u->path = unit_keep(u, location->path);
    u->source = unit_keep(u, location->source);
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

/* Code that is missing is still watched, and the deployment reports it. Returns 0 if the previous unit
 * stays. A bundle is another one if its arguments have changed. */
int unit_choose_code(pipeline *p, unit_draft *d)
{
    unit *u = d->unit;
    li_error err = LI_ERROR_INIT;
    int is_located = locate_code(p, d, &err);
    const lii_diagnostic *problem = li_private_project_get_code_problem(p->proj->templates);
    const bundle *b = is_located ? find_bundle(p, d) : NULL;
    coverage commands;

    if (is_located && d->location.missing[0] && problem->effect)
        set_problem(u, *problem);
    if (is_located)
        set_location(p, d);
    else if (err.status == LI_E_NOT_FOUND && p->proj->context->options.keeps_going)
        u->path = unit_keep(u, problem->subject);
    else if (d->previous)
        u->path = unit_keep(u, d->previous->path);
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

/* units.c - keeps a unit for each function and layer of the templates, notes whether its code has changed, and says which
 * paths it depends on. reload.c calls it when the builds have ended, and the deployment reads the result in
 * project.prepared. unit_code.c chooses the code. */
#include <stdio.h>

#include "server/reload/units.h"

static unit *next_unit(const pipeline *p, size_t *index)
{
    return table_next(&p->proj->prepared, index);
}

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

/* ---- renewing the units */

static void free_unit(unit *u)
{
    if (u)
        set_clear(&u->texts);
    free(u);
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
    u->id = unit_keep(u, call->logical_id);
    u->function = unit_keep(u, member_text(d.input, "FunctionName"));
    u->runtime = unit_keep(u, member_text(d.input, "Runtime"));
    u->path = u->source = "";
    u->is_current = u->is_watched = 1;
    u->packages = previous ? previous->packages : NULL;
    if (unit_choose_code(p, &d) || !previous) {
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
    int is_python = unit_is_runtime(u->runtime, "python");
    int is_found = 0;
    package_list *list;
    char path[PATH_TEXT];

    if (is_python)
        is_found = packages_find_python(p->proj, u->runtime, u->source, path);
    else if (unit_is_runtime(u->runtime, "nodejs"))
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

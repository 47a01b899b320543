/* reload.c - implements hot reload, on the main loop. Changes to the code or the templates take effect about 100 ms
 * after a save, which watch.c notices, or when the builds that the save has started have ended. A template with errors
 * changes nothing. */
#include <stdio.h>

#include "server/reload/pipeline.h"

int reload_templates(project *proj, generation *running)
{
    li_project *old = proj->templates;

    if (template_load(proj) != 0) {
        fprintf(stderr, "%s: reload failed; the previous version keeps running\n",
                template_label(&proj->context->options));
        return -1;
    }
    if (template_try(proj, running) == 0) {
        li_project_free(old);
        return 0;
    }
    fprintf(stderr, "%s: reload failed; the previous version keeps running\n", template_label(&proj->context->options));
    li_project_free(proj->templates);
    proj->templates = old;
    template_open_ports(proj, old);
    return -1;
}

static void print_reloaded(void *user, const li_stack_resource *resource)
{
    cJSON *input = NULL;

    if (resource->is_changed)
        input = cJSON_Parse(resource->input);
    (void)user;
    if (input)
        printf("%s: code reloaded\n", member_text(input, "FunctionName"));
    cJSON_Delete(input);
}

static void tell(const project *proj, int is_new_template)
{
    if (is_new_template)
        project_print_summary(proj, 1);
    else
        li_stack_each(proj->context->current->stack, print_reloaded, NULL);
    fflush(stdout);
}

static void apply_pending(project *proj)
{
    li_error err = LI_ERROR_INIT;
    int is_new_template;
    li_status status;

    proj->changes = proj->pending;
    proj->pending = NULL;
    is_new_template = cJSON_GetObjectItemCaseSensitive(proj->changes, "") ||
                      cJSON_GetObjectItemCaseSensitive(proj->changes, WATCH_BUILD);
    if (is_new_template && reload_templates(proj, proj->context->current) != 0)
        is_new_template = 0; /* code that was saved together with it still takes effect */
    status = template_apply(proj, proj->context->current, is_new_template ? DEPLOY_TRIED : DEPLOY_CODE, &err);
    if (status == LI_OK) {
        tell(proj, is_new_template);
        api_ports_close_unwanted(proj->http);
    } else if (status == LI_E_INVALID) { /* the resources that failed have been reported */
        tell(proj, 0);
        fprintf(stderr, "%s: reload failed part way, and the previous routing stays; save a file to try again\n",
                template_label(&proj->context->options));
    } else {
        fprintf(stderr, "%s: reload failed: %s; save a file to try again\n", template_label(&proj->context->options),
                err.text);
    }
    cJSON_Delete(proj->changes);
    proj->changes = NULL;
    watch_renew(proj);
}

static void build_and_apply(project *proj)
{
    bundles_work(proj);
    if (cJSON_GetArraySize(proj->pending) > 0)
        apply_pending(proj);
    else if (proj->bundles)
        watch_renew(proj); /* a failed build has other files to watch */
}

/* The end of a build is noticed before the changes are taken, so that all of its output counts as written while it
 * ran. */
void reload_work(project *proj)
{
    int is_build_due = builds_poll(proj) || bundles_poll(proj);
    cJSON *saved;

    stale_work(proj);
    if (!watch_work(proj) && !is_build_due)
        return;
    saved = watch_take_changes(proj);
    watch_renew(proj); /* a file that is saved from now on is noticed, even in a new folder */
    if (saved)
        stale_check_soon(proj);
    builds_work(proj, saved);
    cJSON_Delete(saved);
    if (builds_allow_reload(proj))
        build_and_apply(proj);
    watch_release_requests(proj);
}

void reload_recreate(project *proj)
{
    deploy_mode mode = DEPLOY_CODE;
    li_error err = LI_ERROR_INIT;

    if (proj->lacks_ssm_values && reload_templates(proj, proj->context->current) == 0)
        mode = DEPLOY_TRIED;
    proj->is_recreating = 1;
    template_apply(proj, proj->context->current, mode, &err);
    proj->is_recreating = 0;
}

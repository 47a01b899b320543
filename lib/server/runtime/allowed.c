/* allowed.c - decides whether the server may run a function or a layer. Without --allow-code, it runs only what a
 * template has chosen. code.c asks before each start of a process.
 *
 * The seal of a function shows that a template has deployed it with these settings (api/lambda/seal.c). Functions and
 * versions from earlier releases have no seal, and are compared with the current template instead. */
#include <stdio.h>
#include <string.h>

#include "base/private.h"
#include "server/runtime/runtime.h"

li_status allowed_add_function(runtimes *all, const char *input, const char *sha256)
{
    cJSON *function = cJSON_Parse(input);
    const char *name = member_text(function, "FunctionName");
    li_status status = LI_E_NOMEM;

    lii_doc_add_string(function, "CodeSha256", sha256);
    pthread_mutex_lock(&all->process_lock);
    cJSON_Delete(lii_table_remove(&all->deployed, name, strlen(name)));
    if (lii_doc_is_complete(function))
        status = lii_table_put(&all->deployed, name, strlen(name), function, NULL);
    pthread_mutex_unlock(&all->process_lock);
    if (status != LI_OK)
        cJSON_Delete(function);
    return status;
}

int allowed_has_template_code(const runtimes *all, const cJSON *attributes)
{
    const char *hash = member_text(attributes, "TemplateCodeSha256");

    return all->context->options.template && hash[0] && strcmp(hash, member_text(attributes, "CodeSha256")) == 0;
}

/* The first releases did not set TemplateCodeSha256. A folder had two packages in them too. */
static int is_same_code(const runtimes *all, const char *hash, const char *other)
{
    const local_code *first = lii_table_get(&all->local_codes, hash, strlen(hash));
    const local_code *second = lii_table_get(&all->local_codes, other, strlen(other));

    if (strcmp(hash, other) == 0)
        return 1;
    return first && second && first->folder[0] && strcmp(first->folder, second->folder) == 0;
}

/* Returns NULL if the function is as the current template has it. */
static const char *compare_with_template(runtimes *all, const process_spec *of, li_error *err)
{
    const char *hash = member_text(of->attributes, "CodeSha256");
    const char *change = NULL;
    const cJSON *deployed;
    int has_code = 0;

    pthread_mutex_lock(&all->process_lock);
    deployed = lii_table_get(&all->deployed, of->info.name, strlen(of->info.name));
    if (deployed) {
        has_code = allowed_has_template_code(all, of->attributes) ||
                   is_same_code(all, hash, member_text(deployed, "CodeSha256"));
        change = li_private_seal_find_change(deployed, of->attributes);
    }
    pthread_mutex_unlock(&all->process_lock);
    if (!has_code && !all->context->options.template && member_text(of->attributes, "TemplateCodeSha256")[0])
        return "A template has deployed this function: start lambdainvoked with that --template";
    if (!has_code)
        return "Running uploaded code is disabled: start lambdainvoked with --allow-code";
    if (!change)
        return NULL;
    snprintf(err->text, sizeof err->text,
             "%s:%s does not have the template's %s. To run it, start lambdainvoked with --allow-code", of->info.name,
             of->info.full_version, change);
    return err->text;
}

const char *allowed_check_function(runtimes *all, const process_spec *of, li_error *err)
{
    const server_options *o = &all->context->options;

    if (o->allow_code || (o->template && li_private_seal_is_intact(of->attributes)))
        return NULL;
    return compare_with_template(all, of, err);
}

/* A template may name a layer by its ARN alone, and a client can then publish that version. */
li_status allowed_check_layer(runtimes *all, const char *arn, li_error *err)
{
    generation *g;
    int is_of_template;

    if (all->context->options.allow_code || local_code_find(all, arn))
        return LI_OK;
    g = generation_take(all->context);
    is_of_template = li_private_api_is_template_layer(g->api, arn);
    g->n_requests--;
    if (is_of_template)
        return LI_OK;
    snprintf(err->text, sizeof err->text,
             "The layer %.140s was uploaded. To run it, start lambdainvoked with --allow-code or --layer ARN=PATH",
             arn);
    return LI_E_DENIED;
}

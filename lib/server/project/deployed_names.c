/* deployed_names.c - keeps the names of the deployed resources in the file stacks.json of --data, in a row of a
 * cluster's database, or else only in memory. stacks.c passes them to each read of the templates, and deploy.c stores
 * them before it changes anything. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/project/deployed_names.h"

#define FILE_NAME "stacks.json"
#define TABLE "template"
#define KEY "names"

typedef struct deployed_names {
    char *text;   /* NULL: none are stored */
    char *record; /* without them, the record of an earlier release (record.c); may be NULL */
    /* templates that were read before another server of the cluster has stored other names; never dereferenced */
    const li_project *outdated;
} deployed_names;

/* ---- reading */

static li_status take_row(void *user, const char *table, const char *key, const char *value)
{
    deployed_names *names = user;
    char **text = strcmp(key, KEY) == 0 ? &names->text : &names->record;

    (void)table;
    free(*text);
    *text = strdup(value);
    return *text ? LI_OK : LI_E_NOMEM;
}

static void drop_if_damaged(deployed_names *names)
{
    cJSON *document;

    if (!names->text || lii_doc_parse(names->text, strlen(names->text), &document) == LI_E_NOMEM)
        return;
    if (!cJSON_IsArray(cJSON_GetObjectItemCaseSensitive(document, "Stacks"))) {
        log_line(LI_LOG_WARN, FILE_NAME " is damaged, so the resources are named by the order of the templates");
        free(names->text);
        names->text = NULL;
    }
    cJSON_Delete(document);
}

/* The storage is not open yet. identity.c has reported a database that --dry-run cannot reach. */
static li_status read_at_start(const server_context *context, deployed_names *names, li_error *err)
{
    const server_options *o = &context->options;
    li_status status = LI_OK;
    uint32_t schema;

    if (context->is_shared) {
        status = stored_read(context, TABLE, take_row, names, &schema, err);
    } else if (o->data) {
        status = record_read_file(o, FILE_NAME, &names->text, err);
        drop_if_damaged(names);
        if (!names->text)
            names->record = stored_read_file(o, "template.json");
    }
    return context->is_shared && o->dry_run ? LI_OK : status;
}

static int is_same_text(const char *one, const char *other)
{
    return one && other ? strcmp(one, other) == 0 : one == other;
}

static li_status follow_cluster(project *proj, const generation *g, li_error *err)
{
    deployed_names *names = proj->names;
    char *text = NULL;
    li_status status = record_read_row(g, KEY, &text, err);

    if (status != LI_OK)
        return status;
    if (!is_same_text(text, names->text))
        names->outdated = proj->templates;
    free(names->text);
    names->text = text;
    return LI_OK;
}

int deployed_names_load(project *proj)
{
    const server_context *context = proj->context;
    li_error err = LI_ERROR_INIT;
    li_status status = LI_OK;

    if (!proj->names) {
        proj->names = calloc(1, sizeof *proj->names);
        status = proj->names ? read_at_start(context, proj->names, &err) : LI_E_NOMEM;
    } else if (context->is_shared && context->current) {
        status = follow_cluster(proj, context->current, &err);
    }
    if (status == LI_OK)
        return 0;
    fprintf(stderr, "%s: error: %s\n", template_label(&context->options), err.text[0] ? err.text : li_strerror(status));
    return -1;
}

void deployed_names_pass(const project *proj, li_private_project_input *input)
{
    if (!proj->names)
        return;
    input->names = proj->names->text;
    input->record = proj->names->record;
}

/* ---- writing */

static li_status write_names(const server_context *context, const generation *g, const char *text, li_error *err)
{
    if (context->is_shared)
        return record_write_row(g, KEY, (li_slice){ text, strlen(text) }, err);
    if (context->options.data)
        return record_write_file(&context->options, FILE_NAME, (li_slice){ text, strlen(text) }, err);
    return LI_OK;
}

static li_status store_names(project *proj, const generation *g, int is_deployed, li_error *err)
{
    deployed_names *names = proj->names;
    char *text = li_private_project_print_names(proj->templates, is_deployed);
    li_status status = LI_OK;

    if (!text) {
        snprintf(err->text, sizeof err->text, "out of memory for the names of the resources");
        return LI_E_NOMEM;
    }
    if (!is_same_text(text, names->text))
        status = write_names(proj->context, g, text, err);
    if (status != LI_OK) {
        free(text);
        return status;
    }
    free(names->text);
    free(names->record);
    *names = (deployed_names){ .text = text };
    return LI_OK;
}

li_status deployed_names_begin(project *proj, generation *g, li_error *err)
{
    li_status status = proj->context->is_shared ? follow_cluster(proj, g, err) : LI_OK;

    if (status != LI_OK)
        return status;
    if (proj->names->outdated == proj->templates && template_replace(proj, g) != 0) {
        snprintf(err->text, sizeof err->text,
                 "another server has deployed other templates, and reading this one's again has failed");
        return LI_E_CONFLICT;
    }
    return store_names(proj, g, 0, err);
}

/* This only frees the names of deleted resources, so a failure is harmless. */
void deployed_names_end(project *proj, const generation *g)
{
    li_error err = LI_ERROR_INIT;

    if (!li_stack_is_pending(g->stack))
        store_names(proj, g, 1, &err);
}

/* identity.c - chooses the stack name, the region and the account. They are part of names and ARNs, so stored data
 * keeps the ones that it was created with: another stack name would delete functions with their events, and another
 * region would cut mappings off from their queues. main.c calls it before the template is read, and generation.c when
 * the store is open.
 *
 * The values are stored in the file identity.json of --data, or in a row of a cluster's database. Releases 0.2 and 0.3
 * read neither. identity_infer.c works the values out for the data of these releases. Nothing is written or upgraded
 * before identity_store. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/private.h"
#include "base/slice.h"
#include "server/project/identity.h"
#include "server/project/warnings.h"

#define TABLE "identity"
#define KEY "stack"

static const struct {
    const char *member, *words, *option;
} fields[N_IDENTITY_FIELDS] = {
    [IDENTITY_STACK_NAME] = { "StackName", "stack name", "--parameter " STACK_NAME_PARAMETER },
    [IDENTITY_REGION] = { "Region", "region", "--region " },
    [IDENTITY_ACCOUNT] = { "Account", "account", "--account " },
};

/* The tables that are read: ours, and those that identity_infer.c looks at. */
#define TABLES TABLE ",template,function,local-queue,stream,topic,mapping,event-config,trigger"

/* ---- what the command line and samconfig ask for */

/* Returns NULL if the command line does not set this field. */
static const char *find_given(const server_options *o, int field)
{
    size_t len = strlen(STACK_NAME_PARAMETER);
    int i;

    if (field == IDENTITY_REGION)
        return o->is_region_given ? o->region : NULL;
    if (field == IDENTITY_ACCOUNT)
        return o->is_account_given ? o->account : NULL;
    for (i = o->n_parameters - 1; i >= 0; i--)
        if (strncmp(o->parameters[i], STACK_NAME_PARAMETER, len) == 0)
            return o->parameters[i] + len;
    return NULL;
}

/* Returns "" if samconfig does not set this field. config may be NULL. */
static const char *find_configured(const li_project *config, int field)
{
    if (field == IDENTITY_STACK_NAME)
        return li_private_project_get_stack_name(config);
    return field == IDENTITY_REGION ? li_project_get_region(config) : "";
}

/* Without a template there is no stack, and its name is left open. */
static void find_requested(const server_options *o, const li_project *config, identity *out)
{
    const char *defaults[N_IDENTITY_FIELDS] = { o->template ? "local" : "", o->region, o->account };
    int field;

    for (field = 0; field < N_IDENTITY_FIELDS; field++) {
        const char *value = find_given(o, field);

        if (!value)
            value = find_configured(config, field);
        snprintf(out->values[field], IDENTITY_SIZE, "%s", value[0] ? value : defaults[field]);
    }
}

/* ---- messages */

static int has_storage(const server_context *context)
{
    return context->options.data || context->is_shared;
}

static const char *name_storage(const server_context *context)
{
    return context->is_shared ? "the cluster's database" : context->options.data;
}

static const char *name_new_storage(const server_context *context)
{
    if (context->is_shared)
        return "an empty database or another schema= in --queue";
    return "an empty --data directory, which lacks your queued events and messages, and the tables, buckets and users "
           "that `lambdainvoke dev` has stored";
}

void identity_warn_of_config(project *proj, const li_project *p)
{
    const server_context *context = proj->context;
    const server_options *o = &context->options;
    const char *used[] = { [IDENTITY_STACK_NAME] = o->stack_name, [IDENTITY_REGION] = o->region };
    int field;

    for (field = IDENTITY_STACK_NAME; field <= IDENTITY_REGION; field++) {
        const char *configured = find_configured(p, field);

        if (find_given(o, field) || !configured[0] || strcmp(configured, used[field]) == 0)
            continue;
        if (has_storage(context))
            warnings_add(proj,
                         "the project has the %s \"%s\", but the data in %s has \"%s\", which stays in use. To silence "
                         "this warning, pass %s%s. To use %s, start with %s",
                         fields[field].words, configured, name_storage(context), used[field], fields[field].option,
                         used[field], configured, name_new_storage(context));
        else
            warnings_add(proj, "hot reload cannot change the %s; restart the server to use %s", fields[field].words,
                         configured);
    }
}

/* Logs each option that asks for another value than the stored one. Returns 0 if there is none, or else -1. */
static int check_given(const server_context *context, const identity *stored)
{
    int result = 0;
    int field;

    for (field = 0; field < N_IDENTITY_FIELDS; field++) {
        const char *given = find_given(&context->options, field);
        const char *value = stored->values[field];

        if (!given || !value[0] || strcmp(given, value) == 0)
            continue;
        log_line(LI_LOG_ERROR,
                 "%s%s: the data in %s has the %s %s, which is part of its names and ARNs. Nothing was changed. "
                 "Remove the option to keep that data, or start with %s",
                 fields[field].option, given, name_storage(context), fields[field].words, value,
                 name_new_storage(context));
        result = -1;
    }
    return result;
}

/* ---- the stored form: a JSON object */

/* Returns 0 if the text is damaged. */
static int parse_identity(const char *text, identity *out)
{
    cJSON *object = cJSON_Parse(text);
    int field;

    for (field = 0; field < N_IDENTITY_FIELDS; field++)
        snprintf(out->values[field], IDENTITY_SIZE, "%s", member_text(object, fields[field].member));
    cJSON_Delete(object);
    return out->values[IDENTITY_REGION][0] && out->values[IDENTITY_ACCOUNT][0];
}

/* The caller frees the result. NULL: out of memory. */
static char *print_identity(const identity *id)
{
    cJSON *object = cJSON_CreateObject();
    char *text;
    int field;

    for (field = 0; field < N_IDENTITY_FIELDS; field++)
        lii_doc_add_string(object, fields[field].member, id->values[field]);
    text = cJSON_PrintUnformatted(object);
    cJSON_Delete(object);
    return text;
}

/* ---- reading the storage without changing it */

static li_status add_row(void *user, const char *table, const char *key, const char *value)
{
    stored_rows *rows = user;
    cJSON *members = cJSON_GetObjectItemCaseSensitive(rows->tables, table);

    if (!members)
        members = lii_doc_add_object(rows->tables, table);
    return lii_doc_add_string(members, key, value) ? LI_OK : LI_E_NOMEM;
}

/* An export reads all events too, so it runs only while identity.json is missing or has no stack name. */
static li_status read_directory(const server_context *context, stored_rows *rows, identity *stored, li_error *err)
{
    const server_options *o = &context->options;
    int is_complete;
    char *text;

    if (!lii_path_exists("%s/lambdainvoke.db", o->data))
        return LI_OK;
    text = stored_read_file(o, "identity.json");
    is_complete = parse_identity(text, stored) && (stored->values[IDENTITY_STACK_NAME][0] || !o->template);
    free(text);
    if (is_complete)
        return LI_OK;
    return stored_read(context, TABLES, add_row, rows, &rows->schema, err);
}

static li_status read_database(const server_context *context, stored_rows *rows, identity *stored, li_error *err)
{
    li_status status = stored_read(context, TABLES, add_row, rows, &rows->schema, err);

    parse_identity(member_text(cJSON_GetObjectItemCaseSensitive(rows->tables, TABLE), KEY), stored);
    return status;
}

static int needs_upgrade(uint32_t schema)
{
    return schema > 0 && schema < SCHEMA_OF_0_3;
}

/* Fills the fields that the data determines, and leaves the others empty. */
static li_status find_stored(project *proj, const li_project *config, identity *stored, li_error *err)
{
    const server_context *context = proj->context;
    const server_options *o = &context->options;
    stored_rows rows = { .tables = cJSON_CreateObject() };
    li_status status;
    identity expected;

    if (context->is_shared)
        status = read_database(context, &rows, stored, err);
    else
        status = read_directory(context, &rows, stored, err);
    if (status == LI_OK && cJSON_GetArraySize(rows.tables) > 0) {
        find_requested(o, rows.schema < SCHEMA_OF_0_3 ? NULL : config, &expected);
        status = identity_infer(o, &rows, &expected, stored);
    }
    proj->is_upgrade_due = needs_upgrade(rows.schema);
    cJSON_Delete(rows.tables);
    return status;
}

int identity_choose(project *proj)
{
    server_options *o = &proj->context->options;
    li_project *config = o->template ? template_read_config(proj) : NULL;
    identity *chosen = &proj->identity;
    li_error err = LI_ERROR_INIT;
    identity stored = { { "" } };
    li_status status = LI_OK;
    int field;

    if (o->template && !config)
        return -1;
    find_requested(o, config, chosen);
    if (has_storage(proj->context))
        status = find_stored(proj, config, &stored, &err);
    li_project_free(config);
    if (needs_upgrade(stored_read_queue_schema(o)))
        proj->is_upgrade_due = 1;
    if (status != LI_OK && !o->dry_run) {
        log_line(LI_LOG_ERROR, "%s: %s", li_strerror(status), err.text);
        return -1;
    }
    if (status != LI_OK)
        log_line(LI_LOG_WARN, "the stored stack name, region and account are not checked: %s", err.text);
    if (check_given(proj->context, &stored) != 0)
        return -1;
    for (field = 0; field < N_IDENTITY_FIELDS; field++)
        if (stored.values[field][0])
            memcpy(chosen->values[field], stored.values[field], IDENTITY_SIZE);
    o->stack_name = chosen->values[IDENTITY_STACK_NAME];
    o->region = chosen->values[IDENTITY_REGION];
    o->account = chosen->values[IDENTITY_ACCOUNT];
    return 0;
}

/* ---- storing */

/* The file is replaced by a rename, so a crash leaves either the old or the new one. */
static li_status store_in_directory(const server_options *o, const char *text, li_error *err)
{
    char *old = stored_read_file(o, "identity.json");
    int is_stored = old && strcmp(old, text) == 0;

    free(old);
    if (is_stored)
        return LI_OK;
    return record_write_file(o, "identity.json", (li_slice){ text, strlen(text) }, err);
}

static void parse_row(void *out, const char *data, size_t len)
{
    char text[4 * sizeof(identity)];

    snprintf(text, sizeof text, "%.*s", (int)len, data);
    parse_identity(text, out);
}

/* Another server may have stored its values since identity_choose. The caller holds the cluster's lock. */
static li_status store_in_database(const identity *chosen, const generation *g, const char *text, li_error *err)
{
    li_store_change row = { .table = LII_S(TABLE), .key = LII_S(KEY), .value = { text, strlen(text) } };
    identity stored = { { "" } };
    li_status status = g->store.ops->get(g->store.self, row.table, row.key, parse_row, &stored);
    int is_new = 0;
    int field;

    if (status != LI_OK && status != LI_E_NOT_FOUND) {
        snprintf(err->text, sizeof err->text, "cannot read the stack name, region and account from the database");
        return status;
    }
    for (field = 0; field < N_IDENTITY_FIELDS; field++) {
        const char *ours = chosen->values[field], *theirs = stored.values[field];

        if (!ours[0] || strcmp(ours, theirs) == 0)
            continue;
        if (theirs[0]) {
            snprintf(err->text, sizeof err->text,
                     "another server has just set up the database with the %s %.128s; start this server again",
                     fields[field].words, theirs);
            return LI_E_CONFLICT;
        }
        is_new = 1;
    }
    return is_new ? li_settings_write(g->engine, &row, 1, err) : LI_OK;
}

li_status identity_store(const project *proj, const generation *g, li_error *err)
{
    li_status status;
    char *text;

    if (!has_storage(proj->context))
        return LI_OK;
    text = print_identity(&proj->identity);
    if (!text)
        return LI_E_NOMEM;
    if (proj->context->is_shared)
        status = store_in_database(&proj->identity, g, text, err);
    else
        status = store_in_directory(&proj->context->options, text, err);
    cJSON_free(text);
    return status;
}

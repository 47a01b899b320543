/* stored.c - reads the settings in --data or in a cluster's database without changing or upgrading anything. identity.c
 * looks at the rows. generation.c tries the template on a copy of them, for --dry-run and before an upgrade. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <lambdainvoke/sqlite.h>

#include "base/file.h"
#include "base/slice.h"
#include "server/project/project.h"

/* What a template can refer to or conflict with. Messages, checkpoints and code are left out. */
#define COPIED_TABLES \
    "function,version,alias,event-config,provisioned,trigger,policy,mapping,topic,local-queue,config,template,layer"

typedef li_status (*line_writer)(void *user, const char *line, size_t len);

typedef struct row_reader {
    const char *tables;
    li_private_row_visitor visit;
    void *user;
} row_reader;

char *stored_read_file(const server_options *o, const char *name)
{
    char path[PATH_MAX];
    const char *why;
    size_t len;

    snprintf(path, sizeof path, "%s/%s", o->data, name);
    return lii_file_read_package(path, &len, &why);
}

/* ---- reading */

static int is_listed(const char *list, const char *name)
{
    while (*list) {
        size_t len = strcspn(list, ",");

        if (lii_slice_is(lii_slice(list, len), name))
            return 1;
        list += len;
        list += strspn(list, ",");
    }
    return 0;
}

/* An export calls this with one line at a time. */
static li_status read_exported_line(void *user, const char *line, size_t len)
{
    static const char start[] = "{\"setting\":";
    const row_reader *reader = user;
    li_status status = LI_OK;
    const char *table;
    const cJSON *row;
    cJSON *parsed;

    if (len < strlen(start) || memcmp(line, start, strlen(start)) != 0)
        return LI_OK;
    if (lii_doc_parse(line, len, &parsed) == LI_E_NOMEM)
        return LI_E_NOMEM;
    row = cJSON_GetObjectItemCaseSensitive(parsed, "setting");
    table = member_text(row, "table");
    if (is_listed(reader->tables, table))
        status = reader->visit(reader->user, table, member_text(row, "key"), member_text(row, "value"));
    cJSON_Delete(parsed);
    return status;
}

/* A file that does not exist has no lines. Opening the storage reports that the library is missing. */
static li_status export_file(const char *path, line_writer write, void *user, li_sqlite_report *report, li_error *err)
{
    li_status (*export)(const char *, size_t, li_sqlite_report *, line_writer, void *, li_error *);

    if (access(path, F_OK) != 0)
        return LI_OK;
    parts_find("sqlite", "li_sqlite_export", &export);
    if (!export)
        return LI_OK;
    return export(path, LI_Z, report, write, user, err);
}

static li_status read_directory(const server_options *o, row_reader *reader, uint32_t *schema, li_error *err)
{
    li_sqlite_report report = LI_SQLITE_REPORT_INIT;
    char path[PATH_MAX];
    li_status status;
    char *record;

    snprintf(path, sizeof path, "%s/lambdainvoke.db", o->data);
    status = export_file(path, read_exported_line, reader, &report, err);
    *schema = report.schema;
    record = stored_read_file(o, "template.json");
    if (record && reader->visit(reader->user, "template", "stack", record) != LI_OK)
        status = LI_E_NOMEM;
    free(record);
    /* The engine reports damage when it opens the file. */
    return status == LI_E_CORRUPT ? LI_OK : status;
}

static li_status read_database(const server_options *o, const row_reader *reader, uint32_t *schema, li_error *err)
{
    li_status (*peek)(const char *, const char *, li_private_row_visitor, void *, uint32_t *, li_error *);

    parts_find("postgres", "li_private_postgres_peek", &peek);
    if (!peek) /* opening the database reports that the library is missing */
        return LI_OK;
    return peek(o->queue, reader->tables, reader->visit, reader->user, schema, err);
}

li_status stored_read(const server_context *context, const char *tables, li_private_row_visitor visit, void *user,
                      uint32_t *schema, li_error *err)
{
    row_reader reader = { tables, visit, user };

    *schema = 0;
    if (context->is_shared)
        return read_database(&context->options, &reader, schema, err);
    if (context->options.data)
        return read_directory(&context->options, &reader, schema, err);
    return LI_OK;
}

static li_status stop_export(void *user, const char *line, size_t len)
{
    (void)user;
    (void)line;
    (void)len;
    return LI_E_FULL;
}

/* The report has the file's schema and clock, but no counts. Its schema is 0 if the file cannot be read. */
static li_sqlite_report describe_file(const char *path)
{
    li_sqlite_report report = LI_SQLITE_REPORT_INIT;

    export_file(path, stop_export, NULL, &report, NULL);
    return report;
}

uint32_t stored_read_queue_schema(const server_options *o)
{
    char path[PATH_MAX];

    return own_files_find_queue(o, path) ? describe_file(path).schema : 0;
}

static li_status check_clock_of_file(const server_options *o, const char *path, li_error *err)
{
    li_sqlite_report report = describe_file(path);
    int wants_virtual = o->clock != CLOCK_REAL;

    if (report.schema == 0 || report.is_virtual == wants_virtual)
        return LI_OK;
    if (report.is_virtual)
        snprintf(
            err->text, sizeof err->text,
            "%.100s was written with a virtual clock, and was not changed. Add --clock virtual, or use another file",
            path);
    else
        snprintf(err->text, sizeof err->text,
                 "%.100s was written with the real clock, and was not changed. Remove --clock, or use another file",
                 path);
    return LI_E_CLOCK;
}

li_status stored_check_clock(const server_options *o, li_error *err)
{
    li_status status = LI_OK;
    char path[PATH_MAX];

    if (own_files_find_queue(o, path))
        status = check_clock_of_file(o, path, err);
    if (status != LI_OK || !o->data)
        return status;
    snprintf(path, sizeof path, "%s/lambdainvoke.db", o->data);
    return check_clock_of_file(o, path, err);
}

/* ---- a copy in memory */

static li_status copy_row(void *user, const char *table, const char *key, const char *value)
{
    li_store_change row = { .table = lii_slice(table, LI_Z),
                            .key = lii_slice(key, LI_Z),
                            .value = lii_slice(value, LI_Z) };
    const li_store *copy = user;

    return copy->ops->write(copy->self, &row, 1, NULL);
}

static li_status copy_layer_version(li_store *copy, const char *layer, const cJSON *version)
{
    char *text = cJSON_PrintUnformatted(version);
    li_status status;
    char key[200];

    if (!text)
        return LI_E_NOMEM;
    snprintf(key, sizeof key, "%.160s:%010lu", layer, strtoul(version->string, NULL, 10));
    status = copy_row(copy, "layer", key, text);
    cJSON_free(text);
    return status;
}

/* The layers of --data become the rows that a cluster has for them (api/lambda/layer_index.c). An API must not be
 * opened on the real folder, because it would delete the code that is unused. */
static li_status copy_layers(const server_options *o, li_store *copy)
{
    char *text = stored_read_file(o, "code/layers.json");
    cJSON *layers = cJSON_Parse(text);
    const cJSON *layer, *version;
    li_status status = LI_OK;

    cJSON_ArrayForEach(layer, layers) {
        cJSON_ArrayForEach(version, cJSON_GetObjectItemCaseSensitive(layer, "Versions")) {
            if (status == LI_OK && version->string)
                status = copy_layer_version(copy, layer->string, version);
        }
    }
    cJSON_Delete(layers);
    free(text);
    return status;
}

li_status stored_copy(const server_context *context, li_store *copy, li_error *err)
{
    li_status status = li_store_memory_new(NULL, copy);
    uint32_t schema;

    if (status != LI_OK)
        return status;
    status = stored_read(context, COPIED_TABLES, copy_row, copy, &schema, err);
    if (status == LI_OK && context->options.data && !context->is_shared)
        status = copy_layers(&context->options, copy);
    if (status != LI_OK) {
        copy->ops->free(copy->self);
        *copy = (li_store){ NULL, NULL };
    }
    return status;
}

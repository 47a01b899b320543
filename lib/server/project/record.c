/* record.c - stores what the template has created (li_stack_save), so that the next apply changes only what differs.
 * With --data the record is the file template.json. In a cluster it is a row of the database, which deploy.c reads and
 * writes while it holds the cluster's lock. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "server/project/project.h"

static const li_slice record_table = { "template", 8 }, record_key = { "stack", 5 };

/* ---- template.json */

static void name_file(const project *proj, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/template.json", proj->context->options.data);
}

static li_status write_to_file(void *file, const char *data, size_t len)
{
    if (fwrite(data, 1, len, file) != len)
        return LI_E_IO;
    return LI_OK;
}

/* The file is replaced by a rename, so a crash leaves either the old or the new one. */
static void save_file(const project *proj, const li_stack *stack)
{
    char path[PATH_MAX], temporary[PATH_MAX + 10];
    li_writer writer = { write_to_file, NULL };
    FILE *file;
    int is_saved;

    name_file(proj, path);
    snprintf(temporary, sizeof temporary, "%s.part", path);
    writer.self = file = fopen(temporary, "we");
    is_saved = file && li_stack_save(stack, &writer) == LI_OK && fflush(file) == 0 && fsync(fileno(file)) == 0;
    if (file && fclose(file) != 0)
        is_saved = 0;
    if (!is_saved || rename(temporary, path) != 0)
        log_line(LI_LOG_WARN, "cannot write %s: %s; the next start will deploy the whole template again", path,
                 strerror(errno));
}

/* ---- the row */

static void copy_row(void *out, const char *data, size_t len)
{
    *(char **)out = strndup(data, len);
}

/* *saved is NULL if there is no row yet. */
static li_status read_row(const li_store *store, char **saved, li_error *err)
{
    li_status status = store->ops->get(store->self, record_table, record_key, copy_row, saved);

    if (status == LI_E_NOT_FOUND || (status == LI_OK && *saved))
        return LI_OK;
    if (status == LI_OK)
        status = LI_E_NOMEM;
    snprintf(err->text, sizeof err->text, "cannot read from the database what the template has created: %s",
             li_strerror(status));
    return status;
}

static li_status write_to_buffer(void *buffer, const char *data, size_t len)
{
    return lii_buf_add(buffer, data, len);
}

static void save_row(const generation *g)
{
    li_store_change row = { .table = record_table, .key = record_key };
    li_error err = LI_ERROR_INIT;
    li_status status;
    lii_buf text;

    lii_buf_init(&text, &lii_malloc_allocator);
    status = li_stack_save(g->stack, &(li_writer){ write_to_buffer, &text });
    row.value = (li_slice){ text.data, text.len };
    if (status == LI_OK)
        status = li_settings_write(g->engine, &row, 1, &err);
    if (status != LI_OK)
        log_line(LI_LOG_WARN,
                 "cannot store what the template has created: %s; the next start will deploy these changes again",
                 err.text[0] ? err.text : li_strerror(status));
    lii_buf_fini(&text);
}

/* ---- either */

li_status record_load(const project *proj, generation *g, li_error *err)
{
    char path[PATH_MAX] = "the template's record in the database";
    char *saved = NULL;
    li_status status;
    const char *why;
    size_t len;

    if (g->stack && !proj->context->is_shared)
        return LI_OK;
    status = LI_OK;
    if (!g->stack)
        status = li_stack_new(g->engine, g->api, NULL, &g->stack, err);
    if (status == LI_OK && proj->context->is_shared) {
        status = read_row(&g->store, &saved, err);
    } else if (status == LI_OK && proj->context->options.data) {
        name_file(proj, path);
        saved = lii_file_read(path, &len, &why);
    }
    if (status == LI_OK && saved)
        status = li_stack_load(g->stack, saved, err);
    free(saved);
    if (status != LI_E_JSON)
        return status;
    log_line(
        LI_LOG_WARN,
        "%s is damaged, so the whole template is deployed again; resources that were removed from it are not deleted",
        path);
    return li_stack_load(g->stack, NULL, err);
}

void record_save(const project *proj, const generation *g)
{
    if (proj->context->is_shared)
        save_row(g);
    else if (proj->context->options.data)
        save_file(proj, g->stack);
}

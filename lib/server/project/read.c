/* read.c - a template's file is read, with those that it includes, and said what is wrong with it. */
#include <errno.h>
#include <limits.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "server/http/http.h"
#include "server/project/project.h"

enum { FILE_MAX = 16 << 20 };

typedef struct files {
    char folder[PATH_MAX];       /* of the template; what it includes lies there */
    char *included;              /* the text of the last one */
    cJSON *read;                 /* paths; NULL: nobody asks */
} files;

char *template_read_file(const char *path, size_t *len, const char **why)
{
    FILE *file = fopen(path, "re");
    struct stat info;
    char *text = NULL;

    *why = NULL;
    if (!file || fstat(fileno(file), &info) != 0)
        *why = strerror(errno);
    else if (!S_ISREG(info.st_mode))
        *why = "it is no file";
    else if (info.st_size > FILE_MAX)
        *why = "it has more than 16 MB";
    else if ((text = malloc((size_t)info.st_size + 1)) == NULL)
        *why = "no memory";
    else if ((*len = fread(text, 1, (size_t)info.st_size, file)), ferror(file))
        *why = "it cannot be read to its end";
    if (file)
        fclose(file);
    if (*why) {
        free(text);
        return NULL;
    }
    return text;
}

static li_status say(li_error *err, li_status status, const char *why)
{
    err->status = status;
    snprintf(err->text, sizeof err->text, "%s", why);
    return status;
}

static void note_file(cJSON *read, const char *path)
{
    char real[PATH_MAX];

    if (read && realpath(path, real) && !template_has(read, real))
        cJSON_AddTrueToObject(read, real);
}

static li_status include(void *user, const char *location, li_slice *text, li_error *err)
{
    files *f = user;
    char path[2 * PATH_MAX], real[PATH_MAX];
    size_t len = strlen(f->folder);
    const char *why;

    snprintf(path, sizeof path, "%s/%s", location[0] == '/' ? "" : f->folder, location);
    if (!realpath(path, real))
        return say(err, LI_E_NOT_FOUND, strerror(errno));
    if (strncmp(real, f->folder, len) != 0 || (real[len] != '/' && len > 1))
        return say(err, LI_E_DENIED, "it lies outside of the template's folder");
    note_file(f->read, real);
    free(f->included);
    f->included = template_read_file(real, &text->len, &why);
    text->ptr = f->included;
    return f->included ? LI_OK : say(err, LI_E_IO, why);
}

static void print_problems(const char *path, const li_template *read)
{
    const li_template_problem *p;
    size_t i;

    for (i = 0; (p = parts_template()->get_problem(read, i)) != NULL; i++) {
        fprintf(stderr, "%s:", path);
        if (p->line > 0)
            fprintf(stderr, "%u:%u:", p->line, p->column);
        fprintf(stderr, " %s: %s\n", p->is_error ? "error" : "warning", p->text);
    }
}

/* They outlive what has read them. NULL: no memory */
static template_calls *keep_calls(const li_template *read)
{
    static const size_t texts[] = { offsetof(li_template_call, name), offsetof(li_template_call, logical_id), offsetof(li_template_call, input),
                                    offsetof(li_template_call, code), offsetof(li_template_call, type), offsetof(li_template_call, reason) };
    enum { N = sizeof texts / sizeof texts[0] };
    const li_template_call *call;
    size_t n, size = 0, i, k;
    template_calls *kept;
    char *at;

    for (n = 0; (call = parts_template()->get_call(read, n)) != NULL; n++)
        for (k = 0; k < N; k++) {
            const char *text = *(const char *const *)(const void *)((const char *)call + texts[k]);

            size += text ? strlen(text) + 1 : 0;
        }
    kept = malloc(sizeof *kept + n * sizeof kept->list[0] + size);
    if (!kept)
        return NULL;
    kept->n = n;
    at = (char *)&kept->list[n];
    for (i = 0; i < n; i++) {
        kept->list[i] = *parts_template()->get_call(read, i);
        for (k = 0; k < N; k++) {
            const char **text = (const char **)(void *)((char *)&kept->list[i] + texts[k]);

            if (*text)
                *text = strcpy(at, *text), at += strlen(at) + 1;
        }
    }
    return kept;
}

template_calls *template_read(const reading *r, const char *path)
{
    li_template_options options = LI_TEMPLATE_OPTIONS_INIT;
    files f = { "", NULL, r->files };
    li_error err = LI_ERROR_INIT;
    li_template *read = NULL;
    template_calls *kept = NULL;
    li_status status;
    parameters p;
    size_t len = 0;
    const char *why;
    const cJSON *each;
    char *text = template_read_file(path, &len, &why), *slash;

    if (!text) {
        if (!r->is_quiet)
            fprintf(stderr, "lambdainvoked: %s: %s\n", path, why);
        return NULL;
    }
    note_file(r->files, path);
    if (realpath(path, f.folder) && (slash = strrchr(f.folder, '/')) != NULL)
        slash[slash == f.folder] = '\0';
    options.account = r->options->account;
    options.region = r->options->region;
    options.endpoint = r->endpoint;
    parameters_read(r->options, f.folder, &p);
    cJSON_ArrayForEach(each, r->exports)
        if (p.n < sizeof p.texts / sizeof p.texts[0])
            p.texts[p.n++] = each->valuestring;
    options.parameters = p.texts;
    options.n_parameters = p.n;
    options.include = include;
    options.user = &f;
    status = parts_template()->read(text, len, &options, &read, &err);
    parameters_free(&p);
    free(text);
    free(f.included);
    if (!r->is_quiet) {
        print_problems(path, read);
        if (!read)
            fprintf(stderr, "%s: error: %s\n", path, err.text);
    }
    if (status == LI_OK)
        kept = keep_calls(read);
    parts_template()->free(read);
    return kept;
}

static void print_text(const char *name, const char *text)
{
    const unsigned char *c;

    printf(",\"%s\":\"", name);
    for (c = (const unsigned char *)text; *c; c++)
        if (*c == '"' || *c == '\\')
            printf("\\%c", *c);
        else if (*c < 0x20)
            printf("\\u%04x", *c);
        else
            putchar(*c);
    putchar('"');
}

int template_print(const server_options *o)
{
    reading r = { .options = o };
    const li_template_call *call;
    call_cursor at = { 0, 0 };
    project p = { .n_stacks = 0 };

    if (project_read(&r, &p) != 0)
        return 1;
    while ((call = template_next(&p, &at)) != NULL) {
        printf("{\"Call\":\"%s\"", call->name);
        print_text("LogicalId", call->logical_id);
        printf(",\"Line\":%u", call->line);
        if (call->type)
            print_text("Type", call->type);
        if (call->reason)
            print_text("Reason", call->reason);
        if (call->input)
            printf(",\"Input\":%s", call->input);
        if (call->code)
            printf(",\"Code\":%s", call->code);
        puts("}");
    }
    template_forget(&p);
    return fflush(stdout) == 0 ? 0 : 1;
}

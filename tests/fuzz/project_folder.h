/* project_folder.h - a temporary project folder for the fuzzers of the files around a template. */
#ifndef TESTS_FUZZ_PROJECT_FOLDER_H
#define TESTS_FUZZ_PROJECT_FOLDER_H

#include <unistd.h>

#include <lambdainvoke/project.h>

#include "ask.h"

enum { FILE_PATH_SIZE = 100 };

static char folder[40];
static char template_path[FILE_PATH_SIZE];

static void write_file(const char *name, const void *data, size_t size, char path[FILE_PATH_SIZE])
{
    FILE *file;

    snprintf(path, FILE_PATH_SIZE, "%s/%s", folder, name);
    file = fopen(path, "wb");
    MUST(file);
    MUST(size == 0 || fwrite(data, 1, size, file) == size);
    MUST(fclose(file) == 0);
}

static void remove_folder(void)
{
    unlink(template_path);
    rmdir(folder);
}

/* The first call creates the folder, which is in memory if possible. It is removed at exit. */
static void create_folder(void)
{
    static const char text[] = "Parameters: {A: {Type: String, Default: a}}\nResources: {Q: {Type: 'AWS::SQS::Queue'}}";

    if (folder[0])
        return;
    snprintf(folder, sizeof folder, "%s/fuzz-XXXXXX", access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
    MUST(mkdtemp(folder));
    atexit(remove_folder);
    write_file("template.yaml", text, strlen(text), template_path);
}

/* Reads the project, whose status must agree with its problems. */
static void read_project(const li_project_options *options)
{
    li_error err = LI_ERROR_INIT;
    const li_project_problem *problem;
    li_project *project;
    li_status status = li_project_read(template_path, options, &project, &err);
    int has_error = 0;
    size_t i;

    MUST(project);
    for (i = 0; (problem = li_project_get_problem(project, i)) != NULL; i++) {
        MUST(problem->text[0]);
        if (problem->is_error)
            has_error = 1;
    }
    MUST(status == (has_error ? LI_E_INVALID : LI_OK));
    MUST(status == LI_OK || err.text[0]);
    li_project_free(project);
}

#endif

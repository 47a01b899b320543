/* build_job.c - runs a build tool in the background, and prints its result. Its output is shown only if it fails. */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "server/reload/pipeline.h"

enum { OUTPUT_MAX = 256 << 10 };

/* Build tools end with their errors, so the older half goes when the buffer is full. */
static void on_output(void *user, const char *text, size_t len)
{
    lii_buf *output = &((build_job *)user)->output;

    if (output->len > OUTPUT_MAX) {
        memmove(output->data, output->data + output->len - OUTPUT_MAX / 2, OUTPUT_MAX / 2);
        output->len = OUTPUT_MAX / 2;
    }
    lii_buf_add(output, text, len);
}

static void on_end(void *user, int32_t status, int32_t is_out_of_memory)
{
    build_job *job = user;
    int wake_fd = job->wake_fd;

    (void)is_out_of_memory;
    job->status = status;
    job->has_ended = 1;
    eventfd_write(wake_fd, 1);
}

void build_job_start(project *proj, build_job *job, char *const *arguments, const char *folder)
{
    li_process_options options = LI_PROCESS_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;
    li_processes *processes = processes_get(proj->runtimes, &err);
    struct timespec now;

    clock_gettime(CLOCK_REALTIME_COARSE, &now); /* files get their times from this clock */
    job->process = NULL;
    job->has_ended = 0;
    job->wake_fd = proj->context->wake_fd;
    job->started_ms = clock_ms(CLOCK_MONOTONIC);
    job->started_ns = sources_time_ns(&now);
    lii_buf_init(&job->output, &lii_malloc_allocator);
    options.arguments = (const char *const *)arguments;
    options.environment = (const char *const *)environ;
    options.directory = folder;
    options.on_output = on_output;
    options.on_end = on_end;
    options.user = job;
    if (arguments && processes && li_process_start(processes, &options, &job->process, &err) == LI_OK)
        return;
    job->process = NULL;
    lii_buf_add_z(&job->output, arguments ? err.text : "out of memory");
    on_end(job, 127, 0);
}

/* main.c has blocked these signals, and the main loop reads them. */
static int is_told_to_stop(void)
{
    sigset_t pending;

    sigpending(&pending);
    return sigismember(&pending, SIGINT) || sigismember(&pending, SIGTERM) || sigismember(&pending, SIGHUP);
}

void build_job_wait(build_job *job)
{
    const struct timespec pause = { 0, 1000000 };

    while (!job->has_ended) {
        if (is_told_to_stop())
            li_process_end(job->process, 1000);
        nanosleep(&pause, NULL);
    }
}

static void print_failure(const build_job *job, const char *name)
{
    const lii_buf *output = &job->output;

    if (output->len > 0) {
        fwrite(output->data, 1, output->len, stderr);
        if (output->data[output->len - 1] != '\n')
            fputc('\n', stderr);
    }
    if (job->status < 0)
        fprintf(stderr, "%s: build failed with signal %d; the code is not reloaded\n", name, -job->status);
    else
        fprintf(stderr, "%s: build failed with exit status %d; the code is not reloaded\n", name, job->status);
}

int build_job_finish(build_job *job, const char *name)
{
    li_process_free(job->process);
    job->process = NULL;
    if (job->status == 0)
        printf("%s: built in %llu ms\n", name, (unsigned long long)(clock_ms(CLOCK_MONOTONIC) - job->started_ms));
    else
        print_failure(job, name);
    fflush(stdout);
    lii_buf_fini(&job->output);
    return job->status == 0;
}

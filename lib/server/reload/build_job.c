/* build_job.c - runs a build tool in the background, and collects its output, for the builds of both kinds. */
#include <sys/eventfd.h>
#include <unistd.h>

#include "server/reload/pipeline.h"

enum { OUTPUT_MAX = 256 << 10 };

/* Build tools end with their errors, so the older half goes when the buffer is full. */
static void on_output(void *user, const char *text, size_t len)
{
    build_job *job = user;
    lii_buf *output = &job->output;

    pthread_mutex_lock(&job->lock);
    if (output->len > OUTPUT_MAX) {
        memmove(output->data, output->data + output->len - OUTPUT_MAX / 2, OUTPUT_MAX / 2);
        output->len = OUTPUT_MAX / 2;
    }
    lii_buf_add(output, text, len);
    pthread_mutex_unlock(&job->lock);
    if (job->is_followed)
        eventfd_write(job->wake_fd, 1);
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

    job->process = NULL;
    job->has_ended = 0;
    job->is_followed = 0;
    job->wake_fd = proj->context->wake_fd;
    job->started_ms = clock_ms(CLOCK_MONOTONIC);
    job->started_ns = file_now_ns();
    pthread_mutex_init(&job->lock, NULL);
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

/* The text ends with a line break, and has no NUL within it. */
char *build_job_take_output(build_job *job)
{
    lii_buf *output = &job->output;
    char *text = NULL;
    size_t len = 0;

    pthread_mutex_lock(&job->lock);
    if (output->len > 0)
        text = malloc(output->len + 2);
    for (size_t i = 0; text && i < output->len; i++)
        if (output->data[i])
            text[len++] = output->data[i];
    if (text)
        strcpy(text + len, len > 0 && text[len - 1] == '\n' ? "" : "\n");
    lii_buf_clear(output);
    pthread_mutex_unlock(&job->lock);
    return text;
}

void build_job_finish(build_job *job)
{
    li_process_free(job->process);
    job->process = NULL;
    lii_buf_fini(&job->output);
    pthread_mutex_destroy(&job->lock);
}

/* replay.c - replays the history of a durable execution against a Python or Node function, for `lambdainvoke durable
 * replay`. It runs one of the replay scripts of scripts/ in a process outside the engine. The script reads the history
 * from the file on its standard input, and overwrites the file with the operations that the function called. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/runtime/runtime.h"

enum { START_S = 30 }; /* to load its modules; then it has its own time */

typedef struct replay {
    runtimes *all;
    char *function, *history;
    size_t function_len, history_len;
    void (*done)(void *user, li_status status, const li_error *err);
    void *done_user;
    generation *g;
    cJSON *attributes;
    char *answer;
    char last[200]; /* what the process has printed last */
    pthread_mutex_t lock;
    pthread_cond_t ended;
    int is_over; /* lock */
} replay;

/* ---- what the process does, told by the thread that watches */

static void on_output(void *user, const char *text, size_t len)
{
    replay *r = user;

    while (len > 0 && text[len - 1] == '\n')
        len--;
    while (memchr(text, '\n', len)) {
        len--;
        text++;
    }
    if (len > 0 && text[0] != '\x1e') /* that would be a notice for the server */
        snprintf(r->last, sizeof r->last, "%.*s", (int)(len < sizeof r->last ? len : sizeof r->last), text);
}

static void on_end(void *user, int32_t status, int32_t is_out_of_memory)
{
    replay *r = user;

    if (is_out_of_memory)
        snprintf(r->last, sizeof r->last, "the process exceeded the function's MemorySize");
    else if (!r->last[0])
        snprintf(r->last, sizeof r->last, "the process exited with status %d", (int)status);
    pthread_mutex_lock(&r->lock);
    r->is_over = 1;
    pthread_cond_signal(&r->ended);
    pthread_mutex_unlock(&r->lock);
}

/* ---- */

static void take_attributes(void *user, const char *json, size_t len)
{
    ((replay *)user)->attributes = cJSON_ParseWithLength(json, len);
}

static li_status fail(li_error *err, li_status status, const char *why)
{
    snprintf(err->text, sizeof err->text, "%.*s", (int)sizeof err->text - 1, why);
    return status;
}

/* 0: it has not ended in time. */
static int wait_for_end(replay *r, unsigned seconds)
{
    struct timespec until;
    int is_over;

    clock_gettime(CLOCK_REALTIME, &until);
    until.tv_sec += seconds;
    pthread_mutex_lock(&r->lock);
    while (!r->is_over && pthread_cond_timedwait(&r->ended, &r->lock, &until) != ETIMEDOUT) {
    }
    is_over = r->is_over;
    pthread_mutex_unlock(&r->lock);
    return is_over;
}

/* {"Calls":…}, or {"Error":…}; or the event, if it did not come so far. */
static li_status read_answer(replay *r, int file, li_slice *answer, li_error *err)
{
    static const char calls[] = "{\"Calls\"";
    struct stat of;
    ssize_t n = -1;
    const char *message;
    cJSON *document;

    if (fstat(file, &of) == 0 && (r->answer = malloc((size_t)of.st_size + 1)) != NULL)
        n = pread(file, r->answer, (size_t)of.st_size, 0);
    if (n < 0)
        return fail(err, LI_E_NOMEM, "out of memory for the replay");
    *answer = (li_slice){ r->answer, (size_t)n };
    if ((size_t)n > sizeof calls && memcmp(r->answer, calls, sizeof calls - 1) == 0)
        return LI_OK;
    document = cJSON_ParseWithLength(r->answer, (size_t)n);
    message = cJSON_GetStringValue(cJSON_GetObjectItem(document, "Error"));
    fail(err, LI_E_INVALID, message ? message : r->last);
    cJSON_Delete(document);
    return LI_E_INVALID;
}

static li_status start(replay *r, const process_spec *of, int file, li_process **process, li_error *err)
{
    li_process_options options;
    process_command command;
    char why[PATH_TEXT];
    li_status status;

    if (command_make(of, NULL, &command, why, sizeof why) != 0) {
        status = fail(err, LI_E_NOTSUP, why);
    } else {
        options = process_options(of, &command);
        options.on_output = on_output;
        options.on_end = on_end;
        options.user = r;
        options.input = file;
        status = li_process_start(processes_get(r->all, err), &options, process, err);
    }
    command_free(&command);
    return status;
}

/* For li_durable_replay_program. */
static li_status run(void *user, li_slice event, li_slice *answer, li_error *err)
{
    replay *r = user;
    process_spec of = { .attributes = r->attributes,
                        .address = "",
                        .initialization = "on-demand",
                        .log_stream = "replay",
                        .is_replay = 1 };
    int file = memfd_create("replay", MFD_CLOEXEC);
    process_code code = { .code = NULL };
    li_process *process = NULL;
    unsigned seconds;
    li_status status;
    const char *why;
    int is_over;

    of.info.size = sizeof of.info;
    status = li_function_describe(r->g->engine, r->function, r->function_len, NULL, 0, &of.info, err);
    if (status == LI_OK && (file < 0 || pwrite(file, event.ptr, event.len, 0) != (ssize_t)event.len))
        status = fail(err, LI_E_IO, strerror(errno));
    if (status == LI_OK && (why = process_open_code(r->all, &of, &code, NULL, err)) != NULL)
        status = why == err->text ? LI_E_INVALID : fail(err, LI_E_NOTSUP, why);
    if (status == LI_OK)
        status = start(r, &of, file, &process, err);
    if (status == LI_OK) {
        seconds = START_S + of.info.timeout_ms / 1000;
        is_over = wait_for_end(r, seconds);
        li_process_free(process); /* nothing is told from here on */
        if (!is_over)
            snprintf(r->last, sizeof r->last, "the process did not finish within %u seconds", seconds);
        status = read_answer(r, file, answer, err);
    }
    process_close_code(r->all, &code);
    if (file >= 0)
        close(file);
    return status;
}

/* ---- a thread for each, and one process at a time: others wait, and are as many as their clients have connections */

static void *work(void *user)
{
    static pthread_mutex_t one = PTHREAD_MUTEX_INITIALIZER;
    li_error err = LI_ERROR_INIT;
    replay *r = user;
    li_status status;

    pthread_mutex_lock(&one);
    status = li_function_get_attributes(r->g->engine, r->function, r->function_len, NULL, 0, take_attributes, r, &err);
    if (status == LI_OK)
        status = li_durable_replay_program(r->g->engine, r->function, r->function_len, r->history, r->history_len, run,
                                           r, &err);
    pthread_mutex_unlock(&one);
    r->g->n_requests--;
    r->done(r->done_user, status, &err);
    pthread_mutex_destroy(&r->lock);
    pthread_cond_destroy(&r->ended);
    cJSON_Delete(r->attributes);
    free(r->answer);
    free(r);
    return NULL;
}

void replay_begin(runtimes *all, li_slice function, li_slice history,
                  void (*done)(void *done_user, li_status status, const li_error *err), void *done_user)
{
    replay *r = calloc(1, sizeof *r + function.len + history.len);
    li_error err = LI_ERROR_INIT;
    pthread_t thread;

    if (r) {
        r->all = all;
        r->function = memcpy(r + 1, function.ptr, function.len);
        r->function_len = function.len;
        r->history = memcpy(r->function + function.len, history.ptr, history.len);
        r->history_len = history.len;
        r->done = done;
        r->done_user = done_user;
        pthread_mutex_init(&r->lock, NULL);
        pthread_cond_init(&r->ended, NULL);
        r->g = generation_take(all->context);
        if (pthread_create(&thread, NULL, work, r) == 0) {
            pthread_detach(thread);
            return;
        }
        r->g->n_requests--;
        free(r);
    }
    fail(&err, LI_E_NOMEM, "out of memory for the replay");
    done(done_user, LI_E_NOMEM, &err);
}

/* workers.c - the engine's side: an executor whose environments are processes with C handlers. */
#include "base/os.h"

#ifdef LII_HAVE_EXECUTOR

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/process.h>

#include "base/error.h"
#include "base/slice.h"
#include "engine/extend.h"
#include "executor/wire.h"

enum { LAST_OUTPUT_MAX = 512 };

typedef struct workers {
    li_processes *processes;
    size_t n;
    char *arguments[]; /* n of them, then the place of the name, then NULL */
} workers;

typedef struct worker {
    li_process *process;
    int fd;
    lii_buf answer;
    uint64_t memory_bytes;
    char name[72]; /* of its function */
    struct {
        pthread_mutex_t lock;
        pthread_cond_t ended;
        li_invocation *invocation; /* whose log it writes; NULL: nobody's */
        int is_ended, is_out_of_memory;
        int32_t status;
        char last_output[LAST_OUTPUT_MAX]; /* the end of what it has printed since its last response */
        size_t last_output_len;
    } locked;
} worker;

/* ---- what is heard of it */

static void keep_last_output_locked(worker *w, const char *text, size_t len)
{
    char *output = w->locked.last_output;
    size_t n_new = len < LAST_OUTPUT_MAX ? len : LAST_OUTPUT_MAX;
    size_t n_old = w->locked.last_output_len;

    if (n_old > LAST_OUTPUT_MAX - n_new)
        n_old = LAST_OUTPUT_MAX - n_new;
    memmove(output, output + w->locked.last_output_len - n_old, n_old);
    memcpy(output + n_old, text + len - n_new, n_new);
    w->locked.last_output_len = n_old + n_new;
}

/* Makes one line of it, because the error goes into a log line. Call this only after the process has ended. */
static li_slice join_last_output(worker *w)
{
    char *output = w->locked.last_output;
    size_t len = w->locked.last_output_len;
    size_t start = 0;

    for (size_t i = 0; i < len; i++)
        if ((unsigned char)output[i] < ' ')
            output[i] = ' ';
    while (len > 0 && output[len - 1] == ' ')
        len--;
    while (start < len && (output[start] & 0xC0) == 0x80) /* the rest of a UTF-8 character */
        start++;
    return lii_slice(output + start, len - start);
}

static void on_output(void *user, const char *text, size_t len)
{
    worker *w = user;

    pthread_mutex_lock(&w->locked.lock);
    keep_last_output_locked(w, text, len);
    if (w->locked.invocation)
        li_invocation_log(w->locked.invocation, text, text[len - 1] == '\n' ? len - 1 : len);
    pthread_mutex_unlock(&w->locked.lock);
}

static void on_end(void *user, int32_t status, int32_t is_out_of_memory)
{
    worker *w = user;

    pthread_mutex_lock(&w->locked.lock);
    w->locked.status = status;
    w->locked.is_out_of_memory = is_out_of_memory;
    w->locked.is_ended = 1;
    pthread_cond_signal(&w->locked.ended);
    pthread_mutex_unlock(&w->locked.lock);
}

static void set_invocation(worker *w, li_invocation *invocation)
{
    pthread_mutex_lock(&w->locked.lock);
    w->locked.invocation = invocation;
    pthread_mutex_unlock(&w->locked.lock);
}

static void forget_last_output(worker *w)
{
    pthread_mutex_lock(&w->locked.lock);
    w->locked.last_output_len = 0;
    pthread_mutex_unlock(&w->locked.lock);
}

/* ---- its life */

static void delete_worker(worker *w)
{
    li_process_free(w->process);
    if (w->fd >= 0)
        close(w->fd);
    lii_buf_fini(&w->answer);
    pthread_cond_destroy(&w->locked.ended);
    pthread_mutex_destroy(&w->locked.lock);
    lii_free(&lii_malloc_allocator, w);
}

static li_status start(const workers *all, worker *w, li_error *err)
{
    li_process_options options = LI_PROCESS_OPTIONS_INIT;
    const char *arguments[64];
    int pair[2];
    li_status status;

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0)
        return lii_fail(err, LI_E_FULL, LI_DETAIL_NONE, "worker", LI_Z,
                        "cannot create a socket for a worker process: %s", strerror(errno));
    memcpy(arguments, all->arguments, (all->n + 2) * sizeof *arguments);
    arguments[all->n] = w->name;
    options.arguments = arguments;
    options.environment = (const char *const *)environ;
    options.memory_bytes = w->memory_bytes;
    options.on_output = on_output;
    options.on_end = on_end;
    options.user = w;
    options.input = pair[1];
    w->fd = pair[0];
    forget_last_output(w);
    status = li_process_start(all->processes, &options, &w->process, err);
    close(pair[1]);
    return status;
}

static int32_t init_worker(void *self, li_init *init, void **environment)
{
    worker *w = lii_calloc(&lii_malloc_allocator, 1, sizeof *w);
    li_function_info info = { .size = sizeof info };
    li_error err = LI_ERROR_INIT;

    if (!w) {
        li_init_fail(init, "Runtime.OutOfMemory", "Out of memory for a worker");
        return LI_FAILED;
    }
    w->fd = -1;
    lii_buf_init(&w->answer, &lii_malloc_allocator);
    pthread_mutex_init(&w->locked.lock, NULL);
    pthread_cond_init(&w->locked.ended, NULL);
    li_init_describe(init, &info);
    snprintf(w->name, sizeof w->name, "%.71s", info.name);
    w->memory_bytes = (uint64_t)info.memory_mb << 20;
    if (start(self, w, &err) != LI_OK) {
        li_init_fail(init, "Runtime.InvalidEntrypoint", err.text);
        delete_worker(w);
        return LI_FAILED;
    }
    *environment = w;
    return LI_DONE;
}

static void retire_worker(void *self, void *environment, int32_t reason)
{
    (void)self;
    (void)reason;
    delete_worker(environment);
}

/* ---- a call */

/* Start another process if the last one has ended since its last response, or was killed for its memory. LI_GONE cannot
 * do this, because C handlers call this executor too. */
static li_status revive(const workers *all, worker *w, li_error *err)
{
    struct pollfd fd = { w->fd, 0, 0 }; /* its socket closes before its end is reported */
    int is_ended;

    pthread_mutex_lock(&w->locked.lock);
    is_ended = w->locked.is_ended;
    pthread_mutex_unlock(&w->locked.lock);
    if (w->process && !is_ended && poll(&fd, 1, 0) <= 0)
        return LI_OK;
    li_process_free(w->process); /* no callback runs after this */
    if (w->fd >= 0)
        close(w->fd);
    w->process = NULL;
    w->fd = -1;
    w->locked.is_ended = 0;
    return start(all, w, err);
}

static void fail_out_of_memory(li_invocation *invocation, li_slice output)
{
    char message[LAST_OUTPUT_MAX + 80];

    snprintf(message, sizeof message, "Runtime exited with error: signal: killed%s%.*s",
             output.len > 0 ? LII_LAST_OUTPUT : "", (int)output.len, output.ptr);
    li_invocation_fail(invocation, "Runtime.OutOfMemory", message);
}

static void await_child_end(worker *w)
{
    pthread_mutex_lock(&w->locked.lock);
    while (!w->locked.is_ended)
        pthread_cond_wait(&w->locked.ended, &w->locked.lock);
    pthread_mutex_unlock(&w->locked.lock);
}

/* Fails the invocation of a child that was stopped because its response has another version. */
static int32_t refuse_child(worker *w, li_invocation *invocation, uint32_t version)
{
    char message[200];

    await_child_end(w);
    snprintf(message, sizeof message,
             "the child process uses version %u of the worker protocol, but its parent uses version %d; "
             "link both with the same release of liblambdainvoke",
             (unsigned)version, LII_WIRE_VERSION);
    li_invocation_fail(invocation, "Runtime.InvalidEntrypoint", message);
    return LI_FAILED;
}

/* Fails the invocation of a child that has gone, with the cause of its end. */
static int32_t tell_end(worker *w, li_invocation *invocation)
{
    await_child_end(w);
    if (w->locked.is_out_of_memory)
        fail_out_of_memory(invocation, join_last_output(w));
    else
        lii_invocation_exit_with(invocation, w->locked.status, join_last_output(w));
    return LI_FAILED;
}

/* Sends the call and waits for a response, until just after the deadline. Returns what lii_wire_read does. */
static int call_child(worker *w, li_invocation *invocation, lii_wire *answer)
{
    li_slice parts[LII_WIRE_PARTS] = { { NULL, 0 } };
    lii_wire head = { .version = LII_WIRE_VERSION };

    parts[0].ptr = li_invocation_get_payload(invocation, &parts[0].len);
    parts[1].ptr = li_invocation_get_client_context(invocation, &parts[1].len);
    parts[2] = lii_slice(li_invocation_get_trace(invocation), LI_Z);
    for (int i = 0; i < LII_WIRE_PARTS; i++)
        head.len[i] = parts[i].len;
    li_id_parse(li_invocation_get_request_id(invocation), LI_Z, &head.id);
    head.details.remaining_ms = li_invocation_remaining_ms(invocation);
    head.details.attempt = li_invocation_get_attempt(invocation);
    head.details.memory_mb = li_invocation_get_memory_mb(invocation);
    head.details.can_retry = (uint64_t)lii_invocation_can_retry(invocation);
    if (lii_wire_write(w->fd, &head, parts, (int64_t)head.details.remaining_ms + 1) != 0)
        return -1;
    return lii_wire_read(w->fd, answer, &w->answer, (int64_t)li_invocation_remaining_ms(invocation) + 1);
}

static void pass_on_retry(li_invocation *invocation, const lii_wire *answer)
{
    uint64_t after_ms = answer->details.retry_after_ms;

    if (after_ms == LII_RETRY_BY_POLICY)
        return;
    if (after_ms == LII_RETRY_SNOOZE)
        li_invocation_snooze(invocation, answer->details.snooze_ms);
    else if (after_ms == LII_RETRY_NEVER)
        li_invocation_no_retry(invocation);
    else
        li_invocation_retry_after(invocation, after_ms);
}

static int32_t run_worker(void *self, li_invocation *invocation, void *environment)
{
    worker *w = environment;
    lii_wire answer = { 0 };
    li_error err = LI_ERROR_INIT;
    int got;

    if (revive(self, w, &err) != LI_OK) {
        li_invocation_fail(invocation, "Runtime.InvalidEntrypoint", err.text);
        return LI_FAILED;
    }
    set_invocation(w, invocation);
    got = call_child(w, invocation, &answer);
    if (got != 1)
        li_process_end(w->process, 0); /* it is late, or has closed its side: then it may still run */
    li_process_read(w->process);
    set_invocation(w, NULL);
    if (got == LII_WIRE_REFUSED)
        return refuse_child(w, invocation, answer.version);
    if (got != 1)
        return tell_end(w, invocation);
    forget_last_output(w);
    pass_on_retry(invocation, &answer);
    if (answer.function_error) {
        li_invocation_fail_document(invocation, w->answer.data, answer.len[0],
                                    answer.function_error == LI_FUNCTION_ERROR_HANDLED);
        return LI_FAILED;
    }
    return li_invocation_respond(invocation, w->answer.data, answer.len[0]) == LI_OK ? LI_DONE : LI_FAILED;
}

/* ---- the executor */

li_status li_workers_new(li_processes *processes, const char *const *arguments, li_executor *executor, li_error *err)
{
    static const li_executor_ops ops = { sizeof ops,    1,    0,   "worker", init_worker, run_worker, NULL,
                                         retire_worker, NULL, NULL };
    size_t n = 0;
    size_t i;
    workers *all;

    while (arguments && arguments[n])
        n++;
    if (!processes || !executor || n == 0 || n > 60)
        return lii_fail(err, LI_E_INVALID, LI_DETAIL_NONE, "arguments", LI_Z,
                        "the command of a worker process must have 1 to 60 arguments");
    all = lii_calloc(&lii_malloc_allocator, 1, sizeof *all + (n + 2) * sizeof *all->arguments);
    if (!all)
        return lii_no_memory(err, "workers");
    all->processes = processes;
    all->n = n;
    executor->ops = &ops;
    executor->self = all;
    for (i = 0; i < n; i++) {
        all->arguments[i] = lii_copy_text(&lii_malloc_allocator, arguments[i], LI_Z);
        if (!all->arguments[i]) {
            li_workers_free(executor);
            return lii_no_memory(err, "workers");
        }
    }
    return LI_OK;
}

void li_workers_free(li_executor *executor)
{
    workers *all = executor ? executor->self : NULL;
    size_t i;

    for (i = 0; all && i < all->n; i++)
        lii_free(&lii_malloc_allocator, all->arguments[i]);
    lii_free(&lii_malloc_allocator, all);
    if (executor)
        executor->self = NULL;
}

#endif

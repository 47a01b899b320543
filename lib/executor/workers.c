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
#include "executor/wire.h"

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
    } locked;
} worker;

/* ---- what is heard of it */

static void on_output(void *user, const char *text, size_t len)
{
    worker *w = user;

    pthread_mutex_lock(&w->locked.lock);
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

/* It has gone: say how. */
static int32_t tell_end(worker *w, li_invocation *invocation)
{
    pthread_mutex_lock(&w->locked.lock);
    while (!w->locked.is_ended)
        pthread_cond_wait(&w->locked.ended, &w->locked.lock);
    pthread_mutex_unlock(&w->locked.lock);
    if (w->locked.is_out_of_memory)
        li_invocation_fail(invocation, "Runtime.OutOfMemory", "Runtime exited with error: signal: killed");
    else
        li_invocation_exit(invocation, w->locked.status);
    return LI_FAILED;
}

static int32_t run_worker(void *self, li_invocation *invocation, void *environment)
{
    worker *w = environment;
    li_slice parts[LII_WIRE_PARTS] = { { NULL, 0 } };
    lii_wire head, answer;
    li_error err = LI_ERROR_INIT;
    int got;

    if (revive(self, w, &err) != LI_OK) {
        li_invocation_fail(invocation, "Runtime.InvalidEntrypoint", err.text);
        return LI_FAILED;
    }
    memset(&head, 0, sizeof head);
    memset(&answer, 0, sizeof answer);
    parts[0].ptr = li_invocation_get_payload(invocation, &parts[0].len);
    parts[1].ptr = li_invocation_get_client_context(invocation, &parts[1].len);
    parts[2] = lii_slice(li_invocation_get_trace(invocation), LI_Z);
    li_id_parse(li_invocation_get_request_id(invocation), LI_Z, &head.id);
    for (got = 0; got < LII_WIRE_PARTS; got++)
        head.len[got] = parts[got].len;
    set_invocation(w, invocation);
    got = lii_wire_write(w->fd, &head, parts, (int64_t)li_invocation_remaining_ms(invocation) + 1); /* past it */
    if (got == 0)
        got = lii_wire_read(w->fd, &answer, &w->answer, (int64_t)li_invocation_remaining_ms(invocation) + 1);
    if (got != 1)
        li_process_end(w->process, 0); /* it is late, or has closed its side: then it may still run */
    li_process_read(w->process);
    set_invocation(w, NULL);
    if (got != 1)
        return tell_end(w, invocation);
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

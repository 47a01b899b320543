/* outbox.c - the worker process of outbox.py. It appends each job's request ID and payload to the file "runs", and ends with its input.
 * Environment variables configure it. With KILL_AT=N, it kills itself before its Nth write, sync or unlink.
 * With READS=1, it appends a line to the file "reads" for each read of the outbox, and never reads without a cause. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sqlite3.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/sqlite.h>

#include "base/private.h"

static li_error why = LI_ERROR_INIT;
static atomic_int steps_left;
static int runs;
static int reads;
static atomic_int inotify = -1;
static int32_t (*read_outbox)(void *self);

static void step(void)
{
    if (atomic_fetch_sub(&steps_left, 1) == 1)
        raise(SIGKILL);
}

/* These replace libc's functions, also for SQLite. A killed process loses nothing that it has not synced. */
ssize_t pwrite64(int fd, const void *data, size_t len, off64_t at)
{
    struct iovec piece = { (void *)data, len };

    step();
    return pwritev64(fd, &piece, 1, at);
}

int fsync(int fd)
{
    (void)fd;
    step();
    return 0;
}

int fdatasync(int fd)
{
    return fsync(fd);
}

int unlink(const char *path)
{
    step();
    return unlinkat(AT_FDCWD, path, 0);
}

static void must(li_status status)
{
    if (status == LI_OK)
        return;
    fprintf(stderr, "%s: %s\n", li_status_name(status), why.text);
    exit(1);
}

static int setting(const char *name)
{
    const char *text = getenv(name);

    return text ? atoi(text) : 0;
}

int inotify_init1(int flags)
{
    errno = EMFILE;
    if (!setting("NO_INOTIFY"))
        inotify = (int)syscall(SYS_inotify_init1, flags);
    return inotify;
}

/* A watch that succeeds and reports nothing is what a network file system gives. */
int inotify_add_watch(int fd, const char *path, uint32_t mask)
{
    errno = ENOSPC;
    if (setting("NO_WATCHES"))
        return -1;
    if (setting("NO_EVENTS"))
        return 1;
    return (int)syscall(SYS_inotify_add_watch, fd, path, mask);
}

static int32_t read_and_note(void *self)
{
    int32_t result = read_outbox(self);

    dprintf(reads, "%d\n", result);
    return result;
}

/* The SQLite library calls this in place of the core's function. */
li_status li_private_engine_feed(li_engine *engine, const li_private_feeder *feeder)
{
    li_status (*feed)(li_engine *, const li_private_feeder *) = dlsym(RTLD_NEXT, "li_private_engine_feed");
    li_private_feeder changed = *feeder;

    if (setting("READS")) {
        reads = open("reads", O_WRONLY | O_APPEND | O_CREAT, 0600);
        read_outbox = feeder->poll;
        changed.poll = read_and_note;
        changed.watched_poll_ms = 3600000;
    }
    return feed(engine, &changed);
}

static int32_t record(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);

    (void)environment;
    (void)user;
    dprintf(runs, "%s %.*s\n", li_invocation_get_request_id(invocation), (int)len, payload);
    return LI_DONE;
}

static void print_warning(void *self, int32_t level, const char *text, size_t len)
{
    (void)self;
    if (level <= LI_LOG_WARN)
        fprintf(stderr, "%.*s\n", (int)len, text);
}

static li_engine *open_engine(void)
{
    static const li_logger_ops ops = { sizeof ops, 1, LI_LOGGER_NO_HANDLERS, "stderr", print_warning };
    static const li_logger logger = { &ops, NULL };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    const char *outbox = getenv("OUTBOX");
    const char *queue = getenv("QUEUE");
    li_engine *engine;

    options.logger = &logger;
    spec.name = li_z("job");
    if (setting("POLL_MODE"))
        spec.binding = li_z("poll:");
    else
        spec.handler = record;
    spec.timeout_ms = 120000;
    steps_left = setting("KILL_IN_OPEN_AT");
    sqlite3_hard_heap_limit64(setting("SQLITE_BYTES"));
    if (queue && queue[0])
        must(li_part_sqlite()->open_jobs((li_slice){ queue, strlen(queue) }, NULL, &options.queue, &options.store,
                                         &why));
    if (setting("JOB_QUEUE"))
        must(li_jobs_open(&engine, NULL, NULL, &logger, &options, &why));
    else
        must(li_engine_new(&engine, &options, &why));
    must(li_function_register(engine, &spec, NULL, &why));
    if (setting("MAX_JOBS"))
        must(li_config_set(engine, "limits.queued_events", setting("MAX_JOBS"), &why));
    if (outbox && outbox[0]) {
        must(li_sqlite_outbox_attach(engine, outbox, LI_Z, &why));
        if (li_sqlite_outbox_attach(engine, outbox, LI_Z, NULL) != LI_E_CONFLICT)
            abort();
    }
    return engine;
}

static void fork_and_abandon(li_engine *engine)
{
    pid_t child = fork();
    int result;

    if (child == 0) {
        li_engine_abandon(engine);
        _exit(inotify < 0 || fcntl(inotify, F_GETFD) >= 0);
    }
    if (waitpid(child, &result, 0) != child || result != 0)
        abort();
    dprintf(runs, "- forked\n");
}

static void take_job(li_engine *engine)
{
    li_invocation *invocation;

    must(li_next(engine, NULL, 0, 100, &invocation));
    if (!invocation)
        return;
    record(invocation, NULL, NULL);
    must(li_respond(invocation, NULL, 0));
}

/* Each byte of the input asks for a fork. */
static int has_input_ended(li_engine *engine, const struct pollfd *input)
{
    char byte;

    if (!input->revents)
        return 0;
    if (read(input->fd, &byte, 1) != 1)
        return 1;
    fork_and_abandon(engine);
    return 0;
}

int main(void)
{
    li_engine *engine = open_engine();
    struct pollfd fds[2] = { { STDIN_FILENO, POLLIN, 0 }, { -1, POLLIN, 0 } };
    int n_workers = setting("WORKERS");
    int is_polling = setting("POLL_MODE");

    runs = open("runs", O_WRONLY | O_APPEND | O_CREAT, 0600);
    steps_left = setting("KILL_AT");
    if (n_workers > 0)
        must(li_engine_start(engine, (uint32_t)n_workers, &why));
    else
        fds[1].fd = li_engine_fd(engine);
    do {
        if (is_polling)
            take_job(engine);
        else if (n_workers == 0)
            must(li_engine_run_until_idle(engine, NULL));
        poll(fds, 2, is_polling ? 0 : -1);
    } while (!has_input_ended(engine, &fds[0]));
    steps_left = 0;
    if (is_polling) /* without workers, the last response is stored only by another step */
        must(li_engine_shutdown(engine, 120000, NULL, &why));
    else
        must(li_engine_stop(engine, 120000, NULL, NULL));
    must(li_engine_free(engine));
    return 0;
}

/* sqlite_locks.c - the application of sqlite_locks.py. It has a job queue, an outbox and an SQLite connection of its
 * own. It reads one command from each line, and prints one line in response. */
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/sqlite.h>

static li_error why = LI_ERROR_INIT;
static li_engine_options options;
static li_engine *engine;
static sqlite3 *db;
static char held_file[100];
static int is_old_kernel;

static void serve(void);

/* This replaces libc's function. SQLite syncs a commit while it holds the write lock, so after "hold NAME" the next
 * commit to that database stops there, and commands are served until "go". */
int fdatasync(int fd)
{
    char link[40];
    char path[4096] = "";

    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof path - 1) < 0 || !held_file[0] || !strstr(path, held_file))
        return 0;
    held_file[0] = '\0';
    puts("held");
    serve();
    return 0;
}

int fsync(int fd)
{
    return fdatasync(fd);
}

/* This replaces libc's function, so that "old-kernel" can take the open file description locks away. */
int fcntl64(int fd, int command, ...)
{
    va_list arguments;
    void *argument;

    va_start(arguments, command);
    argument = va_arg(arguments, void *);
    va_end(arguments);
    if (is_old_kernel && (command == F_OFD_GETLK || command == F_OFD_SETLK)) {
        errno = EINVAL;
        return -1;
    }
    return (int)syscall(SYS_fcntl, fd, command, argument);
}

static const char *imitate_old_kernel(const char *unused)
{
    (void)unused;
    is_old_kernel = 1;
    return "ok";
}

/* Makes "unix" what it is with SQLITE_OMIT_DEPRECATED. */
static const char *omit_deprecated(const char *unused)
{
    (void)unused;
    sqlite3_vfs_find("unix")->xCurrentTime = NULL;
    return "ok";
}

static int32_t record(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);
    int runs = open("runs", O_WRONLY | O_APPEND | O_CREAT, 0600);

    (void)environment;
    (void)user;
    dprintf(runs, "%s %.*s\n", li_invocation_get_request_id(invocation), (int)len, payload);
    close(runs);
    return LI_DONE;
}

static const char *text_of(li_status status)
{
    return status == LI_OK ? "ok" : li_status_name(status);
}

static const char *open_queue(const char *path)
{
    options = (li_engine_options)LI_ENGINE_OPTIONS_INIT;
    options.logger = li_logger_stderr();
    return text_of(li_part_sqlite()->open_jobs(li_z(path), NULL, &options.queue, &options.store, &why));
}

static const char *new_engine(const char *outbox)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_status status = li_engine_new(&engine, &options, &why);

    spec.name = li_z("job");
    spec.handler = record;
    spec.timeout_ms = 120000;
    if (status == LI_OK)
        status = li_function_register(engine, &spec, NULL, &why);
    if (status == LI_OK && outbox[0])
        status = li_sqlite_outbox_attach(engine, outbox, LI_Z, &why);
    return text_of(status);
}

static const char *free_engine(const char *unused)
{
    (void)unused;
    li_engine_stop(engine, 120000, NULL, NULL);
    return text_of(li_engine_free(engine));
}

static const char *start_workers(const char *n)
{
    return text_of(li_engine_start(engine, (uint32_t)atoi(n), &why));
}

static const char *send_job(const char *payload)
{
    return text_of(li_invoke_event(engine, "job", LI_Z, payload, LI_Z, NULL, NULL, &why));
}

static const char *run_jobs(const char *unused)
{
    uint64_t n_done = 0;
    li_status status;

    (void)unused;
    usleep(60000); /* a read of the outbox is due within 50 ms of a write, and otherwise within 250 ms */
    status = li_engine_run_until_idle(engine, &n_done);
    if (status != LI_OK || n_done > 0)
        return text_of(status);
    usleep(200000);
    return text_of(li_engine_run_until_idle(engine, NULL));
}

static const char *check_file(const char *path)
{
    return text_of(li_sqlite_check(path, LI_Z, NULL, NULL, NULL, &why));
}

static const char *connect_to(const char *path)
{
    sqlite3_close(db);
    db = NULL;
    if (path[0] && sqlite3_open(path, &db) != SQLITE_OK)
        return sqlite3_errmsg(db);
    return "ok";
}

static const char *run_sql(const char *sql)
{
    return sqlite3_exec(db, sql, NULL, NULL, NULL) == SQLITE_OK ? "ok" : sqlite3_errmsg(db);
}

/* Takes or releases exclusive locks on all read marks of the WAL index, which SQLite itself holds only for a moment. */
static const char *lock_read_marks(const char *how)
{
    enum { FIRST_READ_MARK = 3, READ_MARKS = 5 };
    int flags = SQLITE_SHM_EXCLUSIVE | (strcmp(how, "lock") == 0 ? SQLITE_SHM_LOCK : SQLITE_SHM_UNLOCK);
    sqlite3_file *file;

    sqlite3_file_control(db, "main", SQLITE_FCNTL_FILE_POINTER, &file);
    return file->pMethods->xShmLock(file, FIRST_READ_MARK, READ_MARKS, flags) == SQLITE_OK ? "ok" : "failed";
}

static int skip_sleep(sqlite3_vfs *vfs, int microseconds)
{
    (void)vfs;
    return microseconds;
}

/* SQLite tries for ten seconds to get a read mark. */
static const char *never_sleep(const char *unused)
{
    (void)unused;
    sqlite3_vfs_find("unix")->xSleep = skip_sleep;
    return "ok";
}

/* Runs a checkpoint through the VFS that was registered last, which is the outbox's. The outbox itself does so only
 * with a recent SQLite. */
static const char *checkpoint_as_outbox(const char *path)
{
    sqlite3 *other;
    int n_frames = 0;
    int n_copied = 0;
    int rc;

    sqlite3_open_v2(path, &other, SQLITE_OPEN_READWRITE, sqlite3_vfs_find(NULL)->pNext->zName);
    sqlite3_exec(other, "SELECT * FROM orders", NULL, NULL, NULL);
    rc = sqlite3_wal_checkpoint_v2(other, "main", SQLITE_CHECKPOINT_PASSIVE, &n_frames, &n_copied);
    sqlite3_close(other);
    if (rc != SQLITE_OK)
        return sqlite3_errstr(rc);
    return n_copied == n_frames ? "ok" : "partial";
}

static const char *hold_commit(const char *name)
{
    snprintf(held_file, sizeof held_file, "%s", name);
    return "ok";
}

/* Opens and closes each file whose name ends in the suffix, as a backup of the folder does. */
static const char *close_stray(const char *suffix)
{
    DIR *folder = opendir(".");

    for (const struct dirent *entry; folder && (entry = readdir(folder)) != NULL;) {
        size_t len = strlen(entry->d_name);

        if (len >= strlen(suffix) && strcmp(entry->d_name + len - strlen(suffix), suffix) == 0)
            close(open(entry->d_name, O_RDONLY));
    }
    return folder && closedir(folder) == 0 ? "ok" : "no folder";
}

/* The child answers with its pid, and waits to be killed. A raw child runs no handler of pthread_atfork. */
static const char *fork_child(const char *how)
{
    pid_t child = strstr(how, "raw") ? (pid_t)syscall(SYS_clone, SIGCHLD, 0, 0, 0, 0) : fork();

    if (child != 0)
        return NULL;
    if (strstr(how, "abandon"))
        li_engine_abandon(engine);
    printf("%d\n", (int)getpid());
    alarm(600);
    pause();
    _exit(0);
}

static const char *continue_in_child(const char *unused)
{
    (void)unused;
    if (fork() != 0)
        _exit(0);
    printf("%d\n", (int)getpid());
    return NULL;
}

static const char *count_copies(const char *unused)
{
    int (*shared)(void);

    (void)unused;
    *(void **)&shared = dlsym(RTLD_DEFAULT, "sqlite3_libversion_number");
    return shared == sqlite3_libversion_number ? "1" : "2";
}

/* An application's own VFS, which the library cannot replace. */
static const char *set_default_vfs(const char *name)
{
    static sqlite3_vfs vfs;

    vfs = *sqlite3_vfs_find(NULL);
    vfs.zName = strdup(name);
    return sqlite3_vfs_register(&vfs, 1) == SQLITE_OK ? "ok" : "failed";
}

static const struct {
    const char *name;
    const char *(*run)(const char *argument);
} commands[] = {
    { "queue", open_queue },
    { "engine", new_engine },
    { "free", free_engine },
    { "start", start_workers },
    { "send", send_job },
    { "run", run_jobs },
    { "check", check_file },
    { "connect", connect_to },
    { "sql", run_sql },
    { "hold", hold_commit },
    { "stray", close_stray },
    { "fork", fork_child },
    { "daemon", continue_in_child },
    { "copies", count_copies },
    { "vfs", set_default_vfs },
    { "marks", lock_read_marks },
    { "sleepless", never_sleep },
    { "checkpoint", checkpoint_as_outbox },
    { "old-kernel", imitate_old_kernel },
    { "omit-deprecated", omit_deprecated },
};

static const char *run_command(const char *name, const char *argument)
{
    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
        if (strcmp(commands[i].name, name) == 0)
            return commands[i].run(argument);
    return "unknown command";
}

static void serve(void)
{
    char line[1000];

    while (fgets(line, sizeof line, stdin) && strcmp(line, "go\n") != 0) {
        char *argument = line + strcspn(line, " \n");
        const char *response;

        line[strcspn(line, "\n")] = '\0';
        if (*argument)
            *argument++ = '\0';
        response = run_command(line, argument);
        if (response)
            puts(response);
    }
}

int main(void)
{
    setvbuf(stdout, NULL, _IOLBF, 0);
    serve();
    return 0;
}

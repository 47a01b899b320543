/* layer.c - checks, through the public API, what lib/base/os.h does differently on each system. run.sh runs it in an
 * empty folder on every platform, where the Check suites cannot be built.
 *
 *   layer             runs the checks
 *   layer write FILE  creates a queue file with one event
 *   layer read FILE   opens that file, perhaps on another platform, and prints how many events ran or why it is
 *                     refused */
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/process.h>
#include <lambdainvoke/project.h>
#include <lambdainvoke/sqlite.h>

#include <fcntl.h>

#if defined _WIN32
#define SYSTEM "Windows"
#elif defined __wasi__
#define SYSTEM "WebAssembly"
#else
#define SYSTEM "Linux"
#define HAS_FORK 1
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>
#endif

#define FOLDER "gr\xc3\xbc\xc3\x9f""e \xe6\x97\xa5\xe6\x9c\xac"
#define CHECK(condition) ((condition) ? (void)0 : fail(__LINE__, #condition))

static li_error err = LI_ERROR_INIT;
static char logged[300];
static atomic_int n_runs;

static void fail(int line, const char *condition)
{
    printf("layer.c:%d: %s is false; the last error was: %s\n", line, condition, err.text);
    exit(1);
}

static int is_system(const char *name)
{
    return strcmp(SYSTEM, name) == 0;
}

static int32_t count_run(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation, (void)environment, (void)user;
    n_runs++;
    return LI_DONE;
}

static void keep_line(void *self, int32_t level, const char *text, size_t len)
{
    (void)self, (void)level;
    snprintf(logged, sizeof logged, "%.*s", (int)len, text);
}

static li_engine *new_engine(li_engine_options options)
{
    static const li_logger_ops ops = { sizeof ops, 1, 0, "last line", keep_line };
    static const li_logger logger = { &ops, NULL };
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_engine *engine;

    options.logger = &logger;
    CHECK(li_engine_new(&engine, &options, &err) == LI_OK);
    spec.name = li_z("count");
    spec.handler = count_run;
    spec.timeout_ms = 600000;
    CHECK(li_function_register(engine, &spec, NULL, &err) == LI_OK);
    return engine;
}

#ifdef HAS_FORK
static void check_descriptor_and_fork(li_engine *engine)
{
    struct pollfd ready = { li_engine_fd(engine), POLLIN, 0 };
    int status = -1;
    pid_t child;

    CHECK(li_engine_run_until_idle(engine, NULL) == LI_OK && poll(&ready, 1, 0) == 0);
    CHECK(li_invoke_event(engine, "count", LI_Z, "{}", LI_Z, NULL, NULL, &err) == LI_OK && poll(&ready, 1, 0) == 1);
    child = fork();
    if (child == 0)
        _exit(li_engine_step(engine, NULL) != LI_E_FORKED ||
              li_engine_step(new_engine((li_engine_options)LI_ENGINE_OPTIONS_INIT), NULL) != LI_OK);
    CHECK(waitpid(child, &status, 0) == child && status == 0);
    CHECK(li_engine_run_until_idle(engine, NULL) == LI_OK);
}
#else
static void check_descriptor_and_fork(li_engine *engine)
{
    li_processes *processes;

    CHECK(li_engine_fd(engine) == LI_E_NOTSUP && strstr(logged, "li_engine_fd is not supported on " SYSTEM));
    CHECK(li_processes_new(&processes, &err) == LI_E_NOTSUP &&
          strstr(err.text, "process executor is not supported on " SYSTEM));
}
#endif

static int32_t never_finish(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    *(li_invocation * _Atomic *)user = invocation;
    return LI_PENDING;
}

/* The call ends only if a timed wait does. */
static void check_timeout(li_engine *engine)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_invoke_result result = LI_INVOKE_RESULT_INIT;
    static li_invocation *_Atomic pending;

    spec.name = li_z("hang");
    spec.handler = never_finish;
    spec.user = (void *)&pending;
    spec.timeout_ms = 1000;
    CHECK(li_function_register(engine, &spec, NULL, &err) == LI_OK);
    CHECK(li_invoke(engine, "hang", LI_Z, "{}", LI_Z, NULL, &result, &err) == LI_OK && result.function_error);
    li_invoke_result_fini(&result);
    li_invocation_respond(pending, "1", 1);
}

static void run_events_on_threads(li_engine *engine)
{
    const struct timespec moment = { .tv_nsec = 1000000 };
    int i;

    n_runs = 0;
    CHECK(li_engine_start(engine, 3, &err) == LI_OK);
    for (i = 0; i < 50; i++)
        CHECK(li_invoke_event(engine, "count", LI_Z, "{}", LI_Z, NULL, NULL, &err) == LI_OK);
    while (n_runs < 50)
        nanosleep(&moment, NULL);
    CHECK(li_engine_stop(engine, 600000, NULL, NULL) == LI_OK);
}

static void check_engine(void)
{
    li_engine *engine = new_engine((li_engine_options)LI_ENGINE_OPTIONS_INIT);

    check_descriptor_and_fork(engine);
    if (is_system("WebAssembly")) {
        CHECK(li_engine_start(engine, 1, &err) == LI_E_NOTSUP &&
              strstr(err.text, "threads is not supported on WebAssembly"));
    } else {
        check_timeout(engine);
        run_events_on_threads(engine);
    }
    CHECK(li_engine_free(engine) == LI_OK);
}

static void check_zones(void)
{
    li_schedule_options options = LI_SCHEDULE_OPTIONS_INIT;
    li_schedule *schedule = NULL;
    li_status status;

    options.kind = LI_SCHEDULE_SCHEDULER;
    options.zone = li_z("Europe/Berlin");
    status = li_schedule_new(NULL, "cron(0 9 * * ? *)", LI_Z, &options, &schedule, &err);
    CHECK(is_system("Windows") ? status == LI_E_NOTSUP && strstr(err.text, "Windows has no time zone files")
                               : status == LI_OK);
    li_schedule_free(schedule);
}

/* run.sh checks afterwards that the folder has the right name. */
static void check_paths(void)
{
    static const char text[] = "Resources:\r\n  Orders:\r\n    Type: AWS::SQS::Queue\r\n";
    const li_io_ops *io = li_io_system()->ops;
    li_project *project;
    int32_t file;

    CHECK(io->make_directory(NULL, FOLDER, 0700) == 0);
    CHECK((file = io->open(NULL, FOLDER "/new", O_WRONLY | O_CREAT | O_EXCL, 0600)) >= 0);
    CHECK(io->pwrite(NULL, file, text, sizeof text - 1, 0) == sizeof text - 1 && io->fdatasync(NULL, file) == 0);
    CHECK(io->rename(NULL, FOLDER "/new", FOLDER "/template.yaml") == 0 && io->close(NULL, file) == 0);
    CHECK(li_project_read(is_system("Windows") ? ".\\" FOLDER "\\" : FOLDER, NULL, &project, &err) == LI_OK);
    CHECK(strstr(li_project_get_file(project, 0), "/" FOLDER "/template.yaml"));
    li_project_free(project);
}

#ifdef WITH_SQLITE
static li_status open_queue(const char *path, li_engine_options *options)
{
    li_sqlite_options file = LI_SQLITE_OPTIONS_INIT;

    file.path = li_z(path);
    return li_sqlite_open(&file, &options->queue, &options->store, &err);
}

static void write_queue(const char *path)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_engine *engine;

    CHECK(open_queue(path, &options) == LI_OK);
    engine = new_engine(options);
    CHECK(li_invoke_event(engine, "count", LI_Z, "{}", LI_Z, NULL, NULL, &err) == LI_OK &&
          li_engine_free(engine) == LI_OK);
}

static void read_queue(const char *path)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_status checked = li_sqlite_check(path, LI_Z, NULL, NULL, NULL, &err), status = open_queue(path, &options);
    li_engine *engine;

    CHECK(checked == status);
    if (status != LI_OK) {
        printf("%s: %s\n", li_status_name(status), err.text);
        return;
    }
    engine = new_engine(options);
    CHECK(li_engine_run_until_idle(engine, NULL) == LI_OK && li_engine_free(engine) == LI_OK);
    printf("%d ran\n", n_runs);
}

static void check_queue(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT, second = LI_ENGINE_OPTIONS_INIT;
    li_engine *engine;

    CHECK(open_queue(FOLDER "/queue.db", &options) == LI_OK);
    CHECK(open_queue(FOLDER "/queue.db", &second) == LI_E_BUSY && strstr(err.text, "is open in process"));
    engine = new_engine(options);
    run_events_on_threads(engine);
    CHECK(li_sqlite_backup(FOLDER "/queue.db", LI_Z, FOLDER "/copy.db", LI_Z, &err) == LI_OK);
    CHECK(li_engine_free(engine) == LI_OK);
    CHECK(li_sqlite_check(FOLDER "/queue.db", LI_Z, NULL, NULL, NULL, &err) == LI_OK);
    CHECK(li_sqlite_check(FOLDER "/copy.db", LI_Z, NULL, NULL, NULL, &err) == LI_OK);
}
#endif

int main(int argc, char **argv)
{
#ifdef WITH_SQLITE
    if (argc == 3) {
        (strcmp(argv[1], "write") == 0 ? write_queue : read_queue)(argv[2]);
        return 0;
    }
#endif
    (void)argc, (void)argv;
    check_engine();
    check_zones();
    check_paths();
#ifdef WITH_SQLITE
    check_queue();
#endif
    return 0;
}

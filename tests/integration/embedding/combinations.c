/* combinations.c - one process of a job queue, which combinations.py controls. It uses only the public API.
 *
 *     worker NAME jobs|engine WHERE [poll-]WORKERS|loop|sender CLOCK_OFFSET_MS RECORDS_FILE
 *
 * With "poll-", the handlers run in poll mode, on that many threads of this program or in its event loop.
 *
 * It reads one command at a time from its standard input, and responds with a line "NAME ok ..." or "NAME error ...".
 * Handlers print "NAME start ..." and "NAME end ...", and the destination "NAME record ID". All processes print into one pipe, which orders their lines.
 * A job's payload is a JSON string of its name and its kind. A quick job succeeds, a failing job fails, and any other
 * job waits until the command "release" gives it a result. combinations_mappings.h adds event source mappings, and
 * combinations_wiring.h consumers and short calls. */
#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/postgres.h>
#include <lambdainvoke/sqlite.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "combinations_faults.h"
#include "combinations_mappings.h"
#include "combinations_operations.h"
#include "combinations_wiring.h"
#ifdef WITH_LMDB
#include "../../../examples/lmdb/backends.h"
#endif

enum { MAX_WORDS = 8, MAX_QUEUED = 80, MAX_TENANTS = 12, TIMEOUT_MS = 1800000, BACKOFF_MS = 100 };
enum { MAX_CALLERS = 4, CALL_WAIT_MS = 5000 };
enum { NO_RESULT, OK, FAIL, REFUSE, CRASH, SNOOZE, N_RESULTS };

#define DESTINATION "test:failures"

static const char *const result_names[N_RESULTS] = { "", "ok", "fail", "refuse", "crash", "snooze" };
static const char *const functions[] = { "mail", "resize", "marker" }; /* the last gets no jobs */

static const char *process_name;
static int is_loop;
static int is_poll_mode;
static int has_destination;
static atomic_llong clock_offset_ms;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t released = PTHREAD_COND_INITIALIZER;
static int results[MAX_JOBS];        /* by the job's number; guarded by lock */
static _Thread_local int has_tenant; /* this thread runs the handler of a tenant's job */
static atomic_int is_stopping;
static atomic_int is_closing; /* it is set earlier, and keeps callers from asking for more */

/* Replaces libc's function for the whole process, so that the test can set the wall clock. */
int clock_gettime(clockid_t id, struct timespec *now)
{
    long long ns;

    if (syscall(SYS_clock_gettime, id, now) != 0)
        return -1;
    if (id != CLOCK_REALTIME)
        return 0;
    ns = now->tv_sec * 1000000000LL + now->tv_nsec + clock_offset_ms * 1000000;
    now->tv_sec = ns / 1000000000;
    now->tv_nsec = ns % 1000000000;
    return 0;
}

static double monotonic_s(void)
{
    struct timespec now = { 0, 0 };

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* Prints a line with a single write, which a pipe does not mix with others. */
__attribute__((format(printf, 1, 2))) static void say(const char *format, ...)
{
    char text[900];
    char line[1024];
    va_list arguments;
    int len;

    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    len = snprintf(line, sizeof line, "%s %s\n", process_name, text);
    if (write(STDOUT_FILENO, line, (size_t)len) != len)
        _exit(1);
}

static void must(li_status status)
{
    if (status == LI_OK)
        return;
    say("fatal %d %s", (int)status, err.text);
    _exit(1);
}

/* ---- commands */

/* FUNCTION[@TENANT] JOB KIND DELAY_MS DATE_MS none|unique|replace|idempotency|order KEY. The response is empty if the
 * put's was lost. */
static li_status send_here(char **words)
{
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    int is_plain = strcmp(words[5], "none") == 0 && number(words[3]) == 0;
    char payload[64];
    li_status status;
    li_id id;

    snprintf(payload, sizeof payload, "\"%s %s\"", words[1], words[2]);
    options.delay_ms = (uint64_t)number(words[3]);
    options.not_before_ms = (uint64_t)number(words[4]);
    if (strcmp(words[5], "replace") == 0)
        options.flags = LI_INVOKE_REPLACE;
    if (strcmp(words[5], "unique") == 0 || options.flags != 0)
        options.unique_key = li_z(words[6]);
    if (strcmp(words[5], "idempotency") == 0)
        options.idempotency_key = li_z(words[6]);
    may_lose_put = is_plain;
#ifndef WITH_RELEASE /* which has no such members */
    if (strcmp(words[5], "order") == 0)
        options.order_key = li_z(words[6]);
    /* No job has this ID. In poll mode, this thread would otherwise send for the job that it holds. */
    options.sender.bytes[0] = 1;
#endif
    status = li_invoke_event(engine, words[0], LI_Z, payload, LI_Z, &options, &id, &err);
    if (status == LI_OK)
        li_id_format(&id, response);
    if (status == LI_E_UNKNOWN && is_plain && !may_lose_put)
        status = LI_OK;
    may_lose_put = 0;
    return status;
}

static void *send_on_thread(void *words)
{
    return (void *)(intptr_t)send_here(words);
}

/* A loop executes commands inside a handler, where a job without a tenant would inherit that of the handler. */
static li_status send_job(char **words)
{
    pthread_t thread;
    void *status;

    if (!has_tenant || strchr(words[0], '@'))
        return send_here(words);
    must(pthread_create(&thread, NULL, send_on_thread, words) == 0 ? LI_OK : LI_E_NOMEM);
    pthread_join(thread, &status);
    return (li_status)(intptr_t)status;
}

/* FUNCTION JOB DATE */
static li_status schedule(char **words)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;
    char options[200];

    snprintf(options, sizeof options,
             "{\"expression\": \"at(%s)\", \"missed\": \"one\", \"input\": \"\\\"%s quick\\\"\"}", words[2], words[1]);
    spec.kind = li_z("schedule");
    spec.function = li_z(words[0]);
    spec.id = li_z(words[1]);
    spec.options = li_z(options);
    return li_trigger_put(engine, &spec, NULL, &err);
}

/* JOB */
static li_status unschedule(char **words)
{
    return li_trigger_remove(engine, words[0], LI_Z, &err);
}

/* FUNCTION 0|1 */
static li_status set_paused(char **words)
{
    if (number(words[1]))
        return li_function_pause(engine, words[0], LI_Z, &err);
    return li_function_resume(engine, words[0], LI_Z, &err);
}

/* FUNCTION[@TENANT] LIMIT */
static li_status set_limit(char **words)
{
    if (strchr(words[0], '@'))
        return li_function_set_option(engine, words[0], LI_OPTION_CONCURRENCY, number(words[1]), NULL, &err);
    return li_function_set_concurrency(engine, words[0], LI_Z, number(words[1]), &err);
}

/* FUNCTION RETRIES */
static li_status set_retries(char **words)
{
    li_event_config config = LI_EVENT_CONFIG_INIT;

    config.max_retries = number(words[1]);
    config.backoff_ms = BACKOFF_MS;
    config.backoff_max_ms = BACKOFF_MS;
    config.jitter_percent = 0;
    if (has_destination)
        config.on_failure = li_z(DESTINATION);
    return li_event_config_put(engine, words[0], LI_Z, NULL, 0, &config, NULL, &err);
}

/* FUNCTION. The response is PAUSED LIMIT RETRIES. */
static li_status get_settings(char **words)
{
    li_function_info function = { .size = sizeof function };
    li_event_config_info config = { .size = sizeof config, .max_retries = -1 };
    li_status status = li_function_describe(engine, words[0], LI_Z, NULL, 0, &function, &err);

    li_event_config_get(engine, words[0], LI_Z, NULL, 0, &config, NULL);
    snprintf(response, sizeof response, "%d %lld %lld", (int)function.is_paused,
             (long long)function.reserved_concurrency, (long long)config.max_retries);
    return status;
}

static li_status count_throttles(char **words)
{
    li_metrics metrics = { .size = sizeof metrics };
    li_status status = li_metrics_get(engine, words[0], LI_Z, &metrics);

    snprintf(response, sizeof response, "%llu", (unsigned long long)metrics.throttles);
    return status;
}

static li_status check_health(char **words)
{
    int is_healthy = li_engine_check(engine, NULL) == LI_OK && li_engine_check_backends(engine, NULL) == LI_OK;

    (void)words;
    snprintf(response, sizeof response, "%s", is_healthy ? "healthy" : "failing");
    return LI_OK;
}

/* ID. A job is gone when neither the queue nor its outcome says that it waits or runs. */
static li_status find(char **words)
{
    li_event_info info = LI_EVENT_INFO_INIT;
    li_outcome outcome = LI_OUTCOME_INIT;
    const char *found = "gone";
    li_status status;
    li_id id;

    li_id_parse(words[0], LI_Z, &id);
    status = li_event_get(engine, &id, &info, &err);
    if (status == LI_OK)
        found = info.state == LI_EVENT_RUNNING ? "leased" : "queued";
    else if (status != LI_E_NOT_FOUND)
        return status;
    else if (li_event_outcome(engine, &id, &outcome) == LI_OK && outcome.state < LI_EVENT_SUCCEEDED)
        found = "without-outcome";
    li_outcome_fini(&outcome);
    snprintf(response, sizeof response, "%s", found);
    return LI_OK;
}

static int32_t note_failure(void *id, const li_failed_event *event)
{
    if (memcmp(id, &event->id, sizeof event->id) != 0)
        return 0;
    snprintf(response, sizeof response, "failed (%s)", event->error_message);
    return 1;
}

/* ID. The response is empty unless the job is listed as failed. */
static li_status find_failure(char **words)
{
    li_id id;

    li_id_parse(words[0], LI_Z, &id);
    return li_event_each_failed(engine, NULL, 0, note_failure, &id, &err);
}

/* JOB RESULT */
static li_status release(char **words)
{
    pthread_mutex_lock(&lock);
    for (int i = OK; i < N_RESULTS; i++)
        if (strcmp(words[1], result_names[i]) == 0)
            results[number(words[0])] = i;
    pthread_cond_broadcast(&released);
    pthread_mutex_unlock(&lock);
    return LI_OK;
}

/* OFFSET_MS */
static li_status set_clock(char **words)
{
    clock_offset_ms = number(words[0]);
    return LI_OK;
}

/* The handlers that wait succeed, and then the process exits. */
static li_status stop(char **words)
{
    (void)words;
    is_closing = 1;
    li_engine_stop(engine, 0, NULL, NULL);
    pthread_mutex_lock(&lock);
    is_stopping = 1;
    pthread_cond_broadcast(&released);
    pthread_mutex_unlock(&lock);
    return LI_OK;
}

static const command commands[] = {
    { "send", send_job },
    { "schedule", schedule },
    { "unschedule", unschedule },
    { "paused", set_paused },
    { "limit", set_limit },
    { "retries", set_retries },
    { "settings", get_settings },
    { "throttles", count_throttles },
    { "find", find },
    { "failure", find_failure },
    { "release", release },
    { "clock", set_clock },
    { "stop", stop },
    { "faults", set_faults },
    { "health", check_health },
    { "map", map },
    { "feed", feed },
    { "announce", announce },
    { "mapping-faults", set_mapping_faults },
    { NULL, NULL },
};

/* A command that an injected fault has failed is repeated, as an application would. */
static li_status run_command(const command *table, char **words)
{
    li_status status;
    int n_before;

    while (table->name && strcmp(table->name, words[0]) != 0)
        table++;
    if (!table->name)
        return LI_E_NOTSUP;
    do {
        n_before = n_injected;
        response[0] = '\0';
        status = table->run(words + 1);
    } while (status != LI_OK && n_injected != n_before);
    return status;
}

/* The driver waits for each response, so one read returns one command. */
static void execute_command(void)
{
    char line[256] = "";
    char *words[MAX_WORDS] = { line };
    char *rest = line;
    li_status status;

    if (read(STDIN_FILENO, line, sizeof line - 1) <= 0)
        _exit(1); /* the driver has gone */
    for (int i = 0; i < MAX_WORDS && rest; i++)
        words[i] = strsep(&rest, " \n");
    status = run_command(commands, words);
    if (status == LI_E_NOTSUP)
        status = run_command(operation_commands, words);
    if (status == LI_E_NOTSUP)
        status = run_command(wiring_commands, words);
    if (status == LI_OK)
        say("ok %s", response);
    else if (status == LI_E_NOTSUP)
        say("ok unsupported");
    else
        say("error %d %s", (int)status, err.text);
}

/* ---- the handler */

/* A poll loop has no other thread, so its handler executes the commands meanwhile. */
static int wait_for_result(long job)
{
    int result;

    while (is_loop && results[job] == NO_RESULT && !is_stopping)
        execute_command();
    pthread_mutex_lock(&lock);
    while (results[job] == NO_RESULT && !is_stopping)
        pthread_cond_wait(&released, &lock);
    result = results[job] == NO_RESULT ? OK : results[job];
    results[job] = NO_RESULT;
    pthread_mutex_unlock(&lock);
    return result;
}

static int32_t handle(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    char *kind;
    long job = strtol(li_invocation_get_payload(invocation, &len) + 1, &kind, 10);
    const char *tenant = li_invocation_get_tenant(invocation);
    int result = OK;
    char message[40];

    (void)environment;
    (void)user;
    held[job] = invocation;
    say("start %ld %s %f %u %s", job, li_invocation_get_request_id(invocation), monotonic_s(),
        li_invocation_get_attempt(invocation), tenant ? tenant : "");
    has_tenant = tenant != NULL;
    if (strncmp(kind, " failing", 8) == 0)
        result = FAIL;
    else if (strncmp(kind, " quick", 6) != 0)
        result = wait_for_result(job);
    has_tenant = 0;
    if (result == CRASH)
        raise(SIGKILL);
    say("end %ld %s %f", job, result_names[result], monotonic_s());
    if (result == SNOOZE)
        must(li_invocation_snooze(invocation, SNOOZE_MS));
    if (result == OK || result == SNOOZE)
        return LI_DONE;
    if (result == REFUSE)
        li_invocation_no_retry(invocation);
    snprintf(message, sizeof message, "%ld/%u", job, li_invocation_get_attempt(invocation));
    li_invocation_fail(invocation, "Failure", message);
    return LI_FAILED;
}

static void take_record(const li_record *record)
{
    char id[LI_ID_TEXT_SIZE];

    li_id_format(&record->id, id);
    say("record %s", id);
}

/* ---- poll mode */

/* Returns 0 if no job has come. A failure has completed the invocation already. */
static int take_job(uint64_t wait_ms)
{
    li_invocation *invocation = NULL;
    li_status status = li_next(engine, NULL, 0, wait_ms, &invocation);

    if (status != LI_E_CLOSED)
        must(status);
    if (!invocation)
        return 0;
    if (take_item_invocation(invocation))
        return 1;
    if (strcmp(li_invocation_get_function_name(invocation), CONSUMER) == 0) {
        if (consume(invocation, NULL, NULL) == LI_DONE)
            li_respond(invocation, NULL, 0); /* on a busy machine, the batch may have timed out */
    } else if (handle(invocation, NULL, NULL) == LI_DONE) {
        must(li_respond(invocation, NULL, 0));
    }
    return 1;
}

static void *call_for_jobs(void *unused)
{
    (void)unused;
    while (!is_closing)
        take_job(CALL_WAIT_MS);
    return NULL;
}

/* ---- the process */

static void log_line(void *self, int32_t level, const char *text, size_t text_len)
{
    (void)self;
    if (level <= LI_LOG_WARN)
        say("log %.*s", (int)text_len, text);
}

static const li_logger_ops logger_ops = { sizeof logger_ops, 1, LI_LOGGER_NO_HANDLERS, "test", log_line };
static const li_logger logger = { &logger_ops, NULL };

#ifdef WITH_LMDB
/* where is a folder. */
static void open_storage(const li_part *part, const char *where, li_engine_options *options)
{
    (void)part;
    must(chdir(where) == 0 ? LI_OK : LI_E_IO);
    must(lmdb_queue_new("queue", 1 << 24, &options->queue));
    must(lmdb_store_new("store", 1 << 24, &options->store));
}
#else
static void open_storage(const li_part *part, const char *where, li_engine_options *options)
{
    must(li_part_open(&part, part ? 1 : 0, where, LI_Z, NULL, &options->queue, &options->store, &err));
}
#endif

/* This is what the constructor of the C++ job queue does. */
static void open_as_engine(const li_part *part, const char *where)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    options.logger = &logger;
    open_storage(part, where, &options);
    wrap_backends(&options);
    must(li_engine_new(&engine, &options, &err));
    must(li_config_set(engine, "failed.events", 10000, &err));
    must(li_config_set(engine, "async.throttle_wake", 2, &err));
    li_config_set(engine, "delivery.queued", 1, NULL); /* as in a job queue: no failure record is dropped */
}

/* Only a job queue keeps a destination's records through an I/O error, so only this way has a destination. */
static void add_destination(void)
{
    const li_destination destination = { &faulty_destination, NULL };

    must(li_destination_add(engine, DESTINATION, LI_Z, &destination, &err));
    has_destination = 1;
}

/* This opens the storage as li_jobs_open would, in order to wrap it. */
static void open_as_jobs(const li_part *part, const char *where)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    if (part && part->open_jobs)
        must(part->open_jobs((li_slice){ where, strlen(where) }, NULL, &options.queue, &options.store, &err));
    else
        open_storage(part, where, &options);
    wrap_backends(&options);
    must(li_jobs_open(&engine, NULL, NULL, &logger, &options, &err));
    add_destination();
}

static void open_engine(const char *way, const char *where)
{
    const li_part *part = NULL;

    if (strncmp(where, "sqlite:", 7) == 0)
        part = li_part_sqlite();
    if (strncmp(where, "postgresql:", 11) == 0)
        part = li_part_postgres();
    if (strcmp(way, "engine") == 0)
        open_as_engine(part, where);
    else
        open_as_jobs(part, where);
    must(li_config_set(engine, "limits.queued_events", MAX_QUEUED, &err));
    must(li_config_set(engine, "delivery.wait_ms", BACKOFF_MS, &err));
#ifndef WITH_RELEASE /* which has no such setting */
    must(li_config_set(engine, "limits.tenants", MAX_TENANTS, &err));
#endif
}

static void register_function(const char *name, li_handler handler, uint64_t timeout_ms)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z(name);
    if (is_poll_mode)
        spec.binding = li_z("poll:");
    else
        spec.handler = handler;
    spec.timeout_ms = timeout_ms;
    must(li_function_register(engine, &spec, NULL, &err));
    must(li_function_set_recursion(engine, name, LI_Z, LI_RECURSION_ALLOW, &err)); /* a loop sends from its handler */
}

static void run_due(void)
{
    must(li_engine_run_until_idle(engine, NULL));
    while (is_poll_mode && !is_closing && take_job(0))
        must(li_engine_run_until_idle(engine, NULL));
}

/* The engine runs only when its descriptor says so. A command does not make up for a wakeup that is missing. */
static void run_loop(void)
{
    struct pollfd fds[] = { { li_engine_fd(engine), POLLIN, 0 }, { STDIN_FILENO, POLLIN, 0 } };

    run_due();
    while (!is_stopping && poll(fds, 2, -1) > 0) {
        if (fds[1].revents)
            execute_command();
        if (fds[0].revents && !is_stopping)
            run_due();
    }
}

int main(int argc, char **argv)
{
    pthread_t callers[MAX_CALLERS];
    const char *mode;
    long long n_threads, n_callers;

    if (argc != 7)
        return 2;
    process_name = argv[1];
    is_poll_mode = strncmp(argv[4], "poll-", 5) == 0;
    mode = is_poll_mode ? argv[4] + 5 : argv[4];
    is_loop = strcmp(mode, "loop") == 0;
    n_threads = number(mode);
    n_callers = is_poll_mode ? n_threads : 0;
    clock_offset_ms = number(argv[5]);
    must(attach_server(argv[6]));
    open_engine(argv[2], argv[3]);
    for (size_t i = 0; i < sizeof functions / sizeof *functions; i++)
        register_function(functions[i], handle, TIMEOUT_MS);
    register_function(CONSUMER, consume, CONSUMER_TIMEOUT_MS);
    must(add_sources());
    add_routes(is_poll_mode);
    if (n_threads > 0)
        must(li_engine_start(engine, (uint32_t)n_threads, &err));
    for (int i = 0; i < n_callers; i++)
        must(pthread_create(&callers[i], NULL, call_for_jobs, NULL) == 0 ? LI_OK : LI_E_NOMEM);
    say("ok");
    if (is_loop)
        run_loop();
    while (!is_stopping)
        execute_command();
    must(li_engine_stop(engine, TIMEOUT_MS, NULL, NULL));
    for (int i = 0; i < n_callers; i++)
        pthread_join(callers[i], NULL);
    if (n_callers > 0)
        must(li_engine_run_until_idle(engine, NULL)); /* a caller may have taken a job after the stop */
    end_routes();
    must(li_engine_free(engine));
    return 0;
}

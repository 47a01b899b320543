/* worker.c - the program that the drill tests. cell.py starts it, and subjects.py sets its environment variables.
 *
 * It reads commands from its standard input, and exits at the end of that. It prints the lines that timeline.py
 * describes. They go through a pipe, so that they arrive while the process cannot write to files. work.h
 * and busy.h describe the items that its handlers get. */
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <lambdainvoke/durable.h>
#include <lambdainvoke/sqlite.h>

#include "busy.h"

enum { STEP_WAIT_S = 5, SNOOZE_MS = 5000 };

static li_engine *engine;
static li_mapping *mapping;
static pthread_mutex_t sampling = PTHREAD_MUTEX_INITIALIZER; /* held during a health check */
static li_error main_error = LI_ERROR_INIT;

static void must(li_status status)
{
    if (status == LI_OK)
        return;
    fprintf(stderr, "worker: %s: %s\n", li_status_name(status), main_error.text);
    _exit(1);
}

static uint32_t number(const char *name)
{
    const char *text = setting(name);

    return text ? (uint32_t)atoi(text) : 0;
}

static void start_thread(void *(*run)(void *), void *argument)
{
    pthread_t thread;

    if (pthread_create(&thread, NULL, run, argument) != 0)
        must(LI_E_NOMEM);
    pthread_detach(thread);
}

/* ---- handlers */

static int32_t handle_job(li_invocation *job, void *environment, void *user)
{
    char item[NAME_SIZE];
    li_slice payload;

    (void)environment;
    (void)user;
    payload.ptr = li_invocation_get_payload(job, &payload.len);
    find_item(payload, item);
    do_busy_work(engine, item, li_invocation_get_attempt(job));
    return work(job, payload, li_invocation_get_attempt(job));
}

static int32_t handle_tick(li_invocation *job, void *environment, void *user)
{
    (void)job;
    (void)environment;
    (void)user;
    note("tick", "-");
    return LI_DONE;
}

static int32_t run_step(li_durable *durable, void *job)
{
    (void)durable;
    return handle_job(job, NULL, NULL);
}

/* The wait makes some steps due after an incident has begun. */
static int32_t handle_execution(li_invocation *job, void *environment, void *user)
{
    int32_t result = li_durable_wait(li_durable_of(job), "wait", STEP_WAIT_S * LI_SECOND_NS);

    (void)environment;
    (void)user;
    if (result != LI_DONE)
        return result;
    return li_durable_step(li_durable_of(job), "step", run_step, job, NULL);
}

static int32_t handle_record(li_invocation *invocation, const li_batch_record *record, void *user)
{
    (void)user;
    if (strstr(record->value.ptr, "snoozing") && exists("snooze") &&
        li_invocation_snooze(invocation, SNOOZE_MS) == LI_OK)
        return LI_DONE;
    if (work(NULL, record->value, record->attempt) == LI_DONE)
        return LI_DONE;
    return li_batch_fail(invocation, record, "planned by the drill");
}

static int32_t handle_batch(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    return li_batch_each(invocation, handle_record, user);
}

/* As in a transaction, one item that fails or crashes undoes the whole batch. */
static int32_t handle_transaction(li_invocation *invocation, void *environment, void *user)
{
    const li_batch_record *record;

    for (size_t i = 0; (record = li_batch_get(invocation, i)) != NULL; i++) {
        char item[NAME_SIZE];

        find_item(record->value, item);
        if (!must_fail(item, record->attempt) && !must_crash(item))
            continue;
        begin_item(item);
        note("failed", item);
        li_invocation_fail(invocation, "Drill", "planned by the drill");
        return LI_FAILED;
    }
    return handle_batch(invocation, environment, user);
}

static li_status take_dead_letter(void *user, const li_record *record)
{
    char item[NAME_SIZE];

    (void)user;
    find_item(record->body, item);
    note("dead", item);
    return LI_OK;
}

/* ---- the log and the health checks */

static void log_line(void *self, int32_t level, const char *text, size_t len)
{
    char line[TEXT_SIZE];

    (void)self;
    snprintf(line, sizeof line, "%.*s", (int)len, text);
    if (level <= LI_LOG_INFO)
        note(level == LI_LOG_INFO ? "info" : "warning", line);
}

static int passes(li_status (*check)(li_engine *, li_error *), const char *name)
{
    li_error err = LI_ERROR_INIT;
    char line[TEXT_SIZE];

    if (check(engine, &err) == LI_OK)
        return 1;
    snprintf(line, sizeof line, "%s: %s [%s]", name, err.text, err.subject);
    note("unhealthy", line);
    return 0;
}

static void *sample_health(void *unused)
{
    for (;;) {
        pthread_mutex_lock(&sampling);
        if (passes(li_engine_check, "li_engine_check") && passes(li_engine_check_backends, "li_engine_check_backends"))
            note("healthy", "-");
        pthread_mutex_unlock(&sampling);
        sleep(1);
    }
    return unused;
}

/* ---- setup */

static void open_engine(void)
{
    static const li_logger_ops ops = { sizeof ops, 1, LI_LOGGER_NO_HANDLERS, "drill", log_line };
    static const li_logger logger = { &ops, NULL };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    const char *uri = setting("STORAGE");
    const li_part *part = find_part(uri);

    options.logger = setting("LOGS_TO_STDERR") ? li_logger_stderr() : &logger;
    if (setting("IS_JOB_QUEUE")) {
        must(li_jobs_open(&engine, part, uri, NULL, &options, &main_error));
        return;
    }
    if (uri)
        must(li_part_open(&part, 1, uri, LI_Z, NULL, &options.queue, &options.store, &main_error));
    must(li_engine_new(&engine, &options, &main_error));
}

/* The list has one or two endpoints of one library, each as the words SERVICE TARGET URI. */
static void connect_endpoints(const char *list)
{
    char words[6][300];
    li_endpoint endpoints[2];
    int n_words =
        sscanf(list, "%299s %299s %299s %299s %299s %299s", words[0], words[1], words[2], words[3], words[4], words[5]);
    size_t n = 0;

    for (int i = 0; i + 3 <= n_words; i += 3)
        endpoints[n++] = (li_endpoint){ .size = sizeof(li_endpoint),
                                        .service = li_z(words[i]),
                                        .target = li_z(words[i + 1]),
                                        .uri = li_z(words[i + 2]) };
    must(li_engine_connect(engine, find_part(words[2]), endpoints, n, &main_error));
}

static void add_function(const char *name, li_handler handler)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    spec.name = li_z(name);
    spec.handler = handler;
    spec.timeout_ms = number("TIMEOUT_S") * 1000;
    spec.flags = handler == handle_execution ? LI_FUNCTION_DURABLE : 0;
    spec.dead_letter_target = li_z(setting("DEAD_LETTER_TARGET"));
    must(li_function_register(engine, &spec, NULL, &main_error));
}

/* A previous run or another process may have stored the trigger. */
static void add_trigger(const char *kind, const char *function, const char *options)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;

    spec.kind = li_z(kind);
    spec.id = spec.kind;
    spec.function = li_z(function);
    spec.options = li_z(options);
    li_status status = li_trigger_add(engine, &spec, NULL, &main_error);
    if (status != LI_E_CONFLICT)
        must(status);
}

static void add_jobs(void)
{
    li_event_config config = LI_EVENT_CONFIG_INIT;
    li_destination callback;

    must(li_destination_callback_new(take_dead_letter, NULL, &callback));
    must(li_destination_add(engine, "ledger:", LI_Z, &callback, &main_error));
    if (!setting("LACKS_WORK"))
        add_function("work", handle_job);
    add_function("bad", handle_job);
    config.max_retries = 0;
    config.on_failure = li_z(setting("ON_FAILURE"));
    must(li_event_config_put(engine, "bad", LI_Z, NULL, 0, &config, NULL, &main_error));
    if (!setting("IS_JOB_QUEUE"))
        return;
    must(li_durable_add(engine, &main_error));
    add_function("stalling", handle_job);
    must(li_function_set_option(engine, "stalling", LI_OPTION_TIMEOUT_MS, 2000, NULL, &main_error));
    add_function("tick", handle_tick);
    add_function("durable", handle_execution);
    add_trigger("schedule", "tick", "{\"expression\":\"rate(1 minute)\"}");
    add_trigger("s3", "work", "{\"bucket\":\"uploads\",\"events\":[\"s3:ObjectCreated:*\"]}");
    if (setting("HAS_QUEUE"))
        must(add_orders(engine, handle_record, &main_error));
    if (setting("OUTBOX"))
        must(li_sqlite_outbox_attach(engine, setting("OUTBOX"), LI_Z, &main_error));
}

static void add_consumer(const char *uri)
{
    li_consume_options options = LI_CONSUME_OPTIONS_INIT;

    options.function = "work";
    options.flags = setting("HAS_BREAKER") ? LI_CONSUME_CIRCUIT_BREAKER : 0;
    options.group = setting("GROUP");
    options.dead_letters = setting("DEAD_LETTERS");
    options.attempts = number("ATTEMPTS");
    options.timeout_ms = number("TIMEOUT_S") * 1000;
    options.batch_size = number("CONSUMER_BATCH");
    if (options.batch_size > 0) {
        options.batch_wait_ms = 2000;
        options.batch_handler = handle_transaction;
    }
    must(li_consume(engine, find_part(uri), uri, setting("NAME"), options.batch_handler ? NULL : handle_record,
                    &options, &mapping, &main_error));
}

/* A previous run may have stored the mapping. */
static void add_mapping(const char *arn)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;

    add_function("work", handle_batch);
    spec.function = li_z("work");
    spec.source_arn = li_z(arn);
    spec.properties = li_z(setting("PROPERTIES"));
    spec.on_failure = li_z(setting("ON_FAILURE"));
    spec.max_attempts = number("ATTEMPTS");
    spec.batch_size = number("BATCH");
    if (setting("IS_STREAM"))
        spec.position = LI_POSITION_TRIM_HORIZON;
    li_status status = li_mapping_create(engine, &spec, &mapping, &main_error);
    if (main_error.detail != LI_DETAIL_MAPPING_EXISTS)
        must(status);
}

/* ---- commands */

static li_status submit(const char *item, const char *key, size_t *n_queued)
{
    li_event_request request = LI_EVENT_REQUEST_INIT;
    li_invoke_options options = LI_INVOKE_OPTIONS_INIT;
    char payload[TEXT_SIZE];

    snprintf(payload, sizeof payload, "{\"bucket\":\"uploads\",\"key\":\"%s\"}", item);
    if (strstr(item, "upload"))
        return li_trigger_occur(engine, "s3", LI_Z, payload, LI_Z, NULL, NULL);
    if (strstr(item, "step"))
        return li_invoke_event(engine, "durable:$LATEST", LI_Z, payload, LI_Z, NULL, NULL, NULL);
    if (strstr(item, "record"))
        return li_message_send(engine, "orders", payload, NULL);
    if (strstr(item, "replacing"))
        options.flags = LI_INVOKE_REPLACE;
    if (key[0])
        options.unique_key = li_z(key);
    request.name = li_z(strstr(item, "bad") ? "bad" : "work");
    if (strstr(item, "stalling") || strstr(item, "late"))
        request.name = li_z("stalling");
    request.payload = li_z(payload);
    request.options = &options;
    return li_invoke_events(engine, &request, 1, NULL, n_queued, NULL);
}

/* Each send has a thread, because it can wait for seconds during an incident. */
static void *send_item(void *command)
{
    char item[NAME_SIZE] = "";
    char key[NAME_SIZE] = "";
    size_t n_queued = 1;

    sscanf(command, "send %63s %63s", item, key);
    free(command);
    if (submit(item, key, &n_queued) != LI_OK)
        note("refused", item);
    else
        note(n_queued ? "accepted" : "duplicate", item);
    return NULL;
}

static li_status set_paused(int is_paused)
{
    if (mapping && !setting("PAUSES_FUNCTION"))
        return li_mapping_set_enabled(engine, li_mapping_get_uuid(mapping), LI_Z, !is_paused, &main_error);
    if (is_paused)
        return li_function_pause(engine, "work", LI_Z, &main_error);
    return li_function_resume(engine, "work", LI_Z, &main_error);
}

static void stop_cleanly(void)
{
    pthread_mutex_lock(&sampling);
    must(li_engine_stop(engine, 30000, NULL, &main_error));
    must(li_engine_free(engine));
    _exit(0);
}

static void run_command(const char *line)
{
    char name[NAME_SIZE];
    long long value;

    if (sscanf(line, "send %63s", name) == 1)
        start_thread(send_item, strdup(line));
    else if (sscanf(line, "set %63s %lld", name, &value) == 2)
        must(li_config_set(engine, name, value, &main_error));
    else if (sscanf(line, "pause %lld", &value) == 1)
        must(set_paused(value != 0));
    else if (sscanf(line, "hourly-limit %lld", &value) == 1)
        must(li_jobs_set_rate_limit(engine, "work", value, LI_HOUR_NS / LI_MS_NS, &main_error));
    else if (strcmp(line, "drain\n") == 0)
        li_engine_drain(engine);
    else if (strcmp(line, "stall-stderr\n") == 0)
        stall_stderr();
    else if (strcmp(line, "end-stderr\n") == 0)
        end_stderr();
    else if (strcmp(line, "stop\n") == 0)
        stop_cleanly();
    else
        must(LI_E_NOTSUP);
}

int main(void)
{
    const char *endpoints = setting("ENDPOINTS");
    char line[TEXT_SIZE];

    signal(SIGXFSZ, SIG_IGN);
    if (setting("CLOSES_STDERR"))
        close(STDERR_FILENO);
    open_engine();
    if (endpoints)
        connect_endpoints(endpoints);
    if (setting("CONSUME"))
        add_consumer(setting("CONSUME"));
    else if (setting("SOURCE_ARN"))
        add_mapping(setting("SOURCE_ARN"));
    else
        add_jobs();
    must(li_engine_start(engine, number("WORKERS"), &main_error));
    if (!setting("IS_PEER"))
        start_thread(sample_health, NULL);
    note("ready", "-");
    while (fgets(line, sizeof line, stdin))
        run_command(line);
    _exit(0);
}

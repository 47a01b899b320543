/* wiring.c - a service whose wiring is on its command line. rolling_wiring.py builds it with the last release and with
 * today's library.
 *
 *     wiring URI HOURS LINE...
 *
 * Its date is HOURS ahead. Without a LINE, it only sends. It prints "ready", and "ran TAG DRY_RUN" for each invocation.
 * SIGUSR1 makes it publish to each topic and print a report, SIGUSR2 sends a message, and SIGTERM stops it. */
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/postgres.h>
#include <lambdainvoke/services.h>
#include <lambdainvoke/sqlite.h>

#define TOPIC     "arn:aws:sns:us-east-1:000000000000:"
#define MUST(call) require((call), #call)

static li_engine *engine;
static li_error err = LI_ERROR_INIT;
static uint64_t ahead_ms;

static void require(li_status status, const char *call)
{
    if (status == LI_OK)
        return;
    fprintf(stderr, "%s: %s: %s\n", call, li_strerror(status), err.text);
    _Exit(1);
}

/* ---- the clock */

static uint64_t read_ns(clockid_t clock)
{
    struct timespec now;

    clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * LI_SECOND_NS + (uint64_t)now.tv_nsec;
}

static uint64_t monotonic_ns(void *self)
{
    (void)self;
    return read_ns(CLOCK_MONOTONIC);
}

static uint64_t wall_ms(void *self)
{
    (void)self;
    return read_ns(CLOCK_REALTIME) / LI_MS_NS + ahead_ms;
}

static void wait_until(void *self, pthread_cond_t *condition, pthread_mutex_t *mutex, uint64_t deadline_ns)
{
    struct timespec end = { (time_t)(deadline_ns / LI_SECOND_NS), (long)(deadline_ns % LI_SECOND_NS) };

    (void)self;
    if (deadline_ns == LI_NEVER)
        pthread_cond_wait(condition, mutex);
    else
        pthread_cond_timedwait(condition, mutex, &end);
}

/* ---- the lines */

/* An event has its tag between angle brackets. */
static int32_t handle(li_invocation *invocation, void *environment, void *user)
{
    const char *variable = li_invocation_get_variable(invocation, "DRY_RUN");
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);
    const char *begin = memchr(payload, '<', len);
    const char *end = memchr(payload, '>', len);

    (void)environment;
    (void)user;
    if (!begin || !end)
        return LI_FAILED;
    printf("ran %.*s %s\n", (int)(end - begin - 1), begin + 1, variable ? variable : "unset");
    return LI_DONE;
}

static void subscribe(const char *topic, const char *color)
{
    char options[300];

    snprintf(options, sizeof options,
             "{\"topic\":\"" TOPIC "%s\",\"filterScope\":\"MessageBody\",\"filterPolicy\":{\"color\":[\"%s\"]}}", topic,
             color);
    MUST(li_function_on(engine, "mail", "sns", options, &err));
}

static void put_schedule(void)
{
    li_trigger_spec spec = LI_TRIGGER_SPEC_INIT;

    spec.kind = li_z("schedule");
    spec.function = li_z("mail");
    spec.id = li_z("named");
    spec.options = li_z("{\"expression\":\"rate(2 hours)\",\"input\":\"\\\"<named>\\\"\"}");
    spec.flags = LI_TRIGGER_DECLARED;
    MUST(li_trigger_put(engine, &spec, NULL, &err));
}

static void run_line(const char *line)
{
    static const char timer[] = "{\"expression\":\"rate(2 hours)\",\"input\":\"\\\"<timer>\\\"\"}";

    if (strcmp(line, "register") == 0)
        MUST(li_function_add(engine, "mail", handle, NULL, &err));
    else if (strncmp(line, "news-", 5) == 0)
        subscribe("news", line + 5);
    else if (strncmp(line, "sales-", 6) == 0)
        subscribe("sales", line + 6);
    else if (strcmp(line, "timer") == 0)
        MUST(li_function_on(engine, "mail", "schedule", timer, &err));
    else if (strcmp(line, "named") == 0)
        put_schedule();
    else if (strcmp(line, "mapping") == 0)
        MUST(li_function_on_queue(engine, "mail", "orders", NULL, &err));
    else if (strcmp(line, "variable") == 0)
        MUST(li_function_set_variable(engine, "mail", "DRY_RUN", "true", &err));
    else if (strcmp(line, "limit") == 0)
        MUST(li_function_set_option(engine, "mail", LI_OPTION_CONCURRENCY, 5, NULL, &err));
    else if (strcmp(line, "disable-timer") == 0)
        MUST(li_trigger_set_enabled(engine, "mail-schedule-1", LI_Z, 0, &err));
    else if (strcmp(line, "prune") == 0)
        MUST(li_engine_prune(engine, &err));
    else
        require(LI_E_INVALID, line);
}

/* ---- the report: a word for each line that applies, and after "=" the state that must outlast an upgrade */

static void report_firings(FILE *report, const char *topic, const char *color)
{
    uint64_t n = 0;
    char event[300];

    snprintf(event, sizeof event,
             "{\"topic\":\"" TOPIC "%s\",\"message\":\"{\\\"color\\\":\\\"%s\\\",\\\"tag\\\":\\\"<%s-%s>\\\"}\"}",
             topic, color, topic, color);
    MUST(li_trigger_occur(engine, "sns", LI_Z, event, LI_Z, &n, &err));
    while (n-- > 0)
        fprintf(report, " %s-%s", topic, color);
}

static void report_trigger(void *report, const li_trigger_info *info)
{
    if (strcmp(info->kind, "schedule") == 0)
        fprintf(report, " %s", strcmp(info->id, "named") == 0 ? "named" : "timer");
    fprintf(report, " =%s,%llu,%d", info->id, (unsigned long long)info->created_ms, (int)info->is_enabled);
}

static void report_mapping(void *report, const li_mapping_info *info)
{
    fprintf(report, " mapping =%s", info->uuid);
}

static void report_variable(void *report, const char *json, size_t len)
{
    if (memmem(json, len, "DRY_RUN", strlen("DRY_RUN")))
        fprintf(report, " variable");
}

/* The report is printed at once, because handlers print too. */
static void print_report(void)
{
    li_function_info info = { .size = sizeof info };
    char text[2000] = "";
    FILE *report = fmemopen(text, sizeof text, "w");

    report_firings(report, "news", "red");
    report_firings(report, "news", "blue");
    report_firings(report, "sales", "red");
    li_trigger_each(engine, NULL, 0, report_trigger, report);
    li_mapping_each(engine, report_mapping, report);
    MUST(li_function_get_attributes(engine, "mail", LI_Z, NULL, 0, report_variable, report, &err));
    MUST(li_function_describe(engine, "mail", LI_Z, NULL, 0, &info, &err));
    if (info.reserved_concurrency != LI_UNRESERVED)
        fprintf(report, " limit");
    fclose(report);
    printf("report%s\n", text);
}

static void open_engine(const char *uri, li_clock *clock)
{
    const li_part *part = strncmp(uri, "sqlite:", 7) == 0 ? li_part_sqlite() : li_part_postgres();
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    options.clock = clock;
    MUST(li_jobs_open(&engine, part, uri, li_logger_stderr(), &options, &err));
    MUST(li_services_add(engine, &err));
    MUST(li_local_queue_add(engine, "orders", NULL, 0, &err));
}

int main(int argc, char **argv)
{
    static const li_clock_ops ops = { sizeof ops, 1, 0, "ahead", monotonic_ns, wall_ms, wait_until, NULL };
    li_clock *clock;
    sigset_t signals;
    int number;

    if (argc < 3)
        return 2;
    setvbuf(stdout, NULL, _IOLBF, 0);
    sigemptyset(&signals);
    sigaddset(&signals, SIGUSR1);
    sigaddset(&signals, SIGUSR2);
    sigaddset(&signals, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    ahead_ms = strtoull(argv[2], NULL, 10) * 3600000;
    MUST(li_clock_new(NULL, &ops, NULL, &clock));
    open_engine(argv[1], clock);
    for (int i = 3; i < argc; i++)
        run_line(argv[i]);
    if (argc > 3)
        MUST(li_engine_start(engine, 2, &err));
    puts("ready");
    while (sigwait(&signals, &number) == 0 && number != SIGTERM) {
        if (number == SIGUSR1)
            print_report();
        else
            MUST(li_message_send(engine, "orders", "<order>", &err));
    }
    MUST(li_engine_shutdown(engine, 60000, NULL, &err));
    MUST(li_engine_free(engine));
    MUST(li_clock_free(clock));
    return 0;
}

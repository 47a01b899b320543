/* probe.c - is linked with each service that listings.py takes from a page. It has the handlers' bodies.
 *
 * No other process can send to a queue in SQLite that has no outbox. So a thread here stands in for the rest of the
 * user's application, and sends the items that services.py names on the standard input. The linker's --wrap gives it
 * the engine, which leaves the listing's text as it is. It sets no logger, signal mask or option. */
#include "probe.h"
#include "work.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker chooses these names */
li_status __real_li_engine_serve(li_engine *engine, uint32_t n_workers, uint64_t grace_ms, li_error *err);
li_status __wrap_li_engine_serve(li_engine *engine, uint32_t n_workers, uint64_t grace_ms, li_error *err);
const char *__real_li_invocation_get_payload(const li_invocation *invocation, size_t *len);
const char *__wrap_li_invocation_get_payload(const li_invocation *invocation, size_t *len);
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static _Thread_local const li_invocation *current_job;
static pthread_mutex_t sending = PTHREAD_MUTEX_INITIALIZER;

const char *drill_setting(const char *name)
{
    const char *text = setting(name);

    return text ? text : "";
}

const char *drill_address(void)
{
    return drill_setting(setting("CONSUME") ? "CONSUME" : "STORAGE");
}

const li_part *drill_part(void)
{
    return find_part(drill_address());
}

/* ---- handlers */

static int32_t run_item(const li_invocation *job, li_slice data, uint32_t attempt)
{
    char item[NAME_SIZE];
    char line[TEXT_SIZE];

    if (!memmem(data.ptr, data.len, "item-", strlen("item-")))
        return LI_DONE;
    find_item(data, item);
    if (attempt > 1) {
        snprintf(line, sizeof line, "%s %u", item, attempt);
        note("attempt", line);
    }
    return work(job, data, attempt);
}

int32_t drill_job(const li_invocation *job)
{
    li_slice payload;

    payload.ptr = li_invocation_get_payload(job, &payload.len);
    return run_item(job, payload, li_invocation_get_attempt(job));
}

int32_t drill_record(const char *value, size_t len, uint32_t attempt)
{
    return run_item(NULL, (li_slice){ value, len }, attempt);
}

int drill_snoozes(const char *value)
{
    return strstr(value, "snoozing") && exists("snooze");
}

int drill_is_invalid(const char *value)
{
    return strstr(value, "item-bad") || (strstr(value, "item-invalid") && exists("invalid"));
}

/* handler.hpp reads the payload just before it calls the handler. */
const char *__wrap_li_invocation_get_payload(const li_invocation *invocation, size_t *len)
{
    current_job = invocation;
    return __real_li_invocation_get_payload(invocation, len);
}

const li_invocation *drill_current_job(void)
{
    if (!current_job)
        abort();
    return current_job;
}

/* ---- the sender */

/* Returns 0 at the end of the input. fgets would hold the lock of stdin, for which fflush(NULL) waits. */
static int read_line(char line[TEXT_SIZE])
{
    for (size_t len = 0; len < TEXT_SIZE;) {
        ssize_t n = read(STDIN_FILENO, &line[len], 1);

        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            break;
        if (line[len++] == '\n') {
            line[len - 1] = '\0';
            return 1;
        }
    }
    return 0;
}

static li_status submit(li_engine *engine, const char *how, const char *target, const char *item)
{
    char payload[TEXT_SIZE];

    if (strcmp(how, "upload") == 0)
        return li_s3_upload(engine, target, item, 1, NULL);
    if (strcmp(how, "message") == 0)
        return li_message_send(engine, target, item, NULL);
    snprintf(payload, sizeof payload, "\"%s\"", item);
    return li_invoke_event(engine, target, LI_Z, payload, LI_Z, NULL, NULL, NULL);
}

/* Runs the commands that an operator gives a consumer, as worker.c does. Returns 0 if the line is none of them. */
static int control_consumer(li_engine *engine, const char *line)
{
    const char *function = drill_setting("FUNCTION");
    long long value;
    li_status status;

    if (sscanf(line, "hourly-limit %lld", &value) == 1)
        status = li_jobs_set_rate_limit(engine, function, value, LI_HOUR_NS / LI_MS_NS, NULL);
    else if (strcmp(line, "pause 1") == 0)
        status = li_function_pause(engine, function, LI_Z, NULL);
    else if (strcmp(line, "pause 0") == 0)
        status = li_function_resume(engine, function, LI_Z, NULL);
    else
        return 0;
    if (status != LI_OK)
        abort();
    return 1;
}

/* Any other line is `upload BUCKET ITEM`, `message QUEUE ITEM` or `job FUNCTION ITEM`. */
static void *send_items(void *engine)
{
    char line[TEXT_SIZE];
    char how[NAME_SIZE];
    char target[NAME_SIZE];
    char item[NAME_SIZE];

    while (read_line(line)) {
        if (control_consumer(engine, line))
            continue;
        if (sscanf(line, "%63s %63s %63s", how, target, item) != 3)
            abort();
        pthread_mutex_lock(&sending);
        note(submit(engine, how, target, item) == LI_OK ? "accepted" : "refused", item);
        pthread_mutex_unlock(&sending);
    }
    _exit(0);
}

li_status __wrap_li_engine_serve(li_engine *engine, uint32_t n_workers, uint64_t grace_ms, li_error *err)
{
    pthread_t sender;
    li_status status;

    signal(SIGXFSZ, SIG_IGN); /* subjects.py imitates a read-only disk with a limit on the size of files */
    if (pthread_create(&sender, NULL, send_items, engine) != 0)
        abort();
    pthread_detach(sender);
    note("ready", "-");
    status = __real_li_engine_serve(engine, n_workers, grace_ms, err);
    pthread_mutex_lock(&sending); /* for good, because the listing now frees the engine */
    return status;
}

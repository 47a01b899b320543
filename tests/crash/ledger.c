/* ledger.c - the module of the crash test: a function that notes each run before and after, and notes each end. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "ledger.h"

static int ledger = -1;

static void add(char kind, const li_id *id, uint32_t attempt, int32_t state, uint64_t at_ms)
{
    note n;

    memset(&n, 0, sizeof n);
    n.kind = kind;
    n.attempt = (uint8_t)attempt;
    n.state = (uint8_t)state;
    n.pid = (uint32_t)getpid();
    n.id = *id;
    n.at_ms = at_ms;
    if (write(ledger, &n, sizeof n) != (ssize_t)sizeof n)
        _exit(3);                /* the test itself has no room */
}

/* 'o': succeeds; 's': after 5 ms; 'f': fails when it is first entered; 'a': always fails. */
static int32_t work(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len);
    uint32_t attempt = li_invocation_get_attempt(invocation);
    char text[64];
    li_id id;

    (void)environment, (void)user;
    snprintf(text, sizeof text, "%.*s", (int)len, payload);
    li_id_parse(li_invocation_get_request_id(invocation), LI_Z, &id);
    add(NOTE_START, &id, attempt, 0, strtoull(len > 4 ? text + 3 : "0", NULL, 10));
    if (text[1] == 's')
        usleep(5000);
    if (text[1] == 'a' || (text[1] == 'f' && attempt == 1)) {
        li_invocation_fail(invocation, "Scripted", "as the payload says");
        return LI_FAILED;
    }
    add(NOTE_END, &id, attempt, 0, 0);
    return LI_DONE;
}

static li_status on_record(void *user, const li_record *record)
{
    (void)user;
    add(NOTE_DELIVERY, &record->id, 0, 0, record->time_ms);
    return LI_OK;
}

static void on_line(void *user, const li_journal_line *line)
{
    (void)user;
    if (line->step == LI_STEP_SUCCEEDED || line->step == LI_STEP_DELIVERED || line->step == LI_STEP_DROPPED)
        add(NOTE_TERMINAL, &line->id, line->attempt, line->step, line->time_ms);
    else if (line->step == LI_STEP_QUARANTINED)
        add(NOTE_QUARANTINED, &line->id, 0, 0, 0);
}

static void note_letter(void *user, const li_local_message *m)
{
    li_id id;

    (void)user;
    if (li_id_parse(m->attributes[0].value.ptr, LI_Z, &id) == 0)
        add(NOTE_LETTER, &id, 0, 0, 0);
}

/* A function whose events all end as dead letters, at once. */
static li_status add_broken(li_engine *engine, li_error *err)
{
    li_local_queue_options letters = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_event_config config = LI_EVENT_CONFIG_INIT;
    li_local_queue *queue;
    li_status status;

    letters.name = li_z("letters");
    status = li_local_queue_new(engine, &letters, &queue, err);
    if (status == LI_OK && getenv("LETTERS"))
        status = li_local_queue_peek_each(queue, SIZE_MAX, note_letter, NULL);
    spec.name = li_z("broken");
    spec.handler = work;
    spec.run_on = LI_RUN_WORKER;
    spec.dead_letter_target = li_z("arn:aws:sqs:us-east-1:000000000000:letters");
    config.max_retries = 0;
    if (status == LI_OK)
        status = li_function_register(engine, &spec, NULL, err);
    return status == LI_OK ? li_event_config_put(engine, "broken", LI_Z, NULL, 0, &config, NULL, err) : status;
}

LI_API li_status lambdainvoke_module(li_engine *engine, li_error *err);

li_status lambdainvoke_module(li_engine *engine, li_error *err)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_event_config config = LI_EVENT_CONFIG_INIT;
    li_destination destination;
    li_status status;
    const char *path = getenv("LEDGER");

    ledger = path ? open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600) : -1;
    if (ledger < 0)
        return LI_E_IO;
    li_journal_listen(engine, on_line, NULL);
    li_config_set(engine, "async.retries", 1, NULL);
    spec.name = li_z("task");
    spec.handler = work;
    spec.run_on = LI_RUN_WORKER;
    status = li_function_register(engine, &spec, NULL, err);
    if (status == LI_OK)
        status = li_destination_callback_new(on_record, NULL, &destination);
    if (status == LI_OK)
        status = li_destination_add(engine, "crash://failed", LI_Z, &destination, err);
    config.max_retries = 1;
    config.on_failure = li_z("crash://failed");
    if (status == LI_OK)
        status = li_event_config_put(engine, "task", LI_Z, NULL, 0, &config, NULL, err);
    return status == LI_OK ? add_broken(engine, err) : status;
}

/* fuzz_checkpoint.c - what a function may say of its execution, in any order. Each line of the input does one thing, by
 * its first byte: [ is the updates of a checkpoint, t lets as many seconds pass as a number says, p pauses, r resumes,
 * h beats for the last callback, s asks for the state from a marker, and anything else is the answer of the turn. A
 * checkpoint that is refused has to leave the history as it was. */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <lambdainvoke/durable.h>
#include <lambdainvoke/lambdainvoke.h>

/* what a function without settings of its own has: one that has ended is forgotten then */
#define RETENTION_NS (14 * 24 * LI_HOUR_NS)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct {
    li_engine *engine;
    li_clock *clock;
    li_invocation *turn; /* NULL: none runs */
    char arn[LI_DURABLE_ARN_SIZE], token[200], callback[400];
    uint32_t n_events;
} f;

static void check(int is_right, const char *what)
{
    if (!is_right) {
        fprintf(stderr, "%s\n", what);
        abort();
    }
}

/* The text of a member behind its name; it has no escapes. */
static void take_text(const char *json, size_t len, const char *name, char *out, size_t size)
{
    const char *at = len ? memmem(json, len, name, strlen(name)) : NULL;
    size_t n = 0;

    if (!at)
        return;
    for (at += strlen(name); at < json + len && *at != '"' && n + 1 < size; at++)
        out[n++] = *at;
    out[n] = '\0';
}

static void take_answer(void *user, const char *json, size_t len)
{
    (void)user;
    f.token[0] = '\0'; /* of an execution that has ended, or is paused, there is none */
    take_text(json, len, "\"CheckpointToken\":\"", f.token, sizeof f.token);
    take_text(json, len, "\"CallbackId\":\"", f.callback, sizeof f.callback);
}

static int32_t count(void *user, const li_durable_event *event)
{
    (void)user;
    check(event->number == f.n_events + 1 && li_durable_event_name(event->kind)[0], "the history has a gap");
    f.n_events = event->number;
    return 0;
}

static uint32_t count_events(void)
{
    li_status status;

    f.n_events = 0;
    status = li_durable_history(f.engine, f.arn, LI_Z, count, NULL, NULL);
    check(status == LI_OK || (status == LI_E_NOT_FOUND && li_clock_now_ns(f.clock) >= RETENTION_NS),
          "the history is gone");
    return f.n_events;
}

static void begin_turn(void)
{
    const char *payload;
    size_t len;

    li_engine_run_until_idle(f.engine, NULL);
    if (f.turn || li_next(f.engine, "f", LI_Z, 0, &f.turn) != LI_OK || !f.turn)
        return;
    payload = li_invocation_get_payload(f.turn, &len);
    take_answer(NULL, payload, len);
    check(f.token[0], "a turn without a token");
}

static void send(const char *updates)
{
    li_error err = LI_ERROR_INIT;
    uint32_t before;
    li_status status;

    /* timers that are due end by any checkpoint: they are no part of what is refused */
    li_durable_checkpoint(f.engine, f.arn, LI_Z, li_z(f.token), li_z(NULL), li_z(NULL), take_answer, NULL, NULL);
    before = count_events();
    status =
        li_durable_checkpoint(f.engine, f.arn, LI_Z, li_z(f.token), li_z(NULL), li_z(updates), take_answer, NULL, &err);
    check(status == LI_OK || err.text[0], "an error without a text");
    check(status == LI_OK || count_events() == before, "a part of a refused checkpoint has happened");
}

static void ignore(void *user, const char *json, size_t len)
{
    (void)user, (void)json, (void)len;
}

static void take(const char *line)
{
    switch (line[0]) {
    case '[':
        send(line);
        break;
    case 't':
        li_clock_advance(f.clock, (uint64_t)atoi(line + 1) % 40000000 * LI_SECOND_NS, NULL);
        break;
    case 'p':
        li_durable_pause(f.engine, f.arn, LI_Z, NULL, NULL);
        break;
    case 'r':
        li_durable_resume(f.engine, f.arn, LI_Z, NULL, NULL);
        break;
    case 'h':
        li_durable_answer(f.engine, line[1] ? line + 1 : f.callback, LI_Z, LI_DURABLE_HEARTBEAT, NULL, 0, NULL);
        break;
    case 's':
        li_durable_state(f.engine, f.arn, LI_Z, li_z(f.token), li_z(line + 1), 2, ignore, NULL, NULL);
        break;
    default:
        if (f.turn)
            li_respond(f.turn, line, LI_Z);
        f.turn = NULL;
    }
    begin_turn();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    li_clock_virtual_options clock = LI_CLOCK_VIRTUAL_OPTIONS_INIT;
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    char *text = malloc(size + 1), *line, *rest;

    check(text != NULL, "no memory");
    if (size > 0)
        memcpy(text, data, size);
    text[size] = '\0';
    memset(&f, 0, sizeof f);
    clock.watchdog_ms = 0;
    spec.name = li_z("f");
    spec.binding = li_z("poll:");
    spec.flags = LI_FUNCTION_DURABLE;
    check(li_clock_virtual_new(NULL, &clock, &f.clock) == LI_OK, "no clock");
    options.clock = f.clock;
    check(li_engine_new(&f.engine, &options, NULL) == LI_OK && li_durable_add(f.engine, NULL) == LI_OK &&
              li_function_register(f.engine, &spec, NULL, NULL) == LI_OK &&
              li_durable_start(f.engine, "f", LI_Z, "1", LI_Z, NULL, f.arn, NULL) == LI_OK,
          "no execution");
    begin_turn();
    for (line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
        take(line);
    count_events();
    while (f.turn) { /* one may have run out of time, and another waits */
        li_respond(f.turn, "{\"Status\":\"SUCCEEDED\"}", LI_Z);
        f.turn = NULL;
        begin_turn();
    }
    check(li_engine_free(f.engine) == LI_OK, "the engine is in use");
    li_clock_free(f.clock);
    free(text);
    return 0;
}

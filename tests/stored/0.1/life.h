/* life.h - what the two lives over one data folder share: write.c is the first, read.c the second. */
#ifndef COMPAT_LIFE_H
#define COMPAT_LIFE_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/services.h>
#include <lambdainvoke/sqlite.h>

#define QUEUE_ARN "arn:aws:sqs:us-east-1:000000000000:"
#define BEGIN_MS UINT64_C(1767225600000) /* 2026-01-01T00:00:00Z */

static const char *const functions[] = { "clock", "crashing", "letters", "orders", "paused", "retried" };
static const char *const queues[] = { "bad", "dead", "good" };
enum { N_FUNCTIONS = sizeof functions / sizeof functions[0], N_QUEUES = sizeof queues / sizeof queues[0] };

static li_clock *clock_now;

static unsigned long long now_s(void)
{
    return (li_clock_wall_ms(clock_now) - BEGIN_MS) / 1000;
}

/* The number behind a name in a flat event, 0 without one. */
static unsigned long number_in(const char *event, const char *name)
{
    const char *at = strstr(event, name);

    return at ? strtoul(at + strlen(name), NULL, 10) : 0;
}

/* So that every byte counts of what is too long to be printed. */
static uint32_t sum(const char *data, size_t len)
{
    uint32_t hash = 2166136261u;

    while (len-- > 0)
        hash = (hash ^ (unsigned char)*data++) * 16777619u;
    return hash;
}

/* {"fails":N} fails N times, {"dies":N} ends the process in the first N attempts. */
static int32_t work(li_invocation *invocation, void *environment, void *user)
{
    const char *name = li_invocation_get_function_name(invocation), *payload;
    uint32_t attempt = li_invocation_get_attempt(invocation);
    char head[200];
    size_t len;

    (void)environment, (void)user;
    payload = li_invocation_get_payload(invocation, &len);
    snprintf(head, sizeof head, "%.*s", (int)(len < sizeof head ? len : sizeof head - 1), payload);
    if (strcmp(name, "clock") == 0)
        printf("%6llu s: clock gets %s\n", now_s(), strstr(head, "\"Scheduled Event\"") ? "a scheduled event" : head);
    else
        printf("%6llu s: %s:%s, attempt %u: %.60s (%zu bytes, sum %08x)\n", now_s(), name,
               li_invocation_get_version(invocation), attempt, head, len, sum(payload, len));
    if (attempt <= number_in(head, "\"dies\":"))
        _exit(0);
    if (attempt > number_in(head, "\"fails\":"))
        return li_invocation_respond(invocation, "\"done\"", 6) == LI_OK ? LI_DONE : LI_FAILED;
    li_invocation_fail(invocation, "Broken", "as the event asks for");
    return LI_FAILED;
}

static void must(li_status status, const char *what, const li_error *err)
{
    if (status == LI_OK)
        return;
    printf("%s: %s: %s\n", what, li_strerror(status), err->text);
    exit(1);
}

/* An engine over the folder, on a virtual clock that begins so many seconds after BEGIN_MS, with its functions and queues. */
static li_engine *open_engine(const char *folder, uint64_t begin_s, uint64_t seed)
{
    const li_part *parts[] = { li_part_sqlite() };
    li_clock_virtual_options clock_options = LI_CLOCK_VIRTUAL_OPTIONS_INIT;
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;
    li_engine *engine = NULL;
    size_t i;

    clock_options.wall_ms = BEGIN_MS + begin_s * 1000;
    must(li_clock_virtual_new(NULL, &clock_options, &clock_now), "clock", &err);
    options.clock = clock_now;
    options.seed = seed;
    must(li_part_open_data(parts, 1, NULL, folder, NULL, &options.queue, &options.store, &err), folder, &err);
    must(li_engine_new(&engine, &options, &err), "engine", &err);
    must(li_services_add(engine, &err), "services", &err);
    for (i = 0; i < N_QUEUES; i++) {
        li_local_queue_options queue = LI_LOCAL_QUEUE_OPTIONS_INIT;

        queue.name = li_z(queues[i]);
        must(li_local_queue_new(engine, &queue, NULL, &err), queues[i], &err);
    }
    for (i = 0; i < N_FUNCTIONS; i++) {
        li_function_spec spec = LI_FUNCTION_SPEC_INIT;

        spec.name = li_z(functions[i]);
        spec.handler = work;
        must(li_function_register(engine, &spec, NULL, &err), functions[i], &err);
    }
    return engine;
}

#endif

/* sink.c - a module of one function, `sink`, that writes down what it has processed, and fails at random: now and then
 * the whole batch, now and then one record of it. Each line of the file SINK names is the identifier that failed, if
 * any, a tab, and the event. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <lambdainvoke/lambdainvoke.h>

static int file = -1, percent;

/* A text behind one of the names by which batchItemFailures know a record, of a record in the middle. */
static int pick(const char *event, size_t len, char out[200])
{
    static const char *const names[] = { "\"messageId\":\"", "\"sequenceNumber\":\"", "\"SequenceNumber\":\"" };
    const char *at, *end;
    size_t i;

    for (i = 0; i < sizeof names / sizeof names[0]; i++) {
        at = memmem(event + len / 2, len - len / 2, names[i], strlen(names[i]));
        at = at ? at : memmem(event, len, names[i], strlen(names[i]));
        if (!at)
            continue;
        at += strlen(names[i]);
        end = memchr(at, '"', (size_t)(event + len - at));
        snprintf(out, 200, "%.*s", end ? (int)(end - at) : 0, at);
        return out[0] != '\0';
    }
    return 0;
}

static int32_t sink(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *event = li_invocation_get_payload(invocation, &len);
    int chance = rand() % 100, n;
    char failed[200] = "", answer[300] = "{}", *line;

    (void)environment, (void)user;
    if (chance < percent) {
        li_invocation_fail(invocation, "Boom", "as it happens");
        return LI_FAILED;
    }
    if (chance < 2 * percent && pick(event, len, failed))
        snprintf(answer, sizeof answer, "{\"batchItemFailures\":[{\"itemIdentifier\":\"%s\"}]}", failed);
    line = malloc(len + 300);
    if (!line)
        return LI_FAILED;
    n = snprintf(line, 300, "%s\t", failed);
    memcpy(line + n, event, len);
    line[(size_t)n + len] = '\n';
    n = write(file, line, (size_t)n + len + 1) == (ssize_t)((size_t)n + len + 1) ? 0 : -1;
    free(line);
    if (n != 0)
        return LI_FAILED;
    li_invocation_respond(invocation, answer, LI_Z);
    return LI_DONE;
}

LI_API li_status lambdainvoke_module(li_engine *engine, li_error *err);

li_status lambdainvoke_module(li_engine *engine, li_error *err)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    const char *path = getenv("SINK"), *chance = getenv("SINK_FAILS");

    file = open(path ? path : "/dev/null", O_WRONLY | O_APPEND | O_CREAT, 0600);
    percent = chance ? atoi(chance) : 0;
    spec.name = li_z("sink");
    spec.handler = sink;
    spec.timeout_ms = 3000;
    spec.run_on = LI_RUN_WORKER;
    return file < 0 ? LI_E_IO : li_function_register(engine, &spec, NULL, err);
}

/* queue_consumer.c - the program that queue_consumers.py tests: queue_consumer URI WORKERS [QUEUE DEAD_LETTERS]...
 * DEAD_LETTERS may be empty. It prints each attempt, and stops at SIGTERM. The first word of a message tells the handler
 * what to do: "poison" fails, "once" fails at its first attempt, "gate" waits for SIGUSR1, and "work" takes 5 ms.
 * "crash" ends the process, and "request" prints its properties. SIGUSR2 pauses or resumes the first queue, and SIGHUP prints the health.
 * Environment variables set more options. */
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <lambdainvoke/amqp.h>
#include <lambdainvoke/aws.h>
#include <lambdainvoke/consume.h>
#include <lambdainvoke/lambdainvoke.h>

static atomic_int is_gate_open;

static int begins_with(const li_batch_record *record, const char *word)
{
    return strncmp(record->value.ptr, word, strlen(word)) == 0;
}

static int32_t handle(li_invocation *invocation, const li_batch_record *record, void *user)
{
    size_t n;

    (void)user;
    printf("run %.20s\n", record->value.ptr);
    if (record->index == 0 && getenv("BATCH") && li_batch_read(invocation, &n, NULL) == LI_OK)
        printf("batch %zu\n", n);
    if (begins_with(record, "request"))
        printf("properties %s %s %zu\n", record->reply_to.ptr, record->content_type.ptr, record->correlation_id.len);
    while (begins_with(record, "gate") && !atomic_load(&is_gate_open))
        poll(NULL, 0, 10);
    if (begins_with(record, "crash"))
        _Exit(3);
    if (begins_with(record, "work"))
        poll(NULL, 0, 5);
    if (begins_with(record, "poison") || (begins_with(record, "once") && record->attempt == 1))
        return li_batch_fail(invocation, record, "as told");
    return LI_DONE;
}

static uint32_t number_of(const char *variable)
{
    const char *text = getenv(variable);

    return text ? (uint32_t)strtoul(text, NULL, 10) : 0;
}

static li_status consume(li_engine *engine, const char *uri, const char *queue, const char *dead_letters, li_error *err)
{
    li_consume_options options = LI_CONSUME_OPTIONS_INIT;
    const li_consume_binding bindings[] = { { getenv("EXCHANGE"), "a.*", getenv("EXCHANGE_TYPE"), NULL, 0 },
                                            { "amq.headers", NULL, NULL, getenv("HEADERS"), 0 } };

    options.flags = number_of("FLAGS");
    options.prefetch = number_of("PREFETCH");
    options.batch_size = number_of("BATCH");
    options.batch_wait_ms = number_of("WAIT_MS");
    options.queue_flags = number_of("QUEUE_FLAGS");
    options.queue_arguments = getenv("ARGUMENTS");
    options.bindings = bindings;
    if (getenv("EXCHANGE"))
        options.n_bindings = getenv("HEADERS") ? 2 : 1;
    if (dead_letters[0]) {
        options.dead_letters = dead_letters;
        options.attempts = 2;
    }
    if (getenv("ATTEMPTS"))
        options.attempts = number_of("ATTEMPTS");
    return li_consume(engine, strncmp(uri, "amqp", 4) == 0 ? li_part_amqp() : li_part_aws(), uri, queue, handle,
                      &options, NULL, err);
}

static void obey(li_engine *engine, const char *queue, int received)
{
    static int is_paused;
    li_error err = LI_ERROR_INIT;

    if (received == SIGUSR1) {
        atomic_store(&is_gate_open, 1);
    } else if (received == SIGHUP) {
        printf("health %s\n", li_engine_check_backends(engine, &err) == LI_OK ? "ok" : err.text);
    } else {
        is_paused = !is_paused;
        if ((is_paused ? li_function_pause : li_function_resume)(engine, queue, LI_Z, NULL) == LI_OK)
            printf("paused %d\n", is_paused);
    }
}

int main(int argc, char **argv)
{
    li_error err = LI_ERROR_INIT;
    li_engine *engine;
    li_status status;
    sigset_t signals;
    int received;

    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGUSR1);
    sigaddset(&signals, SIGUSR2);
    sigaddset(&signals, SIGHUP);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc < 3 || li_engine_new(&engine, NULL, NULL) != LI_OK)
        return 2;
    status = li_engine_start(engine, (uint32_t)strtoul(argv[2], NULL, 10), &err);
    for (int i = 3; status == LI_OK && i + 1 < argc; i += 2)
        status = consume(engine, argv[1], argv[i], argv[i + 1], &err);
    if (status != LI_OK) {
        fprintf(stderr, "%s\n", err.text);
        return 1;
    }
    while (sigwait(&signals, &received) == 0 && received != SIGTERM)
        obey(engine, argv[3], received);
    atomic_store(&is_gate_open, 1);
    return li_engine_stop(engine, 60000, NULL, NULL) != LI_OK || li_engine_free(engine) != LI_OK;
}

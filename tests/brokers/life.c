/* life.c - the sender and the engine that run.py starts for `make check-brokers`.
 *
 *   life kinds                         lists the kinds that this build has
 *   life KIND send FIRST END           sends the records from FIRST up to but not including END
 *   life KIND run LEDGER SEED HOLD     runs an engine until SIGTERM
 *
 * The function fails at random, for single records and for whole batches. If the mapping has an on-failure destination,
 * it also always fails for one record in a thousand. Before it responds, it appends "p NUMBER" to the ledger for each
 * record that it has processed. The on-failure destination appends "f " and the failure record.
 *
 * When HOLD records have been processed, the next invocation prints "holding", and all invocations wait for SIGUSR1.
 * That lets run.py kill the engine or stop the server while a batch is in flight, however fast the machine is. */
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <lambdainvoke/sources.h>
#ifdef WITH_SQLITE
#include <lambdainvoke/sqlite.h>
#endif

#include "brokers/brokers.h"

enum { BATCH = 100, DIGITS = 6, LINE = DIGITS + 3, BAD_EACH = 1001, BAD = 7, FAILS_IN = 100, BATCHES = 5, ITEMS = 5 };

static const broker_kind *const kinds[] = {
#ifdef WITH_KAFKA
    &broker_kafka,
#endif
#ifdef WITH_AWS
    &broker_sqs,
    &broker_kinesis,
    &broker_dynamodb,
#endif
#ifdef WITH_AMQP
    &broker_rabbitmq,
#endif
#ifdef WITH_ACTIVEMQ
    &broker_activemq,
#endif
#ifdef WITH_MONGO
    &broker_mongodb,
#endif
    NULL
};

static const broker_kind *kind;
static int ledger;
static _Atomic uint32_t seed;
static atomic_int n_until_hold;
static struct {
    pthread_mutex_t lock;
    int is_over;
} hold = { PTHREAD_MUTEX_INITIALIZER, 0 };

static void wait_for_signal(int number)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, number);
    sigwait(&set, &number);
}

/* One invocation waits for the signal, and the others wait for its lock. */
static void hold_if_due(void)
{
    pthread_mutex_lock(&hold.lock);
    if (!hold.is_over && n_until_hold <= 0) {
        fputs("holding\n", stderr);
        wait_for_signal(SIGUSR1);
        hold.is_over = 1;
    }
    pthread_mutex_unlock(&hold.lock);
}

static int by_chance(int percent)
{
    uint32_t x = atomic_fetch_add(&seed, 0x9e3779b9u);

    x = (x ^ x >> 16) * 0x85ebca6bu;
    x = (x ^ x >> 13) * 0xc2b2ae35u;
    return (int)((x ^ x >> 16) % FAILS_IN) < percent;
}

/* Six digits are eight of base64. */
static int number_of(const char *at)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    int number = 0, i;

    if (!kind->is_base64)
        return atoi(at);
    for (i = 0; i < 8; i += 4) {
        unsigned bits = 0, k;

        for (k = 0; k < 4; k++)
            bits = bits << 6 | (unsigned)(strchr(digits, at[(unsigned)i + k]) - digits);
        number = number * 1000 + (int)((bits >> 16) - '0') * 100 + (int)((bits >> 8 & 255) - '0') * 10 +
                 (int)((bits & 255) - '0');
    }
    return number;
}

static int fail(li_invocation *invocation)
{
    li_invocation_fail(invocation, "Chance", "by chance, or a bad record");
    return LI_FAILED;
}

/* Partitions of Kafka stand behind each other, and those that are not named have succeeded. */
static int is_in_last_list(const char *record)
{
    return strstr(record, "}],\"") == NULL;
}

/* Names the record that failed: those behind it come again, too. */
static void report(li_invocation *invocation, const char *event, const char *record)
{
    const char *partition = NULL, *offset = NULL, *p;
    char answer[300];

    for (p = event; (p = strstr(p, "\"partition\":")) != NULL && p < record; p++)
        partition = p + 12;
    for (p = event; (p = strstr(p, "\"offset\":")) != NULL && p < record; p++)
        offset = p + 9;
    if (partition && offset)
        snprintf(answer, sizeof answer,
                 "{\"batchItemFailures\":[{\"itemIdentifier\":{\"partition\":\"orders-%d\",\"offset\":%lld}}]}",
                 atoi(partition), atoll(offset));
    else
        snprintf(answer, sizeof answer, "{\"batchItemFailures\":[{}]}");
    li_invocation_respond(invocation, answer, LI_Z);
}

static int32_t handle(li_invocation *invocation, void *environment, void *user)
{
    char member[40], lines[BATCH * (DIGITS + 4)];
    size_t len, n = 0, member_len = (size_t)snprintf(member, sizeof member, "\"%s\":", kind->member);
    const char *payload = li_invocation_get_payload(invocation, &len), *p;
    char *event = strndup(payload, len);
    int verdict = LI_DONE;

    (void)environment, (void)user;
    hold_if_due();
    if (by_chance(BATCHES))
        verdict = fail(invocation);
    for (p = event; verdict == LI_DONE && (p = strstr(p, member)) != NULL; p++) {
        int number = number_of(strchr(p + member_len, '"') + 1);

        if (kind->has_limits && number % BAD_EACH == BAD) {
            verdict = fail(invocation);
        } else if (kind->reports && n > 0 && by_chance(1) && is_in_last_list(p)) {
            report(invocation, event, p);
            break;
        } else {
            n += (size_t)snprintf(lines + n, sizeof lines - n, "p %06d\n", number);
        }
    }
    free(event);
    if (verdict == LI_DONE && n > 0 && write(ledger, lines, n) != (ssize_t)n)
        return fail(invocation);
    if (verdict == LI_DONE)
        n_until_hold -= (int)(n / LINE);
    return verdict;
}

static li_status give_up(void *user, const li_record *record)
{
    char *line = malloc(record->body.len + 4);
    int len = sprintf(line, "f %.*s\n", (int)record->body.len, record->body.ptr);
    ssize_t written = write(ledger, line, (size_t)len);

    (void)user;
    free(line);
    return written == len ? LI_OK : LI_E_IO;
}

/* DIR/lambdainvoke.db for DIR = LEDGER.d; what it has of a life before is there again. */
static li_status open_store(const char *path, li_engine_options *options, li_error *err)
{
#ifdef WITH_SQLITE
    const li_part *sqlite = li_part_sqlite();
    char folder[4096];

    snprintf(folder, sizeof folder, "%s.d", path);
    return li_part_open_data(&sqlite, 1, "memory:", folder, NULL, &options->queue, &options->store, err);
#else
    (void)path, (void)options, (void)err;
    return LI_OK;
#endif
}

static int is_made(li_engine *engine, const li_mapping_spec *spec, li_error *err)
{
    li_status status = li_mapping_create(engine, spec, NULL, err);

    return status == LI_OK || err->detail == LI_DETAIL_MAPPING_EXISTS;
}

/* Threads that were joined are seen for a moment longer. */
static int has_threads(void)
{
    static const struct timespec moment = { 0, 10000000 };
    struct stat tasks;
    int i;

    for (i = 0; i < 100 && stat("/proc/self/task", &tasks) == 0 && tasks.st_nlink > 3; i++)
        nanosleep(&moment, NULL);
    if (i == 100)
        fprintf(stderr, "life: %d threads are left of an engine that was freed\n", (int)tasks.st_nlink - 3);
    return i == 100;
}

static int run(const char *path)
{
    li_function_spec function = LI_FUNCTION_SPEC_INIT;
    li_mapping_spec mapping = LI_MAPPING_SPEC_INIT;
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;
    li_destination target;
    li_engine *engine;
    sigset_t awaited;

    ledger = open(path, O_WRONLY | O_CREAT | O_APPEND, 0644);
    function.name = li_z("check");
    function.handler = handle;
    function.timeout_ms = 30000;
    mapping.function = li_z("check");
    mapping.batch_size = BATCH;
    mapping.window_ms = 100;
    mapping.response_types = kind->reports ? LI_MAPPING_REPORT_BATCH_ITEM_FAILURES : 0;
    mapping.on_failure = li_z(kind->has_limits ? "ledger:" : NULL);
    mapping.max_attempts = kind->has_limits ? 2 : 0;
    mapping.is_halving = kind->has_limits;
    sigemptyset(&awaited);
    sigaddset(&awaited, SIGTERM);
    sigaddset(&awaited, SIGUSR1);
    pthread_sigmask(SIG_BLOCK, &awaited, NULL);
    if (ledger < 0 || (kind->has_store && open_store(path, &options, &err) != LI_OK) ||
        li_engine_new(&engine, &options, &err) != LI_OK ||
        li_destination_callback_new(give_up, NULL, &target) != LI_OK ||
        li_destination_add(engine, "ledger:", LI_Z, &target, &err) != LI_OK ||
        li_function_register(engine, &function, NULL, &err) != LI_OK ||
        (kind->connect && kind->connect(engine, &err) != 0) || kind->source(&mapping, &err) != 0 ||
        !is_made(engine, &mapping, &err) || li_engine_start(engine, 4, &err) != LI_OK) {
        fprintf(stderr, "life: %s\n", err.text);
        return 1;
    }
    wait_for_signal(SIGTERM);
    li_engine_stop(engine, 10000, NULL, NULL);
    return li_engine_free(engine) != LI_OK || has_threads();
}

int main(int argc, char **argv)
{
    int i;

    if (argc == 2 && strcmp(argv[1], "kinds") == 0) {
        for (i = 0; kinds[i]; i++)
            puts(kinds[i]->name);
        return 0;
    }
    for (i = 0; argc > 2 && kinds[i]; i++) {
        if (strcmp(kinds[i]->name, argv[1]) == 0)
            kind = kinds[i];
    }
    if (kind && argc == 5 && strcmp(argv[2], "send") == 0)
        return kind->send(atoi(argv[3]), atoi(argv[4]));
    if (kind && argc == 6 && strcmp(argv[2], "run") == 0) {
        seed = (uint32_t)strtoul(argv[4], NULL, 10);
        n_until_hold = atoi(argv[5]);
        return run(argv[3]);
    }
    fputs("usage: life kinds | life KIND send FIRST END | life KIND run LEDGER SEED HOLD\n", stderr);
    return 2;
}

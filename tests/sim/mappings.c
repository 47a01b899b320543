/* mappings.c - lives of event source mappings on the virtual clock, each made from one seed: a stream, a log and a FIFO
 * queue are read by a function that fails at random, while shards are split and merged, partitions taken away and given
 * back, mappings changed, disabled and enabled.
 *
 *   mappings [FIRST..LAST]      lives of these seeds (standard: 1..40)
 *
 * Checked at each step: a record is seen only when all before it with its key have succeeded (ESM-91, 108), and no
 * batch is larger than its mapping says. At the end the faults stop, and every record has succeeded once at least
 * (ESM-212). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/sources.h>

#include "../support/messages.h"

enum { STEPS = 150, KEYS = 6, KINDS = 3, PARTITIONS = 3, STREAM = 0, LOG = 1, FIFO = 2 };

typedef struct life {
    uint64_t plan, moods; /* what the world does, and what the function does */
    li_clock *clock;
    li_engine *engine;
    li_local_stream *stream, *log;
    li_local_queue *queue;
    char uuids[KINDS][40];
    uint32_t batch_size[KINDS];
    uint32_t largest[KINDS]; /* of any time: a batch that runs ends as it began */
    int put[KINDS][KEYS], done[KINDS][KEYS];
    uint32_t n_shards;
    int is_calm; /* faults are over */
    int step;
    char why[400]; /* "" as long as all is well */
} life;

static uint32_t roll(uint64_t *s, uint32_t n)
{
    *s ^= *s << 13;
    *s ^= *s >> 7;
    *s ^= *s << 17;
    return (uint32_t)((*s * UINT64_C(2685821657736338717)) >> 33) % n;
}

static void say(life *l, const char *what, int kind, int key, int number)
{
    if (!l->why[0])
        snprintf(l->why, sizeof l->why, "step %d: %.256s (source %d, key %d, record %d)", l->step, what, kind, key,
                 number);
}

/* Records are "KEY.NUMBER"; of streams and logs they come in base64. */
static int read_data(const char *at, int kind, int *key, int *number)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    char text[32];
    size_t n = 0, i;
    uint32_t bits = 0;

    if (kind == FIFO)
        return sscanf(at, "%d.%d", key, number) == 2;
    for (i = 0; at[i] != '"' && at[i] != '=' && n < sizeof text - 1; i++) {
        bits = bits << 6 | (uint32_t)(strchr(digits, at[i]) - digits);
        if (i % 4 > 0)
            text[n++] = (char)(bits >> (6 - 2 * (i % 4)));
    }
    text[n] = '\0';
    return sscanf(text, "%d.%d", key, number) == 2;
}

static int32_t work(li_invocation *invocation, void *environment, void *user)
{
    static const char *const marks[KINDS] = { "\"data\":\"", "\"value\":\"", "\"body\":\"" };
    size_t len;
    const char *event = li_invocation_get_payload(invocation, &len), *at = event;
    int kind = strstr(event, "aws:kinesis") ? STREAM : strstr(event, "aws:kafka") ? LOG : FIFO, key, number;
    life *l = user;
    int fails = !l->is_calm && roll(&l->moods, 3) == 0, next[KEYS];
    uint32_t n = 0;

    (void)environment;
    memcpy(next, l->done[kind], sizeof next);
    li_invocation_simulate(invocation, roll(&l->moods, 3000) * LI_MS_NS);
    for (; (at = strstr(at, marks[kind])) != NULL; n++) {
        at += strlen(marks[kind]);
        if (!read_data(at, kind, &key, &number)) {
            say(l, "a record is damaged", kind, 0, 0);
        } else if (number > next[key]) {
            say(l, "one before it is missing", kind, key, number);
        } else {
            next[key] += number == next[key];
        }
    }
    if (n == 0 || n > l->largest[kind])
        say(l, "the batch has another size", kind, (int)n, (int)l->largest[kind]);
    if (!fails) {
        memcpy(l->done[kind], next, sizeof next);
        return LI_DONE;
    }
    li_invocation_fail(invocation, "Unlucky", "");
    return LI_FAILED;
}

static void put(life *l)
{
    int kind = (int)roll(&l->plan, KINDS), key = (int)roll(&l->plan, KEYS), n = 1 + (int)roll(&l->plan, 8);
    char name[8], data[32];
    size_t len;
    li_status status;

    snprintf(name, sizeof name, "k%d", key);
    for (; n > 0; n--) {
        len = (size_t)snprintf(data, sizeof data, "%d.%d", key, l->put[kind][key]);
        if (kind == STREAM)
            status = li_local_stream_put(l->stream, name, LI_Z, data, len, NULL);
        else if (kind == LOG)
            status = li_local_log_put(l->log, (uint32_t)key % PARTITIONS, name, LI_Z, data, len, NULL);
        else
            status = send_to_group(l->queue, name, LI_Z, NULL, 0, data, len);
        if (status != LI_OK)
            say(l, li_status_name(status), kind, key, l->put[kind][key]);
        l->put[kind][key]++;
    }
}

static void map(life *l, int kind, int is_new)
{
    li_mapping_spec spec = LI_MAPPING_SPEC_INIT;
    li_mapping *mapping = NULL;
    li_error err = LI_ERROR_INIT;

    spec.source_arn = kind == FIFO ? li_z("arn:aws:sqs:us-east-1:000000000000:q.fifo")
                                   : li_z(li_local_stream_get_arn(kind == STREAM ? l->stream : l->log));
    spec.function = li_z("work");
    spec.batch_size = l->batch_size[kind] = 1 + roll(&l->plan, kind == FIFO ? 10 : 30);
    spec.window_ms = kind == FIFO ? 0 : roll(&l->plan, 3) * 1000;
    spec.position = kind == FIFO ? 0 : LI_POSITION_TRIM_HORIZON;
    spec.parallel = kind == STREAM ? 1 + roll(&l->plan, 4) : 0;
    spec.is_halving = kind != FIFO && roll(&l->plan, 2);
    if (l->largest[kind] < spec.batch_size)
        l->largest[kind] = spec.batch_size;
    if (!is_new)
        spec.replaces = li_z(l->uuids[kind]);
    if (li_mapping_create(l->engine, &spec, &mapping, &err) != LI_OK)
        say(l, err.text, kind, 0, 0);
    else
        snprintf(l->uuids[kind], sizeof l->uuids[0], "%s", li_mapping_get_uuid(mapping));
}

static void one_step(life *l)
{
    uint32_t partition = roll(&l->plan, PARTITIONS), shard = roll(&l->plan, l->n_shards);
    int kind = (int)roll(&l->plan, KINDS);

    switch (roll(&l->plan, 16)) {
    case 0:
        if (li_local_stream_split(l->stream, shard) == LI_OK)
            l->n_shards += 2;
        break;
    case 1:
        if (li_local_stream_merge(l->stream, shard, roll(&l->plan, l->n_shards)) == LI_OK)
            l->n_shards++;
        break;
    case 2:
        li_local_log_revoke(l->log, partition, roll(&l->plan, 2) * 2000);
        break;
    case 3:
        li_local_log_assign(l->log, partition);
        break;
    case 4:
        map(l, kind, 0);
        break;
    case 5:
    case 6:
        li_mapping_set_enabled(l->engine, l->uuids[kind], LI_Z, (int32_t)roll(&l->plan, 3) > 0, NULL);
        break;
    default:
        put(l);
        break;
    }
    li_clock_advance(l->clock, roll(&l->plan, 4000) * LI_MS_NS, NULL);
}

static void come_to_rest(life *l)
{
    int kind, key;
    uint32_t i;

    l->is_calm = 1;
    for (i = 0; i < PARTITIONS; i++)
        li_local_log_assign(l->log, i);
    for (kind = 0; kind < KINDS; kind++)
        li_mapping_set_enabled(l->engine, l->uuids[kind], LI_Z, 1, NULL);
    li_clock_advance(l->clock, 3600 * LI_SECOND_NS, NULL);
    for (kind = 0; kind < KINDS; kind++)
        for (key = 0; key < KEYS; key++)
            if (l->done[kind][key] != l->put[kind][key])
                say(l, "lost", kind, key, l->done[kind][key]);
}

static void begin(life *l)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_local_stream_options stream = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_local_queue_options queue = fifo_options();
    li_function_spec function = LI_FUNCTION_SPEC_INIT;

    function.name = li_z("work");
    function.handler = work;
    function.user = l;
    function.timeout_ms = 30000;
    stream.name = li_z("s");
    l->n_shards = stream.n_shards = 1 + roll(&l->plan, 3);
    queue.name = li_z("q.fifo");
    if (li_clock_virtual_new(NULL, NULL, &l->clock) != LI_OK)
        abort();
    options.clock = l->clock;
    if (li_engine_new(&l->engine, &options, NULL) != LI_OK ||
        li_function_register(l->engine, &function, NULL, NULL) != LI_OK ||
        li_local_stream_new(l->engine, &stream, &l->stream, NULL) != LI_OK ||
        li_local_queue_new(l->engine, &queue, &l->queue, NULL) != LI_OK)
        abort();
    stream.name = li_z("l");
    stream.n_shards = PARTITIONS;
    if (li_local_log_new(l->engine, &stream, &l->log, NULL) != LI_OK)
        abort();
}

/* 0: all is well. */
static int live(uint64_t seed)
{
    life l;
    int kind;

    memset(&l, 0, sizeof l);
    l.plan = seed * UINT64_C(0x9E3779B97F4A7C15) + 1;
    l.moods = ~l.plan;
    begin(&l);
    for (kind = 0; kind < KINDS; kind++)
        map(&l, kind, 1);
    for (; l.step < STEPS && !l.why[0]; l.step++)
        one_step(&l);
    if (!l.why[0])
        come_to_rest(&l);
    if (li_engine_free(l.engine) != LI_OK || li_clock_free(l.clock) != LI_OK)
        say(&l, "the engine cannot be freed", 0, 0, 0);
    if (l.why[0])
        printf("seed %llu: %s\n  again: build/tests/sim/mappings %llu..%llu\n", (unsigned long long)seed, l.why,
               (unsigned long long)seed, (unsigned long long)seed);
    return l.why[0] != '\0';
}

int main(int argc, char **argv)
{
    unsigned long long first = 1, last = 40, seed;
    int bad = 0;

    if (argc > 1 && sscanf(argv[1], "%llu..%llu", &first, &last) != 2) {
        fprintf(stderr, "usage: mappings [FIRST..LAST]\n");
        return 2;
    }
    for (seed = first; seed <= last && bad < 5; seed++)
        bad += live(seed);
    printf("%llu lives of mappings, %d went wrong\n", seed - first, bad);
    return bad > 0;
}

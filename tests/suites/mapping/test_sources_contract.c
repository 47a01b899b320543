/* test_sources_contract.c - the contract of sources against our own, and against such as are wrong in one way each
 * (ESM-360). */
#define TIMEOUT_MS 30000
#include "support/fixture.h"

#include <lambdainvoke/contract.h>
#include <lambdainvoke/sources.h>

#include "contract/mutants.h"
#include "mapping/local/local_queue.h" /* before the next, which call its functions by way of the library */
#include "support/contracts.h"

#include "mapping/local/stream.h"

enum { QUEUE_KIND, FIFO_KIND, STREAM_KIND, LOG_KIND };

typedef struct local {
    li_clock *clock;
    li_engine *engine;
    li_contract_memory memory;
    const char *rule; /* that its source breaks; NULL: none */
    int kind, n;      /* so many were made */
    li_local_queue *queue;
    li_local_stream *stream;
} local;

static void make(local *l)
{
    li_local_queue_options queue = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_local_stream_options stream = LI_LOCAL_STREAM_OPTIONS_INIT;
    char name[20];

    snprintf(name, sizeof name, "s%d%s", ++l->n, l->kind == FIFO_KIND ? ".fifo" : "");
    queue.name = stream.name = li_z(name);
    stream.n_shards = 2;
    stream.max_bytes = 65536;
    queue.is_fifo = l->kind == FIFO_KIND;
    if (l->kind <= FIFO_KIND)
        ck_assert_int_eq(li_local_queue_new(l->engine, &queue, &l->queue, NULL), LI_OK);
    else if (l->kind == STREAM_KIND)
        ck_assert_int_eq(li_local_stream_new(l->engine, &stream, &l->stream, NULL), LI_OK);
    else
        ck_assert_int_eq(li_local_log_new(l->engine, &stream, &l->stream, NULL), LI_OK);
}

static li_status open_source(void *user, int32_t is_new, li_source *source)
{
    local *l = user;
    li_status status;

    if (is_new)
        make(l);
    status = l->kind <= FIFO_KIND ? lii_source_local_new(&l->memory.allocator, l->queue, "000000000000", source)
                                  : lii_stream_source_new(l->stream, "", source);
    if (status == LI_OK && l->rule)
        mutate_source(l->rule, source);
    return status;
}

/* The contract reads without a mapping, so nobody else tells a full stream which records it may delete. */
static void finish_fetched(const li_local_stream *stream)
{
    lii_stream_reader *r;
    size_t i;

    for (r = stream->readers; r; r = r->next)
        for (i = 0; i < r->n_positions; i++)
            stream->shards[i].finished = r->positions[i].finished = r->positions[i].after;
}

static li_status put(void *user, const char *group, const char *data)
{
    li_local_send send = LI_LOCAL_SEND_INIT;
    local *l = user;

    send.body = li_z(data);
    send.group = li_z(group);
    if (l->kind <= FIFO_KIND)
        return li_local_queue_send_message(l->queue, &send);
    finish_fetched(l->stream);
    if (l->kind == STREAM_KIND)
        return li_local_stream_put(l->stream, group, LI_Z, data, strlen(data), NULL);
    return li_local_log_put(l->stream, 1, group, LI_Z, data, strlen(data), NULL);
}

static void pass(void *user)
{
    ck_assert_int_eq(li_clock_advance(((local *)user)->clock, 60 * LI_SECOND_NS, NULL), LI_OK);
}

static uint64_t now_ms(void *user)
{
    return li_engine_now_ms(((local *)user)->engine);
}

static void check_contract(int kind, const char *rule, li_contract *c, verdicts *v)
{
    static local l;
    li_contract_source_env env = {
        open_source, put, NULL, pass, now_ms, &l.memory, "arn:aws:sqs:us-east-1:000000000000:s", 0, 0, &l
    };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    memset(&l, 0, sizeof l);
    memset(v, 0, sizeof *v);
    l.kind = kind;
    l.rule = rule;
    li_contract_memory_init(&l.memory);
    ck_assert_int_eq(li_clock_virtual_new(NULL, NULL, &l.clock), LI_OK);
    options.clock = l.clock;
    options.allocator = &l.memory.allocator;
    ck_assert_int_eq(li_engine_new(&l.engine, &options, NULL), LI_OK);
    li_contract_init(c, rule, note_verdict, v);
    li_contract_source(c, &env);
    ck_assert_int_eq(li_engine_free(l.engine), LI_OK);
    ck_assert_int_eq(li_clock_free(l.clock), LI_OK);
}

static const struct {
    int kind;
    const char *not_claimed;
} kinds[] = {
    { QUEUE_KIND, " order place latest describe" },
    { FIFO_KIND, " place latest describe" },
    { STREAM_KIND, " done retry" },
    { LOG_KIND, " done retry" },
};

START_TEST(test_esm_351_esm_353_esm_354_esm_356_esm_360_local_sources_keep_the_contract)
{
    li_contract c;
    verdicts v;

    check_contract(kinds[_i].kind, NULL, &c, &v);
    ck_assert_str_eq(v.failed, "");
    ck_assert_str_eq(v.not_claimed, kinds[_i].not_claimed);
}
END_TEST

static const struct {
    int kind;
    const char *rule;
} mutants[] = {
    { STREAM_KIND, "lanes" },  { STREAM_KIND, "all" },   { STREAM_KIND, "order" }, { QUEUE_KIND, "demand" },
    { LOG_KIND, "bytes" },     { LOG_KIND, "event" },    { STREAM_KIND, "place" }, { LOG_KIND, "latest" },
    { QUEUE_KIND, "again" },   { FIFO_KIND, "done" },    { FIFO_KIND, "retry" },   { STREAM_KIND, "stop" },
    { LOG_KIND, "ready" },     { QUEUE_KIND, "steady" }, { FIFO_KIND, "memory" },  { STREAM_KIND, "describe" },
    { STREAM_KIND, "latest" },
};

START_TEST(test_esm_360_a_source_that_breaks_a_rule_is_found)
{
    li_contract c;
    verdicts v;

    check_contract(mutants[_i].kind, mutants[_i].rule, &c, &v);
    ck_assert_msg(c.n_failed == 1, "a mutant of %s passes", mutants[_i].rule);
}
END_TEST

Suite *suite_sources_contract(void);
Suite *suite_sources_contract(void)
{
    Suite *s = suite_create("sources_contract");
    TCase *t = tcase_create("contract");

    tcase_add_loop_test(t, test_esm_351_esm_353_esm_354_esm_356_esm_360_local_sources_keep_the_contract, 0,
                        sizeof kinds / sizeof kinds[0]);
    tcase_add_loop_test(t, test_esm_360_a_source_that_breaks_a_rule_is_found, 0, sizeof mutants / sizeof mutants[0]);
    suite_add_tcase(s, t);
    return s;
}

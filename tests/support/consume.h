/* consume.h - a consumer of a local source on the virtual clock, which checks the order of each key. The value of each
 * record is its number. */
#ifndef TESTS_SUPPORT_CONSUME_H
#define TESTS_SUPPORT_CONSUME_H

#include <stdlib.h>

#include "support/fixture.h"

#define MUST(call) ck_assert_msg((call) == LI_OK, "%s: %s", #call, why.text)

enum { RECORDS_MOST = 3000, NO_KEY = -1, ALWAYS = 1000000 };
enum { TOPIC, STREAM, FIFO, STANDARD, N_KINDS };

typedef struct sent {
    int key;
    int n_failures; /* attempts that are to fail */
    int is_final;
    int n_snoozes; /* calls that are to snooze for retry_after_ms */
    int n_runs, n_done, n_dead;
    uint64_t retry_after_ms, takes_ms;
    uint64_t starts_ms[8], end_ms;
} sent;

static world w;
static li_error why = LI_ERROR_INIT;
static li_consume_options options;
static li_local_stream *stream;
static li_local_queue *queue;
static int kind, n_records, n_released;
static sent records[RECORDS_MOST];
static char uuid[LI_ID_TEXT_SIZE], log_text[20000], dead_error[1200];
static li_status dead_status;

static inline uint64_t now_ms(void)
{
    return li_clock_now_ns(w.clock) / LI_MS_NS;
}

static inline void pass(uint64_t ms)
{
    MUST(li_clock_advance(w.clock, ms * LI_MS_NS, NULL));
}

static inline int is_finished(const sent *r)
{
    return (r->n_done > 0 && r->end_ms <= now_ms()) || r->n_dead > 0;
}

static inline int count_finished(void)
{
    int n = 0;

    for (int i = 0; i < n_records; i++)
        n += is_finished(&records[i]);
    return n;
}

static inline int count_running(void)
{
    int n = 0;

    for (int i = 0; i < n_records; i++)
        n += records[i].end_ms > now_ms();
    return n;
}

static inline void check_order(const sent *r)
{
    for (const sent *before = records; before < r && r->key != NO_KEY && kind != STANDARD; before++)
        if (before->key == r->key && !is_finished(before))
            ck_abort_msg("record %d has overtaken record %d", (int)(r - records), (int)(before - records));
}

static inline int32_t handle(li_invocation *invocation, const li_batch_record *record, void *user)
{
    sent *r = &records[atoi(record->value.ptr)];

    (void)user;
    check_order(r);
    if (r->n_runs < 8)
        r->starts_ms[r->n_runs] = now_ms();
    r->end_ms = now_ms() + r->takes_ms;
    li_invocation_simulate(invocation, r->takes_ms * LI_MS_NS);
    if (r->n_runs++ < r->n_snoozes) {
        MUST(li_invocation_snooze(invocation, r->retry_after_ms));
        return LI_DONE;
    }
    if (r->n_runs > r->n_failures) {
        r->n_done++;
        return LI_DONE;
    }
    if (r->is_final)
        MUST(li_invocation_no_retry(invocation));
    if (r->retry_after_ms)
        MUST(li_invocation_retry_after(invocation, r->retry_after_ms));
    return li_batch_fail(invocation, record, "out of \"stock\"");
}

static inline li_status take_dead_letter(void *user, const li_batch_record *record, const char *error)
{
    (void)user;
    snprintf(dead_error, sizeof dead_error, "%s", error);
    if (dead_status == LI_OK)
        records[atoi(record->value.ptr)].n_dead++;
    return dead_status;
}

static inline void count_release(void *user)
{
    (void)user;
    n_released++;
}

static inline void keep_line(void *self, int32_t level, const char *text, size_t len)
{
    (void)self;
    snprintf(log_text + strlen(log_text), sizeof log_text - strlen(log_text), "%.*s%s\n", (int)len, text,
             level <= LI_LOG_WARN ? " (warning)" : "");
}

static li_logger_ops logger_ops = { sizeof logger_ops, 1, LI_LOGGER_NO_HANDLERS, "test", keep_line };

static inline const char *source_name(void)
{
    return kind == FIFO ? "orders.fifo" : "orders";
}

static inline void begin_with(int of_kind, const li_allocator *allocator)
{
    static const li_logger logger = { &logger_ops, NULL };
    li_clock_virtual_options clock = LI_CLOCK_VIRTUAL_OPTIONS_INIT;
    li_engine_options engine = LI_ENGINE_OPTIONS_INIT;
    li_local_stream_options s = LI_LOCAL_STREAM_OPTIONS_INIT;
    li_local_queue_options q = LI_LOCAL_QUEUE_OPTIONS_INIT;

    kind = of_kind;
    n_records = n_released = 0;
    log_text[0] = '\0';
    dead_status = LI_OK;
    options = (li_consume_options)LI_CONSUME_OPTIONS_INIT;
    options.parallel = 8;
    options.release = count_release;
    clock.watchdog_ms = 1; /* in poll mode, it would wait for a caller */
    MUST(li_clock_virtual_new(NULL, &clock, &w.clock));
    engine.clock = w.clock;
    engine.logger = &logger;
    engine.allocator = allocator;
    MUST(li_engine_new(&w.engine, &engine, &why));
    s.name = q.name = li_z(source_name());
    q.is_fifo = kind == FIFO;
    if (kind == TOPIC)
        MUST(li_local_log_new(w.engine, &s, &stream, &why));
    else if (kind == STREAM)
        MUST(li_local_stream_new(w.engine, &s, &stream, &why));
    else
        MUST(li_local_queue_new(w.engine, &q, &queue, &why));
}

static inline void begin(int of_kind)
{
    begin_with(of_kind, NULL);
}

static inline void end(void)
{
    MUST(li_engine_free(w.engine));
    MUST(li_clock_free(w.clock));
}

static inline sent *send_record(int key)
{
    li_local_send message = LI_LOCAL_SEND_INIT;
    char name[16], value[16];

    snprintf(name, sizeof name, "k%d", key);
    snprintf(value, sizeof value, "%d", n_records);
    message.body = li_z(value);
    message.group = li_z(name);
    if (kind == TOPIC)
        MUST(li_local_log_put(stream, 0, key == NO_KEY ? NULL : name, LI_Z, value, LI_Z, NULL));
    else if (kind == STREAM)
        MUST(li_local_stream_put(stream, name, LI_Z, value, LI_Z, NULL));
    else
        MUST(li_local_queue_send_message(queue, &message));
    records[n_records] = (sent){ .key = key };
    return &records[n_records++];
}

static inline void consume_with(li_record_handler handler)
{
    li_mapping *mapping;

    MUST(li_consume(w.engine, NULL, NULL, source_name(), handler, &options, &mapping, &why));
    snprintf(uuid, sizeof uuid, "%s", li_mapping_get_uuid(mapping));
    pass(0);
}

static inline void consume(void)
{
    consume_with(handle);
}

static inline int committed(void)
{
    uint64_t offset = 0;

    li_local_log_get_committed(stream, 0, &offset);
    return (int)offset;
}

static inline void check_once(void)
{
    for (int i = 0; i < n_records; i++)
        if (records[i].n_done + records[i].n_dead != 1)
            ck_abort_msg("record %d has succeeded %d times, and has %d dead letters", i, records[i].n_done,
                         records[i].n_dead);
    if (kind == TOPIC)
        ck_assert_int_eq(committed(), n_records);
    if (kind == FIFO || kind == STANDARD)
        ck_assert_uint_eq(li_local_queue_count(queue), 0);
    MUST(li_engine_check_backends(w.engine, &why));
}

#endif

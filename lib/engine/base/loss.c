/* loss.c - reports each loss of accepted work to the logger and the test, or else to the standard error. See loss.h.
 *
 * The standard error gets at most one line a second for each kind. The next line says how many losses were left out.
 * If none follows, a timer prints that number, or the end of the engine does. */
#include <stdarg.h>
#include <stdio.h>

#include "base/private.h"
#include "engine/base/timers.h"

enum { LOSS_TEXT_SIZE = 3072 };

typedef struct loss_rule {
    const char *what;     /* for the line that counts those left out */
    int is_total;         /* its one line sums up the end of an engine; it is never left out, and no test hears it */
    int is_info_in_tests; /* it is routine on a virtual clock, and gets LI_LOG_INFO there */
    int limits_logger;    /* it can recur with each send, so the rate limit also applies to a logger */
} loss_rule;

static const loss_rule loss_rules[LII_N_LOSS_KINDS] = {
    [LII_LOSS_EVENT] = { .what = "events that have failed for good" },
    [LII_LOSS_FAILED_JOB] = { .what = "jobs that have failed for good" },
    [LII_LOSS_DELETED] = { .what = "dropped events of deleted functions" },
    [LII_LOSS_UNREADABLE] = { .what = "stored events that cannot be read" },
    [LII_LOSS_OLDEST_FAILED] = { .what = "discarded failed events" },
    [LII_LOSS_DELIVERY] = { .what = "discarded destination records and dead letters" },
    [LII_LOSS_TRIGGER_EVENT] = { .what = "lost events of triggers" },
    [LII_LOSS_MAPPING_RECORDS] = { .what = "records that mappings have discarded or skipped" },
    [LII_LOSS_IGNORED_FAILURES] = { .what = "failed records that mappings do not retry" },
    [LII_LOSS_EXPIRED] = { .what = "expired messages and records", .is_info_in_tests = 1, .limits_logger = 1 },
    [LII_LOSS_RECEIVES] = { .what = "messages that were received too often", .is_info_in_tests = 1 },
    [LII_LOSS_UNSTORED_EVENTS] = { .is_total = 1, .is_info_in_tests = 1 },
    [LII_LOSS_UNSTORED_MESSAGES] = { .is_total = 1, .is_info_in_tests = 1 },
    [LII_LOSS_UNSTORED_RECORDS] = { .is_total = 1, .is_info_in_tests = 1 },
    [LII_LOSS_SCHEDULED_RUN] = { .what = "schedules that have missed runs" },
};

static const li_logger *logger_or_stderr(const li_engine *engine)
{
    const li_logger *logger = engine->logger;

    return logger ? logger : li_logger_stderr();
}

/* Starts a second without lines of this kind. Returns how many losses were left out before it. */
static uint64_t begin_quiet_second_locked(lii_loss_limit *limit, uint64_t now_ns)
{
    uint64_t n_left_out = limit->n_left_out;

    limit->n_left_out = 0;
    limit->next_line_ns = now_ns + LI_SECOND_NS;
    return n_left_out;
}

static void left_out_timer_run(lii_timer *timer);

/* The timer comes a second after the next line is allowed, so that a steady stream of losses keeps printing examples.
 * If it cannot be set, a later line or lii_loss_flush has the number. */
static void await_left_out_locked(li_engine *engine, lii_loss_limit *limit)
{
    if (engine->is_freeing)
        return;
    if (!limit->timer.run) {
        limit->timer.run = left_out_timer_run;
        limit->timer.urgency = LII_URGENT_STORAGE;
        limit->timer.user = engine;
        limit->timer.is_passive = 1;
    }
    lii_timer_set_locked(engine, &limit->timer, limit->next_line_ns + LI_SECOND_NS);
}

static void print_left_out(li_engine *engine, lii_loss_kind kind)
{
    lii_loss_limit *limit = &engine->locked.losses.limits[kind];
    uint64_t n_left_out = 0;

    pthread_mutex_lock(&engine->lock);
    if (limit->n_left_out > 0)
        n_left_out = begin_quiet_second_locked(limit, lii_now_ns(engine));
    pthread_mutex_unlock(&engine->lock);
    if (n_left_out > 0)
        lii_log(logger_or_stderr(engine), LI_LOG_WARN, "%s: %llu more since the last such line", loss_rules[kind].what,
                (unsigned long long)n_left_out);
}

static void left_out_timer_run(lii_timer *timer)
{
    li_engine *engine = timer->user;
    const lii_loss_limit *limit = (const lii_loss_limit *)(void *)timer;

    print_left_out(engine, (lii_loss_kind)(limit - engine->locked.losses.limits));
}

void lii_loss_flush(li_engine *engine)
{
    for (int kind = 0; kind < LII_N_LOSS_KINDS; kind++)
        print_left_out(engine, (lii_loss_kind)kind);
}

static void print_limited(li_engine *engine, const lii_loss *loss, const char *text)
{
    lii_loss_limit *limit = &engine->locked.losses.limits[loss->kind];
    uint64_t now_ns = lii_now_ns(engine);
    uint64_t n_left_out;

    pthread_mutex_lock(&engine->lock);
    if (now_ns < limit->next_line_ns) {
        if (limit->n_left_out == 0)
            await_left_out_locked(engine, limit);
        limit->n_left_out += loss->count;
        pthread_mutex_unlock(&engine->lock);
        return;
    }
    n_left_out = begin_quiet_second_locked(limit, now_ns);
    pthread_mutex_unlock(&engine->lock);
    if (n_left_out > 0)
        lii_log(logger_or_stderr(engine), LI_LOG_WARN, "%s (and %llu more since the last such line)", text,
                (unsigned long long)n_left_out);
    else
        lii_log(logger_or_stderr(engine), LI_LOG_WARN, "%s", text);
}

void lii_loss_write_key(const lii_loss *loss, char key[LII_LOSS_KEY_SIZE])
{
    const char *function = loss->function ? loss->function : "";
    const char *subject = loss->subject ? loss->subject : "";

    snprintf(key, LII_LOSS_KEY_SIZE, "%d %s %s", (int)loss->kind, function, subject);
}

/* Returns 1 if a package has heard the loss, and so prints it. */
static int tell_test(li_engine *engine, const lii_loss *loss, const char *text)
{
    char key[LII_LOSS_KEY_SIZE];

    if (engine->harness)
        engine->harness->lose(engine->harness, loss, text);
    if (!engine->listener.hear || loss->is_echo)
        return 0;
    lii_loss_write_key(loss, key);
    engine->listener.hear(engine->listener.user,
                          lii_explore_has_injected(engine) ? LI_PRIVATE_HEAR_INJECTED_LOSS : LI_PRIVATE_HEAR_LOSS, key,
                          text);
    return 1;
}

void lii_loss_report(li_engine *engine, const lii_loss *loss, const char *format, ...)
{
    const loss_rule *rule = &loss_rules[loss->kind];
    const li_logger *logger = engine->logger;
    int is_limited = rule->limits_logger || atomic_load(&engine->has_default_logger);
    char text[LOSS_TEXT_SIZE];
    va_list arguments;
    int is_heard;

    if (loss->count == 0)
        return;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    is_heard = !rule->is_total && tell_test(engine, loss, text);
    if (loss->is_logged || loss->is_echo || (is_heard && !logger))
        return;
    if (engine->is_virtual)
        lii_log(logger, rule->is_info_in_tests ? LI_LOG_INFO : LI_LOG_WARN, "%s", text);
    else if (rule->is_total || (logger && !is_limited))
        lii_log(logger_or_stderr(engine), LI_LOG_WARN, "%s", text);
    else
        print_limited(engine, loss, text);
}

/* explore.c - the points at which an engine asks its explorer (lambdainvoke/explore.h) for a fault, and the sentences
 * that describe those faults. The engine and the mappings call it only while LII_FAULTS_EXPLORE is armed. */
#include <stdio.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/slice.h"
#include "engine/base/faults.h"
#include "engine/base/late.h"
#include "engine/base/search.h"
#include "engine/environment/environment.h"
#include "json/scan.h"

int lii_engine_explores(const li_engine *engine)
{
    return lii_fault_armed(engine, LII_FAULTS_EXPLORE);
}

void lii_explore_note_dead_letters(li_engine *engine, size_t n)
{
    if (lii_engine_explores(engine))
        lii_search_note_dead_letters(lii_faults_explorer(engine), lii_faults_serial(engine), n);
}

void lii_explore_note_failure(li_engine *engine, const char *function)
{
    if (lii_engine_explores(engine))
        lii_search_note_failure(lii_faults_explorer(engine), lii_faults_serial(engine), function);
}

void lii_explore_note_left_out(li_engine *engine)
{
    lii_search_note_left_out(lii_faults_explorer(engine));
}

void lii_explore_note_expiry(li_engine *engine)
{
    if (lii_engine_explores(engine))
        lii_search_note_expiry(lii_faults_explorer(engine), lii_faults_serial(engine));
}

int lii_explore_awaits(li_engine *engine, uint32_t faults)
{
    return lii_engine_explores(engine) &&
           lii_search_awaits(lii_faults_explorer(engine), lii_faults_serial(engine), faults);
}

/* ---- asking */

/* The words before and after the name of the point. */
static const struct {
    uint32_t fault;
    const char *before;
    const char *after;
} fault_phrases[] = {
    { LI_EXPLORE_CRASH, "crashes after", "" },
    { LI_EXPLORE_RESEND, "loses the response to", ", and sends it again" },
    { LI_EXPLORE_ERROR, "is throttled in", ", also in all retries" },
    { LI_EXPLORE_ENTRY_ERROR, "has one entry fail in", ", which itself succeeds" },
    { LI_EXPLORE_DELAY, "waits long for", ", so that others overtake it" },
    { LII_EXPLORE_DUPLICATE, "gets", " again, although it has succeeded" },
    { LII_EXPLORE_OVERLAP, "gets", " twice at the same time" },
    { LI_EXPLORE_COLD_START, "has a cold start for", "" },
    { LII_EXPLORE_REPLAY, "ends after", ", and is replayed from its beginning" },
    { LII_EXPLORE_BATCHING, "gets", " in two halves" },
    { LII_EXPLORE_SCATTER, "gets", " in two halves, which overlap. The second one begins first" },
    { LI_EXPLORE_LOST_RESPONSE, "gets no response to", ", although it took effect" },
    { LII_EXPLORE_STALE_READ, "misses a write of the last second in", ", which is not strongly consistent" },
    { LII_EXPLORE_STALE_CHECK, "misses a write of the last second in", ", which is not strongly consistent" },
    { LII_EXPLORE_STALE_ALL, "misses all writes of the last second in", ", which is not strongly consistent" },
    { LII_EXPLORE_STALE_ALL_CHECK, "misses all writes of the last second in", ", which is not strongly consistent" },
    { LII_EXPLORE_LATE_DUPLICATE, "gets", " again, after the test's next step" },
    { LII_EXPLORE_TOPIC_DUPLICATE, "gets", " twice, with different message IDs" },
    { LII_EXPLORE_PARTIAL_ENTRY, "has one entry fail in", ", which itself succeeds" },
    { LII_EXPLORE_CANCELLED, "has", " cancelled, because it conflicts with another transaction" },
    { LII_EXPLORE_FUNCTION_ERROR, "gets a function error from", ", which itself succeeds" },
    { LII_EXPLORE_HTTP_CRASH, "crashes after", "" },
    { LII_EXPLORE_HTTP_DELAY, "waits long for", ", so that others overtake it" },
    { LII_EXPLORE_HTTP_ERROR, "cannot connect in", ", which has no effect" },
};

static void write_sentence(const lii_point *p, uint32_t fault, char sentence[LII_SENTENCE_SIZE])
{
    char place[204] = "";
    size_t i = 0;

    while (fault_phrases[i].fault != fault)
        i++;
    if (p->where && p->where[0])
        snprintf(place, sizeof place, " (%.200s)", p->where);
    snprintf(sentence, LII_SENTENCE_SIZE, "%.100s %s %s%.100s%s%s.", p->function, fault_phrases[i].before,
             p->is_call ? "its call " : "", p->what, place, fault_phrases[i].after);
}

static uint32_t ask_explorer(li_engine *engine, const lii_point *p, uint32_t possible)
{
    li_explorer *x = lii_faults_explorer(engine);
    char sentence[LII_SENTENCE_SIZE];
    uint32_t choice = 0;
    uint32_t fault = lii_search_ask(x, lii_faults_serial(engine), p, possible, &choice);

    if (!fault)
        return 0;
    write_sentence(p, fault, sentence);
    lii_search_describe(x, choice, p, sentence);
    lii_log(lii_engine_logger(engine), LI_LOG_WARN, "FAULT: %s", sentence);
    return fault;
}

uint32_t lii_explore_delivery(li_engine *engine, const char *function, const char *what, uint32_t possible)
{
    const lii_point p = { .function = function, .what = what };

    return ask_explorer(engine, &p, possible);
}

/* The SDK for durable functions makes these calls itself. Its handler dies after a checkpoint as it does in a crash. */
static int is_durable_protocol(const li_invocation *inv, const char *what, uint32_t possible, uint32_t *fault)
{
    const lii_point p = { .function = inv->function->name, .what = "a checkpoint" };

    *fault = 0;
    if (!(inv->code->flags & LI_FUNCTION_DURABLE))
        return 0;
    if (strcmp(what, "lambda CheckpointDurableExecution") != 0)
        return strcmp(what, "lambda GetDurableExecutionState") == 0;
    if ((possible & LI_EXPLORE_CRASH) && ask_explorer(inv->engine, &p, LII_EXPLORE_REPLAY))
        *fault = LI_EXPLORE_CRASH;
    return 1;
}

static int is_retried(const li_invocation *inv)
{
    return inv->lane || (inv->delivery & LII_DELIVERY_BATCH);
}

enum {
    FAULTS_THAT_CRASH = LI_EXPLORE_CRASH | LII_EXPLORE_HTTP_CRASH,
    /* A handler may notice one of these and go on, so they are also tried while a caller waits. */
    FAULTS_TO_HANDLE = LI_EXPLORE_LOST_RESPONSE | LII_EXPLORE_PARTIAL_ENTRY | LII_EXPLORE_CANCELLED |
        LII_EXPLORE_FUNCTION_ERROR | LII_EXPLORE_HTTP_ERROR
};

static int has_explore_flag(const li_invocation *inv, uint32_t flag)
{
    return (lii_faults_explorer(inv->engine)->flags & flag) != 0;
}

/* A caller that waits would get a crash or an error as its result. A durable execution survives a crash, but not every
 * error, and the engine does not know whether anyone waits for it. */
static uint32_t faults_of_call(const li_invocation *inv)
{
    uint32_t faults = LI_EXPLORE_RESEND | LII_EXPLORE_STALE_READS | LII_EXPLORE_EXTRA;
    int is_durable = (inv->code->flags & LI_FUNCTION_DURABLE) != 0;

    if (!(inv->delivery & LII_DELIVERY_TIGHT))
        faults |= LI_EXPLORE_DELAY | LII_EXPLORE_HTTP_DELAY;
    if (inv->delivery & LII_DELIVERY_WHOLE)
        return faults;
    faults |= is_durable ? FAULTS_THAT_CRASH : FAULTS_TO_HANDLE;
    if ((is_retried(inv) && !is_durable) || has_explore_flag(inv, LI_EXPLORE_SYNCHRONOUS))
        faults |= FAULTS_THAT_CRASH | FAULTS_TO_HANDLE | LI_EXPLORE_ERROR | LI_EXPLORE_ENTRY_ERROR;
    return faults;
}

static uint32_t allow_faults(const li_invocation *inv, uint32_t possible)
{
    uint32_t allowed = faults_of_call(inv);

    if (possible & LI_EXPLORE_ENTRY_ERROR & ~allowed)
        possible |= LII_EXPLORE_PARTIAL_ENTRY;
    return possible & allowed;
}

static uint32_t to_public_fault(uint32_t fault)
{
    if (fault == LII_EXPLORE_HTTP_CRASH)
        return LI_EXPLORE_CRASH;
    if (fault == LII_EXPLORE_HTTP_DELAY)
        return LI_EXPLORE_DELAY;
    if (fault == LII_EXPLORE_HTTP_ERROR)
        return LI_EXPLORE_ERROR;
    if (fault == LII_EXPLORE_STALE_CHECK)
        return LII_EXPLORE_STALE_READ;
    if (fault == LII_EXPLORE_STALE_ALL_CHECK)
        return LII_EXPLORE_STALE_ALL;
    return fault == LII_EXPLORE_PARTIAL_ENTRY ? LI_EXPLORE_ENTRY_ERROR : fault;
}

/* A call that can crash is one that changes something. */
static void note_write(li_invocation *inv, uint32_t possible)
{
    if (!(possible & FAULTS_THAT_CRASH) || (inv->delivery & LII_DELIVERY_WRITES))
        return;
    inv->delivery |= LII_DELIVERY_WRITES;
    lii_search_note_write(lii_faults_explorer(inv->engine), lii_faults_serial(inv->engine), inv->function->name,
                          &inv->id);
}

/* Overlapping deliveries take turns at their calls. They do not at an extra point, so that a stored token replays the same order. */
static int must_pause(li_invocation *inv, uint32_t possible)
{
    int leads = inv->delivery & LII_DELIVERY_LEADS;

    if (possible & LII_EXPLORE_EXTRA)
        return 0;
    inv->delivery &= (uint8_t)~LII_DELIVERY_LEADS;
    if (leads || !(possible & LI_EXPLORE_DELAY))
        return 0;
    return lii_search_overlaps(lii_faults_explorer(inv->engine), lii_faults_serial(inv->engine), &inv->id);
}

uint32_t lii_explore_announce(li_invocation *inv, const char *what, const char *where, uint32_t possible)
{
    lii_point p = { .what = what, .where = where, .is_call = 1 };
    uint32_t fault;
    int pauses;

    if (!inv || !what || !lii_engine_explores(inv->engine))
        return 0;
    if (is_durable_protocol(inv, what, possible, &fault))
        return fault;
    p.function = inv->function->name;
    p.id = &inv->id;
    p.has_caller = !is_retried(inv);
    if (possible == LI_EXPLORE_COLD_START)
        return lii_explore_delivery(inv->engine, p.function, what, possible);
    note_write(inv, possible);
    if (p.has_caller && !(inv->delivery & LII_DELIVERY_WRITES))
        p.may_only_answer = !has_explore_flag(inv, LI_EXPLORE_STALE_ANSWERS);
    possible = allow_faults(inv, possible);
    pauses = must_pause(inv, possible);
    fault = ask_explorer(inv->engine, &p, possible);
    if ((fault & FAULTS_TO_HANDLE) && p.has_caller && !has_explore_flag(inv, LI_EXPLORE_SYNCHRONOUS))
        inv->delivery |= LII_DELIVERY_MAY_TELL;
    if (fault & LII_EXPLORE_STALE_CHECKS)
        inv->delivery |= LII_DELIVERY_CHECKS;
    if (fault)
        return to_public_fault(fault);
    return pauses ? LI_EXPLORE_PAUSE : 0;
}

uint32_t li_explore_call(li_invocation *inv, const char *what, const char *where, uint32_t possible)
{
    enum {
        OF_CALLERS = LI_EXPLORE_CRASH | LI_EXPLORE_RESEND | LI_EXPLORE_ERROR | LI_EXPLORE_ENTRY_ERROR |
        LI_EXPLORE_DELAY | LI_EXPLORE_COLD_START | LI_EXPLORE_LOST_RESPONSE
    };

    return lii_explore_announce(inv, what, where, possible & OF_CALLERS);
}

/* ---- at the start of an invocation */

/* A handler in C cannot be suspended, so it gets no overlapping deliveries. Only an executor replaces an environment. */
int lii_explore_invocation(li_invocation *inv)
{
    lii_point p = { .function = inv->function->name, .what = "an invocation", .id = &inv->id };
    int is_event = inv->lane && !(inv->code->flags & LI_FUNCTION_DURABLE);
    uint32_t possible = 0;
    uint32_t fault;

    if (inv->code->binding != LII_BIND_EXECUTOR && inv->code->binding != LII_BIND_POLL)
        return 0;
    if (is_event || inv->delivery)
        p.what = is_event ? "an event" : "a batch";
    if (is_event || (inv->delivery & LII_DELIVERY_UNORDERED))
        possible |= LII_EXPLORE_OVERLAP;
    if (inv->init_ns == 0 && inv->code->binding == LII_BIND_EXECUTOR)
        possible |= LI_EXPLORE_COLD_START;
    fault = ask_explorer(inv->engine, &p, possible);
    if (fault == LII_EXPLORE_OVERLAP)
        lii_faults_deliver_twice(inv->engine, inv);
    return fault == LI_EXPLORE_COLD_START;
}

/* ---- at the end of an invocation */

/* A response for API Gateway, a function URL or a load balancer has its own status. It may be text, as in "500". */
static int is_success_for_caller(const lii_answer *answer)
{
    lii_json_value member;
    int64_t status = 0;

    if (answer->function_error != LI_FUNCTION_ERROR_NONE)
        return 0;
    member = lii_json_get(lii_json_parse(answer->payload, answer->payload_len), "statusCode", LI_Z);
    if (member.type == LII_JSON_STRING)
        return strtol(member.ptr + 1, NULL, 10) < 400;
    lii_json_i64(member, &status);
    return status < 400;
}

/* Whether its fault has led only to an answer that a caller must expect. */
static int has_only_told_caller(const li_invocation *inv)
{
    if ((inv->delivery & LII_DELIVERY_CHECKS) && !(inv->delivery & LII_DELIVERY_WRITES))
        return 1;
    return (inv->delivery & LII_DELIVERY_MAY_TELL) && !is_success_for_caller(&inv->answer);
}

static void keep_for_later(li_invocation *inv)
{
    const lii_late_delivery delivery = { .at_ms = lii_engine_steady_ms(inv->engine),
                                         .what = inv->lane ? "an event" : "a batch",
                                         .id = inv->id,
                                         .function = lii_slice(inv->function->name, LI_Z),
                                         .arn = lii_slice(li_invocation_get_invoked_arn(inv), LI_Z),
                                         .trace = lii_piece(inv->trace_in, inv->trace_in_len),
                                         .tenant = lii_slice(lii_invocation_tenant(inv), LI_Z),
                                         .payload = lii_piece(inv->payload, inv->payload_len) };

    lii_late_note(inv->engine, &delivery);
}

/* Only a delivery without an order can come again late. */
void lii_explore_answered(li_invocation *inv)
{
    int is_unordered = inv->lane || (inv->delivery & LII_DELIVERY_UNORDERED);
    int is_durable = (inv->code->flags & LI_FUNCTION_DURABLE) != 0;

    if (has_only_told_caller(inv))
        lii_search_note_told(lii_faults_explorer(inv->engine), lii_faults_serial(inv->engine));
    if (is_unordered && !is_durable && inv->answer.function_error == LI_FUNCTION_ERROR_NONE)
        keep_for_later(inv);
    else
        lii_late_note(inv->engine, NULL);
}

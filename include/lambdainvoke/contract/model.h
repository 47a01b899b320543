/* model.h - runs the rule "model" for the suites of queues, stores and sources.
 *
 * A suite generates a sequence of steps from a seed, and plays it against a new backend and a model of that backend.
 * If the two disagree, this file removes and simplifies steps for as long as the sequence still fails, and reports
 * the result. */
#ifndef LAMBDAINVOKE_CONTRACT_MODEL_H
#define LAMBDAINVOKE_CONTRACT_MODEL_H

#include <inttypes.h>
#include <stdarg.h>

#include <lambdainvoke/contract/contract.h>

#ifdef __cplusplus
extern "C" {
#endif

#if defined(__GNUC__) && !defined(_WIN32)
#define LI_MODEL_PRINTF __attribute__((format(printf, 2, 3)))
#else
#define LI_MODEL_PRINTF
#endif

#define LI_MODEL_COUNT(array) ((uint32_t)(sizeof(array) / sizeof((array)[0])))

enum { LI_MODEL_STEPS = 192, LI_MODEL_PROBLEM = 640, LI_MODEL_LINE = 320, LI_MODEL_STORY = 8192 };

/* The other rules make every queue and store hold this many small events or rows. */
enum { LI_MODEL_SURE_LOAD = 4 };

/* An option of a step that adds events or rows. Without it, each has 4 bytes. */
enum { LI_MODEL_SIZES = 1 };

/* Options that put the calls of a step into an outage. The bits from LI_MODEL_LATER on count the writes or reads that
 * succeed first. */
enum { LI_MODEL_FAIL_WRITES = 512, LI_MODEL_FAIL_READS = 1024, LI_MODEL_LATER = 2048 };

/* Each seed has one long sequence, and then this many short ones. */
enum { LI_MODEL_SHORT_SEQUENCES = 40 };

/* The most opens that fail after one crash. */
enum { LI_MODEL_FAILED_OPENS = 4 };

/* A step must be valid in every state, so that any other step can be removed. Smaller members mean a simpler step. */
typedef struct li_model_step {
    uint32_t kind;
    uint32_t target;  /* a lane, table or group */
    uint32_t count;   /* of events, rows, records or milliseconds; at least 1 */
    uint32_t width;   /* the number of targets over which they are spread; at least 1 */
    uint32_t options; /* bits that each make the step more unusual */
    uint32_t random;  /* the seed of all other choices */
} li_model_step;

/* What happened when a sequence was played. */
typedef struct li_model_log {
    const li_contract *c;
    char problem[LI_MODEL_PROBLEM]; /* empty if the backend agreed with the model */
    char story[LI_MODEL_STORY];     /* a numbered line for each call */
    uint32_t n_lines;
    uint32_t n_omitted;    /* lines that did not fit */
    uint32_t n_played;     /* steps */
    uint32_t n_refused;    /* calls */
    uint32_t load;         /* see li_model_add_load */
    uint32_t is_cut_short; /* the model no longer knows the backend's state, so the sequence ends without a failure */
} li_model_log;

/* The failures of the storage in one sequence. */
typedef struct li_model_outage {
    const li_contract *c; /* NULL: the backend has no outages */
    void *user;
    uint32_t options; /* of the running step */
    uint32_t is_on;
    uint32_t is_about_writes;
    uint32_t n_tolerated; /* the calls that may still fail after the last outage */
    uint32_t has_failed;  /* a call of the running step */
    uint32_t reserved;
} li_model_outage;

/* Each sequence gets state_size zeroed bytes as its state. end is called even if begin or a step has failed. */
typedef struct li_model {
    size_t state_size;
    uint32_t (*generate)(uint32_t seed, li_model_step *steps); /* returns their number, at most LI_MODEL_STEPS */
    uint32_t (*generate_short)(uint64_t random, li_model_step *steps); /* may be NULL */
    void (*begin)(void *state, const void *env, li_model_log *log);
    void (*step)(void *state, const li_model_step *step);
    void (*end)(void *state);
    uint32_t n_seeds;   /* the default */
    uint32_t n_replays; /* the default */
} li_model;

/* ---- random numbers, which are the same on every platform */

/* Returns a number below limit. The generator is SplitMix64. */
static inline uint32_t li_model_below(uint64_t *state, uint32_t limit)
{
    uint64_t mixed;

    *state += UINT64_C(0x9e3779b97f4a7c15);
    mixed = (*state ^ (*state >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
    mixed = (mixed ^ (mixed >> 27)) * UINT64_C(0x94d049bb133111eb);
    return (uint32_t)((mixed ^ (mixed >> 31)) % limit);
}

static inline int li_model_one_in(uint64_t *state, uint32_t n)
{
    return li_model_below(state, n) == 0;
}

#define LI_MODEL_PICK(state, array) ((array)[li_model_below((state), LI_MODEL_COUNT(array))])

/* Writes bytes that depend on the seed. They include NULs and invalid UTF-8, and do not repeat after 256 or 65536.
 * They do repeat after PERIOD, so the rest of a large value is copied, which is much faster. */
static inline void li_model_fill(char *bytes, size_t len, uint32_t seed)
{
    enum { PERIOD = 128 * 251 };
    size_t i;

    for (i = 0; i < len && i < PERIOD; i++)
        bytes[i] = (char)(unsigned char)((seed >> (i % 4 * 8)) + i * 7 + i / 251);
    for (; i < len; i += PERIOD)
        memcpy(bytes + i, bytes, len - i < PERIOD ? len - i : (size_t)PERIOD);
    if (len > 2)
        bytes[len / 2] = '\0';
}

static inline int li_model_is_same(const char *a, const char *b, size_t len)
{
    if (len == 0)
        return 1;
    return a && b && memcmp(a, b, len) == 0;
}

static inline uint32_t li_model_min(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

/* Returns the size of a payload or value. Large sizes are rare in a large batch. */
static inline uint32_t li_model_choose_size(const li_model_step *step, uint64_t random, uint32_t max)
{
    static const uint32_t usual[] = { 0, 0, 1, 2, 17, 127, 128, 255, 256, 257, 1000 };
    static const uint32_t large[] = { 4096, 32768, 65535, 65536, 65537, 70000, 262145, UINT32_MAX };

    if (!(step->options & LI_MODEL_SIZES))
        return li_model_min(4, max);
    if (li_model_one_in(&random, 3 * step->count))
        return li_model_min(LI_MODEL_PICK(&random, large), max);
    return li_model_min(LI_MODEL_PICK(&random, usual), max);
}

/* Returns a step with random options, a count of 1 and a width of 1. */
static inline li_model_step li_model_step_new(uint64_t *state, uint32_t kind, uint32_t n_targets)
{
    li_model_step step;

    step.kind = kind;
    step.target = li_model_below(state, n_targets);
    step.count = 1;
    step.width = 1;
    step.options = li_model_below(state, 256);
    step.random = li_model_below(state, UINT32_MAX);
    return step;
}

/* ---- the log */

static inline int li_model_has_failed(const li_model_log *log)
{
    return log->problem[0] != '\0';
}

static inline int li_model_goes_on(const li_model_log *log)
{
    return !li_model_has_failed(log) && !log->is_cut_short;
}

/* Ends the sequence with a problem, unless it has already ended. */
static inline LI_MODEL_PRINTF void li_model_fail(li_model_log *log, const char *format, ...)
{
    va_list arguments;

    if (!li_model_goes_on(log))
        return;
    va_start(arguments, format);
    vsnprintf(log->problem, sizeof log->problem, format, arguments);
    va_end(arguments);
}

/* Adds a line to the story, which ends at the first problem. */
static inline LI_MODEL_PRINTF void li_model_say(li_model_log *log, const char *format, ...)
{
    size_t len = strlen(log->story);
    char line[LI_MODEL_LINE];
    va_list arguments;

    if (li_model_has_failed(log))
        return;
    if (len + sizeof line + 16 > sizeof log->story) {
        log->n_omitted++;
        return;
    }
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    log->n_lines++;
    snprintf(log->story + len, sizeof log->story - len, "%4" PRIu32 ". %s\n", log->n_lines, line);
}

/* Like li_status_name, which would make a program that tests a backend depend on the library. */
static inline const char *li_model_status(li_status status)
{
#define LI_MODEL_STATUS(name, value, text) \
    case (value):                          \
        return #name;
    switch (status) {
        LI_STATUS_MAP(LI_MODEL_STATUS)
    default:
        return "an unknown status";
    }
#undef LI_MODEL_STATUS
}

/* Returns whether a call returned the expected status. */
static inline int li_model_expect(li_model_log *log, const char *call, li_status status, li_status expected)
{
    if (status != expected)
        li_model_fail(log, "%s returned %s, but must return %s", call, li_model_status(status),
                      li_model_status(expected));
    return status == expected;
}

/* Returns zeroed memory, or NULL after failing the sequence. */
static inline void *li_model_alloc(li_model_log *log, size_t size)
{
    void *block = calloc(1, size + 1);

    if (!block)
        li_model_fail(log, "the test itself is out of memory");
    return block;
}

/* ---- backends with limits */

/* Counts the events or rows of a step. A step with anything unusual counts as more than a backend must hold. */
static inline void li_model_add_load(li_model_log *log, const li_model_step *step)
{
    int is_plain = step->options % LI_MODEL_FAIL_WRITES == 0 && step->target == 0 && step->width == 1;

    log->load += step->count;
    if (!is_plain)
        log->load += LI_MODEL_SURE_LOAD;
}

static inline int li_model_may_be_full(const li_model_log *log)
{
    return log->load > LI_MODEL_SURE_LOAD;
}

/* Returns whether a status can mean that a backend is full, or cannot hold the arguments of the call. */
static inline int li_model_is_refusal(li_status status)
{
    switch (status) {
    case LI_E_FULL:
    case LI_E_NOSPC:
    case LI_E_NOMEM:
    case LI_E_IO:
    case LI_E_TOO_LARGE:
    case LI_E_INVALID:
    case LI_E_VALIDATION:
    case LI_E_NOTSUP:
        return 1;
    default:
        return 0;
    }
}

/* Checks the error of a call that adds data. The caller must leave its model unchanged. */
static inline void li_model_check_refusal(li_model_log *log, const char *call, li_status status)
{
    if (!li_model_is_refusal(status))
        li_model_expect(log, call, status, LI_OK);
    if (!li_model_may_be_full(log))
        li_model_fail(log, "%s failed with %s, although the backend is nearly empty", call, li_model_status(status));
    li_model_say(log, "that %s fails with %s, so it must change nothing", call, li_model_status(status));
    log->n_refused++;
}

/* Ends the sequence without a failure, because a backend has refused a call that the model cannot do without. */
static inline void li_model_stop_at_limit(li_model_log *log)
{
    log->is_cut_short = 1;
    log->n_refused++;
}

/* ---- outages */

/* Returns the options for an outage, usually of the first write or read. */
static inline uint32_t li_model_choose_outage(uint64_t *random)
{
    static const uint32_t n_before[] = { 0, 0, 0, 0, 0, 1, 1, 1, 2, 2, 3, 5 };
    uint32_t kind = li_model_one_in(random, 3) ? LI_MODEL_FAIL_READS : LI_MODEL_FAIL_WRITES;

    return kind + LI_MODEL_PICK(random, n_before) * LI_MODEL_LATER;
}

/* Call this only for a durable backend whose environment can crash it. */
static inline void li_model_allow_outages(li_model_outage *o, const li_model_log *log, void *user)
{
    if (log->c->fail_writes || log->c->fail_reads)
        o->c = log->c;
    o->user = user;
}

static inline int li_model_has_outage(const li_model_outage *o)
{
    if (!o->c)
        return 0;
    if (o->options & LI_MODEL_FAIL_WRITES)
        return o->c->fail_writes != NULL;
    return (o->options & LI_MODEL_FAIL_READS) && o->c->fail_reads;
}

static inline void li_model_set_outage(li_model_outage *o, li_model_log *log, uint32_t n)
{
    if (o->is_about_writes)
        li_model_expect(log, "fail_writes", o->c->fail_writes(o->user, (int32_t)n), LI_OK);
    else
        li_model_expect(log, "fail_reads", o->c->fail_reads(o->user, (int32_t)n), LI_OK);
    o->is_on = n > 0;
}

/* Begins the outage of the running step, if it has one. */
static inline void li_model_begin_outage(li_model_outage *o, li_model_log *log)
{
    uint32_t n = 1 + o->options / LI_MODEL_LATER;

    if (!li_model_has_outage(o))
        return;
    o->is_about_writes = (o->options & LI_MODEL_FAIL_WRITES) != 0;
    li_model_say(log, "begin an outage with fail_%s(%" PRIu32 ")", o->is_about_writes ? "writes" : "reads", n);
    li_model_set_outage(o, log, n);
    o->n_tolerated = LI_CONTRACT_RECOVERY_CALLS;
}

static inline void li_model_end_outage(li_model_outage *o, li_model_log *log)
{
    if (!o->is_on)
        return;
    li_model_say(log, "end the outage");
    li_model_set_outage(o, log, 0);
}

/* Returns whether an outage explains the status of a call. The rest of the step then has no outage. */
static inline int li_model_is_outage(li_model_outage *o, li_model_log *log, const char *call, li_status status)
{
    if (status == LI_OK || status == LI_E_NOT_FOUND || status == LI_E_STATE || o->n_tolerated == 0)
        return 0;
    li_model_say(log, "that %s fails with %s, so it %s", call, li_model_status(status),
                 status == LI_E_UNKNOWN ? "may have taken effect" : "must change nothing");
    o->n_tolerated--;
    o->has_failed = 1;
    o->options = 0;
    return 1;
}

/* Takes the result of an open after a crash, and returns whether an outage has made it fail. The next open then fails
 * later, or not at all. */
static inline int li_model_must_open_again(li_model_outage *o, li_model_log *log, li_status status, uint32_t n_opens)
{
    int has_failed = status != LI_OK && o->is_on;

    if (has_failed)
        li_model_say(log, "that open fails with %s, so it must lose nothing", li_model_status(status));
    li_model_end_outage(o, log);
    o->n_tolerated = 0;
    o->options += LI_MODEL_LATER;
    if (!has_failed || n_opens == LI_MODEL_FAILED_OPENS)
        o->options = 0;
    if (!has_failed)
        li_model_expect(log, "open", status, LI_OK);
    return has_failed && li_model_goes_on(log);
}

/* ---- playing a sequence */

static inline void li_model_play(const li_contract *c, const li_model *model, const void *env,
                                 const li_model_step *steps, uint32_t n, li_model_log *log)
{
    void *state;

    memset(log, 0, sizeof *log);
    log->c = c;
    state = li_model_alloc(log, model->state_size);
    if (!state)
        return;
    model->begin(state, env, log);
    for (; log->n_played < n && li_model_goes_on(log); log->n_played++)
        model->step(state, &steps[log->n_played]);
    model->end(state);
    free(state);
}

/* ---- shortening a sequence that fails */

typedef struct li_model_search {
    const li_contract *c;
    const li_model *model;
    const void *env;
    li_model_step best[LI_MODEL_STEPS]; /* the shortest sequence that has failed */
    li_model_step trial[LI_MODEL_STEPS];
    li_model_log best_log;
    li_model_log trial_log;
    uint32_t n_best;
    uint32_t n_replays_left;
    char why[LI_MODEL_PROBLEM + LI_MODEL_STORY + 512];
} li_model_search;

/* Plays the first n steps of trial. If they fail, they become the best sequence, and the result is 1. */
static inline int li_model_try(li_model_search *s, uint32_t n)
{
    if (s->n_replays_left == 0)
        return 0;
    s->n_replays_left--;
    li_model_play(s->c, s->model, s->env, s->trial, n, &s->trial_log);
    if (!li_model_has_failed(&s->trial_log))
        return 0;
    memcpy(s->best, s->trial, sizeof s->best);
    s->best_log = s->trial_log;
    s->n_best = s->trial_log.n_played;
    return 1;
}

static inline int li_model_try_without(li_model_search *s, uint32_t first, uint32_t n)
{
    uint32_t n_after = s->n_best - first - n;

    memcpy(s->trial, s->best, first * sizeof s->best[0]);
    memcpy(s->trial + first, s->best + first + n, n_after * sizeof s->best[0]);
    return li_model_try(s, first + n_after);
}

/* Removes runs of steps, from half of the sequence down to single steps. */
static inline void li_model_remove_steps(li_model_search *s)
{
    uint32_t size = s->n_best;

    do {
        uint32_t first = 0;

        size = (size + 1) / 2;
        while (first < s->n_best)
            if (!li_model_try_without(s, first, li_model_min(size, s->n_best - first)))
                first += size;
    } while (size > 1);
}

/* Tries another value for one member of step i. member points into trial. */
static inline int li_model_try_value(li_model_search *s, uint32_t i, uint32_t *member, uint32_t value)
{
    memcpy(s->trial, s->best, sizeof s->trial);
    if (i >= s->n_best || *member == value)
        return 0;
    *member = value;
    return li_model_try(s, s->n_best);
}

/* Bisects a member of step i between 1 and its present value. */
static inline void li_model_lower(li_model_search *s, uint32_t i, uint32_t *member, uint32_t failing)
{
    uint32_t passing = 1;

    if (li_model_try_value(s, i, member, 1))
        return;
    while (failing > passing + 1) {
        uint32_t middle = passing + (failing - passing) / 2;

        if (li_model_try_value(s, i, member, middle))
            failing = middle;
        else
            passing = middle;
    }
}

static inline void li_model_simplify_step(li_model_search *s, uint32_t i)
{
    li_model_step *step = &s->trial[i];
    uint32_t bit;

    li_model_lower(s, i, &step->count, s->best[i].count);
    li_model_lower(s, i, &step->width, s->best[i].width);
    li_model_try_value(s, i, &step->target, 0);
    if (li_model_try_value(s, i, &step->options, 0))
        return;
    for (bit = 1; bit <= s->best[i].options; bit *= 2)
        li_model_try_value(s, i, &step->options, s->best[i].options & ~bit);
}

static inline void li_model_shrink(li_model_search *s)
{
    uint32_t n_before;
    uint32_t i;

    li_model_remove_steps(s);
    do {
        n_before = s->n_best;
        for (i = 0; i < s->n_best; i++)
            li_model_simplify_step(s, i);
        li_model_remove_steps(s);
    } while (s->n_best < n_before);
}

static inline void li_model_report(li_contract *c, li_model_search *s, uint32_t seed)
{
    char omitted[48] = "";

    if (s->best_log.n_omitted > 0)
        snprintf(omitted, sizeof omitted, "      and %" PRIu32 " more steps\n", s->best_log.n_omitted);
    snprintf(s->why, sizeof s->why,
             "%s.\nThe shortest sequence found, starting with an empty %.20s:\n%s%s"
             "To replay it, pass \"model\" to li_contract_init, and then set the contract's seed to %" PRIu32 ".",
             s->best_log.problem, c->suite, s->best_log.story, omitted, seed);
    li_contract_fail_with(c, s->why);
}

/* Returns whether the first n steps of trial fail. */
static inline int li_model_fails(li_contract *c, li_model_search *s, uint32_t n)
{
    s->n_replays_left = 1;
    if (li_model_try(s, n))
        return 1;
    c->n_refused += s->trial_log.n_refused;
    return 0;
}

static inline int li_model_seed_fails(li_contract *c, li_model_search *s, uint32_t seed)
{
    uint32_t i;

    if (li_model_fails(c, s, s->model->generate(seed, s->trial)))
        return 1;
    for (i = 0; i < LI_MODEL_SHORT_SEQUENCES && s->model->generate_short; i++)
        if (li_model_fails(c, s, s->model->generate_short(((uint64_t)seed << 32) + i, s->trial)))
            return 1;
    return 0;
}

/* Runs the rule "model" of a suite. It stops at the first seed that fails. */
static inline void li_model_run(li_contract *c, const char *suite, const li_model *model, const void *env)
{
    uint32_t first = c->seed ? c->seed : 1;
    uint32_t n_seeds = c->seed ? 1 : model->n_seeds;
    li_model_search *s;
    uint32_t i;

    if (!li_contract_begin(c, suite, "model"))
        return;
    s = (li_model_search *)calloc(1, sizeof *s);
    if (!s) {
        li_contract_fail_with(c, "the test itself is out of memory");
        return;
    }
    s->c = c;
    s->model = model;
    s->env = env;
    if (c->n_seeds > 0)
        n_seeds = c->n_seeds;
    for (i = 0; i < n_seeds && !c->has_failed; i++) {
        if (!li_model_seed_fails(c, s, first + i))
            continue;
        s->n_replays_left = c->n_replays ? c->n_replays : model->n_replays;
        li_model_shrink(s);
        li_model_report(c, s, first + i);
    }
    free(s);
    li_contract_end(c);
}

#ifdef __cplusplus
}
#endif
#endif

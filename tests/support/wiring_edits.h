/* wiring_edits.h - edits a program at random, and starts and kills it on one storage. Once it runs, its wiring must be
 * that of the same program on a new engine, and what it has set at run time must still be there. A start of the
 * unchanged program must change nothing, even after a killed one. WIRING_SEED=N chooses other edits. */
#ifndef TESTS_SUPPORT_WIRING_EDITS_H
#define TESTS_SUPPORT_WIRING_EDITS_H

#include "support/wiring_lines.h"

enum { ON_UPLOAD, ON_ROUTE, ON_TOPIC, ON_RULE, ON_RATE, ON_QUEUE, NAMED, VARIABLE, NUMBER, TARGET, CONFIG, N_CALLS };
enum { N_LINES = 3 * N_CALLS, N_FUNCTIONS = 3, N_FACTS = 150, FACT_SIZE = 500 };

/* A call has three subjects, such as buckets. Each has one line, so that the program never conflicts with itself. */
typedef struct program_line {
    unsigned call, subject;
    unsigned function; /* the line is deleted if that is not registered */
    unsigned value;
} program_line;

static const char *const function_names[N_FUNCTIONS] = { "ship", "bill", "mail" };
static const char *const subjects[] = { "red", "green", "blue" };

static struct {
    program_line lines[N_LINES];
    unsigned versions[N_FUNCTIONS + 1]; /* of the registrations; 0: there is none */
    int prunes;
    char facts[N_FACTS][FACT_SIZE];
    size_t n_facts;
    int with_ids;
} edits;

static void edit_program(unsigned n_edits)
{
    if (draw(3) == 0) {
        unsigned function = draw(N_FUNCTIONS);

        edits.versions[function] = draw(3);
    }
    edits.prunes = draw(2) == 0;
    while (n_edits-- > 0) {
        program_line *one = &edits.lines[draw(N_LINES)];
        program_line *other = &edits.lines[draw(N_LINES)];
        program_line edited = *one;

        if (draw(3) == 0)
            edited.value = draw(3);
        else
            edited.function = draw(N_FUNCTIONS + 1);
        *one = *other;
        *other = edited;
    }
}

/* ---- the program */

static li_status put_rate(const char *function, const char *id, unsigned days)
{
    li_trigger_spec spec = schedule_spec(function, id, "");
    char options[100];

    snprintf(options, sizeof options, "{\"expression\":\"rate(%u days)\"}", days);
    spec.options = li_z(options);
    spec.flags = LI_TRIGGER_DECLARED;
    return li_trigger_put(A->engine, &spec, NULL, &site.err);
}

static li_status declare_trigger(const program_line *l, const char *function, const char *subject)
{
    char text[200];

    switch (l->call) {
    case ON_UPLOAD:
        snprintf(text, sizeof text, "{\"bucket\":\"%s\",\"prefix\":\"%.*s\"}", subject, (int)l->value + 1, "in/");
        return li_function_on(A->engine, function, "s3", text, &site.err);
    case ON_ROUTE:
        snprintf(text, sizeof text, "GET /%s", subject);
        return li_function_on_http(A->engine, function, text, &site.err);
    case ON_TOPIC:
        snprintf(text, sizeof text, "{\"topic\":\"" TOPIC "%s\"}", subject);
        return li_function_on(A->engine, function, "sns", text, &site.err);
    case ON_RULE:
        snprintf(text, sizeof text, "{\"ruleName\":\"%s\",\"pattern\":{\"source\":[\"%u\"]}}", subject, l->value);
        return li_function_on(A->engine, function, "events", text, &site.err);
    case ON_RATE:
        snprintf(text, sizeof text, "rate(%u hours)", l->value + 2);
        return li_function_on_schedule(A->engine, function, text, &site.err);
    default:
        return put_rate(function, subject, l->value + 2);
    }
}

static li_status run_line(const program_line *l)
{
    static const int32_t numbers[] = { LI_OPTION_TIMEOUT_MS, LI_OPTION_CONCURRENCY, LI_OPTION_RETRIES };
    static const int32_t targets[] = { LI_OPTION_DEAD_LETTER, LI_OPTION_ON_SUCCESS, LI_OPTION_ON_FAILURE };
    static const char *const queues[] = { QUEUE "red", QUEUE "green", QUEUE "blue" };
    const char *function = function_names[l->function];
    li_event_config config = LI_EVENT_CONFIG_INIT;
    li_mapping_spec mapping = LI_MAPPING_SPEC_INIT;

    switch (l->call) {
    case ON_QUEUE:
        mapping.batch_size = l->value + 1;
        return li_function_on_queue(A->engine, function, subjects[l->subject], &mapping, &site.err);
    case VARIABLE:
        return li_function_set_variable(A->engine, function, subjects[l->subject], &"\"12"[l->value], &site.err);
    case NUMBER:
        return li_function_set_option(A->engine, function, numbers[l->subject], l->value + 10, NULL, &site.err);
    case TARGET:
        return li_function_set_option(A->engine, function, targets[l->subject], 0, queues[l->value], &site.err);
    case CONFIG:
        if (l->subject == 0)
            return li_function_set_option(A->engine, function, LI_OPTION_RECURSION, l->value % 2, NULL, &site.err);
        if (l->subject == 1)
            return li_function_set_option(A->engine, function, LI_OPTION_MAX_AGE_S, l->value + 600, NULL, &site.err);
        config.backoff_ms = config.backoff_max_ms = config.jitter_percent = l->value + 1;
        return li_function_configure(A->engine, function, &config, &site.err);
    default:
        return declare_trigger(l, function, subjects[l->subject]);
    }
}

/* A function that the program has dropped is retired: it is registered without wiring, unless a prune can do without. */
static li_status register_function(int i)
{
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;

    if (edits.versions[i] == 0 && edits.prunes && !site.is_shared)
        return LI_OK;
    spec.name = li_z(function_names[i]);
    spec.handler = handle_event;
    spec.user = A;
    if (edits.versions[i] == 2) {
        spec.timeout_ms = 9000;
        spec.dead_letter_target = li_z(QUEUE "red");
        spec.attributes = li_z("{\"Environment\":{\"Variables\":{\"red\":\"registered\"}}}");
    }
    return li_function_add_with(A->engine, &spec, &site.err);
}

/* Returns the first error. */
static li_status run_program(void)
{
    li_status status = li_function_add(A->engine, "job", handle_event, A, &site.err);

    for (int i = 0; i < 3 && status == LI_OK; i++)
        status = li_local_queue_add(A->engine, subjects[i], NULL, 0, &site.err);
    for (int i = 0; i < N_FUNCTIONS && status == LI_OK; i++)
        status = register_function(i);
    for (int i = 0; i < N_LINES && status == LI_OK; i++)
        if (edits.versions[edits.lines[i].function] > 0)
            status = run_line(&edits.lines[i]);
    if (status == LI_OK && edits.prunes)
        status = li_engine_prune(A->engine, &site.err);
    if (status == LI_OK)
        status = li_engine_run_until_idle(A->engine, NULL);
    return status;
}

/* It dies at one of its writes, or else after its first run. Then it must cease to count as running. */
static void kill_a_start(unsigned max_writes)
{
    li_status status;

    open_process(A);
    A->dies_at_write = A->n_writes + 1 + (int)draw(max_writes);
    status = run_program();
    if (!is_dead(A))
        OK(status);
    kill_process(A);
    pass_ticks(LAPSE_TICKS);
}

/* ---- what can be seen of its wiring */

__attribute__((format(printf, 1, 2))) static void add_fact(const char *format, ...)
{
    va_list arguments;

    ck_assert_uint_lt(edits.n_facts, N_FACTS);
    va_start(arguments, format);
    vsnprintf(edits.facts[edits.n_facts++], FACT_SIZE, format, arguments);
    va_end(arguments);
}

static void add_trigger_fact(void *user, const li_trigger_info *t)
{
    (void)user;
    if (strncmp(t->id, "customer", 8) == 0 && !edits.with_ids)
        return;
    add_fact("%s: %s %.*s %d %s", t->function, t->kind, (int)t->options_len, t->options, t->is_enabled,
             t->warning ? t->warning : "");
    if (edits.with_ids)
        add_fact("%s %llu %.*s", t->id, (unsigned long long)t->created_ms, (int)t->options_len, t->options);
}

static void add_mapping_fact(void *user, const li_mapping_info *m)
{
    (void)user;
    add_fact("%s: %s %u %s %s", m->function, m->source_arn, m->batch_size, m->state, edits.with_ids ? m->uuid : "");
}

static void add_function_facts(const char *name)
{
    li_event_config_info c = { .size = sizeof c };
    li_function_info f = describe(A, name);

    add_fact("%s: function %u %d %d %s", name, f.timeout_ms, (int)f.reserved_concurrency, f.recursive_loop,
             f.dead_letter_target);
    if (li_event_config_get(A->engine, name, LI_Z, NULL, 0, &c, NULL) == LI_OK)
        add_fact("%s: config %d %d %d %d %d %s,%s", name, (int)c.max_retries, (int)c.max_age_s, (int)c.backoff_ms,
                 (int)c.backoff_max_ms, (int)c.jitter_percent, c.on_success, c.on_failure);
    for (int i = 0; i < 3; i++)
        add_fact("%s: variable %s=%s", name, subjects[i], stored_variable(A, name, subjects[i]));
    add_fact("%s: its handler has %d ms", name, seen_timeout_ms(A, name));
}

static int count_upload_triggers(const char *bucket)
{
    li_s3_occurrence object = LI_S3_OCCURRENCE_INIT;
    uint64_t n = 0;

    object.bucket = li_z(bucket);
    object.key = li_z("in/cat.jpg");
    OK(li_s3_occur(A->engine, &object, &n, &site.err));
    return (int)n;
}

static int compare_facts(const void *a, const void *b)
{
    return strcmp(a, b);
}

static void collect_facts(int with_ids)
{
    memset(edits.facts, 0, sizeof edits.facts);
    edits.n_facts = 0;
    edits.with_ids = with_ids;
    li_trigger_each(A->engine, NULL, 0, add_trigger_fact, NULL);
    li_mapping_each(A->engine, add_mapping_fact, NULL);
    for (int i = 0; i < N_FUNCTIONS; i++)
        if (edits.versions[i] > 0)
            add_function_facts(function_names[i]);
    for (int i = 0; i < 3; i++)
        add_fact("an upload to %s fires %d", subjects[i], count_upload_triggers(subjects[i]));
    qsort(edits.facts, edits.n_facts, FACT_SIZE, compare_facts);
}

/* Compares the engine with the one whose facts were collected last. */
static void check_facts(const char *reference)
{
    static char expected[N_FACTS][FACT_SIZE];

    memcpy(expected, edits.facts, sizeof expected);
    collect_facts(edits.with_ids);
    for (int i = 0; i < N_FACTS; i++)
        ck_assert_msg(strcmp(expected[i], edits.facts[i]) == 0, "%s: %s has \"%s\", but this one \"%s\"", site.where,
                      reference, expected[i], edits.facts[i]);
}

/* ---- calls at run time */

static void serve_customer(int round)
{
    char id[32];

    snprintf(id, sizeof id, "customer%d", round);
    OK(put_rate("job", id, 7));
    set_option(A, "job", LI_OPTION_CONCURRENCY, round + 1);
}

static void check_customers(int n_rounds)
{
    ck_assert_int_eq(find_triggers(A, "job", "schedule", "").n, n_rounds);
    ck_assert_int_eq(describe(A, "job").reserved_concurrency, n_rounds > 0 ? n_rounds : LI_UNRESERVED);
}

/* ---- the test */

static void collect_facts_of_new_engine(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;

    options.clock = site.clock;
    open_engine(A, &options);
    OK(run_program());
    collect_facts(0);
    step(A);
    stop(A);
}

static void run_round(int round)
{
    edit_program(8);
    open_process(A);
    OK(run_program());
    stop(A);

    edit_program(draw(12));
    collect_facts_of_new_engine();
    if (draw(3) > 0)
        kill_a_start(24);
    open_process(A);
    OK(run_program());
    check_facts("a new engine");
    check_customers(round);
    serve_customer(round);
    collect_facts(1);
    stop(A);

    kill_a_start(4);
    open_process(A);
    OK(run_program());
    ck_assert_msg(!has_logged(A, "no longer declares"), "%s: an unchanged start logs: %s", site.where, A->log);
    check_facts("the previous run");
    stop(A);
}

static void run_edits(int seed, int n_rounds)
{
    unsigned full_seed = set_seed(seed);

    for (unsigned i = 0; i < N_LINES; i++)
        edits.lines[i] = (program_line){ i / 3, i % 3, draw(N_FUNCTIONS + 1), 0 };
    for (int i = 0; i < N_FUNCTIONS; i++)
        edits.versions[i] = 1;
    for (int round = 0; round < n_rounds; round++) {
        snprintf(site.where, sizeof site.where, "seed %u, round %d", full_seed, round);
        run_round(round);
    }
}

#endif

/* wiring_model.h - edits a program at random, and starts and kills it on one storage. After each prune, its wiring must
 * be that of the same program on a new engine, and what it has set at run time must still be there. Between prunes, a
 * process that only sends and a second service must fire the last version of each call, also after a rollback.
 * WIRING_SEED=N chooses other edits. */
#ifndef TESTS_SUPPORT_WIRING_MODEL_H
#define TESTS_SUPPORT_WIRING_MODEL_H

#include <stdarg.h>
#include <stdlib.h>

#include <lambdainvoke/services.h>

#include "support/wiring_rig.h"

enum { ON_UPLOAD, ON_ROUTE, ON_TOPIC, ON_RULE, ON_RATE, ON_QUEUE, NAMED, VARIABLE, NUMBER, TARGET, CONFIG, N_CALLS };
enum { N_LINES = 3 * N_CALLS, N_FUNCTIONS = 3, N_FACTS = 150, FACT_SIZE = 500 };

/* A call has three subjects, such as buckets. Each has one line, so that the program never conflicts with itself. */
typedef struct program_line {
    unsigned call, subject;
    unsigned function; /* the line is deleted if that is not registered */
    unsigned value;
} program_line;

/* The trigger that an `on` call has declared last. */
typedef struct current_trigger {
    program_line line;
    unsigned position; /* among the program's calls for that function and kind */
    unsigned n_equal;  /* of the calls before it, those with the same content */
} current_trigger;

/* The last one belongs to the second service. */
static const char *const function_names[N_FUNCTIONS + 1] = { "ship", "bill", "mail", "audit" };
static const char *const subjects[] = { "red", "green", "blue" };

static struct {
    uint64_t random;
    program_line lines[N_LINES];
    unsigned versions[N_FUNCTIONS + 1]; /* of the registrations; 0: there is none */
    char facts[N_FACTS][FACT_SIZE];
    size_t n_facts;
    int with_ids;
    current_trigger current[N_FACTS];
    size_t n_current;
    int kill_at_line;                 /* counts from 1; 0: none */
    li_engine *(*open_watcher)(void); /* a process that stays open beside the others; NULL: the storage has one owner */
    li_engine *watcher;
} model;

static unsigned draw(unsigned n)
{
    model.random = model.random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (unsigned)(model.random >> 33) % n;
}

static void edit_program(unsigned n_edits)
{
    if (draw(3) == 0) {
        unsigned function = draw(N_FUNCTIONS);

        model.versions[function] = draw(3);
    }
    while (n_edits-- > 0) {
        program_line *one = &model.lines[draw(N_LINES)];
        program_line *other = &model.lines[draw(N_LINES)];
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

static li_status declare_trigger(const program_line *l, const char *function, const char *subject)
{
    char text[200];

    switch (l->call) {
    case ON_UPLOAD:
        snprintf(text, sizeof text, "{\"bucket\":\"%s\",\"prefix\":\"%.*s\"}", subject, (int)l->value + 1, "in/");
        return li_function_on(APP, function, "s3", text, &rig.err);
    case ON_ROUTE:
        snprintf(text, sizeof text, "GET /%s", subject);
        return li_function_on_http(APP, function, text, &rig.err);
    case ON_TOPIC:
        snprintf(text, sizeof text, "{\"topic\":\"arn:aws:sns:us-east-1:000000000000:%s\"}", subject);
        return li_function_on(APP, function, "sns", text, &rig.err);
    case ON_RULE:
        snprintf(text, sizeof text, "{\"ruleName\":\"%s\",\"pattern\":{\"source\":[\"%u\"]}}", subject, l->value);
        return li_function_on(APP, function, "events", text, &rig.err);
    case ON_RATE:
        snprintf(text, sizeof text, "rate(%u hours)", l->value + 2);
        return li_function_on_schedule(APP, function, text, &rig.err);
    default:
        snprintf(text, sizeof text, "rate(%u days)", l->value + 2);
        put_schedule(function, subject, text);
        return LI_OK;
    }
}

static li_status run_line(const program_line *l)
{
    static const int32_t numbers[] = { LI_OPTION_TIMEOUT_MS, LI_OPTION_CONCURRENCY, LI_OPTION_RETRIES };
    static const int32_t targets[] = { LI_OPTION_DEAD_LETTER, LI_OPTION_ON_SUCCESS, LI_OPTION_ON_FAILURE };
    static const char *const queues[] = { QUEUE_ARN("red"), QUEUE_ARN("green"), QUEUE_ARN("blue") };
    const char *function = function_names[l->function];
    li_event_config config = LI_EVENT_CONFIG_INIT;
    li_mapping_spec mapping = LI_MAPPING_SPEC_INIT;

    switch (l->call) {
    case ON_QUEUE:
        mapping.batch_size = l->value + 1;
        return li_function_on_queue(APP, function, subjects[l->subject], &mapping, &rig.err);
    case VARIABLE:
        return li_function_set_variable(APP, function, subjects[l->subject], &"\"12"[l->value], &rig.err);
    case NUMBER:
        return li_function_set_option(APP, function, numbers[l->subject], l->value + 10, NULL, &rig.err);
    case TARGET:
        return li_function_set_option(APP, function, targets[l->subject], 0, queues[l->value], &rig.err);
    case CONFIG:
        if (l->subject == 0)
            return li_function_set_option(APP, function, LI_OPTION_RECURSION, l->value % 2, NULL, &rig.err);
        if (l->subject == 1)
            return li_function_set_option(APP, function, LI_OPTION_MAX_AGE_S, l->value + 600, NULL, &rig.err);
        config.backoff_ms = config.backoff_max_ms = config.jitter_percent = l->value + 1;
        return li_function_configure(APP, function, &config, &rig.err);
    default:
        return declare_trigger(l, function, subjects[l->subject]);
    }
}

static void declare_program(void)
{
    open_app();
    for (int i = 0; i < 3; i++)
        MUST(li_local_queue_add(APP, subjects[i], NULL, 0, &rig.err));
    for (int i = 0; i < N_FUNCTIONS; i++) {
        li_function_spec spec = LI_FUNCTION_SPEC_INIT;

        spec.name = li_z(function_names[i]);
        spec.handler = note_run;
        if (model.versions[i] == 2) {
            spec.timeout_ms = 9000;
            spec.dead_letter_target = li_z(QUEUE_ARN("red"));
            spec.attributes = li_z("{\"Environment\":{\"Variables\":{\"red\":\"registered\"}}}");
        }
        if (model.versions[i] > 0)
            MUST(li_function_add_with(APP, &spec, &rig.err));
    }
    for (int i = 0; i < N_LINES; i++) {
        if (i + 1 == model.kill_at_line)
            raise(SIGKILL);
        if (model.versions[model.lines[i].function] > 0)
            MUST(run_line(&model.lines[i]));
    }
}

static void start_program(void)
{
    declare_program();
    MUST(li_engine_prune(APP, &rig.err));
}

static void kill_a_start(void)
{
    watched.kill_at = 1 + (int)draw(24);
    in_killed_process(start_program);
    watched.kill_at = 0;
}

static void kill_between_lines(void)
{
    model.kill_at_line = 1 + (int)draw(N_LINES);
    in_killed_process(declare_program);
    model.kill_at_line = 0;
}

/* ---- what can be seen of its wiring */

__attribute__((format(printf, 1, 2))) static void add_fact(const char *format, ...)
{
    va_list arguments;

    ck_assert_uint_lt(model.n_facts, N_FACTS);
    va_start(arguments, format);
    vsnprintf(model.facts[model.n_facts++], FACT_SIZE, format, arguments);
    va_end(arguments);
}

static void add_trigger_fact(void *user, const li_trigger_info *t)
{
    (void)user;
    if (strncmp(t->id, "customer", 8) == 0 && !model.with_ids)
        return;
    add_fact("%s: %s %.*s %d %s", t->function, t->kind, (int)t->options_len, t->options, t->is_enabled,
             t->warning ? t->warning : "");
    if (model.with_ids)
        add_fact("%s %llu %.*s", t->id, (unsigned long long)t->created_ms, (int)t->options_len, t->options);
}

static void add_mapping_fact(void *user, const li_mapping_info *m)
{
    (void)user;
    add_fact("%s: %s %u %s %s", m->function, m->source_arn, m->batch_size, m->state, model.with_ids ? m->uuid : "");
}

static void add_function_facts(const char *name)
{
    li_event_config_info c = { .size = sizeof c };
    li_function_info f = describe(name);

    add_fact("%s: function %u %d %d %s", name, f.timeout_ms, (int)f.reserved_concurrency, f.recursive_loop,
             f.dead_letter_target);
    if (li_event_config_get(APP, name, LI_Z, NULL, 0, &c, NULL) == LI_OK)
        add_fact("%s: config %d %d %d %d %d %s,%s", name, (int)c.max_retries, (int)c.max_age_s, (int)c.backoff_ms,
                 (int)c.backoff_max_ms, (int)c.jitter_percent, c.on_success, c.on_failure);
    for (int i = 0; i < 3; i++) {
        const char *variable = strstr(attributes_of(name), subjects[i]);

        if (variable)
            add_fact("%s: variable %.*s", name, (int)strcspn(variable, ",}"), variable);
    }
}

static int compare_facts(const void *a, const void *b)
{
    return strcmp(a, b);
}

static void collect_facts(int with_ids)
{
    memset(model.facts, 0, sizeof model.facts);
    model.n_facts = 0;
    model.with_ids = with_ids;
    li_trigger_each(APP, NULL, 0, add_trigger_fact, NULL);
    li_mapping_each(APP, add_mapping_fact, NULL);
    for (int i = 0; i < N_FUNCTIONS; i++)
        if (model.versions[i] > 0)
            add_function_facts(function_names[i]);
    for (int i = 0; i < 3; i++)
        add_fact("an upload to %s fires %d", subjects[i], (int)upload(APP, subjects[i]));
    qsort(model.facts, model.n_facts, FACT_SIZE, compare_facts);
}

static char expected_facts[N_FACTS][FACT_SIZE];

static void check_expected(int round, const char *reference, const char *subject)
{
    for (int i = 0; i < N_FACTS; i++)
        ck_assert_msg(strcmp(expected_facts[i], model.facts[i]) == 0, "round %d: %s has \"%s\", but %s \"%s\"", round,
                      reference, expected_facts[i], subject, model.facts[i]);
}

/* Compares the engine with the one whose facts were collected last. */
static void check_facts(int round, const char *reference)
{
    memcpy(expected_facts, model.facts, sizeof expected_facts);
    collect_facts(model.with_ids);
    check_expected(round, reference, "this one");
}

/* ---- the triggers that fire in other processes */

static int is_same_content(const program_line *a, const program_line *b)
{
    int has_value = a->call != ON_ROUTE && a->call != ON_TOPIC;

    if (a->call != b->call || a->function != b->function)
        return 0;
    return (a->call == ON_RATE || a->subject == b->subject) && (!has_value || a->value == b->value);
}

/* A trigger is no longer current there if it has moved to this call, conflicts with it, or is another version of it. */
static int gives_way(const current_trigger *old, const current_trigger *t)
{
    int shares_rule = t->line.call == ON_RULE && old->line.value == t->line.value;
    int is_exclusive = t->line.call != ON_TOPIC && t->line.call != ON_RATE && !shares_rule;

    if (old->line.call != t->line.call)
        return 0;
    if (is_same_content(&old->line, &t->line) && old->n_equal == t->n_equal)
        return 1;
    if (is_exclusive && old->line.subject == t->line.subject)
        return 1;
    return old->line.function == t->line.function && old->position == t->position;
}

static void make_current(const current_trigger *t)
{
    size_t n = 0;

    for (size_t i = 0; i < model.n_current; i++)
        if (!gives_way(&model.current[i], t))
            model.current[n++] = model.current[i];
    model.current[n] = *t;
    model.n_current = n + 1;
}

static void make_program_current(void)
{
    for (int i = 0; i < N_LINES; i++) {
        current_trigger t = { .line = model.lines[i] };

        if (t.line.call > ON_RATE || model.versions[t.line.function] == 0)
            continue;
        for (int k = 0; k < i; k++) {
            if (model.lines[k].call == t.line.call && model.lines[k].function == t.line.function)
                t.position++;
            if (is_same_content(&model.lines[k], &t.line))
                t.n_equal++;
        }
        make_current(&t);
    }
}

/* Only the IDs of `on` calls have a dash. */
static void add_firing_fact(void *user, const li_trigger_info *t)
{
    (void)user;
    if (strchr(t->id, '-') && !(t->warning && strstr(t->warning, "does not fire")))
        add_fact("%s: %s %.*s", t->function, t->kind, (int)t->options_len, t->options);
}

static void collect_firing(li_engine *engine)
{
    memset(model.facts, 0, sizeof model.facts);
    model.n_facts = 0;
    MUST(li_services_add(engine, &rig.err));
    MUST(li_settings_refresh(engine, &rig.err));
    li_trigger_each(engine, NULL, 0, add_firing_fact, NULL);
    for (int i = 0; i < 3; i++)
        add_fact("an upload to %s fires %d", subjects[i], (int)upload(engine, subjects[i]));
    qsort(model.facts, model.n_facts, FACT_SIZE, compare_facts);
}

static void expect_current(void)
{
    watched.is_in_memory = 1;
    open_app();
    watched.is_in_memory = 0;
    for (int i = 0; i <= N_FUNCTIONS; i++)
        MUST(li_function_add(APP, function_names[i], note_run, NULL, &rig.err));
    for (size_t i = 0; i < model.n_current; i++)
        MUST(run_line(&model.current[i].line));
    collect_firing(APP);
    memcpy(expected_facts, model.facts, sizeof expected_facts);
    rig_close();
}

static void check_senders(int round, const char *subject)
{
    expect_current();
    open_app();
    collect_firing(APP);
    check_expected(round, "the model", subject);
    rig_close();
    if (!model.watcher)
        return;
    collect_firing(model.watcher);
    check_expected(round, "the model", "a running sender");
}

static void check_second_service(int round)
{
    current_trigger own = { .line = { .call = ON_TOPIC, .subject = draw(3), .function = N_FUNCTIONS } };

    make_current(&own);
    expect_current();
    open_app();
    MUST(li_function_add(APP, function_names[N_FUNCTIONS], note_run, NULL, &rig.err));
    MUST(run_line(&own.line));
    collect_firing(APP);
    check_expected(round, "the model", "a second service");
    rig_close();
}

static void deploy_without_prune(void)
{
    declare_program();
    li_engine_drain(APP); /* so that the jobs and messages stay */
    run_what_is_due();
    rig_close();
    make_program_current();
}

/* The program has just pruned. No engine may be open during a kill. */
static void check_rollout(int round)
{
    program_line lines[N_LINES];
    unsigned versions[N_FUNCTIONS + 1];

    memcpy(lines, model.lines, sizeof lines);
    memcpy(versions, model.versions, sizeof versions);
    model.n_current = 0;
    make_program_current();
    edit_program(6);
    kill_between_lines();
    deploy_without_prune();
    kill_between_lines();
    model.watcher = model.open_watcher ? model.open_watcher() : NULL;
    check_senders(round, "a sender after a killed start");
    check_second_service(round);
    if (draw(2) == 0) { /* a rollback */
        memcpy(model.lines, lines, sizeof lines);
        memcpy(model.versions, versions, sizeof versions);
    } else {
        edit_program(6);
    }
    deploy_without_prune();
    check_senders(round, "a sender after a second deployment");
    MUST(li_engine_free(model.watcher));
}

/* ---- calls at run time */

static void serve_customer(int round)
{
    char id[32];

    snprintf(id, sizeof id, "customer%d", round);
    put_schedule("job", id, "rate(7 days)");
    MUST(li_function_set_option(APP, "job", LI_OPTION_CONCURRENCY, round + 1, NULL, &rig.err));
}

static void check_customers(int n_rounds)
{
    ck_assert_int_eq((int)li_trigger_each(APP, "job", LI_Z, add_firing_fact, NULL), n_rounds);
    ck_assert_int_eq(describe("job").reserved_concurrency, n_rounds > 0 ? n_rounds : LI_UNRESERVED);
}

/* ---- the test */

static void run_round(int round)
{
    edit_program(8);
    if (draw(3) == 0) { /* a version that does not prune */
        declare_program();
        rig_close();
    } else {
        kill_a_start();
    }
    edit_program(draw(12));
    watched.is_in_memory = 1;
    declare_program();
    collect_facts(0);
    rig_close();
    watched.is_in_memory = 0;
    start_program();
    check_facts(round, "a new engine");
    check_customers(round);
    serve_customer(round);
    MUST(li_message_send(APP, "red", "stays", &rig.err));
    MUST(li_invoke_event(APP, "job", LI_Z, "{}", LI_Z, NULL, NULL, &rig.err));
    collect_facts(1);
    rig_close();
    kill_a_start();
    start_program();
    ck_assert_int_eq(watched.n_removals, 0);
    check_facts(round, "the previous run");
    rig_close();
    check_rollout(round);
}

static void run_model(unsigned seed, int n_rounds)
{
    const char *given = getenv("WIRING_SEED");
    li_resource queue = LI_RESOURCE_INIT;
    li_metrics metrics = LI_METRICS_INIT;

    model.random = seed + 1000 * strtoull(given ? given : "0", NULL, 10);
    for (unsigned i = 0; i < N_LINES; i++)
        model.lines[i] = (program_line){ i / 3, i % 3, draw(N_FUNCTIONS + 1), 0 };
    for (int i = 0; i < N_FUNCTIONS; i++)
        model.versions[i] = 1;
    for (int round = 0; round < n_rounds; round++)
        run_round(round);
    open_app();
    MUST(li_resource_find(APP, LI_RESOURCE_QUEUE, "red", &queue, &rig.err));
    ck_assert_int_eq((int)li_local_queue_count(queue.queue), n_rounds);
    MUST(li_metrics_get(APP, "job", LI_Z, &metrics));
    ck_assert_int_eq((int)metrics.pending, n_rounds);
}

#endif

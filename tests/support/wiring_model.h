/* wiring_model.h - starts, stops and kills versions of a program at random, and compares them with wiring_rules.h after
 * each step: what fires and where, what is stored, and what the handlers see.
 *
 * A failure names its seed and its step. WIRING_SEED=N chooses other seeds, and WIRING_TRACE=1 prints each step. */
#ifndef TESTS_SUPPORT_WIRING_MODEL_H
#define TESTS_SUPPORT_WIRING_MODEL_H

#include "support/wiring_lines.h"
#include "support/wiring_rules.h"

enum { N_VERSIONS = 4, MAX_CUSTOMERS = 2 };

static const char *const functions[N_FUNCTIONS] = { "mail", "bill" };
static const char *const slot_names[N_SLOTS] = { "news",    "sales",    "timer",   "named",      "orders",
                                                 "refunds", "variable", "timeout", "concurrency" };
static const char *const colors[KEPT_VALUE + 1] = { "", "red", "green", "blue", "kept" };

static struct {
    unsigned seed;
    int step;
    int n_workers;
    program versions[N_VERSIONS];
    row_state customers[N_FUNCTIONS][MAX_CUSTOMERS]; /* schedules from run time */
    char waiting[N_FUNCTIONS][TEXT_SIZE];            /* the jobs that have not run, as words for expect_runs */
} model;

#define EXPECT(got, expected, p, function, slot) \
    ck_assert_msg((got) == (expected), "%s: in %c, %s of %s: expected %s to be %d, but it is %d", site.where, (p)->name, \
                  slot_names[slot], functions[function], #got, (int)(expected), (int)(got))

__attribute__((format(printf, 1, 2))) static void tell(const char *format, ...)
{
    char text[150];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    snprintf(site.where, sizeof site.where, "seed %u, step %d (%s)", model.seed, model.step, text);
    if (wait_setting("WIRING_TRACE"))
        fprintf(stderr, "%3d s: %s\n", (int)(site.elapsed_ms / 1000), site.where);
}

/* ---- programs */

static int timeout_of(int value)
{
    return REGISTERED_TIMEOUT_MS + 1000 * value;
}

static int value_of(const char *color)
{
    for (int value = 0; value <= KEPT_VALUE; value++)
        if (strcmp(colors[value], color) == 0)
            return value;
    return -1;
}

/* A queue has one reader in a program, so that the test knows which function gets a message. */
static void edit_line(program *version)
{
    int function = (int)draw(N_FUNCTIONS);
    int slot = (int)draw(N_SLOTS);

    if (!version->registers[function])
        return;
    for (int other = 0; other < N_FUNCTIONS && is_mapping(slot); other++)
        version->values[other][slot] = NONE;
    version->values[function][slot] = draw(3) == 0 ? NONE : 1 + (int)draw(N_VALUES - 1);
}

static void edit_program(program *version, int n_edits)
{
    for (int function = 0; function < N_FUNCTIONS; function++) {
        version->registers[function] = draw(5) > 0;
        if (!version->registers[function])
            memset(version->values[function], 0, sizeof version->values[function]);
    }
    version->prunes = draw(4) == 0;
    while (n_edits-- > 0)
        edit_line(version);
}

static const char *describe_program(const program *version)
{
    static char text[TEXT_SIZE];

    text[0] = '\0';
    for (int function = 0; function < N_FUNCTIONS; function++) {
        if (!version->registers[function])
            continue;
        append(text, " %s=", functions[function]);
        for (int slot = 0; slot < N_SLOTS; slot++)
            append(text, "%d", version->values[function][slot]);
    }
    return text;
}

static void set_value(process *p, int function, int slot, int value)
{
    if (slot == VARIABLE)
        set_variable(p, functions[function], colors[value]);
    else if (slot == TIMEOUT)
        set_option(p, functions[function], LI_OPTION_TIMEOUT_MS, timeout_of(value));
    else
        set_option(p, functions[function], LI_OPTION_CONCURRENCY, AMPLE + value);
}

/* A named schedule has one tag in all versions, because either may run during the 5 seconds after a start or a stop. */
static void run_line(process *p, int function, int slot, int value)
{
    const char *name = functions[function];
    char tag[WORD_SIZE];

    if (is_setting(slot)) {
        set_value(p, function, slot, value);
    } else if (is_mapping(slot)) {
        on_queue(p, name, slot_names[slot], value);
    } else if (slot == TIMER) {
        on_schedule(p, name, colors[value]);
    } else if (slot == NAMED_TIMER) {
        snprintf(tag, sizeof tag, "named> <version-%s", colors[value]);
        schedule(p, name, name, tag);
    } else {
        on_topic(p, name, slot_names[slot], colors[value]);
    }
}

static void run_program(process *p, const program *version)
{
    open_process(p);
    need_queue(p, slot_names[ORDERS]);
    need_queue(p, slot_names[REFUNDS]);
    for (int function = 0; function < N_FUNCTIONS; function++) {
        if (version->registers[function])
            add(p, functions[function]);
        for (int slot = 0; slot < N_SLOTS; slot++)
            if (version->values[function][slot] != NONE)
                run_line(p, function, slot, version->values[function][slot]);
    }
    if (version->prunes)
        prune(p);
    run(p);
}

/* ---- what must run */

static void expect_job(int function, const char *tag)
{
    append(model.waiting[function], " %s:%s", functions[function], tag);
}

/* However many runs a schedule has missed, it makes one. */
static void expect_run_if_due(row_state *row, int function, const char *tag)
{
    if (!row->exists || row->is_disabled || row->done_minute == minute_in(0))
        return;
    row->done_minute = minute_in(0);
    expect_job(function, tag);
}

static int is_any_running(void)
{
    for (process *p = A; p <= OUTSIDER; p++)
        if (p->is_running)
            return 1;
    return 0;
}

static void expect_due_schedules(void)
{
    for (int function = 0; function < N_FUNCTIONS; function++) {
        for (int value = 1; value < N_VALUES; value++)
            if (is_declared_anywhere(function, TIMER, value))
                expect_run_if_due(row_of(function, TIMER, value), function, colors[value]);
        if (is_declared_anywhere(function, NAMED_TIMER, NONE))
            expect_run_if_due(row_of(function, NAMED_TIMER, NONE), function, "named");
        for (int i = 0; i < MAX_CUSTOMERS && is_any_running(); i++)
            expect_run_if_due(&model.customers[function][i], function, "customer");
    }
}

/* Returns a process that declares nothing, unless the storage has one owner and that is running. */
static process *operator_process(void)
{
    if (!site.is_shared && A->engine)
        return A;
    if (!OUTSIDER->engine)
        open_process(OUTSIDER);
    return OUTSIDER;
}

static process *any_process(void)
{
    process *p = &site.processes[draw(N_PROCESSES)];

    return p->engine ? p : operator_process();
}

/* The jobs of a function without a running handler wait. */
static void compare_runs(void)
{
    char words[TEXT_SIZE] = "";

    expect_due_schedules();
    for (int function = 0; function < N_FUNCTIONS; function++) {
        if (!is_registered_anywhere(function))
            continue;
        append(words, "%s", model.waiting[function]);
        model.waiting[function][0] = '\0';
    }
    expect_runs(words);
}

static void compare_waiting_jobs(void)
{
    for (int function = 0; function < N_FUNCTIONS; function++) {
        int n_expected = count_words(model.waiting[function]);
        process *p = any_process();

        WAIT_WHILE(count_jobs(p, functions[function]) < n_expected)
            step_all();
        ck_assert_msg(count_jobs(p, functions[function]) == n_expected, "%s: more jobs wait than \"%s\"", site.where,
                      model.waiting[function]);
    }
}

/* ---- what each process must see */

static void compare_subscription(process *p, int function, int slot)
{
    int value = rules.slots[function][slot].value;
    trigger_search found = find_triggers(p, functions[function], "sns", slot_names[slot]);

    EXPECT(found.n, value != NONE, p, function, slot);
    if (value == NONE)
        return;
    EXPECT(found.last.is_enabled, !row_of(function, slot, value)->is_disabled, p, function, slot);
}

static void compare_named_schedule(process *p, int function)
{
    int stored = NONE;

    for (int value = 1; value < N_VALUES; value++) {
        char text[WORD_SIZE];

        snprintf(text, sizeof text, "<version-%s>", colors[value]);
        if (find_triggers(p, functions[function], "schedule", text).n > 0)
            stored = value;
    }
    EXPECT(stored, rules.slots[function][NAMED_TIMER].value, p, function, NAMED_TIMER);
}

static void compare_stored(process *p, int function)
{
    const slot_state *slots = rules.slots[function];
    li_function_info info = describe(p, functions[function]);
    int variable = value_of(stored_variable(p, functions[function], "DRY_RUN"));
    int concurrency = info.reserved_concurrency == LI_UNRESERVED ? NONE : (int)info.reserved_concurrency - AMPLE;

    compare_subscription(p, function, NEWS);
    compare_subscription(p, function, SALES);
    compare_named_schedule(p, function);
    for (int slot = ORDERS; slot <= REFUNDS; slot++) {
        mapping_search found = find_mappings(p, functions[function], slot_names[slot]);

        EXPECT(found.n, slots[slot].value != NONE, p, function, slot);
        EXPECT((int)found.last.batch_size, slots[slot].value, p, function, slot);
    }
    EXPECT(variable, slots[VARIABLE].value, p, function, VARIABLE);
    EXPECT((int)info.timeout_ms, timeout_of(slots[TIMEOUT].value), p, function, TIMEOUT);
    EXPECT(concurrency, slots[CONCURRENCY].value, p, function, CONCURRENCY);
}

static void compare_handler(process *p, const presence *own, int function)
{
    int seen = value_of(seen_variable(p, functions[function]));

    EXPECT(seen, value_seen_by(own, function, VARIABLE), p, function, VARIABLE);
    EXPECT(site.timeout_ms, timeout_of(value_seen_by(own, function, TIMEOUT)), p, function, TIMEOUT);
}

/* A schedule's job may run anywhere, so only the counter shows which process has fired it. */
static void compare_firings(process *p, const presence *own, int function)
{
    const int *values = own->program.values[function];

    for (int value = 1; value < N_VALUES; value++) {
        char text[WORD_SIZE];

        snprintf(text, sizeof text, "<%s>", colors[value]);
        if (values[TIMER] != value)
            EXPECT(find_triggers(p, functions[function], "schedule", text).last.deliveries, 0, p, function, TIMER);
    }
    if (values[NAMED_TIMER] == NONE)
        EXPECT(find_triggers(p, functions[function], "schedule", "<named>").last.deliveries, 0, p, function,
               NAMED_TIMER);
}

static void compare_reader(process *p, const presence *own, int slot)
{
    const char *reader = NULL;

    for (int function = 0; function < N_FUNCTIONS; function++)
        if (own->program.values[function][slot] != NONE && !row_of(function, slot, NONE)->is_disabled)
            reader = functions[function];
    expect_reader(p, slot_names[slot], reader);
}

static void compare_worker(process *p, const presence *own)
{
    for (int function = 0; function < N_FUNCTIONS; function++) {
        if (own->program.registers[function])
            compare_handler(p, own, function);
        if (rules.is_known[function])
            compare_firings(p, own, function);
    }
    compare_reader(p, own, ORDERS);
    compare_reader(p, own, REFUNDS);
}

static void compare_all(void)
{
    compare_runs();
    compare_waiting_jobs();
    for (int function = 0; function < N_FUNCTIONS; function++)
        if (rules.is_known[function])
            compare_stored(any_process(), function);
    for (presence *own = rules.presences; own < rules.presences + rules.n_presences; own++)
        if (own->worker >= 0)
            compare_worker(&site.processes[own->worker], own);
    if (!site.is_shared)
        stop(OUTSIDER);
}

/* ---- the steps */

static void tick(void)
{
    site.first_to_step = draw(N_PROCESSES);
    pass_tick();
    note_tick(LAPSE_TICKS);
    compare_runs();
}

/* Whether a newer program counts as running. With is_dead_only, it also has no process left to restore its wiring. */
static int is_outranked(const program *version, int is_dead_only)
{
    for (presence *p = rules.presences; p < rules.presences + rules.n_presences; p++)
        if (p->number > number_for(version) && (!is_dead_only || p->worker < 0))
            return 1;
    return 0;
}

/* Another process of a running program is more common than the versions alone would make it. */
static const program *choose_version(void)
{
    if (rules.n_presences > 1 && draw(2) == 0)
        return &rules.presences[draw((unsigned)rules.n_presences)].program;
    return &model.versions[draw(N_VERSIONS)];
}

/* The calls of an old process write at once, and the rules give the newer program 5 seconds to undo that. */
static void start_worker(int worker)
{
    const program *version = choose_version();
    int needs_tick = is_outranked(version, 0);

    if (is_outranked(version, 1) || rules.n_presences == MAX_PRESENCES)
        return;
    tell("start %c:%s%s", 'A' + worker, describe_program(version), version->prunes ? " prune" : "");
    note_start(worker, version, minute_in(0));
    if (version->prunes && !site.is_shared)
        note_sole_prune(version);
    run_program(&site.processes[worker], version);
    if (!needs_tick)
        return;
    compare_runs();
    tick();
}

static void end_worker(int worker)
{
    process *p = &site.processes[worker];
    presence *own = presence_of(worker);
    int is_killed = draw(3) == 0;

    tell("%s %c", is_killed ? "kill" : "stop", p->name);
    if (is_killed)
        kill_process(p);
    else
        stop(p);
    if (is_killed && site.is_shared)
        own->worker = -1;
    else
        forget(own);
    if (!is_killed)
        tick();
}

static void start_or_end_worker(void)
{
    int worker = (int)draw((unsigned)model.n_workers);

    if (presence_of(worker))
        end_worker(worker);
    else
        start_worker(worker);
}

static void write_version(void)
{
    program edited = model.versions[draw(N_VERSIONS)];

    edit_program(&edited, 6);
    model.versions[draw(N_VERSIONS)] = edited;
    start_or_end_worker();
}

static void publish_all_colors(void)
{
    int slot = draw(2) ? NEWS : SALES;
    process *p = any_process();

    tell("publish %s in %c", slot_names[slot], p->name);
    for (int value = 1; value < N_VALUES; value++) {
        int n_fired = publish(p, slot_names[slot], colors[value]);
        int n_expected = 0;
        char tag[WORD_SIZE];

        snprintf(tag, sizeof tag, "%s-%s", slot_names[slot], colors[value]);
        for (int function = 0; function < N_FUNCTIONS; function++) {
            if (rules.slots[function][slot].value != value || row_of(function, slot, value)->is_disabled)
                continue;
            expect_job(function, tag);
            n_expected++;
        }
        ck_assert_msg(n_fired == n_expected, "%s: %s fires %d subscriptions, expected %d", site.where, tag, n_fired,
                      n_expected);
    }
}

static void toggle_customer_schedule(int function)
{
    int i = (int)draw(MAX_CUSTOMERS);
    row_state *row = &model.customers[function][i];
    process *p = any_process();
    char id[WORD_SIZE];

    snprintf(id, sizeof id, "customer-%s-%d", functions[function], i);
    tell("%s %s in %c", row->exists ? "remove" : "schedule", id, p->name);
    if (row->exists)
        OK(li_trigger_remove(up_to_date(p), id, LI_Z, &site.err));
    else
        schedule(p, functions[function], id, "customer");
    *row = (row_state){ .exists = !row->exists, .done_minute = minute_in(0) };
}

static void keep_setting(int function)
{
    int slot = VARIABLE + (int)draw(N_SLOTS - VARIABLE);
    process *p = any_process();

    tell("set the %s of %s in %c", slot_names[slot], functions[function], p->name);
    up_to_date(p);
    set_value(p, function, slot, KEPT_VALUE);
    rules.slots[function][slot].value = KEPT_VALUE;
}

static void set_enabled(process *p, int function, int slot, int value, int is_enabled)
{
    const char *name = functions[function];
    char text[WORD_SIZE];
    trigger_search found;

    if (is_mapping(slot)) {
        mapping_search mapping = find_mappings(p, name, slot_names[slot]);

        OK(li_mapping_set_enabled(p->engine, mapping.last.uuid, LI_Z, is_enabled, &site.err));
        return;
    }
    snprintf(text, sizeof text, "<%s>", colors[value]);
    found = slot == TIMER ? find_triggers(p, name, "schedule", text) : find_triggers(p, name, "sns", slot_names[slot]);
    EXPECT(found.n, 1, p, function, slot);
    OK(li_trigger_set_enabled(p->engine, found.last.id, LI_Z, is_enabled, &site.err));
}

/* In a process with `on` calls, an ID such as mail-sns-1 may name its own call instead of another program's trigger. */
static void toggle_enabled(int function)
{
    static const int slots[] = { NEWS, SALES, TIMER, ORDERS, REFUNDS };
    int slot = slots[draw(sizeof slots / sizeof *slots)];
    int value = rules.slots[function][slot].value;
    row_state *row = row_of(function, slot, value);
    process *p = is_mapping(slot) ? any_process() : operator_process();

    if (value == NONE)
        return;
    tell("%s %s %d of %s in %c", row->is_disabled ? "enable" : "disable", slot_names[slot], value, functions[function],
         p->name);
    set_enabled(p, function, slot, value, row->is_disabled);
    row->is_disabled = !row->is_disabled;
    row->done_minute = minute_in(0);
}

static void pass_some_time(void)
{
    int n = 1 + (int)draw(8);

    tell("wait %d ticks", n);
    while (n-- > 0)
        tick();
}

static void take_step(void)
{
    int function = (int)draw(N_FUNCTIONS);
    unsigned choice = draw(20);

    if (choice < 6)
        start_or_end_worker();
    else if (choice < 8)
        write_version();
    else if (choice < 11)
        publish_all_colors();
    else if (choice < 15 || !rules.is_known[function])
        pass_some_time();
    else if (choice < 16)
        toggle_customer_schedule(function);
    else if (choice < 17)
        keep_setting(function);
    else
        toggle_enabled(function);
}

static void run_model(int seed, int n_steps)
{
    memset(&model, 0, sizeof model);
    memset(&rules, 0, sizeof rules);
    model.seed = set_seed(seed);
    model.n_workers = site.is_shared ? N_WORKERS : 1;
    edit_program(&model.versions[0], 40);
    for (int i = 1; i < N_VERSIONS; i++) {
        model.versions[i] = model.versions[i - 1];
        edit_program(&model.versions[i], 10);
    }
    for (model.step = 1; model.step <= n_steps; model.step++) {
        take_step();
        for (process *p = A; p <= OUTSIDER; p++)
            if (p->engine)
                up_to_date(p);
        compare_all();
    }
}

#endif

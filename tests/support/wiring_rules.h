/* wiring_rules.h - the six rules of declared wiring as plain data, without an engine. wiring_model.h tells it what the
 * processes do, and compares them with it.
 *
 * A program gives each slot of each function a value, or none. The value stands for a filter, a batch size or a setting. */
#ifndef TESTS_SUPPORT_WIRING_RULES_H
#define TESTS_SUPPORT_WIRING_RULES_H

#include <string.h>

enum { NEWS, SALES, TIMER, NAMED_TIMER, ORDERS, REFUNDS, VARIABLE, TIMEOUT, CONCURRENCY, N_SLOTS };
enum { NONE = 0, N_VALUES = 4, KEPT_VALUE = N_VALUES, N_FUNCTIONS = 2, N_WORKERS = 3, MAX_PRESENCES = 16 };

typedef struct program {
    int registers[N_FUNCTIONS];
    int values[N_FUNCTIONS][N_SLOTS]; /* all NONE for a function that it does not register */
    int prunes;
} program;

/* A process that counts as running. */
typedef struct presence {
    program program;
    int number;       /* the newer program has the higher one */
    int worker;       /* -1: it was killed */
    int silent_ticks; /* since the kill */
} presence;

/* A trigger or a mapping, whose state outlasts its declaration. */
typedef struct row_state {
    int exists;
    int is_disabled;
    int done_minute; /* of a schedule */
} row_state;

typedef struct slot_state {
    int value;      /* NONE: it has ended */
    int last_value; /* before it ended */
    row_state rows[N_VALUES];
} slot_state;

static struct {
    presence presences[MAX_PRESENCES];
    int n_presences;
    slot_state slots[N_FUNCTIONS][N_SLOTS];
    int is_known[N_FUNCTIONS]; /* some process has registered it */
} rules;

static inline int is_mapping(int slot)
{
    return slot == ORDERS || slot == REFUNDS;
}

static inline int is_setting(int slot)
{
    return slot >= VARIABLE;
}

/* Each version of an `on` call has its own trigger. An edit of a mapping or a named schedule keeps the row. */
static inline row_state *row_of(int function, int slot, int value)
{
    int is_by_content = slot == NEWS || slot == SALES || slot == TIMER;

    return &rules.slots[function][slot].rows[is_by_content ? value : 0];
}

static inline presence *presence_of(int worker)
{
    for (presence *p = rules.presences; p < rules.presences + rules.n_presences; p++)
        if (p->worker == worker)
            return p;
    return NULL;
}

static inline int is_registered_anywhere(int function)
{
    for (presence *p = rules.presences; p < rules.presences + rules.n_presences; p++)
        if (p->worker >= 0 && p->program.registers[function])
            return 1;
    return 0;
}

/* Rule 3. The value NONE stands for any. */
static inline int is_declared_anywhere(int function, int slot, int value)
{
    for (presence *p = rules.presences; p < rules.presences + rules.n_presences; p++) {
        int own = p->program.values[function][slot];

        if (p->worker >= 0 && own != NONE && (value == NONE || own == value))
            return 1;
    }
    return 0;
}

static inline int number_for(const program *new_program)
{
    int highest = 0;

    for (presence *p = rules.presences; p < rules.presences + rules.n_presences; p++) {
        if (memcmp(p->program.values, new_program->values, sizeof new_program->values) == 0)
            return p->number;
        if (p->number > highest)
            highest = p->number;
    }
    return highest + 1;
}

/* Returns the newest program that declares the slot, and of its processes one that is alive if there is any. */
static inline const presence *owner_of(int function, int slot)
{
    const presence *owner = NULL;

    for (presence *p = rules.presences; p < rules.presences + rules.n_presences; p++) {
        if (p->program.values[function][slot] == NONE)
            continue;
        if (!owner || p->number > owner->number || (p->number == owner->number && p->worker >= 0))
            owner = p;
    }
    return owner;
}

static inline void end_slot(slot_state *state)
{
    if (state->value != NONE)
        state->last_value = state->value;
    state->value = NONE;
}

/* Rules 2 and 4, as one process applies them. */
static inline void reconcile(const presence *p)
{
    for (int function = 0; function < N_FUNCTIONS; function++) {
        for (int slot = 0; slot < N_SLOTS && p->program.registers[function]; slot++) {
            const presence *owner = owner_of(function, slot);
            slot_state *state = &rules.slots[function][slot];

            if (state->value == KEPT_VALUE)
                continue;
            if (!owner)
                end_slot(state);
            else if (owner->number == p->number)
                state->value = p->program.values[function][slot];
        }
    }
}

/* Rule 5: a row that has existed keeps its state. Another schedule under the ID of an ended one is new. */
static inline void declare(int function, int slot, int value, int minute)
{
    row_state *row = row_of(function, slot, value);
    slot_state *state = &rules.slots[function][slot];
    int reuses_id = slot == NAMED_TIMER && state->value == NONE && state->last_value != value;

    state->value = value;
    if (!row->exists || reuses_id)
        *row = (row_state){ .exists = 1, .done_minute = minute };
}

static inline void note_start(int worker, const program *started, int minute)
{
    presence joined = { .program = *started, .number = number_for(started), .worker = worker };

    rules.presences[rules.n_presences++] = joined;
    for (int function = 0; function < N_FUNCTIONS; function++) {
        if (started->registers[function])
            rules.is_known[function] = 1;
        for (int slot = 0; slot < N_SLOTS; slot++)
            if (started->values[function][slot] != NONE)
                declare(function, slot, started->values[function][slot], minute);
    }
    reconcile(&joined);
}

/* On a storage with one owner, a prune also ends the triggers, mappings and limits of unregistered functions. */
static inline void note_sole_prune(const program *pruning)
{
    for (int function = 0; function < N_FUNCTIONS; function++) {
        for (int slot = 0; slot < N_SLOTS && !pruning->registers[function]; slot++) {
            slot_state *state = &rules.slots[function][slot];

            if (state->value != KEPT_VALUE && slot != VARIABLE && slot != TIMEOUT)
                end_slot(state);
        }
    }
}

static inline void forget(presence *p)
{
    *p = rules.presences[--rules.n_presences];
}

static inline void note_tick(int lapse_ticks)
{
    for (int i = rules.n_presences - 1; i >= 0; i--) {
        presence *p = &rules.presences[i];

        if (p->worker < 0 && ++p->silent_ticks == lapse_ticks)
            forget(p);
    }
    for (presence *p = rules.presences; p < rules.presences + rules.n_presences; p++)
        if (p->worker >= 0)
            reconcile(p);
}

/* A handler sees a kept value, and otherwise that of its own program. */
static inline int value_seen_by(const presence *p, int function, int slot)
{
    return rules.slots[function][slot].value == KEPT_VALUE ? KEPT_VALUE : p->program.values[function][slot];
}

#endif

/* wiring.c - identifies a trigger as declared wiring (program/program.h), and finds those that are in its way. */
#include "base/crc.h"
#include "trigger/firing.h"
#include "trigger/swap.h"

/* A put keeps its name when it is edited, and an `on` call does not. */
uint64_t lii_trigger_name_of(const char *id, lii_origin origin, uint32_t declared)
{
    if (origin < LII_ORIGIN_NUMBERED)
        return lii_program_name("trigger %s", id);
    return lii_program_name("call %s %lu", id, (unsigned long)declared);
}

uint64_t lii_trigger_row_name(const char *id, lii_json_value row)
{
    return lii_trigger_name_of(id, lii_trigger_row_origin(row), (uint32_t)lii_row_u64(row, "declared"));
}

/* The slot of a rule is its bus, so that a renamed rule is an edit. The ARN of a schedule contains its name. */
lii_wiring lii_trigger_wiring(const li_trigger *t)
{
    lii_wiring w = { .function = t->journal_name, .is_older = !lii_trigger_is_declaration(t) };
    li_slice bus = lii_option_text(t, "bus");
    li_slice source = bus.len > 0 && !lii_firing_of(t) ? bus : lii_slice(t->source_arn, LI_Z);

    w.name = lii_trigger_name_of(t->id, t->origin, t->declared);
    w.slot = w.name;
    if (t->origin >= LII_ORIGIN_NUMBERED)
        w.slot = lii_program_name("calls %s %s %.*s", t->function.ptr, t->kind->name, (int)source.len, source.ptr);
    return w;
}

uint32_t lii_trigger_content(const li_trigger *t)
{
    return t->declared + 7 * lii_crc32(t->unique_key.ptr, t->unique_key.len);
}

int lii_trigger_is_own(const li_trigger *t)
{
    return lii_program_declares(t->engine, lii_trigger_name_of(t->id, t->origin, t->declared));
}

int lii_trigger_is_outdated(const li_trigger *t)
{
    lii_wiring w;

    if (t->origin < LII_ORIGIN_NUMBERED)
        return 0;
    w = lii_trigger_wiring(t);
    return lii_program_skips(t->program, w.name, w.slot, t->sequence);
}

int lii_schedule_runs_here(const li_trigger *t)
{
    if (!lii_trigger_is_declaration(t) || !lii_firing_of(t))
        return 1;
    return lii_program_runs(t->engine, t->function.ptr, lii_trigger_name_of(t->id, t->origin, t->declared));
}

/* ---- conflicts */

static int triggers_overlap(const li_trigger *t, const li_trigger *other)
{
    const lii_kind_code *code = t->kind->code;

    return code && code->check && code->check(t, other, NULL) != LI_OK;
}

static int triggers_compete(const li_trigger *t, const li_trigger *other)
{
    if (t->kind != other->kind || other->is_leaving)
        return 0;
    return triggers_overlap(t, other) || (t->kind->same && lii_are_rivals(t, other));
}

void lii_swap_displace_locked(lii_swap *swap, const li_trigger *t,
                              int (*may_end)(const void *user, const li_trigger *other), const void *user)
{
    li_trigger *first = lii_table_get(&swap->registry->locked.by_source, t->source_arn, strlen(t->source_arn));
    uint32_t n_rivals = 0;

    if (!t->kind->same && !(t->kind->code && t->kind->code->check))
        return;
    for (li_trigger *other = first; other; other = other->same.next) {
        if (!triggers_compete(t, other))
            continue;
        if (triggers_overlap(t, other) && may_end(user, other))
            lii_swap_end(swap, other);
        else
            n_rivals++;
    }
    for (li_trigger *other = first; other && t->kind->same && n_rivals >= t->kind->same_max; other = other->same.next) {
        if (!triggers_compete(t, other) || !may_end(user, other))
            continue;
        lii_swap_end(swap, other);
        n_rivals--;
    }
}

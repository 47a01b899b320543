/* wiring.c - identifies a trigger as declared wiring (program/program.h). */
#include "base/crc.h"
#include "trigger/registry/registry.h"

/* A put keeps its name when it is edited, and an `on` call does not. */
uint64_t lii_trigger_name_of(const char *id, lii_origin origin, uint32_t declared)
{
    if (origin < LII_ORIGIN_NUMBERED)
        return lii_program_name("trigger %s", id);
    return lii_program_name("call %s %lu", id, (unsigned long)declared);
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
    if (t->tenant.ptr && !lii_engine_keeps_work(t->engine))
        return 0;
    if (!lii_trigger_is_declaration(t) || !lii_firing_of(t))
        return 1;
    return lii_program_runs(t->engine, t->function.ptr, lii_trigger_name_of(t->id, t->origin, t->declared));
}

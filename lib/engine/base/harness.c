/* harness.c - connects an engine with the test kit of lib/kit, which extend.h describes as its harness, and with the
 * tests of the Python, Node.js and Go packages. */
#include <stdarg.h>
#include <stdio.h>

#include "base/private.h"
#include "engine/base/faults.h"
#include "engine/base/history.h"
#include "engine/base/journal.h"
#include "engine/base/search.h"

void lii_engine_set_harness(li_engine *engine, lii_harness *harness)
{
    engine->harness = harness;
    lii_detour_set(engine, LII_DETOUR_OBSERVER, 1);
}

void lii_engine_restart_dates(li_engine *engine)
{
    engine->open_ns = li_clock_now_ns(engine->clock);
    engine->open_ms = li_clock_wall_ms(engine->clock);
}

lii_harness *lii_engine_harness(const li_engine *engine)
{
    return engine->harness;
}

void li_private_test_listen(li_engine *engine, li_private_hear hear, void *user)
{
    engine->listener.hear = hear;
    engine->listener.user = user;
}

int lii_explore_has_injected(li_engine *engine)
{
    return lii_fault_armed(engine, LII_FAULTS_EXPLORE) &&
           lii_search_has_injected(lii_faults_explorer(engine), lii_faults_serial(engine));
}

void lii_harness_note_as(li_engine *engine, const char *what, const char *format, ...)
{
    li_history_entry entry = { .size = sizeof entry, .kind = LI_HISTORY_FINDING, .what = what };
    char text[2000];
    va_list arguments;

    if (!engine->harness && !engine->listener.hear)
        return;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    entry.text = lii_slice(text, LI_Z);
    if (engine->harness)
        li_history_add(engine, &entry);
    else
        engine->listener.hear(engine->listener.user, LI_PRIVATE_HEAR_NOTE, "", text);
}

/* advice.c - warns when one short call makes another ineffective: retries and destinations do not apply to the records of
 * a mapping, and li_function_configure replaces single options. Both may be intended, so neither is refused. */
#include "base/log.h"
#include "mapping/declare.h"
#include "wiring/wiring.h"

enum { ADVICE_SIZE = LII_RESOURCE_NAME_SIZE + 300 };

/* Adds to the count of one fact about a function, and returns the sum. */
static int64_t count_fact(li_engine *engine, const char *function, const char *fact, int64_t n)
{
    char key[ADVICE_SIZE];

    snprintf(key, sizeof key, "%s %s", fact, function);
    return lii_names_count(engine, LII_COUNT_NOTES, key, n);
}

static void give_advice(li_engine *engine, const char *text)
{
    lii_harness *harness = lii_engine_harness(engine);

    if (harness)
        harness->warn(harness, text);
    else
        lii_log(lii_engine_logger(engine), LI_LOG_WARN, "%s", text);
}

void lii_advise_on_mapping(li_engine *engine, const char *function)
{
    char text[ADVICE_SIZE];

    if (count_fact(engine, function, "has-event-options", 0) == 0 || count_fact(engine, function, "warned", 1) > 1)
        return;
    snprintf(text, sizeof text,
             "%s: a function's retries, maximum age, dead letters and destinations apply only to asynchronous events; "
             "for its records, use the options of the mapping, the queue or the consumer",
             function);
    give_advice(engine, text);
}

static void note_event_option(li_engine *engine, const char *function)
{
    if (count_fact(engine, function, "has-event-options", 1) == 1 && lii_function_has_mappings(engine, function))
        lii_advise_on_mapping(engine, function);
}

void lii_advise_on_option(li_engine *engine, const lii_option *option)
{
    if (option->which < LI_OPTION_DEAD_LETTER)
        return;
    count_fact(engine, option->function, lii_option_names[option->which], 1);
    note_event_option(engine, option->function);
}

static int includes_option(const lii_option *options, size_t n, int32_t which)
{
    for (size_t i = 0; i < n; i++)
        if (options[i].which == which)
            return 1;
    return 0;
}

void lii_advise_on_config(li_engine *engine, const char *function, const lii_option *options, size_t n)
{
    char text[ADVICE_SIZE];

    for (int32_t which = LI_OPTION_RETRIES; which <= LII_OPTION_JITTER; which++) {
        const char *name = lii_option_names[which];
        int64_t n_calls = count_fact(engine, function, name, 0);

        count_fact(engine, function, name, -n_calls);
        if (n_calls == 0 || includes_option(options, n, which))
            continue;
        snprintf(text, sizeof text, "%s: configure has removed the earlier setting %s; call configure first", function,
                 name);
        give_advice(engine, text);
    }
    if (n > 0)
        note_event_option(engine, function);
}

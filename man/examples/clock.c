#include <lambdainvoke/lambdainvoke.h>
#include <stdio.h>

static int32_t report(li_invocation *invocation, void *environment, void *user)
{
    li_clock *clock = user;

    (void)invocation, (void)environment;
    printf("%llu s\n", (unsigned long long)(li_clock_now_ns(clock) / LI_SECOND_NS));
    return LI_DONE;
}

int main(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_engine *engine;

    if (li_clock_virtual_new(NULL, NULL, &options.clock) != LI_OK || li_engine_new(&engine, &options, NULL) != LI_OK)
        return 1;
    if (li_function_add(engine, "report", report, options.clock, NULL) != LI_OK ||
        li_function_on_schedule(engine, "report", "rate(2 hours)", NULL) != LI_OK)
        return 1;
    li_clock_advance(options.clock, 5 * LI_HOUR_NS, NULL);      /* takes no time at all */
    li_engine_free(engine);
    return li_clock_free(options.clock) == LI_OK ? 0 : 1;
}

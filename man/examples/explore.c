#include <lambdainvoke/lambdainvoke.h>
#include <stdio.h>

/* This handler is not idempotent: it adds to a total for each delivery. */
static int32_t count(li_invocation *invocation, void *environment, void *total)
{
    uint32_t fault = li_explore_call(invocation, "add", NULL, LI_EXPLORE_CRASH);

    (void)environment;
    *(int *)total += 2;
    if (fault != LI_EXPLORE_CRASH)
        return LI_DONE;
    li_invocation_exit(invocation, 1);
    return LI_FAILED;
}

/* Returns whether the test has passed. */
static int test(li_explorer *explorer)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_engine *engine = NULL;
    int total = 0;

    if (li_clock_virtual_new(NULL, NULL, &options.clock) != LI_OK)
        return 0;
    if (li_engine_new(&engine, &options, NULL) == LI_OK && li_explorer_attach(explorer, engine, NULL) == LI_OK) {
        li_function_add(engine, "count", count, &total, NULL);
        li_invoke_event(engine, "count", LI_Z, "{}", LI_Z, NULL, NULL, NULL);
        li_clock_advance(options.clock, 3600 * LI_SECOND_NS, NULL);
    }
    li_engine_free(engine);
    li_clock_free(options.clock);
    return total == 2;
}

int main(void)
{
    li_explore_report report = LI_EXPLORE_REPORT_INIT;
    li_explorer *explorer;

    if (li_explorer_new(NULL, &explorer, NULL) != LI_OK)
        return 1;
    while (li_explorer_next(explorer) != LI_EXPLORE_OVER)
        li_explorer_end(explorer, test(explorer));
    if (li_explorer_report(explorer, &report) == LI_OK)
        printf("%s\n", report.text);
    li_explorer_free(explorer);
    return 0;
}

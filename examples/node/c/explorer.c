/* explorer.c - the library's search for faults (lambdainvoke/explore.h), for explore.js and faults.js. addon.c attaches
 * the engines. */
#include "addon.h"

#include <lambdainvoke/explore.h>

/* (only, skip, token, faults in a scenario, scenarios, flags, accepted findings) */
CALL(explorer_new, "explorerNew")
{
    li_explore_options options = LI_EXPLORE_OPTIONS_INIT;
    li_explorer *explorer = NULL;
    li_status status;
    BEGIN;

    options.only = text(&c, 0).ptr;
    options.skip = text(&c, 1).ptr;
    options.token = text(&c, 2).ptr;
    options.max_faults = (uint32_t)number(3);
    options.max_scenarios = (uint32_t)number(4);
    options.flags = (uint32_t)number(5);
    options.accept = text(&c, 6).ptr;
    status = li_explorer_new(&options, &explorer, &err);
    push_pointer(explorer);
    finish(&c, status, &err);
}

CALL(explorer_free, "explorerFree")
{
    li_explorer_free(pointer(0));
}

CALL(explorer_next, "explorerNext")
{
    push_number(li_explorer_next(pointer(0)));
}

/* (explorer, has passed, message of the failure) */
CALL(explorer_end, "explorerEnd")
{
    BEGIN;
    li_slice message = text(&c, 2);

    if (message.ptr)
        li_private_explorer_message(pointer(0), message.ptr);
    finish(&c, li_explorer_end(pointer(0), number(1) != 0), NULL);
}

/* (explorer): [verdict, text, token, scenarios, dead letters, is complete, findings] */
CALL(explorer_report, "explorerReport")
{
    li_explore_report report = LI_EXPLORE_REPORT_INIT;
    li_status status = li_explorer_report(pointer(0), &report);
    BEGIN;

    push_list();
    append_number(report.verdict);
    append_text(report.text);
    append_text(report.token);
    append_number(report.n_scenarios);
    append_number(report.n_dead_letters);
    append_number(report.is_complete);
    append_text(report.findings);
    finish(&c, status, NULL);
}

/* (explorer, number of bytes): a Buffer, or undefined if the handler is to get real random values */
CALL(explorer_random, "explorerRandom")
{
    size_t n = (size_t)number(1);
    unsigned char *bytes = malloc(n + 1);

    if (bytes && li_private_explorer_random(pointer(0), bytes, n))
        push_buffer(bytes, n);
    else
        push_text(NULL);
    free(bytes);
}

/* (engine): 1 if a late duplicate has begun */
CALL(end_step, "endStep")
{
    const world *w = pointer(0);

    push_number(li_explore_step(w->engine));
}

/* (engine, invocation or undefined, message): the reply */
CALL(explore_sdk, "exploreSdk")
{
    const li_writer writer = { push_result, NULL };
    const world *w = pointer(0);
    BEGIN;

    finish(&c, li_private_explore_sdk(w->engine, pointer(1), text(&c, 2).ptr, &writer), NULL);
}

/* (invocation, method, host, where, possible faults): the fault to carry out, or 0 */
CALL(announce_http, "announceHttp")
{
    BEGIN;
    li_slice method = text(&c, 1);
    li_slice host = text(&c, 2);
    li_slice where = text(&c, 3);

    push_number(li_private_explore_http(pointer(0), method.ptr, host.ptr, where.ptr, (uint32_t)number(4)));
    finish(&c, LI_OK, NULL);
}

/* (invocation, what, where, possible faults): the fault to carry out, or 0 */
CALL(announce, "announce")
{
    BEGIN;
    li_slice what = text(&c, 1);
    li_slice where = text(&c, 2);

    push_number(li_explore_call(pointer(0), what.ptr, where.ptr, (uint32_t)number(3)));
    finish(&c, LI_OK, NULL);
}

/* (invocation, ms that do not count towards its timeout) */
CALL(extend, "extend")
{
    BEGIN;

    finish(&c, li_invocation_extend(pointer(0), (uint64_t)number(1)), NULL);
}

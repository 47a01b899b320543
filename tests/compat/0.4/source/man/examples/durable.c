#include <lambdainvoke/durable.h>
#include <lambdainvoke/lambdainvoke.h>
#include <stdio.h>

static int32_t charge(li_durable *step, void *user)
{
    (void)user;
    puts("charged");
    return li_durable_give(step, "\"receipt 7\"", LI_Z) == LI_OK ? LI_DONE : LI_FAILED;
}

/* Runs twice, before and after the wait, and charges once. */
static int32_t order(li_invocation *invocation, void *environment, void *user)
{
    li_durable *durable = li_durable_of(invocation);
    li_slice receipt;
    int32_t verdict;

    (void)environment;
    if ((verdict = li_durable_step(durable, "charge", charge, user, &receipt)) != LI_DONE)
        return verdict;
    if ((verdict = li_durable_wait(durable, "cool-off", 14 * 24 * LI_HOUR_NS)) != LI_DONE)
        return verdict;
    return li_invocation_respond(invocation, receipt.ptr, receipt.len) == LI_OK ? LI_DONE : LI_FAILED;
}

static void ended(void *user, const li_durable_info *info)
{
    (void)user;
    printf("%s after %u days: %.*s\n", li_durable_status_name(info->status),
           (unsigned)((info->end_ms - info->start_ms) / 86400000), (int)info->result.len, info->result.ptr);
}

int main(void)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_durable_options start = LI_DURABLE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_engine *engine;
    li_status status;

    spec.name = li_z("order");
    spec.handler = order;
    spec.flags = LI_FUNCTION_DURABLE;
    start.ended = ended;
    status = li_clock_virtual_new(NULL, NULL, &options.clock);
    if (status == LI_OK)
        status = li_engine_new(&engine, &options, NULL);
    if (status == LI_OK)
        status = li_durable_add(engine, NULL);
    if (status == LI_OK)
        status = li_function_register(engine, &spec, NULL, NULL);
    if (status == LI_OK)
        status = li_durable_start(engine, "order", LI_Z, "{}", LI_Z, &start, NULL, NULL);
    if (status != LI_OK)
        return 1;
    li_clock_advance(options.clock, 15 * 24 * LI_HOUR_NS, NULL);
    li_engine_free(engine);
    return li_clock_free(options.clock) == LI_OK ? 0 : 1;
}

/* durable.c - an order that takes 16 days: charged once, left alone for two weeks, signed by a person, shipped by
 * another function. It waits on a virtual clock, so the program takes milliseconds. */
#include <lambdainvoke/durable.h>
#include <lambdainvoke/lambdainvoke.h>
#include <stdio.h>
#include <string.h>

static int32_t charge(li_durable *step, void *user)
{
    (void)user;
    return li_durable_give(step, "{\"charged\":42}", LI_Z) == LI_OK ? LI_DONE : LI_FAILED;
}

static char waits_for[200]; /* the callback that the person answers */
static void ask(void *user, const char *callback_id)
{
    (void)user;
    snprintf(waits_for, sizeof waits_for, "%s", callback_id);
}

static int32_t order(li_invocation *invocation, void *environment, void *user)
{
    li_durable_callback_options by_friday = LI_DURABLE_CALLBACK_OPTIONS_INIT;
    li_durable *d = li_durable_of(invocation);
    li_slice paid, signature;
    int32_t r;

    (void)environment;
    by_friday.timeout_s = 5 * 24 * 3600;
    by_friday.created = ask;
    if ((r = li_durable_step(d, "charge", charge, user, &paid)) != LI_DONE)
        return r; /* its result is kept */
    /* nothing runs for two weeks */
    if ((r = li_durable_wait(d, "cool-off", 14 * 24 * LI_HOUR_NS)) != LI_DONE)
        return r;
    if ((r = li_durable_callback(d, "signed", &by_friday, &signature)) != LI_DONE)
        return r;
    if ((r = li_durable_invoke(d, "ship", "shipping", paid, NULL)) != LI_DONE)
        return r;
    return li_invocation_respond(invocation, signature.ptr, signature.len) == LI_OK ? LI_DONE : LI_FAILED;
}

static int32_t shipping(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    (void)user;
    return li_invocation_respond(invocation, "\"shipped\"", LI_Z) == LI_OK ? LI_DONE : LI_FAILED;
}

static int32_t print(void *first_ms, const li_durable_event *e)
{
    uint64_t *first = first_ms;
    uint64_t ms;

    if (*first == 0)
        *first = e->time_ms;
    ms = e->time_ms - *first;
    printf("day %2llu  %-24s %.*s\n", (unsigned long long)(ms / 86400000), li_durable_event_name(e->kind),
           (int)e->name.len, e->name.ptr ? e->name.ptr : "");
    return 0;
}

int main(void)
{
    li_function_spec functions[2] = { LI_FUNCTION_SPEC_INIT, LI_FUNCTION_SPEC_INIT };
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    char arn[LI_DURABLE_ARN_SIZE];
    li_error err = LI_ERROR_INIT;
    uint64_t first_ms = 0;
    li_engine *engine;
    li_status status;

    functions[0].name = li_z("order");
    functions[0].handler = order;
    functions[0].flags = LI_FUNCTION_DURABLE;
    functions[1].name = li_z("shipping");
    functions[1].handler = shipping;
    status = li_clock_virtual_new(NULL, NULL, &options.clock);
    if (status == LI_OK)
        status = li_engine_new(&engine, &options, &err);
    if (status == LI_OK)
        status = li_durable_add(engine, &err);
    if (status == LI_OK)
        status = li_function_register(engine, &functions[0], NULL, &err);
    if (status == LI_OK)
        status = li_function_register(engine, &functions[1], NULL, &err);
    if (status == LI_OK)
        status = li_durable_start(engine, "order", LI_Z, "{\"order\":1}", LI_Z, NULL, arn, &err);
    if (status != LI_OK) {
        fprintf(stderr, "%s\n", err.text);
        return 1;
    }
    li_clock_advance(options.clock, 16 * 24 * LI_HOUR_NS, NULL);
    li_durable_answer(engine, waits_for, LI_Z, LI_DURABLE_SUCCEED, "\"Ada\"", LI_Z, NULL);
    li_engine_run_until_idle(engine, NULL);
    li_durable_history(engine, arn, LI_Z, print, &first_ms, NULL);
    li_engine_free(engine);
    li_clock_free(options.clock);
    return 0;
}

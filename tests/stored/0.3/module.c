/* module.c - the functions that stored.py loads into the server. Each appends what it does to the file that $LEDGER names, so that
 * the test sees what ran, and how often. */
#include <lambdainvoke/durable.h>
#include <lambdainvoke/lambdainvoke.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int32_t append(li_slice line)
{
    FILE *ledger = fopen(getenv("LEDGER"), "a");

    if (!ledger)
        return LI_FAILED;
    fprintf(ledger, "%.*s\n", (int)line.len, line.ptr);
    return fclose(ledger) == 0 ? LI_DONE : LI_FAILED;
}

static li_slice payload_of(li_invocation *invocation)
{
    li_slice payload;

    payload.ptr = li_invocation_get_payload(invocation, &payload.len);
    return payload;
}

static int32_t note(li_invocation *invocation, void *environment, void *user)
{
    (void)environment, (void)user;
    return append(payload_of(invocation));
}

static int32_t charge(li_durable *step, void *user)
{
    const li_slice line = { "\"charged\"", 9 };

    (void)user;
    return append(line) == LI_DONE && li_durable_give(step, "{\"id\":9007199254740993}", LI_Z) == LI_OK ? LI_DONE
                                                                                                        : LI_FAILED;
}

/* After its step, "sleeps" waits for two weeks and "asks" for a callback. Both return the result of the step. */
static int32_t order(li_invocation *invocation, void *environment, void *name)
{
    li_durable *d = li_durable_of(invocation);
    li_slice paid, answer;
    int32_t r = li_durable_step(d, "charge", charge, NULL, &paid);

    (void)environment;
    if (r == LI_DONE)
        r = strcmp(name, "sleeps") == 0 ? li_durable_wait(d, "cool-off", 14 * 24 * LI_HOUR_NS)
                                        : li_durable_callback(d, "signed", NULL, &answer);
    if (r != LI_DONE)
        return r;
    return li_invocation_respond(invocation, paid.ptr, paid.len) == LI_OK ? LI_DONE : LI_FAILED;
}

LI_API li_status lambdainvoke_module(li_engine *engine, li_error *err);

li_status lambdainvoke_module(li_engine *engine, li_error *err)
{
    static char names[][8] = { "note", "sleeps", "asks" };
    li_status status = LI_OK;
    size_t i;

    for (i = 0; status == LI_OK && i < 3; i++) {
        li_function_spec spec = LI_FUNCTION_SPEC_INIT;

        spec.name = li_z(names[i]);
        spec.handler = i == 0 ? note : order;
        spec.flags = i == 0 ? 0 : LI_FUNCTION_DURABLE;
        spec.user = names[i];
        status = li_function_register(engine, &spec, NULL, err);
    }
    return status;
}

/* fuzz_history.c - any bytes as the history of an execution, replayed: no step runs, and what differs or cannot be read
 * is said. */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <lambdainvoke/durable.h>
#include <lambdainvoke/lambdainvoke.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(int is_right, const char *what)
{
    if (!is_right) {
        fprintf(stderr, "%s\n", what);
        abort();
    }
}

static int32_t work(li_durable *step, void *user)
{
    (void)step, (void)user;
    check(0, "a step has run");
    return LI_FAILED;
}

static int32_t pack(li_durable *child, void *user)
{
    li_slice result = { NULL, 0 };

    return li_durable_step(child, "box", work, user, &result);
}

static int32_t order(li_invocation *invocation, void *environment, void *user)
{
    li_durable *d = li_durable_of(invocation);
    li_slice result = { NULL, 0 };
    int32_t r;

    (void)environment;
    if ((r = li_durable_step(d, "charge", work, user, &result)) != LI_DONE ||
        (r = li_durable_child(d, "pack", pack, user, NULL)) != LI_DONE ||
        (r = li_durable_wait(d, "cool-off", LI_SECOND_NS)) != LI_DONE ||
        (r = li_durable_invoke(d, NULL, "order", result, NULL)) != LI_DONE)
        return r;
    return li_invocation_respond(invocation, result.ptr, result.len) == LI_OK ? LI_DONE : LI_FAILED;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    li_engine_options options = LI_ENGINE_OPTIONS_INIT;
    li_function_spec spec = LI_FUNCTION_SPEC_INIT;
    li_error err = LI_ERROR_INIT;
    li_engine *engine = NULL;
    li_status status;

    spec.name = li_z("order");
    spec.handler = order;
    spec.flags = LI_FUNCTION_DURABLE;
    check(li_clock_virtual_new(NULL, NULL, &options.clock) == LI_OK &&
              li_engine_new(&engine, &options, NULL) == LI_OK && li_durable_add(engine, NULL) == LI_OK &&
              li_function_register(engine, &spec, NULL, NULL) == LI_OK,
          "no engine");
    status = li_durable_replay(engine, "order", LI_Z, size ? (const char *)data : "", size, &err);
    check(status == LI_OK || err.text[0], "an error without a text");
    check(li_engine_free(engine) == LI_OK, "the engine is in use");
    li_clock_free(options.clock);
    return 0;
}

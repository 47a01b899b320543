/* minimal.c - registers a function, and invokes it synchronously and asynchronously. */
#include <lambdainvoke/lambdainvoke.h>
#include <stdio.h>

static int32_t greet(li_invocation *invocation, void *environment, void *user)
{
    size_t len;
    const char *payload = li_invocation_get_payload(invocation, &len); /* it need not end in NUL */

    (void)environment;
    printf("%s is called with %.*s\n", (const char *)user, (int)len, payload);
    return li_invocation_respond(invocation, "\"hello\"", LI_Z) == LI_OK ? LI_DONE : LI_FAILED;
}

static int fail(li_engine *engine, const li_error *err)
{
    fprintf(stderr, "%s\n", err->text);
    li_engine_free(engine);
    return 1;
}

int main(void)
{
    li_invoke_result result = LI_INVOKE_RESULT_INIT;
    li_error err = LI_ERROR_INIT;
    li_engine *engine = NULL;

    if (li_engine_new(&engine, NULL, &err) != LI_OK || li_function_add(engine, "greet", greet, (void *)"greet", &err) != LI_OK)
        return fail(engine, &err);

    /* This call waits for the response. */
    if (li_invoke(engine, "greet", LI_Z, "{}", LI_Z, NULL, &result, &err) != LI_OK)
        return fail(engine, &err);
    printf("it answers %.*s\n", (int)result.payload_len, result.payload);
    li_invoke_result_fini(&result);

    /* This call returns as soon as the event is queued. */
    if (li_invoke_event(engine, "greet", LI_Z, "42", LI_Z, NULL, NULL, &err) != LI_OK)
        return fail(engine, &err);
    li_engine_run_until_idle(engine, NULL);
    return li_engine_free(engine) == LI_OK ? 0 : 1;
}

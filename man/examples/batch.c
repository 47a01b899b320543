#include <lambdainvoke/lambdainvoke.h>
#include <stdio.h>

static int32_t ship(li_invocation *invocation, const li_batch_record *order, void *user)
{
    (void)user;
    if (order->value.len == 0)
        return li_batch_fail(invocation, order, "the order is empty");
    printf("shipping %s\n", order->value.ptr);
    return LI_DONE;
}

static int32_t handle(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    return li_batch_each(invocation, ship, user);
}

/* A test gives the handler a JSON event. Under a mapping, it needs none. */
int main(void)
{
    const char *event = "{\"Records\":["
                        "{\"eventSource\":\"aws:sqs\",\"messageId\":\"1\",\"body\":\"tea\"},"
                        "{\"eventSource\":\"aws:sqs\",\"messageId\":\"2\",\"body\":\"\"},"
                        "{\"eventSource\":\"aws:sqs\",\"messageId\":\"3\",\"body\":\"rice\"}]}";
    li_invoke_result result = LI_INVOKE_RESULT_INIT;
    li_engine *engine;

    if (li_engine_new(&engine, NULL, NULL) != LI_OK || li_function_add(engine, "orders", handle, NULL, NULL) != LI_OK ||
        li_invoke(engine, "orders", LI_Z, event, LI_Z, NULL, &result, NULL) != LI_OK)
        return 1;
    printf("%.*s\n", (int)result.payload_len, result.payload);
    li_invoke_result_fini(&result);
    li_engine_free(engine);
    return 0;
}

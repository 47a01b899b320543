#include <lambdainvoke/lambdainvoke.h>
#include <stdio.h>

static int32_t ship(li_invocation *invocation, const li_batch_record *order, void *user)
{
    const char *carrier = li_invocation_get_variable(invocation, "CARRIER");

    (void)user;
    printf("%s goes by %s\n", order->value.ptr, carrier ? carrier : "post");
    return LI_DONE;
}

int main(void)
{
    li_error err = LI_ERROR_INIT;
    li_engine *engine = NULL;
    li_status status = li_engine_new(&engine, NULL, &err);

    if (status == LI_OK)
        status = li_local_queue_add(engine, "orders", "dead", 3, &err);
    if (status == LI_OK)
        status = li_function_add_records(engine, "ship", ship, NULL, &err);
    if (status == LI_OK)
        status = li_function_set_variable(engine, "ship", "CARRIER", "rail", &err);
    if (status == LI_OK)
        status = li_function_on_queue(engine, "ship", "orders", NULL, &err);
    if (status == LI_OK)
        status = li_message_send(engine, "orders", "one book", &err);
    if (status == LI_OK)
        status = li_engine_run_until_idle(engine, NULL);
    else
        fprintf(stderr, "%s\n", err.text);
    return li_engine_free(engine) != LI_OK || status != LI_OK;
}

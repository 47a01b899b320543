#include <lambdainvoke/lambdainvoke.h>
#include <stdio.h>

static int32_t ship(li_invocation *invocation, const li_batch_record *order, void *user)
{
    (void)user;
    if (!order->value.ptr) {
        li_invocation_no_retry(invocation);
        return li_batch_fail(invocation, order, "the order has no value");
    }
    printf("shipped %s\n", order->value.ptr);
    return LI_DONE;
}

static li_status print_dead_letter(void *user, const li_batch_record *order, const char *error)
{
    (void)user;
    fprintf(stderr, "order %.*s: %s\n", (int)order->id.len, order->id.ptr, error);
    return LI_OK;
}

int main(void)
{
    li_local_queue_options orders = LI_LOCAL_QUEUE_OPTIONS_INIT;
    li_consume_options options = LI_CONSUME_OPTIONS_INIT;
    li_error err = LI_ERROR_INIT;
    li_engine *engine = NULL;
    li_local_queue *queue;

    orders.name = li_z("orders");
    options.on_dead_letter = print_dead_letter;
    options.timeout_ms = 30000;
    /* For RabbitMQ, pass li_part_amqp() and "amqp://HOST" to li_consume. */
    if (li_engine_new(&engine, NULL, &err) != LI_OK || li_local_queue_new(engine, &orders, &queue, &err) != LI_OK ||
        li_consume(engine, NULL, NULL, "orders", ship, &options, NULL, &err) != LI_OK) {
        fprintf(stderr, "%s\n", err.text);
        li_engine_free(engine);
        return 1;
    }
    li_local_queue_send(queue, "one book", LI_Z, NULL, 0, NULL);
    li_engine_run_until_idle(engine, NULL);
    return li_engine_free(engine) != LI_OK;
}

#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/local_queue.h>
#include <lambdainvoke/services.h>
#include <lambdainvoke/stack.h>
#include <stdio.h>
#include <string.h>

static const char text[] = "Transform: AWS::Serverless-2016-10-31\n"
                           "Resources:\n"
                           "  Orders:\n"
                           "    Type: AWS::SQS::Queue\n"
                           "  Worker:\n"
                           "    Type: AWS::Serverless::Function\n"
                           "    Properties:\n"
                           "      Handler: app.handler\n"
                           "      Runtime: python3.13\n"
                           "      Events:\n"
                           "        Order:\n"
                           "          Type: SQS\n"
                           "          Properties: { Queue: !GetAtt Orders.Arn }\n";

static int32_t work(li_invocation *invocation, void *environment, void *user)
{
    (void)invocation;
    (void)environment;
    (void)user;
    puts("Worker has received a batch");
    return LI_DONE;
}

int main(void)
{
    li_local_send message = LI_LOCAL_SEND_INIT;
    li_error err = LI_ERROR_INIT;
    li_template *read = NULL;
    li_engine *engine = NULL;
    li_stack *stack = NULL;
    li_api *api = NULL;
    li_local_queue *orders;
    li_status status;

    message.body = li_z("order 7");
    status = li_engine_new(&engine, NULL, &err);
    if (status == LI_OK)
        status = li_services_add(engine, &err);
    if (status == LI_OK)
        status = li_handler_register(engine, "Worker", LI_Z, work, NULL, NULL, NULL);
    if (status == LI_OK)
        status = li_api_new(engine, NULL, &api);
    if (status == LI_OK)
        status = li_stack_new(engine, api, NULL, &stack, &err);
    if (status == LI_OK)
        status = li_template_read(text, strlen(text), NULL, &read, &err);
    if (status == LI_OK)
        status = li_template_apply(stack, (const li_template *const *)&read, 1, NULL, &err);
    if (status == LI_OK)
        status = li_local_queue_find(engine, "Orders", LI_Z, &orders);
    if (status == LI_OK)
        status = li_local_queue_send_message(orders, &message);
    if (status == LI_OK)
        status = li_engine_run_until_idle(engine, NULL);
    if (status != LI_OK)
        puts(err.text);
    li_template_free(read);
    li_api_free(api);
    li_engine_free(engine);
    li_stack_free(stack);
    return status != LI_OK;
}

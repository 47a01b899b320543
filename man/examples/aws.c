#include <lambdainvoke/aws.h>
#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/sources.h>
#include <stdio.h>

int main(void)
{
    li_endpoint queues = { .size = sizeof queues };
    li_engine *engine;
    li_error err = LI_ERROR_INIT;

    if (li_engine_new(&engine, NULL, &err) != LI_OK)
        return 1;
    queues.service = li_z("sqs");
    queues.target = li_z("arn:aws:sqs:"); /* all queues */
    queues.uri = li_z("http://127.0.0.1:9324");
    if (li_engine_connect(engine, li_part_aws(), &queues, 1, &err) != LI_OK)
        return 1;
    printf("a mapping of arn:aws:sqs:us-east-1:000000000000:orders reads it there\n");
    queues.uri = li_z("127.0.0.1:9324"); /* a deliberate mistake: it has no scheme */
    if (li_engine_connect(engine, li_part_aws(), &queues, 1, &err) != LI_OK)
        printf("%s\n", err.text);
    return li_engine_free(engine) != LI_OK;
}

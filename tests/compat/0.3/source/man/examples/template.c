#include <lambdainvoke/lambdainvoke.h>
#include <lambdainvoke/template.h>
#include <stdio.h>
#include <string.h>

static const char text[] = "Transform: AWS::Serverless-2016-10-31\n"
                           "Resources:\n"
                           "  Orders:\n"
                           "    Type: AWS::SQS::Queue\n"
                           "  Hello:\n"
                           "    Type: AWS::Serverless::Function\n"
                           "    Properties:\n"
                           "      Handler: app.handler\n"
                           "      Runtime: python3.13\n"
                           "      CodeUri: hello/\n"
                           "      Events:\n"
                           "        Get:\n"
                           "          Type: Api\n"
                           "          Properties: { Path: /hello, Method: get }\n"
                           "        Order:\n"
                           "          Type: SQS\n"
                           "          Properties: { Queue: !GetAtt Orders.Arn }\n";

int main(void)
{
    li_template *read;
    const li_template_call *call;
    const li_template_problem *problem;
    li_status status = li_template_read(text, strlen(text), NULL, &read, NULL);
    size_t i;

    for (i = 0; (problem = li_template_get_problem(read, i)) != NULL; i++)
        printf("%u:%u: %s\n", problem->line, problem->column, problem->text);
    for (i = 0; (call = li_template_get_call(read, i)) != NULL; i++)
        printf("%s %s\n", call->name, call->input ? call->input : call->reason);
    li_template_free(read);
    return status != LI_OK;
}

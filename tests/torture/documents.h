/* documents.h - the scenarios of documents.c. The last steps of each read back what the first ones have stored. */
#ifndef TESTS_TORTURE_DOCUMENTS_H
#define TESTS_TORTURE_DOCUMENTS_H

#include <stddef.h>

typedef enum outcome { SUCCEEDED, REFUSED, OUT_OF_MEMORY } outcome;

typedef struct world world;

typedef struct step {
    outcome (*run)(world *w, const struct step *s);
    const char *what, *where, *body;
} step;

/* The kinds of steps, which documents.c defines. */
static outcome new_api(world *w, const step *s);
static outcome lambda(world *w, const step *s);
static outcome json(world *w, const step *s);
static outcome form(world *w, const step *s);
static outcome new_stack(world *w, const step *s);
static outcome read_project(world *w, const step *s);
static outcome apply_project(world *w, const step *s);
static outcome describe(world *w, const step *s);
static outcome save_and_load(world *w, const step *s);

#define FUNCTION "/2015-03-31/functions/f"
#define ARN "arn:aws:lambda:us-east-1:000000000000:"
#define QUEUE "arn:aws:sqs:us-east-1:000000000000:"
#define URL "http://localhost/000000000000/"
#define TOPIC "arn:aws:sns:us-east-1:000000000000:t"
#define LAYER "/2018-10-31/layers/l/versions"
#define MAPPINGS "/2015-03-31/event-source-mappings"
#define PROJECT "tests/data/allocations/"
#define ZIP \
    "UEsDBBQAAAAAAAAAIQC379yDAQAAAAEAAAABAAAAYTFQSwECFAMUAAAAAAAAACEAt+/cgwEAAAABAAAAAQAAAAAAAAAAAAAAgAEA" \
    "AAAAYVBLBQYAAAAAAQABAC8AAAAgAAAAAAA="
#define CREATE \
    "{\"FunctionName\":\"f\",\"Runtime\":\"python3.12\",\"Handler\":\"a.h\"," \
    "\"Role\":\"arn:aws:iam::000000000000:role/r\",\"Code\":{\"ZipFile\":\"" ZIP "\"}}"

static const step functions_steps[] = {
    { new_api, NULL, NULL, NULL },
    { lambda, "POST", LAYER,
      "{\"Content\":{\"ZipFile\":\"" ZIP "\"},\"Description\":\"d\","
      "\"CompatibleRuntimes\":[\"python3.12\"]}" },
    { lambda, "POST", "/2015-03-31/functions",
      "{\"FunctionName\":\"f\",\"Runtime\":\"python3.12\",\"Handler\":\"a.h\","
      "\"Role\":\"arn:aws:iam::000000000000:role/r\",\"Code\":{\"ZipFile\":\"" ZIP "\"},"
      "\"Layers\":[\"" ARN "layer:l:1\"],\"Environment\":{\"Variables\":{\"AB\":\"c\"}},"
      "\"VpcConfig\":{\"SubnetIds\":[\"subnet-1\"]},\"SnapStart\":{\"ApplyOn\":\"None\"},"
      "\"LoggingConfig\":{\"LogGroup\":\"g\"},\"Tags\":{\"a\":\"b\"}}" },
    { lambda, "PUT", FUNCTION "/configuration", "{\"Timeout\":5,\"ImageConfig\":{\"Command\":[\"c\"]}}" },
    { lambda, "PUT", FUNCTION "/code", "{\"ZipFile\":\"" ZIP "\",\"Architectures\":[\"arm64\"],\"Publish\":true}" },
    { lambda, "POST", FUNCTION "/aliases", "{\"Name\":\"live\",\"FunctionVersion\":\"1\"}" },
    { lambda, "GET", FUNCTION, "" },
    { lambda, "GET", "/2015-03-31/functions?MaxItems=5", "" },
    { lambda, "DELETE", FUNCTION, "" },
    { NULL, NULL, NULL, NULL },
};

static const step annotations_steps[] = {
    { new_api, NULL, NULL, NULL },
    { lambda, "POST", "/2015-03-31/functions", CREATE },
    { lambda, "POST", "/2017-03-31/tags/" ARN "function:f", "{\"Tags\":{\"a\":\"b\",\"c\":\"d\"}}" },
    { lambda, "DELETE", "/2017-03-31/tags/" ARN "function:f?tagKeys=a", "" },
    { lambda, "GET", "/2017-03-31/tags/" ARN "function:f", "" },
    { lambda, "POST", "/2021-10-31/functions/f/url", "{\"AuthType\":\"NONE\",\"Cors\":{\"AllowOrigins\":[\"*\"]}}" },
    { lambda, "PUT", "/2021-10-31/functions/f/url", "{\"InvokeMode\":\"RESPONSE_STREAM\"}" },
    { lambda, "GET", "/2021-10-31/functions/f/url", "" },
    { lambda, "GET", "/2021-10-31/functions/f/urls", "" },
    { lambda, "DELETE", "/2021-10-31/functions/f/url", "" },
    { lambda, "PUT", "/2021-07-20/functions/f/runtime-management-config", "{\"UpdateRuntimeOn\":\"FunctionUpdate\"}" },
    { lambda, "GET", "/2021-07-20/functions/f/runtime-management-config", "" },
    { NULL, NULL, NULL, NULL },
};

static const step layers_steps[] = {
    { new_api, NULL, NULL, NULL },
    { lambda, "POST", LAYER, "{\"Content\":{\"ZipFile\":\"" ZIP "\"},\"LicenseInfo\":\"MIT\"}" },
    { lambda, "POST", LAYER "/1/policy",
      "{\"StatementId\":\"s\",\"Action\":\"lambda:GetLayerVersion\",\"Principal\":\"*\"}" },
    { lambda, "GET", LAYER "/1/policy", "" },
    { lambda, "DELETE", LAYER "/1/policy/s", "" },
    { lambda, "GET", LAYER, "" },
    { lambda, "GET", LAYER "/1", "" },
    { lambda, "DELETE", LAYER "/1", "" },
    { NULL, NULL, NULL, NULL },
};

static const step mappings_steps[] = {
    { new_api, NULL, NULL, NULL },
    { lambda, "POST", "/2015-03-31/functions", CREATE },
    { json, "sqs", "AmazonSQS.CreateQueue", "{\"QueueName\":\"q\"}" },
    { lambda, "POST", MAPPINGS,
      "{\"FunctionName\":\"f\",\"EventSourceArn\":\"" QUEUE "q\",\"Tags\":{\"a\":\"b\"},"
      "\"MetricsConfig\":{\"Metrics\":[\"EventCount\"]},"
      "\"FilterCriteria\":{\"Filters\":[{\"Pattern\":\"{\\\"body\\\":[\\\"x\\\"]}\"}]}}" },
    { lambda, "POST", "/2017-03-31/tags/" ARN "event-source-mapping:$ID", "{\"Tags\":{\"c\":\"d\"}}" },
    { lambda, "GET", "/2017-03-31/tags/" ARN "event-source-mapping:$ID", "" },
    { lambda, "PUT", MAPPINGS "/$ID", "{\"BatchSize\":2}" },
    { lambda, "GET", MAPPINGS "/$ID", "" },
    { NULL, NULL, NULL, NULL },
};

static const step sqs_steps[] = {
    { new_api, NULL, NULL, NULL },
    { json, "sqs", "AmazonSQS.CreateQueue", "{\"QueueName\":\"dead\"}" },
    { json, "sqs", "AmazonSQS.CreateQueue",
      "{\"QueueName\":\"q\",\"tags\":{\"a\":\"b\"},"
      "\"Attributes\":{\"RedrivePolicy\":\"{\\\"deadLetterTargetArn\\\":\\\"" QUEUE "dead\\\"}\"}}" },
    { json, "sqs", "AmazonSQS.CreateQueue", "{\"QueueName\":\"q\",\"Attributes\":{\"DelaySeconds\":\"0\"}}" },
    { json, "sqs", "AmazonSQS.SetQueueAttributes", "{\"QueueUrl\":\"" URL "q\",\"Attributes\":{\"Policy\":\"{}\"}}" },
    { json, "sqs", "AmazonSQS.GetQueueAttributes", "{\"QueueUrl\":\"" URL "q\",\"AttributeNames\":[\"All\"]}" },
    { json, "sqs", "AmazonSQS.ListQueueTags", "{\"QueueUrl\":\"" URL "q\"}" },
    { form, "sqs", "application/json",
      "Action=SendMessageBatch&QueueUrl=" URL "q&SendMessageBatchRequestEntry.1.Id=a&"
      "SendMessageBatchRequestEntry.1.MessageBody=m&"
      "SendMessageBatchRequestEntry.1.MessageAttribute.1.Name=n&"
      "SendMessageBatchRequestEntry.1.MessageAttribute.1.Value.DataType=String&"
      "SendMessageBatchRequestEntry.1.MessageAttribute.1.Value.StringValue=v" },
    { json, "sqs", "AmazonSQS.ReceiveMessage",
      "{\"QueueUrl\":\"" URL "q\",\"AttributeNames\":[\"All\"],\"MessageAttributeNames\":[\"All\"]}" },
    { json, "sqs", "AmazonSQS.StartMessageMoveTask", "{\"SourceArn\":\"" QUEUE "dead\"}" },
    { json, "sqs", "AmazonSQS.ListMessageMoveTasks", "{\"SourceArn\":\"" QUEUE "dead\"}" },
    { NULL, NULL, NULL, NULL },
};

static const step sns_steps[] = {
    { new_api, NULL, NULL, NULL },
    { json, "sqs", "AmazonSQS.CreateQueue", "{\"QueueName\":\"q\"}" },
    { form, "sns", "text/xml",
      "Action=CreateTopic&Name=t&Attributes.entry.1.key=DisplayName&Attributes.entry.1.value=d" },
    { form, "sns", "text/xml", "Action=CreateTopic&Name=t" },
    { form, "sns", "text/xml", "Action=SetTopicAttributes&TopicArn=" TOPIC "&AttributeName=Policy&AttributeValue=p" },
    { form, "sns", "text/xml", "Action=GetTopicAttributes&TopicArn=" TOPIC },
    { form, "sns", "text/xml", "Action=ListTopics" },
    { form, "sns", "text/xml",
      "Action=Subscribe&TopicArn=" TOPIC "&Protocol=sqs&Endpoint=" QUEUE "q&"
      "Attributes.entry.1.key=RawMessageDelivery&Attributes.entry.1.value=true" },
    { form, "sns", "text/xml", "Action=Subscribe&TopicArn=" TOPIC "&Protocol=sqs&Endpoint=" QUEUE "q" },
    { form, "sns", "text/xml",
      "Action=SetSubscriptionAttributes&SubscriptionArn=$ID&AttributeName=RedrivePolicy&"
      "AttributeValue={\"deadLetterTargetArn\":\"" QUEUE "q\"}" },
    { form, "sns", "text/xml", "Action=GetSubscriptionAttributes&SubscriptionArn=$ID" },
    { form, "sns", "text/xml", "Action=Publish&TopicArn=" TOPIC "&Message=m" },
    { json, "sqs", "AmazonSQS.ReceiveMessage", "{\"QueueUrl\":\"" URL "q\"}" },
    { form, "sns", "text/xml", "Action=ListSubscriptions" },
    { form, "sns", "text/xml", "Action=Unsubscribe&SubscriptionArn=$ID" },
    { form, "sns", "text/xml", "Action=ListSubscriptions" },
    { NULL, NULL, NULL, NULL },
};

static const step events_steps[] = {
    { new_api, NULL, NULL, NULL },
    { lambda, "POST", "/2015-03-31/functions", CREATE },
    { lambda, "POST", "/_lambdainvoke/triggers",
      "{\"Kind\":\"events\",\"Id\":\"r\",\"FunctionName\":\"f\",\"Options\":{\"ruleName\":\"r\","
      "\"pattern\":{\"source\":[\"shop\"]}}}" },
    { json, "events", "AWSEvents.PutEvents",
      "{\"Entries\":[{\"Source\":\"shop\",\"DetailType\":\"order\",\"Detail\":\"{}\"}]}" },
    { NULL, NULL, NULL, NULL },
};

static const step project_steps[] = {
    { new_api, NULL, NULL, NULL },
    { new_stack, NULL, NULL, NULL },
    { read_project, NULL, PROJECT "first.yaml", NULL },
    { apply_project, NULL, NULL, "{\"Worker\":{\"CC\":3}}" },
    { describe, NULL, NULL, NULL },
    { save_and_load, NULL, NULL, NULL },
    { lambda, "GET", "/2015-03-31/functions", "" },
    { read_project, NULL, PROJECT "second.yaml", NULL },
    { apply_project, NULL, NULL, NULL },
    { save_and_load, NULL, NULL, NULL },
    { lambda, "GET", "/2015-03-31/functions", "" },
    { lambda, "GET", MAPPINGS, "" },
    { NULL, NULL, NULL, NULL },
};

/* A body that is not understood as a list of records would be stored as one record. */
static const step streams_steps[] = {
    { new_api, NULL, NULL, NULL },
    { lambda, "PUT", "/_lambdainvoke/streams/s", "{\"ShardCount\":1}" },
    { lambda, "POST", "/_lambdainvoke/streams/s/records",
      "{\"Records\":[{\"PartitionKey\":\"a\",\"Data\":\"YQ==\"},{\"PartitionKey\":\"b\",\"Data\":\"Yg==\"}]}" },
    { lambda, "PUT", "/_lambdainvoke/logs/l", "{\"PartitionCount\":2}" },
    { lambda, "POST", "/_lambdainvoke/logs/l/records", "{\"Partition\":1,\"Value\":\"v\"}" },
    { NULL, NULL, NULL, NULL },
};

typedef struct scenario {
    const char *name;
    const step *steps;
    long stride; /* between two values of k in the short form */
} scenario;

static const scenario scenarios[] = {
    { "functions", functions_steps, 5 },
    { "annotations", annotations_steps, 3 },
    { "layers", layers_steps, 3 },
    { "mappings", mappings_steps, 3 },
    { "sqs", sqs_steps, 5 },
    { "sns", sns_steps, 5 },
    { "events", events_steps, 1 },
    { "streams", streams_steps, 1 },
    { "project", project_steps, 23 },
};

#endif

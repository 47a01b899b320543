/* aws.c - SQS, Kinesis and DynamoDB Streams for `make check-brokers`. Record i of a stream has the partition key
 * i % PARTITIONS (default: 4); change i of a table is that item i appears. */
#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <lambdainvoke/aws.h>

#include "brokers/aws.h"

enum { KEYS = 4, QUEUE_AT_ONCE = 10, STREAM_AT_ONCE = 500, TABLE_AT_ONCE = 25 };

static size_t keep(char *data, size_t size, size_t n, void *user)
{
    broker_reply *to = user;
    size_t room = sizeof to->data - 1 - to->len, len = size * n < room ? size * n : room;

    memcpy(to->data + to->len, data, len);
    to->len += len;
    to->data[to->len] = '\0';
    return size * n;
}

int broker_ask(const char *place, const char *service, const char *action, const char *body, broker_reply *answer)
{
    CURL *curl = curl_easy_init();
    struct curl_slist *headers = curl_slist_append(NULL, "Content-Type: application/x-amz-json-1.1");
    char line[200];
    long status = 0;

    snprintf(line, sizeof line, "X-Amz-Target: %s", action);
    headers = curl_slist_append(headers, line);
    snprintf(line, sizeof line, "aws:amz:us-east-1:%s", service);
    curl_easy_setopt(curl, CURLOPT_URL, getenv(place));
    curl_easy_setopt(curl, CURLOPT_AWS_SIGV4, line);
    curl_easy_setopt(curl, CURLOPT_USERPWD, "test:test");
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, keep);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, answer);
    answer->len = 0;
    curl_easy_perform(curl);
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    curl_slist_free_all(headers);
    curl_easy_cleanup(curl);
    return status != 200;
}

/* Returns 1 and prints the response if the request fails. */
static int call(const char *place, const char *service, const char *action, const char *body)
{
    broker_reply answer;

    if (broker_ask(place, service, action, body, &answer) == 0)
        return 0;
    fprintf(stderr, "%s failed: %.*s\n", action, (int)answer.len, answer.data);
    return 1;
}

static int connect_to(li_engine *engine, const char *service, const char *place, li_error *err)
{
    li_endpoint e = { .size = sizeof e };
    char target[40];

    snprintf(target, sizeof target, "arn:aws:%s:", service);
    e.service = li_z(service);
    e.target = li_z(target);
    e.uri = li_z(getenv(place));
    return li_engine_connect(engine, li_part_aws(), &e, 1, err) != LI_OK;
}

/* ---- SQS */

#define DEAD_LETTER_QUEUE "arn:aws:sqs:us-east-1:000000000000:dead"

const char *broker_queue = "orders";

/* A message goes to the queue "dead" after DELIVERIES receives. */
static int create_queues(void)
{
    char body[500];

    snprintf(body, sizeof body,
             "{\"QueueName\":\"%s\",\"Attributes\":{\"VisibilityTimeout\":\"%d\",\"RedrivePolicy\":"
             "\"{\\\"deadLetterTargetArn\\\":\\\"" DEAD_LETTER_QUEUE "\\\",\\\"maxReceiveCount\\\":%d}\"}}",
             broker_queue, broker_setting("VISIBILITY_S", 30), broker_setting("DELIVERIES", 3));
    return call("SQS_ENDPOINT", "sqs", "AmazonSQS.CreateQueue", "{\"QueueName\":\"dead\"}") ||
           call("SQS_ENDPOINT", "sqs", "AmazonSQS.CreateQueue", body);
}

static int send_messages(int first, int end)
{
    char body[2000];
    int i, at = 0;
    int failed = first == 0 && create_queues();

    for (i = first; i < end && !failed; i++) {
        if ((i - first) % QUEUE_AT_ONCE == 0)
            at = snprintf(body, sizeof body, "{\"QueueUrl\":\"%s/000000000000/%s\",\"Entries\":[",
                          getenv("SQS_ENDPOINT"), broker_queue);
        at += snprintf(body + at, sizeof body - (size_t)at, "%s{\"Id\":\"%d\",\"MessageBody\":\"%06d\"}",
                       (i - first) % QUEUE_AT_ONCE ? "," : "", i, i);
        if ((i - first) % QUEUE_AT_ONCE == QUEUE_AT_ONCE - 1 || i == end - 1) {
            snprintf(body + at, sizeof body - (size_t)at, "]}");
            failed = call("SQS_ENDPOINT", "sqs", "AmazonSQS.SendMessageBatch", body);
        }
    }
    return failed;
}

static int connect_queue(li_engine *engine, li_error *err)
{
    return connect_to(engine, "sqs", "SQS_ENDPOINT", err);
}

static int map_queue(li_mapping_spec *spec, li_error *err)
{
    static char arn[100];

    (void)err;
    snprintf(arn, sizeof arn, "arn:aws:sqs:us-east-1:000000000000:%s", broker_queue);
    spec->source_arn = li_z(arn);
    spec->window_ms = 1000;
    return 0;
}

static int map_dead_letters(li_mapping_spec *spec, li_error *err)
{
    (void)err;
    spec->source_arn = li_z(DEAD_LETTER_QUEUE);
    return 0;
}

static const li_part *locate_queue(char *where, size_t size)
{
    snprintf(where, size, "%s", getenv("SQS_ENDPOINT"));
    return li_part_aws();
}

/* ---- Kinesis */

static void write_base64(char out[9], const char *text)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    int i, k;

    for (i = 0; i < 2; i++) {
        unsigned bits = (unsigned)(text[3 * i] << 16 | text[3 * i + 1] << 8 | text[3 * i + 2]);

        for (k = 0; k < 4; k++)
            out[4 * i + k] = digits[bits >> (18 - 6 * k) & 63];
    }
    out[8] = '\0';
}

static int create_stream(void)
{
    broker_reply answer;
    int i;

    if (call("KINESIS_ENDPOINT", "kinesis", "Kinesis_20131202.CreateStream",
             "{\"StreamName\":\"orders\",\"ShardCount\":4}") != 0)
        return 1;
    for (i = 0; i < 1000; i++) {
        if (broker_ask("KINESIS_ENDPOINT", "kinesis", "Kinesis_20131202.DescribeStreamSummary",
                       "{\"StreamName\":\"orders\"}", &answer) == 0 &&
            strstr(answer.data, "\"ACTIVE\""))
            return 0;
    }
    return 1;
}

static int send_stream(int first, int end)
{
    char *body = malloc(STREAM_AT_ONCE * 60 + 100), text[16], data[9];
    int i, at = 0, failed = first == 0 && create_stream() != 0;

    for (i = first; i < end && !failed; i++) {
        if ((i - first) % STREAM_AT_ONCE == 0)
            at = sprintf(body, "{\"StreamName\":\"orders\",\"Records\":[");
        sprintf(text, "%06d", i);
        write_base64(data, text);
        at += sprintf(body + at, "%s{\"PartitionKey\":\"%d\",\"Data\":\"%s\"}", (i - first) % STREAM_AT_ONCE ? "," : "",
                      i % broker_setting("PARTITIONS", KEYS), data);
        if ((i - first) % STREAM_AT_ONCE == STREAM_AT_ONCE - 1 || i == end - 1) {
            strcpy(body + at, "]}");
            failed = call("KINESIS_ENDPOINT", "kinesis", "Kinesis_20131202.PutRecords", body);
        }
    }
    free(body);
    return failed;
}

static int connect_stream(li_engine *engine, li_error *err)
{
    return connect_to(engine, "kinesis", "KINESIS_ENDPOINT", err);
}

static int map_stream(li_mapping_spec *spec, li_error *err)
{
    (void)err;
    spec->source_arn = li_z("arn:aws:kinesis:us-east-1:000000000000:stream/orders");
    spec->position = LI_POSITION_TRIM_HORIZON;
    spec->window_ms = 0;
    spec->parallel = (uint32_t)broker_setting("PARALLELIZATION", 1);
    return 0;
}

/* ---- DynamoDB Streams */

#define DYNAMODB "DynamoDB_20120810."

static int send_changes(int first, int end)
{
    char body[TABLE_AT_ONCE * 80 + 100];
    int i,
        at = 0,
        failed =
            first == 0 &&
            call(
                "DYNAMODB_ENDPOINT", "dynamodb", DYNAMODB "CreateTable",
                "{\"TableName\":\"orders\",\"BillingMode\":\"PAY_PER_REQUEST\",\"KeySchema\":[{\"AttributeName\":\"id\","
                "\"KeyType\":\"HASH\"}],\"AttributeDefinitions\":[{\"AttributeName\":\"id\",\"AttributeType\":\"S\"}],"
                "\"StreamSpecification\":{\"StreamEnabled\":true,\"StreamViewType\":\"KEYS_ONLY\"}}");

    for (i = first; i < end && !failed; i++) {
        if ((i - first) % TABLE_AT_ONCE == 0)
            at = sprintf(body, "{\"RequestItems\":{\"orders\":[");
        at += sprintf(body + at, "%s{\"PutRequest\":{\"Item\":{\"id\":{\"S\":\"%06d\"}}}}",
                      (i - first) % TABLE_AT_ONCE ? "," : "", i);
        if ((i - first) % TABLE_AT_ONCE == TABLE_AT_ONCE - 1 || i == end - 1) {
            strcpy(body + at, "]}}");
            failed = call("DYNAMODB_ENDPOINT", "dynamodb", DYNAMODB "BatchWriteItem", body);
        }
    }
    return failed;
}

static int connect_table(li_engine *engine, li_error *err)
{
    return connect_to(engine, "dynamodb", "DYNAMODB_ENDPOINT", err);
}

/* The stream's ARN has the time when it was made. */
static int map_table(li_mapping_spec *spec, li_error *err)
{
    static const char name[] = "\"LatestStreamArn\"";
    static broker_reply answer;
    char *arn;

    (void)err;
    if (broker_ask("DYNAMODB_ENDPOINT", "dynamodb", DYNAMODB "DescribeTable", "{\"TableName\":\"orders\"}", &answer) !=
            0 ||
        !(arn = strstr(answer.data, name)) || !(arn = strchr(arn + sizeof name, '"')))
        return 1;
    arn[1 + strcspn(arn + 1, "\"")] = '\0';
    spec->source_arn = li_z(arn + 1);
    spec->position = LI_POSITION_TRIM_HORIZON;
    spec->window_ms = 0;
    return 0;
}

const broker_kind broker_sqs = { .name = "sqs",
                                 .member = "body",
                                 .identifier = "messageId",
                                 .send = send_messages,
                                 .source = map_queue,
                                 .dead_letters = map_dead_letters,
                                 .locate = locate_queue,
                                 .connect = connect_queue };
const broker_kind broker_kinesis = { .name = "kinesis",
                                     .member = "data",
                                     .is_base64 = 1,
                                     .identifier = "sequenceNumber",
                                     .on_failure = "ledger:",
                                     .send = send_stream,
                                     .source = map_stream,
                                     .connect = connect_stream };
const broker_kind broker_dynamodb = { .name = "dynamodb",
                                      .member = "S",
                                      .identifier = "SequenceNumber",
                                      .on_failure = "ledger:",
                                      .send = send_changes,
                                      .source = map_table,
                                      .connect = connect_table };

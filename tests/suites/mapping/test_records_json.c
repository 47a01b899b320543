/* test_records_json.c - the functions of batch.h on events that arrive as JSON. In this file's texts, ' stands for ". */
#include <lambdainvoke/sample.h>

#include "support/fixture.h"

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

#define SQS(id, group) "{'eventSource':'aws:sqs','eventSourceARN':'a:q','messageId':'" id "','attributes':{'MessageGroupId':'" group "'}}"
#define FIFO(id, group) "{'eventSource':'aws:sqs','eventSourceARN':'a:q.fifo','messageId':'" id "','attributes':{'MessageGroupId':'" group "'}}"
#define KINESIS(id) "{'eventSource':'aws:kinesis','eventID':'s:" id "','kinesis':{'sequenceNumber':'" id "','partitionKey':'" id "'}}"
#define DYNAMODB(id) "{'eventSource':'aws:dynamodb','dynamodb':{'SequenceNumber':'" id "'}}"
#define FAILURES(list) "{'batchItemFailures':[" list "]}"
#define ITEM(id) "{'itemIdentifier':'" id "'}"

static const char three_messages[] = "{'Records':[" SQS("1", "a") "," SQS("2", "a") "," SQS("3", "a") "]}";
static const char fifo_messages[] =
    "{'Records':[" FIFO("1", "a") "," FIFO("2", "a") "," FIFO("3", "b") "," FIFO("4", "a") "]}";

static world w;
static li_record_handler on_record;
static char seen[4000], response[4000];
static size_t n_batch_samples;

#define SEE(...) snprintf(seen + strlen(seen), sizeof seen - strlen(seen), __VA_ARGS__)

static char *replace(char *text, char from, char to)
{
    for (char *at = text; (at = strchr(at, from)) != NULL; at++)
        *at = to;
    return text;
}

static int32_t each(li_invocation *invocation, void *environment, void *user)
{
    (void)environment;
    return li_batch_each(invocation, on_record, user);
}

static const char *call_with_json(const char *function, const char *event, size_t len)
{
    li_invoke_result result = LI_INVOKE_RESULT_INIT;

    seen[0] = '\0';
    ck_assert_int_eq(li_invoke(w.engine, function, LI_Z, event, len, NULL, &result, NULL), LI_OK);
    snprintf(response, sizeof response, "%.*s", (int)result.payload_len, result.payload);
    ck_assert_int_eq(result.function_error != LI_FUNCTION_ERROR_NONE, strstr(response, "errorType") != NULL);
    li_invoke_result_fini(&result);
    replace(seen, '"', '\'');
    return replace(response, '"', '\'');
}

static const char *call(const char *function, const char *event)
{
    char json[4000];

    snprintf(json, sizeof json, "%s", event);
    return call_with_json(function, replace(json, '\'', '"'), LI_Z);
}

static const char *shown(li_slice text)
{
    return text.ptr ? text.ptr : "-";
}

static int32_t describe(li_invocation *invocation, const li_batch_record *r, void *user)
{
    (void)invocation, (void)user;
    SEE("%s|%s|%s|%s|%s|%llu|%u", shown(r->value), shown(r->key), shown(r->id), shown(r->partition), shown(r->position),
        (unsigned long long)r->time_ms, r->attempt);
    for (size_t i = 0; i < r->n_headers; i++) {
        SEE(" %s:%s=%s", r->headers[i].name.ptr, r->headers[i].type.ptr, shown(r->headers[i].value));
        ck_assert(li_batch_header(r, r->headers[i].name.ptr) >= &r->headers[i]);
    }
    ck_assert_ptr_null(li_batch_header(r, "missing"));
    return LI_DONE;
}

static void set_up(void)
{
    world_new(&w);
    add_function(w.engine, "each", each, NULL);
    on_record = describe;
}

static void tear_down(void)
{
    world_free(&w);
}

START_TEST(test_each_source_fills_in_its_members)
{
    static const char *const cases[][2] = {
        { "{'Records':[{'eventSource':'aws:sqs','eventSourceARN':'arn:aws:sqs:r:1:q','messageId':'m',"
          "'body':'a\\'b','attributes':{'ApproximateReceiveCount':'3','SentTimestamp':'17',"
          "'MessageGroupId':'g'},'messageAttributes':{'s':{'dataType':'Number','stringValue':'5'},"
          "'b':{'dataType':'Binary.png','binaryValue':'aGk='}}}]}",
          "a'b|-|m|q|-|17|3 s:Number=5 b:Binary.png=hi" },
        { "{'Records':[{'eventSource':'aws:sqs','eventSourceARN':'arn:aws:sqs:r:1:q.fifo',"
          "'attributes':{'MessageGroupId':'g','SequenceNumber':'8'}}]}",
          "-|g|-|q.fifo|8|0|1" },
        { "{'Records':[{'eventSource':'aws:kinesis','eventID':'shardId-1:49','kinesis':{'data':'aGk\\/',"
          "'partitionKey':'k','sequenceNumber':'49','approximateArrivalTimestamp':1.5450846509876E9}}]}",
          "hi?|k|49|shardId-1|49|1545084650987|1" },
        { "{'Records':[{'eventSource':'aws:dynamodb','dynamodb':{'Keys':{},'SequenceNumber':'7',"
          "'ApproximateCreationDateTime':12}}]}",
          "{'Keys':{},'SequenceNumber':'7','ApproximateCreationDateTime':12}|{}|7|-|7|12000|1" },
        { "{'eventSource':'aws:kafka','records':{'t-0':[{'offset':4,'timestamp':-1,'key':'','value':null,"
          "'headers':[{'h':[-61,169]},{'h':[]}]}]}}",
          "-||4|t-0|4|0|1 h:Binary=é h:Binary=" },
        { "{'eventSource':'aws:rmq','rmqMessagesByQueue':{'q::/':[{'data':'aGk=',"
          "'basicProperties':{'messageId':'m','timestamp':'Jan 2, 1970, 12:00:01 PM',"
          "'headers':{'s':{'bytes':[97]},'n':1.5,'t':{'x':true},'v':null}}}]}}",
          "hi|-|m|q|-|129601000|1 s:String=a n:Number=1.5 t:String={'x':true} v:String=-" },
        { "{'eventSource':'aws:mq','messages':[{'messageID':'m','data':'','timestamp':9,"
          "'destination':{'physicalName':'q'},'properties':{'p':'1'}}]}",
          "|-|m|q|-|9|1 p:String=1" },
        { "{'eventSource':'aws:docdb','events':[{'event':{'_id':{'_data':'82'},"
          "'clusterTime':{'$timestamp':{'t':3}}}}]}",
          "{'_id':{'_data':'82'},'clusterTime':{'$timestamp':{'t':3}}}|-|82|-|82|3000|1" },
    };

    for (size_t i = 0; i < COUNT(cases); i++) {
        check_lacks(call("each", cases[i][0]), "errorType");
        ck_assert_str_eq(seen, cases[i][1]);
    }
}
END_TEST

START_TEST(test_an_unreadable_event_fails_with_the_reason_before_any_record_runs)
{
    static const char *const cases[][2] = {
        { "7", "its eventSource must be aws:sqs" },
        { "{'Records':[{'eventSource':'aws:s3'}]}", "the event is not a batch" },
        { "{'Records':[" SQS("1", "a") ",{'body':5}]}",
          "body must be a string (the record at index 1 of an event of aws:sqs)" },
        { "{'Records':[" SQS("1", "a") ",5]}", "each record must be an object" },
        { "{'Records':[" SQS("1", "a") "," KINESIS("2") "]}", "eventSource must be the same in all records" },
        { "{'Records':[{'eventSource':'aws:kinesis'}]}", "kinesis must be an object" },
        { "{'eventSource':'aws:kafka','records':[]}", "an event of aws:kafka must have the object" },
        { "{'eventSource':'aws:kafka','records':{'t-0':1}}", "records must be an object of arrays" },
        { "{'eventSource':'aws:kafka','records':{'t-0':[{'value':'a b'}]}}", "value must be base64" },
        { "{'eventSource':'aws:kafka','records':{'t-0':[{'timestamp':'x'}]}}", "timestamp must be a whole number" },
        { "{'eventSource':'aws:kafka','records':{'t-0':[{'headers':[{'h':[256]}]}]}}", "headers must be an array" },
    };

    for (size_t i = 0; i < COUNT(cases); i++) {
        check_contains(call("each", cases[i][0]), cases[i][1]);
        ck_assert_str_eq(seen, "");
    }
}
END_TEST

static void try_sample(void *user, const char *event, size_t len)
{
    const li_sample_info *info = user;
    int is_batch;
    char name[100];

    snprintf(name, sizeof name, " %.*s ", (int)info->kind.len, info->kind.len ? info->kind.ptr : "");
    is_batch = strstr(" sqs kinesis dynamodb msk kafka mq documentdb ", name) != NULL;
    call_with_json("each", event, len);
    if (!is_batch) {
        ck_assert_msg(strstr(response, "the event is not a batch"), "%s %s: %s", name, info->event.ptr, response);
        return;
    }
    n_batch_samples++;
    ck_assert_msg(seen[0] && seen[0] != '-', "%s %s: %s", name, info->event.ptr, response);
    check_lacks(seen, "|0|");
}

static void make_sample(void *user, const li_sample_info *info)
{
    li_sample_info copy = *info;

    (void)user;
    ck_assert_int_eq(li_event_sample(NULL, info->service.ptr, info->service.len, info->event.ptr, info->event.len, NULL,
                                     0, try_sample, &copy, NULL),
                     LI_OK);
}

START_TEST(test_all_sample_batches_have_values_and_times_and_other_samples_are_refused)
{
    li_event_sample_each(make_sample, NULL);
    ck_assert_uint_ge(n_batch_samples, 8);
}
END_TEST

static int32_t fail_second(li_invocation *invocation, const li_batch_record *r, void *user)
{
    (void)user;
    SEE("%u", r->index + 1);
    return r->index == 1 ? li_batch_fail(invocation, r, "bad") : LI_DONE;
}

/* For a FIFO queue, this is Powertools' rule with skip_group_on_error. */
START_TEST(test_a_failure_holds_back_what_its_source_keeps_in_order)
{
    static const char whole[] = "{'errorType':'RecordFailed','errorMessage':'bad'";
    static const char *const cases[][3] = {
        { "{'Records':[]}", "", FAILURES("") },
        { three_messages, "123", FAILURES(ITEM("2")) },
        { fifo_messages, "123", FAILURES(ITEM("2") "," ITEM("4")) },
        { "{'Records':[" KINESIS("1") "," KINESIS("2") "," KINESIS("3") "]}", "12", FAILURES(ITEM("2") "," ITEM("3")) },
        { "{'Records':[" DYNAMODB("1") "," DYNAMODB("2") "," DYNAMODB("3") "]}", "12",
          FAILURES(ITEM("2") "," ITEM("3")) },
        { "{'eventSource':'aws:kafka','records':{'t-0':[{'offset':1},{'offset':2},{'offset':3}],'t-1':[{'offset':2}]}}",
          "124",
          FAILURES(
              "{'itemIdentifier':{'partition':'t-0','offset':2}},{'itemIdentifier':{'partition':'t-0','offset':3}}") },
        { "{'eventSource':'aws:rmq','rmqMessagesByQueue':{'q::/':[{},{},{}]}}", "12", whole },
        { "{'eventSource':'aws:mq','messages':[{},{'messageID':'2'},{}]}", "12", whole },
        { "{'eventSource':'aws:docdb','events':[{'event':{}},{'event':{}},{'event':{}}]}", "12", whole },
        { "{'Records':[" SQS("1", "a") "," SQS("", "a") "]}", "12", whole },
    };

    on_record = fail_second;
    for (size_t i = 0; i < COUNT(cases); i++) {
        check_contains(call("each", cases[i][0]), cases[i][2]);
        ck_assert_str_eq(seen, cases[i][1]);
    }
}
END_TEST

static int32_t misbehave(li_invocation *invocation, void *environment, void *user)
{
    const char *name = li_invocation_get_function_name(invocation);

    (void)environment, (void)user;
    if (strcmp(name, "early") == 0) {
        li_batch_next(invocation);
    } else if (strcmp(name, "unread") == 0) {
        li_batch_peek(invocation, 2);
        li_batch_fail(invocation, li_batch_get(invocation, 0), NULL);
    } else if (strcmp(name, "twice") == 0 || strcmp(name, "bulk") == 0) {
        for (size_t i = 0; li_batch_get(invocation, i); i++)
            continue;
        if (strcmp(name, "twice") == 0)
            li_batch_get(invocation, 0);
        li_batch_fail(invocation, li_batch_get(invocation, 2), NULL);
    } else if (strcmp(name, "backwards") == 0) {
        li_batch_fail(invocation, li_batch_get(invocation, 3), NULL);
        li_batch_get(invocation, 2);
        li_batch_fail(invocation, li_batch_get(invocation, 0), NULL);
    } else if (strcmp(name, "unknown") == 0) {
        li_batch_fail(invocation, li_batch_get(invocation, 4), "no such record");
    } else {
        li_invocation_fail(invocation, "Boom", NULL);
    }
    return li_batch_respond(invocation);
}

START_TEST(test_an_unusual_handler_acknowledges_no_record_by_accident)
{
    static const char *const cases[][2] = {
        { "early", FAILURES(ITEM("2") "," ITEM("3") "," ITEM("4")) },
        { "unread", FAILURES(ITEM("1") "," ITEM("2") "," ITEM("3") "," ITEM("4")) },
        { "twice", FAILURES(ITEM("2") "," ITEM("3") "," ITEM("4")) },
        { "bulk", FAILURES(ITEM("3")) },
        { "backwards", FAILURES(ITEM("1") "," ITEM("2") "," ITEM("4")) },
        { "unknown", "no such record" },
        { "failed", "Boom" },
    };

    for (size_t i = 0; i < COUNT(cases); i++) {
        add_function(w.engine, cases[i][0], misbehave, NULL);
        check_contains(call(cases[i][0], fifo_messages), cases[i][1]);
    }
    on_record = NULL;
    check_contains(call("each", fifo_messages), "must not be NULL");
}
END_TEST

Suite *suite_records_json(void);
Suite *suite_records_json(void)
{
    const TTest *const tests[] = {
        test_each_source_fills_in_its_members,
        test_an_unreadable_event_fails_with_the_reason_before_any_record_runs,
        test_all_sample_batches_have_values_and_times_and_other_samples_are_refused,
        test_a_failure_holds_back_what_its_source_keeps_in_order,
        test_an_unusual_handler_acknowledges_no_record_by_accident,
    };

    return suite_of("records_json", set_up, tear_down, tests, COUNT(tests));
}

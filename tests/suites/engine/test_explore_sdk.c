/* test_explore_sdk.c - the messages of li_private_explore_sdk, also damaged ones. The packages' tests try its faults with
 * real SDKs and emulators. */
#include "base/private.h"
#include "support/fixture.h"

enum { REPLY_SIZE = 4096, ENTRY_ERROR = LI_EXPLORE_ENTRY_ERROR, STALE_READ = 1 << 13 };

static world sdk_world;
static char reply[REPLY_SIZE];

static li_status keep_reply(void *self, const char *data, size_t len)
{
    (void)self;
    ck_assert_uint_lt(len, sizeof reply);
    memcpy(reply, data, len);
    reply[len] = '\0';
    return LI_OK;
}

/* In the message, ' stands for a quote, and ` for a quote inside a body. */
static li_status pass(const char *message)
{
    const li_writer writer = { keep_reply, NULL };
    char text[REPLY_SIZE];
    size_t n = 0;

    for (; *message; message++) {
        ck_assert_uint_lt(n + 2, sizeof text);
        if (*message == '`')
            text[n++] = '\\';
        text[n++] = strchr("'`", *message) ? '"' : *message;
    }
    text[n] = '\0';
    return li_private_explore_sdk(sdk_world.engine, NULL, text, &writer);
}

static void check_reply(const char *part)
{
    char text[REPLY_SIZE];
    const char *at;
    size_t n = 0;

    for (at = reply; *at; at++) {
        if (at[0] == '\\' && at[1] == '"') {
            text[n++] = '`';
            at++;
        } else {
            text[n++] = *at == '"' ? '\'' : *at;
        }
    }
    text[n] = '\0';
    check_contains(text, part);
}

static li_status send_call(const char *service, const char *operation, const char *body, int fault)
{
    char message[REPLY_SIZE];

    snprintf(message, sizeof message,
             "{'Send':{'Service':'%s','Operation':'%s','Headers':{'a':'b'},'Body':'%s'},'Fault':%d}", service,
             operation, body, fault);
    return pass(message);
}

static li_status respond(int status, const char *body)
{
    const char *number = strstr(reply, "\"Exchange\":");
    char message[REPLY_SIZE];

    ck_assert_msg(number, "%s", reply);
    snprintf(message, sizeof message,
             "{'Exchange':%ld,'Response':{'Status':%d,'Headers':{'x-amz-crc32':'1'},'Body':'%s'}}",
             strtol(strchr(number, ':') + 1, NULL, 10), status, body);
    return pass(message);
}

static void set_up_world(void)
{
    world_new(&sdk_world);
}

static void free_world(void)
{
    world_free(&sdk_world);
}

static const struct {
    const char *service, *operation, *body, *rest, *response, *amended;
} batches[] = {
    { "dynamodb", "BatchWriteItem", "{`RequestItems`:{`a`:[1],`b`:[2],`c`:[]}}", "{`RequestItems`:{`a`:[1],`c`:[]}}",
      "{`UnprocessedItems`:{`a`:[1]}}", "{`UnprocessedItems`:{`a`:[1],`b`:[2]}}" },
    { "dynamodb", "BatchGetItem", "{`RequestItems`:{`a`:{`Keys`:[1,2],`ConsistentRead`:true}}}",
      "{`RequestItems`:{`a`:{`ConsistentRead`:true,`Keys`:[1]}}}", "{`Responses`:{`a`:[7]}}",
      "{`Responses`:{`a`:[7]},`UnprocessedKeys`:{`a`:{`ConsistentRead`:true,`Keys`:[2]}}}" },
    { "events", "PutEvents", "{`Entries`:[1.10,2],`E`:3}", "{`E`:3,`Entries`:[1.10]}",
      "{`FailedEntryCount`:1,`Entries`:[9]}",
      "{`FailedEntryCount`:2,`Entries`:[9,{`ErrorCode`:`ThrottlingException`," },
    { "sqs", "SendMessageBatch", "{`Entries`:[{`Id`:`a`},{`Id`:`b`}]}", "{`Entries`:[{`Id`:`a`}]}",
      "{`Successful`:[1]}", "`Id`:`b`}]}" },
    { "sns", "PublishBatch", "T=t&PublishBatchRequestEntries.member.1.Id=a&PublishBatchRequestEntries.member.2.Id=b",
      "'T=t&PublishBatchRequestEntries.member.1.Id=a'", "<R><Successful>s</Successful><Failed/></R>",
      "<Successful>s</Successful><Failed><member><Id>b</Id><Code>Throttling" },
    { "sqs", "SendMessageBatch", "SendMessageBatchRequestEntry.1.Id=a&SendMessageBatchRequestEntry.2.Id=b&Q=q",
      "'SendMessageBatchRequestEntry.1.Id=a&Q=q'", "<SendMessageBatchResult><E/></SendMessageBatchResult>",
      "<SendMessageBatchResult><E/><BatchResultErrorEntry><Id>b</Id><Code>RequestThrottled" },
    { "sqs", "DeleteMessageBatch", "DeleteMessageBatchRequestEntry.1.Id=a&DeleteMessageBatchRequestEntry.2.Id=b",
      "'DeleteMessageBatchRequestEntry.1.Id=a'", "<DeleteMessageBatchResult><E/></DeleteMessageBatchResult>",
      "<DeleteMessageBatchResponse><DeleteMessageBatchResult><E/><BatchResultErrorEntry><Id>b</Id>" },
    { "s3", "DeleteObjects", "<Delete><Object><Key>a</Key></Object><Object><Key>b</Key></Object></Delete>",
      "'<Delete><Object><Key>a</Key></Object></Delete>'", "<DeleteResult a=1><Deleted/></DeleteResult>",
      "<DeleteResult><Deleted/><Error><Key>b</Key><Code>InternalError" },
};
enum { N_BATCHES = sizeof batches / sizeof batches[0] };

START_TEST(test_a_batch_loses_its_last_entry)
{
    ck_assert_int_eq(send_call(batches[_i].service, batches[_i].operation, batches[_i].body, ENTRY_ERROR), LI_OK);
    check_reply(batches[_i].rest);
    ck_assert_int_eq(respond(200, batches[_i].response), LI_OK);
    check_reply(batches[_i].amended);
    ck_assert_ptr_null(strstr(reply, "crc32"));
}
END_TEST

START_TEST(test_a_truncated_request_or_response_is_harmless)
{
    char body[256], response[256];
    size_t n;

    for (n = 0; n <= strlen(batches[_i].body); n++) {
        snprintf(body, sizeof body, "%.*s", (int)n, batches[_i].body);
        snprintf(response, sizeof response, "%.*s", (int)n, batches[_i].response);
        ck_assert_int_eq(send_call(batches[_i].service, batches[_i].operation, body, ENTRY_ERROR), LI_OK);
        ck_assert_int_eq(send_call(batches[_i].service, batches[_i].operation, batches[_i].body, ENTRY_ERROR), LI_OK);
        ck_assert_int_eq(respond(200, response), LI_OK);
        check_reply("{'Response':{'Status':200,");
    }
}
END_TEST

START_TEST(test_a_token_gets_its_first_response_for_ten_minutes)
{
    static const char body[] = "{`ClientRequestToken`:`t`}";

    send_call("dynamodb", "TransactWriteItems", body, 0);
    respond(400, "refused");
    send_call("dynamodb", "TransactWriteItems", body, 0);
    respond(200, "first");
    ck_assert_str_eq(reply, "{}");
    advance_s(&sdk_world, 600);
    send_call("dynamodb", "TransactWriteItems", body, 0);
    check_reply("'Body':'first'");
    advance_s(&sdk_world, 1);
    send_call("dynamodb", "TransactWriteItems", body, 0);
    respond(200, "second");
    send_call("lambda", "Invoke", body, 0); /* the payload is the user's */
    ck_assert_str_eq(reply, "{}");
}
END_TEST

START_TEST(test_a_stale_read_puts_the_old_item_back_and_restores_the_new_one)
{
    li_explore_options options = LI_EXPLORE_OPTIONS_INIT;
    li_explorer *explorer;

    options.token = "9t-0000";
    ck_assert_int_eq(li_explorer_new(&options, &explorer, NULL), LI_OK);
    li_explorer_next(explorer);
    ck_assert_int_eq(li_explorer_attach(explorer, sdk_world.engine, NULL), LI_OK);
    send_call("dynamodb", "PutItem", "{`TableName`:`t`,`Item`:{`n`:{`N`:`1`},`id`:{`S`:`a`}}}", 0);
    check_reply("'IsOwn':true,'Request':{'Operation':'DescribeTable'");
    respond(200, "{`Table`:{`KeySchema`:[{`AttributeName`:`id`}]}}");
    check_reply("{`TableName`:`t`,`ConsistentRead`:true,`Key`:{`id`:{`S`:`a`}}}");
    respond(200, "{}");
    check_reply("'IsOwn':false,'Request':{}");
    respond(200, "{}");
    respond(200, "{`Item`:{`new`:1}}");
    ck_assert_str_eq(reply, "{}");
    send_call("dynamodb", "Scan", "{`TableName`:`arn:aws:dynamodb:::table/t`}", STALE_READ);
    respond(200, "{`Count`:1}");
    respond(200, "{`Item`:{`new`:1}}");
    check_reply("'Operation':'DeleteItem'");
    respond(200, "{}");
    check_reply("'Operation':'Scan'");
    respond(200, "{`Count`:0}");
    check_reply("{`TableName`:`t`,`Item`:{`new`:1}}");
    respond(200, "{}");
    check_reply("'Body':'{`Count`:0}'");
    li_explorer_free(explorer);
}
END_TEST

START_TEST(test_a_wrong_message_is_refused)
{
    ck_assert_int_eq(pass("{'Send':"), LI_E_INVALID);
    ck_assert_int_eq(pass("{'Exchange':7,'Response':{}}"), LI_E_INVALID);
    ck_assert_int_eq(pass("{'Announce':{}}"), LI_OK);
    check_reply("{'Fault':0}");
}
END_TEST

Suite *suite_explore_sdk(void)
{
    Suite *suite = suite_create("explore_sdk");
    TCase *t = tcase_create("explore_sdk");

    tcase_add_checked_fixture(t, set_up_world, free_world);
    tcase_add_loop_test(t, test_a_batch_loses_its_last_entry, 0, N_BATCHES);
    tcase_add_loop_test(t, test_a_truncated_request_or_response_is_harmless, 0, N_BATCHES);
    tcase_add_test(t, test_a_token_gets_its_first_response_for_ten_minutes);
    tcase_add_test(t, test_a_stale_read_puts_the_old_item_back_and_restores_the_new_one);
    tcase_add_test(t, test_a_wrong_message_is_refused);
    suite_add_tcase(suite, t);
    return suite;
}

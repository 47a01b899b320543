/* operation.c - finds the IAM actions and resources that the request of an SDK needs. Most operations have an action of
 * their own name and one resource, as aws_operations.c lists them. This file has the others, which follow the Service
 * Authorization Reference and the API reference of each service. */
#include <stdio.h>

#include "api/permission/permission.h"
#include "base/format/names.h"
#include "base/os.h"

enum { NAME_SIZE_MAX = 1024 };

/* For an action that is checked alone. The bodies of the others have the application's own data. */
static int passes_role(const lii_sdk_call *call, li_slice action)
{
    static const char always[] = "ecs:RunTask ecs:StartTask scheduler:CreateSchedule scheduler:UpdateSchedule";
    static const char member[] = "RoleArn\":";
    li_slice body = call->aws.request->given.body;

    if (lii_word_place(always, ' ', action) >= 0)
        return 1;
    return body.len > 0 && lii_memmem(body.ptr, body.len, member, strlen(member)) != NULL;
}

void lii_call_need(lii_sdk_call *call, const char *actions, const char *arn, const char *other)
{
    lii_need need = { .actions = lii_slice(actions, LI_Z),
                      .resources = { lii_slice(arn, LI_Z), lii_slice(other, LI_Z) },
                      .event_source = call->event_source,
                      .detail_type = call->detail_type };

    if (!arn[0] && passes_role(call, need.actions))
        call->doubt = LII_DOUBT_PASSED_ROLE;
    call->take(call, &need);
}

/* ---- from the value of a member to an ARN */

/* An ARN stays as it is. */
static void write_arn(const lii_sdk_call *call, const char *type, const char *name, char arn[LII_NEED_ARN])
{
    if (lii_looks_like_arn(name, LI_Z))
        snprintf(arn, LII_NEED_ARN, "%s", name);
    else
        snprintf(arn, LII_NEED_ARN, "arn:aws:%s:%s:%s:%s%s", call->aws.service, call->roles->region,
                 call->roles->account, type, name);
}

static int is_declared(const lii_sdk_call *call, const char *arn, size_t len)
{
    return lii_entity_find(call->roles, lii_piece(arn, len)) != NULL;
}

/* On AWS, a secret's ARN ends in a hyphen and six random characters. Ref gives none here, but an emulator does. */
static void need_secret(lii_sdk_call *call, const char *action, const char *name)
{
    static const char suffix[] = "-AbCdEf";
    char arn[LII_NEED_ARN], whole[LII_NEED_ARN + sizeof suffix];
    int has_suffix;
    size_t len;

    write_arn(call, "secret:", name, arn);
    len = strlen(arn);
    has_suffix = lii_looks_like_arn(name, LI_Z) && len > strlen(suffix) && arn[len - strlen(suffix)] == '-';
    if (has_suffix && !is_declared(call, arn, len)) {
        arn[len - strlen(suffix)] = '\0';
        lii_call_need(call, action, arn, name);
        return;
    }
    snprintf(whole, sizeof whole, "%s%s", arn, suffix);
    lii_call_need(call, action, arn, whole);
}

/* A name may end in a version or a label. A path that ends in a slash may be allowed with or without it. AWS's public parameters
 * and its references to secrets have rules of their own. */
static void need_parameter(lii_sdk_call *call, const char *action, const char *name)
{
    char plain[NAME_SIZE_MAX], arn[LII_NEED_ARN], other[LII_NEED_ARN + 1];
    size_t len;

    if (lii_looks_like_arn(name, LI_Z) || strncmp(name, "/aws/", strlen("/aws/")) == 0) {
        call->doubt = LII_DOUBT_OPERATION;
        return;
    }
    if (name[0] == '/')
        name++;
    len = strcspn(name, ":");
    if (len > 0 && name[len - 1] == '/')
        len--;
    snprintf(plain, sizeof plain, "%.*s", (int)len, name);
    write_arn(call, "parameter/", plain, arn);
    snprintf(other, sizeof other, "%s/", arn);
    lii_call_need(call, action, arn, strstr(action, "ByPath") && name[len] == '/' ? other : NULL);
}

/* A policy may name a state machine with or without its version or alias. */
static void need_state_machine(lii_sdk_call *call, const char *action, const char *arn)
{
    char plain[LII_NEED_ARN];
    li_slice owner = lii_arn_owner(lii_slice(arn, LI_Z));

    snprintf(plain, sizeof plain, "%.*s", (int)owner.len, owner.ptr);
    if (lii_arn_is_of(arn, LI_Z, "states"))
        lii_call_need(call, action, arn, plain);
}

static const char *last_segment(const char *text)
{
    return strrchr(text, '/') ? strrchr(text, '/') + 1 : text;
}

static void need_resource(lii_sdk_call *call, const char *action, const char *name)
{
    static const char services[] = "dynamodb kinesis events sqs sns";
    static const char *const types[] = { "table/", "stream/", "event-bus/", "", "" };
    const char *service = call->aws.service;
    int place = lii_word_place(services, ' ', lii_slice(service, LI_Z));
    char arn[LII_NEED_ARN];

    if (strcmp(service, "secretsmanager") == 0) {
        need_secret(call, action, name);
    } else if (strcmp(service, "ssm") == 0) {
        need_parameter(call, action, name);
    } else if (place < 0) {
        need_state_machine(call, action, name);
    } else {
        write_arn(call, types[place], strcmp(service, "sqs") == 0 ? last_segment(name) : name, arn);
        lii_call_need(call, action, arn, NULL);
    }
}

/* ---- the members of a request */

/* Returns 0 if the value is not a string, or is too long for a name. */
static int read_name_value(lii_json_value value, char name[NAME_SIZE_MAX])
{
    size_t len = value.type == LII_JSON_STRING ? lii_json_text(value, name, NAME_SIZE_MAX) : 0;

    if (len == 0 || len >= NAME_SIZE_MAX)
        return 0;
    name[len] = '\0';
    return 1;
}

static int read_form_member(li_slice form, const char *member, char value[NAME_SIZE_MAX])
{
    li_slice found = lii_form_find(form, member);

    return found.ptr && lii_percent_decode(found, 1, value, NAME_SIZE_MAX) > 0;
}

/* Needs the action for each resource that a member names, and returns their number. body has the type NONE for a
 * form. */
static int need_member(lii_sdk_call *call, lii_json_value body, const char *member, const char *action)
{
    lii_json_value values = lii_json_get(body, member, LI_Z);
    char name[NAME_SIZE_MAX];
    lii_json_value each;
    size_t at = 0;
    int n = 0;

    if (body.type == LII_JSON_NONE && read_form_member(call->aws.request->given.body, member, name)) {
        need_resource(call, action, name);
        return 1;
    }
    while (lii_iam_next(values, &at, &each))
        if (read_name_value(each, name)) {
            need_resource(call, action, name);
            n++;
        }
    return n;
}

/* ---- operations with other actions, or with several resources */

static void need_index(lii_sdk_call *call, lii_json_value body, const char *action)
{
    char table[NAME_SIZE_MAX], index[NAME_SIZE_MAX], name[2 * NAME_SIZE_MAX + 8];

    if (!read_name_value(lii_json_get(body, "IndexName", LI_Z), index)) {
        need_member(call, body, "TableName", action);
    } else if (read_name_value(lii_json_get(body, "TableName", LI_Z), table)) {
        snprintf(name, sizeof name, "%s/index/%s", table, index);
        need_resource(call, action, name);
    }
}

static void need_tables(lii_sdk_call *call, lii_json_value body, const char *action)
{
    lii_json_value tables = lii_json_get(body, "RequestItems", LI_Z);
    lii_json_value table, requests;
    char name[NAME_SIZE_MAX];
    size_t at = 0;

    while (tables.type == LII_JSON_OBJECT && lii_json_next(tables, &at, &table, &requests))
        if (read_name_value(table, name))
            need_resource(call, action, name);
}

/* A transaction has no action of its own. Each item needs that of the single operation. */
static void need_transaction(lii_sdk_call *call, lii_json_value body, const char *unused)
{
    static const char *const actions[][2] = { { "Get", "dynamodb:GetItem" },
                                              { "Put", "dynamodb:PutItem" },
                                              { "Update", "dynamodb:UpdateItem" },
                                              { "Delete", "dynamodb:DeleteItem" },
                                              { "ConditionCheck", "dynamodb:ConditionCheckItem" } };
    lii_json_value items = lii_json_get(body, "TransactItems", LI_Z);
    lii_json_value item;
    size_t at = 0;
    size_t i;

    (void)unused;
    while (lii_iam_next(items, &at, &item))
        for (i = 0; i < sizeof actions / sizeof *actions; i++) {
            lii_json_value part = lii_json_get(item, actions[i][0], LI_Z);

            if (part.type == LII_JSON_OBJECT)
                need_member(call, part, "TableName", actions[i][1]);
        }
}

static void need_queue(lii_sdk_call *call, lii_json_value body, const char *action)
{
    need_member(call, body, "QueueUrl", action);
}

/* A text message has no resource. */
static void need_publish(lii_sdk_call *call, lii_json_value body, const char *action)
{
    char number[NAME_SIZE_MAX];

    if (need_member(call, body, "TopicArn", action) > 0 || need_member(call, body, "TargetArn", action) > 0)
        return;
    if (read_form_member(call->aws.request->given.body, "PhoneNumber", number))
        lii_call_need(call, action, "", NULL);
}

/* The value that all entries have for a member, or {NULL, 0}. */
static li_slice read_common_member(lii_json_value entries, const char *member, char value[NAME_SIZE_MAX])
{
    lii_json_value entry;
    size_t at = 0;

    if (!lii_iam_next(entries, &at, &entry) || !read_name_value(lii_json_get(entry, member, LI_Z), value))
        return lii_piece(NULL, 0);
    while (lii_iam_next(entries, &at, &entry))
        if (!lii_json_text_is(lii_json_get(entry, member, LI_Z), value, LI_Z))
            return lii_piece(NULL, 0);
    return lii_slice(value, LI_Z);
}

/* It is not certain how AWS applies a condition to entries that differ, so the key is then unknown. */
static void need_buses(lii_sdk_call *call, lii_json_value body, const char *action)
{
    lii_json_value entries = lii_json_get(body, "Entries", LI_Z);
    char source[NAME_SIZE_MAX], detail_type[NAME_SIZE_MAX];
    lii_json_value entry;
    size_t at = 0;

    call->event_source = read_common_member(entries, "Source", source);
    call->detail_type = read_common_member(entries, "DetailType", detail_type);
    while (lii_iam_next(entries, &at, &entry))
        if (need_member(call, entry, "EventBusName", action) == 0)
            need_resource(call, action, "default");
    call->event_source = call->detail_type = lii_piece(NULL, 0);
}

static void need_all_resources(lii_sdk_call *call, lii_json_value body, const char *action)
{
    (void)body;
    lii_call_need(call, action, "*", NULL);
}

/* The secrets that a filter selects are not known. */
static void need_secrets(lii_sdk_call *call, lii_json_value body, const char *action)
{
    lii_call_need(call, action, "", NULL);
    if (need_member(call, body, "SecretIdList", "secretsmanager:GetSecretValue") == 0)
        call->doubt = LII_DOUBT_OPERATION;
}

typedef struct special_operation {
    const char *service, *name, *action;
    void (*need)(lii_sdk_call *call, lii_json_value body, const char *action);
} special_operation;

static const special_operation special_operations[] = {
    { "dynamodb", "Query", "dynamodb:Query", need_index },
    { "dynamodb", "Scan", "dynamodb:Scan", need_index },
    { "dynamodb", "BatchGetItem", "dynamodb:BatchGetItem", need_tables },
    { "dynamodb", "BatchWriteItem", "dynamodb:BatchWriteItem", need_tables },
    { "dynamodb", "TransactGetItems", NULL, need_transaction },
    { "dynamodb", "TransactWriteItems", NULL, need_transaction },
    { "sqs", "SendMessageBatch", "sqs:SendMessage", need_queue },
    { "sqs", "DeleteMessageBatch", "sqs:DeleteMessage", need_queue },
    { "sqs", "ChangeMessageVisibilityBatch", "sqs:ChangeMessageVisibility", need_queue },
    { "sns", "Publish", "sns:Publish", need_publish },
    { "sns", "PublishBatch", "sns:Publish", need_publish },
    { "events", "PutEvents", "events:PutEvents", need_buses },
    { "dynamodb", "ListTables", "dynamodb:ListTables", need_all_resources },
    { "kinesis", "ListStreams", "kinesis:ListStreams", need_all_resources },
    { "secretsmanager", "ListSecrets", "secretsmanager:ListSecrets", need_all_resources },
    { "sns", "ListTopics", "sns:ListTopics", need_all_resources },
    { "sqs", "ListQueues", "sqs:ListQueues", need_all_resources },
    { "secretsmanager", "BatchGetSecretValue", "secretsmanager:BatchGetSecretValue", need_secrets },
};

/* ---- services that name the operation */

static void need_listed(lii_sdk_call *call, lii_json_value body, const lii_operation_row *row)
{
    li_slice rest = lii_slice(row->members, LI_Z);
    char action[200], member[40];

    snprintf(action, sizeof action, "%s:%s", row->prefix, call->aws.operation);
    if (rest.len == 0)
        lii_call_need(call, action, "", NULL);
    while (rest.len > 0) {
        li_slice word = lii_first_word(rest);

        snprintf(member, sizeof member, "%.*s", (int)word.len, word.ptr);
        if (need_member(call, body, member, action) > 0 || word.len == rest.len)
            return;
        rest = lii_piece(word.ptr + word.len + 1, rest.len - word.len - 1);
    }
}

static void need_named_operation(lii_sdk_call *call)
{
    li_slice text = call->aws.request->given.body;
    lii_json_value body = { NULL, 0, LII_JSON_NONE };
    const lii_operation_row *row;
    size_t i;

    if (call->aws.protocol == LII_AWS_JSON && lii_json_check(text.ptr, text.len, LII_JSON_DEPTH, NULL) == 0)
        body = lii_json_root(text.ptr, text.len);
    for (i = 0; i < sizeof special_operations / sizeof *special_operations; i++) {
        const special_operation *special = &special_operations[i];

        if (strcmp(special->name, call->aws.operation) == 0 && strcmp(special->service, call->aws.service) == 0) {
            special->need(call, body, special->action);
            return;
        }
    }
    for (row = lii_operation_rows; row->name; row++)
        if (strcmp(row->name, call->aws.service) == 0 && lii_is_listed(row->operations, call->aws.operation)) {
            need_listed(call, body, row);
            return;
        }
}

/* ---- REST services */

/* *first receives the segment for the first {}. */
static int matches_route(const lii_sdk_call *call, const char *route, li_slice *first)
{
    const char *p = call->path.ptr;
    const char *end = p + call->path.len;

    *first = LII_S("");
    if (!lii_slice_equal(call->method, lii_piece(route, strcspn(route, " "))))
        return 0;
    for (route += call->method.len + 1; *route && p < end; route++) {
        const char *segment = p;

        if (*route != '{' && *route != *p++)
            return 0;
        if (*route != '{')
            continue;
        while (p < end && *p != '/')
            p++;
        if (first->len == 0)
            *first = lii_piece(segment, (size_t)(p - segment));
        route++;
    }
    return !*route && (p == end || (p + 1 == end && *p == '/'));
}

/* An invocation of an alias or a version needs its qualified ARN. Which ARN other operations need is not certain. */
static void need_function(lii_sdk_call *call, const char *action, li_slice segment)
{
    char text[NAME_SIZE_MAX], qualifier[NAME_SIZE_MAX] = "";
    char plain[LII_NEED_ARN], qualified[LII_NEED_ARN + 300];
    int is_invocation = strcmp(action, "lambda:InvokeFunction") == 0;
    lii_name name;

    read_form_member(call->query, "Qualifier", qualifier);
    if (lii_percent_decode(segment, 0, text, sizeof text) < 0 ||
        lii_name_parse(text, strlen(text), lii_slice(qualifier[0] ? qualifier : NULL, LI_Z), &name, NULL) != LI_OK)
        return;
    if (name.account.len > 0 && !lii_slice_is(name.account, call->roles->account))
        return;
    snprintf(plain, sizeof plain, "arn:aws:lambda:%s:%s:function:%.*s", call->roles->region, call->roles->account,
             LII_TEXT_OF(name.function));
    snprintf(qualified, sizeof qualified, "%s:%.*s", plain, LII_TEXT_OF(name.qualifier));
    if (is_invocation && name.qualifier.len == 0)
        lii_call_need(call, action, plain, NULL);
    else if (is_invocation && name.qualifier.ptr[0] != '$')
        lii_call_need(call, action, qualified, NULL);
    else
        lii_call_need(call, action, plain, qualified);
}

/* The API is named by the host, or by a local path. Its stage is not compared, and neither is an API that a test has
 * made up. */
static void need_connections(lii_sdk_call *call)
{
    static const char prefix[] = "/_aws/execute-api/";
    li_slice path = call->path;
    li_slice api = call->host;
    char arn[LII_NEED_ARN];
    size_t len = 0;

    if (!lii_memmem(path.ptr, path.len, "/@connections/", 14) &&
        !lii_memmem(path.ptr, path.len, "/%40connections/", 16))
        return;
    if (path.len > strlen(prefix) && memcmp(path.ptr, prefix, strlen(prefix)) == 0)
        api = lii_piece(path.ptr + strlen(prefix), path.len - strlen(prefix));
    while (len < api.len && api.ptr[len] != '.' && api.ptr[len] != '/')
        len++;
    snprintf(arn, sizeof arn, "arn:aws:execute-api:%s:%s:%.*s/*", call->roles->region, call->roles->account,
             LII_TEXT_OF(lii_piece(api.ptr, len)));
    lii_call_need(call, "execute-api:ManageConnections", is_declared(call, arn, strlen(arn) - 2) ? arn : "", NULL);
}

/* In SES's second API, the action of SendEmail depends on the content. Where it is not certain, any of `all` is enough. */
static const char *choose_email_actions(li_slice body, const char *all)
{
    lii_json_value content, simple;

    content = lii_json_get(lii_json_parse(body.ptr, body.len), "Content", LI_Z);
    simple = lii_json_get(content, "Simple", LI_Z);
    if (lii_json_get(content, "Raw", LI_Z).type == LII_JSON_OBJECT)
        return "ses:SendRawEmail";
    if (lii_json_get(content, "Template", LI_Z).type == LII_JSON_OBJECT)
        return "ses:SendTemplatedEmail ses:SendEmail";
    if (simple.type == LII_JSON_OBJECT && lii_json_get(simple, "Attachments", LI_Z).type == LII_JSON_NONE)
        return "ses:SendEmail";
    return all;
}

/* The durable SDK's own calls. Their resource is the execution, whose ARN begins with that of its function's version. */
static int need_execution(lii_sdk_call *call, const char *route, const char *action)
{
    char arn[LII_NEED_ARN];
    li_slice segment;

    if (strcmp(call->aws.service, "lambda") != 0 || !matches_route(call, route, &segment))
        return 0;
    if (lii_percent_decode(segment, 0, arn, sizeof arn) > 0)
        lii_call_need(call, action, arn, NULL);
    return 1;
}

static void need_route(lii_sdk_call *call)
{
    const lii_route_row *row;
    li_slice first;

    if (need_execution(call, "POST /2025-12-01/durable-executions/{}/checkpoint",
                       "lambda:CheckpointDurableExecution") ||
        need_execution(call, "GET /2025-12-01/durable-executions/{}/state", "lambda:GetDurableExecutionState"))
        return;
    for (row = lii_route_rows; row->name; row++) {
        if (strcmp(row->name, call->aws.service) != 0 || !matches_route(call, row->route, &first))
            continue;
        if (strcmp(row->name, "lambda") == 0)
            need_function(call, row->actions, first);
        else if (strcmp(row->route, "POST /v2/email/outbound-emails") == 0)
            lii_call_need(call, choose_email_actions(call->aws.request->given.body, row->actions), "", NULL);
        else
            lii_call_need(call, row->actions, "", NULL);
        return;
    }
}

void lii_call_list_needs(lii_sdk_call *call)
{
    if (strcmp(call->aws.service, "s3") == 0)
        lii_s3_list_needs(call);
    else if (strcmp(call->aws.service, "execute-api") == 0)
        need_connections(call);
    else if (call->aws.operation[0])
        need_named_operation(call);
    else
        need_route(call);
}

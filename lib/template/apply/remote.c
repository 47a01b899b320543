/* remote.c - creates a template's resources in the services that have an endpoint, unless they exist there. apply.c
 * calls it. */
#include "base/slice.h"
#include "template/apply/apply.h"

li_status lii_apply_call_service(lii_apply *a, const char *service, const char *operation, const cJSON *input,
                                 cJSON **output)
{
    li_status status = LI_E_NOTSUP;
    li_error err = LI_ERROR_INIT;
    lii_buf response;
    const li_writer writer = { lii_write_to_buf, &response };
    char *text = NULL;

    *output = NULL;
    lii_buf_init(&response, &lii_malloc_allocator);
    if (a->options->service) {
        text = cJSON_PrintUnformatted(input);
        if (!text || a->is_out_of_memory)
            status = LI_E_NOMEM;
        else
            status = a->options->service(a->options->user, service, operation, text, &writer, &err);
    }
    if (status == LI_OK && lii_doc_parse(response.data, response.len, output) == LI_E_NOMEM)
        status = LI_E_NOMEM;
    if (status == LI_E_WOULD_BLOCK && a->options->flags & LI_PRIVATE_APPLY_RESUMABLE)
        a->is_waiting = 1;
    if (status == LI_E_NOMEM || a->is_waiting)
        lii_apply_no_memory(a);
    if (status == LI_E_IO || status == LI_E_TIMEOUT)
        a->stack->is_pending = 1;
    lii_apply_fail(a, LI_DETAIL_NONE, err.text[0] ? err.text : li_strerror(status));
    lii_buf_fini(&response);
    cJSON_free(text);
    return status;
}

/* A call whose response is not needed. It takes input. */
static li_status call_and_delete(lii_apply *a, const char *service, const char *operation, cJSON *input)
{
    cJSON *output;
    li_status status = lii_apply_call_service(a, service, operation, input, &output);

    cJSON_Delete(output);
    cJSON_Delete(input);
    return status;
}

/* SQS takes each attribute as a string. */
static li_status create_queue(lii_apply *a, cJSON *entry, const cJSON *input)
{
    const char *name = lii_member_text(input, "QueueName");
    cJSON *request = cJSON_CreateObject();
    cJSON *attributes = lii_doc_add_object(request, "Attributes");
    const cJSON *each;
    char *text;

    (void)entry;
    lii_doc_add_string(request, "QueueName", name);
    cJSON_ArrayForEach(each, input) {
        if (strcmp(each->string, "QueueName") == 0 || strcmp(each->string, "FifoQueue") == 0)
            continue;
        if (cJSON_IsString(each)) {
            lii_doc_add_string(attributes, each->string, each->valuestring);
        } else {
            text = cJSON_PrintUnformatted(each);
            lii_doc_add_string(attributes, each->string, text);
            cJSON_free(text);
        }
    }
    if (lii_is_fifo_name(lii_slice(name, LI_Z)))
        lii_doc_add_string(attributes, "FifoQueue", "true");
    return call_and_delete(a, "sqs", "CreateQueue", request);
}

static li_status create_stream(lii_apply *a, cJSON *entry, const cJSON *input)
{
    cJSON *request = cJSON_CreateObject();
    const cJSON *count = lii_member(input, "ShardCount");

    (void)entry;
    lii_doc_add_string(request, "StreamName", lii_member_text(input, "StreamName"));
    lii_doc_add_number(request, "ShardCount", cJSON_IsNumber(count) ? count->valuedouble : 1);
    return call_and_delete(a, "kinesis", "CreateStream", request);
}

/* The entry's Id becomes the ARN of the table's stream, which a mapping needs, unless that stream is a local one. */
static li_status create_table(lii_apply *a, cJSON *entry, const cJSON *input)
{
    int is_local = (a->options->flags & LI_APPLY_LOCAL_EVENTS) != 0;
    cJSON *output, *which;
    li_status status = lii_apply_call_service(a, "dynamodb", "CreateTable", input, &output);

    if (status == LI_E_CONFLICT && !is_local && lii_member(input, "StreamSpecification")) {
        which = cJSON_CreateObject();
        lii_doc_add_string(which, "TableName", lii_member_text(input, "TableName"));
        status = lii_apply_call_service(a, "dynamodb", "DescribeTable", which, &output);
        cJSON_Delete(which);
    }
    if (output && !is_local) {
        const cJSON *table = lii_member(output, "Table");

        if (!table)
            table = lii_member(output, "TableDescription");
        lii_entry_set(entry, "Id", lii_member_text(table, "LatestStreamArn"));
    }
    cJSON_Delete(output);
    return status;
}

/* CORS rules that a client has put are left alone, unless the template has or had some. An endpoint need not take them. */
static li_status put_bucket_cors(lii_apply *a, const cJSON *entry, const cJSON *input)
{
    li_status status;

    if (!lii_member(input, "CorsConfiguration") && !lii_member(lii_member(entry, "Input"), "CorsConfiguration"))
        return LI_OK;
    status = call_and_delete(a, "s3", "PutBucketCors", cJSON_Duplicate(input, 1));
    return status == LI_E_NOTSUP ? LI_OK : status;
}

static li_status create_bucket(lii_apply *a, cJSON *entry, const cJSON *input)
{
    li_status status =
        call_and_delete(a, "s3", "CreateBucket", lii_doc_object_with("Bucket", lii_member_text(input, "Bucket")));

    if ((status == LI_OK || status == LI_E_CONFLICT) &&
        strcmp(lii_member_text(lii_member(input, "VersioningConfiguration"), "Status"), "Enabled") == 0)
        status = call_and_delete(a, "s3", "PutBucketVersioning", cJSON_Duplicate(input, 1));
    if (status == LI_OK || status == LI_E_CONFLICT)
        status = put_bucket_cors(a, entry, input);
    return status;
}

/* A value that exists in the service is overwritten only when the template changes it. Dynamic references are then
 * looked up again. */
static int is_new_value(lii_apply *a, const cJSON *entry, const cJSON *input)
{
    lii_json_map *resolved = a->stack->resolved;

    if (!lii_member(entry, "Input") || cJSON_Compare(lii_member(entry, "Input"), input, 1))
        return 0;
    while (resolved->object->child)
        lii_json_map_remove(resolved, resolved->object->child->string);
    return 1;
}

static li_status put_parameter(lii_apply *a, cJSON *entry, const cJSON *input)
{
    cJSON *request = cJSON_Duplicate(input, 1);

    lii_doc_add_bool(request, "Overwrite", is_new_value(a, entry, input));
    return call_and_delete(a, "ssm", "PutParameter", request);
}

/* Replace GenerateSecretString with a SecretString. Its other members are those of GetRandomPassword. */
static li_status generate_secret(lii_apply *a, cJSON *request)
{
    cJSON *rules = cJSON_DetachItemFromObjectCaseSensitive(request, "GenerateSecretString");
    cJSON *output = NULL;
    const char *pattern = lii_member_text(rules, "SecretStringTemplate");
    cJSON *object;
    cJSON *key = cJSON_DetachItemFromObjectCaseSensitive(rules, "GenerateStringKey");
    cJSON *length = lii_member(rules, "PasswordLength");
    li_status status = LI_OK;
    char *text = NULL;

    if (lii_doc_parse(pattern, strlen(pattern), &object) == LI_E_NOMEM)
        lii_apply_no_memory(a);
    cJSON_DeleteItemFromObjectCaseSensitive(rules, "SecretStringTemplate");
    if (cJSON_IsString(length))
        lii_doc_replace(rules, length, cJSON_CreateNumber(strtod(length->valuestring, NULL)));
    if (rules)
        status = lii_apply_call_service(a, "secretsmanager", "GetRandomPassword", rules, &output);
    if (output && cJSON_IsObject(object) && cJSON_IsString(key)) {
        lii_doc_add_string(object, key->valuestring, lii_member_text(output, "RandomPassword"));
        text = cJSON_PrintUnformatted(object);
        if (text)
            lii_entry_set(request, "SecretString", text);
        else
            lii_apply_no_memory(a);
    } else if (output) {
        lii_entry_set(request, "SecretString", lii_member_text(output, "RandomPassword"));
    }
    if (!lii_doc_is_complete(request))
        lii_apply_no_memory(a);
    cJSON_free(text);
    cJSON_Delete(key);
    cJSON_Delete(object);
    cJSON_Delete(output);
    cJSON_Delete(rules);
    return status;
}

/* The entry's Id becomes the ARN of the secret. */
static li_status create_secret(lii_apply *a, cJSON *entry, const cJSON *input)
{
    cJSON *request = cJSON_Duplicate(input, 1);
    cJSON *which = lii_doc_object_with("SecretId", lii_member_text(input, "Name"));
    cJSON *output;
    li_status status = lii_apply_call_service(a, "secretsmanager", "DescribeSecret", which, &output);
    int exists = status == LI_OK;

    if (status == LI_E_NOT_FOUND || (exists && is_new_value(a, entry, input))) {
        cJSON_Delete(output);
        output = NULL;
        status = generate_secret(a, request);
        lii_entry_set(which, "SecretString", lii_member_text(request, "SecretString"));
        if (status == LI_OK && exists)
            status = lii_apply_call_service(a, "secretsmanager", "UpdateSecret", which, &output);
        else if (status == LI_OK)
            status = lii_apply_call_service(a, "secretsmanager", "CreateSecret", request, &output);
    }
    if (output)
        lii_entry_set(entry, "Id", lii_member_text(output, "ARN"));
    cJSON_Delete(output);
    cJSON_Delete(which);
    cJSON_Delete(request);
    return status;
}

/* Step Functions cannot change the type of a state machine, so one of another type is deleted. */
static li_status make_way_for_state_machine(lii_apply *a, const char *arn, const char *type, int *exists)
{
    cJSON *which = lii_doc_object_with("stateMachineArn", arn);
    cJSON *output;
    li_status status = lii_apply_call_service(a, "states", "DescribeStateMachine", which, &output);

    *exists = status == LI_OK && strcmp(lii_member_text(output, "type"), type) == 0;
    if (lii_member(output, "type") && !*exists)
        status = call_and_delete(a, "states", "DeleteStateMachine", lii_doc_object_with("stateMachineArn", arn));
    cJSON_Delete(output);
    cJSON_Delete(which);
    return status;
}

/* A state machine is code, and not data, so one that exists gets the template's definition. */
static li_status create_state_machine(lii_apply *a, cJSON *entry, const cJSON *input)
{
    const char *arn = lii_member_text(input, "Arn");
    const char *actual;
    cJSON *request, *output;
    char role[100];
    int exists;
    li_status status = make_way_for_state_machine(a, arn, lii_member_text(input, "Type"), &exists);

    (void)entry;
    if (status == LI_E_IO || status == LI_E_TIMEOUT)
        return status;
    request = lii_doc_object_with("definition", lii_member_text(input, "Definition"));
    if (exists) {
        lii_doc_add_string(request, "stateMachineArn", arn);
        return call_and_delete(a, "states", "UpdateStateMachine", request);
    }
    snprintf(role, sizeof role, "arn:aws:iam::%s:role/lambdainvoked", li_engine_get_account(a->stack->engine));
    lii_doc_add_string(request, "name", lii_member_text(input, "Name"));
    lii_doc_add_string(request, "type", lii_member_text(input, "Type"));
    lii_doc_add_string(request, "roleArn", role);
    status = lii_apply_call_service(a, "states", "CreateStateMachine", request, &output);
    actual = lii_member_text(output, "stateMachineArn");
    if (status == LI_E_CONFLICT || (actual[0] && strcmp(actual, arn) != 0))
        lii_apply_report(a, LII_DIAGNOSTIC_WARNING,
                         "the emulator does not have the state machine under the ARN %s; give the server the "
                         "emulator's account ID with --account (123456789012 for moto)",
                         arn);
    cJSON_Delete(output);
    cJSON_Delete(request);
    return status;
}

static const struct creator {
    const char *call;
    li_status (*create)(lii_apply *a, cJSON *entry, const cJSON *input);
    int is_event_source; /* it stays in the engine with LI_APPLY_LOCAL_EVENTS */
} creators[] = {
    { "CreateQueue", create_queue, 1 },
    { "CreateStream", create_stream, 1 },
    { "CreateTable", create_table, 0 },
    { "CreateBucket", create_bucket, 0 },
    { "PutParameter", put_parameter, 0 },
    { "CreateSecret", create_secret, 0 },
    { "CreateStateMachine", create_state_machine, 0 },
    { NULL, NULL, 0 },
};

int lii_apply_remote(lii_apply *a, const char *key, cJSON *entry, const cJSON *input)
{
    const struct creator *c = creators;
    int is_down, exists;
    li_status status;

    while (c->call && strcmp(c->call, a->op->name) != 0)
        c++;
    if (!c->call || !a->options->service || (c->is_event_source && a->options->flags & LI_APPLY_LOCAL_EVENTS))
        return 0;
    if (lii_json_map_get(a->stack->remote, key) && cJSON_Compare(lii_member(entry, "Input"), input, 1))
        return 1;
    status = c->create(a, entry, input);
    if (a->is_out_of_memory)
        return 1;
    is_down = status == LI_E_IO || status == LI_E_TIMEOUT;
    exists = status == LI_OK || status == LI_E_CONFLICT;
    if (is_down) /* the callback reports an endpoint that is down */
        lii_json_map_remove(a->stack->remote, key);
    else if (status != LI_E_NOTSUP && !lii_json_map_set(a->stack->remote, key, "Exists", exists ? "1" : ""))
        lii_apply_no_memory(a);
    if (lii_json_map_get(a->stack->remote, key) && !exists)
        lii_apply_report(a, LII_DIAGNOSTIC_WARNING, "%s: %s", a->op->name, a->why);
    lii_entry_set(entry, "Pending", is_down ? "1" : "");
    return status != LI_E_NOTSUP;
}

int lii_stack_has_remote(const li_stack *stack, const char *key)
{
    return lii_member(lii_json_map_get(stack->remote, key), "Exists") != NULL;
}

int lii_apply_is_postponed(const lii_apply *a, const cJSON *input)
{
    const char *arn = lii_member_text(input, "EventSourceArn");
    const char *name = strchr(arn, '/');
    const char *call = "CreateTable";
    char key[400];

    if (strstr(arn, ":sqs:")) {
        name = strrchr(arn, ':');
        call = "CreateQueue";
    } else if (strstr(arn, ":kinesis:")) {
        call = "CreateStream";
    }
    if (!name || a->options->flags & LI_APPLY_LOCAL_EVENTS)
        return 0;
    snprintf(key, sizeof key, "%s %.*s", call, (int)strcspn(name + 1, "/"), name + 1);
    return lii_member(lii_json_map_get(a->stack->entries, key), "Pending") != NULL;
}

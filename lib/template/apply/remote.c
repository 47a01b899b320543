/* remote.c - creates a template's resources in the services that have an endpoint, unless they exist there. apply.c
 * calls it. */
#include "template/apply/apply.h"

static li_status collect(void *self, const char *data, size_t len)
{
    return lii_buf_add(self, data, len);
}

li_status lii_apply_call_service(lii_apply *a, const char *service, const char *operation, const cJSON *input,
                                 cJSON **output)
{
    char *text = a->options->service ? cJSON_PrintUnformatted(input) : NULL;
    li_status status = a->options->service ? LI_E_NOMEM : LI_E_NOTSUP;
    li_error err = LI_ERROR_INIT;
    lii_buf response;
    const li_writer writer = { collect, &response };

    lii_buf_init(&response, &lii_malloc_allocator);
    if (text)
        status = a->options->service(a->options->user, service, operation, text, &writer, &err);
    *output = status == LI_OK && response.len > 0 ? cJSON_ParseWithLength(response.data, response.len) : NULL;
    a->stack->is_pending |= status == LI_E_IO || status == LI_E_TIMEOUT;
    snprintf(a->why, sizeof a->why, "%s", err.text[0] ? err.text : li_strerror(status));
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
    cJSON *attributes = cJSON_AddObjectToObject(request, "Attributes");
    const cJSON *each;
    char *text;

    (void)entry;
    cJSON_AddStringToObject(request, "QueueName", name);
    cJSON_ArrayForEach(each, input)
    {
        text = cJSON_IsString(each) ? NULL : cJSON_PrintUnformatted(each);
        if (strcmp(each->string, "QueueName") != 0 && strcmp(each->string, "FifoQueue") != 0)
            cJSON_AddStringToObject(attributes, each->string, text ? text : each->valuestring);
        cJSON_free(text);
    }
    if (strlen(name) > 5 && strcmp(name + strlen(name) - 5, ".fifo") == 0)
        cJSON_AddStringToObject(attributes, "FifoQueue", "true");
    return call_and_delete(a, "sqs", "CreateQueue", request);
}

static li_status create_stream(lii_apply *a, cJSON *entry, const cJSON *input)
{
    cJSON *request = cJSON_CreateObject();
    const cJSON *count = lii_member(input, "ShardCount");

    (void)entry;
    cJSON_AddStringToObject(request, "StreamName", lii_member_text(input, "StreamName"));
    cJSON_AddNumberToObject(request, "ShardCount", cJSON_IsNumber(count) ? count->valuedouble : 1);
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
        cJSON_AddStringToObject(which, "TableName", lii_member_text(input, "TableName"));
        status = lii_apply_call_service(a, "dynamodb", "DescribeTable", which, &output);
        cJSON_Delete(which);
    }
    if (output && !is_local)
        lii_entry_set(entry, "Id",
                      lii_member_text(lii_member(output, lii_member(output, "Table") ? "Table" : "TableDescription"),
                                      "LatestStreamArn"));
    cJSON_Delete(output);
    return status;
}

static cJSON *object_with(const char *name, const char *text)
{
    cJSON *object = cJSON_CreateObject();

    cJSON_AddStringToObject(object, name, text);
    return object;
}

static li_status create_bucket(lii_apply *a, cJSON *entry, const cJSON *input)
{
    li_status status =
        call_and_delete(a, "s3", "CreateBucket", object_with("Bucket", lii_member_text(input, "Bucket")));

    (void)entry;
    if ((status == LI_OK || status == LI_E_CONFLICT) &&
        strcmp(lii_member_text(lii_member(input, "VersioningConfiguration"), "Status"), "Enabled") == 0)
        status = call_and_delete(a, "s3", "PutBucketVersioning", cJSON_Duplicate(input, 1));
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

    cJSON_AddBoolToObject(request, "Overwrite", is_new_value(a, entry, input));
    return call_and_delete(a, "ssm", "PutParameter", request);
}

/* Replace GenerateSecretString with a SecretString. Its other members are those of GetRandomPassword. */
static li_status generate_secret(lii_apply *a, cJSON *request)
{
    cJSON *rules = cJSON_DetachItemFromObjectCaseSensitive(request, "GenerateSecretString");
    cJSON *output = NULL;
    cJSON *object = cJSON_Parse(lii_member_text(rules, "SecretStringTemplate"));
    cJSON *key = cJSON_DetachItemFromObjectCaseSensitive(rules, "GenerateStringKey");
    cJSON *length = lii_member(rules, "PasswordLength");
    li_status status = LI_OK;
    char *text = NULL;

    cJSON_DeleteItemFromObjectCaseSensitive(rules, "SecretStringTemplate");
    if (cJSON_IsString(length))
        cJSON_ReplaceItemInObjectCaseSensitive(rules, "PasswordLength",
                                               cJSON_CreateNumber(strtod(length->valuestring, NULL)));
    if (rules)
        status = lii_apply_call_service(a, "secretsmanager", "GetRandomPassword", rules, &output);
    if (output && cJSON_IsObject(object) && cJSON_IsString(key) &&
        cJSON_AddStringToObject(object, key->valuestring, lii_member_text(output, "RandomPassword")))
        text = cJSON_PrintUnformatted(object);
    if (output)
        lii_entry_set(request, "SecretString", text ? text : lii_member_text(output, "RandomPassword"));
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
    cJSON *which = object_with("SecretId", lii_member_text(input, "Name"));
    cJSON *output;
    li_status status = lii_apply_call_service(a, "secretsmanager", "DescribeSecret", which, &output);
    int exists = status == LI_OK;

    if (status == LI_E_NOT_FOUND || (exists && is_new_value(a, entry, input))) {
        cJSON_Delete(output);
        output = NULL;
        status = generate_secret(a, request);
        lii_entry_set(which, "SecretString", lii_member_text(request, "SecretString"));
        if (status == LI_OK)
            status = lii_apply_call_service(a, "secretsmanager", exists ? "UpdateSecret" : "CreateSecret",
                                            exists ? which : request, &output);
    }
    if (output)
        lii_entry_set(entry, "Id", lii_member_text(output, "ARN"));
    cJSON_Delete(output);
    cJSON_Delete(which);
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
    { NULL, NULL, 0 },
};

int lii_apply_remote(lii_apply *a, const char *key, cJSON *entry, const cJSON *input)
{
    const struct creator *c = creators;
    li_status status;

    while (c->call && strcmp(c->call, a->op->name) != 0)
        c++;
    if (!c->call || !a->options->service || (c->is_event_source && a->options->flags & LI_APPLY_LOCAL_EVENTS))
        return 0;
    if (lii_json_map_get(a->stack->remote, key) && cJSON_Compare(lii_member(entry, "Input"), input, 1))
        return 1;
    status = c->create(a, entry, input);
    if (status == LI_E_IO || status == LI_E_TIMEOUT) /* the callback reports an endpoint that is down */
        lii_json_map_remove(a->stack->remote, key);
    else if (status != LI_E_NOTSUP)
        lii_entry_set(lii_json_map_add(a->stack->remote, key), "Exists",
                      status == LI_OK || status == LI_E_CONFLICT ? "1" : "");
    if (lii_json_map_get(a->stack->remote, key) && status != LI_OK && status != LI_E_CONFLICT)
        lii_apply_report(a, LI_LOG_WARN, "%s: %s", a->op->name, a->why);
    lii_entry_set(entry, "Pending", status == LI_E_IO || status == LI_E_TIMEOUT ? "1" : "");
    return status != LI_E_NOTSUP;
}

int lii_stack_has_remote(const li_stack *stack, const char *key)
{
    return lii_member(lii_json_map_get(stack->remote, key), "Exists") != NULL;
}

int lii_apply_is_postponed(const lii_apply *a, const cJSON *input)
{
    const char *arn = lii_member_text(input, "EventSourceArn");
    const char *name = strstr(arn, ":sqs:") ? strrchr(arn, ':') : strchr(arn, '/');
    char key[400];

    if (!name || a->options->flags & LI_APPLY_LOCAL_EVENTS)
        return 0;
    snprintf(key, sizeof key, "%s %.*s",
             strstr(arn, ":sqs:")       ? "CreateQueue"
             : strstr(arn, ":kinesis:") ? "CreateStream"
                                        : "CreateTable",
             (int)strcspn(name + 1, "/"), name + 1);
    return lii_member(lii_json_map_get(a->stack->entries, key), "Pending") != NULL;
}

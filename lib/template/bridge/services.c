/* services.c - writes the bridge's requests for the emulator, and reads its errors. It also implements the service
 * callback for the tasks, which returns a response once a job has fetched it. */
#include "base/format/service_call.h"
#include "base/slice.h"
#include "json/scan.h"
#include "template/bridge/bridge.h"

/* ---- requests */

/* Emulators choose the service and the region by the scope of the signature, and do not verify it. Returns the
 * headers. */
static cJSON *begin_request(const lii_bridge *b, lii_bridge_job *job, const char *service, const char *method,
                            const char *target)
{
    char authorization[300];
    cJSON *headers;

    snprintf(authorization, sizeof authorization,
             "AWS4-HMAC-SHA256 Credential=testing/20260101/%s/%s/aws4_request, SignedHeaders=host, Signature=0",
             li_engine_get_region(b->engine), service);
    job->request = cJSON_CreateObject();
    lii_doc_add_string(job->request, "Service", service);
    lii_doc_add_string(job->request, "Method", method);
    lii_doc_add_string(job->request, "Target", target);
    headers = lii_doc_add_object(job->request, "Headers");
    lii_doc_add_string(headers, "Authorization", authorization);
    lii_doc_add_string(headers, "X-Amz-Date", "20260101T000000Z");
    return headers;
}

static li_status ask_with_text(lii_bridge *b, lii_bridge_job *job, const char *service, const char *input,
                               const lii_service_call *call)
{
    cJSON *headers;

    if (strcmp(service, "dynamodbstreams") == 0) /* the name that it signs with */
        service = "dynamodb";
    if (call->target[0]) {
        headers = begin_request(b, job, service, "POST", "/");
        lii_doc_add_string(headers, "X-Amz-Target", call->target);
        lii_doc_add_string(headers, "Content-Type", lii_service_content_type(call->target));
        lii_doc_add_string(job->request, "Body", input);
    } else {
        headers = begin_request(b, job, service, "PUT", call->path);
        lii_doc_add_string(headers, "Content-Type", "application/xml");
        lii_doc_add_string(job->request, "Body", call->xml);
    }
    return lii_doc_is_complete(job->request) ? LI_OK : LI_E_NOMEM;
}

li_status lii_bridge_ask(lii_bridge *b, lii_bridge_job *job, const char *service, const char *operation, cJSON *input,
                         lii_bridge_step take)
{
    char *text = cJSON_PrintUnformatted(input);
    li_status status = LI_E_NOMEM;
    lii_service_call call;

    job->operation = operation;
    job->take = take;
    if (text)
        status = lii_service_call_encode(li_engine_get_region(b->engine), service, operation, text, &call, NULL);
    if (status == LI_OK)
        status = ask_with_text(b, job, service, text, &call);
    cJSON_free(text);
    cJSON_Delete(input);
    return status;
}

li_status lii_bridge_ask_s3(lii_bridge *b, lii_bridge_job *job, const char *operation, const char *target,
                            lii_bridge_step take)
{
    job->operation = operation;
    job->take = take;
    begin_request(b, job, "s3", "GET", target);
    lii_doc_add_string(job->request, "Body", "");
    return lii_doc_is_complete(job->request) ? LI_OK : LI_E_NOMEM;
}

/* ---- errors */

/* Copies a member of an error in JSON, or an element of one in XML. It is "" if the error has neither. */
static void copy_error_field(const char *body, const char *member, const char *element, char *out, size_t size)
{
    lii_json_value value = lii_json_get(lii_json_parse(body, strlen(body)), member, LI_Z);
    const char *at = strstr(body, element);

    out[0] = '\0';
    if (value.type == LII_JSON_STRING)
        snprintf(out, size, "%.*s", (int)value.len - 2, value.ptr + 1);
    else if (at)
        snprintf(out, size, "%.*s", (int)strcspn(at + strlen(element), "<"), at + strlen(element));
}

li_status lii_bridge_judge(const lii_bridge_job *job, int status, const char *body, li_error *err)
{
    li_status result = LI_E_IO;
    char type[200], message[200];
    const char *code;

    if (status < 300)
        return LI_OK;
    if (strstr(body, "UnknownOperationException")) /* as from an emulator of DynamoDB alone */
        return lii_error(err, LI_E_NOTSUP, LI_DETAIL_NONE, NULL, "the emulator does not have %s", job->operation);
    copy_error_field(body, "__type", "<Code>", type, sizeof type);
    copy_error_field(body, "message", "<Message>", message, sizeof message);
    if (!message[0])
        copy_error_field(body, "Message", "<message>", message, sizeof message);
    code = strchr(type, '#') ? strchr(type, '#') + 1 : type;
    if (!code[0])
        return lii_error(err, result, LI_DETAIL_NONE, NULL, "the emulator refused %s with status %d: %s",
                         job->operation, status, body);
    if (lii_service_is_conflict(code))
        result = LI_E_CONFLICT;
    else if (strstr(code, "NotFound"))
        result = LI_E_NOT_FOUND;
    return lii_error(err, result, LI_DETAIL_NONE, NULL, "the emulator refused %s with %s: %s", job->operation, code,
                     message);
}

/* ---- the service callback */

static const char short_table[] = "{\"TableName\":\"T\"}";

static int is_look_up(const lii_bridge_job *job)
{
    const char *operation = job->operation;

    if (strcmp(operation, "DescribeTable") == 0)
        return strstr(lii_member_text(job->state, "Call"), short_table) != NULL;
    return strcmp(operation, "GetParameter") == 0 || strcmp(operation, "GetSecretValue") == 0;
}

/* A server that refuses to create a resource fails the load. The other errors go to the task, which warns of them. */
static li_status take_service_response(lii_bridge *b, lii_bridge_job *job, int status, const char *body, li_error *err)
{
    li_error refusal = LI_ERROR_INIT;
    li_status result = lii_bridge_judge(job, status, body, &refusal);
    cJSON *response;

    if (result == LI_E_IO && lii_bridge_has_server(b) && !is_look_up(job))
        return lii_error(err, result, LI_DETAIL_NONE, NULL, "%s", refusal.text);
    if (result == LI_E_NOTSUP && strcmp(job->operation, "DescribeSecret") == 0) /* so the warning names CreateSecret */
        result = LI_E_NOT_FOUND;
    else if (result == LI_E_IO || result == LI_E_NOTSUP) /* to the task, these would say that there is no emulator */
        result = LI_E_INVALID;
    response = lii_json_map_add(b->responses, lii_member_text(job->state, "Call"));
    lii_doc_add_number(response, "Status", result);
    lii_doc_add_string(response, "Text", result == LI_OK ? body : refusal.text);
    return lii_doc_is_complete(response) ? LI_OK : LI_E_NOMEM;
}

static li_status add_service_job(lii_bridge *b, const char *key, const char *service, const char *operation,
                                 const char *input, li_error *err)
{
    lii_service_call call;
    li_status status = lii_service_call_encode(li_engine_get_region(b->engine), service, operation, input, &call, err);
    lii_bridge_job *job;

    if (status != LI_OK)
        return status;
    job = lii_bridge_add_job(b);
    if (!job)
        return LI_E_NOMEM;
    lii_doc_add_string(job->state, "Call", key);
    lii_doc_add_string(job->state, "Operation", operation);
    job->operation = lii_member_text(job->state, "Operation");
    job->take = take_service_response;
    if (!lii_doc_is_complete(job->state) || ask_with_text(b, job, service, input, &call) != LI_OK)
        return LI_E_NOMEM;
    return LI_E_WOULD_BLOCK;
}

/* These are the last requests for their resources. Earlier responses may be outdated then, and the next secret needs a
 * random password of its own. */
static int changes_values(const char *operation)
{
    return lii_is_listed("PutParameter CreateSecret UpdateSecret", operation);
}

static li_status give_response(lii_bridge *b, const char *operation, const cJSON *response, const li_writer *output,
                               li_error *err)
{
    li_status status = lii_member(response, "Status")->valueint;
    const char *text = lii_member_text(response, "Text");
    lii_json_map *responses = b->responses;

    if (status == LI_OK)
        status = output->write(output->self, text, strlen(text));
    else
        lii_error(err, status, LI_DETAIL_NONE, NULL, "%s", text);
    if (changes_values(operation))
        while (responses->object->child)
            lii_json_map_remove(responses, responses->object->child->string);
    return status;
}

/* A write that changes nothing is recognized by its two images. The engine's stream has the template's view type. */
static void ask_for_both_images(cJSON *table)
{
    cJSON *stream = lii_member(table, "StreamSpecification");
    cJSON *view = lii_member(stream, "StreamViewType");

    if (view)
        lii_doc_replace(stream, view, cJSON_CreateString("NEW_AND_OLD_IMAGES"));
}

static li_status call_or_wait(lii_bridge *b, const char *service, const char *operation, const char *input,
                              const li_writer *output, li_error *err)
{
    const cJSON *response;
    li_status status;
    lii_buf key;

    lii_buf_init(&key, &lii_malloc_allocator);
    lii_buf_addf(&key, "%s %s %s", service, operation, input);
    status = lii_buf_add_byte(&key, '\0');
    response = status == LI_OK ? lii_json_map_get(b->responses, key.data) : NULL;
    if (response)
        status = give_response(b, operation, response, output, err);
    else if (status == LI_OK)
        status = add_service_job(b, key.data, service, operation, input, err);
    lii_buf_fini(&key);
    return status;
}

static li_status create_table_with_images(lii_bridge *b, const char *input, const li_writer *output, li_error *err)
{
    cJSON *table = cJSON_Parse(input);
    li_status status = LI_E_NOMEM;
    char *text;

    ask_for_both_images(table);
    text = cJSON_PrintUnformatted(table);
    if (text)
        status = call_or_wait(b, "dynamodb", "CreateTable", text, output, err);
    if (status == LI_E_CONFLICT && !lii_json_map_add(b->existing, lii_member_text(table, "TableName")))
        status = LI_E_NOMEM;
    cJSON_free(text);
    cJSON_Delete(table);
    return status;
}

li_status lii_bridge_call_service(void *bridge, const char *service, const char *operation, const char *input,
                                  const li_writer *output, li_error *err)
{
    lii_bridge *b = bridge;

    if (strcmp(operation, "CreateTable") == 0 && lii_bridge_has_server(b))
        return create_table_with_images(b, input, output, err);
    return call_or_wait(b, service, operation, input, output, err);
}

static li_status skip_output(void *self, const char *data, size_t len)
{
    (void)self;
    (void)data;
    (void)len;
    return LI_OK;
}

/* moto accepts a short name, and tests may use it there. */
int lii_bridge_refuses_short_tables(lii_bridge *b)
{
    const li_writer writer = { skip_output, NULL };
    li_error err = LI_ERROR_INIT;

    lii_bridge_call_service(b, "dynamodb", "DescribeTable", short_table, &writer, &err);
    return strstr(err.text, "ValidationException") != NULL;
}

/* cloudformation.c - deploys one resource as a stack of its own in an emulator, and reads its Ref and attributes from
 * the stack's outputs. skipped.c calls it on the main loop, which waits.
 *
 * The requests have a made-up signature, so real AWS could never accept them. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/format/xml.h"
#include "base/percent.h"
#include "server/project/skipped.h"

enum { RESPONSE_TIMEOUT_S = 30, OPERATION_TIMEOUT_MS = 30000, POLL_MAX_MS = 200, STACK_STATUS_SIZE = 60 };
enum { OUTPUT_KEY_SIZE = 200, OUTPUT_VALUE_SIZE = 4096 };

/* ---- one request */

/* The relay's thread may respond after the main loop has stopped waiting, so the last of the two frees it. */
typedef struct awaited_response {
    int is_over, is_abandoned;
    int32_t status;
    char *body;
} awaited_response;

static pthread_mutex_t awaited_lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t awaited_over = PTHREAD_COND_INITIALIZER;

static void store_awaited(void *user, const li_api_response *response)
{
    awaited_response *a = user;

    pthread_mutex_lock(&awaited_lock);
    if (a->is_abandoned) {
        free(a);
    } else {
        a->body = strndup(response->body.len > 0 ? response->body.ptr : "", response->body.len);
        a->status = response->status;
        a->is_over = 1;
        pthread_cond_signal(&awaited_over);
    }
    pthread_mutex_unlock(&awaited_lock);
}

/* Returns 0 after a timeout. The relay then owns a. */
static int await_response(awaited_response *a)
{
    const struct timespec end = { (time_t)(clock_ms(CLOCK_REALTIME) / 1000) + RESPONSE_TIMEOUT_S, 0 };
    int error = 0;
    int is_over;

    pthread_mutex_lock(&awaited_lock);
    while (!a->is_over && error == 0)
        error = pthread_cond_timedwait(&awaited_over, &awaited_lock, &end);
    is_over = a->is_over;
    a->is_abandoned = !is_over;
    pthread_mutex_unlock(&awaited_lock);
    return is_over;
}

static li_status fail_stack(emulator_stack *s, li_status status, const char *reason)
{
    snprintf(s->reason, sizeof s->reason, "%s", reason);
    return status;
}

static li_status post_form(emulator_stack *s, li_slice form, awaited_response *response)
{
    char authorization[300];
    const li_api_header headers[] = { { li_z("Content-Type"), li_z("application/x-www-form-urlencoded") },
                                      { li_z("Authorization"), { authorization, LI_Z } } };
    const li_api_request message = { .size = sizeof message,
                                     .method = li_z("POST"),
                                     .target = li_z("/"),
                                     .headers = headers,
                                     .n_headers = 2,
                                     .body = form };
    const relay_part *relay = &s->context->relay;
    awaited_response *a = calloc(1, sizeof *a);
    li_error err = LI_ERROR_INIT;

    if (!a)
        return LI_E_NOMEM;
    snprintf(authorization, sizeof authorization,
             "AWS4-HMAC-SHA256 Credential=" KEY_OF_EMULATOR
             "/20260101/%s/cloudformation/aws4_request, SignedHeaders=host, Signature=0",
             s->context->options.region);
    if (relay->send(relay->self, s->url, &message, store_awaited, a, &err) != LI_OK) {
        free(a);
        return fail_stack(s, LI_E_INVALID, err.text);
    }
    if (!await_response(a))
        return fail_stack(s, LI_E_IO, "a request to its CloudFormation timed out");
    *response = *a;
    free(a);
    return response->body ? LI_OK : LI_E_NOMEM;
}

/* ---- XML */

static const char *decode_entity(const char *text, char *out)
{
    static const struct {
        const char *text;
        char character;
    } entities[] = { { "&amp;", '&' },   { "&lt;", '<' },    { "&gt;", '>' },   { "&quot;", '"' },
                     { "&apos;", '\'' }, { "&#x27;", '\'' }, { "&#39;", '\'' }, { "&#34;", '"' } };

    for (size_t i = 0; i < sizeof entities / sizeof entities[0]; i++) {
        if (strncmp(text, entities[i].text, strlen(entities[i].text)) == 0) {
            *out = entities[i].character;
            return text + strlen(entities[i].text);
        }
    }
    *out = *text;
    return text + 1;
}

/* Copies the text of the first element with this name, and decodes its entities. Returns 0 if there is no such element.
 * A failure's reason may quote only the start of a response, so the end tag may be missing. */
static int read_element(const char *xml, const char *name, char *out, size_t size)
{
    li_slice text;
    lii_xml_found found = lii_xml_find(li_z(xml), name, &text);
    const char *at = text.ptr;
    size_t len = 0;

    while (at < text.ptr + text.len && *at != '<' && len + 1 < size)
        at = decode_entity(at, &out[len++]);
    out[len] = '\0';
    return found != LII_XML_MISSING;
}

/* ---- operations */

/* template may be NULL. The caller frees *xml, unless xml is NULL. */
static li_status call_stack(emulator_stack *s, const char *action, const char *template, char **xml)
{
    awaited_response response = { 0 };
    li_status status;
    lii_buf form;

    lii_buf_init(&form, &lii_malloc_allocator);
    lii_buf_addf(&form, "Action=%s&Version=2010-05-15&StackName=%s", action, s->name);
    if (template) {
        lii_buf_add_z(&form, "&TemplateBody=");
        lii_percent_encode(&form, lii_slice(template, LI_Z), "-._~");
    }
    status = form.status == LI_OK ? post_form(s, lii_piece(form.data, form.len), &response) : LI_E_NOMEM;
    lii_buf_fini(&form);
    if (status != LI_OK)
        return status;
    if (response.status == 0) {
        status = fail_stack(s, LI_E_IO, response.body);
    } else if (response.status != 200 || !strstr(response.body, action)) {
        status = LI_E_INVALID;
        if (!read_element(response.body, "Message", s->reason, sizeof s->reason))
            snprintf(s->reason, sizeof s->reason, "the emulator's CloudFormation responds to %s with HTTP %d: %.*s",
                     action, (int)response.status, (int)strcspn(response.body, "<\r\n"), response.body);
    }
    if (status == LI_OK && xml)
        *xml = response.body;
    else
        free(response.body);
    return status;
}

/* What DescribeStacks has said last. */
typedef struct stack_state {
    char *xml;                      /* NULL: there is no such stack */
    char status[STACK_STATUS_SIZE]; /* "": the same */
} stack_state;

static li_status describe_stack(emulator_stack *s, stack_state *state)
{
    li_status status;

    free(state->xml);
    *state = (stack_state){ NULL, "" };
    status = call_stack(s, "DescribeStacks", NULL, &state->xml);
    if (status == LI_E_INVALID && strstr(s->reason, "does not exist"))
        return LI_OK;
    if (status == LI_OK)
        read_element(state->xml, "StackStatus", state->status, sizeof state->status);
    return status;
}

static li_status wait_for_stack(emulator_stack *s, stack_state *state)
{
    uint64_t end_ms = clock_ms(CLOCK_MONOTONIC) + OPERATION_TIMEOUT_MS;
    long pause_ms = 2;

    for (;;) {
        li_status status = describe_stack(s, state);

        if (status != LI_OK || !strstr(state->status, "IN_PROGRESS"))
            return status;
        if (clock_ms(CLOCK_MONOTONIC) > end_ms)
            return fail_stack(s, LI_E_INVALID, "the emulator has not finished within 30 seconds");
        nanosleep(&(struct timespec){ 0, pause_ms * 1000000 }, NULL);
        if (pause_ms < POLL_MAX_MS)
            pause_ms *= 2;
    }
}

/* Removes the quotes and the escapes of Python's b'...'. */
static void unquote_bytes(char *literal)
{
    char quote = literal[1];

    for (const char *c = literal + 2; *c && *c != quote; c++) {
        if (*c == '\\' && c[1] && strchr("\\'", c[1]))
            c++;
        *literal++ = *c;
    }
    *literal = '\0';
}

/* ministack quotes a service's response as a Python bytes literal. This puts the error's code and message in its place. */
static void unwrap_service_error(char *reason, size_t size)
{
    char code[STACK_REASON_SIZE], message[STACK_REASON_SIZE];
    char *body = strstr(reason, ": b'");
    cJSON *error;

    if (!body)
        body = strstr(reason, ": b\"");
    if (!body)
        return;
    body += strlen(": ");
    unquote_bytes(body);
    error = cJSON_Parse(body);
    if (!read_element(body, "Code", code, sizeof code))
        snprintf(code, sizeof code, "%s", member_text(error, "__type"));
    if (!read_element(body, "Message", message, sizeof message))
        snprintf(message, sizeof message, "%s", member_text(error, "message"));
    cJSON_Delete(error);
    if (code[0] && message[0])
        snprintf(body, size - (size_t)(body - reason), "%s: %s", code, message);
}

/* The events come newest first, and the stack itself forgets the reason during its rollback. */
static li_status explain_failure(emulator_stack *s, const stack_state *state)
{
    char reason[STACK_REASON_SIZE] = "";
    char *xml = NULL;
    const char *failure;

    call_stack(s, "DescribeStackEvents", NULL, &xml);
    failure = xml ? strstr(xml, "_FAILED</ResourceStatus>") : NULL;
    if (failure)
        read_element(failure, "ResourceStatusReason", reason, sizeof reason);
    free(xml);
    unwrap_service_error(reason, sizeof reason);
    return fail_stack(s, LI_E_INVALID, reason[0] ? reason : state->status);
}

/* ---- outputs */

/* A key has only letters and digits. */
static void name_output(const char *attribute, char key[OUTPUT_KEY_SIZE])
{
    size_t len = 0;

    for (; *attribute && len + 1 < OUTPUT_KEY_SIZE; attribute++)
        if (isalnum((unsigned char)*attribute))
            key[len++] = *attribute;
    key[len] = '\0';
}

static int read_output(const stack_state *state, const char *attribute, char value[OUTPUT_VALUE_SIZE])
{
    char key[OUTPUT_KEY_SIZE], element[OUTPUT_KEY_SIZE + 30];
    const char *found;

    name_output(attribute, key);
    snprintf(element, sizeof element, "<OutputKey>%s</OutputKey>", key);
    found = state->xml ? strstr(state->xml, element) : NULL;
    return found && read_element(found, "OutputValue", value, OUTPUT_VALUE_SIZE);
}

/* The template has the outputs that the stack has already, and that of `added` unless it is NULL. */
static char *write_template(const emulator_stack *s, const stack_state *state, const char *added)
{
    char key[OUTPUT_KEY_SIZE], value[OUTPUT_VALUE_SIZE];
    cJSON *template = cJSON_CreateObject();
    cJSON *resource = lii_doc_add_object(lii_doc_add_object(template, "Resources"), "Resource");
    cJSON *outputs = lii_doc_add_object(template, "Outputs");
    char *text;

    lii_doc_add_string(resource, "Type", s->resource->type);
    lii_doc_add(resource, "Properties", cJSON_Parse(s->resource->properties));
    lii_doc_add_string(lii_doc_add_object(lii_doc_add_object(outputs, "Ref"), "Value"), "Ref", "Resource");
    for (size_t i = 0; i < s->resource->n_attributes; i++) {
        const char *attribute = s->resource->attributes[i];
        cJSON *arguments;

        name_output(attribute, key);
        if (attribute != added && !read_output(state, attribute, value))
            continue;
        arguments = lii_doc_add_array(lii_doc_add_object(lii_doc_add_object(outputs, key), "Value"), "Fn::GetAtt");
        lii_doc_append(arguments, cJSON_CreateString("Resource"));
        lii_doc_append(arguments, cJSON_CreateString(attribute));
    }
    text = cJSON_PrintUnformatted(template);
    cJSON_Delete(template);
    return text;
}

/* An output cannot be a list, but ministack prints one in brackets. */
static cJSON *read_outputs(const emulator_stack *s, const stack_state *state)
{
    char value[OUTPUT_VALUE_SIZE];
    cJSON *values;

    if (!read_output(state, "Ref", value))
        return NULL;
    values = cJSON_CreateObject();
    lii_doc_add_string(values, "Ref", value);
    for (size_t i = 0; i < s->resource->n_attributes; i++) {
        const char *attribute = s->resource->attributes[i];

        if (read_output(state, attribute, value) && value[0] != '[')
            lii_doc_add_string(values, attribute, value);
    }
    return values;
}

/* ---- the deployment */

static int has_resource(const stack_state *state)
{
    return strcmp(state->status, "CREATE_COMPLETE") == 0 || strncmp(state->status, "UPDATE_", strlen("UPDATE_")) == 0;
}

/* Another server may have created the stack meanwhile, which is as good. */
static li_status send_template(emulator_stack *s, stack_state *state, const char *added)
{
    char *template = write_template(s, state, added);
    li_status status = LI_E_NOMEM;

    if (template)
        status = call_stack(s, has_resource(state) ? "UpdateStack" : "CreateStack", template, NULL);
    cJSON_free(template);
    if (status == LI_E_INVALID && strstr(s->reason, "No updates"))
        return LI_OK;
    if (status == LI_OK || (status == LI_E_INVALID && strstr(s->reason, "already exists")))
        status = wait_for_stack(s, state);
    if (status != LI_OK)
        return status;
    if (strcmp(state->status, "CREATE_COMPLETE") == 0 || strcmp(state->status, "UPDATE_COMPLETE") == 0)
        return LI_OK;
    return explain_failure(s, state);
}

/* An attribute that the emulator does not know fails the whole operation, so each is added by an update of its own. */
static li_status add_attributes(emulator_stack *s, stack_state *state)
{
    char value[OUTPUT_VALUE_SIZE];

    for (size_t i = 0; i < s->resource->n_attributes; i++) {
        const char *attribute = s->resource->attributes[i];
        li_status status = read_output(state, attribute, value) ? LI_OK : send_template(s, state, attribute);

        if (status != LI_OK && status != LI_E_INVALID)
            return status;
    }
    return LI_OK;
}

li_status cloudformation_deploy(emulator_stack *s, cJSON **values)
{
    stack_state state = { NULL, "" };
    li_status status = wait_for_stack(s, &state);

    if (status == LI_OK && state.status[0] && !has_resource(&state)) { /* its creation has failed before */
        status = call_stack(s, "DeleteStack", NULL, NULL);
        if (status == LI_OK)
            status = wait_for_stack(s, &state);
    }
    if (status == LI_OK)
        status = send_template(s, &state, NULL);
    if (status == LI_OK)
        status = add_attributes(s, &state);
    *values = read_outputs(s, &state);
    free(state.xml);
    if (status == LI_OK && !*values)
        return fail_stack(s, LI_E_INVALID, "the emulator returns no ID, so it may not know the type");
    if (status == LI_E_NOMEM)
        return fail_stack(s, status, "out of memory");
    return status;
}

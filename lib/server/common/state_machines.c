/* state_machines.c - lets a client create a state machine in the emulator although the server has created one of that
 * name from a template. Release 0.3 created none, so the scripts for it create their own. triggers.c calls this file,
 * only from jobs of proxies.c. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/common/proxy.h"

/* The names of the state machines that have a template's definition. Each value is its key. */
static lii_table of_templates = { .allocator = &lii_malloc_allocator };

/* Takes input. The caller deletes *output, unless output is NULL. */
static li_status call_states(const server_options *o, const char *operation, cJSON *input, cJSON **output)
{
    char *body = lii_doc_is_complete(input) ? cJSON_PrintUnformatted(input) : NULL;
    li_error err = LI_ERROR_INIT;
    li_status status = LI_E_NOMEM;
    char *response = NULL;
    char action[100];

    snprintf(action, sizeof action, "AWSStepFunctions.%s", operation);
    if (body)
        status = endpoints_ask(o, o->emulator, "states", action, body, &response, &err);
    if (output)
        *output = status == LI_OK ? cJSON_Parse(response) : NULL;
    free(response);
    cJSON_free(body);
    cJSON_Delete(input);
    return status;
}

static cJSON *input_for(const char *arn)
{
    cJSON *input = cJSON_CreateObject();

    lii_doc_add_string(input, "stateMachineArn", arn);
    return input;
}

cJSON *state_machine_describe(const server_options *o, const char *arn)
{
    cJSON *machine;

    call_states(o, "DescribeStateMachine", input_for(arn), &machine);
    return machine;
}

void state_machine_note_created(const char *name)
{
    char *copy;

    if (lii_table_get(&of_templates, name, strlen(name)))
        return;
    copy = strdup(name);
    if (copy && lii_table_put(&of_templates, copy, strlen(copy), copy, NULL) != LI_OK)
        free(copy);
}

/* An update cannot do all that CreateStateMachine can. */
static int needs_new_machine(const cJSON *machine, const cJSON *request)
{
    const char *type = member_text(request, "type")[0] ? member_text(request, "type") : "STANDARD";

    if (machine && strcmp(member_text(machine, "type"), type) != 0)
        return 1;
    return cJSON_IsTrue(cJSON_GetObjectItemCaseSensitive(request, "publish")) ||
           cJSON_GetArraySize(cJSON_GetObjectItemCaseSensitive(request, "tags")) > 0;
}

static li_status update_machine(const server_options *o, const char *arn, const cJSON *request)
{
    static const char *const members[] = { "definition", "roleArn", "loggingConfiguration", "tracingConfiguration",
                                           "encryptionConfiguration" };
    cJSON *input = input_for(arn);

    for (size_t i = 0; i < sizeof members / sizeof members[0]; i++) {
        const cJSON *value = cJSON_GetObjectItemCaseSensitive(request, members[i]);

        if (value)
            lii_doc_add(input, members[i], cJSON_Duplicate(value, 1));
    }
    return call_states(o, "UpdateStateMachine", input, NULL);
}

/* CreateStateMachine succeeds for a machine that is already as it asks. If the emulator refuses the update, it then
 * refuses the client's request too, and the template's machine stays. */
void state_machine_make_way(const server_options *o, const cJSON *request)
{
    const char *name = member_text(request, "name");
    cJSON *machine;
    char arn[300];

    if (!lii_table_get(&of_templates, name, strlen(name)) || !member_text(request, "definition")[0])
        return;
    snprintf(arn, sizeof arn, "arn:aws:states:%s:%s:stateMachine:%s", o->region, o->account, name);
    if (update_machine(o, arn, request) != LI_OK)
        return;
    machine = state_machine_describe(o, arn);
    if (needs_new_machine(machine, request))
        call_states(o, "DeleteStateMachine", input_for(arn), NULL);
    cJSON_Delete(machine);
    free(lii_table_remove(&of_templates, name, strlen(name)));
    log_line(LI_LOG_WARN,
             "a client has replaced the template's state machine %s; it gets the template's definition again when "
             "that changes or the server restarts",
             name);
}

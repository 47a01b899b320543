/* state_machines.c - prints the executions that fail in the emulator, and describes its state machines for triggers.c,
 * which calls this file from jobs of proxies.c.
 *
 * Once the server has seen a state machine, a rule in the emulator sends the status events of failed executions to the
 * queue that project/emulator.c polls. A synchronous execution has no event, so forward.c passes on its response. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/common/proxy.h"

li_status emulator_call_json(const server_options *o, const char *service, const char *action, cJSON *input,
                             cJSON **output, li_error *err)
{
    char *body = lii_doc_is_complete(input) ? cJSON_PrintUnformatted(input) : NULL;
    li_error unused = LI_ERROR_INIT;
    li_status status = LI_E_NOMEM;
    char *response = NULL;

    if (body)
        status = endpoints_ask(o, o->emulator, service, action, body, &response, err ? err : &unused);
    if (output)
        *output = status == LI_OK ? cJSON_Parse(response) : NULL;
    free(response);
    cJSON_free(body);
    cJSON_Delete(input);
    return status;
}

/* ---- failed executions */

#define FAILURE_PATTERN "{\"source\":[\"aws.states\"],\"detail\":{\"status\":[\"FAILED\",\"TIMED_OUT\"]}}"

/* Only jobs use it. */
static struct failure_rule {
    const server_options *options; /* NULL: there is no queue yet */
    char queue_arn[300];
    int is_needed, is_sent;
} failure_rule;

static uint64_t reporting_since_ms; /* the queue may have the failures from before this run */

/* The rule has the name of its queue. */
static void send_failure_rule(void)
{
    const char *colon = strrchr(failure_rule.queue_arn, ':');
    cJSON *input, *target;
    li_status status;

    if (!failure_rule.is_needed || failure_rule.is_sent || !colon)
        return;
    input = cJSON_CreateObject();
    lii_doc_add_string(input, "Name", colon + 1);
    lii_doc_add_string(input, "EventPattern", FAILURE_PATTERN);
    status = emulator_call_json(failure_rule.options, "events", "AWSEvents.PutRule", input, NULL, NULL);
    if (status == LI_OK) {
        input = cJSON_CreateObject();
        lii_doc_add_string(input, "Rule", colon + 1);
        target = lii_doc_append(lii_doc_add_array(input, "Targets"), cJSON_CreateObject());
        lii_doc_add_string(target, "Id", "lambdainvoked");
        lii_doc_add_string(target, "Arn", failure_rule.queue_arn);
        status = emulator_call_json(failure_rule.options, "events", "AWSEvents.PutTargets", input, NULL, NULL);
    }
    failure_rule.is_sent = status != LI_E_IO && status != LI_E_TIMEOUT;
    if (failure_rule.is_sent && status != LI_OK)
        log_line(LI_LOG_INFO, "failed executions of state machines are not printed, because the emulator refuses an "
                              "EventBridge rule for them");
}

void state_machines_need_reports(void)
{
    failure_rule.is_needed = 1;
    send_failure_rule();
}

typedef struct failure_queue_job {
    proxies_job job;
    const server_options *options;
    char queue_arn[sizeof failure_rule.queue_arn];
} failure_queue_job;

static void run_failure_queue_job(proxies_job *job)
{
    failure_queue_job *j = (failure_queue_job *)job;

    failure_rule.options = j->options;
    memcpy(failure_rule.queue_arn, j->queue_arn, sizeof j->queue_arn);
    failure_rule.is_sent = 0;
    send_failure_rule();
    free(j);
}

void state_machines_report_to(const server_options *o, const char *queue_arn)
{
    failure_queue_job *j = malloc(sizeof *j);

    if (reporting_since_ms == 0)
        reporting_since_ms = clock_ms(CLOCK_REALTIME);
    if (!j) {
        log_line(LI_LOG_WARN, "failed executions of state machines are not printed: out of memory");
        return;
    }
    j->job.run = run_failure_queue_job;
    j->options = o;
    snprintf(j->queue_arn, sizeof j->queue_arn, "%s", queue_arn);
    proxies_post(&j->job);
}

static void print_failure(const cJSON *execution)
{
    const char *status = member_text(execution, "status");
    const char *machine = strrchr(member_text(execution, "stateMachineArn"), ':');
    const char *error = member_text(execution, "error");
    const char *cause = member_text(execution, "cause");

    if (strcmp(status, "FAILED") != 0 && strcmp(status, "TIMED_OUT") != 0)
        return;
    machine = machine ? machine + 1 : "";
    if (!error[0])
        error = status;
    log_line(LI_LOG_WARN, "the execution %.80s of the state machine %.80s failed: %.256s%s%.600s",
             member_text(execution, "name"), machine, error, cause[0] ? ": " : "", cause);
}

int state_machines_take_event(const char *body)
{
    enum { CLOCK_SKEW_MS = 2000 };
    cJSON *event = strstr(body, "aws.states") ? cJSON_Parse(body) : NULL;
    const cJSON *execution = cJSON_GetObjectItemCaseSensitive(event, "detail");
    const cJSON *stop = cJSON_GetObjectItemCaseSensitive(execution, "stopDate");
    int is_of_states = strcmp(member_text(event, "source"), "aws.states") == 0;
    int is_old = cJSON_IsNumber(stop) && stop->valuedouble + CLOCK_SKEW_MS < (double)reporting_since_ms;

    if (is_of_states && !is_old)
        print_failure(execution);
    cJSON_Delete(event);
    return is_of_states;
}

void state_machines_take_response(li_slice body)
{
    cJSON *execution = cJSON_ParseWithLength(body.ptr, body.len);

    print_failure(execution);
    cJSON_Delete(execution);
}

/* ---- definitions */

cJSON *state_machine_describe(const server_options *o, const char *arn)
{
    cJSON *input = cJSON_CreateObject();
    cJSON *machine;

    state_machines_need_reports();
    lii_doc_add_string(input, "stateMachineArn", arn);
    emulator_call_json(o, "states", "AWSStepFunctions.DescribeStateMachine", input, &machine, NULL);
    return machine;
}

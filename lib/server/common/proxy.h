/* proxy.h - what proxy.c, proxies.c, state_machines.c, triggers.c and forward.c share to let ministack invoke the
 * server's functions. */
#ifndef SERVER_COMMON_PROXY_H
#define SERVER_COMMON_PROXY_H

#include "server/common/common.h"

/* ---- proxy.c: calls to ministack, which wait for its response. LI_E_IO and LI_E_TIMEOUT: it did not respond. */

/* Errors: LI_E_NOTSUP the emulator is not a ministack that has Lambda. */
li_status proxy_probe(const server_context *context, li_error *err);
/* Calls visit for each proxy of any lambdainvoked. */
li_status proxy_each(const server_context *context, void (*visit)(const char *name, int leads_here), li_error *err);
/* Errors: LI_E_NOT_FOUND ministack has no function of this name. */
li_status proxy_check(const server_context *context, const char *name, li_error *err);
/* Creates or updates a proxy. qualifiers is an array with the names of the function's versions and aliases.
 * Errors: LI_E_CONFLICT ministack has another function of this name; LI_E_VALIDATION it has another account ID. */
li_status proxy_put(const server_context *context, const char *name, const cJSON *qualifiers, li_error *err);
/* Deletes the function of this name only if it is a proxy that leads to this server. */
li_status proxy_delete(const server_context *context, const char *name, li_error *err);
/* Asks ministack to send the tasks of state machines for a service to this server, and returns whether it will. Only
 * the ministack of `lambdainvoke dev` can. */
int proxy_ask_for_tasks(const server_context *context, const char *service);

/* ---- proxies.c */

typedef struct proxies_job {
    struct proxies_job *next;
    void (*run)(struct proxies_job *job); /* it frees the job */
} proxies_job;

/* Runs the job on the thread of the proxies, after the update that proxies_update has asked for. Needs --emulator. */
void proxies_post(proxies_job *job);
/* The next five are only for jobs. */
/* Creates or updates the proxy of a function, and returns why the emulator cannot invoke it, or NULL. */
const char *proxies_prepare(const char *name);
/* The same, but leaves a name free that is free in the emulator. */
const char *proxies_check(const char *name);
/* The same as proxies_prepare, but the function may not have been deployed yet. */
const char *proxies_expect(const char *name);
/* From now on, a function of this name has a proxy. If it has one already, the emulator is not called. */
void proxies_want(const char *name);
void proxies_want_all(void);

/* ---- state_machines.c */

/* Calls --emulator and waits for it. Takes input. The caller deletes *output, unless output is NULL. */
li_status emulator_call_json(const server_options *o, const char *service, const char *action, cJSON *input,
                             cJSON **output, li_error *err);
/* From now on, the emulator sends the failures of executions to its queue with this ARN. Needs --emulator. */
void state_machines_report_to(const server_options *o, const char *queue_arn);
/* Returns whether a message of that queue is such a failure, and prints it. Only for the main loop. */
int state_machines_take_event(const char *body);
/* Prints the failure in a response of StartSyncExecution, if it has one. Any thread. */
void state_machines_take_response(li_slice body);

/* The rest is only for jobs. */
/* Returns the response of DescribeStateMachine, for the caller to delete, or NULL. */
cJSON *state_machine_describe(const server_options *o, const char *arn);
/* Call it when a state machine is created, so that the failures of its executions are printed. */
void state_machines_need_reports(void);

/* ---- triggers.c */

/* Whether the request may create a trigger, start a state machine or name a function, and therefore needs proxies. */
int triggers_are_in(const char *service, const li_api_request *request);
/* Warns of the triggers in such a request that cannot work. If has_proxies is 1, it must be called within a job, and
 * also creates the proxies that the request needs. */
void triggers_check_request(const server_context *context, const char *service, const li_api_request *request,
                            int has_proxies);

#endif

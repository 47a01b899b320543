/* bridge.h - what the Python, Node.js and Go packages do with a project and an emulator (li_private_bridge_call in
 * base/private/emulator.h). The bridge does no network I/O: it returns each request for the emulator, and its caller comes back
 * with the response. So it also works in Node.js, which cannot wait inside a call.
 *
 * A message from the caller begins a *task*, or adds *jobs*. A job is one or more requests in a row. The bridge works off
 * all jobs, oldest first, and then continues the task, which may add further jobs.
 *
 *   bridge.c    the messages, and that loop
 *   load.c      the tasks: reading a project and applying it
 *   services.c  requests and errors in the protocols of the services, and the jobs for the calls of a task
 *   streams.c   the jobs that copy records from the emulator's DynamoDB streams to the engine's
 *   objects.c   the events of a request to S3 */
#ifndef LII_TEMPLATE_BRIDGE_H
#define LII_TEMPLATE_BRIDGE_H

#include "base/error.h"
#include "template/project/project.h"

typedef struct li_private_bridge lii_bridge;
typedef struct lii_bridge_job lii_bridge_job;

/* Returns LI_E_WOULD_BLOCK to be called again after the jobs. */
typedef li_status (*lii_bridge_task)(lii_bridge *b, li_error *err);
/* Takes the response to a job's request. To go on, it gives the job another request. */
typedef li_status (*lii_bridge_step)(lii_bridge *b, lii_bridge_job *job, int status, const char *body, li_error *err);

struct lii_bridge_job {
    lii_bridge_job *next;
    cJSON *request; /* as the caller gets it; NULL while its response is taken */
    lii_bridge_step take;
    const char *operation; /* of the request; it lives as long as the job */
    cJSON *state;          /* an object for the job's own use */
    unsigned n_attempts;
};

struct li_private_bridge {
    li_engine *engine;
    li_api *api;
    lii_pointers stacks;   /* of all loads, oldest first */
    lii_json_map *exports; /* the Pairs that those stacks pass to a later one, by the name of an export or a function */
    lii_json_map *tables;  /* by name, the StreamArn and the Shards of each table whose stream is copied */

    lii_bridge_task task; /* NULL: there is none */
    lii_bridge_job *first, *last;

    /* of the current load */
    cJSON *settings; /* the message Read */
    li_project *project;
    li_stack *stack;         /* NULL before Apply */
    lii_json_map *responses; /* the Status, and the Body or Error, by the text of each call that has been made */
    lii_json_map *existing;  /* the tables that the emulator had already */
    cJSON *warnings;         /* of the parameters that could not be read from SSM */
    char *parameter;         /* the last value from SSM */
    int is_out_of_memory;
};

/* ---- bridge.c */
lii_bridge_job *lii_bridge_add_job(lii_bridge *b); /* the caller gives it a request. NULL: out of memory */

/* ---- load.c */
li_status lii_bridge_begin_read(lii_bridge *b, cJSON *settings); /* takes settings */
li_status lii_bridge_begin_apply(lii_bridge *b, li_error *err);
void lii_bridge_end_load(lii_bridge *b);
int lii_bridge_has_server(const lii_bridge *b); /* whether the load's emulator is a server, and not moto's mock_aws */

/* ---- services.c */
/* Give a job a request. input is deleted. Errors: LI_E_NOMEM; those of lii_service_call_encode. */
li_status lii_bridge_ask(lii_bridge *b, lii_bridge_job *job, const char *service, const char *operation, cJSON *input,
                         lii_bridge_step take);
li_status lii_bridge_ask_s3(lii_bridge *b, lii_bridge_job *job, const char *operation, const char *target,
                            lii_bridge_step take); /* a GET */
/* The status for a response. LI_E_CONFLICT and LI_E_NOT_FOUND are about the resource; LI_E_NOTSUP says that the emulator
 * does not have the operation, and LI_E_IO that it has refused the request for another reason. */
li_status lii_bridge_judge(const lii_bridge_job *job, int status, const char *body, li_error *err);
int lii_bridge_refuses_short_tables(lii_bridge *b); /* asks the emulator; 0 until it has responded */
/* As li_apply_options.service. The first time, it adds a job for the call and returns LI_E_WOULD_BLOCK. */
li_status lii_bridge_call_service(void *bridge, const char *service, const char *operation, const char *input,
                                  const li_writer *output, li_error *err);

/* ---- streams.c and objects.c add jobs. exchange is the message Observe. */
li_status lii_bridge_open_tables(lii_bridge *b); /* those of the current load */
li_status lii_bridge_observe_dynamodb(lii_bridge *b, const cJSON *exchange);
li_status lii_bridge_observe_s3(lii_bridge *b, cJSON *exchange, li_error *err);

#endif

/* private.h - functions that one of our libraries exports only to our other libraries, the server and the packages.
 *
 * They are no part of a release: this header is not installed, the manual does not describe them, and any version may
 * change or remove them. Declare such a function here with LI_API and a name that begins with li_private_, and list it
 * in its library's symbols.txt with the version "private". It then gets the version node li_private_VERSION, so the
 * loader refuses to mix libraries of different versions. tests/house/symbols.sh checks these rules. */
#ifndef LII_BASE_PRIVATE_H
#define LII_BASE_PRIVATE_H

#include <stdio.h>
#include <string.h>

#include <lambdainvoke/api.h>
#include <lambdainvoke/event.h>
#include <lambdainvoke/explore.h>
#include <lambdainvoke/function.h>
#include <lambdainvoke/invocation.h>
#include <lambdainvoke/log.h>
#include <lambdainvoke/sources.h>
#include <lambdainvoke/trigger.h>

/* ---- the core */

/* Delete the history's log lines of one log group. Its other entries stay. */
LI_API void li_private_history_delete_logs(li_engine *engine, const char *log_group);

/* Check that Lambda would accept the config's retries and maximum age. The Lambda API and the packages call it before
 * li_event_config_put, which accepts more. Errors: LI_E_VALIDATION. */
LI_API li_status li_private_event_config_check(const li_event_config *config, li_error *err);

/* The engine's queue, borrowed. Its ops are the engine's copy. Errors: LI_E_FORKED; LI_E_MISUSE in a listener. */
LI_API li_status li_private_engine_get_queue(li_engine *engine, li_queue *queue, li_error *err);

/* From now on, each send of an event, a message, a record or a source event to this engine returns the error of refuse.
 * So does a change of its triggers, its mappings or the settings of its functions. Only the first call in a process has an
 * effect. No handler may be running. err may be NULL. refuse may run under a lock, so it must not call the library. */
typedef li_status (*li_private_send_refusal)(const char *what, li_error *err);
LI_API void li_private_sends_refuse(li_engine *engine, li_private_send_refusal refuse);

/* The result of a feeder's poll. */
enum {
    LI_PRIVATE_FEED_MORE, /* it has found events, and there may be more */
    LI_PRIVATE_FEED_EMPTY,
    LI_PRIVATE_FEED_BUSY, /* the source is locked */
    LI_PRIVATE_FEED_FAILED
};

typedef struct li_private_feeder {
    /* Runs on a worker or in a step, one call at a time, and not during a shutdown. Returns LI_PRIVATE_FEED_*. */
    int32_t (*poll)(void *self);
    void (*free)(void *self); /* called by li_engine_free, before the queue is closed */
    void *self;
    const char *path;         /* a write to this file causes a poll; borrowed until free */
    const char *log_path;     /* the same for a file that may be missing */
    uint64_t watched_poll_ms; /* the interval while these are watched, for writes that the system does not report */
    /* Runs like poll, and also during a drain. Returns 1 if a due row waits, or if that cannot be read. It then writes the
     * row's function, or an empty string. */
    int32_t (*find_due)(void *self, char *function, size_t size);
} li_private_feeder;

/* Poll a source of events from now on. An engine must get at most one feeder. Errors: LI_E_NOMEM, and free is not called. */
LI_API li_status li_private_engine_feed(li_engine *engine, const li_private_feeder *feeder);

/* The control socket of a queue in FILE is FILE-control. control/request.c describes its requests. */
#define LII_CONTROL_SUFFIX "-control"
enum { LII_CONTROL_MAX_REQUEST = 4096 };

/* Serve it until the engine is freed. file is absolute, and the engine has locked it. Errors: see li_sqlite_control_listen. */
LI_API li_status li_private_control_listen(li_engine *engine, const char *file, li_error *err);
/* Carry out a request, and replace the buffer's content with one line of JSON, also for a request that fails.
 * Errors: LI_E_NOMEM, and the request may have taken effect. */
struct lii_buf;
LI_API li_status li_private_control_call(li_engine *engine, const char *request, size_t len, struct lii_buf *response);

/* li_jobs_retry_all in steps, for a queue that is reached through such requests (control/retry.c). */
typedef struct lii_retry_run lii_retry_run;
typedef struct lii_retry_client {
    /* Sets the response only on success. It must live until the next call. */
    li_status (*send)(void *sender, li_slice request, li_slice *response, li_error *err);
    void *sender;
    const li_allocator *allocator;
} lii_retry_client;
/* Collects these jobs. Without IDs, it collects the failed jobs of the function, or of all if that is NULL. Free *run also after an error. */
LI_API li_status li_private_retry_begin(const lii_retry_client *client, const char *function, const li_id *ids,
                                        size_t n_ids, lii_retry_run **run, li_error *err);
/* Retries the next batch. Repeat it until it sets *is_done or fails. */
struct li_retried_job;
LI_API li_status li_private_retry_step(lii_retry_run *run, void (*each)(void *user, const struct li_retried_job *job),
                                       void *user, int *is_done, li_error *err);
LI_API void li_private_retry_free(lii_retry_run *run);

/* liblambdainvoke-sqlite: as li_sqlite_open, for a short time. A process that opens the file meanwhile waits for it. */
LI_API li_status li_private_sqlite_visit(const char *path, li_queue *queue, li_store *store, li_error *err);
/* liblambdainvoke-postgres: as li_part_open, but it neither creates nor upgrades the tables. */
LI_API li_status li_private_postgres_visit(const char *uri, li_queue *queue, li_store *store, li_error *err);

/* The IDs of a template's triggers are this prefix and 16 hexadecimal digits. */
#define LII_TEMPLATE_TRIGGER "template-"

static inline int lii_is_template_trigger(const char *id)
{
    size_t len = strlen(LII_TEMPLATE_TRIGGER);

    if (strncmp(id, LII_TEMPLATE_TRIGGER, len) != 0)
        return 0;
    return strlen(id + len) == 16 && strspn(id + len, "0123456789abcdef") == 16;
}

/* The triggers that a template wants. The callbacks must not call the engine. */
typedef struct li_private_routing {
    const li_trigger_spec *specs; /* each has an ID of its own */
    size_t n_specs;
    /* Returns 1 if an existing trigger is to be removed unless a spec has its ID. */
    int (*is_owned)(void *user, const char *id);
    /* Receives the error of each spec that is refused. Returns 0 to go on without that spec. */
    int (*refuse)(void *user, size_t index, const li_error *err);
    void *user;
    int is_check_only; /* 1: change nothing */
} li_private_routing;

/* Make the engine's triggers match the specs, with one write to the store. Each source event meets either the old
 * triggers or the new ones. A trigger that already matches its spec is not touched.
 * Errors: LI_E_VALIDATION a spec was refused; LI_E_NOMEM; those of the store. Nothing has changed then. */
LI_API li_status li_private_triggers_deploy(li_engine *engine, const li_private_routing *routing, li_error *err);

/* ---- the core: the faults of an explored test, for the packages. The Python and Go packages repeat these declarations. */

/* Pass the message of the test's failure before li_explorer_end, for the accepted findings that end with " => text". */
LI_API void li_private_explorer_message(li_explorer *explorer, const char *message);
/* Fill bytes with values that are the same in each scenario. Returns 0 if the handler is to get real random ones instead. */
LI_API int li_private_explorer_random(li_explorer *explorer, unsigned char *bytes, size_t n);
/* li_explore_call for an HTTP request that is not the AWS SDK's. host has no port, which may differ between runs. possible may
 * have LI_EXPLORE_CRASH, _ERROR, _DELAY and _LOST_RESPONSE. A method that only reads gets no fault. */
LI_API uint32_t li_private_explore_http(li_invocation *invocation, const char *method, const char *host,
                                        const char *where, uint32_t possible);
/* Choose and carry out the faults of a handler's call of an AWS SDK. Only one thread at a time may call this for an engine.
 *
 * A request has Service, Operation, Target (its path and query), Headers with names in lower case, and Body. Leave Body out if it
 * is a stream, and for S3 unless the method is POST. A response has Status, Headers and Body, which is text.
 * A message is a JSON object with one of these members:
 *   Announce  a request that the handler is about to make, once for each call. Only this message needs the invocation. Where is
 *             the line of the call. Possible has those of LI_EXPLORE_CRASH, _RESEND, _ERROR and _DELAY that the caller can carry
 *             out. IsReal says that the request may go to AWS itself.
 *             The reply has Fault. The caller carries out those four and LI_EXPLORE_PAUSE. For LI_EXPLORE_ERROR, the reply has
 *             Error with Code, Message and Status, and the same as a Response.
 *   Send      the request, each time that the caller would send it. Fault is that of the announcement.
 *   Response  to the last Request of the Exchange with that number. Its Status is 0 if there was none.
 * The reply to Send and Response is one of these:
 *   Exchange  and Request. Send the call's request, with the Operation, Headers and Body of Request if it has them, and pass the
 *             Response. With IsOwn, the request is the library's own: it skips the role and the test's fakes, and an error in
 *             sending it must not reach the handler. Such a request has the header x-lambdainvoke-own, and fires no trigger.
 *   Response  Give this to the SDK.
 *   nothing   Give the SDK the response to the last request without IsOwn. If there was none, send the call's request as it is.
 * Errors: LI_E_INVALID; LI_E_NOMEM; the writer's. */
LI_API li_status li_private_explore_sdk(li_engine *engine, li_invocation *invocation, const char *message,
                                        const li_writer *reply);
#define LII_OWN_REQUEST_HEADER "x-lambdainvoke-own"

/* ---- the core: names and tests (lib/wiring, lib/kit) */

/* Note that a template calls a resource by this alias. type is an LI_RESOURCE_*. Errors: LI_E_NOMEM. */
LI_API li_status li_private_name_declare(li_engine *engine, int32_t type, const char *alias, const char *name);

/* The state of one settle(). The Python package repeats these declarations. new returns NULL if memory runs out. */
typedef struct li_private_settling li_private_settling;
LI_API uint64_t li_private_settling_default(uint64_t n_inputs); /* max_runs for so many messages and events */
LI_API li_private_settling *li_private_settling_new(li_engine *engine, uint64_t max_runs);
LI_API void li_private_settling_free(li_private_settling *settling);
/* Call it before each run. Errors: LI_E_FULL this is a loop. */
LI_API li_status li_private_settling_count(li_private_settling *settling, const char *function, li_error *err);
/* Call it after each step of the clock. Returns LI_OK if nothing is pending, and LI_E_WOULD_BLOCK for another step.
 * Errors: LI_E_RECURSION; LI_E_BUSY the pending work never runs; LI_E_NOMEM. */
LI_API li_status li_private_settling_check(li_private_settling *settling, li_error *err);

/* What a package's test hears. The Python and Go packages repeat the declarations from here to li_private_secret_variable. */
enum {
    LI_PRIVATE_HEAR_NOTE,         /* a line for the timeline */
    LI_PRIVATE_HEAR_LOSS,         /* lost work, which the package prints once for each key */
    LI_PRIVATE_HEAR_INJECTED_LOSS /* the same after a fault of exploring, which is not printed */
};
/* It may run under a lock, so it may call only what a logger may. */
typedef void (*li_private_hear)(void *user, int32_t what, const char *key, const char *text);
/* No other thread may use the engine meanwhile. Pass NULL before the engine ends, because that discards its work. */
LI_API void li_private_test_listen(li_engine *engine, li_private_hear hear, void *user);

/* Call it after time has passed. Local queues and streams report their expired items only when something looks at them. */
LI_API void li_private_test_find_expired(li_engine *engine);

/* For the report of a test: list the work that settling would run, and the disabled mappings, for which is_pending is 0.
 * function is "" for the engine's own work. */
typedef void (*li_private_waiting)(void *user, const char *function, const char *what, int32_t is_pending);
LI_API void li_private_test_each_waiting(li_engine *engine, li_private_waiting each, void *user);

/* Where an SDK would find the developer's credentials, such as "~/.aws", or NULL. */
LI_API const char *li_private_find_identity(void);
/* The environment variables that give access to AWS without a key, and that handlers do not get. NULL follows the last. */
LI_API const char *li_private_secret_variable(size_t index);

/* What liblambdainvoke-template adds to a test. close is called before the engine is freed, and free after it. */
struct li_http_occurrence;
typedef struct li_private_test_project {
    li_status (*send)(struct li_private_test_project *project, const struct li_http_occurrence *request,
                      li_trigger_answered done, void *user);
    void (*close)(struct li_private_test_project *project);
    void (*free)(struct li_private_test_project *project);
} li_private_test_project;
/* Returns where the test keeps it, or NULL with LI_E_MISUSE in err if the engine is not a test. */
LI_API li_private_test_project **li_private_test_get_project(li_engine *test, li_error *err);
/* Both take the JSON of li_project_describe. Errors: LI_E_NOMEM. */
LI_API void li_private_test_add_problems(li_engine *test, li_slice description);
LI_API li_status li_private_test_add_resources(li_engine *test, li_slice description);

/* ---- the core: corrections for moto */

/* Returns 1 if a shard of a DynamoDB stream has the ID that moto gives to all its shards. */
LI_API int li_private_moto_is_shard(const char *id);
/* Write a JSON list of DynamoDB stream records, in one piece, without those that DynamoDB would not have: a record whose
 * two images are equal, and the first of two INSERTs of an item. Errors: LI_E_JSON; LI_E_NOMEM; those of the writer. */
LI_API li_status li_private_moto_correct_records(const char *records, size_t len, const li_writer *to);
/* Returns 1 if a notification of moto is about an inner step of an upload, which S3 does not report.
 *   event_name   as in a record, without "s3:"
 *   operation    the one that caused it; NULL: it is not known
 *   follows_put  without operation: whether the previous notification was an ObjectCreated:Put of the same object */
LI_API int li_private_moto_is_inner_step(const char *event_name, const char *etag, const char *operation,
                                         int follows_put);

struct cJSON;
struct li_api;

/* liblambdainvoke-api: create a template's queue, topic or stream with the checks of CreateQueue, CreateTopic and
 * CreateStream. One that exists is updated, and attributes that are not given get their defaults. A queue keeps its
 * tags. */
LI_API li_status li_private_queue_deploy(struct li_api *api, const char *name, const struct cJSON *attributes,
                                         li_error *err);
LI_API li_status li_private_topic_deploy(struct li_api *api, const char *name, const struct cJSON *attributes,
                                         li_error *err);
LI_API li_status li_private_stream_deploy(struct li_api *api, const char *name, const struct cJSON *properties,
                                          li_error *err);

/* The package of a template's function or layer may only name a folder. For a download of that package, pack gives the
 * folder's files to write, as a zip file. It returns LI_E_NOT_FOUND for any other package, and is called from any thread
 * with the user of li_api_options. Set it before the first request. */
typedef li_status (*li_private_packer)(void *user, const char *sha256,
                                       li_status (*write)(void *to, const char *bytes, size_t len), void *to,
                                       li_error *err);
LI_API void li_private_api_set_packer(struct li_api *api, li_private_packer pack);

/* The name in the samconfig of the stack that the caller names, or "". project may be NULL. */
struct li_project;
LI_API const char *li_private_project_get_stack_name(const struct li_project *project);

/* What lambdainvoked adds to li_project_read. */
typedef struct li_private_project_input {
    const char *const *paths; /* one or more, each as the path of li_project_read */
    size_t n_paths;
    /* Returns the value of an SSM parameter, which stays valid until the next call, or NULL. The member may be NULL. */
    const char *(*find_parameter)(void *user, const char *name);
    void *user;
    const char *names;  /* the result of li_private_project_print_names for the last deployment; NULL: there is none */
    const char *record; /* without names, what an earlier release has saved with li_stack_save; may be NULL */
} li_private_project_input;
struct li_project_options;
LI_API li_status li_private_project_read(const li_private_project_input *input,
                                         const struct li_project_options *options, struct li_project **project,
                                         li_error *err);
struct lii_diagnostic;
struct li_template;
/* The roles, policies and resources of a template, as the JSON list that li_private_roles_new takes. */
LI_API const char *li_private_template_get_facts(const struct li_template *t);
/* The names of the parameters that have an empty Default and no given value, as a JSON list. */
LI_API const char *li_private_template_get_empty_parameters(const struct li_template *t);
/* The diagnostic behind li_project_get_problem, or NULL after the last. */
LI_API const struct lii_diagnostic *li_private_project_get_diagnostic(const struct li_project *project, size_t i);
/* Why the last li_project_locate_code has found no code that can run. It has no place and no resource, and lives as long
 * as that call's result. Its effect is NULL if there is no such problem. */
LI_API const struct lii_diagnostic *li_private_project_get_code_problem(const struct li_project *project);
/* From now on, li_project_apply also passes each diagnostic to listener, which borrows it. */
LI_API void li_private_project_listen(struct li_project *project,
                                      void (*listener)(void *user, const struct lii_diagnostic *d), void *user);
struct lii_skipped;
/* Takes the list of the resources that functions refer to and whose types are not implemented, and of the exports that
 * lead to them. The caller frees it (base/skipped.h), and a second call finds none. Errors: LI_E_NOMEM. */
LI_API li_status li_private_project_take_skipped(struct li_project *project, struct lii_skipped **chosen);
/* Whether any stack has a Cognito user pool. Call it before li_private_project_take_skipped. */
LI_API int32_t li_private_project_has_user_pool(const struct li_project *project);
/* The prefix of a parameter KEY.Ref=VALUE or KEY.ATTRIBUTE=VALUE, which replaces an invented value of such a resource. */
#define LI_PRIVATE_EMULATOR_VALUE "Fn::Emulator:"
/* The stacks of a project that was read without errors, and the names of their resources. Until it is deployed, the
 * resources that it no longer has keep their names too. The caller frees the JSON. NULL: out of memory. */
LI_API char *li_private_project_print_names(const struct li_project *project, int is_deployed);
/* The real path of the templates' folder for the path at index i, or NULL after the last. first_template may be NULL. */
LI_API const char *li_private_project_get_root(const struct li_project *project, size_t i, const char **first_template);
/* The path of the template that has this call, which must have code. */
struct li_template_call;
LI_API const char *li_private_project_get_call_path(const struct li_project *project,
                                                    const struct li_template_call *call);
/* Whether a call is an output or an SSM parameter whose value depends on no resource, import or stored value. It is
 * known only with LI_PRIVATE_TEMPLATE_SKIPPED. */
LI_API int li_private_call_is_literal(const struct li_template_call *call);

/* Call visit with each row of these tables, whose names are separated by commas. The database is not changed, and its
 * schema is not upgraded. *schema receives the schema's version, or 0 if there are no tables that can be read. */
typedef li_status (*li_private_row_visitor)(void *user, const char *table, const char *key, const char *value);
LI_API li_status li_private_postgres_peek(const char *uri, const char *tables, li_private_row_visitor visit, void *user,
                                          uint32_t *schema, li_error *err);

/* Limits the execution environments of the executor with this self to max processes, which must not be 0. Call it once,
 * before any function of the executor runs. capacity reads from the attributes of a function on Managed Instances how
 * many environments share a process. It is called under the engine's lock.
 * Errors: LI_E_CONFLICT there is a limit already; LI_E_NOMEM. */
LI_API li_status li_private_limit_processes(li_engine *engine, const void *executor, uint32_t max,
                                            uint32_t (*capacity)(const char *attributes, size_t len));

/* Where the output of an execution environment is logged. It is a copy, so it may outlive the environment. */
typedef struct li_private_log_stream {
    int32_t level; /* the ApplicationLogLevel; 0 with the text format */
    char function[75];
    char group[513];
    char name[136];
} li_private_log_stream;

/* Describe the log stream of the environment that is being initialized. Errors: LI_E_NOMEM. */
LI_API li_status li_private_log_stream_read(li_init *init, li_private_log_stream *stream);
/* Log output that belongs to no invocation, to the logger and to the engine's history. Either may be NULL. */
LI_API void li_private_log_stream_write(const li_private_log_stream *stream, const li_logger *logger, li_engine *engine,
                                        const char *request_id, li_slice text);

/* As li_invocation_each_variable, for the execution environment that is being initialized. */
LI_API void li_private_init_each_variable(li_init *init, li_variable_visitor each, void *user);

/* As li_function_create, but a function that exists gets the spec's settings in place of its own. It keeps its events,
 * versions, aliases and reserved concurrency. If it has these settings already, nothing happens. */
LI_API li_status li_private_function_replace(li_engine *engine, const li_function_spec *spec, li_error *err);

/* A template is about to delete this function, or an alias of it. The queued events that have no failure destination
 * are then dropped after a second, and not after their retries. */
LI_API void li_private_events_undeploy(li_engine *engine, const char *name);

/* As li_local_stream_new, but a stream that exists gets the retention period and the number of shards.
 * Errors: also LI_E_FULL it has too many closed shards for that, and has changed only in part. */
LI_API li_status li_private_stream_put(li_engine *engine, const li_local_stream_options *options, li_error *err);

/* The option "unsupported" of a route ends in this text if only its protection keeps it from being served. An option of
 * its own would make the route unreadable for release 0.3, in the same cluster. */
#define LII_OPENING_ADVICE "To serve it without protection, use --no-authorizers."

static inline int lii_has_opening_advice(li_slice text)
{
    size_t len = strlen(LII_OPENING_ADVICE);

    return text.len >= len && memcmp(text.ptr + text.len - len, LII_OPENING_ADVICE, len) == 0;
}

/* This engine serves the routes of templates without authorizers, API keys and unsupported protections. Nothing is
 * stored, so other engines still protect them. Call it before anything else reads the triggers. Errors: LI_E_NOMEM. */
LI_API li_status li_private_routes_open(li_engine *engine);

/* Events and records wait while can_run of their function's executor returns 0, as they do with a shared queue. Call it
 * before the engine runs. */
LI_API void li_private_engine_await_code(li_engine *engine);

/* An invocation that has ended. Its texts live during the callback. */
typedef struct li_private_invocation {
    li_id id;
    const char *function;
    const char *status;   /* "success", "error" or "timeout" */
    uint64_t duration_ns; /* with the init phase */
    uint32_t attempt;     /* of an asynchronous event, from 1 */
    int is_event;
} li_private_invocation;

/* Any thread calls these, and they must not call the engine. */
typedef struct li_private_observer {
    /* Comes before the invocations with this ID begin. kind is that of a trigger or a mapping, or "function-url".
     * n_records is 0 except for a batch. */
    void (*caused)(const li_id *id, const char *kind, const char *source_arn, size_t n_records);
    void (*ended)(const li_private_invocation *invocation);
} li_private_observer;

/* Call it before the engine runs anything. The observer must outlive the engine. */
LI_API void li_private_observer_set(li_engine *engine, const li_private_observer *observer);
/* Calls `caused` of the engine's observer, if it has one. */
LI_API void li_private_observer_note_cause(li_engine *engine, const li_id *id, const char *kind, const char *source_arn,
                                           size_t n_records);

/* An API of API Gateway, or a load balancer. */
typedef struct li_private_api {
    const char *kind; /* "apigw-rest" or "apigw-http"; NULL: it has no such route */
    size_t n_stages;  /* of those routes */
    int has_default_stage;
    int is_websocket;
    char target_group[1100]; /* of a load balancer, or "" */
} li_private_api;

/* Describe the API or load balancer with this name. One that does not exist is empty. Errors: LI_E_NOMEM. */
LI_API li_status li_private_api_describe(li_engine *engine, li_slice name, li_private_api *info);

/* ---- liblambdainvoke-template: projects and emulators, for the packages */

typedef li_status (*li_private_service)(void *user, const char *service, const char *operation, const char *input,
                                        const li_writer *output, li_error *err); /* as li_apply_options.service */
/* Read an SSM parameter for li_private_project_input.find_parameter. The caller frees *value. err must not be NULL.
 * Errors: LI_E_NOT_FOUND; LI_E_JSON; LI_E_NOMEM; those of service. */
LI_API li_status li_private_ssm_read(li_private_service service, void *user, const char *name, char **value,
                                     li_error *err);

/* Append to an array the arguments that `sam build` passes to esbuild. code is that of a function's call, and source is
 * its folder. If handler is NULL, the entry points are left out. Check the array with lii_doc_is_complete. */
struct cJSON;
LI_API void li_private_esbuild_add_arguments(struct cJSON *arguments, const struct cJSON *code, const char *handler,
                                             const char *source);
/* The same for one option of esbuild's JavaScript API, such as keepNames. */
LI_API void li_private_esbuild_add_api_option(struct cJSON *arguments, const char *key, const struct cJSON *option,
                                              const char *source);

/* A bridge loads projects into an engine, and turns the writes to an emulator into events. Free it after the engine.
 * Only one thread at a time may use it. The Python and Go packages repeat these declarations. */
typedef struct li_private_bridge li_private_bridge;
LI_API li_status li_private_bridge_new(li_engine *engine, struct li_api *api, li_private_bridge **bridge);
LI_API void li_private_bridge_free(li_private_bridge *bridge); /* NULL is fine */
/* Pass a message, which is a JSON object with one of these members:
 *   Read      reads a project. It has Path, a list of MorePaths, Parameters as a list of NAME=VALUE, NoAuthorizers,
 *             LocalEvents for LI_APPLY_LOCAL_EVENTS without an emulator, and Emulator. That is "server", or "in-process"
 *             if the caller reports the emulator's writes itself, or absent. Calls is for the advice about a missing source: the
 *             test's code that creates a Queue, a Stream or a Table's stream and gives its ARN, with NAME for the name
 *   Apply     creates the resources of the project that was just read
 *   Observe   reports a successful request of an SDK. It has Service, Host, IsForEmulator and the members of POST
 *             /_lambdainvoke/s3/events. RequestBody is needed only for a POST
 *   Response  has the Status and Body of the emulator's response, or Status 0 and the reason why there is none
 * If the reply has the member Request, wait for its DelayMs, if any, send its Method, Target, Headers and Body to the
 * emulator's Service, and pass a Response. Otherwise the work is done, and after Read and Apply the reply is that of
 * li_project_describe. Any other message than a Response cancels unfinished work.
 * Errors: LI_E_INVALID the project has errors, and the reply describes them; LI_E_IO the emulator does not respond, or
 *         a server has refused a resource; LI_E_CONFLICT it has a table without the template's stream; LI_E_NOMEM. */
LI_API li_status li_private_bridge_call(li_private_bridge *bridge, const char *message, const li_writer *reply,
                                        li_error *err);

struct li_stack;

/* Make stack a trial of original, which must outlive it: its applies then refuse what the original could not do. */
LI_API void li_private_stack_set_original(struct li_stack *stack, const struct li_stack *original);

/* The length of the bucket's name at the beginning of a host name of S3, or 0 if the bucket is in the path. */
LI_API size_t li_private_s3_find_bucket(const char *host);

/* ---- liblambdainvoke-api: S3 */

/* Write the response of POST /_lambdainvoke/s3/events, in one piece. Errors: LI_E_INVALID; LI_E_NOMEM; the writer's. */
LI_API li_status li_private_s3_list_events(const char *exchange, size_t len, const li_writer *to, li_error *err);

/* ---- liblambdainvoke-api: zip files */

typedef struct li_private_file_filter {
    int (*wants)(const void *user, const char *path); /* path is that in the zip file */
    const void *user;
} li_private_file_filter;

/* As li_code_unpack, but only the wanted files are decompressed. With filter NULL, all are. */
LI_API li_status li_private_code_unpack_some(const char *zip, size_t len, const li_private_file_filter *filter,
                                             const char *path, li_error *err);

/* Apply the rules of li_code_unpack for a package, which has no minizip and so reads the zip file itself.
 *   entries     a JSON list with Name, System, Attributes and Size as in the central directory. An entry whose
 *               attributes have the type of a symbolic link also has Target
 *   is_windows  a backslash separates names, a colon is refused, and a link becomes a file that contains its target
 *   plan        receives a JSON object with three lists to create in this order: the paths of the Folders, the Index,
 *               Path and Mode of the Files, and the Path and Target of the Links
 * Of several files or links with one path, only the last is in the plan. The caller must not decompress more than an
 * entry's Size.
 * Errors: LI_E_CORRUPT or LI_E_INVALID the zip file is refused; LI_E_JSON; LI_E_NOMEM; those of the writer. */
LI_API li_status li_private_zip_plan(const char *entries, int is_windows, const li_writer *plan, li_error *err);

/* ---- liblambdainvoke-api: runtimes that are idle or shutting down */

struct li_runtime;
struct li_runtimes;

/* Call on_idle with 1 when the runtime and all its extensions wait for an event and there is none, and with 0 before
 * they get the next invocation. It is not called for a shutdown. It runs under the lock of the runtimes, so it must not
 * call the library. Call this inside the start callback, and not for Managed Instances. */
LI_API void li_private_runtime_watch_idle(struct li_runtime *runtime, void (*on_idle)(void *user, int is_idle),
                                          void *user);
/* Log what processes print after their stop callback, which is otherwise discarded because they may outlive the engine.
 * logger must outlive all runtimes. engine gets the output in its history, so call this again with NULL before you free
 * it. */
LI_API void li_private_runtimes_log_shutdown(struct li_runtimes *runtimes, const li_logger *logger, li_engine *engine);
/* Returns 1 if the execution environment has ended, and the process that was started for it has not exited yet. */
LI_API int li_private_runtime_is_stopping(struct li_runtime *runtime);

/* ---- liblambdainvoke-api: flags of li_api_request */

/* The stage in the target was not chosen by the client. If the API has only one stage, the request goes there, so that
 * a deployment can rename the stage under a port that serves it. */
enum { LI_PRIVATE_API_ONLY_STAGE = 1 << 16 };
/* For CreateFunction, CreateAlias, CreateFunctionUrlConfig and CreateEventSourceMapping: a resource that exists becomes
 * what the request would have created, but keeps its identity and its data. A mapping is named by the member UUID. */
enum { LI_PRIVATE_API_REPLACE = 1 << 17 };
/* If the request is for an API, a load balancer or a function URL, respond gets the first member of a
 * li_private_exchange, whose size is that of the whole struct. The history also gets the request's path and status. */
enum { LI_PRIVATE_API_DESCRIBE = 1 << 18 };

/* The texts are printable ASCII, and may be truncated. */
typedef struct li_private_exchange {
    li_api_response response;
    uint64_t duration_ns; /* real time until the response, or until the beginning of a streamed one */
    li_id id;             /* of the invocation, or all zero without one */
    int is_unmatched;     /* no route matches the request */
    char method[24];
    char path[256];     /* without the stage and the query */
    char api[72];       /* "": the request is not for API Gateway */
    char stage[136];    /* "": the request names none */
    char function[208]; /* "": none was invoked */
} li_private_exchange;

/* A flag of li_template_options: the engine has li_private_routes_open, so a protection needs no warning. */
enum { LI_PRIVATE_TEMPLATE_OPEN_ENGINE = 1 << 16 };
/* A flag of li_template_options: the calls include CreateStateMachine, for the service "states" of li_apply_options. */
enum { LI_PRIVATE_TEMPLATE_STATE_MACHINES = 1 << 17 };
/* Another: li_private_project_take_skipped will be called. */
enum { LI_PRIVATE_TEMPLATE_SKIPPED = 1 << 18 };
/* Another: a route is served without a request validator or model that cannot be evaluated. */
enum { LI_PRIVATE_TEMPLATE_KEEP_GOING = 1 << 20 };
/* Another: each resource that only another service can provide gets a diagnostic. */
enum { LI_PRIVATE_TEMPLATE_NO_EMULATOR = 1 << 21 };
/* Another: a table that is named after a logical ID of fewer than three characters gets the suffix "-table". */
enum { LI_PRIVATE_TEMPLATE_VALID_TABLE_NAMES = 1 << 22 };
/* A flag of li_apply_options: functions start without a wrapper script that their layers lack. */
enum { LI_PRIVATE_APPLY_KEEP_GOING = 1 << 21 };
/* A flag of li_apply_options: the engine stands in for a server of a cluster, and refuses what that would refuse. */
enum { LI_PRIVATE_APPLY_CLUSTER = 1 << 16 };
/* A flag of li_apply_options: the templates are those of the last apply, which succeeded. Resources whose calls and code
 * have not changed are not compared with the engine, so changes through the API stay. */
enum { LI_PRIVATE_APPLY_CODE_ONLY = 1 << 17 };
/* A flag of li_apply_options: a resource whose call and code have not changed keeps the changes that were made to it
 * through the API, with a warning, unless the last apply was cut off. */
enum { LI_PRIVATE_APPLY_KEEP_CHANGES = 1 << 18 };
/* A flag of li_apply_options: `service` may return LI_E_WOULD_BLOCK, and so does the apply then. The next apply to the
 * stack must have the same templates and options. It continues with the resource that has waited, and repeats that
 * resource's calls of `service`. */
enum { LI_PRIVATE_APPLY_RESUMABLE = 1 << 19 };

/* ---- permissions and other findings (api/findings.h) */

/* The packages know a finding among the warnings by these words. */
#define LII_FINDING_WORDS "would fail on AWS"
#define LII_FINDING "This " LII_FINDING_WORDS ": "

/* The core: what a template says about a trigger, by its ID, or about a function URL. GRANTED passes policy.enforce, and
 * REFUSED fails without it. NONE removes the key. Errors: LI_E_NOMEM. */
enum { LII_VERDICT_NONE, LII_VERDICT_GRANTED, LII_VERDICT_REFUSED };
LI_API li_status li_private_verdict_put(li_engine *engine, const char *key, int verdict);
LI_API int li_private_verdict_get(li_engine *engine, const char *key);

enum { LII_URL_VERDICT_SIZE = 256 };
static inline void lii_url_verdict_key(char key[LII_URL_VERDICT_SIZE], const char *function, const char *qualifier)
{
    snprintf(key, LII_URL_VERDICT_SIZE, "url %.80s:%.140s", function, qualifier);
}

/* The core: call take with the response that an API would give to an OPTIONS request. It is not called if a function
 * would be invoked for that, or if memory runs out. kind is apigw-rest or apigw-http. */
struct li_http_occurrence;
LI_API void li_private_preflight_preview(li_engine *engine, const char *kind, const struct li_http_occurrence *request,
                                         li_trigger_answered take, void *user);

enum { LI_PRIVATE_FUNCTION_SIZE = 264 };

/* The core: the ID of the trigger that would take a request. "": none does. */
enum { LI_PRIVATE_ROUTE_SIZE = 104 };
LI_API void li_private_route_find_id(li_engine *engine, const char *kind, const struct li_http_occurrence *request,
                                     char id[LI_PRIVATE_ROUTE_SIZE]);

/* The core: whether the route that would take a request has a JWT or Cognito authorizer. */
LI_API int32_t li_private_route_needs_token(li_engine *engine, const char *kind,
                                            const struct li_http_occurrence *request);

/* The core: the function of the route that would take a request, as the route names it. "": no route does. */
LI_API void li_private_route_find_function(li_engine *engine, const char *kind,
                                           const struct li_http_occurrence *request,
                                           char function[LI_PRIVATE_FUNCTION_SIZE]);

/* liblambdainvoke-api: the same for a request to a route, to a function URL or to Invoke. Nothing is checked or run. */
struct li_api_request;
LI_API void li_private_api_find_function(struct li_api *api, const struct li_api_request *request,
                                         char function[LI_PRIVATE_FUNCTION_SIZE]);

/* liblambdainvoke-api: the roles and policies of a stack. api/permission/permission.h describes the facts. */
#define LII_ANY_ROLE "any role"
#define LII_ANY_FUNCTION "any function"
#define LII_UNREAD_STACKS "unread stacks"
typedef struct li_private_roles li_private_roles;
typedef struct li_private_facts {
    const char *file; /* the name of the template, or "" */
    const char *json;
} li_private_facts;
/* The facts are copied. NULL: out of memory. */
LI_API li_private_roles *li_private_roles_new(li_engine *engine, const li_private_facts *templates, size_t n);
LI_API void li_private_roles_free(li_private_roles *roles);
/* Judge the needs of a template's call. The roles remember those that cannot be judged. api, which may be NULL, gets the
 * findings that are never enforced. Errors: LI_E_DENIED, and text has the finding; LI_E_NOMEM. */
LI_API li_status li_private_roles_check(li_private_roles *roles, struct li_api *api, const char *needs, char *text,
                                        size_t size);
enum { LII_ROLES_WARN, LII_ROLES_ENFORCE, LII_ROLES_ENFORCE_ALL };
/* From now on, the API checks calls against these roles, which it takes. They replace the owner's earlier ones, and any
 * that have one of their functions. roles may be NULL. */
LI_API void li_private_api_give_roles(struct li_api *api, const void *owner, li_private_roles *roles, int mode);
/* For the server: log the findings, and check each request that is signed with this key, which may be NULL. Call it before
 * the first request. */
LI_API void li_private_api_check_requests(struct li_api *api, const char *access_key, const li_logger *logger);
/* The API checks the presigned URLs in the responses of these runtimes. Call this again with NULL before you free it. */
LI_API void li_private_runtimes_check_responses(struct li_runtimes *runtimes, struct li_api *api);
/* The API knows the requests of a function by its AWS_SDK_UA_APP_ID: this, and the CRC-32 of its ARN as %08x. */
#define LII_APP_ID "lambdainvoke-"

/* In the text of li_engine_check_backends, the callback's own words follow these. The API's health route leaves them out. */
#define LII_CALLBACK_REFUSED "the callback has refused a record"

#endif

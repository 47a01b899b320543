/* stack.h - create the resources of SAM or CloudFormation templates in an engine, and update them when the templates
 * change.
 *
 * A stack remembers what its templates have created. li_template_apply compares the templates with the engine, and
 * creates, updates or deletes only what differs: functions, layers, aliases, URLs, queues, topics, streams, event
 * source mappings, triggers and API routes. It opens no file and no socket. Callbacks say where each function's code is, and
 * reach the services that the engine does not implement.
 *
 * A function runs the C handler that is registered (li_handler_register) under its logical ID, or else under its
 * Handler property.
 *
 * This is part of the optional library liblambdainvoke-template: link with pkg-config lambdainvoke-template. */
#ifndef LAMBDAINVOKE_STACK_H
#define LAMBDAINVOKE_STACK_H

#include <lambdainvoke/api.h>
#include <lambdainvoke/source.h>
#include <lambdainvoke/template.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct li_stack li_stack;

/* The code of a function or a layer. The callback li_apply_options.code fills it in; what it points to must stay valid
 * until the next callback. */
typedef struct li_stack_code {
    size_t size;
    const char *previous; /* set by the library: the version that the engine has from the last apply, or "" */
    /* a text that changes when the code does; NULL: the template's inline code, or else its code location */
    const char *version;
    /* the package, needed only if version differs from previous; empty: a placeholder that holds the version */
    li_slice zip;
    const char *description; /* for li_stack_resource; may be NULL */
} li_stack_code;

/* A resource of a stack, or an output of its templates. Its strings are never NULL, and are borrowed for the
 * callback. */
typedef struct li_stack_resource {
    size_t size;
    const char *call; /* the name of the li_template_call that created it, or "Output" */
    const char *logical_id;
    const char *input; /* that call's JSON, with local URLs, current versions and resolved references */
    /* a function's CodeSha256, a layer version's ARN, a mapping's UUID, a trigger's ID, a version, or "" */
    const char *id;
    const char *url;         /* the path of a function URL, or "" */
    const char *description; /* from li_stack_code, or "" */
    int32_t is_changed; /* 1: an apply after the first has just changed this function, or something that invokes it */
    uint32_t reserved;  /* 0 */
} li_stack_resource;

/* A flag of li_apply_options: the other services have lost their state, so create the resources there again. */
enum { LI_APPLY_RECREATE = 1 };
/* A flag of li_apply_options, for tests: all event sources stay in the engine, and `service` gets only tables, buckets,
 * parameters and secrets. A table's stream is a local one, whether or not the table is created. The caller reports each
 * write to a table or a bucket, with POST /_lambdainvoke/tables/NAME/records and POST /_lambdainvoke/occur/s3. */
enum { LI_APPLY_LOCAL_EVENTS = 2 };
/* A flag of li_apply_options: the engine has no other stack. A trigger that any template has created is then removed if
 * these templates do not have it, even if the stack was not saved with it. */
enum { LI_APPLY_ONLY_STACK = 4 };
/* Flags of li_apply_options. By default, a trigger, an event source mapping or a destination that lacks a permission on
 * AWS is a warning that contains "would fail on AWS", and works here. With LI_APPLY_ENFORCE_PERMISSIONS it does not
 * work, and an SDK call that a function's role does not allow fails with the service's error. With
 * LI_APPLY_NO_PERMISSIONS, which takes precedence, neither permissions nor CORS are checked. */
enum { LI_APPLY_ENFORCE_PERMISSIONS = 8, LI_APPLY_NO_PERMISSIONS = 16 };
/* A flag of li_apply_options: like LI_APPLY_ENFORCE_PERMISSIONS, but an SDK call also fails if the templates do not show
 * whether AWS would allow it. */
enum { LI_APPLY_ENFORCE_ALL_PERMISSIONS = 32 };

typedef struct li_apply_options {
    size_t size;
    const char *url;       /* where clients reach the Lambda API (default: http://localhost) */
    const char *variables; /* overrides of environment variables in JSON, as for `sam local --env-vars`; may be NULL */
    /* The following callbacks may be NULL. Each runs on the thread of li_template_apply. */
    /* Says where the code of a function or a layer is. input is the call's JSON. An error fails that resource. */
    li_status (*code)(void *user, const li_template_call *call, const char *input, li_stack_code *code, li_error *err);
    /* Follows each successful call of `code`, as soon as the function or layer exists. An error fails that resource. */
    li_status (*deployed)(void *user, const li_stack_resource *resource);
    /* Returns the base URL of an API, including its stage. NULL: the API is at URL/_aws/execute-api/API/STAGE. */
    const char *(*api_url)(void *user, const char *api_id);
    /* Calls an operation of another service, such as "dynamodb" and "CreateTable", and waits for it. input and output
     * are JSON with the members that the service's API reference lists. It returns LI_E_NOTSUP if the service has no
     * endpoint, LI_E_CONFLICT if the resource exists, and LI_E_IO or LI_E_TIMEOUT if the endpoint is down. If the stack
     * was saved by release 0.2 with undelivered events for a queue, the callback and user of the first apply are also
     * used later, on any thread, for SendMessage. */
    li_status (*service)(void *user, const char *service, const char *operation, const char *input,
                         const li_writer *output, li_error *err);
    /* Receives each error, warning and notice. level is LI_LOG_ERROR, LI_LOG_WARN or LI_LOG_INFO. call belongs to the
     * template with that index; it is NULL for a resource that was removed. A warning is reported once for each
     * stack. */
    void (*report)(void *user, int32_t level, size_t index, const li_template_call *call, const char *text);
    void *user;
    uint32_t flags;    /* LI_APPLY_* */
    uint32_t reserved; /* 0 */
    /* Returns whether you have a copy of a layer that is not in the templates. Any other such layer is left out, with a
     * warning. */
    int32_t (*has_layer)(void *user, const char *arn);
    /* The HOST:PORT that serves /@connections over HTTPS. In a function's environment variables, it replaces the host of
     * a WebSocket API that follows wss:// or no scheme. NULL: wss:// leads to the API's URL. */
    const char *connections_host;
    /* Stores the stack with li_stack_save, before new resources are created. With a persistent store, this lets the
     * apply after a crash delete them again. An error stops the apply. Save the stack after the apply as well. */
    li_status (*save)(void *user, const li_stack *stack, li_error *err);
} li_apply_options;
#define LI_APPLY_OPTIONS_INIT { sizeof(li_apply_options), NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 0u, 0u, NULL, NULL, NULL }
LI_API li_status li_apply_options_init(li_apply_options *options, size_t size);

/* Create a stack. The engine needs li_services_add, and li_durable_add for durable functions.
 *   engine, api  borrowed for as long as templates are applied
 *   saved        what li_stack_save wrote in a previous run with the same persistent store; NULL for an empty stack
 * Errors: LI_E_INVALID an argument is NULL; LI_E_JSON saved is damaged; LI_E_NOMEM. Threads: any. */
LI_API li_status li_stack_new(li_engine *engine, li_api *api, const char *saved, li_stack **stack, li_error *err);
/* Free a stack, after its engine has stopped. Its resources are not deleted. NULL is fine. */
LI_API void li_stack_free(li_stack *stack);

/* Make the engine match these templates, also where the stack's resources were changed or deleted by other means.
 * Resources that the stack has not created are left alone. All triggers, which include routes, rules and subscriptions,
 * are replaced in one step.
 *
 * If a resource fails, the old triggers stay, and so do the resources that the templates no longer have, unless a
 * limit made it necessary to delete them first. The other resources are still applied. To find errors without changing
 * a running engine, apply the templates to a temporary one first.
 *   templates  n results of li_template_read without errors; borrowed for the call
 *   options    may be NULL
 * Errors: LI_E_INVALID resources failed; each was reported, and err has the first; LI_E_NOMEM.
 * Threads: one at a time for each stack, and not inside a handler. */
LI_API li_status li_template_apply(li_stack *stack, const li_template *const *templates, size_t n,
                                   const li_apply_options *options, li_error *err);

/* Return 1 if the last apply left work undone because the endpoint of another service was down. Apply the templates
 * again later. */
LI_API int32_t li_stack_is_pending(const li_stack *stack);

/* Call each() for every resource, oldest first, and then for every output.
 * Errors: LI_E_NOMEM. Threads: not during li_template_apply. */
LI_API li_status li_stack_each(const li_stack *stack, void (*each)(void *user, const li_stack_resource *resource),
                               void *user);

/* Write the state of a stack as JSON, for li_stack_new. It includes the functions' environment variables.
 * Errors: those of the writer; LI_E_NOMEM. Threads: during li_template_apply, only in its callback `save`. */
LI_API li_status li_stack_save(const li_stack *stack, const li_writer *to);

/* Replace the state of a stack with a saved one. Use it if another engine with the same store may have applied the
 * templates meanwhile, and hold li_settings_lock from here until the stack is saved again.
 *   saved  what li_stack_save wrote; NULL for an empty stack
 * Errors: LI_E_JSON saved is damaged; LI_E_NOMEM. The stack is unchanged then. Threads: not during li_template_apply. */
LI_API li_status li_stack_load(li_stack *stack, const char *saved, li_error *err);

#ifdef __cplusplus
}
#endif
#endif

/* template.h - translate a SAM or CloudFormation template into the API calls that create its resources.
 *
 * The input is the text of a template. The output is a list of requests of the Lambda API for its functions, aliases,
 * URLs, event source mappings and triggers. The library opens no file and creates nothing.
 *
 * This is the optional library liblambdainvoke-template: link with pkg-config lambdainvoke-template. */
#ifndef LAMBDAINVOKE_TEMPLATE_H
#define LAMBDAINVOKE_TEMPLATE_H

#include <lambdainvoke/status.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct li_template li_template;

/* A flag of li_template_options, for a caller that can reach other services (li_apply_options.service). The calls then
 * include CreateBucket, PutParameter and CreateSecret, and dynamic references cause no warning. */
enum { LI_TEMPLATE_OTHER_SERVICES = 1 };
/* A flag of li_template_options that opens all routes: it leaves out authorizers, API keys, IAM authorization, resource
 * policies and a load balancer's authentication. Without it, a route whose protection is not supported responds with
 * 501. */
enum { LI_TEMPLATE_NO_AUTHORIZERS = 2 };
/* A flag of li_template_options, for a caller that creates the buckets in S3 or an emulator. A bucket that is named
 * after a logical ID of fewer than three characters, which S3 refuses, then gets the suffix "-bucket". Its triggers
 * also match the source events that have the short name. */
enum { LI_TEMPLATE_VALID_BUCKET_NAMES = 4 };

typedef struct li_template_options {
    size_t size;
    const char *account;           /* 12 digits; NULL: 000000000000 */
    const char *region;            /* NULL: us-east-1 */
    const char *endpoint;          /* the HOST:PORT in queue URLs; NULL: localhost */
    const char *const *parameters; /* NAME=VALUE strings, also for pseudo parameters such as AWS::StackName */
    size_t n_parameters;
    /* Returns the text of a file that the template includes (AWS::Include), given its Location. The text must stay
     * valid until the next call, or until li_template_read returns. NULL: includes are skipped with a warning. */
    li_status (*include)(void *user, const char *location, li_slice *text, li_error *err);
    void *user;
    uint32_t flags;    /* LI_TEMPLATE_* */
    uint32_t reserved; /* 0 */
} li_template_options;
#define LI_TEMPLATE_OPTIONS_INIT { sizeof(li_template_options), NULL, NULL, NULL, NULL, 0u, NULL, NULL, 0u, 0u }
LI_API li_status li_template_options_init(li_template_options *options, size_t size);

/* One API call. Its strings end in NUL, and live as long as the template. */
typedef struct li_template_call {
    size_t size;
    /* the operation, such as CreateFunction or AddTrigger; "AddRoute" for a route without a function; "Skip" for a
     * resource that is not created; "Output" */
    const char *name;
    const char *logical_id; /* the logical ID of the resource or output */
    const char *input;      /* the JSON body of the request; NULL for Skip */
    /* for functions and layers, the code location in the template, such as {"CodeUri": …}; otherwise NULL */
    const char *code;
    const char *type;   /* for Skip, the type of the resource */
    const char *reason; /* for Skip, why it is skipped */
    uint32_t line;
    uint32_t reserved; /* 0 */
} li_template_call;

typedef struct li_template_problem {
    size_t size;
    const char *text;
    uint32_t line; /* line and column start at 1; 0: the problem concerns the whole template */
    uint32_t column;
    int32_t is_error;  /* 0: a warning */
    uint32_t reserved; /* 0 */
} li_template_problem;

/* Read a template in YAML or JSON.
 *   text, len  borrowed for the call
 *   options    may be NULL
 *   out        receives the result, even after LI_E_INVALID, so that you can read its problems
 * Errors: LI_E_INVALID the template has errors, all of which are listed as problems; LI_E_TOO_LARGE the expanded
 *         template exceeds 256 MB; LI_E_NOMEM. Threads: any. Spec: TRG-166, TRG-186, TRG-192. */
LI_API li_status li_template_read(const char *text, size_t len, const li_template_options *options, li_template **out,
                                  li_error *err);
LI_API void li_template_free(li_template *read); /* NULL is fine */

/* Get the call or problem at index i, starting at 0, or NULL after the last. The calls are in the order that
 * references and DependsOn give, and those that add triggers follow the others. */
LI_API const li_template_call *li_template_get_call(const li_template *read, size_t i);
LI_API const li_template_problem *li_template_get_problem(const li_template *read, size_t i);

#ifdef __cplusplus
}
#endif
#endif

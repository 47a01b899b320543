/* template.h - a SAM or CloudFormation template as the calls that make what is in it. A text goes in; functions, aliases, URLs, event
 * source mappings and triggers come out, as requests of the Lambda API. No file is opened and nothing is made.
 *
 * This is the part liblambdainvoke-template: link with pkg-config lambdainvoke-template. */
#ifndef LAMBDAINVOKE_TEMPLATE_H
#define LAMBDAINVOKE_TEMPLATE_H

#include <lambdainvoke/status.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct li_template li_template;

typedef struct li_template_options {
    size_t size;
    const char *account;             /* 12 digits; NULL: 000000000000 */
    const char *region;              /* NULL: us-east-1 */
    const char *endpoint;            /* HOST:PORT where the URLs of queues lead; NULL: localhost */
    const char *const *parameters;   /* NAME=VALUE, also for pseudo parameters as AWS::StackName */
    size_t n_parameters;
    /* The text of a file that the template includes, by the Location that it names; borrowed until the next call, or the end of
     * li_template_read. NULL: includes are left out, with a warning. */
    li_status (*include)(void *user, const char *location, li_slice *text, li_error *err);
    void *user;
} li_template_options;
#define LI_TEMPLATE_OPTIONS_INIT { sizeof(li_template_options), NULL, NULL, NULL, NULL, 0u, NULL, NULL }
LI_API li_status li_template_options_init(li_template_options *options, size_t size);

/* One call. Texts end in NUL and live as long as the template. */
typedef struct li_template_call {
    size_t size;
    const char *name;                /* CreateFunction, AddTrigger …; "Skip": the resource makes nothing; "Output" */
    const char *logical_id;          /* of the resource that it comes from, or of the output */
    const char *input;               /* the request's body, JSON; of Skip: NULL */
    const char *code;                /* of functions and layers: {"CodeUri": …} and its like as the template has it; NULL: none */
    const char *type;                /* of Skip: the resource's type */
    const char *reason;              /* and why */
    uint32_t line;
    uint32_t reserved;               /* 0 */
} li_template_call;

typedef struct li_template_problem {
    size_t size;
    const char *text;
    uint32_t line;                   /* from 1, as column; 0: of the whole */
    uint32_t column;
    int32_t is_error;                /* 0: a warning */
    uint32_t reserved;               /* 0 */
} li_template_problem;

/* Read a template, YAML or JSON.
 *   text, len  borrowed for the call      options  may be NULL      out  also after LI_E_INVALID: its problems say what is wrong where
 * Errors: LI_E_INVALID the template is wrong: all its errors are among the problems; LI_E_TOO_LARGE what it stands for has more than
 * 256 MB; LI_E_NOMEM. Threads: any. Spec: TRG-166, TRG-186, TRG-192. Since 0.2. */
LI_API li_status li_template_read(const char *text, size_t len, const li_template_options *options, li_template **out, li_error *err);
LI_API void li_template_free(li_template *read);         /* NULL is fine */

/* What is at place i, from 0; NULL: there are no more. Calls stand in the order in which they can be made. */
LI_API const li_template_call *li_template_get_call(const li_template *read, size_t i);
LI_API const li_template_problem *li_template_get_problem(const li_template *read, size_t i);

#ifdef __cplusplus
}
#endif
#endif

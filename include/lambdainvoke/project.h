/* project.h - read a SAM, CDK or Serverless Framework project from its files, and create its resources in an engine.
 *
 * A project is one or more templates together with the files around them: included files, nested stacks, samconfig, a
 * file of environment variables, the code of the functions, and the output of `sam build`. These functions read files,
 * but write none and print nothing. A binding needs only li_project_read, li_project_apply, li_project_describe and
 * li_project_free.
 *
 * Only one thread at a time may use a project.
 *
 * This is part of the optional library liblambdainvoke-template: link with pkg-config lambdainvoke-template. */
#ifndef LAMBDAINVOKE_PROJECT_H
#define LAMBDAINVOKE_PROJECT_H

#include <lambdainvoke/stack.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct li_project li_project;

/* A flag of li_project_options: only find the templates and read samconfig. Use it to get the region before you create
 * an engine. */
enum { LI_PROJECT_CONFIG_ONLY = 1 };
/* A flag of li_project_options, for lambdainvoked. Problems then name its command-line options, a parameter that no
 * template declares is only a warning, and LI_TEMPLATE_OTHER_SERVICES is not implied. */
enum { LI_PROJECT_COMMAND_LINE = 2 };

typedef struct li_project_options {
    size_t size;
    const char *account;           /* that of the engine; NULL: 000000000000 */
    const char *region;            /* that of the engine; NULL: us-east-1 */
    const char *endpoint;          /* the HOST:PORT in queue URLs; NULL: localhost */
    const char *const *parameters; /* NAME=VALUE strings, which take precedence over those of samconfig */
    size_t n_parameters;
    const char *config_env;  /* the environment in samconfig; NULL: "default" */
    const char *env_file;    /* a file as for `sam local --env-vars`; NULL: the one that samconfig names, if any */
    uint32_t template_flags; /* LI_TEMPLATE_*. LI_TEMPLATE_OTHER_SERVICES is implied */
    uint32_t flags;          /* LI_PROJECT_* */
} li_project_options;
#define LI_PROJECT_OPTIONS_INIT { sizeof(li_project_options), NULL, NULL, NULL, NULL, 0u, NULL, NULL, 0u, 0u }
LI_API li_status li_project_options_init(li_project_options *options, size_t size);

/* Read a project. Unless LI_PROJECT_COMMAND_LINE is set, a route with IAM authorization serves the requests whose
 * caller has an identity (li_http_caller_check), and responds to all others with 403.
 *   path     a template; the output folder of CDK or of the Serverless Framework; or a folder that has template.yaml,
 *            template.yml, template.json, cdk.out or .serverless
 *   options  borrowed for the call; may be NULL
 *   project  receives the result, even after LI_E_INVALID, so that you can read its problems
 * Errors: LI_E_INVALID a file is missing or has errors, or no template declares one of the parameters; all errors are
 *         listed as problems, and err has the first; LI_E_NOMEM. */
LI_API li_status li_project_read(const char *path, const li_project_options *options, li_project **project,
                                 li_error *err);
/* Free a project. The resources that it has created stay. NULL is fine. */
LI_API void li_project_free(li_project *project);

/* Make a stack match the project, as li_template_apply does. Its errors and warnings become problems of the project,
 * and replace those of the previous apply.
 *   options  may be NULL. Its variables take precedence over the project's file of environment variables. Without a
 *            `code` callback, each function and layer gets its inline code or a placeholder as its package, and
 *            li_project_describe says where the code is. Missing code is then no error, because the caller may supply a
 *            handler of its own.
 * Errors: those of li_template_apply; LI_E_MISUSE the project was read with errors, or with LI_PROJECT_CONFIG_ONLY. */
LI_API li_status li_project_apply(li_project *project, li_stack *stack, const li_apply_options *options, li_error *err);

/* Describe a project as a JSON object with these members:
 *   Resources   a list of objects with the members in the next table
 *   Aliases     for each Type, and under "resource" for all types, the logical IDs by their other names. These are the
 *               physical name, and the logical ID without CDK's hash, in that order of precedence. A name is left out
 *               if it is ambiguous, or is a logical ID itself
 *   Outputs     the value of each output, by its name, or by STACK-NAME if an earlier stack has that name
 *   Parameters  the names that the templates declare
 *   Skipped     LogicalId, Type and Reason of each resource that is not created
 *   Problems    File, Line, Column, IsError and Text of each problem
 * A resource has these members. Those that do not apply are absent.
 *   LogicalId   as in the template, or STACK-ID if an earlier stack has that ID; for a queue or topic that SAM
 *               generates, its name
 *   Type        function, layer, queue, topic, bus, stream, table, bucket, api, parameter or secret
 *   Name        the physical name; for an API, its ID
 *   Arn         for a layer, the ARN of its version
 *   Input       the request that creates it
 *   IsCreated   false if it failed, or if it is a table, bucket, parameter or secret that no service has created
 *   Url         a queue's URL; for an API or a function URL, the path to put before a request's own path for
 *               li_api_handle
 *   Routes      the routes of an API, such as "POST /orders"
 *   StreamArn   the ARN of a table's stream
 *   Code        for a function or layer, an object with Folder, Packages, Source, Zip and Missing as in
 *               li_project_code, and with Inline, BuildMethod and EntryPoints from the template. EsbuildOptions lists
 *               the options that `sam build` passes to esbuild
 * The argument stack is the one that the project was applied to. If it is NULL, no resource is created, and references
 * are not resolved.
 * Errors: those of the writer; LI_E_NOMEM. */
LI_API li_status li_project_describe(li_project *project, const li_stack *stack, const li_writer *to);

/* An error or a warning. It stays valid until the next li_project_apply. */
typedef struct li_project_problem {
    size_t size;
    const char *file; /* "": the problem is not inside a file */
    const char *text;
    uint32_t line; /* line and column start at 1; 0: not known */
    uint32_t column;
    int32_t is_error;  /* 0: a warning */
    uint32_t reserved; /* 0 */
} li_project_problem;

/* Get the problem, template or path at index i, starting at 0, or NULL after the last. The paths are those of the
 * templates, in the same order. A project that was read with errors has paths, but no templates. */
LI_API const li_project_problem *li_project_get_problem(const li_project *project, size_t i);
LI_API const li_template *li_project_get_template(const li_project *project, size_t i);
LI_API const char *li_project_get_path(const li_project *project, size_t i);
/* Get the real path of each file that li_project_read has read, or NULL after the last. Read the project again when one
 * changes. */
LI_API const char *li_project_get_file(const li_project *project, size_t i);
/* Get the real path of the templates' folder, or "" if there is none. */
LI_API const char *li_project_get_folder(const li_project *project);
/* Get the region that samconfig or the Serverless Framework's state file names, or "". */
LI_API const char *li_project_get_region(const li_project *project);
/* Get the region that the `env` of the project's CDK stacks names, or "" if they name none or several. */
LI_API const char *li_project_get_cdk_region(const li_project *project);
/* The same for their account. */
LI_API const char *li_project_get_cdk_account(const li_project *project);

/* Where the code of a function or a layer is. Paths are absolute. A string that does not apply is "". */
typedef struct li_project_code {
    size_t size;
    const char *path;   /* the folder or file that the template names, with its symbolic links unresolved */
    const char *source; /* the real path of that folder */
    /* the folder to run it from: the output of `sam build` for compiled code and for Ruby that has one, or else source */
    const char *folder;
    const char *packages; /* dependencies from `sam build`, which follow folder on the module path */
    const char *zip;      /* a zip file, instead of a folder */
    const char *missing;  /* why it cannot run, and what to do */
    const char *name;     /* the location in a short form, for display */
    const char *note;     /* advice to display with it */
    uint64_t modified_ns; /* of the zip file, in Unix nanoseconds */
    int32_t is_inline;    /* 1: the template contains the code */
    int32_t is_unbuilt;   /* 1: it is missing because `sam build` has not built it */
} li_project_code;

/* Locate the code of a function or a layer, for a `code` callback of li_apply_options.
 *   call, input  as the callback gets them
 *   path         a folder or zip file to use instead of the template's location; may be NULL
 *   code         receives the result, which stays valid until the next call with this project
 * Errors: LI_E_NOT_FOUND the path does not exist, or is neither a folder nor a zip file. */
LI_API li_status li_project_locate_code(li_project *project, const li_template_call *call, const char *input,
                                        const char *path, const li_project_code **code, li_error *err);

/* The flags of li_test_options. The first serves all routes without authorizers, API keys and IAM authorization. The
 * second is LI_APPLY_ENFORCE_PERMISSIONS. */
enum { LI_TEST_NO_AUTHORIZERS = 1, LI_TEST_ENFORCE_PERMISSIONS = 2 };

typedef struct li_test_options {
    size_t size;
    /* NAME=VALUE strings, which take precedence over those of samconfig. A test uses none from its section deploy. */
    const char *const *parameters;
    size_t n_parameters;
    uint32_t flags;                /* LI_TEST_* */
    uint32_t reserved;             /* 0 */
    const char *const *more_paths; /* further stacks, which form one project with the first path */
    size_t n_more_paths;
} li_test_options;
#define LI_TEST_OPTIONS_INIT { sizeof(li_test_options), NULL, 0u, 0u, 0u, NULL, 0u }
LI_API li_status li_test_options_init(li_test_options *options, size_t size);

/* Create a project's resources in a test (test.h). Then give its functions their handlers with li_function_add. Warnings
 * and errors go to the report, and to the test's logger or else to standard error. A later load sees the exports.
 *   path     as for li_project_read
 *   options  may be NULL
 * Errors: those of li_project_read and li_project_apply; LI_E_MISUSE the engine is not a test. */
LI_API li_status li_test_load(li_engine *test, const char *path, const li_test_options *options, li_error *err);

/* Create a test in the region of the project's samconfig, or in the region and account of its CDK stacks, and load the
 * project. After an error, *test is NULL. */
LI_API li_status li_test_open(li_engine **test, const char *path, const li_test_options *options, li_error *err);

#ifdef __cplusplus
}
#endif
#endif

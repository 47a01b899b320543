/* project.h - the private exports of liblambdainvoke-template that read a project, for the server and the packages. */
#ifndef LII_BASE_PRIVATE_PROJECT_H
#define LII_BASE_PRIVATE_PROJECT_H

#include <lambdainvoke/source.h>
#include <lambdainvoke/status.h>

/* The name in the samconfig of the stack that the caller names, or "". project may be NULL. */
struct li_project;
LI_API const char *li_private_project_get_stack_name(const struct li_project *project);

/* For the path at index i, which parameters its samconfig has set or was not allowed to set, as lines for people. NULL
 * after the last. */
LI_API const char *li_private_project_get_parameter_sources(const struct li_project *project, size_t i);

/* What lambdainvoked and the tests add to li_project_read. */
typedef struct li_private_project_input {
    const char *const *paths; /* one or more, each as the path of li_project_read */
    size_t n_paths;
    /* Returns the value of an SSM parameter, which stays valid until the next call, or NULL. The member may be NULL. */
    const char *(*find_parameter)(void *user, const char *name);
    void *user;
    const char *names;  /* the result of li_private_project_print_names for the last deployment; NULL: there is none */
    const char *record; /* without names, a stored result of li_stack_save, from which they are migrated; may be NULL */
    int skips_deploy;   /* samconfig's section deploy gives only the stack's name and the region */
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
/* Returns a copy of a text, or of a valid JSON document, with **** for the values of NoEcho parameters. The caller frees
 * it. NULL: out of memory. */
LI_API char *li_private_project_mask(const struct li_project *project, const char *text, int is_json);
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

#endif

/* project.h - reads a project from its files, and applies it (lambdainvoke/project.h). This is the only folder of the
 * template library that uses the file system, and it does so through base/file.h.
 *
 * No step stops at an error or returns one. It adds a problem to the project, so that the user sees all errors at
 * once. */
#ifndef LII_TEMPLATE_PROJECT_H
#define LII_TEMPLATE_PROJECT_H

#include <lambdainvoke/project.h>

#include "base/file.h"
#include "base/private.h"
#include "base/diagnostic.h"
#include "template/apply/apply.h"

/* A growing array of pointers. */
typedef struct lii_pointers {
    void **items;
    size_t n, capacity;
} lii_pointers;

/* What is at a code path. Functions often share a path, so code.c remembers the last one. */
typedef struct lii_code_source {
    char path[2 * LII_PATH_SIZE]; /* "": nothing is remembered */
    char real[LII_PATH_SIZE];
    lii_file_info info;
    char asked; /* the first letter of the runtime that has_packages is about */
    int has_packages;
} lii_code_source;

/* The last result of li_project_locate_code, with the strings that it points to. */
typedef struct lii_code_location {
    li_project_code code;
    char path[2 * LII_PATH_SIZE], folder[LII_PATH_SIZE], packages[LII_PATH_SIZE], name[LII_PATH_SIZE], missing[400];
    lii_diagnostic problem; /* li_private_project_get_code_problem */
} lii_code_location;

/* The settings of samconfig. */
typedef struct lii_samconfig {
    cJSON *parameters; /* NAME=VALUE strings, of which later ones take precedence */
    int n_parameters;
    int has_skipped_parameters; /* in the section deploy */
    char sources[2000];         /* as li_private_project_get_parameter_sources returns them */
    char stack_name[150]; /* as a parameter: AWS::StackName=NAME. Like the next two, it is "" if the file has none */
    char env_vars[LII_PATH_SIZE];
    char path[LII_PATH_SIZE + 20];
    char region[64], chosen_name[150]; /* the second is the stack name that takes effect; "": none */
} lii_samconfig;

/* One path that the caller has given, with the files around it. It is a template, or a folder with several. */
typedef struct lii_project_root {
    char folder[LII_PATH_SIZE]; /* of its templates; "": they are missing */
    size_t first, end;          /* the range of its templates in the project's lists */
    const char *given;          /* the caller's path, during li_project_read */
    int is_assembly;            /* it is the output folder of CDK, with all its stacks */
    lii_samconfig config;
    lii_json_map *builds;  /* the CodeUri that `sam build` has given to each logical ID */
    lii_json_map *origins; /* the CodeUri of the source of each build, by the build's folder; NULL: not read yet */
    lii_json_map *assets;  /* the Path of each of CDK's assets, by its hash; NULL: not read yet */
} lii_project_root;

/* The region or the account that CDK's stacks name. */
typedef struct lii_cdk_value {
    char text[32]; /* "": they name none, or several */
    int is_named;
} lii_cdk_value;

struct li_project {
    uint32_t flags; /* LI_PROJECT_* */
    int is_out_of_memory;
    const cJSON *test_calls; /* for lii_apply_project; a bridge lends it for each apply */
    char *account, *region, *endpoint;
    lii_cdk_value cdk_account, cdk_region;
    lii_project_root *roots;
    size_t n_roots;
    lii_project_root *root;        /* the one whose files are being read */
    struct lii_stack_names *names; /* NULL: the templates were not read */
    int has_built_copy;     /* a template and its copy in .aws-sam/build were given, and only one of them is a root */
    lii_json_map *owners;   /* by the address of a call: the indexes of its Root and Template */
    lii_json_map *stored;   /* by the key of an SSM parameter that is imported: the Index of the template that has it */
    lii_pointers paths;     /* of the templates; the output folder of CDK may have several */
    lii_pointers templates; /* li_template, one for each path; none after an error */
    lii_pointers files;     /* the keys of file_set */
    lii_pointers problems;  /* project.c's project_problem */
    size_t n_read_problems; /* the others are those of the last apply */
    size_t n_errors;
    void (*listener)(void *user, const lii_diagnostic *d); /* li_private_project_listen; may be NULL */
    void *listener_user;
    lii_json_map *file_set;
    lii_json_map *exports; /* while the templates are read: the Value of each key that one stack passes to the others */
    lii_json_map *parameters; /* those that the templates declare */
    lii_json_map *secrets;    /* its keys are the texts that mask.c hides; NULL: there are none */
    cJSON *variables;         /* of the file of environment variables; NULL: none */
    lii_code_source source;
    lii_code_location location;
};

/* ---- project.c */
/* Returns 0 and notes it in the project if item is NULL or memory runs out. The caller then still owns the item. */
int lii_project_append(li_project *p, lii_pointers *list, void *item);
void lii_project_add_diagnostic(li_project *p, const lii_diagnostic *d); /* copies it; it must have a file */
void lii_project_add_problem(li_project *p, int is_error, const char *file, uint32_t line, uint32_t column,
                             const char *format, ...) __attribute__((format(printf, 6, 7)));
void lii_project_drop_problems(li_project *p, size_t n_kept);
void lii_project_note_file(li_project *p, const char *path);
/* Read a file of text, without its byte-order mark. The caller frees it. NULL: a problem was added. */
char *lii_project_read_text(li_project *p, const char *path);
/* The name of an option in problems: `flag` for lambdainvoked, and `name` for other callers. */
const char *lii_project_option_name(const li_project *p, const char *flag, const char *name);

typedef struct lii_call_cursor {
    size_t template, next;
} lii_call_cursor;
/* The calls of all templates. Begin with { 0, 0 }. NULL: there are no more. */
const li_template_call *lii_project_next_call(const li_project *p, lii_call_cursor *at);

/* ---- find.c: adds the paths of the current root, and sets its folder */
void lii_project_find(li_project *p, const char *path);
void lii_project_read_cdk_environment(li_project *p); /* adds the current root's stacks to cdk_account and cdk_region */

/* ---- mask.c */
void lii_mask_add_secrets(li_project *p, const li_template *t); /* t may be NULL */
void lii_mask_diagnostic(const li_project *p, lii_diagnostic *d,
                         char out[LII_DIAGNOSTIC_SIZE]); /* out may get its effect */

/* ---- samconfig.c */
void lii_samconfig_read(li_project *p, const char *environment, int skips_deploy, lii_samconfig *out);

/* ---- toml.c: NULL: see why */
cJSON *lii_toml_read(const char *text, char *why, size_t size);

/* ---- env_file.c: sets variables */
void lii_env_file_read(li_project *p, const char *path);

/* ---- read.c: sets templates, parameters and builds */
void lii_project_read_templates(li_project *p, const li_project_options *options,
                                const li_private_project_input *input);
/* Appends the pairs, as NAME=VALUE, with which another stack imports the input of an Output call. */
void lii_project_add_export(cJSON *list, const cJSON *output);
/* Whether a call of this name creates something that can be invoked: a function, an alias or a version. */
int lii_project_is_target(const char *call);
/* Appends the pair which tells another stack of such a call. id is that of its entry, or NULL before an apply. */
void lii_project_add_target(cJSON *list, const char *call, const cJSON *input, const char *id);

/* ---- roots.c: what keeps the stacks of several roots apart */
/* Empties the current root and returns 1 if an earlier one has the same templates, under whatever path. Of a template
 * and the copy that `sam build` has written, the one that is given last takes the position of the first. */
int lii_roots_drop_repeated(li_project *p);
void lii_roots_check_configs(li_project *p, int has_env_file); /* warns of settings that only the first root can have */
void lii_roots_index_calls(li_project *p); /* sets owners, and refuses a name that two stacks have */
lii_project_root *lii_roots_find(const li_project *p, const li_template_call *call);

/* ---- stack_order.c: the indexes of the templates, exporters first, for the caller to free. NULL: out of memory */
size_t *lii_project_sort_stacks(li_project *p);

/* ---- code.c */
/* The path that one of CDK's files STACK.assets.json has for an asset, or "". name begins with the asset's hash. */
const char *lii_project_find_asset(li_project *p, const char *name);
/* As li_project_locate_code, but an error becomes the text of `missing`. */
const li_project_code *lii_project_find_code(li_project *p, const li_template_call *call, const char *input);

/* ---- build_origin.c. build is a folder in .aws-sam/build of the current root, and source is a real path. */
int lii_build_is_of_other_source(li_project *p, const char *build, const char *source);

/* ---- names.c. Returns the Aliases of li_project_describe for its Resources, or NULL if memory runs out. */
cJSON *lii_project_aliases(const cJSON *resources);

#endif

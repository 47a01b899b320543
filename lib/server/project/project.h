/* project.h - runs a SAM or CloudFormation project: reads its templates, and creates their resources in an engine. This
 * folder uses websocket/ and the folders below it. Only the main loop calls it.
 *
 * liblambdainvoke-template reads the project and creates its resources. This folder adds ports, other servers and the
 * output. reload/ builds the code, and leaves its results in project.prepared. */
#ifndef SERVER_PROJECT_H
#define SERVER_PROJECT_H

#include <limits.h>

#include <lambdainvoke/project.h>

#include "base/diagnostic.h"
#include "base/intern.h"
#include "base/private.h"
#include "base/zip.h"
#include "server/project/printed.h"
#include "server/websocket/websocket.h"

#define STACK_NAME_PARAMETER "AWS::StackName="

enum { IDENTITY_STACK_NAME, IDENTITY_REGION, IDENTITY_ACCOUNT, N_IDENTITY_FIELDS };
enum { IDENTITY_SIZE = 256 };

/* The values that names and ARNs are made from. "": not known, or there is no stack. */
typedef struct identity {
    char values[N_IDENTITY_FIELDS][IDENTITY_SIZE];
} identity;

typedef enum deploy_mode {
    DEPLOY_UNTRIED, /* to a new engine without storage, which is thrown away if that fails */
    DEPLOY_TRIED,   /* after template_try */
    DEPLOY_CODE,    /* the templates have not changed */
    DEPLOY_TRIAL,   /* this mode and the next are for the engine of a trial */
    DEPLOY_TRIAL_WITH_SERVICES
} deploy_mode;

/* What reload/ has found out about the code of one function or layer. A deployment only reads it. */
typedef struct prepared_code {
    uint64_t call_hash;       /* deploy_hash_call; it does not apply to a template that names other code */
    int is_changed;           /* its processes must restart, even if its location is the same */
    int is_built;             /* the following members are set; otherwise the deployment locates the code itself */
    int is_bundle;            /* as in local_code */
    li_project_code location; /* the output of its last successful build, or why there is none */
    const char *origin;       /* names the location in the code's version, because its paths differ after a restart */
    lii_diagnostic problem;   /* why location.missing is set */
} prepared_code;

/* Groups of equal warnings, in the order of their first members. Begin with zeros. */
typedef struct warning_list {
    struct warning_group *first, *last;
    lii_table by_key;
} warning_list;

/* The state of warnings.c. */
typedef struct project_warnings {
    warning_list held;     /* until the end of the current step */
    warning_list blocking; /* these stop functions from running */
    printed_set of_reading, added, of_code;
    int is_started; /* the first summary has been printed */
} project_warnings;

/* The state of problems.c, about the last deployment. Begin with zeros. */
typedef struct project_problems {
    cJSON *document;    /* for the web console; NULL outside a deployment */
    lii_intern texts;   /* of its problems */
    lii_intern stopped; /* the names of the functions that cannot run */
} project_problems;

typedef struct project {
    server_context *context;
    runtimes *runtimes;
    http_server *http;
    websockets *websockets;
    li_project *templates;        /* the last version that was valid; NULL: no --template */
    struct deployed_names *names; /* NULL: the templates have not been read yet */
    lii_table prepared;           /* of prepared_code, by deploy_make_key */
    /* renews prepared, after template_replace; may be NULL */
    void (*prepare_again)(void *user);
    void *prepare_user;
    /* for a dry run: whether a start would find esbuild for a source folder */
    int (*has_esbuild)(const struct project *proj, const char *source);
    int would_refuse_code;           /* a dry run has found missing code, for which a start fails */
    lii_intern outdated;             /* the result of versions_find_outdated, while it is deployed */
    int is_recreating;               /* during template_recreate */
    int is_complete;                 /* the last deployment has succeeded */
    const generation *tried_against; /* during a trial, the running engine; otherwise NULL */
    int is_upgrade_due;              /* opening the stored data will close it to the release that wrote it */
    project_warnings warnings;
    project_problems problems;
    cJSON *ssm_values;    /* the last value that was read of each SSM parameter; may be NULL */
    int lacks_ssm_values; /* the emulator may have other values than the last read had */
    identity identity;    /* the options point to its values */
} project;

/* ==== for the folders above. Functions that return 0 or -1 print their errors. */

/* --dry-run; returns the exit status. stored is as `running` of template_try. */
int template_print(project *proj, generation *stored);
int template_load(project *proj); /* replaces proj->templates without freeing them; -1: they are unchanged */
/* Applies the templates to a temporary engine, and checks them against `running`, which may be NULL. 0 or -1. */
int template_try(project *proj, generation *running);
/* Reads and tries the templates again, and leaves proj->templates as they are. Returns NULL if the new ones have errors
 * or do not fit the running engine, which may be NULL. */
li_project *template_read_again(project *proj, generation *running);
/* LI_E_INVALID: the errors have been printed. */
li_status template_apply(project *proj, generation *g, deploy_mode mode, li_error *err);
/* after a reload, only what has changed */
void project_print_summary(const project *proj, int is_reload);
void project_print_exposure(const project *proj); /* the routes' addresses and the closed routes, if they are new */
/* Prints `before`, and then a text of the template without the values of its NoEcho parameters. */
void project_print_masked(const project *proj, const char *before, const char *text);
void warnings_end_start(project *proj); /* prints the warnings that stop functions from running */

/* ---- deploy_code.c: call is a CreateFunction or a PublishLayerVersion */
enum { DEPLOY_KEY_SIZE = 600, DEPLOY_ORIGIN_SIZE = 3 * PATH_MAX };
size_t deploy_make_key(const li_template_call *call, char key[DEPLOY_KEY_SIZE]); /* returns its length */
uint64_t deploy_hash_call(const li_template_call *call);
const char *deploy_find_given_code(const project *proj, const char *id); /* the path of --code, or NULL */
/* As li_project_locate_code, with --code and --runtime. */
li_status deploy_locate_code(project *proj, const li_template_call *call, const char *input, li_project_code *location,
                             li_error *err);
void deploy_name_origin(const li_project_code *location, char origin[DEPLOY_ORIGIN_SIZE]); /* as in prepared_code */

/* ---- deploy_check.c */
lii_diagnostic deploy_describe_missing_esbuild(const char *source, char remedy[LII_DIAGNOSTIC_SIZE]);

/* ---- identity.c */
/* Sets stack_name, region and account in the options. It reads stored data, but changes nothing. Returns 0 or -1. */
int identity_choose(project *proj);
/* Call it before anything else is stored under these values. In a cluster, the caller holds the lock. */
li_status identity_store(const project *proj, const generation *g, li_error *err);

/* ---- stored.c: reads the storage without changing it. A server without storage has no rows. */
/* Calls visit with each row of these tables, whose names are separated by commas. *schema is 0 if nothing is stored. */
li_status stored_read(const server_context *context, const char *tables, li_private_row_visitor visit, void *user,
                      uint32_t *schema, li_error *err);
uint32_t stored_read_queue_schema(const server_options *o); /* of --queue sqlite:FILE; 0: there is no such file */
/* Errors: LI_E_CLOCK, if an SQLite file was written with another kind of clock than --clock names. */
li_status stored_check_clock(const server_options *o, li_error *err);
/* Creates a store in memory that has the stored settings, and the layers as a cluster stores them. */
li_status stored_copy(const server_context *context, li_store *copy, li_error *err);
char *stored_read_file(const server_options *o, const char *name); /* a file in --data; NULL: it cannot be read */

/* ---- emulator.c */
int emulator_wait(project *proj); /* milliseconds until emulator_work is due; -1: not before the loop is woken */
void emulator_work(project *proj);

/* ==== within this folder, and for reload/ */

/* ---- identity.c */
void identity_warn_of_config(project *proj, const li_project *p); /* if samconfig has other values */

/* ---- stacks.c */
li_project *template_read_config(project *proj);            /* only samconfig; NULL: its errors are printed */
li_project *template_read_quietly(const server_options *o); /* prints nothing; NULL: the project has errors */
const char *template_name_any(const server_options *o);     /* for a message that may concern any template */
const char *template_label(const server_options *o);        /* the same, for the prefix of a message */
int template_is_missing(const server_options *o);           /* some --template leads to no file */
/* given is ID or ID=VALUE, where ID is a logical ID, or that of a function or layer without CDK's hash. Returns the
 * logical ID, or NULL if no resource or more than one fits. */
const char *template_find_id(const li_project *p, const char *given);
/* The name of the function with this logical ID, or else that ID. */
void template_name_function(const li_project *p, const char *id, char *name, size_t size);
int template_is_named(const li_project *p, const char *id, const char *given); /* template_find_id would return id */
int template_open_ports(project *proj, const li_project *templates);           /* 0 or -1 */
void template_update_ports(project *proj); /* gives them the stages and route selections of the deployed APIs */

/* ---- trial.c */
int template_try_alone(project *proj, generation *running); /* as template_try, but it never calls another service */

/* ---- deploy.c */
li_status deploy_to(project *proj, generation *g, deploy_mode mode, li_error *err); /* g needs only a stack */
int template_replace(project *proj, generation *running); /* by the result of template_read_again; 0 or -1 */
void template_recreate(project *proj); /* applies the templates, and creates their resources in other services again */

/* ---- record.c: what the template has created, in template.json with --data, or in the database of a cluster */
/* Takes the files of --data away from other users. Those of release 0.9 have the umask's mode. */
void record_hide_files(const server_options *o);
/* Replaces a file in --data, so that a crash leaves either the old or the new one. */
li_status record_write_file(const server_options *o, const char *name, li_slice text, li_error *err);
/* creates g->stack, or brings it up to date */
li_status record_load(const project *proj, generation *g, li_error *err);
li_status record_save(const project *proj, const generation *g, li_error *err); /* without storage, it does nothing */

/* ---- pack.c: for a cluster, whose other servers may not have the same files */
enum { PACKAGE_HASH_SIZE = 48 };
/* Write the package of a folder. subfolder is as in local_code. Errors: LI_E_TOO_LARGE, LI_E_IO, LI_E_NOMEM. */
li_status pack_folder(const project *proj, const li_project_code *location, const char *subfolder, lii_zip *zip,
                      li_error *err);
/* The same for the folder that the package with this hash names. Any thread. Errors: also LI_E_NOT_FOUND it names none. */
li_status pack_for_download(runtimes *all, const char *sha256, lii_zip *zip, li_error *err);
void pack_hash(li_slice package, char hash[PACKAGE_HASH_SIZE]); /* as CodeSha256 */

/* ---- services.c */
/* As li_apply_options.service. */
li_status services_call(project *proj, const char *service, const char *operation, const char *input,
                        const li_writer *output, li_error *err);
li_status services_put_to_s3(const server_options *o, const char *path, const char *xml, li_error *err);

/* ---- bucket_cors.c */
/* input has Bucket and CorsConfiguration, as in the template. Without rules, the bucket's are deleted. */
li_status bucket_cors_apply(const server_options *o, const char *input, li_error *err);

/* ---- ssm_values.c */
const char *ssm_values_find(void *proj, const char *name); /* as li_private_project_input.find_parameter */

/* ---- emulator.c */
li_status emulator_watch_bucket(project *proj, const char *bucket, li_error *err); /* its uploads become events */
void emulator_note_down(project *proj, const char *url, const char *why);          /* url must stay valid */
int emulator_is_down(project *proj, const char *url);

#endif

/* deploy.h - what deploy.c, deploy_code.c and deploy_check.c share. Other files use the functions of project.h. */
#ifndef SERVER_PROJECT_DEPLOY_H
#define SERVER_PROJECT_DEPLOY_H

#include "server/project/project.h"

/* The state of one apply. */
typedef struct deployment {
    project *proj;
    generation *generation;
    deploy_mode mode;
    int is_sending;    /* it holds runtimes.deploy_lock */
    int has_begun;     /* the plan has been saved, so the engine may have changed */
    int is_unsaved;    /* the plan could not be saved, before any change */
    uint64_t begun_ns; /* by file_now_ns */
    size_t n_warnings;
    lii_table checked_code;            /* for old_sdk_check */
    li_project_code location;          /* of the function or layer that is being deployed */
    lii_diagnostic problem;            /* why location.missing is set */
    char missing[LII_DIAGNOSTIC_SIZE]; /* location.missing of a path that does not exist */
    const char *refused_id;            /* its logical ID, if such a path refuses the deployment; otherwise NULL */
    const char *subfolder;             /* as in local_code */
    int is_bundle;                     /* the same */
    int is_changed;                    /* as in prepared_code */
    char origin[DEPLOY_ORIGIN_SIZE];   /* the same */
    char version[DEPLOY_ORIGIN_SIZE + PATH_MAX];
    char description[PATH_MAX + 300];
    char *zip;
    lii_zip package;           /* in a cluster: of the last folder, which the next function often has as well */
    char packed[3 * PATH_MAX]; /* the paths of that folder; "": none */
    char hash[PACKAGE_HASH_SIZE];
} deployment;

/* Whether it looks for the problems that stop functions. A trial leaves that to the deployment that follows it. */
static inline int deploy_is_checking(const deployment *d)
{
    return d->mode < DEPLOY_TRIAL || d->proj->context->options.dry_run;
}

/* ---- deploy_check.c: reports what stops the function or layer whose code has just been located */
void deploy_check(const deployment *d, const li_template_call *call, const char *input);

/* ---- deploy_code.c. The first two are li_apply_options.code and .deployed, and user is the deployment. */
li_status deploy_begin_sending(void *user, const li_template_call *call, const char *input, li_stack_code *code,
                               li_error *err);
li_status deploy_allow_code(void *user, const li_stack_resource *resource);
void deploy_end_sending(deployment *d); /* releases runtimes.deploy_lock, if it holds that */

#endif
